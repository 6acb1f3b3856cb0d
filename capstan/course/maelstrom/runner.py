"""One run of foreign nodes: boot, clients under faults, healing, final reads."""

import asyncio
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from capstan.checkers.datatypes.arrival import writes_for
from capstan.checkers.datatypes.final_reads import FINAL
from capstan.course.maelstrom.client import Client
from capstan.course.maelstrom.nemesis import require_true_clocks, timeline_of
from capstan.course.maelstrom.post import Post
from capstan.course.maelstrom.process import home_of, log_of
from capstan.course.maelstrom.protocol import KilledNodeError, MalformedError, NodeError, OvertimeError
from capstan.course.maelstrom.settings import Settings
from capstan.course.maelstrom.workloads import WORKLOADS, EventualWorkload, ReadBack, Workload
from capstan.course.maelstrom.world import NodeWorld
from capstan.execution.context import SIM, RunContext
from capstan.execution.recording.observer import Observer
from capstan.execution.recording.run_log import RunLog
from capstan.history.run import Meta, Run
from capstan.nemesis.actions.process import restart_stopped
from capstan.nemesis.evidence import confirm_faults
from capstan.nemesis.timeline import Timeline
from capstan.scenario.model import ClusterShape, Scenario, Step
from cluster.config.spec import ClusterSpec
from cluster.proc.process_group import tail
from cluster.proc.remove_tree import remove_tree

TRANSCRIPT = "messages.jsonl"
FINAL_ATTEMPTS = 3
_TOLERATED_SECONDS, _TOLERATED_SHARE = 0.25, 0.01
"""A run has kept real time if it fell behind by no more than the greater of the two."""


@dataclass(frozen=True, slots=True)
class NodeRun:
    """A run, with what its history does not hold.

    `messages` counts those among nodes and services, and `requests` the steps of the clients before healing. `stderr`
    has the last lines of the node that ended the run. `behind` is the number of seconds by which the machine fell
    behind real time, or 0 if it kept pace. `too_slow` says that the run was given up at its `wall_limit`. `stray`
    describes the first answer that named no request, and `blamed` names the node that ended the run. `delays`
    has the longest wait for the machine in each half second of a run in real time, sorted."""

    run: Run
    in_turns: bool
    initialized: bool
    messages: int
    stderr: tuple[str, ...]
    requests: int = 0
    behind: float = 0.0
    too_slow: bool = False
    stray: str = ""
    blamed: str = ""
    delays: tuple[float, ...] = ()
    was_killed: bool = False
    """Whether the run ended because a node was killed by something other than the run's faults."""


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
    requests, failure, too_slow, blamed = 0, None, False, ""
    world = NodeWorld(settings, folder)
    with (folder / TRANSCRIPT).open("w") as transcript, world:
        log = RunLog(world.time)
        context = RunContext(world, scenario, ClusterSpec(), SIM, settings.seed, log)
        timeline = Timeline(context, Observer(context))
        post = Post(settings.nodes, workload.fields, transcript, world.time)
        try:
            requests = world.run(_phases(world, timeline, workload, post))
        except NodeError as error:
            failure = error
        except OvertimeError:
            log.problem, too_slow = f"the run was given up after {settings.wall_limit:g} s of the machine's time", True
        behind = world.behind()
        if behind <= max(_TOLERATED_SECONDS, _TOLERATED_SHARE * world.time()):
            behind = 0.0
        if failure and behind and not isinstance(failure, MalformedError):
            log.problem = "the run ended early, which may be the result of the machine falling behind real time"
        elif failure:
            log.problem, blamed, stderr = str(failure), failure.node, tail(log_of(folder, failure.node))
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
    delays = tuple(sorted(world.delays.values()))
    facts = (post.between_servers, tuple(stderr), requests, behind, too_slow, post.stray, blamed, delays)
    return NodeRun(run, world.in_turns, world.has_initialized, *facts, isinstance(failure, KilledNodeError))


async def _phases(world: NodeWorld, timeline: Timeline, workload: Workload, post: Post) -> int:
    """Plays the run, and returns the number of steps that the clients made before healing."""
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
    asking = [
        asyncio.create_task(_ask(workload, c, count / settings.rate, end)) for c in clients[:count] if settings.rate
    ]
    await asyncio.sleep(settings.time_limit)
    log.start_phase("healing")
    if not faults.cancel():
        faults.result()
    await timeline.undo_all()
    await restart_stopped(context, nodes)
    await world.wait_ready()
    if not asking:
        return 0
    requests = sum(await asyncio.gather(*asking))
    await _settle(workload, clients[: len(nodes)], log)
    return requests


async def _settle(workload: Workload, clients: list[Client], log: RunLog) -> None:
    """Waits for recovery and makes the final reads, if the workload has any."""
    reads_back = workload if isinstance(workload, ReadBack) and workload.settings.arrival else None
    if not reads_back and not isinstance(workload, EventualWorkload):
        return
    log.start_phase("settle")
    history = log.recorder.history()
    await asyncio.sleep(workload.settings.recovery)
    for client in clients:
        client.mode = FINAL
    if reads_back:
        await asyncio.gather(*(reads_back.read_back(client, writes_for(client.name, history)) for client in clients))
    # These come last: a node's last final read says whether all of its data was read.
    if isinstance(workload, EventualWorkload):
        await asyncio.gather(*(_read_finally(workload, client) for client in clients))


async def _ask(workload: Workload, client: Client, interval: float, end: float) -> int:
    now, steps = asyncio.get_running_loop().time, 0
    due = now() + client.rng.uniform(0, interval)
    while due < end:
        await asyncio.sleep(due - now())
        await workload.step(client)
        due = max(now(), due + client.rng.uniform(0, 2 * interval))
        steps += 1
    return steps


async def _read_finally(workload: EventualWorkload, client: Client) -> None:
    for _ in range(FINAL_ATTEMPTS):
        if await workload.read(client):
            return
        await asyncio.sleep(1.0)
