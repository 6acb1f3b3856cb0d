"""The options `preVote` and `blockingSync`, and the scenarios of outages that follow from them."""

from dataclasses import replace

import pytest

import capstan
from capstan.cli.main import main
from capstan.execution.cluster_setup import check_supported
from capstan.execution.runner import simulate
from capstan.scenario import files
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec
from tests.capstan.why.origins import chains_of
from tests.capstan.why.test_leaders import passes
from tests.scenarios.test_shipped_scenarios import load


@pytest.mark.slow
def test_why_leads_from_lost_heartbeats_through_the_followers_terms_to_each_election():
    answers = chains_of(simulate(load("etcd-partial-partition"), 0))
    assert len(answers) > 1
    for answer in answers:
        assert passes(answer, "dropped", "raft-timeout", "raft-term", "raft-won"), answer
        assert not passes(answer, "raft-pre-vote")


@pytest.mark.slow
def test_without_pre_vote_a_clean_cut_of_one_follower_deposes_the_leader_only_when_it_ends():
    scenario = files.parse(
        """
        capstan: 1
        cluster: {profile: fast, only: store, options: {preVote: false}}
        workload: register
        timeline: [{partition: "leader:store | follower:store", at: 1s, for: 2s}, {wait: 3s}]
        checks: [faults-hit]
        """,
        "cut.yaml",
    )
    run = simulate(scenario, 0)
    _, second, *_ = (time for time, *_, event, facts in run.records if event == "role" and facts["role"] == "leader")
    assert second > run.strikes[0].until


@pytest.mark.slow
def test_why_leads_from_the_disk_to_an_election_that_only_a_blocking_sync_causes():
    scenario = load("etcd-stalled-disk")
    (answer,) = chains_of(simulate(scenario, 0))
    assert passes(answer, "disk", "raft-timeout", "raft-won"), answer
    without = replace(scenario.shape, options={"blocking_sync": False})
    assert chains_of(simulate(replace(scenario, shape=without), 0)) == []


def slow_disks(sync, *entries):
    """Returns a run in which all three disks are slow from the first second on."""
    text = f"""
        capstan: 1
        cluster: {{only: store, profile: kubernetes}}
        workload: {{type: register, clients: 3, rate: 2, timeout: 30s}}
        timeline: [{{disk: {{targets: "kind:store", way: slow, by: {sync}}}, at: 1s, for: 60s}}, {", ".join(entries)}]
        checks: [{{linearizable: {{model: register}}}}]
        """
    return simulate(files.parse(text, "disks.yaml"), 0)


def elections_during_the_fault(run):
    won = (time for time, *_, event, facts in run.records if event == "role" and facts["role"] == "leader")
    return sum(run.strikes[0].since < time < run.strikes[0].until for time in won)


@pytest.mark.slow
@pytest.mark.parametrize("sync", ["1s", "4s"])
def test_equally_slow_disks_keep_their_leader_and_serve_reads(sync):
    run = slow_disks(sync, "{wait: 61s}")
    began, ended = run.strikes[0].since, run.strikes[0].until
    reads = [each for each in run.operations if each.kind == "read" and began + 5 < each.start < ended - 30]
    assert reads
    assert {each.outcome for each in reads} == {"ok"}
    assert not [facts for time, *_, event, facts in run.records if event == "role" and began < time < ended]


@pytest.mark.slow
def test_disks_as_slow_as_the_election_timeout_elect_a_leader():
    assert elections_during_the_fault(slow_disks("1s", "{kill: leader:store, at: 5s, for: 60s}", "{wait: 61s}")) == 1


@pytest.mark.soak
@pytest.mark.parametrize("options", ["preVote: false", "blockingSync: true", "preVote: false, blockingSync: true"])
def test_a_hunt_finds_nothing_with_the_options(options, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "hunt.yaml").write_text(
        f"capstan: 1\ncluster: {{profile: fast, only: store, options: {{{options}}}}}\nnemesis: all"
    )
    assert main(["hunt", "hunt.yaml", "--seeds", "10", "--jobs", "1"]) == 0


@pytest.mark.parametrize(
    ("cluster", "said"),
    [
        ("options: {preVote: 0}", "preVote is not true or false"),
        ("options: {blockingSync: [true]}", "blockingSync is not true or false"),
        ("engine: etcd, options: {blockingSync: false}", "etcd always waits"),
        ("engine: eventual, options: {preVote: false}", "engine eventual has no option 'preVote'"),
    ],
)
def test_an_option_that_cannot_be_honoured_is_refused(cluster, said):
    with pytest.raises(UsageError, match=said):
        files.parse(f"capstan: 1\ncluster: {{profile: fast, {cluster}}}\nduration: 1s\nchecks: [converged]", "s.yaml")


def test_a_running_cluster_needs_the_same_options():
    check_supported(load("etcd-partial-partition-mended"), "proc", ClusterSpec())
    check_supported(load("etcd-partial-partition"), "proc", ClusterSpec(store_options={"pre_vote": False}))
    with pytest.raises(UsageError, match="up --store-option blockingSync=true"):
        check_supported(load("etcd-stalled-disk"), "proc", ClusterSpec())


@pytest.mark.slow
def test_the_verdict_names_the_settings_that_a_running_cluster_lacks():
    text = "{capstan: 1, cluster: {profile: kubernetes, options: {election: 5s}}, duration: 1s, checks: [converged]}"
    with capstan.Cluster.simulated(masters=1, workers=1) as cluster:
        gap = cluster.run(text).gaps[0]
    assert (gap.key, gap.facts) == ("settings-unapplied", {"settings": "profile: kubernetes, election: 5.0"})
    assert "settings-unapplied" not in [gap.key for gap in capstan.run(text, world="sim").gaps]
