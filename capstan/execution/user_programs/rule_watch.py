"""Asks the rules of a scenario's checks `invariant` and `eventually` while its run goes on.

An invariant is asked after each change of a state. The first that is broken ends the run:

1. A host calls `show`, or a fault ends it. In the simulator the rule is asked within that call.
2. The rule says no. The note is kept as the place of the violation, and no rule is asked again.
3. If the simulated cluster is the run's own, its added hosts are halted, so the note is the last thing that they do.
4. The part of the run inside `unless_broken` is cancelled, before any simulated time passes.

On real processes the notes are read from the journals, so the hosts run on for some hundredths of a second.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from contextvars import Context
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from capstan.checkers import clusters, state_rules
from capstan.checkers.options import resolve
from capstan.execution.context import RunContext
from capstan.execution.recording.host_notes import POLL_INTERVAL
from capstan.history.host_states import INVARIANT, RULES
from capstan.scenario.model import CheckSpec, Scenario, showing_kinds
from capstan.scenario.workloads.own_programs import rules_of
from cluster.base import memory_folders
from cluster.base.errors import OwnCodeError, UsageError
from cluster.base.printable import printable
from cluster.config.added_hosts import rule_name
from cluster.journal.records import Record
from cluster.journal.shown_states import FrozenDict, State
from cluster.own_hosts import watchdog
from cluster.own_hosts.rules import Answer, Rule
from cluster.sim import SimWorld

_LONGEST_REASON = 1000
_MOST_LINES = 200
"""A run shows at most this number of the lines that the rules print."""


@dataclass(eq=False, slots=True)
class _Watched:
    """One check, with its `row` of the run's `finals`."""

    check: str
    options: Mapping[str, Any]
    rule: Rule
    row: dict[str, Any] = field(default_factory=dict)
    denial: Answer | None = None
    """The last answer, if that was no."""
    is_being_asked: bool = False

    def ask(self, states: Mapping[str, State]) -> Answer | None:
        """Returns None if it has no host to look at, or if its function has failed."""
        kinds = self.options["hosts"]
        seen = {host: state for host, state in states.items() if state_rules.is_among(host, kinds)} if kinds else states
        if not seen or "problem" in self.row:
            return None
        self.is_being_asked = True
        try:
            answer = self.rule.ask(FrozenDict(seen))
        except OwnCodeError as error:
            self.row["problem"] = printable(str(error))
            return None
        finally:
            self.is_being_asked = False
        self.denial = None if answer.holds else answer
        return answer

    def note_broken(self, **place: Any) -> None:
        assert self.denial is not None
        self.row["broken"] = {"reason": printable(" ".join(self.denial.reason.split())[:_LONGEST_REASON]), **place}


def _load(check: CheckSpec, scenario: Scenario, write: Callable[[str], None], now: Callable[[], float]) -> _Watched:
    options = resolve({**state_rules.CHECKS[check.check].options, "cluster": clusters.OPTION}, check.options, "")
    file, _, function = options["run"].rpartition(":")
    folder = scenario.folder
    path = Path(folder, file).absolute()
    kept = scenario.inputs.program(path)
    if not memory_folders.is_file(path, kept):
        remedy = "give its path from the scenario's folder"
        raise UsageError(f"there is no file {file} in {folder or '.'}", place=check.place, remedy=remedy)
    name = rule_name(options)
    rule = Rule(str(path), function, lambda text: write(f"{name}: {text}"), now, kept)
    return _Watched(check.check, options, rule, {"check": check.check, "name": name})


def check_rules(scenario: Scenario) -> None:
    """Executes the files of the rules without a run. Raises UsageError for a mistake."""
    for check in rules_of(scenario):
        _load(check, scenario, lambda text: None, float)


