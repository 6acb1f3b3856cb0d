"""An application is read, checked and fitted to a cluster before anything runs."""

import pytest

from capstan.scenario import reader
from capstan.survival.application import request_kinds, stand_ins
from capstan.survival.application.disks import Disk, disk_of
from capstan.survival.application.model import Ref
from capstan.survival.application.options import Options
from capstan.survival.application.placement import HOSTNAME, ZONE
from capstan.survival.application.setup import Setup
from capstan.survival.application.staging import Stage, stage_for
from capstan.survival.application.yaml_files import to_yaml
from capstan.survival.trials import scenarios
from cluster.api.pod_selectors import parse_pods
from cluster.base.errors import UsageError
from tests.capstan.survival.applications import (
    WITH_CLAIM,
    apart,
    application,
    claim,
    deployment,
    inside,
    job,
    manifests,
    node,
    obj,
    service,
)

WEB = Ref("Deployment", "default", "web")
SERVICE = Ref("Service", "default", "web")


def staged(*objects, **options):
    stage = stage_for(application(*objects), Options(**options), "application.yaml")
    return stage, {(each["kind"], each["metadata"]["name"]): each for each in stage.objects}


def pod_of(objects, name="web"):
    return objects["Deployment", name]["spec"]["template"]["spec"]


def ways(*objects, world="proc"):
    app = application(*objects)
    return [str(each) for each in request_kinds.candidates(app, app.services[SERVICE], world)]


def test_an_invalid_object_is_refused_at_its_field():
    with pytest.raises(UsageError, match=r"app.yaml:spec.replicas: Deployment web: spec.replicas: Invalid"):
        application(deployment(replicas=-1))


def test_all_invalid_objects_are_refused_at_once():
    with pytest.raises(UsageError, match=r"(?s)2 errors.*Deployment a: .*Deployment b: "):
        application(deployment("a", replicas=-1), deployment("b", replicas=-1))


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
    assert (stage.zones, stage.workers) == (("eu-1c", "zone-a", "zone-b"), 6)
    assert pod_of(objects)["nodeSelector"] == {ZONE: "eu-1c", HOSTNAME: "worker-0"}
    assert len(stage.notes) == 2


@pytest.mark.parametrize(
    ("key", "replicas", "zones", "workers"),
    [(HOSTNAME, 4, 3, 6), (HOSTNAME, 6, 3, 9), (ZONE, 3, 3, 6), (ZONE, 4, 4, 8)],
)
def test_a_cloud_adds_a_node_for_a_rollout_but_no_zone(key, replicas, zones, workers):
    stage, _ = staged(deployment(replicas=replicas, pod=apart(key)))
    assert (len(stage.zones), stage.workers) == (zones, workers)


@pytest.mark.parametrize(
    ("options", "shape"), [({"zones": 2}, (2, 4)), ({"nodes": 2}, (2, 2)), ({"zones": 1, "nodes": 5}, (1, 5))]
)
def test_stated_zones_and_nodes_hold_even_if_the_pods_need_more(options, shape):
    stage, _ = staged(deployment(replicas=3, pod=apart(ZONE)), **options)
    assert (len(stage.zones), stage.workers) == shape


def test_nodes_among_the_manifests_describe_the_cluster():
    taints = [
        {"key": "gpu", "effect": "NoSchedule"},
        {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"},
    ]
    big = node("big", "b", {"pool": "gpu", "unused": "x"}, spec={"taints": taints}, status={"allocatable": {"cpu": 64}})
    web = deployment(pod={"nodeSelector": {"pool": "gpu"}})
    stage, objects = staged(web, node("one", "a"), node("two", "a"), big)
    assert [each.zone for each in stage.topology.nodes] == ["a", "a", "b"]
    assert stage.capacity["worker-2"] == {"cpu": "64"}
    assert objects["Node", "worker-2"]["metadata"]["labels"] == pod_of(objects)["nodeSelector"] == {"pool": "gpu"}
    assert objects["Node", "worker-2"]["spec"]["taints"] == taints[:1]
    with pytest.raises(UsageError, match="--zones: the manifests have Nodes"):
        staged(web, big, zones=2)


def test_a_cordoned_node_has_no_room():
    stage, _ = staged(deployment(), node("one", "a"), node("two", "a", spec={"unschedulable": True}))
    assert (stage.workers, "the Node two" in stage.notes[1]) == (1, True)


def test_of_many_nodes_each_zone_and_pool_is_played():
    many = [node(f"n{number}", "a") for number in range(200)]
    stage, _ = staged(deployment(pod={"nodeSelector": {"pool": "x"}}), *many, node("last", "b", {"pool": "x"}))
    assert (stage.workers, stage.zones) == (24, ("a", "b"))


def test_requests_stay_and_the_nodes_have_room_for_them():
    requests = {"cpu": "16", "memory": "64Gi"}
    stage, objects = staged(deployment(container={"resources": {"requests": requests, "limits": {"a.test/gpu": 1}}}))
    assert pod_of(objects)["containers"][0]["resources"]["requests"] == requests
    assert "a.test/gpu" in stage.capacity["worker-0"]


def storage_class(name, provisioner, *, is_default=False, **fields):
    found = obj("storage.k8s.io/v1", "StorageClass", name, provisioner=provisioner, **fields)
    found["metadata"]["annotations"] = {"storageclass.kubernetes.io/is-default-class": str(is_default).lower()}
    return found


def volume(**source):
    spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "own", **source}
    return obj("v1", "PersistentVolume", "disk", spec=spec)


