"""Confines a process without namespaces to the files that it was given. See landlock(7); it needs no privilege."""

import os
import re
import stat
import struct
from collections.abc import Collection, Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path

from cluster._world.proc.platform import IS_LINUX
from cluster._world.proc.sandbox import kernel
from cluster._world.proc.sandbox.spec import CAPABILITIES, DEVICES, Confinement, is_within
from cluster._world.proc.syscalls import syscall

_CREATE_RULESET, _ADD_RULE, _RESTRICT_SELF = 444, 445, 446
_VERSION, _PATH_BENEATH = 1, 1
_EXECUTE, _WRITE_FILE, _READ_FILE, _READ_DIR, _TRUNCATE = 1, 2, 4, 8, 1 << 14
_MAKE_DEVICE = 1 << 6 | 1 << 11
_READ = _EXECUTE | _READ_FILE | _READ_DIR
_OF_FILES = _EXECUTE | _WRITE_FILE | _READ_FILE | _TRUNCATE
_LEAST_ABI = 2
"""The first version forbids every move of a file into another folder."""


@cache
def _version() -> int:
    with suppress(OSError):
        return syscall(_CREATE_RULESET, 0, 0, _VERSION) if IS_LINUX else 0
    return 0


def unavailable() -> str:
    """Returns why no process can be confined here, or "" if one can."""
    return "" if _version() >= _LEAST_ABI else "the kernel has no Landlock, or that of a Linux before 5.19"


def confine(given: Confinement) -> None:
    """Confines this process and its descendants. If root runs it, it keeps only the capabilities of a container."""
    handled = (_TRUNCATE << 1 if _version() > _LEAST_ABI else _TRUNCATE) - 1
    devices = (*(f"/dev/{name}" for name in DEVICES), *(["/proc/self/fd/0"] if os.isatty(0) else []))
    with kernel.doing("confine the process"):
        rules = syscall(_CREATE_RULESET, struct.pack("Q", handled), 8, 0)
        for path in (*given.shown, "/proc", "/sys"):
            for part in _without(path, given.hidden):
                _allow(rules, part, _READ)
        for path in (*given.writable, *devices):
            _allow(rules, path, handled & ~_MAKE_DEVICE)
        if os.geteuid() == 0:
            [held] = re.findall(rb"^CapPrm:\s*(\w+)", Path("/proc/self/status").read_bytes(), re.MULTILINE)
            kernel.limit_capabilities(int(held, 16) & sum(1 << each for each in CAPABILITIES.values()), keep=True)
        kernel.forbid_new_privileges()
        syscall(_RESTRICT_SELF, rules, 0)
        os.close(rules)


def _without(path: str, hidden: Collection[str]) -> Iterator[str]:
    """Yields the parts of `path` that hold nothing hidden. A rule cannot take back what one further up allows."""
    if path in hidden or os.path.islink(path):
        return
    if not (below := [each for each in hidden if is_within(each, [path])]):
        yield path
        return
    for name in os.listdir(path):
        yield from _without(f"{path}/{name}", below)


def _allow(rules: int, path: str, rights: int) -> None:
    try:
        fd = os.open(path, os.O_PATH)
    except FileNotFoundError, PermissionError:
        return
    rights = rights if stat.S_ISDIR(os.fstat(fd).st_mode) else rights & _OF_FILES
    syscall(_ADD_RULE, rules, _PATH_BENEATH, struct.pack("=Qi", rights, fd), 0)
    os.close(fd)
