"""The system calls for namespaces, mounts and capabilities that `os` lacks. Each raises OSError."""

import ctypes
import os
import signal
import struct
from collections.abc import Iterator
from contextlib import contextmanager

from cluster.proc.syscalls import libc, syscall

NEW_MOUNTS, NEW_UTS, NEW_IPC, NEW_USER, NEW_PIDS = 0x20000, 0x4000000, 0x8000000, 0x10000000, 0x20000000
NEW_NETWORK = 0x40000000
ARM = os.uname().machine == "aarch64"
UNSHARE, _SETNS, _MOUNT, _UMOUNT, _PIVOT_ROOT, _CAPSET = (
    (97, 268, 40, 39, 41, 91) if ARM else (272, 308, 165, 166, 155, 126)
)
_CAPGET = _CAPSET - 1
_OPEN_TREE, _MOVE_MOUNT, _FSOPEN, _FSCONFIG, _FSMOUNT, _MOUNT_SETATTR = 428, 429, 430, 431, 432, 442
_CWD, _EMPTY_PATH, _RECURSIVE = -100, 0x1000, 0x8000
_MS_REC, _MS_PRIVATE, _MNT_FORCE, _MNT_DETACH = 0x4000, 0x40000, 1, 2
_CLONE_VM, _CLONE_FILES = 0x100, 0x400
_STACK = ctypes.create_string_buffer(1 << 14)
_PR_SET_PDEATHSIG, _PR_CAPBSET_DROP, _PR_SET_NO_NEW_PRIVS = 1, 24, 38


@contextmanager
def doing(what: str) -> Iterator[None]:
    """Names the step in an OSError, which would otherwise say no more than "Invalid argument"."""
    try:
        yield
    except OSError as error:
        raise OSError(error.errno, error.strerror, f"cannot {what}") from None


def unshare(kinds: int) -> None:
    syscall(UNSHARE, kinds)


def setns(fd: int) -> None:
    syscall(_SETNS, fd, 0)


@contextmanager
def idle_child(kinds: int) -> Iterator[int]:
    """Yields the pid of a child in new namespaces, which only waits to be killed. The caller has to reap it, or to
    ignore SIGCHLD. It shares this process's memory, because a fork of that takes ten times as long as all the rest."""
    top = ctypes.c_void_p((ctypes.addressof(_STACK) + len(_STACK)) & ~15)
    pid = libc.clone(libc.pause, top, kinds | _CLONE_VM | _CLONE_FILES | signal.SIGCHLD, None)
    if pid < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    try:
        yield pid
    finally:
        os.kill(pid, signal.SIGKILL)


def sysctl_path(name: str) -> str:
    """Returns the file of a kernel parameter, whose parts are separated by the first dot or slash in its name."""
    return "/proc/sys/" + (name if "/" in name.partition(".")[0] else name.translate(str.maketrans("./", "/.")))


def set_sysctl(name: str, value: str) -> None:
    """Writes a kernel parameter. The caller must be in a namespace of its own that has this parameter."""
    with doing(f"set the sysctl {name} to {value!r}"), open(sysctl_path(name), "r+b", 0) as file:
        file.write(value.encode())


def make_mounts_private() -> None:
    syscall(_MOUNT, 0, b"/", 0, _MS_REC | _MS_PRIVATE, 0)


def mount(kind: str, target: str, options: str = "") -> None:
    syscall(_MOUNT, kind.encode(), os.fsencode(target), kind.encode(), 0, options.encode())


def unmount(target: str, *, force: bool = False) -> None:
    """Detaches a mount, which lives on while it is used. With `force`, all calls on a FUSE file system fail."""
    syscall(_UMOUNT, os.fsencode(target), _MNT_DETACH | _MNT_FORCE * force)


def new_mount(kind: str, **options: str) -> int:
    """Returns the descriptor of a new file system that is not attached anywhere yet."""
    context = syscall(_FSOPEN, kind.encode(), 1)
    try:
        for name, value in options.items():
            syscall(_FSCONFIG, context, 1, name.encode(), value.encode(), 0)
        syscall(_FSCONFIG, context, 6, 0, 0, 0)
        return syscall(_FSMOUNT, context, 1, 0)
    finally:
        os.close(context)


def clone_tree(path: str, *, read_only: bool = False) -> int:
    """Returns the descriptor of a bind mount of `path`, with the mounts below it, that is not attached yet."""
    tree = syscall(_OPEN_TREE, _CWD, os.fsencode(path), 1 | os.O_CLOEXEC | _RECURSIVE)
    if read_only:
        make_read_only(tree, recursive=True)
    return tree


def make_read_only(tree: int, *, recursive: bool = False) -> None:
    flags = _EMPTY_PATH | (_RECURSIVE if recursive else 0)
    syscall(_MOUNT_SETATTR, tree, b"", flags, struct.pack("4Q", 1, 0, 0, 0), 32)


def attach(tree: int, target: str) -> None:
    """Mounts what `new_mount` or `clone_tree` returned, and closes it."""
    try:
        syscall(_MOVE_MOUNT, tree, b"", _CWD, os.fsencode(target), 4)
    finally:
        os.close(tree)


def change_root(folder: str) -> None:
    """Makes a mount the root of this mount namespace, and drops all that lies outside of it."""
    os.chdir(folder)
    syscall(_PIVOT_ROOT, b".", b".")
    unmount(".")
    os.chdir("/")


def limit_capabilities(bound: int, *, keep: bool) -> None:
    """Leaves this process and all its programs at most the capabilities in the bit mask; with `keep` it has them."""
    for number in range(64):
        if not bound >> number & 1 and _prctl(_PR_CAPBSET_DROP, number):
            break  # the kernel knows no more
    held = bound if keep else 0
    syscall(_CAPSET, struct.pack("Ii", 0x20080522, 0), struct.pack("6I", held, held, 0, 0, 0, 0))


def keep_capabilities(kept: int) -> None:
    """Gives up all but those in the bit mask. Without new privileges, no program of this process gets them back."""
    header, sets = struct.pack("Ii", 0x20080522, 0), (ctypes.c_uint32 * 6)()
    syscall(_CAPGET, header, ctypes.addressof(sets))
    held = sets[1] & kept
    syscall(_CAPSET, header, struct.pack("6I", held, held, 0, 0, 0, 0))


def forbid_new_privileges() -> None:
    _prctl(_PR_SET_NO_NEW_PRIVS, 1)


def die_with_parent() -> None:
    """Asks for SIGKILL when the present parent ends. Inside a PID namespace a process cannot see whether that has
    happened already."""
    _prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)


def _prctl(option: int, value: int) -> int:
    return int(libc.prctl(option, *(ctypes.c_ulong(n) for n in (value, 0, 0, 0))))
