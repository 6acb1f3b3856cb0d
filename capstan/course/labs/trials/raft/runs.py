"""These trials run a cluster of the student's raft cores under faults that the seed draws."""

from collections import Counter
from functools import partial

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.cluster import Cluster
from capstan.course.labs.trials.raft.member import ELECTION
from store.duties import DUTIES
from store.raft.messages import Append, AppendReply, Message

RULES = {
    **{name: (text, f"Raft thesis {section}") for name, (text, section) in DUTIES.items()},
    "leader-elected": ("Members that reach each other elect a leader, and all follow it", "Raft thesis 3.4"),
    "elected-by-quorum": ("A leader has a quorum's votes of its term, each counted once", "Raft thesis 3.4"),
    "one-leader-per-term": ("At most one leader is elected in a term", "Raft thesis, figure 3.2"),
    "steady-leader": ("Without faults a leader stays, with at most 10 heartbeats a second each", "Raft thesis 3.4"),
    "quick-failover": ("A crashed leader is replaced in time", "the lab's text; Raft thesis 9.3"),
    "writes-answered": ("Without faults a write is stored and committed within a second", "Raft thesis 3.5"),
    "few-messages": ("A lone write takes at most 3 messages for each follower, on average", "the lab's text"),
    "committed-by-quorum": ("An entry is committed when it is durable on a quorum", "Raft thesis 3.5, 10.2.1"),
    "same-order": ("All members apply the same entry at an index", "Raft thesis, figure 3.2"),
    "lost-writes": ("An acknowledged write is never lost", "Raft thesis 3.6"),
    "converged": ("When the faults are over, all members apply all that is committed", "Raft thesis 3.5"),
    "reads-answered": ("A leader that reaches a quorum serves reads", "Raft thesis 6.4"),
    "linearizable": ("A read sees every write that was acknowledged before it began", "Raft thesis 6.3, 6.4"),
}
LONE_WRITES = 4
_ECHOES = 60
"""This many equal replies in one second show that a leader and a follower answer each other without end."""


class WatchedCluster(Cluster):
    """This cluster names the broken rule when messages answer each other, before the limit of steps is reached.

    `notices` counts the Appends that bring a follower a new commit index and no new entry.
    """

    def __init__(self, sim: Simulation) -> None:
        self._replies: Counter[tuple[object, ...]] = Counter()
        self._acknowledged: Counter[tuple[str, int]] = Counter()
        self._known: dict[tuple[str, int], tuple[int, int]] = {}
        """This holds the last entry and the commit index that each follower was sent in each term."""
        self.notices = 0
        super().__init__(sim)

    def _send(self, message: Message) -> None:
        if type(message) is Append:
            last, commit = self._known.get((message.dst, message.term), (0, 0))
            end = message.prev_index + len(message.entries)
            self.notices += message.commit > commit and end <= last
            self._known[message.dst, message.term] = max(last, end), max(commit, message.commit)
        elif type(message) is AppendReply:
            sender = message.src, message.term
            if not message.rejected:
                self._acknowledged[sender] = max(self._acknowledged[sender], message.index)
            same = (int(self.sim.now), *sender, message.dst, message.index, message.rejected)
            self._replies[same] += 1
            if self._replies[same] >= _ECHOES:
                self._stop_echo(message)
        super()._send(message)

    def _stop_echo(self, reply: AppendReply) -> None:
        follower, leader, often = reply.src, reply.dst, f"{_ECHOES} times in a second"
        if not reply.rejected:
            rule, text = "steady-leader", f"{leader} sent {follower} an Append without a new entry {often}"
        elif 0 < reply.index <= self._acknowledged[follower, reply.term]:
            rule = "ack-what-matches"
            text = f"{follower} acknowledged entry {reply.index} in term {reply.term}, and then refused what follows it"
            text += f" {often}: it has cut that entry from its log, or never had it"
        else:
            rule = "quick-catch-up"
            text = (
                f"{leader} sent {follower} the same Append {often}, though {follower} refused it each time with index"
            )
            text += f" {reply.index} and the hint {reply.hint_index}"
        self.sim.insist(False, rule, text, "messages answer each other without end")


