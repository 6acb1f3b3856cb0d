"""The program in which a solution runs: it answers the grader's requests, one frame each, on stdin and stdout.

An answer is [outcome, value, printed text]. The outcome is "ok", "raised", or "stopped" before the process ends.
It is "exhausted" if the process ends because its CPU time is used up. A fork of it for one start of a host answers
the worker in the same way.
"""

import os
import sys
import traceback
from collections.abc import Callable
from functools import partial
from pkgutil import resolve_name
from typing import Any, NoReturn

from capstan.course.labs.process.forks import Fork, Forks
from capstan.course.labs.process.guards import MEMORY_BYTES, Guards, too_slow
from capstan.course.labs.process.modules import PREFIX, Modules, compile_ahead
from capstan.course.labs.process.seal import seal
from capstan.course.labs.process.states import States
from capstan.course.labs.process.values import NonsenseError, decode, encode, reader, readers
from cluster.base.errors import UsageError
from cluster.base.framing import encode_frame, read_frame


class Worker:
    def __init__(self, seconds: int) -> None:
        self._requests = os.fdopen(os.dup(0), "rb")
        self._answers = os.fdopen(os.dup(1), "wb")
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        os.dup2(2, 1)
        self._guards = Guards(self._stop, seconds, lambda reason: self._stop(reason, "exhausted"))
        self._states: States | None = None
        self._forked: dict[int, Fork] = {}
        self._is_apart = False
        self.begin({}, [])
        self._guards.install()
        private = self._requests.fileno(), self._answers.fileno()
        self._forks = Forks(self._guards, private, self._perform, self._serve_as_fork, self._stop)

    def serve(self) -> NoReturn:
        self._guards.limit()
        while True:
            request = self._next_request()
            try:
                self._answer("ok", self._perform(request))
            except BaseException as error:
                if isinstance(error, MemoryError):
                    self._hosts.clear()
                    self._states = None
                    traceback.clear_frames(error.__traceback__)
                self._answer("raised", describe(error))

    def _serve_as_fork(self, requests: int, answers: int) -> NoReturn:
        for pipe, file in ((requests, self._requests), (answers, self._answers)):
            os.dup2(pipe, file.fileno())
            os.close(pipe)
        seal()
        self.serve()

    def _next_request(self) -> list[Any]:
        if (frame := read_frame(self._requests)) is None:
            os._exit(0)
        self._guards.ticks_in_call, self._guards.has_answered = 0, False
        request: list[Any] = decode(frame)
        return request

    def _perform(self, request: list[Any]) -> Any:
        return getattr(self, request[0])(*request[1:])

    def keep_apart(self, is_apart: bool) -> None:
        """Says whether each start of a host that is a core gets a process of its own from now on."""
        self._is_apart = is_apart

    def begin(self, files: dict[str, str], allowed: list[str]) -> None:
        self._files, self._allowed = files, allowed
        self._hosts: dict[int, tuple[Any, Modules]] = {}
        self._states = None
        self._guards.printed_in_run = 0
        while self._forked:
            self._forked.popitem()[1].end()

    def call(self, handle: int, shell: str, name: str, args: list[Any]) -> Any:
        if self._is_apart:
            if handle not in self._forked:
                self._forked[handle] = self._forks.start("_prepare_cores", self._files, self._allowed, shell)
            return self._forked[handle].ask("call", handle, shell, name, args)
        if handle not in self._hosts:
            modules = Modules(self._files, self._allowed, handle)
            self._hosts[handle] = resolve_name(shell)(modules.load), modules
        return _invoke(self._hosts[handle][0], name, args)

    def _prepare_cores(self, files: dict[str, str], allowed: list[str], shell: str) -> None:
        self.begin(files, allowed)
        resolve_name(shell)
        compile_ahead(files)

    def _begin_search(self, files: dict[str, str], allowed: list[str], exact: bool) -> None:
        self.begin(files, allowed)
        self._states = States(files, allowed, _invoke, exact)

    def _call_in_state(self, state: int, shell: str, name: str, args: list[Any]) -> tuple[int, Any, int]:
        """Calls a host of a search, which is no single run, so the limit on printed text holds for each call."""
        assert self._states is not None
        self._guards.printed_in_run = 0
        answer = self._states.call(state, shell, name, args)
        self._guards.printed.clear()
        return answer

    def scenario(self, verb: str, setup: list[Any], *arguments: Any) -> Any:
        """Serves a trial that is a scenario. The other labs do without the simulator, which is a slow import."""
        from capstan.course.labs.scenarios import findings, judging
        from capstan.course.labs.scenarios.mounting import MountedTrial
        from capstan.course.labs.scenarios.requests import Setup

        verbs: dict[str, Callable[..., Any]] = {"play": judging.play, "search": findings.search}
        verbs |= {"explain_seed": findings.explain_seed, "explain_order": findings.explain_order}
        trial = MountedTrial(reader(Setup, "the trial")(setup), self._forks)
        with trial.entered():
            return verbs[verb](trial, *arguments)

    def _prepare_hosts(self, files: dict[str, str], allowed: list[str], modules: list[str]) -> None:
        from capstan.course.labs.scenarios import host_process

        host_process.prepare(files, allowed, modules)

    def _run_host(self, start: bytes, seconds: float, turn: list[Any]) -> NoReturn:
        """Runs one start of a scenario's host in this fork, with so many `seconds` of CPU."""
        from capstan.course.labs.scenarios import host_process

        def exchange(value: Any) -> list[Any]:
            self._answer("ok", value)
            return self._next_request()

        self._guards.overrun = partial(too_slow, seconds)
        host_process.HostProcess(start, exchange).serve(turn)

    def take_seconds(self) -> float:
        return self._guards.take_seconds()

    def charge(self, seconds: float) -> bool:
        return self._guards.charge(seconds)

    def changed_globals(self) -> list[str]:
        return sorted({note for _, modules in self._hosts.values() for note in modules.changed_globals()})

    def _answer(self, outcome: str, value: Any) -> None:
        frame = encode_frame(encode((outcome, value, "".join(self._guards.printed))))
        self._guards.has_answered = True
        self._answers.write(frame)
        self._answers.flush()
        self._guards.printed.clear()

    def _stop(self, reason: str, outcome: str = "stopped") -> NoReturn:
        try:
            self._answer(outcome, reason)
        finally:
            os._exit(1)


def _invoke(host: Any, name: str, args: list[Any]) -> Any:
    method = getattr(type(host), name)
    return method(host, *[read(value) for read, value in zip(readers(method)[0], args, strict=True)])


def describe(error: BaseException) -> str:
    if isinstance(error, SyntaxError):
        return f"{(error.filename or '').removeprefix(PREFIX)}:{error.lineno}: does not import: {error.msg}"
    if isinstance(error, UsageError):
        return str(error)
    text = f"{type(error).__name__}: {error}".removesuffix(": ")
    if isinstance(error, MemoryError):
        text = f"needs more than {MEMORY_BYTES >> 30} GiB of memory"
    own = [(f.f_code, n) for f, n in traceback.walk_tb(error.__traceback__) if f.f_code.co_filename.startswith(PREFIX)]
    if not own:
        return f"answers nonsense: {error}" if isinstance(error, NonsenseError) else f"does not fit the lab: {text}"
    importing = "does not import: " if own[0][0].co_name == "<module>" else ""
    return f"{own[-1][0].co_filename.removeprefix(PREFIX)}:{own[-1][1]}: {importing}{text}"


if __name__ == "__main__":
    Worker(int(sys.argv[1])).serve()
