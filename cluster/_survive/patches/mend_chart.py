"""Turns patches into values of a chart. Names only suggest a value; it counts if rendering shows that it arrives."""

from __future__ import annotations

import json
import os
import re
import shutil
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial
from pathlib import Path
from typing import Any, NamedTuple

from cluster._base.documents import reader
from cluster._base.errors import UsageError
from cluster._entrances.admin.objects.manifests import Document
from cluster._experiments.history.secret_values import SecretsAndCredentials
from cluster._kubernetes.api import patch
from cluster._kubernetes.api.meta import Object, dict_or_empty, labels_of
from cluster._kubernetes.api.selectors import from_label_selector
from cluster._survive.application.model import BUDGET, Manifest, Ref, field_at
from cluster._survive.application.yaml_files import documents_in
from cluster._survive.patches import yaml_edits
from cluster._survive.patches.drafts import Files, Unfit
from cluster._survive.patches.mending import Value, Wish, essence
from cluster._survive.sources import chart_values
from cluster._survive.sources.chart_values import VALUES, Key
from cluster._survive.sources.charts import DEFAULT_RELEASE, Helm, files_of_values

Objects = Mapping[Ref, Object]
_MOST_TRIES = 8
_SPREAD = "topologySpreadConstraints"
_FOR_A_BUDGET = ("pdb", "disruptionbudget")
_SWITCHES = ("enabled", "create")
_ELSE = "the chart did not give the patched object when it was rendered with your file of values"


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
        self._given_files = list(map(Path, files_of_values(helm.values)))
        self._objects: Objects = {Ref.of(each.object): each.object for each in manifests}
        self._values: Object = {}
        self._keys: dict[str, Key] = {}
        """The first key that each wish has needed."""
        self._steps: list[tuple[Key, Objects]] = [((), self._objects)]
        """Each key that was set, with the objects that this gave."""
        self._further: list[Path] = []
        """The new file of values for a packaged chart."""

    @cached_property
    def _known(self) -> dict[Key, Any]:
        if not all(file.is_file() for file in self._given_files):
            raise Unfit("the values of its chart are in no file")
        known = chart_values.known_values(self._chart)
        for file in self._given_files:
            known |= _keys_of(file)
        return known

    def take(self, wish: Wish, others: Sequence[Wish]) -> None:
        """Finds the values for all of a wish. Raises Unfit if one is missing, and then keeps none of them.

        A value may also change the workloads of the `others`, if they ask for the same field."""
        before = self._objects, self._values, self._steps
        try:
            for change in wish.patches:
                if change["kind"] == BUDGET and "maxUnavailable" in change["spec"]:
                    self._take_budget(wish, change)  # its two limits exclude each other, so they change at once
                elif Ref.of(change) in self._objects:
                    self._take_patch(wish, change, others)
                else:
                    raise Unfit(f"no value of the chart was found that makes such a {change['kind']}")
        except Unfit:
            self._objects, self._values, self._steps = before
            self._keys.pop(wish.id, None)
            raise

    def mend(self, files: Files, secrets: SecretsAndCredentials) -> dict[str, Value]:
        """Writes each value into the draft of the file that sets it now. Returns the value of each wish."""
        if not self._values:
            return {}
        given = {file: _keys_of(file) for file in reversed(self._given_files)}
        usual = _file_for_new_values(given, secrets) or self._file_of_defaults(files)
        by_file: dict[Path, Object] = {}
        for key, value in _leaves(dict(chart_values.keys_in(self._values))).items():
            file = _file_that_sets(key, given) or usual
            by_file[file] = _laid_over(by_file.get(file), _nested(key, value))
        for file, values in by_file.items():
            if not file.exists() and not self._chart.is_dir():
                files.write(file, f"# Install the chart with --values {file.name}\n")
                self._further = [file]
            if file in given or file in self._further:
                files.rewrite(file, partial(_laid_over, new=values))
            else:
                files.rewrite(file, partial(self._as_defaults, values))
        return {id: Value(".".join(key), self._place_of(key, usual)) for id, key in self._keys.items()}

    def _file_of_defaults(self, files: Files) -> Path:
        if self._chart.is_dir():
            return self._chart / VALUES
        return files.new_file(self._chart.parent, "survive-values", ".yaml")

    def _as_defaults(self, values: Object, old: Any) -> Any:
        """A null removes a default. Among a chart's own, helm ignores one for a subchart, so that value is emptied."""
        new = patch.merge(old, values)
        removed = [key for key, value in chart_values.keys_in(values) if value is None]
        inherited = chart_values.defaults_of_subcharts(self._chart) if removed else set()
        for key in filter(inherited.__contains__, removed):
            new = _laid_over(new, _nested(key, ""))
        return new

    def _place_of(self, key: Key, written: Path) -> str:
        """Returns the line that decides the value now, or else the place at which the diff adds it."""
        files = [file for file in (*reversed(self._given_files), self._chart / VALUES) if file.is_file()]
        nearest = str(written if written.is_file() else self._chart)
        for file in files:
            for node in reader.parse(reader.read_text(file), str(file)).documents:
                document, field = Document({}, str(file), node), ".".join(key)
                depth, is_whole = document.depth_of(field)
                if is_whole:
                    return document.place_of(field)
                if depth and file == written:
                    nearest = document.place_of(field)
        return nearest

    def is_touched(self, files: Files) -> bool:
        return files.touches([*self._given_files, *self._further]) or bool(self._changed_within(files))

    def _changed_within(self, files: Files) -> list[Path]:
        own = (self._chart / VALUES, *self._chart.glob(f"charts/*/{VALUES}")) if self._chart.is_dir() else ()
        return [file for file in own if files.touches([file])]

    def read(self, files: Files) -> list[Manifest]:
        """Returns the objects that the draft renders to. Raises Unfit if the values have not arrived, or UsageError."""
        with tempfile.TemporaryDirectory(prefix="capstan-") as place:
            chart, values = self._chart, []
            if changed := self._changed_within(files):
                chart = Path(place, "chart")
                # The copies must not inherit the modes of files that are only for reading.
                shutil.copytree(
                    self._chart, chart, ignore=shutil.ignore_patterns(".git"), copy_function=shutil.copyfile
                )
            for file in changed:
                copy = chart / file.relative_to(self._chart)
                os.chmod(copy.parent, 0o700)
                copy.write_bytes(files.text(file).encode())
            for number, file in enumerate((*self._given_files, *self._further)):
                values.append(Path(place, f"{number}.yaml"))
                values[-1].write_bytes(files.text(file).encode() if files.touches([file]) else file.read_bytes())
            manifests = replace(self._helm, values=list(map(str, values))).read(chart).manifests
        if self._changed({Ref.of(each.object): each.object for each in manifests}):
            raise Unfit(f"its value does not act from {VALUES}; name a file for it with --values" if changed else _ELSE)
        return manifests

    def _take_patch(self, wish: Wish, change: Object, others: Sequence[Wish]) -> None:
        ref = Ref.of(change)
        wanted = yaml_edits.patched(self._objects[ref], change["spec"])
        fields = [_Field(ref, path, _at(wanted, path)) for path in _paths(change["spec"])]
        for field in fields:
            name = field.path[-1]
            sharing = {Ref.of(each) for other in others for each in other.patches if _asks_for(each, name)}
            try:
                self._reach(wish, field, sharing)
            except Unfit:
                # Without a spread of its own, a second replica has the scheduler's default one.
                if name != _SPREAD or len(fields) == len(wish.patches) == 1:
                    raise

    def _reach(self, wish: Wish, field: _Field, sharing: set[Ref]) -> None:
        if self._is_there(wish, partial(_has, field=field)):
            return
        if self._helm.release == DEFAULT_RELEASE and f'"{DEFAULT_RELEASE}"' in json.dumps(field.wanted):
            raise Unfit("its value would hold the name of the release; give that with --release")
        reasons = []
        for key, value in list(self._candidates(field))[:_MOST_TRIES]:
            objects = self._render(key, value)
            if not _has(objects, field):
                reasons += self._overriding(key)
            elif further := sorted(self._changed(objects) - {field.ref, *sharing}):
                reasons.append(f"the value {'.'.join(key)} would also change {further[0].kind} {further[0].name}")
            else:
                self._keep(wish, key, value, objects)
                return
        raise Unfit(reasons[0] if reasons else f"no value of the chart was found that sets {field.path[-1]}")

    def _overriding(self, key: Key) -> list[str]:
        name = ".".join(key)
        is_set = any(re.search(rf"(^|,){re.escape(name)}[=.\[]", setting) for setting in self._helm.settings)
        return [f"--set decides {name}, and no file can override that"] if is_set else []

    def _is_there(self, wish: Wish, holds: Callable[[Objects], bool]) -> bool:
        """Returns whether the values so far do what is asked, and credits the one that has brought it about."""
        if not holds(self._objects):
            return False
        if key := next(key for key, objects in self._steps if holds(objects)):
            self._keys.setdefault(wish.id, key)
        return True

    def _take_budget(self, wish: Wish, budget: Object) -> None:
        has_budget = partial(self._has_budget, workload=wish.workload, wanted=budget)
        if self._is_there(wish, has_budget):
            return  # many charts add one as soon as there are two replicas
        reasons = []
        for key, value in self._for_a_budget(wish.workload, budget["spec"]["maxUnavailable"]):
            objects = self._render(key, value)
            if has_budget(objects) and self._changed(objects) <= _budgets(objects, wish.workload).keys():
                self._keep(wish, key, value, objects)
                return
            reasons += self._overriding(key)
        raise Unfit(reasons[0] if reasons else "no value of the chart was found that makes such a budget")

    def _for_a_budget(self, workload: Ref, most: int) -> Iterator[tuple[Key, Any]]:
        for key in self._ranked(workload, *_FOR_A_BUDGET)[:_MOST_TRIES]:
            value: Object = {name: True for name in _SWITCHES if (*key, name) in self._known}
            if self._known.get((*key, "minAvailable")) not in (None, ""):
                value["minAvailable"] = None
            yield key, value | {"maxUnavailable": most}
        # Some charts keep the limit beside the replicas.
        yield from ((key, most) for key in self._ranked(workload, "maxunavailable")[:_MOST_TRIES])

    def _has_budget(self, objects: Objects, workload: Ref, wanted: Object) -> bool:
        limits = [
            (spec.get("maxUnavailable"), spec.get("minAvailable")) for spec in _budgets(objects, workload).values()
        ]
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
        return self._remembered(json.dumps(_laid_over(self._values, _nested(key, value))))

    def _remembered(self, values: str) -> Objects:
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
        """Leaves out the objects that differ in each rendering, as those do that have a random password."""
        changed = _differing(self._objects, objects)
        return changed and changed - _differing(self._steps[0][1], self._remembered("{}"))

    def _keep(self, wish: Wish, key: Key, value: Any, objects: Objects) -> None:
        self._values, self._objects = _laid_over(self._values, _nested(key, value)), objects
        self._steps = [*self._steps, (key, objects)]
        self._keys.setdefault(wish.id, key)


