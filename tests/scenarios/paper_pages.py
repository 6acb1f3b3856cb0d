"""Holds the tables and the pictures of a page of the course against a shipped sweep."""

import csv
import re
import shlex

from capstan.cli.main import main
from tests.lanes import ROOT
from tests.proc.transcripts import steps_of


def run_command_of(page, folder, *more):
    """Runs the page's command with its results in this folder. Returns the rows of the summary."""
    [step] = steps_of(page)
    *words, _ = shlex.split(step.command)[1:]
    assert words[-1] == "--out"
    assert main([*words, str(folder), *more]) == 0
    return summary_of(folder)


def summary_of(folder):
    return list(csv.DictReader((folder / "summary.csv").read_text(encoding="utf-8-sig").splitlines()))


def _with_rows(text, heading, rows):
    lines = "".join(f"| {' | '.join(row)} |\n" for row in rows)
    table = rf"(?m)^(\| {re.escape(heading)} \|.*\n.*\n)(\|.*\n)*"
    text, count = re.subn(table, lambda found: found[1] + lines, text)
    assert count == 1
    return text


def assert_page_shows(page, folder, tables, rewrite):
    """`tables` maps the first headings of each table to its rows. A picture PAGE-NAME.svg is the plot NAME.svg, which
    lies in the folder or below it."""
    file = ROOT / page
    text = file.read_text()
    for heading, rows in tables.items():
        text = _with_rows(text, heading, rows)
    wanted = {file: text}
    plots = re.findall(rf"\]\({file.stem}-([\w-]+)\.svg\)", text)
    assert plots
    for name in plots:
        [plot] = folder.rglob(f"{name}.svg")
        wanted[file.with_name(f"{file.stem}-{name}.svg")] = plot.read_text()
    for shown, content in wanted.items():
        if rewrite:
            shown.write_text(content)
        assert shown.read_text() == content, f"{shown.name} is outdated; run this test with --tier soak --rewrite"
