"""In the imitation of macOS, a cluster of real processes works, and what needs Linux gets one sentence.

All traits of tests/mac/site/mac_traits.py are on at once.
"""

import json
import os
import shutil
import signal
import ssl
import subprocess
import sys
import urllib.request
from contextlib import contextmanager
from pathlib import Path

import psutil
import pytest

from cluster.supervisor.os_process import is_alive
from tests.lanes import ROOT
from tests.mac import imitating
from tests.mac.site.mac_traits import leave_finders_files
from tests.proc.harness import PATIENCE, SMALL, until
from tests.proc.test_getting_started import paste_with_kubectl, type_without_kubectl
from tests.proc.test_readme import type_experiments

pytestmark = pytest.mark.proc


@pytest.fixture(autouse=True)
def mac(monkeypatch, tmp_path):
    """Every Python that a test starts is in the imitation, and finds the clusters of that test."""
    monkeypatch.setenv("PYTHONPATH", imitating()["PYTHONPATH"])
    monkeypatch.setenv("CAPSTAN_SEARCH_ROOT", str(tmp_path))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path.with_name(f"{tmp_path.name}-state")))


def attempt(folder, *words):
    command = [sys.executable, str(ROOT / "launch.py"), *words]
    return subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=3 * PATIENCE)


def capstan(folder, *words):
    __tracebackhide__ = True
    done = attempt(folder, *words)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout + done.stderr


def processes_of(folder):
    return [p for p in psutil.process_iter(["cmdline"]) if str(folder / ".capstan/dev") in (p.info["cmdline"] or ())]


@contextmanager
def cluster_in(folder, *options):
    folder.mkdir(parents=True, exist_ok=True)
    try:
        yield capstan(folder, "up", *SMALL, *options)
    finally:
        if (folder / ".capstan/dev").exists() or processes_of(folder):
            attempt(folder, "down", "--wipe")


def test_the_readmes_three_experiments(tmp_path):
    type_experiments(tmp_path, "proc")


@pytest.mark.soak
def test_all_of_getting_started(tmp_path):
    type_without_kubectl(tmp_path, "proc")


@pytest.mark.soak
def test_getting_started_with_kubectl(tmp_path):
    paste_with_kubectl(tmp_path, "proc")


@pytest.mark.soak
def test_the_tour_runs_on_real_processes(tmp_path):
    printed = capstan(tmp_path, "tour")
    assert "19 components run, each in a process of its own" in printed
    assert "19 of 19 expectations held" in printed


def test_a_cluster_listens_on_localhost_only_and_is_found_without_its_folder(tmp_path):
    folder = tmp_path / ("deep-" * 20)  # too long for the path of a socket
    with cluster_in(folder) as printed:
        assert "pods are simulated here" in printed
        processes = processes_of(folder)
        listening = [each.laddr for p in processes for each in p.net_connections() if each.status == "LISTEN"]
        assert {address.ip for address in listening} == {"127.0.0.1"}
        assert len(listening) == 7 + 3  # on the bus, and with HTTPS

        # The kubeconfig leads through the balancer and the apiserver to the kubelet.
        home = folder / ".capstan/dev"
        server = (home / "kubeconfig").read_text().partition("server: ")[2].split()[0]
        tls = ssl.create_default_context(cafile=home / "pki/ca.crt")
        tls.load_cert_chain(home / "pki/admin.crt", home / "pki/admin.key")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))
        with opener.open(f"{server}/api/v1/nodes/worker-0/proxy/healthz", timeout=PATIENCE) as answer:
            assert answer.read() == b"ok"

        (supervisor,) = (p for p in processes if "supervisor" in p.info["cmdline"])
        supervisor.suspend()
        assert f"supervisor (pid {supervisor.pid}) is stopped" in attempt(folder, "status").stderr
        shutil.rmtree(home)
        (row,) = json.loads(capstan(folder, "ls", "-o", "json"))
        assert row["state"] == "deleted"
        attempt(folder, "down", "--wipe")
        assert not any(is_alive(p.pid) for p in processes)


def test_a_paused_host_resumes_and_finders_files_harm_no_restart(tmp_path):
    home = tmp_path / ".capstan/dev"
    with cluster_in(tmp_path):
        for line in ("create namespace kept", "pause kubelet-0", "resume kubelet-0", "down"):
            capstan(tmp_path, *line.split())
        for folder in [home, *filter(Path.is_dir, home.rglob("*"))]:
            leave_finders_files(folder)
        assert (home / "data/store-0/wal/.DS_Store").exists()
        capstan(tmp_path, "up")
        assert "kept" in capstan(tmp_path, "get", "namespaces")
        assert "no problems found" in capstan(tmp_path, "doctor")


