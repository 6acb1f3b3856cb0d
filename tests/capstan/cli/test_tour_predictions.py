"""The tour's predictions of a failover allow for a new manager, which restarts all timers."""

import asyncio
from types import SimpleNamespace

import pytest

from capstan.checkers.failover.timeline import FailoverStep
from capstan.cli.tour_parts.steps import TourReport, _after_election
from cluster.api.meta import timestamp


@pytest.mark.parametrize(("elected", "latest"), [(990, 3), (1004, 7)])
def test_only_an_election_after_the_last_renewal_moves_the_latest_time(elected, latest, capsys):
    async def get(*lease):
        return {"spec": {"acquireTime": timestamp(elected)}}

    steps = [FailoverStep("detected", 2.5, (2, 3))]
    (step,) = asyncio.run(_after_election(TourReport(quiet=False), SimpleNamespace(get=get), steps, 1000))
    assert step.predicted == (2, latest)
    assert ("took over after 4.0 s" in capsys.readouterr().out) == (latest == 7)
