"""Starts clusters of processes: the one boot sequence of `up`, the tour, the gym and the Python API."""

import asyncio
import atexit
import os
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, dataclass, replace
from functools import cache
from pathlib import Path
from typing import Any

from capstan.connection.cluster_folder import SPEC, has_run, load_members, load_spec, save_spec, suggest
from capstan.connection.running_cluster import CLIENT_MACHINE, RunningCluster
from capstan.doctor import running
from capstan.doctor.folder import check_audit_policy, check_spec, former_pod_network
from capstan.execution.cluster_hosts import ready_timeout, wait_controllers, wait_nodes_ready
from capstan.execution.context import RunEnvironment
from capstan.lifecycle import startup
from capstan.lifecycle.addons import install_dns, install_or_warn
from capstan.lifecycle.certificates import DAYS, PKI, make_identities
from capstan.lifecycle.options import audit_policy, options
from capstan.lifecycle.options.etcd import check_reachable
from capstan.lifecycle.options.packs import count_processes, describe_packs
from capstan.lifecycle.options.runtime_choice import warn_if_untrackable
from capstan.lifecycle.options.store_options import describe_repairs
from capstan.lifecycle.subfolders import prepare_for_new
from capstan.lifecycle.whereabouts import remember
from capstan.output.notices import notice
from capstan.simulation import launch as simulator
from capstan.simulation.files import is_simulated
from capstan.simulation.noting import note_spec
from cluster.api.meta import name_of, parse_time
from cluster.base import compiled
from cluster.base.errors import StatusError, UsageError
from cluster.base.files.listing import entries
from cluster.config.address_plan import LOOPBACK
from cluster.config.addresses import BALANCER, machine_ip
from cluster.config.spec import OWN_KEY_SPACE, REPAIRED_RAFTOS, ClusterSpec
from cluster.proc.launch import down, end_orphans, is_running, launch, take_folder
from cluster.proc.layout import Layout
from cluster.proc.ownership import refuse_foreign_folder
from cluster.proc.platform import IS_LINUX, offering_the_simulator
from cluster.proc.platform.endpoints import local_ip
from cluster.proc.programs import check_programs
from cluster.proc.remote_world import RemoteWorld
from cluster.proc.remove_tree import remove_tree
from cluster.proc.retention import JOURNAL_FILE_BYTES
from cluster.proc.world import ProcWorld
from cluster.supervisor.registry import ProcConfig
from cluster.supervisor.template import Template
from cluster.topology import (
    ENGINE_MODULES,
    FEDERATION,
    MODULES,
    OWN_HOST,
    PORTS,
    ClusterPaths,
    Placement,
    masters,
    nodes,
    placements,
    store_machines,
    upstream_programs,
    workers,
)
from nodes.images.registry import REGISTRY
from store.engines import engine

BOOT_LIMIT = 60.0
"""Timeout, in seconds, of waiting for Ready nodes."""
SLOW_BOOT = 3.0
"""Seconds after which `up` reads the members' disks, to see whether it waits in vain."""
STATUS_TIMEOUT = 2.0
"""Seconds that `status` waits for a member or an apiserver, if no other gives the answer."""


@dataclass(frozen=True, slots=True)
class Boot:
    """How a cluster is to be started. `audit`: the new audit policy, {} for none, None to keep the one there is.

    A cluster with a `seed` is simulated."""

    spec: ClusterSpec
    audit: dict[str, Any] | None = None
    cert_days: int = DAYS
    log_level: str = "info"
    wait: bool = True
    seed: int | None = None


@dataclass(frozen=True, slots=True)
class Booted:
    """`started` and `ready` are readings of the monotonic clock: when all processes ran, and when the boot was over."""

    processes: int
    started: float
    ready: float


