"""Members that fail, return and leave in the simulator, at the times that the settings predict."""

import asyncio
from dataclasses import replace

import pytest

from capstan.checkers.registry import CHECKS, evaluate
from capstan.execution import runner
from capstan.federation.execution.members import cluster_object
from capstan.scenario import reader
from cluster.api import views
from cluster.api.meta import condition, deleting, name_of
from cluster.base.errors import StatusError
from cluster.config.spec import FederationMembers, Member
from cluster.federation.api import names
from cluster.world.interface import eventually
from tests.capstan.federation.harness import simulate

pytestmark = pytest.mark.slow

LATENCY = 0.2
"""This allows for the requests between a decision and its observation."""
WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: nginx}]}
---
apiVersion: policy.karmada.io/v1alpha1
kind: PropagationPolicy
metadata: {name: web, namespace: default}
spec:
  resourceSelectors: [{apiVersion: apps/v1, kind: Deployment, name: web}]
  placement:
    clusterTolerations: [{key: cluster.karmada.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 1}]
    replicaScheduling: {replicaSchedulingType: Divided, replicaDivisionPreference: Weighted}
"""
DOWN = {"key": "down", "effect": "NoExecute"}


async def until(read, wanted, within=15):
    """Waits until `read` returns the wanted value, and returns the simulated time."""
    seen = []

    async def holds():
        seen[:] = [await read()]
        return seen[0] == wanted

    try:
        await eventually(holds, within=within, every=0.1)
    except AssertionError:
        assert seen[0] == wanted
    return asyncio.get_running_loop().time()


def state(federation, name):
    """Returns a reader of a Cluster's reason for Ready and its taints."""

    async def read():
        cluster = await federation.get("hub", names.CLUSTER, name, "")
        taints = sorted(f"{taint['key'].rpartition('/')[2]}:{taint['effect']}" for taint in views.taints(cluster))
        return " ".join([(condition(cluster, "Ready") or {}).get("reason", ""), *taints])

    return read


def copies(federation):
    """Returns a reader of the ready replicas of web in each member, with None where it has no copy."""

    async def read():
        found = [await federation.get(name, "Deployment", "web") for name in ("east", "west")]
        return [each and each.get("status", {}).get("readyReplicas", 0) for each in found]

    return read


def present(federation, kind, name):
    async def read():
        return await federation.get("hub", kind, name, "") is not None

    return read


async def events(federation, reason):
    found = (await federation["hub"].list("Event"))["items"]
    return {each["involvedObject"]["kind"]: each for each in found if each["reason"] == reason}


@pytest.mark.parametrize("lost", ["east", "west"], ids=["push", "pull"])
def test_a_member_that_is_cut_off_is_evicted_at_the_predicted_time_and_loses_its_copy_when_it_is_back(lost):
    async def main(federation):
        spec = federation.spec
        settings, timeout = spec.federation.settings(spec.profile), spec.timing.request_timeout
        if lost == "east":
            earliest, down = settings.failure_threshold, "ClusterNotReachable not-ready:NoExecute not-ready:NoSchedule"
            latest = settings.status_update + earliest + max(settings.status_update, timeout) + timeout
        else:
            latest, down = settings.monitor_grace, "ClusterStatusUnknown not-ready:NoExecute unreachable:NoSchedule"
            earliest = latest - settings.lease_renew

        async def evicted():
            binding = await federation.get("hub", names.BINDING, "web-deployment")
            return lost not in [each["name"] for each in binding["spec"].get("clusters", ())]

        for name in ("east", "west"):
            await until(state(federation, name), "ClusterReady")
        await federation.apply(WEB)
        cut = await until(copies(federation), [1, 1])
        await federation.cut("hub", lost)
        tainted = await until(state(federation, lost), down)
        assert earliest - LATENCY <= tainted - cut <= latest + LATENCY
        assert await until(evicted, True) - tainted == pytest.approx(1, abs=LATENCY)
        await until(copies(federation), [1, 2] if lost == "east" else [2, 1])

        await federation.world.heal()
        healed = asyncio.get_running_loop().time()
        back = await until(state(federation, lost), "ClusterReady")
        assert lost == "west" or back - healed >= settings.success_threshold - timeout
        await until(copies(federation), [None, 2] if lost == "east" else [2, None])
        for reason in ("TaintUntolerated", "EvictWorkloadFromClusterSucceed"):
            assert (await events(federation, reason)).keys() == {"ResourceBinding", "Deployment"}

    simulate(main, failover=True)


@pytest.mark.parametrize(
    "fault", ['partition: "cluster:hub | cluster:west", oneWay: true', "pause: west.store-0", "kill: west.apiserver-0"]
)
def test_a_member_fails_over_as_predicted_if_its_agent_can_still_send_to_the_hub(fault):
    text = f"""
    capstan: 1
    cluster:
      profile: fast
      members: {{east: {{workers: 1}}, west: {{workers: 1, mode: pull}}}}
      failover: true
      journal: events
      objects: [federation-web.yaml]
    steadyState: [deployment web is rolled out]
    timeline: [{{{fault}, after: 1s, for: 6s}}]
    duration: 7s
    settle: 0s
    checks: [cluster-failover]
    """
    scenario = reader.read(text, "test.yaml", None, CHECKS)
    finding = evaluate(runner.simulate(scenario, 0), scenario.checks).results[0].finding
    assert finding.outcome == "ok", finding.summary


