"""Completion in a real bash, with the names of a running cluster, and while that cluster does not answer."""

import os
import signal
import subprocess

import pytest

from tests.proc.harness import running

pytestmark = pytest.mark.proc

PRESS_TAB = """
eval "$1"
COMP_LINE="capstan $2" COMP_POINT=${#COMP_LINE}
_capstan capstan "${2##*[ :=]}"
printf '%s\\n' "${COMPREPLY[@]}"
"""


@pytest.fixture(scope="module")
def shell(tmp_path_factory):
    folder = tmp_path_factory.mktemp("completion")
    (folder / "my web.yaml").touch()
    with running(folder, "--masters", "1", "--workers", "1", "--runtime", "simulated") as shell:
        shell.run("create", "deployment", "web", "--image=nginx")
        shell.run("rollout", "status", "deployment/web")
        shell.run("isolate", "proxy-0")
        yield shell


@pytest.fixture(scope="module")
def tab(shell):
    script = shell.run("completion", "bash")

    def press(line):
        command = ["bash", "-c", PRESS_TAB, "bash", script, line]
        done = subprocess.run(command, cwd=shell.folder, capture_output=True, text=True, check=True)
        assert done.stderr == ""
        return done.stdout.strip().splitlines()

    return press


@pytest.mark.parametrize(
    ("line", "offered"),
    [
        ("apply -f my", ["my web.yaml"]),
        ("get --cluster=", ["dev"]),
        ("kill kubel", ["kubelet-0"]),
        ("poweroff worker", ["workers", "worker-0"]),
        ("kill pods:app=", ["web"]),
        ("scale deployment/", ["deployment/web"]),
        ("get -n kube-system deployments w", []),
        ("heal ", ["f1"]),
    ],
)
def test_bash_completes(line, offered, tab):
    for _ in range(5):  # on a busy machine, completion gives up before the cluster answers
        if (found := tab(line)) == offered:
            break
    assert found == offered


def test_a_cluster_that_stands_still_gives_no_names_and_no_error(shell, tab):
    supervisor = shell.data("status")["pid"]
    os.kill(supervisor, signal.SIGSTOP)
    try:
        assert tab("isolate worker") == ["workers"]
    finally:
        os.kill(supervisor, signal.SIGCONT)
