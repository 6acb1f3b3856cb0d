"""The entry `crashPoint` with `record` or `state`. It cuts no power, and leaves its states to the end of the run."""

import asyncio
import os
from dataclasses import replace
from pathlib import Path

from capstan.execution.conditions.answers import answers_so_far, await_answers
from capstan.execution.context import RunContext
from capstan.execution.recordings import Recording
from capstan.nemesis.actions.action import ActionContext, ActionResult, join_names
from capstan.scenario.actions import CRASH_POINT_TIMEOUT
from capstan.workloads.own.process import ask_fork_server
from cluster.faults.rules import POD
from cluster.supervisor.containers.protocol import RecordRequest

_COPY_WITHIN = 300.0
"""Seconds in which a file server has to copy the volumes."""
_FEWEST_OPERATIONS = 20


async def record(act: ActionContext) -> ActionResult:
    context, targets = act.context, await act.targets("ends")
    if len(targets) != 1:
        text = f"a record is of one pod, and the target names {join_names(targets) or 'none'}"
        raise act.usage_error(text, "such as pod:db-0")
    pod = targets[0].removeprefix(POD)
    recording = Recording(act.step, pod, _new_folder(context), context.log.now())
    name, problem = f"the state in {act.arg('state')} for {targets[0]}", ""
    if not act.arg("state"):
        name = f"record the volumes of {targets[0]}"
        problem = await order_record(context, RecordRequest(str(recording.record), pod))
        if not problem:
            await _let_clients_work(act)
        at_end = await order_record(context, RecordRequest(str(recording.record)))
        problem = problem or at_end
    context.recordings.append(replace(recording, until=context.log.now(), problem=problem))
    hits = [(targets[0], "is to recover from its states after the run", 1, 0)]
    return ActionResult(name, targets, (), act.plain_args(), hits=hits, evidence="done")


async def _let_clients_work(act: ActionContext) -> None:
    """Waits for the time in `record`, and on a slow system until the record has a few operations."""
    log = act.context.log
    enough = answers_so_far(log) + _FEWEST_OPERATIONS
    await asyncio.sleep(act.arg("record"))
    if act.context.scenario.workloads:
        await await_answers(log, enough, act.time_limit(CRASH_POINT_TIMEOUT))


def _new_folder(context: RunContext) -> Path:
    """The file servers know a disk by its real path."""
    assert context.environment.folders is not None
    return Path(os.path.realpath(context.environment.folders.containers), f".states{next(context.record_numbers)}")


async def order_record(context: RunContext, request: RecordRequest) -> str:
    """Begins or ends a record, and returns its problem or ""."""
    assert context.environment.folders is not None
    answer = await ask_fork_server(context.environment.folders.container_socket, request, _COPY_WITHIN)
    return str(answer.get("problem", answer.get("error", "the cluster did not answer")))
