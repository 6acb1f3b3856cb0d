"""The check "failover": how long until a new leader was elected, or until a lost node's pods were replaced.

The bound is the scenario's, or what `failover_timeline` predicts from the run's timing profile.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, fields, replace

from cluster._base.config import Timing
from cluster._base.errors import StatusError
from cluster._experiments.checkers.checker import Check, Finding, Needs, PodChoice, nothing_to_check
from cluster._experiments.checkers.failover_timeline import FailoverStep, FailoverTimeline, Object
from cluster._experiments.checkers.fault_windows import fault_end, machine_of, struck_by
from cluster._experiments.checkers.object_checks import journal_events, observer_events
from cluster._experiments.checkers.options import Option, Options
from cluster._experiments.history.run import InjectedFault, ObjectEvent, Run
from cluster._kubernetes.api import meta
from cluster._kubernetes.api.pod_selectors import PodSelector, parse_pods, split_namespace
from cluster._kubernetes.api.selectors import from_workload_selector

NAME = "failover"
LEADER_LOSS_ACTIONS = ("kill", "pause", "poweroff", "isolate", "loseUnsynced", "crashLoop", "moveLeader")
"""Faults that always end a leadership; a partition does only if the leader is on the minority's side."""
NODE_LOSS_ACTIONS = ("kill", "pause", "poweroff", "isolate", "partition", "crashLoop")
NODE_LEASE_NAMESPACE = "kube-node-lease"


@dataclass(slots=True)
class _FailoverReport:
    """`late`: sentences about steps that took too long or did not happen."""

    looked_at: int = 0
    sentences: list[str] = field(default_factory=list)
    late: list[str] = field(default_factory=list)
    figures: dict[str, float] = field(default_factory=dict)
    hosts: list[str] = field(default_factory=list)

    def add(self, sentence: str, late: bool) -> None:
        self.sentences.append(sentence)
        if late:
            self.late.append(sentence)

    def record_max(self, name: str, seconds: float) -> None:
        self.figures[name] = max(seconds, self.figures.get(name, 0.0))


def _check_failover(run: Run, options: Options) -> Finding:
    report = _FailoverReport()
    if options["workload"]:
        what = f"faults that took away a node with pods of {options['workload']}"
        selector = _selector(run, options["workload"])
        if selector is None or not any(selector.matches(event.object) for event in observer_events(run, "Pod")):
            return nothing_to_check(NAME, f"pods of {options['workload']}")
        _check_workload_failover(run, selector, options, report)
    else:
        what = f"faults that took away the leader of {options['role']}"
        _check_leader_failover(run, options, report)
    if not report.looked_at:
        return nothing_to_check(NAME, what)
    if report.late:
        return Finding(
            NAME, "violated", report.late[0], report.looked_at, report.sentences, {}, report.figures, hosts=report.hosts
        )
    return Finding(NAME, "ok", report.sentences[-1], report.looked_at, report.sentences, {}, report.figures)


# ── leaders ──────────────────────────────────────────────────────────────────────────────────────────────────


def _leader_elections(run: Run, role: str) -> list[tuple[float, str]]:
    """(time, host) of each election: of the store by term, of other components by their Lease."""
    found = []
    for time, host, data, _ in journal_events(run, "role"):
        of_role = type(data.get("term")) is int if role == "store" else data.get("name") == role
        if of_role and data.get("role") == "leader":
            found.append((time, host))
    return found


def _check_leader_failover(run: Run, options: Options, report: _FailoverReport) -> None:
    role, within = options["role"], options["within"]
    elections = _leader_elections(run, role)
    for fault in run.strikes:
        before = [host for time, host in elections if time <= fault.since]
        if fault.error or not before or not _takes_leadership(run, fault, before[-1]):
            continue
        old = before[-1]
        after = next((e for e in elections if e[0] > fault.since and (e[1] != old or fault.action == "kill")), None)
        if after is None and fault.action not in LEADER_LOSS_ACTIONS:
            continue  # the leader was on the majority's side, and stayed
        if after is not None and fault.action == "partition" and after[0] > fault_end(fault, run):
            continue
        report.looked_at += 1
        report.hosts += [old, *struck_by([fault])]
        head = f"{fault.name} at {fault.since:.3f} s took away {old}, the leader of {role}"
        if after is None:
            report.add(f"{head}; no new leader was elected", True)
            continue
        took = after[0] - fault.since
        report.hosts.append(after[1])
        report.record_max("seconds", took)
        sentence = f"{head}; {after[1]} was elected {took:.3f} s later"
        writes = (o for o in run.operations if o.kind == "write" and o.workload not in run.meta.own_clients)
        write = min((o.end for o in writes if o.outcome == "ok" and o.start > fault.since), default=None)
        if role == "store" and write is not None:
            report.record_max("firstWrite", write - fault.since)
            sentence += f", and the first write was acknowledged after {write - fault.since:.3f} s"
        report.add(sentence, within is not None and took > within)


def _takes_leadership(run: Run, fault: InjectedFault, host: str) -> bool:
    """Whether `host` is a target, or on a side of the partition without a majority of its component's hosts."""
    machine = machine_of(run, host)
    if not fault.groups:
        return bool({host, machine} & set(fault.targets))
    component = host.rpartition("-")[0]
    peers = [m for h, m in run.meta.machines.items() if h.rpartition("-")[0] == component]
    for group in fault.groups:
        inside = {machine_of(run, name) for name in group}
        if machine in inside and 2 * sum(m in inside for m in peers) <= len(peers):
            return len(peers) > 1
    return False


# ── nodes ────────────────────────────────────────────────────────────────────────────────────────────────────


