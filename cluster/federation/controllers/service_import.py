"""Gives a member each exported Service whose namespace it has: a ServiceImport, the Service `derived-NAME` that stands
behind its address, and the EndpointSlices of all exporting members.

kube-proxy and kube-dns need nothing else. The endpoints of another member count only while the hub finds it Ready.
"""

from collections.abc import Iterator
from functools import partial

from cluster.api import meta
from cluster.config.cluster_names import in_world, seen_from
from cluster.controllers.controller import Context, Controller
from cluster.controllers.plan import DONE, Action, Create, Object, Patch, Plan, Update
from cluster.controllers.view import View
from cluster.federation.api import names
from cluster.federation.controllers import clusterset
from cluster.federation.controllers.clusterset import Export
from cluster.federation.controllers.reconciler import Reconciler, in_member, to_member

FINALIZER = "federation.capstan.io/service-imports"
"""A Cluster has it while its member has imports, so that a member that leaves is not left with stale ones."""
_IMPORTS, _SERVICES, _SLICES, _NAMESPACES = map(
    in_member, (names.SERVICE_IMPORT, "Service", "EndpointSlice", "Namespace")
)
_MADE = (_IMPORTS, _SERVICES, _SLICES)
_OF_CLUSTER = "cluster"
"""The key for the finalizer. Those of Services have a slash."""
_SERVICE_FIELDS = ("sessionAffinity", "sessionAffinityConfig", "internalTrafficPolicy", "trafficDistribution")


def reconciler(cluster: str) -> Reconciler:
    kinds = (names.CLUSTER, names.SERVICE_IMPORT, "EndpointSlice", _NAMESPACES, *_MADE)
    return Reconciler(Controller("service-import-controller", kinds, _keys, partial(reconcile, cluster)))


def reconcile(cluster: str, view: View, key: str, ctx: Context) -> Plan:
    own = view.get(names.CLUSTER, "", cluster)
    if own is None:
        return DONE
    if key == _OF_CLUSTER:
        return _keep_finalizer(view, own)
    namespace, name = meta.split_key(key)
    place, exports = view.get(_NAMESPACES, "", namespace), clusterset.exports_of(view, key)
    made = {kind: view.by_index(kind, clusterset.service_of, key) for kind in _MADE}
    if not exports or place is None or meta.deleting(place) or meta.deleting(own):
        kinds = zip(_MADE, (names.SERVICE_IMPORT, "Service", "EndpointSlice"), strict=True)
        return _in_member([write for kind, plain in kinds for write in clusterset.make_so(plain, (), made[kind], ())])
    wanted = _derived_service(key, exports)
    service = view.get(_SERVICES, namespace, meta.name_of(wanted))
    problem = ""
    if service is not None and service not in made[_SERVICES]:
        problem = f"the Service {meta.name_of(service)} is in the way; rename or delete it"
        service, writes = None, clusterset.make_so("EndpointSlice", (), made[_SLICES], ())
    else:
        slices = [each for export in exports for each in _slices(view, cluster, key, export, wanted)]
        writes = _write_service(wanted, service)
        writes += clusterset.make_so("EndpointSlice", slices, made[_SLICES], ("ports", "endpoints"))
    if ctx.failure and ctx.failure.reason in ("Invalid", "Forbidden") and writes:
        problem = f"the member refuses a part of it: {ctx.failure.message}"
    found = view.get(_IMPORTS, namespace, name)
    return _in_member([*_write_import(key, exports, service, found, problem, ctx.now), *writes])


def _in_member(actions: list[Action]) -> Plan:
    return Plan((to_member(*actions),)) if actions else DONE


def _keep_finalizer(view: View, cluster: Object) -> Plan:
    needed = any(view.count_by_index(kind, _is_made, True) for kind in _MADE)
    has = meta.finalizers_of(cluster)
    if needed == (FINALIZER in has) or (needed and meta.deleting(cluster)):
        return DONE
    finalizers = [*has, FINALIZER] if needed else [each for each in has if each != FINALIZER]
    patch = {"metadata": {"finalizers": finalizers, "resourceVersion": cluster["metadata"]["resourceVersion"]}}
    return Plan((Patch(names.CLUSTER, "", meta.name_of(cluster), patch),))


def _is_made(obj: Object) -> list[bool]:
    return [True] * any(clusterset.service_of(obj))


def _metadata(key: str, name: str, labels: Object) -> Object:
    namespace, service = meta.split_key(key)
    labels = {**labels, names.IMPORTED_SERVICE: service}
    return {"name": name, "namespace": namespace, "labels": labels, "annotations": {clusterset.SERVICE: key}}


