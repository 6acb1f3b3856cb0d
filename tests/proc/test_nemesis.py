"""A short run of the nemesis on real processes; the long one: `python -m tests.proc.nemesis --minutes 30`."""

import pytest

from tests.proc.nemesis import LINKS, NODES, Least, run

pytestmark = [pytest.mark.proc, pytest.mark.soak]


def test_the_store_is_linearizable_under_faults() -> None:
    # The seventh fault of this seed ends all members, so that there has to be a second leader.
    summary = run(seconds=20.0, rate=300.0, seed=3, least=Least(faults=7, answers=2001))
    assert summary.problems == []
    assert summary.outcomes["ok"] > 2000
    assert sum(summary.faults.values()) >= 5
    assert set(summary.faults) & set(NODES)
    assert set(summary.faults) & set(LINKS)
    assert summary.terms_with_a_leader >= 2
