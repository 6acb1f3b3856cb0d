"""One raftos `State` with its repairs. Messages go in; messages, entries to store and committed commands come out."""

import asyncio
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from cluster.world.host import Address, Host
from store.engines.raftos_repaired import additions, repairs
from store.engines.raftos_repaired.config import Config
from store.engines.raftos_repaired.log import Ballot, Log
from store.engines.raftos_repaired.overrides import Message, install, run_now
from store.engines.raftos_repaired.package import PORT, Guard, copy_package
from store.raft.messages import Configuration, Entry, HardState, SnapshotMeta
from store.raft.node import Role, RoleChange, Status
from store.server.storage import RecoveredState

KINDS = ("append_entries", "request_vote", "pre_vote")
"""The types of raftos' requests. That of a reply ends in _response."""
_ELECTION_SPREAD = 1.5
"""An election timeout is drawn from one to so many times the shortest."""


class Outgoing(NamedTuple):
    destination: Address
    message: Message


class Server:
    """Takes the place of raftos' `Node`, which has a socket. Peers keep their order, so that a seed repeats a run."""

    def __init__(self, name: Address, peers: Iterable[Address]) -> None:
        self.host, self.port = name, PORT
        self.cluster = [(peer, PORT) for peer in peers]
        self.cluster_count = len(self.cluster)
        self.loop = asyncio.get_running_loop()
        self.outbox: list[Outgoing] = []

    async def send(self, message: Message, destination: str | tuple[str, int]) -> None:
        name = _name_of(destination) if isinstance(destination, str) else destination[0]
        self.outbox.append(Outgoing(name, message))

    def broadcast(self, message: Message) -> None:
        self.outbox += [Outgoing(name, message) for name, _ in self.cluster]


class Commands(NamedTuple):
    """Takes the place of raftos' `StateMachine`."""

    apply: Callable[[bytes], None]


