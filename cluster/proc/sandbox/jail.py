"""Starts one program of a stranger with the confinement of a pod, outside of any cluster and without a network.

A `Jail` says which files the program sees, and `start` enforces it in the child of `subprocess.Popen`, just before
its exec. That costs no second Python, and no process that the program could reach keeps the caller's memory.

With Landlock the program is that child itself. With namespaces the child becomes a shell that waits for the program,
because a PID namespace takes effect for children only. The shell reports a signal as 128 plus its number.
"""

import os
import signal
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, replace
from enum import Enum
from functools import partial
from pathlib import Path
from subprocess import Popen, SubprocessError
from typing import Any, NoReturn

from cluster.base.errors import UsageError
from cluster.proc import call_filters
from cluster.proc.platform import IS_LINUX, USE_LINUX
from cluster.proc.sandbox import kernel, landlock, namespaces, refused_calls, rootfs, support
from cluster.proc.sandbox.spec import SYSTEM, Bind, Sandbox, is_within
from cluster.proc.scratch import scratch_folder
from cluster.proc.syscalls import close_all_but

_WAITING_SHELL = ("/bin/sh", "-c", '"$@"; exit $?', "sh")
_FOR_EVER = ("sleep", str(2**31 - 1))
_USER = "1000:1000"
"""Root would keep capabilities, and any other user does not. The caller's files appear as this user's."""


class Mechanism(Enum):
    NAMESPACES = "namespaces"
    LANDLOCK = "Landlock"

    def unavailable(self) -> str:
        """Returns why this machine lacks the mechanism, or "" if it has it."""
        if why := call_filters.unavailable():
            return why
        return support.unavailable() if self is Mechanism.NAMESPACES else landlock.cannot_isolate()


def first_available(*preferred: Mechanism) -> Mechanism | None:
    return next((mechanism for mechanism in preferred if not mechanism.unavailable()), None)


def unavailable() -> str:
    """Returns why this machine has no mechanism, or "" if it has one."""
    if first_available(Mechanism.LANDLOCK, Mechanism.NAMESPACES):
        return ""
    return ", and ".join(dict.fromkeys(mechanism.unavailable() for mechanism in Mechanism))


def remedy() -> str:
    """Returns what would give a mechanism to a machine that has none."""
    return f"use Linux 6.12 with Landlock, or namespaces ({support.remedy()})" if IS_LINUX else USE_LINUX


@dataclass(frozen=True, slots=True)
class Jail:
    """What a program sees beside the system's folders: it reads `shown`, and changes only the folders `writable`.

    It does not see the `hidden` paths, except for what is shown inside them. All paths are real ones, but `shown` also
    has the links that lead to its files."""

    mechanism: Mechanism
    shown: tuple[str, ...]
    hidden: tuple[str, ...]
    writable: tuple[str, ...] = ()

    def with_folders(self, readable: Sequence[Path] = (), writable: Sequence[Path] = ()) -> Jail:
        """Returns this jail with the folders of one program."""
        shown = (*self.shown, *map(os.path.realpath, readable))
        return replace(self, shown=shown, writable=(*self.writable, *map(os.path.realpath, writable)))

    def start(
        self,
        argv: Sequence[str],
        cleanup: ExitStack,
        *,
        cwd: Path,
        preexec_fn: Callable[[], None] = lambda: None,
        **options: Any,
    ) -> Popen[bytes]:
        """Starts a program as Popen does. Close `cleanup` after it has ended. Raises JailError or OSError."""
        with ExitStack() as root:
            if self.mechanism is Mechanism.LANDLOCK:
                enter = partial(_enter_landlock, self)
            else:
                sandbox = _sandbox(self, root.enter_context(scratch_folder("capstan-root-")))
                enter = partial(_enter_namespaces, sandbox, os.path.realpath(cwd))
                argv = [*_WAITING_SHELL, *argv]
            with _explaining(preexec_fn, enter) as prepare:
                # In the caller's session, the program could type on the caller's terminal.
                process = Popen(argv, cwd=cwd, preexec_fn=prepare, start_new_session=True, **options)
            cleanup.push(root.pop_all())
        return process


