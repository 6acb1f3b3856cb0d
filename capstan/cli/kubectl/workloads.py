"""scale and rollout, as with kubectl."""

import asyncio
from contextlib import suppress
from pathlib import Path
from typing import Any

import click

from capstan.cli import output as out
from capstan.cli.kubectl.objects import namespace_options, print_error, scope
from capstan.cli.session import command
from capstan.connection.running_cluster import RunningCluster
from capstan.manifests.kinds import ResourceTarget, resolve, split
from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object, condition, generation_of, name_of, parse_time, timestamp, uid_of
from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError, UsageError
from cluster.base.units import parse_duration
from cluster.client.client import Client
from cluster.controllers import controller_revisions
from cluster.controllers.deployment import rollout as rules
from cluster.journal.decisions.values import subject_of

SCALABLE = tuple(kind.kind for kind in KINDS.values() if kind.scale)
ROLLED = ("Deployment", "DaemonSet", "StatefulSet")
_RESTARTED_AT = "kubectl.kubernetes.io/restartedAt"


@click.command("scale")
@click.argument("words", nargs=-1, metavar="KIND NAME...")
@click.option("--replicas", type=click.IntRange(min=0), required=True, help="Number of replicas.")
@click.option("--current-replicas", "current", type=int, default=-1, help="Do it only if there are this many now.")
@namespace_options
@command
async def scale_command(words: tuple[str, ...], replicas: int, current: int, namespace: str, cluster: str) -> int:
    """Set the number of replicas.

    \b
    scale deployment/web --replicas=3"""
    split(words)
    status = 0
    async with RunningCluster.named(cluster) as running:
        client = await running.client()
        for target in await _named(client, words, SCALABLE):
            try:
                await set_replicas(client, target, namespace, replicas, current)
                print(f"{_reference(target)} scaled", flush=True)
            except StatusError as error:
                print_error(error)
                status = 1
    return status


async def set_replicas(client: Client, target: ResourceTarget, namespace: str, replicas: int, current: int) -> None:
    kind, version = target.kind.key, ""
    if current >= 0:
        now = await client.get_scale(kind, target.name, namespace)
        version = now["metadata"]["resourceVersion"]
        if now["spec"].get("replicas", 0) != current:
            text = f"expected replicas to be {current}, was {now['spec'].get('replicas', 0)}"
            raise UsageError(text, place=_reference(target), status=1)
    try:
        await client.scale(kind, target.name, namespace, replicas, resource_version=version)
    except StatusError as error:
        # The write went to a leader that has been replaced since. Setting the same number twice does no harm, but a
        # precondition would fail on the first write's own effect.
        if version or not error.details.get("leader"):
            raise
        await client.scale(kind, target.name, namespace, replicas)


async def _named(client: Client, words: tuple[str, ...], kinds: tuple[str, ...]) -> list[ResourceTarget]:
    """The objects named, of these kinds; with SCALABLE also custom resources that can be scaled. UsageError."""
    found = await resolve(client, words)
    for target in found:
        if not (target.kind.scale if kinds is SCALABLE else target.kind.key in kinds):
            right = " or ".join(kinds).lower()
            raise UsageError(f"not possible for {target.kind.plural}", place=" ".join(words), remedy=f"{right}/NAME")
        if not target.name:
            raise UsageError("a name is missing", place=" ".join(words), remedy=f"write {target.kind.singular}/NAME")
    return found


def _reference(target: ResourceTarget) -> str:
    return f"{out.qualified_kind(target.kind)}/{target.name}"


# ── rollout ──────────────────────────────────────────────────────────────────────────────────────────────────


@click.command("rollout")
@click.argument("action", metavar="ACTION")
@click.argument("words", nargs=-1, metavar="KIND/NAME...")
@click.option("--revision", type=int, default=0, help="history: print the template of this revision.")
@click.option("--to-revision", type=int, default=0, help="undo: revision to go back to; 0 for the previous one.")
@click.option("--timeout", default="0", metavar="DURATION", help="status: wait for at most this time; 0 for ever.")
@click.option("--watch/--no-watch", "follow", default=True, help="status: wait until the rollout is done.")
@namespace_options
@command
async def rollout_command(action: str, words: tuple[str, ...], namespace: str, cluster: str, **flags: Any) -> int:
    """Manage the rollout of a deployment, daemonset or statefulset.

    If `status` times out or the rollout fails, the error ends with the answer of `why` about the workload.

    \b
    rollout status deployment/web --timeout 30s
    rollout history deployment/web
    rollout undo deployment/web
    rollout restart statefulset/db
    rollout pause | resume deployment/web"""
    if action not in ("status", *_ACTIONS):
        raise UsageError(f"unknown action {action!r}", place="rollout", remedy=f"one of status, {', '.join(_ACTIONS)}")
    split(words)
    limit, rolled = (
        parse_duration(flags["timeout"], place="--timeout"),
        ("Deployment",) if action in ("pause", "resume") else ROLLED,
    )
    async with RunningCluster.named(cluster) as running:
        if action == "undo" and running.spec.federation is not None:
            remedy = "apply the earlier manifest to the hub"
            raise UsageError("a hub keeps no earlier revisions", place="rollout undo", remedy=remedy, status=1)
        client = await running.client()
        status, wanted = 0, await _named(client, words, rolled)
        for target in wanted:
            obj = await client.get(target.kind.kind, target.name, scope(target.kind, namespace))
            if action == "status":
                try:
                    status |= await rollout_status(client, target, namespace, limit, follow=flags["follow"])
                except UnfinishedRolloutError as error:
                    raise _with_cause(error, running.folder, obj) from None
            else:
                status |= await _ACTIONS[action](client, target, obj, flags)
        return status


