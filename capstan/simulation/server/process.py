"""The life of a simulated cluster's process, which serves one timeline after the other.

Going back ends the present timeline, and repeats its inputs from a checkpoint or from the seed. The control socket
stays open meanwhile, so a program that connects waits for the end of the repetition, whose progress is in a file.

A repetition that is interrupted ends where it is. The other outcome is then the one that `redo` can complete: that
which `back` has left, or that which `redo` was on its way to.
"""

import asyncio
import gc
import json
import os
import socket
import time
from contextlib import suppress
from pathlib import Path
from typing import NoReturn

from capstan.simulation import progress
from capstan.simulation.commands import Cut
from capstan.simulation.files import INPUTS, OTHER_INPUTS, SETTINGS, Settings
from capstan.simulation.server import own_code
from capstan.simulation.server.api_ports import ApiPorts
from capstan.simulation.server.checkpoints import INTERVAL, Checkpoints, Order
from capstan.simulation.server.control_server import ControlServer, Owner
from capstan.simulation.server.copies import Copies, listen
from capstan.simulation.server.pacing import Pace
from capstan.simulation.server.timeline import Timeline
from cluster.base.errors import UsageError
from cluster.base.files.durable import never_remake
from cluster.config.spec import parse
from cluster.proc.layout import Layout
from cluster.supervisor.control_protocol import Message
from cluster.supervisor.os_process import many_files, set_process_name

_LEFT = "inputs.left"
"""The name of the log that is being left behind, until the repetition is over."""
_LAST_ANSWERS = 0.005
"""Real seconds in which the last answers leave before the connections end."""
_TOKENS_KEPT = 16
"""Two requests to go back may come at once, and both connections end. The token tells which one was carried out."""
_DOWN: Order = {}


