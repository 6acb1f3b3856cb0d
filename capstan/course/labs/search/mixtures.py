"""These cases mix operations of every shape with all kinds of faults, on the stand-in for Raft.

A case draws its steps from its row and its number, and has hosts of its own. Every case has the same outline: some
operations are answered, a fault catches the next one halfway, more happens while the fault lasts and after it, copies
of old messages arrive, and all keys are read.
"""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import count

from capstan.course.labs.search.holding import MOST_MESSAGES, Case, Row
from capstan.course.labs.search.stage import Operation, Stage
from capstan.course.labs.shells.crowd import COMMIT_SECONDS
from capstan.course.labs.shells.faulty_crowd import BACKWARD, FORWARD, SHUFFLED, Fault, FaultyCrowdShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.kv import StoreOperations
from capstan.course.labs.trials.service import CLIENTS
from capstan.course.labs.trials.shards import GROUPS, SHARDS, Transactions, elements_of

RETRY_SECONDS = 0.7
"""Most clients and servers repeat a message within this time."""
GLANCE_SECONDS = 0.06
"""An operation that nothing holds up ends within this time, unless its client has to find a new leader."""
LONG_SECONDS = 3.0
GAPS = (0.0, 2 * COMMIT_SECONDS, 2 * COMMIT_SECONDS)
"""Late messages arrive all at once, or each after the commit that the one before has caused."""

Event = Callable[[], None]
Holding = tuple[str, list[list[list[str]]], list[str]]
"""What follows a held message has a description, the links that hold, and the groups that are stalled."""


