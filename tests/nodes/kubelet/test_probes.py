"""Probes: thresholds against a simple model that counts over all results, and when the next one is due."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from capstan.checkers.registry import CHECKS
from capstan.execution.runner import simulate
from capstan.scenario.reader import read
from nodes.kubelet.probes import ProbeSpec, Purpose, begin, health, parse_probes, runnable, with_address

HTTP = {"httpGet": {"path": "/", "port": 80}}


def twin(results: list[bool], successes: int, failures: int) -> bool | None:
    """The outcome, by counting back from every result."""
    outcome: bool | None = None
    for end in range(1, len(results) + 1):
        past = results[:end]
        if len(past) >= successes and all(past[-successes:]):
            outcome = True
        elif len(past) >= failures and not any(past[-failures:]):
            outcome = False
    return outcome


@given(st.lists(st.booleans(), max_size=30), st.integers(1, 4), st.integers(1, 4))
def test_the_outcome_equals_that_of_counting(results: list[bool], successes: int, failures: int) -> None:
    spec = ProbeSpec("readiness", HTTP, success_threshold=successes, failure_threshold=failures)
    track, now = begin(spec, 0.0, 0.0), 0.0
    for ok in results:
        now = track.due
        track = track.observe(ok, now)
    assert track.outcome == twin(results, successes, failures)


@given(st.lists(st.floats(0, 40), min_size=1, max_size=20), st.floats(0.1, 10))
def test_a_probe_is_due_at_the_first_tick_after_the_last_one_began(lags: list[float], period: float) -> None:
    track = begin(ProbeSpec("liveness", HTTP, period=period), 5.0, 5.0)
    for lag in lags:
        began = track.due + lag
        track = track.observe(True, began)
        assert -1e-9 < track.due - began < period + 1e-9
        ticks = (track.due - 5.0) / period
        assert ticks == pytest.approx(round(ticks))


def test_the_initial_delay_counts_from_the_start_of_the_container() -> None:
    spec = ProbeSpec("readiness", HTTP, initial_delay=5.0)
    assert begin(spec, 100.0, 100.0).due == 105.0
    assert begin(spec, 100.0, 300.0).due == 300.0  # an adopted container


def test_defaults_are_those_of_kubernetes() -> None:
    found = parse_probes({"livenessProbe": {"tcpSocket": {"port": 1}, "successThreshold": 7}, "readinessProbe": {}})
    assert found == {"liveness": ProbeSpec("liveness", {"tcpSocket": {"port": 1}}, 0.0, 10.0, 1.0, 1, 3)}


ALL: tuple[Purpose, ...] = ("startup", "readiness", "liveness")


def test_startup_holds_back_the_others() -> None:
    """Kubernetes: "All other probes are disabled if a startup probe is provided, until it succeeds"."""
    specs = {purpose: ProbeSpec(purpose, HTTP) for purpose in ALL}
    assert runnable(specs, {}) == ("startup",)
    assert runnable(specs, {"startup": True}) == ("readiness", "liveness")
    assert runnable(specs, {"startup": False}) == ()
    assert not health(specs, {"readiness": True}).started


@pytest.mark.parametrize(
    ("outcomes", "started", "ready", "alive"),
    [
        ({}, True, False, True),
        ({"readiness": True}, True, True, True),
        ({"readiness": False}, True, False, True),
        ({"readiness": True, "liveness": False}, True, True, False),
    ],
)
def test_before_any_result_readiness_has_failed_and_liveness_passed(
    outcomes: dict[Purpose, bool | None], started: bool, ready: bool, alive: bool
) -> None:
    specs: dict[Purpose, ProbeSpec] = {p: ProbeSpec(p, HTTP) for p in ALL if p != "startup"}
    found = health(specs, outcomes)
    assert (found.started, found.ready, found.alive) == (started, ready, alive)


def test_named_ports_are_looked_up() -> None:
    container = {"ports": [{"name": "web", "containerPort": 8080}]}
    found = with_address({"httpGet": {"port": "web", "path": "/ok"}}, container, "127.77.16.1")
    assert found == {"httpGet": {"port": 8080, "path": "/ok", "host": "127.77.16.1"}}
    with pytest.raises(ValueError, match="no port named 'other'"):
        with_address({"tcpSocket": {"port": "other"}}, container, "127.77.16.1")


@pytest.mark.slow
@pytest.mark.parametrize(("period", "timeout"), [(1, 1), (2, 3)])
@pytest.mark.parametrize("profile", ["fast", "kubernetes"])
def test_probes_that_outlast_their_period_follow_each_other_at_once(profile: str, period: int, timeout: int) -> None:
    probe = f"{{httpGet: {{port: 80}}, periodSeconds: {period}, timeoutSeconds: {timeout}, failureThreshold: 3}}"
    text = f"""
capstan: 1
cluster:
  masters: 1
  workers: 1
  profile: {profile}
  objects:
  - apiVersion: v1
    kind: Pod
    metadata: {{name: web}}
    spec: {{containers: [{{name: web, image: nginx, readinessProbe: {probe}}}]}}
steadyState: [pod web is Ready]
settle: 0s
checks: [faults-hit]
timeline:
- wait: 3500ms
- pause: pod:web
- await: pod web is not Ready
"""
    run = simulate(read(text, "s.yaml", None, CHECKS), 1)
    (unready,) = (moment for moment in run.moments if moment.role == "await")
    assert 3 * timeout <= unready.time - run.strikes[0].since <= 3 * timeout + period + 0.1


def test_how_a_probe_fails_changes_only_with_a_message_that_repeats() -> None:
    track, failures = begin(ProbeSpec("readiness", HTTP, success_threshold=2), 0.0, 0.0), []
    for message in ("refused", "at 12:01", "at 12:02", "404", "404", "", "404", "", ""):
        track = track.observe(not message, track.due, message)
        failures.append(track.failure)
    assert failures == [*["refused"] * 4, *["404"] * 4, None]
