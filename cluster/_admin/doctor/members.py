"""The disks of the store's members (engine raft), and whether what they hold can be decrypted."""

from __future__ import annotations

from collections.abc import Iterator

from cluster._admin.certificates import PKI
from cluster._admin.disks import encrypted_values, from_backup, risk, state_of
from cluster._admin.doctor.finding import Finding, some
from cluster._admin.session import suggest
from cluster.config import ClusterSpec
from cluster.errors import UsageError
from cluster.pki.certificate_store import ENCRYPTION_FILE, CertificateStore
from cluster.world.proc.layout import Layout
from store.offline import Survey


def check_disks(layout: Layout, found: Survey) -> Iterator[Finding]:
    where = layout.root
    lost = {name: f"the disk of {name} is {why}" for name, why in found.lost.items()}
    if not found.quorum:
        text = f"the store cannot elect a leader: {', '.join(lost.values())}"
        if found.newest is None:
            yield Finding("error", "store", text, from_backup(where), "all since the last backup is lost")
        else:
            name = found.newest.name
            remedy = f"put the disks back, or {suggest(where, 'store recover')} founds the store anew from {name}"
            yield Finding("error", "store", text, remedy, f"without them, {risk(name)}")
        return
    for name, text in lost.items():
        steps = (suggest(where, f"store member {verb} {name}") for verb in ("remove", "add"))
        yield Finding("error", "members", text, f"with the cluster up, {', then '.join(steps)}")
    if all(layout.boots(name).exists() and not disk.disk_id and not disk.index for name, disk in found.disks.items()):
        yield Finding(
            "warning", "store", "the disks of all members are empty", from_backup(where), "all objects are lost"
        )


async def check_encrypted(layout: Layout, spec: ClusterSpec, found: Survey) -> list[Finding]:
    if found.newest is None:
        return []
    where, store = layout.root, CertificateStore(layout.root / PKI)
    try:
        known = store.encryption_config().keys if (store.directory / ENCRYPTION_FILE).exists() else {}
        needed = encrypted_values(await state_of(layout, spec, found.newest.name))
    except UsageError:  # `check_keys` reports the file; if the member runs, the apiservers are asked
        return []
    return [
        Finding(
            "error",
            "secrets",
            f"the key {key} is not in {store.directory / ENCRYPTION_FILE}",
            f"{suggest(where, 'secrets import COPY')}; if there is no copy, {suggest(where, f'secrets discard {key}')}",
            f"without it, {some([name.removeprefix('/registry/') for name in names])} cannot be read",
        )
        for key, names in needed.items()
        if key not in known
    ]
