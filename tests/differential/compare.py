"""Finds what differs between two answers: status, reason, fields of an error, object and warnings.

The wording of messages is not compared. Only what a server draws at random or reads from its clock is masked.
"""

import json
import re
from collections import Counter
from dataclasses import dataclass
from typing import Any

from tests.differential.cases import ABSENT

ASPECTS = ("accepted", "refused", "code", "field", "object", "warning")
"""The ways in which Capstan's answer can differ, the gravest first."""
RANDOM = (
    (re.compile(r"\b(?!0{8})[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b"), "<uid>"),
    # The cases' own times lie before 2025 or in 2099.
    (re.compile(r"\b20(2[5-9]|[3-8]\d)-\d\d-\d\dT\d\d:\d\d:\d\dZ"), "<time>"),
    (re.compile(r"\b20(2[5-9]|[3-8]\d)-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z"), "<microtime>"),
    (re.compile(r"\bkube-api-access-[a-z0-9]{5}\b"), "kube-api-access-<random>"),
)
ALLOCATED = re.compile(
    r'("(?:clusterIP|clusterIPs)": \[?)"(127\.77\.2[45]\d\.\d+)"|("\w*[nN]odePort": )(3[0-2]\d{3})\b'
)
ALLOCATED_CELL = re.compile(r"127\.77\.2[45]\d\.\d+|(?<=:)3[0-2]\d{3}\b")
OPAQUE = re.compile(r'("(?:resourceVersion|continue|token)": )"([^"]+)"')
AGES = ("Age", "Last Seen", "First Seen", "Last Schedule", "Duration", "Restarts")
AGE = re.compile(r"\b(\d+[smhdy]){1,2}\b")
SUBJECT = re.compile(r'(unknown|duplicate) field ".*"|[\w.]+(\[[^\]]*\][\w.]*)*(?=: )')


@dataclass(frozen=True)
class Difference:
    aspect: str
    place: str
    """The field of the object, of the error or of the warning."""
    kubernetes: Any
    capstan: Any
    step: int = 0


def differences(case, theirs, ours):
    """Returns the differences of a case's answers, up to the first step that only one server accepts."""
    found = []
    sent = repr((case.steps, case.fixture.setup))
    for index, (step, their, our) in enumerate(zip(case.steps, theirs, ours, strict=True)):
        if step.is_compared:
            found += [Difference(*each, index) for each in _of_answers(their, our, sent)]
            if their.is_success != our.is_success:
                break
    return found


def _of_answers(theirs, ours, sent):
    if theirs.is_success != ours.is_success:
        refusal, aspect = (ours, "refused") if theirs.is_success else (theirs, "accepted")
        for field, reason in _causes(refusal) or [("", _outcome(refusal))]:
            yield aspect, field, *((theirs.status, reason) if theirs.is_success else (reason, ours.status))
        return
    if _outcome(theirs) != _outcome(ours):
        yield "code", "", _outcome(theirs), _outcome(ours)
    elif not theirs.is_success:
        their, our = _causes(theirs), _causes(ours)
        for field in sorted({field for field, _ in set(their) ^ set(our)}):
            reasons = ("+".join(reason for at, reason in each if at == field) or ABSENT for each in (their, our))
            yield "field", field, *reasons
    if theirs.is_success:
        for path, their, our in unequal(masked(theirs.body, sent), masked(ours.body, sent)):
            yield "object", path, their, our
    their, our = _subjects(theirs), _subjects(ours)
    for subject in sorted((their - our) + (our - their)):
        yield "warning", subject, their[subject], our[subject]


def _outcome(answer):
    reason = answer.body.get("reason", "") if isinstance(answer.body, dict) and not answer.is_success else ""
    return f"{answer.status} {reason}".strip()


def _causes(answer):
    details = answer.body.get("details") if isinstance(answer.body, dict) else None
    return sorted({(cause.get("field", ""), cause.get("reason", "")) for cause in (details or {}).get("causes", ())})


def _subjects(answer):
    """Counts the warnings by the field that they begin with."""
    return Counter(match[0] if (match := SUBJECT.match(text)) else "" for text in answer.warnings)


def masked(body, sent):
    """Returns the body with placeholders for uids, times, versions, and addresses or names that were not `sent`."""

    def allocated(match):
        key, value = (group for group in match.groups() if group)
        return match[0] if re.search(rf"\b{re.escape(value)}\b", sent) else f'{key}"<allocated>"'

    if isinstance(body, dict) and body.get("kind") == "Table":
        body = _masked_table(body, sent)
    text = json.dumps(body)
    metadata = body.get("metadata") if isinstance(body, dict) else None
    if isinstance(metadata, dict) and metadata.get("generateName") and metadata.get("name", "") not in sent:
        text = text.replace(metadata["name"], f"{metadata['name'][:-5]}<random>")
    for pattern, placeholder in RANDOM:
        text = pattern.sub(placeholder, text)
    text = OPAQUE.sub(lambda m: m[0] if f"'{m[2]}'" in sent and not m[2].isdigit() else f'{m[1]}"<opaque>"', text)
    return json.loads(ALLOCATED.sub(allocated, text))


def _masked_table(table, sent):
    """Returns the table without the descriptions of its columns, and with placeholders for ages and allocations."""

    def mask(column, cell):
        if column["name"] in AGES:
            return AGE.sub("<age>", cell)
        if column["name"] in ("Cluster-IP", "Port(s)"):
            return ALLOCATED_CELL.sub(lambda match: match[0] if match[0] in sent else "<allocated>", cell)
        return cell

    columns = [{**column, "description": ""} for column in table.get("columnDefinitions") or ()]
    rows = [
        {**row, "cells": [*map(mask, columns, row["cells"], strict=False), *row["cells"][len(columns) :]]}
        for row in table.get("rows") or ()
    ]
    return {**table, "columnDefinitions": columns, "rows": rows}


def unequal(theirs, ours, path=""):
    """Yields the path and both values wherever two JSON values differ."""
    if path.endswith("managedFields") and isinstance(theirs, list) and isinstance(ours, list):
        # Entries are ordered by the second in which they were written.
        theirs, ours = _by_manager(theirs), _by_manager(ours)
    elif path in ("resources", "groups") and isinstance(theirs, list) and isinstance(ours, list):
        # Discovery has more entries in a later release.
        theirs, ours = ({entry["name"]: entry for entry in entries} for entries in (theirs, ours))
    if isinstance(theirs, dict) and isinstance(ours, dict):
        for key in {**theirs, **ours}:
            yield from unequal(theirs.get(key, ABSENT), ours.get(key, ABSENT), f"{path}.{key}" if path else key)
    elif isinstance(theirs, list) and isinstance(ours, list) and len(theirs) == len(ours):
        for index, (their, our) in enumerate(zip(theirs, ours, strict=True)):
            yield from unequal(their, our, f"{path}[{index}]")
    elif theirs != ours or isinstance(theirs, bool) != isinstance(ours, bool):
        yield path, theirs, ours


def _by_manager(entries):
    found = {}
    for entry in entries:
        key = "/".join(filter(None, map(entry.get, ("manager", "operation", "subresource"))))
        found[f"{key}/{len(found)}" if key in found else key] = entry
    return found
