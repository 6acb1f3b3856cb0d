"""The HTTPS server of an apiserver: malformed requests get a Status that explains them, and others are served on."""

import asyncio
import functools
import json
import os
import re
import signal
import socket
import ssl
from base64 import urlsafe_b64encode
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from cluster.config.addresses import API_PORT, machine_ip
from cluster.pki.ca import CertificateKeyPair, Subject, create_ca, issue_certificate
from cluster.pki.certificate_store import CertificateStore
from tests.kubectl.kubectl import Kubectl
from tests.kubectl.row import row
from tests.proc.harness import PATIENCE, Shell, running, until
from tests.proc.trees import pids
from tests.subnets import SUBNET

pytestmark = pytest.mark.proc

ADDRESS = machine_ip(SUBNET, "master-0")
MAPS = "/api/v1/namespaces/default/configmaps"


class HttpsClient:
    """Sends raw requests to one apiserver, with the certificates of its cluster."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.certificates = CertificateStore(folder / "pki")
        self.admin = self.certificates.read_pair("admin")
        self._context = functools.cache(self._new_context)

    def connect(
        self, pair: CertificateKeyPair | None, address: str = ADDRESS, version: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3
    ) -> ssl.SSLSocket:
        plain = socket.create_connection((address, API_PORT), timeout=PATIENCE)
        return self._context(pair, version).wrap_socket(plain, server_hostname=address)

    def _new_context(self, pair: CertificateKeyPair | None, version: ssl.TLSVersion) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=str(self.certificates.cert_path("ca")))
        context.maximum_version = version
        if pair is not None:
            file = self.folder / "client.pem"
            file.write_bytes(pair.cert + pair.key)
            context.load_cert_chain(file)
            file.unlink()
        return context

    def send(self, raw: bytes, pair: CertificateKeyPair | None) -> tuple[int, bytes]:
        """HTTP status and body of the answer."""
        with self.connect(pair) as sock:
            refused: Exception = ConnectionError("the connection was closed without an answer")
            try:
                sock.sendall(raw)
            except (ConnectionError, ssl.SSLError) as error:
                refused = error  # it may have answered, and closed, before it had read everything
            answer, has_body = b"", not raw.startswith(b"HEAD ")
            while b"\r\n\r\n" not in answer or (has_body and len(answer) < _length(answer)):
                part = sock.recv(1 << 16)
                if not part:
                    break
                answer += part
        if not answer:
            raise refused
        head, _, body = answer.partition(b"\r\n\r\n")
        return int(head.split()[1]), body

    def status(self, raw: bytes, pair: CertificateKeyPair | None) -> Any:
        """A Status whose code is HTTP's."""
        code, body = self.send(raw, pair)
        status = json.loads(body)
        assert (status["kind"], status["code"]) == ("Status", code)
        return status

    def check_alive(self) -> None:
        assert self.send(request("GET", "/livez"), None) == (200, b"ok")


def _length(answer: bytes) -> int:
    head, _, _ = answer.partition(b"\r\n\r\n")
    match = re.search(rb"(?i)content-length: (\d+)", head)
    return len(head) + 4 + (int(match[1]) if match else 0)


def request(method: str, path: str, body: bytes = b"", *lines: str) -> bytes:
    usual = {"Host": "x", "Content-Type": "application/json", "Content-Length": str(len(body))}
    headers = usual | dict(line.split(": ") for line in lines)
    if "Transfer-Encoding" in headers:
        del headers["Content-Length"]
    head = [f"{method} {path} HTTP/1.1", *(f"{name}: {value}" for name, value in headers.items()), "", ""]
    return "\r\n".join(head).encode() + body


def post(body: bytes, *lines: str) -> bytes:
    return request("POST", MAPS, body, *lines)


@pytest.fixture(scope="module")
def client(tmp_path_factory: pytest.TempPathFactory) -> Iterator[HttpsClient]:
    place = tmp_path_factory.mktemp("cluster")
    with running(place, "--masters", "3", name="https") as shell:
        yield HttpsClient(shell.home)


def million_labels() -> bytes:
    return post(b'{"metadata":{"name":"x","labels":{' + b",".join(b'"l%d":"x"' % i for i in range(1_000_000)) + b"}}}")


