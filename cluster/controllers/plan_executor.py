"""Executes plans: sends their writes in order, stops at the first failure, and puts the responses into the cache.

Consecutive creates (or deletes, strategic patches or reads) of one kind are sent in concurrent batches of 1, 2, 4, ...,
so that an exhausted quota costs one rejected request and not five hundred (Kubernetes: slowStartBatch).
"""

import asyncio
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol

from cluster.api import meta
from cluster.api.kinds import kind_key
from cluster.api.wire.empty_values import same
from cluster.base.errors import StatusError
from cluster.client.cache import Cache
from cluster.client.client import Client
from cluster.controllers.controller import Failure
from cluster.controllers.plan import (
    Action,
    Ask,
    Create,
    Delete,
    Elsewhere,
    Emit,
    Object,
    Patch,
    Plan,
    Purge,
    Recount,
    Update,
    Verify,
    Write,
)

MAX_BATCH = 32
"""More requests at once would only wait in the apiserver, until their time is over."""


class PlanFailed(Exception):
    """An action failed, and those after it were not executed. `error` None: a live read did not confirm the cache."""

    def __init__(self, failure: Failure, error: StatusError | None, write: Write | None = None) -> None:
        super().__init__(failure.message)
        self.failure = failure
        self.error = error
        self.write = write


class Recorder(Protocol):
    def event(self, about: Object, type: str, reason: str, message: str) -> None: ...


@dataclass(slots=True)
class _Step:
    """One action with the Events to record when it has succeeded."""

    action: Action
    events: list[Emit] = field(default_factory=list)


def batch_actions(actions: Sequence[Action]) -> Iterator[list[_Step]]:
    """Batches whose actions are executed concurrently; each batch starts when the one before has finished."""
    steps: list[_Step] = []
    for action in actions:
        if isinstance(action, Emit) and steps:
            steps[-1].events.append(action)
        else:
            steps.append(_Step(action))
    at = 0
    size = 1
    while at < len(steps):
        group = _batch_group(steps[at].action)
        end = at + 1
        while group and end < len(steps) and end - at < size and _batch_group(steps[end].action) == group:
            end += 1
        yield steps[at:end]
        continues = bool(group) and end < len(steps) and _batch_group(steps[end].action) == group
        size = min(2 * size, MAX_BATCH) if continues else 1
        at = end


def _batch_group(action: Action) -> str:
    """Actions of one group may share a batch; "" for an action that is executed alone."""
    if isinstance(action, Create):
        return f"create {action.obj['kind']}"
    if isinstance(action, Patch) and action.type == "strategic":
        return f"patch {action.kind}"
    if isinstance(action, Verify):
        return f"verify {action.kind}"
    return f"delete {action.kind}" if isinstance(action, Delete) else ""


