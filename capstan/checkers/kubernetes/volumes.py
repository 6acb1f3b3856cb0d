"""Volumes: one node writes to a ReadWriteOnce disk, a claim keeps its volume, and nothing is left over.

Kubelets write journal events: "mounted" {uid, pod, volume, disk, once, writers}, where `disk` is "" unless the volume
travels and `writers` are the containers that may write; and "disk-erased" {volume}.

Source: Kubernetes, "Persistent Volumes" (access modes, binding, storage object in use protection, reclaiming).
"""

import math
from collections.abc import Iterator, Mapping

from capstan.checkers.checker import Check, Finding, Needs, summarize_proof
from capstan.checkers.fault_windows import explain_faults
from capstan.checkers.kubernetes.containers import ContainerRun, container_runs
from capstan.checkers.numbers import end_time
from capstan.checkers.object_checks import (
    Object,
    ObjectCache,
    ViolationCollector,
    describe_object,
    journal_events,
    observer_events,
)
from capstan.checkers.options import Option, Options
from capstan.history.run import Run
from cluster.api import meta, views
from cluster.api.core.volume_views import (
    LOCAL_DRIVER,
    NETWORK_DRIVER,
    PROVISIONED_BY,
    claims_of,
    discarded_disks,
    is_bound,
    reachable_from,
    uses_claim,
    volumes_attached,
    volumes_in_use,
)
from cluster.config import timers

CLAIM, VOLUME = "PersistentVolumeClaim", "PersistentVolume"


def _check_one_writer(run: Run, _: Options) -> Finding:
    mounts: dict[str, dict[str, Object]] = {}
    for _time, _host, data, _event in journal_events(run, "mounted"):
        if data["disk"] and data["once"]:
            mounts.setdefault(data["uid"], {})[data["disk"]] = data
    writers: dict[str, list[ContainerRun]] = {}
    sentences: list[str] = []
    nodes: list[str] = []
    for new in container_runs(run):
        for disk, mount in mounts.get(new.uid, {}).items():
            if new.name not in mount["writers"]:
                continue
            before = writers.setdefault(disk, [])
            old = next((b for b in before if b.node != new.node and b.until > new.since), None)
            before.append(new)
            if old is not None:
                sentences.append(
                    f"volume {mount['volume']} had two writers: pod {mounts[old.uid][disk]['pod']} on {old.node} until "
                    f"{end_time(old.until)}, and pod {mount['pod']} on {new.node} from {new.since:.3f} s"
                )
                sentences += [*_forced(run, disk, old), *explain_faults(run, old.node, old.since, new.since)]
                nodes += [old.node, new.node]
    what = "containers that write to attached ReadWriteOnce disks, as of the class network"
    return summarize_proof("one-writer-per-volume", sentences, sum(map(len, writers.values())), what, {}, nodes)


def _forced(run: Run, disk: str, writer: ContainerRun) -> Iterator[str]:
    """How the node lost the disk while the container ran."""
    for event in observer_events(run, "Node"):
        if meta.name_of(event.object) == writer.node and writer.since < event.time < writer.until:
            if event.type == "DELETED":
                yield f"the Node {writer.node} was deleted at {event.time:.3f} s, with its list of volumes in use"
                return
            if disk in volumes_in_use(event.object) - volumes_attached(event.object):
                yield f"it was detached by force at {event.time:.3f} s: {writer.node} still reported it as in use"
                return


def _claim_uid(volume: Object) -> str:
    return str((volume["spec"].get("claimRef") or {}).get("uid") or "")


def _phase(obj: Object) -> str:
    return str((obj.get("status") or {}).get("phase") or "Pending")


def _check_kept(run: Run, options: Options) -> Finding:
    """Watches of different kinds are not in step, so the order is that of revisions."""
    violations, objects = ViolationCollector("claims-keep-volumes"), ObjectCache()
    for event in sorted(observer_events(run, CLAIM, VOLUME, "Pod"), key=lambda e: meta.revision_of(e.object)):
        before, obj, gone = objects.apply(event), event.object, event.type == "DELETED"
        what, when = describe_object(obj), f"at {event.time:.3f} s"
        claims = objects.by_kind(CLAIM).values()
        if event.kind == VOLUME and before is not None and (gone or _phase(obj) == "Released"):
            for claim in claims:
                if meta.uid_of(claim) == _claim_uid(obj) and claim["spec"].get("volumeName") == meta.name_of(obj):
                    how = "removed" if gone else "released"
                    violations.add_violation(f"{what} was {how} {when}, though {describe_object(claim)} has it", obj)
        elif event.kind == CLAIM and gone:
            for pod in objects.by_kind("Pod").values():
                used = meta.namespace_of(pod) == meta.namespace_of(obj) and uses_claim(pod, meta.name_of(obj))
                if used and views.pod_phase(pod) == "Running":
                    violations.add_violation(f"{what} was removed {when}, though {describe_object(pod)} runs", obj, pod)
        elif event.kind == CLAIM and is_bound(obj) and not (before and is_bound(before)):
            violations.looked_at += 1
            volume = obj["spec"]["volumeName"]
            for other in claims:
                if other is not obj and is_bound(other) and other["spec"]["volumeName"] == volume:
                    text = f"{what} was bound to {volume} {when}, which {describe_object(other)} has"
                    violations.add_violation(text, obj, other)
    return violations.finding("bound claims")


