"""The CAP experiment in the sim: raft and eventual keep their promises with every seed; raftos has none to keep."""

import pytest

from capstan.cap.clients import spec_of, start_store
from capstan.cap.experiment import run_cap
from capstan.cap.pacelc import run_latency
from capstan.report.cap.latency import LatencyRow, latencies
from capstan.report.cap.report import CapReport
from capstan.report.cap.text import (
    classify_pacelc,
    describe_normal_behaviour,
    describe_partition_behaviour,
)
from capstan.why.explainer import Explainer
from capstan.why.standing import evidence_of_world
from cluster.sim import SimWorld

pytestmark = pytest.mark.slow

SEEDS = range(5)


def simulated(engine: str, seed: int, seconds: float = 4.0, distance: float | None = None) -> CapReport:
    with SimWorld(seed, tolerate_exits=True) as world:

        async def measure() -> CapReport:
            setup = await start_store(world, spec_of(engine), seconds)
            return await run_cap(world, setup)

        report = world.run(measure())
    if distance is not None:
        report.distance, report.latency = distance, calm(engine, seed, distance)
    return report


def calm(engine: str, seed: int, distance: float) -> list[LatencyRow]:
    with SimWorld(seed, tolerate_exits=True) as world:

        async def measure() -> list[LatencyRow]:
            found = await run_latency(world, await start_store(world, spec_of(engine), 1.0), distance=distance)
            return latencies(found.history, found.values)

        return world.run(measure())


@pytest.mark.fast(seed=0)
def test_raft_refuses_on_the_minority_side_and_loses_nothing(seed: int) -> None:
    report = simulated("raft", seed)
    assert report.problems() == []
    assert report.linearizable == "ok"
    assert (report.lost, report.conflicts) == ([], [])
    cut_off, going_on = report.row("minority", "write"), report.row("majority", "write")
    assert cut_off.tried >= 4
    assert cut_off.answered == 0
    assert report.row("minority", "linearizable read").answered == 0
    assert going_on.answered >= going_on.tried - 1
    old = report.row("minority", "serializable read")
    assert old.stale > old.tried / 2, "it answers, with v0"
    assert report.serializable_on_minority == "v0"
    assert set(report.finals) == {"minority", "majority"}
    assert report.finals["minority"] == report.finals["majority"] != "v0"
    assert classify_pacelc(report).cut == "C"


@pytest.mark.fast
def test_a_partition_too_short_to_judge_a_read_does_not_accuse_raft_of_answering_it() -> None:
    report = simulated("raft", 0, seconds=0.1)  # the old leader refuses a read only after an election timeout
    assert report.row("minority", "linearizable read").tried == 0
    assert [problem for problem in report.problems() if "linearizable read" in problem] == [
        "no linearizable read on the minority's side could be judged; try a longer partition with --seconds"
    ]


@pytest.mark.fast(seed=0)
def test_eventual_answers_on_both_sides_and_reports_lost_writes(seed: int) -> None:
    report = simulated("eventual", seed)
    assert report.problems() == []
    assert report.linearizable == "illegal"
    for side in ("minority", "majority"):
        for what in ("write", "linearizable read", "serializable read"):
            row = report.row(side, what)
            assert row.tried > 10
            assert row.answered >= row.tried - 1
    losers = {value[0] for value in report.lost}
    assert len(losers) == 1, "one side's writes, all of them"
    assert report.survivor is not None
    assert losers != {report.survivor[0]}
    assert sum(conflict["writes"] for conflict in report.conflicts) >= len(report.lost) > 10
    assert sum(report.row(side, "write").lost for side in ("minority", "majority")) == len(report.lost)
    assert classify_pacelc(report).cut == "A"


