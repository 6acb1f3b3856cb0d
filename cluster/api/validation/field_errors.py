"""Errors of fields, in Kubernetes' words, and the paths of fields."""

import difflib
import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any

type Path = tuple[Any, ...]
"""(parent path, last part), () at the root: one small tuple per level while all is well, text only for an error."""

ROOT: Path = ()


class MapKey(str):
    """A key of a map within a path: written as [key], not .key."""

    __slots__ = ()


@dataclass(frozen=True, slots=True)
class FieldError:
    """`path`: "spec.containers[0].image"; `reason`: Kubernetes' CauseType; `message`: all after the path."""

    path: str
    reason: str
    message: str

    def __str__(self) -> str:
        return f"{self.path}: {self.message}" if self.path else self.message


UNKNOWN_FIELD = "UnknownField"
"""The reason for fields that do not exist: with fieldValidation=Warn the server only warns about those."""

UNDECODABLE = "FieldValueTypeInvalid"
"""The reason for values of built-in kinds that Go cannot decode. Kubernetes refuses those before it validates."""
SHAPE = (UNDECODABLE, UNKNOWN_FIELD)


def at(path: Path, *parts: str | int) -> Path:
    """The path below `path`."""
    for part in parts:
        path = (path, part)
    return path


def format_path(path: Path) -> str:
    """The path as Kubernetes writes it: spec.ports[0].name, resources.limits[cpu]."""
    parts: list[Any] = []
    while path:
        path, part = path
        parts.append(part)
    text = ""
    for part in reversed(parts):
        if isinstance(part, int | MapKey):
            text += f"[{part}]"
        else:
            text += f".{part}" if text else str(part)
    return text


def format_value(value: Any) -> str:
    """A value as messages show it: JSON, shortened to 256 characters."""
    text = json.dumps(value, default=str, ensure_ascii=False)
    return text if len(text) <= 256 else text[:253] + "..."


MAX_ERRORS, MAX_REPORTED = 1000, 100
"""Errors of one object that are collected, and that the response lists: it must not be much longer than the object."""


class Errors:
    """Collects errors in the order in which they are found, at most MAX_ERRORS."""

    __slots__ = ("found",)
    runs_rules = True

    def __init__(self) -> None:
        self.found: list[FieldError] = []

    def add(self, path: Path, reason: str, message: str) -> None:
        if len(self.found) < MAX_ERRORS:
            self.found.append(FieldError(format_path(path), reason, message))

    def discard(self, path: Path) -> None:
        """Drops the errors at and below a path, for a field whose content Kubernetes does not look at."""
        if 0 < len(self.found) < MAX_ERRORS:
            text = format_path(path)
            below = (f"{text}.", f"{text}[")
            self.found[:] = [e for e in self.found if e.reason in SHAPE or not f"{e.path}.".startswith(below)]

    def required(self, path: Path, detail: str = "") -> None:
        self.add(path, "FieldValueRequired", f"Required value: {detail}" if detail else "Required value")

    def invalid(self, path: Path, value: Any, detail: str) -> None:
        self.add(path, "FieldValueInvalid", f"Invalid value: {format_value(value)}: {detail}")

    def wrong_type(self, path: Path, value: Any, right: str) -> None:
        self.undecodable(path, value, f"must be of type {right}")

    def undecodable(self, path: Path, value: Any, detail: str) -> None:
        self.add(path, UNDECODABLE, f"Invalid value: {format_value(value)}: {detail}")

    def unsupported(self, path: Path, value: Any, supported: Iterable[str]) -> None:
        words = ", ".join(f'"{word}"' for word in sorted(supported))
        self.add(path, "FieldValueNotSupported", f"Unsupported value: {format_value(value)}: supported values: {words}")

    def duplicate(self, path: Path, value: Any) -> None:
        self.add(path, "FieldValueDuplicate", f"Duplicate value: {format_value(value)}")

    def not_found(self, path: Path, value: Any) -> None:
        self.add(path, "FieldValueNotFound", f"Not found: {format_value(value)}")

    def forbidden(self, path: Path, detail: str) -> None:
        self.add(path, "FieldValueForbidden", f"Forbidden: {detail}")

    def too_long(self, path: Path, detail: str) -> None:
        self.add(path, "FieldValueTooLong", f"Too long: {detail}")

    def too_many(self, path: Path, count: int, most: int) -> None:
        self.add(path, "FieldValueTooMany", f"Too many: {count}: must have at most {most} items")

    def unknown(self, path: Path, name: str, known: Sequence[str]) -> None:
        near = difflib.get_close_matches(name, known, n=1, cutoff=0.6)
        hint = f', did you mean "{near[0]}"?' if near else ""
        self.add((path, name), UNKNOWN_FIELD, f"unknown field{hint}")


class ShapeErrors(Errors):
    """Collects only undecodable values, unknown fields and errors of the further reasons given. Rules do not run."""

    __slots__ = ("_reasons",)
    runs_rules = False

    def __init__(self, *reasons: str) -> None:
        super().__init__()
        self._reasons = (*SHAPE, *reasons)

    def add(self, path: Path, reason: str, message: str) -> None:
        if reason in self._reasons:
            super().add(path, reason, message)
