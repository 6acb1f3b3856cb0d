"""Starts a container, from its image to running, and stops it: preStop hook, SIGTERM, and SIGKILL when its grace is
over."""

import asyncio
import base64
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Literal, Protocol

from cluster.api import meta, quantity
from cluster.api.placeholders import GUESS_ID, IMITATION, NOT_PULLED, PLACEHOLDER_ID
from cluster.api.pod_limits import limits_of
from cluster.api.variables import expand
from nodes.container_model.manifest import Manifest, manifest_of
from nodes.container_model.variables import VARIABLES
from nodes.kubelet import env_file
from nodes.kubelet.api_cache import NotCached
from nodes.kubelet.context import KubeletContext
from nodes.kubelet.environment import MissingReference, Source, env_files, environment, references
from nodes.kubelet.eviction.qos import oom_score_adj
from nodes.kubelet.isolation import isolation_of
from nodes.kubelet.observed_state import ContainerFacts, Object, PodFacts, key_of
from nodes.kubelet.pod_dns import hostname_environment, resolver_environment
from nodes.kubelet.podstate import LEAST_GRACE
from nodes.kubelet.probes import with_address
from nodes.kubelet.storage.volumes import image_sources, mounts_of, with_read_only_claims
from nodes.runtime.absent_image import imitation_warning
from nodes.runtime.interface import IDLE_IMAGE, Container, ContainerKey, ContainerSpec, RuntimeFailure, Volume

CONFIG_ERROR = "CreateContainerConfigError"


class StartNeedsApi(RuntimeFailure):
    """A container's variables come from an object of which the kubelet has no copy. `uncached` names that."""

    def __init__(self, error: NotCached) -> None:
        super().__init__(CONFIG_ERROR, str(error))
        self.uncached = f"{error.kind} {error.name}" if error.name else "the Services"


def register_references(context: KubeletContext, pod: Object) -> None:
    """Begins to watch what the pod's containers need at their starts, apart from volumes."""
    for container in (*(pod["spec"].get("initContainers") or ()), *pod["spec"]["containers"]):
        context.cache.register(pod, references(pod, container), keeps_reading=False)
    context.cache.register(pod, _pull_secret_sources(context, pod), keeps_reading=True)


async def start_container(
    context: KubeletContext,
    pod: Object,
    container: Object,
    attempt: int,
    ip: str,
    volumes: Mapping[str, Volume],
) -> Container:
    """Pull the image, resolve references, create and start, with Events. RuntimeFailure has the reason why the
    container waits. `volumes`: those of the pod that are mounted."""
    is_idle = container.get("image") == IDLE_IMAGE
    if not is_idle:
        await _pull(context, pod, container.get("image", ""), container.get("imagePullPolicy"))
    for source in image_sources(pod, container):
        await _pull(context, pod, source.get("reference", ""), source.get("pullPolicy"))
    try:
        spec = await container_spec(context, pod, container, attempt, ip, volumes)
    except MissingReference as missing:
        context.emit(pod, "Warning", "Failed", f"Error: {missing}")
        raise RuntimeFailure(CONFIG_ERROR, str(missing)) from missing
    except NotCached as error:
        context.emit(pod, "Warning", "Failed", f"Error: {error}")
        raise StartNeedsApi(error) from error
    name = container["name"]
    try:
        started = await context.runtime.start(spec)
    except RuntimeFailure as failure:
        context.emit(pod, "Warning", "Failed", f"Error: {failure.message}")
        raise
    if started.state == "running":
        noted = {"id": started.key.id, "state": "running", "pod": meta.key_of(pod), "ip": ip}
        context.host.note("container", {**noted, "idle": True} if is_idle else noted)
    context.emit(pod, "Normal", "Created", f"Created container: {name}")
    if started.reason == "StartError":
        context.emit(pod, "Warning", "Failed", f"Error: {started.message}")
        return started
    context.emit(pod, "Normal", "Started", f"Started container {name}")
    if imitation := imitation_warning(started.image, started.image_id):
        context.emit(pod, "Warning", IMITATION, imitation)
    if started.image_id.startswith(GUESS_ID) and started.message:
        context.emit(pod, "Warning", "SimulatorGuess", started.message)
    elif started.state == "running" and started.message:
        reason = "PlaceholderImage" if started.image_id.startswith(PLACEHOLDER_ID) else "ImageAbsent"
        context.emit(pod, "Warning", reason, started.message)
    return started


