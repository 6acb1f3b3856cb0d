"""How fast the simulated world is: the default cluster through a failover, a run of a hunt, an idle cluster with
Kubernetes' own times, runs of a store a second on every core, whether failing seeds repeat, and the memory of a run.

`--only` takes default, hunt, cluster, runs, compiled, large, replays, memory, standing, longest and day. The last three
take minutes to an hour, and run only if they are named; `standing` and `day` are about `up --world sim`. The first two
also measure the checkout in $CAPSTAN_PEER, if that is set."""

import asyncio
import multiprocessing
import os
import time
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass

from bench._harness import default_cluster as _default_cluster
from bench._harness import standing_cluster as _standing_cluster
from bench.rows import Options, Row, missing, row
from bench.sim_cores import play_on_both
from bench.sim_memory import peak_of
from capstan.campaign import scenario_job
from capstan.campaign.job import Task, TaskResult
from capstan.campaign.pool import WorkerPool
from capstan.campaign.worker import settle
from capstan.execution.cluster_hosts import connect_client, start_cluster_hosts, wait_nodes_ready
from capstan.execution.register import Plan, run_register
from cluster.base import compiled
from cluster.base.errors import UsageError
from cluster.config.spec import PROFILES, ClusterSpec
from cluster.proc.platform import can_fork_safely
from cluster.sim import SimWorld
from cluster.topology import workers

_PARTS = ("default", "hunt", "cluster", "runs", "compiled", "large", "replays", "memory")
_LONG_PARTS = ("standing", "longest", "day")
"""These are measured only if `--only` names them."""
VIRTUAL = 300.0
"""Seconds that the whole cluster runs after its nodes are Ready."""
WORKERS, LARGE_SECONDS = 300, 4.0
RUNS = 80
LIGHT = Plan(clients=2, seconds=3.0)
"""A smaller run, about as large as the one whose rate simloop publishes: without a bar."""
FAILING, REPLAYS = 20, 100
LONG, LONGEST = 1000, 10_000
"""Virtual seconds of the runs whose memory is measured."""
EVENTUAL = """
capstan: 1
name: not-linearizable
cluster: {profile: fast, only: store, engine: eventual}
workload: {type: register, clients: 3, rate: 6, keys: 1}
timeline:
- {partition: {shape: halves}, at: 500ms, for: 1s}
- {kill: one of members, at: 1s, for: 500ms}
duration: 2s
settle: 0s
checks: [linearizable]
"""


def whole_cluster(seed: int) -> tuple[float, float, float]:
    """(virtual seconds per real second, the same per second of CPU, messages per virtual second) of 3 masters and 3
    workers, nothing failing."""
    spec = ClusterSpec(profile="kubernetes", timing=PROFILES["kubernetes"])
    with SimWorld(seed, keep_records=False) as world:

        async def scenario() -> tuple[float, float, float]:
            await start_cluster_hosts(world, spec)
            await wait_nodes_ready(await connect_client(world, spec), workers(spec))
            began, cpu, messages = time.perf_counter(), time.process_time(), world.network.delivered
            await asyncio.sleep(VIRTUAL)
            real, used = time.perf_counter() - began, time.process_time() - cpu
            return VIRTUAL / real, VIRTUAL / used, (world.network.delivered - messages) / VIRTUAL

        return world.run(scenario())


@dataclass(frozen=True, slots=True)
class RunSize:
    """Of one run: CPU seconds, and what happened in it."""

    cpu: float
    problems: int
    acknowledged: int
    messages: int


def store_run(seed: int) -> RunSize:
    """3 members, 3 clients, 10 virtual seconds and faults; then healing, convergence and a linearizability check."""
    return _run(seed, Plan())


def light_run(seed: int) -> RunSize:
    return _run(seed, LIGHT)


def _run(seed: int, plan: Plan) -> RunSize:
    cpu = time.process_time()
    with SimWorld(seed, keep_records=False) as world:
        outcome = world.run(run_register(world, plan, seed))
        messages = world.network.delivered
    return RunSize(time.process_time() - cpu, len(outcome.problems), outcome.acknowledged, messages)


def warm(seed: int) -> None:
    """As a worker of a campaign is after its first run."""
    store_run(seed)
    settle()


def measure_runs(play: Callable[[int], RunSize], first: int, cores: int) -> tuple[float, list[RunSize]]:
    """(runs a second on so many cores, what happened in them)."""
    context = multiprocessing.get_context("fork" if can_fork_safely() else "spawn")  # a fork keeps the compiled cores
    with ProcessPoolExecutor(cores, context, initializer=warm, initargs=(first,)) as pool:
        list(pool.map(play, range(first, first + min(8 * cores, RUNS)), chunksize=4))  # every worker is there
        began = time.perf_counter()
        found = list(pool.map(play, range(first, first + RUNS), chunksize=4))
        return RUNS / (time.perf_counter() - began), found


def replays(failing: int, times: int, cores: int) -> tuple[int, int]:
    """(seeds that fail, found one after the other; those of them whose replays, in processes with hash seeds of their
    own, all have the digest of the first run)."""
    digests: dict[int, set[str]] = {}
    with WorkerPool(scenario_job.job(EVENTUAL, "not-linearizable", "."), max(2, cores)) as pool:
        seed = 0
        while len(digests) < failing and seed < 50 * failing:
            for done in _all(pool, [Task(seed + n) for n in range(failing)]):
                if done.result.outcome == "violated" and len(digests) < failing:
                    digests[done.task.seed] = {done.result.digest}
            seed += failing
        for done in _all(pool, [Task(seed) for _ in range(times) for seed in digests]):
            digests[done.task.seed].add(done.result.digest)
    return len(digests), sum(len(seen) == 1 for seen in digests.values())


