"""Replaces variables as the `postBuild` of a Flux Kustomization does."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase

from capstan.survival.application.model import Manifest
from capstan.survival.application.yaml_files import dump
from capstan.survival.sources.gitops.declarations import BY_HAND, unreadable
from capstan.survival.sources.manifest_files import manifest_of, read_rendered
from cluster.api.meta import annotations_of, labels_of, name_of

_SWITCH = "kustomize.toolkit.fluxcd.io/substitute"
_VARIABLE = re.compile(r"\$\$|\$\{(?P<length>#)?(?P<name>\w+)(?P<function>(?:\$\{[^{}]*\}|[^{}\n])*)\}")
_NO_FOLDING = 1 << 30


@dataclass(frozen=True, slots=True)
class Substitution:
    """The value of an encrypted variable is None. Unless it `is_complete`, the cluster has further variables.

    Both stay as they are written, and get the stand-ins that every placeholder gets."""

    variables: Mapping[str, str | None] = field(repr=False)
    is_complete: bool

    def __call__(self, manifests: list[Manifest]) -> list[Manifest]:
        return list(map(self._in_manifest, manifests))

    def _in_manifest(self, manifest: Manifest) -> Manifest:
        obj = manifest.object
        is_off = "disabled" in (labels_of(obj).get(_SWITCH), annotations_of(obj).get(_SWITCH))
        if is_off or not re.search(r"\$[${]", str(obj)):
            return manifest
        # Flux replaces in the text, so that a variable can become a number or a list.
        text = self.in_text(dump([obj], width=_NO_FOLDING))
        documents = read_rendered(text, f"{obj['kind']} {name_of(obj)} with its variables")
        return replace(manifest, object=manifest_of(documents[0], "default").object)

    def in_text(self, text: str) -> str:
        return _VARIABLE.sub(self._value, text)

    def _value(self, match: re.Match[str]) -> str:
        name, function = match["name"], match["function"]
        if name is None:
            return "$"
        value = self.variables.get(name, "" if self.is_complete else None)
        if default := re.match(r"=|:[-=?+]", function):  # unlike a shell, Flux treats these alike
            return value or self.in_text(function[default.end() :])
        if value is None:
            return f"${{{name}}}"
        if match["length"]:
            return str(len(value.encode()))
        if (result := _computed(value, self.in_text(function))) is None:
            raise unreadable(f"it has {match[0]}, which Capstan does not compute", BY_HAND)
        return result


def _computed(value: str, function: str) -> str | None:
    if not function:
        return value
    if part := re.fullmatch(r":(\d+)(?::(\d+))?", function):
        return value[int(part[1]) :][: int(part[2] or len(value))]
    if change := re.fullmatch(r"/([/#%]?)((?:\\.|[^/\\])+)/(.*)", function):
        old, new = (re.sub(r"\\([/\\])", r"\1", text) for text in (change[2], change[3]))
        pattern = {"#": "^{}", "%": "{}$"}.get(change[1], "{}").format(re.escape(old))
        return re.sub(pattern, lambda _: new, value, count=0 if change[1] == "/" else 1)
    if trim := re.fullmatch(r"(##?|%%?)(.+)", function):
        return _trimmed(value, trim[1], trim[2])
    if function in ("^", "^^", ",", ",,"):
        end = 1 if len(function) == 1 else len(value)
        return (value[:end].upper() if "^" in function else value[:end].lower()) + value[end:]
    return None


def _trimmed(value: str, operator: str, pattern: str) -> str:
    """`#` cuts a match from the beginning and `%` from the end. Doubled, they cut the longest."""
    sizes = range(1, len(value) + 1)
    if "#" in operator:
        rests = [value[size:] for size in sizes if fnmatchcase(value[:size], pattern)]
    else:
        rests = [value[:-size] for size in sizes if fnmatchcase(value[-size:], pattern)]
    return (rests or [value])[0 if len(operator) == 1 else -1]
