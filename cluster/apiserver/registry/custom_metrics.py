"""Metrics that are neither CPU nor memory, for autoscalers; nothing is stored.

of pods: from the page that each pod serves; its kubelet reads it.
of an object: from its annotation `metrics.capstan.dev/NAME`; without one, a Service has the sum of its pods.
from outside: from the ConfigMaps of the namespace with the label `metrics.capstan.dev/external: "true"`: each has the
metrics in its data, and their labels are its own.

    metricvalue.list     call  {namespace, kind, name="", labels="", metric, metricLabels=""} -> {items}
    externalmetric.list  call  {namespace, metric, metricLabels=""} -> {items}

An item is {name, value: quantity, at}.
"""

import asyncio
from collections.abc import Sequence

from cluster.api import selectors
from cluster.api.meta import Object, annotations_of, labels_of, name_of
from cluster.api.validation import own_metadata
from cluster.apiserver.registry.metrics_api import KUBELET_TIMEOUT
from cluster.apiserver.storage.watch_cache import Selection, WatchCache
from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Rpc
from cluster.config.node_hosts import kubelet_of
from cluster.world.host import Clock

PREFIX = own_metadata.METRICS
EXTERNAL = own_metadata.EXTERNAL_METRICS


class CustomMetricsApi:
    def __init__(self, rpc: Rpc, cache: WatchCache, clock: Clock) -> None:
        self._rpc = rpc
        self._cache = cache
        self._clock = clock

    def register(self) -> None:
        self._rpc.serve("metricvalue.list", self._serve)
        self._rpc.serve("externalmetric.list", self._serve_external)

    async def _serve(self, request: Request) -> Object:
        args = {name: str(request.body.get(name) or "") for name in ("kind", "name", "labels", "metricLabels")}
        namespace, metric = str(request.body["namespace"]), str(request.body["metric"])
        if args["kind"] == "Pod" and not args["name"]:
            pods = self._select("Pod", namespace, selectors.parse_label_selector(args["labels"]))
            return {"items": await self._read_pods(namespace, pods, metric, args["metricLabels"])}
        return {"items": [await self._read_object(args["kind"], namespace, args["name"], metric, args["metricLabels"])]}

    async def _serve_external(self, request: Request) -> Object:
        metric = str(request.body["metric"])
        wanted = selectors.parse_label_selector(str(request.body.get("metricLabels") or ""))
        found = [
            {"name": name_of(obj), "value": obj["data"][metric], "at": self._clock.now()}
            for obj in self._select("ConfigMap", str(request.body["namespace"]), wanted)
            if labels_of(obj).get(EXTERNAL) == "true" and metric in (obj.get("data") or {})
        ]
        return {"items": found}

    def _select(self, kind: str, namespace: str, wanted: selectors.Selector) -> list[Object]:
        return [stored.obj for stored in self._cache.list(kind, Selection(namespace, wanted))] if namespace else []

    async def _read_object(self, kind: str, namespace: str, name: str, metric: str, labels: str) -> Object:
        stored = self._cache.get(kind, f"{namespace}/{name}")
        if stored is None:
            raise StatusError("NotFound", f'{kind.lower()}s "{name}" not found')
        value = annotations_of(stored.obj).get(PREFIX + metric)
        if value is not None:
            return {"name": name, "value": value, "at": self._clock.now()}
        selector = (stored.obj.get("spec") or {}).get("selector") if kind == "Service" else None
        if selector:
            pods = self._select("Pod", namespace, selectors.from_labels(selector))
            if found := await self._read_pods(namespace, pods, metric, labels):
                return {"name": name, "value": sum(each["value"] for each in found), "at": found[0]["at"]}
        raise StatusError("NotFound", f"the server could not find the metric {metric} for {kind.lower()}s {name}")

    async def _read_pods(self, namespace: str, pods: Sequence[Object], metric: str, labels: str) -> list[Object]:
        """Those whose kubelet answers and that have the metric."""
        by_node: dict[str, list[str]] = {}
        for pod in pods:
            if node := (pod.get("spec") or {}).get("nodeName"):
                by_node.setdefault(node, []).append(name_of(pod))

        async def read(node: str) -> list[Object]:
            body = {"namespace": namespace, "pods": by_node[node], "metric": metric, "labels": labels}
            try:
                kubelet = kubelet_of(node)
                answer = await self._rpc.call(kubelet, "kubelet.metric", body, timeout=KUBELET_TIMEOUT)
            except StatusError:
                return []
            return [{"name": name, "value": value, "at": answer["at"]} for name, value in answer["values"].items()]

        found = await asyncio.gather(*(read(node) for node in by_node))
        return [item for items in found for item in items]
