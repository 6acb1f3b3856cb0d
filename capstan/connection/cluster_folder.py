"""Finds the folder of a cluster by its name, and reads and writes the spec in it. The cluster need not be up."""

import json
import shlex
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from cluster.base.errors import UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.listing import matching
from cluster.base.files.state_search import STATE, find_cluster, visible_clusters
from cluster.base.program import cluster_command
from cluster.config.cluster_names import HUB
from cluster.config.spec import ClusterSpec, stored_spec
from cluster.proc.layout import Layout

SPEC, SPEC_COPY = "cluster.json", "cluster.json.copy"


def suggest(where: Path, words: str) -> str:
    """Returns a command for the cluster in `where`, as a message shows it. It can be pasted in any folder."""
    if words in ("up", "down") and (layout := Layout.of(where)).member:
        where, words = layout.world.root, f"federation {words}"
    return f"`{cluster_command(where, *shlex.split(words))}`"


def folder(name: str, directory: Path | None = None) -> Path:
    """Returns the folder with a cluster's data, logs, keys and kubeconfig.

    With a `directory` it is the one in exactly that folder. Without, it is the nearest from the current folder."""
    return nearest(name) if directory is None else directory.absolute() / STATE / _checked(name)


def own_folder(name: str) -> Path:
    """Returns the folder in which a command makes a cluster, which is never one above the current folder."""
    return folder(name, Path())


def nearest(name: str, start: Path | None = None) -> Path:
    """Returns the folder of the cluster of that name in `start`, or else in the nearest folder above that has one."""
    return find_cluster(_checked(name), start)


def _checked(name: str) -> str:
    if not name or not all(c.isalnum() or c in "-_" for c in name):
        raise UsageError(f"{name!r} is not a cluster's name", place="--cluster", remedy="letters, digits, - and _")
    return name


def hides_faults(where: Path) -> bool:
    """While a round of the gym is open."""
    return (where / "gym.json").exists()


def has_run(path: Path) -> bool:
    """Whether the folder is of a cluster that was started or restored before."""
    return (path / "boots" / "apiserver-0").exists() or bool(matching(path, "data/store-*/*"))


def load_spec(path: Path, name: str = SPEC) -> ClusterSpec:
    """The cluster's spec, as `up` has saved it."""
    from capstan.lifecycle.whereabouts import elsewhere

    Layout.of(path).refuse_newer()
    file = path / name
    try:
        return stored_spec(json.loads(file.read_bytes()), place=name)
    except FileNotFoundError:
        if not has_run(path):
            others = ", ".join(sorted({found.name for found in visible_clusters(path.parent.parent)} - {path.name}))
            remedy = f"start one with {suggest(path, 'up')}" + (f", or name one of: {others}" if others else "")
            remedy += elsewhere(path)
            if path.name == HUB and (hubs := _hubs_in(path.parent)):
                remedy = f"the federation's hub is named by its folder: use --cluster {' or --cluster '.join(hubs)}"
            raise UsageError(f"there is no cluster {path.name!r} here", remedy=remedy, status=1) from None
        problem = "it is missing, and the cluster's data fits only the options that it had"
    except ValueError as error:
        problem = f"not JSON: {error}"
    except UsageError as error:
        problem = f"damaged, or written by another version: {error}"
    raise UsageError(problem, place=str(file), remedy=f"{suggest(path, 'doctor')} shows the way back", status=1)


def _hubs_in(state: Path) -> list[str]:
    hubs = []
    for file in sorted(state.glob(f"*/{SPEC}")):
        with suppress(UsageError):
            if load_spec(file.parent).federation is not None:
                hubs.append(file.parent.name)
    return hubs


def load_members(hub: Path) -> dict[str, ClusterSpec]:
    """Returns the spec of each cluster that runs in a hub's world, also of one that has left the hub."""
    folders = Layout.of(hub).members()
    federation = load_spec(hub).federation if folders and (hub / SPEC).exists() else None
    names = [name for name in (federation.members if federation else ()) if name in folders]
    return {name: load_spec(folders[name].root) for name in names if (folders[name].root / SPEC).exists()}


def save_spec(path: Path, spec: ClusterSpec) -> None:
    """The next `up` and every command read the file; `doctor --fix` reads the copy."""
    data = json.dumps(asdict(spec), indent=1).encode()
    for file in (path / SPEC, path / SPEC_COPY):
        if not file.exists() or file.read_bytes() != data:
            replace_file(file, data, 0o600, sync=file.name == SPEC)
