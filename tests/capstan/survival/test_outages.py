"""Whole studies in the simulator. Applications share a run, each in a namespace of its own."""

import pytest
import yaml

from capstan.survival.application.options import Options
from capstan.survival.application.placement import ZONE
from capstan.survival.application.request_kinds import Question
from capstan.survival.application.setup import Setup
from capstan.survival.application.staging import Stage
from capstan.survival.report.harm_text import cell_text
from capstan.survival.report.sentences import report_of
from capstan.survival.trials.grounds import assumed_by_harm
from capstan.survival.trials.harm import Harm
from tests.capstan.survival.applications import (
    CAREFUL,
    HASTY,
    MOUNTING,
    WITH_CLAIM,
    apart,
    application,
    budget,
    claim,
    deployment,
    inside,
    job,
    node,
    obj,
    service,
    survive,
    verdict_of,
)

pytestmark = pytest.mark.slow


def quota(**hard):
    return obj("v1", "ResourceQuota", "team", spec={"hard": hard})


def causes(survival):
    """Returns each finding with whether its patch has helped, or with None if it has none."""
    found = (each for each in survival.findings if each.category != "inherent")
    return {(each.workload.partition(".")[2], each.cause): each.proof and each.proof.helped for each in found}


def texts(survival, fault):
    return {name.partition(".")[2]: cell_text(cell) for name, cell in survival.table[fault].items()}


@pytest.mark.soak
def test_a_rollout_that_does_not_end_is_a_finding_with_its_event(tmp_path):
    big = CAREFUL | {"resources": {"requests": {"cpu": "8"}}}
    brief = {"terminationGracePeriodSeconds": 4}
    app = application(
        *inside("quota", deployment(container=big, pod=brief), service(), quota(**{"requests.cpu": "16"})),
        *inside("zones", deployment(replicas=3, container=CAREFUL, pod=apart(ZONE) | brief), service()),
        *inside("disk", deployment(replicas=1, container=MOUNTING, pod=WITH_CLAIM | brief), service(), claim()),
    )
    survival = survive(app, tmp_path, "rollout")
    assert set(texts(survival, "rollout").values()) == {"blocks the rollout"}
    assert causes(survival) == {
        ("quota", "quota-blocks-surge"): True,
        ("zones", "anti-affinity-blocks-surge"): True,
        ("disk", "attached-volume"): True,
    }
    known = {each.cause: (each.event.partition(":")[0], each.ground, each.assumes) for each in survival.findings}
    assert known == {
        "quota-blocks-surge": ("FailedCreate", "simulated", ()),
        "anti-affinity-blocks-surge": ("FailedScheduling", "assumed", ("zones",)),
        "attached-volume": ("FailedAttachVolume", "assumed", ("disks",)),
    }
    assert verdict_of(tmp_path / survival.flaws[0].incidents[0].scenario).outcome == "violated"


@pytest.mark.fast
def test_a_rollout_finds_no_room_on_the_nodes_that_were_described(tmp_path):
    nodes = [node(name, "a", status={"allocatable": {"cpu": "9"}}) for name in ("one", "two")]
    web = deployment(container=CAREFUL | {"resources": {"requests": {"cpu": "8"}}})
    survival = survive(application(web, service(), *nodes), tmp_path, "rollout", "zone")
    (finding,) = survival.findings
    assert (finding.cause, finding.category, survival.outcome) == ("no-room-for-surge", "flaw", "degraded")
    assert "0/2 nodes are available: 2 Insufficient cpu" in finding.event
    assert survival.untried == {"zone": "the cluster has only one zone"}


