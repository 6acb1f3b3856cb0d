"""The grader's end of a solution's process: start it, ask it, and end it with all that it has started."""

import contextlib
import os
import re
import resource
import select
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Self

from capstan.course.labs.isolation import CONFINED, Isolation
from capstan.course.labs.process.guards import GRACE_SECONDS
from capstan.course.labs.process.modules import PREFIX
from capstan.course.labs.process.signals import KilledError, outside_signal
from capstan.course.labs.process.values import decode, encode
from cluster.base.errors import UsageError
from cluster.base.framing import FrameBuffer, encode_frame
from cluster.base.installation import PACKAGES, ROOT
from cluster.proc.platform import IS_LINUX
from cluster.proc.sandbox.jail import Mechanism
from cluster.proc.scratch import scratch_folder
from cluster.supervisor.os_process import descendants, state_of

WORKER = "capstan.course.labs.process.worker"
SILENT_SECONDS = 50.0
"""The one limit in wall time, for a process that neither computes nor answers."""
ANSWER_BYTES = 8 << 20
STDERR_BYTES = 1 << 20
_CPU_DRIFT = 0.85
"""Below a wrapper that forks, only `getrusage` shows a process's CPU, which may lag behind the clock of its limit."""


class SolutionError(Exception):
    """The solution has crashed, was stopped, or has answered nonsense. The text is one line."""

    def __init__(self, reason: str) -> None:
        super().__init__(one_line(reason))


class OutOfCpuError(SolutionError):
    """All runs together have used up the solution's CPU time, which says nothing about the call that was under way."""


def one_line(text: str, limit: int = 500) -> str:
    """Text that a solution had a part in, fit for a terminal and for XML."""
    return "".join(c if c.isprintable() else " " for c in text[:limit]).strip() + "..." * (len(text) > limit)


def _cpu_of_children() -> float:
    """Returns the seconds of CPU of all child processes that have been waited for."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _charged_cpu(pid: int) -> float:
    """Returns the CPU seconds that Linux holds against the limit of a child that has not been waited for, or 0."""
    profiling_clock = ~pid << 3
    try:
        return time.clock_gettime(profiling_clock)
    except OSError:
        return 0.0


def _link_packages(folder: Path) -> Path:
    """Makes a folder with links to the packages. Their own may hold the teacher's files, so it cannot be listed."""
    folder.mkdir()
    for package in PACKAGES:
        (folder / package).symlink_to(ROOT / package)
    return folder


