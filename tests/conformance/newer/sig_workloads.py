"""Deployments, ReplicaSets, DaemonSets and StatefulSets, with their subresources and revisions."""

import json

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.client import merged
from tests.conformance.newer.expectations import count, eventually, expect, matches, throughout
from tests.conformance.newer.objects import AGNHOST, READY, labelled, name_of, with_image, workload
from tests.conformance.newer.routines import CONDITIONS, check_writes, ready_pods, untainted_nodes

apps = subject("[sig-apps]", kubelet=True)
daemons = subject("[sig-apps] Daemon set [Serial] should", kubelet=True)
stateful = subject("[sig-apps] StatefulSet Basic StatefulSet functionality [StatefulSetBasic]", kubelet=True)

HASH = "controller-revision-hash"


def start(api, kind):
    """Creates the workload "web", and returns its collection once its pods are ready."""
    objects, fields = api.of(kind), workload(api)
    if kind == "ReplicationController":
        fields["spec"]["selector"] = api.labels
    objects.create("web", fields)
    field, number = ("numberAvailable", len(untainted_nodes(api))) if kind == "DaemonSet" else ("availableReplicas", 1)
    objects.wait("web", {"status": {field: number}})
    ready_pods(api, number)
    return objects


@apps("Deployment Deployment should have a working scale subresource", "Deployment")
@apps("ReplicaSet Replicaset should have a working scale subresource", "ReplicaSet")
@apps("ReplicationController should get and update a ReplicationController scale", "ReplicationController")
def scale(api, kind):
    objects = start(api, kind)
    expect(objects.get("web/scale"), {"kind": "Scale", "spec": {"replicas": 1}, "status": {"replicas": 1}})
    for write, replicas in ((objects.update, 2), (objects.strategic_patch, 3)):
        change = {"spec": {"replicas": replicas}}
        expect(write("web/scale", change), change)
        expect(objects.get("web"), change)
    objects.wait("web/scale", {"status": {"replicas": 3}})


@apps("Deployment should validate Deployment Status endpoints", "Deployment")
@apps("ReplicaSet should validate Replicaset Status endpoints", "ReplicaSet")
@daemons("verify changes to a daemon set status", "DaemonSet")
@stateful("should validate Statefulset Status endpoints", "StatefulSet")
def status(api, kind):
    check_writes(start(api, kind), "web/status", *CONDITIONS)


@apps("ReplicaSet should list and delete a collection of ReplicaSets", "ReplicaSet")
@daemons("list and delete a collection of DaemonSets", "DaemonSet")
@stateful("should list, patch and delete a collection of StatefulSets", "StatefulSet")
def collection(api, kind):
    objects = start(api, kind)
    expect(api.of(kind, "").names(), {"web"})
    expect(objects.strategic_patch("web", with_image(AGNHOST)), with_image(AGNHOST))
    objects.delete_all()
    expect(api.of(kind, "").list(), [])
    eventually(api.of("Pod").list, [])


@apps("ReplicaSet Replace and Patch tests")
def replace_and_patch(api):
    sets = start(api, "ReplicaSet")
    sets.update("web", {"spec": {"replicas": 2}})
    sets.wait("web", {"status": {"readyReplicas": 2}})
    change = merged(with_image(AGNHOST), labelled(patched="yes") | {"spec": {"replicas": 3}})
    sets.strategic_patch("web", change)
    sets.wait("web", change | {"status": {"availableReplicas": 3}})


@apps("ControllerRevision [Serial] should manage the lifecycle of a ControllerRevision")
def revision_lifecycle(api):
    sets, revisions = start(api, "DaemonSet"), api.of("ControllerRevision")
    (first,) = api.of("ControllerRevision", "").list()
    expect(revisions.strategic_patch(name_of(first), labelled(patched="yes")), labelled(patched="yes"))
    throughout(4, revisions.names, {name_of(first)})  # A controller that still reconciles would delete a duplicate.
    metadata = {field: first["metadata"][field] for field in ("ownerReferences", "labels")}
    revisions.create("second", {"metadata": metadata, "data": first["data"], "revision": 2})
    expect(revisions.names(), {name_of(first), "second"})
    revisions.delete(name_of(first))
    expect(revisions.names(), {"second"})
    expect(revisions.update("second", labelled(updated="yes")), labelled(updated="yes"))
    sets.strategic_patch("web", with_image(AGNHOST))
    eventually(revisions.list, count(2))
    revisions.delete_all(labelSelector="updated=yes")
    eventually(revisions.list, count(1, {"revision": 3}))


@daemons("update pod when spec was updated and update strategy is RollingUpdate")
def rolling_update(api):
    """Release 1.20's test expects `creationTimestamp: null` in a revision, which Kubernetes no longer writes."""
    sets, nodes = start(api, "DaemonSet"), len(untainted_nodes(api))

    def check_revision(number):
        patch = {"spec": {"template": sets.get("web")["spec"]["template"] | {"$patch": "replace"}}}
        revisions = eventually(api.of("ControllerRevision").list, count(number))
        (current,) = (each for each in revisions if each["revision"] == number)
        expect(json.dumps(current["data"]), json.dumps(patch, sort_keys=True))
        expect(ready_pods(api, nodes), count(nodes, labelled(**{HASH: current["metadata"]["labels"][HASH]})))

    def nearly_all_ready():
        return expect(api.of("Pod").list(), lambda pods: sum(matches(each, READY) for each in pods) >= nodes - 1)

    check_revision(1)
    sets.strategic_patch("web", with_image(AGNHOST))
    eventually(nearly_all_ready, count(nodes, READY | {"spec": {"containers": [{"image": AGNHOST}]}}))
    check_revision(2)
