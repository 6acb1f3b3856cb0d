"""Writes an answer into its folder, in the forms for people, for build servers and for programs."""

from __future__ import annotations

import json
import os
from pathlib import Path
from urllib.parse import quote

from cluster._survive.report.formats import json_data, junit, markdown, page, sarif
from cluster._survive.report.result import Survival
from cluster._survive.report.sentences import report_of
from cluster._survive.sources import kustomizations
from cluster._survive.sources.own_files import ANSWER, JUNIT
from cluster._survive.trials.answer_folder import AnswerFolder

JSON, MARKDOWN, PAGE, SARIF = ANSWER, "summary.md", "survive.html", "survive.sarif"
_PUBLIC = 0o644


def write(survival: Survival, folder: AnswerFolder) -> None:
    """Writes an answer that has passed the filter. The JSON comes last, since it marks the answer as finished."""
    report = report_of(survival)
    texts = {
        JUNIT: junit.render(report),
        MARKDOWN: markdown.render(report),
        PAGE: page.render(report),
        SARIF: json.dumps(sarif.to_sarif(report, _locate), indent=1) + "\n",
        JSON: json.dumps(json_data.to_data(report), indent=1) + "\n",
    }
    for name, text in texts.items():
        folder.write(name, text, _PUBLIC)


def _locate(place: str) -> tuple[str, int] | None:
    """Returns the file of a place as its repository names it, and its line."""
    name, _, line = place.rpartition(":")
    if not line.isdecimal():
        name, line = place, "1"
    file = (kustomizations.file_in(Path(name)) if name else None) or Path(name)
    if not os.path.isfile(file):
        return None
    whole = Path(os.path.abspath(file))
    top = next((folder for folder in whole.parents if os.path.exists(folder / ".git")), Path.cwd())
    return quote(whole.relative_to(top).as_posix()) if whole.is_relative_to(top) else whole.as_uri(), int(line)
