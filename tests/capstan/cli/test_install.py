"""`install raftos`, with a script in the place of the installer."""

import sys

import pytest

from capstan.cli import install
from capstan.cli.main import main


@pytest.fixture
def installer(tmp_path, monkeypatch):
    script = tmp_path / "pip"
    monkeypatch.setattr(install, "pip_words", lambda *words: (str(script), *words))
    monkeypatch.setattr(install, "find_spec", lambda name: object() if (tmp_path / "pip.done").exists() else None)

    def write(text):
        script.write_text(f"#!/bin/sh\n{text}\n")
        script.chmod(0o755)
        return script

    return write


def test_raftos_is_installed_once_and_without_its_pins(installer, capsys):
    script = installer('echo "$*" >> "$0.done"')
    assert main(["install", "raftos"]) == 0
    assert script.with_suffix(".done").read_text().split() == ["--quiet", "--no-deps", "raftos==0.2.6"]
    assert main(["install", "raftos"]) == 0
    assert capsys.readouterr().out == f"raftos is installed in {sys.prefix}.\nraftos is installed already.\n"


@pytest.mark.parametrize(
    ("script", "problem"),
    [("echo no index; exit 1", "no index"), ("true", "but not into"), (None, "neither pip nor uv")],
)
def test_a_failure_names_its_remedy(installer, capsys, script, problem):
    if script:
        installer(script)
    assert main(["install", "raftos"]) == 1
    assert problem in capsys.readouterr().err


def test_installing_an_application_leads_to_apply(capsys):
    assert main(["install", "web", "./chart"]) == 2
    assert "`apply -f FILE` deploys manifests" in capsys.readouterr().err
