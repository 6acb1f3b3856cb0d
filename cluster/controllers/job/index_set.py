"""A set of whole numbers that is kept as ranges, as the status of an Indexed Job lists them."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Set
from itertools import chain


class IndexSet(Set[int]):
    """Its cost grows with the number of ranges, so that "0-2000000000" is as cheap as "0-2". Only iterating is not."""

    def __init__(self, indexes: Iterable[int] = ()) -> None:
        self._edges: list[int] = []
        """Start and stop of each range, ascending; ranges do not touch."""
        self.update(indexes)

    def add(self, index: int) -> None:
        self.update(range(index, index + 1))

    def update(self, indexes: Iterable[int]) -> None:
        if isinstance(indexes, IndexSet):
            for each in indexes.ranges():
                self.update(each)
        elif not isinstance(indexes, range) or indexes.step != 1:
            for index in indexes:
                self.add(index)
        elif indexes:
            # An odd place is inside a range, whose own edge then stays.
            low, high = bisect_left(self._edges, indexes.start), bisect_right(self._edges, indexes.stop)
            self._edges[low:high] = [indexes.start][low % 2 :] + [indexes.stop][high % 2 :]

    def union(self, *others: Iterable[int]) -> IndexSet:
        found = IndexSet(self)
        for other in others:
            found.update(other)
        return found

    def ranges(self) -> Iterator[range]:
        return map(range, self._edges[::2], self._edges[1::2], strict=False)

    def gaps(self, stop: int) -> Iterator[int]:
        """The numbers from 0 and below `stop` that are not in the set, ascending."""
        for start, end in zip([0, *self._edges[1::2]], [*self._edges[::2], stop], strict=True):
            yield from range(max(start, 0), min(end, stop))

    def __contains__(self, index: object) -> bool:
        return isinstance(index, int) and bisect_right(self._edges, index) % 2 == 1

    def __iter__(self) -> Iterator[int]:
        return chain.from_iterable(self.ranges())

    def __len__(self) -> int:
        return sum(self._edges[1::2]) - sum(self._edges[::2])
