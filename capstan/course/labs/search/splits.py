"""In these cases the servers of a store split, and the clients reach a quorum and any of the other servers.

They run on the stand-in for Raft. The minority has the old leader, so its servers send a client the wrong way.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import combinations

from capstan.course.labs.search.holding import Case, Row
from capstan.course.labs.search.stage import Stage
from capstan.course.labs.shells.faulty_crowd import FaultyCrowdShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.kv import LIST, StoreOperations
from capstan.course.labs.trials.raft.member import is_quorum, member_names

SERVERS = 4
FIRST_WAY = 30
"""Each server is the old leader in one way, from this one on."""
ELECTION_SECONDS = 1.5


@dataclass(frozen=True, slots=True)
class Split:
    """The `leader` is the one that the other servers elect, and no client reaches the `unreached` servers."""

    minority: list[str]
    leader: str
    unreached: list[str]


def _subsets(names: Sequence[str]) -> Iterator[list[str]]:
    for size in range(len(names) + 1):
        yield from map(list, combinations(names, size))


def _splits(sim: Simulation, old: str) -> Iterator[Split]:
    """Yields the splits in which the clients reach a quorum with its leader, since only those promise an answer."""
    names = member_names(sim)
    for minority in _subsets(names):
        if old not in minority:
            continue
        for unreached in _subsets(names):
            reached = [name for name in names if name not in minority and name not in unreached]
            if is_quorum(sim, reached):
                yield from (Split(minority, leader, unreached) for leader in reached)


def _play(sim: Simulation, shell: FaultyCrowdShell, old: str, split: Split) -> None:
    operations = StoreOperations(sim)
    stage = Stage(sim, shell, operations)
    sim.scene(f"{old} leads")
    stage.lead("", old)
    early, late = stage.join(), stage.join()
    for client in (early, late):
        stage.call(client, ["append", LIST, client])
    sim.scene(f"a partition cuts off {' and '.join(split.minority)} from the other servers, which elect {split.leader}")
    if split.unreached:
        sim.scene(f"the clients reach all servers but {' and '.join(split.unreached)}")
    shell.split(split.minority, split.unreached)
    stage.proceed(ELECTION_SECONDS)
    stage.lead("", split.leader)
    stage.call(early, ["append", LIST, "split"])
    stage.call(stage.join(), ["get", LIST])
    sim.scene("the minority now knows of no leader")
    shell.depose_minority()
    stage.call(late, ["get", LIST])
    operations.judge_order(LIST)


def _begin(place: int, sim: Simulation) -> Case:
    shell, old = sim.start("crowd", FaultyCrowdShell), member_names(sim)[place]
    splits = list(_splits(sim, old))

    def play(number: int) -> bool:
        if not 1 <= number <= len(splits):
            return False
        sim.rng.seed(f"{old}/{number}/{sim.seed}")
        _play(sim, shell, old, splits[number - 1])
        return True

    return play


_TOPIC = "the servers split, and the clients reach a quorum and any of the others"
ROWS = [Row("reach", FIRST_WAY + place, _TOPIC, partial(_begin, place)) for place in range(SERVERS)]
