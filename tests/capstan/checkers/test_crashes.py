"""A red verdict begins with the program that has broken, its own last words, and the fault of its pod."""

import json
from dataclasses import replace

import pytest

from capstan.checkers.crashes import Crash, crashes_in, error_line, fatal_line, fault_before
from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.execution.runner import simulate
from capstan.history.run import AskedCondition, ContainerLog, TimelineEvent
from capstan.scenario import files
from cluster.faults.power import VolumeLoss
from tests.capstan.checkers.runs import pod, run, seen, strike


def state(time, name, node, *, status=None, attempt=0, reason="Error"):
    """Returns an event of a pod that is ready, or whose container has ended with this status."""
    container = {"name": "db", "ready": status is None}
    if status is not None:
        container["lastState"] = {"terminated": {"exitCode": status, "reason": reason, "containerID": f"c{attempt}"}}
    ready = [{"type": "Ready", "status": str(status is None)}]
    obj = pod(name, int(time * 10), node) | {"status": {"conditions": ready, "containerStatuses": [container]}}
    obj["spec"]["containers"] = [{"name": "db", "image": "db"}]
    return seen(time, "MODIFIED" if time else "ADDED", obj)


def point(n, time, name, node):
    losses = (VolumeLoss(f"default/{name}", "/data"),)
    return strike("crashPoint", time, time + 1, node, id=f"s{time}", name=f"point {n} of {name}", losses=losses)


def failed(name):
    asked = AskedCondition("pod", name, "is Ready")
    return TimelineEvent(
        90,
        f"steady state again: pod {name} is Ready",
        "f:2",
        "violated",
        about="Pod",
        role="steady again",
        condition=asked,
    )


def two_stores(*events, asked="duck"):
    strikes = [point(4, 5, "duck", "worker-0"), point(5, 10, "duck", "worker-0"), point(14, 60, "level", "worker-1")]
    first = [state(0, "duck", "worker-0"), state(0, "level", "worker-1")]
    found = run(events=[*first, *events], strikes=strikes, moments=[failed(asked)])
    lines = ((12.0, "Traceback (most recent call last):"), (12.0, "IOException: Corrupt database file"), (12.1, "bye"))
    logs = (ContainerLog("default/duck", "db", False, lines),)
    return evaluate(
        replace(found, logs=logs, meta=replace(found.meta, traced=True)), [ManualCheckRequest("faults-hit")]
    )


DEAD = [state(12, "duck", "worker-0", status=1), state(14, "duck", "worker-0", status=1, attempt=1)]


def test_the_first_line_has_the_fatal_line_and_the_fault_of_that_pod():
    assert two_stores(*DEAD).reason == (
        'pod default/duck no longer starts after `point 5 of duck`: "IOException: Corrupt database file"; '
        "f:2: did not hold: steady state again: pod duck is Ready"
    )


def test_a_condition_names_only_the_crashes_and_the_crash_points_of_its_own_pods():
    assert two_stores(*DEAD, asked="level").reason == (
        "f:2: did not hold: steady state again: pod level is Ready; "
        "the last crash point before it was `point 14 of level`"
    )
    assert two_stores().reason.endswith("the last crash point before it was `point 5 of duck`")


@pytest.mark.parametrize(
    ("events", "times"),
    [
        ([state(0, "a", ""), state(1, "a", "", status=1), state(2, "a", "", status=1)], [[1]]),
        ([state(0, "a", ""), state(1, "a", "", status=137, reason="OOMKilled")], [[1]]),
        ([state(0, "a", ""), state(1, "a", "", status=137)], []),
        ([state(0, "a", ""), state(1, "a", "", status=143)], []),
        ([state(0, "a", ""), state(1, "a", "", status=255, reason="Unknown")], []),
        ([state(0, "a", ""), state(1, "a", "", status=1), state(2, "a", "")], []),
        ([state(1, "a", "", status=1)], []),
    ],
)
def test_only_a_program_that_has_worked_and_now_fails_by_itself_has_crashed(events, times):
    assert [crash.times for crash in crashes_in(events)] == times


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        (["panic: bad page", "goroutine 1:", "main.failIfError()"], "panic: bad page"),
        (["FATAL:  could not read block", "LOG:  aborting startup"], "FATAL:  could not read block"),
        (["ValueError: short read", "    raise error", "closing"], "ValueError: short read"),
        (["starting", "the magic number is wrong", ""], "the magic number is wrong"),
        ([], ""),
    ],
)
def test_the_fatal_line_is_found_among_the_last_ones(lines, expected):
    before = ContainerLog("a", "db", True, tuple((1.0, line) for line in lines))
    assert fatal_line([before], Crash("a", "db", "")) == expected


def waits(command, between=()):
    """Returns the run of a StatefulSet whose program gets this command, and which is then awaited four times."""
    pods = {"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [{"name": "db", "image": "nginx"}]}}
    spec = {"serviceName": "db", "selector": {"matchLabels": {"app": "db"}}, "template": pods}
    changed = {"name": "db", "image": "busybox", "command": ["sh", "-c", command]}
    changed["readinessProbe"] = {"exec": {"command": ["true"]}, "initialDelaySeconds": 600}
    patch = {"object": "statefulset/db", "patch": {"spec": {"template": {"spec": {"containers": [changed]}}}}}
    gated = {"kill": "proxy-0", "for": "1s", "when": "steady state holds", "within": "10s", "mayMiss": True}
    objects = [{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec": spec}]
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", "masters": 1, "workers": 1, "objects": objects},
        "steadyState": {"conditions": ["statefulset db is rolled out"], "after": "25s"},
        "timeline": [{"patch": patch}, {"wait": "1s"}, gated, *between, gated, gated],
        "settle": "0s",
        "checks": ["steady-state"],
    }
    scenario = files.parse(json.dumps(document), "dead.yaml")
    played = simulate(scenario, 0)
    return round(played.meta.seconds - played.meta.phases["timeline"][0]), evaluate(played, scenario.checks)


@pytest.mark.slow
def test_a_dead_program_gets_the_longest_wait_once_and_a_slow_one_gets_every_wait():
    seconds, verdict = waits("echo error: no such table; exit 3")
    assert seconds == 1 + 25
    assert verdict.reason.startswith('pod default/db-0 no longer starts: "error: no such table"; steady-state: ')
    assert waits("sleep 9999")[0] == 1 + 3 * 10 + 25


@pytest.mark.slow
def test_a_dead_program_is_waited_for_anew_after_a_fault():
    assert waits("exit 3", [{"restart": "pod:db-0"}])[0] == 1 + 10 + 25


def test_a_warning_is_never_taken_for_the_error():
    warnings = ["1:M # WARNING a save may fail under low memory", '{"level":"warn","msg":"cannot renew"}']
    assert error_line(warnings) == ""
    assert error_line(["error: the log is torn", *warnings]) == "error: the log is torn"
    assert error_line(["ERROR cannot parse INFO", *warnings]) == "ERROR cannot parse INFO"


@pytest.mark.parametrize(("action", "args"), [("poweron", {}), ("resume", {}), ("crashPoint", {"record": True})])
def test_a_crash_is_not_the_work_of_a_fault_that_only_starts_or_records(action, args):
    off = strike("poweroff", 2, 14, "worker-0")
    both = run(strikes=[off, strike(action, 3, 3, "worker-0", args=args)])
    assert fault_before(both, Crash("default/db", "db", "worker-0", [5])).action == "poweroff"