CASES = {
    "a body that ends too soon": (post(b'{"metadata":'), 400, "unrecognized"),
    "bad UTF-8": (post(b'{"metadata":{"name":"\xff"}}'), 400, "unrecognized"),
    "deep lists": (post(b"[" * 100_000 + b"]" * 100_000), 400, "unrecognized|levels deep"),
    "deep maps": (post(b'{"a":' * 500 + b"1" + b"}" * 500), 400, "levels deep"),
    "a list": (post(b"[]"), 400, "object"),
    "100 MB announced": (post(b"", "Content-Length: 104857600"), 413, "limit is"),
    "100 MB sent": (lambda: post(b" " * 104_857_600), 413, "limit is"),
    "chunks without an end": (
        post(b"100000\r\n" + b" " * (1 << 20) + b"\r\n" + (b"100000\r\n" + b" " * (1 << 20) + b"\r\n") * 3,
             "Transfer-Encoding: chunked"),
        413,
        "Request entity too large",
    ),
    "a million labels": (million_labels, 413, "limit is"),
    "another language": (post(b"<xml/>", "Content-Type: text/xml"), 415, "unknown format"),
    "dots in the path": (
        request("GET", "/api/v1/namespaces/../../../../etc/passwd"), 400, "which is not the name of a resource"
    ),
    "coded dots": (request("GET", "/api/v1/namespaces/%2e%2e/pods"), 400, "which is not the name of a resource"),
    "a zero in the path": (request("GET", "/api/v1/namespaces/%00/pods"), 400, "which is not the name of a resource"),
    "no path": (request("GET", "/api/v1//pods"), 404, "could not find"),
    "a strange verb": (request("PURGE", MAPS), 405, "not allow"),
    "a verb that is none": (request("BREW", MAPS), 400, "HTTP"),
    "no HTTP": (b"\x16\x03 hello\r\n\r\n", 400, "HTTP"),
    "a long header": (request("GET", MAPS, b"", "X-Long: " + "x" * 1_048_577), 400, "HTTP"),
    "a number that is none": (request("GET", MAPS + "?limit=many"), 400, "invalid syntax"),
    "a page of nowhere": (request("GET", MAPS + "?continue=nonsense"), 400, "continue"),
}  # fmt: skip
"""Large requests are functions, so that collecting the tests does not make them."""


@pytest.mark.parametrize("case", CASES)
def test_malformed_requests(client: HttpsClient, case: str) -> None:
    raw, code, message = CASES[case]
    status = client.status(raw() if callable(raw) else raw, client.admin)
    assert status["code"] == code, status
    assert re.search(message, status["message"]), status
    client.check_alive()


def test_an_incomplete_request_does_not_block_others(client: HttpsClient) -> None:
    half = post(b'{"metadata":{"name":"never"}}')[:-10]
    sockets = [client.connect(client.admin) for _ in range(20)]
    for i, sock in enumerate(sockets):
        sock.sendall(half if i % 2 else half[:40])
    client.check_alive()
    for sock in sockets:
        sock.close()
    assert client.status(request("GET", f"{MAPS}/never"), client.admin)["reason"] == "NotFound"


def test_unauthenticated_requests(client: HttpsClient) -> None:
    status = client.status(request("GET", MAPS), None)
    assert (status["code"], status["reason"]) == (403, "Forbidden")
    assert 'User "system:anonymous" cannot list resource "configmaps"' in status["message"]


@pytest.mark.parametrize("which", ["foreign", "expired", "of tomorrow", "without rights"])
def test_invalid_client_certificates(client: HttpsClient, which: str) -> None:
    now, subject = datetime.now(UTC), Subject("mallory", ("system:masters",))
    ca = client.certificates.read_pair("ca")
    match which:
        case "foreign":
            pair = issue_certificate(create_ca("elsewhere", now, 10), subject, now, 10)
        case "expired":
            pair = issue_certificate(ca, subject, now - timedelta(days=30), 10)
        case "of tomorrow":
            pair = issue_certificate(ca, subject, now + timedelta(days=30), 10)
        case _:
            pair = issue_certificate(ca, Subject("mallory"), now, 10)
    if which == "without rights":
        assert 'User "mallory" cannot list' in client.status(request("GET", MAPS), pair)["message"]
    else:
        why = {"foreign": "UNKNOWN_CA", "expired": "CERTIFICATE_EXPIRED", "of tomorrow": "BAD_CERTIFICATE"}[which]
        with pytest.raises(ssl.SSLError, match=f"ALERT_{why}"):  # TLS 1.3 says so at the first read
            client.status(request("GET", MAPS), pair)
        with pytest.raises(ssl.SSLError, match=f"ALERT_{why}"):
            client.connect(pair, version=ssl.TLSVersion.TLSv1_2)
    client.check_alive()


