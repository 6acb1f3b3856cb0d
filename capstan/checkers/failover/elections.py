"""Finds the elections of a run, and says whether its faults have spared the leader of the store."""

from collections.abc import Sequence

from capstan.checkers.application import struck_targets
from capstan.checkers.fault_windows import hitting, machine_of
from capstan.checkers.object_checks import journal_events
from capstan.checkers.reach import hosts_of
from capstan.history.effects import NOT_RUNNING
from capstan.history.run import InjectedFault, Run

Election = tuple[float, str]
"""The time of an election, and the host that won it."""


def leader_elections(run: Run, role: str) -> list[Election]:
    """Returns each election: of the store by term, of other components by their Lease."""
    found = []
    for time, host, data, _ in journal_events(run, "role"):
        of_role = type(data.get("term")) is int if role == "store" else data.get("name") == role
        if of_role and data.get("role") == "leader":
            found.append((time, host))
    return found


def leader_at(elections: Sequence[Election], moment: float) -> str:
    return next((host for time, host in reversed(elections) if time <= moment), "")


def lasting_leader(run: Run, role: str, since: float) -> str:
    """Returns the host that led from this time to the end of the run, or "" if none is known to have."""
    elections = leader_elections(run, role)
    return "" if any(time > since for time, _ in elections) else leader_at(elections, since)


def spared_leader(run: Run) -> str:
    """Returns a sentence if faults have cut off or stopped members of the store, and no election has followed.

    It is no gap, because an experiment on a follower means just that."""
    members = hosts_of(run, "store")
    losses = [fault for fault in hitting(run) if fault.did("cut", *NOT_RUNNING)]
    faults = [fault for fault in losses if any(_strikes(run, fault, member) for member in members)]
    if len(members) < 2 or run.members or not faults:
        return ""
    leader = lasting_leader(run, "store", min(fault.since for fault in faults))
    if not leader:
        return ""
    if any(_strikes(run, fault, leader) for fault in hitting(run)):
        return "The store kept its leader, and no election took place."
    return "The store's leader was not struck, and no election took place."


def _strikes(run: Run, fault: InjectedFault, host: str) -> bool:
    return not struck_targets(fault).isdisjoint((host, machine_of(run, host)))
