"""Forks a program: on the machine, in a new container, or in a container that runs.

A PID namespace takes effect for children only. So the child of the caller makes or joins the namespaces and forks
again. Then it ends, and the caller, which has to be a subreaper, becomes the program's parent. Or it stays, as the
program's `Keeper`.

The caller does not wait meanwhile, since it may have to answer the new process's system calls. On a socket between the
two the program says `+` with the number of its seccomp listener, or `-` with an error. After `+` it waits for one byte,
so that the caller knows it before it can end. The socket closes when the program has started.
"""

import errno
import fcntl
import importlib
import os
import resource
import select
import selectors
import socket
import struct
import sys
import termios
import traceback
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import NoReturn

from cluster.base.files.durable import never_remake
from cluster.proc.netns.entering import enter_pod
from cluster.proc.network import seccomp
from cluster.proc.sandbox import confined_calls, identity, kernel, landlock, namespaces, rootfs
from cluster.proc.sandbox.spec import Confinement, Sandbox
from cluster.proc.syscalls import close_all_but, pidfd_open, syscall
from cluster.supervisor.os_process import command_signals, default_signals, die_with, set_process_name

SYNC, SYNCFS = (81, 267) if kernel.ARM else (162, 306)
"""The kernel passes neither call on to a FUSE file system, so a container with one waits in them for the caller."""
_PIDFD_GETFD = 438
_TIOCSPTLCK, _TIOCGPTPEER = 0x40045431, 0x5441
_CREDENTIALS = struct.Struct("iII")


@dataclass(frozen=True, slots=True)
class Program:
    """A command, or with `builtin` ("module:function") a Python function that is run as if it were one. With
    `terminal` its standard input becomes its controlling terminal; with `intercept` it gets a seccomp filter."""

    argv: Sequence[str]
    env: Mapping[str, str]
    cwd: str
    builtin: str = ""
    rlimits: Mapping[int, tuple[int, int]] = field(default_factory=dict)
    terminal: bool = False
    intercept: bool = True
    before: Callable[[], None] | None = None
    """Runs in the new process, if that is in no container."""
    confinement: Confinement | None = None


@dataclass(frozen=True, slots=True)
class Place:
    """Where a program runs: in the container of the process `inside`, or else in a new one like `sandbox`.
    `neighbour` and `share_pids` are as for `namespaces.create`."""

    sandbox: Sandbox
    inside: int = 0
    neighbour: int = 0
    share_pids: bool = False


@dataclass(frozen=True, slots=True)
class Keeper:
    """Stays outside of a container as the parent of its program. `function` ("module:function") gets `argv`, the
    program's pid and, with `console`, the other end of the program's input or terminal. It returns an exit status."""

    function: str
    argv: Sequence[str] = ()
    console: bool = False


class Launch:
    """One program on its way to running. `stdio` stays the caller's to close.

    `on_ready` gets the program's pid, its seccomp listener or None, and why it has none. It returns True if
    another process will write the byte to `gate`. `on_done` gets "" when the program has started, or else an error such
    as "ENOENT: No such file or directory: nginx"."""

    def __init__(
        self,
        selector: selectors.BaseSelector,
        on_ready: Callable[[int, int | None, str], bool],
        on_done: Callable[[str], None],
    ) -> None:
        self._selector, self._on_ready, self._on_done = selector, on_ready, on_done
        self._channel, self._theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        self._channel.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)  # the kernel says which process writes
        self._channel.setblocking(False)
        self._error = "ESRCH: the process was killed before it could start"
        self.child = 0
        """The pid of the process that `start` has forked."""

    @property
    def gate(self) -> int:
        return self._channel.fileno()

    def start(
        self,
        program: Program,
        stdio: Sequence[int],
        place: Place | None = None,
        keeper: Keeper | None = None,
        in_child: Callable[[], None] = lambda: None,
    ) -> None:
        """Forks the program. `in_child` closes the caller's sockets and files in the new process. Raises OSError if the
        fork fails."""
        parent = os.getpid()
        seccomp.unavailable()  # once here, and not in every child
        seccomp.compiled(*_intercepted(program, place))
        sys.stdout.flush()
        sys.stderr.flush()
        with self._theirs, ExitStack() as in_parent:
            try:
                rules = landlock.make_rules(program.confinement, stdio[0]) if program.confinement else []
                for fd in rules:
                    in_parent.callback(os.close, fd)
                self.child = os.fork()
            except OSError:
                self._channel.close()
                raise
            if self.child == 0:
                _Child(program, self._theirs.detach(), rules).run(parent, stdio, place, keeper, in_child)
        self._selector.register(self._channel, selectors.EVENT_READ, lambda events: self.poll())

    def poll(self) -> None:
        """Handles what the program has said so far."""
        while self._channel.fileno() >= 0:
            try:
                data, extra, _, _ = self._channel.recvmsg(8192, socket.CMSG_SPACE(_CREDENTIALS.size))
            except BlockingIOError:
                return
            except ConnectionResetError:
                data = b""
            if data.startswith(b"+"):
                self._greet(_CREDENTIALS.unpack(extra[0][2])[0], data[1:].decode())
            else:
                self.abort(data[1:].decode(errors="replace") or self._error)

    def abort(self, error: str) -> None:
        """Stops listening. A program that is not known yet ends by itself then."""
        self._selector.unregister(self._channel)
        self._channel.close()
        self._on_done(error)

    def close(self) -> None:
        """Closes only the descriptor: for a forked child."""
        self._channel.close()

    def _greet(self, pid: int, text: str) -> None:
        listener = None
        try:
            if text.isdecimal():
                process = pidfd_open(pid)
                try:
                    listener = syscall(_PIDFD_GETFD, process, int(text), 0)
                finally:
                    os.close(process)
        except OSError as error:
            return self.abort(describe(error, "cannot take over the seccomp filter"))
        self._error = ""
        if not self._on_ready(pid, listener, "" if text.isdecimal() else text):
            with suppress(OSError):  # it was killed, and will be reaped as a program that had started
                self._channel.send(b".")
        return None


