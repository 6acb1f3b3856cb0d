"""This shell puts faults into the stand-in for Raft: it holds and repeats messages, and changes leaders.

All servers of a group learn of a new leader at once, so two of them lead together only after a `split`.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from random import Random
from typing import Any

from capstan.course.labs.shells.crowd import COMMIT_SECONDS, MESSAGE_SECONDS, CrowdShell
from capstan.course.labs.shells.long_run import muted
from capstan.course.labs.shells.service import Turn

MOST_LATE = 30
"""At most so many held messages or copies arrive in one go."""
FORWARD, BACKWARD, SHUFFLED = "in their order", "in reverse order", "in any order"


@dataclass(slots=True)
class Answer:
    client: str
    time: float
    result: Any


@dataclass(slots=True)
class Report:
    """A report has the answers since the last one, and the number of messages since the start.

    `caught` is the sender of the message at which the fault has begun, or empty."""

    now: float
    answers: list[Answer]
    messages: int
    caught: str


@dataclass(slots=True)
class Fault:
    """A fault holds back the message with this `number`, counted from now, and then all on the `links`.

    A link is a list of senders and a list of receivers. From that message on, the `stalled` groups commit nothing."""

    number: int
    links: list[list[list[str]]]
    stalled: list[str]


@dataclass(slots=True)
class _Message:
    """A message is all that one host sends at one moment. Its `parts` are pairs of a receiver and bytes."""

    src: str
    parts: tuple[tuple[str, bytes], ...]


@dataclass(slots=True)
class _Raft:
    """The `pending` commands are proposed and not yet committed."""

    leader: str = ""
    term: int = 0
    log: list[bytes] = field(default_factory=list)
    pending: list[bytes] = field(default_factory=list)


class FaultyCrowdShell(CrowdShell):
    def start(
        self, files: dict[str, str], imports: list[str], module: str, groups: dict[str, list[str]], seed: int
    ) -> None:
        """Starts new servers, which have no leader yet."""
        self._rng = Random(seed)
        self._rafts = {group: _Raft() for group in groups}
        self._group_of = {name: group for group, names in groups.items() for name in names}
        self._applied = dict.fromkeys(self._group_of, 0)
        self._snapshots: dict[str, tuple[int, bytes]] = {}
        self._lagging: set[str] = set()
        self._minority: set[str] = set()
        self._unreached: set[str] = set()
        self._known: dict[str, int] = defaultdict(int)
        self._sent: list[_Message] = []
        self._held: list[_Message] = []
        self._news: list[Answer] = []
        self._fault, self._caught = Fault(0, [], []), ""
        self.boot(files, imports, module, groups, 0.0)

    # ── clients and time ─────────────────────────────────────────────────────────────────────────────────────

    def begin(self, name: str, operation: Any) -> None:
        with muted():
            self._ask(name, operation)

    def crash(self, name: str) -> None:
        del self._clients[name], self._timers[name]

    def proceed(self, seconds: float, awaited: list[str], until_caught: bool, rest: float) -> Report:
        """Lets time pass until the `awaited` clients, if any, have answers, and then for `rest` more seconds."""

        def is_over() -> bool:
            answered = awaited and all(self._answers[name] for name in awaited)
            return bool(answered or (until_caught and self._caught))

        with muted():
            self._run(seconds, is_over)
            self._run(rest, bool)
        news, self._news = self._news, []
        return Report(self._now, news, len(self._sent), self._caught)

    def memory(self) -> list[int]:
        return [server.memory() for server in self._servers.values()]

    # ── configurations ───────────────────────────────────────────────────────────────────────────────────────

    def join(self, name: str, seed: int) -> None:
        super().join(name, seed)
        self._known[name] = len(self._configurations)

    def publish(self, owners: list[str], late: list[str], seconds: float) -> None:
        """Gives all hosts the next configuration. The `late` ones get it after so many seconds."""
        self._configurations.append(owners)
        with muted():
            for name in (*self._servers, *self._clients):
                if name in late:
                    self._later(seconds, self._inform, name, len(self._configurations))
                else:
                    self._inform(name, len(self._configurations))

    def _inform(self, name: str, until: int) -> None:
        host = self._servers.get(name) or self._clients.get(name)
        while host and (number := self._known[name]) < until:
            self._known[name] += 1
            self._take(name, host.configure(number, self._configurations[number], self._now))

    # ── the network ──────────────────────────────────────────────────────────────────────────────────────────

    def arm(self, fault: Fault) -> None:
        self._fault, self._caught = fault, ""

    def heal(self) -> None:
        """Ends the fault. What it has held back stays on its way until `release`."""
        self.arm(Fault(0, [], []))
        for group in self._rafts:
            self._commit_soon(group)

    def release(self, order: str, gap: float) -> float:
        """Delivers the held messages, one every `gap` seconds. Returns the time that this takes."""
        held, self._held = self._held, []
        return self._deliver_late(held, order, gap)

    def repeat(self, first: int, end: int, senders: list[str], unreached: list[str], order: str, gap: float) -> float:
        """Delivers copies of what the `senders` have sent from the message `first` up to `end`, as `release` does."""
        copies = [
            _Message(message.src, tuple(part for part in message.parts if part[0] not in unreached))
            for message in self._sent[first:end]
            if message.src in senders
        ]
        return self._deliver_late(copies, order, gap)

    def _deliver_late(self, messages: list[_Message], order: str, gap: float) -> float:
        distinct = list(dict.fromkeys((message.src, message.parts) for message in messages))
        places = self._rng.sample(range(len(distinct)), min(len(distinct), MOST_LATE))
        if order != SHUFFLED:
            places.sort(reverse=order == BACKWARD)
        for turn, place in enumerate(places):
            src, parts = distinct[place]
            for dst, data in parts:
                self._later(turn * gap, self._deliver, src, dst, data)
        return len(places) * gap

    def ambush(self, name: str, end: int, senders: list[str], order: str) -> None:
        """Gives a host at once a copy of all that the `senders` sent to it before the message `end`."""
        sent = ((message.src, *part) for message in self._sent[:end] for part in message.parts)
        copies = [(src, data) for src, dst, data in dict.fromkeys(sent) if dst == name and src in senders]
        if order == BACKWARD:
            copies.reverse()
        elif order == SHUFFLED:
            self._rng.shuffle(copies)
        with muted():
            for src, data in copies:
                self._deliver(src, name, data)

    def split(self, minority: list[str], unreached: list[str]) -> None:
        """Cuts the `minority` off from the other servers, and the `unreached` servers from the clients, for good.

        The minority learns of no later commit or election, so it keeps its leader."""
        self._minority, self._unreached = set(minority), set(unreached)

    def _deliver(self, src: str, dst: str, data: bytes) -> None:
        if src in self._group_of and dst in self._group_of:
            is_cut = (src in self._minority) != (dst in self._minority)
        else:
            is_cut = src in self._unreached or dst in self._unreached
        if not is_cut:
            super()._deliver(src, dst, data)

    def _take(self, name: str, turn: Turn) -> None:
        super()._take(name, turn)
        for result in turn.answers:
            self._news.append(Answer(name, self._now, result))

    def _send(self, src: str, parts: list[tuple[str, bytes]]) -> None:
        self._sent.append(_Message(src, tuple(parts)))
        self._fault.number -= 1
        held = []
        if self._fault.number == 0:
            self._caught, held = src, parts
        elif self._caught:
            unreached = {dst for senders, receivers in self._fault.links if src in senders for dst in receivers}
            held = [part for part in parts if part[0] in unreached]
        if held:
            self._held.append(_Message(src, tuple(held)))
        for part in parts:
            if part not in held:
                self._later(MESSAGE_SECONDS, self._deliver, src, *part)

    # ── the stand-in for Raft ────────────────────────────────────────────────────────────────────────────────

    def lead(self, leader: str, restarted: list[str], keeps_pending: bool) -> None:
        """Restarts these servers, and elects one of their group. It applies what it lacks only after the election."""
        group = self._group_of[leader]
        raft, names = self._rafts[group], self._majority(group)
        raft.leader = ""
        raft.term += 1
        if not keeps_pending:
            raft.pending.clear()
        with muted():
            for name in restarted:
                self._restart(name)
            self._catch_up_by_snapshots(names)
            for name in names:
                self._take(name, self._servers[name].role_changed(False, "", raft.term, self._now))
            raft.leader = leader
            for name in names:
                self._take(name, self._servers[name].role_changed(name == leader, leader, raft.term, self._now))
        self._commit_soon(group)

    def restart_behind(self, name: str, share: float) -> None:
        """Restarts a server, which then applies only this share of the commands that it lacks."""
        raft = self._rafts[self._group_of[name]]
        if raft.leader == name:
            raft.leader = ""
        with muted():
            self._restart(name)
            lacking = raft.log[self._applied[name] :]
            if commands := lacking[: int(share * len(lacking))]:
                self._applied[name] += len(commands)
                self._take(name, self._servers[name].apply(commands, self._now))

    def depose_minority(self) -> None:
        """Lets the servers that are cut off give up their leader, and begin an election without a winner."""
        with muted():
            for name in sorted(self._minority):
                term = self._rafts[self._group_of[name]].term
                self._take(name, self._servers[name].role_changed(False, "", term, self._now))

    def lag(self, name: str) -> None:
        """Lets a follower apply nothing until the next election."""
        self._lagging.add(name)

    def compact(self) -> None:
        with muted():
            for name, server in self._servers.items():
                self._snapshots[name] = self._applied[name], server.snapshot()

    def _majority(self, group: str) -> list[str]:
        return [name for name in self._groups[group] if name not in self._minority]

    def _restart(self, name: str) -> None:
        self._start_server(name)
        self._applied[name] = self._known[name] = 0
        if self._configurations:
            self._inform(name, 1)
            # The log is applied again before the other configurations arrive, or after them.
            self._later(self._rng.choice((0, 3 * COMMIT_SECONDS)), self._inform, name, len(self._configurations))
        if name in self._snapshots:
            self._restore(name, self._snapshots[name])

    def _catch_up_by_snapshots(self, names: list[str]) -> None:
        self._lagging.difference_update(names)
        if self._snapshots:
            for name in names:
                self._restore(name, max(self._snapshots.values()))

    def _restore(self, name: str, snapshot: tuple[int, bytes]) -> None:
        index, data = snapshot
        if index > self._applied[name]:
            self._applied[name], self._snapshots[name] = index, snapshot
            self._take(name, self._servers[name].restore(data, self._now))

    def _propose(self, name: str, commands: list[bytes]) -> None:
        group = self._group_of[name]
        if name == self._rafts[group].leader:
            self._rafts[group].pending += commands
            self._commit_soon(group)

    def _commit_soon(self, group: str) -> None:
        self._later(COMMIT_SECONDS, self._commit_pending, group)

    def _commit_pending(self, group: str) -> None:
        if self._caught and group in self._fault.stalled:
            return
        raft = self._rafts[group]
        raft.log += raft.pending
        raft.pending.clear()
        for name in self._majority(group):
            commands = raft.log[self._applied[name] :]
            if commands and name not in self._lagging:
                self._applied[name] = len(raft.log)
                self._take(name, self._servers[name].apply(commands, self._now))
