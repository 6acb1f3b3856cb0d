"""The warm-up of a scenario, and a run that goes on as another scenario."""

from dataclasses import replace

import pytest

from capstan.execution import branching
from capstan.execution.runner import simulate
from capstan.scenario import reader, writer
from cluster.base.errors import UsageError
from cluster.sim import SimWorld

APPLY = {"apply": {"object": [{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "early"}}]}}


def scenario(**fields):
    cluster = {"masters": 1, "workers": 1, "profile": "kubernetes"}
    plain = {"capstan": 1, "cluster": cluster, "duration": 0.5, "settle": 0, "checks": ["faults-hit"]}
    return reader.of_data(plain | fields, "test")


@pytest.fixture
def branch(monkeypatch):
    with SimWorld(0, tolerate_exits=True) as world:  # a branch leaves its world to the end of its process
        monkeypatch.setattr(branching, "SimWorld", lambda *_, **__: world)
        yield branching.simulate_branch


def test_a_branch_is_the_run_of_its_last_scenario_to_the_message(branch):
    second = scenario(warmUp=[APPLY], timeline=[{"kill": "scheduler-0"}])
    last = scenario(warmUp=[APPLY, {"wait": 1}], workload="objects", timeline=[{"isolate": "worker-0"}], name="last")
    run, alone = branch(scenario(), iter([second, last, last]).__next__), simulate(last, 0)
    assert replace(run, meta=replace(run.meta, digest=alone.meta.digest)) == alone
    applied = next(moment.time for moment in run.moments if moment.role == "change")
    assert run.meta.complete
    assert applied + 1 <= run.meta.phases["timeline"][0] < min(operation.end for operation in run.operations)


def sharing(*entries, wait=1, **fields):
    return replace(scenario(timeline=[{"isolate": "worker-0"}, {"wait": wait}, *entries], **fields), shared_entries=2)


@pytest.mark.slow
def test_a_fault_among_shared_entries_lasts_for_as_long_as_the_last_scenario_needs_it(branch):
    first = sharing(workload="objects", duration=1)
    last = sharing({"wait": 400}, {"kill": "one of workers"}, workload="objects", duration=401, name="last")
    first, last = (replace(each, workloads=(replace(each.workloads[0], rate=0.1),)) for each in (first, last))
    run, alone = branch(first, iter([first, last]).__next__), simulate(last, 0)
    assert replace(run, meta=replace(run.meta, digest=alone.meta.digest)) == alone
    assert run.meta.complete
    assert run.records == simulate(replace(last, shared_entries=0), 0).records


@pytest.mark.parametrize("difference", [{"wait": 2}, {"workload": "objects"}], ids=str)
def test_a_scenario_with_other_shared_entries_or_clients_is_refused(branch, difference):
    first = sharing(duration=2)
    with pytest.raises(UsageError, match="does not begin as"):
        branch(first, iter([first, sharing(duration=2, **difference)]).__next__)


def test_a_scenario_that_begins_otherwise_is_refused(branch):
    first = scenario(warmUp=[APPLY])
    with pytest.raises(UsageError, match="does not begin as"):
        branch(first, iter([first, scenario(warmUp=[{"wait": 1}])]).__next__)


def test_a_run_whose_warm_up_fails_does_not_start():
    run = simulate(scenario(warmUp=[{"await": "nodes notready >= 1", "within": 0.1}]), 0)
    assert run.meta.problem.startswith("the warm-up failed: await nodes notready")
    assert "timeline" not in run.meta.phases


def test_a_warm_up_is_written_and_read_again():
    (step,) = reader.read(writer.dump(scenario(warmUp=[APPLY])), "again").warm_up
    assert list(step.args["object"]) == APPLY["apply"]["object"]


@pytest.mark.parametrize(
    ("entry", "text"),
    [
        ({"sequence": [{"kill": "store-0"}]}, "kill is a fault"),
        ({"say": "hello", "at": 0.1}, "`at` counts from"),
        ({"say": "hello", "every": 1}, "never end"),
        ({"await": "operations answering >= 1"}, "before there are operations"),
    ],
)
def test_what_needs_the_timeline_is_refused_in_a_warm_up(entry, text):
    with pytest.raises(UsageError, match=text):
        scenario(warmUp=[entry])
