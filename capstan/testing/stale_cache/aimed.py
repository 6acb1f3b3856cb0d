"""Carries out derived cases in one run, and notes which of them took effect."""

from collections.abc import Sequence

from capstan.testing.stale_cache.cases import (
    INTERRUPTED,
    STALE,
    UNOBSERVED,
    BriefState,
    Case,
    NthWrite,
    StepState,
    numbered,
)
from capstan.testing.stale_cache.compare import Change, Reference, full_name
from capstan.testing.stale_cache.faults import restart_at
from capstan.testing.stale_cache.steps import Step
from capstan.testing.stale_cache.trial import Trial
from cluster.api.meta import revision_of, uid_of

SHOWN = 8
"""So many of the events that the operator lacked are named in an explanation."""


class AimedFaults:
    """The `StepFault` of a run with these cases."""

    def __init__(self, cases: Sequence[Case], trial: Trial, reference: Reference) -> None:
        self.begun: dict[Case, list[str]] = {}
        """The cases in the order in which they began, each with the sentences that say what was done."""
        self.effective: set[Case] = set()
        self.lasting: set[Case] = set()
        """The trials whose state stayed while it was hidden. It waits for the operator, which cannot miss it."""
        self._cases, self._trial, self._reference = cases, trial, reference
        self._restarts: dict[tuple[int, int], bool] = {}
        if any(case.family == INTERRUPTED for case in cases):
            trial.after_write = self._interrupt

    async def __call__(self, trial: Trial, step: Step) -> None:
        hiding = (c for c in self._cases if c.family == UNOBSERVED and c.moment.step <= trial.step <= c.last)
        match next(hiding, None):
            case Case(moment=StepState() as made) as case:
                await self._hide_step(case, made, step)
            case Case(moment=BriefState() as brief) as case:
                await self._hide_brief_state(case, brief, step)
            case _:
                await trial.act(step)
        for stale in self._cases:
            if (stale.family, stale.last) == (STALE, trial.step):
                await self._rewind(stale, step)

    def _interrupt(self) -> None:
        moment, write = numbered(self._trial.trace, self._reference).popitem()
        if (case := Case(INTERRUPTED, moment, moment.step)) in self._cases:
            self.begun[case] = [f"it was killed and started again after this write: {write}"]
            if following := self._following(moment):
                self.begun[case].append(f"without the fault it went on: {following}")
            self.effective.add(case)
            # The cluster goes on while a real operator is down, and may remove what the next process looks for.
            self._trial.kill(down_for=self._trial.options.quiet)

    def _following(self, moment: NthWrite) -> str:
        usual = numbered(self._reference.runs[0], self._reference)
        later = list(usual.values())[list(usual).index(moment) + 1 :]
        return "; ".join(write.what() for write in later[:3] if write.step == moment.step)

    async def _rewind(self, case: Case, step: Step) -> None:
        trial = self._trial
        await trial.settle(step)
        if not (found := self._cache_of(case)):
            return
        revision, when = found
        if (revision, trial.step) not in self._restarts:  # writes of one reconciliation often have one cache
            lacked = [change for change in trial.trace.changes if revision_of(change.object) > revision]
            self.begun[case] = [
                f"after step {trial.step} it was started again, on the cache that it had at {when}",
                *_listed("that cache lacked", lacked),
            ]
            self._restarts[revision, trial.step] = await restart_at(trial, revision)
        if self._restarts[revision, trial.step]:
            self.effective.add(case)

    def _cache_of(self, case: Case) -> tuple[int, str] | None:
        """Returns the revision that the case means in this run, and what happened then."""
        moment, run = case.moment, self._trial.trace
        if isinstance(moment, BriefState):
            began = (change for change in run.changes if moment.begins_with(change, self._reference))
            return next(((revision_of(change.object), str(change)) for change in began), None)
        write = numbered(run, self._reference).get(moment) if isinstance(moment, NthWrite) else None
        return (write.seen, str(write)) if write else None

    async def _hide_step(self, case: Case, state: StepState, step: Step) -> None:
        trial = self._trial
        self._hide(case, state.resource)
        await trial.act(step)
        name = full_name(trial.trace.acted[state.step - 1])

        def hidden() -> list[Change]:
            return [each for each in trial.trace.changes if each.step >= state.step and full_name(each.object) == name]

        if trial.step in (state.step, case.last):
            await trial.until(lambda: any(change.step == trial.step for change in hidden()))
        if trial.step < case.last:
            await trial.wait_quiet(trial.options.quiet)
            return
        self.begun[case] = _listed("its watch broke, and it saw only the result of", hidden())
        if await self._reveal() and {state.step, case.last} <= {change.step for change in hidden()}:
            self.effective.add(case)

    async def _hide_brief_state(self, case: Case, state: BriefState, step: Step) -> None:
        trial = self._trial
        hidden: list[Change] = []

        def on_change(change: Change) -> None:
            if hidden and uid_of(change.object) == uid_of(hidden[0].object):
                hidden.append(change)
            elif not hidden and state.begins_with(change, self._reference):
                hidden.append(change)
                self._hide(case, change.resource)

        trial.on_change = on_change
        await trial.act(step)
        await trial.settle(step)  # which returns as soon as something is hidden
        if hidden:
            patience = 2 * state.seconds + trial.options.lag
            ended = await trial.until(lambda: any(state.path in change.ended for change in hidden[1:]), patience)
            self.begun[case] = _listed("its watch broke, and it saw only the result of", hidden)
            if await self._reveal() and (ended or state.answered):
                (self.effective if ended else self.lasting).add(case)
        trial.on_change = lambda change: None

    def _hide(self, case: Case, resource: str) -> None:
        self.begun[case] = [f"from step {case.moment.step} on it learned nothing of {resource}"]
        self._trial.proxy.hide(resource)

    async def _reveal(self) -> bool:
        """Returns whether the operator has lost events. It may wait for some seconds before it lists again."""
        lost = self._trial.proxy.reveal()
        await self._trial.wait_relisted()
        return lost


def _listed(words: str, changes: Sequence[Change]) -> list[str]:
    more = [f"  and {len(changes) - SHOWN} more"] if len(changes) > SHOWN else []
    return [f"{words} these events:", *(f"  {change}" for change in changes[:SHOWN]), *more]
