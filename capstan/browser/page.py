"""Stands where the live page's server would: it answers requests, and sends the state whenever that has changed.

Besides those of `ui/operations.py`, it has the operations `open`, `recover`, `lesson`, `type`, `interrupt`, `file`,
`link` and `link-to-verify`. Going back starts a new `Player`, which repeats the inputs from the seed. Replays would
hold up the cluster, so `verify` goes to a second worker, which has opened a link to the present (static.js).
"""

import asyncio
import gc
import math
import sys
import time
from collections.abc import Awaitable, Callable, Mapping
from contextvars import Context
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from capstan.browser import moments, prompt
from capstan.browser.moments import CLICK, COMMAND, FILE, INTERRUPT, Input, Moment
from capstan.browser.player import NAME, Hooks, Player, is_input_click, write_file
from capstan.connection.running_cluster import RunningCluster
from capstan.scenario.parse_context import SHIPPED
from capstan.simulation.control import TimeControl
from capstan.simulation.server.in_process import SEATS
from capstan.ui.operations import Body
from capstan.ui.stream import send_changes
from capstan.ui.view.history import State, encode
from cluster.base.errors import StatusError, UsageError
from cluster.base.program import called_as
from cluster.config.spec import parse
from cluster.supervisor.control_protocol import Message, call_blocking
from cluster.world.in_process import IN_PROCESS

_READING = ("moment", "follow", "why", "manifest", "log")
_TRANSCRIPT = 40_000
"""Letters of the prompt's output that are kept."""
_PROGRESS = 0.2
_GARBAGE_OF_A_START, _MOST_GARBAGE = 3.0, 30.0
"""Earlier clusters are collected once they have run for so many seconds in all. It takes longer than an early undo."""


@dataclass(frozen=True, slots=True)
class _Other:
    """The outcome that was left behind. It has parted from the present one at the time `since`, and at that `position`
    in the simulation's log."""

    since: float
    position: int
    end: Moment

    def facts(self) -> Message:
        return {"since": self.since, "position": self.position, "end": self.end.time, "digest": self.end.digest}


def _checked_files(files: Mapping[str, Any]) -> dict[str, str]:
    for name in files:
        moments.check_file_name(name)
    return {name: str(text) for name, text in list(files.items())[-moments.MOST_FILES :]}


