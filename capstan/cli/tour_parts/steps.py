"""The steps of the tour that are the same on real processes and in the simulator."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import asdict
from typing import Any

from capstan.cap.clients import CapSetup
from capstan.cap.experiment import run_cap
from capstan.checkers.failover.timeline import FailoverStep, FailoverTimeline, last_renewal
from capstan.cli import output as out
from capstan.cli.experiments.cap import ledger_table
from capstan.cli.tour_parts.report import TourReport
from capstan.cli.tour_parts.stages import Stage
from capstan.cli.tour_parts.watcher import ObjectWatcher
from capstan.connection.running_cluster import TIMEOUT
from capstan.execution.cluster_hosts import wait_nodes_ready
from capstan.manifests.apply import apply_one
from capstan.manifests.manifests import load
from capstan.python.handle import AsyncCluster
from capstan.scenario.parse_context import MANIFESTS
from cluster.api.meta import Object, deleting, name_of, parse_time, uid_of
from cluster.api.views import pod_node, pod_ready
from cluster.base.program import program
from cluster.client.client import Client
from cluster.topology import members, store_machines, workers

LABELS = {"app": "nginx"}


async def take_steps(tour: TourReport, stage: Stage) -> None:
    for step in (_deployment, _cap, _failover, _daemonset):
        await step(tour, stage)


def _clock() -> float:
    """Returns the event loop's time, which is virtual in the simulator."""
    return asyncio.get_running_loop().time()


async def _until(what: str, holds: Callable[[], Any], within: float, every: float = 0.03) -> float:
    """Wait until `holds()` is true. Returns the seconds that it took; TimeoutError names `what` did not happen."""
    start = _clock()
    while True:
        result = holds()
        if asyncio.iscoroutine(result):
            result = await result
        if result:
            return _clock() - start
        if _clock() - start > within:
            raise TimeoutError(f"{what} did not happen within {within:g} s")
        await asyncio.sleep(every)


async def _pods(client: Client, labels: str = "app=nginx", namespace: str = "default") -> list[Object]:
    items: list[Object] = (await client.list("Pod", namespace, labels=labels))["items"]
    return items


# ── 2 a Deployment behind a Service ──────────────────────────────────────────────────────────────────────────


async def _deployment(tour: TourReport, stage: Stage) -> None:
    tour.title("2 A Deployment of two nginx pods behind a Service")
    client = await stage.running.context.client()
    began = _clock()
    for obj in load([str(MANIFESTS / "deployment-nginx.yaml")]):
        tour.write_line(f"   {out.reference(obj)} {await apply_one(client, obj, 'default')}")

    async def both_ready() -> bool:
        return sum(pod_ready(p) for p in await _pods(client)) == 2

    await _until("two ready pods", both_ready, 20)
    ready = _clock() - began
    pods = await _pods(client)
    for pod in pods:
        tour.write_line(f"   {name_of(pod)} runs on {pod_node(pod)} at {pod['status']['podIP']}")
    service = await client.get("Service", "nginx", "default")
    ip, port = service["spec"]["clusterIP"], service["spec"]["ports"][0]["port"]
    tour.expect(True, f"both pods are Ready after {ready:.2f} s")
    counts = await _try_service(tour, stage, (ip, port), pods)
    successor, seconds = await _replace(client, pods[0])
    tour.data["deployment"] = {"ready_seconds": round(ready, 3), "service": f"{ip}:{port}", "answers": counts}
    tour.data["deployment"] |= {"deleted": name_of(pods[0]), "successor": successor, "seconds": round(seconds, 3)}
    tour.expect(
        bool(successor), f"{name_of(pods[0])} was deleted; {successor} is Ready in its place after {seconds:.2f} s"
    )


async def _try_service(tour: TourReport, stage: Stage, to: tuple[str, int], pods: list[Object]) -> dict[str, int]:
    """Returns how often each pod has answered. Where none can be asked, it looks at the Service's endpoints."""
    client, ask = await stage.running.context.client(), stage.ask
    counts, place = dict.fromkeys(map(name_of, pods), 0), f"{to[0]}:{to[1]}"
    if ask is None:

        async def both_listed() -> bool:
            slices = (await client.list("EndpointSlice", "default"))["items"]
            ready = [end for each in slices for end in each.get("endpoints") or () if end["conditions"]["ready"]]
            return counts.keys() <= {end.get("targetRef", {}).get("name") for end in ready}

        await _until("both pods among the endpoints", both_listed, 10)
        tour.expect(True, f"the Service at {place} has both pods as endpoints; they are simulated and answer nothing")
        return {}

    async def all_answer() -> bool:
        for _ in range(6):
            with suppress(OSError):
                if name := await ask(*to, pods):
                    counts[name] += 1
        return all(counts.values())

    await _until("an answer from each pod", all_answer, 10)
    answers = ", ".join(f"{c} from {n}" for n, c in counts.items())
    tour.expect(all(counts.values()), f"the Service at {place} answers through both pods: {answers}")
    return counts


async def _replace(client: Client, pod: Object) -> tuple[str, float]:
    """Delete the pod. Returns the name of the pod that replaces it, and after how many seconds that one was Ready."""
    before = {uid_of(p) for p in await _pods(client)}
    await client.delete("Pod", name_of(pod), "default", grace=1)
    found: list[str] = []

    async def replaced() -> bool:
        found[:] = [name_of(p) for p in await _pods(client) if uid_of(p) not in before and pod_ready(p)]
        return bool(found)

    seconds = await _until("the replacement of the pod", replaced, 20)
    return found[0], seconds


# ── 3 CAP ────────────────────────────────────────────────────────────────────────────────────────────────────


