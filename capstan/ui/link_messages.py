"""The latest messages on a link, for as long as a page keeps asking for them."""

import asyncio
from collections import OrderedDict
from contextlib import closing
from typing import Any

from capstan.messages.capture import capturing
from capstan.messages.gym_rules import refuse_bodies_in_gym
from capstan.messages.journal_view import JournalView
from capstan.messages.lines import BodyOf, shortened
from cluster.base.errors import UsageError
from cluster.bus.message_filter import MessageFilter
from cluster.journal.records import DROP, SEND, Record
from cluster.proc.layout import Layout

SHOWN = 50
LONGEST_BODY = 20_000
IDLE = 3.0
"""The capture ends after this many seconds without a question. A page asks each second."""


class LinkMessages:
    def __init__(self, layout: Layout, wanted: MessageFilter) -> None:
        self._now = asyncio.get_running_loop().time
        self._layout = layout
        self._wanted = wanted
        self._rows: OrderedDict[tuple[str, int], dict[str, Any]] = OrderedDict()
        self._count = 0
        self._asked_at = self._now()
        self._error: UsageError | OSError | None = None
        self._task = asyncio.create_task(self._run())

    @property
    def is_idle(self) -> bool:
        return self._now() > self._asked_at + IDLE

    def latest(self) -> dict[str, Any]:
        """Returns the newest first, and how many have passed. Raises the error that has ended the capture."""
        if self._error is not None:
            raise self._error
        self._asked_at = self._now()
        return {"messages": list(reversed(self._rows.values())), "count": self._count}

    def close(self) -> None:
        self._task.cancel()

    async def _run(self) -> None:
        ends = (*self._wanted.hosts, *self._wanted.peers)
        try:
            async with capturing(self._layout, self._wanted) as capture:
                with closing(JournalView(self._layout, MessageFilter(ends, ends, self._wanted.kinds))) as view:
                    while not self.is_idle:
                        records = await view.later(capture)
                        refuse_bodies_in_gym(self._layout)
                        self._add(records, capture.body_of)
        except (UsageError, OSError) as error:
            self._error = error

    def _add(self, records: list[Record], body_of: BodyOf) -> None:
        sent = [r for r in records if r[4] == SEND and self._wanted.has_message(r[2], r[6], r[5])]
        self._count += len(sent)
        for record in sent[-SHOWN:]:
            at, _, src, _, _, kind, dst, id, _, size = record[:10]
            body = shortened(body_of(src, id), LONGEST_BODY) if size else ""
            self._rows[src, id] = {"id": str(id), "time": at, "src": src, "dst": dst, "kind": kind, "body": body}
        while len(self._rows) > SHOWN:
            self._rows.popitem(last=False)
        for record in records:
            if record[4] == DROP:
                self._mark_lost(record)

    def _mark_lost(self, drop: Record) -> None:
        _, _, host, _, _, kind, peer, id = drop[:8]
        for src, dst in ((host, peer), (peer, host)):  # either end may have dropped it
            row = self._rows.get((src, id))
            if row is not None and (row["dst"], row["kind"]) == (dst, kind):
                row["lost"] = True
                return
