"""The kubelet: containers that really ran, beside the pods of the API.

Kubelets write journal events: "container" {id, state: running, pod, ip} or {id, state: exited, code}, and after a
restart "containers" {running: {id: ip}}. An id is "uid of the pod/container/attempt".

A kubelet can act only while it runs, its node is Ready and its watches work (`connected_windows`), so only that time
counts against the option `within`.
"""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from capstan.checkers.checker import Check, Finding, Needs
from capstan.checkers.failover.lost_hosts import api_outages, timing_of
from capstan.checkers.fault_windows import Window, fault_end, machine_of, without_gaps
from capstan.checkers.kubernetes.impaired_nodes import hindrances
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
from cluster.config import timers
from cluster.faults.rules import POD

_BACKOFF_IN_KEEPALIVES = 12
"""The longest back-off of a watch is 60 s in client-go, and shrinks with the keep-alive of watches."""


@dataclass(slots=True)
class ContainerRun:
    """One run of a container, from its start to its end in seconds of the run. `code`: its exit code, if known."""

    uid: str
    name: str
    attempt: int
    node: str
    since: float
    ip: str = ""
    until: float = math.inf
    code: int | None = None

    @property
    def label(self) -> str:
        return f"container {self.name} (attempt {self.attempt}) of pod {self.uid}"


def container_runs(run: Run) -> list[ContainerRun]:
    """All runs of containers in the order of their starts. One that ended while its kubelet was down counts until the
    kubelet went down, because its real end is not known; a power-off ends all of its machine."""
    found: list[ContainerRun] = []
    live: dict[str, dict[str, ContainerRun]] = {}
    down: dict[str, float] = {}
    notes = journal_events(run, "container", "containers", "orphan-removed", "crash", "exit", "poweroff")
    for time, host, data, event in notes:
        if event == "poweroff":
            for kubelet in live:
                if machine_of(run, kubelet) == data["machine"]:
                    while live[kubelet]:
                        live[kubelet].popitem()[1].until = time
            continue
        here = live.setdefault(host, {})
        if event in ("crash", "exit"):
            down[host] = time
            continue
        node = machine_of(run, host)
        if event == "orphan-removed":
            for id in [id for id in here if id.startswith(f"{data['pod']}/")]:
                here.pop(id).until = time
            continue
        running = data["running"] if event == "containers" else {data["id"]: data.get("ip", "")}
        if event == "containers":
            for id in [id for id in here if id not in running]:
                here.pop(id).until = down.get(host, time)
        elif data["state"] == "exited":
            ended = here.pop(data["id"], None)
            if ended is not None:
                ended.until, ended.code = time, data["code"]
            continue
        for id, ip in running.items():
            if id not in here:
                uid, name, attempt = id.split("/")
                here[id] = ContainerRun(uid, name, int(attempt), node, time, ip)
                found.append(here[id])
    return found


def kubelet_ready_windows(run: Run) -> dict[str, list[tuple[float, float]]]:
    """Node to the windows of time in which its kubelet ran and the node was Ready."""
    changes: list[tuple[float, str, str, bool]] = []
    for time, host, _, event in journal_events(run, "boot", "crash", "exit", "pause", "resume"):
        if host.startswith("kubelet-"):
            changes.append((time, machine_of(run, host), "up", event in ("boot", "resume")))
    for seen in observer_events(run, "Node"):
        ready = seen.type != "DELETED" and views.node_ready(seen.object)
        changes.append((seen.time, meta.name_of(seen.object), "ready", ready))
    state: dict[str, dict[str, bool]] = {}
    since: dict[str, float] = {}
    found: dict[str, list[tuple[float, float]]] = {}
    for time, node, condition, holds in sorted(changes, key=lambda change: change[0]):
        known = state.setdefault(node, {"up": False, "ready": False})
        before = all(known.values())
        known[condition] = holds
        if all(known.values()) and not before:
            since[node] = time
        elif before and not all(known.values()):
            found.setdefault(node, []).append((since.pop(node), time))
    for node, time in since.items():
        found.setdefault(node, []).append((time, run.meta.seconds))
    return found


def longest_reconnect(run: Run) -> float:
    return _BACKOFF_IN_KEEPALIVES * timing_of(run).watch_keepalive


