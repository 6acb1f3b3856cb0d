"""Draws a healthy application into a simulated cluster, changes it as a user would, and reads its state."""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import datetime
from random import Random
from typing import Any

import capstan
from cluster.api.meta import Object

PARTS = ("database", "agent", "job", "cron_job", "budget")
WEB_IMAGE, DATABASE_IMAGE, SHELL_IMAGE = "nginx", "redis", "busybox"
FOREVER = ["sh", "-c", "while true; do sleep 3600; done"]
API_VERSIONS = {
    **dict.fromkeys(("Deployment", "StatefulSet", "DaemonSet"), "apps/v1"),
    **dict.fromkeys(("Job", "CronJob"), "batch/v1"),
    "HorizontalPodAutoscaler": "autoscaling/v2",
    "PodDisruptionBudget": "policy/v1",
}


@dataclass(frozen=True)
class Ref:
    """The kind, namespace and name of an object. It prints as the subject of a root does."""

    kind: str
    namespace: str
    name: str

    def __str__(self) -> str:
        return "/".join(part for part in (self.kind, self.namespace, self.name) if part)


def node(name: str) -> Ref:
    return Ref("Node", "", name)


def shell(name: str, script: str) -> Object:
    """Returns a container that runs a script."""
    return {"name": name, "image": SHELL_IMAGE, "command": ["sh", "-c", script]}


def template(ref: Ref, *containers: Object, **spec: Any) -> Object:
    """Returns a pod template whose label `app` is the name of its workload."""
    spec = {"containers": list(containers), "terminationGracePeriodSeconds": 2, **spec}
    return {"metadata": {"labels": {"app": ref.name}}, "spec": spec}


def selector(ref: Ref) -> Object:
    return {"matchLabels": {"app": ref.name}}


def claim_spec(**fields: Any) -> Object:
    return {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}, **fields}


def pod_path(workload: Ref) -> str:
    """Returns the field that holds the spec of a workload's pods."""
    return "spec.jobTemplate.spec.template.spec" if workload.kind == "CronJob" else "spec.template.spec"


def condition(obj: Object, name: str) -> Object:
    """Returns a condition of an object's status, which is empty if there is none."""
    for found in obj.get("status", {}).get("conditions", []):
        if found["type"] == name:
            return found
    return {}


def seconds(timestamp: str) -> float:
    return datetime.fromisoformat(timestamp).timestamp()


def is_ready(obj: Object) -> bool:
    return condition(obj, "Ready").get("status") == "True"