async def _pull(context: KubeletContext, pod: Object, image: str, policy: str | None) -> None:
    try:
        policy, secrets = policy or "IfNotPresent", await _pull_secrets(context, pod)
        # A runtime of the user's may be older than the third argument.
        pull = context.runtime.pull
        pulled = await (pull(image, policy, secrets) if secrets else pull(image, policy))
    except RuntimeFailure as failure:
        if failure.reason == "ErrImageNeverPull":
            context.emit(pod, "Warning", failure.reason, failure.message)
        else:
            context.emit(pod, "Warning", "Failed", f'Failed to pull image "{image}": {failure.message}')
        context.emit(pod, "Warning", "Failed", f"Error: {failure.reason}")
        if failure.reason == "ErrImagePull":
            context.emit(pod, "Normal", "BackOff", f'Back-off pulling image "{image}"')
        raise
    if pulled.is_stand_in:
        context.emit(pod, "Normal", NOT_PULLED, f'Image "{image}" is not downloaded, and Capstan stands in for it')
    elif pulled.present:
        context.emit(pod, "Normal", "Pulled", f'Container image "{image}" already present on machine')
    else:
        context.emit(pod, "Normal", "Pulled", f'Successfully pulled image "{image}". Image size: {pulled.size} bytes.')


def _pull_secret_sources(context: KubeletContext, pod: Object) -> list[Source]:
    """Returns the pod's imagePullSecrets, if this kubelet downloads images."""
    if not context.config.images.pull:
        return []
    return [("Secret", each["name"]) for each in pod["spec"].get("imagePullSecrets") or () if each.get("name")]


async def _pull_secrets(context: KubeletContext, pod: Object) -> tuple[bytes, ...]:
    """Reads the pod's imagePullSecrets. One that is missing, or is not in the cache, only warns."""
    wanted = _pull_secret_sources(context, pod)
    found: dict[tuple[str, str], Object] = {}
    for source in wanted:
        with suppress(NotCached):
            found |= await context.cache.objects(pod, [source])
    keys = {"kubernetes.io/dockerconfigjson": ".dockerconfigjson", "kubernetes.io/dockercfg": ".dockercfg"}
    usable = {
        name: data
        for (_, name), secret in found.items()
        if (data := (secret.get("data") or {}).get(keys.get(secret.get("type", ""))))
    }
    if missing := ", ".join(name for _, name in wanted if name not in usable):
        text = f"Cannot read the pull secrets {missing}; each must exist with the type kubernetes.io/dockerconfigjson"
        context.emit(pod, "Warning", "FailedToRetrieveImagePullSecret", text)
    return tuple(map(base64.b64decode, usable.values()))


