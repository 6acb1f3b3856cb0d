"""Each line of docs/start/getting-started.md does what the page says."""

import asyncio
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from capstan.connection.running_cluster import RunningCluster
from cluster.proc.launch import down
from tests.proc.harness import PATIENCE, running, until
from tests.proc.transcripts import Step, clone_in, in_world, steps_of

pytestmark = pytest.mark.proc
ROOT = Path(__file__).resolve().parents[2]
PAGE = (ROOT / "docs/start/getting-started.md").read_text()
LINES = re.findall(r"^\$ (.*)", PAGE.partition("## Lose a machine")[0], re.MULTILINE)
TYPED = {
    "capstan isolate": "{} | tee cut",
    "capstan rollout": "{}; capstan get deployment nginx",
    "kubectl --context": "! {} 2>&1",
}
"""How a line that begins so is run, to see what the line itself does not print."""


@pytest.mark.fast
def test_the_whole_page_works_without_kubectl(tmp_path):
    type_without_kubectl(tmp_path, "proc")


def type_without_kubectl(tmp_path, world):
    """As the page advises, `capstan get` takes the place of kubectl. The next test has the one line that needs it."""
    swapped = {}

    def as_typed(line):
        line = line.replace("kubectl get", "capstan get")
        single = r"(?<!,)(worker|kubelet|proxy)-(\d)"  # a list of all workers keeps its order
        return re.sub(single, lambda name: f"{name[1]}-{swapped.get(name[2], name[2])}", line)

    with clone_in(tmp_path) as clone:
        for command, shown in (in_world(step, world) for step in steps_of("docs/start/getting-started.md")):
            if not command.startswith("kubectl --context"):
                printed = clone.follow(Step(as_typed(command), list(map(as_typed, shown))))
            if command == "kubectl get pods -o wide":  # the reader is to power off a worker that has a pod
                used = re.search(r"worker-(\d)", printed)[1]
                swapped |= {"1": used, used: "1"}
    assert "HOLDS" in printed


def test_the_commands_do_what_the_page_says(tmp_path):
    paste_with_kubectl(tmp_path, "proc")


def paste_with_kubectl(tmp_path, world):
    """The cut is given to bash without a pause."""
    if not (kubectl := shutil.which("kubectl")):
        pytest.skip("needs kubectl")
    (tmp_path / "scenarios").symlink_to(ROOT / "scenarios")
    script = f"set -e -o pipefail\n. {sys.prefix}/bin/activate\n"
    for line in [*LINES, "capstan down --wipe"]:
        line = in_world(Step(line, []), world).command
        typed = next((form for start, form in TYPED.items() if line.startswith(start)), "{}").format(line)
        script += "echo @@@\n" + typed.replace("dev-master-0", "dev-$(grep -o 'master-.' cut | sed -n 1p)") + "\n"
    environment = os.environ | {"KUBECONFIG": "", "PATH": f"{os.defpath}:{Path(kubectl).parent}", "HOME": str(tmp_path)}
    folder = tmp_path / ".capstan" / "dev"
    try:
        # On standard input, as when it is pasted: a command that reads from there would swallow the next lines.
        done = subprocess.run(
            ["bash"], input=script, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=3 * PATIENCE
        )
        is_left = folder.exists()
    finally:
        if folder.exists():
            down(folder, wipe=True)
    assert done.returncode == 0, done.stdout + done.stderr
    up, _, _, _, isolate, _, rollout, status, refused, heal, _ = done.stdout.split("@@@\n")[1:]

    assert "3 masters, 3 workers" in up
    fault, cut_off = re.match(r"(\w+): .*?master-(\d) \|", isolate).groups()
    assert re.search(r"^nginx +3/3 ", rollout, re.MULTILINE), rollout
    members = {row[0]: row for row in (re.split(r"  +", line) for line in status.splitlines())}
    role, applied = (members["MEMBER"].index(column) for column in ("ROLE", "APPLIED"))
    old = members.pop(f"store-{cut_off}")
    leaders = [row for row in members.values() if row[role] == "leader"]
    assert leaders, status
    assert int(old[applied]) < int(leaders[0][applied]), status
    assert refused.startswith("error: failed to create configmap: "), refused
    assert heal == f"healed: {fault}\n"
    assert not is_left


def test_a_write_right_after_a_cut_goes_to_the_majority(tmp_path):
    """The member that is cut off still names a leader, whether that is another member or itself."""
    with running(tmp_path, "--masters", "3", "--runtime", "simulated") as shell:
        shell.run("create", "deployment", "web", "--image", "nginx")
        for replicas, leader in enumerate(("store-1", "store-0"), 2):
            shell.attempt("store", "move-leader", leader)  # it may lead already
            shell.run("isolate", "master-0")
            shell.run("scale", "deployment/web", "--replicas", str(replicas))
            shell.run("heal")
        # Without store-2 the election never ends, and no member on either side knows a leader.
        shell.run("kill", "store-2")
        shell.run("isolate", "master-0")
        until(lambda: not json.loads(shell.run("status", "-o", "json"))["leader"], "no leader")
        assert asyncio.run(first_apiserver(tmp_path)) == "apiserver-1"


async def first_apiserver(directory):
    async with RunningCluster.at(directory / ".capstan" / "dev") as connected:
        return (await connected.client()).server
