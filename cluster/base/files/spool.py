"""Sequences that move their older items to a temporary file, so that a long run does not keep them in memory.

The file has no name in any folder. The system frees it when its last sequence is gone, also if the process is killed.
It consists of blocks of equally many items. Within a block the items are grouped by a key, such as the event of a
journal's record, so that a reader of a few keys does not have to load the rest.
"""

import os
import pickle
import tempfile
import weakref
import zlib
from array import array
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import chain, islice
from typing import Any, NamedTuple, overload

from cluster.base.errors import UsageError


@dataclass(slots=True)
class Spooling[T]:
    """Says how one type of items is spooled, and reads sequences of them, whether these are spooled or not.

    Up to `in_memory` items need no file. A `block` has at most 65,536 items; a larger one is read faster, and takes
    more memory while it is read."""

    key: Callable[[T], str]
    in_memory: int
    block: int

    def collect(self, items: Iterable[T]) -> Sequence[T]:
        """Returns the items as a tuple, or as a spool if they are too many."""
        spool, rest = Spool(self), iter(items)
        while part := list(islice(rest, self.block)):
            spool.recent += part
            spool.spill()
        return spool.snapshot()

    def derive(self, source: Sequence[T], items: Iterable[T]) -> Sequence[T]:
        """Returns items that are made from `source`. They are spooled only if that is."""
        return self.collect(items) if isinstance(source, Spool) else IndexedTuple(items)

    def select(self, items: Sequence[T], keys: Container[str]) -> Sequence[T]:
        """Returns the items that have one of these keys, in their order."""
        if isinstance(items, Spool):
            return items.with_keys(keys)
        key = self.key
        if isinstance(items, IndexedTuple):
            return tuple(map(items.__getitem__, items.indexes(key, keys)))
        return tuple([item for item in items if key(item) in keys])

    def numbered(self, items: Iterable[T], keys: Container[str]) -> Iterator[tuple[int, T]]:
        """Yields the items that have one of these keys, each with its index among all."""
        if isinstance(items, Spool):
            return zip(items.indexes(keys), items.with_keys(keys), strict=True)
        key = self.key
        if isinstance(items, IndexedTuple):
            return ((index, items[index]) for index in items.indexes(key, keys))
        return ((index, item) for index, item in enumerate(items) if key(item) in keys)


class IndexedTuple[T](tuple[T, ...]):
    """Holds items in memory, and sorts their indexes by key once, since dozens of checks select a few each."""

    _by_key: dict[str, list[int]] | None = None

    def indexes(self, key: Callable[[T], str], keys: Container[str]) -> list[int]:
        """Returns the index of each item that has one of these keys. `key` is the same in every call."""
        if self._by_key is None:
            by_key: defaultdict[str, list[int]] = defaultdict(list)
            for index, each in enumerate(map(key, self)):
                by_key[each].append(index)
            self._by_key = by_key
        return sorted(chain.from_iterable([found for each, found in self._by_key.items() if each in keys]))

    def __reduce__(self) -> tuple[Any, ...]:
        return tuple, (list(self),)


@dataclass(frozen=True, slots=True)
class AllBut:
    """All keys except these."""

    keys: tuple[str, ...]

    def __contains__(self, key: object) -> bool:
        return key not in self.keys


class _Extent(NamedTuple):
    offset: int
    size: int


class _Group(NamedTuple):
    """The items of one block that share a key."""

    key: str
    number: int
    length: int
    extent: _Extent


class _Block(NamedTuple):
    """A stretch of items in the file. `order` has each item's group, and a selection keeps only some of the groups."""

    start: int
    order: _Extent
    groups: tuple[_Group, ...]


class _File:
    """A temporary file of compressed values. Only this process writes it, so it is safe to unpickle them."""

    def __init__(self) -> None:
        with tempfile.TemporaryFile(prefix="capstan-") as file:
            self._descriptor = os.dup(file.fileno())
        weakref.finalize(self, os.close, self._descriptor)
        self._size = 0

    def write(self, value: object) -> _Extent:
        data = _packed(value)
        done = 0
        while done < len(data):
            done += os.pwrite(self._descriptor, data[done:], self._size + done)
        self._size += done
        return _Extent(self._size - done, done)

    def read(self, extent: _Extent) -> Any:
        return pickle.loads(zlib.decompress(os.pread(self._descriptor, extent.size, extent.offset)))


class _Memory:
    """Takes the place of the file in a process that may write none."""

    is_wanted = False

    def __init__(self) -> None:
        self._data = bytearray()

    def write(self, value: object) -> _Extent:
        data = _packed(value)
        self._data += data
        return _Extent(len(self._data) - len(data), len(data))

    def read(self, extent: _Extent) -> Any:
        return pickle.loads(zlib.decompress(self._data[extent.offset : extent.offset + extent.size]))


def _packed(value: object) -> bytes:
    return zlib.compress(pickle.dumps(value, pickle.HIGHEST_PROTOCOL), 1)


def do_without_files() -> None:
    """Lets the spools of this process keep their older items in memory, compressed."""
    _Memory.is_wanted = True


