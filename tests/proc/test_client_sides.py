"""On real processes a partition deals out the clients of every type of workload that asks pods, all in one run."""

import inspect
import json
import sys
from pathlib import Path

import pytest

from capstan.checkers.fault_windows import side_index
from capstan.execution.recording import run_directory
from capstan.workloads.own.data_types import OWN_TYPES
from capstan.workloads.registry import WORKLOADS
from cluster.proc.network import seccomp
from tests.capstan.workloads.called_hosts import Data
from tests.proc.harness import Shell

pytestmark = [pytest.mark.proc, pytest.mark.skipif(bool(seccomp.unavailable()), reason="seccomp is forbidden")]

SERVER = f"""
import json, socketserver, threading, time
{inspect.getsource(Data)}
data, lock = Data(), threading.Lock()
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for request in map(json.loads, self.rfile):
            with lock:
                value = None if request["f"] == "open" else data.perform(request, time.time())
                self.wfile.write(json.dumps(dict(id=request["id"], type="ok", value=value)).encode() + b"\\n")
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer.request_queue_size = 128
socketserver.ThreadingTCPServer(("", 7000), Handler).serve_forever()
"""
PROGRAM = {"command": [sys.executable, "-IS", str(Path(__file__).parent / "applications/two_servers.py")]}
ASKING_A = {
    "http": {"service": "a", "port": "http"},
    "tcp": {"service": "a", "port": "http"},
    "command": {"command": ["bash", "-c", "exec 3<>/dev/tcp/a/80"]},
}


def application(name, node):
    probe = {"tcpSocket": {"port": 7000}, "periodSeconds": 1, "timeoutSeconds": 60}
    store = {"name": "store", "image": "python:3", "command": ["python3", "-c", SERVER], "readinessProbe": probe}
    spec = {"nodeName": node, "containers": [store, {"name": "web", "image": "nginx"}]}
    service = {"selector": {"app": name}, "ports": [{"name": "store", "port": 7000}, {"name": "http", "port": 80}]}
    return [
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": service},
        {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "labels": {"app": name}}, "spec": spec},
    ]


@pytest.mark.soak(pod_network="private")
@pytest.mark.soak(types="all")
@pytest.mark.parametrize("types", ["first", "all"])
def test_each_client_reaches_only_the_pod_of_its_side(tmp_path, pod_network, types):
    own = list(OWN_TYPES)[: 1 if types == "first" else None]
    built_in = [name for name, type in WORKLOADS.items() if type.asks_pods]
    workloads = [{"type": name, "options": ASKING_A[name], "timeout": "1s"} for name in built_in]
    workloads += [{"type": name, "client": {**PROGRAM, "within": "100s"}, "timeout": "100s"} for name in own]
    workloads = [{**each, "name": each["type"], "clients": 2} for each in workloads]
    objects = [*application("a", "worker-0"), *application("b", "worker-1")]
    scenario = {
        "capstan": 1,
        "cluster": {"masters": 1, "workers": 2, "dns": True, "podNetwork": pod_network.name, "objects": objects},
        "workloads": workloads,
        "steadyState": {"conditions": ["endpoints a = 1", "endpoints b = 1"], "within": "120s", "after": "120s"},
        "timeline": [
            {"await": "operations of command ok >= 2", "within": "100s"},
            {"partition": "pod:a | rest"},
            *({"await": f"operations of {name} failing >= 8", "within": "100s"} for name in own),
            {"wait": "3s"},
            "heal",
        ],
        "duration": "3s",
        "settle": "0s",
        "checks": ["faults-hit"],
    }
    (tmp_path / "s.yaml").write_text(json.dumps(scenario))
    Shell(tmp_path).run("run", "s.yaml", "--world", "proc", "--no-report", "--out", "run")
    run, _ = run_directory.load(tmp_path / "run")
    (cut,) = run.strikes
    seen = {each["name"]: set() for each in workloads}
    for o in run.operations:
        if cut.since + cut.installing < o.start and (o.failure.time if o.failure else o.end) < cut.until - cut.healing:
            seen[o.workload].add((side_index(run, cut, o), o.error if o.workload in own else o.outcome == "ok"))
    for name in own:
        assert seen[name] == {(0, "a"), (1, "b")}, name
    for name in built_in:
        assert seen[name] - {(0, False)} == {(0, True), (1, False)}, name  # a busy machine may miss the timeout
