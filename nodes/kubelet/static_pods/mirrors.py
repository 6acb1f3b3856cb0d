"""Finds the programs of a master, and keeps a mirror pod of each. Deleting a mirror pod does nothing to its program."""

import asyncio
from contextlib import suppress
from functools import partial

from cluster.api import meta
from cluster.base.errors import StatusError
from cluster.config.node_hosts import STATIC_PODS
from cluster.journal.decisions.values import Decision, Started, record, subject_of
from nodes.kubelet.admit import requests
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.observed_state import Object
from nodes.kubelet.static_pods import manifests
from nodes.kubelet.static_pods.program import Program
from nodes.kubelet.status_manager import StatusManager


class StaticPods:
    """The programs are probed and restarted also while no apiserver answers."""

    def __init__(self, context: KubeletContext) -> None:
        self._context = context
        self._programs: dict[str, Program] = {}
        """By the names of their pods."""
        self._mirrors: dict[str, Object] = {}
        self._writers: dict[str, StatusManager] = {}

    def programs(self) -> list[Program]:
        return list(self._programs.values())

    async def relist(self) -> None:
        """Follows the machine's processes for ever."""
        context = self._context
        while True:
            await context.runtime_health.wait_usable()
            processes = await context.host.processes.of_machine()
            hosts = {host.rpartition("-")[0]: host for host in sorted(processes, reverse=True)}
            hosts = {component: host for component, host in hosts.items() if component in STATIC_PODS}
            self._follow_hosts(hosts)
            for program in self._programs.values():
                program.observe(processes[program.host])
            await asyncio.sleep(context.config.timing.pod_sync)

    def _follow_hosts(self, hosts: dict[str, str]) -> None:
        """A member of the store can leave the machine, or come to it."""
        context = self._context
        for name in [name for name, program in self._programs.items() if program.host not in hosts.values()]:
            self._programs.pop(name).close()
            del context.admitted[name], context.static_pods[name]
        for component, host in hosts.items():
            name = f"{STATIC_PODS[component]}-{context.config.node}"
            if name not in self._programs:
                program = self._programs[name] = Program(context, host, partial(self._publish, name))
                context.admitted[name], context.static_pods[name] = requests(program.pod), host

    def observe(self, old: Object | None, new: Object | None) -> None:
        """Takes an event of the watch about a mirror pod."""
        name = meta.name_of(new or old or {})
        if new is None:
            self._mirrors.pop(name, None)
            self._writers.pop(name, None)
            return
        known, self._mirrors[name] = self._mirrors.get(name), new
        if known is not None and meta.uid_of(known) != meta.uid_of(new):
            self._writers.pop(name, None)
        if name in self._writers:
            self._writers[name].observe(new)

    async def keep_mirrors(self) -> None:
        """Creates the missing mirror pods for ever, and removes those that are deleted or have no program."""
        while True:
            for name in [*self._programs, *sorted(self._mirrors.keys() - self._programs.keys())]:
                with suppress(StatusError):  # the next round tries again
                    await self._sync_mirror(name)
            await asyncio.sleep(self._context.config.timing.pod_sync)

    async def _sync_mirror(self, name: str) -> None:
        context, program, mirror = self._context, self._programs.get(name), self._mirrors.get(name)
        if mirror is not None and (program is None or meta.deleting(mirror)):
            await context.client.delete("Pod", name, manifests.NAMESPACE, uid=meta.uid_of(mirror), grace=0)
        elif program is not None and mirror is None and meta.uid_of(context.node):
            static = manifests.static_pod(program.host.rpartition("-")[0], context.config.node)
            created = await context.client.create(manifests.owned_by(static, context.node))
            decision = Decision(subject_of("Pod", created), "mirror-created", {"host": program.host}, (Started(),))
            record(context.host, decision._replace(revision=meta.revision_of(created)))
        elif program is not None and mirror is not None and name not in self._writers:
            program.adopt(mirror)
            is_wanted = partial(self._is_current, name, meta.uid_of(mirror))
            self._writers[name] = StatusManager(context, mirror, is_wanted, program)
            self._publish(name)

    def _is_current(self, name: str, uid: str) -> bool:
        return meta.uid_of(self._mirrors.get(name, {})) == uid

    def _publish(self, name: str) -> None:
        if name in self._writers and name in self._programs:
            program = self._programs[name]
            program.pod = self._mirrors[name]
            self._writers[name].put(program.status())
