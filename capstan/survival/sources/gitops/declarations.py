"""Recognises the objects that declare installations, and reads their fields, which nothing has validated."""

import re
from collections.abc import Collection

from capstan.survival.sources.exported import is_exported
from capstan.survival.sources.left_out import Reason, Unusable
from cluster.api.meta import Object, dict_or_empty
from cluster.base.documents import reader
from cluster.base.errors import UsageError

KUSTOMIZATION, RELEASE, APPLICATION, SET = "Kustomization", "HelmRelease", "Application", "ApplicationSet"
_GROUPS = {
    KUSTOMIZATION: ("kustomize.toolkit.fluxcd.io",),
    RELEASE: ("helm.toolkit.fluxcd.io", "helm.fluxcd.io"),
    APPLICATION: ("argoproj.io",),
    SET: ("argoproj.io",),
}
BY_HAND = "render it yourself, name the result, and exclude this part"


def is_declaration(obj: Object) -> bool:
    """Returns whether the object tells Flux or Argo CD to install something.

    Those of an export do not count, since it already has what they install."""
    return obj["apiVersion"].partition("/")[0] in _GROUPS.get(obj["kind"], ()) and not is_exported(obj)


def may_declare(text: str) -> bool:
    """Returns whether a glance at a file or a template shows a declaration."""
    return any(has_kind(text, kind) for kind, groups in _GROUPS.items() if any(group in text for group in groups))


def has_kind(text: str, kind: str) -> bool:
    return re.search(rf"""^kind: *["']?{re.escape(kind)}\b""", text, re.MULTILINE) is not None


def unreadable(reason: str, remedy: str = "correct the declaration") -> Unusable:
    return Unusable(Reason.NOT_RENDERED, reason, place="", remedy=remedy)


def known_fields(value: object, where: str, known: Collection[str]) -> Object:
    """Returns the mapping. Raises Unusable if it sets another field, since that might change the objects."""
    fields = mapping(value, where)
    for name, inner in fields.items():
        if inner and name not in known:
            raise unreadable(f"it sets {where}.{name}, which Capstan does not follow", BY_HAND)
    return fields


def mapping(value: object, where: str) -> Object:
    if value and not isinstance(value, dict):
        raise unreadable(f"{where} is no mapping")
    return dict_or_empty(value)


def mapping_in(text: object, where: str) -> Object:
    """Returns the mapping in a text of YAML."""
    return mapping(loaded(text, where), where)


def loaded(text: object, where: str) -> object:
    try:
        documents = reader.parse_manifest(text_of(text), where).documents
        return reader.value_of(documents[0], where) if documents else None
    except UsageError:
        raise unreadable(f"{where} is not valid YAML") from None  # the error might quote a secret value


def mappings(fields: Object, name: str) -> list[Object]:
    return [mapping(item, f"an entry of {name}") for item in _items(fields, name)]


def texts(fields: Object, name: str) -> list[str]:
    return list(map(text_of, _items(fields, name)))


def _items(fields: Object, name: str) -> list[object]:
    items = fields.get(name) or []
    if not isinstance(items, list):
        raise unreadable(f"{name} is no list")
    return items


def text_of(value: object) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    return "" if value is None else str(value).replace("\0", "")