class Process:
    def __init__(self, root: Path, lock: int) -> None:
        self._layout = Layout.of(root)
        self._settings = parse(Settings, json.loads((root / SETTINGS).read_bytes()), place=SETTINGS)
        progress.create(root)
        self._listener = listen(self._layout.control)
        self._ports = ApiPorts(self._settings)
        self._copies = Copies(self._layout)
        kept_open = (lock, self._listener.fileno(), *self._ports.descriptors(), *self._copies.descriptors())
        self._checkpoints = Checkpoints(root, kept_open)
        self._timeline = self._new_timeline()
        self._started = time.time()
        self._speed = 1.0
        self._other: Message | None = None
        """The timeline that going back has left. It differs `since` a time and a `position` in the log, has its `end`
        after so many `inputs` with a `digest`, and has `loaded` these versions of the user's files."""
        self._repetition: Message = {}
        """What the user has to know of the latest repetition."""
        self._order: Order | None = None
        """Why the present server is to end."""
        self._ready = -1
        self._inherited: list[object] = []
        """What a woken checkpoint has of an earlier server. Freeing it would close descriptors that are others' now."""

    def _new_timeline(self) -> Timeline:
        timeline = Timeline(self._layout, self._settings)
        if not self._settings.plays:
            timeline.before_burst = lambda: self._copies.take(timeline.simulation, timeline.bursts.all)
        return timeline

    def run(self, ready: int) -> NoReturn:
        self._ready = ready
        set_process_name("simulator")
        never_remake(self._layout.root)
        many_files()
        gc.disable()  # the simulated world collects garbage itself, when that cannot change the run
        order = None
        while True:
            order = self._serve() if order is None else self._repeat(order)

    # ── serving ──────────────────────────────────────────────────────────────────────────────────────────────

    def _serve(self) -> Order:
        """Returns the order for a repetition, with the timeline from which that begins."""
        loop, self._order = asyncio.new_event_loop(), None
        server, listening = loop.run_until_complete(self._open())
        while self._order is None:
            loop.run_forever()
            if self._order is None and (order := self._take_checkpoint()) is not None:
                server.close()
                self._inherited += [server, listening, loop, asyncio.all_tasks(loop)]
                return order
        order = {**self._order, "speed": server.pace.speed}
        loop.run_until_complete(_shut(server, listening))
        loop.close()
        _end_connections()
        if self._order is _DOWN:
            self._layout.clear_own()
            os._exit(0)
        return self._leave_timeline(order)

    async def _open(self) -> tuple[ControlServer, asyncio.Server]:
        loop = asyncio.get_running_loop()

        def end(order: Order) -> None:
            server.close()
            self._order = order
            loop.stop()

        def stop_for_checkpoint() -> None:
            if self._checkpoints.is_due(self._timeline.simulation.now):
                loop.stop()

        owner = Owner(
            self._facts, lambda request: end(self._order_for(request)), lambda: end(_DOWN), stop_for_checkpoint
        )
        server = ControlServer(self._layout, self._timeline, Pace(self._speed), owner)
        self._ports.serve(server)
        # Since Python 3.13, closing a server of `create_unix_server` would remove the socket's file.
        listening = await loop.create_server(server.accept, sock=self._listener.dup(), backlog=256)
        if self._ready >= 0:
            os.write(self._ready, b"up")
            os.close(self._ready)
            self._ready = -1
        return server, listening

    def _facts(self) -> Message:
        facts = {"seed": self._settings.seed, "started": self._started, "other": self._other}
        return {**facts, **self._repetition, "checkpoint": self._checkpoints.oldest()}

    def _take_checkpoint(self) -> Order | None:
        if not gc.get_freeze_count():
            gc.freeze()  # a collection would write to every module's objects, and so end their sharing with the copies
        simulation, files = self._timeline.simulation, self._timeline.close_files()
        return simulation.world.keeping_tasks(lambda: self._checkpoints.take(simulation.now, files))

    # ── going back ───────────────────────────────────────────────────────────────────────────────────────────

    def _order_for(self, request: Message) -> Order:
        """Raises UsageError or OSError, and changes nothing then."""
        timeline, now = self._timeline, self._timeline.simulation.now
        timeline.write_inputs()
        digest = timeline.recorder.digest()
        present: Message = {"end": now, "inputs": timeline.position, "digest": digest, "loaded": timeline.loaded}
        if request["op"] == "back":
            since, position = float(request["to"]), int(request["position"])
            if not 0 <= since <= now:
                raise UsageError(f"the cluster's time is {now:.3f} s, so it cannot go back to {since:g} s")
            source, goal = _LEFT, {**present, "end": since, "inputs": position, "digest": ""}
        elif self._other is None:
            raise UsageError("there is nothing to redo", remedy="it follows `time back`", status=1)
        else:
            since, position = self._other["since"], self._other["position"]
            source, goal = OTHER_INPUTS, self._other
        progress.begin_repetition(self._layout.root, goal["end"])
        other = {**present, "since": since, "position": position}
        tokens = [*self._repetition.get("carried_out", ()), request.get("token")][-_TOKENS_KEPT:]
        return {"source": source, "goal": goal, "other": other, "carried_out": tokens}

    def _leave_timeline(self, order: Order) -> Order:
        """Ends this process if a checkpoint takes over. Else it begins anew from the seed."""
        root = self._layout.root
        self._timeline.remove_files()
        self._copies.keep_only(each for each in self._timeline.bursts.all if each.position < order["other"]["position"])
        os.replace(root / INPUTS, root / _LEFT)
        if self._checkpoints.hand_over(order["other"]["since"], order):
            os._exit(0)
        self._timeline.simulation.world.close()
        self._timeline = self._new_timeline()
        gc.unfreeze()
        gc.collect()
        return order

    def _repeat(self, order: Order) -> Order | None:
        """Returns None at its end, or another order in a checkpoint that it has taken on its way."""
        root, timeline, goal = self._layout.root, self._timeline, order["goal"]
        until, began, look_at = goal["end"], timeline.simulation.now, 0.0
        for _ in timeline.repeat(root / order["source"], Cut(goal["inputs"], until)):
            timeline.flush()
            now = timeline.simulation.now
            if time.monotonic() >= look_at and now < until:
                look_at = time.monotonic() + progress.LOOK_EVERY
                progress.report_repetition(root, progress.Repetition(began, now, until))
                if progress.is_interrupted(root):
                    self._end_repetition(order, is_interrupted=True)
                    return None
            is_near = now >= until - 2 * INTERVAL
            if is_near and self._checkpoints.is_due(now) and (later := self._take_checkpoint()) is not None:
                return later
        if goal["digest"] not in ("", timeline.recorder.digest()) and timeline.differs_since is None:
            timeline.differs_since = until
        self._end_repetition(order, is_interrupted=False)
        return None

    def _end_repetition(self, order: Order, *, is_interrupted: bool) -> None:
        root, timeline, goal = self._layout.root, self._timeline, order["goal"]
        reached = Cut(timeline.position, timeline.simulation.now)
        original = [own_code.Loaded(*each) for each in goal["loaded"]]
        changes = own_code.changes(original, timeline.loaded, reached.position)
        short_of = goal["end"] if is_interrupted else None
        self._repetition = {**changes._asdict(), "short_of": short_of, "carried_out": order["carried_out"]}
        self._copies.keep_only(timeline.bursts.all)  # one that was interrupted has not reached them all
        timeline.cut_off(root / order["source"])
        if is_interrupted and order["source"] == OTHER_INPUTS:
            (root / _LEFT).unlink()
            self._other = {**goal, "since": reached.time, "position": reached.position}
        else:
            os.replace(root / _LEFT, root / OTHER_INPUTS)
            parting = {"since": reached.time, "position": reached.position} if is_interrupted else {}
            self._other = {**order["other"], **parting}
        self._speed = order["speed"]
        timeline.flush()
        progress.report_repetition(root, None)


async def _shut(server: ControlServer, listening: asyncio.Server) -> None:
    listening.close()
    server.disconnect_all()
    await asyncio.sleep(_LAST_ANSWERS)
    while tasks := asyncio.all_tasks() - {asyncio.current_task()}:
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks, timeout=_LAST_ANSWERS)


def _end_connections() -> None:
    """asyncio hands a connection to its server some turns after accepting it, so no server has closed the latest."""
    for name in os.listdir("/dev/fd"):
        with suppress(OSError):
            connection = socket.socket(fileno=int(name))
            try:
                connection.getpeername()  # it fails for a listener, which is to stay
                connection.shutdown(socket.SHUT_RDWR)
            finally:
                connection.detach()  # its owner closes the descriptor
