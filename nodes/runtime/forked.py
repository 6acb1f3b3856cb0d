"""What the runtimes `container` and `process` share: their containers are children of the cluster's fork server.

Containers survive their kubelet, and `open` finds them again. A container above its memory limit is OOMKilled. Its
CPU is limited only in a delegated cgroup.
"""

import asyncio
import os
import signal as signals
import time
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import aclosing, suppress
from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Any, Literal
from weakref import WeakValueDictionary

from cluster.config.cluster_names import cluster_of, in_world, split
from cluster.faults.container_rules import KEPT_DOWN
from cluster.proc.layout import NETWORK_SOCKET
from cluster.proc.volumes.memory import empty, files_of
from cluster.supervisor.containers.command import Command, CommandError
from cluster.supervisor.containers.protocol import (
    ExecRequest,
    FlushRequest,
    LimitRequest,
    LocalhostRequest,
    ResizeRequest,
    SignalRequest,
    StartRequest,
)
from nodes.images.catalogue import PATH
from nodes.images.entry_point import is_absent, short_name
from nodes.images.registry import StoredImage
from nodes.runtime import accounting
from nodes.runtime.absent_image import why_not_found
from nodes.runtime.attachment import Attachment
from nodes.runtime.container_files import ContainerFiles
from nodes.runtime.container_table import ContainerTable
from nodes.runtime.dns_hint import DnsHint
from nodes.runtime.exits import keep_start
from nodes.runtime.image_pull import ImageSource, NodeImages
from nodes.runtime.images import BUILTINS, ImageProgram, image_id
from nodes.runtime.interface import (
    EXEC_LIMIT,
    Container,
    ContainerKey,
    ContainerSpec,
    EvictionStats,
    ExecResult,
    Image,
    LogQuery,
    NodeUsage,
    OnExit,
    ProbeResult,
    RuntimeFailure,
    Volume,
)
from nodes.runtime.kept import Kept
from nodes.runtime.logfile import read_log
from nodes.runtime.machine_files import MachineFiles, machine_files
from nodes.runtime.network_probes import SocketPipe, probe
from nodes.runtime.runtime_client import RuntimeClient
from nodes.runtime.session import ProcessSession
from nodes.runtime.tools import install_tools
from nodes.runtime.volume_folders import size_of

RESOLVER = {"LOCALDOMAIN": "CAPSTAN_DNS_SEARCH", "RES_OPTIONS": "CAPSTAN_DNS_OPTIONS"}
"""glibc's variables that take the place of resolv.conf."""
LISTENS_WITHIN = 1.0
GONE_WITHIN = 5.0
"""Seconds for a killed container to be reaped."""
_BETWEEN_WALKS = 5.0
"""Seconds between two walks through all files of the containers. Real programs write no faster in a fast profile."""


@dataclass(frozen=True, slots=True)
class Plan:
    """A container that is ready to start: what runs in it, the request for it, and what is written down about it."""

    program: ImageProgram
    request: StartRequest
    kept: Kept


