import pytest

from tests.federation import mixed


@pytest.mark.costly
def test_mixed_faults_between_clusters_violate_nothing(seed):
    run, verdict, violated = mixed.play(seed + 2)
    assert violated == []
    assert any(fault.proof == "confirmed" for fault in run.strikes)
    converged = verdict.results[0].finding
    assert "agree on" in f"{converged.summary} {converged.proof}", converged.summary
