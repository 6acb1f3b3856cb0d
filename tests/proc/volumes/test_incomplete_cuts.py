"""A cut that cannot be completed loses nothing that was synced, and says that it is incomplete.

A file server is forked from the test, so what a test patches beforehand holds in the server."""

import errno
import os
import signal
from dataclasses import asdict
from functools import partial
from itertools import count
from random import Random

import pytest

from capstan.checkers.volume_losses import describe_losses
from cluster.faults.power import FileLoss, VolumeLoss
from cluster.proc import syscalls
from cluster.proc.sandbox import kernel
from cluster.proc.volumes import memory, server, servers
from cluster.proc.volumes.durability import Durability
from tests.proc.volumes.disks import Disk, contents, save, sync
from tests.proc.volumes.test_no_false_loss import change, is_allowed, survey

pytestmark = pytest.mark.proc
MIB = 1 << 20
CUT = Durability.cut
CHANGING = [(syscalls, "syscall"), *((os, name) for name in "link rename unlink mkdir rmdir pwrite ftruncate".split())]


def die():
    os.kill(os.getpid(), signal.SIGKILL)


def fail():
    raise OSError(errno.EIO, os.strerror(errno.EIO))


def stop_cuts(monkeypatch, step, mishap):
    """Lets later servers meet a mishap in place of the call with this number, of those by which a cut changes files."""

    def cut(durability, order):
        numbers = count()

        def counted(real, *args, **options):
            if next(numbers) == step:
                mishap()
            return real(*args, **options)

        with pytest.MonkeyPatch.context() as patch:
            for module, name in CHANGING:
                patch.setattr(module, name, partial(counted, getattr(module, name)))
            return CUT(durability, order)

    monkeypatch.setattr(Durability, "cut", cut)


def change_names(disk):
    """Makes each kind of change without a sync. Returns the volume's contents before the first and after each."""
    at = disk.mount.joinpath
    for name in ("full", "empty", "removed"):
        (disk.folder / name).mkdir()
    for name in ("log", "state", "next", "a", "b", "linked", "full/inner"):
        (disk.folder / name).write_text(name)

    def append():
        with at("log").open("a") as log:
            log.write(" and more")

    states = [contents(disk.folder)]
    for call in (
        append,
        lambda: at("next").rename(at("state")),
        lambda: at("next").write_text("never synced"),
        lambda: at("next").rename(at("state")),
        lambda: at("full").rename(at("empty")),
        lambda: syscalls.rename(bytes(at("a")), bytes(at("b")), 2),
        lambda: os.link(at("linked"), at("second")),
        lambda: at("linked").unlink(),
        lambda: at("removed").rmdir(),
        lambda: at("made").mkdir(),
        lambda: at("a").rename(at("made/a")),
        lambda: at("pointer").symlink_to("b"),
        lambda: at("pointer").rename(at("empty/inner")),
    ):
        call()
        states.append(contents(disk.folder))
    return states


@pytest.mark.parametrize(("mishap", "spared"), [(die, "interrupted"), (fail, "incomplete")])
def test_a_cut_that_stops_at_any_step_leaves_a_state_that_the_volume_has_had(tmp_path, monkeypatch, mishap, spared):
    reached = set()
    for step in count():
        stop_cuts(monkeypatch, step, mishap)
        with Disk(tmp_path / str(step)) as disk:
            states = change_names(disk)
            loss = disk.cut(restart=False)
        assert contents(disk.folder) in states, f"step {step}"
        assert list(disk.scratch.iterdir()) == []
        reached.add(left := states.index(contents(disk.folder)))
        assert loss.spared == (spared if left else ""), f"step {step}"
        if not left:
            break
    assert reached == set(range(len(states)))


@pytest.mark.costly
@pytest.mark.parametrize(("way", "order"), [("lost", "posix"), ("prefix", "ext4"), ("pages", "posix")])
def test_a_server_that_dies_at_any_step_of_a_seeded_cut_loses_nothing_synced(tmp_path, monkeypatch, seed, way, order):
    for step in count():
        stop_cuts(monkeypatch, step, die)
        with Disk(tmp_path / str(step)) as disk:
            rng = Random(f"{seed} {way}")
            for name in "ab":
                (disk.folder / name).write_bytes(rng.randbytes(10_000))
            root = survey(disk.folder)
            for _ in range(30):
                change(rng, root, disk.mount)
            loss = disk.cut(way, order, rng.randrange(1000), restart=False)
        assert is_allowed(root, disk.folder, "pages"), f"step {step}"
        if loss.spared != "interrupted":
            break