@pytest.mark.soak
def test_two_clusters_run_side_by_side_and_a_taken_port_is_named(tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    with cluster_in(first):
        with cluster_in(second):
            capstan(first, "create", "namespace", "only-first")
            assert "only-first" not in capstan(second, "get", "namespaces")
            assert [row["state"] for row in json.loads(capstan(tmp_path, "ls", "-o", "json"))] == ["up", "up"]
            assert "no problems found" in capstan(second, "doctor")
        subnet = json.loads((first / ".capstan/dev/cluster.json").read_text())["subnet"]
        refused = attempt(second, "up", *SMALL, "--subnet", str(subnet))
        assert "the port of apiserver-0 is in use by host:apiserver-0 (pid" in refused.stderr


@pytest.mark.soak
@pytest.mark.parametrize("name", ["fork-server", "supervisor"])
def test_no_process_outlives_one_of_the_first_two_although_it_is_paused(name, tmp_path):
    with cluster_in(tmp_path):
        capstan(tmp_path, "pause", "kubelet-0")
        processes = processes_of(tmp_path)
        os.kill(next(p.pid for p in processes if name in p.info["cmdline"]), signal.SIGKILL)
        until(lambda: not any(is_alive(p.pid) for p in processes), "the end of all processes")


def test_a_failed_start_offers_the_simulator(tmp_path, monkeypatch):
    (tmp_path / "zmq.py").write_text(
        "import sys\n"
        "if 'supervisor' in sys.orig_argv: raise OSError('no kqueue')\n"
        f"sys.path.remove({str(tmp_path)!r}); del sys.modules['zmq']; import zmq\n"
    )
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join([os.environ["PYTHONPATH"], str(tmp_path)]))
    done = attempt(tmp_path, "up")
    assert (done.returncode, "no kqueue" in done.stderr, " up --world sim` " in done.stderr) == (1, True, True)
    assert not (tmp_path / ".capstan/dev").exists()
    assert processes_of(tmp_path) == []


REFUSED = [
    "up --runtime container",
    "run-on worker-0 -- true",
    "up --runtime process",
    "up --pod-network private",
    "up --store etcd",
    "up --replace scheduler=upstream",
    "image load app.tar",
    "run outages/liveness-cascade --world proc",
    "run quorum-lost --world proc --seeds 2",
    f"survive {ROOT}/scenarios/shop/k8s --world proc",
]


@pytest.mark.soak(line=REFUSED[2:])
@pytest.mark.parametrize("line", REFUSED, ids=lambda line: line.replace(str(ROOT), ""))
def test_what_needs_linux_gets_one_sentence_and_leaves_nothing(line, tmp_path):
    done = attempt(tmp_path, *line.split())
    (sentence,) = (each for each in done.stderr.splitlines() if not each.startswith("Reading the application"))
    assert (done.returncode > 0, sentence.startswith("error: "), " need Linux; " in sentence) == (True, True, True)
    assert list(tmp_path.iterdir()) == []


WORKING = [
    "doctor",
    "ls",
    "lab verify 10 --seeds 1 --sets 1 --no-mutants",
    "run quorum-lost --world proc",
    "cap --world proc --engines raft --seconds 2",
    "failures scheduler --for 5s",
]


@pytest.mark.soak(line=WORKING[2:])
@pytest.mark.parametrize("line", WORKING)
def test_the_rest_works(line, tmp_path):
    capstan(tmp_path, *line.split())


@pytest.mark.soak
def test_a_recorded_run_can_be_asked(tmp_path):
    capstan(tmp_path, *"run minority-with-leader --world sim --out kept".split())
    for line in ("why leader:store", "logs --journal --tail 3 --bodies"):
        assert "store-" in capstan(tmp_path, *line.split(), "--run", "kept")


def test_the_end_of_a_users_program_is_seen_without_waitid(tmp_path):
    program = f"""
import pathlib, time
from cluster.proc.process_group import ProcessGroup
group = ProcessGroup(["sh", "-c", "sleep 600 & echo $!; exit 3"], pathlib.Path({str(tmp_path / "log")!r}), {{}})
while not group.ending():
    time.sleep(0.01)
group.kill()
print(group.ending())
"""
    done = subprocess.run([sys.executable, "-c", program], cwd=ROOT, capture_output=True, text=True, timeout=PATIENCE)
    assert done.stdout == "ended with status 3\n", done.stderr
    until(lambda: not is_alive(int((tmp_path / "log").read_text())), "the end of the program's child")
