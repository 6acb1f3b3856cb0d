"""Carries out the overriders of one rule of an OverridePolicy on a manifest."""

import json
import re
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from cluster.api import meta
from cluster.api.kinds import kind_key
from cluster.api.patching.json_patch import apply_operations
from cluster.api.pod_templates import TEMPLATES
from cluster.base.errors import StatusError, UsageError
from cluster.controllers.plan import Object

_ABSENT: Any = object()


class Unfit(Exception):
    """An overrider does not fit the manifest."""


def apply(manifest: Object, overriders: Object) -> Object:
    """Returns the changed manifest as a new value. Raises Unfit."""
    result = manifest
    for name, change in _IN_ORDER.items():
        for overrider in overriders.get(name) or ():
            result = change(result, overrider)
            _check_metadata(result, manifest)
    return result


def _check_metadata(result: Object, manifest: Object) -> None:
    for path in ("/apiVersion", "/kind", "/metadata/name", "/metadata/namespace"):
        if _at(result, path) != _at(manifest, path):
            raise Unfit(f"{path} cannot be overridden")
    for part in ("labels", "annotations"):
        entries = result["metadata"].get(part) or {}
        if not isinstance(entries, dict) or not all(isinstance(value, str) for value in entries.values()):
            raise Unfit(f"/metadata/{part} must be a map of strings")


def _at(value: Any, path: str) -> Any:
    """Returns the value at a JSON pointer, or `_ABSENT`."""
    for step in path.split("/")[1:]:
        if isinstance(value, list) and re.fullmatch("-?[0-9]{1,9}", step) and -len(value) <= int(step) < len(value):
            value = value[int(step)]
        else:
            value = meta.dict_or_empty(value).get(step.replace("~1", "/").replace("~0", "~"), _ABSENT)
    return value


def _patched(value: Any, operator: str, path: str, new: Any) -> Any:
    if operator != "add" and _at(value, path) is _ABSENT:
        raise Unfit(f"there is no {path} to {operator}")
    if not isinstance(_at(value, path.rpartition("/")[0]), dict | list):
        raise Unfit(f"there is no map or list {path.rpartition('/')[0]} in which to add {path}")
    try:
        return apply_operations({"": value}, [{"op": operator, "path": f"/{path}", "value": new}])[""]
    except StatusError:
        raise Unfit(f"{path} is no place in that list") from None


def _plaintext(manifest: Object, overrider: Object) -> Object:
    result: Object = _patched(manifest, overrider["operator"], overrider["path"], overrider.get("value"))
    return result


def _set(manifest: Object, path: str, value: Any, operator: str = "replace") -> Object:
    return _plaintext(manifest, {"operator": operator, "path": path, "value": value})


def _text_at(manifest: Object, path: str) -> str:
    if not isinstance(text := _at(manifest, path), str):
        raise Unfit(f"there is no string at {path}")
    return text


def _containers(manifest: Object) -> Iterator[tuple[str, Object]]:
    """Yields the path and the value of each container of a pod or a workload, without init containers."""
    if (kind := kind_key(manifest)) == "Pod" or kind in TEMPLATES:
        path = "/".join(("", *TEMPLATES.get(kind, ()), "spec", "containers"))
        for index, container in enumerate(meta.list_or_empty(_at(manifest, path))):
            yield f"{path}/{index}", meta.dict_or_empty(container)


def _image(manifest: Object, overrider: Object) -> Object:
    predicate = overrider.get("predicate")
    for path in [predicate["path"]] if predicate else [f"{path}/image" for path, _ in _containers(manifest)]:
        manifest = _set(manifest, path, changed_image(_text_at(manifest, path), overrider))
    return manifest


def changed_image(image: str, overrider: Object) -> str:
    """Returns the image with one component changed. The component Tag stands for a digest too."""
    name, _, digest = image.partition("@")
    registry, _, rest = name.partition("/")
    if not rest or not (registry == "localhost" or "." in registry or ":" in registry):
        registry, rest = "", name
    repository, _, tag = rest.partition(":")
    parts = {"Registry": registry, "Repository": repository, "Tag": tag or digest}
    component, value = overrider["component"], overrider.get("value", "")
    parts[component] = {"add": parts[component] + value, "replace": value, "remove": ""}[overrider["operator"]]
    name = "/".join(part for part in (parts["Registry"], parts["Repository"]) if part)
    version = f"{'@' if ':' in parts['Tag'] else ':'}{parts['Tag']}" if parts["Tag"] else ""
    return name + version + (f"@{digest}" if tag and digest and component != "Tag" else "")


def _words(field: str, manifest: Object, overrider: Object) -> Object:
    given = overrider.get("value") or []
    for path, container in list(_containers(manifest)):
        if container.get("name") == overrider["containerName"]:
            words = meta.list_or_empty(container.get(field))
            words = words + given if overrider["operator"] == "add" else [word for word in words if word not in given]
            manifest = _set(manifest, f"{path}/{field}", words, "add")
    return manifest


def _entries(part: str, manifest: Object, overrider: Object) -> Object:
    entries, given = manifest["metadata"].get(part) or {}, overrider["value"]
    if overrider["operator"] == "remove":
        entries = {key: value for key, value in entries.items() if key not in given}
    else:
        entries = entries | {k: v for k, v in given.items() if k in entries or overrider["operator"] == "add"}
    return {**manifest, "metadata": {**manifest["metadata"], part: entries}}


def _field(manifest: Object, overrider: Object) -> Object:
    """Changes a JSON or YAML document that a string of the manifest holds."""
    # These are slow to import, and few policies need them.
    import yaml

    from cluster.base.documents.reader import load

    path, language = overrider["fieldPath"], "yaml" if overrider.get("yaml") else "json"
    text = _text_at(manifest, path)
    try:
        document = json.loads(text) if language == "json" else load(text, path)
        for each in overrider.get(language) or ():
            document = _patched(document, each["operator"], each["subPath"], each.get("value"))
    except Unfit as error:
        raise Unfit(f"in the document at {path}, {error}") from None
    except ValueError, RecursionError, UsageError:
        raise Unfit(f"the string at {path} is not {language.upper()}") from None
    if language == "json":
        return _set(manifest, path, json.dumps(document, ensure_ascii=False, sort_keys=True, separators=(",", ":")))
    return _set(manifest, path, yaml.safe_dump(document, allow_unicode=True))


_IN_ORDER: dict[str, Callable[[Object, Object], Object]] = {
    "imageOverrider": _image,
    "commandOverrider": partial(_words, "command"),
    "argsOverrider": partial(_words, "args"),
    "labelsOverrider": partial(_entries, "labels"),
    "annotationsOverrider": partial(_entries, "annotations"),
    "fieldOverrider": _field,
    "plaintext": _plaintext,
}
