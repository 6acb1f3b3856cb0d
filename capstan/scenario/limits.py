"""Limits on what a whole scenario asks for, where each field is within its own limit but their product is not."""

from collections.abc import Iterator, Sequence

from capstan.scenario.actions import LONGEST
from capstan.scenario.model import Scenario, Step
from capstan.scenario.parse_context import ParseContext
from cluster.base.units import format_duration

MAX_ACTIONS, MAX_MEMBERS, MAX_WORKERS, MAX_CLIENTS = 100_000, 100, 2000, 2000
STORE_INTERVALS = ("heartbeat", "keepalive")
"""Options of the store that set a timer which fires again and again."""
MIN_STORE_INTERVAL, MAX_STORE_OPTION = 0.001, 10**12
MAX_OWN_CLIENTS = 64

ROWS = (
    ("a duration, unless its field names a limit", format_duration(LONGEST)),
    ("the length of the timeline", format_duration(LONGEST)),
    ("actions, with all repetitions", f"{MAX_ACTIONS:,}"),
    ("members that `grow` and `replaceMember` add", f"{MAX_MEMBERS:,}"),
    ("workers that `join` adds", f"{MAX_WORKERS:,}"),
    ("clients of all workloads", f"{MAX_CLIENTS:,}"),
    ("clients of a workload with `client`, each of which is a process", f"{MAX_OWN_CLIENTS}"),
    (
        "an option of the store",
        f"{MAX_STORE_OPTION:,}; `heartbeat` and `keepalive` at least {format_duration(MIN_STORE_INTERVAL)}",
    ),
)
"""The table of the manual."""


def check_totals(scenario: Scenario, reading: ParseContext) -> None:
    """Adds a problem at the entry or workload with which a total passes its limit."""
    parts = {id(step): part for step, part in reading.steps}
    counted = list(_repetitions(scenario.entries, scenario.seconds, 1.0))
    for what, most, each in (
        ("actions", MAX_ACTIONS, lambda step: 1),
        ("new members", MAX_MEMBERS, _new_members),
        ("new workers", MAX_WORKERS, _new_workers),
    ):
        total = 0.0
        for step, times in counted:
            total += times * each(step)
            if total > most and id(step) in parts:
                text = f"with this entry the timeline has {total:,.0f} {what}"
                reading.problems.add(parts[id(step)], text, f"at most {most:,}: a lower `repeat` or a longer `every`")
                break
    clients = 0
    for workload, part in reading.workloads:
        clients += workload.clients
        if clients > MAX_CLIENTS:
            reading.problems.add(part, f"the workloads have {clients:,} clients", f"at most {MAX_CLIENTS:,} in all")
            break


def _repetitions(steps: Sequence[Step], seconds: float, outer: float) -> Iterator[tuple[Step, float]]:
    """Each entry, and how often it is carried out in a timeline of that length."""
    for step in steps:
        times = outer
        if step.every:
            times *= step.repeat or (seconds if step.until is None else step.within) // step.every + 1
        yield step, times
        yield from _repetitions(step.steps, seconds, times)


def _new_members(step: Step) -> int:
    return int(step.args.get("members", 1)) if step.action in ("grow", "replaceMember") else 0


def _new_workers(step: Step) -> int:
    return int(step.args.get("workers", 1)) if step.action == "join" else 0