class Mixture:
    """A mixture is one case. `first` is the client whose operation the fault catches."""

    def __init__(self, stage: Stage, lengths: dict[str, int]) -> None:
        """`lengths` has the number of messages of each kind of beginning, as `measure` has counted them."""
        self.stage, self.sim, self.rng, self.lengths = stage, stage.sim, stage.sim.rng, lengths
        self.alive = [stage.join() for _ in range(CLIENTS)]
        self.first = self.alive[0]
        self._holds = False
        self._earlier = 0
        """So many messages were sent before the operation that the fault has caught."""

    # ── what a subclass defines ──────────────────────────────────────────────────────────────────────────────

    def draw(self) -> Operation:
        raise NotImplementedError

    def measure(self) -> None:
        raise NotImplementedError

    def begin(self) -> None:
        """Arms a fault, and begins what it is to catch."""
        raise NotImplementedError

    def upheavals(self) -> list[Event]:
        """Returns the events that change the service. One that is listed twice is twice as likely."""
        raise NotImplementedError

    def hand_over(self) -> None:
        """Makes the servers get their state anew, so that the copies meet only what has survived that."""
        self.restart()

    def group(self) -> str:
        """Draws a group that the case uses."""
        raise NotImplementedError

    def judge(self) -> None:
        raise NotImplementedError

    # ── the outline ──────────────────────────────────────────────────────────────────────────────────────────

    def play(self) -> None:
        rng, stage = self.rng, self.stage
        for client in rng.sample([self.first, *self.alive], rng.randint(0, 3)):
            stage.call(client, self.draw())
        self.begin()
        if stage.report.caught:
            if rng.random() < 0.25:
                self.repeat()
            self.mix(rng.randint(1, 4), rng.choice((0, 0, 1, 1, 2)))
        self.end_fault()
        self.mix(rng.randint(0, 2), rng.choice((0, 1, 1)))
        stage.await_answers()
        if rng.random() < 0.6:
            self.hand_over()
        self.release()
        self.repeat()
        stage.await_answers()
        self.judge()

    def mix(self, operations: int, upheavals: int) -> None:
        events = [self.operate] * operations + self.rng.choices(self.upheavals(), k=upheavals)
        self.rng.shuffle(events)
        for event in events:
            event()

    def count_messages(self, kind: str, action: Callable[[], object]) -> None:
        stage = self.stage
        stage.proceed(RETRY_SECONDS)
        before = stage.report.messages
        action()
        stage.proceed(GLANCE_SECONDS)
        self.lengths[kind] = max(stage.report.messages - before, 1)

    # ── the fault ────────────────────────────────────────────────────────────────────────────────────────────

    def faults(self) -> list[Holding]:
        first, servers, group = self.first, self.stage.servers, self.group()
        return [
            ("", [], []),
            (f"so are the later ones to {first}", [[servers, [first]]], []),
            (f"so are the later ones from and to {first}", [[servers, [first]], [[first], servers]], []),
            (f"{f'group {group}' if group else 'Raft'} commits nothing more", [], [group]),
        ]

    def catch(self, kind: str, action: Event) -> None:
        self.hold(self.rng.randint(1, self.lengths[kind]), self.rng.choice(self.faults()), action)

    def hold(self, number: int, holding: Holding, action: Event) -> None:
        stage, (text, links, stalled) = self.stage, holding
        self._earlier = stage.report.messages
        stage.shell.arm(Fault(number, links, stalled))
        action()
        stage.proceed(RETRY_SECONDS, until_caught=True, rest=self.rng.choice((0.001, GLANCE_SECONDS)))
        if sender := stage.report.caught:
            held = f"its message number {number}, from {sender}, is held back"
            self.sim.scene(f"{held}, and {text}" if text else held)
        else:
            stage.shell.heal()

    def end_fault(self) -> None:
        if self.first in self.stage.waiting and self.rng.random() < 0.3:
            self.replace(self.first)
        if self.stage.report.caught:
            self.sim.scene("the fault ends, but the held messages are still on their way")
        self._holds = bool(self.stage.report.caught)
        self.stage.shell.heal()
        self.stage.proceed(0.0)
        if self.rng.random() < 0.5:
            self.release()

    def release(self) -> None:
        if self._holds:
            self._holds, order = False, self.rng.choice((FORWARD, BACKWARD))
            self.sim.scene(f"the held messages arrive {order}")
            self.stage.proceed(self.stage.shell.release(order, self.rng.choice(GAPS)) + 2 * COMMIT_SECONDS)

    # ── events ───────────────────────────────────────────────────────────────────────────────────────────────

    def operate(self) -> None:
        self.attempt(self.draw(), self.rng.choice((0.0, GLANCE_SECONDS, GLANCE_SECONDS, RETRY_SECONDS)))

    def attempt(self, operation: Operation, seconds: float) -> None:
        """Gives an operation to an idle client. If all wait, a new client takes the place of one."""
        idle = [client for client in self.alive if client not in self.stage.waiting]
        client = self.rng.choice(idle) if idle else self.replace(self.rng.choice(self.alive[1:]))
        self.stage.begin(client, operation)
        self.stage.proceed(seconds, [client])

    def replace(self, client: str) -> str:
        self.stage.crash(client)
        new = self.alive[self.alive.index(client)] = self.stage.join()
        self.first = self.alive[0]
        return new

    def repeat(self) -> None:
        stage, order = self.stage, self.rng.choice((FORWARD, FORWARD, BACKWARD, SHUFFLED))
        senders = self.rng.choice((stage.clients, [*stage.clients, *stage.servers]))
        self.sim.scene(f"copies of earlier {'requests' if senders is stage.clients else 'messages'} arrive {order}")
        self.deliver_copies(senders, order)

    def deliver_copies(self, senders: list[str], order: str) -> None:
        """Delivers copies, but during the fault only those of earlier operations, since the others would end it."""
        stage = self.stage
        end = self._earlier if stage.report.caught else stage.report.messages
        stage.proceed(stage.shell.repeat(0, end, senders, [], order, self.rng.choice(GAPS)) + 2 * COMMIT_SECONDS)

    def ambush(self, group: str, share: float, senders: list[str]) -> None:
        """Elects a server that has applied only this share of its log, and gives it copies before it applies more."""
        stage, order = self.stage, self.rng.choice((FORWARD, BACKWARD, SHUFFLED))
        leader = self.rng.choice((stage.leaders[group], self.follower(group)))
        self.sim.scene(f"{leader} restarts, applies {'a part' if share else 'nothing'} of its log, and is elected")
        stage.shell.restart_behind(leader, share)
        stage.lead(group, leader)
        self.sim.scene(f"before it applies the rest, copies of earlier messages reach it {order}")
        stage.shell.ambush(leader, self._earlier if stage.report.caught else stage.report.messages, senders, order)
        stage.proceed(GLANCE_SECONDS)

    def linger(self) -> None:
        seconds = self.rng.choice((RETRY_SECONDS, LONG_SECONDS))
        self.sim.scene(f"{seconds:g} s pass")
        self.stage.proceed(seconds)

    def follower(self, group: str) -> str:
        return self.rng.choice([name for name in self.stage.groups[group] if name != self.stage.leaders[group]])

    def elect(self) -> None:
        """Replaces a leader, which may at once be elected again."""
        stage, group = self.stage, self.group()
        old, new, keeps = stage.leaders[group], self.follower(group), self.rng.random() < 0.5
        self.sim.scene(f"{new} is elected, {'with' if keeps else 'without'} the uncommitted commands of {old}")
        stage.lead(group, new, keeps_pending=keeps)
        stage.proceed(self.rng.choice((0.0, GLANCE_SECONDS, RETRY_SECONDS)))
        if self.rng.random() < 0.5:
            self.sim.scene(f"{old} is elected again")
            stage.lead(group, old)

    def restart(self) -> None:
        stage, group = self.stage, self.group()
        leader = stage.leaders[group]
        restarted = self.rng.choice(([leader], stage.groups[group]))
        others = " with the other servers of its group" if group else " with all other servers"
        self.sim.scene(f"{leader} restarts{others * (len(restarted) > 1)}, and is elected again")
        stage.lead(group, leader, restarted, keeps_pending=self.rng.random() < 0.5)
        stage.proceed(self.rng.choice((0.0, GLANCE_SECONDS)))


