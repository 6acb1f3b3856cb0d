"""Simulated runs for the tests of reports: a store with a partition, and a cluster that loses a node.

Each run is made once for all tests.
"""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import asdict
from functools import cache
from random import Random
from typing import Any

from capstan.checkers.checker import CheckResult, Finding, Verdict
from capstan.history.fault_record import LinkCount
from capstan.history.record import Recorder
from capstan.history.run import InjectedFault, Meta, ObjectEvent, Run, TimelineEvent
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.config.spec import PROFILES, ClusterSpec
from cluster.faults.rules import Partition
from cluster.sim import SimWorld
from cluster.world.interface import Spec
from store.client.client import StoreClient
from tests.scenarios.clusters import Cluster

MEMBERS = ("store-0", "store-1", "store-2")
SCENARIO = """\
capstan: 1
name: cut
title: A leader alone
teaches: A leader that reaches no majority answers <nothing> "for certain".
"""


TRACES: dict[str, Any] = {"store.member:run": 0.2, "cluster.apiserver.component:run": True}


class TracedWorld(SimWorld):
    """Members of the store record their logs and apiservers their writes, as in real experiments."""

    async def start(self, name: str, machine: str, spec: Spec) -> None:
        if spec.target in TRACES:
            spec = Spec(spec.target, {"trace": TRACES[spec.target], **spec.config})
        await super().start(name, machine, spec)


class Faults:
    """Injects faults into a world and records them."""

    def __init__(self, world: SimWorld) -> None:
        self.world = world
        self.injected: list[InjectedFault] = []

    async def inject(
        self, action: str, name: str, begin: Awaitable[Any], end: Callable[[], Awaitable[Any]], **about: Any
    ) -> None:
        """Begins a fault and ends it after `lasting` seconds."""
        since = self.world.time()
        rule = await begin
        await asyncio.sleep(about.pop("lasting"))
        await end()
        rules = (rule,) if isinstance(rule, str) else ()
        counts = self.world.network.rules.evidence.get(rule, [0, 0]) if rules else [0, 0]
        hit, passed = counts[0], counts[1]
        links = (LinkCount("master-0", "master-1", hit, passed),) if rules else ()
        about.setdefault("proof", "confirmed" if hit or not rules else "nothing to hit")
        number = f"s{len(self.injected) + 1}"
        self.injected.append(
            InjectedFault(
                number, action, name, "cut.yaml:3", since, self.world.time(), rules=rules, links=links, **about
            )
        )

    def meta(self, **values: Any) -> Meta:
        world = self.world
        machines = {name: place.machine.name for name, place in world.network.hosts.items()}
        defaults: dict[str, Any] = {
            "scenario": "cut", "title": "A leader alone", "world": "sim", "seed": world.seed, "engine": "raft",
            "seconds": world.time(), "began": "2026-11-28T12:00:00+00:00", "machines": machines,
            "replay": f"launch.py run scenarios/cut.yaml --world sim --seed {world.seed}", "digest": world.digest(),
            "phases": {"steady": (0.0, 1.0), "timeline": (1.0, world.time())},
        }  # fmt: skip
        return Meta(**{**defaults, **values})


