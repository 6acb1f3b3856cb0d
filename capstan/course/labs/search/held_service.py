"""In these cases a message of a service's operation is held back while other clients work.

The student designs the messages, so no case looks into one. What a host sends at one moment counts as one message.
So do the Appends of the same entries, and the replies to them, since a quorum makes up for any one of those.
"""

from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from typing import Any

from capstan.course.labs.search.holding import (
    FAST_DISK,
    GAP_SECONDS,
    NEW_LEADER,
    OVERTAKEN,
    STALLED,
    Held,
    Trap,
    describe,
    is_raft,
)
from capstan.course.labs.simulation import Parcel, Simulation
from capstan.course.labs.trials.kv import REGISTER, Store
from capstan.course.labs.trials.service import MAX_STEPS, Service, brief
from capstan.course.labs.trials.service_hosts import Client, Server
from capstan.course.labs.trials.shards import Shards
from store.raft.messages import Append, AppendReply

BLOCKED_SECONDS = 0.15
"""After this time an operation is taken to wait for the held message, and the case goes on without its answer."""
RETRY_SECONDS, ELECTION_SECONDS = 2.0, 8.0
AFTERMATH_SECONDS = 0.05
"""The messages of this time after the answer still belong to the operation."""

Operation = list[Any]


class HeldService:
    """The first client does the operation. The others work meanwhile, and the `probe` asks an old leader.

    No check depends on the short waits: only after everything is delivered must the answers come."""

    KINDS: Mapping[int, Sequence[str]]
    """These kinds of operation are played in each way."""

    def __init__(self, service: Service, kind: str, way: int) -> None:
        self.service, self.sim, self.kind, self.way = service, service.sim, kind, way
        service.window_messages = MAX_STEPS  # The seeds judge the budget, which makes no room for these deliveries.
        if self.sim.seed == 0:
            for server in service.servers:
                server.member.sync_seconds = FAST_DISK
        self.first, *self.others = service.clients
        self.probe = self.others.pop() if way == NEW_LEADER else None
        self.trap = Trap(self.sim, self.identify)
        self._late, self._aside = Held(self.sim), Held(self.sim)
        self._old: Server | None = None
        self._probing = False
        self._knows_leaders = False

    # ── what a subclass defines ──────────────────────────────────────────────────────────────────────────────

    def operation(self, kind: str) -> Operation:
        raise NotImplementedError

    def meanwhile(self) -> Iterator[Operation]:
        """Yields the operations of the other clients, each when the one before has ended."""
        raise NotImplementedError

    def reads(self) -> list[Operation]:
        """Returns operations that reach the leader of each group in use, and show all that has happened."""
        raise NotImplementedError

    def question(self, old: Server) -> Operation:
        """Returns an operation to which a replaced leader knows only an outdated answer."""
        raise NotImplementedError

    def judge(self) -> None:
        raise NotImplementedError

    def prepare(self) -> None:
        """Writes what the operation needs to find."""

    def begin(self) -> None:
        """Begins the operation, and waits until the trap springs or the operation is over."""
        operation = self.operation(self.kind)
        self.sim.scene(f"{self.first.name} begins {brief(operation)}")
        self.service.narrated.add(self.first)
        self.service.ask(self.first, operation)
        self.sim.run(RETRY_SECONDS, lambda: self.trap.sprung or not self.first.operation)
        self.sim.run(AFTERMATH_SECONDS, lambda: self.trap.sprung)

    # ── a case ───────────────────────────────────────────────────────────────────────────────────────────────

    def play(self, k: int) -> bool:
        self._find_leaders()
        self.prepare()
        self.pause()
        self._old, self._probing = None, False
        self.trap.set(k, self._sort)
        self.begin()
        sprung = self.trap.sprung
        if sprung:
            self._hold(sprung, k)
        self.trap.clear()
        self._aside.deliver()
        self.conclude()
        return sprung is not None

    def conclude(self) -> None:
        """Waits for the answers that are due, reads the keys, and judges all that has happened."""
        self.service.await_answers(self.service.clients)
        self.sim.scene("all messages have arrived, and the keys are read")
        self.pause()
        self.service.narrated.add(self.first)
        self.service.call(self.first, self.reads()[-1])
        self.judge()

    def _find_leaders(self) -> None:
        if self._knows_leaders:
            return
        self.introduce([self.first, self.probe] if self.probe else self.service.clients)
        self._knows_leaders = self.way != NEW_LEADER

    def introduce(self, clients: Sequence[Client]) -> None:
        """Lets these clients find the leaders, so that their next operations need no retry."""
        self.service.await_leaders()
        for client in clients:
            for operation in self.reads()[:-1] or self.reads():
                self.service.call(client, operation)

    def _hold(self, sprung: Parcel, k: int) -> None:
        sim, old, text = self.sim, self._old, describe(sprung, k)
        if old:
            sim.scene(f"{text}, and so are those to and from {old.name}, until another server leads", "partition")
            sim.run(ELECTION_SECONDS, lambda: old.group.leader() not in (None, old.member))
        elif self.way == OVERTAKEN:
            sim.scene(f"{text}, and the operation goes on without it", "loss")
            sim.run(RETRY_SECONDS, lambda: not self.first.operation)
        else:
            sim.scene(text, "loss")
        # In the way OVERTAKEN the held message is to be older than its own client's next operation too.
        workers = [self.first, *self.others] if self.way == OVERTAKEN else self.others
        for operation in self.meanwhile():
            self.attempt(workers, operation, BLOCKED_SECONDS if self.way >= STALLED else RETRY_SECONDS)
            workers = self.others
        if old and self.probe:
            self._probing = True
            self.attempt([self.probe], self.question(old), AFTERMATH_SECONDS, f" with the old leader {old.name}")
        sim.scene("the messages that were held back arrive")
        self.trap.sort = self._sort_clients
        self._late.deliver()
        sim.run(BLOCKED_SECONDS, lambda: not any(client.operation for client in self.service.clients))

    def attempt(self, clients: Sequence[Client], operation: Operation, seconds: float, remark: str = "") -> None:
        """Gives an operation to the first idle client, if there is one."""
        client = next((client for client in clients if not client.operation), None)
        if client is None:
            return
        self.pause()
        self.service.ask(client, operation)
        done = self.sim.run(seconds, lambda: not client.operation)
        result = f"gets {brief(client.result)}" if done else "waits"
        self.sim.scene(f"{client.name} has begun {brief(operation)}{remark}; it {result}")
        if not done:
            self.service.narrated.add(client)

    def pause(self) -> None:
        """Lets time pass, since an operation that begins at the very moment of an answer may be ordered before it."""
        self.sim.run(GAP_SECONDS)

    # ── the network ──────────────────────────────────────────────────────────────────────────────────────────

    def group_of(self, name: str) -> str | None:
        host = self.service.hosts[name]
        return host.group.name if isinstance(host, Server) else None

    def identify(self, parcel: Parcel) -> Hashable:
        message = parcel.message
        if not is_raft(parcel):
            return parcel.src, self.sim.now
        if self.way == OVERTAKEN:
            return None  # Raft's next message makes up for it, and the service notices nothing.
        group = self.group_of(parcel.src)
        if type(message) is Append:
            return (group, parcel.kind, message.prev_index + len(message.entries)) if message.entries else None
        if type(message) is AppendReply:
            # Under one leader the service cannot tell a held reply from a held Append.
            counts = self.way == NEW_LEADER and not message.rejected
            return (group, parcel.kind, message.index) if counts else None
        return parcel.src, parcel.kind, self.sim.now

    def _sort(self, parcel: Parcel) -> Held | None:
        sprung = self.trap.sprung
        assert sprung is not None
        if parcel is sprung and self.way == NEW_LEADER:
            self._old = self.leader_at(sprung)
        if self.identify(parcel) == self.identify(sprung) and parcel.time == sprung.time:
            return self._late
        if self._old and self._old.name in (parcel.src, parcel.dst) and (is_raft(parcel) or not self._probing):
            return self._late
        same_round = parcel.kind == sprung.kind and self.group_of(parcel.src) == self.group_of(sprung.src)
        if self.way >= STALLED and is_raft(sprung) and same_round:
            return self._late
        return self._sort_clients(parcel)

    def _sort_clients(self, parcel: Parcel) -> Held | None:
        """Holds the messages that would bring a client the right answer first, and so hide a wrong one."""
        if parcel.src == self.first.name and self.way != OVERTAKEN:
            return self._aside
        old = self._old
        if old is None or self.probe is None or self.probe.name not in (parcel.src, parcel.dst):
            return None
        # A new leader that applies the probe's last request answers it again, from which the probe would learn of it.
        server = parcel.dst if parcel.src == self.probe.name else parcel.src
        return self._aside if server != old.name and self.group_of(server) == old.group.name else None

    def leader_at(self, parcel: Parcel) -> Server | None:
        for name in (parcel.src, parcel.dst):
            host = self.service.hosts[name]
            if isinstance(host, Server) and (leader := host.group.leader()):
                return host.group.servers[leader.name]
        return None