class StoreMixture(Mixture):
    """The operations of lab 12 use few values, so that operations are equal and a key gets an earlier value back."""

    VALUES = ("", "1", "2", "3")

    def __init__(self, sim: Simulation, shell: FaultyCrowdShell, lengths: dict[str, int]) -> None:
        self.operations = StoreOperations(sim)
        super().__init__(Stage(sim, shell, self.operations), lengths)
        self._keys = self.rng.choice(("x", "x", "xy"))
        self._likely = dict.fromkeys(self._keys, "")
        """This is the value of each key if the operations take effect in the order of their beginnings."""

    def draw(self) -> Operation:
        rng = self.rng
        name, key, value = rng.choice(("get", "put", "append", "cas")), rng.choice(self._keys), rng.choice(self.VALUES)
        old = self._likely[key]
        if name == "get":
            return [name, key]
        if name == "cas":
            expected = rng.choice((old, rng.choice(self.VALUES)))
            self._likely[key] = value if expected == old else old
            return [name, key, expected, value]
        self._likely[key] = value if name == "put" else old + self.operations.separator + value
        return [name, key, value]

    def measure(self) -> None:
        self.stage.call(self.first, ["get", "x"])
        self.count_messages("operation", partial(self.stage.call, self.first, ["put", "x", "1"]))

    def begin(self) -> None:
        self.catch("operation", partial(self.stage.begin, self.first, self.draw()))

    def upheavals(self) -> list[Event]:
        return [self.elect, self.elect, self.restart, self.restart, self.repeat, self.linger]

    def group(self) -> str:
        return ""

    def judge(self) -> None:
        for key in self._keys:
            self.stage.call(self.rng.choice(self.alive), ["get", key])
            self.operations.judge_order(key)


class SnapshotMixture(StoreMixture):
    """The servers of lab 13 take snapshots, and one of them may need a snapshot to catch up."""

    _behind = ""

    def hand_over(self) -> None:
        self.compact(self.restart)

    def begin(self) -> None:
        if self.rng.random() < 0.5:
            self._behind = super().follower("")
            self.sim.scene(f"{self._behind} falls behind until the next election")
            self.stage.shell.lag(self._behind)
        super().begin()

    def follower(self, group: str) -> str:
        behind, self._behind = self._behind, ""
        return behind or super().follower(group)

    def upheavals(self) -> list[Event]:
        restore, promote = partial(self.compact, self.restart), partial(self.compact, self.elect)
        return [restore, restore, restore, promote, promote, self.restart, partial(self.compact, self.operate)]

    def compact(self, then: Event) -> None:
        self.sim.scene("the servers take snapshots")
        self.stage.shell.compact()
        then()


