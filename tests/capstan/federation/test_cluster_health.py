"""The reconcilers of a Cluster's status, taints and evictions, on objects in a cache."""

from random import Random

import pytest

from cluster.client.cache import Cache, Scope
from cluster.config.spec import FederationSettings, Timing
from cluster.controllers.controller import Context
from cluster.controllers.plan import Emit, Update
from cluster.federation.api import names
from cluster.federation.controllers import cluster_lease, cluster_status, cluster_taints, eviction
from cluster.federation.controllers.probe import READY, UNHEALTHY, UNREACHABLE

SETTINGS = FederationSettings(failover=True)
DOWN = {"key": "down", "effect": "NoExecute"}
RECOVERY = SETTINGS.startup_grace + SETTINGS.success_threshold


def thing(key, name, **parts):
    metadata = {"name": name, "uid": name, "creationTimestamp": "2026-01-01T00:00:00Z", **parts.pop("metadata", {})}
    return {"apiVersion": names.API_VERSIONS[key], "kind": key.partition(".")[0], "metadata": metadata, **parts}


def member(name="east", ready="True", taints=(), mode="Push", **status):
    conditions = [{"type": "Ready", "status": ready}] if ready else []
    spec = {"syncMode": mode, "taints": list(taints)}
    return thing(names.CLUSTER, name, spec=spec, status={"conditions": conditions, **status})


class Bench:
    """One reconciler with its cache and memory. The updates of its plans are applied."""

    def __init__(self, reconciler):
        self.controller, self.cache, self.revision = reconciler.controller, Cache(), 0
        self.memory, self.events = self.controller.memory(), []
        for kind in self.controller.kinds:
            self.cache.track(kind, Scope())

    def put(self, obj, at=0.0):
        kind = next((key for key in names.API_VERSIONS if key.startswith(f"{obj['kind']}.")), obj["kind"])
        old = self.cache.get(kind, obj["metadata"].get("namespace", ""), obj["metadata"]["name"])
        self.revision += 1
        obj = {**obj, "metadata": {**obj["metadata"], "resourceVersion": str(self.revision)}}
        self.cache.apply_event(kind, "MODIFIED", obj)
        self.controller.observe(self.memory, kind, old, obj, at)

    def first_write(self, key, at=0.0):
        """Follows the requeues from `at` on, and returns the time and object of the first update, or (None, None)."""
        while True:
            context = Context(0.0, Timing(), Random(0), monotonic=at, memory=self.memory)
            plan = self.controller.reconcile(self.cache, key, context)
            self.events += [(each.about["kind"], each.reason) for each in plan.actions if isinstance(each, Emit)]
            for write in (each for each in plan.actions if isinstance(each, Update)):
                self.put(write.obj, at)
                return at, write.obj
            if plan.requeue_after is None:
                return None, None
            at += plan.requeue_after


@pytest.mark.parametrize(
    ("ready", "was_ready", "results", "settled"),
    [
        ("", False, [READY], True),
        ("", False, [UNREACHABLE], True),
        ("False", False, [UNREACHABLE, READY], True),
        ("True", True, [UNREACHABLE] * 3, False),
        ("True", True, [UNREACHABLE, UNHEALTHY] * 2, True),
        ("True", True, [UNREACHABLE] * 3 + [READY] + [UNREACHABLE] * 3, False),
        ("False", True, [READY] * 3, False),
        ("False", True, [READY] * 4, True),
        ("False", True, [UNREACHABLE, UNHEALTHY], True),
        ("Unknown", True, [READY], True),
    ],
)
def test_ready_changes_between_true_and_false_only_after_a_threshold(ready, was_ready, results, settled):
    probes = cluster_status.Probes()
    for number, result in enumerate(results):
        probes.record(1000 + number * SETTINGS.status_update, result)
    cluster = member(ready=ready, **({"kubernetesVersion": "v1"} if was_ready else {}))
    assert cluster_status.is_settled(SETTINGS, cluster, probes) == settled


