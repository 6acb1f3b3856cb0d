"""A program feels the faults of a tracked volume, whichever way it writes."""

import ctypes
import errno
import mmap
import os
import struct
import threading
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

from cluster.faults.container_rules import CrashPoint
from cluster.proc.sandbox.served import fetch_tree
from tests.proc.volumes.disks import Disk, save, sync

pytestmark = pytest.mark.proc
DATA = Random(0).randbytes(10_000).replace(b"\0", b".")
RWF_DSYNC, RWF_SYNC = 2, 4


@pytest.fixture
def disk(tmp_path):
    with Disk(tmp_path, capacity=1 << 20) as disk:
        save(disk.mount / "f", DATA)
        yield disk


def by_aio(fd, operation, length):
    """Makes one call of Linux's asynchronous I/O, which Python has no module for."""
    setup, destroy, submit, events = (0, 1, 2, 4) if os.uname().machine == "aarch64" else (206, 207, 209, 208)
    call, context = ctypes.CDLL(None, use_errno=True).syscall, ctypes.c_ulong()
    data, event = ctypes.create_string_buffer(length), ctypes.create_string_buffer(32)
    block = ctypes.create_string_buffer(
        struct.pack("16xHHIQQ24x", operation, 0, fd, length and ctypes.addressof(data), length)
    )
    assert call(setup, 1, ctypes.byref(context)) == 0
    assert call(submit, context, 1, ctypes.byref(ctypes.c_void_p(ctypes.addressof(block)))) == 1
    assert call(events, context, 1, 1, event, None) == 1
    call(destroy, context)
    if (result := struct.unpack("16xq8x", event)[0]) < 0:
        raise OSError(-result, "io_getevents")


def write_with(flags, fd, data):
    """Calls pwritev2, which not every build of Python has."""
    buffer = ctypes.create_string_buffer(data)
    vector = struct.pack("PN", ctypes.addressof(buffer), len(data))
    written = ctypes.CDLL(None, use_errno=True).pwritev2(fd, vector, 1, ctypes.c_long(0), flags)
    if written < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return written


def by_mapping(fd):
    with mmap.mmap(fd, 0) as pages:
        pages[0] = 1
        pages.flush()


WAYS = {
    ("write", "write"): lambda fd: os.write(fd, b"x"),
    ("write", "aio"): lambda fd: by_aio(fd, 1, 512),
    ("write", "mapping"): by_mapping,
    ("write", "fallocate"): lambda fd: os.posix_fallocate(fd, 0, 20_000),
    ("sync", "fsync"): os.fsync,
    ("sync", "fdatasync"): os.fdatasync,
    ("sync", "msync"): by_mapping,
    ("sync", "aio"): lambda fd: by_aio(fd, 3, 0),
    ("sync", "O_DSYNC"): lambda fd: write_with(RWF_DSYNC, fd, b"x"),
    ("read", "read"): lambda fd: os.read(fd, 1),
    ("read", "aio"): lambda fd: by_aio(fd, 0, 512),
}


@pytest.mark.parametrize(("call", "way"), WAYS)
def test_an_error_meets_every_way_of_making_a_call_until_it_is_healed(disk, call, way):
    with (disk.mount / "f").open("r+b") as file:
        WAYS[call, way](file.fileno())
        disk.strike(calls=(call,), error=errno.EIO)
        with pytest.raises(OSError, match=r"Errno 5\b"):
            WAYS[call, way](file.fileno())
        disk.heal()
        WAYS[call, way](file.fileno())
    assert disk.hits[f"had a {call} fail"] >= 1


@pytest.mark.parametrize(("opened", "written"), [(os.O_DSYNC, 0), (0, RWF_DSYNC), (0, RWF_SYNC)])
def test_a_synchronous_write_to_a_file_that_is_only_written_is_a_sync(disk, opened, written):
    fd = os.open(disk.mount / "f", os.O_WRONLY | opened)
    assert write_with(written, fd, b"kept") == 4
    disk.strike(calls=("sync",), error=errno.EIO)
    with pytest.raises(OSError, match="Input/output"):
        write_with(written, fd, b"lost")
    os.close(fd)
    disk.cut()
    assert (disk.mount / "f").read_bytes() == b"kept" + DATA[4:]


@pytest.mark.parametrize("call", ["open", "sync"])
def test_enosys_does_not_make_the_kernel_leave_a_call_out_for_good(disk, call):
    disk.strike(calls=(call,), error=errno.ENOSYS)
    with pytest.raises(OSError, match="not supported"):
        sync(disk.mount / "f")
    disk.heal()
    save(disk.mount / "f", b"synced")
    disk.cut()
    assert (disk.mount / "f").read_bytes() == b"synced"


def test_a_fault_for_some_files_spares_the_others(disk):
    disk.strike(calls=("write",), error=errno.EROFS, files=("*.wal",))
    (disk.mount / "other").write_bytes(b"x")
    with pytest.raises(OSError, match="Read-only"):
        (disk.mount / "1.wal").write_bytes(b"x")


def test_a_delayed_call_holds_no_other_up_and_ends_with_its_fault(disk):
    disk.strike(calls=("sync",), error=0, seconds=3600)
    waiting = threading.Thread(target=sync, args=[disk.mount / "f"])
    waiting.start()
    disk.until(lambda: disk.hits["had a sync delayed"])
    (disk.mount / "other").write_bytes(b"x")
    assert waiting.is_alive()
    disk.heal()
    waiting.join()