class ShardMixture(Mixture):
    """The transactions of lab 15 have one to four steps of any kind. Most use the first two of three shards."""

    TOGETHER = 0.15
    """In this share of the cases, those two shards may begin in the same group."""

    def __init__(self, sim: Simulation, shell: FaultyCrowdShell, lengths: dict[str, int]) -> None:
        self.operations = Transactions(sim)
        self._shards = sim.rng.sample(range(SHARDS), 3)
        owners = [sim.rng.choice(GROUPS) for _ in range(SHARDS)]
        if not lengths or sim.rng.random() >= self.TOGETHER:
            owners[self._shards[0]], owners[self._shards[1]] = sim.rng.sample(GROUPS, 2)
        super().__init__(Stage(sim, shell, self.operations, owners), lengths)
        self._numbers = count(1)
        self._letters = self.rng.choice(("k", "k", "km"))
        self._moving = self.rng.choice((self._shards[:1], self._shards[:1], self._shards[:2]))
        self._previous: dict[int, str] = {}
        """Each shard that has moved came from this group."""
        self._thirds = self.rng.choice((0, 0, 0.4))
        """This share of the transactions uses the third shard."""
        self._pairs = {tuple(sorted(self._shards[:2]))}
        sim.scene(", ".join(f"group {owners[shard]} owns shard {shard}" for shard in sorted(self._shards)))

    def draw(self) -> Operation:
        return self.transaction(self.rng.choice((1, 2)), self.rng.choice((0, 0, 0.5, 0.5, 1)))

    def transaction(self, shards: int, appends: float) -> Operation:
        """Draws a transaction on so many shards, in which `appends` is the chance that a step appends."""
        rng, pair = self.rng, self._shards[:2]
        if rng.random() < self._thirds:
            pair = [rng.choice(pair), self._shards[2]]
            self._pairs.add(tuple(sorted(pair)))
        places = rng.sample(pair, shards)
        places += rng.choices(places, k=rng.randint(0, 2))
        rng.shuffle(places)
        return [self.step(rng.random() < appends, shard, rng.choice(self._letters)) for shard in places]

    def step(self, appends: bool, shard: int, letter: str) -> list[str]:
        key = f"{shard}{letter}{shard}"
        return ["append", key, f"{next(self._numbers)};"] if appends else ["get", key]

    def measure(self) -> None:
        self._thirds = 0
        self.stage.call(self.first, self.transaction(2, 1))
        for kind, shards in (("one", 1), ("two", 2)):
            self.count_messages(kind, partial(self.stage.call, self.first, self.transaction(shards, 1)))
        self.count_messages("move", partial(self.move, RETRY_SECONDS))

    def begin(self) -> None:
        rng, kind = self.rng, self.rng.choice(("one", "move", "two", "two", "two", "two"))
        if kind != "move":
            steps = self.transaction(1 if kind == "one" else 2, rng.choice((0, 0.5, 0.5, 0.5, 1)))
            self.catch(kind, partial(self.stage.begin, self.first, steps))
            return
        # The messages of earlier moves of the shard are to be there for the copies.
        for _ in range(rng.choice((0, 1, 2, 2))):
            self.move(RETRY_SECONDS)
        self.catch(kind, partial(self.move, 0.0))

    def outside(self, group: str) -> list[str]:
        return [self.first, *(name for name in self.stage.servers if name not in self.stage.groups[group])]

    def apart(self) -> Holding:
        links = [[self.stage.groups[group], self.outside(group)] for group in GROUPS]
        text = f"so are the later ones between the groups, and those from and to {self.first}"
        return text, [*links, [[self.first], self.stage.servers]], []

    def faults(self) -> list[Holding]:
        first, group = self.first, self.group()
        inside, outside = self.stage.groups[group], self.outside(group)
        return [
            *super().faults(),
            *[self.apart()] * 3,
            (f"so is what {first} and the other groups send to group {group}", [[outside, inside]], []),
            (f"so is what group {group} sends to {first} and the other groups", [[inside, outside]], []),
        ]

    def upheavals(self) -> list[Event]:
        move = partial(self.move, self.rng.choice((0.0, GLANCE_SECONDS, RETRY_SECONDS, RETRY_SECONDS)))
        return [move, move, move, move, self.elect, self.restart, self.repeat, self.linger]

    def hand_over(self) -> None:
        """Moves shards twice, and so mostly back to the group that the old messages are addressed to."""
        for _ in range(2):
            self.move(RETRY_SECONDS)

    def destination(self, shard: int) -> str:
        if shard in self._previous and self.rng.random() < 0.75:
            return self._previous[shard]
        return self.rng.choice([group for group in GROUPS if group != self.stage.owners[shard]])

    def move(self, seconds: float) -> None:
        """Moves one or two shards, and lets so many seconds pass. Some hosts may learn of the move late."""
        stage, rng = self.stage, self.rng
        shards = self._moving if rng.random() < 0.8 else self._shards[1:2]
        moves = {shard: self.destination(shard) for shard in shards}
        self._previous |= {shard: stage.owners[shard] for shard in shards}
        text = " and ".join(f"shard {shard} moves to group {group}" for shard, group in moves.items())
        group = rng.choice(GROUPS)
        slow = {f"group {group}": stage.groups[group], self.first: [self.first]}
        slow[stage.leaders[group]] = [stage.leaders[group]]
        late = rng.choice(list(slow)) if "move" in self.lengths and rng.random() < 0.3 else ""
        self.sim.scene(f"{text}, of which {late} learns late" if late else text)
        stage.move(moves, slow.get(late, []), 2 * RETRY_SECONDS)
        stage.proceed(seconds)

    def group(self) -> str:
        return self.stage.owners[self.rng.choice(self._shards[:2])]

    def judge(self) -> None:
        for pair in sorted(self._pairs):
            keys = [f"{shard}{letter}{shard}" for shard in pair for letter in self._letters]
            values = self.stage.call(self.rng.choice(self.alive), [["get", key] for key in keys])
            self._judge_halves(dict(zip(keys, map(elements_of, values), strict=True)))
        self.operations.judge_history()

    def _judge_halves(self, found: dict[str, list[str]]) -> None:
        """Judges the transactions of crashed clients, of which the history does not know whether they took effect."""
        for operation in self.sim.history.history():
            if operation.outcome != "ok":
                appends = [(key, text) for name, key, text in operation.value if name == "append" and key in found]
                self.operations.judge_whole(operation, appends, [pair for pair in appends if pair[1] in found[pair[0]]])


