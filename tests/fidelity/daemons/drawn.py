"""Draws DaemonSets from a seed. No two of them have the same host port."""

from dataclasses import dataclass
from random import Random

from tests.fidelity.applications import IMAGE, PORT, Program
from tests.fidelity.kubernetes import CONTROL_PLANE_ROLE
from tests.fidelity.stories.workloads import workload

NODES = ("worker-0", "worker-1", "worker-2")
START = 3.0
"""Seconds after which each program listens."""
PRIORITY_CLASSES = tuple(
    {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": name}, **fields}
    for name, fields in {"high": {"value": 1000}, "patient": {"value": 1000, "preemptionPolicy": "Never"}}.items()
)
_PRIORITIES = ("", "", "", "", "high", "high", "patient", "system-node-critical", "system-cluster-critical")
_TOLERATIONS = (
    [],
    [],
    [{"operator": "Exists"}],
    [{"operator": "Exists", "effect": "NoSchedule"}],
    [{"operator": "Exists", "effect": "NoExecute"}],
    [{"key": CONTROL_PLANE_ROLE, "operator": "Exists", "effect": "NoSchedule"}],
)
_UPDATES = (
    {},
    {},
    {"maxUnavailable": 2},
    {"maxUnavailable": "10%"},
    {"maxUnavailable": "50%"},
    {"maxUnavailable": "100%"},
    {"maxSurge": 1, "maxUnavailable": 0},
    {"maxSurge": 1, "maxUnavailable": 0},
    {"maxSurge": "50%", "maxUnavailable": 0},
)
_RESOURCES = (
    {},
    {"requests": {"cpu": "50m", "memory": "64Mi"}},
    {"requests": {"memory": "64Mi"}},
    {"limits": {"cpu": "150m", "memory": "128Mi"}},
)
_PROBES = ("readinessProbe", "startupProbe", "livenessProbe")
_FIRST_HOST_PORT = 9100


@dataclass(frozen=True)
class Case:
    name: str
    daemon_set: dict

    @property
    def pod(self):
        return self.daemon_set["spec"]["template"]["spec"]

    @property
    def priority_class(self):
        return self.pod.get("priorityClassName", "")

    @property
    def update(self):
        return self.daemon_set["spec"]["updateStrategy"]["rollingUpdate"]

    @property
    def _probes_of_start(self):
        server = self.pod["containers"][0]
        return [server[kind] for kind in ("startupProbe", "readinessProbe") if kind in server]

    @property
    def probe_period(self):
        """The phase of a probe moves the moment at which a pod is ready by up to so many seconds."""
        return max((probe["periodSeconds"] for probe in self._probes_of_start), default=0)

    @property
    def patience(self):
        """Kubernetes is given so many seconds to end one of its pods and to have the next one available."""
        probes = sum(probe["initialDelaySeconds"] + probe["periodSeconds"] for probe in self._probes_of_start)
        preparation = sum(int(each["command"][1]) for each in self.pod.get("initContainers", ()))
        start = preparation + START + probes + self.daemon_set["spec"]["minReadySeconds"]
        return 20 + start + self.pod["terminationGracePeriodSeconds"]


def draw(seed, count=20):
    return [_case(f"daemon-{seed}-{number:02}", _FIRST_HOST_PORT + number) for number in range(count)]


def _case(name, host_port):
    rng = Random(name)
    pod = {"containers": [_server(rng, host_port)], "tolerations": rng.choice(_TOLERATIONS)}
    pod["terminationGracePeriodSeconds"] = rng.choice((5, 10, 10, 30))
    if priority := rng.choice(_PRIORITIES):
        pod["priorityClassName"] = priority
    if rng.random() < 0.2:
        pod["initContainers"] = [{"name": "prepare", "image": IMAGE, "command": ["sleep", str(rng.randint(2, 4))]}]
    spec = {"updateStrategy": {"rollingUpdate": rng.choice(_UPDATES)}, "minReadySeconds": rng.choice((0, 0, 0, 3, 12))}
    return Case(name, workload("DaemonSet", name, pod, **spec))


def _server(rng, host_port):
    port = {"containerPort": PORT}
    if rng.random() < 0.4:
        port["hostPort"] = host_port
    server = {"name": "server", "image": IMAGE, "args": Program(START, 0, False).arguments(PORT), "ports": [port]}
    server["resources"] = rng.choice(_RESOURCES)
    for kind, share in zip(_PROBES, (0.5, 0.15, 0.35), strict=True):
        if rng.random() < share:
            server[kind] = _probe(rng, kind)
    if rng.random() < 0.25:
        server["lifecycle"] = {"preStop": {"sleep": {"seconds": rng.choice((2, 4))}}}
    return server


def _probe(rng, kind):
    action = {"tcpSocket": {"port": PORT}} if rng.random() < 0.25 else {"httpGet": {"path": "/", "port": PORT}}
    delays = (10, 15) if kind == "livenessProbe" else (0, 0, 5, 10)
    probe = {**action, "initialDelaySeconds": rng.choice(delays), "periodSeconds": rng.choice((2, 3, 5, 10))}
    return probe | {"timeoutSeconds": 3, "failureThreshold": 10 if kind == "startupProbe" else 3}
