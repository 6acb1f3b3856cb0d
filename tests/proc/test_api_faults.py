"""`launch.py strike "api: ..."` as clients of the HTTPS API see it: kubectl, and a plain HTTP client."""

import json
import signal
import ssl
from collections.abc import Iterator
from contextlib import contextmanager
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

import pytest

from cluster.config.addresses import API_PORT, machine_ip
from cluster.pki.certificate_store import CertificateStore
from tests.kubectl.kubectl import Kubectl
from tests.proc.harness import PATIENCE, Shell, running
from tests.subnets import SUBNET

pytestmark = pytest.mark.proc

MAPS = "/api/v1/namespaces/default/configmaps"


@pytest.fixture(scope="module")
def shell(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Shell]:
    with running(tmp_path_factory.mktemp("api-faults"), name="faulty") as shell:
        yield shell


@contextmanager
def fault(shell: Shell, entry: str) -> Iterator[None]:
    """An `api` fault that is in force, until the block ends."""
    with shell.start("strike", f"api: {entry}", "--for", "10m") as strike:
        shell.shows('"way"', "faults", "-o", "json")
        yield
        strike.send_signal(signal.SIGTERM)
        strike.wait()


def get(folder: Path, path: str) -> tuple[int, str, Any]:
    """(status, Retry-After, body) of one request of the administrator's."""
    store = CertificateStore(folder / "pki")
    context = ssl.create_default_context(cafile=str(store.cert_path("ca")))
    admin, file = store.read_pair("admin"), folder / "admin-for-test.pem"
    file.write_bytes(admin.cert + admin.key)
    context.load_cert_chain(file)
    connection = HTTPSConnection(machine_ip(SUBNET, "master-0"), API_PORT, context=context, timeout=PATIENCE)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        body = response.read()
        return response.status, response.headers.get("Retry-After", ""), body
    finally:
        connection.close()


def test_an_injected_fault_affects_https_clients(shell: Shell) -> None:
    with fault(shell, "{way: overloaded}"):
        status, retry_after, body = get(shell.home, MAPS)
        assert (status, retry_after, json.loads(body)["reason"]) == (429, "1", "TooManyRequests")
        assert get(shell.home, f"{MAPS}?watch=1")[:2] == (429, "1")
        assert get(shell.home, "/readyz")[0] == 200
    assert get(shell.home, MAPS)[0] == 200


def test_kubectl_shows_an_injected_error(shell: Shell) -> None:
    kubectl = Kubectl(shell)
    with fault(shell, "{way: error, code: 500, kinds: [ConfigMap]}"):
        status, text = kubectl.run("get", "configmaps")
        assert status == 1
        assert text.startswith("Error from server (InternalError)")
        assert kubectl.run("get", "namespaces")[0] == 0
    assert kubectl.run("get", "configmaps")[0] == 0
