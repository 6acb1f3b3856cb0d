"""Replicas that answer on both sides of a partition, with clocks that jump."""

from collections.abc import Sequence
from functools import partial
from itertools import combinations, permutations, product
from typing import Any

from capstan.course.labs.shells.replica import ReplicaShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.bounds import replica_bounds
from capstan.course.labs.trials.raft.case import only_once, variants

RULES = {
    "later-write-wins": ("A write replaces the writes of its key that its replica had seen", "Lamport 1978"),
    "replicas-agree": ("Replicas that have seen the same writes answer the same", "Shapiro et al. 2011, CRDTs"),
    "tie-by-name": ("The replicas' names decide between writes that are otherwise equal", "the lab's text"),
}
NAMES, KEYS = ["replica-0", "replica-1", "replica-2"], ["x", "y"]
ODD_NAMES = [("store-1", "store-10"), ("store-10", "store-9"), ("Zone", "area"), ("ab", "b"), ("az", "ba")]
"""Pairs whose order as texts is not that of their lengths, numbers, small letters, last characters or sums."""


class Replicas:
    """A value begins with its key. `seen`: by replica, the writes that have reached it."""

    def __init__(self, sim: Simulation, names: Sequence[str] = NAMES) -> None:
        self.sim = sim
        self.shells = {name: sim.start(name, ReplicaShell) for name in names}
        self.seen: dict[str, frozenset[str]] = dict.fromkeys(names, frozenset())
        self.latest: dict[str, str] = {}
        self._replaces: dict[str, frozenset[str]] = {}
        self._answers: dict[tuple[str, ...], tuple[str, str | None]] = {}
        for name, shell in self.shells.items():
            shell.boot(name)

    def write(self, name: str, key: str, wall: float) -> str:
        value = self.latest[key] = f"{key}{len(self._replaces)}"
        self._replaces[value] = self.seen[name]
        self.seen[name] |= {value}
        self.shells[name].write(key, value, wall)
        return value

    def read(self, name: str) -> dict[str, str | None]:
        found = dict(zip(KEYS, self.shells[name].read(KEYS), strict=True))
        for key, value in found.items():
            seen = tuple(sorted(v for v in self.seen[name] if v.startswith(key)))
            text = f"{name} answers {value!r} for {key}, though it has seen no write of that key"
            self.sim.require(seen or value is None, "replicas-agree", text, "a value that no client wrote")
            later = [v for v in seen if value not in seen or value in self._replaces[v]]
            text = f"{name} answers {value!r} for {key}, though the write of {''.join(later[-1:])!r} had replaced it"
            self.sim.require(not later, "later-write-wins", text, "an acknowledged write is undone")
            other, theirs = self._answers.setdefault(seen, (name, value))
            text = f"{name} and {other} have seen the same writes of {key}, and answer {value!r} and {theirs!r}"
            self.sim.require(value == theirs, "replicas-agree", text, "the answer depends on the replica, for ever")
        return found

    def gossip(self, src: str, dst: str) -> None:
        self.sim.send(src, dst, "replica.state", self.shells[src].state(), partial(self._merge, dst, self.seen[src]))

    def _merge(self, name: str, seen: frozenset[str], state: Any) -> None:
        self.shells[name].merge(state)
        self.seen[name] |= seen
        self.read(name)

    def exchange_all(self) -> None:
        for src, dst in permutations(NAMES, 2):
            self.gossip(src, dst)
        self.sim.run(2)


