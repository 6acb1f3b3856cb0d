"""A kubelet and an image that cannot be pulled, in the simulator."""

import asyncio
from copy import deepcopy

from cluster.world.interface import eventually
from tests.nodes.kubelet.test_component import play


def test_a_misspelt_tag_backs_off_and_its_correction_does_not_wait():
    async def scenario(bench):
        await bench.boot(images={"strict": True})
        bench.pod("web", {"name": "main", "image": "nginx:1.161"})
        await eventually(lambda: bench.waits("web") == "ErrImagePull", within=1)
        await asyncio.sleep(20)
        assert (bench.status("web")["phase"], bench.waits("web")) == ("Pending", "ImagePullBackOff")
        assert bench.events("BackOff")[0]["message"] == 'Back-off pulling image "nginx:1.161"'
        pod = deepcopy(bench.api.of("Pod", "default/web"))
        pod["spec"]["containers"][0]["image"] = "nginx:1.16.1"
        bench.api.put(pod)
        await eventually(lambda: bench.ready("web"), within=1)

    play(scenario)
