"""What each metric of an autoscaler asks for, and what its answer means."""

import math
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any

from cluster.api import meta, selectors
from cluster.api.autoscaling.validation import SOURCES
from cluster.api.quantity import format_bytes, format_cpu, parse
from cluster.base.errors import StatusError
from cluster.client.client import Client
from cluster.controllers.autoscaling.replicas import (
    Look,
    MetricError,
    Proposal,
    Sample,
    average,
    total,
    total_per_pod,
    utilization,
)
from cluster.controllers.plan import Object

FAILURES: Mapping[str, str] = {
    "Resource": "FailedGetResourceMetric",
    "ContainerResource": "FailedGetContainerResourceMetric",
    "Pods": "FailedGetPodsMetric",
    "Object": "FailedGetObjectMetric",
    "External": "FailedGetExternalMetric",
}
"""The reason of the Event and of the condition ScalingActive."""


@dataclass(frozen=True, slots=True)
class Result:
    """`name`: how Events name the metric. `status`: its entry in status.currentMetrics."""

    replicas: int
    name: str
    status: Object


def request(metric: Object, namespace: str, selector: str) -> Callable[[Client], Awaitable[Object]]:
    """The request for the samples of one metric. `selector`: of the workload's pods."""
    if metric["type"] in ("Resource", "ContainerResource"):
        return lambda client: client.list("PodMetrics", namespace, labels=selector)
    source = metric[SOURCES[metric["type"]]]
    wanted = {"metricLabels": str(selectors.from_label_selector(source["metric"].get("selector") or {}))}
    if metric["type"] == "Pods":
        wanted |= {"kind": "Pod", "labels": selector}
    elif metric["type"] == "Object":
        wanted |= {"kind": source["describedObject"]["kind"], "name": source["describedObject"]["name"]}
    return lambda client: client.list_metric_values(namespace, source["metric"]["name"], **wanted)


def evaluate(metric: Object, answer: Object | StatusError, look: Look, exist: int) -> Result:
    """The number of pods that one metric needs. `exist`: the pods that there are. MetricError if it says nothing."""
    kind = metric["type"]
    source = metric[SOURCES[kind]]
    if kind in ("Resource", "ContainerResource"):
        return _resource(metric, source, answer, look)
    name, target = source["metric"]["name"], source["target"]
    head = {key: source[key] for key in ("metric", "describedObject") if key in source}
    if kind == "Pods":
        try:
            samples = {item["name"]: _sample(item) for item in _items(answer, "custom")}
            found = average(look, samples, "", _thousandths(target["averageValue"]))
        except MetricError as error:
            raise MetricError(f"unable to get metric {name}: {error}") from None
        return _result(metric, f"pods metric {name}", found, head, {"averageValue": format_cpu(found.used)})
    try:
        used = sum(_sample(item).value for item in _items(answer, "external" if kind == "External" else "custom"))
    except MetricError as error:
        raise MetricError(_unreadable(kind, source, selector_text(source), look, error)) from None
    described = f"external metric {name}({selector_text(source)})"
    if target.get("averageValue") is not None:
        found = total_per_pod(look, used, _thousandths(target["averageValue"]), exist)
        return _result(metric, described, found, head, {"averageValue": format_cpu(found.used)})
    found = total(look, used, _thousandths(target["value"]))
    if kind == "Object":
        described = f"{source['describedObject']['kind']} metric {name}"
    return _result(metric, described, found, head, {"value": format_cpu(found.used)})


def failure(metric: Object, error: MetricError) -> str:
    """The error of one metric, as the Event about all of them quotes it."""
    kind, source = metric["type"], metric[SOURCES[metric["type"]]]
    name, per_pod = (source.get("metric") or source)["name"], source["target"].get("averageValue") is not None
    if kind in ("Resource", "ContainerResource"):
        what = f"{name} resource" if kind == "Resource" else f"{source['container']} container"
        return f"failed to get {what} metric value: {error}"
    if kind == "External":
        inner = f"failed to get {name} external metric" if per_pod else f"failed to get external metric {name}"
        return f"failed to get {name} external metric value: {inner}: {error}"
    inner = f"failed to get {name} object metric: " if kind == "Object" and per_pod else ""
    return f"failed to get {kind.lower()} metric value: {inner}{error}"


def selector_text(source: Object) -> str:
    """A metric's selector, as Go prints it."""
    selector = source["metric"].get("selector")
    if selector is None:
        return "nil"
    labels = "".join(f"{key}: {value}," for key, value in sorted((selector.get("matchLabels") or {}).items()))
    return (
        f"&LabelSelector{{MatchLabels:map[string]string{{{labels}}},MatchExpressions:[]LabelSelectorRequirement{{}},}}"
    )


def _unreadable(kind: str, source: Object, selector: str, look: Look, error: MetricError) -> str:
    name = source["metric"]["name"]
    if kind == "Object":
        described = source["describedObject"]
        return f"unable to get metric {name}: {described['kind']} on {look.namespace} {described['name']}/{error}"
    return f"unable to get external metric {look.namespace}/{name}/{selector}: {error}"


def _resource(metric: Object, source: Object, answer: Object | StatusError, look: Look) -> Result:
    name, container, target = source["name"], source.get("container") or "", source["target"]
    percent = target.get("averageValue") is None
    try:
        try:
            samples = _resource_samples(answer, name, container)
        except MetricError as error:
            raise MetricError(f"unable to get metrics for resource {name}: {error}") from None
        if percent:
            found = utilization(look, samples, name, container, target["averageUtilization"])
        else:
            found = average(look, samples, name, _thousandths(target["averageValue"]))
    except MetricError as error:
        raise MetricError(f"failed to get {name} {'utilization' if percent else 'usage'}: {error}") from None
    current: Object = {"averageValue": _format(name, found.used)}
    if percent:
        current["averageUtilization"] = found.percent
    of = "container resource" if container else "resource"
    described = f"{name} {of} utilization (percentage of request)" if percent else f"{name} resource"
    head = {"name": name, **({"container": container} if container else {})}
    return _result(metric, described, found, head, current)


def _result(metric: Object, name: str, found: Proposal, head: Object, current: Object) -> Result:
    kind = metric["type"]
    return Result(found.replicas, name, {"type": kind, SOURCES[kind]: {**head, "current": current}})


def _resource_samples(answer: Object | StatusError, resource: str, container: str) -> dict[str, Sample]:
    found = {}
    for item in _items(answer, "resource"):
        parts = [one for one in item["containers"] if container in ("", one["name"])]
        if not parts:
            where = f"{meta.namespace_of(item)}/{meta.name_of(item)}"
            raise MetricError(f"container {container} not present in metrics for pod {where}")
        value = sum(_thousandths(one["usage"][resource]) for one in parts)
        window = float(str(item["window"]).removesuffix("s"))
        found[meta.name_of(item)] = Sample(value, meta.parse_time(item["timestamp"]), window)
    return found


def _items(answer: Object | StatusError, api: str) -> list[Any]:
    if isinstance(answer, StatusError):
        raise MetricError(f"unable to fetch metrics from {api} metrics API: {answer.message}")
    if not answer["items"]:
        raise MetricError(f"no metrics returned from {api} metrics API")
    return list(answer["items"])


def _sample(item: Object) -> Sample:
    return Sample(_thousandths(item["value"]), item["at"])


def _thousandths(value: str | int | float) -> int:
    return math.ceil(parse(value) * 1000)


def _format(resource: str, thousandths: int) -> str:
    return format_bytes(thousandths // 1000) if resource == "memory" else format_cpu(thousandths)
