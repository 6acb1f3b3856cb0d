"""Defaults of CustomResourceDefinitions (Kubernetes: apiextensions/v1/defaults.go)."""

from cluster.api.apiextensions.keywords import normalize
from cluster.api.meta import Object, dict_or_empty, list_or_empty


def _spec(spec: Object) -> None:
    if spec.get("conversion") is None:
        spec["conversion"] = {"strategy": "None"}
    elif dict_or_empty(spec["conversion"]).get("webhook") == {}:
        del spec["conversion"]["webhook"]


def _names(names: Object) -> None:
    kind = names.get("kind")
    if kind and isinstance(kind, str):
        if not names.get("singular"):
            names["singular"] = kind.lower()
        if not names.get("listKind"):
            names["listKind"] = f"{kind}List"


DEFAULTS = {
    "CustomResourceDefinitionSpec": _spec,
    "CustomResourceDefinitionNames": _names,
    "CustomResourceValidation": normalize,
}


def store_version(definition: Object, now: str = "") -> None:
    """Notes the version in which objects are stored from now on, in a definition that is created or changed."""
    status = dict_or_empty(definition.get("status"))
    stored = list(status.get("storedVersions") or ())
    for version in list_or_empty(dict_or_empty(definition.get("spec")).get("versions")):
        if dict_or_empty(version).get("storage") and version.get("name", "") not in stored:
            definition["status"] = {**status, "storedVersions": [*stored, version.get("name", "")]}
