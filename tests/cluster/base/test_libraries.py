"""Advice on a missing library fits the installation, and never leads to the other project named capstan."""

import re
import shlex
import sys

import pytest

from cluster.base import libraries
from cluster.base.libraries import ROOT, install_command


def test_the_libraries_of_an_extra_go_into_the_running_python():
    assert shlex.split(install_command(["dask"])) == [sys.executable, "-m", "pip", "install", "distributed>=2027.1.0"]


def test_an_environment_without_pip_gets_its_extras_from_uv(monkeypatch):
    monkeypatch.setattr(sys, "path", [entry for entry in sys.path if "-packages" not in entry])
    expected = ["uv", "pip", "install", "--python", sys.executable, "distributed>=2027.1.0"]
    assert shlex.split(install_command(["dask"])) == expected


def test_pipx_injects_them(tmp_path, monkeypatch):
    (tmp_path / "pipx_metadata.json").touch()
    monkeypatch.setattr(sys, "prefix", str(tmp_path))
    assert install_command(["redis"]) == f"pipx inject {tmp_path.name} 'redis>=8.2.1'"


@pytest.mark.parametrize("extra", libraries.clone_project()["optional-dependencies"])
def test_no_extra_asks_the_registry_for_capstan(extra):
    wanted = shlex.split(install_command([extra]))[4:]
    assert wanted
    assert not [requirement for requirement in wanted if "capstan" in requirement]


def test_an_installed_package_reads_its_extras_from_its_metadata(tmp_path, monkeypatch):
    (tmp_path / "pyproject.toml").write_text('[project]\nname = "another"\n')
    (tmp_path / "capstan-1.dist-info").mkdir()
    lines = ["click>=8", 'a[b]>=1; extra == "one"', 'capstan[one]; extra == "two"', 'c<2,>=1; extra == "two"']
    (tmp_path / "capstan-1.dist-info/METADATA").write_text("".join(f"Requires-Dist: {line}\n" for line in lines))
    monkeypatch.setattr(libraries, "ROOT", tmp_path)
    assert shlex.split(install_command(["two", "one"]))[4:] == ["a[b]>=1", "c<2,>=1"]


def test_no_message_or_page_names_an_extra_of_the_other_project():
    folders = ("bench", "capstan", "cluster", "nodes", "store", "docs", "labs", "scenarios")
    files = [path for folder in folders for path in (ROOT / folder).rglob("*") if path.suffix in (".py", ".md")]
    assert [path for path in files if re.search(r"capstan\[[^]]*\](?! @ )", path.read_text())] == []
