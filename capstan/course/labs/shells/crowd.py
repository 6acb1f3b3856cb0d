"""This shell holds a whole service, for more clients and operations than a simulated network could carry in time.

It stands in for Raft: the first server of each group leads, and every command is committed.
"""

import heapq
from collections.abc import Callable
from itertools import count
from math import inf
from typing import Any

from capstan.course.labs.process.modules import Modules
from capstan.course.labs.process.values import decode, encode
from capstan.course.labs.shells import Shell
from capstan.course.labs.shells.kv_snapshots import SnapshotServerShell
from capstan.course.labs.shells.long_run import muted
from capstan.course.labs.shells.service import ClientShell, Turn

MESSAGE_SECONDS, COMMIT_SECONDS = 0.001, 0.003
COPIES = 60
"""About so many of the clients' messages arrive once more."""


class CrowdShell(Shell):
    def boot(
        self, files: dict[str, str], imports: list[str], module: str, groups: dict[str, list[str]], patience: float
    ) -> None:
        """Starts the servers. A client waits `patience` seconds for an answer."""
        self._files, self._imports, self._module, self._groups = files, imports, module, groups
        self._patience, self._now, self._calls = patience, 0.0, 0
        self._numbers = count(1)
        self._queue: list[tuple[float, int, Callable[..., None], tuple[Any, ...]]] = []
        self._servers: dict[str, SnapshotServerShell] = {}
        self._clients: dict[str, ClientShell] = {}
        self._timers: dict[str, float] = {}
        self._answers: dict[str, list[Any]] = {}
        self._configurations: list[list[str]] = []
        self._requests: list[tuple[str, str, bytes]] = []
        self._deaf: set[str] = set()
        self._mute: set[str] = set()
        with muted():
            for names in groups.values():
                for name in names:
                    self._start_server(name)

    def elect(self, term: int) -> None:
        with muted():
            for names in self._groups.values():
                for name in names:
                    self._take(name, self._servers[name].role_changed(name == names[0], names[0], term, self._now))

    def configure(self, owners: list[str]) -> None:
        number = len(self._configurations)
        self._configurations.append(owners)
        with muted():
            for name, host in (*self._servers.items(), *self._clients.items()):
                self._take(name, host.configure(number, owners, self._now))

    def restart_from_snapshots(self) -> None:
        with muted():
            for name in self._servers:
                state = self._servers[name].snapshot()
                self._start_server(name)
                self._take(name, self._servers[name].restore(state, self._now))

    def join(self, name: str, seed: int) -> None:
        """Starts a client, whose `rng` has this seed."""
        client = self._clients[name] = ClientShell(self._copy().load)
        with muted():
            self._take(name, client.boot(self._module, name, self._groups, seed, self._now))
            for number, owners in enumerate(self._configurations):
                self._take(name, client.configure(number, owners, self._now))

    def work(self, name: str, operations: list[Any]) -> list[Any]:
        """Lets a client do these operations in turn. Returns the results, up to the first that does not come."""
        results: list[Any] = []
        with muted():
            for operation in operations:
                self._ask(name, operation)
                if not self._await(name):
                    break
                results.append(self._answers[name][0])
        return results

    def visit(self, names: list[str], seeds: list[int], operations: list[Any]) -> int:
        """Lets each client start, do its operation and crash. Returns how many did, up to one without an answer."""
        for done, (name, seed, operation) in enumerate(zip(names, seeds, operations, strict=True)):
            self.join(name, seed)
            if not self.work(name, [operation]):
                return done
            del self._clients[name], self._timers[name]
        return len(names)

    def strand(self, name: str, operation: Any) -> None:
        """Lets a client begin an operation and hear nothing, and then cuts it off."""
        self._deaf.add(name)
        with muted():
            self._ask(name, operation)
        self.wait(0.3)
        self._mute.add(name)

    def retry(self, name: str, times: int, jump: float) -> float:
        """Ends the timer of a stranded client so many times, each `jump` seconds late, and returns its longest pause.

        It stops at the beginning of a pause that exceeds the patience. The other timers end once, afterwards."""
        longest = 0.0
        with muted():
            for _ in range(times):
                if self._timers[name] - self._now > self._patience:
                    break
                self._now = self._timers[name] + jump + 1e-9
                self._tick(name, self._timers[name])
                longest = max(longest, self._timers[name] - self._now)
        return max(longest, self._timers[name] - self._now)

    def rescue(self, name: str) -> list[Any]:
        """Lets all stranded clients reach the servers again. Returns the answers that this one gets."""
        self._deaf.clear()
        self._mute.clear()
        with muted():
            self._await(name)
        return self._answers[name]

    def repeat_requests(self) -> None:
        for src, dst, data in self._requests[:: len(self._requests) // COPIES + 1]:
            self._later(MESSAGE_SECONDS, self._deliver, src, dst, data)
        self.wait(0.3)

    def wait(self, seconds: float) -> None:
        with muted():
            self._run(seconds, bool)

    def skip(self, seconds: float) -> None:
        """Moves the clocks on, so that each timer in between ends only once."""
        self._now += seconds
        self.wait(0.3)

    def calls(self) -> int:
        return self._calls

    def sent_by(self, names: list[str]) -> list[bytes]:
        """Returns the different messages of each of these clients, joined and without its name."""
        sent: dict[str, dict[bytes, None]] = {name: {} for name in names}
        for src, _, data in self._requests:
            if src in sent:
                sent[src][data.replace(src.encode(), b"")] = None
        return [b"".join(messages) for messages in sent.values()]

    def _copy(self) -> Modules:
        return Modules(self._files, self._imports, next(self._numbers))

    def _start_server(self, name: str) -> None:
        server = self._servers[name] = SnapshotServerShell(self._copy().load)
        self._timers.pop(name, None)
        self._take(name, server.boot(self._module, name, self._groups, next(self._numbers), self._now))

    def _ask(self, name: str, operation: Any) -> None:
        self._answers[name] = []
        self._take(name, self._clients[name].ask(operation, self._now))

    def _await(self, name: str) -> bool:
        self._run(self._patience, lambda: self._answers[name])
        return bool(self._answers[name])

    def _later(self, seconds: float, action: Callable[..., None], *args: Any) -> None:
        heapq.heappush(self._queue, (self._now + seconds, next(self._numbers), action, args))

    def _run(self, seconds: float, until: Callable[[], object]) -> None:
        end = self._now + seconds
        while not until():
            if not self._queue or self._queue[0][0] > end:
                self._now = end
                return
            time, _, action, args = heapq.heappop(self._queue)
            self._now = max(self._now, time)
            action(*args)

    def _take(self, name: str, turn: Turn) -> None:
        self._calls += 1
        if turn.timer != self._timers.get(name):
            self._timers[name] = turn.timer
            if turn.timer < inf:
                self._later(turn.timer - self._now + 1e-9, self._tick, name, turn.timer)
        if turn.sends:
            self._send(name, [(send.dst, encode(send.message)) for send in turn.sends])
        if turn.answers:
            self._answers.setdefault(name, []).extend(turn.answers)
        if turn.proposals:
            self._propose(name, turn.proposals)

    def _send(self, src: str, parts: list[tuple[str, bytes]]) -> None:
        for dst, data in parts:
            if src in self._mute or dst in self._deaf:
                continue
            if src in self._clients:
                self._requests.append((src, dst, data))
            self._later(MESSAGE_SECONDS, self._deliver, src, dst, data)

    def _propose(self, name: str, commands: list[bytes]) -> None:
        for names in self._groups.values():
            if name == names[0]:
                self._later(COMMIT_SECONDS, self._commit, names, commands)

    def _deliver(self, src: str, dst: str, data: bytes) -> None:
        if host := self._servers.get(dst) or self._clients.get(dst):
            self._take(dst, host.step(src, decode(data), self._now))

    def _tick(self, name: str, at: float) -> None:
        if self._timers.get(name) == at:
            self._timers[name] = inf
            self._take(name, (self._servers.get(name) or self._clients[name]).tick(self._now))

    def _commit(self, names: list[str], commands: list[bytes]) -> None:
        for name in names:
            self._take(name, self._servers[name].apply(commands, self._now))
