"""`store restore` on a cluster that has data, whether it is up or down. That data is kept, and no swap is half done."""

import os
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster.proc import disk_swap
from cluster.proc.launch import take_folder
from cluster.proc.layout import Layout
from tests.proc.harness import SMALL, Shell, until
from tests.proc.test_simulated_cluster import kubectl
from tests.subnets import SUBNET

MEMBERS = ("store-0", "store-1", "store-2")


@contextmanager
def cluster_in(folder, world):
    shell = Shell(folder)
    try:
        options = SMALL if world == "proc" else ("--masters", "1", "--workers", "1", "--world", "sim")
        shell.run("up", *options, "--subnet", SUBNET)
        yield shell
    finally:
        shell.run("down", "--wipe")


def listed(shell):
    return {each["metadata"]["name"] for each in shell.data("get", "configmaps")["items"]} - {"kube-root-ca.crt"}


def boots(shell):
    return {name: host["boot"] for name, host in shell.control("hosts").items() if name.startswith(("store", "kube"))}


@pytest.mark.proc
@pytest.mark.parametrize("world", ["proc", "sim"])
def test_a_cluster_that_is_up_is_restored_and_can_get_its_data_back(tmp_path, world):
    with cluster_in(tmp_path, world) as shell:
        shell.shows("exists", "create", "configmap", "early")
        shell.run("store", "backup", "saved")
        shell.run("create", "configmap", "late")
        before = boots(shell)
        (tmp_path / "torn").write_bytes((tmp_path / "saved").read_bytes()[:-100])
        assert "damaged" in shell.run("store", "restore", "torn", status=1)
        assert "has 1" in shell.run("store", "restore", "saved", "--masters", "3", status=2)
        shell.run("store", "restore", "saved", "--bump-revision", "0", "--mark-compacted", status=2)
        assert (boots(shell), [*shell.home.glob("*restor*")]) == (before, [])

        said = shell.run("store", "restore", "saved")
        kept = shell.home / "before-restore-1"
        assert f"`rm -r {kept.relative_to(tmp_path)}` removes it" in said
        assert any((kept / "store-0").iterdir())
        until(lambda: listed(shell) == {"early"})
        assert boots(shell) == before | {"store-0": before["store-0"] + 1}
        assert "restored from a backup" in shell.run("why", "configmap/late")

        shell.run("store", "restore", kept / "backup")
        until(lambda: listed(shell) == {"early", "late"})
        assert "is in the store again, after it was lost" in shell.run("why", "configmap/late")
        if world == "sim":
            replays = shell.data("why", "configmap/late", "--verify")["replays"]
            assert {each["verdict"] for each in replays} == {"undecided"}

        assert "the revision has gone back" in shell.run("store", "restore", "saved", "--bump-revision", "0")
        shell.shows("NotFound", "get", "configmap", "late")
        assert listed(shell) == {"early", "late"}, "the apiserver's cache is ahead of the store"
        if world == "sim":
            shell.run("time", "run")
        assert "NotFound" in kubectl(shell, "get", "configmap", "late").stderr

        if world == "proc":
            shell.run("down")
            assert "before-restore-4" in shell.run("store", "restore", kept / "backup")
            shell.run("up")
            assert listed(shell) == {"early", "late"}
            assert (shell.home / "before-restore-4" / "backup").exists()


def folder_with_old_disks(root):
    for name in (*MEMBERS, "store-7"):
        (root / "data" / name).mkdir(parents=True)
        (root / "data" / name / "log").write_text("old")
    return disk_swap.stage(root, {**dict.fromkeys(MEMBERS, {"log": b"new"}), "store-7": {}}, {"backup": b"old"})


def disks_in(folder):
    return {path.parent.name: path.read_text() for path in folder.glob("store-*/log")}


@pytest.mark.parametrize("renames", range(10))
def test_a_swap_that_is_cut_off_after_any_rename_is_whole_for_the_next_program(tmp_path, monkeypatch, renames):
    staged, real, left = folder_with_old_disks(tmp_path), Path.rename, iter(range(renames))

    def rename(path, target):
        next(left)
        return real(path, target)

    with monkeypatch.context() as patched:
        patched.setattr(Path, "rename", rename)
        try:
            disk_swap.commit(staged)
        except StopIteration:
            assert renames < 9, "the last case has to reach the end"
    os.close(take_folder(Layout.of(tmp_path)))
    old = dict.fromkeys((*MEMBERS, "store-7"), "old")
    if renames:
        assert disks_in(tmp_path / "data") == dict.fromkeys(MEMBERS, "new")
        assert disks_in(tmp_path / "before-restore-1") == old
    else:
        assert disks_in(tmp_path / "data") == old
    assert [*tmp_path.glob("restoring*")] == []


@pytest.mark.proc
def test_a_restored_store_that_waits_for_a_member_is_examined_without_moving_the_time(tmp_path):
    shell = Shell(tmp_path)
    try:
        shell.run("up", "--workers", "1", "--world", "sim", "--subnet", SUBNET)
        for command in ("time stop", "store backup saved", "poweroff master-2", "store restore saved", "time step 5s"):
            shell.run(*command.split())
        before = shell.run("time").splitlines()[0]
        assert "no leader, although 2 of 3 members answer" in shell.run("store", "status", status=1)
        assert "because master-2 lost power" in shell.run("doctor")
        assert shell.run("time").splitlines()[0] == before
    finally:
        shell.run("down", "--wipe")
