"""The resolv.conf that a pod's dnsPolicy and dnsConfig give its containers."""

import pytest

from cluster.config.address_plan import AddressPlan
from nodes.kubelet.isolation import isolation_of
from nodes.runtime import container_runtime
from nodes.runtime.interface import RuntimeFailure

CLUSTER, MACHINE, OWN = "127.9.240.10", "127.255.0.53", "127.9.0.7"


@pytest.fixture
def resolver(monkeypatch):
    monkeypatch.setattr(container_runtime, "machine_resolver", lambda plan: f"nameserver {MACHINE}\n")

    def lines(policy, cluster_dns=CLUSTER, **config):
        pod = {"metadata": {"name": "a", "namespace": "default"}, "spec": {"dnsPolicy": policy, "dnsConfig": config}}
        return container_runtime._resolver(isolation_of(pod, {}, "worker-0", cluster_dns), AddressPlan(9)).splitlines()

    return lines


@pytest.mark.parametrize(
    ("policy", "cluster_dns", "servers"),
    [
        ("ClusterFirst", CLUSTER, [CLUSTER, OWN]),
        ("ClusterFirst", "", [MACHINE, OWN]),
        ("Default", CLUSTER, [MACHINE, OWN]),
        ("None", CLUSTER, [OWN]),
    ],
)
def test_a_pods_own_servers_follow_those_of_its_policy(resolver, policy, cluster_dns, servers):
    lines = resolver(policy, cluster_dns, nameservers=[OWN])
    assert [line.split()[1] for line in lines if line.startswith("nameserver")] == servers


@pytest.mark.parametrize(
    "config",
    [
        {"searches": [f"a.test\nnameserver {OWN}"]},
        {"options": [{"name": "ndots", "value": "2\nsearch b.test"}]},
        {"options": [{"name": "edns0\0"}]},
    ],
)
def test_a_control_character_is_refused(resolver, config):
    with pytest.raises(RuntimeFailure, match=f"dnsConfig.{next(iter(config))} has a control character"):
        resolver("ClusterFirst", **config)
