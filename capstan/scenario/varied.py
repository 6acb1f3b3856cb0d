"""The fields that a sweep varies, and the scenario for each combination of their values."""

import difflib
import numbers
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from itertools import islice, product
from pathlib import PurePath
from typing import Any

import yaml

from capstan.federation.scenario.members import all_objects
from capstan.scenario import paths, reader, writer, yaml_source
from capstan.scenario.model import Scenario
from capstan.scenario.parse_context import CheckSchemas
from capstan.scenario.paths import Keys
from capstan.scenario.workloads.program_files import with_programs
from capstan.scenario.yaml_source import FileError, YamlPart
from cluster.api.kinds import KINDS
from cluster.api.schemas.schema import REGISTRY
from cluster.api.validation.field_errors import ROOT, ShapeErrors
from cluster.base import units
from cluster.base.errors import UsageError

MAX_FIELDS, MAX_VARIANTS = 3, 400
"""A plot has an axis, lines and panels. Each variant is read and validated before the first run, which takes time."""
OPTION = "--vary"
_EXAMPLE = "such as cluster.workers=2,3,5"
_NUMBER = re.compile(r"-?\d{1,15}(\.\d+)?([eE][+-]?\d{1,2})?", re.ASCII)
_COUNTING = re.compile(r"-?[\d.]*\d\.\.\.?\d[\d.]*")
"""A range without units, such as 1..5, is taken for an attempt to list values. Only times can be ranges."""
_QUANTITY = re.compile(r"[+-]?[\d.]+[A-Za-z%]*")
_UNKNOWN_KEY = "no-field-has-this-name"


@dataclass(frozen=True, slots=True)
class VariedField:
    path: str
    values: tuple[YamlPart, ...]
    title: str = ""
    """What plots call the field in place of its path."""

    @property
    def labels(self) -> tuple[str, ...]:
        """The values as they were written."""
        return tuple(map(_label, self.values))

    @property
    def numbers(self) -> tuple[float, ...]:
        """The values as numbers, seconds, shares or bytes. It is empty unless all of them are of one such kind."""
        return _quantities(self.labels)[0]

    @property
    def unit(self) -> str:
        """The unit of `numbers`, which is "seconds", "share", "bytes" or ""."""
        return _quantities(self.labels)[1]


@dataclass(frozen=True, slots=True)
class NamedVariant:
    """Values for several paths under one name. They are set in `scenario`, or else in the sweep's own."""

    name: str
    settings: Mapping[str, YamlPart]
    part: YamlPart
    """The variant as it was written, for the place of an error."""
    scenario: Scenario | None = None


@dataclass(frozen=True, slots=True)
class NamedVariants:
    """A field of a sweep whose values are named variants. `path` is only its name."""

    path: str
    variants: tuple[NamedVariant, ...]
    numbers: tuple[float, ...] = ()
    unit: str = ""
    title: str = ""

    @property
    def labels(self) -> tuple[str, ...]:
        return tuple(variant.name for variant in self.variants)


Field = VariedField | NamedVariants


def _without_float_error(number: float) -> float:
    """Returns 1.015 for the 1.0150000000000001 that 1015 times 0.001 gives."""
    return float(f"{number:.15g}") if isinstance(number, float) else number


def _quantities(labels: Sequence[str]) -> tuple[tuple[float, ...], str]:
    if all(map(_NUMBER.fullmatch, labels)):
        return tuple(int(label) if label.lstrip("-").isdecimal() else float(label) for label in labels), ""
    if all(_NUMBER.fullmatch(label.removesuffix("m")) for label in labels):
        return (), ""  # 500m may be minutes, or thousandths of a core
    parsers: dict[str, Callable[[str], float]] = {
        "seconds": units.parse_duration,
        "share": units.parse_share,
        "bytes": units.parse_size,
    }
    for unit, parse in parsers.items():
        with suppress(UsageError):
            return tuple(_without_float_error(parse(label)) for label in labels), unit
    return (), ""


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
    try:
        items = yaml_source.compose(f"[{values}]", OPTION).items()
    except UsageError:
        remedy = "write each as in the file, with commas between them, and put one with special signs in quotes"
        raise UsageError(f"the values of {path} cannot be read", place=OPTION, remedy=remedy) from None
    for item in items:
        if _COUNTING.fullmatch(item.text or "") and not path.strip().endswith((".at", ".after")):
            raise UsageError(f"{item.text!r} looks like a range", place=OPTION, remedy=f"list the values, {_EXAMPLE}")
        _refuse_missing_commas(item.text or "", values)
    return checked(VariedField(path.strip(), tuple(items)))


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
    return checked(VariedField(path, tuple(part_of(value, OPTION) for value in some)))


