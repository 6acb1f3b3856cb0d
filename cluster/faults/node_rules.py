"""The faults that a node's kubelet applies itself, in every world, as that kubelet sees them."""

from cluster.faults.api_faults import ApiFaultInjector
from cluster.faults.rules import NodeRule
from cluster.world.host import Host


def node_rules[Kind: NodeRule](host: Host, kind: type[Kind]) -> list[Kind]:
    """Returns the rules of a kind that are in force on the host's machine, the earliest first."""
    faults = host.faults
    if not isinstance(faults, ApiFaultInjector):
        return []
    return [rule for rule in faults.rules.rules if isinstance(rule, kind) and faults.machine in rule.src]


def count_hit(host: Host, rule: NodeRule, effect: str) -> None:
    """Adds to the rule's evidence that it has had this effect on the host's machine."""
    assert isinstance(host.faults, ApiFaultInjector)  # or else it would have no rules
    host.faults.rules.count(rule.id, host.faults.machine, effect, True)
