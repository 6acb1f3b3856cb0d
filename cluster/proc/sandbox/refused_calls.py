"""The seccomp filter of a jail: it refuses the calls that reach past its files, such as those that make a socket.

A pod's filter asks the fork server about such calls (`confined_calls`). A jail has no server, so each answer is fixed.
"""

import ctypes
import errno
import os
import socket
import struct
import sys

from cluster.proc.sandbox import kernel
from cluster.proc.syscalls import syscall

type _Line = tuple[int, int, int, int]
"""An operation of BPF, the lines to skip if it holds and if not, and an operand."""

_LOAD, _AND, _EQUAL, _AT_LEAST, _RESULT = 0x20, 0x54, 0x15, 0x35, 0x06
_ALLOW: _Line = (_RESULT, 0, 0, 0x7FFF0000)
_SECCOMP, _ARCHITECTURE = (277, 0xC00000B7) if kernel.ARM else (317, 0xC000003E)
_SET_MODE_FILTER, _SPEC_ALLOW = 1, 4
_X32, _SOCKET_TYPE = 0x40000000, 0xF

_SOCKETPAIR = 199 if kernel.ARM else 53
_NETWORK = (198, 200, 203) if kernel.ARM else (41, 49, 42)
"""socket, bind and connect."""
_KEYRINGS = (217, 218, 219) if kernel.ARM else (248, 249, 250)
_IO_URING_SETUP = 425
"""What goes through a ring is no system call, and so passes no filter."""

_IPC = (180, 181, *range(186, 198)) if kernel.ARM else (29, 30, 31, *range(64, 72), 220, 240, 241)
"""The shared memory, semaphores and queues of System V and POSIX."""
_WATCHES = (27, 263) if kernel.ARM else (254, 301)
"""inotify_add_watch and fanotify_mark, which would tell the names in any folder."""
_PRIORITIES = (30, 140) if kernel.ARM else (141, 251)
_NEW_GROUPS = (154, 157) if kernel.ARM else (109, 112)
"""setpgid and setsid. A process that left its group would outlive the kill of that group."""
_ON_A_PROCESS = (118, 119, 261, 274) if kernel.ARM else (142, 144, 302, 314)
"""sched_setparam, sched_setscheduler, prlimit and sched_setattr, whose first argument is 0 for the caller."""
_ATTRIBUTES = (
    *((5, 6, 7, 14, 15, 16, 52, 53, 54, 55, 88) if kernel.ARM else (*range(90, 95), 132, 235, 260, 261, 268, 280)),
    *(() if kernel.ARM else (188, 189, 190, 197, 198, 199)),
    *(452, 463, 466, 469),
)
"""chmod, chown, utime, setxattr and their like, for which Landlock has no rule."""


def unavailable() -> str:
    """Returns why the filter cannot be installed on this Linux, or "" if it can."""
    if os.uname().machine not in ("x86_64", "aarch64") or sys.maxsize < 2**32:
        return "the processor is neither x86_64 nor aarch64"
    try:
        syscall(_SECCOMP, _SET_MODE_FILTER, 0, 0)
    except OSError as error:
        if error.errno != errno.EFAULT:  # a kernel with filters gets as far as reading this one
            return f"a seccomp filter is refused: {error.strerror}"
    return ""


def install(*, has_namespaces: bool) -> None:
    """Filters the calls of this process and its descendants. Without namespaces, more has to be refused."""
    cases = {number: [_fail(errno.EACCES)] for number in (*_NETWORK, *_KEYRINGS)}
    cases[_IO_URING_SETUP] = [_fail(errno.ENOSYS)]
    cases[_SOCKETPAIR] = _only_connected_pairs()
    if not has_namespaces:
        cases |= {number: [_fail(errno.EACCES)] for number in (*_IPC, *_WATCHES, *_PRIORITIES, *_NEW_GROUPS)}
        cases |= {number: [_argument(0), (_EQUAL, 0, 1, 0), _ALLOW, _fail(errno.EPERM)] for number in _ON_A_PROCESS}
        # These succeed without effect, because compilers and `cp` give up if they fail.
        cases |= {number: [_fail(0)] for number in _ATTRIBUTES}
    # The calls of another architecture have other numbers.
    program = [(_LOAD, 0, 0, 4), (_EQUAL, 1, 0, _ARCHITECTURE), _fail(errno.ENOSYS)]
    program += [(_LOAD, 0, 0, 0), (_AT_LEAST, 0, 1, _X32), _fail(errno.ENOSYS)]
    for number, lines in cases.items():
        program += [(_EQUAL, 0, len(lines), number), *lines]
    program.append(_ALLOW)
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in program))
    kernel.forbid_new_privileges()
    with kernel.doing("filter system calls"):
        syscall(_SECCOMP, _SET_MODE_FILTER, _SPEC_ALLOW, struct.pack("HP", len(program), ctypes.addressof(code)))


def _only_connected_pairs() -> list[_Line]:
    """One of a pair of datagram sockets could send to any socket of the machine that has a name."""
    is_unix = [_argument(0), (_EQUAL, 1, 0, socket.AF_UNIX), _fail(errno.EACCES)]
    is_connected = [(_EQUAL, 2, 0, socket.SOCK_STREAM), (_EQUAL, 1, 0, socket.SOCK_SEQPACKET), _fail(errno.EACCES)]
    return [*is_unix, _argument(1), (_AND, 0, 0, _SOCKET_TYPE), *is_connected, _ALLOW]


def _argument(index: int) -> _Line:
    return _LOAD, 0, 0, 16 + 8 * index


def _fail(number: int) -> _Line:
    return _RESULT, 0, 0, 0x00050000 | number
