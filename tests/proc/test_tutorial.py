"""Follows the tutorial and the two guides on its shop as a reader would: it makes each change and types each command.

In the output that a page quotes, `...` stands for any text, and numbers, spaces and the zone for any others.
"""

import os
import re
import shutil
import subprocess
from contextlib import ExitStack

import pytest

from tests.kubectl.kubectl import found
from tests.lanes import ROOT
from tests.proc.harness import Shell, until

FAILURES = re.compile(r"^(VIOLATED|DOWN|dropped)\b", re.MULTILINE)
LOOKS = ("kubectl get ", "kubectl logs ", "capstan run-on ")
"""A reader repeats these commands until the cluster has caught up."""


def blocks(page):
    """Returns for each block of a page the last word and the file's name before it, its language, and its text."""
    text = (ROOT / "docs" / page).read_text("utf-8")
    return re.findall(r"(?:(\w+) `(\S+)`:\n\n)?^```(\w+)\n(.*?)^```", text, re.DOTALL | re.MULTILINE)


def pattern(line):
    text = ".*".join(map(re.escape, " ".join(line.split()).split("...")))
    text = re.sub(r"(?<!HTTP\\ )(?<!Error\\ )(?<!error:\\ )(?<![\d/])\d+(\\\.\d+)?(?![\d/])", r"[\\d.]+", text)
    return re.sub(r"zone\\ [ab]\b", "zone [ab]", text)


def missing(quoted, printed):
    """Returns the first quoted line that was not printed after the ones before it."""
    lines = (" ".join(line.split()) for line in printed.splitlines())
    wanted = (line for line in quoted.splitlines() if line != "...")
    return next((line for line in wanted if not any(re.fullmatch(pattern(line), each) for each in lines)), None)


class Reader(ExitStack):
    """Begins in a clone, and collects all that the commands print. The end of a `with` block takes its cluster down."""

    def __init__(self, home):
        super().__init__()
        self.home, self.folder, self.printed = home, home / "clone", ""
        self.environment = {**os.environ, "HOME": str(home)}
        shutil.copytree(ROOT / "scenarios/shop", self.folder / "scenarios/shop")

    def follow(self, word, name, language, text):
        if language == "console":
            for command, quoted in re.findall(r"^\$ (.*)\n((?:(?!\$).*\n)*)", text, re.MULTILINE):
                self.check(command, quoted)
        elif language == "diff":
            file = self.folder / name
            old, new = ("".join(line[1:] for line in text.splitlines(True) if line[0] != other) for other in "+-")
            assert file.read_text().count(old) == 1
            file.write_text(file.read_text().replace(old, new))
        elif word == "as":  # "Save this as FILE"
            (self.folder / name).write_text(text)
        elif language not in ("text", "bash"):
            assert name, f"no file is named for\n{text}"
            assert (self.folder / name).read_text() == text

    def check(self, command, quoted):
        if command.startswith(LOOKS):
            until(lambda: missing(quoted, self.look(command)) is None, lambda: self.look(command))
            return
        printed = self.type_in(command, 1 if FAILURES.search(quoted) else 0)
        assert missing(quoted, printed) is None, printed
        self.printed += printed

    def look(self, command):
        program, *words = command.split()
        return Shell(self.folder).attempt(*words).text if program == "capstan" else self.type_in(command, 0)

    def type_in(self, command, status):
        program, *words = command.split()
        if program == "cd":
            self.folder = self.home / words[0].removeprefix("~/")
            return ""
        if program == "export":
            name, value = words[0].split("=")
            self.environment[name] = self.type_in(f"echo {value}", 0).strip()
            return ""
        if command.startswith("capstan up "):
            return self.enter_context(Shell(self.folder).up("--workers", "2", "--dns", *words[1:]))
        if program == "capstan":
            return Shell(self.folder).run(*words, status=status)
        if program == "kubectl":
            command = command.replace(program, f"'{found()}'", 1)
        return subprocess.check_output(command, shell=True, cwd=self.folder, env=self.environment, text=True)


@pytest.mark.soak
@pytest.mark.proc
def test_the_shop_fails_for_the_reason_on_the_page_and_holds_after_the_mend(tmp_path):
    reader = Reader(tmp_path)
    for word, name, language, text in blocks("start/tutorial.md"):
        reader.follow(word, name, language, text)
        if language == "diff":
            # The shop has to recover while the cut lasts. How soon it does depends on the machine's load.
            scenario = reader.folder / "zone.yaml"
            scenario.write_text(re.sub(r"within: \d+s", "within: 100s", scenario.read_text()))
    assert re.findall(r"^(VIOLATED|HOLDS|DOWN) ", reader.printed, re.MULTILINE) == ["VIOLATED", "HOLDS", "DOWN"]
    # The page says that the green run does not answer every request.
    green = " ".join(reader.printed.partition("\nHOLDS ")[2].split())
    answered, asked = re.search(r"answers to (\d+) of (\d+) requests", green).groups()
    assert int(answered) < 0.99 * int(asked)


@pytest.mark.soak
@pytest.mark.proc
def test_survive_finds_the_flaws_of_its_guide_and_git_takes_the_diff(tmp_path, monkeypatch):
    monkeypatch.setenv("COLUMNS", "120")
    reader = Reader(tmp_path)
    for block in blocks("guides/survive.md"):
        reader.follow(*block)
    assert re.findall(r"^(DOWN|DEGRADED) ", reader.printed, re.MULTILINE) == ["DOWN", "DEGRADED"]
    assert "2 of the 9 faults tried. 4 flaws" in reader.printed


@pytest.mark.proc
def test_only_numbers_and_the_zone_may_differ_from_the_page():
    quoted = "1.5 s in zone a: 17 x HTTP 502 ...\n...\nHOLDS\n"
    assert missing(quoted, "first\n  22.25 s in zone b: 3 x HTTP 502 and more\nHOLDS\n") is None
    assert missing(quoted, "1.5 s in zone a: 17 x HTTP 503 and more\nHOLDS\n") == quoted.splitlines()[0]
    assert missing(quoted, "HOLDS\n1.5 s in zone a: 17 x HTTP 502 and more\n") == "HOLDS"
    assert missing("db-0   1/1\n", "db-0 0/1\n") == "db-0   1/1"


@pytest.mark.soak
@pytest.mark.proc
@pytest.mark.usefixtures("own_network")
def test_the_shop_runs_on_a_cluster_and_fails_while_its_database_is_cut_off(tmp_path):
    with Reader(tmp_path) as reader:
        for block in blocks("guides/run-your-application.md"):
            reader.follow(*block)
    assert "healed: f1" in reader.printed
