"""Workload `http`: GET requests to a Service's ClusterIP, over the data path from the client's machine. Each is
recorded as a read whose result is the HTTP status; from 500 on it has failed."""

from __future__ import annotations

import asyncio
from functools import partial
from pathlib import Path
from typing import Any

from cluster.addresses import CLUSTER_DOMAIN, dns_ip, machine_ip
from cluster.errors import StatusError, UsageError
from cluster.experiments.workloads.client import OperationResult, WorkloadClient, WorkloadType
from cluster.world.proc.layout import NETWORK_SOCKET
from cluster.world.proc.network.client import connect
from cluster.world.proc.network.resolver import resolve

INGRESS = ("kube-system", "kube-ingress")
FAILURES = {502: "ServiceUnavailable", 503: "ServiceUnavailable", 504: "Timeout"}
LINE = 64 * 1024
"""Bytes that a line of the answer may have at most."""


async def run_client(workload_client: WorkloadClient) -> None:
    service = str(workload_client.option("service", "nginx"))
    client = workload_client.context.api_client(workload_client.rpc)
    workload = workload_client.workload
    if workload.rate > 0:  # an even load, and no burst of all clients at once
        await asyncio.sleep(workload_client.number / workload.clients / workload.rate)
    key = f"http/{workload_client.option('host', '') or service}"
    while True:
        await workload_client.wait_turn()
        request = partial(get, workload_client, client, service)
        await workload_client.perform("read", key, None, request)


async def get(workload_client: WorkloadClient, client: Any, service: str) -> OperationResult:
    """Send one request. A definite ServiceUnavailable if the connection is refused, Timeout if there is no answer."""
    namespace, host = str(workload_client.option("namespace", "default")), str(workload_client.option("host", ""))
    if host:
        namespace, service = INGRESS
    address: tuple[str, int] | None = workload_client.shared.get(service)
    if address is None:
        found = await client.get("Service", service, namespace)
        address = (str(found["spec"]["clusterIP"]), int(found["spec"]["ports"][0]["port"]))
        workload_client.shared[service] = address
    site = workload_client.site
    source = machine_ip(workload_client.context.spec.subnet, site) if site else ""
    try:
        async with asyncio.timeout(workload_client.workload.timeout):
            if workload_client.option("resolve", False):
                name, server = (
                    f"{service}.{namespace}.svc.{CLUSTER_DOMAIN}",
                    dns_ip(workload_client.context.spec.subnet),
                )
                address = workload_client.rng.choice(await resolve(name, server, source)), address[1]
            if not address[0].startswith("127."):
                remedy = "give the workload the option `resolve: true`"
                raise UsageError(
                    f"the Service {service} has no address", place=workload_client.workload.place, remedy=remedy
                )
            folders = workload_client.context.environment.folders
            direct = workload_client.option("resolve", False)  # it may be a pod's address
            way = Path(folders.container_socket).with_name(NETWORK_SOCKET) if folders and direct else None
            return await _request(address, str(workload_client.option("path", "/")), source, host, way)
    except ConnectionRefusedError as error:
        raise StatusError("ServiceUnavailable", str(error)) from None
    except TimeoutError:
        raise StatusError("Timeout", f"no answer within {workload_client.workload.timeout:g} s") from None
    except (OSError, RuntimeError, ValueError, asyncio.IncompleteReadError) as error:
        raise StatusError("StreamBroken", f"{type(error).__name__}: {error}") from None


async def _request(address: tuple[str, int], path: str, source: str, host: str, way: Path | None) -> OperationResult:
    reader, writer = await asyncio.open_connection(sock=await connect(*address, source, way), limit=LINE)
    try:
        writer.write(f"GET {path} HTTP/1.1\r\nHost: {host or address[0]}\r\nConnection: close\r\n\r\n".encode())
        await writer.drain()
        words = (await reader.readline()).split()
        if len(words) < 2:
            raise ValueError("the answer is not HTTP")
        if (status := int(words[1])) >= 500:
            raise StatusError(FAILURES.get(status, "InternalError"), f"HTTP status {status}")
        return OperationResult(status)
    finally:
        writer.close()


HTTP = WorkloadType(
    run_client,
    "GETs at a Service's address, through the real proxies",
    {"service": "nginx", "namespace": "default", "path": "/", "host": "", "resolve": False},
    needs="cluster",
    worlds=("proc",),
    world_reason="only real proxies listen on a Service's address; simulated ones keep just their table",
    asks_pods=True,
)
