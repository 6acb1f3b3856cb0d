"""One run of an operator through the steps, behind the proxy, and the waiting that this takes."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from cluster._base.errors import StatusError, UsageError
from cluster._entrances.admin.objects import access as objects
from cluster._entrances.testing.baseline import place_of
from cluster._entrances.testing.stale_cache.compare import Reference, Trace, Write, fields_of
from cluster._entrances.testing.stale_cache.proxy import BOOKKEEPING, Proxy
from cluster._entrances.testing.stale_cache.steps import Step, contains
from cluster._kubernetes.api.kinds import kind_key
from cluster._kubernetes.api.meta import Object, deleting, name_of, namespace_of, owners_of, uid_of
from cluster._world.proc.process_group import ProcessGroup, tail
from cluster.testing.cluster import Cluster

MAX_WRITES, MAX_ENDS = 1000, 10
START_SECONDS = 60.0
StepFault = Callable[["Trial", Step], Awaitable[None]]


@dataclass(frozen=True, slots=True)
class Options:
    """As those of `check-operator`."""

    lag: float = 2.0
    quiet: float = 1.0
    within: float = 60.0
    ignore: Sequence[str] = ()


class Stopped(Exception):
    """The arguments are the reason and its proof."""


class Violated(Stopped):
    pass


class Trial:
    """Without a `reference` it is one of the runs that make it."""

    def __init__(
        self, cluster: Cluster, argv: Sequence[str], log: Path, options: Options, reference: Reference | None = None
    ) -> None:
        self.client, self.options, self.reference = cluster.client, options, reference
        self.trace, self.proxy = Trace(), Proxy(self._on_write)
        self.step = 0
        self.after_write: Callable[[], None] = lambda: None
        self.crashes = 0
        self._cluster, self._argv, self._log = cluster, argv, log
        self._config = cluster.folder / "operator.kubeconfig"
        self._process: ProcessGroup | None = None
        self._uids: set[str] = set()
        self._ends = self._judged = 0
        self._began = self._active = 0.0
        self._starting_until = self._started = 0.0
        """The time limit of a start that is going on, and the last time at which one was."""

    def now(self) -> float:
        return asyncio.get_running_loop().time() - self._began

    async def play(self, steps: Sequence[Step], fault: StepFault) -> None:
        self._began = asyncio.get_running_loop().time()
        async with self.proxy.serving(self._cluster.folder, self._config):
            try:
                await self.wait_watching()
                for step in steps:
                    self.step, self.proxy.eventful = self.step + 1, set()
                    self.trace.eventful.append(self.proxy.eventful)
                    await fault(self, step)
                    await self.settle(step)
            except Stopped as stop:
                self._require_proxy()
                raise type(stop)(*stop.args, *self.proxy.refusals.sentences()) from None
            else:
                self._require_proxy()
            finally:
                self.kill()
                self._log.with_suffix(".writes").write_text("".join(f"{write}\n" for write in self.trace.writes))

    def _require_proxy(self) -> None:
        """Raises Stopped if the operator has met a failure that was not among the faults."""
        if self.proxy.failure:
            raise Stopped(f"the check's own proxy failed a request of the operator: {self.proxy.failure}") from None

    def kill(self) -> None:
        """The next wait starts it again."""
        if self._process:
            self._process.kill()
            self._process = None
            for watch in self.proxy.watches:
                watch.cut = True

    def _on_write(self, before: Object | None, after: Object | None) -> None:
        if after:
            old, new = (fields_of(obj, self.options.ignore) if obj else {} for obj in (before, after))
            self._uids.add(uid_of(after))
            if old == new:
                return
            changes = {path: value for path, value in new.items() if old.get(path) != value}
            write = Write(self.now(), self.step, "changed" if before else "created", after, changes)
        elif before and not deleting(before):
            write = Write(self.now(), self.step, "deleted", before)
        else:
            return
        self.trace.writes.append(write)
        self._active = self.now()
        self.after_write()

    def _supervise(self) -> None:
        self._require_proxy()
        writes = self.trace.writes
        if self.reference and self.step and len(writes) > self._judged:
            self._judged = len(writes)
            if found := self.reference.violation(writes, self.step):
                raise Violated(*found)
        if len(writes) > MAX_WRITES:
            raise self._unsettled(f"it has written {MAX_WRITES} times", *map(str, writes[-5:]))
        if self._process and (ending := self._process.ending()):
            self.kill()
            self._ends += 1
            if not self.reference or self._ends > MAX_ENDS:  # under a fault it is started again, as in a pod
                raise self._unsettled(f"the operator {ending}", *tail(self._log))
        if not self._process:
            # Inside of a pod, clients would prefer that cluster.
            env = {"KUBECONFIG": str(self._config), "KUBERNETES_SERVICE_HOST": "", "KUBERNETES_SERVICE_PORT": ""}
            self._process = ProcessGroup(self._argv, self._log, env)
            self._starting_until = self.now() + self._start_limit
        if self._is_watching():
            self._starting_until = 0.0
        elif self.now() < self._starting_until:
            self._started = self.now()
        if self.proxy.writing.locked() or not self._is_watching():
            self._active = self.now()

    @property
    def _start_limit(self) -> float:
        return max(START_SECONDS, self.options.within)

    def _unsettled(self, reason: str, *proof: str) -> Stopped:
        return Violated(f"never came together: {reason}", *proof) if self.reference else Stopped(reason, *proof)

    def _is_watching(self) -> bool:
        return any(not watch.cut for watch in self.proxy.watches)

    async def until(self, holds: Callable[[], bool | Awaitable[bool]], within: float = 0.0) -> bool:
        """Returns whether it holds in time. The time begins anew when the operator has started again and watches,
        because it is the check that kills it, as often as it writes."""
        began = self.now()
        while True:
            self._supervise()
            found = holds()
            if found if isinstance(found, bool) else await found:
                return True
            if self.now() > max(began, self._started) + (within or self.options.within):
                return False
            await asyncio.sleep(objects.POLL_SECONDS)

    async def wait_watching(self) -> None:
        end = self.now() + self._start_limit
        await self.until(lambda: self._is_watching() or self.now() > end, self._start_limit)
        if not self._is_watching():
            raise Stopped("the operator opened no watch; it has to use the cluster of KUBECONFIG", *tail(self._log))
        await self.wait_quiet(self.options.quiet)

    async def wait_quiet(self, seconds: float) -> None:
        """Until the operator has not written for so long from now on."""
        self._active = self.now()
        await self.until(lambda: self.now() - self._active >= seconds, seconds + self.options.within)

    async def act(self, step: Step) -> None:
        self._active = self.now()
        try:
            async with self.proxy.writing:  # or the change could be taken for the operator's
                if step.delete:
                    await self.client.delete(*await self._place(step))
                else:
                    self._uids.add(uid_of(await objects.apply(self.client, step.object)))
        except (StatusError, UsageError) as error:
            raise Stopped(f"{step.place}: {error}") from None

    async def _place(self, step: Step) -> tuple[str, str, str]:
        kind, namespace = await objects.locate(
            self.client, kind_key(step.object), namespace_of(step.object) or "default"
        )
        return kind, name_of(step.object), namespace

    async def settle(self, step: Step) -> None:
        """Until the operator has had all events, is quiet, and the objects are as they should be."""
        lacking: list[str] = []

        async def settled() -> bool:
            if any(watch.pending and watch.resource not in BOOKKEEPING for watch in self.proxy.watches):
                self._active = self.now()
            if self.now() - (active := self._active) < self.options.quiet:
                return False
            lacking[:] = await self.lacking(step)
            if lacking:
                self._active = self.now()
            return self._active == active

        self._active = self.now()
        rounds = self.reference.writes_in(self.step) + 1 if self.reference else 0
        if not await self.until(settled, self.options.within + rounds * self.proxy.lag):
            busy = ["it is not quiet (--ignore leaves out a field)", *map(str, self.trace.writes[-5:])]
            first, *proof = await self.lacking(step) or busy
            raise self._unsettled(f"{self.options.within:g} s after step {self.step}, {first}", *proof)
        if not self.reference:
            self.trace.states.append(await self._state())

    async def lacking(self, step: Step) -> list[str]:
        # The comparison leaves fields out, so what the step expects is demanded under a fault as well.
        if self.reference and (differences := self.reference.differences(self.step, await self._state())):
            return differences
        found = await objects.unless_missing(self.client.get(*await self._place(step)))
        if step.delete and found:
            return [f"the object of {step.place} is still there"]
        if step.expect and not contains(found, step.expect):
            return [f"the object of {step.place} lacks {step.expect}", *tail(self._log)]
        return []

    async def _state(self) -> list[Object]:
        """Without what only waits for the garbage collector or for a kubelet."""
        listed = (await self.client.list_all(["Event", "Lease"]))["items"]
        uids = set(map(uid_of, listed))
        chosen = [
            obj
            for obj in listed
            if uid_of(obj) in self._uids
            and (not owners_of(obj) or any(owner["uid"] in uids for owner in owners_of(obj)))
            and not obj["metadata"].get("deletionGracePeriodSeconds")
        ]
        return [whole for obj in chosen if (whole := await objects.unless_missing(self.client.get(*place_of(obj))))]
