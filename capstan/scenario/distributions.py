"""A distribution of times as a scenario file states it, and back.

    5ms        1ms..3ms        {distribution: pareto, least: 1ms, alpha: 1.5}        {samples: ping.txt, unit: ms}

A list of mappings, each with its `share`, is a mixture.
"""

import math
import re
from collections.abc import Mapping
from dataclasses import replace
from decimal import Decimal
from pathlib import Path
from typing import Any

from capstan.scenario import ranges
from capstan.scenario.actions import LONGEST
from capstan.scenario.yaml_source import YamlPart, suggest
from cluster.base import units
from cluster.base.distributions import Distribution, constant, uniform
from cluster.base.documents import encoding
from cluster.base.errors import UsageError
from cluster.base.files.inputs import Inputs

MOST_SAMPLES, MOST_PARTS = 10_000, 20
_MOST_BYTES = 100 * MOST_SAMPLES
_LEAST_ALPHA, _MOST_ALPHA = 0.1, 1000.0
_BOUNDS = ("least", "most")
_PARAMETERS: Mapping[str, tuple[tuple[str, ...], tuple[str, ...]]] = {
    "constant": (("mean",), ()),
    "uniform": (_BOUNDS, ()),
    "normal": (("mean", "deviation"), _BOUNDS),
    "exponential": (("mean",), _BOUNDS),
    "lognormal": (("mean", "deviation"), _BOUNDS),
    "pareto": (("least", "alpha"), ("most",)),
    "samples": (("samples",), ("unit",)),
}
"""Maps each name to the parameters that it needs, and to those that it may have."""
_WITH_EXPONENT = re.compile(r"\A\d+(\.\d*)?[eE][+-]?\d{1,3}(?!\d)", re.ASCII)
_EXAMPLES = "such as 5ms, 1ms..3ms or {distribution: exponential, mean: 5ms}"


def read(part: YamlPart, folder: Path | None, inputs: Inputs) -> Distribution:
    """Raises UsageError. A file of samples is looked for in the `folder`."""
    if part.is_list:
        return _mixture(part.items(), folder, inputs)
    if part.is_mapping:
        return _named(part.fields(), folder, inputs)
    if not part.text:
        raise UsageError("a time is missing", remedy=_EXAMPLES)
    if ranges.SEPARATOR not in part.text:
        return constant(_seconds(part.text))
    found = ranges.parse_range(part.text)
    return uniform(found.start, _limited(float(found)))


def _seconds(text: str | None) -> float:
    return _limited(units.parse_duration(text or ""))


def _limited(seconds: float) -> float:
    if seconds > LONGEST:
        raise UsageError("this time is over the limit", remedy=f"at most {units.format_duration(LONGEST)}")
    return seconds


def _mixture(items: list[YamlPart], folder: Path | None, inputs: Inputs) -> Distribution:
    if not 1 <= len(items) <= MOST_PARTS or not all(item.is_mapping and "share" in item.fields() for item in items):
        remedy = f"up to {MOST_PARTS} mappings that each have a `share`; measured times are written {{samples: [...]}}"
        raise UsageError("a list is a mixture of distributions", remedy=remedy)
    parts = []
    for given in (dict(item.fields()) for item in items):
        share = units.parse_share(given.pop("share").text or "")
        parts.append(replace(_named(given, folder, inputs), share=share))
    total = sum(each.share for each in parts)
    if not math.isclose(total, 1, abs_tol=1e-3):
        raise UsageError(f"the shares add up to {100 * total:g}%", remedy="they have to add up to 100%")
    return Distribution("mixture", parts=tuple(parts))


def _named(given: Mapping[str, YamlPart], folder: Path | None, inputs: Inputs) -> Distribution:
    name = _name_in(given)
    if name == "samples":
        return Distribution(name, samples=_samples(given["samples"], _unit_in(given), folder, inputs))
    values = {key: _seconds(given[key].text) for key in ("mean", "deviation", *_BOUNDS) if key in given}
    found = replace(Distribution(name), **values)  # type: ignore[arg-type]
    if found.least > found.most:
        raise UsageError("`least` is more than `most`", remedy="swap them")
    if "mean" in given and not found.least <= found.mean <= found.most:
        raise UsageError("`mean` does not lie between `least` and `most`", remedy="it is the mean of the whole time")
    if name != "pareto":
        return found
    if not found.least:
        raise UsageError("a Pareto distribution cannot begin at 0", remedy="such as least: 1ms")
    return replace(found, alpha=_alpha(given["alpha"].text or ""))


