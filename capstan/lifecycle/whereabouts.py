"""Knows where this account's clusters are, and words the reminders of those that still run.

The process table shows the running clusters, whichever program or release has started them. A stopped one leaves no
trace there, so each start also notes its folder as a link in the user's state folder. A link is only a hint: it counts
while a cluster is there, and is removed otherwise.
"""

import hashlib
import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from capstan.simulation.files import is_simulated
from cluster.base.files.state_search import STATE, is_cluster, is_searched, visible_clusters
from cluster.base.program import cluster_command, command_line
from cluster.proc.layout import Layout
from cluster.proc.process_table import FORK_SERVER, root_processes

MOST_NAMED = 3
"""A reminder names so many clusters, and counts the others."""


@dataclass(frozen=True, slots=True)
class Running:
    """A cluster or a federation that runs in the folder `where`. `pid` is its first process, unless it is simulated."""

    where: Path
    pid: int
    is_deleted: bool

    @property
    def has_name(self) -> bool:
        """Whether `-C` and `--cluster` can name it. The cluster of a run lies in the run's folder instead."""
        return self.where.parent.name == STATE and not self.is_deleted

    @property
    def stop_command(self) -> str:
        # On SIGTERM the first process ends all others.
        return cluster_command(self.where, "down") if self.has_name else f"kill {self.pid}"


def running_clusters() -> list[Running]:
    """Returns this account's running clusters, first those that the current folder finds. A federation counts once."""
    visible = visible_clusters()
    # A process shows the real path of its folder, which differs if `.capstan` is a link to another disk.
    named = {os.path.realpath(where): where for where in (*remembered(), *reversed(visible))}
    found = []
    for process in root_processes():
        where = named.get(process.folder, Path(process.folder))
        # While `up` imports, its first process waits in the user's own folder.
        if process.name == FORK_SERVER and (process.orphaned or (where / "run").is_dir()):
            if where in visible or is_searched(where):
                found.append(Running(where, process.pid, process.orphaned))
    simulated = (where for where in named.values() if is_simulated(where) and Layout.of(where).is_up())
    found += [Running(where, 0, False) for where in simulated]
    return sorted(found, key=lambda each: (each.where not in visible, not each.has_name, each.where))


def remember(where: Path) -> None:
    """Notes the folder of a cluster that has just started. Without a home folder to write to, it notes nothing."""
    if where.parent.name != STATE or not is_searched(where):
        return
    links, where = _links(), Path(os.path.realpath(where.parent.parent), STATE, where.name)
    remembered()
    with suppress(OSError):
        # Under sudo, HOME may be the caller's, where root must leave no folders.
        if next(path for path in (links, *links.parents) if path.exists()).stat().st_uid == os.geteuid():
            links.mkdir(0o700, parents=True, exist_ok=True)
            (links / hashlib.blake2b(os.fsencode(where), digest_size=8).hexdigest()).symlink_to(where)


def remembered() -> list[Path]:
    """Returns the noted clusters that still exist, and forgets the others."""
    found = []
    with suppress(OSError):
        for link in _links().iterdir():
            with suppress(OSError):
                if not is_searched(where := link.readlink()):
                    continue
                if is_cluster(where):
                    found.append(where)
                else:
                    link.unlink()
    return sorted(found)


def _links() -> Path:
    state = os.environ.get("XDG_STATE_HOME", "")
    home = state if os.path.isabs(state) else os.path.expanduser("~/.local/state")
    return Path(home, "capstan", "clusters").absolute()


def others_than(where: Path) -> list[Running]:
    """Returns the running clusters that a reminder names. That of a run is left out, since it ends with its run."""
    return [each for each in running_clusters() if each.has_name and each.where.resolve() != where.resolve()]


def reminder(running: Sequence[Running]) -> list[str]:
    """Returns a few lines that say which clusters still run, and how to stop them."""
    lines = [
        f"{each.where.name!r} in {each.where.parent.parent} still runs; `{each.stop_command}` stops it"
        for each in running[:MOST_NAMED]
    ]
    if more := len(running[MOST_NAMED:]):
        lines.append(f"{more} more {'runs' if more == 1 else 'run'}; `{command_line('ls')}` lists all")
    return lines


def elsewhere(where: Path) -> str:
    """Returns the end of a remedy, for a command that finds no cluster in `where` while others run."""
    running = sorted(others_than(where), key=lambda each: each.where.name != where.name)
    if not running:
        return ""
    first = running[0]
    ways = f"`{cluster_command(first.where, 'status')}` shows it, `{first.stop_command}` stops it"
    more = f"; `{command_line('ls')}` lists all {len(running)} that run" if running[1:] else ""
    return f"; {first.where.name!r} runs in {first.where.parent.parent} ({ways}){more}"
