"""The user's choices as the page shows them: those in force as faults, stale reads, and the writes that they missed."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Any

from cluster._entrances.ui.ledger import READ, WRITE, Ledger, Request
from cluster._entrances.ui.network import CHOSEN, CUT, Fault
from cluster._experiments.execution.chosen_requests import FAIL, OK
from cluster._library.simulation.choosing import Choosing
from cluster._world import choices
from cluster._world.choices import Choice
from cluster._world.faults import Partition

Row = Mapping[str, Any]
FAULT = "choice"
"""The ID of a choice among the page's faults is this word, a colon and its own ID."""


def shown(answer: Row, choosing: Choosing, *, is_slow: bool) -> dict[str, Any]:
    """Returns the state `steering` for an answer to the question `choices`."""
    if not is_slow:  # only the messages that are held back stay long enough to be read
        held = [each for each in answer["messages"] if each["held"]]
        count = answer["count"] - len(answer["messages"]) + len(held)
        answer = {**answer, "messages": held, "count": count, "arrived": None}
    found, stale = choosing.shown(answer), stale_reads(answer["requests"])
    missed = missed_writes(answer["requests"])
    requests = [
        each | {"isWrite": _is_write(row), "isStale": row["number"] in stale, "isMissed": row["number"] in missed}
        for each, row in zip(found["requests"], answer["requests"], strict=True)
    ]
    return found | {
        "requests": requests,
        "holdsAll": any(Choice.from_row(each["choice"]).holds_all for each in answer["inForce"]),
        "isSlow": is_slow,
    }


def _key_and_value(row: Row) -> tuple[str, str | None]:
    choice = Choice.from_row(row["choice"])
    key, _, value = choice.request.partition("=")
    if choice.action == choices.WRITE:
        return key, value
    return key, None if row["value"] is None else str(row["value"])


def _is_write(row: Row) -> bool:
    return Choice.from_row(row["choice"]).action == choices.WRITE


def stale_reads(requests: Sequence[Row]) -> set[int]:
    """Returns the numbers of the reads whose value had certainly been overwritten when they began."""
    answered = [row for row in requests if row["outcome"] == OK]
    moments = [(row[end], end == "ended", index) for index, row in enumerate(answered) for end in ("began", "ended")]
    ledger, begun, stale = Ledger(), dict[int, Request](), set[int]()
    for time, is_end, index in sorted(moments):
        row = answered[index]
        key, value = _key_and_value(row)
        if not is_end:
            begun[index] = ledger.begin(time, "", WRITE if _is_write(row) else READ, key)
        elif _is_write(row):
            ledger.written(time, begun[index], value, 0)
        elif ledger.is_stale(begun[index], value, 0) and not _may_be_written_again(row, requests):
            stale.add(row["number"])
    return stale


def missed_writes(requests: Sequence[Row]) -> set[int]:
    """Returns the numbers of the acknowledged writes that a later read has missed, though it allowed no stale answer.

    Such a write need not be lost, since the read may be what is wrong."""
    stale, missed = stale_reads(requests), set[int]()
    writes = list(filter(_is_write, requests))
    for read in (row for row in requests if row["number"] in stale):
        if Choice.from_row(read["choice"]).may_be_stale:
            continue
        sources = [row for row in writes if _key_and_value(row) == _key_and_value(read)]
        others = (row for row in writes if row not in sources)
        missed.update(row["number"] for row in others if stale_reads([*sources, row, read]))
    return missed


def _may_be_written_again(read: Row, requests: Sequence[Row]) -> bool:
    """A user may write one value twice, and a write takes effect before its answer or without one."""
    same = (row for row in requests if _is_write(row) and _key_and_value(row) == _key_and_value(read))
    possible = (row for row in same if row["outcome"] != FAIL and row["began"] <= read["ended"])
    return any(row["outcome"] != OK or row["ended"] >= read["ended"] for row in possible)


def faults_of(status: Row) -> list[Fault]:
    """Returns the choices in force. Holding all messages back is a way of watching, and so is not among them."""
    machine_of = {name: host["machine"] for name, host in status["hosts"].items()}
    faults = []
    for row in status.get("choices", ()):
        choice = Choice.from_row(row["choice"])
        if choice.holds_all:
            continue
        rules = (_cut(choice.hosts, machine_of),) if choice.action == choices.ISOLATE else ()
        id = f"{FAULT}:{row['id']}"
        faults.append(Fault(id, choice.sentence(), CUT if rules else "", rules, origin=CHOSEN, since=row["since"]))
    return faults


def stopped_hosts(status: Row) -> list[str]:
    in_force = (Choice.from_row(row["choice"]) for row in status.get("choices", ()))
    return [host for choice in in_force if choice.action in (choices.KILL, choices.PAUSE) for host in choice.hosts]


def _cut(hosts: Collection[str], machine_of: Mapping[str, str]) -> Partition:
    """Returns a rule that acts as the choice does. An end also names the machines that are wholly on its side."""
    others = [name for name in machine_of if name not in hosts]
    inside = {machine_of[name] for name in hosts if name in machine_of}
    outside = {machine_of[name] for name in others}
    return Partition((*hosts, *sorted(inside - outside)), (*others, *sorted(outside - inside)))