def _keys_of(file: Path) -> dict[Key, Any]:
    documents = documents_in(reader.read_text(file), str(file))
    return dict(pair for document in documents for pair in chart_values.keys_in(document))


def _leaves(keys: Mapping[Key, Any]) -> dict[Key, Any]:
    return {key: value for key, value in keys.items() if not dict_or_empty(value)}


def _file_that_sets(key: Key, given: Mapping[Path, Mapping[Key, Any]]) -> Path | None:
    """Returns the file that decides a value. Each file of `given` overrides those after it."""
    for file, keys in given.items():
        if key in keys:
            return file
        if any(key[: len(above)] == above for above in _leaves(keys)):
            return file  # a null further up would remove the value from any other file
    return None


def _file_for_new_values(given: Mapping[Path, Mapping[Key, Any]], secrets: SecretsAndCredentials) -> Path | None:
    """Returns the first file without secrets, or else the first that has other values too. A file of secrets is
    seldom in the repository, so a value would be lost there."""
    mixed = []
    for file, keys in given.items():
        values = _leaves(keys).values()
        secret = [value for value in values if secrets.is_ingredient(str(value))]
        if not secret:
            return file
        if len(secret) < len(values):
            mixed.append(file)
    return mixed[0] if mixed else None


def _budgets(objects: Objects, workload: Ref) -> dict[Ref, Object]:
    """Returns the specs of the budgets that select its pods. A Deployment may stand for a Rollout."""
    own = objects.get(workload) or objects.get(workload._replace(kind="Rollout")) or {}
    labels = labels_of(field_at(own, "spec", "template"))
    near = (ref for ref in objects if ref[:2] == (BUDGET, workload.namespace))
    specs = {ref: dict_or_empty(objects[ref].get("spec")) for ref in near}
    return {ref: spec for ref, spec in specs.items() if from_label_selector(spec.get("selector")).matches(labels)}


def _differing(old: Objects, new: Objects) -> set[Ref]:
    specs = {ref: dict_or_empty(new.get(ref)).get("spec") for ref in old}
    return {ref for ref, spec in specs.items() if essence(spec) != essence(old[ref].get("spec"))}


def _paths(spec: Object) -> Iterator[Key]:
    """Yields the fields that a patch of this spec changes. A container stands in a path by its name."""
    yield from (("spec", name) for name in spec if name != "template")
    for name, value in field_at(spec, "template", "spec").items():
        path = ("spec", "template", "spec", name)
        if name not in ("containers", "initContainers"):
            yield path
            continue
        yield from ((*path, container["name"], field) for container in value for field in container if field != "name")


def _asks_for(change: Object, name: str) -> bool:
    return any(path[-1] == name for path in _paths(change["spec"]))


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
