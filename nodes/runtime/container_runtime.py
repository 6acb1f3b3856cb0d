"""The runtime `container`: each container has namespaces, a root file system and a user of its own.

It describes a container to the fork server, which makes the namespaces (cluster/proc/sandbox). Beside its log, a
container's folder has `layer`, into which it writes, the overlay's `work`, and the files that are mounted into it, such
as `hosts`. The first two are removed when the container ends.
"""

import asyncio
import os
import resource
import signal
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import astuple, replace
from ipaddress import IPv4Address
from pathlib import Path

from cluster.api.core.sysctls import is_of_ipc, is_of_network
from cluster.base.files.state_folder import make_subfolder
from cluster.config.address_plan import AddressPlan, is_private
from cluster.config.addresses import MACHINE_NAME
from cluster.proc.layout import NETNS_SOCKET
from cluster.proc.leftovers import LAYER, PAUSE_FOLDER, WORK
from cluster.proc.machine_resolver import machine_resolver
from cluster.proc.netns import client as netns
from cluster.proc.netns.client import LOCALHOST_PREFIX, HostPort, PodNetwork
from cluster.proc.network.interceptor import Origin
from cluster.proc.network.ports import CONTAINED
from cluster.proc.remove_tree import remove_tree
from cluster.proc.sandbox.launch import Keeper, open_terminal
from cluster.proc.sandbox.spec import CAPABILITIES, GRANTABLE, SHARED_MEMORY, Bind, Sandbox
from cluster.proc.volumes.mounted import MountedVolume
from cluster.supervisor.containers.protocol import SignalRequest, StartRequest
from cluster.supervisor.containers.strays import MARK
from nodes.images.catalogue import CATALOGUE, PATH
from nodes.images.entry_point import short_name
from nodes.images.registry import StoredImage
from nodes.runtime.container_files import is_read_only, target_of
from nodes.runtime.exit_messages import MESSAGE, termination_message
from nodes.runtime.forked import RESOLVER, ForkedRuntime, Plan, console_words
from nodes.runtime.hosts_file import pod_hosts_text
from nodes.runtime.image_pull import unpack
from nodes.runtime.image_volumes import image_binds, own_volumes
from nodes.runtime.images import ImageProgram, built_program, id_of_running, program
from nodes.runtime.interface import Container, ContainerKey, ContainerSpec, Isolation, Mount, RuntimeFailure
from nodes.runtime.kept import Kept
from nodes.runtime.network_probes import SocketPipe

KEEPER = "nodes.runtime.programs.shim:_keep"
PAUSE = "nodes.runtime.programs.shim:_pause"
MACHINE = MACHINE_NAME
TOOLS = "/.tools"
"""Where a built-in image has the commands of `tools.py`."""
UNNAMED_USER = 65534
"""The user of a built-in image under runAsNonRoot, since the user of the real image is not known."""
HOSTNAME_BYTES = 64
"""The longest host name that Linux allows."""
CONFIG_ERROR = "CreateContainerConfigError"


