"""Answers of one kube-dns pod through its Service, with 32 queries under way."""

import asyncio
import json
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import suppress
from itertools import count, repeat

from dns.message import make_query

from bench.boot import LAUNCH
from bench.processes import cpu
from bench.rows import Options, Row, row
from capstan.connection.cluster_folder import folder
from cluster.config.addresses import DNS_PORT, dns_ip
from cluster.proc.layout import Layout
from nodes.network.ports import local_port
from nodes.runtime.runtime_client import RuntimeClient

NAME = "bench-dns"
WINDOW = 32
QUERY = make_query("kubernetes.default.svc.cluster.local", "A").to_wire()


def launch(*words: str) -> bytes:
    return subprocess.run([sys.executable, LAUNCH, *words, "--cluster", NAME], check=True, capture_output=True).stdout


def ask(ip: str, queries: Iterator[bytes], seconds: float) -> int:
    """How many were answered."""
    answers, end = 0, time.monotonic() + seconds
    with socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.settimeout(10)
        sock.connect((ip, local_port(DNS_PORT)))
        for _ in range(WINDOW):
            sock.send(next(queries))
        while not answers or time.monotonic() < end:
            sock.recv(512)
            sock.send(next(queries))
            answers += 1
    return answers


async def server_pid() -> int:
    runtime = RuntimeClient(str(Layout.of(folder(NAME)).containers), "", lambda event: None)
    (container,) = (await runtime.call({"op": "list"}))["containers"]
    await runtime.close()
    return int(container["pid"])


def run(options: Options) -> list[Row]:
    seconds, rows = options.seconds or 2.0, []
    new = (QUERY.replace(b"kubernetes", b"%010d" % number) for number in count())
    if folder(NAME).exists():
        launch("down", "--wipe")
    try:
        ip = dns_ip(json.loads(launch("up", "--dns", "--masters", "1", "--workers", "1", "-o", "json"))["subnet"])
        for _ in range(600):
            with suppress(ConnectionRefusedError):
                ask(ip, repeat(QUERY), 0)
                break
            time.sleep(0.1)
        pid = asyncio.run(server_pid())
        for what, queries in (("a name asked before", repeat(QUERY)), ("a new name each time", new)):
            before = cpu(pid)
            counts = [ask(ip, queries, seconds) for _ in range(options.times(3))]
            detail = f"{sum(counts) / max(cpu(pid) - before, 0.01):,.0f} for each second of the server's CPU"
            rows.append(row("dns", what, [each / seconds for each in counts], "1/s", detail))
    finally:
        launch("down", "--wipe")
    return rows
