"""Enforces the CPU limits of containers with cgroups, where the account has been delegated one.

All that is made lies in one folder below this process's own cgroup, and only containers' processes move there. In
version 2 the groups are threaded, because a cgroup that has processes itself can have no other children with limits.
"""

import os
import subprocess
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

_PERIOD = 100_000
_LEAST_QUOTA = 1000
"""Microseconds, as a kubelet sets them."""
_PREFIX = "capstan-"
_SYSTEMCTL_TIMEOUT = 10.0
"""A manager that hangs delays the start of a cluster by so many seconds, and a slower one loses it its limits."""


def delegated_cgroup(membership: Path = Path("/proc/self/cgroup"), root: Path = Path("/sys/fs/cgroup")) -> Path | None:
    """Returns the folder of this process's cgroup if it has been delegated with the controller `cpu`.

    The right to write is not enough: root has it everywhere, and under systemd a user has it for each terminal."""
    with suppress(OSError):
        groups = [line.split(":", 2) for line in membership.read_text().splitlines()]
        paths = {name: path.lstrip("/") for _, names, path in groups for name in names.split(",")}
        folder = root / "cpu" / paths["cpu"] if "cpu" in paths else root / paths.get("", "")
        if os.geteuid() == 0 or ".." in folder.parts or folder.stat().st_uid != os.geteuid():
            return None
        if "cpu" in paths:
            return folder
        if "cpu" not in (folder / "cgroup.controllers").read_text().split():
            return None
        if _is_delegated_by_system(folder) or _is_delegated_by_user(f"/{paths.get('', '')}"):
            return folder
    return None


def _is_delegated_by_system(folder: Path) -> bool:
    """Returns whether the cgroup has the attribute with which the system's systemd marks a delegation."""
    try:
        return os.getxattr(folder, "user.delegate") == b"1"
    except OSError:
        return False


def _is_delegated_by_user(cgroup: str) -> bool:
    """Returns whether the account's own systemd has delegated the cgroup. It sets no attribute, so it is asked."""
    try:
        answer = subprocess.run(
            systemctl_query(cgroup),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=_SYSTEMCTL_TIMEOUT,
            check=False,
        )
    except OSError, subprocess.TimeoutExpired:
        return False
    # The path is compared too, because a cgroup elsewhere can have the name of one of this manager's units.
    return {"Delegate=yes", f"ControlGroup={cgroup}"} <= set(answer.stdout.splitlines())


def systemctl_query(cgroup: str) -> list[str]:
    """Returns the command that asks the account's systemd about the unit of a cgroup."""
    # systemd puts an underscore before a name that could be one of the kernel's files, such as cpu.scope.
    unit = Path(cgroup).name.removeprefix("_")
    return ["systemctl", "--user", "show", "--property=Delegate,ControlGroup", "--", unit]


class CpuLimits:
    """Has a cgroup below `own` for each container with a limit, which it knows by its pid."""

    def __init__(self, own: Path | None) -> None:
        self._top = own / f"{_PREFIX}{os.getpid()}" if own else None
        self._is_unified = own is not None and (own / "cgroup.controllers").exists()
        self._groups: dict[int, Path] = {}

    def set(self, container: int, millis: int, pids: Iterable[int]) -> None:
        """Gives a container with these processes its limit, or none for 0. If the kernel refuses, it has none."""
        if self._top is None or not (millis or container in self._groups):
            return
        quota = max(millis * _PERIOD // 1000, _LEAST_QUOTA) if millis else 0
        group = self._top / str(container)
        try:
            if not self._top.exists():
                _remove_abandoned(self._top.parent)
            self._make(self._top)
            self._make(group)
            if self._is_unified:
                (group / "cpu.max").write_text(f"{quota or 'max'} {_PERIOD}")
            else:
                (group / "cpu.cfs_quota_us").write_text(str(quota or -1))
        except OSError:
            self._groups.pop(container, None)
            return
        self._groups[container] = group
        for pid in pids:
            self.add(container, pid)

    def add(self, container: int, pid: int) -> bool:
        """Moves a process into a container's cgroup. Returns whether the limit holds for it."""
        if container in self._groups:
            with suppress(OSError):
                (self._groups[container] / "cgroup.procs").write_text(str(pid))
                return True
        return False

    def end(self, container: int) -> None:
        """Removes the cgroups of ended containers. One whose last processes are still dying goes with the next."""
        if (group := self._groups.pop(container, None)) is not None:
            _remove(each for each in group.parent.glob("[0-9]*") if int(each.name) not in self._groups)

    def remove_all(self) -> None:
        if self._top is not None:
            _remove([*self._top.glob("[0-9]*"), self._top])

    def _make(self, group: Path) -> None:
        group.mkdir(exist_ok=True)
        if self._is_unified:
            (group / "cgroup.type").write_text("threaded")
            (group.parent / "cgroup.subtree_control").write_text("+cpu")


def _remove_abandoned(own: Path) -> None:
    """Removes what fork servers that were killed have left."""
    for top in own.glob(f"{_PREFIX}[0-9]*"):
        pid = top.name.removeprefix(_PREFIX)
        if pid.isdecimal() and not Path("/proc", pid).exists():
            _remove([*top.glob("[0-9]*"), top])


def _remove(groups: Iterable[Path]) -> None:
    for group in list(groups):
        with suppress(OSError):  # the kernel keeps a cgroup that has processes
            group.rmdir()
