"""Each shipped flaw that the simulator can show is named and mended, and none is found in its twin."""

import pytest

from capstan.survival.report.sentences.verdict import headline
from tests.capstan.survival.applications import (
    CAREFUL,
    FLAWS,
    HASTY,
    OF_PROGRAMS,
    application,
    deployment,
    flaws_by_namespace,
    service,
    shipped,
    survive,
    verdict_of,
)

pytestmark = pytest.mark.slow

SHOWN_BY = {
    "power": ("one-replica", "one-node"),
    "zone": ("one-zone",),
    "rollout": ("no-readiness-probe", "no-graceful-shutdown", "recreate"),
    "upgrade": ("no-disruption-budget",),
    "drain": ("blocking-budget", "pinned-volume"),
}


def test_there_are_twelve_flaws():
    assert sorted([*OF_PROGRAMS, *(name for names in SHOWN_BY.values() for name in names)]) == FLAWS
    assert len(FLAWS) == 12


@pytest.mark.soak(fault=["power", "zone", "rollout", "drain"])
@pytest.mark.parametrize("fault", SHOWN_BY)
def test_a_fault_shows_its_flaws_and_their_patches_help(fault, tmp_path):
    names = SHOWN_BY[fault]
    app = shipped(*names)
    survival = survive(app, tmp_path, fault, second_replicas=tuple(ref.name for ref in app.workloads))
    assert flaws_by_namespace(survival) == {name: {name} for name in names}
    for finding in survival.flaws:
        assert f"{finding.cause}/flawed.yaml:" in finding.place
        if finding.cause == "pinned-volume":  # Kubernetes refuses every change of the claim that could help
            assert (finding.patch, finding.proof) == ("", None)
            continue
        assert finding.proof.helped, finding
        assert finding.proof.before == finding.incidents[0]
        assert (tmp_path / finding.patch).is_file()


@pytest.mark.soak
@pytest.mark.parametrize("name", [name for name in FLAWS if name not in OF_PROGRAMS])
def test_all_faults_show_one_flaw_and_none_in_the_twin(name, tmp_path):
    survival = survive(shipped(name), tmp_path)
    assert flaws_by_namespace(survival) == {name: {name}}
    twin = [cell.outcome for row in survival.table.values() for of, cell in row.items() if of.endswith("-mended")]
    assert set(twin) <= {"unharmed", "degraded"}


@pytest.mark.costly
def test_a_lost_node_takes_one_replica_down_for_six_minutes(seed, tmp_path):
    survival = survive(
        application(deployment(replicas=1), service()), tmp_path, "power", seed=seed, second_replicas=("web",)
    )
    assert (survival.outcome, survival.status) == ("down", 1)
    assert 355 <= survival.table["power"]["web"].harm.silence <= 370
    finding, of_its_successor = survival.flaws
    assert of_its_successor.cause == "no-readiness-probe", "with two replicas, a new pod gets requests too early"
    assert (finding.cause, finding.field, finding.proof.after.outcome) == ("one-replica", "spec.replicas", "degraded")
    assert verdict_of(tmp_path / finding.incidents[0].scenario).outcome == "violated"
    assert verdict_of(tmp_path / finding.proof.scenario).outcome == "holds"


@pytest.mark.soak(fault="drain")
@pytest.mark.parametrize(("name", "fault"), [("no-graceful-shutdown", "delete"), ("blocking-budget", "drain")])
def test_the_kept_scenario_repeats_the_harm_and_that_of_the_proof_holds(name, fault, tmp_path):
    (finding,) = survive(shipped(f"{name}/flawed.yaml"), tmp_path, fault).flaws
    assert verdict_of(tmp_path / finding.incidents[0].scenario).outcome == "violated"
    assert verdict_of(tmp_path / finding.proof.scenario).outcome == "holds"


def proofs(survival):
    return {each.cause: each.proof and each.proof.helped for each in survival.flaws}


@pytest.mark.fast
def test_a_patch_that_does_not_help_is_reported_so(tmp_path):
    """The second replica is tied to the same node, and for that there is no patch."""
    mounting = CAREFUL | {"volumeMounts": [{"name": "keys", "mountPath": "/keys", "readOnly": True}]}
    pod = {"nodeSelector": {"kubernetes.io/hostname": "a"}, "volumes": [{"name": "keys", "hostPath": {"path": "/k"}}]}
    survival = survive(
        application(deployment(replicas=1, container=mounting, pod=pod), service()),
        tmp_path,
        "drain",
        second_replicas=("web",),
    )
    assert proofs(survival) == {"one-replica": False, "one-node": None}
    assert "patch helped" not in headline(survival)


@pytest.mark.soak
def test_a_spread_that_counts_old_pods_is_tried_after_rollouts_and_mended(tmp_path):
    rule = {"topologyKey": "topology.kubernetes.io/zone", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
    pod = {"topologySpreadConstraints": [rule | {"labelSelector": {"matchLabels": {"app": "web"}}}]}
    survival = survive(application(deployment(container=CAREFUL, pod=pod), service()), tmp_path, "zone", zones=2)
    (finding,) = survival.flaws
    assert survival.table["zone"]["web"].harm.outcome == "down"
    assert (finding.field, finding.proof.helped) == ("spec.template.spec.topologySpreadConstraints", True)
    assert "matchLabelKeys" in finding.advice
    assert sum(note.startswith("Before the fault zone") for note in survival.notes) == 1


def test_a_cause_that_another_hides_is_found_and_both_patches_are_proved(tmp_path):
    hasty = deployment(container=HASTY, strategy={"rollingUpdate": {"maxUnavailable": "100%"}})
    survival = survive(application(hasty, service()), tmp_path, "rollout")
    assert proofs(survival) == {"max-unavailable": True, "no-graceful-shutdown": True}
    (hidden,) = (each.incidents[0] for each in survival.flaws if each.cause == "no-graceful-shutdown")
    assert hidden.behind == ("web-max-unavailable.patch.yaml",)
    assert verdict_of(tmp_path / hidden.scenario).outcome == "violated"


def test_a_sidecar_does_not_answer_in_the_place_of_the_server(tmp_path):
    web = deployment(container=HASTY)
    exporter = {"name": "exporter", "image": "example/exporter", "lifecycle": CAREFUL["lifecycle"]}
    web["spec"]["template"]["spec"]["containers"].insert(0, exporter)
    (finding,) = survive(application(web, service()), tmp_path, "delete").flaws
    assert (finding.cause, finding.proof.helped) == ("no-graceful-shutdown", True)
    assert "containers[1]" in finding.field


def test_a_server_under_a_stock_images_name_answers_at_the_port_that_it_declares(tmp_path):
    on_port = {"ports": [{"containerPort": 3000}], "readinessProbe": {"httpGet": {"port": 3000}, "periodSeconds": 1}}
    web = deployment(container=CAREFUL | on_port | {"image": "nginx:1.27"})
    web["spec"]["template"]["spec"]["containers"].append({"name": "exporter", "image": "example/exporter"})
    survival = survive(application(web, service("web", {"port": 80, "targetPort": 3000})), tmp_path, "delete")
    assert survival.outcome == "unharmed"