class JailError(UsageError):
    """The machine has failed to confine a program, which says nothing about that program."""


@contextmanager
def _explaining(*steps: Callable[[], None]) -> Iterator[Callable[[], None]]:
    """Yields a `preexec_fn` that takes these steps, and raises JailError with the reason, which Popen would drop."""
    readable, writable = os.pipe()
    os.set_blocking(readable, False)

    def prepare() -> None:
        try:
            for step in steps:
                step()
        except OSError as error:
            os.write(writable, _describe(error))
            raise

    try:
        yield prepare
    except SubprocessError as error:
        reason = str(error)
        with suppress(BlockingIOError):
            reason = os.read(readable, 4096).decode(errors="replace")
        remedy = "try again, or grade with --wrap CMD or --unconfined"
        raise JailError(f"a process cannot be confined: {reason}", remedy=remedy) from None
    finally:
        os.close(readable)
        os.close(writable)


def _describe(error: OSError) -> bytes:
    return os.fsencode(": ".join(str(part) for part in (error.filename, error.strerror) if part))[:4000]


def _enter_landlock(jail: Jail) -> None:
    landlock.confine([landlock.isolating_rules(jail.shown, jail.hidden, jail.writable)])
    kernel.keep_capabilities(0)  # or root could, for example, set the machine's clock
    refused_calls.install(has_namespaces=False)


def _sandbox(jail: Jail, scratch: Path) -> Sandbox:
    for name in ("upper", "work", "empty-folder"):
        (scratch / name).mkdir()
    (scratch / "empty-file").touch()
    binds = [Bind(path, path) for path in jail.writable]
    # What is shown is mounted as a whole, so something empty has to cover each hidden path in it.
    covered = [path for path in jail.hidden if is_within(path, jail.shown)]
    for path in covered:
        if not is_within(os.path.dirname(path), covered):
            cover = scratch / ("empty-folder" if os.path.isdir(path) else "empty-file")
            binds.append(Bind(str(cover), path, read_only=True))
    in_system = tuple(path for path in jail.hidden if is_within(path, SYSTEM))
    upper, work = str(scratch / "upper"), str(scratch / "work")
    return Sandbox(upper, work, hidden=in_system, shown=jail.shown, binds=tuple(binds), read_only=True)


def _enter_namespaces(sandbox: Sandbox, cwd: str) -> None:
    """Makes a container and joins it, as `kubectl exec` does.

    The program is not the container's first process, since the kernel spares that one most signals."""
    namespaces.create(sandbox.hostname)
    with kernel.doing("make namespaces"):
        kernel.unshare(kernel.NEW_MOUNTS | kernel.NEW_NETWORK)
    readable, writable = os.pipe()
    if (first := os.fork()) == 0:
        _hold_container(sandbox, cwd, writable)
    os.close(writable)
    if failure := os.read(readable, 4096):  # the pipe closes at the exec, when the caller's memory is gone
        raise OSError(0, os.fsdecode(failure))
    namespaces.join(first)
    namespaces.become(_USER, (), joined=True)
    os.chdir(cwd)
    refused_calls.install(has_namespaces=True)


def _hold_container(sandbox: Sandbox, cwd: str, failures: int) -> NoReturn:
    """Becomes the container's first process. It ends with its parent, and the kernel then kills all others."""
    try:
        rootfs.enter_root(sandbox, cwd, rootfs.new_terminals())
        namespaces.become(_USER, ())
        kernel.die_with_parent()
        refused_calls.install(has_namespaces=True)  # the program can trace this process, and make calls through it
        signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # so the kernel reaps the orphans that it inherits
        close_all_but([failures])
        for standard in range(3):
            os.close(standard)
        os.execvpe(_FOR_EVER[0], _FOR_EVER, {})
    except OSError as error:
        os.write(failures, _describe(error))
    finally:
        os._exit(127)
