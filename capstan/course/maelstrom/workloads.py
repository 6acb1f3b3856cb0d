"""Maelstrom's ten workloads: what clients ask, the shapes of the answers, and the check of each."""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from operator import itemgetter
from random import Random
from typing import Any

from capstan.checkers.checker import Finding
from capstan.checkers.datatypes.answers import check_echo, check_unique_ids
from capstan.checkers.datatypes.arrival import Write, check_arrival
from capstan.checkers.datatypes.counters import check_counter
from capstan.checkers.datatypes.logs import check_logs
from capstan.checkers.datatypes.sets import check_set
from capstan.checkers.options import Options
from capstan.checkers.registry import ManualCheckRequest, evaluate
from capstan.checkers.transactions.check import check_list_append
from capstan.checkers.transactions.elle_models import decide
from capstan.checkers.transactions.rw_register import check_rw_register
from capstan.course.maelstrom.client import Client
from capstan.course.maelstrom.nemesis import DRAWN
from capstan.course.maelstrom.protocol import NO_KEY, PRECONDITION, Body, Field, canonical
from capstan.course.maelstrom.settings import Settings
from capstan.course.maelstrom.topologies import neighbours
from capstan.history.record import DatatypeKind, Kind
from capstan.history.run import Run

_READS_BACK, _READ_BACK_PAUSE = 30, 0.1
"""A key is read so often and at this interval until its writes show. A read of seq-kv or lww-kv may be stale however
late it comes, and only a series of reads reaches the newest value."""
_LONE_WRITES = 0.02
"""The share of transactions that write a key which no other writes. Only such a write shows that a node has missed a
peer's writes, since each node writes all other keys itself."""


def run_check(run: Run, name: str, **options: Any) -> Finding:
    """Returns the finding of a check of the registry. A drawn fault that hit nothing does not make it unknown."""
    run = replace(run, strikes=tuple(s for s in run.strikes if s.place != DRAWN or s.proof == "confirmed"))
    return evaluate(run, [ManualCheckRequest(name, options)]).results[0].finding


class Keys:
    """A few keys at a time, each replaced by a new one after so many uses: that keeps the checks short."""

    def __init__(self, count: int, uses: int) -> None:
        self.active = list(range(count))
        self.used = [0] * count
        self._limit = uses

    def use(self, rng: Random) -> tuple[int, int]:
        """A key, and a number that is new for it."""
        place = rng.randrange(len(self.active))
        if self.used[self.active[place]] == self._limit:
            self.active[place] = len(self.used)
            self.used.append(0)
        key = self.active[place]
        self.used[key] += 1
        return key, self.used[key]

    def use_once(self) -> tuple[int, int]:
        """Returns a key that is never used again, and its only number."""
        self.used.append(1)
        return len(self.used) - 1, 1


class Workload(ABC):
    fields: Mapping[str, Field] = {}
    timeout = 5.0
    key_count = 4

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.keys = Keys(settings.key_count or self.key_count, settings.max_writes_per_key)

    def setup(self) -> list[Body]:
        """Requests to a node after each `init`."""
        return []

    @abstractmethod
    async def step(self, client: Client) -> None: ...

    @abstractmethod
    def check(self, run: Run) -> list[Finding]: ...


class EventualWorkload(Workload):
    """It is judged by what the nodes have after healing."""

    @abstractmethod
    async def read(self, client: Client) -> bool:
        """Read everything. Whether that was answered."""


def _is_list(value: Any, request: Body | None = None) -> bool:
    return value is None or type(value) is list  # Go writes an empty slice as null


def _is_integer(value: Any, request: Body | None = None) -> bool:
    return type(value) is int


def _map_of(fits: Callable[[Any], bool]) -> Callable[[Any, Body], bool]:
    return lambda value, request: value is None or (type(value) is dict and all(map(fits, value.values())))


class ReadBack(Workload):
    """A workload whose clients look for their acknowledged writes after healing, for the check `arrival`."""

    @abstractmethod
    async def _read_keys(self, client: Client, keys: list[Any]) -> Mapping[Any, Any] | None:
        """Returns the values of the keys, or None if the request failed."""

    def _nodes_to_ask(self, client: Client) -> Sequence[str]:
        return [client.node]

    async def read_back(self, client: Client, writes: Mapping[Any, list[Write]]) -> None:
        """Reads a few keys at a time, and stops at the first that do not show their writes."""
        home, keys, size = client.node, list(writes), self.settings.max_txn_length
        for node in self._nodes_to_ask(client):
            client.node = node
            for first in range(0, len(keys), size):
                if not await self._await_writes(client, [w for key in keys[first : first + size] for w in writes[key]]):
                    break
        client.node = home

    async def _await_writes(self, client: Client, writes: list[Write]) -> bool:
        now = asyncio.get_running_loop().time
        end = now() + 3 * self.timeout
        for _ in range(_READS_BACK):
            found = await self._read_keys(client, list(dict.fromkeys(write.key for write in writes)))
            if found is not None and all(write.shows_in(found.get(write.key)) for write in writes):
                return True
            if found is None and now() > end:
                break
            await asyncio.sleep(_READ_BACK_PAUSE)
        return False


