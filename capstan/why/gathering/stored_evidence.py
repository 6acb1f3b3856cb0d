"""Adds to a cluster's evidence what the disk of its store has: its objects, and the secret values to be masked."""

from collections.abc import Callable
from dataclasses import replace
from functools import cache
from pathlib import Path

from capstan.history.secrets.values import Secrets
from capstan.why.evidence import Evidence
from capstan.why.gathering.objects_on_disk import objects_on_disk, space_on_disk
from capstan.why.gathering.stored_secrets import add_stored
from cluster.config.spec import ClusterSpec
from cluster.world.host import Disk


def with_store(
    evidence: Evidence, spec: ClusterSpec, disk_of: Callable[[str], Disk], epoch: float, where: Path | None = None
) -> Evidence:
    """Returns the evidence with what the store's disks hold. `where` is the cluster's folder, if it has one.

    `epoch` is the wall time at the time 0 of the evidence."""
    read_space = space_on_disk(spec, evidence.notes, disk_of)

    @cache
    def secrets() -> Secrets:
        found = Secrets()
        found.add_names(evidence.machines)
        found.add_decisions(evidence.notes)
        add_stored(found, spec, read_space, where)
        return found

    # A sentence cuts long facts off, so those of the user's hosts are masked before it is made.
    notes = list(map(secrets().in_record, evidence.notes)) if spec.added else evidence.notes
    objects = objects_on_disk(spec, read_space, epoch)
    evidence = replace(evidence, engine=spec.engine, node_grace=spec.timing.node_monitor_grace)
    return replace(evidence, notes=notes, objects=objects, secrets=secrets)