def _answer_to(text: bytes) -> bytes:
    """The answer to these bytes, up to its Content-Length or the end of the connection."""
    with socket.create_connection((ADDRESS, API_PORT), timeout=PATIENCE) as sock:
        sock.sendall(text)
        answer = b""
        while part := sock.recv(1 << 16):
            answer += part
            if b"\r\n\r\n" in answer and len(answer) >= _length(answer):
                break
    return answer


def test_plain_http_gets_an_explanation(client: HttpsClient) -> None:
    assert b"400 Bad Request" in (said := _answer_to(b"GET /version HTTP/1.1\r\nHost: x\r\n\r\n"))
    assert said.endswith(b"Client sent an HTTP request to an HTTPS server.\n")
    assert b"HTTP/" not in _answer_to(b"SSH-2.0-OpenSSH_9.2\r\n")  # closed at once
    client.check_alive()


def test_connections_are_closed_after_a_refusal(client: HttpsClient) -> None:
    now = datetime.now(UTC)
    pair = issue_certificate(create_ca("elsewhere", now, 10), Subject("mallory"), now, 10)
    with client.connect(pair) as sock, pytest.raises((ssl.SSLError, ConnectionError)):
        sock.sendall(b" " * (64 << 20))
    client.check_alive()


def test_a_browser_watches_over_a_websocket_with_its_token_among_the_protocols(client: HttpsClient) -> None:
    """It can neither read an answer as it comes nor set a header of a WebSocket."""
    asked = {"spec": {"expirationSeconds": 3600}}
    path = "/api/v1/namespaces/kube-system/serviceaccounts/default/token"
    raw = request("POST", path, json.dumps(asked).encode())
    answer = until(lambda: (sent := client.send(raw, client.admin))[0] != 404 and sent[1], "the default account")
    token = json.loads(answer)["status"]["token"]
    user = "system:serviceaccount:kube-system:default"
    binding = {
        "metadata": {"name": "browser"},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "view"},
        "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": user}],
    }
    rbac = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings"
    assert client.send(request("POST", rbac, json.dumps(binding).encode()), client.admin)[0] == 201

    async def browse() -> None:
        context = ssl.create_default_context(cafile=str(client.certificates.cert_path("ca")))
        bearer = "base64url.bearer.authorization.k8s.io." + urlsafe_b64encode(token.encode()).decode().rstrip("=")
        protocols = (bearer, "base64.binary.k8s.io")
        url = f"https://{ADDRESS}:{API_PORT}{MAPS}?watch=1&fieldSelector=metadata.name%3Dseen"
        async with aiohttp.ClientSession() as session:
            async with session.ws_connect(url, ssl=context, protocols=protocols) as socket:
                assert socket.protocol == "base64.binary.k8s.io"
                await asyncio.to_thread(client.send, post(b'{"metadata":{"name":"seen"}}'), client.admin)
                event = json.loads(await socket.receive_str(timeout=PATIENCE))
                assert (event["type"], event["object"]["metadata"]["name"]) == ("ADDED", "seen")
            async with session.ws_connect(url + "&timeoutSeconds=1", ssl=context, protocols=protocols) as socket:
                assert json.loads(await socket.receive_str(timeout=PATIENCE))["type"] == "ADDED"
                assert (await socket.receive(timeout=PATIENCE)).data == aiohttp.WSCloseCode.OK
            with pytest.raises(aiohttp.WSServerHandshakeError, match="401"):
                await session.ws_connect(url, ssl=context, protocols=(bearer[:-20], "base64.binary.k8s.io"))

    asyncio.run(browse())
    client.check_alive()


def test_a_watch_goes_on_when_another_apiserver_is_killed(client: HttpsClient) -> None:
    kubectl = Kubectl(Shell(client.folder.parents[1], "https"))
    other = f"https://{machine_ip(SUBNET, 'master-1')}:{API_PORT}"
    kubectl.check(row(f"create configmap watched --from-literal=a=0 --server={other}"))
    watch = kubectl.start("get", "cm", "watched", "-w", "-o", "jsonpath={.data.a}{'\\n'}", f"--server={other}")
    try:
        assert watch.stdout is not None
        assert watch.stdout.readline() == "0\n"
        os.kill(pids(client.folder)["apiserver-0"], signal.SIGKILL)
        for i in range(1, 4):
            kubectl.check(row(f'patch cm watched --type merge -p \'{{"data":{{"a":"{i}"}}}}\' --server={other}'))
        assert [watch.stdout.readline() for _ in range(3)] == ["1\n", "2\n", "3\n"]
    finally:
        watch.kill()
        watch.communicate()
