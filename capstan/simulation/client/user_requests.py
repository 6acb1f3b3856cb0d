"""Follows the requests that a user's command or call sends to the apiservers of a simulated cluster.

A read of a stopped cluster asks the apiserver's cache, so that a look does not move the time. A write is noted as one
of the user's actions.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from capstan.simulation import noting, writes
from capstan.simulation.client.link import Call, Link
from capstan.simulation.commands import API_WRITES, STORE_WRITES
from cluster.api.kinds import kind_key
from cluster.api.meta import name_of, namespace_of
from cluster.bus.rpc_batching import BATCH_SUFFIX
from cluster.world.host import Address, Envelope

USER_HOSTS = ("cli-", "observer")
"""The hosts of commands and of the Python API begin so. Those of workloads must get what they ask for."""
_READS = ("get", "list", "table", "get-scale")
_IN_DOUBT = ("Timeout", "InternalError")
"""After these errors, a write may still be carried out."""


@dataclass(frozen=True, slots=True)
class _Sent:
    """A write that waits for its answer. One to the store has no `verb`, and no entry of a timeline repeats it."""

    verb: str
    kind: str
    body: Any
    since: float
    call: Call

    def __str__(self) -> str:
        if not self.verb:
            return self.kind.replace(".", " ")
        name = self.body.get("name") or self.body.get("object", {}).get("metadata", {}).get("name", "")
        return f"{self.verb} {self.kind.lower()}/{name}".removesuffix("/")


class UserRequests:
    def __init__(self, link: Link, call: Callable[[], Call]) -> None:
        self._link = link
        self._call = call
        self._writes: dict[int, _Sent] = {}

    def sending(self, id: int, dst: Address, kind: str, body: Any) -> Any:
        if _writes_to_store(kind, body):
            self._follow(id, "", kind.removesuffix(BATCH_SUFFIX), body)
        if not dst.startswith("apiserver-") or type(body) is not dict:
            return body
        verb, now = kind.partition(".")[2], self._link.now()
        is_look = self._link.is_stopped and self._link.cache_version and now == self._call().began
        if verb in _READS and is_look and not body.keys() & {"resourceVersion", "continue"}:
            return {**body, "resourceVersion": self._link.cache_version}
        if verb.startswith(API_WRITES) and not body.get("dryRun"):
            self._follow(id, verb, body.get("object", {}).get("kind") or kind.partition(".")[0], body)
        return body

    def _follow(self, id: int, verb: str, kind: str, body: Any) -> None:
        if noting.is_part_of_action():  # as the writes of a drain are
            return
        sent = _Sent(verb, kind, body, self._link.now(), self._call())
        for earlier_id, earlier in list(self._writes.items()):
            if earlier.call is sent.call and (earlier.verb, earlier.kind, earlier.body) == (verb, kind, body):
                del self._writes[earlier_id]  # this is another attempt of the same write
        self._writes[id] = sent

    def answered(self, envelope: Envelope) -> None:
        if envelope.corr not in self._writes or _is_in_doubt(envelope.body):
            return
        sent = self._writes.pop(envelope.corr)
        if not _has_succeeded(envelope.body):
            return
        if not sent.verb:
            return self._note(sent, {"since": sent.since, "text": str(sent), "writes": True})
        result = envelope.body["ok"]
        for obj in result["items"] if sent.verb == "delete-collection" else [result]:
            write = writes.with_bus(_write(sent.verb, sent.kind, obj), sent.body)
            if action := writes.action_of(write, sent.since, sent.since):
                self._note(sent, action)

    def note_unanswered(self, call: Call) -> None:
        """Notes the writes of a call that ends without knowing whether they were carried out."""
        unanswered = [id for id, sent in self._writes.items() if sent.call is call]
        for id in unanswered:
            sent = self._writes.pop(id)
            self._note(sent, {"since": sent.since, "text": f"{sent} (outcome unknown)", "writes": True})

    def _note(self, sent: _Sent, action: Mapping[str, Any]) -> None:
        """An answer arrives outside of its call's tasks, so the command is named here."""
        message = {"op": "action", "action": {**action, "began": sent.call.began_acting(sent.since)}}
        self._link.send({**message, "command": sent.call.id} if sent.call.is_open else message)


def _writes_to_store(kind: str, body: Any) -> bool:
    if kind == "store.alarm":
        return bool(body[2] != "list")
    return kind.removesuffix(BATCH_SUFFIX) in STORE_WRITES


def _is_in_doubt(answer: Any) -> bool:
    return type(answer) is dict and answer.get("error", {}).get("reason") in _IN_DOUBT


def _has_succeeded(answer: Any) -> bool:
    """The answer to a batch is a list, of which only the store's client knows the form."""
    return type(answer) is not dict or "ok" in answer


def _write(verb: str, kind: str, result: Any) -> writes.Write:
    action, _, subresource = verb.replace("evict", "create-eviction").removesuffix("-collection").partition("-")
    kind = kind if subresource == "scale" else kind_key(result)
    return writes.Write(action, kind, namespace_of(result), name_of(result), subresource, result)
