"""Checks what the cluster needs of the machine: ports, programs, memory, open files and processes."""

import os
import resource
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path

from capstan.doctor.finding import Finding
from capstan.lifecycle.options.packs import count_processes
from cluster.base.errors import UsageError
from cluster.config.addresses import ETCD_CLIENT_PORT, ETCD_PEER_PORT, host_ip, machine_ip
from cluster.config.spec import ClusterSpec
from cluster.proc.platform import IS_LINUX
from cluster.proc.platform.endpoints import api_endpoint
from cluster.proc.process_table import listener, name_of
from cluster.proc.programs import find_program
from cluster.supervisor.registry import is_free
from cluster.topology import PORTS, ClusterPaths, Placement, placements, upstream_programs

PROCESS_BYTES = 12_000_000
"""The least memory that a process takes besides what it shares with the others."""
_PACKED_WORKER_BYTES = 200_000
THREADS, FILES = 3, 4
"""For each process: its threads, and the files that an apiserver has open for it."""
OWN_FILES = 64


def _hosts(spec: ClusterSpec) -> list[Placement]:
    return placements(spec, ClusterPaths(pki="pki"))


def check_ports(spec: ClusterSpec, running: Collection[str] = ()) -> Iterator[Finding]:
    """Those of the hosts that do not run. One finding for each process that is in the way."""
    wanted: dict[tuple[str, int], str] = {}
    for host in _hosts(spec):
        if host.component not in PORTS:
            continue  # an added host takes any free port on the bus
        if IS_LINUX:  # and so do all hosts where they share one address
            wanted.setdefault((machine_ip(spec.subnet, host.machine), PORTS[host.component]), host.name)
        if host.component in ("apiserver", "balancer"):
            wanted.setdefault(api_endpoint(spec.subnet, host.machine), host.name)
        if host.component == "store" and spec.runs_etcd:
            own = host_ip(spec.subnet, host.name)
            wanted |= {(own, port): host.name for port in (ETCD_CLIENT_PORT, ETCD_PEER_PORT)}
    seen = set()
    for (ip, port), name in wanted.items():
        if name not in running and not is_free(ip, port) and (pid := listener(ip, port)) not in seen:
            seen.add(pid)
            owner = f"{name_of(pid)} (pid {pid})" if pid else "another process"
            remedy = "end that process; a new cluster can take another --subnet"
            yield Finding("error", "ports", f"{ip}:{port}: the port of {name} is in use by {owner}", remedy)
            if len(seen) == 3:  # another cluster has the subnet
                return


def check_on_path(spec: ClusterSpec) -> Iterator[Finding]:
    """Yields an error for each of Kubernetes' own programs that `up` would not find."""
    for name in dict.fromkeys(upstream_programs(spec).values()):
        try:
            find_program(name)
        except UsageError as error:
            yield Finding.of("machine", error)


def check_limits(spec: ClusterSpec) -> Iterator[Finding]:
    """For a cluster that is to start. The needs are estimates, so these are warnings."""
    count = count_processes(spec, _hosts(spec)) + 2
    threads = resource.getrlimit(resource.RLIMIT_NPROC)[0] if os.getuid() else -1
    memory = count * PROCESS_BYTES + (spec.workers * _PACKED_WORKER_BYTES if spec.pack else 0)
    for what, need, have, remedy in (
        ("MB of memory", memory // 10**6, _available_memory() // 10**6, "free some"),
        ("open files", count * FILES + OWN_FILES, resource.getrlimit(resource.RLIMIT_NOFILE)[1], "raise `ulimit -Hn`"),
        ("threads", count * THREADS, threads, "raise `ulimit -u`"),
        ("threads", count * THREADS, _control_group("pids.max"), "raise pids.max of the control group"),
    ):
        if 0 <= have < need:
            text = f"{count} processes need about {need} {what}, and may have {have}"
            yield Finding("warning", "machine", text, f"{remedy}, or use fewer workers")


def _available_memory() -> int:
    """Bytes; negative if unknown."""
    import psutil

    limits = [_control_group("memory.max")]
    with suppress(OSError):
        limits.append(psutil.virtual_memory().available)
    return min((limit for limit in limits if limit >= 0), default=-1)


def _control_group(name: str) -> int:
    """A limit of this process's group (cgroup v2); negative for none."""
    try:
        group = Path("/proc/self/cgroup").read_text().rpartition("0::/")[2].strip()
        return int(Path("/sys/fs/cgroup", group, name).read_text())
    except OSError, ValueError:
        return -1
