"""How many pods a metric needs (Kubernetes: pkg/controller/podautoscaler/replica_calculator.go).

Values are whole thousandths: of a core, of a byte, of a request per second. They are rounded as in Kubernetes, because
the number of pods may depend on it.
"""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from cluster.api import meta, views
from cluster.api.quantity import parse
from cluster.controllers.plan import Object


class MetricError(Exception):
    """Why a metric gives no number of pods, in Kubernetes' words."""


@dataclass(frozen=True, slots=True)
class Sample:
    """`at`: seconds since 1970; `window`: the seconds before it that were measured."""

    value: int
    at: float = 0.0
    window: float = 0.0


Samples = Mapping[str, Sample]
"""By pod name."""


@dataclass(frozen=True, slots=True)
class Tolerances:
    """How far usage may be from the target before the number of pods changes; 0.1 is 10 %."""

    down: float = 0.1
    up: float = 0.1

    def contain(self, ratio: float) -> bool:
        return 1.0 - self.down <= ratio <= 1.0 + self.up


@dataclass(frozen=True, slots=True)
class Look:
    """What all metrics of one look share. `pods`: those of the workload's selector. `initial_readiness`,
    `cpu_initialization`: seconds after a pod's start, see `_is_warming_up`."""

    namespace: str
    current: int
    pods: Sequence[Object]
    tolerances: Tolerances
    now: float
    initial_readiness: float
    cpu_initialization: float


@dataclass(frozen=True, slots=True)
class Proposal:
    """`used`: the average or total that was measured. `percent`: of the requests."""

    replicas: int
    used: int
    percent: int | None = None


@dataclass(frozen=True, slots=True)
class _Groups:
    """Pods that count: `samples` of the ready ones, and the names of those that are not ready or have no sample."""

    samples: dict[str, Sample]
    unready: tuple[str, ...]
    missing: tuple[str, ...]


