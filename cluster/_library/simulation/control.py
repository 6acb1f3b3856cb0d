"""The user's control of a simulated cluster's time. The command `time`, the live page and Python come through here."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from cluster._base.errors import UsageError
from cluster._base.name_ranges import listed
from cluster._base.printable import printable
from cluster._base.units import parse_duration
from cluster._library.connection.session import Session, suggest
from cluster._library.messages.gym_rules import refuse_in_round
from cluster._library.simulation.actions import Action, actions_in, first_spec, store_leader_at
from cluster._library.simulation.client.world import SimulatedWorld
from cluster._library.simulation.files import seconds_text
from cluster._library.simulation.server.steps import DECISIONS, MESSAGE, SECONDS
from cluster._world.journal import DELIVER, Record
from cluster._world.journal_text import describe
from cluster._world.message_filter import MessageFilter

if TYPE_CHECKING:
    from cluster._library.simulation.outcomes import Comparison, Outcome

SLOWEST, FASTEST = 0.001, "max"
STEP_LIMIT = 600.0
"""Simulated seconds after which a step gives up."""
Duration = float | str


@dataclass(frozen=True, slots=True)
class TimeState:
    """The time of a simulated cluster, in seconds since its start. `speed` is infinite for as fast as it goes, and
    holds while the cluster is not stopped. Two runs with the same `digest` have done exactly the same.

    `events` are what a step has reached or going back has undone, and `problem` is what the user should know."""

    time: float
    is_stopped: bool
    speed: float
    seed: int
    digest: str
    events: tuple[str, ...] = ()
    problem: str = ""

    def __str__(self) -> str:
        if self.is_stopped:
            return f"stopped at {seconds_text(self.time)}"
        pace = {1: "in real time", math.inf: "as fast as it goes"}.get(self.speed, f"at {self.speed:g} times real time")
        return f"running {pace}, now at {seconds_text(self.time)}"


def state_of(data: Mapping[str, Any], events: Sequence[str] = ()) -> TimeState:
    """Reads the answer to the operation `time`."""
    problem = f"the simulation cannot go on: {data['failure']}" if data["failure"] else ""
    if data["differs_since"] is not None and not problem:
        problem = (
            f"the repetition differs from the original since {seconds_text(data['differs_since'])} at the latest; "
            "code of yours may have changed, or use a clock or random numbers that are not its host's"
        )
    return TimeState(data["now"], data["stopped"], data["speed"], data["seed"], data["digest"], tuple(events), problem)


def read_speed(speed: Duration, place: str) -> float:
    try:
        value = math.inf if speed == FASTEST else float(str(speed).removesuffix("x"))
    except ValueError:
        value = math.nan
    if not value >= SLOWEST:
        remedy = f"a factor from {SLOWEST:g} on, such as 0.1 or 60, or {FASTEST}"
        raise UsageError(f"{speed!r:.40} is no speed", place=place, remedy=remedy)
    return value


def _event_text(record: Record) -> str:
    what = f"gets {record[5]} from {record[6]}" if record[4] == DELIVER else describe(record[4], record[5])
    return printable(f"{record[0]:.6f} s  {record[2]} {what}")


class TimeControl:
    """Raises UsageError for a cluster of processes. After `back` and `redo`, its session is no longer connected."""

    def __init__(self, session: Session) -> None:
        if not isinstance(session.world, SimulatedWorld):
            remedy = "start a simulated one with `up --world sim`, after `down --wipe` or with another --cluster"
            raise UsageError("real processes keep real time", place=session.name, remedy=remedy, status=1)
        self._session = session
        self._world = session.world
        self._where = session.folder

    async def facts(self) -> Mapping[str, Any]:
        """Returns the answer to the operation `time`."""
        answer: Mapping[str, Any] = await self._world.call("time", flush=True)
        return answer

    async def state(self) -> TimeState:
        return state_of(await self.facts())

    async def stop(self) -> TimeState:
        return state_of(await self._world.call("stop"))

    async def run(self, speed: Duration | None = None) -> TimeState:
        """Lets the time run at `speed`, or else at the speed that it had."""
        return state_of(await self._world.call("run", speed=None if speed is None else read_speed(speed, "speed")))

    async def step(self, to: Duration = MESSAGE, kinds: Sequence[str] = (), hosts: Sequence[str] = ()) -> TimeState:
        """Stops the cluster, and moves it to the next message or decision, or by a duration."""
        is_sought = to in (MESSAGE, DECISIONS)
        seconds = STEP_LIMIT if is_sought else _step_seconds(to)
        if (kinds and to != MESSAGE) or (hosts and not is_sought):
            remedy = "a kind goes with `message`, and a host with `message` or `decision`"
            raise UsageError(f"a step of {to} cannot choose that", place="step", remedy=remedy)
        known = await self._world.host_statuses()
        for pattern in hosts:
            if not any(map(MessageFilter([pattern]).has_host, known)):
                raise UsageError(f"there is no host {pattern!r}", place="step", remedy=f"one of {listed(list(known))}")
        began = (await self.stop()).time
        fields = {"to": to if is_sought else SECONDS, "seconds": seconds, "kinds": list(kinds), "hosts": list(hosts)}
        found = await self._world.call("step", **fields)
        state = state_of(await self.facts(), [*map(_event_text, found)])
        if is_sought and not found and state.time >= began + seconds:
            remedy = f"{suggest(self._where, f'time back {seconds:g}s')} returns to where the step began"
            raise UsageError(f"no such {to} has come within {seconds:g} s", place="step", remedy=remedy, status=1)
        return state

    # ── going back ───────────────────────────────────────────────────────────────────────────────────────────

    async def actions(self) -> list[Action]:
        refuse_in_round(self._world.layout, "the cluster's inputs")
        await self.facts()
        return actions_in(self._where)

    async def back(self, by: Duration | None = None, to: Duration | None = None) -> TimeState:
        """Returns to an earlier time, or else to the moment before the latest action. The cluster is then stopped."""
        from cluster._library.simulation.outcomes import first_lines

        refuse_in_round(self._world.layout, "earlier times")
        time = await self._earlier_time(by, to)
        await self.stop()
        left = await self._outcome(time)
        state = await self._repeat(left, "back", to=time)
        return replace(state, events=tuple(f"undone: {text.strip()}" for text in first_lines(left.actions)))

    async def _earlier_time(self, by: Duration | None, to: Duration | None) -> float:
        now = (await self.state()).time
        if by is not None and to is not None:
            raise UsageError("both a duration and a time are given", place="back", remedy="leave one of them out")
        if by is None and to is None:
            if not (actions := await self.actions()):
                raise UsageError("no fault or write is there to undo", place="back", remedy="say how far, such as 10s")
            return actions[-1].began
        time = parse_duration(to, place="time") if to is not None else now - parse_duration(by or 0, place="back")
        if not -0.001 < time <= now:
            text = f"the cluster's time goes from 0 to {seconds_text(now)}, and has no {time:.3f} s"
            raise UsageError(text, place="back", remedy="choose a time between those, or step forward")
        return max(0.0, time)

    async def redo(self) -> TimeState:
        """Repeats the inputs that `back` has left behind, which makes the present outcome the other one."""
        refuse_in_round(self._world.layout, "earlier times")
        since = await self._parting_time()
        await self.stop()
        return await self._repeat(await self._outcome(since), "redo")

    async def _parting_time(self) -> float:
        if (other := (await self.facts())["other"]) is None:
            remedy = f"{suggest(self._where, 'time back')} leaves the present one behind"
            raise UsageError("there is no other outcome", remedy=remedy, status=1)
        return float(other["since"])

    async def _outcome(self, since: float) -> Outcome:
        from cluster._library.simulation.outcomes import outcome_of  # a slow import that a step does without

        return outcome_of(self._where, await self._world.status(), since)

    async def _repeat(self, left: Outcome, op: str, **fields: Any) -> TimeState:
        from cluster._library.simulation.outcomes import keep

        try:
            await self._world.call(op, **fields)
        except UsageError:  # it answers only to refuse
            if not self._world.link.is_lost:
                raise
        keep(self._where, left)
        world = await SimulatedWorld.connect(self._where)
        try:
            return state_of(await world.call("time"))
        finally:
            await world.close()

    async def heal_repeated(self, text: str, ids: Sequence[str]) -> None:
        """Heals a fault from before going back, if it is in force. Its IDs may be another fault's by now."""
        from cluster._library.injection.faults import heal_by_id

        if any(each.text == text and [*each.ids] == [*ids] and each.ended is None for each in await self.actions()):
            await heal_by_id(self._session, ids)

    async def compare(self) -> Comparison:
        """Compares the present outcome with the one that was left behind. It stops the cluster."""
        from cluster._library.simulation.outcomes import Comparison, kept

        refuse_in_round(self._world.layout, "earlier times")
        since = await self._parting_time()
        await self.stop()
        return Comparison(since, kept(self._where), await self._outcome(since))

    async def scenario(self, name: str, folder: Path = Path()) -> str:
        """Returns the text of a scenario with the faults and writes so far, for a file in that folder."""
        from cluster._library.simulation.scenario import scenario_text

        actions, state = await self.actions(), await self.state()
        leader = store_leader_at(self._where, actions[0].since) if actions else ""
        return scenario_text(name, first_spec(self._where), state.seed, actions, state.time, leader, folder)


def _step_seconds(duration: Duration) -> float:
    try:
        return parse_duration(duration)
    except UsageError:
        remedy = f"`{MESSAGE}`, `{DECISIONS}`, or a duration such as 500ms"
        raise UsageError(f"a step cannot go to {duration!r:.40}", place="step", remedy=remedy) from None
