"""Objects and faults that have ended the manager, made it write for ever, or cost a member its copies."""

import asyncio
import json

import pytest

from cluster.api.meta import condition, revision_of, uid_of
from cluster.client.client import Client
from cluster.federation.api import names
from tests.capstan.federation.harness import simulate
from tests.capstan.federation.test_failover import WEB, copies, events, state, until

pytestmark = pytest.mark.slow

MCS = "multicluster.x-k8s.io/v1alpha1"
DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: foos.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Foo, plural: foos}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
"""


def made(api, kind, name, namespace="default", **fields):
    return {"apiVersion": api, "kind": kind, "metadata": {"name": name, "namespace": namespace}, **fields}


def policy(name, *selected, to=()):
    selectors = [dict(zip(("apiVersion", "kind", "name"), each.split(), strict=False)) for each in selected]
    spec = {"resourceSelectors": selectors, "placement": {"clusterAffinity": {"clusterNames": list(to)}}}
    return made("policy.karmada.io/v1alpha1", "ClusterPropagationPolicy", name, "", spec=spec)


def has(federation, *place):
    async def read():
        return await federation.get(*place) is not None

    return read


def applied(federation, name):
    async def read():
        return (condition(await federation.get("hub", names.BINDING, name) or {}, "FullyApplied") or {}).get("reason")

    return read


async def assert_left_alone(federation, *place):
    await asyncio.sleep(0.2)
    before = revision_of(await federation.get(*place))
    await asyncio.sleep(0.2)
    assert revision_of(await federation.get(*place)) == before


async def deploy(federation):
    for name in ("east", "west"):
        await until(state(federation, name), "ClusterReady")
    await federation.apply(WEB.replace("tolerationSeconds: 1", "tolerationSeconds: 0"))
    await until(copies(federation), [1, 1])


def test_objects_written_by_hand_do_not_end_the_manager_or_make_it_write_for_ever():
    async def main(federation):
        hub = federation["hub"]
        await deploy(federation)
        binding = await hub.get(names.BINDING, "web-deployment", "default")
        await hub.create(binding | {"metadata": {"name": "second", "namespace": "default"}})
        await until(applied(federation, "second"), "SyncWorkFailed")
        [work] = (await hub.list(names.WORK, "karmada-es-east"))["items"]
        await hub.create(made(work["apiVersion"], "Work", "astray", spec=work["spec"]))
        await assert_left_alone(federation, "hub", names.WORK, work["metadata"]["name"], "karmada-es-east")
        assert "no member reads" in condition(await federation.get("hub", names.WORK, "astray"), "Applied")["message"]

        of_member = json.dumps([{"kind": "member:Pod", "namespace": "default", "name": "x"}])
        for text in ("[" * 5000, of_member):
            keys = ("policy.karmada.io/applied-placement", "resourcebinding.karmada.io/dependencies")
            patch = {"metadata": {"annotations": dict.fromkeys(keys, text)}}
            await hub.patch(names.BINDING, "web-deployment", patch, namespace="default")
        await federation.cut("hub", "east")
        work["status"]["manifestStatuses"][0]["status"]["conditions"] = ["odd"]
        await hub.patch(
            names.WORK,
            work["metadata"]["name"],
            {"status": work["status"]},
            namespace="karmada-es-east",
            subresource="status",
        )
        await asyncio.sleep(0.1)
        await federation.world.heal()
        await hub.patch("Deployment", "web", {"spec": {"replicas": 4}}, namespace="default")
        await until(copies(federation), [2, 2])

    simulate(main)


@pytest.mark.fast
def test_karmadas_example_of_a_service_across_clusters_applies():
    async def main(federation):
        hub = federation["hub"]
        await deploy(federation)
        definition = "apiextensions.k8s.io/v1 CustomResourceDefinition serviceexports.multicluster.x-k8s.io"
        await hub.create(policy("export", definition, "v1 Service", f"{MCS} ServiceExport", to=["east"]))
        await hub.create(made("v1", "Service", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]}))
        await hub.create(made(MCS, "ServiceExport", "web"))
        await until(has(federation, "west", names.SERVICE_IMPORT, "web"), True)
        await hub.create(made(MCS, "ServiceImport", "web", spec={"type": "ClusterSetIP", "ports": [{"port": 80}]}))
        await hub.create(policy("import", f"{MCS} ServiceImport", to=["west"]))
        await until(applied(federation, "web-serviceimport"), "FullyAppliedSuccess")
        await assert_left_alone(federation, "west", names.SERVICE_IMPORT, "web")
        assert await federation.get("west", "Service", "derived-web")
        assert (await hub.list(names.CLUSTER_BINDING))["items"] == []

    simulate(main)


def test_a_kind_that_is_not_served_is_asked_for_only_while_a_policy_selects_it(monkeypatch):
    asked, right = [], Client.list

    def listing(client, kind, *more, **options):
        asked.append(kind)
        return right(client, kind, *more, **options)

    monkeypatch.setattr(Client, "list", listing)

    async def main(federation):
        hub = federation["hub"]
        await hub.create(made("v1", "Namespace", "shop", ""))
        await hub.create(policy("early", "example.com/v1 Foo", "v1 Namespace shop", to=["west"]))
        await until(has(federation, "east", "Namespace", "shop", ""), True)
        shop = uid_of(await federation.get("east", "Namespace", "shop", ""))
        assert "Foo.example.com" in asked
        assert (await hub.list(names.CLUSTER_BINDING))["items"] == []
        await hub.delete(names.CLUSTER_PROPAGATION_POLICY, "early")
        asked.clear()
        await asyncio.sleep(2.1)
        assert "Foo.example.com" not in asked

        definition = "apiextensions.k8s.io/v1 CustomResourceDefinition foos.example.com"
        await hub.create(policy("late", "example.com/v1 Foo", definition))
        await federation.apply(DEFINITION)
        await until(has(federation, "west", "CustomResourceDefinition", "foos.example.com", ""), True)
        await hub.create(made("example.com/v1", "Foo", "one", "shop"))
        for member in ("east", "west"):
            await until(has(federation, member, "Foo.example.com", "one", "shop"), True)
        assert uid_of(await federation.get("east", "Namespace", "shop", "")) == shop

    simulate(main)


def test_a_hub_that_is_cut_off_evicts_no_member_and_one_that_loses_its_data_gets_its_copies_again():
    async def main(federation):
        world = federation.world
        await deploy(federation)
        for name in ("east", "west"):
            await federation.cut("hub", name)
        await until(state(federation, "west"), "ClusterStatusUnknown not-ready:NoExecute unreachable:NoSchedule")
        assert await state(federation, "east")() == "ClusterReady"
        await world.heal()
        await until(state(federation, "west"), "ClusterReady")
        assert await events(federation, "TaintUntolerated") == {}

        hosts = [name for name in await world.host_statuses() if name.startswith("east.") and name.endswith("-0")]
        for name in hosts:
            await world.crash(name)
        for name in hosts:
            await world.restart(name, wipe=True)
        await until(state(federation, "east"), "ClusterReady")
        await until(copies(federation), [1, 1])

    simulate(main, failover=True)
