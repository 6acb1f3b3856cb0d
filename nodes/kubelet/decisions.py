"""The kubelet's decisions about a pod with their triggers, as `capstan why` reads them.

They follow from the same facts as the pod's actions. `decision_log.py` records them.
"""

from collections.abc import Callable, Collection, Mapping
from typing import Any, NamedTuple

from cluster.api import meta, views
from cluster.faults.container_rules import (
    KEPT_DOWN,
    ContainerRule,
    IdleContainer,
    KillContainer,
    PauseContainer,
    StressContainer,
)
from cluster.journal.decisions.failed_requests import FAILING
from cluster.journal.decisions.values import Aspect, Decision, Earlier, Saw, Started, Struck, Trigger
from cluster.world.cpu.shortage import SHORT
from nodes.kubelet.observed_state import EVICTED, NEVER, NODE_SHUTDOWN, TERMINATED, Object, PodFacts, Termination
from nodes.kubelet.podstate import TERMINAL, PodActions, ReportBackoff, StopContainer, is_sidecar, stop_seconds
from nodes.runtime.interface import LOST_REASON

Triggers = tuple[Trigger, ...]
MESSAGE_LENGTH = 160
_PULL_FAILURES = ("ErrImagePull", "ErrImageNeverPull", "InvalidImageName")


