"""This process serves one disk. It mounts the disk in a namespace of its own, when the first container asks.

The fork server's orders come over a socket, in the frames of `control_protocol.py`:

    {op: mounts, source, mounts: [MountedVolume]}   those that show this source now
    {op: damage, rule}
    {op: rules, version, rules}     -> {version, counts, progress}, when they hold; the same comes unasked now and then
    {op: sync, req, pod, container} -> {req, error}      a program has called sync(2) or syncfs(2)
    {op: record, req, folder, volumes, first}  -> {req, problem}    it has copied the volumes, and records their calls
    {op: end-record, req, folder}              -> {req, problem}
    {op: cut, req, cut}             -> {req, loss: DiskLoss}, and then the process ends

A container that starts connects to the socket in the server's folder, and gets a mount of its source. When the fork
server has gone, the process serves until the last container has, so that the pages of mappings still arrive.
"""

import math
import os
import re
import select
import socket
import threading
import time
import traceback
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import NoReturn

from cluster.bus.wire import unpack
from cluster.faults.container_rules import VolumeFault, any_rule_from_data
from cluster.faults.power import PowerCut
from cluster.proc.remove_tree import remove_tree
from cluster.proc.sandbox import kernel, namespaces
from cluster.proc.volumes import protocol
from cluster.proc.volumes.damage import damage
from cluster.proc.volumes.faults import DiskFaults
from cluster.proc.volumes.filesystem import FileSystem
from cluster.proc.volumes.mounted import MountedVolume
from cluster.proc.volumes.requests import Requests
from cluster.proc.volumes.space import Space
from cluster.supervisor.control_protocol import FrameReader, Message, encode_frame

_THREADS = 3
_REPORT_EVERY, _WRITE_BACK_EVERY = 0.25, 10.0
RECOUNT_EVERY, _RECOUNT_SHARE = 2.0, 0.01
"""The least seconds between two recounts of the claims, and the most of one core that they take. More would show
sooner what the user has changed in a claim's folder."""
_LAST_WORK = 5.0
"""Seconds for which it serves after the fork server has gone."""
_FLUSH = 1.0
"""Seconds that a power cut waits for the pages of mappings. Those that come later are lost without being counted."""


def enter_namespaces() -> None:
    """Lets this process mount, and use its user's files whatever their modes are."""
    with kernel.doing("make namespaces"):
        namespaces.enter_user(0, 0)
        kernel.unshare(kernel.NEW_MOUNTS)
        kernel.make_mounts_private()


def mount(target: str) -> int:
    """Mounts an empty FUSE file system, and returns the descriptor on which its requests arrive."""
    with kernel.doing("open /dev/fuse"):
        device = os.open("/dev/fuse", os.O_RDWR)
    with kernel.doing("mount a FUSE file system"):
        kernel.mount("fuse", target, f"fd={device},rootmode=40000,user_id=0,group_id=0,default_permissions")
    return device


