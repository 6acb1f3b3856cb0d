"""The index of the shipped scenarios (docs/reference/shipped-scenarios.md); `scenario show NAME` prints each."""

from collections.abc import Iterable, Sequence

from capstan.scenario.actions import ABRUPT, ACTIONS
from capstan.scenario.files import is_outage
from capstan.scenario.model import Scenario, Step

QUIET = ("control", "objects")
"""Groups of actions that are no faults."""

HEAD = """# Shipped scenarios

These scenarios come with Capstan. Run one by its name, or save it as a file and [change it](../guides/scenarios.md):

```sh
capstan scenario list                   # names the worlds in which each can run
capstan run NAME                        # takes --world sim or proc, --seed N, and --seeds N for a campaign
capstan scenario show NAME > mine.yaml  # the file says what it teaches, and what each check should find
```

Some scenarios show how something breaks. They expect a check to be *violated*, and the run holds if that check finds
the violation.

Further scenarios are named `scale/NAME`, for [large clusters](scale.md), `operator/NAME`, for
[operators](operators.md), and `hunt/NAME`, for [hunts](campaigns.md#hunting).
"""
TABLE = "| scenario | what happens | faults |\n| --- | --- | --- |"

GROUPS = (
    ("The store", "These scenarios run only the members of the store, with clients that read and write."),
    ("Other engines", "These scenarios put [another store engine](engines.md) under the same faults."),
    ("The cluster", "These scenarios run a whole cluster, with masters, workers and pods."),
    ("Federations", "These scenarios run a [hub and two member clusters](federation.md)."),
    (
        "After published outages",
        "These scenarios are modelled on public reports, and do not repeat them. A title with *as* has the mechanism\n"
        "of its source. A title with *after* takes only the idea, and its harm differs or comes from something that\n"
        "we added. Each file names its source and says what differs. `outages/NAME-mended` adds the published mend.",
    ),
    ("Real software", "These scenarios run [real databases](real-software.md), whose images you pull first."),
)


def page(scenarios: Iterable[Scenario]) -> str:
    shown = (each for each in scenarios if not (is_outage(each) and each.name.endswith("-mended")))
    ordered = sorted(shown, key=lambda scenario: scenario.name)
    parts = [HEAD]
    for title, text in GROUPS:
        rows = [_row(scenario) for scenario in ordered if group_of(scenario) == title]
        parts += [f"## {title}\n\n{text}\n", TABLE, *rows, ""]
    return "\n".join(parts).rstrip() + "\n"


def group_of(scenario: Scenario) -> str:
    if is_outage(scenario):
        return "After published outages"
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
                way = "" if way == ABRUPT else way
                found[f"{step.action} {way}".strip()] = None

    look(scenario.timeline)
    return list(found)


def _row(scenario: Scenario) -> str:
    folder = "real/" if scenario.real_images else ""
    if is_outage(scenario):
        folder = "outages/"
    return f"| `{folder}{scenario.name}` | {scenario.title} | {_faults(scenario)} |"


def _faults(scenario: Scenario) -> str:
    return ", ".join(faults_of(scenario)) or "none"
