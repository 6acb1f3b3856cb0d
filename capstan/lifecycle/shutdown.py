"""Stops a cluster of either world, for `down`, the gym and the Python API."""

from pathlib import Path

from capstan.connection.cluster_folder import SPEC, suggest
from capstan.lifecycle.certificates import PKI
from capstan.simulation import launch as simulator
from capstan.simulation.files import is_simulated
from cluster.base.errors import UsageError
from cluster.base.files.listing import entries
from cluster.proc.launch import clear_up, down, is_running
from cluster.proc.layout import Layout


def stop(where: Path, *, wipe: bool = False) -> None:
    """Ends every process of a cluster; `wipe` deletes its files too, as is always done for a simulated one.

    Raises UsageError if there is nothing to do."""
    Layout.of(where).refuse_member("does not stop alone", "federation down")
    if is_simulated(where):
        return simulator.stop(Layout.of(where))
    if not is_running(Layout.of(where)):
        if not _is_cluster(where):
            raise UsageError(f"there is no cluster {where.name!r} here", remedy="nothing to stop", status=1)
        if not wipe:
            Layout.of(where).refuse_newer()
            clear_up(Layout.of(where))
            remedy = f"{suggest(where, 'down --wipe')} deletes its files"
            raise UsageError(f"cluster {where.name!r} is down already", remedy=remedy, status=1)
    down(where, wipe=wipe)


def _is_cluster(where: Path) -> bool:
    """Other folders beside those of clusters hold runs and reports."""
    names = {path.name for path in entries(where)} if where.is_dir() else None
    return names is not None and (not names or not names.isdisjoint((SPEC, "VERSION", "lock", "data", PKI)))
