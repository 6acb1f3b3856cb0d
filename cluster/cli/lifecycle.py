"""up, down, status, node: start and stop a cluster of processes, and change its workers."""

from __future__ import annotations

import asyncio
import os
import shutil
import sys
import time
import zlib
from contextlib import suppress
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from cluster.addresses import BALANCER, machine_ip
from cluster.api.meta import name_of, parse_time
from cluster.cli import audit_policy as cli_audit_policy
from cluster.cli import output as out
from cluster.cli import startup
from cluster.cli.certs import DAYS, KUBECONFIG, LIFETIME, PKI, make_identities
from cluster.cli.dns_addon import install_dns, install_or_warn, upstream_servers
from cluster.cli.doctor import running
from cluster.cli.doctor.folder import check_audit_policy, check_spec
from cluster.cli.image import local_registry
from cluster.cli.packs import count_processes, describe_packs, with_packs
from cluster.cli.replacements import DISPENSABLE, NONE, check_replacements, parse_replace
from cluster.cli.session import (
    CLIENT_MACHINE,
    SPEC,
    Session,
    command,
    folder,
    has_run,
    hides_faults,
    load_spec,
    save_spec,
    suggest,
)
from cluster.cli.store import options
from cluster.cli.store.etcd_options import check_reachable, etcd_of, etcd_options, flags_of
from cluster.config import ENGINES, PROFILES, ClusterSpec
from cluster.errors import StatusError, UsageError
from cluster.experiments.cluster_setup import wait_nodes_ready
from cluster.topology import (
    ENGINE_MODULES,
    MODULES,
    PORTS,
    ClusterPaths,
    Placement,
    masters,
    placements,
    store_machines,
    worker_hosts,
    workers,
)
from cluster.world.proc.launch import down, end_orphans, is_running, launch
from cluster.world.proc.layout import Layout
from cluster.world.proc.retention import JOURNAL_FILE_BYTES
from cluster.world.proc.supervisor.registry import ProcConfig, is_free
from cluster.world.proc.supervisor.strays import end_strays_of_cluster
from cluster.world.proc.text_log import LEVELS
from cluster.world.proc.world import ProcWorld
from store.engines import engine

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
        cli_audit_policy.save_policy(where, audit)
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
    return ClusterPaths(*containers, str(where / PKI), cli_audit_policy.load_policy(where), str(local_registry().root))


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
        print(f"warning: {finding}", file=sys.stderr)


