"""Finds out whether a system call is about a file in a volume, and which kind of call it is."""

import os
import struct
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from cluster.faults.container_rules import VolumeFault
from cluster.proc.sandbox import ptrace
from cluster.proc.syscalls import syscall
from cluster.proc.tracing.calls import Call

IO_URING_ENTER, IO_SUBMIT, _MSYNC = 426, 209, 26
_OPENAT2, _RESOLVE_IN_ROOT, _AT_FDCWD = 437, 0x10, -100

_Operand = tuple[str, int | None, int | None]
"""The kind of a call, and which of its arguments are a descriptor and a path. Both together name one file."""


def _each(numbers: tuple[int, ...], *operands: _Operand) -> dict[int, tuple[_Operand, ...]]:
    return dict.fromkeys(numbers, operands)


CALLS: Mapping[int, tuple[_Operand, ...]] = {
    **_each((2, 85), ("open", None, 0)),  # open, creat
    **_each((257, 437), ("open", 0, 1)),  # openat, openat2
    **_each((0, 17, 19, 295, 327), ("read", 0, None)),  # read, pread64, readv, preadv, preadv2
    **_each((1, 18, 20, 296, 328, 285), ("write", 0, None)),  # write, pwrite64, writev, pwritev, pwritev2, fallocate
    **_each((40,), ("write", 0, None), ("read", 1, None)),  # sendfile
    **_each((275, 326), ("read", 0, None), ("write", 2, None)),  # splice, copy_file_range
    **_each((74, 75, 277, 306), ("sync", 0, None)),  # fsync, fdatasync, sync_file_range, syncfs
    **_each((_MSYNC,), ("sync", None, None)),  # its file is the one that is mapped at its address
    **_each((4, 6, 21), ("stat", None, 0)),  # stat, lstat, access
    **_each((5,), ("stat", 0, None)),  # fstat
    **_each((262, 269, 332, 439), ("stat", 0, 1)),  # newfstatat, faccessat, statx, faccessat2
    **_each((78, 217), ("list", 0, None)),  # getdents, getdents64
    **_each((83,), ("mkdir", None, 0)),
    **_each((258,), ("mkdir", 0, 1)),
    **_each((84, 87), ("remove", None, 0)),  # rmdir, unlink
    **_each((263,), ("remove", 0, 1)),  # unlinkat
    **_each((82,), ("rename", None, 0), ("rename", None, 1)),
    **_each((264, 316), ("rename", 0, 1), ("rename", 2, 3)),  # renameat, renameat2
}
MODES: Mapping[int, tuple[int, int]] = {**dict.fromkeys((4, 5, 6), (1, 0)), 262: (2, 0), 332: (4, 32)}
"""The calls that report a file's mode. Each has the argument with the result's address, and the bit at which the mode
begins in the result's fourth word."""


def report_mode(call: Call, mode: int) -> bool:
    """Changes the permissions in the result of a call that has just returned. Returns False if the call has failed."""
    if ptrace.registers(call.thread)[ptrace.RESULT] != 0:
        return False
    argument, shift = MODES[call.number]
    address = call.arguments[argument] + 24
    [word] = call.read_numbers(address, 1)
    call.write_numbers(address, word & ~(0o7777 << shift) | mode << shift)
    return True


class Volumes:
    """The volumes of one container. `mounts` says for each mountPath by which path its processes reach it."""

    def __init__(self, mounts: Mapping[str, str]) -> None:
        self._mounts = mounts
        self._folders: dict[str, str] = {}

    def match(self, rule: VolumeFault, call: Call) -> str:
        """Returns the kind of the call if the rule applies to it, and else ""."""
        for kind, descriptor, path in CALLS[call.number]:
            with suppress(OSError, OverflowError):  # a bad descriptor, address or path, which the kernel reports
                is_sync = kind == "write" and kind not in rule.calls and "sync" in rule.calls
                if kind in rule.calls or (is_sync and _syncs_each_write(call, descriptor)):
                    mount, inside = next(self._find(call.thread, _file_of(call, descriptor, path)), ("", ""))
                    if mount and rule.covers(mount, inside):
                        return "sync" if is_sync else kind
        return ""

    def _find(self, thread: int, file: str) -> Iterator[tuple[str, str]]:
        """Yields the mountPaths above a file, the deepest first, each with the file's path below it."""
        for mount in sorted(self._mounts, key=len, reverse=True):
            if mount not in self._folders:
                self._folders[mount] = _resolve(thread, self._mounts[mount])
            if f"{file}/".startswith(f"{self._folders[mount]}/"):
                yield mount, file[len(self._folders[mount]) + 1 :]


def _syncs_each_write(call: Call, descriptor: int | None) -> bool:
    """Returns whether the file was opened with O_DSYNC, which O_SYNC includes."""
    lines = Path(f"/proc/{call.thread}/fdinfo/{call.arguments[descriptor or 0]}").read_bytes().splitlines()
    return any(line.startswith(b"flags:") and int(line.split()[1], 8) & os.O_DSYNC for line in lines)


def _mapped_file(call: Call) -> str:
    """Returns the file at the address that is the call's first argument, or "" if none is mapped there."""
    for line in Path(f"/proc/{call.thread}/maps").read_bytes().splitlines():
        fields = line.split(maxsplit=5)
        start, end = (int(each, 16) for each in fields[0].split(b"-"))
        if start <= call.arguments[0] < end:
            return os.fsdecode(b"".join(fields[5:])).removesuffix(" (deleted)")
    return ""


def _file_of(call: Call, descriptor: int | None, path: int | None) -> str:
    if call.number == _MSYNC:
        return _mapped_file(call)
    number = (
        _AT_FDCWD if descriptor is None else struct.unpack_from("i", struct.pack("q", call.arguments[descriptor]))[0]
    )
    name = call.read_path(call.arguments[path]) if path is not None and call.arguments[path] else ""
    if not name.startswith("/"):
        base = os.readlink(f"/proc/{call.thread}/{'cwd' if number == _AT_FDCWD else f'fd/{number}'}")
        if not name:
            return base.removesuffix(" (deleted)")
        name = f"{base}/{name}"
    return _resolve(call.thread, name)


def _resolve(thread: int, path: str) -> str:
    """Returns a path without links, as the thread sees it. Its last parts need not exist."""
    root = os.open(f"/proc/{thread}/root", os.O_PATH)
    try:
        found = syscall(_OPENAT2, root, os.fsencode(path), struct.pack("QQQ", os.O_PATH, 0, _RESOLVE_IN_ROOT), 24)
    except FileNotFoundError:
        folder, name = os.path.split(path.rstrip("/"))
        if not name:
            raise
        return os.path.join(_resolve(thread, folder), name)
    finally:
        os.close(root)
    try:
        return os.readlink(f"/proc/self/fd/{found}")
    finally:
        os.close(found)
