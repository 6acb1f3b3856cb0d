"""The controllers that need the cluster's keys: service accounts, their tokens, certificates. The libraries that sign
are loaded only if there are keys."""

from dataclasses import dataclass
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.controllers.auth import clusterroleaggregation, csr, rootca, serviceaccount, serviceaccount_tokens
from cluster.controllers.controller import Controller


@dataclass(frozen=True, slots=True)
class SigningKeyFiles:
    """Paths of PEM files: the certificate authority and its key (Kubernetes: --cluster-signing-cert-file,
    --root-ca-file), and the key that signs ServiceAccount tokens."""

    ca_cert: str
    ca_key: str
    signing_key: str


def pki_controllers(identity: SigningKeyFiles | None) -> tuple[Controller, ...]:
    """() without keys. UsageError for a file that cannot be read."""
    if identity is None:
        return ()
    from cluster.pki.ca import CertificateKeyPair
    from cluster.pki.token_keys import TokenKeys

    keys = TokenKeys.read(identity.signing_key)
    pair = CertificateKeyPair(_read(identity.ca_cert), _read(identity.ca_key))
    ca = pair.cert.decode()
    return (
        serviceaccount.CONTROLLER,
        rootca.controller(ca),
        serviceaccount_tokens.controller(keys.sign, ca),
        clusterroleaggregation.CONTROLLER,
        csr.APPROVER,
        csr.signer(pair),
    )


def _read(path: str) -> bytes:
    try:
        return Path(path).read_bytes()
    except OSError as error:
        raise UsageError(f"the file cannot be read: {error.strerror}", place=path) from None
