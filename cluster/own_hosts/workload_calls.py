"""The host's side of a workload with `client: {hosts: KIND}`: it finds the line of a wrong answer, and the kinds of
operations for which the user's code never asks. capstan/workloads/own/calls.py is the clients' side."""

import asyncio
import re
from collections.abc import Collection, Sequence
from types import TracebackType

from cluster.base.errors import UsageError
from cluster.config.added_hosts import UNASKED
from cluster.own_hosts.mistakes import own_line
from cluster.world.host import Envelope, Host

_CLIENT = re.compile(r".+-client-\d+")
_REMEMBERED = 256
"""Replies whose lines are kept, and kinds. A client sends a wrong answer back at once, and there are at most 64."""


class WorkloadCalls:
    """What one boot knows of the calls of workloads. `own_hosts` are no clients, whatever their names."""

    def __init__(self, host: Host, own_hosts: Collection[str]) -> None:
        self._host, self._own_hosts = host, frozenset(own_hosts)
        self._clients: set[str] = set()
        self._lines: dict[tuple[str, int], TracebackType | None] = {}
        self._asked: set[str] = set()
        self._asks_for_any = False
        self._watched: set[str] = set()

    def is_client(self, name: str) -> bool:
        return name in self._clients

    def note_receive(self, kinds: Sequence[str]) -> None:
        if not kinds:
            self._asks_for_any = True
        elif len(self._asked) < _REMEMBERED:
            self._asked.update(kinds)

    def note_arrival(self, envelope: Envelope) -> None:
        sender, kind = envelope.src, envelope.kind
        if sender in self._own_hosts or not (sender in self._clients or _CLIENT.fullmatch(sender)):
            return
        self._clients.add(sender)
        if not self._has_asked_for(kind) and kind not in self._watched and len(self._watched) < _REMEMBERED:
            self._watched.add(kind)
            asyncio.get_running_loop().call_later(envelope.timeout, self._note_if_unasked, kind)

    def _has_asked_for(self, kind: str) -> bool:
        return self._asks_for_any or kind in self._asked

    def _note_if_unasked(self, kind: str) -> None:
        """This is no mistake by itself, since a host may receive requests only once it leads."""
        if not self._has_asked_for(kind):
            self._host.note(UNASKED, {"kind": kind})

    def note_reply(self, client: str, call: int) -> None:
        self._lines.setdefault((client, call), own_line())  # the client takes the first reply
        if len(self._lines) > _REMEMBERED:
            del self._lines[next(iter(self._lines))]

    def mistake(self, complaint: Envelope) -> BaseException | None:
        """Returns the error at the line of the reply that a client has sent back, unless an earlier boot made it."""
        reply = (complaint.src, complaint.body["call"])
        if reply not in self._lines:
            return None
        return UsageError(complaint.body["problem"]).with_traceback(self._lines[reply])
