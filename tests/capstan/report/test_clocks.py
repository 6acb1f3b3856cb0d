"""Failover of pods: the lost node, its workloads, the measured times and the comparison with the prediction."""

from dataclasses import replace

import pytest

from capstan.checkers.failover.timeline import STEPS, FailoverStep
from capstan.report.diagrams.failover_clocks import compare_to_prediction, node_failovers, timing_of
from capstan.report.messages import match_messages
from tests.capstan.report.runs import cluster_run, store_run

pytestmark = pytest.mark.slow


def test_a_poweroff_of_a_worker_has_all_failover_steps() -> None:
    run = cluster_run()
    (clock,) = node_failovers(run, match_messages(run.records))
    assert clock.node == run.strikes[0].targets[0]
    assert clock.workload == "Service nginx"
    assert [step.name for step in clock.steps] == list(STEPS)
    assert [compare_to_prediction(step) for step in clock.steps] == ["as predicted"] * len(STEPS)
    assert clock.victims
    assert all(name.startswith("nginx-") for name in clock.victims)
    assert [name.rpartition("-")[0] for name in clock.staying] == ["log-agent"]
    assert clock.how == "the last renewal that reached an apiserver"
    assert run.strikes[0].since - 0.6 < clock.since <= run.strikes[0].since


@pytest.mark.fast
def test_without_messages_times_count_from_the_start_of_the_fault() -> None:
    (clock,) = node_failovers(cluster_run())
    assert clock.since == cluster_run().strikes[0].since
    assert clock.how.startswith("the start of the fault")


def test_a_run_without_timing_or_objects_has_no_failovers() -> None:
    run = cluster_run()
    assert node_failovers(replace(run, meta=replace(run.meta, timing={}))) == []
    assert node_failovers(replace(run, events=())) == []
    assert node_failovers(store_run()) == []


@pytest.mark.fast
def test_a_fault_too_short_for_notready_has_no_failover() -> None:
    run = cluster_run()
    brief = replace(run.strikes[0], until=run.strikes[0].since + 0.5)
    quiet = tuple(event for event in run.events if event.time < brief.since + 0.5)
    assert node_failovers(replace(run, strikes=(brief,), events=quiet)) == []


@pytest.mark.fast
def test_a_fault_of_another_component_has_no_failover() -> None:
    run = cluster_run()
    proxy = replace(run.strikes[0], action="kill", targets=("proxy-0",))
    assert node_failovers(replace(run, strikes=(proxy,))) == []


@pytest.mark.fast
@pytest.mark.parametrize(
    ("seconds", "text"),
    [
        (None, "not observed"),
        (1.0, "1.000 s earlier than predicted"),
        (2.5, "as predicted"),
        (4.2, "1.200 s later than predicted"),
    ],
)
def test_the_comparison_of_a_step_with_its_prediction(seconds: float | None, text: str) -> None:
    assert compare_to_prediction(FailoverStep("detected", seconds, (2.0, 3.0))) == text


@pytest.mark.fast
def test_unknown_fields_of_the_timing_are_ignored() -> None:
    run = cluster_run()
    newer = replace(run, meta=replace(run.meta, timing={**run.meta.timing, "from_the_future": 1.0}))
    assert timing_of(newer) == timing_of(run) is not None


@pytest.mark.fast
def test_a_step_is_missing_only_if_the_node_was_away_at_its_time() -> None:
    run = cluster_run()
    (whole,) = node_failovers(run)
    back = whole.since + whole.steps[STEPS.index("evicted")].seconds - 0.2
    run = replace(run, events=tuple(event for event in run.events if event.time < back))
    (short,) = node_failovers(replace(run, strikes=(replace(run.strikes[0], until=back),)))
    assert short.not_due == STEPS[3:]
    (long,) = node_failovers(replace(run, strikes=(replace(run.strikes[0], until=back + 60),)))
    assert (long.not_due, compare_to_prediction(long.steps[3])) == ((), "not observed")


@pytest.mark.fast
def test_the_failover_of_a_later_fault_is_not_that_of_an_earlier_one() -> None:
    run = cluster_run()
    since = run.strikes[0].since
    later = tuple(replace(e, time=e.time + 30) if e.time > since else e for e in run.events)
    assert node_failovers(replace(run, strikes=(replace(run.strikes[0], until=since + 0.5),), events=later)) == []
