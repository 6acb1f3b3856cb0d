"""Follows a binding to its running copies and back, in a member that is pushed to (east) and one that pulls (west)."""

import asyncio

import pytest

from cluster.api import meta
from cluster.base.errors import StatusError
from cluster.controllers.plan_executor import PlanExecutor
from cluster.federation.api import names
from cluster.federation.controllers import works
from cluster.world.interface import eventually
from tests.capstan.federation.harness import simulate

pytestmark = pytest.mark.slow

MEMBERS = ("east", "west")
WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop, labels: {old: "yes"}}
spec:
  replicas: 4
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "web:1"}]}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {type: NodePort, ports: [{port: 80}]}}
"""
SHOP = """
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
---
apiVersion: policy.karmada.io/v1alpha1
kind: PropagationPolicy
metadata: {name: all, namespace: shop}
spec:
  resourceSelectors:
  - {apiVersion: apps/v1, kind: Deployment}
  - {apiVersion: v1, kind: Service}
  - {apiVersion: v1, kind: ConfigMap}
  - {apiVersion: batch/v1, kind: Job}
  placement: {replicaScheduling: {replicaSchedulingType: Divided, replicaDivisionPreference: Weighted}}
"""


class Shop:
    """The namespace shop of a federation."""

    def __init__(self, federation):
        self.federation = federation

    async def open(self):
        for member in MEMBERS:
            await self.until(names.CLUSTER, member, lambda cluster: names.readiness(cluster) == "True", namespace="")
        await self.federation.apply(SHOP)
        for member in MEMBERS:
            await self.until("Namespace", "shop", cluster=member, namespace="")
        return self

    async def get(self, kind, name, cluster="hub"):
        return await self.federation.get(cluster, kind, name, "shop")

    async def until(self, kind, name, holds=bool, cluster="hub", namespace="shop"):
        found = None

        async def check():
            nonlocal found
            found = await self.federation.get(cluster, kind, name, namespace)
            return holds(found) if found else holds is absent

        try:
            await eventually(check, within=30)
        except AssertionError:
            raise AssertionError(f"{kind} {name} in {cluster} is {found}") from None
        return found

    async def patch(self, kind, name, patch, cluster="hub"):
        return await self.federation[cluster].patch(kind, name, patch, namespace="shop")


def absent(obj):
    return False


def rolled_out(deployment):
    status, wanted = deployment.get("status", {}), deployment["spec"]["replicas"]
    counts = [status.get(name) for name in ("replicas", "updatedReplicas", "availableReplicas")]
    return status.get("observedGeneration") == meta.generation_of(deployment) and counts == [wanted] * 3


def says(text, type="FullyApplied"):
    return lambda obj: text in (meta.condition(obj, type) or {}).get("message", "")


def containers(deployment):
    return deployment["spec"]["template"]["spec"]["containers"]


def test_copies_follow_their_template_and_keep_what_the_member_owns():
    async def main(federation):
        shop = await Shop(federation).open()
        await federation.apply(WEB)
        web = await shop.until("Deployment", "web", rolled_out)
        assert meta.condition(web, "Available")["status"] == "True"
        binding = await shop.until(names.BINDING, "web-deployment", says("every member has applied"))
        assert [item["health"] for item in binding["status"]["aggregatedStatus"]] == ["Healthy"] * 2

        services = {member: await shop.until("Service", "web", cluster=member) for member in MEMBERS}
        for member in MEMBERS:
            drift = {"metadata": {"labels": {"own": "yes"}}, "spec": {"replicas": 9, "paused": True}}
            await shop.patch("Deployment", "web", drift, member)
        await shop.patch("Deployment", "web", {"metadata": {"labels": {"old": None}}, "spec": {"replicas": 6}})
        await shop.patch("Service", "web", {"spec": {"selector": {"app": "web"}}})
        await shop.until("Deployment", "web", rolled_out)
        for member in MEMBERS:
            copy = await shop.get("Deployment", "web", member)
            assert (copy["spec"]["replicas"], copy["spec"].get("paused")) == (3, None)
            assert {"old", "own"} & set(meta.labels_of(copy)) == {"own"}
            service = await shop.until("Service", "web", lambda each: "selector" in each["spec"], member)
            assert service["spec"] == services[member]["spec"] | {"selector": {"app": "web"}}
            await federation[member].delete("Service", "web", "shop")
            await shop.until("Service", "web", cluster=member)

        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        head = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data", "namespace": "shop"}}
        await federation["hub"].create(head | {"spec": claim})  # its finalizer must not hold the namespace
        await federation["hub"].delete("Namespace", "shop")
        for member in MEMBERS:
            await shop.until("Namespace", "shop", absent, member, namespace="")

    simulate(main)


def override(path, value="{name: side, image: side}"):
    return f"""
    apiVersion: policy.karmada.io/v1alpha1
    kind: OverridePolicy
    metadata: {{name: west, namespace: shop}}
    spec:
      resourceSelectors: [{{apiVersion: apps/v1, kind: Deployment}}]
      overrideRules:
      - targetCluster: {{clusterNames: [west]}}
        overriders: {{plaintext: [{{operator: add, path: {path}, value: {value}}}]}}
    """


def settings(value, name="settings"):
    return f"{{apiVersion: v1, kind: ConfigMap, metadata: {{name: {name}, namespace: shop}}, data: {{from: {value}}}}}"


def test_an_override_that_does_not_fit_places_nothing_and_a_settled_federation_sends_no_write(monkeypatch):
    async def main(federation):
        shop = await Shop(federation).open()
        await federation.apply(override("/spec/template/spec/contianers/-"))
        await federation.apply(WEB)
        message = "OverridePolicy shop/west does not fit in cluster west: there is no map or list /spec/template/"
        await shop.until(names.BINDING, "web-deployment", says(message))
        await asyncio.sleep(0.5)
        assert [await shop.get("Deployment", "web", member) for member in MEMBERS] == [None, None]
        assert any(message in event["message"] for event in (await federation["hub"].list("Event", "shop"))["items"])

        await federation["hub"].delete(names.OVERRIDE_POLICY, "west", "shop")
        await federation.apply(override("/spec/template/spec/containers/-", "{name: Not_A_Name, image: side}"))
        await shop.until(names.BINDING, "web-deployment", says("west: the member refuses it: "))
        await federation["hub"].delete(names.OVERRIDE_POLICY, "west", "shop")
        await federation.apply(override("/spec/template/spec/containers/-"))  # the member adds its defaults to it
        await shop.until("Deployment", "web", lambda web: len(containers(web)) == 2 and rolled_out(web), "west")
        await shop.until("Deployment", "web", rolled_out)
        assert len(containers(await shop.get("Deployment", "web", "east"))) == 1

        await asyncio.sleep(0.5)
        sent, write = [], PlanExecutor._write
        monkeypatch.setattr(PlanExecutor, "_write", lambda *args: sent.append(args[1]) or write(*args))
        for work in (await federation["hub"].list(names.WORK))["items"]:  # each is reconciled again on both sides
            touch, space = {"metadata": {"labels": {"touched": "yes"}}}, meta.namespace_of(work)
            await federation["hub"].patch(names.WORK, meta.name_of(work), touch, namespace=space)
        await asyncio.sleep(0.5)
        assert [action for action in sent if "web" in repr(action)] == []

    simulate(main)


def test_an_object_of_the_member_is_left_alone_until_the_policy_says_overwrite():
    async def main(federation):
        shop = await Shop(federation).open()
        own = [(await federation.apply(settings("member"), member))[0] for member in MEMBERS]
        await federation.apply(settings("hub"))
        await shop.until(names.BINDING, "settings-configmap", says("; west: the member already has ConfigMap shop/"))
        await federation["hub"].delete("ConfigMap", "settings", "shop")
        for member in MEMBERS:
            name = works.name_for("ConfigMap", "shop", "settings")
            await shop.until(names.WORK, name, absent, namespace=names.execution_space(member))
        assert [await shop.get("ConfigMap", "settings", member) for member in MEMBERS] == own

        await federation.apply(settings("hub"))
        change = {"conflictResolution": "Overwrite", "preserveResourcesOnDeletion": True}
        await shop.patch(names.PROPAGATION_POLICY, "all", {"spec": change})
        await shop.until(names.BINDING, "settings-configmap", says("every member has applied"))
        await federation["hub"].delete("ConfigMap", "settings", "shop")
        for member, before in zip(MEMBERS, own, strict=True):
            kept = await shop.until("ConfigMap", "settings", lambda each: not meta.labels_of(each), member)
            assert (meta.uid_of(kept), kept["data"]) == (meta.uid_of(before), {"from": "hub"})

    simulate(main)


def test_a_member_that_is_cut_off_changes_nothing_even_after_restarts_and_catches_up_when_it_returns():
    async def main(federation):
        async def found(name):
            return [await shop.get("ConfigMap", name, member) for member in MEMBERS]

        shop = await Shop(federation).open()
        for name in ("stays", "goes", "both"):
            await federation.apply(settings("hub", name))
            await shop.until(names.BINDING, f"{name}-configmap", says("every member has applied"))
        stays, goes = await found("stays"), await found("goes")
        for member in MEMBERS:
            await federation.cut("hub", member)
        for name in ("goes", "both"):
            await federation["hub"].delete("ConfigMap", name, "shop")
        for member in MEMBERS:
            await federation[member].delete("ConfigMap", "both", "shop")
        await asyncio.sleep(1)
        assert await found("both") == [None, None], "the agent's cache still has that Work"
        for host in ("federation-manager-0", "west.federation-agent-0"):
            await federation.world.crash(host)
            await federation.world.restart(host)
        await asyncio.sleep(4)
        assert (await found("stays"), await found("goes")) == (stays, goes)

        await federation.world.heal()
        for member in MEMBERS:
            await shop.until("ConfigMap", "goes", absent, member)
        assert (await found("stays"), await found("both")) == (stays, [None, None])

    simulate(main)


JOB = """
apiVersion: batch/v1
kind: Job
metadata: {name: once, namespace: shop}
spec:
  parallelism: 2
  completions: 4
  template: {spec: {restartPolicy: Never, containers: [{name: once, image: busybox, command: [sleep, "1"]}]}}
