"""One program of a master: probes its process, starts it again when it has ended, and knows its pod's status.

The back-off is that of any container. For example, an apiserver without its store exits 20 s after each start. The
kubelet starts it again at once, then after 10 s, then after 20 s, and so on up to five minutes. If the store returns
during such a wait, the API stays away until the wait is over. A program that a fault holds down is never started.
"""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import replace
from math import inf
from typing import Any

from cluster.api import meta
from cluster.base.errors import StatusError
from cluster.faults.container_rules import KEPT_DOWN
from cluster.journal.decisions.values import Decision, Earlier, Silence, Started, Trigger, record, subject_of
from cluster.world.host import Process
from cluster.world.program_exit import TERMINATE
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.observed_state import NEVER, ContainerFacts, Object, PodFacts, Termination, key_of
from nodes.kubelet.podstate import PodActions, Waiting, backoff_texts
from nodes.kubelet.podstatus import NodeAddress, render
from nodes.kubelet.prober import Prober, ProbeTarget
from nodes.kubelet.probes import Purpose
from nodes.kubelet.static_pods import manifests
from nodes.runtime.interface import LOST_EXIT_CODE, LOST_REASON, ProbeResult

_KILLED = 137
_BACK_OFF = "CrashLoopBackOff"


def _reason_of(code: int) -> str:
    return "Error" if code else "Completed"


def _as_shown(ended: Termination | None, entry: Object) -> Termination | None:
    """Returns an end with the times that a container's status has for the same incarnation."""
    if ended is None:
        return None
    state = entry.get("state", {})
    if "running" in state and entry.get("restartCount") == ended.attempt:
        return replace(ended, started_at=meta.parse_time(state["running"]["startedAt"]))
    for shown in (state.get("terminated"), entry.get("lastState", {}).get("terminated")):
        if shown and shown.get("containerID", "").endswith(f"/{ended.attempt}"):
            started, finished = meta.parse_time(shown["startedAt"]), meta.parse_time(shown["finishedAt"])
            code, reason = shown["exitCode"], shown["reason"]
            return replace(ended, exit_code=code, reason=reason, started_at=started, finished_at=finished)
    return ended