class ForkedRuntime(ABC):
    """Implements `nodes.runtime.interface.Runtime`, but for the four methods in which the runtimes differ.

    In a federation `machine` is the world's name, such as `east.worker-0`, because one fork server runs the containers
    of all members."""

    def __init__(
        self, machine: str, socket: str, root: str, source: ImageSource | None = None, node_ip: str = ""
    ) -> None:
        self._socket = socket
        self._node_ip = node_ip
        self._machine = machine
        self._client = RuntimeClient(socket, machine, lambda event: self._table.on_event(event))
        self._written: dict[ContainerKey, int] = {}
        self._next_walk = 0.0
        self._files = ContainerFiles(root)
        self._table: ContainerTable = ContainerTable(self._client, self._files, self._exit_message)
        self._images: dict[str, int] = {}
        self._source = source or ImageSource()
        self._built = NodeImages(self._source, Path(root) / ".images")
        self._tools = Path(root) / ".bin"
        self._path = f"{self._tools}:{PATH}"
        self._starts: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()

    # ── what each runtime does in its own way ────────────────────────────────────────────────────────────────

    @abstractmethod
    async def _plan(self, spec: ContainerSpec, built: StoredImage | None) -> Plan:
        """Makes a container's files, and describes its start. `built` is its image, if the node has files of that."""

    @abstractmethod
    async def _terminal(self, key: ContainerKey) -> tuple[int, int]:
        """Opens a terminal for a command in a container. Returns our end, and the command's."""

    @abstractmethod
    def _working_dir(self, key: ContainerKey, kept: Kept) -> Path:
        """Returns the folder in which the fork server starts the commands in a container."""

    @abstractmethod
    def _exit_message(self, container: Container) -> str:
        """Returns the message in the status of a container that has ended."""

    def _words(self, key: ContainerKey, words: Iterable[str]) -> tuple[str, ...]:
        """Returns the words of a command as its container gets them."""
        return tuple(words)

    # ── images, and a container's start ──────────────────────────────────────────────────────────────────────

    async def open(self, on_exit: OnExit) -> list[Container]:
        self._table.on_exit = None
        with suppress(OSError):  # on a full disk the kubelet still has to start
            install_tools(self._tools)
        for container in await self._table.adopt():
            self._images[container.image] = 0
        self._table.on_exit = on_exit
        known = {container.key.pod for container in self._table.all()}
        for pod in self._files.pods():
            if pod not in known:  # its processes ended with the machine: only files are left
                await asyncio.to_thread(self._files.remove_containers, pod)
        return self._table.all()

    def epoch(self) -> str:
        """Identifies this run of the fork server. No container outlasts one, so `down` and `up` are a reboot."""
        return str(os.stat(self._socket).st_mtime_ns)

    def pods_with_files(self) -> list[str]:
        return self._files.pods()

    async def pull(self, image: str, policy: str = "IfNotPresent", secrets: tuple[bytes, ...] = ()) -> Image:
        if not short_name(image):
            raise RuntimeFailure("InvalidImageName", f"couldn't parse image name {image!r}")
        is_downloaded = await self._built.download(image, policy, secrets)
        built = self._built.find(image)
        stands_in = built is None and is_absent(image)  # it may have been built since
        present = policy != "Always" and (built is not None or image in self._images)
        present = present and not self._built.is_outdated(image)
        if not present or stands_in:
            built = await asyncio.to_thread(self._built.pull, image, policy)
        self._images[image] = built.config.size if built else 0
        if built is None:
            return Image(image_id(image), is_stand_in=True)
        return Image(built.id, built.config.size, present=not is_downloaded)

    def images(self) -> list[tuple[str, int]]:
        return sorted(self._images.items())

    async def start(self, spec: ContainerSpec) -> Container:
        # One container of a pod at a time, since a later one joins namespaces of the first.
        async with self._starts.setdefault(spec.key.pod, asyncio.Lock()):
            return self._table.get(spec.key) or await self._start(spec)

    async def _start(self, spec: ContainerSpec) -> Container:
        built = self._built.find(spec.image)
        plan = await self._plan(spec, built)
        chosen = plan.program
        warning = chosen.warning if built else self._built.warning(spec.image, chosen.warning)
        self._files.keep(spec.key, plan.kept)
        request = replace(
            plan.request, cpu=spec.limits.get("cpu", 0), node_memory=spec.node_memory, oom_score_adj=spec.oom_score_adj
        )
        try:
            answer = await self._client.send(request)
        except RuntimeFailure as failure:
            if failure.reason == "EEXIST":
                return await self._table.adopt_one(spec.key)
            if failure.reason in ("Unreachable", KEPT_DOWN):
                self._files.remove(spec.key)
                raise
            is_missing = _is_missing(failure, chosen.argv) and built is None
            why = f": {self._built.warning(spec.image, why_not_found(spec.image))}" if is_missing else ""
            text = _start_error(failure, chosen.argv) + why
            if spec.once and failure.reason != "ESRCH":  # that is the machine's doing, and not the program's
                return self._could_not_start(spec, plan.kept.id, text)
            self._files.remove(spec.key)
            raise RuntimeFailure("RunContainerError", text) from failure
        container = self._table.add_started(
            Container(spec.key, "running", answer["started"], spec.image, plan.kept.id, spec.ip, message=warning)
        )
        if spec.once:
            keep_start(self._files, container)
        if chosen.builtin in BUILTINS.values():
            await self._first_line(spec.key)
        return container

    def _could_not_start(self, spec: ContainerSpec, id: str, text: str) -> Container:
        now = time.time()
        ended = Container(spec.key, "exited", now, spec.image, id, spec.ip, now, 128, 0, "StartError", text)
        self._table.add_ended(ended)
        return ended

    async def _first_line(self, key: ContainerKey) -> None:
        """A built-in server prints it when it listens. A probe that came earlier would cost the pod a whole period."""
        chunks = read_log(self._files.log(key), LogQuery(follow=True), lambda: True, poll=0.003)
        with suppress(TimeoutError, RuntimeFailure):
            async with asyncio.timeout(LISTENS_WITHIN), aclosing(chunks):
                await anext(chunks, b"")

    @cached_property
    def _machine_files(self) -> MachineFiles:
        return machine_files(self._files.root.parents[1], self._source.registry)

    def _pod_in_world(self, spec: ContainerSpec) -> str:
        return in_world(cluster_of(self._machine), f"{spec.namespace}/{spec.pod_name}")

    def _own_variables(self, spec: ContainerSpec) -> dict[str, str]:
        _, node = split(self._machine)
        return {
            "PATH": self._path,
            "CAPSTAN_NODE": node,
            "CAPSTAN_IMAGE": spec.image,
            "LANG": "C.UTF-8",
            "HOME": str(self._files.home(spec.key)),
            "HOSTNAME": spec.pod_name,
            "POD_IP": spec.ip,
            "POD_NAME": spec.pod_name,
            "POD_NAMESPACE": spec.namespace,
            "CAPSTAN_MACHINE": node,
            "CAPSTAN_POD": f"{spec.namespace}/{spec.pod_name}",
        }

    # ── containers that run ──────────────────────────────────────────────────────────────────────────────────

    async def update(self, key: ContainerKey, limits: Mapping[str, int]) -> None:
        if await self._table.pid_of(key):
            with suppress(RuntimeFailure):  # it has just ended
                await self._client.send(
                    LimitRequest(key.id, self._files.kept(key).memory(limits), limits.get("cpu", 0))
                )

    async def resize_volume(self, pod: str, volume: Volume) -> None:
        await self._client.send(ResizeRequest(self._files.folder_of(pod, volume), volume.capacity))

    async def signal(self, key: ContainerKey, name: Literal["TERM", "KILL"]) -> None:
        if not self._table.runs(key):
            return
        number = signals.SIGKILL if name == "KILL" else self._files.kept(key).stop or signals.SIGTERM
        try:
            await self._client.send(SignalRequest(key.id, int(number)))
        except RuntimeFailure as failure:
            if failure.reason != "ESRCH":  # it has just ended, and its event will follow
                raise

    async def dial(self, pod: str, ip: str, port: int) -> SocketPipe:
        address = (await self._client.send(LocalhostRequest(ip, port)))["address"]
        return await SocketPipe.dial(ip, port, at=(address[0], address[1]))

    async def logs(self, key: ContainerKey, query: LogQuery) -> AsyncIterator[bytes]:
        with suppress(RuntimeFailure):  # the file can be read without the fork server
            await self._client.send(FlushRequest(key.id))
        async for chunk in read_log(self._files.log(key), query, lambda: self._table.runs(key)):
            yield chunk

    async def usage(self) -> NodeUsage:
        listed = await self._table.listed(processes=True)
        keys = {entry.pid: key for key, entry in listed}
        members = {pid: entry.pid for _, entry in listed for pid in entry.processes}
        used = await asyncio.to_thread(accounting.used_by, keys, members)
        stress = {key: use.stress_memory for key, use in (await self._table.uses()).items()}
        found = {key: replace(used[pid], memory=used[pid].memory + stress.get(key, 0)) for pid, key in keys.items()}
        return NodeUsage(found, accounting.own())

    async def eviction_stats(self) -> EvictionStats:
        uses = await self._table.uses()
        if time.monotonic() >= self._next_walk:
            self._written = await asyncio.to_thread(lambda: {key: size_of(self._files.of(key)) for key in uses})
            self._next_walk = time.monotonic() + _BETWEEN_WALKS
        memory = {key: use.taken + use.stress_memory for key, use in uses.items()}
        written = {key: self._written.get(key, 0) + use.stress_disk.get("", 0) for key, use in uses.items()}
        volumes: Counter[tuple[str, str]] = Counter()
        for key, use in uses.items():
            volumes.update({(key.pod, volume): size for volume, size in use.stress_disk.items() if volume})
        return EvictionStats(memory, written, volumes)

    async def wait_for_use(self) -> None:
        await self._table.wait_for_any()

    # ── commands in a container ──────────────────────────────────────────────────────────────────────────────

    async def session(self, key: ContainerKey, argv: tuple[str, ...], *, stdin: bool, tty: bool) -> ProcessSession:
        env = self._of_running(key).env
        ours = theirs = -1
        try:
            if tty:
                ours, theirs = await self._terminal(key)
                os.set_blocking(ours, False)
            session = ProcessSession(await self._command(key, argv, stdin=stdin, terminal=theirs), ours, DnsHint(env))
            ours = -1
        except OSError as error:
            raise RuntimeFailure("CannotStart", f"cannot open a terminal: {error.strerror or error}") from None
        finally:
            for fd in {ours, theirs} - {-1}:
                os.close(fd)
        return session

    async def _command(self, key: ContainerKey, argv: tuple[str, ...], *, stdin: bool, terminal: int = -1) -> Command:
        """Starts a command in a running container. Raises RuntimeFailure NotFound, NotRunning, Unreachable or
        CannotStart."""
        kept, tty = self._of_running(key), terminal >= 0
        env = dict(kept.env) or {"PATH": PATH}
        cwd = str(self._working_dir(key, kept))
        request = ExecRequest(key.id, list(self._words(key, argv)), {"TERM": "xterm", **env} if tty else env, cwd, tty)
        try:
            return await Command.start(self._socket, request, stdin=stdin, terminal=terminal)
        except CommandError as failure:
            if failure.reason == "Unreachable":
                raise RuntimeFailure(failure.reason, failure.message) from None
            if failure.reason == "ESRCH":
                raise RuntimeFailure("NotRunning", f"container {key.name} does not run") from None
            text = failure.message.removesuffix(f": {argv[0]}") if argv else failure.message
            raise RuntimeFailure("CannotStart", f'exec: "{argv[0] if argv else ""}": {text}') from None

    async def attach(self, key: ContainerKey) -> Attachment:
        kept = self._of_running(key)
        whole = kept.once and self._files.first_attached(key)
        hint = DnsHint(kept.env) if kept.tty else None  # other output may be data
        folder, log = self._files.of(key), self._files.log(key)
        attachment = Attachment(folder, log, lambda: self._table.runs(key), whole=whole, hint=hint)
        if kept.typed:
            await attachment.open()
        return attachment

    def _of_running(self, key: ContainerKey) -> Kept:
        """Returns what is kept of a running container. Raises RuntimeFailure NotFound or NotRunning."""
        if self._table.get(key) is None:
            raise RuntimeFailure("NotFound", f"there is no container {key.id}")
        if not self._table.runs(key):
            raise RuntimeFailure("NotRunning", f"container {key.name} does not run")
        return self._files.kept(key)

    async def execute(self, key: ContainerKey, argv: tuple[str, ...], timeout: float) -> ExecResult:
        try:
            process = await self._command(key, argv, stdin=False)
        except RuntimeFailure as failure:
            if failure.reason != "CannotStart":
                raise
            return ExecResult(b"", f"{failure.message}\n".encode(), 127)
        assert process.stdout is not None  # both are pipes
        assert process.stderr is not None
        try:
            async with asyncio.timeout(timeout):
                out, err = await asyncio.gather(_read_limited(process.stdout), _read_limited(process.stderr))
                code = await process.wait()
        except TimeoutError:
            raise RuntimeFailure("DeadlineExceeded", f"{argv[0]} did not end within {timeout:g} s") from None
        finally:
            await process.end()
        return ExecResult(out, err, code)

    async def probe(self, key: ContainerKey, action: Mapping[str, Any], timeout: float) -> ProbeResult:
        if "exec" not in action:
            return await probe(action, timeout, self._node_ip, Path(self._socket).with_name(NETWORK_SOCKET))
        try:
            done = await self.execute(key, tuple(action["exec"].get("command") or ()), timeout)
        except RuntimeFailure as failure:
            return ProbeResult(False, failure.message)
        output = (done.stdout + done.stderr)[:1024].decode(errors="replace")
        return ProbeResult(done.exit_code == 0, output, exit_code=done.exit_code)

    # ── the end ──────────────────────────────────────────────────────────────────────────────────────────────

    async def remove(self, key: ContainerKey) -> None:
        if self._table.get(key) is not None:
            await self._table.forget(key)
        await asyncio.to_thread(self._files.remove, key)

    def containers_of(self, pod: str) -> list[Container]:
        return [each for each in self._table.all() if each.key.pod == pod]

    async def wait_ended(self, key: ContainerKey) -> Container:
        await self._table.wait_ended(key)
        ended = self._table.get(key)
        if ended is None:
            raise RuntimeFailure("NotFound", f"there is no container {key.id}")
        return ended

    async def kill(self, key: ContainerKey) -> None:
        """Returns when the container has ended."""
        await self.signal(key, "KILL")
        try:
            async with asyncio.timeout(GONE_WITHIN):
                await self._table.wait_ended(key)
        except TimeoutError:
            raise RuntimeFailure("Timeout", f"{key.id} has not ended {GONE_WITHIN:g} s after SIGKILL") from None

    def empty_memory(self, pod: str, volumes: Iterable[Volume]) -> None:
        """Empties the pod's /dev/shm and these volumes, as a loss of power would."""
        for folder in (str(self._files.shared_memory(pod)), *(self._files.folder_of(pod, each) for each in volumes)):
            empty(files_of(folder))

    async def remove_pod(self, pod: str) -> None:
        for key in sorted(each.key for each in self.containers_of(pod)):
            await self.kill(key)
            await self._table.forget(key)
        await asyncio.to_thread(self._files.remove_pod, pod)

    async def close(self) -> None:
        await self._client.close()


def console_words(spec: ContainerSpec) -> tuple[str, str]:
    """Returns the shim's arguments ONCE and TTY."""
    return "1" if spec.stdin_once or not spec.stdin else "0", "1" if spec.tty else "0"


def _is_missing(failure: RuntimeFailure, argv: tuple[str, ...]) -> bool:
    return failure.reason == "ENOENT" and failure.message.endswith(f": {argv[0]}")


def _start_error(failure: RuntimeFailure, argv: tuple[str, ...]) -> str:
    if _is_missing(failure, argv) and "/" in argv[0]:
        return f'exec: "{argv[0]}": no such file or directory (or the interpreter or loader that it names is missing)'
    if _is_missing(failure, argv):
        return f'exec: "{argv[0]}": executable file not found in $PATH'
    why, _, step = failure.message.partition(": cannot ")
    return f"cannot {step}: {why}" if step else f'exec: "{argv[0]}": {failure.message}'


async def _read_limited(stream: asyncio.StreamReader) -> bytes:
    """Reads everything, so that the command is not blocked, and keeps the first EXEC_LIMIT bytes."""
    kept = bytearray()
    while chunk := await stream.read(65536):
        kept += chunk[: EXEC_LIMIT - len(kept)]
    return bytes(kept)
