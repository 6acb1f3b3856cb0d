"""The groups, versions and resources that are served, built in or defined by a CustomResourceDefinition, as discovery
documents: the aggregated form and the legacy one (Kubernetes API concepts, "Discovery API").
"""

import base64
import hashlib
from collections.abc import Iterable, Mapping, Sequence

from cluster.api.apiextensions.custom_kinds import version_order
from cluster.api.kinds import KINDS, Kind
from cluster.api.meta import Object
from cluster.api.schemas.conversion import served_versions, storage_version
from cluster.apiserver.aggregation.discovery import RemoteApi
from cluster.apiserver.apiextensions.served_kinds import CustomKinds
from cluster.apiserver.rest import custom_openapi, openapi
from cluster.apiserver.rest.request_info import BUILT_IN_KINDS, NOT_FOUND_MESSAGE, NonResourceInfo
from cluster.apiserver.rest.review_kinds import BINDING, METRIC_VERSIONS, REVIEW_KINDS, ReviewKind
from cluster.apiserver.rest.serialization.responses import json_bytes
from cluster.base.errors import StatusError

VERBS = KINDS["Pod"].verbs
"""The verbs of an ordinary kind."""
DiscoverableKind = Kind | ReviewKind
BUILT_IN_DISCOVERY: tuple[DiscoverableKind, ...] = (*served_versions(), *REVIEW_KINDS, *METRIC_VERSIONS, BINDING)
SUBRESOURCE_VERBS = ("get", "patch", "update")


def subresources(kind: DiscoverableKind) -> Sequence[tuple[str, tuple[str, str, str], tuple[str, ...]]]:
    """(name, (group, version, kind) of its objects, verbs) of each."""
    own = (kind.group, kind.version, kind.kind)
    found: list[tuple[str, tuple[str, str, str], tuple[str, ...]]] = []
    if isinstance(kind, Kind) and kind.read_only:
        return []
    if kind.status:
        found.append(("status", own, SUBRESOURCE_VERBS))
    if kind.scale:
        found.append(("scale", ("autoscaling", "v1", "Scale"), SUBRESOURCE_VERBS))
    if kind.kind == "Pod":
        found += [
            ("binding", ("", "v1", "Binding"), ("create",)),
            ("eviction", ("policy", "v1", "Eviction"), ("create",)),
            ("ephemeralcontainers", own, SUBRESOURCE_VERBS),
            ("resize", own, SUBRESOURCE_VERBS),
            ("log", own, ("get",)),
            ("exec", ("", "v1", "PodExecOptions"), ("create", "get")),
            ("attach", ("", "v1", "PodAttachOptions"), ("create", "get")),
            ("portforward", ("", "v1", "PodPortForwardOptions"), ("create", "get")),
        ]
    if not kind.group and kind.kind in ("Pod", "Service", "Node"):
        found.append(("proxy", ("", "v1", f"{kind.kind}ProxyOptions"), ("create", "delete", "get", "patch", "update")))
    if kind.kind == "Namespace":
        found.append(("finalize", own, ("update",)))
    if kind.kind == "ServiceAccount":
        found.append(("token", ("authentication.k8s.io", "v1", "TokenRequest"), ("create",)))
    if kind.kind == "CertificateSigningRequest":
        found.append(("approval", own, SUBRESOURCE_VERBS))
    return sorted(found)


def kinds_by_group_version(
    kinds: Iterable[DiscoverableKind] = BUILT_IN_DISCOVERY,
) -> dict[str, dict[str, list[DiscoverableKind]]]:
    """group -> version -> its kinds by plural; the core group ("") first."""
    found: dict[str, dict[str, list[DiscoverableKind]]] = {"": {}}
    for kind in sorted(kinds, key=lambda k: (k.group, version_order(k.version), k.plural)):
        found.setdefault(kind.group, {}).setdefault(kind.version, []).append(kind)
    return found


def _with_remote(
    kinds: Iterable[DiscoverableKind], remote: Sequence[RemoteApi]
) -> dict[str, dict[str, list[DiscoverableKind]]]:
    """Adds the forwarded group versions, without kinds. Their groups come last, and they come first in their groups."""
    found = kinds_by_group_version(kinds)
    forwarded: dict[str, dict[str, list[DiscoverableKind]]] = {}
    for api in remote:
        forwarded.setdefault(api.group, {})[api.version] = []
    return found | {group: versions | found.get(group, {}) for group, versions in forwarded.items()}


