"""All pairs of pods a, b, c in the namespaces x, y, z, under policies of x."""

from itertools import permutations

import pytest

from cluster.api.network_policy import Peer, PolicySet, between_pods, essentials

PODS = {n + p: Peer(f"127.7.{i}.{j}", f"{n}/{p}") for i, n in enumerate("xyz") for j, p in enumerate("abc")}
POD_A, POD_B = ({"podSelector": {"matchLabels": {"pod": name}}} for name in "ab")
IN_Y = {"namespaceSelector": {"matchLabels": {"ns": "y"}}}
ALL = " ".join(PODS)


def policies(*specs):
    found = PolicySet()
    containers = [{"ports": [{"name": "http", "containerPort": 80}, {"name": "admin", "containerPort": 81}]}]
    for (namespace, name), peer in PODS.items():
        pod = {"metadata": {"labels": {"pod": name}}, "spec": {"containers": containers}}
        found.set("Pod", peer.pod, essentials("Pod", pod))
        found.set("Namespace", namespace, essentials("Namespace", {"metadata": {"labels": {"ns": namespace}}}))
    for number, spec in enumerate(specs):
        found.set("NetworkPolicy", f"x/{number}", spec)
    return found


def denied(found):
    return {
        (a, b)
        for a, b in permutations(PODS, 2)
        if not all(found.decide(way, PODS[a], PODS[b], 80, "TCP").allowed for way in ("Egress", "Ingress"))
    }


@pytest.mark.parametrize(
    ("peers", "ports", "allowed"),
    [
        ([], [], ALL),
        ([POD_B], [], "xb"),
        ([{"podSelector": {}}], [], "xb xc"),
        ([{"namespaceSelector": {}, **POD_B}], [], "xb yb zb"),
        ([IN_Y | POD_B], [], "yb"),
        ([IN_Y, POD_B], [], "xb ya yb yc"),
        ([{"ipBlock": {"cidr": "127.7.2.0/24", "except": ["127.7.2.1/32"]}}], [], "za zc"),
        ([IN_Y], [{"port": "http"}], "ya yb yc"),
        ([], [{"port": "admin"}, {"port": 79}, {"protocol": "UDP"}], ""),
        ([], [{"port": 70, "endPort": 80}], ALL),
    ],
)
def test_one_rule_in_each_direction(peers, ports, allowed):
    others = set(PODS) - {"xa", *allowed.split()}
    assert denied(policies({**POD_A, "ingress": [{"from": peers, "ports": ports}]})) == {(p, "xa") for p in others}
    egress = {**POD_A, "policyTypes": ["Egress"], "egress": [{"to": peers, "ports": ports}]}
    assert denied(policies(egress)) == {("xa", p) for p in others}


def test_policies_add_up():
    closed = {(a, b) for a, b in permutations(PODS, 2) if b[0] == "x"}
    assert denied(policies({})) == closed
    assert denied(policies({}, {**POD_A, "ingress": [{"from": [POD_B]}]})) == closed - {("xb", "xa")}


def test_a_pod_that_the_node_does_not_know_yet_is_closed_where_there_are_policies():
    decisions = [policies(POD_A).decide("Ingress", PODS["za"], Peer("", new), 80, "TCP") for new in ("x/d", "y/d")]
    assert [decision.allowed for decision in decisions] == [False, True]


def test_a_pod_with_host_network_counts_as_its_node():
    def at(name, node, **spec):
        return {"metadata": {"name": name, "namespace": "n"}, "spec": {"nodeName": node, **spec}}

    b, near, far = at("b", "w0"), at("near", "w0", hostNetwork=True), at("far", "w1", hostNetwork=True)
    found = PolicySet()
    found.set("NetworkPolicy", "n/only-pods", {"ingress": [{"from": [{"podSelector": {}}]}]})
    for name in ("b", "near", "far"):
        found.set("Pod", f"n/{name}", {"labels": {}, "ports": {}})
    pairs = (near, b), (far, b), (far, near)
    assert [between_pods(found, *pair, 80, "TCP")[0] for pair in pairs] == [True, False, True]
