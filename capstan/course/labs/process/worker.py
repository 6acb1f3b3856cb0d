"""The program in which a solution runs: it answers the grader's requests, one frame each, on stdin and stdout.

An answer is [outcome, value, printed text]. The outcome is "ok", "raised", or "stopped" before the process ends.
It is "exhausted" if the process ends because its CPU time is used up.
"""

import os
import sys
import traceback
from collections.abc import Callable
from pkgutil import resolve_name
from typing import Any, NoReturn

from capstan.course.labs.process.guards import MEMORY_BYTES, Guards
from capstan.course.labs.process.modules import PREFIX, Modules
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
        self.begin({}, [])

    def serve(self) -> NoReturn:
        self._guards.install()
        while (frame := read_frame(self._requests)) is not None:
            verb, *args = decode(frame)
            self._guards.ticks_in_call = 0
            try:
                self._answer("ok", getattr(self, verb)(*args))
            except BaseException as error:
                if isinstance(error, MemoryError):
                    self._hosts.clear()
                    self._states = None
                    traceback.clear_frames(error.__traceback__)
                self._answer("raised", describe(error))
        os._exit(0)

    def begin(self, files: dict[str, str], allowed: list[str]) -> None:
        self._files, self._allowed = files, allowed
        self._hosts: dict[int, tuple[Any, Modules]] = {}
        self._states = None
        self._guards.printed_in_run = 0

    def call(self, handle: int, shell: str, name: str, args: list[Any]) -> Any:
        if handle not in self._hosts:
            modules = Modules(self._files, self._allowed, handle)
            self._hosts[handle] = resolve_name(shell)(modules.load), modules
        return _invoke(self._hosts[handle][0], name, args)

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
        trial = MountedTrial(reader(Setup, "the trial")(setup))
        with trial.entered(self._guards):
            return verbs[verb](trial, *arguments)

    def take_seconds(self) -> float:
        return self._guards.take_seconds()

    def charge(self, seconds: float) -> bool:
        return self._guards.charge(seconds)

    def changed_globals(self) -> list[str]:
        return sorted({note for _, modules in self._hosts.values() for note in modules.changed_globals()})

    def _answer(self, outcome: str, value: Any) -> None:
        self._answers.write(encode_frame(encode((outcome, value, "".join(self._guards.printed)))))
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