class SolutionProcess:
    """A solution's process, which starts at the first request, and again after it was stopped.

    It has `seconds` of CPU for all requests. `printed` is what the solution has printed during the last one."""

    def __init__(self, seconds: int, isolation: Isolation = CONFINED) -> None:
        self._seconds = seconds
        self._isolation = isolation
        self._process: subprocess.Popen[bytes] | None = None
        self._cleanup = contextlib.ExitStack()
        self.printed = ""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def sibling(self) -> SolutionProcess:
        """Returns another process with the same limit and isolation."""
        return SolutionProcess(self._seconds, self._isolation)

    def close(self) -> int:
        """The exit status."""
        process, self._process = self._process, None
        if process is not None:
            # Another account's process cannot be signalled: it ends when its pipes close, or at its limit of CPU.
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.killpg(process.pid, signal.SIGKILL)
        self._cleanup.close()
        return process.returncode if process else 0

    def ask(self, *request: Any) -> Any:
        """Returns the answer. Raises SolutionError if the solution is to blame for its lack, and else KilledError."""
        if self._process is None:
            self._start()
        self.printed = ""
        try:
            outcome, value, printed = decode(self._exchange(encode_frame(encode(request))))
        except ValueError, TypeError:
            raise self._ended(f"answers nonsense, or more than {ANSWER_BYTES >> 20} MiB at once") from None
        self.printed = str(printed)
        if outcome == "ok":
            return value
        if outcome == "exhausted":
            self.close()
            raise OutOfCpuError(str(value))
        raise SolutionError(str(value)) if outcome == "raised" else self._ended(str(value))

    def _start(self) -> None:
        folder = self._cleanup.enter_context(scratch_folder("capstan-lab-"))
        try:
            process = self._spawn(folder)
            self._process = self._cleanup.enter_context(process)
            assert process.stdin is not None
            assert process.stdout is not None
            assert process.stderr is not None
            self._in, self._out, self._err = (f.fileno() for f in (process.stdin, process.stdout, process.stderr))
            os.set_blocking(self._in, False)
            self._frames, self._stderr = FrameBuffer(ANSWER_BYTES), b""
            self.ask("begin", {}, [])
        except (OSError, SolutionError) as error:  # no student's fault, so it must not become a grade
            self.close()
            remedy = f"it must pass on stdin and stdout, and run {sys.executable}" if self._isolation.wrap else ""
            place = "--wrap" if self._isolation.wrap else ""
            raise UsageError(f"no process for solutions: {error}", place=place, remedy=remedy) from None

    def _spawn(self, folder: Path) -> subprocess.Popen[bytes]:
        python = [sys.executable, "-B", "-P", "-m", WORKER, str(self._seconds)]
        variables = {name: os.environ[name] for name in ("LD_LIBRARY_PATH",) if name in os.environ}
        variables |= {"PYTHONHASHSEED": "0", "PYTHONPATH": str(ROOT)}
        pipe = subprocess.PIPE
        # Landlock comes first, because it starts sooner and leaves the solution our own child, whose CPU we can read.
        if jail := self._isolation.jail(Mechanism.LANDLOCK, Mechanism.NAMESPACES):
            links, work = _link_packages(folder / "packages"), folder / "work"
            work.mkdir()
            variables["PYTHONPATH"] = str(links)
            jail = jail.with_folders([links], [work])
            return jail.start(python, self._cleanup, cwd=work, env=variables, stdin=pipe, stdout=pipe, stderr=pipe)
        # Through `env`, so that the wrapper has the grader's variables and the solution has none of them.
        command = [*self._isolation.wrap, "env", "-i", *map("=".join, variables.items()), *python]
        if os.sep in command[0]:
            command[0] = os.path.abspath(command[0])
        return subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, cwd=folder, process_group=0)

    def _exchange(self, request: bytes) -> bytes:
        sources, begun = [self._out, self._err], False
        while True:
            try:
                request = request and request[os.write(self._in, request) :]
            except BlockingIOError:
                pass
            except BrokenPipeError:
                request = b""
            sinks = [self._in] if request else []
            readable, writable, _ = select.select(sources, sinks, [], SILENT_SECONDS)
            if self._err in readable:
                if not (data := os.read(self._err, 1 << 16)):
                    sources.remove(self._err)
                self._stderr += data
                if len(self._stderr) > STDERR_BYTES:
                    raise self._ended(f"prints more than {STDERR_BYTES >> 20} MiB")
            elif readable:
                if not (data := os.read(self._out, 1 << 16)):
                    raise self._cause_of_end()
                if not begun and int.from_bytes(data[:4]) + 4 == len(data):  # nearly every answer comes in one piece
                    return data[4:]
                begun = True
                if frames := self._frames.feed(data):
                    return frames[0]
            elif not writable:
                self._judge_silence(sources, sinks)

    def _judge_silence(self, sources: list[int], sinks: list[int]) -> None:
        """Ends a silent process and raises the reason, unless it waits for a CPU or a disk."""
        assert self._process is not None
        # Below a wrapper or in namespaces, our child only waits for the process that does the work.
        states = {state_of(pid) for pid in (self._process.pid, *descendants(self._process.pid))}
        if any(select.select(sources, sinks, [], 0)):  # it has gone on since the wait ended, and now waits for us
            return
        if "stopped" in states:
            self.close()
            raise KilledError(signal.SIGSTOP)
        if not states & {"running", "disk-sleep"} or not IS_LINUX:  # macOS calls a process that waits running too
            raise self._ended(f"no answer in {SILENT_SECONDS:g} s: a solution never waits")

    def _cause_of_end(self) -> SolutionError | KilledError:
        """Returns why the process has closed the pipe for its answers."""
        assert self._process is not None
        charged, cpu_before = _charged_cpu(self._process.pid), _cpu_of_children()
        try:
            # It has to end by itself, or the SIGKILL of `close` would look like one from outside.
            status = self._process.wait(SILENT_SECONDS)
        except subprocess.TimeoutExpired:
            return self._ended("has closed the pipe for its answers")
        cpu, text = _cpu_of_children() - cpu_before, self._stderr.decode(errors="replace").strip()
        self.close()
        if found := re.search(rf'File "{PREFIX}(.*)", line (\d+)', text):
            cause = "crashed Python" if "Fatal Python error" in text else "one call does not return: an endless loop?"
            return SolutionError(f"{found[1]}:{found[2]}: {cause}")
        sent = outside_signal(status)
        limit = self._seconds + GRACE_SECONDS
        is_used_up = charged >= limit or cpu >= _CPU_DRIFT * limit
        if sent == signal.SIGKILL and is_used_up:
            return SolutionError(f"too slow: all runs together may take {self._seconds} s of CPU")
        if sent:
            return KilledError(sent)
        ending = f"the process ended without an answer, status {status}"
        return SolutionError(": ".join([ending, *text.splitlines()[-1:]]))

    def _ended(self, reason: str) -> SolutionError:
        self.close()
        return SolutionError(reason)
