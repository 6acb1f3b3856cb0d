"""Counts the chances that a check had to fail: the operations that a fault could have spoilt."""

import math
from collections.abc import Iterable, Iterator, Sequence

from capstan.checkers.application import Application, changes_reaching_pods
from capstan.checkers.checker import Chances
from capstan.checkers.clients.acknowledged import is_write
from capstan.checkers.clients.availability import of_these_clients
from capstan.checkers.clients.requests import Request, requests_of, workload_of
from capstan.checkers.fault_windows import Window, counted_windows, fault_end, hitting, overlaps
from capstan.checkers.options import Options
from capstan.checkers.validity.gaps import Gap
from capstan.checkers.validity.partition_sides import side_of_client
from capstan.history.effects import Names
from capstan.history.record import CLIENT_OFF, FINAL_MODE, Operation
from capstan.history.run import AT_ONCE, EVENT_SPOOLING, InjectedFault, Run, TimelineEvent
from capstan.history.services import ServiceHistory, histories
from cluster.config.cluster_names import split


def time_of_effect(run: Run, fault: InjectedFault) -> Window:
    end = fault_end(fault, run)
    lingers = any(effect.lingers for effect in fault.effects)
    is_momentary = lingers or fault.healed_at_once or end - fault.since < AT_ONCE
    return fault.since, math.inf if is_momentary else end


def span_of(operation: Operation) -> Window:
    """Returns the time in which its client waited for it."""
    return operation.start, operation.failure.time if operation.failure else operation.end


# ── requests ─────────────────────────────────────────────────────────────────────────────────────────────────


def of_requests(run: Run, application: Application | None, options: Options) -> Chances | None:
    """Counts the requests while the faults had their effect. Returns None if nothing has happened.

    If a Service was without pods for longer than the check allows, only the requests in that time could tell."""
    counted, windows = counted_windows(run, options["during"]), times_of_effect(run, application)
    own = (each for each in requests_of(run.operations) if of_these_clients(run, each, options))
    requests = [each for each in own if overlaps(span_of(each.operation), counted)]
    if not requests or not windows:
        return None
    when = "while a fault or a change had its effect"
    for service in _services(run, application):
        outages = service.outages(since=windows[0][0])
        if _break_limits(outages, requests, options) and not _count(requests, outages):
            seconds = sum(until - since for since, until in outages)
            windows, when = outages, f"in the {seconds:.2g} s in which Service {service.key} had no ready pod"
            break
    count = _count(requests, windows)
    why = f"no request was made {when}; raise the workload's `rate`, and let the fault spare its clients"
    return Chances(count, None if count else Gap("few-requests", f"nothing was at risk: {why}"))


def times_of_effect(run: Run, application: Application | None) -> list[Window]:
    """Returns the times of the faults, of the changes, and of the shortages of ready pods that have followed them."""
    windows = [time_of_effect(run, fault) for fault in hitting(run)]
    if application:
        windows += [(each.time, _end_of(each, run, application)) for each in changes_reaching_pods(run, application)]
    for service in _services(run, application) if windows else ():
        windows += service.shortages(since=min(windows)[0])
    return sorted(windows)


def _end_of(change: TimelineEvent, run: Run, application: Application) -> float:
    """Returns when the pods that a change has replaced were gone, and their successors had started up.

    The end is not known of another change, nor unless the scenario says how long a start takes."""
    gone = [pod.until for pod in application.members if change.time <= pod.until < math.inf]
    bound = [pod.since for pod in application.members if change.time <= pod.since]
    if not (gone and bound and run.meta.startup):
        return math.inf
    return max(*gone, max(bound) + run.meta.startup)


def _services(run: Run, application: Application | None) -> Iterator[ServiceHistory]:
    for name in sorted(application.services) if application else ():
        cluster, key = split(name)
        events = run.members[cluster].events if cluster in run.members else run.events
        found = histories(EVENT_SPOOLING.select(events, ("Service", "EndpointSlice")))
        yield from (history for history in found if history.key == key)


def _break_limits(outages: Sequence[Window], requests: Sequence[Request], options: Options) -> bool:
    least, within = options.values.get("atLeast"), options.values.get("within")
    first, last = min(each.due for each in requests), max(each.due for each in requests)
    lengths = [until - since for since, until in outages]
    is_too_long = within is not None and max(lengths, default=0.0) > within
    is_too_much = least is not None and sum(lengths) > (1 - least) * (last - first)
    return is_too_long or is_too_much


def _count(requests: Iterable[Request], windows: Sequence[Window]) -> int:
    sent = (each for each in requests if each.operation.error != CLIENT_OFF)
    return sum(overlaps((each.due, span_of(each.operation)[1]), windows) for each in sent)


# ── reads across a cut ───────────────────────────────────────────────────────────────────────────────────────


def reads_across(run: Run, cut: InjectedFault, operations: Sequence[Operation]) -> int | None:
    """Counts the reads during a cut of keys that a client on another side has tried to write meanwhile.

    Returns None unless several of its sides had clients."""
    if len(cut.groups) < 2 or not cut.did("cut"):
        return None
    window = [(cut.since, fault_end(cut, run))]
    during = [o for o in operations if o.mode != FINAL_MODE and overlaps(span_of(o), window)]
    sides = _sides(run, cut, during)
    if len(set(sides.values()) - {None}) < 2:
        return None
    written: dict[str, dict[Names | None, float]] = {}
    for write in sorted(filter(is_write, during), key=span_of):
        written.setdefault(write.key, {}).setdefault(sides[write.client], write.start)
    count = 0
    reads = (o for o in during if o.kind in ("read", "cas"))
    for read in reads:
        others = (time for side, time in written.get(read.key, {}).items() if side != sides[read.client])
        count += min(others, default=math.inf) < span_of(read)[1]
    return count


def divides_a_workload(run: Run, cut: InjectedFault, operations: Sequence[Operation]) -> bool:
    sides = _sides(run, cut, operations)
    places = {(workload_of(o), sides[o.client]) for o in operations if sides[o.client]}
    return len(places) > len({workload for workload, _ in places})


def _sides(run: Run, cut: InjectedFault, operations: Iterable[Operation]) -> dict[str, Names | None]:
    """Returns the side of each client."""
    by_client = {o.client: o for o in operations}
    return {client: side_of_client(run, cut, o) for client, o in by_client.items()}
