"""A runtime whose containers are real processes, started by the cluster's fork server.

Containers survive their kubelet; `open` finds them again. A manifest's command runs with the rights of the user who
started the cluster. `container_files.py` explains volumes.

Limits: a container above its memory limit is OOMKilled, and one allocation far beyond it fails (RLIMIT_DATA); cpu is
not limited; no core dumps, 1024 open files. The environment has only PATH, HOME, HOSTNAME, LANG, POD_IP and what the
manifest sets.
"""

from __future__ import annotations

import asyncio
import os
import pty
import resource
import signal as signals
import time
from collections.abc import AsyncIterator, Mapping
from contextlib import aclosing, suppress
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, Literal
from weakref import WeakValueDictionary

from cluster._base.cluster_names import cluster_of, in_world, split
from cluster._containers.images.catalogue import PATH
from cluster._containers.images.entry_point import is_absent
from cluster._containers.images.registry import StoredImage
from cluster._kubernetes.api.placeholders import PLACEHOLDER_ID
from cluster._world.container_rules import KEPT_DOWN
from cluster._world.proc.layout import NETWORK_SOCKET
from cluster._world.proc.leftovers import discard_layer
from cluster._world.proc.network import seccomp
from cluster._world.proc.network.interceptor import Origin
from cluster._world.proc.supervisor.command import Command, CommandError
from cluster._world.proc.supervisor.strays import MARK
from nodes._kubelet.runtime import (
    EXEC_LIMIT,
    Container,
    ContainerKey,
    ContainerSpec,
    ExecResult,
    Image,
    LogQuery,
    NodeUsage,
    OnExit,
    ProbeResult,
    RuntimeFailure,
)
from nodes._runtime import accounting
from nodes._runtime.absent_image import why_not_found
from nodes._runtime.attachment import Attachment
from nodes._runtime.container_files import ContainerFiles, path_inside
from nodes._runtime.dns_hint import HINT, DnsHint
from nodes._runtime.exits import keep_exit, keep_start, kept_exits
from nodes._runtime.image_pull import ImageSource, NodeImages, unpack
from nodes._runtime.images import BUILTINS, PLACEHOLDER, ImageProgram, built_program, program
from nodes._runtime.logfile import read_log
from nodes._runtime.mount_guard import refuse_machine_paths
from nodes._runtime.network_probes import SocketPipe, probe
from nodes._runtime.runtime_client import Message, RuntimeClient
from nodes._runtime.session import ProcessSession
from nodes._runtime.stages import short_name
from nodes._runtime.tools import install_tools

HEADROOM = 256 * 1024 * 1024
"""Bytes beyond a container's memory limit, for the interpreter."""
SHIM = "nodes._runtime.programs.shim:main"
"""The first process of a container with input."""
RESOLVER = {"LOCALDOMAIN": "CAPSTAN_DNS_SEARCH", "RES_OPTIONS": "CAPSTAN_DNS_OPTIONS"}
"""glibc's variables that take the place of resolv.conf."""
LAST_WORDS = 1024
LISTENS_WITHIN = 1.0
GONE_WITHIN = 5.0
"""Seconds for a killed container to be reaped."""


