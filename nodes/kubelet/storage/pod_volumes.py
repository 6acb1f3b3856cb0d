"""Mounts the volumes of one pod before its containers start, and keeps them up to date until they have ended.

Kubernetes: the kubelet's volume manager. What cannot be mounted is an Event FailedMount, and is tried again for ever.
A volume whose source goes away keeps its files.
"""

import asyncio
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Protocol

from cluster.api import meta
from cluster.api.core.volume_views import PROVISIONED_BY, attachable_name, claims_of, single_node
from cluster.api.service_account import TOKEN_VOLUME_PREFIX
from cluster.base.errors import StatusError
from nodes.kubelet.api_cache import NotCached
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.decision_log import DecisionLog
from nodes.kubelet.environment import MissingReference, TokenRequest, references, token_requests
from nodes.kubelet.observed_state import Object, PodFacts
from nodes.kubelet.pod_timers import sleep_until_tick
from nodes.kubelet.storage.volume_sources import Token
from nodes.kubelet.storage.volumes import claim_folder, mounted_volumes, on_disk, volume_of, writers_of
from nodes.runtime.interface import RuntimeFailure, Volume


def _is_account_volume(declared: Object) -> bool:
    """Returns whether this is the volume that admission adds for the token of the pod's ServiceAccount."""
    return bool(declared["name"].startswith(TOKEN_VOLUME_PREFIX) and declared.get("projected"))


class MountingPod(Protocol):
    """What its parts use of a `PodWorker`. `PodVolumes` sets the fact `mounted`."""

    uid: str
    pod: Object
    facts: PodFacts
    log: DecisionLog

    def schedule_sync(self) -> None: ...


