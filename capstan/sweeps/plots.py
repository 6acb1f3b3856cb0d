"""Reads the plots that a sweep is asked for. A file, the flags and Python all state them in the same form."""

import math
import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from capstan.report.sweep.chart import MAX_PANELS
from capstan.report.sweep.plot_spec import (
    CCDF,
    DISTRIBUTIONS,
    KINDS,
    PERCENTILES,
    USUAL_PERCENTILES,
    PlotSpec,
    Published,
    Scale,
)
from capstan.report.sweep.ruler import conversion
from capstan.scenario.varied import Field
from capstan.scenario.yaml_source import YamlPart, suggest
from cluster.base.errors import UsageError

MAX_PLOTS, MAX_LINES, MAX_WORDS, MAX_TEXT, MAX_PUBLISHED = 20, 20, 40, 300, 1000
"""Beyond these a plot cannot be read. `MAX_WORDS` limits the values of a horizontal axis that are no numbers."""
_PLOT = ("name", "kind", "measure", "title", "variants", "panels", "percentiles", "x", "y", "published")
_SCALE = ("title", "unit", "log", "min", "max")
_PUBLISHED = ("source", "variant", "curve", "mean", "median", "min", "max")
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,79}")
PERCENTILE = re.compile(r"p(\d\d?(\.\d{1,4})?)", re.ASCII)
_FEWER = "choose some with `variants`, or give a field `panels`"


def problem(part: YamlPart, text: str, remedy: str) -> UsageError:
    """Returns an error at this part. What comes from a flag has no line, and its path would mean nothing."""
    has_path = part.path and not part.file.startswith("--")
    return UsageError(f"{part.path}: {text}" if has_path else text, place=part.place, remedy=remedy)


def mapping_of(part: YamlPart, known: Collection[str], required: Sequence[str] = ()) -> dict[str, YamlPart]:
    """Returns the fields of a mapping. Raises UsageError for an unknown or a missing one."""
    if not part.is_mapping:
        raise problem(part, f"{part.describe_type()} where a mapping is meant", f"its fields are {', '.join(known)}")
    given = part.fields()
    for key, item in given.items():
        if key not in known:
            raise problem(item, f"unknown field {key!r}", suggest(key, known))
    for key in required:
        if key not in given:
            raise problem(part, f"the field {key!r} is missing", "add it")
    return given


def text_of(part: YamlPart | None) -> str:
    """Returns "" for a field that is not given. Raises UsageError for one that is no text."""
    if part is None:
        return ""
    if not part.text or not part.text.strip():
        raise problem(part, f"{part.describe_type()} where a text is meant", "write one, in quotes if it has signs")
    if len(part.text) > MAX_TEXT:
        raise problem(part, f"{len(part.text)} characters are too many", f"at most {MAX_TEXT}")
    return part.text


def list_of(part: YamlPart | None, most: int) -> list[YamlPart]:
    """Returns the items of a list, which a single one may stand for. Raises UsageError for none or too many."""
    if part is None:
        return []
    items = part.items() if part.is_list else [part]
    if not 1 <= len(items) <= most:
        raise problem(part, f"{len(items)} items are not possible", f"1 to {most}")
    return items


def _number(part: YamlPart) -> float:
    try:
        number = float(part.text or "")
    except ValueError:
        number = math.nan
    if not abs(number) < 1e100:
        raise problem(part, f"{part.text or part.describe_type()!r} is no number", "write it without a unit")
    return number


def read_plots(parts: Sequence[YamlPart], fields: Sequence[Field]) -> tuple[PlotSpec, ...]:
    """Raises UsageError for the first mistake, with its place and the remedy."""
    if parts[MAX_PLOTS:]:
        raise problem(parts[MAX_PLOTS], f"{len(parts)} plots are too many", f"at most {MAX_PLOTS}")
    plots: dict[str, PlotSpec] = {}
    for part in parts:
        plot = _plot(part, fields)
        if plot.name.lower() in ("plot", *plots):  # some file systems ignore the case
            raise problem(part, f"another plot is written to {plot.name}.svg", "give each plot a `name` of its own")
        plots[plot.name.lower()] = plot
    return tuple(plots.values())