class ProcessRuntime:
    """Implements `nodes._kubelet.runtime.Runtime`. In a federation `machine` is the world's name, such as
    `east.worker-0`, because one fork server runs the containers of all members."""

    _contained = False

    def __init__(
        self, machine: str, socket: str, root: str, source: ImageSource | None = None, node_ip: str = ""
    ) -> None:
        self._socket = socket
        self._node_ip = node_ip
        self._machine = machine
        self._client = RuntimeClient(socket, machine, self._event)
        self._files = ContainerFiles(root)
        self._containers: dict[ContainerKey, Container] = {}
        self._ends: dict[ContainerKey, asyncio.Event] = {}
        self._discarding: dict[ContainerKey, asyncio.Future[None]] = {}
        self._images: dict[str, int] = {}
        self._built = NodeImages(source or ImageSource(), Path(root) / ".images")
        self._tools = Path(root) / ".bin"
        self._path = f"{self._tools}:{PATH}"
        self._on_exit: OnExit | None = None
        self._starts: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()

    async def open(self, on_exit: OnExit) -> list[Container]:
        self._on_exit = None
        with suppress(OSError):  # on a full disk the kubelet still has to start
            install_tools(self._tools)
        answer = await self._client.call({"op": "list", "machine": self._machine})
        for entry in answer["containers"]:
            container = self._parse_container(entry)
            if container is not None:
                self._containers[container.key] = replace(container, before_boot=bool(entry.get("before_boot")))
                self._images[container.image] = 0
                if container.state == "exited":
                    self._note_end(container)
        for container in kept_exits(self._files):
            # The fork server forgets a container only at a power-off, but it never knew one that could not start.
            forgotten = container.reason != "StartError"
            self._containers.setdefault(container.key, replace(container, before_boot=forgotten))
        self._on_exit = on_exit
        known = {key.pod for key in self._containers}
        for pod in self._files.pods():
            if pod not in known:  # its processes ended with the machine: only files are left
                await asyncio.to_thread(self._files.remove_pod, pod)
        return list(self._containers.values())

    async def pull(self, image: str, policy: str = "IfNotPresent", secrets: tuple[bytes, ...] = ()) -> Image:
        if not short_name(image):
            raise RuntimeFailure("InvalidImageName", f"couldn't parse image name {image!r}")
        await self._built.download(image, policy, secrets)
        built = self._built.find(image)
        stands_in = built is None and is_absent(image)  # it may have been built since
        present = policy != "Always" and (built is not None or image in self._images)
        present = present and not self._built.is_outdated(image)
        if not present or stands_in:
            built = await asyncio.to_thread(self._built.pull, image, policy)
            present = present and built is None
        self._images[image] = built.config.size if built else 0
        return Image(built.id if built else image_id(image), self._images[image], present)

    async def start(self, spec: ContainerSpec) -> Container:
        # One container of a pod at a time, since a later one joins namespaces of the first.
        async with self._starts.setdefault(spec.key.pod, asyncio.Lock()):
            return self._containers.get(spec.key) or await self._start(spec)

    async def _start(self, spec: ContainerSpec) -> Container:
        built = self._built.find(spec.image)
        kept: dict[str, Any] = {"image": spec.image, "ip": spec.ip, "typed": spec.stdin or spec.tty, "tty": spec.tty}
        kept["once"] = spec.stdin and spec.stdin_once
        chosen, request = await self._describe(spec, built, kept)
        warning = chosen.warning if built else self._built.warning(spec.image, chosen.warning)
        id = built.id if built else image_id(spec.image)
        kept["id"] = id = PLACEHOLDER_ID + short_name(spec.image) if chosen.builtin == PLACEHOLDER else id
        kept["room"] = HEADROOM if request.get("builtin") else 0
        try:
            self._files.keep(spec.key, kept)
        except OSError as error:
            raise RuntimeFailure("CreateContainerError", f"{error.strerror}: {error.filename}") from error
        name_server = "" if self._contained else spec.env.get("CAPSTAN_NAMESERVER", "")
        pod = in_world(cluster_of(self._machine), f"{spec.namespace}/{spec.pod_name}")
        origin = Origin(spec.ip, self._machine, pod, name_server, "", self._contained)
        request |= {"op": "start", "id": spec.key.id, "machine": self._machine, "log": str(self._files.log(spec.key))}
        request |= {"origin": asdict(origin) if spec.ip else None, "memory": _memory(spec.limits, kept)}
        request["room"] = kept["room"]
        try:
            answer = await self._client.call(request)
        except RuntimeFailure as failure:
            if failure.reason == "EEXIST":
                return await self._find(spec.key)
            if failure.reason in ("Unreachable", KEPT_DOWN):
                self._files.remove(spec.key)
                raise
            is_missing = _is_missing(failure, chosen.argv) and built is None
            why = f": {self._built.warning(spec.image, why_not_found(spec.image))}" if is_missing else ""
            text = _start_error(failure, chosen.argv) + why
            if spec.once and failure.reason != "ESRCH":  # that is the machine's doing, and not the program's
                return self._could_not_start(spec, id, text)
            self._files.remove(spec.key)
            raise RuntimeFailure("RunContainerError", text) from failure
        container = Container(spec.key, "running", answer["started"], spec.image, id, spec.ip, message=warning)
        container = self._containers.setdefault(spec.key, container)
        if spec.once:
            keep_start(self._files, container)
        if chosen.builtin in BUILTINS.values():
            await self._first_line(spec.key)
        return container

    def _could_not_start(self, spec: ContainerSpec, id: str, text: str) -> Container:
        now = time.time()
        ended = Container(spec.key, "exited", now, spec.image, id, spec.ip, now, 128, 0, "StartError", text)
        self._containers[spec.key] = ended
        self._note_end(ended)
        return ended

    def _note_end(self, container: Container) -> None:
        """Writes down how a container has ended, and begins to remove its layer."""
        keep_exit(self._files, container)
        if (key := container.key) not in self._discarding:
            self._discarding[key] = asyncio.get_running_loop().run_in_executor(None, discard_layer, self._files.of(key))

    async def _describe(
        self, spec: ContainerSpec, built: StoredImage | None, kept: dict[str, Any]
    ) -> tuple[ImageProgram, Message]:
        """Makes the container's files. Returns what runs in it, and those fields of the start request that depend on
        the runtime. `kept` gets what later commands in the container need."""
        home = self._files.home(spec.key)
        if built is None:
            chosen = program(spec.image, spec.command, spec.args)
            refuse_machine_paths(spec, chosen.argv, spec.env)
        elif built.layers:
            text = f'image "{spec.image}" needs the runtime `container`, and this cluster has `process`'
            raise RuntimeFailure("CreateContainerError", f"{text}; `capstan doctor` says why, and what to do")
        else:
            chosen = built_program(built, spec.command, spec.args, home)
            given = [word for word in chosen.argv if not word.startswith(f"{home}/")]  # those are the image's files
            refuse_machine_paths(spec, given, {**built.config.env, **spec.env})
            folder = spec.working_dir or built.config.working_dir
            spec = replace(
                spec,
                env={"PATH": f"{home}/usr/local/bin:{self._path}", **built.config.env, **spec.env},
                working_dir=folder,
            )
        env = self._environment(spec)
        kept |= {"env": dict(env), "work": spec.working_dir if built else ""}
        env["PWD"] = work = str(self._files.prepare(spec, kept))
        if built is not None:
            await asyncio.to_thread(unpack, built.files, home)
        request: Message = {"argv": list(chosen.argv), "env": env, "cwd": work, "rlimits": _limits(spec.limits)}
        request["mounts"] = {mount.path: str(path_inside(home, mount.path)) for mount in spec.mounts}
        if chosen.builtin:
            request["builtin"] = chosen.builtin
        elif spec.stdin or spec.tty:
            request["builtin"] = SHIM
            request["argv"] = [str(self._files.of(spec.key)), *console_words(spec), *chosen.argv]
        return chosen, request

    async def _first_line(self, key: ContainerKey) -> None:
        """A built-in server prints it when it listens. A probe that came earlier would cost the pod a whole period."""
        chunks = read_log(self._files.log(key), LogQuery(follow=True), lambda: True, poll=0.003)
        with suppress(TimeoutError, RuntimeFailure):
            async with asyncio.timeout(LISTENS_WITHIN), aclosing(chunks):
                await anext(chunks, b"")

    async def update(self, key: ContainerKey, limits: Mapping[str, int]) -> None:
        data = _limits(limits).get("RLIMIT_DATA")
        answer = await self._client.call({"op": "list", "machine": self._machine})
        found = [entry for entry in answer["containers"] if entry["id"] == key.id and not entry.get("exit")]
        if found:
            with suppress(RuntimeFailure):  # it has just ended
                memory = _memory(limits, self._files.read_program(key))
                await self._client.call({"op": "limit", "id": key.id, "memory": memory})
        if data is None or not found or self._contained:
            return
        for pid in await asyncio.to_thread(accounting.processes_of, int(found[0]["pid"])):
            try:
                resource.prlimit(pid, resource.RLIMIT_DATA, (data[0], data[1]))
            except ProcessLookupError:
                continue
            except (OSError, ValueError, OverflowError) as error:
                raise RuntimeFailure("Error", f"cannot set the memory limit of {key.name}: {error}") from error

    async def signal(self, key: ContainerKey, name: Literal["TERM", "KILL"]) -> None:
        container = self._containers.get(key)
        if container is None or container.state == "exited":
            return
        number = signals.SIGKILL if name == "KILL" else self._files.read_program(key).get("stop") or signals.SIGTERM
        try:
            await self._client.call({"op": "signal", "id": key.id, "signal": int(number)})
        except RuntimeFailure as failure:
            if failure.reason != "ESRCH":  # it has just ended, and its event will follow
                raise

    async def session(self, key: ContainerKey, argv: tuple[str, ...], *, stdin: bool, tty: bool) -> ProcessSession:
        env, _ = self._inside(key)
        ours = theirs = -1
        try:
            if tty:
                ours, theirs = await self._terminal(key)
                os.set_blocking(ours, False)
            session = ProcessSession(await self._command(key, argv, stdin=stdin, terminal=theirs), ours, DnsHint(env))
            ours = -1
        except OSError as error:
            raise RuntimeFailure("CannotStart", f"cannot open a terminal: {_reason(error)}") from None
        finally:
            for fd in {ours, theirs} - {-1}:
                os.close(fd)
        return session

    async def _terminal(self, key: ContainerKey) -> tuple[int, int]:
        """Returns our end of a new terminal, and the command's."""
        return pty.openpty()

    async def _command(self, key: ContainerKey, argv: tuple[str, ...], *, stdin: bool, terminal: int = -1) -> Command:
        """Starts a command in a running container. Raises RuntimeFailure NotFound, NotRunning, Unreachable or
        CannotStart."""
        env, cwd = self._inside(key)
        request = {"id": key.id, "argv": list(argv), "env": {"TERM": "xterm", **env} if terminal >= 0 else env}
        try:
            return await Command.start(self._socket, {**request, "cwd": str(cwd)}, stdin=stdin, terminal=terminal)
        except CommandError as failure:
            if failure.reason == "Unreachable":
                raise RuntimeFailure(failure.reason, failure.message) from None
            if failure.reason == "ESRCH":
                raise RuntimeFailure("NotRunning", f"container {key.name} does not run") from None
            text = failure.message.removesuffix(f": {argv[0]}") if argv else failure.message
            raise RuntimeFailure("CannotStart", f'exec: "{argv[0] if argv else ""}": {text}') from None

    async def attach(self, key: ContainerKey) -> Attachment:
        env, _ = self._inside(key)

        def live() -> bool:
            container = self._containers.get(key)
            return container is not None and container.state == "running"

        program = self._files.read_program(key)
        whole = bool(program.get("once")) and self._files.first_attached(key)
        hint = DnsHint(env) if program.get("tty") else None  # other output may be data
        attachment = Attachment(self._files.of(key), self._files.log(key), live, whole=whole, hint=hint)
        if program.get("typed"):
            await attachment.open()
        return attachment

    def _inside(self, key: ContainerKey) -> tuple[dict[str, str], Path]:
        """Environment and working directory for commands in a container. RuntimeFailure NotFound or NotRunning."""
        container = self._containers.get(key)
        if container is None:
            raise RuntimeFailure("NotFound", f"there is no container {key.id}")
        if container.state == "exited":
            raise RuntimeFailure("NotRunning", f"container {key.name} does not run")
        kept = self._files.read_program(key)
        env = {str(k): str(v) for k, v in (kept.get("env") or {}).items()}
        return env or {"PATH": PATH}, self._working_dir(key, kept)

    def _working_dir(self, key: ContainerKey, kept: Mapping[str, Any]) -> Path:
        return self._files.home(key) / str(kept.get("work", "")).lstrip("/")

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
        return ProbeResult(done.exit_code == 0, (done.stdout + done.stderr)[:1024].decode(errors="replace"))

    async def dial(self, pod: str, ip: str, port: int) -> SocketPipe:
        address = (await self._client.call({"op": "localhost", "ip": ip, "port": port}))["address"]
        return await SocketPipe.dial(ip, port, at=(address[0], address[1]))

    async def logs(self, key: ContainerKey, query: LogQuery) -> AsyncIterator[bytes]:
        def live() -> bool:
            container = self._containers.get(key)
            return container is not None and container.state == "running"

        with suppress(RuntimeFailure):  # the file can be read without the fork server
            await self._client.call({"op": "flush", "id": key.id})
        async for chunk in read_log(self._files.log(key), query, live):
            yield chunk

    async def usage(self) -> NodeUsage:
        answer = await self._client.call({"op": "list", "machine": self._machine, "processes": True})
        keys: dict[int, ContainerKey] = {}
        members: dict[int, int] = {}
        for entry in answer["containers"]:
            if (container := self._parse_container(entry)) is not None:
                keys[entry["pid"]] = container.key
                members |= dict.fromkeys(entry["processes"], entry["pid"])
        used = await asyncio.to_thread(accounting.used_by, keys, members)
        return NodeUsage({key: used[pid] for pid, key in keys.items()}, accounting.own())

    async def remove(self, key: ContainerKey) -> None:
        if key in self._containers:
            await self._forget(key)
        await asyncio.to_thread(self._files.remove, key)

    async def remove_pod(self, pod: str) -> None:
        for key in sorted(key for key in self._containers if key.pod == pod):
            if self._containers[key].state == "running":
                await self.signal(key, "KILL")
                try:
                    async with asyncio.timeout(GONE_WITHIN):
                        await self._end_of(key)
                except TimeoutError:
                    raise RuntimeFailure("Timeout", f"{key.id} has not ended {GONE_WITHIN:g} s after SIGKILL") from None
            await self._forget(key)
        await asyncio.to_thread(self._files.remove_pod, pod)

    def images(self) -> list[tuple[str, int]]:
        return sorted(self._images.items())

    async def close(self) -> None:
        await self._client.close()

    # ── helpers ──────────────────────────────────────────────────────────────────────────────────────────────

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

    def _environment(self, spec: ContainerSpec) -> dict[str, str]:
        own = self._own_variables(spec)
        if "CAPSTAN_NAMESERVER" not in spec.env or not seccomp.unavailable():  # or the machine's server would be asked
            own |= {name: spec.env[ours] for name, ours in RESOLVER.items() if ours in spec.env}
        return {**own, **spec.env, "CAPSTAN_POD_IP": spec.ip, MARK: str(self._files.of(spec.key))}

    def _parse_container(self, entry: Message) -> Container | None:
        """A container of the fork server's list; None if it is not of this runtime."""
        try:
            key = ContainerKey.parse(str(entry["id"]))
        except ValueError:
            return None
        kept = self._files.read_program(key)
        image = str(kept.get("image", ""))
        container = Container(key, "running", entry["started"], image, kept.get("id", ""), str(kept.get("ip", "")))
        return self._explained(_ended(container, entry["exit"])) if entry.get("exit") else container

    def _explained(self, container: Container) -> Container:
        """With a message if it has failed, and its last words are about a name that it did not find."""
        if container.exit_code == 127 and container.image_id == image_id(container.image):
            return replace(
                container, message=f"127 means that a command was not found: {why_not_found(container.image)}"
            )
        if container.exit_code:
            words = self._last_words(container.key, LAST_WORDS)
            if DnsHint(self._files.read_program(container.key).get("env") or {}).add_to(words) != words:
                return replace(container, message=HINT)
        return container

    def _last_words(self, key: ContainerKey, size: int) -> bytes:
        with suppress(OSError), self._files.log(key).open("rb") as log:
            log.seek(max(0, os.fstat(log.fileno()).st_size - size))
            return log.read(size)
        return b""

    def _event(self, message: Message) -> None:
        if message.get("event") != "exited":
            return
        try:
            key = ContainerKey.parse(str(message["id"]))
        except ValueError:
            return
        before = self._containers.get(key)
        if before is None:  # it ended before the answer to its start was read
            kept = self._files.read_program(key)
            image = str(kept.get("image", ""))
            before = Container(key, "running", message["at"], image, kept.get("id", ""), str(kept.get("ip", "")))
        if before.state == "exited":
            return
        self._containers[key] = self._explained(_ended(before, message))
        self._note_end(self._containers[key])
        waiting = self._ends.pop(key, None)
        if waiting is not None:
            waiting.set()
        if self._on_exit is not None:
            self._on_exit(self._containers[key])

    async def _end_of(self, key: ContainerKey) -> None:
        if self._containers[key].state == "running":
            await self._ends.setdefault(key, asyncio.Event()).wait()

    async def _find(self, key: ContainerKey) -> Container:
        answer = await self._client.call({"op": "list", "machine": self._machine})
        for entry in answer["containers"]:
            container = self._parse_container(entry)
            if container is not None and container.key == key:
                return self._containers.setdefault(key, container)
        raise RuntimeFailure("RunContainerError", f"{key.id} vanished while it was started")

    async def _forget(self, key: ContainerKey) -> None:
        try:
            await self._client.call({"op": "forget", "id": key.id})
        except RuntimeFailure as failure:
            if failure.reason != "ESRCH":
                raise
        if key in self._discarding:  # or it could remove the layer of the next container with this key
            await asyncio.shield(self._discarding[key])
            self._discarding.pop(key, None)
        self._containers.pop(key, None)


