"""A number that would keep a run from ending is refused when the file is read, with its place and the limit."""

import pytest

from capstan.scenario.actions import ACTIONS
from capstan.scenario.sections import CLUSTER, STEADY, STEP, TOP, WORKLOAD, WORKLOADS
from tests.capstan.scenario.test_badinput import problems

HEAD = "capstan: 1\nchecks: [faults-hit]\n"
OVER = [
    ("workload: {type: lock, clients: 100000000}", "workload.clients: 100000000 is over the limit; at most 1000"),
    ("timeline: [grow: 1000]", "timeline[0].grow: 1000 is over the limit; at most 20"),
    ("timeline: [join: 2001]", "timeline[0].join: 2001 is over the limit; at most 2000"),
    ("duration: 721h", "duration: 721h is over the limit; at most 720h"),
    ("timeline: [{crashLoop: store-0, up: 0}]", "timeline[0].up: 0 is under the limit; at least 1ms"),
    ("cluster: {options: {heartbeat: 1us}}", "cluster.options.heartbeat: 1us is under the limit; at least 1ms"),
    ("cluster: {options: {patience: .inf}}", "cluster.options.patience: "),
    ("timeline: [wait: 400h, wait: 400h]", "timeline[1]: wait ends after 800.0 hours; a timeline lasts at most 720h"),
    ("timeline: [{say: a, every: 1us}]", "timeline[0]: with this entry the timeline has 10,000,001 actions; at most"),
    ("timeline: [{grow: 20, every: 1s, repeat: 6}]", "timeline[0]: with this entry the timeline has 120 new members"),
    ("timeline: [{join: 500, every: 1s}]", "timeline[0]: with this entry the timeline has 5,500 new workers"),
    (
        "timeline: [{sequence: [{say: a, every: 1ms, repeat: 1000}], every: 1s, repeat: 1000}]",
        "timeline[0].sequence[0]: with this entry the timeline has 1,001,000 actions",
    ),
    (
        "workloads: [{type: lock, clients: 1000}, {type: lease, clients: 1000}, register]",
        "workloads[2]: the workloads have 2,0",
    ),
]


@pytest.mark.parametrize(("line", "problem"), OVER)
def test_past_a_limit(line: str, problem: str) -> None:
    (found,) = problems(f"{HEAD}{line}\n")
    assert found.startswith(f"f.yaml:3: {problem}")


def test_at_the_limits() -> None:
    timeline = "[{grow: 20, every: 1s, repeat: 5}, join: 2000, {clockJump: master-0, by: -8760h}, wait: 720h]"
    assert problems(f"{HEAD}workload: {{type: lock, clients: 1000}}\ntimeline: {timeline}\n") == []


def test_every_number_has_a_limit() -> None:
    tables = [TOP, CLUSTER, WORKLOAD, STEADY, STEP]
    tables += [action.fields for action in ACTIONS.values()] + [each.options for each in WORKLOADS.values()]
    numbers = [(name, spec) for table in tables for name, spec in table.items()]
    without = {name for name, spec in numbers if spec.type in ("integer", "number", "bytes") and spec.most is None}
    assert without == {"capstan", "seed", "code", "masters", "workers", "pack"}, "these have checks of their own"