@pytest.mark.fast(number=1)
@pytest.mark.parametrize("number", SEEDS)
def test_eventual_teaches_the_same_with_every_seed(number: int) -> None:
    report = simulated("eventual", number, 10.0, distance=0.01)
    for side in ("minority", "majority"):
        for what in ("linearizable read", "serializable read"):
            row = report.row(side, what)
            assert 0.45 <= row.stale / row.answered <= 0.55, "the other side has written last for half of the time"
    assert (report.survivor, report.row("majority", "write").lost) == ("x50", 50)
    for calmly in report.latency:
        if calmly.what == "write":
            assert 0.0001 <= (calmly.p50 or 0) <= 0.0005, "each write waits for a sync"
        else:
            # One push is under way at a time, so a write arrives after 10 to 30 ms. The next one is made after 20.
            assert calmly.stale / calmly.answered == pytest.approx(7 / 8, abs=0.05)


@pytest.mark.fast(seed=0)
def test_raftos_is_measured_without_being_judged(seed: int) -> None:
    """The experiment ends, and the report calls raftos neither consistent nor available."""
    report = simulated("raftos", seed, 10.0)
    assert report.history
    assert report.problems() == []
    assert report.consistency_failures(), "by the measure of a consistent store it fails"
    assert classify_pacelc(report).cut == ""
    assert describe_partition_behaviour(report)[0].startswith("raftos chose neither: ")


def test_raftos_leaves_the_majority_without_a_leader_for_seconds() -> None:
    """Where raft needs 0.3 s: docs/course/cap.md measures 7.9 s in the median."""
    took = [simulated("raftos", seed, 10.0).new_leader_seconds for seed in SEEDS]
    assert all(seconds is None or seconds > 1.0 for seconds in took), took
    assert any(took)
    assert all((simulated("raft", seed).new_leader_seconds or 9.0) < 1.0 for seed in SEEDS)


def test_without_a_partition_raft_waits_for_the_other_side_and_eventual_does_not() -> None:
    rows = {(row.side, row.what): row for row in calm("raft", 1, 0.01)}
    for side, trips in (("minority", 2), ("majority", 4)):
        for what in ("write", "linearizable read"):
            row = rows[side, what]
            assert row.p50 is not None
            assert trips * 0.01 < row.p50 < trips * 0.01 + 0.005, "as many ways as it takes to a majority and back"
            assert row.stale == 0
    lease = rows["minority", "lease read"]
    assert lease.p50 is not None
    assert lease.p50 < 0.01, "the leader need not ask"
    assert lease.stale == 0
    assert rows["majority", "serializable read"].stale > 0, "a follower's own state is as old as the way is long"
    eventual = {(row.side, row.what): row for row in calm("eventual", 1, 0.01)}
    for side in ("minority", "majority"):
        p50 = eventual[side, "write"].p50
        assert p50 is not None
        assert p50 < 0.01
        assert eventual[side, "linearizable read"].stale > 0, "which is what not waiting costs"


def test_pacelc_is_classified_by_latency() -> None:
    raft, eventual = simulated("raft", 2, distance=0.01), simulated("eventual", 2, distance=0.01)
    assert (classify_pacelc(raft).name, classify_pacelc(eventual).name) == ("PC/EC", "PA/EL")
    assert describe_normal_behaviour(raft).startswith("Without a partition, raft waits for the other side.")
    assert describe_normal_behaviour(eventual).startswith("Without a partition, eventual does not wait for the")
    near = simulated("raft", 2, distance=0.0)
    assert classify_pacelc(near).name == "PC/E?", "with no distance there is nothing to wait for"


def test_a_seed_determines_the_history() -> None:
    assert simulated("raft", 7).history == simulated("raft", 7).history
    assert simulated("raft", 7).history != simulated("raft", 8).history


@pytest.mark.fast
def test_why_traces_the_new_leader_to_the_cut():
    with SimWorld(0, tolerate_exits=True) as world:

        async def measure():
            await run_cap(world, await start_store(world, spec_of("raft"), 2.0))
            return {name: status.machine for name, status in (await world.host_statuses()).items()}

        machines = world.run(measure())
        notes = [record for record in world.network.records if len(record) == 6]
        evidence = evidence_of_world([*notes, *world.fault_notes], machines, world.time())
    assert Explainer(evidence).explain("leader:store").origin == "fault"
