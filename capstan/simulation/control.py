"""The user's control of a simulated cluster's time. The command `time`, the live page and Python come through here."""

import asyncio
import math
import secrets
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from capstan.connection.cluster_folder import hides_faults, suggest
from capstan.connection.running_cluster import RunningCluster
from capstan.messages.gym_rules import refuse_in_round
from capstan.output.notices import notice
from capstan.simulation import input_log, progress
from capstan.simulation.actions import (
    Action,
    actions_in,
    actions_since,
    first_spec,
    log_lines,
    store_leader_at,
)
from capstan.simulation.client.world import SimulatedWorld
from capstan.simulation.commands import Command, Cut, cut_after, cut_before, latest_commands
from capstan.simulation.files import INPUTS, seconds_text
from capstan.simulation.server.steps import DECISIONS, MESSAGE, REACTION, SECONDS, SENDING
from cluster.base.errors import UsageError
from cluster.base.printable import printable
from cluster.base.units import parse_duration
from cluster.bus.message_filter import MessageFilter
from cluster.config.name_ranges import listed
from cluster.journal.records import DELIVER, SEND, Record
from cluster.journal.shown_states import STATE
from cluster.journal.state_words import brief_difference
from cluster.journal.text import describe
from cluster.world.choices import Choice

if TYPE_CHECKING:
    from capstan.simulation.outcomes import Comparison, Outcome

SLOWEST, FASTEST = 0.001, "max"
STEP_LIMIT = 600.0
"""Simulated seconds after which a step gives up."""
_REACTION = 0.003
"""Seconds for which the hosts may react to a choice. A few syncs fit into them."""
Duration = float | str


@dataclass(frozen=True, slots=True)
class TimeState:
    """The time of a simulated cluster, in seconds since its start. `speed` is infinite for as fast as it goes, and
    holds while the cluster is not stopped. Two runs with the same `digest` have done exactly the same.

    `events` are what a step has reached or going back has undone, and `problem` is what the user should know.
    A step or a repetition `is_cut_short` if it has ended before its goal."""

    time: float
    is_stopped: bool
    speed: float
    seed: int
    digest: str
    events: tuple[str, ...] = ()
    problem: str = ""
    is_cut_short: bool = False

    def __str__(self) -> str:
        if self.is_stopped:
            return f"stopped at {seconds_text(self.time)}"
        pace = {1: "in real time", math.inf: "as fast as it goes"}.get(self.speed, f"at {self.speed:g} times real time")
        return f"running {pace}, now at {seconds_text(self.time)}"


def with_events(state: TimeState, *events: str) -> TimeState:
    return replace(state, events=(*events, *state.events))


def state_of(data: Mapping[str, Any], events: Sequence[str] = ()) -> TimeState:
    """Reads the answer to the operation `time`."""
    problem = f"the simulation cannot go on: {data['failure']}" if data["failure"] else ""
    if data["differs_since"] is not None and not problem:
        problem = (
            f"the repetition differs from the original since {seconds_text(data['differs_since'])} at the latest; "
            "code of yours may have changed, or use a clock or random numbers that are not its host's"
        )
    return TimeState(data["now"], data["stopped"], data["speed"], data["seed"], data["digest"], tuple(events), problem)


def _with_problems(state: TimeState, *problems: str) -> TimeState:
    return replace(state, problem="; ".join(filter(None, (*problems, state.problem))))


def _after_repetition(where: Path, data: Mapping[str, Any]) -> TimeState:
    """Reads the answer to the operation `time`, with what it says of the latest repetition."""
    problems = []
    if (goal := data.get("short_of")) is not None:
        problems.append(
            f"the repetition was interrupted at {seconds_text(data['now'])}, before it had reached "
            f"{seconds_text(goal)}; {suggest(where, 'time redo')} goes on to {seconds_text(data['other']['end'])}"
        )
    for file in data.get("rerun", ()):
        problems.append(f"{file} has changed, and the repetition has run its new code in the past too")
    for file in data.get("stale", ()):
        problems.append(f"{file} has changed, but the cluster goes on with the code that it had loaded")
    return _with_problems(replace(state_of(data), is_cut_short=goal is not None), *problems)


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
    if record[4] in (DELIVER, SEND):
        what = f"gets {record[5]} from {record[6]}" if record[4] == DELIVER else f"sends {record[5]} to {record[6]}"
    elif record[4] == STATE:
        what = brief_difference(record[5])
    else:
        what = describe(record[4], record[5])
    return printable(f"{record[0]:.6f} s  {record[2]} {what}")


