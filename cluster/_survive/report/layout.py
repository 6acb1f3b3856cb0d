"""Arranges the table, the whole answer with every detail for the terminal, and its summary as Markdown."""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterable, Iterator, Sequence

from cluster._base.printable import printable
from cluster._experiments.checkers.numbers import counted
from cluster._experiments.report import code_spans
from cluster._survive.phrases import listed
from cluster._survive.report import gate_wording, groups, wording
from cluster._survive.report.groups import Group
from cluster._survive.report.result import Survival
from cluster._survive.report.wording import HEADINGS, Naming
from cluster._survive.trials.cells import Cell
from cluster._survive.trials.faults import FAULTS

_GAP = "   "
_TO_COPY = ("Repeat", "Patch")
"""The labels of the lines that are never broken."""
_MOST_COLUMNS, _LEAST_FOR_NAMES = 5, 16


def wrapped(words: str, width: int, first: str = "", indent: int = 0) -> list[str]:
    wrapper = textwrap.TextWrapper(width, first, " " * indent, break_long_words=False, break_on_hyphens=False)
    return wrapper.wrap(printable(words))


def limits(survival: Survival) -> list[str]:
    """Returns all that the answer rests on."""
    return [*wording.ways_of_asking(survival), *gate_wording.entrances_text(survival), *wording.remarks(survival)]


def text(survival: Survival, path: Naming, command: Naming, width: int = 120) -> str:
    word, sentences = gate_wording.verdict(survival)
    lines = [*wrapped(sentences, width, f"{word}  ", len(word) + 2), ""]
    for heading, own in _lists(survival):
        lines += [f"{heading}:", *(line for sentence in own for line in wrapped(sentence, width, "  ", 4)), ""]
    if survival.table:
        lines += [*table(survival, width), *wrapped(wording.legend(survival), width), ""]
    standings = dict(survival.standings)
    for category, heading in HEADINGS.items():
        findings = [finding for finding in survival.findings if finding.category == category]
        if findings and category != "flaw":
            lines += [f"{heading}:", ""]
        for number, finding in enumerate(findings, 1):
            lines += wrapped(finding.sentence, width, f"{number}. " if finding.is_flaw else "-  ", 3)
            details = dict(wording.details(survival, finding, path, command))
            details |= {"Gate": gate_wording.standing_text(standings.get(finding), survival.gate), "ID": finding.id}
            for label, words in details.items():
                head = f"   {label + ':':9}"
                lines += [head + printable(words)] if label in _TO_COPY else wrapped(words, width, head, len(head))
            lines.append("")
    remarks = [*filter(None, [gate_wording.diff_text(survival)]), *gate_wording.omissions(survival), *limits(survival)]
    return "\n".join([*lines, *(line for sentence in remarks for line in wrapped(sentence, width, "", 2))])


def _lists(survival: Survival) -> list[tuple[str, list[str]]]:
    found: list[tuple[str, Iterable[str]]] = [("What takes an entrance down", gate_wording.entrance_lines(survival))]
    if gate := survival.gate:
        found[:0] = [("Better", gate_wording.improvements(gate)), ("To look at", gate_wording.warnings(gate))]
    return [(heading, own) for heading, sentences in found if (own := list(sentences))]


def table(survival: Survival, width: int) -> Iterator[str]:
    """Yields the table's lines. Services that do not fit beside each other continue below."""
    rows = _rows(survival)
    widths = _widths(rows)
    blocks: list[list[int]] = []
    for column in range(1, len(widths)):
        if not blocks or sum(widths[at] + len(_GAP) for at in blocks[-1]) + widths[column] > width:
            blocks.append([0])
        blocks[-1].append(column)
    for block in blocks:
        yield from (_GAP.join(row[at].ljust(widths[at]) for at in block).rstrip() for row in rows)
        yield ""


def _rows(survival: Survival) -> list[list[str]]:
    names = groups.in_order(survival)
    cells = {fault: [wording.marked_text(row[name]) for name in names] for fault, row in survival.table.items()}
    return [["", *names], *([FAULTS[fault].title, *texts] for fault, texts in cells.items())]


def _widths(rows: Sequence[Sequence[str]]) -> list[int]:
    return [max(map(len, column)) for column in zip(*rows, strict=True)]


