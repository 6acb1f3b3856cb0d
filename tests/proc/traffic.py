"""Pods that run `traffic_agent.py`, Services for them, and a cluster in which a test gives them orders."""

import base64
import json
import re
import socket
import struct
import sys
from datetime import UTC, datetime
from pathlib import Path

from capstan.nemesis.evidence import data_path_outages
from cluster.config.address_plan import is_private
from cluster.faults import rules as faults
from cluster.pki.ca import Subject, create_ca, issue_certificate
from cluster.proc.journal import read_all
from cluster.proc.layout import Layout
from cluster.proc.netns import client as netns
from cluster.supervisor.control_protocol import call_blocking
from nodes.network.ports import local_port
from tests.kubectl.kubectl import Kubectl
from tests.proc.harness import Shell

NEVER = 0.2
"""Seconds to wait where no answer may come."""
_WEBHOOK = """
import http.server, json, os, ssl, tempfile
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        status = {"message": "seen from " + self.client_address[0]}
        review["response"] = {"uid": review.pop("request")["uid"], "allowed": False, "status": status}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(review).encode())
pem = tempfile.NamedTemporaryFile(buffering=0)
pem.write(os.environ["PEM"].encode())
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain(pem.name)
http.server.HTTPServer.server_bind = http.server.socketserver.TCPServer.server_bind  # it would look up its own name
server = http.server.HTTPServer(("", 80), Hook)
server.socket = tls.wrap_socket(server.socket, server_side=True)
server.serve_forever()
"""


def pod(name, node, app, **env):
    container = {
        "name": "main",
        "image": "python",
        "command": [sys.executable, "-IS", "-c", Path(__file__).with_name("traffic_agent.py").read_text()],
        "env": [{"name": key, "value": value} for key, value in env.items()],
        "startupProbe": {"tcpSocket": {"port": 80}, "periodSeconds": 1, "failureThreshold": 100},
    }
    metadata = {"name": name, "labels": {"app": app, "name": name}}
    spec = {"nodeName": node, "containers": [container], "terminationGracePeriodSeconds": 0}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def service(name, port=80, **spec):
    ports = [{"name": p.lower(), "port": port, "targetPort": 80, "protocol": p} for p in ("TCP", "UDP")]
    spec = {"selector": {"app": "web"}, "ports": ports, **spec}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}


def webhook_objects(node, **options):
    """Returns a pod that refuses every new ConfigMap in the namespace default, and what makes it a webhook."""
    now = datetime.now(UTC)
    ca = create_ca("hooks", now, 1)
    pair = issue_certificate(ca, Subject("hook"), now, 1, ("hook.default.svc",))
    server = pod("hooker", node, "hook", PEM=(pair.cert + pair.key).decode())
    server["spec"]["containers"][0]["command"][-1] = _WEBHOOK
    to = {"namespace": "default", "name": "hook"}
    hook = {
        "name": "hook.capstan.test",
        "clientConfig": {"service": to, "caBundle": base64.b64encode(ca.cert).decode()},
        "rules": [{"operations": ["CREATE"], "apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"]}],
        "namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "default"}},
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
    }
    kind = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration"}
    configuration = {**kind, "metadata": {"name": "hook"}, "webhooks": [hook | options]}
    return server, service("hook", 443, selector={"app": "hook"}), configuration


class Cluster(Shell):
    def apply(self, *objects):
        self.run("apply", "-f", "-", stdin="\n---\n".join(map(json.dumps, objects)))

    def data_path(self, op, **fields):
        return call_blocking(Layout.of(self.home).network, op, **fields)

    def outages(self):
        return data_path_outages(read_all(Layout.of(self.home)))

    def fault(self, rule):
        return self.control("fault", rules=[faults.to_data(rule)])["ids"][0]

    def socket_at(self, ip, kind=socket.SOCK_STREAM):
        """Returns a socket from which the pod with this address is reached without the data path."""
        request = netns.socket_request(ip, kind)
        sock = netns.as_socket(netns.ask(Layout.of(self.home).netns, **request)[1]) if is_private(ip) else None
        sock = sock or socket.socket(type=kind)
        sock.settimeout(60)
        return sock

    def timed(self, name, verb, *args, **options):
        with self.socket_at(self.ip[name]) as sock, sock.makefile() as answer:
            sock.connect((self.ip[name], 9000))
            sock.sendall(json.dumps([verb, args, options]).encode() + b"\n")
            return json.load(answer)

    def do(self, name, verb, *args, **options):
        return self.timed(name, verb, *args, **options)[0]

    def evaluate(self, name, code):
        return self.do(name, "evaluate", code)

    def fork_server(self):
        with socket.socket(socket.AF_UNIX) as sock:
            sock.connect(str(Layout.of(self.home).containers))
            return struct.unpack("3i", sock.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0]

    def netns_server(self):
        parent = self.fork_server()
        children = Path(f"/proc/{parent}/task/{parent}/children").read_text().split()
        return next(int(each) for each in children if "netns" in Path(f"/proc/{each}/comm").read_text())

    def forward(self, name, port):
        """Returns the answer that comes through `kubectl port-forward` from a port of the pod."""
        with Kubectl(self).start("port-forward", "--address=127.0.0.1", f"pod/{name}", f":{port}") as command:
            try:
                return from_outside("127.0.0.1", int(re.search(r":(\d+) ->", command.stdout.readline())[1]))
            finally:
                command.kill()

    def servers(self, name, service):
        return {self.do(name, "ask", self.ip[service]).split()[0] for _ in range(30)}

    def outcome(self, source, target):
        ends = {"from": self.ip[source], "to": [self.ip[target], 80]}
        return self.data_path("trace", protocol="TCP", **ends)["outcome"]

    def learn_addresses(self):
        items = json.loads(self.run("get", "pods,services", "-o", "json"))["items"]
        self.specs = {i["metadata"]["name"]: i["spec"] for i in items}
        self.ip = {i["metadata"]["name"]: i["spec"].get("clusterIP") or i["status"].get("podIP") for i in items}
        pods = [i for i in items if i["kind"] == "Pod"]
        return all(p["status"].get("containerStatuses", [{}])[0].get("ready") for p in pods)


def from_outside(ip, port, timeout=20):
    with socket.create_connection((ip, local_port(port)), timeout) as sock, sock.makefile() as answer:
        sock.sendall(b"\n")
        return answer.readline().strip()
