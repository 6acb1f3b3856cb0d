"""Starts a file server for each disk that containers use, and talks to them. It runs in the fork server, and never
waits. It remembers the volumes of containers that have ended too, since a fault may still reach those."""

import itertools
import os
import selectors
import socket
import tempfile
import time
import traceback
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace
from functools import cache, partial
from pathlib import Path

from cluster.base.files.listing import matching
from cluster.base.files.state_folder import make_subfolder
from cluster.faults.container_rules import DAMAGES, SYNC_WAYS, CrashPoint, VolumeFault, out_of_reach_effect
from cluster.faults.power import CrashProgress, DiskLoss, PowerCut, Spared, VolumeLoss
from cluster.faults.rules import POD, Rule, to_data
from cluster.proc.remove_tree import remove_tree
from cluster.proc.sandbox.served import listen_in
from cluster.proc.sandbox.spec import SHARED_MEMORY_BYTES, Served, Tmpfs
from cluster.proc.syscalls import close_all_but
from cluster.proc.trial import try_in_child
from cluster.proc.volumes.memory import empty, files_of
from cluster.proc.volumes.mounted import MountedVolume, as_text
from cluster.proc.volumes.put_back import settle_put_back
from cluster.proc.volumes.record import INTERRUPTED
from cluster.supervisor.control_protocol import Message, SelectorConnection
from cluster.supervisor.os_process import default_signals, set_process_name

Counter = Callable[[str, str, str, int, int], None]
_Serve = Callable[[str, socket.socket, socket.socket], None]
_MOST_FILES = 20
_IDLE = 330.0
"""Seconds after its last container at which a disk has nothing unsynced any more, and needs no server."""


@cache
def unavailable() -> str:
    """Returns why volumes cannot be tracked on this machine, or "" if they can. The first call forks."""

    def trial() -> str:
        from cluster.proc.volumes import server

        try:
            server.enter_namespaces()
            server.mount(tempfile.gettempdir())
        except OSError as error:
            return f"this user {error.filename} ({error.strerror})"
        return ""

    answer = try_in_child(trial)
    return "a process that mounts a FUSE file system is killed" if answer is None else answer


@dataclass(slots=True)
class _Process:
    pid: int
    folder: str
    link: SelectorConnection
    asked: int = 0
    answered: int = 0
    is_cutting: bool = False
    counts: dict[tuple[str, str, str], tuple[int, int]] = field(default_factory=dict)
    waiting: dict[int, Callable[[Message | None], None]] = field(default_factory=dict)


@dataclass(slots=True)
class _Disk:
    """Describes one disk. `mounts` are by source. `users` are the running containers, each with its machine. `machines`
    are those that may have written since the last power cut. With `has_forgotten`, its server has ended by itself since
    then."""

    path: str
    scratch: str
    mounts: dict[str, list[MountedVolume]] = field(default_factory=dict)
    users: dict[str, MountedVolume] = field(default_factory=dict)
    machines: set[str] = field(default_factory=set)
    obstacle: str | None = None
    """None if it is tracked."""
    process: _Process | None = None
    idle_since: float = 0.0
    has_forgotten: bool = False
    is_stand_in: bool = False
    """Whether the disk has a crash state in the place of a pod's volumes. Then its server ends with its record."""

    def volumes(self) -> Iterator[MountedVolume]:
        return (each for some in self.mounts.values() for each in some)


