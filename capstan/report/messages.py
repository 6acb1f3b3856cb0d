"""Messages of a run, assembled from the journal: sender, receiver, times, and why a message was lost.

A `send` record and its `deliver` record have the same sender, boot and id. A `drop` record is written by the sender, if
a fault rule dropped the message when it was sent, or by the receiver's side, if the receiver was down or cut off. It
does not contain the sender's boot, so it is assigned to the newest message with its id.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from cluster.base.files.spool import Spool
from cluster.journal.raft_summary import Summaries
from cluster.journal.records import DELIVER, DROP, RAFT, SEND, Record

Key = tuple[str, int, int]
"""Sender, boot of the sender, id of the message."""

ARRIVAL_UNKNOWN = "not seen to arrive"
"""In flight at the end of the run, or the receiver's journal ends earlier."""


class Message(NamedTuple):
    """`sent`, `arrived`: seconds; `arrived` is the time of the drop if it was dropped, and None if it is not known.
    `fate`: "" if it was delivered, else the id of the fault rule or the reason. `copy`: a repeated delivery. `boot` is
    of the sender, `to_boot` of the receiver, 0 if it did not arrive. `sender_logged`: the `send` record exists.
    `summary` has the numbers of one of Raft's messages."""

    sent: float
    arrived: float | None
    src: str
    dst: str
    boot: int
    to_boot: int
    id: int
    corr: int
    size: int
    kind: str
    fate: str
    lamport: int
    arrival_lamport: int
    copy: bool = False
    sender_logged: bool = True
    summary: tuple[int, ...] = ()


@dataclass(slots=True)
class _MessageTrace:
    """The records of one message."""

    sent: float
    lamport: int
    src: str
    dst: str
    boot: int
    id: int
    corr: int
    size: int
    kind: str
    sender_logged: bool = True
    arrivals: list[tuple[float, int, int]] = field(default_factory=list)
    """(time, Lamport time, receiver's boot)."""
    drops: list[tuple[float, str]] = field(default_factory=list)
    summary: tuple[int, ...] = ()


def match_messages(records: Iterable[Record]) -> list[Message]:
    """All messages in the order in which they were sent. A message that was delivered twice is in the list twice."""
    traces: dict[Key, _MessageTrace] = {}
    drops: list[Record] = []
    deliveries: list[Record] = []
    for record in Summaries().join(records):
        event = record[4]
        if event == SEND:
            time, lamport, src, boot, _, kind, dst, id, corr, size = record[:10]
            traces[src, boot, id] = _MessageTrace(
                time, lamport, src, dst, boot, id, corr, size, kind, summary=record[10:]
            )
        elif event == DELIVER:
            deliveries.append(record)
        elif event == DROP:
            drops.append(record)
    for time, lamport, host, boot, _, kind, peer, peer_boot, id in deliveries:
        trace = traces.get((peer, peer_boot, id))
        if trace is None:
            trace = _MessageTrace(time, max(0, lamport - 1), peer, host, peer_boot, id, 0, 0, kind, sender_logged=False)
            traces[peer, peer_boot, id] = trace
        trace.arrivals.append((time, lamport, boot))
    _assign_drops(traces, drops)
    messages = [message for trace in traces.values() for message in _messages(trace)]
    messages.sort(key=lambda m: (m.sent, m.lamport, m.src, m.id))
    return messages


def match_in_parts(records: Sequence[Record], size: int) -> Iterator[list[Message]]:
    """Yields the messages that were sent in each `size` records of a journal in the order of time, the last part first.

    A message may arrive long after it was sent. Going backwards, its arrival is carried along until its part comes."""
    later: list[Record] = []
    for start in reversed(range(0, len(records), size)):
        # A spool keeps the blocks that it has read last, and they are not needed again.
        journal = records.snapshot() if isinstance(records, Spool) else records
        part = journal[start : start + size]
        sent = {(r[2], r[6], r[7], r[5]) for r in part if r[4] == SEND}
        own: list[Record] = []
        others: list[Record] = []
        for r in (*part, *later):
            if r[4] == DELIVER:
                is_earlier = (r[6], r[2], r[8], r[5]) not in sent
            else:
                is_earlier = r[4] == DROP and sent.isdisjoint(((r[2], r[6], r[7], r[5]), (r[6], r[2], r[7], r[5])))
            (others if is_earlier and start else own).append(r)
        later = others
        if start and part[0][4] == SEND and journal[start - 1][4] == RAFT:
            own.insert(0, journal[start - 1])
        yield match_messages(own)


def _assign_drops(traces: dict[Key, _MessageTrace], drops: Sequence[Record]) -> None:
    boots: dict[str, int] = {}
    for src, boot, _ in traces:
        boots[src] = max(boots.get(src, 0), boot)
    for time, _, host, boot, _, kind, peer, id, why in sorted(drops, key=lambda r: r[0]):
        own = traces.get((host, boot, id))
        if own is not None and own.dst == peer and own.kind == kind and not own.arrivals and not own.drops:
            own.drops.append((time, why))
            continue
        for number in range(boots.get(peer, 0), 0, -1):
            trace = traces.get((peer, number, id))
            if trace is not None and trace.dst == host and trace.kind == kind and trace.sent <= time:
                trace.drops.append((time, why))
                break
        else:
            trace = _MessageTrace(time, 0, peer, host, 0, id, 0, 0, kind, sender_logged=False, drops=[(time, why)])
            traces[peer, -len(traces) - 1, id] = trace


def _messages(trace: _MessageTrace) -> list[Message]:
    if not trace.drops and len(trace.arrivals) == 1:  # the common case, kept fast
        return [_message(trace, *trace.arrivals[0])]
    found = [
        _message(trace, time, lamport, boot, copy=n > 0)
        for n, (time, lamport, boot) in enumerate(sorted(trace.arrivals))
    ]
    for time, why in trace.drops:
        found.append(_message(trace, time, 0, 0, fate=why, copy=bool(found)))
    return found or [_message(trace, None, 0, 0, fate=ARRIVAL_UNKNOWN)]


def _message(
    trace: _MessageTrace, arrived: float | None, lamport: int, to_boot: int, *, fate: str = "", copy: bool = False
) -> Message:
    return Message(
        trace.sent, arrived, trace.src, trace.dst, trace.boot, to_boot, trace.id, trace.corr, trace.size,
        trace.kind, fate, trace.lamport, lamport, copy, trace.sender_logged, trace.summary,
    )  # fmt: skip