def _said_since(before: Mapping[str, Any], after: Mapping[str, Any]) -> list[str]:
    """Returns a line for each sentence of a played scenario that has come between two answers to `choices`."""
    earlier, play = before["play"], after["play"]
    lines = [f"{each['time']:.6f} s  {each['text']}" for each in play["said"][len(earlier["said"]) :]]
    if play["problem"] != earlier["problem"]:
        lines.append(f"the scenario has ended: {play['problem']}")
    return list(map(printable, lines))


def _ends_since(began: float, hosts: Mapping[str, Any]) -> list[str]:
    """Returns a line for each host that an exception has ended since then."""
    ended = [host for host in hosts.values() if host["state"] == "exited" and host["since"] >= began]
    return [printable(f"{host['since']:.6f} s  {host['name']} ended by itself: {host['reason']}") for host in ended]


class TimeControl:
    """Raises UsageError for a cluster of processes. After `back` and `redo`, its connection is closed."""

    def __init__(self, running: RunningCluster) -> None:
        if not isinstance(running.world, SimulatedWorld):
            remedy = "start a simulated one with `up --world sim`, after `down --wipe` or with another --cluster"
            raise UsageError("real processes keep real time", place=running.name, remedy=remedy, status=1)
        self._running = running
        self._world = running.world
        self._where = running.folder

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

    async def step(
        self,
        to: Duration = MESSAGE,
        kinds: Sequence[str] = (),
        hosts: Sequence[str] = (),
        *,
        within: float = STEP_LIMIT,
    ) -> TimeState:
        """Stops the cluster, and moves it to the next message or decision, or by a duration.

        If none comes `within` so many seconds, it goes back to where it began, and raises UsageError."""
        is_sought = to in (MESSAGE, DECISIONS, SENDING)
        seconds = within if is_sought else _step_seconds(to)
        if (kinds and to != MESSAGE) or (hosts and not is_sought):
            remedy = "a kind goes with `message`, and a host with `message` or `decision`"
            raise UsageError(f"a step of {to} cannot choose that", place="step", remedy=remedy)
        known = await self._world.host_statuses()
        for pattern in hosts:
            if not any(map(MessageFilter([pattern]).has_host, known)):
                raise UsageError(f"there is no host {pattern!r}", place="step", remedy=f"one of {listed(list(known))}")
        began = (await self.stop()).time
        before = await self._world.call("choices")
        if to == MESSAGE:
            self._refuse_if_all_are_held(before)
        fields = {"to": to if is_sought else SECONDS, "seconds": seconds, "kinds": list(kinds), "hosts": list(hosts)}
        found = await self._world.call("step", **fields)
        shown = self._without_secrets(found) if found and to == DECISIONS else found or ()
        ends = _ends_since(began, await self._world.call("hosts"))
        said = _said_since(before, await self._world.call("choices")) if before["play"] else []
        state = state_of(await self.facts(), [*ends, *map(_event_text, shown), *said])
        if said:
            return state
        if found is None:
            return _with_problems(replace(state, is_cut_short=True), "another command has ended this step early")
        if not found and state.time < began + seconds:  # the simulation has failed, which the problem says
            return replace(state, is_cut_short=True)
        if is_sought and not found:
            raise await self._return_to(began, "; ".join((f"no such {to} comes within {seconds:g} s", *ends[:1])))
        return state

    def _refuse_if_all_are_held(self, prospect: Mapping[str, Any]) -> None:
        holds_all = any(Choice.from_row(each["choice"]).holds_all for each in prospect["inForce"])
        if holds_all and all(each["arrives"] is None for each in prospect["messages"]):
            remedy = f"{suggest(self._where, 'time choose deliver: messages')} delivers those that wait"
            raise UsageError("no message can arrive, since all are held back", place="step", remedy=remedy, status=1)

    async def _return_to(self, time: float, why: str) -> UsageError:
        """Takes back a step that has found nothing, and returns its error. A round of the gym cannot go back."""
        if hides_faults(self._where):
            return UsageError(why, place="step", status=1)
        cut = cut_after(input_log.read(self._where / INPUTS), time)
        await self._repeat("back", to=cut.time, position=cut.position, undoes=False)
        return UsageError(f"{why}, so the time stays at {seconds_text(time)}", status=1)

    async def let_react(self) -> TimeState:
        """Lets the hosts of a stopped cluster finish what they have just begun, until a message would arrive."""
        if (await self.state()).is_stopped:
            await self._world.call("step", to=REACTION, seconds=_REACTION, kinds=[], hosts=[])
        return await self.state()

    def _without_secrets(self, decisions: Sequence[Record]) -> list[Record]:
        from capstan.why.gathering.stored_secrets import secrets_in_folder  # other steps do without this import

        known = secrets_in_folder(self._where)
        known.add_decisions(decisions)
        return list(map(known.in_record, decisions))

    # ── going back ───────────────────────────────────────────────────────────────────────────────────────────

    @asynccontextmanager
    async def _reading_files(self) -> AsyncIterator[None]:
        """Raises UsageError if another command has gone back, which replaces the files that the block reads."""
        if (await self.facts()).get("has_unwritten_inputs"):
            text = "the latest inputs cannot be written to the cluster's log"
            raise UsageError(text, place=str(self._where / INPUTS), remedy="free some space on its disk", status=1)
        try:
            yield
        finally:
            await self._world.call("ping")

    async def actions(self) -> list[Action]:
        refuse_in_round(self._world.layout, "the cluster's inputs")
        async with self._reading_files():
            return actions_in(self._where)

    async def back(self, by: Duration | None = None, to: Duration | None = None) -> TimeState:
        """Returns to an earlier time, or else to the moment before the latest command. The cluster is then stopped.

        `by` is a duration, or one step to a message or a decision."""
        from capstan.simulation.outcomes import first_lines

        refuse_in_round(self._world.layout, "earlier times")
        time = await self._earlier_time(by, to)
        async with self._reading_files():
            cut, commands = self._cut(time, keeps_instant=by is not None)
        await self.stop()
        actions = await self.actions()
        left = await self._outcome(cut.time, ())
        state, reached = await self._repeat("back", to=cut.time, position=cut.position, undoes=bool(commands))
        over = {each.position for each in self._actions_left() if each.ended is not None}
        lines = log_lines(actions_since(actions, reached or cut, over))
        if commands and not lines:
            lines = [f"{seconds_text(cut.time)}  {commands[0].operation}, which `time log` does not list"]
        state = replace(state, events=tuple(f"undone: {text.strip()}" for text in first_lines(lines)))
        if len(commands) > 1:
            state = _with_problems(state, f"{len(commands)} commands have run at the same time, so all are undone")
        return self._keep(replace(left, actions=lines), state)

    def _actions_left(self) -> list[Action]:
        with suppress(OSError):  # the next command is going back already
            return actions_in(self._where)
        return []

    async def _earlier_time(self, by: Duration | None, to: Duration | None) -> float | None:
        if by is not None and to is not None:
            raise UsageError("both a duration and a time are given", place="back", remedy="leave one of them out")
        if by is None and to is None:
            return None
        if by in (MESSAGE, DECISIONS):
            await self.stop()
            if (before := await self._world.call("time-before", to=by)) is None:
                raise UsageError(f"no earlier {by} is known, so the time stays", status=1)
            return float(before)
        now = (await self.state()).time
        time = parse_duration(to, place="time") if to is not None else now - parse_duration(by or 0, place="back")
        if not -0.001 < time <= now:
            text = f"the cluster's time goes from 0 to {seconds_text(now)}, and has no {time:.3f} s"
            raise UsageError(text, place="back", remedy="choose a time between those, or step forward")
        return max(0.0, time)

    def _cut(self, time: float | None, *, keeps_instant: bool) -> tuple[Cut, list[Command]]:
        """Returns the moment to go back to. Without a time that is an undo, whose commands are returned too."""
        inputs = input_log.read(self._where / INPUTS)
        if time is not None:
            return (cut_after if keeps_instant else cut_before)(inputs, time), []
        if not (commands := latest_commands(inputs)):
            raise UsageError("no fault or write is there to undo", place="back", remedy="say how far, such as 10s")
        return commands[0].before, commands

    async def redo(self) -> TimeState:
        """Repeats the inputs that `back` has left behind, which makes the present outcome the other one."""
        refuse_in_round(self._world.layout, "earlier times")
        left = await self._present_outcome(await self._parting())
        state, reached = await self._repeat("redo")
        return self._keep(left, state) if reached is None else state

    async def _parting(self) -> Cut:
        if (other := (await self.facts())["other"]) is None:
            remedy = f"{suggest(self._where, 'time back')} leaves the present one behind"
            raise UsageError("there is no other outcome", remedy=remedy, status=1)
        if "position" in other:
            return Cut(other["position"], other["since"])
        return cut_before(input_log.read(self._where / INPUTS), other["since"])

    async def _present_outcome(self, parting: Cut) -> Outcome:
        await self.stop()
        return await self._outcome(parting.time, actions_since(await self.actions(), parting))

    async def _outcome(self, since: float, actions: Sequence[Action]) -> Outcome:
        from capstan.simulation.outcomes import outcome_of  # a slow import that a step does without

        async with self._reading_files():
            shown = (await self._world.call("choices", states=True))["states"]
            return outcome_of(self._where, await self._world.status(), since, actions, shown)

    async def _repeat(self, op: str, **fields: Any) -> tuple[TimeState, Cut | None]:
        """Returns the state after the repetition, and where it has ended if it was interrupted.

        Cancelling it, as Ctrl-C does, interrupts the repetition."""
        token = secrets.token_hex(8)
        try:
            await self._order(op, token=token, **fields)
            facts = await self._facts_after_repetition()
        except asyncio.CancelledError:
            if progress.repetition_in(self._where) is None:
                raise
            progress.interrupt(self._where)
            state = _after_repetition(self._where, await self._facts_after_repetition())
            notice(f"note: {state.problem}" if state.is_cut_short else "note: the repetition was already over")
            raise
        if token not in facts.get("carried_out", [token]):
            remedy = f"{suggest(self._where, 'time log')} shows what is left"
            raise UsageError("another command has set the time back first", place=op, remedy=remedy, status=1)
        state = _after_repetition(self._where, facts)
        return state, Cut(facts["other"]["position"], state.time) if state.is_cut_short else None

    async def _order(self, op: str, **fields: Any) -> None:
        try:
            await self._world.call(op, **fields)
        except UsageError:  # it answers only to refuse
            if not self._world.link.is_lost:
                raise

    async def _facts_after_repetition(self) -> Mapping[str, Any]:
        while True:
            try:
                world = await SimulatedWorld.connect(self._where)
                try:
                    facts: Mapping[str, Any] = await world.call("time")
                    return facts
                finally:
                    await world.close()
            except UsageError:
                if progress.repetition_in(self._where) is None or not self._world.layout.is_up():
                    raise

    def _keep(self, left: Outcome, state: TimeState) -> TimeState:
        """The cluster has gone back by now, so a failure here is only a warning."""
        from capstan.simulation.outcomes import keep

        try:
            keep(self._where, left)
        except OSError as error:
            return _with_problems(state, f"`time compare` will lack the outcome that was left: {error.strerror}")
        return state

    async def heal_repeated(self, text: str, ids: Sequence[str]) -> None:
        """Heals a fault from before going back, if it is in force. Its IDs may be another fault's by now."""
        from capstan.nemesis.live.faults import heal_by_id

        if any(each.text == text and [*each.ids] == [*ids] and each.ended is None for each in await self.actions()):
            await heal_by_id(self._running, ids)

    async def compare(self) -> Comparison:
        """Compares the present outcome with the one that was left behind. It stops the cluster."""
        from capstan.simulation.outcomes import Comparison, kept

        refuse_in_round(self._world.layout, "earlier times")
        parting = await self._parting()
        other = None
        with suppress(OSError):
            other = kept(self._where)
        if other is None or other.digest != (await self.facts())["other"]["digest"]:
            remedy = f"{suggest(self._where, 'time redo')} twice returns here, and keeps it"
            raise UsageError("the summary of the other outcome was not kept", remedy=remedy, status=1)
        return Comparison(parting.time, other, await self._present_outcome(parting))

    async def scenario(self, name: str, folder: Path = Path()) -> str:
        """Returns the text of a scenario with the faults, writes and choices so far, for a file in that folder."""
        from capstan.simulation.saved_choices import Chosen, as_actions
        from capstan.simulation.scenario import played_text, scenario_text

        actions, state = [each for each in await self.actions() if not each.is_choice], await self.state()
        prospect = await self._world.call("choices", made=True)
        made = [Chosen(Choice.from_row(row), since, until) for row, since, until in prospect["made"]]
        choices = [each.choice for each in made]
        async with self._reading_files():
            if prospect["play"] is not None:
                _, begun = next(input_log.with_operation(self._where / INPUTS, input_log.PLAY))
                return played_text(name, begun.message, prospect["play"], choices, actions, state.time, folder)
            times = [each.since for each in actions] + [each.since for each in made]
            leader = store_leader_at(self._where, min(times)) if times else ""
            spec = first_spec(self._where)
        if not spec.only:
            actions = sorted([*actions, *as_actions(made, list(prospect["hosts"]))], key=lambda each: each.since)
        return scenario_text(name, spec, state.seed, actions, state.time, leader, folder, choices if spec.only else ())


def _step_seconds(duration: Duration) -> float:
    try:
        return parse_duration(duration)
    except UsageError:
        remedy = f"`{MESSAGE}`, `{DECISIONS}`, or a duration such as 500ms"
        raise UsageError(f"a step cannot go to {duration!r:.40}", place="step", remedy=remedy) from None
