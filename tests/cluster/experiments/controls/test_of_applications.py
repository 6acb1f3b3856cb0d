"""With the default workloads, each check of an application's data fails on its control or on a broken variant."""

import json
import shutil
import sys
from collections import Counter
from pathlib import Path

import pytest

from cluster._experiments.execution import run_directory
from cluster._experiments.execution.workloads.own_types import OWN_TYPES
from cluster._world.proc.volumes.servers import unavailable
from tests.proc.harness import Shell

pytestmark = pytest.mark.proc
PROGRAM = Path(__file__).with_name("small_server.py")
BY_SYNCS = "lost-writes list-append set counter queue log unique-ids fencing-tokens own".split()
BY_VARIANT = """linearizable rw-register bank lock-exclusive phantom-writes duplicated-writes monotonic-reads
    read-your-writes serializable-sessions staleness""".split()
OPTIONS = {
    "lost-writes": {"workload": "register"},
    "own": {"run": "small_server.py:adds_kept", "workload": "set"},
    "serializable-sessions": {"guarantees": ["monotonic-reads", "read-your-writes"]},
    "staleness": {"versions": 0},
}


@pytest.fixture(autouse=True)
def _tracking():
    if why := unavailable():
        pytest.skip(f"volumes cannot be tracked here: {why}")


def pod(number, env):
    container = {
        "name": "db",
        "image": "python:3.12-slim",
        "command": ["python3", "-S", "/app/server.py"],
        "env": env,
        "readinessProbe": {"tcpSocket": {"port": 7000}, "periodSeconds": 1},
        "volumeMounts": [{"name": "data", "mountPath": "/data"}, {"name": "program", "mountPath": "/app"}],
    }
    volumes = [{"name": "data", "emptyDir": {}}, {"name": "program", "configMap": {"name": "program"}}]
    spec = {"hostname": f"db-{number}", "subdomain": "db", "nodeName": f"worker-{number}", "volumes": volumes}
    metadata = {"name": f"db-{number}", "labels": {"app": "db"}}
    return {"kind": "Pod", "metadata": metadata, "spec": spec | {"containers": [container]}}


def scenario(faults, checks, *, types=("set",), pods=1, by_variant=()):
    service = {"clusterIP": "None", "publishNotReadyAddresses": True, "selector": {"app": "db"}}
    objects = [
        {"kind": "ConfigMap", "metadata": {"name": "program"}, "data": {"server.py": PROGRAM.read_text()}},
        {"kind": "Service", "metadata": {"name": "db"}, "spec": service},
        *(pod(number, [{"name": "REPLICATED", "value": "1"}] if pods > 1 else []) for number in range(pods)),
    ]
    hosts = ",".join(f"db-{number}.db" for number in range(pods))
    client = {"command": [sys.executable, "-S", PROGRAM.name], "env": {"HOSTS": hosts}}
    document = {
        "capstan": 1,
        "worlds": ["proc"],
        "cluster": {"masters": 1, "workers": pods, "objects": [{"apiVersion": "v1", **each} for each in objects]},
        "steadyState": [f"pods app=db ready = {pods}"],
        "workloads": [{"type": type, "timeout": "10s", "client": client} for type in types],
        "timeline": [
            *({"await": f"operations of {type} ok >= 50"} for type in types),
            *faults,
            {"parallel": [{"await": f"operations of {type} answering >= 30", "within": "1m"} for type in types]},
        ],
        "duration": "0s",
        "settle": "0s",
        "checks": [{name: OPTIONS.get(name, {})} for name in (*checks, *by_variant)],
    }
    variant = {"name": "broken", "env": {"BROKEN": "1"}, "checks": list(by_variant)}
    return document | {"controls": [variant]} if by_variant else document


def fault(action, target="pods:app=db"):
    return {action: target, "for": "300ms", "blocking": True}


def play(folder, document, seed=0, statuses=(0,)):
    """Returns the screen, and what each check has said on each of its controls."""
    shutil.copy(PROGRAM, folder)
    (folder / "db.yaml").write_text(json.dumps(document))
    words = "run", "db.yaml", "--control", "--no-report", "--seed", str(seed), "--out", f"run-{seed}"
    done = Shell(folder).attempt(*words)
    assert done.status in statuses, done.text
    screen = " ".join(done.text.split())
    _, verdict = run_directory.load(folder / f"run-{seed}")
    return screen, {(result.check, run.control): run.said for result in verdict.controls for run in result.runs}


EXPERIMENTS = {
    "every-workload": (
        scenario([fault("poweroff")], BY_SYNCS, types=OWN_TYPES, by_variant=BY_VARIANT),
        [*((name, "volume-syncs") for name in BY_SYNCS), *((name, "variant-broken") for name in BY_VARIANT)],
    ),
    "replicas": (
        scenario([fault("poweroff")], ["set"], pods=2, by_variant=["replicas-agree"]),
        [("set", "volume-syncs"), ("replicas-agree", "variant-broken")],
    ),
    "crash-states": (
        scenario([{"crashPoint": "pod:db-0", "record": "1s", "states": 4}], ["set"]),
        [("crash-states", "volume-syncs")],
    ),
}


@pytest.mark.soak
@pytest.mark.parametrize("name", EXPERIMENTS)
def test_each_check_fails_in_nine_of_ten_seeds(tmp_path, name):
    document, expected = EXPERIMENTS[name]
    misses = Counter()
    for number in range(10):
        _, said = play(tmp_path, document, number, statuses=(0, 2))
        misses.update(pair for pair in expected if said[pair] != "violated")
    assert max(misses.values(), default=0) <= 1, misses


def test_a_power_cut_of_the_only_pod_tests_syncs(tmp_path):
    checks = ["lost-writes", "set", "counter", "log", "own"]
    screen, said = play(tmp_path, scenario([fault("poweroff")], checks, types=["register", "set", "counter", "log"]))
    assert said == {(name, "volume-syncs"): "violated" for name in checks}
    assert "when volumes ignore syncs, so this experiment tests syncs" in screen


@pytest.mark.soak
def test_a_kill_tests_the_volumes_and_is_told_that_it_does_not_test_syncs(tmp_path):
    screen, said = play(tmp_path, scenario([fault("kill")], ["set"]))
    assert said == {("set", "volume-syncs"): "ok", ("set", "volumes"): "violated"}
    assert "does not test syncs" in screen


def test_a_power_cut_of_one_replica_holds_and_is_told_that_it_does_not_test_syncs(tmp_path):
    screen, said = play(tmp_path, scenario([fault("poweroff", "pod:db-1")], ["set", "replicas-agree"], pods=2))
    assert said == {("set", "volume-syncs"): "ok"}
    assert "does not test syncs" in screen
