"""The variants of Raft that the options `preVote`, `checkQuorum`, `electionMax` and `paper` choose."""

import json
from dataclasses import replace

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.cli.main import main
from capstan.execution.cluster_setup import check_supported
from capstan.execution.runner import simulate
from capstan.lifecycle.options.simulated_spec import spec_for
from capstan.scenario import files
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec
from tests.scenarios.test_shipped_scenarios import load, play

SWITCHES = [
    ("etcd-partial-partition", {"pre_vote": True}),
    ("raft-without-check-quorum", {"check_quorum": True}),
    ("raft-narrow-timeouts", {"election_max": 0.3}),
    ("raft-plain-with-a-cut-link", {"paper": False}),
]


def with_options(scenario, options):
    return replace(scenario, shape=replace(scenario.shape, options={**scenario.shape.options, **options}))


def outcomes(scenario, seed):
    _, verdict = play(scenario, seed)
    return [result.finding.outcome for result in verdict.results]


def parse(cluster):
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", "only": "store", **cluster},
        "duration": 1,
        "checks": ["converged"],
    }
    return files.parse(json.dumps(document), "s.yaml")


@pytest.mark.slow
@pytest.mark.parametrize(("name", "switch"), SWITCHES)
def test_each_switch_changes_the_outcome_of_its_scenario(name, switch):
    shipped = load(name)
    others = ["ok"] * (len(shipped.checks) - 1)
    for seed in range(4):
        assert outcomes(shipped, seed) == ["violated", *others], seed
        assert outcomes(with_options(shipped, switch), seed) == ["ok", *others], seed


@pytest.mark.parametrize(
    ("options", "problem"),
    [
        ({"election": "150ms", "electionMax": "149ms"}, "electionMax is 0.149s, but the shortest .* is 0.15s"),
        ({"electionMax": "100ms"}, "the shortest election timeout is 0.2s"),
        ({"electionMax": 0}, "electionMax is 0s"),
        ({"electionMax": "1s", "patience": 2}, "electionMax leaves no choice of patience"),
        ({"checkQuorum": False, "leaseClockError": 0.1}, "checkQuorum=false leaves no choice of leaseClockError"),
        ({"paper": True, "checkQuorum": True}, "paper leaves no choice of checkQuorum"),
        ({"checkQuorum": 0}, "is not true or false"),
    ],
)
def test_impossible_options_are_refused_by_scenarios_and_by_up(options, problem):
    with pytest.raises(UsageError, match=problem):
        parse({"options": options})
    with pytest.raises(UsageError, match=problem):
        spec_for({"only": "store", "store_option": options})


def test_equal_ends_may_be_spelt_differently():
    options = {"election": "175ms", "electionMax": 0.175}
    assert parse({"options": options}).shape.options["election_max"] == 0.175
    assert spec_for({"only": "store", "store_option": options}).store_options["election_max"] == 0.175


def test_the_least_timeout_may_come_from_a_timer():
    with pytest.raises(UsageError, match="the shortest election timeout is 2s"):
        parse({"timers": {"election-timeout": "2s"}, "options": {"electionMax": "1s"}})


def test_etcd_always_checks_its_quorum():
    assert parse({"engine": "etcd", "options": {"checkQuorum": True}}).shape.options == {"check_quorum": True}
    with pytest.raises(UsageError, match="always checks its quorum"):
        parse({"engine": "etcd", "options": {"checkQuorum": False}})


def test_a_running_cluster_needs_the_same_check_quorum():
    scenario = parse({"options": {"checkQuorum": False}})
    check_supported(scenario, "proc", ClusterSpec(store_options={"check_quorum": False}))
    with pytest.raises(UsageError, match="up --store-option checkQuorum=false"):
        check_supported(scenario, "proc", ClusterSpec())


@pytest.mark.slow
@pytest.mark.parametrize("options", ["election: 5s", "electionMax: 100s"])
def test_failover_demands_no_election_before_the_timeouts_of_the_options_end(options):
    text = f"""
        capstan: 1
        cluster: {{profile: fast, only: store, options: {{{options}}}}}
        timeline: [{{pause: "leader:store", at: 1s, for: 1s}}]
        duration: 3s
        checks: [failover]
    """
    scenario = files.parse(text, "s.yaml")
    found = [outcomes(scenario, seed)[0] for seed in range(4)]
    assert "violated" not in found
    assert "unknown" in found


@pytest.mark.slow
@pytest.mark.parametrize("options", ["checkQuorum: false", "electionMax: 300ms", "paper: true"])
def test_a_hunt_draws_no_option_that_the_files_options_exclude(options, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "hunt.yaml").write_text(
        f"capstan: 1\ncluster: {{profile: fast, only: store, options: {{{options}}}}}\nnemesis: all"
    )
    assert main(["hunt", "hunt.yaml", "--seeds", "2", "--jobs", "1"]) == 0


def judged(cluster, rest, seed=0):
    scenario = files.parse(
        f"capstan: 1\ncluster: {{profile: fast, only: store, {cluster}}}\n{rest}", "s.yaml", known=CHECKS
    )
    run = simulate(scenario, seed)
    return run, evaluate(run, scenario.checks).results[0].finding


KILL = 'timeline: [{kill: "leader:store", at: 500ms}]\nduration: 2s\nsettle: 0s\n'


def test_a_swap_counts_as_the_first_write_after_a_failover():
    workload = (
        "workload: {type: register, clients: 1, keys: 1, rate: 20, options: {reads: 40%, writes: 0%, swaps: 60%}}"
    )
    run, finding = judged("", f"{KILL}{workload}\nchecks: [failover]")
    since = run.strikes[0].since
    first = min(o.end for o in run.operations if o.kind == "cas" and o.result is True and o.start > since)
    assert finding.figures["firstWrite"] == pytest.approx(first - since)


def test_a_late_election_names_its_limit():
    _, finding = judged("", KILL + "checks: [{failover: {within: 10ms}}]")
    assert finding.outcome == "violated"
    assert finding.summary.endswith("(expected: an election within 0.01 s)")


def test_an_election_that_only_the_healing_made_possible_shows_no_failover():
    cut = 'timeline: [{partition: "master-0 | master-1 | master-2"}, {kill: "leader:store"}]\nduration: 2s\n'
    _, finding = judged("", cut + "checks: [failover]")
    assert (finding.outcome, "seconds" in finding.figures) == ("unknown", False)


@pytest.mark.parametrize(
    ("options", "message"),
    [("heartbeat: 150ms, election: 200ms", "s.yaml:2.*shorter than two heartbeats"), ("prevote: false", "'preVote'")],
)
def test_impossible_options_are_refused_before_the_run(options, message):
    with pytest.raises(UsageError, match=message):
        judged(f"options: {{{options}}}", "checks: [failover]")


def test_elections_among_added_hosts_need_no_store(tmp_path):
    (tmp_path / "lead.py").write_text("async def run(host):\n    host.show(role='leader')\n    await host.receive()\n")
    text = "capstan: 1\ncluster: {only: hosts, add: {n: {run: 'lead.py:run', count: 1}}}\n"
    text += "checks: [{elections: {role: 'shown:role=leader', leaderless: 1s}}]"
    assert outcomes(files.parse(text, "s.yaml", tmp_path, CHECKS), 0)[0] == "ok"
