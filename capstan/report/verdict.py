"""Converts verdicts to the data of verdict.json and back."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict
from dataclasses import fields as fields_of
from pathlib import Path
from typing import Any, get_args

from capstan.checkers.checker import (
    COULD_NOT_START,
    About,
    CheckResult,
    Finding,
    Places,
    Risk,
    Verdict,
)
from capstan.checkers.validity.controlled import ControlOutcome, ControlResult, ControlRun
from capstan.checkers.validity.gaps import Detail, Gap
from cluster.base.errors import UsageError
from cluster.base.files.formats import refuse_quoted, remedy_for
from cluster.base.program import command_line
from cluster.base.wording import capitalized, counted
from cluster.faults.power import VolumeLoss

FORMAT = 1
OUTCOMES = ("holds", "violated", "unknown")
CHECK_OUTCOMES = ("ok", "violated", "unknown")

_COLOURS = {"holds": "32", "ok": "32", "violated": "31", "unknown": "33"}
_FINDING = ("check", "said", "summary", "looked_at", "because", "evidence", "figures", "revision", "chances")
_SUBJECT = ("subject", "about", "missing", "stand_in")
_JUDGED = (*_FINDING, *_SUBJECT, "expected", "reason", "as_expected")
_OPTIONAL = ("runtime", "caveats", "details", "untested", "gaps", "losses", "controls", "unused", "risk", "places")
_VERDICT = ("format", "outcome", "profile", "status", "reason", "checks", "run", *_OPTIONAL, *_SUBJECT)
_WITHOUT_CONTAINERS = (
    "pods were plain processes, without real images or files of their own (docs/reference/containers.md)"
)


def to_data(verdict: Verdict) -> dict[str, Any]:
    """Returns {"format": 1, "outcome", "status" (0, 1, 2), "reason", "checks": [one object for each check]}, and
    "runtime" if real pods ran, and "caveats" if something stood in for the real thing. The verdict and each check have
    their "subject", "about", "missing" and "stand_in", and the verdict has "details", "gaps", "losses", "risk" and
    "places", unless these are empty. It has "profile" unless that was `kubernetes`.

    Tuples become lists, infinite numbers and NaN become null, and values without a JSON type become text."""
    optional: dict[str, Any]
    optional = {
        "runtime": verdict.runtime,
        "caveats": list(verdict.caveats),
        "details": [each._asdict() for each in verdict.details],
    }
    optional["controls"] = [plain(asdict(result)) for result in verdict.controls]
    optional["unused"] = list(verdict.unused)
    optional["losses"] = [plain({"fault": fault, **asdict(loss)}) for fault, loss in verdict.losses]
    optional["gaps"] = list(map(asdict, verdict.gaps))
    optional["risk"] = verdict.risk and _counts(verdict.risk)
    optional["places"] = verdict.places and plain(asdict(verdict.places))
    return {
        "format": FORMAT,
        "outcome": verdict.outcome,
        **({"profile": verdict.profile} if verdict.profile else {}),
        "status": verdict.status,
        "reason": verdict.reason,
        **_subject(verdict),
        "checks": [_judged(judged) for judged in verdict.results],
    } | {name: value for name, value in optional.items() if value}


def _counts(risk: Risk) -> dict[str, Any]:
    counts = asdict(risk)
    return {**counts.pop("others"), **counts}


def _subject(judged: Finding | Verdict) -> dict[str, str]:
    return {name: getattr(judged, name) for name in _SUBJECT if getattr(judged, name)}


def runtime_text(verdict: Verdict) -> str:
    """Returns the runtime under which pods ran, with what the runtime `process` lacks."""
    return f"process: {_WITHOUT_CONTAINERS}" if verdict.runtime == "process" else verdict.runtime


def could_not_start(verdict: Verdict) -> bool:
    return verdict.could_not_start


def outcome_word(verdict: Verdict) -> str:
    """Returns the outcome as people read it: "holds", "violated", "unknown" or "could not start"."""
    return COULD_NOT_START if could_not_start(verdict) else verdict.outcome


def reason(verdict: Verdict) -> str:
    """Returns the reason, for a text that begins with `outcome_word`."""
    return verdict.reason.removeprefix(f"{outcome_word(verdict)}: ")


def tag(subject: str) -> str:
    """Returns a subject as it stands at the end of a line, or "" for none."""
    return f" [{subject}]" if subject else ""


def profile_tag(profile: str) -> str:
    """Returns what the first line of a verdict says of a profile other than `kubernetes`, or "" for none."""
    return f" (profile {profile})" if profile else ""


def limits(verdict: Verdict) -> str:
    """Returns the end of a verdict's first line: its subject and its profile."""
    return tag(verdict.subject) + profile_tag(verdict.profile)


