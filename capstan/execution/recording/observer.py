"""Observes the cluster of a run: API objects through watches, the status of store members, and the hosts.

`Observer.wait_change` returns as soon as a watch reports a change. Only what no watch reports is polled.
"""

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Any

from capstan.execution.conditions.subscriptions import (
    ANY_CHANGE,
    Subscriptions,
    Topic,
    pod_topics,
    topics_of_change,
    topics_of_pods,
)
from capstan.execution.context import OBSERVER, RunContext
from capstan.execution.recording.run_log import RunLog
from capstan.execution.store_history import changes
from capstan.history.run import Gap
from capstan.nemesis.ended_containers import EndedContainers
from cluster.api.kinds import KINDS as _KINDS
from cluster.api.meta import revision_of
from cluster.api.pod_selectors import PodSelector
from cluster.base.backoff import Backoff
from cluster.base.errors import StatusError, UsageError
from cluster.client.cache import Cache, Scope
from cluster.client.client import Client
from cluster.client.informer import Informer
from cluster.client.reflector import PROMPT
from cluster.config.cluster_names import HUB, seen_from
from cluster.config.spec import ONE_HISTORY, ClusterSpec, labs_in
from cluster.federation.api import names as federation
from cluster.world.host import Address

if TYPE_CHECKING:
    from store.client.client import MemberStatus
    from store.engines import Store

KINDS = (
    "Node",
    "Pod",
    "Lease",
    "Deployment",
    "ReplicaSet",
    "DaemonSet",
    "HorizontalPodAutoscaler",
    "StatefulSet",
    "Job",
    "CronJob",
    "PersistentVolumeClaim",
    "PersistentVolume",
    "Service",
    "Endpoints",
    "EndpointSlice",
    "Namespace",
    "ConfigMap",
    "Event",
)
"""The kinds that conditions, roles and checks need."""
_OF_MEMBERS = (federation.SERVICE_EXPORT, federation.SERVICE_IMPORT)
"""A member has these kinds only once its hub has reached it, and no condition needs them."""
STATUS_TIMEOUT = 1.0
"""Timeout, in seconds, of a request for the status of a store member."""
POLL_INTERVAL = 0.05
"""Seconds between two polls of what no watch reports."""
SYNC_TIMEOUT = 5.0
"""Timeout, in seconds, of the first list of a kind."""
_AIMED_AT = ("Pod", "Node")
LIST_PATIENCE = 2.0
"""Seconds for which an observer without watches waits for a list of these kinds."""
QUIET = 1.5
"""Seconds without any event after which the observer doubts its apiserver: Leases are renewed all the time."""
PROBE_TIMEOUT = 0.5
_RETRIES = replace(PROMPT, backoff=Backoff(0.05, 0.2))
"""A killed apiserver refuses at once, so a back-off soon reaches its limit. A run may end a second after its return."""
MANY_NODES, SLOW_POLL = 200, 0.25
"""With more nodes, conditions are polled: each looks at all objects of a kind, and these change all the time."""


