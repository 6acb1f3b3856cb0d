"""Finds the messages that logs have lost. What shows a loss depends on how a history reads its logs in the end."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Any

from capstan.checkers.datatypes.final_reads import FINAL, UNANSWERED, answered_final_reads
from capstan.checkers.datatypes.log_entries import Log, batches_of
from capstan.checkers.datatypes.tally import Tally
from capstan.history.record import REWIND_MODE, Operation

_MESSAGE = '{message!r:.200} at offset {offset} of "{key}" ({0.brief})'
_NEVER_POLLED = "lost write: no poll shows " + _MESSAGE
_PASSED = _NEVER_POLLED + ", but {1.client} polled offset {higher} at {1.end}"
_GONE = "lost write: the final polls reached the end at {1.end} without " + _MESSAGE
_BEHIND = "the final polls of {1.client} ended at {1.end} without " + _MESSAGE + ", which another client got"
_UNREAD = 'the final polls have not read all of "{key}"'
_UNSEEN = 'no poll shows {message!r:.200} of "{key}" ({0.brief}), '
_UNSEEN_AT_LAST = _UNSEEN + "although {1.client} then polled from the beginning until nothing came, at {1.end}"
_UNSEEN_SO_FAR = _UNSEEN + "but no consumer has read that key from its beginning to its end afterwards"


def judge_delivery(history: Sequence[Operation], logs: Mapping[str, Log], tally: Tally) -> None:
    """Requires some poll to show each message, which is all that the course asks."""
    if answered_final_reads(history, tally) and not tally.gaps:
        for log in logs.values():
            for e in log.sent:
                if e.message not in log.polled:
                    tally.found("lost-write", _NEVER_POLLED, e.source, **e._asdict())


@dataclass(slots=True)
class _Pass:
    """The final polls of one client on one key, which began at the offset `first`."""

    last: Operation
    first: int
    at_end: bool = False
    messages: set[Any] = field(default_factory=set)


def _final_passes(history: Sequence[Operation]) -> dict[str, dict[str, _Pass]]:
    passes: dict[str, dict[str, _Pass]] = defaultdict(dict)
    for o in history:
        if o.kind == "poll" and o.mode == FINAL:
            batches = dict(batches_of(o))
            for key, offset in o.value:
                own, pairs = passes[str(key)].setdefault(o.client, _Pass(o, offset)), batches.get(str(key), ())
                own.last, own.first, own.at_end = o, min(own.first, offset), o.outcome == "ok" and not pairs
                own.messages.update(message for _, message in pairs)
    return passes


def judge_final_polls(history: Sequence[Operation], logs: Mapping[str, Log], tally: Tally) -> None:
    """Requires the final polls to show each message, also one that an earlier poll has shown."""
    passes = _final_passes(history)
    clients = len({client for own in passes.values() for client in own})
    for key, log in logs.items():
        readers = list(passes[key].values())
        for e in log.sent:
            lacking = [each for each in readers if e.message not in each.messages]
            if len(readers) == clients > 0 and not lacking:
                continue
            shown = log.entries[e.offset, e.message].source
            if silent := [each.last for each in lacking if each.last.outcome != "ok"]:
                tally.gap(UNANSWERED, silent[0])
            elif len(readers) < max(clients, 1) or not all(p.at_end and p.first <= e.offset for p in lacking):
                tally.gap(_UNREAD, key=key)
            elif any(each.last.start <= shown.end for each in lacking):
                tally.left_out["messages that arrived during the final polls"] += 1
            elif len(lacking) == len(readers):
                tally.found("lost-write", _GONE, shown, lacking[0].last, **e._asdict())
            else:  # the runner has waited for this replica to catch up
                tally.found("unseen", _BEHIND, shown, lacking[0].last, **e._asdict())


def judge_consumed(history: Sequence[Operation], logs: Mapping[str, Log], tally: Tally) -> None:
    """Requires that consumers, which keep their own positions, have together got each message."""
    ends = _read_to_the_end(history)
    for key, log in logs.items():
        highest = max(log.polled.values(), key=attrgetter("offset"), default=None)
        entries = {e.message: e for e in log.sent}
        for message, o in log.committed.items():
            if message in log.polled:
                continue
            if highest and (e := entries.get(message)) and e.offset < highest.offset:
                tally.found("lost-write", _PASSED, o, highest.source, higher=highest.offset, **e._asdict())
            elif key in ends and o.end < ends[key].start:
                tally.found("unseen", _UNSEEN_AT_LAST, o, ends[key], key=key, message=message)
            else:
                tally.counts["in-doubt"] += 1
                tally.gap(_UNSEEN_SO_FAR, o, key=key, message=message)


def _read_to_the_end(history: Sequence[Operation]) -> dict[str, Operation]:
    """Returns for each key the last empty poll of a consumer that had gone back to its beginning."""
    rewound: dict[int, Sequence[Any]] = {}
    ends: dict[str, Operation] = {}
    for o in history:
        if o.kind in ("assign", "subscribe"):
            rewound[o.process] = o.value if o.mode == REWIND_MODE and o.outcome == "ok" else ()
        elif o.kind == "log-txn" and o.outcome == "ok" and any(step[0] == "poll" for step in o.value):
            if not any(pairs for _, pairs in batches_of(o)):
                ends.update(dict.fromkeys(map(str, rewound.get(o.process, ())), o))
    return ends
