"""Records Events in the background; equal ones become one object with a count. An Event that cannot be written is
dropped, unless its recorder retries.

One that retries follows client-go (tools/record). An Event that reaches no apiserver is tried twelve times, and the
others wait behind it. So a node's Events outlast an outage, except one for every two minutes of it. An Event that an
apiserver refuses is lost."""

import asyncio
from collections import OrderedDict
from dataclasses import dataclass
from itertools import islice
from typing import Any, Protocol

from cluster.api.meta import (
    Object,
    micro_timestamp,
    name_of,
    namespace_of,
    object_reference,
    timestamp,
    uid_of,
)
from cluster.api.validation import formats
from cluster.base.errors import StatusError
from cluster.client.workload import deferral
from cluster.world.host import Host

Key = tuple[str, ...]
"""What equal Events have in common."""

BUNDLE = 32
"""Events in one request."""
FEW = 8
"""More than so many in the queue are a burst, which gives way to other writes."""
MAX_SIMILAR, SIMILAR_SECONDS = 25, 60.0
"""Further Events of that time that differ only in their message become one (Kubernetes: after 10 in 10 minutes)."""
COMBINED = "(combined from similar events): "
MAX_QUEUED = 1000
"""Events that wait to be written; further ones are dropped."""
MAX_TRIES = 12
MAX_CORRELATED = 4096
"""Recent Events that are remembered to count repetitions."""
_ROUTINE = ("ScalingReplicaSet", "SuccessfulCreate", "SuccessfulDelete", "Scheduled", "Pulling", "Created", "Started")
"""Events with these reasons only repeat what the changes of the objects show."""
_UNREACHED = ("Timeout", "ServiceUnavailable")
_COMPONENTS = {"scheduler": "default-scheduler"}
"""Kubernetes' names of components that are called otherwise here."""


class EventClient(Protocol):
    """One that has `create_events` too, as `Client` does, gets bundles."""

    async def create(self, obj: Object) -> Object: ...

    async def patch(self, kind: str, name: str, patch: Any, *, namespace: str) -> Object: ...


@dataclass(slots=True)
class _Occurrence:
    about: Object
    message: str
    first: float
    last: float
    count: int = 1
    name: str = ""
    """The name of its Event, once that was sent. A second try has the same, in case the first has had its effect."""


