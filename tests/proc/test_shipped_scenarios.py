"""Two shipped stories on real processes: a pod's identity and a lagging apiserver.

test_installed.py does the same with a partition of the store.
"""

import json

import pytest

from capstan.execution.recording import run_directory
from cluster.proc.process_table import root_processes
from tests.capstan.why.origins import assert_chains_reach_their_causes
from tests.proc.harness import Shell, until

pytestmark = [pytest.mark.proc, pytest.mark.soak]


def outcomes(verdict):
    return verdict["outcome"], [(check["check"], check["said"]) for check in verdict["checks"]]


@pytest.mark.parametrize("name", ["identity-forced", "stale-apiserver"])
def test_outcomes_on_real_processes_are_those_of_the_simulator(name, tmp_path):
    shell, cluster = Shell(tmp_path), tmp_path / "run" / "cluster"
    simulated = shell.data("run", name, "--world", "sim", "--no-report")
    with shell.start("run", name, "--world", "proc", "--no-report", "--out", "run") as run:
        until(lambda: root_processes(cluster) or run.poll() is not None)
        assert root_processes(cluster), run.wait()
        run.end()
    real = json.loads((tmp_path / "run" / "verdict.json").read_text())
    assert real["outcome"] == "holds"
    assert outcomes(real) == outcomes(simulated)
    assert_chains_reach_their_causes(run_directory.load(tmp_path / "run")[0])
    assert (root_processes(cluster), cluster.exists()) == ([], False)
