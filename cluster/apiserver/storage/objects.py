"""Objects in the store: one key for each, written by a transaction that requires the state on which it was decided."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache, partial
from typing import Any, NamedTuple

from cluster.api.kinds import KINDS, Kind, key_for
from cluster.api.meta import Object
from cluster.apiserver import errors
from cluster.apiserver.offload import LARGE
from cluster.apiserver.registry.strategy import stored_metadata
from cluster.apiserver.storage.connection import StoreConnection
from cluster.apiserver.storage.watch_cache import StoreEvent, VersionedObject
from cluster.base.errors import StatusError
from cluster.bus.wire import MAX_OBJECT_DEPTH, WireError, nests_deeper, pack, unpack
from cluster.config.spec import Timing
from cluster.pki.encryption_at_rest import ENCRYPTED_PREFIX, DecryptionError, EncryptionKeys
from store.engines import KeySpace
from store.mvcc.values import Compare, Delete, KeyValue, Op, Put, Range, RangeResult, prefix_end

REGISTRY = b"/registry/"
MAX_SENT_BYTES = 4 << 20
PAGE = 1000
"""Objects per read while a cache fills."""

_by_plural: dict[str, Kind] = {}


class QuotaUpdate(NamedTuple):
    """The new state of a ResourceQuota that a write is charged to; `expected`: its mod_revision before."""

    key: str
    obj: Object
    expected: int


@dataclass(slots=True, unsafe_hash=True)  # not frozen, which would make each request pay a call for each field
class ObjectWrite:
    """`obj` None deletes. The transaction requires `expected`, the mod_revision of the key (0: it does not exist), and
    that the keys `claims` do not exist, which it creates; it deletes `releases` and writes `quota_updates`.
    `namespace_revision`: name and mod_revision of the object's namespace. It was seen to take new objects in that
    revision, which the cache may have outdated."""

    kind: Kind
    key: str
    obj: Object | None
    expected: int
    claims: Sequence[str] = ()
    releases: Sequence[str] = ()
    namespace_revision: tuple[str, int] = ("", 0)
    quota_updates: Sequence[QuotaUpdate] = ()


class WriteResult(NamedTuple):
    """`revision` 0: nothing was written, because the key is `current` (None: it does not exist), others hold the claims
    `taken`, the namespace has changed, or a quota has changed."""

    revision: int
    current: VersionedObject | None = None
    taken: tuple[str, ...] = ()
    namespace_changed: bool = False
    quota_changed: bool = False


class ObjectStorage:
    """All methods take `timeout`, seconds. `connection.py` has the errors of a store that cannot serve."""

    def __init__(
        self,
        store: KeySpace,
        encryption_keys: EncryptionKeys | None = None,
        connection: StoreConnection | None = None,
        unpack_shared: Callable[[bytes], Any] | None = None,
    ) -> None:
        """`encryption_keys`: for encryption at rest; None: objects are not encrypted, and encrypted ones are
        unreadable."""
        self.store = store
        self._unpack_event = unpack_shared or unpack
        self.connection = connection or StoreConnection(Timing())
        self.encryption_keys = encryption_keys
        self.cached_revision: Callable[[], int] = lambda: 0
        self.is_behind_cache = False
        """Whether the store has answered with an earlier revision than the cache had before, as after a restore."""
        self._sent: dict[bytes, tuple[bytes, StoreEvent]] = {}
        self._sent_bytes = 0

    def decode_event(self, key: bytes, value: bytes | None, revision: int) -> StoreEvent | None:
        """As `decode`; an object that this apiserver has just written need not be unpacked."""
        sent = self._sent.pop(key, None)
        if sent is not None:
            self._sent_bytes -= len(sent[0])
            if sent[0] == value:
                return sent[1]._replace(revision=revision)
        return decode(key, value, revision, self.encryption_keys, self._unpack_event)

    def _put(self, write: ObjectWrite, key: bytes, obj: Object) -> Put:
        value = self._encoded(write.kind, key, obj)
        if not write.kind.custom and (not write.expected or write.kind.key == "Pod" or len(value) >= LARGE):
            if self._sent_bytes > MAX_SENT_BYTES:  # of writes that have failed
                self._sent, self._sent_bytes = {}, 0
            stored = {**obj, "metadata": stored_metadata(obj)}
            self._sent[key] = value, StoreEvent(write.kind.key, write.key, 0, stored, "", "", len(value), _plain(value))
            self._sent_bytes += len(value)
        return Put(key, value)

    async def get(self, kind: Kind, key: str, timeout: float) -> VersionedObject | None:
        """Linearizable."""
        result = await self.connection.read(partial(self.store.range, _key(kind, key)), timeout)
        return _stored(result, self.encryption_keys)

    async def revision(self, timeout: float) -> int:
        """The store's newest revision, linearizable."""
        cached = self.cached_revision()
        revision = await self.connection.read(self.store.revision, timeout)
        self.is_behind_cache |= revision < cached
        return revision

    async def wait_for_quorum(self, timeout: float) -> None:
        """Waits and fails as a read does, but costs nothing while the store is answering other requests."""
        if not self.connection.has_just_answered():
            await self.revision(timeout)

    async def commit(self, write: ObjectWrite, timeout: float) -> WriteResult:
        key = _key(write.kind, write.key)
        compares = [Compare(key, "mod", "=", write.expected)]
        success: list[Op] = [Delete(key)] if write.obj is None else [self._put(write, key, write.obj)]
        failure = [Range(key)]
        for claim in map(str.encode, write.claims):
            compares.append(Compare(claim, "version", "=", 0))
            success.append(Put(claim, write.key.encode()))
            failure.append(Range(claim, keys_only=True))
        for released in write.releases:
            success.append(Delete(released.encode()))
        namespace, version = write.namespace_revision
        if namespace:
            unchanged, read = _namespace_condition(namespace, version)
            compares.append(unchanged)
            failure.append(read)
        for charge in write.quota_updates:
            at = _key(KINDS["ResourceQuota"], charge.key)
            compares.append(Compare(at, "mod", "=", charge.expected))
            success.append(Put(at, self._encoded(KINDS["ResourceQuota"], at, charge.obj)))
            failure.append(Range(at, keys_only=True))
        cached = self.cached_revision()
        result = await self.connection.write(partial(self.store.txn, compares, success, failure), timeout)
        self.is_behind_cache |= result.revision < cached
        if result.succeeded:
            return WriteResult(result.revision)
        found = [response for response in result.responses if isinstance(response, RangeResult)]
        taken = tuple(claim for claim, holder in zip(write.claims, found[1:], strict=False) if holder.kvs)
        revisions = [[kv.mod_revision for kv in each.kvs] for each in found[1 + len(write.claims) :]]
        namespace_changed = bool(namespace) and revisions.pop(0) != [version]
        quota_changed = any(now != [each.expected] for now, each in zip(revisions, write.quota_updates, strict=True))
        return WriteResult(0, _stored(found[0], self.encryption_keys), taken, namespace_changed, quota_changed)

    async def delete_unreadable(self, kind: Kind, key: str, timeout: float) -> None:
        """Without admission and finalizers, which need the object. Nothing if it can be read."""
        for kv in (await self.connection.read(partial(self.store.range, _key(kind, key)), timeout)).kvs:
            found = decode(kv.key, kv.value, kv.mod_revision, self.encryption_keys)
            if found is not None and found.unreadable:
                await self.delete_value(kv, timeout)

    async def delete_value(self, kv: KeyValue, timeout: float) -> bool:
        """False if it has changed since it was read."""
        unchanged = Compare(kv.key, "mod", "=", kv.mod_revision)
        delete = partial(self.store.txn, [unchanged], [Delete(kv.key)], [])
        return (await self.connection.write(delete, timeout)).succeeded

    async def load(self, timeout: float) -> tuple[int, list[StoreEvent]]:
        """Returns a revision and all objects as of that, linearizable."""
        revision, objects = await self.load_lazily(timeout)
        return revision, list(objects)

    async def load_lazily(self, timeout: float) -> tuple[int, Iterator[StoreEvent]]:
        """Does what `load` does, but decodes each object only when it is taken."""
        start, end = REGISTRY, prefix_end(REGISTRY)
        revision, kvs = 0, list[KeyValue]()
        while True:
            next_page = partial(self.store.range, start, end, revision=revision, limit=PAGE)
            page = await self.connection.read(next_page, timeout)
            revision = revision or page.revision
            kvs += page.kvs
            if not page.more:
                keys = self.encryption_keys
                return revision, filter(None, (decode(kv.key, kv.value, kv.mod_revision, keys) for kv in kvs))
            start = page.kvs[-1].key + b"\0"

    def _encoded(self, kind: Kind, key: bytes, obj: Object) -> bytes:
        value = encode(obj)
        return value if self.encryption_keys is None else self.encryption_keys.encrypt(kind.group_resource, key, value)