def test_a_summary_adds_up_nodes_and_unfinished_pods_and_lists_the_served_kinds():
    def node(ready):
        conditions = [{"type": "Ready", "status": ready}]
        return {"status": {"allocatable": {"cpu": "2", "memory": "1Gi"}, "conditions": conditions}}

    def pod(node, phase):
        containers = [{"resources": {"requests": {"cpu": "250m"}}}]
        return {"spec": {"nodeName": node, "containers": containers}, "status": {"phase": phase}}

    def definition(kind, established):
        versions = [{"name": "v1", "served": True}, {"name": "v0", "served": False}]
        spec = {"group": "example.com", "names": {"kind": kind, "plural": f"{kind.lower()}s"}, "versions": versions}
        return {"spec": spec, "status": {"conditions": [{"type": "Established", "status": established}]}}

    summary = cluster_status.summarize(
        [node("True"), node("Unknown")],
        [pod("a", "Running"), pod("a", "Pending"), pod("a", "Succeeded"), pod("", "Pending")],
        [definition("Widget", "True"), definition("Gadget", "False")],
    )
    assert summary["nodeSummary"] == {"totalNum": 2, "readyNum": 1}
    assert summary["resourceSummary"] == {
        "allocatable": {"cpu": "4", "memory": "2Gi"},
        "allocated": {"cpu": "500m", "pods": "2"},
        "allocating": {"cpu": "250m", "pods": "1"},
    }
    served = {each["groupVersion"]: each["resources"] for each in summary["apiEnablements"]}
    assert {"name": "deployments", "kind": "Deployment"} in served["apps/v1"]
    assert served["example.com/v1"] == [{"name": "widgets", "kind": "Widget"}]
    assert "example.com/v0" not in served


@pytest.mark.parametrize(
    ("cluster", "renewals", "at", "reason"),
    [
        (member(mode="Pull"), {}, 140, "ClusterStatusUnknown"),
        (member(mode="Pull"), {110: "1999", 120: "1998", 130: "1998"}, 160, "ClusterStatusUnknown"),
        (member(mode="Pull", ready=""), {}, 160, "ClusterStatusNeverUpdated"),
        (member(mode="Pull", ready="Unknown"), {}, None, None),
        (member(mode="Push"), {}, None, None),
    ],
)
def test_a_silent_agent_has_a_whole_grace_from_the_start_of_a_term_whatever_its_clock(cluster, renewals, at, reason):
    bench = Bench(cluster_lease.monitor(SETTINGS))
    bench.put(cluster, 100)
    for time, stamp in renewals.items():
        metadata = {"name": "east", "namespace": "karmada-es-east", "uid": "lease"}
        head = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease"}
        bench.put({**head, "metadata": metadata, "spec": {"renewTime": stamp}}, time)
    time, written = bench.first_write("east", 130)
    assert (time, written and written["status"]["conditions"][0]["reason"]) == (at, reason)


def policy(add=None, remove=None, year=2026, taint=DOWN, **spec):
    for field, match in (("addOnConditions", add), ("removeOnConditions", remove)):
        if match:
            type, operator, *values = match.split()
            spec[field] = [{"conditionType": type, "operator": operator, "statusValues": values}]
    return {"metadata": {"creationTimestamp": str(year)}, "spec": {"taints": [taint], **spec}}


@pytest.mark.parametrize(
    ("ready", "has", "policies", "wanted"),
    [
        ("", [], [], "not-ready:NoSchedule"),
        ("Unknown", [{"key": names.NOT_READY, "effect": "NoSchedule"}], [], "unreachable:NoSchedule"),
        ("True", [{"key": names.UNREACHABLE, "effect": "NoSchedule"}, DOWN], [], "down:NoExecute"),
        ("True", [], [policy(add="Ready NotIn False")], "down:NoExecute"),
        ("True", [], [policy(add="Network NotIn True")], ""),
        ("True", [], [policy(add="Ready In True", targetClusters={"clusterNames": ["west"]})], ""),
        ("True", [], [policy(add="Ready In True", remove="Ready In True")], ""),
        ("True", [DOWN], [policy(add="Ready In False")], "down:NoExecute"),
        ("True", [DOWN], [policy(add="Ready In True", year=2027), policy(remove="Ready In True")], "down:NoExecute"),
        ("True", [DOWN], [policy(add="Ready In True"), policy(remove="Ready In True", year=2027)], ""),
        (
            "False",
            [],
            [policy(remove="Ready In False", taint={"key": names.NOT_READY, "effect": "NoSchedule"})],
            "not-ready:NoSchedule",
        ),
    ],
)
def test_taints_follow_the_condition_and_the_policies_and_then_stay(ready, has, policies, wanted):
    taints = cluster_taints.wanted_taints(member(ready=ready, taints=has), policies, "now")
    assert " ".join(f"{taint['key'].rpartition('/')[2]}:{taint['effect']}" for taint in taints) == wanted
    assert cluster_taints.wanted_taints(member(ready=ready, taints=taints), policies, "later") == taints


