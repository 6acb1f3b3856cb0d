"""Records the kubelet's decisions about one pod, and keeps track of the faults that have met its containers."""

from collections.abc import Mapping
from typing import Any, Protocol

from cluster.api import meta
from cluster.config.cluster_names import in_world
from cluster.faults.api_faults import ApiFaultInjector
from cluster.faults.container_rules import ContainerRule, IdleContainer
from cluster.federation.world.member_host import cluster_of_host
from cluster.journal.decisions.values import Decision, record, subject_of
from cluster.world.cpu.machine import cpu_of
from cluster.world.host import Host
from nodes.kubelet.decisions import PodDecisions
from nodes.kubelet.observed_state import Object, PodFacts
from nodes.runtime.interface import ContainerKey


class DecidedPod(Protocol):
    """What `DecisionLog` uses of a `PodWorker`."""

    pod: Object
    facts: PodFacts


class DecisionLog:
    __slots__ = ("_host", "_known", "_met", "_subject", "_unanswered", "_wait", "_worker")

    def __init__(self, host: Host, worker: DecidedPod) -> None:
        self._host = host
        self._worker = worker
        self._subject = subject_of("Pod", worker.pod)
        self._wait: Decision | None = None
        self._unanswered: Decision | None = None
        self._known: tuple[str, ...] = ()
        """The ids of the fault rules that were in force at the last look."""
        self._met: dict[str, list[ContainerRule]] = {}
        self.follow_rules()

    @property
    def decide(self) -> PodDecisions:
        worker = self._worker
        return PodDecisions(self._subject, worker.pod, worker.facts, self._rules_met, self._rules_for, self._lacks_cpu)

    def _lacks_cpu(self, name: str) -> bool:
        key = ContainerKey(meta.uid_of(self._worker.pod), name, self._worker.facts.of(name).attempt)
        cpu = cpu_of(self._host)
        return cpu is not None and cpu.has_failed_probe(key.id)

    def note(self, decision: Decision) -> None:
        """Records what has happened. That ends the pod's wait, and the next sync records it again if it goes on."""
        record(self._host, decision)
        self._wait = None

    def note_wait(self, wait: Decision | None) -> None:
        if wait is not None and not _says_the_same(wait, self._wait):
            record(self._host, wait)
        self._wait = wait

    def reason_of_write(self, old: Mapping[str, Any], new: Mapping[str, Any], revision: int) -> Decision | None:
        return self.decide.report(old, new, revision)

    def note_write(self, decision: Decision, revision: int) -> None:
        """Records a decision that a write has carried out. Of the attempts without an answer only the first counts."""
        if revision < 0 and _says_the_same(decision, self._unanswered):
            return
        self._unanswered = decision if revision < 0 else None
        if self._wait is not None:
            # The wait goes on. A decision ends only the waits of its own controller.
            decision = decision._replace(facts={**decision.facts, "controller": "status-manager"})
        record(self._host, decision._replace(revision=revision))

    # ── faults ───────────────────────────────────────────────────────────────────────────────────────────────

    def follow_rules(self) -> None:
        """A new rule acts on the containers that run now. It may be gone again when the kubelet sees their end."""
        for name, facts in self._worker.facts.containers.items():
            new = [rule for rule in self._rules_for(name) if rule.id not in self._known]
            if new and (facts.phase != "exited" or name not in self._met):
                self._met.setdefault(name, []).extend(new)
        self._known = tuple(rule.id for rule in self._rules())

    def begin_incarnation(self, name: str) -> None:
        """Of the rules that are in force already, only `idle` acts on a new container."""
        self._met.pop(name, None)
        if idling := [rule for rule in self._rules_for(name) if isinstance(rule, IdleContainer)]:
            self._met[name] = [*idling]

    def _rules_met(self, name: str) -> list[ContainerRule]:
        return self._met.get(name, [])

    def _rules_for(self, name: str) -> list[ContainerRule]:
        rules = self._rules()
        if not rules:
            return []
        cluster = cluster_of_host(self._host)
        pod, machine = in_world(cluster, meta.key_of(self._worker.pod)), in_world(cluster, self._host.machine)
        return [rule for rule in rules if rule.concerns(pod, name, machine)]

    def _rules(self) -> list[ContainerRule]:
        faults = self._host.faults
        rules = faults.rules.rules if isinstance(faults, ApiFaultInjector) else ()
        return [rule for rule in rules if isinstance(rule, ContainerRule)]


def _says_the_same(decision: Decision, other: Decision | None) -> bool:
    """Triggers are left out, since they name the pod's latest revision."""
    return other is not None and (decision.rule, decision.facts) == (other.rule, other.facts)