@click.command("up")
@click.option("--masters", type=int, default=3, show_default=True, help="Number of master machines.")
@click.option("--workers", type=int, default=3, show_default=True, help="Number of worker machines.")
@click.option("--pack", type=int, default=0, help="Workers in one process.  [default: 0, none; over 200 workers: 250]")
@click.option("--store", "engine", default="raft", show_default=True, help=f"Store engine: {', '.join(ENGINES)}.")
@click.option(
    "--profile", default="fast", help="Timing profile: fast or kubernetes.  [default: fast; raftos: kubernetes]"
)
@click.option("--runtime", default="process", show_default=True, help="What containers are: process or simulated.")
@click.option("--strict-images/--no-strict-images", help="Fail to pull what `image ls` does not show.")
@click.option("--dns/--no-dns", help="Install kube-dns, and let pods ask it.")
@click.option("--dns-upstream", default="", help="For names outside of the cluster: IP[:PORT] or /etc/resolv.conf.")
@click.option("--ingress/--no-ingress", help="Install a controller for Ingresses and the Gateway API.")
@click.option("--cloud/--no-cloud", help="Run a pretend cloud, which gives LoadBalancer Services an address.")
@click.option("--replace", multiple=True, help="Run your own component: scheduler=MODULE:FUNCTION; `none` ends it.")
@click.option("--without", multiple=True, type=click.Choice((*DISPENSABLE, NONE)), help="Do not start a component.")
@click.option("--zones", default="", help="Zones, comma-separated: the workers are in them in turn.")
@click.option("--subnet", type=int, default=0, help="Use the addresses 127.SUBNET.x.y.  [default: a free subnet]")
@click.option(
    "--audit-policy", default="", help="YAML file with an audit.k8s.io/v1 Policy, or `none` for no audit log."
)
@click.option("--cert-days", type=LIFETIME, default=DAYS, show_default=True, help="Days until new certificates expire.")
@click.option(
    "--bus-curve/--no-bus-curve",
    default=True,
    show_default=True,
    help="Encrypt the message bus, and refuse peers without a key.",
)
@click.option(
    "--log-level",
    type=click.Choice(LEVELS),
    default="info",
    show_default=True,
    help="Least level of the processes' log lines.",
)
@options.store_options
@etcd_options
@click.option("--wait/--no-wait", default=True, show_default=True, help="Wait until all nodes are Ready.")
@click.option("--ui", is_flag=True, help="Then serve the live page, as `ui` does.")
@out.as_json
@command
async def up_command(
    cluster: str, output: str, wait: bool, ui: bool, audit_policy: str, cert_days: int, log_level: str, **flags: Any
) -> int:
    """Start a cluster and wait until its nodes are Ready.

    A cluster that was stopped with `down` goes on with its data, and with the options that it had."""
    began, stamp = time.monotonic(), time.time()
    where, policy = folder(cluster), cli_audit_policy.read(audit_policy)
    context = click.get_current_context()
    given = [k for k in flags if context.get_parameter_source(k) is not ParameterSource.DEFAULT]
    if end_orphans(Layout.of(where)):
        print(
            f"warning: ended the processes of an earlier cluster {cluster!r}, whose folder was deleted", file=sys.stderr
        )
    if (where / SPEC).exists() or (has_run(where) and not {"masters", "workers", "subnet"} <= set(given)):
        startup.report(check_spec(where))
    spec = make_spec(where, **with_saved_flags(where, flags, given))
    if spec.pack:
        print(describe_packs(spec), file=sys.stderr)
    if warning := engine(spec.engine).warning:
        print(f"warning: {warning}", file=sys.stderr)
    if spec.etcd is not None:
        await check_reachable(spec.etcd, fresh=not (where / SPEC).exists() and not has_run(where))
    if not is_running(Layout.of(where)):  # else starting says so
        await startup.check_before_start(where, spec)
        startup.report(check_audit_policy(where) if policy is None else ())
    world, placed = await start_cluster(spec, where, policy, cert_days, log_level)
    started = time.monotonic()
    await world.close()
    async with Session(cluster) as session:
        await startup.wait_started(session, [p.name for p in placed])
        if wait:
            await _wait_booted(session, [p.name for p in placed], stamp)
        if spec.dns and spec.runtime == "process":
            await install_dns(await session.client(), spec)
        if spec.ingress:
            from cluster.addons import ingress

            await install_or_warn(await session.client(), ingress.NAME, ingress.objects(spec))
    ready = time.monotonic()
    report = {
        "cluster": cluster,
        "processes": count_processes(spec, placed),
        "started_seconds": round(started - began, 3),
        "ready_seconds": round(ready - began, 3),
        "subnet": spec.subnet,
    }
    if output == "json":
        print(out.to_json(report))
    else:
        print(
            f"cluster {cluster!r} is up: {spec.masters} masters, {spec.workers} workers, "
            f"{report['processes']} processes in {started - began:.2f} s"
            + (f", all nodes Ready in {ready - began:.2f} s" if wait else "")
        )
        print(f"kubectl: export KUBECONFIG={where.relative_to(Path.cwd()) / KUBECONFIG}")
        for name, target in spec.replace.items():
            print(f"{name} is {target}")
        if spec.without:
            print(f"without {', '.join(spec.without)}")
    if ui:
        from cluster.cli.ui import serve_page

        return await serve_page(cluster)
    return 0


FIXED = {"masters": "--masters", "engine": "--store", "subnet": "--subnet"}
"""Options that cannot change while there is data: it depends on the members, their engine and the addresses."""


