"""What `why` answers about the controllers' decisions and waits, in a simulated cluster."""

import pytest

import capstan
from tests.cluster.controllers.objects import template

pytestmark = pytest.mark.slow
LOST = "node-marked-unknown", "node-tainted"
NOWHERE = {"nodeSelector": {"disk": "none"}}


@pytest.fixture
def cluster():
    with capstan.Cluster.simulated(masters=1, workers=2) as simulated:
        yield simulated


def manifest(version, kind, name, **spec):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}


def app(kind, name, pod=(), **spec):
    made = template(app=name)
    made["spec"].update(pod)
    if kind == "Job":
        return manifest("batch/v1", kind, name, template=made, **spec)
    return manifest("apps/v1", kind, name, selector={"matchLabels": {"app": name}}, template=made, **spec)


def pods(cluster, name, node=None):
    found = cluster.list("pods", labels=f"app={name}")
    return [f"pod/{pod['metadata']['name']}" for pod in found if node in (None, pod["spec"].get("nodeName"))]


def expect(cluster, subject, origin, *rules):
    """The answer begins at `origin`, and has these rules in this order."""
    answer = cluster.why(subject)
    found = iter(step.rule for step in answer.steps)
    assert all(rule in found for rule in rules), answer
    assert answer.origin == origin, answer


def test_what_happens_and_what_waits_when_a_node_is_lost(cluster):
    recreated = {"replicas": 2, "strategy": {"type": "Recreate"}}
    cluster.apply(
        [app("Deployment", "web", **recreated), app("StatefulSet", "db", replicas=2), app("DaemonSet", "log")]
    )
    cluster.apply(manifest("v1", "Service", "log", selector={"app": "log"}, ports=[{"port": 80}]))
    cluster.sleep(3)
    before = pods(cluster, "web")
    [web], [db], [log] = (pods(cluster, name, "worker-1") for name in ("web", "db", "log"))
    cluster.poweroff("worker-1")
    cluster.sleep(6)
    expect(cluster, web, "fault", *LOST, "taint-tolerated")
    [endpoints] = cluster.list("endpointslices", labels="kubernetes.io/service-name=log")
    subject = f"endpointslice/{endpoints['metadata']['name']}"
    expect(cluster, subject, "fault", "node-marked-unknown", "pod-marked-not-ready", "endpoints-removed")
    cluster.sleep(15)
    [successor] = set(pods(cluster, "web")).difference(before)
    expect(cluster, successor, "fault", *LOST, "taint-evicted", "replica-created")
    expect(cluster, log, "fault", *LOST, "taint-tolerated-for-ever")
    for subject in (db, "statefulset/db"):
        expect(cluster, subject, "fault", *LOST, "taint-evicted", "ordinal-awaits-removal")
    cluster.apply(app("Deployment", "web", {"hostname": "new"}, **recreated))
    cluster.apply(app("DaemonSet", "log", {"hostname": "new"}))
    cluster.sleep(3)
    expect(cluster, "deployment/web", "fault", "taint-evicted", "recreate-awaits-removal")
    expect(cluster, "daemonset/log", "fault", "old-pod-deleted", "rollout-awaits-removal")
    cluster.delete("node", "worker-1")
    cluster.sleep(6)
    expect(cluster, db, "fault", "orphan-collected", "ordinal-created")


def test_nothing_is_evicted_while_all_nodes_are_lost(cluster):
    cluster.apply(app("Deployment", "web"))
    cluster.sleep(2)
    with cluster.isolate("master-0"):
        cluster.sleep(6)
        expect(cluster, pods(cluster, "web")[0], "fault", "all-zones-down")
    cluster.sleep(10)
    assert not any(step.waits for step in cluster.why("node/worker-0").steps)


def test_nothing_is_evicted_from_a_small_zone_that_is_mostly_lost():
    with capstan.Cluster.simulated(masters=1, workers=4) as cluster:
        cluster.apply(app("Deployment", "web", replicas=4))
        cluster.sleep(1)
        for number in range(3):
            cluster.poweroff(f"worker-{number}")
        cluster.sleep(5)
        # The node that fell silent first may have got its NoExecute taint before the zone was disrupted.
        held = next(node for node in cluster.list("nodes") if len(node["spec"].get("taints", ())) == 1)
        [pod] = pods(cluster, "web", held["metadata"]["name"])
        expect(cluster, pod, "fault", "zone-disrupted")
        assert len(cluster.why(pod).faults) == 3


