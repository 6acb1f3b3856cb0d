"""strike: one entry of a timeline on a running cluster, undone when it ends, however it ends.

Exit status: 0 done (an `await` held), 1 it could not be done or did not hold, 2 unknown, or it hit nothing.
"""

from __future__ import annotations

import sys
from dataclasses import replace

import click

from cluster._admin.live_cluster import CommandContext
from cluster._admin.session import Session
from cluster.cli.session import command
from cluster.cli.traffic import warn_of_unreached
from cluster.errors import UsageError
from cluster.experiments.evidence import confirm_faults
from cluster.experiments.observer import Observer
from cluster.experiments.run_log import RunLog
from cluster.experiments.timeline import Timeline
from cluster.scenario import reader, semantics
from cluster.scenario.actions import ACTIONS
from cluster.scenario.model import ClusterShape, Condition, Scenario
from cluster.topology import members
from cluster.units import parse_duration

MARGIN = 120.0
"""Seconds over what the entry may take, after which its rules end by themselves even if this process is gone."""


@click.command("strike")
@click.argument("text", metavar="ENTRY")
@click.option("--for", "lasting", default="", metavar="DURATION", help="How long it lasts, if ENTRY does not say it.")
@click.option("--seed", default=0, show_default=True, help="Seed of all random choices.")
@command
async def strike_command(text: str, lasting: str, seed: int, cluster: str) -> int:
    """Carry out one ENTRY of a scenario's timeline, and undo it when it is over.

    \b
    strike "kill: leader:store" --for 5s
    strike '{"disk": "store-1", "way": "slow", "by": "20ms"}' --for 10s
    strike '{"await": "all nodes are Ready", "within": "30s"}'

    docs/scenarios.md lists all actions. An `await` waits until a condition holds; the exit status is 0 if it did, 1 if
    it did not, 2 if that is unknown."""
    async with Session(cluster) as session:
        scenario = await _scenario(session, text, lasting)
        if any(ACTIONS[step.action].group == "network" for step in semantics.walk_steps(scenario.timeline)):
            await warn_of_unreached(session)
        return await _run_timeline(session, scenario, seed)


async def _scenario(session: Session, text: str, lasting: str) -> Scenario:
    spec, hosts = session.spec, await session.world.host_statuses()
    added = [int(s.machine.removeprefix("worker-")) + 1 for s in hosts.values() if s.machine.startswith("worker-")]
    shape = ClusterShape(
        masters=max(spec.masters, len(members(spec))),
        workers=max(spec.workers, *added, 0),
        zones=spec.zones,
        engine=spec.engine,
        addons=spec.addons,
    )
    scenario = reader.entry(text, shape)
    if len(scenario.timeline) != 1:
        raise UsageError(f"{len(scenario.timeline)} entries", place="entry", remedy="one, or `parallel`, or `sequence`")
    step = scenario.timeline[0]
    for inner in semantics.walk_steps((step,)):
        if inner.action in ("grow", "shrink", "replaceMember", "join", "leave"):
            text = f"{inner.action} would change the members or workers that the cluster's file lists"
            raise UsageError(text, place=inner.place, remedy="use `store member` or `node`")
    if lasting:
        if not ACTIONS[step.action].reversible or step.lasting:
            text = "says it already" if step.lasting else "is over at once"
            raise UsageError(f"{step.action} {text}", place="--for", remedy="leave it out")
        step = replace(step, lasting=parse_duration(lasting, place="--for"))
    for inner in semantics.walk_steps((step,)):
        if ACTIONS[inner.action].reversible and not inner.lasting:
            remedy = "for: 5s in the entry, or --for 5s; it is undone then"
            raise UsageError(f"how long does {inner.action} last?", place=inner.place, remedy=remedy)
    return replace(scenario, timeline=(step,))


async def _run_timeline(session: Session, scenario: Scenario, seed: int) -> int:
    context = CommandContext(session, scenario, seed)
    steps = list(semantics.walk_steps(scenario.timeline))
    waits = sum(s.within for s in steps if s.action == "await" or s.when is not None)
    context.deadline = session.world.time() + semantics.minimum_duration(scenario.timeline) + waits + MARGIN
    observer = Observer(context)
    timeline = Timeline(context, observer)
    try:
        if any(isinstance(c, Condition) for s in steps for c in (s.when, s.until, s.args.get("condition"))):
            await observer.start()
        await timeline.run()
    finally:
        await timeline.undo_all()
        await observer.stop()
        await context.close()
    # A running cluster's journal is long, or switched off: the states of processes before the action stand in for it.
    counted = {n: r if r.rules else replace(r, evidence="done") for n, r in timeline.results.items()}
    context.log.faults = confirm_faults(context.log.faults, counted, await session.world.fault_counts(), ())
    return _print_result(context.log)


def _print_result(log: RunLog) -> int:
    """Print the outcome of each entry. Returns the exit status."""
    status = 0
    for fault in log.faults:
        if fault.error:
            status = max(status, 1)
            print(f"error: {fault.name}: {fault.error}", file=sys.stderr)
        else:
            targets = ", ".join(fault.targets)
            print(f"{fault.name}{f' ({targets})' if targets and targets not in fault.name else ''}")
            if fault.effect and fault.proof != "confirmed":
                status = 2
                print(f"{fault.proof}: {fault.effect}", file=sys.stderr)
    for event in log.timeline_events:
        print(f"{event.text}{': ' + event.outcome if event.outcome else ''}")
        status = max(status, {"violated": 1, "unknown": 2}.get(event.outcome, 0))
    return status
