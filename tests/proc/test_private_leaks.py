"""No packet from or to the private ranges is ever sent on the machine's own network, whatever state the cluster is in.

Every test of a private cluster fails on such a packet (own_network.py). These use each client that Capstan has."""

import asyncio
import json
import os
import signal
import socket
import sys
from contextlib import suppress

import pytest

from cluster.base.errors import StatusError
from cluster.config.address_plan import PRIVATE_RANGES, ROUTER, USERS_MACHINE
from cluster.proc.layout import Layout
from cluster.proc.network.client import connect
from cluster.proc.network.resolver import resolve
from tests.kubectl.kubectl import Kubectl
from tests.proc.harness import until
from tests.proc.own_network import ELSEWHERE
from tests.proc.traffic import Cluster, pod, service, webhook_objects
from tests.subnets import OTHER_SUBNET

pytestmark = pytest.mark.proc

NOBODYS = ("10.96.7.7", "10.200.0.9", "10.240.1.99", "10.240.14.9", "10.244.0.200", "10.244.77.1", ROUTER)
HOOKED = "create", "configmap", "hooked", "--dry-run=server"
KNOCK = """
import socket, struct
for ip in {}:
    for kind, protocol in (socket.SOCK_STREAM, 0), (socket.SOCK_DGRAM, 0), (socket.SOCK_DGRAM, socket.IPPROTO_ICMP):
        for port in 53, 80, 6443:
            with socket.socket(type=kind | socket.SOCK_NONBLOCK, proto=protocol) as sock:
                if not sock.connect_ex((ip, port)) and kind == socket.SOCK_DGRAM:
                    sock.send(struct.pack("!B7x", 8))
print("knocked")"""
SCENARIO = """
capstan: 1
cluster: {profile: fast, addons: [dns]}
workloads:
- {type: http, name: outside, clients: 1, rate: 10, timeout: 200ms, options: {service: web}}
- {type: http, name: inside, clients: 1, rate: 10, timeout: 200ms, at: worker-0, options: {service: web}}
- {type: tcp, name: plain, clients: 1, rate: 10, timeout: 200ms, options: {service: web}}
- {type: http, name: named, clients: 1, rate: 10, timeout: 200ms, options: {service: web, resolve: true}}
timeline:
- await: operations of plain answering >= 1
- isolate: pod:b
- await: operations of plain failing >= 1
duration: 0s
settle: 0s
checks: [faults-hit]
"""


def probed_pod(name):
    made = pod(name, "worker-0", "web")
    nowhere = {"port": 80, "host": NOBODYS[-2]}
    often = {"periodSeconds": 1, "failureThreshold": 1000}
    made["spec"]["containers"][0] |= {
        "readinessProbe": {"tcpSocket": {"port": 80}, **often},
        "livenessProbe": {"httpGet": nowhere, **often},
    }
    return made


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, own_network):
    cluster = Cluster(tmp_path_factory.mktemp("leaks"))
    with cluster.up("--pod-network", "private", "--cloud", "--dns"):
        on_node = pod("host", "worker-0", "host")
        on_node["spec"]["hostNetwork"] = True
        cluster.apply(pod("a", "worker-0", "client"), probed_pod("b"), on_node, service("web", type="LoadBalancer"))
        until(cluster.learn_addresses)
        cluster.apply(*webhook_objects("worker-0", failurePolicy="Ignore", timeoutSeconds=1))
        until(cluster.learn_addresses)
        until(lambda: cluster.do("a", "ask", cluster.ip["web"]).startswith("b "))
        cluster.targets = [*cluster.ip.values(), "10.240.0.1", "10.240.14.1", USERS_MACHINE, ELSEWHERE, *NOBODYS]
        yield cluster


def use_capstans_clients(cluster):
    """Has each client try, whether it gets through or not."""

    async def as_workloads():
        path = Layout.of(cluster.home).network
        for source in ("", USERS_MACHINE, "10.240.1.1"):
            for ip in (cluster.ip["web"], cluster.ip["b"], NOBODYS[0]):
                with suppress(OSError):
                    (await asyncio.wait_for(connect(ip, 80, source, path), 0.05)).close()
        with suppress(OSError, StatusError):
            await asyncio.wait_for(resolve("web.", "10.96.0.10", USERS_MACHINE, path), 0.05)

    asyncio.run(as_workloads())
    knock = (sys.executable, "-IS", "-c", KNOCK.format(cluster.targets))
    lines = [
        ("run-on", "worker-0", "--", *knock),
        ("exec", "a", "--", *knock),
        ("exec", "host", "--", *knock),
        HOOKED,
        ("trace", "pod/a", "svc/web"),
        ("trace", "outside", "svc/web"),
        ("status",),
    ]
    return [each.wait() for each in [cluster.start(*line) for line in lines]]


