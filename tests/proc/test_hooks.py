"""Webhooks over real HTTPS: who is trusted, what a Service's name is for, and what is said when nothing answers."""

import asyncio
import json
import socket
import ssl
from collections.abc import Awaitable, Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key

from cluster.apiserver.outbound.webhook_calls import WebhookEndpoint
from cluster.apiserver.rest.webhook_client import MAX_RESPONSE_BYTES, WebhookClient
from cluster.pki.ca import CertificateKeyPair, Subject, create_ca, issue_certificate
from tests.proc.harness import PATIENCE

pytestmark = pytest.mark.proc

HEARD = {"heard": True}
NOW = datetime.now(UTC)
Handler = Callable[[web.BaseRequest], Awaitable[web.StreamResponse]]


class Server:
    """A webhook's, on a port of its own; its certificate is for `name` and the address."""

    def __init__(self, folder: Path, ca: CertificateKeyPair, name: str) -> None:
        pair = issue_certificate(ca, Subject("hook"), NOW, 1, (name,))
        (folder / "hook.pem").write_bytes(pair.cert + pair.key)
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(folder / "hook.pem")
        self.asked: list[Any] = []
        self.port = 0

    async def __call__(self, handler: Handler | None, ask: Callable[[int], Awaitable[Any]]) -> Any:
        async def answer(request: web.BaseRequest) -> web.StreamResponse:
            self.asked.append((request.path_qs, request.headers["Host"], json.loads(await request.read())))
            return web.json_response({"heard": True}) if handler is None else await handler(request)

        runner = web.ServerRunner(web.Server(answer), shutdown_timeout=0.1)
        await runner.setup()
        site = web.TCPSite(runner, "127.0.0.1", 0, ssl_context=self.context)
        await site.start()
        port = runner.addresses[0][1]
        try:
            return await ask(port)
        finally:
            await runner.cleanup()


@pytest.fixture
def ca() -> CertificateKeyPair:
    return create_ca("hooks", NOW, 1)


def called(
    server: Server, place: Callable[[int], WebhookEndpoint], handler: Handler | None = None, seconds: float = PATIENCE
) -> Any:
    async def ask(port: int) -> Any:
        hooks = WebhookClient()
        try:
            return await hooks.call(place(port), {"kind": "AdmissionReview"}, seconds)
        finally:
            await hooks.close()

    return asyncio.run(server(handler, ask))


@pytest.mark.fast
def test_a_url_and_a_service(tmp_path: Path, ca: CertificateKeyPair) -> None:
    server = Server(tmp_path, ca, "127.0.0.1")
    assert (
        called(server, lambda port: WebhookEndpoint(f"https://127.0.0.1:{port}/check?timeout=5s", ca=ca.cert)) == HEARD
    )
    assert server.asked[0][0] == "/check?timeout=5s"
    assert server.asked[0][2] == {"kind": "AdmissionReview"}
    named = Server(tmp_path, ca, "hook.team.svc")
    service = "https://hook.team.svc:443/check?timeout=5s"
    assert called(named, lambda port: WebhookEndpoint(service, ("127.0.0.1", port), "hook.team.svc", ca.cert)) == HEARD
    assert named.asked[0][:2] == ("/check?timeout=5s", "hook.team.svc")


@pytest.mark.fast
def test_a_certificate_of_another_authority_or_name(tmp_path: Path, ca: CertificateKeyPair) -> None:
    server = Server(tmp_path, ca, "127.0.0.1")
    other = create_ca("others", NOW, 1).cert
    with pytest.raises(ValueError, match=r'Post "https://127.*tls: failed to verify certificate'):
        called(server, lambda port: WebhookEndpoint(f"https://127.0.0.1:{port}/", ca=other))
    with pytest.raises(ValueError, match="failed to verify certificate"):
        called(server, lambda port: WebhookEndpoint("https://a.b.svc:443/", ("127.0.0.1", port), "a.b.svc", ca.cert))
    with pytest.raises(ValueError, match="unable to load root certificates"):
        called(
            server, lambda port: WebhookEndpoint("https://a.b.svc:443/", ("127.0.0.1", port), "a.b.svc", b"nonsense")
        )
    assert server.asked == []


