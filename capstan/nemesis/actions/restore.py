"""Takes a backup of the store, and restores one while the rest of the cluster runs.

A restore does what an operator does with `etcdutl snapshot restore`: it stops all members, gives each a new disk with
the backup's keys, and starts them. Apiservers, controllers and kubelets keep running, and learn only what their
watches show.

The members are held down by the action's fault. So if the action fails, or its process ends, the world starts them
again, either all with their old disks or all with the new ones (`World.replace_disks`).

A restored etcd has a new cluster ID, by which it ignores the messages of the old one. Our members have no such ID, and
their clients ignore a leader of an earlier term. So Raft's term and index go on above the old ones. Only the keys and
their revisions go back.
"""

from dataclasses import dataclass

from capstan.execution.backups import OLD_BACKUP, Backup, open_backup, restored_disk
from capstan.execution.context import OBSERVER, RunContext
from capstan.history.restores import Revisions
from capstan.nemesis.actions.action import ActionContext, ActionResult
from capstan.nemesis.actions.membership import changing, membership_admin
from capstan.nemesis.actions.process import restart_stopped
from cluster.base.errors import HaltError
from cluster.config.spec import parse
from cluster.topology import store_config
from cluster.world.interface import Spec
from store import backup as backups
from store.backup import BUMP, BackupError, BackupHead
from store.config import Config
from store.offline import read_disk, read_state, survey

_LOST_TERMS = 1000
"""The terms that a restore skips if disks were lost, since clients may then know a term that no disk has."""


@dataclass(frozen=True, slots=True)
class _OldStore:
    """What the disks of the stopped members hold. `backup` has their newest state, or is empty if none can be read."""

    index: int
    term: int
    revision: int = 0
    backup: bytes = b""


async def backup(act: ActionContext) -> ActionResult:
    admin, store, name = await membership_admin(act), await act.context.store(), act.arg("name")
    download = await open_backup(admin, await store.revision(timeout=admin.timeout), act.context.cluster)
    data = b"".join([page async for page in download.pages()])
    try:
        act.context.hub.keep_backup(act.context.cluster, name, data)
    except BackupError as error:
        raise act.usage_error(str(error)) from None
    text = f"back up the store at revision {download.head.revision}"
    return ActionResult(text, args=act.plain_args(), hits=[("the store", "was backed up", 1, 0)], evidence="done")


async def restore(act: ActionContext) -> ActionResult:
    context, source = act.context, _chosen_backup(act)
    if context.joining:
        raise act.usage_error("a new member is still joining the store", "a later time")
    members, world = context.members, context.world
    clock = (await context.host(OBSERVER, OBSERVER)).clock
    try:
        head = backups.verify(source.file)
        with changing(act):
            act.mark_resolved(members)
            now = clock.now()
            for member in members:
                await world.crash(member, keep_unsynced=True)
            old = await _read_old_store(context, head, source.setup, now)
            bump = _bump_for(act.arg("bumpRevision"), head, old)
            first, files = await restored_disk(source, members, bump, index=old.index + 1, term=old.term + 1)
            kept = await world.replace_disks(members, files, {OLD_BACKUP: old.backup} if old.backup else {})
    except BackupError as error:
        raise act.usage_error(str(error)) from None
    act.observer.forget_revisions()
    await restart_stopped(context, members)
    facts = Revisions(head.revision, old.revision, first.revision, round(now - head.created, 3))
    args = {**act.plain_args(), **facts.to_args(), **({"kept": kept} if kept else {})}
    raised = f", raised to {first.revision}" if bump else ""
    hits = [(member, "got the backup's data", 1, 0) for member in members]
    name = f"restore the store to revision {head.revision}{raised}"
    return ActionResult(name, members, (), args, hits=hits, evidence="done")


def _chosen_backup(act: ActionContext) -> Backup:
    name = act.arg("backup")
    if (found := act.context.hub.find_backup(act.context.cluster, name)) is None:
        remedy = f"put `backup: {name}` before this entry; `store restore FILE` restores a file"
        raise act.usage_error(f"no entry has taken the backup {name!r}", remedy)
    return found


def _bump_for(stated: int | None, head: BackupHead, old: _OldStore) -> int:
    """By default the revision rises far above the old store's, also if an earlier restore has raised that one.

    Just above would not do. A watch that has seen the old revision asks for the next, and would be served."""
    if stated is not None:
        return stated
    return BUMP * (1 + round(max(0, old.revision - head.revision) / BUMP))


async def _read_old_store(context: RunContext, head: BackupHead, setup: str, now: float) -> _OldStore:
    disks = {name: context.world.disk_of(name) for name in context.members}
    found = survey({name: await read_disk(name, disk) for name, disk in disks.items()})
    term = max(head.term, *(disk.current_term for disk in found.disks.values()))
    index = max(head.index, *(disk.index for disk in found.disks.values()))
    newest = found.newest
    if newest is None or not found.quorum or newest.index < head.index:
        term += _LOST_TERMS
    if newest is None:
        return _OldStore(index, term)
    options = context.store_options(Spec("", store_config(context.spec))).config
    try:
        machine = await read_state(disks[newest.name], parse(Config, options, place="store"))
    except HaltError:
        return _OldStore(index, term)
    revision = machine.space.revision
    own_head = BackupHead(head.cluster, newest.index, newest.term, revision, now, setup)
    return _OldStore(index, term, revision, b"".join(backups.write_backup(own_head, machine.dump())))
