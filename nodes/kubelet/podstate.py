"""The state machine of a pod: from the facts about its containers to the next actions. Kubernetes: "Pod Lifecycle".

    actions = compute_pod_actions(pod, facts, rules, now)

`podworker.py` carries them out, records each in the facts (`ContainerFacts.with_start_ordered`, ...), and calls this
again after the next event, or at `actions.wake_at`. Without new facts no action comes twice.
"""

import math
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Literal

from cluster.api import meta, views
from cluster.base.backoff import Backoff
from cluster.config.spec import Timing
from cluster.faults.container_rules import KEPT_DOWN
from nodes.kubelet.observed_state import (
    NEVER,
    RESTARTING_REASON,
    TERMINATED,
    ContainerFacts,
    Instant,
    Object,
    PodFacts,
    PodFailure,
)

TERMINAL = ("Succeeded", "Failed")
LEAST_GRACE = 2.0
"""Seconds from SIGTERM to SIGKILL for an evicted or rejected pod, and at least after a preStop hook."""


@dataclass(frozen=True, slots=True)
class BackoffRules:
    """Says how long a container waits for its next start.

    `crash` is the wait between restarts and between pulls, and `settle` the one after a reference to something that
    does not exist. The kubelet looks at a waiting container every `retry` seconds, or with 0 exactly on time."""

    crash: Backoff
    settle: Backoff
    retry: float = 0.0
    reset: float = 600.0

    @classmethod
    def of(cls, timing: Timing) -> BackoffRules:
        crash = Backoff(timing.crash_backoff_start, timing.crash_backoff_max)
        settle = Backoff(min(timing.pod_sync, crash.first), max(timing.pod_sync, crash.first))
        return cls(crash, settle, timing.pod_sync_retry, timing.crash_backoff_reset)

    def without_backoff(self) -> BackoffRules:
        """Keeps a short wait, so that a container which ends at once does not occupy a whole core."""
        wait = self.crash.first / 4
        return BackoffRules(Backoff(wait, wait), self.settle, reset=2 * wait)

    def until_restart(self, streak: int, facts: ContainerFacts) -> float:
        """Returns the seconds from a container's end to its next start."""
        delay = self.crash.delay(streak)
        if not self.retry:
            return delay
        # Kubernetes restarts a container in the sync that has stopped it, which still counts from the exit before.
        if facts.was_stopped and facts.ended and facts.last and facts.ended.at - facts.last.at >= delay:
            return 0.0
        return math.ceil(delay / self.retry) * self.retry

    def restarts_in_a_row(self, before: int, ran: float) -> int:
        """Returns the restarts that count for a container that had so many `before`, and then ran for `ran` seconds.

        A run of `reset` seconds forgets the past, whatever the longest wait is."""
        return 0 if ran >= self.reset else before


@dataclass(frozen=True, slots=True)
class StartContainer:
    """Start the container's next incarnation (`facts.attempt + 1`). `streak`: for its facts."""

    container: str
    attempt: int
    streak: int


@dataclass(frozen=True, slots=True)
class StopContainer:
    """preStop and SIGTERM, then SIGKILL at `by` (monotonic). Comes again only with an earlier `by`."""

    container: str
    by: float
    message: str
    cause: str = field(default="end", compare=False)
    """The pod's "end", a failed "liveness" or "startup" probe or "hook", a "resize", a "fault" or "restart-all"."""


@dataclass(frozen=True, slots=True)
class ReportBackoff:
    """Emit an Event: the container waits for its restart."""

    container: str
    message: str
    seconds: float = field(default=0.0, compare=False)


@dataclass(frozen=True, slots=True)
class Finish:
    """No container runs any more and the pod has to go: free its resources, and with `delete` delete it."""

    delete: bool


@dataclass(frozen=True, slots=True)
class RestartAll:
    """Set the fact `restarting_all`; or, once all containers are `stopped`, take it back and set `superseded`."""

    stopped: bool


Action = StartContainer | StopContainer | ReportBackoff | RestartAll | Finish


@dataclass(frozen=True, slots=True)
class Waiting:
    """Why a container does not run yet."""

    reason: str
    message: str = ""


