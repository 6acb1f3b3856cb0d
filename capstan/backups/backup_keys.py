"""The keys of a backup's Secrets, which lie in a file beside it, since `down --wipe` deletes those of the cluster.

They are not in the backup itself, so that a backup can still be handed on without its Secrets."""

import json
from collections.abc import Iterable
from pathlib import Path

from capstan.connection.running_cluster import API_TIMEOUT, RunningCluster
from capstan.lifecycle.certificates import PKI
from cluster.base.errors import StatusError, UsageError
from cluster.base.files.durable import replace_file
from cluster.base.files.overwriting import refuse_input, require_room
from cluster.pki.certificate_store import ENCRYPTION_FILE, CertificateStore
from cluster.pki.encryption_at_rest import build_encryption_config, read_encryption_config
from cluster.topology import apiservers


def keys_beside(backup: Path) -> Path:
    return backup.with_name(f"{backup.name}.keys")


def require_room_for_keys(where: Path, backup: Path) -> None:
    """Raises UsageError if `save_keys` would destroy a file, or a key in it."""

    def can_be_merged(file: Path) -> bool:
        try:
            earlier = read_encryption_config(str(file)).keys if file.is_file() else {}
        except UsageError:
            return False
        own = _keys_of(where)
        return bool(earlier) and all(own.get(name, key) == key for name, key in earlier.items())

    refuse_input(keys_beside(backup), [where / PKI / ENCRYPTION_FILE])
    require_room(backup.parent, {keys_beside(backup).name: can_be_merged}, "")


def save_keys(where: Path, backup: Path) -> Path | None:
    """Writes the keys of the cluster in `where`, if it has any, and returns their file. Raises OSError."""
    if not (own := _keys_of(where)):
        return None
    file, data = keys_beside(backup), (where / PKI / ENCRYPTION_FILE).read_bytes()
    earlier = read_encryption_config(str(file)).keys if file.exists() else {}
    if earlier.keys() - own.keys():  # the backup that had this name may have been moved away without its keys
        resources = [name for name, key in CertificateStore(where / PKI).encryption_config().write_keys.items() if key]
        data = json.dumps(build_encryption_config(list({**own, **earlier}.items()), resources), indent=2).encode()
    replace_file(file, data, 0o600)
    return file


def take_keys(where: Path, backup: Path, needed: Iterable[str]) -> bool:
    """Gives the cluster the keys beside the backup if it lacks one that is `needed`. Returns whether it got any."""
    if not missing_keys(where, needed):
        return False
    for file in (keys_beside(backup), keys_beside(backup.resolve())):  # the backup may be a link such as `latest`
        if file.is_file():
            return bool(CertificateStore(where / PKI).import_encryption_keys(file))
    return False


def missing_keys(where: Path, needed: Iterable[str]) -> list[str]:
    known = _keys_of(where)
    return [name for name in needed if name not in known]


def _keys_of(where: Path) -> dict[str, bytes]:
    there = where / PKI / ENCRYPTION_FILE
    return dict(read_encryption_config(str(there)).keys) if there.exists() else {}


async def reload_keys(running: RunningCluster) -> tuple[list[str], list[str]]:
    """Lets every apiserver that runs read the keys again. Returns those that did, and those that did not answer."""
    reloaded, silent = list[str](), list[str]()
    rpc, hosts = await running.rpc(), (await running.world.status())["hosts"]
    for name in sorted(apiservers(running.spec)):
        if hosts.get(name, {}).get("state", "dead") == "dead":
            continue
        try:
            await rpc.call(name, "encryption.reload", {}, timeout=API_TIMEOUT)
            reloaded.append(name)
        except StatusError as error:
            if error.reason == "BadRequest":
                raise
            silent.append(name)
    return reloaded, silent
