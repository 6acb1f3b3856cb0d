"""The component of a host that runs a function of the user's."""

import asyncio
import traceback
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from cluster.base.errors import StatusError
from cluster.base.files.inputs import NO_FILES, Inputs, from_texts
from cluster.base.memory_folders import mounted_at
from cluster.base.printable import printable
from cluster.config.added_hosts import PRINTED, TASK_ENDED, TRACEBACK, AddedHosts
from cluster.own_hosts import face, watchdog
from cluster.own_hosts.guard import Guard
from cluster.own_hosts.limits import Piles
from cluster.own_hosts.loading import Program
from cluster.world.host import Host

_LONGEST_LINE = 2000


@dataclass(frozen=True, slots=True)
class Config:
    file: str
    function: str
    args: Mapping[str, Any] = field(default_factory=dict)
    around: face.Surroundings = field(default_factory=face.Surroundings)
    kept: Mapping[str, str] = field(default_factory=dict)
    """The files of the start of a run. Without them each boot reads the disk."""


def check_files(added: Mapping[str, AddedHosts], inputs: Inputs | None = None) -> None:
    """Executes the files without a host, so that a mistake shows before anything is started. Raises UsageError."""
    for hosts in added.values():
        if _runner_of(hosts.file) is not None:
            continue
        guard = Guard(float, lambda error: None)
        program = Program(
            hosts.file, guard, lambda text: None, float, inputs.program(hosts.file) if inputs else NO_FILES
        )
        watchdog.load(partial(program.function, hosts.function, hosts.args), guard)


async def run(host: Host, config: Config) -> None:
    """Ends only with an OwnCodeError. After the function has returned, its tasks go on."""
    if runner := _runner_of(config.file):
        await runner(host, config)
    else:
        await _Boot(host, config).run()


def _runner_of(file: str) -> Callable[[Host, Config], Awaitable[None]] | None:
    folder = mounted_at(Path(file).parent)
    return None if folder is None else folder.run_host


class _Boot:
    """Runs the user's function once, and writes what it prints and what goes wrong to the host's journal."""

    def __init__(self, host: Host, config: Config) -> None:
        self._host, self._config = host, config
        self._failure: asyncio.Future[BaseException] = asyncio.get_running_loop().create_future()
        self._guard = Guard(host.clock.monotonic, self._failed_in_background)
        self._piles = Piles(host, self._guard, len(config.around.hosts))
        self._guard.on_tasks = self._piles.set_tasks
        self._program = Program(config.file, self._guard, self._print, host.clock.now, from_texts(config.kept))
        self._places_of_ended_tasks: set[str] = set()

    async def run(self) -> None:
        watchdog.watch(self._guard, self._host.name, self._config.args)
        self._guard.watch_task(asyncio.create_task(self._call()))
        error = await self._failure
        self._note_traceback(error)
        raise self._program.mistake(error)

    async def _call(self) -> None:
        try:
            function = self._program.function(self._config.function, self._config.args)
            await function(face.Host(self._host, self._config.around, self._guard, self._piles))
        except (Exception, SystemExit) as error:
            self._fail(error)
        except asyncio.CancelledError as error:
            task = asyncio.current_task()
            if task is None or task.cancelling():
                raise
            self._fail(error)  # it has awaited a task that was cancelled, and would end without a word

    def _fail(self, error: BaseException) -> None:
        if isinstance(error, MemoryError):  # the report needs memory too
            traceback.clear_frames(error.__traceback__)
            self._program.forget_globals()
        if not self._failure.done():
            self._failure.set_result(error)

    def _failed_in_background(self, error: BaseException) -> None:
        # A program that asks several peers at once leaves the calls alone that come after its quorum.
        if not isinstance(error, TimeoutError | StatusError | asyncio.CancelledError):
            return self._fail(error)
        mistake = self._program.mistake(error)
        if mistake.place not in self._places_of_ended_tasks:
            self._places_of_ended_tasks.add(mistake.place)
            self._note_traceback(error)
        self._host.note(TASK_ENDED, {"place": mistake.place, "error": printable(str(mistake))})

    def _note_traceback(self, error: BaseException) -> None:
        if text := self._program.traceback_text(error):
            self._host.note(TRACEBACK, {"text": printable(text)})

    def _print(self, text: str) -> None:
        text = printable(text[:_LONGEST_LINE])
        self._piles.add_record(len(text))
        self._host.note(PRINTED, {"text": text})
