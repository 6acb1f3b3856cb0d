"""Answers those calls of a confined process that Landlock does not cover: for a file's attributes, and signals.

A program that changes a path between this check and its call gets past it. That is no accident any more."""

import errno
import os
from collections.abc import Callable

from cluster.proc.network.seccomp import SystemCall
from cluster.proc.sandbox import kernel
from cluster.proc.sandbox.spec import Confinement, is_within

_KILL, _PIDFD_OPEN = 129 if kernel.ARM else 62, 434
_BY_PATH = (5, 14, 45) if kernel.ARM else (76, 90, 92, 132, 188, 197, 235)
"""truncate, chmod, chown, utime, setxattr and their like."""
_OF_LINK = (6, 15) if kernel.ARM else (94, 189, 198)
_AT = {53: 0, 54: 4, 88: 3, 452: 3} if kernel.ARM else {260: 4, 261: 0, 268: 0, 280: 3, 452: 3}
"""Those that begin with a folder's descriptor, each with the place of its flags, or 0 if it has none."""
CALLS = (_KILL, _PIDFD_OPEN, *_BY_PATH, *_OF_LINK, *_AT)
_CWD, _NO_FOLLOW, _PATH_MAX = -100, 0x100, 4096


def answer(call: SystemCall, given: Confinement, is_of_pod: Callable[[int], bool]) -> None:
    """`is_of_pod` says whether a process belongs to the caller's pod. Others seem not to exist."""
    if call.number in (_KILL, _PIDFD_OPEN):
        pid = _signed(call.arguments[0])
        return call.answer(None if pid == 0 or is_of_pod(abs(pid)) or _is_group_of_pod(pid, call) else -errno.ESRCH)
    try:
        path = _path_in(call)
    except OSError as error:
        return call.answer(-(error.errno or errno.EFAULT))
    return call.answer(None if is_within(path, given.writable) else -errno.EACCES)


def real_path(thread: int, path: bytes, folder: int = _CWD, *, follow: bool = True) -> str:
    """Returns the file that a thread means by a path."""
    start = f"/proc/{thread}/cwd" if folder == _CWD else f"/proc/{thread}/fd/{folder}"
    whole = os.path.join(start, os.fsdecode(path)).replace("/proc/self/", f"/proc/{thread}/", 1)
    parent, name = os.path.split(whole)
    if follow or name in ("", ".", ".."):
        return os.path.realpath(whole)
    return os.path.join(os.path.realpath(parent), name)


def _path_in(call: SystemCall) -> str:
    folder, pointer, follow = _CWD, call.arguments[0], call.number not in _OF_LINK
    if (flags := _AT.get(call.number)) is not None:
        folder, pointer = _signed(call.arguments[0]), call.arguments[1]
        follow = not (flags and call.arguments[flags] & _NO_FOLLOW)
    path = call.read(pointer, _PATH_MAX).partition(b"\0")[0] if pointer else b""
    return real_path(call.thread, path, folder, follow=follow)


def _is_group_of_pod(pid: int, call: SystemCall) -> bool:
    """The caller's own group may have lost its leader."""
    try:
        return -pid == os.getpgid(call.thread)
    except ProcessLookupError:
        return False


def _signed(argument: int) -> int:
    return (argument + 2**31) % 2**32 - 2**31
