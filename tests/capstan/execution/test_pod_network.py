"""How a scenario, `run`, a hunt and `survive` choose the pod network, and what the simulator makes of it."""

import asyncio
import errno
import json
from dataclasses import replace

import pytest

import capstan
from capstan.checkers.registry import CHECKS
from capstan.execution.cluster_setup import check_supported
from capstan.execution.recording import run_directory
from capstan.runs import runs
from capstan.runs.requirements import check_requirements
from capstan.scenario import files
from capstan.scenario.cluster_options.components import with_pod_network
from capstan.scenario.workloads.tcp_options import TcpRequest
from capstan.survival.command.world import choose_pod_network
from capstan.workloads import http_real
from capstan.workloads.http_request import HttpRequest
from cluster.base.errors import StatusError, UsageError
from cluster.config.address_plan import AddressPlan
from cluster.config.spec import ClusterSpec
from cluster.proc.netns import support

GUARDED = """
capstan: 1
name: guarded
title: Only private addresses are let in
cluster:
  profile: fast
  masters: 1
  workers: 1
  objects:
  - {apiVersion: v1, kind: Pod, metadata: {name: w, labels: {app: web}}, spec: {containers: [{name: c, image: nginx}]}}
  - {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}
  - apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    metadata: {name: web}
    spec: {podSelector: {}, ingress: [{from: [{ipBlock: {cidr: 10.240.254.1/32}}]}]}
workload: {type: http, clients: 1, rate: 10, options: {service: web}}
steadyState: [endpoints web = 1]
duration: 3s
checks: [{availability: {atLeast: 100%}}]
"""


def scenario(network="", **shape):
    read = with_pod_network(files.parse(GUARDED, "guarded.yaml", None, CHECKS), network)
    return replace(read, shape=replace(read.shape, **shape))


@pytest.fixture
def without_veth(monkeypatch):
    monkeypatch.setattr(support, "unavailable", lambda: "there is no veth")


@pytest.mark.slow
def test_the_simulator_has_private_addresses_on_any_machine_and_the_folder_keeps_the_network(tmp_path, without_veth):
    (file := tmp_path / "guarded.yaml").write_text(GUARDED)
    assert capstan.run(file, world="sim").outcome != "holds"
    assert capstan.run(file, world="sim", pod_network="private", out=tmp_path / "run").outcome == "holds"
    run, _ = run_directory.load(tmp_path / "run")
    addresses = {each.object["status"].get("podIP", "")[:9] for each in run.events if each.kind == "Pod"}
    assert addresses - {""} == {"10.244.0."}
    assert run.meta.pod_network == "private"
    assert run.meta.replay.endswith(" --pod-network private")
    assert files.parse(run.scenario, "kept").shape.pod_network == "private"

    summary = json.loads((place := tmp_path / "run" / "run.json").read_text())
    del summary["meta"]["pod_network"]  # as earlier releases wrote it
    place.write_text(json.dumps(summary))
    assert run_directory.load(tmp_path / "run")[0].meta.pod_network == "loopback"


@pytest.mark.parametrize(("wanted", "had"), [("private", "loopback"), ("loopback", "private")])
def test_a_running_cluster_refuses_the_other_network_and_the_remedy_works(wanted, had):
    spec = ClusterSpec(runtime="container", pod_network=had)
    check_supported(scenario(), "proc", spec)
    with pytest.raises(UsageError) as caught:
        check_supported(scenario(wanted), "proc", spec)
    assert caught.value.remedy.endswith(f"give --pod-network {had}")
    check_supported(with_pod_network(scenario(wanted), had), "proc", spec)


@pytest.mark.parametrize(("shape", "reason"), [({}, "there is no veth"), ({"pack": 10}, "packed workers")])
def test_real_processes_refuse_a_private_network_that_they_cannot_have(shape, reason, without_veth):
    with pytest.raises(UsageError, match=reason) as caught:
        check_requirements(scenario("private", **shape))
    assert caught.value.remedy.endswith("give --pod-network loopback")
    check_requirements(with_pod_network(scenario("private", **shape), "loopback"))


def test_an_unknown_network_is_refused():
    for call in (lambda: scenario("bridge"), lambda: capstan.survive("none.yaml", pod_network="bridge")):
        with pytest.raises(UsageError, match="unknown pod network 'bridge'"):
            call()


@pytest.mark.parametrize(("why", "best"), [("", "private"), ("there is no veth", "loopback")])
def test_survive_and_shipped_hunts_take_private_where_it_is_possible(why, best, monkeypatch, capsys, tmp_path):
    monkeypatch.setattr(support, "unavailable", lambda: why)
    name, (sentence,) = choose_pod_network("", "proc")
    assert name == best
    assert f"is {best}" in sentence
    assert why in sentence
    assert choose_pod_network("", "sim") == ("loopback", [])
    assert choose_pod_network("loopback", "proc")[0] == "loopback"

    hunt = files.load("hunt/cluster", CHECKS)
    assert runs.pod_network_of_hunt(hunt, "hunt/cluster", "proc") == best
    assert sentence in capsys.readouterr().err
    (own := tmp_path / "own.yaml").write_text(hunt.text)
    assert runs.pod_network_of_hunt(hunt, str(own), "proc") == ""
    assert runs.pod_network_of_hunt(hunt, "hunt/cluster", "sim") == ""
    assert runs.pod_network_of_hunt(with_pod_network(hunt, "loopback"), "hunt/cluster", "proc") == ""


def test_survive_refuses_private_where_it_is_not_possible(without_veth):
    with pytest.raises(UsageError, match="there is no veth"):
        choose_pod_network("private", "proc")


@pytest.mark.slow
@pytest.mark.parametrize("name", ["hunt/cluster", "hunt/federation"])
def test_a_seed_draws_the_same_plan_on_both_networks(name):
    hunt = files.load(name, CHECKS)
    usual, private = (runs.drawn(with_pod_network(hunt, network), 3, "sim") for network in ("", "private"))
    assert (usual.shape.pod_network, private.shape.pod_network) == (None, "private")
    assert private.text.replace("  podNetwork: private\n", "") == usual.text


@pytest.mark.parametrize(("way", "sent"), [("exchange", HttpRequest.of({})), ("reach", TcpRequest.of({}))])
def test_a_request_without_a_route_has_certainly_failed(way, sent, monkeypatch):
    async def connect(*_):
        raise OSError(errno.EHOSTUNREACH, "Connect call failed ('10.244.0.3', 80)")

    monkeypatch.setattr(http_real, "connect", connect)
    network = http_real.RealNetwork(AddressPlan(1, private=True), None, 999)
    with pytest.raises(StatusError) as caught:
        asyncio.run(getattr(network, way)("", ("10.244.0.3", 80), sent))
    assert caught.value.definite
    assert caught.value.details == {"seen": "no route to host", "failure": "connection"}
