"""Runs one pod: records events as facts, computes actions from them (podstate.py), and carries these out."""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from cluster.api import meta, views
from cluster.base.errors import StatusError
from cluster.client.sharing import share_parts
from cluster.config.address_plan import is_private
from nodes.kubelet.container_lifecycle import (
    KILL_RETRY,
    ContainerStopper,
    StartNeedsApi,
    register_references,
    run_hook,
    start_container,
)
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.decision_log import DecisionLog
from nodes.kubelet.idling import Idling
from nodes.kubelet.observed_state import NEVER, Instant, Object, PodFacts, key_of, recover_facts
from nodes.kubelet.pod_fields import EVENT_REASON, event_message, not_applied
from nodes.kubelet.pod_timers import PodTimers
from nodes.kubelet.podstate import (
    TERMINAL,
    Action,
    Finish,
    PodActions,
    ReportBackoff,
    RestartAll,
    StartContainer,
    StopContainer,
    compute_pod_actions,
    grace_seconds,
    is_ending,
)
from nodes.kubelet.podstatus import NodeAddress, render
from nodes.kubelet.prober import Prober, ProbeTarget
from nodes.kubelet.probes import Health, Purpose, parse_probes
from nodes.kubelet.resize import PodResizer
from nodes.kubelet.status_manager import OWN_CONDITIONS, StatusManager
from nodes.kubelet.storage.pod_volumes import PodVolumes
from nodes.runtime.interface import Container, ContainerKey, RuntimeFailure, Volume

HOOK_TIMEOUT = 365 * 24 * 3600.0
"""A postStart hook has no limit: it ends with its container at the latest."""


