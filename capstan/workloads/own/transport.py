"""What carries the requests of one own client: the pipes of a program, or calls to a host of the user's."""

from collections.abc import Iterator, Mapping
from typing import Any, Protocol

from capstan.history.run import ContainerLog
from capstan.workloads.client import WorkloadClient
from capstan.workloads.own.protocol import Answer

PAUSE = 0.25
"""Seconds between two attempts at `open` before the timeline, and of a program at a final read."""


class NoAnswer(Exception):
    """A request could not be sent, or its receiver has ended."""


class Transport(Protocol):
    """Has at most one request open. Any method that waits may raise ProtocolError."""

    client: WorkloadClient

    async def open_first(self) -> None:
        """Gets ready before the timeline. Raises NoAnswer."""

    async def reopen(self) -> None:
        """Gets ready for the next request, unless it is. Raises NoAnswer."""

    async def ask(self, request: Mapping[str, Any]) -> Answer:
        """Sends a request, which has no id yet. Without an answer in time, the outcome is unknown."""

    async def before_retry(self, failures: int) -> None:
        """Prepares another attempt at a request that has to succeed, such as a final read."""

    def for_final_reads(self, client: WorkloadClient) -> Transport:
        """Returns the transport of the client that takes this one's place after healing."""

    async def end(self) -> None: ...

    def logs(self) -> Iterator[ContainerLog]: ...


class Transports(Protocol):
    """Makes the transports of one workload."""

    def for_client(self, client: WorkloadClient) -> Transport: ...

    async def note_system(self) -> None:
        """Adds what checks have to know of the system under test to the workload's report."""
