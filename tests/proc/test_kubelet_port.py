"""The HTTPS port of packed kubelets. tests/proc/test_traffic.py scrapes those of real pods through the data path."""

import json
import socket
import ssl
from contextlib import closing
from datetime import UTC, datetime
from http.client import HTTPSConnection

import pytest
from prometheus_client.parser import text_string_to_metric_families

from capstan import Cluster
from cluster.config.addresses import KUBELET_PORT, machine_ip
from cluster.pki.ca import Subject, create_ca, issue_certificate
from cluster.pki.certificate_store import CertificateStore
from tests.proc.traffic import NEVER
from tests.subnets import SUBNET

pytestmark = [pytest.mark.proc, pytest.mark.usefixtures("forked_clusters")]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    options = {"masters": 1, "workers": 2, "pack": 2, "runtime": "simulated", "subnet": SUBNET}
    with Cluster.up(directory=tmp_path_factory.mktemp("port"), **options) as cluster:
        yield cluster


def connect(cluster, user="admin", node="worker-0"):
    pki = cluster.folder / "pki"
    tls = ssl.create_default_context(cafile=pki / "ca.crt")
    if user:
        tls.load_cert_chain(pki / f"{user}.crt", pki / f"{user}.key")
    return closing(HTTPSConnection(machine_ip(SUBNET, node), KUBELET_PORT, timeout=60, context=tls))


def ask(connection, path, method="GET", **headers):
    connection.request(method, path, headers=headers)
    response = connection.getresponse()
    return response.status, response.read().decode()


def is_healthy(cluster, node):
    try:
        with connect(cluster, node=node) as connection:
            return ask(connection, "/healthz") == (200, "ok")
    except ConnectionError:
        return False


def test_pages(cluster):
    metadata = {"name": "web", "annotations": {"capstan.dev/simulated-load": "memory=64Mi"}}
    container = {"name": "main", "image": "nginx", "resources": {"limits": {"memory": "1Gi"}}}
    spec = {"nodeName": "worker-0", "containers": [container]}
    cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    cluster.wait(lambda: cluster.get("Pod", "web")["status"]["phase"] == "Running")
    with connect(cluster) as connection:
        (listed,) = json.loads(ask(connection, "/pods")[1])["items"]
        text = "".join(ask(connection, f"/metrics{page}")[1] for page in ("", "/resource", "/cadvisor"))
        assert [ask(connection, "/configz")[0], ask(connection, "/pods", "POST")[0]] == [404, 405]
    assert (listed["metadata"]["name"], listed["status"]["phase"]) == ("web", "Running")
    found = {each.name: each for family in text_string_to_metric_families(text) for each in family.samples}
    assert found["kubelet_running_pods"].value == 1
    assert found["pod_memory_working_set_bytes"].value == found["container_memory_working_set_bytes"].value == 64 << 20
    assert found["container_spec_memory_limit_bytes"].value == 1 << 30
    assert found["container_last_seen"].labels.items() >= {"pod": "web", "container": "main", "image": "nginx"}.items()
    assert "process_cpu_seconds_total" not in found


@pytest.mark.fast
def test_refusals(cluster, tmp_path):
    with connect(cluster, "") as connection:
        assert (
            ask(connection, "/healthz") == ask(connection, "/pods", Authorization="Bearer x") == (401, "Unauthorized")
        )
    with connect(cluster, "kube-proxy") as connection:
        assert ask(connection, "/metrics")[0] == 403
    now = datetime.now(UTC)
    pair = issue_certificate(create_ca("other", now, 1), Subject("admin", ("system:masters",)), now, 1)
    (tmp_path / "other.crt").write_bytes(pair.cert)
    (tmp_path / "other.key").write_bytes(pair.key)
    with connect(cluster, tmp_path / "other") as connection, pytest.raises((ssl.SSLError, ConnectionError)):
        ask(connection, "/healthz")
    with socket.create_connection((machine_ip(SUBNET, "worker-0"), KUBELET_PORT)) as plain:
        plain.sendall(b"GET /healthz HTTP/1.0\r\n\r\n")
    assert is_healthy(cluster, "worker-0")


@pytest.mark.fast
def test_one_kubelet_of_a_pack_is_paused_and_killed(cluster):
    with connect(cluster, node="worker-1") as hanging, connect(cluster, node="worker-1") as idle:
        assert ask(hanging, "/healthz") == ask(idle, "/healthz") == (200, "ok")
        hanging.sock.settimeout(NEVER)
        with cluster.pause("kubelet-1"):
            with pytest.raises(TimeoutError):
                ask(hanging, "/healthz")
            assert is_healthy(cluster, "worker-0")
        with cluster.kill("kubelet-1"):
            assert idle.sock.recv(1) == b""
            assert [is_healthy(cluster, node) for node in ("worker-0", "worker-1")] == [True, False]
    cluster.wait(lambda: is_healthy(cluster, "worker-1"))


def test_a_new_worker_whose_port_is_taken_gets_ready_and_listens_later(cluster):
    with socket.create_server((machine_ip(SUBNET, "worker-2"), KUBELET_PORT)):
        cluster.add_worker()
    cluster.wait(lambda: is_healthy(cluster, "worker-2"))


@pytest.mark.fast
def test_a_renewed_certificate_is_used_at_once(cluster):
    store = CertificateStore(cluster.folder / "pki")
    store.renew(["kubelet-0"], datetime.now(UTC), 2)
    with connect(cluster) as connection:
        connection.connect()
        assert connection.sock.getpeercert(True) == ssl.PEM_cert_to_DER_cert(store.cert_path("kubelet-0").read_text())
