"""Each feature gate changes one reaction, in both profiles alike, and a cluster keeps the gates that it was given."""

from dataclasses import replace

import pytest

from capstan.checkers.registry import evaluate
from capstan.connection.cluster_folder import load_spec, save_spec
from capstan.execution.runner import simulate
from capstan.lifecycle.options import options
from capstan.scenario import files
from capstan.scenario.cluster_options.feature_gates import missing_gates
from capstan.simulation.scenario import _cluster
from cluster import topology
from cluster.api import views
from cluster.base.errors import UsageError
from cluster.config.feature_gates import GATES, LEASE_CIRCUIT_BREAKER, STATUS_ON_KUBELET_RESTART
from cluster.config.spec import PROFILES, ClusterSpec, parse
from cluster.upstream import programs

POD = """{apiVersion: v1, kind: Pod, metadata: {name: web, labels: {app: web}},
  spec: {containers: [{name: web, image: nginx, readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1}}]}}"""


def scenario_with(cluster, timeline="[{wait: 1s}]", checks="[steady-state]", steady="[all nodes are Ready]"):
    text = f"capstan: 1\ncluster: {{{cluster}}}\nsteadyState: {steady}\ntimeline: {timeline}\nchecks: {checks}"
    return files.parse(text, "gates.yaml")


def was_lost(run, kind, is_ready):
    return any(
        not is_ready(event.object) for event in run.events if event.kind == kind and event.time > run.strikes[0].since
    )


@pytest.mark.slow
@pytest.mark.parametrize("profile", PROFILES)
@pytest.mark.parametrize("gates", ["{}", f"{{{LEASE_CIRCUIT_BREAKER}: false}}"], ids=["default", "off"])
def test_a_woken_manager_loses_healthy_nodes_only_without_the_circuit_breaker(profile, gates):
    seconds = 1.4 * PROFILES[profile].node_monitor_grace
    timeline = (
        f"""[{{pause: "leader:controller-manager", for: {seconds}s, blocking: true}}, {{wait: {seconds / 2}s}}]"""
    )
    checks = "[one-holder-per-lease, {one-holder-per-lease: {excusePauses: true}}]"
    scenario = scenario_with(f"profile: {profile}, masters: 2, workers: 2, featureGates: {gates}", timeline, checks)
    # A renewal that came just before the pause gives a node a new grace period, so not every seed shows the loss.
    runs = [simulate(scenario, seed) for seed in (2, 3)]
    strict, excusing = zip(
        *([each.finding.outcome for each in evaluate(run, scenario.checks).results][:2] for run in runs), strict=True
    )
    is_off = gates != "{}"
    assert runs[0].meta.feature_gates == ({LEASE_CIRCUIT_BREAKER: False} if is_off else {})
    assert any(was_lost(run, "Node", views.node_ready) for run in runs) == is_off
    assert ("violated" in strict, excusing) == (is_off, ("ok", "ok"))


@pytest.mark.parametrize("profile", PROFILES)
@pytest.mark.parametrize(("is_on", "age", "flaps"), [(False, 2.0, False), (False, 0.0, True), (True, 2.0, True)])
def test_a_restarted_kubelet_calls_a_young_container_unready_and_with_the_gate_any(profile, is_on, age, flaps):
    grace = PROFILES[profile].kubelet_restart_grace
    cluster = f"profile: {profile}, masters: 1, workers: 1, objects: [{POD}]"
    cluster += f", featureGates: {{{STATUS_ON_KUBELET_RESTART}: {str(is_on).lower()}}}"
    if not age:
        cluster += ", timers: {kubelet-restart-grace-period: 60s}"
    timeline = f"[{{wait: {age * grace + 0.1}s}}, {{kill: kubelet-0, for: 100ms, blocking: true}}, {{wait: 4s}}]"
    run = simulate(scenario_with(cluster, timeline, steady="[pods app=web ready = 1]"), 0)
    assert was_lost(run, "Pod", views.pod_ready) == flaps


@pytest.mark.parametrize("name", GATES)
def test_a_gate_reaches_its_component_and_is_kept(name, tmp_path):
    gates = {name: not GATES[name].default}
    spec = options.simulated_spec({"feature_gates": gates})
    readers = {each.component for each in topology.placements(spec) if each.spec.config.get("feature_gates") == gates}
    assert readers == {GATES[name].component}
    assert _cluster(spec)["featureGates"] == gates
    save_spec(tmp_path, spec)
    assert load_spec(tmp_path).feature_gates == gates
    flags = {flag: value for flag, value in options.defaults().items() if flag not in options.OF_BOOT}
    assert options.with_saved_flags(tmp_path, flags, [])["feature_gates"] == gates
    flags |= options.from_words(["--feature-gates", "none"])
    assert options.with_saved_flags(tmp_path, flags, ["feature_gates"])["feature_gates"] == {}
    shape = replace(scenario_with("").shape, feature_gates=gates)
    assert (len(missing_gates(shape, ClusterSpec())), missing_gates(shape, spec)) == (1, [])


def test_kubernetes_own_manager_gets_its_gate():
    gates = {LEASE_CIRCUIT_BREAKER: False, STATUS_ON_KUBELET_RESTART: True}
    spec = ClusterSpec(replace={"controller-manager": "upstream"}, feature_gates=gates)
    placed = next(each for each in topology.placements(spec) if each.component == "controller-manager")
    command = programs.manager_command(parse(programs.Config, placed.spec.config), 15)
    assert f"--feature-gates={LEASE_CIRCUIT_BREAKER}=false" in command.arguments


def test_an_unknown_gate_is_refused_with_the_known_ones():
    for read in (
        lambda: options.from_words(["--feature-gates", "A=true"]),
        lambda: scenario_with("featureGates: {A: true}"),
    ):
        with pytest.raises(UsageError) as raised:
            read()
        assert all(name in str(raised.value) for name in GATES)


@pytest.mark.parametrize(
    "keywords",
    [
        {"feature_gates": LEASE_CIRCUIT_BREAKER},
        {"feature_gates": f"{LEASE_CIRCUIT_BREAKER}=true,{LEASE_CIRCUIT_BREAKER}=false"},
        {"feature_gates": {LEASE_CIRCUIT_BREAKER: False}, "without": "controller-manager"},
        {"feature_gates": {STATUS_ON_KUBELET_RESTART: True}, "only": "store"},
    ],
)
def test_a_gate_without_one_value_or_without_a_reader_is_refused(keywords):
    with pytest.raises(UsageError, match="feature.gate"):
        options.simulated_spec(keywords)
