"""Disk faults: which syncs they affect, how often, and how they change the data."""

import errno
from random import Random

import pytest

from cluster.base.errors import UsageError
from cluster.faults.disk_faults import DiskFaultEffect, DiskFaultInjector
from cluster.faults.rules import DELIVER, DiskFault, Link, from_data, to_data
from cluster.faults.ruleset import RuleSet


def rules_with(*faults: DiskFault) -> RuleSet:
    rules = RuleSet()
    for number, fault in enumerate(faults):
        rules.install(from_data({**to_data(fault), "id": f"f{number}"}))
    return rules


def on(rules: RuleSet, host: str = "store-0", machine: str = "m0", now: float = 0.0) -> DiskFaultInjector:
    return DiskFaultInjector(rules, host, machine, lambda: now, Random(1))


@pytest.mark.parametrize(
    ("way", "harm"),
    [
        ("full", DiskFaultEffect(write=errno.ENOSPC)),
        ("write-error", DiskFaultEffect(write=errno.EIO)),
        ("sync-error", DiskFaultEffect(sync=errno.EIO)),
        ("slow", DiskFaultEffect(seconds=0.05)),
        ("lie", DiskFaultEffect(lie=True)),
        ("flip", DiskFaultEffect(flip=True)),
        ("tear", DiskFaultEffect(sync=errno.EIO, tear=True)),
    ],
)
def test_the_effect_of_each_way(way: str, harm: DiskFaultEffect) -> None:
    assert on(rules_with(DiskFault(way=way))).effect_on_sync("wal/1") == harm
    assert way in DiskFault.WAYS


def test_a_fault_applies_only_to_its_hosts_and_files_until_it_expires() -> None:
    rules = rules_with(DiskFault(src=("store-0", "m7"), kinds=("wal/*",), expires=5.0))
    assert on(rules).effect_on_sync("wal/1").write
    assert on(rules, "store-1", "m7").effect_on_sync("wal/1").write
    assert on(rules).effect_on_sync("snapshot/1") == DiskFaultEffect()
    assert on(rules, "store-1").effect_on_sync("wal/1") == DiskFaultEffect()
    assert on(rules, now=5.0).effect_on_sync("wal/1") == DiskFaultEffect()
    assert [on(rules).any(), on(rules, "store-1").any(), on(rules, now=6.0).any()] == [True, False, False]
    assert rules.evidence["f0"] == [2, 0]


def test_probability_and_evidence() -> None:
    rules = rules_with(DiskFault(way="slow", probability=0.3, seconds=2.0), DiskFault(way="lie", probability=0.0))
    disk = on(rules)
    slow = sum(disk.effect_on_sync("f").seconds == 2.0 for _ in range(1000))
    assert 200 < slow < 400
    assert rules.evidence == {"f0": [slow, 1000 - slow], "f1": [0, 1000]}


def test_disk_faults_do_not_affect_messages() -> None:
    rules = rules_with(DiskFault())
    link = Link("store-0", "m0", "store-1", "m1")
    assert rules.verdict(link, "raft.append", 10, 0.0, Random(1)).deliveries == DELIVER
    assert rules.evidence["f0"] == [0, 0]


def test_data_as_it_reaches_the_disk() -> None:
    rng, data = Random(1), bytes(range(200))
    assert DiskFaultEffect().apply_to(data, rng) == data
    assert DiskFaultEffect(write=errno.EIO).apply_to(data, rng) == b""
    flipped = DiskFaultEffect(flip=True).apply_to(data, rng)
    assert sum((a ^ b).bit_count() for a, b in zip(flipped, data, strict=True)) == 1
    torn = DiskFaultEffect(tear=True).apply_to(data, rng)
    assert data.startswith(torn)
    assert len(torn) < len(data)
    assert DiskFaultEffect(flip=True).apply_to(b"", rng) == b""
    with pytest.raises(OSError, match="No space"):
        DiskFaultEffect(write=errno.ENOSPC).check()
    DiskFaultEffect(lie=True).check()


@pytest.mark.parametrize("wrong", [{"way": "rust"}, {"probability": 2.0}, {"seconds": -1.0}])
def test_invalid_disk_faults_are_refused(wrong: dict[str, object]) -> None:
    with pytest.raises(UsageError):
        from_data({"type": "disk", **wrong})
