"""Lets a program that seems to be root change its user, although its namespace has only one id.

Entry points start as root, `chown` their data and drop to a user of their own. `chown` and `setgroups` succeed here
without effect. `setuid` and `setgid` are answered by moving the process into a new user namespace, in which the one id
appears as the one that it asked for. From then on the kernel itself tells it and its children that they are that user,
and that their files are that user's: no later call is intercepted or slower.

Only a process with one thread can be moved. One with several (gosu, or any other Go program) is moved at its next
exec, if that comes within PATIENCE; until then it still seems to be root. A change that could be undone, as by
`seteuid`, succeeds without effect.
"""

import ctypes
import errno
import mmap
import os
import signal
import struct
from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from cluster.proc.network.seccomp import SystemCall
from cluster.proc.sandbox import kernel, ptrace
from cluster.proc.sandbox.namespaces import map_ids
from cluster.proc.sandbox.spec import CAPABILITIES
from cluster.proc.syscalls import close_all_but, syscall

PATIENCE = 30
"""Seconds to wait for the exec of a process with several threads that has changed its user. A traced process gets its
signals late, so a server must not be traced for ever."""
USER, GROUP = 0, 1
_KEEP = 0xFFFFFFFF
_IDS = struct.Struct("II")

# Each call that sets ids, with the kind of id and how many it takes: real, effective, saved.
_KINDS = ((USER, 1), (USER, 2), (USER, 3), (GROUP, 1), (GROUP, 2), (GROUP, 3))
SETTERS = dict(
    zip((146, 145, 147, 144, 143, 149) if kernel.ARM else (105, 113, 117, 106, 114, 119), _KINDS, strict=True)
)
CALLS = tuple(SETTERS)
"""The numbers of the system calls that `Identities.answer` takes."""
_CHOWN, _SETGROUPS = ((54, 55), 159) if kernel.ARM else ((92, 93, 94, 260), 116)
_SECCOMP, _ARCHITECTURE = (277, 0xC00000B7) if kernel.ARM else (317, 0xC000003E)


def ignore_owners(capabilities: Collection[str]) -> None:
    """Makes `chown` and `setgroups` succeed without effect in this process and its descendants, as far as the
    capabilities allow these calls."""
    calls = [*(_CHOWN if "CHOWN" in capabilities else ()), *((_SETGROUPS,) if "SETGID" in capabilities else ())]
    load, equal, result, allow, succeed = 0x20, 0x15, 0x06, 0x7FFF0000, 0x00050000
    program = (
        (load, 0, 0, 4),
        (equal, 0, len(calls) + 1, _ARCHITECTURE),
        (load, 0, 0, 0),
        *((equal, len(calls) - i, 0, number) for i, number in enumerate(calls)),
        (result, 0, 0, allow),
        (result, 0, 0, succeed),
    )
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in program))
    spec_allow = 4  # or the kernel may switch on a costly defence against Spectre
    syscall(_SECCOMP, 1, spec_allow, struct.pack("HP", len(program), ctypes.addressof(code)))


@dataclass(frozen=True, slots=True)
class _Caller:
    """The process that makes a call. `ids` are its user and group as it sees them."""

    pid: int
    threads: int
    capabilities: int
    ids: tuple[int, int]
    namespace: str
    traced: bool

    @classmethod
    def of(cls, thread: int) -> _Caller:
        lines = Path(f"/proc/{thread}/status").read_bytes().splitlines()
        status = {name: value for name, _, value in (line.partition(b":") for line in lines)}
        uid, gid = (int(Path(f"/proc/{thread}/{kind}_map").read_bytes().split()[0]) for kind in ("uid", "gid"))
        namespace = os.readlink(f"/proc/{thread}/ns/user")
        pid, threads, tracer = (int(status[name]) for name in (b"Tgid", b"Threads", b"TracerPid"))
        return cls(pid, threads, int(status[b"CapEff"], 16), (uid, gid), namespace, tracer != 0)


