"""A crash point with `spare` lets the first pods pass, and cuts the power of the next."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from capstan.nemesis.actions import power
from capstan.nemesis.actions.action import ActionResult
from cluster.base.errors import UsageError
from cluster.faults.container_rules import CrashPoint
from cluster.faults.power import CrashProgress


def crash(monkeypatch, order, spare):
    """Each pod of `order` reaches the call only when the one before it goes on. Returns the machines that were cut."""
    in_force, cut = set(), []

    async def install(rules):
        in_force.update(rule.src for rule in rules)
        return [rule.src for rule in rules]

    async def progress():
        waiting = [(rule, pod) for pod in order for rule in in_force if pod in rule]
        return {rule: CrashProgress(1, True, "write", "/log", pod, f"node-{pod}") for rule, pod in waiting[:1]}

    async def cut_power(act, machines, how):
        cut.extend(machines)
        return ActionResult("off", machines, (), {}, undo=AsyncMock())

    args = {"n": 1, "calls": (), "spare": spare, "restart": 0, "unsynced": "lost", "order": "posix"}
    act = Mock(arg=args.get, install_rules=install, observer=AsyncMock(), time_limit=lambda usual: 0)
    act.context.world = Mock(crash_points=progress, fault_counts=AsyncMock(return_value={}))
    act.undo_rules = lambda rules: AsyncMock(side_effect=lambda: in_force.difference_update(rules))
    act.usage_error = lambda text, remedy: UsageError(text)
    monkeypatch.setattr(power, "cut_power", cut_power)
    monkeypatch.setattr(power.containers, "on_volumes", AsyncMock(return_value=(("a", "b", "c"), CrashPoint(n=1))))
    asyncio.run(power.crash_point(act))
    assert not in_force
    return cut


@pytest.mark.parametrize(
    ("order", "spare", "cut"), [("cab", 0, ["node-c"]), ("cab", 1, ["node-a"]), ("cab", 2, ["node-b"]), ("c", 1, [])]
)
def test_the_pod_after_the_spared_ones_loses_power(monkeypatch, order, spare, cut):
    assert crash(monkeypatch, order, spare) == cut


def test_sparing_all_pods_is_refused(monkeypatch):
    with pytest.raises(UsageError, match="leaves none"):
        crash(monkeypatch, "abc", 3)