# ── aggregated ───────────────────────────────────────────────────────────────────────────────────────────────


def aggregated_discovery(
    core: bool, version: str, kinds: Iterable[DiscoverableKind] = BUILT_IN_DISCOVERY, remote: Sequence[RemoteApi] = ()
) -> Object:
    """APIGroupDiscoveryList of /api (`core`) or /apis, in `version` ("v2" or "v2beta1")."""
    items, forwarded = [], {(each.group, each.version): each.entry() for each in remote}
    for group, versions in _with_remote(kinds, remote).items():
        if (group == "") is core:
            rows = [forwarded.get((group, v)) or _aggregated_version(group, v, own) for v, own in versions.items()]
            items.append({"metadata": {"name": group, "creationTimestamp": None} if group else {}, "versions": rows})
    api = f"apidiscovery.k8s.io/{version}"
    return {"kind": "APIGroupDiscoveryList", "apiVersion": api, "metadata": {}, "items": items}


def _aggregated_version(group: str, version: str, kinds: Sequence[DiscoverableKind]) -> Object:
    return {"version": version, "resources": [_aggregated_resource(kind) for kind in kinds], "freshness": "Current"}


def _aggregated_resource(kind: DiscoverableKind) -> Object:
    row: Object = {
        "resource": kind.plural,
        "responseKind": _gvk((kind.group, kind.version, kind.kind)),
        "scope": "Namespaced" if kind.namespaced else "Cluster",
        "singularResource": kind.singular,
        "verbs": list(kind.verbs),
    }
    if kind.short_names:
        row["shortNames"] = list(kind.short_names)
    if kind.categories:
        row["categories"] = list(kind.categories)
    parts = subresources(kind)
    if parts:
        row["subresources"] = [
            {"subresource": name, "responseKind": _gvk(gvk), "verbs": list(verbs)} for name, gvk, verbs in parts
        ]
    return row


def _gvk(gvk: tuple[str, str, str]) -> Object:
    return dict(zip(("group", "version", "kind"), gvk, strict=True))


# ── legacy ───────────────────────────────────────────────────────────────────────────────────────────────────


def legacy_discovery(
    info: NonResourceInfo,
    address: str,
    kinds: Iterable[DiscoverableKind] = BUILT_IN_DISCOVERY,
    remote: Sequence[RemoteApi] = (),
) -> Object:
    """APIVersions, APIGroupList, APIGroup or APIResourceList. `address`: of this server, which APIVersions contains.
    NotFound for a group or version that is not served."""
    found = _with_remote(kinds, remote)
    if info.name == "versions":
        clients = [{"clientCIDR": "0.0.0.0/0", "serverAddress": address}]
        return {"kind": "APIVersions", "versions": sorted(found[""]), "serverAddressByClientCIDRs": clients}
    if info.name == "groups":
        rows = [_api_group(group, versions) for group, versions in found.items() if group]
        return {"kind": "APIGroupList", "apiVersion": "v1", "groups": rows}
    if info.group not in found or (info.name == "group" and not info.group):
        raise StatusError("NotFound", NOT_FOUND_MESSAGE)
    versions = found[info.group]
    if info.name == "group":
        return {"kind": "APIGroup", "apiVersion": "v1", **_api_group(info.group, versions)}
    if info.version not in versions:
        raise StatusError("NotFound", NOT_FOUND_MESSAGE)
    return _api_resource_list(info, versions[info.version])


def root_paths(
    nonresource_paths: Iterable[str],
    kinds: Iterable[DiscoverableKind] = BUILT_IN_DISCOVERY,
    remote: Sequence[RemoteApi] = (),
) -> Object:
    """RootPaths: the document at "/"."""
    found = {"/api", "/apis", *nonresource_paths}
    for group, versions in _with_remote(kinds, remote).items():
        place = f"/apis/{group}" if group else "/api"
        found.update([place, *(f"{place}/{version}" for version in versions)])
    return {"paths": sorted(found)}


def _api_group(group: str, versions: Mapping[str, object]) -> Object:
    rows = [{"groupVersion": f"{group}/{version}", "version": version} for version in versions]
    return {"name": group, "versions": rows, "preferredVersion": rows[0]}


