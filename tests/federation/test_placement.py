"""The detector and the scheduler in a simulated federation, from policies to the clusters of bindings."""

from cluster.api import meta
from cluster.api._federation import names
from cluster.controllers._federation.scheduling import targets_of
from cluster.world.interface import eventually
from tests.federation.harness import simulate

WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: web, image: pause, envFrom: [{configMapRef: {name: settings}}]}]
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: default}}
"""


def policy(name="web", selector=None, **spec):
    selector = selector or {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    head = {"apiVersion": "policy.karmada.io/v1alpha1", "kind": "PropagationPolicy"}
    return head | {
        "metadata": {"name": name, "namespace": "default"},
        "spec": {"resourceSelectors": [selector], **spec},
    }


def weighted(**weights):
    rules = [{"targetCluster": {"clusterNames": [name]}, "weight": weight} for name, weight in weights.items()]
    return {"replicaScheduling": {"weightPreference": {"staticWeightList": rules}}}


async def until(federation, name, wanted):
    async def holds():
        return wanted(await federation.get("hub", names.BINDING, name))

    await eventually(holds, within=30)
    return await federation.get("hub", names.BINDING, name)


async def placed(federation, reason="Success", **targets):
    def wanted(binding):
        scheduled = binding and meta.condition(binding, "Scheduled")
        return bool(scheduled) and (scheduled["reason"], targets_of(binding["spec"])) == (reason, targets)

    return await until(federation, "web-deployment", wanted)


async def ready(federation):
    async def reported():
        clusters = (await federation["hub"].list(names.CLUSTER))["items"]
        return all(each.get("status", {}).get("apiEnablements") and not each["spec"].get("taints") for each in clusters)

    await eventually(reported, within=60)


def test_a_template_follows_its_policy_from_creation_to_deletion():
    async def main(federation):
        hub = federation["hub"]
        await ready(federation)
        await federation.apply(WEB)
        created = await hub.create(policy(placement=weighted(east=1, west=2), propagateDeps=True))
        binding = await placed(federation, east=1, west=2)
        template = await hub.get("Deployment", "web", "default")
        for claimed in (template, binding):
            assert meta.labels_of(claimed)["propagationpolicy.karmada.io/permanent-id"] == meta.uid_of(created)
            assert meta.annotations_of(claimed)["propagationpolicy.karmada.io/name"] == "web"

        await hub.patch("Deployment", "web", {"spec": {"replicas": 6}}, namespace="default")
        binding = await placed(federation, east=2, west=4)
        required = [{"namespace": "default", "name": "web-deployment", "clusters": binding["spec"]["clusters"]}]
        await until(federation, "settings-configmap", lambda found: found and found["spec"]["requiredBy"] == required)

        await hub.delete(names.PROPAGATION_POLICY, "web", "default")
        released = await until(federation, "web-deployment", lambda found: not meta.labels_of(found))
        assert released["spec"] == binding["spec"]

        await hub.create(policy("next", placement={"clusterAffinity": {"clusterNames": ["west"]}}))
        await placed(federation, west=6)
        await until(federation, "settings-configmap", lambda found: found is None)
        await hub.delete("Deployment", "web", "default")
        await until(federation, "web-deployment", lambda found: found is None)

    simulate(main)
