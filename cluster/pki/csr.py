"""Parses certificate signing requests and signs them (Kubernetes, "Certificate Signing Requests")."""

import binascii
from base64 import b64decode, b64encode
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, load_pem_private_key
from cryptography.x509.oid import ExtendedKeyUsageOID

from cluster.pki.ca import CertificateKeyPair, Subject, subject_of

BACKDATE = timedelta(minutes=5)
USAGES = {"client auth": ExtendedKeyUsageOID.CLIENT_AUTH, "server auth": ExtendedKeyUsageOID.SERVER_AUTH}
KEY_USAGES = {"digital signature": "digital_signature", "key encipherment": "key_encipherment"}


class InvalidRequest(Exception):
    """The text is not a certificate signing request; the message has the reason."""


@dataclass(frozen=True, slots=True)
class ParsedRequest:
    """`names`: DNS names; `addresses`: IP addresses; `others`: mail addresses and URIs."""

    subject: Subject
    names: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()
    others: tuple[str, ...] = ()


def parse_request(request: str) -> ParsedRequest:
    """Parses a `spec.request`: PEM in base64. InvalidRequest."""
    return _parse(_load(request))


def requested_groups(request: str) -> tuple[str, ...]:
    """The organizations in the request's subject; () if the request is invalid."""
    try:
        return parse_request(request).subject.groups
    except InvalidRequest:
        return ()


def sign_request(ca: CertificateKeyPair, request: str, usages: Sequence[str], now: datetime, seconds: int) -> str:
    """The certificate for `status.certificate`: PEM in base64. It expires with its authority at the latest.
    InvalidRequest."""
    parsed = _load(request)
    issuer = x509.load_pem_x509_certificate(ca.cert)
    key = load_pem_private_key(ca.key, password=None)
    assert isinstance(key, ec.EllipticCurvePrivateKey)
    until = min(now + timedelta(seconds=seconds), issuer.not_valid_after_utc)
    builder = (
        x509.CertificateBuilder()
        .subject_name(parsed.subject)
        .issuer_name(issuer.subject)
        .public_key(parsed.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - BACKDATE)
        .not_valid_after(until)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(key.public_key()), critical=False)
    )
    extended = [USAGES[usage] for usage in usages if usage in USAGES]
    if extended:
        builder = builder.add_extension(x509.ExtendedKeyUsage(extended), critical=False)
    plain = {KEY_USAGES[usage] for usage in usages if usage in KEY_USAGES}
    if plain:
        bits = ("digital_signature", "content_commitment", "key_encipherment", "data_encipherment", "key_agreement")
        flags = {bit: bit in plain for bit in (*bits, "key_cert_sign", "crl_sign", "encipher_only", "decipher_only")}
        builder = builder.add_extension(x509.KeyUsage(**flags), critical=True)
    try:
        names = parsed.extensions.get_extension_for_class(x509.SubjectAlternativeName)
        builder = builder.add_extension(names.value, critical=names.critical)
    except x509.ExtensionNotFound:
        pass
    return b64encode(builder.sign(key, hashes.SHA256()).public_bytes(Encoding.PEM)).decode()


def _load(request: str) -> x509.CertificateSigningRequest:
    try:
        found = x509.load_pem_x509_csr(b64decode(request, validate=True))
    except (binascii.Error, ValueError, UnsupportedAlgorithm) as error:
        raise InvalidRequest(f"not a certificate signing request: {error}") from None
    if not found.is_signature_valid:
        raise InvalidRequest("the request is not signed by its own key")
    return found


def _parse(request: x509.CertificateSigningRequest) -> ParsedRequest:
    names: tuple[str, ...] = ()
    addresses: tuple[str, ...] = ()
    others: tuple[str, ...] = ()
    try:
        alternatives = request.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        names = tuple(alternatives.get_values_for_type(x509.DNSName))
        addresses = tuple(map(str, alternatives.get_values_for_type(x509.IPAddress)))
        rest = (x509.RFC822Name, x509.UniformResourceIdentifier)
        others = tuple(str(value) for kind in rest for value in alternatives.get_values_for_type(kind))
    except x509.ExtensionNotFound, ValueError:
        pass
    return ParsedRequest(subject_of(request.subject), names, addresses, others)
