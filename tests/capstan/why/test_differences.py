"""What the planted causes leave out: recorded runs, kinds without rules of ours, and the forms of a headline."""

import json
from dataclasses import replace

import pytest

import capstan
from capstan.execution.runner import simulate
from capstan.scenario import files
from capstan.why.explainer import Explainer
from capstan.why.loading import evidence_of_run
from tests.zoo.objects import pod, service, workload

pytestmark = pytest.mark.slow

WIDGETS = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "widgets.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "widgets", "kind": "Widget"},
        "versions": [
            {
                "name": "v1",
                "served": True,
                "storage": True,
                "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}},
            }
        ],
    },
}


def widget(name, **status):
    return {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}, "status": status}


def ingress(name, backend, port):
    spec = {"defaultBackend": {"service": {"name": backend, "port": {"number": port}}}}
    return {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": {"name": name}, "spec": spec}


def needing(name, **container):
    spec = pod("x")["spec"]
    spec["containers"][0].update(container)
    return workload("Deployment", name, replicas=1, pod=spec)


def roots(answer):
    return [(root.kind, root.subject, root.field) for root in answer.roots]


@pytest.fixture(scope="module")
def cluster():
    with capstan.Cluster.simulated(masters=1, workers=2) as cluster:
        cluster.apply([WIDGETS, workload("Deployment", "web", replicas=2), service("web")])
        cluster.wait("deployment web ready = 2")
        yield cluster


@pytest.mark.fast
def test_an_ingress_leads_to_its_service_and_port(cluster):
    port = cluster.get("service", "web")["spec"]["ports"][0]["port"]
    cluster.apply([ingress("good", "web", port), ingress("typo", "wbe", port), ingress("port", "web", 1)])
    assert cluster.why("ingress/good").differences == ()
    assert roots(cluster.why("ingress/typo")) == [
        ("manifest", "Ingress/default/typo", "spec.defaultBackend.service.name")
    ]
    assert roots(cluster.why("ingress/port")) == [
        ("manifest", "Ingress/default/port", "spec.defaultBackend.service.port")
    ]


@pytest.mark.fast
def test_a_custom_kind_is_explained_by_its_conditions_and_by_what_it_owns(cluster):
    unready = {"conditions": [{"type": "Ready", "status": "False", "reason": "NoLicence"}]}
    cluster.apply([widget("sad", **unready), widget("owner", **unready), widget("odd", conditions=[7, {"type": []}])])
    owner = {"apiVersion": "example.com/v1", "kind": "Widget", "name": "owner", "controller": True}
    owned = needing("owned", image="busybox", command=["sh", "-c", "exit 3"])
    owned["metadata"]["ownerReferences"] = [{**owner, "uid": cluster.get("widget", "owner")["metadata"]["uid"]}]
    cluster.apply(owned)
    cluster.sleep(3)
    sad = cluster.why("widget/sad")
    assert ("NoLicence" in sad.headline, len(sad.differences), sad.roots) == (True, 1, ())
    assert roots(cluster.why("widget/owner")) == [
        ("program", "Deployment/default/owned", "spec.template.spec.containers[0]")
    ]
    assert cluster.why("widget/odd").differences == ()


@pytest.mark.fast
def test_a_deleted_config_map_is_the_root_and_an_earlier_moment_is_still_as_wanted(cluster):
    settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}}
    reader = needing("reader", envFrom=[{"configMapRef": {"name": "settings"}}])
    cluster.apply([settings, reader])
    cluster.sleep(3)
    cluster.delete("configmap", "settings")
    cluster.apply({**reader, "spec": {**reader["spec"], "replicas": 2}})
    cluster.sleep(2)
    assert roots(cluster.why("deployment/reader")) == [("request", "ConfigMap/default/settings", "")]
    before = cluster.why("deployment/reader", at=-3)
    assert before.headline.startswith("All is as wanted: Deployment reader has 1 of 1 pod ready. The latest change")


@pytest.mark.fast
def test_the_api_is_behind_a_node_that_no_manager_misses():
    with capstan.Cluster.simulated(masters=1, workers=2) as cluster:
        cluster.apply(workload("Deployment", "web", replicas=2))
        cluster.wait("deployment web ready = 2")
        cluster.kill("controller-manager-0")
        cluster.poweroff("worker-1")
        cluster.pause("scheduler-0")
        cluster.sleep(30)
        answer = cluster.why("deployment/web")
    assert answer.headline.startswith("The API says that Deployment web has 2 of 2 pods ready, but ")
    assert {root.text for root in answer.roots} == {"controller-manager-0 was killed", "worker-1 lost power"}
    assert str(answer).endswith("Also in force: pause scheduler-0.")


