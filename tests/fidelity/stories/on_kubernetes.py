"""Runs a story on a real cluster that exists only for it."""

import asyncio
import signal
import ssl
from functools import partial

import httpx

from tests.fidelity.clients import is_answered
from tests.fidelity.images import build_images
from tests.fidelity.kubernetes import Kubernetes
from tests.fidelity.measuring import confined
from tests.fidelity.stories.calls import OverHttps
from tests.fidelity.stories.containers import Container
from tests.fidelity.stories.faults import MASTERS, Crash, Cut, Kill, Pause, PowerOff, Shutdown, SlowDisk
from tests.fidelity.stories.run import perform


def on_kubernetes(story, logs=None):
    return confined(partial(_perform, story), logs)


async def _perform(story, folder, cgroup):
    shape = (len(MASTERS), story.master_nodes, story.kubelet)
    cluster = Kubernetes(folder, cgroup, build_images(folder)[1:], *shape, as_pods=story.static_pods)
    cluster.start_control_plane()
    return await perform(story, World(cluster))


def _program(component):
    return {"store": "etcd", "kubelet": "kubelet", "runtime": "containerd"}.get(component, f"kube-{component}")


class World:
    def __init__(self, cluster):
        self._cluster = cluster
        self._machines = cluster.machines
        self._shutdowns = {}
        self._slow_disks = {}
        servers = {name: f"https://{machine.address}:6443" for name, machine in cluster.control_plane.items()}
        tls = ssl.create_default_context(cafile=cluster.authority)
        self.api = OverHttps(servers, tls, {"Authorization": f"Bearer {cluster.token}"})

    async def start_workers(self):
        self._cluster.start_workers()

    async def forget_back_offs(self):
        """The programs that were held from the start have never ended."""

    async def inject(self, fault):
        match fault:
            case Kill(machine, component):
                self._machines[machine].kill(_program(component))
            case Pause(machine, component):
                self._machines[machine].signal_program(_program(component), signal.SIGSTOP)
            case PowerOff(machine):
                await asyncio.to_thread(self._machines[machine].power_off)
            case Shutdown(machine):
                self._shutdowns[machine] = asyncio.create_task(asyncio.to_thread(self._machines[machine].shut_down))
            case SlowDisk(machine, seconds):
                self._slow_disks[machine] = asyncio.create_task(self._machines[machine].delay_syncs("etcd", seconds))
            case Cut():
                await asyncio.gather(*(asyncio.to_thread(to.drop_from, source) for to, source in self._links(fault)))

    async def heal(self, fault):
        match fault:
            case Kill(machine, component):
                self._machines[machine].start(_program(component))
            case Pause(machine, component):
                self._machines[machine].signal_program(_program(component), signal.SIGCONT)
            case PowerOff(machine):
                await asyncio.to_thread(self._machines[machine].power_on)
            case Shutdown(machine):
                await self._shutdowns.pop(machine)
                await self.heal(PowerOff(machine))
            case SlowDisk(machine):
                self._slow_disks.pop(machine).cancel()
            case Cut():
                await asyncio.gather(*(asyncio.to_thread(to.accept_from, source) for to, source in self._links(fault)))

    def containers(self):
        return [
            Container(id, node, pod, address)
            for node, machine in self._machines.items()
            for id, namespace, pod, address in machine.containers()
            if namespace == "default"
        ]

    async def strike(self, fault, container, pod_name):
        number = signal.SIGKILL if isinstance(fault, Crash) else signal.SIGSTOP
        self._machines[container.node].signal_container(container.id, number)

    def _links(self, cut):
        for name in cut.receivers:
            yield self._machines[name], self._cluster.addresses_of(cut.senders)
        if not cut.one_way:
            yield from self._links(Cut(cut.receivers, cut.senders, one_way=True))

    async def move_store_leader(self, master):
        async with httpx.AsyncClient(trust_env=False, timeout=30) as http:

            async def call(name, method, **body):
                answer = await http.post(
                    f"http://{self._machines[name].address}:2379/v3/maintenance/{method}", json=body
                )
                return answer.raise_for_status().json()

            statuses = {name: await call(name, "status") for name in MASTERS}
            ids = {name: status["header"]["member_id"] for name, status in statuses.items()}
            leader = next(name for name in MASTERS if ids[name] == statuses[master]["leader"])
            await call(leader, "transfer-leadership", targetID=ids[master])

    async def request(self, site, address):
        machine = self._machines[site]
        if not machine.has_power:
            return False
        return await is_answered(machine.socket(), machine.address, address)
