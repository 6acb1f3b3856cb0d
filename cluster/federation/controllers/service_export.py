"""Reports a member's exported Services to the hub, and writes the conditions of their ServiceExports."""

from collections.abc import Iterator
from functools import partial

from cluster.api import meta
from cluster.controllers.controller import Context, Controller, fields_changed
from cluster.controllers.plan import Action, Object, Plan, Update
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import clusterset
from cluster.federation.controllers.reconciler import Reconciler, in_member, to_member

_EXPORTS, _SERVICES, _SLICES = map(in_member, (names.SERVICE_EXPORT, "Service", "EndpointSlice"))
_PORT_FIELDS = ("name", "protocol", "appProtocol", "port")
_ENDPOINT_FIELDS = ("addresses", "conditions", "hostname", "nodeName", "zone", "hints")
Condition = tuple[str, str, str, str]
"""The type, status, reason and message of a condition."""


def reconciler(cluster: str) -> Reconciler:
    kinds = (names.CLUSTER, "Namespace", names.SERVICE_IMPORT, "EndpointSlice", _EXPORTS, _SERVICES, _SLICES)
    return Reconciler(
        Controller("service-export-controller", kinds, partial(_keys, cluster), partial(reconcile, cluster))
    )


def reconcile(cluster: str, view: View, key: str, ctx: Context) -> Plan:
    space = names.execution_space(cluster)
    export, service = (view.get(kind, *meta.split_key(key)) for kind in (_EXPORTS, _SERVICES))
    invalid = _why_invalid(key, service)
    wanted, slices = [], []
    if (
        export is not None
        and service is not None
        and not invalid
        and not meta.deleting(export)
        and _joined(view, cluster)
    ):
        wanted = [_record(space, export, service)]
        slices = [_slice(space, key, each) for each in view.by_index(_SLICES, clusterset.slices_by_service, key)]

    def in_hub(kind: str) -> list[Object]:
        return [obj for obj in view.by_index(kind, clusterset.service_of, key) if meta.namespace_of(obj) == space]

    writes = [
        *clusterset.make_so(names.SERVICE_IMPORT, wanted, in_hub(names.SERVICE_IMPORT), ("spec",)),
        *clusterset.make_so("EndpointSlice", slices, in_hub("EndpointSlice"), ("ports", "endpoints")),
    ]
    if export is None:
        return Plan(tuple(writes))
    if invalid:
        conditions = [invalid, ("Ready", "False", "Failed", invalid[3])]
    elif ctx.failure and ctx.failure.reason == "Invalid" and writes:
        conditions = [_VALID, ("Ready", "False", "Failed", f"the hub refuses it: {ctx.failure.message}")]
    elif not wanted or not in_hub(names.SERVICE_IMPORT):
        conditions = [_VALID, ("Ready", "False", "Pending", "the hub does not have it yet")]
    else:
        exported = ("Ready", "True", "Exported", "the hub has the Service and its endpoints")
        conditions = [_VALID, exported, _conflict(clusterset.exports_of(view, key))]
    return Plan((*_set_conditions(export, conditions, ctx.now), *writes))


_VALID: Condition = ("Valid", "True", "Valid", "the Service can be exported")


def _why_invalid(key: str, service: Object | None) -> Condition | None:
    if service is None:
        return "Valid", "False", "NoService", f"there is no Service {key}; the export begins when it is created"
    if service["spec"].get("type") == "ExternalName":
        return "Valid", "False", "InvalidServiceType", "a Service of the type ExternalName cannot be exported"
    if any(clusterset.service_of(service)):
        return "Valid", "False", "InvalidServiceType", "an imported Service cannot be exported again"
    return None


def _joined(view: View, cluster: str) -> bool:
    needed = view.get(names.CLUSTER, "", cluster), view.get("Namespace", "", names.execution_space(cluster))
    return all(obj is not None and not meta.deleting(obj) for obj in needed)


def _conflict(exports: list[clusterset.Export]) -> Condition:
    if reasons := clusterset.conflicts(exports):
        clusters = ", ".join(export.cluster for export in exports)
        message = (
            f"the exports of {clusters} differ; ports are united, and otherwise that of {exports[0].cluster} counts"
        )
        return "Conflict", "True", ",".join(reasons), f"{message}, since it is the oldest"
    return "Conflict", "False", "NoConflicts", "all exports of the Service agree"


def _set_conditions(export: Object, wanted: list[Condition], now: float) -> list[Action]:
    old = (export.get("status") or {}).get("conditions") or []
    conditions = [each for each in old if each["type"] != "Conflict" or any(c[0] == "Conflict" for c in wanted)]
    for condition in wanted:
        conditions = meta.set_condition(conditions, *condition, meta.timestamp(now))
    return [] if conditions == old else [to_member(Update({**export, "status": {"conditions": conditions}}, "status"))]


def _record(space: str, export: Object, service: Object) -> Object:
    own, exported = service["spec"], export.get("spec") or {}
    spec = {field: own[field] for field in clusterset.SHARED_FIELDS if own.get(field)}
    spec["type"] = "Headless" if own.get("clusterIP") == "None" else "ClusterSetIP"
    spec["ports"] = [_only(port, _PORT_FIELDS) for port in own.get("ports") or ()]
    notes = {clusterset.SERVICE: meta.key_of(export), clusterset.SINCE: export["metadata"]["creationTimestamp"]}
    metadata = {
        "name": meta.key_of(export).replace("/", "."),
        "namespace": space,
        "labels": exported.get("exportedLabels") or {},
        "annotations": {**(exported.get("exportedAnnotations") or {}), **notes},
    }
    api_version = names.API_VERSIONS[names.SERVICE_IMPORT]
    return {"apiVersion": api_version, "kind": "ServiceImport", "metadata": metadata, "spec": spec}


def _slice(space: str, key: str, source: Object) -> Object:
    metadata = {
        "name": clusterset.short_name("", meta.key_of(source).replace("/", "."), 253),
        "namespace": space,
        "labels": clusterset.MANAGED,
        "annotations": {clusterset.SERVICE: key},
    }
    endpoints = [_only(endpoint, _ENDPOINT_FIELDS) for endpoint in source.get("endpoints") or ()]
    return clusterset.endpoint_slice(metadata, source, source.get("ports") or [], endpoints)


def _only(obj: Object, fields: tuple[str, ...]) -> Object:
    return {field: obj[field] for field in fields if obj.get(field)}


def _keys(cluster: str, view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    for obj in (each for each in (old, new) if each is not None):
        if kind == _EXPORTS:
            yield meta.key_of(obj)
        elif kind in (_SERVICES, _SLICES):
            keys = [meta.key_of(obj)] if kind == _SERVICES else clusterset.slices_by_service(obj)
            yield from (key for key in keys if view.get(_EXPORTS, *meta.split_key(key)))
        elif kind not in (names.CLUSTER, "Namespace"):
            yield from clusterset.service_of(obj)
        elif fields_changed(old, new, "metadata.deletionTimestamp") and (
            kind == names.CLUSTER or meta.name_of(obj) == names.execution_space(cluster)
        ):
            yield from map(meta.key_of, view.list(_EXPORTS))
