"""Renders the machines of a cluster with their hosts, and the faults in force."""

from collections.abc import Mapping, Sequence

from capstan.connection.running_cluster import CLIENT_MACHINE
from capstan.execution.context import CLIENTS, OBSERVER
from cluster.base.wording import counted
from cluster.config.cluster_names import split
from cluster.config.name_ranges import in_order, summary
from cluster.world.interface import HostStatus

Hosts = Mapping[str, HostStatus]
Faults = Sequence[tuple[str, str, Sequence[str]]]
"""The ID, the type and the targets of each fault."""
MAX_MACHINES = 16
"""In a larger cluster, the machines on which all is well share a row, and so do the troubled ones beyond this many."""
_COLOURS = {"running": "ok", "paused": "unknown", "down": "fail"}


def card(
    colour: str,
    word: str,
    title: str,
    notes: Sequence[str],
    hosts: Hosts | None = None,
    faults: Faults = (),
    leader: str = "",
    heading: str = "fault in force",
) -> str:
    from capstan.report import templates  # a slow import that commands do without

    listed = [(id, type, summary(targets) or "all") for id, type, targets in faults]
    rows = _rows(_own(hosts or {}), leader)
    return templates.for_notebook("cluster", colour, word, title, notes, rows, listed, heading)


def colour_of(hosts: Hosts, faults: Faults) -> str:
    """Returns green only if nothing is known to be wrong."""
    return "unknown" if faults or any(host.state != "running" for host in _own(hosts).values()) else "ok"


def _own(hosts: Hosts) -> Hosts:
    """Leaves out the hosts through which programs and scenarios reach the cluster."""
    return {
        name: host for name, host in hosts.items() if split(host.machine)[1] not in (OBSERVER, CLIENTS, CLIENT_MACHINE)
    }


def _rows(hosts: Hosts, leader: str) -> list[tuple[str, list[tuple[str, str]]]]:
    on: dict[str, list[str]] = {}
    for name, host in hosts.items():
        on.setdefault(host.machine, []).append(name)

    def label(name: str) -> tuple[str, str]:
        state = hosts[name].state
        return _COLOURS[state], name + (f" ({state})" if state != "running" else " (leader)" * (name == leader))

    def shared(machines: Sequence[str]) -> tuple[str, list[tuple[str, str]]]:
        states: list[str] = [hosts[name].state for machine in machines for name in on[machine]]
        counts = [(colour, state, states.count(state)) for state, colour in _COLOURS.items()]
        return summary(machines), [(colour, f"{counted(n, 'host')} {state}") for colour, state, n in counts if n]

    machines = sorted(on, key=lambda machine: (split(machine)[0], in_order(machine)))
    well = {m for m in machines if all(hosts[name].state == "running" and name != leader for name in on[m])}
    alone = machines if len(machines) <= MAX_MACHINES else [m for m in machines if m not in well]
    groups = (alone[MAX_MACHINES:], sorted(well.difference(alone)))
    rows = [(machine, [label(name) for name in on[machine]]) for machine in alone[:MAX_MACHINES]]
    return rows + [shared(group) for group in groups if group]