@pytest.mark.soak
def test_an_upgrade_meets_a_budget_over_a_jobs_pod_a_full_quota_and_a_canary(tmp_path):
    web = deployment(replicas=3, container=CAREFUL)
    app = application(
        *inside("job", web, service(), budget(), job()),
        *inside("sound", web, service(), budget(), quota(pods="3")),
        *inside("canary", web, deployment("new", 1, labels={"app": "web", "new": "yes"}, container=CAREFUL), service()),
    )
    survival = survive(app, tmp_path, "upgrade")
    assert texts(survival, "upgrade") == {"job": "blocks the drain", "sound": "unharmed", "canary": "down for 10 s"}
    assert causes(survival) == {("job", "budget-cannot-count"): True, ("canary", "no-disruption-budget"): True}
    assert survival.flaws[0].event.startswith("CalculateExpectedPodCountFailed")  # a stall leads the list


@pytest.mark.parametrize("jobs_node", ["one", "two"])
def test_a_budget_over_a_jobs_pod_blocks_the_drain_wherever_that_pod_lies(jobs_node, tmp_path):
    migration = job()
    migration["spec"]["template"]["spec"]["nodeName"] = jobs_node
    nodes = node("one", "a"), node("two", "a")
    survival = survive(
        application(deployment(container=CAREFUL), service(), budget(), migration, *nodes), tmp_path, "drain"
    )
    assert (texts(survival, "drain"), causes(survival)) == (
        {"": "blocks the drain"},
        {("", "budget-cannot-count"): True},
    )
    assert verdict_of(tmp_path / "drain-web.yaml").outcome == "violated"


def test_a_hang_is_blamed_on_what_lets_it_last(tmp_path):
    late = {"livenessProbe": {"httpGet": {"port": 80}, "initialDelaySeconds": 40, "periodSeconds": 4}}
    store = deployment(replicas=1, container=CAREFUL | late | {"image": "example/mysql"})
    store["spec"]["template"]["spec"]["terminationGracePeriodSeconds"] = 3
    app = application(
        *inside("publishing", deployment(container=CAREFUL), service(publishNotReadyAddresses=True)),
        *inside("unwatched", deployment(replicas=1, container=CAREFUL), service()),
        *inside("store", store, service()),
    )
    survival = survive(app, tmp_path, "hang")
    assert causes(survival) == {
        ("publishing", "publishes-not-ready"): True,
        ("unwatched", "no-liveness-probe"): None,
        ("store", "single-instance"): None,
    }
    # Three periods and a timeout at the worst phase, the hook and the 2 s that a kubelet gives after it, the relist
    # that finds it ended, and the start. The initial delay is long over.
    assert survival.table["hang"]["web.store"].harm.silence == pytest.approx(13 + 5 + 1 + 3, abs=0.1)
    assert survival.left_down == ("web.unwatched", "web.store")


def test_clients_on_the_nodes_suffer_a_local_traffic_policy(tmp_path):
    agents = deployment(kind="DaemonSet", container=CAREFUL)
    del agents["spec"]["replicas"]
    survival = survive(application(agents, service(internalTrafficPolicy="Local")), tmp_path, "rollout", nodes=2)
    assert [each.cause for each in survival.findings] == ["local-traffic-policy", "daemon-start"]
    assert survival.table["rollout"]["web"].harm.share == 1.0


def test_a_stated_start_holds_with_a_probe_too_and_is_no_assumption(tmp_path):
    pair = (deployment(replicas=1, container=CAREFUL, strategy={"type": "Recreate"}), service())
    app = application(*inside("slow", *pair), *inside("usual", *pair))
    row = survive(app, tmp_path, "kill", start_times={"slow/web": 20.0}).table["kill"]
    assert [(round(cell.harm.silence), cell.ground) for cell in row.values()] == [(23, "simulated"), (6, "assumed")]


def test_a_patch_that_makes_a_rollout_stall_is_withdrawn(tmp_path):
    app = application(deployment(replicas=1, container=HASTY), service(), quota(pods="2"))
    harmless, finding = sorted(
        survive(app, tmp_path, "kill", "rollout", second_replicas=("web",)).findings, key=lambda each: each.cause
    )
    assert (finding.cause, finding.patch, finding.proof) == ("one-replica", "", None)
    assert (harmless.cause, harmless.proof.helped) == ("no-graceful-shutdown", True)
    assert "because with it a rollout of Deployment web did not end (FailedCreate" in finding.advice
    assert [file.name for file in tmp_path.glob("*.patch.yaml")] == [harmless.patch]


