"""The fixture that runs `lab grade` on one seed."""

import csv
import shlex
import sys
from pathlib import Path

import pytest

from capstan.cli.course.lab import grade_command
from capstan.course.maelstrom import grading
from tests.proc.maelstrom.test_lab_run import invoke


@pytest.fixture
def grade(monkeypatch):
    monkeypatch.setattr(grading, "SEEDS", 1)
    monkeypatch.setattr(grading, "NODE_SECONDS", 120)
    monkeypatch.setitem(grading.INTERPRETERS, ".py", sys.executable)
    Path("key").write_text("0123456789abcdef")

    def run(options):
        status, text = invoke(shlex.split(f"{options} --key key --csv grades.csv"), grade_command)
        return (
            status,
            text,
            {row["student"]: row for row in csv.DictReader(Path("grades.csv").read_text().splitlines())},
        )

    return run
