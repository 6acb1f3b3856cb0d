"""An option has one name and one meaning in all commands."""

import click
import pytest

from capstan.cli.main import cli, main
from capstan.lifecycle.options.option_names import shown_names


def commands(command=cli, path=()):
    if not isinstance(command, click.Group):
        yield " ".join(path), command
        return
    context = click.Context(command)
    for name in command.list_commands(context):
        yield from commands(command.get_command(context, name), (*path, name))


def options():
    return [(path, o) for path, command in commands() for o in command.params if isinstance(o, click.Option)]


def showing(name):
    return {path for path, option in options() if name in shown_names(option)}


@pytest.mark.parametrize(
    ("name", "paths"),
    [
        ("--name", {"container run"}),
        ("--on", set()),
        ("--pull", set()),
        ("--json", set()),
        ("--keep", {"tour"}),
        ("--from", {"delay", "loss"}),
        ("--to", {"delay", "loss"}),
    ],
)
def test_a_name_that_had_several_meanings_has_at_most_one(name, paths):
    assert showing(name) == paths


def test_output_is_always_a_format_and_out_is_always_a_path():
    for path, option in options():
        if "--output" in shown_names(option):
            assert "json" in f"{option.help} {getattr(option.type, 'choices', '')}", path
        if "--out" in shown_names(option):
            assert "file" in option.help.lower() or "folder" in option.help.lower(), path


@pytest.mark.parametrize(
    ("line", "error"),
    [
        ("run leader-paused --dask dev", "--dask: 'dev' is no Dask scheduler"),
        ("run leader-paused --dask dask://127.0.0.1:1 --cluster dev", "leave out --cluster"),
        ("check history.edn --out copy.edn", "add --to-format"),
    ],
)
def test_the_options_that_were_one_are_not_taken_for_each_other(line, error, capsys):
    assert (main(line.split()), error in capsys.readouterr().err) == (2, True)


@pytest.mark.parametrize(
    ("line", "remedy"),
    [
        ("up --name a", "use --cluster NAME"),
        ("tour --json", "use --output json"),
        ("check history.edn --to-format edn -o copy.edn", "--out FILE"),
    ],
)
def test_the_name_of_another_tool_is_refused_with_ours(line, remedy, capsys):
    assert (main(line.split()), remedy in capsys.readouterr().err) == (2, True)
