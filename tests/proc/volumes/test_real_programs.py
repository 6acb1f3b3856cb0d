"""In the shipped power cuts on real programs, each unsafe setting loses acknowledged writes, and its safe twin none."""

import json
import re
from itertools import pairwise

import pytest

from capstan.checkers.crashes import crashes_in
from capstan.execution.recording import run_directory
from capstan.scenario import files
from cluster.proc.volumes.servers import unavailable
from tests.proc.real_software import run_real

pytestmark = pytest.mark.proc
PAIRS = {
    "write-and-rename": ({"no-sync"}, {"both-syncs"}),
    "sqlite-crash-points": ({"journal-off", "wal-off"}, {"journal-extra", "wal-extra"}),
    "redis-power-cut": ({"everysec"}, {"always"}),
    "postgres-power-cut": ({"async-commit", "no-fsync"}, {"defaults"}),
    "etcd-power-cut": ({"no-fsync", "lying-disk"}, {"defaults"}),
    "nats-power-cut": ({"defaults"}, {"always"}),
}
"""The workloads of each scenario that lose writes, and those that keep them."""
FRAGILE = """
import os, sys, time
if os.path.exists("/data/log"):
    sys.exit("error: the file is corrupt")
log = os.open("/data/log", os.O_WRONLY | os.O_CREAT)
os.fsync(os.open("/data", os.O_RDONLY))
open("/tmp/ready", "w")
while True:
    os.write(log, b"x")
    time.sleep(0.05)
"""


def play(folder, name, scenario):
    """Runs the scenario, compares its losses with PAIRS, and returns the findings of lost-writes by workload."""
    if why := unavailable():
        pytest.skip(f"volumes cannot be tracked here: {why}")
    results = zip(files.load(f"real/{name}").checks, run_real(folder, scenario)["checks"], strict=True)
    found = {check.options["workload"]: result for check, result in results if check.check == "lost-writes"}
    losing, keeping = PAIRS[name]
    assert {workload for workload, result in found.items() if result["figures"]["lost"]} == losing
    assert {workload for workload, result in found.items() if result["said"] == "ok"} == keeping
    return found


def test_a_short_sweep_finds_the_missing_syncs_and_names_the_call(tmp_path):
    text = files.find("real/write-and-rename").read_text()
    (tmp_path / "short.yaml").write_text(text.replace("upTo: 4", "upTo: 1").replace("upTo: 8", "upTo: 4"))
    found = play(tmp_path, "write-and-rename", "short.yaml")
    point = r"`power off worker-0 at crash point 1, after (write of /data/new|rename of /data/lists) by \S+/no-sync`"
    assert re.search(f"a write vanished at {point}$", found["no-sync"]["summary"])
    run, _ = run_directory.load(tmp_path / "run")
    assert [each.args["n"] for each in run.strikes if "worker-1" in each.targets] == [1, 2, 3, 4]
    points = [each for each in run.strikes if "worker-1" in each.targets]
    for point, following in pairwise(points):
        assert any(point.until < o.end < following.since for o in run.operations if o.outcome == "ok")


def play_fragile(folder, **entry):
    """Returns the verdict and the run of a crash point after which the program no longer starts."""
    if why := unavailable():
        pytest.skip(f"volumes cannot be tracked here: {why}")
    container = {"name": "db", "image": "python:3.12-slim", "command": ["python3", "-c", FRAGILE]}
    container["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    container["readinessProbe"] = {"exec": {"command": ["test", "-e", "/tmp/ready"]}, "periodSeconds": 1}
    spec = {"containers": [container], "volumes": [{"name": "data", "emptyDir": {}}]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "db", "labels": {"app": "db"}}, "spec": spec}
    scenario = {
        "capstan": 1,
        "worlds": ["proc"],
        "cluster": {"profile": "fast", "masters": 1, "workers": 1, "objects": [pod]},
    }
    scenario["steadyState"] = {"conditions": ["pods app=db ready = 1"], "within": "20s"}
    scenario["timeline"] = [{"crashPoint": "pod:db", "n": 1, "within": "20s", **entry}]
    (folder / "fragile.yaml").write_text(json.dumps(scenario | {"checks": ["steady-state"]}))
    return run_real(folder, "fragile.yaml", status=1), run_directory.load(folder / "run")[0]


@pytest.mark.soak
def test_a_crash_point_can_end_before_its_pod_has_started_again(tmp_path):
    _, run = play_fragile(tmp_path, untilReady=False)
    [fault] = run.strikes
    assert fault.until < min(crashes_in(run.events)[0].times)


@pytest.mark.soak
def test_a_sweep_ends_at_a_program_that_no_longer_starts(tmp_path):
    verdict, run = play_fragile(tmp_path, upTo=9)
    assert re.match(
        r"pod default/db no longer starts after `.* crash point 1, .*the file is corrupt", verdict["reason"]
    )
    assert [each.args["n"] for each in run.strikes] == [1]
    assert any("the crash points after 1 were left out" in each.text for each in run.moments)


@pytest.mark.soak
@pytest.mark.timeout(300)
@pytest.mark.parametrize("name", PAIRS)
def test_only_the_unsafe_setting_loses_writes(name, tmp_path):
    play(tmp_path, name, f"real/{name}")
