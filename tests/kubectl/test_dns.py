"""Unchanged programs in pods find Services by name, and what they find when kube-dns is in trouble."""

import asyncio
import shutil
import socketserver
import subprocess
import threading
from ipaddress import IPv4Network

import pytest
from dns import message, rrset

from cluster.proc.layout import Layout
from cluster.proc.network import seccomp
from nodes.runtime.runtime_client import RuntimeClient
from tests.kubectl.kubectl import cluster
from tests.kubectl.row import row

pytestmark = [pytest.mark.proc, pytest.mark.skipif(bool(seccomp.unavailable()), reason=seccomp.unavailable())]

MEMBERS = """
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, selector: {app: db}, ports: [{name: http, port: 80}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  replicas: 2
  selector: {matchLabels: {app: db}}
  template: {metadata: {labels: {app: db}}, spec: {containers: [{name: main, image: whoami}]}}
"""


class Upstream(socketserver.DatagramRequestHandler):
    def handle(self):
        response = message.make_response(message.from_wire(self.packet))
        response.answer.append(rrset.from_text(response.question[0].name, 60, "IN", "A", "127.0.0.99"))
        self.wfile.write(response.to_wire())


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory, pod_network):
    with socketserver.UDPServer(("127.0.0.1", 0), Upstream) as upstream:
        threading.Thread(target=upstream.serve_forever, daemon=True).start()
        options = "--dns", "--dns-upstream", f"127.0.0.1:{upstream.server_address[1]}"
        with cluster(tmp_path_factory.mktemp("dns"), *options, *pod_network.options) as one:
            one.check(row("run client --image=busybox -- sleep 900"))
            one.check(row("run web --image=whoami --port=80 --expose"))
            one.check(row("wait --for=condition=Ready pod/client pod/web --timeout=2m"))
            yield one
        upstream.shutdown()


@pytest.fixture
def client(kubectl, pod_network, monkeypatch):
    """Repeats a command in the pod until it prints the text."""

    def run(command, text):
        kubectl.shell.shows(text, "exec", "client", "--", "sh", "-c", command)

    monkeypatch.chdir(kubectl.folder)
    # This makes sure that no query will reach the machine's own server.
    run("echo [$(grep ^nameserver /etc/resolv.conf)]", f"[nameserver {pod_network.plan.dns_ip}]")
    run("curl -sm 5 http://web", "pod: web")
    return run


@pytest.mark.soak(pod_network="private")
def test_services_members_and_outside_names(kubectl, client, pod_network):
    kubectl.check(row("apply -f -", stdin=MEMBERS))
    kubectl.check(row("create service externalname far --external-name=db.example"))
    client("curl -s db-1.db", "pod: db-1")
    client("RES_OPTIONS=use-vc curl -s web.default.svc.cluster.local.", "pod: web")
    client("""python -c "import socket; print(socket.getfqdn('db-0.db'))" """, "db-0.db.default.svc.cluster.local")
    first = IPv4Network(pod_network.plan.service_cidr)[1]
    client("nslookup kubernetes.default", f"kubernetes.default.svc.cluster.local\nAddress: {first}\n")
    client("nslookup -type=srv _http._tcp.db", "service = 0 100 80 db-1.db.default.svc.cluster.local.")
    client("nslookup far", "db.example\nAddress: 127.0.0.99")


@pytest.mark.soak(pod_network="private")
@pytest.mark.skipif(not (shutil.which("helm") and shutil.which("wget")), reason="no helm or no wget on PATH")
def test_helms_own_chart_passes_its_test(kubectl, client):
    def helm(line):
        done = subprocess.run(["helm", *line.split()], env=kubectl._env(), text=True, capture_output=True)
        assert done.returncode == 0, done.stdout + done.stderr

    helm("create x")
    helm("install x ./x --wait --timeout 2m")
    client("curl -s x", "nginx")
    helm("test x --timeout 2m")


async def kill_server(folder):
    runtime = RuntimeClient(str(Layout.of(folder / ".capstan/dev").containers), "", lambda event: None)
    (id,) = (each["id"] for each in (await runtime.call({"op": "list"}))["containers"] if "/kube-dns/" in each["id"])
    await runtime.call({"op": "signal", "id": id, "signal": 9})
    await runtime.close()


@pytest.mark.soak(pod_network="private")
def test_cut_off_it_answers_with_what_it_knew_and_its_successor_knows_nothing(kubectl, client):
    kubectl.check(row("create service clusterip old --tcp=80"))
    client("nslookup old", "Name:\told.")
    kubectl.shell.run("partition", "pods:kube-system/k8s-app=kube-dns | master-0,balancer")
    kubectl.check(row("delete service old"))
    kubectl.check(row("create service clusterip new --tcp=80"))
    client("nslookup new.default.svc.cluster.local.", "NXDOMAIN")
    client("nslookup old", "Name:\told.")
    asyncio.run(kill_server(kubectl.folder))
    client("nslookup -timeout=20 web.default.svc.cluster.local.", "SERVFAIL")
    kubectl.shell.run("heal")
    client("nslookup new", "Name:\tnew.")
