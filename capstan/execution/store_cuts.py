"""Says what the cuts in force mean for a member of the store, before the member has noticed them."""

from collections.abc import Mapping

from cluster.faults.rules import Link
from cluster.faults.ruleset import RuleSet


def is_cut_off(member: str, machines: Mapping[str, str], rules: RuleSet) -> bool:
    """Returns whether `member` lacks the links for a majority. `machines` has the machine of every member."""
    here, cuts = (member, machines[member]), 0
    for peer in machines.items():
        links = Link(*here, *peer), Link(*peer, *here)
        if peer != here and any(rules.blocking_partition(link, "raft.append", 0) for link in links):
            cuts += 1
    return 2 * cuts >= len(machines)
