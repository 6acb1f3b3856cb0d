"""The single messages between machines, which the map draws while a simulated cluster is slow or stopped."""

from collections.abc import Iterable, Mapping
from operator import itemgetter
from typing import Any

from cluster.journal.records import DELIVER, DROP, SEND, Record

SLOW = 0.1
"""Up to this speed the eye can follow single messages."""
_KEPT_SECONDS, _MOST = 0.1, 60


class Flights:
    def __init__(self) -> None:
        self._flights: dict[tuple[str, str, str, int], dict[str, Any]] = {}

    def take(self, now: float, records: Iterable[Record], machine_of: Mapping[str, str]) -> list[dict[str, Any]]:
        """Returns the latest messages, each with the times at which it was `sent` and has `arrived` or was lost."""
        since = now - _KEPT_SECONDS
        recent = (each for each in records if each[0] >= since and each[4] in (SEND, DELIVER, DROP))
        for record in sorted(recent, key=itemgetter(0, 1)):
            time, _, host, _, event, kind, peer = record[:7]
            if event == SEND:
                source, target = machine_of.get(host), machine_of.get(peer)
                if source and target and source != target:
                    self._flights[host, peer, kind, record[7]] = {
                        "from": source,
                        "to": target,
                        "kind": kind,
                        "sent": time,
                    }
            elif event == DELIVER:
                self._update((peer, host, kind, record[8]), arrived=time)
            else:  # the sender or the receiver has dropped it
                self._update((host, peer, kind, record[7]), lost=True, lostAt=time)
                self._update((peer, host, kind, record[7]), lost=True, lostAt=time)
        kept = [pair for pair in self._flights.items() if pair[1]["sent"] >= since]
        self._flights = dict(kept[-_MOST:])
        return list(self._flights.values())

    def _update(self, key: tuple[str, str, str, int], **facts: Any) -> None:
        if key in self._flights:
            self._flights[key] = self._flights[key] | facts
