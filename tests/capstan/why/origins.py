"""Counts the chains of replaced pods, marked nodes and new leaders that reach a fault or a request.

    python -m tests.capstan.why.origins sim|proc [SCENARIO or RUN_FOLDER ...]

Without names it plays every shipped scenario that can run in that world and needs no real images.
"""

import subprocess  # noqa: TID251 - a run on real processes is played by the command
import sys
import tempfile
from pathlib import Path

from capstan.checkers.registry import CHECKS
from capstan.execution.recording import run_directory
from capstan.execution.runner import simulate
from capstan.history.members import of_cluster
from capstan.history.run import Run
from capstan.scenario import files
from capstan.scenario.reader import read
from capstan.why.answer import Answer
from capstan.why.explainer import Explainer
from capstan.why.formats import as_text
from capstan.why.loading import evidence_of_run
from cluster.config.cluster_names import HUB
from tests.capstan.why.reactions import reactions_of

BAR = 0.95
ROOT = Path(__file__).resolve().parents[3]


def chains_of(run: Run) -> list[Answer]:
    answers = []
    for name in (HUB, *run.members):
        part = of_cluster(run, name)
        if reactions := reactions_of(part):
            explainer = Explainer(evidence_of_run(part))
            answers += [explainer.explain(reaction.subject, at=reaction.time) for reaction in reactions]
    return answers


def unexplained(answers: list[Answer]) -> list[Answer]:
    return [answer for answer in answers if answer.origin not in ("fault", "request")]


def assert_chains_reach_their_causes(run: Run) -> None:
    """A program that records no reasons, such as another engine of the store, is not held to the bar."""
    answers = [answer for answer in chains_of(run) if answer.origin != "foreign"]
    missed = unexplained(answers)
    assert len(missed) <= (1 - BAR) * len(answers), "\n\n".join(map(as_text, missed))


def _chains(world: str, name: str) -> list[Answer]:
    if Path(name, run_directory.SUMMARY).exists():
        return chains_of(run_directory.load(Path(name))[0])
    file = files.find(name)
    scenario = read(file.read_text(), f"scenarios/{file.name}", file.parent, CHECKS)
    if world not in scenario.worlds:
        return []
    if world == "sim":
        return chains_of(simulate(scenario, 0))
    with tempfile.TemporaryDirectory() as folder:
        out = Path(folder, "run")
        command = [sys.executable, ROOT / "launch.py", "run", file, "--world", "proc", "--no-report", "--out", out]
        ended = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        if (out / run_directory.SUMMARY).exists() and "timeline" in (run := run_directory.load(out)[0]).meta.phases:
            return chains_of(run)
    print(f"{name} could not run: {ended.stderr.strip()[-300:]}")
    return []


def main(world: str, names: list[str]) -> int:
    asked = reached = 0
    for name in names or map(files.name_of, files.shipped()):
        answers = _chains(world, name)
        missed = unexplained(answers)
        print(f"{name}: {len(answers) - len(missed)} of {len(answers)}", *map(as_text, missed), sep="\n", flush=True)
        asked, reached = asked + len(answers), reached + len(answers) - len(missed)
    print(f"{reached} of {asked} chains reach a fault or a request")
    return 0 if reached >= BAR * asked > 0 else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]))