class VolumeServers:
    """Runs the file servers of a cluster. `count` takes the evidence of rules. `on_loss` gets the ids of the containers
    whose server has ended."""

    def __init__(
        self, selector: selectors.BaseSelector, count: Counter, on_loss: Callable[[list[str]], None], *, tracks: bool
    ) -> None:
        self.progress: dict[str, CrashProgress] = {}
        self.pids: set[int] = set()
        self._selector, self._count, self._on_loss, self._tracks = selector, count, on_loss, tracks
        self._disks: dict[str, _Disk] = {}
        self._memory_servers: dict[str, _Process] = {}
        """By their scratch folders, of which each cluster has one."""
        self._rules: list[VolumeFault] = []
        self._version = 0
        self._numbers = itertools.count(1)
        self._cleared: set[str] = set()
        self._tidied = time.monotonic()
        self._recorded: dict[str, list[_Disk]] = {}
        """The disks of each record that is being made, by its folder."""

    @property
    def is_settled(self) -> bool:
        return all(each.process.answered >= each.process.asked for each in self._disks.values() if each.process)

    def close(self) -> None:
        """Closes only the descriptors: for a forked child."""
        for disk in self._disks.values():
            if disk.process:
                disk.process.link.close()
        for process in self._memory_servers.values():
            process.link.close()

    def retire_all(self) -> None:
        """Lets each server end with its last container."""
        for disk in self._disks.values():
            self._retire(disk)
        while self._memory_servers:
            self._memory_servers.popitem()[1].link.end()

    # ── containers ───────────────────────────────────────────────────────────────────────────────────────────

    def attach(self, id: str, volumes: Iterable[MountedVolume], *, has_namespaces: bool) -> dict[str, Served]:
        """Notes the volumes of a container that is about to start. Returns, by target, those that it has to get from a
        server. Raises OSError."""
        self._tidy()
        served = {}
        for volume in volumes:
            disk = self._disks.setdefault(volume.disk, _Disk(volume.disk, volume.scratch))
            if not self._tracks or volume.in_memory:
                disk.obstacle = ""
            elif why := unavailable() if has_namespaces else "its containers have no namespaces":
                disk.obstacle = why
            if disk.machines - {volume.machine} and not disk.users:  # a disk is synced before it leaves its node
                self._retire(disk)
            disk.machines.add(volume.machine)
            disk.users[id] = volume
            running = {each.label for each in disk.users.values()}
            others = [each for each in disk.mounts.get(volume.source, ()) if each.label in running]
            others = [each for each in others if (each.label, each.target) != (volume.label, volume.target)]
            self._set_mounts(disk, volume.source, [*others, volume])
            asked = volume.on_disk(volume.source), volume.pod, volume.container
            if disk.obstacle is None:
                served[volume.target] = Served(self._process(disk).folder, *asked)
            elif volume.in_memory and has_namespaces:
                tmpfs = Tmpfs(volume.volume, volume.capacity)
                served[volume.target] = Served(self._memory_server(disk.scratch).folder, *asked, tmpfs)
            self._note_unreached(disk, [volume], self._rules)
        return served

    def shared_memory(self, folder: str, scratch: str, pod: str, container: str) -> Served:
        """Returns the way to the tmpfs that takes the place of a pod's folder for /dev/shm. Raises OSError."""
        return Served(self._memory_server(scratch).folder, b".", pod, container, Tmpfs(folder, SHARED_MEMORY_BYTES))

    def detach(self, id: str, volumes: Iterable[MountedVolume]) -> None:
        for disk in filter(None, (self._disks.get(each.disk) for each in volumes)):
            disk.users.pop(id, None)
            disk.idle_since = time.monotonic()

    def resize(self, volume: str, capacity: int) -> None:
        for disk in self._disks.values():
            for source, mounts in list(disk.mounts.items()):
                if any(each.volume == volume for each in mounts):
                    self._set_mounts(disk, source, [replace(each, capacity=capacity) for each in mounts])

    def _set_mounts(self, disk: _Disk, source: str, mounts: list[MountedVolume]) -> None:
        known = (mounts or disk.mounts[source])[0]
        disk.mounts[source] = mounts
        if not mounts:
            del disk.mounts[source]
        if disk.process:
            order = {"op": "mounts", "source": known.on_disk(source), "mounts": list(map(asdict, mounts))}
            disk.process.link.send(order)

    def _tidy(self, *, at_once: bool = False) -> None:
        """Forgets the volumes that the kubelet has erased, and ends the servers that have nothing to do."""
        now = time.monotonic()
        if not at_once and now < self._tidied + 10.0:
            return
        self._tidied = now
        for disk in self._real_disks():
            for source in [each for each in disk.mounts if not os.path.lexists(each)]:
                self._set_mounts(disk, source, [])
            if not disk.users and (not disk.mounts or now > disk.idle_since + _IDLE):
                self._retire(disk)
            if not disk.users and not disk.mounts:
                del self._disks[disk.path]

    def sync(self, volume: MountedVolume, done: Callable[[int], None]) -> None:
        """Syncs the disks of a container's machine, and calls `done` with the error of that, or 0."""
        disks = [each for each in self._disks.values() if each.process and volume.machine in each.machines]
        order = {"op": "sync", "pod": volume.pod, "container": volume.container}
        self._ask(disks, order, lambda answers: done(max([0, *(each["error"] for each in answers if each)])))

    def sync_all(self, done: Callable[[], None]) -> None:
        """Syncs every disk in no container's name, so that no fault meets it."""
        self._ask(list(self._disks.values()), {"op": "sync", "pod": "", "container": ""}, lambda _: done())

    # ── records ──────────────────────────────────────────────────────────────────────────────────────────────

    def begin_record(self, folder: str, pod: str, stand_in: str, done: Callable[[str], None]) -> None:
        """Records the calls on a pod's volumes in a folder. With `stand_in` it records the folders in that one, which
        the pod is about to get in their place. `done` gets the reason why that is not possible, or ""."""
        volumes = {each.name: each for each in self._volumes_of(pod) if os.path.isdir(each.volume)}
        mounts = {name: each.target if each.source == each.volume else "" for name, each in volumes.items()}
        if stand_in:
            scratch = next(iter(volumes.values())).scratch
            self._disks[stand_in] = _Disk(stand_in, scratch, is_stand_in=True)
            volumes = {name: replace(v, disk=stand_in, volume=f"{stand_in}/{name}") for name, v in volumes.items()}
        disks = [self._disks[path] for path in dict.fromkeys(each.disk for each in volumes.values())]
        if not disks:
            return done("it has no volume on a disk")
        if untracked := next((disk for disk in disks if disk.obstacle is not None), None):
            return done(_why_untracked(untracked))
        orders = []
        for number, disk in enumerate(disks):
            self._process(disk)
            own = [(name, v.on_disk(v.volume), mounts[name]) for name, v in volumes.items() if v.disk == disk.path]
            orders.append({"op": "record", "folder": f"{folder}/{number}", "volumes": own, "first": number << 40})
        self._recorded[folder] = disks
        return self._ask_each(disks, orders, lambda answers: done(_problem_in(answers)))

    def _real_disks(self) -> list[_Disk]:
        return [disk for disk in self._disks.values() if not disk.is_stand_in]

    def _volumes_of(self, pod: str) -> list[MountedVolume]:
        volumes = [each for disk in self._real_disks() for each in disk.volumes()]
        return [each for each in volumes if each.pod == pod and not each.in_memory]

    def end_record(self, folder: str, done: Callable[[str], None]) -> None:
        """Ends a record. `done` gets the reason why it is not whole, or ""."""
        disks = self._recorded.pop(folder, [])

        def ended(answers: list[Message | None]) -> None:
            for disk in disks:
                if disk.is_stand_in:
                    self._retire(self._disks.pop(disk.path))
            done(_problem_in(answers))

        orders = [{"op": "end-record", "folder": f"{folder}/{number}"} for number in range(len(disks))]
        self._ask_each(disks, orders, ended)

    # ── faults ───────────────────────────────────────────────────────────────────────────────────────────────

    def update(self, version: int, rules: Iterable[Rule], added: Iterable[Rule]) -> None:
        """Passes the rules on. `rules` are all that are in force, and `added` those among them that were not before."""
        self._version, self._rules = version, [rule for rule in _of_volumes(rules) if rule.way not in DAMAGES]
        new = _of_volumes(added)
        self._note_only_memory(new)
        for disk in self._disks.values():
            self._note_unreached(disk, disk.volumes(), new)
            for rule in (each for each in new if each.way in DAMAGES):
                met = [each for each in disk.volumes() if each.is_met_by(rule) and os.path.lexists(each.source)]
                try:
                    if met:
                        self._process(disk).link.send({"op": "damage", "rule": to_data(rule)})
                except OSError as error:
                    self._count(rule.id, met[0].label, out_of_reach_effect(f"{error.strerror}"), 0, 1)
            if disk.process:
                self._send_rules(disk.process, disk)

    def _send_rules(self, process: _Process, disk: _Disk) -> None:
        process.asked, rules = self._version, self._rules if disk.obstacle is None else []
        process.link.send({"op": "rules", "version": self._version, "rules": list(map(to_data, rules))})

    def _note_unreached(self, disk: _Disk, volumes: Iterable[MountedVolume], rules: Iterable[VolumeFault]) -> None:
        needing = list(filter(_needs_tracking, rules))
        for volume in volumes if disk.obstacle is not None else ():
            for rule in (each for each in needing if volume.is_met_by(each) and not volume.in_memory):
                self._count(rule.id, volume.label, out_of_reach_effect(_why_untracked(disk)), 0, 1)

    def _note_only_memory(self, rules: Iterable[VolumeFault]) -> None:
        """A volume in memory keeps a fault out of reach only if that meets no other, and names the volume's pod."""
        for rule in filter(_needs_tracking, rules):
            met = [each for disk in self._disks.values() for each in disk.volumes() if each.is_met_by(rule)]
            if all(each.in_memory for each in met):
                for volume in (each for each in met if POD + each.pod in rule.src):
                    why = f"{volume.target} is in memory, where a sync means nothing; `poweroff` empties it"
                    self._count(rule.id, volume.label, out_of_reach_effect(why), 0, 1)

    def _empty_memory(self, machine: str) -> list[VolumeLoss]:
        losses: list[VolumeLoss] = []
        for disk in self._disks.values():
            if own := [each for each in disk.volumes() if each.in_memory and each.machine == machine]:
                of_disk = empty(files_of(disk.path))
                losses += (_loss_in(each, of_disk) for each in own)
        return losses

    def cut_power(self, machine: str, cut: PowerCut, done: Callable[[list[VolumeLoss]], None]) -> None:
        """Lets a machine's disks lose what was not synced, and its memory everything. Call it when its containers have
        been killed."""
        self._tidy(at_once=True)
        of_memory = self._empty_memory(machine)
        disks = [each for each in self._disks.values() if machine in each.machines]
        outlooks = [_switch_off(disk, machine) for disk in disks]
        struck = [disk for disk, each in zip(disks, outlooks, strict=True) if each.is_served]

        def answered(answers: list[Message | None]) -> None:
            left = iter(answers)
            losses = [loss for each in outlooks for loss in each.losses(next(left) if each.is_served else None)]
            done(list({(each.pod, each.mount): each for each in (*losses, *of_memory)}.values()))

        for disk in struck:
            assert disk.process is not None
            disk.process.is_cutting = True
        self._ask(struck, {"op": "cut", "cut": asdict(cut)}, answered)
        for disk in struck:
            disk.process = None

    # ── the servers ──────────────────────────────────────────────────────────────────────────────────────────

    def _ask(self, disks: Sequence[_Disk], order: Message, done: Callable[[list[Message | None]], None]) -> None:
        self._ask_each(disks, [order] * len(disks), done)

    def _ask_each(
        self, disks: Sequence[_Disk], orders: Sequence[Message], done: Callable[[list[Message | None]], None]
    ) -> None:
        """Calls `done` with the answer of each disk's server, which is None if it has none or that has ended."""
        answers: dict[int, Message | None] = {}

        def answered(index: int, answer: Message | None) -> None:
            answers[index] = answer
            if len(answers) == len(disks):
                done([answers[at] for at in range(len(disks))])

        if not disks:
            done([])
        for index, disk in enumerate(disks):
            if disk.process is None:
                answered(index, None)
            else:
                disk.process.waiting[number := next(self._numbers)] = partial(answered, index)
                disk.process.link.send({**orders[index], "req": number})

    def _retire(self, disk: _Disk) -> None:
        process, disk.process = disk.process, None
        disk.machines.clear()
        if process is not None:
            process.link.end()

    def _process(self, disk: _Disk) -> _Process:
        if disk.process is not None:
            return disk.process
        disk.process = process = self._fork(disk.scratch, partial(_serve_disk, disk.path), partial(self._on_end, disk))
        for source, mounts in list(disk.mounts.items()):
            self._set_mounts(disk, source, mounts)
        self._send_rules(process, disk)
        return process

    def _memory_server(self, scratch: str) -> _Process:
        if scratch not in self._memory_servers:
            self._memory_servers[scratch] = self._fork(scratch, _serve_memory, partial(self._on_memory_lost, scratch))
        return self._memory_servers[scratch]

    def _on_memory_lost(self, scratch: str, process: _Process) -> None:
        """Ends the containers that have the old file systems, which they could not share with later ones."""
        if self._memory_servers.pop(scratch, None) is None:
            return
        remove_tree(Path(process.folder))
        for disk in self._disks.values():
            if disk.scratch == scratch and any(each.in_memory for each in disk.volumes()):
                self._retire(disk)
                self._on_loss(list(disk.users))

    def _fork(self, scratch: str, serve: _Serve, on_end: Callable[[_Process], None]) -> _Process:
        if scratch not in self._cleared:  # of a cluster that was killed
            for left in matching(Path(scratch), "*"):
                settle_put_back(os.fsencode(left))
            remove_tree(Path(scratch))
            self._cleared.add(scratch)
        make_subfolder(Path(scratch))
        os.mkdir(folder := f"{scratch}/{next(self._numbers)}")
        ours, theirs = socket.socketpair()
        with theirs, listen_in(folder) as listener:
            if not (pid := os.fork()):
                _become_server(serve, folder, theirs, listener)
        link = SelectorConnection(self._selector, ours, lambda _, m: self._hear(process, m), lambda _: on_end(process))
        process: _Process = _Process(pid, folder, link)
        self.pids.add(pid)
        return process

    def _hear(self, process: _Process, message: Message) -> None:
        if "req" in message:
            return process.waiting.pop(message["req"])(message)
        process.answered = max(process.answered, message["version"])
        for rule, label, effect, hit, passed in message["counts"]:
            before, process.counts[rule, label, effect] = (
                process.counts.get((rule, label, effect), (0, 0)),
                (hit, passed),
            )
            self._count(rule, label, effect, hit - before[0], passed - before[1])
        for rule, data in message["progress"].items():
            known = self.progress.get(rule, CrashProgress())
            if not known.is_reached and data["count"] >= known.count:
                self.progress[rule] = CrashProgress(**data)
        return None

    def _on_end(self, disk: _Disk, process: _Process) -> None:
        if process.is_cutting or disk.process is process:  # one that was retired is still at work in its folder
            settle_put_back(os.fsencode(process.folder))
            remove_tree(Path(process.folder))
        while process.waiting:
            process.waiting.popitem()[1](None)
        if disk.process is process:  # its mounts are dead, so their containers have to start anew
            disk.process, disk.has_forgotten = None, True
            self._on_loss(list(disk.users) if disk.obstacle is None else [])


