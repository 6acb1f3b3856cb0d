"""Workload `http`: GET requests to a Service's ClusterIP, over the data path from the client's machine. Each is
recorded as a read whose result is the HTTP status."""

from __future__ import annotations

import asyncio
from functools import partial
from typing import Any

from cluster._moved import renamed_arguments
from cluster.addresses import machine_ip
from cluster.errors import StatusError
from cluster.experiments.workloads.client import OperationResult, WorkloadClient, WorkloadType
from cluster.world.proc.network.client import connect

LINE = 64 * 1024
"""Bytes that a line of the answer may have at most."""


@renamed_arguments(player="workload_client")
async def run_client(workload_client: WorkloadClient) -> None:
    service = str(workload_client.option("service", "nginx"))
    client = workload_client.context.api_client(workload_client.rpc)
    while True:
        await workload_client.wait_turn()
        request = partial(get, workload_client, client, service)
        await workload_client.perform("read", f"http/{service}", None, request)


@renamed_arguments(player="workload_client")
async def get(workload_client: WorkloadClient, client: Any, service: str) -> OperationResult:
    """Send one request. A definite ServiceUnavailable if the connection is refused, Timeout if there is no answer."""
    address: tuple[str, int] | None = workload_client.shared.get(service)
    if address is None:
        found = await client.get("Service", service, str(workload_client.option("namespace", "default")))
        address = (str(found["spec"]["clusterIP"]), int(found["spec"]["ports"][0]["port"]))
        workload_client.shared[service] = address
    site = workload_client.site
    source = machine_ip(workload_client.context.spec.subnet, site) if site else ""
    try:
        async with asyncio.timeout(workload_client.workload.timeout):
            return await _request(address, str(workload_client.option("path", "/")), source)
    except ConnectionRefusedError as error:
        raise StatusError("ServiceUnavailable", str(error)) from None
    except TimeoutError:
        raise StatusError("Timeout", f"no answer within {workload_client.workload.timeout:g} s") from None
    except (OSError, RuntimeError, ValueError, asyncio.IncompleteReadError) as error:
        raise StatusError("StreamBroken", f"{type(error).__name__}: {error}") from None


async def _request(address: tuple[str, int], path: str, source: str) -> OperationResult:
    reader, writer = await asyncio.open_connection(sock=await connect(*address, source), limit=LINE)
    try:
        writer.write(f"GET {path} HTTP/1.1\r\nHost: {address[0]}\r\nConnection: close\r\n\r\n".encode())
        await writer.drain()
        words = (await reader.readline()).split()
        if len(words) < 2:
            raise ValueError("the answer is not HTTP")
        return OperationResult(int(words[1]))
    finally:
        writer.close()


HTTP = WorkloadType(
    run_client,
    "GETs at a Service's address, through the real proxies",
    {"service": "nginx", "namespace": "default", "path": "/"},
    needs="cluster",
    worlds=("proc",),
    world_reason="only real proxies listen on a Service's address; simulated ones keep just their table",
)
