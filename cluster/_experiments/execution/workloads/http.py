"""Workload `http`: requests to a Service or to the Ingress controller, over the data path from the client's machine.

Requests leave on schedule, whether or not earlier ones are answered. Each is recorded as a read of the key
"http/SERVICE" or "http/HOST". It is answered if its whole answer has the expected status, which is its result, and
the expected text.

In a member of a federation, the Service may be an imported one, NAME[.NAMESPACE].svc.clusterset.local.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from cluster._base.addresses import CLUSTER_DOMAIN, dns_ip, machine_ip
from cluster._base.cluster_names import HUB
from cluster._base.errors import StatusError
from cluster._experiments.execution.workloads.client import OperationResult, Turn, WorkloadClient, WorkloadType
from cluster._experiments.execution.workloads.http_backends import service_behind
from cluster._experiments.execution.workloads.http_request import HttpRequest, Network, failure, wrong_answer
from cluster._experiments.execution.workloads.http_simulated import SimulatedNetwork
from cluster._experiments.scenario.sections import WORKLOADS
from cluster._experiments.scenario.semantics import walk_steps
from cluster._kubernetes.api.federation.names import CLUSTERSET_DOMAIN, IMPORTED_SERVICE, imported_service
from cluster._kubernetes.api.meta import key_of, labels_of, name_of
from cluster._world.proc.layout import NETWORK_SOCKET
from cluster._world.proc.network.resolver import resolve

INGRESS = ("kube-system", "kube-ingress")
FAILURES = {502: "ServiceUnavailable", 503: "ServiceUnavailable", 504: "Timeout"}
"""The reasons of the errors that `get` raises for these statuses."""
LINE = 64 * 1024
"""Bytes that the status line or a header of an answer may have at most."""
_ROUTE_TIMEOUT = 2.0
"""Seconds for which the clients' start waits for the proxy of their node."""
_ARRIVAL_TIMEOUT = 5.0
"""Seconds for which it waits until a member has the Service, which the hub or another member may still be sending."""


@dataclass(slots=True)
class _Target:
    """The target of one workload's clients. `service` is the Service that they connect to, as it was last seen, and
    `behind` the one that answers in the end. If `is_imported`, `name` is that of the exported Service, and `service`
    the one that was derived from it."""

    request: HttpRequest
    network: Network
    namespace: str
    name: str
    behind: str
    service: Mapping[str, Any] | None = None
    has_guessed: bool = False
    is_imported: bool = False

    def follow(self, services: Iterable[Mapping[str, Any]]) -> None:
        """Takes the derived Service from those of the namespace."""
        for service in services:
            if labels_of(service).get(IMPORTED_SERVICE) == self.name:
                self.service, self.behind = service, key_of(service)


async def _prepare(client: WorkloadClient) -> None:
    """Raises StatusError if the Service or its port does not exist, unless the timeline may yet create it."""
    context, api = client.context, await client.context.client()
    target = await _target(client, api, str(client.option("service", "nginx")))
    if context.cluster != HUB:
        await _wait_for_service(client, target)
    try:
        address = _address(client, target)
    except StatusError as error:
        if any(step.action in ("apply", "patch") for step in walk_steps(context.scenario.timeline)):
            return
        text = f"{client.workload.place}: {error.message}"
        if target.service is None and not target.is_imported:
            names = [name_of(each) for each in (await api.list("Service", target.namespace))["items"]]
            spaces = [] if names else [name_of(each) for each in await _all(api, "Namespace")]
            if spaces and target.namespace not in spaces:
                text += f"; there is no namespace {target.namespace} either, only {', '.join(spaces[:8])}"
                text += ", ..." * (len(spaces) > 8)
            else:
                text += f"; the namespace has {', '.join(names[:8]) or 'none'}"
        raise StatusError("NotFound", text) from None
    if address[0].startswith("127."):
        await _wait_for_route(client, target, address)


async def _wait_for_service(client: WorkloadClient, target: _Target) -> None:
    """Waits for a member's Service and its endpoints. They come a moment after the pods are ready, above all if they
    are imported; that is no outage of the application."""
    end = client.context.log.now() + _ARRIVAL_TIMEOUT
    while client.observer is not None and client.context.log.now() < end:
        _follow_service(client, target)
        if _has_ready_endpoints(client, target):
            return
        await client.observer.wait_change(0.1)


def _has_ready_endpoints(client: WorkloadClient, target: _Target) -> bool:
    if client.observer is None or target.service is None:
        return False
    slices = client.observer.objects("EndpointSlice", target.namespace)
    own = (each for each in slices if labels_of(each).get("kubernetes.io/service-name") == name_of(target.service))
    return any((e.get("conditions") or {}).get("ready", True) for each in own for e in each.get("endpoints") or ())


async def _wait_for_route(client: WorkloadClient, target: _Target, address: tuple[str, int]) -> None:
    """Waits while the Service refuses connections although it has ready endpoints. The steady state is judged on the
    API, and the node's proxy learns of an endpoint a moment later; that is no outage of the application."""
    if not _has_ready_endpoints(client, target):
        return
    with suppress(OSError):  # a timeout too: the requests will show what is wrong
        async with asyncio.timeout(_ROUTE_TIMEOUT):
            while True:
                with suppress(ConnectionRefusedError):
                    return await target.network.probe(client.site, address)
                await asyncio.sleep(0.02)


