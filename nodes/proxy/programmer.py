"""Keeps a node's rules and policies in the data path, as kube-proxy does in a kernel: they outlast the proxy."""

import asyncio
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import astuple
from functools import partial
from pathlib import Path
from typing import Any

from cluster.api.network_policy import PolicySet
from cluster.base.backoff import Backoff
from cluster.base.errors import UsageError
from cluster.config.cluster_names import HUB
from cluster.proc.layout import CONTROL_SOCKET, NETWORK_SOCKET
from cluster.world.host import Host
from nodes.proxy.table import ServiceAddress, ServiceTable

RETRY = Backoff(0.01, 2.0)


class Programmer:
    """`container_socket`: the fork server's; the cluster's other sockets are beside it."""

    def __init__(
        self, container_socket: str, machine: str, mode: str, table: ServiceTable, policies: PolicySet
    ) -> None:
        self._container_socket = Path(container_socket)
        self._socket = str(self._container_socket.with_name(NETWORK_SOCKET))
        self._header = {"op": "program", "node": machine, "mode": mode}
        self._table = table
        self._policies = policies
        self.lab: Mapping[str, Any] | None = None
        self._deliver: Callable[[dict[str, Any]], None] | None = None

    def speak_for(self, cluster: str) -> None:
        """Says in each message whose names it has, since one data path serves all members of a federation."""
        if cluster != HUB:
            self._header["cluster"] = cluster

    async def run(self) -> None:
        """For ever: starts the data path whenever there is none, and gives it everything."""
        from cluster.supervisor.control_protocol import FrameProtocol

        loop = asyncio.get_running_loop()
        failures = 0
        while True:
            lost = asyncio.Event()
            try:
                connect = partial(FrameProtocol, lambda answer: None, lost.set)
                _, connection = await loop.create_unix_connection(connect, self._socket)
            except OSError:
                failures += 1
                await self.start_data_path()
                await asyncio.sleep(RETRY.delay(failures))
                continue
            failures, self._deliver = 0, connection.send
            self._send_all()
            await lost.wait()

    def _send_all(self) -> None:
        objects = [(kind, key) for kind, known in self._policies.objects.items() for key in known]
        self.send(list(self._table.rules), objects, whole=True)

    def send(self, keys: list[ServiceAddress], objects: Iterable[tuple[str, str]], *, whole: bool = False) -> None:
        """The present state of these rules, and of these objects of the policies (kind, key)."""
        if self._deliver is None:
            return
        rules = self._table.rules
        changes = {
            "set": [rules[key].to_data() for key in keys if key in rules],
            "removed": [astuple(key) for key in keys if key not in rules],
            "objects": [(kind, key, self._policies.objects[kind].get(key)) for kind, key in objects],
        }
        lab = {"lab": self.lab} if whole and self.lab else {}
        self._deliver({**self._header, "revision": self._table.revision, "whole": whole, **changes, **lab})

    async def start_data_path(self) -> None:
        """Unless it runs."""
        from cluster.proc.network.link import start_request
        from cluster.supervisor.control_protocol import ControlClient

        with suppress(UsageError):  # the cluster is going down
            supervisor = await ControlClient.open(self._container_socket.with_name(CONTROL_SOCKET))
            try:
                await supervisor.call("daemon", **start_request(Path(self._socket)))
            finally:
                supervisor.close()


class JournalProgrammer(Programmer):
    """Writes the same messages into the journal, where the simulator's data path reads them."""

    def __init__(self, host: Host, mode: str, table: ServiceTable, policies: PolicySet) -> None:
        super().__init__(NETWORK_SOCKET, host.machine, mode, table, policies)
        self._host = host

    async def run(self) -> None:
        self._deliver = partial(self._host.note, "program")
        self._send_all()
        await asyncio.Event().wait()

    async def start_data_path(self) -> None:
        """The run has made it."""
