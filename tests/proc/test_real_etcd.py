"""The shipped experiment on etcd, with Debian's etcd in place of the official image."""

import re

import pytest

from capstan.execution.recording import run_directory
from tests.proc.real_software import run_real

pytestmark = [pytest.mark.proc, pytest.mark.soak]


def test_a_leader_that_is_cut_off_answers_only_serializable_reads(tmp_path):
    verdict = run_real(tmp_path, "real/etcd-leader-cut-off")
    assert [each["said"] for each in verdict["checks"]] == ["ok", "ok", "violated", "violated", "ok"]

    run, _ = run_directory.load(tmp_path / "run")
    [cut] = run.strikes
    [leader] = cut.groups[0]
    since, until = (m.time for m in run.moments if re.search(r"answering >= (10|120)\b", m.text))
    answered = {o.client for o in run.operations if o.outcome == "ok" and since < o.start and o.end < until}
    assert f"readers-client-{leader[-1]}" in answered
    assert f"writers-client-{leader[-1]}" not in answered
