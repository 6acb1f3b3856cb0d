"""The fault `idle`: containers are replaced as if their image had been changed to one whose only program just waits.

All else follows from that, as in Kubernetes. Without probes such a container is Ready, although nothing listens in it.
Its `command`, and the commands of its probes and hooks, are not in that image.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Protocol

from cluster.api import meta
from cluster.config.cluster_names import in_world
from cluster.faults.api_faults import ApiFaultInjector
from cluster.faults.container_rules import IdleContainer, container_label
from cluster.federation.world.member_host import cluster_of_host
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.observed_state import Object, PodFacts
from nodes.runtime.interface import IDLE_IMAGE, Container, RuntimeFailure

_WAIT = ["sh", "-c", 'trap "exit 0" TERM; while :; do sleep 3600 & wait; done']
"""A real container's first process gets SIGTERM only if it handles it."""
_SIMULATED_WAIT = ["sleep", "infinity"]
_PROBES = ("startupProbe", "readinessProbe", "livenessProbe")


class IdlePod(Protocol):
    """What `Idling` uses of a `PodWorker`."""

    pod: Object
    facts: PodFacts

    def schedule_sync(self) -> None: ...


class Idling:
    """Keeps the containers of one pod in step with the rules in force."""

    def __init__(self, context: KubeletContext, worker: IdlePod, found: Sequence[Container]) -> None:
        self._context = context
        self._worker = worker
        newest = {each.key.name: each for each in sorted(found, key=lambda each: each.key.attempt)}
        self._idle = {name for name, container in newest.items() if container.image == IDLE_IMAGE}
        """The containers whose latest start was that of the idle program, even if it has failed."""
        self._counted: set[tuple[str, str]] = set()

    def follow_rules(self) -> None:
        """Has each container replaced that is idle and should not be, or the other way round."""
        worker = self._worker
        for name, facts in worker.facts.containers.items():
            if facts.phase == "starting" or bool(self._rules(name)) == (name in self._idle):
                continue
            # As after a change of its image, neither its back-off nor its restartPolicy holds it back.
            worker.facts = worker.facts.put(name, replace(facts, streak=0, start_failure=None))
            if facts.phase == "running":
                worker.facts = replace(worker.facts, outdated={**worker.facts.outdated, name: facts.attempt})
                self._count(name)
            worker.schedule_sync()

    def prepare_start(self, container: Object) -> Object:
        """Returns the manifest with which a container starts now. Raises RuntimeFailure if its command is not there."""
        name = container["name"]
        self._idle.discard(name)
        if self._rules(name):
            self._idle.add(name)
            self._count(name)
            if command := container.get("command"):
                text = f'exec: "{command[0]}": executable file not found, as a fault has replaced the image'
                raise RuntimeFailure("RunContainerError", text)
        return self.as_started(container)

    def as_started(self, container: Object) -> Object:
        """Returns the manifest that holds for the container's latest start."""
        if container["name"] not in self._idle:
            return container
        command = _SIMULATED_WAIT if self._context.config.runtime == "simulated" else _WAIT
        probes = {field: _without_program(container[field]) for field in _PROBES if container.get(field)}
        hooks = {field: _without_program(hook) for field, hook in (container.get("lifecycle") or {}).items()}
        return {**container, "image": IDLE_IMAGE, "command": command, "args": [], **probes, "lifecycle": hooks}

    def _rules(self, name: str) -> list[IdleContainer]:
        faults = self._context.host.faults
        rules = faults.rules.rules if isinstance(faults, ApiFaultInjector) else ()
        idling = [rule for rule in rules if isinstance(rule, IdleContainer)]
        if not idling or any(
            each["name"] == name for each in self._worker.pod["spec"].get("ephemeralContainers") or ()
        ):
            return []
        return [rule for rule in idling if rule.concerns(self._pod_in_world(), name)]

    def _count(self, name: str) -> None:
        faults = self._context.host.faults
        for rule in self._rules(name):
            if isinstance(faults, ApiFaultInjector) and (rule.id, name) not in self._counted:
                self._counted.add((rule.id, name))
                faults.rules.count(rule.id, container_label(self._pod_in_world(), name), "made idle", True)

    def _pod_in_world(self) -> str:
        return in_world(cluster_of_host(self._context.host), meta.key_of(self._worker.pod))


def _without_program(handler: Object) -> Object:
    """Returns a probe or a hook whose command, if it has one, fails."""
    return {**handler, "exec": {"command": ["false"]}} if isinstance(handler, dict) and handler.get("exec") else handler
