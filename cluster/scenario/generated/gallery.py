"""The index of the shipped scenarios (docs/shipped-scenarios.md); `scenario show NAME` prints each in full."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from cluster.scenario.actions import ACTIONS
from cluster.scenario.model import Scenario, Step

QUIET = ("control", "objects")
"""Groups of actions that are no faults."""

HEAD = """# Shipped scenarios

    capstan scenario show NAME          # the file, with what it teaches and what each check is expected to say
    capstan run NAME                    # --world sim or proc, --seed N; --seeds N for a campaign

A check that is expected to be *violated* is what its scenario teaches: something breaks, and the check finds it. Copy
a file and change it as you like; the language is in [scenarios.md](scenarios.md). This page is made from the files,
and a test keeps it in step.
"""
TABLE = "| scenario | what happens | faults | worlds |\n| --- | --- | --- | --- |"

GROUPS = (
    ("The store", "Members of the store alone, and clients that read and write."),
    ("Other engines", "Another store engine under the same faults ([engines.md](engines.md))."),
    ("The cluster", "Masters, workers, and objects on them."),
    ("Federations", "A hub and two members, and faults between them."),
    ("Real software", "Databases from their own images, which you pull first ([real-software.md](real-software.md))."),
)


def page(scenarios: Iterable[Scenario]) -> str:
    ordered = sorted(scenarios, key=lambda scenario: scenario.name)
    parts = [HEAD]
    for title, text in GROUPS:
        rows = [_row(scenario) for scenario in ordered if group_of(scenario) == title]
        parts += [f"## {title}\n\n{text}\n", TABLE, *rows, ""]
    return "\n".join(parts).rstrip() + "\n"


def group_of(scenario: Scenario) -> str:
    if scenario.real_images:
        return "Real software"
    if scenario.shape.members is not None:
        return "Federations"
    if scenario.shape.engine != "raft":
        return "Other engines"
    return "The store" if scenario.shape.only == "store" else "The cluster"


def faults_of(scenario: Scenario) -> list[str]:
    """Names of the actions that do harm, each once, in the order of the timeline; with how, where there are ways."""
    found: dict[str, None] = {}

    def look(steps: Sequence[Step]) -> None:
        for step in steps:
            look(step.steps)
            if ACTIONS[step.action].group not in QUIET:
                way = step.args.get("way") or step.args.get("shape") or ""
                found[f"{step.action} {way}".strip()] = None

    look(scenario.timeline)
    return list(found)


def _row(scenario: Scenario) -> str:
    name = f"real/{scenario.name}" if scenario.real_images else scenario.name
    return f"| `{name}` | {scenario.title} | {_faults(scenario)} | {_worlds(scenario)} |"


def _faults(scenario: Scenario) -> str:
    return ", ".join(faults_of(scenario)) or "none"


def _worlds(scenario: Scenario) -> str:
    return ", ".join(scenario.worlds)
