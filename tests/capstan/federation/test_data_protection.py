"""A member's data outlasts a deletion that Karmada's label forbids, and a workload that is scaled to zero."""

import asyncio

import pytest
import yaml

from cluster.api import meta
from cluster.api.kinds import KINDS
from cluster.apiserver.admission import deletion_protection
from cluster.apiserver.admission.review import CREATE, Review, Sources
from cluster.base.errors import StatusError
from cluster.federation.api import definitions, names
from cluster.federation.controllers import scheduling
from cluster.world.interface import eventually
from tests.capstan.federation.harness import simulate
from tests.capstan.federation.placement_objects import AGGREGATED, DYNAMIC, binding, cluster
from tests.capstan.federation.test_placement import placed, policy, ready, weighted

pytestmark = pytest.mark.slow

LABEL = "resourcetemplate.karmada.io/deletion-protected"


def named(kind, name, namespace="", protection=""):
    metadata = {"name": name, "labels": {LABEL: protection} if protection else {}}
    return {"apiVersion": "v1", "kind": kind, "metadata": metadata | ({"namespace": namespace} if namespace else {})}


def label(value):
    return {"metadata": {"labels": {LABEL: value}}}


async def refusal(request):
    with pytest.raises(StatusError) as caught:
        await request
    assert caught.value.reason == "Forbidden"
    return caught.value.message


async def gone(federation, *where):
    async def is_gone():
        return await federation.get(*where) is None

    await eventually(is_gone, within=60)


def test_a_protected_namespace_and_the_namespace_of_a_protected_object_stay_in_the_members():
    async def main(federation):
        hub = federation["hub"]
        await ready(federation)
        await hub.create(named("Namespace", "vault", protection="Always"))
        await eventually(lambda: federation.get("east", "Namespace", "vault", ""), within=30)
        await federation["east"].create(named("Secret", "own", "vault"))
        assert f"remove its label {LABEL}" in await refusal(hub.delete("Namespace", "vault"))

        await hub.create(named("ConfigMap", "ledger", "vault", "Always"))
        await hub.patch("Namespace", "vault", label(None))
        assert "ConfigMap ledger in it is protected" in await refusal(hub.delete("Namespace", "vault"))
        await refusal(hub.delete("ConfigMap", "ledger", "vault"))
        await asyncio.sleep(5)
        assert not meta.deleting(await federation["east"].get("Secret", "own", "vault"))

        await hub.patch("ConfigMap", "ledger", label("Never"), namespace="vault")
        await hub.delete("Namespace", "vault")
        await gone(federation, "east", "Namespace", "vault", "")

    simulate(main)


def test_the_definition_of_a_protected_object_stays():
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
    spec = {
        "group": "x.test",
        "scope": "Cluster",
        "names": {"kind": "Thing", "plural": "things"},
        "versions": [version],
    }
    definition = named("CustomResourceDefinition", "things.x.test") | {"apiVersion": "apiextensions.k8s.io/v1"}

    async def main(federation):
        hub = federation["hub"]
        await ready(federation)
        await hub.create(definition | {"spec": spec})
        await asyncio.sleep(1)
        await hub.create(named("Thing", "one", protection="Always") | {"apiVersion": "x.test/v1"})
        assert "Thing one in it is protected" in await refusal(hub.delete("CustomResourceDefinition", "things.x.test"))

    simulate(main)


@pytest.mark.parametrize("strategy", [DYNAMIC, AGGREGATED])
def test_a_divided_workload_without_requests_gets_no_further_copies_at_zero_replicas(strategy):
    assert scheduling.schedule(binding(0, strategy, {"a": 1}), [cluster("a"), cluster("b")]).targets == {"a": 0}


@pytest.mark.parametrize(("value", "warnings"), [("true", 1), ("Always", 0)])
def test_a_value_that_protects_nothing_gets_a_warning(value, warnings):
    defined = {meta.name_of(each): each for each in definitions.of_hub()}
    review = Review(KINDS["Namespace"], CREATE, named("Namespace", "vault", protection=value))
    deletion_protection.validate(review, Sources(0, lambda kind, key: defined.get(key), None, None), ())
    assert len(review.warnings) == warnings


def test_the_label_protects_custom_kinds_in_the_hub_and_nothing_in_a_member():
    async def main(federation):
        hub = federation["hub"]
        await ready(federation)
        await hub.patch(names.CLUSTER, "east", label("Always"))
        await refusal(hub.delete(names.CLUSTER, "east"))

        await hub.create(named("ConfigMap", "ledger", "default", "Always"))
        await hub.create(policy(selector={"apiVersion": "v1", "kind": "ConfigMap", "name": "ledger"}, placement={}))
        await eventually(lambda: federation.get("east", "ConfigMap", "ledger"), within=30)
        only_west = {"spec": {"placement": {"clusterAffinity": {"clusterNames": ["west"]}}}}
        await hub.patch(names.PROPAGATION_POLICY, "web", only_west, namespace="default")
        await gone(federation, "east", "ConfigMap", "ledger")

    simulate(main)


DEPLOYMENT = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
      containers: [{name: web, image: pause, resources: {requests: {cpu: 10m}}}]
"""
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
REQUESTS = {"replicaRequirements": {"resourceRequest": {"pods": "1"}}}


async def volumes(federation, kind="Deployment"):
    """Returns the uids of the members' volumes, once the members have had time to follow the hub."""
    await asyncio.sleep(20)
    template = await federation.get("hub", kind, "web")
    assert template["status"]["observedGeneration"] == meta.generation_of(template)
    found = {name: (await federation[name].list("PersistentVolume"))["items"] for name in ("east", "west")}
    return {name: [meta.uid_of(each) for each in items if not meta.deleting(each)] for name, items in found.items()}


