"""The limits spare a program that moves much and piles up little. test_slips.py has the programs that they end."""

import pytest

from cluster.own_hosts.limits import Limit
from tests.cluster.own_hosts.programs import decided, run


@pytest.mark.parametrize(
    ("amounts", "is_exceeded"),
    [
        ({"a": 100}, False),
        ({"a": 101}, True),
        ({"a": 51, "b": 100, "c": 49}, False),
        ({"a": 51, "b": 100, "c": 50}, True),
        ({"a": 50, "b": 100, "c": 100}, False),
    ],
)
def test_a_host_ends_above_its_limit_or_above_its_share_of_a_full_process(amounts, is_exceeded):
    assert Limit("pile", 100).is_exceeded("a", amounts, hosts=4) is is_exceeded


@pytest.mark.slow
def test_what_is_received_replaced_or_spread_over_time_does_not_count(tmp_path):
    code = """
    async def run(host):
        for _ in range(100):
            host.send(host.name, "state", bytes(1_000_000))
            await host.disk.replace("state", (await host.receive()).body)
        for _ in range(10_000):
            print("x" * 2000)
            await asyncio.sleep(0.01)
        host.decide("done")
    """
    result = run(tmp_path, code, add={"node": "node.py"}, duration="110s")
    assert result, result.reason
    assert decided(result, "done")


@pytest.mark.slow
def test_a_host_that_fills_the_store_ends(tmp_path):
    code = """
    async def run(host):
        while host.boot == 1:
            try:
                await host.store.put("state", "x" * 500_000)
            except capstan.StatusError:
                await asyncio.sleep(0.1)
    """
    result = run(tmp_path, code, add={"node": "node.py"}, cluster={"only": "store", "masters": 1})
    assert result.reason.startswith("node-0 ended by itself: node.py:6: this host has written 16.")
