"""Parses a URL's path: a collection of objects, one object, a subresource, or a document about the API.

Source: Kubernetes API concepts, "Resource URIs".

    /api/v1/nodes/worker-1                                   an object without namespace
    /apis/apps/v1/namespaces/default/deployments             a collection in a namespace
    /apis/apps/v1/deployments                                the same kind in all namespaces
    /api/v1/namespaces/default/pods/web-0/log                a subresource
    /api  /api/v1  /apis  /apis/apps  /apis/apps/v1          discovery
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Protocol
from urllib.parse import unquote

from cluster.api.kinds import KINDS, Kind
from cluster.api.schemas.conversion import served_versions
from cluster.apiserver.rest.review_kinds import BINDING, METRIC_VERSIONS, REVIEW_KINDS, ReviewKind
from cluster.base.errors import StatusError

NOT_FOUND_MESSAGE = "the server could not find the requested resource"


@dataclass(slots=True, unsafe_hash=True)  # not frozen, which would make each request pay a call for each field
class ResourceInfo:
    """`namespace` "": all namespaces, or a kind without. `name` "": the collection."""

    kind: Kind
    namespace: str = ""
    name: str = ""
    subresource: str = ""
    subpath: str = ""
    """What follows the subresource: the path behind pods/NAME/proxy."""
    watch: bool = False
    """The old form of a watch: /api/v1/watch/pods."""


@dataclass(frozen=True, slots=True)
class NonResourceInfo:
    """`name`: "versions" (/api), "groups" (/apis), "group", "resources" of a group version, or any other path
    ("/version", "/openapi/v3/apis/apps/v1")."""

    name: str
    group: str = ""
    version: str = ""


@dataclass(frozen=True, slots=True)
class ReviewInfo:
    """A review, which is answered and not stored."""

    kind: ReviewKind
    namespace: str = ""


@dataclass(frozen=True, slots=True)
class MetricsInfo:
    """Metrics of one object (`name`), or of all."""

    kind: ReviewKind
    namespace: str = ""
    name: str = ""


RequestInfo = ResourceInfo | NonResourceInfo | ReviewInfo | MetricsInfo


class KindLookup(Protocol):
    """(group, version, plural) -> the kind."""

    def get(self, place: tuple[str, str, str], /) -> Kind | None: ...


def kinds_by_resource(kinds: Mapping[str, Kind] = KINDS) -> dict[tuple[str, str, str], Kind]:
    """(group, version, plural) of every version of every kind."""
    return {(kind.group, kind.version, kind.plural): kind for kind in served_versions(kinds.values())}


BUILT_IN_KINDS = kinds_by_resource()
_REVIEWS = {(kind.group, kind.version, kind.plural): kind for kind in REVIEW_KINDS}


_METRICS = {(kind.group, kind.version, kind.plural): kind for kind in METRIC_VERSIONS}


def parse_path(path: str, kinds: KindLookup = BUILT_IN_KINDS) -> RequestInfo:
    """`path`: still percent-encoded, without the query; a slash at its end has no meaning. NotFound for an unknown
    path, BadRequest for one with "." or ".." in it."""
    words = path.strip("/").split("/")
    if "%" in path or "." in words or ".." in words or not path.isprintable():
        words = [unquote_segment(word) for word in words]
    if not all(words) and len(words) > 1:
        raise StatusError("NotFound", NOT_FOUND_MESSAGE)
    if words[0] == "api":
        if len(words) == 1:
            return NonResourceInfo("versions")
        return _parse_group_path("", words[1], words[2:], kinds)
    if words[0] == "apis":
        if len(words) == 1:
            return NonResourceInfo("groups")
        if len(words) == 2:
            return NonResourceInfo("group", words[1])
        return _parse_group_path(words[1], words[2], words[3:], kinds)
    return NonResourceInfo("/" + "/".join(words))


def unquote_segment(part: str) -> str:
    word = unquote(part, errors="replace")
    if word in (".", "..") or "/" in word or "\0" in word or "\ufffd" in word:
        raise StatusError("BadRequest", f"the path has a part {part[:64]!r}, which is not the name of a resource")
    return word


def _parse_group_path(group: str, version: str, words: list[str], table: KindLookup) -> RequestInfo:
    if not words:
        return NonResourceInfo("resources", group, version)
    if words[0] == "watch" and words[1:2] not in ([], ["watch"]):
        watched = _parse_group_path(group, version, words[1:], table)
        if not isinstance(watched, ResourceInfo) or watched.subresource:
            raise StatusError("NotFound", NOT_FOUND_MESSAGE)
        return replace(watched, watch=True)
    namespace = ""
    if words[0] == "namespaces" and len(words) > 2 and (group or words[2] not in ("status", "finalize")):
        namespace, words = words[1], words[2:]
    if words == [BINDING.plural] and namespace and (group, version) == ("", "v1"):
        return ResourceInfo(KINDS["Pod"], namespace, subresource="binding")
    review = _REVIEWS.get((group, version, words[0]))
    if review is not None and len(words) == 1 and bool(namespace) == review.namespaced:
        return ReviewInfo(review, namespace)
    measured = _METRICS.get((group, version, words[0]))
    if measured is not None and len(words) <= 2 and (bool(namespace) is measured.namespaced or len(words) == 1):
        if not namespace or measured.namespaced:
            return MetricsInfo(measured, namespace, "".join(words[1:]))
    kind = table.get((group, version, words[0]))
    if kind is None or bool(namespace) > kind.namespaced:
        raise StatusError("NotFound", NOT_FOUND_MESSAGE)
    if kind.namespaced and not namespace and len(words) > 1:
        raise StatusError("NotFound", NOT_FOUND_MESSAGE)
    name = words[1] if len(words) > 1 else ""
    subresource = words[2] if len(words) > 2 else ""
    return ResourceInfo(kind, namespace, name, subresource, "/".join(words[3:]))
