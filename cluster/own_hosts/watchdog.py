"""Ends a host whose code blocks its thread, which in the simulator is the thread of all hosts.

A thread of the watchdog looks at the stacks of the others a few times a second, so the hosts pay nothing for a turn.
`stalls` decides from these looks when a host has blocked. The watchdog then raises an exception at the host's line.
The host ends as after any other mistake, and the run or the cluster goes on.

- The watchdog changes nothing in a run until it ends a host.
- A host ends even if it catches the exception, because its guard is stopped too.
- No thread of the watchdog runs during a fork, or for long after the last watched event loop was closed.
- A program gets its signals back after a run.

For example, a host calls `queue.Queue().get()`. Look after look finds that call, while the simulated time stands still.
After five seconds the watchdog sends the main thread a signal. The wait for the queue's lock returns to run the
handler, and the handler raises.

Only the main thread handles signals. In another thread an exception can be raised between two instructions, which ends
a computation but not a wait. So hosts run in an `ExpendableThread` there. Its caller gets the verdict as an exception,
and leaves the thread behind.
"""

import asyncio
import atexit
import math
import os
import signal
import sys
import threading  # noqa: TID251
import time  # noqa: TID251
from collections.abc import Callable, Collection, Hashable
from contextlib import suppress
from contextvars import copy_context
from dataclasses import dataclass
from functools import cache
from types import FrameType
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

from cluster.base.errors import OwnCodeError, UsageError
from cluster.base.expendable_thread import ExpendableThread, abandon, raise_in
from cluster.own_hosts.guard import Guard
from cluster.own_hosts.stacks import OwnCall, is_in_debugger, own_call, own_place_in
from cluster.own_hosts.stalls import Limits, Sample, Stall, Stalls

VARIABLE = "CAPSTAN_BLOCKED_AFTER"
BLOCKED_AFTER = 5.0
"""Seconds for which a host may wait without `await`, unless the variable says otherwise."""
_IMPORT_FACTOR = 2
"""The import of a library may take so many times as long, since a large one is slow to come from the disk."""
_PAUSE, _SHORT_PAUSE = 0.25, 0.02
"""Seconds between two looks: usually, and while a host seems to block."""
_SHORT_PAUSES = 25
"""So many short pauses follow a host's end, because the next host often blocks at the same line."""
_WITHOUT_LOOK = 0.5
"""Seconds of CPU after which the kernel makes the main thread look at itself. A regular expression that backtracks
holds the interpreter's lock, so that no other thread runs, but it does heed signals."""
_ATTEMPTS = 25
"""A thread that has not taken so many exceptions is in a call that only a signal could end."""
_HAS_THREADS = sys.platform != "emscripten"


def blocked_after() -> float:
    """Returns the seconds for which a host may wait. Raises UsageError if the variable is wrong."""
    text = os.environ.get(VARIABLE) or str(BLOCKED_AFTER)
    with suppress(ValueError):
        if 0 < float(text) < math.inf:
            return float(text)
    raise UsageError(f"{text!r} is no number of seconds", place=VARIABLE, remedy="give more than 0, such as 60")


def watch(guard: Guard, name: str, arguments: object = None) -> None:
    """Watches one boot of a host on the running event loop, until that loop is closed."""
    _watchdog().watch(guard, name, repr(arguments), asyncio.get_running_loop())


def do_without_thread() -> None:
    """Is for a process that may start no thread, and that has another way to stop code which blocks."""
    _watchdog().may_start_thread = False


def load[T](execute: Callable[[], T], *guards: Guard) -> T:
    """Calls a function that runs the user's code outside of any host. Raises OwnCodeError if that code blocks."""

    def watched() -> T:
        scope = _Scope()
        boots = [_watchdog().add(guard, "", "", scope) for guard in guards]
        try:
            loaded = execute()
        except asyncio.CancelledError:
            if all(boot.error is None for boot in boots):
                raise
        finally:
            _watchdog().close(scope)
        for boot in boots:
            if boot.error is not None:  # the code has caught the exception
                raise boot.error
        return loaded

    try:
        return abandoning(watched)
    except KeyboardInterrupt as interruption:
        note_place(interruption)
        raise


def abandoning[T](work: Callable[[], T]) -> T:
    """Calls a function that runs the user's hosts. Outside the main thread, it gets a thread of its own.

    Raises OwnCodeError, and leaves that thread behind, if a host blocks in a call that cannot be interrupted there."""
    if _is_main_thread():
        watchdog = _watchdog()
        watchdog.depth += 1
        try:
            return work()
        finally:
            watchdog.depth -= 1
            if not watchdog.depth:
                watchdog.return_signals()
    variables = copy_context()
    return ExpendableThread().submit(lambda: variables.run(work)).result()