def _name_in(given: Mapping[str, YamlPart]) -> str:
    """Returns the name of the distribution, once it has just the parameters that this name takes."""
    if "distribution" not in given and "samples" not in given:
        raise UsageError("'distribution' is missing", remedy=_EXAMPLES)
    name = (given["distribution"].text or "") if "distribution" in given else "samples"
    if name not in _PARAMETERS:
        raise UsageError(f"unknown distribution {name!r:.60}", remedy=suggest(name, _PARAMETERS))
    needed, optional = _PARAMETERS[name]
    remedy = f"it needs {' and '.join(needed)}" + (f", and may have {' and '.join(optional)}" if optional else "")
    for key in given:
        if key not in ("distribution", *needed, *optional):
            raise UsageError(f"the distribution {name} has no {key!r:.60}", remedy=remedy)
    for key in needed:
        if key not in given:
            raise UsageError(f"the distribution {name} lacks {key!r}", remedy=remedy)
    return name


def _alpha(text: str) -> float:
    if not units.is_bare_number(text) or not _LEAST_ALPHA <= float(text) <= _MOST_ALPHA:
        remedy = f"a number from {_LEAST_ALPHA:g} to {_MOST_ALPHA:g}; the smaller it is, the heavier is the tail"
        raise UsageError(f"alpha cannot be {text!r:.60}", remedy=remedy)
    return float(text)


def _unit_in(given: Mapping[str, YamlPart]) -> str:
    unit = (given["unit"].text or "") if "unit" in given else ""
    if "unit" in given and unit not in units.SECONDS:
        raise UsageError(f"unknown unit {unit!r:.60}", remedy="us, ms or s")
    return unit


def _samples(part: YamlPart, unit: str, folder: Path | None, inputs: Inputs) -> tuple[float, ...]:
    if part.is_list:
        placed = [(item.place, item.text or "") for item in part.items()]
    else:
        placed = _lines_of((folder or Path()) / (part.text or ""), inputs)
    if not 1 <= len(placed) <= MOST_SAMPLES:
        raise UsageError(f"there are {len(placed):,} samples", remedy=f"give 1 to {MOST_SAMPLES:,}")
    return tuple(_sample(text, unit, place) for place, text in placed)


def _lines_of(file: Path, inputs: Inputs) -> list[tuple[str, str]]:
    """Returns the place and the text of each line that is neither empty nor a comment."""
    try:
        data = inputs.document(file, _MOST_BYTES)
    except OSError as error:
        raise UsageError(str(error.strerror), place=str(file), remedy="make it readable") from None
    if data is None:
        raise UsageError(f"there is no file {str(file)!r}", remedy="name one with a time on each line, or write a list")
    if len(data) > _MOST_BYTES:
        raise UsageError("this file is too large", place=str(file), remedy=f"keep at most {MOST_SAMPLES:,} samples")
    placed = []
    for number, line in enumerate(encoding.decode(data, str(file)).split("\n"), 1):
        place = f"{file}:{number}"
        if _is_failed_formula(line.strip()):
            remedy = "correct or remove the line; if it is a comment, put a space after the #"
            raise UsageError(f"{line.strip()!r:.60} is a spreadsheet's error, not a time", place=place, remedy=remedy)
        if text := line.partition("#")[0].strip():
            placed.append((place, text))
    return placed


def _is_failed_formula(line: str) -> bool:
    """Each language has its own words for #DIV/0! and #N/A, but they are all one word in capitals."""
    return line.startswith("#") and line.isupper() and " " not in line


def _sample(text: str, unit: str, place: str) -> float:
    """Tools such as ping print milliseconds, so a bare number is not taken for seconds here."""
    if remedy := encoding.lookalike(text):
        raise UsageError(f"{text!r:.60} is not a duration", place=place, remedy=remedy)
    text = _WITH_EXPONENT.sub(lambda number: f"{Decimal(number[0]):f}", text)
    is_bare = units.is_bare_number(text)
    if is_bare and not unit and float(text):
        raise UsageError(f"the sample {text:.60} has no unit", place=place, remedy="add `unit: ms` beside `samples`")
    return _limited(units.parse_duration(text[:60] + unit if is_bare else text[:60], place=place))


def distribution_to_data(found: Distribution) -> Any:
    """Returns what `read` takes back. The samples of a file are written out."""
    if found.name == "mixture":
        return [{"share": units.format_share(part.share), **_as_mapping(part)} for part in found.parts]
    if found.name == "constant":
        return units.format_duration(found.mean)
    if found.name == "uniform":
        return ranges.format_range(ranges.Range(found.least, found.most), units.format_duration)
    return _as_mapping(found)


def _as_mapping(found: Distribution) -> dict[str, Any]:
    if found.name == "samples":
        return {"samples": [_sample_text(each) for each in found.samples]}
    needed, optional = _PARAMETERS[found.name]
    keys = [*needed, *(key for key in optional if getattr(found, key) != getattr(Distribution(), key))]
    values = {key: found.alpha if key == "alpha" else units.format_duration(getattr(found, key)) for key in keys}
    return {"distribution": found.name, **values}


def _sample_text(seconds: float) -> str:
    return units.format_duration(seconds) if seconds else "0s"