@dataclass(frozen=True, slots=True)
class _Outlook:
    """Says what a power cut can do to the `volumes` that one machine has on a disk. If the disk `is_served`, its server
    carries the cut out."""

    volumes: list[MountedVolume]
    spared: Spared
    obstacle: str = ""
    is_served: bool = False

    def losses(self, answer: Message | None) -> list[VolumeLoss]:
        if self.is_served and answer is None:
            return [VolumeLoss(each.pod, each.target, spared="interrupted") for each in self.volumes]
        of_disk = DiskLoss.from_data(answer["loss"]) if answer else DiskLoss()
        losses = [_loss_in(each, of_disk) for each in self.volumes]
        return [each if each.spared else replace(each, spared=self.spared, obstacle=self.obstacle) for each in losses]


def _switch_off(disk: _Disk, machine: str) -> _Outlook:
    disk.machines.discard(machine)
    disk.users = {id: each for id, each in disk.users.items() if each.machine != machine}
    own = [each for each in disk.volumes() if each.machine == machine and not each.in_memory]
    if disk.obstacle is not None:
        return _Outlook(own, "untracked", disk.obstacle)
    if disk.machines:
        return _Outlook(own, "shared")
    has_forgotten, disk.has_forgotten = disk.has_forgotten, False
    return _Outlook(own, "forgotten" if has_forgotten else "", is_served=disk.process is not None)