class Program:
    """`pod` is its static pod, or the mirror of that once there is one. `changed` is called for a new status."""

    def __init__(self, context: KubeletContext, host: str, changed: Callable[[], None]) -> None:
        self.host = host
        self._component = host.rpartition("-")[0]
        self.pod = manifests.static_pod(self._component, context.config.node)
        self._context, self._changed = context, changed
        self._name = self.pod["spec"]["containers"][0]["name"]
        self._subject = subject_of("Pod", self.pod)
        self._started_at = context.host.clock.now()
        self._process = Process("down", 0)
        self._observed = asyncio.Event()
        self._facts = ContainerFacts()
        self._prober: Prober | None = None
        self._is_stopping = False
        self._waiting: Waiting | None = None
        self._last_decision = ""

    # ── its process ──────────────────────────────────────────────────────────────────────────────────────────

    def observe(self, process: Process) -> None:
        """Takes the state of the process, as each relist finds it."""
        before, self._process = self._process, process
        self._observed.set()
        self._observed.clear()
        is_new = process.boot != before.boot
        if before.runs and (is_new or not process.runs):
            self._take_exit(self._earlier_code(_KILLED) if is_new else process.code)
        if process.runs and (is_new or not before.runs):
            self._take_start(is_adopted=before.boot == 0)
        elif not process.runs and is_new:
            self._take_unseen_end()
        self._take_waiting(None if process.runs else self._start_or_wait())

    def _take_start(self, *, is_adopted: bool) -> None:
        now, attempt = self._context.instant(), self._process.boot - 1
        last = self._facts.ended or (self._unseen(attempt - 1) if attempt else None)
        streak = self._restarts_in_a_row() + 1 if self._facts.ended else 0
        self._facts, self._is_stopping = ContainerFacts(attempt, "running", now.wall, last=last, streak=streak), False
        self._waiting = None
        container = self.pod["spec"]["containers"][0]
        target = ProbeTarget(key_of(self.pod, self._name, attempt), container, self._context.config.node_ip, now.mono)
        probes = dict(manifests.probes_of(self.pod, self._context.config.timing))
        if is_adopted and (liveness := probes.get("liveness")):
            # A kubelet that has just started draws the phase of a probe, so the masters do not stop theirs together.
            phase = self._context.host.rng.uniform(0, liveness.period)
            probes["liveness"] = replace(liveness, initial_delay=liveness.initial_delay + phase)
        self._prober = Prober(self._context, target, probes, self._probe_failed, self._take_health, probe=self._probe)
        self._prober.update()
        if is_adopted:
            self._decide("container-started", Started())
        else:
            self._decide("container-restarted", Earlier("", self._subject, "container-exited"))
        self._changed()

    def _take_exit(self, code: int) -> None:
        self.close()
        now, facts, reason = self._context.instant(), self._facts, _reason_of(code)
        finished = self._end_of_exit(facts.attempt)
        ended = Termination(facts.attempt, code, now.mono, min(facts.started_at, finished), finished, reason=reason)
        self._facts = ContainerFacts(
            facts.attempt, "exited", ended=ended, last=facts.last, streak=facts.streak, was_stopped=self._is_stopping
        )
        if self._is_stopping:
            self._decide("container-exited", Earlier("", self._subject, "container-stopped"), code=code, reason=reason)
        else:  # `why` finds the cause at the end of that host's process
            self._decide("container-exited", code=code, reason=reason, host=self.host)
        self._changed()

    def _take_unseen_end(self) -> None:
        """The process has both started and ended since the last relist, or before this kubelet has started."""
        facts, now = self._facts, self._context.instant()
        streak = self._restarts_in_a_row() + 1 if facts.ended else 0
        self._facts = ContainerFacts(self._process.boot - 1, "running", now.wall, last=facts.ended, streak=streak)
        self._is_stopping = False
        self._take_exit(self._process.code)

    def _restarts_in_a_row(self) -> int:
        assert self._facts.ended is not None
        return self._context.rules.restarts_in_a_row(self._facts.streak, self._facts.ended.ran)

    def _start_or_wait(self) -> Waiting | None:
        """Starts the process that has ended if that is due, and otherwise returns what it waits for."""
        context, facts = self._context, self._facts
        if context.is_shutting_down:
            return None
        if self._process.state == "down":
            return Waiting(KEPT_DOWN, f"{self.host} has ended, and stays down until you start it")
        if facts.ended is None:
            return None
        rules = context.rules.without_backoff() if context.host.is_disabled("crash-backoff") else context.rules
        streak = self._restarts_in_a_row()
        if context.instant().mono < facts.ended.at + rules.until_restart(streak, facts):
            return Waiting(_BACK_OFF, backoff_texts(self.pod, self._name, rules.crash.delay(streak))[0])
        context.host.mark("program-restarted")
        context.spawn(context.host.processes.restart(self.host, self._process.boot))
        return self._waiting

    def _take_waiting(self, waiting: Waiting | None) -> None:
        before, self._waiting = self._waiting, waiting
        if (waiting and waiting.reason) == (before and before.reason):
            return
        if waiting is not None and waiting.reason == KEPT_DOWN:
            self._decide("container-kept-down", self._silence(), waits=True)
        elif waiting is not None:
            seconds = self._context.rules.crash.delay(self._restarts_in_a_row())
            self._emit("Warning", "BackOff", backoff_texts(self.pod, self._name, seconds)[1])
            self._decide(
                "container-backoff", Earlier("", self._subject, "container-exited"), waits=True, seconds=seconds
            )
        self._changed()

    def _unseen(self, attempt: int) -> Termination:
        """Returns the end of the incarnation before, which this kubelet has not seen. A runtime keeps its exit code."""
        now, code = self._context.instant(), self._process.earlier_code
        if code is None:
            return Termination(attempt, LOST_EXIT_CODE, now.mono, now.wall, now.wall, reason=LOST_REASON)
        finished = self._end_of_exit(attempt)
        return Termination(attempt, code, now.mono, finished, finished, reason=_reason_of(code))

    def _end_of_exit(self, attempt: int) -> float:
        """Returns the wall time at which that incarnation has ended. After a fault it is only known to be past."""
        process = self._process
        known = process.boot - 1 if process.earlier_code is None else process.boot - 2
        return self._context.instant().wall - (process.ended_ago if attempt == known else 0.0)

    def _earlier_code(self, default: int) -> int:
        return default if self._process.earlier_code is None else self._process.earlier_code

    def adopt(self, mirror: Object) -> None:
        """Takes the mirror pod. If that shows the same processes, an earlier kubelet knew more of them."""
        self.pod = mirror
        entry: Object = next(iter((mirror.get("status") or {}).get("containerStatuses") or ()), {})
        ended, last = _as_shown(self._facts.ended, entry), _as_shown(self._facts.last, entry)
        self._facts = replace(self._facts, ended=ended, last=last)
        if self._prober is not None and entry.get("restartCount", inf) < self._facts.attempt:
            self._decide("container-restarted", Started())
        running = entry.get("state", {}).get("running")
        if running and self._prober is not None and entry.get("restartCount") == self._facts.attempt:
            self._facts = replace(self._facts, started_at=meta.parse_time(running["startedAt"]))
            self._prober.prime(bool(entry.get("started")), bool(entry.get("ready")))
            self._prober.update()
            self._take_health()

    def close(self) -> None:
        if self._prober is not None:
            self._prober.close()
            self._prober = None

    # ── probes ───────────────────────────────────────────────────────────────────────────────────────────────

    async def _probe(self, action: Mapping[str, Any], timeout: float) -> ProbeResult:
        """Only the apiserver's pages depend on more than that its process runs."""
        while self._process.state == "paused":  # it answers when it goes on, unless the prober has given up
            await self._observed.wait()
        if self._process.state != "running":
            return ProbeResult(False, f"no answer within {timeout:g} s")
        if not self.host.startswith("apiserver-"):
            return ProbeResult(True)
        try:
            checks = await self._context.client.with_timeout(timeout).health()
        except StatusError as error:
            return ProbeResult(False, str(error))
        ignored = () if action["httpGet"]["path"] == "/readyz" else ("shutdown",)
        if failed := [name for name, passes in checks.items() if not passes and name not in ignored]:
            return ProbeResult(False, f"HTTP probe failed with statuscode: 500; these checks fail: {', '.join(failed)}")
        return ProbeResult(True)

    def _probe_failed(self, purpose: Purpose, message: str) -> None:
        self._emit("Warning", "Unhealthy", f"{purpose.capitalize()} probe failed: {message}")

    def _take_health(self) -> None:
        if self._prober is None:
            return
        before, health = self._facts.health, self._prober.health
        self._facts = replace(self._facts, health=health)
        if health.ready and not before.ready:
            self._decide("pod-ready", Earlier("", self._subject, self._last_decision))
        elif before.ready and not health.ready:
            self._decide("pod-probe-failed", self._silence(), message=self._prober.failures.get("readiness", ""))
        if not health.alive and not self._is_stopping:
            self._is_stopping = True
            self._context.spawn(self._stop_unhealthy(health.why, self._prober.failures.get(health.why, "")))
        self._changed()

    # ── stopping it ──────────────────────────────────────────────────────────────────────────────────────────

    async def _stop_unhealthy(self, probe: str, failure: str) -> None:
        context, boot = self._context, self._process.boot
        await context.runtime_health.wait_usable()
        if (self._process.boot, self._is_stopping) != (boot, True):
            return  # its user has restarted it meanwhile
        self._emit("Normal", "Killing", f"Container {self._name} failed {probe} probe, will be restarted")
        self._decide("container-stopped", self._silence(), cause=probe, message=failure)
        await self._stop(manifests.GRACE * manifests.time_share(context.config.timing))

    async def shut_down(self, seconds: float, because: Trigger) -> None:
        """Ends the program within so many seconds, because its machine shuts down."""
        if self._process.runs and self._context.runtime_health.fault is None:
            self._is_stopping = True
            self._decide("container-stopped", because, cause="shutdown")
            await self._stop(min(seconds, manifests.GRACE))

    async def _stop(self, grace: float) -> None:
        """Lets the program prepare for its end, and kills it when the grace period is over."""
        context, boot = self._context, self._process.boot
        code = manifests.code_at_sigterm(self._component) if grace else _KILLED
        try:
            if grace:
                await context.client.rpc.call(self.host, TERMINATE, {}, timeout=grace)
        except StatusError as error:  # any other error says that the program has nothing to prepare
            if error.reason == "Timeout":
                code = _KILLED
        await context.host.processes.stop(self.host, boot, code)

    # ── what it reports ──────────────────────────────────────────────────────────────────────────────────────

    def status(self) -> Object:
        config, waiting = self._context.config, {self._name: self._waiting} if self._waiting else {}
        facts = PodFacts({self._name: self._facts}, config.node_ip, self._started_at)
        outcome = PodActions((), NEVER, "Running", waiting, initialized=True)
        return render(self.pod, facts, outcome, NodeAddress(config.node, config.node_ip), self._context.instant())

    def reason_of_write(self, old: Mapping[str, Any], new: Mapping[str, Any], revision: int) -> Decision:
        return Decision(self._subject, "mirror-updated", {}, (Earlier("", self._subject, self._last_decision),))

    def note_write(self, decision: Decision, revision: int) -> None:
        # A decision ends only the waits of its own controller.
        record(self._context.host, decision._replace(facts={"controller": "status-manager"}, revision=revision))

    def _emit(self, type: str, reason: str, message: str) -> None:
        self._context.emit(self.pod, type, reason, message)

    def _silence(self) -> Silence:
        """An apiserver that runs fails its probes for the same reasons that keep this kubelet from the store."""
        seconds = self._context.config.timing.control_plane_probe
        if self.host.startswith("apiserver-") and self._process.state == "running" and self._prober is not None:
            return Silence(self._context.host.name, "apiserver.health", seconds, through_store=True)
        return Silence(self.host, "*", seconds)

    def _decide(self, rule: str, *because: Trigger, waits: bool = False, **facts: Any) -> None:
        self._last_decision = rule
        facts |= {"container": self._name, "alone": True, "attempt": self._facts.attempt}
        record(self._context.host, Decision(self._subject, rule, facts, because, waits))
