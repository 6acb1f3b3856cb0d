"""A manager that has got its Lease waits for a healthy apiserver, as kube-controller-manager 1.34.3 does."""

import asyncio
from types import SimpleNamespace

import pytest

from cluster.config.spec import Timing
from cluster.controllers import startup
from cluster.sim.loop import SimLoop
from cluster.world.program_exit import ProgramExit


@pytest.mark.parametrize(("healthy_from", "outcome"), [(0, (0, None)), (7, (8, None)), (11, (10, 1))])
def test_it_exits_unless_the_apiserver_is_healthy_within_ten_seconds(healthy_from, outcome, monkeypatch):
    monkeypatch.setattr("cluster.world.program_exit.record", lambda host, decision: None)

    async def main():
        loop = asyncio.get_running_loop()
        began = loop.time()

        async def health():
            if loop.time() - began >= healthy_from:
                return {"store": True, "shutdown": False}
            await asyncio.sleep(2)
            return {"store": False, "shutdown": True}

        host, client = (
            SimpleNamespace(name="controller-manager-0"),
            SimpleNamespace(health=health, server="apiserver-0"),
        )
        try:
            await startup.require_healthy_apiserver(host, client, Timing())
        except ProgramExit as exit:
            return round(loop.time() - began), exit.code
        return round(loop.time() - began), None

    assert SimLoop().run_until_complete(main()) == outcome
