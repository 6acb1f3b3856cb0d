"""From a pod to a Service on another node, beside a plain TCP connection and nginx's stream proxy with one worker.

It runs on one pod network after the other. Client and server are the same everywhere (traffic_load.py).
CAPSTAN_NGINX names an nginx that is not in the PATH.
"""

import asyncio
import json
import os
import select
import shutil
import socket
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from statistics import median

from bench import traffic_load
from bench.boot import LAUNCH, NAME, launch
from bench.processes import cpu
from bench.rows import Options, Row, against, missing, number, row
from bench.traffic_load import MESSAGE, PORT
from capstan.connection.cluster_folder import folder
from capstan.connection.running_cluster import RunningCluster
from cluster.api import views
from cluster.base.quantiles import quantile
from cluster.config.addresses import machine_ip
from cluster.faults.rules import Partition, to_data
from cluster.proc.layout import Layout
from cluster.proc.netns import support
from cluster.proc.network import seccomp
from cluster.proc.network.client import connect
from cluster.supervisor.control_protocol import call_blocking
from cluster.supervisor.os_process import many_files
from cluster.world.interface import eventually

CONNECTIONS = 32
HELD = 1000
PROGRAM = (sys.executable, "-IS", "-c", Path(traffic_load.__file__).read_text())
"""A pod sees no file of this folder."""
IN_CLIENT = (sys.executable, str(LAUNCH), "exec", "--cluster", NAME, "client", "--")
NGINX = """{module} daemon off; master_process off; pid nginx.pid; events {{ worker_connections 1024; }}
stream {{ server {{ listen {ip}:{port}; proxy_pass {server}:{port}; }} }}"""


@dataclass(frozen=True, slots=True)
class Measurement:
    """Requests a second, the same per second of the relay's CPU, and latencies in ms."""

    rate: float
    per_core: float
    p50: float
    p99: float