@dataclass(frozen=True, slots=True)
class PodActions:
    """`waiting`: by container, for the status. `initialized`: all init containers are done, and sidecars started."""

    actions: tuple[Action, ...]
    wake_at: float
    phase: str
    waiting: Mapping[str, Waiting]
    initialized: bool
    verdict: PodFailure | None = None

    @property
    def terminal(self) -> bool:
        return self.phase in TERMINAL


def compute_pod_actions(pod: Object, facts: PodFacts, rules: BackoffRules, now: Instant) -> PodActions:
    """`pod`: as the apiserver has it. A terminal phase in its status is final."""
    return _Computation(pod, facts, rules, now).outcome()


def is_ending(pod: Object, facts: PodFacts, now: Instant) -> bool:
    """Whether the pod has to end. Then the worker sets `ending_since`, from when on its grace counts."""
    return bool(
        facts.removed
        or meta.deleting(pod)
        or facts.rejected
        or facts.evicted
        or (pod.get("status") or {}).get("phase") in TERMINAL
        or _overdue(pod, facts, now)
    )


def backoff_texts(pod: Object, container: str, seconds: float) -> tuple[str, str]:
    """Returns the message of a container in its back-off, for the pod's status and for the Event."""
    where = f"{meta.name_of(pod)}_{meta.namespace_of(pod)}({meta.uid_of(pod)})"
    in_status = f"back-off {seconds:g}s restarting failed container={container} pod={where}"
    return in_status, f"Back-off restarting failed container {container} in pod {where}"


def is_sidecar(container: Mapping[str, Any]) -> bool:
    """Kubernetes: an init container whose own restartPolicy is Always."""
    return bool(container.get("restartPolicy") == "Always")


def grace_seconds(pod: Object) -> float:
    """How long the containers of a pod may take to end. The grace period of a deletion takes precedence over the
    manifest's."""
    grace = (pod.get("metadata") or {}).get("deletionGracePeriodSeconds")
    if grace is None:
        grace = (pod.get("spec") or {}).get("terminationGracePeriodSeconds")
    return 30.0 if grace is None else max(float(grace), 0.0)


def stop_seconds(pod: Object, facts: PodFacts) -> float:
    """Returns the pod's grace period, as far as an eviction or a rejection has not shortened it."""
    if facts.rejected is not None:
        return LEAST_GRACE  # Kubernetes' kubelet stops these containers as it stops those of a pod that is gone
    return min(grace_seconds(pod), max(facts.evicted.grace, LEAST_GRACE) if facts.evicted else NEVER)


def _overdue(pod: Object, facts: PodFacts, now: Instant) -> bool:
    limit = (pod.get("spec") or {}).get("activeDeadlineSeconds")
    return limit is not None and now.mono >= facts.began + float(limit)


