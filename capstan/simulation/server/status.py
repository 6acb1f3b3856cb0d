"""Answers the supervisor's operations that only look. They change nothing in the simulation, so they are no inputs."""

from collections.abc import Callable, Mapping
from typing import Any

from capstan.simulation.server.prospect import in_force, is_paused, prospect
from capstan.simulation.server.simulation import Simulation
from cluster.base.errors import OwnCodeError, UsageError
from cluster.faults.rules import to_data
from cluster.sim.host import SimHost
from cluster.sim.read_only_disk import ReadOnlySimDisk
from cluster.supervisor.control_protocol import Message


def hosts(simulation: Simulation) -> Message:
    world = simulation.world
    return {name: _describe(simulation, world.network.hosts[name]) for name in world.hosts()}


def _describe(simulation: Simulation, host: SimHost) -> Message:
    error = simulation.world.exits.get(host.name) if (host.name, host.boots) in simulation.world.raised else None
    boot, ending = simulation.world.planned_exits.get(host.name, (0, None))
    restarts = ending is not None and boot == host.boots
    if host.boot is not None:
        state = "stopped" if is_paused(host.boot) else "running"
    else:
        state = "exited" if restarts or error is not None else "dead"
    return {
        "name": host.name,
        "machine": host.machine.name,
        "boot": host.boots,
        "state": state,
        "reason": str(ending) if restarts else _reason(error),
        **({"restarts": True} if restarts else {}),
        "reached": None,
        "since": simulation.changed_at.get(host.name, 0.0),
        "target": simulation.targets.get(host.name, ""),
        "pid": 0,
        "rss": 0,
        "ip": "",
        "port": 0,
    }


def _reason(error: BaseException | None) -> str:
    if error is None:
        return ""
    return str(error) if isinstance(error, OwnCodeError | UsageError) else f"{type(error).__name__}: {error}"


def status(simulation: Simulation) -> Message:
    world = simulation.world
    faults, counts = world.held.status(), world.network.rules.counts()
    for rule in faults["rules"]:
        rows = counts.get(rule["id"], ())
        rule |= {"hit": sum(row[2] for row in rows), "passed": sum(row[3] for row in rows)}
    seats = (host for host in world.network.hosts.values() if host.is_client)
    return {
        **faults,
        "now": simulation.now,
        "hosts": hosts(simulation),
        "daemons": {},
        "choices": in_force(simulation),
        "seats": {host.name: {"machine": host.machine.name} for host in seats},
        "skews": world.skews(),
        "off": world.machines_off(),
        "config": {"journal": "messages"},
    }


def _disk(simulation: Simulation, message: Message) -> ReadOnlySimDisk:
    return ReadOnlySimDisk(simulation.world.disk_state(message["name"]))


def _file_sizes(simulation: Simulation, message: Message) -> Mapping[str, int]:
    disk = _disk(simulation, message)
    return {name: disk.size(name) for name in disk.names()}


def _time_before(simulation: Simulation, message: Message) -> float | None:
    chosen = [made.since for made in simulation.steering.chooser.made]
    return simulation.recent.time_before(message["to"], simulation.now, simulation.targets, chosen)


QUESTIONS: Mapping[str, Callable[[Simulation, Message], Any]] = {
    "hosts": lambda simulation, message: hosts(simulation),
    "rules": lambda simulation, message: [to_data(rule) for rule in simulation.world.network.rules.rules],
    "evidence": lambda simulation, message: simulation.world.network.rules.counts(),
    "crash-points": lambda simulation, message: {},
    "sync-volumes": lambda simulation, message: None,
    "files": _file_sizes,
    "choices": prospect,
    "time-before": _time_before,
    "read": lambda simulation, message: _disk(simulation, message).read_at(
        message["file"], message["offset"], message["size"]
    ),
}
"""Simulated containers write no files, so there is no volume to sync and no crash point to count."""
