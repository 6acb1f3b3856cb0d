"""What a cluster with `--runtime process` does in another way than one with containers: names, limits and volumes."""

import pytest

from cluster.config.addresses import dns_ip
from cluster.proc.network import seccomp
from tests.kubectl.kubectl import cluster, minor_of
from tests.kubectl.row import row, until
from tests.kubectl.rows_current import MORE_MEMORY, RUNNING
from tests.subnets import SUBNET

pytestmark = pytest.mark.proc


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory):
    with cluster(tmp_path_factory.mktemp("processes"), "--runtime", "process", "--dns") as one:
        yield one


def test_a_memory_limit_is_an_rlimit_that_follows_a_resize(kubectl):
    """The pod's init container writes to a volume by a relative path."""
    if minor_of(kubectl.path) < 32:
        pytest.skip("a resize needs kubectl 1.32")
    kubectl.check(row("apply -f -", stdin=RUNNING))
    kubectl.check(until("logs b", "^other.example from a file 327680$"))
    kubectl.check(row(f"patch pod b --subresource resize -p '{MORE_MEMORY}'"))
    kubectl.check(until("logs b", " 524288$"))


@pytest.mark.skipif(bool(seccomp.unavailable()), reason=seccomp.unavailable())
def test_a_service_is_found_by_name(kubectl):
    kubectl.check(row("run web --image=whoami --port=80 --expose"))
    # This sends nothing. It makes sure that no query will reach the machine's own server.
    code = "import socket; s = socket.socket(2, 2); s.connect(('127.0.0.1', 53)); print(s.getpeername())"
    kubectl.shell.shows(dns_ip(SUBNET), "exec", "web", "--", "python", "-ISc", code)
    kubectl.shell.shows("pod: web", "exec", "web", "--", "curl", "-sm", "5", "http://web")
