"""The manual: pages that are made from the program are in step with it, and links and file names lead somewhere."""

import json
import re
import shutil
import subprocess  # noqa: TID251
import sys
from pathlib import Path

import click
import pytest

from capstan.cli.main import cli, main
from capstan.cli.reference import page
from capstan.lifecycle.options.option_names import shown_names

ROOT = Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"
PAGES = sorted([ROOT / "CHANGELOG.md", ROOT / "README.md", *DOCS.rglob("*.md")])
README = (ROOT / "README.md").read_text()
LINK = re.compile(r"\]\(([^)#\s]*)(?:#([^)]*))?\)")
FILE = re.compile(r"`((?:capstan|cluster|nodes|store|tests|scenarios|docs|bench)/[\w./-]*\w)`")
MANUAL = re.compile(r"(docs/[\w/-]+\.md)(?:#([\w-]+))?")


def test_the_command_reference_is_in_step(rewrite):
    file = ROOT / "docs/reference/cli.md"
    if rewrite:
        file.write_text(page())
    assert file.read_text() == page(), "pytest --rewrite tests/test_docs.py"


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


def test_the_indexes_link_to_every_page():
    linked = {index.parent / path for index in DOCS.rglob("README.md") for path, _ in LINK.findall(index.read_text())}
    assert [file for file in PAGES if file not in linked] == [*PAGES[:2], DOCS / "README.md"]


def test_the_manual_has_five_folders_and_its_first_two_fit_into_an_evening():
    """Two hours of reading, at 150 words a minute."""
    assert {file.parent.name for file in PAGES[3:]} == {"start", "guides", "course", "reference", "contributing"}
    assert sum(len(file.read_text().split()) for file in PAGES if file.parent.name in ("start", "guides")) < 18_000


def test_pictures_are_small_and_shown():
    shown = {(file.parent / path).resolve() for file in PAGES for path, _ in LINK.findall(file.read_text())}
    assert [file for file in DOCS.rglob("*.png") if file not in shown or file.stat().st_size > 200_000] == []


@pytest.mark.slow
def test_the_site_builds_with_every_page_link_and_a_search(tmp_path):
    pytest.importorskip("mkdocs")
    command = [sys.executable, "-m", "mkdocs", "build", "--strict", "--site-dir", tmp_path]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    found = json.loads((tmp_path / "search/search_index.json").read_text())["docs"]
    assert len({entry["location"].partition("#")[0] for entry in found}) == len(PAGES) - 1
    start = (tmp_path / "index.html").read_text()
    assert not re.search(r"<(script|link|img)[^>]+//", start), "it loads from elsewhere"
    assert 'data-md-component="source"' not in start, "the theme would ask for a repository's statistics"


def test_the_site_has_the_colours_and_the_logo_of_the_live_page():
    ours = re.findall(r"--\w+: #\w+;", (DOCS / "theme/manual.css").read_text())
    theirs = re.findall(r"--\w+: #\w+;", (ROOT / "capstan/report/assets/theme.css").read_text())
    assert ours
    assert ours == [colour for colour in theirs if colour.partition(":")[0] in {c.partition(":")[0] for c in ours}]
    assert (DOCS / "theme/icon.svg").read_text() == (ROOT / "capstan/ui/assets/icon.svg").read_text()


def test_the_readme_gives_the_agreement_of_two_real_runs():
    """tests/fidelity/stories/test_ranges.py has that of the simulator."""
    evidence = (DOCS / "reference/evidence.md").read_text()
    count, share = re.search(r"agrees with the first in\s+(\d+ of \d+) observations (\(.*?\))", evidence).groups()
    assert f"{count} reactions {share}" in README


def command_lines(text):
    """Yields the words after `capstan` of each command in a page, up to where the shell or another program goes on."""
    pattern = r"(?:^ *(?:\$ )?|`)(?:capstan|python3 launch\.py) ((?:'[^'\n]*'|\"[^\"\n]*\"|[^`\n])*)"
    for found in re.finditer(pattern, text, re.MULTILINE):
        line = re.sub(r"'[^']*'|\"[^\"]*\"", "TEXT", found[1])
        yield re.split(r"  | # | -- | \\?\| |;| && | > ", line)[0].split()


def unknown_words(words):
    """Returns the command or the options that today's help does not show."""
    command, words = cli, words[2:] if words[:1] == ["-C"] else list(words)
    while isinstance(command, click.Group) and words and re.fullmatch(r"[a-z][a-z-]*", words[0]):
        command = command.get_command(click.Context(command), name := words.pop(0))
        if command is None:
            return [name]
    if command.name == "gym":  # without a command, it means `start`
        command = command.get_command(click.Context(command), "start")
    known = {name for each in command.params if isinstance(each, click.Option) for name in shown_names(each)}
    options = (re.match(r"\[?(--[a-z][a-z0-9-]*|-[a-zA-Z](?!\w))", word) for word in words)
    return [found[1] for found in options if found and found[1] not in (*known, "--help", "-h")]


@pytest.mark.parametrize("file", PAGES, ids=lambda file: file.relative_to(ROOT).as_posix())
def test_commands_and_options_are_those_of_the_help(file):
    assert [words for words in command_lines(file.read_text()) if unknown_words(words)] == []


def test_a_wrong_command_or_a_hidden_option_is_found():
    page = "$ capstan up --name a --workers 2\nRun `capstan store stats` or `capstan exec p -- ls --all`, then --no."
    assert [unknown_words(words) for words in command_lines(page)] == [["--name"], ["stats"], []]


@pytest.mark.parametrize(("number", "status"), [(0, 1), (1, 0), (2, 1)], ids=["cap", "daemonset", "shop"])
def test_own_manifests_give_what_the_readme_shows(number, status, tmp_path, monkeypatch, capsys):
    """In the README, `...` stands for any text, and the terminal decides where lines break."""
    _, cap, daemonset, shop = README.rpartition("```console\n")[2].partition("```")[0].split("$ ")
    command, _, shown = (cap, daemonset, shop)[number].partition("\n")
    for folder in ("scenarios/shop", "scenarios/manifests"):
        shutil.copytree(ROOT / folder, tmp_path / folder)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "120")
    assert main(command.split()[2:]) == status
    printed, parts = " ".join(capsys.readouterr().out.split()), " ".join(shown.split()).split("...")
    assert re.fullmatch(".*".join(re.escape(part.strip()) for part in parts), printed), printed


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