def test_if_all_of_capstan_dies_amid_a_rename_the_next_start_removes_the_added_name(tmp_path, monkeypatch):
    stop_cuts(monkeypatch, 1, die)
    with Disk(tmp_path) as disk, monkeypatch.context() as patch:
        save(disk.mount / "state", b"old")
        save(disk.mount / "next", b"new")
        (disk.mount / "next").rename(disk.mount / "state")
        patch.setattr(servers, "settle_put_back", lambda folder: None)
        patch.setattr(servers, "remove_tree", lambda folder: [])
        disk.cut(restart=False)
    assert (disk.folder / "next").read_bytes() == (disk.folder / "state").read_bytes() == b"new"
    with Disk(tmp_path) as disk:
        assert {path.name: path.read_bytes() for path in disk.mount.iterdir()} == {"state": b"new"}


@pytest.fixture
def small(tmp_path, monkeypatch):
    """A disk that lies on 4 MiB of memory, which only its server sees."""
    enter = server.enter_namespaces

    def enter_with_small_disk():
        enter()
        folders = [path for path in tmp_path.rglob("*") if path.is_dir()]
        kernel.mount("tmpfs", str(tmp_path), "size=4m")
        for folder in folders:
            folder.mkdir(parents=True, exist_ok=True)

    monkeypatch.setattr(server, "enter_namespaces", enter_with_small_disk)
    with Disk(tmp_path) as disk:
        yield disk


def fill(disk):
    with pytest.raises(OSError, match="No space"):
        (disk.mount / "filler").write_bytes(bytes(5 * MIB))
    sync(disk.mount / "filler")
    sync(disk.mount)


def test_a_cut_names_the_file_whose_old_data_no_longer_fits(small):
    save(small.mount / "log", b"synced")
    save(small.mount / "table", b"x" * MIB)
    os.truncate(small.mount / "table", 100)
    os.truncate(small.mount / "log", 10)
    fill(small)
    loss = small.cut()
    assert (loss.spared, loss.unfinished) == ("incomplete", ("/data/table",))
    assert VolumeLoss.from_data({**asdict(loss), "unfinished": ["/data/table"]}) == loss
    assert describe_losses([loss]).startswith(
        "volumes lost 4 bytes (/data/log of default/db-0: 4 bytes); /data of default/db-0 had an incomplete cut and may"
        " have kept what was not synced, because your machine's disk failed at /data/table: No space left on device ("
    )


def test_a_cut_makes_room_before_it_brings_old_data_back(small):
    save(small.mount / "table", b"x" * 3 * MIB)
    os.truncate(small.mount / "table", MIB)
    (small.mount / "new").write_bytes(bytes(2 * MIB))
    small.until(lambda: not small.open_files())
    loss = small.cut()
    assert (loss.spared, loss.bytes) == ("", 4 * MIB)


@pytest.mark.parametrize(("is_synced", "unfinished"), [(False, ("/data/table",)), (True, ())])
def test_a_cut_names_the_file_whose_old_data_could_not_be_kept(small, is_synced, unfinished):
    save(small.mount / "table", b"x" * 3 * MIB)
    fill(small)
    os.truncate(small.mount / "table", 0)
    if is_synced:
        sync(small.mount / "table")
    loss = small.cut()
    assert (bool(loss.spared), loss.unfinished) == (not is_synced, unfinished)


def test_removing_a_file_makes_room_on_a_full_disk(small):
    save(small.mount / "old", bytes(2 * MIB))
    fill(small)
    (small.mount / "old").unlink()
    status = os.statvfs(small.mount)
    assert status.f_bavail * status.f_frsize == 2 * MIB
    (small.mount / "new").write_bytes(bytes(MIB))
    loss = small.cut()
    assert (loss.spared, loss.unfinished) == ("incomplete", ("/data", "/data/new"))


def test_a_volume_in_memory_names_what_could_not_be_removed(tmp_path, monkeypatch):
    for name in ("gone", "stuck"):
        (tmp_path / name).write_text("123")
    unlink = os.unlink
    with monkeypatch.context() as patch:
        patch.setattr(os, "unlink", lambda name, **options: fail() if name == "stuck" else unlink(name, **options))
        loss = memory.empty(str(tmp_path))
    assert (loss.files, loss.unfinished) == ((FileLoss("./gone", 3, 1),), {"./stuck": "Input/output error"})
