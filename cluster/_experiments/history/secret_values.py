"""Keeps the values of Secrets out of what people publish, and says which files must be private because they need them.

A value is masked in two ways. In a scenario it is masked by its place: under a Secret's `data` or `stringData`, in a
patch of a Secret, in a condition on one, or among a chart's `values`. In free text, such as a log or an error, it is
masked wherever it stands, plain, in base64 or as a part of an address.

A run is masked once, when it is built or loaded (`Secrets.in_run`). Checks, reports and summaries see only that run,
so none of them has to take care. A scenario is written with `mode_for`, because a replay needs its values.
"""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import pairwise
from typing import Any, NamedTuple, TypeVar
from urllib.parse import quote, quote_plus

import yaml

from cluster._base.documents import reader
from cluster._base.documents.composer import Rules
from cluster._base.documents.dumper import Dumper
from cluster._base.errors import UsageError
from cluster._experiments.history.credentials import credentials_in, is_credential, is_credential_argument, is_literal
from cluster._experiments.history.record import Operation
from cluster._experiments.history.run import (
    EVENT_SPOOLING,
    ContainerLog,
    MemberRecord,
    ObjectEvent,
    Run,
    TimelineEvent,
)

MASK = "***"
PRIVATE, ORDINARY = 0o600, 0o644
MIN_LENGTH = 6
"""A shorter value is masked only by its place. In free text, masking `1` or `true` would garble every other line."""
_MIN_WHOLE_LENGTH = 3
"""A shorter value of a Secret equals a count of replicas too often to tell anything."""
_OWN_NAMES = ("default", "kube-system", "master", "worker")
_AS_WRITTEN = Rules(as_written=True)
_SECRET = r"secrets?(?:\.[\w.]*)?/"
_NAMES_SECRET = re.compile(_SECRET, re.IGNORECASE)
_COMPARISON = re.compile(
    rf"""(object {_SECRET}\S+ has (?:no )?\{{?\.data[^\s=!<>]* ?[=!]=? ?)("[^"]*"|'[^']*'|[^\s"';,]+(?<!:))""",
    re.IGNORECASE,
)
_HOLDS_SECRET = re.compile(rf"""kind["']?\s*:\s*["']?Secret|object["']?\s*:\s*["']?{_SECRET}""", re.IGNORECASE)
_SENSITIVE_KEY = re.compile("pass|secret|token|key|credential", re.IGNORECASE)
_PROSE = ("reason", "problem", "summary", "because")
"""The fields of a verdict and of a run's final state that have sentences."""

_Observed = TypeVar("_Observed", Run, MemberRecord)


class _Scalar(NamedTuple):
    """A value that begins in this `line` of a file. A key has only its line."""

    line: int
    value: str = ""
    is_masked: bool = False


