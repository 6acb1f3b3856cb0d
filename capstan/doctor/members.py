"""The disks of the store's members (engine raft), and whether the objects on them fit the cluster's keys and subnet."""

from collections.abc import Iterator

from capstan.backups.disks import encrypted_values, from_backup, risk, state_of
from capstan.backups.stored_objects import service_subnets
from capstan.connection.cluster_folder import suggest
from capstan.doctor.finding import Finding
from capstan.doctor.membership import when_down
from capstan.lifecycle.certificates import PKI
from cluster.base.errors import UsageError
from cluster.base.wording import first_few
from cluster.config.spec import ClusterSpec
from cluster.pki.certificate_store import ENCRYPTION_FILE, CertificateStore
from cluster.proc.layout import Layout
from store.offline import Survey
from store.server.state_machine import StateMachine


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


async def check_objects(layout: Layout, spec: ClusterSpec, found: Survey) -> list[Finding]:
    if found.newest is None:
        return []
    try:
        machine = await state_of(layout, spec, found.newest.name)
    except UsageError:  # the member runs, so the apiservers are asked
        return []
    return [*_check_subnet(layout, spec, machine), *_check_encrypted(layout, machine)]


def _check_subnet(layout: Layout, spec: ClusterSpec, machine: StateMachine) -> Iterator[Finding]:
    if outside := sorted(name for name, subnet in service_subnets(machine.space).items() if subnet != spec.subnet):
        subnet = spec.addresses.subnet_range
        text = f"these Services have addresses outside of the cluster's {subnet}: {first_few(outside)}"
        remedy = f"{when_down(layout, 'store recover --accept-data-loss')} moves them and keeps every object"
        yield Finding("error", "addresses", text, remedy)


def _check_encrypted(layout: Layout, machine: StateMachine) -> list[Finding]:
    where, store = layout.root, CertificateStore(layout.root / PKI)
    try:
        known = store.encryption_config().keys if (store.directory / ENCRYPTION_FILE).exists() else {}
    except UsageError:  # `check_keys` reports the file
        return []
    return [
        Finding(
            "error",
            "secrets",
            f"the key {key} is not in {store.directory / ENCRYPTION_FILE}",
            f"{suggest(where, 'secrets import COPY')}; if there is no copy, {suggest(where, f'secrets discard {key}')}",
            f"without it, {first_few([name.removeprefix('/registry/') for name in names])} cannot be read",
        )
        for key, names in encrypted_values(machine).items()
        if key not in known
    ]
