"""The states that hosts show with `Host.show`: how the journal records them, and how they are read from it.

A note with the event "state" has only the *difference* from the host's previous state in the same boot, so a log that
grows by one entry costs one entry. A state is a dict, and each part of a difference is left out if it is empty:

    of a dict   {"set": {key: value}, "edit": {key: difference}, "drop": [key]}
    of a list   {"at": index, "cut": number of items, "put": [items]}

For example, a host shows `term=1, log=["a"]` and then `term=2, log=["a", "b"]`. Its notes are
{"set": {"term": 1, "log": ["a"]}} and {"set": {"term": 2}, "edit": {"log": {"at": 1, "cut": 0, "put": ["b"]}}}.

A value that was read is never changed in place. So an earlier state can be kept without a copy.
"""

from collections.abc import Callable, Mapping
from typing import Any, NoReturn

from cluster.journal.records import Record

STATE = "state"
UP = "up"
"""The name in each state that is False from the end of a boot until the next boot has shown its state."""
_ENDS = ("crash", "exit", "exited", "poweroff")
EVENTS = frozenset((STATE, "boot", *_ENDS))
"""The events that can change a state."""

Difference = Mapping[str, Any]
State = Mapping[str, Any]


def _refuse_change(*arguments: object, **keywords: object) -> NoReturn:
    raise TypeError("a shown state cannot be changed; change a copy, such as list(...) or dict(...)")


class FrozenList(list[Any]):
    """A list that refuses changes. Its copies and slices are plain lists."""

    __slots__ = ()
    append = extend = insert = remove = pop = clear = sort = reverse = _refuse_change
    __setitem__ = __delitem__ = __iadd__ = __imul__ = _refuse_change

    def __reduce__(self) -> tuple[Any, ...]:
        return list, (list(self),)


class FrozenDict(dict[Any, Any]):
    """A dict that refuses changes. Its copies are plain dicts."""

    __slots__ = ()
    pop = popitem = clear = update = setdefault = _refuse_change
    __setitem__ = __delitem__ = __ior__ = _refuse_change

    def __reduce__(self) -> tuple[Any, ...]:
        return dict, (dict(self),)


def _frozen(value: Any) -> Any:
    if type(value) is list:
        return FrozenList(map(_frozen, value))
    if type(value) is dict:
        return FrozenDict(zip(value, map(_frozen, value.values()), strict=True))
    return value


class ShownStates:
    """Follows the states of all hosts through the notes of a journal, which it gets in the order of their times."""

    def __init__(self) -> None:
        self.latest: dict[str, State] = {}
        """The values of each host that has shown something, in the order of the hosts' kinds and numbers."""
        self._boots: dict[str, int] = {}
        """The boot of each of these states."""

    def apply(self, record: Record) -> dict[str, tuple[Any, Any]]:
        """Takes any record, and returns the old and the new value of each name that it has changed for its host.

        A value that is absent before or afterwards is given as None."""
        event = record[4]
        if event not in EVENTS:
            return {}
        host, boot = record[2], record[3]
        shown_in = self._boots.get(host, 0)
        if boot < shown_in:
            return {}
        if event == STATE:
            return self._edit(host, record[5]) if boot == shown_in else self._begin(host, boot, record[5])
        has_ended = event != "boot" or boot > shown_in
        if not has_ended or host not in self.latest or not self.latest[host][UP]:
            return {}
        self.latest[host] = FrozenDict({**self.latest[host], UP: False})
        return {UP: (True, False)}

    def as_notes(self, time: float) -> list[Record]:
        """Returns notes that lead to the present states, for a journal that leaves out everything before `time`."""
        return [(time, 0, host, self._boots[host], STATE, {"set": dict(state)}) for host, state in self.latest.items()]

    def _edit(self, host: str, difference: Difference) -> dict[str, tuple[Any, Any]]:
        old = self.latest[host]
        new = self.latest[host] = _edited_dict(old, difference)
        names = (*difference.get("set", ()), *difference.get("edit", ()))
        return {name: (old.get(name), new[name]) for name in names if name in new}

    def _begin(self, host: str, boot: int, difference: Difference) -> dict[str, tuple[Any, Any]]:
        old, new = self.latest.get(host, {}), _edited_dict({UP: True}, difference)
        self._boots[host], self.latest[host] = boot, new
        if not old:
            for name in sorted(self.latest, key=_kind_and_number):
                self.latest[name] = self.latest.pop(name)
        changed = (name for name in {**new, **old} if name not in old or name not in new or old[name] != new[name])
        return {name: (old.get(name), new.get(name)) for name in changed}


class StateNotes:
    """Writes the notes of one boot of a component, whose values are plain and never change in place."""

    def __init__(self, note: Callable[[str, Difference], None]) -> None:
        self._note = note
        self._shown: State = {}

    def show(self, state: State) -> None:
        if difference := difference_of(self._shown, state):
            self._shown = state
            self._note(STATE, difference)


def _kind_and_number(host: str) -> tuple[str, int, str]:
    return host.rpartition("-")[0], len(host), host


def _edited_dict(old: Mapping[Any, Any], difference: Difference) -> FrozenDict:
    """Leaves out an edit whose value it has never seen, as when the beginning of a long journal was deleted."""
    new = dict(old)
    for key in difference.get("drop", ()):
        new.pop(key, None)
    for key, value in difference.get("set", {}).items():
        new[key] = _frozen(value)
    for key, inner in difference.get("edit", {}).items():
        value = new.get(key)
        if "at" in inner and isinstance(value, list):
            items = list(value)
            items[inner["at"] : inner["at"] + inner["cut"]] = map(_frozen, inner["put"])
            new[key] = FrozenList(items)
        elif "at" not in inner and isinstance(value, dict):
            new[key] = _edited_dict(value, inner)
    return FrozenDict(new)


def difference_of(old: Mapping[Any, Any], new: Mapping[Any, Any]) -> dict[str, Any]:
    """Returns what makes one plain dict of another. It is empty if they are equal."""
    replaced, edited = {}, {}
    for key, value in new.items():
        before = old.get(key)
        if key not in old or type(before) is not type(value):
            replaced[key] = value
        elif before == value:
            continue
        elif type(value) is dict and before and value:
            edited[key] = difference_of(before, value)
        elif type(value) is list and before and value:
            edited[key] = _difference_of_lists(before, value)
        else:
            replaced[key] = value
    parts = {"set": replaced, "edit": edited, "drop": [key for key in old if key not in new]}
    return {name: part for name, part in parts.items() if part}


def _difference_of_lists(old: list[Any], new: list[Any]) -> dict[str, Any]:
    """Keeps the items that both have at their beginning and at their end."""
    shorter = min(len(old), len(new))
    start = next((index for index in range(shorter) if old[index] != new[index]), shorter)
    end = next((index for index in range(shorter - start) if old[-1 - index] != new[-1 - index]), shorter - start)
    return {"at": start, "cut": len(old) - start - end, "put": new[start : len(new) - end]}


def with_values(difference: Difference, change: Callable[[Any, Any], Any]) -> dict[str, Any]:
    """Returns a difference in which `change` has replaced each key and value. It gets a value's key, or else None."""
    if "at" in difference:
        return {**difference, "put": [change(None, item) for item in difference["put"]]}
    parts = {
        "set": {change(None, key): change(key, value) for key, value in difference.get("set", {}).items()},
        "edit": {change(None, key): with_values(inner, change) for key, inner in difference.get("edit", {}).items()},
        "drop": [change(None, key) for key in difference.get("drop", ())],
    }
    return {name: part for name, part in parts.items() if part}