def painted(outcome: str, text: str, colour: bool) -> str:
    return f"\x1b[1;{_COLOURS[outcome]}m{text}\x1b[0m" if colour else text


def setting(verdict: Verdict) -> list[str]:
    return [f"{capitalized(each.text)}." for each in verdict.details]


def exposure(verdict: Verdict) -> str:
    """Returns the sentences on the setting, and on what the faults could have harmed."""
    return " ".join([*setting(verdict), at_risk(verdict.risk)]).strip()


def at_risk(risk: Risk | None) -> str:
    """Returns a sentence for each of the main counts of what was at risk, or "" for None."""
    if risk is None:
        return ""
    cause = "change" if risk.changes else "fault"
    sentences = (
        (f"The clients made {{}} during or after the {cause}s.", risk.operations, "operation"),
        (f"{{}} had been acknowledged when the last {cause} ended.", risk.writes, "write"),
        ("The clients reached {}.", risk.pods_read, "pod"),
        (f"The {cause}s struck {{}} that served clients.", risk.struck_serving_clients, "pod"),
        ("The simulator started {} whose manifest has no probe or start time.", risk.simulated_starts, "pod"),
    )
    known = [text.format(counted(count, noun)) for text, count, noun in sentences if count is not None]
    return " ".join([*known, power_cuts(risk)]).rstrip()


def power_cuts(risk: Risk) -> str:
    if risk.states:
        return f"The run tried {counted(risk.states, 'crash state')}."
    if risk.unsynced_bytes is not None:
        return f"Power cuts took {counted(risk.unsynced_bytes, 'unsynced byte')}."
    wrote_to_pods = risk.writes is not None and risk.pods_read is not None
    return "No power cut tested the syncs." if wrote_to_pods else ""


def headline(verdict: Verdict) -> str:
    """The reason, for a text that also lists the checks: without the sentence that one of them has."""
    for result in verdict.results:
        repeated = f"{result.finding.check}: {result.finding.summary}"
        if verdict.reason.startswith(repeated):
            return result.finding.check + verdict.reason.removeprefix(repeated)
    return verdict.reason


def _judged(judged: CheckResult) -> dict[str, Any]:
    finding = judged.finding
    return {
        "check": finding.check,
        "said": finding.outcome,
        "expected": judged.expected,
        "as_expected": judged.as_expected,
        "summary": finding.summary,
        **_subject(finding),
        "reason": judged.reason,
        "looked_at": finding.looked_at,
        "because": [str(sentence) for sentence in finding.because],
        "figures": {str(name): plain(value) for name, value in finding.figures.items()},
        "evidence": plain(finding.evidence),
    } | {name: count for name in ("revision", "chances") if (count := getattr(finding, name))}


def plain(value: Any) -> Any:
    """The value with JSON types only."""
    if value is None or isinstance(value, str | bool | int):
        return value
    if isinstance(value, float):
        return value if math.isfinite(value) else None
    if isinstance(value, Mapping):
        return {str(key): plain(item) for key, item in value.items()}
    if isinstance(value, bytes | bytearray):
        return bytes(value).decode("utf-8", "replace")
    if isinstance(value, Sequence):
        return [plain(item) for item in value]
    if isinstance(value, set | frozenset):
        return sorted((plain(item) for item in value), key=repr)
    return str(value)


def from_data(data: Any, place: str = "verdict.json") -> Verdict:
    """The verdict from the data of `to_data`. Raises a UsageError that names the wrong field.

    A verdict "holds" whose checks do not have the expected outcomes is refused, so that an edited file cannot pass."""
    fields = _object(data, place, _VERDICT)
    refuse_quoted("the verdict", fields.get("format"), place)
    if fields.get("format") != FORMAT:
        remedy = remedy_for(fields.get("format"), FORMAT, f'"format": {FORMAT}')
        raise UsageError(f"format {fields.get('format')!r} is not supported", place=place, remedy=remedy)
    outcome = _word(fields, "outcome", OUTCOMES, place)
    checks = fields.get("checks", [])
    if not isinstance(checks, list):
        raise UsageError("checks is not a list", place=f"{place}: checks")
    judged = tuple(_read_judged(item, f"{place}: checks[{number}]") for number, item in enumerate(checks))
    if outcome == "holds" and (not judged or not all(j.as_expected for j in judged)):
        raise UsageError(
            'outcome is "holds", but the checks do not have their expected outcomes',
            place=place,
            remedy=f"evaluate the run again: {command_line('check', Path(place).parent)}",
        )
    reason, runtime = (str(fields.get(name, "")) for name in ("reason", "runtime"))
    caveats = _texts(fields.get("caveats"))
    details = _rows(fields, "details", lambda row: Detail(str(row["key"]), str(row["text"])), place)
    # In earlier releases a verdict could hold although something was not tested.
    details += tuple(Detail("untested", f"not tested: {each}") for each in _texts(fields.get("untested")))
    subject = _read_subject(fields, place)
    if not subject and outcome == "unknown" and reason.startswith(f"{COULD_NOT_START}: "):
        subject["missing"] = "start"  # earlier releases said it only in words
    more = {"details": details, "losses": _rows(fields, "losses", _read_loss, place), **subject}
    more["controls"] = _rows(fields, "controls", lambda row: _read_control(row, f"{place}: controls"), place)
    more["unused"] = _rows(fields, "unused", lambda row: {**row}, place)
    more["gaps"] = _rows(fields, "gaps", lambda row: Gap(row["key"], str(row.get("why", "")), {**row["facts"]}), place)
    more["risk"] = _read_risk(fields["risk"], f"{place}: risk") if "risk" in fields else None
    more["places"] = _read_places(fields["places"], f"{place}: places") if "places" in fields else None
    more["profile"] = str(fields.get("profile", ""))
    return Verdict(outcome, reason, judged, runtime, caveats, **more)  # type: ignore[arg-type]


