"""The manual: pages that are made from the program are in step with it, and links and file names lead somewhere."""

import re
from pathlib import Path

import pytest

from cluster._entrances.cli.main import main
from cluster._entrances.cli.reference import page
from tests.differential import known

ROOT = Path(__file__).resolve().parents[1]
PAGES = sorted([ROOT / "README.md", *(ROOT / "docs").rglob("*.md")])
README = (ROOT / "README.md").read_text()
LINK = re.compile(r"\]\(([^)#\s]*)(?:#([^)]*))?\)")
FILE = re.compile(r"`((?:cluster|nodes|store|tests|scenarios|docs|bench)/[\w./-]*\w)`")
MANUAL = re.compile(r"(docs/[\w/-]+\.md)(?:#([\w-]+))?")


def test_the_command_reference_is_in_step(rewrite):
    file = ROOT / "docs/reference/cli.md"
    if rewrite:
        file.write_text(page())
    assert file.read_text() == page(), "pytest --rewrite tests/test_docs.py"


def test_the_table_of_differences_is_in_step(rewrite):
    file = ROOT / "docs/reference/kubernetes.md"
    between = r"(?<=<!-- differences -->\n\n).*(?=\n\n<!-- end of differences -->)"
    text, count = re.subn(between, lambda _: known.table(), file.read_text(), flags=re.DOTALL)
    if rewrite:
        file.write_text(text)
    assert (count, file.read_text()) == (1, text), "edit known.yaml, then pytest --rewrite tests/test_docs.py"


def anchors(file):
    """The anchors that GitHub gives to the headings of a page."""
    prose = re.sub(r"^```.*?^```", "", file.read_text(), flags=re.MULTILINE | re.DOTALL)
    headings = re.findall(r"^#+ (.*)", prose, re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def broken_links(file):
    broken = []
    for path, anchor in LINK.findall(file.read_text()):
        target = file.parent / path if path else file
        if "://" not in path and not (target.exists() and (not anchor or anchor in anchors(target))):
            broken.append(f"{path}#{anchor}")
    return broken


@pytest.mark.parametrize("file", PAGES, ids=lambda file: file.relative_to(ROOT).as_posix())
def test_links_and_files_that_are_named_exist(file):
    files = [name for name in FILE.findall(file.read_text()) if not (ROOT / name).exists()]
    assert (broken_links(file), files) == ([], [])


def test_a_missing_page_or_heading_is_found(tmp_path):
    file = tmp_path / "a.md"
    file.write_text("## One `of`, two\n```\n# code\n```\n[](#one-of-two) [](a.md#one-of-two) [](#code) [](b.md)")
    assert broken_links(file) == ["#code", "b.md#"]


def test_the_readme_links_to_every_page():
    linked = {ROOT / path for path, _ in LINK.findall(README)}
    assert [file.name for file in PAGES if file not in linked] == ["README.md"]


def test_the_picture_is_small():
    assert (ROOT / "docs/start/live-page.png").stat().st_size < 200_000


def test_the_scenario_of_the_readme_prints_what_the_readme_shows(tmp_path, monkeypatch, capsys):
    """In the README, `...` stands for any text."""
    scenario, console = (README.partition(f"```{kind}\n")[2].partition("```")[0] for kind in ("yaml", "console"))
    command, _, shown = console.partition("\n")
    words = command.split()[2:]
    monkeypatch.chdir(tmp_path)
    Path(words[1]).write_text(scenario)
    assert len(scenario.splitlines()) == 10
    assert main(words) == 0
    printed = capsys.readouterr().out
    assert re.fullmatch(".*".join(map(re.escape, shown.split("..."))), printed, re.DOTALL), printed


def test_pages_and_headings_that_messages_and_comments_name_exist():
    missing = {}
    for path in tracked_texts():
        for name, anchor in MANUAL.findall(path.read_text()):
            if not (ROOT / name).exists() or (anchor and anchor not in anchors(ROOT / name)):
                missing.setdefault(f"{name}#{anchor}", []).append(path.relative_to(ROOT).as_posix())
    assert not missing


def tracked_texts():
    folders = ("capstan", "cluster", "nodes", "store", "bench", "tests", "labs", "scenarios", ".ci")
    kinds = (".py", ".md", ".yaml", ".toml", ".j2", ".js", ".html")
    found = [path for folder in folders for path in (ROOT / folder).rglob("*") if path.suffix in kinds]
    return [*found, ROOT / "Makefile", ROOT / "pyproject.toml"]