class Echo(Workload):
    fields = {"echo": Field("echo")}

    async def step(self, client: Client) -> None:
        text = f"Please echo {client.rng.randrange(128)}"
        await client.call({"type": "echo", "echo": text}, "echo", value=text, result=itemgetter("echo"))

    def check(self, run: Run) -> list[Finding]:
        return [check_echo(run.operations)]


class UniqueIds(Workload):
    fields = {"generate": Field("id")}

    async def step(self, client: Client) -> None:
        await client.call({"type": "generate"}, "generate", result=lambda answer: canonical(answer["id"]))

    def check(self, run: Run) -> list[Finding]:
        return [check_unique_ids(run.operations)]


class GSet(EventualWorkload):
    fields = {"read": Field("value", "a list", _is_list)}
    add, element, repeated = "add", "element", 0.1
    _elements = 0

    async def step(self, client: Client) -> None:
        if client.rng.random() < 0.5:
            await self.read(client)
            return
        if self._elements and client.rng.random() < self.repeated:
            element = client.rng.randrange(self._elements)
        else:
            element, self._elements = self._elements, self._elements + 1
        await client.call({"type": self.add, self.element: element}, "add", "set", element)

    async def read(self, client: Client) -> bool:
        name = self.fields["read"].name
        return bool(await client.call({"type": "read"}, "read", "set", result=lambda answer: answer[name] or ()))

    def check(self, run: Run) -> list[Finding]:
        return [check_set(run.operations)]


class Broadcast(GSet):
    fields = {"read": Field("messages", "a list", _is_list)}
    add, element, repeated = "broadcast", "message", 0.0

    def setup(self) -> list[Body]:
        return [{"type": "topology", "topology": neighbours(self.settings.topology, self.settings.nodes)}]

    def check(self, run: Run) -> list[Finding]:
        return [check_set(run.operations, "broadcast", repeats=True)]


class GCounter(EventualWorkload):
    fields = {"read": Field("value", "a whole number", _is_integer)}
    least = 0

    async def step(self, client: Client) -> None:
        if client.rng.random() < 0.5:
            await self.read(client)
        else:
            delta = client.rng.randrange(self.least, 5)
            await client.call({"type": "add", "delta": delta}, "add", "counter", delta)

    async def read(self, client: Client) -> bool:
        return bool(await client.call({"type": "read"}, "read", "counter", result=itemgetter("value")))

    def check(self, run: Run) -> list[Finding]:
        return [check_counter(run.operations)]


class PnCounter(GCounter):
    least = -5


class LinKv(Workload):
    fields = {"read": Field("value")}
    timeout = 1.0

    def __init__(self, settings: Settings) -> None:
        super().__init__(settings)
        self.keys = Keys(settings.key_count or 1, 3 * settings.max_writes_per_key)

    async def step(self, client: Client) -> None:
        rng = client.rng
        key, choice, old, new = self.keys.use(rng)[0], rng.randrange(3), rng.randrange(5), rng.randrange(5)
        if choice == 0:
            await client.call({"type": "read", "key": key}, "read", key, None, itemgetter("value"), {NO_KEY: None})
        elif choice == 1:
            await client.call({"type": "write", "key": key, "value": new}, "write", key, new)
        else:
            request = {"type": "cas", "key": key, "from": old, "to": new}
            await client.call(request, "cas", key, (old, new), lambda _: True, {NO_KEY: False, PRECONDITION: False})

    def check(self, run: Run) -> list[Finding]:
        return [run_check(run, "linearizable")]


def _completes(fits: Callable[[Any], bool]) -> Callable[[Any, Body], bool]:
    def completes(steps: Any, request: Body) -> bool:
        if type(steps) is not list or len(steps) != len(request["txn"]):
            return False
        return all(
            type(step) is list and len(step) == 3 and step[:2] == asked[:2] and fits(step[2])
            if asked[0] == "r"
            else step == asked
            for step, asked in zip(steps, request["txn"], strict=True)
        )

    return completes


