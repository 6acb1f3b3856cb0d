"""`capstan run FILE --seeds ... [--shrink]`: a campaign from the command line's words to its exit status.

Exit status: 0 all hold, 1 one is violated or does not repeat, 2 unknown, 130 Ctrl-C.
"""

from __future__ import annotations

import json
import os
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from cluster._base.errors import UsageError
from cluster._experiments.campaign import artifacts, scenario_job
from cluster._experiments.campaign.campaign import Campaign
from cluster._experiments.campaign.job import Job
from cluster._experiments.campaign.pool import Executor, WorkerPool
from cluster._experiments.campaign.progress import ProgressPrinter
from cluster._experiments.campaign.result import Result
from cluster._experiments.campaign.seeds import SHARE, parse, sample
from cluster._experiments.campaign.shrink import FailingCase, Shrinker, ShrinkResult
from cluster._experiments.campaign.statistics import CampaignStatistics
from cluster._experiments.execution.cluster_setup import check_supported
from cluster._experiments.hunt.realizing import for_seed, validate
from cluster._experiments.scenario import files
from cluster._experiments.scenario.model import Scenario
from cluster._world.sim.schedule import parse_schedule

INTERRUPTED = 130


@dataclass(frozen=True, slots=True)
class CampaignOptions:
    """What was asked for. `file`: as it was named. `jobs`: worker processes. `on`: a Dask scheduler, "" for this
    machine. `write_failures`: folder for the runs that fail, "" for none; `out`: folder for the smallest one."""

    file: str
    seeds: range
    jobs: int
    schedule: str = ""
    on: str = ""
    keep: str = ""
    out: str = ""
    shrink: bool = False
    as_json: bool = False
    twice: float = SHARE
    more: tuple[str | Path, ...] = ()
    """The options that brought an application along."""

    def replay(self, seed: int, schedule: str | None = None) -> str:
        """The one command that does a seed again."""
        return files.run_command(
            self.file, "sim", seed, self.schedule if schedule is None else schedule, more=self.more
        )


def command(scenario: Scenario, *, file: str, world: str, output: str, **flags: Any) -> int:
    """As `cluster._entrances.cli.run` calls it."""
    if world not in ("", "sim"):
        text = f"a campaign needs runs that repeat, and those of {world} do not"
        raise UsageError(text, place="--world", remedy="--world sim")
    if output not in ("", "json"):
        raise UsageError(f"no output {output!r} of a campaign", place="-o", remedy="json")
    seed = scenario.seed if flags.get("seed") is None else flags["seed"]
    order = CampaignOptions(
        file,
        parse(flags.get("seeds") or "1", seed),
        processes(flags.get("jobs", "auto")),
        flags.get("schedule", ""),
        flags.get("on", ""),
        flags.get("keep", ""),
        flags.get("directory", ""),
        bool(flags.get("shrink")),
        output == "json",
        more=flags.get("more", ()),
    )
    validate(scenario)
    check_supported(for_seed(scenario, order.seeds[0]), "sim")
    parse_schedule(order.schedule, 0)  # UsageError for one that there is not
    return run(scenario, order)


def processes(text: str) -> int:
    """ "auto": one for each core."""
    if text == "auto":
        return os.cpu_count() or 1
    if not text.isdigit() or not 1 <= int(text) <= 1024:
        raise UsageError(f"{text!r} is no number of processes", place="--jobs", remedy="auto, or 1 to 1024")
    return int(text)


def run(scenario: Scenario, options: CampaignOptions) -> int:
    """The campaign, with its progress. Ctrl-C, whenever it comes, ends it with the summary of what there is."""
    campaign = Campaign(options.seeds, sample(options.seeds, options.twice), options.jobs)
    tally = campaign.statistics
    teller = ProgressPrinter(tally, options.replay, quiet=options.as_json)
    campaign.on_failure, campaign.on_tick = teller.failure, teller.bar
    kept: list[str] = []
    shrunk, place = None, Path()
    summarized = False
    try:
        with open_executor(campaign_job(scenario, options), options, tally) as executor:
            campaign.run(executor)
            teller.summary()
            summarized = True
            if not tally.interrupted:
                if options.keep:
                    kept = artifacts.write_failures(scenario, tally.failures, Path(options.keep), options)
                if options.shrink:
                    shrunk, place = _shrink(scenario, options, teller, executor)
    except KeyboardInterrupt:
        tally.interrupted = True
        if not summarized:
            teller.summary()
    if options.as_json:
        print(json.dumps({**tally.data(), "kept": kept, "shrunk": campaign_data(shrunk, place)}, indent=1))
    return INTERRUPTED if tally.interrupted else tally.status


def scenario_folder(options: CampaignOptions) -> str:
    return str(files.find(options.file).absolute().parent)


def campaign_job(scenario: Scenario, options: CampaignOptions) -> Job:
    folder, own = scenario_folder(options), scenario.own_images
    return scenario_job.job(scenario.text, options.file, folder, options.schedule, own_images=own)


@contextmanager
def open_executor(job: Job, options: CampaignOptions, statistics: CampaignStatistics) -> Iterator[Executor]:
    """Where the runs are made; nothing is left of it."""
    executor: Executor | None = None
    try:
        if options.on:
            from cluster._experiments.campaign.dask_pool import DaskPool

            executor = dask = DaskPool(job, options.on)
            statistics.workers = dask.size
        else:
            statistics.workers = options.jobs if options.shrink else min(options.jobs, len(options.seeds))
            executor = WorkerPool(job, statistics.workers)
        yield executor
    finally:
        if executor is not None:
            executor.close()


# ── the smallest one ─────────────────────────────────────────────────────────────────────────────────────────


def _shrink(
    scenario: Scenario, options: CampaignOptions, printer: ProgressPrinter, executor: Executor
) -> tuple[ShrinkResult | None, Path]:
    """Of the violated seed whose check failed most often, the first; its scenario reduced, and written down."""
    say = (lambda text: None) if options.as_json else print
    chosen = choose(printer.statistics)
    if chosen is None:
        say("nothing to shrink: no seed is violated")
        return None, Path()
    say(f"shrinking seed {chosen.seed}: {chosen.kind}")
    first = None if scenario.nemesis else scenario_job.simulate_and_judge(scenario, chosen.seed, options.schedule)[0]
    shrinker = Shrinker(executor, chosen, options.file, scenario_folder(options))
    shrinker.on_progress = lambda runs, best: printer.shrinking(runs, artifacts.size(best.scenario))
    scenario = for_seed(scenario, chosen.seed)
    shrunk = shrinker.shrink(FailingCase(scenario, scenario.seed, options.schedule), first)
    printer.statistics.interrupted = shrinker.interrupted
    printer.clear()
    place = Path(options.out or Path(options.keep or ".capstan/runs") / f"{scenario.name}-minimal-{chosen.seed}")
    for line in artifacts.write_minimal(scenario, shrunk, place):
        say(line)
    return shrunk, place


def choose(statistics: CampaignStatistics) -> Result | None:
    violated = [result for result in statistics.failures if result.outcome == "violated"]
    return min(violated, key=lambda r: (-statistics.checks[r.kind], r.seed), default=None)


def campaign_data(shrunk: ShrinkResult | None, place: Path) -> Any:
    if shrunk is None:
        return None
    failing = shrunk.failing
    return {
        "file": str(place / artifacts.MINIMAL),
        "seed": failing.seed,
        "schedule": failing.schedule,
        "check": shrunk.check,
        "runs": shrunk.runs,
        "complete": shrunk.complete,
        "reason": shrunk.reason,
    }
