"""Targets are resolved to hosts and machines at the moment of the fault."""

import asyncio
from collections.abc import Callable, Coroutine
from random import Random
from typing import Any

import pytest

from capstan.execution.recording.observer import Observer
from capstan.execution.runner import Runner
from capstan.nemesis.targets import TargetKind, TargetResolver
from capstan.scenario.targets.target import parse
from cluster.base.errors import UsageError
from cluster.sim import SimWorld
from cluster.world.interface import eventually
from tests.capstan.execution.scenarios import make_scenario, with_nginx

pytestmark = pytest.mark.slow

Resolve = Callable[..., Coroutine[Any, Any, tuple[str, ...]]]


def in_cluster(body: Callable[[SimWorld, Resolve], Coroutine[Any, Any, None]]) -> None:
    """Run `body` in a cluster with three masters, three workers, three pods and the zones a, b, a."""
    shape = with_nginx().__class__(objects=with_nginx().objects, zones=("a", "b"))
    scenario = make_scenario(shape=shape, workload="", seconds=1000.0)
    with SimWorld(3, tolerate_exits=True) as world:
        runner = Runner(world, scenario, 3)

        async def main() -> None:
            task = asyncio.ensure_future(runner.run())
            await eventually(lambda: "timeline" in runner.log.phases, within=60.0)
            observer: Observer = runner._observer
            await eventually(lambda: bound(observer) == 3, within=60.0)
            resolver = TargetResolver(observer)

            async def resolve(text: str, want: TargetKind = "any", seed: int = 1) -> tuple[str, ...]:
                return await resolver.resolve((parse(text),), Random(seed), want)

            await body(world, resolve)
            task.cancel()
            await asyncio.wait((task,))

        world.run(main())


def bound(observer: Observer) -> int:
    return len([pod for pod in observer.objects("Pod") if pod["spec"].get("nodeName")])


def test_names_kinds_sets_zones_and_machines() -> None:
    async def body(world: SimWorld, resolve: Resolve) -> None:
        assert await resolve("store-1") == ("store-1",)
        assert await resolve("kind:kubelet") == ("kubelet-0", "kubelet-1", "kubelet-2")
        assert await resolve("zone:a") == ("worker-0", "worker-2")
        assert await resolve("machine of store-1") == ("master-1",)
        assert await resolve("members except store-0") == ("store-1", "store-2")
        assert set(await resolve("worker-1", "hosts")) == {"kubelet-1", "proxy-1"}
        assert await resolve("kubelet-1, proxy-1", "machines") == ("worker-1",)
        assert len(await resolve("all")) == 6

    in_cluster(body)


def test_the_seed_determines_which_hosts_an_amount_means() -> None:
    async def body(world: SimWorld, resolve: Resolve) -> None:
        assert {await resolve("one of members", "any", seed) for seed in range(20)} == {
            (f"store-{i}",) for i in range(3)
        }
        assert await resolve("2 of members", "any", 5) == await resolve("2 of members", "any", 5)
        assert len(await resolve("minority of members")) == 1
        assert len(await resolve("majority of members")) == 2
        assert len(await resolve("50% of workers")) == 2
        assert {len(await resolve("some of members", "any", seed)) for seed in range(20)} == {1, 2, 3}
        with pytest.raises(UsageError, match="7 of 3 is not possible"):
            await resolve("7 of members")

    in_cluster(body)


def test_roles_are_looked_up_when_the_target_is_resolved() -> None:
    async def body(world: SimWorld, resolve: Resolve) -> None:
        (leader,) = await resolve("leader:store")
        assert set(await resolve("followers:store")) == {"store-0", "store-1", "store-2"} - {leader}
        assert await resolve("minority-with-leader") == (leader,)
        (scheduler,) = await resolve("leader:scheduler")
        assert (scheduler,) == await resolve("holder:kube-scheduler")
        nodes = await resolve("nodes-of:app=nginx")
        assert set(nodes) <= {"worker-0", "worker-1", "worker-2"}
        (server,) = await resolve("apiserver-of:kubelet-2")
        assert server.startswith("apiserver-")
        await world.crash(leader)
        await asyncio.sleep(2.0)
        (new_leader,) = await resolve("leader:store")
        assert new_leader != leader

    in_cluster(body)


def test_errors_of_targets_without_hosts_name_the_remedy() -> None:
    async def body(world: SimWorld, resolve: Resolve) -> None:
        with pytest.raises(UsageError, match="did you mean 'store-1'"):
            await resolve("stor-1")
        with pytest.raises(UsageError, match="^node-of:web-7: no pod web-7 is on a node now$"):
            await resolve("node-of:web-7")
        with pytest.raises(UsageError, match="^zone:c: no worker is in zone c$"):
            await resolve("zone:c")
        with pytest.raises(UsageError, match="^store-1 except store-1: nothing is left after `except`"):
            await resolve("store-1 except store-1")
        with pytest.raises(UsageError, match="^rest can be used in partitions only"):
            await resolve("rest")

    in_cluster(body)
