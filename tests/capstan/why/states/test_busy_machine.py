"""`why`, `status` and `doctor` name a busy machine where it was measured, and never for what a fault may have done."""

import math
from pathlib import Path
from typing import Any

import pytest

from capstan.doctor.starvation import check_starvation, failovers_by_starvation
from capstan.history.effects import Effect
from capstan.why.answer import Answer
from capstan.why.evidence import Evidence, Fault
from capstan.why.explainer import Explainer
from capstan.why.standing import evidence_of_world
from cluster.journal.decisions.overload import QUOTA, STORE_FULL
from cluster.journal.decisions.values import Change, Decision, Earlier, Silence, Started, record
from cluster.journal.records import Record, frame
from cluster.proc.reason_files import ReasonFile, last_mention
from cluster.world.starvation import STARVED, Period, Starvation

MACHINES = {
    **{f"{part}-{i}": f"master-{i}" for part in ("store", "apiserver", "scheduler") for i in range(3)},
    **{f"kubelet-{i}": f"worker-{i}" for i in range(3)},
    "controller-manager-0": "master-0",
}
SCHEDULER, STORE, NODE = SUBJECTS = ("leader:scheduler", "leader:store", "Node/worker-1")


class Failovers:
    """At 100 s the scheduler loses its Lease, the store calls an election, and a node is marked, all for silences."""

    def __init__(self) -> None:
        self.notes: list[Record] = []
        self.faults: list[Fault] = []
        free = {"holder": "", "seconds": 0.0, "own": False, "released_by": ""}
        self.decide(1, "scheduler-0", Decision(SCHEDULER, "lease-acquired", free, (Started(),)))
        silence = Silence("apiserver-0", "lease.*", 0.7, True)
        self.decide(100, "scheduler-0", Decision(SCHEDULER, "lease-lost", {"holder": "", "seconds": 0.7}, (silence,)))
        taken, silence = (
            {**free, "holder": "scheduler-0", "seconds": 0.8},
            Silence("scheduler-0", "lease.renew", 0.8, True),
        )
        self.decide(100.2, "scheduler-1", Decision(SCHEDULER, "lease-acquired", taken, (silence,)))

        self.decide(1, "store-0", Decision(STORE, "raft-won", {"term": 1, "voters": ["store-1"]}, (Started(),)))
        facts, silence = {"leader": "store-0", "seconds": 1.0}, Silence("store-0", "raft.append", 1.0)
        self.decide(100, "store-1", Decision(STORE, "raft-timeout", facts, (silence,)))
        timeout = Earlier("", STORE, "raft-timeout")
        self.decide(100.2, "store-1", Decision(STORE, "raft-won", {"term": 2, "voters": ["store-2"]}, (timeout,)))

        change = Change(NODE, "uid", 7, "controller-manager-0", "update", {"ready": False})
        self.notes.append((100, 0, "apiserver-0", 1, "change", change._asdict()))
        silence = Silence("kubelet-1", "lease.*", 2.0, True)
        marked = Decision(NODE, "node-marked-unknown", {"seconds": 2.0}, (silence,), revision=7)
        self.decide(100, "controller-manager-0", marked)

    def decide(self, time: float, host: str, decision: Decision) -> None:
        self._head = (time, 0, host, 1)
        record(self, decision)  # type: ignore[arg-type]

    def note(self, event: str, data: Any) -> None:
        self.notes.append((*self._head, event, data))

    def starved(self, since: float, until: float, *, goes_on: bool = False) -> Failovers:
        self.notes.append((until, 0, "supervisor", 1, STARVED, Period(since, 12.3, goes_on)._asdict()))
        return self

    def struck(self, effect: Effect) -> Failovers:
        self.faults.append(Fault("f1", "fault", "the fault", effect.since, None, (effect,)))
        return self

    def evidence(self) -> Evidence:
        return Evidence(sorted(self.notes, key=lambda note: note[0]), self.faults, MACHINES, 110)

    def why(self, subject: str) -> Answer:
        return Explainer(self.evidence()).explain(subject)


@pytest.mark.parametrize("subject", SUBJECTS)
def test_a_failover_during_starvation_is_the_machines_with_the_measure_and_the_remedy(subject: str) -> None:
    answer = Failovers().starved(95, 105).why(subject)
    assert answer.origin == "machine"
    assert answer.headline.endswith(" because your machine was too busy.")
    first = answer.steps[0]
    assert (first.host, first.time, first.facts) == ("your machine", 95, {"wait_ratio": 12.3})
    assert "waited for a core 12 times as long as they ran" in first.text
    assert "--profile kubernetes" in first.text


@pytest.mark.parametrize("subject", SUBJECTS)
@pytest.mark.parametrize(
    ("period", "goes_on", "origin"),
    [
        (None, False, "end of record"),  # so are all records of earlier releases
        ((80, 90), False, "end of record"),
        ((101, 105), True, "end of record"),
        ((85, 95), True, "machine"),
        ((40, 50), True, "end of record"),  # its supervisor was killed
    ],
)
def test_only_starvation_during_the_silence_counts(subject, period, goes_on, origin) -> None:
    failovers = Failovers().starved(*period, goes_on=goes_on) if period else Failovers()
    assert failovers.why(subject).origin == origin