def encode(obj: Object) -> bytes:
    """The value of a key: msgpack of the object without resourceVersion, which is the key's mod_revision. Raises
    BadRequest for an object that is too deep for a client to send back, which admission can make of any."""
    value = pack({**obj, "metadata": stored_metadata(obj)})
    if nests_deeper(obj, value, MAX_OBJECT_DEPTH):
        # Managed fields repeat the object a few levels further down, for which the bus has room.
        own = {**obj, "metadata": {**obj["metadata"], "managedFields": None}}
        if nests_deeper(own, value, MAX_OBJECT_DEPTH) or nests_deeper(obj, value, MAX_OBJECT_DEPTH + 8):
            raise StatusError("BadRequest", f"the object is more than {MAX_OBJECT_DEPTH} levels deep")
    return value


def decode(
    key: bytes,
    value: bytes | None,
    revision: int,
    encryption_keys: EncryptionKeys | None = None,
    unpack_value: Callable[[bytes], Any] = unpack,
) -> StoreEvent | None:
    """An event or key of the store; `value` None for a deletion. None for a key that is no object of a known kind. An
    object that cannot be decrypted is `unreadable`."""
    parts = key.decode("utf-8", "replace").split("/")
    if len(parts) < 4 or parts[1] != "registry":
        return None
    if "." in parts[2]:
        return _decode_custom(parts, key, value, revision, encryption_keys)
    if len(parts) > 5:
        return None
    kind = _kind_of(parts[2])
    if kind is None or kind.namespaced is not (len(parts) == 5):
        return None
    name = "/".join(parts[3:])
    if value is None:
        return StoreEvent(kind.key, name, revision, None)
    try:
        obj = unpack_value(_decrypt(key, value, encryption_keys) if value.startswith(ENCRYPTED_PREFIX) else value)
    except WireError:
        return None
    except DecryptionError as error:
        return StoreEvent(kind.key, name, revision, None, unreadable=str(error))
    if type(obj) is not dict or type(obj.get("metadata")) is not dict:
        return None
    return StoreEvent(kind.key, name, revision, obj, "", "", len(value), _plain(value))


