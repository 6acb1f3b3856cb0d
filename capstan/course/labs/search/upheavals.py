"""In these cases the service itself changes while a message is held back.

Servers restart, a certain server comes to lead, a day passes, or a shard moves. The operations, the counting of
messages and the judgement are those of `held_service`. A few rows hold nothing back, and try partitions in turn.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import combinations, permutations, product

from capstan.course.labs.search.held_service import (
    AFTERMATH_SECONDS,
    BLOCKED_SECONDS,
    ELECTION_SECONDS,
    RETRY_SECONDS,
    HeldService,
    HeldShards,
    HeldStore,
)
from capstan.course.labs.search.holding import OVERTAKEN, STALLED, Case, Held, Row, is_raft
from capstan.course.labs.simulation import Parcel, Simulation
from capstan.course.labs.trials.bounds import DAY
from capstan.course.labs.trials.kv import LIST, Store
from capstan.course.labs.trials.raft.member import HEARTBEAT, is_quorum
from capstan.course.labs.trials.service import MAX_STEPS, brief
from capstan.course.labs.trials.service_hosts import Server
from capstan.course.labs.trials.shards import GROUPS, NEWS_SECONDS, Shards

LINGERING, RESTARTED, REELECTED, PROMOTED, SPLIT = range(5, 10)
"""The ways of these rows go on from those of `held_service`."""
AGED, MOVED, CHAINED = 10, 12, 14
"""In each of these ways the shard of x hears nothing, and in the next way that of y."""
NEIGHBOURED = 16
"""In this way and the next three, the shard of x or y hears nothing, and its group has a lower or a higher shard."""
SUCCEEDED, UNHEARD, STUCK = 20, 21, 22
JUMPS = 3
ROUND_SECONDS = 0.6
"""This time is enough for a retry, or for the few commits of a move."""
FILLERS = 6
"""So many writes take the log far enough for a follower to need a snapshot."""
BUSY_READS = 5
"""So many reads put a shard's counters ahead of those of the other shards."""


class Upheaval[Stage: HeldService]:
    """Holds back the k-th message and all later ones from and to its client, while a subclass acts in `during`."""

    def __init__(self, stage: Stage) -> None:
        self.stage, self.sim, self.service = stage, stage.sim, stage.service
        self.late, self.aside = Held(self.sim), Held(self.sim)
        self.holding = False
        stage.introduce(self.service.clients)

    def before(self) -> None:
        """Acts before the operation begins."""

    def during(self, sprung: Parcel) -> None:
        raise NotImplementedError

    def sort(self, parcel: Parcel) -> Held | None:
        sprung, identify = self.stage.trap.sprung, self.stage.identify
        assert sprung is not None
        if self.holding and parcel.time == sprung.time and identify(parcel) == identify(sprung):
            return self.late
        return self.aside if self.stage.first.name in (parcel.src, parcel.dst) else None

    def play(self, k: int) -> bool:
        stage = self.stage
        stage.prepare()
        self.before()
        stage.pause()
        self.holding = True
        stage.trap.set(k, self.sort)
        stage.begin()
        sprung = stage.trap.sprung
        if sprung:
            self.sim.scene(self.describe(sprung, k), "loss")
            self.during(sprung)
            self.release()
            self.sim.run(AFTERMATH_SECONDS)
            # The first client's retry could complete what is half done, so another client looks first.
            stage.attempt(stage.others, stage.reads()[-1], BLOCKED_SECONDS)
        stage.trap.clear()
        self.sim.heal()
        self.aside.deliver()
        stage.conclude()
        return sprung is not None

    def describe(self, sprung: Parcel, k: int) -> str:
        return f"its message number {k}, from {sprung.src} to {sprung.dst}, is held back"

    def release(self) -> None:
        if self.holding:
            self.sim.scene("the messages that were held back arrive")
            self.holding = False
            self.late.deliver()

    def let_others_work(self) -> None:
        for operation in self.stage.meanwhile():
            self.stage.attempt(self.stage.others, operation, RETRY_SECONDS)


class Lingering(Upheaval[HeldStore]):
    """The operation ends without the held message, which arrives before its client has begun another."""

    def sort(self, parcel: Parcel) -> Held | None:
        return self.late if super().sort(parcel) is self.late else None

    def during(self, sprung: Parcel) -> None:
        self.sim.scene("the operation goes on without it")
        self.sim.run(RETRY_SECONDS, lambda: not self.stage.first.operation)
        self.let_others_work()


