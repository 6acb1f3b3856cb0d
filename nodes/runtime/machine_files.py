"""What a container of a built-in image sees of the machine's files: the system, Python, and Capstan's programs."""

import os
import site
import stat
import sys
import sysconfig
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from cluster.base.files.state_search import STATE
from cluster.proc.sandbox.spec import SYSTEM, is_within
from nodes.images.catalogue import PATH
from nodes.runtime.tools import PACKAGES

_MOST_LINKS = 40


class MachineFiles(NamedTuple):
    """`shown` has what is seen beside the system's folders, and the links that lead there. The folders
    `hidden` lie in the system's, and so do root's `secrets`."""

    shown: tuple[str, ...]
    hidden: tuple[str, ...]
    secrets: tuple[str, ...]


def machine_files(cluster: Path, registry: str) -> MachineFiles:
    """`cluster` is the cluster's folder. It does not tell where the project is, since `--out` puts that of a run
    anywhere, but the folder of the images does."""
    projects = (each.parent for path in (cluster, Path(registry)) for each in path.parents if each.name == STATE)
    users = {os.path.realpath(each) for each in (Path(os.path.expanduser("~")), cluster, *projects)}
    # An account without a home folder has one such as /usr/sbin.
    programs = [os.path.realpath(each) for each in (*PATH.split(":"), "/usr/lib", "/etc")]
    hidden = [each for each in users if is_within(each, SYSTEM) and not any(is_within(p, [each]) for p in programs)]
    shown = {path for each in (*PACKAGES, *_python()) if os.path.exists(each) for path in with_links(each)}
    return MachineFiles(tuple(sorted(shown)), tuple(hidden), tuple(_only_for_root("/etc") if os.geteuid() == 0 else ()))


def _python() -> Iterator[str | Path]:
    """Not the whole prefix, which may be the home folder or the project."""
    yield from (sys.executable, Path(sys.prefix, "pyvenv.cfg"), Path(sys.base_prefix, sys.platlibdir))
    yield from (sysconfig.get_path(name) for name in ("stdlib", "purelib", "platlib"))
    yield from {*site.getsitepackages([sys.prefix, sys.base_prefix]), site.getusersitepackages()} & {*sys.path}


def with_links(path: str | Path) -> Iterator[str]:
    """Yields each link on the way to a file that exists, and then its real path."""
    at, names, links = "/", list(Path(path).absolute().parts), 0
    while names and links < _MOST_LINKS:
        at = os.path.normpath(os.path.join(at, names.pop(0)))
        if os.path.islink(at):
            yield at
            at, names, links = os.path.dirname(at), [*Path(os.readlink(at)).parts, *names], links + 1
    yield at


def _only_for_root(folder: str) -> Iterator[str]:
    """Yields what other accounts cannot read there, such as the machine's passwords and keys."""
    with suppress(OSError), os.scandir(folder) as entries:
        for entry in (each for each in entries if not each.is_symlink()):
            if not entry.stat().st_mode & stat.S_IROTH:
                yield entry.path
            elif entry.is_dir():
                yield from _only_for_root(entry.path)
