"""The shapes of partitions are those of Jepsen: which machines still receive messages from which."""

from random import Random

import pytest

from capstan.nemesis.actions import partitions
from capstan.nemesis.actions.partitions import PartitionPlan
from cluster.faults.rules import Link
from cluster.faults.ruleset import RuleSet

FIVE = ("a", "b", "c", "d", "e")


def senders_to(cut: PartitionPlan, names: tuple[str, ...], receiver: str) -> set[str]:
    """The machines whose messages reach `receiver`."""
    rules = RuleSet()
    for number, rule in enumerate(cut.rules):
        rules.install(type(rule)(src=rule.src, dst=rule.dst, both=rule.both, id=f"r{number}"))
    links = {name: Link(name, name, receiver, receiver) for name in names if name != receiver}
    return {name for name, link in links.items() if not rules.blocking_partition(link, "x", 0.0)}


@pytest.mark.parametrize("names", [FIVE[:3], FIVE[:4], FIVE])
def test_on_a_ring_each_machine_receives_from_another_majority(names: tuple[str, ...], seed: int) -> None:
    cut = partitions.majorities_ring(names, Random(seed))
    majorities = [frozenset(senders_to(cut, names, name) | {name}) for name in names]
    assert all(len(senders) == len(names) // 2 + 1 for senders in majorities)
    assert len(set(majorities)) == len(names)


def test_a_bridge_is_connected_to_both_sides_and_the_sides_are_not_connected(seed: int) -> None:
    cut = partitions.bridge(FIVE, Random(seed))
    left, (middle,), right = cut.groups
    assert len(left) == len(right) == 2
    assert senders_to(cut, FIVE, middle) == set(FIVE) - {middle}
    for name in left:
        assert senders_to(cut, FIVE, name) == {*left, middle} - {name}


def test_a_minority_with_the_leader_is_the_largest_minority_that_has_it(seed: int) -> None:
    cut = partitions.minority(FIVE, Random(seed), leader="d")
    few, many = cut.groups
    assert few[0] == "d"
    assert (len(few), len(many)) == (2, 3)
    assert senders_to(cut, FIVE, "d") == set(few) - {"d"}


def test_every_machine_is_on_one_side(seed: int) -> None:
    for shape in (partitions.halves, partitions.isolate, partitions.minority, partitions.random_subset):
        cut = shape(FIVE, Random(seed))
        assert sorted(name for group in cut.groups for name in group) == sorted(FIVE)
        assert all(cut.groups)
    assert len(partitions.halves(FIVE, Random(seed)).groups[0]) == 2
    assert len(partitions.isolate(FIVE, Random(seed)).groups[0]) == 1


def test_one_way_loses_only_messages_from_the_first_group() -> None:
    cut = partitions.divide((("a",), ("b", "c")), one_way=True)
    assert senders_to(cut, FIVE[:3], "b") == {"c"}
    assert senders_to(cut, FIVE[:3], "a") == {"b", "c"}
