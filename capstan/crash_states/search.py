"""Tries the states of one record, and turns those that do harm into findings, one for each cause.

A false finding costs a stranger's time. So a harm counts only if it comes back, and if the pod recovers from an
undamaged state between the two tries.
"""

import asyncio
import itertools
import re
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from random import Random
from typing import NamedTuple

from capstan.crash_states.choices import only_synced
from capstan.crash_states.digests import Digests
from capstan.crash_states.disk import Disk
from capstan.crash_states.evidence import Cut, cause_of, cut_of
from capstan.crash_states.folder import StateFolder
from capstan.crash_states.judge import History
from capstan.crash_states.plan import Pair, Plan, pair_of, pairs_at_fault
from capstan.crash_states.recovery import Attempt, Harm, Place
from capstan.crash_states.shrink import shrink
from capstan.crash_states.state import (
    Moment,
    State,
    carried_on,
    damages_of,
    earliest_moment,
    fits_ext4,
    latest_moment,
    tears_a_page,
)
from capstan.crash_states.trial import Trials, Unjudged, may_have_written
from capstan.history.crash_states import AFTER_READS, CrashFinding, Ending, Sweep
from capstan.history.record import Operation
from cluster.proc.remove_tree import remove_tree
from cluster.proc.volumes.record import Record

MOST_FINDINGS, MOST_FAILURES = 5, 30
"""A sweep ends after so many causes, or so many states that fail."""
_MOST_SHRINKING = 40
"""The recoveries that the shrinking of one state may take."""
_MOST_FIRST_CUTS, _AFTER_ONE_FIRST_CUT = 4, 10
"""So many smaller first cuts are tried before a second one that does harm, each with so many second cuts."""
_LEAST_PATIENCE, _PATIENCE_FACTOR = 2.0, 8
"""A first try gets so many seconds, or so many times what an undamaged state has taken."""
_IN_RECOVERY_SHARE, _IN_ONE_RECOVERY = 0.25, 40
"""The share of states that are cuts of recoveries, and the most of them in one recovery."""
_SHORT_RECOVERY, _AT_ONE_CALL = 10, 2
"""A recovery with more calls than the first number gets only so many states with losses after each."""
_MOST_UNDAMAGED = 6
"""So many states without losses are tried for one on which the pod takes a write."""
_EXCEPTION = re.compile(r"[\w.]+(Error|Exception)(?=:)")


@dataclass(frozen=True, slots=True)
class Limits:
    """The most `states` and `seconds` of a sweep, and the seconds `within` which a pod has to recover."""

    states: int
    seconds: float
    within: float
    only_ext4: bool = False


class Case(NamedTuple):
    """A state of a disk, and the time of the history at which the power fails.

    If the disk is that of a recovery, `first` is the cut before it."""

    disk: Disk
    state: State
    time: float
    first: Case | None = None

    @property
    def in_order(self) -> tuple[Case, ...]:
        return (self,) if self.first is None else (self.first, self)

    @property
    def fits_ext4(self) -> bool:
        return all(fits_ext4(each.disk, each.state) for each in self.in_order)

    @property
    def last_pair(self) -> Pair:
        return pair_of(self.disk.recent[-1].call)


class Found(NamedTuple):
    """A shrunk case, with what its last recovery has shown."""

    finding: CrashFinding
    case: Case
    cuts: tuple[Cut, ...]
    history: Sequence[Operation]
    attempt: Attempt


@dataclass(slots=True)
class _Cause:
    """States with this `symptom` are taken to have this cause if they damage all its `pairs`, or without any if they
    end after the same pair."""

    symptom: tuple[str, str, bool]
    pairs: frozenset[Pair]
    last: Pair = field(compare=False)
    finding: CrashFinding = field(compare=False)


