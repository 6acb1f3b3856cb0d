"""Derives from the runs without a fault where a fault could matter. Users see each case as a *trial*.

The three families are Sieve's stale, intermediate and unobserved states (Sun and others, 2022). Revisions, uids and the
order of concurrent writes change from run to run. So a case names its moment by what happens then, and is derived only
if that happened in both runs.
"""

from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from capstan.testing.stale_cache.compare import Change, Reference, Trace, Write, fields_of, full_name
from capstan.testing.stale_cache.steps import Step
from cluster.api.meta import finalizers_of, revision_of, uid_of

STALE, INTERRUPTED, UNOBSERVED = "stale", "interrupted", "unobserved"


@dataclass(frozen=True, slots=True)
class NthWrite:
    """The operator's `number`th write of this sort to an object in a step."""

    step: int
    verb: str
    name: str
    number: int = 1

    def __str__(self) -> str:
        return f"{self.step}:{self.verb}:{_word(self.name)}" + (f":{self.number}" if self.number > 1 else "")


@dataclass(frozen=True, slots=True)
class BriefState:
    """A value that a field has for `seconds`, until someone else than the operator changes or deletes the object."""

    step: int
    name: str
    path: str
    value: str
    seconds: float = field(default=0.0, compare=False)
    answered: bool = field(default=False, compare=False)
    """Whether the operator wrote while it lasted, which may be what ended it."""

    def __str__(self) -> str:
        value = self.value.strip('"')
        return f"{self.step}:{_word(self.name)}:{self.path}={value:.40}"

    def begins_with(self, change: Change, reference: Reference) -> bool:
        return (change.step, change.changes.get(self.path)) == (self.step, self.value) and (
            reference.name(change.object) == self.name
        )


@dataclass(frozen=True, slots=True)
class StepState:
    """What a step makes of its object, until a later step changes that object again."""

    step: int
    resource: str

    def __str__(self) -> str:
        return str(self.step)


@dataclass(frozen=True, slots=True)
class Case:
    """One fault of a family. It is aimed at `moment`, and is over with the step `last`."""

    family: str
    moment: NthWrite | BriefState | StepState
    last: int

    def __str__(self) -> str:
        """Returns the name by which `--trial` plays it alone."""
        return f"{self.family}:{self.moment}" + (f"@{self.last}" if self.family == STALE else "")


def _word(name: str) -> str:
    return name.replace(" ", "/")


def numbered(run: Trace, reference: Reference) -> dict[NthWrite, Write]:
    counts: Counter[tuple[int, str, str]] = Counter()
    found = {}
    for write in run.writes:
        key = write.step, write.verb, reference.name(write.object)
        counts[key] += 1
        found[NthWrite(*key, counts[key])] = write
    return found


def _brief_states(run: Trace, reference: Reference) -> dict[BriefState, Change]:
    seen = [write.seen for write in run.writes]
    lasting: dict[tuple[int, str], dict[str, Change]] = defaultdict(dict)
    found: dict[BriefState, Change] = {}
    for change in run.changes:
        uid, name = uid_of(change.object), reference.name(change.object)
        values = lasting[change.step, uid]
        for path in sorted(change.ended & values.keys(), key=_telling):
            began = values.pop(path)
            if (uid, change.base) not in run.replaced:  # what the operator itself ends, it has seen
                answered = bisect_left(seen, revision_of(began.object)) < bisect_left(seen, revision_of(change.object))
                state = BriefState(change.step, name, path, began.changes[path], change.time - began.time, answered)
                found.setdefault(state, began)
        values.update(dict.fromkeys(change.changes, change))
    return found


def _telling(path: str) -> tuple[int, str]:
    """Sorts first the fields that say most about a state."""
    return path.count("."), path


