"""The theme `durability` finds replicas that had not stored what they said, and blames no other."""

import json
from pathlib import Path

import pytest

from cluster.proc.volumes.servers import unavailable
from tests.proc import harness

pytestmark = [pytest.mark.proc, pytest.mark.soak, pytest.mark.timeout(1860), pytest.mark.usefixtures("own_network")]
PROGRAM = Path(__file__).with_name("small_raft.py")
FAULTS = {"voter-cut", "acknowledger-cut", "cut-in-a-write", "sync-dropped"}


@pytest.fixture(autouse=True)
def _patience(monkeypatch):
    """A hunt may need all of its 30 runs, and the harness would end it after nine minutes."""
    monkeypatch.setattr(harness, "COMMAND_PATIENCE", 1800)


def hunt(folder, bug, faults, seeds, status):
    if why := unavailable():
        pytest.skip(f"volumes cannot be tracked here: {why}")
    container = {
        "name": "db",
        "image": "python:3.12-slim",
        "command": ["python3", "-S", "/app/raft.py", "server", bug],
        "readinessProbe": {"exec": {"command": ["cat", "/tmp/role"]}, "periodSeconds": 1, "timeoutSeconds": 5},
        "volumeMounts": [{"name": "data", "mountPath": "/data"}, {"name": "program", "mountPath": "/app"}],
    }
    pod = {"containers": [container], "volumes": [{"name": "program", "configMap": {"name": "program"}}]}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    labels = {"app": "db"}
    members = {
        "replicas": 3,
        "serviceName": "db",
        "podManagementPolicy": "Parallel",
        "selector": {"matchLabels": labels},
        "template": {"metadata": {"labels": labels}, "spec": pod},
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    }
    service = {"clusterIP": "None", "publishNotReadyAddresses": True, "selector": labels}
    code = {"raft.py": PROGRAM.read_text()}
    objects = [
        {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "program"}, "data": code},
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "db"}, "spec": service},
        {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec": members},
    ]
    nemesis = {"themes": ["durability"], "without": sorted(FAULTS - faults), "lanes": 1}
    document = {
        "capstan": 1,
        "cluster": {"objects": objects},
        "workload": {"type": "set", "timeout": "3s", "client": {"command": ["python3", "-S", str(PROGRAM), "client"]}},
        "nemesis": {"leader": 'where "cat /tmp/role" prints leader', **nemesis},
    }
    (folder / "hunt.yaml").write_text(json.dumps(document))
    options = ("--seeds", str(seeds), "--first", "--shrink-for", "0", "--out", "hunt")
    return harness.Shell(folder).data("hunt", "hunt.yaml", *options, status=status)


@pytest.mark.parametrize(("bug", "fault"), [("forgets-vote", "voter-cut"), ("follower-skips-sync", "acknowledger-cut")])
def test_a_member_that_forgets_what_it_has_said_is_found(bug, fault, tmp_path):
    found = hunt(tmp_path, bug, {fault}, 30, 1)
    assert found["strikes"]["crashPoint"]["confirmed"] >= 1
    assert {each["kind"] for each in found["findings"]} <= {"set", "replicas-agree"}


def test_a_right_member_is_not_blamed(tmp_path):
    assert hunt(tmp_path, "", FAULTS, 4, 0)["strikes"]["crashPoint"]["confirmed"] >= 1
