"""Gives the bodies of a finished run's messages: those that it has kept, or else those of its replay."""

import asyncio
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from pathlib import Path

from capstan.execution.recording import known_secrets, run_directory
from capstan.history.bodies import MOST_KEPT, Body, is_own_message
from capstan.history.run import Run
from capstan.history.secrets.values import Secrets
from capstan.messages.body_text import body_text, own_body_text
from capstan.messages.replay import replayed_bodies
from capstan.runs.repetition import scenario_to_repeat
from capstan.scenario.model import Scenario
from cluster.base.errors import UsageError
from cluster.bus.message_filter import MessageFilter

_NOT_KEPT = (
    f"(body left out: it is from before the chosen time, or the run has kept only the latest {MOST_KEPT >> 20} MiB)"
)
_NOT_REPLAYED = "(body left out: it is from before the chosen time, or the chosen messages are too many)"
_ALL = MessageFilter()


class RunBodies:
    """Gives out bodies only as masked texts. `if_absent` is shown in the place of one that it lacks."""

    def __init__(self, run: Run, bodies: Iterable[Body], secrets: Secrets, if_absent: str) -> None:
        self._bodies = {(sent[2], sent[7]): (sent, packed) for sent, packed in bodies}
        self._added, self._secrets, self._if_absent = run.meta.added, secrets, if_absent

    def text_of(self, sender: str, id: int) -> str | None:
        if (sender, id) not in self._bodies:
            return None
        sent, packed = self._bodies[sender, id]
        if is_own_message(sender, sent[6], self._added):
            return own_body_text(packed, self._secrets)
        return body_text(sent[5], packed, self._secrets, is_of_run=True)

    def body_of(self, sender: str, id: int) -> str:
        return self.text_of(sender, id) or self._if_absent


def bodies_of(
    run: Run, place: Path | None, wanted: MessageFilter = _ALL, since: float = 0.0, scenario: Scenario | None = None
) -> RunBodies:
    """Raises UsageError, with a way to get them, if the run has no bodies and cannot be repeated.

    `place` is the run's folder. A run without one needs the `scenario` that it has played."""
    kept = run.bodies
    if kept is None and place is not None:
        kept = run_directory.load_bodies(place)
    if kept is not None:
        if since > 0:  # a page has room for only so many
            kept = [body for body in kept if body[0][0] >= since]
        return RunBodies(run, kept, run.secrets if isinstance(run.secrets, Secrets) else Secrets(), _NOT_KEPT)
    _refuse_without_replay(run, str(place or ""))
    if place is not None:
        scenario = scenario_to_repeat(place, run)
    assert scenario is not None
    scenario = replace(scenario, checks=tuple(each for each in scenario.checks if each.check != "own"))
    replay = partial(replayed_bodies, scenario, run, wanted, since, str(place or ""))
    return RunBodies(run, _outside_of_loop(replay), known_secrets.of_scenario(scenario), _NOT_REPLAYED)


def _outside_of_loop(replay: Callable[[], list[Body]]) -> list[Body]:
    """A notebook's thread runs a loop already. Any other keeps the replay, so that Ctrl-C reaches it."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        pass
    else:
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(replay).result()
    return replay()


def _refuse_without_replay(run: Run, place: str) -> None:
    if run.meta.world != "sim":
        remedy = "run the scenario with --world sim, or follow a cluster with `logs --journal --follow`"
        raise UsageError("a run with real processes has no bodies", place=place, remedy=remedy)
    if not run.meta.digest:
        text = "this run was killed or took place in a running cluster, so it has no bodies"
        raise UsageError(text, place=place, remedy="run the scenario again, without --cluster")
    if run.meta.added:
        text = f"this run had hosts of its own, and its folder has no {run_directory.BODIES}"
        remedy = f"if you trust their code, a new run keeps its bodies: {run.meta.replay or 'use the same seed'}"
        raise UsageError(text, place=place, remedy=remedy)