class PodVolumes:
    """`mounted`: by their names in the pod. `first_attempt`: it is not known yet whether the pod has to wait."""

    def __init__(self, context: KubeletContext, worker: MountingPod) -> None:
        self._context = context
        self._worker = worker
        self.mounted: dict[str, Volume] = {}
        self.first_attempt = False
        self.problem = ""
        """Why the first of its volumes is not mounted yet."""
        self._persistent: dict[str, Object] = {}
        self._tokens: dict[TokenRequest, Token] = {}
        self._reported: dict[str, float] = {}
        self._tasks: list[asyncio.Task[None]] = []
        self._outdated: asyncio.Event | None = None

    def start(self) -> None:
        worker = self._worker
        declared = (worker.pod.get("spec") or {}).get("volumes")
        if declared and self._context.config.packed:
            self.mounted = {each["name"]: Volume(each["name"]) for each in declared if _is_account_volume(each)}
        if not declared or len(self.mounted) == len(declared):
            return
        worker.facts = replace(worker.facts, mounted=False)
        self.first_attempt = True
        to_mount = [each for each in mounted_volumes(worker.pod) if each["name"] not in self.mounted]
        self._context.cache.register(worker.pod, references({"spec": {"volumes": to_mount}}), keeps_reading=True)
        if worker.facts.containers and any(claims_of(worker.pod)):
            self._context.disks.adopt(worker.uid)
        self._tasks.append(self._context.spawn(self._keep_mounted()))

    def observe(self, before: Object, pod: Object) -> None:
        """Refreshes the files at once if the pod's labels or annotations have changed, as Kubernetes' kubelet does.

        Tekton relies on that: it starts a step by an annotation that the step reads from a downwardAPI volume."""
        if self._outdated and any(read(before) != read(pod) for read in (meta.labels_of, meta.annotations_of)):
            self._outdated.set()

    def unmount(self) -> None:
        """Call it when no container runs, and none will."""
        if not self._tasks:
            return
        while self._tasks:
            self._tasks.pop().cancel()
        self.first_attempt = False
        self._context.disks.release(self._worker.uid)
        if self._worker.facts.evicted or any(each.in_memory for each in self.mounted.values()):
            self._context.spawn(self._free_space())

    async def _keep_mounted(self) -> None:
        context, worker, failures = self._context, self._worker, 0
        timing, clock = context.config.timing, context.host.clock
        began = clock.monotonic()
        patience = began + timing.volume_wait
        outdated = self._outdated = asyncio.Event()
        while True:
            outdated.clear()
            problems, unattached = await self._set_up_all()
            self._note_problem(problems, unattached)
            if unattached and clock.monotonic() >= patience:
                patience = clock.monotonic() + timing.volume_wait
                problems.append(
                    f"Unable to attach or mount volumes: unmounted volumes=[{' '.join(self._unmounted())}], "
                    f"unattached volumes=[{' '.join(unattached)}], failed to process volumes=[]: "
                    "timed out waiting for the condition"
                )
            self._report(problems)
            complete = not self._unmounted()
            if complete and timing.volume_poll and not worker.facts.mounted:
                await sleep_until_tick(clock, began, timing.volume_poll)
            if self.first_attempt or (complete and not worker.facts.mounted):
                self.first_attempt = False
                worker.facts = replace(worker.facts, mounted=complete)
                worker.schedule_sync()
            if complete:
                await self._finish_resizes()
                refresh = None if context.host.routine.may_be_skipped else timing.volume_refresh
                with suppress(TimeoutError):
                    async with asyncio.timeout(refresh):
                        await outdated.wait()
            elif problems or not unattached:
                failures += 1
                await asyncio.sleep(context.rules.settle.delay(failures))
            else:
                await context.disks.wait_reported(worker.uid)
                await context.disks.wait_attached([self._persistent[name] for name in unattached], timing.volume_wait)

    def _note_problem(self, problems: list[str], unattached: list[str]) -> None:
        worker = self._worker
        self.problem = next(iter(problems or [f"{name} is not attached to the node" for name in unattached]), "")
        if self.problem and not worker.facts.mounted:
            worker.log.note_wait(worker.log.decide.volume_wait(self.problem))

    def _unmounted(self) -> list[str]:
        return [v["name"] for v in mounted_volumes(self._worker.pod) if v["name"] not in self.mounted]

    async def _set_up_all(self) -> tuple[list[str], list[str]]:
        """Returns the messages of what failed, and the names of the volumes that wait for their attachment."""
        try:
            problems = await self._find_persistent_volumes()
        except StatusError as error:
            return [f"Unable to attach or mount volumes: {error.message}"], []
        unattached = []
        for declared in mounted_volumes(self._worker.pod):
            name = declared["name"]
            known, persistent = self.mounted.get(name), self._persistent.get(name)
            if name in problems or (known is not None and known.files is None):
                continue
            try:
                if persistent is None or await self._may_mount(persistent):
                    await self._set_up(declared, persistent)
                else:
                    unattached.append(name)
            except (MissingReference, NotCached, RuntimeFailure, StatusError) as error:
                shown = name if persistent is None else meta.name_of(persistent)
                if known is None or not isinstance(error, StatusError):
                    problems[name] = f'MountVolume.SetUp failed for volume "{shown}" : {error}'
        return list(problems.values()), unattached

    async def _may_mount(self, persistent: Object) -> bool:
        disks = self._context.disks
        return disks.is_reported(self._worker.uid) and await disks.may_mount(persistent)

    async def _find_persistent_volumes(self) -> dict[str, str]:
        """Returns the volumes whose claim has none, each with the reason."""
        context, pod, problems = self._context, self._worker.pod, {}
        started = bool(self._worker.facts.containers)
        for use in claims_of(pod):
            if use.volume in self._persistent or use.volume not in self._unmounted():
                continue
            try:
                self._persistent[use.volume] = await context.volume_sources.persistent_volume(pod, use, started=started)
            except MissingReference as missing:
                if not context.volume_store.has_claim_folder(claim_folder(pod, use.claim)):
                    problems[use.volume] = f"Unable to attach or mount volumes: {missing}"
        context.disks.hold(self._worker.uid, list(self._persistent.values()))
        return problems

    async def _set_up(self, declared: Object, persistent: Object | None) -> None:
        context, pod, name = self._context, self._worker.pod, declared["name"]
        only = {"spec": {"volumes": [declared]}}
        for request in token_requests(only):
            self._tokens[request] = await context.volume_sources.token(pod, request, self._tokens.get(request))
        found = await context.cache.objects(pod, references(only))
        tokens = {request: token.text for request, token in self._tokens.items()}
        volume = volume_of(pod, declared, replace(context.environment_sources("", found, []), tokens=tokens))
        if persistent is not None:
            volume = on_disk(volume, persistent, context.node)
        context.volume_store.set_up(self._worker.uid, volume)
        self.mounted[name] = volume
        if persistent is not None:
            mount = {"uid": self._worker.uid, "pod": meta.key_of(pod), "writers": writers_of(pod, declared)}
            disk = {"volume": meta.name_of(persistent), "disk": attachable_name(persistent)}
            context.host.note("mounted", {**mount, **disk, "once": single_node(persistent)})

    def _report(self, problems: list[str]) -> None:
        """An Event for each problem that is new, or was last reported long ago."""
        now, again = self._context.host.clock.monotonic(), self._context.config.timing.volume_wait
        self._reported = {text: at for text, at in self._reported.items() if text in problems and now - at < again}
        for text in problems:
            if text not in self._reported:
                self._reported[text] = now
                self._context.emit(self._worker.pod, "Warning", "FailedMount", text)

    async def _finish_resizes(self) -> None:
        context = self._context
        provisioned = {key: v for key, v in self._persistent.items() if PROVISIONED_BY in meta.annotations_of(v)}
        for key, volume in provisioned.items():
            with suppress(StatusError, RuntimeFailure):  # again with the next refresh
                if await context.volume_sources.finish_resize(volume, partial(self._grow, key)):
                    name, node = meta.name_of(volume), context.config.node
                    text = f'MountVolume.NodeExpandVolume succeeded for volume "{name}" {node}'
                    context.emit(self._worker.pod, "Normal", "FileSystemResizeSuccessful", text)

    async def _grow(self, name: str, capacity: int) -> None:
        self.mounted[name] = replace(self.mounted[name], capacity=capacity)
        await self._context.runtime.resize_volume(self._worker.uid, self.mounted[name])

    async def _free_space(self) -> None:
        for declared in mounted_volumes(self._worker.pod):
            source = declared.get("emptyDir")
            if source is not None and (self._worker.facts.evicted or source.get("medium") == "Memory"):
                with suppress(RuntimeFailure):  # what is left goes with the pod
                    await self._context.volume_store.erase(self._worker.uid, Volume(declared["name"]))