ON_ONE_NODE = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": HOSTNAME, "operator": "Exists"}]}]}}
REGIONAL = {"parameters": {"replication-type": "regional-pd"}}


@pytest.mark.parametrize(
    ("spec", "others", "disk"),
    [
        ({}, [], Disk("zone", True, is_assumed=True)),
        ({"storageClassName": "standard"}, [], Disk("zone", True, is_assumed=True)),
        ({"storageClassName": "local-path"}, [], Disk("node", True, is_assumed=True)),
        ({"accessModes": ["ReadWriteMany"]}, [], Disk("cluster", False)),
        ({}, [storage_class("fast", "rancher.io/local-path", is_default=True)], Disk("node", True)),
        ({}, [storage_class("local", "ebs.csi.aws.com", is_default=True)], Disk("zone", True)),
        ({"storageClassName": "r"}, [storage_class("r", "pd.csi.storage.gke.io", **REGIONAL)], Disk("cluster", True)),
        ({"storageClassName": "own"}, [volume(local={"path": "/a"}, nodeAffinity=ON_ONE_NODE)], Disk("node", True)),
        ({"volumeName": "disk"}, [volume(nfs={"server": "nas", "path": "/a"})], Disk("cluster", False)),
    ],
)
def test_a_disk_reaches_as_far_as_its_volume_or_class_says(spec, others, disk):
    app = application(claim(**spec), *others)
    assert disk_of(app, app.objects("PersistentVolumeClaim")[0]) == disk


def test_the_class_of_the_old_annotation_counts_and_is_replaced():
    old = claim() | {"metadata": {"name": "data", "annotations": {"volume.beta.kubernetes.io/storage-class": "fast"}}}
    _, objects = staged(deployment(pod=WITH_CLAIM), old, storage_class("fast", "k8s.io/minikube-hostpath"))
    staged_claim = objects["PersistentVolumeClaim", "data"]
    assert (staged_claim["spec"]["storageClassName"], staged_claim["metadata"]["annotations"]) == ("standard", {})


@pytest.mark.parametrize("optional", [False, True])
def test_a_missing_secret_gets_a_stand_in_with_the_keys_that_are_read(optional):
    source = {"secretKeyRef": {"name": "keys", "key": "token", "optional": optional}}
    stage, objects = staged(deployment(container={"env": [{"name": "TOKEN", "valueFrom": source}]}))
    assert objects.get(("Secret", "keys"), {}).get("stringData") == (None if optional else {"token": "stand-in"})
    assert any("the Secret keys" in note for note in stage.notes) != optional


def test_no_stand_in_is_in_the_way_of_a_real_job():
    needy = deployment(container={"envFrom": [{"secretRef": {"name": "keys"}}]})
    assert ("Secret", "keys") in staged(needy, job())[1]
    assert ("Secret", "keys") not in staged(needy, job(), world="proc")[1]


def test_no_stand_in_hides_that_helm_deletes_a_hook():
    app = application(deployment(container={"envFrom": [{"configMapRef": {"name": "settings"}}]}))
    with pytest.raises(UsageError, match="needs the ConfigMap settings, which helm deletes"):
        stand_ins.refuse_deleted_hooks(app, list(manifests(obj("v1", "ConfigMap", "settings"))))


def test_commands_for_a_real_image_cannot_fail_in_the_simulator():
    failing = {"exec": {"command": ["test", "-f", "/ready"]}}
    init = [{"name": "wait", "image": "busybox", "command": ["sh", "-c"], "args": ["sleep 7; false"]}]
    web = deployment(
        container={"readinessProbe": failing, "lifecycle": {"postStart": failing}}, pod={"initContainers": init}
    )
    simulated, real = pod_of(staged(web)[1]), pod_of(staged(web, world="proc")[1])
    assert simulated["initContainers"][0]["command"] == ["sleep", "7"]
    assert "/ready" not in str(simulated)
    assert real == web["spec"]["template"]["spec"]


