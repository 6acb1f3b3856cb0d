"""Starts and stops a cluster of processes."""

from __future__ import annotations

import asyncio
import os
import shutil
import time
import zlib
from dataclasses import replace
from pathlib import Path
from typing import Any

from cluster._admin import audit_policy, startup
from cluster._admin.certificates import DAYS, PKI, make_identities
from cluster._admin.doctor import running
from cluster._admin.notices import notice
from cluster._admin.session import (
    CLIENT_MACHINE,
    Session,
    save_spec,
    suggest,
)
from cluster.addresses import BALANCER, machine_ip
from cluster.api.meta import name_of, parse_time
from cluster.config import ClusterSpec
from cluster.errors import StatusError, UsageError
from cluster.experiments.cluster_setup import wait_nodes_ready
from cluster.images.registry import REGISTRY
from cluster.topology import (
    ENGINE_MODULES,
    MODULES,
    PORTS,
    ClusterPaths,
    Placement,
    masters,
    placements,
    store_machines,
    workers,
)
from cluster.world.proc.launch import down, launch
from cluster.world.proc.retention import JOURNAL_FILE_BYTES
from cluster.world.proc.supervisor.registry import ProcConfig, is_free
from cluster.world.proc.world import ProcWorld

BOOT_LIMIT = 60.0
"""Timeout, in seconds, of waiting for Ready nodes."""
SLOW_BOOT = 3.0
"""Seconds after which `up` reads the members' disks, to see whether it waits in vain."""
STATUS_TIMEOUT = 2.0
"""Seconds that `status` waits for a member or an apiserver, if no other gives the answer."""


def endpoint(spec: ClusterSpec, placement: Placement) -> tuple[str, int]:
    return machine_ip(spec.subnet, placement.machine), PORTS[placement.component]


def proc_config(spec: ClusterSpec) -> ProcConfig:
    """Machines, addresses and ports, for the supervisor."""
    machines = {m: machine_ip(spec.subnet, m) for m in (*masters(spec), *workers(spec), *store_machines(spec).values())}
    machines[BALANCER] = machine_ip(spec.subnet, BALANCER)
    machines[CLIENT_MACHINE] = f"127.{spec.subnet}.255.1"
    first = {
        endpoint(spec, p): p for p in reversed(placements(spec))
    }  # a second member on a machine gets any free port
    placed = list(reversed(first.values()))
    ports = {p.name: PORTS[p.component] for p in placed}
    places = {p.name: p.machine for p in placed}
    preload = (*MODULES, *ENGINE_MODULES.get(spec.engine, ()))
    return ProcConfig(
        preload=preload,
        machines=machines,
        ports=ports,
        places=places,
        subnet=spec.subnet,
        curve=spec.bus_curve,
        pack=spec.pack,
        batch=bool(spec.pack) and spec.profile == "kubernetes",
    )


async def start_cluster(
    spec: ClusterSpec, where: Path, audit: dict[str, Any] | None = None, days: int = DAYS, log_level: str = "info"
) -> tuple[ProcWorld, list[Placement]]:
    """Start every process; returns before the nodes are Ready. Nothing is left running if that fails. `audit`: the new
    audit policy, {} for none, None to keep the one there is. `days`: until new certificates expire."""
    world = _launch(spec, where, log_level)
    try:
        save_spec(where, spec)
        audit_policy.save_policy(where, audit)
        make_identities(where, spec, days)
        placed = placements(spec, folders(where, world))
        await asyncio.gather(*(world.start(p.name, p.machine, p.spec) for p in placed))
    except BaseException:
        await world.close()
        down(where)
        raise
    return world, placed


def _launch(spec: ClusterSpec, where: Path, log_level: str) -> ProcWorld:
    """Start the supervisor, without hosts. The cluster's folder is removed again if that fails and it was new."""
    new = not where.exists()
    try:
        return launch(
            where, replace(proc_config(spec), log_level=log_level, retention=True, journal_bytes=JOURNAL_FILE_BYTES)
        )
    except (UsageError, OSError):
        if new:
            shutil.rmtree(where, ignore_errors=True)
        raise


def folders(where: Path, world: ProcWorld) -> ClusterPaths:
    containers = str(where / "containers"), str(world.layout.containers)
    return ClusterPaths(*containers, str(where / PKI), audit_policy.load_policy(where), str(where.parent / REGISTRY))


def scenario_folders(where: Path, world: ProcWorld, spec: ClusterSpec) -> ClusterPaths:
    """The cluster of a run serves HTTPS only if the pods of an add-on need it."""
    if not (spec.dns or spec.ingress):
        return replace(folders(where, world), pki="")
    make_identities(where, spec)
    return folders(where, world)


async def wait_ready(session: Session, want: list[str], limit: float = BOOT_LIMIT) -> None:
    """Return when these nodes are Ready. UsageError, with where to look, if that takes more than `limit` seconds."""
    try:
        await wait_nodes_ready(await session.client(), want, limit)
    except TimeoutError as error:
        logs = f"see {suggest(session.folder, 'doctor')} and the logs in {session.folder / 'log'}"
        raise UsageError(str(error), remedy=logs, status=1) from None


async def wait_renewed(session: Session, nodes: list[str], stamp: float, limit: float = BOOT_LIMIT) -> None:
    """Return when the kubelets of stored nodes have renewed their Leases since `stamp`: before that, a node's condition
    Ready is from the time before `down`."""
    client = await session.client()
    end = time.monotonic() + limit
    while time.monotonic() < end:
        try:
            listed = await client.list("Lease", "kube-node-lease")
        except StatusError:  # no apiserver serves yet
            await asyncio.sleep(0.05)
            continue
        leases = {name_of(o): o for o in listed["items"]}
        known = [leases[node] for node in nodes if node in leases]
        if all(parse_time(lease["spec"].get("renewTime") or "1970-01-01T00:00:00Z") >= stamp for lease in known):
            return
        await asyncio.sleep(0.05)


async def _wait_booted(session: Session, hosts: list[str], stamp: float) -> None:
    """Until the nodes are Ready, or it is certain that they will not be."""

    async def ready() -> None:
        await wait_renewed(session, workers(session.spec), stamp)
        await wait_ready(session, workers(session.spec))

    waiting, surveyed = asyncio.create_task(ready()), False
    try:
        while not (await asyncio.wait((waiting,), timeout=SLOW_BOOT))[0]:
            await startup.wait_started(session, hosts)
            if not surveyed:
                surveyed = True
                found = await startup.disk_findings(session.world.layout, session.spec)
                startup.report(finding for finding in found if finding.level == "error")
        waiting.result()
    finally:
        waiting.cancel()
    await startup.wait_started(session, hosts)
    for finding in await running.check_unreadable(
        session, {"hosts": await session.world.call("hosts")}, STATUS_TIMEOUT
    ):
        notice(f"warning: {finding}")


def free_subnet(name: str) -> int:
    """The second octet of addresses that are not in use; the same one for the same cluster if possible."""
    first = zlib.crc32(os.fsencode(name)) % 200
    for step in range(200):
        subnet = 20 + (first + step) % 200
        if all(
            is_free(machine_ip(subnet, machine), port)
            for machine in ("master-0", "worker-0")
            for port in PORTS.values()
        ):
            return subnet
    raise UsageError("no subnet of 127/8 is free", place="up", remedy="stop another cluster with `down`", status=1)