@pytest.fixture(scope="module")
def run():
    selector = {"matchLabels": {"app": "web"}}
    budget = {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "all"}}
    objects = [
        {**budget, "spec": {"selector": selector, "maxUnavailable": 0}},
        workload("Deployment", "web", replicas=1),
        needing("secretless", envFrom=[{"secretRef": {"name": "absent"}}]),
        service("typo"),
    ]
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", "masters": 1, "workers": 1, "objects": objects},
        "steadyState": ["pods app=web ready = 1"],
        "timeline": [{"wait": "1s"}, {"drain": "worker-0", "within": "3s", "for": "4s"}],
        "duration": "5s",
        "checks": ["faults-hit"],
    }
    return simulate(files.parse(json.dumps(document), "why.yaml"), 0)


@pytest.mark.fast
@pytest.mark.parametrize(
    ("subject", "seconds", "root", "field"),
    [
        ("deployment/secretless", 0.9, "Deployment/default/secretless", "envFrom[0].secretRef"),
        ("service/typo", 0.9, "Service/default/typo", "spec.selector"),
        ("node/worker-0", 3, "PodDisruptionBudget/default/all", "spec.maxUnavailable"),
        ("pdb/all", 3, "PodDisruptionBudget/default/all", "spec.maxUnavailable"),
    ],
)
def test_a_run_has_its_roots_without_the_kinds_that_it_does_not_record(run, subject, seconds, root, field):
    answer = Explainer(evidence_of_run(run)).explain(subject, run.meta.phases["timeline"][0] + seconds)
    assert (answer.roots[0].subject, answer.roots[0].field.endswith(field)) == (root, True), answer


@pytest.mark.fast
@pytest.mark.parametrize("subject", ["deployment/secretless", "service/typo"])
def test_without_the_objects_a_creation_is_still_not_the_reason(run, subject):
    evidence = replace(evidence_of_run(run), objects=None)
    answer = Explainer(evidence).explain(subject, run.meta.phases["timeline"][0] + 0.9)
    assert (len(answer.differences), answer.roots, "you created" in answer.headline) == (1, (), False), answer


@pytest.mark.fast
def test_a_kind_that_no_controller_has_touched_is_not_called_as_wanted(cluster):
    cluster.apply({key: value for key, value in widget("idle").items() if key != "status"})
    assert cluster.why("widget/idle").headline.startswith("No controller has written a status for Widget idle")


@pytest.mark.fast
def test_a_binding_leads_to_an_account_that_does_not_exist(cluster):
    group = "rbac.authorization.k8s.io"
    binding = {"apiVersion": f"{group}/v1", "kind": "RoleBinding", "metadata": {"name": "read"}}
    role, account = (
        {"apiGroup": group, "kind": "ClusterRole", "name": "view"},
        {"kind": "ServiceAccount", "name": "typo"},
    )
    cluster.apply({**binding, "roleRef": role, "subjects": [account]})
    assert "ServiceAccount/default/typo" in [root.other for root in cluster.why("rolebinding/read").roots]


def test_a_pod_that_has_ended_with_its_machine_twice_is_not_blamed_and_a_loss_is_named_beside_the_obstacle():
    with capstan.Cluster.simulated(masters=1, workers=2) as cluster:
        cluster.apply(workload("Deployment", "web", replicas=2))
        cluster.wait("deployment web ready = 2")
        for _ in range(2):
            cluster.strike("poweroff: worker-1", lasting=1)
            cluster.sleep(4)
        assert cluster.why("deployment/web").differences == ()
        cluster.kill("scheduler-0")
        cluster.poweroff("worker-1")
        cluster.sleep(20)
        texts = [root.text for root in cluster.why("deployment/web").roots]
    assert texts == ["scheduler-0 was killed", "worker-1 lost power"]


def test_a_paused_leader_is_not_said_to_lead_where_a_second_fault_prevents_its_successor():
    with capstan.Cluster.simulated(workers=0) as cluster:
        leader = cluster.status().leader
        follower = next(name for name in ("store-0", "store-1") if name != leader)
        cluster.kill(follower)
        cluster.pause(leader)
        cluster.sleep(3)
        answer = cluster.why("leader:store")
    assert answer.headline.startswith("The store has no leader")
    assert {root.text for root in answer.roots} == {f"{follower} was killed", f"{leader} was paused"}