def utilization(look: Look, samples: Samples, resource: str, container: str, target: int) -> Proposal:
    """For a target in percent of what the pods request. `container`: "" for the whole pod."""
    groups = _group(look, samples, resource)
    requests = {meta.name_of(pod): _request(pod, resource, container) for pod in look.pods}
    if not groups.samples:
        raise MetricError("did not receive metrics for targeted pods (pods might be unready)")

    def percent(used: Mapping[str, int]) -> int:
        requested = sum(requests[name] for name in used)
        if requested == 0:
            raise MetricError("no metrics returned matched known pods")
        return sum(used.values()) * 100 // requested

    used = {name: sample.value for name, sample in groups.samples.items()}
    replicas = _replicas(
        look,
        groups,
        lambda values: percent(values) / target,
        lambda name: requests[name] * max(100, target) // 100,
    )
    return Proposal(replicas, sum(used.values()) // len(used), percent(used))


def average(look: Look, samples: Samples, resource: str, target: int) -> Proposal:
    """For a target per pod. `resource`: "" for a metric that the pods serve themselves."""
    groups = _group(look, samples, resource)
    if not groups.samples:
        raise MetricError("did not receive metrics for targeted pods (pods might be unready)")

    def ratio(used: Mapping[str, int]) -> float:
        return sum(used.values()) // len(used) / target

    used = [sample.value for sample in groups.samples.values()]
    return Proposal(_replicas(look, groups, ratio, lambda name: target), sum(used) // len(used))


def total(look: Look, used: int, target: int) -> Proposal:
    """For a value that belongs to no pod. From zero pods on, the tolerance does not count."""
    ratio = used / target
    if look.current == 0:
        return Proposal(math.ceil(ratio), used)
    if look.tolerances.contain(ratio):
        return Proposal(look.current, used)
    if not look.pods:
        raise MetricError(
            "unable to calculate ready pods: no pods returned by selector while calculating replica count"
        )
    ready = sum(views.pod_phase(pod) == "Running" and views.pod_ready(pod) for pod in look.pods)
    return Proposal(math.ceil(ratio * ready), used)


def total_per_pod(look: Look, used: int, target: int, replicas: int) -> Proposal:
    """For a value that belongs to no pod and is divided by their number. `replicas`: how many exist."""
    if replicas and look.tolerances.contain(used / (target * replicas)):
        return Proposal(replicas, math.ceil(used / replicas))
    return Proposal(math.ceil(used / target), math.ceil(used / max(replicas, 1)))


def _replicas(
    look: Look, groups: _Groups, ratio_of: Callable[[Mapping[str, int]], float], assumed: Callable[[str], int]
) -> int:
    """Missing samples never help a change: to shrink, such pods count as fully used (`assumed`), to grow as unused.
    Pods that are not ready count as unused if the workload would grow."""
    used = {name: sample.value for name, sample in groups.samples.items()}
    ratio = ratio_of(used)
    unready = groups.unready if ratio > 1.0 else ()
    if not unready and not groups.missing:
        return look.current if look.tolerances.contain(ratio) else math.ceil(ratio * len(used))
    for name in groups.missing:
        used[name] = assumed(name) if ratio <= 1.0 else 0
    for name in unready:
        used[name] = 0
    again = ratio_of(used)
    if look.tolerances.contain(again) or (ratio < 1.0 < again) or (again < 1.0 < ratio):
        return look.current
    replicas = math.ceil(again * len(used))
    turned = replicas > look.current if again < 1.0 else replicas < look.current
    return look.current if turned else replicas


def _group(look: Look, samples: Samples, resource: str) -> _Groups:
    if not look.pods:
        raise MetricError("no pods returned by selector while calculating replica count")
    found: dict[str, Sample] = {}
    unready, missing = [], []
    for pod in look.pods:
        name, phase = meta.name_of(pod), views.pod_phase(pod)
        if meta.deleting(pod) or phase == "Failed":
            continue
        sample = samples.get(name)
        if phase == "Pending":
            unready.append(name)
        elif sample is None:
            missing.append(name)
        elif resource == "cpu" and _is_warming_up(look, pod, sample):
            unready.append(name)
        else:
            found[name] = sample
    return _Groups(found, tuple(unready), tuple(missing))


def _is_warming_up(look: Look, pod: Object, sample: Sample) -> bool:
    """Whether the CPU of this pod says nothing yet about its load. While it may still initialize: if it is not ready,
    or was not during the whole window. Later: if it has never been ready."""
    ready, started = meta.condition(pod, "Ready"), (pod.get("status") or {}).get("startTime")
    if ready is None or not started:
        return True
    start, changed = meta.parse_time(started), meta.parse_time(ready.get("lastTransitionTime") or started)
    if start + look.cpu_initialization > look.now:
        return ready["status"] == "False" or sample.at < changed + sample.window
    return ready["status"] == "False" and start + look.initial_readiness > changed


def _request(pod: Object, resource: str, container: str) -> int:
    """Thousandths that the pod, or one container of it, requests."""
    spec = pod.get("spec") or {}
    whole = ((spec.get("resources") or {}).get("requests") or {}).get(resource)
    if whole is not None and not container:
        return _thousandths(whole)
    every = [*views.containers(pod), *(each for each in views.init_containers(pod) if views.is_sidecar(each))]
    wanted = [each for each in every if container in ("", each["name"])]
    if not wanted:
        raise MetricError(f"container {container} not found in Pod {meta.name_of(pod)}")
    result = 0
    for each in wanted:
        request = ((each.get("resources") or {}).get("requests") or {}).get(resource)
        if request is None:
            raise MetricError(f"missing request for {resource} in container {each['name']} of Pod {meta.name_of(pod)}")
        result += _thousandths(request)
    return result


def _thousandths(value: str | int | float) -> int:
    return math.ceil(parse(value) * 1000)
