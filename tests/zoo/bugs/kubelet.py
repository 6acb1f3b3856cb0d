"""Planted bugs of the kubelet."""

from copy import copy
from typing import Any

from nodes.kubelet import podworker
from nodes.kubelet.pods import PodManager
from nodes.kubelet.status_manager import StatusManager
from nodes.network.ipam import Pool
from tests.store.raft.bugs import Patch
from tests.zoo.bug import Bug, register, switch_off

BUGS: dict[str, Bug] = {}
planted = register("kubelet", BUGS)
Object = dict[str, Any]


@planted(
    "deletion-not-heeded",
    "a terminating pod is stopped and not started again",
    "Kubernetes: Termination of Pods",
    scenario="gentle",
    check="deleted-pods-end",
)
def deletion_not_heeded(patch: Patch) -> None:
    switch_off(patch, "pod-termination")


@planted(
    "orphans-run-on",
    "a restarted kubelet stops containers of pods that were deleted meanwhile",
    "Kubernetes: kubelet, HandlePodCleanups",
    scenario="pods",
    check="ended-with-their-pods",
)
def orphans_run_on(patch: Patch) -> None:
    async def remove_orphans(pods: PodManager) -> None:
        return None

    patch.setattr(PodManager, "remove_orphans", remove_orphans)


@planted(
    "removal-not-heeded",
    "a pod that is missing in the API is stopped, also after a forced deletion",
    "Kubernetes: kubelet, HandlePodRemoves",
    scenario="pods",
    check="ended-with-their-pods",
)
def removal_not_heeded(patch: Patch) -> None:
    right = podworker.PodWorker.observe

    def observe(worker: podworker.PodWorker, pod: Object | None) -> None:
        if pod is not None or worker._finishing:
            right(worker, pod)

    patch.setattr(podworker.PodWorker, "observe", observe)


@planted(
    "restart-forgets-containers",
    "a restarted kubelet adopts running containers and does not start them twice",
    "Kubernetes: kubelet restart, PLEG relist",
    scenario="pods",
    check="one-incarnation",
)
def restart_forgets_containers(patch: Patch) -> None:
    switch_off(patch, "container-adoption")


@planted(
    "address-given-twice",
    "a restarted kubelet does not assign the addresses of running pods again",
    "Kubernetes: network model",
    scenario="pods",
    check="addresses-distinct",
)
def address_given_twice(patch: Patch) -> None:
    patch.setattr(Pool, "restore", lambda pool, owner, ip: True)
    patch.setattr(Pool, "resume_after", lambda pool, ip: None)


@planted(
    "ready-before-its-probe",
    "a container with a readiness probe is not ready before the probe has succeeded",
    "Kubernetes: Pod Lifecycle, readinessProbe",
    scenario="programs",
    check="ready-after-probe",
)
def ready_before_its_probe(patch: Patch) -> None:
    switch_off(patch, "readiness-probes")


@planted(
    "restart-policy-ignored",
    "containers are restarted according to restartPolicy",
    "Kubernetes: Pod Lifecycle, restartPolicy",
    scenario="programs",
    check="restart-policy",
)
def restart_policy_ignored(patch: Patch) -> None:
    switch_off(patch, "restart-policy")


@planted(
    "no-crash-backoff",
    "the delay before a restart grows with each crash",
    "Kubernetes: Pod Lifecycle, CrashLoopBackOff",
    scenario="programs",
    check="crash-backoff",
)
def no_crash_backoff(patch: Patch) -> None:
    switch_off(patch, "crash-backoff")


@planted(
    "status-by-name",
    "the kubelet does not write the status of a pod to a new pod of the same name",
    "Kubernetes: kubelet status manager, uid precondition",
    scenario="pinned",
    check="own-status",
)
def status_by_name(patch: Patch) -> None:
    right = StatusManager.__init__

    class ByName:
        """A client whose patches have no uid."""

        def __init__(self, client: Any) -> None:
            self._client = client

        def __getattr__(self, name: str) -> Any:
            return getattr(self._client, name)

        async def patch(self, kind: str, name: str, body: Object, **options: Any) -> Object:
            answer: Object = await self._client.patch(kind, name, {"status": body["status"]}, **options)
            return answer

    def init(manager: StatusManager, kit: Any, *others: Any) -> None:
        careless = copy(kit)
        careless.client = ByName(kit.client)
        right(manager, careless, *others)

    patch.setattr(StatusManager, "__init__", init)


@planted(
    "status-not-written-again",
    "the kubelet writes a pod's status again when another client has changed it",
    "Kubernetes: kubelet status manager, needsReconcile",
    scenario="silences",
    check="ready-again",
)
def status_not_written_again(patch: Patch) -> None:
    patch.setattr(StatusManager, "observe", lambda manager, pod: None)