def part_of(value: Any, place: str) -> YamlPart:
    """Returns a value from Python as if a file had it."""
    try:
        return yaml_source.of_data(_plain(value), place)
    except UsageError as error:
        raise UsageError(error.args[0], place=place, remedy=error.remedy) from None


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
    raise UsageError(f"{value!r} cannot stand in a scenario", remedy="numbers, texts, lists or dicts")


def checked(field: VariedField) -> VariedField:
    """Returns the field. Raises UsageError if it has no values, too many, or one of them twice."""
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


@dataclass(frozen=True, slots=True)
class _Setting:
    """One value for one path. `variant` is the name of the variant that has it, or "" for a varied field's value."""

    path: str
    value: YamlPart
    variant: str = ""

    @property
    def place(self) -> str:
        return f"{OPTION} {self.path}" if self.value.file == OPTION else self.value.place


def scenarios(
    base: Scenario, fields: Sequence[Field], known: CheckSchemas, validate: Callable[[Scenario], None]
) -> list[VariedScenario]:
    """Returns a scenario for each combination of values, whose text can be run from any folder.

    Raises UsageError for a path that is wrong, and with the values of the first one that `validate` or the reader
    refuses."""
    makers: dict[tuple[int, ...], _Maker] = {}
    found = []
    for point in product(*(range(len(field.labels)) for field in fields)):
        variants, values = [], []
        for field, index in zip(fields, point, strict=True):
            if isinstance(field, NamedVariants):
                variants.append(field.variants[index])
            else:
                values.append(_Setting(field.path, field.values[index]))
        key = tuple(map(id, variants))
        if key not in makers:
            makers[key] = _Maker(base, variants, values, known, validate)
        found.append(VariedScenario(point, makers[key].scenario(values)))
    for maker in makers.values():
        maker.refuse_near_misses()
    return found


class _Maker:
    """Makes the scenarios of one combination of named variants, which differ in the values of the varied fields.

    The variants are set first, so that a path can lead into a timeline that a variant has brought."""

    def __init__(
        self,
        base: Scenario,
        variants: Sequence[NamedVariant],
        values: Sequence[_Setting],
        known: CheckSchemas,
        validate: Callable[[Scenario], None],
    ) -> None:
        self._base, self._variants = _base_of(variants) or base, variants
        self._known, self._validate = known, validate
        self._earlier_mistakes = _mistakes_in_objects(self._base)
        self._named = [_Setting(*pair, variant.name) for variant in variants for pair in variant.settings.items()]
        self._first = [*self._named, *values]
        self._roots = [_document(self._base, self._first)]
        """The file before each setting of a named variant, and after the last."""
        self._keys: list[Keys] = []
        for setting in self._first:
            with _blaming(setting.place):
                keys = paths.locate(self._roots[-1], paths.words_of(setting.path))
            self._refuse_overlap(setting, keys)
            self._keys.append(keys)
            if setting.variant:
                self._roots.append(paths.long_form(paths.with_value(self._roots[-1], keys, setting.value.node)))

    def _refuse_overlap(self, setting: _Setting, keys: Keys) -> None:
        for earlier, its_keys in zip(self._first, self._keys, strict=False):
            if paths.covers(keys, its_keys) or (not earlier.variant and paths.covers(its_keys, keys)):
                whose = f" of the variant {earlier.variant!r}" if earlier.variant else ""
                remedy = "set it in one place" if earlier.variant else "give all its values in one list"
                place = OPTION if setting.place.startswith(OPTION) else setting.place
                text = f"{earlier.path}{whose} and {setting.path} set the same field"
                raise UsageError(text, place=place, remedy=remedy)

    def scenario(self, values: Sequence[_Setting]) -> Scenario:
        roots = list(self._roots)
        for setting, keys in zip(values, self._keys[len(self._named) :], strict=True):
            roots.append(paths.with_value(roots[-1], keys, setting.value.node))
        try:
            return self._valid(roots[-1])
        except UsageError as error:
            first = _first_of(error)
            names = "".join(f"variant {variant.name!r}: " for variant in self._variants)
            raise UsageError(
                names + first.args[0], place=self._blamed(first, roots, values), remedy=first.remedy
            ) from None

    def _valid(self, root: YamlPart) -> Scenario:
        scenario = _read(root, self._base, self._known)
        if new := sorted(_mistakes_in_objects(scenario) - self._earlier_mistakes):
            raise UsageError(new[0])
        self._validate(scenario)
        return scenario

    def _blamed(self, error: UsageError, roots: Sequence[YamlPart], values: Sequence[_Setting]) -> str:
        """Returns the place of the first setting with which the error appears. The lines of a variant's text are not
        those of the user's file."""
        if values and not self._variants and values[0].value.file == OPTION:
            return " ".join((OPTION, *(f"{setting.path}={_label(setting.value)}" for setting in values)))
        places = [self._base.place, *(setting.place for setting in (*self._named, *values))]
        for place, root in zip(places, roots, strict=True):
            try:
                self._valid(root)
            except UsageError as earlier:
                if _first_of(earlier).args == error.args:
                    return place
        return places[-1]

    def refuse_near_misses(self) -> None:
        """Refuses a new key that resembles one of the file's, where any key is accepted, as in `env`."""
        for number, (setting, keys) in enumerate(zip(self._first, self._keys, strict=True)):
            root = self._roots[min(number, len(self._named))]
            part, absent = paths.stated_part(root, keys)
            near = difflib.get_close_matches(str(absent[0]), part.fields(), n=1, cutoff=0.8) if absent else []
            if not near:
                continue
            probe = (*keys[: -len(absent)], _UNKNOWN_KEY, *absent[1:])
            try:
                _read(paths.with_value(root, probe, setting.value.node), self._base, self._known)
            except UsageError:
                continue  # the reader knows the keys of this mapping, and has accepted the new one
            remedy = f"did you mean {near[0]!r}? If not, write the new field into the file first"
            raise UsageError(f"{part.path} has no field {absent[0]!r}", place=setting.place, remedy=remedy)