def _why_untracked(disk: _Disk) -> str:
    if disk.obstacle:
        return f"its volumes cannot be tracked: {disk.obstacle}"
    remedy = "start the cluster with `up --track-volumes`, or give the scenario `trackVolumes: true`"
    return f"its volumes are not tracked; {remedy}"


def _problem_in(answers: Iterable[Message | None]) -> str:
    problems = (INTERRUPTED if answer is None else answer["problem"] for answer in answers)
    return next(filter(None, problems), "")


def _needs_tracking(rule: VolumeFault) -> bool:
    return rule.way in SYNC_WAYS or isinstance(rule, CrashPoint)


def _of_volumes(rules: Iterable[Rule]) -> list[VolumeFault]:
    return [rule for rule in rules if isinstance(rule, VolumeFault)]


def _loss_in(volume: MountedVolume, of_disk: DiskLoss) -> VolumeLoss:
    """Returns a volume's part of what its disk has lost, with the paths that its container sees."""
    source = as_text(volume.on_disk(volume.source))

    def is_own(path: str) -> bool:
        return f"{path}/".startswith(f"{source}/")

    def as_seen(path: str) -> str:
        return volume.target + path.removeprefix(source)

    named = [replace(each, path=as_seen(each.path)) for each in of_disk.files if is_own(each.path)]
    worst = sorted(named, key=lambda each: (-each.bytes, -each.names))[:_MOST_FILES]
    loss = VolumeLoss(volume.pod, volume.target, sum(f.bytes for f in named), sum(f.names for f in named), tuple(worst))
    left = sorted(filter(is_own, of_disk.unfinished))[:_MOST_FILES]
    if not left:
        return loss
    return replace(
        loss, spared="incomplete", obstacle=of_disk.unfinished[left[0]], unfinished=tuple(map(as_seen, left))
    )


def _serve_disk(disk: str, folder: str, link: socket.socket, listener: socket.socket) -> None:
    from cluster.proc.volumes import server  # a cluster without volumes does without this import

    set_process_name("volume-server")
    if has_tmpfs := files_of(disk) != disk:
        os.chdir(files_of(disk))  # from a user namespace of its own it could not follow that link
    with suppress(OSError):  # without namespaces it can still damage files
        server.enter_namespaces()
    os.umask(0)
    if not has_tmpfs:
        os.chdir(disk)
    server.Server(folder, link, listener).run()


def _serve_memory(folder: str, link: socket.socket, listener: socket.socket) -> None:
    from cluster.proc.volumes import memory_server

    set_process_name("memory-server")
    memory_server.serve(folder, link, listener)


def _become_server(serve: _Serve, folder: str, link: socket.socket, listener: socket.socket) -> None:
    """Turns a forked child into a server. It does not die with its parent, because the containers that do still have
    pages to write."""
    try:
        os.setsid()
        default_signals()
        close_all_but([link.fileno(), listener.fileno()])
        serve(folder, link, listener)
    except BaseException:
        traceback.print_exc()
    finally:
        os._exit(1)
