"""The apiserver's calls into a real cluster, on both pod networks. The pod `called` runs `called_server.py`."""

import base64
import json
import select
import socket
import ssl
import time
from contextlib import closing, contextmanager
from datetime import UTC, datetime
from http.client import HTTPSConnection, IncompleteRead
from pathlib import Path

import pytest

from cluster.api.kinds import KINDS
from cluster.config.addresses import API_PORT, machine_ip
from cluster.faults import rules as faults
from cluster.pki.ca import Subject, create_ca, issue_certificate
from cluster.proc.network import seccomp
from tests.proc.called_server import API
from tests.proc.harness import PATIENCE, shows, until
from tests.proc.traffic import Cluster, pod
from tests.subnets import SUBNET

pytestmark = [pytest.mark.proc, pytest.mark.skipif(bool(seccomp.unavailable()), reason=seccomp.unavailable())]

DEFAULT, POD = "/api/v1/namespaces/default", "pod/default/called"
PROXY = f"{DEFAULT}/pods/called/proxy"
CA = create_ca("tests", datetime.now(UTC), 1)
CLIENT_CONFIG = {"service": {"namespace": "default", "name": "called"}, "caBundle": base64.b64encode(CA.cert).decode()}


class Called(Cluster):
    def connection(self):
        tls = ssl.create_default_context(cafile=self.home / "pki/ca.crt")
        tls.load_cert_chain(self.home / "pki/admin.crt", self.home / "pki/admin.key")
        return closing(HTTPSConnection(machine_ip(SUBNET, "master-0"), API_PORT, context=tls, timeout=PATIENCE))

    def ask(self, method, path, body=None, **headers):
        with self.connection() as connection:
            data = json.dumps(body) if isinstance(body, dict) else body
            connection.request(method, path, data, {"Content-Type": "application/json", **headers})
            response = connection.getresponse()
            return response.status, response.read().decode()

    def said(self, *request, **headers):
        return json.loads(self.ask(*request, **headers)[1])

    @contextmanager
    def having(self, kind, name, labels=None, **fields):
        kind = KINDS[kind]
        path = f"/api{'s' * bool(kind.group)}/{kind.api_version}{'/namespaces/default' * kind.namespaced}/{kind.plural}"
        status, text = self.ask("POST", path, {"metadata": {"name": name, "labels": labels or {}}, **fields})
        assert status == 201, text
        try:
            yield json.loads(text)
        finally:
            self.ask("DELETE", f"{path}/{name}")

    def webhook(self, seconds):
        rule = {"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["secrets"]}
        config = {**CLIENT_CONFIG, "service": {**CLIENT_CONFIG["service"], "path": "/review"}}
        hook = {"name": "hook.capstan.test", "clientConfig": config, "rules": [rule], "timeoutSeconds": seconds}
        hook |= {"admissionReviewVersions": ["v1"], "sideEffects": "None"}
        return self.having("ValidatingWebhookConfiguration", "hook", webhooks=[hook])

    def write(self):
        return self.said("POST", f"{DEFAULT}/secrets?dryRun=All", {"metadata": {"name": "a"}}).get("message", "")

    def webhook_client(self):
        return json.loads(shows("denied the request", self.write).partition(": ")[2])["client"]

    def trace_from(self, source, *to):
        return self.data_path("trace", protocol="TCP", to=to, **{"from": source})["outcome"]


@pytest.fixture(scope="module")
def shared(tmp_path_factory, pod_network):
    cluster = Called(tmp_path_factory.mktemp("called"))
    with cluster.up("--masters", "1", "--workers", "1", *pod_network.options):
        published = "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication"
        front = until(lambda: cluster.said("GET", published).get("data"))["requestheader-client-ca-file"]
        pair = issue_certificate(CA, Subject("called"), datetime.now(UTC), 1, ("called.default.svc",))
        server = pod("called", "worker-0", "called", PEM=(pair.cert + pair.key).decode(), FRONT_PROXY_CA=front)
        server["spec"]["containers"][0]["command"][-1] = Path(__file__).with_name("called_server.py").read_text()
        cluster.apply(server)
        spec = {"selector": {"app": "called"}, "ports": [{"name": "web", "port": 80}, {"name": "tls", "port": 443}]}
        with cluster.having("Service", "called", spec=spec):
            shows('"line"', lambda: cluster.ask("GET", f"{DEFAULT}/services/called:web/proxy/")[1])
            cluster.pod_ip = cluster.said("GET", f"{DEFAULT}/pods/called")["status"]["podIP"]
            cluster.master = pod_network.plan.machine_ip("master-0")
            yield cluster


@pytest.fixture
def cluster(shared):
    yield shared
    shared.control("heal")


@pytest.mark.soak(pod_network="private")
def test_the_proxy_passes_every_method_from_the_masters_address(cluster):
    for name in ("pods/called", "pods/https:called:443", "services/called:80", "services/https:called:tls"):
        for method in ("GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"):
            seen = cluster.said(method, f"{DEFAULT}/{name}/proxy/a%2Fb//c/?timeout=x&y=%20", "no JSON")
            assert seen["line"] == f"{method} /a%2Fb//c/?timeout=x&y=%20 HTTP/1.1"
            assert (seen["body"], seen["client"], bool(seen["subject"])) == ("no JSON", cluster.master, False)
    assert cluster.ask("HEAD", f"{PROXY}/") == (200, "")
    assert cluster.ask("GET", "/api/v1/nodes/worker-0/proxy/healthz") == (200, "ok")


def test_the_proxy_streams_and_hangs_up_when_its_client_leaves(cluster):
    with cluster.connection() as connection:
        connection.request("GET", f"{PROXY}/?watch=1")
        with connection.getresponse() as response:
            assert response.readline() == b"first\n"
            before = cluster.data_path("status")["connections"]
    until(lambda: cluster.data_path("status")["connections"] < before)


@pytest.mark.parametrize("protocol", ["websocket", "SPDY/3.1"])
def test_the_proxy_carries_an_upgraded_connection(cluster, protocol):
    with cluster.connection() as connection:
        connection.request("GET", f"{PROXY}/", headers={"Connection": "Upgrade", "Upgrade": protocol})
        with connection.sock.makefile("rb") as stream:
            head = b"".join(iter(stream.readline, b"\r\n")).decode()
            assert head.startswith("HTTP/1.1 101")
            assert f"Upgrade: {protocol}" in head
            assert stream.readline() == b"hello\n"
            for _ in range(40):  # more than the head of a request may have
                connection.sock.sendall(b"x" * 30_000)
                assert stream.read(30_000) == b"X" * 30_000


def test_the_proxy_does_not_pass_off_a_broken_answer_as_whole(cluster):
    assert "malformed HTTP response" in cluster.said("POST", f"{PROXY}/raw", "SSH-2.0\r\n")["message"]
    with pytest.raises((IncompleteRead, ConnectionError)):
        cluster.ask("POST", f"{PROXY}/raw", "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n")
    assert cluster.ask("POST", f"{PROXY}/raw", "HTTP/1.0 418 Tea\r\nA: \xff\r\n\r\nhot") == (418, "hot")


def test_a_node_port_with_a_hand_made_endpoint_does_not_lead_the_proxy_out(cluster, pod_network):
    ip = "127.0.0.1" if pod_network.private else f"127.{SUBNET}.200.9"
    with socket.create_server((ip, 0)) as own:
        ends = {"endpoints": [{"addresses": [pod_network.plan.as_pods_reach(ip)]}], "addressType": "IPv4"}
        ends["ports"] = [{"port": own.getsockname()[1]}]
        with (
            cluster.having("Service", "out", spec={"type": "NodePort", "ports": [{"port": 80}]}) as service,
            cluster.having("EndpointSlice", "out", {"kubernetes.io/service-name": "out"}, **ends),
        ):
            port = service["spec"]["ports"][0]["nodePort"]
            until(lambda: cluster.trace_from(cluster.master, service["spec"]["clusterIP"], 80) == "open")
            assert "no endpoints" in cluster.said("GET", f"{DEFAULT}/services/out/proxy/")["message"]
            assert "connection refused" in cluster.said("GET", f"/api/v1/nodes/worker-0:{port}/proxy/")["message"]
        assert not select.select([own], [], [], 0)[0]


def test_a_program_of_the_machine_is_not_reached_under_an_address_of_the_cluster(cluster):
    with socket.socket() as own:
        own.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, b"lo")
        own.listen()  # on every address of loopback
        for path in (f"{DEFAULT}/pods/called", "/api/v1/nodes/worker-0"):
            assert "connection refused" in cluster.said("GET", f"{path}:{own.getsockname()[1]}/proxy/")["message"]
        assert not select.select([own], [], [], 0)[0]


