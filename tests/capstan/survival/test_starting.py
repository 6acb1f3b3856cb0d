"""What starts in its owner's cluster starts and answers in the run without faults."""

import json

import pytest

from capstan.survival.application.intake import take_in
from capstan.survival.application.options import Options
from capstan.survival.application.placement import HOSTNAME, REQUIRED
from capstan.survival.causes.first_run import first_run
from capstan.survival.command import world
from capstan.survival.command.arguments import Arguments
from capstan.survival.command.preparation import prepare
from capstan.survival.sources.manifest_files import invalid
from capstan.survival.sources.output_filter import OutputFilter
from cluster.base.errors import UsageError
from nodes.images.catalogue import CATALOGUE
from nodes.images.reference import Reference
from tests.capstan.survival.applications import SimulatedBench, application, deployment, manifests, obj, service

OWN = {"image": "example.test/nginx:1", "readinessProbe": {"httpGet": {"port": 8080}}}
MOUNT = {"volumeMounts": [{"name": "it", "mountPath": "/run/it"}]}


def projected(**source):
    return {"volumes": [{"name": "it", "projected": {"sources": [source]}}]}


TOKEN = projected(serviceAccountToken={"path": "token", "audience": "mesh"})
BESIDE = [{"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": "elsewhere"}}}]
BY_NAME = {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["mine"]}]}]}
GUARDED = {"image": "example/web", "command": ["sh", "-c", 'if [ -z "$URL" ]; then exit 1; fi; exec web']}
VALID = {
    "beside-another": (80, {}, {"affinity": {"podAffinity": {REQUIRED: BESIDE}}}),
    "named-node": (80, {}, {"affinity": {"nodeAffinity": {REQUIRED: BY_NAME}}}),
    "variable-of-image": (80, GUARDED, {}),
    "token": (80, MOUNT, TOKEN),
    "token-of-account": (80, MOUNT, TOKEN | {"serviceAccountName": "mine"}),
    "authority": (80, MOUNT, projected(configMap={"name": "kube-root-ca.crt"})),
    "own-image": (8080, OWN, {}),
    "database": (5432, {"image": "postgres:16", "envFrom": [{"secretRef": {"name": "elsewhere"}}]}, {}),
}


@pytest.mark.slow
def test_valid_manifests_start_and_answer(tmp_path):
    bare = obj("v1", "Pod", "bare", spec={"containers": [{"name": "a", "image": "nginx", **MOUNT}], **TOKEN})
    objects = [bare, service("ranged", app="token", type="LoadBalancer", loadBalancerSourceRanges=["10.1.0.0/0"])]
    for name, (port, container, pod) in VALID.items():
        objects += [deployment(name, 1, container=container, pod=pod), service(name, {"port": port})]
    first = first_run(application(*objects), Options(world="sim"), SimulatedBench(tmp_path), None)
    assert (first.reading.unstarted, first.reading.silent) == ({}, {})


def test_a_cidr_with_host_bits_is_its_network():
    def policy(cidr, excepted):
        spec = {"podSelector": {}, "ingress": [{"from": [{"ipBlock": {"cidr": cidr, "except": [excepted]}}]}]}
        return list(manifests(obj("networking.k8s.io/v1", "NetworkPolicy", "web", spec=spec)))

    given = policy("10.10.0.0/0", "10.1.2.3/16")
    app, (note,) = take_in(given)
    assert not given[0].checked.errors
    assert [each.object for each in app.manifests.values()] == [policy("0.0.0.0/0", "10.1.0.0/16")[0].object]
    assert "refuses it from 1.36 on" in note


def test_an_ingress_without_rules_is_left_out_with_a_note():
    given = list(manifests(obj("networking.k8s.io/v1", "Ingress", "web", spec={"rules": None})))
    assert not list(invalid(given))
    assert take_in(given)[1] == ["Left out, because Kubernetes refuses an Ingress without rules: Ingress web."]


@pytest.mark.parametrize("image", CATALOGUE)
def test_no_command_of_a_manifest_runs_unless_its_image_is_loaded_or_the_user_asks(image, tmp_path, monkeypatch):
    monkeypatch.setattr(world, "_obstacle", lambda: "")
    monkeypatch.setattr(world, "require_linux", lambda *_, **__: None)
    loaded = {Reference.parse(OWN["image"])}
    monkeypatch.setattr(world.Registry, "find", lambda self, name: name if name in loaded else None)
    pod = {"spec": {"restartPolicy": "Never", "containers": [{"name": "job", "image": image, "command": ["true"]}]}}
    nightly = obj(
        "batch/v1", "CronJob", "nightly", spec={"schedule": "@daily", "jobTemplate": {"spec": {"template": pod}}}
    )
    both = application(deployment(container={"image": image})), application(deployment(container=OWN), nightly)

    def worlds(wanted):
        return [world.choose_world(each, wanted, tmp_path)[0] for each in both]

    assert (worlds(""), worlds("proc")) == (["sim", "sim"], ["proc", "proc"])
    loaded.add(Reference.parse(image))
    assert worlds("") == ["proc", "proc"]


def test_settings_that_came_with_the_manifests_do_not_ask_for_real_containers(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(world, "require_linux", lambda *_, **__: None)
    (tmp_path / "app.yaml").write_text(json.dumps(deployment(container={"image": "busybox", "command": ["true"]})))
    (tmp_path / "survive.yaml").write_text("survive: 1\nworld: proc\n")

    def chosen(**given):
        return prepare(
            Arguments(("app.yaml",), pod_network="loopback", **given), tmp_path, OutputFilter()
        ).options.world

    with pytest.raises(UsageError) as refused:
        chosen()
    assert refused.value.place == "survive.yaml"
    assert [chosen(world="proc"), chosen(config="survive.yaml"), chosen(world="sim")] == ["proc", "proc", "sim"]


def test_a_stated_use_chooses_the_simulator(tmp_path):
    costly = application(deployment(container={"env": [{"name": "CAPSTAN_REQUEST_CPU", "value": "1ms"}]}))
    assert world.choose_world(costly, "", tmp_path) == ("sim", ["Only the simulator reads CAPSTAN_REQUEST_CPU."])
    with pytest.raises(UsageError, match="no effect"):
        world.choose_world(costly, "proc", tmp_path)
