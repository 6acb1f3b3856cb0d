"""Files that change all at once, parts that do not, and a machine's own root."""

import os
from contextlib import suppress
from pathlib import Path

import pytest

from nodes.runtime.container_files import ContainerFiles
from nodes.runtime.interface import Mount, RuntimeFailure, Volume
from nodes.runtime.volume_folders import VolumeFolders
from tests.nodes.runtime.test_container_files import KEY, spec

OLD = Volume("v", {"a": b"1", "sub/b": b"1", "old": b""}, mode=0o400)
NEW = Volume("v", {"a": b"2", "sub/b": b"2", "new": b""}, mode=0o400)


@pytest.mark.parametrize("steps", range(9))
def test_an_update_that_is_cut_short_shows_one_version(tmp_path, monkeypatch, steps):
    folders = VolumeFolders(str(tmp_path))
    folders.set_up("u", OLD)
    left = iter(range(steps))
    with monkeypatch.context() as patch, suppress(StopIteration):
        for name in ("write_bytes", "symlink_to", "replace", "unlink"):
            right = getattr(Path, name)
            patch.setattr(Path, name, lambda *args, right=right, **more: (next(left), right(*args, **more))[1])
        folders.set_up("u", NEW)
    place = folders.place("u", NEW)
    assert (place / "a").read_text() == (place / "sub/b").read_text()
    folders.set_up("u", NEW)
    assert (place / "a").read_text() == "2"
    assert set(os.listdir(place)) == {"a", "sub", "new", "..data", os.readlink(place / "..data")}


def test_a_sub_path_and_a_mount_inside_another_outlast_an_update(tmp_path):
    files = ContainerFiles(str(tmp_path))
    mounts = (Mount("tmp", "/etc/app/tmp"), Mount("v", "/etc/app"), Mount("v", "/one", "a"))
    home = files.prepare(spec(OLD, Volume("tmp"), mounts=mounts)).work
    VolumeFolders(str(tmp_path)).set_up(KEY.pod, NEW)
    assert ((home / "etc/app/a").read_text(), (home / "one").read_text()) == ("2", "1")
    assert (home / "one").stat().st_mode & 0o777 == 0o400
    assert (home / "etc/app/tmp").is_dir()


def test_a_mount_replaces_no_data_of_a_disk(tmp_path):
    files, disk = ContainerFiles(str(tmp_path / "node")), Volume("d", disk="..")
    home = files.prepare(spec(disk, mounts=(Mount("d", "/data"),))).work
    assert (home / "data").resolve().parent == tmp_path / ".disks"
    (home / "data/a").write_text("mine")
    with pytest.raises(RuntimeFailure, match="would replace data"):
        files.prepare(spec(disk, OLD, mounts=(Mount("d", "/data"), Mount("v", "/data/a", "a"))))
    assert (home / "data/a").read_text() == "mine"


def test_host_paths_are_checked_inside_the_machine(tmp_path):
    folders = VolumeFolders(str(tmp_path))
    for path, type in (
        ("/a/b", "DirectoryOrCreate"),
        ("/a/f", "FileOrCreate"),
        ("/a/f", "File"),
        ("/a/f", ""),
        ("/var/log", "Directory"),
    ):
        folders.set_up("u", Volume("v", host_path=path, host_type=type))
    (tmp_path / ".host/link").symlink_to(tmp_path)
    for path, type, why in (
        ("/a/f", "DirectoryOrCreate", "is not a directory"),
        ("/a/b", "File", "is not a file"),
        ("/a/f", "Socket", "is not a socket file"),
        ("/none/f", "FileOrCreate", "No such file"),
        ("/../x", "", "leads out"),
        ("/link/x", "", "a link leads"),
        ("/" + "x" * 300, "", "too long"),
    ):
        with pytest.raises(RuntimeFailure, match=why):
            folders.set_up("u", Volume("v", host_path=path, host_type=type))
    assert os.listdir(tmp_path) == [".host"]
