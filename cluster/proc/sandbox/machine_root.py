"""The root of a container with a built-in image: the machine's system folders, none of which it can change.

The container's own folder (`Sandbox.upper`) is the root. A system folder that it lacks is bound into it
read-only. One that it has too is merged by an overlay, which writes into the container's. The kernel refuses an overlay
over a folder with mounts below it, as / is: there the same two rules are applied one level down.
"""

import os
import stat
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

from cluster.proc.remove_tree import make_accessible
from cluster.proc.sandbox import kernel
from cluster.proc.sandbox.spec import SYSTEM, Sandbox, is_within

OWN = ("/dev", "/proc", "/run", "/sys", "/tmp")
EMPTY = ("/home", "/media", "/mnt", "/opt", "/root", "/srv", "/var/cache", "/var/lib", "/var/log", "/var/tmp")
"""Every image has these folders."""
LINKS = ("/var/lock", "/var/run")
WRITABLE = ("/etc", "/usr/local/bin", "/usr/share")
"""Folders in which scripts expect to write. They are made in the container's layer beforehand, because the machine's
root owns them and an overlay cannot copy up a folder of another owner."""


def mount_overlay(lower: Sequence[str], upper: str, work: str) -> None:
    """Mounts the folders `lower`, the highest first, below `upper` and in its place."""
    with ExitStack() as stack:
        # Descriptors are short, and have none of the commas and colons that separate the options.
        fds = [os.open(path, os.O_PATH | os.O_DIRECTORY) for path in (upper, work, *lower)]
        for fd in fds:
            stack.callback(os.close, fd)
        top, scratch, *rest = (f"/proc/self/fd/{fd}" for fd in fds)
        # Without `volatile` the end of each container would sync the whole disk, for a layer that is thrown away.
        options = f"userxattr,volatile,upperdir={top},workdir={scratch},lowerdir={':'.join(rest)}"
        kernel.mount("overlay", upper, options)
    # The kernel has filled `work` with entries of mode 000, at which the user's `rm -rf` would stop after a crash.
    make_accessible(Path(work))


def build_machine_root(sandbox: Sandbox, cwd: str) -> list[str]:
    """Mounts the root at `sandbox.upper`. Returns the paths in the container of those mounts that it can write to."""
    with kernel.doing("show the machine's files"):
        return _MachineRoot(sandbox).build(cwd)


class _MachineRoot:
    def __init__(self, sandbox: Sandbox) -> None:
        self._sandbox = sandbox
        self._root = os.path.realpath(sandbox.upper)
        self._hidden = {
            *(f"/{name}" for name in os.listdir("/") if f"/{name}" not in SYSTEM),
            *map(_resolved, sandbox.hidden),
        }
        self._writable = ["/"]
        self._made = {"/"}

    def build(self, cwd: str) -> list[str]:
        parents = (os.path.dirname(path) for path in (*self._hidden, *(bind.target for bind in self._sandbox.binds)))
        for folder in {*OWN, *EMPTY, *map(os.path.realpath, {*WRITABLE, cwd, *parents})}:
            self._make_own(folder)
        os.chmod(f"{self._root}/tmp", 0o1777)
        shown = [path for path in self._sandbox.shown if is_within(path, self._hidden) and os.path.exists(path)]
        shown = [path for path in shown if not _below(path, shown)]
        links = {path for path in (*LINKS, *shown) if os.path.islink(path)}
        trees = [(kernel.clone_tree(path, read_only=True), path) for path in shown if path not in links]
        # Trees are cloned before the first is attached: the machine's folder with this root in it would bring them all.
        for tree, path in (*self._split(""), *trees):
            self._attach(tree, path)
        for path in links:
            self._make(os.path.dirname(path))
            with suppress(FileExistsError):
                os.symlink(os.readlink(path), self._root + path)
        # A root has to be a mount. It becomes one last, since an overlay's two folders must lie in the same one.
        kernel.attach(kernel.clone_tree(self._root), self._root)
        return self._writable

    def _make_own(self, folder: str) -> None:
        """Makes a folder in the container's layer, and hides the machine's unless the two can be merged."""
        for path in self._make(folder):
            if os.path.lexists(path) and not (os.path.isdir(path) and os.access(path, os.R_OK | os.X_OK)):
                self._hidden.add(path)

    def _make(self, folder: str) -> list[str]:
        """Makes a folder and those above it in the container's layer. Returns the ones that it had not made before."""
        if folder in self._made:
            return []
        above = self._make(os.path.dirname(folder))
        with suppress(FileExistsError):
            os.mkdir(self._root + folder)
        self._made.add(folder)
        return [*above, folder]

    def _split(self, folder: str) -> list[tuple[int, str]]:
        """Shows the entries of a machine's folder one by one. Returns the bind mounts that are still to be attached."""
        trees = []
        for entry in list(os.scandir(folder or "/")):
            path, own = entry.path, self._root + entry.path
            if path in self._hidden:
                continue
            if os.path.lexists(own):
                if entry.is_dir(follow_symlinks=False) and os.path.isdir(own) and not self._merge(path):
                    trees += self._split(path)
                continue
            with suppress(FileNotFoundError, PermissionError):  # it has just gone, or is of no use to this user
                if entry.is_symlink():
                    os.symlink(os.readlink(path), own)
                else:
                    trees.append((kernel.clone_tree(path, read_only=True), path))
        return trees

    def _merge(self, folder: str) -> bool:
        """Mounts an overlay of the container's folder over the machine's. Returns False if that cannot be done."""
        if _below(self._root, [folder]):
            return False
        whiteouts: list[str] = []
        try:
            for path in self._hidden:
                if not _below(path, [folder]) or not os.path.lexists(path):
                    continue
                if os.path.isdir(own := self._root + path):
                    os.setxattr(own, "user.overlay.opaque", b"y")
                elif not os.path.lexists(own):
                    os.link(whiteouts[0], own) if whiteouts else os.mknod(own, stat.S_IFCHR, 0)  # a link costs less
                    whiteouts.append(own)
            mount_overlay([folder], self._root + folder, tempfile.mkdtemp(dir=self._sandbox.work))
        except OSError:
            for own in whiteouts:
                os.unlink(own)
            return False
        self._writable.append(folder)
        return True

    def _attach(self, tree: int, path: str) -> None:
        own = self._root + path
        if stat.S_ISDIR(os.fstat(tree).st_mode):
            self._make(path)
        else:
            self._make(os.path.dirname(path))
            os.mknod(own, stat.S_IFREG)
        kernel.attach(tree, own)


def _resolved(path: str) -> str:
    """Returns the path with the links in its folders followed. A link at its end stays."""
    return os.path.join(os.path.realpath(os.path.dirname(path)), os.path.basename(path))


def _below(path: str, folders: Sequence[str] | set[str]) -> bool:
    return any(path.startswith(f"{folder}/") for folder in folders)
