"""A run shows nothing if more was lost in it than its fault has struck."""

from types import SimpleNamespace

import pytest

from capstan.history.run import ObjectEvent
from capstan.survival.trials.observation import _lost_by_chance, _unsteady


def change(name, ready):
    status = {"conditions": [{"type": "Ready", "status": "True" if ready else "Unknown"}]}
    return ObjectEvent(0.0, "Node", "MODIFIED", {"metadata": {"name": name}, "status": status})


@pytest.mark.parametrize(
    ("changes", "named"),
    [
        ([("a", True), ("b", True), ("a", False)], ""),
        ([("a", True), ("b", False), ("b", True), ("a", False)], ""),
        ([("a", True), ("b", True), ("a", False), ("b", False)], "b"),
    ],
)
def test_a_node_that_is_lost_beside_the_struck_one_is_a_problem(changes, named):
    run = SimpleNamespace(meta=SimpleNamespace(profile="fast"), events=[change(*each) for each in changes])
    assert _lost_by_chance(run, frozenset({"a"})).partition(" ")[0] == named


@pytest.mark.parametrize("kind", ["Deployment", "ReplicationController"])
def test_a_workload_that_could_create_no_pod_has_not_started(kind):
    workload = {"metadata": {"namespace": "default", "name": "web"}, "spec": {"replicas": 1}}
    run = SimpleNamespace(meta=SimpleNamespace(phases=["steady"]), events=[ObjectEvent(0.0, kind, "ADDED", workload)])
    assert list(_unsteady(run)) == [(kind, "default", "web")]