def _check_workload_failover(run: Run, selector: PodSelector, options: Options, report: _FailoverReport) -> None:
    service = split_namespace(options["service"] or options["workload"])[1]
    namespace = split_namespace(options["service"])[0] or selector.namespace
    for fault in run.strikes:
        for node in () if fault.error else _lost_nodes(run, fault):
            timeline = FailoverTimeline(node, {}, service)
            timeline.start(list(filter(selector.matches, _pods_at(run, fault.since))))
            if not timeline.victims:
                continue
            renewed = fault.since
            for event in observer_events(run, "Node", "Pod", "EndpointSlice", "Lease"):
                if event.kind == "Lease":
                    if event.time <= fault.since and meta.name_of(event.object) == node:
                        renewed = event.time if meta.namespace_of(event.object) == NODE_LEASE_NAMESPACE else renewed
                elif event.time > fault.since and _concerns(event, selector, namespace):
                    timeline.feed(event.kind, event.type, event.object, event.time)
            report.looked_at += 1
            report.hosts += [node, timeline.new_node, *struck_by([fault])]
            _check_steps(
                f"{node} ({fault.name} at {fault.since:.1f} s)", timeline.steps(renewed, _timing(run)), options, report
            )


def _check_steps(subject: str, steps: list[FailoverStep], options: Options, report: _FailoverReport) -> None:
    """With a bound only the last step counts: the endpoint of the new pod, or without a Service the running pod."""
    within = options["within"]
    has_service = any(s.name.startswith("endpoint") and s.seconds is not None for s in steps)
    for step in steps:
        if step.name.startswith("endpoint") and not has_service:
            continue
        head = f"{subject}: {step.name}"
        last = step.name == ("endpoint added" if has_service else "running")
        if step.seconds is None:
            report.add(f"{head} was not seen", last)
            continue
        report.record_max(step.name, step.seconds)
        earliest, latest = step.predicted
        if within is not None:
            expected, wrong = f"within {within:.1f} s", last and step.seconds > within
        else:
            expected = f"{earliest:.1f} to {latest:.1f} s"
            wrong = not earliest - 0.5 <= step.seconds <= latest
        report.add(f"{head} {step.seconds:.3f} s after the last renewal (expected: {expected}): {step.what}", wrong)


def _timing(run: Run) -> Timing:
    known = {f.name for f in fields(Timing)}
    return Timing(**{name: value for name, value in run.meta.timing.items() if name in known})


def _selector(run: Run, workload: str) -> PodSelector | None:
    """Returns what selects the workload's pods: a text such as shop/app=web, or the workload of that name."""
    namespace, name = split_namespace(workload)
    if "=" in name or not name:
        try:
            return parse_pods(workload)
        except StatusError:
            return None
    for event in observer_events(run, "Deployment", "StatefulSet", "ReplicaSet"):
        if meta.name_of(event.object) == name and namespace in ("", meta.namespace_of(event.object)):
            labels = from_workload_selector(event.object["spec"].get("selector"))
            return PodSelector(meta.namespace_of(event.object), labels)
    return None


def _concerns(event: ObjectEvent, selector: PodSelector, service_namespace: str) -> bool:
    if event.kind == "Pod":
        return selector.matches(event.object)
    return event.kind == "Node" or service_namespace in ("", meta.namespace_of(event.object))


def _lost_nodes(run: Run, fault: InjectedFault) -> Iterator[str]:
    """Nodes that the fault stops or cuts off from all apiservers."""
    if fault.action not in NODE_LOSS_ACTIONS:
        return
    names = {meta.name_of(event.object) for event in observer_events(run, "Node")}
    lost = [machine_of(run, name) for name in fault.targets]
    for group in fault.groups:
        machines = [machine_of(run, name) for name in group]
        if not any(m in machines for h, m in run.meta.machines.items() if h.startswith("apiserver")):
            lost += machines
    yield from dict.fromkeys(name for name in lost if name in names)


def _pods_at(run: Run, time: float) -> list[Object]:
    pods: dict[str, Object] = {}
    for event in observer_events(run, "Pod"):
        if event.time > time:
            break
        uid = meta.uid_of(event.object)
        if event.type == "DELETED":
            pods.pop(uid, None)
        else:
            pods[uid] = event.object
    return list(pods.values())


def _vary(check: Check, options: Options) -> Check:
    if not options["workload"]:
        return check if options["role"] == "store" else replace(check, about="cluster")
    kinds = ("Pod", "Node", "EndpointSlice", "Lease", "Deployment", "StatefulSet", "ReplicaSet")
    is_named = "=" not in options["workload"] and not options["workload"].endswith("/")
    pods = PodChoice(name=options["workload"]) if is_named else PodChoice(labels=options["workload"])
    return replace(check, about="cluster", needs=replace(check.needs, kinds=kinds, pods=pods))


CHECKS: Mapping[str, Check] = {
    NAME: Check(
        "After a fault a new leader is elected, or a lost node's pods are replaced, in time.",
        _check_failover,
        ("records", "events", "strikes"),
        {
            "role": Option("word", "the leader's component: store, kube-scheduler, kube-controller-manager", "store"),
            "workload": Option(
                "text", "check pods instead: a Deployment such as shop/web, or labels such as shop/app=web", ""
            ),
            "service": Option("text", "the Service whose endpoints count; empty: the one named like the workload", ""),
            "within": Option(
                "duration",
                "the most time since the fault (pods: since the last renewal of the node's Lease); empty: no limit for "
                "leaders, the timing profile's prediction for pods",
            ),
        },
        about="store",
        needs=Needs(kinds=None, effect=True),
        vary=_vary,
    )
}
