"""The run of a federation over time: what the hub believed about each member, and what ran there."""

from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass, field, replace
from functools import partial
from itertools import groupby
from typing import Any

from capstan.checkers.object_checks import journal_events
from capstan.history.members import of_cluster
from capstan.history.run import Run
from capstan.report.beliefs import HUB_KINDS, JOURNAL_EVENTS, MEMBER_KINDS, Beliefs, Spread, readiness_word
from cluster.config.cluster_names import HUB
from cluster.journal.records import notes

STEP = 0.01
"""Changes within this many seconds count as one."""
SHORTEST = 1.0
"""A difference is listed if it lasts this many seconds. Every rollout has shorter ones."""
ALL = "all members"


@dataclass(slots=True)
class WorkloadHistory:
    """One workload over the time of a run.

    `counts` has the changes in each member as (time, placed, evicting, running). Of a workload that is not
    `counted`, such as a DaemonSet, `placed` is 1 where the hub wants a copy."""

    name: str
    counted: bool = False
    counts: dict[str, list[tuple[float, int, int, int]]] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Period:
    """A time in which a member was not Ready for the hub, or did not run what the hub had placed. `until` is None if it
    lasted to the end, and `excess` says that more pods ran than were placed."""

    since: float
    until: float | None
    cluster: str
    text: str
    excess: bool = False


@dataclass(slots=True)
class FederationHistory:
    """A federation's run. `readiness` has the changes of each member's Cluster as (time, word, taints)."""

    seconds: float
    readiness: dict[str, list[tuple[float, str, tuple[str, ...]]]]
    workloads: dict[str, WorkloadHistory] = field(default_factory=dict)

    def periods(self) -> list[Period]:
        found = [period for member in self.readiness for period in self._not_ready(member)]
        for workload in self.workloads.values():
            found += [period for member in workload.counts for period in self._differences(workload, member)]
        return sorted(found, key=lambda period: (period.since, period.cluster))

    def _not_ready(self, member: str) -> Iterator[Period]:
        changes = [next(same) for _, same in groupby(self.readiness[member], lambda change: change[1])]
        for (time, word, _), until in zip(changes, [*(change[0] for change in changes[1:]), None], strict=False):
            if word not in ("Ready", readiness_word("")):
                yield Period(time, until, member, f"for the hub it was {word}")

    def _differences(self, workload: WorkloadHistory, member: str) -> Iterator[Period]:
        def state(change: tuple[float, int, int, int]) -> tuple[int, int]:
            _, placed, _, running = change
            if workload.counted:
                return placed, (running > placed) - (running < placed)
            return placed, member != ALL and running > 0 and not placed

        stretches = [(*key, list(same)) for key, same in groupby(workload.counts[member], state)]
        ends = [*(changes[0][0] for _, _, changes in stretches[1:]), None]
        for (placed, sign, changes), until in zip(stretches, ends, strict=True):
            since, counts = changes[0][0], sorted({change[3] for change in changes})
            if sign and (self.seconds if until is None else until) - since >= SHORTEST:
                number = f"{counts[0]} to {counts[-1]}" if len(counts) > 1 else counts[0] or "no"
                text = f"{workload.name} ran {number} pod{'s' * (counts[-1] > 1)}, and the hub had placed "
                yield Period(since, until, member, text + str(placed or "none"), sign > 0)

    def data(self) -> dict[str, Any]:
        """Returns it for the page's script. The workloads that differed from the hub's belief come first."""
        ranked = sorted(self.workloads.values(), key=lambda w: not any(any(self._differences(w, m)) for m in w.counts))
        return {"readiness": list(self.readiness.items()), "workloads": list(map(asdict, ranked))}


def history_of(run: Run) -> FederationHistory:
    """Returns the history of the members, and of the workloads that the hub has bound at some time."""
    beliefs, history = Beliefs(), FederationHistory(run.meta.seconds, {name: [] for name in run.members})
    for _, group in groupby(sorted(_changes(run, beliefs), key=lambda c: c[0]), lambda c: c[0] // STEP):
        times, changes = zip(*group, strict=True)
        time = times[-1]
        for change in changes:
            change()
        for member, known in history.readiness.items():
            belief = beliefs.clusters.get(member)
            now = (readiness_word(belief.ready), belief.taints) if belief else ("not a member", ())
            if (known[-1][1:] != now) if known else belief:
                known.append((time, *now))
        spreads = beliefs.spreads()
        for name in [*history.workloads, *(name for name, spread in spreads.items() if spread.bound)]:
            _note(history.workloads.setdefault(name, WorkloadHistory(name)), time, spreads.get(name, Spread()), run)
    return history


def _changes(run: Run, beliefs: Beliefs) -> Iterator[tuple[float, Callable[[], None]]]:
    for e in run.events:
        if e.kind in HUB_KINDS and e.observer == "observer":
            yield e.time, partial(beliefs.of_hub, e.time, e.kind, e.object, gone=e.type == "DELETED")
    for name, member in run.members.items():
        for e in member.events:
            if e.kind in MEMBER_KINDS and e.observer == "observer":
                yield e.time, partial(beliefs.of_member, name, e.kind, e.object, gone=e.type == "DELETED")
    for time, host, data, event in journal_events(run, *JOURNAL_EVENTS):
        yield time, partial(beliefs.record, data.get("machine") or run.meta.machines.get(host, host), event, data)


def _note(workload: WorkloadHistory, time: float, spread: Spread, run: Run) -> None:
    workload.counted |= spread.counted
    placed, evicting = (
        each if workload.counted else dict.fromkeys(each, 1) for each in (spread.placed, spread.evicting)
    )
    for member in (*run.members, ALL):
        one, two, three = (
            sum(c.values()) if member == ALL else c.get(member, 0) for c in (placed, evicting, spread.running)
        )
        known = workload.counts.setdefault(member, [])
        if not known or known[-1][1:] != (one, two, three):
            known.append((time, one, two, three))


def clusters_of(run: Run, *, journal: bool = True) -> dict[str, Run]:
    """Returns the run of the hub and of each member, as if it had stood alone.

    The records of messages are left out, and without `journal` all records are. So are the contacts, because they
    lead from one cluster into another."""
    meta = replace(run.meta, traced=False)
    whole = replace(run, meta=meta, records=notes(run.records) if journal else (), contacts=())
    return {name: of_cluster(whole, name) for name in (HUB, *run.members)}
