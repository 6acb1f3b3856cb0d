"""The administrator's kubeconfig: one context for each server, with certificates inline."""

from base64 import b64encode
from collections.abc import Mapping
from typing import Any

import yaml

from cluster.pki.ca import CertificateKeyPair


def kubeconfig(name: str, servers: Mapping[str, str], ca: bytes, user: CertificateKeyPair) -> str:
    """YAML. `servers`: URLs by the name of their context; the first is the current context."""
    return of_clusters({name: (servers, ca, user)})


def of_clusters(given: Mapping[str, tuple[Mapping[str, str], bytes, CertificateKeyPair]]) -> str:
    """Returns one kubeconfig for several clusters. Each name maps to the other arguments of `kubeconfig`."""
    clusters: list[dict[str, Any]] = []
    contexts, users = [], []
    for name, (servers, ca, user) in given.items():
        admin = f"{name}-admin"
        for context, url in servers.items():
            clusters.append({"name": context, "cluster": {"server": url, "certificate-authority-data": _text(ca)}})
            contexts.append({"name": context, "context": {"cluster": context, "user": admin}})
        credentials = {"client-certificate-data": _text(user.cert), "client-key-data": _text(user.key)}
        users.append({"name": admin, "user": credentials})
    config: dict[str, Any] = {
        "apiVersion": "v1",
        "kind": "Config",
        "current-context": clusters[0]["name"],
        "clusters": clusters,
        "contexts": contexts,
        "users": users,
        "preferences": {},
    }
    text: str = yaml.safe_dump(config, sort_keys=False)
    return text


def _text(data: bytes) -> str:
    return b64encode(data).decode()
