"""Judges the duties of a raft member in a cluster whose members change.

The duties are about the configuration entries that a leader writes, so they hold for changes of one voter at a time
as for joint consensus, and with or without learners.
"""

from collections.abc import Callable, Iterable, Sequence

from capstan.course.labs.process.client import SolutionError
from capstan.course.labs.shells.raft import Node
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.member import Member
from capstan.course.labs.trials.raft.snapshot_member import SnapshotMember
from cluster.labs.raft import CONFIGURATION, Config, Configuration, Entry, Ready, Snapshot, Vote, decode
from store.raft.messages import Message

HOSTS = tuple(f"store-{number}" for number in range(9))


def names(group: Iterable[str]) -> str:
    return ", ".join(sorted(group)) or "none"


def describe(configuration: Configuration) -> str:
    joint = f" and the outgoing voters {names(configuration.outgoing)}" if configuration.outgoing else ""
    return f"the voters {names(configuration.voters)}{joint}"


def electorates(configuration: Configuration) -> tuple[set[str], set[str]]:
    return set(configuration.voters), set(configuration.outgoing)


def has_quorum(configuration: Configuration, group: Iterable[str]) -> bool:
    present = set(group)
    return all(2 * len(voters & present) > len(voters) for voters in electorates(configuration) if voters)


class ChangingMember(SnapshotMember):
    """The quorums of this member are those of the last configuration in its log."""

    def __init__(
        self,
        sim: Simulation,
        name: str,
        send: Callable[[Message], None],
        observe: Callable[[Member, Ready], None] = lambda member, ready: None,
    ) -> None:
        super().__init__(sim, name, send, observe)
        self.peers = [other for other in HOSTS if other != name]
        self.requests: list[set[str]] = []
        """This holds the valid requests so far. The members of a cluster share this list."""

    @property
    def configuration(self) -> Configuration:
        return self._in_force[-1]

    def has_reached(self, voters: Iterable[str]) -> bool:
        """Returns whether the member has applied a configuration with these voters, and has no later one."""
        wanted = (set(voters), set[str]())
        return electorates(self.configuration) == wanted == electorates(self.configuration_of(self.applied))

    def change_members(self, voters: Sequence[str]) -> None:
        if 0 < len(voters) <= self.sim.parameters.get("most_voters", len(HOSTS)) and set(voters) not in self.requests:
            self.requests.append(set(voters))
        for name in voters:
            self._due.setdefault(name, len(self.applied))
        self.take(self.shell.change_members(tuple(voters), self.now()))

    def _is_quorum(self, group: Iterable[str]) -> bool:
        # One call may count under one configuration, and then append the next.
        present = list(group)
        return any(has_quorum(configuration, present) for configuration in self._in_force)

    def _require_quorum(self, group: Sequence[str], rule: str, sentence: str) -> None:
        text = f"{sentence}; its log names {describe(self.configuration)}"
        self.sim.require(self._is_quorum(group), "latest-quorum", text, unsafe=True)

    def _start(self, module: str, config: Config) -> Node:
        node = super()._start(module, config)
        self._in_force = [self.configuration_of(self.written)]
        """These configurations were the latest at some moment of the last call."""
        self._due: dict[str, int] = {}
        """This holds the commit index at the first request to this leader that named each host."""
        return node

    def _entries_in(self, snapshot: Snapshot, verb: str) -> list[Entry]:
        entries = super()._entries_in(snapshot, verb)
        true = self.configuration_of(entries)
        text = f"{self.name} {verb} a snapshot with {describe(snapshot.configuration)}"
        text += f", but its last entry, {snapshot.index}, had {describe(true)}"
        self.sim.insist(
            electorates(snapshot.configuration) == electorates(true), "members-in-snapshot", text, unsafe=True
        )
        return entries

    def _note_entries(self, ready: Ready, node: Node) -> None:
        if node.term != self.node.term:
            self._due = {}
        changes = [(entry, self._read(entry)) for entry in ready.entries if entry.kind == CONFIGURATION]
        known = len(self.written)
        super()._note_entries(ready, node)
        self._in_force = [self.configuration]
        if node.role == "leader" or (self.leads and node.term == self.node.term):
            commit = ready.committed[-1].index if ready.committed else len(self.applied)
            for entry, configuration in changes:
                if entry.index > known:
                    self._check_change(entry, configuration, commit)
                    self._in_force.append(configuration)
        elif ready.entries:
            self._in_force = [self.configuration_of(self.written)]
        if node.term > self.node.term and any(type(m) is Vote for m in (*ready.immediate, *ready.messages)):
            self._check_campaign()

    def _read(self, entry: Entry) -> Configuration:
        try:
            configuration = decode(entry.data)
        except ValueError:
            problem = f"the data of the configuration entry {entry.index} was not made by `encode`"
            raise SolutionError(f"answers nonsense: {problem} ({self.name})") from None
        if not configuration.voters or not set(configuration.members) <= set(HOSTS):
            problem = f"entry {entry.index} has {describe(configuration)}; it needs a voter, and names of hosts"
            self.sim.insist(False, "only-what-is-asked", f"{self.name}'s {problem}")
        return configuration

    def _check_campaign(self) -> None:
        applied = len(self.applied)
        later = [decode(entry.data) for entry in self.written[applied:] if entry.kind == CONFIGURATION]
        committed = self.configuration_of(self.applied)
        votes = any(configuration.votes(self.name) for configuration in (committed, *later))
        text = f"{self.name} campaigns, though it has applied {describe(committed)}, and no later entry gives it a vote"
        self.sim.require(votes, "only-voters-campaign", text)

    def _check_change(self, entry: Entry, new: Configuration, commit: int) -> None:
        old = self.configuration
        (before, was_joint), (after, is_joint) = electorates(old), electorates(new)
        if (before, was_joint) == (after, is_joint):
            return
        text = f"{self.name} appended {describe(new)} as entry {entry.index}"
        committed = self.configuration_of(self.written[:commit])
        settled = electorates(committed) == electorates(old)
        self.sim.require(settled, "one-change-at-a-time", f"{text}, before it had committed {describe(old)}")
        if was_joint:
            safe = not is_joint and after in (before, was_joint)
        else:
            safe = is_joint == before if is_joint else len(before ^ after) == 1
        self.sim.require(safe, "quorums-overlap", f"{text}, right after {describe(old)}")
        if was_joint:
            return
        own = commit > 0 and self.written[commit - 1].term == entry.term
        self.sim.require(own, "own-term-first", f"{text}, before it had committed an entry of its term {entry.term}")
        for name in sorted(before ^ after):
            asked = any((name in voters) == (name in after) for voters in self.requests)
            verb = "add" if name in after else "remove"
            self.sim.require(asked, "only-what-is-asked", f"{text}, but no valid request asked to {verb} {name}")
            if name in after and name in self._due and name != self.name:
                has, due = self._acks[entry.term, name], self._due[name]
                lag = f"but {name} had acknowledged {has} of the {due} entries committed at this term's first request"
                self.sim.require(has >= due, "catch-up-first", f"{text}, {lag}")
