"""A cluster has raft members on a network and clients of one register, and judges the rules between members."""

from itertools import count

from capstan.checkers.linearizability.check import check_history
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.member import CLOCK_ERROR, Member, member_names
from capstan.history.record import Kind
from cluster.labs.raft import Entry, Ready
from store.raft.messages import Message

PATIENCE = 20.0
"""What must happen in the end may take this long, so that no row of split votes decides a grade."""


class Cluster:
    """`answered` holds the time at which each value's write was acknowledged, and `served` counts answered reads."""

    def __init__(self, sim: Simulation) -> None:
        self.sim = sim
        self.members = {name: self._new_member(name) for name in member_names(sim)}
        self.leaders: dict[int, str] = {}
        self.answered: dict[bytes, float] = {}
        self.served = 0
        self.busy = False
        self._applied: dict[int, tuple[str, Entry]] = {}
        self._writes: dict[tuple[str, bytes], int] = {}
        self._reads: set[int] = set()
        self._numbers = count(1)
        for member in self.members.values():
            if sim.parameters.get("disks"):
                member.sync_seconds = sim.rng.choice((0.001, 0.005, 0.03))
            if sim.parameters.get("reads"):
                member.clock_rate = sim.rng.choice((1, 1 + CLOCK_ERROR))
            member.boot()

    def _new_member(self, name: str) -> Member:
        return Member(self.sim, name, self._send, self._observe)

    def leader(self) -> Member | None:
        return max((m for m in self.members.values() if m.leads), key=lambda m: m.node.term, default=None)

    def voters_of(self, leader: Member) -> list[Member]:
        return list(self.members.values())

    def _agreed(self) -> bool:
        if (leader := self.leader()) is None:
            return False
        views = {(m.node.leader, m.node.term) for m in self.voters_of(leader) if m.up and m is not leader}
        return views <= {(leader.name, leader.node.term)}

    def await_leader(self) -> Member:
        agreed, leader = self.sim.run(PATIENCE, self._agreed), self.leader()
        nodes = {name: member.node for name, member in self.members.items() if member.up}
        views = "; ".join(f"{name} is {n.role} in term {n.term} with leader {n.leader!r}" for name, n in nodes.items())
        self.sim.insist(agreed, "leader-elected", views, f"no leader that all follow, for {PATIENCE:g} s")
        assert leader is not None
        return leader

    def heal(self) -> None:
        self.sim.heal()
        for member in self.members.values():
            if not member.up:
                member.boot()

    # ── clients ──────────────────────────────────────────────────────────────────────────────────────────────

    def write(self, member: Member) -> bytes:
        value = str(next(self._numbers))
        self._writes[member.name, value.encode()] = self._invoke(member, "write", value)
        member.take(member.shell.propose(value.encode(), member.now()))
        return value.encode()

    def read(self, member: Member) -> None:
        number = self._invoke(member, "read", None)
        self._reads.add(number)
        if self.sim.rng.random() < 0.5 and (index := member.shell.lease_read(member.now())) is not None:
            member.reads[number] = index
            self._serve(member)
        else:
            member.take(member.shell.read_index(number, member.now()))

    def _invoke(self, member: Member, kind: Kind, value: str | None) -> int:
        client = f"client-{len(self._writes) + len(self._reads) + len(self.answered) + self.served}"
        return self.sim.history.invoke(client, kind, "x", value, self.sim.now, site=member.name)

    def start_clients(self) -> None:
        """Until `busy` is taken back, they ask every member that thinks that it leads."""
        self.busy = True
        self._ask()

    def _ask(self) -> None:
        if not self.busy:
            return
        for member in self.members.values():
            if member.leads:
                reads = self.sim.parameters.get("reads") and self.sim.rng.random() < 0.5
                (self.read if reads else self.write)(member)
        self.sim.later(self.sim.rng.choice((0.003, 0.5, 0.9)), self._ask)

    def _serve(self, member: Member) -> None:
        for number, index in list(member.reads.items()):
            if index is None or number not in self._reads:
                del member.reads[number]
            elif index <= len(member.applied):
                values = [entry.data for entry in member.applied if entry.data and not entry.kind]
                self.sim.history.ok(number, self.sim.now, values[-1].decode(errors="replace") if values else None)
                self._reads.remove(number)
                self.served += 1

    # ── rules ────────────────────────────────────────────────────────────────────────────────────────────────

    def finish(self) -> None:
        """Ends all faults. A last write must then reach all, and nothing that was acknowledged may be lost."""
        sim, self.busy = self.sim, False
        sim.scene("all faults end")
        self.heal()
        behind: list[str] = []
        for _ in range(5):
            behind = self._write_to_all(self.await_leader())
            if not behind:
                break
        text = f"{', '.join(behind)} did not apply a write in a healed cluster"
        sim.require(not behind, "converged", text, "the members answer with different data")
        longest = max(self.members.values(), key=lambda member: len(member.applied))
        kept = {entry.data for entry in (longest.log if behind else longest.applied)}
        for value, time in self.answered.items():
            saw = f"the write of {value.decode()} was acknowledged at {time:.3f} s, and is gone"
            sim.require(value in kept, "lost-writes", f"{longest.name} lacks the write of {value.decode()}", saw)
        if self.served:
            result = check_history(sim.history.history())
            stuck = result.keys[0].stuck
            text = f"{stuck.site} answered the {stuck.sentence()}" if stuck else result.message
            sim.require(result.outcome == "ok", "linearizable", text, result.message)

    def _write_to_all(self, leader: Member) -> list[str]:
        value = self.write(leader)

        def behind() -> list[str]:
            return [m.name for m in self.voters_of(leader) if all(e.data != value for e in m.applied[-3:])]

        self.sim.run(3, lambda: not behind())
        return behind()

    def _send(self, message: Message) -> None:
        kind = f"raft.{type(message).__name__}"
        self.sim.send(message.src, message.dst, kind, message, self.members[message.dst].receive)

    def _observe(self, member: Member, ready: Ready) -> None:
        sim, name, term = self.sim, member.name, member.node.term
        if member.leads and self.leaders.get(term) != name:
            first = self.leaders.setdefault(term, name)
            text = f"{name} leads term {term}, as {first} does"
            sim.require(first == name, "one-leader-per-term", text, f"{first} and {name} both take writes")
        for entry in ready.committed:
            other, known = self._applied.setdefault(entry.index, (name, entry))
            text = "" if known == entry else f"{name} applied {entry}, but {other} applied {known}"
            sim.require(not text, "same-order", text, "the members answer with different data")
            if number := self._writes.pop((name, entry.data), 0):
                sim.history.ok(number, sim.now)
                self.answered[entry.data] = sim.now
        if member.reads:
            self._serve(member)
