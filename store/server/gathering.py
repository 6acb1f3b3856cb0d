"""Decides when a leader lets the renewals of Leases wait for each other, so that they share one entry and one sync.

A small cluster sends them at the same ticks, but they arrive one by one within some milliseconds. No other write ever
waits: it takes the renewals with it at once.
"""

from collections.abc import Sequence
from typing import Final

from store.server.commands import UPDATE
from store.server.pending import Proposal

SHARE: Final = 0.4
"""Renewals are gathered for this share of a heartbeat after a tick."""
_LEASES: Final = b"/registry/leases/"


def gathering_ends(now: float, period: float, heartbeat: float) -> float:
    """Returns the time until which renewals wait that are here now. Between two ticks it has passed already."""
    return now - now % period + SHARE * heartbeat


def are_renewals(proposals: Sequence[Proposal]) -> bool:
    for proposal in proposals:
        for operation in proposal.operations:
            if operation[0] != UPDATE or not operation[3].startswith(_LEASES):
                return False
    return True
