"""Gives each Service the worst that a fault did to any of its twins."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace

from cluster._survive.application.model import Ref
from cluster._survive.application.setup import Setup
from cluster._survive.causes.kinds.kind import Cause
from cluster._survive.causes.outcomes import Outcome
from cluster._survive.trials import twins


def lent(setup: Setup, outcomes: Sequence[Outcome], spared: Mapping[str, Collection[Ref]]) -> Iterator[Outcome]:
    """Yields outcomes for the twins that got off more lightly, and for the workloads that each fault has `spared`."""
    groups = twins.twins_in(setup)
    for fault in dict.fromkeys(outcome.trial.fault for outcome in outcomes):
        judged = [outcome for outcome in outcomes if outcome.trial.fault == fault and not outcome.problem]
        for group in groups:
            unstruck = [ref for ref in group if setup.application.services[ref].workloads[0] in spared[fault]]
            yield from _lent_within(setup, group, unstruck, judged)


def _lent_within(
    setup: Setup, group: Sequence[Ref], unstruck: Sequence[Ref], judged: Sequence[Outcome]
) -> Iterator[Outcome]:
    tried = [(outcome, ref) for outcome in judged for ref in group if ref in outcome.harms]
    if not tried:
        return
    worst, source = max(tried, key=lambda pair: pair[0].harms[pair[1]].weight)
    for twin in dict.fromkeys([*(ref for _, ref in tried if ref != source), *unstruck]):
        # The scenario that repeats the harm should strike the twin itself, if one has harmed it.
        harmed = next((outcome for outcome in judged if twin in outcome.causes), worst)
        yield replace(_lend(setup, worst, source, twin), trial=harmed.trial)


def _lend(setup: Setup, outcome: Outcome, source: Ref, twin: Ref) -> Outcome:
    (lender,), (workload,) = (setup.application.services[ref].workloads for ref in (source, twin))
    causes = {}
    if source in outcome.causes:
        causes[twin] = [Cause(cause.kind, workload) for cause in outcome.causes[source]]
    events, strips = {workload: outcome.events.get(lender, "")}, {twin: outcome.strips.get(source)}
    harms = {twin: outcome.harms[source]}
    return Outcome(outcome.trial, {workload}, harms, causes, events=events, strips=strips, is_lent=True)
