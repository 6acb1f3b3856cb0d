"""An operator whose leader counts the words of each Note. Every replica refuses ConfigMaps that have a password."""

# ruff: noqa: TID251
import json
import os
import socket
import ssl
import threading
import time
import uuid
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.request import Request, urlopen

ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
SERVER = "https://{KUBERNETES_SERVICE_HOST}:{KUBERNETES_SERVICE_PORT}/apis".format_map(os.environ)
TRUST = ssl.create_default_context(cafile=ACCOUNT / "ca.crt")
LEASE = f"/coordination.k8s.io/v1/namespaces/{(ACCOUNT / 'namespace').read_text()}/leases/notes"
IDENTITY = f"{socket.gethostname()}_{uuid.uuid4()}"


def api(path, body=None):
    headers = {"Authorization": f"Bearer {(ACCOUNT / 'token').read_text()}", "Content-Type": "application/json"}
    request = Request(SERVER + path, body and json.dumps(body).encode(), headers, method="PUT" if body else "GET")
    with urlopen(request, context=TRUST, timeout=5) as answer:
        return json.load(answer)


def leads():
    """Renews or takes the Lease. Unlike client-go, it trusts the clock of the last holder."""
    lease, now = api(LEASE), datetime.now(UTC)
    spec, holder = lease["spec"], lease["spec"].get("holderIdentity")
    if holder not in (None, IDENTITY):
        if (now - datetime.fromisoformat(spec["renewTime"])).total_seconds() < spec["leaseDurationSeconds"]:
            return False
    spec.update(holderIdentity=IDENTITY, renewTime=f"{now:%Y-%m-%dT%H:%M:%S.%fZ}")
    api(LEASE, lease)
    if holder != IDENTITY:
        print("became the leader")
    return True


def reconcile(note):
    ready = {"type": "Ready", "status": "True", "observedGeneration": note["metadata"]["generation"]}
    status = {"words": len(note["spec"]["text"].split()), "conditions": [ready]}
    if note.get("status") != status:
        path = "/example.com/v1/namespaces/{namespace}/notes/{name}/status".format_map(note["metadata"])
        api(path, {**note, "status": status})
        print(f"counted {status['words']} words in {note['metadata']['name']}")


class Webhook(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        request = review.pop("request")
        response = {"uid": request["uid"], "allowed": "password" not in request["object"].get("data", {})}
        body = json.dumps({**review, "response": response}).encode()
        self.wfile.write(
            b"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
        )


tls, server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ThreadingHTTPServer(("", 8443), Webhook)
tls.load_cert_chain("/notes/tls.pem")
server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
server.handle_error = lambda *_: None  # the readiness probe hangs up before the handshake
threading.Thread(target=server.serve_forever, daemon=True).start()
while True:
    try:
        for each in api("/example.com/v1/notes")["items"] if leads() else ():
            reconcile(each)
    except OSError as error:
        print(error)
    time.sleep(0.5)