def _all_connected(run: Run, reconnect: float | None) -> float:
    """Returns the time from which no fault excuses a kubelet any longer."""
    if reconnect is None:
        reconnect = longest_reconnect(run)
    ends = [fault_end(fault, run) + reconnect for fault in run.strikes]
    ends += [until + 2 * reconnect for _, until in api_outages(run)]
    return max(ends, default=0.0)


def connected_windows(run: Run, reconnect: float | None, component: str = "kubelet") -> dict[str, list[Window]]:
    """Returns the same windows without the times in which faults kept this component of a node from the API, and in
    which it opens its watches again. A node's first window follows no outage. None stands for the longest back-off."""
    if reconnect is None:
        reconnect = longest_reconnect(run)
    # A restarted apiserver answers the resumed watch with Expired, and a second back-off comes before the list.
    outages = [(since, until + 2 * reconnect) for since, until in api_outages(run)]
    own: dict[str, list[Window]] = {}
    for host, windows in hindrances(run, component).items():
        own[machine_of(run, host)] = [(since, until + reconnect) for since, until in windows]
    connected = {}
    for node, ready in kubelet_ready_windows(run).items():
        windows = [*ready[:1], *((since + reconnect, until) for since, until in ready[1:])]
        connected[node] = without_gaps(windows, outages + own.get(node, []))
    return connected


def _longest_overlap(windows: list[tuple[float, float]], since: float, until: float) -> tuple[float, float]:
    """The longest part of a window that lies in that time: (from, to)."""
    parts = [(max(a, since), min(b, until)) for a, b in windows if min(b, until) > max(a, since)]
    return max(parts, key=lambda part: part[1] - part[0], default=(since, since))


# ── checks ───────────────────────────────────────────────────────────────────────────────────────────────────


def check_one_incarnation(run: Run, _: Options) -> Finding:
    """Kubernetes, CRI: a container is restarted only after it has exited, and a pod runs on one node."""
    violations = ViolationCollector("one-incarnation")
    runs: dict[tuple[str, str], list[ContainerRun]] = {}
    names = _names(run)
    for container in container_runs(run):
        violations.looked_at += 1
        before = runs.setdefault((container.uid, container.name), [])
        other = next((b for b in before if b.until > container.since), None)
        if other is not None:
            end = "the end of the run" if other.until == math.inf else f"{other.until:.3f} s"
            violations.add_violation(
                f"{container.label} ({names.get(container.uid, '?')}) was started on {container.node} at "
                f"{container.since:.3f} s while attempt {other.attempt} ran on {other.node} from {other.since:.3f} s "
                f"to {end}",
                hosts=[container.node, other.node],
            )
        before.append(container)
    return violations.finding("containers")


def _names(run: Run) -> dict[str, str]:
    return {meta.uid_of(event.object): meta.key_of(event.object) for event in observer_events(run, "Pod")}


def check_pod_ips_distinct(run: Run, _: Options) -> Finding:
    """Kubernetes' network model."""
    violations, names = ViolationCollector("addresses-distinct"), _names(run)
    host_network = {meta.uid_of(e.object) for e in observer_events(run, "Pod") if e.object["spec"].get("hostNetwork")}
    users: dict[str, list[ContainerRun]] = {}
    for container in container_runs(run):
        if not container.ip or container.uid in host_network:
            continue
        violations.looked_at += 1
        before = users.setdefault(container.ip, [])
        other = next((b for b in before if b.uid != container.uid and b.until > container.since), None)
        if other is not None:
            violations.add_violation(
                f"pod {names.get(container.uid, container.uid)} got the address {container.ip} at "
                f"{container.since:.3f} s on {container.node}, which pod {names.get(other.uid, other.uid)} has had "
                f"since {other.since:.3f} s",
                hosts=[container.node],
            )
        before.append(container)
    return violations.finding("containers with an address")


