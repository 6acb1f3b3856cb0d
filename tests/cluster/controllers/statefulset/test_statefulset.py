"""The StatefulSet controller, look by look, on a small apiserver in memory."""

import asyncio
from typing import Any, cast

import pytest

from cluster.api import meta
from cluster.base.errors import StatusError
from cluster.client.cache import Cache, Scope
from cluster.controllers.controller import Failure
from cluster.controllers.plan_executor import PlanExecutor, PlanFailed
from cluster.controllers.statefulset import controller as statefulset
from cluster.controllers.statefulset.identity import has_claim_name
from tests.cluster.controllers.fake_apiserver import FakeApiserver
from tests.cluster.controllers.objects import NOW, ctx, make, template, workload

DATA = {
    "metadata": {"name": "data", "labels": {"tier": "db"}},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}


def web(replicas=3, **spec):
    rolling = {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}
    return workload("StatefulSet", **{"replicas": replicas, "serviceName": "web", "updateStrategy": rolling, **spec})


class Scene:
    """One StatefulSet; the test plays scheduler and kubelet."""

    def __init__(self, obj=None):
        self.server = FakeApiserver()
        self.failure = None
        self.requeue = None
        self.new_cache()
        self.server.add(obj or web())

    def new_cache(self, without=""):
        """As a new leader has it, for which one kind lags."""
        self.cache = Cache()
        for kind in ("StatefulSet", "Pod", "ControllerRevision", "PersistentVolumeClaim"):
            self.cache.track(kind, Scope())
        for type, obj in self.server.log:
            if obj["kind"] != without:
                self.cache.apply_event(obj["kind"], type, obj)
        self.seen = len(self.server.log)
        self.executor = PlanExecutor(cast(Any, self.server), self.cache, self.server)

    def look(self, times=1):
        for _ in range(times):
            for type, obj in self.server.log[self.seen :]:
                self.cache.apply_event(obj["kind"], type, obj)
            self.seen = len(self.server.log)
            context = ctx(self.server.now, failure=self.failure)
            plan = statefulset.reconcile(self.cache, "default/web", context)
            self.requeue = plan.requeue_after
            self.failure = None
            try:
                asyncio.run(self.executor.execute(plan))
            except PlanFailed as failed:
                self.failure = failed.failure
        return self

    def run(self, *names):
        """Binds these pods and makes them Ready."""
        for name in names:
            ready = {"type": "Ready", "status": "True", "lastTransitionTime": meta.timestamp(self.server.now)}
            self.server.merge(("Pod", "default", name), {"spec": {"nodeName": "n"}})
            self.server.merge(("Pod", "default", name), {"status": {"phase": "Running", "conditions": [ready]}})
        return self

    def all_run(self, count=3, start=0):
        for ordinal in range(start, start + count):
            self.look(2).run(f"web-{ordinal}")
        return self.look(2)

    def end(self, name):
        """The kubelet has stopped the pod."""
        self.server.remove(("Pod", "default", name), grace=0)
        return self

    def update(self, image="nginx:2", **spec):
        self.server.merge(("StatefulSet", "default", "web"), {"spec": {"template": template(image), **spec}})
        return self

    def edit(self, **spec):
        self.server.merge(("StatefulSet", "default", "web"), {"spec": spec})
        return self

    @property
    def pods(self):
        """Name -> image, with a minus sign before the names of terminating ones."""
        found = {
            ("-" if meta.deleting(pod) else "") + meta.name_of(pod): pod["spec"]["containers"][0]["image"]
            for pod in self.server.all("Pod")
        }
        return dict(sorted(found.items()))

    @property
    def claims(self):
        return [meta.name_of(claim) for claim in self.server.all("PersistentVolumeClaim")]

    @property
    def status(self):
        return self.server.read("StatefulSet", "default", "web")["status"]

    def pod(self, name):
        return self.server.read("Pod", "default", name)


def test_ordered_pods_wait_for_the_one_before():
    scene = Scene().look(3)
    assert list(scene.pods) == ["web-0"]
    scene.run("web-0").look(3)
    assert list(scene.pods) == ["web-0", "web-1"]
    scene.all_run()
    assert list(scene.pods) == ["web-0", "web-1", "web-2"]
    revision = scene.status["updateRevision"]
    assert scene.status == {
        "observedGeneration": 1,
        "replicas": 3,
        "readyReplicas": 3,
        "availableReplicas": 3,
        "currentReplicas": 3,
        "updatedReplicas": 3,
        "currentRevision": revision,
        "updateRevision": revision,
        "collisionCount": 0,
    }
    assert ("SuccessfulCreate", "create Pod web-1 in StatefulSet web successful") in scene.server.events
    before = scene.server.revision
    assert scene.look(2).server.revision == before


