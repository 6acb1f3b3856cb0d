"""What faults make of the network: the state of each link between machines, and the sides of a cut."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import permutations, product

from cluster.faults.rules import Link, Rule

CUT = "cut"
CHOSEN = "a choice"
"""The origin of a fault that is a choice in force."""
MOST_WORKERS = 40
"""Of more, the links between each other are left out: a thousand have a million."""
WORST_FIRST = (CUT, "partly cut", "lossy", "slow", "faulty")


@dataclass(frozen=True, slots=True)
class Fault:
    """A fault that is in force. `effect` is what it does to the links that its `rules` match, and `hit` says in words
    what it has hit. `until` is 0 if it has no end, and `since` is 0 if its beginning is not known."""

    id: str
    text: str
    effect: str = ""
    rules: tuple[Rule, ...] = ()
    hit: str = ""
    until: float = 0.0
    origin: str = ""
    since: float = 0.0
    ids: tuple[str, ...] = ()
    """Those under which `capstan faults` lists it."""


@dataclass(frozen=True, slots=True)
class Side:
    """Members of the store that reach each other, and the machines that reach only these."""

    members: tuple[str, ...]
    machines: tuple[str, ...]


def link_states(machine_of: Mapping[str, str], faults: Sequence[Fault]) -> dict[str, str]:
    """By "FROM TO", for each direction that a fault acts on."""
    hosts: dict[str, list[str]] = {}
    for host, machine in machine_of.items():
        hosts.setdefault(machine, []).append(host)
    rules = [(fault.effect, rule) for fault in faults if fault.effect for rule in fault.rules]
    states = {}
    for a, b in _pairs(list(hosts)) if rules else ():
        links = [Link(src, a, dst, b) for src in hosts[a] for dst in hosts[b]]
        found = []
        for effect, rule in rules:
            if matched := sum(map(rule.matches_link, links)):
                found.append("partly cut" if effect == CUT and (rule.kinds or matched < len(links)) else effect)
        if found:
            states[f"{a} {b}"] = min(found, key=WORST_FIRST.index)
    return states


def _pairs(machines: Sequence[str]) -> list[tuple[str, str]]:
    workers = [name for name in machines if name.startswith("worker")]
    if len(workers) <= MOST_WORKERS:
        return list(permutations(machines, 2))
    others = [name for name in machines if not name.startswith("worker")]
    return [*permutations(others, 2), *product(others, workers), *product(workers, others)]


def sides(machine_of: Mapping[str, str], members: Sequence[str], faults: Sequence[Fault]) -> list[Side]:
    """The smallest first. A machine that reaches members of several sides is on none."""
    cuts = [rule for fault in faults if fault.effect == CUT for rule in fault.rules if not rule.kinds]

    def talk(a: str, b: str) -> bool:
        one, other = (a, machine_of.get(a, a)), (b, machine_of.get(b, b))
        one, other = (end if end[0] in machine_of else ("", end[1]) for end in (one, other))
        return not any(r.matches_link(Link(*one, *other)) or r.matches_link(Link(*other, *one)) for r in cuts)

    groups = _connected(members, talk)
    machines = sorted(set(machine_of.values()))
    reached = {m: [group for group in groups if any(talk(m, member) for member in group)] for m in machines}
    found = [Side(group, tuple(m for m in machines if reached[m] == [group])) for group in groups]
    found += [Side((), group) for group in _connected([m for m in machines if not reached[m]], talk)]
    return sorted(found, key=lambda side: (len(side.members), side.members, side.machines))


def _connected(names: Sequence[str], talk: Callable[[str, str], bool]) -> list[tuple[str, ...]]:
    groups: list[tuple[str, ...]] = []
    for name in names:
        near = [group for group in groups if any(talk(name, other) for other in group)]
        groups = [group for group in groups if group not in near]
        groups.append(tuple(sorted((name, *(other for group in near for other in group)))))
    return groups