class _Child:
    """The side of the new process. It never returns to the code of the process that it was forked from."""

    def __init__(self, program: Program, channel: int, rules: Sequence[int]) -> None:
        self._program = program
        self._rules = rules
        self._channel = channel
        self._env = dict(program.env)

    def run(
        self,
        parent: int,
        stdio: Sequence[int],
        place: Place | None,
        keeper: Keeper | None,
        in_child: Callable[[], None],
    ) -> NoReturn:
        program = self._program
        try:
            os.setsid()
            die_with(parent)
            default_signals()
            in_child()
            for number, fd in enumerate(stdio):
                os.dup2(fd, number)
            close_all_but([self._channel, *self._rules])  # a built-in program makes no exec that would close them
            function = _import(program.builtin) if program.builtin else None
            if program.before is not None:
                program.before()
            capabilities = self._enter(place, keeper) if place is not None else ()
            if self._rules:
                landlock.confine(self._rules)
            if program.terminal:
                fcntl.ioctl(0, termios.TIOCSCTTY, 0)
            with kernel.doing(f"enter the working directory {program.cwd}"):
                os.chdir(program.cwd)
            self._intercept(capabilities, place)
            for number, limits in program.rlimits.items():
                resource.setrlimit(number, limits)
            if function is None:
                command_signals()
                self._exec()
            os.close(self._channel)
        except BaseException as error:
            with suppress(OSError):
                os.write(self._channel, b"-" + describe(error, program.builtin).encode(errors="replace")[:4000])
            os._exit(127)
        os._exit(_run_builtin(program, self._env, function))

    def _exec(self) -> NoReturn:
        argv = list(self._program.argv)
        try:
            os.execvpe(argv[0], argv, self._env)
        except OSError as error:
            raise OSError(error.errno, error.strerror, argv[0]) from None

    def _enter(self, place: Place, keeper: Keeper | None) -> Collection[str]:
        """Returns in the process inside the container, with the capabilities that it has."""
        sandbox, terminals, system = place.sandbox, -1, -1
        keep = _import(keeper.function) if keeper is not None else None
        os.umask(0o022)
        if place.inside:
            namespaces.join(place.inside, network=sandbox.network is not None, nested=not sandbox.rules_network)
        else:
            user, system = enter_pod(sandbox.network) if sandbox.network else (-1, -1)
            namespaces.create(sandbox.hostname, place.neighbour, share_pids=place.share_pids, user=user)
            namespaces.set_ipc_sysctls(sandbox.sysctls)
            kernel.unshare(kernel.NEW_MOUNTS)  # one may mount only in a mount namespace of one's own
            terminals = rootfs.new_terminals()
        console = self._open_console(terminals) if keeper is not None and keeper.console else ()
        outside = pidfd_open(os.getpid())
        if pid := os.fork():
            if keeper is None:
                os._exit(0)
            close_all_but(console[:1])
            words = [*keeper.argv, str(pid), *map(str, console[:1])]
            os._exit(_run_builtin(Program(words, {}, "/", keeper.function), {}, keep))
        os.setsid()
        for number in ((0, 1, 2) if self._program.terminal else (0,)) if console else ():
            os.dup2(console[1], number)
        if not place.inside:
            rootfs.enter_root(sandbox, self._program.cwd, terminals, system)
        has_ids = bool(place.inside) or sandbox.rules_network
        uid, home = namespaces.become(sandbox.user, sandbox.capabilities, joined=has_ids)
        self._env.setdefault("HOME", home)
        if keeper is None:
            select.select([outside], [], [])  # its end must not be taken for that of the parent
        kernel.die_with_parent()
        close_all_but([self._channel])
        return sandbox.capabilities if uid == 0 else ()

    def _open_console(self, terminals: int) -> tuple[int, ...]:
        """Returns the keeper's end and the program's."""
        return open_terminal("ptmx", terminals) if self._program.terminal else os.pipe()[::-1]

    def _intercept(self, capabilities: Collection[str], place: Place | None) -> None:
        listener, text, required = None, seccomp.unavailable(), place is not None
        if self._program.intercept and not text:
            try:
                more, sockets = _intercepted(self._program, place)
                listener = seccomp.install(more, sockets=sockets)
            except OSError as error:
                text = seccomp.explain_refusal(error.errno or errno.EINVAL)
        if listener is None and required and self._program.intercept:
            raise OSError(errno.EPERM, text, "cannot intercept the container's system calls")
        if capabilities and listener is not None:
            identity.ignore_owners(capabilities)
        os.write(self._channel, f"+{text if listener is None else listener}".encode())
        if not os.read(self._channel, 1):
            os._exit(127)
        if listener is not None:
            os.close(listener)


