"""Whichever command is the first in a project, all that it puts into `.capstan` is guarded, and known to `doctor`."""

import json
import os
import stat
import subprocess

import pytest

from tests.debian_images import Layer, docker_archive
from tests.proc.harness import Shell
from tests.subnets import SUBNET

pytestmark = pytest.mark.proc

SCENARIO = """
capstan: 1
cluster: {profile: fast, only: store, masters: 3}
workload: {type: register, clients: 1, keys: 1}
settle: 1s
checks: [{latency: {atMost: 1ms}}]
"""
COMMANDS = {
    "up": [f"up --masters 1 --workers 0 --subnet {SUBNET}", "down"],
    "federation": ["federation up --members east --workers 0", "federation down"],
    "load": ["image load app.tar"],
    "build": ["image build -t app ."],
    "run": ["run tiny.yaml --no-report"],
    "named run": ["run tiny.yaml --no-report --out .capstan/runs/mine"],
    "hunt": ["hunt hunted.yaml --seeds 1 --jobs 1 --shrink-for 1s"],
    "cap": ["cap --world sim --engines raft --seconds 1"],
    "failures": ["failures link --masters 1 --for 5s --jobs 1"],
}


@pytest.fixture
def project(tmp_path):
    (tmp_path / "app.tar").write_bytes(docker_archive("app:1", [Layer().folder("shut", 0).file("shut/a", "1", 0)]))
    (tmp_path / "Dockerfile").write_text("FROM nginx\nCOPY tiny.yaml /")
    (tmp_path / "tiny.yaml").write_text(SCENARIO + "timeline: [wait: 1s]")
    (tmp_path / "hunted.yaml").write_text(SCENARIO + "nemesis: {for: 2s}")
    before = os.umask(0)
    yield tmp_path
    os.umask(before)


def about_folders(shell, *options):
    found = shell.attempt("doctor", "-o", "json", *options)
    return [each["problem"] for each in json.loads(found.out)["findings"] if each["area"] == "folder"]


@pytest.mark.soak(lines=[COMMANDS["federation"], COMMANDS["hunt"]])
@pytest.mark.parametrize("lines", COMMANDS.values(), ids=COMMANDS)
def test_what_a_command_leaves(project, lines):
    shell, state = Shell(project), project / ".capstan"
    printed = [shell.attempt(*line.split()).text for line in lines]
    folders = [state, *(entry for entry in state.iterdir() if entry.is_dir())]
    assert len(folders) > 1 or (state / "failures.html").exists(), printed
    assert [stat.S_IMODE(folder.stat().st_mode) for folder in folders] == [0o700] * len(folders)

    subprocess.run(["git", "init", "-q"], cwd=project, check=True)
    added = subprocess.run(["git", "add", "-A", "-n"], cwd=project, check=True, capture_output=True, text=True).stdout
    assert ("Dockerfile" in added, ".capstan" in added) == (True, False), added

    # Root could remove them in any case, so the modes decide.
    for path in state.rglob("*"):
        mode = path.lstat().st_mode
        needed = 0o700 if stat.S_ISDIR(mode) else 0o400
        assert mode & needed == needed, path

    for folder in folders:
        folder.chmod(0o755)
    (state / ".gitignore").unlink()
    problems = " ".join(about_folders(shell)).replace(",", "").split()
    assert ".gitignore" in problems
    assert [folder for folder in folders if str(folder) not in problems] == []
    assert about_folders(shell, "--fix") == []
