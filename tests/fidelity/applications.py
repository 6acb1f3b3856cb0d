"""Draws applications from a seed. Each is one workload with its Service, and perhaps a budget."""

from dataclasses import dataclass
from random import Random

IMAGE = "program:1"
PORT, SIDECAR_PORT = 8080, 9090
ZONE = "topology.kubernetes.io/zone"
ZONES = ("zone-a", "zone-b")
WORKERS = {f"worker-{number}": ZONES[number % len(ZONES)] for number in range(4)}
"""The zone of each worker."""
DISK_CLASS = "disk"
CRASH_AFTER = 1.5
"""Seconds after which a start ends that is meant to crash."""
WITHOUT_NODES = 10.0
"""Seconds for which an upgrade has cordoned the nodes in the kept runs: the longest preStop hook and 5 s more."""
_STRATEGIES = (
    {},
    {},
    {"type": "Recreate"},
    {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}},
    {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}},
)


@dataclass(frozen=True)
class Program:
    """It listens after `start` seconds. In each new pod its first `crashes` starts end with an error before that."""

    start: float
    crashes: int
    ignores_sigterm: bool

    def arguments(self, port):
        words = [port, self.start, self.crashes, CRASH_AFTER, int(self.ignores_sigterm)]
        return list(map(str, words))


@dataclass(frozen=True)
class Application:
    name: str
    program: Program
    objects: tuple

    @property
    def workload(self):
        return self.objects[0]

    @property
    def kind(self):
        return self.workload["kind"]

    @property
    def pod(self):
        return self.workload["spec"]["template"]["spec"]

    @property
    def server(self):
        return self.pod["containers"][0]

    @property
    def replicas(self):
        return self.workload["spec"].get("replicas", len(WORKERS))


def draw(seed, count):
    """An application depends only on the seed and its number, so fewer of them are the first ones of more."""
    return [_Drawing(f"app-{number:02}", Random(f"{seed}/{number}")).application() for number in range(count)]