# ── a certain server comes to lead ───────────────────────────────────────────────────────────────────────────


def _elect(server: Server) -> None:
    """Keeps the rest of the group without power until the server asks for votes. Nothing depends on its winning."""
    sim, group = server.sim, server.group
    others = [other for other in group.servers.values() if other is not server]
    names = f"{', '.join(other.name for other in others[:-1])} and {others[-1].name}"
    sim.scene(f"{names} are without power until {server.name} asks for votes", "poweroff", 0)
    for other in others:
        other.crash()
    sim.run(ELECTION_SECONDS, lambda: server.member.node.role != "follower")
    for other in others:
        other.restart()
    sim.run(ELECTION_SECONDS, group.leader)


class Election[Stage: HeldService](Upheaval[Stage]):
    """A server is elected, and gets a new request and the held message before it has committed anything."""

    def __init__(self, stage: Stage) -> None:
        super().__init__(stage)
        self._elected = ""
        self._requests, self._appends = Held(self.sim), Held(self.sim)

    def before(self) -> None:
        self.stage.introduce([self.stage.first])

    def sort(self, parcel: Parcel) -> Held | None:
        if place := super().sort(parcel):
            return place
        if parcel.src == self._elected and parcel.kind == "raft.Append":
            return self._appends
        if parcel.dst == self._elected and self.stage.group_of(parcel.src) is None:
            return self._requests
        return None

    def elect(self, server: Server) -> None:
        self._elected = server.name
        self.stage.attempt(self.stage.others, self.stage.question(server), 0)
        _elect(server)
        self.sim.scene(f"the requests to {server.name} arrive before it has committed an entry of its term")
        self.stage.pause()
        self._requests.deliver()
        self.release()
        self._elected = ""
        self._requests.deliver()
        self._appends.deliver()
        self.sim.run(RETRY_SECONDS, lambda: not any(client.operation for client in self.stage.others))

    def cut_off(self, server: Server) -> None:
        self.sim.scene(f"a partition cuts off {server.name}", "partition")
        self.sim.cuts = [[server.name]]

    def bring_back(self, server: Server) -> None:
        self.sim.scene(f"{server.name} is reached again, and catches up")
        self.sim.heal()
        applied = max(len(member.applied) for member in server.group.members.values())
        self.sim.run(ELECTION_SECONDS, lambda: len(server.member.applied) >= applied)
        self.stage.pause()


class Restarted[Stage: HeldService](Election[Stage]):
    """The leader restarts and leads again, so whatever it has counted in its memory begins anew."""

    def during(self, sprung: Parcel) -> None:
        if not is_raft(sprung):  # Else the other clients' entries would commit the held one.
            self.let_others_work()
        if leader := self.stage.leader_at(sprung):
            self.sim.scene(f"{leader.name} restarts", "poweroff", 0)
            leader.crash()
            leader.restart()
            self.elect(leader)


class Reelected[Stage: HeldService](Election[Stage]):
    """The leader is replaced, and later leads again with all that it has kept in its memory."""

    def during(self, sprung: Parcel) -> None:
        if old := self.stage.leader_at(sprung):
            self.cut_off(old)
            self.sim.run(ELECTION_SECONDS, lambda: old.group.leader() not in (None, old.member))
            self.let_others_work()
            self.bring_back(old)
            self.elect(old)


class Promoted(Election[HeldStore]):
    """A follower misses the operation, catches up without a restart, and leads."""

    def before(self) -> None:
        super().before()
        self.sim.run(HEARTBEAT + AFTERMATH_SECONDS)  # The follower applies what the operation is to replace.
        group = self.stage.store.group
        self._follower = group.servers[self.sim.rng.choice(group.leading_server().member.peers)]
        self.cut_off(self._follower)

    def during(self, sprung: Parcel) -> None:
        store = self.stage.store
        self.sim.scene(f"{self.stage.others[0].name} appends {FILLERS} times to another key")
        for _ in range(FILLERS):
            store.call(self.stage.others[0], ["append", LIST, store.next_value()])
        self.bring_back(self._follower)
        self.elect(self._follower)


