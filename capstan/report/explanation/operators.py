"""Describes what faults did to operators: the calls of their webhooks that failed, and what became of their Leases."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from capstan.checkers.application import struck_targets
from capstan.checkers.fault_windows import fault_end
from capstan.checkers.object_checks import Object, observer_events
from capstan.history.run import InjectedFault, ObjectEvent, Run
from capstan.report.code_spans import ours
from capstan.report.explanation import faults, pods
from capstan.report.explanation.scope import Scope
from capstan.report.explanation.section import Section, section
from capstan.report.templates import some_of
from cluster.api import meta
from cluster.api.coordination.holder import holder_of
from cluster.api.coordination.holding_pods import holding_pods
from cluster.base.wording import counted
from cluster.journal.records import JOURNAL_SPOOLING

MAX_SECTIONS = 3
_LONGEST_CALL = 30.0
"""The largest `timeoutSeconds` of a webhook. A call may fail so long after its cause."""
Failure = tuple[float, Mapping[str, Any]]


def webhooks(run: Run) -> list[Section]:
    """Returns a part for each webhook that failed. Calls before the timeline count only if it never began."""
    began, by_name = run.meta.phases.get("timeline", (0.0, 0.0))[0], dict[str, list[Failure]]()
    for time, *_, data in JOURNAL_SPOOLING.select(run.records, ("webhook-failed",)):
        if time >= began:
            by_name.setdefault(f"The {data['type']} webhook {data['webhook']}", []).append((time, data))
    return [_webhook(run, name, failures) for name, failures in list(by_name.items())[:MAX_SECTIONS]]


def _webhook(run: Run, name: str, failures: Sequence[Failure]) -> Section:
    (since, first), until = failures[0], failures[-1][0]
    sentences = faults.listed(run, faults.in_force(run, Scope(), since - _LONGEST_CALL, until))
    for is_open, count in Counter(data["failedOpen"] for _, data in failures).items():
        requests = counted(count, "request")
        policy = (
            "" if first["type"] == "conversion" else f", as `failurePolicy: {'Ignore' if is_open else 'Fail'}` says"
        )
        outcome = f"let {requests} pass unchecked" if is_open else f"refused {requests}"
        sentences.append(ours(f"The apiservers {outcome}{policy}."))
    if dialled := sorted({data["pod"] for _, data in failures} - {""}):
        sentences.append(f"The calls went to {some_of(dialled)}, which Service {first['service']} listed as ready.")
    sentences.append(f"The first was {first['about']}: {first['error']}")
    return section(f"{name} failed {faults.during(since, until)}", since, until, sentences, ())


def leaders(run: Run) -> list[Section]:
    """Returns a part for each of the first faults that struck a pod while it held a Lease."""
    leases: dict[str, list[ObjectEvent]] = {}
    for event in observer_events(run, "Lease"):
        holder = holder_of(event.object)
        if holder not in run.meta.machines and meta.namespace_of(event.object) != "kube-node-lease":
            leases.setdefault(meta.key_of(event.object), []).append(event)
    seen = {meta.key_of(each.object): each.object for each in observer_events(run, "Pod")} if leases else {}
    found: list[Section] = []
    for fault in (each for each in run.strikes if leases and not each.error):
        found += [part for events in leases.values() for part in _leader(run, fault, events, list(seen.values()))]
        if len(found) >= MAX_SECTIONS:
            break
    return found[:MAX_SECTIONS]


def _leader(run: Run, fault: InjectedFault, events: Sequence[ObjectEvent], seen: Sequence[Object]) -> Iterator[Section]:
    lease = next((each.object for each in reversed(events) if each.time <= fault.since), None)
    holders = holding_pods(lease, seen) if lease else []
    if not lease or len(holders) != 1:
        return
    name, end = meta.key_of(holders[0]), fault_end(fault, run)
    if struck_targets(fault).isdisjoint(faults.names_of(holders[0], fault)):
        return
    later = [each for each in events if each.time > fault.since]
    taken = next((each for each in later if holder_of(each.object) not in ("", holder_of(lease))), None)
    term = f"The others wait until it has gone {lease['spec'].get('leaseDurationSeconds', 0)} s without a renewal."
    sentences = [faults.sentence(run, fault), f"It struck pod {name}, which held the Lease. {term}"]
    if taken is None:
        sentences.append("No other pod took the Lease.")
    else:
        successors = holding_pods(taken.object, seen)[:1]
        successor = f"Pod {meta.key_of(successors[0])}" if successors else repr(holder_of(taken.object))
        sentences.append(
            f"{successor} took it at {taken.time:.1f} s, {taken.time - fault.since:.1f} s after the fault began."
        )
        holders = [*successors, *holders]
    logs = pods.excerpts(run, [pods.Replicas(each, 1) for each in holders], fault.since)
    yield section(f"The Lease {meta.key_of(lease)}", fault.since, taken.time if taken else end, sentences, logs)
