"""A connection to a running cluster: its folder, its world, and clients of the API and of the store."""

import asyncio
import json
import shlex
from collections.abc import Mapping
from contextlib import AsyncExitStack, suppress
from dataclasses import asdict
from enum import IntEnum
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING, Any, Literal

from cluster._base.cluster_names import HUB
from cluster._base.config import ClusterSpec, Etcd, stored_spec
from cluster._base.durable import replace_file
from cluster._base.errors import StatusError, UsageError
from cluster._base.listing import matching
from cluster._base.program import cluster_command
from cluster._base.state_folder import STATE as STATE
from cluster._base.state_search import find_cluster, visible_clusters
from cluster._experiments.execution.store_cuts import is_cut_off
from cluster._kubernetes.client.client import Client
from cluster._kubernetes.topology import apiservers, etcd_of, members
from cluster._library.notices import notice
from cluster._library.simulation.files import is_simulated
from cluster._world.proc.layout import Layout
from cluster._world.rpc import Rpc
from cluster._world.ruleset import RuleSet

if TYPE_CHECKING:
    from cluster._world.proc.world import ProcWorld
    from store.engines import Store

SPEC, SPEC_COPY = "cluster.json", "cluster.json.copy"
CLIENT_MACHINE = "client"
"""The machine that commands run on: outside of the cluster, so that no partition between its machines cuts it off."""
API_TIMEOUT = 5.0
"""Timeout, in seconds, of one request to an apiserver."""
STORE_TIMEOUT = 0.3
"""Timeout, in seconds, of a request for a store member's leader."""


TimeUse = Literal["drives", "follows", "looks", "real"]
"""What the timers of a session's block do while a simulated cluster is stopped: they move it, wait for it, or run out
without it. All three are on the cluster's clock while it runs, and `real` ones never are."""


async def connect_world(where: Path) -> ProcWorld:
    """Returns the world of the cluster that is up in a folder. Raises UsageError if there is none."""
    if is_simulated(where):
        from cluster._library.simulation.client.world import SimulatedWorld

        return await SimulatedWorld.connect(where)
    from cluster._world.proc.world import ProcWorld

    return await ProcWorld.connect(where)


def suggest(where: Path, words: str) -> str:
    """Returns a command for the cluster in `where`, as a message shows it. It can be pasted in any folder."""
    if words in ("up", "down") and (layout := Layout.of(where)).member:
        where, words = layout.world.root, f"federation {words}"
    return f"`{cluster_command(where, *shlex.split(words))}`"


def folder(name: str, directory: Path | None = None) -> Path:
    """Returns the folder with a cluster's data, logs, keys and kubeconfig.

    With a `directory` it is the one in exactly that folder. Without, it is the nearest from the current folder."""
    return nearest(name) if directory is None else directory.absolute() / STATE / _checked(name)


def own_folder(name: str) -> Path:
    """Returns the folder in which a command makes a cluster, which is never one above the current folder."""
    return folder(name, Path())


def nearest(name: str, start: Path | None = None) -> Path:
    """Returns the folder of the cluster of that name in `start`, or else in the nearest folder above that has one."""
    return find_cluster(_checked(name), start)


def _checked(name: str) -> str:
    if not name or not all(c.isalnum() or c in "-_" for c in name):
        raise UsageError(f"{name!r} is not a cluster's name", place="--cluster", remedy="letters, digits, - and _")
    return name


def hides_faults(where: Path) -> bool:
    """While a round of the gym is open."""
    return (where / "gym.json").exists()


def has_run(path: Path) -> bool:
    """Whether the folder is of a cluster that was started or restored before."""
    return (path / "boots" / "apiserver-0").exists() or bool(matching(path, "data/store-*/*"))


def load_spec(path: Path, name: str = SPEC) -> ClusterSpec:
    """The cluster's spec, as `up` has saved it."""
    from cluster._library.lifecycle.whereabouts import elsewhere

    Layout.of(path).refuse_newer()
    file = path / name
    try:
        return stored_spec(json.loads(file.read_bytes()), place=name)
    except FileNotFoundError:
        if not has_run(path):
            others = ", ".join(sorted({found.name for found in visible_clusters(path.parent.parent)} - {path.name}))
            remedy = f"start one with {suggest(path, 'up')}" + (f", or name one of: {others}" if others else "")
            remedy += elsewhere(path)
            if path.name == HUB and (hubs := _hubs_in(path.parent)):
                remedy = f"the federation's hub is named by its folder: use --cluster {' or --cluster '.join(hubs)}"
            raise UsageError(f"there is no cluster {path.name!r} here", remedy=remedy, status=1) from None
        problem = "it is missing, and the cluster's data fits only the options that it had"
    except ValueError as error:
        problem = f"not JSON: {error}"
    except UsageError as error:
        problem = f"damaged, or written by another version: {error}"
    raise UsageError(problem, place=str(file), remedy=f"{suggest(path, 'doctor')} shows the way back", status=1)


