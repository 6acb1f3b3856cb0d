"""The command server. Its argument is the cluster's folder, and its standard input the socket on which it listens."""

import fcntl
import gc
import importlib
import marshal
import os
import signal
import socket
import sys
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import TextIO

from capstan.cli.command_server.client import SERVED
from cluster.base import compiled
from cluster.base.program import called_as
from cluster.proc.layout import Layout
from cluster.supervisor.os_process import set_process_name

IDLE_SECONDS = 600.0
"""After so long without a command the server gives its memory back. The next command starts a new one."""
_MAX_ORDER_BYTES = 1 << 20
_IMPORTED_LATE = ("cli.cluster.ways_in", "cli.kubectl.describe")
"""The commands import these only when they need them."""

Main = Callable[[Sequence[str]], int]


def serve(home: str, listener: socket.socket) -> None:
    """Returns when it has been idle for long, or when a file that it has imported has changed."""
    set_process_name("command-server")
    # The shell that has started the server may have blocked or ignored signals. Each client decides that for itself.
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    supervisor = socket.socket(socket.AF_UNIX)
    supervisor.connect(str(Layout.of(home).control))
    _end_with(supervisor)
    main = _import_commands()
    files = [path for module in list(sys.modules.values()) if (path := vars(module).get("__file__"))]
    versions = _versions(files)
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # a child tells its client how it has ended
    listener.settimeout(IDLE_SECONDS)
    with suppress(TimeoutError):
        while True:
            with listener.accept()[0] as client:
                if _versions(files) != versions:
                    return
                if not os.fork():
                    try:
                        supervisor.close()
                        listener.close()
                        _carry_out(main, client)
                    finally:
                        os._exit(0)


def _end_with(connection: socket.socket) -> None:
    """Has the kernel end this process when the other side closes, also in the middle of other work."""
    signal.signal(signal.SIGIO, signal.SIG_DFL)
    fcntl.fcntl(connection, fcntl.F_SETOWN, os.getpid())
    fcntl.fcntl(connection, fcntl.F_SETFL, os.O_ASYNC)
    with suppress(BlockingIOError):
        connection.recv(1, socket.MSG_DONTWAIT)
        signal.raise_signal(signal.SIGIO)  # it was closed already


def _import_commands() -> Main:
    gc.disable()
    compiled.select(compiled.COMPILED)
    from capstan.cli.command_table import COMMANDS
    from capstan.cli.main import main

    for module in (*(COMMANDS[name][0] for name in sorted(SERVED)), *_IMPORTED_LATE):
        importlib.import_module(f"capstan.{module}")
    gc.freeze()  # a collection in a child would copy every page
    gc.enable()
    return main


def _versions(files: Iterable[str]) -> list[int]:
    try:
        return [os.stat(path).st_mtime_ns for path in files]
    except OSError:
        return []


def _carry_out(main: Main, client: socket.socket) -> None:
    order, (*streams, here), _, _ = socket.recv_fds(client, _MAX_ORDER_BYTES, 4)
    name, args, variables, umask = marshal.loads(order)
    _end_with(client)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    signal.signal(signal.SIGINT, signal.default_int_handler)
    os.fchdir(here)
    called_as(name)
    os.umask(umask)
    os.environ.clear()
    os.environ.update(variables)
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)
    sys.stdin, sys.stdout, sys.stderr = map(_reopened, (sys.stdin, sys.stdout, sys.stderr), "rww", strict=False)
    client.send(b"%d" % os.getpid())
    try:
        status = main(args)
    except SystemExit as stop:  # click ends so when the reader of a pipe has left
        status = stop.code if isinstance(stop.code, int) else int(stop.code is not None)
    try:
        sys.stdout.flush()
    except BrokenPipeError:
        status = 128 + signal.SIGPIPE
    except OSError as error:
        print(f"error: the output could not be written: {error.strerror}", file=sys.stderr)
        status = 1
    client.send(b"%d" % status)


def _reopened(stream: TextIO, mode: str) -> TextIO:
    """Returns the stream as Python would have set it up for what its descriptor is now."""
    by_line = stream.isatty() or stream is sys.stderr or bool(os.environ.get("PYTHONUNBUFFERED"))
    number, encoding, errors = stream.fileno(), stream.encoding, stream.errors
    return open(number, mode, 1 if by_line else -1, encoding, errors, "\n", closefd=False)  # type: ignore[return-value]


if __name__ == "__main__":
    own = socket.socket(fileno=os.dup(0))
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    serve(sys.argv[1], own)