class EventRecorder:
    """One per client. An Event goes out at once; those that occur meanwhile form the next bundle."""

    def __init__(self, writer: Any, host: Host) -> None:
        self._writer: EventClient = writer
        self._host = host
        self._queue: dict[Key, _Occurrence] = {}
        self._correlated: OrderedDict[Key, tuple[str, int]] = OrderedDict()
        """Name and count of what was written."""
        self._similar: OrderedDict[Key, tuple[int, float]] = OrderedDict()
        """How many messages there were for one object and reason, and since when."""
        self._task: asyncio.Task[None] | None = None
        self._nanoseconds = 0
        self.delay = 0.0
        self.retry = 0.0
        """Seconds between the tries of an Event that reaches no apiserver. With 0 there is only one."""
        self._unsent: dict[Key, _Occurrence] = {}
        """Those of the last bundle that have reached no apiserver."""
        self._tries = 0

    def record(self, about: Object, type: str, reason: str, message: str, source: str = "") -> None:
        """`source`: the component; "": the one that runs on this host."""
        now, source = self._host.clock.now(), source or self._component()
        if reason in _ROUTINE and self._host.routine.may_be_skipped:
            self._suffix(now)  # this draws a random number, without which the host's later choices would differ
            return
        similar = (about.get("kind", ""), uid_of(about) or name_of(about), type, reason, source)
        key: Key = (*similar, message)
        if key not in self._queue and key not in self._correlated and self._is_one_of_many(similar):
            key, message = similar, COMBINED + message
        if (queued := self._queue.get(key)) is not None:
            queued.message, queued.last, queued.count = message, now, queued.count + 1
        elif len(self._queue) < MAX_QUEUED:
            self._queue[key] = _Occurrence(about, message, now, now)
        if self._task is None or self._task.done():
            self._task = asyncio.get_running_loop().create_task(self._write())

    def _is_one_of_many(self, similar: Key) -> bool:
        now = self._host.clock.monotonic()
        count, since = self._similar.pop(similar, (0, now))
        count, since = (count + 1, since) if now - since < SIMILAR_SECONDS else (1, now)
        self._similar[similar] = count, since
        if len(self._similar) > MAX_CORRELATED:
            self._similar.popitem(last=False)
        return count > MAX_SIMILAR

    async def _write(self) -> None:
        clock = self._host.clock
        if self.delay:
            await asyncio.sleep(self.delay)
        while self._queue:
            began = clock.monotonic()
            bundle = {key: self._queue.pop(key) for key in list(islice(self._queue, BUNDLE))}
            if repeated := [self._count(key, bundle) for key in bundle if key in self._correlated]:
                await asyncio.gather(*repeated)
            if bundle:
                await self._create(bundle)
            if self._unsent:
                self._requeue()
                await asyncio.sleep(self.retry * (self._host.rng.random() if self._tries == 1 else 1.0))
                continue
            self._tries = 0
            if FEW < len(self._queue) < MAX_QUEUED // 2:
                await asyncio.sleep(deferral(clock.monotonic() - began))

    def _requeue(self) -> None:
        """Puts the unsent Events back at the front of the queue, without the first if its tries are used up."""
        queue, self._unsent = self._unsent, {}
        self._tries = (self._tries + 1) % MAX_TRIES
        if not self._tries:
            del queue[next(iter(queue))]
        for key, later in self._queue.items():
            if (earlier := queue.get(key)) is not None:
                earlier.message, earlier.last, earlier.count = later.message, later.last, earlier.count + later.count
            else:
                queue[key] = later
        self._queue = queue

    async def _count(self, key: Key, bundle: dict[Key, _Occurrence]) -> None:
        """Takes it out of the bundle, unless its Event has expired."""
        (name, count), occurrence = self._correlated.pop(key), bundle[key]
        count += occurrence.count
        change = {
            "count": count,
            "message": _shortened(occurrence.message),
            "lastTimestamp": timestamp(occurrence.last),
        }
        try:
            await self._writer.patch("Event", name, change, namespace=namespace_of(occurrence.about) or "default")
            self._correlated[key] = name, count
        except StatusError as error:
            if error.reason == "NotFound":
                return
            if self._is_retried(error):
                self._correlated[key] = name, count - occurrence.count
            self._failed(error, {key: occurrence})
        del bundle[key]

    async def _create(self, bundle: dict[Key, _Occurrence]) -> None:
        events = [self._event(key, occurrence) for key, occurrence in bundle.items()]
        try:
            if len(events) > 1 and hasattr(self._writer, "create_events"):
                await self._writer.create_events(events)
            else:
                for event in events:
                    await self._writer.create(event)
        except StatusError as error:
            self._failed(error, bundle)
            return
        for key, event in zip(bundle, events, strict=True):
            self._correlated[key] = name_of(event), event["count"]
        while len(self._correlated) > MAX_CORRELATED:
            self._correlated.popitem(last=False)

    def _is_retried(self, error: StatusError) -> bool:
        return bool(self.retry) and error.reason in _UNREACHED and not error.details.get("storeFailed")

    def _failed(self, error: StatusError, bundle: dict[Key, _Occurrence]) -> None:
        if self._is_retried(error):
            self._unsent |= bundle
        elif error.definite and error.is_transient:  # no apiserver serves: each further bundle would wait as long
            self._queue.clear()

    def _event(self, key: Key, occurrence: _Occurrence) -> Object:
        about = occurrence.about
        type, reason, source = key[2:5]
        namespace = namespace_of(about) or "default"
        occurrence.name = occurrence.name or f"{name_of(about)}.{self._suffix(occurrence.first)}"
        return {
            "apiVersion": "v1",
            "kind": "Event",
            "metadata": {"name": occurrence.name, "namespace": namespace},
            "involvedObject": object_reference(about),
            "type": type,
            "reason": reason,
            "message": _shortened(occurrence.message),
            "source": {"component": source, "host": self._host.machine},
            "firstTimestamp": timestamp(occurrence.first),
            "lastTimestamp": timestamp(occurrence.last),
            "eventTime": micro_timestamp(occurrence.first),
            "count": occurrence.count,
            # An Event with eventTime needs these three.
            "action": reason,
            "reportingComponent": self._component() if formats.qualified_name(source) else source,
            "reportingInstance": self._host.name,
        }

    def _component(self) -> str:
        name = self._host.name.rpartition("-")[0] or self._host.name
        return _COMPONENTS.get(name, name)

    def _suffix(self, at: float) -> str:
        """Unique, and in order of time: lists are sorted by name, and kubectl keeps that order within one second."""
        self._nanoseconds = max(self._nanoseconds + 1, int(at * 1e9))
        return f"{self._nanoseconds:016x}{self._host.rng.getrandbits(64) & 0xFFFF:04x}"


def _shortened(message: str) -> str:
    """Returns the message within the 1,024 bytes that the API allows."""
    data = message.encode(errors="replace")
    return message if len(data) <= 1024 else data[:1021].decode(errors="ignore") + "..."