def _hubs_in(state: Path) -> list[str]:
    hubs = []
    for file in sorted(state.glob(f"*/{SPEC}")):
        with suppress(UsageError):
            if load_spec(file.parent).federation is not None:
                hubs.append(file.parent.name)
    return hubs


def load_members(hub: Path) -> dict[str, ClusterSpec]:
    """Returns the spec of each cluster that runs in a hub's world, also of one that has left the hub."""
    folders = Layout.of(hub).members()
    federation = load_spec(hub).federation if folders and (hub / SPEC).exists() else None
    names = [name for name in (federation.members if federation else ()) if name in folders]
    return {name: load_spec(folders[name].root) for name in names if (folders[name].root / SPEC).exists()}


def stored_form(spec: ClusterSpec) -> dict[str, Any]:
    """Returns a spec as plain data.

    An earlier release refuses a key that it does not know. So a key that the first format lacked is left out if
    `stored_spec` reads the same value without it, and an old cluster that uses nothing new still opens there."""
    data = asdict(spec)
    absent = asdict(stored_spec({"profile": spec.profile}, SPEC))
    for name in _keys_after("store_options", data):
        if data[name] == absent[name]:
            del data[name]
    absent_times = asdict(stored_spec({"profile": spec.profile, "timing": {}}, SPEC).timing)
    for name in _keys_after("disruption_timeout", data["timing"]):
        if data["timing"][name] == absent_times[name]:
            del data["timing"][name]
    return data


def _keys_after(last: str, data: dict[str, Any]) -> list[str]:
    """Returns the fields that were added after the first format, whose last field was `last`."""
    names = list(data)
    return names[names.index(last) + 1 :]


def save_spec(path: Path, spec: ClusterSpec) -> None:
    """The next `up` and every command read the file; `doctor --fix` reads the copy."""
    data = json.dumps(stored_form(spec), indent=1).encode()
    for file in (path / SPEC, path / SPEC_COPY):
        if not file.exists() or file.read_bytes() != data:
            replace_file(file, data, 0o600, sync=file.name == SPEC)


class _StoreReach(IntEnum):
    """How well a master reaches the store, the best first. During an election no master knows a leader."""

    LEADER = 0
    NO_LEADER = 1
    NO_MEMBER = 2
    CUT_OFF = 3


