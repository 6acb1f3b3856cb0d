"""A fault that is interrupted while it is being put in force does not stay."""

import asyncio
from types import SimpleNamespace

import pytest

from capstan.nemesis import injector
from capstan.nemesis.actions.action import ActionContext, ActionResult
from capstan.nemesis.timeline import Timeline
from tests.capstan.execution.scenarios import step


class Supervisor:
    """Puts a fault in force at once, and answers when the test lets it."""

    def __init__(self):
        self.in_force, self.asked, self.answers = False, asyncio.Event(), asyncio.Event()

    async def pause(self, action):
        self.in_force = True
        self.asked.set()
        await self.answers.wait()
        return ActionResult("pause", undo=self.resume)

    async def resume(self):
        self.in_force = False


UNNAMED = SimpleNamespace(carry_out=lambda action, act: act())


def interrupted(monkeypatch, *, answers):
    async def body():
        supervisor = Supervisor()
        monkeypatch.setitem(injector.ACTION_FUNCTIONS, "pause", supervisor.pause)
        context = SimpleNamespace(environment=SimpleNamespace(name="proc"), world=SimpleNamespace(time=lambda: 0.0))
        monkeypatch.setattr(injector, "with_containers", lambda action, on_hosts: on_hosts(action))
        context.spec, context.hub = SimpleNamespace(runtime="simulated"), SimpleNamespace(custody=UNNAMED)
        task = asyncio.create_task(injector.act(ActionContext(context, None, None, step("pause"), None)))
        task.add_done_callback(lambda _: supervisor.asked.set())  # or an error in it would leave the test waiting
        await supervisor.asked.wait()
        task.cancel()
        if answers:
            asyncio.get_running_loop().call_soon(supervisor.answers.set)
        with pytest.raises(asyncio.CancelledError):
            await task
        return supervisor.in_force, len(asyncio.all_tasks())

    return asyncio.run(body())


def test_it_is_undone_when_the_answer_has_come(monkeypatch):
    assert interrupted(monkeypatch, answers=True) == (False, 1)


def test_an_answer_that_never_comes_does_not_hold_up_the_end(monkeypatch):
    monkeypatch.setattr(injector, "_GRACE", 0.01)
    assert interrupted(monkeypatch, answers=False) == (True, 1)


def test_parallel_entries_all_end_before_the_timeline_does():
    ended = []

    async def entry(steps, path):
        try:
            await asyncio.Event().wait()
        finally:
            for _ in range(steps[0].turns):
                await asyncio.sleep(0)
            ended.append(steps[0].turns)

    async def body():
        steps = [SimpleNamespace(at=None, turns=turns) for turns in (0, 20)]
        task = asyncio.create_task(Timeline._run_parallel(SimpleNamespace(_run_sequence=entry), steps, ""))
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        task.cancel()
        await asyncio.wait([task])
        return task.cancelled(), list(ended)

    assert asyncio.run(body()) == (True, [0, 20])
