"""This shell holds one client and the server, for more operations than a simulated network could carry in time."""

import logging
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from io import StringIO
from math import inf

from capstan.course.labs.process.modules import Modules
from capstan.course.labs.process.values import decode, encode
from capstan.course.labs.shells import Object, Shell
from capstan.course.labs.shells.memory import fill_rings
from capstan.course.labs.shells.once import Client, ClientShell, ServerShell

CLIENT = "client-0"
MOST_TICKS = 10
"""A client gets so many ticks during one operation. No message is lost, so it needs none."""
OVERFLOW = 10
"""So many operations follow when the deques of the server are full."""


@contextmanager
def muted() -> Iterator[None]:
    """Drops what the solution prints and logs, since thousands of operations would exceed the limit for that."""
    logging.disable()
    try:
        with redirect_stdout(StringIO()), redirect_stderr(StringIO()):
            yield
    finally:
        logging.disable(logging.NOTSET)


class LongRunShell(Shell):
    """This shell delivers each message at once, and keeps it so that a copy of it can arrive much later."""

    def boot(self, files: dict[str, str], imports: list[str]) -> None:
        self._client = ClientShell(Modules(files, imports).load)
        self._server = ServerShell(Modules(files, imports).load)
        self._client.boot()
        self._server.boot()
        self._now, self._asked = 0.0, 0
        self._requests: list[bytes] = []
        self._replies: list[bytes] = []

    def work(self, goal: int) -> int:
        """Makes operations up to the number `goal`. Returns the first number that gets a wrong result or none, or 0."""
        with muted():
            while self._asked < goal:
                step, results = self._ask(), []
                for _ in range(MOST_TICKS):
                    if step.message is not None:
                        step = self._exchange(step.message) or step
                        results += [step.result] * (step.result is not None)
                    if step.deadline == inf or (results and step.deadline > self._now + 0.01):
                        break
                    self._now = max(self._now, step.deadline) + 1e-9
                    step = self._client.tick(self._now)
                if results != self._server.results[self._asked - 1 :] or not results:
                    return self._asked
        return 0

    def memory(self) -> int:
        return self._server.memory()

    def repeat_requests(self, seconds: float) -> list[str]:
        """Delivers copies of earlier requests after that time. Returns the operations that were executed again."""
        self._now += seconds
        copies = [self._requests[-1], *self._requests[::7]]
        with muted():
            return [again for copy in copies for again in self._server.step(CLIENT, decode(copy), self._now).executed]

    def overflow(self) -> int:
        """Lets the server's bounded deques overflow, as they would in a longer run, and repeats the first request.

        Returns the length of the longest deque if the server executes that request again, and else 0.
        """
        length = fill_rings(5 * OVERFLOW, self._server.server, self._server.load("once"))
        if not length or self.work(self._asked + OVERFLOW):
            return 0
        with muted():
            return length if self._server.step(CLIENT, decode(self._requests[0]), self._now).executed else 0

    def repeat_replies(self) -> str | None:
        """Begins an operation and delivers copies of all earlier replies. Returns the result that the client took."""
        with muted():
            self._ask()
            results = (self._client.step(decode(copy), self._now).result for copy in self._replies)
            return next((result for result in results if result is not None), None)

    def _ask(self) -> Client:
        self._now, self._asked = self._now + 1, self._asked + 1
        return self._client.ask(f"{CLIENT} pays {self._asked}", self._now)

    def _exchange(self, message: Object) -> Client | None:
        self._requests.append(encode(message))
        reply = self._server.step(CLIENT, decode(self._requests[-1]), self._now).reply
        if reply is not None:
            self._replies.append(encode(reply))
        if self._asked % 10 == 0:
            self._server.step(CLIENT, decode(self._requests[-1]), self._now)
        return None if reply is None else self._client.step(decode(self._replies[-1]), self._now)