class Secrets:
    """The values of the Secrets in some scenarios or objects. It is true if any of these has one."""

    def __init__(self, *sources: Any) -> None:
        self._is_found = False
        self._values: set[str] = set()
        self._names: set[str] = set(_OWN_NAMES)
        self._pattern: re.Pattern[str] | None = None
        self._compiled_for = (0, 0)
        self.add(*sources)

    @classmethod
    def of_text(cls, scenario: str) -> Secrets:
        """Returns the Secrets that the text of a scenario has itself, without those of the files that it names."""
        return cls(_documents(scenario))

    def __bool__(self) -> bool:
        return self._is_found

    def add(self, *sources: Any) -> None:
        """Learns the values in plain data, which may be any part of a scenario or a list of objects."""
        self._by_place(sources)
        if self._compiled_for == (sizes := (len(self._values), len(self._names))):
            return  # both only grow, so nothing is new
        self._compiled_for = sizes
        # A Secret often has the name of a database or a user, such as `postgres`, and a pod has that name too.
        names = " ".join(self._names)
        values = [value for value in self._values if len(value) >= MIN_LENGTH and value not in names]
        forms = sorted({form for value in values for form in _forms(value)}, key=len, reverse=True)
        self._pattern = re.compile("|".join(map(re.escape, forms))) if forms else None

    # ── masking ──────────────────────────────────────────────────────────────────────────────────────────────

    def in_text(self, text: str) -> str:
        if not self._is_found:
            return text
        text = _COMPARISON.sub(rf"\1{MASK}", text)
        return self._pattern.sub(MASK, text) if self._pattern else text

    def in_data(self, data: Any) -> Any:
        """Returns plain data with the values masked both by their place and in all its texts."""
        return self._in_texts(self._by_place(data))

    def in_verdict(self, data: dict[str, Any]) -> Any:
        return self._in_fields(data, _PROSE)

    def in_run(self, run: Run) -> Run:
        """Returns the run with its free texts masked. Its `scenario` and the specs of its objects stay as they are."""
        if not self._is_found:
            return run
        text, meta = self.in_text, run.meta
        return replace(
            self._in_observed(run),
            meta=replace(meta, has_secrets=True, problem=text(meta.problem), problem_kind=text(meta.problem_kind)),
            masked_scenario=run.masked_scenario or self._in_scenario(run.scenario),
            operations=tuple(map(self._in_operation, run.operations)),
            strikes=tuple(replace(fault, error=text(fault.error), effect=text(fault.effect)) for fault in run.strikes),
            moments=tuple(map(self._in_moment, run.moments)),
            members={name: self._in_observed(member) for name, member in run.members.items()},
        )

    def _in_scenario(self, text: str) -> str:
        documents = _documents(text)
        masked = self.in_data(documents)
        if masked == documents:
            return self.in_text(text)
        # The text is written anew, because quotes, folded lines and comments may all hide a value from a search.
        return str(yaml.dump_all(masked, Dumper=Dumper, sort_keys=False, allow_unicode=True, width=110))

    def _in_operation(self, operation: Operation) -> Operation:
        if operation.kind == "read" and isinstance(operation.value, str):  # it is a request, which no check compares
            operation = replace(operation, value=self.in_text(operation.value))
        return replace(operation, error=self.in_text(operation.error)) if operation.error else operation

    def _in_moment(self, moment: TimelineEvent) -> TimelineEvent:
        asked = moment.condition
        if asked is not None and self.in_text(asked.text) != asked.text:
            value = MASK if isinstance(asked.value, str) else asked.value
            asked = replace(asked, text=self.in_text(asked.text), where=self.in_text(asked.where), value=value)
        return replace(moment, text=self.in_text(moment.text), condition=asked)

    def _in_observed(self, seen: _Observed) -> _Observed:
        events = EVENT_SPOOLING.derive(seen.events, map(self._in_event, seen.events))
        logs = tuple(map(self._in_log, seen.logs))
        return replace(seen, events=events, logs=logs, finals=self._in_fields(seen.finals, _PROSE))

    def _in_event(self, event: ObjectEvent) -> ObjectEvent:
        """Masks the messages of an Event or a status, which quote what containers and probes have written."""
        part = "message" if event.kind == "Event" else "status"
        if part not in event.object:
            return event
        masked = self._in_fields({part: event.object[part]}, ("message",))
        return replace(event, object={**event.object, **masked})

    def _in_log(self, log: ContainerLog) -> ContainerLog:
        return replace(log, lines=tuple((time, self.in_text(line)) for time, line in log.lines))

    def _in_fields(self, data: Any, names: Container[str]) -> Any:
        """Masks the texts below fields with these names. Any other text may be a word that a check compares."""
        if isinstance(data, list):
            return [self._in_fields(item, names) for item in data]
        if not isinstance(data, Mapping):
            return data
        masked = {}
        for key, value in data.items():
            masked[key] = self._in_texts(value) if key in names else self._in_fields(value, names)
        return masked

    def _in_texts(self, data: Any) -> Any:
        if isinstance(data, Mapping):
            return {key: self._in_texts(value) for key, value in data.items()}
        if isinstance(data, list):
            return [self._in_texts(item) for item in data]
        return self.in_text(data) if isinstance(data, str) else data

    # ── finding ──────────────────────────────────────────────────────────────────────────────────────────────

    def _by_place(self, data: Any, path: str = "") -> Any:
        """Returns a copy in which the values are masked by their place, and learns them. `path` leads to the data."""
        if isinstance(data, str):
            return self._by_place_in_text(data)
        if isinstance(data, list | tuple):
            return [self._by_place(item, f"{path}[]") for item in data]
        if not isinstance(data, Mapping):
            return data
        self._note_names(data)
        copy = {key: self._by_place(value, f"{path}.{key}") for key, value in data.items()}
        if data.get("kind") == "Secret":
            return self._as_secret(copy)
        if _NAMES_SECRET.match(str(data.get("object", ""))) and isinstance(data.get("patch"), Mapping):
            copy["patch"] = self._as_secret(copy["patch"])
        if "chart" in data and "release" in data and "values" in data:
            copy["values"] = self._as_chart_values(copy["values"], is_sensitive=False)
        return copy

    def _by_place_in_text(self, text: str) -> str:
        """A text may be a condition. It may also be a document: the annotation last-applied-configuration has a
        Secret as JSON, and an activity of Chaos Toolkit has an entry of the timeline."""
        for match in _COMPARISON.finditer(text):
            self._learn(match[2].strip("\"'"), is_encoded=True)
        if _HOLDS_SECRET.search(text):
            documents = _documents(text)
            masked = [self._by_place(document) for document in documents if not isinstance(document, str)]
            if masked and masked != documents:
                return "\n---\n".join(json.dumps(document, ensure_ascii=False) for document in masked)
        return _COMPARISON.sub(rf"\1{MASK}", text)

    def _as_secret(self, secret: dict[str, Any]) -> dict[str, Any]:
        for field in ("data", "stringData"):
            if field in secret:
                secret[field] = self._hide(secret[field], is_encoded=field == "data")
        return secret

    def _hide(self, value: Any, *, is_encoded: bool) -> Any:
        if isinstance(value, Mapping):
            return {key: self._hide(inner, is_encoded=is_encoded) for key, inner in value.items()}
        if value is None:  # in a patch, it removes the key
            return None
        self._learn(str(value), is_encoded=is_encoded)
        return MASK

    def _as_chart_values(self, value: Any, *, is_sensitive: bool) -> Any:
        """Masks every text and number, since only the chart knows which of them it puts into a Secret. Free text is
        searched only for those whose key suggests that, or else `ClusterIP` and the like would vanish from it."""
        if isinstance(value, Mapping):
            return {
                key: self._as_chart_values(inner, is_sensitive=is_sensitive or bool(_SENSITIVE_KEY.search(str(key))))
                for key, inner in value.items()
            }
        if isinstance(value, list):
            return [self._as_chart_values(item, is_sensitive=is_sensitive) for item in value]
        if value is None or isinstance(value, bool):
            return value
        self._learn(str(value) if is_sensitive else "", is_encoded=False)
        return MASK

    def _learn(self, value: str, *, is_encoded: bool) -> None:
        self._is_found = True
        if is_encoded:
            with suppress(ValueError):  # it is not base64, or not that of a text
                self._learn(base64.b64decode(value).decode(), is_encoded=False)
        self._values.add(value)
        self._values.update(line.strip() for line in value.splitlines())  # a log has each line by itself

    def _note_names(self, data: Mapping[str, Any]) -> None:
        if isinstance(metadata := data.get("metadata"), Mapping):
            self._names.update(str(metadata.get(field)) for field in ("name", "namespace"))
        if isinstance(data.get("image"), str) and "name" in data:
            self._names.update((data["image"], str(data["name"])))


