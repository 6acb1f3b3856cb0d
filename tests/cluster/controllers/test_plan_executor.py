"""Executing plans: order, batches, failures, preconditions within one plan, live reads."""

import asyncio
from typing import Any, cast

import pytest

from cluster.api.kinds import KINDS
from cluster.base.errors import StatusError
from cluster.client.cache import Cache, Scope
from cluster.controllers.plan import Action, Create, Delete, Emit, Object, Patch, Plan, Purge, Update, Verify
from cluster.controllers.plan_executor import PlanExecutor, PlanFailed, batch_actions
from tests.cluster.controllers.fake_apiserver import FakeApiserver
from tests.cluster.controllers.objects import make, node, pod, workload


class Setup:
    """An executor with a fake apiserver and a cache."""

    def __init__(self, *objects: Object) -> None:
        self.server = FakeApiserver()
        self.cache = Cache()
        for kind in KINDS:
            self.cache.track(kind, Scope())
        for obj in objects:
            self.cache.record_write(self.server.add(obj))
        self.executor = PlanExecutor(cast(Any, self.server), self.cache, self.server)

    def execute(self, *actions: Action) -> PlanFailed | None:
        """The failure, if there is one."""
        try:
            asyncio.run(self.executor.execute(Plan(actions)))
        except PlanFailed as stopped:
            return stopped
        return None


def test_creates_are_sent_in_batches_that_double() -> None:
    actions: list[Action] = [Create(pod(f"p{i}")) for i in range(9)]
    actions.append(Update(workload("ReplicaSet"), "status"))
    actions += [Delete("Pod", "default", f"p{i}") for i in range(3)]
    assert [len(batch) for batch in batch_actions(actions)] == [1, 2, 4, 2, 1, 1, 2]


def test_an_update_that_differs_only_in_empty_values_is_not_sent() -> None:
    setup = Setup(workload("ReplicaSet"))
    (stored,) = setup.server.all("ReplicaSet")
    setup.server.broken = [StatusError("Forbidden", "it was sent")]
    assert setup.execute(Update({**stored, "spec": {**stored["spec"], "minReadySeconds": 0}})) is None
    assert setup.execute(Update({**stored, "spec": {**stored["spec"], "minReadySeconds": 1}})) is not None


def test_events_follow_their_action() -> None:
    setup = Setup()
    actions: list[Action] = []
    for i in range(4):
        actions += [Create(pod(f"p{i}")), Emit(workload("ReplicaSet"), "Normal", "SuccessfulCreate", f"p{i}")]
    setup.server.broken = []
    assert setup.execute(*actions) is None
    assert [message for _, message in setup.server.events] == ["p0", "p1", "p2", "p3"]


def test_a_rejected_write_stops_the_plan_after_its_batch() -> None:
    setup = Setup()
    refusal = StatusError("Forbidden", "exceeded quota")
    setup.server.broken = [refusal]
    event = Emit(workload("ReplicaSet"), "Normal", "SuccessfulCreate", "no")
    stopped = setup.execute(Create(pod("a")), event, *(Create(pod(f"p{i}")) for i in range(9)))
    assert stopped is not None
    assert (stopped.error, stopped.failure.verb, stopped.failure.kind) == (refusal, "create", "Pod")
    assert setup.server.all("Pod") == []
    assert setup.server.events == []


def owned(name: str, uid: str) -> Object:
    made = pod(name)
    reference = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": uid, "controller": True}
    made["metadata"]["ownerReferences"] = [reference]
    return made


@pytest.mark.parametrize("reason", ["InternalError", "Timeout"])
def test_after_a_create_with_unknown_outcome_the_object_is_read(reason: str) -> None:
    """The scenario api-errors: a ReplicaSet of 5 had 6 pods, because a create that was answered 500 had been done."""
    setup = Setup()
    setup.server.broken = [StatusError(reason, "unknown outcome")]
    assert setup.execute(Create(owned("a", "mine"))) is None, "it is there"
    assert [o["metadata"]["name"] for o in setup.cache.list("Pod")] == ["a"]
    setup.server.broken = [StatusError("Forbidden", "no")]
    stopped = setup.execute(Create(owned("b", "mine")))
    assert stopped is not None
    assert stopped.error is not None
    assert stopped.error.reason == "Forbidden", "what certainly did not happen is not looked for"


