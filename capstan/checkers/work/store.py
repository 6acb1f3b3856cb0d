"""Says what the faults of a run have demanded of Capstan's store and of the disks."""

from collections.abc import Iterator

from capstan.checkers.clients.acknowledged import is_acknowledged_write
from capstan.checkers.clients.requests import asks_store
from capstan.checkers.fault_windows import Window
from capstan.checkers.object_checks import journal_events
from capstan.checkers.reach import Reach, hosts_of
from capstan.checkers.work.aftermath import Aftermath
from capstan.history.crash_states import sweeps_in
from capstan.history.effects import NOT_RUNNING, EffectKind
from capstan.history.record import Operation
from capstan.history.run import Run


def lost_unsynced_everywhere(seen: Aftermath) -> bool:
    """Returns whether all members have lost unsynced data at the same time, so that none could mend another."""
    reach = Reach(seen.run, *seen.run.strikes)
    losses = [_times_of(reach, member, "unsynced lost") for member in hosts_of(seen.run, "store")]
    for time, _ in (loss for own in losses for loss in own):
        if all(_covers(own, time) for own in losses):
            return True
    return False


def _times_of(reach: Reach, member: str, kind: EffectKind) -> list[Window]:
    return [(effect.since, effect.until) for effect in reach.effects_on(member) if effect.kind == kind]


def _covers(windows: list[Window], time: float) -> bool:
    return any(since <= time <= until for since, until in windows)


def lost_unsynced_in_volumes(seen: Aftermath) -> bool:
    """The files of a crash bundle were written long ago, so its replay does not count."""
    if any(not sweep.is_replay for sweep in sweeps_in(seen.run.finals)):
        return True
    cuts = (fault for fault in seen.run.strikes if fault.did("unsynced lost"))
    return any(not loss.spared for cut in cuts for loss in cut.losses or ())


def refused_without_quorum(seen: Aftermath, for_at_least: float = 0.0) -> bool:
    """Returns whether a running member lacked a majority, while clients failed or no other member had one."""
    run, members = seen.run, hosts_of(seen.run, "store")
    for since, until in _outages(run) if run.meta.engine == "raft" else ():
        if until - since < for_at_least:
            continue
        middle = (since + until) / 2
        reach = Reach.at(run, middle)
        running = [member for member in members if reach.runs(member, middle)]
        stranded = [member for member in running if not reach.has_majority(member, members, middle)]
        has_failures = any(o.outcome != "ok" for o in _operations(run, since, until))
        if stranded and (has_failures or stranded == running):
            return True
    return False


def wrote_without_a_member(seen: Aftermath) -> bool:
    run = seen.run
    of_apiservers = [time for time, _, _, _ in journal_events(run, "write")]
    for since, until in _outages(run):
        if any(is_acknowledged_write(o) and o.end < until for o in _operations(run, since, until)):
            return True
        if any(since < time < until for time in of_apiservers):
            return True
    return False


def broke_a_watch(seen: Aftermath) -> bool:
    return bool(seen.run.watches) and any(_outages(seen.run))


def _operations(run: Run, since: float, until: float) -> Iterator[Operation]:
    return (o for o in run.operations if asks_store(run, o) and since <= o.start < until)


def _outages(run: Run) -> Iterator[Window]:
    """Yields the times in which a member did not run, or could not reach another."""
    members = hosts_of(run, "store")
    for fault in run.strikes:
        reach = Reach(run, fault)
        if fault.did(*NOT_RUNNING):
            yield from {window for member in members for window in reach.absences(member)}
        elif fault.did("disk failing"):  # a member stops at the first error of its disk
            yield from {window for member in members for window in _times_of(reach, member, "disk failing")}
        if any(reach.are_apart(one, other) for one in members for other in members):
            yield from reach.cut_windows()
