"""A DaemonSet controller that looks at each node by itself, and counts the pods that it is about to create."""

import hashlib
from collections import defaultdict
from copy import deepcopy

from cluster.controllers.plan import Create, Delete, PlanBuilder, Update

SPARE_LABEL = "spare"


def pod_for(daemonset, node):
    own = daemonset["metadata"]
    pod = {"apiVersion": "v1", "kind": "Pod", **deepcopy(daemonset["spec"]["template"])}
    digest = hashlib.sha256(f"{own['uid']}/{node}".encode()).hexdigest()[:10]
    owner = {"apiVersion": "apps/v1", "kind": "DaemonSet", "name": own["name"], "uid": own["uid"], "controller": True}
    pod["metadata"].update(name=f"pod-{digest}", namespace=own["namespace"], ownerReferences=[owner])
    pod["spec"]["nodeName"] = node
    return pod


def is_eligible(node):
    return node is not None and SPARE_LABEL not in node["metadata"]["labels"]


def reconcile(view, key, ctx):
    daemonset = view.get("DaemonSet", *key.split("/"))
    own, plan, pods = daemonset["metadata"], PlanBuilder(), defaultdict(list)
    for pod in view.list("Pod", own["namespace"]):
        if any(owner["uid"] == own["uid"] for owner in pod["metadata"].get("ownerReferences", [])):
            pods[pod["spec"]["nodeName"]].append(pod)
    nodes = {node["metadata"]["name"]: node for node in view.list("Node")}
    desired = current = 0
    for name in sorted({*nodes, *pods}, reverse=True):
        wanted = is_eligible(nodes.get(name))
        doomed = [pod for pod in pods[name] if not wanted or pod["status"]["phase"] == "Failed"]
        for pod in doomed:
            plan.add(Delete("Pod", own["namespace"], pod["metadata"]["name"], uid=pod["metadata"]["uid"], grace=0))
        if wanted and len(doomed) == len(pods[name]):
            plan.add(Create(pod_for(daemonset, name)))
        desired += wanted
        current += wanted
    status = {**daemonset["status"], "desiredNumberScheduled": desired, "currentNumberScheduled": current}
    if status != daemonset["status"]:
        plan.add(Update({**daemonset, "status": status}, "status"))
    return plan.build()