def note_place(interruption: BaseException) -> None:
    """Adds a note with the host and the line that Ctrl-C has interrupted, if it has hit the user's code."""
    if found := own_place_in(interruption.__traceback__):
        guard, place = found
        name = _watchdog().name_of(guard)
        interruption.add_note(f"{name} was running {place}" if name else f"{place} was being loaded")


# ── what counts as progress ──────────────────────────────────────────────────────────────────────────────────


class _Scope:
    """Hosts that share a thread. This base class is for a file that is being loaded, which makes no progress."""

    def __init__(self) -> None:
        self.stalls = Stalls()
        self.needs_signals = _is_main_thread()
        self.last_progress: Hashable = None
        self.guards: dict[str, Guard] = {}
        """The latest boot of each host."""
        self.is_abandoned = False
        """The thread was left behind, so its loop will never be closed."""

    def progress(self) -> Hashable:
        """Returns a value that stays the same for as long as the hosts are held up."""
        return 0

    def is_closed(self) -> bool:
        return False


class _RealLoop(_Scope):
    """A real loop has made progress when it has run a callback of the watchdog's."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__()
        self._loop = loop
        self._asked = self._answered = 0

    def progress(self) -> Hashable:
        answered = self._answered
        if self._asked == answered:
            self._asked += 1
            with suppress(RuntimeError):  # it has just been closed
                self._loop.call_soon_threadsafe(self._answer)
        return answered

    def _answer(self) -> None:
        self._answered += 1

    def is_closed(self) -> bool:
        return self._loop.is_closed()


class _SimulatedLoop(_Scope):
    """A simulated loop has made progress when its time has passed."""

    def __init__(self, loop: Any) -> None:
        super().__init__()
        self._loop = loop
        loop.stop_spinning = self._stop_spinning

    def progress(self) -> Hashable:
        return float(self._loop.now)

    def is_closed(self) -> bool:
        return bool(self._loop.is_closed())

    def _stop_spinning(self, names: Collection[str]) -> bool:
        """The loop counts the callbacks of all hosts together, so it may notice them before any guard does."""
        guards = [self.guards.pop(name) for name in names if name in self.guards]
        for guard in guards:
            remedy = "let each round await a message or `asyncio.sleep` of more than 0 seconds"
            guard.stop(UsageError("this loop never lets time pass", remedy=remedy))
        return bool(guards)


# ── the watchdog ─────────────────────────────────────────────────────────────────────────────────────────────


@dataclass(eq=False, slots=True)
class _Boot:
    name: str
    arguments: str
    scope: _Scope
    seconds: float
    error: OwnCodeError | None = None
    """The verdict, once it has blocked."""
    attempts: int = 0
    """How often an exception was sent to it."""
    is_interrupted: bool = False


class _Watchdog:
    """The one watchdog of a process."""

    def __init__(self) -> None:
        self._boots: WeakKeyDictionary[Guard, _Boot] = WeakKeyDictionary()
        self._scopes: dict[object, _Scope] = {}
        self._limits = Limits()
        self.may_start_thread = _HAS_THREADS
        self.depth = 0
        """The calls of `abandoning` under way in the main thread. A run loads several files, and keeps one thread."""
        self._times: dict[int, _ThreadTimes] = {}
        """The times of each thread that a host held up at the last look."""
        self._short_pauses = 0
        self._lock = threading.RLock()
        """This lock is held while the thread is started or ended, and during a fork."""
        self._thread: threading.Thread | None = None
        self._ending = threading.Event()
        self._due: Guard | None = None
        """The boot for which the main thread has been sent a signal."""
        self._taken: dict[int, Any] = {}
        """The earlier handlers of the signals that it uses."""
        if _HAS_THREADS:
            os.register_at_fork(before=self._suspend, after_in_parent=self._resume, after_in_child=self._resume)
            atexit.register(self._end_thread)

    def name_of(self, guard: Guard) -> str:
        boot = self._boots.get(guard)
        return boot.name if boot else ""

    def watch(self, guard: Guard, name: str, arguments: str, loop: asyncio.AbstractEventLoop) -> None:
        scope = self._scopes.get(loop)
        if scope is None:
            scope = _SimulatedLoop(loop) if hasattr(loop, "stop_spinning") else _RealLoop(loop)
        scope.guards[name] = guard
        self.add(guard, name, arguments, scope, loop)

    def add(self, guard: Guard, name: str, arguments: str, scope: _Scope, key: object = None) -> _Boot:
        boot = _Boot(name, arguments, scope, blocked_after())
        with self._lock:
            self._forget_closed()
            self._boots[guard] = boot
            self._scopes[key or scope] = scope
            if self._limits.has_offenders:
                self._short_pauses = _SHORT_PAUSES
            self._start_thread()
        return boot

    def close(self, scope: _Scope) -> None:
        with self._lock:
            self._forget(scope)
            if not self._scopes and self.depth <= 1:
                self._end_thread()

    def _forget_closed(self) -> None:
        for key, scope in list(self._scopes.items()):
            if scope.is_abandoned or scope.is_closed():
                self._forget(key)

    def _forget(self, key: object) -> None:
        """A boot leads back to its guard, so without this the weak keys would keep the whole world in memory."""
        scope = self._scopes.pop(key, None)  # a file that was abandoned may end its loading after all
        for guard, boot in list(self._boots.items()):
            if boot.scope is scope:
                del self._boots[guard]

    # ── its thread ───────────────────────────────────────────────────────────────────────────────────────────

    def _start_thread(self) -> None:
        if not self.may_start_thread or not self._scopes:
            return
        if _is_main_thread() and self._needs_signals():
            self._take_signals()
        if self._thread is None:
            self._ending = threading.Event()
            self._thread = threading.Thread(
                target=self._run, args=(self._ending,), name="capstan-watchdog", daemon=True
            )
            self._thread.start()

    def _end_thread(self) -> None:
        thread, self._thread = self._thread, None
        if thread is not None:
            self._ending.set()
            thread.join()

    def _suspend(self) -> None:
        """A child would inherit the locks that the thread holds, and not the thread."""
        self._lock.acquire()
        self._end_thread()

    def _resume(self) -> None:
        try:
            self._times.clear()
            self._forget_closed()
            self._start_thread()
        finally:
            self._lock.release()

    def _run(self, ending: threading.Event) -> None:
        while True:
            pause = _SHORT_PAUSE if self._short_pauses > 0 else _PAUSE
            self._short_pauses -= 1
            self._set_timer(_WITHOUT_LOOK)
            if ending.wait(pause):
                self._set_timer(0)
                return
            if self._retire():
                return
            self._look(pause)

    def _retire(self) -> bool:
        """Returns whether the thread is to end, because nothing is left to watch."""
        if not self._lock.acquire(blocking=False):  # its holder may be waiting for the end of this thread
            return False
        try:
            self._forget_closed()
            if self._scopes:
                return False
            self._thread = None
            self._set_timer(0)
            return True
        finally:
            self._lock.release()

    # ── looking ──────────────────────────────────────────────────────────────────────────────────────────────

    def _look(self, pause: float) -> None:
        tops = sys._current_frames()  # noqa: SLF001  (it is documented, despite its name)
        del tops[threading.get_ident()]  # a frame that held itself would be garbage that a simulation never collects
        for thread, top in tops.items():
            call = own_call(top)
            if call is None or (boot := self._boots.get(call.guard)) is None:
                self._times.pop(thread, None)
            elif self._has_blocked(boot, thread, top, call, pause):
                self._interrupt(boot, thread, call.guard)

    def _has_blocked(self, boot: _Boot, thread: int, top: FrameType, call: OwnCall, pause: float) -> bool:
        """Counts one look at a host that is running, and gives the verdict if its time is up."""
        before = self._times.pop(thread, None)
        scope, progress = boot.scope, boot.scope.progress()
        if progress != scope.last_progress or is_in_debugger(top):
            scope.last_progress = progress
            scope.stalls.clear()
            return False
        self._short_pauses = max(self._short_pauses, 2)
        now = self._times[thread] = _times_of(thread)
        if before is None:
            return False
        queued = None if now.queued is None or before.queued is None else now.queued - before.queued
        stall = scope.stalls.add(Sample(boot, pause, now.cpu - before.cpu, queued))
        if call.is_in_capstan:
            return False
        if boot.error is not None:
            return True
        # Any edit of the file makes new code objects, though those of a function that is unchanged compare equal.
        code = call.frame.f_code
        site = (code, id(code), boot.arguments, call.place if stall.is_waiting else "")
        seconds = boot.seconds * _IMPORT_FACTOR if call.is_importing else boot.seconds
        if not self._limits.is_exceeded(stall, site, seconds):
            return False
        self._limits.add_offence(site)
        self._short_pauses = _SHORT_PAUSES
        boot.error = _verdict(stall, call.place)
        return True

    # ── interrupting ─────────────────────────────────────────────────────────────────────────────────────────

    def _interrupt(self, boot: _Boot, thread: int, guard: Guard) -> None:
        boot.attempts += 1
        if thread == threading.main_thread().ident and signal.getsignal(signal.SIGURG) == self._on_signal:
            self._due = guard
            signal.pthread_kill(thread, signal.SIGURG)
            return
        raise_in(thread, _stopping(guard, boot))
        if boot.attempts == _ATTEMPTS:
            boot.scope.is_abandoned = _abandon(thread, boot)

    def _needs_signals(self) -> bool:
        return any(scope.needs_signals for scope in self._scopes.values())

    def _take_signals(self) -> None:
        """Takes only signals for which the program has no use. SIGURG is ignored by default."""
        for number, handler in ((signal.SIGURG, self._on_signal), (signal.SIGPROF, self._on_timer)):
            if signal.getsignal(number) in (signal.SIG_DFL, signal.SIG_IGN):
                self._taken[number] = signal.signal(number, handler)

    def return_signals(self) -> None:
        """Leaves the program's signals as they were, if no host is left in the main thread. That thread calls it."""
        with self._lock:
            self._forget_closed()
            if not self._taken or self._needs_signals():
                return
            self._end_thread()  # it stops the timer, whose signal would end the process by default
            while self._taken:
                number, earlier = self._taken.popitem()
                if signal.getsignal(number) in (self._on_signal, self._on_timer):
                    signal.signal(number, signal.SIG_IGN)  # this discards a signal that is pending
                    signal.signal(number, earlier)
            self._start_thread()

    def _set_timer(self, seconds: float) -> None:
        if signal.getsignal(signal.SIGPROF) == self._on_timer:
            signal.setitimer(signal.ITIMER_PROF, seconds, seconds)

    def _on_signal(self, number: int, top: FrameType | None) -> None:
        due, self._due, call = self._due, None, own_call(top)
        if call is None or call.guard is not due or call.is_in_capstan:
            return  # the thread has moved on, and the next look tries again
        if boot := self._boots.get(call.guard):
            raise _stopping(call.guard, boot)

    def _on_timer(self, number: int, top: FrameType | None) -> None:
        call = own_call(top)
        if top is None or call is None or (boot := self._boots.get(call.guard)) is None:
            return
        if self._has_blocked(boot, threading.get_ident(), top, call, 0.0):
            raise _stopping(call.guard, boot)