def _splits(sim: Simulation) -> Case:
    """Returns a case for each set of servers that leaves a quorum: the client reaches that set too, or it does not."""
    store = Store(sim)
    names, client = list(store.group.servers), store.clients[0]
    sides = [side for size in range(1, len(names)) for side in combinations(names, size)]
    cases = [(side, seen) for side in sides if is_quorum(sim, set(names) - set(side)) for seen in (False, True)]

    def play(number: int) -> bool:
        if not 1 <= number <= len(cases):
            return False
        side, seen = cases[number - 1]
        if store.group.leading_server().name not in side:
            _elect(store.group.servers[side[0]])
        store.call(client, ["get", LIST])
        unreached = "the other servers" if seen else "all other hosts"
        sim.scene(f"a partition cuts off {' and '.join(side)} from {unreached}", "partition")
        sim.cuts, store.past_cuts = [[name] for name in side], seen
        store.call(client, ["append", LIST, store.next_value()])
        store.call(client, ["get", LIST])
        store.heal()
        return True

    return play


def _unheard(sim: Simulation) -> Case:
    """Returns a case for each operation on each state of a key, which a client gives to a leader without a quorum.

    Most of them would change nothing there, and so tempt the leader or the client to answer without the log."""
    store = Store(sim)
    client = store.clients[0]
    store.call(client, ["get", LIST])
    cases = [
        (value, operation)
        for value in ("old", "", None)
        for old in [value or ""]
        for operation in (["get"], ["put", old], ["append", ""], ["cas", old, old], ["cas", "other", old])
    ]

    def play(number: int) -> bool:
        if not 1 <= number <= len(cases):
            return False
        value, (name, *values) = cases[number - 1]
        key, leader = f"key-{number}", store.group.leading_server()
        operation = [name, key, *values]
        if value is not None:
            sim.scene(f"{client.name} puts {value!r} into {key!r}")
            store.call(client, ["put", key, value])
        sim.run(AFTERMATH_SECONDS)
        sim.scene(f"a partition cuts off {leader.name} and {client.name}, which begins {brief(operation)}", "partition")
        sim.cuts = [[leader.name, client.name]]
        store.ask(client, operation)
        sim.run(ROUND_SECONDS, lambda: not client.operation)
        text = f"{client.name} answered {brief(operation)}, although it reached only {leader.name}"
        sim.insist(client.operation, "minority-silent", text, "an answer that the majority does not know of")
        sim.scene("the fault ends")
        store.settle()
        store.operations.judge_order(key)
        return True

    return play


# ── one shard hears nothing ──────────────────────────────────────────────────────────────────────────────────


class Deafness(Upheaval[HeldShards]):
    """From the k-th message on, the shard of the key `deaf` hears neither the first client nor the other groups.

    It still hears the other clients. `hearing` is the transaction's other key."""

    def __init__(self, stage: HeldShards, deaf: str) -> None:
        super().__init__(stage)
        self.deaf, self.hearing = deaf, "y" if deaf == "x" else "x"
        self.groups: list[str] = []

    def before(self) -> None:
        # The two ends of a move are the group of x and the spare one.
        receives = self.stage.kind == "move" and self.deaf == "y"
        self.groups = [self.stage.spare() if receives else self.stage.owner(self.deaf)]

    def sort(self, parcel: Parcel) -> Held | None:
        group_of = self.stage.group_of
        if group_of(parcel.dst) not in self.groups:
            return None
        if parcel.src == self.stage.first.name:
            return self.aside
        return self.late if self.holding and group_of(parcel.src) not in (None, *self.groups) else None

    def describe(self, sprung: Parcel, k: int) -> str:
        senders = f"{self.stage.first.name} and the other groups"
        return f"from its message number {k} on, what {senders} send to group {' or '.join(self.groups)} is held back"

    def let_others_do(self, *transactions: str, seconds: float = ROUND_SECONDS) -> None:
        for text in transactions:
            self.stage.attempt(self.stage.others, self.stage.steps(text), seconds)


class Aged(Deafness):
    """A day passes, so that whatever ends with time does so."""

    def during(self, sprung: Parcel) -> None:
        self.sim.scene(f"a day passes in {JUMPS} jumps of the clocks")
        for _ in range(JUMPS):
            self.sim.run(BLOCKED_SECONDS)
            for host in self.service.hosts.values():
                host.skip(DAY / JUMPS)
        self.sim.run(BLOCKED_SECONDS)
        self.let_others_do(f"r{self.hearing}", f"r{self.deaf} a{self.deaf}", seconds=BLOCKED_SECONDS)