def _intercepted(program: Program, place: Place | None) -> tuple[tuple[int, ...], bool]:
    """Returns the calls that wait for an answer beside those on sockets, and whether those do."""
    if place is None:
        return confined_calls.CALLS if program.confinement else (), True
    is_served = any(bind.is_tracked for bind in place.sandbox.binds)
    return (*identity.CALLS, *((SYNC, SYNCFS) if is_served else ())), place.sandbox.network is None


def open_terminal(ptmx: str, folder: int | None = None) -> tuple[int, int]:
    """Returns both ends of a new terminal, in the file system of terminals that has this `ptmx`."""
    ours = os.open(ptmx, os.O_RDWR | os.O_NOCTTY, dir_fd=folder)
    try:
        fcntl.ioctl(ours, _TIOCSPTLCK, struct.pack("i", 0))
        return ours, fcntl.ioctl(ours, _TIOCGPTPEER, os.O_RDWR | os.O_NOCTTY | os.O_CLOEXEC)
    except OSError:
        os.close(ours)
        raise


def describe(error: BaseException, what: str = "") -> str:
    """Returns an error as the fork server's protocol has it: "ENOENT: No such file or directory: nginx"."""
    if isinstance(error, OSError) and error.errno is not None:
        name = errno.errorcode.get(error.errno, str(error.errno))
        return f"{name}: {error.strerror}: {error.filename or what}"
    return f"EINVAL: {type(error).__name__}: {error}"


def _import(target: str) -> Callable[[list[str]], int]:
    module, _, function = target.partition(":")
    found: Callable[[list[str]], int] = getattr(importlib.import_module(module), function)
    return found


def _run_builtin(program: Program, env: Mapping[str, str], function: Callable[[list[str]], int] | None) -> int:
    """Runs it as if it were a program: environment, argv, exit code, traceback on stderr."""
    assert function is not None
    try:
        set_process_name(program.builtin.rpartition(":")[0].rpartition(".")[2])
        never_remake(Path.cwd())  # the fork server's paths mean other folders under a container's own root
        os.environ.clear()
        os.environ.update(env)
        sys.argv = list(program.argv) or [program.builtin]
        # New streams: those of the fork server were opened on a file, and would seek in the pipe.
        sys.stdout, sys.stderr = (os.fdopen(fd, "w", 1, "utf-8", "backslashreplace", closefd=False) for fd in (1, 2))
        code = function(list(program.argv))
    except SystemExit as end:
        code = end.code if isinstance(end.code, int) else int(end.code is not None)
    except BaseException:
        traceback.print_exc()
        code = 1
    sys.stdout.flush()
    sys.stderr.flush()
    return int(code or 0) & 0xFF
