"""The controller manager: runs all controllers on the master that holds the Lease.

Informers run on every master, so that a standby takes over with warm caches; queues and workers run on the leader only.
So does the informer of Leases, which are most of all changes, and which a new leader lists in one request.
A controller's memory and timers last for one leadership, since Kubernetes' manager exits when it loses its Lease.
In a large cluster a standby starts its informers when it first leads, as in Kubernetes.
The response to each write goes into the cache, so that the next reconciliation sees it; Kubernetes' controllers need
expectations for this. Failed keys are retried with backoff.
Each controller has its own limit on requests, and the informers share another one. Leader election has none.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from cluster.api import meta
from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.client.cache import Cache
from cluster.client.client import Client
from cluster.client.election import Elector
from cluster.client.informer import InformerSet
from cluster.client.metadata_informer import MetadataInformer
from cluster.client.queue import WorkQueue
from cluster.client.rate_limits import EventThrottle, bucket_for
from cluster.client.workload import TimeSlice, rest_after
from cluster.config.feature_gates import FeatureGates
from cluster.config.spec import Timing
from cluster.controllers import (
    disruption,
    garbage,
    marks,
    namespace,
    podgc,
    replicaset,
    replicationcontroller,
    resourcequota,
)
from cluster.controllers.auth.pki_controllers import SigningKeyFiles, pki_controllers
from cluster.controllers.autoscaling import controller as horizontalpodautoscaler
from cluster.controllers.controller import Context, Controller, Failure
from cluster.controllers.daemonset import controller as daemonset
from cluster.controllers.decision_log import DecisionLog
from cluster.controllers.deployment import controller as deployment
from cluster.controllers.endpoint import endpoints, endpointslice
from cluster.controllers.endpoint import mirroring as endpointslice_mirroring
from cluster.controllers.job import controller as job
from cluster.controllers.job import cronjob, ttlafterfinished
from cluster.controllers.nodelifecycle import controller as nodelifecycle
from cluster.controllers.nodelifecycle import pods as nodelifecycle_pods
from cluster.controllers.nodelifecycle import tainteviction
from cluster.controllers.plan import DONE, Action, Create, Emit, Object, Plan
from cluster.controllers.plan_executor import PlanExecutor, PlanFailed
from cluster.controllers.startup import has_answered_promptly, require_healthy_apiserver
from cluster.controllers.statefulset import controller as statefulset
from cluster.controllers.volume import attachdetach, persistentvolume
from cluster.controllers.volume import ephemeral as persistentvolume_ephemeral
from cluster.controllers.volume import protection as persistentvolume_protection
from cluster.controllers.volume import provisioner as persistentvolume_provisioner
from cluster.journal.timer_notes import TimerNotes
from cluster.world.host import Host

LEASE = "kube-controller-manager"
IGNORED_KINDS = ("Event",)
"""Kinds that no controller needs."""
DISPENSABLE_KINDS = ("Secret", "ConfigMap")
"""The controllers go on without those that cannot be decrypted. Of other kinds they would take them for deleted."""
CATCH_UP = Backoff(0.005, 0.1)
"""Between two looks of a new leader at a cache that lags."""
RESYNC_SLICE = 64
"""Objects that a resync looks at before other tasks get their turn."""
YIELD_EVERY = 32
"""Reconciliations with an empty plan before other tasks get their turn."""
CONTROLLERS = (
    nodelifecycle.CONTROLLER,
    nodelifecycle_pods.CONTROLLER,
    tainteviction.CONTROLLER,
    deployment.CONTROLLER,
    replicaset.CONTROLLER,
    replicationcontroller.CONTROLLER,
    statefulset.CONTROLLER,
    daemonset.CONTROLLER,
    job.CONTROLLER,
    cronjob.CONTROLLER,
    ttlafterfinished.CONTROLLER,
    endpointslice.CONTROLLER,
    endpoints.CONTROLLER,
    endpointslice_mirroring.CONTROLLER,
    garbage.CONTROLLER,
    namespace.CONTROLLER,
    podgc.CONTROLLER,
    disruption.CONTROLLER,
    resourcequota.CONTROLLER,
    persistentvolume.CONTROLLER,
    persistentvolume_provisioner.CONTROLLER,
    persistentvolume_protection.CONTROLLER,
    persistentvolume_ephemeral.CONTROLLER,
    attachdetach.CONTROLLER,
    horizontalpodautoscaler.CONTROLLER,
)
_HUB_CONTROLLERS = (
    ttlafterfinished.CONTROLLER,
    garbage.CONTROLLER,
    namespace.CONTROLLER,
    persistentvolume_protection.CONTROLLER,
)


@dataclass(frozen=True, slots=True)
class Config:
    """`apiservers`: addresses, the preferred one first."""

    apiservers: tuple[str, ...]
    timing: Timing = field(default_factory=Timing)
    identity: SigningKeyFiles | None = None
    """The cluster's keys; None: no controllers for service accounts, tokens and certificates."""
    hub: bool = False
    """Whether the cluster is a federation's hub, whose workloads are only templates for its members."""
    warm_standby: bool = True
    """Whether it fills its caches before it leads. That makes a takeover quicker, and costs memory and CPU."""
    feature_gates: dict[str, bool] = field(default_factory=dict)


