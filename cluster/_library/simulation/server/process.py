"""The life of a simulated cluster's process, which serves one timeline after the other.

Going back ends the present timeline, and repeats its inputs from a checkpoint or from the seed. The control socket
stays open meanwhile, so a program that connects waits for the end of the repetition.
"""

from __future__ import annotations

import asyncio
import gc
import json
import os
import socket
import time
from contextlib import suppress
from pathlib import Path
from typing import NoReturn

from cluster._base.config import parse
from cluster._base.durable import never_remake
from cluster._base.errors import UsageError
from cluster._library.simulation.files import INPUTS, OTHER_INPUTS, SETTINGS, Settings
from cluster._library.simulation.server.api_ports import ApiPorts
from cluster._library.simulation.server.checkpoints import INTERVAL, Checkpoints, Order
from cluster._library.simulation.server.control_server import ControlServer, Owner
from cluster._library.simulation.server.pacing import Pace
from cluster._library.simulation.server.timeline import Timeline
from cluster._world.proc.layout import Layout
from cluster._world.proc.supervisor.control_protocol import Message
from cluster._world.proc.supervisor.os_process import many_files, set_process_name

_LEFT = "inputs.left"
"""The name of the log that is being left behind, until the repetition is over."""
_LAST_ANSWERS = 0.005
"""Real seconds in which the last answers leave before the connections end."""
_DOWN: Order = {}


class Process:
    def __init__(self, root: Path, lock: int) -> None:
        self._layout = Layout.of(root)
        self._settings = parse(Settings, json.loads((root / SETTINGS).read_bytes()), place=SETTINGS)
        self._listener = _listen(self._layout.control)
        self._ports = ApiPorts(self._settings)
        self._checkpoints = Checkpoints(root, (lock, self._listener.fileno(), *self._ports.descriptors()))
        self._timeline = Timeline(self._layout, self._settings)
        self._started = time.time()
        self._speed = 1.0
        self._other: Message | None = None
        """The timeline that going back has left: its `end` and `digest`, and the time `since` which it differs."""
        self._order: Order | None = None
        """Why the present server is to end."""
        self._ready = -1
        self._inherited: list[object] = []
        """What a woken checkpoint has of an earlier server. Freeing it would close descriptors that are others' now."""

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
        return {**facts, "checkpoint": self._checkpoints.oldest()}

    def _take_checkpoint(self) -> Order | None:
        if not gc.get_freeze_count():
            gc.freeze()  # a collection would write to every module's objects, and so end their sharing with the copies
        simulation, files = self._timeline.simulation, self._timeline.close_files()
        return simulation.world.keeping_tasks(lambda: self._checkpoints.take(simulation.now, files))

    # ── going back ───────────────────────────────────────────────────────────────────────────────────────────

    def _order_for(self, request: Message) -> Order:
        """Raises UsageError or OSError, and changes nothing then."""
        now = self._timeline.simulation.now
        self._timeline.write_inputs()
        if request["op"] == "back":
            since = float(request["to"])
            if not 0 <= since <= now:
                raise UsageError(f"the cluster's time is {now:.3f} s, so it cannot go back to {since:g} s")
            target = {"source": _LEFT, "until": since, "digest": ""}
        elif self._other is None:
            raise UsageError("there is nothing to redo", remedy="it follows `time back`", status=1)
        else:
            since = self._other["since"]
            target = {"source": OTHER_INPUTS, "until": self._other["end"], "digest": self._other["digest"]}
        return {**target, "other": {"since": since, "end": now, "digest": self._timeline.recorder.digest()}}

    def _leave_timeline(self, order: Order) -> Order:
        """Ends this process if a checkpoint takes over. Else it begins anew from the seed."""
        root = self._layout.root
        self._timeline.remove_files()
        os.replace(root / INPUTS, root / _LEFT)
        if self._checkpoints.hand_over(order["other"]["since"], order):
            os._exit(0)
        self._timeline.simulation.world.close()
        self._timeline = Timeline(self._layout, self._settings)
        gc.unfreeze()
        gc.collect()
        return order

    def _repeat(self, order: Order) -> Order | None:
        """Returns None at its end, or another order in a checkpoint that it has taken on its way."""
        root, timeline, until = self._layout.root, self._timeline, order["until"]
        for _ in timeline.repeat(root / order["source"], until, is_whole=bool(order["digest"])):
            timeline.flush()
            now = timeline.simulation.now
            is_near = now >= until - 2 * INTERVAL
            if is_near and self._checkpoints.is_due(now) and (later := self._take_checkpoint()) is not None:
                return later
        if order["digest"] not in ("", timeline.recorder.digest()) and timeline.differs_since is None:
            timeline.differs_since = until
        os.replace(root / _LEFT, root / OTHER_INPUTS)
        self._other, self._speed = order["other"], order["speed"]
        for number in list(timeline.simulation.programs):
            timeline.submit(number, {"op": "closed", "cut_off": True})
        timeline.flush()
        return None


def _listen(path: Path) -> socket.socket:
    listener, mask = socket.socket(socket.AF_UNIX), os.umask(0o177)
    try:
        listener.bind(str(path))
    finally:
        os.umask(mask)
    listener.listen(256)
    return listener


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
