"""API objects as the page needs them: the few fields that it draws, and manifests that create them again."""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from capstan.manifests.as_manifest import as_manifest
from capstan.report.diagrams.map_data import node_on_map, pod_on_map
from cluster.api import views
from cluster.api.core.printers import pod_status
from cluster.api.meta import (
    condition,
    controller_of,
    deleting,
    labels_of,
    name_of,
    namespace_of,
    owners_of,
    parse_time,
    uid_of,
)
from cluster.api.placeholders import marked_status, placeholder_images
from cluster.base.wording import first_few
from cluster.federation.api import names

Object = Mapping[str, Any]
SCALED = ("Deployment", "StatefulSet", "ReplicaSet")
DRAWN = ("Node", "PersistentVolumeClaim", "Ingress", "Service", *SCALED, "DaemonSet", "CronJob", "Job", "Pod")
_RULES = ("ServiceAccount", "Role", "RoleBinding", "NetworkPolicy", "PodDisruptionBudget")
KEPT = ("Namespace", "ConfigMap", *_RULES, *DRAWN[1:], "HorizontalPodAutoscaler")
"""What a scenario begins with, in this order. No Secrets: the file is handed on."""
BUILT_IN = (
    *(("Namespace", "default"), ("Service", "kubernetes")),
    *(("ConfigMap", "kube-root-ca.crt"), ("ServiceAccount", "default")),
)
SYSTEM = ("kube-system", "kube-public", "kube-node-lease")


def object_id(kind: str, obj: Object) -> str:
    return f"{kind}/{namespace_of(obj)}/{name_of(obj)}"


def summary(kind: str, obj: Object) -> dict[str, Any]:
    spec, status, owner = obj.get("spec") or {}, obj.get("status") or {}, controller_of(obj)
    found: dict[str, Any] = {"kind": kind, "namespace": namespace_of(obj), "name": name_of(obj), "tone": "ok"}
    if owner:
        found["owner"] = f"{owner['kind']}/{namespace_of(obj)}/{owner['name']}"
    if kind in ("Pod", "Node") and (created := obj["metadata"].get("creationTimestamp")):
        found["created"] = parse_time(created)
    if kind == "Pod":
        return found | _pod(obj, spec, status)
    if kind == "Node":
        ready = _holds(obj, "Ready")
        text = ("Ready" if ready else "NotReady") + (", cordoned" if spec.get("unschedulable") else "")
        return found | {
            "status": text,
            "tone": "ok" if ready else "fail",
            "zone": views.node_zone(obj),
            **node_on_map(obj),
        }
    if kind == "Service":
        return found | {"status": spec.get("clusterIP") or spec.get("externalName") or spec.get("type", "")}
    if kind == "Ingress":
        return found | _ingress(spec, status)
    if kind == "PersistentVolumeClaim":
        phase, size = status.get("phase") or "Pending", (status.get("capacity") or {}).get("storage")
        tone = {"Bound": "ok", "Lost": "fail"}.get(phase, "unknown")
        return found | {"status": f"{phase}, {size}" if size else phase, "tone": tone}
    if kind == "CronJob":
        return found | {"status": spec.get("schedule", "")}
    if kind == "Job":
        have, want, word = status.get("succeeded") or 0, spec.get("completions") or 1, "complete"
    elif kind == "DaemonSet":
        have, want, word = status.get("numberReady") or 0, status.get("desiredNumberScheduled") or 0, "ready"
    else:
        have, want, word = status.get("readyReplicas") or 0, spec.get("replicas") or 0, "ready"
        found["replicas"] = want
    tone = "fail" if _holds(obj, "Failed") else "ok" if have >= want else "unknown"
    return found | {"status": f"{have}/{want} {word}", "tone": tone}


def _holds(obj: Object, type: str) -> bool:
    return (condition(obj, type) or {}).get("status") == "True"


def ingress_routes(spec: Object) -> list[tuple[str, str, str]]:
    """Returns host, path and Service of each rule of an Ingress, and last of its default backend."""
    found = [
        (rule.get("host") or "", path.get("path") or "/", path.get("backend") or {})
        for rule in spec.get("rules") or ()
        for path in (rule.get("http") or {}).get("paths") or ()
    ]
    found += [("", "/", spec["defaultBackend"])] if spec.get("defaultBackend") else []
    return [(host, path, (backend.get("service") or {}).get("name", "")) for host, path, backend in found]


def _ingress(spec: Object, status: Object) -> dict[str, Any]:
    routes = ingress_routes(spec)
    services = sorted({service for _, _, service in routes if service})
    if not (status.get("loadBalancer") or {}).get("ingress"):
        return {"status": "no controller serves it", "tone": "unknown", "services": services}
    texts = [f"{host}{path} → {service}" for host, path, service in routes]
    return {"status": first_few(texts, 2), "services": services}


def _pod(pod: Object, spec: Object, status: Object) -> dict[str, Any]:
    text = pod_status(dict(pod))
    if deleting(pod) or status.get("phase") == "Succeeded":
        tone = "down"
    elif _holds(pod, "Ready"):
        tone = "unknown" if placeholder_images(pod) else "ok"
    else:
        tone = "fail" if status.get("phase") == "Failed" or "Err" in text or "BackOff" in text else "unknown"
        text = "Running, not ready" if text == "Running" else text
    states = {s["name"]: s for key in ("initContainerStatuses", "containerStatuses") for s in status.get(key) or ()}
    containers = []
    for container in (*(spec.get("initContainers") or ()), *(spec.get("containers") or ())):
        now = states.get(container["name"], {})
        state = next(iter(now.get("state") or ()), "waiting")
        containers.append([container["name"], container.get("image", ""), state, now.get("restartCount", 0)])
    text = marked_status(text, pod)
    found = {"status": text, "tone": tone, "containers": containers, **pod_on_map(pod)}
    found["uid"] = uid_of(pod)
    if status.get("phase") == "Failed":
        found["ended"] = True
    if placeholder_images(pod):
        found["placeholder"] = True
    return found


def manifests(objects: Iterable[Object]) -> list[dict[str, Any]]:
    """Those that users have made, without what this cluster has given them."""
    return [
        as_manifest(obj)
        for obj in objects
        if not (owners_of(obj) or deleting(obj) or (obj["kind"], name_of(obj)) in BUILT_IN)
        and (namespace_of(obj) or name_of(obj)) not in SYSTEM
        and not _is_of_federation(obj)
    ]


def needed_secrets(part: Any) -> Iterator[str]:
    """Yields the name of each Secret without which a pod of a manifest cannot start."""
    if isinstance(part, Mapping):
        for key, value in part.items():
            if key in ("secret", "secretRef", "secretKeyRef") and isinstance(value, Mapping):
                if (name := value.get("secretName") or value.get("name")) and not value.get("optional"):
                    yield name
            else:
                yield from needed_secrets(value)
    elif isinstance(part, list | tuple):
        for item in part:
            yield from needed_secrets(item)


def _is_of_federation(obj: Object) -> bool:
    """Returns whether the controllers of a federation have made it: a copy, an import, or a namespace for Works."""
    labels, namespace = labels_of(obj), namespace_of(obj) or name_of(obj)
    return "karmada.io/managed" in labels or names.IMPORTED_SERVICE in labels or namespace.startswith("karmada-")
