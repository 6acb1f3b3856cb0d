"""`rollout status`, `wait`, a run and `doctor` give the answers of `why`, and none in a round of the gym."""

import pytest

import capstan
from tests.proc.harness import running

pytestmark = pytest.mark.proc
MISPLACED = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: c, image: nginx}], nodeSelector: {disk: none}}
"""
AWAIT = """
capstan: 1
timeline:
- apply: NAME.yaml
- await: event FailedScheduling was seen
- {await: deployment NAME is rolled out, within: 100ms}
duration: 1s
settle: 0s
checks: [steady-state]
"""


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    with running(tmp_path_factory.mktemp("explainer")) as shell:
        shell.run("apply", "-f", shell.file("web.yaml", MISPLACED))
        shell.shows("FailedScheduling", "get", "events")
        yield shell


def rollout(shell):
    return shell.attempt("rollout", "status", "deployment/web", "--timeout", "100ms")


def test_a_rollout_that_times_out_or_fails_ends_with_the_answer(shell):
    answer, done = shell.data("why", "deployment/web"), rollout(shell)
    assert [root["kind"] for root in answer["roots"]] == ["manifest"]
    assert done.status == 1
    assert done.out == 'Waiting for deployment "web" rollout to finish: 0 of 1 updated replicas are available...\n'
    assert done.error.splitlines()[:2] == [
        "error: deployment.apps/web: timed out: not finished within 0.1 s",
        f"Why: {answer['headline']}",
    ]
    impatient = MISPLACED.replace("spec:\n", "spec:\n  progressDeadlineSeconds: 1\n", 1)
    shell.run("apply", "-f", shell.file("web.yaml", impatient))
    failed = shell.attempt("rollout", "status", "deployment/web")
    error, why, *_ = failed.error.splitlines()
    assert (failed.status, "exceeded its progress deadline" in error, "disk=none" in why) == (1, True, True)


def test_a_round_of_the_gym_hides_the_answers(shell):
    def failures(name):
        with capstan.Cluster.connect(directory=shell.folder) as cluster, pytest.raises(AssertionError) as waited:
            cluster.wait("deployment web is rolled out", within=0.1)
        # A run has only the reasons of its own time, so it brings its own workload.
        shell.file(f"{name}.yaml", MISPLACED.replace("web", name))
        run = shell.attempt(
            "run", shell.file("await.yaml", AWAIT.replace("NAME", name)), "--cluster", "dev", "--no-report"
        )
        return [rollout(shell).error, str(waited.value), run.text]

    assert ["disk=none" in text for text in failures("before")] == [True, True, True]
    (shell.home / "gym.json").touch()
    try:
        hidden = failures("during")
        assert [text for text in hidden if "Why: " in text or "disk=none" in text] == []
        assert "What was seen" in hidden[-1]
    finally:
        (shell.home / "gym.json").unlink()


def test_doctor_says_why_the_store_has_no_leader(shell):
    def finding():
        (found,) = (each for each in shell.data("doctor", status=1)["findings"] if each["area"] == "store")
        return found

    shell.run("kill", "store-0")
    assert finding()["why"] == shell.data("why", "leader:store")["headline"]
    assert f"\n  why: {finding()['why']}\n" in shell.run("doctor", status=1)
    (shell.home / "gym.json").touch()
    try:
        assert "why" not in finding()
    finally:
        (shell.home / "gym.json").unlink()