@pytest.mark.soak
def test_with_all_patches_the_second_answer_has_no_patch(tmp_path):
    live = {"image": "example/web", "livenessProbe": HASTY["readinessProbe"] | {"periodSeconds": 5}}
    app, faults = application(deployment(replicas=1, container=live), service()), ("delete", "upgrade")
    first = survive(app, tmp_path, *faults, second_replicas=("web",))
    assert {each.cause: each.proof.helped for each in first.findings} == dict.fromkeys(
        ("one-replica", "no-disruption-budget", "no-readiness-probe", "no-graceful-shutdown"), True
    )
    patches = [patch for each in first.findings for patch in yaml.safe_load_all((tmp_path / each.patch).read_text())]
    assert survive(app.patched(patches), tmp_path, *faults).findings == ()


def test_what_a_cluster_would_provide_is_stood_in_for_and_what_does_not_start_is_named(tmp_path):
    spread = {"topologyKey": "example.test/capacity", "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}
    pod = {
        "priorityClassName": "critical",
        "serviceAccountName": "web",
        "readinessGates": [{"conditionType": "example.test/healthy"}],
        "nodeSelector": {"pool": "web"},
        "topologySpreadConstraints": [spread | {"labelSelector": {"matchLabels": {"app": "web"}}}],
        "volumes": [{"name": "keys", "csi": {"driver": "secrets.example.test"}}],
    }
    web = deployment(container=CAREFUL | {"envFrom": [{"secretRef": {"name": "keys"}}]}, pod=pod)
    crowded = deployment("api", 4, container=CAREFUL, pod=apart(ZONE, "api"))
    survival = survive(application(web, service(), crowded, service("api"), job()), tmp_path, "kill", zones=3)
    assert (list(survival.services), survival.status) == (["web"], 2)
    assert survival.workloads == {
        "Deployment web": "",
        "Deployment api": "it did not start",
        "Job migrate": "it is meant to end",
    }
    assert [(each.cause, each.event.partition(":")[0]) for each in survival.findings[:1]] == [
        ("never-starts", "FailedScheduling")
    ]


@pytest.mark.costly(seeds=2)
def test_an_outage_as_long_as_the_limit_is_down_under_every_seed(seed, tmp_path):
    """Their outage lasts for three relists, one period of the probe and the lag of the proxies: just the limit."""
    usual = HASTY | {"readinessProbe": {"httpGet": {"port": 80}, "periodSeconds": 6}, "image": "example/postgres"}
    objects = [each for name in "abc" for each in inside(name, deployment(replicas=1, container=usual), service())]
    survival = survive(application(*objects), tmp_path, "kill", seed=seed)
    assert (set(texts(survival, "kill").values()), survival.status) == ({"down for 10 s"}, 1)


@pytest.mark.soak
def test_chance_does_not_tell_equal_services_apart(tmp_path):
    objects = [each for name in "abcd" for each in inside(name, deployment(container=HASTY), service())]
    survival = survive(application(*objects), tmp_path, "delete")
    assert texts(survival, "delete") == dict.fromkeys("abcd", "degraded, 50% for 1.0 s")


@pytest.mark.costly(seeds=2)
def test_one_second_of_one_pod_in_four_shows_under_every_seed_and_in_the_kept_scenario(seed, tmp_path):
    slow = HASTY | {"readinessProbe": {"httpGet": {"port": 80}, "periodSeconds": 5}}
    app = application(deployment(replicas=4, container=slow), service(), budget())
    survival = survive(app, tmp_path, "upgrade", seed=seed)
    assert survival.table["upgrade"]["web"].outcome == "degraded"
    assert [each.cause for each in survival.flaws] == ["no-graceful-shutdown"]
    assert verdict_of(tmp_path / "upgrade.yaml").outcome == "violated"
    assert verdict_of(tmp_path / "upgrade-mended.yaml").outcome == "holds"


@pytest.mark.soak
def test_no_class_of_an_outcome_depends_on_the_seed(tmp_path):
    def classes(seed):
        table = survive(application(*objects), tmp_path, "kill", "hang", "delete", "rollout", seed=seed).table
        return {(fault, name): cell.outcome for fault, row in table.items() for name, cell in row.items()}

    objects = [deployment("many", 8, container=HASTY), deployment("one", 1), deployment(container=CAREFUL)]
    objects += map(service, ("many", "one", "web"))
    assert (first := classes(0)) == classes(1) == classes(2)
    assert set(first.values()) == {"unharmed", "degraded", "down"}


@pytest.mark.fast
@pytest.mark.parametrize(
    ("replicas", "fault", "is_assumed"), [(1, "drain", True), (2, "drain", False), (1, "rollout", False)]
)
def test_an_unharmed_cell_assumes_the_start_only_if_the_new_pod_raced_the_old_ones_hook(replicas, fault, is_assumed):
    app = application(deployment(replicas=replicas, container=CAREFUL), service())
    setup = Setup(app, Stage(6, ()), Options(), dict.fromkeys(app.services, Question("tcp", 80)))
    assert ("start-time" in assumed_by_harm(setup, fault, *app.services, Harm())) is is_assumed


@pytest.mark.fast
def test_a_hang_is_awaited_until_a_probe_with_a_long_timeout_has_given_up(tmp_path):
    live = {"livenessProbe": {"httpGet": {"port": 80}, "periodSeconds": 5, "timeoutSeconds": 5, "failureThreshold": 8}}
    store = deployment(
        replicas=1, container={"image": "example/mysql"} | live, pod={"terminationGracePeriodSeconds": 1}
    )
    assert survive(application(store, service()), tmp_path, "hang", nodes=1).table["hang"]["web"].harm.recovered


def test_the_gap_in_a_lone_stores_rolling_update_is_blamed_on_its_shutdown(tmp_path):
    store = deployment(replicas=1, container=HASTY | {"image": "grafana/grafana"})
    survival = survive(application(store, service()), tmp_path, "rollout")
    assert [(each.cause, each.patch) for each in survival.findings] == [("no-graceful-shutdown", "")]
    report = report_of(survival)
    assert list(report.numbers.values()) == [0], "its advice is not to mend it"
    assert report.headline.endswith("Nothing was found for you to mend.")


@pytest.mark.soak
def test_a_grace_period_that_outlasts_the_run_is_named(tmp_path):
    live = {"livenessProbe": {"httpGet": {"path": "/", "port": 80}}, "image": "grafana/loki"}
    store = deployment(replicas=1, container=HASTY | live, pod={"terminationGracePeriodSeconds": 4800})
    survival = survive(application(store, service()), tmp_path, "hang")
    assert [each.field for each in survival.flaws] == ["spec.template.spec.terminationGracePeriodSeconds"]


@pytest.mark.parametrize(
    ("fault", "objects", "text"),
    [
        ("kill", [deployment(replicas=1, container={"startupProbe": {"tcpSocket": {"port": 80}}})], "down for 15 s"),
        (
            "delete",
            [deployment(replicas=1, kind="StatefulSet", container=MOUNTING, pod=WITH_CLAIM), claim()],
            "down for 16 s",
        ),
    ],
)
@pytest.mark.costly(seeds=2)
def test_a_ticker_or_a_report_of_disks_counts_at_its_worst_phase(fault, objects, text, seed, tmp_path):
    objects[0]["spec"]["template"]["spec"]["containers"][0]["image"] = "example/postgres"
    assert texts(survive(application(*objects, service()), tmp_path, fault, seed=seed), fault) == {"": text}
