"""What logs and journals may show during a round of the gym: what one component has seen, and never a fault."""

from collections.abc import Iterable, Iterator

from capstan.connection.cluster_folder import hides_faults
from cluster.base.errors import UsageError
from cluster.journal.decisions.values import CHANGE
from cluster.journal.reasons import OF_FAULTS, UNANSWERED, WITNESSED
from cluster.journal.records import DROP, Record
from cluster.proc.layout import Layout

_CAUSES = frozenset((*OF_FAULTS, CHANGE, UNANSWERED, WITNESSED))
"""A change counts too, since many incidents begin with the gym's own write."""


def refuse_in_round(layout: Layout, what: str) -> None:
    if hides_faults(layout.root):
        raise UsageError(f"{what} are hidden during a round of the gym", remedy="`gym give-up` ends it", status=1)


def refuse_bodies_in_gym(layout: Layout) -> None:
    """The gym's own requests, which make the incident, are messages too."""
    refuse_in_round(layout, "the bodies of messages")


def refuse_supervisor_in_gym(layout: Layout, component: str) -> None:
    if component == "supervisor":
        refuse_in_round(layout, "the supervisor's records of faults")


def symptoms(records: Iterable[Record]) -> Iterator[Record]:
    """A lost message stays, because the gym's hints lead to it, but the reason for its loss does not."""
    for record in records:
        if record[4] == DROP:
            yield (*record[:8], "lost")
        elif record[4] not in _CAUSES:
            yield record