class SecretsAndCredentials(Secrets):
    """The filter for a user's own files and options, where a password also stands outside of any Secret: among the
    values of a chart, in a `secretGenerator`, in a variable or in an address. The value `placeholder` is no secret."""

    def __init__(self, placeholder: str = "") -> None:
        self._placeholder = placeholder
        super().__init__()

    def add_values(self, values: Iterable[str]) -> None:
        for value in values:
            self._learn(value, is_encoded=False)
        self.add()

    def add_names(self, names: Iterable[str]) -> None:
        """Learns names that stay readable even if a Secret has a part of one as its value."""
        self._names.update(names)
        self.add()

    def add_file(self, text: str) -> None:
        """Learns the values in the text of a file, also if that does not parse."""
        if documents := [data for _, data in _parsed(text)]:
            self.add(documents)
        else:
            # An error quotes a password that begins like an alias or a tag without its first character.
            self.add_values(credential.value.lstrip("*&!") for credential in credentials_in(text))

    def is_ingredient(self, value: str) -> bool:
        """Returns whether a secret value is this one or contains it, as when a chart builds an address from parts."""
        if len(value) < _MIN_WHOLE_LENGTH or not is_literal(value) or value in " ".join(self._names):
            return False
        if len(value) < MIN_LENGTH:
            return value in self._values
        return any(value in secret for secret in self._values)

    def lines_in(self, text: str, *, is_source: bool = False) -> set[int]:
        """Returns the numbers, from 0, of the lines of a file that show a value. If the file `is_source` of the
        objects, its comments and the ingredients of values count too."""
        lines = text.split("\n")
        found = {number for number, line in enumerate(lines) if self.in_text(line) != line}
        starts, secret_starts = {len(lines)}, set()
        for document, data in _parsed(text):
            for scalar in _scalars(document, data, self.in_data(data)):
                starts.add(scalar.line)
                if scalar.is_masked or (is_source and self.is_ingredient(scalar.value)):
                    secret_starts.add(scalar.line)
        # A value may be folded, so it reaches as far as the next key or value.
        for start, end in pairwise(sorted(starts)):
            if start in secret_starts:
                found.update(range(start, end))
        if is_source:
            found.update(number for number, line in enumerate(lines) if any(credentials_in(line.partition("#")[2])))
        return found

    def _by_place(self, data: Any, path: str = "") -> Any:
        copy = super()._by_place(data, path)
        if isinstance(data, list | tuple):
            for at, (before, item) in enumerate(pairwise([None, *data])):
                if is_credential_argument(before, item):
                    copy[at] = self._hide(item, is_encoded=False)
        if not isinstance(data, Mapping):
            return copy
        if data.get("kind") == "Secret" and isinstance(data.get("data"), Mapping):
            self._hide(data["data"], is_encoded=True)  # the copy has lost those that were masked by their names
        for key, value in data.items():
            name = data.get("name", key) if key == "value" else key  # as in a variable of a container
            if is_credential(f"{path}.{name}", value):
                copy[key] = self._hide(value, is_encoded=False)
        if isinstance(data.get("secretGenerator"), list):
            copy["secretGenerator"] = [self._as_generator(generator) for generator in data["secretGenerator"]]
        return copy

    def _by_place_in_text(self, text: str) -> str:
        # The text itself stays, or else a Secret that holds it would be learnt with a mask in it.
        for credential in credentials_in(text):
            is_short = len(credential.value) < MIN_LENGTH
            self._learn(credential.phrase if is_short else credential.value, is_encoded=False)
        return super()._by_place_in_text(text)

    def _as_generator(self, generator: Any) -> Any:
        if not isinstance(generator, Mapping) or not isinstance(generator.get("literals"), list):
            return generator
        values = [str(literal).split("=", 1)[-1] for literal in generator["literals"]]
        return {**generator, "literals": [self._hide(value, is_encoded=False) for value in values]}

    def _hide(self, value: Any, *, is_encoded: bool) -> Any:
        if value in ("", self._placeholder):
            return value
        return super()._hide(value, is_encoded=is_encoded)


