"""An application is read, checked and fitted to a cluster before anything runs."""

from contextlib import nullcontext

import pytest

from cluster._base.errors import UsageError
from cluster._experiments.scenario import reader
from cluster._experiments.survival import first_run, questions, trials
from cluster._experiments.survival.application import Ref
from cluster._experiments.survival.setup import Options, Setup
from cluster._experiments.survival.staging import HOSTNAME, REQUIRED, ZONE, Stage, stage_for
from cluster._kubernetes.api.pod_selectors import parse_pods
from tests.cluster.experiments.survival.applications import application, deployment, service

WEB = Ref("Deployment", "default", "web")
SERVICE = Ref("Service", "default", "web")


def staged(*objects):
    stage = stage_for(application(*objects), "application.yaml")
    return stage, {(obj["kind"], obj["metadata"]["name"]): obj for obj in stage.objects}


def pod_of(objects, name="web"):
    return objects["Deployment", name]["spec"]["template"]["spec"]


def ways(*objects, world="proc"):
    app = application(*objects)
    return [str(each) for each in questions.candidates(app, app.services[SERVICE], world)]


def test_an_invalid_object_is_refused_at_its_field():
    with pytest.raises(UsageError, match=r"app.yaml:spec.replicas: Deployment web: spec.replicas: Invalid"):
        application(deployment(replicas=-1))


def test_an_object_that_is_there_twice_is_refused():
    with pytest.raises(UsageError, match="Service web is also in"):
        application(service(), service())


def test_the_pods_of_a_canary_are_not_taken_for_those_of_its_workload():
    canary = deployment("canary", labels={"app": "web", "track": "canary"})
    app = application(deployment(), canary)
    assert [each.pods for each in app.workloads.values()] == [
        "default/app=web+track!=*+job-name!=*",
        "default/app=web+track=canary+job-name!=*",
    ]


def test_an_autoscaled_workload_runs_with_its_least_replicas():
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    autoscaler = {
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": "web"},
        "spec": {"scaleTargetRef": target, "maxReplicas": 9},
    }
    _, objects = staged(deployment(replicas=5), autoscaler)
    assert list(objects) == [("Deployment", "web")]
    assert objects["Deployment", "web"]["spec"]["replicas"] == 1


def test_the_cluster_has_the_zones_and_plays_the_nodes_that_pods_name():
    selector = {ZONE: "eu-1c", HOSTNAME: "big-7", "pool": "web", "kubernetes.io/os": "linux"}
    stage, objects = staged(deployment(pod={"nodeSelector": selector}))
    assert (stage.zones, stage.workers) == (("eu-1c", "zone-a"), 4)
    assert pod_of(objects)["nodeSelector"] == {ZONE: "eu-1c", HOSTNAME: "worker-0"}
    assert len(stage.notes) == 2


@pytest.mark.parametrize(("key", "zones", "workers"), [(HOSTNAME, 2, 6), (ZONE, 5, 10)])
def test_pods_that_must_stay_apart_have_room_for_a_rollout(key, zones, workers):
    term = {"topologyKey": key, "labelSelector": {"matchLabels": {"app": "web"}}}
    stage, _ = staged(deployment(replicas=4, pod={"affinity": {"podAntiAffinity": {REQUIRED: [term]}}}))
    assert (len(stage.zones), stage.workers) == (zones, workers)


@pytest.mark.parametrize(("cpu", "kept"), [("500m", "500m"), ("16", "1m")])
def test_requests_are_lowered_only_if_the_pods_would_not_fit(cpu, kept):
    stage, objects = staged(deployment(container={"resources": {"requests": {"cpu": cpu}}}))
    assert pod_of(objects)["containers"][0]["resources"]["requests"]["cpu"] == kept
    assert bool(stage.notes) == (cpu != kept)


