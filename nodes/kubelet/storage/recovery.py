"""Starts a pod again and again on other folders than its volumes, so that a run can see it recover from each.

    kubelet.recovery.start  {namespace, pod, folder, volumes: [name], tracked, within} -> a look, once it is ready
    kubelet.recovery.look   {namespace, pod} -> {ready, exit: {container, code, reason} or None, waiting: why not ready}
    kubelet.recovery.stop   {namespace, pod, logs} -> {logs: {container: bytes}}

The first request takes the pod from its worker for good. Its status stays as it was, so its Services still lead to it.
There is no back-off and no period between probes, and so a start costs little more than the program needs.
"""

import asyncio
import itertools
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Rpc
from nodes.kubelet.api_cache import NotCached
from nodes.kubelet.container_lifecycle import container_spec, run_hook
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.environment import MissingReference
from nodes.kubelet.observed_state import Object
from nodes.kubelet.pods import PodManager
from nodes.kubelet.podworker import PodWorker
from nodes.kubelet.probes import Purpose, parse_probes, with_address
from nodes.runtime.interface import Container, ContainerKey, ContainerSpec, LogQuery, RuntimeFailure, Volume

if TYPE_CHECKING:
    from nodes.runtime.forked import ForkedRuntime

_FIRST_ATTEMPT = 1_000_000
"""The attempts of the pod's worker stay below this one."""
_LEAST_PAUSE, _PAUSE_SHARE = 0.004, 0.08
"""Between two probes it waits for so many seconds, or for this share of the time that the start has taken so far."""
_LOG = LogQuery(tail=200, limit=64 * 1024)


class Recoveries:
    def __init__(self, context: KubeletContext, pods: PodManager, runtime: ForkedRuntime) -> None:
        self._context, self._pods, self._runtime = context, pods, runtime
        self._taken: dict[str, _RecoveringPod] = {}

    def register(self, rpc: Rpc) -> None:
        rpc.serve("kubelet.recovery.start", self._start)
        rpc.serve("kubelet.recovery.look", self._look)
        rpc.serve("kubelet.recovery.stop", self._stop)

    def _pod(self, body: Mapping[str, Any]) -> _RecoveringPod:
        worker = self._pods.find(str(body["namespace"]), str(body["pod"]))
        if worker is None:
            raise StatusError("NotFound", f'pods "{body["pod"]}" not found on {self._context.config.node}')
        if worker.uid not in self._taken:
            self._taken[worker.uid] = _RecoveringPod(self._context, worker, self._runtime)
        return self._taken[worker.uid]

    async def _start(self, request: Request) -> dict[str, Any]:
        body, pod = request.body, self._pod(request.body)
        try:
            await pod.stop()
            volumes = pod.volumes_in(body["folder"], body["volumes"], is_tracked=body["tracked"])
            await pod.start(volumes, body["within"])
        except (RuntimeFailure, MissingReference, NotCached, ValueError) as failure:
            raise StatusError("ServiceUnavailable", str(failure)) from None
        return pod.look()

    async def _look(self, request: Request) -> dict[str, Any]:
        return self._pod(request.body).look()

    async def _stop(self, request: Request) -> dict[str, Any]:
        pod = self._pod(request.body)
        try:
            await pod.stop()
            return {"logs": await pod.logs() if request.body["logs"] else {}}
        except RuntimeFailure as failure:
            raise StatusError("ServiceUnavailable", failure.message) from None


