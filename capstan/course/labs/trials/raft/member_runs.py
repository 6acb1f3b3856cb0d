"""Changes the members of a cluster of the student's raft cores under faults."""

from collections.abc import Sequence
from typing import cast

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.changing_member import HOSTS, ChangingMember, describe, names
from capstan.course.labs.trials.raft.member import ELECTION, Member
from capstan.course.labs.trials.raft.member_cases import ASK_SECONDS
from capstan.course.labs.trials.raft.runs import faults
from capstan.course.labs.trials.raft.snapshot_runs import CompactingCluster
from cluster.labs.raft import CONFIGURATION
from store.duties import DUTIES
from store.raft.messages import Message

PATIENCE = 60.0
"""A change in a cluster may take so many seconds. A member that returns with a high term may cost some elections."""
RUNNING = 6
"""This many hosts run."""


class ChangingCluster(CompactingCluster):
    """This cluster has spare hosts, and every leader is asked again and again for the voters in `wanted`."""

    member_type = ChangingMember

    def __init__(self, sim: Simulation) -> None:
        self._requests: list[set[str]] = []
        super().__init__(sim)
        for name in HOSTS[len(self.members) : RUNNING]:
            self.members[name] = member = self._new_member(name)
            member.sync_seconds = sim.rng.choice((0.001, 0.03))
            member.boot()
        self.wanted: Sequence[str] = ()
        self._operate()

    def _new_member(self, name: str) -> Member:
        member = cast(ChangingMember, super()._new_member(name))
        member.requests = self._requests
        return member

    def _send(self, message: Message) -> None:
        if message.dst in self.members:
            super()._send(message)

    def _operate(self) -> None:
        for member in self.members.values():
            if member.leads and self.wanted:
                cast(ChangingMember, member).change_members(self.wanted)
        self.sim.later(ASK_SECONDS, self._operate)

    def voters_of(self, leader: Member) -> list[Member]:
        configuration = cast(ChangingMember, leader).configuration
        return [member for name, member in self.members.items() if configuration.votes(name)]

    def want(self, voters: Sequence[str]) -> None:
        self.sim.scene(f"the voters {names(voters)} are asked for")
        self.wanted = voters

    def _obstacle(self) -> str:
        """Returns why the change is not over, or an empty text if it is."""
        leader = cast(ChangingMember | None, self.leader())
        if leader is None:
            return "no member leads"
        if leader.name not in self.wanted:
            return f"{leader.name} still leads"
        if not leader.applied or leader.applied[-1].term != leader.node.term:
            return f"{leader.name} leads and has committed no entry of its term"
        if not leader.has_reached(self.wanted):
            committed, last = leader.configuration_of(leader.applied), leader.configuration
            return f"{leader.name} has committed {describe(committed)}, and its log names {describe(last)}"
        return "" if self._agreed() else f"not all voters follow {leader.name}"

    def has_changed(self) -> bool:
        return not self._obstacle()

    def await_change(self) -> Member:
        """Waits until one of the wanted voters leads them, and returns it."""
        done = self.sim.run(PATIENCE, self.has_changed)
        leader = self.leader()
        text = f"{self._obstacle()}, {PATIENCE:g} s after the voters {names(self.wanted)} were asked for"
        self.sim.insist(done, "change-completes", text, "the change never ends")
        assert leader is not None
        return leader


def _remove_unaware(cluster: ChangingCluster) -> None:
    """Removes a follower that never learns of it, and lets it campaign."""
    sim, leader = cluster.sim, cluster.await_leader()
    gone = sim.rng.choice([member for member in cluster.voters_of(leader) if member is not leader])
    sim.scene(f"a partition cuts off {gone.name}", "partition")
    sim.cuts = [[gone.name]]
    cluster.want([member.name for member in cluster.voters_of(leader) if member is not gone])
    leader = cluster.await_change()
    sim.run(2 * ELECTION)
    sim.scene(f"the removed {gone.name} reaches the others again")
    term = leader.node.term
    sim.heal()
    deposed = sim.run(3 * ELECTION, lambda: not leader.leads)
    text = f"{leader.name} lost the lead of term {term} when the removed {gone.name} came back"
    sim.require(not deposed, "no-disruption", text, "the leader keeps changing")
    sim.figures["removed-term"] = gone.node.term


def member_run(sim: Simulation) -> None:
    cluster, rng = ChangingCluster(sim), sim.rng
    cluster.await_leader()
    sim.run(0.1)
    sim.judged.update(DUTIES)
    _remove_unaware(cluster)
    leader, since = cluster.await_leader(), sim.now
    cluster.want([HOSTS[RUNNING - 1], *(name for name in cluster.wanted if name != leader.name)])
    cluster.await_change()
    sim.figures["replace-seconds"] = round(sim.now - since, 2)
    cluster.start_clients()
    for _ in range(3):
        sim.later(rng.uniform(0, 0.3), setattr, cluster, "wanted", rng.sample(HOSTS[:RUNNING], rng.randint(1, 5)))
        faults(cluster, 1)
    cluster.busy = False
    cluster.heal()
    cluster.want(cluster.wanted)
    cluster.await_change()
    cluster.finish()
    longest = max((member.applied for member in cluster.members.values()), key=len)
    sim.figures["configurations"] = sum(entry.kind == CONFIGURATION for entry in longest)


RULES: dict[str, tuple[str, str]] = {}
TRIALS = {"member-run": member_run}
