"""A command that Capstan prints does the same when it is pasted into a shell in another folder."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from capstan.execution.recording.run_directory import load

pytestmark = pytest.mark.proc

ROOT = Path(__file__).resolve().parents[2]
LAUNCH = shlex.join([sys.executable, str(ROOT / "launch.py")])


@pytest.fixture
def folders(tmp_path):
    made = tmp_path / "ada's work", tmp_path / "elsewhere"
    for folder in made:
        folder.mkdir()
    return made


def paste(line, folder, status=0):
    environment = os.environ | {"PATH": os.defpath}
    done = subprocess.run(line, shell=True, cwd=folder, env=environment, capture_output=True, text=True)
    assert done.returncode == status, f"{line}\n{done.stdout}{done.stderr}"
    return done.stdout + done.stderr


def test_a_replay_line_repeats_the_run(folders):
    here, there = folders
    shutil.copy(ROOT / "scenarios/minority-with-leader.yaml", here / "my scenario.yaml")
    said = paste(f"{LAUNCH} run 'my scenario.yaml' --world sim --seed 3 --no-report --details --out run", here)
    paste(re.search("^replay: (.*)", said, re.MULTILINE)[1] + " --no-report --out run", there)
    assert load(there / "run")[0].meta.digest == load(here / "run")[0].meta.digest


def test_the_check_of_a_new_lab_finds_its_folder(folders):
    here, there = folders
    said = paste(f"{LAUNCH} lab start 10 --student ada", here)
    checked = paste(said.splitlines()[-1] + " --seeds 1", there, status=1)
    assert "points in lab 10-service" in checked


def test_a_remedy_keeps_the_folder_of_the_images(folders):
    here, there = folders
    (here / "Dockerfile").write_text("FROM busybox\n")
    paste(f"{LAUNCH} image build -t mine:1 .", here)
    said = paste(f"{LAUNCH} image rm other:1", here, status=1)
    assert "mine" in paste(re.search("see `(.*)`", said)[1], there)


def test_a_suggested_help_is_found(folders):
    here, there = folders
    said = paste(f"{LAUNCH} run --no-such-option", here, status=2)
    assert paste(re.search("see `(.*)`", said)[1], there).startswith(f"Usage: {LAUNCH} run ")


def test_the_script_of_a_checkout_finds_the_zoo(folders):
    script = shlex.quote(str(Path(sys.executable).with_name("capstan")))
    assert "bound-again" in paste(f"{script} zoo --list", folders[1])
