"""A container of a built-in image is shown no folder of the user's, wherever that lies."""

import os
import sys
from pathlib import Path

import pytest

from cluster.proc.sandbox.landlock import _without
from cluster.proc.sandbox.spec import SYSTEM, is_within
from nodes.runtime import machine_files as module
from nodes.runtime.machine_files import machine_files, with_links


@pytest.mark.parametrize("system", [*SYSTEM, "/usr/src", "/usr/local/src"])
def test_the_users_folders_are_hidden_in_each_folder_of_the_system(system, monkeypatch):
    home, project, run = (os.path.realpath(f"{system}/{name}") for name in ("home", "project", "run"))
    monkeypatch.setenv("HOME", home)
    found = machine_files(Path(run), f"{project}/.capstan/images")
    assert {home, project, run} <= set(found.hidden)


@pytest.mark.parametrize("home", ["/", "/usr", "/usr/sbin", "/bin"])
def test_a_home_folder_that_is_the_systems_hides_no_program(home, monkeypatch, tmp_path):
    monkeypatch.setenv("HOME", home)
    assert machine_files(tmp_path, "").hidden == ()


def test_neither_the_checkout_nor_the_prefix_of_python_is_shown_whole(tmp_path):
    shown = [path for path in machine_files(tmp_path, "").shown if not os.path.islink(path)]
    assert is_within(os.path.realpath(module.__file__), shown)
    assert is_within(os.path.realpath(os.__file__), shown)
    for folder in (Path(module.__file__).parents[2], sys.prefix, sys.base_prefix):
        assert not is_within(os.path.realpath(f"{folder}/marked"), shown)


def test_what_only_root_may_read_is_left_out_of_a_folder(tmp_path):
    for name, mode in {"open": 0o644, "ssl/open": 0o644, "ssl/key": 0o640, "shadow": 0o600}.items():
        (tmp_path / name).parent.mkdir(0o755, exist_ok=True)
        (tmp_path / name).touch()
        (tmp_path / name).chmod(mode)
    (tmp_path / "ssl").chmod(0o755)
    (tmp_path / "link").symlink_to("shadow")
    hidden = list(module._only_for_root(str(tmp_path)))
    assert sorted(_without(str(tmp_path), hidden)) == [f"{tmp_path}/open", f"{tmp_path}/ssl/open"]


def test_each_link_on_the_way_is_named(tmp_path):
    top = tmp_path.resolve()
    (top / "real/bin").mkdir(parents=True)
    (top / "real/bin/python3").touch()
    (top / "real/bin/python").symlink_to("../bin/python3")
    (top / "current").symlink_to(top / "real")
    expected = ("current", "real/bin/python", "real/bin/python3")
    assert list(with_links(top / "current/bin/python")) == [str(top / name) for name in expected]
