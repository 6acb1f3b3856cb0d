"""Restores a backup's file into a cluster that is up. It checks the file, and the action `restore` does the rest."""

from collections.abc import Iterable
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Any

from capstan.backups.backup import (
    backup_file,
    check_fits,
    fit_objects,
    load_backup,
    moved_addresses,
    unreadable_values,
)
from capstan.backups.backup_keys import missing_keys, reload_keys, take_keys
from capstan.backups.backup_setup import Setup, bound_claims, infer_spec
from capstan.backups.disks import encrypted_values
from capstan.backups.stored_objects import plan_move
from capstan.connection.cluster_folder import suggest
from capstan.connection.running_cluster import RunningCluster
from capstan.execution.backups import Backup
from capstan.execution.membership import needs_raft
from capstan.history.restores import Revisions
from capstan.nemesis.live.custody import as_own_run
from capstan.simulation.files import is_simulated
from cluster.base.errors import UsageError

_NAME = "file"
"""The name under which the action finds the backup."""


async def restore_in_place(
    running: RunningCluster, file: Path, *, bump: int | None = None, masters: int = 0, subnet: int = 0
) -> dict[str, Any]:
    """Gives the store the keys of a backup. The cluster keeps its options, and all its other hosts keep running.

    Raises UsageError, and then the store has its old data. `masters` and `subnet` have to be the cluster's, or 0."""
    where, spec, context = running.folder, running.spec, running.context
    if spec.engine != "raft":
        raise needs_raft(spec.engine, "store restore")
    with backup_file(file) as source:
        head, setup, machine = load_backup(source)
        check_fits(where, spec, setup.spec if setup else infer_spec(machine.space), masters, subnet)
        move, claims = plan_move(machine.space, spec.subnet), bound_claims(machine.space)
        needed = {name: len(values) for name, values in encrypted_values(machine).items()}
        del machine  # the action loads it again
        silent = await _give_keys(running, file, needed)
        fit = partial(fit_objects, where, spec.subnet)
        context.backups[context.cluster, _NAME] = Backup(source, fit, Setup.of(where, spec).encode())
        entry = {"restore": {"backup": _NAME} if bump is None else {"backup": _NAME, "bumpRevision": bump}}
        try:
            async with as_own_run(context.world):  # if this process is killed, the world starts the members again
                result = await running.inject(entry, "store restore")
        except OSError as error:
            raise UsageError(f"cannot be written: {error.strerror}", place=str(where), status=1) from None
        finally:
            del context.backups[context.cluster, _NAME]
    done = Revisions.from_args(result.args)
    assert done is not None
    warnings = [*moved_addresses(move, spec), *unreadable_values(where, file, needed)]
    for name in silent:
        warnings.append(f"{name} has not read the backup's keys; {suggest(where, f'restart {name}')} lets it")
    if done.go_back:
        warnings.append(_caches_are_ahead(where))
    statuses = await context.world.host_statuses()
    if held := [name for name in result.targets if statuses[name].state != "running"]:
        text = f"the store serves only when all its members have run, and a fault holds {held[0]}"
        warnings.append(f"{text}; {suggest(where, 'heal --all')} ends it")
    return {
        "members": list(result.targets),
        "revision": done.first,
        "backup_revision": done.backup,
        "replaced_revision": done.replaced,
        "from": str(file),
        "created": head.created,
        "kept": result.args["kept"],
        "spec": asdict(spec),
        "claims": claims,
        "missing_keys": missing_keys(where, needed),
        "notes": [],
        "warnings": warnings,
    }


async def _give_keys(running: RunningCluster, file: Path, needed: Iterable[str]) -> list[str]:
    """Gives the apiservers the backup's keys before they meet its objects. Returns those that did not answer."""
    if is_simulated(running.folder) or not take_keys(running.folder, file, needed):
        return []
    _, silent = await reload_keys(running)
    return silent


def _caches_are_ahead(where: Path) -> str:
    text = "the revision has gone back, so apiservers, controllers and kubelets keep what they have cached"
    return f"{text}; {suggest(where, 'store restore FILE')} without --bump-revision makes them list anew"
