"""The containers of one node as its runtime knows them, from the fork server's list and events and from their files."""

import asyncio
import signal
from collections.abc import Callable
from dataclasses import replace

from cluster.proc.leftovers import discard_layer
from cluster.supervisor.containers.protocol import ContainerUse, Exit, ForgetRequest, ListedContainer
from nodes.runtime.container_files import ContainerFiles
from nodes.runtime.exits import keep_exit, kept_exits
from nodes.runtime.interface import Container, ContainerKey, OnExit, RuntimeFailure, lost
from nodes.runtime.runtime_client import Message, RuntimeClient


class ContainerTable:
    """Follows containers from their start until they are forgotten. `message_of` explains one that has ended."""

    def __init__(self, client: RuntimeClient, files: ContainerFiles, message_of: Callable[[Container], str]) -> None:
        self.on_exit: OnExit | None = None
        self._client = client
        self._files = files
        self._message_of = message_of
        self._containers: dict[ContainerKey, Container] = {}
        self._started = asyncio.Event()
        self._ends: dict[ContainerKey, asyncio.Event] = {}
        self._discarding: dict[ContainerKey, asyncio.Future[None]] = {}

    def get(self, key: ContainerKey) -> Container | None:
        return self._containers.get(key)

    def all(self) -> list[Container]:
        return list(self._containers.values())

    def runs(self, key: ContainerKey) -> bool:
        return key in self._containers and self._containers[key].state == "running"

    async def adopt(self) -> list[Container]:
        """Takes over the containers of earlier kubelets. Returns those of them that the fork server still knows."""
        listed = []
        for key, entry in await self.listed():
            container = self._described(key, entry)
            if entry.before_boot:
                container = _after_reboot(container)
            self._containers[key] = container
            listed.append(container)
            if container.state == "exited":
                self._note_end(container)
        for container in kept_exits(self._files):
            # The fork server forgets a container only at a power-off, but it never knew one that could not start.
            forgotten = container.reason != "StartError"
            self._containers.setdefault(container.key, _after_reboot(container) if forgotten else container)
        return listed

    async def adopt_one(self, key: ContainerKey) -> Container:
        """Takes over a container that the fork server has started for an earlier request."""
        for found, entry in await self.listed():
            if found == key:
                return self.add_started(self._described(key, entry))
        raise RuntimeFailure("RunContainerError", f"{key.id} vanished while it was started")

    async def listed(self, *, processes: bool = False) -> list[tuple[ContainerKey, ListedContainer]]:
        """Returns the fork server's list, without the entries that are no container of a pod."""
        entries = await self._client.containers(processes=processes)
        return [(key, entry) for entry in entries if (key := _key_of(entry.id)) is not None]

    async def uses(self) -> dict[ContainerKey, ContainerUse]:
        uses = await self._client.uses()
        return {key: use for id, use in uses.items() if (key := _key_of(id)) is not None}

    async def wait_for_any(self) -> None:
        while not self._containers:
            self._started.clear()
            await self._started.wait()

    async def pid_of(self, key: ContainerKey) -> int:
        """Returns the pid of a container's program, or 0 if it does not run."""
        return next((entry.pid for found, entry in await self.listed() if found == key and entry.exit is None), 0)

    def add_started(self, container: Container) -> Container:
        """Adds a container that has begun to run. Returns it, or its end if that event has overtaken the answer."""
        self._started.set()
        return self._containers.setdefault(container.key, container)

    def add_ended(self, container: Container) -> None:
        self._containers[container.key] = container
        self._note_end(container)

    def on_event(self, message: Message) -> None:
        if message.get("event") != "exited" or (key := _key_of(str(message["id"]))) is None:
            return
        end = Exit.parse(message)
        before = self._containers.get(key) or self._running(key, end.at)  # it may end before its start is answered
        if before.state == "exited":
            return
        self.add_ended(self._ended(before, end))
        if waiting := self._ends.pop(key, None):
            waiting.set()
        if self.on_exit is not None:
            self.on_exit(self._containers[key])

    async def wait_ended(self, key: ContainerKey) -> None:
        if self.runs(key):
            await self._ends.setdefault(key, asyncio.Event()).wait()

    async def forget(self, key: ContainerKey) -> None:
        """Takes a container that has ended out of this table and the fork server's."""
        try:
            await self._client.send(ForgetRequest(key.id))
        except RuntimeFailure as failure:
            if failure.reason != "ESRCH":
                raise
        if key in self._discarding:  # or it could remove the layer of the next container with this key
            await asyncio.shield(self._discarding[key])
            self._discarding.pop(key, None)
        self._containers.pop(key, None)

    def _note_end(self, container: Container) -> None:
        """Writes down how a container has ended, and begins to remove its layer."""
        keep_exit(self._files, container)
        if (key := container.key) not in self._discarding:
            self._discarding[key] = asyncio.get_running_loop().run_in_executor(None, discard_layer, self._files.of(key))

    def _described(self, key: ContainerKey, entry: ListedContainer) -> Container:
        container = self._running(key, entry.started)
        return self._ended(container, entry.exit) if entry.exit else container

    def _running(self, key: ContainerKey, started: float) -> Container:
        kept = self._files.kept(key)
        return Container(key, "running", started, kept.image, kept.id, kept.ip)

    def _ended(self, container: Container, end: Exit) -> Container:
        ended = Container(
            container.key,
            "exited",
            container.started_at,
            container.image,
            container.image_id,
            container.ip,
            finished_at=end.at,
            exit_code=end.code,
            signal=end.signal,
            reason="OOMKilled" if end.oom else "Completed" if end.code == 0 else "Error",
            node_oom=end.node_oom,
        )
        return replace(ended, message=self._message_of(ended))


def _after_reboot(container: Container) -> Container:
    """A power cut is carried out by SIGKILL, which no runtime on a real machine would live to see."""
    if container.signal == signal.SIGKILL and container.reason != "OOMKilled":
        return lost(container)
    return replace(container, before_boot=True)


def _key_of(id: str) -> ContainerKey | None:
    try:
        return ContainerKey.parse(id)
    except ValueError:
        return None