def check_orphans_stopped(run: Run, options: Options) -> Finding:
    """Kubernetes' kubelet (pod workers): containers of a deleted pod are stopped."""
    violations, names = ViolationCollector("ended-with-their-pods"), _names(run)
    windows = connected_windows(run, options["reconnect"])
    gone = {meta.uid_of(e.object): e.time for e in observer_events(run, "Pod") if e.type == "DELETED"}
    for container in container_runs(run):
        if container.uid not in gone:
            continue
        violations.looked_at += 1
        until = min(container.until, run.meta.seconds)
        since, to = _longest_overlap(windows.get(container.node, []), max(gone[container.uid], container.since), until)
        if to - since > options["within"]:
            violations.add_violation(
                f"{container.label} ({names.get(container.uid, '?')}) ran on {container.node} until {until:.3f} s, "
                f"though the pod was deleted at {gone[container.uid]:.3f} s and the kubelet could stop it from "
                f"{since:.3f} s on",
                hosts=[container.node],
            )
    return violations.finding("containers of deleted pods")


def grace_period(pod: Object) -> float:
    return float(pod["metadata"].get("deletionGracePeriodSeconds") or 0)


def check_graceful_termination(run: Run, options: Options) -> Finding:
    """Kubernetes, "Termination of Pods": a pod is removed within its grace period."""
    violations, windows = ViolationCollector("deleted-pods-end"), connected_windows(run, options["reconnect"])
    marked: dict[str, tuple[float, Object]] = {}
    ended: list[tuple[float, Object, float]] = []
    for event in observer_events(run, "Pod"):
        uid = meta.uid_of(event.object)
        if event.type == "DELETED":
            since, pod = marked.pop(uid, (0.0, event.object))
            if since:
                ended.append((since, pod, event.time))
        elif meta.deleting(event.object) and uid not in marked:
            marked[uid] = (event.time, event.object)
    ended += [(since, pod, run.meta.seconds) for since, pod in marked.values()]
    for since, pod, until in ended:
        node = views.pod_node(pod)
        if not node or meta.finalizers_of(pod):
            continue
        violations.looked_at += 1
        grace = grace_period(pod)
        if meta.uid_of(pod) in marked:
            violations.is_due(max(since, _all_connected(run, options["reconnect"])) + grace + options["within"], run)
        begun, to = _longest_overlap(windows.get(node, []), since, until)
        if to - begun > grace + options["within"]:
            violations.add_violation(
                f"{describe_object(pod)} was terminating from {since:.3f} s to {until:.3f} s with a grace period of "
                f"{grace:g} s, though the kubelet of {node} was running and connected from {begun:.3f} s on",
                pod,
                hosts=[node],
            )
    return violations.finding("deleted pods")


def check_status_uid(run: Run, _: Options) -> Finding:
    """Kubernetes' kubelet (status manager): a status is written to the pod with its uid, not just with its name."""
    violations = ViolationCollector("own-status")
    for event in observer_events(run, "Pod"):
        for entry in (event.object.get("status") or {}).get("containerStatuses") or ():
            uid = str(entry.get("containerID", "")).rpartition("//")[2].partition("/")[0]
            violations.looked_at += bool(uid)
            if uid and uid != meta.uid_of(event.object):
                violations.add_violation(
                    f"the status of {describe_object(event.object)} (uid {meta.uid_of(event.object)}) at "
                    f"{event.time:.3f} s has container {entry['name']} of uid {uid}, an earlier pod of that name",
                    event.object,
                )
    return violations.finding("statuses of containers")


def check_readiness_probe(run: Run, _: Options) -> Finding:
    """Kubernetes, "Pod Lifecycle": the first readiness probe comes initialDelaySeconds after the start."""
    violations = ViolationCollector("ready-after-probe")
    started = {f"{s.uid}/{s.name}/{s.attempt}": s.since for s in reversed(container_runs(run))}
    for event in observer_events(run, "Pod"):
        delays = _readiness_delays(event.object) if event.type != "DELETED" else {}
        for entry in (event.object.get("status") or {}).get("containerStatuses") or ():
            delay = delays.get(entry["name"])
            since = started.get(str(entry.get("containerID", "")).rpartition("//")[2])
            if delay is None or since is None:
                continue
            violations.looked_at += 1
            if entry.get("ready") and event.time < since + delay - 0.001:
                violations.add_violation(
                    f"{describe_object(event.object)} had container {entry['name']} ready at {event.time:.3f} s, "
                    f"though it started at {since:.3f} s and its readiness probe has an initial delay of {delay:g} s",
                    event.object,
                )
    return violations.finding("statuses of containers with readiness probes")


