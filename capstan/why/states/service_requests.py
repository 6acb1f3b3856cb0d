"""Why a request to a Service has failed: the Service's own state, a proxy's old rules, a cut, or a paused pod."""

from itertools import pairwise

from capstan.history.record import Operation
from capstan.why.answer import Step
from capstan.why.causes import MAX_ALIKE, Causes
from capstan.why.chain import Link, derived, fault_link
from capstan.why.indexes.changes import Write, kind_of, name_of
from capstan.why.obstacles import Span, instant
from capstan.why.states.objects import ended_endpoints, service_state, serving_endpoints
from capstan.why.words import title
from cluster.faults.rules import OUTSIDE, POD
from cluster.world.cpu.shortage import SHORT

UNREACHABLE, OLD_RULES = "unreachable-endpoint", "old-rules"


def behind_request(causes: Causes, operation: Operation, span: Span) -> list[Link]:
    service, failure = f"Service/{operation.service}", operation.failure
    waits = list(service_state(causes, service, span.since).waits)
    if any(wait.step.rule != SHORT for wait in waits):
        # A proxy that knows of no endpoint refuses at once, so a timeout speaks for one that has missed the change.
        old_rules = _old_rules(causes, operation, service) if failure and failure.kind == "timeout" else []
        return old_rules or waits
    if failure and failure.kind == "connection" and (ended := ended_endpoints(causes, service, failure.time)):
        return ended
    in_the_way = [*_old_rules(causes, operation, service), *_cuts(causes, operation, service, span)]
    if in_the_way := in_the_way or _paused_endpoints(causes, operation, service, span):
        return in_the_way
    # A shortage of CPU may have begun with this very request.
    return waits or [wait for wait in service_state(causes, service, span.until).waits if wait.step.rule == SHORT]


def _cuts(causes: Causes, operation: Operation, service: str, span: Span) -> list[Link]:
    """Returns one link for each fault that drops the packets between the client and an endpoint."""
    if operation.failure and operation.failure.kind != "timeout":
        return []  # a refusal or a wrong answer has got through
    obstacles, client = causes.indexes.obstacles, [operation.site or OUTSIDE]
    links: dict[object, Link] = {}
    for pod, _ in serving_endpoints(causes, service, span.since):
        node = pod.latest(span.since).change.node
        server = [node, POD + pod.subject.removeprefix("Pod/")]
        # One lost SYN is enough, since the kernel repeats it only after a second.
        found = obstacles.of_traffic(client, server, span) or obstacles.of_traffic(client, server, instant(span.since))
        for obstacle in found:
            text = f"was cut off from {name_of(pod.subject)} on {node}, an endpoint of {title(service)}"
            step = Step(span.since, operation.client, text, UNREACHABLE, service)
            (fault,) = causes.obstructed([obstacle])
            links.setdefault(fault.key, derived(step, [fault]))
    return list(links.values())[:MAX_ALIKE]


def _paused_endpoints(causes: Causes, operation: Operation, service: str, span: Span) -> list[Link]:
    """Returns one link for each endpoint that took connections and could not answer them."""
    if operation.failure and operation.failure.kind != "timeout":
        return []
    links = []
    for pod, host in serving_endpoints(causes, service, span.since):
        target = POD + pod.subject.removeprefix("Pod/")
        pauses = causes.indexes.processes.faults_on(target, span.since, span.until, "stopped")
        if not pauses:
            continue
        reasons = [fault_link(pauses[0])]
        # Once the pod has failed its readiness probe, it is listed only because its kubelet cannot report that.
        failing = causes.indexes.decisions.last(pod.subject, span.since, "pod-awaits-probe", "pod-probe-failed")
        if failing is not None and failing.time >= pauses[0].since:
            reasons += causes.blocked(failing.host, span.since)
        text = f"still lists {name_of(pod.subject)}, which is paused, as an endpoint of {title(service)}"
        links.append(derived(Step(span.since, host, text, "stale-endpoint", service), reasons))
    return links[:MAX_ALIKE]


def _old_rules(causes: Causes, operation: Operation, service: str) -> list[Link]:
    """The rules of a proxy stay in force without it."""
    proxies, at = _proxies_of(causes, operation), operation.start
    if not proxies or not all(causes.blocked(proxy, at) for proxy in proxies):
        return []
    change = _last_needed_change(causes, service, at)
    if change is None:
        return []
    obstacles = {proxy: causes.blocked(proxy, change.time) for proxy in proxies}
    if not all(obstacles.values()):
        return []
    text = f"has missed that change, so its node still has the old rules for {title(service)}"
    missed = causes.written(change)
    steps = [Step(at, proxy, text, OLD_RULES, service) for proxy in proxies[:MAX_ALIKE]]
    return [derived(step, [*obstacles[step.host], *missed]) for step in steps]


def _proxies_of(causes: Causes, operation: Operation) -> list[str]:
    """Returns the proxy of the client's node. A client on no node gets the newest rules of those that it reaches."""
    processes, obstacles = causes.indexes.processes, causes.indexes.obstacles
    machines = {proxy: processes.machines[proxy] for proxy in processes.of_component("proxy")}
    if own := [proxy for proxy, machine in machines.items() if machine == operation.site]:
        return own
    client, start = [operation.site or OUTSIDE], instant(operation.start)
    reached = [proxy for proxy, machine in machines.items() if not obstacles.of_traffic(client, [machine], start)]
    return reached or list(machines)


def _last_needed_change(causes: Causes, service: str, at: float) -> Write | None:
    """Returns the last change without which requests fail: it removes an endpoint, or adds the first one."""
    found = []
    for owned in causes.indexes.changes.descendants(service, at):
        if kind_of(owned.subject) != "EndpointSlice":
            continue
        writes = [write for write in owned.writes if write.time <= at and "ready" in write.change.aspects]
        counts = [0, *(write.change.aspects["ready"] for write in writes)]
        for write, (before, after) in zip(writes, pairwise(counts), strict=True):
            if not before or after <= before:
                found.append(write)
    return max(found, key=lambda write: write.time, default=None)
