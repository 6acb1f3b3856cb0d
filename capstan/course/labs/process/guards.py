"""What a solution must not do, found as it happens and named by its line.

They catch mistakes. Code that gets round them meets the kernel: see `isolation` and `seal`.
"""

import contextlib
import datetime
import faulthandler
import io
import os
import random
import resource
import signal
import sys
import sysconfig
import time
from collections.abc import Callable
from pathlib import Path
from pkgutil import resolve_name
from types import FrameType
from typing import Any, NoReturn

from capstan.course.labs.process.modules import PREFIX
from capstan.course.labs.process.signals import SHELL_OFFSET
from cluster.base.forbidden_calls import CHANCE, CLOCK, FORBIDDEN, PROCESS, READ, WRITE, Forbidden
from cluster.base.installation import PACKAGES, ROOT

CALL_SECONDS = 2.0
"""Of CPU, so that a busy machine changes nothing."""
TICK_SECONDS = 0.25
GRACE_SECONDS = 5
"""The kernel kills a process that goes on for so long after its CPU time is used up."""
MEMORY_BYTES = 1 << 30
PRINTED_CHARACTERS = 1 << 20

_FOREIGN = "loads a reference or other code that it may not import: a solution is its own files and Python's library"
_PRODUCT = tuple(f"{ROOT / name}{os.sep}" for name in ("capstan", "cluster"))
_OWN_PACKAGES = (*PACKAGES, "labs")
_LIBRARY = tuple(f"{os.path.realpath(sysconfig.get_path(name))}{os.sep}" for name in ("stdlib", "platstdlib"))
_INSTALLED = (
    *_LIBRARY,
    *(f"{os.path.realpath(path)}{os.sep}" for path in sys.path if path.endswith("-packages")),
    *(f"{os.path.realpath(ROOT / name)}{os.sep}" for name in _OWN_PACKAGES),
)
_OTHER_EVENTS = {
    "ctypes.dlopen": "loads native code: a solution is Python",
    "ctypes.dlsym": "calls native code: a solution is Python",
    "builtins.input": "waits for input: there is no terminal",
    "builtins.breakpoint": "starts a debugger: there is no terminal; print, and read the trace of `--seed`",
}
_EVENTS = {event: kind for kind in FORBIDDEN for event in kind.events}
GIVEN = "given/"
"""The file names in the code that a lab gives beside the solution begin with this."""


def too_slow(most: float, used: float) -> str:
    """Returns why a run has to be stopped that may use `most` seconds of CPU, or ""."""
    return f"too slow: one run has taken {most:g} s of CPU; is a timer far too short?" if used > most else ""


_read_clock = time.clock_gettime
_thread_time = time.thread_time
_set_limit = resource.setrlimit
_write = os.write
_PROFILING_CLOCK = -8
"""Linux's number for the CPU time of this process as the timer interrupt samples it."""


def _charged_seconds() -> float:
    """Returns the CPU time that RLIMIT_CPU is compared with. On a busy Linux it drifts from `os.times` by a tenth or
    more, so a limit that was set from those would end a solution that has long been well behaved."""
    return _read_clock(_PROFILING_CLOCK) if sys.platform == "linux" else sum(os.times()[:2])


def _likely_cause() -> str:
    """Filling the memory takes CPU too, and on a slow machine that limit comes first."""
    unit = 1 if sys.platform == "darwin" else 1024
    if resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * unit > MEMORY_BYTES // 3:
        return f"an endless loop, or more than {MEMORY_BYTES >> 30} GiB of memory?"
    return "an endless loop?"


def _place(frame: FrameType | None, *, unless_in: tuple[str, ...] = ()) -> str:
    """The innermost line of the solution; "" if there is none, or if it has called one of the modules `unless_in`."""
    while frame is not None and frame.f_globals.get("__name__") not in unless_in:
        if frame.f_code.co_filename.startswith(PREFIX):
            return f"{frame.f_code.co_filename.removeprefix(PREFIX)}:{frame.f_lineno}"
        frame = frame.f_back
    return ""


def _imports_directly(frame: FrameType | None) -> bool:
    """Returns whether the solution has called Python's import machinery past the `import` that its lab gives it."""
    importing = False
    while frame is not None and not frame.f_code.co_filename.startswith(PREFIX):
        if frame.f_code.co_filename.startswith(_PRODUCT):
            return False
        importing |= frame.f_code.co_filename.startswith("<frozen importlib")
        frame = frame.f_back
    return importing and frame is not None


def _is_importing(frame: FrameType | None) -> bool:
    while frame is not None and not frame.f_code.co_filename.startswith("<frozen importlib"):
        frame = frame.f_back
    return frame is not None


