"""Fencing tokens: each holder of a lock gets a higher token than all before it, so old holders can be refused."""

from collections.abc import Sequence
from operator import attrgetter
from typing import Any

from capstan.checkers.datatypes.tally import Tally, by_key
from capstan.checkers.linearizability.lock_models import parse_acquire
from capstan.history.record import Operation

_TWICE = "{0.client} got the token {token} at {0.end}, and {1.client} got it for another owner at {1.end}"
_LOWER = "{1.client} asked for the lock at {1.start} and got the token {token}, but {0.client} had {higher} at {0.end}"


def judge_tokens(history: Sequence[Operation]) -> Tally:
    """Judges each key. Acquires that overlap may get their tokens in any order, and an owner may get its own again."""
    tally = Tally("fencing tokens")
    tally.start_counts("duplicated", "nonmonotonic")
    for operations in by_key(history):
        fenced, plain = [], 0
        for o in tally.answered(operations, "acquire"):
            if _token(o) is not None:
                fenced.append(o)
            elif o.result is not False:
                plain += 1
        tally.judged += len(fenced)
        tally.left_out["acquires without a token"] += plain
        _judge_lock(fenced, tally)
    return tally


def _token(acquire: Operation) -> Any:
    """Returns its token, or None. A revisioned store's is the revision that has created the lock's key, as in etcd."""
    if type(acquire.result) is int:
        return acquire.result
    return acquire.revision if acquire.result is True and acquire.revision else None


def _judge_lock(acquires: Sequence[Operation], tally: Tally) -> None:
    open_ = sorted(acquires, key=attrgetter("end"), reverse=True)
    given: dict[int, Operation] = {}
    highest: Operation | None = None
    for o in sorted(acquires, key=attrgetter("start")):
        while open_[-1].end < o.start:
            ended = open_.pop()
            if highest is None or _token(ended) > _token(highest):
                highest = ended
        token = _token(o)
        first = given.setdefault(token, o)
        if first is not o and parse_acquire(first.value)[0] != parse_acquire(o.value)[0]:
            tally.found("duplicated", _TWICE, first, o, token=token)
        elif highest and token < _token(highest):
            tally.found("nonmonotonic", _LOWER, highest, o, token=token, higher=_token(highest))