def test_a_member_is_available_once_it_is_ready_and_the_hubs_taint_is_gone():
    stale = {"key": names.NOT_READY, "effect": "NoSchedule"}
    clusters = member(ready="False"), member(taints=[stale]), member(taints=[DOWN])
    assert list(map(names.is_available, clusters)) == [False, False, True]


def binding(name="web", clusters=("east", "west"), health=None, tolerations=(), seen=(1, 1), namespace="a", **spec):
    resource = {"apiVersion": "apps/v1", "kind": "Deployment", "name": name}
    targets = [{"name": each, "replicas": 2} for each in clusters]
    status = {
        "schedulerObservedGeneration": seen[0],
        "conditions": [
            {"type": "Scheduled", "status": "True"},
            {"type": "FullyApplied", "observedGeneration": seen[1]},
        ],
        "aggregatedStatus": [{"clusterName": each, "health": value} for each, value in (health or {}).items()],
    }
    spec = {"resource": resource, "clusters": targets, "placement": {"clusterTolerations": list(tolerations)}, **spec}
    metadata = {"namespace": namespace, "generation": 1}
    return thing(
        names.BINDING if namespace else names.CLUSTER_BINDING, name, metadata=metadata, spec=spec, status=status
    )


def evictor(*objects, settings=SETTINGS):
    """Returns a bench on which east and west have been Ready, and which got the objects at the time 100."""
    bench = Bench(eviction.reconciler(settings, eviction.Clocks()))
    for name in ("east", "west"):
        bench.put(member(name))
    for obj in objects:
        bench.put(obj, 100)
    return bench


ANY = {"operator": "Exists"}


@pytest.mark.parametrize(
    ("taints", "tolerations", "at"),
    [
        ([DOWN], [], 100),
        ([DOWN | {"effect": "NoSchedule"}], [], None),
        ([DOWN], [ANY], None),
        ([DOWN], [ANY | {"effect": "NoSchedule"}], 100),
        ([DOWN | {"timeAdded": "1999-01-01T00:00:00Z"}], [ANY | {"tolerationSeconds": 30}], 130),
        ([DOWN], [ANY | {"tolerationSeconds": 30}, ANY | {"tolerationSeconds": 5}], 130),
        ([DOWN, DOWN | {"key": "other"}], [ANY | {"key": "down"}, ANY | {"tolerationSeconds": 7}], 107),
    ],
)
def test_a_no_execute_taint_evicts_when_its_toleration_ends(taints, tolerations, at):
    objects = member(taints=taints), binding(tolerations=tolerations)
    assert evictor(*objects).first_write("a/web", 100)[0] == at
    assert evictor(*objects, settings=FederationSettings()).first_write("a/web", 100)[0] is None


def test_evictions_take_turns_and_leave_a_task_and_events():
    direct = binding("db", namespace="", failover={"cluster": {"purgeMode": "Directly"}})
    bench = evictor(member(taints=[DOWN]), binding(), direct)
    (first, web), (second, db) = bench.first_write("a/web", 100), bench.first_write("db", 100)
    assert (first, second) == (100, 100 + SETTINGS.eviction_interval)
    assert web["spec"]["clusters"] == [{"name": "west", "replicas": 2}]
    wanted = {"fromCluster": "east", "replicas": 2, "producer": "TaintManager", "reason": "TaintUntolerated"}
    for written, mode in ((web, "Gracefully"), (db, "Directly")):
        [task] = written["spec"]["gracefulEvictionTasks"]
        assert task.items() >= (wanted | {"purgeMode": mode}).items()
    assert bench.events[:2] == [("ResourceBinding", "TaintUntolerated"), ("Deployment", "TaintUntolerated")]


