"""Makes and joins the namespaces of containers, and gives a program its user."""

import errno
import fcntl
import os
import re
import socket
from collections.abc import Collection, Iterable
from contextlib import suppress
from pathlib import Path

from cluster.proc.sandbox import kernel
from cluster.proc.sandbox.spec import GRANTABLE

_NS_GET_USERNS, _NS_GET_PARENT = 0xB701, 0xB702
_OF_IPC = re.compile(r"/proc/sys/(kernel/(shm\w*|msg\w*|sem)|fs/mqueue/\w+)")


def create(hostname: str, neighbour: int = 0, *, share_pids: bool = False, user: int = -1) -> None:
    """Gives this process a host name, and its next child a process tree, of their own. `neighbour` is a process of the
    same pod, whose IPC namespace is joined if it still lives, and with `share_pids` its PID namespace. `user` is the
    pod's user namespace, if its network has given it one."""
    try:
        shared = _open(neighbour, ("ipc", "pid") if share_pids else ("ipc",)) if neighbour else []
    except OSError as error:
        if share_pids:
            raise OSError(errno.ESRCH, "it has ended", "cannot join the processes of the other container") from error
        shared = []
    with kernel.doing("make namespaces"):
        if shared:
            _join(shared)
        else:
            if user >= 0:
                kernel.setns(user)
            else:
                enter_user(0, 0)
            kernel.unshare(kernel.NEW_IPC)
        kernel.unshare(kernel.NEW_UTS | (0 if share_pids else kernel.NEW_PIDS))
        socket.sethostname(hostname)


def set_ipc_sysctls(settings: Iterable[tuple[str, str]]) -> None:
    """Writes parameters of the IPC namespace into which `create` has moved this process."""
    for name, value in settings:
        if not _OF_IPC.fullmatch(kernel.sysctl_path(name)):  # if root runs the cluster, it would change the machine
            raise OSError(errno.EINVAL, "a pod has no such parameter of its own", f"cannot set the sysctl {name}")
        try:
            kernel.set_sysctl(name, value)
        except PermissionError as error:
            why = "this kernel lets only the machine's root do that; use a newer one, or remove the sysctl"
            raise OSError(error.errno, why, error.filename) from None


def join(pid: int, *, network: bool = False, nested: bool = True) -> None:
    """Moves this process, and its next child, into the container of the process `pid`, as the user that it began with.
    `network` says whether it has a network namespace, and `nested` whether `become` has given it a user namespace.

    From a user namespace of its own it could not open the /proc/1/fd/1 through which hooks write to the log."""
    with kernel.doing("enter the container"):
        user, *others = _open(pid, ("user", "ipc", "uts", "pid", "mnt"))
        if network:
            _join(_open(pid, ("net",)))
        _join([*others, _first_user(user, others[0])] if nested else others)


def _first_user(user: int, owned: int) -> int:
    """Goes up from a process's user namespace, past its changes of user, to the one that `become` has made."""
    owner = fcntl.ioctl(owned, _NS_GET_USERNS)
    while not os.path.sameopenfile(parent := fcntl.ioctl(user, _NS_GET_PARENT), owner):
        os.close(user)
        user = parent
    os.close(parent)
    os.close(owner)
    return user


def _open(pid: int, kinds: Collection[str]) -> list[int]:
    return [os.open(f"/proc/{pid}/ns/{kind}", os.O_RDONLY) for kind in kinds]


def _join(namespaces: list[int]) -> None:
    # The process itself is in a user namespace further down, which has no say over the others.
    owner = fcntl.ioctl(namespaces[0], _NS_GET_USERNS)
    is_there = os.path.samestat(os.fstat(owner), os.stat("/proc/self/ns/user"))
    for fd in namespaces if is_there else (owner, *namespaces):
        kernel.setns(fd)
        os.close(fd)


def enter_user(uid: int, gid: int) -> None:
    """Moves this process into a new user namespace, in which its ids appear as these."""
    outer = os.geteuid(), os.getegid()
    kernel.unshare(kernel.NEW_USER)
    map_ids("self", (uid, gid), outer)


def map_ids(pid: int | str, inner: tuple[int, int], outer: tuple[int, int]) -> None:
    """Writes the maps of a process's new user namespace. Each pair is a user and a group."""
    maps = {"setgroups": "deny", "uid_map": f"{inner[0]} {outer[0]} 1", "gid_map": f"{inner[1]} {outer[1]} 1"}
    for name, text in maps.items():
        fd = os.open(f"/proc/{pid}/{name}", os.O_WRONLY)
        try:
            os.write(fd, text.encode())
        finally:
            os.close(fd)


def become(user: str, capabilities: Collection[str], *, joined: bool = False) -> tuple[int, str]:
    """Takes USER[:GROUP] as the container's own files define it. Returns the uid and the home folder.

    A process that has `joined` a container, or stays root in the pod's user namespace, has its ids already."""
    name, _, group = user.partition(":")
    account = _entry("/etc/passwd", name, columns=6)
    uid = int(name) if name.isdecimal() else int(account[2])
    gid = int(account[3]) if account else 0
    if group:
        gid = int(group) if group.isdecimal() else int(_entry("/etc/group", group, columns=3)[2])
    with kernel.doing(f"become the user {user}"):
        if not joined:
            enter_user(uid, gid)
        kernel.limit_capabilities(sum(1 << GRANTABLE[each] for each in capabilities), keep=uid == 0)
    return uid, account[5] if account else "/"


def _entry(file: str, key: str, columns: int) -> list[str]:
    """Returns the fields of the line for a name or number, or none for a number without a line. The module `pwd` is not
    used, because it would load the image's libraries into this process."""
    with suppress(OSError):
        for line in Path(file).read_bytes().decode(errors="replace").splitlines() if os.path.isfile(file) else ():
            fields = line.split(":")
            if len(fields) >= columns and fields[2 if key.isdecimal() else 0] == key:
                return fields
    if key.isdecimal():
        return []
    raise OSError(errno.EINVAL, f"no such entry in the image's {file}", f"cannot find {key!r}")
