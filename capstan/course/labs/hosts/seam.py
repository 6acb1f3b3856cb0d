"""The seam between a host and a student's code: each call passes it, and a mistake stops the host there."""

import asyncio
import zlib
from collections.abc import Callable, Coroutine, Mapping
from functools import cached_property
from pathlib import Path
from typing import Any, NoReturn

from capstan.course.labs.hosts.folders import Code, read_code
from capstan.course.labs.process import values
from capstan.course.labs.process.client import one_line
from capstan.course.labs.process.modules import Modules
from capstan.course.labs.process.stopwatch import Stopwatch
from capstan.course.labs.process.worker import describe
from cluster.base.errors import HaltError
from cluster.base.files.inputs import from_texts
from cluster.base.program import command_line
from cluster.base.user_sources import note_files
from cluster.world.host import Host

INTERFACE = "interface"
"""The rule that an exception or an answer of the wrong type breaks."""
_INTERFACE_RULE = ("Each call returns what the lab's text describes", "the lab's text")


class SolutionStopped(HaltError):
    """A student's code has broken a rule or raised an exception. The text is a headline and the lab's five lines."""

    _keeps_lines = True


class Seam:
    """Calls one solution for one boot of the host `name`. `uptime` returns the seconds since its start.

    `on_stop` gets the first error. It is raised too, but a caller such as a request's handler may swallow it."""

    def __init__(
        self, code: Code, name: str, boot: int, uptime: Callable[[], float], on_stop: Callable[[SolutionStopped], None]
    ) -> None:
        self.code, self.name, self._boot = code, name, boot
        self._uptime, self._on_stop = uptime, on_stop
        self._last_call = ""
        self.error: SolutionStopped | None = None

    @cached_property
    def load(self) -> Callable[[str], Any]:
        """Returns a module of this host's own copy of the solution."""
        return Modules(self.code.files, self.code.imports, zlib.crc32(f"{self.name}/{self._boot}".encode())).load

    def call[T](self, function: Callable[..., T], *args: Any) -> T:
        if self.error is not None:
            raise self.error
        self._last_call = function.__name__.lstrip("_")
        try:
            with Stopwatch():
                return function(*args)
        except KeyboardInterrupt:
            raise
        except BaseException as error:
            self.stop(INTERFACE, describe(error))

    def ask[T](self, method: Callable[..., T], *args: Any) -> T:
        """Calls a method of a shell as the grader does: values are copied, and the result has its annotated type."""
        readers, read_result = values.readers(method.__func__)  # type: ignore[attr-defined]
        given = [read(value) for read, value in zip(readers, values.decode(values.encode(args)), strict=True)]
        result = self.call(method, *given)
        try:
            copy: T = read_result(values.decode(values.encode(result)))
        except (values.NonsenseError, ValueError, TypeError, OverflowError) as error:
            self.nonsense(str(error))
        return copy

    def nonsense(self, problem: str) -> NoReturn:
        self.stop(INTERFACE, f"{self.name} answers nonsense: {problem}")

    def broken(self, rule: str, sentence: str, seen: str = "") -> NoReturn:
        """Stops the host, which is the subject that `sentence` lacks. `seen` is the harm that was already done."""
        self.stop(rule, f"{self.name} {sentence}", seen)

    def stop(self, rule: str, sentence: str, seen: str = "") -> NoReturn:
        from capstan.course.labs.trials.registry import RULES  # a slow import that a right solution never needs

        if self.error is None:
            text, source = _INTERFACE_RULE if rule == INTERFACE else RULES[rule]
            self.error = SolutionStopped(
                f"{self.code.title} {'has failed' if rule == INTERFACE else 'broke a rule'}\n"
                f"seen:   {one_line(seen) or f'{self.name} stopped before the mistake had an effect'}\n"
                f"when:   {self._uptime():.3f} s after the start of {self.name}, in a call of {self._last_call}\n"
                f"broken: {rule}: {one_line(sentence)}\n"
                f"rule:   {text} ({source})\n"
                f"again:  {command_line('lab', 'check', Path(self.code.folder), '--seeds', '500')}"
            )
            self._on_stop(self.error)
        raise self.error


class Seams:
    """The solutions of one boot of a host, by part. They are read from their folders now, unless a run has `kept`
    the files of its start."""

    def __init__(self, host: Host, folders: Mapping[str, str], kept: Mapping[str, str]) -> None:
        began, files = host.clock.monotonic(), from_texts(kept)
        self._stopped: asyncio.Future[SolutionStopped] = asyncio.get_running_loop().create_future()
        self.by_part = {
            part: Seam(
                read_code(folder, files), host.name, host.boot, lambda: host.clock.monotonic() - began, self.stop
            )
            for part, folder in folders.items()
        }
        codes = [seam.code for seam in self.by_part.values()]
        for code in codes:
            note_files(code.folder, code.files)
        votes = 2 if any(code.parameters.get("tie_breaker") == host.name for code in codes) else 1
        host.note("lab", {"code": " and ".join(code.title for code in codes), "votes": votes})

    def stop(self, error: SolutionStopped) -> None:
        if not self._stopped.done():
            self._stopped.set_result(error)

    async def run(self, component: Coroutine[Any, Any, None]) -> None:
        """Runs the component until it ends, or raises SolutionStopped as soon as a solution is stopped."""
        task = asyncio.ensure_future(component)
        task.add_done_callback(lambda done: done.cancelled() or done.exception())  # it may end with the same error
        try:
            await asyncio.wait((task, self._stopped), return_when=asyncio.FIRST_COMPLETED)
            if self._stopped.done():
                raise self._stopped.result()
            task.result()
        finally:
            task.cancel()
