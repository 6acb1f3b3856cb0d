"""Builds the `Host` of a process from its settings: clock, links, bus, disk and journal."""

import asyncio
import os
import socket
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack, closing
from dataclasses import dataclass
from pathlib import Path
from random import Random
from typing import Any

from cluster.bus.zeromq.bus import BusOptions, ZmqBus
from cluster.bus.zeromq.curve_auth import CurveAuth
from cluster.bus.zeromq.curve_keys import KeyPair
from cluster.bus.zeromq.network_state import NetworkState
from cluster.config.addresses import host_ip, machine_ip
from cluster.faults.api_faults import ApiFaultInjector
from cluster.faults.disk_faults import DiskFaultInjector
from cluster.proc.disk.disk import ProcDisk
from cluster.proc.journal import Journal
from cluster.proc.layout import NETWORK_SOCKET
from cluster.proc.network.client import connect, ensure_data_path
from cluster.proc.reason_files import ReasonFile
from cluster.proc.text_log import EventHook
from cluster.supervisor.control_protocol import ControlClient
from cluster.supervisor.os_process import core_times
from cluster.world.host import Host, Processes, power_of


def _cpu_wait() -> float:
    times = core_times(os.getpid())
    return times.waited if times else 0.0


class ProcClock:
    """Real time with the machine's skew, and the time of the host's event loop."""

    def __init__(self, network: NetworkState, loop: asyncio.AbstractEventLoop) -> None:
        self._network = network
        self._loop = loop
        self._loop_ahead = loop.time() - time.monotonic()

    def now(self) -> float:
        now = self._network.time()
        offset, rate, since = self._network.skew
        return now + offset + (now - since) * (rate - 1.0)

    def monotonic(self) -> float:
        """Returns the loop's time, with the fraction of a millisecond that uvloop leaves out.

        Components compare this with `loop.time()` and pass it to `call_at`, so `time.monotonic` alone will not do. On
        macOS uvloop's clock counts the time for which the machine has slept, and Python's does not. After a night's
        sleep every deadline would be hours overdue, and a leader whose Lease has lapsed would go on writing.
        """
        if self._network.drifting_loop is not None:
            return self._network.drifting_loop.time()
        coarse = self._loop.time()
        fine = time.monotonic() + self._loop_ahead
        if fine >= coarse:
            return fine
        self._loop_ahead += coarse - fine
        return coarse


class ProcLinks:
    def __init__(self, network: NetworkState, control: Path | None = None) -> None:
        self._network = network
        self._control = control

    async def _connect(self, ip: str, port: int) -> socket.socket | None:
        """Opens a TCP connection over the data path, where faults reach it.

        Returns None on a machine outside of the cluster, such as the observer's, which is to connect directly."""
        network = self._network
        if self._control is None or not network.machine.startswith(("master-", "worker-")):
            return None
        subnet = int(ip.split(".")[1])
        source = host_ip(subnet, network.name) or machine_ip(subnet, network.machine)
        path = self._control.with_name(NETWORK_SOCKET)
        await ensure_data_path(path)
        return await connect(ip, port, source, path)

    @property
    def network(self) -> NetworkState:
        """For the data path, which applies every rule itself."""
        return self._network

    def connected(self, machine: str) -> bool:
        return self._network.connected(machine)

    def on_change(self, callback: Callable[[], None]) -> None:
        self._network.on_rules(callback)


@dataclass(slots=True)
class HostHandle:
    """A host, and what must be closed when it leaves."""

    host: Host
    bus: ZmqBus
    disk: ProcDisk
    journal: Journal
    network: NetworkState

    def close(self) -> None:
        self.bus.close()
        self.network.close()
        self.disk.close()
        self.journal.close()


def build_host(
    network: NetworkState, settings: Mapping[str, Any], auth: CurveAuth, log_event: EventHook | None = None
) -> HostHandle:
    """`settings`: those of `Supervisor.host_settings`. The loop must be running.

    After an error only `network` is still open, so that the caller can report it."""
    with ExitStack() as opened:
        handle = _open_host(opened, network, settings, auth, log_event)
        opened.pop_all()
    return handle


def _open_host(
    opened: ExitStack, network: NetworkState, settings: Mapping[str, Any], auth: CurveAuth, log_event: EventHook | None
) -> HostHandle:
    name, boot, seed = settings["name"], settings["boot"], settings["seed"]
    network.configure(settings)
    where = settings["journal"]
    journal = Journal(
        Path(where["path"]),
        where["level"],
        where["cap"],
        log_event,
        numbered=where.get("numbered", False),
        on_error=lambda error: network.send({"op": "journal-failed", "error": error}),
        reasons=ReasonFile(where["reasons"]) if where.get("reasons") else None,
    )
    opened.callback(journal.close)
    keys = KeyPair.read(Path(settings["key"])) if settings.get("key") else None
    bus = ZmqBus(auth, BusOptions(name, boot, seed, keys, settings.get("batch", False)), network, journal)
    opened.callback(bus.close)
    network.attach(bus.loop)
    journal.attach(bus.loop)
    scope = (network.rules, name, settings["machine"], network.time)
    disk_faults = DiskFaultInjector(*scope, Random(f"{seed}/disk/{name}/{boot}"), bus.hindrances, network.disabled)
    disk = ProcDisk(Path(settings["data"]), in_thread=settings["sync_in_thread"], rules=disk_faults)
    opened.callback(disk.close)

    def note(event: str, data: Mapping[str, Any]) -> None:
        bus.note(event, dict(data))

    async def ask_supervisor(op: str, fields: Mapping[str, Any]) -> Any:
        with closing(await ControlClient.open(Path(settings["control"]))) as supervisor:
            return await supervisor.call(op, **fields)

    async def power(machine: str) -> str:
        hosts = (await ask_supervisor("hosts", {})).values()
        return power_of([each["state"] not in ("dead", "exited") for each in hosts if each["machine"] == machine])

    host = Host(
        name=name,
        machine=settings["machine"],
        boot=boot,
        clock=ProcClock(network, bus.loop),
        rng=Random(f"{seed}/{name}/{boot}"),
        bus=bus,
        ports=bus,
        in_flight=bus.in_flight,
        cpu_wait=_cpu_wait,
        is_starved=network.is_starved,
        disk=disk,
        links=ProcLinks(network, Path(settings["control"])),
        note=note,
        power=power,
        processes=Processes(settings["machine"], ask_supervisor),
        cut_from=network.cut_from,
        names=lambda: network.peers,
        has_faults=lambda: bool(network.rules.rules),
        has_selective_faults=network.rules.has_selective,
        is_disabled=network.disabled.__contains__,
        faults=ApiFaultInjector(*scope, Random(f"{seed}/faults/{name}/{boot}"), bus.hindrances),
    )
    return HostHandle(host, bus, disk, journal, network)
