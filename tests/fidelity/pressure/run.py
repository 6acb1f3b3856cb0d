"""The steps of a case. They wait for what the cluster shows, so a slow machine changes only their times.

A world has `image`, `list(kind)`, `create(obj)`, and `hold(pod, place, mebibytes)`, which returns a
coroutine function that releases them.
"""

import asyncio

from cluster.api import meta, views
from tests.fidelity.api import PATIENCE, now
from tests.fidelity.pressure.drawn import KEEPER, LATECOMERS, TRANSITION
from tests.fidelity.pressure.manifests import manifest

_UNTIL_MEASURED = 30.0
"""After so many seconds a kubelet knows what its pods use."""
_QUIET = 50.0
"""This is longer than a kubelet takes from one eviction to the next, and shorter than the transition period."""


async def perform(case, node, world):
    """Returns the time at which the pods began to grow."""

    def pods():
        return [pod for pod in world.list("Pod") if pod["metadata"]["labels"]["node"] == node]

    def is_tainted():
        return any(views.taints(each) for each in world.list("Node") if meta.name_of(each) == node)

    for pod in (KEEPER, *case.pods):
        await world.create(manifest(pod, node, world.image))
    has_started = await _within(PATIENCE, lambda: sum(map(views.pod_ready, pods())) > len(case.pods))
    assert has_started, f"the pods of {case.name} have not started"
    names = {pod["metadata"]["labels"]["pod"]: meta.name_of(pod) for pod in pods()}
    for pod in case.pods:
        await world.hold(names[pod.name], pod.place, pod.usage)
    await asyncio.sleep(_UNTIL_MEASURED)

    since = now()
    releases = [await world.hold(names[pod.name], pod.place, pod.growth) for pod in case.pods if pod.growth]
    await _within(_QUIET, is_tainted)
    if not case.is_spike:
        await _until_steady(lambda: {meta.name_of(pod) for pod in pods() if views.pod_ready(pod)} & {*names.values()})
    for release in releases:  # otherwise the memory that runc takes to start a latecomer could cost another pod
        await release()
    await asyncio.sleep(2)

    for pod in LATECOMERS:
        await world.create(manifest(pod, node, world.image))
    await _within(TRANSITION + _QUIET, lambda: not is_tainted())
    await asyncio.sleep(5)
    await _within(_QUIET, lambda: all(views.pod_phase(pod) != "Pending" for pod in pods()))
    return since


async def _within(seconds, holds):
    end = now() + seconds
    while not holds():
        if now() >= end:
            return False
        await asyncio.sleep(1)
    return True


async def _until_steady(read):
    before = read()
    if await _within(_QUIET, lambda: read() != before):
        await _until_steady(read)