class _RecoveringPod:
    def __init__(self, context: KubeletContext, worker: PodWorker, runtime: ForkedRuntime) -> None:
        self._context, self._runtime, self._pod, self._ip = context, runtime, worker.pod, worker.facts.ip
        self._uid, self._volumes = worker.uid, worker.hand_over()
        self._specs: dict[str, ContainerSpec] = {}
        self._attempts = itertools.count(_FIRST_ATTEMPT)
        self._started: list[ContainerKey] = []
        self._serving: list[ContainerKey] = []
        self._failed: Container | None = None
        self._waiting, self._is_ready = "", False

    def volumes_in(self, folder: str, names: list[str], *, is_tracked: bool) -> dict[str, Volume]:
        if missing := sorted(set(names) - self._volumes.keys()):
            raise StatusError("BadRequest", f"the pod has no volume {missing[0]}")
        own = {n: replace(self._volumes[n], stand_in=f"{folder}/{n}", is_tracked=is_tracked) for n in names}
        return {**self._volumes, **own}

    def look(self) -> dict[str, Any]:
        ended = self._ended()
        exit = ended and {"container": ended.key.name, "code": ended.exit_code, "reason": ended.reason}
        return {"ready": self._is_ready and ended is None, "exit": exit, "waiting": self._waiting}

    def _ended(self) -> Container | None:
        running = [each for each in self._runtime.containers_of(self._uid) if each.key in self._serving]
        return self._failed or next((each for each in running if each.state == "exited"), None)

    async def stop(self) -> None:
        for container in self._runtime.containers_of(self._uid):
            await self._runtime.kill(container.key)

    async def logs(self) -> dict[str, bytes]:
        return {key.name: b"".join([part async for part in self._runtime.logs(key, _LOG)]) for key in self._started}

    async def start(self, volumes: Mapping[str, Volume], within: float) -> None:
        """Returns when all containers are ready, one has ended, or the time is over."""
        self._context.spawn(self._remove(self._started))
        self._started, self._serving, self._failed, self._waiting, self._is_ready = [], [], None, "", False
        self._runtime.empty_memory(self._uid, [each for each in volumes.values() if each.in_memory])
        attempt, spec = next(self._attempts), self._pod["spec"]
        end = asyncio.get_running_loop().time() + within
        for container in spec.get("initContainers") or ():
            key = await self._start_one(container, attempt, volumes, end)
            if container.get("restartPolicy") == "Always":
                self._serving.append(key)
                has_passed = await self._passes(key, container, ("startup",), end)
            else:
                has_passed = await self._completes(key, end)
            if not has_passed:
                return
        started = [(await self._start_one(each, attempt, volumes, end), each) for each in spec["containers"]]
        self._serving += [key for key, _ in started]
        for key, container in started:
            if not await self._passes(key, container, ("startup", "readiness"), end):
                return
        self._is_ready = True

    async def _remove(self, keys: list[ContainerKey]) -> None:
        for key in keys:
            with suppress(RuntimeFailure):  # its files go with the cluster
                await self._runtime.remove(key)

    async def _start_one(
        self, container: Object, attempt: int, volumes: Mapping[str, Volume], end: float
    ) -> ContainerKey:
        name = container["name"]
        if name not in self._specs:
            self._specs[name] = await container_spec(self._context, self._pod, container, 0, self._ip, self._volumes)
        spec, key = self._specs[name], ContainerKey(self._uid, name, attempt)
        own = tuple(volumes[each.name] for each in spec.volumes)
        await self._runtime.start(replace(spec, key=key, volumes=own, once=False))
        self._started.append(key)
        if hook := (container.get("lifecycle") or {}).get("postStart"):
            left = max(0.0, end - asyncio.get_running_loop().time())
            if await run_hook(self._context, key, container, hook, (self._ip, left)):
                await self._runtime.kill(key)
        return key

    async def _completes(self, key: ContainerKey, end: float) -> bool:
        self._waiting = f"its init container {key.name} has not ended"
        with suppress(TimeoutError):
            async with asyncio.timeout_at(end):
                ended = await self._runtime.wait_ended(key)
            self._failed = ended if ended.exit_code else None
            return self._failed is None
        return False

    async def _passes(self, key: ContainerKey, container: Object, purposes: tuple[Purpose, ...], end: float) -> bool:
        now, probes = asyncio.get_running_loop().time, parse_probes(container)
        began = now()
        chosen = [probes[each] for each in purposes if each in probes]
        for probe in chosen:
            action = with_address(probe.action, container, self._ip)
            while not (result := await self._runtime.probe(key, action, probe.timeout)).ok:
                self._waiting = f"its {probe.purpose} probe fails: {result.message}"
                if self._ended() is not None or now() >= end:
                    return False
                await asyncio.sleep(max(_LEAST_PAUSE, _PAUSE_SHARE * (now() - began)))
        return True
