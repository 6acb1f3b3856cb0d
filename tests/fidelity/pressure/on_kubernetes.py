"""Runs cases side by side on one real cluster, in which each has a small node of its own."""

import asyncio
import pickle
from collections import Counter, defaultdict
from functools import partial
from pathlib import Path

from cluster.api import views
from tests.debian_images import Layer, docker_archive
from tests.fidelity.api import Api, until
from tests.fidelity.images import SANDBOX
from tests.fidelity.kubernetes import Kubernetes
from tests.fidelity.machines import run
from tests.fidelity.measuring import confined
from tests.fidelity.pressure.drawn import CAPACITY, PLACES
from tests.fidelity.pressure.manifests import priority_classes
from tests.fidelity.pressure.run import perform


def on_kubernetes(cases, logs=None):
    """Returns for each case its node, the time of its growth, and the cluster's changes until its end."""
    return confined(partial(_perform_all, cases), logs)


def _build_image(folder):
    """The pods share the image of their sandbox, so that a kubelet under pressure finds none to delete."""
    run("gcc", "-static", "-O1", "-o", folder / "hog", Path(__file__).with_name("hog.c"))
    archive = folder / "hog.tar"
    archive.write_bytes(docker_archive(SANDBOX, [Layer().copy(folder / "hog", "hog")], Entrypoint=["/hog"]))
    return archive


async def _perform_all(cases, folder, cgroup):
    cluster = Kubernetes(folder, cgroup, [_build_image(folder)])
    cluster.start_control_plane()
    api = Api(cluster.token, cluster.authority)
    await api.wait_until_served()
    for priority_class in priority_classes():
        await api.create(priority_class)
    world, nodes = _World(api, folder / "orders"), api.objects["Node"]

    async def on_own_node(number, case):
        await asyncio.sleep(8 * number)  # two cores cannot start all nodes and pods at once
        worker = cluster.small_worker(number, CAPACITY << 20, CAPACITY << 20, case.settings)
        worker.power_on()
        await until(lambda: worker.name in nodes and views.node_ready(nodes[worker.name]), "a ready node")
        await until(lambda: not views.taints(nodes[worker.name]), "a node without taints")
        return worker.name, await perform(case, worker.name, world), list(api.events)

    async with asyncio.TaskGroup() as group:
        watches = [group.create_task(api.watch(kind)) for kind in ("Node", "Pod", "Event")]
        try:
            runs = await asyncio.gather(*(on_own_node(number, case) for number, case in enumerate(cases)))
        finally:
            (folder / "events").write_bytes(pickle.dumps(api.events))
        for watch in watches:
            watch.cancel()
    return runs


class _World:
    """Each pod reads what it is to hold from a file in the folder `orders`."""

    image = SANDBOX

    def __init__(self, api, orders):
        self._api = api
        self._orders = orders
        self._held = defaultdict(Counter)
        orders.mkdir()

    def list(self, kind):
        return self._api.objects[kind].values()

    async def create(self, obj):
        spec = obj["spec"].get("template", obj)["spec"]
        spec["volumes"].append({"name": "orders", "hostPath": {"path": str(self._orders)}})
        spec["containers"][0]["volumeMounts"].append({"name": "orders", "mountPath": "/orders", "readOnly": True})
        await self._api.create(obj)

    async def hold(self, pod, place, mebibytes):
        self._held[pod][place] += mebibytes
        (self._orders / pod).write_text(" ".join(str(self._held[pod][each]) for each in PLACES))
        return partial(self.hold, pod, place, -mebibytes)
