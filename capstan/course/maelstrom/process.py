"""The process of one boot of a node: its pipes, its folders, and the limits on what it may use."""

import math
import os
import select
import time
from collections import deque
from collections.abc import Collection, Sequence
from contextlib import suppress
from pathlib import Path

from capstan.course.labs.process.signals import outside_signal
from capstan.course.maelstrom import toolchains
from capstan.course.maelstrom.protocol import KilledNodeError, NodeError, OvertimeError
from cluster.proc.process_group import MAX_FILE_BYTES, ProcessGroup
from cluster.proc.remove_tree import remove_tree
from cluster.proc.sandbox.jail import Jail
from cluster.supervisor.os_process import resident_bytes

MAX_LINE, MAX_UNREAD, MAX_MEMORY = 8 << 20, 32 << 20, 2 << 30
MAX_PROCESSES, MAX_FILES = 64, 10_000
INSPECT_SECONDS = 0.5
_STEP = 0.25
SAME_ORDER = {"PYTHONHASHSEED": "0", "PERL_HASH_SEED": "0", "PERL_PERTURB_KEYS": "0"}


def log_of(folder: Path, node: str) -> Path:
    return folder / "log" / f"{node}.log"


def home_of(folder: Path, node: str) -> Path:
    """It holds `data`, the working directory, and `tmp`."""
    return folder / "cluster" / node


class NodeProcess:
    def __init__(
        self, name: str, argv: Sequence[str], folder: Path, deadline: float = math.inf, jail: Jail | None = None
    ) -> None:
        self.name, self._deadline = name, deadline
        self._home, self._log = home_of(folder, name), log_of(folder, name)
        remove_tree(self._home / "tmp")
        for path in (self._home / "data", self._home / "tmp", self._log.parent):
            path.mkdir(parents=True, exist_ok=True)
        env = {**SAME_ORDER, "TMPDIR": str(self._home / "tmp")}
        if jail:
            env |= toolchains.variables(self._home / "tmp")
            jail = jail.with_folders(writable=[self._home / "data", self._home / "tmp"])
        self.group = ProcessGroup(argv, self._log, env, cwd=self._home / "data", pipes=True, jail=jail)
        assert self.group.leader.stdin
        assert self.group.leader.stdout
        self.stdin, self.stdout = self.group.leader.stdin.fileno(), self.group.leader.stdout.fileno()
        os.set_blocking(self.stdin, False)
        self.lines: deque[bytes] = deque()
        self.unsent = bytearray()
        self.closed = False
        self._partial = bytearray()
        self._inspected = time.monotonic()
        self._waited: dict[Path, int] = {}

    def cpu_wait(self) -> float:
        """Returns the most seconds that one of its threads has waited for a CPU since the last call."""
        before, self._waited = self._waited, {}
        for pid in self.group.pids():
            with suppress(OSError, ValueError, IndexError):  # a thread may end meanwhile
                for file in Path(f"/proc/{pid}/task").glob("*/schedstat"):
                    self._waited[file] = int(file.read_text().split()[1])
        return max((waited - before.get(file, waited) for file, waited in self._waited.items()), default=0) / 1e9

    def write(self, line: str) -> None:
        self.unsent += f"{line}\n".encode()
        if len(self.unsent) > MAX_UNREAD:
            raise NodeError(self.name, f"has left {MAX_UNREAD >> 20} MB of its input unread; keep reading stdin")

    def flush(self) -> None:
        try:
            del self.unsent[: os.write(self.stdin, self.unsent)]
        except BlockingIOError:
            pass
        except BrokenPipeError:
            self.unsent.clear()

    def read(self) -> None:
        data = os.read(self.stdout, 1 << 16)
        self.closed = not data
        self._partial += data
        if len(self._partial) > MAX_LINE:
            raise NodeError(self.name, f"printed a line of over {MAX_LINE >> 20} MB; end each message with a newline")
        if b"\n" in data:
            *whole, self._partial = self._partial.split(b"\n")
            self.lines.extend(map(bytes, whole))

    def inspect(self) -> None:
        """NodeError if it has ended, or is over a limit."""
        ending = self.group.ending() if self.closed and not self.lines else ""
        if not ending and time.monotonic() < self._inspected + INSPECT_SECONDS:
            return
        self._inspected = time.monotonic()
        if self._inspected > self._deadline:
            raise OvertimeError
        self._inspect_files()
        if ending:
            kind = KilledNodeError if outside_signal(self.group.exit_status() or 0) else NodeError
            raise kind(self.name, f"{ending}; a node runs until its stdin ends")
        pids = self.group.pids()
        if len(pids) > MAX_PROCESSES:
            raise NodeError(self.name, f"has started more than {MAX_PROCESSES} processes")
        if sum(map(resident_bytes, pids)) > MAX_MEMORY:
            raise NodeError(self.name, f"uses more than {MAX_MEMORY >> 20} MB of memory")

    def _inspect_files(self) -> None:
        with suppress(OSError):  # it may remove files meanwhile
            if self._log.stat().st_size >= MAX_FILE_BYTES:
                self.group.kill()
                os.truncate(self._log, 1 << 20)
                raise NodeError(self.name, f"has printed {MAX_FILE_BYTES >> 20} MB to stderr; log less")
            size = 0
            for number, path in enumerate(self._home.rglob("*")):
                size += path.lstat().st_size
                if size >= MAX_FILE_BYTES or number > MAX_FILES:
                    self.group.kill()
                    remove_tree(self._home)
                    limit = f"{MAX_FILE_BYTES >> 20} MB in {MAX_FILES} files"
                    raise NodeError(self.name, f"has filled its folder, which takes {limit}")


def exchange(processes: Collection[NodeProcess], timeout: float) -> None:
    """Write what is due to them, and wait at most `timeout` seconds for output."""
    poll = select.poll()
    for process in processes:
        process.inspect()
        if process.unsent:
            process.flush()
        if process.unsent:
            poll.register(process.stdin, select.POLLOUT)
        if not process.closed and not process.lines:
            poll.register(process.stdout, select.POLLIN)
    ready = dict(poll.poll(max(0.0, timeout) * 1000))
    for process in processes:
        if process.stdout in ready:
            process.read()


class Patience:
    """A timeout that is counted in steps, so that a stop of this process uses up one step and not all of it."""

    def __init__(self, seconds: float) -> None:
        self._left = seconds
        self._until = time.monotonic() + min(seconds, _STEP)

    def wait_for_line(self, processes: Collection[NodeProcess]) -> NodeProcess | None:
        while not (found := wait_for_line(processes, self._until)):
            self._left -= _STEP
            if self._left <= 0:
                break
            self._until = time.monotonic() + min(self._left, _STEP)
        return found


def wait_for_line(processes: Collection[NodeProcess], deadline: float) -> NodeProcess | None:
    """The first that has one; None at the deadline (`time.monotonic`)."""
    while True:
        for process in processes:
            if process.lines:
                return process
        if time.monotonic() > deadline:
            return None
        exchange(processes, 0.05)