async def _target(client: WorkloadClient, api: Any, service: str) -> _Target:
    if (known := client.shared.get(service)) is not None:
        assert isinstance(known, _Target)
        return known
    request, host = HttpRequest.of(client.workload.options), str(client.option("host", ""))
    namespace, name = INGRESS if host else (str(client.option("namespace", "default")), service)
    imported = imported_service(name, namespace)
    namespace, name = imported or (namespace, name)
    behind = f"{namespace}/{name}"
    if host:
        behind = service_behind(host, request.path, await _all(api, "Ingress"), await _all(api, "HTTPRoute"))
    target = client.shared[service] = _Target(request, _network(client), namespace, name, behind)
    if imported:
        target.is_imported = True
        target.follow((await api.list("Service", namespace))["items"])
        return target
    try:
        target.service = await api.get("Service", name, namespace)
    except StatusError as error:
        if error.reason != "NotFound":
            raise
    return target


async def _all(api: Any, kind: str) -> list[Any]:
    with suppress(StatusError):  # it serves an explanation only
        return list((await api.list(kind))["items"])
    return []


def _network(client: WorkloadClient) -> Network:
    context = client.context
    if context.environment.name == "sim":
        return SimulatedNetwork(context, client.rpc.host)
    from cluster._experiments.execution.workloads.http_real import RealNetwork  # a slow import that few runs need

    folders, direct = context.environment.folders, client.option("resolve", False)  # it may be a pod's address
    way = Path(folders.container_socket).with_name(NETWORK_SOCKET) if folders else None
    is_member = context.cluster != HUB
    return RealNetwork(context.spec.subnet, way if direct else None, LINE, way if is_member else None)


async def run_client(workload_client: WorkloadClient) -> None:
    service = str(workload_client.option("service", "nginx"))
    api = await workload_client.context.client()
    target = await _target(workload_client, api, service)
    key = f"http/{workload_client.option('host', '') or service}"
    line, request = f"{target.request.method} {target.request.path}", partial(get, workload_client, api, service)

    async def send(turn: Turn) -> None:
        await workload_client.perform("read", key, line, request, turn=turn, service=target.behind)

    await workload_client.on_schedule(send)


async def get(workload_client: WorkloadClient, client: Any, service: str) -> OperationResult:
    """Sends one request. Raises StatusError unless the whole answer comes in time and is the expected one."""
    target, timeout = await _target(workload_client, client, service), workload_client.workload.timeout
    ip, port = _address(workload_client, target)
    try:
        async with asyncio.timeout(timeout):
            if workload_client.option("resolve", False):
                ip = await _resolve(workload_client, target)
            answer = await target.network.exchange(workload_client.site, (ip, port), target.request)
    except TimeoutError:
        raise failure(f"no answer within {timeout:g} s", "Timeout") from None
    if answer.guessed_by and not target.has_guessed:
        target.has_guessed = True
        text = f"the built-in {answer.guessed_by} answered {target.request.path}, a path that the real image lacks"
        workload_client.rpc.host.note("guess", {"image": answer.guessed_by, "text": text})
    if answer.status not in target.request.statuses:
        raise wrong_answer(answer.status, FAILURES.get(answer.status, "InternalError"))
    if not answer.has_text:
        raise wrong_answer(answer.status, "InternalError", lacks_text=True)
    return OperationResult(answer.status, answered_by=answer.member)


def _follow_service(client: WorkloadClient, target: _Target) -> None:
    if client.observer is not None and target.is_imported:
        target.follow(client.observer.objects("Service", target.namespace))
    elif client.observer is not None:
        target.service = client.observer.object("Service", target.name, target.namespace) or target.service


def _address(client: WorkloadClient, target: _Target) -> tuple[str, int]:
    """Returns the Service's address and port. Those of a deleted Service stay, as they do for a real client."""
    _follow_service(client, target)
    name = f"{target.namespace}/{target.name}"
    if target.service is None and target.is_imported:
        text = f"the cluster has not imported {name}; a member needs a ServiceExport of it, and this one the namespace"
        raise failure(text, "NotFound", definite=True)
    if target.service is None:
        raise failure(f"there is no Service {name}", "NotFound", definite=True)
    spec, wanted = target.service["spec"], str(client.option("port", ""))
    ports = [each for each in spec.get("ports") or () if (each.get("protocol") or "TCP") == "TCP"]
    port = next((each["port"] for each in ports if wanted in ("", each.get("name"), str(each["port"]))), None)
    if port is None:
        others = ", ".join(str(each["port"]) for each in ports) or "none"
        raise failure(f"the Service {name} has no TCP port {wanted}; it has {others}", "NotFound", definite=True)
    ip = str(spec.get("clusterIP"))
    if not ip.startswith("127.") and not client.option("resolve", False):
        text = f"the Service {name} has no address; give the workload the option `resolve: true`"
        raise failure(text, "NotFound", definite=True)
    return ip, int(port)


async def _resolve(client: WorkloadClient, target: _Target) -> str:
    domain = CLUSTERSET_DOMAIN if target.is_imported else CLUSTER_DOMAIN
    subnet, name = client.context.spec.subnet, f"{target.name}.{target.namespace}.svc.{domain}"
    try:
        found = await resolve(name, dns_ip(subnet), machine_ip(subnet, client.site) if client.site else "")
    except (StatusError, ConnectionError):
        raise failure("name not resolved", "NotFound", definite=True) from None
    ip = client.rng.choice(found)
    if not ip.startswith("127."):
        raise failure(f"the name leads to {ip}, outside of the cluster", "NotFound", definite=True)
    return ip


HTTP = WorkloadType(
    run_client,
    WORKLOADS["http"].doc,
    {name: spec.default for name, spec in WORKLOADS["http"].options.items()},
    needs="cluster",
    asks_pods=True,
    prepare=_prepare,
)
