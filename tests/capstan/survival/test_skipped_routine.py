"""Each simulated fault shows the same with `skipRoutine` as in a cluster that does all its periodic work."""

from collections import defaultdict
from dataclasses import replace

import pytest

from capstan.survival.application.options import Options
from capstan.survival.causes.first_run import first_run
from capstan.survival.causes.outcomes import assess
from capstan.survival.trials.faults import FAULTS
from capstan.survival.trials.scenarios import trial_of
from tests.capstan.survival import applications as apps

LATENCY = 0.1
"""With other messages under way, each draws another latency."""


def probe(period):
    return {"httpGet": {"path": "/", "port": 80}, "periodSeconds": period}


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    web = apps.deployment(container=apps.HASTY | {"readinessProbe": probe(3), "livenessProbe": probe(2)})
    alone = apps.deployment("alone", 1, container=apps.CAREFUL | {"livenessProbe": probe(7)})
    application = apps.application(alone, apps.service("alone"), web, apps.service(), apps.budget())
    bench = apps.SimulatedBench(tmp_path_factory.mktemp("trials"))
    return first_run(application, Options(), bench, None).setup, bench


def times(seen):
    """Has what happened to each workload's pods until the fault's end. After it, watches back off at random."""
    found = defaultdict(list)
    for pod in seen.pods:
        changes = [(getattr(pod, name), name) for name in ("born", "bound", "mounted", "deleted", "ended", "finished")]
        changes += [(time, name) for name in ("restarts", "killed") for time in getattr(pod, name)]
        for time, change in (*changes, *pod.readiness):
            if time < seen.until - 2 * LATENCY:
                found[pod.owner.name, change].append(time)
    of_pods = {(*key, number): time for key, each in found.items() for number, time in enumerate(sorted(each))}
    return of_pods | {"since": seen.since, "until": seen.until, "noticed": seen.noticed}


def facts(seen):
    warnings = {(each.owner, each.reason) for each in seen.warnings}
    return seen.problem, seen.missed, seen.nodes, seen.given_up, seen.left_broken, warnings


@pytest.mark.slow
@pytest.mark.parametrize("fault", [name for name, fault in FAULTS.items() if not fault.withholds])
def test_a_fault_shows_the_same_without_the_routine(prepared, fault):
    setup, bench = prepared
    trial = trial_of(setup, fault, [workload.ref for workload in setup.workloads])
    cluster = dict(trial.document["cluster"])
    assert cluster.pop("skipRoutine")
    (_, skipped), (_, whole) = bench.perform([trial, replace(trial, document={**trial.document, "cluster": cluster})])
    assert not whole.problem
    assert not whole.missed
    assert facts(skipped) == facts(whole)
    assert times(skipped) == pytest.approx(times(whole), abs=LATENCY)
    harms, expected = (assess(setup, trial, seen).harms for seen in (skipped, whole))
    assert harms.keys() == expected.keys()
    for service, harm in expected.items():
        assert (harms[service].outcome, harms[service].blocks) == (harm.outcome, harm.blocks)
        assert harms[service].seconds == pytest.approx(harm.seconds, abs=2 * LATENCY)
