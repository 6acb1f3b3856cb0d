"""Mounts a container's root, its devices and its volumes, in the first process of the container."""

import errno
import os
import stat
import tempfile
from collections.abc import Sequence
from contextlib import suppress

from cluster.proc.sandbox import kernel
from cluster.proc.sandbox.machine_root import build_machine_root, mount_overlay
from cluster.proc.sandbox.served import fetch_tree
from cluster.proc.sandbox.spec import DEVICES, Bind, Sandbox

LINKS = {
    "fd": "/proc/self/fd",
    "stdin": "/proc/self/fd/0",
    "stdout": "/proc/self/fd/1",
    "stderr": "/proc/self/fd/2",
    "ptmx": "pts/ptmx",
}
CGROUPS = "/sys/fs/cgroup"
KERNEL_SETTINGS = ("/proc/sys", "/proc/sysrq-trigger", "/proc/irq", "/proc/bus", "/proc/fs", "/proc/acpi")
"""If root runs the cluster, a container's user owns these files, which change the whole machine."""


def new_terminals() -> int:
    """Returns a file system for /dev/pts that is not attached yet. Its file `ptmx` makes terminals."""
    with kernel.doing("mount /dev/pts"):
        return kernel.new_mount("devpts", ptmxmode="0666", mode="0620")


def enter_root(sandbox: Sandbox, cwd: str, terminals: int, own_system: int = -1) -> None:
    """Gives this process a mount namespace with the container's files. `terminals` is from `new_terminals`, and
    `own_system` is a /sys that takes the place of the machine's."""
    with kernel.doing("make a mount namespace"):
        kernel.unshare(kernel.NEW_MOUNTS)
        kernel.make_mounts_private()
    # Sources are taken while the machine's files are in sight, and mounted when they are not any more. Then no link in
    # an image or a volume can lead a mount, or the folder made for it, out of the container.
    # A device can be written on a read-only mount, but the mode of the machine's file cannot be changed.
    nodes = (f"/dev/{name}" for name in DEVICES)
    devices = [_take(Bind(path, path), read_only=True) for path in nodes if os.path.exists(path)]
    system = [_take(Bind("/sys", "/sys"), read_only=True)] if os.path.isdir("/sys") else []
    if own_system >= 0:
        groups = [_take(Bind(CGROUPS, CGROUPS), read_only=True)] if os.path.isdir(CGROUPS) else []
        system = [(own_system, "/sys"), *groups]
    binds = _take_volumes(sandbox)
    with kernel.doing("mount /proc"):
        system += [(kernel.new_mount("proc"), "/proc"), (kernel.new_mount("tmpfs", mode="755", size="64m"), "/dev")]
    own = _stack(sandbox) if sandbox.layers else build_machine_root(sandbox, cwd)
    with kernel.doing("change the root"):
        kernel.change_root(sandbox.upper)
    roots = [os.open(path, os.O_PATH) for path in own]
    binds = sorted((*map(_take_own, sandbox.own_volumes), *binds), key=lambda each: each[1].rstrip("/").count("/"))
    _mount_all([*system, *devices, (terminals, "/dev/pts")])
    for name, target in LINKS.items():
        os.symlink(target, f"/dev/{name}")
    os.mkdir("/dev/shm")
    settings = [_take(Bind(path, path), read_only=True) for path in KERNEL_SETTINGS if os.path.exists(path)]
    if sandbox.rules_network and "NET_ADMIN" in sandbox.capabilities:  # these are the pod's own
        settings.append(_take(Bind("/proc/sys/net", "/proc/sys/net")))
    _mount_all(settings)
    # A volume becomes read-only last, since another one may need a mount point in it.
    sealed = _mount_all(binds, seal={bind.target for bind in sandbox.binds if bind.read_only})
    with kernel.doing(f"make the working directory {cwd}"):
        os.makedirs(cwd, exist_ok=True)
    for tree in (*sealed, *(roots if sandbox.read_only else ())):
        kernel.make_read_only(tree)
    for tree in (*sealed, *roots):
        os.close(tree)


def _stack(sandbox: Sandbox) -> list[str]:
    try:
        mount_overlay(sandbox.layers[::-1], sandbox.upper, sandbox.work)
    except OSError as error:
        hint = "; its layers and the cluster's folder need a local file system such as ext4, XFS or Btrfs"
        what = f"cannot mount the image{hint if error.errno in (errno.EINVAL, errno.EPERM) else ''}"
        raise OSError(error.errno, error.strerror, what) from None
    return ["/"]


def _take(bind: Bind, *, read_only: bool = False) -> tuple[int, str]:
    with kernel.doing(f"mount {bind.source} at {bind.target}"):
        if bind.served is not None:
            return fetch_tree(bind.served), bind.target
        return kernel.clone_tree(bind.source, read_only=read_only), bind.target


def _take_volumes(sandbox: Sandbox) -> list[tuple[int, str]]:
    return [_take_image(bind, sandbox.work) if bind.layers else _take(bind) for bind in sandbox.binds]


def _take_image(bind: Bind, scratch: str) -> tuple[int, str]:
    """Stacks an image below an empty layer, which takes the mount points of volumes inside this one."""
    with kernel.doing(f"mount an image at {bind.target}"):
        upper, work = (tempfile.mkdtemp(dir=scratch) for _ in range(2))
        os.chmod(upper, 0o755)
        mount_overlay(bind.layers[::-1], upper, work)
        tree = kernel.clone_tree(f"{upper}/{bind.source}")
        kernel.unmount(upper)
        return tree, bind.target


def _take_own(path: str) -> tuple[int, str]:
    with kernel.doing(f"make the image's volume {path}"):
        if not os.path.exists(path):
            os.makedirs(os.path.realpath(path))
        return kernel.clone_tree(path), path


def _mount_all(trees: Sequence[tuple[int, str]], seal: frozenset[str] | set[str] = frozenset()) -> list[int]:
    """Returns descriptors of those mounts whose targets are in `seal`."""
    sealed = []
    for tree, target in trees:
        with kernel.doing(f"mount {target}"):
            place, is_folder = os.path.realpath(target), stat.S_ISDIR(os.fstat(tree).st_mode)
            if place == "/":
                raise OSError(errno.EINVAL, "a volume cannot replace the root")
            if not os.path.lexists(place):
                os.makedirs(place if is_folder else os.path.dirname(place), exist_ok=True)
                with suppress(FileExistsError):
                    os.mknod(place, stat.S_IFREG | 0o644)
            if os.path.isdir(place) != is_folder:
                raise OSError(errno.ENOTDIR, "one of the two is a folder, and the other is not")
            if target in seal:
                sealed.append(os.dup(tree))
            kernel.attach(tree, place)
    return sealed
