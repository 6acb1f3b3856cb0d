"""Chooses the certificate of a TLS connection by the name that the client asks for."""

import ssl
from base64 import b64decode
from datetime import UTC, datetime
from functools import lru_cache
from typing import Any

from cluster.pki.ca import create_ca
from cluster.proc.syscalls import memfd_create
from nodes.addons.ingress.routes import best_pattern
from nodes.addons.ingress.table import IngressTable


def server_context(table: IngressTable, port: int = 0) -> ssl.SSLContext:
    """Returns the TLS context of the Ingresses, or of the Gateway that has this port of the pod. A host without a
    usable Secret gets a self-signed certificate."""

    def choose(connection: Any, host: str | None, default: Any) -> None:
        host = connection.asked_for = (host or "").lower()
        entrance = table.routes.entrances.get(port)
        key = entrance.secrets.get(best_pattern(entrance.secrets, host) or "", "") if entrance else ""
        key = key if port else table.routes.secret_of(host)
        if data := table.objects["Secret"].get(key, {}).get("data"):
            try:
                connection.context = _context(b64decode(data["tls.crt"]), b64decode(data["tls.key"]))
            except ssl.SSLError as error:
                print(f"the Secret {key} has no certificate with its key: {error}")

    own = create_ca("kube-ingress default certificate", datetime.now(UTC), 365)
    context = _context(own.cert, own.key)
    context.sni_callback = choose
    return context


@lru_cache(maxsize=256)
def _context(cert: bytes, key: bytes) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with open(memfd_create("certificate"), "wb", 0) as file:  # OpenSSL wants a file, and a key belongs on no disk
        file.write(cert + b"\n" + key)
        context.load_cert_chain(f"/proc/self/fd/{file.fileno()}", password="")
    return context
