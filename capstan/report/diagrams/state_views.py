"""The states that hosts show, folded to a bounded size for state_model.js. The report and the live page both use it.

view    {time, up, fields, more, partial}    `more` names are left out. `partial`: the journal lacks earlier notes.
field   {name, text, colour, fresh, was}     a value on the card. `fresh`: the host's latest step has changed it.
        {name, keyed, length, columns, commit, cells}    the host's row in the table of a list or a (`keyed`) dict
cells   [[index or key, cell, fresh, the cell that it has replaced]]    indexes begin at 1; a removed item has no cell

A replaced cell may have been `committed` on its host. A row `hasCommitted` if the latest step has raised `commit`.

All rows of a table have the same indexes or keys, of `columns` in all, so that they can be compared.
"""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain, compress, count, islice
from math import inf
from operator import ne
from typing import Any, NamedTuple

from capstan.history.run import SecretFilter
from capstan.report.diagrams.state_texts import MAX_NAME, Cell, Palette, cell_of, parts_of, text_of
from cluster.journal.records import Record
from cluster.journal.shown_states import STATE, UP, ShownStates, State

MOST_FIELDS = 12
MOST_TABLES = 4
MOST_COLUMNS, FEWEST_COLUMNS = 32, 3
MOST_CELLS = 400
"""A table of many hosts has fewer columns, so that it has about so many cells."""
COMMIT_NAMES = ("commit", "commit_index", "committed")
"""A whole number of such a name says how many items of the host's first list are committed."""
STRUCK_SECONDS = 120.0
"""A list's replaced item is kept until its host's first change after so long, or for good if it had been committed."""
_MOST_KEYS = 2000
"""So many keys of each dict are compared."""
_CACHED_CELLS = 5000
_LONGEST_TUPLE = 4
_HOST_NAME = re.compile(r"([a-z][a-z0-9-]*)-\d+")

View = dict[str, Any]
_Table = tuple[str, bool]
"""The name of a value, and whether it is a dict."""


class _Change(NamedTuple):
    time: float
    old: Any


class _Struck(NamedTuple):
    """An item of a list that was overwritten or removed."""

    time: float
    item: Any
    was_committed: bool


@dataclass(slots=True)
class _History:
    """When a host's state last changed, the latest change of each name, and what its lists have lost, by index."""

    time: float
    changes: dict[str, _Change] = field(default_factory=dict)
    is_partial: bool = False
    struck: dict[str, dict[int, _Struck]] = field(default_factory=dict)
    committed: dict[str, int] = field(default_factory=dict)
    """How many of a list's present items have ever been committed. A restart may lower the commit index itself."""


