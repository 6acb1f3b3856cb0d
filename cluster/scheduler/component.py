"""The scheduler's shell: informers in, one decision after the other while it leads, bindings and conditions out.

Only the holder of the Lease kube-system/kube-scheduler decides. The others keep their caches warm, except in a large
cluster.
"""

import asyncio
from collections.abc import Callable, Coroutine, Iterable, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any

from cluster.api import meta, views
from cluster.api.meta import Object
from cluster.api.scheduling.configuration import profiles_of
from cluster.api.scheduling.profiles import Profile, scheduler_name
from cluster.base.errors import UsageError
from cluster.bus.rpc import Rpc
from cluster.client.cache import Cache
from cluster.client.client import Client
from cluster.client.election import Elector
from cluster.client.informer import Informer, InformerSet
from cluster.client.rate_limits import bucket_for
from cluster.client.workload import TimeSlice
from cluster.config.spec import Timing
from cluster.journal.decisions.values import Decision, record
from cluster.scheduler import decisions, misplacement
from cluster.scheduler.binding import Binder
from cluster.scheduler.cycle import ScheduleResult, SchedulingCycle, kinds_needed
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.pod_writes import PodWrites
from cluster.scheduler.preemption import Candidate
from cluster.scheduler.queue import SchedulingQueue
from cluster.scheduler.reservations import VolumePlan
from cluster.scheduler.scores import STRATEGIES, as_profile
from cluster.scheduler.snapshot import Snapshot, is_resized
from cluster.scheduler.volume_binding import VolumeBinder
from cluster.world.host import Host
from cluster.world.program_exit import TERMINATE

LEASE = "kube-scheduler"
LIVE_PODS = "status.phase!=Succeeded,status.phase!=Failed"
IN_FLIGHT = 32
"""Bindings and conditions that may be on their way at once."""
YIELD_EVERY = 16
"""Decisions after which others on this loop get their turn."""
LOAD_SLICE = 128
"""The same for the objects that a new leader reads from its cache: meanwhile it must renew its Lease."""


@dataclass(frozen=True, slots=True)
class Config:
    apiservers: tuple[str, ...]
    timing: Timing = field(default_factory=Timing)
    name: str = "default-scheduler"
    """Pods with this spec.schedulerName are ours."""
    score_strategy: str = "least"
    """`least`: spread by free room; `most`: pack nodes full."""
    profiles: Mapping[str, str] = field(default_factory=dict)
    """More names that are ours, each with the score_strategy of its pods."""
    percentage_of_nodes_to_score: int = 0
    """Of all nodes, but at least 100 of them; 0: Kubernetes' default, which falls from 50 with the cluster's size."""
    configuration: Mapping[str, Any] = field(default_factory=dict)
    """A KubeSchedulerConfiguration. Its profiles take the place of `name`, `score_strategy` and `profiles`."""
    warm_standby: bool = True
    """Whether it fills its caches before it leads. That makes a takeover quicker, and costs memory and CPU."""
    ties_together: bool = False

    def all_profiles(self) -> dict[str, Profile]:
        return {name: replace(each, ties_together=self.ties_together) for name, each in self._stated_profiles().items()}

    def _stated_profiles(self) -> dict[str, Profile]:
        if self.configuration:
            return profiles_of(self.configuration)
        return {name: as_profile(each) for name, each in {**self.profiles, self.name: self.score_strategy}.items()}

    def __post_init__(self) -> None:
        profiles_of(self.configuration)
        if not 0 <= self.percentage_of_nodes_to_score <= 100:
            raise UsageError("percentage_of_nodes_to_score is no percentage", place="scheduler", remedy="0 to 100")
        for strategy in (self.score_strategy, *self.profiles.values()):
            if strategy not in STRATEGIES:
                raise UsageError(
                    f"unknown score_strategy {strategy!r}",
                    place="scheduler",
                    remedy=f"one of {', '.join(STRATEGIES)}",
                )


async def run(host: Host, config: Config) -> None:
    """Follows pods and nodes, and schedules once it leads. Raises ProgramExit when it has lost the Lease."""
    await serve(host, config, LeaderSession, exits=True)