def replicas(sim: Simulation) -> None:
    rng, group = sim.rng, Replicas(sim)
    sim.scene("all replicas write x at the same time")
    values = [group.write(name, "x", 1000.0) for name in NAMES]
    group.exchange_all()
    winner, found = 0 if sim.parameters.get("concurrent_winner") == "lowest" else -1, group.read(NAMES[1])["x"]
    text = f"{NAMES[1]} answers {found!r}, not the {values[winner]!r} of {NAMES[winner]}"
    sim.require(found == values[winner], "tie-by-name", text, "another write wins than was agreed")
    alone, stale = rng.choice(NAMES), 0
    sim.scene(f"a partition cuts off {alone}, and clocks jump", "partition")
    sim.cuts, sim.duplicates, sim.late = [[alone]], 0.3, 0.4
    for _ in range(10):
        group.write(rng.choice(NAMES), rng.choice(KEYS), 1000 + sim.now + rng.choice((-60, 0, 60)))
        group.gossip(*rng.sample(NAMES, 2))
        sim.run(0.2)
        stale += sum(value != group.latest.get(key) for key, value in group.read(rng.choice(NAMES)).items())
    sim.figures["stale-reads"] = stale
    sim.scene("the partition ends")
    sim.cuts = []
    group.exchange_all()
    sim.heal()
    _ties(sim)
    _chains(sim)
    _relay(sim)


def _start(sim: Simulation, names: Sequence[str] = NAMES) -> dict[str, ReplicaShell]:
    shells = Replicas(sim, names).shells
    for name, shell in shells.items():
        shell.merge(shell.state())
        (found,) = shell.read(["x"])
        sim.require(found is None, "replicas-agree", f"{name} is new, and answers {found!r} for x, not None")
    return shells


def _ties(sim: Simulation) -> None:
    """Plays ties of two replicas, with values that sort as their names do, and the other way."""
    choose = min if sim.parameters.get("concurrent_winner") == "lowest" else max
    pairs = [*combinations(NAMES, 2), *ODD_NAMES]
    for pair, values in variants(sim, list(product(pairs, ("ab", "ba")))):
        sim.scene(f"{' and '.join(pair)} are new, and write x at the same time")
        names = [*pair, next(name for name in NAMES if name not in pair)]
        shells, written = _start(sim, names), dict(zip(pair, values, strict=True))
        for name, value in written.items():
            shells[name].write("x", value, 1000.0)
        states = [shells[name].state() for name in pair]
        for name, shell in shells.items():
            for state in sim.rng.sample(states, 2):
                shell.merge(state)
            (found,) = shell.read(["x"])
            text = f"{name} answers {found!r}, not the {written[choose(pair)]!r} of {choose(pair)}"
            sim.require(found == written[choose(pair)], "tie-by-name", text, "another write wins than was agreed")


def _chains(sim: Simulation) -> None:
    """Plays writes of which each has seen the one before, so that only one answer is right."""
    clocks = {"stands still": 0.0, "goes back": -1e6, "goes on": 1e6}
    for clock, step in variants(sim, list(clocks.items())):
        sim.scene(f"replicas write one after the other, also empty and earlier values, and the clock {clock}")
        shells, states = _start(sim), []
        name = sim.rng.choice(NAMES)
        for number, value in enumerate(["b", "a", "", "b", "b", *"zyxwvut"]):
            shells[name].write("x", value, 2e7 + step * number)
            shells[name].write("", value, 2e7)
            states.append(shells[name].state())
            name = sim.rng.choice(NAMES)
            for state in (states[-1], sim.rng.choice(states)):
                shells[name].merge(state)
            for key, found in zip(("x", ""), shells[name].read(["x", ""]), strict=True):
                text = f"{name} answers {found!r} for the key {key!r}, though the write of {value!r} had replaced it"
                sim.require(found == value, "later-write-wins", text, "an acknowledged write is undone")


def _relay(sim: Simulation) -> None:
    first, second, third = sim.rng.sample(NAMES, 3)
    sim.scene(f"{first} writes, and reaches {third} only through {second}")
    shells = _start(sim)
    shells[first].write("x", "a", 1000.0)
    shells[second].merge(shells[first].state())
    shells[third].merge(shells[second].state())
    (found,) = shells[third].read(["x"])
    text = f"{third} merged the state of {second}, which had seen the write of 'a', and answers {found!r}"
    sim.require(found == "a", "replicas-agree", text, "the answer depends on the replica")


TRIALS = {"replicas": replicas, "replica-bounds": only_once(replica_bounds)}
