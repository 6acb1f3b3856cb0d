"""Defines `capstan.Host`, which is all that a user's function may use. Its public names are promised for ever."""

import asyncio
import difflib
import json
import math
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property, lru_cache
from random import Random
from types import TracebackType
from typing import TYPE_CHECKING, Any, TypeGuard, get_args, overload

from cluster.base.errors import UsageError
from cluster.bus import wire
from cluster.bus.rpc import Rpc
from cluster.bus.rpc_batching import REPLY_SUFFIX
from cluster.config.added_hosts import MESSAGE_KIND, WRONG_ANSWER
from cluster.config.spec import Etcd, Timing
from cluster.journal.decisions import own_words
from cluster.journal.decisions.values import Aspect, Decision, Earlier, Received, Silence, Started, Trigger, record, saw
from cluster.journal.shown_states import STATE
from cluster.own_hosts.disk import Disk
from cluster.own_hosts.guard import Guard
from cluster.own_hosts.inbox import Inbox
from cluster.own_hosts.limits import UNRECEIVED, Piles, in_mib
from cluster.own_hosts.mistakes import own_line
from cluster.own_hosts.showing import OwnState
from cluster.own_hosts.workload_calls import WorkloadCalls
from cluster.world import host as world

if TYPE_CHECKING:
    from cluster.own_hosts.api import Api
    from cluster.own_hosts.store import Store

MOST_WAITING = 100_000
"""Messages of one kind that a host may leave unreceived."""
_KINDS_REMEMBERED = 100
LARGEST_BODY = 1 << 20
LARGEST_FACTS = 1 << 14


@dataclass(frozen=True, slots=True)
class Surroundings:
    """What a host knows of its cluster when it starts. `hosts` are all that run a function of the user's, and the
    kinds in `growing` get a further host with each worker that joins."""

    hosts: tuple[str, ...] = ()
    growing: tuple[str, ...] = ()
    store: tuple[str, ...] = ()
    prefer: str = ""
    engine: str = "raft"
    etcd: Etcd | None = None
    apiservers: tuple[str, ...] = ()
    timing: Timing = field(default_factory=Timing)


class Cause:
    """Something that a decision can name under `because`."""

    def __init__(self, trigger: Trigger) -> None:
        self._trigger = trigger


class Message(Cause):
    """A message from another host. Its `body` is a copy, in which tuples have become lists."""

    def __init__(self, envelope: world.Envelope, send: Callable[[str, str, Any, int], int]) -> None:
        super().__init__(Received(envelope.src, envelope.kind, envelope.boot, envelope.lamport, envelope.id))
        self.sender: str = envelope.src
        self.kind: str = envelope.kind
        self.body: Any = envelope.body
        self._call = envelope.id if envelope.timeout else 0
        self._send = send

    def reply(self, body: Any = None) -> None:
        """Answers the sender's `call`. If it has used `send`, it gets a message of this kind plus ".reply"."""
        self._send(self.sender, self.kind + REPLY_SUFFIX, body, self._call)

    def __repr__(self) -> str:
        return f"Message(sender={self.sender!r}, kind={self.kind!r}, body={self.body!r})"


