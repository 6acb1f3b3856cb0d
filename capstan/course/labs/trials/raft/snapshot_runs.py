"""Clusters compact their logs under faults, first with Raft alone, and then with the student's key-value store."""

from collections import Counter
from dataclasses import replace
from functools import partial

from capstan.course.labs.shells.kv_snapshots import SnapshotServerShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.kv import LIST, REGISTER, Store
from capstan.course.labs.trials.raft.case import sampled, thorough
from capstan.course.labs.trials.raft.cluster import Cluster
from capstan.course.labs.trials.raft.member import HEARTBEAT, Member
from capstan.course.labs.trials.raft.runs import WatchedCluster, faults
from capstan.course.labs.trials.raft.snapshot_busy import busy_snapshots
from capstan.course.labs.trials.raft.snapshot_cases import CATCH_UP_SECONDS
from capstan.course.labs.trials.raft.snapshot_member import SnapshotMember
from capstan.course.labs.trials.service import brief
from capstan.course.labs.trials.service_hosts import Group, Server
from cluster.labs.raft import Append, InstallSnapshot, Ready, Snapshot
from store.duties import DUTIES
from store.raft.messages import Message

CATCH_UP_MESSAGES, CATCH_UP_BYTES = 40, 4000
RULES = {
    "state-in-snapshot": (
        "A server that is restored from a snapshot has the values and the sessions of the one that took it",
        "Raft thesis 5.1, 6.3",
    ),
}


class CompactingCluster(WatchedCluster):
    """This cluster's members take snapshots. `received` counts what is sent to each, by its name and the unit."""

    member_type = SnapshotMember

    def __init__(self, sim: Simulation) -> None:
        self.received: Counter[tuple[str, str]] = Counter()
        super().__init__(sim)

    def _new_member(self, name: str) -> Member:
        member = self.member_type(self.sim, name, self._send, self._observe)
        member.compact_every = self.sim.rng.choice((2, 3, 5))
        return member

    def _send(self, message: Message) -> None:
        self.received[message.dst, "messages"] += 1
        if type(message) is InstallSnapshot:
            self.received[message.dst, "bytes"] += len(message.data)
        elif type(message) is Append:
            self.received[message.dst, "bytes"] += sum(len(entry.data) for entry in message.entries)
        super()._send(message)


def _write(cluster: Cluster, leader: Member, count: int) -> None:
    """Writes so many values in one go, and waits until the last is committed."""
    values = [cluster.write(leader) for _ in range(count)]
    done = cluster.sim.run(2, partial(cluster.answered.get, values[-1]))
    text = f"{leader.name} did not commit the write of {values[-1].decode()}"
    cluster.sim.insist(done, "writes-answered", text, "no answer to a write in 2 s")


def snapshot_run(sim: Simulation) -> None:
    cluster = CompactingCluster(sim)
    cluster.await_leader()
    sim.run(0.1)
    leader = cluster.await_leader()
    _write(cluster, leader, 1)
    sim.judged.update(DUTIES)
    behind = cluster.members[sim.rng.choice(leader.peers)]
    sim.scene(f"{behind.name} is down while the others commit and compact 18 entries", "kill")
    behind.crash()
    for _ in range(6):
        _write(cluster, leader, 3)
    sim.run(0.2)
    sim.scene(f"{behind.name} restarts")
    before, since = cluster.received.copy(), sim.now
    behind.boot()
    done = sim.run(CATCH_UP_SECONDS, lambda: len(behind.applied) >= len(leader.applied))
    text = f"{behind.name} has applied {len(behind.applied)} of {len(leader.applied)} entries"
    sim.insist(done, "catches-up", f"{text}, {CATCH_UP_SECONDS:g} s after its restart", "a follower stays behind")
    for unit, most in (("messages", CATCH_UP_MESSAGES), ("bytes", CATCH_UP_BYTES)):
        used = cluster.received[behind.name, unit] - before[behind.name, unit]
        text = f"{behind.name} was sent {used:,} {unit} until it had caught up; the budget is {most:,}"
        sim.require(used <= most, "few-snapshots", text, "catching up keeps the network busy")
    sim.figures["catch-up-ms"] = round((sim.now - since) * 1000, 1)
    cluster.start_clients()
    faults(cluster, 3)
    cluster.finish()
    sim.figures["snapshots-sent"] = sim.sent["raft.InstallSnapshot"]


