"""Logs as in Kafka: a message has one offset, polls neither skip nor go back, and no acknowledged message is lost.

Offsets may be sparse. Own clients and the course say where each poll begins:

    send        value: the message; result: its offset
    poll        value: (key, offset) pairs; result: (key, (offset, message) pairs) pairs
    commit      value: (key, offset) pairs
    committed   value: keys; result: (key, offset) pairs

In Jepsen's histories each process is a consumer that keeps its own positions:

    assign, subscribe   value: the keys that it polls from now on; with the mode "rewind", from their beginnings
    log-txn             value and result: steps ("send", key, offset or None, message), ("poll", what a poll returns)
                        and ("rebalance", keys); it may have a result whatever its outcome is
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from operator import attrgetter
from typing import Any

from capstan.checkers.checker import Finding
from capstan.checkers.datatypes.log_entries import Entry, Log, batches_of, logs_of
from capstan.checkers.datatypes.log_isolation import judge_isolation
from capstan.checkers.datatypes.log_losses import judge_consumed, judge_delivery, judge_final_polls
from capstan.checkers.datatypes.tally import Tally, course_finding
from capstan.checkers.grouping import grouped
from capstan.history.record import REWIND_MODE, Operation

_TWO_MESSAGES = (
    'inconsistent offsets: offset {offset} of "{key}" holds {first!r:.200} ({0.brief}) and {message!r:.200} ({1.brief})'
)
_TWO_OFFSETS = (
    'duplicate: {message!r:.200} was sent to "{key}" once, '
    "and has the offsets {first} ({0.brief}) and {offset} ({1.brief})"
)
_RESENT = '{message!r:.200} was sent to "{key}" again ({0.brief}), so its copies cannot be distinguished'
_UNSENT = '{message!r:.200} is in "{key}" ({0.brief}), and had not been sent'
_ABORTED = 'aborted read: {message!r:.200} is in "{key}" ({0.brief}), and was refused ({1.brief})'
_SENT_BACK = 'nonmonotonic send: offset {offset} of "{key}" ({0.brief}) after offset {before}'
_POLLED_BACK = 'nonmonotonic poll: offset {offset} of "{key}" where {due} or more was due ({0.brief})'
_SKIP = 'poll skip: offset {offset} of "{key}" came without offset {due} before it ({0.brief})'
_AHEAD = '{0.server} listed offset {offset} of "{key}" at {0.end}, which no client had committed'

Losses = Callable[[Sequence[Operation], Mapping[str, Log], Tally], None]


def check_logs(history: Sequence[Operation]) -> Finding:
    """Returns the course's finding."""
    tally = judge_logs(history, judge_delivery)
    tally.judged = tally.counts["acknowledged"]
    return course_finding("kafka", tally)


def judge_logs(
    history: Sequence[Operation], losses: Losses | None = None, *, interleaving: bool = True, rebalances: bool = True
) -> Tally:
    """Judges all keys. `losses` is a function of `log_losses`; by default it is the one that fits the operations.

    Kafka needs both defaults: it interleaves the sends of transactions, and rebalances subscribed consumers."""
    tally, logs = Tally("messages"), logs_of(history)
    tally.start_counts("attempted", "acknowledged", "recovered", "lost-write", "unseen", "unexpected", "duplicate")
    tally.start_counts("inconsistent-offsets", "G1a", "poll-skip", "nonmonotonic-poll", "nonmonotonic-send")
    for judge in (_count, _contradictions, _never_sent, partial(_send_order, _assignments(history))):
        for key, log in logs.items():
            judge(key, log, tally)
    for o in tally.answered(history, "poll"):
        _poll_order(o, logs, tally)
    _commits(history, tally)
    if has_consumers := any(o.kind == "log-txn" for o in history):
        _consumer_order(history, logs, tally, rebalances)
        judge_isolation(history, logs, tally, interleaving)
    (losses or (judge_consumed if has_consumers else judge_final_polls))(history, logs, tally)
    return tally


def _count(key: str, log: Log, tally: Tally) -> None:
    done = sum(o.outcome == "ok" for o in log.committed.values())
    tally.counts.update(attempted=len(log.senders), acknowledged=done, recovered=len(log.committed) - done)
    tally.judged += len(log.committed)
    for message, o in log.resent.items():
        tally.gap(_RESENT, o, key=key, message=message)


def _contradictions(key: str, log: Log, tally: Tally) -> None:
    by_offset: dict[int, Entry] = {}
    by_message: dict[Any, Entry] = {}
    for e in log.entries.values():
        if (one := by_offset.setdefault(e.offset, e)) is not e:
            tally.found("inconsistent-offsets", _TWO_MESSAGES, one.source, e.source, first=one.message, **e._asdict())
        if (one := by_message.setdefault(e.message, e)) is not e and e.message not in log.resent:
            tally.found("duplicate", _TWO_OFFSETS, one.source, e.source, first=one.offset, **e._asdict())