def test_a_pod_has_its_name_labels_and_claims():
    own = {"name": "data", "emptyDir": {}}, {"name": "tmp", "emptyDir": {}}
    pods = template()
    pods["spec"]["volumes"] = list(own)
    scene = Scene(web(volumeClaimTemplates=[DATA], template=pods, ordinals={"start": 5})).look()
    pod = scene.pod("web-5")
    assert meta.labels_of(pod) == {
        "app": "web",
        "statefulset.kubernetes.io/pod-name": "web-5",
        "apps.kubernetes.io/pod-index": "5",
        "controller-revision-hash": scene.status["updateRevision"],
    }
    assert (pod["spec"]["hostname"], pod["spec"]["subdomain"]) == ("web-5", "web")
    assert pod["spec"]["volumes"] == [
        {"name": "data", "persistentVolumeClaim": {"claimName": "data-web-5"}},
        {"name": "tmp", "emptyDir": {}},
    ]
    (claim,) = scene.server.all("PersistentVolumeClaim")
    assert (meta.name_of(claim), meta.labels_of(claim)) == ("data-web-5", {"tier": "db", "app": "web"})
    assert claim["spec"] == DATA["spec"]
    assert scene.server.events == [
        ("SuccessfulCreate", "create Claim data-web-5 Pod web-5 in StatefulSet web success"),
        ("SuccessfulCreate", "create Pod web-5 in StatefulSet web successful"),
    ]


def test_parallel_pods_wait_for_none():
    scene = Scene(web(podManagementPolicy="Parallel", volumeClaimTemplates=[DATA])).look()
    assert list(scene.pods) == ["web-0", "web-1", "web-2"]
    assert [entry[1]["kind"] for entry in scene.server.log[-6:]] == ["PersistentVolumeClaim"] * 3 + ["Pod"] * 3
    scene.run("web-0", "web-1", "web-2").look().edit(replicas=0)
    scene.look()
    assert list(scene.pods) == ["-web-0", "-web-1", "-web-2"]
    assert len(scene.claims) == 3


def test_a_terminating_pod_has_no_successor_before_it_is_gone():
    scene = Scene().all_run()
    scene.server.remove(("Pod", "default", "web-1"))
    assert list(scene.look(3).pods) == ["-web-1", "web-0", "web-2"]
    assert list(scene.edit(replicas=1).look(3).pods) == ["-web-1", "web-0", "web-2"]
    scene.edit(replicas=3)
    assert list(scene.end("web-1").look(3).pods) == ["web-0", "web-1", "web-2"]


@pytest.mark.parametrize("phase", ["Failed", "Succeeded"])
def test_an_ended_pod_is_replaced(phase):
    scene = Scene().all_run()
    scene.server.merge(("Pod", "default", "web-1"), {"status": {"phase": phase}})
    assert list(scene.look(3).pods) == ["-web-1", "web-0", "web-2"]
    assert list(scene.end("web-1").look(3).pods) == ["web-0", "web-1", "web-2"]


def test_surplus_pods_go_one_by_one_from_the_highest():
    scene = Scene().all_run().edit(replicas=1)
    assert list(scene.look(3).pods) == ["-web-2", "web-0", "web-1"]
    assert list(scene.end("web-2").look(3).pods) == ["-web-1", "web-0"]
    assert list(scene.end("web-1").look(3).pods) == ["web-0"]
    assert scene.status["replicas"] == 1


def test_a_new_first_ordinal_moves_the_pods():
    scene = Scene(web(2)).all_run(2).edit(ordinals={"start": 1})
    scene.look(3).run("web-2")
    assert list(scene.look(3).pods) == ["-web-0", "web-1", "web-2"]


def test_a_rolling_update_goes_from_the_highest_ordinal_down():
    scene = Scene().all_run().update()
    for name in ("web-2", "web-1", "web-0"):
        assert f"-{name}" in scene.look(3).pods
        assert sum(pod.startswith("-") for pod in scene.pods) == 1
        assert scene.status["currentRevision"] != scene.status["updateRevision"]
        scene.end(name).look(2).run(name)
    scene.look(2)
    assert set(scene.pods.values()) == {"nginx:2"}
    assert scene.status["currentRevision"] == scene.status["updateRevision"]
    assert scene.status["currentReplicas"] == 3


