"""Debian's docker-registry on loopback with a token server, and a front that redirects and breaks downloads."""

import base64
import datetime
import http.client
import json
import socket
import subprocess
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, urlsplit

import jwt
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from tests.debian_images import program

LOGIN = "ada:open sesame"
AUTH = base64.b64encode(LOGIN.encode()).decode()


def skopeo(*words):
    command = [program("skopeo", "skopeo"), "--insecure-policy", *map(str, words)]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return done.stdout


@contextmanager
def serving(answer, tls=None):
    """Yields the address of a server. `answer(request)` returns a status, headers and a body."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.body = self.rfile.read(int(self.headers["Content-Length"] or 0))
            status, headers, body = answer(self)
            self.send_response(status)
            for name, value in {"Content-Length": len(body), **headers}.items():
                for each in value if isinstance(value, list) else [value]:
                    self.send_header(name, each)
            self.end_headers()
            self.wfile.write(b"" if self.command == "HEAD" else body)

        do_HEAD = do_POST = do_GET

        def handle(self):
            if not tls and self.connection.recv(1, socket.MSG_PEEK) == b"\x16":  # answered as Go's server does
                self.connection.recv(65536)
                self.wfile.write(b"HTTP/1.1 400 Bad Request\r\n\r\n")
            else:
                super().handle()

        def log_message(self, *words):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield f"127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()
            thread.join()


def forward(host, request, *, without=()):
    """Returns what `host` answers to a request."""
    connection = http.client.HTTPConnection(host)
    try:
        connection.request(
            request.command, request.path, headers={k: v for k, v in request.headers.items() if k not in without}
        )
        response = connection.getresponse()
        return response.status, dict(response.getheaders()), response.read()
    finally:
        connection.close()


@contextmanager
def real_registry(folder):
    """Yields its address. Anybody may pull what is below public/, and LOGIN may do everything."""
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string("CN=tokens")
    now, day = datetime.datetime.now(datetime.UTC), datetime.timedelta(days=1)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, now - day, now + day)
    certificate = builder.add_extension(x509.BasicConstraints(True, None), True).sign(key, hashes.SHA256())
    (folder / "tokens.pem").write_bytes(certificate.public_bytes(serialization.Encoding.PEM))
    chain = [base64.b64encode(certificate.public_bytes(serialization.Encoding.DER)).decode()]

    def token(request):
        login = request.headers["Authorization"]
        if login not in (None, f"Basic {AUTH}"):
            return 401, {}, b""
        scopes = [scope.split(":") for scope in parse_qs(urlsplit(request.path).query).get("scope", ())]
        access = [
            {"type": kind, "name": path, "actions": actions.split(",") if login else ["pull"]}
            for kind, path, actions in scopes
            if login or path.startswith("public/")
        ]
        claims = {"iss": "tokens", "aud": "registry", "exp": now + day, "nbf": now - day, "access": access}
        return (
            200,
            {},
            json.dumps({"token": jwt.encode(claims, jwt.Key.load(key, "ES256"), headers={"x5c": chain})}).encode(),
        )

    with serving(token) as tokens:
        auth = {"realm": f"http://{tokens}/token", "service": "registry", "issuer": "tokens"}
        config = {
            "version": "0.1",
            "log": {"accesslog": {"disabled": True}},
            "storage": {"filesystem": {"rootdirectory": str(folder / "data")}},
            "http": {"addr": "127.0.0.1:0"},
            "auth": {"token": {**auth, "rootcertbundle": str(folder / "tokens.pem")}},
        }
        (folder / "config.yml").write_text(json.dumps(config))
        command = [program("docker-registry", "docker-registry"), "serve", folder / "config.yml"]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as server:
            reader = threading.Thread(target=server.stderr.read)
            try:
                line = next(line for line in server.stderr if "listening on" in line)
                reader.start()
                yield line.partition("listening on ")[2].partition('"')[0]
            finally:
                server.kill()
                if reader.ident:
                    reader.join()


def push(archive, name, *options):
    source = archive if ":" in str(archive) else f"docker-archive:{archive}"
    skopeo("copy", "--dest-tls-verify=false", f"--dest-creds={LOGIN}", *options, source, f"docker://{name}")