class Search:
    """Fills a `sweep`. `offset` leads from the record's clock to the history's. `publish` writes a finding's bundle."""

    def __init__(self, sweep: Sweep, trials: Trials, history: History, limits: Limits, scratch: Path) -> None:
        self.offset = 0.0
        self.publish: Callable[[Found], None] = lambda found: None
        self.on_progress: Callable[[], None] = lambda: None
        self._sweep, self._trials, self._history, self._limits = sweep, trials, history, limits
        self._scratch, self._numbers = scratch, itertools.count()
        self._folder = StateFolder(self._new_place())
        self._digests = Digests(scratch)
        self._rng = Random(0)
        self._seen: dict[int, int] = {}
        """Maps the digest of each state to the most operations that had ended when it was tried."""
        self._latest = 0
        """The digest of the state that has its turn."""
        self._in_recovery: set[int] = set()
        self._written: set[int] = set()
        self._why_no_writes = ""
        """Once a write has failed through no fault of a state, the search goes on with reads alone."""
        self._left_out: dict[int, str] = {}
        self._undecided: dict[int, str] = {}
        """These two have the doubt about each state that gave a check too little, or on which one gave up."""
        self._causes: list[_Cause] = []
        self._cut_recoveries: set[tuple[Pair, bool]] = set()
        self._patience = limits.within
        self._undamaged: Case | None = None
        self._deadline = asyncio.get_running_loop().time() + limits.seconds

    def _new_place(self) -> Path:
        return self._scratch / str(next(self._numbers))

    async def run(self, record: Record, plan: Plan, rng: Random) -> None:
        """Raises Unjudged, OSError and StatusError."""
        self._rng = rng
        await self._measure(record, plan.calls)
        await self._measure_writes(record, plan)
        await self._try_acknowledged(record, plan)
        await self._try_all(plan)
        if self._sweep.findings:
            return
        if self._why_no_writes:
            raise Unjudged(self._why_no_writes)
        if doubts := list(self._undecided.values()):
            raise Unjudged(f"a check has not decided on {len(doubts)} of them; {doubts[0]}")
        if not self._sweep.states:
            raise Unjudged(next(iter(self._left_out.values()), "the time of `search` was over before the first state"))

    async def _try_acknowledged(self, record: Record, plan: Plan) -> None:
        times = sorted(o.end - self.offset for o in self._history.operations if may_have_written(o))
        scratch = self._new_place()
        disk = Disk(record, scratch)
        for point in plan.after_acknowledgements(times):
            disk.advance(point)
            for state in only_synced(disk):
                if not self._ending():
                    await self._try_first(disk, state)
        remove_tree(scratch)

    async def _try_all(self, plan: Plan) -> None:
        tried_pairs = set[Pair]()
        for round in plan.rounds(self._new_place()):
            before = self._sweep.tried
            for disk, states in round.states():
                for state in states:
                    if ending := self._ending():
                        self._sweep.ending = ending
                        return
                    await self._try_first(disk, state)
                tried_pairs.add(plan.pair_of(disk.recent[-1].call))
                self._sweep.pairs_tried = len(tried_pairs)
            if not round.is_usual and self._sweep.tried == before:
                self._sweep.ending = "exhausted"
                return

    def _ending(self) -> Ending:
        if self._sweep.failed >= MOST_FAILURES or len(self._causes) >= MOST_FINDINGS:
            return "failures"
        if self._sweep.tried >= self._limits.states:
            return "states"
        return "time" if asyncio.get_running_loop().time() >= self._deadline else ""

    async def _measure(self, record: Record, calls: int) -> None:
        """Finds a state without losses from which the pod recovers. Either end of a record may lie amid an update."""
        harm = None
        for point in (calls, 0):
            case = self._without_losses(record, point, self._new_place())
            attempt = await self._recover(case, self._limits.within, is_judged=False)
            if (harm := attempt.harm) is None:
                self._undamaged = case
                self._patience = min(self._limits.within, max(_LEAST_PATIENCE, _PATIENCE_FACTOR * attempt.seconds))
                return
        assert harm is not None
        raise Unjudged(f"even on undamaged files, {harm.text}")

    async def _measure_writes(self, record: Record, plan: Plan) -> None:
        """Finds a state without losses on which the pod also goes on. One amid an update may be what stops it."""
        assert self._undamaged is not None
        first = await self._recover(self._undamaged, self._limits.within, is_judged=False, writes=True)
        if first.harm is None:
            return
        for point in plan.one_of_each_kind()[:_MOST_UNDAMAGED]:
            scratch = self._new_place()
            case = self._without_losses(record, point, scratch)
            if (await self._recover(case, is_judged=False, writes=True)).has_written:
                self._undamaged = case
                return
            remove_tree(scratch)
        self._why_no_writes = f"even on undamaged files, {first.harm.text}"

    def _without_losses(self, record: Record, point: int, scratch: Path) -> Case:
        disk = Disk(record, scratch)
        disk.advance(point)
        return Case(disk, (), earliest_moment(disk).time + self.offset)

    async def _recover(
        self, case: Case, within: float = 0.0, *, is_judged: bool = True, writes: bool = False
    ) -> Attempt:
        self._folder.write(case.disk, case.state)
        place = Place(self._folder.path, list(case.disk.volumes), is_untouched=self._folder.is_untouched)
        history, writes = self._history.until(case.time), writes and not self._why_no_writes
        return await self._trials.recover(place, history, within or self._patience, is_judged=is_judged, writes=writes)

    # ── one state ────────────────────────────────────────────────────────────────────────────────────────────

    def _is_new(self, case: Case) -> bool:
        if self._limits.only_ext4 and not fits_ext4(case.disk, case.state):
            return False
        digest, ended = self._digests.of(case.disk, case.state), self._history.ended_by(case.time)
        if self._seen.get(digest, -1) >= ended:
            return False
        if digest not in self._seen and case.first is not None:
            self._in_recovery.add(digest)
        self._seen[digest], self._latest = ended, digest
        return True

    async def _try(self, case: Case) -> Attempt:
        attempt = await self._recover(case, writes=True)
        self._count(attempt)
        return attempt

    def _count(self, attempt: Attempt) -> None:
        """Counts the state that has its turn. If it had an earlier one, more has been acknowledged by now."""
        self._left_out.pop(self._latest, None)
        if attempt.has_written:
            self._written.add(self._latest)
        if attempt.harm is None and (doubt := attempt.doubt):
            (self._left_out if doubt.lacks_data else self._undecided)[self._latest] = doubt.text
        sweep = self._sweep
        sweep.states, sweep.left_out = len(self._seen) - len(self._left_out), len(self._left_out)
        sweep.written = len(self._written.difference(self._left_out))
        sweep.in_recovery = len(self._in_recovery.difference(self._left_out))

    async def _try_first(self, disk: Disk, state: State) -> None:
        await asyncio.sleep(0)  # a long run of equal states must not keep Ctrl-C waiting
        moment = latest_moment(disk, state)
        case = Case(disk, state, moment.time + self.offset)
        if not self._is_new(case):
            return
        attempt = await self._try(case)
        if attempt.harm:
            await self._on_harm(case, attempt.harm, moment)
        elif attempt.has_repaired and self._is_worth_a_cut(case):
            await self._cut_recovery(case)
        self.on_progress()

    def _is_worth_a_cut(self, case: Case) -> bool:
        """Each pair gets a cut of the recovery that follows it, once with losses and once without."""
        kind = case.last_pair, bool(damages_of(case.disk, case.state))
        if kind in self._cut_recoveries:
            return False
        if len(self._in_recovery) > _IN_RECOVERY_SHARE * self._sweep.tried or not self._room_in_recovery():
            return False
        self._cut_recoveries.add(kind)
        return True

    def _room_in_recovery(self) -> int:
        """Returns how many states the next recovery may add, so that it does not use up a small search."""
        return min(_IN_ONE_RECOVERY, int(_IN_RECOVERY_SHARE * self._limits.states) - len(self._in_recovery))

    async def _cut_recovery(self, case: Case) -> None:
        scratch, most = self._new_place(), len(self._in_recovery) + self._room_in_recovery()
        for again in await self._second_cuts(case, scratch):
            if self._ending() or len(self._in_recovery) >= most:
                break
            if self._is_new(again) and (harm := (await self._try(again)).harm):
                await self._on_harm(again, harm, None)
        remove_tree(scratch)

    async def _second_cuts(self, first: Case, scratch: Path, only_after: Pair | None = None) -> Iterator[Case]:
        """Records the recovery from a case, and returns the cuts of that record. Each is valid until the next one."""
        folder = StateFolder(scratch / "volumes")
        folder.write(first.disk, first.state)
        place = Place(folder.path, list(first.disk.volumes), is_tracked=True)
        record = await self._trials.record_recovery(place, self._history.until(first.time), self._limits.within)
        states = self._states_of_recovery(record, scratch / "disk", only_after)
        return (Case(disk, state, first.time, first) for disk, state in states)

    def _states_of_recovery(
        self, record: Record, scratch: Path, only_after: Pair | None
    ) -> Iterator[tuple[Disk, State]]:
        plan = Plan(record, self._rng)
        for round in itertools.takewhile(lambda each: each.is_usual, plan.rounds(scratch)):
            for disk, states in round.states():
                if only_after not in (None, pair_of(disk.recent[-1].call)):
                    continue
                whole, *others = states
                if only_after is None and plan.calls > _SHORT_RECOVERY:
                    others = self._rng.sample(others, min(len(others), _AT_ONE_CALL))
                yield from ((disk, state) for state in (whole, *others))

    # ── a state that does harm ───────────────────────────────────────────────────────────────────────────────

    async def _on_harm(self, case: Case, harm: Harm, moment: Moment | None) -> None:
        symptom = _symptom(harm, case)
        known = [each for each in self._causes if _explains(each, symptom, case, moment)]
        # A state of ext4 is worth more than one that only POSIX allows, so it gets its own turn.
        if known and (known[0].finding.ext4 or not case.fits_ext4):
            known[0].finding.states += 1
            self._sweep.failed += 1
            return
        scratch, before_losses = self._new_place(), self._new_place()
        try:
            if moment is None:
                case = await self._after_least_first_cut(case, harm, scratch)
            else:
                case = await self._at_its_moment(case, harm, moment, scratch)
            if found := await self._confirmed(case, harm, before_losses):
                self._add(found, symptom, known)
        finally:
            remove_tree(scratch)
            remove_tree(before_losses)

    async def _at_its_moment(self, case: Case, harm: Harm, moment: Moment, scratch: Path) -> Case:
        """Returns the case at its own call if it does its harm there. Otherwise the later calls become its losses."""
        if moment.point == case.disk.point:
            return case
        early = case._replace(time=earliest_moment(case.disk).time + self.offset)
        if await self._does(early, harm):
            return early
        later = Disk(case.disk.record, scratch)
        later.advance(moment.point)
        return case._replace(disk=later, state=carried_on(later, case.state, case.disk.point))

    async def _after_least_first_cut(self, case: Case, harm: Harm, scratch: Path) -> Case:
        """Returns a second cut with this harm whose first cut has lost the least. Each try needs a record."""
        first, least, tries = case.first, case, itertools.count()
        assert first is not None

        async def does_harm(state: State) -> bool:
            nonlocal least
            smaller, number = first._replace(state=state), next(tries)
            if number >= _MOST_FIRST_CUTS or (await self._recover(smaller, writes=harm.kind in AFTER_READS)).harm:
                return False
            cases = await self._second_cuts(smaller, scratch / str(number), only_after=case.last_pair)
            tried: set[int] = set()
            for each in cases:
                digest = self._digests.of(each.disk, each.state)
                if digest in tried or (case.fits_ext4 and not each.fits_ext4):
                    continue
                if await self._does(each, harm):
                    least = each
                    return True
                tried.add(digest)
                if len(tried) == _AFTER_ONE_FIRST_CUT:
                    break
            return False

        await shrink(first.disk, first.state, does_harm)
        return least

    async def _does(self, case: Case, harm: Harm) -> bool:
        found = (await self._recover(case, writes=harm.kind in AFTER_READS)).harm
        return found is not None and _symptom(found, case) == _symptom(harm, case)

    async def _before_its_losses(self, case: Case, harm: Harm, scratch: Path) -> Case:
        """Returns the cut before the first lost call, if it leaves the same files and does the harm by itself."""
        point = min((each.change.number for each in damages_of(case.disk, case.state)), default=0) - 1
        if point < 1 or case.first is not None:
            return case
        early = self._without_losses(case.disk.record, point, scratch)
        if self._digests.of(early.disk, ()) != self._digests.of(case.disk, case.state):
            return case
        return early if await self._does(early, harm) else case

    async def _confirmed(self, case: Case, harm: Harm, scratch: Path) -> Found | None:
        assert self._undamaged is not None
        writes = harm.kind in AFTER_READS
        control = await self._recover(self._undamaged, self._limits.within, is_judged=False, writes=writes)
        if control.harm:
            self._give_up(control.harm, f"after a while, even on undamaged files, {control.harm.text}")
            return None
        shrunk = case._replace(state=await shrink(case.disk, case.state, self._shrinking(case, harm)))
        for each in dict.fromkeys((await self._before_its_losses(shrunk, harm, scratch), case)):
            self._folder.forget()
            attempt = await self._recover(each, self._limits.within, writes=writes or harm.is_timeout)
            if attempt.harm is not None:
                return await self._found(each, attempt)
        if not harm.is_timeout:
            self._give_up(harm, f"one state did harm, and did not when it was tried again: {harm.text}")
            return None
        self._count(attempt)
        self._patience = min(self._limits.within, 2 * self._patience)
        return None

    def _give_up(self, harm: Harm, why: str) -> None:
        """Gives up the writes, or else the search. A program that buffers its writes loses one at a restart now and
        then, and the reads can still show what a power cut does to it."""
        if harm.kind not in AFTER_READS:
            raise Unjudged(why)
        self._why_no_writes = why

    def _shrinking(self, case: Case, harm: Harm) -> Callable[[State], Awaitable[bool]]:
        is_of_ext4, tried = fits_ext4(case.disk, case.state), dict[int, bool]()

        async def does_harm(state: State) -> bool:
            if len(tried) >= _MOST_SHRINKING or (is_of_ext4 and not fits_ext4(case.disk, state)):
                return False
            digest = self._digests.of(case.disk, state)
            if digest not in tried:
                tried[digest] = await self._does(case._replace(state=state), harm)
            return tried[digest]

        return does_harm

    async def _found(self, case: Case, attempt: Attempt) -> Found:
        assert attempt.harm is not None
        await self._trials.pod.add_output(attempt)
        cuts = tuple(cut_of(each.disk, each.state) for each in case.in_order)
        tears = any(tears_a_page(damages_of(each.disk, each.state)) for each in case.in_order)
        finding = CrashFinding(attempt.harm.text, cause_of(cuts), case.fits_ext4, tears, kind=attempt.harm.kind)
        finding.loses_calls = any(each.damaged for each in cuts)
        return Found(finding, case, cuts, [*self._history.until(case.time), *attempt.reads], attempt)

    def _add(self, found: Found, symptom: tuple[str, str, bool], known: list[_Cause]) -> None:
        case, finding = found.case, found.finding
        cause = _Cause(symptom, pairs_at_fault(case.disk, case.state), case.last_pair, finding)
        self._sweep.failed += 1
        same = next((each for each in (*self._causes, *known) if each == cause or each in known), None)
        if same is None:
            self._causes.append(cause)
        elif finding.ext4 and not same.finding.ext4:
            finding.states, finding.bundle = same.finding.states + 1, same.finding.bundle
            self._causes[self._causes.index(same)] = cause
        else:
            same.finding.states += 1
            return
        self.publish(found)
        self._sweep.findings = sorted((each.finding for each in self._causes), key=lambda each: not each.ext4)


def _symptom(harm: Harm, case: Case) -> tuple[str, str, bool]:
    """Returns what harms of one cause have in common."""
    # The text of an exception often depends on the damaged bytes, so only its type counts.
    exception = _EXCEPTION.match(harm.error)
    error = exception[0] if exception else re.sub(r"\w*\d\w*", "#", harm.error)
    return harm.kind, error, case.first is not None


def _explains(cause: _Cause, symptom: tuple[str, str, bool], case: Case, moment: Moment | None) -> bool:
    if cause.symptom != symptom:
        return False
    disk = case.disk
    if not cause.pairs:
        return cause.last == case.last_pair
    later = itertools.islice(disk.upcoming(), moment.point - disk.point if moment else 0)
    damaged = [each.change.call for each in damages_of(disk, case.state)]
    return cause.pairs <= set(map(pair_of, (*damaged, *later)))