def _never_sent(key: str, log: Log, tally: Tally) -> None:
    for message, e in log.polled.items():
        send = log.senders.get(message)
        if send is None or send.start > e.source.end:
            tally.found("unexpected", _UNSENT, e.source, key=key, message=message)
        elif send.outcome == "fail" and e.source.outcome == "ok":
            tally.found("G1a", _ABORTED, e.source, send, key=key, message=message)


def _assignments(history: Sequence[Operation]) -> dict[int, list[Operation]]:
    made = (o for o in history if o.kind in ("assign", "subscribe") and o.outcome != "fail")
    return grouped(made, attrgetter("process"))


def _must_follow(before: Entry, later: Entry, assignments: Sequence[Operation]) -> bool:
    """An unanswered send may arrive at any time, and Jepsen asks for no order once a process has given up the key."""
    if before.source is later.source:
        return True
    first, last = (bisect_left(assignments, e.source.start, key=attrgetter("start")) for e in (before, later))
    kept = all(later.key in map(str, o.value) for o in assignments[first:last])
    return kept and before.source.outcome == later.source.outcome == "ok"


def _send_order(assignments: Mapping[int, Sequence[Operation]], key: str, log: Log, tally: Tally) -> None:
    latest: dict[int, Entry] = {}
    for e in log.sent:
        before, o = latest.get(e.source.process, e), e.source
        if e.offset < before.offset and _must_follow(before, e, assignments.get(o.process, ())):
            kind = "int-nonmonotonic-send" if before.source is o else "nonmonotonic-send"
            tally.found(kind, _SENT_BACK, o, key=key, offset=e.offset, before=before.offset)
        latest[o.process] = e


def _misstep(e: Entry, position: int, log: Log, tally: Tally, prefix: str = "") -> bool:
    """Counts an anomaly and returns True, unless the entry is the next one for a reader at this position."""
    if e.offset < position:
        tally.found(f"{prefix}nonmonotonic-poll", _POLLED_BACK, e.source, due=position, **e._asdict())
    elif (due := log.next_offset(position)) != e.offset:
        tally.found(f"{prefix}poll-skip", _SKIP, e.source, due=due, **e._asdict())
    else:
        return False
    return True


def _poll_order(o: Operation, logs: Mapping[str, Log], tally: Tally) -> None:
    asked = {str(key): offset for key, offset in o.value}
    for key, pairs in batches_of(o):
        position = asked.get(key, 0)
        for offset, message in pairs:
            if offset != position and _misstep(Entry(key, offset, message, o), position, logs[key], tally):
                break
            position = offset + 1


def _consumer_order(history: Sequence[Operation], logs: Mapping[str, Log], tally: Tally, rebalances: bool) -> None:
    positions: dict[int, dict[str, int]] = defaultdict(dict)
    movable: dict[int, bool] = {}
    for o in history:
        own = positions[o.process]
        if o.kind in ("assign", "subscribe") and o.outcome != "fail":
            movable[o.process] = rebalances and o.kind == "subscribe"
            stays = not movable[o.process] and o.outcome == "ok" and o.mode != REWIND_MODE
            kept = map(str, o.value) if stays else ()
            positions[o.process] = {key: own[key] for key in kept if key in own}
        elif o.kind == "log-txn":
            reached = _advance(o, own, logs, tally)
            if movable.get(o.process):  # its group may move it between any two transactions
                tally.left_out["the first offsets in polls of subscribed consumers"] += len(reached)
            elif o.outcome == "ok":  # any other transaction puts the consumer back
                own.update(reached)


def _advance(o: Operation, positions: dict[str, int], logs: Mapping[str, Log], tally: Tally) -> dict[str, int]:
    """Judges the polls of a transaction that begins at these positions, and returns those that it reaches."""
    moved = {str(key) for step in o.result or () if step[0] == "rebalance" for key in step[1]}
    for key in moved:
        positions.pop(key, None)
    reached: dict[str, int] = {}
    for key, pairs in batches_of(o):
        for offset, message in pairs if key not in moved else ():
            if offset != (position := reached.get(key, positions.get(key, offset))):
                _misstep(Entry(key, offset, message, o), position, logs[key], tally, "int-" if key in reached else "")
            reached[key] = offset + 1
    return reached


def _commits(history: Sequence[Operation], tally: Tally) -> None:
    """An old offset makes a consumer repeat messages, which is allowed. One that is ahead makes it miss some."""
    commits = [(o.start, o) for o in history if o.kind == "commit" and o.outcome != "fail"]
    lists = [(o.end, o) for o in history if o.kind == "committed" and o.outcome == "ok"]
    highest: dict[str, int] = {}
    for _, o in sorted([*commits, *lists], key=lambda pair: pair[0]):
        for key, offset in o.value if o.kind == "commit" else o.result:
            if o.kind == "commit":
                highest[key] = max(offset, highest.get(key, 0))
            elif offset > highest.get(key, -1) + 1:
                tally.found("uncommitted-offset", _AHEAD, o, key=key, offset=offset)
