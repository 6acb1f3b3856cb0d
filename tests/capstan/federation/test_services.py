"""Exported Services, by the cases of the Multi-Cluster Services API's conformance suite."""

import asyncio

import pytest

from cluster.api.meta import condition, labels_of, name_of
from cluster.federation.api import names
from cluster.world.interface import eventually
from tests.capstan.federation.harness import simulate

pytestmark = pytest.mark.slow

HTTP, METRICS = {"name": "http", "port": 80}, {"name": "metrics", "port": 90}


async def export(client, name="web", ports=(HTTP,), exported=None, namespace="default", **spec):
    metadata = {"name": name, "namespace": namespace}
    pod = {"containers": [{"name": "web", "image": "nginx"}]}
    await client.create(
        {"apiVersion": "v1", "kind": "Pod", "metadata": metadata | {"labels": {"app": name}}, "spec": pod}
    )
    spec = {"selector": {"app": name}, "ports": list(ports), **spec}
    await client.create({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec})
    head = {"apiVersion": "multicluster.x-k8s.io/v1beta1", "kind": "ServiceExport"}
    await client.create(head | {"metadata": metadata, "spec": exported or {}})
    await asyncio.sleep(1.5)  # so that the next export is younger: timestamps have whole seconds


async def sources(client, name="web", port="http"):
    """Returns the member of each ready endpoint that an import has for a port."""
    slices = (await client.list("EndpointSlice", labels=f"{names.IMPORTED_SERVICE}={name}"))["items"]
    return sorted(
        labels_of(each)[names.SOURCE_CLUSTER]
        for each in slices
        if port in [p["name"] for p in each.get("ports") or ()]
        for endpoint in each.get("endpoints") or ()
        if endpoint["conditions"]["ready"]
    )


async def until_sources(client, wanted, **which):
    async def holds():
        return await sources(client, **which) == wanted

    await eventually(holds, within=20, every=0.2, what=f"endpoints from {wanted}")


async def reason(federation, cluster, type, name="web", kind=names.SERVICE_EXPORT):
    return condition(await federation.get(cluster, kind, name), type)["reason"]


def test_an_import_exists_in_every_member_as_long_as_one_of_them_exports():
    async def main(federation):
        east, west = federation["east"], federation["west"]
        await asyncio.sleep(1)
        await export(east, sessionAffinity="ClientIP", exported={"exportedLabels": {"team": "shop"}})
        for name in ("east", "west"):
            await until_sources(federation[name], ["east"])
            imported = await federation.get(name, names.SERVICE_IMPORT, "web")
            derived = await federation.get(name, "Service", "derived-web")
            assert imported["spec"]["ips"] == [derived["spec"]["clusterIP"]]
            assert (imported["spec"]["type"], derived["spec"]["sessionAffinity"]) == ("ClusterSetIP", "ClientIP")
            assert imported["spec"]["ports"] == [HTTP | {"protocol": "TCP"}]
            assert labels_of(imported) == {"team": "shop"}
            assert imported["status"]["clusters"] == [{"cluster": "east"}]
        assert [await reason(federation, "east", type) for type in ("Valid", "Ready", "Conflict")] == [
            "Valid",
            "Exported",
            "NoConflicts",
        ]

        await export(west, ports=({"name": "http", "port": 81}, METRICS), clusterIP="None")
        await until_sources(east, ["west"], port="metrics")
        assert await sources(east) == ["east"], "west's port http has another number"
        imported = await federation.get("west", names.SERVICE_IMPORT, "web")
        assert [port["port"] for port in imported["spec"]["ports"]] == [80, 90]
        for name in ("east", "west"):
            assert (await reason(federation, name, "Conflict")).startswith("PortConflict,TypeConflict,SessionAffinity")

        await east.delete(names.SERVICE_EXPORT, "web", "default")
        await until_sources(east, ["west"])
        await asyncio.sleep(1)
        imported = await federation.get("east", names.SERVICE_IMPORT, "web")
        assert (imported["spec"]["type"], imported["spec"].get("ips")) == ("Headless", None)
        assert (await federation.get("east", "Service", "derived-web"))["spec"]["clusterIP"] == "None"

        before = [(await each.list("EndpointSlice"))["items"] for each in federation.clients.values()]
        await asyncio.sleep(2)
        assert before == [(await each.list("EndpointSlice"))["items"] for each in federation.clients.values()]

        await west.delete(names.SERVICE_EXPORT, "web", "default")
        await asyncio.sleep(1)
        for client in federation.clients.values():
            for kind in (names.SERVICE_IMPORT, "Service", "EndpointSlice"):
                left = (await client.list(kind))["items"]
                assert not [name_of(obj) for obj in left if "federation.capstan.io/service" in str(obj["metadata"])]

    simulate(main)


def test_what_cannot_be_exported_or_imported_says_why_and_mends_itself():
    async def main(federation):
        east, west = federation["east"], federation["west"]
        await asyncio.sleep(1)
        head = "{apiVersion: multicluster.x-k8s.io/v1alpha1, kind: ServiceExport"
        await federation.apply(f"{head}, metadata: {{name: far, namespace: default}}}}", "east")
        await asyncio.sleep(0.5)
        assert await reason(federation, "east", "Valid", "far") == "NoService"
        metadata = {"name": "far", "namespace": "default"}
        spec = {"type": "ExternalName", "externalName": "db.example"}
        await east.create({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec})
        await asyncio.sleep(0.5)
        assert await reason(federation, "east", "Valid", "far") == "InvalidServiceType"
        assert await federation.get("west", names.SERVICE_IMPORT, "far") is None

        metadata = {"name": "derived-web", "namespace": "default"}
        own = await west.create(
            {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {"ports": [METRICS]}}
        )
        await export(east)
        assert await reason(federation, "west", "Ready", kind=names.SERVICE_IMPORT) == "Failed"
        assert await federation.get("west", "Service", "derived-web") == own
        await west.delete("Service", "derived-web", "default")
        await until_sources(west, ["east"])

        namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}
        await east.create(namespace)
        await export(east, name="x" * 63, namespace="shop")
        assert await sources(west, name="x" * 63) == []
        await west.create(namespace)
        await until_sources(west, ["east"], name="x" * 63)

    simulate(main)


def test_endpoints_of_a_member_count_while_the_hub_finds_it_ready_and_a_member_that_leaves_keeps_no_import():
    async def main(federation):
        east, west = federation["east"], federation["west"]
        await asyncio.sleep(1)
        await asyncio.gather(export(east), export(west))
        await until_sources(east, ["east", "west"])
        await federation.cut("hub", "west")
        await until_sources(east, ["east"])
        assert await sources(west) == ["east", "west"]
        await federation.world.heal()
        await until_sources(east, ["east", "west"])

        await federation["hub"].delete(names.CLUSTER, "west")
        await until_sources(west, [])
        await until_sources(east, ["east"])
        await asyncio.sleep(3)
        assert await federation.get("hub", names.CLUSTER, "west", "") is None
        assert await federation.get("west", names.SERVICE_IMPORT, "web") is None

    simulate(main)
