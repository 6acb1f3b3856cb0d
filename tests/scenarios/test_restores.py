"""A restore under running kubelets has the effects that were measured on etcd 3.5.16 and Kubernetes 1.34.3."""

from pathlib import Path

import pytest

from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.execution.runner import simulate
from capstan.scenario.reader import read
from capstan.why.explainer import Explainer
from capstan.why.loading import evidence_of_run
from cluster.base.errors import UsageError
from tests.capstan.checkers.test_every_check import OPTIONS
from tests.scenarios.test_shipped_scenarios import load

pytestmark = pytest.mark.slow

BECAUSE = "because the store was restored from a backup."
NGINX = """cluster: {profile: fast, masters: 1, workers: 1, objects: [deployment-nginx.yaml]}
steadyState: {conditions: [deployment nginx is rolled out], after: 60s}"""
STORE = "cluster: {profile: fast, only: store, masters: 3}\nworkloads: [{type: register, rate: 40, keys: 20}]"
SCALE = "scale: {object: deployment/nginx, replicas: 3}"
RAFT = ("one-leader-per-term", "term-never-back", "commit-never-back", "leader-completeness", "converged")


def played(head, *entries, seed=0):
    timeline = "".join(f"- {{{entry}}}\n" for entry in entries)
    text = f"capstan: 1\nname: x\ntitle: x\n{head}\ntimeline:\n{timeline}checks: [faults-hit]\n"
    return simulate(read(text, "x.yaml", Path("scenarios"), CHECKS), seed)


def assert_went_well(run):
    assert run.meta.complete, run.meta.problem
    assert [moment.text for moment in run.moments if moment.outcome in ("violated", "unknown")] == []


def has_written_since_restore(run):
    later = [each for each in run.operations if each.start > run.strikes[-1].until]
    return any((each.kind, each.outcome) == ("write", "ok") for each in later)


def outcomes(run, *checks):
    return [result.finding.outcome for result in evaluate(run, [*map(ManualCheckRequest, checks)]).results]


def test_why_names_the_restore_for_the_forgotten_pod_and_for_the_unseen_deployment(seed):
    run = simulate(load("store-restored"), seed)
    explainer = Explainer(evidence_of_run(run))
    pod, deployment = explainer.explain("pod/late"), explainer.explain("deployment/nginx")
    assert pod.headline.startswith("late still runs on worker-")
    assert "the caches are ahead of it" in deployment.headline
    for answer in (pod, deployment):
        assert answer.headline.endswith(BECAUSE)
        assert [root.fault for root in answer.roots] == [run.strikes[0].id]
    assert not explainer.blocked_hosts(), (
        "clients that are ahead must not make an apiserver leave its member, and so lag"
    )
    assert explainer.explain("pod/late", at=run.strikes[0].since - 1).headline.startswith("All is as wanted")


@pytest.mark.fast(seed=0)
def test_why_knows_that_a_raised_revision_has_stopped_the_pod(seed):
    explainer = Explainer(evidence_of_run(simulate(load("store-restored-bumped"), seed)))
    assert explainer.explain("pod/late").headline == f"late is gone from the store {BECAUSE}"
    assert explainer.explain("deployment/nginx").headline.startswith("All is as wanted")


@pytest.mark.fast(restarted="kubelet-0")
@pytest.mark.parametrize(("restarted", "runs"), [("kubelet-0", True), ("'apiserver-0, kubelet-0'", False)])
def test_a_restarted_kubelet_stops_a_forgotten_pod_unless_its_apiserver_is_ahead(restarted, runs):
    lose = (SCALE, "await: deployment nginx ready = 3, within: 20s", "wait: 20s")
    run = played(NGINX, "backup: {}", *lose, "restore: {bumpRevision: 0}", f"restart: {restarted}", "wait: 8s")
    explainer = Explainer(evidence_of_run(run))
    said = [explainer.explain(subject).headline for subject in explainer.subjects() if subject.startswith("Pod/")]
    [of_lost_pod] = [headline for headline in said if headline.endswith(BECAUSE)]
    assert ("still runs" in of_lost_pod) == runs
    assert outcomes(run, "forgotten-pods-stop") == ["violated" if runs else "ok"]


@pytest.mark.fast
def test_a_pod_that_was_replaced_after_the_backup_is_the_old_one_again():
    head = NGINX.replace("deployment-nginx", "statefulset-web").replace("deployment nginx", "statefulset web")
    run = played(head, "backup: {}", "delete: {kind: Pod, name: web-0}", "wait: 8s", "restore: {}", "wait: 8s")
    assert Explainer(evidence_of_run(run)).explain("pod/web-0").headline.startswith("web-0 is in the store again")


def test_controllers_take_the_older_versions_that_a_raised_revision_brings_back(seed):
    run = played(
        NGINX,
        *("backup: b", SCALE, "await: deployment nginx ready = 3, within: 20s", "restore: b", "wait: 5s"),
        *("delete: {kind: Pod, labels: app=nginx}", "wait: 10s", "await: pods app=nginx = 2, within: 1s"),
        seed=seed,
    )
    assert_went_well(run)
    assert outcomes(run, "forgotten-pods-stop", "pods-bounded") == ["ok", "unknown"]


