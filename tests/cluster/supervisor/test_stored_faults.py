"""Which cordons the supervisor hands to the healer once their program is gone."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from capstan.nemesis.live import healer
from cluster.faults.held.owners import Client, Owner, Sender
from cluster.supervisor.held_faults import SupervisedFaults

CORDON = {"targets": ["worker-0"], "parts": [], "wipes": False, "lasting": 0, "stored": True}


@pytest.mark.parametrize(
    ("is_tied", "details", "is_healed"),
    [(False, {}, False), (True, {}, True), (False, {"lasting": 1e-9}, True), (False, {"unfinished": True}, True)],
    ids=["of a program", "of a strike", "whose time is over", "half done"],
)
def test_a_cordon_outlasts_a_program_that_has_not_tied_it(tmp_path, monkeypatch, is_tied, details, is_healed):
    supervisor = Mock(time=lambda: 0.0, faults=Mock(remove=list, rules=Mock(rules=[])), registry=Mock(sorted=list))
    supervisor.layout.stored_faults = tmp_path / "faults.json"
    session, healed = AsyncMock(), AsyncMock()
    session.__aenter__.return_value = session
    monkeypatch.setattr(healer.RunningCluster, "at", lambda *_, **__: session)
    monkeypatch.setattr(healer, "heal_row", healed)

    async def play():
        tasks = []
        held = SupervisedFaults(supervisor, lambda work: tasks.append(asyncio.create_task(work)))
        session.world.status.side_effect = held.status
        held.heal_stored = lambda: healer._heal_orphans(tmp_path)
        other, owner = Owner(Client()), Owner(Client(), is_tied)
        await held.keep(Sender(other, "other", "cordon"), CORDON)
        held.leave(other.client)
        id = await held.keep(Sender(owner, "own", "cordon"), CORDON | details)
        owner.client.owner = owner
        held.leave(owner.client)
        await asyncio.sleep(0.001)
        await asyncio.gather(*tasks)
        assert {call.args[1]["id"] for call in healed.await_args_list} == ({id} if is_healed else set())

    asyncio.run(play())
