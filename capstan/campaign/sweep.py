"""Simulates several scenarios under the same seeds, on the pools that campaigns have."""

from collections.abc import Callable, Mapping
from contextlib import closing
from itertools import islice

from capstan.campaign import scenario_job
from capstan.campaign.campaign import STEP
from capstan.campaign.driver import open_executor
from capstan.campaign.job import FILES, Job, Task, TaskResult
from capstan.campaign.result import Result, unknown
from capstan.scenario.model import Scenario
from cluster.base.files.inputs import joined

AHEAD = 256
"""So many tasks for each worker wait in the pool. More would take memory, and fewer would make its chunks small."""


def simulate_each(
    files: Mapping[str, Scenario],
    seeds: range,
    on_result: Callable[[int, Result], None],
    *,
    workers: int,
    dask: str = "",
    schedule: str = "",
    is_done: Callable[[int, int], bool] = lambda index, seed: False,
) -> None:
    """Calls `on_result` once for each scenario and seed, with the scenario's index, in the order in which they end.

    The keys of `files` are the names by which a run's reason refers to the scenarios' lines. A run is left out if
    `is_done` is true of its index and seed."""
    jobs = [
        scenario_job.job(each.text, name, each.folder, schedule, own_images=each.own_images)
        for name, each in files.items()
    ]
    variants = [job.variant({"index": index}) for index, job in enumerate(jobs)]
    inputs = joined(each.inputs for each in files.values())
    first = Job(jobs[0].target, {**variants[0], FILES: inputs.to_data()})
    left = sum(not is_done(index, seed) for index in range(len(variants)) for seed in seeds)
    if not left:
        return
    tasks = (
        Task(seed, variant=variant)
        for index, variant in enumerate(variants)
        for seed in seeds
        if not is_done(index, seed)
    )
    executor, size = open_executor(first, min(workers, left), dask)
    with closing(executor):
        executor.put(islice(tasks, AHEAD * size))
        while left:
            events = executor.take(STEP)
            executor.put(islice(tasks, len(events)))
            for event in events:
                left -= 1
                index = (event.task.variant or {})["index"]
                if isinstance(event, TaskResult):
                    on_result(index, event.result)
                else:
                    on_result(index, unknown(event.task.seed, f"{event.worker} {event.why}"))
