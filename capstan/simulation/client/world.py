"""The `World` of a simulated cluster that another process runs."""

import itertools
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from operator import itemgetter
from pathlib import Path
from random import Random
from typing import Any

from capstan.output.notices import notice
from capstan.simulation.client.bus import NoStreams, RemoteBus, RemoteClock
from capstan.simulation.client.clock import on_clock, present_clock
from capstan.simulation.client.disk import RemoteDisk
from capstan.simulation.client.link import CALL, Call, Link, open_call
from capstan.simulation.client.user_requests import USER_HOSTS, UserRequests
from capstan.simulation.files import NEEDS_PROCESSES, seconds_text
from cluster.base.errors import UsageError
from cluster.base.program import cluster_command
from cluster.faults.held.owners import origin
from cluster.journal.records import Record
from cluster.proc import disk_swap
from cluster.proc.remote_world import RemoteWorld
from cluster.proc.remove_tree import remove_tree
from cluster.supervisor.control_protocol import MAX_CONTROL, Message
from cluster.world.host import Address, Disk, Envelope, Host, Refusal

_MOST_DISK_BYTES = MAX_CONTROL - (1 << 20)
"""A new disk is one input of the simulation, and has to fit into one message with the names of its files."""


class SimulatedWorld(RemoteWorld):
    """A world that sends the supervisor's operations to the simulation. Its tasks must be `in_cluster_time`."""

    traces_inputs = True

    def __init__(self, directory: Path | str) -> None:
        super().__init__(directory)
        self.link = Link(self.layout, self._take)
        self.on_halt: Callable[[], None] = self._mention_halt
        """Is called when another command has stopped the time that this program was moving."""
        self._latest_call = Call(0.0, is_open=False)
        self._requests: dict[Address, UserRequests] = {}
        self._facts: Mapping[str, Any] = {}
        self._buses: dict[Address, RemoteBus] = {}
        self._names = itertools.count()

    @classmethod
    async def connect(cls, directory: Path | str) -> SimulatedWorld:
        """Raises UsageError if it is not up. While the cluster goes back, this waits."""
        world = cls(directory)
        try:
            world._facts = await world.link.open()
            world.time_origin = world._facts["epoch"]
        except BaseException:
            world.link.close()
            raise
        return world

    async def close(self) -> None:
        """Closes the connection, which ends this world's hosts."""
        self._buses.clear()
        self.link.close()

    async def call(self, op: str, **fields: Any) -> Any:
        return await self.link.call(op, **(fields | dict(origin())))

    def is_connected(self) -> bool:
        return not self.link.is_lost

    def has_lost_supervisor(self) -> bool:
        return self.link.is_lost

    def unique(self, name: str) -> Address:
        """The name does not depend on the process, so the same commands leave the same journal."""
        return f"{name}-{self._facts['seat']}-{next(self._names)}"

    # ── disks ────────────────────────────────────────────────────────────────────────────────────────────────

    def disk_of(self, name: Address) -> Disk:
        return RemoteDisk(self.layout, name)

    async def replace_disks(
        self, names: Sequence[Address], files: Mapping[str, bytes], beside: Mapping[str, bytes]
    ) -> str:
        """The simulation has its disks in memory, so the old ones are copied into the folder first."""
        if sum(map(len, files.values())) > _MOST_DISK_BYTES:
            text = f"a simulated cluster cannot be given more than {_MOST_DISK_BYTES >> 20} MB of data"
            raise UsageError(text, remedy=NEEDS_PROCESSES, status=1)
        old = dict(beside)
        for name in names:
            disk = self.disk_of(name)
            old |= {f"{name}/{file}": disk.read(file) for file in disk.names()}
        kept = disk_swap.keep(disk_swap.stage(self.layout.root, {}, old))
        try:
            await self.call("replace-disks", names=list(names), files=dict(files))
        except UsageError:
            if self.is_connected():  # or else it may have been carried out
                remove_tree(kept)
            raise
        return str(kept)

    # ── time ─────────────────────────────────────────────────────────────────────────────────────────────────

    @contextmanager
    def in_cluster_time(self, *, drives: bool = True) -> Iterator[None]:
        """A block that `drives` is one command for `time back`, unless it is a part of another such block."""
        with on_clock(self.link), self.link.driving(int(drives)):
            call = self._latest_call = Call(self.link.now(), is_open=drives)
            if outer := open_call():
                call.id, call.is_open = outer.id, True
            before = CALL.get()
            CALL.set(call)
            try:
                yield
            finally:
                for requests in self._requests.values():
                    requests.note_unanswered(call)
                call.is_open = False
                CALL.set(before)

    def _call(self) -> Call:
        return open_call() or self._latest_call

    def _mention_halt(self) -> None:
        command = cluster_command(self.layout.root, "time", "run")
        notice(f"note: another command has stopped the time, so this one waits; `{command}` lets it go on")

    @contextmanager
    def following(self) -> Iterator[None]:
        with self.link.driving(-1):
            yield

    def time(self) -> float:
        return self.link.now() if present_clock() is self.link else self.link.peek()

    def describe_stop(self, began: float) -> str:
        """Says that the cluster is stopped, and how far it has moved since that time. Returns "" if it runs."""
        now = self.link.peek()
        if not self.link.is_stopped or self.link.is_lost:
            return ""
        span = f"{now - began:.1f} s" if now - began >= 1 else f"{1000 * (now - began):.1f} ms"
        moved = f"has moved by {span}, and " if now > began else ""
        return f"the cluster's time {moved}is stopped at {seconds_text(now)}"

    async def journal(self) -> Sequence[Record]:
        """Returns the records in the order of their times, as any simulated run has them."""
        return sorted(await super().journal(), key=itemgetter(0))

    # ── hosts of this program ────────────────────────────────────────────────────────────────────────────────

    async def join(self, name: Address, machine: str) -> Host:
        boot = (await self.call("join", name=name, machine=machine))["boot"]
        if name.startswith(USER_HOSTS):
            self._requests[name] = UserRequests(self.link, self._call)
        bus = self._buses[name] = RemoteBus(self.link, name, boot, self._requests.get(name))
        clock, rng = RemoteClock(self.link, self.time_origin), Random(f"{self._facts['seed']}/{name}/{boot}")
        return Host(
            name, machine, boot, clock, rng, bus, RemoteDisk(self.layout, name), NoStreams(), bus.note, ports=bus
        )

    async def leave(self, name: Address) -> None:
        if self._buses.pop(name, None) is None:
            raise UsageError(f"no host {name!r} has joined from here")
        if not self.link.is_lost:
            await self.call("leave", name=name)

    def _take(self, message: Message) -> None:
        if "deliver" in message:
            envelope = Envelope(*message["deliver"])
            if bus := self._buses.get(envelope.dst):
                bus.deliver(envelope)
        elif "refusal" in message and (bus := self._buses.get(message["host"])):
            bus.refused(Refusal(*message["refusal"]))
        elif "halted" in message:
            self.on_halt()

    # ── what the log of inputs is to keep ────────────────────────────────────────────────────────────────────

    def note_fault(self, event: str, data: Mapping[str, Any]) -> None:
        self.link.send({"op": "note-fault", "event": event, "data": dict(data)})

    def note_action(self, action: Mapping[str, Any]) -> None:
        """Takes the fields of `actions.Action`, apart from `began`."""
        self.link.send({"op": "action", "action": {**action, "began": self._call().began_acting(action["since"])}})

    def note_spec(self, data: bytes) -> None:
        """Takes the new content of the cluster's file, which going back has to restore."""
        self.link.send({"op": "spec", "data": data})
