"""A verdict names the runtime under which its pods ran, wherever it is shown."""

import json
from dataclasses import replace

import pytest

from capstan.checkers.checker import CheckResult, Finding
from capstan.checkers.registry import verdict_of
from capstan.cli.main import main
from capstan.execution.context import RunEnvironment
from capstan.execution.recording import run_directory
from capstan.execution.runner import Runner
from capstan.history.run import ObjectEvent, Run
from capstan.report.junit import junit
from capstan.report.page import render_report
from capstan.report.summary import summary
from capstan.report.verdict import from_data, to_data
from capstan.scenario.files import parse
from cluster.config.spec import ClusterSpec
from cluster.sim import SimWorld

SCENARIO = "capstan: 1\ntitle: idle\ntimeline: [{wait: 1s}]\nchecks: [evicted-by-the-rules]\n"
SAID = "process: pods were plain processes"
OK = CheckResult(Finding("evicted-by-the-rules", "ok", "holds", 1))


def run_under(runtime, state="running") -> Run:
    """Returns a run as the runner records it on a cluster with this runtime. One pod has a container in `state`."""
    with SimWorld(0) as world:
        runner = Runner(world, parse(SCENARIO, "idle"), 0, RunEnvironment("proc", ClusterSpec(runtime=runtime)))
        run = runner.build_run((), {})
    metadata = {"name": "web", "namespace": "default", "uid": "1", "resourceVersion": "2"}
    pod = {"kind": "Pod", "metadata": metadata, "spec": {}, "status": {"containerStatuses": [{"state": {state: {}}}]}}
    meta = replace(run.meta, complete=True, seconds=1.0)
    return replace(run, meta=meta, events=(ObjectEvent(0.5, "Pod", "ADDED", pod),))


@pytest.mark.parametrize(
    ("runtime", "state", "named"),
    [
        ("process", "running", "process"),
        ("process", "terminated", "process"),
        ("process", "waiting", ""),
        ("container", "running", "container"),
        ("simulated", "running", ""),
    ],
)
def test_the_runtime_is_named_if_a_real_pod_ran(runtime, state, named):
    run = run_under(runtime, state)
    verdict = verdict_of(run, (OK,))
    data = json.loads(json.dumps(to_data(verdict)))
    assert (verdict.outcome, data.get("runtime", "")) == ("holds", named)
    assert from_data(data) == verdict
    assert (SAID in summary(run, verdict)) == (named == "process")
    assert (f'name="runtime" value="{runtime}"' in junit(run, verdict)) == bool(named)


def test_the_report_names_it():
    run = run_under("process")
    assert f"<dt>Runtime</dt><dd>{SAID}" in render_report(run, verdict_of(run, (OK,)))


def test_a_stored_run_that_is_checked_again_still_names_it(tmp_path, capsys):
    run_directory.write(run_under("process"), None, tmp_path)
    main(["check", str(tmp_path)])
    assert f"runtime {SAID}" in capsys.readouterr().out
