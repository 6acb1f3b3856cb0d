"""The peak memory of `capstan run` for a long simulated run, with its checks, its folder and its report."""

import json
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from cluster.base.errors import UsageError
from cluster.base.installation import ROOT

ROUND = 100
"""Virtual seconds in which each fault occurs once."""
SCENARIO = """
capstan: 1
name: long
cluster: {{masters: 3, workers: 3, profile: kubernetes, objects: [deployment-spread.yaml]}}
workload: {{type: register, clients: 3, rate: 1}}
steadyState: [all nodes are Ready, deployment web is rolled out]
timeline:
- {{partition: {{shape: halves, of: masters}}, at: {at[0]}s, for: {lasting}s, every: {round}s, repeat: {rounds}}}
- {{kill: one of members, at: {at[1]}s, for: {lasting}s, every: {round}s, repeat: {rounds}}}
- {{pause: kubelet-1, at: {at[2]}s, for: {lasting}s, every: {round}s, repeat: {rounds}}}
duration: {seconds}s
checks: [linearizable, lost-writes, converged, one-leader-per-term, commit-never-back, leader-completeness,
  one-holder-per-lease, bound-once, one-incarnation, faults-hit]
"""
COMMAND = """
import launch, sys
try:
    launch.main()
finally:
    print(open("/proc/self/status").read().partition("VmHWM:")[2].split()[0], file=sys.stderr)
"""
"""The process reports its own peak, because what `wait4` returns includes the memory of its parent."""


class Peak(NamedTuple):
    megabytes: float
    records: int
    operations: int


def scenario(seconds: int) -> str:
    at = [ROUND * tenths / 10 for tenths in (1, 4, 7)]
    return SCENARIO.format(seconds=seconds, round=ROUND, rounds=seconds // ROUND, at=at, lasting=ROUND / 20)


def peak_of(seconds: int, seed: int) -> Peak:
    """Raises UsageError if the run does not hold, since it may have ended early then."""
    with TemporaryDirectory() as work:
        file, folder = Path(work, "long.yaml"), Path(work, "run")
        file.write_text(scenario(seconds))
        command = [sys.executable, "-c", COMMAND, "run", str(file), "--seed", str(seed), "--out", str(folder)]
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
        if done.returncode:
            said = f"{done.stdout[-2000:]}{done.stderr}"
            raise UsageError(f"the run of {seconds} s with seed {seed} does not hold:\n{said}", place="bench sim")
        counts = json.loads((folder / "run.json").read_text())["counts"]
        return Peak(int(done.stderr.split()[-1]) * 1024 / 1e6, counts["records"], counts["operations"])