@pytest.mark.parametrize("optional", [False, True])
def test_a_missing_secret_is_refused_at_once(optional):
    needy = deployment(container={"envFrom": [{"secretRef": {"name": "keys", "optional": optional}}]})
    if optional:
        assert staged(needy)
    else:
        with pytest.raises(UsageError, match="needs the Secret keys, which no manifest has"):
            staged(needy)


def test_a_page_is_tried_before_the_path_of_a_probe():
    probe = {"readinessProbe": {"httpGet": {"path": "/ready", "port": 9000}}}
    backend = {"service": {"name": "web", "port": {"number": 81}}}
    rule = {"host": "shop.test", "http": {"paths": [{"path": "/cart", "pathType": "Prefix", "backend": backend}]}}
    head = {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": "web"}}
    found = ways(
        deployment(container=probe),
        service("web", {"port": 81, "targetPort": 9000}),
        head | {"spec": {"rules": [rule]}},
    )
    assert found == [
        "GET /cart at port 81",
        "GET / at port 81",
        "GET /ready at port 81",
        "GET / at port 81, any status below 500",
        "TCP at port 81, connections only",
    ]


@pytest.mark.parametrize(("port", "world"), [(5432, "proc"), (6379, "sim"), (9092, "sim")])
def test_a_database_is_not_asked_for_a_page(port, world):
    found = ways(deployment(), service("web", {"port": port}), world=world)
    assert found == [f"TCP at port {port}, with a reply", f"TCP at port {port}, connections only"]


def test_a_headless_service_is_asked_only_if_it_is_the_only_one():
    headless = service("peers", app="web", clusterIP="None")
    for objects, asked in (([headless], "peers"), ([headless, service()], "web")):
        chosen, _ = questions.choose_services(application(deployment(), *objects), ())
        assert [each.name for each in chosen] == [asked]
    assert "clusterIP" not in staged(deployment(), headless)[1]["Service", "peers-asked"]["spec"]


def test_workloads_that_call_each_other_are_struck_in_different_runs_and_in_at_most_four():
    app = application(*(deployment(f"w{n}") for n in range(9)))
    refs = list(app.workloads)
    calls = {refs[n]: frozenset({refs[n - 1]}) for n in range(9)}  # a circle
    layers = Setup(app, stage_for(app, "a"), Options(), calls=calls).layers(app.workloads.values())
    assert [[each.ref.name for each in layer] for layer in layers] == [
        ["w0", "w4", "w8"],
        ["w1", "w5"],
        ["w2", "w6"],
        ["w3", "w7"],
    ]


def test_the_pods_of_a_job_are_not_taken_for_those_of_a_workload_with_the_same_labels():
    (workload,) = application(deployment()).workloads.values()
    assert parse_pods(workload.pods).selects("default", {"app": "web"})
    assert not parse_pods(workload.pods).selects("default", {"app": "web", "job-name": "migrate"})


@pytest.mark.parametrize(
    ("target", "refused_in"), [("http", ()), (8080, ()), ("web", ("sim", "proc")), (8081, ("sim",))]
)
@pytest.mark.parametrize("world", ["sim", "proc"])
def test_a_service_that_leads_to_no_container_is_refused_at_once(target, refused_in, world):
    web = deployment(container={"ports": [{"name": "http", "containerPort": 8080}]})
    app = application(web, service("web", {"port": 80, "targetPort": target}))
    refusal = pytest.raises(UsageError, match="declare 8080, http") if world in refused_in else nullcontext()
    with refusal:
        assert first_run.ways_to_ask(app, Options(world))[0]


def test_the_trial_of_a_zone_is_valid_for_a_running_cluster_that_has_zones():
    app = application(deployment(), service())
    asked = dict.fromkeys(app.services, questions.Question("http", 80, {"path": "/"}))
    setup = Setup(app, Stage(4, ("a", "b")), Options("proc"), asked)
    trial = trials.trial_of(setup, "zone", setup.workloads)
    assert reader.read(trials.to_yaml(trial.document), trial.name).shape.zones == ("a", "b")