def image_id(image: str) -> str:
    return f"builtin://{short_name(image)}"


def _ended(container: Container, end: Mapping[str, Any]) -> Container:
    code, number = int(end["code"]), int(end["signal"])
    return Container(
        container.key,
        "exited",
        container.started_at,
        container.image,
        container.image_id,
        container.ip,
        float(end["at"]),
        code,
        number,
        "OOMKilled" if end.get("oom") else "Completed" if code == 0 else "Error",
    )


def _reason(error: OSError | ValueError) -> str:
    """A ValueError means a zero byte in an argument or in the environment."""
    return error.strerror or str(error) if isinstance(error, OSError) else str(error)


def _limits(limits: Mapping[str, int]) -> dict[str, list[int]]:
    rlimits = {"RLIMIT_CORE": [0, 0], "RLIMIT_NOFILE": [1024, 1024]}
    if limits.get("memory"):
        most = limits["memory"] + HEADROOM
        rlimits["RLIMIT_DATA"] = [most, resource.getrlimit(resource.RLIMIT_DATA)[1]]  # only root can raise a hard limit
    return rlimits


def _memory(limits: Mapping[str, int], kept: Mapping[str, Any]) -> int:
    """Returns the bytes above which the container is killed. Capstan's own interpreter is not held against it."""
    return limits["memory"] + int(kept.get("room", 0)) if limits.get("memory") else 0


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