class PodDecisions(NamedTuple):
    """Makes the decisions about a pod in one state. `met` returns the fault rules that have met a container's latest
    incarnation, and `in_force` those that hold for the container now."""

    subject: str
    pod: Object
    facts: PodFacts
    met: Callable[[str], list[ContainerRule]]
    in_force: Callable[[str], list[ContainerRule]]
    lacks_cpu: Callable[[str], bool] = lambda name: False
    """Returns whether a probe has failed in a container's queue."""

    # ── what has happened ────────────────────────────────────────────────────────────────────────────────────

    def admission(self, node: Object, pressure: Collection[str] = ()) -> Decision:
        if self.facts.rejected is None:
            return Decision(self.subject, "pod-admitted", {}, self._bound())
        # A pod that has run is judged again only because its kubelet has restarted.
        because = (Started(),) if self.facts.containers else self._bound()
        if self.facts.rejected.reason == EVICTED:
            because = tuple(self._on_node("threshold-met", condition=name) for name in pressure)
        elif self.facts.rejected.reason == NODE_SHUTDOWN:
            because = (self._on_node("node-shutdown"),)
        facts = {"reason": self.facts.rejected.reason}
        if self.facts.rejected.reason == "NodeAffinity":
            facts["lacks"] = ", ".join(views.unmet_node_requirements(self.pod, node))[:MESSAGE_LENGTH]
        return Decision(self.subject, "pod-rejected", facts, because)

    def deadline(self, pod: Object) -> Decision | None:
        """Returns why a pod has to end, if its deadline is the reason. `pod` has our own status."""
        facts = self.facts
        if facts.removed or facts.rejected or facts.evicted or meta.deleting(pod) or views.pod_terminal(pod):
            return None
        seconds = pod["spec"].get("activeDeadlineSeconds")
        return Decision(self.subject, "pod-over-deadline", {"seconds": seconds}, self._manifest())

    def start(self, name: str) -> Decision:
        container = self.facts.of(name)
        if container.last is None:
            return self._of_container(name, "container-started", self._bound())
        because: Triggers = (self._after_end(name, container.last),)
        if container.last.reason != LOST_REASON and self.facts.before_boot.get(name) == container.last.attempt:
            because = (Started(),)  # it had ended before, and runs again in a new sandbox
        if container.start_failure is not None and container.start_failure.uncached:
            because += (Earlier("", self.subject, "container-awaits-api", {"container": name}),)
        return self._of_container(name, "container-restarted", because)

    def stop(self, stop: StopContainer) -> Decision:
        name = stop.container
        if stop.cause in ("liveness", "startup"):
            because = self._probe_failure(name)
        elif stop.cause == "fault":
            because = _struck(self.met(name), IdleContainer)
        else:
            because = self._manifest()
        return self._of_container(name, "container-stopped", because, cause=stop.cause, **self._how(name, stop.cause))

    def end(self, name: str) -> Decision:
        container = self.facts.of(name)
        ended = container.ended
        assert ended is not None
        if ended.reason == LOST_REASON:
            return self._of_container(name, "container-lost", (Started(),))
        if ended.is_node_oom:
            return self._of_container(name, "container-oom-victim", (self._on_node("node-oom"),))
        because = _struck(self.met(name), StressContainer if ended.reason == "OOMKilled" else KillContainer)
        if not because and container.was_stopped:
            because = self._deletion() or self._after_stop(name)
        because = because or self._manifest()
        return self._of_container(name, "container-exited", because, code=ended.exit_code, reason=ended.reason)

    def unseen_ends(self) -> list[Decision]:
        """Returns the ends of the containers that ran, by the pod's status, when the kubelet went down."""
        entries = _entries(self.pod.get("status") or {})
        ended = [name for name, container in self.facts.containers.items() if container.ended]
        return [self.end(name) for name in ended if not _shows_end(entries.get(name, {}), self.facts.of(name).attempt)]

    def report(self, old: Mapping[str, Any], new: Mapping[str, Any], revision: int) -> Decision | None:
        """Says why the status `new` replaces `old`, which is of `revision`, if it changes readiness or ends the pod."""
        if new["phase"] in TERMINAL and old.get("phase") not in TERMINAL:
            facts = {"phase": new["phase"], "reason": new.get("reason", "")}
            return Decision(self.subject, "pod-ended", facts, self._final_cause())
        is_ready = views.pod_ready({"status": new})
        if is_ready == views.pod_ready({"status": old}):
            return None
        return self._ready(old, new, revision) if is_ready else self._not_ready(old, new)

    def removal(self) -> Decision:
        return Decision(self.subject, "pod-removed", {}, self._deletion())

    def _ready(self, old: Mapping[str, Any], new: Mapping[str, Any], revision: int) -> Decision:
        before = _entries(old)
        for name, entry in _entries(new).items():
            was = before.get(name, {})
            if not was.get("ready") or was.get("restartCount") != entry["restartCount"]:
                return Decision(self.subject, "pod-ready", {}, (self._after_start(name),))
        # No container has changed, so a readiness gate or the node controller had held it back.
        return Decision(self.subject, "pod-ready-again", {}, (Saw(self.subject, revision, ("created", "ready")),))

    def _not_ready(self, old: Mapping[str, Any], new: Mapping[str, Any]) -> Decision:
        unready = [name for name, entry in _entries(new).items() if not entry["ready"]]
        if self.facts.ending_since != NEVER or not unready:
            return Decision(self.subject, "pod-not-ready", {}, self._ending() or self._manifest())
        name = unready[0]
        container = self.facts.of(name)
        is_same = _entries(old).get(name, {}).get("restartCount") == container.attempt
        ended = container.ended or container.last
        if ended is None or (container.phase == "running" and is_same):
            if is_same and container.stop_by == NEVER and not container.probe_failures:
                return self._of_container(name, "pod-probed-anew", (Started(),))
            return self._of_container(name, "pod-probe-failed", self._probe_failure(name), **self._how(name))
        return Decision(self.subject, "pod-not-ready", {}, (self._after_end(name, ended),))

    # ── what the pod waits for ───────────────────────────────────────────────────────────────────────────────

    def wait(self, outcome: PodActions, volume_problem: str) -> Decision | None:
        """Returns the first thing that the pod waits for. `volume_problem` says why a volume is not mounted."""
        found = None if outcome.terminal else self._pod_wait(outcome, volume_problem)
        return found and found._replace(waits=True)

    def runtime_wait(self, causes: Triggers) -> Decision | None:
        """Returns the wait of a pod that has work for a runtime which does not answer."""
        phases = [container.phase for container in self.facts.containers.values()]
        has_to_end = bool(meta.deleting(self.pod)) or self.facts.ending_since != NEVER
        if not phases or "starting" in phases or has_to_end:
            return Decision(self.subject, "pod-awaits-runtime", {}, causes, waits=True)
        return None

    def volume_wait(self, problem: str) -> Decision:
        facts = {"message": problem[:MESSAGE_LENGTH]}
        return Decision(self.subject, "pod-awaits-volume", facts, self._bound(), waits=True)

    def _pod_wait(self, outcome: PodActions, volume_problem: str) -> Decision | None:
        if self.facts.ending_since != NEVER:
            return Decision(self.subject, "pod-stopping", {"grace": stop_seconds(self.pod, self.facts)}, self._ending())
        if not self.facts.mounted:
            return self.volume_wait(volume_problem) if volume_problem else None
        if not self.facts.ip:
            return Decision(self.subject, "pod-awaits-address", {}, self._bound())
        spec = self.pod["spec"]
        for container in (*(spec.get("initContainers") or ()), *spec["containers"]):
            if found := self._container_wait(container, outcome):
                return found
        return None

    def _container_wait(self, manifest: Object, outcome: PodActions) -> Decision | None:
        name = manifest["name"]
        container = self.facts.of(name)
        if container.start_failure is not None:
            return self._start_failure(manifest)
        if container.ended is not None:
            for action in outcome.actions:
                if isinstance(action, ReportBackoff) and action.container == name:
                    because = (self._after_end(name, container.ended),)
                    return self._of_container(name, "container-backoff", because, seconds=action.seconds)
        if container.phase != "running":
            return None
        if container.stop_by != NEVER:
            if not container.stop_grace:
                return None  # it is killed at once
            return self._of_container(name, "container-stopping", self._after_stop(name), grace=container.stop_grace)
        if container.in_hook:
            return self._of_container(name, "pod-awaits-hook", (self._after_start(name),))
        if not outcome.initialized and not is_sidecar(manifest):
            return self._of_container(name, "pod-awaits-init", (self._after_start(name),))
        probe = "readiness" if container.health.started else "startup"
        if container.health.ready or not manifest.get(f"{probe}Probe"):
            return None
        triggers = self._hung(name) or (self._after_start(name),)
        return self._of_container(name, "pod-awaits-probe", triggers, probe=probe, **self._how(name, probe))

    def _how(self, name: str, probe: str = "readiness") -> dict[str, str]:
        """Returns the fact `message` if that probe of the container fails."""
        failure = self.facts.of(name).probe_failures.get(probe)
        return {} if failure is None else {"message": " ".join(failure.split())[:MESSAGE_LENGTH]}

    def _start_failure(self, manifest: Object) -> Decision:
        """Its facts have no attempt, which goes up and down again with each try."""
        name = manifest["name"]
        failure = self.facts.of(name).start_failure
        assert failure is not None
        facts = self._named(name)
        if failure.reason in _PULL_FAILURES:
            return Decision(self.subject, "pod-awaits-image", {"image": manifest.get("image", "")}, self._manifest())
        if failure.reason == KEPT_DOWN:
            because = _struck([*self.met(name), *self.in_force(name)], KillContainer)
            return Decision(self.subject, "container-kept-down", facts, because)
        if failure.uncached:
            ended = self.facts.of(name).ended
            need = self._bound() if ended is None else (self._after_end(name, ended),)
            facts["uncached"] = failure.uncached
            return Decision(self.subject, "container-awaits-api", facts, (*need, FAILING))
        because = _struck(self.in_force(name), IdleContainer) or self._manifest()
        facts["message"] = failure.message[:MESSAGE_LENGTH]
        return Decision(self.subject, "container-cannot-start", facts, because)

    # ── triggers ─────────────────────────────────────────────────────────────────────────────────────────────

    def use_of(self, resource: str) -> Triggers:
        """Returns why the pod uses so much memory or storage."""
        return self.stresses(resource) or self._manifest()

    def stresses(self, resource: str) -> Triggers:
        met = (rule for name in self.facts.containers for rule in self.met(name) if rule in self.in_force(name))
        stresses = [rule for rule in met if isinstance(rule, StressContainer)]
        using = [rule for rule in stresses if (rule.memory if resource == "memory" else rule.disk)]
        return tuple(Struck(rule.id) for rule in using)

    def _on_node(self, rule: str, **facts: Any) -> Earlier:
        return Earlier("", f"Node/{views.pod_node(self.pod)}", rule, facts)

    def _saw(self, *aspects: Aspect) -> Triggers:
        return (Saw(self.subject, meta.revision_of(self.pod), aspects),)

    def _bound(self) -> Triggers:
        """A pod that names its node itself is never bound."""
        return self._saw("created", "bound")

    def _manifest(self) -> Triggers:
        """What a program does by itself goes back to the request for that program."""
        return self._saw("created", "spec")

    def _deletion(self) -> Triggers:
        if meta.deleting(self.pod):
            return self._saw("deleting")
        return self._saw("removed") if self.facts.removed else ()

    def _ending(self) -> Triggers:
        """Returns why the pod has to end, or nothing if it need not."""
        if self.facts.ending_since == NEVER:
            return ()
        if self.facts.rejected is not None:
            return (Earlier("", self.subject, "pod-rejected"),)
        if self.facts.evicted is not None and self.facts.evicted.reason == TERMINATED:
            return (Earlier("", self.subject, "pod-shut-down"),)
        if self.facts.evicted is not None:
            rule = "pod-evicted-for-pressure" if self.facts.evicted.is_disruption else "pod-over-storage-limit"
            return (Earlier("", self.subject, rule),)
        return self._deletion() or self._saw("created", "spec", "ended")

    def _final_cause(self) -> Triggers:
        if ending := self._ending():
            return ending
        ends = {name: each.ended for name, each in self.facts.containers.items() if each.ended and not each.was_stopped}
        if not ends:
            return self._manifest()
        name = max(ends, key=lambda name: (ends[name].exit_code != 0, ends[name].at))
        return (self._after_end(name, ends[name]),)

    def _hung(self, name: str) -> Triggers:
        in_force = self.in_force(name)
        return _struck([rule for rule in self.met(name) if rule in in_force], PauseContainer, IdleContainer)

    def _probe_failure(self, name: str) -> Triggers:
        short = (Earlier("", self.subject, SHORT, {"container": name}),) if self.lacks_cpu(name) else ()
        return self._hung(name) or short or self._manifest()

    def _after_start(self, name: str) -> Earlier:
        rule = "container-restarted" if self.facts.of(name).attempt > 0 else "container-started"
        return Earlier("", self.subject, rule, {"container": name})

    def _after_stop(self, name: str) -> Triggers:
        incarnation = {"container": name, "attempt": self.facts.of(name).attempt}
        return self._ending() or (Earlier("", self.subject, "container-stopped", incarnation),)

    def _after_end(self, name: str, ended: Termination) -> Earlier:
        rule = "container-lost" if ended.reason == LOST_REASON else "container-exited"
        rule = "container-oom-victim" if ended.is_node_oom else rule
        return Earlier("", self.subject, rule, {"container": name, "attempt": ended.attempt})

    def _named(self, name: str) -> dict[str, Any]:
        spec = self.pod["spec"]
        is_alone = len(spec["containers"]) == 1 and spec["containers"][0]["name"] == name
        return {"container": name, "alone": is_alone}

    def _of_container(self, name: str, rule: str, because: Triggers, **facts: Any) -> Decision:
        facts.update(self._named(name), attempt=self.facts.of(name).attempt)
        return Decision(self.subject, rule, facts, because)


def _struck(rules: list[ContainerRule], *kinds: type[ContainerRule]) -> Triggers:
    """Returns the latest rule of these kinds."""
    return tuple(Struck(rule.id) for rule in rules if isinstance(rule, kinds))[-1:]


def _shows_end(entry: Object, attempt: int) -> bool:
    if entry.get("restartCount") != attempt or "running" in entry.get("state", {}):
        return False
    return "terminated" in entry.get("state", {}) or bool(entry.get("lastState"))


def _entries(status: Mapping[str, Any]) -> dict[str, Object]:
    entries = (*(status.get("containerStatuses") or ()), *(status.get("initContainerStatuses") or ()))
    return {entry["name"]: entry for entry in entries}
