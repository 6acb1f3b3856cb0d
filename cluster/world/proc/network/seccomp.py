"""Linux's seccomp user notification: a process waits in bind, connect and sendto until another has answered for it.

See seccomp_unotify(2) and pidfd_getfd(2). The process that answers must be an ancestor where Yama restricts ptrace.
This is no sandbox.
"""

from __future__ import annotations

import ctypes
import errno
import fcntl
import os
import re
import select
import socket
import struct
import sys
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import NamedTuple

from cluster.world.proc._syscalls import libc, pidfd_open, syscall


class _Numbers(NamedTuple):
    architecture: int
    seccomp: int
    bind: int
    connect: int
    sendto: int


_MACHINES = {"x86_64": _Numbers(0xC000003E, 317, 49, 42, 44), "aarch64": _Numbers(0xC00000B7, 277, 200, 203, 206)}
_NUMBERS = _MACHINES.get(os.uname().machine, _Numbers(0, 0, 0, 0, 0))
_NAMES = {_NUMBERS.bind: "bind", _NUMBERS.connect: "connect", _NUMBERS.sendto: "sendto"}
_PIDFD_GETFD = 438
_PR_SET_NO_NEW_PRIVS = 38
_SET_MODE_FILTER, _GET_ACTION_AVAIL = 1, 2
_SPEC_ALLOW, _NEW_LISTENER, _WAIT_KILLABLE_RECV = 4, 8, 32
_ALLOW, _USER_NOTIF = 0x7FFF0000, 0x7FC00000
_RECEIVE, _SEND, _CONTINUE = 0xC0502100, 0xC0182101, 1
_NOTIFICATION = struct.Struct("QIIiIQ6Q")


@cache
def unavailable() -> str:
    """Why system calls cannot be intercepted on this machine; "" if they can."""
    if os.environ.get("CAPSTAN_INTERCEPT") == "off":
        return "CAPSTAN_INTERCEPT is off"
    release = tuple(int(number) for number in re.findall(r"\d+", os.uname().release)[:2])
    if sys.platform != "linux" or release < (5, 9) or not _NUMBERS.architecture or sys.maxsize < 2**32:
        return "this is not Linux 5.9 or later on x86_64 or aarch64"
    with suppress(OSError):
        scope = int(Path("/proc/sys/kernel/yama/ptrace_scope").read_text())
        if scope > (1 if os.geteuid() else 2):
            return f"kernel.yama.ptrace_scope is {scope}, and has to be 0 or 1"
    try:
        syscall(_NUMBERS.seccomp, _GET_ACTION_AVAIL, 0, struct.pack("I", _USER_NOTIF))
        with socket.socket(socket.AF_UNIX) as own:
            os.close(_copy_descriptor(os.getpid(), own.fileno()))
    except OSError as error:
        return f"seccomp or pidfd_getfd is refused: {error.strerror} (Docker needs --cap-add SYS_PTRACE)"
    return ""


def install(more: Sequence[int] = ()) -> int:
    """From now on this process and its descendants wait for answers on the descriptor that is returned. `more` has the
    numbers of further system calls that wait. Raises OSError."""
    load, equal, at_least, jump, result = 0x20, 0x15, 0x35, 0x05, 0x06
    program = (
        (load, 0, 0, 4),
        (equal, 0, 9 + len(more), _NUMBERS.architecture),
        (load, 0, 0, 0),
        *((equal, 6 + len(more) - i, 0, number) for i, number in enumerate(more)),
        (equal, 4, 0, _NUMBERS.bind),
        (equal, 3, 0, _NUMBERS.connect),
        (equal, 0, 5, _NUMBERS.sendto),
        (load, 0, 0, 16 + 5 * 8),  # the length of sendto's address: 0 for a plain send
        (jump, 0, 0, 1),
        (load, 0, 0, 16 + 2 * 8),  # that of the other two
        (at_least, 0, 1, 16),
        (result, 0, 0, _USER_NOTIF),
        (result, 0, 0, _ALLOW),
    )
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in program))
    header = struct.pack("HP", len(program), ctypes.addressof(code))
    libc.prctl(_PR_SET_NO_NEW_PRIVS, *(ctypes.c_ulong(n) for n in (1, 0, 0, 0)))
    flags = _NEW_LISTENER | _SPEC_ALLOW
    try:
        return syscall(_NUMBERS.seccomp, _SET_MODE_FILTER, flags | _WAIT_KILLABLE_RECV, header)
    except OSError as error:
        if error.errno != errno.EINVAL:
            raise
        return syscall(_NUMBERS.seccomp, _SET_MODE_FILTER, flags, header)  # before Linux 5.19


def _copy_descriptor(pid: int, fd: int) -> int:
    process = pidfd_open(pid)
    try:
        return syscall(_PIDFD_GETFD, process, fd, 0)
    finally:
        os.close(process)


@dataclass(frozen=True, slots=True)
class SystemCall:
    """One call that waits for its answer. `name` is empty for those that `install` was given in `more`."""

    listener: int
    id: int
    thread: int
    name: str
    arguments: tuple[int, ...]
    number: int = 0

    def read(self, pointer: int, size: int) -> bytes:
        memory = os.open(f"/proc/{self.thread}/mem", os.O_RDONLY)
        try:
            return os.pread(memory, size, pointer & (2**56 - 1))  # the highest byte may be a tag
        finally:
            os.close(memory)

    def socket(self) -> socket.socket:
        """The caller's own socket, under a descriptor of this process."""
        try:
            fd = _copy_descriptor(self.thread, self.arguments[0])
        except OSError:  # only the first thread of a process has a pidfd
            status = Path(f"/proc/{self.thread}/status").read_bytes()
            fd = _copy_descriptor(int(status.partition(b"\nTgid:")[2].split()[0]), self.arguments[0])
        try:
            return socket.socket(fileno=fd)
        except OSError:
            os.close(fd)
            raise

    def answer(self, result: int | None) -> None:
        """`result`: the call's value or a negative errno; None lets the kernel carry it out."""
        fields = (0, 0, _CONTINUE) if result is None else (max(result, 0), min(result, 0), 0)
        with suppress(FileNotFoundError):  # the caller has ended
            fcntl.ioctl(self.listener, _SEND, struct.pack("QqiI", self.id, *fields))


def receive(listener: int) -> SystemCall | None:
    """The next call, if one waits. EOFError when all processes of this listener have ended."""
    poll = select.poll()
    poll.register(listener, select.POLLIN)
    events = sum(event for _, event in poll.poll(0))
    if events & select.POLLHUP:
        raise EOFError
    if not events & select.POLLIN:
        return None
    buffer = bytearray(_NOTIFICATION.size)
    try:
        fcntl.ioctl(listener, _RECEIVE, buffer)
    except (FileNotFoundError, InterruptedError):
        return None
    id, thread, _, number, _, _, *arguments = _NOTIFICATION.unpack(buffer)
    return SystemCall(listener, id, thread, _NAMES.get(number, ""), tuple(arguments), number)
