"""Gives each start of a student's host a process of its own, so that hosts share nothing but what the judge carries.

A *template* process is forked from the worker before that has read any request. It never sees a trial, and never runs
the student's code. Each start of a host is a sealed fork of the template, which answers requests as a worker does. The
worker relays or simulates, and runs none of the student's code itself.
"""

import gc
import os
import resource
import signal
import socket
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any, NoReturn

from capstan.course.labs.process import seal
from capstan.course.labs.process.guards import Guards
from capstan.course.labs.process.signals import SHELL_OFFSET
from capstan.course.labs.process.values import decode, encode
from cluster.base.framing import FrameBuffer, encode_frame, read_frame

_PIECE = 1 << 16
_DESCRIPTORS = 1024
"""Each fork takes two, and one trial may start 330 hosts. macOS allows only 256 unless it is asked."""
_FORK, _END, _PREPARE = "fork", "end", "prepare"


class Forks:
    """The worker's end. Create it after the `guards` are installed, and before they limit the process.

    In the template, `prepare` gets the request that readies it for a solution. In each fork, `serve` gets the pipes for
    requests and answers. `stop` takes a reason and an outcome, and ends the worker."""

    def __init__(
        self,
        guards: Guards,
        private: Sequence[int],
        prepare: Callable[[list[Any]], object],
        serve: Callable[[int, int], NoReturn],
        stop: Callable[[str, str], NoReturn],
    ) -> None:
        """Forks the template, which gives up the worker's `private` descriptors."""
        self.guards, self.stop = guards, stop
        seal.hide_memory()
        soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
        with suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (max(soft, _DESCRIPTORS), hard))
        self._socket, theirs = socket.socketpair()
        self._template = os.fork()
        if not self._template:
            try:
                self._socket.close()
                for descriptor in private:
                    os.dup2(0, descriptor)
                _run_template(theirs, prepare, serve)
            finally:
                os._exit(1)
        theirs.close()
        self._preparation: Sequence[Any] = ()

    def start(self, *preparation: Any) -> Fork:
        """Returns a new process, for which the template has carried out this request."""
        if preparation != self._preparation:
            self._preparation = preparation
            self._ask(_PREPARE, preparation)
        pid, pipes = self._ask(_FORK)
        return Fork(self, pid, *pipes)

    def end(self, pid: int) -> int:
        """Ends a fork, counts its CPU time, and returns its exit status."""
        (status, seconds), _ = self._ask(_END, pid)
        self.guards.add_seconds(seconds)
        return int(status)

    @contextmanager
    def on_one_core(self) -> Iterator[None]:
        """The worker and its forks take turns, and waking each other costs much less on one core than on two."""
        if sys.platform != "linux":
            yield
            return
        cores, core = os.sched_getaffinity(0), seal.present_core()
        for pid in (0, self._template):
            os.sched_setaffinity(pid, [core])
        try:
            yield
        finally:
            os.sched_setaffinity(0, cores)

    def _ask(self, *request: Any) -> tuple[Any, list[int]]:
        with suppress(OSError):
            self._socket.sendall(encode_frame(encode(request)))
            answer, pipes, _, _ = socket.recv_fds(self._socket, _PIECE, 2)
            if answer:
                return decode(answer), pipes
        os._exit(SHELL_OFFSET + signal.SIGKILL)  # no solution can end the template, so this must not become a grade


class Fork:
    """One start of a host. If it is stopped or crashes, the worker ends in the same way."""

    def __init__(self, forks: Forks, pid: int, requests: int, answers: int) -> None:
        self._forks, self._pid, self._requests, self._answers = forks, pid, requests, answers
        self._frames = FrameBuffer()
        self.has_ended = False

    def ask(self, *request: Any) -> Any:
        try:
            outcome, value, printed = decode(self._exchange(encode_frame(encode(request))))
        except ValueError, TypeError:
            self.refuse()
        if printed:
            self._forks.guards.printed.append(str(printed))
        if outcome != "ok":
            self._forks.stop(str(value), "exhausted" if outcome == "exhausted" else "stopped")
        return value

    def refuse(self) -> NoReturn:
        self._forks.stop("a host answers nonsense: use only the public names of what it is given", "stopped")

    def end(self) -> int:
        """Returns its exit status, or 0 if it had been ended before."""
        if self.has_ended:
            return 0
        self.has_ended = True
        status = self._forks.end(self._pid)
        os.close(self._requests)
        os.close(self._answers)
        return status

    def _exchange(self, request: bytes) -> bytes:
        with suppress(BrokenPipeError):
            while request:
                request = request[os.write(self._requests, request) :]
        has_begun = False
        while data := os.read(self._answers, _PIECE):
            if not has_begun and int.from_bytes(data[:4]) + 4 == len(data):  # nearly every answer comes in one piece
                return data[4:]
            has_begun = True
            if frames := self._frames.feed(data):
                return frames[0]
        status = self.end()
        self._forks.guards.require_time_left()
        os._exit(SHELL_OFFSET - status if status < 0 else min(status, SHELL_OFFSET))


def _run_template(
    worker: socket.socket, prepare: Callable[[list[Any]], object], serve: Callable[[int, int], NoReturn]
) -> None:
    requests = worker.makefile("rb")
    while (frame := read_frame(requests)) is not None:
        verb, *arguments = decode(frame)
        answer: Any = None
        pipes: list[int] = []
        if verb == _PREPARE:
            _prepare(prepare, *arguments)
        elif verb == _FORK:
            answer, pipes = _fork(worker, serve)
        else:
            os.kill(arguments[0], signal.SIGKILL)
            _, status, usage = os.wait4(arguments[0], 0)
            answer = os.waitstatus_to_exitcode(status), usage.ru_utime + usage.ru_stime
        socket.send_fds(worker, [encode(answer)], pipes)
        for pipe in pipes:
            os.close(pipe)


def _prepare(prepare: Callable[[list[Any]], object], request: list[Any]) -> None:
    seal.common_lines()
    prepare(request)
    gc.freeze()  # a collection in a fork would copy every page with an object


def _fork(worker: socket.socket, serve: Callable[[int, int], NoReturn]) -> tuple[int, list[int]]:
    (its_requests, requests), (answers, its_answers) = os.pipe(), os.pipe()
    if not (pid := os.fork()):
        for descriptor in (worker.detach(), requests, answers):
            os.close(descriptor)
        serve(its_requests, its_answers)
    os.close(its_requests)
    os.close(its_answers)
    return pid, [requests, answers]
