"""Which nodes' proxies may serve a client whose own machine has none, such as one outside of the cluster.

Such a client must not learn through a cut what only the other side knows. Take `worker-0,worker-1 | worker-2,master-0`
with the client beside worker-0. The control plane soon takes the pods of worker-0 out of their Services, but only the
proxy of worker-2 hears of that. The client keeps the old endpoints of its side, and so keeps getting answers.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from cluster.faults.rules import OUTSIDE, Corrupt, Loss, Partition, Rule


@dataclass(frozen=True, slots=True)
class _Side:
    """One end of a cut. `names` are with it, and `lost` are the names that a client there cannot reach."""

    names: frozenset[str]
    lost: frozenset[str]
    rule: Rule

    def has(self, machine: str, client: str) -> bool:
        """A client that the rule has put beside a pod uses the proxies that the pod's machine would."""
        neighbour = self.rule.neighbour_of(client)
        return (neighbour[1] if neighbour else machine) in self.names


class ProxyChoice:
    """The sides of the cuts among some rules."""

    def __init__(self, rules: Iterable[Rule] = ()) -> None:
        self._sides = [side for rule in rules if _is_cut(rule) for side in _sides_of(rule)]

    def nodes_for(self, machine: str, nodes: list[str], client: str = "") -> list[str]:
        """Returns those of the nodes that are on this machine's side of every cut. A side without a node, such as one
        of pods or masters, gets those that it reaches. One that reaches none gets all."""
        sides = [side for side in self._sides if side.has(machine, client)]
        for side in sides:
            nodes = [node for node in nodes if node not in side.lost] or nodes
        for side in sides:
            nodes = [node for node in nodes if node in side.names] or nodes
        return nodes


def _is_cut(rule: Rule) -> bool:
    loses_all = isinstance(rule, Loss | Corrupt) and rule.probability == 1 and not rule.kinds
    return loses_all or isinstance(rule, Partition)


def _sides_of(rule: Rule) -> Iterator[_Side]:
    whole = rule.with_outside()
    for end, near, far in (("src", whole.src, whole.dst), ("dst", whole.dst, whole.src)):
        yield _Side(frozenset(near), frozenset(far), rule)
        if f"beside-{end}" in rule.outside:
            yield _Side(frozenset((*near, OUTSIDE)), frozenset(), rule)
