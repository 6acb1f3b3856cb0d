"""Seeded models of a system for each data type, healthy or with a planted bug, and the histories of their clients.

The benchmark times the checks on the healthy ones, and the tests expect each bug to be found under its name.
"""

from abc import ABC, abstractmethod
from collections import defaultdict, deque
from collections.abc import Iterator, Mapping
from random import Random
from typing import Any

from capstan.history.record import FINAL_MODE, NEVER, DatatypeKind, Kind, Operation, Outcome

CLIENTS = 5
Request = tuple[Kind | DatatypeKind, str, Any]
"""The kind, the key and the value of an operation."""


class System(ABC):
    """A system in which each request takes effect at one instant. `bugs` are named after the anomaly they cause."""

    bugs: tuple[str, ...]
    setup: tuple[Request, ...] = ()

    def __init__(self, rng: Random, count: int, bug: str) -> None:
        self.rng, self.count, self.bug = rng, count, bug
        self.lists: dict[str, list[int]] = defaultdict(list)

    def errs(self, bug: str) -> bool:
        return bug == self.bug and self.rng.random() < 0.3

    @abstractmethod
    def request(self, number: int) -> Request: ...

    @abstractmethod
    def perform(self, kind: str, key: str, value: Any) -> Any: ...

    def final_requests(self) -> Iterator[Request]:
        return (("read", key, None) for key in self.lists)


