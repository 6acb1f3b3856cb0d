"""The detector and the scheduler in a simulated federation, from policies to the clusters of bindings."""

import asyncio
import json

import pytest

from cluster.api import meta
from cluster.base.errors import StatusError
from cluster.federation.api import names
from cluster.federation.controllers.scheduling import targets_of
from cluster.world.interface import eventually
from tests.capstan.cli.seat import Seat
from tests.capstan.federation.harness import simulate

pytestmark = pytest.mark.slow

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
        return all(map(names.is_available, clusters))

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


async def warnings(hub):
    events = (await hub.list("Event", "default"))["items"]
    about_policies = (event for event in events if event["involvedObject"]["kind"] == "PropagationPolicy")
    return sorted((event["reason"], event["count"]) for event in about_policies)


REFUSED = {
    "not both": {"placement": {"clusterAffinity": {}, "clusterAffinities": [{"affinityName": "a"}]}},
    "maxGroups is less than minGroups": {"placement": {"spreadConstraints": [{"minGroups": 2, "maxGroups": 1}]}},
    "spreadByField: cluster": {"placement": {"spreadConstraints": [{"spreadByField": "region"}]}},
    "does not act on this field": {"placement": {"spreadConstraints": [{"spreadByLabel": "rack"}]}},
    "overflowAffinities need": {"placement": {"clusterAffinities": [{"affinityName": "a", "overflowAffinities": []}]}},
    "need values": {
        "placement": {"clusterAffinity": {"labelSelector": {"matchExpressions": [{"key": "a", "operator": "In"}]}}}
    },
    "greater than or equal to 0": {"placement": weighted(east=-1)},
    "needs a name": {"preemption": "Always", "selector": {"apiVersion": "v1", "kind": "Secret"}},
    "needs propagateDeps": {"failover": {"application": {"decisionConditions": {}}}},
}


def test_a_bad_policy_is_reported_once_places_nothing_and_mends_itself():
    async def main(federation):
        hub = federation["hub"]
        await ready(federation)
        for message, spec in REFUSED.items():
            with pytest.raises(StatusError, match=message):
                await hub.create(policy(**spec))

        await hub.create(policy(placement={"clusterAffinity": {"clusterNames": ["eats"]}}))
        await asyncio.sleep(3)
        assert await warnings(hub) == [("NothingSelected", 1), ("UnknownCluster", 1)]
        await federation.apply(WEB)
        binding = await placed(federation, "NoClusterFit")
        assert "there is no cluster eats" in meta.condition(binding, "Scheduled")["message"]

        placement = {"clusterAffinity": None, **weighted(east=0, west=0)}
        await hub.patch(names.PROPAGATION_POLICY, "web", {"spec": {"placement": placement}}, namespace="default")
        await placed(federation, "Unschedulable")
        await asyncio.sleep(3)
        before = await hub.get(names.BINDING, "web-deployment", "default"), await warnings(hub)
        assert before[1] == [("NothingSelected", 1), ("UnknownCluster", 1), ("ZeroWeight", 1), ("ZeroWeight", 1)]
        await hub.patch(names.CLUSTER, "east", {"metadata": {"labels": {"looked": "again"}}})
        await asyncio.sleep(3)
        assert (await hub.get(names.BINDING, "web-deployment", "default"), await warnings(hub)) == before
        assert [await federation.get(name, "Deployment", "web") for name in ("east", "west")] == [None, None]

        mended = {"spec": {"placement": weighted(east=1, west=0)}}
        await hub.patch(names.PROPAGATION_POLICY, "web", mended, namespace="default")
        await placed(federation, east=3)

    simulate(main)


WIDGETS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: widgets.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {kind: Widget, plural: widgets}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
"""


@pytest.mark.fast
def test_placement_explains_a_custom_kind_and_a_member_that_is_cut_off(monkeypatch, capsys):
    async def main(federation):
        hub = federation["hub"]
        seat = Seat(hub, monkeypatch, capsys)
        monkeypatch.setattr("tests.capstan.cli.seat._RunningCluster.spec", federation.spec)

        async def says(word, text):
            async def holds():
                return text in (await seat.run("placement", word)).out

            await eventually(holds, within=30, every=0.5, what=text)

        await ready(federation)
        everywhere = policy("widgets", {"apiVersion": "example.com/v1", "kind": "Widget"})
        await hub.create(everywhere | {"kind": "ClusterPropagationPolicy", "metadata": {"name": "widgets"}})
        for cluster in ("hub", "west"):
            await federation.apply(WIDGETS, cluster)
        await federation.apply(WEB)
        await hub.create(policy(placement=weighted(east=1, west=2), propagateDeps=True))
        await placed(federation, east=1, west=2)
        await federation.apply("{apiVersion: example.com/v1, kind: Widget, metadata: {name: one}}")
        await says("widget/one", "Widget one is placed on west.")
        await says("widget/one", "APIEnablement: it does not serve Widget in example.com/v1")
        await says("deployment/web", "east      True    1        1          applied, healthy")

        await federation.cut("hub", "east")
        await says("deployment/web", "east is not Ready")
        await hub.patch("Deployment", "web", {"spec": {"replicas": 6}}, namespace="default")
        await placed(federation, east=2, west=4)
        assert "nothing fails over: the federation was started without --failover" in await seat.good(
            "placement", "deployment", "web"
        )
        data = json.loads(await seat.good("placement", "deployment/web", "-o", "json"))
        assert data["policy"] == "PropagationPolicy default/web"
        assert [(each["cluster"], each["ready"], each["weight"], each["replicas"]) for each in data["clusters"]] == [
            ("east", "False", 1, 2),
            ("west", "True", 2, 4),
        ]
        only_west = {"spec": {"placement": {"clusterAffinity": {"exclude": ["east"]}}}}
        await hub.patch(names.PROPAGATION_POLICY, "web", only_west, namespace="default")
        await says("deployment/web", "east has not confirmed that its copy is removed")
        assert "with its kind" in (await seat.run("placement", "web")).error

    simulate(main)
