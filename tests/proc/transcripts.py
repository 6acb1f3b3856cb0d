"""Types the commands of a page's `console` blocks into a shell, and holds their output against the page."""

import os
import re
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from cluster.proc.launch import down
from tests.lanes import ROOT
from tests.proc.harness import PATIENCE, until

VARYING = (
    ("Running:Imitation", "Running"),  # as kubectl shows it, and where pods are simulated
    (r"/\S*/\.capstan/", "FOLDER/"),
    (r"\b\d+(\.\d+){3}\b", "IP"),
    (r"\b(\d+m)?\d+(\.\d+)? ?(ms|s|m)\b", "TIME"),
    (r"\b(web|nginx|log-agent)-[\w-]+", r"\1-POD"),
    (r"\b(store|master|controller-manager|scheduler)-\d", r"\1-N"),
    (r"((web|nginx)-POD \S+ Running .*)worker-\d", r"\1worker-N"),
    (r"(runs on|chose) worker-\d", r"\1 worker-N"),
)
"""These differ from run to run. The last two are the node that the scheduler has chosen."""
COUNTING = re.compile(r" (cap$|store status|run )")
"""These commands print counts of operations, which differ too."""
LOOKING = re.compile(r" (get |store status|why\b)")
"""These commands change nothing. A reader repeats them until the cluster has reacted."""


class Step(NamedTuple):
    command: str
    shown: list[str]


def steps_of(page):
    blocks = re.findall(r"^```console\n(.*?)^```", (ROOT / page).read_text(), re.MULTILINE | re.DOTALL)
    parts = [part.splitlines() for part in re.split(r"(?m)^\$ ", "".join(blocks))[1:]]
    return [Step(command, shown) for command, *shown in parts]


def in_world(step, world):
    """Returns a step of a page as it is for a reader who has added `--world sim` to `up`, and changed nothing else."""
    if world == "proc":
        return step
    if step.command.endswith(" up"):
        shown = [re.sub(r"\d+ processes in \S+ s", "simulated with seed 0", line) for line in step.shown]
        return Step(f"{step.command} --world sim", shown)
    return Step(step.command, [line.replace(",balancer,", ",") for line in step.shown])  # it is no host there


def save_files_of(page, folder):
    """Writes each listing that the page asks its reader to save. Returns their texts by name."""
    files = dict(
        re.findall(r"as `([\w.-]+)`:\n\n```\w+\n(.*?)^```", (ROOT / page).read_text(), re.MULTILINE | re.DOTALL)
    )
    for name, text in files.items():
        (folder / name).write_text(text)
    return files


def missing_lines(step, printed):
    """Returns the page's lines that were not printed. Their order is free, since pods are sorted by random names."""
    left, missing = [_masked(step, line) for line in printed.splitlines()], []
    for shown in step.shown:
        if shown.strip() in ("", "..."):
            continue
        pattern = ".*".join(re.escape(part.strip()) for part in _masked(step, shown).split("..."))
        if found := next((line for line in left if re.fullmatch(pattern, line)), None):
            left.remove(found)
        else:
            missing.append(shown)
    return missing


def _masked(step, line):
    line = " ".join(line.split())
    for pattern, word in VARYING:
        line = re.sub(pattern, word, line)
    return re.sub(r"\d+", "N", line) if COUNTING.search(step.command) else line


class Clone:
    """A folder that stands for the reader's clone, with an activated environment."""

    def __init__(self, folder):
        self._folder = folder
        for name in ("launch.py", "scenarios"):
            (folder / name).symlink_to(ROOT / name)
        path = f"{Path(sys.executable).parent}:{os.defpath}"
        self._environment = os.environ | {"PATH": path, "HOME": str(folder), "COLUMNS": "400"}
        del self._environment["CAPSTAN_COMMAND_SERVER"]  # a reader has it

    def follow(self, step, status=0):
        """Returns what the command has printed, once that is what the page shows."""
        done = None

        def agrees():
            nonlocal done
            how = {"cwd": self._folder, "env": self._environment, "timeout": 4 * PATIENCE}
            done = subprocess.run(step.command, shell=True, capture_output=True, text=True, **how)
            return done.returncode == status and not missing_lines(step, done.stdout)

        def difference():
            lacking = missing_lines(step, done.stdout)
            return f"`{step.command}` ended with {done.returncode}, and lacks {lacking}:\n{done.stdout}{done.stderr}"

        if LOOKING.search(step.command):
            until(agrees, difference)
        else:
            assert agrees(), difference()
        return done.stdout + done.stderr


@contextmanager
def clone_in(folder):
    try:
        yield Clone(folder)
    finally:
        if (folder / ".capstan/dev").exists():
            down(folder / ".capstan/dev", wipe=True)
