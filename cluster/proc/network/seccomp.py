"""Linux's seccomp user notification: a process waits in a call on a socket until another has answered for it.

See seccomp_unotify(2) and pidfd_getfd(2). The process that answers must be an ancestor where Yama restricts ptrace.
This is no sandbox.
"""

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

from cluster.proc.syscalls import libc, pidfd_open, syscall
from cluster.proc.trial import try_in_child


class _Numbers(NamedTuple):
    architecture: int = 0
    seccomp: int = 0
    bind: int = 0
    connect: int = 0
    sendto: int = 0
    sendmsg: int = 0
    sendmmsg: int = 0
    getsockopt: int = 0
    read_memory: int = 0
    write_memory: int = 0
    listen: int = 0


_MACHINES = {
    "x86_64": _Numbers(0xC000003E, 317, 49, 42, 44, 46, 307, 55, 310, 311, 50),
    "aarch64": _Numbers(0xC00000B7, 277, 200, 203, 206, 211, 269, 209, 270, 271, 201),
}
_NUMBERS = _MACHINES.get(os.uname().machine, _Numbers())
_ON_SOCKETS = ("bind", "listen", "connect", "sendto", "sendmsg", "sendmmsg", "getsockopt")
_NAMES = {getattr(_NUMBERS, name): name for name in _ON_SOCKETS}
_IO_URING_SETUP, _PIDFD_OPEN, _PIDFD_GETFD = 425, 434, 438
_PIDFD_THREAD = 0o200
_PR_SET_NO_NEW_PRIVS = 38
_SET_MODE_FILTER, _GET_ACTION_AVAIL = 1, 2
_SPEC_ALLOW, _NEW_LISTENER, _WAIT_KILLABLE_RECV = 4, 8, 32
_ALLOW, _USER_NOTIF, _ERRNO = 0x7FFF0000, 0x7FC00000, 0x00050000
_RECEIVE, _SEND, _ID_VALID, _SET_FLAGS = 0xC0502100, 0xC0182101, 0x40082102, 0x40082104
_CONTINUE = _SYNC_WAKE_UP = 1
_NOTIFICATION = struct.Struct("QIIiIQ6Q")
_IOVEC = struct.Struct("QQ")
_SHORTEST_NAME = 3
"""The bytes of a unix socket's address."""
_UNTAGGED = 2**56 - 1
"""The highest byte of a pointer may be a tag."""
UNINTERCEPTED = 0x40000800
"""The flags with which our own code makes a `sendmsg` that the filter lets pass. They are MSG_CONFIRM and
MSG_CMSG_CLOEXEC, which means nothing when sending, so that no other program has a reason to give them."""


@cache
def unavailable() -> str:
    """Returns why system calls cannot be intercepted on this machine, or "" if they can. The first call forks."""
    if why := lacking():
        return why
    try:
        return try_in_child(_try_filter) or ""
    except OSError:  # too many processes at the moment, which says nothing about filters
        return ""


def explain_refusal(number: int) -> str:
    """Returns in words why `install` has failed with this errno."""
    if number == errno.EBUSY:
        return (
            "another program intercepts system calls here already (WSL2 needs networkingMode=nat in .wslconfig; "
            "pods and `run-on` cannot be nested)"
        )
    return f"a seccomp filter is refused: {os.strerror(number)}"


def lacking() -> str:
    """Returns what this machine lacks, as far as that can be known without installing a filter."""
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
        byte = ctypes.create_string_buffer(1)
        _copy_memory(_NUMBERS.read_memory, os.getpid(), byte, ctypes.addressof(byte))
    except OSError as error:
        return f"seccomp or pidfd_getfd is refused: {error.strerror} (Docker needs --cap-add SYS_PTRACE)"
    return ""


def _try_filter() -> str:
    try:
        install()
    except OSError as error:
        return explain_refusal(error.errno or errno.EINVAL)
    return ""


def install(more: Sequence[int] = (), *, sockets: bool = True) -> int:
    """Installs the filter. From now on this process and its descendants wait for answers on the descriptor that is
    returned. `more` has the numbers of further system calls that wait; without `sockets` only those do. Raises OSError.

    A plain `sendmsg` waits too, so the descriptor has to be passed on with the flags `UNINTERCEPTED`."""
    header, _ = compiled(tuple(more), sockets)
    libc.prctl(_PR_SET_NO_NEW_PRIVS, *(ctypes.c_ulong(n) for n in (1, 0, 0, 0)))
    flags = _NEW_LISTENER | _SPEC_ALLOW
    try:
        listener = syscall(_NUMBERS.seccomp, _SET_MODE_FILTER, flags | _WAIT_KILLABLE_RECV, header)
    except OSError as error:
        if error.errno != errno.EINVAL:
            raise
        listener = syscall(_NUMBERS.seccomp, _SET_MODE_FILTER, flags, header)  # before Linux 5.19
    with suppress(OSError):  # since Linux 6.6 the caller and the interceptor can take turns on one core
        fcntl.ioctl(listener, _SET_FLAGS, _SYNC_WAKE_UP)
    return listener


