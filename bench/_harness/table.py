"""The table of docs/reference/benchmarks.md: its benchmarks, the rows that it shows, and its Markdown."""

import json
import math
import os
import platform
import re
import subprocess
import sys
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from pathlib import Path

from bench.boot import LAUNCH
from bench.rows import Row, number
from cluster.base import compiled
from cluster.base.errors import UsageError

BEGIN, END = "<!-- figures -->", "<!-- end -->"
UNITS = {"/s": "per s", "1/s": "per s"}


@dataclass(frozen=True, slots=True)
class Figure:
    """One line of the table.

    `row` is the benchmark's name for it. `peer` names the system that is compared; its value is part of the same row,
    or is the row `peer_row`. The README repeats a `headline`."""

    text: str
    row: str
    peer: str = ""
    peer_row: str = ""
    headline: bool = False


@dataclass(frozen=True, slots=True)
class Part:
    """One call of `capstan bench`, with the figures that are taken from it.

    `benchmark` is needed only where the part has another name than its benchmark."""

    options: str
    figures: tuple[Figure, ...]
    benchmark: str = ""


@dataclass(frozen=True, slots=True)
class Machine:
    """What the figures were measured on. `versions` has the peers that are installed, by their names in the table."""

    description: str
    versions: Mapping[str, str]
    is_compiled: bool

    def sentences(self, peers: Collection[str]) -> str:
        """Returns the footer of a table that has figures of these peers."""
        versions = "".join(f", {name} {version}" for name, version in self.versions.items() if name in peers)
        cores = "were compiled" if self.is_compiled else "ran as plain Python"
        return f"Measured on {self.description}{versions}. The store and the simulator {cores}."


