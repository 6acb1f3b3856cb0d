"""Faults on a connection, on a clock of the test's own."""

import math
from dataclasses import replace
from random import Random

import pytest

from cluster.faults import rules as f
from cluster.faults.ruleset import RuleSet
from nodes.network.datapath.routing import End
from nodes.network.datapath.shaping import FORTH, INITIAL_WINDOW, SEGMENT, Flow, Stream, TrafficFaults

A, B, C = End("a", "worker-0", "ns/a"), End("b", "worker-0", "ns/b"), End("c", "worker-1", "ns/c")
OUTSIDE, API = End("o", f.OUTSIDE), End("k", "balancer")
ACROSS = {"src": ("worker-0",), "dst": ("worker-1",)}


def network(*rules, seed=0):
    found = TrafficFaults(RuleSet(), Random(seed))
    found.masters = ("master-0", "master-1")
    for number, rule in enumerate(rules):
        found.rules.install(replace(rule, id=f"f{number}"))
    return found


def carry(faults, data):
    """What arrives, and when the last of it does."""
    stream, now = Stream(Flow(faults, (A, C), "TCP"), FORTH), 0.0
    stream.put(data)
    arrived = stream.take(now)
    while stream.wake_at < math.inf:
        now = stream.wake_at
        arrived += stream.take(now)
    return b"".join(arrived), now


@pytest.mark.parametrize(
    ("rules", "size", "seconds"),
    [
        ([f.Delay(**ACROSS, seconds=0.3)], 100_000, 0.3),
        ([f.Bandwidth(bytes_per_second=10_000, queue_seconds=0.01)], 100_000, 10),
        ([f.Delay(seconds=1), f.Bandwidth(bytes_per_second=10_000)], 100_000, 11),
        ([f.DropNth(n=1)], 1, 0.2),
        ([f.DropNth(n=1)] * 3, 1, 0.2 + 0.4 + 0.8),
        ([f.DropNth(n=1), f.Delay(seconds=0.01)], 4 * SEGMENT, 0.03),
    ],
)
def test_how_late_bytes_arrive_and_that_a_connection_counts_once(rules, size, seconds):
    faults = network(*rules)
    assert carry(faults, bytes(size)) == (bytes(size), pytest.approx(seconds))
    assert list(faults.rules.counts().values()) == [[("pod/ns/a", "tcp:pod/ns/c", 1, 0)]] * len(rules)


@pytest.mark.parametrize("number", range(10))
def test_no_mix_of_faults_changes_a_stream(number):
    rules = [f.Loss(probability=0.3), f.Corrupt(probability=0.1), f.Reorder(), f.Duplicate(), f.Bandwidth()]
    data = Random(number).randbytes(100_000)
    assert carry(network(*rules, seed=number), data)[0] == data


@pytest.mark.parametrize("rule", [f.Duplicate(), f.Loss(kinds=("raft.*",)), f.KillAfter(), f.DiskFault(), f.ApiFault()])
def test_what_tcp_does_not_feel_is_not_counted(rule):
    faults = network(rule)
    assert carry(faults, b"x") == (b"x", 0)
    assert faults.rules.counts() == {"f0": []}


def test_a_connection_that_passed_and_is_hit_later_counts_as_hit_only():
    faults = network(f.DropNth(n=2))
    carry(faults, bytes(2 * SEGMENT))
    carry(faults, b"x")
    assert faults.rules.evidence == {"f0": [1, 1]}


def test_with_the_way_back_cut_one_window_arrives_and_no_connection_opens():
    faults = network(f.Partition(src=("worker-1",), dst=("worker-0",), both=False))
    assert len(carry(faults, bytes(100_000))[0]) == INITIAL_WINDOW
    assert Flow(faults, (A, C), "TCP").handshake(0) is None


@pytest.mark.parametrize(("healed", "arrives"), [(0.1, 0.2), (2, 3.0), (30, 51.0), (400, 444.6)])
def test_what_a_cut_has_held_arrives_with_the_next_retransmission(healed, arrives):
    faults = network(f.Partition(**ACROSS))
    flow = Flow(faults, (A, C), "TCP")
    stream = Stream(flow, FORTH)
    stream.put(b"x")
    assert stream.take(0) == []
    faults.rules.heal()
    flow.rules_changed()
    stream.rules_changed(healed)
    assert (stream.take(healed), stream.wake_at) == ([], pytest.approx(arrives))
    assert stream.take(stream.wake_at) == [b"x"]


@pytest.mark.parametrize(
    ("rule", "hops", "cut"),
    [
        (f.Partition(src=("worker-0",)), (A, B), False),
        (f.Partition(src=("pod/ns/a",)), (A, B), True),
        (f.Partition(src=("pod/ns/a",)), (B, C), False),
        (f.Partition(src=("proxy-0",)), (A, C), False),
        (f.Partition(**ACROSS), (OUTSIDE, A), False),
        (f.Partition(**ACROSS, outside=("dst",)), (OUTSIDE, A), True),
        (f.Partition(**ACROSS, outside=("dst",)), (OUTSIDE, C), False),
        (f.Partition(**ACROSS), (OUTSIDE, End("n", "worker-0"), C), True),
        (f.Partition(src=("worker-0",), dst=("master-0",)), (A, API), False),
        (f.Partition(src=("worker-0",), dst=("master-0", "master-1")), (A, API), True),
    ],
)
def test_which_connections_a_rule_means(rule, hops, cut):
    assert Flow(network(f.from_data(f.to_data(rule))), hops, "TCP").is_cut(FORTH) is cut


@pytest.mark.parametrize("rule", [f.Reset(), f.HalfOpen(), f.Delay(src=("pod/ns/a",))])
def test_faults_of_connections_hit_no_message(rule):
    assert not rule.matches_link(f.Link("kubelet-0", "worker-0", "apiserver-0", "master-0"))
