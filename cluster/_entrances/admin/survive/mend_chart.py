"""Turns patches into values of a chart. Names only suggest a value; it counts if rendering shows that it arrives."""

from __future__ import annotations

import json
import shutil
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

from cluster._base.documents import reader
from cluster._base.errors import UsageError
from cluster._entrances.admin.objects.manifests import Document
from cluster._entrances.admin.survive import chart_values
from cluster._entrances.admin.survive.chart_values import VALUES, Key
from cluster._entrances.admin.survive.charts import DEFAULT_RELEASE, Helm
from cluster._entrances.admin.survive.drafts import Files, Unfit
from cluster._experiments.survival.application import BUDGET, Manifest, Ref
from cluster._experiments.survival.mending import Value, Wish, essence
from cluster._kubernetes.api import patch
from cluster._kubernetes.api.meta import Object, dict_or_empty, labels_of
from cluster._kubernetes.api.selectors import from_label_selector

Objects = Mapping[Ref, Object]
_MOST_TRIES = 8
_SPREAD = "topologySpreadConstraints"
_FOR_A_BUDGET = ("pdb", "disruptionbudget")
_SWITCHES = ("enabled", "create")


class _Field(NamedTuple):
    """One field of a spec, of a pod's spec or of a container, with the value that it is to have."""

    ref: Ref
    path: Key
    wanted: Any


class Chart:
    """One chart with the arguments of its installation, and the objects that it renders to with the values so far.

    `renderings` remembers what each chart gave with each set of values, since a draft is often made again."""

    def __init__(self, chart: Path, helm: Helm, manifests: Sequence[Manifest], renderings: dict[str, Objects]) -> None:
        self._renderings = renderings
        self._chart = chart
        self._helm = helm
        self._objects: Objects = {Ref.of(each.object): each.object for each in manifests}
        self._values: Object = {}
        self._keys: dict[str, Key] = {}
        """The first key that each wish has needed."""

    @cached_property
    def _known(self) -> dict[Key, Any]:
        known = chart_values.known_values(self._chart)
        for file in self._given_files:
            known |= dict(chart_values.keys_in(reader.load(reader.read_text(file), str(file))))
        return known

    @property
    def _given_files(self) -> list[Path]:
        return [Path(name) for name in ",".join(self._helm.values).split(",") if name]

    def take(self, wish: Wish, others: Sequence[Wish]) -> None:
        """Finds the values for all of a wish. Raises Unfit if one is missing, and then keeps none of them.

        A value may also change the workloads of the `others`, if they ask for the same field."""
        before = self._objects, self._values
        try:
            for change in wish.patches:
                if Ref.of(change) in self._objects:
                    self._take_patch(wish, change, others)
                else:
                    self._take_budget(wish, change)
        except Unfit:
            self._objects, self._values = before
            self._keys.pop(wish.id, None)
            raise

    def mend(self, files: Files) -> tuple[list[Manifest], dict[str, Value]]:
        """Writes the values into the draft. Returns what that renders to, and the value of each wish."""
        given = self._given_files
        is_own = not given and self._chart.is_dir()
        file = given[-1] if given else self._chart / VALUES
        if not given and not is_own:
            file = files.new_file(self._chart.parent, "survive-values", ".yaml")
        places = {id: Value(".".join(key), _place_in(files.text(file), file, key)) for id, key in self._keys.items()}
        # In a file that is laid over the chart's own, a null is what removes a default.
        files.rewrite(file, lambda old: patch.merge(old, self._values) if is_own else _laid_over(old, self._values))
        with tempfile.TemporaryDirectory(prefix="capstan-") as place:
            if is_own:
                copy = Path(shutil.copytree(self._chart, Path(place, "chart"), ignore=shutil.ignore_patterns(".git")))
                (copy / VALUES).unlink(missing_ok=True)
                (copy / VALUES).write_text(files.text(file), "utf-8")
                return self._helm.read(copy).manifests, places
            Path(place, VALUES).write_text(files.text(file), "utf-8")
            helm = replace(self._helm, values=[*map(str, given[:-1]), str(Path(place, VALUES))])
            return helm.read(self._chart).manifests, places

    def _take_patch(self, wish: Wish, change: Object, others: Sequence[Wish]) -> None:
        ref = Ref.of(change)
        wanted = patch.apply(self._objects[ref], {"spec": change["spec"]}, "strategic")
        fields = [_Field(ref, path, _at(wanted, path)) for path in _paths(change["spec"])]
        for field in fields:
            sharing = {other.workload for other in others if _asks_for(other, field.path[-1])}
            is_optional = field.path[-1] == _SPREAD and (len(fields) > 1 or len(wish.patches) > 1)
            if _has(self._objects, field):
                continue
            if self._helm.release == DEFAULT_RELEASE and f'"{DEFAULT_RELEASE}"' in json.dumps(field.wanted):
                reason = "its value would hold the name of the release; give that with --release"
            elif self._reach(wish, field, sharing):
                continue
            else:
                reason = f"no value of the chart was found that sets {field.path[-1]}"
            if not is_optional:  # without a spread of its own, a second replica has the scheduler's default one
                raise Unfit(reason)

    def _reach(self, wish: Wish, field: _Field, sharing: set[Ref]) -> bool:
        for key, value in list(self._candidates(field))[:_MOST_TRIES]:
            objects = self._render(key, value)
            if _has(objects, field) and self._changed(objects) <= {field.ref, *sharing}:
                self._keep(wish, key, value, objects)
                return True
        return False

    def _take_budget(self, wish: Wish, budget: Object) -> None:
        if self._has_budget(self._objects, wish.workload, budget):
            return  # many charts add one as soon as there are two replicas
        for key in self._ranked(wish.workload, *_FOR_A_BUDGET)[:_MOST_TRIES]:
            switches = {name: True for name in _SWITCHES if (*key, name) in self._known}
            value = switches | {"maxUnavailable": budget["spec"]["maxUnavailable"]}
            if self._known.get((*key, "minAvailable")) not in (None, ""):
                value["minAvailable"] = None
            objects = self._render(key, value)
            if self._has_budget(objects, wish.workload, budget) and not self._changed(objects):
                self._keep(wish, key, value, objects)
                return
        raise Unfit("no value of the chart was found that makes such a budget")

    def _has_budget(self, objects: Objects, workload: Ref, wanted: Object) -> bool:
        labels = labels_of(objects[workload]["spec"]["template"]) if workload in objects else {}
        specs = [dict_or_empty(obj.get("spec")) for ref, obj in objects.items() if ref.kind == BUDGET]
        own = [spec for spec in specs if from_label_selector(spec.get("selector")).matches(labels)]
        limits = [(spec.get("maxUnavailable"), spec.get("minAvailable")) for spec in own]
        return limits == [(wanted["spec"]["maxUnavailable"], None)]

    def _candidates(self, field: _Field) -> Iterator[tuple[Key, Any]]:
        """Yields values that are named like the field, and then like the one field within it that differs."""
        name, old, new = field.path[-1], _at(self._objects[field.ref], field.path), field.wanted
        while True:
            for key in self._ranked(field.ref, name.lower().removesuffix("s")):
                switches = {each: True for each in _SWITCHES if self._known.get((*key, each)) is False}
                yield key, (_replacing(old, new) | switches if isinstance(new, dict) else new)
            inner = [each for each in dict_or_empty(new) if dict_or_empty(old).get(each) != new[each]]
            if len(inner) != 1:
                return
            name, old, new = inner[0], dict_or_empty(old).get(inner[0]), new[inner[0]]

    def _ranked(self, ref: Ref, *words: str) -> list[Key]:
        """Returns the keys that end in one of the words: first those whose other parts are in the object's name."""
        name = ref.name.replace("-", "")

        def distance(key: Key) -> tuple[int, int, int]:
            fitting = sum(part.lower().replace("-", "") in name for part in key[:-1])
            return len(key) - 1 - fitting, -fitting, len(key[-1])

        return sorted((key for key in self._known if any(word in key[-1].lower() for word in words)), key=distance)

    def _render(self, key: Key, value: Any) -> Objects:
        """Returns the objects with this value too, or none if the chart refuses it."""
        values = json.dumps(_laid_over(self._values, _nested(key, value)))
        if (asked := f"{self._chart} {values}") not in self._renderings:
            self._renderings[asked] = self._render_with(values)
        return self._renderings[asked]

    def _render_with(self, values: str) -> Objects:
        with tempfile.NamedTemporaryFile("w", suffix=".yaml", prefix="capstan-") as file:
            file.write(values)
            file.flush()
            try:
                reading = replace(self._helm, values=[*self._helm.values, file.name]).read(self._chart)
            except UsageError:
                return {}
        return {} if reading.errors else {Ref.of(each.object): each.object for each in reading.manifests}

    def _changed(self, objects: Objects) -> set[Ref]:
        specs = {ref: dict_or_empty(objects.get(ref)).get("spec") for ref in self._objects}
        return {ref for ref, spec in specs.items() if essence(spec) != essence(self._objects[ref].get("spec"))}

    def _keep(self, wish: Wish, key: Key, value: Any, objects: Objects) -> None:
        self._values, self._objects = _laid_over(self._values, _nested(key, value)), objects
        self._keys.setdefault(wish.id, key)


