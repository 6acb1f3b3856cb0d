"""A log of watch events of some kinds, with the current objects.

It only reads.
"""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from cluster.api.meta import key_of, labels_of, revision_of
from cluster.base.errors import StatusError
from cluster.client.client import Client

Object = dict[str, Any]
Rule = Callable[[str, str, Object], str]
"""A function of (kind, type, object), called after each event. Returns an error message or ""."""


@dataclass(frozen=True, slots=True)
class SeenEvent:
    """A watch event, with the time of its arrival."""

    time: float
    kind: str
    type: str
    object: Object


@dataclass(slots=True)
class EventLog:
    """`events`: all events so far. `objects`: the current objects by kind and key."""

    client: Client
    events: list[SeenEvent] = field(default_factory=list)
    objects: dict[str, dict[str, Object]] = field(default_factory=dict)
    violations: list[str] = field(default_factory=list)
    rules: list[Rule] = field(default_factory=list)
    _changed: asyncio.Event = field(default_factory=asyncio.Event)
    _tasks: list[asyncio.Task[None]] = field(default_factory=list)

    async def follow(self, *kinds: str) -> None:
        """List the kinds, and watch them from now on."""
        for kind in kinds:
            revision = await self._relist(kind)
            self._tasks.append(asyncio.create_task(self._watch(kind, revision)))

    def kind(self, kind: str, labels: dict[str, str] | None = None, namespace: str = "") -> list[Object]:
        """The current objects of a kind with these labels, sorted by key."""
        found = [obj for _, obj in sorted(self.objects[kind].items())]
        return [
            obj
            for obj in found
            if (labels or {}).items() <= labels_of(obj).items()
            and (not namespace or obj["metadata"].get("namespace") == namespace)
        ]

    def one(self, kind: str, key: str) -> Object | None:
        return self.objects[kind].get(key)

    async def until(self, holds: Callable[[], Any], within: float, what: str) -> None:
        """Wait until `holds()`, which is called after each event. AssertionError with `what` after `within` seconds."""
        loop = asyncio.get_running_loop()
        end = loop.time() + within
        while not holds():
            for task in self._tasks:
                if task.done():
                    task.result()
            self._changed.clear()
            try:
                async with asyncio.timeout_at(end):
                    await self._changed.wait()
            except TimeoutError:
                if holds():
                    return
                raise AssertionError(f"not within {within:g} s: {what}") from None

    async def _watch(self, kind: str, revision: str) -> None:
        while True:
            try:
                async with self.client.watch(kind, resource_version=revision) as events:
                    async for event in events:
                        revision = event["object"]["metadata"]["resourceVersion"]
                        if event["type"] != "BOOKMARK":
                            self._take(kind, event["type"], event["object"])
            except StatusError as error:
                # A restarted apiserver has no events from before its start.
                if error.reason == "Expired":
                    revision = await self._relist(kind)
                else:
                    await asyncio.sleep(0.05)

    async def _relist(self, kind: str) -> str:
        while True:
            try:
                listed = await self.client.list(kind)
                break
            except StatusError:
                await asyncio.sleep(0.05)
        stored = self.objects.setdefault(kind, {})
        found = {key_of(obj): obj for obj in listed["items"]}
        for key in [key for key in stored if key not in found]:
            self._take(kind, "DELETED", stored[key])
        for key, obj in found.items():
            old = stored.get(key)
            if old is None or revision_of(old) < revision_of(obj):
                self._take(kind, "ADDED" if old is None else "MODIFIED", obj)
        return str(listed["metadata"]["resourceVersion"])

    def _take(self, kind: str, type: str, obj: Object) -> None:
        stored = self.objects.setdefault(kind, {})
        if type == "DELETED":
            stored.pop(key_of(obj), None)
        else:
            stored[key_of(obj)] = obj
        now = asyncio.get_running_loop().time()
        self.events.append(SeenEvent(now, kind, type, obj))
        for rule in self.rules:
            wrong = rule(kind, type, obj)
            if wrong:
                self.violations.append(f"{now:.3f} s, {kind} {key_of(obj)} {type}: {wrong}")
        self._changed.set()
