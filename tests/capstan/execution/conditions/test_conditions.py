"""Conditions on a running cluster are true, false or unknown."""

import asyncio
from collections.abc import Callable, Coroutine
from dataclasses import replace
from typing import Any

import pytest

from capstan.execution.conditions.evaluation import SUBJECT
from capstan.execution.runner import Runner
from capstan.scenario.conditions.condition import parse
from capstan.scenario.conditions.subjects import SUBJECTS
from cluster.sim import SimWorld
from cluster.world.interface import eventually
from tests.capstan.execution.scenarios import make_scenario, simulated, step, with_nginx

pytestmark = pytest.mark.slow

Holds = Callable[[str], Coroutine[Any, Any, bool | None]]


def test_each_subject_of_the_table_has_a_function() -> None:
    assert set(SUBJECT) == set(SUBJECTS)


@pytest.mark.fast
def test_each_example_of_the_table_can_be_evaluated() -> None:
    """In any cluster the answer is True, False or None, never an exception."""

    async def body(world: SimWorld, holds: Holds) -> None:
        for subject in SUBJECTS.values():
            for predicate in subject.predicates.values():
                assert await holds(predicate.example) in (True, False, None), predicate.example

    in_cluster(body, within=0.1)


def in_cluster(body: Callable[[SimWorld, Holds], Coroutine[Any, Any, None]], within: float = 1.0) -> None:
    scenario = make_scenario(shape=with_nginx(), workload="", seconds=1000.0)
    with SimWorld(4, tolerate_exits=True) as world:
        runner = Runner(world, scenario, 4)

        async def main() -> None:
            task = asyncio.ensure_future(runner.run())
            await eventually(lambda: "timeline" in runner.log.phases, within=60.0)
            conditions = runner._timeline.conditions
            assert await conditions.wait(parse("deployment nginx is rolled out"), 30.0)

            async def holds(text: str) -> bool | None:
                """Now or in a moment: replicas are never quite at the same place."""
                return await conditions.wait(parse(text), within)

            await body(world, holds)
            task.cancel()
            await asyncio.wait((task,))

        world.run(main())


def test_true_and_false_conditions() -> None:
    async def body(world: SimWorld, holds: Holds) -> None:
        for text in (
            "all nodes are Ready",
            "nodes = 3",
            "node worker-1 is Ready",
            "kubelet-1 is not NotReady",
            "pods app=nginx ready = 3",
            "pods app=nginx pending = 0",
            "pods app=other = 0",
            "deployment nginx is rolled out",
            "deployment nginx available >= 3",
            "lease kube-scheduler is held",
            "object deployment/nginx exists",
            "store has a leader",
            "store is writable",
            "store members = 3",
            "store-1 is running",
            "machine master-1 is up",
            "leader:scheduler exists",
            "not store has no leader",
        ):
            assert await holds(text) is True, text
            assert await holds(f"not {text}" if not text.startswith("not ") else text[4:]) is False, text
        assert await holds("store is whole")
        assert await holds("replicas agree")

    in_cluster(body)


def test_an_unknown_condition_and_its_negation_do_not_hold() -> None:
    async def body(world: SimWorld, holds: Holds) -> None:
        for text in ("node worker-9 is Ready", "pod web-0 is Running", "deployment web is rolled out"):
            assert await holds(text) is None
            assert await holds(f"not {text}") is None

    in_cluster(body)


def test_a_lease_changes_hands_to_a_new_process_of_its_holder() -> None:
    run = simulated(
        make_scenario(
            step("restart", {"targets": "scheduler-0"}),
            step("await", {"condition": "lease kube-scheduler changed hands"}, within=10.0),
            shape=replace(with_nginx(), masters=1),
            workload="",
        )
    )
    assert [m.outcome for m in run.moments if m.text.startswith("await")] == ["ok"]


def test_conditions_notice_a_dead_node_and_a_new_leader() -> None:
    run = simulated(
        make_scenario(
            step("poweroff", {"targets": "worker-1"}),
            step("await", {"condition": "worker-1 is NotReady"}, within=20.0),
            step("await", {"condition": "node worker-1 has taint node.kubernetes.io/unreachable"}, within=20.0),
            step("kill", {"targets": "leader:store"}, lasting=5.0),
            step("await", {"condition": "leader:store changed"}, within=5.0),
            step("kill", {"targets": "leader:scheduler"}, lasting=5.0),
            step("await", {"condition": "lease kube-scheduler changed hands"}, within=10.0),
            shape=with_nginx(),
            workload="",
        )
    )
    assert [m.outcome for m in run.moments if m.text.startswith("await")] == ["ok"] * 4