def _all(pool: WorkerPool, tasks: list[Task]) -> list[TaskResult]:
    pool.put(tasks)
    done: list[TaskResult] = []
    missing = len(tasks)
    while missing:
        events = pool.take(1.0)
        missing -= len(events)
        done += [event for event in events if isinstance(event, TaskResult)]
    return done


def run(options: Options) -> list[Row]:
    parts, rounds = options.only or _PARTS, options.times(5)
    if unknown := set(parts) - {*_PARTS, *_LONG_PARTS}:
        remedy = f"some of {', '.join((*_PARTS, *_LONG_PARTS))}"
        raise UsageError(f"no part {min(unknown)!r}", place="--only", remedy=remedy)
    rows: list[Row] = []
    cores = os.cpu_count() or 1
    if "default" in parts:
        rows += _default_cluster.failover_rows(rounds)
    if "hunt" in parts:
        rows += _default_cluster.hunt_rows(rounds)
    if "standing" in parts:
        rows += _standing_cluster.rows(rounds)
    if "day" in parts:
        rows += _standing_cluster.day_rows()
    if "cluster" in parts:
        rows += _cluster_rows(rounds)
    if "runs" in parts:
        rows += _store_rows(rounds, cores)
    if "compiled" in parts:
        rows += compiled_rows(rounds)
    if "large" in parts:
        rows += large_rows(rounds)
    if "replays" in parts:
        found, same = replays(FAILING, REPLAYS, cores)
        what = f"failing seeds of {FAILING} whose {REPLAYS} replays have one digest"
        rows.append(row("sim", what, [float(same)], "seeds", f"{found} failing seeds found, engine eventual"))
    if "memory" in parts:
        rows.append(_memory_row(LONG, rounds))
    if "longest" in parts:
        rows.append(_memory_row(LONGEST, 1))
    return rows


def _memory_row(seconds: int, rounds: int) -> Row:
    peaks = [peak_of(seconds, seed) for seed in range(rounds)]
    detail = f"profile kubernetes, {peaks[0].records:,} records, {peaks[0].operations:,} operations"
    return row("sim", f"memory of a simulated run of {seconds:,} s", [peak.megabytes for peak in peaks], "MB", detail)


def compiled_rows(rounds: int) -> list[Row]:
    what = "store runs, compiled against plain"
    if why := compiled.obstacle():
        return [missing(what, f"{why}: run `make cores`")]
    pairs = list(play_on_both(range(rounds * RUNS)))
    parts = [pairs[first : first + RUNS] for first in range(0, len(pairs), RUNS)]
    ratios = [sum(plain.cpu for plain, _ in part) / sum(fast.cpu for _, fast in part) for part in parts]
    detail = f"a plain run takes {1000 * _mean([plain.cpu for plain, _ in pairs]):.0f} ms of CPU"
    different = sum(plain.digest != fast.digest for plain, fast in pairs)
    return [
        row("sim", what, ratios, "x", detail),
        row("sim", "of them with different digests", [different], "runs", f"of {len(pairs)}"),
    ]


def large_rows(rounds: int) -> list[Row]:
    what = f"CPU of a simulated cluster of {WORKERS} workers, first {LARGE_SECONDS:g} s"
    return [row("sim", what, [_large_cluster(seed) for seed in range(rounds)], "s", "profile fast")]


def _large_cluster(seed: int) -> float:
    spec = ClusterSpec(workers=WORKERS, profile="fast", timing=PROFILES["fast"])
    with SimWorld(seed, keep_records=False) as world:

        async def scenario() -> float:
            began = time.process_time()
            await start_cluster_hosts(world, spec)
            await wait_nodes_ready(await connect_client(world, spec), workers(spec))
            await asyncio.sleep(LARGE_SECONDS - world.time())
            return time.process_time() - began

        return world.run(scenario())


def _cluster_rows(rounds: int) -> list[Row]:
    ratios, per_cpu, messages = zip(*(whole_cluster(seed) for seed in range(rounds)), strict=True)
    return [
        row("sim", "whole cluster, kubernetes profile", ratios, "x real time"),
        row("sim", "of it: per second of CPU (what others on the machine take does not count)", per_cpu, "x real time"),
        row("sim", "messages of the idle cluster", messages, "per virtual s", "profile kubernetes"),
    ]


def _store_rows(rounds: int, cores: int) -> list[Row]:
    rates, found = zip(*(measure_runs(store_run, 1000 * i, cores) for i in range(rounds)), strict=True)
    light, _ = zip(*(measure_runs(light_run, 1000 * i, cores) for i in range(rounds)), strict=True)
    several = [one for part in found for one in part]
    operations, messages = _mean([t.acknowledged for t in several]), _mean([t.messages for t in several])
    size = f"{operations:.0f} operations, {messages:.0f} messages"
    cpu = [1000 * _mean([t.cpu for t in part]) for part in found]
    smaller = f"{LIGHT.clients} clients, {LIGHT.seconds:g} s: no bar"
    return [
        row("sim", "store runs, per core", [rate / cores for rate in rates], "per s", f"{size} each"),
        row("sim", "store runs, all cores", rates, "per s", f"{cores} cores"),
        row("sim", "CPU of one store run", cpu, "ms"),
        row("sim", "smaller runs, per core", [rate / cores for rate in light], "per s", smaller),
        row("sim", "problems found in them", [float(sum(t.problems for t in several))], "problems"),
    ]


def _mean(values: list[float] | list[int]) -> float:
    return sum(values) / len(values)
