"""The answer that the Python API returns, which shows itself in a terminal and in a notebook."""

from __future__ import annotations

from dataclasses import fields

from cluster._experiments.report import templates
from cluster._survive.report import result, wording
from cluster._survive.trials.cells import Cell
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
        return f"<Survival {self.outcome}: {wording.headline(self)}>"

    def _repr_html_(self) -> str:
        rows = [(FAULTS[fault].title, list(map(_cell, row.values()))) for fault, row in self.table.items()]
        head = _COLOURS[self.outcome], wording.WORDS[self.outcome], wording.headline(self)
        findings = [_finding(self, finding) for finding in self.findings]
        remarks = list(wording.remarks(self))
        return templates.for_notebook("survival", *head, list(self.services), rows, findings, remarks, self.folder)


def _cell(cell: Cell) -> tuple[str, str]:
    # A Service whose pods block a drain has lost no request, but must not be green.
    outcome = "degraded" if cell.outcome == "unharmed" and cell.harm else cell.outcome
    return _COLOURS[outcome], wording.marked_text(cell)


def _finding(survival: result.Survival, finding: result.Finding) -> tuple[str, dict[str, str]]:
    kind = {} if finding.is_flaw else {"Kind": wording.HEADINGS[finding.category]}
    return finding.sentence, kind | dict(wording.details(survival, finding, str, str))