class PodWorker:
    """`pod`: as the apiserver has it, with the allocated resources; `facts`: what the kubelet knows. All events
    of one turn of the loop cause one `_sync`."""

    def __init__(
        self, context: KubeletContext, pod: Object, found: Sequence[Container], removed: Callable[[str], None]
    ) -> None:
        """`found`: its containers that the runtime has already. `removed(uid)` is called when nothing is left of the
        pod."""
        self._context = context
        self.pod = pod
        self.uid = meta.uid_of(pod)
        self._on_removed = removed
        now = context.instant()
        self.facts: PodFacts = recover_facts(pod, found, now, uptime=now.mono - context.started_at)
        self._status: Object = {}
        self.log = DecisionLog(context.host, self)
        self._status_manager = StatusManager(context, pod, lambda: not self.facts.removed, self.log)
        self._probers: dict[str, Prober] = {}
        self._timers: PodTimers | None = None
        if context.config.timing.pleg_relist:
            restarted_at = context.started_at if context.host.boot > 1 else -NEVER
            self._timers = PodTimers(context.host.clock, context.config, self._on_pod_sync, restarted_at)
        self._token_due_at = self._end_of_token_wait()
        self._early: dict[ContainerKey, Container] = {}
        self._stopper = ContainerStopper(context, self)
        self._backed_off: dict[str, int] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._pending: asyncio.Handle | None = None
        self._finishing = False
        self._released = False
        self._node_address = NodeAddress(context.config.node, context.config.node_ip)
        self._hooks: dict[str, asyncio.Task[None]] = {}
        self._volumes = PodVolumes(context, self)
        self._resizer = PodResizer(context, self)
        self.idling = Idling(context, self, found)
        self.pod = self._resizer.observe(pod)
        self._admit()
        self._not_applied = self._gaps() if self.facts.containers else {}
        """The fields that an Event has named. An earlier boot has reported those of a pod that it started."""
        if self._has_live_containers() or not is_ending(pod, self.facts, context.instant()):
            register_references(context, pod)
            self._volumes.start()
        self.idling.follow_rules()  # a fault may have begun or ended while the kubelet was down

    # ── events ───────────────────────────────────────────────────────────────────────────────────────────────

    def observe(self, pod: Object | None) -> None:
        """The apiserver's pod has changed, or was removed (None)."""
        if pod is None:
            self.facts = replace(self.facts, removed=True)
            self._context.host_ports.pop(self.uid, None)  # the scheduler gives them away at once
            if self._finishing:
                self._on_removed(self.uid)
        else:
            for name, facts in self.facts.containers.items():
                if facts.start_failure is not None and _images(pod) != _images(self.pod):  # no back-off for a new image
                    self.facts = self.facts.put(name, replace(facts, start_failure=None))
            if self._context.config.packed:
                share_parts(self._status, pod.get("status") or {})
            before = self.view()
            self._volumes.observe(self.pod, pod)
            self.pod = self._resizer.observe(pod)
            self._status_manager.observe(pod)
            if self._resizer.settled and _unversioned(self.view()) == _unversioned(before):
                return  # the echo of our own status
        self.schedule_sync()

    def on_container_exit(self, container: Container) -> None:
        """The runtime reports that a container has ended. A kubelet waits only for those that it stops itself."""
        if self._timers is None:
            self._take_exit(container)
            return
        is_stopped = self.facts.of(container.key.name).stop_by != NEVER
        wait = self._timers.until_stopped() if is_stopped else self._timers.until_relist()
        asyncio.get_running_loop().call_later(wait, self._take_exit, container)

    def _take_exit(self, container: Container) -> None:
        name = container.key.name
        facts = self.facts.of(name)
        if facts.attempt != container.key.attempt:
            return
        if self._timers is not None and (asleep := self._timers.until_awake(name)):
            asyncio.get_running_loop().call_later(asleep, self.on_container_exit, container)
        elif facts.phase == "starting":  # before the start has returned
            self._early[container.key] = container
        elif facts.phase == "running":
            self._set(name, container)

    def schedule_sync(self) -> None:
        """Compute the actions again, in this turn of the loop."""
        if self._pending is None:
            self._pending = asyncio.get_running_loop().call_soon(self._sync)

    def container(self, name: str) -> Object | None:
        """The manifest of a container, as it was last started; "": of the first."""
        stated = self._stated(name)
        return stated and self.idling.as_started(stated)

    def _stated(self, name: str) -> Object | None:
        spec = self.pod.get("spec") or {}
        parts = ("containers", "initContainers", "ephemeralContainers")
        containers = [container for part in parts for container in spec.get(part) or ()]
        return next((c for c in containers if not name or c["name"] == name), None)

    @property
    def phase(self) -> str:
        return str(self._status.get("phase") or "Pending")

    def waiting_reason(self, name: str) -> str:
        """Why a container waits, "" if it does not."""
        parts = ("containerStatuses", "initContainerStatuses", "ephemeralContainerStatuses")
        entries = [entry for part in parts for entry in self._status.get(part) or ()]
        found: Object = next((e for e in entries if e["name"] == name), {})
        return str((found.get("state", {}).get("waiting") or {}).get("reason", ""))

    # ── computing actions and status ─────────────────────────────────────────────────────────────────────────

    def _admit(self) -> None:
        """A restarted kubelet admits every pod anew, and so ends one that no longer fits its node."""
        status = self.pod.get("status") or {}
        if status.get("phase") in TERMINAL:
            self._released = not self._has_live_containers()
            return
        verdict = self._context.admit(self.pod, known=False)
        if verdict is not None:
            self.facts = replace(self.facts, rejected=verdict)
            self._context.host.mark("pod-rejected")
            self._context.emit(self.pod, "Warning", verdict.reason, verdict.message)
        self.log.note(self.log.decide.admission(self._context.node, self._context.pressure.conditions))
        for decision in self.log.decide.unseen_ends():
            self.log.note(decision)
        # The address of a lost sandbox stays taken until the pod has a new one, since Services may still lead there.
        ip = self.facts.ip or status.get("podIP")
        if ip and not self._host_network() and not self._context.pool.restore(self.uid, ip):
            self.facts = replace(self.facts, ip="")

    def _sync(self) -> None:
        self._pending = None
        if self._finishing or self._is_disabled():
            return
        health = self._context.runtime_health
        if health.is_given_up:
            self.log.note_wait(self.log.decide.runtime_wait(health.causes))
            return
        now = self._context.instant()
        self._resizer.sync()
        pod = self.view()
        if is_ending(pod, self.facts, now):
            if self.facts.ending_since == NEVER:
                self.facts = replace(self.facts, ending_since=now.mono)
                if overdue := self.log.decide.deadline(pod):
                    self.log.note(overdue)
                if meta.deleting(pod) and self.facts.rejected is None and not views.pod_terminal(pod):
                    self._end_before_start(now)
        elif self.facts.mounted and not self.facts.ip:
            self._make_sandbox(pod, now)
        outcome = self._compute_actions(pod, now)
        for action in outcome.actions:
            self._carry_out(action)
        self._update_probers()
        self._publish(pod, outcome)
        runtime_wait = self.log.decide.runtime_wait(health.causes) if health.fault else None
        self.log.note_wait(runtime_wait or self.log.decide.wait(outcome, self._volumes.problem))
        retry = self._context.config.timing.pod_sync if self._resizer.deferred else NEVER
        self._schedule_wake(min(outcome.wake_at - now.mono, retry))

    def _end_of_token_wait(self) -> float:
        """Returns until when a deletion keeps the containers of a simulated pod from starting.

        On Kubernetes a pod has a volume with its token, and so starts only after the kubelet's first look at its
        volumes. A simulated cluster gives it no such volume, and the pod begins to make its sandbox at once."""
        config, spec = self._context.config, self.pod["spec"]
        if config.runtime != "simulated" or self.facts.containers or meta.deleting(self.pod):
            return -NEVER
        if spec.get("automountServiceAccountToken") is False:
            return -NEVER
        return self._context.host.clock.monotonic() + config.timing.volume_poll

    def _end_before_start(self, now: Instant) -> None:
        """Notes when a deleted pod ends, unless one of its containers has started or is too far on its way."""
        if self._timers is None:
            return
        awaits_token = now.mono < self._token_due_at
        if awaits_token:
            self.facts = replace(self.facts, containers={}, ip="")  # `_start` gives up when it finds this
        if any(facts.attempt >= 0 for facts in self.facts.containers.values()):
            return
        end = self._timers.found_empty_at(interrupts_sync=awaits_token or not self.facts.mounted)
        self.facts = replace(self.facts, found_empty_at=end)

    def _is_disabled(self) -> bool:
        is_disabled = self._context.host.is_disabled
        if is_disabled("pod-termination") and (self.facts.removed or meta.deleting(self.pod)):
            return True
        return is_disabled("kubelet")

    def _compute_actions(self, pod: Object, now: Instant) -> PodActions:
        rules, is_disabled = self._context.rules, self._context.host.is_disabled
        if is_disabled("restart-policy"):
            pod = {**pod, "spec": {**pod["spec"], "restartPolicy": "Always"}}
        if is_disabled("crash-backoff"):
            rules = rules.without_backoff()
        return compute_pod_actions(pod, self.facts, rules, now)

    def view(self) -> Object:
        """The pod with our latest status, whether or not the apiserver has it yet. A terminal phase that others have
        written (an eviction) stays."""
        theirs = self.pod.get("status") or {}
        mine = self._status
        if theirs.get("phase") in TERMINAL and mine.get("phase") not in TERMINAL:
            mine = {k: v for k, v in mine.items() if k not in ("phase", "reason", "message")}
        own = [c for c in mine.get("conditions") or () if c["type"] in OWN_CONDITIONS]
        own_types = [c["type"] for c in own]
        others = [c for c in theirs.get("conditions") or () if c["type"] not in own_types]
        return {**self.pod, "status": {**theirs, **mine, "conditions": own + others}}

    def _publish(self, pod: Object, outcome: PodActions) -> None:
        facts = self.facts if self._is_address_known() else replace(self.facts, ip="")
        self._status = render(pod, facts, outcome, self._node_address, self._context.instant())
        self._resizer.add_to_status(self._status, self._context.host.clock.now())
        if outcome.terminal and not self._has_live_containers():
            self._volumes.unmount()
        if self.facts.containers or not self._volumes.first_attempt:  # saves a write for each pod that need not wait
            self._status_manager.put(self._status)
        if outcome.terminal and not self._released:
            self._released = True
            self._context.release(self.uid)

    def _is_address_known(self) -> bool:
        """Kubernetes' kubelet learns a pod's address from the first relist after its start."""
        if self._timers is None or self._host_network() or self._released:
            return True
        for name, facts in self.facts.containers.items():
            listed = facts.attempt - 1 if facts.phase == "starting" else facts.attempt
            if facts.start_failure or listed > self.facts.before_boot.get(name, -1):
                return True
        return False

    def _has_live_containers(self) -> bool:
        return any(facts.phase in ("starting", "running") for facts in self.facts.containers.values())

    def _schedule_wake(self, wait: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        if wait != NEVER:
            self._timer = asyncio.get_running_loop().call_later(max(wait, 0.0), self.schedule_sync)

    def _make_sandbox(self, pod: Object, now: Instant) -> None:
        if self.facts.before_boot:
            if compute_pod_actions(pod, self.facts, self._context.rules, now).terminal:
                return
            message = "Pod sandbox changed, it will be killed and re-created."
            self._context.emit(self.pod, "Normal", "SandboxChanged", message)
        self._assign_address()

    def _assign_address(self) -> None:
        if self._host_network():
            self.facts = replace(self.facts, ip=self._context.config.node_ip)
            return
        try:
            ip = self._context.new_address(self.uid)
        except StatusError as error:
            self._context.emit(self.pod, "Warning", "FailedCreatePodSandBox", f"Failed to create pod sandbox: {error}")
            asyncio.get_running_loop().call_later(self._context.config.timing.crash_backoff_start, self.schedule_sync)
        else:
            self.facts = replace(self.facts, ip=ip)

    def _host_network(self) -> bool:
        return bool((self.pod.get("spec") or {}).get("hostNetwork"))

    # ── carrying out actions ─────────────────────────────────────────────────────────────────────────────────

    def _carry_out(self, action: Action) -> None:
        if isinstance(action, StartContainer):
            facts = self.facts.of(action.container).with_start_ordered(action.streak)
            self.facts = self.facts.put(action.container, facts)
            self.log.begin_incarnation(action.container)
            self._context.spawn(self._start(action.container, action.attempt))
        elif isinstance(action, StopContainer):
            self._order_stop(action)
        elif isinstance(action, RestartAll):
            ended = {name: each.attempt for name, each in self.facts.containers.items() if action.stopped}
            self.facts = replace(self.facts, restarting_all=not action.stopped, superseded=ended)
            self.schedule_sync()
        elif isinstance(action, ReportBackoff):
            attempt = self.facts.of(action.container).attempt
            if self._backed_off.get(action.container) != attempt:
                self._backed_off[action.container] = attempt
                self._context.host.mark("container-backoff")
                self._context.emit(self.pod, "Warning", "BackOff", action.message)
        else:
            self._finishing = True
            self._context.spawn(self._finish(action))

    async def _start(self, name: str, attempt: int) -> None:
        container = self._stated(name)
        assert container is not None  # podstate.py takes the names from the manifest
        self._warn_of_fields()
        await self._context.runtime_health.wait_usable(self._warn_of_runtime)
        if self._timers is not None:
            await self._timers.prepare_start()
        if name not in self.facts.containers:
            return
        self._token_due_at = -NEVER  # the runtime can be faster than that wait
        try:
            container = self.idling.prepare_start(container)
            started = await start_container(
                self._context, self.pod, container, attempt, self.facts.ip, self._volumes.mounted
            )
        except RuntimeFailure as failure:
            at = self._context.host.clock.monotonic()
            uncached = failure.uncached if isinstance(failure, StartNeedsApi) else ""
            self.facts = self.facts.put(
                name, self.facts.of(name).with_start_failure(failure.reason, failure.message, at, uncached)
            )
            self.schedule_sync()
            return
        self.log.note(self.log.decide.start(name))
        has_hook = bool((container.get("lifecycle") or {}).get("postStart"))
        if self._timers is not None and not (has_hook and started.state == "running"):
            await asyncio.sleep(self._timers.until_relist())
        self._set(name, started)
        early = self._early.pop(started.key, None)
        if early is not None and started.state == "running":
            self._set(name, early)
        if has_hook and self.facts.of(name).phase == "running":
            self.facts = self.facts.put(name, replace(self.facts.of(name), in_hook=True))
            self._hooks[name] = self._context.spawn(self._post_start(started.key, container))
        self.idling.follow_rules()  # they may have changed during the start
        if attempt >= 2:  # keep the log of the incarnation before
            await self._context.runtime.remove(key_of(self.pod, name, attempt - 2))

    def _warn_of_runtime(self, error: str) -> None:
        self._context.emit(self.pod, "Warning", "FailedCreatePodSandBox", f"Failed to create pod sandbox: {error}")

    def _gaps(self) -> dict[str, str]:
        config = self._context.config
        return not_applied(self.pod, config.runtime, private=is_private(config.node_ip))

    def _warn_of_fields(self) -> None:
        """Emits one Event for the pod, and another only for fields that came later, as with an ephemeral container."""
        runtime = self._context.config.runtime
        new = {path: why for path, why in self._gaps().items() if path not in self._not_applied}
        if new:
            self._not_applied |= new
            self._context.emit(self.pod, "Warning", EVENT_REASON, event_message(new, runtime))

    async def _post_start(self, key: ContainerKey, container: Object) -> None:
        name, hook = key.name, container["lifecycle"]["postStart"]
        self._note_sleep(name, hook, HOOK_TIMEOUT)
        why = await run_hook(self._context, key, container, hook, (self.facts.ip, HOOK_TIMEOUT))
        if why and self.facts.of(name).stop_by == NEVER:
            self._context.emit(self.pod, "Warning", "FailedPostStartHook", f"PostStartHook failed: {why}")
            by = self._context.host.clock.monotonic() + grace_seconds(self.pod)
            self._order_stop(StopContainer(name, by, f"Container {name} failed its postStart hook", "hook"))
        elif self._timers is not None:
            await asyncio.sleep(self._timers.until_relist())
        self.facts = self.facts.put(name, replace(self.facts.of(name), in_hook=False))
        self.schedule_sync()

    def _note_sleep(self, name: str, hook: Object, longest: float) -> None:
        if self._timers is not None:
            self._timers.fall_asleep(name, min(float((hook.get("sleep") or {}).get("seconds") or 0), longest))

    def _set(self, name: str, container: Container) -> None:
        """The runtime's state of the newest incarnation."""
        facts = self.facts.of(name)
        if container.state == "running":
            facts = facts.with_running(container, Health(False, False))
        else:
            if name in self._hooks:
                self._hooks.pop(name).cancel()
            facts = facts.with_running(container, facts.health).with_exit(
                container, self._context.host.clock.monotonic()
            )
        self.facts = self.facts.put(name, facts)
        if facts.phase == "exited":
            self.log.note(self.log.decide.end(name))
        self._stopper.notify(name)
        self.schedule_sync()

    def _order_stop(self, stop: StopContainer) -> None:
        facts = self.facts.of(stop.container)
        grace = max(round(stop.by - self._context.host.clock.monotonic()), 0)  # manifests have whole seconds
        self.facts = self.facts.put(stop.container, replace(facts, stop_by=stop.by, stop_grace=grace))
        if self._stopper.stop(stop.container, facts.attempt):
            self._context.emit(self.pod, "Normal", "Killing", stop.message)
            if self.facts.ending_since == NEVER:  # else the pod's wait says it for all containers
                self.log.note(self.log.decide.stop(stop))
            hook = ((self.container(stop.container) or {}).get("lifecycle") or {}).get("preStop") or {}
            self._note_sleep(stop.container, hook, stop.by - self._context.host.clock.monotonic())

    async def _finish(self, finish: Finish) -> None:
        """No container runs: free everything, then delete the pod in the apiserver."""
        self.close()
        await self._context.runtime_health.wait_usable()
        try:
            await self._context.runtime.remove_pod(self.uid)
        except RuntimeFailure as failure:
            self._context.host.note("remove-failed", {"pod": meta.key_of(self.pod), "error": failure.message})
            self._finishing = False
            asyncio.get_running_loop().call_later(KILL_RETRY, self.schedule_sync)
            return
        self._context.release(self.uid)
        await self._status_manager.wait_flushed()
        if self.facts.containers and self._volumes.mounted and (poll := self._context.config.timing.volume_poll):
            await asyncio.sleep(poll)
        while finish.delete and not self.facts.removed:
            try:
                deleted = await self._context.client.delete(
                    "Pod", meta.name_of(self.pod), meta.namespace_of(self.pod), uid=self.uid, grace=0
                )
                self.log.note_write(self.log.decide.removal(), meta.revision_of(deleted))
                break
            except StatusError as error:
                if error.reason in ("NotFound", "Conflict"):
                    break
                if not error.definite:
                    self.log.note_write(self.log.decide.removal(), -1)
                await asyncio.sleep(self._context.host.rng.uniform(0.1, 1.0))
        if self.facts.removed:
            self._on_removed(self.uid)

    # ── probes ───────────────────────────────────────────────────────────────────────────────────────────────

    def _update_probers(self) -> None:
        """Have a prober for each container that runs, and record its health in the facts."""
        for name, prober in list(self._probers.items()):
            facts = self.facts.of(name)
            same = facts.phase == "running" and facts.attempt == prober.target.key.attempt
            if same and facts.stop_by == NEVER:
                continue
            if same and self._timers is not None:
                prober.keep_only_readiness()
            else:
                prober.close()
                del self._probers[name]
        for name, facts in self.facts.containers.items():
            if facts.phase == "running" and facts.stop_by == NEVER and not facts.in_hook and name not in self._probers:
                self._probe(name)
        for name, prober in self._probers.items():
            facts = self.facts.of(name)
            if facts.health != prober.health or facts.probe_failures != prober.failures:
                self.facts = self.facts.put(name, replace(facts, health=prober.health, probe_failures=prober.failures))
                self.schedule_sync()

    def _probe(self, name: str) -> None:
        container = self.container(name)
        if container is None:
            return
        facts, now = self.facts.of(name), self._context.instant()
        key = key_of(self.pod, name, facts.attempt)
        target = ProbeTarget(key, container, self.facts.ip, now.mono - max(now.wall - facts.started_at, 0.0))
        failed = partial(self._unhealthy, name)
        prober = Prober(self._context, target, parse_probes(container), failed, self.schedule_sync, self._timers)
        status = self.pod.get("status") or {}
        for part in ("initContainerStatuses", "containerStatuses"):
            for entry in status.get(part) or ():
                if entry["name"] == name and str(entry.get("containerID", "")).endswith(key.id):
                    prober.prime(bool(entry.get("started")), bool(entry.get("ready")))
        self._probers[name] = prober
        prober.update()
        if self._timers is not None:
            self._timers.request_sync()

    def _on_pod_sync(self) -> None:
        for prober in self._probers.values():
            prober.on_pod_sync()

    def _unhealthy(self, name: str, purpose: Purpose, message: str) -> None:
        self._context.emit(self.pod, "Warning", "Unhealthy", f"{purpose.capitalize()} probe failed: {message[:1024]}")

    def hand_over(self) -> dict[str, Volume]:
        """Leaves the pod's containers and its status alone from now on. Returns its volumes."""
        self._finishing = True
        self.close()
        return dict(self._volumes.mounted)

    def close(self) -> None:
        for prober in self._probers.values():
            prober.close()
        self._probers.clear()
        self._schedule_wake(NEVER)


def _unversioned(pod: Object) -> Object:
    return {**pod, "metadata": {**pod["metadata"], "resourceVersion": "", "managedFields": None}}


def _images(pod: Object) -> list[str]:
    return [
        each.get("image", "") for field in ("initContainers", "containers") for each in pod["spec"].get(field) or ()
    ]
