"""Compares the beginnings of sequences."""

from collections.abc import Iterable, Sequence
from itertools import takewhile


def common_prefix_length(sequences: Iterable[Sequence[object]]) -> int:
    """Returns the number of items with which all sequences begin alike, and 0 if there is no sequence."""
    columns = zip(*sequences, strict=False)
    return sum(1 for _ in takewhile(lambda column: column.count(column[0]) == len(column), columns))
