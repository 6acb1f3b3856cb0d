"""Clusters, policies, templates and bindings as a hub stores them, for the tests of placement's pure functions."""

from cluster.api.kinds import kind_key
from cluster.client.cache import Cache, Scope

SERVED = [{"groupVersion": "apps/v1", "resources": [{"name": "deployments", "kind": "Deployment"}]}]
NOT_READY = {"key": "cluster.karmada.io/not-ready", "effect": "NoSchedule"}
EVICTING = {"key": "cluster.karmada.io/not-ready", "effect": "NoExecute"}
DYNAMIC = {"replicaScheduling": {"weightPreference": {"dynamicWeight": "AvailableReplicas"}}}
AGGREGATED = {"replicaScheduling": {"replicaDivisionPreference": "Aggregated"}}


def cluster(name, room=100, labels=None, ready="True", served=SERVED, **spec):
    status = {
        "conditions": [{"type": "Ready", "status": ready}],
        "apiEnablements": served,
        "resourceSummary": {"allocatable": {"pods": str(room)}},
    }
    head = {"apiVersion": "cluster.karmada.io/v1alpha1", "kind": "Cluster"}
    return head | {"metadata": {"name": name, "labels": labels or {}}, "spec": spec, "status": status}


def weights(**of):
    rules = [{"targetCluster": {"clusterNames": [name]}, "weight": weight} for name, weight in of.items()]
    return {"replicaScheduling": {"weightPreference": {"staticWeightList": rules}}}


def binding(replicas, placement, held=None, status=None, **spec):
    return {
        "apiVersion": "work.karmada.io/v1alpha2",
        "kind": "ResourceBinding",
        "metadata": {"name": "web-deployment", "namespace": "default", "generation": 1},
        "spec": {
            "resource": {"apiVersion": "apps/v1", "kind": "Deployment", "namespace": "default", "name": "web"},
            "replicas": replicas,
            "placement": placement,
            "clusters": [{"name": name, "replicas": count} for name, count in (held or {}).items()],
            **spec,
        },
        "status": status or {},
    }


def template(kind="Deployment", api="apps/v1", name="web", namespace="default", **spec):
    metadata = {"name": name, "namespace": namespace, "uid": "", "labels": {"app": "web"}}
    return {"apiVersion": api, "kind": kind, "metadata": metadata, "spec": spec}


def policy(name, selector=None, namespace="default", **spec):
    selectors = [{"apiVersion": "apps/v1", "kind": "Deployment", **(selector or {})}]
    return {
        "apiVersion": "policy.karmada.io/v1alpha1",
        "kind": "PropagationPolicy" if namespace else "ClusterPropagationPolicy",
        "metadata": {"name": name, "namespace": namespace, "uid": f"uid-{name}"},
        "spec": {"resourceSelectors": selectors, "priority": 0, **spec},
    }


def view_of(*objects):
    """Returns a cache of the objects. Each one was written after those before it."""
    view = Cache()
    for revision, obj in enumerate(objects, 1):
        obj["metadata"]["resourceVersion"] = str(revision)
        view.track(kind_key(obj), Scope())
        view.apply_event(kind_key(obj), "ADDED", obj)
    return view
