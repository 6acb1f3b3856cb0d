"""The shapes of partitions that Jepsen's nemesis has: which machines are cut off from which."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from random import Random
from typing import Any

from cluster.faults.rules import Partition, partition_groups


@dataclass(frozen=True, slots=True)
class PartitionPlan:
    """`rules` cut the links. `groups`: the sides, for reports."""

    groups: tuple[tuple[str, ...], ...]
    rules: tuple[Partition, ...]


def divide(groups: Sequence[Sequence[str]], *, one_way: bool = False) -> PartitionPlan:
    """Cut all groups off from each other. `one_way`: only messages from the first group to the others are lost."""
    sides = tuple(tuple(group) for group in groups)
    if one_way:
        others = tuple(name for group in sides[1:] for name in group)
        return PartitionPlan(sides, (Partition(src=sides[0], dst=others, both=False),))
    return PartitionPlan(sides, tuple(partition_groups(sides)))


def isolate(names: Sequence[str], rng: Random) -> PartitionPlan:
    """Cut one machine, chosen at random, off from all others (partition-node)."""
    one = rng.choice(list(names))
    return divide(((one,), [n for n in names if n != one]))


def halves(names: Sequence[str], rng: Random) -> PartitionPlan:
    """Two random halves. The first is the smaller one if their number is odd (partition-random-halves)."""
    order = shuffled(names, rng)
    return divide((order[: len(order) // 2], order[len(order) // 2 :]))


def majorities_ring(names: Sequence[str], rng: Random) -> PartitionPlan:
    """Each machine receives messages from a majority, and no two from the same one: the machines form a random ring,
    and each receives from its neighbours."""
    order = shuffled(names, rng)
    count, window = len(order), len(order) // 2 + 1
    rules = []
    for i in range(count):
        neighbours = [order[(i + step) % count] for step in range(window)]
        center = neighbours[window // 2]
        unreachable = tuple(name for name in order if name not in neighbours)
        if unreachable:
            rules.append(Partition(src=unreachable, dst=(center,), both=False))
    return PartitionPlan(tuple((name,) for name in order), tuple(rules))


def bridge(names: Sequence[str], rng: Random) -> PartitionPlan:
    """Two halves that are cut off from each other, and one machine that is connected to both."""
    order = shuffled(names, rng)
    middle = order[len(order) // 2]
    left, right = order[: len(order) // 2], order[len(order) // 2 + 1 :]
    rules = divide((left, right)).rules if left and right else ()
    return PartitionPlan((tuple(left), (middle,), tuple(right)), rules)


def minority(names: Sequence[str], rng: Random, *, leader: str = "") -> PartitionPlan:
    """Cut the largest minority, chosen at random, off from the rest. `leader`: a machine that must be in it."""
    order = shuffled(names, rng)
    if leader:
        order.remove(leader)
        order.insert(0, leader)
    size = max(1, (len(order) - 1) // 2)
    return divide((order[:size], order[size:]))


def random_subset(names: Sequence[str], rng: Random) -> PartitionPlan:
    """Cut a random subset, neither empty nor complete, off from the rest."""
    order = shuffled(names, rng)
    size = rng.randint(1, len(order) - 1)
    return divide((order[:size], order[size:]))


def shuffled(names: Sequence[str], rng: Random) -> list[str]:
    order = list(names)
    rng.shuffle(order)
    return order


def limited(cut: PartitionPlan, **options: Any) -> PartitionPlan:
    """The same partition with other fields of its rules changed, such as `kinds`."""
    return PartitionPlan(cut.groups, tuple(replace(rule, **options) for rule in cut.rules))
