"""One run of foreign nodes: boot, clients under faults, healing, final reads."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from cluster.checkers.datatypes.final_reads import FINAL
from cluster.config import ClusterSpec
from cluster.experiments.context import SIM, RunContext
from cluster.experiments.evidence import confirm_faults
from cluster.experiments.nemesis.process import restart_stopped
from cluster.experiments.observer import Observer
from cluster.experiments.run_log import RunLog
from cluster.experiments.timeline import Timeline
from cluster.history.run import Meta, Run
from cluster.maelstrom.client import Client
from cluster.maelstrom.nemesis import require_true_clocks, timeline_of
from cluster.maelstrom.post import Post
from cluster.maelstrom.process import home_of, log_of
from cluster.maelstrom.protocol import NodeError
from cluster.maelstrom.settings import Settings
from cluster.maelstrom.workloads import WORKLOADS, EventualWorkload, Workload
from cluster.maelstrom.world import NodeWorld
from cluster.scenario.model import ClusterShape, Scenario, Step
from cluster.world.proc._remove_tree import remove_tree
from cluster.world.proc.process_group import tail

TRANSCRIPT = "messages.jsonl"
FINAL_ATTEMPTS = 3


@dataclass(frozen=True, slots=True)
class NodeRun:
    """`messages`: among nodes and services. `stderr`: the last lines of the node that ended the run."""

    run: Run
    in_turns: bool
    initialized: bool
    messages: int
    stderr: tuple[str, ...]


def play(settings: Settings, folder: Path, replay: str = "") -> NodeRun:
    """No process is left when it returns or raises."""
    folder, began = folder.absolute(), datetime.now(UTC).isoformat(timespec="seconds")
    workload, name = WORKLOADS[settings.workload](settings), settings.workload
    entries = (Step("", "parallel", steps=timeline_of(settings)),)
    scenario = Scenario(name, name, name, shape=ClusterShape(only="store"), timeline=entries, seconds=0.0)
    for node in settings.nodes:
        remove_tree(home_of(folder, node))
        log_of(folder, node).unlink(missing_ok=True)
    stderr: list[str] = []
    world = NodeWorld(settings, folder)
    with (folder / TRANSCRIPT).open("w") as transcript, world:
        log = RunLog(world.time)
        context = RunContext(world, scenario, ClusterSpec(), SIM, settings.seed, log)
        timeline = Timeline(context, Observer(context))
        post = Post(settings.nodes, workload.fields, transcript, world.time)
        try:
            world.run(_phases(world, timeline, workload, post))
        except NodeError as error:
            log.problem, stderr = str(error), tail(log_of(folder, error.node))
        log.start_phase("")
        records = tuple(world.network.records)
        strikes = confirm_faults(log.faults, timeline.results, world.network.rules.counts(), records)
        meta = Meta(
            scenario=name,
            title=f"{name} on {', '.join(settings.nodes)}",
            world="sim" if world.in_turns else "proc",
            seed=settings.seed,
            engine=Path(settings.argv[0]).name,
            seconds=world.time(),
            began=began,
            replay=replay,
            digest=post.digest.hexdigest() if world.in_turns else "",
            machines={host.name: host.machine.name for host in world.network.hosts.values()},
            phases=log.phases,
            complete=not log.problem,
            problem=log.problem,
        )
        run = Run(meta, "", log.recorder.history(), tuple(strikes), tuple(log.timeline_events), records)
    return NodeRun(run, world.in_turns, world.has_initialized, post.between_servers, tuple(stderr))


async def _phases(world: NodeWorld, timeline: Timeline, workload: Workload, post: Post) -> None:
    settings, context, log = workload.settings, timeline.context, timeline.context.log
    nodes, count = settings.nodes, settings.concurrency or len(settings.nodes)
    timeout = max(workload.timeout, 10 * settings.latency)
    clients = [
        Client(await world.join(f"c{i + 1}", "clients"), nodes[i % len(nodes)], post, log.recorder, timeout)
        for i in range(max(count, len(nodes)))
    ]
    log.start_phase("boot")
    await world.boot(post, workload.setup())
    if not world.in_turns:
        require_true_clocks(context.scenario.timeline)
    log.start_phase("timeline")
    end = context.deadline = world.time() + settings.time_limit
    faults = asyncio.create_task(timeline.run())
    asking = asyncio.gather(*(_ask(workload, client, count / settings.rate, end) for client in clients[:count]))
    await asyncio.sleep(settings.time_limit)
    log.start_phase("healing")
    if not faults.cancel():
        faults.result()
    await timeline.undo_all()
    await restart_stopped(context, nodes)
    await world.wait_ready()
    await asking
    if isinstance(workload, EventualWorkload):
        log.start_phase("settle")
        await asyncio.sleep(settings.recovery)
        await asyncio.gather(*(_read_finally(workload, client) for client in clients[: len(nodes)]))


async def _ask(workload: Workload, client: Client, interval: float, end: float) -> None:
    now = asyncio.get_running_loop().time
    due = now() + client.rng.uniform(0, interval)
    while due < end:
        await asyncio.sleep(due - now())
        await workload.step(client)
        due = max(now(), due + client.rng.uniform(0, 2 * interval))


async def _read_finally(workload: EventualWorkload, client: Client) -> None:
    client.mode = FINAL
    for _ in range(FINAL_ATTEMPTS):
        if await workload.read(client):
            return
        await asyncio.sleep(1.0)