@cache
def _watchdog() -> _Watchdog:
    return _Watchdog()


def _is_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


class _ThreadTimes(NamedTuple):
    """The seconds for which a thread has run so far, and for which it has waited for a core if the kernel says."""

    cpu: float
    queued: float | None


def _times_of(thread: int) -> _ThreadTimes:
    from cluster.supervisor.os_process import core_times  # a browser's Python could not import it

    # Only Linux knows a thread as it knows a process. After a fork, Python has the parent's ID for the main thread.
    kernel_id = os.getpid()
    if sys.platform == "linux" and thread != threading.main_thread().ident:
        kernel_id = next((each.native_id or 0 for each in threading.enumerate() if each.ident == thread), 0)
    times = core_times(kernel_id)
    return _ThreadTimes(_cpu_time(thread), times.waited if times and times.ran else None)


def _cpu_time(thread: int) -> float:
    """On macOS, Python has no clock for another thread, so the time of all but the calling one stands for it."""
    if hasattr(time, "pthread_getcpuclockid"):
        with suppress(OSError):  # the thread has just ended
            return time.clock_gettime(time.pthread_getcpuclockid(thread))
    if thread == threading.get_ident():
        return time.process_time()
    return time.process_time() - time.thread_time()


def _verdict(stall: Stall, place: str) -> OwnCodeError:
    """The text has no measured time, so that the journal is the same when the run is repeated."""
    if stall.is_waiting:
        remedy = "wait with `await`, as for host.receive(), asyncio.Queue or asyncio.Lock"
        return OwnCodeError("this call blocks the whole host", place=place, remedy=remedy)
    remedy = f"look for an endless loop, or allow more with {VARIABLE}"
    return OwnCodeError("this code computes for too long without letting time pass", place=place, remedy=remedy)


def _stopping(guard: Guard, boot: _Boot) -> type[BaseException]:
    """Returns the class of the exception to raise in the host's code. Another thread can be sent only a class, so it is
    the constructor that ends the host: that runs in the host's own thread."""
    assert boot.error is not None
    error: OwnCodeError = boot.error
    if boot.is_interrupted:
        return asyncio.CancelledError  # a library that tries again after every Exception lets this one through

    class Blocked(OwnCodeError):
        def __init__(self) -> None:
            super().__init__(error.args[0], place=error.place, remedy=error.remedy)
            boot.is_interrupted = True
            guard.stop(error)
            guard.fail(self)

    return Blocked


def _abandon(thread: int, boot: _Boot) -> bool:
    assert boot.error is not None
    text = f"this call blocks the host {boot.name}" if boot.name else "this call blocks while the file is loaded"
    error = OwnCodeError(text, place=boot.error.place, remedy=boot.error.remedy)
    return abandon(thread, error)
