"""Carries inputs out in a simulated world, each at the time that it had in the original."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Mapping, Sequence
from contextvars import Context
from functools import partial
from operator import attrgetter
from typing import Any, NamedTuple

from capstan.execution.context import RunContext
from capstan.nemesis import injector, pod_targets
from capstan.nemesis.actions.action import ActionResult
from capstan.nemesis.apiserver_choice import avoid_silent_apiservers
from capstan.scenario.actions import ACTIONS
from capstan.why.replay import edits
from capstan.why.replay.inputs import Edit, Injected, Input, Object, place_of
from cluster.api import meta
from cluster.base.errors import StatusError, UsageError
from cluster.client.client import Client
from cluster.faults.rules import POD
from cluster.sim import SimWorld
from cluster.sim.input_trace import Chance, restore

_ATTEMPTS = 5
_STRIDE = 1.0
_SAME_BIRTH = 2.0
_LONGEST_TURN = 0.1
"""Seconds for which an input waits for the one before it, which may be stuck where it was not in the original."""
_PROPAGATIONS = {"orphan": "Orphan", "foregroundDeletion": "Foreground"}
_GONE = ("NotFound", "AlreadyExists", "TooManyRequests")
"""These answers show that a write has no work here, or that a budget refuses it. It has been repeated all the same."""


class _Turn(NamedTuple):
    """Within an instant, chance is restored first and faults end last, so that a `restart` finds its host down."""

    time: float
    rank: int
    work: Callable[[], Awaitable[None]]


class Repeater:
    """A repeater injects the faults and makes the writes of one replay.

    `failed` has the inputs that could not be repeated, each as a clause."""

    def __init__(self, world: SimWorld, context: RunContext) -> None:
        self._world = world
        self._context = context
        self._injector = injector.Injector(context)
        self._uids: dict[str, str] = {}
        """Maps the UID of each object of the original to the one that it has got here."""
        self._tasks: list[asyncio.Future[None]] = []
        self.failed: list[str] = []

    async def repeat(self, inputs: Sequence[Input], chances: Sequence[Chance], late: float = 0.0) -> None:
        """Carries everything out `late` seconds after its own time."""
        turns = [_Turn(chance.time, 0, partial(self._restore, chance)) for chance in chances]
        turns += [turn for each in inputs for turn in self._turns_of(each)]
        for turn in sorted(turns, key=attrgetter("time", "rank")):
            await asyncio.sleep(max(0.0, turn.time + late - self._world.time()))
            self._tasks.append(asyncio.ensure_future(turn.work()))
            await asyncio.wait(self._tasks[-1:], timeout=_LONGEST_TURN)

    def raise_failure(self) -> None:
        for task in self._tasks:
            if task.done() and not task.cancelled():
                task.result()

    async def _restore(self, chance: Chance) -> None:
        restore(self._world.streams(), chance)

    def _turns_of(self, each: Input) -> Iterator[_Turn]:
        if isinstance(each, Edit):
            yield _Turn(each.time, 1, partial(self._write, each))
            return
        result: asyncio.Future[list[ActionResult]] = asyncio.get_running_loop().create_future()
        yield _Turn(each.time, 1, partial(self._inject, each, result))
        if each.until is not None:
            yield _Turn(each.until, 1 if _ends_first(each) else 2, partial(self._undo, each, result))

    # ── faults ───────────────────────────────────────────────────────────────────────────────────────────────

    async def _inject(self, fault: Injected, result: asyncio.Future[list[ActionResult]]) -> None:
        """A partition of a drawn shape is repeated as several entries, one for each of its rules."""
        found = []
        try:
            if fault.entry is None:
                self.failed.append(f"a replay cannot repeat `{fault.text}`")
            else:
                for entry in fault.entry.get("parallel", [fault.entry]):
                    found.append(await self._injector.inject(await self._with_same_pods(fault, entry)))
        except (StatusError, UsageError, OSError) as error:
            has_no_target = isinstance(error, UsageError) and self._may_lack_target(fault)
            if not has_no_target:
                self.failed.append(f"`{fault.text}` has failed ({error})")
        result.set_result(found)

    def _may_lack_target(self, fault: Injected) -> bool:
        """A pod or a worker may not exist here, and a host that an action is to bring back may be running."""
        hosts = self._world.network.hosts
        known = {*hosts, *(host.machine.name for host in hosts.values())}
        return bool(ACTIONS[fault.action].ends) or not known.issuperset(fault.targets)

    async def _with_same_pods(self, fault: Injected, entry: Mapping[str, Any]) -> Mapping[str, Any]:
        """An entry names pods by their labels and nodes, which may fit several. Where it can, this names the same."""
        if not fault.targets or not all(name.startswith(POD) for name in fault.targets):
            return entry
        if "targets" not in ACTIONS[fault.action].fields:
            return entry
        await self._injector.observer.load("Pod")
        keys = [name.removeprefix(POD) for name in fault.targets]
        if not all(self._injector.observer.object("Pod", key) for key in keys):
            return entry
        arguments = entry[fault.action] if isinstance(entry[fault.action], dict) else {}
        return {**entry, fault.action: {**arguments, "targets": [f"pod:{key}" for key in keys]}}

    async def _undo(self, fault: Injected, result: asyncio.Future[list[ActionResult]]) -> None:
        try:
            for part in await result:
                await injector.undo(part)
        except (StatusError, UsageError, OSError) as error:
            self.failed.append(f"`{fault.text}` could not be ended ({error})")

    # ── writes ───────────────────────────────────────────────────────────────────────────────────────────────

    async def _write(self, edit: Edit) -> None:
        for attempt in range(1, _ATTEMPTS + 1):
            try:
                await avoid_silent_apiservers(self._context)
                return await self._write_once(await self._context.client(), edit)
            except StatusError as error:
                if error.reason in _GONE:
                    return None
                if attempt == _ATTEMPTS or error.reason in ("Invalid", "Forbidden"):
                    return self.failed.append(f"a write to {edit.subject} has failed ({error.message})")

    async def _write_once(self, client: Client, edit: Edit) -> None:
        if edit.before is None:
            assert edit.after is not None
            created = await client.create(self._with_own_owners(edits.to_create(edit.after)))
            self._uids[meta.uid_of(edit.after)] = meta.uid_of(created)
            return
        present = await _counterpart(client, edit, edit.before)
        if edit.is_deletion:
            return await _delete(client, edit, present)
        after = edit.after or edits.with_value(edit.before, ("metadata", "finalizers"), edits.ABSENT)
        changed = self._with_own_owners(edits.rebased(edit.before, after, present))
        await client.update(changed, subresource="status" if edit.verb.endswith("-status") else "")

    def _with_own_owners(self, obj: dict[str, Any]) -> dict[str, Any]:
        if owners := meta.owners_of(obj):
            owners = [{**owner, "uid": self._uids.get(owner["uid"], owner["uid"])} for owner in owners]
            return {**obj, "metadata": {**obj["metadata"], "ownerReferences": owners}}
        return obj


def _ends_first(fault: Injected) -> bool:
    """A fault that began in the instant of its end keeps its place among the other inputs of that instant."""
    return fault.until == fault.time


async def _counterpart(client: Client, edit: Edit, original: Object) -> Object:
    """A pod may have another name here. Then one with its labels stands for it, if possible of its age and node."""
    name, namespace = place_of(edit)
    try:
        return await client.get(edit.kind, name, namespace)
    except StatusError as error:
        if error.reason != "NotFound" or edit.kind != "Pod" or not pod_targets.has_drawn_name(original):
            raise
        pods = [pod for pod in (await client.list("Pod", namespace))["items"] if not meta.deleting(pod)]
        alike = [pod for pod in pods if pod_targets.selector_of(pod) == pod_targets.selector_of(original)]
        if not alike or meta.deleting(original):
            raise
        return dict(min(alike, key=partial(_distance, original)))


def _distance(original: Object, pod: Object) -> tuple[float, bool]:
    """The pod that replaces one of several deleted ones must not stand for the next."""
    born, other = (meta.parse_time(each["metadata"]["creationTimestamp"]) for each in (original, pod))
    return max(_SAME_BIRTH, abs(born - other)), pod_targets.node_of(pod) != pod_targets.node_of(original)


async def _delete(client: Client, edit: Edit, present: Object) -> None:
    name, namespace = meta.name_of(present), meta.namespace_of(present)
    marked: Object = edit.after["metadata"] if edit.after else {"deletionGracePeriodSeconds": 0}
    grace = marked.get("deletionGracePeriodSeconds") if edit.kind == "Pod" else None
    if edit.verb == "evict":
        await client.evict(namespace, name, grace=grace)
        return
    propagations = (_PROPAGATIONS[each] for each in marked.get("finalizers", ()) if each in _PROPAGATIONS)
    await client.delete(edit.kind, name, namespace, grace=grace, propagation=next(propagations, "Background"))


def run_until(world: SimWorld, end: Callable[[], float], each_stride: Callable[[], None] = lambda: None) -> None:
    """Lets time pass until the end, which may move meanwhile. Raises what a component has raised."""
    while True:
        world.loop.run_until(max(world.time(), min(end(), world.time() + _STRIDE)))
        if world.loop.failure is not None:
            raise world.loop.failure
        each_stride()
        if world.time() >= end():
            return


def start(world: SimWorld, work: Coroutine[Any, Any, None]) -> None:
    """Starts a coroutine as a task that belongs to no host."""
    world.loop.create_task(work, context=Context())
