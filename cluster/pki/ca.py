"""Issues and parses certificates. The subject's common name is the user, its organizations are the groups (Kubernetes,
"PKI certificates and requirements")."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    load_pem_private_key,
)
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from cluster.base.errors import UsageError

BACKDATE = timedelta(hours=1)
"""A certificate is valid from this long before it is issued, because the clocks of machines differ."""


@dataclass(frozen=True, slots=True)
class CertificateKeyPair:
    """A certificate and its private key, both PEM."""

    cert: bytes
    key: bytes


@dataclass(frozen=True, slots=True)
class Subject:
    """`name`: the user ("system:node:worker-1"). `groups`: ("system:nodes",)."""

    name: str
    groups: tuple[str, ...] = ()

    def x509(self) -> x509.Name:
        parts = [x509.NameAttribute(NameOID.ORGANIZATION_NAME, group) for group in self.groups]
        return x509.Name([*parts, x509.NameAttribute(NameOID.COMMON_NAME, self.name)])


@dataclass(frozen=True, slots=True)
class CertificateInfo:
    """The contents of a certificate. `hosts`: DNS names and IP addresses."""

    subject: Subject
    issuer: str
    not_before: datetime
    not_after: datetime
    hosts: tuple[str, ...] = ()
    is_ca: bool = False


def create_ca(name: str, now: datetime, days: int, old_key: bytes = b"") -> CertificateKeyPair:
    """A self-signed certificate authority. With the name and the key of an old one, what that has signed stays valid;
    if `old_key` is no such key, it gets a new one."""
    key = _private_key(old_key)
    if not isinstance(key, ec.EllipticCurvePrivateKey):
        key = ec.generate_private_key(ec.SECP256R1())
    subject = Subject(name)
    builder = _builder(subject.x509(), subject.x509(), key.public_key(), now, days)
    usage = x509.KeyUsage(True, False, True, False, False, True, True, False, False)
    builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
    builder = builder.add_extension(usage, critical=True)
    identifier = x509.SubjectKeyIdentifier.from_public_key(key.public_key())
    return _key_pair(builder.add_extension(identifier, critical=False).sign(key, hashes.SHA256()), key)


def issue_certificate(
    ca: CertificateKeyPair, subject: Subject, now: datetime, days: int, hosts: Sequence[str] = ()
) -> CertificateKeyPair:
    """A certificate signed by `ca`, for clients; with `hosts`, for servers as well."""
    issuer = x509.load_pem_x509_certificate(ca.cert)
    signer = load_pem_private_key(ca.key, password=None)
    assert isinstance(signer, ec.EllipticCurvePrivateKey)
    key = ec.generate_private_key(ec.SECP256R1())
    builder = _builder(subject.x509(), issuer.subject, key.public_key(), now, days)
    usages = [ExtendedKeyUsageOID.CLIENT_AUTH]
    if hosts:
        usages.append(ExtendedKeyUsageOID.SERVER_AUTH)
        names = x509.SubjectAlternativeName([_general_name(host) for host in hosts])
        builder = builder.add_extension(names, critical=False)
    builder = builder.add_extension(x509.ExtendedKeyUsage(usages), critical=False)
    builder = builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
    identifier = x509.AuthorityKeyIdentifier.from_issuer_public_key(signer.public_key())
    return _key_pair(builder.add_extension(identifier, critical=False).sign(signer, hashes.SHA256()), key)


def parse_certificate(pem: bytes, source: str = "certificate") -> CertificateInfo:
    """UsageError if `pem` is not a certificate."""
    try:
        cert = x509.load_pem_x509_certificate(pem)
    except ValueError as error:
        raise UsageError(f"not a PEM certificate: {error}", place=source) from None
    hosts: tuple[str, ...] = ()
    try:
        names = cert.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        hosts = tuple(str(name.value) for name in names)
    except x509.ExtensionNotFound:
        pass
    try:
        is_ca = cert.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
    except x509.ExtensionNotFound:
        is_ca = False
    times = (cert.not_valid_before_utc, cert.not_valid_after_utc)
    return CertificateInfo(subject_of(cert.subject), subject_of(cert.issuer).name, *times, hosts, is_ca)


def defect_of(pair: CertificateKeyPair, ca: bytes = b"") -> str:
    """Why it cannot be used, "" if it can. `ca`: the certificate that must have signed it."""
    try:
        cert = x509.load_pem_x509_certificate(pair.cert)
    except ValueError:
        return "the certificate is damaged"
    key = _private_key(pair.key)
    if key is None:
        return "its key is damaged"
    try:
        if key.public_key() != cert.public_key():
            return "its key is that of another certificate"
        if ca:
            cert.verify_directly_issued_by(x509.load_pem_x509_certificate(ca))
    except ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm:
        return "it is not signed by the cluster's authority" if ca else "the certificate is damaged"
    return ""


def is_signed_by_bundle(pem: bytes, bundle: bytes, now: datetime) -> bool:
    """Returns whether an authority in `bundle` has directly signed the certificate, and may sign servers' at `now`."""
    try:
        cert, authorities = x509.load_pem_x509_certificate(pem), x509.load_pem_x509_certificates(bundle)
    except ValueError, x509.InvalidVersion:
        return False
    for authority in authorities:
        with suppress(ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm, x509.DuplicateExtension):
            cert.verify_directly_issued_by(authority)
            if _may_sign_for_servers(authority, now):
                return True
    return False


def _may_sign_for_servers(authority: x509.Certificate, now: datetime) -> bool:
    is_ca = False
    for extension in authority.extensions:
        match extension.value:
            case x509.BasicConstraints(ca=True):
                is_ca = True
            case x509.KeyUsage(key_cert_sign=False) | x509.NameConstraints():  # no caller checks such constraints
                return False
            case x509.ExtendedKeyUsage() as usages if ExtendedKeyUsageOID.SERVER_AUTH not in usages:
                return False
    return is_ca and authority.not_valid_before_utc <= now <= authority.not_valid_after_utc


def _private_key(pem: bytes) -> PrivateKeyTypes | None:
    try:
        return load_pem_private_key(pem, password=None)
    except ValueError, TypeError, UnsupportedAlgorithm:
        return None


def subject_of(name: x509.Name) -> Subject:
    common = [str(part.value) for part in name.get_attributes_for_oid(NameOID.COMMON_NAME)]
    groups = [str(part.value) for part in name.get_attributes_for_oid(NameOID.ORGANIZATION_NAME)]
    return Subject(common[0] if common else "", tuple(groups))


def _builder(
    subject: x509.Name, issuer: x509.Name, key: ec.EllipticCurvePublicKey, now: datetime, days: int
) -> x509.CertificateBuilder:
    now = now.astimezone(UTC)
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key)
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - BACKDATE)
        .not_valid_after(now + timedelta(days=days))
    )


def _general_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(host))
    except ValueError:
        return x509.DNSName(host)


def _key_pair(cert: x509.Certificate, key: ec.EllipticCurvePrivateKey) -> CertificateKeyPair:
    secret = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    return CertificateKeyPair(cert.public_bytes(Encoding.PEM), secret)
