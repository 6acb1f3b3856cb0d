"""Fixtures that call `lab` as students and teachers do."""

import shlex
from pathlib import Path

import pytest

from capstan.cli.main import main
from tests.capstan.course.labs.folders import change, drop_search


@pytest.fixture
def lab(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("key").write_text("0123456789abcdef")

    def run(line, status=0):
        """With the status None, the caller judges a file of results instead."""
        found = main(["lab", *shlex.split(line)])
        text = "".join(capsys.readouterr())
        assert status in (found, None), text
        return text

    return run


@pytest.fixture
def short(lab):
    lab("new short --template 6")
    drop_search("short")
    change("short/lab.yaml", "hours: 4", "hidden: 5")
