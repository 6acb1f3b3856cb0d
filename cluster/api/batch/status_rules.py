"""The rules of a Job's status, which controllers other than the built-in one must follow too."""

import re
from collections.abc import Mapping
from itertools import pairwise
from typing import Any

from cluster.api.meta import Object, parse_time
from cluster.api.validation.field_errors import ROOT, Errors, FieldError, at

Map = Mapping[str, Any]
_STATUS = at(ROOT, "status")
_CONDITIONS = at(_STATUS, "conditions")
_INTERVAL = re.compile(r"\+?([0-9]{1,18})(?:-\+?([0-9]{1,18}))?")
_FINAL = ("Complete", "Failed", "FailureTarget", "SuccessCriteriaMet")


def has_condition(status: Map, type: str, value: str = "True") -> bool:
    return any(each["type"] == type and each["status"] == value for each in status.get("conditions") or ())


def parse_indexes(text: str, completions: int) -> list[range]:
    """Returns the intervals of a text such as 0,2-4. Raises ValueError unless they ascend and stay below
    `completions`."""
    found: list[range] = []
    for part in text.split(",") if text else ():
        match = _INTERVAL.fullmatch(part)
        if match is None:
            raise ValueError(f"{part[:40]!r} is neither an index nor an interval such as 2-4")
        first, last = int(match[1]), int(match[2] or match[1])
        if last >= completions:
            raise ValueError(f"too large index: {last}")
        if (match[2] and first >= last) or (found and first < found[-1].stop):
            raise ValueError(f"non-increasing order at {part!r}")
        found.append(range(first, last + 1))
    return found


def status_update(new: Object, old: Object, errors: Errors) -> None:
    """Checks a new status. A contradiction that the old one has too is left alone: a change of the spec can cause one,
    and the controller needs a write to resolve it."""
    status, was, spec = new.get("status") or {}, old.get("status") or {}, new["spec"]
    if found := _contradictions(status, spec):
        had = _contradictions(was, spec)
        errors.found += [error for error in found if error not in had]
    for type in _FINAL:
        if has_condition(was, type) and not has_condition(status, type):
            errors.invalid(_CONDITIONS, type, f"cannot disable the terminal {type}=True condition")
    is_elastic = spec.get("completionMode") == "Indexed" and spec.get("completions") == spec.get("parallelism")
    for name in ("failed",) if is_elastic else ("failed", "succeeded"):
        if status.get(name, 0) < was.get(name, 0):
            errors.invalid((_STATUS, name), status.get(name, 0), f"cannot decrease the {name} counter")
    if "completionTime" in status and _moved("completionTime", status, was):
        errors.invalid((_STATUS, "completionTime"), status["completionTime"], "field is immutable")
    resumes = has_condition(was, "Suspended") and has_condition(status, "Suspended", "False")
    if _moved("startTime", status, was) and not spec.get("suspend") and not resumes:
        errors.required((_STATUS, "startTime"), "startTime cannot be changed or removed for unsuspended job")


def _moved(name: str, status: Map, was: Map) -> bool:
    if name not in was or status.get(name) == was[name]:
        return False
    return name not in status or parse_time(status[name]) != int(parse_time(was[name]))


def _contradictions(status: Map, spec: Map) -> list[FieldError]:
    errors = Errors()
    complete, failed, doomed, succeeded = (has_condition(status, type) for type in _FINAL)
    if (complete or succeeded) and (failed or doomed):
        errors.invalid(_CONDITIONS, "", "cannot set a condition of success and a condition of failure")
    if failed and not doomed:
        errors.invalid(_CONDITIONS, "Failed", "cannot set Failed=True condition without FailureTarget=True")
    if complete and not succeeded:
        errors.invalid(_CONDITIONS, "Complete", "cannot set Complete=True condition without SuccessCriteriaMet=True")
    start, end = status.get("startTime"), status.get("completionTime")
    if complete and not end:
        errors.required((_STATUS, "completionTime"), "completionTime is required for Complete jobs")
    elif end and not complete:
        errors.invalid((_STATUS, "completionTime"), end, "cannot be set when there is no Complete=True condition")
    if start and end and parse_time(end) < parse_time(start):
        errors.invalid((_STATUS, "completionTime"), end, "must be equal to or after `startTime`")
    if complete or failed:
        _finished(status, spec, errors)
    if "ready" in status and status["ready"] > status.get("active", 0):
        errors.invalid((_STATUS, "ready"), status["ready"], "cannot set more ready pods than active")
    _indexes(status, spec, errors)
    seen = set()
    for name in ("succeeded", "failed"):
        for index, uid in enumerate((status.get("uncountedTerminatedPods") or {}).get(name) or ()):
            if not uid:
                errors.invalid(at(_STATUS, "uncountedTerminatedPods", name, index), uid, "must not be empty")
            elif uid in seen:
                errors.duplicate(at(_STATUS, "uncountedTerminatedPods", name, index), uid)
            seen.add(uid)
    return errors.found


def _finished(status: Map, spec: Map, errors: Errors) -> None:
    for name in ("active", "terminating"):
        if status.get(name, 0) > 0:
            errors.invalid((_STATUS, name), status[name], f"{name}>0 is invalid for finished job")
    if "startTime" not in status and not (spec.get("suspend") and spec.get("completions") == 0):
        errors.required((_STATUS, "startTime"), "startTime is required for finished job")
    if any((uncounted := status.get("uncountedTerminatedPods") or {}).values()):
        errors.invalid((_STATUS, "uncountedTerminatedPods"), uncounted, "must be empty for finished job")


def _indexes(status: Map, spec: Map, errors: Errors) -> None:
    found: list[range] = []
    for name, is_allowed, need in (
        ("completedIndexes", spec.get("completionMode") == "Indexed", "the completion mode Indexed"),
        ("failedIndexes", "backoffLimitPerIndex" in spec, "backoffLimitPerIndex"),
    ):
        if name in status and not is_allowed:
            errors.invalid((_STATUS, name), status[name], f"cannot be set without {need}")
        elif name in status and "completions" in spec:
            try:
                found += parse_indexes(status[name], spec["completions"])
            except ValueError as error:
                errors.invalid((_STATUS, name), status[name], f"error parsing {name}: {error}")
    if any(later.start < earlier.stop for earlier, later in pairwise(sorted(found, key=lambda each: each.start))):
        errors.invalid((_STATUS, "failedIndexes"), status["failedIndexes"], "overlaps with completedIndexes")
