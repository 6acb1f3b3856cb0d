"""`tour`: a cluster from start to stop, with a Deployment, a partition, a failover and a DaemonSet on the way.

Each part does something, measures it, and compares the result with what was expected. Exit status 0 only if every
expectation held.
"""

from __future__ import annotations

import asyncio
import os
import time
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from types import TracebackType
from typing import Any

import click

from cluster._base.config import ClusterSpec, Timing
from cluster._base.errors import StatusError, UsageError
from cluster._entrances.admin import boot
from cluster._entrances.admin.boot import endpoint, wait_ready
from cluster._entrances.admin.handle import AsyncCluster
from cluster._entrances.admin.objects.apply import apply_one
from cluster._entrances.admin.objects.manifests import load
from cluster._entrances.admin.running_cluster import opened
from cluster._entrances.admin.session import STATE, Session, suggest
from cluster._entrances.cli import output as out
from cluster._entrances.cli.cap import ledger_table
from cluster._experiments.checkers.failover_timeline import FailoverTimeline, last_renewal
from cluster._experiments.execution.cap.experiment import CapSetup, run_cap
from cluster._experiments.scenario.parse_context import MANIFESTS
from cluster._kubernetes.api.meta import Object, deleting, name_of, uid_of
from cluster._kubernetes.api.views import pod_node, pod_ready
from cluster._kubernetes.client.client import Client
from cluster._kubernetes.client.informer import InformerSet
from cluster._kubernetes.topology import ClusterPaths, Placement, members, placements, workers
from cluster._world.proc.launch import down
from cluster._world.proc.supervisor.registry import is_free
from cluster._world.proc.world import ProcWorld

Listener = Callable[[str, str, Object], None]


class ObjectWatcher:
    """async with ObjectWatcher(client, ("Pod", "Node")) as watcher: watcher.on_event(f); await watcher.synced()

    f(kind, type, object) is called for ADDED, MODIFIED and DELETED; objects that exist at the start come as ADDED. The
    watch goes on at another apiserver when its own fails."""

    def __init__(self, client: Client, kinds: Sequence[str]) -> None:
        self._informers = InformerSet(client, Timing())
        self._listeners: list[Listener] = []
        self._task: asyncio.Task[None] | None = None
        for kind in kinds:
            self._informers.add(kind).on_change(self._forward(kind))

    def _forward(self, kind: str) -> Callable[[Object | None, Object | None], None]:
        def on_change(old: Object | None, new: Object | None) -> None:
            type = "DELETED" if new is None else "ADDED" if old is None else "MODIFIED"
            obj = new if new is not None else old
            if obj is not None:
                for listener in self._listeners:
                    listener(kind, type, obj)

        return on_change

    def on_event(self, listener: Listener) -> None:
        self._listeners.append(listener)

    async def synced(self) -> None:
        await self._informers.wait_synced()

    async def __aenter__(self) -> ObjectWatcher:
        self._task = asyncio.ensure_future(self._informers.run())
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        if self._task is not None:
            self._task.cancel()
            await asyncio.gather(self._task, return_exceptions=True)


@dataclass(slots=True)
class TourReport:
    """What was printed, measured and expected so far."""

    quiet: bool
    began: float = field(default_factory=time.monotonic)
    data: dict[str, Any] = field(default_factory=dict)
    expectations: list[dict[str, Any]] = field(default_factory=list)

    def title(self, text: str) -> None:
        self.write_line(f"\n── {text} ──" if self.expectations else f"── {text} ──")

    def write_line(self, text: str) -> None:
        if not self.quiet:
            print(text, flush=True)

    def expect(self, holds: bool, text: str) -> None:
        self.expectations.append({"holds": bool(holds), "expectation": text})
        self.write_line(f"   {'ok    ' if holds else 'FAILED'}  {text}")

    @property
    def failed(self) -> list[str]:
        return [e["expectation"] for e in self.expectations if not e["holds"]]


NAME = "tour"
LABELS = {"app": "nginx"}