def _paths(spec: Object) -> Iterator[Key]:
    """Yields the fields that a patch of this spec changes. A container stands in a path by its name."""
    yield from (("spec", name) for name in spec if name != "template")
    for name, value in dict_or_empty(dict_or_empty(spec.get("template")).get("spec")).items():
        path = ("spec", "template", "spec", name)
        if name not in ("containers", "initContainers"):
            yield path
            continue
        yield from ((*path, container["name"], field) for container in value for field in container if field != "name")


def _asks_for(wish: Wish, name: str) -> bool:
    return any(path[-1] == name for change in wish.patches for path in _paths(change["spec"]))


def _at(value: Any, path: Key) -> Any:
    for name in path:
        if isinstance(value, list):
            value = {dict_or_empty(item).get("name"): item for item in value}
        value = dict_or_empty(value).get(name)
    return value


def _has(objects: Objects, field: _Field) -> bool:
    name = field.path[-1]
    return field.ref in objects and essence(_at(objects[field.ref], field.path), name) == essence(field.wanted, name)


def _replacing(old: Any, new: Object) -> Object:
    """helm merges mappings, so what is to go needs a null."""
    gone = dict.fromkeys(name for name in dict_or_empty(old) if name not in new)
    kept = dict_or_empty(old)
    return gone | {name: _replacing(kept.get(name), v) if isinstance(v, dict) else v for name, v in new.items()}


def _nested(key: Key, value: Any) -> Any:
    return {key[0]: _nested(key[1:], value)} if key else value


def _laid_over(old: Any, new: Any) -> Any:
    if not isinstance(old, dict) or not isinstance(new, dict):
        return new
    return old | {name: _laid_over(old.get(name), value) for name, value in new.items()}


def _place_in(text: str, file: Path, key: Key) -> str:
    nodes = reader.parse(text, str(file)).documents
    return Document({}, str(file), nodes[0]).place_of(".".join(key)) if nodes else str(file)