def test_the_simulator_gets_no_secret_value():
    secret = obj("v1", "Secret", "keys", stringData={"token": "canary"}, sops={"mac": "x"})
    assert "canary" not in str(staged(deployment(), secret)[0].objects)


def test_a_webhook_outside_of_the_application_is_never_called():
    hooks = [{"name": "a.example.test", "clientConfig": {"url": "https://hook.example.test/"}}]
    configuration = obj("admissionregistration.k8s.io/v1", "MutatingWebhookConfiguration", "a", webhooks=hooks)
    assert list(staged(deployment(), configuration, world="proc")[1]) == [("Deployment", "web")]


@pytest.mark.parametrize(
    ("times", "probe", "seconds"),
    [({}, None, 3.0), ({}, 1, 1.5), ({"": 20.0}, 1, 20.0), ({"": 20.0, "web": 5.0}, None, 5.0)],
)
def test_an_assumed_start_is_never_slower_than_the_probes_allow(times, probe, seconds):
    live = {"livenessProbe": {"tcpSocket": {"port": 80}, "periodSeconds": probe}} if probe else {}
    assert Options(start_times=times).start_of(application(deployment(container=live)).workloads[WEB]) == seconds


def test_a_port_that_says_grpc_is_asked_for_no_page_whatever_its_number():
    found = ways(deployment(), service("web", {"name": "grpc", "port": 8080}), world="sim")
    assert found == ["TCP at port 8080, with a reply", "TCP at port 8080, connections only"]


def test_workloads_under_one_quota_are_rolled_out_in_different_runs():
    app = application(deployment(), deployment("api"), obj("v1", "ResourceQuota", "team", spec={"hard": {"pods": 5}}))
    setup, workloads = Setup(app, Stage(4, ()), Options()), list(app.workloads.values())
    assert [len(scenarios.groups(setup, fault, workloads, None)) for fault in ("rollout", "delete")] == [2, 1]


def test_the_successor_of_a_pod_with_an_attached_disk_prefers_another_node():
    assert "podAntiAffinity" in pod_of(staged(deployment(replicas=1, pod=WITH_CLAIM), claim())[1])["affinity"]


def test_workloads_behind_one_service_are_struck_in_different_runs():
    versions = [deployment(name, labels={"app": "web", "version": name}) for name in ("v1", "v2")]
    app = application(*versions, service())
    setup = Setup(app, Stage(4, ()), Options(), dict.fromkeys(app.services, request_kinds.Question("tcp", 80)))
    assert list(map(len, setup.layers(setup.workloads))) == [1, 1]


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
        chosen, _ = request_kinds.choose_services(application(deployment(), *objects), ())
        assert [each.name for each in chosen] == [asked]
    assert "clusterIP" not in staged(deployment(), headless)[1]["Service", "peers-asked"]["spec"]


def test_workloads_that_call_each_other_are_struck_in_different_runs_and_in_at_most_four():
    app = application(*(deployment(f"w{n}") for n in range(9)))
    refs = list(app.workloads)
    calls = {refs[n]: frozenset({refs[n - 1]}) for n in range(9)}  # a circle
    layers = Setup(app, stage_for(app, Options(), "a"), Options(), calls=calls).layers(app.workloads.values())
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


def test_the_trial_of_a_zone_is_valid_for_a_running_cluster_that_has_zones():
    app = application(deployment(), service())
    asked = dict.fromkeys(app.services, request_kinds.Question("http", 80, {"path": "/"}))
    setup = Setup(app, Stage(4, ("a", "b")), Options("proc"), asked)
    trial = scenarios.trial_of(setup, "zone", [each.ref for each in setup.workloads])
    assert reader.read(to_yaml(trial.document), trial.name).shape.zones == ("a", "b")


def test_a_needed_object_in_another_namespace_is_named():
    web = deployment(container={"envFrom": [{"configMapRef": {"name": "settings"}}]})
    app = application(web, service(), *inside("shop", obj("v1", "ConfigMap", "settings")))
    assert any("have only in shop; -n" in note for note in stage_for(app, Options(), "a").notes)


def test_a_cost_of_requests_is_left_out_and_named():
    web = deployment()
    web["spec"]["template"]["spec"]["containers"][0]["env"] = [{"name": "CAPSTAN_REQUEST_CPU", "value": "20ms"}]
    stage, objects = staged(web, service())
    assert pod_of(objects)["containers"][0]["env"][0] == {"name": "CAPSTAN_REQUEST_CPU", "value": "0"}
    assert any("overload was not tried" in note for note in stage.notes)
