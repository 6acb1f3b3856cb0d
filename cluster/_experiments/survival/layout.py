"""Arranges the answer for the terminal and as Markdown."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterator

from cluster._experiments.report.printable import printable
from cluster._experiments.survival import wording
from cluster._experiments.survival.faults import FAULTS
from cluster._experiments.survival.result import Cell, Finding, Survival
from cluster._experiments.survival.wording import HEADINGS, WORDS, Naming

_GAP = "   "
_TO_COPY = ("Repeat", "Patch")
"""The labels of the lines that are never broken."""


def _sections(survival: Survival) -> Iterator[tuple[str, list[Finding]]]:
    for category in HEADINGS:
        if findings := [finding for finding in survival.findings if finding.category == category]:
            yield category, findings


def _grounds(survival: Survival) -> list[str]:
    return [*wording.ways_of_asking(survival), *wording.remarks(survival)]


def text(survival: Survival, path: Naming, command: Naming, width: int = 120) -> str:
    def wrapped(words: str, first: str = "", indent: int = 0) -> str:
        wrapper = textwrap.TextWrapper(width, first, " " * indent, break_long_words=False, break_on_hyphens=False)
        return wrapper.fill(printable(words))

    lines = []
    if survival.table:
        lines += [*_table(survival, width), wrapped(wording.legend(survival)), ""]
    for category, findings in _sections(survival):
        if category != "flaw":
            lines += [f"{HEADINGS[category]}:", ""]
        for number, finding in enumerate(findings, 1):
            lines.append(wrapped(finding.sentence, f"{number}. " if finding.is_flaw else "-  ", 3))
            for label, words in wording.details(survival, finding, path, command):
                head = f"   {label + ':':9}"
                lines.append(head + printable(words) if label in _TO_COPY else wrapped(words, head, len(head)))
            lines.append("")
    lines += [wrapped(sentence, indent=2) for sentence in _grounds(survival)]
    word = f"{WORDS[survival.outcome]}  "
    return "\n".join([*lines, "", wrapped(wording.headline(survival), word, len(word))])


def _table(survival: Survival, width: int) -> Iterator[str]:
    """Yields the table's lines. Services that do not fit beside each other continue below."""
    rows = [["", *survival.services]]
    rows += [[FAULTS[fault].title, *map(wording.marked_text, row.values())] for fault, row in survival.table.items()]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    blocks: list[list[int]] = []
    for column in range(1, len(widths)):
        if not blocks or sum(widths[at] + len(_GAP) for at in blocks[-1]) + widths[column] > width:
            blocks.append([0])
        blocks[-1].append(column)
    for block in blocks:
        yield from (_GAP.join(row[at].ljust(widths[at]) for at in block).rstrip() for row in rows)
        yield ""


def markdown(survival: Survival) -> str:
    """Returns the summary for a pull request or a CI job. Files are named as they lie beside it."""
    lines = [f"## Capstan: {WORDS[survival.outcome]}", "", _plain(wording.headline(survival)), ""]
    if survival.table:
        head = ["", *map(_plain, survival.services)]
        rows = [[FAULTS[fault].title, *map(_marked, row.values())] for fault, row in survival.table.items()]
        lines += [f"| {' | '.join(row)} |" for row in (head, ["---"] * len(head), *rows)]
    for category, findings in _sections(survival):
        lines += ["", f"### {HEADINGS[category]}", ""]
        for finding in findings:
            details = wording.details(survival, finding, str, lambda name: f"capstan run {name}")
            lines.append(f"- **{_plain(finding.sentence)}**")
            lines += [f"  - {label}: {_plain(words)}" for label, words in details]
    lines += ["", "### What this rests on", ""]
    lines += [f"- {_plain(sentence)}" for sentence in (wording.legend(survival), *_grounds(survival))]
    return "\n".join(lines) + "\n"


def _marked(cell: Cell) -> str:
    words = _plain(wording.marked_text(cell))
    return f"**{words}**" if cell.outcome == "down" else words


def _plain(words: str) -> str:
    """Returns the text such that Markdown shows it as it is."""
    return re.sub(r"[\\`*_\[\]<>|&~$#!@]", lambda found: f"\\{found[0]}", printable(words).replace("\n", " "))
