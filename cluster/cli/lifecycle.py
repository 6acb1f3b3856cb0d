"""up, down, status, node: start and stop a cluster of processes, and change its workers."""

from __future__ import annotations

import asyncio
import os
import sys
import time
from contextlib import suppress
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from cluster._admin import audit_policy as cli_audit_policy
from cluster._admin import startup
from cluster._admin.addons import install_dns, install_or_warn
from cluster._admin.boot import (
    STATUS_TIMEOUT,
    _wait_booted,
    folders,
    start_cluster,
    wait_ready,
)
from cluster._admin.certificates import DAYS, KUBECONFIG, PKI
from cluster._admin.doctor import running
from cluster._admin.doctor.folder import check_audit_policy, check_spec
from cluster._admin.etcd import check_reachable
from cluster._admin.options import etcd_options, make_spec, store_options, with_saved_flags
from cluster._admin.packs import count_processes, describe_packs
from cluster._admin.replacements import DISPENSABLE, NONE
from cluster._admin.session import (
    SPEC,
    Session,
    folder,
    has_run,
    hides_faults,
    load_spec,
)
from cluster.cli import output as out
from cluster.cli.certs import LIFETIME
from cluster.cli.session import command
from cluster.config import ENGINES
from cluster.errors import StatusError, UsageError
from cluster.topology import (
    worker_hosts,
)
from cluster.world.proc.launch import down, end_orphans, is_running
from cluster.world.proc.layout import Layout
from cluster.world.proc.supervisor.strays import end_strays_of_cluster
from cluster.world.proc.text_log import LEVELS
from store.engines import engine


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
@store_options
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