class RaftosNode:
    """One member of the group. `apply` gets each committed command once, before `log.last_applied` rises."""

    def __init__(
        self, host: Host, config: Config, stored: RecoveredState, apply: Callable[[bytes], None], guard: Guard
    ) -> None:
        self.name = host.name
        self.peers = [name for name in config.members if name != host.name]
        self.log = Log(stored.snapshot or SnapshotMeta(), stored.entries, stored.hard.commit)
        self.offered: tuple[SnapshotMeta, int] | None = None
        """The snapshot that followers may fetch, and its size."""
        self.server = Server(host.name, self.peers)
        self._config = config
        self._limits = config.for_services()
        self._ballot = Ballot(stored.hard)
        self._saved = (stored.hard.term, stored.hard.vote)
        self._leader_term = 0
        self._module = module = _repaired_package(host, config, guard)
        module.FileStorage = lambda name: self._ballot
        module.Log = lambda name: self.log
        module.StateMachine = lambda name: Commands(apply)
        self._state = module.State(self.server)
        self._apply_committed = module.validate_commit_index(lambda role: None)

    def start(self) -> None:
        self._state.start()

    # ── what comes in ────────────────────────────────────────────────────────────────────────────────────────

    def receive(self, sender: Address, message: Message) -> None:
        self._state.request_handler({**message, "sender": (sender, PORT)})
        if message["type"] == "append_entries" and message["term"] == self.term:
            self._leader_term = self.term
        self.apply_committed()

    def apply_committed(self) -> None:
        """raftos would apply what it has committed only when the next message comes."""
        self._apply_committed(self._state.state)

    def propose(self, command: bytes) -> int:
        """Appends a command at a leader, and returns its index.

        The answer of `execute_command` is not awaited, since raftos gives it when any entry is applied."""
        run_now(self._state.state.execute_command(command))
        return self.log.last_log_index

    def on_durable(self) -> None:
        """Says that the whole log is on the disk. A single member gets no reply at which it could commit."""
        if not self.peers and self.role is Role.LEADER:
            self._state.state.update_commit_index()

    def send_heartbeat(self) -> int:
        """Makes a leader send a heartbeat now, and returns its number."""
        self._state.state.heartbeat()
        return int(self._state.state.request_id)

    def may_answer_reads(self, heartbeat: int) -> bool:
        return bool(self._state.state.may_answer_reads(heartbeat))

    def uninformed_followers(self) -> list[str]:
        """Returns the followers to which a leader has not sent its commit index yet, by raftos' names for them."""
        if self.role is not Role.LEADER:
            return []
        return [name for name, index in self._state.state.sent_commit.items() if index < self.log.commit_index]

    def announce_commit(self) -> None:
        """raftos would let the followers, and so their watches, wait for the next heartbeat."""
        for follower in self.uninformed_followers():
            run_now(self._state.state.append_entries(follower))

    # ── what comes out ───────────────────────────────────────────────────────────────────────────────────────

    def take_unsaved(self) -> tuple[HardState, list[Entry]] | None:
        """Returns what has to be durable before any message that has been made until now is sent."""
        entries, ballot = self.log.take_unsaved(), (self.term, self._ballot.voted_for or "")
        if not entries and ballot == self._saved:
            return None
        self._saved = ballot
        return HardState(*ballot, min(self.log.commit_index, self.log.last_log_index)), entries

    def take_messages(self) -> list[Outgoing]:
        messages, self.server.outbox = self.server.outbox, []
        return messages

    # ── the state ────────────────────────────────────────────────────────────────────────────────────────────

    @property
    def role(self) -> Role:
        if isinstance(self._state.state, self._module.Leader):
            return Role.LEADER
        return Role.CANDIDATE if isinstance(self._state.state, self._module.Candidate) else Role.FOLLOWER

    @property
    def term(self) -> int:
        return self._ballot.term

    @property
    def leader(self) -> str:
        """Returns the leader of the present term, or "". raftos may still name that of an older one."""
        if self.role is Role.LEADER:
            return self.name
        known = self._state.get_leader()
        return _name_of(known) if known and self._leader_term == self.term else ""

    def standing(self) -> RoleChange:
        return RoleChange(self.role, self.term, self.leader)

    def matches(self) -> dict[Address, int]:
        """Returns how far a leader knows the log of each follower to match its own."""
        return {_name_of(follower): index for follower, index in self.log.match_index.items()}

    def status(self) -> Status:
        log, members = self.log, self.configuration_at(0)
        positions = (log.commit_index, log.last_applied, log.base + 1, log.last_log_index)
        return Status(self.name, self.role, self.term, self.leader, *positions, members, ())

    # ── snapshots ────────────────────────────────────────────────────────────────────────────────────────────

    def term_at(self, index: int) -> int:
        return self.log.term_at(index)

    def configuration_at(self, index: int) -> Configuration:
        return Configuration(self._config.members)

    def compact(self, meta: SnapshotMeta) -> None:
        self.log.drop_before(meta.index, self._limits.retain_entries, self._limits.retain_bytes)

    def provide_snapshot(self, meta: SnapshotMeta, size: int) -> None:
        self.offered = (meta, size)

    def needs_snapshot(self, request: Message) -> bool:
        """Returns whether this request of a leader shows that it has dropped entries which this log lacks."""
        if request["type"] != "append_entries" or request["prev_log_index"] != request["base"]:
            return False
        return self.lacks(request["base"], request["prev_log_term"])

    def lacks(self, index: int, term: int) -> bool:
        """Returns whether this committed entry is neither in the log nor before it."""
        return index > self.log.commit_index and not self.log.has(index, term)


def _repaired_package(host: Host, config: Config, guard: Guard) -> Any:
    """Returns the module `state` of a new copy of the package."""
    parts = copy_package(host, guard)
    timing = {"heartbeat_interval": config.heartbeat, "step_down_missed_heartbeats": config.election / config.heartbeat}
    parts["conf"].configure({**timing, "election_interval_spread": _ELECTION_SPREAD})
    module = parts["state"]
    module.asyncio.ensure_future = run_now
    module.asyncio.iscoroutinefunction = lambda callback: False  # deprecated, and no callback is configured
    module.Leader.may_answer_reads = additions.may_answer_reads
    chosen = [override for override in repairs.repair if override.name in config.repairs]
    install(module, [*additions.below_repairs, *chosen, *additions.above_repairs])
    return module


def _name_of(raftos_id: str) -> Address:
    return raftos_id.rpartition(":")[0]