class HeldStore(HeldService):
    """In the store of lab 12, each outcome of an operation is a kind of its own.

    A `miss` is a cas that finds another value. `clear` puts the empty value, `take` is a cas to it, and `fill` is a cas
    from it."""

    KINDS: Mapping[int, Sequence[str]] = dict.fromkeys(range(STALLED + 2), ("put", "get", "append", "cas", "miss"))
    OUTCOMES = (*KINDS[STALLED], "clear", "take", "fill")

    def __init__(self, sim: Simulation, kind: str, way: int, start: Callable[[Simulation], Store] = Store) -> None:
        self.store = start(sim)
        self._before = self._absent = ""
        super().__init__(self.store, kind, way)

    def operation(self, kind: str) -> Operation:
        if kind == "get":
            return ["get", REGISTER]
        value = "" if kind in ("clear", "take") else self.store.next_value()
        if kind == "miss":
            self._absent = f"not {value}"
            return ["cas", REGISTER, self._absent, value]
        if kind in ("cas", "take", "fill"):
            return ["cas", REGISTER, self.store.latest, value]
        return ["append" if kind == "append" else "put", REGISTER, value]

    def prepare(self) -> None:
        if self.kind in ("clear", "take", "fill"):
            self.store.call(self.first, self.operation("clear" if self.kind == "fill" else "put"))
        self._before = self.store.latest

    def meanwhile(self) -> Iterator[Operation]:
        if self.way == STALLED + 1:
            yield from map(self.operation, ("cas", "append", "get"))
            return
        # A write that takes effect twice shows only if it is seen and undone in between. A cas needs what it expects.
        yield self.operation("get")
        if self.way == NEW_LEADER or self.kind not in ("cas", "miss", "take", "fill"):
            yield self.operation("put")
        else:
            yield ["put", REGISTER, self._absent if self.kind == "miss" else self._before]

    def reads(self) -> list[Operation]:
        return [self.operation("get")]

    def question(self, old: Server) -> Operation:
        # A cas that fails is a read too.
        return self.operation("cas" if self.kind == "miss" else "get")

    def judge(self) -> None:
        self.store.operations.judge_order(REGISTER)


