"""Judges how the transactions on logs are isolated from each other. `logs.py` describes the operations."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, pairwise
from operator import attrgetter

from capstan.checkers.datatypes.log_entries import Log, batches_of, sends_of
from capstan.checkers.datatypes.tally import Tally
from capstan.checkers.transactions.cycles import FEW_STATES, WR, WW, find_cycles
from capstan.history.record import Operation

_OWN_SEND = 'precommitted read: a transaction polled its own {message!r:.200} from "{key}" ({0.brief})'
_SEND_SKIP = 'send skip: offset {between} of "{key}" lies between two sends, at {before} and {offset} ({0.brief})'
_CYCLE = "{name}: each of {length} transactions {did} another of them sent, among them {0.brief} and {1.brief}"
_DID = {WR: "polled what", WW: "sent a message behind one that", WW | WR: "polled, or sent behind, a message that"}

_Dependency = tuple[Operation, Operation, int]
"""An earlier and a later transaction, with the bit of what orders them."""


def judge_isolation(history: Sequence[Operation], logs: Mapping[str, Log], tally: Tally, interleaving: bool) -> None:
    """Finds transactions that have polled their own sends, directly or through others.

    Without `interleaving`, the offsets of their sends order transactions too."""
    senders = [o for o in history if sends_of(o) and (not interleaving or (o.outcome == "ok" and batches_of(o)))]
    numbers = {id(o): number for number, o in enumerate(senders)}
    graph: list[dict[int, int]] = [{} for _ in senders]
    for earlier, later, bit in chain(_by_polls(senders, logs, tally), () if interleaving else _by_offsets(logs)):
        if id(earlier) in numbers:
            successors, number = graph[numbers[id(earlier)]], numbers[id(later)]
            successors[number] = successors.get(number, 0) | bit
    for cycle in find_cycles(graph, WW | WR, FEW_STATES):
        members, did = [senders[u] for u, _, _ in cycle.edges], _DID[sum({bit for _, _, bit in cycle.edges})]
        tally.found(cycle.kind, _CYCLE, *members, name=cycle.kind, length=len(members), did=did)
    for log in () if interleaving else logs.values():
        _send_skips(log, tally)


def _by_polls(readers: Sequence[Operation], logs: Mapping[str, Log], tally: Tally) -> Iterator[_Dependency]:
    for o in (o for o in readers if o.outcome == "ok"):
        for key, message in ((key, message) for key, pairs in batches_of(o) for _, message in pairs):
            sender = None if message in logs[key].resent else logs[key].senders.get(message)
            if sender is o:
                tally.found("precommitted-read", _OWN_SEND, o, key=key, message=message)
            elif sender is not None:
                yield sender, o, WR


def _by_offsets(logs: Mapping[str, Log]) -> Iterator[_Dependency]:
    for log in logs.values():
        unique = (e for e in log.sent if e.message not in log.resent)
        for before, e in pairwise(sorted(unique, key=attrgetter("offset"))):
            if before.source is not e.source and before.offset < e.offset:
                yield before.source, e.source, WW


def _send_skips(log: Log, tally: Tally) -> None:
    for before, e in pairwise(log.sent):
        if before.source is not e.source or before.offset >= e.offset:
            continue
        if (between := log.next_offset(before.offset + 1)) < e.offset:
            tally.found("int-send-skip", _SEND_SKIP, e.source, before=before.offset, between=between, **e._asdict())
