"""Makes the Applications of an ApplicationSet whose generators need no cluster."""

import os
import re
from collections.abc import Iterator
from dataclasses import replace
from fnmatch import fnmatchcase
from itertools import takewhile
from pathlib import Path

from capstan.survival.application.model import Manifest, field_at
from capstan.survival.sources.gitops.checkout import Checkout, below, matches
from capstan.survival.sources.gitops.declarations import (
    APPLICATION,
    known_fields,
    loaded,
    mapping,
    mapping_in,
    mappings,
    text_of,
    texts,
    unreadable,
)
from capstan.survival.sources.gitops.set_templates import filled, flattened
from cluster.api.meta import Object, namespace_of
from cluster.api.patching.patch import merge
from cluster.api.selectors import Selector, from_label_selector
from cluster.base.documents.reader import read_text
from cluster.base.errors import StatusError, UsageError
from cluster.base.files.listing import is_macos_metadata

MOST_DECLARATIONS = 2000
"""The declarations of one input, and the rows that the generators of one ApplicationSet make on their way to them."""
_OF_SET = (
    *("generators", "template", "templatePatch", "goTemplate", "goTemplateOptions", "syncPolicy", "strategy"),
    *("preservedFields", "ignoreApplicationDifferences", "applyNestedSelectors"),
)
_OF_GENERATORS = {
    "list": ("elements", "elementsYaml"),
    "git": ("repoURL", "revision", "directories", "files", "pathParamPrefix", "values", "requeueAfterSeconds"),
    "matrix": ("generators",),
    "merge": ("generators", "mergeKeys"),
}


class TooMany(UsageError):
    """The input expands beyond a limit. That refuses all of it, whereas other errors leave a part unread."""


def applications_of(declaration: Manifest, checkout: Checkout) -> list[Manifest]:
    """Raises UsageError."""
    spec = known_fields(declaration.object.get("spec"), "spec", _OF_SET)
    is_go = bool(spec.get("goTemplate"))
    generators = _Generators(checkout, is_go, declaration.place_of("spec.generators"))
    found = []
    for generator, rows in [(each, generators.rows(each, {})) for each in mappings(spec, "generators")]:
        template = merge(field_at(spec, "template"), _stated(field_at(generator, _kind_of(generator), "template")))
        for body, patch in filled([template, spec.get("templatePatch")], rows, is_go=is_go):
            found.append(_application(declaration, merge(body, mapping_in(patch, "templatePatch"))))
    return found


def _application(declaration: Manifest, body: Object) -> Manifest:
    if "<no value>" in str([field_at(body, "metadata").get("name"), body.get("spec")]):
        raise unreadable("its template names a parameter that its generator lacks")
    metadata = {"name": text_of(field_at(body, "metadata").get("name")), "namespace": namespace_of(declaration.object)}
    obj = {**declaration.object, "kind": APPLICATION, "metadata": metadata, "spec": body.get("spec")}
    return replace(declaration, object=obj, place_of=lambda field: declaration.place_of(f"spec.template.{field}"))


def _stated(template: Object) -> Object:
    """A generator's template has to have all required fields, and leaves those empty that it does not override."""
    return {name: _stated(value) if isinstance(value, dict) else value for name, value in template.items() if value}


def _kind_of(generator: Object) -> str:
    return next((name for name in generator if name != "selector"), "")


