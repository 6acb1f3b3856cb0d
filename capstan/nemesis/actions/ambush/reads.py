"""Reads from an old leader and from its successor, at the moments in which a wrong one would answer stale."""

import asyncio

from capstan.execution.inspection.calls import Call
from capstan.nemesis.actions.ambush.scene import KEY, Scene
from cluster.base.errors import StatusError

MODES = ("lease", "linearizable")


async def across_election(scene: Scene, old: str, timeouts: float) -> None:
    """Waits so many election timeouts while `old` is cut off. The next leader is read as soon as it is elected, and
    `old` as soon as that has committed a write. The workload's clients seldom find the new leader that quickly."""
    end = scene.world.time() + timeouts * scene.timeout
    asking = asyncio.ensure_future(_read(scene, old))
    try:
        if elected := await scene.comes("leader", "", end - scene.world.time()):
            new, _ = elected
            await _read(scene, new)
            await scene.meet(new)
            await scene.write()
            await _read(scene, new)
            await _read(scene, old)
        await asyncio.sleep(max(0.0, end - scene.world.time()))
    finally:
        asking.cancel()


async def _read(scene: Scene, member: str) -> None:
    """Reads from one member in both modes at once, and leaves the answers to the check `answers-fit`."""
    store, now = await scene.context.store(), scene.context.log.now

    async def read(mode: str) -> None:
        call = Call("an ambush", "read", KEY, now(), mode=mode)
        try:
            answer = await store.range(KEY, read=mode, timeout=scene.timeout, member=member)
        except StatusError:
            return
        call.finish, call.outcome, call.revision = now(), "ok", answer.revision
        call.found = [tuple(kv) for kv in answer.kvs]
        scene.inspector.calls.append(call)

    await asyncio.gather(*map(read, MODES))
