"""What happens to a Service depends neither on the seed nor on its neighbours, and takes few trials to find."""

from itertools import product

import pytest

from capstan.survival.application.drift import may_gather
from capstan.survival.application.options import Options, Stated
from capstan.survival.application.placement import HOSTNAME, ZONE
from capstan.survival.application.setup import Setup
from capstan.survival.application.staging import stage_for
from capstan.survival.causes.exploration import Explorer
from capstan.survival.causes.first_run import first_run
from tests.capstan.survival.applications import (
    CAREFUL,
    HASTY,
    SimulatedBench,
    application,
    deployment,
    service,
    survive,
)

SOON = {"tolerations": [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 5}]}


def spread(name, replicas, *keys, when="DoNotSchedule", skew=1, surge=1):
    rule = {"maxSkew": skew, "whenUnsatisfiable": when, "labelSelector": {"matchLabels": {"app": name}}}
    pod = SOON | {"topologySpreadConstraints": [rule | {"topologyKey": key} for key in keys]}
    strategy = {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": 0}}
    return deployment(name, replicas, container=HASTY, pod=pod, strategy=strategy)


def explore(workloads, folder, fault, **options):
    """Returns the worst harm to each Service, and the number of trials."""
    app = application(*workloads, *(service(each["metadata"]["name"]) for each in workloads))
    bench = SimulatedBench(folder)
    first = first_run(app, Options(**options), bench, None)
    outcomes = Explorer(bench, first.seen, first.runs).explore(first.setup, {fault: list(app.workloads)})
    assert [each.problem for each in outcomes if each.problem] == []
    harms = [(ref.name, harm) for each in outcomes for ref, harm in each.harms.items()]
    return dict(sorted(harms, key=lambda pair: pair[1].weight)), len(outcomes)


@pytest.mark.slow
@pytest.mark.soak(fault=["drain", "power"])
@pytest.mark.parametrize("fault", ["upgrade", "drain", "power", "zone"])
def test_neither_a_neighbour_nor_the_seed_changes_an_outcome_or_adds_a_trial(fault, tmp_path):
    """Chance could put the pods of `hosts` into one zone or into two, and two pods of `zones` on one node or not."""
    own = [spread("hosts", 2, HOSTNAME), spread("zones", 4, ZONE, when="ScheduleAnyway")]
    lingering = deployment("api", container=CAREFUL | {"lifecycle": {"preStop": {"sleep": {"seconds": 12}}}})
    alone, _ = explore(own, tmp_path, fault)
    beside, trials = explore([lingering, *own], tmp_path, fault, seed=1)
    assert trials == 1
    assert (alone["hosts"].outcome == "down") is (fault in ("upgrade", "zone"))
    for name, harm in alone.items():
        assert (beside[name].outcome, beside[name].recovered) == (harm.outcome, harm.recovered)
        assert beside[name].seconds == pytest.approx(harm.seconds, abs=1.5)
        assert beside[name].share == pytest.approx(harm.share, abs=0.1)


@pytest.mark.slow
@pytest.mark.costly
def test_pods_that_rollouts_can_bring_together_are_lost_together(seed, tmp_path):
    workloads = [spread("hard", 2, ZONE), spread("both", 2, ZONE, HOSTNAME, when="ScheduleAnyway")]
    harms, _ = explore([*workloads, spread("loose", 3, ZONE, skew=2)], tmp_path, "zone", zones=2, seed=seed)
    assert [harm.outcome for harm in harms.values()] == ["down"] * 3


def can_gather(old, new, replicas, skew, surge):
    """Tries every order in which a rollout could end old pods, while it puts all new ones into the first zone."""
    if new == replicas:
        return True
    counts = (old[0] + new, *old[1:])
    steps = []
    if sum(counts) < replicas + surge and counts[0] + 1 - min(counts) <= skew:
        steps.append((old, new + 1))
    if sum(counts) > replicas:
        steps += [((*old[:zone], count - 1, *old[zone + 1 :]), new) for zone, count in enumerate(old) if count]
    return any(can_gather(*step, replicas, skew, surge) for step in steps)


@pytest.mark.parametrize("zones", [2, 3])
def test_rollouts_are_left_out_just_where_no_order_of_events_gathers_the_pods(zones):
    for replicas, skew, surge in product((2, 3, 4), (1, 2), (1, 2, 4)):
        app, options = application(spread("web", replicas, ZONE, skew=skew, surge=surge)), Options(zones=zones)
        setup = Setup(app, stage_for(app, options, "objects.yaml"), options)
        starts = (old for old in product(range(replicas + 1), repeat=zones) if sum(old) == replicas)
        is_possible = any(can_gather(old, 0, replicas, skew, surge) for old in starts)
        assert may_gather(setup, *app.workloads.values(), "zones") is is_possible, (replicas, skew, surge)


@pytest.mark.slow
@pytest.mark.parametrize("number", [0, 1, 2])
def test_a_rollout_closes_kept_connections_with_every_seed(number, tmp_path):
    app = application(deployment(container=CAREFUL), service())
    answer = survive(app, tmp_path, "rollout", seed=number, services={"web": Stated(keeps_alive=True)})
    assert [each.cause for each in answer.findings] == ["closes-kept-connections"]
