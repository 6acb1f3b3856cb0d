"""One run of an operator through the steps, behind the proxy, and the waiting that this takes."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from capstan.connection.running_cluster import TIMEOUT
from capstan.manifests import access as objects
from capstan.testing.baseline import place_of
from capstan.testing.fixture import Cluster
from capstan.testing.stale_cache.clock import TICK, IdleClock, load_of
from capstan.testing.stale_cache.command import CommandOperator
from capstan.testing.stale_cache.compare import (
    Change,
    Reference,
    Trace,
    Write,
    difference,
    fields_of,
    full_name,
)
from capstan.testing.stale_cache.leadership import Leadership, is_lock
from capstan.testing.stale_cache.pod import PodOperator, Workload
from capstan.testing.stale_cache.proxy import Proxy
from capstan.testing.stale_cache.steps import Step, contains
from cluster.api.kinds import kind_key
from cluster.api.meta import Object, deleting, name_of, namespace_of, owners_of, revision_of, uid_of
from cluster.base.errors import StatusError, UsageError
from cluster.proc.process_group import tail

MAX_WRITES, MAX_ENDS = 1000, 10
START_SECONDS = 60.0
ENDING_SECONDS = 5.0
"""The longest time for which an interrupted operator stays down because a pod is terminating."""
StepFault = Callable[["Trial", Step], Awaitable[None]]


@dataclass(frozen=True, slots=True)
class Options:
    """As those of `check-operator`."""

    lag: float = 2.0
    quiet: float = 1.0
    within: float = 60.0
    ignore: Sequence[str] = ()
    max_trials: int = 200


class Stopped(Exception):
    """The arguments are the reason and its proof."""


class Violated(Stopped):
    pass


class Trial:
    """One run. Without a `reference` it is one of the two that make it. All its waits go by an `IdleClock`."""

    def __init__(
        self,
        cluster: Cluster,
        argv: Sequence[str] | Workload,
        log: Path,
        options: Options,
        reference: Reference | None = None,
    ) -> None:
        self.client, self.options, self.reference = cluster.client, options, reference
        self.trace, self.proxy = Trace(), Proxy(self._on_write)
        self.proxy.on_event, self.proxy.on_lease = self._on_event, lambda lease: self._on_write(None, lease)
        self.step = 0
        self.after_write: Callable[[], None] = lambda: None
        self.on_change: Callable[[Change], None] = lambda change: None
        self.crashes = 0
        self._cluster, self._log = cluster, log
        self._config = cluster.folder / "operator.kubeconfig"
        self._operator = (
            PodOperator(cluster, argv, log) if isinstance(argv, Workload) else CommandOperator(argv, self._config, log)
        )
        self._leadership, self._clock = Leadership(), IdleClock()
        self._start_at: float | None = 0.0
        """When the operator is to be started, or None while it runs."""
        self._patient_until = 0.0
        """The time until which a terminating pod puts off that start."""
        self._hosts: list[int] = []
        """The processes of the cluster."""
        self._uids: set[str] = set()
        self._ends = self._judged = 0
        self._began = self._active = 0.0
        self._starting_until = self._started = 0.0
        """The time limit of a start that is going on, and the last time at which one was."""

    def now(self) -> float:
        return asyncio.get_running_loop().time() - self._began

    async def play(self, steps: Sequence[Step], fault: StepFault) -> None:
        self._began, self.client = asyncio.get_running_loop().time(), self.client.with_timeout(TIMEOUT)
        self._hosts = [host["pid"] for host in (await self._cluster.world.status())["hosts"].values()]
        self.proxy.seen = revision_of(await self.client.list("Namespace"))
        pod_host = self._operator.host if isinstance(self._operator, PodOperator) else ""
        async with self.proxy.serving(self._cluster.folder, self._config, pod_host):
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
            except StatusError as error:
                raise Stopped(f"the cluster failed a request of the check: {error}") from None
            else:
                self._require_proxy()
            finally:
                self.kill()
                await self._operator.close()
                self._log.with_suffix(".writes").write_text("".join(f"{write}\n" for write in self.trace.writes))

    def _require_proxy(self) -> None:
        """Raises Stopped if the operator has met a failure that was not among the faults."""
        if self.proxy.failure:
            raise Stopped(f"the check's own proxy failed a request of the operator: {self.proxy.failure}") from None

    def kill(self, down_for: float = 0.0) -> None:
        """Cuts the operator off at once. The next wait ends it, and starts it again after `down_for`."""
        self.proxy.fenced, self._start_at = True, self._clock.now + down_for
        self._patient_until = self._start_at + ENDING_SECONDS if down_for else 0.0
        for watch in self.proxy.watches:
            watch.break_off()

    def _on_event(self, resource: str, type: str, obj: Object) -> None:
        if uid_of(obj) and not is_lock(obj) and not self._operator.is_part(obj):
            if change := self.trace.note(self.now(), self.step, resource, type, obj):
                self.on_change(change)

    def _on_write(self, before: Object | None, after: Object | None) -> None:
        if after and is_lock(after):
            return self._leadership.note(after, self.step)
        if self._operator.is_part(after or before or {}):
            return
        if before and (after != before if after else not deleting(before)):
            self.trace.replaced.add((uid_of(before), revision_of(before)))
        when, seen = (self.now(), self.step), self.proxy.seen
        if after:
            old, new = (fields_of(obj, self.options.ignore) if obj else {} for obj in (before, after))
            self._uids.add(uid_of(after))
            if old == new:
                return
            write = Write(*when, "changed" if before else "created", after, *difference(old, new), seen)
        elif before and not deleting(before):
            write = Write(*when, "deleted", before, seen=seen)
        else:
            return
        self.trace.writes.append(write)
        self._active = self._clock.now
        self.after_write()

    def _judge_writes(self) -> None:
        self._require_proxy()
        writes = self.trace.writes
        if self.reference and self.step and len(writes) > self._judged:
            self._judged = len(writes)
            if found := self.reference.violation(writes, self.step):
                raise Violated(*found)
        if len(writes) > MAX_WRITES:
            raise self._unsettled(f"it has written {MAX_WRITES} times", *map(str, writes[-5:]))

    async def _supervise(self) -> None:
        load = load_of(self._operator.pids())
        busy = load.busy or self.proxy.requests > 0 or self.proxy.writing.locked() or load_of(self._hosts).busy
        self._clock.sample(self.now(), busy, load.cpu_seconds)
        if self._start_at is None and (ending := await self._operator.ending()):
            self.kill()
            self._ends += 1
            if not self.reference or self._ends > MAX_ENDS:  # under a fault it is started again, as in a pod
                raise self._unsettled(f"the operator {ending}", *await self._last_words())
        if self._start_at is not None:
            await self._restart(self._start_at)
        self._judge_writes()
        if self._is_watching():
            self._starting_until = 0.0
        elif self._clock.now < self._starting_until:
            self._started = self._clock.now
        if self.proxy.writing.locked() or not self._is_watching():
            self._active = self._clock.now

    async def _restart(self, due: float) -> None:
        await self._operator.kill()
        self._starting_until = self._clock.now + self._start_limit
        if self._clock.now >= due and not await self._awaits_pod():
            async with self.proxy.writing:  # the dead one's queued writes come first, and meet the fence
                await self._leadership.release(self.client)
                self.proxy.fenced, self._start_at = False, None
            await self._operator.start(self.proxy.port)

    async def _awaits_pod(self) -> bool:
        """A pod needs longer to end than the cluster to become quiet. One with a finalizer may need the operator."""
        if self._clock.now >= self._patient_until:
            return False
        pods = (await self.client.list("Pod"))["items"]
        ending = [pod for pod in pods if deleting(pod) and not self._operator.is_part(pod)]
        return any(not pod["metadata"].get("finalizers") for pod in ending)

    async def _last_words(self) -> list[str]:
        await self._operator.kill()  # a pod's log is fetched when it ends
        return tail(self._log)

    @property
    def _start_limit(self) -> float:
        return max(START_SECONDS, self.options.within)

    def _unsettled(self, reason: str, *proof: str) -> Stopped:
        return Violated(f"never came together: {reason}", *proof) if self.reference else Stopped(reason, *proof)

    def _is_watching(self) -> bool:
        leads = self._start_at is None and not self._leadership.awaited
        return leads and any(not watch.cut for watch in self.proxy.watches)

    async def until(self, holds: Callable[[], bool | Awaitable[bool]], within: float = 0.0) -> bool:
        """Returns whether it holds in time. The time begins anew when the operator has started again and watches,
        because it is the check that kills it, as often as it writes."""
        began = self._clock.now
        while True:
            await self._supervise()
            found = holds()
            if found if isinstance(found, bool) else await found:
                return True
            if self._clock.now > max(began, self._started) + (within or self.options.within):
                return False
            await asyncio.sleep(TICK)

    async def wait_started(self) -> None:
        end = self._clock.now + self._start_limit
        await self.until(lambda: self._is_watching() or self._clock.now > end, self._start_limit)
        if not self._is_watching():
            why = "did not lead again" if self._leadership.awaited else f"opened no watch; {self._operator.ADVICE}"
            raise Stopped(f"the operator {why}", *await self._last_words())

    async def wait_watching(self) -> None:
        await self.wait_started()
        await self.wait_quiet(self.options.quiet)

    async def wait_relisted(self) -> None:
        """Waits until the watches that have expired are open again. Clients pause before they try that."""
        broken = set(self.proxy.expired)
        await self.until(lambda: broken <= {watch.selection for watch in self.proxy.watches if not watch.cut})

    async def wait_quiet(self, seconds: float) -> None:
        """Until the operator has not written for so long from now on."""
        self._active = self._clock.now
        await self.until(lambda: self._clock.now - self._active >= seconds, seconds + self.options.within)

    async def act(self, step: Step) -> None:
        self._active = self._clock.now
        try:
            async with self.proxy.writing:  # or the change could be taken for the operator's
                if step.delete:
                    self.trace.acted.append(await self.client.delete(*await self._place(step)))
                else:
                    self.trace.acted.append(await objects.apply(self.client, step.object))
                    self._uids.add(uid_of(self.trace.acted[-1]))
        except (StatusError, UsageError) as error:
            raise Stopped(f"{step.place}: {error}") from None

    async def _place(self, step: Step) -> tuple[str, str, str]:
        kind, namespace = await objects.locate(
            self.client, kind_key(step.object), namespace_of(step.object) or "default"
        )
        return kind, name_of(step.object), namespace

    async def settle(self, step: Step) -> None:
        """Waits until the operator has had all events, is quiet, and the objects are as they should be.

        It returns early if something is hidden from the operator, which then cannot finish the step."""

        async def settled() -> bool:
            if self.proxy.hidden:
                self.trace.present.pop(self.step, None)
                return True
            if any(watch.pending for watch in self.proxy.watches):
                self._active = self._clock.now
            if self._clock.now - self._active < self.options.quiet:
                return False
            if await self.lacking(step):
                self._active = self._clock.now
            return self._clock.now - self._active >= self.options.quiet  # unless it has written meanwhile

        self._active = self._clock.now
        rounds = self.reference.writes_in(self.step) + 1 if self.reference else 0
        if not await self.until(settled, self.options.within + rounds * self.proxy.lag):
            busy = ["it is not quiet (--ignore leaves out a field)", *map(str, self.trace.writes[-5:])]
            first, *proof = await self.lacking(step) or busy
            raise self._unsettled(f"{self.options.within:g} s after step {self.step}, {first}", *proof)
        if not self.reference:
            self.trace.states.append(await self._state())

    async def lacking(self, step: Step) -> list[str]:
        # The comparison leaves fields out, so what the step expects is demanded under a fault as well.
        if self.reference:
            differences = self.reference.differences(self.step, await self._state())
            if differences := differences or self.reference.spared(self.trace.present, self.step):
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
        self.trace.present[self.step] = {full_name(obj): uid_of(obj) for obj in listed if not deleting(obj)}
        # An object of someone else counts as well if the operator changes it only without the fault.
        expected = self.reference.names_after(self.step) if self.reference else ()
        chosen = [
            obj
            for obj in listed
            if (uid_of(obj) in self._uids or full_name(obj) in expected)
            and (not owners_of(obj) or any(owner["uid"] in uids for owner in owners_of(obj)))
            and not obj["metadata"].get("deletionGracePeriodSeconds")
        ]
        return [whole for obj in chosen if (whole := await objects.unless_missing(self.client.get(*place_of(obj))))]
