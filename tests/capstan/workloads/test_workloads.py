"""Every type of workload: its operations succeed, and its checks hold in a healthy cluster and through a failover."""

from dataclasses import replace

import pytest

from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.history.run import Run
from capstan.scenario.model import Scenario, Workload
from capstan.scenario.sections import WORKLOADS as FORMS
from capstan.scenario.targets.target import parse as target
from capstan.workloads.registry import WORKLOADS
from tests.capstan.execution.scenarios import CLUSTER, STORE, make_scenario, simulated, step

pytestmark = pytest.mark.slow

CHECKS_OF: dict[str, tuple[ManualCheckRequest, ...]] = {
    "register": (ManualCheckRequest("linearizable"),),
    "keyspace": (ManualCheckRequest("linearizable", {"model": "keyspace"}),),
    "lock": (ManualCheckRequest("linearizable", {"model": "lock"}),),
    "lease": (ManualCheckRequest("linearizable", {"model": "lease"}),),
    "append": (ManualCheckRequest("list-append"),),
    "watch": (ManualCheckRequest("watch-order"), ManualCheckRequest("watch-complete")),
    "objects": (ManualCheckRequest("linearizable"), ManualCheckRequest("watch-tells-all")),
}


def of_type(type: str, *steps: object, **fields: object) -> Scenario:
    clients = Workload("scenario:workload", type, clients=4, rate=20.0, **fields)  # type: ignore[arg-type]
    shape = CLUSTER if WORKLOADS[type].needs == "cluster" else STORE
    return replace(make_scenario(*steps, shape=shape, workload="", seconds=6.0), workloads=(clients,))  # type: ignore[arg-type]


def assert_checks_hold(run: Run, type: str) -> None:
    requests = tuple(request for request in CHECKS_OF[type] if request.check in CHECKS)
    verdict = evaluate(run, requests)
    assert verdict.outcome == "holds" or not requests, verdict.reason


def test_the_scenario_language_has_the_same_workloads_and_options() -> None:
    assert set(FORMS) == set(WORKLOADS)
    for type, form in FORMS.items():
        assert {name: field.default for name, field in form.options.items()} == WORKLOADS[type].options, type


@pytest.mark.fast(type=["lease", "keyspace"])
@pytest.mark.parametrize("type", CHECKS_OF)
def test_without_faults_operations_succeed_and_checks_hold(type: str) -> None:
    run = simulated(of_type(type))
    assert len([o for o in run.operations if o.outcome == "ok"]) > 50
    assert not [o for o in run.operations if o.outcome == "unknown" and o.error]
    assert_checks_hold(run, type)


@pytest.mark.parametrize("type", CHECKS_OF)
def test_after_a_failover_operations_succeed_and_checks_hold(type: str) -> None:
    kill = step("kill", {"targets": "leader:store"}, after=1.0, lasting=2.0)
    cut = step("partition", {"shape": "minority-with-leader"}, after=3.0, lasting=2.0)
    run = simulated(of_type(type, kill, cut), seed=3)
    after = run.strikes[1].until
    assert after is not None
    assert [o for o in run.operations if o.outcome == "ok" and o.start > after]
    assert_checks_hold(run, type)


def test_values_are_unique_over_all_workloads_and_rates_are_kept() -> None:
    scenario = replace(of_type("register"), workloads=(*of_type("register").workloads, *of_type("keyspace").workloads))
    run = simulated(scenario)
    written = [o.value for o in run.operations if o.kind == "write"]
    assert len(written) == len(set(written))
    began, ended = run.meta.phases["timeline"][0], run.meta.phases["settle"][1]
    for client in {o.client for o in run.operations if o.client.startswith("keyspace")}:
        count = len([o for o in run.operations if o.client == client])
        assert count <= 2 * 20 * (ended - began) + 2  # a swap is a read, and then the swap


def test_after_an_unknown_outcome_a_client_is_a_new_process() -> None:
    run = simulated(
        of_type("register", step("isolate", {"targets": "leader:store"}, after=1.0, lasting=3.0), timeout=0.4)
    )
    lost = [o for o in run.operations if o.outcome == "unknown" and o.error]
    for operation in lost:
        later = [o for o in run.operations if o.client == operation.client and o.start > operation.start]
        assert all(o.process != operation.process for o in later)


def test_clients_run_on_their_machines_and_are_cut_off_with_them() -> None:
    cut = step("partition", {"between": (("master-0",), ("master-1", "master-2"))}, after=1.0, lasting=4.0)
    run = simulated(of_type("register", cut, at=(target("master-0"), target("master-1")), timeout=0.5))
    assert {o.site for o in run.operations} == {"master-0", "master-1"}
    assert run.meta.machines["register-client-0"] == "master-0"
    (strike,) = run.strikes
    during = [o for o in run.operations if strike.since + 1.5 < o.start < (strike.until or 0.0) - 0.6]
    assert not [o for o in during if o.site == "master-0" and o.outcome == "ok"]
    assert [o for o in during if o.site == "master-1" and o.outcome == "ok"]


def test_watchers_see_every_change_in_order() -> None:
    run = simulated(of_type("watch", step("kill", {"targets": "leader:store"}, after=1.0, lasting=2.0)))
    watchers = {w.watcher for w in run.watches}
    assert len(watchers) == 3
    for name in watchers:
        mine = [w for w in run.watches if w.watcher == name]
        assert mine[0].mode == "began"
        revisions = [w.revision for w in mine if not w.mode]
        assert revisions == sorted(set(revisions))
    acknowledged = {o.revision for o in run.operations if o.outcome == "ok" and o.kind == "write"}
    first = max(w.revision for w in run.watches if w.mode == "began")
    seen = {w.revision for w in run.watches}
    late = max(acknowledged)
    assert {r for r in acknowledged if first < r < late} <= seen
