"""Reads the objects of one file, and tells manifests from templates, patches and the YAML of other tools."""

import json
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path

from capstan.manifests import manifests
from capstan.manifests.manifests import Document
from capstan.survival.application.intake import has_placeholders, is_empty_ingress
from capstan.survival.application.model import Manifest, field_at
from capstan.survival.sources import templates
from capstan.survival.sources.exported import is_exported
from capstan.survival.sources.left_out import Reason, Unusable
from cluster.api.kinds import KINDS, may_be_custom
from cluster.api.meta import Object, dict_or_empty
from cluster.api.validation.field_errors import FieldError
from cluster.base.documents import encoding, reader
from cluster.base.errors import UsageError

_TOOL_GROUPS = re.compile(
    r"(skaffold|builtin|kind\.(x-k8s|sigs\.k8s)\.io|k3d\.io|eksctl\.io|(.+\.)?backstage\.io|(.+\.)?kpt\.dev|score\.dev"
    r"|.+\.config\.k8s\.io|(kubeadm|audit|apiserver)\.k8s\.io|ctlptl\.dev|kuttl\.dev|(chainsaw|cli)\.kyverno\.io"
    r"|deploy\.cloud\.google\.com|viaduct\.ai)(/|$)"
)
"""The API groups of files that look like objects, and that no cluster ever gets."""
_CLUSTER_SCOPED = (
    *("PodSecurityPolicy", "GatewayClass", "VolumeSnapshotClass", "SecurityContextConstraints"),
    *("NodePool", "EC2NodeClass"),
)
_PLACEHOLDER = re.compile(r"\{\{|\{%|<%|#@|\$[{(]?[A-Za-z_]|<[\w -]+>|\b__\w+__\b|%\w+%|@\w+@|#\{")
_TEMPLATE_SYNTAX = re.compile(r"\{\{|\{%|<%|^\s*[$%]\{?\w|: +[%@{]\w+[%@}]", re.MULTILINE)
_API_VERSION = re.compile(r"""^[\s{-]*["']?apiVersion["']?\s*:|[{,]\s*["']?apiVersion["']?\s*:""", re.MULTILINE)
_TOP_FIELD = re.compile(r"""^(?:\{? {0,4}"|\{|)(\w+)"?\s*:[ \t]*["']?([\w./-]*)""", re.MULTILINE)
_REMEDIES = {
    Reason.COMPOSE: "convert it with `kompose convert`, and name the result",
    Reason.SETTINGS: "give it with --config, and name the application's manifests",
    Reason.SCENARIO: "run it with `run`, or name the application's manifests",
    Reason.TEMPLATE: "fill them in, and name the result or pipe it to `survive -`",
    Reason.PATCH: "name the kustomize folder that uses it, or the whole manifest",
}


@dataclass(frozen=True, slots=True)
class Reading:
    """The objects of a file, a chart or a kustomize folder, and what is wrong there."""

    manifests: list[Manifest] = field(default_factory=list)
    errors: list[UsageError] = field(default_factory=list)
    warnings: list[UsageError] = field(default_factory=list)
    deleted_hooks: list[Manifest] = field(default_factory=list)
    is_filled: bool = False
    """Whether words were put in the place of placeholders."""


def text_of_found(file: Path) -> str:
    """Returns the text of a file that was met in a folder. Raises Unusable if a glance shows that it has no objects,
    and UsageError if it seems to have some and cannot be decoded."""
    try:
        with file.open("rb") as stream:
            data = stream.read(reader.MAX_BYTES)
    except OSError as error:
        raise Unusable(Reason.UNREADABLE, f"cannot be read: {error.strerror}", place=str(file)) from None
    text = encoding.decode(data, str(file), "replace")
    fields = _top_fields(text)
    _refuse_by_fields(fields, str(file))
    if not _API_VERSION.search(text) and not _is_clearly_manifest(fields):
        raise _no_objects(Reason.NO_MANIFEST, str(file))
    try:
        return reader.read_text(file)
    except UsageError:
        if _is_clearly_manifest(fields):
            raise
        raise _no_objects(Reason.NO_MANIFEST, str(file)) from None


def read_found(text: str, file: Path, namespace: str) -> Reading:
    """Reads a file that was met in a folder. Raises Unusable if it is something else than a manifest."""
    name = str(file)
    try:
        reading = _read_as_written(text, file, namespace)
    except Unusable as unusable:
        if unusable.reason is not Reason.TEMPLATE:
            raise
    else:
        if not (reading.errors and templates.is_template(file)):
            return reading
    if filled := _read_filled(text, name, namespace):
        return filled
    raise _no_objects(Reason.TEMPLATE, name)


