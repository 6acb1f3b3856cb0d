"""Applies the rules for containers (cluster/faults/container_rules.py) to real processes, in the fork server.

Nothing here waits: stress and tracing happen in processes of their own, and the supervisor asks again until they have
begun. The memory and the disk of a stress are only counted, so that no amount can fill the user's machine.
"""

import errno
import os
import selectors
import signal
import socket
import sys
import time
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Protocol

from cluster.faults.container_rules import (
    DAMAGES,
    KEPT_DOWN,
    SYNC_WAYS,
    THROTTLED,
    ContainerClock,
    ContainerRule,
    CrashPoint,
    KillContainer,
    PauseContainer,
    StressContainer,
    VolumeFault,
    any_rule_from_data,
    container_label,
    out_of_reach_effect,
)
from cluster.faults.rules import to_data
from cluster.proc.tracing.tracer import start_tracer
from cluster.proc.volumes.servers import VolumeServers
from cluster.supervisor.containers.cpu_limits import CpuLimits
from cluster.supervisor.control_protocol import Message, SelectorConnection, encode_frame

_STRESS = str(Path(__file__).with_name("stress.py"))
_NOT_YET = "not yet under CPU pressure"
"""The evidence until a stress reports, which remains if the fault ends first, as on a busy machine."""


class Container(Protocol):
    """What faults need of a container that runs. `pod` is "namespace/name"."""

    id: str
    pid: int
    pod: str
    name: str
    machine: str

    @property
    def tracked(self) -> list[str]:
        """Returns the mountPaths of its volumes that a file server has."""

    @property
    def contained(self) -> bool: ...

    @property
    def mounts(self) -> Mapping[str, str]:
        """For each mountPath, the path by which its processes reach it."""

    def processes(self) -> list[int]: ...


@dataclass(slots=True)
class _Stress:
    """A process of `stress.py`. It writes a byte to `report` once it has begun."""

    pid: int
    report: int


@dataclass(slots=True)
class _Struck:
    """A running container, and what the rules that have met it do to it."""

    container: Container
    rules: dict[str, ContainerRule] = field(default_factory=dict)
    paused: bool = False
    stress: dict[str, list[_Stress]] = field(default_factory=dict)
    stressed_since: dict[str, float] = field(default_factory=dict)
    tracer: SelectorConnection | None = None
    asked: int = 0
    answered: int = 0
    """The versions of the last message to its tracer, and from it."""

    @property
    def traced_rules(self) -> list[ContainerRule]:
        clocks = [rule for rule in self.rules.values() if isinstance(rule, ContainerClock)]
        faults = (rule for rule in self.rules.values() if isinstance(rule, VolumeFault))
        return [*clocks, *(part for rule in faults for part in _left_to_tracer(rule, self.container))]


def _left_to_tracer(rule: VolumeFault, container: Container) -> Iterator[VolumeFault]:
    """Yields the parts of a rule that no file server carries out: those on volumes that are not tracked, and `stat`,
    which the kernel answers by itself."""
    if isinstance(rule, CrashPoint) or rule.way in (*SYNC_WAYS, *DAMAGES):
        return
    if not container.tracked:
        yield rule
        return
    stats = "stat" in rule.calls and (len(rule.calls) == 1 or os.uname().machine == "x86_64")
    for mount in (each for each in container.mounts if replace(rule, files=()).covers(each, "")):
        if os.path.normpath(f"/{mount.lstrip('/')}") not in container.tracked:
            yield replace(rule, volume=mount)
        elif stats:
            yield replace(rule, volume=mount, calls=("stat",))


