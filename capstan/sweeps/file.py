"""Reads a sweep file, which names a scenario, its variants, the seeds and the plots (docs/reference/sweeps.md)."""

import os
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from capstan.campaign import seeds as seed_ranges
from capstan.report.sweep.data import COLUMNS
from capstan.report.sweep.plot_spec import VARIANT
from capstan.runs import runs
from capstan.scenario import varied, yaml_source
from capstan.scenario.model import Scenario
from capstan.scenario.parse_context import SHIPPED
from capstan.scenario.varied import MAX_FIELDS, MAX_VARIANTS, Field, NamedVariant, NamedVariants
from capstan.scenario.yaml_source import YamlPart, suggest
from capstan.sweeps.plots import (
    MAX_PLOTS,
    MAX_TEXT,
    PERCENTILE,
    list_of,
    mapping_of,
    problem,
    text_of,
    titled,
)
from cluster.base.documents.reader import read_text
from cluster.base.errors import UsageError
from cluster.base.files.formats import remedy_for, version_in
from cluster.base.files.listing import matching

FORMAT = 1
SUFFIX = ".sweep.yaml"
"""The shipped sweep files end so, which tells them from the scenarios beside them."""
_FIELDS = ("sweep", "title", "scenario", "seeds", "variants", "vary", "titles", "measures", "plots")


@dataclass(frozen=True, slots=True)
class SweepFile:
    """`file` is that of the `scenario`. The `plots` are read later, since a caller may give others."""

    name: str
    title: str
    scenario: Scenario
    file: str
    seeds: range
    fields: tuple[Field, ...]
    measures: tuple[str, ...]
    plots: tuple[YamlPart, ...]


def shipped() -> dict[str, Path]:
    """Returns the shipped sweep files by their names, such as papers/NAME."""
    return {f"papers/{file.name.removesuffix(SUFFIX)}": file for file in matching(SHIPPED, f"papers/*{SUFFIX}")}


def is_sweep_file(given: str) -> bool:
    """Returns whether this is the name of a shipped sweep, or a file with the field `sweep`."""
    if not os.path.isfile(given):
        return given in shipped()
    with suppress(UsageError):
        fields = yaml_source.compose(read_text(Path(given)), given).fields()
        return "sweep" in fields and "capstan" not in fields
    return False


def load(given: str) -> SweepFile:
    """Reads a file, or the shipped sweep of that name. Raises UsageError for the first mistake."""
    file = Path(given) if os.path.isfile(given) else shipped().get(given)
    if file is None:
        remedy = suggest(given, shipped()) if shipped() else "name a file (docs/reference/sweeps.md)"
        raise UsageError("there is no such sweep file", place=given, remedy=remedy)
    root = yaml_source.compose(read_text(file), given)
    _check_version(root)
    parts = mapping_of(root, _FIELDS, ["scenario"])
    scenario, scenario_file = _scenario(parts["scenario"], file.parent)
    seeds = range(scenario.seed, scenario.seed + 1)
    if "seeds" in parts:
        text = text_of(parts["seeds"])
        try:
            seeds = seed_ranges.parse(text, scenario.seed)
        except UsageError as error:
            raise problem(parts["seeds"], error.args[0], error.remedy) from None
    return SweepFile(
        file.name.removesuffix(SUFFIX).removesuffix(".yaml"),
        text_of(parts.get("title")),
        scenario,
        scenario_file,
        seeds,
        titled(_fields(parts, file.parent), parts.get("titles")),
        tuple(map(text_of, list_of(parts.get("measures"), MAX_VARIANTS))),
        tuple(list_of(parts.get("plots"), MAX_PLOTS)),
    )


def _check_version(root: YamlPart) -> None:
    given = root.fields()
    if "capstan" in given and "sweep" not in given:
        raise problem(root, "this is a scenario, and no sweep file", "give it to `run`, with --vary or --plot")
    if "sweep" not in given:
        raise problem(root, "this is no sweep file", f"one begins with `sweep: {FORMAT}`")
    version = version_in(given["sweep"].text or "")
    if version != FORMAT:
        remedy = remedy_for(version, FORMAT, f"write `sweep: {FORMAT}`")
        raise problem(given["sweep"], f"this Capstan does not read version {version!r}", remedy)


def _scenario(part: YamlPart, folder: Path) -> tuple[Scenario, str]:
    """Loads a file that is named from the sweep file's folder, or a shipped scenario."""
    name = text_of(part)
    if os.path.isfile(folder / name):
        return runs.load_scenario(folder / name)
    if os.path.isfile(name) or name.endswith((".yaml", ".yml", ".json")):
        raise problem(part, f"there is no file {name} in {folder}", "give its path from that folder")
    try:
        return runs.load_scenario(Path(name))
    except UsageError as error:
        raise problem(part, error.args[0], error.remedy) from None


def _fields(parts: Mapping[str, YamlPart], folder: Path) -> tuple[Field, ...]:
    fields: list[Field] = [named_variants(VARIANT, parts["variants"], folder)] if "variants" in parts else []
    if "vary" not in parts:
        return tuple(fields)
    if not parts["vary"].fields():
        raise problem(parts["vary"], "it maps paths to their values", "such as {cluster.workers: [2, 3, 5]}")
    for path, part in parts["vary"].fields().items():
        if len(fields) == MAX_FIELDS:
            raise problem(part, "this field is one too many", f"at most {MAX_FIELDS}, and `variants` is one of them")
        if path == VARIANT and "variants" in parts:
            raise problem(part, "`variants` has this name already", "choose another one")
        fields.append(named_variants(path, part, folder) if part.is_mapping else _values(path, part))
    return tuple(fields)


def _values(path: str, part: YamlPart) -> Field:
    if not part.is_list:
        raise problem(part, f"{part.describe_type()} where a list of values is meant", "such as [2, 3, 5]")
    try:
        return varied.checked(varied.VariedField(path, tuple(part.items())))
    except UsageError as error:
        raise problem(part, error.args[0], "use `seeds`" if path == "seed" else error.remedy) from None


def named_variants(name: str, part: YamlPart, folder: Path) -> NamedVariants:
    """Reads a mapping from the names of variants to their settings. Their scenarios are found from the `folder`."""
    example = "such as {small: {cluster.workers: 2}, large: {cluster.workers: 9}}"
    if not 1 <= len(part.fields()) <= MAX_VARIANTS:
        raise problem(part, f"{name} needs 1 to {MAX_VARIANTS} names, each with its paths and values", example)
    if name in COLUMNS or PERCENTILE.fullmatch(name):
        raise problem(part, f"the tables have a column {name!r} already", "choose another name")
    variants = []
    for label, item in part.fields().items():
        if not label.strip() or len(label) > MAX_TEXT:
            raise problem(item, "a variant needs a name", f"give it one of at most {MAX_TEXT} characters")
        if not item.is_mapping and not item.is_null:
            raise problem(item, f"{item.describe_type()} where paths and their values are meant", example)
        settings = item.fields()
        if "seed" in settings:
            raise problem(settings["seed"], "all variants run under the same seeds", "use `seeds`")
        scenario = _scenario(settings.pop("scenario"), folder)[0] if "scenario" in settings else None
        variants.append(NamedVariant(label, settings, item, scenario))
    return NamedVariants(name, tuple(variants))
