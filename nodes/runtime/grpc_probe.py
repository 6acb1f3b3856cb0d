"""One call of grpc.health.v1.Health/Check, over HTTP/2 without TLS."""

import asyncio

from h2.exceptions import H2Error

from cluster.proc.network.grpc_health import HealthChannel
from nodes.runtime.interface import ProbeResult


async def check_health(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, authority: str, service: str
) -> ProbeResult:
    try:
        health = await HealthChannel(reader, writer).check(authority, service, {})
    except H2Error as error:
        return ProbeResult(False, f"{authority} does not speak gRPC: {error}")
    if health is None:
        return ProbeResult(False, f"{authority} closed the connection without a gRPC answer")
    return ProbeResult(not health.complaint, health.complaint)
