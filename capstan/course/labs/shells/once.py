"""Around the client and the server of requests that take effect once."""

from dataclasses import dataclass

from capstan.course.labs.shells import Object, Shell
from capstan.course.labs.shells.memory import values_held

PING = "ping"
"""The operation whose result is the empty text."""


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


def result_of(operation: str, number: int) -> str:
    return "" if operation == PING else receipt(number)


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
        self.results: list[str] = []
        self.server = self.load("once").Server(self._execute)

    def _execute(self, operation: str) -> str:
        self._executed.append(operation)
        self.results.append(result_of(operation, len(self._executed)))
        return self.results[-1]

    def step(self, client: str, message: Object, now: float) -> Server:
        before = len(self._executed)
        return Server(self.server.step(client, message, now), self._executed[before:])

    def memory(self) -> int:
        """Returns the number of values that the server, its class and its module refer to."""
        return values_held(self.server, self.load("once"))