def _read_filled(text: str, name: str, namespace: str) -> Reading | None:
    """Returns the objects of a template, if they are valid and no placeholder decides what belongs together."""
    with suppress(UsageError):
        reading = _read_as_written(templates.filled(text, namespace), Path(name), namespace)
        objects = (manifest.object for manifest in reading.manifests)
        if not reading.errors and not any(map(_is_wired_by_placeholder, objects)):
            return replace(reading, is_filled=True)
    return None


def _is_wired_by_placeholder(obj: Object) -> bool:
    paths = ("apiVersion", "kind", "metadata.name", "metadata.namespace", "spec.selector", "spec.scaleTargetRef")
    return any(templates.MARK in str(_value_at(obj, path)) for path in paths)


def _read_as_written(text: str, file: Path, namespace: str) -> Reading:
    name = str(file)
    try:
        parsed = reader.parse_manifest(text, name)
        documents = list(manifests.unchecked(parsed, name))
    except UsageError as error:
        if _TEMPLATE_SYNTAX.search(text):
            raise _no_objects(Reason.TEMPLATE, name) from None
        if not _is_clearly_manifest(_top_fields(text)):
            raise _no_objects(Reason.NO_MANIFEST, name) from None
        return Reading(errors=[error])
    documents = _without_tools(documents, name)
    if not documents:
        raise _no_objects(Reason.NO_MANIFEST, name)
    objects = [document.object for document in documents if _is_meant_as_object(document.object)]
    # Another tool may keep custom resources between documents of its own, such as the steps of a test.
    if len(objects) < len(documents) and all(map(may_be_custom, objects)):
        raise _no_objects(Reason.NO_MANIFEST, name)
    reading = _reading(documents, parsed, namespace)
    if any(map(_has_placeholder_in_name, objects)):
        raise _no_objects(Reason.TEMPLATE, name)
    if reading.errors and any(map(_fails_at_placeholder, reading.manifests)):
        raise _no_objects(Reason.TEMPLATE, name)
    if any(map(_is_patch, objects)) or (reading.errors and "patch" in f"{file.parent.name}/{file.name}".lower()):
        raise _no_objects(Reason.PATCH, name)
    return reading


def read_named(text: str, name: str, namespace: str) -> Reading:
    """Reads a file that the user has named. Raises UsageError if it does not parse, or is for another tool."""
    _refuse_by_fields(_top_fields(text), name)
    try:
        parsed = reader.parse_manifest(text, name)
    except UsageError as error:
        if not _TEMPLATE_SYNTAX.search(text):
            raise
        if filled := _read_filled(text, name, namespace):
            return filled
        remedy = f"if it has placeholders, {_REMEDIES[Reason.TEMPLATE]}"
        raise UsageError(error.args[0], place=error.place, remedy=error.remedy or remedy) from None
    documents = _without_tools(list(manifests.unchecked(parsed, name)), name)
    reading = _reading(documents, parsed, namespace)
    if reading.errors:
        return _read_filled(text, name, namespace) or reading
    return reading


def read_rendered(text: str, name: str) -> list[Document]:
    """Returns the objects that helm or kustomize has printed. Raises UsageError if one of them is none."""
    documents = list(manifests.unchecked(reader.parse_manifest(text, name), name))
    for document in documents:
        _check(document)
    return documents


def manifest_of(document: Document, namespace: str) -> Manifest:
    """Returns the object with a name, and with a namespace if it can have one."""
    obj = document.object
    metadata = dict(obj["metadata"])
    metadata["name"] = metadata.get("name") or f"{metadata['generateName']}once"
    if _is_cluster_scoped(obj):
        metadata.pop("namespace", None)
    else:
        metadata["namespace"] = metadata.get("namespace") or namespace
    names_namespace = bool(obj["metadata"].get("namespace"))
    return Manifest({**obj, "metadata": metadata}, document.place_of, "", names_namespace, document.file)


def invalid(found: Iterable[Manifest]) -> Iterator[UsageError]:
    """Yields the first error of each workload, Service or the like that an apiserver would refuse."""
    return (refusal for manifest in found if _field_errors(manifest) for refusal in manifest.refusals())


def _field_errors(manifest: Manifest) -> list[FieldError]:
    if is_exported(manifest.object) or has_placeholders(manifest.object) or is_empty_ingress(manifest.object):
        return []  # these are judged when they have been cleaned or filled in
    return manifest.checked.errors


