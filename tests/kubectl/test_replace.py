"""A cluster with the user's own scheduler or with none, and what it says about add-ons that are off."""

import sys

import pytest

from capstan.cli.main import main
from nodes.runtime.dns_hint import HINT, DnsHint
from tests.kubectl.kubectl import cluster, minor_of
from tests.kubectl.row import row, until

pytestmark = pytest.mark.proc

MINE = """
import asyncio
from contextlib import suppress
from cluster.client.client import Client
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc

async def run(host, config):
    client = Client(Rpc(host), config.apiservers, timeout=5)
    while True:
        with suppress(StatusError):
            for pod in (await client.list("Pod", "default", fields="spec.nodeName="))["items"]:
                await client.bind("default", pod["metadata"]["name"], "worker-0")
        await asyncio.sleep(0.3)
"""
UNRESOLVED = """python -ISc 'import socket; socket.getaddrinfo("web", 80, flags=socket.AI_NUMERICHOST)'"""
"""The resolver's error, without a query."""


@pytest.fixture(scope="module")
def kubectl(tmp_path_factory):
    folder = tmp_path_factory.mktemp("replace")
    (folder / "mine.py").write_text(MINE)
    options = "--replace scheduler=mine:run --without proxy"
    with cluster(folder, *options.split()) as one:
        one.check(row("cordon worker-0"))  # our scheduler would place no pod now
        yield one


def test_a_name_that_is_not_found_comes_with_a_hint(kubectl):
    kubectl.check(row("run client --image=busybox -- sleep 900"))
    kubectl.check(row(f"run job --image=busybox --restart=Never -- {UNRESOLVED}"))
    kubectl.check(until("get pod job -o yaml", "finds no Service by name"))
    kubectl.check(until("get pod client", "Running"))
    if minor_of(kubectl.path) < 30:
        pytest.skip("the other rows have passed, but exec needs kubectl 1.30")
    kubectl.check(row(f"exec client -- {UNRESOLVED}", "not known\nnote: .* up --dns", status=1))


def test_the_hint_comes_once_after_a_whole_line_and_not_with_kube_dns():
    line = b"curl: (6) Could not resolve host: web\r\n"
    for more, note in (({}, f"note: {HINT}\r\n".encode()), ({"CAPSTAN_NAMESERVER": "127.7.240.10"}, b"")):
        hint = DnsHint({"CAPSTAN_POD": "default/a", **more})
        assert b"".join(hint.add_to(bytes([letter])) for letter in line * 2) == line + note + line


def test_objects_that_wait_for_an_addon_name_it(kubectl):
    kubectl.check(row("create service loadbalancer web --tcp=80", "Warning: .* up --cloud"))
    kubectl.check(row("create ingress web --rule=a.test/=web:80", "Warning: .* up --ingress"))
    done = kubectl.shell.attempt("get", "services,ingresses")
    assert (done.status, [line.split()[-1] for line in done.error.splitlines()]) == (0, ["--cloud`", "--ingress`"])


def test_the_next_up_keeps_what_it_is_not_given(kubectl):
    shell = kubectl.shell
    assert "proxy-0" not in shell.run("status")
    shell.run("down")
    assert f"scheduler is {kubectl.folder}/mine:run" in shell.run("up", "--without", "none", "--no-wait")
    assert "proxy-0" in shell.run("status")


@pytest.mark.parametrize(
    ("word", "source", "said"),
    [
        ("scheduler", "", "such as scheduler=mine:run"),
        ("sheduler=faulty:run", "", "this cluster has no sheduler"),
        ("scheduler=absent:run", "", "there is no module 'absent'"),
        ("kubelet-1=faulty.py", "def run(host, config): pass", "async def run(host, config)"),
        ("store=./faulty:run", "\n1 / 0", "faulty.py:2: ZeroDivisionError"),
        ("apiserver=faulty", "def", "line 1"),
    ],
)
def test_a_wrong_replacement_starts_nothing(word, source, said, tmp_path, monkeypatch, capfd):
    (tmp_path / "faulty.py").write_text(source)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys, "path", list(sys.path))
    status = main(["up", "--replace", word])
    sys.modules.pop("faulty", None)
    assert said in capfd.readouterr().err
    assert status != 0
    assert not (tmp_path / ".capstan/dev").exists()
