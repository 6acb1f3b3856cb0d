"""Runs kustomize as Flux and Argo CD do: with their edits of a folder's kustomization, or on the output of a chart."""

import json
import os
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path

from capstan.survival.application.model import Manifest
from capstan.survival.application.yaml_files import to_yaml
from capstan.survival.sources import inflation, rendering
from capstan.survival.sources.gitops.checkout import real
from capstan.survival.sources.gitops.declarations import BY_HAND, known_fields, mapping_in, mappings, unreadable
from capstan.survival.sources.kustomizations import FILE_NAMES, Kustomizations, file_in
from capstan.survival.sources.left_out import Reason
from capstan.survival.sources.manifest_files import manifest_of, read_rendered
from capstan.survival.sources.origins import Origins
from capstan.survival.sources.rendering import Capabilities
from cluster.api.meta import Object, name_of
from cluster.base.documents.reader import read_text

_VERSION_FIELDS = ("newTag", "digest")


def included(entry: Path) -> set[Path]:
    """Returns the real paths of the files, and of the charts, that an entry of a kustomization stands for."""
    if not os.path.isdir(entry):
        return {real(entry)}
    whole = Kustomizations().at(entry)
    return {*whole.files, *(file_in(each) or each for each in (real(entry), *whole.folders))}


def with_merged_images(folder: Path, edits: Object) -> Object:
    """Returns the edits with each image merged into the folder's own entry of that name, as Flux does it."""
    file = file_in(folder)
    if not file or "images" not in edits:
        return edits
    images = {str(entry.get("name")): entry for entry in mappings(mapping_in(read_text(file), str(file)), "images")}
    for entry in mappings(edits, "images"):
        name = str(entry.get("name"))
        images[name] = _merged_image(images.get(name, {}), entry)
    return {**edits, "images": list(images.values())}


def _merged_image(old: Object, new: Object) -> Object:
    stated = {field: value for field, value in new.items() if value not in ("", None)}
    if stated.keys().isdisjoint(_VERSION_FIELDS):
        return old | stated
    # An old digest beside a new tag would win when the image is pulled, so either replaces both.
    return {field: value for field, value in old.items() if field not in _VERSION_FIELDS} | stated


def build(top: Path, folder: Path, edits: Object, namespace: str, capabilities: Capabilities) -> list[Manifest]:
    """Raises UsageError if the folder does not render from the files on the disk."""
    for obstacle in Kustomizations().at(folder).obstacles if file_in(folder) else ():
        raise obstacle  # its remedy names the user's folder
    with _edited(top, folder, edits) as copy:
        whole = Kustomizations().at(copy)
        # The links lead out of the copy. The caller has checked that they stay in the repository.
        for obstacle in (each for each in whole.obstacles if each.reason is not Reason.UNREADABLE):
            raise unreadable(obstacle.args[0], BY_HAND)
        with inflation.options_for(folder, whole.charts, capabilities) as options:
            found = _run(folder, copy, namespace, *options, "--load-restrictor=LoadRestrictionsNone")
    origins = Origins(folder, whole.files, file_in(folder))
    return [replace(each, place_of=partial(origins.place_of, each.object), source=str(folder)) for each in found]


def post_render(edits: Object, chart: Path, namespace: str, manifests: list[Manifest]) -> list[Manifest]:
    if not manifests:
        return []
    with tempfile.TemporaryDirectory(prefix="capstan-") as folder:
        Path(folder, "all.yaml").write_text(to_yaml(*map(_as_rendered, manifests)), "utf-8")
        Path(folder, FILE_NAMES[0]).write_text(to_yaml({"resources": ["all.yaml"], **edits}), "utf-8")
        found = _run(chart, Path(folder), namespace)
    before = {(each.object["kind"], name_of(each.object)): each for each in manifests}
    origins = [before.get((each.object["kind"], name_of(each.object)), manifests[0]) for each in found]
    return [replace(origin, object=each.object) for origin, each in zip(origins, found, strict=True)]


def patches_in(fields: Object) -> list[Object]:
    """Returns the inline patches of a declaration, with those of Flux's earlier versions in today's form."""
    patches = [known_fields(each, "patches", ("patch", "target", "options")) for each in mappings(fields, "patches")]
    patches += [{"patch": json.dumps(each)} for each in mappings(fields, "patchesStrategicMerge")]
    for each in mappings(fields, "patchesJson6902"):
        patches.append({"patch": json.dumps(each.get("patch")), "target": each.get("target")})
    return patches


def _as_rendered(manifest: Manifest) -> Object:
    """A patch without a target fits only an object with the same namespace, or with none."""
    metadata = dict(manifest.object["metadata"])
    if not manifest.names_namespace:
        metadata.pop("namespace", None)
    return {**manifest.object, "metadata": metadata}


def _run(source: Path, folder: Path, namespace: str, *options: str) -> list[Manifest]:
    text = rendering.render(source, "kubectl", "kustomize", str(folder), *options)
    return [manifest_of(document, namespace) for document in read_rendered(text, f"{source} as rendered")]


@contextmanager
def _edited(top: Path, folder: Path, edits: Object) -> Iterator[Path]:
    """Yields the folder in a tree of links to the repository, in which only its kustomization is another.

    An overlay would not do, since a declared prefix or image replaces the folder's own."""
    file = file_in(folder)
    fields = mapping_in(read_text(file), str(file)) if file else {}
    fields |= {name: _combined(name, fields, value) for name, value in edits.items()}
    with tempfile.TemporaryDirectory(prefix="capstan-") as place:
        original, copy = real(top), real(place)
        for name in real(folder).relative_to(original).parts:
            _link_entries(original, copy, but=(name,))
            original, copy = original / name, copy / name
            copy.mkdir()
        _link_entries(original, copy, but=FILE_NAMES)
        (copy / FILE_NAMES[0]).write_text(to_yaml(fields), "utf-8")
        yield copy


def _link_entries(original: Path, copy: Path, but: tuple[str, ...]) -> None:
    for name in set(os.listdir(original)).difference(but):
        (copy / name).symlink_to(original / name)


def _combined(name: str, fields: Object, new: object) -> object:
    old = fields.get(name)
    if isinstance(old, dict) and isinstance(new, dict):
        return old | new
    if not isinstance(old, list) or not isinstance(new, list):
        return new
    if name in ("images", "replicas"):
        return list({str(entry.get("name")): entry for entry in (*mappings(fields, name), *new)}.values())
    return [*old, *(entry for entry in new if name == "patches" or entry not in old)]