class RuleWatch:
    """The rules of one run, whose times count from the world's time `began`. Raises UsageError if one is wrong."""

    def __init__(self, context: RunContext, began: float) -> None:
        self._context, self._began, self._log = context, began, context.log
        self._lines = 0
        scenario = context.scenario
        self._rules = [_load(check, scenario, self._print, self._log.now) for check in rules_of(scenario)]
        self._invariants = [each for each in self._rules if each.check == INVARIANT]
        self._awaited: list[_Watched] = []
        """The rules of `eventually` that are being waited for."""
        self.is_broken = False
        """Whether a rule has ended the run."""
        self._limit: asyncio.Timeout | None = None
        self._changes: list[tuple[Record, Mapping[str, State]]] = []
        """The changes that were read from journals and are not judged yet, each with the states after it."""
        self._poller: asyncio.Task[None] | None = None

    @property
    def has_halted(self) -> bool:
        """Whether the run is to end without healing."""
        return self.is_broken and self._can_halt

    @property
    def _can_halt(self) -> bool:
        return isinstance(self._context.world, SimWorld) and not self._context.is_shared

    def finals(self) -> dict[str, Any]:
        rows = {state_rules.question(e.check, e.options): {**e.row, "asked": e.rule.asked} for e in self._rules}
        return {RULES: rows}

    def _print(self, text: str) -> None:
        self._lines += 1
        if self._lines <= _MOST_LINES:
            self._log.report_progress(printable(text[:_LONGEST_REASON]))

    # ── following the states ─────────────────────────────────────────────────────────────────────────────────

    async def start(self) -> None:
        """In a cluster that was up before, the invariants judge the states from the next change on."""
        notes = self._context.host_notes()
        if self._context.is_shared:
            await notes.catch_up()
        if notes.is_polled:
            notes.on_state = lambda record: self._changes.append((record, dict(notes.states.latest)))
            self._poller = asyncio.create_task(self._poll())
            return
        notes.on_state = lambda record: self._judge(record, notes.states.latest)
        for each in self._rules:
            watchdog.watch(each.rule.guard, f"the rule {each.row['name']}")

    async def stop(self) -> None:
        """Judges the changes up to now, and no later ones."""
        poller, self._poller = self._poller, None
        if poller is not None:
            poller.cancel()
            await asyncio.wait((poller,))
            if not poller.cancelled() and (error := poller.exception()):
                self._log.fail_by(error)
            await self._catch_up()
        self._context.host_notes().on_state = lambda record: None

    async def _poll(self) -> None:
        while not self._log.problem:
            await self._catch_up()
            await asyncio.sleep(2 * POLL_INTERVAL)

    async def _catch_up(self) -> None:
        try:
            await self._context.host_notes().catch_up()
        except (UsageError, OSError) as error:
            self._log.fail(f"the hosts' states could not be read: {error}", "the hosts' states could not be read")
        changes, self._changes = self._changes, []

        def judge_all() -> None:
            for record, states in changes:
                self._judge(record, states)

        if changes:
            self._watched(judge_all)

    def _watched(self, work: Callable[[], None]) -> None:
        """Calls a function that asks rules, and ends a rule that blocks. In the simulator they are watched anyway.

        Outside the main thread the function gets a thread of its own, which is left behind if a rule waits for ever."""
        if not self._context.host_notes().is_polled:
            return work()
        try:
            watchdog.load(work, *(each.rule.guard for each in self._rules))
        except OwnCodeError as error:  # a rule that could be interrupted has this as its problem already
            for each in filter(lambda each: each.is_being_asked, self._rules):
                each.row["problem"] = f"{error.place}: this call blocks, and cannot be interrupted"
                self._break(f"the rule {each.row['name']} has blocked at {error.place}")
        if self.is_broken:
            self._cancel()

    def _judge(self, record: Record, states: Mapping[str, State]) -> None:
        if self.is_broken:
            return self._halt()  # a restart that was under way has booted a host
        time, lamport, host, boot = record[:4]
        for each in self._invariants:
            if state_rules.is_among(host, each.options["hosts"]) and (answer := each.ask(states)) and not answer.holds:
                each.note_broken(time=time - self._began, host=host, boot=boot, lamport=lamport)
                self._break(f"the invariant {each.row['name']} was broken")
        if self._awaited:
            self._ask_awaited([e for e in self._awaited if state_rules.is_among(host, e.options["hosts"])], states)

    # ── a broken invariant ───────────────────────────────────────────────────────────────────────────────────

    def _break(self, problem: str) -> None:
        self.is_broken = True
        self._log.fail(problem)
        world = self._context.world
        if isinstance(world, SimWorld):
            self._halt()
            world.loop.call_soon(self._cancel, context=Context())  # a halted host's own callbacks never run

    def _halt(self) -> None:
        world = self._context.world
        if not isinstance(world, SimWorld) or not self._can_halt:
            return
        kinds = showing_kinds(self._context.scenario.shape)
        for name, host in world.network.hosts.items():
            if host.boot is not None and name.rpartition("-")[0] in kinds:
                host.boot.dead, host.boot.parked = True, []

    def _cancel(self) -> None:
        if self._limit is not None and not self._limit.expired():
            self._limit.reschedule(0)

    @asynccontextmanager
    async def unless_broken(self, *, is_healing: bool = False) -> AsyncIterator[None]:
        """Ends its block early if an invariant is broken. A cluster that goes on is never left half healed."""
        if is_healing and not self._can_halt:
            yield
            return
        limit = asyncio.timeout(0 if self.is_broken else None)
        try:
            async with limit as self._limit:
                yield
        except TimeoutError:
            if not limit.expired():
                raise
        finally:
            self._limit = None

    # ── what must hold at last ───────────────────────────────────────────────────────────────────────────────

    async def await_eventually(self) -> None:
        """Returns when each rule of `eventually` has held once, or has had its time."""
        if self.is_broken or len(self._invariants) == len(self._rules):
            return
        notes = self._context.host_notes()
        await self._catch_up()
        self._awaited, began = [each for each in self._rules if each.check != INVARIANT], self._log.now()
        self._watched(partial(self._ask_awaited, list(self._awaited), notes.states.latest))
        if self._awaited:
            self._log.report_progress(f"waiting for {', '.join(each.row['name'] for each in self._awaited)}")
        while self._awaited and not self.is_broken:
            first = min(self._awaited, key=lambda each: each.options["within"])
            left = began + first.options["within"] - self._log.now()
            if left > 1e-9:
                await notes.wait_change(left)
                await self._catch_up()
                continue
            self._awaited.remove(first)
            if first.denial is not None:
                first.note_broken(time=self._log.now())

    def _ask_awaited(self, rules: Sequence[_Watched], states: Mapping[str, State]) -> None:
        for each in rules:
            if (answer := each.ask(states)) and answer.holds:
                each.row["heldAt"] = self._log.now()
            if "heldAt" in each.row or "problem" in each.row:
                self._awaited.remove(each)