class Identities:
    """Answers the calls in CALLS. It forks a tracer for each move, which its own process has to reap."""

    def __init__(self) -> None:
        self._wishes: dict[tuple[int, str], mmap.mmap] = {}
        """The ids that a process with threads will get, in memory that is shared with its tracer."""

    def answer(self, call: SystemCall) -> None:
        try:
            self._answer(call, _Caller.of(call.thread))
        except OSError, IndexError:  # it has ended, or has made a user namespace of its own without a map
            call.answer(-errno.EPERM)

    def _answer(self, call: SystemCall, caller: _Caller) -> None:
        kind, count = SETTERS[call.number]
        asked = [argument & _KEEP for argument in call.arguments[:count]]
        if set(asked) <= {_KEEP, caller.ids[kind]}:
            return call.answer(0)
        allowed = caller.capabilities >> CAPABILITIES["SETUID" if kind == USER else "SETGID"] & 1
        if not allowed or (caller.ids[USER] and 0 in asked):  # a moved process has capabilities until its next exec
            return call.answer(-errno.EPERM)
        if len(set(asked[:2])) > 1 or asked[0] == _KEEP:
            return call.answer(0)
        key = caller.pid, caller.namespace
        known = caller.threads > 1 and key in self._wishes
        wish = self._wishes[key] if known else mmap.mmap(-1, _IDS.size)
        ids = list(_IDS.unpack(wish) if known else caller.ids)
        ids[kind] = asked[0]
        wish[:] = _IDS.pack(*ids)
        if known and caller.traced:  # its tracer gives up after PATIENCE
            return call.answer(0)
        if caller.threads > 1:
            self._wishes = {old: each for old, each in self._wishes.items() if os.path.exists(f"/proc/{old[0]}")}
            self._wishes[key] = wish
        return _in_tracer(call, lambda: _move(call, caller, wish))


def _in_tracer(call: SystemCall, work: Callable[[], None]) -> None:
    if os.fork():
        return
    try:
        signal.set_wakeup_fd(-1)
        close_all_but([call.listener])
        work()
    except OSError:
        call.answer(-errno.EPERM)
    finally:
        os._exit(0)


def _move(call: SystemCall, caller: _Caller, wish: mmap.mmap) -> None:
    """Answers the call, and moves the process as soon as it has one thread."""
    pid = caller.pid
    if caller.threads == 1:
        ptrace.seize(pid)
        ptrace.interrupt(pid)
        call.answer(0)
        ptrace.wait_stopped(pid)
    else:
        _seize_all(pid)
        call.answer(0)
        _wait_for_exec()
        ptrace.stop_again(pid)
    # Only a process in the parent namespace may write the maps of the new one.
    kernel.setns(os.open(f"/proc/{pid}/ns/user", os.O_RDONLY))
    if ptrace.inject(pid, kernel.UNSHARE, kernel.NEW_USER) == 0:
        map_ids(pid, _IDS.unpack(wish), caller.ids)
    else:  # it was promised another user, and must not go on as this one
        os.kill(pid, signal.SIGKILL)
    ptrace.detach(pid)


def _seize_all(pid: int) -> None:
    ptrace.seize(pid, ptrace.TRACE_CLONE | ptrace.TRACE_EXEC)
    seen = {str(pid)}
    while new := set(os.listdir(f"/proc/{pid}/task")) - seen:
        seen |= new
        for thread in new:
            with suppress(ProcessLookupError, PermissionError):  # it has ended, or a seized thread has started it
                ptrace.seize(int(thread), ptrace.TRACE_CLONE | ptrace.TRACE_EXEC)


def _wait_for_exec() -> None:
    signal.signal(signal.SIGALRM, signal.SIG_DFL)
    signal.alarm(PATIENCE)
    while True:
        thread, status = os.waitpid(-1, ptrace.ALL_THREADS)
        if os.WIFSTOPPED(status) and status >> 16 == ptrace.EVENT_EXEC:
            signal.alarm(0)
            return
        if os.WIFSTOPPED(status):
            with suppress(ProcessLookupError):
                ptrace.resume(thread, status)