def brief_states(reference: Reference) -> list[BriefState]:
    """Returns one state for each event that began some in both runs, if the operator wrote after it in that step."""
    first, second = (_brief_states(run, reference) for run in reference.runs)
    newest = {write.step: write.seen for write in reference.runs[0].writes}
    by_event: dict[tuple[str, int], BriefState] = {}
    for state, change in first.items():
        if state in second and newest.get(state.step, 0) >= revision_of(change.object):
            by_event.setdefault((uid_of(change.object), revision_of(change.object)), state)
    return list(by_event.values())


def _interrupted(run: Trace, reference: Reference, steps: Sequence[Step]) -> Iterator[Case]:
    return (Case(INTERRUPTED, moment, moment.step) for moment in numbered(run, reference))


def _stale(run: Trace, reference: Reference, steps: Sequence[Step]) -> Iterator[Case]:
    brief, began = brief_states(reference), _brief_states(run, reference)
    for moment, write in numbered(run, reference).items():
        if not write.step or not (write.verb == "deleted" or write.overwrote):
            continue
        for last in _undone_in(write, run) or [len(steps)]:
            if any(each.step <= last and revision_of(each.object) > write.seen for each in reversed(run.changes)):
                yield Case(STALE, moment, last)
            # The state that made it delete may have passed before its request arrived.
            for state in brief if write.verb == "deleted" else ():
                if state.step == write.step and revision_of(began[state].object) <= write.seen:
                    yield Case(STALE, state, last)


def _undone_in(write: Write, run: Trace) -> list[int]:
    """Returns the steps from which on it would do harm to repeat the write: the object is back, or has other values."""
    name, found, was_undone = full_name(write.object), [], False
    for step in range(write.step, len(run.states) + 1):
        if write.verb == "deleted":
            undone = run.present[step].get(name) not in (None, uid_of(write.object))
        else:
            there = [fields_of(obj) for obj in run.states[step - 1] if full_name(obj) == name]
            undone = any(fields.get(path) != write.changes.get(path) for fields in there for path in write.overwrote)
        if undone and not was_undone:
            found.append(step)
        was_undone = undone
    return found


def _unobserved(run: Trace, reference: Reference, steps: Sequence[Step]) -> Iterator[Case]:
    acted = list(map(full_name, run.acted))
    watched = {(change.step, full_name(change.object)): change.resource for change in run.changes}
    made = {full_name(write.object) for write in run.writes if write.verb == "created"}

    def needs_operator(number: int) -> bool:
        """Returns whether the next step could mean something else if the operator has not dealt with this one."""
        name = acted[number - 1]
        return steps[number - 1].delete and bool(finalizers_of(run.acted[number - 1]) or name in run.present[number])

    for first, name in enumerate(acted, 1):
        later = [number for number in range(first + 1, len(steps) + 1) if acted[number - 1] == name]
        if later and (first, name) in watched and (later[0], name) in watched:
            if not any(map(needs_operator, range(first, later[0]))) and not made & {*acted[first : later[0] - 1]}:
                yield Case(UNOBSERVED, StepState(first, watched[first, name]), later[0])
    yield from (Case(UNOBSERVED, state, state.step) for state in brief_states(reference))


FAMILIES: Mapping[str, Callable[[Trace, Reference, Sequence[Step]], Iterator[Case]]] = {
    STALE: _stale,
    INTERRUPTED: _interrupted,
    UNOBSERVED: _unobserved,
}


def derive(family: str, reference: Reference, steps: Sequence[Step]) -> tuple[list[Case], int]:
    """Returns the cases that both runs give, and the number of those that only one gives."""
    first, second = (dict.fromkeys(FAMILIES[family](run, reference, steps)) for run in reference.runs)
    return [case for case in first if case in second], len(first.keys() ^ second.keys())


def next_run(cases: Sequence[Case]) -> list[Case]:
    """Returns the cases that can share the next run. After each, the objects are compared and are as without a fault.

    Restarts on old caches follow each other when a step is done. Any other case needs its steps for itself."""
    taken: set[int] = set()
    chosen = []
    for case in cases:
        steps = range(case.moment.step, case.last + 1)
        if case.family == STALE or taken.isdisjoint(steps):
            taken.update(steps)
            chosen.append(case)
    return chosen
