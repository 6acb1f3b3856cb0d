"""The setting that causes a harm is named, and what is not the owner's to multiply gets no patch."""

from dataclasses import replace

import pytest

from capstan.survival.application.model import Application
from capstan.survival.application.options import Judge, Options, Stated
from capstan.survival.application.placement import HOSTNAME
from capstan.survival.application.request_kinds import Question
from capstan.survival.application.setup import Setup
from capstan.survival.application.staging import Stage
from capstan.survival.causes.kinds import mistakes_in
from capstan.survival.causes.kinds.kind import Reading
from capstan.survival.command.study import study
from capstan.survival.report.entrances import roles_of
from capstan.survival.trials.observation import JUDGE, Ruling
from tests.capstan.survival.applications import (
    CAREFUL,
    HASTY,
    MOUNTING,
    WITH_CLAIM,
    SimulatedBench,
    apart,
    application,
    budget,
    claim,
    deployment,
    inside,
    manifests,
    obj,
    service,
    survive,
)
from tests.capstan.survival.test_mends import hook

SCRATCH = {"volumes": [{"name": "data", "emptyDir": {}}]}
EAGER = {"rollingUpdate": {"maxUnavailable": 1, "maxSurge": 1}}
RECREATE = {"type": "Recreate"}
STORE = HASTY | {"image": "example/mysql"}


def alone(container=HASTY, **fields):
    return deployment(replicas=1, container=container, **fields)


def probe(kind, **fields):
    return {f"{kind}Probe": {"httpGet": {"port": 80}, **fields}}


def found(folder, fault, options=(), **workloads):
    objects = [each for name, workload in workloads.items() for each in inside(name, workload, service())]
    findings = survive(application(*objects), folder, fault, **dict(options)).findings
    shown = (each for each in findings if not any(incident.behind for incident in each.incidents))
    return {each.full_id.replace("/web.", "/"): each for each in shown}


@pytest.mark.slow
def test_the_strategy_is_named_unless_the_pod_has_to_stop_first(tmp_path):
    findings = found(
        tmp_path,
        "rollout",
        scratch=alone(MOUNTING | {"lifecycle": {}}, pod=SCRATCH, strategy=EAGER),
        plain=alone(strategy=RECREATE),
        store=alone(STORE, strategy=RECREATE),
        disk=alone(MOUNTING, pod=WITH_CLAIM, strategy=EAGER),
    )
    assert set(findings) == {
        "max-unavailable/scratch",
        "no-surge/plain",
        "single-instance/store",
        "single-instance/disk",
    }
    assert findings["max-unavailable/scratch"].patch_helped
    assert "single-instance/web.scratch" in findings["max-unavailable/scratch"].spellings


@pytest.mark.slow
def test_a_setting_that_lets_a_hang_last_for_minutes_is_a_flaw(tmp_path):
    findings = found(
        tmp_path,
        "hang",
        usual=deployment(container=probe("readiness", failureThreshold=6)),
        ready=deployment(container=probe("readiness", failureThreshold=10)),
        live=alone(STORE | probe("liveness", periodSeconds=40)),
        grace=alone(STORE | probe("liveness"), pod={"terminationGracePeriodSeconds": 120}),
    )
    assert {id: each.field.rpartition(".")[2] for id, each in findings.items() if each.is_flaw} == {
        "slow-readiness-probe/ready": "failureThreshold",
        "slow-liveness-probe/live": "periodSeconds",
        "long-grace-period/grace": "terminationGracePeriodSeconds",
    }
    assert findings["slow-readiness-probe/ready"].patch_helped


@pytest.mark.slow
def test_an_initial_delay_is_a_flaw_unless_the_program_needs_it(tmp_path):
    late = alone(STORE | probe("readiness", initialDelaySeconds=90))
    findings = found(tmp_path, "kill", {"start_times": {"slow/web": 80.0}}, quick=late, slow=late)
    assert [id for id, each in findings.items() if each.is_flaw] == ["long-initial-delay/quick"]


def test_a_toleration_of_everything_keeps_the_pod_on_a_lost_node(tmp_path):
    findings = found(tmp_path, "power", {"nodes": 2}, a=alone(STORE, pod={"tolerations": [{"operator": "Exists"}]}))
    assert set(findings) == {"long-toleration/a", "single-instance/a"}


@pytest.mark.slow
def test_a_hook_sleeps_also_after_a_command_that_the_simulator_does_not_know(tmp_path):
    draining = hook("sh", "-c", "curl -X POST --unix /tmp/admin http://localhost/fail; sleep 5")
    assert found(tmp_path, "delete", a=deployment(container=HASTY | draining)) == {}


@pytest.mark.slow
def test_a_workload_that_does_not_start_has_its_reason(tmp_path):
    app = application(
        *(deployment(container=CAREFUL), service(), claim()),
        deployment("sharing", container=MOUNTING, pod=WITH_CLAIM),
        deployment("crowded", 3, pod=apart(HOSTNAME, "crowded")),
        deployment("slow", container=HASTY | probe("liveness", periodSeconds=2)),
    )
    findings = survive(app, tmp_path, "delete", nodes=2, zones=1, start_times={"slow": 20.0}).findings
    assert {each.id: (each.category, each.field.rpartition(".")[2]) for each in findings} == {
        "never-starts/sharing": ("flaw", "volumes"),
        "never-starts/crowded": ("risk", ""),
        "never-starts/slow": ("flaw", "livenessProbe"),
    }


