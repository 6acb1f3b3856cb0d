"""In these cases two clients of a service do the same in step, so their requests differ only in their sender."""

from collections.abc import Callable, Iterator, Sequence
from itertools import product
from typing import Any

from capstan.course.labs.search.fresh_rows import listed_rows
from capstan.course.labs.search.holding import Row
from capstan.course.labs.search.stage import Operation, Stage
from capstan.course.labs.shells.faulty_crowd import FaultyCrowdShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.kv import StoreOperations
from capstan.course.labs.trials.service import brief
from capstan.course.labs.trials.shards import GROUPS, Transactions

Between = Callable[[Stage], None]
"""What happens after the first client has begun an operation, and before the second begins the same."""

_TOPIC = "two clients do the same in step"
_ROUNDS = 3
_STORE_OPERATIONS = (["cas", "x", "", "taken"], ["append", "x", "1"], ["put", "x", "1"], ["get", "x"])


def _nothing(stage: Stage) -> None:
    """Both requests are under way together."""


def _restart(stage: Stage) -> None:
    stage.await_answers()
    stage.sim.scene("all servers restart")
    for group, names in stage.groups.items():
        stage.lead(group, stage.leaders[group], names)


def _restore(stage: Stage) -> None:
    stage.await_answers()
    stage.sim.scene("the servers take snapshots")
    stage.shell.compact()
    _restart(stage)


def _move(stage: Stage) -> None:
    stage.await_answers()
    group = GROUPS[GROUPS.index(stage.owners[0]) - 1]
    stage.sim.scene(f"shard 0 moves to group {group}")
    stage.move({0: group})


def _overwrite(stage: Stage) -> None:
    """Without a write between them, two equal puts or gets would look like one."""
    stage.await_answers()
    stage.call(stage.clients[-1], ["append", "x", "2"])


def _in_step(stage: Stage, operation: Operation, between: Between) -> list[Any]:
    first, second = stage.clients[:2]
    stage.begin(first, operation)
    between(stage)
    stage.call(second, operation)
    return [stage.results[first], stage.results[second]]


def _on_store(sim: Simulation, case: tuple[Operation, Between]) -> None:
    operations = StoreOperations(sim)
    stage = Stage(sim, sim.start("crowd", FaultyCrowdShell), operations)
    *_, reader = (stage.join() for _ in range(3))
    for _ in range(_ROUNDS):
        _in_step(stage, *case)
        stage.call(reader, ["get", "x"])
        operations.judge_order("x")


def _on_shards(sim: Simulation, case: tuple[Sequence[str], Between]) -> None:
    """The check of histories needs appends that differ, so these results are compared with the only right ones."""
    keys, between = case
    stage = Stage(sim, sim.start("crowd", FaultyCrowdShell), Transactions(sim), "ababc")
    first, second = stage.join(), stage.join()
    steps = [*(["append", key, "1;"] for key in keys), *(["get", key] for key in keys)]
    for earlier in range(0, 2 * _ROUNDS, 2):
        read = [result[len(keys) :] for result in _in_step(stage, steps, between)]
        right = [["1;" * count] * len(keys) for count in (earlier + 1, earlier + 2)]
        text = f"{first} and {second} ran equal transactions, which read {brief(read[0])} and {brief(read[1])}"
        text += f"; one has to read {brief(right[0])}, and the other {brief(right[1])}"
        sim.insist(sorted(read) == right, "strictly-serializable", text, "an append is lost or repeated")


def store_rows(*, snapshots: bool) -> Iterator[Row]:
    ways: list[Between] = [_nothing, Stage.await_answers, _overwrite, _restore if snapshots else _restart]
    return listed_rows("alike", _TOPIC, _on_store, list(product(_STORE_OPERATIONS, ways)))


def shard_rows() -> Iterator[Row]:
    ways: list[Between] = [_nothing, Stage.await_answers, _restart, _move]
    keys = (["0k0"], ["0k0", "1k1"], ["0k0", "2k2"])  # one shard, two groups, and two shards of one group
    return listed_rows("alike", _TOPIC, _on_shards, list(product(keys, ways)))
