"""Nothing that a cluster's processes write brings back the cluster's folder, or a folder above it."""

import re
import shutil
from pathlib import Path

import pytest

from cluster.base.files import durable
from cluster.base.files.state_folder import make_private_folder, make_subfolder
from cluster.bus.zeromq.curve_keys import KeyFolder
from nodes.runtime.interface import RuntimeFailure, Volume
from nodes.runtime.tools import install_tools
from nodes.runtime.volume_folders import VolumeFolders

ROOT = Path(__file__).parents[3]
MAKES_PARENTS = re.compile(r"parents=True|makedirs\(|copytree\(")
WRITERS = {
    "token": lambda home: VolumeFolders(f"{home}/pods/w").set_up("uid", Volume("v", files={"token": b"secret"})),
    "emptyDir": lambda home: VolumeFolders(f"{home}/pods/w").set_up("uid", Volume("v")),
    "hostPath": lambda home: VolumeFolders(f"{home}/pods/w").set_up("uid", Volume("v", host_path="/srv")),
    "tools": lambda home: install_tools(home / "pods" / "bin"),
    "key": lambda home: KeyFolder(home / "pki" / "bus").ensure("store-0"),
    "certificates": lambda home: durable.make_folder(home / "pki"),
    "images": lambda home: make_private_folder(home / "pods" / "images"),
}


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setattr(durable, "_never_remade", set())
    folder = tmp_path / "project" / ".capstan" / "default"
    make_private_folder(folder)
    durable.never_remake(folder)
    return folder


@pytest.mark.parametrize("deleted", ["project", "project/.capstan", "project/.capstan/default"])
@pytest.mark.parametrize("writer", WRITERS)
def test_a_deleted_folder_stays_deleted(home, tmp_path, writer, deleted):
    WRITERS[writer](home)
    shutil.rmtree(tmp_path / deleted)
    with pytest.raises((FileNotFoundError, RuntimeFailure), match="deleted or moved"):
        WRITERS[writer](home)
    assert not (tmp_path / deleted).exists()


def test_a_members_folder_stays_deleted_under_both_of_its_names(home):
    member, link = home.parent / "east", home / "east"
    member.mkdir()
    link.symlink_to(member)
    durable.never_remake(link)
    member.rmdir()
    shutil.rmtree(home)
    for folder in (member, link):
        with pytest.raises(FileNotFoundError):
            make_subfolder(folder / "data")
    assert not member.exists()
    assert not home.exists()


@pytest.mark.parametrize("package", ["cluster", "nodes", "store"])
def test_no_code_of_a_cluster_makes_parents_unguarded(package):
    for file in (ROOT / package).rglob("*.py"):
        # rootfs.py works after the change of root, and images and `base` write outside of a cluster's folder.
        if file.name != "rootfs.py" and file.relative_to(ROOT).parts[1] not in ("base", "images"):
            assert not MAKES_PARENTS.search(file.read_text()), f"{file} should call make_subfolder"
