"""Certificates and the folder with them: contents, permissions, renewal; the kubeconfig."""

import ssl
import stat
from base64 import b64decode
from datetime import UTC, datetime, timedelta

import pytest
import yaml

from cluster.base.errors import UsageError
from cluster.pki.ca import Subject, create_ca, defect_of, issue_certificate, parse_certificate
from cluster.pki.certificate_store import CertificateRequest, CertificateStore
from cluster.pki.kubeconfig import kubeconfig
from cluster.pki.names import CA, FRONT_PROXY_CA, FRONT_PROXY_CLIENT

NOW = datetime(2026, 11, 28, tzinfo=UTC)
SERVER = CertificateRequest(Subject("kube-apiserver"), ("127.77.0.1", "localhost"))
ADMIN = CertificateRequest(Subject("kubernetes-admin", ("system:masters",)))


def test_contents_of_an_issued_certificate():
    ca = create_ca("capstan-dev", NOW, 10)
    pair = issue_certificate(ca, Subject("system:node:worker-1", ("system:nodes",)), NOW, 5, ("127.0.0.1", "worker-1"))
    found = parse_certificate(pair.cert)
    assert found.subject == Subject("system:node:worker-1", ("system:nodes",))
    assert found.issuer == "capstan-dev"
    assert found.hosts == ("127.0.0.1", "worker-1")
    assert not found.is_ca
    assert parse_certificate(ca.cert).is_ca
    assert found.not_before < NOW < found.not_after == NOW + timedelta(days=5)
    with pytest.raises(UsageError, match=r"x\.crt.*not a PEM certificate|not a PEM certificate"):
        parse_certificate(b"nothing", "x.crt")


def test_openssl_accepts_the_files(tmp_path):
    store = CertificateStore(tmp_path)
    store.ensure_certificates("dev", {"apiserver-0": SERVER}, datetime.now(UTC))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(store.cert_path("apiserver-0"), store.key_path("apiserver-0"))
    context.load_verify_locations(store.cert_path(CA))


def test_certificates_are_issued_once_and_again_for_a_new_address(tmp_path):
    store = CertificateStore(tmp_path / "pki")
    wanted = {"apiserver-0": SERVER, "admin": ADMIN}
    assert store.ensure_certificates("dev", wanted, NOW) == ["apiserver-0", "admin"]
    before = {path.name: path.read_bytes() for path in store.directory.iterdir()}
    assert store.ensure_certificates("dev", wanted, NOW) == []
    assert {path.name: path.read_bytes() for path in store.directory.iterdir()} == before
    for name in (CA, *wanted):
        assert stat.S_IMODE(store.key_path(name).stat().st_mode) == 0o600
    more = {"apiserver-0": CertificateRequest(SERVER.subject, ("127.77.0.1", "localhost", "127.77.0.9"))}
    assert store.ensure_certificates("dev", more, NOW) == ["apiserver-0"]
    assert "127.77.0.9" in store.read_info("apiserver-0").hosts


def test_renewal_keeps_hosts_and_cannot_outlast_the_authority(tmp_path):
    store = CertificateStore(tmp_path)
    store.ensure_certificates("dev", {"apiserver-0": SERVER}, NOW)
    later = NOW + timedelta(days=100)
    store.renew(["apiserver-0"], later, 3000)
    assert store.read_info("apiserver-0").not_after == later + timedelta(days=3000)
    assert store.read_info("apiserver-0").hosts == SERVER.hosts
    with pytest.raises(UsageError, match="the certificate authority expires"):
        store.renew(["apiserver-0"], later, 7201)
    with pytest.raises(UsageError, match="missing"):
        store.read_pair("apiserver-9")


def test_a_certificate_can_be_issued_for_ten_years_at_any_time_in_the_first_ten(tmp_path):
    store = CertificateStore(tmp_path)
    store.ensure_certificates("dev", {"apiserver-0": SERVER}, NOW, 3650)
    assert store.read_info("apiserver-0").not_after == NOW + timedelta(days=3650)
    later = NOW + timedelta(days=3000)
    store.renew(["apiserver-0"], later, 3650)
    assert store.read_info("apiserver-0").not_after == later + timedelta(days=3650)


def test_a_kubeconfig_has_certificates_inline(tmp_path):
    store = CertificateStore(tmp_path)
    store.ensure_certificates("dev", {"admin": ADMIN}, NOW)
    servers = {"dev": "https://127.77.0.1:6443", "dev-master-1": "https://127.77.0.2:6443"}
    config = yaml.safe_load(kubeconfig("dev", servers, store.read_pair(CA).cert, store.read_pair("admin")))
    assert config["current-context"] == "dev"
    assert [c["cluster"]["server"] for c in config["clusters"]] == list(servers.values())
    user = config["users"][0]["user"]
    assert parse_certificate(b64decode(user["client-certificate-data"])).subject == ADMIN.subject


def test_an_older_folder_gets_a_front_proxy_with_an_authority_of_its_own(tmp_path):
    store = CertificateStore(tmp_path)
    store.ensure_certificates("dev", {"admin": ADMIN}, NOW)
    wanted = {"admin": ADMIN, FRONT_PROXY_CLIENT: CertificateRequest(Subject(FRONT_PROXY_CLIENT))}
    assert store.ensure_certificates("dev", wanted, NOW) == [FRONT_PROXY_CLIENT]
    published = store.read_pair(FRONT_PROXY_CA).cert
    store.renew([FRONT_PROXY_CA, FRONT_PROXY_CLIENT], NOW, 5)
    assert defect_of(store.read_pair(FRONT_PROXY_CLIENT), published) == ""
    assert "not signed" in defect_of(store.read_pair(FRONT_PROXY_CLIENT), store.read_pair(CA).cert)
    store.key_path(FRONT_PROXY_CA).unlink()
    assert store.ensure_certificates("dev", wanted, NOW) == [FRONT_PROXY_CLIENT]
