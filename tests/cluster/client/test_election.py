"""Leader election: the rules, and never two leaders under partitions, crashes and pauses."""

import asyncio
import dataclasses
from typing import Any

import pytest

from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.client.election import Candidate, lead
from cluster.config.spec import PROFILES, Timing
from cluster.faults.rules import Delay, Partition
from cluster.journal.decisions.values import Earlier, Silence, Started, Trigger
from cluster.journal.decisions.words import sentence
from cluster.world.host import Host
from cluster.world.interface import eventually
from tests.cluster.apiserver.cluster import TIMING, Cluster, simulate

Object = dict[str, Any]
FAST = dataclasses.replace(TIMING, leader_lease=3.0, leader_renew_deadline=2.0, leader_retry=0.4)


def lease(holder: str, renew: str = "t0", uid: str = "u") -> Object:
    return {"metadata": {"uid": uid, "name": "x"}, "spec": {"holderIdentity": holder, "renewTime": renew}}


@pytest.mark.parametrize(
    ("seen", "cause", "words"),
    [
        (["other", "other"], Silence("other", "lease.renew", 15, True), "saw no renewal of the Lease by other"),
        (["other", ""], Earlier("other", "leader:x", "lease-released"), "took the Lease that other had released"),
        (["host", "host"], Started(), "saw no renewal of its own former Lease for 15 s"),
        (["other", None], Started(), "found the Lease free"),
    ],
)
def test_a_new_leader_says_how_it_got_the_lease(seen: list[str | None], cause: Trigger, words: str) -> None:
    me = Candidate("me", lease_duration=15, renew_deadline=10)
    for holder, now in zip(seen, (100, 115), strict=True):
        me.observe(None if holder is None else lease(holder), now)
    me.record_renewal(lease("me"), 115, 115)
    decision = me.acquisition("leader:x", "host", Started())
    assert decision.because == (cause,)
    assert sentence(decision).startswith(words)


def test_only_a_lease_that_is_not_renewed_can_be_taken() -> None:
    me = Candidate("me", lease_duration=15, renew_deadline=10)
    me.observe(None, 100)
    assert me.may_take(100)
    me.observe(lease("you"), 100)
    assert not me.may_take(114.9)
    me.observe(lease("you"), 110)
    assert me.may_take(115)
    me.observe(lease("you", "t1"), 114)
    assert not me.may_take(128.9)
    me.observe(lease(""), 120)
    assert me.may_take(120)
    me.observe(lease("me"), 121)
    assert me.may_take(121)


def test_a_leaders_deadline_counts_from_the_renewal_request() -> None:
    me = Candidate("me", lease_duration=15, renew_deadline=10)
    assert me.leading_until() < 0
    me.record_renewal(lease("me"), sent=100, now=104)
    assert me.leading_until() == 110
    me.stop_leading()
    assert me.leading_until() < 0


def test_a_loss_counts_from_the_last_renewal_that_succeeded_in_time() -> None:
    me = Candidate("me", lease_duration=0.75, renew_deadline=0.7)
    me.record_renewal(lease("me"), sent=100, now=100.2)
    me.observe(lease("me", "t1"), 100.67)  # it reads a renewal of its own whose answer came too late
    me.stop_leading()
    decision = me.loss("leader:x", "apiserver-0", 100.7)
    assert sentence(decision) == "could not renew its Lease for 0.7 s, and stopped leading"
    assert decision.because == (Silence("apiserver-0", "lease.*", 0.7, True),)


def test_the_written_lease() -> None:
    me = Candidate("me", lease_duration=0.75, renew_deadline=0.5)
    me.observe(None, 0)
    first = me.next_lease("x", 1_700_000_000.5)
    assert first["metadata"] == {"name": "x", "namespace": "kube-system"}
    assert first["spec"]["leaseDurationSeconds"] == 1
    assert first["spec"]["leaseTransitions"] == 0
    me.observe({**first, "metadata": {**first["metadata"], "uid": "u", "resourceVersion": "9"}}, 0)
    renewed = me.next_lease("x", 1_700_000_005.0)
    assert renewed["metadata"]["resourceVersion"] == "9"
    assert renewed["spec"]["acquireTime"] == first["spec"]["acquireTime"]
    assert renewed["spec"]["renewTime"] > first["spec"]["renewTime"]
    other = Candidate("other", lease_duration=1, renew_deadline=0.5)
    other.observe(renewed, 0)
    taken = other.next_lease("x", 1_700_000_009.0)
    assert (taken["spec"]["holderIdentity"], taken["spec"]["leaseTransitions"]) == ("other", 1)


class Leaders:
    """The hosts that work now, by the world's true time; there must never be two."""

    def __init__(self, cluster: Cluster, timing: Timing = FAST) -> None:
        self.cluster = cluster
        self.timing = timing
        self.is_starved = False
        self.working: dict[str, int] = {}
        self.terms: list[str] = []
        self.paused: set[str] = set()

    async def run(self, host: Host) -> None:
        self.working.pop(host.name, None)  # a crash ran no finally
        client = Client(Rpc(host, keepalive=1.0), self.cluster.apiservers, timeout=2.0)

        async def work() -> None:
            others = [name for name in self.working if name not in self.paused and self.cluster.world.running(name)]
            assert others == [], f"{host.name} starts while {others} works"
            self.working[host.name] = host.boot
            self.terms.append(host.name)
            try:
                await asyncio.get_running_loop().create_future()
            finally:
                if self.working.get(host.name) == host.boot:
                    del self.working[host.name]

        await lead(client, dataclasses.replace(host, is_starved=lambda: self.is_starved), "job", self.timing, work)

    @property
    def leader(self) -> str:
        names = [name for name in self.working if self.cluster.world.running(name)]
        return names[0] if len(names) == 1 else ""


