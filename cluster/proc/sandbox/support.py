"""Finds out whether this machine lets an ordinary process make containers, by trying."""

import os
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from pathlib import Path

from cluster.proc.network import seccomp
from cluster.proc.platform import IS_LINUX, USE_LINUX
from cluster.proc.trial import try_in_child

APPARMOR = "kernel.apparmor_restrict_unprivileged_userns"
_SWITCHES = (
    (APPARMOR, "1", "0"),
    ("kernel.unprivileged_userns_clone", "0", "1"),
    ("user.max_user_namespaces", "0", "15000"),
)
"""Settings of the kernel, each with the value that forbids user namespaces and one that allows them."""


@cache
def unavailable() -> str:
    """Returns why there can be no containers here, or "" if there can."""
    if not IS_LINUX:
        return "this system is not Linux"
    if why := seccomp.unavailable():
        return f"system calls cannot be intercepted: {why}"
    if why := _in_child(_try):
        return next((f"{name} is {value}" for name, value, _ in _forbidding()), why)
    return ""


def remedy() -> str:
    """Returns what would allow containers on a machine where they are unavailable."""
    if not IS_LINUX:
        return USE_LINUX
    for name, _, value in _forbidding():
        return f"`sudo sysctl {name}={value}` allows them"
    if os.path.exists("/.dockerenv") or os.path.exists("/run/.containerenv"):
        return "in Docker or Podman, `--privileged` allows them"
    return "they need Linux 5.12 with user namespaces, seccomp notifications and ptrace (docs/reference/containers.md)"


def _forbidding() -> list[tuple[str, str, str]]:
    found = []
    for switch in _SWITCHES:
        with suppress(OSError):
            if Path("/proc/sys", switch[0].replace(".", "/")).read_text().strip() == switch[1]:
                found.append(switch)
    return found


def _try() -> str:
    from cluster.proc.sandbox import kernel, namespaces

    def mount() -> str:
        kernel.unshare(kernel.NEW_MOUNTS)
        with kernel.doing("mount /proc"):
            kernel.make_read_only(kernel.new_mount("proc"))
        namespaces.become("1:1", ())
        return ""

    namespaces.create("trial")
    return _in_child(mount)


def _in_child(trial: Callable[[], str]) -> str:
    def explained() -> str:
        try:
            return trial()
        except OSError as error:
            return f"{error.filename or sys.platform}: {error.strerror}"

    answer = try_in_child(explained)
    return "a process that makes namespaces is killed" if answer is None else answer
