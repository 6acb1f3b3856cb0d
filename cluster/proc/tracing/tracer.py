"""The process that follows all threads of one container while a clock or volume fault is on it.

The fork server sends {version, rules, pids} when the rules have changed or it wants the counts. The tracer answers
{version, counts} once the rules hold, and also sends counts by itself. Without rules it lets go of everything and ends.
A message {pids} with a descriptor is about a program that has not begun yet: the tracer seizes it, and then lets it
begin by writing to the descriptor.
"""

import ctypes
import fcntl
import os
import signal
import socket
import time
import traceback
from collections import deque
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from random import Random

from cluster.faults.container_rules import ContainerClock, VolumeFault, any_rule_from_data, out_of_reach_effect
from cluster.faults.rules import Rule
from cluster.proc.sandbox import identity, ptrace
from cluster.proc.syscalls import close_all_but
from cluster.proc.tracing import clock, volumes
from cluster.proc.tracing.calls import ENTRY, X86_64, Call
from cluster.supervisor.control_protocol import FrameReader, Message, encode_frame
from cluster.supervisor.os_process import default_signals, die_with, set_process_name

_FOLLOW = 2 | 4 | ptrace.TRACE_CLONE | ptrace.TRACE_EXEC
"""The options with which ptrace follows fork, vfork, new threads and exec."""
_DETACH, _UNTIL_SYSCALL, _GET_EVENT_MESSAGE, _LISTEN = 17, 24, 0x4201, 0x4208
_WAKE = {signal.SIGCHLD, signal.SIGIO}
_HALT_WITHIN = 1.0
_REPORT_EVERY = 0.5
"""Seconds between two reports. The counts since the last one are lost if the tracer is killed."""


def start_tracer(mounts: Mapping[str, str], contained: bool) -> socket.socket:
    """Forks a tracer, which the caller has to reap, and returns the connection to it. Raises OSError."""
    ours, theirs = socket.socketpair()
    parent = os.getpid()
    with theirs:
        if os.fork():
            return ours
        try:
            die_with(parent)
            default_signals()
            set_process_name("tracer")
            close_all_but([theirs.fileno()])
            _Tracer(theirs, volumes.Volumes(mounts), contained).run()
        except BaseException:
            traceback.print_exc()
        finally:
            os._exit(0)


