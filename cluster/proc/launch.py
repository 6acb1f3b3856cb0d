"""Starts the process tree of a cluster and ends it: blocking functions for the command line."""

import fcntl
import os
import shlex
import signal
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack, suppress
from dataclasses import asdict
from pathlib import Path
from typing import Any

from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.config.spec import parse
from cluster.proc import disk_swap
from cluster.proc.layout import HALF_WIPED, Layout
from cluster.proc.leftovers import clear_leftovers
from cluster.proc.ownership import is_made_by, refuse_foreign_folder
from cluster.proc.platform import can_fork_safely, offering_the_simulator
from cluster.proc.process_table import FORK_SERVER, RootProcess, root_processes
from cluster.proc.remove_tree import remove_tree
from cluster.proc.world import ProcWorld
from cluster.supervisor.containers.strays import end_strays_of_cluster
from cluster.supervisor.control_protocol import call_blocking
from cluster.supervisor.os_process import descendants, is_alive
from cluster.supervisor.prefork import PreforkProcess, prefork_pool
from cluster.supervisor.registry import ProcConfig, default_address, is_free
from cluster.supervisor.spawn import start_fork_server
from cluster.supervisor.template import Template

TIMEOUT = 30.0
"""Seconds for the tree to start or to end."""


def launch(
    directory: Path | str,
    config: ProcConfig | Mapping[str, Any] | None = None,
    *,
    cores: str = "",
    template: Template | None = None,
) -> ProcWorld:
    """Start a tree in `directory` and wait until its supervisor answers. It outlives the calling process.

    UsageError if it is up already, a port is in use, the folder is of another version, or the tree fails."""
    layout = Layout.of(directory)
    config = config if isinstance(config, ProcConfig) else parse(ProcConfig, config or {}, place="proc")
    layout.refuse_member("does not start alone", "federation up")
    end_orphans(layout)
    lock = take_folder(layout)
    try:
        layout.check_version()
        _check_ports(config)
        end_strays_of_cluster(layout.root)
        layout.prepare()
        with offering_the_simulator():
            _start(layout, config, lock, cores, template)
    finally:
        os.close(lock)
    return ProcWorld(layout.root)


def is_running(layout: Layout) -> bool:
    """Also if its lock file, or its whole folder, was deleted."""
    return layout.is_up() or bool(root_processes(layout.root))


def take_folder(layout: Layout) -> int:
    """`Layout.take_lock`, which alone does not notice a cluster whose lock file was deleted."""
    try:
        str(layout.root).encode()
    except UnicodeEncodeError:
        shown = os.fsencode(layout.root).decode(errors="backslashreplace")
        raise UsageError(
            "the path is not UTF-8", place=shown, remedy="rename it, or work in another folder", status=1
        ) from None
    if not layout.lock.exists() and root_processes(layout.root):
        raise layout.up_already()
    lock = layout.take_lock()
    try:
        for each in (layout, *layout.members().values()):
            disk_swap.recover(each.root)
    except BaseException:
        os.close(lock)
        raise
    return lock


def end_orphans(layout: Layout) -> bool:
    """End the processes of an earlier cluster whose folder had this name and was deleted. Whether there were any."""
    orphans = [process for process in root_processes(layout.root) if process.orphaned]
    _terminate(orphans)
    return bool(orphans)


def _terminate(roots: list[RootProcess]) -> None:
    """Without the supervisor's help: on SIGTERM a fork server ends all processes of its tree."""
    for process in roots:
        if process.name == FORK_SERVER:
            _signal(process.pid, signal.SIGTERM)
        _signal(process.pid, signal.SIGCONT)
    if not _wait(lambda: any(is_alive(process.pid) for process in roots)):
        for pid in [pid for process in roots for pid in (*descendants(process.pid), process.pid)]:
            _signal(pid, signal.SIGKILL)


def _signal(pid: int, number: int) -> None:
    with suppress(ProcessLookupError):
        os.kill(pid, number)


def _check_ports(config: ProcConfig) -> None:
    """Before anything starts: the ports that the configuration names must be free."""
    for name, machine in config.places.items():
        port = config.ports.get(name)
        ip = config.machines.get(machine) or default_address(machine, config.subnet)
        if port is not None and not is_free(ip, port):
            raise UsageError(
                f"the port of {name} is in use",
                place=f"{ip}:{port}",
                remedy="end the process that has it, or choose another subnet or port",
                status=1,
            )


def _start(layout: Layout, config: ProcConfig, lock: int, cores: str, template: Template | None) -> None:
    ready, on_ready = os.pipe()
    log = layout.log("supervisor")
    process = None
    with open(log, "ab") as out:
        begin = out.tell()
        fds = lock, on_ready, out.fileno()
        if not can_fork_safely():
            process = start_fork_server(layout.root, asdict(config), fds, cores)
        elif template is not None:
            template.fork(layout.root, asdict(config), fds, cores)
        else:
            prefork = prefork_pool.pop() if prefork_pool else PreforkProcess(cores=cores)
            prefork.configure(layout.root, asdict(config), fds)
            process = prefork.process
    os.close(on_ready)
    with open(ready, "rb") as pipe:
        answer = pipe.read()
    if answer == b"up":
        if process is not None:
            process.returncode = 0  # it outlives this process: no warning when this object is deleted
        return
    if process is not None:
        process.wait(TIMEOUT)
    if template is not None:
        template.close()
    lines = log.read_bytes()[begin:].decode(errors="replace").strip().splitlines() or ["its log is empty"]
    raise UsageError(f"the cluster's processes did not start: {lines[-1]}", place=str(log), status=1)


