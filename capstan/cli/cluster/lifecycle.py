"""up, down, status, node: start and stop a cluster of processes, and change its workers."""

import asyncio
import shlex
import sys
import time
from collections.abc import Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any

import click

from capstan.cli import output as out
from capstan.cli.cluster.host_table import host_table
from capstan.cli.cluster.up_down import take_down, ui_option
from capstan.cli.session import command
from capstan.connection.cluster_folder import folder, hides_faults, own_folder, suggest
from capstan.connection.running_cluster import RunningCluster
from capstan.doctor import running
from capstan.doctor.finding import summed_up
from capstan.lifecycle import boot
from capstan.lifecycle.boot import STATUS_TIMEOUT
from capstan.lifecycle.certificates import KUBECONFIG
from capstan.lifecycle.options.options import given_in, up_options
from capstan.lifecycle.options.replacements import check_labs
from capstan.nemesis.live.fault_list import current_status
from capstan.output.notices import notice, warn_of_private_file
from capstan.simulation.progress import refuse_long_repetition
from cluster.base.errors import UsageError
from cluster.base.printable import printable
from cluster.base.wording import counted
from cluster.config import timers
from cluster.config.name_ranges import FEW
from cluster.config.spec import LAB, ClusterSpec
from cluster.faults.held.listing import by_fault, faults_in
from cluster.topology import placements


@click.command("up")
@up_options
@ui_option
@out.as_json
@command
async def up_command(cluster: str, output: str, ui: bool, **options: Any) -> int:
    """Start a cluster and wait until its nodes are Ready.

    The cluster is made in the current folder, also if a folder above has one. A cluster that was stopped with `down`
    goes on with its data, and with the options that it had."""
    given = given_in(click.get_current_context())
    if boot.is_hub(own_folder(cluster)) and not given:
        from capstan.federation.cli import start

        return await start(cluster, None, {}, output, ui)
    return await bring_up(cluster, given, output, ui)


async def bring_up(cluster: str, given: dict[str, Any], output: str, ui: bool) -> int:
    began, where = time.monotonic(), own_folder(cluster)
    plan = boot.plan(where, given)
    labs = check_labs(plan.spec.replace)
    booted, spec = await boot.up(where, plan), plan.spec
    started, ready = booted.started - began, booted.ready - began
    report = {
        "cluster": cluster,
        "processes": booted.processes,
        "started_seconds": round(started, 3),
        "ready_seconds": round(ready, 3),
        "subnet": spec.subnet,
        "pod_network": spec.pod_network,
    }
    is_simulated = plan.seed is not None
    _warn_of_secret_arguments(spec, where)
    if output == "json":
        print(out.to_json({**report, "world": "sim", "seed": plan.seed} if is_simulated else report))
    elif spec.store_alone:
        runs = f"simulated with seed {plan.seed}" if is_simulated else f"in {ready:.2f} s"
        print(f"cluster {cluster!r} is up: {counted(spec.members, 'member')} of the store {spec.engine}, {runs}")
        _print_profile(spec)
        _print_added(spec)
        for line in labs:
            print(line)
    elif spec.only:
        print(f"cluster {cluster!r} is up: {counted(len(placements(spec)), 'host')} in {started:.2f} s")
        _print_added(spec)
    else:
        runs = (
            f"simulated with seed {plan.seed}" if is_simulated else f"{booted.processes} processes in {started:.2f} s"
        )
        print(
            f"cluster {cluster!r} is up: {counted(spec.masters, 'master')}, {counted(spec.workers, 'worker')}, {runs}"
            + (f", all nodes Ready in {ready:.2f} s" if plan.wait else "")
        )
        print(f"kubectl: export KUBECONFIG={shlex.quote(str(where / KUBECONFIG))}")
        if spec.addresses.private:
            from capstan.cli.cluster.ways_in import ways_in  # other clusters start without this import

            print(*ways_in(spec), sep="\n")
        for name, target in spec.replace.items():
            if not target.startswith(LAB):
                print(f"{name} is {target}")
        _print_added(spec)
        for line in labs:
            print(line)
        _print_profile(spec)
        if spec.timers:
            print(f"timers: {', '.join(timers.as_words(spec.timers))}")
        if spec.without:
            print(f"without {', '.join(spec.without)}")
    if is_simulated:
        sys.stdout.flush()  # the note comes last, also in a log that has both streams
        down, control = suggest(where, "down"), suggest(where, "time --help")
        notice(f"A simulated cluster stores nothing: {down} ends it with all its objects. {control} controls its time.")
    if ui:
        from capstan.cli.cluster.ui import serve_page

        return await serve_page(cluster)
    return 0


def _warn_of_secret_arguments(spec: ClusterSpec, where: Path) -> None:
    if not spec.added:
        return
    from capstan.history.secrets.values import Secrets  # other clusters start without this import

    secrets = Secrets()
    for hosts in spec.added.values():
        secrets.add_records(hosts)
    if secrets:
        warn_of_private_file(where)


def _print_profile(spec: ClusterSpec) -> None:
    if spec.profile == "fast":
        print("profile: fast, which divides most of Kubernetes' timeouts by 20")


