"""Picks the steps of a story. It knows no algorithm, so it goes by these rules:

1. The steps that the violation names are told: the one that has broken an invariant or raised an exception, and those
   of the decisions and operations in a check's evidence.
2. So is the step that has answered them, and the earlier senders if they have changed or decided something.
3. A value that one of them has changed is also followed to its last change on each other host.
4. Each fault is told, each restart, and the first late message after a fault that has changed something.
5. From the first fault on, a host that takes a role which no other host has is told, and so is a rare decision.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise

from cluster._experiments.checkers.checker import Finding, Verdict
from cluster._experiments.history.host_states import ending_rule
from cluster._experiments.history.run import Run
from cluster._experiments.report.counterexample import valid_indexes
from cluster._experiments.report.story.steps import Step, Steps
from cluster._world.shown_states import STATE

_MOST_HOPS = 4
_MOST_OPERATIONS = 3
_RARE = 2
"""A decision is rare if its rule was not used more often in the whole run."""


def select(run: Run, verdict: Verdict, steps: Steps) -> list[Step]:
    """Returns the steps to tell, in their order."""
    named = list(_named_steps(run, verdict, steps))
    end = max((step.last_time for step in named), default=math.inf)
    earlier = [step for step in steps.all if step.time <= end]
    struck = [step for step in earlier if step.faults]
    chosen = {*named, *struck}
    for step in named:
        chosen.update(_senders(step))
    if named and ending_rule(run) is not None:
        chosen.update(_same_values_elsewhere(named[0], earlier))
    after = [step for step in earlier if struck and step.time >= struck[0].time]
    chosen.update(step for step in after if step.is_start)
    chosen.update(_first_late_messages(after))
    turns = {*_new_roles(after), *_rare_decisions(after, earlier)} - chosen
    told = [step for step in earlier if step in chosen or step in turns]
    superseded = {step for step, following in pairwise(told) if step in turns and _supersedes(following, step)}
    return [step for step in told if step not in superseded]


def _named_steps(run: Run, verdict: Verdict, steps: Steps) -> Iterator[Step]:
    found: Iterable[Step | None]
    if (event := verdict.failed_event) is not None:
        found = [steps.at(event.host, event.time)]
    elif (rule := ending_rule(run)) is not None:
        notes = ((step, note) for step in steps.all for note in step.notes if note[4] == STATE)
        found = (step for step, note in notes if rule.is_at(note))
    else:
        wrong = [each.finding for each in verdict.results if not each.as_expected]
        violated = [finding for finding in wrong if finding.outcome == "violated"]
        found = _in_evidence(run, violated[0], steps) if violated else ()
    return filter(None, found)


def _in_evidence(run: Run, finding: Finding, steps: Steps) -> Iterator[Step | None]:
    for subject, time in finding.evidence.get("decisions", ()):
        host = subject.partition("/")[0]
        deciding = (step for step in steps.all if step.host == host and step.decisions)
        yield next((step for step in deciding if any(note[0] == time for note in step.decisions)), None)
    listed = [valid_indexes(finding.evidence.get(name), run.operations) for name in ("witnesses", "operations")]
    for number in [*listed[0], *listed[1]][-_MOST_OPERATIONS:]:
        operation = run.operations[number]
        answers = ((step, sent) for step in steps.all for sent in step.sent if sent.receiver == operation.client)
        requests = ((step, sent) for step in steps.all for sent in step.received if sent.sender == operation.client)
        answering = next((step for step, sent in answers if sent.time == operation.end), None)
        yield answering or next((step for step, sent in requests if sent.time == operation.start), None)


def _senders(step: Step) -> Iterator[Step]:
    for hop in range(_MOST_HOPS):
        sender = step.received[0].step if step.received else None
        if sender is None:
            return
        if sender.is_eventful or (hop == 0 and sender.received):
            yield sender
        step = sender


def _same_values_elsewhere(step: Step, earlier: Sequence[Step]) -> Iterable[Step]:
    last = {each.host: each for each in earlier if each.changes.keys() & step.changes.keys()}
    return [each for each in last.values() if each.host != step.host and not each.is_start]


def _first_late_messages(steps: Sequence[Step]) -> Iterator[Step]:
    is_due = False
    for step in steps:
        if is_due and step.has_late_message and step.is_eventful:
            is_due = False
            yield step
        is_due = is_due or bool(step.faults)


def _new_roles(steps: Sequence[Step]) -> Iterator[Step]:
    """A role is a shown word without digits, such as `leader`."""
    for step in steps:
        others = [state for host, state in step.before.items() if host != step.host]
        roles = ((name, new) for name, (_, new) in step.changes.items() if isinstance(new, str) and new.isalpha())
        if any(all(state.get(name) != role for state in others) for name, role in roles) or _joins_holder(step):
            yield step


def _joins_holder(step: Step) -> bool:
    """Returns whether the host takes a role that only one other host has, as a new leader does beside the old."""
    others = [state for host, state in step.before.items() if host != step.host]
    for name, (old, new) in step.changes.items():
        if not (isinstance(new, str) and new.isalpha()):
            continue
        holders = Counter(state.get(name) for state in others if isinstance(state.get(name), str))
        if holders[new] == 1 and holders[old] == 0:
            return True
    return False


def _rare_decisions(steps: Sequence[Step], whole: Sequence[Step]) -> Iterator[Step]:
    counts = Counter(note[5]["rule"] for step in whole for note in step.decisions)
    return (step for step in steps if any(counts[note[5]["rule"]] <= _RARE for note in step.decisions))


def _supersedes(following: Step, step: Step) -> bool:
    """A candidate that leads in the next step need not be told."""
    return following.host == step.host and bool(following.changes.keys() & step.changes.keys())
