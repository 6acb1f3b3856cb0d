"""Several clusters in one world: their names, and controllers that work between two of them."""

import asyncio

import pytest

from cluster.api import meta
from cluster.config.cluster_names import in_world, seen_from
from cluster.controllers.controller import Controller
from cluster.controllers.plan import DONE, Create, Plan
from cluster.federation.controllers import controllers
from cluster.federation.controllers.reconciler import Reconciler, in_member, to_member
from cluster.world.interface import eventually
from tests.capstan.federation.harness import simulate

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("world", "hub", "east"),
    [
        ("store-0", "store-0", "hub.store-0"),
        ("east.worker-1", "east.worker-1", "worker-1"),
        ("west.worker-1", "west.worker-1", "west.worker-1"),
        ("pod/east.default/web.v1", "pod/east.default/web.v1", "pod/default/web.v1"),
        ("pod/default/web.v1", "pod/default/web.v1", "pod/hub.default/web.v1"),
        ("outside", "outside", "outside"),
    ],
)
def test_a_cluster_calls_its_own_parts_by_plain_names(world, hub, east):
    assert (seen_from("hub", world), seen_from("east", world)) == (hub, east)
    assert in_world("hub", hub) == in_world("east", east) == world


def copier(settings, cluster, clocks):
    def reconcile(view, key, ctx):
        if not view.last_sync_revision(in_member("ConfigMap")) or view.get(in_member("ConfigMap"), "default", key):
            return DONE
        copy = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": key, "namespace": "default"}}
        return Plan((to_member(Create(copy | {"data": {"pull": str(clocks is None)}})),))

    def keys(view, kind, old, new):
        return [meta.name_of(new)] if kind == "ConfigMap" and new else []

    return [Reconciler(Controller("copier", ("ConfigMap",), keys, reconcile), lambda *_: [in_member("ConfigMap")])]


def test_a_link_writes_to_its_member_only_while_no_partition_is_between_them(monkeypatch):
    monkeypatch.setattr(controllers, "of_link", copier)

    async def main(federation):
        async def copies():
            found = [await federation.get(name, "ConfigMap", "news") for name in ("east", "west")]
            return [each and each["data"]["pull"] for each in found]

        async def both_have_one():
            return await copies() == ["False", "True"]

        await federation.cut("hub", "east")
        await federation.apply("{apiVersion: v1, kind: ConfigMap, metadata: {name: news, namespace: default}}")
        await asyncio.sleep(5)
        assert await copies() == [None, "True"]
        await federation.world.heal()
        await eventually(both_have_one, within=20)

    simulate(main)