def test_below_the_partition_pods_come_back_with_the_old_template():
    scene = Scene().all_run().update(updateStrategy={"rollingUpdate": {"partition": 2}})
    scene.look(2).end("web-2").look(2).run("web-2").look(2)
    assert scene.pods == {"web-0": "nginx", "web-1": "nginx", "web-2": "nginx:2"}
    scene.server.remove(("Pod", "default", "web-0"))
    scene.end("web-0").look(2)
    assert scene.pods["web-0"] == "nginx"
    assert (scene.status["currentReplicas"], scene.status["updatedReplicas"]) == (2, 1)


def test_the_partition_counts_from_the_first_ordinal():
    scene = Scene(web(2, ordinals={"start": 5})).all_run(2, 5)
    scene.update(updateStrategy={"rollingUpdate": {"partition": 1}}).look(3)
    assert list(scene.pods) == ["-web-6", "web-5"]
    scene.end("web-6").look(2).run("web-6").look(2)
    assert scene.pods == {"web-5": "nginx", "web-6": "nginx:2"}


def test_the_old_revision_is_looked_for_before_it_counts_as_gone():
    """A new leader's cache of ControllerRevisions may be behind the status that names one."""
    scene = Scene().all_run().update(updateStrategy={"rollingUpdate": {"partition": 3}})
    scene.server.remove(("Pod", "default", "web-0"))
    scene.end("web-0").new_cache(without="ControllerRevision")
    scene.look()
    assert scene.failure == Failure("verify", "ControllerRevision", "Conflict", scene.failure.message)
    assert scene.look(2).pods["web-0"] == "nginx"


def test_on_delete_only_replaced_pods_change():
    scene = Scene(web(updateStrategy={"type": "OnDelete"})).all_run().update().look(3)
    assert set(scene.pods.values()) == {"nginx"}
    scene.server.remove(("Pod", "default", "web-0"))
    scene.end("web-0").look(2)
    assert scene.pods == {"web-0": "nginx:2", "web-1": "nginx", "web-2": "nginx"}


@pytest.mark.parametrize(("value", "replicas", "number"), [(None, 9, 1), (3, 9, 3), ("50%", 5, 2), ("10%", 5, 1)])
def test_max_unavailable(value, replicas, number):
    rolling = {} if value is None else {"maxUnavailable": value}
    assert statefulset.max_unavailable(web(replicas, updateStrategy={"rollingUpdate": rolling})) == number


def test_several_pods_may_be_updated_at_once():
    scene = Scene().all_run().update(updateStrategy={"rollingUpdate": {"maxUnavailable": 2}})
    assert list(scene.look(3).pods) == ["-web-1", "-web-2", "web-0"]


def test_a_broken_template_has_to_be_helped_by_hand_unless_the_set_is_parallel():
    for policy, left in (("OrderedReady", "web-2"), ("Parallel", "-web-2")):
        scene = Scene(web(podManagementPolicy=policy)).all_run().update("nginx:broken").look(2)
        scene.end("web-2").look(2)
        scene.server.merge(("Pod", "default", "web-2"), {"spec": {"nodeName": "n"}})
        assert scene.pods["web-2"] == "nginx:broken"
        assert left in scene.update("nginx:3").look(3).pods


def test_a_pod_counts_once_it_has_been_ready_for_min_ready_seconds():
    scene = Scene(web(minReadySeconds=10)).look(2).run("web-0").look(2)
    assert list(scene.pods) == ["web-0"]
    assert scene.requeue == 10
    assert (scene.status["readyReplicas"], scene.status["availableReplicas"]) == (1, 0)
    scene.server.now += 10
    assert list(scene.look(2).pods) == ["web-0", "web-1"]


def test_old_content_gets_the_highest_number_again():
    scene = Scene(web(0)).look().update().look().update("nginx").look()
    numbers = {r["data"]["spec"]["template"]["spec"]["containers"][0]["image"]: r["revision"]
               for r in scene.server.all("ControllerRevision")}  # fmt: skip
    assert numbers == {"nginx": 3, "nginx:2": 2}


def test_revisions_beyond_the_limit_go():
    scene = Scene(web(0, revisionHistoryLimit=1)).look()
    for number in range(5):
        scene.update(f"nginx:{number}").look(2)
    assert [r["revision"] for r in sorted(scene.server.all("ControllerRevision"), key=lambda r: r["revision"])] == [
        5,
        6,
    ]


# ── claims ───────────────────────────────────────────────────────────────────────────────────────────────────────


