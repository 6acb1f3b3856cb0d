"""Applies the rules of two checks to a bare journal or watch, for tests that record no run."""

from collections.abc import Iterable, Sequence

from capstan.checkers.checker import Violation
from capstan.checkers.kubernetes.daemonsets import _duplicates, _violation
from capstan.checkers.object_checks import RawWatchEvent
from capstan.checkers.raft import _duplicate_leaders, raft_events
from cluster.journal.records import Record


def find_duplicate_leaders(records: Iterable[Record]) -> list[Violation]:
    """Terms with two leaders, from a journal alone."""
    records = records if isinstance(records, Sequence) else list(records)
    return [
        Violation(
            "one leader per term",
            f"term {first.get('term')} has two leaders: {first.label} and {second.label}",
            (records[first.number], records[second.number]),
        )
        for first, second in _duplicate_leaders(raft_events(records, "role"))
    ]


def find_duplicate_daemon_pods(events: Iterable[RawWatchEvent]) -> list[Violation]:
    """Nodes with two pods of one DaemonSet that have not finished; a pod that is being deleted still counts.

    A pod counts for the node that it is bound to, or to which its required node affinity pins it."""
    return [_violation(pods) for pods in _duplicates(events)]
