"""A claim knows its used space without a walk, and a walk finds the same."""

import os
import tempfile
import threading
from pathlib import Path
from random import Random

import pytest

from cluster.proc.volumes import server, space
from tests.proc.volumes.disks import Disk
from tests.proc.volumes.test_like_a_folder import Program

pytestmark = pytest.mark.proc
MIB = 1 << 20


def used(disk):
    status = os.statvfs(disk.mount)
    return (status.f_blocks - status.f_bavail) * status.f_frsize


def walked(folder):
    paths = (os.path.join(parent, name) for parent, folders, files in os.walk(folder) for name in folders + files)
    size = 512 * sum({each.st_ino: each.st_blocks for each in map(os.lstat, paths)}.values())
    return size + -size % 4096


@pytest.fixture
def only_one_walk(monkeypatch):
    """Servers that are forked later never recount, and fail each call that would walk a claim again."""
    walks = [space._walk]
    monkeypatch.setattr(server, "RECOUNT_EVERY", 3600.0)
    monkeypatch.setattr(space, "_walk", lambda top: walks.pop()(top))


@pytest.mark.costly
@pytest.mark.parametrize("capacity", [200 << 10, 8 * MIB])
def test_after_each_seeded_call_the_used_space_is_that_of_a_walk(only_one_walk, seed, capacity):
    # A disk's file system may change the blocks of a file when it writes them back. A tmpfs does not.
    with tempfile.TemporaryDirectory(dir="/dev/shm") as place, Disk(Path(place), capacity) as disk:
        program, seen = Program(disk.mount, f"{seed} {capacity}"), set()
        try:
            for number in range(700):
                call, result = program.step()
                assert result != "EIO"
                assert used(disk) == min(capacity, walked(disk.folder)), f"call {number}, {call}"
                seen.add(used(disk))
        finally:
            program.end()
    assert len(seen) > 3


def test_folders_count_as_they_grow_and_go(only_one_walk, tmp_path, seed):
    rng = Random(seed)
    with Disk(tmp_path, 8 * MIB) as disk:
        assert used(disk) == 0
        for name in ("a", "b", "b/inner", "c"):
            (disk.mount / name).mkdir()
        for number in range(60):
            (disk.mount / rng.choice(("", "a", "b/inner")) / f"{number:x>250}").touch()
            assert used(disk) == walked(disk.folder)
        (disk.mount / "a").rename(disk.mount / "c")
        assert used(disk) == walked(disk.folder)


def test_small_writes_fill_a_claim_to_its_last_byte(only_one_walk, tmp_path):
    with Disk(tmp_path, 8192) as disk, (disk.mount / "log").open("ab", buffering=0) as log:
        for _ in range(16):
            log.write(bytes(512))
        with pytest.raises(OSError, match="No space"):
            log.write(b".")


def test_what_changes_behind_the_mount_is_counted_too(tmp_path, monkeypatch):
    monkeypatch.setattr(server, "RECOUNT_EVERY", 0.01)
    with Disk(tmp_path, MIB) as disk:
        assert used(disk) == 0
        (disk.folder / "the user's").write_bytes(b"x" * 8192)
        disk.until(lambda: used(disk) == 8192)


def test_a_wiped_claim_is_empty_at_once(tmp_path, monkeypatch):
    monkeypatch.setattr(server, "RECOUNT_EVERY", 3600.0)
    with Disk(tmp_path, MIB) as disk:
        (disk.mount / "f").write_bytes(b"x" * 8192)
        disk.strike(way="wipe", calls=())
        assert used(disk) == 0


@pytest.mark.parametrize(("moves_folder", "blocks"), [(False, 16 + 24), (True, 8 + 16)])
def test_a_recount_does_not_undo_what_calls_have_noted_meanwhile(monkeypatch, moves_folder, blocks):
    claim, real = space.Space(b"."), os.statvfs("/")
    claim.capacity = MIB
    monkeypatch.setattr(space, "_walk", lambda top: {1: 8, 2: 8, 3: 8})
    claim.check(1)

    def overtaken(top):
        claim.note(1, 16)
        claim.note(2, 0)
        if moves_folder:
            claim.note_moved_folder()
        return {1: 8, 2: 8, 4: 24}

    monkeypatch.setattr(space, "_walk", overtaken)
    claim.recount(threading.Lock())
    assert claim.usage(real, 0) == (MIB, MIB - 512 * blocks)