def _is_foreign_code(path: str, frame: FrameType) -> bool:
    """Returns whether a file that this frame opens is a reference, or a module that is not of Python's library."""
    real = os.path.realpath(path)
    if any(folder.name == "reference" and folder.with_name("lab.yaml").exists() for folder in Path(real).parents):
        return True
    return _imports_directly(frame) and (not real.startswith(_LIBRARY) or "-packages" in real)


class Guards(io.TextIOBase):
    """Also the solution's stdout and stderr. `stop(reason)` ends the process, which no `except` can prevent."""

    def __init__(
        self, stop: Callable[[str], NoReturn], seconds: int, exhausted: Callable[[str], NoReturn] | None = None
    ) -> None:
        """`exhausted` is called in place of `stop` when the `seconds` of CPU are used up."""
        self._stop = stop
        self._exhausted = exhausted or stop
        self._seconds = seconds
        self._used = 0.0
        self._unreported = 0.0
        self._counted_until = _thread_time()
        self.overrun: Callable[[float], str] | None = None
        """While scenarios run, this takes the CPU seconds so far, and returns why the run must stop, or "".

        The solution can then cause a call from the event loop, without a line."""
        self.ticks_in_call = 0
        self.has_answered = False
        """No stop is reported between an answer and the next request, because its reason would not be read."""
        self.printed: list[str] = []
        self.printed_in_run = 0

    def install(self) -> None:
        for kind in FORBIDDEN:
            for function in kind.functions:
                owner, _, name = function.rpartition(".")
                self._forbid(resolve_name(owner), name, kind, function)
        self._guard_chance()
        self._guard_dates()
        self._guard_signals()
        faulthandler.enable()
        faulthandler.register(signal.SIGXCPU, chain=True)
        sys.dont_write_bytecode = True
        sys.stdout = sys.stderr = self
        sys.addaudithook(self._audit)
        sys.meta_path.insert(0, self)
        signal.signal(signal.SIGPROF, self._tick)

    def limit(self) -> None:
        """Limits the resources of this process, which can start no other from now on."""
        for limit, value in (
            (resource.RLIMIT_AS, MEMORY_BYTES),
            (resource.RLIMIT_CPU, self._seconds + GRACE_SECONDS),
            (resource.RLIMIT_FSIZE, 0),
            (resource.RLIMIT_CORE, 0),
            (resource.RLIMIT_NPROC, 0),
        ):
            with contextlib.suppress(ValueError, OSError):  # it is lower already, or this system lacks it
                _set_limit(limit, (value, value))
        self._counted_until = _thread_time()
        self._extend_cpu_limit()
        signal.setitimer(signal.ITIMER_PROF, TICK_SECONDS, TICK_SECONDS)

    def write(self, text: str) -> int:
        self.printed_in_run += len(text)
        if self.printed_in_run > PRINTED_CHARACTERS:
            self._stop(f"{_place(sys._getframe())}: prints more than {PRINTED_CHARACTERS >> 20} MiB in one run")
        self.printed.append(text)
        return len(text)

    def take_seconds(self) -> float:
        """Returns the CPU time since the last call. Long imports are left out, or more processes would cost more."""
        seconds = self._count_cpu() + self._unreported
        self._unreported = 0.0
        return seconds

    def charge(self, seconds: float) -> bool:
        """Counts the CPU time of another process against this one's limit, and returns whether time is left."""
        self._used += seconds
        return self._used <= self._seconds

    def add_seconds(self, seconds: float) -> None:
        """Counts the CPU time of a fork as this process's own."""
        self._used += seconds
        self._unreported += seconds

    def require_time_left(self, place: str = "") -> None:
        if self._used > self._seconds:
            self._exhausted(f"{place}too slow: all runs together may take {self._seconds} s of CPU")

    def find_spec(self, name: str, path: object, target: object = None) -> None:
        """Sees every import first, also that of a compiled module, for which no file is opened. It finds nothing."""
        if name.partition(".")[0] in _OWN_PACKAGES and _imports_directly(sys._getframe(1)):
            self._stop(f"{_place(sys._getframe())}: {_FOREIGN}")

    def _reason(self, kind: Forbidden | str, function: str = "") -> str:
        if isinstance(kind, str):
            return kind
        return f"{kind.deed.format(function)}: {kind.in_core if self.overrun is None else kind.in_host}"

    def _refuse(self, kind: Forbidden | str, function: str = "") -> None:
        """But not what Python does by itself to import a module, to date a log record or to show a traceback."""
        harmless = ("importlib._bootstrap", "_frozen_importlib", "logging", "linecache")
        if place := _place(sys._getframe(), unless_in=harmless):
            self._stop(f"{place}: {self._reason(kind, function)}")

    def _forbid(
        self, owner: Any, name: str, kind: Forbidden | str, shown: str = "", when: Callable[..., bool] = lambda *_: True
    ) -> None:
        original = getattr(owner, name)

        def guarded(*args: Any, **named: Any) -> Any:
            if when(*args, *named.values()):
                self._refuse(kind, shown)
            return original(*args, **named)

        setattr(owner, name, guarded)

    def _guard_chance(self) -> None:
        for name in random.__all__:
            if name.islower():
                self._forbid(random, name, CHANCE, f"random.{name}")
        self._forbid(random.Random, "seed", CHANCE, "Random()", lambda _, seed=None, *rest: seed is None)
        self._forbid(random, "_urandom", CHANCE, "SystemRandom")

    def _guard_dates(self) -> None:
        guarded = vars(datetime)["datetime"] = type("datetime", (datetime.datetime,), {})
        for name in ("now", "utcnow"):
            self._forbid(guarded, name, CLOCK, f"datetime.{name}")

    def _guard_signals(self) -> None:
        """A signal from outside costs no points, so a solution may neither cause one nor feign one."""
        # Python would turn this signal into an exception in the solution's code.
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        for module in (signal, sys.modules["_signal"]):
            for name in {"raise_signal", "pidfd_send_signal"} & vars(module).keys():
                self._forbid(module, name, PROCESS)
        for module in (os, sys.modules["posix"]):
            self._forbid(
                module, "_exit", "ends its process: return instead", "", lambda code: code % 256 > SHELL_OFFSET
            )
        limit = "changes its limit of CPU time"
        self._forbid(resource, "setrlimit", limit, "", lambda which, *_: which == resource.RLIMIT_CPU)
        if hasattr(resource, "prlimit"):
            self._forbid(resource, "prlimit", limit, "", lambda pid, which, *_: which == resource.RLIMIT_CPU)

    def _audit(self, event: str, args: tuple[Any, ...]) -> None:
        kind = _EVENTS.get(event) or _OTHER_EVENTS.get(event)
        if event == "open":
            kind = self._judge_opening(str(args[0]), args[2], sys._getframe(1))
        elif event in ("os.listdir", "os.scandir"):
            self._refuse(READ)
        if kind is None:
            return
        place = _place(sys._getframe())
        if place or self.overrun is not None:
            self._stop(f"{place or 'a host or a check'}: {self._reason(kind)}")

    def _judge_opening(self, path: str, flags: int, frame: FrameType) -> Forbidden | str | None:
        if flags & (os.O_WRONLY | os.O_RDWR | os.O_CREAT | os.O_TRUNC):
            return WRITE
        if path.startswith((PREFIX, GIVEN, "<")) and not os.path.lexists(path):
            return None  # Python looks for the line of a syntax error, in a file that exists only by its name
        if _is_foreign_code(path, frame):
            return _FOREIGN if self.overrun is None or _is_importing(frame) else READ
        self._refuse(READ)
        return None if _is_importing(frame) or os.path.realpath(path).startswith(_INSTALLED) else READ

    def _extend_cpu_limit(self) -> None:
        """A loop in native code lets no tick run. It reaches this limit, and faulthandler prints its line."""
        used, hard = _charged_seconds(), resource.getrlimit(resource.RLIMIT_CPU)[1]
        _set_limit(resource.RLIMIT_CPU, (min(int(used + CALL_SECONDS) + 1, hard), hard))

    def _count_cpu(self) -> float:
        """Adds and returns the seconds since the last count. Ticks are no measure, since a busy Linux sends fewer."""
        now = _thread_time()
        seconds, self._counted_until = now - self._counted_until, now
        self._used += seconds
        return seconds

    def _tick(self, number: int, frame: FrameType | None) -> None:
        seconds = self._count_cpu()
        if not _is_importing(frame):
            self._unreported += seconds
        self._extend_cpu_limit()
        if self.has_answered:
            return
        if self.overrun is not None:
            self._follow(self.overrun, frame)
        if not (place := _place(frame, unless_in=("importlib._bootstrap",))):
            return
        self.ticks_in_call += 1
        if self.ticks_in_call * TICK_SECONDS >= CALL_SECONDS:
            self._stop(f"{place}: one call has computed for {CALL_SECONDS:g} s: {_likely_cause()}")
        self.require_time_left(f"{place}: ")

    def _follow(self, overrun: Callable[[float], str], frame: FrameType | None) -> None:
        """A solution that wakes up all the time spends its CPU in the simulator, where it has no line."""
        _write(2, b"\n")  # the grader takes a worker that waits for its forks for a silent one
        if not _is_importing(frame) and (reason := overrun(self._used)):
            self._stop(reason)
        self.require_time_left()