_KILL = "kill -9 of the leader to the next acknowledged write"
PARTS = {
    "boot": Part(
        "--rounds 5",
        (
            Figure("`up` until 3 masters and 3 workers are Ready", "up to all nodes Ready", headline=True),
            Figure("Memory of that cluster's 19 processes", "memory of all processes"),
            Figure("CPU of that cluster while it is idle", "idle: CPU"),
            Figure("What it writes to disk meanwhile", "idle: written"),
        ),
    ),
    "commands": Part(
        "--rounds 5",
        (
            Figure("`capstan get pods`", "get pods", "`kubectl get pods`"),
            Figure("`capstan status`", "status", "`kubectl get pods`"),
            Figure("`capstan isolate`", "isolate", "`kubectl get pods`"),
            Figure("`capstan run master-lost --world sim`", "run of a simulated scenario, with its report"),
        ),
    ),
    "links": Part("--rounds 5", (Figure("A partition is in force in all processes", "partition installed"),)),
    "store": Part(
        "--rounds 5 --seconds 1 --clients 1,64 --only puts,watch,failover,hops,etcd",
        (
            Figure("Writes to the store, 1 client", "puts, 1 client", "etcd", headline=True),
            Figure("Writes to the store, 64 clients", "puts, 64 clients", "etcd", headline=True),
            Figure("Latency of those writes, 64 clients, p99", "puts, 64 clients, p99", "etcd"),
            Figure("A write reaches 100 watchers, p99", "watch, 100 watchers, event to the last, p99", "etcd"),
            Figure("SIGKILL of the store's leader until the next write", _KILL, "etcd", f"{_KILL}, etcd"),
        ),
    ),
    "api": Part(
        "--rounds 5 --seconds 1.5 --only kubernetes,watch,large",
        (
            Figure("API: creations of pods", "pod creates", "Kubernetes"),
            Figure("API: creations of ConfigMaps", "ConfigMap creates", "Kubernetes"),
            Figure("API: the same, one at a time", "ConfigMap creates, one at a time", "Kubernetes"),
            Figure("API: GETs of a pod", "pod GETs", "Kubernetes"),
            Figure("API: list of 3,000 pods", "list of 3000 pods", "Kubernetes"),
            Figure("API, Go's client: creations of pods", "pod creates, Go", "Kubernetes"),
            Figure("API, Go's client: creations of ConfigMaps", "ConfigMap creates, Go", "Kubernetes"),
            Figure("API, Go's client: the same, one at a time", "ConfigMap creates, one at a time, Go", "Kubernetes"),
            Figure("API, Go's client: GETs of a pod", "pod GETs, Go", "Kubernetes"),
            Figure("API, HTTP/2: creations of pods", "pod creates, HTTP/2", "Kubernetes"),
            Figure("API, HTTP/2: the same in protobuf", "pod creates, protobuf", "Kubernetes"),
            Figure("API, HTTP/2: GETs of a pod", "pod GETs, HTTP/2", "Kubernetes"),
            Figure("API, HTTP/2: the same, asking for protobuf", "pod GETs, protobuf", "Kubernetes"),
            Figure("API, HTTP/2: list of 3,000 pods with gzip", "list of 3000 pods, gzip", "Kubernetes"),
            Figure("API, HTTP/2: server-side applies", "server-side applies that change", "Kubernetes"),
            Figure("API, HTTP/2: events to 100 watches", "events to 100 watches with bookmarks", "Kubernetes"),
            Figure(
                "API: CPU of the control plane for a created pod that is never scheduled",
                "pod creates, CPU each",
                "Kubernetes",
            ),
            Figure("API: a change reaches 1,000 watchers, p99", "1000 watchers, 100 changes a second: p99 to each"),
            Figure("API: memory of an idle watcher", "memory of an idle watcher"),
            Figure("API: GET while large objects are written, p99", "GET beside large writes, p99"),
        ),
    ),
    "traffic": Part(
        "--rounds 5 --seconds 0.7",
        (
            Figure("Requests from a pod to a Service", "requests, 32 connections", "nginx", headline=True),
            Figure("Those requests for each second of the relay's CPU", "requests per core of the relay", "nginx"),
            Figure("Latency that the relay adds, p50", "added latency, p50"),
        ),
    ),
    "containers": Part(
        "--rounds 5",
        (
            Figure("A container starts from an unpacked image", "start of a container", "bubblewrap"),
            Figure("100 pods of one image are ready", "100 pods of one image: all ready"),
            Figure("Disk that each of them takes", "disk for each pod"),
            Figure(
                "GETs of real Redis through its Service, 32 connections",
                "GETs of Redis through its Service, 32 connections",
                "plain loopback",
            ),
            Figure("Pod network `private`: `up` with 1 master and 3 workers", "up, private"),
            Figure("Pod network `private`: a container starts", "start of a container, private", "bubblewrap"),
            Figure("Pod network `private`: 100 pods are ready", "100 pods of one image: all ready, private"),
            Figure(
                "Pod network `private`: GETs of Redis through its Service",
                "GETs of Redis through its Service, 32 connections, private",
                "plain loopback",
            ),
        ),
    ),
    "volumes": Part(
        "--rounds 5",
        (
            Figure("pgbench on a tracked volume", "pgbench", "plain folder"),
            Figure(
                "Redis on a tracked volume, with a sync for each write",
                "SETs of Redis with appendfsync always",
                "plain folder",
            ),
            Figure("Reading a cached file from a tracked volume", "reading a cached file", "plain folder"),
            Figure("Writing 1 GB to a tracked volume", "writing 1 GB", "plain folder"),
            Figure("Overwriting 1 GB on a tracked volume", "overwriting 1 GB", "plain folder"),
            Figure("Memory of that volume's file server", "memory of the file server"),
        ),
    ),
    "dns": Part("--rounds 5 --seconds 0.7", (Figure("DNS answers for a known name", "a name asked before"),)),
    "sim": Part(
        "--rounds 5 --only default,hunt,cluster,runs,memory,longest",
        (
            Figure(
                "The default cluster in the simulator, through a failover, in plain Python",
                "default cluster through a failover, plain Python",
                headline=True,
            ),
            Figure("CPU of those 70 simulated seconds", "of it: CPU", "bbb46362"),
            Figure(
                "CPU from the start of Python until that cluster is Ready",
                "CPU from the start of Python until its nodes are Ready",
                "bbb46362",
            ),
            Figure(
                "CPU of a run of `hunt cluster`, in plain Python",
                "CPU of a run of `hunt cluster`, plain Python",
                "bbb46362",
            ),
            Figure(
                "An idle cluster in the simulator, with the profile `kubernetes`", "whole cluster, kubernetes profile"
            ),
            Figure("Simulated runs of the store under faults, on one core", "store runs, per core"),
            Figure("Memory of a simulated run of 1,000 s", "memory of a simulated run of 1,000 s"),
            Figure("Memory of a simulated run of 10,000 s", "memory of a simulated run of 10,000 s"),
        ),
    ),
    "standing": Part(
        "--rounds 3 --only standing,day",
        (
            Figure(
                "`up --world sim`: a failover with the profile `kubernetes`, at full speed and with the page open",
                "up --world sim: a failover, page open",
                "`Cluster.simulated`",
            ),
            Figure("CPU of an idle cluster of `up --world sim`", "up --world sim: CPU when idle", "processes"),
            Figure("Its memory after two minutes", "up --world sim: memory when idle", "processes"),
            Figure("Its most memory in a simulated day", "up --world sim: most memory in a day"),
            Figure(
                "Going back one minute in it, after half an hour", "up --world sim: a minute back", "two minutes on"
            ),
        ),
        benchmark="sim",
    ),
    "static": Part(
        "--rounds 3 --only static",
        (
            Figure("`ui --static`: the download, with its lessons", "ui --static: download, with its lessons"),
            Figure("Its first picture", "ui --static: until the first picture", "an empty Pyodide"),
            Figure("Its slowest lesson at full speed", "ui --static: the slowest lesson at full speed"),
            Figure("Its answer to a click meanwhile", "ui --static: a click at full speed is answered"),
            Figure("A choice on it, until it is drawn", "ui --static: a choice is drawn"),
            Figure("Undoing one of 25 choices on it", "ui --static: the undoing of one of 25 is drawn"),
        ),
        benchmark="ui",
    ),
    "check": Part(
        "--rounds 5 --only registers",
        (
            Figure(
                "Linearizability check of 100,000 operations",
                "linearizable, 100,000 operations, 500 registers, 10 clients",
            ),
        ),
    ),
    "survive": Part(
        "--rounds 5 --only sim,copies,variants,containers",
        (
            Figure("`survive` until its first line of progress", "first line of progress"),
            Figure("`survive` on three tiers, in the simulator", "three tiers in the simulator"),
            Figure("`survive` on thirty Services, in the simulator", "thirty Services in the simulator"),
            Figure(
                "The same again after one Deployment has changed, as a share of that time",
                "again after one change, of the first time",
            ),
            Figure("`survive` on thirty Services of which no two are set up alike", "thirty different Services"),
            Figure("Those again after one change, as a share of that time", "thirty different Services, again"),
            Figure(
                "`survive` on ten times the Services, as a multiple of the time for three",
                "10 times the Services, of the time for three",
            ),
            Figure("`survive` on three tiers, on real containers", "three tiers on real containers"),
            Figure(
                "`survive` on real containers, until its first result", "three tiers on real containers, first result"
            ),
        ),
    ),
    "survive-cpu": Part(
        "--rounds 1 --only cpu-3,cpu-10,cpu-30,cpu-100,cpu-containers",
        (
            Figure("CPU of `survive` on 3 differing Services", "CPU, 3 differing Services", "4ea8d34f"),
            Figure("CPU of `survive` on 10 differing Services", "CPU, 10 differing Services", "4ea8d34f"),
            Figure("CPU of `survive` on 30 differing Services", "CPU, 30 differing Services", "4ea8d34f"),
            Figure("The same for 100 Services, as a multiple of that for 30", "CPU of 100 Services, of that of 30"),
            Figure("Peak memory of `survive` on 100 Services", "peak memory, 100 differing Services"),
            Figure("CPU of `survive` on real containers", "CPU, three tiers on real containers", "4ea8d34f"),
        ),
        benchmark="survive",
    ),
    "scale": Part(
        "--rounds 5 --only 1x1000,3x1000,pods",
        (
            Figure("`up` until 1,000 workers are Ready", "up to all Ready, 1x1000", headline=True),
            Figure("Memory of that cluster", "memory, 1x1000"),
            Figure("Pods that become ready on it, 10,000 in all", "pods ready, 1x1000"),
            Figure("Its memory with those pods", "memory with pods, 1x1000"),
            Figure(
                "Pods that become ready on 1,000 workers with three masters",
                "pods ready, 3x1000, beside one master",
                "one master",
            ),
            Figure("Memory with three masters and those pods", "memory with pods, 3x1000"),
        ),
    ),
    # A round of this cluster takes ten minutes.
    "largest": Part(
        "--rounds 1 --only 1x5000,pods",
        (
            Figure("`up` until 5,000 workers are Ready", "up to all Ready, 1x5000"),
            Figure("Pods that become ready on those workers, 50,000 in all", "pods ready, 1x5000"),
            Figure("Memory with 5,000 workers and 50,000 pods", "memory with pods, 1x5000"),
        ),
        benchmark="scale",
    ),
}

