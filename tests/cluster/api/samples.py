"""Objects that the tests of this folder start from, and how the tests look at them."""

from typing import Any

from cluster.api.kinds import KINDS
from cluster.api.meta import parse_time
from cluster.api.schemas.defaults import default
from cluster.api.table_convertor import table
from cluster.api.validation.validate import validate

Object = dict[str, Any]
CREATED, NOW = "2026-01-01T00:00:00Z", parse_time("2026-01-01T01:00:00Z")
UID = "0f3e5d1c-0000-4000-8000-000000000001"
POD_SPEC: Object = {"containers": [{"name": "main", "image": "nginx"}]}


def create(kind: str, name: str = "thing", **fields: Any) -> Object:
    """An object as the server creates it: prepared and defaulted."""
    entry = KINDS[kind]
    metadata: Object = {"name": name, "uid": UID, "creationTimestamp": CREATED, **fields.pop("metadata", {})}
    if entry.namespaced:
        metadata["namespace"] = "default"
    obj: Object = {"apiVersion": entry.api_version, "kind": kind, "metadata": metadata, **fields}
    if entry.prepare is not None:
        entry.prepare(obj, CREATED)
    return default(obj)


def create_spec(kind: str, **spec: Any) -> Object:
    return create(kind, spec=spec)


def errors_of(obj: Object, old: Object | None = None) -> list[str]:
    return [str(error) for error in validate(obj, old)]


def cells(obj: Object, wide: bool = False) -> dict[str, str]:
    """What `kubectl get` prints for an object, by column."""
    columns, [row] = table(obj["kind"], [obj], NOW, wide)
    return dict(zip(columns, row, strict=True))


def row(obj: Object) -> list[str]:
    return list(cells(obj).values())


def pod(**spec: Any) -> Object:
    """A defaulted pod "web" of one container; `spec` is laid over its spec."""
    containers = [{"name": "main", "image": "nginx:1.27"}]
    return default(
        {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": "web", "namespace": "default", "labels": {"app": "web"}},
            "spec": {"containers": containers, **spec},
        }
    )


def container(**fields: Any) -> Object:
    return pod(containers=[{"name": "main", "image": "nginx", **fields}])


def workload(kind: str, **spec: Any) -> Object:
    """A defaulted Deployment, ReplicaSet or DaemonSet "web"."""
    template = {
        "metadata": {"labels": {"app": "web"}},
        "spec": {"containers": [{"name": "main", "image": "nginx"}]},
    }
    return default(
        {
            "apiVersion": "apps/v1",
            "kind": kind,
            "metadata": {"name": "web", "namespace": "default"},
            "spec": {"selector": {"matchLabels": {"app": "web"}}, "template": template, **spec},
        }
    )


def service(**spec: Any) -> Object:
    return default(
        {
            "apiVersion": "v1",
            "kind": "Service",
            "metadata": {"name": "web", "namespace": "default"},
            "spec": {"selector": {"app": "web"}, "ports": [{"port": 80}], **spec},
        }
    )


def obj(kind: str, api_version: str = "v1", **fields: Any) -> Object:
    """A defaulted object named "thing"."""
    return default({"apiVersion": api_version, "kind": kind, "metadata": {"name": "thing"}, **fields})


def node(name: str = "worker-0", labels: dict[str, str] | None = None, **spec: Any) -> Object:
    ready = {"type": "Ready", "status": "True"}
    metadata = {"name": name, "labels": labels or {}}
    capacity = {"cpu": "2", "memory": "4Gi", "pods": "110"}
    status = {"conditions": [ready], "capacity": capacity}
    return default({"apiVersion": "v1", "kind": "Node", "metadata": metadata, "spec": spec, "status": status})