class Application:
    """A web server with its Service and settings, a bystander in another namespace, and some of `PARTS`.

    It has the parts in `needs`, and each other part by chance. `manifests` holds what the user has written."""

    def __init__(self, cluster: capstan.Cluster, random: Random, needs: Collection[str]) -> None:
        self.cluster, self.random = cluster, random
        self.manifests: dict[Ref, Object] = {}
        self.workers = list(cluster.status().workers)
        self.namespace = random.choice(["default", "shop", "staging"])
        self.web = self.ref("Deployment", random.choice(["web", "frontend", "api"]))
        self.service = self.ref("Service", random.choice([self.web.name, "public"]))
        self.settings = self.ref("ConfigMap", random.choice(["settings", "web-config"]))
        self.database = self.ref("StatefulSet", random.choice(["db", "cache", "sessions"]))
        self.secret = self.ref("Secret", random.choice(["credentials", "db-login"]))
        self.agent = self.ref("DaemonSet", random.choice(["agent", "logs", "exporter"]))
        self.job = self.ref("Job", random.choice(["migrate", "sum", "import"]))
        self.cron_job = self.ref("CronJob", random.choice(["report", "backup"]))
        self.budget = self.ref("PodDisruptionBudget", random.choice([self.web.name, "keep-serving"]))
        self.bystander = Ref("Deployment", "tools", "wiki")
        self._draw_web()
        self._draw_bystander()
        for part in PARTS:
            if random.random() < 0.3 or part in needs:
                getattr(self, f"_draw_{part}")()
        for name in sorted({self.namespace, self.bystander.namespace} - {"default"}):
            made = cluster.apply({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}})
        self._epoch = seconds(made["metadata"]["creationTimestamp"]) - cluster.time()
        self._applied: dict[Ref, str] = {}

    # ── what is drawn ────────────────────────────────────────────────────────────────────────────────────────

    def _draw_web(self) -> None:
        server = {
            "name": "main",
            "image": WEB_IMAGE,
            "ports": [{"name": "http", "containerPort": 80}],
            "envFrom": [{"configMapRef": {"name": self.settings.name}}],
            "resources": {"requests": {"cpu": self.random.choice(["100m", "250m"]), "memory": "64Mi"}},
            "readinessProbe": {"httpGet": {"path": "/", "port": 80}, "periodSeconds": 5},
        }
        pods = template(self.web, server)
        if self.random.random() < 0.4:
            sidecar = {"name": "shipper", "image": SHELL_IMAGE, "command": FOREVER}
            sidecar["resources"] = {"requests": {"cpu": "10m", "memory": "16Mi"}}
            pods["spec"]["containers"].insert(self.random.randrange(2), sidecar)
        if self.random.random() < 0.3:
            pods["spec"]["initContainers"] = [shell("prepare", "echo prepared")]
        port = {"port": self.random.choice([80, 8080]), "targetPort": self.random.choice([80, "http"])}
        self.write(self.settings, data={"MODE": "live"})
        self.write(self.web, spec={"replicas": self.random.randint(2, 3), "selector": selector(self.web)})
        self.spec(self.web)["template"] = pods
        self.write(self.service, spec={"selector": {"app": self.web.name}, "ports": [port]})

    def _draw_bystander(self) -> None:
        pods = template(self.bystander, {"name": "main", "image": WEB_IMAGE})
        self.write(self.bystander, spec={"replicas": 1, "selector": selector(self.bystander), "template": pods})

    def _draw_database(self) -> None:
        server = {
            "name": "main",
            "image": DATABASE_IMAGE,
            "env": [{"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": self.secret.name, "key": "token"}}}],
            "volumeMounts": [{"name": "data", "mountPath": "/data"}],
        }
        spec = {
            "replicas": self.random.randint(2, 3),
            "serviceName": self.database.name,
            "selector": selector(self.database),
            "template": template(self.database, server),
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim_spec()}],
        }
        headless = {"clusterIP": "None", "selector": {"app": self.database.name}, "ports": [{"port": 6379}]}
        self.write(self.secret, stringData={"token": "example"})
        self.write(self.ref("Service", self.database.name), spec=headless)
        self.write(self.database, spec=spec)

    def _draw_agent(self) -> None:
        pods = template(self.agent, {"name": "main", "image": SHELL_IMAGE, "command": FOREVER})
        self.write(self.agent, spec={"selector": selector(self.agent), "template": pods})

    def _draw_job(self) -> None:
        pods = template(self.job, shell("main", "sleep 3"), restartPolicy="Never")
        self.write(self.job, spec={"completions": self.random.randint(1, 2), "backoffLimit": 1, "template": pods})

    def _draw_cron_job(self) -> None:
        pods = template(self.cron_job, shell("main", "echo done"), restartPolicy="OnFailure")
        self.write(self.cron_job, spec={"schedule": "* * * * *", "jobTemplate": {"spec": {"template": pods}}})

    def _draw_budget(self) -> None:
        self.write(self.budget, spec={"maxUnavailable": 1, "selector": selector(self.web)})

    # ── the manifests, which reach the cluster with `apply` ──────────────────────────────────────────────────

    def ref(self, kind: str, name: str) -> Ref:
        return Ref(kind, self.namespace, name)

    def write(self, ref: Ref, **fields: Any) -> Ref:
        metadata = {"name": ref.name, "namespace": ref.namespace} if ref.namespace else {"name": ref.name}
        version = API_VERSIONS.get(ref.kind, "v1")
        self.manifests[ref] = {"apiVersion": version, "kind": ref.kind, "metadata": metadata, **fields}
        return ref

    def spec(self, ref: Ref) -> Object:
        return self.manifests[ref]["spec"]

    def pod_spec(self, workload: Ref) -> Object:
        found = self.manifests[workload]
        for key in pod_path(workload).split("."):
            found = found[key]
        return found

    def container(self, workload: Ref) -> Object:
        """Returns the workload's main container."""
        return self.pod_spec(workload)["containers"][self._main_index(workload)]

    def container_path(self, workload: Ref) -> str:
        return f"{pod_path(workload)}.containers[{self._main_index(workload)}]"

    def _main_index(self, workload: Ref) -> int:
        return [container["name"] for container in self.pod_spec(workload)["containers"]].index("main")

    def mount(self, workload: Ref, **source: Any) -> None:
        """Gives the main container of a workload its only volume."""
        self.pod_spec(workload)["volumes"] = [{"name": "files", **source}]
        self.container(workload)["volumeMounts"] = [{"name": "files", "mountPath": "/files"}]

    def add_autoscaler(self) -> Ref:
        """Writes an autoscaler of the web server, which has no load and so keeps its size."""
        replicas = self.spec(self.web)["replicas"]
        cpu = {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 60}}
        spec = {
            "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": self.web.name},
            "minReplicas": replicas,
            "maxReplicas": replicas + 3,
            "metrics": [{"type": "Resource", "resource": cpu}],
        }
        return self.write(self.ref("HorizontalPodAutoscaler", self.web.name), spec=spec)

    def apply(self) -> None:
        """Applies the manifests that are new or have changed."""
        for ref, manifest in self.manifests.items():
            if self._applied.get(ref) != repr(manifest):
                self.cluster.apply(manifest, ref.namespace or "default")
                self._applied[ref] = repr(manifest)

    def install_anew(self, workload: Ref) -> None:
        """Deletes a workload, waits until its pods are gone, and applies the manifests."""
        self.cluster.delete(workload.kind, workload.name, workload.namespace)
        self.wait(lambda: self.get(workload) is None and not self.pods(workload))
        del self._applied[workload]
        self.apply()

    def release(self, workload: Ref) -> None:
        """Brings a changed workload into the cluster, by chance as a rollout or as a new installation."""
        if self.random.random() < 0.5:
            self.apply()
        else:
            self.install_anew(workload)

    def scale_up(self, workload: Ref) -> None:
        self.spec(workload)["replicas"] += self.random.randint(1, 2)
        self.apply()

    def patch(self, ref: Ref, **fields: Any) -> None:
        """Changes an object that has no manifest, such as a node."""
        entry = {"object": f"{ref.kind.lower()}/{ref.name}", "namespace": ref.namespace or "default", "patch": fields}
        self.cluster.strike({"patch": entry})

    def drain(self, name: str) -> capstan.Fault:
        return self.cluster.fault("drain", name)

    # ── what the API says ────────────────────────────────────────────────────────────────────────────────────

    def wait(self, holds: Any, within: int = 200) -> None:
        """Lets time pass until a function returns true. It asks less often than `Cluster.wait`, to save CPU."""
        end = self.cluster.time() + within
        while not holds():
            assert self.cluster.time() < end, f"{holds.__qualname__} does not hold after {within} s"
            self.cluster.sleep(3)

    def get(self, ref: Ref) -> Any:
        return self.cluster.get(ref.kind, ref.name, ref.namespace)

    def status(self, ref: Ref) -> Object:
        return self.get(ref).get("status", {})

    def pods(self, workload: Ref) -> list[Object]:
        return list(self.cluster.list("Pod", workload.namespace, {"app": workload.name}))

    def a_pod(self, workload: Ref) -> Object:
        return self.random.choice(self.pods(workload))

    def target(self, workload: Ref) -> str:
        """Returns the target of a fault that means all pods of a workload."""
        return f"pods:{workload.namespace}/app={workload.name}"

    def container_statuses(self, workload: Ref) -> list[Object]:
        found = []
        for pod in self.pods(workload):
            found += pod["status"].get("initContainerStatuses", []) + pod["status"].get("containerStatuses", [])
        return found

    def is_waiting(self, workload: Ref, *reasons: str) -> bool:
        """Says whether a container of the workload waits for one of these reasons."""
        states = [status["state"] for status in self.container_statuses(workload)]
        return any(state.get("waiting", {}).get("reason") in reasons for state in states)

    def is_unschedulable(self, workload: Ref) -> bool:
        return any(condition(pod, "PodScheduled").get("reason") == "Unschedulable" for pod in self.pods(workload))

    def has_unbound_pod(self, workload: Ref) -> bool:
        return any(not pod["spec"].get("nodeName") for pod in self.pods(workload))

    def has_event(self, reason: str) -> bool:
        return any(event["reason"] == reason for event in self.cluster.list("Event", self.namespace))

    def now(self) -> float:
        """Returns the time on the clock of the API's timestamps."""
        return self._epoch + self.cluster.time()

    def has_missed_a_run(self) -> bool:
        """Says whether the CronJob, which is due every minute, has started no Job for longer than that."""
        created = self.get(self.cron_job)["metadata"]["creationTimestamp"]
        return self.now() - seconds(self.status(self.cron_job).get("lastScheduleTime", created)) > 70

    def holds_a_drain(self, workload: Ref, name: str) -> bool:
        """Says whether a node is cordoned, and still has a pod of the workload that is not being deleted."""
        if not self.get(node(name))["spec"].get("unschedulable"):
            return False
        staying = [pod for pod in self.pods(workload) if "deletionTimestamp" not in pod["metadata"]]
        return any(pod["spec"].get("nodeName") == name for pod in staying)

    def has_an_address(self) -> bool:
        """Says whether the Service has the address of a load balancer."""
        return bool(self.status(self.service).get("loadBalancer", {}).get("ingress"))

    def endpoints(self, service: Ref) -> int:
        """Counts the ready endpoints that have a port."""
        count = 0
        for part in self.cluster.list("EndpointSlice", service.namespace, {"kubernetes.io/service-name": service.name}):
            if part.get("ports"):
                count += sum(endpoint["conditions"]["ready"] for endpoint in part.get("endpoints") or [])
        return count

    def is_healthy(self, ref: Ref) -> bool:
        """Says whether an object has what it wants, by its status alone."""
        obj = self.get(ref)
        status = obj.get("status", {})
        match ref.kind:
            case "Deployment" | "StatefulSet":
                counts = {status.get(key, 0) for key in ("replicas", "readyReplicas", "updatedReplicas")}
                is_current = status.get("observedGeneration") == obj["metadata"]["generation"]
                return is_current and counts == {obj["spec"]["replicas"]} == {len(self.pods(ref))}
            case "DaemonSet":
                return status.get("numberReady") == status.get("updatedNumberScheduled") == len(self.workers)
            case "Job":
                return condition(obj, "Complete").get("status") == "True"
            case "CronJob":
                return not status.get("active")
            case "Service":
                return self.endpoints(ref) > 0
            case "PersistentVolumeClaim":
                return status.get("phase") == "Bound"
            case "HorizontalPodAutoscaler":
                return condition(obj, "ScalingActive").get("status") == "True"
            case "PodDisruptionBudget":
                return status.get("disruptionsAllowed", 0) > 0
        return True

    def settle(self) -> None:
        """Applies the manifests, and waits until all objects are healthy."""
        self.apply()
        for ref in self.manifests:
            self.wait(lambda ref=ref: self.is_healthy(ref))
