"""In these cases something comes late: a copy to a leader that lags behind its log, or a shard to its new owner.

They run on the stand-in for Raft, with the operations, the faults and the judgement of `mixtures`.
"""

from collections.abc import Callable, Sequence
from functools import partial
from itertools import product

from capstan.course.labs.search.holding import Case, Row
from capstan.course.labs.search.mixtures import GLANCE_SECONDS, MIXED, RETRY_SECONDS, Maker, ShardMixture
from capstan.course.labs.shells.faulty_crowd import FaultyCrowdShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.shards import GROUPS

QUIET_SECONDS = 6.0
"""A timer that its server does not renew has ended after this time."""
LOWER, HIGHER = 0, 1
_LAGGING = "late copies reach a new leader before it has applied its log"
_ORPHANS = "a shard moves slowly with the transaction of a crashed client"


def _begin_store(make: Maker, sim: Simulation) -> Case:
    shell, lengths = sim.start("crowd", FaultyCrowdShell), dict[str, int]()
    make(sim, shell, lengths).measure()

    def play(number: int) -> bool:
        rng = sim.rng
        rng.seed(f"lagging/{number}/{sim.seed}")
        case = make(sim, shell, lengths)
        for client in rng.choices(case.alive, k=rng.randint(2, 5)):
            case.stage.call(client, case.draw())
        case.begin()
        case.mix(rng.randint(0, 2), rng.choice((0, 1)))
        case.ambush("", rng.choice((0, rng.random())), [*case.stage.clients, *case.stage.servers])
        case.end_fault()
        case.release()
        case.stage.await_answers()
        case.judge()
        return True

    return play


def store_row(make: Maker) -> Row:
    return Row("lagging", MIXED, _LAGGING, partial(_begin_store, make))


class Latecomer(ShardMixture):
    """A transaction on two shards, or a move of one of them, stops at a given message."""

    TOGETHER = 0.0

    @property
    def pair(self) -> list[int]:
        return sorted(self._shards[:2])

    def appends(self) -> list[list[str]]:
        return [self.step(True, shard, "k") for shard in self.rng.sample(self.pair, 2)]

    def spare(self) -> str:
        """Returns a group that has neither of the two shards."""
        owners = [self.stage.owners[shard] for shard in self.pair]
        return self.rng.choice([group for group in GROUPS if group not in owners])

    def assign(self, moves: dict[int, str]) -> None:
        self.sim.scene(" and ".join(f"shard {shard} moves to group {group}" for shard, group in moves.items()))
        self.stage.move(moves)

    def lag(self, number: int, kind: str, place: int, *, partly: bool, requests: bool) -> None:
        """Gives a shard a past of moves and writes, whose messages then reach a lagging leader in each group.

        Copies of the clients' `requests` may be left out, since they could do the lost writes once more."""
        stage, shard = self.stage, self.pair[place]
        stage.call(self.first, self.appends())
        for _ in range(self.rng.choice((1, 1, 2))):
            self.assign({shard: self.spare()})
            stage.proceed(RETRY_SECONDS)
            stage.call(self.rng.choice(self.alive), self.appends())
            stage.call(self.rng.choice(self.alive), [self.step(True, shard, "k")])
        stage.proceed(GLANCE_SECONDS)
        if kind == "move":
            self.hold(number, self.apart(), partial(self.assign, {shard: self.destination(shard)}))
        else:
            self.hold(number, self.apart(), partial(stage.begin, self.first, self.appends()))
        senders = [*stage.clients, *stage.servers] if requests else stage.servers
        for group in GROUPS:
            # This request too arrives before the new leader has applied its log.
            if reads := [self.step(False, owned, "k") for owned in self.pair if stage.owners[owned] == group]:
                self.attempt(reads, 0.0)
            self.ambush(group, self.rng.random() if partly else 0, senders)
        stage.proceed(RETRY_SECONDS)
        # The held messages are from before the copies, and so could repair what those have spoiled.
        self.sim.scene("the fault ends, and the held messages are lost")
        stage.shell.heal()
        stage.await_answers()
        self.judge()

    def orphan(self, number: int, places: Sequence[int], *, to_spare: bool) -> None:
        """Moves shards with a crashed client's transaction. No later event reminds the new owner of it.

        A shard goes to the spare group, or to that of the other shard."""
        stage, pair = self.stage, self.pair
        self.hold(number, self.apart(), partial(stage.begin, self.first, self.appends()))
        self.replace(self.first)
        self.assign({pair[place]: self.spare() if to_spare else stage.owners[pair[1 - place]] for place in places})
        stage.proceed(QUIET_SECONDS)
        self.sim.scene(f"the fault ends after {QUIET_SECONDS:g} s, and the held messages are lost")
        stage.shell.heal()
        stage.proceed(QUIET_SECONDS)
        # A transaction on both shards could start a timer, and so bring the forgotten one to its end.
        for shard in self.rng.sample(pair, 2):
            stage.call(self.first, [self.step(False, shard, "k")])
        self.judge()


Variant = Callable[[Latecomer, int], None]


def _begin_shards(kind: str, variants: Sequence[Variant], sim: Simulation) -> Case:
    """Returns a case for each variant at each message of this kind of beginning."""
    shell, lengths = sim.start("crowd", FaultyCrowdShell), dict[str, int]()
    Latecomer(sim, shell, lengths).measure()
    cases = list(product(range(1, lengths[kind] + 1), variants))

    def play(number: int) -> bool:
        if not 1 <= number <= len(cases):
            return False
        message, variant = cases[number - 1]
        sim.rng.seed(f"{kind}/{number}/{sim.seed}")
        variant(Latecomer(sim, shell, lengths), message)
        return True

    return play


def _lagging_row(way: int, kind: str) -> Row:
    variants = [
        partial(Latecomer.lag, kind=kind, place=place, partly=partly, requests=requests)
        for place in (LOWER, HIGHER)
        for partly, requests in ((False, False), (False, True), (True, True))
    ]
    return Row("lagging", way, _LAGGING, partial(_begin_shards, kind, variants))


def _orphan_row(way: int, *, to_spare: bool) -> Row:
    moved = ([LOWER], [HIGHER], [LOWER, HIGHER])
    variants = [partial(Latecomer.orphan, places=places, to_spare=to_spare) for places in moved]
    return Row("orphan", way, _ORPHANS, partial(_begin_shards, "two", variants))


SHARD_ROWS = [
    _lagging_row(MIXED, "move"),
    _lagging_row(MIXED + 1, "two"),
    _orphan_row(MIXED, to_spare=True),
    _orphan_row(MIXED + 1, to_spare=False),
]