def plan(where: Path, given: Mapping[str, Any]) -> Boot:
    """Completes the given options of `up` with those that the cluster had, or the defaults. Raises UsageError."""
    Layout.of(where).refuse_member("does not start alone", "federation up")
    if is_hub(where):
        text = f"{where.name!r} is the hub of a federation"
        raise UsageError(text, remedy=f"start it with {suggest(where, 'federation up')}, or take another name")
    if is_simulated(where) and not is_running(Layout.of(where)):  # it was killed, or its machine was
        simulator.stop(Layout.of(where))
    if given.get("world") == "sim":
        return _plan_simulated(where, given)
    if "seed" in given:
        raise UsageError("no seed repeats real processes", place="--seed", remedy="add --world sim")
    return plan_from_flags(where, given)


def _plan_simulated(where: Path, given: Mapping[str, Any]) -> Boot:
    if is_running(Layout.of(where)):
        raise Layout.of(where).up_already()
    if where.exists() and entries(where):
        remedy = f"give another --cluster, or delete them with {suggest(where, 'down --wipe')}"
        raise UsageError(f"cluster {where.name!r} has stored files", place="--world sim", remedy=remedy, status=1)
    flags = options.defaults() | dict(given)
    if not 0 <= flags["seed"] < 2**63:
        raise UsageError(f"{flags['seed']} is no seed", place="--seed", remedy="a number from 0 on, below 2^63")
    spec = options.standing_simulated_spec(where, given)
    return Boot(spec, None, *(flags[name] for name in ("cert_days", "log_level", "wait", "seed")))


def is_hub(where: Path) -> bool:
    try:
        return (where / SPEC).exists() and load_spec(where).federation is not None
    except UsageError:  # the file is damaged
        return bool(Layout.of(where).members())


def plan_from_flags(where: Path, given: Mapping[str, Any]) -> Boot:
    flags = options.defaults() | dict(given)
    rest = [flags.pop(name) for name in options.OF_BOOT]
    policy = audit_policy.read(rest[0])
    if end_orphans(Layout.of(where)):
        notice(f"warning: ended the processes of an earlier cluster {where.name!r}, whose folder was deleted")
    if (where / SPEC).exists() or (has_run(where) and not _replace_lost_spec(where, given)):
        startup.report(check_spec(where))
    spec = options.make_spec(where, **options.with_saved_flags(where, flags, list(given)))
    if given.get("track_volumes"):
        warn_if_untrackable(spec)
    return Boot(spec, policy, *rest[1:4])


def _replace_lost_spec(where: Path, given: Mapping[str, Any]) -> bool:
    """Returns whether the options say all that the cluster's data depends on."""
    is_same = former_pod_network(where) in ("", given.get("pod_network", LOOPBACK))
    return is_same and {"masters", "workers", "subnet"} <= given.keys()


async def up(where: Path, boot: Boot, *, stop_on_failure: bool = False) -> Booted:
    """Checks that the cluster can start, starts it, waits for its nodes and installs its add-ons. Raises UsageError;
    processes that have started by then go on for `doctor` to look at, unless `stop_on_failure` is set."""
    spec, stamp = boot.spec, time.time()
    await check(where, boot)
    if boot.seed is not None:
        return await _up_simulated(where, boot, boot.seed)
    world, placed = await start_cluster(spec, where, boot.audit, boot.cert_days, boot.log_level)
    started = time.monotonic()
    try:
        await world.close()
        async with RunningCluster.at(where) as connected:
            with offering_the_simulator():
                await complete(connected, [p.name for p in placed], stamp, wait=boot.wait)
    except BaseException:
        if stop_on_failure and is_running(Layout.of(where)):
            down(where)
        raise
    return Booted(count_processes(spec, placed), started, time.monotonic())


async def _up_simulated(where: Path, boot: Boot, seed: int) -> Booted:
    """The cluster boots as fast as it goes, and then runs in real time. One that fails to boot is removed."""
    start_simulator(where, boot, seed)
    started = time.monotonic()
    try:
        async with RunningCluster.at(where) as connected:
            await start_simulated_hosts(connected, wait=boot.wait)
            await connected.world.call("run", speed=1.0)
    except BaseException:
        simulator.stop(Layout.of(where))
        raise
    return Booted(1, started, time.monotonic())


