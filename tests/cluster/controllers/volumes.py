"""Claims, volumes and classes for tests, and a fake apiserver whose controllers run until nothing is left to do."""

import asyncio
from random import Random
from typing import Any

from cluster.api import meta
from cluster.api.core.strategy import PV_PROTECTION, PVC_PROTECTION
from cluster.apiserver.bootstrap import storage_classes
from tests.cluster.controllers.fake_apiserver import FakeApiserver
from tests.cluster.controllers.objects import make, node, pod
from tests.cluster.controllers.test_convergence import Leader

Object = dict[str, Any]
CLAIM, VOLUME = "PersistentVolumeClaim", "PersistentVolume"


def claim(name: str = "data", size: str = "1Gi", **spec: Any) -> Object:
    """`storageClassName`: "" unless it is given."""
    base = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}, "storageClassName": ""}
    obj = make(CLAIM, name, {**base, **spec}, finalizers=[PVC_PROTECTION])
    return {**obj, "status": {"phase": "Pending"}}


def volume(name: str, size: str = "1Gi", phase: str = "Available", **spec: Any) -> Object:
    base = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": size}, "hostPath": {"path": f"/mnt/{name}"}}
    obj = make(VOLUME, name, {**base, **spec}, finalizers=[PV_PROTECTION])
    return {**obj, "status": {"phase": phase}}


def consumer(name: str, node: str = "", claim: str = "data", **metadata: Any) -> Object:
    """A pod that uses the claim."""
    obj = pod(name, node, **metadata)
    obj["spec"]["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": claim}}]
    return obj


class Stand:
    """`settle` runs all controllers until they have nothing to do, with caches that know everything."""

    def __init__(self, *objects: Object, seed: int = 1, nodes: tuple[str, ...] = ("n0", "n1")) -> None:
        self.server = FakeApiserver()
        self.rng = Random(seed)
        for obj in (*storage_classes(), *(node(name, **{"kubernetes.io_hostname": name}) for name in nodes), *objects):
            self.server.add(obj)
        self.leader = Leader(self.server, self.rng, {})

    def settle(self) -> None:
        async def run() -> None:
            for _ in range(3000):
                self.leader.hear_all()
                if not self.leader.busy:
                    return
                await self.leader.look()
            raise AssertionError(f"the controllers do not come to rest: {self.leader.queues}")

        asyncio.run(run())

    def restart(self) -> None:
        """Another leader, which looks at everything again."""
        self.leader = Leader(self.server, self.rng, {})

    def get(self, kind: str, name: str) -> Object:
        return self.server.read(kind, "" if kind not in (CLAIM, "Pod") else "default", name)

    def names(self, kind: str) -> list[str]:
        return [meta.name_of(obj) for obj in self.server.all(kind)]

    def phase(self, kind: str, name: str) -> str:
        return str(self.get(kind, name)["status"]["phase"])

    def select_node(self, name: str, node: str) -> None:
        """As the scheduler does it."""
        marks = {"volume.kubernetes.io/selected-node": node}
        self.server.merge((CLAIM, "default", name), {"metadata": {"annotations": marks}})

    def remove(self, kind: str, name: str) -> None:
        self.server.remove((kind, "" if kind not in (CLAIM, "Pod") else "default", name), grace=0)

    def said(self, reason: str) -> list[str]:
        return [message for found, message in self.server.events if found == reason]

    def settle_blindly(self, looks: int) -> None:
        """So many looks with the caches as they are."""

        async def run() -> None:
            for _ in range(looks):
                await self.leader.look()

        asyncio.run(run())