"""
WORK = """
apiVersion: work.karmada.io/v1alpha1
kind: Work
metadata: {name: one, namespace: karmada-es-west}
spec: {workload: {manifests: [{apiVersion: example.com/v1, kind: Widget, metadata: {name: one, namespace: shop}}]}}
"""
WIDGETS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
"""


def test_a_finished_job_is_not_run_again_and_a_kind_waits_until_the_member_serves_it():
    async def main(federation):
        shop = await Shop(federation).open()
        await federation.apply(JOB)
        job = await shop.until("Job", "once", lambda job: meta.condition(job, "Complete"))
        assert job["status"]["succeeded"] == 4
        for member in MEMBERS:
            await federation[member].delete("Job", "once", "shop", propagation="Background")
        await asyncio.sleep(0.5)
        assert [await shop.get("Job", "once", member) for member in MEMBERS] == [None, None]

        (work,) = await federation.apply(WORK)

        async def until_it_says(text):
            await shop.until(names.WORK, "one", says(text, "Applied"), namespace=meta.namespace_of(work))

        await until_it_says("the member does not serve Widget.example.com")
        await federation.apply(WIDGETS, "west")
        await until_it_says("the member has the manifest")
        work = await federation["hub"].get(names.WORK, "one", meta.namespace_of(work))
        works.manifest_of(work)["metadata"]["name"] = "two"
        with pytest.raises(StatusError, match="name cannot change"):
            await federation["hub"].update(work)

    simulate(main)