class Moved(Deafness):
    """The deaf shard moves with its half of the transaction, and is then read."""

    def before(self) -> None:
        self.stage.introduce([self.stage.first])
        self.groups = [self.stage.owner(self.deaf), self.stage.spare()]

    def during(self, sprung: Parcel) -> None:
        self.sim.run(AFTERMATH_SECONDS)
        self.stage.move(self.deaf)
        self.sim.run(NEWS_SECONDS + ROUND_SECONDS)
        self.let_others_do(f"r{self.hearing}", f"r{self.deaf} a{self.deaf}")


class Chained(Deafness):
    """A second transaction leads from the hearing shard to a third. A client reads there, and then writes to the
    deaf shard. If it has seen the second transaction, its write must not end up before the first one."""

    def __init__(self, stage: HeldShards, deaf: str) -> None:
        super().__init__(stage, deaf)
        for client in stage.others:
            self.service.call(client, stage.steps("rz"))

    def before(self) -> None:
        super().before()
        for _ in range(BUSY_READS):
            self.service.call(self.stage.others[-1], self.stage.steps("rz"))

    def during(self, sprung: Parcel) -> None:
        self.sim.run(AFTERMATH_SECONDS)
        self.let_others_do(f"a{self.hearing} az", "rz", f"a{self.deaf}", seconds=BLOCKED_SECONDS)


class Neighboured(Deafness):
    """The key z lies in another shard of the deaf group, which can run a transaction on the two without a message."""

    def during(self, sprung: Parcel) -> None:
        self.sim.run(AFTERMATH_SECONDS)
        self.let_others_do(f"r{self.hearing}", f"rz r{self.deaf}", f"az a{self.deaf}", seconds=BLOCKED_SECONDS)


# ── groups do not reach each other ───────────────────────────────────────────────────────────────────────────


class Succeeded(Upheaval[HeldShards]):
    """From the k-th message on, nothing passes between the groups, and both that take part lose their leaders.

    The messages are lost and the client crashes, so the new leaders have only their logs to go on with."""

    def before(self) -> None:
        self.stage.introduce([self.stage.first])
        self._groups = [
            self.stage.owner("x"),
            self.stage.spare() if self.stage.kind == "move" else self.stage.owner("y"),
        ]

    def sort(self, parcel: Parcel) -> Held | None:
        if self.holding and self.stage.group_of(parcel.src) != self.stage.group_of(parcel.dst):
            return self.late
        return None

    def describe(self, sprung: Parcel, k: int) -> str:
        return f"from its message number {k} on, only the messages inside each group arrive"

    def during(self, sprung: Parcel) -> None:
        stage, sim = self.stage, self.sim
        if stage.first.operation:
            sim.scene(f"{stage.first.name} crashes, and never returns", "kill", 0)
            stage.first.crash()
        sim.run(HEARTBEAT + AFTERMATH_SECONDS)  # The followers apply the last step while they still follow.
        groups = [self.service.groups[name] for name in self._groups]
        leaders = [group.leading_server() for group in groups]
        sim.scene(f"{leaders[0].name} and {leaders[1].name} are without power until other servers lead", "poweroff", 0)
        for leader in leaders:
            leader.crash()
        sim.run(ELECTION_SECONDS, lambda: all(group.leader() for group in groups))
        sim.run(BLOCKED_SECONDS)  # What a new leader sends only once is lost too.
        sim.scene("all faults end")
        self.holding, self.late = False, Held(sim)
        self.service.heal()
        stage.first = next(client for client in self.service.clients if client not in stage.others)


