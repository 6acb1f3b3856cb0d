"""A process of a `ForkPool`. It works on one task until that ends or reaches a checkpoint, and there it only forks.

    in   [target, program, seed, variant]
    out  {result}, or "checkpoint"
    in   at a checkpoint: 0 with a socket, to fork for the task that comes on it; or the pid of a child, to end that
    out  the pid of the new child, or the exit status of the ended one

The pool kills a process before it closes its socket. So a closed socket means that the pool is gone, and then the
whole process group ends.
"""

import gc
import os
import signal
import socket
from collections.abc import Mapping
from contextlib import suppress
from pkgutil import resolve_name
from typing import Any, NoReturn

from capstan.campaign import frames
from capstan.campaign.job import Task, run_task
from capstan.campaign.result import Result, unknown
from cluster.base.errors import UsageError
from cluster.base.framing import HEAD
from cluster.base.program import called_as

CHECKPOINT = "checkpoint"


class _Worker:
    def __init__(self) -> None:
        self._take_task(os.dup(0))

    def _take_task(self, descriptor: int) -> None:
        self._socket = socket.socket(fileno=descriptor)
        with self._socket.makefile("rb") as source:
            self._target, program, self._seed, self._variant = frames.read(source) or _end_group()
        called_as(program)

    def run(self) -> NoReturn:
        function = resolve_name(self._target)
        variant = self._checkpoint()
        result: Result
        try:
            result = run_task(lambda *_: (function(variant, self._checkpoint), ()), Task(self._seed), "").result
        except UsageError as error:
            result = unknown(self._seed, str(error))
        with suppress(ConnectionError):
            self._send(result.data())
            self._socket.recv(1)
        _end_group()

    def _checkpoint(self) -> Mapping[str, Any]:
        """Returns only in a child, with the variant of its task."""
        gc.freeze()  # or a collection in a child would copy every page
        try:
            descriptor = self._serve()
        except ConnectionError:
            _end_group()
        self._socket.close()
        self._take_task(descriptor)
        return dict(self._variant)

    def _serve(self) -> int:
        self._send(CHECKPOINT)
        while True:
            request, descriptors, _, _ = socket.recv_fds(self._socket, HEAD.size, 1)
            (child,) = HEAD.unpack(request or _end_group())
            if child:
                os.kill(child, signal.SIGKILL)
                self._send(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
            elif child := _fork():
                os.close(descriptors[0])
                self._send(child)
            else:
                return descriptors[0]

    def _send(self, message: Any) -> None:
        with self._socket.makefile("wb") as out:
            frames.write(out, message)


def _fork() -> int:
    try:
        return os.fork()
    except OSError as error:  # if it were raised, the task would take it for an error of its own
        os.write(2, f"it could not fork: {error.strerror}\n".encode())
        os._exit(1)


def _end_group() -> NoReturn:
    os.killpg(0, signal.SIGKILL)
    os._exit(1)


if __name__ == "__main__":
    gc.disable()
    worker = _Worker()
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)  # or every child would keep the first socket open
    worker.run()
