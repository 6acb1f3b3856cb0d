"""Gathers what a simulated cluster has recorded for `capstan why`, from the simulator's memory."""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from capstan.why.evidence import Evidence
from capstan.why.gathering.stored_evidence import with_store
from capstan.why.standing import evidence_of_world
from cluster.config.cluster_names import cluster_of, in_world, split
from cluster.federation.world.member_world import MemberWorld
from cluster.journal.reasons import REASONS
from cluster.journal.records import DELIVER, JOURNAL_SPOOLING, SEND, Record
from cluster.sim import SimWorld
from cluster.sim.host import EPOCH
from cluster.sim.read_only_disk import ReadOnlySimDisk

if TYPE_CHECKING:
    from capstan.execution.context import RunContext


def evidence_of_simulation(context: RunContext) -> Evidence:
    whole = _whole_world(context)
    return evidence_of_records(context, [*JOURNAL_SPOOLING.select(whole.network.records, REASONS), *whole.fault_notes])


def _whole_world(context: RunContext) -> SimWorld:
    whole = context.world.whole if isinstance(context.world, MemberWorld) else context.world
    assert isinstance(whole, SimWorld)
    return whole


def evidence_of_records(context: RunContext, records: Sequence[Record]) -> Evidence:
    """`records` are the reasons and the notes of faults."""
    whole, cluster = _whole_world(context), context.cluster
    hosts = (host for name, host in whole.network.hosts.items() if cluster_of(name) == cluster)
    machines = {split(host.name)[1]: split(host.machine.name)[1] for host in hosts}
    evidence = evidence_of_world(records, machines, whole.time(), cluster)
    traffic = partial(JOURNAL_SPOOLING.select, whole.network.records, (SEND, DELIVER))
    evidence = replace(evidence, added=tuple(context.spec.added), traffic=traffic)

    def disk_of(host: str) -> ReadOnlySimDisk:
        return ReadOnlySimDisk(whole.disk_state(in_world(cluster, host)))

    return with_store(evidence, context.spec, disk_of, EPOCH)