class _Tracer:
    def __init__(self, link: socket.socket, mounted: volumes.Volumes, contained: bool) -> None:
        self._link, self._reader, self._gates = link, FrameReader(), deque[int]()
        self._volumes, self._contained = mounted, contained
        self._clocks: list[ContainerClock] = []
        self._faults: list[VolumeFault] = []
        self._rng = Random()
        self._version = 0
        self._counts: dict[tuple[str, str], list[int]] = {}
        """Hit and passed, by rule and effect."""
        self._threads: set[int] = set()
        self._stopped: dict[int, int] = {}
        """The status of threads that wait to be looked at."""
        self._delayed: dict[int, float] = {}
        """When each thread may make the call at whose entry it waits."""
        self._undiverted: set[int] = set()
        """Threads whose vDSO changes only at their next stop, because they were waiting for a disk."""
        self._at_exit: dict[int, Callable[[], None]] = {}
        self._lent: dict[int, tuple[int, int]] = {}
        """Processes that were let go to change their user: the thread that asked, and how often that had slept."""

    def run(self) -> None:
        signal.signal(signal.SIGCHLD, lambda number, frame: None)
        signal.pthread_sigmask(signal.SIG_BLOCK, _WAKE)
        fcntl.fcntl(self._link, fcntl.F_SETOWN, os.getpid())
        fcntl.fcntl(self._link, fcntl.F_SETFL, os.O_ASYNC)
        chores = report = 0.0
        while True:
            busy = self._collect()
            while self._stopped:
                self._look_at(*self._stopped.popitem())
            now = time.monotonic()
            if now >= chores:
                chores = now + 0.002
                if not self._receive():
                    return
                self._end_delays(now)
                self._take_back()
                if now >= report:
                    report = now + _REPORT_EVERY
                    self._report()
            if not busy and not self._stopped:
                due = min((report, *self._delayed.values(), *([chores] if self._lent else [])))
                woken = signal.sigtimedwait(_WAKE, max(0.0, due - now))
                if woken is None or woken.si_signo == signal.SIGIO:
                    chores = 0.0

    # ── the fork server ──────────────────────────────────────────────────────────────────────────────────────

    def _receive(self) -> bool:
        """Carries out the messages that have come. Returns False when its work is over."""
        while True:
            try:
                data, extra, _, _ = self._link.recvmsg(1 << 16, socket.CMSG_SPACE(64), socket.MSG_DONTWAIT)
            except BlockingIOError:
                return True
            except ConnectionResetError:
                data, extra = b"", []
            self._gates.extend(fd for _, _, fds in extra for fd in memoryview(fds).cast("i"))
            last: Message = {"rules": [], "pids": [], "version": 0}
            for message in self._reader.feed(data) if data else [last]:
                if "rules" not in message:
                    self._adopt(message["pids"])
                    gate = self._gates.popleft()
                    with suppress(OSError):
                        os.write(gate, b".")
                    os.close(gate)
                elif not self._change_rules(message):
                    return False

    def _change_rules(self, message: Message) -> bool:
        rules = [any_rule_from_data(data) for data in message["rules"]]
        had_clock, faults = bool(self._clocks), self._faults
        self._clocks = [rule for rule in rules if isinstance(rule, ContainerClock)]
        self._faults = [rule for rule in rules if isinstance(rule, VolumeFault)]
        if any(rule not in self._faults for rule in faults):
            self._end_delays(float("inf"))
        if had_clock != bool(self._clocks):
            self._set_vdso(self._threads)
        if rules:
            self._adopt(message["pids"])
        else:
            self._let_go(self._threads)
        self._version = message["version"]
        self._report()
        return bool(rules)

    def _report(self) -> None:
        counts = [[*key, *pair] for key, pair in self._counts.items()]
        with suppress(OSError):
            self._link.sendall(encode_frame({"version": self._version, "counts": counts}))

    def _count(self, rule: Rule, effect: str, hit: bool) -> None:
        self._counts.setdefault((rule.id, effect), [0, 0])[not hit] += 1

    def _out_of_reach(self, rules: Iterable[Rule], why: str) -> None:
        for rule in rules:
            self._counts[rule.id, out_of_reach_effect(why)] = [0, 1]

    # ── taking threads, and letting them go ──────────────────────────────────────────────────────────────────

    def _adopt(self, pids: Collection[int]) -> None:
        """Seizes these processes and their descendants, until a look finds no thread that was started meanwhile."""
        lent, new = {each for pid in self._lent for each in _threads_of(pid)}, set[int]()
        while found := {thread for pid in pids for thread in _family(pid)} - new - lent - self._threads:
            new |= found
            for thread in found:
                self._seize(thread)
        if new and self._clocks:
            self._set_vdso(new & self._threads)

    def _seize(self, thread: int) -> None:
        try:
            ptrace.seize(thread, _FOLLOW)
            self._threads.add(thread)
            ptrace.interrupt(thread)
        except ProcessLookupError:
            return
        except OSError:
            status = _status(thread)
            tracer = int(status.get("TracerPid", 0))
            if tracer == os.getpid():  # a seized thread has started it
                self._threads.add(thread)
            elif tracer and _status(tracer).get("PPid") == str(os.getppid()):  # it is changing its user
                self._lent[_process_of(thread)] = thread, -1
            elif status.get("State", "Z")[0] not in "ZX":
                why = "another tracer" if tracer else "the program, or kernel.yama.ptrace_scope,"
                self._out_of_reach((*self._clocks, *self._faults), f"{why} forbids ptrace")

    def _collect(self) -> bool:
        """Notes one thread that has stopped or ended, and returns whether there was one."""
        try:
            thread, status = os.waitpid(-1, os.WNOHANG | ptrace.ALL_THREADS)
        except ChildProcessError:
            return False
        if not thread:
            return False
        if not os.WIFSTOPPED(status):
            self._forget(thread)
            return True
        if 0 < status >> 16 <= ptrace.EVENT_EXEC:
            with suppress(OSError):
                other = int.from_bytes(_event_message(thread), "little")
                if status >> 16 == ptrace.EVENT_EXEC:  # whichever thread has called it now has the first one's id
                    self._forget(other)
                    self._forget(thread)
                elif _status(other).get("TracerPid") == str(os.getpid()):
                    self._threads.add(other)
        self._threads.add(thread)
        self._stopped[thread] = status
        return True

    def _forget(self, thread: int) -> None:
        self._threads.discard(thread)
        self._undiverted.discard(thread)
        for table in (self._stopped, self._delayed, self._at_exit):
            table.pop(thread, None)

    def _halt(self, threads: Collection[int]) -> None:
        """Returns when none of these threads runs its own code. One that waits in the kernel may not have stopped."""
        end, asked = time.monotonic() + _HALT_WITHIN, set[int]()
        while time.monotonic() < end:
            while self._collect():
                pass
            running = [t for t in threads if t in self._threads and t not in self._stopped and t not in self._delayed]
            for thread in set(running) - asked:
                asked.add(thread)
                with suppress(ProcessLookupError):
                    ptrace.interrupt(thread)
            if all(_status(thread).get("State", "Z")[0] in "DZX" for thread in running):
                return
            time.sleep(0.0002)

    def _set_vdso(self, threads: Collection[int]) -> None:
        """Makes the vDSO of their processes fit the rules. Afterwards the threads are in `_stopped`."""
        others = self._threads.difference(threads)
        for _ in range(100):
            threads = self._threads - others
            self._halt(threads)
            if self._threads - others > threads:  # a child that was forked meanwhile has a vDSO of its own
                continue
            if not (in_the_way := [t for t in threads if self._clocks and t in self._stopped and _in_the_way(t)]):
                break
            for thread in in_the_way:
                self._look_at(thread, self._stopped.pop(thread))
            time.sleep(0.001)
        self._undiverted.update(threads)
        for thread in [t for t in threads if t in self._stopped or t in self._delayed]:
            self._divert(thread)

    def _divert(self, thread: int) -> None:
        self._undiverted.discard(thread)
        try:
            clock.divert(thread, bool(self._clocks))
        except ProcessLookupError, FileNotFoundError:
            return
        except OSError, AttributeError:
            self._out_of_reach(self._clocks, "a program reads the clock in a vDSO that cannot be changed")

    def _let_go(self, threads: Collection[int]) -> None:
        self._halt(threads)
        for thread in list(threads):
            status = self._stopped.get(thread, 0)
            is_signal = status >> 16 == 0 and os.WSTOPSIG(status) != ptrace.SYSCALL_STOP
            with suppress(ProcessLookupError):
                self._at_exit.get(thread, lambda: None)()
                ptrace.request(_DETACH, thread, 0, os.WSTOPSIG(status) if is_signal else 0)
                self._forget(thread)

    def _lend(self, thread: int) -> None:
        """Lets go of a process that is about to change its user, for which the runtime has to trace it."""
        self._stopped[thread] = 0
        pid, slept = _process_of(thread), int(_status(thread).get("voluntary_ctxt_switches", 0))
        self._let_go(self._threads.intersection(_threads_of(pid)))
        self._lent[pid] = thread, slept

    def _take_back(self) -> None:
        """Seizes lent processes again once their call is over. Sooner, this tracer would make the call fail."""
        for pid, (thread, slept) in list(self._lent.items()):
            calls = set[str]()
            for each in _threads_of(pid):
                with suppress(OSError):
                    calls.add(Path(f"/proc/{each}/syscall").read_text().partition(" ")[0])
            has_waited = int(_status(thread).get("voluntary_ctxt_switches", slept + 1)) > slept
            if has_waited and _status(pid).get("TracerPid", "0") == "0" and not calls & set(map(str, identity.CALLS)):
                del self._lent[pid]
                self._adopt([pid])

    # ── one stop ─────────────────────────────────────────────────────────────────────────────────────────────

    def _look_at(self, thread: int, status: int) -> None:
        """Applies the rules to a thread that has stopped, and lets it go on unless it has to wait."""
        event, number = status >> 16, os.WSTOPSIG(status)
        with suppress(ProcessLookupError):  # it was killed
            if thread in self._undiverted:
                self._divert(thread)
            if event == ptrace.EVENT_STOP and number != signal.SIGTRAP:
                ptrace.request(_LISTEN, thread)  # it is paused, and stays so
                return None
            if event == ptrace.EVENT_EXEC and self._clocks:
                self._divert(thread)
            elif number == ptrace.SYSCALL_STOP and not self._may_go_on(Call.of(thread)):
                return None
            ptrace.request(_UNTIL_SYSCALL, thread, 0, 0 if event or number == ptrace.SYSCALL_STOP else number)
        return None

    def _may_go_on(self, call: Call) -> bool:
        if call.stop != ENTRY:
            if call.thread in self._at_exit:
                self._at_exit.pop(call.thread)()
        elif call.architecture != X86_64:
            self._out_of_reach((*self._clocks, *self._faults), "a program is not one for x86_64")
        elif call.number in clock.CALLS:
            self._apply_clocks(call)
        elif call.number in volumes.CALLS:
            return self._apply_volume_faults(call)
        elif call.number == volumes.IO_URING_ENTER:
            self._out_of_reach(self._faults, "a program uses io_uring")
        elif call.number == volumes.IO_SUBMIT:
            missed = (rule for rule in self._faults if {"read", "write", "sync"}.intersection(rule.calls))
            self._out_of_reach(missed, "a program uses Linux AIO, which a fault reaches only on a tracked volume")
        elif call.number in identity.CALLS and self._contained and _asks_for_another_id(call):
            self._lend(call.thread)
            return False
        return True

    def _apply_clocks(self, call: Call) -> None:
        now = time.time()
        rules = [rule for rule in self._clocks if rule.offset_at(now)]
        if not rules:
            return
        offset = sum(rule.offset_at(now) for rule in rules)
        with suppress(OSError):  # a bad address, which the kernel will report
            if clock.answer_reading(call, offset):
                for rule in rules:
                    self._count(rule, "read a wrong time", True)
            elif restore := clock.correct_deadline(call, offset):
                self._at_exit[call.thread] = restore

    def _apply_volume_faults(self, call: Call) -> bool:
        seconds, error = 0.0, 0
        for rule in self._faults:
            if rule.mode is not None:
                if call.number in volumes.MODES and self._volumes.match(rule, call):
                    self._at_exit[call.thread] = partial(self._report_mode, rule, rule.mode, call)
            elif kind := self._volumes.match(rule, call):
                hit = self._rng.random() < rule.probability
                outcome = "let through" if not hit else "fail" if rule.error else "delayed"
                self._count(rule, f"had {'an' if kind == 'open' else 'a'} {kind} {outcome}", hit)
                if hit:
                    seconds, error = seconds + rule.seconds, error or rule.error
        if error:
            call.answer(-error)
        if seconds:
            self._delayed[call.thread] = time.monotonic() + seconds
        return not seconds

    def _report_mode(self, rule: VolumeFault, mode: int, call: Call) -> None:
        with suppress(OSError):
            if self._rng.random() >= rule.probability:
                self._count(rule, "had a stat let through", False)
            elif volumes.report_mode(call, mode):
                self._count(rule, "saw wrong permissions", True)

    def _end_delays(self, now: float) -> None:
        for thread in [thread for thread, due in self._delayed.items() if due <= now]:
            del self._delayed[thread]
            with suppress(ProcessLookupError):
                ptrace.request(_UNTIL_SYSCALL, thread)


