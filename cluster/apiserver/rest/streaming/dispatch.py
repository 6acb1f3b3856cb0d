"""Opens the streams of a pod (log, exec, attach, portforward) in the protocol that the client offers."""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial
from typing import Any

from cluster.apiserver import errors
from cluster.apiserver.rest.http_messages import ByteTunnel, ChannelSession, StreamingResponse
from cluster.apiserver.rest.requests import parse_bool_parameter
from cluster.apiserver.rest.streaming import exec as streaming_exec
from cluster.apiserver.rest.streaming import logs, port_forward, websocket
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc

Object = dict[str, Any]
STREAM_SUBRESOURCES = ("log", "exec", "attach", "portforward")
DIAL_ATTEMPTS = 3
"""The bus may lose a message, where TCP would send it again."""
UPGRADE_REQUIRED_MESSAGE = "Upgrade request required: a WebSocket (v5.channel.k8s.io or v4.channel.k8s.io)"


class StreamRequest:
    """`query`: the first value of each parameter; `values`: all of them; names of `headers` in lower case."""

    def __init__(
        self, query: Mapping[str, str], values: Mapping[str, Sequence[str]], headers: Mapping[str, str]
    ) -> None:
        self.query = query
        self.values = values
        self._headers = headers

    def negotiate_protocol(self, known: Sequence[str]) -> str:
        """BadRequest if the request does not open a WebSocket, or offers no protocol in `known`."""
        if not self._is_websocket():
            raise errors.bad_request(UPGRADE_REQUIRED_MESSAGE)
        header = self._headers.get("sec-websocket-protocol", "")
        offered = [part.strip() for part in header.split(",") if part.strip()]
        protocol = websocket.choose_protocol(offered, known)
        if protocol is None:
            raise errors.bad_request(f"none of the protocols {', '.join(offered)} is supported; use {known[0]}")
        return protocol

    def websocket_protocol(self) -> str | None:
        """The protocol if a watch or log is requested over a WebSocket, None for a plain HTTP response. BadRequest for
        an unsupported protocol."""
        return self.negotiate_protocol(websocket.BINARY_PROTOCOLS) if self._is_websocket() else None

    def is_spdy(self) -> bool:
        return self._headers.get("upgrade", "").lower().startswith("spdy/")

    def _is_websocket(self) -> bool:
        return self._headers.get("upgrade", "").lower() == "websocket"


def connect_options(verb: str, request: StreamRequest) -> Object:
    """Returns the object that admission sees of an exec, an attach or a port-forward. Raises BadRequest."""
    found: Object
    if verb == "portforward":
        ports = request.values.get("ports")
        found = {"kind": "PodPortForwardOptions", "ports": ports and port_forward.ports_of(ports)}
    else:
        found = {"kind": f"Pod{verb.title()}Options", "container": request.query.get("container")}
        found |= {name: parse_bool_parameter(request.query, name) for name in ("stdin", "stdout", "stderr", "tty")}
        found |= {"command": list(request.values.get("command", ()))} if verb == "exec" else {}
    return {"apiVersion": "v1", **{name: value for name, value in found.items() if value}}


async def dial(rpc: Rpc, pod: Object, timeout: float) -> None:
    """Raises InternalError at once if the pod's kubelet is killed, and after `timeout` seconds if it is silent."""
    kubelet = logs.kubelet_of(pod)
    for _ in range(DIAL_ATTEMPTS):
        try:
            await rpc.call(kubelet, "kubelet.dial", {}, timeout=timeout / DIAL_ATTEMPTS)
        except StatusError as error:
            if error.reason == "Timeout":
                continue
            if error.retry:
                raise StatusError("InternalError", f"dial {kubelet}: connection refused", definite=True) from None
        return  # any answer will do, also that it serves no such request
    raise StatusError("InternalError", f"dial {kubelet}: i/o timeout", definite=True)


async def open_stream(
    verb: str, rpc: Rpc, pod: Object, request: StreamRequest, connect: Callable[[], Awaitable[None]] | None = None
) -> StreamingResponse | ChannelSession | ByteTunnel:
    """StatusError for an invalid request, and the kubelet's own for a log that does not exist. `connect` is
    awaited once the request has proved valid."""
    stream: logs.PodLogStream | ChannelSession | ByteTunnel
    if verb == "log":
        request.websocket_protocol()
        stream = logs.PodLogStream(rpc, pod, request.query)
    else:
        stream = _session(verb, rpc, pod, request)
    if connect is not None:
        await connect()
    if isinstance(stream, logs.PodLogStream):
        await stream.begin()
        return StreamingResponse("text/plain", stream.run)
    return stream


def _session(verb: str, rpc: Rpc, pod: Object, request: StreamRequest) -> ChannelSession | ByteTunnel:
    name = f"{rpc.host.boot}.{rpc.next_operation_id()}"
    if verb == "portforward":
        protocol = request.negotiate_protocol(port_forward.PORT_FORWARD_PROTOCOLS)
        ports = port_forward.PodDialer(rpc, pod, name)
        if protocol == port_forward.SPDY:
            return ByteTunnel(protocol, port_forward.SpdyPortForward(ports).run)
        numbers = port_forward.ports_of(request.values.get("ports", ()))
        return ChannelSession(protocol, port_forward.WebSocketPortForward(ports, numbers).run)
    protocol = request.negotiate_protocol(websocket.CHANNEL_PROTOCOLS)
    argv = request.values.get("command", ()) if verb == "exec" else ()
    if verb == "exec" and not argv:
        raise errors.bad_request("you must specify at least one command for the container")
    session = streaming_exec.ExecSession(rpc, pod, request.query, argv, name)
    return ChannelSession(protocol, partial(session.run, protocol=protocol))