class Shape(ShardMixture):
    """A transaction of a given shape stops at a given message, while other clients read and write its keys.

    It appends in one shard, and has the steps of a pattern in the other. `ak` appends to k, and `rm` reads m."""

    TOGETHER = 0.0
    PATTERNS = ("rk", "ak rk", "rk ak", "ak rm", "rm ak", "ak am", "ak rk ak", "rk ak rk")

    def stop(self, pattern: str, in_lower: bool, number: int) -> None:
        plain, shaped = sorted(self._shards[:2], reverse=in_lower)
        self._letters = "km"
        steps = [self.step(verb == "a", shaped, letter) for verb, letter in map(tuple, pattern.split())]
        steps.insert(self.rng.choice((0, len(steps))), self.step(True, plain, "k"))
        has_past = self.rng.random() < 0.5
        if has_past:
            self.stage.call(self.first, [self.step(True, shard, "k") for shard in (plain, shaped)])
            self.stage.proceed(GLANCE_SECONDS)
        self.hold(number, self.apart(), partial(self.stage.begin, self.first, steps))
        if has_past:
            self.sim.scene("copies of the messages of its earlier transaction arrive")
            self.deliver_copies([self.first, *self.stage.servers], FORWARD)
        for shard in (plain, shaped, plain):
            self.attempt([self.step(False, shard, letter) for letter in self._letters], GLANCE_SECONDS)
        for letter in self._letters:
            self.attempt([self.step(True, shaped, letter)], GLANCE_SECONDS)
        self.attempt([self.step(False, plain, "k")], GLANCE_SECONDS)
        self.end_fault()
        self.release()
        self.stage.await_answers()
        self.judge()


Maker = Callable[[Simulation, FaultyCrowdShell, dict[str, int]], Mixture]
MIXED = 30
"""The rows have the ways from this one on."""


def _begin(make: Maker, way: int, sim: Simulation) -> Case:
    shell, lengths = sim.start("crowd", FaultyCrowdShell), dict[str, int]()
    make(sim, shell, lengths).measure()

    def play(number: int) -> bool:
        sim.rng.seed(f"{way}/{number}/{sim.seed}")
        make(sim, shell, lengths).play()
        return True

    return play


def _begin_shapes(pattern: str, sim: Simulation) -> Case:
    shell, lengths = sim.start("crowd", FaultyCrowdShell), dict[str, int]()
    Shape(sim, shell, lengths).measure()

    def play(number: int) -> bool:
        message, in_lower = divmod(number + 1, 2)
        if not 1 <= message <= lengths["two"]:
            return False
        sim.rng.seed(f"{pattern}/{number}/{sim.seed}")
        Shape(sim, shell, lengths).stop(pattern, bool(in_lower), message)
        return True

    return play


def shape_rows() -> Iterator[Row]:
    for way, pattern in enumerate(Shape.PATTERNS, MIXED):
        yield Row("shape", way, "transactions of several shapes stop at each message", partial(_begin_shapes, pattern))


def rows(make: Maker, cases: int) -> Iterator[Row]:
    for way in range(MIXED, MIXED + cases // MOST_MESSAGES):
        yield Row(
            "mixed", way, "operations of all shapes are mixed with all kinds of faults", partial(_begin, make, way)
        )