class PlanExecutor:
    """Executes the plans of one controller."""

    def __init__(self, client: Client, cache: Cache, recorder: Recorder) -> None:
        self._client = client
        self._cache = cache
        self._recorder = recorder
        self.other: PlanExecutor | None = None
        """The executor for the other cluster, if the controller works between two."""
        self.on_write: Callable[[Write | Ask, Object | None], None] = lambda write, stored: None
        """It gets each write with its answer, or with None if the write may have been made without one."""

    async def execute(self, plan: Plan) -> None:
        """Returns when all actions have succeeded; raises PlanFailed otherwise."""
        # Objects that this plan has written, with their resourceVersions before and after: the next write of such an
        # object must not conflict with the plan's own.
        chain: dict[tuple[str, str], tuple[str, str]] = {}
        for batch in batch_actions(plan.actions):
            if len(batch) == 1:
                await self._step(batch[0], chain)
                continue
            tasks = [asyncio.create_task(self._step(step, chain)) for step in batch]
            try:
                results = await asyncio.gather(*tasks, return_exceptions=True)
            finally:
                for task in tasks:
                    task.cancel()
            for result in results:
                if isinstance(result, BaseException):
                    raise result

    async def _step(self, step: _Step, chain: dict[tuple[str, str], tuple[str, str]]) -> None:
        action = step.action
        if isinstance(action, Emit):
            self._emit(action)
        elif isinstance(action, Verify):
            await self._verify(action)
        elif isinstance(action, Purge):
            await self._purge(action)
        elif isinstance(action, Recount):
            await self._recount(action)
        elif isinstance(action, Ask):
            await self._ask(action)
        elif isinstance(action, Elsewhere):
            assert self.other is not None
            await self.other.execute(Plan(action.actions))
        else:
            await self._write(action, chain)
        for event in step.events:
            self._emit(event)

    def _emit(self, emit: Emit) -> None:
        self._recorder.event(emit.about, emit.type, emit.reason, emit.message)

    async def _write(self, action: Write, chain: dict[tuple[str, str], tuple[str, str]]) -> None:
        try:
            match action:
                case Create():
                    self._cache.record_write(await self._create(action))
                case Update() if self._is_stored(action.obj):
                    pass
                case Update():
                    obj = _chained(action.obj, kind_key(action.obj), meta.key_of(action.obj), chain)
                    answer = await self._client.update(obj, subresource=action.subresource)
                    self._record_write(action.obj, answer, chain)
                    self.on_write(action, answer)
                case Patch():
                    place = f"{action.namespace}/{action.name}" if action.namespace else action.name
                    patch = _chained(action.patch, action.kind, place, chain)
                    where: Any = {"namespace": action.namespace, "subresource": action.subresource, "type": action.type}
                    answer = await self._client.patch(action.kind, action.name, patch, **where)
                    self._record_write(action.patch, answer, chain)
                    self.on_write(action, answer)
                case Delete():
                    await self._delete(action)
        except StatusError as error:
            if not error.definite:
                self.on_write(action, None)
            raise PlanFailed(_failure(action, error), error, action) from error
        except asyncio.CancelledError:  # the leadership has ended, and the write may still arrive
            self.on_write(action, None)
            raise

    def _is_stored(self, obj: Object) -> bool:
        """Returns whether the cache has this very version. A controller may want a 0 or [] that is never stored, and
        would else write it again at each reconciliation."""
        cached = self._cache.get(kind_key(obj), meta.namespace_of(obj), meta.name_of(obj))
        return cached is not None and same(obj, cached)

    async def _create(self, action: Create) -> Object:
        """The stored object. If the outcome of the request is unknown, a read finds out: another create with a new name
        could make one object too many."""
        obj = action.obj
        try:
            stored = await self._client.create(obj)
        except StatusError as error:
            if error.definite:
                raise
            try:
                found = await self._client.get(kind_key(obj), meta.name_of(obj), meta.namespace_of(obj))
            except StatusError:
                raise error from None
            if meta.controller_of(found) != meta.controller_of(obj):
                raise
            self.on_write(action, None)  # the read may show a later revision
            return found
        self.on_write(action, stored)
        return stored

    def _record_write(self, sent: Object, answer: Object, chain: dict[tuple[str, str], tuple[str, str]]) -> None:
        self._cache.record_write(answer)
        place = (kind_key(answer), meta.key_of(answer))
        base = chain[place][0] if place in chain else _revision(sent)
        if base:
            chain[place] = (base, _revision(answer))

    async def _delete(self, action: Delete) -> None:
        options: Any = {"uid": action.uid, "grace": action.grace, "propagation": action.propagation}
        try:
            answer = await self._client.delete(action.kind, action.name, action.namespace, **options)
        except StatusError as error:
            if error.reason != "NotFound":
                raise
        else:
            self._cache.record_delete(answer)
            self.on_write(action, answer)

    async def _verify(self, action: Verify) -> None:
        try:
            live: Object | None = await self._client.get(action.kind, action.name, action.namespace)
        except StatusError as error:
            if error.reason != "NotFound":
                failure = Failure("verify", action.kind, error.reason, error.message)
                raise PlanFailed(failure, error) from error
            live = None
        if live is not None:
            self._cache.record_write(live)
        if not _agrees(action, live):
            message = f"{action.kind} {action.namespace}/{action.name} is not {action.expect}: the cache was stale"
            raise PlanFailed(Failure("verify", action.kind, "Conflict", message), None)

    async def _recount(self, action: Recount) -> None:
        try:
            obj = await self._client.get(action.kind, action.name, action.namespace)
            listed = [
                (kind, item)
                for kind in action.kinds(obj)
                for item in (await self._client.list(kind, action.namespace))["items"]
            ]
            status = action.status(obj, listed)
            if not same({**obj, "status": status}, obj):
                self._cache.record_write(await self._client.update({**obj, "status": status}, subresource="status"))
        except StatusError as error:
            if error.reason != "NotFound":
                raise PlanFailed(Failure("update", action.kind, error.reason, error.message), error) from error

    async def _ask(self, action: Ask) -> None:
        async def answer(request: Callable[[Client], Awaitable[Object]]) -> Object | StatusError:
            try:
                return await request(self._client)
            except StatusError as error:
                return error

        answers = await asyncio.gather(*(answer(request) for request in action.requests))
        if action.decision is not None:
            if not isinstance(answers[0], StatusError):
                self.on_write(action, answers[0])
            elif not answers[0].definite:
                self.on_write(action, None)
        try:
            actions = action.then(answers)
        except (ValueError, KeyError, TypeError) as error:  # a value in an object that the controller cannot handle
            raise PlanFailed(Failure("reconcile", "", type(error).__name__, str(error)), None) from error
        await self.execute(Plan(tuple(actions)))

    async def _purge(self, action: Purge) -> None:
        try:
            found = await self._client.purge(action.namespace)
        except StatusError as error:
            raise PlanFailed(Failure("delete", "", error.reason, error.message), error) from error
        if found:
            counts = ", ".join(f"{count} of {kind}" for kind, count in found.items())
            message = f"namespace {action.namespace} is not empty yet: {counts}"
            raise PlanFailed(Failure("verify", "", "Conflict", message), None)


def _agrees(action: Verify, live: Object | None) -> bool:
    if action.expect == "gone":
        return live is None or meta.uid_of(live) != action.uid
    if action.expect == "alive":
        return live is not None and meta.uid_of(live) == action.uid and not meta.deleting(live)
    return ("" if live is None else _revision(live)) == action.resource_version


def _revision(obj: Object) -> str:
    return str((obj.get("metadata") or {}).get("resourceVersion") or "")


def _chained(obj: Object, kind: str, key: str, chain: dict[tuple[str, str], tuple[str, str]]) -> Object:
    """The object with the resourceVersion of this plan's last write of it."""
    link = chain.get((kind, key))
    if link is None or _revision(obj) != link[0]:
        return obj
    return {**obj, "metadata": {**obj["metadata"], "resourceVersion": link[1]}}


def _failure(action: Write, error: StatusError) -> Failure:
    kind = kind_key(action.obj) if isinstance(action, Create | Update) else action.kind
    return Failure(type(action).__name__.lower(), kind, error.reason, error.message)
