"""These cases give odd keys, odd texts and equal operations to a service, and read them after its state has travelled.

One client works alone on the stand-in for Raft, so each operation has only one right result.
"""

from collections import defaultdict
from itertools import cycle
from typing import Any

from capstan.course.labs.search.stage import Operation, Stage
from capstan.course.labs.shells.faulty_crowd import FaultyCrowdShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.kv import StoreOperations
from capstan.course.labs.trials.service import brief
from capstan.course.labs.trials.shards import GROUPS, MOVE_SECONDS, SHARDS, Transactions

TEXTS = ("", " ", "0", "007", "None", "a,b;c+d/e|f:g=h", "\n\"'\\", "é\0", "k", "K")
MANY_KEYS = 120
CONFIGURATIONS = 12
"""So many configurations take their numbers beyond one digit."""


def _expect(stage: Stage, operation: Operation, expected: Any) -> None:
    client = stage.clients[0]
    result = stage.call(client, operation)
    text = f"{client} answered {brief(operation)} with {brief(result)}, not {brief(expected)}"
    stage.sim.insist(result == expected, "own-answer", text, f"{client} got a wrong result")


def in_snapshots(sim: Simulation) -> None:
    operations = StoreOperations(sim)
    stage = Stage(sim, sim.start("crowd", FaultyCrowdShell), operations)
    client, stage.narrates = stage.join(), False
    values = dict(zip([*TEXTS, *(f"key-{number}" for number in range(MANY_KEYS))], cycle(TEXTS[::-1])))
    sim.scene(f"{client} puts odd texts into {len(values)} keys, some of which are odd too")
    for key, value in values.items():
        _expect(stage, ["put", key, value], None)
    sim.scene("all servers restart from their snapshots, and the keys are read")
    stage.shell.compact()
    stage.lead("", stage.leaders[""], stage.servers)
    for key, value in values.items():
        _expect(stage, ["get", key], value)


def in_moves(sim: Simulation) -> None:
    stage = Stage(sim, sim.start("crowd", FaultyCrowdShell), Transactions(sim), "ababc")
    client, stage.narrates = stage.join(), False
    values: dict[str, str] = defaultdict(str)

    def run(steps: Operation) -> None:
        results: list[str | None] = []
        for _, key, *text in steps:
            values[key] += "".join(text)
            results.append(None if text else values[key])
        _expect(stage, steps, results)

    sim.scene(f"{client} appends odd texts to odd keys, and runs each transaction twice")
    for key, text in zip(["0", *(f"0{text}0" for text in TEXTS)], cycle(TEXTS[::-1])):
        for steps in 2 * [[["append", key, text], ["append", key, text], ["append", "1", text], ["get", key]]]:
            run(steps)
    sim.scene(f"{client} appends to {MANY_KEYS} further keys")
    for first in range(0, MANY_KEYS, 4):
        run([["append", f"0key-{number}-0", str(number)] for number in range(first, first + 4)])
    sim.scene(f"{CONFIGURATIONS} configurations appear, of which some move nothing and some leave a group no shard")
    for number in range(CONFIGURATIONS):
        everything = dict.fromkeys(range(SHARDS), GROUPS[number // 3 % len(GROUPS)])
        stage.move(({}, everything, {0: sim.rng.choice(GROUPS)})[number % 3])
        stage.proceed(MOVE_SECONDS * (number % 2))
    sim.scene("all servers restart, and the keys are read")
    for group, names in stage.groups.items():
        stage.lead(group, stage.leaders[group], names)
    keys = list(values)
    for first in range(0, len(keys), 4):
        run([["get", key] for key in keys[first : first + 4]])
