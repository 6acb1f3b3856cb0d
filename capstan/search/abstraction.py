"""Reduces the states of the hosts to *cells*, so that a search can tell a new situation from one that it has seen.

Terms and logs grow for ever, so every state is new. What repeats is how the hosts stand to each other: whose number is
higher, and whose list is a beginning of another's or contradicts it. A *column* has this for one name, and leaves out
which host is which. The terms 3, 3, 4 and the terms 9, 8, 8 are the same column: one host is ahead of two.

A cell is one column, two columns side by side, or all of them. Few cells of one or two columns exist, so a new one
is worth much. Those of all columns are many, and lead to situations that need several things at once.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import chain, islice
from typing import Any
from zlib import crc32

from capstan.search.attempts import Cell
from capstan.search.labels import is_word, kind_of

MOST_HOSTS, MOST_NAMES = 9, 12
"""Further hosts and names are left out, since the work for each change grows with the square of their numbers."""
ALL_COLUMNS = 0


@lru_cache(maxsize=4096)
def number_of(word: str) -> int:
    """Python's own hash of a text differs between the processes of a search."""
    return crc32(word.encode(errors="replace"))


class Abstraction:
    """Follows the named values of the hosts during one run."""

    def __init__(self, hosts: Sequence[str]) -> None:
        self._places = {name: place for place, name in enumerate(hosts[:MOST_HOSTS])}
        self._kinds = [number_of(kind_of(name)) for name in self._places]
        self._values: dict[str, dict[str, Any]] = {}
        self._columns: dict[str, list[int]] = {}
        self._changed: dict[str, None] = {}
        self._seen: set[tuple[int, ...]] = set()

    def update(self, host: str, name: str, value: Any) -> None:
        if host in self._places and (name in self._values or len(self._values) < MOST_NAMES):
            self._values.setdefault(name, {})[host] = value
            self._changed[name] = None

    def new_cells(self) -> Iterator[Cell]:
        """Yields the cells that have changed since the last call, unless all hosts have stood like this before."""
        changed = [name for name in self._changed if self._renew_column(name)]
        self._changed.clear()
        whole = tuple(chain.from_iterable(self._columns.values())) if changed else ()
        if not changed or whole in self._seen:
            return
        self._seen.add(whole)
        for name in changed:
            for other in self._columns:
                yield self._cell(number_of(name) + number_of(other), sorted({name, other}))
        yield self._cell(ALL_COLUMNS, sorted(self._columns))

    def _renew_column(self, name: str) -> bool:
        """Returns whether the column has changed."""
        values = self._values[name]
        column = [0] * len(self._places)
        for each, own in values.items():
            others = () if is_word(own) else values.values()
            relations = sorted([_relation(own, other) for other in others])
            column[self._places[each]] = hash((_alone(own, each, self._places), *relations))
        has_changed = column != self._columns.get(name)
        self._columns[name] = column
        return has_changed

    def _cell(self, group: int, names: Sequence[str]) -> Cell:
        rows = zip(self._kinds, *map(self._columns.__getitem__, names), strict=True)
        return group, hash(tuple(sorted(rows)))


def _alone(value: Any, host: str, hosts: Mapping[str, int]) -> int:
    """Returns what a value says without a look at the other hosts."""
    if isinstance(value, str) and value in hosts:
        return 1 if value == host else 2
    if is_word(value):
        return number_of(str(value))
    if not isinstance(value, list | dict):
        return 3
    if len(value) > MOST_HOSTS:
        return 4
    if isinstance(value, list):
        return 5 + len(value) if all(isinstance(item, str) and item in hosts for item in value) else 4
    return hash(tuple(sorted(map(_words_in, value.values())))) if value.keys() <= hosts.keys() else 4


def _words_in(value: Any) -> int:
    if isinstance(value, dict):
        value = list(value.values())
    parts = value if isinstance(value, list) else [value]
    return sum(number_of(str(part)) for part in islice(parts, MOST_NAMES) if is_word(part))


def _relation(own: Any, other: Any) -> int:
    if own == other:
        return 0
    if isinstance(own, list) and isinstance(other, list):
        shorter = min(len(own), len(other))
        if own[:shorter] == other[:shorter]:
            return 10 + _order(len(own), len(other))
        return 30 + 3 * _order(len(own), len(other)) + _order(_first_number(own[-1]), _first_number(other[-1]))
    if isinstance(own, dict) and isinstance(other, dict):
        return 20 + _order(len(own), len(other))
    return 2 + _order(_first_number(own), _first_number(other))


def _order(own: float, other: float) -> int:
    return (own > other) - (own < other)


def _first_number(value: Any) -> float:
    """An entry of a log mostly begins with its term or its ballot."""
    if isinstance(value, int | float):
        return value
    if not isinstance(value, list | dict):
        return 0
    first = next(chain(value.values() if isinstance(value, dict) else value, [0]))
    return _first_number(first)