async def scale(federation, replicas, kind="Deployment", field="replicas"):
    await federation["hub"].patch(kind, "web", {"spec": {field: replicas}}, namespace="default")


@pytest.mark.soak(each=2)
@pytest.mark.parametrize(("placement", "each"), [({}, 2), (weighted(east=1, west=1), 1)], ids=["duplicated", "divided"])
def test_scaling_to_zero_and_back_keeps_the_volumes(placement, each):
    async def main(federation):
        await ready(federation)
        await federation.apply(DEPLOYMENT)
        await federation["hub"].create(named("PersistentVolumeClaim", "data", "default") | {"spec": CLAIM})
        await federation["hub"].create(policy(propagateDeps=True, placement=placement))
        before = await volumes(federation)
        assert list(map(len, before.values())) == [1, 1]

        await scale(federation, 1)
        assert await volumes(federation) == before
        await scale(federation, 0)
        await placed(federation, east=0, west=0)
        assert await volumes(federation) == before
        assert not (await federation["east"].list("Pod", "default"))["items"]
        await scale(federation, 2)
        await placed(federation, east=each, west=each)
        assert await volumes(federation) == before

    simulate(main)


def test_a_statefulset_that_owns_its_claims_keeps_them_until_the_policy_excludes_their_member():
    template = yaml.safe_load(DEPLOYMENT) | {"kind": "StatefulSet"}
    del template["spec"]["template"]["spec"]["volumes"]
    template["spec"] |= {
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": CLAIM}],
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"},
    }

    async def main(federation):
        hub, selector = federation["hub"], {"apiVersion": "apps/v1", "kind": "StatefulSet"}
        await ready(federation)
        await hub.create(template)
        await hub.create(policy(selector=selector, placement=weighted(east=1, west=1)))
        before = await volumes(federation, "StatefulSet")
        assert list(map(len, before.values())) == [1, 1]

        await scale(federation, 1, "StatefulSet")
        assert await volumes(federation, "StatefulSet") == before
        only_west = {"spec": {"placement": {"clusterAffinity": {"clusterNames": ["west"]}}}}
        await hub.patch(names.PROPAGATION_POLICY, "web", only_west, namespace="default")
        assert await volumes(federation, "StatefulSet") == {"east": [], "west": before["west"]}

    simulate(main)


def test_a_divided_job_without_parallelism_is_paused_and_keeps_its_copies():
    worker = {"name": "web", "image": "busybox", "command": ["sleep", "1000"], "resources": {"requests": {"cpu": "1m"}}}
    pod = {"restartPolicy": "Never", "containers": [worker]}
    spec = {"parallelism": 2, "completions": 4, "template": {"spec": pod}}

    async def main(federation):
        async def copies():
            await asyncio.sleep(10)
            found = [await federation.get(name, "Job", "web") for name in ("east", "west")]
            return [(meta.uid_of(job), job["spec"]["completions"], job["spec"]["parallelism"]) for job in found]

        await ready(federation)
        await federation["hub"].create(named("Job", "web", "default") | {"apiVersion": "batch/v1", "spec": spec})
        selector = {"apiVersion": "batch/v1", "kind": "Job"}
        await federation["hub"].create(policy(selector=selector, placement=weighted(east=1, west=1)))
        before = await copies()
        await scale(federation, 0, "Job", "parallelism")
        assert await copies() == [(uid, 2, 0) for uid, _, _ in before]
        await scale(federation, 2, "Job", "parallelism")
        assert await copies() == before

    simulate(main)


@pytest.mark.parametrize("strategy", [{}, DYNAMIC, AGGREGATED])
@pytest.mark.parametrize("spread", [[], [{"spreadByField": field, "maxGroups": 1} for field in ("region", "cluster")]])
def test_at_zero_replicas_no_strategy_moves_or_removes_a_copy(strategy, spread):
    clusters = [cluster("a", room=1, region="eu"), cluster("b", region="us"), cluster("c", region="us")]
    scaled = binding(0, strategy | {"spreadConstraints": spread}, {"a": 2}, **REQUESTS)
    assert scheduling.schedule(scaled, clusters).targets == {"a": 0}


def test_a_workload_without_claims_leaves_a_member_whose_share_is_zero():
    moved = binding(2, weighted(a=0, b=1), {"a": 1, "b": 1}, **REQUESTS)
    assert scheduling.schedule(moved, [cluster("a"), cluster("b")]).targets == {"b": 2}


def test_an_eviction_that_is_taken_back_keeps_the_volume():
    async def main(federation):
        hub = federation["hub"]
        await ready(federation)
        await federation.apply(DEPLOYMENT)
        await hub.create(named("PersistentVolumeClaim", "data", "default") | {"spec": CLAIM})
        await hub.create(policy(propagateDeps=True, placement={"clusterAffinity": {"clusterNames": ["east"]}}))
        before = await volumes(federation)
        assert len(before["east"]) == 1

        await hub.patch(names.CLUSTER, "east", {"spec": {"taints": [{"key": "down", "effect": "NoExecute"}]}})
        await placed(federation, "NoClusterFit")
        await asyncio.sleep(5)
        await hub.patch(names.CLUSTER, "east", {"spec": {"taints": None}})
        await placed(federation, east=2)
        assert await volumes(federation) == before
        assert not meta.deleting(await federation.get("east", "PersistentVolumeClaim", "data"))

    simulate(main, failover=True)