def _is_erasable(volume: Object) -> bool:
    ours = meta.annotations_of(volume).get(PROVISIONED_BY) in (LOCAL_DRIVER, NETWORK_DRIVER)
    return ours and volume["spec"].get("persistentVolumeReclaimPolicy") == "Delete"


def _stranded(run: Run, within: float) -> set[str]:
    """Returns the volumes whose data rightly stays, because the Node that had to erase it was deleted. The provisioner
    may need `within` seconds to learn that such a Node is back."""
    found: set[str] = set()
    deleted: dict[str, tuple[Object, float]] = {}
    for event in observer_events(run, VOLUME, "Node"):
        obj, name = event.object, meta.name_of(event.object)
        if event.kind == "Node" and event.type == "DELETED":
            found.update(discarded_disks(obj))
            deleted[name] = obj, math.inf
        elif event.kind == "Node" and name in deleted:
            deleted[name] = obj, min(deleted[name][1], event.time + within)
        elif event.type == "DELETED" and meta.annotations_of(obj).get(PROVISIONED_BY) == LOCAL_DRIVER:
            found.update(name for node, until in deleted.values() if event.time < until and reachable_from(obj, node))
    return found


def _check_settled(run: Run, options: Options) -> Finding:
    violations, objects = ViolationCollector("volumes-settle"), ObjectCache()
    changed: dict[str, float] = {}
    removed: list[Object] = []
    ephemeral: dict[str, str] = {}
    for event, _before in objects.follow(run, CLAIM, VOLUME, "Pod", "Node"):
        changed[meta.uid_of(event.object)] = event.time
        if event.kind == VOLUME and event.type == "DELETED":
            removed.append(event.object)
        elif event.kind == "Pod":
            for use in claims_of(event.object):
                if use.ephemeral:
                    ephemeral[f"{meta.namespace_of(event.object)}/{use.claim}"] = meta.uid_of(event.object)

    def report(obj: Object, other: str, text: str) -> None:
        """Unless it or the object with the uid `other` has changed so lately that controllers may be at work."""
        if violations.is_due(max(changed[meta.uid_of(obj)], changed.get(other, 0.0)) + options["within"], run):
            violations.add_violation(f"at the end {describe_object(obj)} {text}", obj)

    claims = {meta.uid_of(claim): claim for claim in objects.by_kind(CLAIM).values()}
    for volume in objects.by_kind(VOLUME).values():
        uid = _claim_uid(volume)
        if uid in claims and _phase(claims[uid]) != "Bound":
            report(volume, uid, f"belongs to {describe_object(claims[uid])}, which is {_phase(claims[uid])}")
        elif uid and uid not in claims and (_phase(volume) == "Bound" or _is_erasable(volume)):
            report(volume, uid, f"is still there and {_phase(volume)}, though its claim is gone")
    pods = {meta.uid_of(pod): pod for pod in objects.by_kind("Pod").values()}
    for key, uid in ephemeral.items():
        claim = objects.by_kind(CLAIM).get(key)
        if claim is None and uid in pods and not meta.deleting(pods[uid]):
            report(pods[uid], "", f"has no claim {key} for its ephemeral volume")
        elif claim is not None and uid not in pods:
            report(claim, uid, "is still there, though the pod of this ephemeral volume is gone")
    nodes = objects.by_kind("Node").values()
    erased = {data["volume"] for _, _, data, _ in journal_events(run, "disk-erased")}
    erased |= {name for node in nodes if not views.node_ready(node) for name in discarded_disks(node)}
    used = {data["volume"] for _, _, data, _ in journal_events(run, "mounted")}
    used -= _stranded(run, options["within"])
    for volume in removed:
        name = meta.name_of(volume)
        if _is_erasable(volume) and name in used - erased and any(reachable_from(volume, node) for node in nodes):
            report(volume, "", "is gone, but its data was not erased")
        elif name in erased and not _is_erasable(volume):
            report(volume, "", "is gone with its data, though its policy was not Delete")
    violations.looked_at = len(removed) + len(objects.by_kind(VOLUME))
    return violations.finding("volumes")


CHECKS: Mapping[str, Check] = {
    "one-writer-per-volume": Check(
        "No two nodes have a ReadWriteOnce disk mounted for writing in running containers at the same time.",
        _check_one_writer,
        ("records", "events", "strikes"),
        needs=Needs(kinds=None, after="eviction"),
    ),
    "claims-keep-volumes": Check(
        "A volume serves one claim and stays as long as that; a claim stays as long as a pod runs with it.",
        _check_kept,
        ("events",),
        needs=Needs(kinds=("Pod", "PersistentVolumeClaim", "PersistentVolume")),
    ),
    "volumes-settle": Check(
        "In the end no binding is half done, and what is not claimed any more is reclaimed as its policy says.",
        _check_settled,
        ("records", "events"),
        {"within": Option("duration", "time for the controllers", 4.0, grows_with=timers.SETTLED)},
        needs=Needs(kinds=("Pod", "Node", "PersistentVolumeClaim", "PersistentVolume"), time="end", quiet=True),
    ),
}