class ContainerRuntime(ForkedRuntime):
    """Implements `nodes.runtime.interface.Runtime` with processes in namespaces."""

    async def _plan(self, spec: ContainerSpec, built: StoredImage | None) -> Plan:
        chosen, env = self._program(spec, built)
        sandbox, volumes = await self._sandbox(spec, built)
        cwd = os.path.join("/", spec.working_dir or (built.config.working_dir if built else ""))
        if "\0" in cwd:
            raise RuntimeFailure(CONFIG_ERROR, f"workingDir {cwd!r} contains a zero byte")
        if spec.tty:
            env.setdefault("TERM", "xterm")
        kept = Kept.of(
            spec,
            id_of_running(spec.image, built, chosen),
            env,
            cwd,
            builtin=chosen.builtin,
            stop=_signal_number(spec.isolation.stop_signal or (built.config.stop_signal if built else "")),
            message_from_log=spec.isolation.message_from_log,
        )
        keeper = Keeper(KEEPER, [str(self._files.of(spec.key)), *console_words(spec)], console=True)
        request = StartRequest(
            spec.key.id,
            self._machine,
            list(chosen.argv),
            chosen.builtin,
            env=env,
            cwd=cwd,
            log=str(self._files.log(spec.key)),
            rlimits={resource.RLIMIT_CORE: (0, 0)},
            origin=self._origin(spec),
            memory=kept.memory(spec.limits),
            room=kept.room,
            sandbox=sandbox,
            pids_of=await self._pids_of(spec),
            keeper=keeper if kept.typed else None,
            terminal=spec.tty,
            mounts={mount.path: mount.path for mount in spec.mounts},
            volumes=volumes,
        )
        return Plan(chosen, request, kept)

    def _origin(self, spec: ContainerSpec) -> Origin | None:
        ports = tuple(map(astuple, self._host_ports(spec))) if self._netns else ()
        pod = self._pod_in_world(spec)
        return Origin(spec.ip, self._machine, pod, contained=True, host_ports=ports) if spec.ip else None

    def _host_ports(self, spec: ContainerSpec) -> Iterator[HostPort]:
        """Yields the ports to forward. As in Kubernetes, nothing arrives for a hostIP that the node does not have."""
        for port in (HostPort(*each) for each in spec.isolation.host_ports):
            if port.localhost in ("", "0.0.0.0", self._node_ip):
                yield replace(port, localhost="")
            elif port.localhost.startswith(LOCALHOST_PREFIX):
                try:
                    IPv4Address(port.localhost)
                except ValueError:
                    raise RuntimeFailure(CONFIG_ERROR, f"the hostIP {port.localhost!r} is no IP address") from None
                yield port

    @property
    def _netns(self) -> Path | None:
        """The socket of the process that holds the network namespaces, if the pod network is private."""
        return Path(self._socket).with_name(NETNS_SOCKET) if is_private(self._node_ip) else None

    def _network(self, spec: ContainerSpec) -> PodNetwork | None:
        if self._netns is None:
            return None
        ports = tuple(self._host_ports(spec))
        sysctls = tuple(each for each in spec.isolation.sysctls if is_of_network(each[0]))
        return PodNetwork(str(self._netns), spec.key.pod, self._machine, spec.ip, self._node_ip, sysctls, ports)

    async def _sandbox(
        self, spec: ContainerSpec, built: StoredImage | None
    ) -> tuple[Sandbox, tuple[MountedVolume, ...]]:
        """Makes the container's layer, its volumes and the files that are mounted into it, and describes them."""
        folder, isolation = self._files.of(spec.key), spec.isolation
        real = built is not None and bool(built.layers)
        sandbox = Sandbox(
            str(folder / LAYER),
            str(folder / WORK),
            hostname=isolation.hostname or spec.pod_name,
            user=_user(spec, built.config.user if built else "", real=real),
            capabilities=_capabilities(isolation, own_network=self._netns is not None and spec.ip != self._node_ip),
            network=self._network(spec),
            read_only=isolation.read_only_root,
            sysctls=tuple(each for each in isolation.sysctls if is_of_ipc(each[0])),
        )
        _check_hostname(sandbox.hostname)
        if built is not None and real:
            sandbox = replace(sandbox, layers=tuple(map(str, built.layers)))
        else:
            stands_for = CATALOGUE.get(short_name(built.config.base if built else spec.image))
            shown, hidden, secrets = self._machine_files
            sandbox = replace(
                sandbox, hidden=(*hidden, *secrets, *(stands_for.owns if stands_for else ())), shown=shown
            )
        try:
            await asyncio.to_thread(_make_layer, folder, None if real else built)
            own, sources = self._own_files(spec, sandbox.hostname), list(self._files.sources(spec))
            if not real and self._tools.is_dir():
                own.append(Bind(str(self._tools), TOOLS, read_only=True))
            binds = (*own, *_binds(spec, sources), *image_binds(spec, self._built))
            sandbox = replace(sandbox, binds=binds, own_volumes=own_volumes(built, binds))
            return sandbox, self._files.on_disks(spec, sources)
        except OSError as error:
            raise RuntimeFailure("CreateContainerError", f"{error.strerror}: {error.filename}") from error

    def _program(self, spec: ContainerSpec, built: StoredImage | None) -> tuple[ImageProgram, dict[str, str]]:
        """Returns what runs, and its environment."""
        marks = {MARK: str(self._files.of(spec.key)), "CAPSTAN_POD": f"{spec.namespace}/{spec.pod_name}"}
        hostname = {"HOSTNAME": spec.isolation.hostname or spec.pod_name}
        if built is not None and built.layers:
            config = built.config
            argv = config.command_line(spec.command, spec.args)
            if not argv:
                raise RuntimeFailure("CreateContainerError", "no command specified: neither image nor manifest has one")
            given = {name: value for name, value in spec.env.items() if name not in RESOLVER.values()}
            return ImageProgram(argv), {"PATH": PATH, **hostname, **config.env, **given, **marks}
        # With HOME at the root, a volume at /data is still `data` and $HOME/data, as under the runtime `process`.
        own = {**self._own_variables(spec), **hostname, "HOME": "/", "PATH": f"{TOOLS}:{PATH}"}
        ours = {**marks, "CAPSTAN_POD_IP": spec.ip, CONTAINED: "1"}
        if built is None:
            return program(spec.image, spec.command, spec.args), {**own, **spec.env, **ours}
        own["PATH"] = f"/usr/local/bin:{TOOLS}:{PATH}"
        return built_program(built, spec.command, spec.args, None), {**own, **built.config.env, **spec.env, **ours}

    def _own_files(self, spec: ContainerSpec, hostname: str) -> list[Bind]:
        folder, isolation = self._files.of(spec.key), spec.isolation
        plan = AddressPlan.around(self._node_ip or "127.0.0.1")
        texts = {
            "/etc/hostname": f"{hostname}\n",
            "/etc/hosts": _hosts(spec, hostname, self._node_ip, plan),
            "/etc/resolv.conf": _resolver(isolation, plan),
        }
        binds = []
        for path, text in texts.items():
            (source := folder / os.path.basename(path)).write_text(text)
            binds.append(Bind(str(source), path, isolation.read_only_root))
        if isolation.message_path:
            (folder / MESSAGE).touch()
            binds.append(Bind(str(folder / MESSAGE), os.path.join("/", isolation.message_path)))
        (shared := self._files.shared_memory(spec.key.pod)).mkdir(exist_ok=True)
        return [*binds, Bind(str(shared), SHARED_MEMORY)]

    async def _pids_of(self, spec: ContainerSpec) -> str:
        """Returns the id of the container whose PID namespace this one joins, if any."""
        pod = spec.key.pod
        if spec.isolation.share_pids:
            return await self._pause(spec)
        if not spec.isolation.pids_of:
            return ""
        for container in self._table.all():
            key = container.key
            if (key.pod, key.name, container.state) == (pod, spec.isolation.pids_of, "running"):
                return key.id
        raise RuntimeFailure("CreateContainerError", f'the target container "{spec.isolation.pids_of}" does not run')

    async def _pause(self, spec: ContainerSpec) -> str:
        """Starts the process that is PID 1 of a pod whose containers share their processes, unless it runs."""
        id, folder = f"{spec.key.pod}/pause", self._files.root / spec.key.pod / PAUSE_FOLDER
        if any(entry.id == id for entry in await self._client.containers()):
            return id
        await asyncio.to_thread(_make_layer, folder, None)
        sandbox = Sandbox(str(folder / LAYER), str(folder / WORK), capabilities=(), network=self._network(spec))
        await self._client.send(StartRequest(id, self._machine, [], PAUSE, sandbox=sandbox, transient=True))
        return id

    async def remove_pod(self, pod: str) -> None:
        if (self._files.root / pod / PAUSE_FOLDER).exists():
            with suppress(RuntimeFailure):
                await self._client.send(SignalRequest(f"{pod}/pause", int(signal.SIGKILL)))
        await super().remove_pod(pod)
        if self._netns is not None:
            netns.tell(self._netns, "release", uid=pod)

    async def dial(self, pod: str, ip: str, port: int) -> SocketPipe:
        if self._netns is None:
            return await super().dial(pod, ip, port)
        return await SocketPipe.dial_inside(self._netns, ip, port)

    async def _terminal(self, key: ContainerKey) -> tuple[int, int]:
        """Opens a terminal in the container's /dev/pts. One of the machine would have no name there, and `tty` or `ssh`
        would say that there is none."""
        return open_terminal(f"/proc/{await self._table.pid_of(key)}/root/dev/pts/ptmx")

    def _working_dir(self, key: ContainerKey, kept: Kept) -> Path:
        return Path(kept.work or "/")

    def _exit_message(self, container: Container) -> str:
        return termination_message(self._files, container)


