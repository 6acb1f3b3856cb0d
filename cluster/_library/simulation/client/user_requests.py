"""Follows the requests that a user's command or call sends to the apiservers of a simulated cluster.

A read of a stopped cluster asks the apiserver's cache, so that a look does not move the time. A write is noted as one
of the user's actions.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from cluster._kubernetes.api.kinds import kind_key
from cluster._kubernetes.api.meta import name_of, namespace_of
from cluster._library.simulation import writes
from cluster._library.simulation.client.link import Link
from cluster._world.held_faults.owners import origin
from cluster._world.host import Address, Envelope
from cluster._world.rpc_batching import BATCH_SUFFIX

USER_HOSTS = ("cli-", "observer")
"""The hosts of commands and of the Python API begin so. Those of workloads must get what they ask for."""
_READS = ("get", "list", "table", "get-scale")
_WRITES = ("create", "update", "patch", "delete", "evict")
_OF_STORE = (
    *(f"store.{verb}" for verb in ("put", "delete", "txn", "compact", "quota", "move-leader")),
    *(f"store.member.{verb}" for verb in ("add", "promote", "remove", "replace")),
)
"""These change the store past the API. They are listed among the actions, but no entry is made for them."""


@dataclass(slots=True)
class Call:
    """One command, or one call of the Python API, which has begun at the cluster's time `began`."""

    began: float
    first_action: float | None = None

    def began_acting(self, since: float) -> float:
        if self.first_action is None:
            self.first_action = since
        return self.first_action


class UserRequests:
    def __init__(self, link: Link, call: Callable[[], Call]) -> None:
        self._link = link
        self._call = call
        self._writes: dict[int, tuple[str, Any, float]] = {}

    def sending(self, id: int, dst: Address, kind: str, body: Any) -> Any:
        if kind.removesuffix(BATCH_SUFFIX) in _OF_STORE and "fault" not in origin():
            self._writes[id] = "", kind.removesuffix(BATCH_SUFFIX), self._link.now()
        if not dst.startswith("apiserver-") or type(body) is not dict:
            return body
        verb, now = kind.partition(".")[2], self._link.now()
        is_look = self._link.is_stopped and self._link.cache_version and now == self._call().began
        if verb in _READS and is_look and not body.keys() & {"resourceVersion", "continue"}:
            return {**body, "resourceVersion": self._link.cache_version}
        # The write of a fault, such as a drain's, is a part of that action.
        if verb.startswith(_WRITES) and not body.get("dryRun") and "fault" not in origin():
            self._writes[id] = verb, body.get("object", {}).get("kind") or kind.partition(".")[0], now
        return body

    def answered(self, envelope: Envelope) -> None:
        if (sent := self._writes.pop(envelope.corr, None)) is None or not _has_succeeded(envelope.body):
            return
        verb, kind, since = sent
        if not verb:
            fields = {"since": since, "began": self._call().began_acting(since), "writes": True}
            return self._link.send({"op": "action", "action": {**fields, "text": kind.replace(".", " ")}})
        result = envelope.body["ok"]
        for obj in result["items"] if verb == "delete-collection" else [result]:
            write = _write(verb, kind, obj)
            if action := writes.action_of(write, since, self._call().began_acting(since)):
                self._link.send({"op": "action", "action": action})


def _has_succeeded(answer: Any) -> bool:
    """The answer to a batch is a list, of which only the store's client knows the form."""
    return type(answer) is not dict or "ok" in answer


def _write(verb: str, kind: str, result: Any) -> writes.Write:
    action, _, subresource = verb.replace("evict", "delete").removesuffix("-collection").partition("-")
    kind = kind if subresource == "scale" else kind_key(result)
    return writes.Write(action, kind, namespace_of(result), name_of(result), subresource, result)