@pytest.mark.parametrize(("subject", "host"), list(zip(SUBJECTS, ("scheduler-0", "store-0", "kubelet-1"), strict=True)))
def test_a_pause_on_a_busy_machine_is_the_only_cause(subject: str, host: str) -> None:
    failovers = Failovers().starved(95, 105).struck(Effect("stopped", (host,), 98, math.inf))
    failovers.notes.append((98, 0, host, 1, "pause", {}))
    answer = failovers.why(subject)
    assert answer.faults == ("f1",)
    assert STARVED not in [step.rule for step in answer.steps]


@pytest.mark.parametrize(
    ("effect", "is_the_machines"),
    [
        (Effect("disk slowed", ("store-2",), 90, math.inf), False),
        (Effect("clock moved", ("master-0",), 90, math.inf), False),
        (Effect("cut", ("master-1",), 90, 97), False),
        (Effect("slowed", (), 90, math.inf), False),
        (Effect("strained", ("pod/default/web",), 90, math.inf), False),
        (Effect("cut", ("master-1",), 50, 60), True),
        (Effect("cut", ("worker-2",), 90, math.inf, receivers=("master-0",)), True),
        (Effect("powered off", ("worker-2", "kubelet-2"), 90, math.inf), True),
    ],
)
def test_a_fault_that_may_have_had_a_part_leaves_the_question_open(effect: Effect, is_the_machines: bool) -> None:
    answer = Failovers().starved(95, 105).struck(effect).why(SCHEDULER)
    assert answer.origin == ("machine" if is_the_machines else "end of record")


def test_a_full_store_is_not_blamed_on_the_machine() -> None:
    failovers = Failovers().starved(95, 105)
    failovers.decide(99.5, "apiserver-0", Decision(QUOTA, STORE_FULL))
    assert failovers.why(SCHEDULER).origin == "end of record"


def test_the_members_of_a_federation_share_the_machine() -> None:
    notes = Failovers().starved(95, 105).notes
    in_east = [note if note[4] == STARVED else (*note[:2], f"east.{note[2]}", *note[3:]) for note in notes]
    assert Explainer(evidence_of_world(in_east, MACHINES, 110, "east")).explain(SCHEDULER).origin == "machine"


@pytest.mark.parametrize("subject", SUBJECTS)
def test_a_failover_after_a_standstill_is_the_machines_and_needs_no_warning(subject: str, tmp_path: Path) -> None:
    story = Failovers()
    period = Starvation(94.5).observe(100.01, ran=0.02, waited=0.01, late=5.01)
    story.notes.append((100.01, 0, "supervisor", 1, STARVED, period._asdict()))
    answer = story.why(subject)
    assert answer.headline.endswith(" because your machine stood still.")
    assert "did not run for at least 5 s" in answer.steps[0].text
    assert list(failovers_by_starvation(tmp_path, story.evidence(), since=50)) == []


def test_a_sample_that_is_late_while_the_processes_work_shows_no_standstill() -> None:
    assert Starvation(0).observe(1.5, ran=0.9, waited=0.8, late=1.0) is None


def test_doctor_sums_up_the_recent_failovers_that_the_machine_has_caused(tmp_path: Path) -> None:
    evidence = Failovers().starved(95, 105).evidence()
    [finding] = failovers_by_starvation(tmp_path, evidence, since=50)
    assert (finding.level, finding.area) == ("warning", "machine")
    assert "3 failovers in the last 10 minutes (leader:scheduler, leader:store, node/worker-1)" in finding.problem
    assert "12 times as long" in finding.problem
    assert "up --profile kubernetes" in finding.remedy
    assert list(failovers_by_starvation(tmp_path, evidence, since=101)) == []
    assert list(failovers_by_starvation(tmp_path, Failovers().starved(10, 20).evidence(), since=5)) == []


def test_a_simulated_cluster_reports_no_starvation(tmp_path: Path) -> None:
    assert list(check_starvation(tmp_path, {"now": 110.0, "started": 1.0})) == []


def test_the_last_mention_of_a_rule_is_found_in_either_file_of_a_host(tmp_path: Path) -> None:
    file = ReasonFile(tmp_path / "scheduler-0", cap=200)
    for time, rule in enumerate(["lease-lost", "lease-lost", "lease-acquired", "requests-fail", "requests-served"]):
        file.append(frame((float(time), 0, "scheduler-0", 1, "decision", {"rule": rule})), time)
    assert b"lease-lost" not in (tmp_path / "scheduler-0").read_bytes()
    assert last_mention(tmp_path, "scheduler-0", ["lease-lost"]) == 1
    assert last_mention(tmp_path, "scheduler-0", ["lease-lost", "requests-served"]) == 4
    assert last_mention(tmp_path, "scheduler-0", ["raft-timeout"]) == -math.inf
