"""Versioned records: which of two writes wins, and whether they are in conflict. Pure.

`merge` is commutative, associative and idempotent, so replicas with the same writes have the same records, whatever the
order in which the writes arrived.

The write with the later timestamp wins (last writer wins). Version vectors tell whether two writes are concurrent
(Parker et al. 1983; dots as in Preguiça et al. 2012): if the dot of one is in the vector of the other, it was
overwritten; if neither is, they are concurrent, and the loser is reported as a conflict.
"""

from typing import NamedTuple


class Stamp(NamedTuple):
    """A hybrid logical timestamp, ordered by its fields. `wall`: microseconds since 1970. `replica` breaks ties. It is
    the name of the replica and the number of the boot at which its disk was empty: "store-0.1"."""

    wall: int
    logical: int
    replica: str


ZERO = Stamp(0, 0, "")

Vector = tuple[tuple[str, int, int], ...]
"""A version vector of one key, sorted: (replica, its last transaction that wrote the key, number of its writes to the
key)."""


class Record(NamedTuple):
    """The winning write of one key. `value` None is a tombstone. `dot`: number of the transaction on `stamp.replica`.
    `vector`: this write and all writes that it has overwritten or was merged with."""

    key: bytes
    value: bytes | None
    stamp: Stamp
    dot: int
    vector: Vector


class Conflict(NamedTuple):
    """An acknowledged write that lost to a concurrent one. `writes`: how many writes to the key were lost, including
    earlier ones that only the losing side had."""

    key: bytes
    lost: Stamp
    won: Stamp
    writes: int


def merge_vectors(left: Vector, right: Vector) -> Vector:
    """The union of two version vectors."""
    if left == right or not right:
        return left
    found = {row[0]: row for row in left}
    for row in right:
        mine = found.get(row[0])
        if mine is None or mine < row:
            found[row[0]] = row
    return tuple(found[name] for name in sorted(found))


def latest_dot(vector: Vector, replica: str) -> int:
    """The last transaction of `replica` in the vector, or 0."""
    return next((dot for name, dot, _ in vector if name == replica), 0)


def increment(vector: Vector, replica: str, dot: int) -> Vector:
    """The vector of a write that overwrites one with `vector`."""
    count = next((count for name, _, count in vector if name == replica), 0)
    return merge_vectors(vector, ((replica, dot, count + 1),))


def descends(later: Record, earlier: Record) -> bool:
    """Whether `later` includes the write `earlier`."""
    return latest_dot(later.vector, earlier.stamp.replica) >= earlier.dot


def merge(left: Record, right: Record) -> Record:
    """The winner of two records of one key, with both vectors merged."""
    winner = left if left.stamp >= right.stamp else right
    vector = merge_vectors(left.vector, right.vector)
    return winner if winner.vector == vector else winner._replace(vector=vector)


def conflict(left: Record, right: Record) -> Conflict | None:
    """The conflict between two records of one key, or None if one includes the other."""
    if descends(left, right) or descends(right, left):
        return None
    loser, winner = (left, right) if left.stamp < right.stamp else (right, left)
    known = {name: (dot, count) for name, dot, count in winner.vector}
    writes = 0
    for name, dot, count in loser.vector:
        old_dot, old_count = known.get(name, (0, 0))
        if dot > old_dot:
            writes += max(1, count - old_count)
    return Conflict(loser.key, loser.stamp, winner.stamp, writes)
