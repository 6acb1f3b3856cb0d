"""These cases show what a power cut keeps and loses, and what its evidence says."""

import mmap
import os
from pathlib import Path
from random import Random

import pytest

from cluster.faults.power import FileLoss
from tests.proc.volumes.disks import Disk, contents, save, sync

pytestmark = pytest.mark.proc
MIB = 1 << 20


@pytest.fixture
def disk(tmp_path):
    with Disk(tmp_path) as disk:
        yield disk


def append(path, data):
    with path.open("ab") as file:
        file.write(data)


def test_the_evidence_counts_bytes_and_names_by_file(disk):
    save(disk.mount / "log", b"synced")
    save(disk.mount / "old", b"removed")
    append(disk.mount / "log", b" and not")
    (disk.mount / "old").unlink()
    (disk.mount / "new").write_bytes(b"123")
    (disk.mount / "passing").write_bytes(b"never there")
    (disk.mount / "passing").unlink()
    loss = disk.cut()
    assert {path.name: path.read_bytes() for path in disk.mount.iterdir()} == {"log": b"synced", "old": b"removed"}
    assert loss.files == (FileLoss("/data/log", 8, 0), FileLoss("/data/new", 3, 1), FileLoss("/data/old", 0, 1))
    assert (loss.pod, loss.mount, loss.bytes, loss.names, loss.spared) == ("default/db-0", "/data", 11, 2, "")


@pytest.mark.parametrize(
    ("order", "synced", "found"),
    [
        ("posix", "", b"old"),
        ("posix", "file", b"old"),
        ("posix", "folder", b""),
        ("posix", "file folder", b"new"),
        ("ext4", "", b"old"),
        ("ext4", "folder", b"new"),
        ("ext4", "file other", b"new"),
        ("posix", "file other", b"old"),
    ],
)
def test_a_file_that_replaces_another_is_safe_after_both_syncs(disk, order, synced, found):
    save(disk.mount / "other", b"")
    save(disk.mount / "state", b"old")
    (disk.mount / "next").write_bytes(b"new")
    if "file" in synced:
        sync(disk.mount / "next")
    (disk.mount / "next").rename(disk.mount / "state")
    if "folder" in synced:
        sync(disk.mount)
    if "other" in synced:
        sync(disk.mount / "other")
    disk.cut(order=order)
    assert (disk.mount / "state").read_bytes() == found


@pytest.mark.parametrize("flag", [os.O_DSYNC, os.O_SYNC, os.O_DSYNC | os.O_DIRECT, os.O_DIRECT, 0])
def test_a_write_is_durable_if_its_file_was_opened_for_that(disk, flag):
    save(disk.mount / "f", bytes(4096))
    fd = os.open(disk.mount / "f", os.O_WRONLY | flag)
    with mmap.mmap(-1, 4096) as aligned:
        aligned[:] = b"x" * 4096
        os.write(fd, aligned)
    os.close(fd)
    disk.cut()
    assert (disk.mount / "f").read_bytes() == (b"x" if flag & os.O_DSYNC else b"\0") * 4096


@pytest.mark.parametrize("access", [os.O_WRONLY, os.O_RDWR])
def test_a_synchronous_write_makes_only_its_own_pages_durable(disk, access):
    """It is so long that it arrives in several parts."""
    save(disk.mount / "f", b"o" * (3 * MIB))
    with (disk.mount / "f").open("r+b", buffering=0) as plain:
        os.pwrite(plain.fileno(), b"p" * 8192, 0)
        os.pwrite(plain.fileno(), b"p" * 100, 3 * MIB)
    fd = os.open(disk.mount / "f", access | os.O_DSYNC)
    os.pwrite(fd, b"s" * (2 * MIB), 4100)
    os.close(fd)
    disk.cut()
    assert (disk.mount / "f").read_bytes() == b"o" * 4096 + b"pppp" + b"s" * (2 * MIB) + b"o" * (MIB - 4100)


