"""The shipped experiments on PostgreSQL show what they teach."""

import pytest

from tests.proc.real_software import run_real

pytestmark = [pytest.mark.proc, pytest.mark.soak]


def test_read_committed_has_read_skew_and_serializable_has_no_anomaly(tmp_path):
    weak, promised, strong, *_ = run_real(tmp_path, "real/postgres-isolation")["checks"]
    assert [check["said"] for check in (weak, promised, strong)] == ["violated", "ok", "ok"]
    assert weak["figures"]["G-single"] > 0
    assert list(strong["figures"]) == ["leftOut"]  # the transactions that PostgreSQL has refused
    assert strong["looked_at"] >= 150


def test_the_promoted_replica_has_lost_some_commits_and_kept_the_others(tmp_path):
    lost, _ = run_real(tmp_path, "real/postgres-failover")["checks"]
    assert lost["said"] == "violated"
    assert 0 < lost["figures"]["lost"] < lost["figures"]["acknowledged"]
