"""Containers of a real image: one start beside bubblewrap, many pods at once, and Redis beside plain loopback.

It runs on one pod network after the other.
The image is made of this machine's programs (Debian's redis-server). `--only` takes start, pods and redis.
"""

import asyncio
import csv
import os
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from bench._harness.client_limits import LIFT, LIFTED
from bench._harness.redis_image import write_archive
from bench.boot import NAME, launch
from bench.rows import Options, Row, against, missing, number, row
from bench.traffic import IN_CLIENT, answers
from capstan.connection.cluster_folder import folder
from capstan.connection.running_cluster import RunningCluster
from cluster.api import views
from cluster.base.errors import UsageError
from cluster.config.addresses import machine_ip
from cluster.proc.layout import Layout
from cluster.proc.netns import support as private
from cluster.proc.sandbox import support
from cluster.world.interface import eventually
from nodes.images.load import load
from nodes.images.registry import REGISTRY, Registry
from nodes.runtime.container_runtime import ContainerRuntime
from nodes.runtime.image_pull import ImageSource
from nodes.runtime.interface import Container, ContainerKey, ContainerSpec

_PARTS = ("start", "pods", "redis")
_IMAGE = "capstan-bench:containers"
_PROGRAMS = ("redis-server", "redis-benchmark", "sleep", "true")
_PODS = 100
_START = "start of a container"
_SHAPE = ("--masters", "1", "--workers", "3", "--profile", "kubernetes", "--runtime", "container", "--no-dns")
_REQUESTS = 100_000
_PORT = 6379
_NODE, _PODS_OF_NODE = "10.240.1.101", "10.244.100."
"""The private addresses of a worker that the cluster does not have."""
_SERVER = ("redis-server", "--port", str(_PORT), "--save", "", "--protected-mode", "no")


async def _starts(images: Registry, layer: Path, rounds: int, network: str) -> list[Row]:
    """Times container starts, from the request to the exit of `true`. The runtime is a kubelet's, with a folder of its
    own. On a private network each start is that of a new pod, with its namespace."""
    bubblewrap = shutil.which("bwrap")
    alone = ["--unshare-user", "--unshare-pid", "--unshare-ipc", "--unshare-uts", "--ro-bind", str(layer), "/"]
    alone += ["--proc", "/proc", "--dev", "/dev", "/bin/true"]
    exits: asyncio.Queue[Container] = asyncio.Queue()
    where, source = folder(NAME), ImageSource(str(images.root))
    node, sockets = _NODE if network else "", Layout.of(where)
    runtime = ContainerRuntime("bench", str(sockets.containers), str(where / "containers/bench"), source, node)
    ours, peers = [], []
    try:
        await runtime.open(exits.put_nowait)
        await runtime.pull(_IMAGE)
        for index in range(rounds):
            key, began = ContainerKey(f"start-{index}", "true", 0), time.monotonic()
            ip = f"{_PODS_OF_NODE}{2 + index % 250}" if network else ""
            await runtime.start(ContainerSpec(key, "default", key.pod, _IMAGE, ("true",), ip=ip))
            if code := (await exits.get()).exit_code:
                raise UsageError(f"`true` ended with status {code} in its container", place="bench containers")
            ours.append((time.monotonic() - began) * 1000)
            await runtime.remove_pod(key.pod)
            if bubblewrap:
                began = time.monotonic()
                await asyncio.to_thread(subprocess.run, [bubblewrap, *alone], check=True)
                peers.append((time.monotonic() - began) * 1000)
    finally:
        await runtime.close()
    more = f"start of a container, more than bubblewrap{network}"
    return [
        against("containers", _START + network, ours, peers, "ms"),
        row("containers", more, [a - b for a, b in zip(ours, peers, strict=True)], "ms")
        if peers
        else missing(more, "the peer is not installed: apt-get install bubblewrap", "ms"),
    ]


def _pod(command: Sequence[str], **spec: Any) -> dict[str, Any]:
    container = {"name": "main", "image": _IMAGE, "command": list(command)}
    return {"containers": [container], "terminationGracePeriodSeconds": 0, **spec}


def _disk_used(top: Path) -> int:
    """Returns the bytes that files and folders take. An overlay's work folder is closed to its owner, and empty."""
    used = 0
    for parent, folders, files in os.walk(top):
        for name in (*folders, *files):
            with suppress(FileNotFoundError):
                used += Path(parent, name).lstat().st_blocks * 512
    return used


async def _many_pods(layer: Path, rounds: int, network: str) -> list[Row]:
    took, disk, files = [], [], folder(NAME) / "containers"
    template = {"metadata": {"labels": {"app": "many"}}, "spec": _pod(("sleep", "3600"))}
    spec = {"replicas": _PODS, "selector": {"matchLabels": {"app": "many"}}, "template": template}
    metadata = {"name": "many", "namespace": "default"}
    async with RunningCluster.named(NAME) as running:
        client = await running.client()

        async def ready() -> bool:
            status = (await client.get("Deployment", "many", "default")).get("status") or {}
            return bool(status.get("readyReplicas") == _PODS)

        async def gone() -> bool:
            left = (await client.list("Pod", "default"))["items"]
            return not left and not any(files.glob("worker-*/*/main"))

        for _ in range(rounds):
            before, began = _disk_used(files), time.monotonic()
            await client.create({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec})
            await eventually(ready, within=300, every=0.05)
            took.append(time.monotonic() - began)
            disk.append((_disk_used(files) - before) / _PODS / 1000)
            await client.delete("Deployment", "many", "default")
            await eventually(gone, within=300, every=0.2)
    return [
        row("containers", f"{_PODS} pods of one image: all ready{network}", took, "s", LIFTED),
        row(
            "containers",
            f"disk for each pod{network}",
            disk,
            "KB",
            f"the image has {number(_disk_used(layer) / 1000)} KB",
        ),
    ]