def mode_for(scenario: str) -> int:
    """Returns the mode with which to create a file that has the text of this scenario."""
    return PRIVATE if Secrets.of_text(scenario) else ORDINARY


def _forms(value: str) -> Iterator[str]:
    """Yields the ways in which a text may have the value."""
    yield value
    yield json.dumps(value)[1:-1]
    yield repr(value)[1:-1]
    yield quote(value, errors="replace")
    yield quote(value, safe="", errors="replace")
    yield quote_plus(value, errors="replace")
    yield base64.b64encode(value.encode(errors="replace")).decode()


def _parsed(text: str) -> list[tuple[yaml.Node, Any]]:
    """Returns each document of a user's file as a node and as data, or nothing if the text is not YAML."""
    try:
        return [(node, reader.value_of(node, "")) for node in reader.parse(text.removeprefix("\ufeff"), "").documents]
    except UsageError:
        return []


def _scalars(node: yaml.Node, data: Any, masked: Any) -> Iterator[_Scalar]:
    """Yields the keys and values below a node, of which `data` and `masked` are the plain and the masked data."""
    if isinstance(node, yaml.MappingNode) and isinstance(masked, dict):
        for key, value in node.value:
            yield _Scalar(key.start_mark.line)
            yield from _scalars(value, data[key.value], masked[key.value])
    elif isinstance(node, yaml.SequenceNode) and isinstance(masked, list):
        for item in zip(node.value, data, masked, strict=True):
            yield from _scalars(*item)
    else:
        yield _Scalar(node.start_mark.line, str(data), data != masked)


def _documents(text: str) -> Sequence[Any]:
    """Returns the data of a text, or nothing if it is not YAML."""
    try:
        return [reader.value_of(node, "", _AS_WRITTEN) for node in reader.parse(text, "", _AS_WRITTEN).documents]
    except UsageError:
        return []
