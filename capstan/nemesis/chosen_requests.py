"""Carries out the choices `read` and `write`: a new client sends one request to one host, and waits for its answer.

The client stands beside its host, as those of a workload do. It never turns to another host, so a member of the store
that does not lead refuses it.
"""

import asyncio
import re
from collections.abc import Callable
from contextvars import Context
from dataclasses import dataclass
from typing import Any

from cluster.base.errors import StatusError
from cluster.base.printable import printable
from cluster.bus.rpc import Rpc
from cluster.faults.rules import LOCAL
from cluster.journal.state_words import brief_value
from cluster.sim import SimWorld
from cluster.world.choices import CHOSEN_CLIENT, WRITE, Choice

TIMEOUT = 5.0
OPEN, OK, FAIL, UNKNOWN = "open", "ok", "fail", "unknown"
_WHOLE_NUMBER = re.compile(r"-?(0|[1-9]\d{0,17})", re.ASCII)
_LONGEST_REMARK = 200


@dataclass(slots=True)
class Request:
    """One request. A read that is OK has the `value` that it has found, and `remark` says why another is not OK."""

    number: int
    choice: Choice
    began: float
    outcome: str = OPEN
    ended: float | None = None
    value: Any = None
    remark: str = ""

    @property
    def client(self) -> str:
        return f"{CHOSEN_CLIENT}{self.number}"

    @property
    def answer(self) -> str:
        if self.outcome == OPEN:
            return "no answer yet"
        if self.outcome == OK and self.choice.action == WRITE:
            return "acknowledged"
        if self.outcome == OK:
            return "has no value" if self.value is None else f"is {brief_value(self.value)}"
        if self.outcome == FAIL:
            return f"refused: {self.remark}"
        return f"outcome unknown: {self.remark}"

    def __str__(self) -> str:
        return printable(f"{self.choice.action} {self.choice.request} through {self.choice.hosts[0]}: {self.answer}")


def is_member(host: str) -> bool:
    return host.rpartition("-")[0] == "store"


class ChosenRequests:
    """The requests of one world. `is_own` says whether a host is one of the user's."""

    def __init__(self, world: SimWorld, is_own: Callable[[str], bool]) -> None:
        self.all: list[Request] = []
        self.on_begin: Callable[[Request], None] = lambda request: None
        self.on_end: Callable[[Request], None] = lambda request: None
        self._world, self._is_own = world, is_own
        self._tasks: set[asyncio.Task[None]] = set()

    def serves(self, host: str) -> bool:
        return host in self._world.hosts() and (is_member(host) or self._is_own(host))

    def begin(self, choice: Choice) -> bool:
        """Returns False if the choice's host takes no requests."""
        if not self.serves(choice.hosts[0]):
            return False
        self.all.append(request := Request(len(self.all) + 1, choice, self._world.time()))
        self.on_begin(request)
        self._tasks.add(task := self._world.loop.create_task(self._carry_out(request), context=Context()))
        task.add_done_callback(self._tasks.discard)
        return True

    async def _carry_out(self, request: Request) -> None:
        rpc = Rpc(await self._world.join(request.client, LOCAL))
        host = request.choice.hosts[0]
        if not self._world.running(host):
            request.outcome, request.remark = FAIL, f"{host} is down"
        elif is_member(host):
            await _ask_member(rpc, request)
        else:
            await _ask_own_host(rpc, request)
        request.ended, request.remark = self._world.time(), request.remark[:_LONGEST_REMARK]
        await self._world.leave(request.client)
        self.on_end(request)


async def _ask_member(rpc: Rpc, request: Request) -> None:
    from store.client import requests  # few runs need these imports
    from store.client.client import StoreClient

    choice, member = request.choice, request.choice.hosts[0]
    key, _, value = choice.request.partition("=")
    store = StoreClient(rpc, [member], timeout=TIMEOUT)
    try:
        if choice.action == WRITE:
            body = requests.put_request(rpc.next_operation_id(), key.encode(), value.encode(), 0, 0)
            status = await store.status(member)
            body[0] = status.term if status.role == "leader" else 0  # only the leader of that term takes the write
            await rpc.call_batched(member, "store.put", body, TIMEOUT)
        else:
            reading = "serializable" if choice.may_be_stale else "linearizable"
            found = (await store.range(key.encode(), read=reading, member=member)).kvs
            request.value = _typed(found[0].value.decode(errors="replace")) if found else None
        request.outcome = OK
    except StatusError as error:
        request.outcome = FAIL if error.definite and error.reason != "Timeout" else UNKNOWN
        request.remark = _refusal(member, error)


def _refusal(member: str, error: StatusError) -> str:
    if error.reason != "NotLeader":
        return error.message
    leader = error.details.get("leader")
    return f"{member} does not lead, and " + (f"points to {leader}" if leader else "knows no leader")


async def _ask_own_host(rpc: Rpc, request: Request) -> None:
    """Sends the request of the workload `register`."""
    from capstan.workloads.own.calls import Caller, NoReply  # few runs need this import

    choice = request.choice
    key, _, value = choice.request.partition("=")
    body: dict[str, Any] = {"id": 1, "f": choice.action, "key": key}
    if choice.action == WRITE:
        body["value"] = _typed(value)
    try:
        reply = await Caller(rpc).call(choice.hosts[0], choice.action, body, TIMEOUT)
    except NoReply as silence:
        request.outcome, request.remark = silence.answer.outcome, str(silence)
        return
    if not isinstance(reply, dict) or reply.get("type") not in (OK, FAIL, UNKNOWN):
        request.outcome, request.remark = UNKNOWN, f'the reply {brief_value(reply)} has no "type" such as "ok"'
        return
    request.outcome, request.value = reply["type"], reply.get("value")
    request.remark = str(reply.get("error") or f"the host said {reply['type']}")


def _typed(text: str) -> int | str:
    return int(text) if _WHOLE_NUMBER.fullmatch(text) else text
