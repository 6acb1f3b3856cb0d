"""Logs as in Kafka: a message has one offset, polls neither skip nor go back, and no acknowledged message is lost.

Offsets may be sparse. Operations: `send` (value: the message, result: its offset), `poll` ((key, offset) pairs, result:
(key, (offset, message) pairs) pairs), `commit` ((key, offset) pairs) and `committed` (result: the same).
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from cluster._experiments.checkers.checker import Finding, Located, summarize_located
from cluster._experiments.checkers.datatypes.final_reads import missing_final_reads, unless_unread
from cluster._experiments.history.record import Operation


class _Entry(NamedTuple):
    """A message at an offset, according to one answer."""

    key: str
    offset: int
    message: Any
    source: Operation


def check_logs(history: Sequence[Operation]) -> Finding:
    sent = [_Entry(o.key, o.result, o.value, o) for o in history if o.kind == "send" and o.outcome == "ok"]
    polls = [o for o in history if o.kind == "poll" and o.outcome == "ok"]
    polled = [_Entry(key, offset, message, o) for o in polls for key, pairs in o.result for offset, message in pairs]
    wrong = [
        *_contradictions([*sent, *polled]),
        *_never_sent(history, polled),
        *_send_order(sent),
        *_poll_order(polls, [*sent, *polled]),
        *_commits(history),
    ]
    if not missing_final_reads(history):
        seen = {(e.key, e.message) for e in polled}
        wrong += [
            (
                f'lost write: no poll shows {e.message!r} at offset {e.offset} of "{e.key}" ({_at(e.source)})',
                [e.source.site],
            )
            for e in sent
            if (e.key, e.message) not in seen
        ]
    return unless_unread(summarize_located("kafka", wrong, len(sent), "messages"), history)


def _at(o: Operation) -> str:
    return f"{o.kind} by {o.client} at {o.site}, {o.end:.3f} s"


def _contradictions(entries: Sequence[_Entry]) -> Iterator[Located]:
    by_offset: dict[tuple[str, int], _Entry] = {}
    by_message: dict[tuple[str, Any], _Entry] = {}
    seen = set()
    for e in entries:
        if e[:3] in seen:
            continue
        seen.add(e[:3])
        if (first := by_offset.setdefault((e.key, e.offset), e)) is not e:
            both = f"{first.message!r} ({_at(first.source)}) and {e.message!r} ({_at(e.source)})"
            text = f'inconsistent offsets: offset {e.offset} of "{e.key}" holds {both}'
            yield text, [first.source.site, e.source.site]
        if (first := by_message.setdefault((e.key, e.message), e)) is not e:
            both = f"{first.offset} ({_at(first.source)}) and {e.offset} ({_at(e.source)})"
            text = f'duplicate: {e.message!r} was sent to "{e.key}" once, and has the offsets {both}'
            yield text, [first.source.site, e.source.site]


def _never_sent(history: Sequence[Operation], polled: Sequence[_Entry]) -> Iterator[Located]:
    sends = {(o.key, o.value): o for o in history if o.kind == "send"}
    for e in polled:
        send = sends.get((e.key, e.message))
        if send is None or send.start > e.source.end:
            yield f'{e.message!r:.200} is in "{e.key}" ({_at(e.source)}), and had not been sent', [e.source.site]
        elif send.outcome == "fail":
            text = f'aborted read: {e.message!r} is in "{e.key}" ({_at(e.source)}), and was refused ({_at(send)})'
            yield text, [e.source.site, send.site]


def _send_order(sent: Sequence[_Entry]) -> Iterator[Located]:
    latest: dict[tuple[int, str], _Entry] = {}
    for e in sent:
        before = latest.get((e.source.process, e.key))
        if before and e.offset < before.offset:
            text = f'nonmonotonic send: offset {e.offset} of "{e.key}" ({_at(e.source)}) after offset {before.offset}'
            yield text, [e.source.site]
        latest[e.source.process, e.key] = e


def _poll_order(polls: Sequence[Operation], entries: Sequence[_Entry]) -> Iterator[Located]:
    offsets = defaultdict(list)
    for key, offset in sorted({(e.key, e.offset) for e in entries}):
        offsets[key].append(offset)
    for o in polls:
        asked = dict(o.value)
        for key, pairs in o.result:
            position = asked.get(key, 0)
            for offset, _ in pairs:
                if offset < position:
                    text = f'nonmonotonic poll: offset {offset} of "{key}" where {position} or more was due ({_at(o)})'
                    yield text, [o.site]
                    break
                if (due := offsets[key][bisect_left(offsets[key], position)]) != offset:
                    text = f'poll skip: offset {offset} of "{key}" came without offset {due} before it ({_at(o)})'
                    yield text, [o.site]
                    break
                position = offset + 1


def _commits(history: Sequence[Operation]) -> Iterator[Located]:
    """An old offset makes a consumer repeat messages, which is allowed. One that is ahead makes it miss some."""
    commits = [(o.start, o) for o in history if o.kind == "commit" and o.outcome != "fail"]
    lists = [(o.end, o) for o in history if o.kind == "committed" and o.outcome == "ok"]
    highest: dict[str, int] = {}
    for _, o in sorted([*commits, *lists], key=lambda pair: pair[0]):
        for key, offset in o.value if o.kind == "commit" else o.result:
            if o.kind == "commit":
                highest[key] = max(offset, highest.get(key, 0))
            elif offset > highest.get(key, -1) + 1:
                text = f'{o.site} listed offset {offset} of "{key}" at {o.end:.3f} s, which no client had committed'
                yield text, [o.site]