class _CompactingServer(Server):
    """This server hands its state to its Raft whenever `every` entries have been applied, or never if that is 0."""

    shell: SnapshotServerShell
    shell_type = SnapshotServerShell
    member: SnapshotMember
    every = restored = 0
    outdated: Snapshot | None = None
    """The server gets this state first at its next start, so that its snapshot has something to replace."""

    def boot(self) -> None:
        self._applied = self._taken = 0
        super().boot()
        outdated, self.outdated = self.outdated, None
        if self.up and outdated and 0 < outdated.index < self.member.snapshot.index:
            self.take(self.shell.restore(outdated.data, self.sim.now))
        self._restore(self.member.snapshot)

    def _restore(self, snapshot: Snapshot) -> None:
        if self.up and snapshot.index > self._applied:
            self._applied = self._taken = snapshot.index
            self.restored += 1
            self.take(self.shell.restore(snapshot.data, self.sim.now))

    def apply(self, ready: Ready) -> None:
        if ready.snapshot:
            self._restore(ready.snapshot)
        entries = [entry for entry in ready.committed if entry.index > self._applied]
        if not (entries and self.up):
            return
        self._applied = entries[-1].index
        super().apply(replace(ready, committed=entries))
        if self.up and self.every and self._applied >= self._taken + self.every:
            self._taken = self._applied
            self.member.compact(self._applied, self.shell.snapshot())


class _CompactingGroup(Group):
    server_type = _CompactingServer

    def _new_member(self, name: str) -> Member:
        return SnapshotMember(self.sim, name, self._send, self._observe)


class CompactingStore(Store):
    group_type = _CompactingGroup

    def __init__(self, sim: Simulation) -> None:
        super().__init__(sim)
        self.compacting = [server for server in self.servers if isinstance(server, _CompactingServer)]

    def compact_every(self, entries: int) -> None:
        for server in self.compacting:
            server.every = entries

    def retry_after_restore(self) -> None:
        """Lets each client repeat an operation whose effect and result exist only in the snapshots."""
        sim, (first, second, third) = self.sim, self.clients
        self.compact_every(1)
        # Each client finds the leader now, since it could not do so without answers.
        self.call(first, ["put", REGISTER, "old"], "right-results")
        self.call(second, ["put", "other", "kept"], "right-results")
        self.call(third, ["get", "other"], "right-results")
        twice = sim.seed % 2 == 0
        for host in self.compacting:
            host.outdated = host.member.snapshot if twice else None
        sim.scene("all answers are lost, and the servers take a snapshot after each entry", "loss")
        self.intercept = lambda letter: letter.dst not in self.group.servers
        self.ask(first, ["append", LIST, "once"])
        self.ask(second, ["cas", REGISTER, "old", "swapped"])
        self.ask(third, ["get", "other"])
        sim.run(3 * HEARTBEAT)  # The followers learn of the commits only from a later Append.
        source = "an earlier snapshot, and are then restored from their last" if twice else "their snapshots"
        sim.scene(f"all servers lose power, and restart from {source}", "poweroff", 0)
        for server in self.servers:
            server.crash()
        self.heal()
        self.await_answers(self.clients, "state-in-snapshot")
        text = f"{second.name} got False for a cas that nothing could have made fail"
        sim.require(second.result, "state-in-snapshot", text, "an operation took effect twice")
        for key, expected in (("other", "kept"), (REGISTER, "swapped"), (LIST, f"{self.separator}once")):
            found = self.call(third, ["get", key], "state-in-snapshot")
            text = f"{third.name} read {brief(found)} from {key!r} after the restart, and not {expected!r}"
            sim.insist(found == expected, "state-in-snapshot", text, "an operation is lost, or took effect twice")


def kv_snapshots(sim: Simulation) -> None:
    store = CompactingStore(sim)
    if thorough(sim):
        store.lone_client()
    store.retry_after_restore()
    store.compact_every(sim.rng.choice((2, 3)))
    store.faults(2)
    store.finish()
    sim.figures["restores"] = sum(server.restored for server in store.compacting)


TRIALS = {"busy-snapshots": sampled(busy_snapshots), "snapshot-run": snapshot_run, "kv-snapshots": kv_snapshots}