def test_responses_are_in_the_cache_at_once() -> None:
    setup = Setup(pod("old"))
    assert setup.execute(Create(pod("new")), Delete("Pod", "default", "old", uid="pod-old")) is None
    assert [o["metadata"]["name"] for o in setup.cache.list("Pod")] == ["new"]


def test_deleting_a_missing_object_succeeds() -> None:
    assert Setup().execute(Delete("Pod", "default", "p", uid="u")) is None


def test_another_of_the_same_name_is_not_deleted() -> None:
    setup = Setup(pod("p"))
    stopped = setup.execute(Delete("Pod", "default", "p", uid="earlier"))
    assert stopped is not None
    assert stopped.failure.reason == "Conflict"
    assert len(setup.server.all("Pod")) == 1


def test_a_plan_does_not_conflict_with_itself() -> None:
    setup = Setup(node("n"))
    seen = setup.cache.get("Node", "", "n")
    assert seen is not None
    stamp = {"metadata": {"resourceVersion": seen["metadata"]["resourceVersion"]}}
    taint = Patch("Node", "", "n", {**stamp, "spec": {"taints": [{"key": "k", "effect": "NoSchedule"}]}})
    assert setup.execute(Update({**seen, "status": {"x": 1}}, "status"), taint) is None
    assert setup.server.read("Node", "", "n")["spec"]["taints"]
    assert setup.server.read("Node", "", "n")["status"] == {"x": 1}


def test_a_plan_conflicts_with_other_writers() -> None:
    setup = Setup(node("n"))
    seen = setup.cache.get("Node", "", "n")
    assert seen is not None
    setup.server.merge(("Node", "", "n"), {"metadata": {"labels": {"by": "another"}}})
    stopped = setup.execute(Update({**seen, "status": {"x": 1}}, "status"))
    assert stopped is not None
    assert stopped.failure.reason == "Conflict"


def test_verify() -> None:
    setup = Setup(workload("ReplicaSet"))
    place = ("ReplicaSet", "default", "web")
    revision = setup.server.read(*place)["metadata"]["resourceVersion"]
    ok = [
        Verify(*place, "alive", uid="replicaset-web"),
        Verify(*place, "gone", uid="earlier"),
        Verify(*place, "unchanged", resource_version=revision),
        Verify("ReplicaSet", "default", "none", "gone", uid="u"),
        Verify("ReplicaSet", "default", "none", "unchanged"),
    ]
    not_ok = [
        Verify(*place, "alive", uid="earlier"),
        Verify(*place, "gone", uid="replicaset-web"),
        Verify(*place, "unchanged", resource_version="0"),
        Verify(*place, "unchanged"),
        Verify("ReplicaSet", "default", "none", "alive", uid="u"),
    ]
    for verify in ok:
        assert setup.execute(verify, Create(make("ConfigMap", f"c{ok.index(verify)}"))) is None
    for verify in not_ok:
        stopped = setup.execute(verify, Create(pod("never")))
        assert stopped is not None
        assert stopped.error is None
    assert setup.server.all("Pod") == []


def test_verify_updates_the_cache() -> None:
    setup = Setup()
    setup.server.add(workload("ReplicaSet"))
    setup.execute(Verify("ReplicaSet", "default", "web", "gone", uid="replicaset-web"))
    assert setup.cache.get("ReplicaSet", "default", "web") is not None


def test_a_plan_continues_after_purge_only_if_the_namespace_was_empty() -> None:
    setup = Setup(pod("p", "n", ready=True))
    last = Create(make("ConfigMap", "done"))
    stopped = setup.execute(Purge("default"), last)
    assert stopped is not None
    assert stopped.error is None
    assert setup.server.read("Pod", "default", "p")["metadata"]["deletionTimestamp"]
    setup.server.remove(("Pod", "default", "p"), grace=0)
    assert setup.execute(Purge("default"), last) is None


@pytest.mark.parametrize("definite", [True, False])
def test_an_unknown_outcome_is_reported(definite: bool) -> None:
    setup = Setup(pod("p"))
    setup.server.broken = [StatusError("Timeout", "no answer", definite=definite)]
    stopped = setup.execute(Delete("Pod", "default", "p"))
    assert stopped is not None
    assert stopped.error is not None
    assert stopped.error.definite is definite