def _plot(part: YamlPart, fields: Sequence[Field]) -> PlotSpec:
    given = {"kind": part} if part.text else mapping_of(part, _PLOT, ["kind"])
    kind = text_of(given["kind"])
    if kind not in KINDS:
        raise problem(given["kind"], f"there is no plot {kind!r}", suggest(kind, KINDS))
    name = text_of(given.get("name")) or kind
    if not _NAME.fullmatch(name):
        raise problem(given["name"], f"{name!r} cannot name a file", "use letters, digits, dots and hyphens")
    of_x, of_y = (_SCALE, _SCALE) if kind in DISTRIBUTIONS else ((*_SCALE, "field", "measure"), (*_SCALE, "shared"))
    x = mapping_of(given["x"], of_x) if "x" in given else {}
    y = mapping_of(given["y"], of_y) if "y" in given else {}
    across, panels = _roles(kind, x.get("field"), given.get("panels"), fields)
    plot = PlotSpec(
        name,
        kind,
        _shown(given.get("variants"), fields),
        across,
        panels,
        text_of(given.get("measure")),
        text_of(given.get("title")),
        _scale(x),
        _scale(y),
        _percentiles(kind, given.get("percentiles")),
        x_measure=text_of(x.get("measure")),
    )
    _check_x(plot, x, fields)
    _check_y(plot, y)
    _check_room(plot, part, fields)
    entries = list_of(given.get("published"), MAX_PUBLISHED)
    if entries and (not plot.measure or _is_pattern(plot.measure)):
        raise problem(given["published"], "published values are of one measure", "give the plot its name as `measure`")
    return replace(plot, published=tuple(_published(entry, plot, fields) for entry in entries))


def _is_pattern(measure: str) -> bool:
    return any(sign in measure for sign in "*?[")


def _switch(given: Mapping[str, YamlPart], key: str, *, default: bool) -> bool:
    if key not in given:
        return default
    word = text_of(given[key]).lower()
    if word not in ("true", "false"):
        raise problem(given[key], f"{word!r} is neither true nor false", f"write `{key}: {str(not default).lower()}`")
    return word == "true"


def _scale(given: Mapping[str, YamlPart]) -> Scale:
    is_logarithmic = _switch(given, "log", default=False)
    limits = {key: _number(given[key]) for key in ("min", "max") if key in given}
    for key, limit in limits.items():
        if is_logarithmic and limit <= 0:
            raise problem(given[key], f"a logarithmic axis cannot end at {limit:g}", "take a number above 0")
    if limits.get("min", -math.inf) >= limits.get("max", math.inf):
        raise problem(given["max"], "the axis would end before it begins", "take a `max` above the `min`")
    title, unit = text_of(given.get("title")), text_of(given.get("unit"))
    is_shared = _switch(given, "shared", default=True)
    return Scale(title, unit, is_logarithmic, limits.get("min"), limits.get("max"), is_shared)


def titled(fields: Sequence[Field], titles: YamlPart | None) -> tuple[Field, ...]:
    """Returns the fields with the titles of this mapping. Raises UsageError for a field that is not varied."""
    if titles is None:
        return tuple(fields)
    if not fields:
        raise problem(titles, "the sweep varies no field that could have a title", "leave it out")
    given = mapping_of(titles, [field.path for field in fields])
    return tuple(replace(field, title=text_of(given.get(field.path)) or field.title) for field in fields)


def _percentiles(kind: str, part: YamlPart | None) -> tuple[float, ...]:
    if part is None:
        return USUAL_PERCENTILES if kind == PERCENTILES else ()
    if kind != PERCENTILES:
        raise problem(part, f"a plot of the kind {kind} has no percentiles", f"take the kind {PERCENTILES}")
    found = set()
    for item in list_of(part, MAX_LINES):
        if not PERCENTILE.fullmatch(f"p{item.text}"):
            raise problem(item, f"{item.text!r} is no percentile", "a number below 100, such as 50 or 99.9")
        found.add(_number(item))
    return tuple(sorted(found))


