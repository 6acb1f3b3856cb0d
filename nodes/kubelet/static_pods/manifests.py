"""The mirror pods of a master's programs, with the requests and probes that kubeadm 1.34 gives their static pods."""

from collections.abc import Mapping
from dataclasses import replace
from typing import NamedTuple
from zlib import crc32

from cluster.api import meta, views
from cluster.api.version import RELEASE
from cluster.config.node_hosts import STATIC_PODS
from cluster.config.spec import Timing
from nodes.kubelet.observed_state import Object
from nodes.kubelet.probes import ProbeSpec, Purpose, parse_probes

NAMESPACE = "kube-system"
GRACE = 30


class _Program(NamedTuple):
    port: int
    requests: Mapping[str, str]
    liveness_path: str = "/livez"
    startup_path: str = ""
    has_readiness: bool = True
    code_at_sigterm: int = 0


_PROGRAMS = {
    "store": _Program(2381, {"cpu": "100m", "memory": "100Mi"}, startup_path="/readyz"),
    "apiserver": _Program(6443, {"cpu": "250m"}),
    "controller-manager": _Program(10257, {"cpu": "200m"}, "/healthz", has_readiness=False, code_at_sigterm=2),
    "scheduler": _Program(10259, {"cpu": "100m"}),
}


def static_pod(component: str, node: str) -> Object:
    name = f"{STATIC_PODS[component]}-{node}"
    digest = f"{crc32(f'{name} {RELEASE}'.encode()):08x}"
    origin = {"kubernetes.io/config.hash": digest, views.MIRROR: digest, "kubernetes.io/config.source": "file"}
    labels = {"component": STATIC_PODS[component], "tier": "control-plane"}
    spec = {
        "nodeName": node,
        "hostNetwork": True,
        "priorityClassName": "system-node-critical",
        "priority": 2000001000,
        "terminationGracePeriodSeconds": GRACE,
        "tolerations": [{"operator": "Exists", "effect": "NoExecute"}],
        "containers": [_container(STATIC_PODS[component], _PROGRAMS[component])],
    }
    metadata = {"name": name, "namespace": NAMESPACE, "labels": labels, "annotations": origin}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def _container(name: str, program: _Program) -> Object:
    def probe(path: str, failures: int, period: int, delay: int) -> Object:
        times = {"initialDelaySeconds": delay, "periodSeconds": period, "timeoutSeconds": 15}
        return {"httpGet": {"path": path, "port": program.port}, "failureThreshold": failures, **times}

    container = {
        "name": name,
        "image": f"capstan/{name}:{RELEASE}",
        "resources": {"requests": dict(program.requests)},
        "startupProbe": probe(program.startup_path or program.liveness_path, 24, 10, 10),
        "livenessProbe": probe(program.liveness_path, 8, 10, 10),
    }
    if program.has_readiness:
        container["readinessProbe"] = probe("/readyz", 3, 1, 0)
    return container


def code_at_sigterm(component: str) -> int:
    return _PROGRAMS[component].code_at_sigterm


def owned_by(pod: Object, node: Object) -> Object:
    return {**pod, "metadata": {**pod["metadata"], "ownerReferences": [meta.owner_reference(node)]}}


def time_share(timing: Timing) -> float:
    """Returns the share of kubeadm's times that this cluster uses."""
    return timing.control_plane_probe / Timing().control_plane_probe


def probes_of(pod: Object, timing: Timing) -> dict[Purpose, ProbeSpec]:
    """Returns the pod's probes with the cluster's times."""
    share, probes = time_share(timing), parse_probes(pod["spec"]["containers"][0])
    shortest = min(timing.pod_sync, timing.control_plane_probe)
    for purpose, probe in probes.items():
        delay, timeout = probe.initial_delay * share, probe.timeout * share
        probes[purpose] = replace(
            probe, initial_delay=delay, period=max(probe.period * share, shortest), timeout=timeout
        )
    return probes
