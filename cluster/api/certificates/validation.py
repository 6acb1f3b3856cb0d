"""Validation of CertificateSigningRequests (Kubernetes: pkg/apis/certificates/validation)."""

import base64
from collections.abc import Mapping, Sequence
from typing import Any

from cluster.api.meta import Object, name_of
from cluster.api.validation import addresses, formats
from cluster.api.validation.field_errors import ROOT, Errors, at

Map = Mapping[str, Any]

_SPEC = at(ROOT, "spec")
_CONDITIONS = at(ROOT, "status", "conditions")
APPROVED, DENIED, FAILED = "Approved", "Denied", "Failed"
LEGACY_SIGNER = "kubernetes.io/legacy-unknown"
MIN_EXPIRATION_SECONDS = 600
BEGIN, END = b"-----BEGIN CERTIFICATE REQUEST-----", b"-----END CERTIFICATE REQUEST-----"
USAGES = ("signing", "digital signature", "content commitment", "key encipherment", "key agreement",
          "data encipherment", "cert sign", "crl sign", "encipher only", "decipher only", "any", "server auth",
          "client auth", "code signing", "email protection", "s/mime", "ipsec end system", "ipsec tunnel", "ipsec user",
          "timestamping", "ocsp signing", "microsoft sgc", "netscape sgc")  # fmt: skip


def request(obj: Object, errors: Errors) -> None:
    spec = obj["spec"]
    if wrong := _unreadable(spec.get("request", "")):
        errors.invalid(at(_SPEC, "request"), spec.get("request", ""), wrong)
    usages = spec.get("usages") or ()
    for index, usage in enumerate(usages):
        if usage not in USAGES:
            errors.unsupported(at(_SPEC, "usages", index), usage, USAGES)
        if usage in usages[:index]:
            errors.duplicate(at(_SPEC, "usages", index), usage)
    if spec.get("signerName") == LEGACY_SIGNER:
        errors.invalid(
            at(_SPEC, "signerName"), LEGACY_SIGNER, "the legacy signerName is not allowed via this API version"
        )
    seconds = spec.get("expirationSeconds")
    if seconds is not None and seconds < MIN_EXPIRATION_SECONDS:
        text = f"may not specify a duration less than {MIN_EXPIRATION_SECONDS} seconds (10 minutes)"
        errors.invalid(at(_SPEC, "expirationSeconds"), seconds, text)
    conditions((obj.get("status") or {}).get("conditions") or (), errors)


def _unreadable(text: str) -> str | None:
    """Returns what is wrong with spec.request, None if nothing."""
    from cryptography import x509  # slow to import, and rarely needed
    from cryptography.exceptions import UnsupportedAlgorithm

    pem = base64.b64decode(text)
    if BEGIN not in pem or END not in pem:
        return "PEM block type must be CERTIFICATE REQUEST"
    try:
        found = x509.load_pem_x509_csr(pem)
        if not found.is_signature_valid:
            return "the signature does not match the public key"
    except (ValueError, UnsupportedAlgorithm) as error:
        return f"unable to parse csr: {error}"
    return None


def signer(name: str) -> str | None:
    """Returns what is wrong with a name such as example.com/my-signer."""
    domain, slash, rest = name.partition("/")
    if not slash or "/" in rest or domain.endswith(".") or len(name) > 571:
        return "must be a fully qualified domain and path of the form 'example.com/signer-name'"
    return addresses.domain_name(domain) or next(filter(None, map(formats.dns_subdomain, rest.split("."))), None)


def conditions(found: Sequence[Map], errors: Errors) -> None:
    """Approved, Denied and Failed can only be True (Kubernetes: validateConditions)."""
    types = set()
    for index, condition in enumerate(found):
        type, status = condition["type"], condition["status"]
        allowed = ["True"] if type in (APPROVED, DENIED, FAILED) else ["False", "True", "Unknown"]
        if status and status not in allowed:
            errors.unsupported(at(_CONDITIONS, index, "status"), status, allowed)
        types.add(type)
        if type in (APPROVED, DENIED) and types >= {APPROVED, DENIED}:
            text = f"{APPROVED} and {DENIED} conditions are mutually exclusive"
            errors.invalid(at(_CONDITIONS, index, "type"), type, text)


def _unreadable_certificates(text: str) -> str | None:
    from cryptography import x509  # slow to import, and rarely needed

    pem = base64.b64decode(text)
    if pem.count(b"-----BEGIN ") != pem.count(b"-----BEGIN CERTIFICATE-----"):
        return "only CERTIFICATE PEM blocks are allowed"
    try:
        x509.load_pem_x509_certificates(pem)
    except ValueError, x509.InvalidVersion:
        return "must contain at least one PEM block with a certificate"
    return None


def request_update(new: Object, old: Object, errors: Errors) -> None:
    if new["spec"] != old["spec"]:
        errors.forbidden(_SPEC, "updates may not change the request")


def request_status_update(new: Object, old: Object, errors: Errors) -> None:
    """The conditions Approved, Denied and Failed stay, and an issued certificate does not change."""
    status, was = new.get("status") or {}, old.get("status") or {}
    conditions(status.get("conditions") or (), errors)
    before = {c["type"]: c for c in was.get("conditions") or ()}
    after = {c["type"]: c for c in status.get("conditions") or ()}
    for type in (APPROVED, DENIED, FAILED):
        if type in before and type not in after:
            errors.forbidden(_CONDITIONS, f'updates may not remove a condition of type "{type}"')
    if was.get("certificate") and status.get("certificate") != was["certificate"]:
        errors.forbidden(at(ROOT, "status", "certificate"), "updates may not change a certificate that was issued")
    elif status.get("certificate") and not was.get("certificate"):
        if wrong := _unreadable_certificates(status["certificate"]):
            errors.invalid(at(ROOT, "status", "certificate"), "<certificate data>", wrong)


def trust_bundle(obj: Object, errors: Errors) -> None:
    name, signer = name_of(obj), obj["spec"].get("signerName")
    prefix = f"{signer.replace('/', ':')}:" if signer else ""
    if not name.startswith(prefix):
        errors.invalid(at(ROOT, "metadata", "name"), name, f"must begin with {prefix} for signerName {signer}")
    elif wrong := formats.dns_subdomain(name.removeprefix(prefix)):
        errors.invalid(at(ROOT, "metadata", "name"), name, wrong)
    text = obj["spec"]["trustBundle"]
    if not 0 < text.count("-----BEGIN CERTIFICATE-----") == text.count("-----BEGIN "):
        errors.invalid(at(ROOT, "spec", "trustBundle"), "<value omitted>", "must be one or more CERTIFICATE blocks")