class UnfinishedRolloutError(UsageError):
    """A rollout has exceeded its progress deadline, or the time for which `rollout status` waits."""


def _with_cause(error: UsageError, where: Path, workload: Object) -> UsageError:
    """Returns the error with the explainer's answer on the lines below it, if that finds something missing."""
    from capstan.why.gathering.why import answer_if_any  # a slow import that a finished rollout does without

    answer = answer_if_any(where, subject_of(workload["kind"], workload))
    if answer is None or not answer.differences:
        return error
    return UsageError(f"{error}\nWhy: {answer}", status=error.status)


def status_line(kind: Kind, obj: Object) -> tuple[str, bool, bool]:
    """(kubectl's message, whether the rollout is done, whether it has failed)."""
    name, spec, status = name_of(obj), obj.get("spec", {}), obj.get("status", {})
    if status.get("observedGeneration", 0) < generation_of(obj):
        return f"Waiting for {kind.singular} spec update to be observed...", False, False
    if kind.kind == "StatefulSet":
        return *_stateful_set_line(spec, status), False
    if kind.kind == "DaemonSet":
        desired, updated = status.get("desiredNumberScheduled", 0), status.get("updatedNumberScheduled", 0)
        available = status.get("numberAvailable", 0)
        waiting = f'Waiting for daemon set "{name}" rollout to finish: '
        if updated < desired:
            return f"{waiting}{updated} out of {desired} new pods have been updated...", False, False
        if available < desired:
            return f"{waiting}{available} of {desired} updated pods are available...", False, False
        return f'daemon set "{name}" successfully rolled out', True, False
    progressing = condition(obj, "Progressing")
    if progressing and progressing.get("reason") == "ProgressDeadlineExceeded":
        return f'deployment "{name}" exceeded its progress deadline', True, True
    want, updated = spec.get("replicas", 1), status.get("updatedReplicas", 0)
    total, available = status.get("replicas", 0), status.get("availableReplicas", 0)
    waiting = f'Waiting for deployment "{name}" rollout to finish: '
    if updated < want:
        return f"{waiting}{updated} out of {want} new replicas have been updated...", False, False
    if total > updated:
        return f"{waiting}{total - updated} old replicas are pending termination...", False, False
    if available < updated:
        return f"{waiting}{available} of {updated} updated replicas are available...", False, False
    return f'deployment "{name}" successfully rolled out', True, False


def _stateful_set_line(spec: Object, status: Object) -> tuple[str, bool]:
    strategy, wanted = spec.get("updateStrategy") or {}, spec.get("replicas", 1)
    ready, updated = status.get("readyReplicas", 0), status.get("updatedReplicas", 0)
    if strategy.get("type") == "OnDelete":
        raise UsageError("rollout status is only available for RollingUpdate strategy type", status=1)
    if ready < wanted:
        return f"Waiting for {wanted - ready} pods to be ready...", False
    rolling = strategy.get("rollingUpdate")
    if rolling is not None:
        parted = wanted - rolling.get("partition", 0)
        if updated < parted:
            text = f"{updated} out of {parted} new pods have been updated..."
            return f"Waiting for partitioned roll out to finish: {text}", False
        return f"partitioned roll out complete: {updated} new pods have been updated...", True
    revision, current = status.get("updateRevision"), status.get("currentRevision")
    if revision != current:
        return f"waiting for statefulset rolling update to complete {updated} pods at revision {revision}...", False
    count = status.get("currentReplicas", 0)
    return f"statefulset rolling update complete {count} pods at revision {current}...", True


