"""Resolves the references of Gateways and routes to Secrets and Services, under the ReferenceGrants."""

from base64 import b64decode
from functools import lru_cache

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from cluster.api import meta
from cluster.api.meta import Object
from cluster.api.networking.gateway import GROUP
from nodes.addons.ingress.routes import Objects

Problem = tuple[str, str] | None
"""The reason and the message of a condition that is False."""
_OTHER_PROTOCOLS = ("kubernetes.io/h2c", "kubernetes.io/wss")


def entry_with(entries: object, **wanted: object) -> Object:
    """Returns the first entry that has these fields, or {}."""
    return next((e for e in map(meta.dict_or_empty, meta.list_or_empty(entries)) if wanted.items() <= e.items()), {})


def key_of(reference: Object, owner: Object) -> str:
    return f"{reference.get('namespace') or meta.namespace_of(owner)}/{reference['name']}"


def certificate_problem(objects: Objects, gateway: Object, reference: Object) -> Problem:
    key = key_of(reference, gateway)
    if reference.get("kind", "Secret") != "Secret" or reference.get("group"):
        return "InvalidCertificateRef", f"{key} is not a Secret"
    if problem := _not_granted(objects, "Gateway", gateway, "Secret", key):
        return problem
    if key not in objects["Secret"]:
        return "InvalidCertificateRef", f"there is no Secret {key} of the type kubernetes.io/tls"
    data = objects["Secret"][key].get("data") or {}
    if not _is_key_pair(data.get("tls.crt") or "", data.get("tls.key") or ""):
        return "InvalidCertificateRef", f"the Secret {key} has no certificate with its key"
    return None


def backend_problem(objects: Objects, kind: str, route: Object, reference: Object) -> Problem:
    key, number = key_of(reference, route), reference.get("port")
    if reference.get("kind", "Service") != "Service" or reference.get("group"):
        return "InvalidKind", f"{key} is not a Service"
    if problem := _not_granted(objects, kind, route, "Service", key):
        return problem
    if key not in objects["Service"]:
        return "BackendNotFound", f"there is no Service {key}"
    spec = objects["Service"][key]["spec"]
    if spec.get("type") == "ExternalName":
        return "InvalidKind", f"the Service {key} is an ExternalName, which cannot be a backend"
    ports = [port for port in spec.get("ports") or () if port["port"] == number]
    if not ports:
        return "BackendNotFound", f"the Service {key} has no port {number}" if number else f"{key} needs a port"
    if not any(p.get("protocol", "TCP") == "TCP" and p.get("appProtocol") not in _OTHER_PROTOCOLS for p in ports):
        return "UnsupportedProtocol", f"the port {number} of the Service {key} is not for HTTP/1"
    return None


def _not_granted(objects: Objects, own_kind: str, owner: Object, kind: str, key: str) -> Problem:
    (namespace, name), own = meta.split_key(key), meta.namespace_of(owner)
    if namespace == own:
        return None
    for grant in (each["spec"] for each in objects["ReferenceGrant"].values() if meta.namespace_of(each) == namespace):
        if any((e.get("group", GROUP), e["kind"], e["namespace"]) == (GROUP, own_kind, own) for e in grant["from"]):
            if any((to.get("group", ""), to["kind"], to.get("name", name)) == ("", kind, name) for to in grant["to"]):
                return None
    return "RefNotPermitted", f"no ReferenceGrant in {namespace} allows the {kind} {name}"


@lru_cache(maxsize=256)
def _is_key_pair(certificate: str, key: str) -> bool:
    try:
        public = x509.load_pem_x509_certificate(b64decode(certificate)).public_key()
        return bool(load_pem_private_key(b64decode(key), None).public_key() == public)
    except ValueError, TypeError, UnsupportedAlgorithm, x509.InvalidVersion:
        return False
