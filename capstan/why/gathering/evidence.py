"""Reads a cluster's folder for `capstan why`. It asks no host, so it needs no quorum and no apiserver."""

import gc
import time
from collections.abc import Container, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from capstan.connection.cluster_folder import load_spec
from capstan.simulation.files import simulated_time
from capstan.why.evidence import Evidence
from capstan.why.gathering.objects_on_disk import disk_in_folder
from capstan.why.gathering.stored_evidence import with_store
from capstan.why.standing import evidence_of_world
from cluster.base.errors import UsageError
from cluster.config.cluster_names import HUB, cluster_of, split
from cluster.journal.reasons import DOWN
from cluster.journal.records import Record, read
from cluster.proc.journal import journal_files
from cluster.proc.layout import Layout
from cluster.proc.reason_files import FAULTS, hosts_in, read_latest
from cluster.supervisor.control_protocol import call_blocking
from cluster.supervisor.event_log import SUPERVISOR
from cluster.topology import placements, upstream_programs

CONTROL_PLANE_BYTES, WORKER_BYTES, FAULT_BYTES = 4_000_000, 1_500_000, 500_000
"""So much is read at most, so that an answer takes no longer on a cluster that is old and busy."""
MESSAGE_BYTES = 16_000_000
"""An answer that follows the messages of added hosts reads at most this much of their journals."""
_PING_TIMEOUT = 2.0
"""Seconds. An answer does not depend on a supervisor that stands still."""


def evidence_of_cluster(layout: Layout) -> Evidence:
    """Reads the folder of a cluster of processes, which may be stopped. Raises UsageError if it holds no cluster."""
    collecting = gc.isenabled()
    gc.disable()  # records have no cycles, and looking for some would nearly double the time
    try:
        return _read(layout)
    finally:
        if collecting:
            gc.enable()


class Reasons(NamedTuple):
    """The latest reasons and notes of faults. Some from before the time `since` may be missing."""

    records: list[Record]
    since: float


def reasons_in(layout: Layout) -> Reasons:
    folder, cluster = layout.reasons, layout.member or HUB
    hosts = {host for host in hosts_in(folder) if cluster_of(host) == cluster} - {SUPERVISOR}
    on_workers = {host for host in hosts if split(host)[1].startswith(("kubelet-", "proxy-"))}
    parts = (
        read_latest(folder, (FAULTS, SUPERVISOR), FAULT_BYTES),
        read_latest(folder, sorted(hosts - on_workers), CONTROL_PLANE_BYTES),
        read_latest(folder, sorted(on_workers), WORKER_BYTES),
    )
    return Reasons([record for part in parts for record in part.records], max(part.since for part in parts))


def _read(layout: Layout) -> Evidence:
    simulated = simulated_time(layout.root)
    spec, cluster = load_spec(layout.root), layout.member or HUB
    records, since = reasons_in(layout)
    machines = {placed.name: placed.machine for placed in placements(spec)}
    latest = max((record[0] for record in records), default=0.0)
    present = time.time() if simulated is None else simulated.seconds
    now = max(present, latest) if layout.world.is_up() else _stopped_at(records) or latest
    evidence = evidence_of_world([record for record in records if record[0] <= now], machines, now, cluster)
    evidence = replace(evidence, foreign=upstream_programs(spec), since=since, added=tuple(spec.added))
    evidence = replace(evidence, traffic=partial(_journals_of_added, layout, spec.added))
    evidence = replace(evidence, has_gaps=_has_dropped_records(layout, since))
    epoch = 0.0 if simulated is None else simulated.wall - simulated.seconds
    return with_store(evidence, spec, partial(disk_in_folder, layout, simulated is not None), epoch, layout.root)


def _has_dropped_records(layout: Layout, since: float) -> bool:
    """Only the supervisor knows that, since a full disk takes no note of it either."""
    if not layout.world.is_up():
        return False
    try:
        failure = call_blocking(layout.control, "ping", timeout=_PING_TIMEOUT).get("journal_error")
    except UsageError, OSError:
        return False
    return failure is not None and failure["time"] >= since


def _journals_of_added(layout: Layout, kinds: Container[str]) -> Iterator[Record]:
    """Yields the records of the added hosts, from as many of their latest files as fit into the limit."""
    sized = []
    for file in journal_files(layout.world.root / "journal"):
        if file.host.rpartition("-")[0] in kinds:
            with suppress(FileNotFoundError):  # it has just been removed for its age
                status = file.path.stat()
                sized.append((status.st_mtime, status.st_size, file))
    chosen, room = [], MESSAGE_BYTES
    for _, size, file in sorted(sized, reverse=True):
        room -= size
        if room < 0:
            break
        chosen.append(file)
    for file in sorted(chosen):
        with suppress(FileNotFoundError):
            yield from read(file.path.read_bytes())


def _stopped_at(records: list[Record]) -> float | None:
    """Returns when `down` began, if that has ended the cluster. After it, every answer would only say that."""
    booted = max((record[0] for record in records if record[4] == "boot"), default=0.0)
    return min((record[0] for record in records if record[4] == DOWN and record[0] > booted), default=None)
