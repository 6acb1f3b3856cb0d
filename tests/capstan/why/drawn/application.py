"""Draws the manifests of an application that is healthy on an undisturbed cluster."""

from random import Random
from typing import Any

import capstan
from cluster.api.kinds import KINDS
from cluster.api.meta import Object
from tests.capstan.why.planted.application import FOREVER, Ref, claim_spec, selector, shell, template

WORKLOADS = {
    "Deployment": ("web", "api", "frontend", "search", "orders", "billing", "mail", "login"),
    "StatefulSet": ("db", "cache", "queue"),
    "DaemonSet": ("agent", "logs"),
    "Job": ("migrate", "import"),
    "CronJob": ("report", "backup"),
    "ReplicaSet": ("pool",),
    "ReplicationController": ("legacy",),
    "Pod": ("probe", "console"),
}
"""The names of each kind. A name is drawn first, so a kind with more names is drawn more often."""
REPLICATED = ("Deployment", "StatefulSet", "ReplicaSet", "ReplicationController")
ROLLING = ("Deployment", "StatefulSet", "DaemonSet")
COMPANIONS = (
    *("Service", "Ingress", "NetworkPolicy", "ConfigMap", "Secret", "ServiceAccount", "PersistentVolumeClaim"),
    *("PodDisruptionBudget", "HorizontalPodAutoscaler", "ResourceQuota", "LimitRange"),
)
NOT_DRAWN = {
    "the cluster writes it": (
        *("Endpoints", "EndpointSlice", "Event", "Lease", "ControllerRevision", "PodCertificateRequest"),
    ),
    "it has no effect on simulated pods": ("PodTemplate", "Role", "RoleBinding"),
    "it needs a driver, which a simulated cluster lacks": (
        *("CSIStorageCapacity", "ResourceClaim", "ResourceClaimTemplate"),
    ),
}
"""The other kinds that live in a namespace, by the reason for which no application has them."""

DISK, ZONE, HOSTNAME = "example.com/disk", "topology.kubernetes.io/zone", "kubernetes.io/hostname"
DEDICATED = "example.com/dedicated"
SERVER_PORTS = {"nginx": 80, "redis": 6379}
Path = tuple[str | int, ...]


def pod_path(workload: Ref) -> Path:
    """Returns the keys that lead to the spec of a workload's pods."""
    if workload.kind == "Pod":
        return ("spec",)
    return ("spec", *(("jobTemplate", "spec") if workload.kind == "CronJob" else ()), "template", "spec")


def container_path(workload: Ref) -> Path:
    return (*pod_path(workload), "containers", 0)


def value_at(obj: Any, path: Path) -> Any:
    for key in path:
        obj = obj[key]
    return obj