def with_saved_flags(where: Path, flags: dict[str, Any], given: list[str]) -> dict[str, Any]:
    """The options for `up`: of a cluster that exists, those not given are as before, and UsageError for one that cannot
    change. A new cluster has the profile that suits its engine."""
    if not (where / "cluster.json").exists():
        if "profile" not in given and flags["engine"] in ENGINES:
            flags = {**flags, "profile": engine(flags["engine"]).profile}
        return with_packs(flags, given) if "pack" in flags else flags
    old = load_spec(where)
    before = {**asdict(old), "zones": ",".join(old.zones), **flags_of(old.etcd)}
    before["replace"] = [f"{name}={target}" for name, target in old.replace.items()]
    for name, option in FIXED.items():
        if name in given and flags[name] != before[name]:
            remedy = "`down --wipe` first, or another --name"
            raise UsageError(f"cluster {where.name!r} has {before[name]}", place=option, remedy=remedy)
    now = {name: value if name in given else before[name] for name, value in flags.items()}
    return {**now, "stores": old.stores}


def make_spec(where: Path, **flags: Any) -> ClusterSpec:
    """UsageError for options that do not fit, before anything is started."""
    engine, profile = flags["engine"], flags["profile"]
    if profile not in PROFILES:
        raise UsageError(f"unknown profile {profile!r}", place="--profile", remedy=f"one of {', '.join(PROFILES)}")
    if engine not in ENGINES:
        raise UsageError(f"unknown store engine {engine!r}", place="--store", remedy=f"one of {', '.join(ENGINES)}")
    zones = tuple(z.strip() for z in flags["zones"].split(",") if z.strip())
    subnet = flags["subnet"] or free_subnet(str(where))
    upstream_servers(flags.get("dns_upstream", ""))
    spec = ClusterSpec(
        masters=flags["masters"],
        workers=flags["workers"],
        engine=engine,
        profile=profile,
        runtime=flags["runtime"],
        timing=PROFILES[profile],
        pack=flags.get("pack", 0),
        zones=zones,
        subnet=subnet,
        etcd=etcd_of(flags),
        dns=flags.get("dns", False),
        dns_upstream=flags.get("dns_upstream", ""),
        strict_images=flags.get("strict_images", False),
        bus_curve=flags.get("bus_curve", True),
        stores=flags.get("stores", {}),
        store_options=flags.get("store_options", {}),
        ingress=flags.get("ingress", False),
        cloud=flags.get("cloud", False),
        replace=parse_replace(flags.get("replace", ())),
        without=tuple(name for name in flags.get("without", ()) if name != NONE),
    )
    if spec.ingress and spec.runtime != "process":
        raise UsageError("simulated pods serve no requests", place="--ingress", remedy="--runtime process")
    options.check_options(spec)
    check_replacements(spec)
    return spec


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


@click.command("down")
@click.option("--wipe", is_flag=True, help="Delete its files too, with all stored objects.")
@command
async def down_command(cluster: str, wipe: bool) -> int:
    """Stop every process of the cluster. `up` starts it again with its data."""
    where = folder(cluster)
    if not is_running(Layout.of(where)):
        if not _is_cluster(where):
            raise UsageError(f"there is no cluster {cluster!r} here", remedy="nothing to stop", status=1)
        if not wipe:
            end_strays_of_cluster(where)
            raise UsageError(f"cluster {cluster!r} is down already", remedy="`down --wipe` deletes its files", status=1)
    outside = False
    with suppress(UsageError):  # a damaged folder can be wiped too
        outside = wipe and load_spec(where).etcd is not None
    down(where, wipe=wipe)
    print(f"cluster {cluster!r} is down{', its files are removed' if wipe else ''}")
    if outside:
        print(
            "etcd still has its objects: `etcdctl del --prefix /registry/` deletes them, for another cluster to use it"
        )
    return 0


def _is_cluster(where: Path) -> bool:
    """Other folders beside those of clusters hold runs and reports."""
    names = set(os.listdir(where)) if where.is_dir() else None
    return names is not None and (not names or not names.isdisjoint((SPEC, "VERSION", "lock", "data", PKI)))


def _memory(host: dict[str, Any]) -> str:
    return f"{host['rss'] / 1e6:.0f} MB" if host["rss"] else f"in {host['pack']}" if "pack" in host else "-"