def _print_added(spec: ClusterSpec) -> None:
    hosts = placements(spec) if spec.added else ()
    for kind, added in spec.added.items():
        names = [host.name for host in hosts if host.component == kind]
        print(
            printable(
                f"{names[0]} runs {added.run}" if len(names) == 1 else f"{names[0]} to {names[-1]} run {added.run}"
            )
        )


@click.command("down")
@click.option("--wipe", is_flag=True, help="Delete its files too, with all stored objects. Refused in a subfolder.")
@command
async def down_command(cluster: str, wipe: bool) -> int:
    """Stop every process of the cluster. `up` starts it again with its data, unless it was simulated.

    The hub of a federation stops together with its members."""
    take_down(cluster, wipe)
    return 0


@click.command("status")
@click.option("--all", "every_row", is_flag=True, help=f"Print a row for each host, also beyond {FEW} workers.")
@out.as_json
@command
async def status_command(cluster: str, output: str, every_row: bool = False) -> int:
    """Show machines and processes, the number of faults in force, and the store's leader.

    On a private pod network it also shows where this shell reaches Services.

    Beyond 50 workers it shows the masters, a row for each pack or kind of host, and the hosts that do not run."""
    # These are slow imports that `up` does without.
    from capstan.cli.cluster import ways_in
    from capstan.doctor.blocked import check_blocked
    from capstan.doctor.starvation import check_starvation

    await refuse_long_repetition(folder(cluster))
    async with RunningCluster.named(cluster, time="looks") as connected:
        status = dict(await current_status(connected))
        await connected.rpc()
        status["pod_network"], private = connected.spec.pod_network, connected.spec.addresses.private
        blocked = await ways_in.blocked_now(connected, STATUS_TIMEOUT)
        status["leader"], unreadable, ports = await asyncio.gather(
            running.store_leader(connected, status, STATUS_TIMEOUT),
            running.check_unreadable(connected, status, STATUS_TIMEOUT),
            ways_in.ports_now(connected, STATUS_TIMEOUT, blocked) if private else asyncio.sleep(0),
        )
        if private:
            status["exposed_ports"] = None if ports is None else [asdict(port) for port in ports]
        problems = [*running.check_failures(connected.folder, status), *unreadable, *check_blocked(blocked)]
        problems += check_starvation(connected.folder, status)
        status["problems"] = [str(found) for found in problems]
        status["hosts"] = list(status["hosts"].values())
    if hidden := hides_faults(connected.folder):
        status["rules"], status["held"], status["off"] = [], [], []
    if output == "json":
        print(out.to_json(status))
        return 0
    print(host_table(status["hosts"], status.get("daemons", {}), every_row=every_row))
    if ports:
        print(f"\n{ways_in.table(ports)}")
    faults = "?" if hidden else len(by_fault(faults_in(status)))
    print(f"\n{_leader_clause(connected.spec, status['leader'])}faults in force: {faults}{_choices_clause(status)}")
    if connected.is_simulated:
        from capstan.simulation.control import state_of

        print(f"the cluster is simulated, and it is {state_of(status['simulation'])}")
    if private:
        print("pod network: private" + "; no apiserver says which ports are exposed" * (ports is None))
    if connected.spec.federation is not None:
        print("the store is the hub's; `federation status` shows what the hub believes of its members")
    for problem in problems if every_row else summed_up(problems):
        print(problem)
    for host in status["hosts"]:
        for row, times in host.get("unheard", {}).items():
            print(f"{host['name']} refused a peer: {row} ({times} {'time' if times == 1 else 'times'})")
    if connected.spec.etcd is not None:
        where = ", ".join(f"etcd-{i} {word}" for i, word in enumerate(connected.spec.etcd.endpoints))
        print(f"the store is a real etcd, outside of the cluster: {where}")
    return 0


def _choices_clause(status: Mapping[str, Any]) -> str:
    return f"; choices in force: {len(status['choices'])}" if status.get("choices") else ""


def _leader_clause(spec: ClusterSpec, leader: str) -> str:
    return f"store leader: {leader or 'none'}; " if spec.has_store else ""


@click.command("node")
@click.argument("action", type=click.Choice(["add", "remove"]))
@click.argument("machine", required=False)
@click.option("--wait/--no-wait", default=True, show_default=True, help="Wait until the new node is Ready.")
@command
async def node_command(action: str, machine: str | None, wait: bool, cluster: str) -> int:
    """Add a worker to the running cluster, or remove one. The change outlasts `down`.

    \b
    node add [worker-3]          start a new machine; it joins as a Node
    node remove worker-3         stop it, and delete its Node"""
    # These are slow imports that `up` does without.
    from capstan.connection.opening import opened
    from capstan.python.handle import AsyncCluster

    if action == "remove" and machine is None:
        raise UsageError("which worker?", place="node remove", remedy="such as `node remove worker-3`")
    async with opened(cluster) as connected:
        running_cluster = AsyncCluster(connected)
        if action == "add":
            print(f"{await running_cluster.add_worker(machine or '', wait=wait)} joined")
        else:
            await running_cluster.remove_worker(machine or "")
            print(f"{machine} left")
    return 0
