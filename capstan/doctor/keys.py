"""Certificates, and the keys of tokens, of the bus and of Secrets."""

from base64 import b64encode
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from functools import partial
from pathlib import Path

from capstan.connection.cluster_folder import suggest
from capstan.doctor.finding import Finding
from capstan.lifecycle.certificates import KUBECONFIG, PKI, certificate_requests, write_kubeconfig
from cluster.base.errors import UsageError
from cluster.base.files.listing import matching
from cluster.base.wording import first_few
from cluster.bus.zeromq.curve_keys import KeyPair
from cluster.config.spec import ClusterSpec
from cluster.pki.certificate_store import ENCRYPTION_FILE, SERVICE_ACCOUNT_KEY, CertificateStore
from cluster.pki.names import CA, FRONT_PROXY_CLIENT, KUBELET_CLIENT
from cluster.pki.token_keys import TokenKeys
from cluster.proc.layout import Layout

SOON = timedelta(days=30)
"""Before its end a certificate is reported, or a tenth of its life if that is less."""


def check_keys(where: Path, spec: ClusterSpec) -> Iterator[Finding]:
    """What `up` cannot make again, or not without a loss."""
    store, started = CertificateStore(where / PKI), Layout.of(where).boots("apiserver-0").exists()
    if store.names() and (defect := store.defect(CA)):
        remedy = f"put it back from a copy, or {suggest(where, 'certs renew')}, then start the cluster again"
        lost = "" if defect == "ca.crt is missing" else "with a new key, old certificates and kubeconfigs are void"
        text = f"the certificate authority in {store.directory} cannot be used: {defect}"
        yield Finding("error", "certificates", text, remedy, lost)
    yield from _expiry(where, spec, store)
    signing, lost = store.key_path(SERVICE_ACCOUNT_KEY), "tokens of ServiceAccounts are void without it"
    if signing.exists():
        try:
            TokenKeys.read(str(signing))
        except UsageError:
            remedy = "put it back from a copy, or remove it: `up` makes a new one"
            yield Finding("error", "keys", f"{signing} is damaged", remedy, lost)
    elif started:
        yield Finding("warning", "keys", f"{signing} is missing", "put it back from a copy; `up` makes a new one", lost)
    file, back = store.directory / ENCRYPTION_FILE, suggest(where, "secrets import COPY")
    if file.exists():
        try:
            store.encryption_config()
        except UsageError as error:
            yield Finding.of("keys", error, f"correct it; or move it away, then {back}")
    elif started:
        remedy = f"{back}; `up` makes a new key for new Secrets"
        yield Finding("warning", "keys", f"{file} is missing", remedy, "Secrets cannot be read without their key")
    for path in matching(Layout.of(where).bus_keys, "*.key") if spec.bus_curve else ():
        try:
            if path.stat().st_size:
                KeyPair.read(path)
        except UsageError as error:
            yield Finding.of("keys", error, fix=None if Layout.of(where).is_up() else path.unlink)


def _expiry(where: Path, spec: ClusterSpec, store: CertificateStore) -> Iterator[Finding]:
    now, found = datetime.now(UTC), dict[str, list[str]]()
    for name in (CA, *certificate_requests(spec)):
        try:
            info = store.read_info(name)
        except UsageError, FileNotFoundError:
            continue
        if now < info.not_before:
            found.setdefault(f"not valid before {info.not_before:%Y-%m-%d} (is the clock right?)", []).append(name)
        elif info.not_after - now < min(SOON, (info.not_after - info.not_before) / 10):
            tense = "expired" if info.not_after <= now else "expiring"
            found.setdefault(f"{tense} on {info.not_after:%Y-%m-%d}", []).append(name)
    for what, names in found.items():
        first = f"remove {store.cert_path(CA)}, " if CA in names else ""
        remedy = f"{first}{suggest(where, 'certs renew')}, then start the cluster again"
        yield Finding("warning", "certificates", f"certificates {what}: {first_few(names)}", remedy)


def check_issued(where: Path, spec: ClusterSpec) -> Iterator[Finding]:
    """What the authority can issue again."""
    store = CertificateStore(where / PKI)
    if store.defect(CA):
        return
    wanted, added = list(certificate_requests(spec)), {FRONT_PROXY_CLIENT, KUBELET_CLIENT}
    if added.isdisjoint(store.names()):  # the folder is of an earlier release, and gets them at its next start
        wanted = [name for name in wanted if name not in added]
    bad = [f"{name} ({defect})" for name in wanted if (defect := store.defect(name))]
    file = where / KUBECONFIG
    if bad:
        remedy = f"{suggest(where, 'certs renew')}, or the next `up`"
        yield Finding("warning", "certificates", f"certificates that cannot be used: {first_few(bad)}", remedy)
    elif not file.exists() or b64encode(store.read_pair(CA).cert) not in file.read_bytes():
        text = f"{file} " + ("does not have the cluster's authority" if file.exists() else "is missing")
        fix = partial(write_kubeconfig, where, spec, store)
        yield Finding("warning", "certificates", text, suggest(where, "doctor --fix"), fix=fix)
