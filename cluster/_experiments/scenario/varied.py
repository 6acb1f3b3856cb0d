"""The fields that a sweep varies, and the scenario for each combination of their values."""

from __future__ import annotations

import difflib
import numbers
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from itertools import combinations, islice, product
from pathlib import PurePath
from typing import Any

import yaml

from cluster._base import units
from cluster._base.errors import UsageError
from cluster._experiments.scenario import paths, reader, writer, yaml_source
from cluster._experiments.scenario.federation import all_objects
from cluster._experiments.scenario.model import Scenario
from cluster._experiments.scenario.parse_context import CheckSchemas
from cluster._experiments.scenario.paths import Keys
from cluster._experiments.scenario.yaml_source import FileError, YamlPart
from cluster._kubernetes.api.field_errors import ROOT, ShapeErrors
from cluster._kubernetes.api.kinds import KINDS
from cluster._kubernetes.api.schema import REGISTRY

MAX_FIELDS, MAX_VARIANTS = 2, 400
"""A plot has one axis and its lines. Each variant is read and validated before the first run, which takes time."""
OPTION = "--vary"
_EXAMPLE = "such as cluster.workers=2,3,5"
_NUMBER = re.compile(r"-?\d{1,15}(\.\d+)?([eE][+-]?\d{1,2})?", re.ASCII)
_RANGE = re.compile(r"\d\w*\.\.\.?\d")
_QUANTITY = re.compile(r"[+-]?[\d.]+[A-Za-z%]*")
_UNKNOWN_KEY = "no-field-has-this-name"


@dataclass(frozen=True, slots=True)
class VariedField:
    path: str
    values: tuple[YamlPart, ...]

    @property
    def labels(self) -> tuple[str, ...]:
        """The values as they were written."""
        return tuple(map(_label, self.values))

    @property
    def numbers(self) -> tuple[float, ...]:
        """The values as numbers, seconds, shares or bytes. It is empty unless all of them are of one such kind."""
        labels = self.labels
        if all(map(_NUMBER.fullmatch, labels)):
            return tuple(int(label) if label.lstrip("-").isdecimal() else float(label) for label in labels)
        if all(_NUMBER.fullmatch(label.removesuffix("m")) for label in labels):
            return ()  # 500m may be minutes, or thousandths of a core
        parsers: tuple[Callable[[str], float], ...] = (units.parse_duration, units.parse_share, units.parse_size)
        for parse in parsers:
            with suppress(UsageError):
                return tuple(map(parse, labels))
        return ()


@dataclass(frozen=True, slots=True)
class VariedScenario:
    """The scenario with one value of each field. `point` has the indexes of these values."""

    point: tuple[int, ...]
    scenario: Scenario


def _label(value: YamlPart) -> str:
    if value.text is not None:
        return value.text
    return str(yaml.safe_dump(value.data(), default_flow_style=True, sort_keys=False, width=10**6)).strip()


# ── the fields ───────────────────────────────────────────────────────────────────────────────────────────────


def parse_field(text: str) -> VariedField:
    """Reads PATH=VALUE,VALUE. The values are YAML, so one with a comma needs quotes or brackets."""
    path, _, values = text.partition("=")
    if _RANGE.search(values):
        raise UsageError(f"{values!r} looks like a range", place=OPTION, remedy=f"list the values, {_EXAMPLE}")
    try:
        items = yaml_source.compose(f"[{values}]", OPTION).items()
    except UsageError:
        remedy = "write each as in the file, with commas between them, and put one with special signs in quotes"
        raise UsageError(f"the values of {path} cannot be read", place=OPTION, remedy=remedy) from None
    for item in items:
        _refuse_missing_commas(item.text or "", values)
    return _checked(VariedField(path.strip(), tuple(items)))


def _refuse_missing_commas(value: str, typed: str) -> None:
    """Refuses `1s 500ms`, which a scenario would take for one duration. In quotes it is one value."""
    if f'"{value}"' in typed or f"'{value}'" in typed:
        return
    words = value.split()
    if len(words) > 1 and all(map(_QUANTITY.fullmatch, words)):
        remedy = f"put commas between the values, as in {','.join(words)}, or quotes around a single one"
        raise UsageError(f"{value!r} looks like several values", place=OPTION, remedy=remedy)


def field_of(path: str, values: Iterable[Any]) -> VariedField:
    """Takes the values from Python."""
    if not isinstance(path, str) or not isinstance(values, Iterable) or isinstance(values, str | bytes | Mapping):
        remedy = 'such as {"cluster.workers": [2, 3, 5]}'
        raise UsageError(f"{path!r} needs a list of values", place=OPTION, remedy=remedy)
    some = islice(values, MAX_VARIANTS + 1)  # a range may be endless
    return _checked(VariedField(path, tuple(yaml_source.of_data(_plain(value), OPTION) for value in some)))


