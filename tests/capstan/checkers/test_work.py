"""A mechanism that a scenario names under `tests` must have had work in the time of the faults."""

from dataclasses import replace

import pytest

from capstan.checkers.registry import evaluate
from capstan.cli.main import main
from capstan.scenario.writer import dump
from cluster.base.errors import UsageError
from tests.capstan.controls.playing import load, play
from tests.capstan.controls.test_of_controllers import AGENT, BUDGET, NGINX, experiment

pytestmark = pytest.mark.slow
SCALE = "scale: {object: deployment/nginx, replicas: 3}"
STORE = {
    "cluster": {"profile": "fast", "only": "store", "masters": 3},
    "workload": {"type": "register", "at": "masters"},
    "duration": "4s",
}


def idle(text, *mechanisms):
    """Returns those of the mechanisms that make the verdict unknown if the scenario names them."""
    scenario = load(text)
    run, verdict = play(scenario, 0)
    assert verdict.outcome == "holds", verdict.reason
    verdicts = {
        name: evaluate(replace(run, meta=replace(run.meta, tests=(name,))), scenario.checks) for name in mechanisms
    }
    assert {(each.outcome, each.missing) for each in verdicts.values()} <= {("holds", ""), ("unknown", "work")}
    return [name for name, each in verdicts.items() if each.outcome == "unknown"]


@pytest.mark.parametrize(
    ("faults", "without_work"),
    [
        ("{poweroff: 'one of follower:store', for: 2s}", ["elections", "syncs", "quorums"]),
        ("{poweroff: 'leader:store', for: 2s}", ["syncs", "quorums"]),
        ("{poweroff: masters, for: 2s}", ["quorums", "catching-up"]),
        ("{kill: [store-0, store-1], for: 2s}, wait: 3s", ["syncs", "catching-up"]),
        ("{isolate: 'machine of leader:store', for: 2s}", ["syncs"]),
        ("moveLeader: store-0, wait: 1s, {kill: store-2, for: 2s}", ["elections", "syncs", "quorums"]),
        ("moveLeader: {}", ["syncs", "quorums", "catching-up"]),
    ],
)
def test_of_the_store(faults, without_work):
    text = experiment([], "store has a leader", f"[wait: 1s, {faults}]", "lost-writes", **STORE)
    assert idle(text, "elections", "syncs", "quorums", "catching-up") == without_work


@pytest.mark.parametrize(
    ("masters", "timeline", "without_work"),
    [
        (1, "poweroff: worker-1", ["pod-creation", "lease-takeover", "scheduler"]),
        (1, "kill: worker-1", ["pod-creation", "lease-takeover", "scheduler", "kubelet"]),
        (1, "kill: 'one of pods:app=nginx'", ["pod-creation", "lease-takeover", "scheduler"]),
        (1, "evict: 'one of pods:app=nginx'", ["lease-takeover"]),
        (1, "kill: 'leader:scheduler'", ["pod-creation", "lease-takeover", "scheduler", "kubelet"]),
        (3, "kill: 'leader:controller-manager'", ["pod-creation", "scheduler", "kubelet"]),
        (3, f"kill: 'leader:controller-manager', {SCALE}", []),
        (1, f"{SCALE}, wait: 1s, pause: scheduler-0", ["pod-creation", "lease-takeover", "scheduler", "kubelet"]),
        (
            1,
            f"{{pause: scheduler-0, for: 200ms}}, wait: 1s, {SCALE}",
            ["pod-creation", "lease-takeover", "scheduler", "kubelet"],
        ),
        (1, SCALE, ["lease-takeover"]),
    ],
)
def test_of_the_cluster(masters, timeline, without_work):
    timeline = f"[wait: 500ms, {timeline}, wait: 2s]"
    objects = [NGINX, BUDGET, AGENT]
    text = experiment(objects, "deployment nginx ready >= 2", timeline, "steady-state", masters, duration="2s")
    assert idle(text, "pod-creation", "lease-takeover", "scheduler", "kubelet") == without_work


FOLLOWER = experiment([], "store has a leader", "[wait: 1s, kill: 'one of follower:store']", "lost-writes", **STORE)


def test_every_entrance_says_which_mechanism_had_no_work(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.yaml").write_text(FOLLOWER + "tests: [fault-tolerance, elections]")
    for words in ("run a.yaml --out run --no-report", "check run", "run a.yaml --seeds 1"):
        assert main(words.split()) == 2
        assert "`tests` names elections, which had no work" in " ".join(capsys.readouterr().out.split())


def test_the_work_of_another_program_is_a_detail():
    scenario = load(FOLLOWER + "tests: [elections]")
    run, _ = play(scenario, 0)
    verdict = evaluate(replace(run, meta=replace(run.meta, engine="etcd")), scenario.checks)
    assert (verdict.outcome, [each.key for each in verdict.details]) == ("holds", ["mechanism-unseen"])


def test_the_names_are_written_again():
    assert load(dump(load(FOLLOWER + "tests: elections"))).tests == ("elections",)


@pytest.mark.fast
@pytest.mark.parametrize(
    ("words", "problem", "remedy"),
    [
        ("tests: [election]", "'election' is not possible", "elections"),
        ("tests: [scheduler]", "a store alone does not have scheduler", "syncs"),
        ("tests: [cluster-health]", "a mechanism of a federation", "members"),
        ("tests: [syncs]\ndisabled: [syncs]", "while it is `disabled`", "remove it"),
    ],
)
def test_a_mechanism_that_cannot_have_work_is_refused(words, problem, remedy):
    with pytest.raises(UsageError, match=problem) as raised:
        load(FOLLOWER + words)
    assert remedy in raised.value.remedy
