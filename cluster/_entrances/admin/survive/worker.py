"""A process that runs trials, one at a time, until its input ends. Then it ends the trial that is under way.

It reads a pickled `Order` for each, and writes a pickled `Observation`, or the UsageError that has refused the trial.
"""

from __future__ import annotations

import asyncio
import gc
import os
import pickle
import queue
import signal
import tempfile
import threading
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import IO

from cluster._base.errors import UsageError
from cluster._base.program import called_as
from cluster._entrances.admin import runs
from cluster._entrances.admin.survive.workers import Order
from cluster._experiments.checkers.registry import CHECKS, evaluate
from cluster._experiments.execution.context import RunEnvironment
from cluster._experiments.execution.run_log import ignore_progress
from cluster._experiments.execution.runner import simulate
from cluster._experiments.history.run import Run
from cluster._experiments.report.explanation import explanation_lines
from cluster._experiments.scenario import reader
from cluster._experiments.scenario.model import Scenario
from cluster._experiments.survival.observation import Observation, observe


def main() -> None:
    signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell has commands in the background ignore it
    gc.set_threshold(50_000)
    out = os.fdopen(os.dup(1), "wb")
    os.dup2(2, 1)
    orders: queue.SimpleQueue[Order] = queue.SimpleQueue()
    threading.Thread(target=_listen, args=(os.fdopen(os.dup(0), "rb"), orders), daemon=True).start()
    with suppress(KeyboardInterrupt, BrokenPipeError):
        while True:
            pickle.dump(_answer(orders.get()), out)
            out.flush()
    os._exit(0)  # the listening thread holds its file, for which the interpreter's own end would wait


def _listen(source: IO[bytes], orders: queue.SimpleQueue[Order]) -> None:
    with suppress(EOFError, pickle.UnpicklingError):
        while True:
            orders.put(pickle.load(source))
    signal.pthread_kill(threading.main_thread().ident or 0, signal.SIGINT)


def _answer(order: Order) -> Observation | tuple[str, str, str]:
    called_as(order.program)
    try:
        scenario = reader.read(order.text, order.name, order.folder, CHECKS)
        run = simulate(scenario, scenario.seed) if scenario.worlds == ("sim",) else asyncio.run(_real(scenario, order))
    except UsageError as error:
        return error.args[0], error.place, error.remedy
    if run.meta.interrupted:
        raise KeyboardInterrupt
    seen = observe(run)
    if order.explains and (seen.problem or seen.given_up):
        return replace(seen, explanation=tuple(explanation_lines(run, evaluate(run, ()))))
    return seen


async def _real(scenario: Scenario, order: Order) -> Run:
    environment = RunEnvironment("proc", started_at=runs.now())
    if order.cluster is not None:
        return await runs.on_cluster(order.cluster, scenario, scenario.seed, environment, ignore_progress)
    with tempfile.TemporaryDirectory(prefix="capstan-") as place:
        return await runs.on_own_processes(Path(place), scenario, scenario.seed, environment, ignore_progress)


if __name__ == "__main__":
    main()