class Host:
    """One boot of a host that runs your function: `async def run(host: capstan.Host) -> None`."""

    def __init__(self, host: world.Host, around: Surroundings, guard: Guard, piles: Piles) -> None:
        self._host, self._around, self._guard, self._piles = host, around, guard, piles
        self.name: str = host.name
        self.machine: str = host.machine
        self.boot: int = host.boot
        """1 at the first start, and one more after each restart."""
        self.random: Random = host.rng
        self.disk: Disk = Disk(host.disk, piles)
        self.start: Cause = Cause(Started())
        """The start of this boot. After a crash it leads to the fault."""
        self._kinds = {_kind_of(name) for name in around.hosts}
        joined = [name for name in host.names() if _kind_of(name) in around.growing]
        self._hosts = sorted({*around.hosts, *joined}, key=lambda name: (len(name), name))
        self.peers: list[str] = [name for name in self.hosts() if name != host.name]
        """The other hosts of this one's kind, in the order of their numbers."""
        self._known = set(self._hosts)
        self._inbox = Inbox()
        self._workloads = WorkloadCalls(host, self._hosts)
        self._sent_at: dict[str, TracebackType | None] = {}
        """The line at which this host has first sent each kind. Its peers mostly run the same code."""
        self._calls: dict[int, asyncio.Future[world.Envelope]] = {}
        self._to_clients: world.Receiver | None = None
        self._decisions = 0
        self._state = OwnState()
        host.bus.listen(self._deliver)

    def hosts(self, kind: str = "") -> list[str]:
        """Returns all hosts of a kind, in the order of their numbers. The default is this host's own kind."""
        kind = kind or _kind_of(self.name)
        if kind not in self._kinds:
            raise UsageError(f"there are no hosts of the kind {kind!r}", remedy=_nearest(kind, sorted(self._kinds)))
        return [name for name in self._hosts if _kind_of(name) == kind]

    def now(self) -> float:
        """Returns this machine's wall clock in seconds since 1970, which a fault can set wrong."""
        return self._host.clock.now()

    def monotonic(self) -> float:
        """Returns seconds that never jump, for durations. They are those of `asyncio.sleep`."""
        return self._host.clock.monotonic()

    # ── messages ─────────────────────────────────────────────────────────────────────────────────────────────

    def send(self, to: str, kind: str, body: Any = None) -> None:
        """Sends a message without waiting. A fault may lose, delay, repeat or reorder it."""
        self._send(self._peer(to), _word(kind, "kind of message"), body)

    @overload
    async def receive(self, *kinds: str) -> Message: ...

    @overload
    async def receive(self, *kinds: str, timeout: float | None) -> Message | None: ...

    async def receive(self, *kinds: str, timeout: float | None = None) -> Message | None:
        """Returns the oldest message of one of these kinds, or of any. It returns None after `timeout` seconds."""
        for kind in kinds:
            _word(kind, "kind of message")
        self._workloads.note_receive(kinds)
        envelope = await self._inbox.take(kinds, timeout)
        if envelope is None:
            return None
        self._piles.update(UNRECEIVED, self._inbox.size)
        return Message(envelope, self._send)

    async def call(self, to: str, kind: str, body: Any = None, *, timeout: float = 1.0) -> Message:
        """Sends a message once, and returns the reply. Raises TimeoutError, which does not say whether it arrived."""
        if not 0 < timeout < math.inf:
            raise UsageError(f"{timeout!r} is no timeout for a call", remedy="give more than 0 seconds")
        number = self._send(self._peer(to), _word(kind, "kind of message"), body, timeout=float(timeout))
        answer = self._calls[number] = asyncio.get_running_loop().create_future()
        try:
            async with asyncio.timeout(timeout):
                return Message(await answer, self._send)
        except TimeoutError:
            raise TimeoutError(f"{to} has not answered {kind!r} within {timeout:g} s") from None
        finally:
            self._calls.pop(number, None)

    def _peer(self, name: str) -> str:
        if not isinstance(name, str):
            raise UsageError(f"{name!r} is not the name of one host", remedy="name one of host.peers at a time")
        if self._workloads.is_client(name):
            remedy = "answer its request with message.reply(), on the host that has got it"
            raise UsageError(f"{name} is a workload's client, and takes nothing but answers", remedy=remedy)
        if name in self._known:
            return name
        if _kind_of(name) in self._around.growing and name in self._host.names():
            return name  # its worker has joined since this boot
        raise UsageError(f"there is no peer {name!r}", remedy=_nearest(name, self._hosts))

    def _send(self, to: str, kind: str, body: Any, answers: int = 0, timeout: float = 0.0) -> int:
        self._guard.count_output()
        self._piles.add_sent(kind, _size_of_body(body))
        if kind not in self._sent_at and len(self._sent_at) < _KINDS_REMEMBERED:
            self._sent_at[kind] = own_line()
        if answers and self._workloads.is_client(to):
            self._workloads.note_reply(to, answers)
        return self._host.bus.send(to, kind, body, corr=answers, timeout=timeout)

    def _deliver(self, envelope: world.Envelope) -> None:
        if envelope.kind == WRONG_ANSWER:
            if mistake := self._workloads.mistake(envelope):
                self._guard.fail(mistake)
        elif not envelope.corr:
            self._workloads.note_arrival(envelope)
            self._known.add(envelope.src)
            if self._inbox.put(envelope) > MOST_WAITING:
                text = f"over {MOST_WAITING:,} messages of the kind {envelope.kind!r} have not been received"
                self._overflow(text, envelope.kind)
            elif self._piles.update(UNRECEIVED, self._inbox.size):
                kind, sender = self._inbox.largest_kind()
                pile = in_mib(self._inbox.size)
                self._overflow(f"{pile} of messages have not been received, such as {kind!r} from {sender}", kind)
        elif answer := self._calls.pop(envelope.corr, None):
            if not answer.done():
                answer.set_result(envelope)
        elif self._to_clients is not None:
            self._to_clients(envelope)

    def _overflow(self, text: str, kind: str) -> None:
        """Ends the host at the line that sends this kind, or else at the one at which it waits for something else."""
        line = self._sent_at.get(kind) or self._guard.waiting_at()
        self._inbox.clear()  # the simulator keeps an ended host for a while
        self._guard.fail(UsageError(text, remedy="call host.receive() for them").with_traceback(line))

    # ── states ───────────────────────────────────────────────────────────────────────────────────────────────

    def show(self, /, **values: Any) -> None:
        """Publishes parts of this host's state, for invariants, targets and reports. Other names keep their values.

        Only changes are recorded, so it may be called after every message."""
        difference = self._state.update(values)
        if difference is not None:
            self._piles.add_record(len(wire.pack(difference)))
            self._host.note(STATE, difference)

    # ── decisions ────────────────────────────────────────────────────────────────────────────────────────────

    def silence(self, peer: str, seconds: float, kind: str = "*") -> Cause:
        """Returns the cause that `peer` has sent no message of this kind, or no answer, in the last `seconds`."""
        if not 0 < seconds < math.inf:
            raise UsageError(f"{seconds!r} is no length of a silence", remedy="give more than 0 seconds")
        return Cause(Silence(self._peer(peer), kind if kind == "*" else _word(kind, "kind of message"), seconds))

    def decide(
        self,
        rule: str,
        subject: str | Mapping[str, Any] = "",
        *,
        because: Cause | Mapping[str, Any] | Iterable[Cause | Mapping[str, Any] | None] | None = None,
        **facts: Any,
    ) -> Cause:
        """Records what this host has decided about a subject, for your check, for `why` and for the run's rows.

        If the subject is the object that a write has returned, the decision explains that write."""
        copied, size = _plain(facts)
        self._piles.add_record(size)
        self._decisions += 1
        causes = [because] if isinstance(because, Cause | Mapping | str) else because or ()
        triggers = tuple(_trigger_of(cause) for cause in causes if cause is not None)
        number = {own_words.NUMBER: [self.boot, self._decisions]}
        name, revision = _subject(subject)
        rule = own_words.PREFIX + _word(rule, "rule")
        record(self._host, Decision(name, rule, {**number, own_words.FACTS: copied}, triggers, False, revision))
        return Cause(Earlier("", name, rule, number))

    # ── the cluster ──────────────────────────────────────────────────────────────────────────────────────────

    @cached_property
    def store(self) -> Store:
        """A client of the cluster's store."""
        from cluster.own_hosts.store import Store  # most programs do without these imports
        from store.engines import engine

        around = self._around
        if not around.store:
            raise UsageError("this cluster has no store", remedy="start it without `only`, or with `only: store`")
        chosen = engine(around.engine, around.etcd)
        client = chosen.client(self._rpc, around.store, around.prefer, around.timing.request_timeout)
        return Store(client, chosen.promises, self._piles.add_write)

    @cached_property
    def api(self) -> Api:
        """A client of Kubernetes' API."""
        from cluster.client.client import Client  # most programs do without these imports
        from cluster.own_hosts.api import Api

        around = self._around
        if not around.apiservers:
            raise UsageError("this cluster has no apiserver", remedy="start it without `only`")
        client = Client(self._rpc, around.apiservers, timeout=around.timing.request_timeout)
        return Api(client, around.timing, self._piles.add_write)

    @cached_property
    def _rpc(self) -> Rpc:
        def listen(receiver: world.Receiver) -> None:
            self._to_clients = receiver

        host = replace(self._host, bus=_SharedBus(self._host.bus, listen))
        return Rpc(host, keepalive=self._around.timing.watch_keepalive)