@cache
def compiled(more: tuple[int, ...], sockets: bool) -> tuple[bytes, ctypes.Array[ctypes.c_char]]:
    """Returns the filter of `install`, and the memory to which it points. A parent spares its children this work."""
    program = _filter(more, sockets)
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in program))
    return struct.pack("HP", len(program), ctypes.addressof(code)), code


def _filter(more: Sequence[int], sockets: bool) -> list[tuple[int, int, int, int]]:
    """Returns the BPF program. A line is an operation, the lines to skip if it holds and if not, and an operand."""
    load, equal, at_least, result = 0x20, 0x15, 0x35, 0x06
    wait, allow = (result, 0, 0, _USER_NOTIF), (result, 0, 0, _ALLOW)

    def argument(index: int) -> tuple[int, int, int, int]:
        return load, 0, 0, 16 + 8 * index

    def with_address(length: int) -> list[tuple[int, int, int, int]]:
        return [argument(length), (at_least, 0, 1, _SHORTEST_NAME), wait, allow]

    on_sockets = {
        _NUMBERS.sendto: with_address(5),
        _NUMBERS.bind: with_address(2),
        _NUMBERS.connect: with_address(2),
        _NUMBERS.listen: [wait],
        # A filter cannot look into memory, where these two have their addresses.
        _NUMBERS.sendmsg: [argument(2), (equal, 1, 0, UNINTERCEPTED), wait, allow],
        _NUMBERS.sendmmsg: [wait],
        _NUMBERS.getsockopt: [
            *(argument(1), (equal, 0, 3, socket.SOL_SOCKET)),
            *(argument(2), (equal, 0, 1, socket.SO_ERROR)),
            *(wait, allow),
        ],
    }
    cases = {
        **{number: [wait] for number in more},
        **(on_sockets if sockets else {}),
        # What goes through a ring is no system call. Programs take ENOSYS for an old kernel, and do without.
        _IO_URING_SETUP: [(result, 0, 0, _ERRNO | errno.ENOSYS)],
    }
    program = [(load, 0, 0, 4), (equal, 1, 0, _NUMBERS.architecture), allow, (load, 0, 0, 0)]
    for number, lines in cases.items():
        program += [(equal, 0, len(lines), number), *lines]
    return [*program, allow]


def hand_over(sock: socket.socket, data: bytes, fds: Sequence[int]) -> None:
    """Sends descriptors from a process that has called `install`, before its calls are answered."""
    rights = [(socket.SOL_SOCKET, socket.SCM_RIGHTS, struct.pack(f"{len(fds)}i", *fds))] if fds else []
    sock.sendmsg([data], rights, UNINTERCEPTED)


def _copy_memory(number: int, pid: int, buffer: ctypes.Array[ctypes.c_char], pointer: int) -> int:
    """Makes process_vm_readv or process_vm_writev. Unlike /proc/PID/mem, whose owner is root then, they reach a process
    that is not dumpable if we own its user namespace."""
    ours, theirs = _IOVEC.pack(ctypes.addressof(buffer), len(buffer)), _IOVEC.pack(pointer & _UNTAGGED, len(buffer))
    return syscall(number, pid, ours, 1, theirs, 1, 0)


def _copy_descriptor(thread: int, fd: int) -> int:
    try:
        process = syscall(_PIDFD_OPEN, thread, _PIDFD_THREAD)
    except OSError:  # before Linux 6.9 only the first thread of a process has a pidfd
        try:
            process = pidfd_open(thread)
        except OSError:
            status = Path(f"/proc/{thread}/status").read_bytes()
            process = pidfd_open(int(status.partition(b"\nTgid:")[2].split()[0]))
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
        """Returns bytes of the caller's memory, fewer than `size` where that ends. Raises OSError."""
        buffer = (ctypes.c_char * size)()
        count = _copy_memory(_NUMBERS.read_memory, self.thread, buffer, pointer)
        return buffer.raw[:count]

    def write(self, pointer: int, data: bytes) -> None:
        fcntl.ioctl(self.listener, _ID_VALID, struct.pack("Q", self.id))  # or its pid may be another process's by now
        _copy_memory(_NUMBERS.write_memory, self.thread, ctypes.create_string_buffer(data, len(data)), pointer)

    def socket(self) -> socket.socket:
        """The caller's own socket, under a descriptor of this process."""
        fd = _copy_descriptor(self.thread, self.arguments[0])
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
    except FileNotFoundError, InterruptedError:
        return None
    id, thread, _, number, _, _, *arguments = _NOTIFICATION.unpack(buffer)
    return SystemCall(listener, id, thread, _NAMES.get(number, ""), tuple(arguments), number)