def _plain(value: bytes) -> bytes:
    """Returns the value if it is not encrypted, and else no bytes."""
    return b"" if value.startswith(ENCRYPTED_PREFIX) else value


def _decrypt(key: bytes, value: bytes, encryption_keys: EncryptionKeys | None) -> bytes:
    if encryption_keys is None:
        raise DecryptionError("", "it is encrypted, and this apiserver has no keys (`encryption` in its configuration)")
    return encryption_keys.decrypt(key, value)


def _decode_custom(
    parts: Sequence[str], key: bytes, value: bytes | None, revision: int, encryption_keys: EncryptionKeys | None
) -> StoreEvent | None:
    """/registry/GROUP/PLURAL/[NAMESPACE/]NAME. The kind is in the object; a deletion has none."""
    if len(parts) not in (5, 6):
        return None
    place, name = f"{parts[3]}.{parts[2]}", "/".join(parts[4:])
    if value is None:
        return StoreEvent("", name, revision, None, place)
    try:
        obj = unpack(_decrypt(key, value, encryption_keys) if value.startswith(ENCRYPTED_PREFIX) else value)
        kind = key_for(obj["kind"], obj["apiVersion"])
    except DecryptionError as error:
        return StoreEvent("", name, revision, None, place, str(error))
    except WireError, KeyError, TypeError, AttributeError:
        return None
    return StoreEvent(kind, name, revision, obj, place, size=len(value)) if type(obj.get("metadata")) is dict else None


def _kind_of(plural: str) -> Kind | None:
    found = _by_plural.get(plural)
    if found is None or KINDS.get(found.kind) is not found:  # KINDS has changed
        _by_plural.clear()
        _by_plural.update({kind.plural: kind for kind in KINDS.values()})
        found = _by_plural.get(plural)
    return found


def _key(kind: Kind, key: str) -> bytes:
    return (kind.storage_prefix + key).encode()


@lru_cache(maxsize=256)
def _namespace_condition(name: str, revision: int) -> tuple[Compare, Range]:
    """Returns the condition that a namespace is unchanged, and the read that shows whether it was the one to fail."""
    key = _key(KINDS["Namespace"], name)
    return Compare(key, "mod", "=", revision), Range(key, keys_only=True)


def _stored(result: RangeResult, encryption_keys: EncryptionKeys | None) -> VersionedObject | None:
    if not result.kvs:
        return None
    kv = result.kvs[0]
    arrived = decode(kv.key, kv.value, kv.mod_revision, encryption_keys)
    if arrived is not None and arrived.unreadable:
        raise errors.unreadable(arrived.kind or arrived.resource, arrived.key, arrived.unreadable)
    if arrived is None or arrived.obj is None:
        raise StatusError("InternalError", f"{kv.key!r} does not hold an object", definite=True)
    return VersionedObject(arrived.obj, kv.mod_revision, arrived.size)
