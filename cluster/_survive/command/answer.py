"""The answer that the Python API returns, which shows itself in a terminal and in a notebook."""

from __future__ import annotations

from dataclasses import fields

from cluster._experiments.report import templates
from cluster._survive.report import result
from cluster._survive.report.harm_text import colour_of, marked_text
from cluster._survive.report.model import HEADINGS
from cluster._survive.report.sentences import report_of
from cluster._survive.report.sentences.verdict import WORDS, headline
from cluster._survive.trials.faults import FAULTS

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
