"""Finds the times in which an application did not answer, and says which clients got what and what was behind it.

The record does not say which pod a request went to, nor why a pod answered as it did. So a sentence begins with "Cause"
only for requests that were refused by a Service without endpoints, and otherwise with "At the same time".
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import groupby

from cluster._experiments.checkers.clients.requests import interrupted, requests_of, workload_of
from cluster._experiments.checkers.fault_windows import fault_end
from cluster._experiments.checkers.numbers import counted
from cluster._experiments.checkers.object_checks import Object, ObjectCache
from cluster._experiments.checkers.observation import Observation, observation_of
from cluster._experiments.history.record import Operation
from cluster._experiments.history.run import InjectedFault, Run
from cluster._experiments.report.explanation import own_clients, pods, services
from cluster._experiments.report.explanation.section import Section, section
from cluster._experiments.report.explanation.services import ServiceHistory
from cluster._experiments.report.templates import some_of
from cluster._kubernetes.api import meta

CALM = 2.0
"""Seconds with answers and without a failure that end an outage."""
SILENT = 1.0
"""Seconds of nothing but failures that make an outage for own clients."""
AFTERMATH = 5.0
"""Seconds before an outage in which the end of a fault, or a change of an object, still counts as the same time."""
LAG = 0.25
"""Seconds by which the proxies may follow a change of endpoints late, or a request leave after it was due."""
MAX_OUTAGES, MAX_NAMED = 5, 4
SAME_TIME = "At the same time,"


@dataclass(frozen=True, slots=True)
class Outage:
    """A stretch of failed requests to one target. `since` and `until` are when its first and last failed request were
    due. `requests` are all that went to this target in the whole run."""

    target: str
    failed: Sequence[Operation]
    requests: Sequence[Operation]

    @property
    def since(self) -> float:
        return self.failed[0].start

    @property
    def until(self) -> float:
        return self.failed[-1].start


def outages(run: Run) -> list[Section]:
    """Returns a section for each of the outages with the most failed requests, the worst first."""
    found = sorted(_find(run), key=lambda outage: -len(outage.failed))
    if not found:
        return []
    seen = observation_of(run)
    histories = services.histories(seen.events)
    explained = [_explain(run, outage, seen, histories) for outage in found[:MAX_OUTAGES]]
    if rest := found[MAX_OUTAGES:]:
        since, until = min(outage.since for outage in rest), max(outage.until for outage in rest)
        count = counted(sum(len(outage.failed) for outage in rest), "request")
        sentence = f"{count} failed in them, between {since:.1f} s and {until:.1f} s."
        explained.append(section(counted(len(rest), "smaller outage"), since, until, [sentence], ()))
    return explained


def _find(run: Run) -> Iterator[Outage]:
    by_target: dict[tuple[str, str], list[Operation]] = {}
    own = run.meta.own_clients
    of_pods = own or any(operation.is_http for operation in run.operations)
    for due in requests_of(run.operations, interrupted(run)) if of_pods else ():
        if due.operation.is_http or due.operation.workload in own:
            error = "" if due.outcome == "ok" else due.error or "no answer"
            request = replace(due.operation, start=due.due, outcome=due.outcome, error=error)
            target = request.key.removeprefix("http/") if request.is_http else f"workload {request.workload}"
            by_target.setdefault((target, request.service), []).append(request)
    for (target, _), requests in by_target.items():
        requests.sort(key=lambda request: request.start)
        failed: list[Operation] = []
        for request in requests if requests[0].is_http else _without_single_failures(requests):
            if request.outcome != "ok":
                failed.append(request)
            elif failed and request.start - failed[-1].start > CALM:
                yield Outage(target, failed, requests)
                failed = []
        if failed:
            yield Outage(target, failed, requests)


def _without_single_failures(requests: Sequence[Operation]) -> list[Operation]:
    """Returns the answers, and those failures of own clients between which their site got no answer for a while.

    A healthy database refuses some transactions because of conflicts. Clients that were never answered are explained
    in own_clients.py."""
    kept: list[Operation] = []
    for _, at_site in groupby(sorted(requests, key=lambda request: request.site), lambda request: request.site):
        for answered, stretch in groupby(at_site, lambda request: request.outcome == "ok"):
            found = list(stretch)
            kept += found if answered or found[-1].start - found[0].start >= SILENT else ()
    return sorted(kept, key=lambda request: request.start) if any(each.outcome == "ok" for each in kept) else []


def _explain(run: Run, outage: Outage, seen: Observation, histories: Sequence[ServiceHistory]) -> Section:
    since, until = outage.since, outage.until
    objects = pods.objects_at(seen.events, (since + until) / 2)
    # Folders of earlier releases have only the Service's name, without its namespace.
    wanted = outage.failed[0].service or outage.target
    asked = [history for history in histories if wanted in (history.key, history.key.partition("/")[2])]
    histories = [*asked, *(history for history in histories if history not in asked)]
    blind = any(gap.kind == "EndpointSlice" and gap.since < until and since < gap.until for gap in seen.gaps)
    faults = [
        f for f in run.strikes if not f.error and f.since <= _end(outage) and since - AFTERMATH <= fault_end(f, run)
    ]
    never = _never_answered(outage)
    unwell = pods.unwell(objects, run)
    sentences = [*_answers(outage), *_from_the_start(run, outage, never, histories)]
    for history in histories:
        empty = list(_without_endpoints(outage, history, proven=asked == [history] and not blind))
        sentences += empty
        if (empty or never) and (service := objects.by_kind("Service").get(history.key)):
            found = list(services.mistakes(service, objects))
            is_closed = never and history in asked and all(r.error.startswith("connection") for r in outage.failed)
            sentences += found or (services.target_ports(service) if is_closed and not empty else ())
    if len(never) < len({_workload(request) for request in outage.failed}):
        for fault in faults[:MAX_NAMED]:
            sentences += _fault(run, fault, outage, pods.objects_at(seen.events, fault.since), histories)
        if len(faults) > MAX_NAMED:
            sentences.append(f"{SAME_TIME} there were more faults: {some_of([f.name for f in faults[MAX_NAMED:]])}.")
        sentences += _changes(run, outage, histories if not faults else ())
    if blind:
        sentences.append("The observer missed changes of endpoints in that time, so there may have been more.")
    # Probes often fail while an application starts. That explains nothing about one that has answered since.
    began = -math.inf if never else run.meta.phases.get("timeline", (-math.inf,))[0]
    sentences += [*pods.describe(unwell, objects), *pods.warnings(run, max(began, since - AFTERMATH), until, unwell)]
    # The terminal has room for few logs, and a pod on a lost node has the least to say.
    broken = [group.pod for group in unwell if not pods.is_on_lost_node(group.pod, objects)]
    servers = _servers(run, outage, _tiers(asked, histories, faults), objects)
    speaking = {meta.key_of(pod): pod for pod in (*broken, *servers, *(group.pod for group in unwell))}
    logs = pods.excerpts(run, [pods.Replicas(pod, 1) for pod in speaking.values()], since, until)
    logs += own_clients.error_logs(run, outage.failed[0].workload, since, _end(outage))
    return section(f"Outage of {outage.target} from {since:.1f} s to {until:.1f} s", since, until, sentences, logs)


def _end(outage: Outage) -> float:
    """Returns when its last request is known to have failed. A fault can hit a request that is under way."""
    last = outage.failed[-1]
    return last.end if math.isfinite(last.end) else last.start + 1.0


# ── the clients ──────────────────────────────────────────────────────────────────────────────────────────────


def _workload(request: Operation) -> str:
    return workload_of(request) or request.client


def _answers(outage: Outage) -> Iterator[str]:
    """Yields a sentence for the clients of each workload and machine, those with the most failures first."""
    groups: dict[tuple[str, str], Counter[str]] = {}
    for request in outage.requests:
        if outage.since <= request.start <= outage.until:
            groups.setdefault((_workload(request), request.site), Counter())[request.error] += 1
    ranked = sorted(groups.items(), key=lambda group: (group[1][""] - group[1].total(), group[0]))
    for (workload, site), counts in ranked[: 2 * MAX_NAMED]:
        errors = ", ".join(f"{count} x {error}" for error, count in counts.most_common() if error)
        share = f"{counts.total() - counts['']} of {counted(counts.total(), 'request')} failed"
        yield f"Workload {workload}{f' on {site}' if site else ''}: {share}{f' ({errors})' if errors else ''}."
    if rest := ranked[2 * MAX_NAMED :]:
        count = sum(counts.total() - counts[""] for _, counts in rest)
        yield f"The clients on {counted(len(rest), 'other machine')} had {counted(count, 'failure')}."


def _never_answered(outage: Outage) -> list[str]:
    """Returns the workloads that got no good answer in the whole run."""
    answered = {_workload(request) for request in outage.requests if request.outcome == "ok"}
    return sorted({_workload(request) for request in outage.failed} - answered)


def _from_the_start(
    run: Run, outage: Outage, never: Sequence[str], histories: Sequence[ServiceHistory]
) -> Iterator[str]:
    if never:
        there = services.listing(histories)
        yield (
            f"Workload {some_of(never)} got no good answer in the whole run, with or without faults. "
            f"Check the Service or host, the namespace, the port and the path that it asks for. {there}"
        )
        first = outage.failed[0]
        if first.workload and not first.service and first.error == "HTTP 404":  # earlier releases recorded neither
            yield f"No rule of an Ingress or an HTTPRoute led the host {outage.target} and its path to one Service."
        if any(request.error.endswith("without the expected text") for request in outage.failed):
            yield "Some answers had the expected status. Compare the option `text` with what the application writes."
    elif run.strikes and outage.failed[0].end < min(fault.since for fault in run.strikes):
        yield "The outage began before the first fault."


# ── what was behind it ───────────────────────────────────────────────────────────────────────────────────────


def _without_endpoints(outage: Outage, history: ServiceHistory, proven: bool) -> Iterator[str]:
    """Describes the times in which the Service had no ready endpoint. `proven` means that the clients asked this
    Service, and that the observer missed nothing."""
    spans = [
        span for span in history.spans if not span.pods and span.since <= outage.until and outage.since < span.until
    ]
    for span in spans[:MAX_NAMED]:
        sent = [request for request in outage.requests if span.since <= request.start < span.until]
        state = "had no ready endpoint" if span.exists else "did not exist"
        fact = f"Service {history.key} {state} {_during(span.since, span.until)}"
        # An HTTP status shows that a request has reached a pod all the same, through a stale table or while it ended.
        reached = [request for request in sent if not request.error or request.error.startswith("HTTP")]
        refused = len(sent) - len(reached)
        if proven and refused and not any(span.since + LAG < request.start < span.until - LAG for request in reached):
            yield f"Cause of {counted(refused, 'failure')}: {fact}."
        else:
            yield f"{SAME_TIME} {fact}."


def _during(since: float, until: float) -> str:
    return f"from {since:.1f} s to {f'{until:.1f} s' if math.isfinite(until) else 'the end'}"


def _fault(
    run: Run, fault: InjectedFault, outage: Outage, objects: ObjectCache, histories: Sequence[ServiceHistory]
) -> Iterator[str]:
    """Yields when the fault was in force, and which clients, endpoints and connections it struck."""
    end = fault_end(fault, run)
    when = f"was in force {_during(fault.since, end)}" if end - fault.since >= 0.1 else f"struck at {end:.1f} s"
    yield f"{SAME_TIME} the fault `{fault.name}` {when}."
    struck = _struck(fault)
    if sites := sorted({request.site for request in outage.failed} & struck):
        yield f"  It struck the clients' own machine: {some_of(sites)}."
    for history in histories:
        ready, known = history.ready_at(fault.since), objects.by_kind("Pod")
        hit = [key for key in sorted(ready) if key in known and _names_of(known[key], fault) & struck]
        share = "the only ready endpoint" if len(ready) == 1 else f"one of {len(ready)} ready endpoints"
        for key in hit[:MAX_NAMED]:
            left = history.left_at(key, fault.since)
            kept = f"until {left:.1f} s" if left <= max(end, _end(outage)) else "all the while"
            pod = pods.placed(known[key], objects)
            yield f"  It struck pod {pod}, {share} of Service {history.key}, which listed it as ready {kept}."
        if len(hit) > MAX_NAMED:
            yield f"  In all it struck {len(hit)} of the {len(ready)} ready endpoints of Service {history.key}."
    yield from _connections(fault)


def _struck(fault: InjectedFault) -> set[str]:
    """Returns its targets. A partition names every side, and counts as striking all but a largest one."""
    if fault.action != "partition" or not fault.groups:
        return set(fault.targets)
    sizes = sorted(map(len, fault.groups))
    spared = sizes[-1] if sizes.count(sizes[-1]) == 1 else 0
    return {name for group in fault.groups if len(group) != spared for name in group}


def _names_of(pod: Object, fault: InjectedFault) -> set[str]:
    """Returns the names by which the fault's targets may mean this pod. `delete` has the namespace as an argument."""
    names = {f"pod/{meta.key_of(pod)}", (pod.get("spec") or {}).get("nodeName", "")}
    in_namespace = fault.args.get("namespace", "default") == meta.namespace_of(pod)
    return names | {f"pod/{meta.name_of(pod)}"} if in_namespace else names


