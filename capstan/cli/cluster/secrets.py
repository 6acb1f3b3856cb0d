"""`secrets`: show, rotate and remove the keys that encrypt Secrets in the store. The apiservers do the encrypting."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import click

from capstan.backups.backup_keys import reload_keys
from capstan.cli import output as out
from capstan.cli.session import command
from capstan.connection.cluster_folder import folder, load_spec, suggest
from capstan.connection.running_cluster import API_TIMEOUT, RunningCluster
from capstan.lifecycle.certificates import PKI
from capstan.simulation.files import refuse_simulated
from cluster.base.errors import StatusError, UsageError
from cluster.base.wording import counted
from cluster.pki import encryption_at_rest
from cluster.pki.certificate_store import CertificateStore

REENCRYPT_TIMEOUT = 120.0
"""Timeout, in seconds, of encrypting everything again."""


@click.group("secrets")
def secrets_command() -> None:
    """Manage the keys that encrypt Secrets in the store (encryption at rest)."""


def certificate_store(cluster: str) -> CertificateStore:
    where = folder(cluster)
    load_spec(where)
    refuse_simulated(where, "does not encrypt its Secrets")
    return CertificateStore(where / PKI)


@secrets_command.command("keys")
@out.as_json
@command
async def keys_command(output: str, cluster: str) -> int:
    """List the keys, with the number of values that each has encrypted. SEALS marks the key for new values.

    Exit status 1 if a key is missing that a value needs."""
    certificates = certificate_store(cluster)
    async with RunningCluster.named(cluster) as running:
        found = await _call_first_apiserver(running, "keys")
    rows = table(certificates.encryption_config(), found)
    if output == "json":
        print(out.to_json(rows))
    else:
        cells = [
            [r["key"] or "(none)", r["resource"], "yes" if r["first"] else "-", str(r["values"]), r["state"]]
            for r in rows
        ]
        print(out.render_table(["KEY", "RESOURCE", "SEALS", "VALUES", "STATE"], cells))
    return 1 if any(row["state"] == "missing" for row in rows) else 0


def table(keys: encryption_at_rest.EncryptionConfiguration, found: Mapping[str, Any]) -> list[dict[str, Any]]:
    """A row for each key and resource. `state`: "ok", "missing" for a key that values need and the file lacks, "plain"
    for values that are not encrypted."""
    rows = []
    for resource, about in found["resources"].items():
        sealed: Mapping[str, int] = about["sealed"]
        for name in [*keys.keys, *(name for name in sealed if name not in keys.keys)]:
            state = "ok" if name in keys.keys else "missing" if name else "plain"
            first = bool(name) and name == about["first"]
            rows.append(
                {"key": name, "resource": resource, "first": first, "values": sealed.get(name, 0), "state": state}
            )
    return rows


@secrets_command.command("rotate")
@out.as_json
@command
async def rotate_command(output: str, cluster: str) -> int:
    """Make a new key and encrypt everything again with it. Old keys stay, for backups, until `forget`.

    Exit status 1 if an apiserver did not answer: it uses an old key until this is repeated, or it is restarted."""
    certificates = certificate_store(cluster)
    certificates.encryption_config()  # without the file, the apiservers would drop the last copy of its keys
    async with RunningCluster.named(cluster) as running:
        await _call_first_apiserver(running, "keys")  # an error if none answers, before a key is made
        name = certificates.add_encryption_key()
        reloaded, silent = await reload_keys(running)
        resealed = (await _call_first_apiserver(running, "reseal", REENCRYPT_TIMEOUT))["resealed"]
    data = {"key": name, "told": reloaded, "silent": silent, "resealed": resealed}
    text = f"{name} encrypts from now on; encrypted again with it: {counted(resealed, 'value')}"
    if silent:
        text += (
            f"\nno answer from {', '.join(silent)}: it encrypts with an old key until this is repeated, or it restarts"
        )
    print(out.to_json(data) if output == "json" else text)
    return 1 if silent else 0


@secrets_command.command("forget")
@click.argument("key")
@command
async def forget_command(key: str, cluster: str) -> int:
    """Remove a key that no value in the store needs any more. Backups that need it cannot be read afterwards."""
    certificates = certificate_store(cluster)
    keys = certificates.encryption_config()
    if key not in keys.keys:
        raise UsageError(f"there is no key {key!r}", place="secrets forget", remedy=f"one of {', '.join(keys.keys)}")
    async with RunningCluster.named(cluster) as running:
        for row in table(keys, await _call_first_apiserver(running, "keys")):
            if row["key"] == key and (row["first"] or row["values"]):
                what = "encrypts new values" if row["first"] else f"has encrypted {row['values']} {row['resource']}"
                raise UsageError(f"{key} {what}", place="secrets forget", remedy="`secrets rotate` first", status=1)
        _, silent = await reload_keys(running)
        if silent:
            text = f"{', '.join(silent)} does not answer, and may still encrypt with it"
            raise UsageError(text, place="secrets forget", remedy="heal or kill it first", status=1)
        certificates.remove_encryption_key(key)
        await reload_keys(running)
    print(f"{key} is removed; backups from before the rotation that replaced it cannot be read any more")
    return 0


@secrets_command.command("import")
@click.argument("file", type=click.Path(path_type=Path))
@command
async def import_command(file: Path, cluster: str) -> int:
    """Add the keys of FILE, a copy of pki/encryption.yaml, so that what they have encrypted can be read again."""
    added = certificate_store(cluster).import_encryption_keys(file)
    then = f"if the cluster is up: {suggest(folder(cluster), 'restart kind:apiserver')}"
    print(f"added {', '.join(added)}; {then}" if added else f"the cluster has all keys of {file} already")
    return 0


@secrets_command.command("discard")
@click.argument("key")
@command
async def discard_command(key: str, cluster: str) -> int:
    """Delete the objects that are encrypted with KEY, a key that is lost for good."""
    keys = certificate_store(cluster).encryption_config()
    async with RunningCluster.named(cluster) as running:
        rows = table(keys, await _call_first_apiserver(running, "keys"))
        if not any(row["key"] == key and row["state"] == "missing" for row in rows):
            raise UsageError(f"{key!r} is not a missing key", place="secrets discard", remedy="see `secrets keys`")
        answer = await _call_first_apiserver(running, "discard", REENCRYPT_TIMEOUT, key=key)
    for name in answer["deleted"]:
        print(f"{name} deleted")
    return 0


async def _call_first_apiserver(
    running: RunningCluster, what: str, timeout: float = API_TIMEOUT, **body: str
) -> dict[str, Any]:
    """The answer of the first apiserver that gives one."""
    client = await running.client()
    failure: StatusError | None = None
    for name in client.servers.names:
        try:
            answer: dict[str, Any] = await (await running.rpc()).call(name, f"encryption.{what}", body, timeout=timeout)
            return answer
        except StatusError as error:
            failure = error
    assert failure is not None
    raise failure