@cache
def store_run(seed: int = 0, seconds: float = 6.0) -> Run:
    """Three members: the leader is cut off, later a follower is killed; clients on both sides read and write."""
    recorder = Recorder()
    with TracedWorld(seed) as world:
        faults = Faults(world)

        async def client(number: int) -> None:
            machine = f"master-{number % 3}"
            store = StoreClient(
                Rpc(await world.join(f"client-{number}", machine)), MEMBERS, prefer=f"store-{number % 3}", timeout=0.5
            )
            rng = Random(f"{seed}/{number}")
            for count in range(1000):
                writes = rng.random() < 0.5
                mode = "linearizable" if rng.random() < 0.5 else "serializable"
                key, value = f"r{rng.randrange(2)}", f"{number}.{count}"
                opened = recorder.invoke(
                    f"client-{number}", "write" if writes else "read", key, value if writes else None, world.time(),
                    mode="" if writes else mode, site=machine,
                )  # fmt: skip
                try:
                    if writes:
                        await store.put(key.encode(), value.encode())
                        recorder.ok(opened, world.time())
                    else:
                        found = await store.range(key.encode(), read=mode)
                        recorder.ok(opened, world.time(), found.kvs[0].value.decode() if found.kvs else None)
                except StatusError as error:
                    recorder.failed(opened, world.time(), definite=error.definite, error=error.reason)
                await asyncio.sleep(rng.random() * 0.1)

        async def scenario() -> None:
            for number, name in enumerate(MEMBERS):
                config = {"members": list(MEMBERS), "heartbeat": 0.05, "election": 0.25, "snapshot_entries": 60}
                await world.start(name, f"master-{number}", Spec("store.member:run", config))
            clients = [asyncio.ensure_future(client(number)) for number in range(4)]
            await asyncio.sleep(seconds / 6)
            observer = StoreClient(Rpc(await world.join("observer", "client")), MEMBERS)
            leader = next([m for m in MEMBERS if (await observer.status(m)).role == "leader"].__iter__())
            isolated = f"master-{leader[-1]}"
            others = tuple(f"master-{n}" for n in range(3) if f"master-{n}" != isolated)
            cut = Partition(src=(isolated,), dst=others)
            await faults.inject(
                "partition", f"{isolated} | {', '.join(others)}", world.fault(cut), world.heal, lasting=seconds / 4,
                groups=((isolated,), others), targets=(isolated, *others),
            )  # fmt: skip
            await asyncio.sleep(seconds / 6)
            await faults.inject(
                "kill", "kill store-1", world.crash("store-1"), lambda: world.restart("store-1"), lasting=seconds / 8,
                targets=("store-1",),
            )  # fmt: skip
            await asyncio.sleep(seconds / 6)
            for task in clients:
                task.cancel()
            await asyncio.gather(*clients, return_exceptions=True)

        world.run(scenario())
        return Run(
            faults.meta(), SCENARIO, recorder.history(), tuple(faults.injected),
            (TimelineEvent(2.0, "leader:store changed", "cut.yaml:9", "ok"),), tuple(world.network.records),
        )  # fmt: skip


@cache
def cluster_run(seed: int = 0) -> Run:
    """A Deployment with a Service on 3 masters and 3 workers, one of which is powered off for a while."""
    profile = "fast"
    spec = ClusterSpec(profile=profile, timing=PROFILES[profile], runtime="simulated")
    with TracedWorld(seed) as world:
        faults, cluster = Faults(world), Cluster(world, spec)

        async def scenario() -> None:
            await cluster.boot()
            await cluster.apply("deployment-nginx", replicas=3)
            await cluster.apply("daemonset-log-agent")
            await cluster.until(lambda: cluster.rolled_out(), "rolled out")
            await asyncio.sleep(2.0)
            node = cluster.placed()[0]
            await faults.inject(
                "poweroff", f"power of {node}", world.poweroff(node), lambda: world.poweron(node), lasting=26.0,
                targets=(node,),
            )  # fmt: skip
            await asyncio.sleep(6.0)

        world.run(scenario())
        events = tuple(ObjectEvent(e.time, e.kind, e.type, e.object) for e in cluster.event_log.events)
        return Run(
            faults.meta(
                scenario="node-lost", title="A node is lost", timing=asdict(spec.timing), profile=profile
            ), SCENARIO, (), tuple(faults.injected), (), tuple(world.network.records), events,
        )  # fmt: skip


def verdict(*findings: Finding | CheckResult, outcome: Any = "holds", reason: str = "all is well") -> Verdict:
    judged = tuple(f if isinstance(f, CheckResult) else CheckResult(f) for f in findings)
    return Verdict(outcome, reason, judged)