def test_a_hub_that_sees_no_ready_member_evicts_nothing_and_then_gives_each_time_to_return():
    bench = evictor(member("east", "False", [DOWN]), member("west", "Unknown", [DOWN]), binding())
    assert [bench.first_write("a/web", at)[0] for at in (100, 900)] == [None, None]
    assert bench.events == [("ResourceBinding", "EvictionSuspended"), ("Deployment", "EvictionSuspended")]
    bench.put(member("west", taints=[DOWN]), 1000)
    bench.put(member("west"), 1001)
    assert bench.first_write("a/web", 1001)[0] == 1000 + RECOVERY


def test_a_new_term_gives_a_tainted_member_time_to_return():
    bench = Bench(eviction.reconciler(SETTINGS, eviction.Clocks()))
    for obj in (member("west"), member("east", "False", [DOWN]), binding()):
        bench.put(obj, 100)
    assert bench.first_write("a/web", 100)[0] == 100 + RECOVERY


HEALTHY, TIMEOUT = {"west": "Healthy"}, 100 + SETTINGS.graceful_eviction
LEAVING = member() | {"metadata": member()["metadata"] | {"deletionTimestamp": "2026-01-01T00:00:00Z"}}


@pytest.mark.parametrize(
    ("task", "state", "cluster", "at"),
    [
        ({}, {"health": HEALTHY}, member(), 100),
        ({}, {"health": {"west": "Unhealthy"}}, member(), TIMEOUT),
        ({}, {"health": HEALTHY, "seen": (0, 1)}, member(), TIMEOUT),
        ({}, {"health": HEALTHY, "seen": (1, 0)}, member(), TIMEOUT),
        ({}, {"health": HEALTHY}, member("west", "Unknown"), TIMEOUT),
        ({}, {"clusters": ()}, member(), TIMEOUT),
        ({"gracePeriodSeconds": 5}, {}, member(), 105),
        ({"suppressDeletion": True}, {"health": HEALTHY}, member(), None),
        ({"suppressDeletion": False}, {}, member(), 100),
        ({"suppressDeletion": True}, {}, LEAVING, 100),
    ],
)
def test_a_task_ends_when_the_new_copies_are_healthy_or_its_time_is_over(task, state, cluster, at):
    evicted = binding(**{"clusters": ["west"], **state}, gracefulEvictionTasks=[{"fromCluster": "east", **task}])
    time, written = evictor(cluster, evicted).first_write("a/web", 100)
    assert time == at
    assert written is None or "gracefulEvictionTasks" not in written["spec"]


@pytest.mark.parametrize(
    ("behavior", "at", "fields"),
    [
        ({"decisionConditions": {}}, 400, {"purgeMode": "Gracefully", "reason": "ApplicationFailure"}),
        ({"decisionConditions": {"tolerationSeconds": 9}, "gracePeriodSeconds": 5}, 109, {"gracePeriodSeconds": 5}),
        ({"decisionConditions": {"tolerationSeconds": 0}, "purgeMode": "Never"}, 100, {"suppressDeletion": True}),
    ],
)
def test_an_unhealthy_copy_is_evicted_as_its_policy_says_also_without_failover(behavior, at, fields):
    sick = binding(health={"east": "Unhealthy", "west": "Unknown"}, failover={"application": behavior})
    time, written = evictor(sick, settings=FederationSettings()).first_write("a/web", 100)
    assert time == at
    assert written["spec"]["gracefulEvictionTasks"][0].items() >= ({"fromCluster": "east"} | fields).items()


def test_a_copy_that_was_healthy_in_between_has_its_whole_toleration_again():
    bench, failover = evictor(), {"application": {"decisionConditions": {"tolerationSeconds": 9}}}
    for at, health in ((100, "Unhealthy"), (105, "Healthy")):
        bench.put(binding(health={"east": health}, failover=failover), at)
        bench.controller.reconcile(bench.cache, "a/web", Context(0, Timing(), Random(0), at, memory=bench.memory))
    bench.put(binding(health={"east": "Unhealthy"}, failover=failover), 106)
    assert bench.first_write("a/web", 106)[0] == 115