def _derived_service(key: str, exports: list[Export]) -> Object:
    oldest = exports[0].spec
    spec = {field: oldest[field] for field in _SERVICE_FIELDS if field in oldest}
    spec["ports"] = [{**port, "targetPort": port["port"]} for port in clusterset.united_ports(exports)]
    if oldest["type"] == "Headless":
        spec["clusterIP"] = "None"
    metadata = _metadata(key, clusterset.short_name("derived-", meta.split_key(key)[1], 63), {})
    return {"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec}


def _write_service(wanted: Object, service: Object | None) -> list[Action]:
    if service is None:
        return [Create(wanted)]
    if meta.deleting(service):
        return []
    if (service["spec"].get("clusterIP") == "None") != ("clusterIP" in wanted["spec"]):  # it cannot be changed
        return [clusterset.remove("Service", service)]
    kept = {field: value for field, value in service["spec"].items() if field not in _SERVICE_FIELDS}
    labels = meta.labels_of(service) | meta.labels_of(wanted)
    return [Update({**service, "metadata": {**service["metadata"], "labels": labels}, "spec": kept | wanted["spec"]})]


def _slices(view: View, cluster: str, key: str, export: Export, service: Object) -> Iterator[Object]:
    """Yields one member's endpoints for those of its ports that the united Service has. A member takes its own
    endpoints directly, so that they stay current while it pulls from a hub that it cannot reach."""
    if export.cluster == cluster:
        sources, trusted = view.by_index(_SLICES, clusterset.slices_by_service, key), True
    else:
        space = names.execution_space(export.cluster)
        recorded = view.by_index("EndpointSlice", clusterset.service_of, key)
        sources = [each for each in recorded if meta.namespace_of(each) == space]
        trusted = _is_ready(view.get(names.CLUSTER, "", export.cluster))
    united = {_identity(port) for port in service["spec"]["ports"]}
    served = {port.get("name", "") for port in export.spec["ports"] if _identity(port) in united}
    labels = {
        **clusterset.MANAGED,
        clusterset.SERVICE_NAME: meta.name_of(service),
        names.SOURCE_CLUSTER: export.cluster,
    }
    for source in sources:
        own_name = meta.name_of(source)
        own_name = own_name if export.cluster == cluster else own_name.partition(".")[2]
        metadata = _metadata(key, clusterset.short_name(f"imported-{export.cluster}.", own_name, 253), labels)
        ports = [port for port in source.get("ports") or () if (port.get("name") or "") in served]
        endpoints = [_endpoint(each, cluster, export.cluster, trusted) for each in source.get("endpoints") or ()]
        yield clusterset.endpoint_slice(metadata, source, ports, endpoints)


def _identity(port: Object) -> tuple[str, int, str]:
    return port.get("name", ""), port["port"], port.get("protocol", "TCP")


def _endpoint(source: Object, importer: str, exporter: str, trusted: bool) -> Object:
    endpoint = {field: source[field] for field in ("addresses", "conditions", "hostname", "zone") if source.get(field)}
    if not trusted:
        endpoint["conditions"] = {**endpoint.get("conditions", {}), "ready": False, "serving": False}
    if node := source.get("nodeName"):
        endpoint["nodeName"] = seen_from(importer, in_world(exporter, node))
    hints = {
        scope: each
        for scope, each in (source.get("hints") or {}).items()
        if scope == "forZones" or importer == exporter
    }
    return {**endpoint, "hints": hints} if hints else endpoint


def _is_ready(cluster: Object | None) -> bool:
    return names.readiness(cluster) == "True"


def _write_import(
    key: str, exports: list[Export], service: Object | None, found: Object | None, problem: str, now: float
) -> list[Action]:
    """Writes the ServiceImport. One that a user has made, or the hub has propagated, only gets its status."""
    oldest, address = exports[0], service["spec"].get("clusterIP", "None") if service else "None"
    spec = {**oldest.spec, "ports": clusterset.united_ports(exports), "ipFamilies": ["IPv4"]}
    if address != "None" and oldest.spec["type"] != "Headless":
        spec["ips"] = [address]
    namespace, name = meta.split_key(key)
    notes = {**oldest.annotations, clusterset.SERVICE: key}
    metadata = {"name": name, "namespace": namespace, "labels": oldest.labels, "annotations": notes}
    wanted = {
        "apiVersion": names.API_VERSIONS[names.SERVICE_IMPORT],
        "kind": "ServiceImport",
        "metadata": metadata,
        "spec": spec,
    }
    if found is None:
        return [Create(wanted)]
    if any(clusterset.service_of(found)) and (
        writes := clusterset.make_so(names.SERVICE_IMPORT, [wanted], [found], ("spec",))
    ):
        return writes
    old = found.get("status") or {}
    ready = ("True", "Ready", f"{name}.{namespace}.svc.clusterset.local leads to the endpoints of its exports")
    if problem or service is None:
        ready = ("False", "Failed" if problem else "Pending", problem or "its Service is being created")
    status = {
        "clusters": [{"cluster": each} for each in sorted(export.cluster for export in exports)],
        "conditions": meta.set_condition(old.get("conditions") or (), "Ready", *ready, meta.timestamp(now)),
    }
    return [] if status == old else [Update({**found, "status": status}, "status")]


def _keys(view: View, kind: str, old: Object | None, new: Object | None) -> Iterator[str]:
    if kind == names.CLUSTER:
        yield _OF_CLUSTER
        if old is None or new is None or (_is_ready(old), meta.deleting(old)) != (_is_ready(new), meta.deleting(new)):
            for listed in (names.SERVICE_IMPORT, _IMPORTS):
                yield from (key for obj in view.list(listed) for key in clusterset.service_of(obj))
        return
    for obj in (each for each in (old, new) if each is not None):
        if made := [*clusterset.service_of(obj)]:
            yield from (*made, _OF_CLUSTER)
        elif kind == _NAMESPACES:
            yield from _exported_in(view, meta.name_of(obj))
        elif kind == _SLICES:
            keys = clusterset.slices_by_service(obj)
            yield from (key for key in keys if view.count_by_index(names.SERVICE_IMPORT, clusterset.service_of, key))
        elif kind == _IMPORTS or (kind == _SERVICES and meta.name_of(obj).startswith("derived-")):
            yield from _exported_in(view, meta.namespace_of(obj))


def _exported_in(view: View, namespace: str) -> list[str]:
    keys = (key for record in view.list(names.SERVICE_IMPORT) for key in clusterset.service_of(record))
    return [key for key in keys if key.startswith(f"{namespace}/")]
