"""These cases measure what the servers keep in memory after faults and after moves, on the stand-in for Raft."""

from collections.abc import Callable, Sequence
from functools import partial
from itertools import count, cycle, product

from capstan.course.labs.search.holding import Case, Row
from capstan.course.labs.search.stage import Operation, Stage
from capstan.course.labs.shells.crowd import COMMIT_SECONDS
from capstan.course.labs.shells.faulty_crowd import FORWARD, Fault, FaultyCrowdShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.kv import MEMORY_ROUNDS, StoreOperations, judge_growth, memory_round
from capstan.course.labs.trials.service import PATIENCE, brief
from capstan.course.labs.trials.shards import BALLAST, MOVE_SECONDS, Transactions, judge_leftovers

LEFTOVERS = 29
"""This is the way of the rows."""
MOMENT = 10 * COMMIT_SECONDS
RETRY_SECONDS = 1.0


def _cases[T](scene: Callable[[Simulation, FaultyCrowdShell, T], None], variants: Sequence[T], sim: Simulation) -> Case:
    shell = sim.start("crowd", FaultyCrowdShell)

    def play(number: int) -> bool:
        if not 1 <= number <= len(variants):
            return False
        sim.rng.seed(f"{number}/{sim.seed}")
        scene(sim, shell, variants[number - 1])
        return True

    return play


# ── lab 12: every operation meets the same fault ─────────────────────────────────────────────────────────────


def _lose_answers(stage: Stage, begin: Callable[[], None]) -> None:
    stage.shell.arm(Fault(1, [[stage.servers, stage.clients]], []))
    begin()
    stage.proceed(RETRY_SECONDS)
    stage.shell.heal()


def _replace_leader(keeps_pending: bool, stage: Stage, begin: Callable[[], None]) -> None:
    stage.shell.arm(Fault(1, [], [""]))
    begin()
    stage.shell.release(FORWARD, 0.0)
    stage.proceed(RETRY_SECONDS)
    successor = stage.servers[stage.servers.index(stage.leaders[""]) - 1]
    stage.lead("", successor, keeps_pending=keeps_pending)
    stage.shell.heal()


_FAULTS: dict[str, Callable[[Stage, Callable[[], None]], None]] = {
    "nothing else fails": lambda stage, begin: begin(),
    "the first answers to each operation are lost": _lose_answers,
    "each operation is committed by the next leader": partial(_replace_leader, True),
    "each operation is first proposed by a leader that is then replaced": partial(_replace_leader, False),
}


def _repeated_fault(sim: Simulation, shell: FaultyCrowdShell, fault: str) -> None:
    """Repeats the measurement of rule 5 under a fault. Both measurements come at the same point of its cycle."""
    stage, values, sizes = Stage(sim, shell, StoreOperations(sim)), map(str, count(1000)), []
    clients = [stage.join(), stage.join()]
    hosts, stage.narrates = [*clients, *stage.servers], False
    sim.scene("two clients work on the same two keys, and copies of all messages arrive after each operation")
    sim.scene(fault)

    def begin(operations: list[Operation]) -> None:
        for client, operation in zip(clients, operations, strict=True):
            stage.begin(client, operation)

    for rounds in MEMORY_ROUNDS:
        for _ in range(rounds):
            for operations in memory_round(values):
                first = stage.report.messages
                _FAULTS[fault](stage, partial(begin, operations))
                stage.await_answers()
                end = stage.report.messages
                # A copy that the leader proposes may tidy up after one at a follower, so the last ones miss the leader.
                for unreached in ([], [stage.leaders[""]]):
                    stage.proceed(shell.repeat(first, end, hosts, unreached, FORWARD, 0.0) + MOMENT)
        stage.proceed(PATIENCE)
        sizes.append(shell.memory())
    judge_growth(sim, stage.servers, *sizes)


# ── lab 15: a shard is filled by transactions of each shape, and moves ───────────────────────────────────────

_FILLED = 2
_PARTNERS = (0, 1, 3, 4)
_OWNERS = "baaab"
"""The filled shard has a lower and a higher neighbour in its own group, and in another."""
_SHAPES = ("ax ry", "ay ax rx")
"""`ax` appends to the filled shard, and `ry` reads the other one."""
_ROUTES = ("c", "b", "bc", "cb", "bac")
"""A route lists the groups that the configurations give the shard to."""
_PIECE = 1000


def _filled_move(sim: Simulation, shell: FaultyCrowdShell, variant: tuple[tuple[str, int], str]) -> None:
    (shape, partner), route = variant
    stage = Stage(sim, shell, Transactions(sim), _OWNERS)
    client, stage.narrates = stage.join(), False

    def steps(letter: str, text: str) -> Operation:
        keys = {"x": f"{_FILLED}{letter}{_FILLED}", "y": f"{partner}{letter}{partner}"}
        texts = {"x": text, "y": ";"}
        words = map(tuple, shape.split())
        return [["get", keys[name]] if verb == "r" else ["append", keys[name], texts[name]] for verb, name in words]

    stage.proceed(RETRY_SECONDS)
    before = shell.memory()
    example = brief(steps("k", "..."))
    sim.scene(f"shard {_FILLED} of group {_OWNERS[_FILLED]} gets {BALLAST} bytes from transactions such as {example}")
    for _ in range(BALLAST // _PIECE):
        stage.call(client, steps("k", sim.rng.randbytes(_PIECE // 2).hex()))
    # The results of the last transaction on each shard may stay, so these must be small.
    sim.scene(f"{client} runs small transactions on other keys of the same shards")
    for letter in "mn":
        stage.call(client, steps(letter, ";"))
    for group in route:
        sim.scene(f"shard {_FILLED} moves to group {group}")
        stage.move({_FILLED: group})
        stage.proceed(sim.rng.choice((0.0, MOMENT, RETRY_SECONDS)))
    stage.proceed(MOVE_SECONDS * len(route))
    owner = stage.groups[route[-1]]
    for name, old, new in zip(stage.servers, before, shell.memory(), strict=True):
        if name not in owner:
            judge_leftovers(sim, name, new - old, _FILLED, route[-1])
    sim.scene(f"group {route[-1]} and {client} reach only each other")
    others = [name for name in stage.servers if name not in owner]
    shell.arm(Fault(1, [[others, [client, *owner]], [[client, *owner], others]], []))
    stage.call(client, [["append", f"{_FILLED}m{_FILLED}", ";"]], "owner-serves")


_MOVES = list(zip([*product(_SHAPES, _PARTNERS), *[("ax rx", 0)] * 2], cycle(_ROUTES)))
STORE_ROW = Row(
    "memory",
    LEFTOVERS,
    "memory is measured while a fault meets every operation",
    partial(_cases, _repeated_fault, list(_FAULTS)),
)
SHARD_ROW = Row(
    "memory",
    LEFTOVERS,
    "memory is measured after a shard has got its data in several ways, and has moved",
    partial(_cases, _filled_move, _MOVES),
)
