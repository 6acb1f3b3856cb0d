"""The sweep of each lab plays these rows, the cheapest first."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Protocol

from capstan.course.labs.search import (
    fields_proxy,
    fields_scheduler,
    held_cache,
    held_daemonset,
    held_failover,
    held_proxy,
    held_scheduler,
    latecomers,
    leftovers,
    member_rows,
    mixtures,
    namesakes,
    restores,
    splits,
    texts,
    twins,
    upheavals,
)
from capstan.course.labs.search.held_raft import (
    CHANGE_RESTARTS,
    CHANGE_ROWS,
    SNAPSHOT_RESTARTS,
    SNAPSHOT_ROWS,
    HeldChanges,
    HeldSnapshots,
)
from capstan.course.labs.search.held_service import HeldShards, HeldStore
from capstan.course.labs.search.holding import NEW_LEADER, Case, Row
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials import bounds, crowds
from capstan.course.labs.trials.bounds import Dialect
from capstan.course.labs.trials.raft.member import member_names
from capstan.course.labs.trials.raft.member_cases import long_log_of_changes, returning_member
from capstan.course.labs.trials.raft.snapshot_cases import long_log
from capstan.course.labs.trials.raft.snapshot_runs import CompactingStore

_OWNERS = (["a", "b", "a", "b", "c"], ["c", "a", "a", "b", "c"])


class _Stage(Protocol):
    def play(self, k: int) -> bool: ...


def _held(
    what: str, stage: Callable[[Simulation, str, int], _Stage], kinds: Mapping[int, Sequence[str]]
) -> Iterator[Row]:
    def begin(kind: str, way: int, sim: Simulation) -> Case:
        return stage(sim, kind, way).play

    topic = f"each message of {what} is held back, also across a change of leader"
    for way in kinds:
        for kind in kinds[way]:
            yield Row(kind, way, topic, partial(begin, kind, way))


def _rising(word: str, way: int, topic: str, module: str, scene: Callable[[Simulation, int], None]) -> Row:
    """Returns a row that plays the scene with each of the counts that the module calls for."""

    def begin(sim: Simulation) -> Case:
        counts = bounds.counts(sim, module)

        def play(number: int) -> bool:
            if 1 <= number <= len(counts):
                scene(sim, counts[number - 1])
            return 1 <= number <= len(counts)

        return play

    return Row(word, way, topic, begin)


def _single(word: str, way: int, topic: str, scene: Callable[[Simulation], None]) -> Row:
    def play(sim: Simulation, number: int) -> bool:
        if number == 1:
            scene(sim)
        return number == 1

    return Row(word, way, topic, lambda sim: partial(play, sim))


def _retries(dialect: Dialect, way: int) -> Row:
    """Returns a row in which the fault ends after as many retries in turn as a group has servers."""

    def play(sim: Simulation, number: int) -> bool:
        if not 1 <= number <= len(member_names(sim)):
            return False
        sim.solution.process.ask("begin", sim.solution.files, sim.solution.lab.imports)
        bounds.many_retries(sim, dialect, number - 1)
        return True

    return Row("retries", way, "a client retries for days", lambda sim: partial(play, sim))


def _bounds(dialect: Dialect, way: int = 0) -> Iterator[Row]:
    topic = f"a client waits while {bounds.COUNTS[-1]:,} or more clients or operations pass, or a day"
    yield _rising("clients", way, topic, dialect.module, lambda sim, n: bounds.many_clients(sim, dialect, n))
    yield _rising("operations", way, topic, dialect.module, lambda sim, n: bounds.many_operations(sim, dialect, n))
    yield _rising("day", way, topic, dialect.module, lambda sim, n: bounds.long_absence(sim, dialect, n))
    yield _retries(dialect, way)
    yield _single("twins", way, "two clients draw the same numbers", partial(bounds.equal_draws, dialect=dialect))


def _shard_bounds(keys: tuple[str, ...], way: int) -> Iterator[Row]:
    """Leaves out the costly row of many clients, since as many come and go in the row of a day."""
    return (row for row in _bounds(Dialect("shards", keys, _OWNERS), way) if row.word != "clients")


def _compacting_store(sim: Simulation) -> CompactingStore:
    store = CompactingStore(sim)
    store.compact_every(2)
    return store


def _crowds(module: str) -> Iterator[Row]:
    topic = f"there are {bounds.COUNTS[-1]:,} or more objects or clients"
    for word, scene in crowds.SCENES[module].items():
        yield _rising(word, 0, topic, module, scene)


_LONG_LOG = f"a log has {bounds.COUNTS[-1]:,} or more entries"
PLANS: Mapping[str, Sequence[Row]] = {
    "cache": [*_crowds("cache"), *held_cache.ROWS, *namesakes.rows("cache")],
    "daemonset": [
        _single("names", 0, "sets and nodes have long and similar names", crowds.alike_names),
        *_crowds("daemonset"),
        *held_daemonset.ROWS,
        *namesakes.rows("daemonset"),
    ],
    "scheduler": [
        *fields_scheduler.ROWS,
        *held_scheduler.QUEUE_ROWS,
        *_crowds("scheduler"),
        *held_scheduler.ROWS,
        *namesakes.rows("scheduler"),
    ],
    "failover": [*_crowds("lifecycle"), *held_failover.ROWS, *namesakes.rows("failover")],
    "proxy": [*_crowds("proxy"), *fields_proxy.ROWS, *held_proxy.ROWS, *namesakes.rows("proxy")],
    "kv": [
        upheavals.UNHEARD_ROW,
        *_bounds(Dialect("kv", ("x",))),
        *_held("each kind of operation", HeldStore, HeldStore.KINDS),
        *upheavals.STORE_ROWS,
        leftovers.STORE_ROW,
        *mixtures.rows(mixtures.StoreMixture, 240),
        latecomers.store_row(mixtures.StoreMixture),
        *splits.ROWS,
        *twins.store_rows(snapshots=False),
    ],
    "snapshots": [
        _rising("entries", 0, _LONG_LOG, "raft", long_log),
        *SNAPSHOT_RESTARTS[:1],  # It has most shapes of a disk, so many mistakes of a restart show early.
        *_bounds(Dialect("kv", ("x",), snapshots=True)),
        *SNAPSHOT_ROWS,
        *_held("a snapshot or a write", HeldSnapshots, HeldSnapshots.KINDS),
        *_held(
            "each kind of operation",
            partial(HeldStore, start=_compacting_store),
            {NEW_LEADER: HeldStore.KINDS[NEW_LEADER]},
        ),
        *upheavals.snapshot_rows(_compacting_store),
        _single("texts", 0, "odd keys and values pass through a snapshot", texts.in_snapshots),
        *restores.ROWS,
        *mixtures.rows(mixtures.SnapshotMixture, 120),
        latecomers.store_row(mixtures.SnapshotMixture),
        *twins.store_rows(snapshots=True),
        *SNAPSHOT_RESTARTS[1:],
    ],
    "members": [
        _rising("entries", 0, _LONG_LOG, "raft", long_log_of_changes),
        *CHANGE_RESTARTS[:1],
        *SNAPSHOT_ROWS,
        *CHANGE_ROWS,
        *member_rows.ROWS,
        *_held("each kind of change", HeldChanges, HeldChanges.KINDS),
        _single("alike", 0, "the name of a removed member returns", returning_member),
        *CHANGE_RESTARTS[1:],
    ],
    "shards": [
        *_shard_bounds(("0k0",), 0),
        leftovers.SHARD_ROW,
        _single("texts", 0, "odd keys and texts move with their shards", texts.in_moves),
        *upheavals.SHORT_SHARD_ROWS,
        *_held("each kind of transaction or a move", HeldShards, HeldShards.KINDS),
        *upheavals.SHARD_ROWS,
        *mixtures.shape_rows(),
        *mixtures.rows(mixtures.ShardMixture, 160),
        *latecomers.SHARD_ROWS,
        *twins.shard_rows(),
        *_shard_bounds(("0k0", "1k1"), 1),
    ],
}