class Server:
    """Serves the working directory, which is the disk. `folder` is the server's own, which it removes in the end."""

    def __init__(self, folder: str, link: socket.socket, listener: socket.socket) -> None:
        self._folder, self._mount = folder, f"{folder}/mount"
        self._link, self._listener, self._sending = link, listener, threading.Lock()
        self._woken, self._wake = os.pipe2(os.O_NONBLOCK)
        self._files, self._faults = FileSystem(os.fsencode(folder)), DiskFaults()
        self._requests = Requests(self._files, self._faults, self._wake_up)
        self._readers: list[threading.Thread] = []
        self._stale: list[bytes] = []
        """Notices for the kernel about what has changed behind it."""
        self._version = 0
        self._reported: Message = {}

    def run(self) -> NoReturn:
        reader, written_back = FrameReader(), time.monotonic()
        while True:
            pause = _REPORT_EVERY if self._faults.rules else _WRITE_BACK_EVERY
            pause = max(0.0, min(pause, self._requests.next_look() - time.monotonic()))
            poll = select.poll()
            for each in (self._link, self._listener, self._woken):
                poll.register(each, select.POLLIN)
            ready = {fd for fd, _ in poll.poll(math.ceil(1000 * pause))}
            if self._link.fileno() in ready:  # first, for it describes the container that may be waiting
                self._obey(reader)
            elif self._listener.fileno() in ready:
                self._admit(self._listener.accept()[0])
            with suppress(BlockingIOError):
                os.read(self._woken, 4096)
            self._requests.release()
            self._report(at_once=self._faults.is_stalled)
            if (now := time.monotonic()) > written_back + _WRITE_BACK_EVERY:
                with self._requests.lock:
                    self._files.durability.write_back(written_back := now)

    def _wake_up(self) -> None:
        with suppress(BlockingIOError):
            os.write(self._wake, b".")

    def _obey(self, reader: FrameReader) -> None:
        try:
            data = self._link.recv(1 << 20)
        except ConnectionResetError:
            data = b""
        if not data:
            self._finish()
        orders: dict[str, Callable[[Message], object]] = {
            "mounts": self._set_mounts,
            "rules": self._set_rules,
            "damage": self._damage,
            "sync": lambda order: _in_thread(lambda: self._sync(order)),
            "record": lambda order: _in_thread(lambda: self._record(order)),
            "end-record": self._end_record,
            "cut": self._cut,
        }
        for order in reader.feed(data):
            orders[order["op"]](order)

    def _send(self, message: Message) -> None:
        with self._sending, suppress(OSError):
            self._link.sendall(encode_frame(message))

    def _report(self, *, at_once: bool) -> None:
        if not at_once and time.monotonic() < self._reported.get("at", 0.0) + _REPORT_EVERY:
            return
        with self._requests.lock:
            counts = [[*key, *pair] for key, pair in self._faults.counts.items()]
            progress = {id: asdict(each) for id, each in self._faults.progress.items()}
            report = {"version": self._version, "counts": counts, "progress": progress}
            is_new = report != self._reported.get("report")
            self._reported = {"at": time.monotonic(), "report": report}
        if is_new:
            self._send(report)

    # ── containers ───────────────────────────────────────────────────────────────────────────────────────────

    def _set_mounts(self, order: Message) -> None:
        mounts = [MountedVolume(**each) for each in order["mounts"]]
        with self._requests.lock:
            self._faults.mounts[order["source"]] = mounts
            if not mounts:
                del self._faults.mounts[order["source"]]
            for each in mounts:
                path = each.on_disk(each.volume)
                self._files.spaces.setdefault(path, Space(path)).capacity = each.capacity
            if self._faults.rules:
                self._fill()

    def _admit(self, sock: socket.socket) -> None:
        if not self._readers:
            os.mkdir(self._mount)
            self._requests.device = mount(self._mount)
            self._readers = [_in_thread(self._requests.serve) for _ in range(_THREADS)]
            _in_thread(self._recount)
        _in_thread(lambda: self._hand_out(sock))  # a held request may lock a folder on its way

    def _recount(self) -> NoReturn:
        cost = 0.0
        while True:
            time.sleep(max(RECOUNT_EVERY, cost / _RECOUNT_SHARE))
            began = time.thread_time()
            for space in list(self._files.spaces.values()):
                space.recount(self._requests.lock)
            cost = time.thread_time() - began

    def _hand_out(self, sock: socket.socket) -> None:
        with sock, suppress(OSError):  # the container then fails to start, and says so
            source, pod, container = unpack(sock.recv(1 << 16))
            tree = kernel.clone_tree(os.path.join(self._mount, os.fsdecode(source)))
            try:
                number = re.findall(r"mnt_id:\s*(\d+)", Path(f"/proc/self/fdinfo/{tree}").read_text())[0]
                self._faults.users[int(number)] = pod, container
                socket.send_fds(sock, [b"."], [tree])
            finally:
                os.close(tree)

    # ── faults ───────────────────────────────────────────────────────────────────────────────────────────────

    def _set_rules(self, order: Message) -> None:
        rules = [rule for rule in map(any_rule_from_data, order["rules"]) if isinstance(rule, VolumeFault)]
        with self._requests.lock:
            before = self._faults.rules
            self._faults.set_rules(rules)
            self._fill()
            self._files.keeps_cache = not any("read" in rule.calls for rule in rules)
            if any("read" in rule.calls for rule in rules if rule not in before):  # or they would meet no read
                self._stale += (protocol.forget_contents(node) for node in self._files.inodes.by_node)
            stale, self._stale = self._stale, []
        self._requests.release(everything=any(rule.seconds and rule not in rules for rule in before))

        def settle() -> None:
            self._notify(stale)
            self._version = max(self._version, order["version"])
            self._report(at_once=True)

        _in_thread(settle) if stale else settle()  # a notice waits for the pages that held requests have locked

    def _fill(self) -> None:
        by_volume: dict[bytes, list[MountedVolume]] = {}
        for each in (each for mounts in self._faults.mounts.values() for each in mounts):
            by_volume.setdefault(each.on_disk(each.volume), []).append(each)
        for path, space in self._files.spaces.items():
            space.on_refusal = self._faults.filling(by_volume.get(path, ()))

    def _notify(self, notices: Iterable[bytes]) -> None:
        for notice in notices if self._readers else ():
            with suppress(OSError):  # the kernel has forgotten it already
                os.write(self._requests.device, notice)

    def _damage(self, order: Message) -> None:
        rule, done = any_rule_from_data(order["rule"]), set[int]()
        assert isinstance(rule, VolumeFault)
        with self._requests.lock:
            for volume in (each for mounts in self._faults.mounts.values() for each in mounts if each.is_met_by(rule)):
                if rule.way == "wipe":  # or a power cut would bring back what was removed before
                    self._files.durability.names.commit_below(volume.on_disk(volume.source))
                self._files.space_of(volume.on_disk(volume.source)).forget()
                for found, effect, is_hit in damage(rule, volume, done):
                    self._faults.count(rule, volume, effect, is_hit)
                    if is_hit:
                        self._files.recorders.spoil("a fault has damaged files")
                        self._stale += self._files.changed_outside(found, is_removed=rule.way == "wipe")

    def _flush_mappings(self) -> None:
        """Closing a file makes the kernel send the pages that its mappings have changed."""
        with self._requests.lock:
            inodes = [each for each in self._files.mappable if each.links]
        for inode in inodes:
            with suppress(OSError):
                os.close(os.open(os.path.join(os.fsencode(self._mount), inode.path), os.O_RDONLY | os.O_NOFOLLOW))

    def _sync(self, order: Message) -> None:
        self._flush_mappings()
        caller, durability = (order["pod"], order["container"]), self._files.durability
        while True:
            with self._requests.lock:
                if not self._faults.is_stalled:
                    unsynced = durability.unsynced_paths() if self._faults.rules else ()
                    effect = self._faults.meet_whole_sync(caller, unsynced)
                    if effect.thwarted_by:
                        durability.sync_except(partial(self._faults.is_covered, effect.thwarted_by))
                        self._files.recorders.spoil("a fault has met a sync of the whole disk")
                    else:
                        durability.sync_all()
                        self._files.recorders.synced_all()
                    break
            time.sleep(0.02)
        self._wake_up()
        time.sleep(effect.seconds)
        self._send({"req": order["req"], "error": effect.error})

    def _record(self, order: Message) -> None:
        self._flush_mappings()
        volumes = {name: (path, mount) for name, path, mount in order["volumes"]}
        with self._requests.lock:
            problem = self._files.recorders.begin(order["folder"], volumes, order["first"])
        self._send({"req": order["req"], "problem": problem})

    def _end_record(self, order: Message) -> None:
        with self._requests.lock:
            problem = self._files.recorders.end(order["folder"], self._files.durability)
        self._send({"req": order["req"], "problem": problem})

    # ── the end ──────────────────────────────────────────────────────────────────────────────────────────────

    def _cut(self, order: Message) -> NoReturn:
        if not self._faults.is_stalled:
            _in_thread(self._flush_mappings).join(_FLUSH)
        self._report(at_once=True)
        self._requests.lock.acquire()
        loss = self._files.durability.cut(PowerCut(**order["cut"]))
        self._send({"req": order["req"], "loss": asdict(loss)})
        self._end()

    def _finish(self) -> NoReturn:
        self._set_rules({"rules": [], "version": 0})
        if self._readers:
            kernel.unmount(self._mount)
            self._readers[0].join(_LAST_WORK)
        self._requests.lock.acquire()
        self._end()

    def _end(self) -> NoReturn:
        with suppress(OSError):  # a thread of this process that waited for its own mount could never end
            kernel.unmount(self._mount, force=True)
        remove_tree(Path(self._folder))
        os._exit(0)


def _in_thread(work: Callable[[], None]) -> threading.Thread:
    def guarded() -> None:
        try:
            work()
        except BaseException:
            try:
                traceback.print_exc()
            finally:  # also if the log cannot be written, or callers would wait for this thread for ever
                os._exit(1)

    thread = threading.Thread(target=guarded, daemon=True)
    thread.start()
    return thread