Results = Mapping[str, Mapping[str, Row]]
"""The rows of each benchmark, by their names."""


def measure(name: str, options: str) -> dict[str, Row]:
    """Runs one benchmark in a process of its own, as a user would. Raises UsageError if it prints no rows."""
    command = [sys.executable, str(LAUNCH), "bench", name, *options.split(), "-o", "json"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if not done.stdout.startswith("["):
        raise UsageError(done.stderr.strip().rpartition("\n")[2], place=f"bench {name}")
    rows = (data if data["value"] is not None else data | {"value": math.nan} for data in json.loads(done.stdout))
    return {data["what"]: Row(**data) for data in rows}


def gaps(results: Results) -> list[str]:
    """A line for each figure or peer that has no value, with the reasons that its benchmark gave."""
    found = []
    for name, rows in results.items():
        reasons = "; ".join(row.detail for row in rows.values() if math.isnan(row.value))
        for figure in PARTS[name].figures:
            if not _is_measured(figure, rows):
                found.append(f"{name}: no value for {figure.row!r}. {reasons}".strip())
            elif figure.peer and _peer(figure, rows) is None:
                found.append(f"{name}: no value of {figure.peer} for {figure.row!r}. {reasons}".strip())
    return found


def render(results: Results, machine: Machine, *, headlines: bool = False) -> str:
    """The table, the machine, and the targets that were missed. With `headlines`, the README's shorter form."""
    table, missed = [["what", "Capstan", "peer in the same run", "ratio"], ["---"] * 4], []
    peers: set[str] = set()
    for name, rows in results.items():
        for figure in PARTS[name].figures:
            if not _is_measured(figure, rows) or (headlines and not figure.headline):
                continue
            row, peer = rows[figure.row], _peer(figure, rows)
            unit = UNITS.get(row.unit, row.unit)
            spread = f" ({row.spread})" if row.spread and not headlines else ""
            beside = "" if peer is None else f"{figure.peer}: {number(peer)} {unit}"
            ratio = "" if peer is None or row.ratio is None else f"{row.ratio:.2f}"
            table.append([figure.text, f"{number(row.value)} {unit}{spread}", beside, ratio])
            if peer is not None:
                peers.add(figure.peer)
            if row.holds is False:
                target = f"`{row.bar}` {unit}" if row.ratio is None else f"`{row.bar}`"
                missed.append(f"- {figure.text}: {target}")
    # A ratio is not the quotient of the two medians beside it, and only the page of benchmarks explains that.
    lines = [f"| {' | '.join(cells[:-1] if headlines else cells)} |" for cells in table]
    lines += ["", machine.sentences(peers)]
    if missed and not headlines:
        lines += ["", "These figures miss the targets in `bench/bars.toml`:", "", *missed]
    return "\n".join(lines)


def _is_measured(figure: Figure, rows: Mapping[str, Row]) -> bool:
    return figure.row in rows and not math.isnan(rows[figure.row].value)


def _peer(figure: Figure, rows: Mapping[str, Row]) -> float | None:
    if figure.peer_row:
        return rows[figure.peer_row].value if figure.peer_row in rows else None
    return rows[figure.row].peer


def describe_machine() -> Machine:
    """Looks up the hardware, the interpreter and the peers' versions."""
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    is_plain = compiled.obstacle() or os.environ.get(compiled.VARIABLE) == compiled.PLAIN
    versions = {"etcd": _version("etcd", "--version"), "nginx": _version(os.getenv("CAPSTAN_NGINX") or "nginx", "-v")}
    versions["Kubernetes"] = _version("kube-apiserver", "--version")
    description = (
        f"{len(os.sched_getaffinity(0))} cores ({model[1] if model else platform.machine()}) with "
        f"{memory:.0f} GiB of memory, on Linux with Python {platform.python_version()}"
    )
    return Machine(description, {name: version for name, version in versions.items() if version}, not is_plain)


def _version(*command: str) -> str:
    try:
        done = subprocess.run(command, capture_output=True, text=True, check=False)
    except OSError:
        return ""
    found = re.search(r"\d+\.\d+\.\d+", done.stdout + done.stderr)
    return found[0] if found else ""


def with_figures(page: str, figures: str) -> str:
    """`page` with `figures` between its two markers. Raises ValueError if it lacks one."""
    start = page.index(BEGIN) + len(BEGIN)
    return f"{page[:start]}\n\n{figures}\n\n{page[page.index(END, start) :]}"