def test_a_sync_after_a_synchronous_write_covers_the_whole_file(disk):
    save(disk.mount / "f", b"")
    append(disk.mount / "f", b"p" * 9000)
    fd = os.open(disk.mount / "f", os.O_RDWR | os.O_DSYNC)
    os.pwrite(fd, b"s", 0)
    os.fdatasync(fd)
    os.close(fd)
    disk.cut()
    assert (disk.mount / "f").read_bytes() == b"s" + b"p" * 8999


def test_a_mapping_is_durable_as_far_as_it_was_flushed(disk):
    save(disk.mount / "f", b"." * 8192)
    with (disk.mount / "f").open("r+b") as file, mmap.mmap(file.fileno(), 0) as pages:
        pages[:1] = b"a"
        pages.flush()
        pages[-1:] = b"z"
    assert disk.cut().bytes == 4096
    assert (disk.mount / "f").read_bytes() == b"a" + b"." * 8191


def test_the_seed_decides_what_stays(tmp_path):
    def left(name, way, seed):
        with Disk(tmp_path / name) as disk:
            save(disk.mount / "f", b"o" * 40_960)
            with (disk.mount / "f").open("r+b", buffering=0) as file:
                for _ in range(10):
                    file.write(b"n" * 4096)
            disk.cut(way, seed=seed)
            return (disk.mount / "f").read_bytes()[::512]

    prefixes, pages = ([left(f"{way}{seed}", way, seed) for seed in range(4)] for way in ("prefix", "pages"))
    assert left("again", "pages", 0) == pages[0]
    assert len({*prefixes}) > 1 < len({*pages})
    assert not any(b"on" in each for each in prefixes)
    assert any(each.count(b"n") % 8 for each in prefixes), "a write is torn"
    assert all(b"on" in each for each in pages)


def test_a_file_that_the_user_has_changed_in_the_folder_is_left_alone(disk):
    save(disk.mount / "f", b"synced")
    append(disk.mount / "f", b" and not")
    (disk.mount / "new").write_bytes(b"the program's")
    disk.until(lambda: not disk.open_files())
    (disk.folder / "f").write_bytes(b"the user's")
    (disk.folder / "next").write_bytes(b"the user's too")
    (disk.folder / "next").rename(disk.folder / "new")
    disk.cut()
    assert [data for _, (_, data) in sorted(contents(disk.folder).items())] == [b"the user's", b"the user's too"]


def test_a_new_file_that_the_user_has_changed_keeps_its_name(disk):
    for name in ("edited", "untouched"):
        (disk.mount / name).write_bytes(b"the program's")
    disk.until(lambda: not disk.open_files())
    (disk.folder / "edited").write_bytes(b"the user's")
    disk.cut()
    assert {name: data for name, (_, data) in contents(disk.folder).items()} == {"edited": b"the user's"}


def test_a_cut_after_the_servers_end_says_that_it_could_lose_nothing(disk):
    (disk.mount / "f").write_bytes(b"unsynced")
    disk.kill_server()
    assert disk.killed == ["container"]
    disk.start()
    assert disk.cut().spared == "forgotten"
    assert (disk.mount / "f").read_bytes() == b"unsynced"
    assert disk.cut().spared == ""


def test_much_that_is_unsynced_is_undone_and_costs_no_memory(disk):
    def peak():
        (pid,) = disk.servers.pids
        return int(Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]) << 10

    block = Random(0).randbytes(MIB)
    save(disk.folder / "f", block * 96)
    before = peak()
    with (disk.mount / "f").open("r+b", buffering=0) as file:
        for _ in range(100):
            file.write(bytes(MIB))
    assert peak() - before < 48 * MIB
    assert disk.cut().bytes == 100 * MIB
    assert (disk.folder / "f").read_bytes() == block * 96
    (disk.folder / "f").unlink()