@pytest.mark.fast
def test_a_failed_request_leads_to_the_mistake_in_its_service():
    web = service("web")
    web["spec"]["ports"][0]["targetPort"] = 8080
    document = {
        "capstan": 1,
        "cluster": {
            "profile": "fast",
            "masters": 1,
            "workers": 1,
            "objects": [needing("web", ports=[{"containerPort": 80}]), web],
        },
        "workload": {"type": "http", "rate": 2, "options": {"service": "web"}},
        "steadyState": ["pods app=web ready = 1"],
        "duration": "2s",
        "checks": [{"availability": {"atMost": "0%"}}],
    }
    run = simulate(files.parse(json.dumps(document), "why.yaml"), 0)
    explainer = Explainer(evidence_of_run(run))
    assert roots(explainer.explain("op/3")) == [("manifest", "Service/default/web", "spec.ports[0].targetPort")]
    assert "you created" not in explainer.explain("op/0").headline


def test_a_pod_that_keeps_a_mistake_after_its_repair_is_named(cluster):
    def database(port):
        spec = pod("x")["spec"]
        spec["containers"][0].update(image="nginx", command=None, readinessProbe={"tcpSocket": {"port": port}})
        return workload("StatefulSet", "stuck", replicas=2, pod=spec)

    cluster.apply(database(81))
    cluster.sleep(12)
    assert "older template" not in cluster.why("statefulset/stuck").headline
    cluster.apply(database(80))
    cluster.sleep(12)
    headline = cluster.why("statefulset/stuck").headline
    assert "stuck-0 still has an older template" in headline
    assert headline.endswith("stuck-0 gets the new one only when you delete it.")
    cluster.delete("pod", "stuck-0")
    cluster.wait("statefulset stuck ready = 2")


@pytest.mark.parametrize(
    ("name", "images", "target", "field"),
    [
        ("usual", ["nginx"], 80, None),
        ("unusual", ["nginx"], 8080, "spec.ports[0].targetPort"),
        ("unknown", ["example.com/shop"], 8080, None),
        ("mixed", ["nginx", "redis"], 80, "spec.selector"),
    ],
)
def test_a_target_port_is_compared_with_the_ports_of_well_known_servers(cluster, name, images, target, field):
    for number, image in enumerate(images):
        metadata = {"name": f"{name}-{number}", "labels": {"tier": name}}
        spec = {"containers": [{"name": "main", "image": image}]}
        cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    spec = {"selector": {"tier": name}, "ports": [{"port": 80, "targetPort": target}]}
    cluster.apply({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec})
    cluster.sleep(6)
    answer = cluster.why(f"service/{name}")
    assert [root.field for root in answer.roots] == ([field] if field else []), answer.headline


def test_a_scaling_that_an_autoscaler_has_undone_is_the_latest_change(cluster):
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "capped"}
    scaler = {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "capped"}}
    cluster.apply(workload("Deployment", "capped", replicas=1))
    cluster.apply({**scaler, "spec": {"scaleTargetRef": target, "maxReplicas": 1}})
    cluster.sleep(6)
    cluster.apply(workload("Deployment", "capped", replicas=3))
    cluster.sleep(60)
    assert "autoscaled capped from 3 to 1" in cluster.why("deployment/capped").headline


@pytest.mark.fast
def test_a_fault_of_all_apiservers_is_in_force():
    with capstan.Cluster.simulated(masters=1, workers=1) as cluster:
        cluster.apply(workload("Deployment", "web", replicas=1))
        cluster.wait("deployment web ready = 1")
        cluster.api("error", kinds="Secret")
        assert len(cluster.why("deployment/web").in_force) == 1


def test_the_output_of_a_probe_stays_out_of_the_answer(cluster):
    probe = {"exec": {"command": ["sh", "-c", "echo $DB_PASSWORD; exit 3"]}}
    cluster.apply(needing("talkative", env=[{"name": "DB_PASSWORD", "value": "canary"}], readinessProbe=probe))
    cluster.sleep(12)
    assert any("canary" in event["message"] for event in cluster.list("events"))
    answer = str(cluster.why("deployment/talkative"))
    assert "its command exited with code 3" in answer
    assert "canary" not in answer