class Observer:
    def __init__(self, context: RunContext) -> None:
        self.context = context
        self.cache = Cache()
        self.ended = EndedContainers()
        self.store_revision = 0
        """The newest revision in an answer to a condition's own request."""
        self._informers: dict[str, RecordingInformer] = {}
        self._tasks: list[asyncio.Task[None]] = []
        self._watchdog: asyncio.Task[None] | None = None
        self._last_event = 0.0
        self._newest_lease = 0
        self._api_away_until = -inf
        self.subscriptions = Subscriptions()
        self._members: dict[str, Observer] = {}
        self.hub = self
        if context.hub is context:
            context.log.on_operation.append(self.notify)

    def in_cluster(self, cluster: str) -> Observer:
        """Returns the observer of a member. It is on a machine outside of every cluster, as this one is."""
        context = self.context.in_cluster(cluster)
        if context is self.context:
            return self
        if cluster not in self._members or self._members[cluster].context is not context:
            self._members[cluster] = Observer(context)
            self._members[cluster].hub = self
        return self._members[cluster]

    def _kinds(self) -> tuple[str, ...]:
        if self.context.spec.federation is not None:
            return (*KINDS, *federation.API_VERSIONS)
        return KINDS if self.context.cluster == HUB else (*KINDS, *_OF_MEMBERS)

    async def start(self, whole_history: bool = False) -> None:
        """Watch all kinds, where there are apiservers. `whole_history`: make up for what a broken watch has missed."""
        context = self.context
        if not context.has_apiservers:
            return
        client = await context.client()
        store = await context.store() if whole_history and context.spec.engine in ONE_HISTORY else None
        for kind in self._kinds():
            self._informers[kind] = RecordingInformer(client, kind, context.log, OBSERVER, self.cache, store)
            self.cache.on_change(kind, partial(self._on_event, kind))
        self._watch()
        if context.spec.masters > 1 or not client.rpc.host.routine.may_be_skipped:  # a lone master may skip renewals
            self._watchdog = asyncio.get_running_loop().create_task(self._keep_up())
        for name in context.member_names:
            await self.in_cluster(name).start(whole_history)

    async def watch_also(self, kind: str) -> None:
        """Watches a further kind from now on, and waits as `load` does."""
        client = await self.context.client()
        if kind not in self._informers:
            informer = self._informers[kind] = RecordingInformer(client, kind, self.context.log, OBSERVER, self.cache)
            self.cache.on_change(kind, partial(self._on_event, kind))
            self._tasks.append(asyncio.get_running_loop().create_task(informer.run(), name=f"observe {kind}"))
        await self.load(kind)

    @property
    def is_watching(self) -> bool:
        return bool(self._informers)

    def _on_event(self, kind: str, old: Mapping[str, Any] | None, new: Mapping[str, Any] | None) -> None:
        self._last_event = self.context.log.now()
        self.notify(topics_of_change(kind, old, new))

    async def _keep_up(self) -> None:
        # It compares the leaders' Leases, which show nothing while their renewals are skipped.
        renewals = (await self.context.client()).rpc.host.routine.as_standby("kube-controller-manager")
        while True:
            await renewals.sleep(QUIET / 3)
            await self.catch_up()

    async def catch_up(self) -> bool:
        """An apiserver that is cut off from the store keeps its watches open and silent. After a silence, compare with
        the store, and watch through the apiserver that reached it. Returns whether the cache was behind."""
        if not self._informers or self.context.log.now() - self._last_event < QUIET:
            return False
        client = await self.context.client()
        if self.context.spec.masters == 1 and client.rpc.host.routine.with_peer(client.server).is_skipping():
            return False
        try:
            listed = await client.with_timeout(PROBE_TIMEOUT).list("Lease", "kube-system")
        except StatusError:
            return False  # no apiserver reaches the store, so no object changes
        self._newest_lease = max(map(revision_of, listed["items"]), default=0)
        if self._is_current(self._informers["Lease"]):
            self._last_event = self.context.log.now()
            return False
        self._watch()
        return True

    def _watch(self) -> None:
        loop = asyncio.get_running_loop()
        for task in self._tasks:
            task.cancel()
        self._tasks = [
            loop.create_task(informer.run(), name=f"observe {informer.kind}") for informer in self._informers.values()
        ]

    async def stop(self) -> None:
        if self._watchdog is not None:
            self._tasks.append(self._watchdog)
        await self._cancel_tasks()
        for member in self._members.values():
            await member.stop()

    async def _cancel_tasks(self) -> None:
        tasks, self._tasks = self._tasks, []
        for task in tasks:
            task.cancel()
        for task in tasks:
            with suppress(asyncio.CancelledError, StatusError):
                await task

    async def load(self, kind: str) -> None:
        """Wait until the objects of a kind are in the cache: for its watch, or, if none was started, for a list.
        UsageError if that takes too long."""
        informer = self._informers.get(kind)
        if informer is None:
            listed = await self._list(kind)
            self.cache.track(kind, Scope())
            if revision_of(listed) < self.cache.last_sync_revision(kind):
                self.cache.forget_revisions(kind)
            self.cache.replace(kind, listed["items"], revision_of(listed))
        elif not self._is_current(informer):
            try:
                async with asyncio.timeout(SYNC_TIMEOUT):
                    await informer.wait_synced()
                    while not self._is_current(informer):
                        await self.wait_change(POLL_INTERVAL)
            except TimeoutError:
                text = f"no apiserver has listed {kind} objects within {SYNC_TIMEOUT:g} s"
                raise UsageError(text, remedy="wait until an apiserver answers", status=1) from None

    async def _list(self, kind: str) -> dict[str, Any]:
        """Lists through the API. What faults aim at is read from the store's disks if no apiserver answers soon."""
        if kind not in _AIMED_AT or self.context.spec.only:
            return await self._list_through_api(kind)
        if self.context.world.time() >= self._api_away_until:
            # A large cluster's list is slow without any fault, and its disks are slower.
            patience = LIST_PATIENCE if self.context.spec.workers <= MANY_NODES else None
            with suppress(StatusError, TimeoutError, UsageError):  # a command gets no client while no apiserver runs
                async with asyncio.timeout(patience):
                    return await self._list_through_api(kind)
            self._api_away_until = self.context.world.time() + LIST_PATIENCE  # one fault loads a kind several times
        from capstan.execution.recording.stored_objects import list_from_disk  # few commands need this import

        return await list_from_disk(self.context, kind) or await self._list_through_api(kind)

    async def _list_through_api(self, kind: str) -> dict[str, Any]:
        return await (await self.context.client()).list(kind)

    def is_current(self) -> bool:
        """Whether the cache has its first lists, and everything that the run itself has written."""
        return all(self._is_current(informer) for kind, informer in self._informers.items() if kind not in _OF_MEMBERS)

    def unlisted(self) -> list[str]:
        """Returns the kinds that no apiserver has listed yet."""
        return [kind for kind, informer in self._informers.items() if not informer.has_synced]

    def _is_current(self, informer: Informer) -> bool:
        return informer.has_synced and informer.revision >= self._needed(informer.kind)

    def _needed(self, kind: str) -> int:
        return max(self.context.written.get(kind, 0), self._newest_lease if kind == "Lease" else 0)

    def missing_revision(self) -> int:
        """The oldest revision that is known to exist and is not in the cache; 0 if there is none."""
        return min((self._needed(i.kind) for i in self._informers.values() if not self._is_current(i)), default=0)

    def note_power_cut(self, machines: Sequence[str]) -> None:
        """Notes that all containers on these machines have ended. A hub's machines include those of its members."""
        self.ended.add_nodes(self.objects("Pod"), set(machines))
        self.ended.add_boots(self.objects("Node"), set(machines))
        for name, member in self._members.items():
            member.note_power_cut([seen_from(name, machine) for machine in machines])

    def forget_revisions(self) -> None:
        """The store has been restored, so the revisions that the run has seen may never come again."""
        self.context.written.clear()
        self.store_revision = self._newest_lease = 0

    def saw_revision(self, revision: int) -> None:
        self.store_revision = max(self.store_revision, revision)

    async def avoid_servers(self, servers: Sequence[Address]) -> None:
        """Watch through another apiserver, if there is one. Called before faults are injected into `servers`."""
        client = await self.context.client()
        others = [name for name in client.servers.names if name not in servers]
        if not others or not servers or client.server not in servers:
            return
        await self._cancel_tasks()
        while client.server in servers:
            client.servers.fail_over(client.server)
        self._watch()

    # ── waiting ──────────────────────────────────────────────────────────────────────────────────────────────

    def notify(self, topics: Iterable[Topic] = ()) -> None:
        """Ends the waits for any change, and those for one of these topics."""
        self.subscriptions.publish(topics)
        if self.hub is not self:
            self.hub.notify()

    async def wait_change(self, timeout: float, topics: Sequence[Topic] = ANY_CHANGE) -> None:
        """Waits for a change with one of these topics, for at most `timeout` seconds."""
        if self.cache.count("Node") > MANY_NODES:
            await asyncio.sleep(min(timeout, SLOW_POLL))
            return
        future: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        number = self.subscriptions.add(topics, partial(future.set_result, None))
        try:
            await asyncio.wait((future,), timeout=max(0.0, timeout))
        finally:
            self.subscriptions.remove(number)

    def topics_of(self, wanted: PodSelector) -> list[Topic]:
        return topics_of_pods(wanted, lambda topics: self.cache.count_by_index("Pod", pod_topics, *topics))

    # ── reading ───────────────────────────────────────────────────────────────────────────────────────────────

    async def member_statuses(self) -> Mapping[Address, MemberStatus]:
        """The status of each store member that answers in time. All running members are queried at once."""
        if not self.context.spec.has_store:
            return {}
        store, hosts = await self.context.store(), await self.context.world.host_statuses()
        started = [name for name in self.context.members if name in hosts]  # none with a real etcd
        names = [n for n in started if hosts[n].state == "running"] if started else list(self.context.members)
        answers = await asyncio.gather(
            *(store.status(m, timeout=STATUS_TIMEOUT) for m in names), return_exceptions=True
        )
        found = {}
        for name, answer in zip(names, answers, strict=True):
            if not isinstance(answer, BaseException):
                found[name] = answer
                self.saw_revision(answer.revision)
            elif not isinstance(answer, StatusError):
                raise answer
        return found

    def objects(self, kind: str, namespace: str | None = None) -> Sequence[dict[str, Any]]:
        return self.cache.list(kind, namespace)

    def pods(self, wanted: PodSelector) -> list[dict[str, Any]]:
        return list(filter(wanted.matches, self.cache.by_index("Pod", pod_topics, *self.topics_of(wanted))))

    def object(self, kind: str, key: str, namespace: str = "default") -> dict[str, Any] | None:
        """`key`: NAME or NAMESPACE/NAME. `namespace`: for a plain NAME; "" for kinds without namespaces."""
        where, _, name = key.rpartition("/")
        return self.cache.get(kind, where or namespace, name)