def start_simulator(where: Path, boot: Boot, seed: int, *, plays: bool = False) -> None:
    """Starts a simulated cluster without hosts. If that fails, its folder is removed."""
    spec, layout = boot.spec, Layout.of(where)
    prepare_for_new(where)
    lock = take_folder(layout)
    try:
        try:
            settings = simulator.mark_folder(layout, spec, seed, boot.log_level, plays)
            save_spec(where, spec)
            make_identities(where, spec, boot.cert_days)
            simulator.start(layout, settings, lock, _cores(replaced=spec.runs_own_code))
        finally:
            os.close(lock)
        remember(where)
    except BaseException:
        simulator.stop(layout)
        raise


async def start_simulated_hosts(connected: RunningCluster, *, wait: bool = True, store_trace: float = 0.0) -> None:
    """Starts the hosts. The store's members note their logs every `store_trace` seconds, unless that is 0.

    After an error, the caller ends the cluster."""
    spec = connected.spec
    note_spec(connected.world, connected.folder / SPEC)
    if store_trace and spec.engine in OWN_KEY_SPACE:
        spec = replace(spec, store_options={"trace": store_trace, **spec.store_options})
    placed = placements(spec)
    await asyncio.gather(*(connected.world.start(p.name, p.machine, p.spec) for p in placed))
    try:
        await complete(connected, [p.name for p in placed], 0.0, wait=wait)
    except startup.StartError as error:
        remedy = "the simulated cluster has ended, so mend this and start it again"
        raise startup.StartError(error.problem, remedy) from None


async def check(where: Path, boot: Boot) -> None:
    """Raises UsageError if the cluster cannot start, and prints what its user should know."""
    spec = boot.spec
    refuse_foreign_folder(where)
    check_programs(upstream_programs(spec).values())
    if spec.pack and boot.seed is None:
        notice(describe_packs(spec))
    if warning := engine(spec.engine).warning:
        notice(f"warning: {warning}")
    if not spec.store_options.get("commit_own_term", True):
        notice("warning: with commitOwnTerm=false, the store can lose writes that it has acknowledged")
    if spec.engine == REPAIRED_RAFTOS:
        notice(describe_repairs(spec))
    if spec.etcd is not None:
        await check_reachable(spec.etcd, fresh=not (where / SPEC).exists() and not has_run(where))
    if boot.seed is None and not is_running(Layout.of(where)):  # else starting says so
        await startup.check_before_start(where, spec)
        startup.report(check_audit_policy(where) if boot.audit is None else ())


async def complete(connected: RunningCluster, hosts: list[str], stamp: float, *, wait: bool = True) -> None:
    """Waits for hosts that were started after the wall time `stamp` and for the nodes, and installs the add-ons."""
    await startup.wait_started(connected, hosts)
    if connected.spec.only:
        if (
            wait and not connected.is_simulated
        ):  # a simulated one stays at time 0, so that its first election can be seen
            await _wait_for_leader(connected)
        return
    if connected.spec.addons:
        await connected.client()  # once, before two tasks use it
    # The add-ons' pods are made while the nodes register, and start as soon as one is Ready.
    installing = asyncio.create_task(_install_addons(connected))
    try:
        if wait:
            await _wait_booted(connected, hosts, stamp)
        await installing
    finally:
        installing.cancel()


async def _wait_for_leader(connected: RunningCluster) -> None:
    """Waits for the leader of a store alone. It asks the members only for their status, which adds to no log."""
    spec = connected.spec
    if not spec.has_store or not (spec.engine in OWN_KEY_SPACE or spec.runs_etcd):
        return
    if "logs" in spec.store_options:  # its user wants to see them before an election changes them
        return
    limit = ready_timeout(spec, BOOT_LIMIT)
    end = time.monotonic() + limit
    while not await running.store_leader(connected, {"hosts": await connected.world.call("hosts")}, STATUS_TIMEOUT):
        if time.monotonic() > end:
            remedy = f"see {suggest(connected.folder, 'doctor')}"
            raise UsageError(f"the store has no leader after {limit:g} s", remedy=remedy, status=1)
        await asyncio.sleep(0.05)


