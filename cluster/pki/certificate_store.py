"""The folder with the cluster's certificates and keys.

    ca.crt ca.key      the certificate authority
    front-proxy-ca.*   the authority of front-proxy-client alone, which is made anew if it is lost
    NAME.crt NAME.key  for each server, component and node, and for the administrator
    sa.key             signs ServiceAccount tokens
    tokens.csv         static tokens
    encryption.yaml    keys that encrypt Secrets in the store

Only their owner can read private keys (0600). A certificate that can be used is replaced only by `renew`.
What cannot be made again is synced: all but the certificates that the authority issues.
"""

import json
import os
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.base.files.durable import make_folder, replace_file
from cluster.base.files.listing import matching
from cluster.base.program import cluster_command
from cluster.pki import encryption_at_rest
from cluster.pki.ca import (
    CertificateInfo,
    CertificateKeyPair,
    Subject,
    create_ca,
    defect_of,
    issue_certificate,
    parse_certificate,
)
from cluster.pki.names import CA, FRONT_PROXY_CA, FRONT_PROXY_CLIENT
from cluster.pki.token_keys import new_signing_key

SERVICE_ACCOUNT_KEY, TOKENS_FILE = "sa", "tokens.csv"
ENCRYPTION_FILE = "encryption.yaml"
CERTIFICATE_DAYS = 365
CA_DAYS = 7300
"""Twenty years, so that a certificate can be issued for ten years at any time in the first ten."""


@dataclass(frozen=True, slots=True)
class CertificateRequest:
    """One certificate that the cluster needs. `hosts`: DNS names and IP addresses, for a server."""

    subject: Subject
    hosts: tuple[str, ...] = ()