def _read_places(data: Any, place: str) -> Places:
    lists = _object(data, place, [each.name for each in fields_of(Places)])
    return Places(**{name: _texts(sentences) for name, sentences in lists.items()})


def _read_risk(data: Any, place: str) -> Risk:
    counts = {"writes": None, "operations": None, **_object(data, place)}
    for name, count in counts.items():
        if type(count) is not int and (count is not None or name == "operations"):
            raise UsageError(f"{name} {count!r} is not a whole number", place=place)
    known: dict[str, Any] = {
        each.name: counts.pop(each.name, None) for each in fields_of(Risk) if each.name != "others"
    }
    return Risk(**known, others=counts)


def _rows(fields: Mapping[str, Any], name: str, read: Callable[[Any], Any], place: str) -> tuple[Any, ...]:
    try:
        return tuple(map(read, fields.get(name) or ()))
    except AttributeError, KeyError, TypeError:
        raise UsageError(f"{name} is not a list of objects with the right fields", place=f"{place}: {name}") from None


def _read_control(row: Any, place: str) -> ControlResult:
    runs = tuple(ControlRun(**{**run, "said": _word(run, "said", CHECK_OUTCOMES, place)}) for run in row["runs"])
    _word(row, "outcome", get_args(ControlOutcome), place)
    return ControlResult(str(row["check"]), row["outcome"], runs, str(row["reason"]))


def _read_loss(row: Any) -> tuple[str, VolumeLoss]:
    return row["fault"], VolumeLoss.from_data({k: row[k] for k in row if k != "fault"})


def _texts(data: Any) -> tuple[str, ...]:
    return tuple(map(str, data)) if isinstance(data, list) else ()


def _read_subject(fields: Mapping[str, Any], place: str) -> dict[str, Any]:
    if "about" in fields:
        _word(fields, "about", get_args(About), place)
    return {name: str(fields[name]) for name in _SUBJECT if name in fields}


def _read_judged(data: Any, place: str) -> CheckResult:
    fields = _object(data, place, _JUDGED)
    looked_at = fields.get("looked_at", 0)
    if type(looked_at) is not int or looked_at < 0:
        raise UsageError(f"looked_at {looked_at!r} is not a whole number from 0 on", place=place)
    finding = Finding(
        check=str(fields.get("check", "")),
        outcome=_word(fields, "said", CHECK_OUTCOMES, place),  # type: ignore[arg-type]
        summary=str(fields.get("summary", "")),
        looked_at=looked_at,
        because=tuple(str(sentence) for sentence in fields.get("because") or ()),
        evidence=_object(fields.get("evidence") or {}, f"{place}.evidence"),
        figures={k: v for k, v in _object(fields.get("figures") or {}, f"{place}.figures").items() if v is not None},
        revision=revision if type(revision := fields.get("revision")) is int else 0,
        chances=chances if type(chances := fields.get("chances")) is int else None,
        **_read_subject(fields, place),
    )
    expected = _word(fields, "expected", CHECK_OUTCOMES, place)
    return CheckResult(finding, expected, str(fields.get("reason", "")))  # type: ignore[arg-type]


def _object(data: Any, place: str, known: Sequence[str] = ()) -> dict[str, Any]:
    if not isinstance(data, Mapping):
        raise UsageError("not a JSON object", place=place)
    for name in data:
        if known and name not in known:
            raise UsageError(f"unknown field {name!r}", place=place, remedy=f"known: {', '.join(known)}")
    return dict(data)


def _word(fields: Mapping[str, Any], name: str, known: Sequence[str], place: str) -> str:
    value = fields.get(name)
    if value not in known:
        raise UsageError(f"{name} {value!r} is not possible", place=place, remedy=f"one of {', '.join(known)}")
    return str(value)