def brief_table(survival: Survival, width: int, most: int) -> Iterator[str]:
    """Yields a heading and at most so many lines, each for the Services that fare alike."""
    alike = list(groups.alike_services(survival))
    shown = alike if len(alike) <= most else alike[: most - 1]
    faults = [fault for fault, row in survival.table.items() if any(cell.harm or cell.problem for cell in row.values())]
    faults = faults or list(survival.table)
    rows = [faults, *([wording.brief_text(cells[fault]) for fault in faults] for _, cells in shown)]
    widths = _widths(rows)
    room = max(_LEAST_FOR_NAMES, width - sum(widths) - 2 * len(widths))
    names = ["", *(_within(own, room) for own, _ in shown)]
    for name, row in zip(names, rows, strict=True):
        cells = (cell.ljust(size) for cell, size in zip(row, widths, strict=True))
        yield "  ".join([name.ljust(max(map(len, names))), *cells]).rstrip()
    sentences = []
    if hidden := sum(len(own) for own, _ in alike[len(shown) :]):
        sentences.append(f"The page has {counted(hidden, 'more Service')}.")
    if harmless := [fault for fault in survival.table if fault not in faults]:
        sentences.append(f"No harm came of {listed(harmless)}.")
    if sentences:
        yield " ".join(sentences)


def _within(names: Sequence[str], room: int) -> str:
    for count in range(len(names), 0, -1):
        rest = f" +{len(names) - count}" if count < len(names) else ""
        if len(words := ", ".join(names[:count]) + rest) <= room:
            return words
    return f"{names[0][: room - len(rest) - 2]}..{rest}"


def markdown(survival: Survival) -> str:
    """Returns the summary for a pull request or a CI job. Files are named as they lie beside it."""
    word, sentences = gate_wording.verdict(survival)
    everything = groups.groups_of(survival)
    lines = [f"## Capstan: {word}", "", _plain(sentences)]
    lines += _section("What fails the job", _causes(survival, (group for group in everything if group.fails)))
    for heading, own in _lists(survival):
        lines += _section(heading, _items(own))
    if survival.table:
        lines += ["", *_markdown_table(survival)]
    for category, heading in HEADINGS.items():
        alike = (group for group in everything if group.first.category == category and not group.fails)
        lines += _section(heading, _causes(survival, alike))
    of_diff = [*filter(None, [gate_wording.diff_text(survival)]), *gate_wording.omissions(survival)]
    of_diff += [f"Apply it only if this is true. {condition}" for condition in gate_wording.conditions(survival)]
    lines += _section("The diff", _items(of_diff))
    legend = wording.legend(survival, is_brief=len(survival.services) > _MOST_COLUMNS)
    lines += _section("What this rests on", _items([legend, *limits(survival)]))
    return "\n".join(lines) + "\n"


def _section(heading: str, lines: Sequence[str]) -> list[str]:
    return ["", f"### {heading}", "", *lines] if lines else []


def _items(sentences: Iterable[str]) -> list[str]:
    return [f"- {_plain(sentence)}" for sentence in sentences]


def _causes(survival: Survival, found: Iterable[Group]) -> list[str]:
    lines = []
    for group in found:
        details = wording.group_details(group.findings, group.standing)
        details["Gate"] = gate_wording.standing_text(group.standing, survival.gate)
        details["ID"] = listed([finding.id for finding in group.findings]) if group.fails else ""
        lines.append(f"- **{_plain(group.sentence)}**")
        lines += [f"  - {label}: {_plain(words)}" for label, words in details.items() if words]
    return lines


def _markdown_table(survival: Survival) -> list[str]:
    if len(survival.services) <= _MOST_COLUMNS:
        names = groups.in_order(survival)
        head = ["", *map(_plain, names)]
        rows = [
            [FAULTS[fault].title, *(_marked(row[name], wording.marked_text(row[name])) for name in names)]
            for fault, row in survival.table.items()
        ]
    else:
        head = ["", *survival.table]
        rows = [
            [_plain(", ".join(names)), *(_marked(cell, wording.brief_text(cell)) for cell in cells.values())]
            for names, cells in groups.alike_services(survival)
        ]
    return [f"| {' | '.join(row)} |" for row in (head, ["---"] * len(head), *rows)]


def _marked(cell: Cell, words: str) -> str:
    return f"**{_plain(words)}**" if cell.outcome == "down" else _plain(words)


def _plain(words: str) -> str:
    """Returns the text such that Markdown shows it as it is, and our own code in it as code."""
    line = code_spans.changed(words, lambda text: printable(text).replace("\n", " "))
    return "".join(f"`{text}`" if is_code else _escaped(text) for text, is_code in code_spans.pieces(line))


def _escaped(words: str) -> str:
    return re.sub(r"[\\`*_\[\]<>|&~$#!@]", lambda found: f"\\{found[0]}", words)