async def _cap(tour: TourReport, stage: Stage) -> None:
    tour.title("3 Partition: the machine of the store's leader is cut off from the others")
    spec, world = stage.running.spec, stage.running.context.world
    setup = CapSetup(members(spec), store_machines(spec), keepalive=spec.timing.watch_keepalive)
    report = await run_cap(world, setup)
    tour.data["cap"] = report.data()
    tour.write_line(
        "   The store plays etcd's part, and has two kinds of read.\n"
        "   A linearizable read is confirmed by a majority of the members, so it is never out of date.\n"
        "   A serializable read asks one member only, so its answer may be out of date (stale).\n"
        f"   The value v0 is written; then the links between {','.join(report.minority)} (the leader) and "
        f"{','.join(report.majority)} are cut.\n   Clients on both sides go on:"
    )
    tour.write_line("   " + ledger_table(report).replace("\n", "\n   "))
    problems = report.problems()
    tour.expect(
        not problems,
        "; ".join(problems)
        or "the majority goes on; the minority answers only the reads that ask one member, and those are stale",
    )
    tour.expect(
        report.serializable_on_minority == "v0",
        f"such a read on the minority returned {report.serializable_on_minority!r}, which was out of date",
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
    if report.linearizable == "ok":
        tour.expect(True, "the writes and the linearizable reads fit one order, as if there were only one copy")
    else:
        tour.expect(False, f"the history could not be shown to be linearizable ({report.message})")


# ── 4 failover ───────────────────────────────────────────────────────────────────────────────────────────────


async def _failover(tour: TourReport, stage: Stage) -> None:
    cluster, client = AsyncCluster(stage.running), await stage.running.context.client()
    pods = [p for p in await _pods(client) if not deleting(p)]
    node = pod_node(pods[0])
    tour.title(f"4 Failover: {node} loses its power")
    clock = FailoverTimeline(node, LABELS, "nginx")
    clock.start(pods)
    async with ObjectWatcher(client, ("Node", "Pod", "EndpointSlice")) as observer:
        observer.on_event(lambda kind, type, obj: clock.feed(kind, type, obj, stage.now()))
        await observer.synced()
        fault = await cluster.poweroff(node)
        renewed = last_renewal(await client.get("Lease", node, "kube-node-lease"))
        timing = cluster.spec.timing
        tour.write_line(
            f"   its lease was renewed {stage.now() - renewed:.2f} s ago. With the profile {cluster.spec.profile}, "
            "which shortens Kubernetes' timeouts, a node is NotReady "
            f"{timing.node_monitor_grace:g} s after the last renewal, and its pods are evicted "
            f"{timing.default_toleration:g} s later:"
        )
        limit = 3 * (timing.node_monitor_grace + timing.default_toleration)  # a new leader begins both again
        try:
            await _until("the whole failover", clock.done, limit)
        except TimeoutError:
            tour.write_line(
                f"   not seen: {', '.join(s.name for s in clock.steps(renewed, timing) if s.seconds is None)}"
            )
    steps = await _after_election(tour, client, clock.steps(renewed, timing), renewed)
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
    if clock.done():
        await _why(tour, cluster, clock.seen["running"][1], node)
    await fault.heal()
    await wait_nodes_ready(client, [node], TIMEOUT)


async def _why(tour: TourReport, cluster: AsyncCluster, pod: str, node: str) -> None:
    answer = await cluster.why(f"pod/{pod}")
    tour.write_line(f"   Each component records why it acts. `{program()} why pod/{pod}` follows those records:")
    tour.write_line("   " + str(answer).replace("\n", "\n   "))
    tour.data["failover"]["why"] = answer.data()
    passes_node = any(step.subject == f"Node/{node}" for step in answer.steps)
    tour.expect(answer.origin == "fault" and passes_node, f"the new pod's causes lead back to the loss of {node}")


async def _after_election(
    tour: TourReport, client: Client, steps: list[FailoverStep], renewed: float
) -> list[FailoverStep]:
    """Returns the steps with later predictions if the manager's Lease has moved, as it can on a busy computer."""
    lease = await client.get("Lease", "kube-controller-manager", "kube-system")
    elected = parse_time(lease["spec"]["acquireTime"]) - renewed
    if elected <= 0:
        return steps
    tour.write_line(f"   A new controller manager took over after {elected:.1f} s, and started its timers again.")
    return [step.delayed(elected) for step in steps]


# ── 5 a DaemonSet ────────────────────────────────────────────────────────────────────────────────────────────


async def _daemonset(tour: TourReport, stage: Stage) -> None:
    tour.title("5 A DaemonSet, and a worker that joins and leaves")
    cluster, client = AsyncCluster(stage.running), await stage.running.context.client()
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
        seconds = await _until("a pod on each worker", lambda: _on_each(client, workers(cluster.spec)), 20)
        tour.expect(True, f"a pod runs on each of {', '.join(workers(cluster.spec))} after {seconds:.2f} s")
        began = _clock()
        joined = await cluster.add_worker()
        ready = _clock() - began
        await _until(f"a pod on {joined}", lambda: _on_each(client, workers(cluster.spec)), 20)
        took = _clock() - began
        tour.expect(True, f"{joined} was added: it is Ready after {ready:.2f} s, and its pod runs after {took:.2f} s")
        began = _clock()
        await cluster.remove_worker(joined)
        await _until("the deletion of the pod", lambda: _none_on(client, joined), 30)
        reclaimed = _clock() - began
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


async def _on_each(client: Client, nodes: list[str]) -> bool:
    pods = await _pods(client, "app=log-agent", "kube-system")
    return sorted(pod_node(p) for p in pods if pod_ready(p)) == sorted(nodes)


async def _none_on(client: Client, node: str) -> bool:
    pods = await _pods(client, "app=log-agent", "kube-system")
    return all(pod_node(p) != node for p in pods)
