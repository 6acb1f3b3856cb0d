"""After each call of a raft core, this shell takes what the core wants done, as store/member.py does."""

from collections import deque
from dataclasses import dataclass
from random import Random
from typing import Any

from capstan.course.labs.shells import Shell
from cluster.labs.raft import Config, Ready, Stored
from store.raft.messages import Message


@dataclass(slots=True)
class Node:
    """This is a core after a call, named as the student's class is, for errors about its fields."""

    role: str
    term: int
    leader: str
    ready: Ready | None
    deadline: float


class RaftShell(Shell):
    def boot(self, module: str, config: Config, stored: Stored, seed: int, now: float) -> Node:
        self._node = self.load(module).Node(config, stored, self._chance(seed), now)
        self._writing: deque[Any] = deque()
        return self._look()

    def step(self, message: Message, now: float) -> Node:
        self._node.step(message, now)
        return self._look()

    def tick(self, now: float) -> Node:
        self._node.tick(now)
        return self._look()

    def propose(self, data: bytes, now: float) -> Node:
        return self.propose_all([data], now)

    def propose_all(self, datas: list[bytes], now: float) -> Node:
        self._node.propose(datas, now)
        return self._look()

    def advance(self) -> Node:
        """The oldest write under way is durable."""
        self._node.advance(self._writing.popleft())
        return self._look()

    def read_index(self, context: int, now: float) -> Node:
        self._node.read_index(context, now)
        return self._look()

    def lease_read(self, now: float) -> int | None:
        index: int | None = self._node.lease_read(now)
        return index

    def _chance(self, seed: int) -> Random:
        return Random(seed)

    def _look(self) -> Node:
        node = self._node
        ready = node.ready()
        if any(getattr(ready, name, None) for name in ("hard", "entries", "snapshot", "discard")):
            self._writing.append(ready)
        return Node(node.role, node.term, node.leader or "", ready, node.deadline())
