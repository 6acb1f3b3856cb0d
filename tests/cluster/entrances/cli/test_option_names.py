"""An option has one name and one meaning in all commands, and its earlier names work without being shown."""

import click
import pytest

from cluster._entrances.cli.main import cli, main
from cluster._library.federation import request
from cluster._library.spec.option_names import Renamed, shown_names
from cluster._library.spec.options import from_keywords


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


def parse(line):
    path, command = max(((p, c) for p, c in commands() if line.startswith(f"{p} ")), key=lambda found: len(found[0]))
    return command.make_context(path, line.removeprefix(path).split()).params


@pytest.mark.parametrize(
    ("earlier", "today"),
    [
        ("up --name a --pull", "up --cluster a --pull-images"),
        ("up --no-pull", "up --no-pull-images"),
        ("get pods --name=a", "get pods --cluster=a"),
        ("survive --on a", "survive --cluster a"),
        ("run s --on a --keep k", "run s --cluster a --keep-failures k"),
        ("hunt --on dask://h:1", "hunt --dask dask://h:1"),
        ("report r -o f", "report r --out f"),
        ("scenario convert s --to capstan --output f", "scenario convert s --to-format capstan --out f"),
        ("federation up --pull west", "federation up --pull-members west"),
        ("federation join west --push", "federation join west --push-mode"),
        ("store compact --keep 3", "store compact --keep-revisions 3"),
        ("certs renew --days 3", "certs renew --cert-days 3"),
        ("lab new x --from 3", "lab new x --template 3"),
        ("check-operator --steps s --workload w --fault f", "check-operator --steps s --operator w --trial f"),
    ],
)
def test_an_earlier_name_means_the_same(earlier, today):
    assert parse(earlier) == parse(today)


def test_python_takes_both_names_as_keywords():
    assert from_keywords({"pull": True}) == from_keywords({"pull_images": True}) == {"pull": True}
    earlier, today = (request.read(["east", "west"], {name: ["west"]}) for name in ("pull", "pull_members"))
    assert earlier == today != request.read(["east", "west"], {})


def test_the_help_shows_no_earlier_name():
    found = [(path, option) for path, option in options() if isinstance(option, Renamed) and option.earlier]
    assert len(found) > 80
    for path, option in found:
        names, _ = option.get_help_record(click.Context(click.Command(path)))
        assert not option.earlier & set(names.replace(",", " ").split()), path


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