def test_what_a_rollout_waits_for(cluster):
    cluster.apply([app("Deployment", name) for name in ("stuck", "paused", "slow", "refused")])
    cluster.sleep(2)
    cluster.apply([app("Deployment", "stuck", NOWHERE), app("Deployment", "paused", NOWHERE, paused=True)])
    cluster.apply(app("Deployment", "slow", {"hostname": "new"}, minReadySeconds=100))
    cluster.apply(app("StatefulSet", "db", NOWHERE, replicas=2))
    cluster.sleep(2)
    expect(cluster, "deployment/stuck", "request", "rollout-awaits-pod")
    expect(cluster, "deployment/paused", "request", "rollout-paused")
    expect(cluster, "deployment/slow", "request", "rollout-awaits-min-ready")
    expect(cluster, "statefulset/db", "request", "ordinal-awaits-predecessor")
    cluster.apply(manifest("v1", "ResourceQuota", "few", hard={"pods": "1"}))
    cluster.sleep(1)
    cluster.apply(app("Deployment", "refused", {"hostname": "new"}))
    cluster.sleep(2)
    expect(cluster, "deployment/refused", "request", "create-refused", "rollout-awaits-set")


@pytest.mark.fast
def test_the_pods_of_a_deployment_come_and_go_by_requests(cluster):
    cluster.apply(app("Deployment", "web"))
    cluster.sleep(1)
    [first] = pods(cluster, "web")
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    bounds = {"minReplicas": 2, "maxReplicas": 2}
    cluster.apply(manifest("autoscaling/v2", "HorizontalPodAutoscaler", "web", scaleTargetRef=target, **bounds))
    cluster.wait("pods app=web ready = 2")
    [second] = set(pods(cluster, "web")) - {first}
    expect(cluster, second, "request", "autoscaled", "set-scaled", "replica-created")
    cluster.delete("deployment", "web")
    cluster.sleep(3)
    expect(cluster, first, "request", "dependent-collected", "dependent-collected")


@pytest.mark.fast
def test_a_job_backs_off_while_its_pods_fail(cluster):
    container = {"name": "c", "image": "busybox", "command": ["sh", "-c", "exit 1"]}
    cluster.apply(app("Job", "work", {"restartPolicy": "Never", "containers": [container]}))
    cluster.wait(lambda: cluster.get("job", "work")["status"].get("failed") == 3)
    cluster.sleep(0.5)
    expect(cluster, "job/work", "request", "job-backs-off")


def test_a_pod_waits_for_a_volume_that_is_attached_to_a_lost_node(cluster):
    size = {"requests": {"storage": "1Gi"}}
    claim = {"storageClassName": "network", "accessModes": ["ReadWriteOnce"], "resources": size}
    cluster.apply(manifest("v1", "PersistentVolumeClaim", "data", **claim))
    container = {"name": "c", "image": "nginx", "volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": "data"}}
    cluster.apply(app("Deployment", "web", {"containers": [container], "volumes": [volume]}))
    cluster.wait("pods app=web ready = 1")
    [first] = pods(cluster, "web")
    node = cluster.get(*first.split("/"))["spec"]["nodeName"]
    cluster.poweroff(node)
    cluster.sleep(20)
    [second] = set(pods(cluster, "web")) - {first}
    expect(cluster, second, "fault", "taint-evicted", "volume-attached-elsewhere")
    cluster.strike(f"delete: {{kind: pod, name: {first.removeprefix('pod/')}, grace: 0s}}")
    cluster.sleep(1)
    expect(cluster, second, "fault", "detach-awaits-unmount")


def test_a_pod_goes_with_its_namespace(cluster):
    cluster.apply(manifest("v1", "Namespace", "shop"))
    cluster.sleep(1)
    cluster.apply(manifest("v1", "Pod", "web", **template()["spec"]), namespace="shop")
    cluster.sleep(1)
    cluster.delete("namespace", "shop")
    cluster.sleep(3)
    expect(cluster, "namespace/shop", "request", "namespace-finalized")
    expect(cluster, "pod/shop/web", "request")
