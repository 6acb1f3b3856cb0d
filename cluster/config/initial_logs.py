"""Reads the logs with which the store's members begin, from the options `logs` and `term`.

"1 1 2:x=1 / 1 1 / 1" gives three members their logs. Each word is an entry: its term, and perhaps a write. An entry
without a write is a no-op, except the first, which names the members as the first entry of every cluster does. So the
indexes are those that the user has counted.

Only logs that Raft could have made are accepted. A term has one leader, which only appends. So wherever entries of a
term occur, the same entries stand before them, and two logs agree up to the last such entry that both have.
"""

import re
from collections.abc import Sequence
from typing import NamedTuple

from cluster.base.errors import UsageError

SEPARATOR = "/"
MOST_ENTRIES, HIGHEST_TERM = 100, 999_999
_LONGEST_TEXT = 50_000
_ENTRY = re.compile(r"([1-9]\d{0,5})(?::([\w.-]{1,20})=([\w.-]{0,20}))?", re.ASCII)
_EXAMPLE = "write a term, or a term and a write such as 2:x=1, with up to 20 letters and digits on each side"


class GivenEntry(NamedTuple):
    term: int
    key: str
    value: str


GivenLog = tuple[GivenEntry, ...]


def read_logs(text: str, term: int, members: Sequence[str]) -> list[GivenLog]:
    """Returns the log of each member. `term` is their current term, or 0. Raises UsageError without a place."""
    if len(text) > _LONGEST_TEXT:
        raise UsageError("the logs are too long", remedy=f"give each member at most {MOST_ENTRIES} entries")
    parts = text.split(SEPARATOR)
    if len(parts) != len(members):
        remedy = f"give one for each member, with `{SEPARATOR}` between them, such as 1 1 2 {SEPARATOR} 1 1"
        raise UsageError(f"the number of logs is {len(parts)}, and that of members is {len(members)}", remedy=remedy)
    logs = [_read_log(part, member) for part, member in zip(parts, members, strict=True)]
    _check_agreement(dict(zip(members, logs, strict=True)))
    highest = highest_term(logs)
    if term and not highest <= term <= HIGHEST_TERM:
        remedy = f"give {highest} to {HIGHEST_TERM}, since the logs have an entry of term {highest}"
        raise UsageError(f"the members cannot be in term {term}", remedy=remedy)
    return logs


def highest_term(logs: Sequence[GivenLog]) -> int:
    return max(log[-1].term for log in logs)


def _read_log(text: str, member: str) -> GivenLog:
    words = text.replace(",", " ").split()
    if not words:
        raise UsageError(f"the log of {member} is empty", remedy="give it the first entry, which every member has")
    if len(words) > MOST_ENTRIES:
        raise UsageError(f"the log of {member} has {len(words)} entries", remedy=f"at most {MOST_ENTRIES}")
    log: list[GivenEntry] = []
    for index, word in enumerate(words, 1):
        found = _ENTRY.fullmatch(word)
        if found is None:
            raise UsageError(f"{word[:50]!r} in the log of {member} is no entry", remedy=_EXAMPLE)
        entry = GivenEntry(int(found[1]), found[2] or "", found[3] or "")
        if log and entry.term < log[-1].term:
            problem = f"the terms in the log of {member} fall from {log[-1].term} to {entry.term} at index {index}"
            raise UsageError(problem, remedy="give each entry at least the term of the one before it")
        log.append(entry)
    if log[0].key:
        problem = f"the first entry of {member} has a write, but that entry names the members"
        raise UsageError(problem, remedy="give only its term")
    return tuple(log)


def _check_agreement(logs: dict[str, GivenLog]) -> None:
    names = list(logs)
    for place, one in enumerate(names):
        for other in names[:place]:
            _check_pair(other, logs[other], one, logs[one])


def _check_pair(one: str, left: GivenLog, other: str, right: GivenLog) -> None:
    shared = 0
    while shared < min(len(left), len(right)) and left[shared] == right[shared]:
        shared += 1
    if not shared:
        problem = f"the logs of {one} and {other} begin with different entries"
        raise UsageError(problem, remedy="begin all logs with the same term, since the first entry names the members")
    terms_in_both = {entry.term for entry in left[shared:]} & {entry.term for entry in right[shared:]}
    if terms_in_both:
        term = min(terms_in_both)
        problem = (
            f"the logs of {one} and {other} differ at index {shared + 1}, and both go on to entries of term {term}"
        )
        remedy = f"by Log Matching, make them equal up to those entries, since term {term} has had only one leader"
        raise UsageError(problem, remedy=remedy)