class StateViews:
    def __init__(self, secrets: SecretFilter, kinds: Iterable[str]) -> None:
        """`kinds` are those of the hosts, by which it distinguishes a list of their names from a log."""
        self._secrets = secrets
        self._kinds = {"store", *kinds}
        self._states = ShownStates()
        self._palette = Palette()
        self._histories: dict[str, _History] = {}
        self._tables: list[_Table] = []
        self._columns: dict[_Table, tuple[list[Any], int]] = {}
        self._outdated: set[str] = set()
        self._cells: dict[int, tuple[Any, Cell]] = {}

    @property
    def latest(self) -> Mapping[str, State]:
        return self._states.latest

    def take(self, record: Record) -> None:
        time, _, host, _, event = record[:5]
        is_first = host not in self.latest
        if event == STATE:
            record = self._secrets.in_record(record)
        changed = self._states.apply(record)
        if host not in self.latest or not (changed or event == STATE):
            return
        self._outdated.add(host)
        history = self._histories.setdefault(host, _History(time))
        if event != STATE:
            return
        edits = record[5].get("edit", {})
        history.is_partial &= UP not in changed
        history.is_partial |= not edits.keys() <= self.latest[host].keys()
        history.time = time
        for name, (old, new) in changed.items():
            self._classify(name, new)
            earlier = history.changes.get(name)
            if not is_first and (earlier is None or earlier.time < time):  # one instant is one step
                history.changes[name] = _Change(time, old)
        for name in (name for name, is_keyed in self._tables if not is_keyed):
            self._follow_list(host, name, changed.get(name, (None,))[0])

    def _follow_list(self, host: str, name: str, old: Any) -> None:
        """`old` is the value before the host's latest note, if that has changed it."""
        history, new = self._histories[host], self.latest[host].get(name)
        if not isinstance(new, list):
            return
        committed, struck = history.committed.get(name, 0), history.struck.get(name, {})
        lost = _lost_indexes(old, new) if isinstance(old, list) else []
        struck |= {index: _Struck(history.time, old[index - 1], index <= committed) for index in lost}
        kept = [
            (index, each)
            for index, each in struck.items()
            if each.was_committed or history.time - each.time < STRUCK_SECONDS
            if new[index - 1 : index] not in ([each.item], [None])
        ]
        kept.sort(key=lambda pair: (pair[1].was_committed, pair[1].time))
        history.struck[name] = dict(kept[-MOST_COLUMNS:])
        untouched = min(committed, lost[0] - 1) if lost else committed
        history.committed[name] = min(len(new), max(untouched, self._commit(host, name) or 0))

    def _classify(self, name: str, value: Any) -> None:
        """Gives out colours and tables in the order of the notes, so that they do not depend on when a page looks."""
        if name != UP:
            self._palette.colour_of(name, value)
        if not isinstance(value, list | dict):
            return
        table = name, isinstance(value, dict)
        has_room = table not in self._tables and len(self._tables) < MOST_TABLES
        if value and has_room and not self._are_hosts(value) and not _is_tuple(value):
            self._tables.append(table)
            self._outdated.update(self.latest)
        for item in islice(value.values(), MOST_COLUMNS) if isinstance(value, dict) else ():
            self._word_colour(name, item)

    def _are_hosts(self, value: Any) -> bool:
        if not isinstance(value, list):
            return False
        matches = (isinstance(item, str) and _HOST_NAME.fullmatch(item) for item in value[:MOST_COLUMNS])
        return all(match and match[1] in self._kinds for match in matches)

    def _word_colour(self, name: str, item: Any) -> str:
        return next(filter(None, (self._palette.colour_of(name, part) for part in parts_of(item))), "")

    def take_changes(self) -> dict[str, View]:
        """Returns the views that may have changed since the last call, by host."""
        for table in self._tables if self._outdated else ():
            hosts = [host for host, state in self.latest.items() if _table_of(table[0], state.get(table[0])) == table]
            columns = self._choose_columns(table, hosts) if hosts else ([], 0)
            if columns != self._columns.get(table):
                self._columns[table] = columns
                self._outdated.update(hosts)
        outdated, self._outdated = self._outdated, set()
        return {host: self._view(host) for host in self.latest if host in outdated}

    def _choose_columns(self, table: _Table, hosts: Sequence[str]) -> tuple[list[Any], int]:
        name, is_keyed = table
        values = [self.latest[host][name] for host in hosts]
        earlier = [self._old(host, name) for host in hosts]
        most = max(FEWEST_COLUMNS, min(MOST_COLUMNS, MOST_CELLS // len(hosts)))
        if is_keyed:
            return _keys(values, earlier, most)
        commits = [self._commit(host, name) or 0 for host in hosts]
        struck = {index for host in hosts for index in self._histories[host].struck.get(name, ())}
        return _indexes(values, earlier, commits, sorted(struck), most)

    def _old(self, host: str, name: str) -> Any:
        """Returns a list or a dict as it was before its latest change."""
        value, change = self.latest[host][name], self._histories[host].changes.get(name)
        if change is None:
            return value
        return change.old if type(change.old) is type(value) else type(value)()

    def _commit(self, host: str, name: str) -> int | None:
        state = self.latest[host]
        lists = (each for each, is_keyed in self._tables if not is_keyed and isinstance(state.get(each), list))
        key = _commit_name(state)
        return max(0, int(state[key])) if key and next(lists, None) == name and state[key] < 1 << 53 else None

    def _view(self, host: str) -> View:
        state, history = self.latest[host], self._histories[host]
        rows = {
            name: self._row(host, name)
            for name, is_keyed in self._tables
            if _table_of(name, state.get(name)) == (name, is_keyed)
        }
        drawn = {UP, *rows, *(_commit_name(state) for row in rows.values() if row.get("commit", inf) <= row["length"])}
        names = list(islice((name for name in state if name not in drawn), MOST_FIELDS))
        fields = [*(self._field(host, name) for name in names), *rows.values()]
        view = {"time": history.time, "up": state[UP], "fields": fields, "more": len(state) - len(drawn) - len(names)}
        return view | {"partial": True} if history.is_partial else view

    def _is_fresh(self, host: str, name: str) -> bool:
        history = self._histories[host]
        return name in history.changes and history.changes[name].time == history.time

    def _field(self, host: str, name: str) -> dict[str, Any]:
        value = self.latest[host][name]
        found: dict[str, Any] = {"name": text_of(name, MAX_NAME), "text": self._text(value)}
        if colour := self._palette.colour_of(name, value):
            found["colour"] = colour
        if self._is_fresh(host, name) and (old := self._histories[host].changes[name].old) != value:
            found |= {"fresh": True, "was": self._text(old)}
        return found

    def _text(self, value: Any) -> str:
        if value in ([], {}):
            return "empty"
        if self._are_hosts(value):
            return text_of(value).removeprefix("[").removesuffix("]")
        return text_of(value)

    def _row(self, host: str, name: str) -> dict[str, Any]:
        value, old, is_fresh = self.latest[host][name], self._old(host, name), self._is_fresh(host, name)
        is_keyed = isinstance(value, dict)
        keys, total = self._columns[name, is_keyed]
        struck = {} if is_keyed else self._histories[host].struck.get(name, {})
        cells = []
        for key in keys:
            new, was = self._cell(name, value, key), self._cell(name, old, key)
            differs = (new and new["id"]) != (was and was["id"])
            if not differs:
                was = None
            if key in struck:
                was = self._cell_of(struck[key].item) | ({"committed": True} if struck[key].was_committed else {})
            if new or was or (not is_keyed and key <= len(value)):
                label = text_of(key, MAX_NAME) if is_keyed else key
                cells.append([label, new, differs and is_fresh, was])
        row = {"name": text_of(name, MAX_NAME), "keyed": is_keyed, "length": len(value), "columns": total}
        if (commit := self._commit(host, name)) is not None:
            commit_name = _commit_name(self.latest[host])
            row |= {"commit": commit, "fresh": self._is_fresh(host, commit_name)}
            before = self._histories[host].changes[commit_name].old if row["fresh"] else None
            if isinstance(before, int) and before < commit:
                row["hasCommitted"] = True
        return row | {"cells": cells}

    def _cell(self, name: str, value: Any, key: Any) -> Cell | None:
        is_keyed = isinstance(value, dict)
        if (key not in value) if is_keyed else (key > len(value)):
            return None
        item = value[key if is_keyed else key - 1]
        if item is None and not is_keyed:  # a hole in a log disagrees with nothing
            return None
        colour = self._word_colour(name, item) if is_keyed else ""
        return self._cell_of(item) | {"colour": colour} if colour else self._cell_of(item)

    def _cell_of(self, item: Any) -> Cell:
        if id(item) not in self._cells:
            if len(self._cells) >= _CACHED_CELLS:
                self._cells.clear()
            self._cells[id(item)] = item, cell_of(item)  # the item is kept, so that no other gets its id
        return self._cells[id(item)][1]


def _table_of(name: str, value: Any) -> _Table | None:
    return (name, isinstance(value, dict)) if isinstance(value, list | dict) else None


def _is_tuple(value: Any) -> bool:
    """Returns whether it is a few single values of different types, such as the ballot [2, "server-1"]."""
    if not isinstance(value, list) or len(value) > _LONGEST_TUPLE:
        return False
    types = {type(item) for item in value if item is not None}
    return len(types) > 1 and not any(isinstance(item, list | dict) for item in value)


def _commit_name(state: State) -> str:
    return next((name for name in COMMIT_NAMES if type(state.get(name)) is int), "")


def _first_difference(one: Sequence[Any], other: Sequence[Any]) -> int:
    """Returns the first index at which both have an item and these differ, or else 0."""
    unequal = () if one is other else compress(count(), map(ne, one, other, strict=False))
    return next((place + 1 for place in unequal if None not in (one[place], other[place])), 0)


def _lost_indexes(old: list[Any], new: list[Any]) -> list[int]:
    """Returns the first indexes whose items were overwritten or removed. One that becomes a hole is only compacted."""
    if old == new[: len(old)]:
        return []
    overwritten = (index for index in compress(count(1), map(ne, old, new, strict=False)) if new[index - 1] is not None)
    lost = chain(overwritten, range(len(new) + 1, len(old) + 1))
    return list(islice((index for index in lost if old[index - 1] is not None), MOST_COLUMNS))


def _indexes(
    lists: Sequence[list[Any]], earlier: Sequence[list[Any]], commits: Sequence[int], struck: Sequence[int], most: int
) -> tuple[list[int], int]:
    """Returns the indexes around disagreements, overwritten items, ends and commit indexes, and the highest one."""
    end = max([*map(len, (*lists, *earlier)), *struck])
    if end <= most:
        return list(range(1, end + 1)), end
    longest = max(lists, key=len)
    disagreements = sorted(_first_difference(each, longest) for each in lists)
    anchors = [len(longest), *disagreements, *map(_first_difference, lists, earlier, strict=False), *struck[:1]]
    anchors += [*map(len, lists), *commits]
    anchors = list(dict.fromkeys(filter(None, anchors))) or [end]
    near = (anchor + side * distance for distance in range(most) for anchor in anchors for side in (-1, 1))
    return sorted(_first_distinct((index for index in near if 1 <= index <= end), most)), end


def _keys(dicts: Sequence[dict[Any, Any]], earlier: Sequence[dict[Any, Any]], most: int) -> tuple[list[Any], int]:
    """Returns the keys that are shown, and how many there are. Those on which hosts disagree come first."""
    known = dict.fromkeys(chain.from_iterable((*dicts, *earlier)))
    keys = list(islice(known, _MOST_KEYS))
    if len(keys) <= most:
        return keys, len(known)
    disputed = (key for key in keys if any(each.get(key) != dicts[0].get(key) for each in dicts))
    changed = (key for key in keys if any(a.get(key) != b.get(key) for a, b in zip(dicts, earlier, strict=True)))
    return list(_first_distinct(chain(disputed, changed, keys), most)), len(known)


def _first_distinct(items: Iterable[Any], most: int) -> Iterator[Any]:
    seen = set()
    for item in items:
        if item not in seen:
            seen.add(item)
            yield item
        if len(seen) == most:
            return
