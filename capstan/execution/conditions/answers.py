"""Lets a run wait until its workloads have been answered again."""

import asyncio

from capstan.execution.recording.run_log import RunLog

_GLANCE = 0.05


def answers_so_far(log: RunLog) -> int:
    return sum(counts.get("ok", 0) for counts in log.operation_counts.values())


async def await_answers(log: RunLog, total: int, within: float) -> None:
    """Waits until the run has so many answers in all, or the time is over."""
    end = log.now() + within
    while answers_so_far(log) < total and log.now() < end:  # noqa: ASYNC110
        await asyncio.sleep(_GLANCE)
