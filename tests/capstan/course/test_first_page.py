"""The commands on the first page of the course print what the page shows."""

import re
from pathlib import Path

import pytest

from capstan.cli.main import main

pytestmark = pytest.mark.slow

PAGE = Path(__file__).resolve().parents[3] / "docs/course/README.md"


def test_the_commands_print_what_the_page_shows(tmp_path, monkeypatch, capsys):
    """On the page, `...` stands for any text."""
    monkeypatch.chdir(tmp_path)
    statuses = []
    for command, shown in re.findall(r"^\$ capstan (.*)\n((?:[^$`].*\n)+)", PAGE.read_text(), re.MULTILINE):
        statuses.append(main(command.split()))
        printed = capsys.readouterr().out
        assert re.fullmatch(".*".join(map(re.escape, shown.split("..."))), printed, re.DOTALL), printed
    assert statuses == [0, 0, 1]