def _plain(value: Any) -> Any:
    """Returns a value with the types of YAML alone. The numbers of numpy have types of their own."""
    if value is None or isinstance(value, bool):
        return value
    if isinstance(value, str | PurePath):
        return str(value)
    if isinstance(value, numbers.Real):
        return int(value) if isinstance(value, numbers.Integral) else float(value)
    if isinstance(value, Mapping):
        return {str(key): _plain(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return list(map(_plain, value))
    raise UsageError(f"{value!r} cannot stand in a scenario", place=OPTION, remedy="numbers, texts, lists or dicts")


def _checked(field: VariedField) -> VariedField:
    if not field.values:
        raise UsageError(f"{field.path!r} has no values", place=OPTION, remedy=_EXAMPLE)
    if len(field.values) > MAX_VARIANTS:
        raise UsageError(f"{field.path} has too many values", place=OPTION, remedy=f"at most {MAX_VARIANTS}")
    if field.path == "seed":
        raise UsageError("the seed is no field to vary", place=OPTION, remedy="use --seeds")
    seen: set[object] = set()
    for value, label in zip(field.numbers or field.labels, field.labels, strict=True):
        if value in seen:
            raise UsageError(f"{field.path} has the value {label} twice", place=OPTION, remedy="name each value once")
        seen.add(value)
    return field


# ── the scenarios ────────────────────────────────────────────────────────────────────────────────────────────


def scenarios(
    base: Scenario, fields: Sequence[VariedField], known: CheckSchemas, validate: Callable[[Scenario], None]
) -> list[VariedScenario]:
    """Returns a scenario for each combination of values, whose text can be run from any folder.

    Raises UsageError for a path that is wrong, and with the values of the first one that `validate` or the reader
    refuses."""
    root = _document(base, fields)
    places = _places(root, fields)
    earlier_mistakes = _mistakes_in_objects(base)
    found = []
    for point in product(*(range(len(field.values)) for field in fields)):
        changed, settings = root, []
        for field, keys, index in zip(fields, places, point, strict=True):
            changed = paths.with_value(changed, keys, field.values[index].node)
            settings.append(f"{field.path}={_label(field.values[index])}")
        with _blaming(" ".join(settings)):
            scenario = _read(changed, base, known)
            if new := sorted(_mistakes_in_objects(scenario) - earlier_mistakes):
                raise UsageError(new[0])
            validate(scenario)
        found.append(VariedScenario(point, scenario))
    for field, keys in zip(fields, places, strict=True):
        _refuse_near_miss(root, field, keys, lambda probe: _read(probe, base, known))
    return found


def _mistakes_in_objects(scenario: Scenario) -> set[str]:
    """Returns the unknown fields and the values of a wrong type, which the reader leaves to a run's apiserver."""
    found = set()
    for obj in all_objects(scenario.shape):
        kind, errors = KINDS.get(obj["kind"]), ShapeErrors()
        if kind is not None and kind.api_version == obj.get("apiVersion"):
            REGISTRY.struct(kind.kind).check(obj, ROOT, errors)
        found |= {f"{obj['kind']} {obj['metadata']['name']}: {error}" for error in errors.found}
    return found


@contextmanager
def _blaming(setting: str) -> Iterator[None]:
    """Gives an error the option as its place. The lines of a variant's text are not those of the user's file."""
    try:
        yield
    except UsageError as error:
        first = error.problems[0] if isinstance(error, FileError) else error
        raise UsageError(first.args[0], place=f"{OPTION} {setting}", remedy=first.remedy) from None


def _read(root: YamlPart, base: Scenario, known: CheckSchemas) -> Scenario:
    text = yaml.serialize(root.node, allow_unicode=True, width=10**6)
    return replace(reader.read(text, base.name, base.folder or None, known), own_images=base.own_images)


def _document(base: Scenario, fields: Sequence[VariedField]) -> YamlPart:
    """Returns the file to change. A section that a path cannot enter, as when it only names a manifest, is replaced
    by the form in which Capstan writes it."""
    written = paths.long_form(yaml_source.compose(writer.dump(base), base.place))
    given = yaml_source.compose_all(base.text, base.place)
    is_ours = len(given) == 1 and "capstan" in given[0].fields()
    root = paths.long_form(given[0]) if is_ours else written
    for field in fields:
        with _blaming(field.path):
            words = paths.words_of(field.path)
        try:
            paths.locate(root, words)
        except UsageError:
            section = words[:2] if words[0] == "cluster" else words[:1]
            part, absent = paths.stated_part(written, section)
            root = root if absent else paths.with_value(root, section, part.node)
    root = paths.with_value(root, ("name",), base.name)
    return paths.with_value(root, ("folder",), base.folder) if base.folder else root


def _places(root: YamlPart, fields: Sequence[VariedField]) -> list[Keys]:
    places = []
    for field in fields:
        with _blaming(field.path):
            places.append(paths.locate(root, paths.words_of(field.path)))
    for one, other in combinations(places, 2):
        if one[: len(other)] == other[: len(one)]:
            text = f"{' and '.join(field.path for field in fields)} set the same field"
            raise UsageError(text, place=OPTION, remedy="give all its values in one list")
    return places


def _refuse_near_miss(root: YamlPart, field: VariedField, keys: Keys, read: Callable[[YamlPart], Scenario]) -> None:
    """Refuses a new key that resembles one of the file's, where any key is accepted, as in `env`."""
    part, absent = paths.stated_part(root, keys)
    near = difflib.get_close_matches(str(absent[0]), part.fields(), n=1, cutoff=0.8) if absent else []
    if not near:
        return
    probe = (*keys[: -len(absent)], _UNKNOWN_KEY, *absent[1:])
    try:
        read(paths.with_value(root, probe, field.values[0].node))
    except UsageError:
        return  # the reader knows the keys of this mapping, and has accepted the new one
    remedy = f"did you mean {near[0]!r}? If not, write the new field into the file first"
    raise UsageError(f"{part.path} has no field {absent[0]!r}", place=f"{OPTION} {field.path}", remedy=remedy)