async def container_spec(
    context: KubeletContext, pod: Object, container: Object, attempt: int, ip: str, volumes: Mapping[str, Volume]
) -> ContainerSpec:
    namespace = meta.namespace_of(pod)
    services = await context.cache.services(namespace)
    sources = await context.cache.objects(pod, references(pod, container))
    files = {
        (volume, path): context.volume_store.read(meta.uid_of(pod), Volume(volume), path, env_file.MAX_BYTES + 1)
        for volume, path in env_files(container)
    }
    env = environment(pod, container, replace(context.environment_sources(ip, sources, services), files=files))
    _check_stated_use(context, env)
    mounts = with_read_only_claims(pod, mounts_of(container, env))
    names = dict.fromkeys(mount.volume for mount in mounts)
    for name in names:
        if name not in volumes:
            raise MissingReference(f'cannot find volume "{name}" to mount into container "{container["name"]}"')
    resources = container.get("resources") or {}
    return ContainerSpec(
        key_of(pod, container["name"], attempt),
        namespace,
        meta.name_of(pod),
        container.get("image", ""),
        tuple(expand(word, env) for word in container.get("command") or ()),
        tuple(expand(word, env) for word in container.get("args") or ()),
        {**_name_variables(context, pod), **env},
        container.get("workingDir") or "",
        ip,
        limits_of(pod["spec"], resources),
        tuple(volumes[name] for name in names),
        mounts,
        bool(container.get("stdin")),
        bool(container.get("stdinOnce")),
        bool(container.get("tty")),
        _exec_commands(container, env),
        isolation_of(pod, container, context.config.node, context.config.cluster_dns),
        (container.get("restartPolicy") or pod["spec"].get("restartPolicy")) == "Never",
        _to_simulate(pod, container, env) if context.config.runtime == "simulated" else None,
        oom_score_adj=oom_score_adj(pod, container, quantity.bytes_of(context.config.capacity.get("memory", 0))),
        node_memory=context.settings.room["memory"],
        cpu_request=quantity.resources(resources.get("requests")).get("cpu", 0),
    )


def _check_stated_use(context: KubeletContext, env: Mapping[str, str]) -> None:
    if context.config.runtime != "simulated" and (stated := env.keys() & VARIABLES):
        raise MissingReference(f"{min(stated)} has no effect on a real container; leave it out, or use the simulator")


def _name_variables(context: KubeletContext, pod: Object) -> dict[str, str]:
    # The runtime `container` sets HOSTNAME itself, and lets the image override it.
    hostname = {} if context.config.runtime == "container" else hostname_environment(pod)
    return {**resolver_environment(pod, context.config.cluster_dns), **hostname}


def _to_simulate(pod: Object, container: Object, env: Mapping[str, str]) -> Manifest:
    of_job = any(owner.get("kind") == "Job" for owner in pod["metadata"].get("ownerReferences") or ())
    hostname = {"HOSTNAME": meta.name_of(pod), **hostname_environment(pod)}
    return manifest_of(pod["spec"], container, of_job, {**hostname, **env})


def _exec_commands(container: Object, env: Mapping[str, str]) -> dict[str, tuple[str, ...]]:
    handlers = {name: container.get(name) for name in ("startupProbe", "readinessProbe", "livenessProbe")}
    handlers |= {f"{name} hook": (container.get("lifecycle") or {}).get(name) for name in ("postStart", "preStop")}
    return {
        name: tuple(expand(word, env) for word in handler["exec"].get("command") or ())
        for name, handler in handlers.items()
        if handler and handler.get("exec")
    }


async def run_hook(
    context: KubeletContext, key: ContainerKey, container: Object, hook: Object, limit: tuple[str, float]
) -> str:
    """Run a lifecycle hook (exec, httpGet, tcpSocket, sleep) of a running container. Returns "" or why it failed.
    `limit`: the pod's address, and how many seconds the hook may take."""
    ip, timeout = limit
    if hook.get("sleep"):
        await asyncio.sleep(min(float(hook["sleep"].get("seconds") or 0), timeout))
        return ""
    action = {word: hook[word] for word in ("exec", "httpGet", "tcpSocket") if hook.get(word) is not None}
    if not action:
        return ""
    try:
        result = await context.runtime.probe(key, with_address(action, container, ip), timeout)
    except ValueError as error:
        return str(error)
    return "" if result.ok else result.message or "it failed"


KILL_RETRY = 1.0
"""Seconds after which a container that has not ended is killed again."""


