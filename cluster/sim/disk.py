"""A simulated disk, at least as nasty as a real one: a crash can keep a random prefix of what was not synced, or
random sectors of it with zeros for the others."""

import asyncio
import zlib
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from io import BytesIO
from random import Random

from mypy_extensions import mypyc_attr

from cluster.faults.disk_faults import DiskFaultEffect, DiskFaultInjector

SECTOR = 512
ROOM = 1024
"""Bytes that are reserved after the end at most: enough for a tail of zeros, and few enough for thousands of runs."""
_SHELF = 256 * SECTOR


@dataclass(slots=True)
class SimFile:
    data: bytearray = field(default_factory=bytearray)
    """Durable and pending bytes, one after the other."""
    durable: int = 0
    reserved: int = 0
    """After a crash there are zeros up to here."""
    shelves: tuple[bytes, ...] = ()
    """The compressed beginning of the file, in a long run. The fields above then describe only the rest."""

    def start(self) -> int:
        """Returns the position in the file at which `data` begins."""
        return len(self.shelves) * _SHELF

    def shelve(self) -> None:
        while self.durable >= _SHELF:
            self.shelves += (zlib.compress(self.data[:_SHELF], 1),)
            self.data = self.data[_SHELF:]  # a new array, because a shortened one may keep its memory
            self.durable, self.reserved = self.durable - _SHELF, max(0, self.reserved - _SHELF)

    def unshelve(self, position: int) -> None:
        """Makes `data` begin at this position or before it."""
        while self.start() > position:
            self.data = bytearray(zlib.decompress(self.shelves[-1])) + self.data
            self.shelves = self.shelves[:-1]
            self.durable, self.reserved = self.durable + _SHELF, self.reserved + _SHELF

    def read(self, offset: int, size: int) -> bytes:
        start, end = self.start(), offset + size
        if offset >= start:
            return bytes(self.data[offset - start : end - start])
        whole = BytesIO()  # joining the parts would hold the file twice
        for at in range(offset - offset % _SHELF, min(start, end), _SHELF):
            whole.write(zlib.decompress(self.shelves[at // _SHELF])[max(0, offset - at) : end - at])
        whole.write(self.data[: max(0, end - start)])
        return whole.getvalue()


@mypyc_attr(serializable=True)
class DiskState:
    """The files of one host, over all its boots."""

    def __init__(self, rng: Random) -> None:
        self.files: dict[str, SimFile] = {}
        self.sync_seconds = (0.0001, 0.0005)
        self.failing: str = ""
        """The message of the OSError that appends and syncs raise; "" for a healthy disk."""
        self.rng = rng
        self.immediate: float = rng.choice((0.0, 0.0, 0.3, 1.0))
        """The share of syncs that `try_sync` does at once."""

    def crash(self, *, lose_all: bool = False) -> None:
        """Of what was not synced a prefix is left (all, nothing, or torn at a byte) or some sectors; nothing if
        `lose_all`."""
        self.cut_power("lost" if lose_all else "any")

    def cut_power(self, unsynced: str) -> None:
        """Treats what was not synced as `PowerCut.unsynced` says."""
        for name in sorted(self.files):
            file = self.files[name]
            pending = len(file.data) - file.durable
            if pending:
                kept = self._bytes_kept(unsynced, pending)
                if kept < 0:
                    self._lose_sectors(file)
                else:
                    del file.data[file.durable + kept :]
            file.data += bytes(max(0, file.reserved - len(file.data)))
            file.durable, file.reserved = len(file.data), 0

    def _bytes_kept(self, unsynced: str, pending: int) -> int:
        """Returns the length of the prefix that stays, or -1 if single sectors do."""
        if unsynced == "any":
            return self.rng.choice((0, pending, self.rng.randint(0, pending), -1))
        if unsynced == "prefix":
            return self.rng.randint(0, pending)
        return {"lost": 0, "kept": pending, "pages": -1}[unsynced]

    def lose(self, prefix: str) -> None:
        """Remove the files that start with `prefix`."""
        for name in [name for name in self.files if name.startswith(prefix)]:
            del self.files[name]

    def shelve(self) -> None:
        """Compresses what is durable."""
        for file in self.files.values():
            file.shelve()

    def _lose_sectors(self, file: SimFile) -> None:
        at = file.durable
        while at < len(file.data):
            end = min(len(file.data), at - at % SECTOR + SECTOR)
            if self.rng.random() < 0.5:
                file.data[at:end] = bytes(end - at)
            at = end

    def latency(self) -> float:
        low, high = self.sync_seconds
        return low + (high - low) * self.rng.random()


def _after(seconds: float) -> Awaitable[None]:
    """Waits as `asyncio.sleep` does, without the cost of its coroutine. A store syncs for nearly every write."""
    if seconds <= 0:
        return asyncio.sleep(0)
    loop = asyncio.get_running_loop()
    future: asyncio.Future[None] = loop.create_future()
    loop.call_later(seconds, _wake, future)
    return future


def _nothing() -> None:
    return None


def _wake(future: asyncio.Future[None]) -> None:
    if not future.cancelled():
        future.set_result(None)


@mypyc_attr(allow_interpreted_subclasses=True)
class SimDisk:
    """`cluster.world.host.Disk` for one boot. `rules`: the disk faults in force."""

    def __init__(self, state: DiskState, rules: DiskFaultInjector | None = None) -> None:
        self.state = state
        self._rules = rules
        self._failed: dict[str, str] = {}
        self.before_sync: Callable[[], None] = _nothing
        """This callback runs when a sync or a replacement begins, and may end the host."""

    def read(self, name: str) -> bytes:
        self._check(name, reading=True)
        file = self._file(name)
        return file.read(0, file.start() + len(file.data))

    def read_at(self, name: str, offset: int, size: int) -> bytes:
        self._check(name, reading=True)
        return self._file(name).read(offset, size)

    def size(self, name: str) -> int:
        file = self._file(name)
        return file.start() + len(file.data)

    def names(self, prefix: str = "") -> list[str]:
        return sorted(name for name in self.state.files if name.startswith(prefix))

    def append(self, name: str, data: bytes) -> None:
        self._check(name)
        file = self.state.files.get(name)
        if file is None:
            file = self.state.files[name] = SimFile()
        file.data += data

    def try_sync(self, name: str) -> bool:
        self._check(name)
        self._file(name)
        if self._rules is not None and self._rules.any():
            return False
        if self.state.immediate and self.state.rng.random() < self.state.immediate:
            self.before_sync()
            file = self._file(name)
            file.durable = len(file.data)
            return True
        return False

    async def sync(self, name: str) -> None:
        self.before_sync()
        self._check(name)
        file = self._file(name)
        size = file.start() + len(file.data)
        effect = self._effect_on_sync(name)
        await _after(self._seconds_of(effect, 1))
        self._check(name)
        size = min(size - file.start(), len(file.data))
        if effect.write or effect.sync:
            if effect.tear and size > file.durable:
                # Up to the end of a sector: sectors are written whole, and a crash may keep later ones.
                torn = file.durable + self.state.rng.randrange(size - file.durable)
                file.durable = max(file.durable, torn - torn % SECTOR)
            self._fail(name, effect)
        if effect.flip and size > file.durable:
            window = slice(file.durable, size)
            file.data[window] = effect.apply_to(bytes(file.data[window]), self.state.rng)
        if not effect.lie:
            file.durable = max(file.durable, size)

    def reserve(self, name: str, size: int) -> None:
        self._check(name)
        file = self.state.files.setdefault(name, SimFile())
        file.reserved = max(file.reserved, min(size - file.start(), len(file.data) + ROOM))

    async def rename(self, old: str, new: str) -> None:
        self._check(old)
        self._file(old)
        await asyncio.sleep(self.state.latency())
        self._check(old)
        self.state.files[new] = self.state.files.pop(old)
        self._failed.pop(new, None)

    async def replace(self, name: str, data: bytes) -> None:
        self.before_sync()
        self._check(name)
        effect = self._effect_on_sync(name)
        await asyncio.sleep(self._seconds_of(effect, 2))
        self._check(name)
        if effect.write or effect.sync:
            self._fail(name, effect)
        kept = bytearray(effect.apply_to(data, self.state.rng))
        self.state.files[name] = SimFile(kept, len(kept))

    async def truncate(self, name: str, size: int) -> None:
        self._check(name)
        file = self._file(name)
        await asyncio.sleep(self.state.latency())
        self._check(name)
        file.unshelve(size)
        rest = size - file.start()
        if len(file.data) < rest:
            raise OSError(f"{name} has {file.start() + len(file.data)} bytes, cannot be cut to {size}")
        del file.data[rest:]
        file.durable, file.reserved = rest, 0

    async def remove(self, name: str) -> None:
        await asyncio.sleep(self.state.latency())
        self.state.files.pop(name, None)
        self._failed.pop(name, None)

    def detach(self) -> None:
        """Its host was killed in the middle of a turn: what the rest of the turn writes is lost."""
        mine, self.state = self.state, DiskState(Random(0))
        self.state.files = {name: SimFile(bytearray(f.data), f.durable, 0, f.shelves) for name, f in mine.files.items()}
        self._rules = None

    def _file(self, name: str) -> SimFile:
        try:
            return self.state.files[name]
        except KeyError:
            raise FileNotFoundError(name) from None

    def _effect_on_sync(self, name: str) -> DiskFaultEffect:
        return DiskFaultEffect() if self._rules is None else self._rules.effect_on_sync(name)

    def _seconds_of(self, effect: DiskFaultEffect, syncs: int) -> float:
        return effect.seconds if effect.has_sync_time else syncs * self.state.latency() + effect.seconds

    def _fail(self, name: str, effect: DiskFaultEffect) -> None:
        try:
            effect.check()
        except OSError as error:
            self._failed[name] = str(error)
            error.filename = name
            raise

    def _check(self, name: str, *, reading: bool = False) -> None:
        """`reading`: a disk that cannot be written can be read, except files that have failed."""
        if name in self._failed:
            raise OSError(f"{name}: an earlier sync failed: {self._failed[name]}")
        if self.state.failing and not reading:
            self._failed[name] = self.state.failing
            raise OSError(self.state.failing)
