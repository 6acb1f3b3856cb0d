"""Around the client and the server of requests that take effect once."""

from __future__ import annotations

import gc
from dataclasses import dataclass
from types import ModuleType

from cluster.labs.shells import Object, Shell


@dataclass(slots=True)
class Client:
    message: Object | None
    result: str | None
    deadline: float


@dataclass(slots=True)
class Server:
    reply: Object | None
    executed: list[str]


def receipt(number: int) -> str:
    return f"receipt {number}"


class ClientShell(Shell):
    def boot(self) -> None:
        self._client = self.load("once").Client()

    def ask(self, operation: str, now: float) -> Client:
        return Client(self._client.ask(operation, now), None, self._client.deadline())

    def step(self, message: Object, now: float) -> Client:
        return Client(None, self._client.step(message, now), self._client.deadline())

    def tick(self, now: float) -> Client:
        return Client(self._client.tick(now), None, self._client.deadline())


class ServerShell(Shell):
    def boot(self) -> None:
        self._executed: list[str] = []
        self._server = self.load("once").Server(self._execute)

    def _execute(self, operation: str) -> str:
        self._executed.append(operation)
        return receipt(len(self._executed))

    def step(self, client: str, message: Object, now: float) -> Server:
        before = len(self._executed)
        return Server(self._server.step(client, message, now), self._executed[before:])

    def memory(self) -> int:
        """The number of values that the server, its class and its module refer to."""
        variables = {**vars(self.load("once")), **vars(type(self._server))}
        found = [self._server, *(value for name, value in variables.items() if not name.startswith("__"))]
        seen = set()
        for value in found:
            if id(value) not in seen and not callable(value) and not isinstance(value, ModuleType):
                seen.add(id(value))
                found += gc.get_referents(value)
        return len(found)