@click.command("tour")
@out.as_json
@click.option("--json", "as_json", is_flag=True, hidden=True)
@click.option("--keep", is_flag=True, help="Leave the cluster `tour` up at the end, to look around.")
def tour_command(output: str, as_json: bool, keep: bool) -> int:
    """Start a cluster, use it, break it, and stop it, with an explanation of each step.

    It takes about a minute: a Deployment behind a Service, a partition of the store, the failover of a worker, a
    DaemonSet. Exit status 0 if everything went as expected."""
    return asyncio.run(_tour(TourReport(quiet=as_json or output == "json"), keep))


async def _tour(tour: TourReport, keep: bool) -> int:
    where = Path.cwd() / STATE / NAME
    if where.exists():
        down(where, wipe=True)
    plan = boot.plan(where, {})
    spec = plan.spec
    placed: list[Placement] = []
    try:
        try:
            placed = await _up(tour, plan, where)
            async with opened(NAME) as running:
                cluster, session = AsyncCluster(running), running.session
                await _deployment(tour, session)
                await _cap(tour, session)
                await _failover(tour, cluster, session)
                await _daemonset(tour, cluster, session)
        except (StatusError, UsageError, AssertionError, TimeoutError) as error:
            tour.expect(False, f"the tour comes to its end: {type(error).__name__}: {error}")
    finally:
        if not keep:
            await _down(tour, spec, where, placed)
            if not tour.failed and where.exists():
                down(where, wipe=True)
    seconds = time.monotonic() - tour.began
    tour.data |= {"seconds": round(seconds, 1), "expectations": tour.expectations, "failed": tour.failed}
    if tour.quiet:
        print(out.to_json(tour.data))
    held = len(tour.expectations) - len(tour.failed)
    tour.write_line(f"\n{held} of {len(tour.expectations)} expectations held, in {seconds:.0f} s.")
    for text in tour.failed:
        tour.write_line(f"FAILED: {text}")
    if tour.failed and (where / "log").exists():
        tour.write_line(f"The cluster's logs stay in {where / 'log'} until the next tour.")
    if keep:
        tour.write_line(
            f"The cluster is still up: {suggest(where, 'get pods')}; to stop it: {suggest(where, 'down --wipe')}."
        )
    return 1 if tour.failed else 0


# ── 1 start ─────────────────────────────────────────────────────────────────────────────────────────────────────


async def _up(tour: TourReport, plan: boot.Boot, where: Path) -> list[Placement]:
    spec, placed = plan.spec, placements(plan.spec, ClusterPaths(pki="pki"))
    tour.title(f"1 Start a cluster of {spec.masters} masters and {spec.workers} workers")
    began = time.monotonic()
    seconds = (await boot.up(where, plan)).ready - began
    async with Session(NAME) as session:
        hosts = list((await session.world.status())["hosts"].values())
    by_machine: dict[str, list[str]] = {}
    for host in hosts:
        by_machine.setdefault(host["machine"], []).append(f"{host['name']} {host['pid']}")
    for machine, names in by_machine.items():
        tour.write_line(f"   {machine}: {', '.join(names)}")
    alive = [h for h in hosts if _alive(h["pid"])]
    tour.data["up"] = {"ready_seconds": round(seconds, 3), "pids": {h["name"]: h["pid"] for h in hosts}}
    tour.expect(
        len({h["pid"] for h in alive}) == len(placed) == 19,
        f"{len(alive)} components run, each in a process of its own",
    )
    tour.expect(True, f"all nodes are Ready {seconds:.2f} s after the start")
    return placed


def _alive(pid: int | None) -> bool:
    try:
        os.kill(pid or -1, 0)
    except (ProcessLookupError, PermissionError, OverflowError):
        return False
    return bool(pid)


# ── 2 a Deployment behind a Service ──────────────────────────────────────────────────────────────────────────


