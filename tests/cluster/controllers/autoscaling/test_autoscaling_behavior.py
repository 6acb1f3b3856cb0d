"""How fast an autoscaler may change the number of pods."""

from typing import Any

from cluster.api.schemas.defaults import default
from cluster.controllers.autoscaling.behavior import Bounds, Decision, History, decide, record_change
from tests.cluster.api.samples import create


def behavior(**rules: Any) -> dict[str, Any]:
    """With its defaults, as the apiserver stores it."""
    reference = {"kind": "Deployment", "name": "web", "apiVersion": "apps/v1"}
    spec = {"scaleTargetRef": reference, "maxReplicas": 5, "behavior": rules}
    return dict(default(create("HorizontalPodAutoscaler", spec=spec))["spec"]["behavior"])


def step(history: History, wanted: int, now: float, current: int, rules: Any = None, **bounds: int) -> Decision:
    limits = Bounds(current, bounds.get("least", 1), bounds.get("most", 100), 300.0)
    found = decide(history, rules, limits, wanted, now)
    if found.replicas != current:
        record_change(history, rules, found.replicas - current, now)
    return found


def test_the_highest_recommendation_of_five_minutes_counts() -> None:
    history = History()
    assert step(history, 8, 0.0, 8).able[0] == "ReadyForNewScale"
    held = step(history, 2, 15.0, 8)
    assert (held.replicas, held.able[0]) == (8, "ScaleDownStabilized")
    assert step(history, 3, 299.0, 8).replicas == 8
    assert step(history, 2, 301.0, 8).replicas == 3
    assert step(history, 2, 600.0, 3).replicas == 2


def test_a_step_at_most_doubles_the_pods_or_leads_to_four() -> None:
    for current, expected in ((1, 4), (2, 4), (5, 10)):
        found = step(History(), 50, 0.0, current)
        assert (found.replicas, found.limited[0], found.is_limited) == (expected, "ScaleUpLimit", True)


def test_minimum_and_maximum() -> None:
    assert step(History(), 50, 0.0, 8, most=10).limited[0] == "TooManyReplicas"
    few = step(History(), 0, 0.0, 3, least=2)
    assert (few.replicas, few.limited[0]) == (2, "TooFewReplicas")
    assert step(History(), 3, 0.0, 3).limited[0] == "DesiredWithinRange"


def test_policies_count_from_the_start_of_their_period() -> None:
    rules = behavior(scaleUp={"policies": [{"type": "Pods", "value": 2, "periodSeconds": 60}]})
    history = History()
    assert step(history, 20, 0.0, 4, rules).replicas == 6
    assert step(history, 20, 30.0, 6, rules).replicas == 6, "two were added in this minute"
    assert step(history, 20, 61.0, 6, rules).replicas == 8


def test_the_policy_that_allows_most_or_least_decides() -> None:
    policies = [
        {"type": "Pods", "value": 4, "periodSeconds": 15},
        {"type": "Percent", "value": 100, "periodSeconds": 15},
    ]
    for select, expected in (("Max", 20), ("Min", 14), ("Disabled", 10)):
        rules = behavior(scaleUp={"policies": policies, "selectPolicy": select})
        assert step(History(), 50, 0.0, 10, rules).replicas == expected
    down = {"stabilizationWindowSeconds": 0, "policies": policies[:1]}
    for select, expected in (("Max", 6), ("Disabled", 10)):
        assert step(History(), 1, 0.0, 10, behavior(scaleDown={**down, "selectPolicy": select})).replicas == expected


def test_a_window_may_hold_back_growth_too() -> None:
    rules = behavior(scaleUp={"stabilizationWindowSeconds": 60})
    history = History()
    assert step(history, 2, 0.0, 2, rules).replicas == 2
    held = step(history, 6, 15.0, 2, rules)
    assert (held.replicas, held.able[0]) == (2, "ScaleUpStabilized")
    assert step(history, 6, 61.0, 2, rules).replicas == 6
