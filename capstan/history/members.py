"""Takes one cluster out of the run of a federation, so that what reads the run of a single cluster can read it."""

from collections.abc import Callable, Container
from dataclasses import replace
from functools import cache, partial

from capstan.history.run import InjectedFault, MemberRecord, Run
from cluster.config.cluster_names import HUB, cluster_of, seen_from
from cluster.faults.hindrances import HINDERED
from cluster.journal.records import DELIVER, DROP, JOURNAL_SPOOLING, SEND, Record
from cluster.world.starvation import STARVED

_NAMED_BY_WORLD = {"stalled": (), "api": ("dst",)}
"""In these hindrances the other ends come from a component, which has its member's names already."""


def of_cluster(run: Run, name: str) -> Run:
    """Returns the run as if the hub or one member had stood alone. The run of a single cluster is its own hub's.

    It has that cluster's hosts under their plain names, and the operations of its workloads. All faults are kept, since
    one that strikes another cluster may cut this one off; their targets are then named as in `hub.master-0`."""
    if not run.meta.federation:
        return run
    rename, owner = cache(partial(seen_from, name)), cache(cluster_of)
    machines = {rename(host): rename(on) for host, on in run.meta.machines.items() if owner(host) == name}
    alone = replace(
        run,
        meta=replace(run.meta, machines=machines, federation={}),
        operations=tuple(each for each in run.operations if cluster_of_client(run, each.client) == name),
        strikes=tuple(renamed_fault(fault, run.meta.machines, rename) for fault in run.strikes),
        records=JOURNAL_SPOOLING.derive(
            run.records, (renamed_record(r, rename) for r in run.records if owner(r[2]) == name or r[4] == STARVED)
        ),
        members={},
    )
    if name == HUB:
        return alone
    own = run.members.get(name, MemberRecord())
    return replace(alone, events=own.events, watches=own.watches, finals=own.finals, gaps=own.gaps, logs=own.logs)


def cluster_of_client(run: Run, client: str) -> str:
    """Returns the cluster that a client used. The requests of a client that are open together are named CLIENT.N."""
    clients = run.meta.federation.get("clients") or {}
    return str(clients.get(client) or clients.get(client.rpartition(".")[0], HUB))


def renamed_fault(fault: InjectedFault, hosts: Container[str], rename: Callable[[str], str]) -> InjectedFault:
    def if_named(word: str) -> str:  # a link may also name a folder, a user, a verb or an effect
        return rename(word) if word in hosts or word in fault.targets else word

    directions = fault.directions and tuple(
        (tuple(map(rename, senders)), tuple(map(rename, receivers))) for senders, receivers in fault.directions
    )
    return replace(
        fault,
        directions=directions,
        absences=fault.absences and tuple(replace(each, host=rename(each.host)) for each in fault.absences),
        targets=tuple(map(rename, fault.targets)),
        groups=tuple(tuple(map(rename, group)) for group in fault.groups),
        links=tuple(replace(link, src=if_named(link.src), dst=if_named(link.dst)) for link in fault.links),
    )


def renamed_record(record: Record, rename: Callable[[str], str]) -> Record:
    if record[4] in (SEND, DELIVER, DROP):
        return (*record[:2], rename(record[2]), *record[3:6], rename(record[6]), *record[7:])
    if record[4] == HINDERED:
        ends = {end: rename(record[5][end]) for end in _NAMED_BY_WORLD.get(record[5]["how"], ("src", "dst"))}
        record = (*record[:5], {**record[5], **ends})
    return (*record[:2], rename(record[2]), *record[3:])
