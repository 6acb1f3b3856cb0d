"""An operator that runs in a pod, from the template of its own Deployment or StatefulSet.

The check makes a pod for each start, because a kubelet would restart a container only after a growing back-off.
"""

import os
import signal
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from capstan.connection.cluster_folder import load_spec
from capstan.connection.running_cluster import TIMEOUT
from capstan.manifests.access import poll, unless_missing
from capstan.testing.baseline import place_of
from capstan.testing.fixture import Cluster
from capstan.workloads.own.process import containers_of
from cluster.api.meta import Object, deep_copy, dict_or_empty, name_of, namespace_of, owners_of, uid_of
from cluster.api.pod_health import container_statuses
from cluster.base.errors import StatusError, UsageError
from cluster.config.node_hosts import kubelet_of
from cluster.supervisor.containers.protocol import ListedContainer
from cluster.supervisor.os_process import descendants, is_alive

KINDS = ("Deployment", "StatefulSet")
STARTING = ("ContainerCreating", "PodInitializing")
LOG_LINES = 10_000
"""So many of the last lines of each container are kept."""


@dataclass(frozen=True, slots=True)
class Workload:
    """The Deployment or StatefulSet of an operator. In the cluster it must be absent, or have no replicas."""

    object: Object

    @property
    def namespace(self) -> str:
        return namespace_of(self.object) or "default"

    def pod(self, host: str, port: int, pulls: bool) -> Object:
        """Returns a pod whose in-cluster configuration leads to this address."""
        template = deep_copy(self.object["spec"]["template"])
        spec, api = template["spec"], {"KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": str(port)}
        for container in (*spec["containers"], *(spec.get("initContainers") or ())):
            own = [each for each in container.get("env") or () if each["name"] not in api]
            container["env"] = [*({"name": name, "value": value} for name, value in api.items()), *own]
            container["imagePullPolicy"] = "IfNotPresent" if pulls else "Never"  # so that no placeholder runs
            for probe in ("livenessProbe", "readinessProbe", "startupProbe"):  # they would delay each of many starts
                container.pop(probe, None)
        place = {"name": "", "generateName": f"{name_of(self.object)}-", "namespace": self.namespace}
        metadata = {**template["metadata"], **place}
        return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {**spec, "restartPolicy": "Never"}}


def take_workload(name: str, manifests: Sequence[Object]) -> tuple[Workload, list[Object]]:
    """Returns the workload called NAME or NAMESPACE/NAME, and the manifests with that one scaled to zero."""
    workloads = [Workload(obj) for obj in manifests if obj.get("kind") in KINDS]
    known = {f"{each.namespace}/{name_of(each.object)}": each for each in workloads}
    found = [each for key, each in known.items() if name in (key, name_of(each.object))]
    if len(found) != 1:
        text = f"--setup has {len(found) or 'no'} Deployments or StatefulSets called {name!r}"
        remedy = f"one of {', '.join(known)}" if known else "give the operator's manifests with --setup"
        raise UsageError(text, place="--operator", remedy=remedy)
    chosen = found[0].object
    spec = dict_or_empty(chosen.get("spec"))
    if spec.get("volumeClaimTemplates"):
        text = f"{name} has volumeClaimTemplates, and its files would pass from one run to the next"
        raise UsageError(text, place="--operator", remedy="give it an emptyDir instead")
    return found[0], [{**obj, "spec": {**spec, "replicas": 0}} if obj is chosen else obj for obj in manifests]