def _binds(spec: ContainerSpec, sources: list[tuple[Mount, Path]]) -> list[Bind]:
    return [Bind(str(path), target_of(each), is_read_only(spec, each)) for each, path in sources]


def _make_layer(folder: Path, built: StoredImage | None) -> None:
    """Makes a container's empty writable layer. An image on a built-in base has no layers of its own, so its files are
    copied in."""
    make_subfolder(folder)
    for name in (LAYER, WORK):
        remove_tree(folder / name)
        (folder / name).mkdir()
    for entry in built.files.iterdir() if built is not None else ():
        # On most machines /bin and /lib are links into /usr, which a folder of that name would hide.
        target = folder / LAYER / os.path.realpath(f"/{entry.name}").lstrip("/")
        make_subfolder(target if entry.is_dir() else target.parent)
        if entry.is_dir():
            unpack(entry, target)
        else:
            target.write_bytes(entry.read_bytes())
            target.chmod(entry.stat().st_mode)


def _check_hostname(name: str) -> None:
    if len(name) > HOSTNAME_BYTES:
        remedy = "shorten the pod's name or its subdomain, or remove setHostnameAsFQDN"
        raise RuntimeFailure(CONFIG_ERROR, f"the host name {name} has more than {HOSTNAME_BYTES} characters; {remedy}")


