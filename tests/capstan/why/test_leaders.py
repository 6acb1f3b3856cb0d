"""Answers about leaders, and about requests that the store does not serve, from simulated runs."""

from dataclasses import replace
from math import inf

import pytest

from capstan.checkers.checker import Verdict
from capstan.execution.runner import simulate
from capstan.report.chains import chains_of
from capstan.scenario import files
from capstan.scenario.model import SteadyState
from capstan.why.explainer import Explainer
from capstan.why.gathering.why import evidence_in_run
from capstan.why.loading import evidence_of_run
from capstan.why.suggestions import suggestions
from cluster.journal.decisions.values import DECISION
from cluster.journal.text import INFO, describe, level_of
from tests.capstan.execution.scenarios import CLUSTER, STORE, make_scenario, simulated, step

pytestmark = pytest.mark.slow

SMALL_CLUSTER = replace(CLUSTER, workers=1)


def fault(action, targets, lasting=2.0, **args):
    return step(action, {"targets": targets, **args}, at=1.0, lasting=lasting)


def played(*steps, workload="", **fields):
    run = simulated(make_scenario(*steps, workload=workload, **fields))
    return run, Explainer(evidence_of_run(run))


def passes(answer, *rules):
    """Returns whether the answer leads from one fault through these rules, in this order."""
    found = (each.rule for each in answer.steps)
    return answer.origin == "fault" and len(answer.faults) == 1 and all(rule in found for rule in rules)


def failures(run, explainer):
    numbers = [number for number, operation in enumerate(run.operations) if operation.error]
    assert numbers
    return [explainer.explain(f"op/{number}") for number in numbers]


@pytest.mark.parametrize("action", ["isolate", "pause", "kill"])
def test_an_election_goes_back_to_the_fault_on_the_former_leader(action):
    _, explainer = played(fault(action, "leader:store"))
    answer = explainer.explain("leader:store")
    assert passes(answer, "raft-timeout", "raft-pre-vote", "raft-term", "raft-vote", "raft-won"), answer


def test_a_transfer_goes_back_to_its_request():
    _, explainer = played(step("moveLeader", at=1.0))
    assert passes(explainer.explain("leader:store"), "raft-transfer", "raft-won")


def test_a_write_hangs_while_slow_disks_hold_up_the_commit():
    run, explainer = played(fault("disk", "members", way="slow", by=2.0), workload="register")
    for answer in failures(run, explainer):
        assert passes(answer, "raft-no-commit", "operation"), answer


def test_an_operation_that_the_end_of_the_run_cuts_short_has_not_failed():
    run, _ = played(workload="register", seconds=1.0)
    unfinished = replace(run.operations[-1], outcome="unknown", end=inf)
    answer = Explainer(evidence_of_run(replace(run, operations=(unfinished,)))).explain("op/0")
    assert answer.headline.endswith("because the run ended before its answer came.")


@pytest.mark.parametrize("engine", ["raftos", "eventual"])
def test_another_engine_is_said_to_record_no_reasons(engine):
    _, explainer = played(shape=replace(STORE, engine=engine), steady=SteadyState(()))
    assert explainer.explain("leader:store").origin == "foreign"


def test_a_lease_moves_because_its_holder_could_not_renew_it():
    run, explainer = played(fault("isolate", "leader:scheduler"), shape=SMALL_CLUSTER)
    answer = explainer.explain("leader:scheduler")
    assert passes(answer, "lease-lost", "lease-acquired"), answer
    assert explainer.explain("leader:controller-manager").origin == "start"
    notes = [note[4:] for note in run.records if note[2] == answer.steps[-1].host and note[4] in ("role", DECISION)]
    logged = [describe(*note) for note in notes if level_of(*note) >= INFO]
    assert len([line for line in logged if "became leader" in line]) == 1


def test_a_lease_that_is_released_after_its_loss_goes_back_to_the_fault():
    """The scheduler cannot renew for longer than its deadline, and can write again just in time to release."""
    loss = step("loss", {"from": "leader:scheduler", "probability": 1.0}, at=1.0, lasting=9.0)
    shape = replace(SMALL_CLUSTER, profile="kubernetes", timers={"control-plane-restart-delay": 10.0})
    _, explainer = played(loss, shape=shape, seconds=30.0)
    answer = explainer.explain("leader:scheduler")
    assert passes(answer, "lease-lost", "lease-released", "lease-acquired"), answer


def test_a_leader_that_succeeds_itself_leads_again():
    _, explainer = played(fault("kill", "store-0", lasting=0.5), shape=replace(STORE, masters=1))
    headline = "store-0 leads the store again, after it had stopped leading because store-0 was killed."
    assert explainer.explain("leader:store").headline == headline


def test_without_a_quorum_every_wait_leads_to_the_dead_members_and_is_noted_once():
    kill = fault("kill", ["store-0", "store-1"], lasting=12.0)
    run, explainer = played(kill, shape=SMALL_CLUSTER, workload="objects", seconds=22.0)
    late = run.strikes[0].since + 8
    assert passes(explainer.explain("leader:store", late), "raft-no-majority")
    assert passes(explainer.explain("kubelet-0", late), "raft-no-majority", "requests-fail")
    assert passes(explainer.explain("leader:scheduler", late), "lease-lost")
    assert passes(explainer.explain("leader:scheduler"), "lease-lost", "lease-acquired")
    for answer in failures(run, explainer):
        assert passes(answer, "requests-fail", "operation"), answer
    assert [note for note in run.records if note[4] == DECISION and late < note[0] < late + 3.9] == []


def test_a_serializable_read_fails_because_the_members_that_it_asked_are_down():
    workloads = files.load("old-reads-go-back").workloads
    run, explainer = played(fault("kill", "members"), workloads=workloads)
    waits = [note[5] for note in run.records if note[4] == DECISION and note[5]["rule"] == "requests-fail"]
    assert any(kind != "store.*" for wait in waits for _, _, kind, *_ in wait["because"])
    listed = [each.headline for each in suggestions(evidence_of_run(run))]
    assert all(any(f"({function} " in headline for headline in listed) for function in ("read", "write"))
    for answer in failures(run, explainer):
        assert passes(answer, "requests-fail", "operation"), answer


def test_the_scenario_of_the_first_guide_overwrites_the_entries_of_the_minority():
    scenario = files.load("minority-with-leader")
    decisions = [note for note in simulate(scenario, scenario.seed).records if note[4] == DECISION]
    assert len({note[2] for note in decisions if note[5]["rule"] == "raft-truncate"}) == 2


def test_a_lost_member_neither_blocks_the_hub_nor_gives_the_main_chain():
    run = simulate(files.load("cluster-lost"), 0)
    answer = Explainer(evidence_in_run(run)).explain("leader:federation-manager", run.strikes[0].until - 0.1)
    assert answer.origin == "start"
    assert chains_of(run, Verdict("holds", "", ()), 3).main is None
