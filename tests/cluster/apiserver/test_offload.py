"""Large objects are worked on beside the loop, and small ones on it."""

import asyncio
import threading  # noqa: TID251 (the thread of the HTTPS server is what is tested)

import pytest

from bench.api import DEFINITIONS_PATH, MAPS_PATH, _definition
from cluster.api.apiextensions import custom_kinds
from cluster.apiserver.offload import LARGE, Offload
from cluster.apiserver.registry import strategy
from cluster.apiserver.rest.serialization import bodies
from tests.cluster.apiserver.cluster import config_map
from tests.cluster.apiserver.rest.counter import standing


def test_small_work_does_not_wait_for_large_work():
    async def scenario():
        offload, release = Offload(), threading.Event()
        with offload.thread():
            large = asyncio.ensure_future(offload.run(LARGE, release.wait, 60))
            await asyncio.sleep(0)
            await offload.run(LARGE - 1, release.set)
            assert await large
            with pytest.raises(ValueError, match="invalid literal"):
                await offload.run(LARGE, int, "x")

    asyncio.run(scenario())


def test_every_way_to_write_a_large_object_validates_it_beside_the_loop(monkeypatch):
    sizes, calls = [0], []

    async def run(self, size, work, *args):
        sizes.append(size)
        try:
            return work(*args)
        finally:
            sizes.pop()

    def noting(right):
        return lambda *args, **more: calls.append(sizes[-1] >= LARGE) or right(*args, **more)

    async def scenario(api):
        monkeypatch.setattr(Offload, "run", run)
        monkeypatch.setattr(Offload, "active", True)
        monkeypatch.setattr(strategy, "validate", noting(strategy.validate))
        monkeypatch.setattr(custom_kinds, "parse_schema", noting(custom_kinds.parse_schema))
        large = {**config_map("a"), "data": {"k": "x" * LARGE}}
        await api.client.create(large)
        assert (await api.ask("PATCH", f"{MAPS_PATH}/a", {"data": {"small": ""}})).status == 200
        assert (await api.ask("PUT", f"{MAPS_PATH}/a", large)).status == 200
        assert (await api.ask("POST", DEFINITIONS_PATH, _definition("thing", 200))).status == 201
        await asyncio.sleep(1)
        assert (await api.ask("GET", "/apis/example.com/v1/things")).status == 200
        assert len(calls) >= 5
        assert all(calls)
        await api.client.create(config_map("small"))
        assert not calls[-1]

    standing(scenario)


@pytest.mark.parametrize("body", [b'{"a":1,"a":2}', rb'{"a":1,"a":"\u0022\u0022"}', rb'{"a":1,"\u0061":"\""}'])
def test_the_quick_search_for_duplicate_fields_misses_none(body):
    decoded = bodies.decode_body(body, "application/json")
    assert list(bodies.repeated_fields(body, "application/json", decoded)) == ['duplicate field "a"']
