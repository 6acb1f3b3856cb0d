"""Dice against the whole core: drops, doubles, disorder, partitions, slow syncs, crashes that lose unsynced writes,
lost disks, restarts, snapshots, transfers, membership changes, clocks of different speed. Every promise of thesis
figure 3.2 is checked after every event, and every read against what was chosen when it was asked."""

import pytest

from store.raft import confchange
from store.raft.messages import Append, Configuration, Message, Vote
from store.raft.node import ChangeRefusedError, Node, NotLeaderError, Role
from tests.store.raft.network import Member, Network, Witness, commands

STEPS = 3000
FAILED = (147, 488, 714)
"""147: only members on their way out had the entry that removes them, and did not campaign. 488: a snapshot had
arrived, but was not installed, when the shell asked for the old configuration. 714: a commit index outlived the
torn-off entries that it was about."""
CLOCK_ERROR = 0.5


class Fuzz:
    """One run of one seed."""

    def __init__(self, seed: int) -> None:
        size = (1, 2, 3, 3, 5)[seed % 5]
        names = [f"store-{i}" for i in range(size)]
        self.changing = seed % 3 == 0 and seed % 77 != 0
        """Do members come and go? In the other runs a disk may get lost instead, and its member be taken in again."""
        spares = [f"store-{i}" for i in range(size, 5)] if self.changing else []
        self.network = Network(
            names,
            seed,
            spares,
            max_append_bytes=40,
            max_inflight=3,
            max_inflight_bytes=(1 << 20, 30)[seed % 2],
            snapshot_chunk_bytes=100,
            snapshot_window=1 + seed % 3,
            retain_entries=seed % 4 * 5,
            check_quorum=seed % 4 != 0,
            pre_vote=seed % 7 > 2,
            lease_clock_error=CLOCK_ERROR if seed % 8 != 1 else 0.0,
            patience=(1.0, 5.0)[seed // 6 % 2],
        )
        self.rng = self.network.rng
        self.members = list(self.network.members.values())
        for member in self.members:
            member.rate = self.rng.choice((1.0, 1.0 + CLOCK_ERROR))
            member.boot(0.0)
        self.witness = Witness(self.network)
        self.calm = self.rng.choice((0.02, 0.1, 0.3))
        """How often things go wrong."""
        self.lossy = not self.changing and size >= 3 and seed % 2 == 1
        self.lost = ""
        """The member whose disk was lost and that was not taken in again."""
        self.count = 0
        self.asked: dict[int, int] = {}
        """Reads: context to the newest index that was chosen when it was asked."""
        self.waiting: list[tuple[str, int, int, bytes]] = []
        """Proposals: who took them, index, term, data. A crash forgets them."""
        self.acknowledged: list[bytes] = []
        self.answered = self.leased = self.wiped = 0
        self.promised: dict[str, float] = {}
        """Until when, by its own clock, a leader may count on each member's vote."""

    def step(self) -> None:
        if self.rng.random() < self.calm * 0.2:
            self._trouble(self.rng.choice(self.members))
        for _ in range(1 + len(self.members) // 2):
            member = self.rng.choice(self.members)
            if member.node is not None:
                self._work(member)
        for _ in range(1 + len(self.network.wires) // 10):
            if self.network.wires and self.rng.random() < 0.8:
                self._deliver()
        if self.rng.random() < 0.25:
            self.network.now += self.rng.expovariate(1 / 0.05)
            for each in self.members:
                if each.node is not None and each.node.deadline() <= self.network.clock(each):
                    each.node.tick(self.network.clock(each))
        self.witness.look()
        self._answers()

    def _work(self, member: Member) -> None:
        """The shell runs a little, and somebody asks for something."""
        for _ in range(self.rng.randrange(4)):
            sent = member.take()
            if sent is not None:
                self.network.send(sent)
            if member.queue and not member.held and self.rng.random() < 0.6:
                self.network.send(self._finish(member))
        rng, now = self.rng.random(), self.network.clock(member)
        try:
            if rng < 0.15:
                self._propose(member)
            elif rng < 0.25:
                self.count += 1
                self.asked[self.count] = max(self.witness.chosen, default=0)
                member.up.read_index(self.count, now)
            elif rng < 0.26:
                member.up.transfer_leader(self.rng.choice(self.members).id, now)
            elif rng < 0.29:
                self._reconfigure(member)
            elif rng < 0.31:
                member.compact()
            elif rng < 0.45:
                self._lease_read(member)
        except NotLeaderError, ChangeRefusedError:
            pass

    def _finish(self, member: Member) -> list[Message]:
        """One or more Readys are synced. A received snapshot may turn out to be damaged."""
        ready = member.queue[0]
        if ready.install and self.rng.random() < 0.2:
            member.damage(ready)
        return member.finish(self.rng.randrange(1, 4) if not any(r.install for r in member.queue) else 1)

    def _propose(self, member: Member) -> None:
        datas = [f"{self.count}.{i}".encode() for i in range(self.rng.randrange(1, 6))]
        self.count += 1
        first = member.up.propose(datas, self.network.clock(member))
        self.waiting.extend((member.id, index, member.up.term, data) for index, data in enumerate(datas, first))

    def _lease_read(self, member: Member) -> None:
        index = member.up.lease_read(self.network.clock(member))
        if index is not None:
            self.leased += 1
            assert member.up.term >= max(self.witness.leaders, default=0), f"{member.id} has a lease and a successor"
            chosen = max(self.witness.chosen, default=0)
            assert index >= chosen, f"{member.id} read under a lease at {index}, chosen: {chosen}"

    def _reconfigure(self, member: Member) -> None:
        node, now = member.up, self.network.clock(member)
        if node.role is not Role.LEADER:
            return
        if self.changing:
            node.propose_configuration(self._target(node), now)
        elif self.lost:
            self.take_in(node, now)

    def _target(self, node: Node) -> Configuration:
        """A random step from the configuration that is in force."""
        current = node.status().configuration
        names = [m.id for m in self.members]
        rng, name = self.rng.random(), self.rng.choice(names)
        if rng < 0.4:
            return confchange.with_learner(current, name)
        if rng < 0.6:
            return confchange.with_learner_promoted(current, name)
        if rng < 0.7:
            return confchange.without_member(current, name)
        if rng < 0.8:
            return confchange.with_voter_replaced(current, self.rng.choice(names), name)
        everyone = list(current.members)
        self.rng.shuffle(everyone)
        voters = self.rng.randrange(1, len(everyone) + 1)
        return Configuration(tuple(everyone[:voters]), tuple(everyone[voters : voters + self.rng.randrange(2)]))

    def take_in(self, leader: Node, now: float) -> None:
        """The next step for a member whose disk was lost: remove, add, promote."""
        current = leader.status().configuration
        member = self.network.members[self.lost]
        if self.lost not in current.members:
            leader.propose_configuration(confchange.with_learner(current, self.lost), now)
        elif self.lost in current.learners:
            leader.propose_configuration(confchange.with_learner_promoted(current, self.lost), now)
        elif member.node is not None and current.disk_id_of(self.lost) == member.node._state.disk_id:
            if not leader._state.configurations.index > leader.status().commit:
                self.lost = ""
        else:
            leader.propose_configuration(confchange.without_member(current, self.lost), now)

    def _trouble(self, member: Member) -> None:
        rng, network = self.rng.random(), self.network
        if rng < 0.2:
            if member.node is not None:
                self._crash(member)
            else:
                member.boot(network.clock(member))
        elif rng < 0.35:
            for each in self.members:
                if each.node is None:
                    each.boot(network.clock(each))
        elif rng < 0.45:
            names = [m.id for m in self.members]
            self.rng.shuffle(names)
            at = self.rng.randrange(len(names))
            network.partition(names[:at], names[at:])
        elif rng < 0.55:
            leaders = [m.id for m in self.members if m.node is not None and m.node.role is Role.LEADER]
            network.partition([m.id for m in self.members if m.id not in leaders])
        elif rng < 0.7:
            network.heal()
        elif rng < 0.78:
            network.wires = [m for m in network.wires if self.rng.random() < 0.5]
        elif rng < 0.86:
            member.held = not member.held
        elif rng < 0.94:
            self._rush()
        elif self.lossy and not self.lost:
            self._crash(member)
            member.wipe()
            self.promised.pop(member.id, None)
            self.lost = member.id
            self.wiped += 1

    def _rush(self) -> None:
        """A second or so passes at once: several timers ring together."""
        self.network.now += self.rng.uniform(0.3, 2.0)
        for each in self.rng.sample(self.members, len(self.members)):
            if each.node is not None:
                each.node.tick(self.network.clock(each))

    def _crash(self, member: Member) -> None:
        member.crash(self.rng.randrange(len(member.disk.pending) + 1))
        self.waiting = [proposal for proposal in self.waiting if proposal[0] != member.id]
        if member.disk.partial and self.rng.random() < 0.5:
            del member.disk.partial[1][self.rng.randrange(len(member.disk.partial[1]) + 1) :]

    def _deliver(self) -> None:
        wires, rng = self.network.wires, self.rng
        place = rng.randrange(len(wires)) if rng.random() < self.calm else 0
        message = wires[place]
        if rng.random() > self.calm * 0.3:
            del wires[place]
        if rng.random() > self.calm * 0.5:
            self._deliver_and_check_promise(message)

    def _deliver_and_check_promise(self, message: Message) -> None:
        """A stale lease read takes many coincidences, the broken promise behind it only few."""
        member = self.network.members[message.dst]
        if member.node is None or (message.src, message.dst) in self.network.cut:
            return
        state, now = member.node._state, self.network.clock(member)
        before = (state.term, state.vote)
        self.network.deliver(message)
        if isinstance(message, Append) and message.term == state.term and member.config.leases:
            self.promised[member.id] = now + member.config.election_seconds
        if isinstance(message, Vote) and not message.transfer and state.vote and (state.term, state.vote) != before:
            early = self.promised.get(member.id, now) - now
            assert early <= 0, f"{member.id} voted for {message.src} {early:.2f} s before its promise had ended"

    def _answers(self) -> None:
        for member in self.members:
            for context, index in member.reads:
                if index is not None:
                    self.answered += 1
                    assert index >= self.asked[context], f"{member.id} read at {index}, chosen: {self.asked[context]}"
            member.reads = []
            for refusal in member.refused:
                assert not refusal.lost, f"{refusal.src} says that {member.id}, whose disk is honest, has lost entries"
        for proposal in list(self.waiting):
            _, index, term, data = proposal
            chosen = self.witness.chosen.get(index)
            if chosen is not None:
                self.waiting.remove(proposal)
                if chosen.term == term:
                    assert chosen.data == data
                    self.acknowledged.append(data)

    def finish(self) -> None:
        """All is healed and up: a leader is found, all that was acknowledged is there, all states are equal."""
        network = self.network
        network.heal()
        for member in self.members:
            member.held = False
            if member.node is None:
                member.boot(network.clock(member))
        for _ in range(30):
            network.run(1.0)
            self.witness.look()
            if any(m.up.role is Role.LEADER for m in self.members):
                break
        network.run(3.0)
        for _ in range(20):
            if not self.lost:
                break
            leader = network.leader()
            try:
                self.take_in(leader, network.clock(network.members[leader._state.id]))
            except ChangeRefusedError:
                pass
            network.run(2.0)
        leader = network.leader()
        leader.propose([b"last"], network.clock(network.members[leader._state.id]))
        network.run(5.0)
        self.witness.look()
        self.witness.look_at_logs()
        everyone = leader.status().configuration.members
        final = network.members[leader._state.id].applied
        assert commands(final)[-1] == b"last"
        for name in everyone:
            assert network.members[name].applied == final, f"{name} has not all"
        for index, entry in self.witness.chosen.items():
            assert final[index - 1] == entry
        have = dict.fromkeys(commands(final))
        assert all(data in have for data in self.acknowledged)


def play(seed: int, steps: int = STEPS) -> Fuzz:
    fuzz = Fuzz(seed)
    if seed % 6:
        fuzz.network.run(1.0)  # else trouble begins before the cluster is founded
    for step in range(steps):
        fuzz.step()
        if step % 100 == 0:
            fuzz.witness.look_at_logs()
    fuzz.finish()
    return fuzz


def play_late_messages(seed: int) -> None:
    """Nothing is lost and nothing crashes, but links stand still for about an election timeout, and then deliver in any
    order: old leaders, candidates and replies of several terms reach a voter together."""
    fuzz = Fuzz(seed * 280 + 19)  # five members, with pre-votes and leases
    network, rng = fuzz.network, fuzz.rng
    network.run(1.0)
    held_until: dict[tuple[str, str], float] = {}
    for _ in range(1000):
        network.now += 0.05
        for member in fuzz.members:
            if rng.random() < 0.05:
                held_until |= {(member.id, to): network.now + rng.uniform(0, 3) for to in network.members}
            member.up.tick(network.clock(member))
            network.run_shell(member.id)
        wires, network.wires = rng.sample(network.wires, len(network.wires)), []
        for message in wires:
            if held_until.get((message.src, message.dst), 0) > network.now:
                network.wires.append(message)
            else:
                fuzz._deliver_and_check_promise(message)
        fuzz.witness.look()
        for member in fuzz.members:
            fuzz._lease_read(member)


def test_leases_hold_when_messages_are_late(seed: int) -> None:
    play_late_messages(seed)


def test_every_promise_holds(seed: int) -> None:
    play(seed)


@pytest.mark.slow
@pytest.mark.parametrize("failed", FAILED)
def test_every_seed_that_ever_failed(failed: int) -> None:
    play(failed)


@pytest.mark.slow
def test_random_runs_reach_what_matters() -> None:
    runs = [play(seed) for seed in range(2, 20)]
    assert sum(len(run.acknowledged) for run in runs) > 100
    assert sum(run.answered for run in runs) > 50
    assert sum(run.leased for run in runs) > 50
    assert sum(run.wiped for run in runs) > 1
    assert any(member.disk.snapshot for run in runs for member in run.members)
    assert any(len(run.witness.leaders) > 3 for run in runs)


def test_one_seed_is_one_run() -> None:
    assert play(6).witness.chosen == play(6).witness.chosen
