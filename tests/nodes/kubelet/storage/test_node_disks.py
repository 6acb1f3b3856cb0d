"""A kubelet that has restarted gives up no disk while a container from before the restart may still use it."""

import asyncio
from dataclasses import replace

from cluster.api.core.volume_views import NETWORK_DRIVER, attachable_name, volumes_in_use
from cluster.config.spec import PROFILES
from nodes.kubelet.config import Config
from nodes.kubelet.storage.node_disks import NodeDisks


class OneNode:
    """A client whose apiserver has one Node, and answers without waiting."""

    def __init__(self, in_use):
        self.node = {"metadata": {"resourceVersion": "1"}, "status": {"volumesInUse": in_use}}

    async def get(self, kind, name):
        return self.node

    async def patch(self, kind, name, patch, subresource):
        version = int(self.node["metadata"]["resourceVersion"]) + 1
        self.node = {"metadata": {"resourceVersion": str(version)}, "status": patch["status"]}


def volume(name):
    return {"metadata": {"name": name}, "spec": {"csi": {"driver": NETWORK_DRIVER, "volumeHandle": name}}}


def test_disks_stay_in_use_until_those_of_all_adopted_pods_are_known():
    used, unused = attachable_name(volume("used")), attachable_name(volume("unused"))
    client = OneNode([used, unused])
    timing = replace(PROFILES["fast"], volumes_in_use_update=0.0)
    config = Config(("apiserver-0",), timing, "worker-0", "127.1.1.1", "127.1.2.0/24")

    async def reported():
        await asyncio.sleep(0)  # one turn of the loop is enough, since the client never waits
        return volumes_in_use(client.node)

    async def restart():
        disks = NodeDisks(None, config, client, None)
        disks.observe(client.node)
        disks.adopt("web")
        disks.adopt("db")
        running = asyncio.create_task(disks.run())
        assert await reported() == {used, unused}
        disks.hold("web", [])
        assert await reported() == {used, unused}
        disks.hold("db", [volume("used")])
        assert await reported() == {used}
        disks.release("db")
        assert await reported() == set()
        running.cancel()

    asyncio.run(restart())
