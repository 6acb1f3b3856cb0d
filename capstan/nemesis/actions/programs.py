"""Says which faults cannot reach the hosts that run Kubernetes' own programs.

These programs have no disk, clock or bus of Capstan's. Only signals and faults of TCP act on them.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from cluster.base.errors import UsageError
from cluster.faults.container_rules import out_of_reach_effect
from cluster.faults.rules import (
    ConnectionFault,
    DiskFault,
    Duplicate,
    KillAfter,
    Rule,
)

Hit = tuple[str, str, int, int]
REMEDY = "kill, pause, poweroff and network faults of the kinds tcp.* reach it"


@dataclass(frozen=True, slots=True)
class Reach:
    """Tells which faults reach Kubernetes' own programs. `programs` has the program of each host that runs one, and
    `machines` the machine of every host."""

    programs: Mapping[str, str]
    machines: Mapping[str, str]

    def narrow(self, rule: Rule) -> tuple[Rule, list[Hit]]:
        """Returns the rule without the hosts that it cannot reach, and a note for each of those.

        Raises UsageError if it can reach none of its targets."""
        if isinstance(rule, DiskFault | KillAfter):
            why = "writes its files directly" if isinstance(rule, DiskFault) else "sends no messages on the bus"
            missed = self.missed(rule.src, why)
            return replace(rule, src=tuple(name for name in rule.src if name not in self.programs)), missed
        if not rule.LINK_EFFECT or isinstance(rule, ConnectionFault):
            return rule, []
        if isinstance(rule, Duplicate):
            why = "speaks only TCP, which discards duplicates"
        elif not any(map(rule.matches_kind, ("tcp.syn", "tcp.data"))):
            why = "sends no messages on the bus"
        else:
            return rule, []
        # A machine is named for all that runs on it, and the counts show whether any message of these kinds came.
        sides = (side for side in (rule.src, rule.dst) if not set(side).isdisjoint(self.programs))
        return rule, [hit for side in sides for hit in self.missed(side, why)]

    def missed(self, targets: Sequence[str], why: str) -> list[Hit]:
        """Returns a note for each program on these hosts or machines. Raises UsageError if there is nothing else."""
        hosts = [host for host, machine in self.machines.items() if host in targets or machine in targets]
        missed = [host for host in hosts if host in self.programs]
        if missed and missed == hosts:
            text = f"this fault cannot reach {missed[0]}, because {self.programs[missed[0]]} {why}"
            raise UsageError(text, remedy=REMEDY)
        return [(host, out_of_reach_effect(f"{self.programs[host]} {why}"), 0, 1) for host in missed]
