"""Puts a disk behind a real file server, without a cluster. The test process plays the fork server and the
container."""

import os
import selectors
import signal
import stat
import time
from collections import Counter
from itertools import count
from pathlib import Path

import pytest

from cluster.faults.container_rules import VolumeFault
from cluster.faults.power import PowerCut
from cluster.proc.sandbox.served import fetch_tree
from cluster.proc.volumes.mounted import MountedVolume
from cluster.proc.volumes.servers import VolumeServers, unavailable
from tests.proc.harness import PATIENCE

POD = "default/db-0"


class Disk:
    """`mount` is the volume as a container sees it, and `folder` as it lies on the real disk."""

    def __init__(self, place, capacity=0):
        if why := unavailable():
            pytest.skip(f"volumes cannot be tracked here: {why}")
        self.folder = place / "disk/claim"
        self.folder.mkdir(parents=True, exist_ok=True)
        self.scratch = place / "scratch"
        paths = map(str, (self.folder, self.folder, self.folder.parent, self.scratch))
        names = {"pod": POD, "container": "db", "machine": "worker-0", "name": "data"}
        self.volume = MountedVolume("/data", *paths, capacity, **names)
        self.hits, self.killed = Counter(), []
        self._selector, self._versions, self._rules = selectors.DefaultSelector(), count(1), []
        self.servers = VolumeServers(self._selector, self._count, self.killed.extend, tracks=True)
        self._tree = None
        self.start()

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.stop()
        self._selector.close()

    def _count(self, rule, label, effect, hit, passed):
        self.hits[effect] += hit

    def until(self, condition):
        end = time.monotonic() + PATIENCE
        while not condition():
            assert time.monotonic() < end, "the file server has not answered"
            for key, events in self._selector.select(0.01):
                key.data(events)

    def start(self):
        self._unmount()
        self._tree = fetch_tree(self.servers.attach("container", [self.volume], has_namespaces=True)["/data"])
        self.mount = Path(f"/proc/self/fd/{self._tree}")

    def _unmount(self):
        if self._tree is not None:
            os.close(self._tree)
            self._tree = None

    def stop(self):
        """Ends the server as `capstan down` does."""
        self._unmount()
        self.servers.retire_all()
        self.until(lambda: not self._selector.get_map())
        while self.servers.pids:
            os.waitpid(self.servers.pids.pop(), 0)

    def kill_server(self):
        for pid in self.servers.pids:
            os.kill(pid, signal.SIGKILL)
        self.until(lambda: self.killed)

    def cut(self, unsynced="lost", order="posix", seed=0, restart=True):
        """Cuts the power, and with `restart` restores it. Returns the volume's loss."""
        losses = []
        self.servers.cut_power("worker-0", PowerCut(unsynced, order, seed), losses.extend)
        self.until(lambda: losses)
        self.stop()
        if restart:
            self.start()
        return losses[0]

    def open_files(self):
        """The kernel tells the server of a closed file a moment later."""
        (pid,) = self.servers.pids
        return [fd for fd in Path(f"/proc/{pid}/fd").iterdir() if Path(os.path.realpath(fd)).parent == self.folder]

    def strike(self, kind=VolumeFault, **fields):
        rule = kind(id=f"f{len(self._rules)}", src=(f"pod/{POD}",), **fields)
        self._update([*self._rules, rule], [rule])
        return rule

    def heal(self):
        self._update([], [])

    def _update(self, rules, added):
        self._rules = rules
        self.servers.update(next(self._versions), rules, added)
        self.until(lambda: self.servers.is_settled)


def sync(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        os.fsync(fd)
    finally:
        os.close(fd)


def save(path, data):
    """Writes a file so that it outlasts a power cut."""
    path.write_bytes(data)
    sync(path)
    sync(path.parent)


def contents(folder):
    """Returns all that is below a folder, but for times and numbers of inodes."""
    found = {}
    for path in folder.iterdir():
        status = path.lstat()
        if stat.S_ISDIR(status.st_mode):
            found[path.name] = status.st_mode, contents(path)
        else:
            data = os.readlink(path) if path.is_symlink() else path.read_bytes() if path.is_file() else None
            found[path.name] = status.st_mode, data
    return found