class StoppedPod(Protocol):
    """What `ContainerStopper` uses of a `PodWorker`."""

    pod: Object
    facts: PodFacts

    def container(self, name: str) -> Object | None: ...


class ContainerStopper:
    """One stop at a time for each container. Call `notify` when the container has ended or its grace has become
    shorter."""

    def __init__(self, context: KubeletContext, worker: StoppedPod) -> None:
        self._context = context
        self._worker = worker
        self._events: dict[str, asyncio.Event] = {}
        self._delays: dict[str, float] = {}
        """How long each stop has waited for the runtime. The grace period begins only afterwards."""

    def stop(self, name: str, attempt: int) -> bool:
        """Begin to stop it. False if it is being stopped already; then its grace is checked again."""
        if name in self._events:
            self.notify(name)
            return False
        self._events[name] = asyncio.Event()
        self._context.spawn(self._stop(name, attempt))
        return True

    def notify(self, name: str) -> None:
        event = self._events.get(name)
        if event is not None:
            event.set()

    async def _stop(self, name: str, attempt: int) -> None:
        key = key_of(self._worker.pod, name, attempt)
        clock, health = self._context.host.clock, self._context.runtime_health
        try:
            if health.fault is not None:
                since = clock.monotonic()
                await health.wait_usable(self._warn_of_runtime)
                self._delays[name] = clock.monotonic() - since
            hooked = await self._pre_stop(name, key)
            earliest = clock.monotonic() + (LEAST_GRACE if hooked else 0.0)
            await self._signal(key, "TERM")
            while self._lives(name, attempt):
                left = max(self._left(name), earliest - clock.monotonic())
                if left <= 0:
                    await self._signal(key, "KILL")
                await self._wait(name, attempt, left if left > 0 else KILL_RETRY)
        finally:
            del self._events[name]
            self._delays.pop(name, None)

    def _warn_of_runtime(self, error: str) -> None:
        self._context.emit(self._worker.pod, "Warning", "FailedKillPod", f"error killing pod: {error}")

    async def _pre_stop(self, name: str, key: ContainerKey) -> bool:
        """Run the hook, and return whether it ran. It takes its time from the grace, and ends when that is over."""
        container = self._worker.container(name) or {}
        hook = (container.get("lifecycle") or {}).get("preStop")
        if not hook or self._left(name) <= 0:
            return False
        limit = (self._worker.facts.ip, self._left(name))
        work = asyncio.ensure_future(run_hook(self._context, key, container, hook, limit))
        work.add_done_callback(lambda _: self.notify(name))
        while not work.done() and self._lives(name, key.attempt) and self._left(name) > 0:
            await self._wait(name, key.attempt, self._left(name))
        if not work.done():
            work.cancel()
        elif work.result():
            self._context.emit(self._worker.pod, "Warning", "FailedPreStopHook", f"PreStopHook failed: {work.result()}")
        return True

    async def _wait(self, name: str, attempt: int, seconds: float) -> None:
        """Until `notify`, for so many seconds at most."""
        event = self._events[name]
        event.clear()
        if not self._lives(name, attempt):
            return
        try:
            async with asyncio.timeout(seconds):
                await event.wait()
        except TimeoutError:
            return

    def _of(self, name: str) -> ContainerFacts:
        return self._worker.facts.of(name)

    def _left(self, name: str) -> float:
        return self._of(name).stop_by + self._delays.get(name, 0.0) - self._context.host.clock.monotonic()

    def _lives(self, name: str, attempt: int) -> bool:
        facts = self._of(name)
        return facts.attempt == attempt and facts.phase == "running"

    async def _signal(self, key: ContainerKey, name: Literal["TERM", "KILL"]) -> None:
        await self._context.runtime_health.wait_usable()
        try:
            await self._context.runtime.signal(key, name)
        except RuntimeFailure as failure:
            self._context.host.note("signal-failed", {"container": key.id, "signal": name, "error": failure.message})
