"""A host's disk in a folder of its own. Appends are buffered in this process; a sync is one write and one fdatasync, or
one durable write where that is possible (direct_io.py).

A SIGKILL loses what was not synced, because it never left the process (but for what exceeds SPILL bytes per file).
VOLATILE files stay in the page cache, which lasts just as long as they must.

A reserved file has zeros up to its reserved size. They are written, not only allocated: so fdatasync of an overwrite
changes no metadata, and the tail can hold nothing else.
"""

import asyncio
import errno
import os
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random

from cluster.base.files.durable import sync_file
from cluster.base.files.state_folder import make_subfolder
from cluster.faults.disk_faults import NO_DISK_FAULT, DiskFaultEffect, DiskFaultInjector
from cluster.proc.disk.direct_io import DirectFile
from cluster.proc.disk.open_file import OpenFile, Write, pread, pwrite
from cluster.proc.disk.paths import DiskPaths
from cluster.world.host import VOLATILE

BRIEF = 0.005
"""Seconds: while recent syncs took less (a moving average), the next one is done within the caller's turn of the
loop."""
STALL = 10
"""After a sync that took so many times BRIEF the next may too: for SLOW_PERIOD seconds none is done within a turn."""
SLOW_PERIOD = 1.0
BULK = 256 * 1024
"""Bytes from which on a sync always goes to a thread."""
SPILL = 1 << 20
"""Bytes of one file that are kept in this process without a sync; more are written."""
STEP = 1 << 20
"""Zeros per write and sync while reserving, so that syncs of the log come in between."""

_fdatasync: Callable[[int], None] = getattr(os, "fdatasync", sync_file)


class Latency:
    """How long syncs have taken lately."""

    def __init__(self) -> None:
        self.average = 0.0
        self._slow_until = 0.0

    def record(self, seconds: float) -> None:
        self.average += (seconds - self.average) * 0.2
        if seconds > STALL * BRIEF:
            self._slow_until = time.perf_counter() + SLOW_PERIOD

    def is_brief(self) -> bool:
        return self.average < BRIEF and time.perf_counter() >= self._slow_until