class _Generators:
    def __init__(self, checkout: Checkout, is_go: bool, place: str) -> None:
        self._checkout = checkout
        self._is_go = is_go
        self._place = place
        self._made = 0

    def _counted(self, rows: list[Object]) -> list[Object]:
        """A matrix asks its second generator once for each row of its first, and so ends as soon as it is too large."""
        self._made += len(rows)
        if self._made > MOST_DECLARATIONS:
            text = f"its generators make more rows than the limit of {MOST_DECLARATIONS}"
            raise TooMany(text, place=self._place, remedy="shorten them in a copy, or leave it out with --exclude")
        return rows

    def rows(self, generator: Object, outer: Object) -> list[Object]:
        """Returns the parameters of each Application. `outer` has those of the first generator of a matrix."""
        kind = _kind_of(generator)
        if kind not in _OF_GENERATORS:
            remedy = "name the output of `argocd appset generate -o yaml`, and exclude this part"
            raise unreadable(f"its generator `{kind}` needs a cluster or the network", remedy)
        fields = known_fields(generator[kind], kind, (*_OF_GENERATORS[kind], "template"))
        if outer:
            own = {name: value for name, value in fields.items() if name not in ("values", "generators", "template")}
            fields = fields | filled(own, [outer], is_go=self._is_go)[0]
        make = {"list": self._list, "git": self._git, "matrix": self._matrix, "merge": self._merge}[kind]
        selector = _selector(mapping(generator.get("selector"), "selector"))
        return [row for row in make(fields, outer) if selector.matches(flattened(row))]

    def _list(self, fields: Object, outer: Object) -> list[Object]:
        return self._counted([*mappings(fields, "elements"), *_rows_in(fields.get("elementsYaml"), "elementsYaml")])

    def _matrix(self, fields: Object, outer: Object) -> list[Object]:
        generators = mappings(fields, "generators")
        if len(generators) != 2:
            raise unreadable("its matrix does not have two generators")
        first, second = generators
        return [merge(other, row) for row in self.rows(first, outer) for other in self.rows(second, outer | row)]

    def _merge(self, fields: Object, outer: Object) -> list[Object]:
        found: dict[tuple[str | None, ...], Object] = {}
        for number, generator in enumerate(mappings(fields, "generators")):
            for row in self.rows(generator, outer):
                key = tuple(map(flattened(row).get, texts(fields, "mergeKeys")))
                if number == 0 and key in found:
                    raise unreadable("its mergeKeys do not tell its Applications apart")
                if number == 0 or key in found:
                    found[key] = merge(found.get(key, {}), row)
        return list(found.values())

    def _git(self, fields: Object, outer: Object) -> list[Object]:
        prefix = text_of(fields.get("pathParamPrefix"))
        rows = [self._of_path(folder, "", prefix) for _, folder in self._chosen(fields, "directories")]
        for top, file in self._chosen(fields, "files"):
            contents = _rows_in(read_text(below(top, str(file))), str(file)) or [{}]
            rows += [content | self._of_path(file.parent, file.name, prefix) for content in contents]
        self._counted(rows)
        if not fields.get("values"):
            return rows
        values = filled(fields["values"], [outer | row for row in rows], is_go=self._is_go)
        return [row | {"values": own} for row, own in zip(rows, values, strict=True)]

    def _chosen(self, fields: Object, name: str) -> list[tuple[Path, Path]]:
        """Returns the directories or files of a git generator, each after the top of its repository."""
        entries, fits = mappings(fields, name), _matches_file if name == "files" else matches
        excluded = [text_of(entry.get("path")) for entry in entries if entry.get("exclude")]
        found = set()
        for pattern in (text_of(entry.get("path")) for entry in entries if not entry.get("exclude")):
            start = "/".join(takewhile(lambda part: not re.search(r"[*?\[]", part), pattern.split("/")))
            top = self._checkout.top_of(text_of(fields.get("repoURL")), text_of(fields.get("revision")), start)
            for path in _paths_from(below(top, start)):
                inner = os.path.relpath(path, top)
                is_wanted = fits(inner, pattern) and not any(fits(inner, other) for other in excluded)
                if is_wanted and (path.is_file() if name == "files" else path.is_dir()):
                    found.add((top, Path(inner)))
        return sorted(found)

    def _of_path(self, folder: Path, file: str, prefix: str) -> Object:
        names = {"basename": folder.name, "filename": file} if file else {"basename": folder.name}
        for key, name in list(names.items()):
            names[f"{key}Normalized"] = re.sub(r"[^a-z0-9.-]", "-", name.lower()).strip("-.")
        row: Object
        if self._is_go:
            row = {"path": {"path": str(folder), "segments": list(folder.parts), **names}}
        else:
            row = {"path": str(folder), **flattened(names, "path")}
            row |= {f"path[{number}]": part for number, part in enumerate(folder.parts)}
        return {prefix: row} if prefix else row


def _selector(fields: Object) -> Selector:
    expressions = [each | {"values": texts(each, "values")} for each in mappings(fields, "matchExpressions")]
    labels = flattened(mapping(fields.get("matchLabels"), "matchLabels"))
    try:
        return from_label_selector({"matchLabels": labels, "matchExpressions": expressions})
    except StatusError:
        raise unreadable("its selector has an unknown operator") from None


def _rows_in(text: object, where: str) -> list[Object]:
    content = loaded(text, where)
    return mappings({where: [content] if isinstance(content, dict) else content}, where)


def _matches_file(path: str, pattern: str) -> bool:
    """Argo CD asks `git ls-files`, where a star also matches a slash."""
    return any(fnmatchcase(path, os.path.normpath(each)) for each in (pattern, pattern.replace("**/", "")))


def _paths_from(start: Path) -> Iterator[Path]:
    yield start
    for above, folders, files in os.walk(start):
        folders[:] = [name for name in folders if not name.startswith(".")]
        yield from (Path(above, name) for name in (*folders, *files) if not is_macos_metadata(name))
