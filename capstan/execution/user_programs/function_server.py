"""Starts a user's Python function in a process of its own, without paying for a new interpreter each time.

A search asks a check or a generator in each of many short runs. So this process keeps a server (user_function.py) that
forks for each question. The server never executes the user's code, so each question begins with the same state.
"""

import atexit
import fcntl
import json
import os
import signal
import socket
import subprocess  # noqa: TID251  (the server is a process)
import sys
import threading  # noqa: TID251  (a user may start runs in several threads)
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from typing import IO

from capstan.execution.user_programs import user_function
from cluster.base.files.inputs import NO_FILES, Files, as_texts, place_of

_PIPE_SIZE = 4096
"""A generator gets this many bytes ahead. With the usual 64 KiB, it would draw a thousand needless operations."""
_READ_AT_START = ("PYTHON", "LC_", "LANG", "LD_", "TZ")
"""How the names of the variables begin that an interpreter reads only once."""
_GONE_WITHIN = 5.0


def environment() -> dict[str, str]:
    return {**os.environ, "PYTHONHASHSEED": "0"}  # or else the order of a set would differ under the same seed


class _Server:
    """The kept interpreter. It ends when the last process that has its socket does. A fork of this process may share
    it, since each question is one byte."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._setting: object = None
        self._close = ExitStack().close
        self._socket: socket.socket | None = None

    def ask(self, folder: str, env: dict[str, str], descriptors: list[int]) -> None:
        setting = folder, {name: value for name, value in env.items() if name.startswith(_READ_AT_START)}
        with self._lock:
            if self._socket is not None and setting == self._setting:
                with suppress(OSError):  # it has been killed
                    socket.send_fds(self._socket, [b"?"], descriptors)
                    return
            self.stop()
            self._setting, self._socket = setting, self._start(folder, env)
            socket.send_fds(self._socket, [b"?"], descriptors)

    def _start(self, folder: str, env: dict[str, str]) -> socket.socket:
        ours, theirs = socket.socketpair()
        with ExitStack() as stack, theirs:
            stack.enter_context(ours)
            command, null = (sys.executable, "-P", "-B", user_function.__file__), subprocess.DEVNULL
            process = subprocess.Popen(
                command, stdin=theirs.fileno(), stdout=null, stderr=null, cwd=folder, env=env, process_group=0
            )
            stack.callback(process.wait)
            stack.callback(process.kill)  # in a fork, Popen finds that it has no such child, and does neither
            self._close = stack.pop_all().close
        return ours

    def stop(self) -> None:
        """The functions that are running go on."""
        self._close()
        self._socket = None


_SERVER = _Server()
atexit.register(_SERVER.stop)


class FunctionCall:
    """A running function, which gets the JSON text `given` by way of the empty `file`. Raises OSError.

    `ending` becomes readable when the function has ended. `close` kills it together with its process group.
    `requests` becomes readable when it asks for one of the `tables`."""

    def __init__(
        self,
        function: str,
        folder: str,
        given: bytes,
        file: IO[bytes],
        tables: Sequence[str] = (),
        kept: Files = NO_FILES,
    ) -> None:
        folder, env = os.path.abspath(folder), environment()
        name, _, called = function.rpartition(":")
        question = {"file": name, "function": called, "folder": folder, "env": env, "tables": tables}
        question |= {"path": place_of(os.path.join(folder, name)), "kept": as_texts(kept)}
        file.write(json.dumps(question).encode() + b"\n")
        file.write(given)
        file.flush()
        self._status: int | None = None
        with ExitStack() as ours, ExitStack() as theirs:
            self.ending, leash = socket.socketpair()
            theirs.enter_context(leash)
            ours.enter_context(self.ending)
            self.requests, asker = socket.socketpair()
            theirs.enter_context(asker)
            ours.enter_context(self.requests)
            self.stdout, output = _pipe(ours, theirs)
            self.stderr, errors = _pipe(ours, theirs)
            if hasattr(fcntl, "F_SETPIPE_SZ"):
                fcntl.fcntl(output, fcntl.F_SETPIPE_SZ, _PIPE_SIZE)
            _SERVER.ask(
                "/" if kept and not os.path.isdir(folder) else folder,
                env,
                [file.fileno(), output, errors, leash.fileno(), asker.fileno()],
            )
            ours.callback(self._kill)
            self.close = ours.pop_all().close

    def poll(self) -> int | None:
        """Returns the exit status, or None while it runs."""
        if self._status is None:
            try:
                said = self.ending.recv(16, socket.MSG_DONTWAIT)
            except BlockingIOError:
                return None
            self._status = int(said) if said else -signal.SIGKILL
        return self._status

    def hand_over(self, rows: IO[bytes]) -> None:
        """Answers a request with this file."""
        with suppress(OSError):  # the function has ended meanwhile
            socket.send_fds(self.requests, [b"!"], [rows.fileno()], socket.MSG_DONTWAIT)

    def _kill(self) -> None:
        """The other end closes once the group has been killed."""
        self.ending.settimeout(_GONE_WITHIN)
        with suppress(OSError):
            self.ending.shutdown(socket.SHUT_WR)
            while self.ending.recv(16):
                pass


def _pipe(ours: ExitStack, theirs: ExitStack) -> tuple[int, int]:
    reading, writing = os.pipe()
    ours.callback(os.close, reading)
    theirs.callback(os.close, writing)
    return reading, writing