def test_an_eviction_without_a_replacement_does_not_time_out_and_is_taken_back(monkeypatch):
    usual = FederationMembers.settings
    monkeypatch.setattr(FederationMembers, "settings", lambda *given: replace(usual(*given), graceful_eviction=0.5))

    async def main(federation):
        async def placed():
            spec = (await federation.get("hub", names.BINDING, "web-deployment") or {}).get("spec", {})
            return spec.get("clusters", []), len(spec.get("gracefulEvictionTasks", ()))

        await until(state(federation, "east"), "ClusterReady")
        await federation.apply(WEB)
        await until(placed, ([{"name": "east", "replicas": 2}], 0))
        await asyncio.sleep(0.5)
        before = (await federation.get("east", "Deployment", "web"))["metadata"]
        await federation["hub"].patch(names.CLUSTER, "east", {"spec": {"taints": [DOWN]}})
        await until(placed, ([], 1))
        await asyncio.sleep(1)
        assert await placed() == ([], 1)
        await federation["hub"].patch(names.CLUSTER, "east", {"spec": {"taints": None}})
        await until(placed, ([{"name": "east", "replicas": 2}], 0))
        await asyncio.sleep(0.5)
        after = (await federation.get("east", "Deployment", "web"))["metadata"]
        assert (after["uid"], after["generation"]) == (before["uid"], before["generation"])
        assert (await events(federation, "EvictionTakenBack")).keys() == {"ResourceBinding", "Deployment"}

    simulate(main, {"east": Member(workers=1)}, failover=True)


def test_a_hub_that_returns_after_a_power_cut_changes_nothing_and_does_not_bring_back_the_default_policy():
    async def main(federation):
        hub = federation["hub"]
        await until(present(federation, names.TAINT_POLICY, "default-failover"), True)
        await asyncio.sleep(1)
        await hub.delete(names.TAINT_POLICY, "default-failover")
        before = (await hub.list(names.CLUSTER))["items"]
        assert [names.readiness(each) for each in before] == ["True", "True"]
        await federation.world.poweroff("master-0")
        await asyncio.sleep(5)
        await federation.world.poweron("master-0")
        await asyncio.sleep(6)
        assert (await hub.list(names.CLUSTER))["items"] == before
        assert (await hub.list(names.TAINT_POLICY))["items"] == []

        await federation.world.crash("east.store-0")
        await until(state(federation, "east"), "ClusterNotReady not-ready:NoSchedule")

    simulate(main, failover=True)


def test_what_has_no_effect_is_refused_or_warned_about():
    async def main(federation):
        hub = federation["hub"]
        for name, pull in (("north", False), ("south", True)):
            await hub.create(cluster_object(name, Member(pull=pull), federation.spec))
        good = cluster_object("other", Member(), federation.spec)
        for change, message in [
            ({"metadata": {"name": "hub"}}, "is not hub"),
            ({"metadata": {"name": "a.b"}}, "inner dashes"),
            ({"spec": {"syncMode": "Push", "proxyURL": "x"}}, "does not act on this field"),
            ({"spec": {"syncMode": "Push", "taints": [DOWN, DOWN]}}, "Duplicate"),
        ]:
            with pytest.raises(StatusError, match=message):
                await hub.create(good | change)
        head = {"apiVersion": names.API_VERSIONS[names.TAINT_POLICY], "kind": "ClusterTaintPolicy"}
        always = [{"conditionType": "Ready", "operator": "In", "statusValues": ["False", "Unknown"]}]
        await hub.create(head | {"metadata": {"name": "mine"}, "spec": {"taints": [DOWN], "addOnConditions": always}})
        await hub.patch(names.CLUSTER, "east", {"spec": {"taints": [DOWN]}})

        await until(state(federation, "north"), "ClusterNotReachable not-ready:NoSchedule")
        await until(state(federation, "south"), "ClusterStatusNeverUpdated unreachable:NoSchedule")
        north = await hub.get(names.CLUSTER, "north")
        assert "no running member of this name" in condition(north, "Ready")["message"]
        warnings = await events(federation, "FailoverDisabled")
        assert {kind: ("--failover" in each["message"], each["count"]) for kind, each in warnings.items()} == {
            "Cluster": (True, 1),
            "ClusterTaintPolicy": (True, 1),
        }
        table = await hub.table(names.CLUSTER, name="east")
        assert table["columns"] == ["NAME", "VERSION", "MODE", "READY", "AGE"]
        assert table["rows"][0][2:4] == ["Push", "True"]
        await hub.delete(names.CLUSTER, "north")
        await until(present(federation, names.CLUSTER, "north"), False)

    simulate(main, {"east": Member(workers=1)})


def test_a_member_that_leaves_loses_its_copies_unless_it_is_forced_and_can_join_again():
    async def main(federation):
        hub = federation["hub"]

        async def reasons():
            return list(await events(federation, "RemoveExecutionSpaceFailed"))

        for name in ("east", "west"):
            await until(state(federation, name), "ClusterReady")
        await federation.apply(WEB)
        await until(copies(federation), [1, 1])
        await federation.cut("hub", "east")
        await hub.delete(names.CLUSTER, "east")
        await until(copies(federation), [1, 2])
        await until(reasons, ["Cluster"])
        warning = (await events(federation, "RemoveExecutionSpaceFailed"))["Cluster"]
        assert "capstan federation leave --force east" in warning["message"]
        assert deleting(await hub.get(names.CLUSTER, "east"))

        await hub.patch(names.CLUSTER, "east", {"metadata": {"finalizers": None}})
        await until(present(federation, "Namespace", "karmada-es-east"), False)
        await federation.world.heal()
        await hub.create(cluster_object("east", Member(), federation.spec))
        await until(state(federation, "east"), "ClusterReady")

        await hub.delete(names.CLUSTER, "west")
        await until(present(federation, names.CLUSTER, "west"), False)
        await until(copies(federation), [2, None])
        spaces = [name_of(each) for each in (await hub.list("Namespace"))["items"]]
        assert list(filter(names.cluster_of_space, spaces)) == ["karmada-es-east"]

    simulate(main)