class Application:
    """Has a Deployment and up to `most` further workloads in one namespace, and their companions.

    `manifests` holds what the user has written. A companion has the name of its workload,
    which is also the label `app` of the pods."""

    def __init__(self, cluster: capstan.Cluster, random: Random, workers: list[str], most: int = 5) -> None:
        self.cluster, self.random, self.workers = cluster, random, workers
        self.namespace = random.choice(["default", "default", "shop"])
        self.ssd_workers = sorted(random.sample(workers, 2))
        self.manifests: dict[Ref, Object] = {}
        self.mistaken: set[Ref] = set()
        self._unused = [self.ref(kind, name) for kind, names in WORKLOADS.items() for name in names]
        self._draw_limits()
        self.draw_workload("Deployment")
        for _ in range(random.randint(min(2, most), most)):
            self.draw_workload()

    def install(self) -> None:
        if self.namespace != "default":
            self.cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": self.namespace}})
        for worker in self.ssd_workers:
            self.cluster.strike(
                {"patch": {"object": f"node/{worker}", "patch": {"metadata": {"labels": {DISK: "ssd"}}}}}
            )
        self.cluster.apply(list(self.manifests.values()), self.namespace)

    def ref(self, kind: str, name: str) -> Ref:
        return Ref(kind, self.namespace, name)

    def manifest(self, ref: Ref, **fields: Any) -> Object:
        kind = KINDS[ref.kind]
        version = f"{kind.group}/{kind.version}" if kind.group else kind.version
        metadata = {"name": ref.name, "namespace": ref.namespace, **fields.pop("metadata", {})}
        return {"apiVersion": version, "kind": ref.kind, "metadata": metadata, **fields}

    def of_kinds(self, *kinds: str) -> list[Ref]:
        return [ref for ref in self.manifests if ref.kind in kinds]

    def pods_of_a_workload(self) -> str:
        """Returns the target of a fault that means the pods of one of the workloads that keep running."""
        name = self.random.choice(self.of_kinds(*REPLICATED, "DaemonSet", "Pod") or self._unused).name
        return f"pods:{self.namespace}/app={name}"

    def _write(self, kind: str, name: str, **fields: Any) -> None:
        ref = self.ref(kind, name)
        self.manifests[ref] = self.manifest(ref, **fields)

    def _chance(self, probability: float) -> bool:
        return self.random.random() < probability

    # ── workloads ────────────────────────────────────────────────────────────────────────────────────────────

    def draw_workload(self, kind: str = "") -> Ref:
        """Writes the manifests of one more workload and of its companions."""
        ref = self.random.choice([each for each in self._unused if kind in ("", each.kind)])
        self._unused.remove(ref)
        replicas = self.random.randint(1, 3) if ref.kind in REPLICATED else 1
        pods = template(ref, self._draw_container(ref))
        self._draw_references(ref, pods["spec"], replicas)
        self._draw_placement(ref, pods["spec"], replicas)
        if self._chance(0.15):
            pods["spec"]["initContainers"] = [shell("prepare", "sleep 2")]
        if ref.kind == "Pod":
            self._write(ref.kind, ref.name, **pods)
        elif ref.kind in ("Job", "CronJob"):
            self._write(ref.kind, ref.name, spec=self._draw_batch(ref, pods))
        else:
            self._write(ref.kind, ref.name, spec=self._draw_set(ref, pods, replicas))
        if ref.kind in REPLICATED:
            self._draw_companions(ref, replicas)
        return ref

    def _draw_container(self, ref: Ref) -> Object:
        if ref.kind in ("Job", "CronJob"):
            container = shell("main", f"sleep {self.random.randint(2, 8)}")
        elif ref.kind in ("DaemonSet", "Pod"):
            container = {"name": "main", "image": "busybox", "command": FOREVER}
        else:
            image = "redis" if ref.kind == "StatefulSet" else "nginx"
            port = SERVER_PORTS[image]
            container = {"name": "main", "image": image, "ports": [{"name": "main", "containerPort": port}]}
            for probe, probability in (("readinessProbe", 0.6), ("livenessProbe", 0.25)):
                if self._chance(probability):
                    container[probe] = {"tcpSocket": {"port": port}, "periodSeconds": self.random.choice([5, 10])}
        cpu, memory = self.random.choice(["50m", "100m", "250m"]), self.random.choice(["64Mi", "128Mi"])
        container["resources"] = {"requests": {"cpu": cpu, "memory": memory}}
        if self._chance(0.4):
            container["resources"]["limits"] = {"memory": "256Mi"}
        return container

    def _draw_references(self, ref: Ref, pod: Object, replicas: int) -> None:
        container = pod["containers"][0]
        if self._chance(0.4):
            self._write("ConfigMap", ref.name, data={"MODE": "live"})
            container["envFrom"] = [{"configMapRef": {"name": ref.name}}]
        if self._chance(0.25):
            self._write("Secret", ref.name, stringData={"token": "example"})
            container["env"] = [{"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": ref.name, "key": "token"}}}]
        if self._chance(0.1):
            self._write("ServiceAccount", ref.name)
            pod["serviceAccountName"] = ref.name
        # Only one node at a time can have such a volume.
        if ref.kind in ("Deployment", "Pod") and replicas == 1 and self._chance(0.4):
            self._write("PersistentVolumeClaim", ref.name, spec=self._draw_claim())
            pod["volumes"] = [{"name": "files", "persistentVolumeClaim": {"claimName": ref.name}}]
            container["volumeMounts"] = [{"name": "files", "mountPath": "/files"}]

    def _draw_claim(self) -> Object:
        return claim_spec(storageClassName=self.random.choice(["standard", "network"]))

    def _draw_placement(self, ref: Ref, pod: Object, replicas: int) -> None:
        """A workload gets at most one constraint, since two together might fit no node."""
        constraint = self.random.choice(["", "", "ssd", "zone", *(["spread", "apart"] * 2 if replicas > 1 else [])])
        if constraint == "ssd":
            pod["nodeSelector"] = {DISK: "ssd"}
        elif constraint == "zone":
            pod["nodeSelector"] = {ZONE: self.random.choice(self.cluster.spec.zones)}
        elif constraint == "spread":
            spread = {"maxSkew": 1, "topologyKey": self.random.choice([ZONE, HOSTNAME]), "labelSelector": selector(ref)}
            pod["topologySpreadConstraints"] = [{**spread, "whenUnsatisfiable": "DoNotSchedule"}]
        elif constraint == "apart":
            term = {"labelSelector": selector(ref), "topologyKey": HOSTNAME}
            pod["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
        if self._chance(0.2):
            pod["tolerations"] = [{"key": DEDICATED, "operator": "Exists"}]
        elif self._chance(0.2):
            toleration = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute"}
            pod["tolerations"] = [{**toleration, "tolerationSeconds": self.random.choice([5, 60, 600])}]

    def _draw_batch(self, ref: Ref, pods: Object) -> Object:
        pods["spec"]["restartPolicy"] = self.random.choice(["Never", "OnFailure"])
        job = {"backoffLimit": self.random.randint(0, 3), "template": pods}
        if ref.kind == "Job":
            return {**job, "completions": self.random.randint(1, 2)}
        policy = self.random.choice(["Allow", "Forbid", "Replace"])
        return {"schedule": "* * * * *", "concurrencyPolicy": policy, "jobTemplate": {"spec": job}}

    def _draw_set(self, ref: Ref, pods: Object, replicas: int) -> Object:
        spec = {"selector": {"app": ref.name} if ref.kind == "ReplicationController" else selector(ref)}
        spec["template"] = pods
        if ref.kind in REPLICATED:
            spec["replicas"] = replicas
        if self._chance(0.25):
            spec["minReadySeconds"] = self.random.choice([3, 10])
        if ref.kind == "Deployment" and self._chance(0.4):
            no_surge = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
            spec["strategy"] = self.random.choice([{"type": "Recreate"}, no_surge])
        if ref.kind == "StatefulSet":
            spec["serviceName"] = ref.name
            spec["podManagementPolicy"] = self.random.choice(["OrderedReady", "Parallel"])
            spec["volumeClaimTemplates"] = [{"metadata": {"name": "data"}, "spec": self._draw_claim()}]
            pods["spec"]["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
        return spec

    # ── companions ───────────────────────────────────────────────────────────────────────────────────────────

    def _draw_companions(self, ref: Ref, replicas: int) -> None:
        if ref.kind == "StatefulSet" or self._chance(0.7):
            self._draw_service(ref)
        if replicas > 1 and self._chance(0.4):
            budget = self.random.choice([{"maxUnavailable": 1}, {"minAvailable": replicas - 1}])
            self._write("PodDisruptionBudget", ref.name, spec={"selector": selector(ref), **budget})
        if ref.kind == "Deployment" and self._chance(0.2):
            cpu = {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 60}}
            spec = {
                "scaleTargetRef": {"apiVersion": "apps/v1", "kind": ref.kind, "name": ref.name},
                "minReplicas": replicas,
                "maxReplicas": replicas + 3,
                "metrics": [{"type": "Resource", "resource": cpu}],
            }
            self._write("HorizontalPodAutoscaler", ref.name, spec=spec)

    def _draw_service(self, ref: Ref) -> None:
        spec = {"selector": {"app": ref.name}, "ports": [{"port": 80, "targetPort": "main"}]}
        if ref.kind == "StatefulSet":
            spec["clusterIP"] = "None"
        elif self.cluster.spec.cloud and self._chance(0.5):
            spec["type"] = "LoadBalancer"
        self._write("Service", ref.name, spec=spec)
        if ref.kind != "StatefulSet" and self._chance(0.25):
            backend = {"service": {"name": ref.name, "port": {"number": 80}}}
            paths = [{"path": "/", "pathType": "Prefix", "backend": backend}]
            self._write(
                "Ingress", ref.name, spec={"rules": [{"host": f"{ref.name}.example", "http": {"paths": paths}}]}
            )
        if self._chance(0.15):
            spec = {"podSelector": selector(ref), "ingress": [{"from": [{"podSelector": {}}]}]}
            self._write("NetworkPolicy", ref.name, spec=spec)

    def _draw_limits(self) -> None:
        if self._chance(0.3):
            self._write("ResourceQuota", "pods", spec={"hard": {"pods": "50"}})
        if self._chance(0.15):
            limits = {"type": "Container", "max": {"memory": "512Mi"}, "defaultRequest": {"memory": "32Mi"}}
            self._write("LimitRange", "sizes", spec={"limits": [limits]})
