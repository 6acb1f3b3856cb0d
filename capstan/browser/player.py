"""One run of the cluster in a browser, from its seed.

The page's own connection, the clicks and the commands all run in the cluster's time, and each begins when the cluster
has come to rest. So the options of `up` and the times of the inputs determine the run, message for message.
"""

import asyncio
import itertools
import time
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Coroutine
from contextlib import suppress
from contextvars import Context
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from random import Random
from typing import Any

from capstan.browser import lessons, prompt
from capstan.browser.moments import CLICK, COMMAND, FILE, Input, Moment
from capstan.connection.cluster_folder import save_spec
from capstan.connection.running_cluster import RunningCluster
from capstan.lifecycle.boot import start_simulated_hosts
from capstan.lifecycle.options import options
from capstan.simulation import playing
from capstan.simulation.files import OTHER_OUTCOME
from capstan.simulation.launch import mark_folder
from capstan.simulation.server import status
from capstan.simulation.server.in_process import SEATS, InProcessServer, LoopPace
from capstan.ui.operations import Body, Operations
from cluster.base import chance
from cluster.base.errors import StatusError, UsageError
from cluster.config.added_hosts import TASK_ENDED
from cluster.config.name_ranges import listed
from cluster.config.spec import ClusterSpec, parse
from cluster.journal.records import Record
from cluster.proc.layout import Layout
from cluster.proc.remove_tree import remove_tree
from cluster.supervisor.control_protocol import Message

NAME = "dev"
MOST_HOSTS = lessons.MOST_HOSTS
_SUBNET = 77
_SEATS_EACH = 100
_LOG_NOTES = 0.02
"""Seconds between two notes of a member's log. The page cannot ask instead, since a question is an input."""


@dataclass(frozen=True, slots=True)
class Hooks:
    """What a player calls in its page. `write` gets the output of commands; for the last two, see `Owner`."""

    notify: Callable[[], None]
    write: Callable[[str], None]
    is_idle: Callable[[], bool]
    facts: Callable[[], Message]
    go_back: Callable[[Message], None]


def plan(moment: Moment, where: Path) -> tuple[ClusterSpec, int]:
    """Returns the spec and the seed. The moment's files have to be written. Raises UsageError."""
    given = options.from_words(moment.up)
    if given.pop("world", "sim") != "sim" or "replace" in given:
        raise UsageError("a browser has only the simulator, with Capstan's own components", place="up")
    own = {str((Path.cwd() / name).resolve()) for name in moment.files if name.endswith(".py")}
    for added in given.get("add", {}).values():
        if str(Path(added.file).resolve()) not in own:
            raise UsageError(f"{added.file} is none of your files", place="--add", remedy="write it under Your files")
        if added.count > MOST_HOSTS:
            raise UsageError(f"a browser takes {MOST_HOSTS} hosts of a kind", place="--add")
    if 2 * given.get("workers", 0) > MOST_HOSTS:
        raise UsageError(f"a browser takes {MOST_HOSTS // 2} workers", place="--workers")
    spec = options.standing_simulated_spec(where, given | {"subnet": _SUBNET})
    if spec.engine not in lessons.ENGINES:
        raise UsageError(f"a browser cannot run {spec.engine}", place="--store", remedy=" or ".join(lessons.ENGINES))
    return spec, given.get("seed", 0)


