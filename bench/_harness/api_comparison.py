"""The part `kubernetes` of `bench api`: Capstan's control plane and Kubernetes' own take the same load in turn.

Each round starts both anew, with one master, a controller manager and a scheduler. Capstan is reached through its
balancer, as its kubeconfig says.
"""

from __future__ import annotations

import json
import statistics
import subprocess
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from bench._harness import kubernetes as kubernetes_peer
from bench._harness.api_client import Client
from bench.api_load import ServerAddress
from bench.boot import NAME, launch
from bench.processes import cpu
from bench.rows import Row, against, missing
from cluster._base.addresses import API_PORT, BALANCER, machine_ip
from cluster._base.errors import UsageError
from cluster._entrances.admin import session
from cluster._entrances.admin.certificates import ADMIN, PKI

CONNECTIONS, CONFIG_MAPS, PODS, GETS, LISTS = 32, 4000, 3000, 10_000, 5
UP = ("--masters", "1", "--workers", "1", "--profile", "kubernetes", "--runtime", "simulated")
NAMESPACE = "/api/v1/namespaces/default"
QUIET_SHARE, QUIET_SECONDS, QUIET_LOOKS = 0.25, 0.2, 25
"""A side is quiet when it uses less than this share of a core for so long. After so many looks the wait ends."""


@dataclass(frozen=True, slots=True)
class Side:
    """A control plane that is running, with the name of each of its processes by pid."""

    place: ServerAddress
    processes: Mapping[int, str]

    def cpu(self) -> Counter[str]:
        """Returns the CPU milliseconds that each process has used so far."""
        return Counter({name: round(1000 * cpu(pid)) for pid, name in self.processes.items()})

    def cpu_when_quiet(self) -> Counter[str]:
        """Returns the same, once the controllers have caught up."""
        used = self.cpu()
        for _ in range(QUIET_LOOKS):
            time.sleep(QUIET_SECONDS)
            before, used = used, self.cpu()
            if (used - before).total() < 1000 * QUIET_SECONDS * QUIET_SHARE:
                break
        return used


@dataclass(frozen=True, slots=True)
class Measurement:
    """One load on one side: its figure, and the CPU microseconds for a request, of each process and of the client."""

    value: float
    unit: str
    servers: Mapping[str, float]
    client: float


Round = dict[str, Measurement]


def compare(folder: Path, rounds: int) -> list[Row]:
    """Returns the rows of the comparison. Kubernetes keeps its files below `folder`."""
    absent = kubernetes_peer.missing()
    ours: list[Round] = []
    peers: list[Round] = []
    for _ in range(rounds):
        if not absent:
            with kubernetes(folder) as side:
                peers.append(measure(side))
        with capstan() as side:
            ours.append(measure(side))
    rows = rows_of(ours, peers)
    return [*rows, missing("kube-apiserver", f"there is no peer; {absent}")] if absent else rows


@contextmanager
def capstan() -> Iterator[Side]:
    try:
        launch("up", *UP)
        where = session.folder(NAME)
        hosts = json.loads(launch("status", "-o", "json"))["hosts"]
        files = [str(where / PKI / name) for name in ("ca.crt", f"{ADMIN}.crt", f"{ADMIN}.key")]
        place = ServerAddress(machine_ip(session.load_spec(where).subnet, BALANCER), API_PORT, *files)
        yield Side(place, {host["pid"]: host["name"].removesuffix("-0") for host in hosts})
    except subprocess.CalledProcessError as error:
        raise UsageError(error.stderr.strip(), place="bench api", status=1) from None
    finally:
        with suppress(subprocess.CalledProcessError):
            launch("down", "--wipe")


@contextmanager
def kubernetes(folder: Path) -> Iterator[Side]:
    try:
        with kubernetes_peer.ControlPlane(folder, {}, {}) as plane:
            plane.start_manager_and_scheduler({}, {})
            plane.wait_for_path(f"{NAMESPACE}/serviceaccounts/default")
            place = ServerAddress(kubernetes_peer.HOST, plane.port, str(plane.certificate), token=plane.token)
            yield Side(place, {process.pid: name for name, process in plane.processes.items()})
            plane.check_processes()
    except (RuntimeError, TimeoutError) as error:
        raise UsageError(str(error), place="bench api", status=1) from None


def loads(place: ServerAddress) -> dict[str, list[bytes]]:
    """Returns the requests of each load whose rate is measured. No scheduler is responsible for the pods."""

    def create(kind: str, name: str, labels: Mapping[str, str], **rest: object) -> bytes:
        obj = {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "labels": labels}, **rest}
        return place.request("POST", f"{NAMESPACE}/{kind.lower()}s", json.dumps(obj).encode())

    spec = {"schedulerName": "none", "containers": [{"name": "main", "image": "nginx"}]}
    return {
        "ConfigMap creates": [create("ConfigMap", f"c{i}", {}, data={"k": f"{i:0256}"}) for i in range(CONFIG_MAPS)],
        "pod creates": [create("Pod", f"p{i}", {"app": "bench"}, spec=spec) for i in range(PODS)],
        "pod GETs": [place.request("GET", f"{NAMESPACE}/pods/p{i % PODS}") for i in range(GETS)],
    }


def measure(side: Side) -> Round:
    found: Round = {}
    with ExitStack() as stack:
        client = Client(side.place, CONNECTIONS, stack)
        used = side.cpu_when_quiet()

        def run(batches: Sequence[Sequence[bytes]]) -> tuple[float, dict[str, float], float]:
            """Returns the median seconds of a batch, and the CPU for a request of the servers and of the client."""
            nonlocal used
            took, own, count = [], time.process_time(), sum(map(len, batches))
            for batch in batches:
                began = time.perf_counter()
                client.send_all(batch)
                took.append(time.perf_counter() - began)
            own, before, used = time.process_time() - own, used, side.cpu_when_quiet()
            servers = {name: 1000 * spent / count for name, spent in (used - before).most_common()}
            return statistics.median(took), servers, 1e6 * own / count

        for what, requests in loads(side.place).items():
            seconds, servers, own = run([requests])
            found[what] = Measurement(len(requests) / seconds, "/s", servers, own)
        seconds, servers, own = run([[side.place.request("GET", f"{NAMESPACE}/pods")]] * LISTS)
        found[f"list of {PODS} pods"] = Measurement(1000 * seconds, "ms", servers, own)
    return found


def rows_of(ours: Sequence[Round], peers: Sequence[Round]) -> list[Row]:
    """Returns two rows for each load: its figure, and the CPU that all processes of a side spend on one request."""
    rows = []
    for what, first in ours[0].items():
        own, other = [each[what] for each in ours], [each[what] for each in peers]
        rows.append(against("api", what, [m.value for m in own], [m.value for m in other], first.unit))
        own_cpu, other_cpu = ([sum(m.servers.values()) for m in side] for side in (own, other))
        detail = "; peer: ".join(_shares(side) for side in (own, other) if side)
        # A load that is shorter than a tick of the kernel's accounting has no CPU, and so no ratio.
        rows.append(against("api", f"{what}, CPU each", own_cpu, other_cpu if all(other_cpu) else (), "us", detail))
    return rows


def _shares(rounds: Sequence[Measurement]) -> str:
    """Returns the medians of the processes that use more than a hundredth of the CPU, and that of the client."""
    shares = {name: statistics.median(each.servers.get(name, 0) for each in rounds) for name in rounds[0].servers}
    named = [f"{name} {share:,.0f}" for name, share in shares.items() if share > sum(shares.values()) / 100]
    return ", ".join([*named, f"and the client {statistics.median(each.client for each in rounds):,.0f}"])
