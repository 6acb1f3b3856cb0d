"""The memory of a cloud controller: what the cloud last answered for each key, and when to ask it again."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass

from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.controllers.controller import Context
from cluster.controllers.plan import Action, Ask, Object, Plan

Send = Callable[[str, Object], Awaitable[Object]]
"""(verb, request) to the cloud's answer."""
LONGEST_RETRY = 60
"""In node monitor periods: Kubernetes waits from 5 s to 5 min."""
LONGEST_VALID = 600.0
"""No watch shows what changes in the cloud, so it is asked again after so many seconds, however rare resyncs are."""


@dataclass(slots=True)
class Call:
    """`answer`: None unless the last attempt succeeded. `due`: None right after an attempt."""

    send: Send
    verb: str
    request: Object
    term: int
    answer: Object | None = None
    failures: int = 0
    due: float | None = 0.0

    def wait(self, context: Context, valid: float) -> float:
        """Seconds until the cloud has to be asked. An answer is `valid` for so many."""
        if self.due is None:
            period = context.timing.node_monitor_period
            self.due = context.monotonic + (Backoff(period, LONGEST_RETRY * period).delay(self.failures) or valid)
        return max(0.0, round(self.due - context.monotonic, 6))

    def ask(
        self,
        failed: Callable[[str], Action],
        before: Sequence[Action] = (),
        after: Sequence[Action] = (),
        *,
        hints: Object | None = None,
    ) -> Plan:
        """The next reconciliation, which follows at once, finds the outcome here. `hints` are sent with the request,
        but a change of them is no reason to ask again."""
        request = {**self.request, **(hints or {})}

        def then(answers: Sequence[Object | StatusError]) -> Sequence[Action]:
            (answer,), self.due = answers, None
            if isinstance(answer, StatusError):
                self.answer, self.failures = None, self.failures + 1
                return (failed(answer.message),)
            self.answer, self.failures = answer, 0
            return after

        return Plan((*before, Ask((lambda client: self.send(self.verb, request),), then)), 0.0)


class Calls:
    def __init__(self, send: Send) -> None:
        self._send = send
        self._calls: dict[str, Call] = {}

    def of(self, key: str, verb: str, request: Object, context: Context) -> Call:
        """A new one if the question has changed, or another manager may have asked meanwhile."""
        call, question = self._calls.get(key), (verb, request, context.takeover_revision)
        if call is None or (call.verb, call.request, call.term) != question:
            call = self._calls[key] = Call(self._send, *question)
        return call

    def forget(self, key: str) -> None:
        self._calls.pop(key, None)