class CertificateStore:
    def __init__(self, folder: Path) -> None:
        self.directory = folder

    def cert_path(self, name: str) -> Path:
        return self.directory / f"{name}.crt"

    def key_path(self, name: str) -> Path:
        return self.directory / f"{name}.key"

    def read_pair(self, name: str) -> CertificateKeyPair:
        """UsageError with the path of a missing file."""
        try:
            return CertificateKeyPair(self.cert_path(name).read_bytes(), self.key_path(name).read_bytes())
        except FileNotFoundError as error:
            remedy = f"`{self._renewal()}` makes new ones"
            raise UsageError("a certificate is missing", place=str(error.filename), remedy=remedy, status=1) from None

    def _renewal(self) -> str:
        return cluster_command(self.directory.parent, "certs", "renew")

    def names(self) -> list[str]:
        return sorted(path.stem for path in matching(self.directory, "*.crt"))

    def read_info(self, name: str) -> CertificateInfo:
        return parse_certificate(self.cert_path(name).read_bytes(), str(self.cert_path(name)))

    def ensure_certificates(
        self, cluster: str, wanted: Mapping[str, CertificateRequest], now: datetime, days: int = CERTIFICATE_DAYS
    ) -> list[str]:
        """Issues each certificate that cannot be used or lacks a wanted subject or host; returns their names.
        UsageError if there was an authority, and it is lost."""
        make_folder(self.directory)
        if not self.names():
            self.renew_authority(cluster, now, days)
        if defect := self.defect(CA):
            remedy = f"put it back from a copy, or `{self._renewal()}`"
            text = f"the certificate authority cannot be used: {defect}"
            raise UsageError(text, place=str(self.directory), remedy=remedy, status=1)
        if FRONT_PROXY_CLIENT in wanted and self.defect(FRONT_PROXY_CA):
            self._renew_authority(FRONT_PROXY_CA, FRONT_PROXY_CA, now, days)
        issued = []
        for name, request in wanted.items():
            if self._is_current(name, request):
                continue
            ca = self.read_pair(_authority_of(name))
            self._write(name, issue_certificate(ca, request.subject, now, days, request.hosts))
            issued.append(name)
        return issued

    def defect(self, name: str) -> str:
        """Why that certificate cannot be used, "" if it can; its dates are not looked at."""
        authority = _authority_of(name)
        for path in (self.cert_path(name), self.key_path(name), self.cert_path(authority)):
            if not path.exists():
                return f"{path.name} is missing"
        return defect_of(self.read_pair(name), b"" if name == authority else self.cert_path(authority).read_bytes())

    def renew_authority(self, cluster: str, now: datetime, days: int) -> None:
        """With the key that it had, if that is still there."""
        make_folder(self.directory)
        self._renew_authority(CA, f"capstan-{cluster}", now, days)

    def _renew_authority(self, name: str, subject: str, now: datetime, days: int) -> None:
        key = self.key_path(name).read_bytes() if self.key_path(name).exists() else b""
        self._write(name, create_ca(subject, now, max(CA_DAYS, days), key))

    def ensure_keys(self) -> None:
        """Creates what is missing: the key that signs ServiceAccount tokens, an empty file for static tokens, and a key
        that encrypts Secrets."""
        if not self.key_path(SERVICE_ACCOUNT_KEY).exists():
            replace_file(self.key_path(SERVICE_ACCOUNT_KEY), new_signing_key(), 0o600)
        tokens = self.directory / TOKENS_FILE
        if not tokens.exists():
            replace_file(tokens, b'# token,user,uid,"group1,group2"; apiservers read it when they start\n', 0o600)
        if not (self.directory / ENCRYPTION_FILE).exists():
            self.add_encryption_key()

    def encryption_config(self) -> encryption_at_rest.EncryptionConfiguration:
        """UsageError."""
        return encryption_at_rest.read_encryption_config(str(self.directory / ENCRYPTION_FILE))

    def add_encryption_key(self) -> str:
        """Adds a new key, which encrypts from now on; the old keys still decrypt. Returns its name."""
        old = dict(self.encryption_config().keys) if (self.directory / ENCRYPTION_FILE).exists() else {}
        key = os.urandom(encryption_at_rest.KEY_SIZES[-1])
        self._write_encryption_keys([(encryption_at_rest.key_name_of(key), key), *old.items()])
        return encryption_at_rest.key_name_of(key)

    def import_encryption_keys(self, file: Path) -> list[str]:
        """Adds those of another EncryptionConfiguration, to decrypt with. Returns the names of the new ones."""
        given = encryption_at_rest.read_encryption_config(str(file)).keys
        if not (self.directory / ENCRYPTION_FILE).exists():
            make_folder(self.directory)
            replace_file(self.directory / ENCRYPTION_FILE, file.read_bytes(), 0o600)
            return list(given)
        own = self.encryption_config().keys
        for name, key in given.items():
            if own.get(name, key) != key:
                remedy = f"put the right one into {self.directory / ENCRYPTION_FILE}"
                raise UsageError(f"the cluster has another key called {name}", place=str(file), remedy=remedy, status=1)
        new = [name for name in given if name not in own]
        if new:
            self._write_encryption_keys(list({**own, **given}.items()))
        return new

    def remove_encryption_key(self, name: str) -> None:
        keys = self.encryption_config().keys
        self._write_encryption_keys([(other, key) for other, key in keys.items() if other != name])

    def _write_encryption_keys(self, keys: Sequence[tuple[str, bytes]]) -> None:
        """The encrypted resources stay the same; at first they are the Secrets."""
        path = self.directory / ENCRYPTION_FILE
        resources = [name for name, key in self.encryption_config().write_keys.items() if key] if path.exists() else []
        document = encryption_at_rest.build_encryption_config(keys, resources or [encryption_at_rest.SECRETS])
        replace_file(path, json.dumps(document, indent=2).encode() + b"\n", 0o600)  # JSON is YAML

    def renew(self, names: Iterable[str], now: datetime, days: int) -> None:
        """Issues new certificates for the same subjects and hosts. UsageError if the authority expires earlier."""
        ca_end = parse_certificate(self.read_pair(CA).cert, str(self.cert_path(CA))).not_after
        if now + timedelta(days=days) > ca_end:
            text = f"the certificate authority expires on {ca_end:%Y-%m-%d}, in less than {days} days"
            remedy = "choose fewer days, or create a new cluster"
            raise UsageError(text, place=str(self.cert_path(CA)), remedy=remedy, status=1)
        for name in names:
            if name == FRONT_PROXY_CA:
                self._renew_authority(name, name, now, days)
                continue
            old, ca = self.read_info(name), self.read_pair(_authority_of(name))
            self._write(name, issue_certificate(ca, old.subject, now, days, old.hosts))

    def _is_current(self, name: str, request: CertificateRequest) -> bool:
        if self.defect(name):
            return False
        old = self.read_info(name)
        return old.subject == request.subject and set(request.hosts) <= set(old.hosts)

    def _write(self, name: str, pair: CertificateKeyPair) -> None:
        """The key first: a certificate that exists always has its key."""
        replace_file(self.key_path(name), pair.key, 0o600, sync=name == CA)
        replace_file(self.cert_path(name), pair.cert, 0o644, sync=name == CA)


def _authority_of(name: str) -> str:
    return FRONT_PROXY_CA if name in (FRONT_PROXY_CA, FRONT_PROXY_CLIENT) else CA
