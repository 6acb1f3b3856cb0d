"""Validates `cluster.add`, and refuses what a cluster of such hosts alone does not have."""

from collections.abc import Collection, Iterator

from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import ClusterShape, Scenario, Step
from capstan.scenario.parse_context import ParseContext
from capstan.scenario.workloads import own_client
from cluster.base.errors import UsageError
from cluster.config.added_hosts import HOSTS, AddedHosts, check_placement
from cluster.config.spec import default_pack

_FIELDS = ("only", "add", "journal", "latency", "links", "syncTime")
_GROUPS = ("control", "process", "network", "clock", "disk")
_SUBJECTS = ("host", "machine", "steady", "role", "hosts", "decisions")
_CHECKS = ("own", "invariant", "eventually", "messages", "elections", "faults-hit", "steady-state")
"""The fields of `cluster`, groups of actions, subjects of conditions and checks that need none of our components."""
_ALONE = "in a cluster of added hosts alone"
_WHOLE = "leave out `only: hosts`"


def added_hosts_of(scenario: Scenario) -> dict[str, AddedHosts]:
    """Returns them with absolute paths."""
    return {kind: hosts.in_folder(scenario.folder) for kind, hosts in scenario.shape.add.items()}


def kind_in(name: str, shape: ClusterShape) -> str:
    """Returns the kind of added hosts to which the name of a host belongs, or ""."""
    stem = name.rstrip("0123456789").removesuffix("-")
    return next((kind for kind in (name, stem) if kind in shape.add), "")


def machines_of(shape: ClusterShape) -> tuple[list[str], list[str]]:
    """Returns the masters and the workers with which the cluster starts."""
    masters = 0 if shape.only == HOSTS else shape.masters
    workers = shape.workers if shape.only == "cluster" else 0
    return [f"master-{number}" for number in range(masters)], [f"worker-{number}" for number in range(workers)]


def shape_problems(shape: ClusterShape, stated: Collection[str]) -> Iterator[tuple[str, str, str]]:
    """Yields a field of `cluster` that the file states, what is wrong with it, and the remedy."""
    if shape.only == HOSTS:
        if "add" not in stated:
            yield "only", "this cluster would have no host", "add: {detector: detector.py:run}"
        for name in sorted(set(stated).difference(_FIELDS)):
            yield name, f"`{name}` has no meaning {_ALONE}", "leave it out"
    if not shape.add:
        return
    if shape.members is not None:
        yield "add", "a federation takes no added hosts", "leave out `add` or `members`"
    if shape.skip_routine:
        yield "add", "added hosts would meet a cluster that leaves out its periodic work", "leave out `skipRoutine`"
    masters, workers = machines_of(shape)
    try:
        check_placement(shape.add, masters, workers, default_pack(len(workers)) if shape.pack is None else shape.pack)
    except UsageError as error:
        yield "add", error.args[0], error.remedy


def action_problem(step: Step, shape: ClusterShape) -> tuple[str, str] | None:
    needs_components = ACTIONS[step.action].group not in _GROUPS and step.action not in ("poweroff", "poweron")
    return (f"{step.action} {_ALONE}", _WHOLE) if shape.only == HOSTS and needs_components else None


def validate(scenario: Scenario, reading: ParseContext) -> None:
    shape = scenario.shape
    for workload, where in reading.workloads:
        label = workload.name or workload.type
        if shape.only == HOSTS and not workload.calls_hosts:
            remedy = f"let your hosts perform it, with `client: {{hosts: {next(iter(shape.add), 'KIND')}}}`"
            text = f"workload {workload.type} {_ALONE}"
            reading.problems.add(where, text, remedy if workload.type in own_client.TYPES else _WHOLE)
        elif label in shape.add or f"{label}-client" in shape.add:
            reading.problems.add(where, "its clients would have the names of added hosts", "give it another `name`")
    if shape.only != HOSTS:
        return
    subjects = (*_SUBJECTS, "operations") if reading.workloads else _SUBJECTS
    for condition, where in reading.conditions:
        if condition.subject not in subjects:
            reading.problems.add(where, f"{condition.text!r} {_ALONE}", _WHOLE)
    for check, where in reading.checks:
        known = (reading.known or {}).get(check.check)
        if reading.workloads and (known is None or "operations" in known.looks_at):
            continue
        if check.check not in _CHECKS:
            reading.problems.add(where, f"{check.check} has nothing to judge {_ALONE}", "own: {run: check.py:judge}")