class _Drawing:
    def __init__(self, name, rng):
        self._name = name
        self._rng = rng
        self._labels = {"app": name}
        self._kind = rng.choices(("Deployment", "StatefulSet", "DaemonSet"), (12, 7, 1))[0]
        self._replicas = rng.choices((1, 2, 3), (9, 8, 3))[0]
        start = rng.choice((0.1, 0.1, 0.5, 3, 3, 5, 8, 14))
        crashes = rng.choice((1, 2)) if start > CRASH_AFTER and self._chance(0.15) else 0
        self._program = Program(start, crashes, ignores_sigterm=self._chance(0.2))

    def _chance(self, share):
        return self._rng.random() < share

    def application(self):
        ports = [{"port": 80, "targetPort": PORT}]
        objects = [self._workload(), self._object("v1", "Service", {"selector": self._labels, "ports": ports})]
        if self._kind != "DaemonSet" and self._replicas > 1 and self._chance(0.4):
            spec = {"maxUnavailable": 1, "selector": {"matchLabels": self._labels}}
            objects.append(self._object("policy/v1", "PodDisruptionBudget", spec))
        return Application(self._name, self._program, tuple(objects))

    def _object(self, version, kind, spec):
        metadata = {"name": self._name, "namespace": "default"}
        return {"apiVersion": version, "kind": kind, "metadata": metadata, "spec": spec}

    def _workload(self):
        pod = self._pod()
        spec = {
            "selector": {"matchLabels": self._labels},
            "template": {"metadata": {"labels": self._labels}, "spec": pod},
        }
        if self._kind != "DaemonSet":
            spec["replicas"] = self._replicas
        if self._chance(0.2):
            spec["minReadySeconds"] = self._rng.choice((3, 5))
        if self._kind == "Deployment":
            spec["strategy"] = self._rng.choice(_STRATEGIES)
        if self._kind == "StatefulSet":
            spec["serviceName"] = self._name
            spec["podManagementPolicy"] = self._rng.choice(("OrderedReady", "Parallel"))
        if self._kind == "StatefulSet" and self._chance(0.5):
            claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
            claim["storageClassName"] = DISK_CLASS
            spec["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": claim}]
            pod["containers"][0]["volumeMounts"].append({"name": "data", "mountPath": "/data"})
        return self._object("apps/v1", self._kind, spec)

    def _pod(self):
        pod = {
            "containers": [self._server()],
            "initContainers": list(self._init_containers()),
            "volumes": [{"name": "starts", "emptyDir": {}}],
            "terminationGracePeriodSeconds": self._rng.choice((5, 12, 30, 30)),
        }
        if self._kind == "DaemonSet":
            return pod
        if self._replicas > 1:
            pod["topologySpreadConstraints"] = [self._spread()]
        if self._chance(0.3):
            toleration = {"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": self._rng.choice((20, 60))}
            keys = ("node.kubernetes.io/unreachable", "node.kubernetes.io/not-ready")
            pod["tolerations"] = [{"key": key, **toleration} for key in keys]
        return pod

    def _spread(self):
        """Without it, chance would decide whether a lost zone has had all pods."""
        rule = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "ScheduleAnyway"}
        rule["labelSelector"] = {"matchLabels": self._labels}
        if self._kind == "Deployment":
            rule["matchLabelKeys"] = ["pod-template-hash"]
        return rule

    def _init_containers(self):
        if self._chance(0.2):
            yield {"name": "prepare", "image": IMAGE, "command": ["sleep", str(self._rng.randint(1, 4))]}
        if self._chance(0.15):
            arguments = Program(self._program.start, crashes=0, ignores_sigterm=False).arguments(SIDECAR_PORT)
            sidecar = {"name": "sidecar", "image": IMAGE, "args": arguments, "restartPolicy": "Always"}
            sidecar["ports"] = [{"containerPort": SIDECAR_PORT}]
            if self._chance(0.5):
                sidecar["startupProbe"] = {"tcpSocket": {"port": SIDECAR_PORT}, "periodSeconds": 2}
                sidecar["startupProbe"]["failureThreshold"] = 30
            yield sidecar

    def _server(self):
        server = {"name": "server", "image": IMAGE, "args": self._program.arguments(PORT)}
        server["ports"] = [{"containerPort": PORT}]
        server["volumeMounts"] = [{"name": "starts", "mountPath": "/starts"}]
        if self._chance(0.25):
            server["startupProbe"] = self._probe((0, 0, 5), (1, 2, 5, 10)) | {"failureThreshold": 30}
        if self._chance(0.75):
            server["readinessProbe"] = self._probe((0, 0, 3, 5, 10, 15), (1, 2, 3, 5, 10, 10))
            server["readinessProbe"]["successThreshold"] = self._rng.choice((1, 1, 1, 2))
        if self._chance(0.55):
            server["livenessProbe"] = self._probe((0, 5, 15), (2, 5, 10))
            if "startupProbe" not in server:  # otherwise it could kill every start
                server["livenessProbe"]["initialDelaySeconds"] += int(self._program.start) + 2
        server["lifecycle"] = self._hooks()
        return server

    def _probe(self, delays, periods):
        action = {"tcpSocket": {"port": PORT}} if self._chance(0.15) else {"httpGet": {"path": "/", "port": PORT}}
        return {
            **action,
            "initialDelaySeconds": self._rng.choice(delays),
            "periodSeconds": self._rng.choice(periods),
            "timeoutSeconds": self._rng.choice((1, 1, 2, 3)),
            "failureThreshold": self._rng.choice((2, 3, 3)),
        }

    def _hooks(self):
        hooks = {}
        if self._chance(0.1):
            hooks["postStart"] = self._sleep(self._rng.randint(1, 4))
        if self._chance(0.45):
            hooks["preStop"] = self._sleep(self._rng.choice((2, 3, 5)))
        return hooks

    def _sleep(self, seconds):
        if self._chance(0.5):
            return {"sleep": {"seconds": seconds}}
        return {"exec": {"command": ["sleep", str(seconds)]}}
