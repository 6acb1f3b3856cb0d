"""Sends the lists that `cluster.apiserver.clients` states for simulated pods.

Each pod is a host of the bus on its worker, under the name that the rules of faults have for it. So a fault on the
links of the pod or of its machine meets its requests. It sends them while its first container runs, whatever the API
says about that, and also while its kubelet is down.
"""

import asyncio
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from pkgutil import resolve_name
from typing import Any, Protocol

from capstan.execution.context import OBSERVER
from capstan.execution.recording.observer import Observer
from capstan.scenario.cluster_options.apiserver_load import LISTED_KINDS
from capstan.scenario.model import ApiserverLoad, PodClient
from capstan.workloads.http_simulated import DATA_PATH
from cluster.api.meta import key_of, uid_of
from cluster.api.pod_selectors import PodSelector, parse_pods
from cluster.base.errors import StatusError
from cluster.bus.rpc import Rpc
from cluster.client.client import Client
from cluster.config.addresses import split_machine
from cluster.config.node_hosts import kubelet_of
from cluster.faults.rules import POD
from cluster.journal.decisions.overload import CAPACITY, LISTS
from cluster.journal.decisions.values import Decision, Earlier, record, subject_of
from cluster.sim import SimWorld
from cluster.topology import apiservers

TIMEOUT, RETRY = 60.0, 1.0
"""A pod waits so many seconds for a list, and repeats a failed one after so many."""
_POLL_INTERVAL = 0.1

Object = Mapping[str, Any]


class Containers(Protocol):
    """What the simulated data path knows of them. A container's id is "pod's uid/name/attempt"."""

    def running(self) -> Collection[str]: ...

    def is_awake(self, id: str) -> bool: ...

    def power_off(self, machines: Collection[str]) -> None: ...


@dataclass(frozen=True, slots=True, eq=False)
class _Entry:
    client: PodClient
    selector: PodSelector
    priority_level: str


def _entries_of(load: ApiserverLoad) -> list[_Entry]:
    return [
        _Entry(client, parse_pods(client.pods), load.priority_level(index)) for index, client in enumerate(load.clients)
    ]


class PodClients:
    _containers: Containers

    def __init__(self, observer: Observer) -> None:
        self._observer = observer
        self._context = observer.context
        load = self._context.scenario.shape.apiserver
        self._stated = _entries_of(load) if load else []
        self._used: set[_Entry] = set()
        self._seen: set[str] = set()
        self._senders: dict[str, tuple[str, list[asyncio.Task[None]]]] = {}
        """The container and the tasks of each host that has joined the bus."""
        self._follower: asyncio.Task[None] | None = None

    async def start(self) -> None:
        if not self._stated:
            return
        context = self._context
        assert isinstance(context.world, SimWorld)
        network, host = context.world.network, await context.host(OBSERVER, OBSERVER)
        self._containers = resolve_name(DATA_PATH)(network.rules, network.records, context.rng("pods"), host.links)
        context.on_power.append(lambda: self._containers.power_off(context.switched_off))
        self._follower = asyncio.create_task(self._follow_containers())

    async def stop(self) -> None:
        """A load that no pod has sent leaves the verdict unknown."""
        if self._follower is None:
            return
        if not self._follower.cancel():
            self._follower.result()  # raises what has ended it
        for unused in (entry.client for entry in self._stated if entry not in self._used):
            text = f"cluster.apiserver.clients names the pods {unused.pods}, and none of them has run"
            self._context.log.add_timeline_event(text, self._context.scenario.place, "unknown")

    async def _follow_containers(self) -> None:
        async with asyncio.TaskGroup() as group:
            while True:
                running = self._containers.running()
                for name in [name for name, (id, _) in self._senders.items() if id not in running]:
                    await self._leave(name)
                new = [id for id in running if id not in self._seen]
                pods = {uid_of(pod): pod for pod in self._observer.objects("Pod")} if new else {}
                for id in new:
                    if pod := pods.get(id.partition("/")[0]):
                        self._seen.add(id)
                        await self._join(group, pod, id)
                await asyncio.sleep(_POLL_INTERVAL)

    async def _leave(self, name: str) -> None:
        _, tasks = self._senders.pop(name)
        for task in tasks:
            task.cancel()
        await asyncio.wait(tasks)
        await self._context.world.leave(name)

    async def _join(self, group: asyncio.TaskGroup, pod: Object, id: str) -> None:
        _, container, attempt = id.split("/")
        stated = [entry for entry in self._stated if entry.selector.matches(pod)]
        if not stated or container != pod["spec"]["containers"][0]["name"]:
            return
        self._used.update(stated)
        context, name, node = self._context, POD + key_of(pod), pod["spec"]["nodeName"]
        if name in self._senders:  # a pod that was deleted by force, and the bus has room for one host of a name
            await self._leave(name)
        host, (_, number) = await context.world.join(name, node), split_machine(node)
        rule = "container-started" if attempt == "0" else "container-restarted"
        start = Earlier(kubelet_of(node), subject_of("Pod", pod), rule, {"container": container})
        kinds = ", ".join(kind for entry in stated for kind in entry.client.kinds)
        record(host, Decision(CAPACITY, LISTS, {"kinds": kinds}, (start,)))
        client = context.api_client(Rpc(host), apiservers(context.spec, number), TIMEOUT)
        client.retries = False  # no attempt may outlive the container
        lists = (self._list(client, id, entry, kind) for entry in stated for kind in entry.client.kinds)
        self._senders[name] = id, [group.create_task(each) for each in lists]

    async def _list(self, client: Client, id: str, entry: _Entry, plural: str) -> None:
        stated = entry.client
        fields = f"spec.nodeName={client.rpc.host.machine}" if stated.own_node else ""
        while True:
            if not self._containers.is_awake(id):
                await asyncio.sleep(_POLL_INTERVAL)
                continue
            try:
                await client.list(LISTED_KINDS[plural], fields=fields, priority_level=entry.priority_level)
            except StatusError:
                await asyncio.sleep(RETRY)
                continue
            if stated.every is None:
                return
            await asyncio.sleep(stated.every)