def _stuck_moves(down: str, giver: str, taker: str, sim: Simulation) -> Case:
    """Returns a case in which one move can go on, while each of its groups has a stuck move in each direction.

    The shard that can move is the highest or the lowest, so that a group that works in any order meets a stuck one."""
    stuck = [(giver, down), (down, giver), (taker, down), (down, taker)]
    passing = len(stuck) if giver < taker else 0
    moves = [*stuck[:passing], (giver, taker), *stuck[passing:]]

    def play(number: int) -> bool:
        if number != 1:
            return False
        shards = Shards(sim, [old for old, _ in moves])
        shards.window_messages = MAX_STEPS  # The seeds judge the budget.
        client = shards.clients[0]
        shards.call(client, shards.touch(passing))
        sim.run(ROUND_SECONDS)
        sim.scene(f"a partition cuts off group {down}", "partition")
        sim.cuts = [shards.servers_of[down]]
        text = ", ".join(f"{shard} from {old} to {new}" for shard, (old, new) in enumerate(moves))
        sim.scene(f"the next configuration moves the shards {text}")
        shards.assign({shard: new for shard, (_, new) in enumerate(moves)})
        sim.run(NEWS_SECONDS + ROUND_SECONDS)
        sim.scene(f"{client.name} uses shard {passing}, which moves between the other two groups")
        shards.call(client, shards.touch(passing), "others-go-on")
        sim.scene("the partition ends")
        shards.heal()
        for pair in ((0, 1), (2, 3), (4,)):
            shards.call(client, shards.touch(*pair))
        return True

    return play


# ── the rows ─────────────────────────────────────────────────────────────────────────────────────────────────

_ELECTIONS = "a message is held back while servers restart, catch up or are elected again"


def _rows[Stage: HeldService](
    way: int,
    topic: str,
    upheaval: Callable[[Stage], Upheaval[Stage]],
    stage: Callable[[Simulation, str, int], Stage],
    kinds: Sequence[str],
    counting: int = OVERTAKEN,
) -> Iterator[Row]:
    """Yields a row for each kind. `counting` is the way of the stage, which decides whether Raft's messages count."""

    def begin(kind: str, sim: Simulation) -> Case:
        return upheaval(stage(sim, kind, counting)).play

    for kind in kinds:
        yield Row(kind, way, topic, partial(begin, kind))


def _deaf_rows(way: int, upheaval: Callable[..., Deafness], kinds: Sequence[str]) -> Iterator[Row]:
    topic = "a shard hears nothing of a transaction while a day passes, it moves, or a third shard is used"
    for number, deaf in enumerate("xy", way):
        yield from _rows(number, topic, partial(upheaval, deaf=deaf), HeldShards, kinds)


def _neighbour_rows() -> Iterator[Row]:
    topic = "a shard hears nothing of a transaction while it is used with another shard of its group"
    for way, (deaf, neighbour) in enumerate(product("xy", (0, 4)), NEIGHBOURED):
        owners = "aaaba" if deaf == "x" else "babbb"
        stage = partial(HeldShards, shard_of={"x": 1, "y": 3, "z": neighbour}, owners=owners)
        yield from _rows(way, topic, partial(Neighboured, deaf=deaf), stage, ("writes",))


def _stuck_rows() -> Iterator[Row]:
    topic = "one move can go on among four that are stuck"
    for down, giver, taker in permutations(GROUPS):
        yield Row(down + giver + taker, STUCK, topic, partial(_stuck_moves, down, giver, taker))


def snapshot_rows(start: Callable[[Simulation], Store]) -> Iterator[Row]:
    """Yields the rows for a store that takes snapshots, which `start` makes."""
    stage = partial(HeldStore, start=start)
    yield from _rows(PROMOTED, _ELECTIONS, Promoted, stage, HeldStore.OUTCOMES)
    yield from _rows(RESTARTED, _ELECTIONS, Restarted, stage, ("get", "miss", "clear"))


UNHEARD_ROW = Row("alone", UNHEARD, "a leader without a quorum gets operations that change nothing", _unheard)
STORE_ROWS = [
    *_rows(LINGERING, "a message arrives after its operation has ended", Lingering, HeldStore, HeldStore.OUTCOMES),
    *_rows(RESTARTED, _ELECTIONS, Restarted, HeldStore, HeldStore.OUTCOMES, STALLED),
    *_rows(REELECTED, _ELECTIONS, Reelected, HeldStore, HeldStore.KINDS[STALLED], STALLED),
    Row("split", SPLIT, "each minority of the servers is cut off", _splits),
]
SHORT_SHARD_ROWS = [
    *_stuck_rows(),
    *_rows(SUCCEEDED, "leaders are lost while the groups are apart", Succeeded, HeldShards, ("move", "writes")),
    *_neighbour_rows(),
    *_deaf_rows(AGED, Aged, ("writes", "move")),
]
SHARD_ROWS = [
    *_deaf_rows(MOVED, Moved, ("writes",)),
    *_deaf_rows(CHAINED, Chained, ("writes",)),
]