def _connections(fault: InjectedFault) -> Iterator[str]:
    by_server: dict[str, Counter[str]] = {}
    for link in fault.links:
        if link.hit and link.dst.startswith(("tcp:", "udp:")):
            by_server.setdefault(link.dst[4:], Counter())[link.src] += link.hit
    for server, clients in sorted(by_server.items(), key=lambda pair: (-pair[1].total(), pair[0]))[:MAX_NAMED]:
        yield f"  It hit {counted(clients.total(), 'connection')} to {server}, from {some_of(sorted(clients))}."


def _changes(run: Run, outage: Outage, histories: Sequence[ServiceHistory]) -> Iterator[str]:
    """Yields the timeline's writes to objects, and the pods that left the endpoints of these Services."""
    since, until = outage.since - AFTERMATH, _end(outage)
    writes = [m for m in run.moments if m.revision and not m.outcome and since <= m.time <= until]
    for moment in writes[:MAX_NAMED]:
        yield f"{SAME_TIME} the timeline did `{moment.text}` at {moment.time:.1f} s."
    for history in histories:
        if gone := [f"{pod} at {time:.1f} s" for time, pod in history.departures(since, until)]:
            yield f"{SAME_TIME} Service {history.key} lost ready endpoints: {some_of(gone)}."


def _tiers(
    asked: Sequence[ServiceHistory], histories: Sequence[ServiceHistory], faults: Sequence[InjectedFault]
) -> list[ServiceHistory]:
    """Returns the Services that the clients asked, and then the others of their namespace, which these may depend on.
    Of the others, those come first whose pods had connections that a fault hit."""
    hit = {link.src.removeprefix("pod/") for fault in faults for link in fault.links if link.hit}
    namespaces = {history.key.partition("/")[0] for history in asked}
    others = [each for each in histories if each not in asked and (not asked or each.key.split("/")[0] in namespaces)]
    return [*asked, *sorted(others, key=lambda each: not any(span.pods & hit for span in each.spans))]


def _servers(run: Run, outage: Outage, tiers: Sequence[ServiceHistory], objects: ObjectCache) -> list[Object]:
    """Returns the pod of each Service that wrote the most during the outage. If there were bad answers, its log may say
    why."""
    if not any(request.error.startswith("HTTP") or not request.is_http for request in outage.failed):
        return []
    written = Counter(log.pod for log in run.logs for time, _ in log.lines if outage.since <= time <= outage.until)
    known, chosen = objects.by_kind("Pod"), list[str]()
    for history in tiers:
        spans = [span for span in history.spans if span.since <= outage.until and outage.since < span.until]
        keys = sorted({key for span in spans for key in span.pods if key in known and written[key]})
        chosen += [max(keys, key=written.__getitem__)] if keys else []
    return [known[key] for key in chosen]
