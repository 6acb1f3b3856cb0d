"""Confines a process without namespaces to the files that it was given. See landlock(7); it needs no privilege."""

import os
import stat
import struct
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from functools import cache, lru_cache
from io import FileIO
from typing import NamedTuple

from cluster.proc.platform import IS_LINUX
from cluster.proc.sandbox import kernel
from cluster.proc.sandbox.spec import CAPABILITIES, DEVICES, SYSTEM, Confinement, is_within
from cluster.proc.syscalls import libc, syscall

_CREATE_RULESET, _ADD_RULE, _RESTRICT_SELF = 444, 445, 446
_VERSION, _PATH_BENEATH = 1, 1
_EXECUTE, _WRITE_FILE, _READ_FILE, _READ_DIR, _MOVE, _TRUNCATE = 1, 2, 4, 8, 1 << 13, 1 << 14
_MAKE_DEVICE = 1 << 6 | 1 << 11
_READ = _EXECUTE | _READ_FILE | _READ_DIR
_OF_FILES = _EXECUTE | _WRITE_FILE | _READ_FILE | _TRUNCATE
_OF_CONTAINERS = sum(1 << number for number in CAPABILITIES.values())
_LEAST_ABI = 2
"""The first version forbids every move of a file into another folder."""
_SCOPES_ABI, _SCOPE_SOCKETS, _SCOPE_SIGNALS = 6, 1, 2
_ABOUT_THE_MACHINE = ("/sys", "/proc/cpuinfo", "/proc/meminfo", "/proc/stat", "/proc/sys/vm")


class _Rule(NamedTuple):
    file: int
    packed: bytes


@cache
def _version() -> int:
    with suppress(OSError):
        return syscall(_CREATE_RULESET, 0, 0, _VERSION) if IS_LINUX else 0
    return 0


def unavailable() -> str:
    """Returns why no process can be confined here, or "" if one can."""
    return "" if _version() >= _LEAST_ABI else "the kernel has no Landlock, or that of a Linux before 5.19"


def make_rules(given: Confinement, terminal: int) -> list[int]:
    """Returns the descriptors of the rule sets for `confine`, which the caller has to close. `terminal` is the
    process's standard input."""
    own_terminal = [f"/proc/self/fd/{terminal}"] if os.isatty(terminal) else []
    own = [*_rules(given.readable, _READ), *_rules((*given.writable, *own_terminal), _handled() & ~_MAKE_DEVICE)]
    rule_sets = [_rule_set(_handled(), _common(tuple(given.shown), tuple(given.hidden)), own)]
    if given.secrets:
        rule_sets.append(os.dup(_all_but(tuple(given.secrets), os.stat("/etc").st_mtime_ns).fileno()))
    return rule_sets


def cannot_isolate() -> str:
    """Returns why `isolating_rules` cannot be used here, or "" if they can."""
    return "" if _version() >= _SCOPES_ABI else "the kernel has no Landlock, or that of a Linux before 6.12"


def isolating_rules(shown: Collection[str], hidden: Collection[str], writable: Collection[str]) -> int:
    """Returns a rule set for the calling process, which then signals only its descendants and sees no other in /proc.

    The arguments are those of a `Jail`. A rule names a file that exists, so no descendant reads its own /proc/self."""
    own = [path for path in shown if not os.path.islink(path)]  # Landlock follows links by itself
    system = {os.path.realpath(path) for path in SYSTEM if os.path.exists(path)}
    readable = [part for path in (*system, *own) for part in _without(path, hidden)]
    devices = [f"/dev/{name}" for name in DEVICES if name != "tty"]
    rules = [
        *_rules((*readable, *_ABOUT_THE_MACHINE, "/proc/self"), _READ),
        # Python lists a folder to import from it, also one that has something hidden. That shows only names.
        *_rules(filter(os.path.isdir, own), _READ_DIR),
        *_rules((*writable, *devices, "/proc/self/fd/2"), _handled() & ~_MAKE_DEVICE),
    ]
    return _rule_set(_handled(), (), rules, scopes=_SCOPE_SOCKETS | _SCOPE_SIGNALS)


def confine(rules: Iterable[int]) -> None:
    """Confines this process and its descendants. If root runs it, it keeps only the capabilities of a container."""
    with kernel.doing("confine the process"):
        kernel.forbid_new_privileges()
        for fd in rules:
            syscall(_RESTRICT_SELF, fd, 0)
            os.close(fd)
        if os.geteuid() == 0:
            kernel.keep_capabilities(_OF_CONTAINERS)


def _handled() -> int:
    return (_TRUNCATE << 1 if _version() > _LEAST_ABI else _TRUNCATE) - 1


@cache
def _common(shown: tuple[str, ...], hidden: tuple[str, ...]) -> list[_Rule]:
    """Returns the rules that all containers have. Their files stay open, which saves a tenth of each start."""
    readable = (part for path in (*shown, "/proc", "/sys") for part in _without(path, hidden))
    return [*_rules(readable, _READ), *_rules((f"/dev/{name}" for name in DEVICES), _handled())]


@lru_cache(maxsize=1)
def _all_but(secrets: tuple[str, ...], changed: int) -> FileIO:
    """Returns a second rule set, which all containers share because it has hundreds of rules. Those are for the files
    that are there now, so `changed` is the time of the last change of their folder."""
    parts = (part for top in os.scandir("/") if not top.is_symlink() for part in _without(top.path, secrets))
    return FileIO(_rule_set(_READ_FILE | _MOVE, (), _rules(parts, _READ_FILE | _MOVE)))


def _rule_set(handled: int, kept: Iterable[_Rule], spent: Iterable[_Rule], scopes: int = 0) -> int:
    """Closes the files of the rules `spent`."""
    attributes = struct.pack("3Q", handled, 0, scopes)  # an older kernel accepts the fields that it lacks if they are 0
    rule_set = syscall(_CREATE_RULESET, attributes, len(attributes), 0)
    # A rule fails for what has no place in the file system, such as a pipe. Then nothing is allowed by it.
    for rule in kept:
        libc.syscall(_ADD_RULE, rule_set, _PATH_BENEATH, rule.packed, 0)
    for rule in spent:
        libc.syscall(_ADD_RULE, rule_set, _PATH_BENEATH, rule.packed, 0)
        os.close(rule.file)
    return rule_set


def _rules(paths: Iterable[str], rights: int) -> Iterator[_Rule]:
    for path in paths:
        with suppress(FileNotFoundError, PermissionError):
            file = os.open(path, os.O_PATH)
            allowed = rights if stat.S_ISDIR(os.fstat(file).st_mode) else rights & _OF_FILES
            yield _Rule(file, struct.pack("=Qi", allowed, file))


def _without(path: str, hidden: Collection[str]) -> Iterator[str]:
    """Yields the parts of `path` that hold nothing hidden. A rule cannot take back what one further up allows."""
    if path in hidden:
        return
    if not (below := [each for each in hidden if is_within(each, [path])]):
        yield path
        return
    for name in os.listdir(path):
        if not os.path.islink(f"{path}/{name}"):
            yield from _without(f"{path}/{name}", below)
