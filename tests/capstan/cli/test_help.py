"""The first help is short, `help` reaches every command, and a number without a unit is echoed with the one it got."""

import re
from pathlib import Path

import click
import pytest

from capstan.cli import bare_numbers
from capstan.cli.command_table import COMMANDS
from capstan.cli.main import cli, main
from capstan.cli.reference import page
from capstan.cli.typed_line import read_line

TOOLS = Path(__file__).resolve().parents[3] / "capstan"


@pytest.fixture
def printed(capsys):
    def run(*words):
        assert main(words) == 0
        return capsys.readouterr().out

    return run


def listed(text):
    return re.findall(r"^  ([a-z][a-z-]*)  +[A-Za-z]", text, re.MULTILINE)


def paths(command=cli, path=()):
    yield path
    if isinstance(command, click.Group):
        for name in command.list_commands(None):
            yield from paths(command.get_command(None, name), (*path, name))


def test_the_first_help_is_short_and_names_the_way_to_the_rest(printed):
    text = printed("help")
    assert listed(text)[:3] == ["survive", "tour", "up"]
    assert len(listed(text)) <= 22
    assert "capstan help --all" in text
    assert "Kubernetes-shaped" in text


def test_all_commands_are_listed_on_demand(printed):
    assert listed(printed("help", "--all")) == list(COMMANDS)


@pytest.mark.slow
def test_help_prints_what_the_option_prints(printed):
    for path in (*paths(), ("strike", "kill")):
        assert printed("help", *path) == printed(*path, "--help"), path


def test_version_is_a_command_too(printed):
    assert printed("version") == printed("--version")


@pytest.mark.slow
def test_the_reference_has_the_options_of_up_once():
    assert page().count("- `--etcd-cacert ") == 1
    assert "All options of [`up`](#up)" in page().partition("### lab up\n")[2].partition("###")[0]


@pytest.mark.parametrize(
    ("line", "notes"),
    [
        ("delay 100 --jitter=1", ["delay 100 means 100 seconds", "--jitter 1 means 1 second"]),
        ("delay --from worker-0 0.5", ["delay 0.5 means 0.5 seconds"]),
        ("loss 1", ["loss 1 means 100%"]),
        ("run x --url http://web/ --at-least 0.07", ["--at-least 0.07 means 7%"]),
        ("hunt store --for 10", ["--for 10 means 10 seconds"]),
        ("gym check --within 10", ["--within 10 means 10 seconds"]),
        ("check-operator --settle 2", ["--settle 2 means 2 seconds"]),
        ("delay 100ms --for 0", []),
        ("loss 30", []),
        ("heal --for 5", []),
        ("exec web -- curl --timeout 5", []),
        ("up --workers 5", []),
    ],
)
def test_a_bare_number_is_echoed_with_its_unit(line, notes):
    assert list(bare_numbers.notes(read_line(cli, line.split()))) == [f"note: {note}" for note in notes]


def test_the_note_stays_out_of_standard_output(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    main(["failures", "no-such-part", "--for", "10", "-o", "json"])
    out, err = capsys.readouterr()
    assert (out, err.splitlines()[0]) == ("", "note: --for 10 means 10 seconds")


def test_no_option_with_a_unit_is_forgotten():
    source = "".join(file.read_text() for file in TOOLS.rglob("*.py"))
    parsed = set(re.findall(r'parse_(?:duration|share)\([^()]*place="(--[a-z-]+)"', source))
    assert len(parsed) > 5
    assert parsed <= bare_numbers.DURATIONS | bare_numbers.SHARES
