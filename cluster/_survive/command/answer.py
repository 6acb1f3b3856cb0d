"""The answer that the Python API returns, and its files for people, for build servers and for programs."""

from __future__ import annotations

import json
import os
from dataclasses import fields
from pathlib import Path
from urllib.parse import quote

from cluster._experiments.report import templates
from cluster._survive.report import result
from cluster._survive.report.formats import json_data, junit, markdown, page, sarif
from cluster._survive.report.harm_text import colour_of, marked_text
from cluster._survive.report.model import HEADINGS
from cluster._survive.report.sentences import report_of
from cluster._survive.report.sentences.verdict import WORDS, headline
from cluster._survive.sources import kustomizations
from cluster._survive.sources.own_files import ANSWER, JUNIT
from cluster._survive.trials.answer_folder import AnswerFolder
from cluster._survive.trials.faults import FAULTS

JSON, MARKDOWN, PAGE, SARIF = ANSWER, "summary.md", "survive.html", "survive.sarif"
_PUBLIC = 0o644
_COLOURS = {"unharmed": "ok", "degraded": "unknown", "down": "fail", "unknown": "c8", "not tried": ""}


class Survival(result.Survival):
    """The answer to "does my application survive?". It is true only if the command's exit status would be 0.

    `table` has a cell for each fault and Service, `findings` the cause of each harm, and `flaws` the causes that a
    manifest can mend. The files that the findings name are in `folder`."""

    __slots__ = ()

    @classmethod
    def of(cls, values: result.Survival) -> Survival:
        return cls(**{each.name: getattr(values, each.name) for each in fields(values)})

    def __repr__(self) -> str:
        return f"<Survival {self.outcome}: {headline(self)}>"

    def _repr_html_(self) -> str:
        report, rows, findings = report_of(self), [], []
        for fault, row in self.table.items():
            cells = [(_COLOURS[colour_of(cell)], marked_text(cell)) for cell in row.values()]
            rows.append((FAULTS[fault].title, cells))
        for entry in report.entries:
            kind = {} if entry.finding.is_flaw else {"Kind": HEADINGS[entry.finding.category]}
            findings.append((entry.finding.sentence, {**kind, **entry.details}))
        head = _COLOURS[self.outcome], WORDS[self.outcome], report.headline, list(self.services)
        return templates.for_notebook("survival", *head, rows, findings, report.remarks, self.folder)


def write(survival: result.Survival, folder: AnswerFolder) -> None:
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
