"""What streams through the door, with the real kubectl on a real cluster: logs, attach, debug, top, port-forward."""

import base64
import re
import urllib.request
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPSConnection

import pytest

from tests.kubectl.kubectl import Kubectl, cluster, minor_of
from tests.kubectl.restclients import connection
from tests.kubectl.row import row, until
from tests.kubectl.rows_streams import STREAMS
from tests.proc.harness import PATIENCE

pytestmark = pytest.mark.proc

SINCE = {"typing": 30, "logging": 20, "measuring": 20}
"""The oldest kubectl (1.N) that can do it; before 1.30 it speaks raw SPDY, which the door does not."""


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kubectl]:
    with cluster(tmp_path_factory.mktemp("streams")) as one:
        yield one


@pytest.mark.parametrize("story", STREAMS)
def test_every_command_shows_what_it_must(kubectl: Kubectl, story: str) -> None:
    inside = kubectl.inside(story)
    if minor_of(inside.path) < SINCE[story]:
        pytest.skip(f"kubectl 1.{minor_of(inside.path)} has nothing of {story}")
    for each in STREAMS[story]:
        inside.check(each)


def test_a_port_of_a_service_is_forwarded(kubectl: Kubectl) -> None:
    """Many connections, data both ways, and a port where nobody listens."""
    inside = kubectl.inside("forwarded")
    if minor_of(inside.path) < 31:
        pytest.skip("before kubectl 1.31: raw SPDY")
    inside.check(row("create deployment web --image=nginx", "created"))
    inside.check(row("expose deployment web --port=81 --target-port=80", "exposed"))
    inside.check(row("rollout status deployment/web --timeout=2m", "successfully rolled out"))
    inside.check(until("logs deployment/web", "listens on"))  # without a probe, the pod is ready before that
    forward = inside.start("port-forward", "svc/web", ":81")
    try:
        assert forward.stdout is not None
        found = re.match(r"Forwarding from 127\.0\.0\.1:(\d+) -> 80", forward.stdout.readline())
        assert found is not None
        for _ in range(5):
            with urllib.request.urlopen(f"http://127.0.0.1:{found[1]}/", timeout=PATIENCE) as answer:
                assert answer.status == 200
                assert b"nginx" in answer.read()
    finally:
        forward.kill()
        forward.communicate()
    nobody = inside.start("port-forward", "deployment/web", ":9999")
    try:
        assert nobody.stdout is not None
        found = re.match(r"Forwarding from 127\.0\.0\.1:(\d+) -> 9999", nobody.stdout.readline())
        assert found is not None
        with pytest.raises(OSError):  # noqa: PT011 - reset, or closed without a word
            urllib.request.urlopen(f"http://127.0.0.1:{found[1]}/", timeout=PATIENCE)
        _, error = nobody.communicate(timeout=PATIENCE)
        assert "failed to connect to" in error
        assert "connect: connection refused" in error
    finally:
        nobody.kill()


def test_large_output_comes_in_messages_that_common_clients_take(kubectl: Kubectl) -> None:
    inside = kubectl.inside("large")
    inside.check(row("run idle --image=busybox -- sleep 600", "created"))
    inside.check(row("wait --for=condition=Ready pod/idle --timeout=2m", "condition met"))
    server, tls = connection(kubectl.config, kubectl.folder)
    path = "/api/v1/namespaces/large/pods/idle"
    upgrade = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Version": "13"}
    upgrade["Sec-WebSocket-Key"] = base64.b64encode(bytes(16)).decode()
    for protocol, stdout, decode in (("v4", b"\1", bytes), ("v4.base64", b"1", base64.b64decode)):
        with closing(HTTPSConnection(server.removeprefix("https://"), context=tls, timeout=PATIENCE)) as client:
            client.request("GET", path)
            assert client.getresponse().read().endswith(b"}\n")
            headers = {**upgrade, "Sec-WebSocket-Protocol": f"{protocol}.channel.k8s.io"}
            client.request(
                "GET", f"{path}/exec?stdout=1&command=head&command=-c1000000&command=/dev/zero", None, headers
            )
            answer, received = client.getresponse(), 0
            while head := answer.fp.read(2):  # until the server closes: its Close frame gets no answer
                assert head[1] < 127, "a message of 64 KiB or more"
                data = answer.fp.read(int.from_bytes(answer.fp.read(2)) if head[1] == 126 else head[1])
                received += len(decode(data[1:])) if data[:1] == stdout else 0
            assert received == 1_000_000
