"""Fills in those defaults of pods, templates, volumes and claims that depend on other fields.

Constant defaults are in the schema's tables. Defaults come before validation, so these functions accept any shape.
"""

import re
from contextlib import suppress
from functools import lru_cache
from typing import Any

from cluster.api import quantity, views
from cluster.api.meta import Object, dict_or_empty, list_or_empty

_HOST_PART = r"[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?"
_PATH_PART = r"[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*"
_IMAGE = re.compile(
    rf"(?:(?P<host>(?:{_HOST_PART}(?:\.{_HOST_PART})*|\[[a-fA-F0-9:]+])(?::[0-9]+)?)/)?"
    rf"(?P<path>{_PATH_PART}(?:/{_PATH_PART})*)(?::(?P<tag>\w[\w.-]{{0,127}}))?"
    r"(?P<digest>@sha(?:256:[a-f0-9]{64}|384:[a-f0-9]{96}|512:[a-f0-9]{128}))?",
    re.ASCII,
)
_DATA_SOURCES = (("", "PersistentVolumeClaim"), ("snapshot.storage.k8s.io", "VolumeSnapshot"))


@lru_cache(maxsize=1024)
def _parsed_pull_policy(image: str) -> str:
    match = _IMAGE.fullmatch(image)
    if match is None or len(match["path"]) > 247 or re.fullmatch("[a-f0-9]{64}", image):
        return "IfNotPresent"
    return "Always" if match["tag"] == "latest" or not (match["tag"] or match["digest"]) else "IfNotPresent"


def pull_policy(image: str) -> str:
    """Returns the default of imagePullPolicy: Always for the tag "latest" and for a valid name without tag or digest,
    else IfNotPresent."""
    return _parsed_pull_policy(image) if len(image) < 1024 else "IfNotPresent"


def _container(container: Object) -> None:
    if "imagePullPolicy" not in container:
        container["imagePullPolicy"] = pull_policy(str(container.get("image", "")))


def _image_volume(source: Object) -> None:
    source.setdefault("pullPolicy", pull_policy(str(source.get("reference", ""))))


def _pod_spec(spec: Object) -> None:
    name = spec.get("serviceAccountName") or spec.get("serviceAccount")
    if type(name) is str and name and type(spec.get("serviceAccount", name)) is str:
        spec["serviceAccountName"] = spec["serviceAccount"] = name


def _pod(pod: Object) -> None:
    """Sets the defaults that pods have but templates do not, such as requests from limits."""
    spec = pod["spec"]
    if type(spec) is not dict:
        return
    spec.setdefault("enableServiceLinks", True)
    if type(grace := spec["terminationGracePeriodSeconds"]) is int and -(2**63) <= grace < 0:
        spec["terminationGracePeriodSeconds"] = 1
    for container in (*list_or_empty(spec.get("containers")), *list_or_empty(spec.get("initContainers"))):
        found = dict_or_empty(dict_or_empty(container).get("resources"))
        if "limits" in found:
            _fill_requests(found, dict_or_empty(found["limits"]))
        for port in list_or_empty(dict_or_empty(container).get("ports")) if spec.get("hostNetwork") is True else ():
            if isinstance(port, dict) and "containerPort" in port:
                port.setdefault("hostPort", port["containerPort"])
    if "resources" in spec:
        with suppress(TypeError, ValueError, AttributeError, KeyError):  # validation reports the wrong shape
            _pod_level_resources(spec)


def _fill_requests(resources: Object, amounts: Object) -> None:
    if amounts and type(requests := resources.setdefault("requests", {})) is dict:
        for name, amount in amounts.items():
            requests.setdefault(name, amount)


def _pod_level_resources(spec: Object) -> None:
    """A pod with limits of its own requests what its containers request together, or else these limits."""
    whole, parts = spec["resources"], {"spec": {**spec, "resources": None, "overhead": None}}
    if not whole.get("limits") and not whole.get("requests"):
        return
    for name, amount in views.pod_limits(parts).items():
        if name.startswith("hugepages-") and name not in whole.get("requests", ()):
            whole.setdefault("limits", {}).setdefault(name, quantity.format_bytes(amount))
    if limits := whole.get("limits"):
        together = {name: n for name, n in views.pod_requests(parts).items() if name in ("cpu", "memory")}
        _fill_requests(whole, {name: _like_containers(spec, name, amount) for name, amount in together.items()})
        supported = ("cpu", "memory")
        _fill_requests(whole, {k: v for k, v in limits.items() if k in supported or k.startswith("hugepages-")})


def _like_containers(spec: Object, name: str, amount: int) -> str:
    """Returns a sum of requests with binary or decimal suffixes, as the first of them has."""
    requests = (
        each["resources"].get("requests", {}) for each in (*spec["containers"], *spec.get("initContainers", ()))
    )
    if next((str(each[name]) for each in requests if name in each), "").endswith("i"):
        return quantity.format_resource(name, amount)
    return quantity.canonical(f"{amount}m" if name == "cpu" else amount)


def _pod_status(status: Object) -> None:
    """Makes podIP the first of podIPs. If the two disagree, podIP counts."""
    address, found = status.get("podIP"), list_or_empty(status.get("podIPs"))
    first = dict_or_empty(found[0]).get("ip") if found else None
    if address and address != first and (found or "podIPs" not in status):
        status["podIPs"] = [{"ip": address}]
    elif first and not address:
        status["podIP"] = first


def _volume(volume: Object) -> None:
    if len(volume) == ("name" in volume):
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
    """Makes dataSource and dataSourceRef agree. Alone, dataSource counts only for a claim or a snapshot."""
    status, spec = claim.setdefault("status", {}), dict_or_empty(claim["spec"])
    if type(status) is dict:
        status.setdefault("phase", "Pending")
    source, reference = spec.get("dataSource"), spec.get("dataSourceRef")
    if reference is None and type(source) is dict and all(type(value) is str for value in source.values()):
        if (source.get("apiGroup", ""), source.get("kind")) in _DATA_SOURCES:
            spec["dataSourceRef"] = dict(source)
        else:
            del spec["dataSource"]
    elif source is None and type(reference) is dict and not reference.get("namespace"):
        spec["dataSource"] = {name: value for name, value in reference.items() if name != "namespace"}


DEFAULTS = {
    "Container": _container,
    "PodSpec": _pod_spec,
    "Pod": _pod,
    "PodStatus": _pod_status,
    "Volume": _volume,
    "ImageVolumeSource": _image_volume,
    "ReplicationController": _replication_controller,
    "PersistentVolumeClaim": _claim,
}
"""The function that completes a value, for each struct of the schema that has one."""
