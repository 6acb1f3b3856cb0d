"""Compares the members in the store's own configuration with cluster.json and with the folders in data/."""

import os
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial

from capstan.backups.disks import Census, by_number
from capstan.connection.cluster_folder import SPEC, save_spec, suggest
from capstan.doctor.finding import Finding
from cluster.config.addresses import MASTERS
from cluster.config.spec import ClusterSpec, labs_in
from cluster.proc.launch import is_running
from cluster.proc.layout import Layout
from cluster.proc.remove_tree import remove_tree
from cluster.topology import members, store_machines
from store.offline import Survey, survey


def can_elect(spec: ClusterSpec, found: Survey) -> bool:
    """Whether the members that cluster.json names can elect a leader of the store that is on the disks."""
    if not found.quorum or found.newest is None:
        return found.quorum
    known, started = found.newest.configuration, set(members(spec)) - found.lost.keys()
    return all(2 * len(started.intersection(group)) > len(group) for group in (known.voters, known.outgoing) if group)


def check_membership(layout: Layout, spec: ClusterSpec, census: Census) -> Iterator[Finding]:
    if "store" not in labs_in(spec.replace):  # the log of a lab's Raft does not list its members
        yield from _check_listed(layout, spec, census.survey)
    where = layout.root
    if other := survey(census.foreign).newest:
        names = ", ".join(census.foreign)
        text = f"{where / 'data'} also holds the objects of an earlier store, on {names}, which {SPEC} does not name"
        back = when_down(layout, f"store recover --member {other.name} --accept-data-loss")
        save = suggest(where, f"store backup FILE --from-disk --member {other.name}")
        remedy = (
            f"{back} goes back to those objects, and keeps today's disks in a folder of their own; "
            f"to go on with today's objects instead, save the earlier ones with {save}, then delete {names} there"
        )
        yield Finding("error", "members", text, remedy)
    if not census.survey.quorum:  # any disk may be needed then
        return
    for name, disk in census.leftovers.items():
        text = f"{layout.data(name)} belongs to no member: it is left from adding or removing {name}"
        if disk.damage:
            yield Finding("warning", "leftovers", text, "with the cluster down, delete it")
        else:  # it has no entries, or the store has gone on without it
            fix = None if is_running(layout) else partial(_delete, layout, name)
            yield Finding("warning", "leftovers", text, f"{when_down(layout, 'doctor --fix')} deletes {name}", fix=fix)


def _check_listed(layout: Layout, spec: ClusterSpec, found: Survey) -> Iterator[Finding]:
    if found.newest is None or not found.quorum:  # `store recover` founds the store with the listed members then
        return
    where, known, listed = layout.root, found.newest.configuration, members(spec)
    unlisted = [name for name in known.members if name not in listed]
    extra = [found.disks[name] for name in listed if name not in known.members]
    # `store member add` starts the process, which draws a disk id, and saves `stores` before it tells the store.
    gone = [disk.name for disk in extra if not (disk.index or disk.damage or (spec.stores and disk.disk_id))]
    if unlisted or gone:
        text = f"the store's members are {', '.join(by_number(known.members))}, but {SPEC} names {', '.join(listed)}"
        remedy = f"{when_down(layout, 'doctor --fix')} writes the store's members into {SPEC}; no object is lost"
        fix = None if is_running(layout) else partial(_relist, layout, spec, unlisted, gone)
        yield Finding("error", "store", text, remedy, fix=fix)
        return
    for disk in extra:
        add, remove = (suggest(where, f"store member {verb} {disk.name}") for verb in ("add", "remove"))
        if disk.index or disk.damage:
            text = f"the removal of {disk.name} was interrupted: it has left the store, but {SPEC} still names it"
            yield Finding("warning", "members", text, f"with the cluster up, {remove} finishes it")
        else:
            text = f"the addition of {disk.name} was interrupted: {SPEC} names it, but the store does not know it"
            yield Finding("warning", "members", text, f"with the cluster up, {add} finishes it, or {remove} undoes it")
    for name in known.learners:
        text = f"{name} is a learner and has no vote: it was added with --learner, or its addition was interrupted"
        yield Finding("warning", "members", text, f"with the cluster up, {suggest(where, f'store member add {name}')}")


def when_down(layout: Layout, words: str) -> str:
    """Suggests a command that needs the cluster to be down."""
    first = f"{suggest(layout.root, 'down')}, then " if is_running(layout) else ""
    return first + suggest(layout.root, words)


def _relist(layout: Layout, spec: ClusterSpec, unlisted: Sequence[str], gone: Sequence[str]) -> None:
    """Safe even if the newest configuration is not committed: only members without a single entry are dropped.

    A member's machine is not in the log. Any will do, because its disk goes by the member's name."""
    stores = {name: machine for name, machine in store_machines(spec).items() if name not in gone}
    for name in unlisted:
        stores[name] = next(f"master-{i}" for i in range(MASTERS) if f"master-{i}" not in stores.values())
    lock = layout.take_lock()
    try:
        save_spec(layout.root, replace(spec, stores=stores))
    finally:
        os.close(lock)


def _delete(layout: Layout, name: str) -> None:
    lock = layout.take_lock()
    try:
        for error in remove_tree(layout.data(name)):
            raise error
    finally:
        os.close(lock)