def _reading(documents: list[Document], parsed: reader.Parsed, namespace: str) -> Reading:
    reading = Reading(warnings=parsed.warnings)
    for document in documents:
        try:
            _check(document)
        except UsageError as error:
            reading.errors.append(error)
        else:
            reading.manifests.append(manifest_of(document, namespace))
    reading.errors.extend(invalid(reading.manifests))
    return reading


def _check(document: Document) -> None:
    if not _has_type(document.object):  # with one, any kind is welcome
        manifests.check_kind(document)
    manifests.check_metadata(document)
    for name in ("labels", "annotations"):
        if not isinstance(document.object["metadata"].get(name), dict | None):
            raise UsageError(f"metadata.{name}: must be a mapping", place=document.place_of(f"metadata.{name}"))


def _no_objects(reason: Reason, name: str) -> Unusable:
    remedy = _REMEDIES.get(reason, "name the application's manifests")
    return Unusable(reason, reason.words, place=name, remedy=remedy)


def _top_fields(text: str) -> dict[str, str]:
    """Returns the outermost fields with the first word of each value, also for a text that does not parse."""
    return dict(reversed(_TOP_FIELD.findall(text)))


def _refuse_by_fields(fields: dict[str, str], name: str) -> None:
    if "apiVersion" in fields and "kind" in fields:
        return
    if "survive" in fields:
        raise _no_objects(Reason.SETTINGS, name)
    if "capstan" in fields:
        raise _no_objects(Reason.SCENARIO, name)
    if "services" in fields and "kind" not in fields:
        raise _no_objects(Reason.COMPOSE, name)


def _is_clearly_manifest(fields: dict[str, str]) -> bool:
    if "metadata" not in fields or _TOOL_GROUPS.match(fields.get("apiVersion", "")):
        return False
    if "apiVersion" in fields:
        return "kind" in fields or "spec" in fields
    return fields.get("kind") in KINDS


def _has_type(value: object) -> bool:
    obj = dict_or_empty(value)
    return all(isinstance(obj.get(name), str) and obj[name] for name in ("apiVersion", "kind"))


def _is_meant_as_object(value: object) -> bool:
    return _has_type(value) or _is_clearly_manifest({name: str(part) for name, part in dict_or_empty(value).items()})


def _without_tools(documents: list[Document], name: str) -> list[Document]:
    kept = [document for document in documents if not _is_for_tool(document.object)]
    if documents and not kept:
        raise _no_objects(Reason.OTHER_TOOL, name)
    return kept


def _is_for_tool(obj: Object) -> bool:
    if not _has_type(obj):
        return False
    if _TOOL_GROUPS.match(obj["apiVersion"]) or (obj["apiVersion"], obj["kind"]) == ("v1", "Config"):
        return True
    metadata = dict_or_empty(obj.get("metadata"))
    if dict_or_empty(metadata.get("annotations")).get("config.kubernetes.io/local-config") == "true":
        return True
    is_built_in = obj["kind"] in KINDS and not may_be_custom(obj)
    return not (is_built_in or metadata.get("name") or metadata.get("generateName"))


def _has_placeholder_in_name(obj: Object) -> bool:
    return any(_PLACEHOLDER.search(str(field_at(obj, "metadata").get(name, ""))) for name in ("name", "namespace"))


def _fails_at_placeholder(found: Manifest) -> bool:
    """Only a placeholder that makes an object invalid counts, because scripts and alerts have the same characters."""
    return any(_PLACEHOLDER.search(json.dumps(_value_at(found.object, error.path))) for error in _field_errors(found))


def _value_at(value: object, path: str) -> object:
    for part in re.findall(r"[^.\[\]]+", path):
        if isinstance(value, list) and part.isdecimal() and int(part) < len(value):
            value = value[int(part)]
        else:
            value = dict_or_empty(value).get(part)
    return value


def _is_patch(obj: Object) -> bool:
    """A whole workload labels its pods, in its selector and in its template. A patch mostly leaves out both."""
    if "$patch" in obj:
        return True
    if obj.get("kind") not in ("Deployment", "StatefulSet", "DaemonSet") or may_be_custom(obj):
        return False
    return "selector" not in field_at(obj, "spec") and "labels" not in field_at(obj, "spec", "template", "metadata")


def _is_cluster_scoped(obj: Object) -> bool:
    kind: str = obj["kind"]
    if kind in KINDS and not may_be_custom(obj):
        return not KINDS[kind].namespaced
    if obj["metadata"].get("namespace"):
        return False
    return kind in _CLUSTER_SCOPED or re.match("Cluster[A-Z]", kind) is not None
