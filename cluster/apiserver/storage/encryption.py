"""Encryption at rest: its configuration, and the requests over the bus that change keys and encrypt objects again.

encryption.keys    {} -> {"resources": {resource: {"first": key, "sealed": {key: how many}}}, "known": [key]}
encryption.reload  {} -> the keys as they stand in the file now: {"known": [key], "first": {resource: key}}
encryption.reseal  {} -> {"resealed": n}: what is encrypted with another key than the first, or not at all, is
                   encrypted again (in Kubernetes: kubectl get secrets -A -o json | kubectl replace -f -)
encryption.discard     {"key": key} -> {"deleted": ["secrets/default/x"]}: all that a lost key has encrypted
encryption.unreadable  {} -> {why: ["Secret default/x"]}, from the cache, so that it needs no majority
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

from cluster.api.kinds import KINDS
from cluster.apiserver.arguments import Arguments
from cluster.apiserver.errors import not_ready
from cluster.apiserver.storage.objects import PAGE, ObjectStorage
from cluster.apiserver.storage.watch_cache import WatchCache
from cluster.base.errors import StatusError, UsageError
from cluster.bus.rpc import Request, Rpc
from cluster.pki.encryption_at_rest import (
    DecryptionError,
    EncryptionKeys,
    encryption_key_name,
    parse_encryption_config,
    read_encryption_config,
)
from cluster.world.host import Host
from store.mvcc.values import Compare, KeyValue, Put, prefix_end


@dataclass(frozen=True, slots=True)
class EncryptionConfig:
    """`file`: an EncryptionConfiguration (YAML), outside of the store's folders. Or `configuration`, the same as data,
    whose keys are visible in the apiserver's configuration."""

    file: str = ""
    configuration: dict[str, Any] | None = None


def load_encryption_keys(host: Host, encryption: EncryptionConfig | None) -> EncryptionKeys | None:
    """UsageError for invalid keys."""
    if encryption is None:
        return None
    # Nonces must never repeat under one key, and need not be secret: the host's generator differs at each start.
    nonce = host.rng.randbytes
    if not encryption.file:
        return EncryptionKeys(parse_encryption_config(encryption.configuration), nonce)
    return EncryptionKeys(
        read_encryption_config(encryption.file), nonce, partial(read_encryption_config, encryption.file)
    )


class Reencryption:
    """Serves the requests. `timeout`: seconds for each one to the store."""

    def __init__(self, storage: ObjectStorage, timeout: float) -> None:
        self._storage = storage
        self._timeout = timeout

    def register(self, rpc: Rpc, ready: Callable[[], Awaitable[object]]) -> None:
        for name, work in (("keys", self.keys), ("reload", self.reload), ("reseal", self.reseal)):
            rpc.serve(f"encryption.{name}", partial(self._serve, work, ready))
        rpc.serve("encryption.discard", lambda request: self._serve(partial(self.discard, request), ready, request))

    async def _serve(
        self,
        work: Callable[[EncryptionKeys], Awaitable[Any]],
        ready: Callable[[], Awaitable[object]],
        request: Request,
    ) -> Any:
        encryption = self._storage.encryption_keys
        if encryption is None:
            text = "this cluster has no encryption at rest: `encryption` is not in its apiservers' configuration"
            raise StatusError("NotFound", text)
        await ready()
        return await work(encryption)

    async def reload(self, encryption: EncryptionKeys) -> dict[str, Any]:
        try:
            encryption.reload()
        except UsageError as error:
            raise StatusError("BadRequest", str(error)) from None
        return {"known": list(encryption.keys.keys), "first": dict(encryption.keys.write_keys)}

    async def keys(self, encryption: EncryptionKeys) -> dict[str, Any]:
        resources: dict[str, Any] = {}
        for resource, first in encryption.keys.write_keys.items():
            sealed: dict[str, int] = {}
            async for kv in self._values(resource):
                name = encryption_key_name(kv.value)
                sealed[name] = sealed.get(name, 0) + 1
            resources[resource] = {"first": first, "sealed": sealed}
        return {"resources": resources, "known": list(encryption.keys.keys)}

    async def reseal(self, encryption: EncryptionKeys) -> dict[str, int]:
        """One guarded write for each object. InternalError for the first that cannot be decrypted."""
        resealed = 0
        for resource, first in encryption.keys.write_keys.items():
            async for kv in self._values(resource):
                if encryption_key_name(kv.value) != first:
                    resealed += await self._renew(encryption, resource, kv)
        return {"resealed": resealed}

    async def discard(self, request: Request, encryption: EncryptionKeys) -> dict[str, list[str]]:
        key, deleted = Arguments(request.body).text("key"), []
        if not key or key in encryption.keys.keys:
            raise StatusError("BadRequest", f"the key {key!r} is not lost: this apiserver has it")
        for resource in encryption.keys.write_keys:
            async for kv in self._values(resource):
                if encryption_key_name(kv.value) == key and await self._storage.delete_value(kv, self._timeout):
                    deleted.append(kv.key.decode(errors="replace").removeprefix("/registry/"))
        return {"deleted": deleted}

    async def _renew(self, encryption: EncryptionKeys, resource: str, kv: KeyValue) -> int:
        try:
            value = encryption.encrypt(resource, kv.key, encryption.decrypt(kv.key, kv.value))
        except DecryptionError as error:
            name = kv.key.decode(errors="replace")
            raise StatusError("InternalError", f"{name} cannot be encrypted again: {error}", definite=True) from None
        unchanged = Compare(kv.key, "mod", "=", kv.mod_revision)
        result = await self._storage.store.txn([unchanged], [Put(kv.key, value)], [], timeout=self._timeout)
        return int(result.succeeded)  # else it was written meanwhile, and encrypted with that

    async def _values(self, resource: str) -> AsyncIterator[KeyValue]:
        """All objects of a resource, as of one revision."""
        start, revision = prefix_of(resource), 0
        end = prefix_end(start)
        while True:
            page = await self._storage.store.range(start, end, revision=revision, limit=PAGE, timeout=self._timeout)
            revision = revision or page.revision
            for kv in page.kvs:
                yield kv
            if not page.more:
                return
            start = page.kvs[-1].key + b"\0"
            await asyncio.sleep(0)


async def report_unreadable(cache: WatchCache, request: Request) -> dict[str, list[str]]:
    if not cache.revision:
        raise not_ready()
    return cache.unreadable_by_reason()


def prefix_of(resource: str) -> bytes:
    """The prefix of a resource's keys in the store ("secrets", "jobs.batch", "widgets.example.com")."""
    for kind in KINDS.values():
        if kind.group_resource == resource:
            return kind.storage_prefix.encode()
    plural, _, group = resource.partition(".")
    return f"/registry/{group}/{plural}/".encode()
