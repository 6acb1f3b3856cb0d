"""The one reader of YAML and JSON: for manifests, scenarios, audit policies and the bodies of requests.

Bytes become text (`read_text`), text becomes nodes that know their lines (`parse`), nodes become data (`value_of`).
"""

import base64
import json
import math
import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

import yaml

from cluster.base.documents import encoding, json_events, remedies, scalars
from cluster.base.documents.composer import NULL, STR, TAG, TAGS, Composer, Malformed, Rules
from cluster.base.errors import UsageError
from cluster.base.secret_notes import note_document

MAX_BYTES = 64 << 20
KUBECTL = Rules()
_LIBYAML = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


@dataclass(frozen=True, slots=True)
class Parsed:
    """`documents`: those that are not empty. `warnings`: what is hardly meant as it was read."""

    documents: list[yaml.Node]
    warnings: list[UsageError]


def read_text(file: Path) -> str:
    try:
        with file.open("rb") as stream:
            return read_stream(stream, str(file))
    except FileNotFoundError:
        raise UsageError("no such file", place=str(file)) from None
    except OSError as error:
        raise UsageError(f"cannot be read: {error.strerror or error}", place=str(file)) from None


def read_stream(stream: IO[bytes], place: str) -> str:
    data = stream.read(MAX_BYTES + 1)
    if len(data) > MAX_BYTES:
        raise UsageError(f"larger than {MAX_BYTES >> 20} MiB", place=place, remedy="split the file")
    text = encoding.decode(data, place)
    note_document(text)
    return text


def load(text: str, place: str, rules: Rules = KUBECTL) -> Any:
    """The data of a text with one document; None if it is empty."""
    documents = parse(text, place, rules).documents
    if len(documents) > 1:
        raise UsageError("a second document", place=_place_of(documents[1], place), remedy="only one is read here")
    return value_of(documents[0], place, rules) if documents else None


def parse_manifest(text: str, place: str) -> Parsed:
    """kubectl ends the last line of a file, which shows in a block of text that stands there."""
    return parse(text if text.endswith("\n") else f"{text}\n", place)


def parse(text: str, place: str, rules: Rules = KUBECTL) -> Parsed:
    """UsageError with the line if the text is neither JSON nor YAML, or is over a limit."""
    try:
        return _parse_either(text, place, rules)
    except Malformed as error:
        what, line, column, remedy = f"not YAML: {error.problem}", error.mark.line, error.mark.column, error.remedy
    except json.JSONDecodeError as error:
        what, line, column, remedy = f"not JSON: {error.msg}", error.lineno - 1, error.colno - 1, ""
    except yaml.MarkedYAMLError as error:
        what, (line, column), remedy = f"not YAML: {error.problem or error.context}", _position(error), ""
    except yaml.YAMLError, UnicodeError:
        special = yaml.reader.Reader.NON_PRINTABLE.search(text)
        line = text.count("\n", 0, special.start() if special else 0)
        raise UsageError("not YAML: special characters are not allowed", place=f"{place}:{line + 1}") from None
    lines = text.removesuffix("\n").split("\n")
    if line >= len(lines):
        line, column = len(lines) - 1, len(lines[-1])
    where = f"{place}:{line + 1}" if rules.as_written else f"{place}:{line + 1}:{column + 1}"
    raise UsageError(what, place=where, remedy=remedy or _remedy(what, lines[: line + 1]))


def _parse_either(text: str, place: str, rules: Rules) -> Parsed:
    if not re.match(r"\s*[{\[]", text):
        return _parse_yaml(text, place, rules)
    try:
        json_events.validate(text)
    except (json.JSONDecodeError, RecursionError) as as_json:
        try:
            return _parse_yaml(text, place, rules)
        except yaml.YAMLError:
            if isinstance(as_json, json.JSONDecodeError) and re.match(r'\s*\{\s*"', text):
                raise as_json from None
            raise
    return _compose(json_events.events(text), place, rules)


def _parse_yaml(text: str, place: str, rules: Rules) -> Parsed:
    try:
        return _compose(yaml.parse(text, _LIBYAML), place, rules)
    except yaml.MarkedYAMLError as first:
        if not rules.second_parser:
            raise
        try:
            return _compose(yaml.parse(text, yaml.SafeLoader), place, rules)
        except yaml.MarkedYAMLError as second:
            raise (first if "'\\t'" in str(second.problem) else second) from None  # libyaml knows where tabs may stand
        except ValueError, OverflowError:  # an escape or a directive that PyYAML stumbles over
            raise first from None


def _compose(events: Iterable[yaml.Event], place: str, rules: Rules) -> Parsed:
    composer = Composer(place, rules)
    return Parsed([node for node in composer.documents(events) if node.tag != NULL], composer.warnings)


def _position(error: yaml.MarkedYAMLError) -> tuple[int, int]:
    mark = error.problem_mark or error.context_mark
    return (mark.line, mark.column) if mark else (0, 0)


def _remedy(problem: str, lines: list[str]) -> str:
    """For an error in the last of these lines; its cause may stand before."""
    if re.match(r"[ -]*\t", lines[-1]):
        return "the line is indented with a tab: YAML takes spaces only"
    wrapped = (encoding.wrapping(line.partition("#")[0]) for line in (lines[0], *lines[-2:]))
    if remedy := encoding.lookalike("".join(lines[-2:])) or next(filter(None, wrapped), ""):
        return remedy
    # After other tokens, such as the rest of a text with a quote in it, the indentation is not the cause.
    is_misaligned = re.search(r"expected <block end>, but found '(-|\?|<block \w+ start>)'", problem)
    return remedies.for_indentation(lines) if is_misaligned else ""


def _place_of(node: yaml.Node, file: str) -> str:
    return f"{file}:{node.start_mark.line + 1}"


def value_of(node: yaml.Node, file: str, rules: Rules = KUBECTL) -> Any:
    """Only values that JSON has, and no part shared by two aliases. UsageError for any other."""
    if node.tag == STR:
        return node.value
    if isinstance(node, yaml.MappingNode):
        return {key.value: value_of(value, file, rules) for key, value in node.value}
    if isinstance(node, yaml.SequenceNode):
        return [value_of(item, file, rules) for item in node.value]
    try:
        return _scalar(node.tag, node.value, rules)
    except UsageError as error:
        raise UsageError(error.args[0], place=_place_of(node, file), remedy=error.remedy) from None


def _scalar(tag: str, text: str, rules: Rules) -> scalars.Scalar:
    name = tag.removeprefix(TAG)
    if tag not in TAGS.values():
        if rules.as_written and name not in ("timestamp", "value", "merge"):
            raise UsageError(f"{tag.rpartition(':')[2]!r} is no type of a scenario's data")
        try:
            return base64.b64decode(text).decode() if name == "binary" else text
        except ValueError:
            raise UsageError("!!binary is not base64 of a text", remedy="leave the tag out") from None
    value = scalars.resolve(text)
    if name == "float" and type(value) is int:
        value = float(value)
    if TAGS[type(value)] != tag:
        raise UsageError(f"{text!r} is not what its tag says")
    if rules.as_written or isinstance(value, bool) or not isinstance(value, int | float):
        return value
    if not math.isfinite(value):
        raise UsageError(f"{text} is a value that JSON does not have", remedy="put it in quotes")
    return scalars.as_json_number(value)