class Player:
    """One cluster in the current folder, with its inputs. Wrong options raise UsageError and change nothing."""

    def __init__(self, moment: Moment, hooks: Hooks) -> None:
        self.layout = Layout.of(Path.cwd() / ".capstan" / NAME)
        self.inputs: list[Input] = []
        self.files = dict(moment.files)
        self.lesson = lessons.unpacked(moment.lesson) if moment.lesson else None
        self.operations = Operations(NAME, hooks.notify, has_runs=False)
        self.began = 0.0
        """The time at which the cluster was up."""
        self.repeats_until: float | None = moment.time
        self.boot_error: UsageError | None = None
        """Why the cluster has not come up whole. It runs all the same, so that its user can look at it."""
        self._positions: list[int] = []
        """How many inputs the simulation had when each of `inputs` began."""
        self._ended_tasks: dict[str, tuple[str, set[str]]] = {}
        """The first error and the hosts, by the line at which tasks of the user's have ended without their host."""
        self._moment = moment
        self._hooks = hooks
        self._tasks: dict[asyncio.Task[Any], str] = {}
        self._turn = asyncio.Lock()
        if self.lesson is None:
            self._spec, self.seed = plan(moment, self.layout.root)
        else:
            scenario = self.lesson.scenario()
            self._spec, self.seed = playing.spec_of(scenario), scenario.seed

    def open(self) -> None:
        """Makes the folder and the server, for a cluster without hosts."""
        root = self.layout.root
        for name, text in self.files.items():
            write_file(name, text)
        root.mkdir(parents=True, exist_ok=True)
        for path in root.iterdir():
            if path.name != OTHER_OUTCOME:
                remove_tree(path) if path.is_dir() else path.unlink()
        settings = mark_folder(self.layout, self._spec, self.seed, "info", plays=self.lesson is not None)
        save_spec(root, self._spec)
        self.pace, hooks = LoopPace(self._hooks.is_idle), self._hooks
        self.server = Context().run(InProcessServer, self.layout, settings, self.pace, hooks.facts, hooks.go_back)
        network = self.server.simulation.world.network
        network.on_note = partial(self._take_note, network.on_note)

    def _take_note(self, pass_on: Callable[[Record], None] | None, note: Record) -> None:
        _, _, host, _, event, data = note
        if event == TASK_ENDED:
            _, hosts = self._ended_tasks.setdefault(data["place"], (data["error"], set()))
            hosts.add(host)
        if pass_on is not None:
            pass_on(note)

    @property
    def now(self) -> float:
        return self.server.simulation.now

    @property
    def lesson_name(self) -> str:
        return self._moment.lesson

    @property
    def runs_command(self) -> bool:
        return COMMAND in self._tasks.values()

    async def repeat(self, *, shows_commands: bool) -> None:
        """Boots the cluster, and repeats the moment's inputs until its time. The cluster is then stopped."""
        await self._spawn(self._boot(), 0)
        self.began = self.now
        await self.server.reach(self.now)
        self._context(1).run(self.operations.live(NAME).open)
        if self.lesson is not None:
            await self._spawn(self._reach_first_stop(self.lesson), 0)
        for each in self._moment.inputs:
            await self.server.reach(max(each.time, self.now), hurries=True)
            self.pace.is_stopped = each.is_stopped
            if shows_commands and each.kind == COMMAND:
                self._hooks.write(f"$ {each.text}\n")
            self._begin(each, self._hooks.write if shows_commands else lambda text: None).add_done_callback(_forget)
        await self.server.reach(max(self._moment.time, self.now), hurries=True)
        self.pace.stop()
        self.server.release()
        self.repeats_until = None
        self.operations.live(NAME).look()

    async def _boot(self) -> None:
        try:
            async with RunningCluster.at(self.layout.root) as running:
                if self.lesson is None:
                    await start_simulated_hosts(running, store_trace=_LOG_NOTES)
                else:
                    await playing.begin(running, self.lesson)
        except UsageError as error:
            self.boot_error = error

    async def _reach_first_stop(self, lesson: playing.Lesson) -> None:
        """The page watches meanwhile, since a cluster that stands still answers no question."""
        await self.server.reach(self.now)
        self.server.release()
        async with RunningCluster.at(self.layout.root, observer=True, time="real") as running:
            await playing.reach_first_stop(running, lesson)
        self.began = self.now

    def mistakes(self) -> list[str]:
        """Returns why hosts and their tasks have ended, each reason once, and why the simulation cannot go on."""
        simulation = self.server.simulation
        names_by_reason: dict[str, list[str]] = {}
        for name, host in status.hosts(simulation).items():
            if host["state"] == "exited":
                names_by_reason.setdefault(host["reason"], []).append(name)
        found = [f"{listed(names)} ended: {reason}" for reason, names in names_by_reason.items()]
        for error, hosts in self._ended_tasks.values():
            found.append(f"A task of {listed(sorted(hosts))} has ended: {error}")
        if simulation.failure:
            found.append(f"The simulation cannot go on: {simulation.failure}")
        return found

    async def submit(self, new: Input) -> Any:
        """Carries out an input at the present time, and returns its result."""
        async with self._turn:
            await self.server.reach(self.now)
            task = self._begin(replace(new, time=self.now, is_stopped=self.pace.is_stopped), self._hooks.write)
            self.server.release()
        await asyncio.wait([task])
        return None if task.cancelled() else task.result()

    async def moment(self) -> Moment:
        """Returns the present one, once the cluster has come to rest."""
        async with self._turn:
            await self.server.reach(self.now)
            self.server.release()
            return self.present()

    def present(self) -> Moment:
        digest = self.server.timeline.recorder.digest()
        return replace(self._moment, inputs=tuple(self.inputs), time=self.now, digest=digest)

    def inputs_before(self, time: float, position: int, *, undoes: bool) -> tuple[Input, ...]:
        """Returns the inputs that going back keeps: the earlier ones.

        Only the `position` in the simulation's log tells the inputs of one instant apart. That of an undo lies in the
        input that it takes back."""
        count = bisect_right(self._positions, position) - 1 if undoes else bisect_left(self._positions, position)
        numbered = enumerate(self.inputs)
        return tuple(given for at, given in numbered if at < count or given.time < time)

    def _begin(self, new: Input, write: Callable[[str], None]) -> asyncio.Task[Any]:
        self.inputs.append(new)
        self._positions.append(self.server.timeline.position)
        task = self._spawn(self._carry_out(new, write), 1 + len(self.inputs))
        self._tasks[task] = new.kind
        return task

    def _context(self, number: int) -> Context:
        context = Context()
        context.run(SEATS.set, itertools.count(number * _SEATS_EACH))
        context.run(chance.SOURCE.set, Random(f"{self.seed}/{number}"))
        return context

    def _spawn(self, work: Coroutine[Any, Any, Any], number: int) -> asyncio.Task[Any]:
        task = asyncio.create_task(work, context=self._context(number))
        self._tasks[task] = ""
        task.add_done_callback(self._tasks.pop)
        task.add_done_callback(lambda _: self._hooks.notify())
        return task

    async def _carry_out(self, new: Input, write: Callable[[str], None]) -> Any:
        if new.kind == COMMAND:
            words = prompt.words_of(new.text)
            return await prompt.run_command(words, write) if prompt.is_input(words) else None
        if new.kind == CLICK:
            body = replace(parse(Body, new.body, place=new.name), cluster=NAME, run="")
            return await self.operations.changing[new.name](body) if is_input_click(new.name, body.id) else None
        if new.kind == FILE:
            self.files[new.name] = new.text
            return write_file(new.name, new.text)
        for task, kind in self._tasks.items():
            if kind == COMMAND:
                task.cancel()
        return None

    async def run(self, speed: float) -> None:
        # An input that was typed during the start waits for the time to rest, and would wait for ever once it runs.
        async with self._turn:
            self.pace.run(time.monotonic(), self.now, speed)
            self.server.release()

    async def close(self) -> None:
        for name in self.files:
            Path(name).unlink(missing_ok=True)  # noqa: ASYNC240  (the files are in memory)
        self.server.close()
        self.server.disconnect_all()
        tasks = list(self._tasks)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        with suppress(UsageError, StatusError, OSError):
            await self.operations.rest()
        self.server.timeline.recorder.close_files()
        self.server.simulation.world.close()


def is_input_click(operation: str, verb: str) -> bool:
    return operation in ("strike", "heal", "clients", "choose") or (operation, verb) == ("time", "until")


def write_file(name: str, text: str) -> None:
    (Path.cwd() / name).write_text(text, "utf-8", errors="replace")


def _forget(task: asyncio.Task[Any]) -> None:
    """An input that was refused at first is refused again in its repetition, where no user waits for the answer."""
    if not task.cancelled():
        task.exception()