async def _install_addons(connected: RunningCluster) -> None:
    spec = connected.spec
    if spec.dns and spec.runtime != "simulated" and spec.federation is None:  # a hub's option is for its members
        await install_dns(await connected.client(), spec)
    if spec.ingress:
        from cluster.addons import ingress

        await install_or_warn(await connected.client(), ingress.NAME, ingress.objects(spec))


@cache
def _template() -> Template:
    template = Template("cluster.preloading:prepare")
    atexit.register(template.close)
    return template


@contextmanager
def temporary_processes(where: Path, config: ProcConfig, *, is_one_of_many: bool = False) -> Iterator[ProcWorld]:
    """Gives an experiment a supervisor without hosts, and removes it with its folder however the experiment ends.

    A process that makes many experiments forks their clusters from one template, which lasts as long as it does."""
    try:
        yield launch(where, config, cores=_cores(), template=_template() if is_one_of_many else None)
    finally:
        if where.exists():
            down(where, wipe=True)


def _cores(*, replaced: bool = False) -> str:
    """Returns the cores for a cluster's processes. They may be compiled ones although this program's are not."""
    possible = not replaced and (compiled.in_use() or not compiled.obstacle())
    return os.environ.get(compiled.VARIABLE) or (compiled.COMPILED if possible else compiled.PLAIN)


def endpoint(spec: ClusterSpec, placement: Placement) -> tuple[str, int]:
    """Returns a host's place on the bus, where each machine has an address of its own."""
    return machine_ip(spec.subnet, placement.machine), PORTS[placement.component]


def proc_config(spec: ClusterSpec) -> ProcConfig:
    """Machines, addresses and ports, for the supervisor."""
    machines = {m: machine_ip(spec.subnet, m) for m in (*masters(spec), *workers(spec), *store_machines(spec).values())}
    machines[BALANCER] = machine_ip(spec.subnet, BALANCER)
    machines[CLIENT_MACHINE] = f"127.{spec.subnet}.255.1"
    # An added host, a second member on a machine, and hosts that all share one address, get any free port.
    first = {endpoint(spec, p): p for p in reversed(placements(spec)) if p.component in PORTS and IS_LINUX}
    placed = list(reversed(first.values()))
    ports = {p.name: PORTS[p.component] for p in placed}
    places = {p.name: p.machine for p in placed}
    preload = (
        *MODULES,
        *ENGINE_MODULES.get(spec.engine, ()),
        *([OWN_HOST.partition(":")[0]] if spec.added else ()),
        *(["cluster.upstream.hosts"] * bool(upstream_programs(spec))),
    )
    return ProcConfig(
        preload=preload if spec.federation is None else (*preload, FEDERATION),
        machines={machine: local_ip(ip) for machine, ip in machines.items()},
        ports=ports,
        places=places,
        subnet=spec.subnet,
        curve=spec.bus_curve,
        tracked_volumes=spec.track_volumes,
        private_network=spec.addresses.private,
        member_ranges=spec.member_ranges,
        pack=spec.pack,
        batch=bool(spec.pack) and spec.timing.has_long_leases,
    )


async def start_cluster(
    spec: ClusterSpec, where: Path, audit: dict[str, Any] | None = None, days: int = DAYS, log_level: str = "info"
) -> tuple[ProcWorld, list[Placement]]:
    """Start every process; returns before the nodes are Ready. Nothing is left running if that fails. `audit`: the new
    audit policy, {} for none, None to keep the one there is. `days`: until new certificates expire."""
    world = launch_supervisor(spec, where, log_level)
    try:
        save_spec(where, spec)
        audit_policy.save_policy(where, audit)
        make_identities(where, spec, days)
        placed = placements(spec, folders(where, world))
        with offering_the_simulator():
            await asyncio.gather(*(world.start(p.name, p.machine, p.spec) for p in placed))
    except BaseException:
        await world.close()
        down(where)
        raise
    return world, placed