def present_namesake(server: Server, folder: Path, ca: CertificateKeyPair, days: int = 1) -> None:
    """Gives the server a certificate for a.b.svc that has the subject of `ca` and no key identifier."""
    subject = x509.load_pem_x509_certificate(ca.cert).subject
    own = create_ca("only its key is used", NOW, 1).key
    key, signer = load_pem_private_key(own, None), load_pem_private_key(ca.key, None)
    assert isinstance(key, ec.EllipticCurvePrivateKey)
    assert isinstance(signer, ec.EllipticCurvePrivateKey)
    times = NOW - timedelta(days=9), NOW + timedelta(days=days)
    builder = x509.CertificateBuilder(subject, subject, key.public_key(), x509.random_serial_number(), *times)
    builder = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName("a.b.svc")]), critical=False)
    (folder / "hook.pem").write_bytes(builder.sign(signer, hashes.SHA256()).public_bytes(Encoding.PEM) + own)
    server.context.load_cert_chain(folder / "hook.pem")


@pytest.mark.fast
def test_a_certificate_with_the_subject_of_its_authority(tmp_path: Path, ca: CertificateKeyPair) -> None:
    server = Server(tmp_path, ca, "a.b.svc")
    impostor = create_ca("hooks", NOW, 1)

    async def answer_and_close(_: web.BaseRequest) -> web.StreamResponse:
        response = web.json_response(HEARD)
        response.force_close()
        return response

    async def ask(port: int) -> None:
        hooks = WebhookClient()
        place = WebhookEndpoint("https://a.b.svc:443/", ("127.0.0.1", port), "a.b.svc", ca.cert)
        try:
            for _renewal in range(2):
                present_namesake(server, tmp_path, ca)
                assert [await hooks.call(place, {}, PATIENCE) for _ in range(2)] == [HEARD, HEARD]
            present_namesake(server, tmp_path, impostor)
            with pytest.raises(ValueError, match="failed to verify certificate"):
                await hooks.call(place, {}, PATIENCE)
        finally:
            await hooks.close()

    asyncio.run(server(answer_and_close, ask))
    assert len(server.asked) == 4


@pytest.mark.parametrize("defect", ["another name", "expired", "expired authority", "no authority"])
def test_such_a_certificate_is_still_verified(tmp_path: Path, ca: CertificateKeyPair, defect: str) -> None:
    server = Server(tmp_path, ca, "a.b.svc")
    signer = {
        "expired authority": create_ca("hooks", NOW - timedelta(days=3), 1),
        "no authority": issue_certificate(ca, Subject("a server"), NOW, 1, ("c.d.svc",)),
    }.get(defect, ca)
    present_namesake(server, tmp_path, signer, days=-1 if defect == "expired" else 1)
    name = "c.d.svc" if defect == "another name" else "a.b.svc"
    with pytest.raises(ValueError, match="failed to verify certificate"):
        called(server, lambda port: WebhookEndpoint(f"https://{name}:443/", ("127.0.0.1", port), name, signer.cert))
    assert server.asked == []


@pytest.mark.fast
def test_an_unreachable_webhook(tmp_path: Path, ca: CertificateKeyPair) -> None:
    server = Server(tmp_path, ca, "127.0.0.1")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        with pytest.raises(ValueError, match=f"dial tcp {address}: connect: connection refused"):
            called(server, lambda _: WebhookEndpoint(f"https://{address}/", ca=ca.cert))


def test_malformed_webhook_answers(tmp_path: Path, ca: CertificateKeyPair) -> None:
    async def never(request: web.BaseRequest) -> web.StreamResponse:
        await asyncio.sleep(60)
        raise AssertionError

    async def broken(request: web.BaseRequest) -> web.StreamResponse:
        return web.Response(status=500, text="out of order")

    async def text(request: web.BaseRequest) -> web.StreamResponse:
        return web.Response(text="yes")

    async def endless(request: web.BaseRequest) -> web.StreamResponse:
        return web.Response(body=b"0" * (MAX_RESPONSE_BYTES + 1))

    server = Server(tmp_path, ca, "127.0.0.1")
    cases: tuple[tuple[Handler, str], ...] = (
        (never, "context deadline exceeded"),
        (broken, "the server answered 500: out of order"),
        (text, "the response is not JSON"),
        (endless, "the response has more than"),
    )
    for handler, told in cases:
        seconds = 1.0 if handler is never else PATIENCE
        with pytest.raises(ValueError, match=told):
            called(server, lambda port: WebhookEndpoint(f"https://127.0.0.1:{port}/", ca=ca.cert), handler, seconds)
