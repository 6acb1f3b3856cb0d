"""Starts a program whose calls on sockets wait for an `Interceptor` in this process."""

import errno
import os
import socket
import subprocess
from collections.abc import Mapping, Sequence
from typing import Any

from cluster.base.errors import UsageError
from cluster.proc.network import seccomp
from cluster.supervisor.os_process import die_with

_UNAME = {"x86_64": 63, "aarch64": 160}
_UNAME_FIELD = 65
"""Each of the six fields of struct utsname has this many bytes."""


def start_intercepted(
    argv: Sequence[str], env: Mapping[str, str], more: Sequence[int] = (), **options: Any
) -> tuple[subprocess.Popen[bytes], int]:
    """Returns the child, which dies with this process, and the listener for its calls. Raises UsageError.

    `more` has the numbers of further system calls to intercept, and `options` are those of `subprocess.Popen`."""
    ours, theirs = socket.socketpair()
    parent = os.getpid()

    def prepare() -> None:
        die_with(parent)
        seccomp.hand_over(theirs, b".", [seccomp.install(more)])

    with ours, theirs:
        try:
            child = subprocess.Popen(argv, env=env, preexec_fn=prepare, **options)
        except OSError as error:
            raise UsageError(str(error.strerror), place=argv[0], remedy="name a program", status=127) from None
        except subprocess.SubprocessError:
            remedy = "call it outside of pods and of another run-on"
            raise UsageError("a seccomp filter is refused", remedy=remedy, status=1) from None
        return child, socket.recv_fds(ours, 1, 1)[1][0]


def uname_number() -> int:
    return _UNAME[os.uname().machine]


def answer_uname(hostname: str, call: seccomp.SystemCall) -> None:
    """Answers uname(2) with this machine's own values, except for its name."""
    real = os.uname()
    fields = (real.sysname, hostname, real.release, real.version, real.machine, "")
    data = b"".join(os.fsencode(text)[: _UNAME_FIELD - 1].ljust(_UNAME_FIELD, b"\0") for text in fields)
    try:
        call.write(call.arguments[0], data)
    except OSError:
        call.answer(-errno.EFAULT)
    else:
        call.answer(0)