def _listens(ip: str) -> bool:
    with socket.socket() as sock:
        return sock.connect_ex((ip, _PORT)) == 0


async def _deploy_redis() -> tuple[str, str]:
    """Returns the address of the Service, and one that is free for a server outside of any pod."""
    async with RunningCluster.named(NAME) as running:
        client = await running.client()
        pods = {"client": _pod(("sleep", "3600"), nodeName="worker-0"), "redis": _pod(_SERVER, nodeName="worker-1")}
        for name, spec in pods.items():
            metadata = {"name": name, "namespace": "default", "labels": {"app": name}}
            await client.create({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
        served = {"selector": {"app": "redis"}, "ports": [{"port": _PORT}]}
        service = await client.create({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": served})
        ip, pod_ip = service["spec"]["clusterIP"], ""

        async def ready() -> bool:
            nonlocal pod_ip
            pod_ip = views.pod_ip(await client.get("Pod", "redis", "default"))
            serves = bool(pod_ip) and await answers(running, ip, _PORT)
            return serves and views.pod_ready(await client.get("Pod", "client", "default"))

        await eventually(ready, within=90, every=0.1)
        return ip, machine_ip(running.spec.subnet, "worker-1")


@contextmanager
def _plain_redis(ip: str) -> Iterator[None]:
    with subprocess.Popen([*_SERVER, "--bind", ip], cwd=folder(NAME), stdout=subprocess.DEVNULL) as server:
        try:
            while not _listens(ip):
                if server.poll() is not None:
                    raise UsageError(f"redis-server cannot listen on {ip}:{_PORT}", place="bench containers")
                time.sleep(0.05)
            yield
        finally:
            server.kill()


def _gets_per_second(prefix: Sequence[str], ip: str, connections: int, requests: int) -> float:
    load = ("redis-benchmark", "-h", ip, "-p", _PORT, "-t", "get", "-c", connections, "-n", requests, "--csv")
    lines = subprocess.check_output([*prefix, *map(str, load)], text=True).splitlines()
    return next(float(cells[1]) for cells in csv.reader(lines) if cells[:1] == ["GET"])


def _redis(rounds: int, network: str) -> list[Row]:
    service, plain = asyncio.run(_deploy_redis())
    rows = []
    with _plain_redis(plain):
        for clients, connections, requests in (("32 connections", 32, _REQUESTS), ("1 connection", 1, _REQUESTS // 5)):
            ours, peers = [], []
            for _ in range(rounds):
                ours.append(_gets_per_second(IN_CLIENT, service, connections, requests))
                peers.append(_gets_per_second((), plain, connections, requests))
            what = f"GETs of Redis through its Service, {clients}{network}"
            rows.append(against("containers", what, ours, peers, "per s", "the peer is plain loopback"))
    return rows


def run(options: Options) -> list[Row]:
    if unknown := set(options.only) - set(_PARTS):
        raise UsageError(f"no part {min(unknown)!r}", place="--only", remedy=f"some of {', '.join(_PARTS)}")
    if why := support.unavailable():
        return [missing("containers", f"namespaces are forbidden ({why}); {support.remedy()}")]
    programs = [path for path in map(shutil.which, _PROGRAMS) if path]
    if len(programs) < len(_PROGRAMS):
        return [missing("containers", "the image is made of the machine's Redis: apt-get install redis-server")]
    if folder(NAME).exists():
        launch("down", "--wipe")
    rows = _measure("loopback", programs, options)
    if why := private.unavailable():
        return [*rows, missing("containers on the pod network private", why)]
    rows += _measure("private", programs, options)
    start = {each.what: each.value for each in rows if each.what in (_START, f"{_START}, private")}
    if start:
        more = start[f"{_START}, private"] - start[_START]
        rows.append(row("containers", "start of a pod, more on private than on loopback", [more], "ms"))
    return rows


def _up(pod_network: str, rounds: int) -> list[float]:
    """Returns the seconds of each `up`, and leaves the last cluster running."""
    took: list[float] = []
    for _ in range(rounds):
        if took:
            launch("down", "--wipe")
        began = time.monotonic()
        launch("up", *_SHAPE, *LIFT, "--pod-network", pod_network)
        took.append(time.monotonic() - began)
    return took


def _measure(pod_network: str, programs: list[str], options: Options) -> list[Row]:
    parts, network = options.only or _PARTS, ", private" * (pod_network == "private")
    images, archive = Registry(folder(NAME).parent / REGISTRY), folder(NAME) / "image.tar"
    loaded = {}
    rows = [row("containers", f"up{network}", _up(pod_network, options.times(3)), "s")]
    try:
        write_archive(archive, _IMAGE, programs)
        loaded = load(images, archive)
        (image,) = loaded.values()
        if "start" in parts:
            rows += asyncio.run(_starts(images, image.layers[0], options.times(20), network))
        if "pods" in parts:
            rows += asyncio.run(_many_pods(image.layers[0], options.times(3), network))
        if "redis" in parts:
            rows += _redis(options.times(3), network)
    finally:
        launch("down", "--wipe")
        for reference in loaded:
            images.untag(reference)
            images.prune()
    return rows
