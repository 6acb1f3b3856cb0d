"""`down` clears up a folder that a killed cluster or an earlier release has left, and changes no data."""

import os
import socket
import stat
from contextlib import chdir

import pytest

from capstan.lifecycle import shutdown
from cluster.base.errors import UsageError
from cluster.proc.launch import clear_up
from cluster.proc.layout import Layout

POD = "containers/worker-0/uid"
VOLUMES = (f"{POD}/.volumes/cache", "containers/.disks/pv", "containers/worker-0/.host/srv")


def prepared(root):
    root.mkdir()
    layout = Layout.of(root)
    layout.prepare()
    layout.lock.touch()
    return layout


def write(path, mode=0o644):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(path.name)
    path.chmod(mode)


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


def stop(layout):
    with pytest.raises(UsageError, match="is down already"):
        shutdown.stop(layout.root)


def leave_layer(folder):
    write(folder / "layer/etc/written", 0)
    write(folder / "work/tmp1/work/incompat/volatile/dirty", 0)
    (folder / "work/tmp1/work").chmod(0)


def test_layers_and_sockets_go_and_logs_stay(tmp_path):
    layout = prepared(tmp_path / "dev")
    main, pause = layout.root / POD / "main/0", layout.root / POD / ".pause"
    for folder in (main, pause):
        leave_layer(folder)
    write(main / "log")
    with chdir(main), socket.socket(socket.AF_UNIX) as console:
        console.bind("console")
    stop(layout)
    assert (os.listdir(main), os.listdir(pause), os.listdir(layout.root / "run")) == (["log"], [], [])


@pytest.mark.parametrize("volume", VOLUMES)
def test_a_volume_keeps_its_files_and_its_modes_gain_only_the_owners_access(tmp_path, volume):
    layout = prepared(tmp_path / "dev")
    place = layout.root / volume
    files = {"layer/a": (0, 0o400), "0/work/b": (0o240, 0o640), "a/0/layer/c": (0o400, 0o400), "pg/d": (0o600, 0o600)}
    folders = {"layer": (0, 0o700), "0": (0o2555, 0o2755), "pg": (0o700, 0o700), "a": (0o1777, 0o1777)}
    for name, (before, _) in files.items():
        write(place / name, before)
    for name, (before, _) in folders.items():
        (place / name).chmod(before)
    stop(layout)
    for name, (_, after) in (files | folders).items():
        assert mode_of(place / name) == after, name
    assert [(place / name).read_text() for name in files] == ["a", "b", "c", "d"]


def test_links_lead_to_none_of_the_users_files(tmp_path):
    layout, mine = prepared(tmp_path / "dev"), tmp_path / "mine"
    write(mine / "0/layer/notes", 0o200)
    mine.chmod(0o500)
    (layout.root / VOLUMES[0]).mkdir(parents=True)
    (layout.root / POD / "main").symlink_to(mine)
    (layout.root / VOLUMES[0] / "notes").symlink_to(mine / "0/layer/notes")
    stop(layout)
    assert (mode_of(mine), mode_of(mine / "0/layer/notes")) == (0o500, 0o200)


def test_the_layers_of_a_cluster_that_has_come_up_meanwhile_stay(tmp_path):
    layout = prepared(tmp_path / "dev")
    write(layout.root / POD / "main/0/layer/written")
    with open(layout.take_lock()):
        clear_up(layout)
    assert (layout.root / POD / "main/0/layer/written").exists()