async def rollout_status(
    client: Client, target: ResourceTarget, namespace: str, timeout: float, *, follow: bool
) -> int:
    """Print each change of the status until the rollout is done. UsageError if it fails or takes too long."""
    loop = asyncio.get_running_loop()
    end = loop.time() + timeout if timeout else float("inf")
    printed, delays = "", Backoff(0.05, 0.5, factor=1.3).delays()
    while True:
        obj = await client.get(target.kind.kind, target.name, scope(target.kind, namespace))
        line, done, failed = status_line(target.kind, obj)
        if failed:
            raise UnfinishedRolloutError(line, remedy=f"see `describe {target.kind.singular} {target.name}`", status=1)
        if line != printed:
            print(line, flush=True)
            printed = line
        if done or not follow:
            return 0
        if loop.time() > end:
            text = f"timed out: not finished within {timeout:g} s"
            raise UnfinishedRolloutError(text, place=_reference(target), status=1)
        await asyncio.sleep(next(delays))


async def _revisions(client: Client, obj: Object) -> list[Object]:
    """The objects that keep its former templates."""
    kind = "ReplicaSet" if obj["kind"] == "Deployment" else "ControllerRevision"
    listed = await client.list(kind, obj["metadata"]["namespace"])
    uid = uid_of(obj)
    return [r for r in listed["items"] if uid in [o["uid"] for o in r["metadata"].get("ownerReferences", [])]]


async def _history(client: Client, target: ResourceTarget, obj: Object, flags: Any) -> int:
    history = rules.history if obj["kind"] == "Deployment" else controller_revisions.history
    revisions = history(obj, await _revisions(client, obj))
    if flags["revision"]:
        return _one_revision(target, revisions, flags["revision"])
    print(_reference(target))
    rows = [[str(r["revision"]), r["change_cause"] or "<none>"] for r in revisions]
    print(out.render_table(["REVISION", "CHANGE-CAUSE"], rows))
    return 0


def _one_revision(target: ResourceTarget, revisions: list[Object], number: int) -> int:
    from capstan.cli.kubectl.describe import template_lines

    chosen = next((r for r in revisions if r["revision"] == number), None)
    if chosen is None:
        known = ", ".join(str(r["revision"]) for r in revisions) or "none"
        place = _reference(target)
        raise UsageError(f"unable to find revision {number}", place=place, remedy=f"known: {known}", status=1)
    print(f"{_reference(target)} with revision #{number}\nPod Template:")
    print("\n".join(f"  {line}" for line in template_lines(chosen["template"])))
    return 0


async def _undo(client: Client, target: ResourceTarget, obj: Object, flags: Any) -> int:
    undo_patch = rules.undo_patch if obj["kind"] == "Deployment" else controller_revisions.undo_patch
    patch = undo_patch(obj, await _revisions(client, obj), flags["to_revision"])
    if not patch:
        print(f"{_reference(target)} skipped rollback (current template already matches revision)")
        return 0
    await client.patch(obj["kind"], target.name, patch, type="json", namespace=obj["metadata"]["namespace"])
    print(f"{_reference(target)} rolled back")
    return 0


async def _pause(client: Client, target: ResourceTarget, obj: Object, flags: Any, *, paused: bool = True) -> int:
    if bool(obj["spec"].get("paused")) == paused:
        state = "already paused" if paused else "not paused"
        raise UsageError(f"{_reference(target)} is {state}", status=1)
    namespace = obj["metadata"]["namespace"]
    await client.patch("Deployment", target.name, {"spec": {"paused": paused or None}}, namespace=namespace)
    print(f"{_reference(target)} {'paused' if paused else 'resumed'}")
    return 0


async def _resume(client: Client, target: ResourceTarget, obj: Object, flags: Any) -> int:
    return await _pause(client, target, obj, flags, paused=False)


def _restart_stamp(obj: Object, now: float) -> str:
    """The time is the cluster's, which may stand still. A stamp that the template has already would restart nothing."""
    earlier = obj["spec"]["template"].get("metadata", {}).get("annotations", {}).get(_RESTARTED_AT, "")
    with suppress(ValueError):
        now = max(now, parse_time(earlier) + 1)
    return timestamp(now)


async def _restart(client: Client, target: ResourceTarget, obj: Object, flags: Any) -> int:
    if obj["spec"].get("paused"):
        raise UsageError(
            "can't restart a paused deployment", place=_reference(target), remedy="`rollout resume` it first", status=1
        )
    stamp = {_RESTARTED_AT: _restart_stamp(obj, client.rpc.host.clock.now())}
    patch = {"spec": {"template": {"metadata": {"annotations": stamp}}}}
    await client.patch(target.kind.kind, target.name, patch, namespace=obj["metadata"]["namespace"])
    print(f"{_reference(target)} restarted")
    return 0


_ACTIONS = {"history": _history, "undo": _undo, "pause": _pause, "resume": _resume, "restart": _restart}