@click.command("status")
@out.as_json
@command
async def status_command(cluster: str, output: str) -> int:
    """Show machines and processes, the number of network faults in force, and the store's leader."""
    async with Session(cluster) as session:
        status = dict(await session.world.status())
        await session.rpc()
        status["leader"], unreadable = await asyncio.gather(
            running.store_leader(session, status, STATUS_TIMEOUT),
            running.check_unreadable(session, status, STATUS_TIMEOUT),
        )
        status["problems"] = [str(found) for found in (*running.check_failures(session.folder, status), *unreadable)]
        status["hosts"] = list(status["hosts"].values())
    if hidden := hides_faults(session.folder):
        status["rules"] = []
    if output == "json":
        print(out.to_json(status))
        return 0
    rows = [
        [h["machine"], h["name"], str(h["pid"] or "-"), str(h["boot"]), h["state"], _memory(h)]
        for h in sorted(status["hosts"], key=lambda h: (h["machine"], h["name"]))
    ]
    print(out.render_table(["MACHINE", "HOST", "PID", "BOOT", "STATE", "RSS"], rows))
    print(f"\nstore leader: {status['leader'] or 'none'}; faults in force: {'?' if hidden else len(status['rules'])}")
    for problem in status["problems"]:
        print(problem)
    for host in status["hosts"]:
        for row, times in host.get("unheard", {}).items():
            print(f"{host['name']} refused a peer: {row} ({times} {'time' if times == 1 else 'times'})")
    if session.spec.etcd is not None:
        where = ", ".join(f"etcd-{i} {word}" for i, word in enumerate(session.spec.etcd.endpoints))
        print(f"the store is a real etcd, outside of the cluster: {where}")
    return 0


@click.command("node")
@click.argument("action", type=click.Choice(["add", "remove"]))
@click.argument("machine", required=False)
@click.option("--wait/--no-wait", default=True, show_default=True, help="Wait until the new node is Ready.")
@command
async def node_command(action: str, machine: str | None, wait: bool, cluster: str) -> int:
    """Add a worker to the running cluster, or remove one.

    \b
    node add [worker-3]          start a new machine; it joins as a Node
    node remove worker-3         stop it, and delete its Node"""
    async with Session(cluster) as session:
        if action == "add":
            added = await add_worker(session, machine)
            if wait:
                await wait_ready(session, [added])
            print(f"{added} joined")
        else:
            if machine is None:
                raise UsageError("which worker?", place="node remove", remedy="such as `node remove worker-3`")
            await remove_worker(session, machine)
            print(f"{machine} left")
    return 0


async def add_worker(session: Session, machine: str | None = None) -> str:
    """Start a worker's hosts on a new machine. Returns its name."""
    have = await machines_of(session)
    if machine is None:
        machine = next(f"worker-{i}" for i in range(10_000) if f"worker-{i}" not in have)
    if machine in have:
        raise UsageError(f"there is a machine {machine!r} already", place="node add", status=1)
    if not machine.startswith("worker-") or not machine[7:].isdecimal():
        raise UsageError(f"{machine!r} is not a worker's name", place="node add", remedy="such as worker-3")
    placed = worker_hosts(session.spec, machine, folders(session.folder, session.world))
    await asyncio.gather(*(session.world.start(p.name, p.machine, p.spec) for p in placed))
    await startup.wait_started(session, [p.name for p in placed])
    return machine


async def machines_of(session: Session) -> dict[str, list[str]]:
    """Machine to its hosts."""
    machines: dict[str, list[str]] = {}
    for host in (await session.world.status())["hosts"].values():
        machines.setdefault(host["machine"], []).append(host["name"])
    return machines


async def remove_worker(session: Session, machine: str) -> None:
    """Stop its hosts and containers for good, and delete the Node."""
    hosts = (await machines_of(session)).get(machine, [])
    if not hosts or not machine.startswith("worker-"):
        raise UsageError(f"there is no worker {machine!r}", place="node remove")
    await session.world.poweroff(machine)
    for host in hosts:
        await session.world.remove(host)
    client = await session.client()
    try:
        await client.delete("Node", machine)
    except StatusError as error:
        if error.reason != "NotFound":
            raise