def test_a_workload_without_a_service_is_tried_for_what_it_may_block(tmp_path):
    queue = deployment("queue", 1, container=MOUNTING, pod=WITH_CLAIM)
    app = application(deployment(container=CAREFUL), service(), queue, claim(), budget("queue", minAvailable=1))
    findings = survive(app, tmp_path, "rollout", "drain").findings
    assert {each.id for each in findings} == {"attached-volume/queue", "blocking-budget/queue"}


@pytest.mark.slow
def test_a_drain_waits_for_an_evicted_pod_that_no_node_fits(tmp_path):
    pod = {"nodeSelector": {"topology.kubernetes.io/zone": "a"}}
    app = application(deployment(container=CAREFUL, pod=pod), service(), budget())
    assert "no-room-to-move" in [each.cause for each in survive(app, tmp_path, "drain", nodes=2, zones=2).findings]


class JudgingBench(SimulatedBench):
    """Plays a judge, which the simulator cannot run. It fails if a request has, or under every fault."""

    always_fails = False

    def perform(self, trials):
        for trial in trials:
            clients = [each for each in trial.document["workloads"] if each["name"] != JUDGE]
            ((_, seen),) = super().perform([replace(trial, document={**trial.document, "workloads": clients})])
            has_lost = any(each.failure and each.due >= seen.since for each in seen.requests.get("web", ()))
            fails = bool(trial.fault) and (has_lost or self.always_fails)
            yield trial, replace(seen, rulings=(Ruling(seen.since + 1, int(fails)),))


@pytest.mark.slow
@pytest.mark.parametrize("always_fails", [False, True])
def test_a_judges_failure_names_the_finding_whose_patch_has_ended_it(always_fails, tmp_path):
    bench = JudgingBench(tmp_path)
    bench.always_fails = always_fails
    options = Options(faults=("delete",), judge=Judge(("true",), ".", place="--judge"))
    findings = study(application(deployment(container=HASTY), service()), options, bench).findings
    (judged,) = (each for each in findings if each.id == "judge-failed/delete")
    assert judged.category == ("unexplained" if always_fails else "flaw")
    assert ("no-graceful-shutdown/web" in judged.sentence) is not always_fails


def read(*objects):
    return [kind.key for kind, _ in mistakes_in(Reading(application(*objects, service()), Options()))]


@pytest.mark.parametrize(("sleep", "causes"), [("45", ["hook-outlasts-grace"]), ("30", []), ("infinity", [])])
def test_a_hook_must_fit_into_the_grace_period(sleep, causes):
    assert read(deployment(container=hook("sleep", sleep))) == causes


@pytest.mark.parametrize(
    ("option", "of_program", "causes"),
    [("--upstream", {}, ["sidecar-ends-first"]), ("--upstream", hook("sleep", "5"), []), ("--statsd", {}, [])],
)
def test_the_program_behind_a_proxy_must_wait_too(option, of_program, causes):
    web = deployment(container=CAREFUL | {"args": [f"{option}=127.0.0.1:9000"]})
    program = {"name": "program", "image": "example/program", "ports": [{"containerPort": 9000}], **of_program}
    web["spec"]["template"]["spec"]["containers"].append(program)
    assert read(web) == causes


def controller(image="quay.io/jetstack/certs:1", **of_service):
    account = {"kind": "ServiceAccount", "name": "certs", "namespace": "default"}
    role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "view"}
    return [
        deployment("certs", container=HASTY | {"image": image}, pod={"serviceAccountName": "certs"}),
        service("certs", **of_service),
        obj("rbac.authorization.k8s.io/v1", "ClusterRoleBinding", "certs", subjects=[account], roleRef=role),
    ]


OWN = [deployment(container=HASTY), service()]
TO_CERTS = {"defaultBackend": {"service": {"name": "certs", "port": {"number": 80}}}}


@pytest.mark.parametrize(
    ("objects", "place", "is_vendored"),
    [
        (controller() + OWN, "shop/install.yaml:3", True),
        (controller() + OWN, "shop/charts/certs/templates/a.yaml", True),
        (controller("example/certs") + OWN, "shop/vendor/a.yaml:3", True),
        (controller() + OWN, "shop/templates/a.yaml", False),
        (controller("example/certs") + OWN, "shop/install.yaml:3", False),
        (controller(type="LoadBalancer") + OWN, "shop/install.yaml:3", False),
        (
            [*controller(), *OWN, obj("networking.k8s.io/v1", "Ingress", "a", spec=TO_CERTS)],
            "shop/vendor/a.yaml:3",
            False,
        ),
        (controller(), "shop/install.yaml:3", False),
    ],
)
def test_only_a_copied_controller_beside_an_application_is_vendored(objects, place, is_vendored):
    app = Application(replace(each, source="shop", place_of=lambda _: place) for each in manifests(*objects))
    assert [ref.name for ref in Setup(app, Stage(6, ()), Options()).vendored] == (["certs"] if is_vendored else [])


@pytest.mark.parametrize("stated", [{}, {"certs": Stated(is_entrance=True)}])
def test_a_controller_is_either_an_entrance_or_vendored(stated):
    app = application(*controller(), deployment("boards", container={"image": "grafana/grafana"}), service("boards"))
    setup = Setup(app, Stage(6, ()), Options(services=stated), dict.fromkeys(app.services, Question("tcp", 80)))
    assert (bool(roles_of(setup)["certs"].entrance), bool(setup.vendored)) == (bool(stated), not stated)


@pytest.mark.slow
def test_a_vendored_controller_gets_no_patch(tmp_path):
    findings = survive(application(*controller(), *OWN), tmp_path, "delete").findings
    assert {each.workload: (each.is_vendored, bool(each.patch)) for each in findings} == {
        "certs": (True, False),
        "web": (False, True),
    }
