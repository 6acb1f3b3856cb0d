"""Shards move between three Raft groups, and transactions use two of them. The trial is the configuration service."""

import re
from collections.abc import Callable, Iterable
from functools import partial
from itertools import count, permutations
from typing import Any

from capstan.checkers.transactions.check import edges_of, explain_anomalies
from capstan.checkers.transactions.explain import explain_cycle
from capstan.checkers.transactions.list_append import analyze_history, dependency_cycles
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.service import Budget, Letter, Operations, Service
from capstan.course.labs.trials.service_hosts import Client, Host, Server
from capstan.history.record import Operation

RULES = {
    "all-or-nothing": ("A transaction takes effect in both of its shards or in neither", "Gray and Lamport 2006"),
    "strictly-serializable": (
        "One order of all transactions explains every result, and agrees with real time",
        "Corbett et al. 2012, Spanner",
    ),
    "owner-serves": ("A group serves the shards that it owns without any other group", "the lab's text"),
    "others-go-on": ("A move that is stuck delays neither other shards nor other moves", "the lab's text"),
    "old-owner-deletes": ("Only the owner of a shard keeps its data", "the lab's text"),
}
GROUPS, SHARDS = ("a", "b", "c"), 5
ONE_SHARD = Budget(messages=8, entries=3, bytes=800, seconds=0.2)
TWO_SHARDS = Budget(messages=40, entries=10, bytes=4000, seconds=0.6)
NEWS_SECONDS = 0.2
"""When nothing fails, a host learns of a configuration within this time."""
MOVE_SECONDS = 5.0
BALLAST, MOVE_BYTES = 8000, 120_000
"""These are the size of the shard whose move is measured, and the budget of that move."""
MOVES_SEEDS = 4
"""The trial of single moves is played in one of so many seeds, unless that of the long fault takes its place."""
LONG_SEEDS, LONG_SECONDS = 16, 35.0
"""The trial of the long fault is played in one of so many seeds, and its fault lasts so long."""
_MODEL = "strict-serializable"

Steps = list[list[str]]


def elements_of(value: str) -> list[str]:
    """Returns the texts whose appends have made a value. Each text that the trial appends ends with a semicolon."""
    return re.findall(r"[^;]*;|[^;]+", value)


def _recorded(operation: Steps, results: list[Any]) -> list[tuple[str, str, Any]]:
    return [
        ("append", key, text[0]) if text else ("r", key, elements_of(result))
        for (_, key, *text), result in zip(operation, results, strict=True)
    ]


def judge_leftovers(sim: Simulation, server: str, grown: int, shard: int, owner: str) -> None:
    text = f"{server} holds {grown} bytes more than before shard {shard} got {BALLAST} and went to {owner}"
    sim.require(grown < BALLAST / 2, "old-owner-deletes", text, "the memory of a shard is never given back")


class Transactions(Operations):
    def record_call(self, client: str, operation: list[Any]) -> int:
        steps = [("append", key, text[0]) if text else ("r", key, None) for _, key, *text in operation]
        return self.sim.history.invoke(client, "txn", "", steps, self.sim.now)

    def record_answer(self, number: int, operation: list[Any], result: Any) -> None:
        self.sim.history.ok(number, self.sim.now, _recorded(operation, result))

    def fits(self, operation: list[Any], result: Any) -> bool:
        if type(result) is not list or len(result) != len(operation):
            return False
        return all(type(r) is str if step[0] == "get" else r is None for step, r in zip(operation, result, strict=True))

    def judge_whole(self, operation: Operation, appends: list[tuple[str, str]], seen: list[tuple[str, str]]) -> None:
        """Judges that all or none of a transaction's appends, given as pairs of a key and a text, have been seen."""
        for key, text in appends if seen else ():
            half = f"appended {seen[0][1]!r} to {seen[0][0]!r}, but not {text!r} to {key!r}"
            sentence = f"{operation.client} began a transaction at {operation.start:.3f} s that {half}"
            self.sim.require((key, text) in seen, "all-or-nothing", sentence, "half of a transaction took effect")

    def judge_history(self) -> None:
        analysis = analyze_history(self.sim.history.history())
        proof, involved = explain_anomalies(analysis, _MODEL)[1:], [a.numbers[0] for a in analysis.anomalies]
        if not proof and (cycles := dependency_cycles(analysis, edges_of(_MODEL))):
            cycle = min(cycles, key=lambda cycle: len(cycle.edges))
            proof, involved = explain_cycle(analysis, cycle), [cycle.edges[0][0]]
        name = analysis.history[involved[0]].client if proof else ""
        # The transactions and the reasons are too long for one line together.
        named = " ".join(line for line in proof if line.startswith("Let "))
        reasons = " ".join(line for line in proof if not line.startswith("Let "))
        clients = {str(operation.process): operation.client for operation in analysis.history}
        reasons = re.sub(r"(?<=because )process (\d+)", lambda found: clients.get(found[1], found[0]), reasons)
        text = f"{name} ran a transaction that fits no order. {reasons}"
        self.sim.require(not proof, "strictly-serializable", text, named)