class _Set(System):
    bugs = ("lost", "unexpected", "duplicated", "stale")

    def request(self, number: int) -> Request:
        """Reads about 30 times, since the history's size would otherwise grow with the square of its length."""
        return ("add", "k", number) if number % max(2, self.count // 30) else ("read", "k", None)

    def perform(self, kind: str, key: str, value: Any) -> Any:
        elements = self.lists[key]
        if kind == "read":
            return tuple(elements[:-5] if self.errs("stale") else elements)
        if not self.errs("lost"):
            elements += [value] * (1 + self.errs("duplicated")) + [-value] * self.errs("unexpected")
        return None


class _Counter(System):
    bugs = ("too-low", "too-high")

    def request(self, number: int) -> Request:
        return ("add", "k", self.rng.randint(-1, 5)) if self.rng.random() < 0.5 else ("read", "k", None)

    def perform(self, kind: str, key: str, value: Any) -> Any:
        total = self.lists.setdefault(key, [0])
        if kind == "read":
            return total[0]
        total[0] += value * (1 + self.errs("too-high") - self.errs("too-low"))
        return None


class _Bank(System):
    bugs = ("wrong-total", "negative-value", "nil-balance", "unexpected-key")
    setup = (("init", "k", (5,) * 8),)

    def request(self, number: int) -> Request:
        if self.rng.random() < 0.5:
            return "read", "k", None
        return "transfer", "k", (*self.rng.sample(range(8), 2), self.rng.randint(1, 5))

    def perform(self, kind: str, key: str, value: Any) -> Any:
        balances = self.lists[key]
        if kind == "init":
            return balances.extend(value)
        if kind == "read":
            return None if self.errs("nil-balance") else balances[0], *balances[1:], *[0] * self.errs("unexpected-key")
        source, target, amount = value
        if balances[source] < amount and not self.errs("negative-value"):
            return False
        balances[source] -= 0 if self.errs("wrong-total") else amount
        balances[target] += amount
        return True


class _Queue(System):
    bugs = ("lost", "unexpected", "duplicated")

    def __init__(self, rng: Random, count: int, bug: str) -> None:
        super().__init__(rng, count, bug)
        self._queue = deque[int]()

    def request(self, number: int) -> Request:
        return ("enqueue", "k", number) if self.rng.random() < 0.52 else ("dequeue", "k", None)

    def perform(self, kind: str, key: str, value: Any) -> Any:
        if kind == "dequeue":
            return self._queue.popleft() if self._queue else None
        if not self.errs("lost"):
            self._queue += [value] * (1 + self.errs("duplicated")) + [-value] * self.errs("unexpected")
        return None

    def final_requests(self) -> Iterator[Request]:
        return (("dequeue", "k", None) for _ in range(len(self._queue) + 1))


class _Lock(System):
    bugs = ("duplicated", "nonmonotonic")
    _owner, _token, _since = "", 0, 0

    def request(self, number: int) -> Request:
        if not self._owner:
            self._since = number
        elif number >= self._since + CLIENTS:  # by now its acquire has been answered
            return "release", "k", self._owner
        return "acquire", "k", (f"owner-{number}", 60.0)

    def perform(self, kind: str, key: str, value: Any) -> Any:
        if kind == "release":
            self._owner = ""
            return True
        if self._owner:
            return False
        self._owner = value[0]
        self._token += 0 if self.errs("duplicated") else 2
        return self._token - 11 * self.errs("nonmonotonic")


class _Ids(System):
    bugs = ("duplicated",)
    _last = 0

    def request(self, number: int) -> Request:
        return "generate", "k", None

    def perform(self, kind: str, key: str, value: Any) -> Any:
        self._last += not self.errs("duplicated")
        return self._last


class _Registers(System):
    bugs = ("lost-update", "G-single-realtime", "garbage")

    def request(self, number: int) -> Request:
        keys = self.rng.choices("vwxyz", k=self.rng.randint(1, 4))
        steps = (("r", k, None) if self.rng.random() < 0.5 else ("w", k, 4 * number + n) for n, k in enumerate(keys))
        return "rw-txn", "", tuple(steps)

    def perform(self, kind: str, key: str, value: Any) -> Any:
        age = 3 if self.errs("G-single-realtime") else 1
        state = {name: versions[-age] for name, versions in self.lists.items() if len(versions) >= age}
        written, steps = {}, []
        for step, name, new in value:
            if step == "w":
                state[name] = written[name] = new
            steps.append((step, name, state.get(name)))
        for name, new in written.items() if self.bug != "lost-update" else ():
            self.lists[name].append(-new if self.errs("garbage") else new)
        return tuple(steps)

    def final_requests(self) -> Iterator[Request]:
        return (("rw-txn", "", (("r", key, None),)) for key in self.lists)


class _Log(System):
    """A log whose offsets are the even numbers."""

    bugs = ("lost-write", "duplicate", "inconsistent-offsets", "poll-skip", "nonmonotonic-poll", "unexpected")
    _BATCH = 100

    def request(self, number: int) -> Request:
        key = self.rng.choice("xyz")
        if self.rng.random() < 0.5:
            return "send", key, number
        return "poll", "", ((key, max(0, 2 * len(self.lists[key]) - self.rng.randrange(10))),)

    def perform(self, kind: str, key: str, value: Any) -> Any:
        if kind == "poll":
            [(key, offset)] = value
            first = max(0, (offset + 1) // 2 + self.errs("poll-skip") - self.errs("nonmonotonic-poll"))
            batch = enumerate(self.lists[key][first : first + self._BATCH], first)
            return ((key, tuple((2 * place, message) for place, message in batch)),)
        log, offset = self.lists[key], 2 * len(self.lists[key])
        if not self.errs("inconsistent-offsets"):
            log += [value] * (1 + self.errs("duplicate")) + [-value] * self.errs("unexpected")
        return offset

    def final_requests(self) -> Iterator[Request]:
        for key, log in self.lists.items():
            if self.bug == "lost-write":
                del log[10:]
            for first in (*range(0, len(log), self._BATCH), len(log)):
                yield "poll", "", ((key, 2 * first),)


SYSTEMS: Mapping[str, type[System]] = {
    "set": _Set,
    "counter": _Counter,
    "bank": _Bank,
    "queue": _Queue,
    "fencing-tokens": _Lock,
    "unique-ids": _Ids,
    "rw-register": _Registers,
    "log": _Log,
}
"""The system for each check."""


def history_of(check: str, seed: int, count: int, bug: str = "", *, lossy: bool = False) -> list[Operation]:
    """Returns so many overlapping operations and every client's final reads.

    Some fail. Some have an unknown outcome, and take effect at once, much later or never. Such a dequeue takes effect
    only with `lossy`, since no check can then say where its element is."""
    rng = Random(seed)
    system, history = SYSTEMS[check](rng, count, bug), list[Operation]()
    names, processes, late = [f"c{n}" for n in range(CLIENTS)], list(range(CLIENTS)), list[Request]()

    def record(client: int, request: Request, outcome: Outcome = "ok", mode: str = "", spread: int = 0) -> None:
        now = 10 * len(history) + (200 if mode else 100 if spread else 1)
        start, end = (now - 1 - rng.randint(0, spread)) / 1000, (now + 1 + rng.randint(0, spread)) / 1000
        result, end = system.perform(*request) if outcome == "ok" else None, NEVER if outcome == "unknown" else end
        history.append(Operation(names[client], processes[client], *request, start, end, outcome, result, mode))

    for request in system.setup:
        record(0, request)
    for number in range(1, count + 1):
        request, luck, client = system.request(number), rng.random(), number % CLIENTS
        record(client, request, "unknown" if luck < 0.03 else "fail" if luck < 0.05 else "ok", spread=23)
        processes[client] += CLIENTS * (luck < 0.03)
        if luck < 0.02 and request[0] != "release" and (lossy or request[0] != "dequeue"):
            late.append(request)
        if late and (luck < 0.01 or luck > 0.97):
            system.perform(*late.pop())
    for client in range(CLIENTS):
        for request in system.final_requests():
            record(client, request, mode=FINAL_MODE)
    return sorted(history, key=lambda o: o.start)