async def serve(host: Host, config: Config, new_session: Callable[..., LeaderSession], *, exits: bool = False) -> None:
    """Unless it `exits`, a host that has lost the Lease becomes a candidate again. A lab's solution so stays loaded."""
    client = Client(
        Rpc(host, keepalive=config.timing.watch_keepalive, is_aligned=config.timing.is_aligned),
        config.apiservers,
        timeout=config.timing.request_timeout,
        user="system:kube-scheduler",
    )
    client.limit = bucket_for(config.timing.scheduler_qps, config.timing.scheduler_burst)
    informers = InformerSet(client, config.timing)
    informers.add("Pod", fields=LIVE_PODS)
    informers.add("Node")
    scheduler = Scheduler(host, config, client, informers)
    scheduler.new_session = new_session
    async with asyncio.TaskGroup() as group:
        group.create_task(informers.run() if config.warm_standby else informers.run_after(scheduler.has_led))
        pods, nodes = (partial(informers.cache.count, kind) for kind in ("Pod", "Node"))
        elector = Elector(client, host, LEASE, config.timing, pods, nodes)
        client.rpc.serve(TERMINATE, lambda request: elector.resign())
        run = partial(elector.run_or_exit, releases=True) if exits else elector.run
        group.create_task(run(scheduler.work))


class Scheduler:
    """Routes what the informers see to the session that leads, if any."""

    def __init__(self, host: Host, config: Config, client: Client, informers: InformerSet) -> None:
        self._host = host
        self._config = config
        self._client = client
        self._informers = informers
        self.new_session: Callable[..., LeaderSession] = LeaderSession
        self._session: LeaderSession | None = None
        self.has_led = asyncio.Event()
        self._followed: dict[str, Informer] = {}
        """Kinds besides pods and nodes, watched from the first pod on that needs them."""
        informers.cache.on_change("Pod", self._pod_changed)
        informers.cache.on_change("Node", self._node_changed)

    async def work(self) -> None:
        """One time of leading, from nothing but the cache: what another leader assumed is bound or was not."""
        self.has_led.set()
        self._informers.forget_failures()
        await self._informers.wait_synced()
        session = self._session = self.new_session(self._host, self._config, self._client, self._informers.cache, self)
        try:
            await session.run()
        finally:
            self._session = None

    def _pod_changed(self, old: Object | None, new: Object | None) -> None:
        if self._session is not None:
            self._session.pod_changed(old, new)

    def _node_changed(self, old: Object | None, new: Object | None) -> None:
        if self._session is not None:
            self._session.node_changed(old, new)

    async def follow(self, kinds: Iterable[str]) -> bool:
        """Waits until the cache has all objects of these kinds. Whether it had to."""
        waited = False
        for kind in kinds:
            informer = self._followed.get(kind)
            if informer is None:
                informer = self._followed[kind] = self._informers.add(kind)
                self._informers.cache.on_change(kind, self._object_changed)
            if not informer.has_synced:
                await informer.wait_synced()
                waited = True
        return waited

    def _object_changed(self, old: Object | None, new: Object | None) -> None:
        if self._session is not None and (new is None or old is None or _facts(old) != _facts(new)):
            self._session.cluster_changed()


