"""The series of a kubelet's three pages of metrics, under Kubernetes' names. What is not measured is left out.

Import this module only to answer a scrape: it loads prometheus_client, which most kubelets never need.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from prometheus_client import CollectorRegistry, ProcessCollector, generate_latest
from prometheus_client.core import Metric
from prometheus_client.registry import Collector

from cluster.api import quantity
from nodes.kubelet.config import Config
from nodes.kubelet.https.usage import ContainerSample, CpuCounters
from nodes.kubelet.observed_state import PodFacts
from nodes.runtime.interface import ResourceUsage

Series = tuple[str, dict[str, str], float]
"""A name, its labels and its value."""
_HELP = {
    "kubelet_node_name": "Always 1, with the name of the node.",
    "kubernetes_build_info": "Always 1, with the version that the node reports.",
    "kubelet_running_pods": "Pods that have a running container.",
    "kubelet_running_containers": "Containers of the node's pods, by the state of their latest start.",
    "machine_cpu_cores": "Cores in the node's capacity.",
    "machine_memory_bytes": "Memory in the node's capacity.",
    "node_cpu_usage_seconds_total": "CPU time of the kubelet and its containers, since the kubelet started.",
    "node_memory_working_set_bytes": "Resident memory of the kubelet and its containers.",
    "pod_cpu_usage_seconds_total": "CPU time of the pod's containers, since the kubelet started.",
    "pod_memory_working_set_bytes": "Resident memory of the pod's containers.",
    "container_cpu_usage_seconds_total": "CPU time of the container's processes.",
    "container_memory_working_set_bytes": "Resident memory of the container's processes.",
    "container_start_time_seconds": "When the container started, in seconds since 1970.",
    "container_last_seen": "When the container was last seen running, in seconds since 1970.",
    "container_spec_memory_limit_bytes": "The container's memory limit, or 0 if it has none.",
}
_UNSTAMPED_BY_CADVISOR = ("machine_", "container_spec_", "container_start_")


def kubelet_page(config: Config, pods: Sequence[PodFacts]) -> bytes:
    phases = [[each.phase for each in pod.containers.values()] for pod in pods]
    series: list[Series] = [
        ("kubelet_node_name", {"node": config.node}, 1),
        ("kubernetes_build_info", {"git_version": config.version}, 1),
        ("kubelet_running_pods", {}, sum("running" in each for each in phases)),
    ]
    for state in ("running", "exited"):
        count = sum(phase == state for each in phases for phase in each)
        series.append(("kubelet_running_containers", {"container_state": state}, count))
    # The process of a packed kubelet is that of hundreds.
    return _text(_Page(series)) + (b"" if config.packed else _text(ProcessCollector(registry=None)))


def resource_page(samples: Sequence[ContainerSample], cpu: CpuCounters, agent: ResourceUsage, now: float) -> bytes:
    series: list[Series] = [
        ("node_cpu_usage_seconds_total", {}, agent.cpu + cpu.total),
        ("node_memory_working_set_bytes", {}, agent.memory + sum(each.memory for each in samples)),
    ]
    pods: dict[str, list[ContainerSample]] = {}
    for each in samples:
        pods.setdefault(each.key.pod, []).append(each)
    # A deleted pod may still be stopping beside its successor of the same name, and these labels are the same for both.
    by_start = sorted(pods.values(), key=lambda own: own[0].started_at)
    for (namespace, name), own in {(own[0].namespace, own[0].pod): own for own in by_start}.items():
        labels = {"namespace": namespace, "pod": name}
        series.append(("pod_cpu_usage_seconds_total", labels, cpu.pods[own[0].key.pod]))
        series.append(("pod_memory_working_set_bytes", labels, sum(each.memory for each in own)))
        for each in own:
            series += _of_container(each, cpu, {**labels, "container": each.key.name})
    return _text(_Page(series, now))


def cadvisor_page(
    samples: Sequence[ContainerSample], cpu: CpuCounters, capacity: Mapping[str, str], now: float
) -> bytes:
    machine = {"cpu": "machine_cpu_cores", "memory": "machine_memory_bytes"}
    series: list[Series] = [
        (machine[each], {}, float(quantity.parse(capacity[each]))) for each in machine if each in capacity
    ]
    for each in samples:
        labels = {"namespace": each.namespace, "pod": each.pod, "container": each.key.name}
        labels |= {"image": each.image, "name": each.key.id}
        series += _of_container(each, cpu, labels, cpu="total")
        series.append(("container_spec_memory_limit_bytes", labels, each.memory_limit))
        series.append(("container_last_seen", labels, now))
    return _text(_Page(series, now, _UNSTAMPED_BY_CADVISOR))


def _of_container(
    sample: ContainerSample, counters: CpuCounters, labels: dict[str, str], **of_cpu: str
) -> Iterator[Series]:
    yield "container_cpu_usage_seconds_total", labels | of_cpu, counters.containers[sample.key]
    yield "container_memory_working_set_bytes", labels, sample.memory
    yield "container_start_time_seconds", labels, sample.started_at


@dataclass(eq=False)
class _Page(Collector):
    """Series carry the time `stamp` where Kubernetes' do. metrics-server needs it, and it decides how long Prometheus
    keeps a series that has vanished."""

    series: Sequence[Series]
    stamp: float | None = None
    unstamped: tuple[str, ...] = ()

    def collect(self) -> Iterable[Metric]:
        families: dict[str, Metric] = {}
        for name, labels, value in self.series:
            if name not in families:
                kind = "counter" if name.endswith("_total") else "gauge"
                families[name] = Metric(name.removesuffix("_total"), _HELP[name], kind)
            families[name].add_sample(name, labels, value, None if name.startswith(self.unstamped) else self.stamp)
        return families.values()


def _text(collector: Collector) -> bytes:
    registry = CollectorRegistry()
    registry.register(collector)
    return generate_latest(registry)
