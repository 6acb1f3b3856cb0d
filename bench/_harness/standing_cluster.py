"""Measures a cluster of `up --world sim` in plain Python, each time beside what its bar compares it with."""

import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import chdir, contextmanager
from pathlib import Path

import psutil

import capstan
from bench import ui
from bench.processes import cpu, memory
from bench.rows import Row, against, row
from capstan.simulation.server.checkpoints import INTERVAL, KEPT
from cluster.base import compiled
from cluster.supervisor.os_process import descendants

FAILOVER_SECONDS, IDLE_SECONDS, DAY_HOURS = 420.0, 30.0, 24
WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: nginx}]}}
"""


@contextmanager
def _up(*options: str) -> Iterator[capstan.Cluster]:
    before, os.environ[compiled.VARIABLE] = os.environ.get(compiled.VARIABLE, ""), compiled.PLAIN
    try:
        with tempfile.TemporaryDirectory() as folder, chdir(folder), ui.cluster(*options):
            with capstan.Cluster.connect(ui.NAME) as cluster:
                yield cluster
    finally:
        os.environ[compiled.VARIABLE] = before


def _pids() -> list[int]:
    """Returns all processes of the cluster. Those of a simulated one have one session, but no common parent."""
    status = ui.control("status")
    if "fork_server" in status:
        return [status["fork_server"], *descendants(status["fork_server"])]
    session = os.getsid(status["pid"])
    return [pid for pid in psutil.pids() if _session_of(pid) == session]


def _session_of(pid: int) -> int:
    try:
        return 0 if psutil.Process(pid).status() == psutil.STATUS_ZOMBIE else os.getsid(pid)
    except psutil.Error, OSError:
        return 0


def _megabytes() -> float:
    return sum(memory(pid)["pss"] for pid in _pids())


def failover(cluster: capstan.Cluster) -> float:
    """Returns how many times faster than real time a worker is lost and its pod replaced."""
    cluster.apply(WEB)
    cluster.wait("deployment web is rolled out")
    with cluster.poweroff("worker-1"):
        began = time.perf_counter()
        cluster.sleep(FAILOVER_SECONDS)
        speed = FAILOVER_SECONDS / (time.perf_counter() - began)
        cluster.wait("pods app=web ready = 3", within=1)
    return speed


def _speed_with_page() -> float:
    with _up("--world", "sim", "--profile", "kubernetes") as cluster, ui.serving() as page:
        page.open()
        cluster.stop_time()
        return failover(cluster)


def _speed_in_process() -> float:
    code = f"import capstan, {__name__} as b; print(b.failover(capstan.Cluster.simulated(profile='kubernetes')))"
    environment = os.environ | {compiled.VARIABLE: compiled.PLAIN, "PYTHONPATH": str(Path(__file__).parents[2])}
    return float(subprocess.run([sys.executable, "-c", code], env=environment, capture_output=True, check=True).stdout)


def _idle(world: str) -> tuple[float, float]:
    """Returns the percent of a core, and the megabytes, at the age at which a simulated one has all its checkpoints."""
    with _up("--world", world) as cluster:
        cluster.close()
        time.sleep(KEPT * INTERVAL)
        pids = _pids()
        before = sum(map(cpu, pids))
        time.sleep(IDLE_SECONDS)
        return 100 * (sum(map(cpu, pids)) - before) / IDLE_SECONDS, _megabytes()


def _going_back(rounds: int) -> tuple[list[float], list[float]]:
    """Returns the seconds for going back a minute, and for two minutes at full speed. The rounds meet the checkpoints
    at different ages."""
    backs, forths = [], []
    with _up("--world", "sim") as cluster:
        cluster.step(1800)
        for _ in range(rounds):
            began = time.perf_counter()
            cluster.step(120)
            forths.append(time.perf_counter() - began)
            cluster.step(INTERVAL / rounds)
            began = time.perf_counter()
            cluster.go_back(60)
            backs.append(time.perf_counter() - began)
    return backs, forths


def rows(rounds: int) -> list[Row]:
    speeds, peers = zip(*[(_speed_with_page(), _speed_in_process()) for _ in range(rounds)], strict=True)
    simulated, real = zip(*[(_idle("sim"), _idle("proc")) for _ in range(rounds)], strict=True)
    (cpus, sizes), (real_cpus, real_sizes) = zip(*simulated, strict=True), zip(*real, strict=True)
    backs, forths = _going_back(rounds)
    of_processes = "the peer has real processes with simulated pods"
    return [
        against(
            "sim", "up --world sim: a failover, page open", speeds, peers, "x real time", "peer: Cluster.simulated"
        ),
        against("sim", "up --world sim: CPU when idle", cpus, real_cpus, "% of a core", of_processes),
        against("sim", "up --world sim: memory when idle", sizes, real_sizes, "MB", "with its checkpoints"),
        against("sim", "up --world sim: a minute back", backs, forths, "s", "after half an hour; peer: two minutes on"),
    ]


def day_rows() -> list[Row]:
    sizes = []
    with _up("--world", "sim") as cluster:
        cluster.apply(WEB)
        for _ in range(DAY_HOURS):
            cluster.step(3600)
            sizes.append(_megabytes())
    by_hour = ", ".join(f"{size:.0f}" for size in sizes)
    half = DAY_HOURS // 2
    return [
        row("sim", "up --world sim: most memory in a day", [max(sizes)], "MB", f"by hour: {by_hour}"),
        row("sim", "of it: the second half against the first", [max(sizes[half:]) / max(sizes[:half])], "x"),
    ]