def _field_named(part: YamlPart, fields: Sequence[Field]) -> int:
    name, names = text_of(part), [field.path for field in fields]
    if name not in names:
        raise problem(part, f"the sweep varies no field {name!r}", suggest(name, names) if names else "leave it out")
    return names.index(name)


def _roles(
    kind: str, across_part: YamlPart | None, panels_part: YamlPart | None, fields: Sequence[Field]
) -> tuple[int | None, int | None]:
    """Returns the field of the horizontal axis and that of the panels. Without a word, those are the first and the
    last of three."""
    across = None if across_part is None else _field_named(across_part, fields)
    panels = None if panels_part is None else _field_named(panels_part, fields)
    if panels_part is not None and across == panels:
        raise problem(panels_part, "this field is on the x axis already", "name another one")
    free = [index for index in range(len(fields)) if index not in (across, panels)]
    if across is None and kind not in DISTRIBUTIONS and free:
        across = free.pop(0)
    if panels is None and len(fields) == 3:
        panels = free[-1]
    return across, panels


def _value_named(part: YamlPart, fields: Sequence[Field]) -> tuple[int, int]:
    """Returns the field and the value that a word means, which is a variant's name, a value, or FIELD=VALUE."""
    word, found, whole_names = text_of(part), [], []
    for index, field in enumerate(fields):
        for value, label in enumerate(field.labels):
            if word in (label, f"{field.path}={label}"):
                found.append((index, value))
                whole_names.append(f"{field.path}={label}")
    if not found:
        labels = [label for field in fields for label in field.labels]
        raise problem(part, f"there is no variant {word!r}", suggest(word, labels) if labels else "leave it out")
    if len(found) > 1:
        raise problem(part, f"several fields have the value {word!r}", f"write {' or '.join(whole_names)}")
    return found[0]


def _shown(part: YamlPart | None, fields: Sequence[Field]) -> tuple[tuple[int, ...], ...]:
    """Returns the values to draw of each field. A field of which none is named keeps them all."""
    chosen: list[dict[int, None]] = [{} for _ in fields]
    for item in list_of(part, MAX_PUBLISHED):
        index, value = _value_named(item, fields)
        chosen[index][value] = None
    return tuple(tuple(values or range(len(field.labels))) for values, field in zip(chosen, fields, strict=True))


def _has_numbers(plot: PlotSpec, fields: Sequence[Field]) -> bool:
    """Returns whether the horizontal axis has numbers."""
    if plot.is_distribution or plot.x_measure:
        return True
    return plot.across is not None and bool(fields[plot.across].numbers)


def _check_x(plot: PlotSpec, x: Mapping[str, YamlPart], fields: Sequence[Field]) -> None:
    if plot.x_measure:
        if _is_pattern(plot.x_measure):
            raise problem(x["measure"], "the x axis has one measure, and no pattern", "give its whole name")
        if not plot.measure:
            raise problem(x["measure"], "the plot does not say what its y axis has", "give the plot a `measure` too")
    elif not _has_numbers(plot, fields):
        text, remedy = (
            f"the x axis of {plot.name} has no numbers",
            "leave it out, or put a field of numbers on that axis",
        )
        if plot.x.is_logarithmic:
            raise problem(x["log"], f"{text}, so it cannot be logarithmic", remedy)
        for key in ("unit", "min", "max"):
            if key in x:
                raise problem(x[key], f"{text}, so it has no {key}", remedy)
    elif plot.x.unit and plot.across is not None:
        own = fields[plot.across].unit
        if conversion(own, plot.x.unit)[1] != plot.x.unit:
            raise problem(x["unit"], f"{own} cannot be turned into {plot.x.unit}", "take a unit such as ms, % or KiB")


def _check_y(plot: PlotSpec, y: Mapping[str, YamlPart]) -> None:
    if "shared" in y and plot.panels is None:
        raise problem(y["shared"], "no field of this plot has panels", "name one with `panels`, or leave it out")
    if not plot.y.is_shared and "min" in y and "max" in y:
        raise problem(y["shared"], "`min` and `max` give all panels the same scale", "leave out one of the three")
    if not plot.is_distribution:
        return
    if plot.y.unit not in ("", "share", "%"):
        raise problem(y["unit"], "the y axis of a distribution is a share of the runs", 'write "%", or leave it out')
    whole, _ = conversion("share", plot.y.unit)
    text, remedy = f"a distribution lies between 0 and {whole:g}", "give the limit in the unit of the axis"
    if plot.y.least is not None and not 0 <= plot.y.least < whole:
        raise problem(y["min"], text, remedy)
    if plot.y.greatest is not None and not 0 < plot.y.greatest <= whole:
        raise problem(y["max"], text, remedy)


