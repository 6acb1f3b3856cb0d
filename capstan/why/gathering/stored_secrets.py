"""Finds the secret values of a cluster in its spec and on the disk of its store.

It asks no apiserver. So it works without a quorum, and it is no input that would move a simulated cluster."""

import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from capstan.history.secrets.values import Secrets
from capstan.why.gathering.objects_on_disk import REGISTRY, ReadSpace, disk_in_folder, space_on_disk
from cluster.api.kinds import KINDS
from cluster.api.meta import controller_of
from cluster.base.errors import UsageError
from cluster.bus.wire import WireError, unpack
from cluster.pki.encryption_at_rest import (
    ENCRYPTED_PREFIX,
    DecryptionError,
    EncryptionConfiguration,
    EncryptionKeys,
    parse_encryption_config,
    read_encryption_config,
)
from cluster.proc.layout import Layout
from cluster.topology import EXERCISE_KEYS
from store.mvcc.values import prefix_end

if TYPE_CHECKING:
    from cluster.config.spec import ClusterSpec
    from store.mvcc.space import Space

_WITHOUT_VALUES = ("Event", "Lease", "Node", "Endpoints", "EndpointSlice", "ClusterRole", "CustomResourceDefinition")
"""The objects of these kinds are many or large, and users put no values into them."""
_DECISION_BYTES = 1_000_000
_OF_HELM = "helm.sh/release.v1"


def secrets_in_folder(where: Path) -> Secrets:
    """Returns the values of the cluster in a folder, and of all others in its federation. It may be stopped.

    The terminal of a command that calls this masks them from then on."""
    from capstan.connection.cluster_folder import load_spec
    from capstan.simulation.files import is_simulated

    world, secrets = Layout.of(where).world, Secrets()
    for layout in (world, *world.members().values()):
        with suppress(UsageError):  # a log must still be readable if the cluster's folder is damaged
            spec = load_spec(layout.root)
            disk_of = partial(disk_in_folder, layout, is_simulated(layout.root))
            add_stored(secrets, spec, space_on_disk(spec, (), disk_of), layout.root)
            add_decided(secrets, spec, layout)
    return secrets


def add_decided(secrets: Secrets, spec: ClusterSpec, layout: Layout) -> None:
    """Learns the passwords in the latest decisions of the user's hosts."""
    from cluster.proc.reason_files import hosts_in, read_latest  # a simulation does without this import

    if spec.added:
        hosts = [host for host in hosts_in(layout.reasons) if host.rpartition("-")[0] in spec.added]
        secrets.add_decisions(read_latest(layout.reasons, hosts, _DECISION_BYTES).records)


def add_stored(secrets: Secrets, spec: ClusterSpec, read_space: ReadSpace, where: Path | None) -> None:
    """Learns the values of one cluster. The folder `where` has the keys with which its Secrets are encrypted."""
    secrets.add_records(spec)
    space = read_space()
    if space is None:
        return
    keys = cache(partial(_keys_in, where))
    controllers = set()
    for key, value in _rows(space):
        found = _decoded(key, value, keys)
        if found is None or found.get("type") == _OF_HELM:
            continue
        if key.startswith(_prefix("Pod")) and (controller := controller_of(found)) is not None:
            if controller["uid"] in controllers:
                continue  # the pods of one controller have the same values
            controllers.add(controller["uid"])
        secrets.add_objects("Secret" if key.startswith(_prefix("Secret")) else "", [found])


def _prefix(kind: str) -> bytes:
    return KINDS[kind].storage_prefix.encode()


def _rows(space: Space) -> Iterator[tuple[bytes, bytes]]:
    """Yields the present objects, and the earlier versions of Secrets and ConfigMaps, which old records may quote."""
    left_out = tuple(map(_prefix, _WITHOUT_VALUES))
    for key, value, *_ in space.walk(REGISTRY, prefix_end(REGISTRY)):
        if not key.startswith(left_out):
            yield key, value
    with_history = (_prefix("Secret"), _prefix("ConfigMap"))
    for _, earlier in space.rows_since(space.compacted):
        if earlier is not None and earlier[0].startswith(with_history):
            yield earlier[0], earlier[1]


def _keys_in(where: Path | None) -> EncryptionKeys:
    """Simulated apiservers encrypt with a key that is no secret, and real ones with those in the cluster's folder."""
    keys = dict(parse_encryption_config(EXERCISE_KEYS).keys)
    if where is not None:
        with suppress(UsageError):
            keys |= read_encryption_config(str(where / "pki" / "encryption.yaml")).keys
    return EncryptionKeys(EncryptionConfiguration(keys), os.urandom)


def _decoded(key: bytes, value: bytes, keys: Callable[[], EncryptionKeys]) -> dict[str, Any] | None:
    with suppress(DecryptionError, WireError):
        if value.startswith(ENCRYPTED_PREFIX):
            value = keys().decrypt(key, value)
        found = unpack(value)
        if isinstance(found, dict) and isinstance(found.get("metadata"), dict):
            return found
    return None
