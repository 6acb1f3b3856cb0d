"""`apply` of many objects, and of objects that an earlier release applied."""

import asyncio
import json

import pytest

from capstan.manifests.three_way_merge import LAST_APPLIED
from tests.capstan.cli.seat import Seat
from tests.cluster.apiserver.cluster import simulate


def config(name, value="1"):
    metadata = {"name": name, "namespace": "default"}
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"a": value}}


@pytest.fixture
def run(monkeypatch, capsys, tmp_path):
    async def seated(cluster, test):
        client = await cluster.client()

        async def apply(*objects):
            (tmp_path / "f.json").write_text("\n".join(map(json.dumps, objects)))
            return await Seat(client, monkeypatch, capsys).run("apply", "-f", str(tmp_path / "f.json"))

        await test(client, apply)

    return lambda test: simulate(lambda cluster: seated(cluster, test))


def test_many_objects_go_side_by_side_and_are_reported_in_order(run):
    async def test(client, apply):
        now = asyncio.get_running_loop().time
        began = now()
        await apply(*(config(f"few-{n}") for n in range(19)))
        between = now()
        said = await apply(config("Wrong"), *(config(f"c{n}") for n in range(150)), config("c149", "2"))
        assert now() - between < between - began
        assert said.out.splitlines() == [*(f"configmap/c{n} created" for n in range(150)), "configmap/c149 configured"]
        assert (said.status, said.error.count('f.json:1"')) == (1, 1)

    run(test)


def test_side_by_side_a_quota_is_used_up_exactly(run):
    async def test(client, apply):
        hard = {"hard": {"configmaps": "90"}}
        meta = {"name": "q", "namespace": "default"}
        quota = await client.create({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": meta, "spec": hard})
        await client.update({**quota, "status": {**hard, "used": {"configmaps": "0"}}}, subresource="status")
        await asyncio.sleep(1)
        said = await apply(*(config(f"c{n}") for n in range(100)))
        assert (said.out.count("created"), said.error.count("exceeded quota")) == (90, 10)

    run(test)


def test_an_annotation_in_the_earlier_spelling_is_no_change(run):
    async def test(client, apply):
        old = config("a", "ü")
        old["metadata"]["annotations"] = {LAST_APPLIED: json.dumps(old, sort_keys=True) + "\n"}
        await client.create(old)
        assert (await apply(config("a", "ü"))).out == "configmap/a unchanged\n"

    run(test)