def _base_of(variants: Sequence[NamedVariant]) -> Scenario | None:
    naming = [variant for variant in variants if variant.scenario is not None]
    if len(naming) > 1:
        text = f"the variants {naming[0].name!r} and {naming[1].name!r} are crossed, and both name a scenario"
        raise UsageError(text, place=naming[1].part.place, remedy="name scenarios in one field only")
    return naming[0].scenario if naming else None


def _mistakes_in_objects(scenario: Scenario) -> set[str]:
    """Returns the unknown fields and the values of a wrong type, which the reader leaves to a run's apiserver."""
    found = set()
    for obj in all_objects(scenario.shape):
        kind, errors = KINDS.get(obj["kind"]), ShapeErrors()
        if kind is not None and kind.api_version == obj.get("apiVersion"):
            REGISTRY.struct(kind.kind).check(obj, ROOT, errors)
        found |= {f"{obj['kind']} {obj['metadata']['name']}: {error}" for error in errors.found}
    return found


def _first_of(error: UsageError) -> UsageError:
    return error.problems[0] if isinstance(error, FileError) else error


@contextmanager
def _blaming(place: str) -> Iterator[None]:
    try:
        yield
    except UsageError as error:
        raise UsageError(error.args[0], place=place, remedy=error.remedy) from None


def _read(root: YamlPart, base: Scenario, known: CheckSchemas) -> Scenario:
    text = yaml.serialize(root.node, allow_unicode=True, width=10**6)
    variant = reader.read(text, base.name, base.folder or None, known, inputs=base.inputs)
    return with_programs(replace(variant, own_images=base.own_images))


def _document(base: Scenario, settings: Sequence[_Setting]) -> YamlPart:
    """Returns the file to change. A section that a path cannot enter, as when it only names a manifest, is replaced
    by the form in which Capstan writes it."""
    written = paths.long_form(yaml_source.compose(writer.dump(base), base.place))
    given = yaml_source.compose_all(base.text, base.place)
    is_ours = len(given) == 1 and "capstan" in given[0].fields()
    root = paths.long_form(given[0]) if is_ours else written
    for setting in settings:
        with _blaming(setting.place):
            words = paths.words_of(setting.path)
        try:
            paths.locate(root, words)
        except UsageError:
            section = words[:2] if words[0] == "cluster" else words[:1]
            part, absent = paths.stated_part(written, section)
            root = root if absent else paths.with_value(root, section, part.node)
    root = paths.with_value(root, ("name",), base.name)
    if base.shape.only != "hosts" and paths.stated_part(root, ("cluster", "profile"))[1]:
        root = paths.with_value(root, ("cluster", "profile"), base.shape.profile)
    return paths.with_value(root, ("folder",), base.folder) if base.folder else root