@pytest.mark.costly(seeds=2)
@pytest.mark.parametrize("fault", ["crash", "pause", "cut", "apiserver"])
def test_one_leads_at_a_time_and_another_takes_over(fault: str, seed: int) -> None:
    terms: list[str] = []

    async def scenario(cluster: Cluster) -> None:
        leaders = Leaders(cluster)
        for i in range(3):
            cluster.world.add(f"manager-{i}", f"machine-{i}", leaders.run)
        await eventually(lambda: bool(leaders.leader), within=5, what="a leader")
        first = leaders.leader
        world = cluster.world
        if fault == "crash":
            await world.crash(first)
        elif fault == "pause":
            leaders.paused.add(first)
            await world.pause(first)
        elif fault == "cut":
            await world.fault(Partition(src=(first,)))
        else:
            await world.crash("apiserver-0")
            await asyncio.sleep(10)
            assert leaders.leader == first
            assert leaders.terms == [first]
            return
        await eventually(lambda: leaders.terms[-1] != first, within=8, what="another leader")
        second = leaders.terms[-1]
        assert leaders.working.keys() - leaders.paused - {first} == {second}
        if fault == "cut":
            assert first not in leaders.working
        await world.heal()
        await (world.resume(first) if fault == "pause" else world.restart(first))
        await asyncio.sleep(10)
        assert leaders.terms == [first, second]
        assert leaders.leader == second
        terms.extend(leaders.terms)

    world = simulate(scenario, apiservers=2, seed=seed)
    notes = [(r[2], r[5]["role"]) for r in world.notes("role") if r[5]["name"] == "job"]
    assert [name for name, role in notes if role == "leader"][: len(terms)] == terms


OF_UP = PROFILES["fast"].for_workers(3)


async def elected_under_the_timing_of_up(cluster: Cluster) -> Leaders:
    leaders = Leaders(cluster, OF_UP)
    for i in range(3):
        cluster.world.add(f"manager-{i}", f"machine-{i}", leaders.run)
    await eventually(lambda: bool(leaders.leader), within=5, what="a leader")
    return leaders


async def answer_late(cluster: Cluster) -> None:
    """The apiserver takes as long as its slowest answers beside twenty busy processes for each core."""
    await asyncio.sleep(0.5)
    await cluster.world.fault(Delay(src=("apiserver-0",), dst=("manager-0", "manager-1", "manager-2"), seconds=1.3))
    await asyncio.sleep(4)
    await cluster.world.heal()
    await asyncio.sleep(1.5)


@pytest.mark.parametrize("is_starved", [True, False])
def test_late_answers_end_a_leadership_unless_the_machine_is_starved(is_starved: bool) -> None:
    async def scenario(cluster: Cluster) -> None:
        leaders = await elected_under_the_timing_of_up(cluster)
        leaders.is_starved = is_starved
        await answer_late(cluster)
        assert (leaders.terms == [leaders.leader]) == is_starved

    simulate(scenario)


@pytest.mark.parametrize("fault", ["crash", "pause", "cut"])
@pytest.mark.parametrize(("calm_for", "lease_seconds"), [(None, 3.0), (0.0, 3.0), (0.3, 0.75)])
def test_a_fault_ends_a_stretched_lease_and_never_leaves_two_leaders(
    fault: str, calm_for: float | None, lease_seconds: float
) -> None:
    """`Leaders` fails if two work at once. One renewal after the starvation, the Lease is the profile's again."""

    async def scenario(cluster: Cluster) -> None:
        leaders, world = await elected_under_the_timing_of_up(cluster), cluster.world
        leaders.is_starved = True
        await answer_late(cluster)
        [first] = leaders.terms
        if calm_for is not None:
            leaders.is_starved = False
            await asyncio.sleep(calm_for)
        if fault == "crash":
            await world.crash(first)
        elif fault == "pause":
            leaders.paused.add(first)
            await world.pause(first)
        else:
            await world.fault(Partition(src=(first,)))
        await asyncio.sleep(lease_seconds - OF_UP.leader_renew - 0.2)
        assert leaders.terms == [first]
        await asyncio.sleep(OF_UP.leader_renew + 0.2 + 5 * OF_UP.leader_retry)
        assert len(leaders.terms) == 2

    simulate(scenario)


def test_a_leader_that_gets_no_answer_to_its_shorter_lease_has_stopped_when_that_ends() -> None:
    async def scenario(cluster: Cluster) -> None:
        leaders = await elected_under_the_timing_of_up(cluster)
        leaders.is_starved = True
        await asyncio.sleep(1.1)
        [first] = leaders.terms
        await cluster.world.fault(Delay(src=("apiserver-0",), dst=(first,), seconds=10))
        leaders.is_starved = False
        await eventually(lambda: len(leaders.terms) == 2, within=2, what="another leader")
        assert first not in leaders.working

    simulate(scenario)


def test_the_lease_is_released_when_the_work_returns() -> None:
    async def scenario(cluster: Cluster) -> None:
        client = await cluster.client()
        seat = await cluster.world.join("short", "desk")
        done: list[float] = []

        async def short() -> None:
            done.append(cluster.world.time())

        await lead(cluster.seated(seat), seat, "job", FAST, short)
        assert (await client.get("Lease", "job", "kube-system"))["spec"]["holderIdentity"] == ""

        async def broken() -> None:
            raise RuntimeError("the work failed")

        other = await cluster.world.join("other", "desk")
        start = cluster.world.time()
        with pytest.raises(RuntimeError, match="the work failed"):
            await lead(cluster.seated(other), other, "job", FAST, broken)
        assert cluster.world.time() - start < 0.2
        assert (await client.get("Lease", "job", "kube-system"))["spec"]["leaseTransitions"] >= 1

    simulate(scenario)