async def _until(what: str, holds: Callable[[], Any], within: float, every: float = 0.03) -> float:
    """Wait until `holds()` is true. Returns the seconds that it took; TimeoutError names `what` did not happen."""
    start = time.monotonic()
    while True:
        result = holds()
        if asyncio.iscoroutine(result):
            result = await result
        if result:
            return time.monotonic() - start
        if time.monotonic() - start > within:
            raise TimeoutError(f"{what} did not happen within {within:g} s")
        await asyncio.sleep(every)


async def _pods(session: Session, labels: str = "app=nginx", namespace: str = "default") -> list[Object]:
    client = await session.client()
    items: list[Object] = (await client.list("Pod", namespace, labels=labels))["items"]
    return items


async def fetch(ip: str, port: int, timeout: float = 2.0) -> str:
    """The response of one HTTP GET over a new TCP connection. OSError or TimeoutError if there is none."""
    async with asyncio.timeout(timeout):
        reader, writer = await asyncio.open_connection(ip, port)
        try:
            writer.write(f"GET / HTTP/1.1\r\nHost: {ip}\r\nConnection: close\r\n\r\n".encode())
            data = await reader.read()
        finally:
            writer.close()
    return data.decode(errors="replace")


async def _answering(ip: str, port: int, names: list[str], tries: int) -> dict[str, int]:
    """The number of connections, out of `tries`, that each pod answered."""
    counts = dict.fromkeys(names, 0)
    for _ in range(tries):
        try:
            text = await fetch(ip, port)
        except (OSError, TimeoutError):
            continue
        for name in names:
            counts[name] += name in text
    return counts


async def _deployment(tour: TourReport, session: Session) -> None:
    tour.title("2 A Deployment of two nginx pods behind a Service")
    client = await session.client()
    began = time.monotonic()
    for obj in load([str(MANIFESTS / "deployment-nginx.yaml")]):
        tour.write_line(f"   {out.reference(obj)} {await apply_one(client, obj, 'default')}")

    async def both_ready() -> bool:
        return sum(pod_ready(p) for p in await _pods(session)) == 2

    await _until("two ready pods", both_ready, 20)
    ready = time.monotonic() - began
    pods = await _pods(session)
    for pod in pods:
        tour.write_line(f"   {name_of(pod)} runs on {pod_node(pod)} at {pod['status']['podIP']}")
    service = await client.get("Service", "nginx", "default")
    ip, port = service["spec"]["clusterIP"], service["spec"]["ports"][0]["port"]
    counts: dict[str, int] = {}

    async def all_answer() -> bool:
        for name, count in (await _answering(ip, port, [name_of(p) for p in pods], 6)).items():
            counts[name] = counts.get(name, 0) + count
        return all(counts.values())

    await _until("an answer from each pod", all_answer, 10)
    tour.expect(True, f"both pods are Ready after {ready:.2f} s")
    answers = ", ".join(f"{c} from {n}" for n, c in counts.items())
    tour.expect(all(counts.values()), f"the Service at {ip}:{port} answers through both pods: {answers}")
    successor, seconds = await _replace(session, pods[0])
    tour.data["deployment"] = {"ready_seconds": round(ready, 3), "service": f"{ip}:{port}", "answers": counts}
    tour.data["deployment"] |= {"deleted": name_of(pods[0]), "successor": successor, "seconds": round(seconds, 3)}
    tour.expect(
        bool(successor), f"{name_of(pods[0])} was deleted; {successor} is Ready in its place after {seconds:.2f} s"
    )


async def _replace(session: Session, pod: Object) -> tuple[str, float]:
    """Delete the pod. Returns the name of the pod that replaces it, and after how many seconds that one was Ready."""
    before = {uid_of(p) for p in await _pods(session)}
    await (await session.client()).delete("Pod", name_of(pod), "default", grace=1)
    found: list[str] = []

    async def replaced() -> bool:
        found[:] = [name_of(p) for p in await _pods(session) if uid_of(p) not in before and pod_ready(p)]
        return bool(found)

    seconds = await _until("the replacement of the pod", replaced, 20)
    return found[0], seconds


# ── 3 CAP ────────────────────────────────────────────────────────────────────────────────────────────────────


