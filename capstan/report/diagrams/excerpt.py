"""Counts all messages of a run, and chooses those that its page draws.

A long simulated run has more messages than fit into memory or into a page. Its journal is matched part by part, and
only the parts closest to its violations and faults are kept.
"""

import heapq
import marshal
import math
import zlib
from bisect import bisect_right
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import starmap
from typing import NamedTuple

from capstan.checkers.fault_windows import Window, merge_windows
from capstan.history.run import EVENT_SPOOLING, ObjectEvent, Run
from capstan.report.diagrams.failover_clocks import RENEWALS
from capstan.report.messages import Message, match_in_parts, match_messages
from capstan.report.traffic import Traffic, traffic
from cluster.base.files.spool import Spool
from cluster.journal.records import JOURNAL_SPOOLING, Record, notes

LOG_STATES = 1000
"""Outside the periods that a page draws, it has about so many states of each member's log."""
VIOLATIONS_FIRST = 10.0
"""Messages are drawn up to so many times as far from a violation as from a fault."""


@dataclass(frozen=True, slots=True)
class Excerpt:
    """The messages that a report needs of a run.

    `traffic` counts all messages, and `renewals` are those that the clocks of a failover may need.
    `drawn` can be read once. It has the `length` messages of the `periods`, or all messages if there is no period."""

    traffic: Traffic
    renewals: Sequence[Message]
    drawn: Iterable[Message]
    length: int
    periods: Sequence[Window] = ()


class _Part(NamedTuple):
    """The messages of one part of a journal. The part that is least worth drawing is the smallest."""

    closeness: float
    age: int
    period: Window
    length: int
    packed: bytes


def excerpt_of(run: Run, most: int = 0, violations: Sequence[float] = (), faults: Sequence[float] = ()) -> Excerpt:
    """Returns a run's messages. For a long simulated run, only the `most` closest to the given times are drawn."""
    if not isinstance(run.records, Spool) or run.meta.world != "sim":
        messages = match_messages(run.records)
        return Excerpt(traffic(messages, run.operations), messages, messages, sum(not m.copy for m in messages))
    kept: list[_Part] = []
    renewals: list[Message] = []
    needs_renewals = not EVENT_SPOOLING.select(run.events, ("Lease",))

    def messages_of_all_parts() -> Iterator[Message]:
        until, length, closest_left_out = run.meta.seconds, 0, -math.inf
        for age, part in enumerate(filter(None, match_in_parts(run.records, JOURNAL_SPOOLING.block))):
            yield from part
            renewals.extend(m for m in (part if needs_renewals else ()) if m.kind in RENEWALS)
            period, until = (part[0].sent, until), part[0].sent
            closeness = -min(_distance(period, violations) / VIOLATIONS_FIRST, 1.0 + _distance(period, faults))
            # A small part far away may fit where a closer one did not, and would be drawn all by itself.
            fits = length + len(part) <= most and closeness >= closest_left_out
            if most and (fits or not kept or closeness >= kept[0].closeness):
                packed = zlib.compress(marshal.dumps(list(map(tuple, part))), 1)
                heapq.heappush(kept, _Part(closeness, age, period, sum(not m.copy for m in part), packed))
                length = sum(each.length for each in kept)
                while length > most and len(kept) > 1:
                    left_out = heapq.heappop(kept)
                    length -= left_out.length
                    closest_left_out = max(closest_left_out, left_out.closeness)
            else:
                closest_left_out = max(closest_left_out, closeness)

    counted = traffic(messages_of_all_parts(), run.operations)
    kept.sort(key=lambda part: part.age)
    length = sum(part.length for part in kept)
    periods = merge_windows(part.period for part in kept) if length < counted.total.sent else ()
    return Excerpt(counted, renewals, _unpacked(kept), length, periods)


def _unpacked(parts: list[_Part]) -> Iterator[Message]:
    """Yields the messages of the last part first. It empties the list, so that each part is freed when it is read."""
    while parts:
        yield from starmap(Message, marshal.loads(zlib.decompress(parts.pop().packed)))


def _distance(period: Window, times: Sequence[float]) -> float:
    return min((max(0.0, period[0] - time, time - period[1]) for time in times), default=math.inf)


def without_routine(run: Run, periods: Sequence[Window]) -> Run:
    """Returns the run without the records of messages. If there are periods, it also lacks what goes on all the time
    outside of them: the changes of Leases, the progress of watch caches, and most states of the members' logs."""
    if not periods:
        return replace(run, records=notes(run.records))
    logged_at: dict[str, float] = {}

    def is_drawn(time: float) -> bool:
        before = bisect_right(periods, (time, math.inf))
        return before > 0 and time <= periods[before - 1][1]

    def is_kept(record: Record) -> bool:
        time, _, host, _, event, data = record
        if event == "log" and time >= logged_at.get(host, -math.inf) + run.meta.seconds / LOG_STATES:
            logged_at[host] = time
            return True
        return is_drawn(time) or not (event in ("log", "cached") or (event == "write" and data.get("kind") == "Lease"))

    def kept(events: Sequence[ObjectEvent]) -> Sequence[ObjectEvent]:
        return EVENT_SPOOLING.collect(event for event in events if event.kind != "Lease" or is_drawn(event.time))

    return replace(
        run,
        records=tuple(filter(is_kept, notes(run.records))),
        events=kept(run.events),
        members={name: replace(member, events=kept(member.events)) for name, member in run.members.items()},
    )
