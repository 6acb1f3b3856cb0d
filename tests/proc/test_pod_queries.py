"""Targets and conditions that ask the application, through every way in, in one cluster of real processes."""

import os
import re
import shutil
import subprocess

import pytest

import capstan
from capstan.execution.conditions import pod_answers
from capstan.scenario.targets import pod_query
from cluster.base.errors import UsageError
from tests.proc.harness import PATIENCE, running

pytestmark = pytest.mark.proc

POD = """---
apiVersion: v1
kind: Pod
metadata: {{name: db-{0}, labels: {{app: db}}}}
spec:
  nodeName: worker-{0}
  terminationGracePeriodSeconds: 0
  containers:
  - {{name: db, image: busybox, command: [sleep, "3600"], env: [{{name: ROLE, value: {1}}}]}}
  - {{name: side, image: busybox, command: [sleep, "3600"], env: [{{name: ROLE, value: sidecar}}]}}
"""
MASTER = 'where "printenv ROLE" prints master'
PIPED = 'where "echo $ROLE,,a+b | cat" prints "master,,a+b"'
SCENARIO = f"""
capstan: 1
steadyState: ['pods app=db {MASTER} = 1']
duration: 0s
settle: 0s
timeline:
- pause: the pod of app=db {MASTER}
  containers: side
- kill: pods:app=db where "printenv ROLE" prints leader
checks: [faults-hit]
"""


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    with running(tmp_path_factory.mktemp("queries"), "--workers", "2") as shell:
        shell.run("apply", "-f", shell.file("pods.yaml", POD.format(0, "replica") + POD.format(1, "master")))
        yield shell


@pytest.fixture
def cluster(shell, monkeypatch):
    for name in ("TARGET_TIMEOUT", "CONDITION_TIMEOUT"):
        monkeypatch.setattr(pod_answers, name, PATIENCE)
    with capstan.Cluster.connect(directory=shell.folder) as cluster:
        cluster.wait("pods app=db ready = 2", PATIENCE)
        yield cluster


def reason(cluster, condition):
    """Returns what was seen instead of a condition that must not hold."""
    for within in (0.1, 1.0, 10.0, PATIENCE):  # each wait must first list the pods
        with pytest.raises(AssertionError) as error:
            cluster.wait(condition, within)
        if "no apiserver has shown" not in str(error.value):
            break
    return str(error.value)


def test_a_query_finds_pods_and_their_machines(cluster):
    assert cluster.find(f"the pod {MASTER}") == ("pod/default/db-1",)
    assert cluster.find(f"one of pods:app=db except pods:app=db {PIPED}") == ("pod/default/db-0",)
    for target in ("machine of the pod of app=db", "nodes-of:app=db", "workers on node-of:db-1"):
        assert cluster.find(f"{target} {MASTER}") == ("worker-1",)
    with pytest.raises(UsageError, match="2 pods print that line"):
        cluster.find('the pod where "printenv ROLE" in side prints sidecar')
    with pytest.raises(UsageError, match=r"db-0 has no container web \(it has db, side\)"):
        cluster.find('pods:app=db where "printenv ROLE" in web prints master')


def test_a_pod_is_asked_while_it_and_its_machine_are_cut_off(shell, cluster):
    try:
        assert "partition worker-1 | master-0" in shell.run("partition", f"machine of the pod {PIPED} | rest")
        assert "pod/default/db-1" in shell.run("isolate", f"pods:app=db {PIPED}")
        shell.run("isolate", f"nodes-of:app=db {MASTER}")
        shell.run("strike", "await: pod db-1 prints master for 'printenv ROLE'")
    finally:
        shell.run("heal")


def test_a_pod_without_an_answer_leaves_a_count_open(cluster, monkeypatch):
    half = 'pods app=db where "test $ROLE = master && echo yes" prints yes'
    cluster.wait(f"{half} >= 1", PATIENCE)
    piped = 'pods app=db where "redis-clj role | cat" prints master = 0'
    assert re.search("db-0 could not run a command: .*redis-clj.*not found", reason(cluster, piped))
    for condition in (f"{half} = 1", f"not {half} = 1", 'pods app=db where "redis-clj role" prints master = 0'):
        assert "pod default/db-0 exited with status" in reason(cluster, condition)
    monkeypatch.setattr(pod_answers, "CONDITION_TIMEOUT", 0.1)
    assert "gave no answer within 0.1 s" in reason(cluster, 'not pod db-0 prints a for "sleep 3600"')


def test_a_container_that_does_not_run_prints_nothing(shell, cluster):
    try:
        assert "db-1" in shell.run("kill", f"the pod {PIPED}", "-c", "db")
        cluster.wait(f"pods app=db {MASTER} = 0", PATIENCE)
    finally:
        shell.run("heal")
    cluster.wait(f"pods app=db {MASTER} = 1", PATIENCE)


def test_a_run_names_the_pod_it_chose_and_is_unknown_if_there_is_none(shell, cluster):
    text = shell.run("run", shell.file("ask.yaml", SCENARIO), "--cluster", "dev", status=2)
    assert "prints master: found pod/default/db-1 on worker-1" in text
    error = "no pod prints that line: pod default/db-0 printed 'replica'; pod default/db-1 printed 'master'"
    assert text.count(error) == 2  # when it happens, and in the verdict


@pytest.mark.parametrize("name", ["dash", "busybox", "bash"])
def test_a_command_that_the_shell_could_not_run_is_no_answer(name, tmp_path):
    if not (program := shutil.which(name)):
        pytest.skip(f"{name} is not installed")
    (tmp_path / "plain").touch()
    missing = ["prel | cat", "prel; true", "echo $(prel)", "prel | wc -l", "prel || true", "(prel | cat) 2>&1"]
    unusable = ["./prel | cat", "./plain | cat", "/ | cat", "env prel | cat", "cat <prel | cat"]
    expected = dict.fromkeys([*missing, *unusable]) | {
        "echo 0 | grep 0": True,
        "echo 1 | grep 0 || true": False,
        "echo key: not found >&2; echo 0": True,
        "echo sh: x: not found | cat": False,
    }
    for command, prints in expected.items():
        _, query, _ = pod_query.take(f'pods where "{command}" prints 0', "")
        done = subprocess.run(
            pod_query.argv(query), executable=program, cwd=tmp_path, env={"PATH": os.defpath}, capture_output=True
        )
        answer = pod_answers.judge({}, query, done.stdout.decode(), done.stderr.decode(), done.returncode)
        assert answer.prints is prints, command
        assert command not in missing or re.search("prel: (command )?not found", answer.seen)