def down(directory: Path | str, *, wipe: bool = False) -> None:
    """SIGKILL to all processes, and wait until they have ended. Then it clears up after the containers, or with `wipe`
    removes the folder. UsageError if the cluster is not up, unless there is something to wipe, and if the wipe leaves
    something. A hub's members that the federation has not made are not wiped, but become ordinary clusters."""
    layout = Layout.of(directory)
    layout.refuse_member("does not stop alone", "federation down")
    if not is_running(layout):
        if wipe:
            refuse_foreign_folder(layout.root)
        (_end_strays if wipe else clear_up)(layout)
    roots = root_processes(layout.root)
    if roots or layout.is_up():
        end_orphans(layout)
        try:
            call_blocking(layout.control, "down", timeout=TIMEOUT)
        except UsageError, OSError:  # its socket is gone, it is stopped, or it hangs
            _terminate(root_processes(layout.root))
        if not _wait(lambda: layout.is_up() or any(is_alive(process.pid) for process in roots)):
            raise UsageError(f"processes still run after {TIMEOUT:g} s", place=str(layout.root), status=1)
    elif not wipe:
        raise UsageError("no cluster is up here", place=str(layout.root), remedy="start it with `up`", status=1)
    for process in roots:
        with suppress(ChildProcessError):  # a child of this process if it called `launch`: leave no zombie
            os.waitpid(process.pid, 0)
    if wipe:
        _wipe_world(layout)
    else:
        _clear_files(layout)


def is_part_of(hub: Layout, member: Layout) -> bool:
    """Returns whether a wipe of the hub deletes this member."""
    return member.root.is_relative_to(hub.root) or is_made_by(member.root, "federation")


def _wipe_world(layout: Layout) -> None:
    for member in layout.members().values():
        if is_part_of(layout, member):
            _wipe(member)
        else:
            layout.unlink(member)
            clear_leftovers(member.root)
    _wipe(layout)


def clear_up(layout: Layout) -> None:
    """Ends the stray processes of a cluster that is down, however it ended, and clears up its folder as `down` does."""
    _end_strays(layout)
    if layout.version.exists():
        _clear_files(layout)


def _end_strays(layout: Layout) -> None:
    for each in (layout, *layout.members().values()):
        end_strays_of_cluster(each.root)


def _clear_files(layout: Layout) -> None:
    """Removes the sockets and the containers' leftovers, of a hub's members too."""
    with ExitStack() as stack:
        try:
            # A shared lock keeps `up` from starting containers meanwhile, and does not make the cluster seem up.
            with suppress(FileNotFoundError):
                fcntl.flock(stack.enter_context(layout.lock.open("rb")), fcntl.LOCK_SH | fcntl.LOCK_NB)
        except BlockingIOError:  # an `up` has come in between, and the files are in use again
            return
        layout.clear_all()
        for each in (layout, *layout.members().values()):
            clear_leftovers(each.root)


def _wipe(layout: Layout) -> None:
    """Removes the cluster's folder and the folder of its sockets; raises UsageError that names what is left."""
    root = layout.root
    left = [error for folder in layout.socket_folders_outside() for error in remove_tree(folder)]
    if root.is_symlink():
        raise UsageError(
            f"the cluster is down, but its files are left: its folder is a link to {root.resolve()}",
            place=str(root),
            remedy=f"links are not followed; remove both with `rm -rf {shlex.join([str(root.resolve()), str(root)])}`",
            status=1,
        )
    if root.is_dir():
        # The version file goes last. While anything is left, it marks the folder as a cluster's for the next
        # `down --wipe`, and keeps `up` from starting on half of the data.
        with suppress(OSError):
            replace_file(layout.version, f"{HALF_WIPED}\n".encode(), sync=False)
        left += [error for path in sorted(root.iterdir()) if path != layout.version for error in remove_tree(path)]
        left = left or remove_tree(root)
    if left:
        shown = ", ".join(f"{error.filename} ({error.strerror})" for error in left[:3])
        more = f" and {len(left) - 3} more" if len(left) > 3 else ""
        raise UsageError(
            f"the cluster is down, but not all of its files could be removed. Left: {shown}{more}",
            place=str(root),
            remedy="unmount what is mounted there, or remove the files as their owner; then repeat `down --wipe`",
            status=1,
        )


def _wait(running: Callable[[], bool]) -> bool:
    """Whether it has become False in time."""
    end = time.monotonic() + TIMEOUT
    while running():
        if time.monotonic() > end:
            return False
        time.sleep(0.002)
    return True
