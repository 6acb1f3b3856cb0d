"""The requests with which `bench api` compares two control planes. No scheduler is responsible for their pods."""

import json
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from bench._harness import api_protobuf

CALLERS, CONFIG_MAPS, LONE_CREATES, PODS, GETS, LISTS = 32, 4000, 500, 3000, 10_000, 5
WATCHERS, WRITERS, CHANGES = 100, 4, 1000
NAMESPACE = "/api/v1/namespaces/default"
JSON, PROTOBUF = "application/json", "application/vnd.kubernetes.protobuf"
MARK = "a-watched-change"
"""Each watched object has this text once, so a watcher can count its events without decoding them."""

Object = dict[str, Any]


class Request(NamedTuple):
    method: str
    path: str
    body: bytes = b""
    content_type: str = ""
    accept: str = JSON


@dataclass(frozen=True, slots=True)
class Batch:
    """Requests that are timed together. Each of the `callers` sends its next one as soon as it has an answer.

    So many `watchers` list `watch` and then watch it. The batch lasts until each has an event for every request."""

    requests: Sequence[Request]
    callers: int
    watch: Request | None = None
    watchers: int = 0

    @property
    def count(self) -> int:
        """The requests, or the events if they are watched."""
        return len(self.requests) * (self.watchers or 1)


class Timing(NamedTuple):
    """The seconds that a batch took, those of the client's CPU, and the protocol and format of its answers."""

    seconds: float
    cpu: float
    answers: str


Loads = dict[str, list[Batch]]
"""The batches of each row, in their order. A row of one batch is a rate, and one of several their median time."""


def plain_loads(suffix: str = "") -> Loads:
    """Returns the loads of a client that speaks HTTP/1.1 and JSON."""
    lone = (_config_map(f"l{i}", "v") for i in range(LONE_CREATES))
    loads = {
        "ConfigMap creates": _creates((_config_map(f"c{i}", f"{i:0256}") for i in range(CONFIG_MAPS)), _as_json),
        "ConfigMap creates, one at a time": [Batch([*map(_as_json, lone)], 1)],
        "pod creates": _creates(_pods("p"), _as_json),
        "pod GETs": _gets(JSON),
        f"list of {PODS} pods": [Batch([Request("GET", f"{NAMESPACE}/pods")], 1)] * LISTS,
    }
    return {what + suffix: batches for what, batches in loads.items()}


def component_loads() -> Loads:
    """Returns the loads of a client that asks as Kubernetes' own programs do, over HTTP/2."""
    either = f"{PROTOBUF}, */*"
    watched = [_config_map(f"w{i}", MARK, watched="yes") for i in range(CHANGES)]
    watch = Request("GET", f"{NAMESPACE}/configmaps?labelSelector=watched", accept=either)
    return {
        "pod creates, HTTP/2": _creates(_pods("p"), _as_json),
        "pod GETs, HTTP/2": _gets(JSON),
        f"list of {PODS} pods, gzip": [Batch([Request("GET", f"{NAMESPACE}/pods")], 1)] * LISTS,
        "pod GETs, protobuf": _gets(either),
        f"list of {PODS} pods, protobuf": [Batch([Request("GET", f"{NAMESPACE}/pods", accept=either)], 1)] * LISTS,
        "pod creates, protobuf": _creates(_pods("q"), _as_protobuf),
        "server-side applies that create": _creates(_pods("a"), _as_apply),
        "server-side applies that change": _creates(_pods("a", "nginx:1.27"), _as_apply),
        f"events to {WATCHERS} watches with bookmarks": [
            Batch([*map(_as_protobuf, watched)], WRITERS, watch, WATCHERS)
        ],
    }


def _config_map(name: str, value: str, **labels: str) -> Object:
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "labels": labels}, "data": {"k": value}}


def _pods(prefix: str, image: str = "nginx") -> Iterable[Object]:
    spec = {"schedulerName": "none", "containers": [{"name": "main", "image": image}]}
    for i in range(PODS):
        metadata = {"name": f"{prefix}{i}", "labels": {"app": "bench"}}
        yield {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def _creates(objects: Iterable[Object], request: Callable[[Object], Request]) -> list[Batch]:
    return [Batch([*map(request, objects)], CALLERS)]


def _gets(accept: str) -> list[Batch]:
    return [Batch([Request("GET", f"{NAMESPACE}/pods/p{i % PODS}", accept=accept) for i in range(GETS)], CALLERS)]


def _collection(obj: Object) -> str:
    return f"{NAMESPACE}/{obj['kind'].lower()}s"


def _as_json(obj: Object) -> Request:
    return Request("POST", _collection(obj), json.dumps(obj).encode(), JSON)


def _as_protobuf(obj: Object) -> Request:
    return Request("POST", _collection(obj), api_protobuf.encode(obj), PROTOBUF, f"{PROTOBUF}, */*")


def _as_apply(obj: Object) -> Request:
    path = f"{_collection(obj)}/{obj['metadata']['name']}?fieldManager=bench"
    return Request("PATCH", path, json.dumps(obj).encode(), "application/apply-patch+yaml")