def faults(cluster: Cluster, rounds: int) -> None:
    sim, rng, names = cluster.sim, cluster.sim.rng, list(cluster.members)
    kinds = ["isolate", "split", "flaky", *(["crash", "power"] if sim.parameters.get("disks") else [])]
    for _ in range(rounds):
        cluster.heal()
        kind, leader = rng.choice(kinds), cluster.leader()
        target = leader.name if leader else rng.choice(names)
        if kind == "flaky":
            sim.loss, sim.duplicates, sim.late = 0.25, 0.2, 0.3
            sim.scene("the network loses, repeats and delays messages", "loss")
        elif kind in ("isolate", "split"):
            sim.cuts = [[target] if kind == "isolate" else sorted(rng.sample(names, len(names) // 2))]
            sim.scene(f"a partition cuts off {' and '.join(sim.cuts[0])}", "partition")
        else:
            if leader:
                cluster.write(leader)
                sim.run(rng.uniform(0, 0.03))
            sim.scene(f"{target if kind == 'crash' else 'every member'} loses power, and restarts", "poweroff", 0)
            for name in [target] if kind == "crash" else names:
                cluster.members[name].crash()
            sim.run(rng.uniform(0, ELECTION))
            cluster.heal()
        sim.run(rng.uniform(1.2, 3) * ELECTION)


def election_run(sim: Simulation) -> None:
    cluster = WatchedCluster(sim)
    leader = cluster.await_leader()
    sim.judged.update(DUTIES)
    sim.figures["first-election"] = round(sim.now, 2)
    sim.scene(f"{leader.name} is elected, and nothing fails")
    term, before, seconds = leader.node.term, sim.sent["raft.Append"], 2.1 * ELECTION
    deposed = sim.run(seconds, lambda: not leader.leads)
    sim.require(
        not deposed, "steady-leader", f"{leader.name} lost the lead of term {term}", "the leader keeps changing"
    )
    rate = (sim.sent["raft.Append"] - before) / seconds / len(leader.peers)
    text = f"{leader.name} sent each follower {rate:.0f} heartbeats a second"
    sim.insist(rate <= 10, "steady-leader", text, "an idle cluster keeps the network busy")
    faults(cluster, 2)
    sim.scene("all faults end")
    cluster.heal()
    leader, since = cluster.await_leader(), sim.now
    sim.scene(f"the leader {leader.name} crashes", "kill")
    leader.crash()
    leader, took = cluster.await_leader(), sim.now - since
    limit = sim.parameters.get("failover_seconds", 3)
    text = f"{leader.name} took over after {took:.2f} s, not within {limit:g} s"
    sim.require(took <= limit, "quick-failover", text, f"no leader for {took:.2f} s")
    sim.figures |= {"failover": round(took, 2), "last-term": leader.node.term}


def log_run(sim: Simulation) -> None:
    cluster = WatchedCluster(sim)
    cluster.await_leader()
    sim.run(0.1)
    leader = cluster.await_leader()
    sim.scene(f"{leader.name} is elected, and a lone client writes")
    before, since = sim.sent.total() - 2 * cluster.notices, sim.now
    for _ in range(LONE_WRITES):
        value = cluster.write(leader)
        done = sim.run(1, partial(cluster.answered.get, value))
        text = f"{leader.name} did not commit the write of {value.decode()}"
        sim.insist(done, "writes-answered", text, "no answer to a write in 1 s")
    sim.judged.update(DUTIES)
    each = (sim.sent.total() - 2 * cluster.notices - before) / LONE_WRITES
    text = f"{leader.name} and its followers sent {each:g} messages a write, besides those for a new commit index"
    sim.require(each <= 3 * len(leader.peers), "few-messages", text, "writes keep the network busy")
    sim.figures["write-ms"] = round((sim.now - since) / LONE_WRITES * 1000, 1)
    cluster.start_clients()
    faults(cluster, 3)
    cluster.finish()
    unanswered = sum(operation.outcome != "ok" for operation in sim.history.history())
    sim.figures |= {"unanswered": unanswered, "leaders": len(cluster.leaders)}


TRIALS = {"election-run": election_run, "log-run": log_run}
