"""The ways in which a cache goes stale. Each carries out one step under its fault."""

from collections.abc import Mapping

from capstan.testing.stale_cache.proxy import BOOKKEEPING
from capstan.testing.stale_cache.steps import Step
from capstan.testing.stale_cache.trial import StepFault, Trial
from cluster.api.meta import revision_of

EVENT_SECONDS = 10.0


async def _release(trial: Trial, resource: str = "") -> None:
    """The lag counts from the first event that is held back, if one is to come."""
    due = trial.reference.eventful_in(trial.step) if trial.reference else set()
    if due := due & {resource} if resource else due:
        watches = trial.proxy.watches
        await trial.until(lambda: any(w.pending and not w.cut and w.resource in due for w in watches), EVENT_SECONDS)
    await trial.wait_quiet(trial.options.lag)
    trial.proxy.holds = lambda resource: False


async def lagging(trial: Trial, step: Step) -> None:
    """Every event is late."""
    trial.proxy.lag = trial.options.lag
    await trial.act(step)


async def frozen(trial: Trial, step: Step) -> None:
    """The operator learns of the step, and from its first write on of nothing."""
    count = len(trial.trace.writes)
    if not trial.reference or not trial.reference.writes_in(trial.step):
        return await trial.act(step)
    trial.proxy.holds = lambda resource: trial.proxy.writing.locked() or len(trial.trace.writes) > count
    await trial.act(step)
    await trial.until(lambda: len(trial.trace.writes) > count)
    await _release(trial)


async def half_open(trial: Trial, step: Step) -> None:
    """Open watches are silent. Those that have missed something then break, and cannot be resumed."""
    watches = [watch for watch in trial.proxy.watches if watch.resource not in BOOKKEEPING]
    for watch in watches:
        watch.silent = True
    await trial.act(step)
    await _release(trial)
    for watch in watches:
        watch.silent = bool(watch.pending)
        if watch.silent:
            trial.proxy.expire(watch)
    await trial.wait_relisted()


def reordered(late: str) -> StepFault:
    """The events of one resource are overtaken by those of all others."""

    async def fault(trial: Trial, step: Step) -> None:
        trial.proxy.holds = lambda resource: resource == late
        await trial.act(step)
        await _release(trial, late)

    return fault


async def takeover(trial: Trial, step: Step) -> None:
    """When the step is done, another process goes on, with caches from before it."""
    revision = revision_of(await trial.client.list("Namespace"))
    await trial.act(step)
    await trial.settle(step)
    await restart_at(trial, revision)


async def restart_at(trial: Trial, revision: int) -> bool:
    """Replaces the operator by one whose caches stay at this revision for a while. Returns whether one was behind."""
    proxy = trial.proxy
    selections = {watch.selection for watch in proxy.watches if watch.resource not in BOOKKEEPING}
    newer = {change.resource for change in trial.trace.changes if revision_of(change.object) > revision}
    trial.kill()
    proxy.rewound, proxy.holds = dict.fromkeys(selections, revision), lambda resource: True

    def is_behind() -> bool:
        return any(w.pending and not w.cut and w.since == revision and w.resource in newer for w in proxy.watches)

    await trial.wait_started()
    # Caches that are filled on first use may not be asked for at all.
    await trial.until(lambda: not proxy.rewound, 5 * trial.options.lag)
    behind = bool(newer) and await trial.until(is_behind, EVENT_SECONDS)
    await trial.wait_quiet(trial.options.lag + trial.options.quiet)
    proxy.rewound, proxy.holds = {}, lambda resource: False
    return behind


async def crash(trial: Trial, step: Step) -> None:
    """The operator is killed after each of as many writes as the step takes, before it has the answer."""
    last = trial.crashes + (trial.reference.writes_in(trial.step) if trial.reference else 0)

    def kill() -> None:
        if trial.crashes < last:
            trial.crashes += 1
            trial.kill()

    trial.after_write = kill
    await trial.act(step)


FROZEN = "frozen"
FAULTS: Mapping[str, StepFault] = {
    "lagging": lagging,
    FROZEN: frozen,
    "half-open": half_open,
    "takeover": takeover,
    "crash": crash,
}
REORDERED = "reordered"
NAMES = (REORDERED, *FAULTS)
