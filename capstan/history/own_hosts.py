"""What the user's own hosts have left in a run's journal: their decisions, logs and ended tasks."""

from collections.abc import Mapping
from operator import attrgetter, itemgetter
from typing import Any, NamedTuple

from capstan.history.run import Meta, Run
from cluster.config.added_hosts import LOGGED, TASK_ENDED, UNASKED
from cluster.journal.decisions import own_words
from cluster.journal.decisions.values import DECISION, decision_of
from cluster.journal.records import JOURNAL_SPOOLING, Record


class OwnDecision(NamedTuple):
    """One call of `Host.decide`, with the words that its user has given. `text` is its sentence."""

    time: float
    host: str
    boot: int
    rule: str
    subject: str
    facts: Mapping[str, Any]
    text: str


def added_hosts_in(meta: Meta) -> list[str]:
    """Returns the names of the hosts that the user has added."""
    return [host for host in meta.machines if host.rpartition("-")[0] in meta.added]


def has_only_added_hosts(meta: Meta) -> bool:
    """Returns whether the run had neither a store nor Kubernetes beside the user's hosts."""
    return bool(meta.added) and not any(host.startswith(("store-", "apiserver-")) for host in meta.machines)


def decisions_in(run: Run) -> list[OwnDecision]:
    """Returns them in the order of time."""
    found = []
    for time, _, host, boot, _, data in JOURNAL_SPOOLING.select(run.records, (DECISION,)):
        if data["rule"].startswith(own_words.PREFIX):
            decision = decision_of(data)
            found.append(OwnDecision(time, host, boot, *own_words.as_stated(decision), own_words.sentence(decision)))
    return sorted(found, key=attrgetter("time"))


def printed_lines(run: Run) -> dict[str, list[tuple[float, str]]]:
    """Returns each host's lines with their times."""
    lines: dict[str, list[tuple[float, str]]] = {}
    for time, _, host, _, event, data in JOURNAL_SPOOLING.select(run.records, LOGGED):
        lines.setdefault(host, []).append((time, LOGGED[event].format_map(data)))
    return lines


def unasked_operations(run: Run) -> list[tuple[str, str]]:
    """Returns each host with a kind of operation that timed out before the host first asked for that kind."""
    return [(host, data["kind"]) for _, _, host, _, _, data in JOURNAL_SPOOLING.select(run.records, (UNASKED,))]


def ended_tasks(run: Run) -> list[str]:
    """Returns a sentence for each line at which an error has ended a task, while its host went on."""
    by_place: dict[str, list[Record]] = {}
    for record in JOURNAL_SPOOLING.select(run.records, (TASK_ENDED,)) if run.meta.added else ():
        by_place.setdefault(record[5]["place"], []).append(record)
    sentences = []
    for records in by_place.values():
        time, _, host, _, _, data = min(records, key=itemgetter(0))
        if len(records) == 1:
            sentences.append(f"A task of {host} died at {time:.1f} s: {data['error']}")
        else:
            sentences.append(f"{len(records):,} tasks died, the first on {host} at {time:.1f} s: {data['error']}")
    return sentences