def _api_resource_list(document: NonResourceInfo, kinds: Sequence[DiscoverableKind]) -> Object:
    rows: list[Object] = []
    for kind in kinds:
        row: Object = {
            "name": kind.plural,
            "singularName": kind.singular,
            "namespaced": kind.namespaced,
            "kind": kind.kind,
            "verbs": list(kind.verbs),
        }
        if kind.short_names:
            row["shortNames"] = list(kind.short_names)
        if kind.categories:
            row["categories"] = list(kind.categories)
        if isinstance(kind, Kind) and not kind.read_only:
            row["storageVersionHash"] = _storage_version_hash(kind)
        rows.append(row)
        for name, gvk, verbs in subresources(kind):
            part: Object = {"name": f"{kind.plural}/{name}", "singularName": "", "namespaced": kind.namespaced}
            if gvk[:2] != (kind.group, kind.version):
                part |= {"group": gvk[0], "version": gvk[1]}
            rows.append(part | {"kind": gvk[2], "verbs": list(verbs)})
    api = f"{document.group}/{document.version}" if document.group else document.version
    version = {"apiVersion": "v1"} if document.group else {}
    return {"kind": "APIResourceList", **version, "groupVersion": api, "resources": rows}


def _storage_version_hash(kind: Kind) -> str:
    """Returns a text that changes with the version in which objects are stored. Storage migrators watch it."""
    stored = storage_version(kind)
    name = f"{stored.group}/{kind.model.storage if kind.model else stored.version}/{stored.kind}"
    return base64.b64encode(hashlib.sha256(name.encode()).digest()[:8]).decode()


class KindCatalog:
    """All kinds that are served now."""

    def __init__(self, custom_kinds: CustomKinds) -> None:
        self._custom_kinds = custom_kinds
        self._revision = -1
        self._kinds: tuple[DiscoverableKind, ...] = BUILT_IN_DISCOVERY
        self._documents: dict[str, bytes] = {}
        self._v2_protobuf = custom_openapi.V2Protobuf()

    def get(self, resource: tuple[str, str, str]) -> Kind | None:
        """(group, version, plural) -> the kind."""
        found = BUILT_IN_KINDS.get(resource)
        return found if found is not None else self._custom_kinds.kind_of_resource(*resource)

    def kinds(self) -> tuple[DiscoverableKind, ...]:
        """In the order of discovery."""
        self._refresh()
        return self._kinds

    def _refresh(self) -> None:
        if self._revision != self._custom_kinds.revision:
            self._revision = self._custom_kinds.revision
            self._kinds = (*BUILT_IN_DISCOVERY, *self._custom_kinds.served())
            self._documents.clear()

    # ── OpenAPI ──────────────────────────────────────────────────────────────────────────────────────────────

    def openapi(self, path: str) -> bytes:
        """The document at /openapi/v3 or below. NotFound."""
        rest = path.removeprefix("/openapi/v3").removeprefix("/")
        return self.openapi_document(rest) if rest else json_bytes(self.openapi_index())

    def openapi_index(self) -> Object:
        """The document at /openapi/v3."""
        self._refresh()
        found = openapi.openapi_v3_index()
        places = {openapi.path_of(kind.group, kind.version) for kind in self._custom_kinds.served()}
        for path in sorted(places):
            digest = hashlib.sha256(self.openapi_document(path)).hexdigest().upper()
            found["paths"][path] = {"serverRelativeURL": f"/openapi/v3/{path}?hash={digest}"}
        return found

    def openapi_document(self, path: str) -> bytes:
        """The document of one group version. NotFound."""
        self._refresh()
        kinds = [kind for kind in self._custom_kinds.served() if openapi.path_of(kind.group, kind.version) == path]
        if not kinds:
            return openapi.openapi_v3_document(path)
        if path not in self._documents:
            self._documents[path] = custom_openapi.v3_document(path, kinds)
        return self._documents[path]

    def openapi_v2(self, *, protobuf: bool) -> bytes:
        """Returns the document at /openapi/v2."""
        self._refresh()
        name, encode = ("v2.pb", self._v2_protobuf.document) if protobuf else ("v2.json", custom_openapi.v2_json)
        if name not in self._documents:
            self._documents[name] = encode(self._custom_kinds.served())
        return self._documents[name]
