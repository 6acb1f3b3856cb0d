"""Guards the pods of a running cluster that are no part of the application, and says what the faults did to them."""

from collections.abc import Collection

from capstan.survival.application.model import Ref
from capstan.survival.trials.observation import Observation


def irreplaceable_pod(seen: Observation) -> str:
    """Returns why a fault on nodes could do lasting damage, in whichever namespace, or "".

    Readiness does not matter: a pod that is starting, or that never gets ready, is lost just the same."""
    for pod in seen.pods:
        if pod.finished <= seen.since:
            continue
        if pod.owner.kind == "Pod":
            return f"it could remove the pod {pod.name} for good, which has no controller"
        if pod.owner.kind == "Job":
            return f"it could make the Job {pod.owner.namespace}/{pod.owner.name} fail, which has not finished"
    return ""


def struck_neighbours(seen: Observation, own: Collection[Ref]) -> set[str]:
    """Returns the other workloads that had a pod on a node that the run has struck. Kubernetes' own do not count."""
    found = set()
    for pod in seen.pods:
        is_neighbour = pod.owner not in own and pod.owner.namespace != "kube-system"
        if is_neighbour and pod.node in seen.nodes and pod.born < seen.until and pod.finished > seen.since:
            found.add(f"{pod.owner.kind} {pod.owner.namespace}/{pod.owner.name}")
    return found
