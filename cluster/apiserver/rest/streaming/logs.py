"""Streams a container's log from its kubelet to the client."""

import asyncio
from collections.abc import Mapping
from typing import Any

from cluster.api.meta import Object, name_of, namespace_of, parse_time
from cluster.apiserver.errors import bad_request
from cluster.apiserver.rest.requests import parse_bool_parameter, parse_int_parameter
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc, Stream
from cluster.config.node_hosts import host_on

FIRST_CHUNK_TIMEOUT = 0.5
"""Seconds to wait for the first bytes of a followed log, or for the kubelet's error; then the response starts without
them, because a quiet log may have none for hours."""


def kubelet_of(pod: Object) -> str:
    """The host that runs the pod. BadRequest for a pod without a node."""
    node = (pod.get("spec") or {}).get("nodeName") or ""
    if not node:
        raise bad_request(f"pod {name_of(pod)} does not have a host assigned")
    return host_on(node, "kubelet")


def container_of(pod: Object, requested: str) -> str:
    """The requested container, by default the only one. BadRequest, in Kubernetes' words, if it is ambiguous or not in
    the pod."""
    spec = pod.get("spec") or {}
    own = [str(c["name"]) for c in spec.get("containers") or ()]
    names = own + [str(c["name"]) for key in ("initContainers", "ephemeralContainers") for c in spec.get(key) or ()]
    if requested:
        if requested not in names:
            raise bad_request(f"container {requested} is not valid for pod {name_of(pod)}")
        return requested
    if len(own) != 1:
        text = f"a container name must be specified for pod {name_of(pod)}, choose one of: [{' '.join(own)}]"
        raise bad_request(text)
    return own[0]


def log_request_body(pod: Object, query: Mapping[str, str]) -> Object:
    """The request to the kubelet. Invalid, in Kubernetes' words, for a bad query."""
    numbers = {name: parse_int_parameter(query, name) for name in ("tailLines", "sinceSeconds", "limitBytes")}
    for name, least in (("tailLines", 0), ("sinceSeconds", 1), ("limitBytes", 1)):
        number = numbers[name]
        if number is not None and number < least:
            bound = "greater than or equal to 0" if least == 0 else "greater than 0"
            raise _invalid(pod, name, "FieldValueInvalid", f"Invalid value: {number}: must be {bound}")
    since = None
    if query.get("sinceTime"):
        if numbers["sinceSeconds"] is not None:
            why = "Forbidden: at most one of `sinceTime` or `sinceSeconds` may be specified"
            raise _invalid(pod, "sinceSeconds", "FieldValueForbidden", why)
        try:
            since = parse_time(query["sinceTime"])
        except ValueError as error:
            raise bad_request(f"sinceTime: {error}") from None
    return {
        "namespace": namespace_of(pod),
        "pod": name_of(pod),
        "container": container_of(pod, query.get("container", "")),
        "tail": numbers["tailLines"],
        "previous": parse_bool_parameter(query, "previous"),
        "follow": parse_bool_parameter(query, "follow"),
        "timestamps": parse_bool_parameter(query, "timestamps"),
        "since": since,
        "within": numbers["sinceSeconds"],
    }


def _invalid(pod: Object, field: str, reason: str, why: str) -> StatusError:
    text = f'PodLogOptions "{name_of(pod)}" is invalid: {field}: {why}'
    causes = [{"field": field, "reason": reason, "message": why}]
    return StatusError("Invalid", text, {"name": name_of(pod), "kind": "PodLogOptions", "causes": causes})


class PodLogStream:
    """`begin` raises the errors that there are, `run` writes the log."""

    def __init__(self, rpc: Rpc, pod: Object, query: Mapping[str, str]) -> None:
        """StatusError for an invalid request."""
        body = log_request_body(pod, query)
        self._kubelet = kubelet_of(pod)
        self._stream: Stream = rpc.stream(self._kubelet, "kubelet.logs", body)
        self._bytes_left = parse_int_parameter(query, "limitBytes")
        self._follows = bool(body["follow"])
        self._first_chunk: asyncio.Task[bytes | None] | None = None

    async def begin(self) -> None:
        """The kubelet's StatusError; ServiceUnavailable when it does not answer."""
        await self._stream.__aenter__()
        self._first_chunk = asyncio.ensure_future(self._next())
        done, _ = await asyncio.wait((self._first_chunk,), timeout=FIRST_CHUNK_TIMEOUT if self._follows else None)
        if done and self._first_chunk.exception() is not None:
            await self._stream.__aexit__(None, None, None)
            self._first_chunk.result()

    async def run(self, write: Any) -> None:
        assert self._first_chunk is not None
        try:
            chunk = await self._first_chunk
            while chunk is not None and self._bytes_left != 0:
                if self._bytes_left is not None:
                    chunk = chunk[: self._bytes_left]
                    self._bytes_left -= len(chunk)
                write(chunk)
                chunk = await self._next()
        except StatusError:
            return  # the response has begun, so the client only sees the log end
        finally:
            self._first_chunk.cancel()
            await self._stream.__aexit__(None, None, None)

    async def _next(self) -> bytes | None:
        try:
            chunk: bytes = await self._stream.__anext__()
        except StopAsyncIteration:
            return None
        except StatusError as error:
            if error.reason == "StreamBroken":
                text = f"{self._kubelet} does not answer: {error.message}"
                raise StatusError("ServiceUnavailable", text) from None
            raise
        return chunk
