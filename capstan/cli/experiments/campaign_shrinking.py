"""The smallest failing scenario of a campaign or a hunt, in words and as JSON."""

from typing import Any

from capstan.campaign.artifacts import Minimal
from capstan.campaign.shrink import ShrinkResult
from capstan.scenario.model import Scenario, Step
from cluster.base.wording import counted


def shrinking_status(runs: int, smallest: Scenario) -> str:
    """Returns the status line of a shrinker that is at work."""
    return f"{runs} runs; smallest so far: {size(smallest)}"


def minimal_lines(minimal: Minimal) -> list[str]:
    shrunk, verdict = minimal.shrunk, minimal.verdict
    has_other_choices = minimal.before.choices != minimal.after.choices
    smallest = _progress(size(minimal.before), size(minimal.after), shrunk, has_other_choices=has_other_choices)
    if verdict is None:
        return [smallest, shrunk.reason, f"file: {minimal.file}", f"again: {minimal.replay}"]
    failed = [j.finding.check for j in verdict.results if not j.as_expected and j.finding.outcome != "unknown"]
    same = shrunk.check in failed if shrunk.check else verdict.outcome != "holds"
    lines = [
        smallest,
        f"{verdict.outcome}: {verdict.reason}",
        f"file: {minimal.file}, run: {minimal.run_folder}",
        f"again: {minimal.replay}",
    ]
    if not same:
        lines.append(
            f"warning: as a file it does not fail in {shrunk.check or 'the same way'}; its run says how it ends"
        )
    return lines


def minimal_data(minimal: Minimal | None) -> dict[str, Any] | None:
    if minimal is None:
        return None
    shrunk = minimal.shrunk
    return {
        "file": str(minimal.file),
        "seed": shrunk.failing.seed,
        "schedule": shrunk.failing.schedule,
        "check": shrunk.check,
        "runs": shrunk.runs,
        "complete": shrunk.complete,
        "reason": shrunk.reason,
    } | ({"choices": len(minimal.after.choices), "steps": minimal.walkthrough.steps} if minimal.walkthrough else {})


def _progress(before: str, after: str, shrunk: ShrinkResult, *, has_other_choices: bool = False) -> str:
    if after != before:
        head = f"smallest: {after} (it was {before})"
    else:
        head = f"{'simplified' if has_other_choices else 'not shrunk'}: {after}"
    ended = "" if shrunk.complete else "; it could be smaller: the search was ended"
    return f"{head}, after {counted(shrunk.runs, 'run')}{ended}"


def size(scenario: Scenario) -> str:
    """What makes a scenario large, in words."""
    shape = scenario.shape
    strikes = sum(_strikes(step) for step in scenario.timeline)
    clients = sum(workload.clients for workload in scenario.workloads)
    store = shape.only == "store"
    machines = counted(shape.masters, "member") if store else f"{shape.masters} + {shape.workers} machines"
    if shape.members is not None:
        count = shape.masters + sum(each.member.masters + each.member.workers for each in shape.members.values())
        machines = f"{count} machines in a hub and {counted(len(shape.members), 'member')}"
    if scenario.choices or (shape.add and not strikes):
        return counted(len(scenario.choices), "choice")
    if shape.add:  # shrinking leaves such a cluster as it is
        return f"{counted(strikes, 'entry', 'entries')} in the timeline, {scenario.seconds:g} s"
    return (
        f"{counted(strikes, 'entry', 'entries')} in the timeline, {counted(clients, 'client')}, {machines}, "
        f"{scenario.seconds:g} s"
    )


def _strikes(step: Step) -> int:
    if step.steps:
        return sum(_strikes(inner) for inner in step.steps)
    return max(1, step.repeat) if step.every else 1
