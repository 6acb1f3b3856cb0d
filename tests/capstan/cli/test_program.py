"""The commands that Capstan prints can be pasted into a shell in any folder; its help and version are in reach."""

import json
import shlex
import shutil
import sys
import tomllib
from pathlib import Path

import click
import pytest

from capstan.cli.main import cli, main
from capstan.execution.source import source
from cluster.base.errors import StatusError, UsageError
from cluster.base.program import _installed_script, called_as, cluster_command, command_line, program

ROOT = Path(__file__).resolve().parents[3]


@pytest.fixture
def script(tmp_path, monkeypatch):
    """The script of an editable installation of this checkout, in an environment that PATH does not have."""
    records = tmp_path / "an env/lib/capstan-1.dist-info"
    records.mkdir(parents=True)
    (records / "RECORD").write_text("../bin/capstan,sha256=x,1\n")
    (records / "direct_url.json").write_text(json.dumps({"url": ROOT.as_uri(), "dir_info": {"editable": True}}))
    path = tmp_path / "an env/bin/capstan"
    path.parent.mkdir()
    path.touch(0o755)
    monkeypatch.setenv("PATH", "/nowhere")
    _installed_script.cache_clear()
    with monkeypatch.context() as patch:
        patch.setattr(sys, "path", [str(records.parent)])
        yield path
    _installed_script.cache_clear()


@pytest.fixture
def named():
    called_as("capstan")
    yield
    called_as("")


def test_the_program_is_capstan_only_if_path_finds_this_installation(script, tmp_path, monkeypatch):
    assert shlex.split(program()) == [str(script)]
    monkeypatch.setenv("PATH", str(script.parent))
    assert program() == "capstan"
    monkeypatch.chdir(script.parents[1])
    monkeypatch.setenv("PATH", "bin")
    assert shlex.split(program()) == [str(script)]
    monkeypatch.setenv("PATH", f"{tmp_path}:{script.parent}")
    shutil.copy(script, tmp_path)
    assert shlex.split(program()) == [str(script)]
    (tmp_path / "capstan").unlink()
    (tmp_path / "capstan").symlink_to(script)  # as pipx and uv do
    assert program() == "capstan"


@pytest.mark.parametrize(
    "origin", [{"url": "file:///another", "dir_info": {"editable": True}}, {"url": ROOT.as_uri(), "dir_info": {}}]
)
def test_a_checkout_that_is_not_installed_names_its_launcher(origin, script, monkeypatch):
    (script.parents[1] / "lib/capstan-1.dist-info/direct_url.json").write_text(json.dumps(origin))
    monkeypatch.setenv("PATH", str(script.parent))
    assert shlex.split(program()) == [sys.executable, str(ROOT / "launch.py")]


def test_command_lines_are_quoted_and_absolute(named, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert command_line("report", Path("a run")) == f"capstan report '{tmp_path}/a run'"
    assert cluster_command(Path("/a b/.capstan/dev"), "up") == "capstan -C '/a b' up"
    assert cluster_command(Path("/a/.capstan/x"), "exec", "p", "--", "ls") == "capstan -C /a exec p --cluster x -- ls"


def test_a_launch_script_that_was_typed_in_the_clusters_folder_needs_no_option_c(named, monkeypatch):
    monkeypatch.chdir(ROOT)
    called_as("python3 launch.py")
    assert cluster_command(ROOT / ".capstan/dev", "down") == "python3 launch.py down"
    assert cluster_command(Path("/a/.capstan/dev"), "down") == "python3 launch.py -C /a down"


def test_a_command_works_in_the_folder_of_option_c(tmp_path, monkeypatch):
    (tmp_path / "a b/c").mkdir(parents=True)
    shutil.copy(ROOT / "scenarios/minority-with-leader.yaml", tmp_path / "a b/c/mine.yaml")
    monkeypatch.chdir(tmp_path)
    assert main(["scenario", "check", "mine.yaml"]) == 2
    assert main(["-C", "a b/c", "scenario", "check", "mine.yaml"]) == 0
    assert main(["-C", "a b", "-Cc", "scenario", "check", "mine.yaml"]) == 0
    assert Path.cwd() == tmp_path


@pytest.mark.parametrize(
    ("words", "said"),
    [(["-C", "/no/such", "status"], "-C: '/no/such' is not a folder"), (["-C"], "requires an argument")],
)
def test_a_wrong_folder_is_named(words, said, capsys):
    assert main(words) == 2
    assert said in capsys.readouterr().err


@pytest.mark.parametrize("group", [[], ["store"], ["store", "member"], ["lab"]])
def test_a_group_without_a_command_prints_its_help(group, capsys):
    assert main([*group, "--help"]) == 0
    expected = capsys.readouterr().out
    main(group)
    assert capsys.readouterr() == (expected, "")
    assert expected.startswith(" ".join(["Usage: capstan", *group]))


def test_the_version_is_that_of_the_project(capsys):
    version = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
    assert main(["--version"]) == 0
    assert capsys.readouterr().out.startswith(f"capstan {version}+{source()[:12]}, Python 3.")


@pytest.mark.parametrize(
    ("error", "said"),
    [
        (UsageError("two problems:\n  one\n  two"), "error: two problems:\n  one\n  two\n"),
        (TimeoutError(), "error: TimeoutError: no answer in time; see `capstan -C / status --cluster x`\n"),
        (
            StatusError("Timeout", "no answer", definite=True),
            "error: no answer (see `capstan -C / status --cluster x`)\n",
        ),
    ],
)
def test_errors_keep_their_lines_and_name_the_cluster(error, said, named, monkeypatch, capsys):
    def fail(**arguments):
        raise error

    monkeypatch.setattr(cli, "main", fail)
    assert main(["-C", "/", "get", "pods", "--cluster=x"]) != 0
    assert capsys.readouterr().err == said


def test_no_help_names_the_launcher():
    seen = 0
    for context in _contexts(click.Context(cli, info_name="capstan")):
        assert "launch.py" not in context.get_help(), context.command_path
        seen += 1
    assert seen > 50


def _contexts(context):
    yield context
    if isinstance(context.command, click.Group):
        for name in context.command.list_commands(context):
            yield from _contexts(click.Context(context.command.get_command(context, name), context, name))