def _check_room(plot: PlotSpec, part: YamlPart, fields: Sequence[Field]) -> None:
    lines = math.prod(len(plot.shown[index]) for index in plot.line_fields) * max(1, len(plot.percentiles))
    if lines > MAX_LINES:
        raise problem(part, f"{lines} lines are too many for one plot", f"at most {MAX_LINES}: {_FEWER}")
    if plot.panels is not None and len(plot.shown[plot.panels]) > MAX_PANELS:
        raise problem(part, f"{len(plot.shown[plot.panels])} panels are too many", f"at most {MAX_PANELS}")
    if plot.across is not None and not _has_numbers(plot, fields) and len(plot.shown[plot.across]) > MAX_WORDS:
        raise problem(part, "the x axis has no room for so many names", f"at most {MAX_WORDS}: {_FEWER}")


def _published(part: YamlPart, plot: PlotSpec, fields: Sequence[Field]) -> Published:
    percentiles = [key for key in part.fields() if PERCENTILE.fullmatch(key)]
    given = mapping_of(part, dict.fromkeys((*_PUBLISHED, "p99", *percentiles)), ["source"])
    statistics = {key: _number(item) for key, item in given.items() if key not in ("source", "variant", "curve")}
    curve = tuple(_pair(item) for item in list_of(given.get("curve"), MAX_PUBLISHED))
    if bool(curve) == bool(statistics):
        remedy = "give it figures such as `median` and `p99`, or a `curve`"
        raise problem(part, "an entry has either figures or a curve", remedy)
    if curve and not _has_numbers(plot, fields):
        raise problem(given["curve"], "a curve needs numbers on the x axis", "give the figures of each variant")
    if statistics and plot.x_measure:
        remedy = "give a `curve`, which may have a single point"
        raise problem(part, "a figure alone has no place between two measures", remedy)
    whole, _ = conversion("share", plot.y.unit)
    if plot.is_distribution and not all(0 <= share <= whole for _, share in curve):
        raise problem(given["curve"], f"a distribution lies between 0 and {whole:g}", "give [value, share] pairs")
    at = _published_at(part, plot, fields, plot.across if curve else None)
    if not plot.x_measure:  # a line through two measures may turn back, so its points keep their order
        direction = -1 if plot.kind == CCDF else 1  # in which a step at one value is taken
        curve = tuple(sorted(curve, key=lambda pair: (pair[0], direction * pair[1])))
    return Published(text_of(given["source"]), at, statistics, curve)


def _pair(part: YamlPart) -> tuple[float, float]:
    if len(part.items()) != 2:
        raise problem(part, "a point of a curve has two numbers", "such as curve: [[100, 0.1], [200, 0.9]]")
    x, y = map(_number, part.items())
    return x, y


def _published_at(part: YamlPart, plot: PlotSpec, fields: Sequence[Field], along: int | None) -> dict[int, int]:
    """Returns the value of each field to which an entry belongs. A curve runs `along` one field."""
    at: dict[int, int] = {}
    for item in list_of(part.fields().get("variant"), len(fields) or 1):
        index, value = _value_named(item, fields)
        if value not in plot.shown[index]:
            raise problem(item, f"the plot does not show {item.text!r}", "add it to the plot's `variants`")
        if index in at or index == along:
            raise problem(item, f"{fields[index].path} has its value already", "leave this one out")
        at[index] = value
    for index, values in enumerate(plot.shown):
        if index in at or index == along:
            continue
        if len(values) > 1:
            example = fields[index].labels[values[0]]
            remedy = f"name one value of each field in `variant`, such as {example!r}"
            raise problem(part, f"it does not say to which value of {fields[index].path} it belongs", remedy)
        at[index] = values[0]
    return at
