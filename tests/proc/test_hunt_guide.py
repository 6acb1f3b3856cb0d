"""The example of docs/guides/hunt.md prints what the guide shows. There, `...` stands for any text."""

import re
from pathlib import Path

import pytest

from tests.proc.harness import Shell

pytestmark = [pytest.mark.proc, pytest.mark.soak]
PAGE = (Path(__file__).parents[2] / "docs/guides/hunt.md").read_text()
MANIFEST, TIMELINE, MEND = re.findall(r"```yaml\n(.*?)```", PAGE, re.DOTALL)
HUNT, REPLAY = re.findall(r"```console\n\$ .*?\n(.*?)```", PAGE, re.DOTALL)


def assert_shows(printed, shown):
    assert re.search(".*".join(re.escape(part.strip()) for part in shown.split("...")), printed, re.DOTALL), printed


def test_the_first_seed_finds_what_survive_misses_and_the_mend_helps(tmp_path):
    """Shrinking and the other faults of `survive` would take a minute, and have tests of their own."""
    shell = Shell(tmp_path)
    shell.file("web.yaml", MANIFEST)
    options = ("--survive", "rollout", "--seeds", "1", "--shrink-for", "0")
    printed = shell.run("hunt", "-f", "web.yaml", "--profile", "fast", "--first", "--jobs", "1", *options, status=1)
    assert_shows(printed, HUNT.partition("shrinking 1 of 1")[0])
    shell.file("web.yaml", MANIFEST.replace("  replicas: 3\n", f"  replicas: 3\n  {MEND}"))
    done = shell.attempt(
        "run",
        "hunt/cluster",
        "--world",
        "sim",
        "--seed",
        "0",
        "-f",
        "web.yaml",
        "--profile",
        "fast",
        "--no-report",
        "--details",
    )
    assert re.search(r"^  ok +steady-state ", done.out, re.MULTILINE), done.text
    assert "violated" not in done.out


def test_the_rollout_of_the_shrunk_scenario_is_enough(tmp_path):
    shell = Shell(tmp_path)
    shell.file("web.yaml", MANIFEST)
    opening = """capstan: 1
cluster: {profile: fast, masters: 1, objects: [web.yaml], journal: events}
steadyState: {conditions: [deployment web is rolled out], after: 2m}
duration: 1s
checks: [steady-state]
"""
    assert_shows(shell.run("run", shell.file("minimal.yaml", opening + TIMELINE), "--world", "sim", status=1), REPLAY)