class ListAppend(ReadBack):
    fields = {"txn": Field("txn", "the same micro-operations, with a list or null in each read", _completes(_is_list))}
    write = "append"
    kind: Kind | DatatypeKind = "txn"

    async def step(self, client: Client) -> None:
        rng = client.rng
        steps = [
            ["r", rng.choice(self.keys.active), None] if rng.random() < 0.5 else [self.write, *self.keys.use(rng)]
            for _ in range(rng.randint(1, self.settings.max_txn_length))
        ]
        await self._transact(client, steps)

    async def _transact(self, client: Client, steps: list[list[Any]]) -> Body | None:
        return await client.call({"type": "txn", "txn": steps}, self.kind, value=steps, result=itemgetter("txn"))

    async def _read_keys(self, client: Client, keys: list[Any]) -> Mapping[Any, Any] | None:
        answer = await self._transact(client, [["r", key, None] for key in keys])
        return answer and {key: value for _, key, value in answer["txn"]}

    def check(self, run: Run) -> list[Finding]:
        findings = [decide(model, partial(self._check_model, run)) for model in self.settings.consistency_models]
        return [*findings, *filter(None, [check_arrival(run.operations)])]

    def _check_model(self, run: Run, model: str) -> Finding:
        return check_list_append(run, Options({"model": model}))


class RwRegister(ListAppend):
    fields = {"txn": Field("txn", "the same micro-operations, with the values read", _completes(lambda value: True))}
    write, kind = "w", "rw-txn"

    async def step(self, client: Client) -> None:
        if self.settings.arrival and client.rng.random() < _LONE_WRITES:
            await self._transact(client, [[self.write, *self.keys.use_once()]])
        else:
            await super().step(client)

    def _check_model(self, run: Run, model: str) -> Finding:
        return check_rw_register(run.operations, model)


def _are_entries(pairs: Any) -> bool:
    return _is_list(pairs) and all(type(p) is list and len(p) == 2 and _is_integer(p[0]) for p in pairs or ())


def _polled(answer: Body) -> dict[str, list[Any]]:
    return {key: pairs for key, pairs in (answer["msgs"] or {}).items() if pairs}


class Kafka(EventualWorkload, ReadBack):
    fields = {
        "send": Field("offset", "a whole number", _is_integer),
        "poll": Field("msgs", "keys with lists of [offset, message]", _map_of(_are_entries)),
        "list_committed_offsets": Field("offsets", "keys with whole numbers", _map_of(_is_integer)),
    }

    def __init__(self, settings: Settings) -> None:
        super().__init__(settings)
        self._positions: dict[str, dict[str, int]] = {}

    async def step(self, client: Client) -> None:
        choice = client.rng.random()
        if choice < 0.5:
            key, message = self.keys.use(client.rng)
            request = {"type": "send", "key": str(key), "msg": message}
            await client.call(request, "send", key, message, itemgetter("offset"))
        elif choice < 0.6 or client.name not in self._positions:
            await self._assign(client)
        elif done := await self._poll(client, self._positions[client.name]):
            await client.call({"type": "commit_offsets", "offsets": done}, "commit", value=done)

    async def _assign(self, client: Client) -> None:
        keys = [str(key) for key in client.rng.sample(self.keys.active, client.rng.randint(1, len(self.keys.active)))]
        if (offsets := await self._read_keys(client, keys)) is not None:
            self._positions[client.name] = {key: max(0, offsets.get(key, 0)) for key in keys}

    async def _read_keys(self, client: Client, keys: list[Any]) -> Mapping[Any, Any] | None:
        request = {"type": "list_committed_offsets", "keys": keys}
        answer = await client.call(request, "committed", value=keys, result=lambda a: a["offsets"] or {})
        return answer and (answer["offsets"] or {})

    def _nodes_to_ask(self, client: Client) -> Sequence[str]:
        """Returns all nodes, since each client looks only for its own commits."""
        return self.settings.nodes

    async def _poll(self, client: Client, positions: dict[str, int]) -> dict[str, int] | None:
        """Advances the positions. Returns the last offset of each key that had news."""
        asked = dict(positions)
        answer = await client.call({"type": "poll", "offsets": asked}, "poll", value=asked, result=_polled)
        if answer is None:
            return None
        last = {key: pairs[-1][0] for key, pairs in _polled(answer).items() if key in asked}
        done = {key: offset for key, offset in last.items() if asked[key] <= offset < 1 << 63}
        positions.update({key: offset + 1 for key, offset in done.items()})
        return done

    async def read(self, client: Client) -> bool:
        for key, sent in enumerate(self.keys.used):  # one at a time: a node may ask a service for each message
            positions = {str(key): 0}
            for _ in range(sent):
                if (done := await self._poll(client, positions)) is None:
                    return False
                if not done:
                    break
        return True

    def check(self, run: Run) -> list[Finding]:
        return [check_logs(run.operations), *filter(None, [check_arrival(run.operations)])]


WORKLOADS: Mapping[str, Callable[[Settings], Workload]] = {
    "echo": Echo,
    "unique-ids": UniqueIds,
    "broadcast": Broadcast,
    "g-set": GSet,
    "g-counter": GCounter,
    "pn-counter": PnCounter,
    "lin-kv": LinKv,
    "txn-list-append": ListAppend,
    "txn-rw-register": RwRegister,
    "kafka": Kafka,
}
