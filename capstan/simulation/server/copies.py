"""Sleeping copies of the simulation's process, each from just before a burst of changes, for `why --verify`.

A replay without a change then repeats only the time since that change. A copy listens on a socket of its own. For each
order it forks again, so it stays as it was, and its child writes no file of the cluster. All copies end when the last
process that could serve the cluster has ended, because that closes the pipe which they watch.
"""

import gc
import os
import select
import signal
import socket
from collections.abc import Iterable
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from typing import NoReturn

from capstan.simulation.bursts import Burst, copy_socket
from capstan.simulation.server.simulation import Simulation
from cluster.proc.layout import Layout
from cluster.proc.platform import can_fork_safely
from cluster.proc.syscalls import close_all_but
from cluster.supervisor.control_protocol import FrameReader, Message, encode_frame, error_body

_REPLAYS = "capstan.why.replay.in_simulation"
KEPT = 4
"""A copy takes memory as the cluster goes on and changes the pages that they share."""


class Copies:
    def __init__(self, layout: Layout) -> None:
        self._layout = layout
        self._watched, self._held = os.pipe()
        self._pids: dict[Path, int] = {}

    def descriptors(self) -> tuple[int, int]:
        """Returns those that a checkpoint has to keep open."""
        return self._watched, self._held

    def take(self, simulation: Simulation, bursts: list[Burst]) -> None:
        """Makes a copy for the last burst, which is about to begin. Without it a replay is slower, and nothing else."""
        if not can_fork_safely():
            return
        if not gc.get_freeze_count():
            gc.freeze()  # a collection would write to every module's objects, and so end their sharing
        path = copy_socket(self._layout, bursts[-1])
        with suppress(OSError), listen(path) as listener:
            self._pids[path] = pid = simulation.world.keeping_tasks(os.fork)
            if pid == 0:
                self._sleep(listener, simulation, bursts[-1])
        kept = [burst for burst in bursts if copy_socket(self._layout, burst).exists()]
        if len(kept) > KEPT:
            self._end(copy_socket(self._layout, _least_useful(kept)))

    def keep_only(self, bursts: Iterable[Burst]) -> None:
        """Ends the other copies, which belong to a time that the cluster has left behind."""
        kept = {copy_socket(self._layout, burst) for burst in bursts}
        for path in set(self._layout.copy_sockets()) - kept:
            self._end(path)

    def _end(self, path: Path) -> None:
        """A copy may be the child of a process that has handed the cluster over."""
        with suppress(OSError), socket.socket(socket.AF_UNIX) as connection:
            connection.connect(str(path))
            connection.sendall(encode_frame({"op": "end"}))
            if path in self._pids:
                os.waitpid(self._pids.pop(path), 0)
        path.unlink(missing_ok=True)

    def _sleep(self, listener: socket.socket, simulation: Simulation, burst: Burst) -> NoReturn:
        try:
            close_all_but({listener.fileno(), self._watched})
            signal.signal(signal.SIGCHLD, signal.SIG_IGN)
            while self._watched not in select.select([listener.fileno(), self._watched], [], [])[0]:
                with listener.accept()[0] as connection:
                    order = _read(connection)
                    if order.get("op") == "end":
                        break
                    import_module(_REPLAYS)  # once for all replays, and only if there is one
                    if order and simulation.world.keeping_tasks(os.fork) == 0:
                        listener.close()
                        self._replay(connection, order, simulation, burst)
                        break
        finally:
            os._exit(0)

    def _replay(self, connection: socket.socket, order: Message, simulation: Simulation, burst: Burst) -> None:
        from capstan.why.replay.in_simulation import reasons_until, replay_in

        def end_without_reader() -> None:
            if select.select([connection.fileno(), self._watched], [], [], 0)[0]:
                os._exit(0)

        try:
            past = reasons_until(simulation, self._layout)
            answer = {"ok": replay_in(simulation, self._layout, burst.position, past, order, end_without_reader)}
        except Exception as error:  # its reader then makes the replay itself, and shows what fails
            answer = {"error": dict(error_body(error))}
        connection.sendall(encode_frame({"req": order["req"], **answer}))


def _least_useful(kept: list[Burst]) -> Burst:
    """Returns the copy without which a replay would be slower by the smallest factor. The latest one stays."""
    now, times = kept[-1].time + 1.0, [0.0, *(burst.time for burst in kept)]
    factors = [(now - earlier) / (now - burst.time) for earlier, burst in zip(times, kept[:-1], strict=False)]
    return kept[factors.index(min(factors))]


def _read(connection: socket.socket) -> Message:
    """Returns an empty order if the connection ends first."""
    reader = FrameReader()
    while data := connection.recv(1 << 20):
        for message in reader.feed(data):
            return message
    return {}


def listen(path: Path) -> socket.socket:
    """Returns a listening socket that only this account can reach."""
    listener, mask = socket.socket(socket.AF_UNIX), os.umask(0o177)
    try:
        listener.bind(str(path))
    except OSError:
        listener.close()
        raise
    finally:
        os.umask(mask)
    listener.listen(256)
    return listener
