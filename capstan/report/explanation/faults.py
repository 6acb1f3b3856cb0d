"""Describes the faults with which an explanation begins: when each was in force, and what of the subject it struck."""

import math
from collections import Counter
from collections.abc import Collection, Iterator, Sequence

from capstan.checkers.application import struck_targets, touch_of
from capstan.checkers.fault_windows import fault_end
from capstan.checkers.object_checks import Object, ObjectCache
from capstan.checkers.volume_losses import describe_losses
from capstan.history.run import InjectedFault, Run
from capstan.report.code_spans import ours
from capstan.report.explanation import pods
from capstan.report.explanation.scope import Scope
from capstan.report.templates import some_of
from cluster.api import meta
from cluster.base.wording import counted

MAX_NAMED = 4
_CARRIED = {"tcp": "connection", "udp": "datagram", "icmp": "datagram"}
"""What a fault's link counts, by the protocol with which its `dst` begins."""


def in_force(run: Run, scope: Scope, since: float, until: float) -> list[InjectedFault]:
    """Returns the faults that were in force at some time from `since` to `until`, in the order of their start.

    Those that did not touch the application are left out, unless there are no others."""
    found = [f for f in run.strikes if not f.error and f.since <= until and since <= fault_end(f, run)]
    touching = [f for f in found if touch_of(run, scope.application, f)] if scope.application else []
    return sorted(touching or found, key=lambda fault: fault.since)


def during(since: float, until: float) -> str:
    return f"from {since:.1f} s to {f'{until:.1f} s' if math.isfinite(until) else 'the end'}"


def sentence(run: Run, fault: InjectedFault) -> str:
    end = fault_end(fault, run)
    is_brief = end - fault.since < 0.1
    when = f"struck at {fault.since:.1f} s" if is_brief else f"was in force {during(fault.since, end)}"
    losses = describe_losses(fault.losses or ())
    return ours("The fault `{}` {}{}.", fault.name, when, f", and {losses}" if losses else "")


def unnamed(faults: Sequence[InjectedFault]) -> list[str]:
    """Returns a sentence on those of the faults that are too many to describe."""
    rest = [fault.name for fault in faults[MAX_NAMED:]]
    return [f"There were more faults: {some_of(rest)}."] if rest else []


def listed(run: Run, faults: Sequence[InjectedFault]) -> list[str]:
    return [*(sentence(run, fault) for fault in faults[:MAX_NAMED]), *unnamed(faults)]


def victims(
    run: Run, fault: InjectedFault, scope: Scope, objects: ObjectCache, sites: Collection[str], until: float
) -> Iterator[str]:
    """Yields which of the clients' machines, endpoints and connections the fault struck. `objects` are those at its
    start, and what happened after `until` is left out. A Service's only endpoint comes first."""
    struck, known = struck_targets(fault), objects.by_kind("Pod")
    spared_pods = scope.application is not None and touch_of(run, scope.application, fault) == "nodes"
    nodes_of = "the node of " if spared_pods else ""
    if own := sorted(struck.intersection(sites)):
        yield f"  It struck the clients' own machine: {some_of(own)}."
    for history in sorted(scope.services, key=lambda each: len(each.ready_at(fault.since)) != 1):
        ready = history.ready_at(fault.since)
        hit = [key for key in sorted(ready) if key in known and names_of(known[key], fault) & struck]
        share = "the only ready endpoint" if len(ready) == 1 else f"one of {len(ready)} ready endpoints"
        for key in hit[:MAX_NAMED]:
            left = history.left_at(key, fault.since)
            kept = f"until {left:.1f} s" if left <= until else "all the while"
            if (back := history.back_at(key, left)) < min(until, fault.until or math.inf):
                kept += f", and again from {back:.1f} s"
            pod = pods.placed(known[key], objects)
            yield f"  It struck {nodes_of}pod {pod}, {share} of Service {history.key}, which listed it as ready {kept}."
        if len(hit) > MAX_NAMED:
            count = f"the nodes of {len(hit)}" if spared_pods else len(hit)
            yield f"  In all it struck {count} of the {len(ready)} ready endpoints of Service {history.key}."
    yield from _connections(fault, scope)


def names_of(pod: Object, fault: InjectedFault) -> set[str]:
    """Returns the names by which the fault's targets may mean this pod. `delete` has the namespace as an argument."""
    names = {f"pod/{meta.key_of(pod)}", (pod.get("spec") or {}).get("nodeName", "")}
    in_namespace = fault.args.get("namespace", "default") == meta.namespace_of(pod)
    return names | {f"pod/{meta.name_of(pod)}"} if in_namespace else names


def _connections(fault: InjectedFault, scope: Scope) -> Iterator[str]:
    by_server: dict[tuple[str, str], Counter[str]] = {}
    for link in fault.links:
        protocol, _, server = link.dst.partition(":")
        # What the application's pods have sent counts, and what has come to them from a client that is no pod.
        end = next((name.removeprefix("pod/") for name in (link.src, server) if name.startswith("pod/")), "")
        if link.hit and protocol in _CARRIED and (not end or scope.has("Pod", end)):
            by_server.setdefault((server, _CARRIED[protocol]), Counter())[link.src] += link.hit
    ranked = sorted(by_server.items(), key=lambda pair: (-pair[1].total(), pair[0]))
    for (server, what), clients in ranked[:MAX_NAMED]:
        yield f"  It hit {counted(clients.total(), what)} to {server}, from {some_of(sorted(clients))}."
