"""From a binding to running copies and back, in a member that is pushed to (east) and in one that pulls (west)."""

from cluster.api import meta
from cluster.api._federation import names
from cluster.world.interface import eventually
from tests.federation.harness import simulate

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
        except (TimeoutError, AssertionError):
            raise AssertionError(f"{kind} {name} in {cluster} is {found}") from None
        return found

    async def patch(self, kind, name, patch, cluster="hub"):
        return await self.federation[cluster].patch(kind, name, patch, namespace="shop")

    async def revisions(self):
        """Returns the versions of everything that the controllers under test write."""
        kinds = [("hub", names.WORK), ("hub", names.BINDING)]
        kinds += [(cluster, kind) for cluster in ("hub", *MEMBERS) for kind in ("Deployment", "Service", "ConfigMap")]
        lists = [await self.federation[cluster].list(kind) for cluster, kind in kinds]
        return [meta.revision_of(obj) for each in lists for obj in each["items"]]


def absent(obj):
    return False


def rolled_out(deployment):
    status, wanted = deployment.get("status", {}), deployment["spec"]["replicas"]
    counts = [status.get(name) for name in ("replicas", "updatedReplicas", "availableReplicas")]
    return status.get("observedGeneration") == meta.generation_of(deployment) and counts == [wanted] * 3


def says(text):
    return lambda binding: text in (meta.condition(binding, "FullyApplied") or {}).get("message", "")


def image(deployment):
    return deployment["spec"]["template"]["spec"]["containers"][0]["image"]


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

        await federation["hub"].delete("Namespace", "shop")
        for member in MEMBERS:
            await shop.until("Namespace", "shop", absent, member, namespace="")

    simulate(main)
