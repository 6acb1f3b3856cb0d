"""The DaemonSet controller. README.md has the rules."""

from cluster.controllers.plan import Create, Delete, Plan, Update


def new_pod(daemonset, name, node):
    own, template = daemonset["metadata"], daemonset["spec"]["template"]
    owner = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": own["name"], "uid": own["uid"], "controller": True}
    metadata = {**template["metadata"], "namespace": own["namespace"], "name": name, "ownerReferences": [owner]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {**template["spec"], "nodeName": node}}


def reconcile(view, key, ctx):
    """`key`: "namespace/name" of the DaemonSet."""
    actions = []
    return Plan(tuple(actions))
