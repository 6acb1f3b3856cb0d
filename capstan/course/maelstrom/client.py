"""A client of one node: one request at a time, each an operation of the history."""

import asyncio
import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any

from capstan.course.maelstrom.post import Post
from capstan.course.maelstrom.protocol import (
    DEFINITE,
    TIMEOUT,
    Body,
    ProtocolError,
    canonical,
    check_answer,
    error_body,
)
from capstan.history.record import DatatypeKind, Kind, Recorder
from cluster.world.host import Envelope, Host

TRAVEL = 0.00005
"""Seconds to the node and from it. More would hide anomalies; with none, a client's operations would have no order."""


class Client:
    def __init__(self, host: Host, node: str, post: Post, recorder: Recorder, timeout: float) -> None:
        self.name, self.node, self.rng = host.name, node, host.rng
        self.mode = ""
        self._host, self._post, self._recorder, self._timeout = host, post, recorder, timeout
        self._requests = post.requests.setdefault(host.name, [])
        self._answer: asyncio.Future[Body] | None = None
        host.bus.listen(self._receive)

    async def call(
        self,
        request: Body,
        kind: Kind | DatatypeKind,
        key: object = "",
        value: Any = None,
        result: Callable[[Body], Any] = lambda answer: None,
        results: Mapping[int, Any] | None = None,
    ) -> Body | None:
        """The answer; None for an error. `results`: of the error codes that say something about the data."""
        now = self._host.clock.monotonic
        await asyncio.sleep(TRAVEL)
        number = self._recorder.invoke(self.name, kind, str(key), value, now(), mode=self.mode, site=self.node)
        answer = await self._ask(request)
        await asyncio.sleep(TRAVEL)
        if answer["type"] != "error":
            self._recorder.ok(number, now(), result(answer))
            return answer
        code = answer["code"] if type(answer.get("code")) is int else -1  # like any unknown code, it promises nothing
        if results and code in results:
            self._recorder.ok(number, now(), results[code])
        else:
            error = f"error {canonical(answer.get('code'))} {canonical(answer.get('text', ''))}"[:200]
            self._recorder.failed(number, now(), definite=code in DEFINITE, error=error)
        return None

    async def _ask(self, request: Body) -> Body:
        self._requests.append(request)
        self._post.awaited[self.name] = len(self._requests)
        self._answer = asyncio.get_running_loop().create_future()
        self._post.send(self._host, self.node, {**request, "msg_id": len(self._requests)})
        try:
            async with asyncio.timeout(self._timeout):
                return await self._answer
        except TimeoutError:
            self._post.awaited.pop(self.name, None)
            return error_body(TIMEOUT, f"no answer within {self._timeout:g} s")

    def _receive(self, envelope: Envelope) -> None:
        body = json.loads(envelope.body)["body"]
        number = body.get("in_reply_to")
        if type(number) is int and number == len(self._requests) and self._answer and not self._answer.done():
            with suppress(ProtocolError):  # only a second answer can be malformed here, since the first was checked
                check_answer(self._requests[-1], body, self._post._fields)
                self._answer.set_result(body)
