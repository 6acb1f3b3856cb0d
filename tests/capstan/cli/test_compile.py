"""`compile` in an installation of its own, in which quick stand-ins play the installer and the compiler."""

import os
import sys
import sysconfig

import pytest

from capstan.cli.main import main
from capstan.lifecycle import compiling
from cluster.base import compiled

RECORD = "capstan-1.dist-info/RECORD"
UV = """#!/bin/sh
echo "$@" > "$0.arguments"
while [ "$1" != --target ]; do shift; done
mkdir "$2" && touch "$2/fetched.py"
"""
BUILD = f"""
import fetched, pathlib
library = pathlib.Path(__file__).parent / "lib"
library.mkdir()
(library / {compiled.MANIFEST!r}).touch()
"""


@pytest.fixture
def site(tmp_path, monkeypatch):
    """An installation as `uv tool` makes it, without pip and mypy."""
    site = tmp_path / "site packages"
    for name, text in {"cluster/base/compiled/build.py": BUILD, "cluster/__init__.py": "", RECORD: "a.py,,\n"}.items():
        (site / name).parent.mkdir(parents=True, exist_ok=True)
        (site / name).write_text(text)
    (tmp_path / "Python.h").touch()
    (tmp_path / "uv").write_text(UV)
    (tmp_path / "uv").chmod(0o755)
    obstacle = compiled.obstacle
    monkeypatch.setattr(compiled, "obstacle", lambda: obstacle(site))
    monkeypatch.setattr(compiling, "ROOT", site)
    monkeypatch.setattr(compiling, "find_spec", lambda name: None)
    monkeypatch.setattr(compiling, "unmet", list)
    monkeypatch.setattr(sysconfig, "get_path", lambda name: str(tmp_path))
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setenv("CC", sys.executable)
    monkeypatch.delenv(compiled.VARIABLE, raising=False)
    return site


def test_the_compiler_stays_outside_and_the_cores_count_as_installed_files(site, capsys):
    assert main(["compile"]) == 0
    assert (site.parent / "uv.arguments").read_text().split()[-2:] == list(compiled.COMPILER)
    assert sorted(path.name for path in site.iterdir()) == ["capstan-1.dist-info", "cluster"]
    assert (site / RECORD).read_text().splitlines() == ["a.py,,", f"{compiled.LIBRARY / compiled.MANIFEST},,"]
    capsys.readouterr()
    assert main(["compile"]) == 0
    assert capsys.readouterr().out == "The cores are compiled already.\n"


def test_all_that_the_system_lacks_is_named_before_anything_is_fetched(site, monkeypatch, capsys):
    monkeypatch.setenv("CC", "absent-cc")
    (site.parent / "Python.h").unlink()
    assert main(["compile"]) == 1
    error = capsys.readouterr().err
    assert "no C compiler 'absent-cc'" in error
    assert "Python's headers are missing" in error
    assert not (site.parent / "uv.arguments").exists()


def test_an_installation_of_another_user_is_named(site, monkeypatch, capsys):
    monkeypatch.setattr(os, "access", lambda path, mode: mode != os.W_OK)  # root may write anywhere
    assert main(["compile"]) == 1
    assert f"you may not write to {site / compiled.LIBRARY.parent}" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("file", "text", "problem"),
    [
        ("../uv", "#!/bin/sh\necho the reason; exit 1", "mypy could not be fetched"),
        ("cluster/base/compiled/build.py", "raise SystemExit('the reason')", "the compiler failed"),
    ],
)
def test_a_failure_shows_its_reason_and_changes_nothing(file, text, problem, site, capsys):
    (site / file).write_text(text)
    assert main(["compile"]) == 1
    error = capsys.readouterr().err
    assert problem in error
    assert error.endswith("\n    the reason\n")
    assert not (site / compiled.LIBRARY).exists()
    assert (site / RECORD).read_text() == "a.py,,\n"
