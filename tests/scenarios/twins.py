"""Twins of a scenario whose faults miss, derived from the scenario itself."""

import asyncio
from dataclasses import replace

from capstan.checkers.registry import evaluate
from capstan.execution.runner import Runner
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Scenario, Step
from capstan.scenario.sections import WORKLOADS
from capstan.scenario.targets.target import parse
from cluster.sim import SimWorld

ABOUT_CONNECTIONS = (
    "late-policy",
    "zones-cut-prefer-close",
    "names-of-yesterday",
    "rollout-behind-ingress",
    "retry-storm",
)
"""Their twins run on real processes: the sim has no connections, so even the real faults would miss."""


def wrong_target(step: Step) -> Step:
    """Rules select what never comes. Other faults go to a bystander, or where any host would do, to none."""
    fields = ACTIONS[step.action].fields
    if selector := next((name for name in ("kinds", "files") if name in fields), ""):
        return replace(step, args={**step.args, selector: ("misspelt",)})
    if step.action == "delete":
        return replace(step, args={**step.args, "name": "", "labels": "app=misspelt"})
    if step.action == "restore":
        return replace(step, args={**step.args, "backup": "misspelt"})
    if "targets" not in fields:
        return step
    aimed = step.args["targets"][0].text
    if "leader:store" in aimed:
        other = aimed.replace("leader:", "follower:")
    elif aimed.startswith(("leader:", "kubelet-")):
        other = "proxy-0"
    elif aimed.startswith(("worker-", "zone:")):
        other = f"one of workers except {aimed}"
    else:
        other = "misspelt"
    return replace(step, args={**step.args, "targets": (parse(other),)})


def absent_target(step: Step) -> Step:
    return replace(step, args={**step.args, "targets": (parse("label:rack=none"),)}) if "targets" in step.args else step


def too_short(step: Step) -> Step:
    return replace(step, lasting=1e-6) if ACTIONS[step.action].reversible else step


def healed_early(step: Step) -> Step:
    """Long enough to hit, so that only the scenario's own waits and checks can notice."""
    return replace(step, lasting=min(step.lasting / 10, 0.1) or 0.1) if ACTIONS[step.action].reversible else step


WAYS = {way.__name__: way for way in (absent_target, wrong_target, too_short, healed_early)}


def twin(scenario: Scenario, way: str) -> Scenario:
    def changed(steps):
        # A `heal` that finds its fault gone would give the twin away.
        kept = [step for step in steps if step.action != "heal" or way.endswith("target")]
        return tuple(WAYS[way](replace(step, steps=changed(step.steps))) for step in kept)

    return replace(scenario, timeline=changed(scenario.timeline))


def for_the_sim(scenario: Scenario) -> Scenario:
    """Without what needs real processes. Checks that would then be unknown go too."""
    if "sim" in scenario.worlds:
        return scenario
    workloads = tuple(w for w in scenario.workloads if "sim" in WORKLOADS[w.type].worlds)
    checks = tuple(check for check in scenario.checks if check.check == "faults-hit")
    return replace(scenario, worlds=("sim",), workloads=workloads, checks=checks)


def objection(scenario: Scenario, seed: int) -> str:
    """Why the scenario does not hold; "" if it does. The run is given up at the first failed wait, or fault that is
    over without a hit, for nothing later makes up for those."""
    with SimWorld(seed, tolerate_exits=True) as world:
        runner = Runner(world, scenario, seed)

        async def watch():
            task, judged = asyncio.ensure_future(runner.run()), None
            while not (await asyncio.wait([task], timeout=0.1))[0]:
                state = (len(runner.log.timeline_events), [fault.until for fault in runner.log.faults])
                if state != judged and "timeline" in runner.log.phases and (found := _final(await runner.result())):
                    task.cancel()
                    await asyncio.wait([task])
                    return found
                judged = state
            run = await runner.result()
            assert run.meta.complete, run.meta.problem
            verdict = evaluate(run, scenario.checks)
            return "" if verdict.outcome == "holds" else verdict.reason

        return world.run(watch())


def _final(run) -> str:
    failed = [f"{m.text}: {m.outcome}" for m in run.moments if m.outcome in ("violated", "unknown")]
    failed += [f"{s.name}: {s.proof}" for s in run.strikes if s.until is not None and s.proof != "confirmed"]
    return failed[0] if failed else ""
