"""The lengths of stalls are those of etcd 3.5.30 on Linux, in the kept runs of `make fidelity`."""

import asyncio

import pytest

from cluster.bus.retransmission import Connections
from cluster.faults.rules import Partition
from cluster.sim import SimWorld

CUT = Partition(src=("left",), dst=("right",))
HEARTBEAT_PERIOD = 1 / 11.7
"""Seconds between the messages of an idle cluster's leader to one follower, with those for reads."""


def silence(faults, first_message=0, period=0.7, entry=0, leading_since=0):
    """Returns for how long the receiver hears nothing of a peer that sends every `period` seconds.

    With `entry`, that peer leads, and appends an entry of so many bytes each time."""
    heard = []

    async def send(host):
        connections = Connections(host, ["receiver"], 0.204, lambda envelope: None)
        host.bus.listen(connections.receive)
        await asyncio.sleep(first_message)
        while True:
            if entry:
                connections.count_entries([entry], leading_since)
            if connections.admit("receiver", "beat"):
                host.bus.send("receiver", "beat", None)
            await asyncio.sleep(period)

    async def receive(host):
        host.bus.listen(Connections(host, ["sender"], 0.204, lambda envelope: heard.append(world.time())).receive)
        host.bus.send("sender", "hello", None)
        await asyncio.Event().wait()

    async def scenario():
        world.add("receiver", "right", receive)
        world.add("sender", "left", send)
        await asyncio.sleep(1.05)
        heard.clear()
        await faults(world)
        await asyncio.sleep(240)

    with SimWorld(0) as world:
        world.run(scenario())
    return pytest.approx(heard[0] - 1.05 - period / 2, abs=0.5 + period / 2)


@pytest.mark.parametrize(("cut", "stall"), [(4, 7), (16, 26), (28, 52), (65, 104), (130, 209), (220, 220)])
def test_a_connection_goes_on_at_the_first_retransmission_after_the_cut(cut, stall):
    assert silence(lambda world: world.fault(CUT, duration=cut)) == stall


def test_a_cut_of_the_way_back_between_hosts_stalls_it_too():
    back = Partition(src=("receiver",), dst=("sender",), both=False)
    assert silence(lambda world: world.fault(back, duration=28)) == 52


def test_a_connection_without_messages_so_far_stalls_too():
    assert silence(lambda world: world.fault(CUT, duration=28), first_message=5) == 52


def test_a_cut_of_some_kinds_of_messages_stalls_nothing():
    other = Partition(src=("left",), dst=("right",), kinds=("other",))
    assert silence(lambda world: world.fault(other, duration=28)) == 0


def test_a_second_cut_over_the_retransmission_prolongs_the_stall():
    async def faults(world):
        await world.fault(CUT, duration=28)
        await asyncio.sleep(51)
        await world.fault(CUT, duration=2)

    assert silence(faults) == 104


@pytest.mark.parametrize(("cut", "stall"), [(16, 26), (28, 44), (55, 55)])
def test_a_sender_of_heartbeats_fills_its_buffer_and_dials_anew(cut, stall):
    assert silence(lambda world: world.fault(CUT, duration=cut), period=HEARTBEAT_PERIOD) == stall


@pytest.mark.parametrize(("entry", "leading_since", "stall"), [(2100, 0, 34), (80_000, 0, 28), (80_000, 2, 52)])
def test_entries_fill_the_buffer_only_for_a_follower_that_the_leader_had_before_the_cut(entry, leading_since, stall):
    cut = silence(lambda world: world.fault(CUT, duration=28), period=1, entry=entry, leading_since=leading_since)
    assert cut == stall


@pytest.mark.parametrize("restarted", ["sender", "receiver"])
def test_a_restarted_peer_has_a_new_connection(restarted):
    async def faults(world):
        await world.fault(CUT, duration=28)
        await asyncio.sleep(30)
        await world.restart(restarted)

    assert silence(faults) == 30
