"""The manual: pages that are made from the program are in step with it, and links and file names lead somewhere."""

import re
from pathlib import Path

import pytest

from cluster.cli.reference import page

ROOT = Path(__file__).resolve().parents[1]
PAGES = sorted([ROOT / "README.md", *(ROOT / "docs").glob("*.md")])
LINK = re.compile(r"\]\(([^)#\s]+)(#[^)]*)?\)")
FILE = re.compile(r"`((?:cluster|nodes|store|tests|scenarios|docs|bench)/[\w./-]*\w)`")
MANUAL = re.compile(r"docs/[\w-]+\.md")


def test_the_command_reference_is_in_step(rewrite):
    file = ROOT / "docs" / "cli.md"
    if rewrite:
        file.write_text(page())
    assert file.read_text() == page(), "pytest --rewrite tests/test_docs.py"


@pytest.mark.parametrize("file", PAGES, ids=lambda file: file.name)
def test_links_and_files_that_are_named_exist(file):
    text = file.read_text()
    links = [target for target, _ in LINK.findall(text) if "://" not in target and not (file.parent / target).exists()]
    files = [name for name in FILE.findall(text) if not (ROOT / name).exists()]
    assert (links, files) == ([], [])


def test_pages_that_the_source_names_exist():
    missing = {}
    for folder in ("cluster", "nodes", "store", "bench", "tests"):
        for path in (ROOT / folder).rglob("*.py"):
            for name in MANUAL.findall(path.read_text()):
                if not (ROOT / name).exists():
                    missing.setdefault(name, []).append(path.relative_to(ROOT).as_posix())
    assert not missing