async def run(host: Host, config: Config) -> None:
    """The controllers work once this host holds the Lease. Raises ProgramExit when it has lost that."""
    await serve(host, config, _HUB_CONTROLLERS if config.hub else CONTROLLERS, Elector, exits=True)


async def serve(
    host: Host,
    config: Config,
    chosen: Sequence[Controller],
    new_elector: Callable[..., Elector],
    *,
    exits: bool = False,
) -> None:
    """Unless it `exits`, a host that has lost the Lease becomes a candidate again. A lab's solution so stays loaded."""
    timing = config.timing
    rpc = Rpc(host, keepalive=timing.watch_keepalive, is_aligned=timing.is_aligned)
    client = Client(rpc, config.apiservers, timeout=timing.request_timeout)
    client.limit = bucket_for(timing.manager_qps, timing.manager_burst)
    informers = InformerSet(client, timing)
    controllers = (*chosen, *pki_controllers(config.identity))
    runners = [Runner(host, timing, client, informers, controller, config.feature_gates) for controller in controllers]
    for informer in informers:
        informer.skip_unreadable = informer.kind in DISPENSABLE_KINDS
    if any(controller.all_kinds for controller in controllers):
        rest = informers.add_metadata_informer(exclude=IGNORED_KINDS)
        for runner in runners:
            runner.watch_other_kinds(informers, rest)

    of_leader = [informer for informer in informers if informer.kind == "Lease"]
    needed = asyncio.Event()
    elector = new_elector(
        client, host, LEASE, timing, partial(informers.cache.count, "Pod"), partial(informers.cache.count, "Node")
    )

    async def work() -> None:
        if exits and not has_answered_promptly(client, timing):
            # As a task of the program, since the elector would free the Lease after an error of its work.
            check = program.create_task(require_healthy_apiserver(host, client, timing))
            await asyncio.wait((check,))
            if check.cancelled() or check.exception():
                await asyncio.Event().wait()  # the program is ending
        needed.set()
        informers.forget_failures()
        async with asyncio.TaskGroup() as group:
            for informer in of_leader:
                informer.forget_sync()
                group.create_task(informer.run())
            await informers.wait_synced()
            revision = meta.revision_of(elector.candidate.observed or {})
            takeover = elector.candidate.has_predecessor
            if takeover:
                group.create_task(client.request_progress(revision))
            for runner in runners:
                group.create_task(runner.take_over(revision) if takeover else runner.lead(revision))

    async with asyncio.TaskGroup() as program:
        program.create_task(informers.run(of_leader) if config.warm_standby else informers.run_after(needed, of_leader))
        program.create_task(elector.run_or_exit(work) if exits else elector.run(work))


@dataclass(frozen=True, slots=True)
class Recorder:
    """Records Events in the name of one controller."""

    client: Client
    controller: Controller

    def event(self, about: Object, type: str, reason: str, message: str) -> None:
        source = self.controller.event_source or self.controller.name
        self.client.event(about, type, reason, message, source=source)


def _without_new_pods(plan: Plan) -> Plan:
    return replace(plan, actions=tuple(action for action in plan.actions if not _is_of_new_pod(action)))


def _is_of_new_pod(action: Action) -> bool:
    if isinstance(action, Emit):
        return action.reason == "SuccessfulCreate"
    return isinstance(action, Create) and action.obj["kind"] == "Pod"