class Shards(Service):
    """This service runs transactions. The workload keeps to the three `hot` shards, so that it has conflicts."""

    module, window_messages, operation_messages = "shards", 2400, 60
    operations: Transactions

    def __init__(self, sim: Simulation, owners: list[str]) -> None:
        self.operations = Transactions(sim)
        self.configurations = [owners]
        self.hot = sim.rng.sample(range(SHARDS), 3)
        self._known: dict[str, int] = {}
        self._messages = 0
        """A transaction on two shards takes so many messages in this solution."""
        self._values = (f"{number};" for number in count(1))
        super().__init__(sim, GROUPS)
        self.keys = {self.key(shard, turn): shard for shard, turn in zip(self.hot * 2, (1, 1, 1, 2), strict=False)}

    @property
    def owners(self) -> list[str]:
        return self.configurations[-1]

    def key(self, shard: int, turn: int = 1) -> str:
        """Returns one of the shard's keys. Its other digit names another shard."""
        digits = f"{shard}k{(shard + turn) % SHARDS}"
        return digits[::-1] if self.sim.parameters.get("shard_digit") == "last" else digits

    def next_value(self) -> str:
        return next(self._values)

    def touch(self, *shards: int) -> Steps:
        """Returns a transaction that appends to a key of each shard, and reads it."""
        keys = [self.key(shard) for shard in shards]
        return [*(["append", key, self.next_value()] for key in keys), *(["get", key] for key in keys)]

    def names(self, groups: Iterable[str]) -> list[str]:
        return [name for group in groups for name in self.servers_of[group]]

    # ── configurations ───────────────────────────────────────────────────────────────────────────────────────

    def booted(self, host: Host) -> None:
        self._known[host.name] = 0
        self._inform(host, host.life, 1)
        self.sim.later(self.sim.rng.uniform(0, NEWS_SECONDS), self._inform, host, host.life, len(self.configurations))

    def assign(self, moves: dict[int, str], slow: Iterable[str] = ()) -> None:
        """Publishes the next configuration. The hosts in `slow` learn of it up to 2 s later than the others."""
        sim, late = self.sim, set(slow)
        text = ", ".join(f"shard {shard} from {self.owners[shard]} to {group}" for shard, group in moves.items())
        if sim.trace:
            sim.trace.moment(sim.now, f"configuration {len(self.configurations)} moves {text or 'nothing'}")
        self.configurations.append([moves.get(shard, group) for shard, group in enumerate(self.owners)])
        for name, host in self.hosts.items():
            delay = sim.rng.uniform(0.8, 2) if name in late else sim.rng.uniform(0, NEWS_SECONDS)
            sim.later(delay, self._inform, host, host.life, len(self.configurations))

    def other_group(self, shard: int) -> str:
        return self.sim.rng.choice([group for group in GROUPS if group != self.owners[shard]])

    def move_some(self, least: int = 1, slow: Iterable[str] = ()) -> None:
        chosen = self.sim.rng.sample(self.hot, self.sim.rng.randint(least, 3))
        self.assign({shard: self.other_group(shard) for shard in chosen}, slow)

    def _inform(self, host: Host, life: int, until: int) -> None:
        while host.up and host.life == life and (number := self._known[host.name]) < until:
            self._known[host.name] += 1
            host.take(host.shell.configure(number, self.configurations[number], host.now))

    # ── transactions ─────────────────────────────────────────────────────────────────────────────────────────

    def draw_operation(self) -> list[Any]:
        rng = self.sim.rng
        keys = rng.sample(list(self.keys), rng.choice((1, 2, 2, 2)))
        names = rng.choice((["get"], ["append"], ["get", "append"], ["get", "append"]))
        return [[name, key, self.next_value()] if name == "append" else [name, key] for name in names for key in keys]

    def note_answer(self, client: Client) -> None:
        steps = _recorded(client.operation, client.result)
        for name, key, value in steps:
            if name == "r":
                self.judge_elements(client, key, value)
        for name, key, value in steps:
            if name == "append":
                self.note_append(key, value)

    def lone_client(self) -> None:
        """Judges the meaning and the cost of transactions on one shard, and on two."""
        sim, values = self.sim, dict[str, str]()
        sim.scene("nothing fails, and one client works alone")
        one = sim.rng.randrange(SHARDS)
        two = sim.rng.choice([shard for shard in range(SHARDS) if self.owners[shard] != self.owners[one]])
        near = next([s, t] for s in range(SHARDS) for t in range(s) if self.owners[s] == self.owners[t])

        def case(steps: Steps) -> tuple[list[Any], Any]:
            results: list[str | None] = []
            for name, key, *text in steps:
                values[key] = values.get(key, "") + "".join(text)
                results.append(values[key] if name == "get" else None)
            return steps, results

        large, first, second = self.key(one, 3), self.key(one, 4), self.key(two, 4)
        self.expect(*case([["append", large, f"{sim.rng.randbytes(2000).hex()};"], ["get", second]]))
        self.expect(*case([["get", second], ["append", first, " a|b,\n\"'é;"], ["get", first]]))
        self.expect(*case(self.touch(*near)))
        sim.run(0.3)  # the last messages of those transactions are not to count for the next ones
        lone = [[["get", first]], [["get", first]], self.touch(one), [["append", first, self.next_value()]]]
        self.expect_within(ONE_SHARD, "a transaction on one shard", [case(steps) for steps in lone])
        mixed = [["get", second], ["append", second, self.next_value()], ["get", first], ["get", second]]
        pairs = [self.touch(one, two), self.touch(two, one), mixed]
        cost = self.expect_within(TWO_SHARDS, "a transaction on two shards", [case(steps) for steps in pairs])
        self._messages = round(cost["messages"])
        sim.figures["transaction-ms"] = round(cost["seconds"] * 1000, 1)

    # ── faults ───────────────────────────────────────────────────────────────────────────────────────────────

    def between_groups(self, letter: Letter) -> bool:
        src, dst = self.hosts[letter.src], self.hosts[letter.dst]
        return isinstance(src, Server) and isinstance(dst, Server) and src.group is not dst.group

    def crowd(self) -> None:
        self.sim.scene("nothing fails, and all clients work on the same keys at once")
        self.keep_busy(7, 0.01)
        self.sim.run(0.5)
        self.settle()

    def interrupt(self, *, crash: bool, move: bool) -> None:
        """Stops a transaction across two groups after any of its messages. Copies of older messages arrive meanwhile,
        and other clients read its keys."""
        sim, rng = self.sim, self.sim.rng
        pair = rng.choice(
            [p for p in permutations(self.hot, 2) if len({self.owners[s] for s in p}) > 1] or [self.hot[:2]]
        )
        client, *others = rng.sample(self.clients, 3)

        def strike(host: Host) -> None:
            crashes = (
                f"{host.name} and {client.name} crash, and " if host is not client else f"{host.name} crashes, and "
            )
            lost = f"messages between groups and those of {client.name} are lost"
            sim.scene(f"in the middle of a transaction {crashes * crash}{lost}", "loss")
            self.intercept = lambda letter: self.between_groups(letter) or client.name in (letter.src, letter.dst)
            for victim in {host.name: host, client.name: client}.values() if crash else ():
                victim.crash()

        old = [letter for letter in self.letters if self.between_groups(letter)]
        self.ambush("message", rng.randint(1, max(self._messages, 1)), strike)
        self.ask(client, self.touch(*pair)[:2])
        sim.run(5, lambda: self.intercept or not client.operation)
        self.repeat(rng.sample(old, min(len(old), 30)), 0.1)
        sim.run(2.2 if crash else 0.1)
        for order in (pair, pair[::-1]):
            for other, shard in zip(others, order, strict=True):
                if other.up and not other.operation:
                    self.ask(other, [["get", self.key(shard)]])
            sim.run(0.3, lambda: not any(other.operation for other in others))
        if move:
            self.assign({shard: self.other_group(shard) for shard in rng.sample(pair, rng.choice((1, 2, 2)))})
        sim.run(rng.choice((0.3, 0.3, 1, 5)))
        sim.scene("the fault ends")
        self.settle()

    def lose_answers(self) -> None:
        super().lose_answers()
        self.sim.later(0.6, self.move_some, 3)

    def there_and_back(self) -> None:
        """Moves a shard away, back and away again. Old messages arrive again during the last move and after it."""
        sim, shard, first = self.sim, self.hot[0], len(self.letters)
        home, away = self.owners[shard], self.other_group(shard)
        sim.scene(f"shard {shard} moves from {home} to {away} and back, of which {home} learns late")
        for group, slow in ((away, []), (home, self.servers_of[home])):
            self.assign({shard: group}, slow)
            sim.run(0.6)
            self.call(self.clients[0], self.touch(shard))
        old = [letter for letter in self.letters[first:] if self.between_groups(letter)]
        sim.scene(f"shard {shard} moves to {away} again, but only copies of old messages pass between groups", "loss")
        self.intercept = self.between_groups
        self.assign({shard: away})
        sim.run(0.5)
        self.repeat(sim.rng.sample(old, min(len(old), 60)), 0.2)
        self.ask(self.clients[0], self.touch(shard))
        sim.run(0.7)
        sim.scene("the fault ends")
        self.settle()
        sim.scene("copies of the messages of the first two moves arrive once more")
        self.repeat(sim.rng.sample(old, min(len(old), 60)), 0.1)
        sim.run(0.2)
        self.call(self.clients[0], [["get", self.key(shard)]])

    def hold_messages(self) -> None:
        sim, held = self.sim, list[Letter]()
        sim.scene("messages between groups are held back while two configurations appear", "loss")

        def hold(letter: Letter) -> bool:
            held.extend([letter] * self.between_groups(letter))
            return self.between_groups(letter)

        self.intercept = hold
        sim.later(0.7, self.move_some)
        sim.later(1.4, lambda: self.repeat(sim.rng.sample(held, min(len(held), 30)), 1.5))

    def delay_news(self) -> None:
        group = self.owners[self.hot[0]]
        self.sim.scene(f"group {group} and {self.clients[0].name} learn of a configuration late")
        self.move_some(3, [*self.servers_of[group], self.clients[0].name])

    def cut_off_group(self) -> None:
        def strike(host: Host) -> None:
            assert isinstance(host, Server)
            self.sim.scene(f"a partition cuts off group {host.group.name} right after a commit", "partition")
            self.sim.cuts = [self.servers_of[host.group.name]]

        self.ambush("commit", self.sim.rng.randint(1, 8), strike)

    def faults(self, rounds: int) -> None:
        """Plays so many different faults while the clients work, and moves shards during each."""
        sim = self.sim
        scenes: list[tuple[Callable[[], None], float]] = [
            (self.lose_answers, 1.5),
            (self.spoil_network, 2),
            (self.repeat_old_messages, 1),
            (self.hold_messages, 1.5),
            (self.delay_news, 1.5),
            (self.cut_off_group, sim.rng.choice((1.5, 1.5, 6))),
            (partial(self.crash_server, 12), 2.5),
            (partial(self.crash_server, 12), 2.5),
            (partial(self.depose_leader, 10), 3),
            (partial(self.crash_client, 6), 1),
        ]
        for begin, seconds in sim.rng.sample(scenes, rounds):
            begin()
            self.keep_busy(6, min(seconds, 2) / 4)
            sim.later(sim.rng.choice((0, 0.1, 0.5)), self.move_some, 0)
            sim.run(seconds)
            sim.scene("the fault ends")
            self.settle()

    def finish(self) -> None:
        """Ends all faults, reads what is left, and judges the whole history."""
        sim = self.sim
        sim.scene("all faults end")
        self.settle()
        client, found = self.clients[0], dict[str, list[str]]()
        for shard in self.hot:
            keys = [key for key in self.keys if self.keys[key] == shard]
            results = self.call(client, [*(["get", key] for key in keys), *self.touch(shard)[:1]])
            found |= dict(zip(keys, map(elements_of, results[:-1]), strict=True))
        for operation in sim.history.history()[: -len(self.hot)]:
            appends = [(key, text) for name, key, text in operation.value if name == "append" and key in found]
            seen = [(key, text) for key, text in appends if text in found[key]]
            # The transaction of a crashed client may take effect between two of the reads above, so read once more.
            for key, text in appends if seen else ():
                if (key, text) not in seen and text in elements_of(self.call(client, [["get", key]])[0]):
                    seen.append((key, text))
            self.operations.judge_whole(operation, appends, seen)
        self.operations.judge_history()

    # ── single moves ─────────────────────────────────────────────────────────────────────────────────────────

    def measured_move(self, shard: int, group: str) -> None:
        """Fills a shard and moves it, and judges the bytes of the move and what the other groups keep."""
        sim, old = self.sim, self.owners[shard]
        others = [server for server in self.servers if server.group.name != group]
        sizes = [server.shell.memory() for server in others]
        sim.scene(f"nothing fails, and shard {shard} gets {BALLAST} bytes and moves from {old} to {group}")
        for _ in range(BALLAST // 1000):
            self.expect([["append", self.key(shard, 2), f"{sim.rng.randbytes(500).hex()[1:]};"]], [None])
        self.call(self.clients[0], self.touch(shard), "right-results")
        before = self.used["bytes"]
        self.assign({shard: group})
        sim.run(MOVE_SECONDS)
        used = self.used["bytes"] - before
        text = f"group {old} and the other hosts took {used} bytes to move a shard of {BALLAST}"
        sim.require(used <= MOVE_BYTES, "byte-budget", f"{text}; the budget is {MOVE_BYTES}", "a move is costly")
        for server, size in zip(others, sizes, strict=True):
            judge_leftovers(sim, server.name, server.shell.memory() - size, shard, group)

    def uninformed_leader(self, shard: int) -> None:
        """Lets a leader serve a shard whose move only its followers know of, and then crashes that leader."""
        sim, client = self.sim, self.clients[0]
        leader = self.groups[self.owners[shard]].leading_server()
        sim.scene(f"shard {shard} moves, of which {leader.name} and {client.name} learn late")
        self.assign({shard: self.other_group(shard)}, [leader.name, client.name])
        sim.run(NEWS_SECONDS)
        self.call(client, self.touch(shard))
        sim.scene(f"{leader.name} loses power", "poweroff", 0)
        leader.crash()
        sim.run(2.2)
        self.settle()
        self.call(client, [["get", self.key(shard)]])

    def old_requests(self, *pair: int) -> None:
        """Lets copies of a client's earlier requests reach both shards while its next transaction is half done."""
        sim, client, first = self.sim, self.clients[0], len(self.letters)
        for shard in pair:
            self.call(client, self.touch(shard))
        old = [letter for letter in self.letters[first:] if letter.src == client.name][-16:]
        for group in (self.owners[shard] for shard in pair):
            lost = f"no message of group {group} reaches another group"
            sim.scene(f"{lost}, and copies of earlier requests of {client.name} arrive", "loss")
            self.intercept = partial(self._leaves, group)
            self.ask(client, self.touch(*pair))
            for seconds in (0.3, 0.2):
                self.repeat(old, 0.05)
                sim.run(seconds)
            sim.scene("the fault ends")
            self.settle()

    def _leaves(self, group: str, letter: Letter) -> bool:
        return self.between_groups(letter) and letter.src in self.servers_of[group]

    def owners_alone(self) -> None:
        for group in GROUPS:
            self.sim.scene(f"the clients reach only group {group}", "partition")
            self.sim.cuts = [self.names(other for other in GROUPS if other != group)]
            for shard in (shard for shard in range(SHARDS) if self.owners[shard] == group):
                self.call(self.sim.rng.choice(self.clients), self.touch(shard), "owner-serves")
        self.heal()


def shard_run(sim: Simulation) -> None:
    owners = sim.rng.choice((["a", "a", "b", "b", "c"], ["a", "a", "a", "b", "b"]))
    shards = Shards(sim, sim.rng.sample(owners, SHARDS))
    shards.lone_client()
    shards.crowd()
    shards.there_and_back()
    for crash, move in sim.rng.sample([(False, False), (False, True), (True, False), (True, True)], 3):
        shards.interrupt(crash=crash, move=move)
    shards.faults(2)
    shards.finish()
    sim.figures |= {"longest-wait": round(max(shards.waits), 2), "commands": float(shards.used["entries"])}


def shard_moves(sim: Simulation) -> None:
    if sim.seed % MOVES_SEEDS or sim.seed % LONG_SEEDS == MOVES_SEEDS:
        return
    down, busy, third = sim.rng.sample(GROUPS, 3)
    stuck_in, stuck_out, passing, staying, filled = order = sim.rng.sample(range(SHARDS), SHARDS)
    first = dict(zip(order, (down, busy, third, busy, down), strict=True))
    shards = Shards(sim, [first[shard] for shard in range(SHARDS)])
    shards.measured_move(filled, third)
    shards.owners_alone()
    sim.run(1)
    sim.scene(f"group {down} is cut off, while shards are to move from it, to it, and between the others", "partition")
    sim.cuts = [shards.servers_of[down]]
    shards.assign({stuck_in: busy, stuck_out: down, passing: busy})
    sim.run(1)
    client, waiting = shards.clients[0], shards.clients[1:]
    for other, shard in zip(waiting, (stuck_in, stuck_out), strict=True):
        shards.ask(other, shards.touch(shard))
    for chosen in ([staying], [filled], [passing], [staying, filled], [passing, filled], [staying, passing]):
        shards.call(client, shards.touch(*chosen), "others-go-on")
    sim.scene("the partition ends")
    shards.settle()
    shards.call(client, [["get", shards.key(filled, 2)]])
    shards.uninformed_leader(passing)
    shards.old_requests(staying, stuck_out)
    shards.operations.judge_history()


def shard_long_fault(sim: Simulation) -> None:
    """Leaves a move and two transactions half done for long, so that a lock or a retry that ends with time shows.

    The mute group has the lower shard of one transaction and the higher shard of the other."""
    if sim.seed % LONG_SEEDS != MOVES_SEEDS:
        return
    mute, other, third = sim.rng.sample(GROUPS, 3)
    shards = Shards(sim, [other, mute, mute, other, mute])
    shards.hot = list(range(SHARDS))
    shards.keys = {shards.key(shard): shard for shard in shards.hot}
    pairs, inside = list(zip(shards.clients, ((0, 1), (2, 3)), strict=False)), shards.servers_of[mute]
    for client, pair in pairs:
        shards.call(client, shards.touch(*pair), "right-results")
    sim.scene(f"for {LONG_SECONDS:g} s no message leaves group {mute}, and soon the clients are cut off", "loss")
    shards.intercept = lambda letter: letter.src in inside and letter.dst not in inside
    for client, pair in pairs:
        shards.ask(client, shards.touch(*pair))
    sim.run(0.5)
    shards.assign({4: third})
    sim.cuts = [[client.name] for client in shards.clients]
    sim.run(LONG_SECONDS - 0.5)
    if sim.rng.random() < 0.5:
        sim.scene(f"{pairs[0][0].name} and {pairs[1][0].name} crash, and never return", "kill", 0)
        for client, _ in pairs:
            client.crash()
    shards.finish()


TRIALS = {"shard-long-fault": shard_long_fault, "shard-run": shard_run, "shard-moves": shard_moves}
