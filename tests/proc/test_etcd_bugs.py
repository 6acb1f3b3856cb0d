"""The shipped scenario finds two published bugs in etcd 3.4.23."""

import subprocess
from dataclasses import replace

import pytest

import capstan
from capstan.checkers.registry import CHECKS
from capstan.scenario import files
from cluster.proc.network import seccomp
from tests.proc.etcd_servers import ENVIRONMENT, need

pytestmark = [
    pytest.mark.proc,
    pytest.mark.soak,
    pytest.mark.skipif(bool(seccomp.unavailable()), reason=seccomp.unavailable()),
]


def test_a_watch_loses_a_delete_and_members_diverge():
    version = subprocess.run([need("etcd", "etcd-server"), "--version"], capture_output=True, env=ENVIRONMENT).stdout
    if b"Version: 3.4.23\n" not in version:
        pytest.skip("only etcd 3.4.23 is known to have both bugs")
    shipped = files.load("edge-of-compaction", CHECKS)
    # Neither bug needs the crash. The run ends after a number of operations, so a slow machine does the same work.
    enough = [replace(step, within=600.0) for step in shipped.timeline if step.action == "await"][-2]
    patient = tuple(replace(workload, timeout=60.0) for workload in shipped.workloads)
    result = capstan.run(replace(shipped, timeline=(enough,), workloads=patient, settle=0.0), store="etcd")
    found = {each.finding.check: each.finding for each in result.checks}
    assert result.outcome == found["watch-resumable"].outcome == found["converged"].outcome == "violated", result.reason
    assert any(
        "without the delete" in text and "exactly at the compaction" in text
        for text in found["watch-resumable"].because
    )
    assert " differ" in found["converged"].summary
    assert result.run.finals["differences"]["keys"]
