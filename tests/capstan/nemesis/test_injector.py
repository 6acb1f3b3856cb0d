"""Entries that a cluster of processes refuses because it is up already."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from capstan.execution.context import RunEnvironment
from capstan.execution.standing import StandingContext
from capstan.nemesis.injector import Injector
from cluster.base.errors import UsageError
from cluster.config.spec import ClusterSpec


def read(entry, runtime):
    spec = ClusterSpec(masters=1, workers=1, runtime=runtime)
    world = Mock(time=lambda: 0.0, host_statuses=AsyncMock(return_value={"kubelet-0": Mock(machine="worker-0")}))
    return asyncio.run(Injector(StandingContext(world, spec, 0, RunEnvironment("proc", spec))).read(entry))


@pytest.mark.parametrize(
    "entry",
    [
        "{crashPoint: 'pod:p', record: 1s}",
        "{crashPoint: 'pod:p', state: bundle}",
        "{sequence: [{crashPoint: 'pod:p', record: 1s}]}",
    ],
)
def test_crash_states_are_refused(entry):
    with pytest.raises(UsageError, match="needs a cluster of a run's own"):
        read(entry, "container")


def test_a_live_crash_point_is_not():
    assert read("{crashPoint: 'pod:p', n: 1}", "container").timeline


def test_a_query_is_refused_only_for_simulated_containers():
    entry = {"kill": 'pods:app=db where "role" prints primary'}
    assert read(entry, "container").timeline
    with pytest.raises(UsageError, match="simulated containers run no commands"):
        read(entry, "simulated")
