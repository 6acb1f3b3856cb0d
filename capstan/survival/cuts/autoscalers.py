"""Decides whether the stand-in that watches the CPU can speak for the user's own autoscaler."""

from capstan.survival.application.model import Application, Workload
from capstan.survival.application.statefulness import most_replicas
from cluster.api.meta import Object, dict_or_empty

_DEFAULT_METRIC = {"resource": {"name": "cpu", "target": {"type": "Utilization"}}}


def obstacle(application: Application, workload: Workload) -> str:
    """Returns why the autoscaler of a workload is not tried, or "". One metric that works is enough to add a pod."""
    assert workload.autoscaler is not None
    if most_replicas(application, workload) <= workload.replicas:
        return "its maxReplicas allows no further pod"
    manifest = application.manifests[workload.autoscaler]
    if manifest.stands_for == "ScaledObject":
        return "KEDA's triggers do not exist here"
    metrics = manifest.object["spec"].get("metrics") or [_DEFAULT_METRIC]
    sources = (dict_or_empty(each.get("resource") or each.get("containerResource")) for each in metrics)
    of_cpu = [source for source in sources if source.get("name") == "cpu"]
    if not of_cpu:
        return "it watches other metrics than the CPU"
    if all(_is_utilization(source) and not _requests_cpu(application, workload, source) for source in of_cpu):
        return "a container requests no CPU, so Kubernetes cannot compute the utilization even without a cut"
    return ""


def _is_utilization(source: Object) -> bool:
    return dict_or_empty(source.get("target")).get("type") == "Utilization" or "targetAverageUtilization" in source


def _requests_cpu(application: Application, workload: Workload, source: Object) -> bool:
    """A limit is the default of a request, and a LimitRange can supply either."""
    for limit_range in application.objects("LimitRange", workload.ref.namespace):
        for limit in dict_or_empty(limit_range.get("spec")).get("limits") or ():
            if limit.get("type") == "Container" and _has_cpu(limit, "defaultRequest", "default", "max", "min"):
                return True
    watched = source.get("container")
    if watched is None and _has_cpu(workload.pod.get("resources"), "requests", "limits"):
        return True
    containers = (each for each in workload.lasting_containers if watched in (None, each["name"]))
    return all(_has_cpu(each.get("resources"), "requests", "limits") for each in containers)


def _has_cpu(resources: Object | None, *fields: str) -> bool:
    return any("cpu" in dict_or_empty(dict_or_empty(resources).get(field)) for field in fields)