def launch_supervisor(spec: ClusterSpec, where: Path, log_level: str) -> ProcWorld:
    """Start the supervisor, without hosts. The cluster's folder is removed again if that fails and it was new."""
    new = not where.exists()
    config = replace(proc_config(spec), log_level=log_level, retention=True, journal_bytes=JOURNAL_FILE_BYTES)
    prepare_for_new(where)
    try:
        world = launch(where, config, cores=_cores(replaced=spec.runs_own_code))
    except UsageError, OSError:
        if new:
            remove_tree(where)
        raise
    remember(where)
    return world


async def attach(world: RemoteWorld, where: Path, spec: ClusterSpec) -> None:
    """Makes the cluster in `where` a member of a hub's world, with the addresses that it would have alone."""
    await world.call("attach", folder=str(where), config=asdict(proc_config(spec)))


def folders(where: Path, world: RemoteWorld) -> ClusterPaths:
    return replace(worker_folders(where, world), audit=audit_policy.load_policy(where))


def worker_folders(where: Path, world: RemoteWorld) -> ClusterPaths:
    """Returns the paths without the audit policy, which only masters need."""
    containers = str(where / "containers"), str(world.layout.containers)
    return ClusterPaths(*containers, str(where / PKI), registry=str(where.parent / REGISTRY))


def member_environments(hub: Path, world: RemoteWorld) -> dict[str, RunEnvironment]:
    """Returns where each member of a running federation is. A single cluster has none."""
    return {
        name: RunEnvironment("proc", spec, worker_folders(hub.parent / name, world), spec.subnet)
        for name, spec in load_members(hub).items()
    }


def scenario_folders(where: Path, world: ProcWorld, spec: ClusterSpec, *, helm: bool = False) -> ClusterPaths:
    """The cluster of a run serves HTTPS only if helm, the pods of an add-on or Kubernetes' own programs need it."""
    if not (helm or (spec.dns and spec.federation is None) or spec.ingress or upstream_programs(spec)):
        return replace(folders(where, world), pki="")
    make_identities(where, spec)
    return folders(where, world)


async def wait_ready(connected: RunningCluster, want: list[str], limit: float = BOOT_LIMIT) -> None:
    """Returns when these nodes are Ready and can get pods. Raises UsageError, with where to look, if they are not Ready
    within `limit` seconds."""
    try:
        await wait_nodes_ready(await connected.client(), want, ready_timeout(connected.spec, limit))
        await wait_controllers(await connected.client(), connected.spec)
    except TimeoutError as error:
        logs = f"see {suggest(connected.folder, 'doctor')} and the logs in {connected.folder / 'log'}"
        raise UsageError(str(error), remedy=logs, status=1) from None


async def wait_renewed(connected: RunningCluster, nodes: list[str], stamp: float, limit: float = BOOT_LIMIT) -> None:
    """Return when the kubelets of stored nodes have renewed their Leases since `stamp`: before that, a node's condition
    Ready is from the time before `down`."""
    client = await connected.client()
    end = time.monotonic() + ready_timeout(connected.spec, limit)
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


async def _wait_booted(connected: RunningCluster, hosts: list[str], stamp: float) -> None:
    """Until the nodes are Ready, or it is certain that they will not be."""

    async def ready() -> None:
        await wait_renewed(connected, nodes(connected.spec), stamp)
        await wait_ready(connected, nodes(connected.spec))

    waiting, surveyed = asyncio.create_task(ready()), False
    try:
        while not (await asyncio.wait((waiting,), timeout=SLOW_BOOT))[0]:
            await startup.wait_started(connected, hosts)
            if not surveyed:
                surveyed = True
                found = await startup.disk_findings(connected.world.layout, connected.spec)
                startup.report(finding for finding in found if finding.level == "error")
        waiting.result()
    finally:
        waiting.cancel()
    await startup.wait_started(connected, hosts)
    for finding in await running.check_unreadable(
        connected, {"hosts": await connected.world.call("hosts")}, STATUS_TIMEOUT
    ):
        notice(f"warning: {finding}")
