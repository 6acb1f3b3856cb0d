"""With the default workloads, each check of an application's data fails on its control or on a broken variant."""

import json
import shutil
import sys
from collections import Counter
from pathlib import Path

import pytest

from capstan.execution.recording import run_directory
from cluster.proc.volumes.servers import unavailable
from tests.proc.harness import Shell

pytestmark = pytest.mark.proc
PROGRAM = Path(__file__).parents[2] / "proc/volumes/small_server.py"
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
    env = {"HOSTS": hosts, "RES_OPTIONS": "timeout:1 attempts:1"}  # the name server loses its power too
    client = {"command": [sys.executable, "-S", PROGRAM.name], "env": env}
    document = {
        "capstan": 1,
        "worlds": ["proc"],
        "cluster": {
            "profile": "fast",
            "masters": 1,
            "workers": pods,
            "objects": [{"apiVersion": "v1", **each} for each in objects],
        },
        "steadyState": [f"pods app=db ready = {pods}"],
        "workloads": [{"type": type, "timeout": "30s", "client": client} for type in types],
        "timeline": [
            {"await": f"operations ok >= {60 * len(types)}"},
            *faults,
            {"parallel": [{"await": f"operations of {type} answering >= 10", "within": "1m"} for type in types]},
        ],
        "duration": "2s",
        "settle": "0s",
        "checks": [{name: OPTIONS.get(name, {})} for name in (*checks, *by_variant)],
    }
    variant = {"name": "broken", "env": {"BROKEN": "1"}, "checks": list(by_variant)}
    return document | {"controls": [variant]} if by_variant else document


def fault(action, target="pods:app=db"):
    return {action: target, "for": "300ms", "blocking": True}


def play(folder, document, status=0):
    """Returns the screen, and what each check has said on each of its controls."""
    shutil.copy(PROGRAM, folder)
    (folder / "db.yaml").write_text(json.dumps(document))
    words = "run", "db.yaml", "--control", "--no-report", "--out", "run"
    screen = " ".join(Shell(folder).attempt(*words).out.split())
    _, verdict = run_directory.load(folder / "run")
    assert verdict.status == status, screen
    return screen, {(result.check, run.control): run.said for result in verdict.controls for run in result.runs}


EXPERIMENTS = {
    "syncs": scenario(
        [fault("poweroff")], BY_SYNCS, types="register append set counter queue log unique-ids lock".split()
    ),
    "bugs": scenario(
        [fault("pause")], [], types="register append rw-register bank lock".split(), by_variant=BY_VARIANT
    ),
    "replicas": scenario([fault("pause", "pod:db-1")], [], pods=2, by_variant=["replicas-agree"]),
    "crash-states": scenario([{"crashPoint": "pod:db-0", "record": "1s", "states": 4}], ["set"]),
}
FAILING = {"syncs": BY_SYNCS, "bugs": BY_VARIANT, "replicas": ["replicas-agree"], "crash-states": ["crash-states"]}


@pytest.mark.soak
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("name", EXPERIMENTS)
def test_each_check_fails_in_nine_of_ten_seeds(tmp_path, name):
    _, said = play(tmp_path, EXPERIMENTS[name])
    failures = Counter(check for (check, _), outcome in said.items() if outcome == "violated")
    [control] = (tmp_path / "run" / "controls").iterdir()
    shutil.copy(control / "scenario.yaml", tmp_path / "control.yaml")
    for number in range(1, 10):
        words = "run", "control.yaml", "--no-report", "--seed", number, "--out", f"seed-{number}", "-o", "json"
        checks = json.loads(Shell(tmp_path).attempt(*words).out)["checks"]
        failures.update(check["check"] for check in checks if check["said"] == "violated")
    assert all(failures[check] >= 9 for check in FAILING[name]), failures


def test_a_power_cut_of_the_only_pod_tests_syncs(tmp_path):
    checks = ["lost-writes", "set", "counter", "log", "own"]
    document = scenario([fault("poweroff")], checks, types=["register", "set", "counter", "log"])
    # A cut that finds nothing unsynced counts only just after a write of each workload, which timing decides.
    document["cluster"]["objects"][-1]["spec"]["containers"][0]["env"] = [
        {"name": "ACCESS_LOG", "value": "/data/access"}
    ]
    screen, said = play(tmp_path, document)
    assert {claim for claim, outcome in said.items() if outcome == "violated"} == {(c, "volume-syncs") for c in checks}
    assert "when volumes ignore syncs, so this experiment tests syncs" in screen


@pytest.mark.soak
def test_a_kill_tests_the_volumes(tmp_path):
    _, said = play(tmp_path, scenario([fault("kill")], ["set"]))
    assert {control: outcome for (claim, control), outcome in said.items() if claim == "set"} == {"volumes": "violated"}


@pytest.mark.soak
def test_a_kill_gives_syncs_no_work(tmp_path):
    screen, _ = play(tmp_path, scenario([fault("kill")], ["set"]) | {"tests": ["volume-syncs"]}, 2)
    assert "no power cut reached a real pod's tracked volume" in screen


def test_a_power_cut_of_one_replica_is_unknown_and_says_that_it_does_not_test_syncs(tmp_path):
    document = scenario([fault("poweroff", "pod:db-1")], ["set", "replicas-agree"], pods=2)
    screen, said = play(tmp_path, document | {"tests": ["volume-syncs"]}, 2)
    assert set(said.values()) == {"ok"}
    assert "does not test syncs" in screen
