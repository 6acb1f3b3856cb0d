"""Defaults of pods, templates, volumes and claims that depend on other fields.

Constant defaults are in the schema's tables. Defaults come before validation, so these functions accept any shape.
"""

from __future__ import annotations

from typing import Any

from cluster.api.meta import Object, dict_or_empty, list_or_empty


def pull_policy(image: str) -> str:
    """The default of imagePullPolicy: Always for the tag "latest" and for no tag, else IfNotPresent."""
    if "@" in image:
        return "IfNotPresent"
    tag = image.rpartition("/")[2].partition(":")[2]
    return "Always" if tag in ("", "latest") else "IfNotPresent"


def _container(container: Object) -> None:
    if "imagePullPolicy" not in container:
        container["imagePullPolicy"] = pull_policy(str(container.get("image", "")))


def _pod_spec(spec: Object) -> None:
    if spec.get("hostNetwork") is True:
        for container in (*list_or_empty(spec.get("containers")), *list_or_empty(spec.get("initContainers"))):
            for port in list_or_empty(dict_or_empty(container).get("ports")):
                if isinstance(port, dict) and "containerPort" in port:
                    port.setdefault("hostPort", port["containerPort"])


def _pod(pod: Object) -> None:
    """For pods but not for templates: limits are also the requests where there are none."""
    spec = dict_or_empty(pod.get("spec"))
    if spec:
        spec.setdefault("enableServiceLinks", True)
    for container in (*list_or_empty(spec.get("containers")), *list_or_empty(spec.get("initContainers"))):
        found = dict_or_empty(dict_or_empty(container).get("resources"))
        limits = dict_or_empty(found.get("limits"))
        if limits:
            requests = found.setdefault("requests", {})
            if isinstance(requests, dict):
                for name, amount in limits.items():
                    requests.setdefault(name, amount)
    whole = dict_or_empty(spec.get("resources"))
    if limits := dict_or_empty(whole.get("limits")):
        requests = whole.setdefault("requests", {})
        for name, amount in limits.items() if isinstance(requests, dict) else ():
            if not _requested_by_containers(spec, name):
                requests.setdefault(name, amount)


def _requested_by_containers(spec: Object, resource: str) -> bool:
    found = (*list_or_empty(spec.get("containers")), *list_or_empty(spec.get("initContainers")))
    resources = [dict_or_empty(dict_or_empty(container).get("resources")) for container in found]
    return any(resource in dict_or_empty(each.get("requests")) for each in resources)


def _volume(volume: Object) -> None:
    if set(volume) == {"name"}:
        volume["emptyDir"] = {}


def _template_labels(spec: Any) -> Object:
    template = dict_or_empty(dict_or_empty(spec).get("template"))
    return dict_or_empty(dict_or_empty(template.get("metadata")).get("labels"))


def labels_from_template(obj: Object) -> None:
    """An object without labels gets those of its template."""
    labels, metadata = _template_labels(obj.get("spec")), obj.get("metadata")
    if labels and type(metadata) is dict and not metadata.get("labels"):
        metadata["labels"] = dict(labels)


def _replication_controller(obj: Object) -> None:
    spec, labels = dict_or_empty(obj.get("spec")), _template_labels(obj.get("spec"))
    if labels and spec and not spec.get("selector"):
        spec["selector"] = dict(labels)
    labels_from_template(obj)


def _claim(claim: Object) -> None:
    status = claim.setdefault("status", {})
    if type(status) is dict:
        status.setdefault("phase", "Pending")


DEFAULTS = {
    "Container": _container,
    "PodSpec": _pod_spec,
    "Pod": _pod,
    "Volume": _volume,
    "ReplicationController": _replication_controller,
    "PersistentVolumeClaim": _claim,
}
"""The function that completes a value, for each struct of the schema that has one."""
