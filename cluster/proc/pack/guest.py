"""One boot of a host in a pack: what `child.py` is for a host with a process of its own."""

import logging
import os
import signal
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from random import Random
from typing import Any

from cluster.bus.zeromq.bus import BusOptions
from cluster.faults.api_faults import ApiFaultInjector
from cluster.faults.disk_faults import DiskFaultInjector
from cluster.faults.rules import Link
from cluster.proc import text_log
from cluster.proc.child import BEGUN, failure_reason
from cluster.proc.journal import Journal
from cluster.proc.pack import REGISTERED
from cluster.proc.pack.bus import GuestBus
from cluster.proc.pack.commons import Commons
from cluster.proc.pack.disk import GuestDisk
from cluster.proc.pack.loop import GuestLoop
from cluster.proc.reason_files import ReasonFile
from cluster.world.host import Address, Component, Host
from cluster.world.interface import Spec, resolve

FILE_BYTES = 128_000
"""Of a guest's log, and of its journal in a cluster that lives long: there are thousands of them."""
REASON_BYTES = 32_000
_GATHER = 0.1
"""Seconds for which a guest of such a cluster collects records, so that a request and its answer share one write. A
guest that is killed still writes them; only a crash of the pack loses them."""


class GuestClock:
    def __init__(self, time: Callable[[], float], loop: GuestLoop, skew: list[float]) -> None:
        self.skew = skew
        self.monotonic = loop.time
        self._time = time

    def now(self) -> float:
        now = self._time()
        offset, rate, since = self.skew
        return now + offset + (now - since) * (rate - 1.0)


class GuestLinks:
    """`pack`: for components that share work with their neighbours."""

    def __init__(self, pack: Commons, name: Address, machine: str) -> None:
        self.pack = pack
        self.callbacks: list[Callable[[], None]] = []
        self._name = name
        self._machine = machine

    def connected(self, machine: str) -> bool:
        return machine == self._machine or not self._is_cut(Link("", machine, "", self._machine), "tcp.data")

    def reaches(self, peer: Address, kind: str, *, count: bool = False) -> bool:
        """Whether no partition stops such messages, in either direction. `count`: as evidence of the fault."""
        found = self.pack.network.peers.get(peer)
        return found is not None and not self._is_cut(Link(peer, found.machine, self._name, self._machine), kind, count)

    def has_fault(self, peer: Address, kinds: Sequence[str]) -> bool:
        """Returns whether a rule in force acts on one of these kinds of messages to or from the peer."""
        network = self.pack.network
        found = network.peers.get(peer)
        if found is None or not network.rules.rules:
            return False
        links = (
            Link(peer, found.machine, self._name, self._machine),
            Link(self._name, self._machine, peer, found.machine),
        )
        return any(any(map(rule.matches_kind, kinds)) for link in links for rule, _ in network.rules.on(link))

    def _is_cut(self, link: Link, kind: str, count: bool = False) -> bool:
        rules, now = self.pack.network.rules, self.pack.network.time()
        back = Link(link.dst, link.dst_machine, link.src, link.src_machine)
        return any(rules.blocking_partition(way, kind, now, count=count) for way in (link, back))

    def on_change(self, callback: Callable[[], None]) -> None:
        self.callbacks.append(callback)


class Guest:
    """`settings`: those of `Supervisor.host_settings`, with target and config."""

    def __init__(self, pack: Commons, settings: Mapping[str, Any]) -> None:
        name, machine, boot, seed = (settings[key] for key in ("name", "machine", "boot", "seed"))
        component = resolve(Spec(settings["target"], settings["config"]))
        network, where = pack.network, settings["journal"]
        self._pack = pack
        self._ended = False
        self._log = logging.Logger(name, settings["log_level"].upper())
        self._log_file = text_log.RotatingFile(settings["log"], "a", FILE_BYTES, 1, "utf-8", errors="backslashreplace")
        self._log.addHandler(self._log_file)
        self._journal = Journal(
            Path(where["path"]),
            where["level"],
            min(where["cap"], FILE_BYTES) if where["numbered"] else where["cap"],
            text_log.event_hook(name, self._log, self._log_file),
            numbered=where["numbered"],
            on_error=lambda error: network.send({"op": "journal-failed", "error": error}),
            reasons=ReasonFile(where["reasons"], REASON_BYTES) if where.get("reasons") else None,
        )
        if where["numbered"]:
            self._journal.gather = _GATHER
        self._journal.attach(pack.loop)
        self.loop = GuestLoop(pack.loop, self._callback_failed)  # type: ignore[abstract]
        self.loop.set_rate(settings["drift"])
        self.bus = GuestBus(pack.bus, BusOptions(name, boot, seed), self._journal, self.loop, self.kill)
        self.clock = GuestClock(network.time, self.loop, settings["skew"])
        self.links = GuestLinks(pack, name, machine)
        scope = (network.rules, name, machine, network.time)
        disk_faults = DiskFaultInjector(
            *scope, Random(f"{seed}/disk/{name}/{boot}"), self.bus.hindrances, network.disabled
        )
        self._disk = GuestDisk(Path(settings["data"]), pack.volatile.setdefault(name, {}), disk_faults)
        rng = Random(f"{seed}/{name}/{boot}")
        faults = ApiFaultInjector(*scope, Random(f"{seed}/faults/{name}/{boot}"), self.bus.hindrances)
        self.host = Host(
            name,
            machine,
            boot,
            self.clock,
            rng,
            self.bus,
            self._disk,
            self.links,
            self._note,
            faults,
            ports=self.bus,
            is_disabled=network.disabled.__contains__,
            has_faults=lambda: bool(network.rules.rules),
        )
        self._log.info("started (boot %d, in %s, pid %d)", boot, pack.host.name, os.getpid())
        self._note("boot", {})
        pack.report(name, {"op": "running"})
        self.loop.create_task(self._run(component))
        self.loop.call_soon(pack.report, name, {"op": "reached", "step": BEGUN})

    def kill(self) -> None:
        self._end(0, int(signal.SIGKILL))

    def _note(self, event: str, data: Mapping[str, Any]) -> None:
        if not self._ended:
            self.bus.note(event, dict(data))
            if event == REGISTERED:
                self._pack.report(self.host.name, {"op": "reached", "step": event})

    async def _run(self, component: Component) -> None:
        try:
            await component(self.host)
        except (Exception, SystemExit) as error:
            self._fail(error)
        else:
            self._note("exit", {"error": ""})
            self._end(0, 0)

    def _callback_failed(self, context: dict[str, Any]) -> None:
        if "handle" in context:
            self._fail(context["exception"])
        else:
            self._log.error("%s", context["message"], exc_info=context.get("exception"))

    def _fail(self, error: BaseException) -> None:
        if not self._ended:
            self._log.error("ended: %s", failure_reason(error), exc_info=error)
            self._pack.report(self.host.name, {"op": "ended", "error": failure_reason(error)})
            self._note("exit", {"error": failure_reason(error)})
            self._end(1, 0)

    def _end(self, code: int, number: int) -> None:
        if self._ended:
            return
        self._ended = True
        self._journal.messages = False  # the pack's socket may yet lose one, which would open the file again
        for part in (self.bus, self._disk, self._journal, self._log_file):
            part.close()
        self.loop.kill()
        self._pack.exited(self.host.name, code, number)
