"""What the page shows of `survive`: the faults to choose from, and the answer that lies in a folder."""

import json
import math
from pathlib import Path
from typing import Any

from capstan.survival.command.answer import JSON
from capstan.survival.report.harm_text import MARK
from capstan.survival.report.result import FORMAT
from capstan.survival.trials.faults import FAULTS
from cluster.base.files.formats import FIELD, check_format

TITLE = "Does your application survive?"
_TAGS = {
    "flaw": "",
    "risk": "a risk to know about",
    "unexplained": "no known cause",
    "inherent": "no flaw of the manifests",
}
_NOT_CONCERNED = {"outcome": "not tried", "text": "-"}


def fault_choices() -> list[dict[str, str]]:
    return [{"name": name, "title": fault.title} for name, fault in FAULTS.items()]


def read_answer(folder: Path) -> dict[str, Any]:
    """Returns the result of a job, with the text of each patch. Raises UsageError for a newer format, and OSError,
    ValueError, LookupError or TypeError for a damaged file, so that no page has to cope with one."""
    data = dict(json.loads((folder / JSON).read_bytes()))
    check_format("the answer", data.get(FIELD), FORMAT, str(folder / JSON))
    services = list(map(str, data["services"]))
    rows: list[dict[str, Any]] = [
        {"title": str(row["title"]), "cells": [_cell(row["services"][name]) for name in services]}
        for row in data["table"]
    ]
    asked = [f"{name} was asked by {data['services'][name]}." for name in services]
    daemons = list(map(str, data.get("daemonSets", ())))
    for row in rows:
        row["cells"] = [*row["cells"], *[_NOT_CONCERNED] * len(daemons)]
    for row in data.get("nodeTable", ()):
        cells = [_NOT_CONCERNED] * len(services) + [_cell(row["daemonSets"][name]) for name in daemons]
        rows.append({"title": str(row["title"]), "cells": cells})
    answer = {
        "services": [*services, *daemons],
        "rows": rows,
        "findings": [_finding(each, folder) for each in sorted(data["findings"], key=_place_in_list)],
        "remarks": [*asked, *map(str, data["remarks"])],
        "folder": str(folder),
    }
    return {"title": TITLE, "outcome": str(data["outcome"]), "reason": str(data["headline"]), "survival": answer}


def _place_in_list(finding: dict[str, Any]) -> float:
    number = dict(finding).get("number", 0)  # an earlier release's findings keep their order
    return math.inf if number is None else float(number)


def _cell(cell: dict[str, Any]) -> dict[str, str]:
    # A Service whose pods block a drain has lost no request, but must not be green.
    is_blocking = cell["outcome"] == "unharmed" and cell["blocks"]
    mark = MARK if cell.get("assumes") else ""
    return {"outcome": "degraded" if is_blocking else str(cell["outcome"]), "text": f"{cell['text']}{mark}"}


def _finding(finding: dict[str, Any], folder: Path) -> dict[str, Any]:
    """The answers of earlier releases lack the keys that are read with `get`."""
    worst, proof = next(iter(finding["incidents"]), None), finding["proof"]
    number = f"{finding['number']}. " if finding.get("number") else ""
    return {
        "isFlaw": bool(finding["isFlaw"]),
        "tag": _TAGS[finding.get("category", "inherent")],
        **{name: str(finding.get(name, "")) for name in ("event", "groundText", "condition", "cost")},
        "sentence": number + str(finding["sentence"]),
        "advice": str(finding["advice"]),
        "place": ", ".join(filter(None, (finding["place"], finding["object"], finding["field"]))),
        "harm": worst and f"When {worst['moment']}, {worst['service']}: {worst['text']}.",
        "scenario": worst and str(folder / worst["scenario"]),
        "patch": _patch(folder / Path(finding["patch"]).name) if finding["patch"] else None,
        "proof": {"helped": proof["helped"] is True, "text": str(proof["text"])} if proof else None,
    }


def _patch(file: Path) -> dict[str, str]:
    """Returns the file's name and text. The text is empty if the user has moved the patch to the manifests."""
    return {"file": str(file), "text": file.read_text("utf-8") if file.is_file() else ""}
