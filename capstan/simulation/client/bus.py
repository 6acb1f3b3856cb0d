"""A program's host on the bus of a simulated cluster. Each message that it sends is an input of the simulation."""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Protocol

from capstan.simulation.client.link import Link
from cluster.world.host import Address, Envelope, Receiver, Refusal


class Requests(Protocol):
    """Sees the requests of a host, and their answers."""

    def sending(self, id: int, dst: Address, kind: str, body: Any) -> Any:
        """Returns the body that is to be sent."""

    def answered(self, envelope: Envelope) -> None: ...


class RemoteBus:
    """Implements `Bus` and `Ports`. It counts its messages as the simulation does, and so knows their IDs at once."""

    def __init__(self, link: Link, name: Address, boot: int, requests: Requests | None) -> None:
        self._link = link
        self._name = name
        self._ids = boot << 32
        self._requests = requests
        self._dials = False
        self._early: list[Envelope] = []
        self._receiver: Receiver = self._early.append
        self.refused: Callable[[Refusal], None] = lambda refusal: None

    def send(self, dst: Address, kind: str, body: Any, *, corr: int = 0, timeout: float = 0.0) -> int:
        if self._requests is not None:
            body = self._requests.sending(self._ids + 1, dst, kind, body)
        dials, self._dials = self._dials, False
        fields = {"dst": dst, "kind": kind, "body": body, "corr": corr, "timeout": timeout, "dials": dials}
        self._link.send({"op": "send", "host": self._name, **fields})
        self._ids += 1
        return self._ids

    def listen(self, receiver: Receiver) -> None:
        self._receiver = receiver
        while self._early:
            receiver(self._early.pop(0))

    def deliver(self, envelope: Envelope) -> None:
        if self._requests is not None:
            self._requests.answered(envelope)
        self._receiver(envelope)

    def defer(self, callback: Callable[[], None]) -> None:
        asyncio.get_running_loop().call_soon(callback)

    def flush(self) -> None:
        """Nothing to do: every message leaves when it is sent."""

    def refuse(self, dst: Address, kind: str) -> int:
        """Only the simulation knows whether the port is closed, so it is to ask when it gets the message."""
        self._dials = True
        return 0

    def on_refusal(self, receiver: Callable[[Refusal], None]) -> None:
        self.refused = receiver

    def note(self, event: str, data: Mapping[str, Any]) -> None:
        self._link.send({"op": "note", "host": self._name, "event": event, "data": dict(data)})


@dataclass(frozen=True, slots=True)
class RemoteClock:
    link: Link
    epoch: float

    def now(self) -> float:
        return self.epoch + self.link.now()

    def monotonic(self) -> float:
        return self.link.now()


class NoStreams:
    """The `Links` of a host that opens no connection beside the bus."""

    def connected(self, machine: str) -> bool:
        return True

    def on_change(self, callback: Callable[[], None]) -> None:
        return None