async def _cap(tour: TourReport, session: Session) -> None:
    tour.title("3 Partition: the machine of the store's leader is cut off from the others")
    names = members(session.spec)
    hosts = {h["name"]: h["machine"] for h in (await session.world.status())["hosts"].values()}
    setup = CapSetup(names, {m: hosts[m] for m in names}, keepalive=session.spec.timing.watch_keepalive)
    report = await run_cap(session.world, setup)
    tour.data["cap"] = report.data()
    tour.write_line(
        f"   v0 is written; then the links between {','.join(report.minority)} (the leader) and "
        f"{','.join(report.majority)} are cut. Clients on both sides go on:"
    )
    tour.write_line("   " + ledger_table(report).replace("\n", "\n   "))
    problems = report.problems()
    tour.expect(
        not problems,
        "; ".join(problems)
        or "the majority goes on; the minority refuses all but serializable reads, and those are stale",
    )
    tour.expect(
        report.serializable_on_minority == "v0",
        f"a serializable read on the minority returned {report.serializable_on_minority!r}, which was out of date",
    )
    if report.new_leader_seconds is not None and report.first_write_seconds is not None:
        tour.write_line(
            f"   {report.new_leader} was elected leader {report.new_leader_seconds:.2f} s after the cut; "
            f"the first write was acknowledged after {report.first_write_seconds:.2f} s"
        )
    digests = ", ".join(sorted(set(report.replicas.values())))
    tour.expect(
        report.heal_seconds is not None,
        f"{report.heal_seconds or 0:.2f} s after the heal all {len(report.replicas)} replicas were equal: {digests}",
    )
    tour.expect(
        report.linearizable == "ok", f"the history of {len(report.history)} operations is checked: {report.message}"
    )


# ── 4 failover ───────────────────────────────────────────────────────────────────────────────────────────────


async def _failover(tour: TourReport, cluster: AsyncCluster, session: Session) -> None:
    client = await session.client()
    pods = [p for p in await _pods(session) if not deleting(p)]
    node = pod_node(pods[0])
    tour.title(f"4 Failover: {node} loses its power")
    clock = FailoverTimeline(node, LABELS, "nginx")
    clock.start(pods)
    async with ObjectWatcher(client, ("Node", "Pod", "EndpointSlice")) as observer:
        observer.on_event(lambda kind, type, obj: clock.feed(kind, type, obj, time.time()))
        await observer.synced()
        fault = await cluster.poweroff(node)
        renewed = last_renewal(await client.get("Lease", node, "kube-node-lease"))
        timing = session.spec.timing
        tour.write_line(
            f"   its lease was renewed {time.time() - renewed:.2f} s ago. With this timing profile a node is NotReady "
            f"{timing.node_monitor_grace:g} s after the last renewal, and its pods are evicted "
            f"{timing.default_toleration:g} s later:"
        )
        limit = timing.node_monitor_grace + timing.default_toleration + 15
        try:
            await _until("the whole failover", clock.done, limit)
        except TimeoutError:
            tour.write_line(
                f"   not seen: {', '.join(s.name for s in clock.steps(renewed, timing) if s.seconds is None)}"
            )
    steps = clock.steps(renewed, timing)
    rows = [
        [
            s.name,
            "-" if s.seconds is None else f"{s.seconds:.2f} s",
            f"{s.predicted[0]:.1f} to {s.predicted[1]:.1f} s",
            s.what,
        ]
        for s in steps
    ]
    table = out.render_table(["STEP", "SINCE LAST RENEWAL", "PREDICTED", "WHAT"], rows)
    tour.write_line("   " + table.replace("\n", "\n   "))
    tour.data["failover"] = {
        "node": node,
        "victims": list(clock.victims.values()),
        "steps": [asdict(s) for s in steps],
    }
    tour.expect(clock.done(), "every step of the failover was seen")
    early = [
        s.name for s in steps if s.seconds is not None and not s.predicted[0] - 0.25 <= s.seconds <= s.predicted[1]
    ]
    tour.expect(
        not early,
        f"each step came when the timing profile predicts it{', but not ' + ', '.join(early) if early else ''}",
    )
    await fault.heal()
    await wait_ready(session, [node])