@pytest.mark.soak(sides=("master-0", POD))
@pytest.mark.parametrize("sides", [("apiserver-0", POD), ("master-0", POD)], ids=["host", "machine"])
def test_a_partition_reaches_a_webhooks_open_connection(cluster, sides):
    with cluster.webhook(1):
        until(lambda: cluster.webhook_client() == cluster.webhook_client())  # with the same port
        rule = cluster.fault(faults.Partition(src=sides[:1], dst=sides[1:]))
        assert cluster.write().endswith("context deadline exceeded")
        [(source, target, hit, _)] = until(lambda: cluster.control("evidence").get(rule))
        assert (source, target, hit > 0) == ("apiserver-0", f"tcp:{POD}", True)
        cluster.control("heal")
        assert cluster.webhook_client()[0] == cluster.master
    ways = [list(way[:5]) for way in cluster.data_path("contacts")["ways"]]
    assert ["master-0", "", f"{cluster.pod_ip}:443", "", "default/called"] in ways


def test_a_delay_reaches_the_proxy(cluster):
    cluster.fault(faults.Delay(src=("master-0",), dst=(POD,), seconds=0.2))
    began = time.monotonic()
    assert cluster.ask("GET", f"{PROXY}/")[0] == 200
    assert time.monotonic() - began > 0.19


def test_a_policy_stops_a_new_connection_to_a_webhook(cluster):
    with cluster.webhook(1), cluster.having("NetworkPolicy", "closed", spec={"podSelector": {}}):
        until(lambda: cluster.trace_from(cluster.master, cluster.pod_ip, 443) == "denied")
        cluster.fault(faults.Reset(src=("master-0",), dst=(POD,)))
        cluster.control("heal")
        assert cluster.write().endswith("context deadline exceeded")
    until(lambda: cluster.trace_from(cluster.master, cluster.pod_ip, 443) == "open")


def test_an_aggregated_server_gets_the_user_and_the_front_proxys_certificate(cluster):
    spec = {"group": "toys.example.com", "version": "v1", "groupPriorityMinimum": 9, "versionPriority": 9}
    with cluster.having("APIService", "v1.toys.example.com", spec=spec | CLIENT_CONFIG):
        seen = json.loads(shows('"line"', lambda: cluster.ask("GET", f"{API}/balls", **{"X-Remote-User": "x"})[1]))
        assert seen["subject"] == [[["commonName", "front-proxy-client"]]]
        assert [value for name, value in seen["headers"] if name == "X-Remote-User"] == ["kubernetes-admin"]
        assert cluster.ask("GET", f"{API}/balls", **{"Impersonate-User": "jane"})[0] == 403