class Spool[T](Sequence[T]):
    """A sequence that grows at its end. Items are appended to the list `recent`, and `spill` moves them to the file.

    An item that is read from the file is an equal copy. A slice is a tuple."""

    def __init__(self, spooling: Spooling[T]) -> None:
        self.recent: list[T] = []
        self.in_memory = spooling.in_memory
        self._spooling = spooling
        self._file: _File | _Memory | None = None
        self._blocks: list[_Block] = []
        self._spilled = 0
        self._loaded: dict[int, list[T]] = {}
        """The three blocks that were indexed last, because indexes tend to lie close together."""

    def append(self, item: T) -> None:
        self.recent.append(item)

    def clear(self) -> None:
        self.recent.clear()
        self._file, self._blocks, self._spilled, self._loaded = None, [], 0, {}

    def spill(self, most: int | None = None) -> int:
        """Moves whole blocks of the oldest items to the file, unless all items fit into memory.

        Returns how many have moved, which are at most `most`. Raises UsageError if the file cannot be written; no item
        is lost then."""
        size, before = self._spooling.block, self._spilled
        if len(self) > self.in_memory:
            for _ in range((len(self.recent) if most is None else most) // size):
                block = self._write(self.recent[:size])
                # These lines call nothing, so Ctrl-C cannot come between them and leave items here and there.
                self._blocks += [block]
                self._spilled += size
                del self.recent[:size]
        return self._spilled - before

    def _write(self, items: list[T]) -> _Block:
        keys = list(map(self._spooling.key, items))
        numbers = {key: number for number, key in enumerate(dict.fromkeys(keys))}
        order = array("H", map(numbers.__getitem__, keys))
        parts: list[list[T]] = [[] for _ in numbers]
        for number, item in zip(order, items, strict=True):
            parts[number].append(item)
        try:
            file = self._file = self._file or (_Memory() if _Memory.is_wanted else _File())
            groups = tuple(_Group(key, n, len(parts[n]), file.write(parts[n])) for key, n in numbers.items())
            return _Block(self._spilled, file.write(order), groups)
        except OSError as error:
            raise UsageError(
                f"a temporary file for the records of a long run cannot be written: {error.strerror}",
                place=tempfile.tempdir or "TMPDIR",
                remedy="free some space there, or name another folder in the variable TMPDIR",
            ) from None

    def snapshot(self) -> Sequence[T]:
        """Returns the items so far, as a tuple if there is no file. Items that are appended later are not in it."""
        if not self._blocks:
            return IndexedTuple(self.recent)
        return self._sharing(self._blocks, self._spilled, self.recent)

    def with_keys(self, keys: Container[str]) -> Sequence[T]:
        """Returns a snapshot of the items that have one of these keys. It reads nothing yet."""
        blocks, start, key = [], 0, self._spooling.key
        for block in self._blocks:
            if groups := tuple(group for group in block.groups if group.key in keys):
                blocks.append(_Block(start, block.order, groups))
                start += sum(group.length for group in groups)
        recent = [item for item in self.recent if key(item) in keys]
        return self._sharing(blocks, start, recent) if blocks else tuple(recent)

    def indexes(self, keys: Container[str]) -> Iterator[int]:
        """Yields the index of each item that has one of these keys."""
        for block in self._blocks:
            if wanted := {group.number for group in block.groups if group.key in keys}:
                yield from [index for index, n in enumerate(self._order(block), block.start) if n in wanted]
        key = self._spooling.key
        yield from [index for index, item in enumerate(self.recent, self._spilled) if key(item) in keys]

    def _sharing(self, blocks: list[_Block], spilled: int, recent: list[T]) -> Spool[T]:
        other = Spool(self._spooling)
        other._file, other._blocks, other._spilled, other.recent = self._file, list(blocks), spilled, list(recent)
        return other

    def _order(self, block: _Block) -> Sequence[int]:
        assert self._file is not None
        order: Sequence[int] = self._file.read(block.order)
        if len(order) == sum(group.length for group in block.groups):
            return order
        return list(filter({group.number for group in block.groups}.__contains__, order))

    def _read(self, block: _Block) -> list[T]:
        assert self._file is not None
        parts: dict[int, list[T]] = {group.number: self._file.read(group.extent) for group in block.groups}
        if len(parts) == 1:
            return parts.popitem()[1]
        rest = {number: iter(part) for number, part in parts.items()}
        return list(map(next, map(rest.__getitem__, self._order(block))))

    def _piece(self, index: int) -> tuple[int, list[T]]:
        """Returns the list that holds the item with this index, and the index of that list's first item."""
        if index >= self._spilled:
            return self._spilled, self.recent
        block = self._blocks[bisect_right(self._blocks, index, key=lambda each: each.start) - 1]
        if block.start not in self._loaded:
            self._loaded = dict([*self._loaded.items()][-2:]) | {block.start: self._read(block)}
        return block.start, self._loaded[block.start]

    def __len__(self) -> int:
        return self._spilled + len(self.recent)

    def __iter__(self) -> Iterator[T]:
        return chain(chain.from_iterable(map(self._read, tuple(self._blocks))), tuple(self.recent))

    @overload
    def __getitem__(self, index: int) -> T: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[T]: ...
    def __getitem__(self, index: int | slice) -> T | Sequence[T]:
        if not isinstance(index, slice):
            at = range(len(self))[index]
            start, piece = self._piece(at)
            return piece[at - start]
        wanted = range(len(self))[index]
        if wanted.step != 1:
            return tuple(self[at] for at in wanted)
        found: list[T] = []
        while len(found) < len(wanted):
            start, piece = self._piece(wanted.start + len(found))
            found += piece[wanted.start + len(found) - start : wanted.stop - start]
        return tuple(found)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Spool | tuple | list):
            return NotImplemented
        return len(self) == len(other) and all(mine == theirs for mine, theirs in zip(self, other, strict=True))

    def __reduce__(self) -> tuple[Any, ...]:
        """A copy is a tuple, because another process cannot read the file."""
        return tuple, (list(self),)

    def __repr__(self) -> str:
        return f"<Spool of {len(self)} items>"