async def _deploy() -> tuple[str, str, str]:
    """Returns the address of the Service, and those that the two workers have on the machine's loopback."""
    async with RunningCluster.named(NAME) as running:
        client = await running.client()
        for name, node in (("client", "worker-0"), ("server", "worker-1")):
            probe = {"tcpSocket": {"port": PORT}, "periodSeconds": 1, "failureThreshold": 60}
            container = {"name": name, "image": "python", "command": [*PROGRAM, "serve"], "startupProbe": probe}
            metadata = {"name": name, "namespace": "default", "labels": {"app": name}}
            spec = {"nodeName": node, "containers": [container]}
            await client.create({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
        served = {"selector": {"app": "server"}, "ports": [{"port": PORT}]}
        service = await client.create({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": served})
        ip = service["spec"]["clusterIP"]

        async def ready() -> bool:
            return views.pod_ready(await client.get("Pod", "client", "default")) and await answers(running, ip, PORT)

        await eventually(ready, within=90, every=0.1)
        return ip, machine_ip(running.spec.subnet, "worker-0"), machine_ip(running.spec.subnet, "worker-1")


async def answers(running: RunningCluster, ip: str, port: int) -> bool:
    """Returns whether worker-0 reaches a server of the cluster."""
    source, path = running.spec.addresses.client_ip("worker-0"), Layout.of(running.folder).network
    try:
        async with asyncio.timeout(1.0):
            (await connect(ip, port, source, path)).close()
    except OSError:
        return False
    return True


def _listens(ip: str) -> bool:
    with socket.socket() as sock:
        return sock.connect_ex((ip, PORT)) == 0


@contextmanager
def _nginx(ip: str, server: str) -> Iterator[int]:
    """Its pid; 0 if there is none with the stream module."""
    program = shutil.which(os.environ.get("CAPSTAN_NGINX") or "nginx")
    if program is None:
        yield 0
        return
    module = Path(program).resolve().parents[1] / "lib/nginx/modules/ngx_stream_module.so"
    load = f"load_module {module};" if module.exists() else ""
    (folder(NAME) / "nginx.conf").write_text(NGINX.format(module=load, ip=ip, port=PORT, server=server))
    with subprocess.Popen([program, "-p", folder(NAME), "-c", "nginx.conf"], stderr=subprocess.DEVNULL) as process:
        try:
            while process.poll() is None and not _listens(ip):
                time.sleep(0.05)
            yield process.pid if process.poll() is None else 0
        finally:
            process.kill()


@contextmanager
def _plain_server(ip: str) -> Iterator[None]:
    with subprocess.Popen([*PROGRAM, "serve", ip]) as process:
        try:
            while process.poll() is None and not _listens(ip):
                time.sleep(0.05)
            yield
        finally:
            process.kill()


def _measure(prefix: tuple[str, ...], ip: str, relay: int, connections: int, seconds: float) -> Measurement:
    before = cpu(relay) if relay else 0.0
    result = json.loads(
        subprocess.check_output([*prefix, *PROGRAM, "load", ip, *map(str, (PORT, connections, seconds))])
    )
    used = max(cpu(relay) - before, 0.01) if relay else seconds
    p50, p99 = (quantile(result["sample"], share) * 1000 for share in (0.5, 0.99))
    return Measurement(result["requests"] / seconds, result["requests"] / used, p50, p99)


def _compare(service: str, node: str, server: str, options: Options, network: str) -> list[Row]:
    """Measures all ways in turn. `network` ends the name of each row."""
    ways = {
        "ours": (IN_CLIENT, service, call_blocking(Layout.of(folder(NAME)).network, "status")["pid"]),
        "plain": ((), server, 0),
    }
    found: defaultdict[tuple[str, int], list[Measurement]] = defaultdict(list)
    with _plain_server(server), _nginx(node, server) as nginx:
        if nginx:
            ways["nginx"] = ((), node, nginx)
        for _, connections, name in product(range(options.times(3)), (CONNECTIONS, 1, 0), ways):
            found[name, connections].append(_measure(*ways[name], connections, options.seconds or 2.0))

    def compared(what: str, connections: int, figure: str, unit: str) -> Row:
        ours, peer, plain = ([getattr(m, figure) for m in found[n, connections]] for n in ("ours", "nginx", "plain"))
        detail = "" if figure == "per_core" else f"plain TCP: {number(median(plain))}"
        return against("traffic", what + network, ours, peer, unit, detail)

    def sendmsg(prefix: tuple[str, ...]) -> float:
        return float(subprocess.check_output([*prefix, *PROGRAM, "sendmsg"])) * 1e6

    added = [ours.p50 - plain.p50 for ours, plain in zip(found["ours", 1], found["plain", 1], strict=True)]
    in_pod, outside = zip(*((sendmsg(IN_CLIENT), sendmsg(())) for _ in range(options.times(3))), strict=True)
    return [
        compared(f"requests, {CONNECTIONS} connections", CONNECTIONS, "rate", "per s"),
        compared("requests per core of the relay", CONNECTIONS, "per_core", "per s"),
        compared(f"p99, {CONNECTIONS} connections", CONNECTIONS, "p99", "ms"),
        row("traffic", f"added latency, p50{network}", added, "ms"),
        compared("a request on a new connection, p50", 0, "p50", "ms"),
        against("traffic", f"a sendmsg in a pod{network}", in_pod, outside, "µs", "the peer is outside of any pod"),
    ]


def _cut(service: str, node: str, rounds: int) -> list[Row]:
    many_files()
    control, rule = Layout.of(folder(NAME)).control, to_data(Partition(src=("worker-0",), dst=("worker-1",)))
    took, crossed, held = [], 0, []
    with ExitStack() as stack:
        sockets = [stack.enter_context(socket.create_connection((service, PORT), 30, (node, 0))) for _ in range(HELD)]
        poll = select.poll()
        for sock in sockets:
            poll.register(sock, select.POLLIN)
            sock.send(MESSAGE)
            sock.recv(4096)
        for _ in range(rounds):
            began = time.monotonic()
            call_blocking(control, "fault", rules=[rule])
            took.append((time.monotonic() - began) * 1000)
            for sock in sockets:
                sock.send(MESSAGE)
            crossed += len(poll.poll(300))
            call_blocking(control, "heal")
            held.append(sum(sock.recv(4096) == MESSAGE for sock in sockets))
    return [
        row("traffic", "connections held over a cut", [min(held)], "connections"),
        row("traffic", "cut in force for all of them", took, "ms"),
        row("traffic", "answers across the cut", [crossed], "answers"),
    ]


def run(options: Options) -> list[Row]:
    if why := seccomp.unavailable():
        return [missing("traffic of pods", why)]
    rows = _on("loopback", options)
    if why := support.unavailable():
        return [*rows, missing("traffic on the pod network private", why)]
    return rows + _on("private", options)


def _on(pod_network: str, options: Options) -> list[Row]:
    launch("up", "--masters", "1", "--workers", "2", "--profile", "kubernetes", "--pod-network", pod_network)
    try:
        service, node, server = asyncio.run(_deploy())
        if pod_network == "private":
            return _compare(service, node, server, options, ", private")
        return [*_compare(service, node, server, options, ""), *_cut(service, node, options.times(5))]
    finally:
        launch("down", "--wipe")
