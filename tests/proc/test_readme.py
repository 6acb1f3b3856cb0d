"""The README's first block, given to bash as it stands: each line does what its comment says."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from cluster._world.proc.launch import down
from tests.proc.harness import PATIENCE

ROOT = Path(__file__).resolve().parents[2]
BLOCK = (ROOT / "README.md").read_text().partition("```bash\n")[2].partition("```")[0]
PROBES = {
    "export": '(cd / && command -v capstan && cat "$KUBECONFIG")',
    "capstan rollout": "capstan get deployment nginx",
}
"""What runs after a line that begins so, to see what the line itself does not print."""


@pytest.mark.proc
def test_the_block_does_what_its_comments_say(tmp_path):
    (tmp_path / ".venv").symlink_to(sys.prefix)
    (tmp_path / "scenarios").symlink_to(ROOT / "scenarios")
    script = "set -e\n"
    for line in BLOCK.splitlines():
        script += f"echo @@@\n{line}\n" + "".join(f"{probe}\n" for at, probe in PROBES.items() if line.startswith(at))
    environment = {name: value for name, value in os.environ.items() if name != "KUBECONFIG"} | {"PATH": os.defpath}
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
    _, up, export, _, isolate, _, rollout, status, heal, _ = done.stdout.split("@@@\n")[1:]

    assert "3 masters, 3 workers" in up
    assert export.startswith(f"{sys.prefix}/bin/capstan\n")
    assert "server: https://127." in export
    fault, cut_off = re.match(r"(\w+): .*?master-(\d) \|", isolate).groups()
    assert re.search(r"^nginx +3/3 ", rollout, re.MULTILINE), rollout
    members = {row[0]: row for row in (re.split(r"  +", line) for line in status.splitlines())}
    role, applied = (members["MEMBER"].index(column) for column in ("ROLE", "APPLIED"))
    old = members.pop(f"store-{cut_off}")
    leaders = [row for row in members.values() if row[role] == "leader"]
    assert leaders, status
    assert int(old[applied]) < int(leaders[0][applied]), status
    assert heal == f"healed: {fault}\n"
    assert not is_left
