"""What a verdict of `check-operator` rests on: writes that arrive, and time for the starts that the check causes."""

import asyncio
import os
from types import SimpleNamespace

import pytest

from capstan.testing.stale_cache import command
from capstan.testing.stale_cache import trial as trials
from capstan.testing.stale_cache.clock import IdleClock, load_of
from capstan.testing.stale_cache.proxy import Watch
from capstan.testing.stale_cache.refusals import Attempt, Refusals, name_in
from capstan.testing.stale_cache.steps import Step, read_steps
from capstan.testing.stale_cache.trial import Options, Stopped, Trial
from cluster.base.errors import UsageError
from cluster.sim import SimWorld


@pytest.mark.parametrize(
    ("answers", "never"),
    [
        ([("POST", "a", 415)], ["POST"]),
        ([("POST", "a", 201), ("POST", "b", 422)], ["POST"]),
        ([("PUT", "a", 409), ("PUT", "a", 409)], ["PUT"]),
        ([("PUT", "a", 409), ("PUT", "a", 200)], []),
        ([("PATCH", "a", 404), ("POST", "a", 201)], []),
        ([("POST", "a", 201), ("PATCH", "a", 415)], ["PATCH"]),
        ([("POST", "a", 201), ("PUT", "a", 422), ("DELETE", "a", 200), ("POST", "a", 201)], []),
        ([("POST", "a", 409), ("DELETE", "b", 404)], []),
    ],
)
def test_a_refusal_counts_if_nothing_made_up_for_it(answers, never):
    refusals = Refusals()
    for method, name, status in answers:
        refusals.note(Attempt(method, "secrets", name), status, b'{"message": "no"}')
    assert [method for method, _ in refusals.never_succeeded()] == never
    assert refusals.sentences()[0].endswith(": no")


@pytest.mark.parametrize("body", [b"", b"k8s\x00\xff", b"[]", b'{"metadata": 3}', b'{"metadata": {}}'])
def test_a_body_without_a_name(body):
    assert name_in(body) == ""


def test_a_second_expect_does_not_replace_the_first(tmp_path):
    step = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"
    (tmp_path / "steps.yaml").write_text(f"{step}\n---\nexpect: {{a: 1}}\n---\nexpect: {{b: 1}}")
    with pytest.raises(UsageError, match="a second `expect`"):
        read_steps(tmp_path / "steps.yaml")


def test_what_a_step_expects_is_demanded_under_a_fault_too(tmp_path):
    async def get(*_):
        return {"status": {"phase": "Pending"}}

    async def nothing(*_):
        return ()

    same = SimpleNamespace(differences=lambda step, state: [], spared=lambda present, step: [])
    trial = Trial(
        SimpleNamespace(client=SimpleNamespace(get=get), folder=tmp_path), [], tmp_path / "log", Options(), same
    )
    trial._state = trial._place = nothing
    (tmp_path / "log").touch()
    with SimWorld(0) as world:
        assert "lacks" in world.run(trial.lacking(Step("here", {}, expect={"status": {"phase": "Running"}})))[0]
        assert world.run(trial.lacking(Step("here", {}, expect={"status": {"phase": "Pending"}}))) == []


def slow_trial(monkeypatch, tmp_path, start_seconds):
    """Its operator opens a watch after so many seconds, and is then killed by the check, six times."""
    trial = Trial(SimpleNamespace(client=None, folder=tmp_path), [], tmp_path / "log", Options(within=60))

    def watch():
        trial.proxy.watches.append(Watch("configmaps", ("", "", "")))
        asyncio.get_running_loop().call_later(1, crash)

    def crash():
        if trial.crashes < 6:
            trial.crashes += 1
            trial.kill()

    def start(*_):
        asyncio.get_running_loop().call_later(start_seconds, watch)
        return SimpleNamespace(ending=lambda: "", kill=lambda: None, pids=list)

    monkeypatch.setattr(command, "ProcessGroup", start)
    monkeypatch.setattr(trials, "tail", lambda log: [])
    return trial


@pytest.mark.parametrize(("start_seconds", "done", "took"), [(15, True, 96), (1000, False, 120)])
def test_starts_do_not_use_up_the_time_of_a_step(monkeypatch, tmp_path, start_seconds, done, took):
    trial = slow_trial(monkeypatch, tmp_path, start_seconds)
    with SimWorld(0) as world:
        assert world.run(trial.until(lambda: trial.crashes == 6)) is done
        assert world.time() == pytest.approx(took, abs=2)


def test_an_operator_that_never_watches_has_one_time_limit(monkeypatch, tmp_path):
    with SimWorld(0) as world:
        with pytest.raises(Stopped, match="opened no watch"):
            world.run(slow_trial(monkeypatch, tmp_path, 1000).wait_watching())
        assert world.time() == pytest.approx(60, abs=1)


@pytest.mark.parametrize(
    ("apart", "busy", "share", "counted"),
    [(0.05, False, 0, 5), (0.05, True, 0, 0.1), (0.05, True, 1, 5), (0.05, True, 0.2, 1), (10, False, 0, 5)],
    ids=["idle", "waiting for a core", "computing", "computing on a fifth of a core", "the check stands still"],
)
def test_the_clock_counts_only_the_time_that_the_operator_could_use(apart, busy, share, counted):
    clock = IdleClock()
    for sample in range(1, 101):
        clock.sample(sample * apart, busy, sample * apart * share)
    assert clock.now == pytest.approx(counted)


def test_a_process_that_runs_is_busy_and_one_that_is_gone_is_not():
    assert (load_of([0, os.getpid()]).busy, load_of([0]).busy) == (True, False)
