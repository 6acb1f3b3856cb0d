"""The states that the user's hosts have shown in a run, and what its rules have said about them."""

import math
from collections.abc import Iterator, Mapping
from operator import attrgetter, itemgetter
from typing import Any, NamedTuple

from capstan.history.run import Run
from cluster.journal.records import JOURNAL_SPOOLING, Record
from cluster.journal.shown_states import EVENTS, STATE, Difference, ShownStates, State

INVARIANT, EVENTUALLY = "invariant", "eventually"
_MOST_ITEMS = 100
"""A list or a dict with more items than this, on all its levels, is large."""
RULES = "rules"
"""The entry of `Run.finals` that has a row for each rule: its "check" and "name", how often it was "asked", and perhaps
the "problem" of its function, or as "broken" the last fields of a `BrokenRule`, or the time that it "heldAt"."""


class BrokenRule(NamedTuple):
    """An `invariant` that a step has broken, or an `eventually` that has not held in time.

    For an invariant, `time`, `host`, `boot` and `lamport` are those of the journal's note that has broken it. For the
    other check, `time` is when the run stopped waiting, and `host` is empty. `reason` may be empty."""

    check: str
    name: str
    reason: str
    time: float
    host: str = ""
    boot: int = 0
    lamport: int = 0

    def is_at(self, record: Record) -> bool:
        """Returns whether this is the note that has broken the rule."""
        return record[1:4] == (self.lamport, self.host, self.boot) and record[4] in EVENTS


def broken_in(row: Mapping[str, Any]) -> BrokenRule | None:
    return BrokenRule(row["check"], row["name"], **row["broken"]) if "broken" in row else None


def broken_rules(run: Run) -> list[BrokenRule]:
    """Returns them in the order of time."""
    found = filter(None, map(broken_in, (run.finals.get(RULES) or {}).values()))
    return sorted(found, key=attrgetter("time"))


def ending_rule(run: Run) -> BrokenRule | None:
    """Returns the invariant that has ended the run before its time, if one has."""
    if run.meta.complete or run.meta.interrupted or run.meta.raised:
        return None
    return next((rule for rule in broken_rules(run) if rule.check == INVARIANT), None)


def is_unfinished(run: Run) -> bool:
    """Returns whether something other than a broken invariant has kept the run from its end."""
    return not run.meta.complete and ending_rule(run) is None


def state_notes(run: Run) -> list[Record]:
    """Returns the notes that `ShownStates` needs, in the order of time."""
    if not run.meta.added and not any(JOURNAL_SPOOLING.select(run.records, (STATE,))):
        return []
    return sorted(JOURNAL_SPOOLING.select(run.records, EVENTS), key=itemgetter(0))


class StateChange(NamedTuple):
    """One change of a host's state. `changed` has the names that have new `values`, or none any more."""

    time: float
    host: str
    boot: int
    changed: tuple[str, ...]
    values: State


def state_changes(run: Run) -> Iterator[StateChange]:
    """Yields them in the order of time."""
    states = ShownStates()
    for record in state_notes(run):
        if changed := states.apply(record):
            yield StateChange(record[0], record[2], record[3], tuple(changed), states.latest[record[2]])


class ValueChange(NamedTuple):
    """One change of one shown value, as the table `states` and an own check have it. Its fields are JSON values.

    A large list or dict that has changed in part has only its `difference`, and None as its `value`. Otherwise a log
    would be repeated whole for each of its entries."""

    time: float
    host: str
    boot: int
    name: str
    value: Any
    length: int | None
    difference: Difference | None


def value_changes(run: Run) -> Iterator[ValueChange]:
    """Yields them in the order of time."""
    states = ShownStates()
    for record in state_notes(run):
        edits = record[5].get("edit", {}) if record[4] == STATE else {}
        for name, (_, value) in states.apply(record).items():
            length = len(value) if isinstance(value, list | dict) else None
            whole = None if name in edits and _is_large(value) else as_json(value)
            yield ValueChange(record[0], record[2], record[3], name, whole, length, as_json(edits.get(name)))


def _is_large(value: Any) -> bool:
    found = [value]
    for item in found:  # it grows meanwhile
        if isinstance(item, list | dict):
            if len(found) - 1 + len(item) > _MOST_ITEMS:
                return True
            found += item.values() if isinstance(item, dict) else item
    return False


def as_json(value: Any) -> Any:
    """Returns a shown value with text for its bytes and keys, and None for numbers that JSON does not have."""
    if isinstance(value, dict):
        return {str(as_json(key)): as_json(item) for key, item in value.items()}
    if isinstance(value, list):
        return list(map(as_json, value))
    if isinstance(value, bytes):
        return value.decode(errors="backslashreplace")
    return None if isinstance(value, float) and not math.isfinite(value) else value


def states_at(run: Run, rule: BrokenRule | None = None) -> dict[str, State]:
    """Returns the states with which a rule was broken, or else the last ones."""
    states, end = ShownStates(), rule.time if rule and not rule.host else math.inf
    for record in state_notes(run):
        if record[0] > end:
            break
        states.apply(record)
        if rule is not None and rule.is_at(record):
            break
    return states.latest