def _readiness_delays(pod: Object) -> dict[str, float]:
    probes = {c["name"]: c.get("readinessProbe") or {} for c in views.containers(pod)}
    return {
        name: float(probe["initialDelaySeconds"]) for name, probe in probes.items() if "initialDelaySeconds" in probe
    }


def check_restart_policy(run: Run, _: Options) -> Finding:
    """Kubernetes, "Container restart policy"."""
    violations = ViolationCollector("restart-policy")
    pods = {meta.uid_of(e.object): e.object for e in observer_events(run, "Pod")}
    for before, after in _restarts(run):
        pod = pods.get(after.uid)
        if pod is None or any(c["name"] == after.name for c in views.init_containers(pod)):
            continue
        violations.looked_at += 1
        policy = views.restart_policy(pod, after.name, before.code)
        if policy == "Never" or (policy == "OnFailure" and before.code == 0):
            violations.add_violation(
                f"{describe_object(pod)} has restartPolicy {policy}, but container {after.name} was restarted at "
                f"{after.since:.3f} s after exit code {before.code}",
                pod,
            )
    ran = {(s.uid, s.name) for s in container_runs(run) if s.code is not None}
    violations.looked_at += sum(1 for uid, _ in ran if uid in pods)
    return violations.finding("containers that exited")


def _restarts(run: Run) -> Iterator[tuple[ContainerRun, ContainerRun]]:
    """Each run of a container with the one before it."""
    last: dict[tuple[str, str], ContainerRun] = {}
    for container in container_runs(run):
        before = last.get((container.uid, container.name))
        if before is not None and before.until <= container.since:
            yield before, container
        last[container.uid, container.name] = container


def _new_images(run: Run) -> Iterator[tuple[float, str]]:
    """Yields when a pod got another image, as under `idle`. Kubernetes then begins a new back-off."""
    for event, before in ObjectCache().follow(run, "Pod"):
        if before and views.containers(before) != views.containers(event.object):
            yield event.time, meta.key_of(event.object)
    for fault in run.strikes:
        for target in fault.targets if fault.was("by another image") else ():
            yield from ((time, target.removeprefix(POD)) for time in (fault.since, fault_end(fault, run)))


def check_crash_backoff(run: Run, _: Options) -> Finding:
    """Kubernetes' kubelet: the first restart is immediate, the back-off of each later one doubles up to a limit."""
    violations, names = ViolationCollector("crash-backoff"), _names(run)
    first = float(run.meta.timing.get("crash_backoff_start", 10.0))
    longest = float(run.meta.timing.get("crash_backoff_max", 300.0))
    reset = float(run.meta.timing.get("crash_backoff_reset", 2 * longest))
    # A kubelet keeps the back-offs in its memory, and lists the containers when it starts.
    starts = [(time, machine_of(run, host)) for time, host, _, _ in journal_events(run, "containers")]
    forgiven: dict[tuple[str, str], int] = {}
    new_images = list(_new_images(run))
    for before, after in _restarts(run):
        forgotten = any(machine == after.node and before.since <= time <= after.since for time, machine in starts)
        changed = any(pod == names.get(after.uid) and before.since <= time <= after.since for time, pod in new_images)
        if forgotten or changed or before.until - before.since >= reset:
            forgiven[after.uid, after.name] = before.attempt
        in_a_row = after.attempt - forgiven.get((after.uid, after.name), 0)
        if in_a_row < 2:
            continue
        violations.looked_at += 1
        least = min(first * 2.0 ** (in_a_row - 2), longest)
        waited = after.since - before.until
        if waited < 0.9 * least:
            violations.add_violation(
                f"container {after.name} of pod {names.get(after.uid, after.uid)} exited at {before.until:.3f} s, and "
                f"its restart number {after.attempt} came after {waited:.3f} s instead of a back-off of {least:g} s"
            )
    return violations.finding("restarts after the first")