_STEPS = {"reads": "rx ry", "writes": "ax ay", "get": "rx", "append": "ax"}
"""Each kind of transaction has these steps. `rx` reads the key x, and `ay` appends to y."""
SHARD_OF = {"x": 0, "y": 1, "z": 4}
_MEANWHILE = {
    NEW_LEADER: ["ax ay"],
    STALLED: ["rx ry ax ay"],
    STALLED + 2: ["ay", "rx ry", "ax", "ay"],
}
MOVE_SECONDS = 1.0
"""The messages of this time belong to a move."""
LATEST_MOVE = 4.0
"""The first message of a move is awaited for so many further seconds."""


class HeldShards(HeldService):
    """The keys x and y lie in shards of two groups, and x in the lower shard. The key z begins in the third group.

    `shard_of` and `owners` replace this layout."""

    KINDS: Mapping[int, Sequence[str]] = {
        STALLED: ("reads", "move"),
        STALLED + 2: ("reads",),
        NEW_LEADER: ("append", "get", "move", "writes", "reads"),
    }
    """Under one leader only a few kinds are played, since `mixtures` plays all shapes for a small part of the cost."""

    def __init__(
        self, sim: Simulation, kind: str, way: int, shard_of: Mapping[str, int] = SHARD_OF, owners: str = "ababc"
    ) -> None:
        self.shards, self._shard_of = Shards(sim, list(owners)), shard_of
        super().__init__(self.shards, kind, way)

    def steps(self, text: str) -> Operation:
        steps = []
        for verb, name in map(tuple, text.split()):
            key = self.shards.key(self._shard_of[name])
            steps.append(["get", key] if verb == "r" else ["append", key, self.shards.next_value()])
        return steps

    def operation(self, kind: str) -> Operation:
        return self.steps(_STEPS[kind])

    def owner(self, name: str) -> str:
        return self.shards.owners[self._shard_of[name]]

    def spare(self) -> str:
        """Returns the group that has neither x nor y."""
        return next(group for group in self.shards.groups if group not in (self.owner("x"), self.owner("y")))

    def move(self, name: str = "x") -> None:
        self.sim.scene(f"shard {self._shard_of[name]} begins to move to group {self.spare()}")
        self.shards.assign({self._shard_of[name]: self.spare()})

    def begin(self) -> None:
        if self.kind != "move":
            super().begin()
            return
        before = self.trap.counted()
        self.move()
        self.sim.run(MOVE_SECONDS, lambda: self.trap.sprung)
        # A design may let a configuration age before it begins the move.
        if self.trap.counted() == before and self.sim.run(LATEST_MOVE, lambda: self.trap.counted() > before):
            self.sim.run(MOVE_SECONDS, lambda: self.trap.sprung)

    def meanwhile(self) -> Iterator[Operation]:
        yield from map(self.steps, _MEANWHILE[self.way])

    def reads(self) -> list[Operation]:
        return [self.steps("rx"), self.steps("ry"), self.steps("rx ry")]

    def question(self, old: Server) -> Operation:
        if self.kind == "reads":
            return self.steps("rx ry")
        return self.steps("ry" if old.group.name == self.owner("y") else "rx")

    def judge(self) -> None:
        self.shards.operations.judge_history()