class ProcDisk:
    """`cluster.world.host.Disk`. `in_thread`: every sync on a thread. `rules`: the disk faults in force."""

    def __init__(self, folder: Path, *, in_thread: bool = False, rules: DiskFaultInjector | None = None) -> None:
        self._folder = DiskPaths(folder)
        self._in_thread = in_thread
        self._rules = rules
        self._rng = rules.rng if rules is not None else Random(0)
        self._files: dict[str, OpenFile] = {}
        self._latency = Latency()
        self._log: ThreadPoolExecutor | None = None
        self._bulk: ThreadPoolExecutor | None = None
        """One thread for reserved files (logs) and one for all others, so that work on a file keeps its order."""

    # ── reading ──────────────────────────────────────────────────────────────────────────────────────────────

    def read(self, name: str) -> bytes:
        file = self._files.get(name)
        if file is None:
            return self._folder.path_of(name).read_bytes()
        file.check()
        start, rest = file.unwritten()
        return pread(file.fd, 0, start) + rest

    def read_at(self, name: str, offset: int, size: int) -> bytes:
        file = self._files.get(name)
        if file is None:
            fd = os.open(self._folder.path_of(name), os.O_RDONLY | os.O_CLOEXEC)
            try:
                return pread(fd, offset, size)
            finally:
                os.close(fd)
        file.check()
        start, rest = file.unwritten()
        data = pread(file.fd, offset, min(size, start - offset)) if offset < start else b""
        if len(data) < size and rest:
            skip = max(0, offset - start)
            data += rest[skip : skip + size - len(data)]
        return data

    def size(self, name: str) -> int:
        file = self._files.get(name)
        return self._folder.path_of(name).stat().st_size if file is None else file.end + file.waiting

    def names(self, prefix: str = "") -> list[str]:
        return self._folder.names(prefix)

    # ── appending and syncing ────────────────────────────────────────────────────────────────────────────────

    def append(self, name: str, data: bytes) -> None:
        file = self._files.get(name) or self._open(name, create=True)
        if file.failed is not None:
            file.check()
        file.pending.append(data)
        file.waiting += len(data)
        if file.waiting > SPILL and not file.busy() and not self._has_faults():
            self._write(file, file.take(), NO_DISK_FAULT, sync=False)
            file.check()

    def try_sync(self, name: str) -> bool:
        file = self._files.get(name) or self._open(name)
        if file.failed is not None:
            file.check()
        if file.busy():
            return False
        if not file.pending and not file.dirty:
            return True
        if not self._latency.is_brief() or self._in_thread or file.waiting > BULK or self._has_faults():
            return False
        start = time.perf_counter()
        self._write(file, file.take(), NO_DISK_FAULT)
        self._latency.record(time.perf_counter() - start)
        if file.failed is not None:
            raise file.failed
        return True

    async def sync(self, name: str) -> None:
        if self.try_sync(name):
            await asyncio.sleep(0)  # a component that writes in a loop must not block the others
            return
        file = self._files[name]
        reserving = file.reserving
        if reserving is not None:
            await asyncio.shield(asyncio.wrap_future(reserving))
        file.check()
        effect = NO_DISK_FAULT if self._rules is None else self._rules.effect_on_sync(name)
        if effect.lie:
            return  # the data stays in this process, and a SIGKILL loses it
        write = file.take()
        file.writes.append(write)
        await self._run_in_order(file, self._write_in_thread, file, write, effect)
        if file.failed is not None:
            raise file.failed

    def _write_in_thread(self, file: OpenFile, write: Write, effect: DiskFaultEffect) -> None:
        start = time.perf_counter()
        if effect.seconds:
            time.sleep(effect.seconds)
        self._write(file, write, effect)
        if len(write.data) <= BULK and not effect.seconds:
            self._latency.record(time.perf_counter() - start)
        write.done = True

    def _write(self, file: OpenFile, write: Write, effect: DiskFaultEffect, *, sync: bool = True) -> None:
        """Write and sync. The file remembers a failure, because a second fsync would report success."""
        if file.failed is not None:
            return
        try:
            if effect is NO_DISK_FAULT:
                if sync and write.data and file.write_through(write):
                    return
                if write.data:
                    pwrite(file.fd, write.offset, write.data)
            else:
                pwrite(file.fd, write.offset, effect.apply_to(write.data, self._rng))
                effect.check()
            if not sync:
                file.dirty = True
                return
            _fdatasync(file.fd)
            if file.fresh:
                self._folder.sync(file.path.parent)
                file.fresh = False
            file.dirty = False
        except OSError as error:
            file.fail(error)

    # ── reserving ────────────────────────────────────────────────────────────────────────────────────────────

    def reserve(self, name: str, size: int) -> None:
        file = self._files.get(name) or self._open(name, create=True)
        file.check()
        if not file.busy() and not self._has_faults():
            file.reserved = True
            file.reserving = self._executor(bulk=True).submit(self._reserve, file, size)

    def _reserve(self, file: OpenFile, size: int) -> None:
        try:
            at = os.fstat(file.fd).st_size
            while at < size:
                at += pwrite(file.fd, at, bytes(min(STEP, size - at)))
                _fdatasync(file.fd)
            if file.fresh:
                self._folder.sync(file.path.parent)
                file.fresh = False
            file.direct = file.direct or DirectFile.open(file.path)
            if file.direct is not None:
                file.direct.room = at
        except OSError as error:
            if error.errno == errno.ENOSPC:  # then it grows by appends, as far as it can
                os.ftruncate(file.fd, file.end)
            else:
                file.fail(error)

    # ── whole files ──────────────────────────────────────────────────────────────────────────────────────────

    async def rename(self, old: str, new: str) -> None:
        file = self._files.get(old) or self._open(old)
        file.check()
        target = self._folder.path_of(new)

        def work() -> None:
            make_subfolder(target.parent)
            os.rename(file.path, target)
            self._folder.sync(target.parent)
            if file.path.parent != target.parent:
                self._folder.sync(file.path.parent)

        await self._do_exclusively(file, work)
        self._forget(new)
        file.name, file.path = new, target
        self._files[new] = self._files.pop(old)

    async def replace(self, name: str, data: bytes) -> None:
        path = self._folder.path_of(name)
        effect = NO_DISK_FAULT if self._rules is None else self._rules.effect_on_sync(name)
        data, lasting = bytes(data), not name.startswith(VOLATILE)

        def work() -> None:
            aside = self._folder.aside_of(name)
            for folder in (path.parent, aside.parent):
                make_subfolder(folder)
            if effect.seconds:
                time.sleep(effect.seconds)
            with open(aside, "wb") as out:
                out.write(effect.apply_to(data, self._rng))
                out.flush()
                effect.check()
                if lasting:
                    sync_file(out.fileno())
            os.rename(aside, path)
            if lasting:
                self._folder.sync(path.parent)

        self._forget(name)
        await self._do(work, in_thread=len(data) > BULK or bool(effect.seconds))

    async def truncate(self, name: str, size: int) -> None:
        file = self._files.get(name) or self._open(name)
        file.check()
        have = self.size(name)
        if have < size:
            raise OSError(f"{name} has {have} bytes, cannot be cut to {size}")

        await self._wait_idle(file)
        write = file.take()

        def work() -> None:
            pwrite(file.fd, write.offset, write.data)
            os.ftruncate(file.fd, size)
            sync_file(file.fd)

        await self._do_exclusively(file, work)
        file.end, file.reserved, file.dirty = size, False, False
        file.shut_direct()

    async def remove(self, name: str) -> None:
        file = self._files.pop(name, None)
        path = self._folder.path_of(name)

        def work() -> None:
            if file is not None:
                file.close()
            try:
                path.unlink()
            except FileNotFoundError:
                return
            if not name.startswith(VOLATILE):
                self._folder.sync(path.parent)

        if file is not None:
            await self._wait_idle(file)
        await self._do(work)

    def close(self) -> None:
        for executor in (self._log, self._bulk):
            if executor is not None:
                executor.shutdown()
        for file in self._files.values():
            file.close()
        self._files.clear()

    # ── inside ───────────────────────────────────────────────────────────────────────────────────────────────

    def _has_faults(self) -> bool:
        return self._rules is not None and self._rules.any()

    def _executor(self, *, bulk: bool) -> ThreadPoolExecutor:
        if bulk:
            self._bulk = self._bulk or ThreadPoolExecutor(1)
            return self._bulk
        self._log = self._log or ThreadPoolExecutor(1)
        return self._log

    async def _run_in_order(self, file: OpenFile, work: Callable[..., None], *args: object) -> None:
        """Shielded: work that has begun is finished, even if its caller is cancelled."""
        future = self._executor(bulk=not file.reserved).submit(work, *args)
        await asyncio.shield(asyncio.wrap_future(future))

    async def _wait_idle(self, file: OpenFile) -> None:
        """Wait until no thread works on the file."""
        while file.busy():
            reserving = file.reserving
            if reserving is not None:
                await asyncio.shield(asyncio.wrap_future(reserving))
            else:
                await self._run_in_order(file, _nothing)

    async def _do_exclusively(self, file: OpenFile, work: Callable[[], None]) -> None:
        """Work on a file that no thread works on; if it raises, the file has failed."""
        await self._wait_idle(file)
        file.check()
        try:
            await self._do(work)
        except OSError as error:
            file.fail(error)
            raise

    async def _do(self, work: Callable[[], None], *, in_thread: bool = False) -> None:
        if in_thread or self._in_thread or not self._latency.is_brief():
            await asyncio.shield(asyncio.wrap_future(self._executor(bulk=True).submit(work)))
        else:
            work()
            await asyncio.sleep(0)  # as in sync

    def _open(self, name: str, *, create: bool = False) -> OpenFile:
        """FileNotFoundError if there is none and `create` is false."""
        path = self._folder.path_of(name)
        fresh = not path.exists()
        if fresh:
            if not create:
                raise FileNotFoundError(name)
            make_subfolder(path.parent)
        fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o644)
        file = self._files[name] = OpenFile(name, path, fd, fresh=fresh)
        return file

    def _forget(self, name: str) -> None:
        """The file of this name is replaced or removed. A thread that works on it finishes first."""
        file = self._files.pop(name, None)
        if file is not None:
            if file.busy():
                self._executor(bulk=not file.reserved).submit(file.close)
            else:
                file.close()


def _nothing() -> None:
    """Work for a thread, to wait until it has done all before."""
