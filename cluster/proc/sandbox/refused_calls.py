"""The seccomp filter of a jail: it refuses the calls that reach past its files, such as those that make a socket.

A pod's filter asks the fork server about such calls (`confined_calls`). A jail has no server, so each answer is fixed.
"""

import errno
import socket

from cluster.proc import call_filters
from cluster.proc.call_filters import ALLOW, AND, EQUAL, Line, argument, by_call, fail, packed
from cluster.proc.sandbox import kernel

_SOCKET_TYPE = 0xF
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


def install(*, has_namespaces: bool) -> None:
    """Filters the calls of this process and its descendants. Without namespaces, more has to be refused."""
    cases = {number: [fail(errno.EACCES)] for number in (*_NETWORK, *_KEYRINGS)}
    cases[_IO_URING_SETUP] = [fail(errno.ENOSYS)]
    cases[_SOCKETPAIR] = _only_connected_pairs()
    if not has_namespaces:
        cases |= {number: [fail(errno.EACCES)] for number in (*_IPC, *_WATCHES, *_PRIORITIES, *_NEW_GROUPS)}
        cases |= {number: [argument(0), (EQUAL, 0, 1, 0), ALLOW, fail(errno.EPERM)] for number in _ON_A_PROCESS}
        # These succeed without effect, because compilers and `cp` give up if they fail.
        cases |= {number: [fail(0)] for number in _ATTRIBUTES}
    with kernel.doing("filter system calls"):
        call_filters.install(call_filters.beginning() + by_call(cases) + packed([ALLOW]))


def _only_connected_pairs() -> list[Line]:
    """One of a pair of datagram sockets could send to any socket of the machine that has a name."""
    is_unix = [argument(0), (EQUAL, 1, 0, socket.AF_UNIX), fail(errno.EACCES)]
    is_connected = [(EQUAL, 2, 0, socket.SOCK_STREAM), (EQUAL, 1, 0, socket.SOCK_SEQPACKET), fail(errno.EACCES)]
    return [*is_unix, argument(1), (AND, 0, 0, _SOCKET_TYPE), *is_connected, ALLOW]