class LeaderSession:
    """The state of one time of leading."""

    def __init__(self, host: Host, config: Config, client: Client, cache: Cache, scheduler: Scheduler) -> None:
        timing = config.timing
        self.host = host
        self.client = client
        self._cache = cache
        self._scheduler = scheduler
        self._binder = Binder(client, timing)
        self._writes = PodWrites(host, client, cache)
        self.snapshot = Snapshot(cache)
        self._volumes = VolumeBinder(client, cache, self.snapshot, timing.volume_bind)
        self._cycles = {
            name: SchedulingCycle(self.snapshot, host.rng, profile, config.percentage_of_nodes_to_score)
            for name, profile in config.all_profiles().items()
        }
        """One for each schedulerName that is ours."""
        for cycle in self._cycles.values():
            cycle.choose_node = host.choose_node
        self._misplacer = misplacement.Misplacer(self.snapshot)
        self._queue = SchedulingQueue(
            backoff_start=timing.scheduler_backoff_start,
            backoff_max=timing.scheduler_backoff_max,
            retry=timing.unschedulable_retry,
            idle_backoff=timing.scheduler_idle_backoff,
        )
        self._deciding = TimeSlice(host.clock.monotonic)
        self._wake = asyncio.Event()
        self._slots = asyncio.Semaphore(IN_FLIGHT)
        self._loop = asyncio.get_running_loop()
        self._waiting_for_pods: dict[str, None] = {}
        """Waiting pods that another pod's arrival may help: with pod affinity or a spread."""
        self._preempting: dict[str, bool] = {}
        """Pods whose victims are being deleted, and whether their turn came meanwhile."""
        self._recorded_waits: dict[str, tuple[str, str, Mapping[str, Any]]] = {}
        """The uid of each waiting pod, with the rule and the facts that were last recorded for it."""

    async def _load(self) -> None:
        for kind, changed in (("Node", self.node_changed), ("Pod", self.pod_changed)):
            for number, listed in enumerate(self._cache.list(kind), 1):
                changed(None, self._cache.get(kind, meta.namespace_of(listed), meta.name_of(listed)))
                if number % LOAD_SLICE == 0:
                    await asyncio.sleep(0)

    async def run(self) -> None:
        await self._load()
        async with asyncio.TaskGroup() as group:
            decided = 0
            while True:
                key = self._queue.pop(self._loop.time())
                if key is None:
                    await self._idle()
                    continue
                await self._slots.acquire()
                errand = await self._schedule_one(key)
                if errand is None:
                    self._slots.release()
                else:
                    group.create_task(self._run_errand(errand))
                decided += 1
                if self._deciding.is_over() or decided % YIELD_EVERY == 0:
                    await asyncio.sleep(0)

    async def _idle(self) -> None:
        self._wake.clear()
        try:
            async with asyncio.timeout_at(self._queue.next_deadline()):
                await self._wake.wait()
        except TimeoutError:
            return

    # ── what the watches tell ────────────────────────────────────────────────────────────────────────────────

    def node_changed(self, old: Object | None, new: Object | None) -> None:
        if new is None:
            if old is not None:
                self.snapshot.remove_node(meta.name_of(old))
                self._misplacer.deleted_node = self._misplacer.deleted_node or meta.name_of(old)
            return
        # Heartbeats change a node's status every few seconds, and nothing that matters here.
        if old is not None and _node_facts(old) == _node_facts(new):
            return
        self.snapshot.set_node(new)
        self.cluster_changed()

    def pod_changed(self, old: Object | None, new: Object | None) -> None:
        if new is None:
            if old is not None:
                self._pod_gone(meta.key_of(old))
            return
        key = meta.key_of(new)
        newly_bound = bool(views.pod_node(new)) and self.snapshot.placed(key) is None
        resized = old is not None and is_resized(old, new)
        self.snapshot.set_pod(new)
        if views.pod_node(new):
            self._forget_waiting(key)
            self._recorded_waits.pop(key, None)
            if views.pod_terminal(new) or resized:
                self.cluster_changed()
            elif newly_bound:
                self._pod_placed()
        elif not self._needs_scheduling(new):
            self._forget_waiting(key)
            if new["spec"].get("schedulingGates") and scheduler_name(new) in self._cycles:
                self._record_wait(new, decisions.gated(new))
        elif not self.snapshot.is_assumed(key, meta.uid_of(new)):
            priority = int(new["spec"].get("priority") or 0)
            withdrawn = self._note_nomination(old, new)
            if old is None or withdrawn or _pod_facts(old) != _pod_facts(new):
                self._queue.update(key, priority, self._loop.time())
            else:
                self._queue.add(key, priority, self._loop.time())
            self._wake.set()

    def _note_nomination(self, old: Object | None, new: Object) -> bool:
        """Whether the pod has just lost its nomination. An older event does not undo one that is being written."""
        was, now = _nominated_node(old), _nominated_node(new)
        if now:
            self.snapshot.nominate(PodInfo.of(new), now)
        elif was:
            self.snapshot.drop_nomination(meta.key_of(new))
        return bool(was) and not now

    def _forget_waiting(self, key: str) -> None:
        self._queue.remove(key)
        self._waiting_for_pods.pop(key, None)
        self.snapshot.drop_nomination(key)

    def _record_wait(self, pod: Object, wait: Decision) -> None:
        key, said = meta.key_of(pod), (meta.uid_of(pod), wait.rule, wait.facts)
        if self._recorded_waits.get(key) != said:
            self._recorded_waits[key] = said
            record(self.host, wait)

    def _pod_gone(self, key: str) -> None:
        self._recorded_waits.pop(key, None)
        nominated = self.snapshot.nominated_node(key)
        self._forget_waiting(key)
        if self.snapshot.placed(key) is not None or nominated:
            self.snapshot.remove_pod(key)
            self.cluster_changed()

    def cluster_changed(self) -> None:
        self._volumes.changed()
        self._queue.cluster_changed(self._loop.time())
        self._wake.set()

    def _pod_placed(self) -> None:
        """A pod came to a node: those that want company are worth another look."""
        for key in self._waiting_for_pods:
            pod = self._cache.get("Pod", *meta.split_key(key))
            if pod is not None:
                self._queue.update(key, int(pod["spec"].get("priority") or 0), self._loop.time())
        self._waiting_for_pods.clear()
        self._wake.set()

    def _needs_scheduling(self, pod: Object) -> bool:
        spec = pod["spec"]
        return (
            not views.pod_node(pod)
            and not meta.deleting(pod)
            and not views.pod_terminal(pod)
            and not spec.get("schedulingGates")
            and scheduler_name(pod) in self._cycles
        )

    # ── one pod ──────────────────────────────────────────────────────────────────────────────────────────────

    async def _schedule_one(self, key: str) -> Coroutine[Any, Any, None] | None:
        """The errand that follows from the decision about this pod, None if there is none."""
        pod = self._cache.get("Pod", *meta.split_key(key))
        if pod is None or not self._needs_scheduling(pod) or self.host.is_disabled("scheduler"):
            self._queue.remove(key)
            return None
        if key in self._preempting:
            self._preempting[key] = True
            self._queue.add_unschedulable(key, self._loop.time())
            return None
        info = PodInfo.of(pod)
        if await self._scheduler.follow(kinds_needed(info, self.snapshot)):
            return await self._schedule_one(key)  # the pod may have changed meanwhile
        with self._deciding:
            decision = self._misplace(info) or self._cycles[scheduler_name(pod)].schedule(info)
        if decision.node:
            self.snapshot.assume(info, decision.node)
            self.snapshot.drop_nomination(key)
            self._pod_placed()
            if decision.volumes is None:
                return self._bind(info, pod, decision)
            self.snapshot.reservations.plans[key] = decision.node, decision.volumes
            self._record_wait(pod, decisions.awaits_claims(pod, decision.node))
            return self._bind_with_volumes(info, pod, decision, decision.volumes)
        self._queue.add_unschedulable(key, self._loop.time())
        if _depends_on_other_pods(pod):
            self._waiting_for_pods[key] = None
        self.host.mark("pod-unschedulable")
        self.client.event(pod, "Warning", "FailedScheduling", decision.message, source=scheduler_name(pod))
        preemption = decision.preemption
        if preemption is None or not preemption.waiting or key not in self._recorded_waits:
            self._record_wait(pod, decisions.unschedulable(info, decision, self.snapshot.nodes))
        if preemption is not None and preemption.candidate is not None:
            self.snapshot.nominate(info, preemption.candidate.node)
            self._preempting[key] = False
            return self._preempt(info, pod, decision.message, preemption.candidate)
        if preemption is not None and preemption.waiting:
            return self._record_unschedulable(pod, decision.message, None)
        self.snapshot.drop_nomination(key)
        return self._record_unschedulable(pod, decision.message, "")

    def _misplace(self, info: PodInfo) -> ScheduleResult | None:
        disabled = tuple(filter(self.host.is_disabled, misplacement.MECHANISMS))
        node = self._misplacer.choose(info, disabled, self._loop.time())
        return ScheduleResult(node, feasible_nodes=1) if node else None

    async def _record_unschedulable(self, pod: Object, message: str, nominated: str | None) -> None:
        await self._writes.unschedulable(pod, message, nominated)

    async def _preempt(self, info: PodInfo, pod: Object, message: str, candidate: Candidate) -> None:
        """First the nomination, then the deletions: a leader that takes over in between sees where room is being made,
        and looks for no further victims."""
        done = False
        try:
            if await self._writes.unschedulable(pod, message, candidate.node):
                for other in list(self.snapshot.nominated.get(candidate.node, {}).values()):
                    if other.priority < info.priority:
                        await self._writes.withdraw_nomination(other.obj)
                done = all([await self._writes.preempt(victim, pod, candidate.node) for victim in candidate.victims])
        finally:
            missed = self._preempting.pop(info.key)
            if missed or not done:
                self._queue.update(info.key, info.priority, self._loop.time())
                self._wake.set()

    async def _run_errand(self, errand: Coroutine[Any, Any, None]) -> None:
        try:
            await errand
        finally:
            self._slots.release()

    async def _bind_with_volumes(self, info: PodInfo, pod: Object, result: ScheduleResult, plan: VolumePlan) -> None:
        """Others go on meanwhile: a volume may take minutes."""
        self._slots.release()
        try:
            failure = await self._volumes.bind(info, result.node, plan)
        finally:
            self.snapshot.reservations.drop(info.key, plan)
            await self._slots.acquire()
        if not failure:
            await self._bind(info, pod, result)
            return
        message = f'running PreBind plugin "VolumeBinding": binding volumes: {failure}'
        self._undo(info)
        current = self._cache.get("Pod", *meta.split_key(info.key))
        if current is not None and meta.uid_of(current) == info.uid:
            self.client.event(pod, "Warning", "FailedScheduling", message, source=scheduler_name(pod))
            await self._writes.unschedulable(current, message, reason="SchedulerError")

    async def _bind(self, info: PodInfo, pod: Object, result: ScheduleResult) -> None:
        """Bind, or undo what was assumed."""
        self._recorded_waits.pop(info.key, None)
        bound = await self._binder.bind(info, result.node, decisions.bound(pod, result))
        if bound is None:
            self._undo(info)
            return
        why = f"Successfully assigned {info.key} to {result.node}"
        self.client.event(pod, "Normal", "Scheduled", why, source=scheduler_name(pod))
        self._cache.record_write(bound)
        current = self._cache.get("Pod", *meta.split_key(info.key))
        if current is not None and self._needs_scheduling(current):
            # It was deleted and made anew before our answer came: the new one has not been tried.
            self._queue.add_backoff(info.key, self._loop.time())
            self._wake.set()
        else:
            self._queue.remove(info.key)

    def _undo(self, info: PodInfo) -> None:
        self.snapshot.forget(info.key, info.uid)
        pod = self._cache.get("Pod", *meta.split_key(info.key))
        if pod is not None and self._needs_scheduling(pod):
            self._note_nomination(None, pod)
        self._queue.add_backoff(info.key, self._loop.time())
        self.cluster_changed()


def _node_facts(node: Object) -> tuple[Any, ...]:
    status = node.get("status") or {}
    return (
        node["metadata"].get("uid"),
        meta.labels_of(node),
        node.get("spec"),
        status.get("allocatable"),
        status.get("capacity"),
        status.get("images"),
    )


def _nominated_node(pod: Object | None) -> str:
    return str(((pod or {}).get("status") or {}).get("nominatedNodeName") or "")


def _pod_facts(pod: Object) -> tuple[Any, ...]:
    return pod["metadata"].get("uid"), meta.labels_of(pod), pod.get("spec")


def _facts(obj: Object) -> tuple[Any, ...]:
    """What decisions may depend on in a budget, namespace, claim, volume or class."""
    return *_pod_facts(obj), meta.annotations_of(obj), (obj.get("status") or {}).get("phase")


def _depends_on_other_pods(pod: Object) -> bool:
    spec = pod["spec"]
    return bool((spec.get("affinity") or {}).get("podAffinity") or spec.get("topologySpreadConstraints"))
