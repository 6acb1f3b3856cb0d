"""The shipped experiments on Redis with Sentinel, on an image of Debian's Redis."""

import pytest

from capstan.execution.recording import run_directory
from tests.proc.real_software import run_real

pytestmark = [pytest.mark.proc, pytest.mark.soak]


def play(folder, name, *options):
    """Returns the outcomes of a scenario's checks, its number of lost writes, its cut, and its operations."""
    checks = run_real(folder, name, *options)["checks"]
    run, _ = run_directory.load(folder / "run")
    [cut] = run.strikes
    return [check["said"] for check in checks], checks[-1]["figures"]["lost"], cut, run.operations


def test_a_master_that_is_cut_off_loses_every_write_that_it_acknowledges(tmp_path):
    outcomes, lost, cut, operations = play(tmp_path, "real/redis-sentinel")
    assert outcomes == ["ok", "ok", "violated"]
    during = [each.outcome for each in operations if cut.since + cut.installing < each.start < cut.until - cut.healing]
    assert set(during) == {"ok"}
    assert lost >= len(during) > 100


def test_min_replicas_to_write_narrows_the_loss(tmp_path):
    outcomes, lost, cut, operations = play(tmp_path, "real/redis-min-replicas", "--control")
    _, verdict = run_directory.load(tmp_path / "run")
    assert (verdict.controls[0].check, verdict.controls[0].outcome) == ("lost-writes #1", "tested")
    assert outcomes == ["ok", "ok", "violated"]
    assert 0 < lost <= 100
    refused = [each.start for each in operations if each.outcome == "fail" and "NOREPLICAS" in each.error]
    assert any(cut.since < start < cut.until for start in refused)