def _user(spec: ContainerSpec, of_image: str, *, real: bool) -> str:
    """Returns USER[:GROUP]. Raises RuntimeFailure as a kubelet does if runAsNonRoot cannot be shown to hold."""
    isolation = spec.isolation
    user, _, group = of_image.partition(":") if isolation.user is None else (str(isolation.user), "", "")
    if isolation.non_root:
        where = f'(pod: "{spec.pod_name}", container: {spec.key.name}); set runAsUser to a number above 0'
        if isolation.user == 0:
            raise RuntimeFailure(CONFIG_ERROR, f"container's runAsUser breaks non-root policy {where}")
        if not user and not real:
            user = str(UNNAMED_USER)
        elif user in ("", "0", "root"):
            raise RuntimeFailure(CONFIG_ERROR, f"container has runAsNonRoot and image will run as root {where}")
        elif not user.isdecimal():
            raise RuntimeFailure(
                CONFIG_ERROR, f"container has runAsNonRoot and image has non-numeric user ({user}) {where}"
            )
    group = group if isolation.group is None else str(isolation.group)
    return f"{user or 0}:{group}" if group else user or "0"


def _capabilities(isolation: Isolation, *, own_network: bool) -> tuple[str, ...]:
    kept = () if "ALL" in isolation.drop else CAPABILITIES
    possible = GRANTABLE if own_network else CAPABILITIES
    if own_network and isolation.privileged:
        return tuple(possible)
    return tuple(name for name in possible if (name in kept or name in isolation.add) and name not in isolation.drop)


def _signal_number(name: str) -> int:
    """Reads a stop signal as images and manifests write it: SIGQUIT, QUIT, 3 or SIGRTMIN+3. Returns 0 for ""."""
    base, _, offset = name.upper().removeprefix("SIG").partition("+")
    try:
        return int(base or 0) if base.isdecimal() or not base else signal.Signals[f"SIG{base}"] + int(offset or 0)
    except KeyError, ValueError:
        raise RuntimeFailure("CreateContainerError", f"the stop signal {name!r} is unknown") from None


def _hosts(spec: ContainerSpec, hostname: str, node_ip: str, plan: AddressPlan) -> str:
    own = [(address or spec.ip, names) for address, names in spec.isolation.hosts or (("", (hostname,)),)]
    return pod_hosts_text((*own, (plan.as_pods_reach("127.0.0.1"), (MACHINE,))), host_network=spec.ip == node_ip)


def _resolver(isolation: Isolation, plan: AddressPlan) -> str:
    """Returns a container's resolv.conf. Raises RuntimeFailure for a dnsConfig that would add lines of its own."""
    for field, text in (("searches", isolation.search), ("options", isolation.options)):
        if not text.isprintable():
            raise RuntimeFailure(CONFIG_ERROR, f"dnsConfig.{field} has a control character; remove it from {text!r}")
    lines = [f"nameserver {server}" for server in isolation.name_servers] or machine_resolver(plan).splitlines()
    lines = list(dict.fromkeys((*lines, *(f"nameserver {server}" for server in isolation.more_servers))))
    if isolation.search:  # only the last such line counts
        inherited = [word for line in lines if line.startswith("search") for word in line.split()[1:]]
        lines.append(" ".join(("search", *inherited, isolation.search)))
    if isolation.options:
        lines.append(f"options {isolation.options}")
    return "".join(f"{line}\n" for line in lines)
