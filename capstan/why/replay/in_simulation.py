"""Carries out an order of `of_cluster.py` in a simulation, which is a copy of the cluster's or a new one."""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from capstan.connection.context import SimulatedContext
from capstan.simulation import input_log
from capstan.simulation.actions import spec_before
from capstan.simulation.bursts import Burst
from capstan.simulation.files import INPUTS
from capstan.simulation.server.simulation import Simulation
from capstan.why.gathering.evidence import reasons_in
from capstan.why.gathering.simulated_evidence import evidence_of_records
from capstan.why.replay.inputs import of_row
from capstan.why.replay.oracle import situations_in
from capstan.why.replay.repeater import Repeater, run_until, start
from capstan.why.situation import Question
from cluster.journal.reasons import REASONS
from cluster.journal.records import Record
from cluster.proc.layout import Layout
from cluster.sim.input_trace import Chance


def replay_in(
    simulation: Simulation,
    layout: Layout,
    position: int,
    past: Sequence[Record],
    order: Mapping[str, Any],
    each_stride: Callable[[], None] = lambda: None,
) -> dict[str, Any]:
    """Makes a replay in a simulation that has had so many inputs of the log, and has recorded the reasons `past`."""
    world, reasons, burst = simulation.world, list(past), Burst(*order["burst"])

    def keep_reasons() -> None:
        reasons.extend(record for record in simulation.records if record[4] in REASONS)
        simulation.records.clear()
        simulation.outputs.clear()
        each_stride()

    _repeat_log(simulation, layout.root / INPUTS, position, burst, keep_reasons)
    simulation.end_programs()
    if not simulation.steering.chooser.made:
        world.network.chooser = None  # it follows each message, for choices that a replay does not make
    simulation.input_trace.placements.follow(order["placements"])
    context = SimulatedContext(world, spec_before(layout.root, burst.position), world.seed)
    repeater = Repeater(world, context)
    start(world, repeater.repeat(list(map(of_row, order["inputs"])), [Chance(*row) for row in order["chances"]]))
    run_until(world, lambda: order["end"], keep_reasons)
    repeater.raise_failure()
    evidence = evidence_of_records(context, [*reasons, *simulation.input_trace.data()["notes"]])
    questions = list(map(Question.of_row, order["questions"]))
    return {"situations": [each.as_row() for each in situations_in(evidence, questions)], "failed": repeater.failed}


def _repeat_log(
    simulation: Simulation, log: Path, position: int, burst: Burst, each_stride: Callable[[], None]
) -> None:
    entries = enumerate(input_log.read(log)) if position < burst.position else ()
    for number, entry in entries:
        if number < position:
            continue
        run_until(simulation.world, lambda: entry.time, each_stride)  # noqa: B023  (it is called at once)
        if number == burst.position:
            return
        if entry.message["op"] != input_log.MARK:
            simulation.apply(entry.sender, entry.message)


def reasons_until(simulation: Simulation, layout: Layout) -> list[Record]:
    """Returns what a copy had recorded when it was taken. The files have grown since, also in that very instant."""
    earlier = (record for record in reasons_in(layout).records if record[0] < simulation.now and record[4] in REASONS)
    latest = (record for record in simulation.recent.records if record[0] == simulation.now and record[4] in REASONS)
    return [record for record in (*earlier, *latest) if record[2]]
