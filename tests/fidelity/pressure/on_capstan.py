"""Runs a case in the simulator, with the profile `kubernetes`."""

import asyncio
from collections import defaultdict
from dataclasses import replace
from unittest import mock

from capstan import AsyncCluster
from capstan.execution.context import RunContext, configured
from capstan.history.run import ObjectEvent
from cluster.api import meta
from cluster.config.spec import WORKER_CAPACITY
from tests.fidelity.api import now
from tests.fidelity.gates import AS_MEASURED
from tests.fidelity.pressure.drawn import CAPACITY, DISK, MEMORY, VOLUME
from tests.fidelity.pressure.manifests import SCRATCH, priority_classes
from tests.fidelity.pressure.run import perform

_NODE = "worker-0"
_IDLE = {"memory": 500_000}
_STAGES = {"hog": {"runs": [_IDLE]}, "hog-ignoring-sigterm": {"runs": [_IDLE | {"stop_seconds": None}]}}
"""These describe hog.c."""


def in_the_simulator(case, seed=0, reserve=0):
    """Returns the node, the time of the growth, and the cluster's changes.

    The node has `reserve` MiB of memory more, which are reserved and unused."""
    settings = case.settings | {"systemReserved": {MEMORY: f"{reserve}Mi"}}
    capacity = {**WORKER_CAPACITY, MEMORY: f"{CAPACITY + reserve}Mi", DISK: f"{CAPACITY}Mi"}

    async def main(cluster):
        await cluster.apply(priority_classes())
        world = _World(cluster)
        async with asyncio.TaskGroup() as group:
            watches = [group.create_task(world.watch(kind)) for kind in ("Node", "Pod", "Event")]
            since = await perform(case, _NODE, world)
            for watch in watches:
                watch.cancel()
        return _NODE, since, world.changes

    def as_drawn(_, host):
        if host.component != "kubelet":
            return host
        return replace(host, spec=configured(host.spec, settings=settings, capacity=capacity, stages=_STAGES))

    with mock.patch.object(RunContext, "for_this_run", as_drawn):  # only a scenario can state a kubelet's settings
        shape = {"masters": 1, "workers": 1, "profile": "kubernetes", "feature_gates": AS_MEASURED}
        return AsyncCluster.simulate(main, seed=seed, timer_phases="shared", **shape)


class _World:
    image = "hog"

    def __init__(self, cluster):
        self.changes = []
        self._cluster = cluster
        self._objects = defaultdict(dict)

    async def watch(self, kind):
        client = await self._cluster._running.context.client()
        async with client.watch(kind) as changes:
            async for change in changes:
                if change["type"] == "BOOKMARK":
                    continue
                obj = change["object"]
                self.changes.append(ObjectEvent(now(), kind, change["type"], obj))
                self._objects[kind][meta.name_of(obj)] = obj
                if change["type"] == "DELETED":
                    del self._objects[kind][meta.name_of(obj)]

    def list(self, kind):
        return self._objects[kind].values()

    async def create(self, obj):
        container = obj["spec"].get("template", obj)["spec"]["containers"][0]
        if "env" in container:
            container["image"] = "hog-ignoring-sigterm"
        await self._cluster.apply(obj)

    async def hold(self, pod, place, mebibytes):
        fields = {"memory" if place == MEMORY else "disk": f"{mebibytes}Mi"}
        if place == VOLUME:
            fields["volume"] = SCRATCH
        return (await self._cluster.fault("stress", f"pod:{pod}", **fields)).heal