class ContainerFaults:
    """Keeps the rules in force, applies them to containers and counts their hits. `running` returns the containers that
    run now, and `kill` ends those with these ids."""

    def __init__(
        self,
        selector: selectors.BaseSelector,
        running: Callable[[], Iterable[Container]],
        kill: Callable[[Collection[str]], None] = lambda ids: None,
        tracks_volumes: bool = False,
        cpu_limits: CpuLimits | None = None,
    ) -> None:
        self._cpu_limits = cpu_limits or CpuLimits(None)
        self.volumes = VolumeServers(selector, self._count, kill, tracks=tracks_volumes)
        self._selector, self._running = selector, running
        self._rules: dict[str, ContainerRule] = {}
        self._version = 0
        self._struck: dict[str, _Struck] = {}
        self._leaving: set[SelectorConnection] = set()
        """Tracers that have no rules any more, and have not ended yet."""
        self._counts: dict[tuple[str, str, str], list[int]] = {}
        """Hit and passed, by rule, container and effect."""

    # ── the supervisor ───────────────────────────────────────────────────────────────────────────────────────

    def update(self, message: Message) -> Message:
        """Takes {version, rules} and returns {settled, counts}. `settled`: all rules hold, and the counts are fresh."""
        if message["version"] > self._version:
            self._version, before = message["version"], self._rules
            rules = map(any_rule_from_data, message["rules"])
            self._rules = {rule.id: rule for rule in rules if isinstance(rule, ContainerRule)}
            new = [rule for rule in self._rules.values() if rule.id not in before]
            for container in list(self._running()):
                self._apply(container, new)
            self.volumes.update(self._version, self._rules.values(), new)
        counts: dict[str, list[tuple[str, str, int, int]]] = {}
        for (rule, label, effect), (hit, passed) in self._counts.items():
            counts.setdefault(rule, []).append((label, effect, hit, passed))
        waiting = self._leaving or any(each.tracer and each.answered < each.asked for each in self._struck.values())
        stresses = (each for struck in self._struck.values() for some in struck.stress.values() for each in some)
        waiting = waiting or any(each.report >= 0 for each in stresses)
        return {"settled": not waiting and self.volumes.is_settled, "counts": counts}

    # ── the life of a container ──────────────────────────────────────────────────────────────────────────────

    def refuses_start(self, pod: str, name: str, machine: str = "") -> str:
        """Returns the error for the kubelet if a fault keeps this container down, and else ""."""
        for rule in self._rules.values():
            if isinstance(rule, KillContainer) and rule.keep_down and rule.concerns(pod, name, machine):
                self._count(rule.id, container_label(pod, name), "kept from starting")
                return f"{KEPT_DOWN}: the fault {rule.id} keeps it down"
        return ""

    def check_exec(self, container: Container) -> None:
        """Raises OSError if the container is paused, as runc does."""
        if container.id in self._struck and self._struck[container.id].paused:
            raise OSError(errno.EBUSY, "cannot exec in a paused container", container.name)

    def started(self, container: Container) -> None:
        """Applies what outlasts a restart: clock and volume faults, the pause of its machine, and a keeping down that
        began during the start."""
        kills = [rule for rule in self._rules.values() if isinstance(rule, KillContainer) and rule.keep_down]
        traced = [rule for rule in self._rules.values() if isinstance(rule, ContainerClock | VolumeFault)]
        pauses = [r for r in self._rules.values() if isinstance(r, PauseContainer) and container.machine in r.src]
        self._apply(container, [*kills, *traced, *pauses])

    def hands_over(self, container: Container, pid: int, gate: int) -> bool:
        """Returns whether a tracer takes a new process of the container, and will let it begin by a byte on `gate`."""
        struck = self._struck.get(container.id)
        if struck is None or struck.tracer is None:
            return False
        try:
            socket.send_fds(struck.tracer.sock, [encode_frame({"pids": [pid]})], [gate])
        except OSError:
            return False
        return True

    def ended(self, container: Container, *, out_of_memory: bool = False) -> None:
        struck = self._struck.pop(container.id, None)
        if struck is not None:
            for rule in struck.stress if out_of_memory else ():
                self._count(rule, container_label(container.pod, container.name), "OOMKilled")
            struck.rules.clear()
            self._end_stress(struck)
            self._tell_tracer(struck)

    def stress_processes(self, container: Container) -> list[int]:
        """Returns the processes whose CPU time counts as the container's."""
        struck = self._struck.get(container.id)
        return [each.pid for some in struck.stress.values() for each in some if each.pid] if struck else []

    def stress_so_far(self, container: Container) -> Iterator[StressContainer]:
        """Yields each stress in a container, with the memory and the disk to which it has grown."""
        if (struck := self._struck.get(container.id)) is None:
            return
        for rule in struck.rules.values():
            if isinstance(rule, StressContainer):
                grown = int(rule.growth * (time.monotonic() - struck.stressed_since[rule.id]))
                yield replace(rule, memory=min(rule.memory, grown), disk=min(rule.disk, grown)) if rule.growth else rule

    def stress_memory(self, container: Container) -> int:
        return sum(rule.memory for rule in self.stress_so_far(container))

    @property
    def has_memory_stress(self) -> bool:
        rules = (rule for struck in self._struck.values() for rule in struck.rules.values())
        return any(isinstance(rule, StressContainer) and rule.memory for rule in rules)

    def reaped(self, pid: int) -> None:
        for struck in self._struck.values():
            for each in (each for some in struck.stress.values() for each in some if each.pid == pid):
                each.pid = 0

    # ── one container ────────────────────────────────────────────────────────────────────────────────────────

    def _apply(self, container: Container, new: Iterable[ContainerRule]) -> None:
        new = [rule for rule in new if rule.concerns(container.pod, container.name, container.machine)]
        if not new and container.id not in self._struck:
            return
        struck = self._struck.setdefault(container.id, _Struck(container))
        struck.rules = {rule.id: rule for rule in (*struck.rules.values(), *new) if rule.id in self._rules}
        label = container_label(container.pod, container.name)
        self._end_stress(struck)
        for rule in new:
            if isinstance(rule, StressContainer):
                self._begin_stress(struck, rule)
            elif isinstance(rule, KillContainer) and self._signal(struck, signal.SIGKILL):
                self._count(rule.id, label, "killed")
        pauses = [rule for rule in struck.rules.values() if isinstance(rule, PauseContainer)]
        if (pauses and new) or bool(pauses) != struck.paused:
            struck.paused = bool(pauses)
            if self._signal(struck, signal.SIGSTOP if pauses else signal.SIGCONT):
                for rule in (rule for rule in pauses if rule in new):
                    self._count(rule.id, label, "paused")
        self._tell_tracer(struck)
        if not struck.rules:
            del self._struck[container.id]

    def _signal(self, struck: _Struck, number: int) -> bool:
        """Signals all its processes, until a look finds none that was forked meanwhile. Returns whether it had any."""
        seen: set[int] = set()
        for _ in range(100):
            found = {*struck.container.processes(), *self.stress_processes(struck.container)} - seen
            if not found:
                break
            seen |= found
            for pid in sorted(found):
                with suppress(ProcessLookupError):
                    os.kill(pid, number)
        return bool(seen)

    def _count(self, rule: str, label: str, effect: str, hit: int = 1, passed: int = 0) -> None:
        pair = self._counts.setdefault((rule, label, effect), [0, 0])
        pair[0], pair[1] = pair[0] + hit, pair[1] + passed

    def _out_of_reach(self, struck: _Struck, rules: Iterable[str], why: str) -> None:
        for rule in rules:
            self._counts[
                rule, container_label(struck.container.pod, struck.container.name), out_of_reach_effect(why)
            ] = [
                0,
                1,
            ]

    # ── stress ───────────────────────────────────────────────────────────────────────────────────────────────

    def _begin_stress(self, struck: _Struck, rule: StressContainer) -> None:
        label = container_label(struck.container.pod, struck.container.name)
        struck.stress[rule.id], struck.stressed_since[rule.id] = [], time.monotonic()
        for kind, amount in (("memory", rule.memory), ("disk", rule.disk)):
            if amount:
                self._count(rule.id, label, f"under {kind} pressure")
        for share in (min(1.0, rule.cpu - core) for core in range(64) if rule.cpu > core):
            report, theirs = os.pipe()
            argv = [sys.executable, "-I", "-S", _STRESS, str(os.getpid()), str(share)]
            try:
                pid = os.posix_spawn(argv[0], argv, {}, file_actions=[(os.POSIX_SPAWN_DUP2, theirs, 1)])
            except OSError as error:
                os.close(report)
                return self._out_of_reach(struck, [rule.id], f"no process could be started: {error.strerror}")
            finally:
                os.close(theirs)
            stress = _Stress(pid, report)
            self._counts[rule.id, label, _NOT_YET] = [0, 1]
            struck.stress[rule.id].append(stress)
            self._selector.register(report, selectors.EVENT_READ, partial(self._on_stress, struck, rule.id, stress))
        return None

    def _on_stress(self, struck: _Struck, rule: str, stress: _Stress, events: int) -> None:
        if stress.report < 0:  # it was ended by what was handled just before
            return
        said, label = os.read(stress.report, 1), container_label(struck.container.pod, struck.container.name)
        self._close_report(stress)
        if said:
            self._counts.pop((rule, label, _NOT_YET), None)
            # Only now, because under a small limit its interpreter would take seconds to start.
            is_limited = stress.pid and self._cpu_limits.add(struck.container.pid, stress.pid)
            self._counts[rule, label, THROTTLED if is_limited else "under CPU pressure"] = [1, 0]

    def _close_report(self, stress: _Stress) -> None:
        if stress.report >= 0:
            self._selector.unregister(stress.report)
            os.close(stress.report)
            stress.report = -1

    def _end_stress(self, struck: _Struck) -> None:
        """Ends the processes of rules that are no longer on the container."""
        for rule in struck.stress.keys() - struck.rules.keys():
            del struck.stressed_since[rule]
            for stress in struck.stress.pop(rule):
                if stress.report >= 0:
                    os.set_blocking(stress.report, False)
                    with suppress(BlockingIOError):  # it may have reported, and this process has had no time to look
                        self._on_stress(struck, rule, stress, 0)
                self._close_report(stress)
                if stress.pid:
                    os.kill(stress.pid, signal.SIGKILL)

    # ── clock and volumes ────────────────────────────────────────────────────────────────────────────────────

    def _tell_tracer(self, struck: _Struck) -> None:
        rules = struck.traced_rules
        if rules and struck.tracer is None:
            self._start_tracer(struck)
        if (tracer := struck.tracer) is None:
            return
        own = self.stress_processes(struck.container)
        pids = [pid for pid in struck.container.processes() if pid not in own] if rules else []
        struck.asked = self._version
        if not rules:
            self._leaving.add(tracer)
            struck.tracer = None
        tracer.send({"version": self._version, "rules": list(map(to_data, rules)), "pids": pids})

    def _start_tracer(self, struck: _Struck) -> None:
        ids = [rule.id for rule in struck.traced_rules]
        if os.uname().machine != "x86_64":
            return self._out_of_reach(struck, ids, "clocks and volumes of containers are reached on x86_64 only")
        try:
            link = start_tracer(struck.container.mounts, struck.container.contained)
        except OSError as error:
            return self._out_of_reach(struck, ids, f"no tracer could be started: {error.strerror}")
        on_counts = partial(self._on_counts, struck, {})
        struck.tracer = SelectorConnection(self._selector, link, on_counts, partial(self._on_tracer_end, struck))
        return None

    def _on_counts(
        self, struck: _Struck, known: dict[tuple[str, str], list[int]], tracer: SelectorConnection, message: Message
    ) -> None:
        """Adds what is new in a tracer's report. Its counts are totals, and `known` has those that it reported
        before."""
        if tracer is struck.tracer:
            struck.answered = message["version"]
        label = container_label(struck.container.pod, struck.container.name)
        for rule, effect, hit, passed in message["counts"]:
            before, known[rule, effect] = known.get((rule, effect), [0, 0]), [hit, passed]
            self._count(rule, label, effect, hit - before[0], passed - before[1])

    def _on_tracer_end(self, struck: _Struck, tracer: SelectorConnection) -> None:
        self._leaving.discard(tracer)
        if tracer is struck.tracer:
            struck.tracer = None
            self._out_of_reach(struck, [rule.id for rule in struck.traced_rules], "its tracer has ended")
