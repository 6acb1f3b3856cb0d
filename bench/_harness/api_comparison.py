"""The part `kubernetes` of `bench api`: Capstan's control plane and Kubernetes' own take the same load in turn.

Each round starts both anew for each client, with one master, a controller manager and a scheduler. Capstan is reached
through its balancer, as its kubeconfig says.
"""

import json
import statistics
import subprocess
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from bench._harness import api_loads, go_client
from bench._harness import kubernetes as kubernetes_peer
from bench._harness.api_client import Client
from bench._harness.api_loads import NAMESPACE
from bench.api_load import ServerAddress
from bench.boot import NAME, launch
from bench.processes import cpu
from bench.rows import Row, against, missing
from capstan.connection import cluster_folder
from capstan.lifecycle.certificates import ADMIN, PKI
from cluster.base.errors import UsageError
from cluster.config.addresses import API_PORT, BALANCER, machine_ip

LIGHT, GO, COMPONENT = CLIENTS = ("light", "go", "component")
"""The clients: one that costs as little as possible, Go's with HTTP/1.1, and Go's as Kubernetes' programs set it up."""
UP = ("--masters", "1", "--workers", "1", "--profile", "kubernetes", "--runtime", "simulated")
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
    answers: str = ""


Round = dict[str, Measurement]


def compare(folder: Path, rounds: int, clients: Sequence[str] = CLIENTS) -> list[Row]:
    """Returns the rows of the comparison. Kubernetes and the Go client keep their files below `folder`."""
    absent, no_go = kubernetes_peer.missing(), go_client.missing() if set(clients) != {LIGHT} else ""
    ours: list[Round] = [{} for _ in range(rounds)]
    peers: list[Round] = [] if absent else [{} for _ in range(rounds)]
    for number in range(rounds):
        for client in (each for each in clients if each == LIGHT or not no_go):
            if not absent:
                with kubernetes(folder) as side:
                    peers[number] |= measure(side, client, folder)
            with capstan() as side:
                ours[number] |= measure(side, client, folder)
    gaps = [missing("kube-apiserver", f"there is no peer; {absent}")] if absent else []
    return [*rows_of(ours, peers), *gaps, *([missing("Go's client", no_go)] if no_go else ())]


@contextmanager
def capstan() -> Iterator[Side]:
    try:
        launch("up", *UP)
        where = cluster_folder.folder(NAME)
        hosts = json.loads(launch("status", "-o", "json"))["hosts"]
        files = [str(where / PKI / name) for name in ("ca.crt", f"{ADMIN}.crt", f"{ADMIN}.key")]
        place = ServerAddress(machine_ip(cluster_folder.load_spec(where).subnet, BALANCER), API_PORT, *files)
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


def measure(side: Side, client: str, folder: Path) -> Round:
    found: Round = {}
    loads = api_loads.component_loads() if client == COMPONENT else api_loads.plain_loads(", Go" * (client == GO))
    with ExitStack() as stack:
        sender: Client | go_client.GoClient
        if client == LIGHT:
            sender = Client(side.place, api_loads.CALLERS, stack)
        else:
            program = go_client.build(folder)
            sender = go_client.GoClient(program, side.place, api_loads.CALLERS, stack, http2=client == COMPONENT)
        used = side.cpu_when_quiet()
        for what, batches in loads.items():
            timings, count = [sender.send(batch) for batch in batches], sum(batch.count for batch in batches)
            before, used = used, side.cpu_when_quiet()
            servers = {name: 1000 * spent / count for name, spent in (used - before).most_common()}
            seconds, own = statistics.median(each.seconds for each in timings), sum(each.cpu for each in timings)
            value, unit = (count / seconds, "/s") if len(batches) == 1 else (1000 * seconds, "ms")
            found[what] = Measurement(value, unit, servers, 1e6 * own / count, timings[-1].answers)
    return found


def rows_of(ours: Sequence[Round], peers: Sequence[Round]) -> list[Row]:
    """Returns two rows for each load: its figure, and the CPU that all processes of a side spend on one request."""
    rows = []
    for what, first in ours[0].items():
        own, other = [each[what] for each in ours], [each[what] for each in peers]
        answers = "; peer: ".join(side[0].answers for side in (own, other) if side and side[0].answers)
        rows.append(against("api", what, [m.value for m in own], [m.value for m in other], first.unit, answers))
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