class _SharedBus:
    """A bus has one listener. This one lets the clients of the store and the API listen behind the `Host`."""

    def __init__(self, bus: world.Bus, listen: Callable[[world.Receiver], None]) -> None:
        self._bus, self._listen = bus, listen

    def send(self, dst: str, kind: str, body: Any, *, corr: int = 0, timeout: float = 0.0) -> int:
        return self._bus.send(dst, kind, body, corr=corr, timeout=timeout)

    def listen(self, receiver: world.Receiver) -> None:
        self._listen(receiver)

    def defer(self, callback: Callable[[], None]) -> None:
        self._bus.defer(callback)

    def flush(self) -> None:
        self._bus.flush()


def _kind_of(host: str) -> str:
    return host.rpartition("-")[0]


def _nearest(name: str, known: Iterable[str]) -> str:
    near = difflib.get_close_matches(name, [*known], n=4, cutoff=0)
    return f"there {'is' if len(near) == 1 else 'are'} {', '.join(sorted(near))}"


def _word(text: str, what: str) -> str:
    return _known_word(text, what) if type(text) is str else _checked_word(text, what)


def _checked_word(text: str, what: str) -> str:
    if not isinstance(text, str) or not MESSAGE_KIND.fullmatch(text):
        raise UsageError(f"{text!r} is no {what}", remedy="write a word of up to 60 letters, digits, `.`, `_` and `-`")
    if text.startswith("raft."):  # the journal and the pages would read the body as a message of the store
        raise UsageError(f"{text!r} is a kind of the store's messages", remedy=f"write {text.removeprefix('raft.')!r}")
    return text


