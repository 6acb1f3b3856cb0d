"""What a program does when the supervisor asks it to undo a fault, and that fails."""

import asyncio
from types import SimpleNamespace

import pytest

from capstan.nemesis.actions.action import ActionResult
from capstan.nemesis.live.custody import SharedCustody
from tests.capstan.execution.scenarios import step


class Supervisor:
    """Asks for the undo once, and ends the connection at the second `attend`."""

    def __init__(self):
        self.is_open, self.errors, self.late_calls = True, [], []

    def is_connected(self):
        return self.is_open

    async def call(self, op, **fields):
        if not self.is_open:
            self.late_calls.append(op)
        if op == "attend" and fields["error"]:
            self.errors.append(fields["error"])
            raise ConnectionError
        answers = {"ping": {}, "keep": "h1", "status": {"rules": [], "held": [{"id": "h1", "parts": []}]}}
        return answers.get(op)

    def time(self):
        return 0.0


def ask_for_undo(supervisor, undo):
    async def act():
        return ActionResult("pause", undo=undo)

    async def body():
        await SharedCustody(supervisor).carry_out(SimpleNamespace(step=step("pause")), act)
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})

    asyncio.run(body())


@pytest.mark.parametrize(
    ("problem", "reason"), [(TimeoutError(), "the cluster does not answer"), (OSError("disk full"), "disk full")]
)
def test_the_supervisor_gets_the_reason(problem, reason):
    async def undo():
        raise problem

    supervisor = Supervisor()
    ask_for_undo(supervisor, undo)
    assert supervisor.errors == [f"pause could not be undone: {reason}"]


def test_no_new_connection_is_opened_after_the_program_has_closed_its_cluster():
    supervisor = Supervisor()

    async def undo():
        supervisor.is_open = False
        raise ConnectionError

    ask_for_undo(supervisor, undo)
    assert supervisor.late_calls == []