class PodOperator:
    """Starts and kills the operator's pod. Raises UsageError if the cluster runs no containers."""

    ADVICE = "it has to use KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT, not the name kubernetes.default.svc"

    def __init__(self, cluster: Cluster, workload: Workload, log: Path) -> None:
        spec = load_spec(cluster.folder)
        if spec.runtime != "container":
            text = f"an operator's pod does not run with the runtime {spec.runtime}"
            raise UsageError(text, place="--operator", remedy="--up '--runtime container', or give a COMMAND")
        self.host = spec.addresses.as_pods_reach("127.0.0.1")
        """The address at which the pod reaches the proxy."""
        self._client, self._fork_server = cluster.client.with_timeout(TIMEOUT), str(cluster.world.layout.containers)
        self._workload, self._log, self._pulls = workload, log, spec.pull
        self._pod: Object = {}
        self._uids: set[str] = set()
        self._pids: list[int] = []

    async def start(self, port: int) -> None:
        try:
            self._pod = await self._client.create(self._workload.pod(self.host, port, self._pulls))
        except StatusError as error:
            remedy = "give all of the operator's manifests with --setup"
            raise UsageError(f"its pod was refused: {error.message}", place="--operator", remedy=remedy) from None
        self._uids.add(uid_of(self._pod))

    async def ending(self) -> str:
        """Returns why the pod has ended or cannot start, or "" while all is well."""
        # Asking at every sample would itself keep the cluster busy.
        if self._pod["status"].get("phase") == "Running" and self._pids and all(map(is_alive, self._pids)):
            return ""
        if not (pod := await unless_missing(self._client.get(*place_of(self._pod)))):
            return "lost its pod"
        self._pod, self._pids = pod, self._pids if self._pod == pod else await self._running()
        return _ending(pod)

    def pids(self) -> list[int]:
        return [pid for first in self._pids for pid in (first, *descendants(first))]

    def is_part(self, obj: Object) -> bool:
        """Returns whether the object is one of the operator's own pods, or ends with one, as some locks do."""
        return uid_of(obj) in self._uids or any(owner["uid"] in self._uids for owner in owners_of(obj))

    async def _running(self) -> list[int]:
        listed = map(ListedContainer.parse, await containers_of(self._fork_server))
        return [each.pid for each in listed if each.id.startswith(uid_of(self._pod)) and not each.exit]

    async def kill(self) -> None:
        """Returns when its containers have ended and their output is in the log."""

        async def ended() -> bool:
            pids = await self._running()
            for pid in pids:
                with suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            return not pids

        if self._pod:
            await poll(ended, TIMEOUT)
            await self._keep_logs()
            await unless_missing(self._client.delete(*place_of(self._pod), grace=0))
            self._pod, self._pids = {}, []

    async def _keep_logs(self) -> None:
        spec, place = self._pod["spec"], {"namespace": namespace_of(self._pod), "pod": name_of(self._pod)}
        kubelet = spec.get("nodeName") and kubelet_of(spec["nodeName"])
        with self._log.open("ab") as file:
            for container in (*spec.get("initContainers", ()), *spec["containers"]) if kubelet else ():
                body = {**place, "container": container["name"], "tail": LOG_LINES}
                with suppress(StatusError):  # it has not started
                    async with self._client.rpc.stream(kubelet, "kubelet.logs", body) as chunks:
                        async for chunk in chunks:
                            file.write(chunk)
            if self._pod["status"].get("phase") == "Pending":
                about = f"involvedObject.uid={uid_of(self._pod)},type=Warning"
                for event in (await self._client.list("Event", place["namespace"], fields=about))["items"]:
                    file.write(f"{event['reason']}: {event['message']}\n".encode())

    async def close(self) -> None:
        """Removes the webhooks of its namespace too, which would now refuse the reset. That puts them back."""
        await self.kill()
        for kind in ("MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"):
            for obj in (await self._client.list(kind))["items"]:
                services = [hook["clientConfig"].get("service") or {} for hook in obj.get("webhooks") or ()]
                if any(service.get("namespace") == self._workload.namespace for service in services):
                    await unless_missing(self._client.delete(kind, name_of(obj)))


def _ending(pod: Object) -> str:
    main = {container["name"] for container in pod["spec"]["containers"]}
    for status in container_statuses(pod):
        match status.get("state"):
            case {"terminated": {"exitCode": code, **rest}} if code or status["name"] in main:
                why = rest.get("message") or rest.get("reason")
                return f"ended with status {code} in the container {status['name']} ({why})"
            case {"waiting": {"reason": reason, **rest}} if reason not in STARTING:
                return f"cannot start: {reason}: {rest.get('message', '')}"
    return f"has failed: {pod['status'].get('message', '')}" if pod["status"].get("phase") == "Failed" else ""
