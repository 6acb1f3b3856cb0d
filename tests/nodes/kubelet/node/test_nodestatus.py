"""The Node object: what the kubelet owns in it, and what counts as a change."""

from dataclasses import replace

from cluster.api import meta
from cluster.apiserver.rest.nonresource import VERSION
from cluster.config.spec import Timing
from nodes.kubelet.config import Config
from nodes.kubelet.node.status import Machine, adoption, differs, lease, new_node, node_status

CONFIG = Config(("apiserver-0",), Timing(), "worker-0", "127.77.1.1", "127.77.16.0/24", zone="eu-1", labels={"x": "y"})
MACHINE = Machine("boot-1")


def test_heartbeats_do_not_count_as_changes() -> None:
    node = new_node(CONFIG)
    first = node_status(CONFIG, node, MACHINE, 1000.0)
    later = node_status(CONFIG, {**node, "status": first}, MACHINE, 2000.0)
    assert first != later
    assert not differs(later, first)
    assert differs(node_status(CONFIG, {**node, "status": first}, Machine("boot-1", (("nginx", 1),)), 1.0), first)


def test_what_is_empty_is_the_same_as_what_the_apiserver_has_left_out() -> None:
    assert not differs({"images": [], "nodeInfo": {"bootID": "", "features": {}}}, {})
    assert not differs({"images": [{"names": ["a"], "sizeBytes": 0}]}, {"images": [{"names": ["a"]}]})
    assert differs({"images": []}, {"images": [{"names": ["a"]}]})


def test_a_node_reports_the_version_of_the_apiserver() -> None:
    real = replace(CONFIG, runtime="process", root="root", container_socket="socket", version="")
    info = node_status(real, new_node(real), MACHINE, 1.0)["nodeInfo"]
    assert info["kubeletVersion"] == info["kubeProxyVersion"] == VERSION["gitVersion"]
    assert CONFIG.version == VERSION["gitVersion"].replace("+capstan", "+capsim")


def test_a_node_with_trouble_is_not_ready() -> None:
    status = node_status(CONFIG, new_node(CONFIG), Machine("boot-1", trouble="runtime is down"), 1.0)
    found = meta.condition({"status": status}, "Ready") or {}
    assert (found["status"], found["reason"], found["message"]) == ("False", "KubeletNotReady", "runtime is down")


def test_conditions_of_others_stay() -> None:
    other = {"type": "NetworkUnavailable", "status": "False"}
    node = {**new_node(CONFIG), "status": {"conditions": [other]}}
    assert other in node_status(CONFIG, node, MACHINE, 1.0)["conditions"]


def test_an_existing_node_gets_only_what_it_lacks() -> None:
    node = new_node(CONFIG)
    assert adoption(CONFIG, node) is None
    bare = {**node, "metadata": {"name": "worker-0", "labels": {"own": "1"}}, "spec": {}}
    patch = adoption(CONFIG, bare) or {}
    assert patch["spec"]["podCIDR"] == "127.77.16.0/24"
    assert patch["metadata"]["labels"]["topology.kubernetes.io/zone"] == "eu-1"
    assert patch["metadata"]["labels"]["x"] == "y"
    assert "own" not in patch["metadata"]["labels"]


def test_the_lease_names_its_node() -> None:
    owner = {**new_node(CONFIG), "metadata": {"name": "worker-0", "uid": "u"}}
    made = lease(CONFIG, owner, 0.25)
    assert made["metadata"]["namespace"] == "kube-node-lease"
    assert made["metadata"]["ownerReferences"][0]["uid"] == "u"
    assert made["spec"]["leaseDurationSeconds"] == 40
    assert made["spec"]["renewTime"].endswith(".250000Z")


def test_quantities_are_compared_by_their_values() -> None:
    stored = {"capacity": {"cpu": "100k", "memory": "8Gi"}, "allocatable": {"cpu": "1m"}}
    assert not differs({"capacity": {"cpu": "100000", "memory": "8192Mi"}, "allocatable": {"cpu": "0.0001"}}, stored)
    assert differs({"capacity": {"cpu": "100000", "memory": "8193Mi"}}, stored)
    assert differs({"allocatable": {"cpu": None}}, stored)
