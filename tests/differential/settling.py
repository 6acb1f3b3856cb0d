"""Plays the kubelets of a namespace's pods, and reads the state in which its controllers leave it.

A pod's image says what its containers do: `stuck` never starts, `succeeds` and `fails` end at once, others run.
"""

import json
import re

from tests.differential.cases import JSON, STRATEGIC, Answer
from tests.differential.compare import masked

COLLECTIONS = {
    "api/v1": "pods endpoints persistentvolumeclaims resourcequotas",
    "apis/apps/v1": "deployments replicasets statefulsets daemonsets controllerrevisions",
    "apis/batch/v1": "jobs",
    "apis/discovery.k8s.io/v1": "endpointslices",
    "apis/policy/v1": "poddisruptionbudgets",
}
PATH_DEPENDENT = ("managedFields", "resourceVersion", "message", "endpoints.kubernetes.io/last-change-trigger-time")
"""These fields say in which steps a state was reached, or say it in words."""
RACES = re.compile(r"FailedTo(Update|CreateEndpoint).*|NoPods|FailedScheduling|FailedBinding|ClusterIPNotAllocated")
"""Kubernetes emits these Events or not, depending on which of two controllers is faster."""
PHASES = {"stuck": "Pending", "succeeds": "Succeeded", "fails": "Failed"}


def look(server, namespace):
    """Does what the kubelets have to do, and returns the namespace's state, or None if there was something to do."""

    def items(url):
        return server.send("GET", url, {"accept": JSON}, b"").body["items"]

    base = f"namespaces/{namespace}"
    if [pod for pod in items(f"/api/v1/{base}/pods") if _run(server, f"/api/v1/{base}/pods", pod)]:
        return None
    found = {
        plural: items(f"/{group}/{base}/{plural}") for group, names in COLLECTIONS.items() for plural in names.split()
    }
    found["persistentvolumes"] = items(f"/api/v1/persistentvolumes?labelSelector=scenario%3D{namespace}")
    found["namespaces"] = items(f"/api/v1/namespaces?fieldSelector=metadata.name%3D{namespace}")
    events = [event for event in items(f"/api/v1/{base}/events") if not RACES.fullmatch(event["reason"])]
    reasons = {f"{event['involvedObject']['kind']} {event['type']} {event['reason']}": True for event in events}
    return Answer(200, {**_state(found), "events": reasons})


def _run(server, url, pod):
    """Takes a pod one step further, and returns whether there was one to take."""
    meta, spec = pod["metadata"], pod["spec"]
    url, container = f"{url}/{meta['name']}", spec["containers"][0]
    has_ended = pod["status"].get("phase") in ("Succeeded", "Failed")
    phase = "Failed" if meta.get("deletionTimestamp") else PHASES.get(container["image"], "Running")
    if not spec.get("nodeName") or meta.get("annotations", {}).get("example.com/lingers"):
        return False
    if has_ended and meta.get("deletionGracePeriodSeconds"):
        options = {"gracePeriodSeconds": 0, "preconditions": {"uid": meta["uid"]}}
        server.send("DELETE", url, {"content-type": JSON}, json.dumps(options).encode())
        return True
    if has_ended or (pod["status"].get("phase") == phase and pod["status"].get("startTime")):
        return False
    then, is_ready = meta["creationTimestamp"], phase == "Running"
    states = {"Pending": {"waiting": {"reason": "ImagePullBackOff"}}, "Running": {"running": {"startedAt": then}}}
    state = states.get(phase) or {
        "terminated": {"exitCode": 42 * (phase == "Failed"), "startedAt": then, "finishedAt": then}
    }
    of_container = {"name": container["name"], "image": container["image"], "imageID": "", "restartCount": 0}
    address = f"198.51.{int(meta['uid'][:2], 16)}.{1 + int(meta['uid'][2:4], 16) % 250}"
    status = {
        "phase": phase,
        "startTime": then,
        "podIP": address,
        "podIPs": [{"ip": address}],
        "conditions": [{"type": "Ready", "status": str(is_ready), "lastTransitionTime": then}],
        "containerStatuses": [{**of_container, "ready": is_ready, "state": state}],
    }
    body = {"metadata": {"uid": meta["uid"]}, "status": status}
    server.send("PATCH", f"{url}/status", {"content-type": STRATEGIC}, json.dumps(body).encode())
    return True


def _state(found):
    """Returns the objects by kind and name, with placeholders for hashes, random names, and the choice of a node."""
    aliases = {}
    for obj in (*found["replicasets"], *found["controllerrevisions"]):
        labels, template = obj["metadata"].get("labels", {}), obj.get("data", obj)["spec"]["template"]
        for label in ("pod-template-hash", "controller.kubernetes.io/hash", "controller-revision-hash"):
            if label in labels:
                aliases[labels[label]] = f"<{template['spec']['containers'][0]['image']}>"
    for obj in (*found["pods"], *found["endpointslices"]):
        if match := re.fullmatch(r"(.*-)\w{5,}", obj["metadata"]["name"]):
            aliases[match[0]] = f"{match[1]}<random>"
    text = json.dumps(masked(found, ""))
    for name in sorted(aliases, key=len, reverse=True):
        text = text.replace(name, aliases[name])
    text = re.sub(r"198\.51\.\d+\.\d+", "<address>", re.sub(r"\bany-\d\b", "<node>", text))
    state = {}
    for plural, objects in json.loads(text).items():
        for obj in sorted(map(_settled, objects), key=_identity):
            name = obj["metadata"]["name"]
            number = sum(key.startswith(f"{plural}/{name}#") for key in state)
            state[f"{plural}/{name}#{number}"] = obj
    return state


def _identity(obj):
    spec, status = obj.get("spec", {}), obj.get("status", {})
    return obj["metadata"]["name"], spec.get("nodeName", ""), status.get("phase", "")


def _settled(obj):
    obj = {key: value for key, value in _without_history(obj).items() if key not in ("apiVersion", "kind")}
    if obj["metadata"].get("annotations") == {}:
        del obj["metadata"]["annotations"]
    if "<" in obj["metadata"]["name"] or "subsets" in obj:
        # A controller has written the object, and the number of its writes is a matter of timing.
        generation = obj["metadata"].pop("generation", None)
        if "observedGeneration" in obj.get("status", {}):
            obj["status"]["observedGeneration"] = obj["status"]["observedGeneration"] == generation
    return obj


def _without_history(value, key=""):
    if isinstance(value, dict):
        return {name: _without_history(each, name) for name, each in value.items() if name not in PATH_DEPENDENT}
    if not isinstance(value, list):
        return value
    entries = [_without_history(each) for each in value]
    if key == "conditions":
        return {entry["type"]: entry for entry in entries}
    is_a_set = key in ("endpoints", "addresses", "notReadyAddresses")
    return sorted(entries, key=lambda entry: json.dumps(entry, sort_keys=True)) if is_a_set else entries