class Session:
    """A connection to a cluster that is up: `async with Session("dev") as s: await (await s.client()).list("Pod")`.

    A session with `observer` injects faults or watches them, so no fault applies to its own requests."""

    def __init__(
        self, name: str, directory: Path | None = None, *, observer: bool = False, time: TimeUse = "drives"
    ) -> None:
        self.name = name
        self._time = time
        self._is_command = directory is None
        self._observer = observer
        self._joining = asyncio.Lock()
        self.folder = folder(name, directory)
        self.spec = load_spec(self.folder)
        self.is_simulated = is_simulated(self.folder)
        self._stack = AsyncExitStack()
        self._world: ProcWorld | None = None
        self._rpc: Rpc | None = None
        self._client: Client | None = None
        self._store: Store | None = None

    @classmethod
    def at(cls, where: Path, *, observer: bool = False, time: TimeUse = "drives") -> Session:
        return cls(where.name, where.parent.parent, observer=observer, time=time)

    async def __aenter__(self) -> Session:
        from cluster._world.proc.launch import is_running

        try:
            self._world = await connect_world(self.folder)
        except UsageError:
            if is_running(Layout.of(self.folder)):
                raise
            remedy = f"start it with {suggest(self.folder, 'up --world sim' if self.is_simulated else 'up')}"
            raise UsageError("no cluster is up here", place=str(self.folder), remedy=remedy, status=1) from None
        self._stack.push_async_callback(self._world.close)
        if self._time != "real" and self.is_simulated:
            self._enter_cluster_time()
        return self

    def _enter_cluster_time(self) -> None:
        from cluster._library.simulation.client.world import SimulatedWorld

        world = self.world
        assert isinstance(world, SimulatedWorld)
        world.link.only_looks = self._time == "looks"
        self._stack.enter_context(world.in_cluster_time(drives=self._time == "drives"))

        def say_if_stopped(began: float) -> None:
            if words := world.describe_stop(began):
                notice(f"note: {words}; {suggest(self.folder, 'time run')} lets it go on")

        if self._is_command and self._time != "follows":
            self._stack.callback(say_if_stopped, world.time())

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self._stack.aclose()

    @property
    def world(self) -> ProcWorld:
        assert self._world is not None
        return self._world

    async def rpc(self) -> Rpc:
        """This command's connection to the message bus."""
        async with self._joining:
            if self._rpc is None:
                name, machine = ("observer", "observer") if self._observer else ("cli", CLIENT_MACHINE)
                host = await self.world.join(self.world.unique(name), machine)
                self._rpc = Rpc(host, keepalive=self.spec.timing.watch_keepalive)
        return self._rpc

    async def client(self) -> Client:
        """A client of the apiservers that run, those first that reach the store's leader. UsageError if none runs."""
        if self._client is None:
            servers = await self._servers()
            if self._observer:  # it may outlast the faults that keep the others down
                servers += [name for name in apiservers(self.spec) if name not in servers]
            self._client = Client(await self.rpc(), servers, timeout=API_TIMEOUT, user="admin")
        return self._client

    @property
    def etcd(self) -> Etcd | None:
        return etcd_of(self.spec, str(self.folder / "pki"))

    async def store(self) -> Store:
        """A client of the store's members."""
        self._require_store()
        if self._store is None:
            from store.engines import engine

            self._store = engine(self.spec.engine, self.etcd).client(await self.rpc(), members(self.spec), None)
        return self._store

    def _require_store(self) -> None:
        if not self.spec.has_store:
            remedy = "`logs --component NAME` shows a host's log; for objects, start another cluster without --only"
            raise UsageError("this cluster has added hosts alone, and no store or API", place=self.name, remedy=remedy)

    async def _servers(self) -> list[str]:
        self._require_store()
        if self.spec.only:
            remedy = (
                f"{suggest(self.folder, 'store status')} shows it; for objects, start another cluster without --only"
            )
            raise UsageError("this cluster is the store alone, and has no API", place=self.name, remedy=remedy)
        status = await self.world.status()
        hosts = status["hosts"]
        running = [a for a in apiservers(self.spec) if hosts.get(a, {}).get("state") == "running"]
        if not running:
            remedy = suggest(self.folder, "restart apiserver-0")
            raise UsageError("no apiserver runs", place=self.name, remedy=remedy, status=1)
        if len(running) == 1 or not status["rules"]:
            return running
        rules = RuleSet(list(await self.world.rules_in_force()))
        reach = await asyncio.gather(*(self._store_reach(hosts, hosts[a]["machine"], rules) for a in running))
        return sorted(running, key=dict(zip(running, reach, strict=True)).__getitem__)

    async def _store_reach(self, hosts: Mapping[str, Any], machine: str, rules: RuleSet) -> _StoreReach:
        names = members(self.spec)
        here = next((m for m in names if m in hosts and hosts[m]["machine"] == machine), None)
        if here is None or hosts[here]["state"] != "running":
            return _StoreReach.NO_MEMBER
        # A member that was cut off a moment ago still names a leader, and a write sent that way would be in doubt.
        if is_cut_off(here, {name: hosts[name]["machine"] for name in names if name in hosts}, rules):
            return _StoreReach.CUT_OFF
        try:
            status = await (await self.store()).status(here, timeout=STORE_TIMEOUT)
        except StatusError:
            return _StoreReach.NO_LEADER
        return _StoreReach.LEADER if status.leader else _StoreReach.NO_LEADER

    async def require_running(self, host: str) -> None:
        """UsageError if `host` cannot answer, at once instead of after a timeout."""
        state = (await self.world.call("hosts")).get(host, {}).get("state", "gone")
        if state != "running":
            raise UsageError(f"{host} does not run ({state})", remedy=f"see {suggest(self.folder, 'status')}", status=1)
