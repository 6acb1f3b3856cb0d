"""A tracked volume answers seeded sequences of calls as a real folder does, and only a power cut loses anything."""

import errno
import fcntl
import mmap
import os
import stat
from concurrent.futures import ThreadPoolExecutor
from random import Random
from threading import Event

import pytest

from cluster.proc.syscalls import fallocate, rename
from tests.proc.volumes.disks import Disk, contents

pytestmark = pytest.mark.proc

NAMES = ("a", "b", "c", "d", "d/a", "d/b", "d/d", "d/d/a", "e", "e/a", "\udcff ü\n", "x" * 256)
FLAGS = (os.O_RDWR, os.O_RDWR, os.O_RDWR, os.O_RDONLY, os.O_WRONLY, os.O_WRONLY | os.O_APPEND, os.O_RDWR | os.O_DSYNC)
SIZES = (0, 1, 100, 511, 4096, 4097, 10_000, 70_000)
CLOSED = 1_000_000


class Program:
    """Each method is one call, with arguments from `rng`. Two programs with one seed make the same calls."""

    def __init__(self, root, seed):
        self.root, self.rng, self.fds = root, Random(seed), {}

    def path(self):
        return os.fsencode(self.root / self.rng.choice(NAMES))

    def fd(self):
        return self.fds.get(self.rng.randrange(4), CLOSED)

    def size(self):
        return self.rng.choice(SIZES)

    def open(self):
        slot, more = self.rng.randrange(4), self.rng.choice((0, os.O_CREAT, os.O_CREAT, os.O_CREAT | os.O_EXCL))
        flags = self.rng.choice(FLAGS) | more | self.rng.choice((0, 0, 0, os.O_TRUNC))
        fd = os.open(self.path(), flags, 0o640)
        if slot in self.fds:
            os.close(self.fds[slot])
        self.fds[slot] = fd

    def close(self):
        os.close(self.fds.pop(self.rng.randrange(4), CLOSED))

    def write(self):
        return os.write(self.fd(), self.rng.randbytes(self.size()))

    def pwrite(self):
        return os.pwrite(self.fd(), self.rng.randbytes(self.size()), self.size())

    def pread(self):
        return os.pread(self.fd(), self.size(), self.size())

    def truncate(self):
        os.truncate(self.rng.choice((self.fd, self.path))(), self.size())

    def allocate(self):
        fallocate(self.fd(), self.rng.choice((0, 1, 3)), self.size(), self.size())

    def map(self):
        fd, at, data = self.fd(), self.size(), self.rng.randbytes(50)
        if stat.S_ISREG((status := os.fstat(fd)).st_mode) and status.st_size >= at + 50:
            with mmap.mmap(fd, 0) as pages:
                pages[at : at + 50] = data
                return pages[:]
        return None

    def sync(self):
        self.rng.choice((os.fsync, os.fdatasync))(self.fd())

    def lock(self):
        fcntl.flock(self.fd(), self.rng.choice((fcntl.LOCK_EX, fcntl.LOCK_SH, fcntl.LOCK_UN)) | fcntl.LOCK_NB)

    def stat(self):
        status = os.fstat(self.fd()) if self.rng.random() < 0.5 else os.lstat(self.path())
        return status.st_mode, status.st_nlink, 0 if stat.S_ISDIR(status.st_mode) else status.st_size

    def touch(self):
        os.utime(path := self.path(), ns=(5, self.size() * 1_000_003), follow_symlinks=False)
        return os.lstat(path).st_mtime_ns

    def chmod(self):
        os.chmod(self.rng.choice((self.fd, self.path))(), self.rng.choice((0o700, 0o755, 0o1777)))

    def mkdir(self):
        os.mkdir(self.path())

    def rmdir(self):
        os.rmdir(self.path())

    def unlink(self):
        os.unlink(self.path())

    def rename(self):
        rename(self.path(), self.path(), self.rng.choice((0, 0, 0, 1, 2)))

    def link(self):
        os.link(self.path(), self.path(), follow_symlinks=False)

    def symlink(self):
        os.symlink(self.rng.choice(("a", "d", "gone")), self.path())

    def list(self):
        with os.scandir(os.path.dirname(self.path())) as entries:
            return sorted((each.name, each.is_symlink(), each.is_dir(follow_symlinks=False)) for each in entries)

    def step(self):
        name = self.rng.choice(CALLS)
        try:
            return name, getattr(self, name)()
        except OSError as error:
            return name, errno.errorcode[error.errno]

    def end(self):
        while self.fds:
            os.close(self.fds.popitem()[1])


CALLS = (
    *("open", "write", "pwrite", "pread", "rename", "stat") * 3,
    *("close", "truncate", "allocate", "map", "sync", "lock", "touch", "chmod", "mkdir", "mkdir", "rmdir"),
    *("unlink", "unlink", "link", "symlink", "list"),
)


def run_beside_a_folder(disk, folder, seed, calls):
    folder.mkdir()
    ours, theirs = Program(disk.mount, seed), Program(folder, seed)
    try:
        for number in range(calls):
            assert ours.step() == theirs.step(), f"call {number}"
    finally:
        ours.end()
        theirs.end()


@pytest.mark.parametrize("ending", ["down", "server killed", "cut that keeps all"])
def test_every_call_has_the_result_that_it_has_in_a_folder(tmp_path, seed, ending):
    with Disk(tmp_path) as disk:
        run_beside_a_folder(disk, tmp_path / "real", f"{seed} {ending}", 600)
        expected = contents(tmp_path / "real")
        assert contents(disk.mount) == expected != {}
        {"down": disk.stop, "server killed": disk.kill_server, "cut that keeps all": lambda: disk.cut("kept")}[ending]()
        assert contents(disk.folder) == expected
    assert list(disk.scratch.iterdir()) == []


def test_a_cut_takes_a_volume_back_to_its_last_whole_sync(tmp_path, seed):
    with Disk(tmp_path) as disk:
        program, done = Program(disk.mount, seed), []
        for _ in range(300):
            program.step()
        disk.servers.sync(disk.volume, done.append)
        disk.until(lambda: done)
        synced = without_modes(contents(disk.folder))
        program.end()
        for _ in range(300):
            state = program.rng.getstate()
            if program.rng.choice(CALLS) not in ("sync", "map"):
                program.rng.setstate(state)
                program.step()
                for slot, fd in list(program.fds.items()):
                    if fcntl.fcntl(fd, fcntl.F_GETFL) & os.O_DSYNC:
                        os.close(program.fds.pop(slot))
        program.end()
        assert without_modes(contents(disk.folder)) != synced
        disk.cut()
        assert without_modes(contents(disk.mount)) == synced


@pytest.mark.parametrize("flags", [os.O_WRONLY, os.O_RDWR])
def test_a_reader_beside_a_writer_never_keeps_old_data(tmp_path, flags):
    with Disk(tmp_path) as disk, ThreadPoolExecutor() as pool:
        writer, reader = (os.open(disk.mount / "log", each | os.O_CREAT) for each in (flags, os.O_RDONLY))
        ended = Event()

        def follow():
            while not ended.is_set():
                os.pread(reader, 4096, 0)

        following = pool.submit(follow)
        try:
            for number in range(1000):
                os.pwrite(writer, data := b"%4d" % number, 4 * (number % 300))
                assert os.pread(reader, 4, 4 * (number % 300)) == data
        finally:
            ended.set()
            following.result()
            os.close(writer)
            os.close(reader)


def without_modes(found):
    """A power cut does not undo a change of permissions."""
    return {name: without_modes(data) if isinstance(data, dict) else data for name, (_, data) in found.items()}
