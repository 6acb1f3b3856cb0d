"""What all trials of one application have in common."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property

from cluster._base.address_plan import LOOPBACK
from cluster._experiments.survival.application import CLAIM, Application, Ref, Workload, closure
from cluster._experiments.survival.questions import Question
from cluster._experiments.survival.staging import Stage
from cluster._kubernetes.api.core.volume_views import single_node

STARTUP = 3.0
"""Seconds that a simulated program without a readiness probe is assumed to need until it listens."""
LAG = 1.0
"""Seconds after which kube-proxy learns that a pod goes or comes. Kubernetes' own rewrites its rules at most once a
second, while Capstan's takes milliseconds, and would hide a program that stops too early."""
_MOST_LAYERS = 4


@dataclass(frozen=True, slots=True)
class Options:
    """`within` is the longest time without an answer after which a Service is not yet down, and `timeout` how long
    a client waits for one. `faults` are the names of those to try, or empty for all. `on` names a running cluster,
    and `stamp` is a text that no earlier rollout in it has used."""

    world: str = "sim"
    within: float = 10.0
    timeout: float = 3.0
    strict: bool = False
    faults: tuple[str, ...] = ()
    urls: tuple[str, ...] = ()
    skipped: tuple[str, ...] = ()
    seed: int = 0
    on: str = ""
    stamp: str = "1"
    pod_network: str = LOOPBACK


@dataclass(frozen=True)
class Setup:
    """`questions` says how each Service is asked, and `calls` to which workloads each one has connected. The
    slowest pod of the run without faults needed `start_time` seconds until it was ready."""

    application: Application
    stage: Stage
    options: Options
    questions: Mapping[Ref, Question] = field(default_factory=dict)
    calls: Mapping[Ref, frozenset[Ref]] = field(default_factory=dict)
    start_time: float = 0.0

    @property
    def is_real(self) -> bool:
        return self.options.world == "proc"

    @property
    def is_running(self) -> bool:
        """Whether the trials take place in a cluster that is up, and not each in one of its own."""
        return not self.stage.file

    @cached_property
    def needs(self) -> dict[Ref, tuple[Ref, ...]]:
        """The workloads on which the answers of each asked Service may depend, its own first."""
        services = self.application.services
        return {ref: tuple(closure(services[ref].workloads, self.calls)) for ref in self.questions}

    @cached_property
    def workloads(self) -> list[Workload]:
        """The workloads on which some asked Service depends. What happens to any other would not be seen."""
        needed = {ref for refs in self.needs.values() for ref in refs}
        return [each for ref, each in self.application.workloads.items() if ref in needed]

    def exclusive_claims(self, workload: Workload) -> list[Ref]:
        """Returns its claims of disks that can move to another node, but that only one node attaches at a time."""
        claims = self.application.objects(CLAIM) if self.is_running else self.stage.objects
        own = {Ref(CLAIM, workload.ref.namespace, name) for name in workload.claim_names}
        movable = (each for each in claims if Ref.of(each) in own and each["spec"].get("storageClassName") == "network")
        return [Ref.of(each) for each in movable if single_node(each)]

    def callers(self, called: Iterable[Ref]) -> list[Workload]:
        wanted = set(called)
        return [each for each in self.workloads if wanted & self.calls.get(each.ref, frozenset())]

    def layers(self, workloads: Iterable[Workload]) -> list[list[Workload]]:
        """Returns groups that can be struck together, because none of a group calls another of it.

        Workloads that are four calls apart share a group, so the number of runs does not grow with the application."""
        groups: dict[int, list[Workload]] = {}
        for workload in workloads:
            groups.setdefault(self._heights[workload.ref] % _MOST_LAYERS, []).append(workload)
        return [group for _, group in sorted(groups.items())]

    @cached_property
    def _heights(self) -> dict[Ref, int]:
        """The length of the longest chain of calls from each workload. A circle is cut at its first workload."""
        heights: dict[Ref, int] = {}
        waiting = list(self.application.workloads)
        while waiting:
            ready = [ref for ref in waiting if self.calls.get(ref, frozenset()) <= heights.keys()] or waiting[:1]
            heights |= {
                ref: max((heights.get(c, -1) for c in self.calls.get(ref, ())), default=-1) + 1 for ref in ready
            }
            waiting = [ref for ref in waiting if ref not in heights]
        return heights