def retaining(deleted="Retain", scaled="Retain"):
    return web(
        1,
        volumeClaimTemplates=[DATA],
        persistentVolumeClaimRetentionPolicy={"whenDeleted": deleted, "whenScaled": scaled},
    )


def owners(scene):
    (claim,) = scene.server.all("PersistentVolumeClaim")
    return [owner["kind"] for owner in meta.owners_of(claim)]


@pytest.mark.parametrize(
    ("deleted", "scaled", "running", "surplus"),
    [
        ("Retain", "Retain", [], []),
        ("Delete", "Retain", ["StatefulSet"], ["StatefulSet"]),
        ("Retain", "Delete", [], ["Pod"]),
        ("Delete", "Delete", ["StatefulSet"], ["Pod"]),
    ],
)
def test_owners_of_claims(deleted, scaled, running, surplus):
    scene = Scene(retaining(deleted, scaled)).all_run(1)
    assert owners(scene) == running
    assert owners(scene.edit(replicas=0).look(2)) == surplus
    assert list(scene.pods) == ["-web-0"]


def test_owners_follow_a_changed_policy():
    scene = Scene(retaining("Delete")).all_run(1)
    scene.edit(persistentVolumeClaimRetentionPolicy={"whenDeleted": "Retain"})
    assert owners(scene.look(2)) == []


def test_a_claim_that_goes_with_an_earlier_pod_blocks_its_successor():
    scene = Scene(retaining(scaled="Delete")).all_run(1).edit(replicas=0).look().end("web-0").edit(replicas=1)
    assert scene.look(2).pods == {}
    scene.server.remove(("PersistentVolumeClaim", "default", "data-web-0"))
    (claim,) = [obj for type, obj in scene.server.log if type == "DELETED" and obj["kind"] == "PersistentVolumeClaim"]
    assert list(statefulset.CONTROLLER.keys(scene.cache, "PersistentVolumeClaim", claim, None)) == ["default/web"]
    assert list(scene.look(2).pods) == ["web-0"]
    assert scene.claims == ["data-web-0"]


def test_a_claim_that_is_being_deleted_blocks_its_pod():
    scene = Scene(web(volumeClaimTemplates=[DATA]))
    held = make("PersistentVolumeClaim", "data-web-0", {}, finalizers=["kubernetes.io/pvc-protection"])
    scene.server.add(held)
    scene.server.remove(("PersistentVolumeClaim", "default", "data-web-0"))
    assert scene.look().pods == {}
    text = "create Pod web-0 in StatefulSet web failed error: pvc data-web-0 is being deleted"
    assert scene.server.events == [("FailedCreate", text)]


def test_names_of_claims():
    found = web(volumeClaimTemplates=[DATA])
    names = {"data-web-0": True, "data-web-12": True, "data-web-x": False, "logs-web-0": False, "data-web-a-0": False}
    assert {name: has_claim_name(found, name) for name in names} == names


# ── failures, adoption, deletion ─────────────────────────────────────────────────────────────────────────────────


def test_the_event_of_a_refused_pod():
    scene = Scene()
    refused = StatusError("Forbidden", 'pods "web-0" is forbidden: exceeded quota: q')
    scene.look(0).server.broken = []
    real = scene.server.add

    def add(obj):
        if obj["kind"] == "Pod":
            raise refused
        return real(obj)

    scene.server.add = add
    scene.look(2)
    text = f"create Pod web-0 in StatefulSet web failed error: {refused.message}"
    assert scene.server.events == [("FailedCreate", text)]
    assert scene.status["observedGeneration"] == 1


def test_only_orphans_with_the_sets_names_are_adopted():
    scene = Scene(web(1))
    for name in ("web-0", "other-0", "web-x"):
        scene.server.add({**make("Pod", name, template()["spec"], labels={"app": "web"}), "status": {}})
    scene.look(3)
    assert [name for name in scene.pods if meta.controller_of(scene.pod(name))] == ["web-0"]
    assert meta.labels_of(scene.run("web-0").look(2).pod("web-0"))["apps.kubernetes.io/pod-index"] == "0"


def test_a_set_that_is_being_deleted_only_counts():
    scene = Scene().all_run()
    scene.server.remove(("StatefulSet", "default", "web"), propagation="Foreground")
    scene.server.remove(("Pod", "default", "web-2"))
    scene.end("web-2").look(2)
    assert list(scene.pods) == ["web-0", "web-1"]
    assert scene.status["replicas"] == 2
    assert scene.server.now == NOW
