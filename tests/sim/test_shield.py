"""Shielded work that fails after its caller has left ends no run, on any version of Python."""

import asyncio

from cluster.sim.world import SimWorld


def test_an_error_after_the_caller_has_left():
    async def work():
        await asyncio.sleep(2)
        raise OSError("too late")

    async def main():
        task = asyncio.create_task(work())
        asyncio.shield(task).cancel()
        await asyncio.sleep(3)
        return str(task.exception())

    with SimWorld(0) as world:
        assert world.run(main()) == "too late"