class _Computation:
    """The state of one call of `compute_pod_actions`."""

    def __init__(self, pod: Object, facts: PodFacts, rules: BackoffRules, now: Instant) -> None:
        spec = pod.get("spec") or {}
        self.pod, self.facts, self.rules, self.now = pod, facts, rules, now
        self.policy: Literal["Always", "OnFailure", "Never"] = spec.get("restartPolicy") or "Always"
        self.init: list[Object] = list(spec.get("initContainers") or ())
        self.mains: list[Object] = list(spec.get("containers") or ())
        self.ephemeral: list[Object] = list(spec.get("ephemeralContainers") or ())
        """Started once. The pod's phase does not depend on them."""
        self.actions: list[Action] = []
        self.waiting: dict[str, Waiting] = {}
        self.wake_at = NEVER
        self.ending = False
        """Whether the pod has to end or has done its work, so that no container waits for a restart."""
        self.written = (pod.get("status") or {}).get("phase") or "Pending"
        self.lost: Mapping[str, int] = {}
        """The attempts that were lost with the pod's sandbox (`facts.before_boot`). It is empty unless the pod has work
        left, and so runs its init containers again."""
        if facts.before_boot and self.policy != "Never" and not self._finished(self._initialized()):
            self.lost = facts.before_boot

    def outcome(self) -> PodActions:
        initialized = self._initialized()
        verdict = self.facts.rejected or self.facts.evicted
        if verdict is None and _overdue(self.pod, self.facts, self.now) and self.written not in TERMINAL:
            verdict = PodFailure("DeadlineExceeded", "Pod was active on the node longer than the specified deadline")
        if is_ending(self.pod, self.facts, self.now):
            self._end()
        elif self._restarts_all(initialized):
            self._kill_all()
        elif not self._finished(initialized):
            self._run(initialized)
            limit = (self.pod.get("spec") or {}).get("activeDeadlineSeconds")
            if limit is not None:
                self._wake(self.facts.began + float(limit))
        else:
            self._end()
        for container in (*self.init, *self.mains, *self.ephemeral):
            self._explain(container, initialized)
        phase = self._phase(initialized, verdict)
        return PodActions(tuple(self.actions), self.wake_at, phase, self.waiting, initialized, verdict)

    # ── init containers ──────────────────────────────────────────────────────────────────────────────────────

    def _initialized(self) -> bool:
        """Whether all init containers are done. Once a main container was started in this sandbox they always are."""
        for name in (container["name"] for container in self.mains):
            if self.facts.of(name).attempt > max(self.facts.superseded.get(name, -1), self.lost.get(name, -1)):
                return True
        return all(self._init_done(c) for c in self.init)

    def _init_done(self, container: Object) -> bool:
        facts = self.facts.of(container["name"])
        if is_sidecar(container):
            return facts.phase == "running" and facts.health.started
        return self._exit_code(container) == 0 and self._has_finished(container)

    def _init_failed(self) -> bool:
        return any(self._exit_code(c) and self._has_finished(c) for c in self.init if not is_sidecar(c))

    # ── restarts ─────────────────────────────────────────────────────────────────────────────────────────────

    def _exit_code(self, container: Object) -> int | None:
        """None unless it has exited, and not in order to be started again."""
        name = container["name"]
        facts = self.facts.of(name)
        marks = (self.facts.superseded, self.facts.resized, self.facts.outdated)
        replaced = any(facts.attempt == mark.get(name) for mark in marks)
        replaced = replaced or (facts.attempt == self.lost.get(name) and container in self.init)
        return None if facts.phase != "exited" or facts.ended is None or replaced else facts.ended.exit_code

    def _policy_of(self, container: Object) -> str:
        """For the way it has ended: its rules come first, then its own restartPolicy, then the pod's."""
        if container in self.ephemeral:
            return "Never"
        code = self._exit_code(container)
        if code is None or views.restart_rule_action(container, code):
            return "Always"
        inherited = "OnFailure" if self.policy == "Always" and container in self.init else self.policy
        return container.get("restartPolicy") or inherited

    def _has_finished(self, container: Object) -> bool:
        facts = self.facts.of(container["name"])
        return facts.phase == "exited" and not _has_to_run(facts, self._policy_of(container))

    def _restarts_all(self, initialized: bool) -> bool:
        """Sidecars that are stopped because the pod's work is done do not count."""
        return self.facts.restarting_all or any(
            views.restart_rule_action(container, code) == "RestartAllContainers" and not self._finished(initialized)
            for container in (*self.init, *self.mains)
            if container.get("restartPolicyRules") and (code := self._exit_code(container)) is not None
        )

    def _kill_all(self) -> None:
        """Without grace period and preStop hooks."""
        live = {name: facts for name, facts in self.facts.containers.items() if facts.phase in ("running", "starting")}
        if not live or not self.facts.restarting_all:
            self.actions.append(RestartAll(stopped=not live))
        for name, facts in live.items():
            if facts.phase == "running" and self.now.mono < facts.stop_by:
                why = f"Stopping container {name} to restart all"
                self.actions.append(StopContainer(name, self.now.mono, why, "restart-all"))

    # ── running ──────────────────────────────────────────────────────────────────────────────────────────────

    def _run(self, initialized: bool) -> None:
        if not self.facts.ip:
            return
        for container in self.ephemeral:
            self._keep(container)
        if initialized:
            for container in self.init:
                if is_sidecar(container):
                    self._keep(container)
            held = False
            for container in self.mains:
                if not held or self.facts.of(container["name"]).attempt >= 0:
                    self._keep(container)
                held = held or self._awaits_hook(container)
            return
        for container in self.init:
            if is_sidecar(container) or not self._init_done(container):
                self._keep(container)
            if not self._init_done(container):
                return

    def _awaits_hook(self, container: Object) -> bool:
        """Whether its postStart hook has yet to end. Until then the containers after it are not started."""
        facts = self.facts.of(container["name"])
        coming = facts.phase in ("waiting", "starting") and facts.start_failure is None
        hook = (container.get("lifecycle") or {}).get("postStart")
        return bool(hook) and (coming or (facts.phase == "running" and facts.in_hook))

    def _keep(self, container: Object) -> None:
        """Start the container if it has to run; stop it if it is not alive."""
        name = container["name"]
        facts = self.facts.of(name)
        if facts.phase == "running":
            if not facts.health.alive and facts.stop_by == NEVER:
                own = (container.get(f"{facts.health.why}Probe") or {}).get("terminationGracePeriodSeconds")
                grace = float(own or (self.pod.get("spec") or {}).get("terminationGracePeriodSeconds") or 0)
                why = f"Container {name} failed {facts.health.why} probe, will be restarted"
                self.actions.append(StopContainer(name, self.now.mono + grace, why, facts.health.why))
            elif self.facts.resized.get(name) == facts.attempt and facts.stop_by == NEVER:
                why = f"Container {name} resize requires restart"
                self.actions.append(StopContainer(name, self.now.mono + grace_seconds(self.pod), why, "resize"))
            elif self.facts.outdated.get(name) == facts.attempt and facts.stop_by == NEVER:
                why = f"Container {name} is replaced because of a fault"
                self.actions.append(StopContainer(name, self.now.mono + grace_seconds(self.pod), why, "fault"))
            return
        if facts.phase == "starting" or not self.facts.mounted or self._has_finished(container):
            return
        streak, at = self._next_start(facts)
        if self.now.mono < at:
            self._wake(at)
            return
        self.actions.append(StartContainer(name, facts.attempt + 1, streak + (1 if facts.attempt >= 0 else 0)))

    def _next_start(self, facts: ContainerFacts) -> tuple[int, float]:
        """The next start: (restarts in a row before it, monotonic time)."""
        streak, at = 0, self.now.mono
        if facts.ended is not None:
            streak = self.rules.restarts_in_a_row(facts.streak, facts.ended.ran)
            at = facts.ended.at + self.rules.until_restart(streak, facts)
        if facts.start_failure is not None:
            passing = facts.start_failure.reason in ("CreateContainerConfigError", KEPT_DOWN)
            rule = self.rules.settle if passing else self.rules.crash
            at = max(at, facts.start_failure.at + rule.delay(facts.start_failure.count))
        return streak, at

    def _finished(self, initialized: bool) -> bool:
        """Whether no main container will run again."""
        if not initialized:
            return self._init_failed()
        return all(map(self._has_finished, self.mains))

    # ── ending ───────────────────────────────────────────────────────────────────────────────────────────────

    def _end(self) -> None:
        """Stop the main and init containers together, then the sidecars one by one, the last one first."""
        self.ending = True
        since = min(self.facts.ending_since, self.now.mono)
        by = since + stop_seconds(self.pod, self.facts)
        plain = [c for c in self.init if not is_sidecar(c)] + self.mains + self.ephemeral
        groups = [plain, *([c] for c in reversed(self.init) if is_sidecar(c))]
        for group in groups:
            live = [c["name"] for c in group if self.facts.of(c["name"]).phase in ("running", "starting")]
            for name in live:
                facts = self.facts.of(name)
                if facts.phase == "running" and by < facts.stop_by:
                    self.actions.append(StopContainer(name, by, f"Stopping container {name}"))
            if live:
                return
        if self.now.mono < self.facts.found_empty_at:
            self._wake(self.facts.found_empty_at)
        elif self.facts.removed or meta.deleting(self.pod):
            self.actions.append(Finish(delete=not self.facts.removed))

    # ── status ───────────────────────────────────────────────────────────────────────────────────────────────

    def _explain(self, container: Object, initialized: bool) -> None:
        name = container["name"]
        facts = self.facts.of(name)
        if facts.phase == "running":
            return
        if facts.start_failure is not None:
            self.waiting[name] = _waiting_for_start(facts)
        elif facts.attempt < 0 or (facts.phase == "starting" and facts.last is None):
            initializing = bool(self.init) and container not in self.ephemeral
            self.waiting[name] = Waiting("PodInitializing" if initializing else "ContainerCreating")
        elif facts.phase == "starting":
            # Without a reason to wait, the status would show the lost incarnation as if it had just completed.
            if not initialized and self.lost.get(name) == facts.attempt - 1:
                self.waiting[name] = Waiting("PodInitializing")
        elif facts.phase == "exited" and facts.ended is not None and not self.ending:
            if self.facts.superseded.get(name) == facts.attempt and container not in self.ephemeral:
                self.waiting[name] = Waiting(RESTARTING_REASON)
            elif self._has_finished(container):
                return
            elif not initialized and self.lost.get(name) == facts.attempt:
                self.waiting[name] = Waiting("PodInitializing")
            else:
                self._explain_backoff(name, facts)

    def _explain_backoff(self, name: str, facts: ContainerFacts) -> None:
        streak, at = self._next_start(facts)
        if self.now.mono >= at:
            return
        wait = self.rules.crash.delay(streak)
        in_status, in_event = backoff_texts(self.pod, name, wait)
        self.waiting[name] = Waiting("CrashLoopBackOff", in_status)
        self.actions.append(ReportBackoff(name, in_event, wait))

    def _phase(self, initialized: bool, verdict: PodFailure | None) -> str:
        if self.written in TERMINAL:
            return self.written
        everything = [self.facts.of(c["name"]) for c in (*self.init, *self.mains, *self.ephemeral)]
        live = any(facts.phase in ("running", "starting") for facts in everything)
        if is_ending(self.pod, self.facts, self.now):
            if live or self.now.mono < self.facts.found_empty_at:
                return self.written
            # A pod that a restarted kubelet has rejected or a shutdown has ended is judged by its exit codes.
            # An evicted one that exits with 0 can succeed in Kubernetes, but mostly loses that race.
            if verdict is not None and self.facts.rejected is None and verdict.reason != TERMINATED:
                return "Failed"
            succeeded = all(
                facts.ended is not None and facts.ended.exit_code == 0
                for facts in (self.facts.of(c["name"]) for c in self.mains)
            )
            return "Succeeded" if succeeded else "Failed"
        if self.facts.restarting_all:
            return self.written
        if not initialized:
            unfinished = self.written if self.facts.superseded or self.lost else "Pending"
            return "Failed" if self._init_failed() and not live else unfinished
        mains = [self.facts.of(c["name"]) for c in self.mains]
        if any(facts.attempt < 0 or (facts.phase == "starting" and facts.last is None) for facts in mains):
            return "Pending"
        if not self._finished(initialized) or live:
            return "Running"
        failed = any(facts.ended is not None and facts.ended.exit_code != 0 for facts in mains)
        return "Failed" if failed else "Succeeded"

    def _wake(self, at: float) -> None:
        self.wake_at = min(self.wake_at, at)


def _has_to_run(facts: ContainerFacts, policy: str) -> bool:
    """Whether a container that does not run has to be started (again)."""
    if facts.ended is None:
        return True
    return policy == "Always" or (policy == "OnFailure" and facts.ended.exit_code != 0)


def _waiting_for_start(facts: ContainerFacts) -> Waiting:
    failure = facts.start_failure
    assert failure is not None  # the caller has checked
    if failure.reason == "ErrImagePull" and failure.count > 1:
        return Waiting("ImagePullBackOff", f"Back-off pulling image: {failure.message}")
    return Waiting(failure.reason, failure.message)
