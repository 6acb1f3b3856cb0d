"""A number that nothing can mean is refused at its option, whichever command has it."""

import click
import pytest

import capstan
from capstan.campaign import seeds
from capstan.cli import huge_numbers
from capstan.cli.main import cli, main
from capstan.cli.typed_line import read_line
from cluster.base.errors import UsageError
from tests.capstan.cli.parameters import parameters

HUGE = "9" * 20


def is_refused(command, name, parameter, text):
    try:
        parameter.type.convert(text, parameter, None)
    except click.BadParameter:
        return True
    words = [name, text] if isinstance(parameter, click.Option) else ["--", *["x"] * position(command, parameter), text]
    try:
        huge_numbers.refuse(read_line(cli, [*command.split(), *words]))
    except UsageError:
        return True
    return False


def position(command, argument):
    arguments = [each for name, _, each in parameters() if name == command and isinstance(each, click.Argument)]
    return arguments.index(argument)


def test_every_numeric_option_and_argument_refuses_them():
    kinds = click.types.IntParamType, click.types.FloatParamType
    numeric = [each for each in parameters() if isinstance(each[2].type, kinds)]
    assert len(numeric) > 80
    texts = HUGE, f"-{HUGE}", "1e300", "inf", "nan"
    assert [(*each[:2], text) for each in numeric for text in texts if not is_refused(*each, text)] == []
    assert not is_refused(*next(each for each in numeric if each[:2] == ("run", "--seed")), str(2**63 - 1))


@pytest.mark.parametrize("text", [HUGE, f"0:{HUGE}", f"{HUGE}:{int(HUGE) + 1}"])
@pytest.mark.parametrize("command", ["run leader-paused --world sim", "hunt store", "zoo", "cap --world sim"])
def test_seeds(command, text, tmp_path, capsys):
    assert main(["-C", str(tmp_path), *command.split(), "--seeds", text]) == 2
    assert capsys.readouterr().err.startswith("error: --seeds: ")


def test_the_command_line_asks_before_it_runs(tmp_path, capsys):
    assert main(["-C", str(tmp_path), "run", "leader-paused", "--world", "sim", f"--seed=-{HUGE}"]) == 2
    assert capsys.readouterr().err.startswith("error: --seed: ")
    assert list(tmp_path.iterdir()) == []


def test_the_last_seed_that_fits():
    assert seeds.parse("1", 2**63 - 1) == range(2**63 - 1, 2**63)
    with pytest.raises(UsageError):
        seeds.parse("2", 2**63 - 1)
    with pytest.raises(UsageError):
        capstan.sweep("leader-paused", seeds=range(int(HUGE)))
