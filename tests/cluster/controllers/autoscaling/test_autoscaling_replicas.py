"""How many pods a metric needs: tables of use, target, missing and unready pods."""

from typing import Any

import pytest

from cluster.controllers.autoscaling.replicas import (
    Look,
    MetricError,
    Sample,
    Tolerances,
    average,
    total,
    total_per_pod,
    utilization,
)
from cluster.controllers.plan import Object
from tests.cluster.controllers.objects import NOW, pod, stamp


def pods(ready: int, *, pending: int = 0, unready: int = 0, cpu: str = "100m") -> list[Object]:
    """Each started ten minutes ago and requests `cpu`."""
    made = [pod(f"ready-{i}", "n", ready=True) for i in range(ready)]
    made += [pod(f"unready-{i}", "n", ready=False) for i in range(unready)]
    made += [pod(f"pending-{i}") for i in range(pending)]
    for each in made:
        each["status"]["startTime"] = stamp(600)
        each["spec"]["containers"][0]["resources"] = {"requests": {"cpu": cpu, "memory": "1"}}
    return made


def look(current: int, found: list[Object], **values: Any) -> Look:
    return Look("default", current, found, values.get("tolerances", Tolerances()), NOW, 30.0, 300.0)


def used(*millis: int, name: str = "ready") -> dict[str, Sample]:
    return {f"{name}-{i}": Sample(value, NOW, 15.0) for i, value in enumerate(millis)}


def test_the_number_follows_the_ratio_of_use_and_target() -> None:
    for samples, expected in (((100, 100), 4), ((50, 50), 2), ((54, 54), 2), ((56, 56), 3), ((10, 10), 1), ((0, 0), 0)):
        found = utilization(look(2, pods(2)), used(*samples), "cpu", "", 50)
        assert (found.replicas, found.percent) == (expected, samples[0]), samples


@pytest.mark.parametrize(
    ("samples", "expected"),
    [
        ((20, 20), 4),  # (20 + 20 + 100 + 100) / 4 = 60 %: it would have to grow, so it stays
        ((0, 0), 4),  # 50 %: just at the target
        ((150, 150), 6),  # (150 + 150 + 0 + 0) / 4 = 75 %
        ((60, 60), 4),  # 30 %: it would have to shrink, so it stays
    ],
)
def test_pods_without_a_sample_never_help_a_change(samples: tuple[int, ...], expected: int) -> None:
    assert utilization(look(4, pods(4)), used(*samples), "cpu", "", 50).replicas == expected


def test_pods_that_are_not_ready_count_as_idle_when_the_workload_would_grow() -> None:
    assert utilization(look(3, pods(1, pending=2)), used(200), "cpu", "", 50).replicas == 4, "200 / 3 = 66 %"
    assert utilization(look(3, pods(1, pending=2)), used(10), "cpu", "", 50).replicas == 1, "they do not matter"
    assert utilization(look(2, pods(2)), used(200, 200), "cpu", "", 50).replicas == 8


def test_cpu_of_a_pod_that_has_just_started_does_not_count() -> None:
    found = pods(2)
    found[1]["status"]["startTime"] = stamp(20)
    found[1]["status"]["conditions"][0]["lastTransitionTime"] = stamp(10)
    assert utilization(look(2, found), used(50, 1000), "cpu", "", 50).replicas == 2
    assert utilization(look(2, found), used(500, 1500), "memory", "", 50).replicas == 4, "memory counts at once"


def test_the_window_after_which_a_started_pod_counts() -> None:
    found = pods(2)
    found[1]["status"]["startTime"] = stamp(60)
    found[1]["status"]["conditions"][0]["lastTransitionTime"] = stamp(40)
    assert utilization(look(2, found), used(50, 250), "cpu", "", 50).replicas == 6


@pytest.mark.parametrize(
    ("found", "samples", "container", "text"),
    [
        ([], {}, "", "no pods returned by selector while calculating replica count"),
        (pods(1), {}, "", "did not receive metrics for targeted pods (pods might be unready)"),
        ([pod("ready-0", "n", ready=True)], used(1), "", "missing request for cpu in container c of Pod ready-0"),
        (pods(1), used(1), "other", "container other not found in Pod ready-0"),
    ],
)
def test_why_a_metric_says_nothing(found: list[Object], samples: Any, container: str, text: str) -> None:
    for each in found:
        each["status"]["startTime"] = stamp(600)
    with pytest.raises(MetricError, match=text.replace("(", "\\(").replace(")", "\\)")):
        utilization(look(1, found), samples, "cpu", container, 50)


def test_a_value_for_each_pod() -> None:
    assert average(look(2, pods(2)), used(20_000, 40_000), "", 10_000).replicas == 6
    assert average(look(3, pods(3)), used(1_000, 1_000), "", 10_000).replicas == 2, "the third counts as 10"


def test_tolerances_differ_by_direction() -> None:
    strict = Tolerances(down=0.0, up=0.5)
    assert utilization(look(10, pods(10)), used(*[70] * 10), "cpu", "", 50).replicas == 14
    assert utilization(look(10, pods(10), tolerances=strict), used(*[70] * 10), "cpu", "", 50).replicas == 10
    assert utilization(look(10, pods(10), tolerances=strict), used(*[45] * 10), "cpu", "", 50).replicas == 9


def test_values_that_belong_to_no_pod() -> None:
    assert total(look(2, pods(2)), 60, 30).replicas == 4
    assert total(look(0, []), 61, 30).replicas == 3, "from zero the tolerance does not count"
    assert total(look(0, []), 0, 30).replicas == 0
    assert total_per_pod(look(2, pods(2)), 95, 10, 2).replicas == 10
    assert total_per_pod(look(0, []), 95, 10, 0).replicas == 10
    assert total_per_pod(look(9, pods(9)), 95, 10, 9).replicas == 9, "within the tolerance"
