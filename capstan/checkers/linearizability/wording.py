"""Says in one sentence why the operations on a key are not linearizable."""

from collections.abc import Sequence
from typing import Any

from capstan.checkers.linearizability.anomalies import Anomaly, value_left
from capstan.checkers.linearizability.lock_models import LeaseModel, LockModel, parse_acquire
from capstan.checkers.linearizability.models import Model
from capstan.checkers.linearizability.search import Search
from capstan.checkers.numbers import apart
from capstan.history.record import Operation


def describe_anomaly(anomaly: Anomaly, history: Sequence[Operation]) -> str:
    o = history[anomaly.number]
    if anomaly.witness is None:
        why = "no operation wrote that value" if anomaly.kind == "never-written" else "nothing had changed the key yet"
        return f"{_answer(o, _at(o.start))}, but {why}"
    other = history[anomaly.witness]
    answer, then = _answer(o, _at(o.start, other.end)), _at(other.end, o.start)
    match anomaly.kind:
        case "failed-write":
            failed = (
                "had no effect" if other.outcome == "ok" else f"failed ({other.error})" if other.error else "failed"
            )
            return f"{_answer(o, _at(o.start))}, but {_change(other)} {_at(other.start)} {failed}"
        case "future-write":
            return f"{_answer(o, _at(o.end, other.start))}, but {_change(other)} began only {_at(other.start, o.end)}"
        case "swapped-twice":
            once = "the key was absent only once" if o.value[0] is None else f"{o.value[0]!r} was there only once"
            return f"{_answer(o, _at(o.start))}, but so did {_change(other)} {_at(other.start)}, and {once}"
        case "two-holders":
            return (
                f"{_owner(o)} acquired the lock {_at(o.end, other.end)}, but {_owner(other)} had acquired it "
                f"{_at(other.end, o.end)}, and it had neither been released nor expired"
            )
        case "went-back":
            return f"{answer}, but {_shown(other, then)}, and no operation wrote {_value(_found(o))} in between"
        case "vanished":
            return f"{answer}, but {_shown(other, then)}, and no operation deleted the key in between"
        case "wrongly-refused":
            return f"{answer}, but {_shown(other, then)}, and no operation changed the key in between"
    return f"{answer}, but {_shown(other, then)}"


def describe_best_order(search: Search, model: Model, stuck: Operation, *, is_complete: bool) -> str:
    """Returns the sentence for a history without an anomaly. Only a search that `is_complete` knows the best order."""
    states = " or ".join(sorted({model.describe(state) for state in search.best_states})[:4])
    what = "lock" if isinstance(model, LockModel) else "lease" if isinstance(model, LeaseModel) else "value"
    return (
        f"no order of the operations explains all answers; the best one{'' if is_complete else ' found'} explains "
        f"{search.best_count} of {len(search.required)} and leaves the {what} {states}, "
        f"and then comes the {stuck.sentence()}"
    )


def _at(time: float, *others: float) -> str:
    return f"at {apart(time, *others)} s"


def _value(value: Any) -> str:
    return "nothing" if value is None else repr(value)


def _found(o: Operation) -> Any:
    return o.value[0] if o.kind == "cas" else value_left(o)


def _owner(acquire: Operation) -> str:
    owner, _ = parse_acquire(acquire.value)
    return owner if isinstance(owner, str) else acquire.client


def _answer(o: Operation, when: str) -> str:
    if o.kind == "read":
        return f"the read by {o.client} {when} returned {_value(o.result)}"
    if o.kind == "delete":
        return f"{_change(o)} {when} found no key"
    return f"{_change(o)} {when} " + (
        "found another value" if o.result is False else f"found {_value(_found(o))} and swapped"
    )


def _change(o: Operation) -> str:
    if o.kind == "cas":
        return f"the compare-and-set from {_value(o.value[0])} to {_value(o.value[1])} by {o.client}"
    return f"the delete by {o.client}" if o.kind == "delete" else f"the write of {_value(o.value)} by {o.client}"


def _shown(o: Operation, when: str) -> str:
    if o.kind == "read":
        return f"a read by {o.client} had already returned {_value(o.result)} {when}"
    return f"{_change(o)} was acknowledged {when}"