def _asks_for_another_id(call: Call) -> bool:
    """Returns whether the call changes an id. Shells set the ids that they have already, and a tracer that let go of
    them for that would miss their first calls."""
    kind, count = identity.SETTERS[call.number]
    ids = "uid_map" if kind == identity.USER else "gid_map"
    try:
        present = int(Path(f"/proc/{call.thread}/{ids}").read_bytes().split()[0])
    except OSError, IndexError:
        return False
    asked = [argument & 0xFFFFFFFF for argument in call.arguments[:count]]
    return asked[0] != 0xFFFFFFFF and not set(asked) <= {0xFFFFFFFF, present}


def _in_the_way(thread: int) -> bool:
    try:
        return clock.is_in_the_way(thread)
    except OSError, AttributeError:
        return False


def _event_message(thread: int) -> bytes:
    word = ctypes.c_uint64()
    ptrace.request(_GET_EVENT_MESSAGE, thread, 0, ctypes.addressof(word))
    return bytes(word)


def _status(thread: int) -> dict[str, str]:
    """Returns the fields of /proc/THREAD/status; none if it has ended."""
    try:
        lines = Path(f"/proc/{thread}/status").read_text(errors="replace").splitlines()
    except OSError:
        return {}
    return {name: value.strip() for name, _, value in (line.partition(":") for line in lines)}


def _process_of(thread: int) -> int:
    return int(_status(thread).get("Tgid", thread))


def _threads_of(pid: int) -> list[int]:
    try:
        return [int(name) for name in os.listdir(f"/proc/{pid}/task")]
    except OSError:
        return []


def _family(pid: int) -> list[int]:
    """Returns the threads of a process and of its descendants."""
    found = _threads_of(pid)
    for thread in list(found):
        with suppress(OSError):
            for child in Path(f"/proc/{pid}/task/{thread}/children").read_text().split():
                found += _family(int(child))
    return found