# ── 5 a DaemonSet ────────────────────────────────────────────────────────────────────────────────────────────


async def _daemonset(tour: TourReport, cluster: AsyncCluster, session: Session) -> None:
    tour.title("5 A DaemonSet, and a worker that joins and leaves")
    client = await session.client()
    most: dict[str, int] = {}
    live: dict[str, tuple[str, bool]] = {}

    def count(kind: str, type: str, obj: Object) -> None:
        if obj["metadata"].get("labels", {}).get("app") != "log-agent":
            return
        live[uid_of(obj)] = (pod_node(obj), type != "DELETED" and not deleting(obj))
        for node, counts in live.values():
            if node and counts:
                most[node] = max(most.get(node, 0), sum(n == node and c for n, c in live.values()))

    async with ObjectWatcher(client, ("Pod",)) as observer:
        observer.on_event(count)
        await observer.synced()
        for obj in load([str(MANIFESTS / "daemonset-log-agent.yaml")]):
            tour.write_line(f"   {out.reference(obj)} {await apply_one(client, obj, 'default')}")
        seconds = await _until("a pod on each worker", lambda: _on_each(session, workers(session.spec)), 20)
        tour.expect(True, f"a pod runs on each of {', '.join(workers(session.spec))} after {seconds:.2f} s")
        began = time.monotonic()
        joined = await cluster.add_worker()
        ready = time.monotonic() - began
        await _until(f"a pod on {joined}", lambda: _on_each(session, workers(cluster.spec)), 20)
        took = time.monotonic() - began
        tour.expect(True, f"{joined} was added: it is Ready after {ready:.2f} s, and its pod runs after {took:.2f} s")
        began = time.monotonic()
        await cluster.remove_worker(joined)
        await _until("the deletion of the pod", lambda: _none_on(session, joined), 30)
        reclaimed = time.monotonic() - began
        tour.expect(True, f"{joined} was removed; its pod is deleted after {reclaimed:.2f} s")
    twice = [node for node, count_ in most.items() if count_ > 1]
    tour.expect(
        bool(most) and not twice, f"no node ever had two of its pods ({len(live)} pods on {len(most)} nodes seen)"
    )
    tour.data["daemonset"] = {
        "joined": joined,
        "ready_seconds": ready,
        "pod_seconds": took,
        "reclaimed_seconds": reclaimed,
    }
    tour.data["daemonset"]["most_per_node"] = most


async def _on_each(session: Session, nodes: list[str]) -> bool:
    pods = await _pods(session, "app=log-agent", "kube-system")
    return sorted(pod_node(p) for p in pods if pod_ready(p)) == sorted(nodes)


async def _none_on(session: Session, node: str) -> bool:
    pods = await _pods(session, "app=log-agent", "kube-system")
    return all(pod_node(p) != node for p in pods)


# ── 6 stop ───────────────────────────────────────────────────────────────────────────────────────────────────


async def _down(tour: TourReport, spec: ClusterSpec, where: Path, placed: list[Placement]) -> None:
    if not (where / "cluster.json").exists():
        return
    tour.title("6 Stop the cluster")
    pids = list(tour.data.get("up", {}).get("pids", {}).values())
    if ProcWorld(where).layout.is_up():
        down(where)
    left = [pid for pid in pids if _alive(pid)]
    taken = [f"{ip}:{port}" for ip, port in (endpoint(spec, p) for p in placed) if not is_free(ip, port)]
    sockets = [p.name for p in (where / "run").glob("*.sock")] if (where / "run").exists() else []
    tour.data["down"] = {"ended": len(pids) - len(left), "left": left, "ports": taken, "sockets": sockets}
    tour.expect(not left, f"{len(pids) - len(left)} processes ended, {len(left)} are left")
    tour.expect(
        not taken and not sockets,
        f"all {len(placed)} ports are free again{', but not ' + str(taken + sockets) if taken + sockets else ''}",
    )