_known_word = lru_cache(256)(_checked_word)
"""Each message has a kind, and a program has few."""


def _size_of_body(body: Any) -> int:
    """Raises UsageError for a body that cannot be sent.

    It unpacks the body too, since msgpack packs a dict whose keys are tuples, and only the receiver would fail."""
    try:
        data = wire.pack(body)
        wire.unpack(data)
    except (TypeError, ValueError, OverflowError, wire.WireError) as error:
        remedy = "use None, booleans, numbers, text, bytes, lists, and dicts whose keys are text or numbers"
        reason = "a dict has a tuple as a key" if isinstance(error, wire.WireError) else str(error)
        raise UsageError(f"msgpack cannot carry this body: {reason}", remedy=remedy) from None
    if len(data) > LARGEST_BODY:
        raise UsageError(f"this body has {len(data):,} bytes", remedy=f"send at most {LARGEST_BODY:,} in one message")
    return len(data)


def _is_object(value: object) -> TypeGuard[Mapping[str, Any]]:
    return isinstance(value, Mapping) and "kind" in value and "metadata" in value


def _trigger_of(cause: object) -> Trigger:
    if isinstance(cause, Cause):
        return cause._trigger  # noqa: SLF001  (a public name would be promised for ever)
    if _is_object(cause):
        return saw(cause["kind"], cause, *get_args(Aspect))
    remedy = "name a message, an earlier decision, host.silence(), host.start or an object of the API"
    raise UsageError(f"{type(cause).__name__} is no cause of a decision", remedy=remedy)


def _subject(subject: object) -> tuple[str, int]:
    """Returns the subject as the journal has it, with the revision of an object."""
    if _is_object(subject):
        seen = saw(subject["kind"], subject)
        return seen.subject, seen.revision
    if not isinstance(subject, str | int) or len(str(subject)) > 200:
        remedy = "give a text of up to 200 characters, or an object of the API"
        raise UsageError(f"this {type(subject).__name__} is no subject of a decision", remedy=remedy)
    return f"{own_words.PREFIX}{subject}", 0


def _plain(facts: Mapping[str, Any]) -> tuple[Any, int]:
    """Returns a copy and its size. It copies, since the simulator's journal would show later changes of a list."""
    try:
        text = json.dumps(facts, allow_nan=False)
        copy = json.loads(text)
        wire.pack(copy)
    except (TypeError, ValueError, OverflowError) as error:
        remedy = "use None, booleans, numbers, text, lists and dicts"
        raise UsageError(f"these facts are no JSON: {error}", remedy=remedy) from None
    if len(text) > LARGEST_FACTS:
        raise UsageError(f"these facts have {len(text):,} characters", remedy=f"record at most {LARGEST_FACTS:,}")
    return copy, len(text)
