"""Content negotiation: the media type of a response from Accept, that of a body from Content-Type (RFC 9110, section
12; Kubernetes API concepts, "Receiving resources as Tables")."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import lru_cache

from cluster.base.errors import StatusError

JSON, YAML, PROTOBUF = "application/json", "application/yaml", "application/vnd.kubernetes.protobuf"
TABLE, PARTIAL_METADATA, PARTIAL_METADATA_LIST = "Table", "PartialObjectMetadata", "PartialObjectMetadataList"
TRANSFORMS = (TABLE, PARTIAL_METADATA, PARTIAL_METADATA_LIST)
DISCOVERY = "APIGroupDiscoveryList"
MAX_CLAUSES = 64


@dataclass(frozen=True, slots=True)
class MediaTypeOptions:
    """`media_type`: application/json or application/yaml. `transform`: "" for the object itself, or one of TRANSFORMS,
    in `version` ("v1", "v1beta1")."""

    media_type: str = JSON
    transform: str = ""
    version: str = ""

    @property
    def content_type(self) -> str:
        return self.media_type


@dataclass(frozen=True, slots=True)
class AcceptClause:
    """One media range of an Accept header with its parameters."""

    media_type: str
    parameters: Mapping[str, str] = field(default_factory=dict)


def parse_accept(accept: str) -> Sequence[AcceptClause]:
    """In order of preference: by q, then by position. q=0 is left out. An empty header accepts anything."""
    found: list[tuple[float, AcceptClause]] = []
    for text in accept.split(",")[:MAX_CLAUSES]:
        media, *rest = [part.strip() for part in text.split(";")]
        if not media:
            continue
        parameters = {k.strip().lower(): v.strip().strip('"') for k, _, v in (part.partition("=") for part in rest)}
        quality = _quality(parameters.pop("q", "1"))
        if quality > 0:
            found.append((-quality, AcceptClause(media.lower(), parameters)))
    if not found:
        return [AcceptClause("*/*")]
    return [clause for _, clause in sorted(found, key=lambda pair: pair[0])]


def _quality(text: str) -> float:
    try:
        return float(text)
    except ValueError:
        return 0.0


@lru_cache(maxsize=256)
def negotiate_media_type(accept: str, has_table: bool = True) -> MediaTypeOptions:
    """The client's first choice among those that the server can produce; NotAcceptable lists these. A client that
    prefers protobuf and accepts JSON gets JSON."""
    for clause in parse_accept(accept):
        media = {"*/*": JSON, "application/*": JSON}.get(clause.media_type, clause.media_type)
        if media not in (JSON, YAML):
            continue
        transform = clause.parameters.get("as", "")
        if not transform:
            return MediaTypeOptions(media)
        if (
            transform in TRANSFORMS
            and (has_table or transform != TABLE)
            and clause.parameters.get("g") == "meta.k8s.io"
        ):
            version = clause.parameters.get("v", "v1")
            if version in ("v1", "v1beta1"):
                return MediaTypeOptions(media, transform, version)
    forms = (TABLE, PARTIAL_METADATA) if has_table else (PARTIAL_METADATA,)
    known = ", ".join([JSON, YAML, *(f"{JSON};as={form};v=v1;g=meta.k8s.io" for form in forms)])
    raise StatusError("NotAcceptable", f"only the following media types are accepted: {known}")


def discovery_version(accept: str) -> str:
    """The requested version of aggregated discovery ("v2", "v2beta1"), or "" for the legacy documents."""
    for clause in parse_accept(accept):
        if clause.media_type not in (JSON, "*/*", "application/*"):
            continue
        named = clause.parameters
        if named.get("as") == DISCOVERY and named.get("g") == "apidiscovery.k8s.io" and named.get("v") in _VERSIONS:
            return named["v"]
        if "as" not in named:
            return ""
    return ""


_VERSIONS = ("v2", "v2beta1")

PATCH_TYPES = {
    "application/json-patch+json": "json",
    "application/merge-patch+json": "merge",
    "application/strategic-merge-patch+json": "strategic",
    "application/apply-patch+yaml": "apply",
}


def media_type_of(content_type: str) -> str:
    """The media type in lower case, without parameters; JSON if there is none."""
    return content_type.partition(";")[0].strip().lower() or JSON


def unsupported_media_type(content_type: str, known: Sequence[str]) -> StatusError:
    text = f"the body of the request was in an unknown format ({content_type[:128]}) - accepted media types include: "
    return StatusError("UnsupportedMediaType", text + ", ".join(known))