class RecordingInformer(Informer):
    """An informer that also logs every event of its watch.

    A watch cannot go on from before an apiserver's start. The changes in between are then read from the history of
    `store`. What is still missing after that comes as the differences of a new list, and is logged as a gap."""

    def __init__(
        self, client: Client, kind: str, log: RunLog, observer: str, cache: Cache, store: Store | None = None
    ) -> None:
        super().__init__(client, kind, cache=cache)
        self.policy = _RETRIES
        self._log = log
        self._observer = observer
        self._store = store
        self._listing = False
        self._current_at = 0.0
        """When the cache was last known to be up to date."""
        self._broke_at = inf
        """When its watch has first ended since then."""
        self.on_change(self._log_difference)

    async def run(self) -> None:
        """Waits for a federation's kind that is not defined yet."""
        while True:
            try:
                await super().run()
            except StatusError as error:
                if error.reason != "NotFound":
                    raise
                await asyncio.sleep(SLOW_POLL)

    async def _list(self) -> None:
        answer = await self.client.list(self.kind, resource_version=str(self.revision) if self.revision else "")
        revision, since, logged = revision_of(answer), self._current_at, len(self._log.events)
        if self._went_back:
            missing = "the store had gone back to an earlier revision"
            since = min(self._broke_at, self._log.now())  # until then it had what its apiserver showed
            self.cache.forget_revisions(self.kind)
        else:
            missing = await self._make_up(revision) if self.has_synced and revision > self.revision else ""
        self._listing = True
        try:
            self.cache.replace(self.kind, answer["items"], revision)
        finally:
            self._listing = False
        self._current_at, self._broke_at = self._log.now(), inf
        changed = self.has_synced and any(event.kind == self.kind for event in self._log.events[logged:])
        if self._observer == OBSERVER and (missing or changed):
            why = f"its watch broke off, and {missing or 'it read the changes from the store afterwards'}"
            self._log.gaps.append(Gap(self.kind, since, self._current_at, why, made_up=not missing))
        self._mark_synced(revision)

    async def _watch(self) -> None:
        try:
            await super()._watch()
        finally:
            self._broke_at = min(self._broke_at, self._log.now())

    async def _make_up(self, until: int) -> str:
        """Takes the changes up to this revision from the store. Returns why that failed, or ""."""
        if self._store is None:
            return "this store keeps no history"
        prefix = _storage_prefix(self.kind)
        try:
            async with asyncio.timeout(SYNC_TIMEOUT):
                async for key, revision, obj in changes(self._store, prefix, self.revision, until):
                    namespace, _, name = key.rpartition("/")
                    old = self.cache.get(self.kind, namespace, name)
                    if last := obj or old:
                        type = "DELETED" if obj is None else "ADDED" if old is None else "MODIFIED"
                        self._take(type, {**last, "metadata": {**last["metadata"], "resourceVersion": str(revision)}})
        except (StatusError, TimeoutError) as error:
            return f"the store's history could not be read: {str(error) or 'no answer'}"
        return ""

    def _log_difference(self, old: Mapping[str, Any] | None, new: Mapping[str, Any] | None) -> None:
        if not self._listing:  # `_take` logs the events of the watch
            return
        if new is not None:
            self._log.add_object_event(self.kind, "ADDED" if old is None else "MODIFIED", new, self._observer)
        elif old is not None:
            self._log.add_object_event(self.kind, "DELETED", old, self._observer)

    def _take(self, type: str, obj: dict[str, Any]) -> None:
        self._current_at, self._broke_at = self._log.now(), inf
        if type != "BOOKMARK":
            self._log.add_object_event(self.kind, type, obj, self._observer)
        super()._take(type, obj)


def _storage_prefix(kind: str) -> str:
    if kind in _KINDS:
        return _KINDS[kind].storage_prefix
    from cluster.federation.api.definitions import versions_of

    return versions_of(kind)[0].storage_prefix


def leader_of(statuses: Mapping[Address, MemberStatus], spec: ClusterSpec | None = None) -> Address:
    """The leader of the newest term, if a majority of the members follows it; else "". The engine `eventual` has no
    leader. Half of the members are enough if `spec` has a lab's Raft, whose tie breaker has two votes."""
    if statuses and all(status.role == "replica" for status in statuses.values()):
        return ""
    leading = [s for s in statuses.values() if s.role == "leader"]
    if not leading:
        return ""
    newest = max(leading, key=lambda status: status.term)
    voters = newest.members
    following = [n for n, s in statuses.items() if n in voters and s.term == newest.term and s.leader == newest.name]
    tie_breaker = spec is not None and "store" in labs_in(spec.replace)
    return newest.name if 2 * len(following) + tie_breaker > len(voters) else ""