def test_a_sync_that_lies_makes_nothing_durable(disk):
    disk.strike(way="lie", error=0)
    save(disk.mount / "f", b"acknowledged")
    disk.cut()
    assert (disk.mount / "f").read_bytes() == DATA


@pytest.mark.parametrize("fault", [{"way": "lie", "error": 0}, {"calls": ("sync",), "error": errno.EIO}])
@pytest.mark.parametrize("aim", [{"files": ("f",)}, {"volume": "/data"}])
def test_a_whole_sync_leaves_out_only_what_the_fault_covers(disk, fault, aim):
    folder, done = disk.folder.with_name("other"), []
    folder.mkdir()
    other = replace(disk.volume, target="/other", source=str(folder), volume=str(folder))
    tree = fetch_tree(disk.servers.attach("container", [other], has_namespaces=True)["/other"])
    disk.strike(**fault, **aim)
    (disk.mount / "f").write_bytes(b"lost")
    Path(f"/proc/self/fd/{tree}/new").write_bytes(b"kept")
    os.close(tree)
    disk.servers.sync(disk.volume, done.append)
    disk.until(lambda: done)
    disk.cut()
    assert (disk.folder / "f").read_bytes() == DATA
    assert (folder / "new").read_bytes() == b"kept"


def test_a_sync_that_drops_its_pages_fails_once_and_the_cache_hides_the_loss(disk):
    disk.strike(way="sync-drop")
    with (disk.mount / "f").open("r+b", buffering=0) as file:
        file.write(b"dropped")
        with pytest.raises(OSError, match="Input/output"):
            os.fsync(file.fileno())
        os.fsync(file.fileno())
    assert (disk.folder / "f").read_bytes() == DATA


def free(disk):
    status = os.statvfs(disk.mount)
    return status.f_bavail * status.f_frsize, status.f_blocks * status.f_frsize


def test_a_claim_is_as_large_as_its_size_until_it_is_enlarged(disk):
    assert free(disk) == ((1 << 20) - 12_288, 1 << 20)
    with pytest.raises(OSError, match="No space"):
        (disk.mount / "large").write_bytes(bytes(2 << 20))
    (disk.mount / "large").unlink()
    (disk.mount / "fits").write_bytes(bytes(900_000))
    disk.servers.resize(disk.volume.volume, 4 << 20)
    disk.until(lambda: free(disk)[1] == 4 << 20)
    (disk.mount / "large").write_bytes(bytes(2 << 20))


def test_a_full_disk_has_no_free_space_but_takes_what_needs_none(disk):
    disk.strike(way="full", calls=("write", "mkdir"), error=errno.ENOSPC)
    assert free(disk)[0] == 0
    with (disk.mount / "f").open("r+b", buffering=0) as file:
        file.write(b"in place")
        with pytest.raises(OSError, match="No space"):
            os.pwrite(file.fileno(), bytes(5000), len(DATA))
    disk.heal()
    assert free(disk)[0] > 0


@pytest.mark.parametrize("way", ["flip", "truncate", "tear", "wipe"])
def test_a_program_reads_the_damage_although_it_had_the_file_cached(disk, way):
    save(disk.mount / "spared", DATA)
    assert (disk.mount / "f").read_bytes() == DATA
    disk.strike(way=way, files=("f",), calls=())
    found = (disk.mount / "f").read_bytes() if (disk.mount / "f").exists() else None
    if way == "flip":
        assert (int.from_bytes(found) ^ int.from_bytes(DATA)).bit_count() == 1
    elif way == "truncate":
        assert found == DATA[: len(found)] != DATA
    elif way == "tear":
        assert found == found.rstrip(b"\0").ljust(len(DATA), b"\0") != DATA
        assert found[:8192] == DATA[:8192]
    else:
        assert found is None
    assert (disk.mount / "spared").read_bytes() == DATA


@pytest.mark.parametrize(
    ("n", "call", "path", "state"),
    [(1, "write", "next", DATA), (2, "sync", "next", DATA), (3, "rename", "f", DATA), (4, "sync", "", b"new")],
    ids=["write", "sync", "rename", "sync of the folder"],
)
def test_a_crash_point_lets_its_call_pass_and_no_later_one(disk, n, call, path, state):
    def replace_twice(mount):
        try:
            for data in (b"new", b"newer"):
                (mount / "next").write_bytes(data)
                sync(mount / "next")
                (mount / "next").rename(mount / "f")
                sync(mount)
        except OSError as error:
            failures.append(error)

    failures, rule = [], disk.strike(CrashPoint, calls=("write", "sync", "rename"), n=n)
    program = threading.Thread(target=replace_twice, args=[disk.mount])
    program.start()
    disk.until(lambda: rule.id in disk.servers.progress and disk.servers.progress[rule.id].is_reached)
    progress = disk.servers.progress[rule.id]
    assert (progress.count, progress.call, progress.path) == (n, call, f"/data/{path}".rstrip("/"))
    disk.cut()
    program.join()
    assert failures
    assert (disk.folder / "f").read_bytes() == state