def check_status_restored(run: Run, options: Options) -> Finding:
    """Kubernetes' kubelet (status manager): it corrects a status that something else overwrote. Checked at the end of
    the run for pods without probes."""
    violations, objects = ViolationCollector("ready-again"), ObjectCache()
    windows = connected_windows(run, options.values.get("reconnect"))
    changed: dict[str, float] = {}
    for event, _before in objects.follow(run, "Pod"):
        changed[meta.uid_of(event.object)] = event.time
    # The kubelet corrects a status only in its periodic pass.
    within = options["within"] + float(run.meta.timing.get("node_status_update", 0.0))
    since: dict[str, dict[str, float]] = {}
    for container in container_runs(run):
        if container.until == math.inf:
            since.setdefault(container.uid, {})[container.name] = container.since
    for pod in objects.by_kind("Pod").values():
        node, running = views.pod_node(pod), since.get(meta.uid_of(pod), {})
        names = [c["name"] for c in views.containers(pod)]
        probed = any("readinessProbe" in c or "startupProbe" in c for c in views.containers(pod))
        if not node or probed or not views.is_pod_active(pod):
            continue
        if not views.pod_ready(pod) and _is_said_to_run(pod):
            connected = _all_connected(run, options.values.get("reconnect"))
            violations.is_due(max(changed[meta.uid_of(pod)], connected) + within, run)
        if any(name not in running for name in names):
            continue
        violations.looked_at += 1
        begun = max(running.values())
        last = next((a for a, b in reversed(windows.get(node, [])) if b >= run.meta.seconds), run.meta.seconds)
        if run.meta.seconds - max(begun, last) > within and not views.pod_ready(pod):
            violations.add_violation(
                f"{describe_object(pod)} is not ready at the end ({run.meta.seconds:.3f} s), though all its "
                f"containers have run since {begun:.3f} s and the kubelet of {node} has been connected since "
                f"{last:.3f} s",
                pod,
                hosts=[node],
            )
    return violations.finding("running pods without probes at the end")


def _is_said_to_run(pod: Object) -> bool:
    states = [each.get("state") or {} for each in (pod.get("status") or {}).get("containerStatuses") or ()]
    return bool(states) and all("running" in state for state in states)


EVENTS, RECORDS, BOTH = ("events",), ("records",), ("records", "events")
_WITH_FAULTS = (*BOTH, "strikes")
WITHIN: Mapping[str, Option] = {
    "within": Option("duration", "time that the kubelet has for it", 5.0, grows_with=timers.POD_SYNCED)
}
AFTER_GRACE: Mapping[str, Option] = {
    "within": Option("duration", "time after the grace period", 5.0, grows_with=timers.POD_SYNCED)
}
RECONNECT = {"reconnect": Option("duration", "a watch's longest back-off after an outage; empty: that of the run")}
CHECKS: Mapping[str, Check] = {
    "one-incarnation": Check("A container runs once at a time, and on one node only.", check_one_incarnation, RECORDS),
    "addresses-distinct": Check("No two running pods have the same address.", check_pod_ips_distinct, RECORDS),
    "ended-with-their-pods": Check(
        "The containers of a deleted pod are stopped.",
        check_orphans_stopped,
        _WITH_FAULTS,
        {**WITHIN, **RECONNECT},
        needs=Needs(kinds=("Pod", "Node")),
    ),
    "deleted-pods-end": Check(
        "A deleted pod is removed within its grace period.",
        check_graceful_termination,
        _WITH_FAULTS,
        {**AFTER_GRACE, **RECONNECT},
        needs=Needs(kinds=("Pod", "Node"), quiet=True),
    ),
    "own-status": Check(
        "The status of a pod is about its own containers.", check_status_uid, EVENTS, needs=Needs(kinds=("Pod",))
    ),
    "ready-after-probe": Check(
        "No container is ready before its readiness probe can have succeeded.",
        check_readiness_probe,
        BOTH,
        needs=Needs(kinds=("Pod",)),
    ),
    "restart-policy": Check(
        "Containers are restarted only as restartPolicy says.", check_restart_policy, BOTH, needs=Needs(kinds=("Pod",))
    ),
    "ready-again": Check(
        "At the end of the run every pod whose containers run is ready.",
        check_status_restored,
        _WITH_FAULTS,
        {**WITHIN, **RECONNECT},
        needs=Needs(kinds=("Pod", "Node"), time="end", quiet=True),
    ),
    "crash-backoff": Check(
        "Restarts of a crashing container are delayed by an increasing back-off.", check_crash_backoff, RECORDS
    ),
}