class Runner:
    """One controller with its queue, workers and memory."""

    controller: Controller

    def __init__(
        self,
        host: Host,
        timing: Timing,
        client: Client,
        informers: InformerSet,
        controller: Controller,
        feature_gates: FeatureGates | None = None,
    ) -> None:
        qps, burst = controller.qps_factor * timing.manager_qps, controller.burst_factor * timing.manager_burst
        own = client.named(controller.client or controller.name, bucket_for(qps, burst))
        recorder = Recorder(client, controller)
        throttled = recorder if own.limit is None else EventThrottle(own.limit, recorder.event)
        executor = PlanExecutor(own, informers.cache, throttled)
        self._set_up(host, timing, controller, informers.cache, executor)
        self._feature_gates: FeatureGates = feature_gates or {}
        executor.on_write = self._decisions.wrote
        for kind in controller.kinds:
            informers.add(kind).on_change(partial(self._changed, kind))

    def _set_up(self, host: Host, timing: Timing, controller: Controller, cache: Cache, executor: PlanExecutor) -> None:
        self.controller = controller
        self._host = host
        self._timing = timing
        self._feature_gates = {}
        self._cache = cache
        self._executor = executor
        self._decisions = DecisionLog(host, controller.name)
        self._timers = TimerNotes(host)
        self._memory: Any = None
        self._unobserved: deque[tuple[str, Object | None, Object | None]] | None = None
        """The changes that wait while a new memory is being filled."""
        self._failures: dict[str, Failure] = {}
        self._observes = controller.observes
        self._leading = False
        self._takeover_revision = 0
        self._wake = asyncio.Event()
        longest = min(timing.queue_backoff_max, controller.longest_backoff)
        self._queue = WorkQueue(host.rng, backoff_start=timing.queue_backoff_start, backoff_max=longest)

    def watch_other_kinds(self, informers: InformerSet, rest: MetadataInformer) -> None:
        """For a controller with `all_kinds`: watch the others too, once all controllers have registered their kinds."""
        if not self.controller.all_kinds:
            return
        for informer in informers:
            if informer.kind not in self.controller.kinds:
                informer.on_change(partial(self._changed, informer.kind))
        rest.on_change(self._changed)

    def _changed(self, kind: str, old: Object | None, new: Object | None) -> None:
        if self._unobserved is not None:
            self._unobserved.append((kind, old, new))
        if not self._leading:
            return
        if self._observes:
            self.controller.observe(self._memory, kind, old, new, self._host.clock.monotonic())
        self._enqueue(kind, old, new)

    def _enqueue(self, kind: str, old: Object | None, new: Object | None) -> None:
        for key in self.controller.keys(self._cache, kind, old, new):
            self._queue.add(key)
            self._wake.set()

    async def take_over(self, revision: int) -> None:
        """`lead`, once the cache has all that earlier leaders wrote of this controller's kinds (KEP-5647)."""
        delays = CATCH_UP.delays()
        while any(self._cache.last_sync_revision(kind) < revision for kind in self.controller.kinds):
            self._host.mark("takeover-with-old-cache")
            await asyncio.sleep(next(delays))
        await self.lead(revision)

    async def lead(self, revision: int = 0) -> None:
        """Until cancelled: reconciles all keys at first and at each resync, and otherwise those of changed objects.
        `revision`: the store's, not before the leadership began."""
        self._takeover_revision = revision
        self._queue.clear()
        self._failures.clear()
        self._memory = self.controller.memory()
        try:
            if self._observes:
                await self._observe_cache()
            self._leading = True
            async with asyncio.TaskGroup() as group:
                group.create_task(self._resync())
                await self._dispatch(group)
        finally:
            self._leading = False
            self._memory = self._unobserved = None
            self._decisions.forget(self._decisions.waiting_keys())
            self._timers.end_all()

    async def _observe_cache(self) -> None:
        """Shows the new memory each cached object as an addition, as an informer's first list would."""
        self._unobserved = deque()
        changes = self._unobserved
        for kind in self._resynced_kinds():
            changes.extend((kind, None, obj) for obj in self._cache.list(kind))
        working = TimeSlice(self._host.clock.monotonic)
        while changes:
            kind, old, new = changes.popleft()
            with working:
                self.controller.observe(self._memory, kind, old, new, self._host.clock.monotonic())
            if working.is_over():
                await asyncio.sleep(0)
        self._unobserved = None

    async def _resync(self) -> None:
        while True:
            await self._enqueue_all()
            await self._host.routine.on_machine().sleep(self._timing.resync)

    async def _enqueue_all(self) -> None:
        keys = dict.fromkeys(self.controller.extra_keys)  # queued at the end, or each slice would repeat its owners
        waiting = self._decisions.waiting_keys()
        for kind in self._resynced_kinds():
            for number, obj in enumerate(self._cache.list(kind), 1):
                keys.update(dict.fromkeys(self.controller.keys(self._cache, kind, None, obj)))
                if number % RESYNC_SLICE == 0:
                    await asyncio.sleep(0)
        self._decisions.forget(waiting.difference(keys))  # not every controller reconciles a deleted object
        for key in keys:
            self._queue.add(key)
        self._wake.set()

    def _resynced_kinds(self) -> tuple[str, ...]:
        return self._cache.kinds() if self.controller.all_kinds else self.controller.kinds

    async def _dispatch(self, group: asyncio.TaskGroup) -> None:
        """Plans of different keys are executed concurrently; an empty plan needs no task."""
        loop = asyncio.get_running_loop()
        free = asyncio.Semaphore(self.controller.workers)
        turn, working = 0, TimeSlice(self._host.clock.monotonic)
        while True:
            if working.is_over():
                await asyncio.sleep(0)
            await free.acquire()  # first, so that no plan is old when a worker executes it
            key = self._queue.get(loop.time())
            if key is None:
                free.release()
                await self._wait(loop)
                continue
            read = self._cache.objects_read
            with working:
                plan = self._reconcile(key)
            size = self._cache.objects_read - read + (plan._counted if plan is not None else 0)  # noqa: SLF001
            if self.controller.paced and (rest := rest_after(size)):
                self._queue.hold(key, loop.time() + rest)
            if plan is not None and plan.actions:
                group.create_task(self._work(key, plan, free))
                continue
            if plan is not None:
                self._succeeded(key, plan)
            self._queue.done(key)
            free.release()
            turn += 1
            if turn % YIELD_EVERY == 0:
                await asyncio.sleep(0)  # a resync of thousands of keys must not block the event loop

    async def _wait(self, loop: asyncio.AbstractEventLoop) -> None:
        self._wake.clear()
        now = loop.time()
        due = self._queue.next_time(now)
        if due is None:
            await self._wake.wait()
            return
        timer = loop.call_at(due, self._wake.set)
        try:
            await self._wake.wait()
        finally:
            timer.cancel()

    def _reconcile(self, key: str) -> Plan | None:
        """None if an object has a value that the reconciler cannot handle; this must stop this key only."""
        is_disabled = self._host.is_disabled
        if is_disabled("controller-manager") or is_disabled(self.controller.name):
            return DONE
        context = self._context(key)
        try:
            plan = self.controller.reconcile(self._cache, key, context)
        except (ValueError, KeyError, TypeError, StatusError) as error:
            self._failed(key, Failure("reconcile", "", type(error).__name__, str(error)), None)
            return None
        if self.controller.timers is not None:
            self._timers.replace(key, self.controller.timers(key, context))
        return _without_new_pods(plan) if is_disabled("pod-creation") else plan

    async def _work(self, key: str, plan: Plan, free: asyncio.Semaphore) -> None:
        try:
            await self._executor.execute(plan)
        except PlanFailed as failed:
            marks.mark_failure(self._host, failed)
            self._decisions.failed(key, plan, failed)
            self._failed(key, failed.failure, failed.error)
        else:
            marks.mark_plan(self._host, self.controller.name, plan)
            self._succeeded(key, plan)
        finally:
            free.release()
            self._queue.done(key)
            self._wake.set()

    def _succeeded(self, key: str, plan: Plan) -> None:
        self._decisions.succeeded(key, plan)
        self._failures.pop(key, None)
        self._queue.forget(key)
        if plan.requeue_after is not None:
            self._queue.add_after(key, asyncio.get_running_loop().time(), plan.requeue_after)

    def _context(self, key: str) -> Context:
        clock = self._host.clock
        return Context(
            now=clock.now(),
            timing=self._timing,
            rng=self._host.rng,
            monotonic=clock.monotonic(),
            failure=self._failures.get(key),
            memory=self._memory,
            takeover_revision=self._takeover_revision,
            is_disabled=self._host.is_disabled,
            feature_gates=self._feature_gates,
        )

    def _failed(self, key: str, failure: Failure, error: StatusError | None) -> None:
        now = asyncio.get_running_loop().time()
        # An update of an object that has changed or gone meanwhile only shows that the cache lags.
        is_outdated = failure.reason == "Conflict" or (failure.reason, failure.verb) == ("NotFound", "update")
        if not is_outdated and self._failures.get(key) != failure:
            self._host.note(
                "failure",
                {
                    "controller": self.controller.name,
                    "key": key,
                    "verb": failure.verb,
                    "kind": failure.kind,
                    "reason": failure.reason,
                    "message": failure.message,
                },
            )
        self._failures[key] = failure
        if error is not None and not error.definite:
            # The write may have succeeded: wait for the watch to deliver it, rather than repeat it.
            self._queue.add_after(key, now, self._timing.watch_keepalive)
        else:
            self._queue.add_backoff(key, now)