def test_a_second_restore_with_the_default_mends_a_plain_one_and_rises_above_a_raised_one(seed):
    lose = (SCALE, "await: deployment nginx ready = 3, within: 20s", "wait: 10s")
    mended = ("restore: b", "await: pods app=nginx = 2, within: 20s", "wait: 3s")
    plain = ("restore: {bumpRevision: 0, backup: b}", "await: pods app=nginx = 2, within: 3s, expect: never")
    run = played(NGINX, "backup: b", *lose, *plain, *mended, *lose, *mended, seed=seed)
    assert_went_well(run)
    firsts = [fault.args["firstRevision"] - fault.args["backupRevision"] for fault in run.strikes]
    assert firsts == [0, 10**9, 2 * 10**9]


def test_the_default_bump_never_begins_at_the_revision_that_watches_ask_for_next():
    head = "cluster: {profile: fast, only: store, masters: 1}"
    run = played(
        head, "backup: a", "wait: 1s", "restore: {backup: a, bumpRevision: 999999999}", "wait: 1s", "restore: a"
    )
    assert run.strikes[1].args["firstRevision"] > run.strikes[1].args["replacedRevision"] + 1


def test_a_client_whose_list_is_ahead_of_the_store_takes_the_latest_state(seed):
    """After a long silence a reflector lists. client-go then repeats a list that is too new without its revision."""
    run = played(
        NGINX,
        *("backup: b", SCALE, "await: deployment nginx ready = 3, within: 20s", "wait: 90s"),
        *("partition: 'kubelet-0 | apiserver-0', name: cut", "restore: {bumpRevision: 0, backup: b}"),
        *("restart: apiserver-0", "wait: 8s", "heal: cut", "wait: 12s"),
        seed=seed,
    )
    plain = run.strikes[1].args
    assert max(moment.revision for moment in run.moments[-2:]) < plain["replacedRevision"], "it has not caught up"
    assert evaluate(run, [ManualCheckRequest("forgotten-pods-stop", {"within": "20s"})]).outcome == "holds"


@pytest.mark.parametrize("bump", [0, 1000])
def test_acknowledged_writes_are_lost_while_raft_keeps_its_rules(bump, seed):
    restore = f"restore: {{bumpRevision: {bump}}}"
    run = played(STORE, "wait: 1s", "backup: {}", "wait: 3s", restore, "wait: 2s", seed=seed)
    assert_went_well(run)
    assert outcomes(run, "linearizable", *RAFT) == ["violated", *["ok"] * len(RAFT)]
    assert has_written_since_restore(run)


def test_every_check_can_judge_a_run_whose_revisions_go_back():
    run = played(
        NGINX + "\nworkloads: [{type: register, rate: 5}, {type: watch}, {type: objects, rate: 5}]",
        *("backup: b", SCALE, "wait: 3s", "restore: {backup: b, bumpRevision: 0}", "restart: apiserver-0", "wait: 6s"),
    )
    plain = [name for name in CHECKS if name not in OPTIONS]
    found = dict(zip(plain, outcomes(run, *plain), strict=True))
    of_objects = [name for name in plain if "events" in CHECKS[name].looks_at and CHECKS[name].needs.kinds is not None]
    assert {found[name] for name in of_objects} == {"unknown"}
    assert found["forgotten-pods-stop"] == "violated"


def test_a_store_that_has_lost_every_disk_serves_its_old_clients_again(seed):
    elections = ["moveLeader: {}", "wait: 300ms"] * 3
    lose = ("kill: members, disk: wipe, for: 200ms", "wait: 1s")
    run = played(STORE, "wait: 1s", "backup: {}", *elections, *lose, "restore: {}", "wait: 2s", seed=seed)
    assert has_written_since_restore(run)


def test_a_member_that_a_fault_holds_down_gets_the_backup_and_stays_down():
    run = played(STORE, "backup: {}", "kill: store-2, for: 3s", "wait: 1s", "restore: {}", "wait: 4s")
    boots = [record[0] for record in run.records if record[4] == "boot" and record[2] == "store-2"]
    assert boots[1:] == [pytest.approx(run.strikes[0].until, abs=0.01)]
    assert outcomes(run, "converged") == ["ok"]


def test_a_restore_without_its_backup_stops_no_member():
    run = played(STORE, "restore: nightly", "wait: 100ms")
    assert "put `backup: nightly` before this entry" in run.strikes[0].error
    assert [record for record in run.records if record[4] == "crash"] == []


@pytest.mark.parametrize(
    ("head", "other", "words"),
    [
        ("cluster: {profile: fast, only: store, engine: eventual}", "wait: 1s", "engine eventual"),
        (STORE, "loseDisk: store-1, for: 1s", "cannot follow them through a restore"),
    ],
)
def test_what_cannot_be_restored_is_refused_before_the_run(head, other, words):
    with pytest.raises(UsageError, match=words):
        played(head, "backup: {}", other, "restore: {}")


def test_a_raised_revision_hides_no_lost_write_whose_key_was_written_again():
    head = "cluster: {profile: fast, only: store}\nworkloads: [{type: register, keys: 2}]"
    run = played(head, "backup: b, at: 1s", "restore: b, at: 3s", "wait: 3s")
    assert outcomes(run, "lost-writes") == ["violated"]
    writes = (n for n, each in enumerate(run.operations) if (each.kind, each.outcome) == ("write", "ok"))
    lost = next(number for number in writes if run.operations[number].start > run.strikes[-1].since - 1)
    assert Explainer(evidence_of_run(run)).explain(f"op/{lost}").headline.endswith(f"was lost {BECAUSE}")
