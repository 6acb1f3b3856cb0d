"""The two worlds of the tour: how its cluster starts and stops, what the time is, and how a Service is asked."""

import asyncio
import os
import time
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from capstan.cli.tour_parts.report import TourReport
from capstan.connection import opening
from capstan.connection.running_cluster import RunningCluster
from capstan.lifecycle import boot
from capstan.lifecycle.options import options
from cluster.api import views
from cluster.api.meta import Object, name_of, uid_of
from cluster.base import http1
from cluster.base.files.listing import matching
from cluster.proc.launch import down
from cluster.proc.platform.endpoints import Endpoint
from cluster.proc.world import ProcWorld
from cluster.sim import SimWorld
from cluster.supervisor.registry import is_free
from cluster.topology import ClusterPaths, placements

_COMPONENTS = 19
_REQUEST_TIMEOUT = 2.0
_CLIENT = "tour-client"


@dataclass(frozen=True, slots=True)
class Stage:
    """A cluster on which the steps run."""

    running: RunningCluster
    now: Callable[[], float]
    """Returns the time of day by the clock that stamps the cluster's objects."""
    ask: Callable[[str, int, Sequence[Object]], Awaitable[str]] | None
    """Sends a request to an address and a port, and returns the name of the given pod that has answered, or "".
    Raises OSError if no answer comes. Simulated pods of real processes cannot be asked."""


def _show_machines(tour: TourReport, machines: Mapping[str, str]) -> None:
    """Prints the components of each machine. `machines` has the machine of each component."""
    for machine in dict.fromkeys(machines.values()):
        tour.write_line(f"   {machine}: {', '.join(name for name, on in machines.items() if on == machine)}")


# ── real processes ───────────────────────────────────────────────────────────────────────────────────────────


async def start_processes(tour: TourReport, plan: boot.Boot, where: Path) -> list[Endpoint]:
    """Returns the places of the components on the bus."""
    spec, placed = plan.spec, placements(plan.spec, ClusterPaths(pki="pki"))
    tour.title(f"1 Start a cluster of {spec.masters} masters and {spec.workers} workers")
    began = time.monotonic()
    seconds = (await boot.up(where, plan)).ready - began
    async with RunningCluster.named(where.name) as running:
        hosts = list((await running.world.status())["hosts"].values())
    _show_machines(tour, {host["name"]: host["machine"] for host in hosts})
    alive = [h for h in hosts if _alive(h["pid"])]
    tour.data["up"] = {"ready_seconds": round(seconds, 3), "pids": {h["name"]: h["pid"] for h in hosts}}
    tour.expect(
        len({h["pid"] for h in alive}) == len(placed) == _COMPONENTS,
        f"{len(alive)} components run, each in a process of its own",
    )
    tour.expect(True, f"all nodes are Ready {seconds:.2f} s after the start")
    return [(host["ip"], host["port"]) for host in hosts]


def _alive(pid: int | None) -> bool:
    try:
        os.kill(pid or -1, 0)
    except ProcessLookupError, PermissionError, OverflowError:
        return False
    return bool(pid)


def process_stage(running: RunningCluster) -> Stage:
    async def ask(ip: str, port: int, pods: Sequence[Object]) -> str:
        text = await fetch(ip, port)
        return next((name for name in map(name_of, pods) if name in text), "")

    return Stage(running, time.time, None if running.context.spec.runtime == "simulated" else ask)


async def fetch(ip: str, port: int, timeout: float = _REQUEST_TIMEOUT) -> str:
    """The response of one HTTP GET over a new TCP connection. OSError or TimeoutError if there is none."""
    async with asyncio.timeout(timeout):
        reader, writer = await asyncio.open_connection(ip, port)
        try:
            writer.write(http1.encode_single_get(ip, "/"))
            data = await reader.read()
        finally:
            writer.close()
    return data.decode(errors="replace")


async def stop_processes(tour: TourReport, where: Path, endpoints: Sequence[Endpoint]) -> None:
    if not (where / "cluster.json").exists():
        return
    tour.title("6 Stop the cluster")
    pids = list(tour.data.get("up", {}).get("pids", {}).values())
    if ProcWorld(where).layout.is_up():
        down(where)
    left = [pid for pid in pids if _alive(pid)]
    taken = [f"{ip}:{port}" for ip, port in endpoints if not is_free(ip, port)]
    sockets = [path.name for path in matching(where, "run/*.sock")]
    tour.data["down"] = {"ended": len(pids) - len(left), "left": left, "ports": taken, "sockets": sockets}
    tour.expect(not left, f"{len(pids) - len(left)} processes ended, {len(left)} are left")
    tour.expect(
        not taken and not sockets,
        f"all {len(endpoints)} ports are free again{', but not ' + str(taken + sockets) if taken + sockets else ''}",
    )


# ── the simulator ────────────────────────────────────────────────────────────────────────────────────────────


async def simulated_stage(tour: TourReport, world: SimWorld, store: str = "raft") -> Stage:
    """Starts the cluster in a simulated world, where it ends with that world."""
    from nodes.network.datapath.simulated import SimulatedDataPath  # the tour on processes starts without it

    spec = options.simulated_spec({"store": store})
    tour.title(f"1 Start a simulated cluster of {spec.masters} masters and {spec.workers} workers")
    began = world.time()
    running = await opening.simulated(world, spec)
    seconds, hosts = world.time() - began, await world.host_statuses()
    machines = {placed.name: placed.machine for placed in placements(spec)}
    _show_machines(tour, machines)
    alive = [name for name in machines if hosts[name].state == "running"]
    tour.data["up"] = {"ready_seconds": round(seconds, 3), "components": alive}
    tour.expect(len(alive) == len(machines), f"{len(alive)} components run, with the code that real processes run")
    tour.expect(True, f"all nodes are Ready {seconds:.2f} s after the start")

    host = await running.context.host(_CLIENT, "client")
    network = world.network
    path = SimulatedDataPath(network.rules, network.records, running.context.rng(_CLIENT), host.links, host.bus)

    async def ask(ip: str, port: int, pods: Sequence[Object]) -> str:
        by_uid = {uid_of(pod): pod for pod in pods}

        def listens(uid: str, container: str, wanted: int) -> bool:
            containers = views.containers(by_uid[uid]) if uid in by_uid else ()
            return any(each["containerPort"] == wanted for c in containers for each in c.get("ports") or ())

        async with asyncio.timeout(_REQUEST_TIMEOUT):
            uid, *_ = await path.exchange(("127.0.0.1", "", ""), (ip, port), (0, 0), listens)
        return name_of(by_uid[uid])

    return Stage(running, host.clock.now, ask)
