"""The timeline of a run: faults drawn for `--nemesis`, and entries of the scenario language from `--fault`."""

from collections.abc import Mapping
from dataclasses import replace
from random import Random

from capstan.course.maelstrom.settings import Settings
from capstan.scenario import timeline, yaml_source
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import Step
from capstan.scenario.parse_context import ParseContext
from capstan.scenario.semantics import walk_steps
from capstan.scenario.targets import target
from capstan.scenario.targets.semantics import MIN_SHAPE_SIZES, OVERLAPPING
from cluster.base.errors import UsageError

DRAWN = "--nemesis"
"""The place of the entries that are drawn."""
NEMESES: Mapping[str, tuple[str, ...]] = {
    "partition": tuple(f"partition: {{shape: {s}}}" for s in ("isolate", "halves", "majorities-ring", "bridge")),
    "kill": ("kill: one of all", "kill: some of all"),
    "wipe": ("kill: one of all, disk: wipe",),
    "pause": ("pause: one of all", "pause: some of all"),
    "loss": ("loss: 20%", "loss: 60%"),
    "delay": ("delay: 200ms, distribution: exponential",),
    "duplicate": ("duplicate: 30%",),
    "reorder": ("reorder: 50%",),
    "corrupt": ("corrupt: 20%",),
    "bandwidth": ("bandwidth: 2KB",),
    "clock": ("clockJump: one of all, by: 10s", "clockJump: one of all, by: -10s", "clockDrift: one of all, rate: 1.5"),
}
POSSIBLE = (
    *(name for name, a in ACTIONS.items() if a.group in ("network", "process", "clock") and "sim" in a.worlds),
    *("poweroff", "poweron", "sequence", "parallel", "wait", "heal"),
)


def timeline_of(settings: Settings) -> tuple[Step, ...]:
    """Entries that run side by side. UsageError for one that cannot be meant."""
    steps = [_entry(text, f"--fault {text!r}", settings) for text in settings.faults]
    for name in settings.nemesis:
        rng = Random(f"{settings.seed}/nemesis/{name}")
        entries = [_entry(text, DRAWN, settings) for text in NEMESES[name]]
        entries = [e for e in entries if MIN_SHAPE_SIZES.get(e.args.get("shape", ""), 0) <= len(settings.nodes)]
        interval = min(settings.nemesis_interval, settings.time_limit / 2)
        at = interval * rng.uniform(0.5, 1.0)
        # A short run has only one partition, and a ring or a bridge leaves a path between any two nodes.
        choices = [entry for entry in entries if entry.args.get("shape") not in OVERLAPPING]
        while entries and at < settings.time_limit:
            lasting = interval * rng.uniform(0.5, 1.5)
            steps.append(replace(rng.choice(choices), at=at, lasting=lasting))
            choices = entries
            at += lasting + interval * rng.uniform(0.5, 1.5)
    return tuple(steps)


def require_true_clocks(steps: tuple[Step, ...]) -> None:
    for step in walk_steps(steps):
        if ACTIONS[step.action].group == "clock":
            remedy = "clock faults need nodes that take turns (docs/reference/maelstrom.md#turns)"
            raise UsageError("these nodes read the machine's clock", place=step.place, remedy=remedy)


def _entry(text: str, place: str, settings: Settings) -> Step:
    reading = ParseContext(place)
    braced = text if text.lstrip().startswith("{") else f"{{{text}}}"
    steps = timeline.steps(yaml_source.compose(f"[{braced}]", place), reading)
    for _, problem in reading.problems.found:
        raise UsageError(str(problem.args[0]).removeprefix("[0]").lstrip(".: "), place=place, remedy=problem.remedy)
    if len(steps) != 1:
        raise UsageError(f"{len(steps)} entries", place=place, remedy="one for each --fault")
    if reading.conditions:
        raise UsageError("conditions are about a cluster", place=place, remedy="give a time: `at: 5s`")
    for step in walk_steps(steps):
        if step.action not in POSSIBLE:
            raise UsageError(
                f"{step.action} does not reach a node", place=place, remedy=f"one of {', '.join(POSSIBLE)}"
            )
        if (step.at or step.after) >= settings.time_limit:
            raise UsageError("it begins after the end", place=place, remedy="a longer --time-limit")
    for named, _ in reading.targets:
        for term in (*named.included, *named.excluded):
            if term.role not in ("all", "rest") and not (term.role == "name" and term.arg in settings.nodes):
                remedy = f"`one of all`, or one of {', '.join(settings.nodes)}"
                raise UsageError(f"there is no node {target.describe(term)!r}", place=place, remedy=remedy)
    return _for_nodes(steps[0], place)


def _for_nodes(step: Step, place: str) -> Step:
    args = step.args
    if args.get("shape") == "minority-with-leader":
        raise UsageError("the leader of foreign nodes is not known", place=place, remedy="shape: minority")
    if args.get("shape") and not args.get("of"):
        args = {**args, "of": (target.parse("all"),)}
    return replace(step, place=place, args=args, steps=tuple(_for_nodes(inner, place) for inner in step.steps))