class Page:
    """Make it on a `WorkerLoop`, whose `is_idle` it gets, and in a folder of its own."""

    def __init__(self, release: str, is_idle: Callable[[], bool], send: Callable[[str], None]) -> None:
        self._release = release
        self._changed, self._is_open = asyncio.Event(), asyncio.Event()
        self._hooks = Hooks(self._changed.set, self._write, is_idle, self._facts, self._go_back)
        self._player: Player | None = None
        self._starting = asyncio.Lock()
        self._started = 0.0
        self._garbage = 0.0
        self._other: _Other | None = None
        self._transcript = ""
        self._warning = ""
        self._is_stepping = False
        self._tasks: set[asyncio.Task[Any]] = set()
        self._own: Mapping[str, Callable[[Body], Awaitable[Any]]] = {
            "open": self._open,
            "recover": self._recover,
            "lesson": self._begin_lesson,
            "type": self._type,
            "interrupt": lambda body: self.player.submit(Input(0.0, INTERRUPT)),
            "file": self._save_file,
            "link": self._link,
            "link-to-verify": self._link_to_verify,
            "verify": self._verify,
            "choose": self._choose,
        }

        async def send_text(text: str) -> None:
            send(text)

        called_as("capstan", only_here=True)
        if not Path(SHIPPED.name).exists():  # the manual's commands name files there
            Path(SHIPPED.name).symlink_to(SHIPPED)
        self._spawn(send_changes(self._state, self._changed, send_text))

    def _spawn(self, work: Any) -> asyncio.Task[Any]:
        self._tasks.add(task := asyncio.create_task(work, context=Context()))
        task.add_done_callback(self._tasks.discard)
        return task

    async def close(self) -> None:
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        if self._player is not None:
            await self._player.close()

    @property
    def player(self) -> Player:
        if self._player is None:
            raise UsageError("no cluster has started", remedy="choose a lesson, or type `up`")
        return self._player

    # ── what the page shows ──────────────────────────────────────────────────────────────────────────────────

    def _write(self, text: str) -> None:
        self._transcript = (self._transcript + text)[-_TRANSCRIPT:]
        self._changed.set()

    def _state(self) -> State:
        own: dict[str, Any] = {"page": {"cluster": NAME, "member": "", "readOnly": False, "static": True}}
        own |= {"transcript": self._transcript, "warning": self._warning}
        if (player := self._player) is None:
            return {key: encode(value) for key, value in own.items()}
        own |= {"files": player.files, "busy": player.runs_command, "mistakes": player.mistakes()}
        if player.repeats_until is not None:
            own["repeating"] = {"now": player.now, "until": player.repeats_until}
        if player.lesson_name:
            own["lesson"] = player.lesson_name
        return player.operations.state(player.operations.live(NAME)) | {k: encode(v) for k, v in own.items()}

    # ── requests ─────────────────────────────────────────────────────────────────────────────────────────────

    async def answer(self, operation: str, data: Mapping[str, Any]) -> bytes:
        """Returns {result} or {error}, as JSON."""
        try:
            return encode({"result": await self._operate(operation, data)})
        except (UsageError, StatusError, OSError) as error:
            return encode({"error": str(error) or "no answer in time"})

    async def _operate(self, operation: str, data: Mapping[str, Any]) -> Any:
        body = replace(parse(Body, data, place="request"), cluster=NAME, run="")
        if operation not in ("open", "lesson") and self._started:
            await self._is_open.wait()
        if operation in self._own:
            return await self._own[operation](body)
        if is_input_click(operation, body.id):
            given = {key: value for key, value in data.items() if value and key != "cluster"}
            return await self.player.submit(Input(0.0, CLICK, operation, body=given))
        if (operation, body.id) == ("time", "save"):
            return await self._save_scenario()
        if operation == "time":
            return await self.player.operations.changing[operation](body)
        if operation == "log" and body.id.startswith("Pod/"):
            raise UsageError("here, the prompt shows a pod's log", remedy=f"type `logs {body.id.rpartition('/')[2]}`")
        if operation not in _READING:
            raise UsageError("this needs an installed Capstan, and a browser cannot do it")
        return await self.player.operations.reading[operation](body)

    async def _choose(self, body: Body) -> dict[str, str]:
        """The hosts' reaction is no part of the input, since a link may end before it is over."""
        result: dict[str, str] = await self.player.submit(Input(0.0, CLICK, "choose", body={"text": body.text}))
        await self.player.operations.changing["time"](Body(cluster=NAME, id="react"))
        return result

    async def _save_scenario(self) -> dict[str, Any]:
        async with RunningCluster.at(self.player.layout.root, observer=True, time="real") as running:
            text = await TimeControl(running).scenario("my-scenario")
        download = {"name": "my-scenario.yaml", "text": text}
        return {"text": "saved", "command": "capstan run my-scenario.yaml", "download": download}

    async def _open(self, body: Body) -> dict[str, Any]:
        """Opens the link in `text`, or else a new cluster. Code runs only if the reader has agreed (`on`).

        A new cluster gets the files in `entry`, which the browser has kept. It runs none of them."""
        moment = moments.read_link(body.text) if body.text else Moment(files=_checked_files(body.entry))
        if body.text and moment.code() and not body.on:
            return {"code": moment.code()}
        await self._start_anew(moment, shows_commands=True)
        if not body.text:
            await self.player.run(1.0)
        if body.text and moment.release != self._release:
            self._warning = f"This link is from another release ({moment.release:.40}), so it may play differently."
        if body.text and (await self.player.moment()).digest != moment.digest:
            self._warning += " It has not led to the same state as for its author."
        self._changed.set()
        return {"lesson": moment.lesson, "files": dict(moment.all_files())} if body.text else {}

    async def _recover(self, body: Body) -> None:
        """Opens a new cluster with the transcript (`text`) and the files (`entry`) of a worker that was given up."""
        files = _checked_files(body.entry)
        self._write(body.text)
        await self._start_anew(Moment(files=files))
        await self.player.run(1.0)

    async def _begin_lesson(self, body: Body) -> None:
        await self._start_anew(Moment(files=self._files(), lesson=body.id))

    def _files(self) -> dict[str, str]:
        return dict(self._player.files) if self._player else {}

    async def _type(self, body: Body) -> dict[str, int]:
        self._write(f"$ {body.text[: prompt.MOST_LETTERS]}\n")
        try:
            return {"status": await self._carry_out(body.text)}
        except UsageError as error:
            self._write(f"error: {error}\n")
            return {"status": error.status}

    async def _carry_out(self, line: str) -> int:
        words = prompt.words_of(line)
        if words[:1] == ["down"]:
            self._write("This page always has a cluster. `up` replaces it by a new one.\n")
            return 0
        if words == ["version"]:  # the command would compute it from source files, which the site does not have
            self._write(f"capstan {self._release}, Python {sys.version.split()[0]}, in a browser\n")
            return 0
        if words[:1] == ["up"] and not {"-h", "--help"} & {*words}:
            return await self._up(words[1:])
        if self._is_stepping and words[:2] != ["time", "stop"]:
            raise UsageError("`time step` still runs", remedy="wait for it, or type `time stop`")
        if words[:2] == ["time", "choose"] and words[2:] and not any(word.startswith("-") for word in words):
            self._write(f"{(await self._choose(Body(text=' '.join(words[2:]))))['text']}\n")
            return 0
        if words[:2] == ["time", "choose"] and not {"-h", "--help"} & {*words}:
            raise UsageError("here it takes a choice and no options", remedy="such as `time choose kill: store-0`")
        if words[:2] == ["time", "step"]:
            return await self._step(words)
        if not prompt.is_input(words):
            return await self._spawn(prompt.run_command(words, self._write)) if words else 0
        if self.player.runs_command:
            raise UsageError("another command still runs", remedy="wait for it, or press Interrupt")
        status = await self.player.submit(Input(0.0, COMMAND, text=line))
        return 130 if status is None else int(status)

    async def _up(self, options: list[str]) -> int:
        await self._start_anew(Moment(tuple(options), self._files()))
        player = self.player
        await player.run(1.0)
        if player.boot_error is None:
            self._write(f"cluster {NAME!r} is up: simulated with seed {player.seed}\n")
            return 0
        # The boot's own error sends its reader to `doctor`, which a browser lacks.
        for problem in player.mistakes() or [str(player.boot_error)]:
            self._write(f"error: {problem}\n")
        return player.boot_error.status

    async def _step(self, words: list[str]) -> int:
        self._is_stepping = True
        try:
            status: int = await self._spawn(prompt.run_command(words, self._write))
        finally:
            self._is_stepping = False
        return status

    async def _save_file(self, body: Body) -> dict[str, str]:
        moments.check_file_name(body.name)
        if len({*self.player.files, body.name}) > moments.MOST_FILES:
            raise UsageError(f"a page keeps {moments.MOST_FILES} files", remedy="reuse the name of one")
        await self.player.submit(Input(0.0, FILE, body.name, body.text))
        return {"text": f"saved {body.name}"}

    async def _link(self, body: Body) -> dict[str, str]:
        moment = await self.player.moment()
        named = " ".join([*moment.up, *(each.text for each in moment.inputs if each.kind == COMMAND)])
        used = {name: text for name, text in moment.files.items() if name in named or ".py" in named}
        return {"link": moments.link_of(replace(moment, files=used, release=self._release))}

    async def _link_to_verify(self, body: Body) -> dict[str, str]:
        """A cluster that cannot be replayed is refused here, before a second Python is loaded for it."""
        call_blocking(self.player.layout.control, "trace")
        return await self._link(body)

    async def _verify(self, body: Body) -> dict[str, Any]:
        from capstan.ui.verifying import verify_in_this_process  # few readers need its imports

        if self._warning:
            raise UsageError("the inputs have led to another state this time, so replays would prove nothing")
        return verify_in_this_process(NAME, body.id, body.at)

    # ── starting, and going back ─────────────────────────────────────────────────────────────────────────────

    async def _start_anew(self, moment: Moment, *, shows_commands: bool = False) -> None:
        """Raises UsageError. If the options are wrong, the present cluster goes on."""
        async with self._starting:
            for name, text in moment.files.items():
                write_file(name, text)
            player = Player(moment, self._hooks)
            self._other, self._warning, self._started = None, "", time.time()
            await self._spawn(self._replace_by(player, moment, shows_commands=shows_commands))

    async def _replace_by(self, player: Player, moment: Moment, *, shows_commands: bool = False) -> None:
        self._is_open.clear()
        earlier, self._player = self._player, None
        if earlier is not None:
            self._garbage += earlier.now + _GARBAGE_OF_A_START
            await earlier.close()
            del earlier
        if self._garbage > _MOST_GARBAGE:
            self._garbage = 0.0
            gc.collect()
        player.open()
        self._player = player
        IN_PROCESS[player.layout.control] = self
        repeating = self._spawn(player.repeat(shows_commands=shows_commands))
        try:
            while not (await asyncio.wait([repeating], timeout=_PROGRESS))[0]:
                self._changed.set()
            repeating.result()
        finally:
            player.repeats_until = None
            self._is_open.set()
            self._changed.set()

    def _facts(self) -> Message:
        other = self._other and self._other.facts()
        return {"seed": self.player.seed, "started": self._started, "other": other, "checkpoint": None}

    def _go_back(self, request: Message) -> None:
        player, present = self.player, self.player.present()
        if request["op"] == "back":
            since = max(float(request["to"]), player.began)
            position = int(request["position"])
            kept = player.inputs_before(since, position, undoes=request["undoes"])
            target = replace(present, inputs=kept, time=since)
        elif self._other is None:
            raise UsageError("there is nothing to redo", remedy="it follows `time back`", status=1)
        else:
            since, position, target = self._other.since, self._other.position, self._other.end
        self._other = _Other(since, position, present)
        self._is_open.clear()
        self._spawn(self._repeat(target.with_files(player.files), player.pace.speed))

    async def _repeat(self, moment: Moment, speed: float) -> None:
        async with self._starting:
            await self._replace_by(Player(moment, self._hooks), moment)
            self.player.pace.speed = speed if speed < math.inf else 1.0

    # ── the cluster's control socket ─────────────────────────────────────────────────────────────────────────

    async def connect(self, protocol: asyncio.Protocol) -> None:
        """Only the inputs reach a cluster that is being repeated."""
        if SEATS.get() is None:
            await self._is_open.wait()
        self.player.server.attach(protocol)

    def call(self, request: Mapping[str, Any]) -> Message:
        return self.player.server.call(request)