@pytest.mark.parametrize("cidr", PRIVATE_RANGES)
@pytest.mark.parametrize("kind", [socket.SOCK_STREAM, socket.SOCK_DGRAM], ids=["tcp", "udp"])
def test_a_packet_that_leaks_is_seen(own_network, cidr, kind):
    ip = cidr.partition(".0/")[0] + ".9"
    with socket.socket(type=kind | socket.SOCK_NONBLOCK) as sock:
        if not sock.connect_ex((ip, 80)):
            sock.send(b"x")
    assert {target for _, target in own_network.leaks()} == {ip}


@pytest.mark.soak
def test_so_is_one_from_a_process_of_a_cluster(own_network, tmp_path):
    """A pod on `loopback` is on the machine's network, and takes such an address for a real host."""
    cluster = Cluster(tmp_path)
    with cluster.up("--subnet", OTHER_SUBNET):
        cluster.apply(pod("a", "worker-0", "client"))
        until(cluster.learn_addresses)
        cluster.do("a", "udp", NOBODYS[0], timeout=0.01)
    assert {target for _, target in own_network.leaks()} == {NOBODYS[0]}


def test_a_healthy_cluster(cluster, own_network):
    cluster.shows("denied the request: seen from 10.240.0.1", *HOOKED)
    on_node, in_pod, in_host_pod, _, traced, *_ = use_capstans_clients(cluster)
    assert [each.out for each in (on_node, in_pod, in_host_pod)] == ["knocked\n"] * 3
    assert traced.status == 0
    assert cluster.forward("b", 9001) == "b 127.0.0.1"
    cluster.shows("Liveness probe failed", "get", "events")
    assert own_network.leaks() == []


def test_the_workloads_of_a_run(cluster, own_network):
    done = cluster.attempt("run", cluster.file("s.yaml", SCENARIO), "--cluster", "dev", "--no-report", "--out", "run")
    assert (cluster.folder / "run/run.json").exists(), done.text
    assert json.loads((cluster.folder / "run/run.json").read_text())["strikes"][0]["proof"] == "confirmed"
    assert own_network.leaks() == []


def test_a_data_path_that_is_stopped_and_then_dead(cluster, own_network):
    pid = cluster.data_path("status")["pid"]
    os.kill(pid, signal.SIGSTOP)
    try:
        on_node, *_ = use_capstans_clients(cluster)
    finally:
        os.kill(pid, signal.SIGKILL)
    assert on_node.out == "knocked\n"
    use_capstans_clients(cluster)
    assert own_network.leaks() == []


def test_a_cluster_that_is_half_down(cluster, own_network):
    for name in ("proxy-0", "kubelet-0"):
        cluster.control("crash", name=name)
    cluster.evaluate("a", KNOCK.format(cluster.targets))
    cluster.control("poweroff", machine="worker-0")
    use_capstans_clients(cluster)
    cluster.control("poweron", machine="worker-0")
    until(lambda: cluster.attempt("exec", "a", "--", "true").status == 0)
    assert own_network.leaks() == []


def test_the_namespaces_lose_their_server_and_the_cluster_ends(cluster, own_network):
    script = f"import sys\nprint(flush=True)\nwhile True: exec({KNOCK.format(cluster.targets)!r})"
    with (
        cluster.start("run-on", "worker-0", "--", sys.executable, "-IS", "-c", script) as knocking,
        Kubectl(cluster).start("port-forward", "--address=127.0.0.1", "pod/a", ":80") as forwarding,
    ):
        try:
            knocking.stdout.readline()
            forwarding.stdout.readline()
            os.kill(cluster.netns_server(), signal.SIGKILL)
            assert knocking.wait().status != 0
        finally:
            forwarding.kill()
    assert all(each.status != 0 for each in use_capstans_clients(cluster)[:-1])
    assert own_network.leaks() == []
