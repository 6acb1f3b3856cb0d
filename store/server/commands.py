"""The store's requests, operations in the log, and answers: their format and the checks of it.

Bodies are arrays by position, for speed. A request is checked once, when it arrives: StatusError BadRequest names the
wrong field. An operation in the log is `[code, src, serial, ...]`: the client's body from its serial on. `src` "" is
the store itself (its serial, 0, is not remembered).

The body of a write begins with the term of the leader that it is sent to: the leader of another term refuses it, so no
copy of it, however late, is applied there (store/server/term_guard.py).

    request             body                                            answer
    store.put           [term, serial, key, value, lease, flags]        revision; with PREV (revision, row or None)
    store.delete        [term, serial, key, end, prev]                  (revision, how many, rows)
    store.txn           [term, serial, compares, success, failure]      (revision, succeeded, responses)
    store.update        [term, serial, key, mod, value, lease, read]    revision; or (revision, row or None) if the
                                                                        key's mod_revision is another than `mod`
    store.compact       [term, serial, revision]                        []
    store.lease.grant   [term, serial, id or 0, ttl]                    (id, ttl)
    store.lease.revoke  [term, serial, id]                              (revision, how many keys were deleted)
    store.alarm         [term, serial, "raise"|"clear"|"list", "NOSPACE"] the alarms that are raised
    store.quota         [term, serial, bytes]                           []
    store.range         [read, key, end, limit, flags, revision]        (revision, rows, count, more)
                        or these and [order, target, min_mod, max_mod, min_create, max_create]
    store.watch         [key, end, revision, prev, progress]            batches: (revision, [(row, row or None), ...])
                        or these and [noput, nodelete]
    store.happened      [client, serial]                                False: that write was certainly not applied
    store.hash          [revision]                                      (revision, digest)
    store.lease.ttl     [id, with keys]                                 (id, granted, remaining seconds, keys)
    store.lease.list    []                                              [(id, granted), ...]
    store.lease.keepalive [id]                                          (id, ttl)

serial: the client's number of the operation, the same in each attempt (Raft thesis 6.3). `store/mvcc/rows.py` has the
rows of keys, compares, branches and responses, and the flags. `end` is None for one key. Times to live are whole
seconds. store.update is the most frequent transaction of Kubernetes (GuaranteedUpdate): a put if the key has not been
written since it was read; else, with `read`, it returns the key as it is now. store/client/requests.py makes requests.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from cluster.base.errors import StatusError
from store.mvcc.leases import MAX_TTL
from store.mvcc.rows import COUNT_ONLY, DELETE, IGNORE_LEASE, IGNORE_VALUE, KEYS_ONLY, PREV, PUT, RANGE, TXN
from store.mvcc.transactions import RELATIONS, TARGETS, check_branches, check_compares


def bad_request(what: str) -> StatusError:
    return StatusError("BadRequest", f"malformed: {what}")


class ArraySchema:
    """Which types each field of an array may have: exactly these, so that a bool is no number; and no number may be
    negative. `what` names the array in an error."""

    __slots__ = ("_accepted", "_types", "what")

    def __init__(self, what: str, **fields: Any) -> None:
        self.what = what
        self._types: dict[str, tuple[type, ...]] = {
            name: kind if type(kind) is tuple else (kind,) for name, kind in fields.items()
        }
        self._accepted = list(self._types.values())

    def check(self, body: Any, where: str = "", at: int = -1) -> None:
        """StatusError BadRequest. `where` and `at`: the list that the array is in, and its place there."""
        if type(body) is not list or not self._accepts(body):
            raise self._error(body, where, at)

    def _accepts(self, body: list[Any]) -> bool:
        accepted = self._accepted
        if len(body) != len(accepted):
            return False
        for at, value in enumerate(body):
            kind = type(value)
            if kind not in accepted[at] or (kind is int and value < 0):
                return False
        return True

    def _error(self, body: Any, where: str, at: int) -> StatusError:
        place = f"{where}[{at}], {self.what}" if where else self.what
        if type(body) is not list or len(body) != len(self._types):
            return bad_request(f"{place} is an array of {len(self._types)}: {', '.join(self._types)}")
        for (name, kinds), value in zip(self._types.items(), body, strict=True):
            if type(value) not in kinds:
                wanted = " or ".join("nil" if kind is type(None) else kind.__name__ for kind in kinds)
                return bad_request(f"{place}: {name} is {type(value).__name__}, not {wanted}")
            if type(value) is int and value < 0:
                return bad_request(f"{place}: {name} is negative")
        return bad_request(place)


COMPACT, GRANT, REVOKE, ALARM, QUOTA, UPDATE = 4, 5, 6, 7, 8, 9
"""Codes of operations, besides PUT, DELETE and TXN."""
NOSPACE = "NOSPACE"
"""The only alarm (etcd has CORRUPT too): the quota is exceeded."""
ACTIONS = ("raise", "clear", "list")
READ_MODES = ("linearizable", "lease", "serializable")
ORDERS = ("", "asc", "desc")
SORTABLE = ("key", "version", "create", "mod", "value")
MAX_OPS = 1024
"""Operations, or compares, in one list of a transaction (etcd: --max-txn-ops, 128)."""
MAX_NESTING = 8
_COUNTED = ("mod", "version", "create", "lease")
MAX_NESTED = 64
"""Transactions inside one transaction, on all levels."""

_END = (bytes, type(None))
_PUT = ArraySchema("store.put", term=int, serial=int, key=bytes, value=bytes, lease=int, flags=int)
_DELETE = ArraySchema("store.delete", term=int, serial=int, key=bytes, end=_END, prev=bool)
_TXN = ArraySchema("store.txn", term=int, serial=int, compares=list, success=list, failure=list)
_UPDATE = ArraySchema("store.update", term=int, serial=int, key=bytes, mod=int, value=bytes, lease=int, read=bool)
_QUOTA = ArraySchema("store.quota", term=int, serial=int, bytes=int)
_COMPACT = ArraySchema("store.compact", term=int, serial=int, revision=int)
_GRANT = ArraySchema("store.lease.grant", term=int, serial=int, id=int, ttl=int)
_REVOKE = ArraySchema("store.lease.revoke", term=int, serial=int, id=int)
_ALARM = ArraySchema("store.alarm", term=int, serial=int, action=str, alarm=str)
_HAPPENED = ArraySchema("store.happened", client=str, serial=int)
_TTL = ArraySchema("store.lease.ttl", id=int, keys=bool)
_KEEPALIVE = ArraySchema("store.lease.keepalive", id=int)
_FILTERS: dict[str, Any] = {"order": str, "target": str, "min_mod": int, "max_mod": int}
_FILTERS.update(min_create=int, max_create=int)
_READ: dict[str, Any] = {"key": bytes, "end": _END, "limit": int, "flags": int, "revision": int}
_RANGE = ArraySchema("store.range", read=str, **_READ)
_RANGE_PICKY = ArraySchema("store.range", read=str, **_READ, **_FILTERS)
_WATCH = ArraySchema("store.watch", key=bytes, end=_END, revision=int, prev=bool, progress=bool)
_WATCH_FILTERED = ArraySchema(
    "store.watch", key=bytes, end=_END, revision=int, prev=bool, progress=bool, noput=bool, nodelete=bool
)
_REVISION = ArraySchema("a request", revision=int)
_COMPARE = ArraySchema("a compare", key=bytes, target=str, op=str, operand=(bytes, int), end=_END)
_OPS = {
    PUT: ArraySchema("a put", code=int, key=bytes, value=bytes, lease=int, flags=int),
    DELETE: ArraySchema("a delete", code=int, key=bytes, end=_END, prev=bool),
    RANGE: ArraySchema("a range", code=int, **_READ),
    TXN: ArraySchema("a transaction", code=int, compares=list, success=list, failure=list),
}
_PUT_TYPES = (int, bytes, bytes, int, int)
_PUT_REQUEST_TYPES = (int, *_PUT_TYPES)
_UPDATE_TYPES = (int, int, bytes, int, bytes, int, bool)
_COMPARE_TYPES = (bytes, str, str, int, type(None))
_OP_RANGE_PICKY = ArraySchema("a range", code=int, **_READ, **_FILTERS)


# ── checks of requests ───────────────────────────────────────────────────────────────────────────────────────


def check_put(body: Any) -> None:
    """Nearly every put passes the quick test; the others are checked field by field."""
    if type(body) is list and tuple(map(type, body)) == _PUT_REQUEST_TYPES:
        term, serial, key, _, lease, flags = body
        if key and term >= 0 and serial >= 0 and lease >= 0 and 0 <= flags <= PREV:
            return
    _PUT.check(body)
    _check_put(body[1:], "store.put")


def _usual_put(row: list[Any]) -> bool:
    return tuple(map(type, row)) == _PUT_TYPES and row[0] >= 0 and row[1] != b"" and row[3] >= 0 and 0 <= row[4] <= PREV


def _check_put(row: Any, what: str) -> None:
    """Key, value, lease and flags are at 1 to 4."""
    flags = row[4]
    if not row[1]:
        raise bad_request(f"{what}: the key is empty")
    if flags:
        if flags > (PREV | IGNORE_VALUE | IGNORE_LEASE):
            raise bad_request(f"{what}: there is no flag {flags}")
        if flags & IGNORE_VALUE and row[2]:
            raise bad_request(f"{what}: value is provided, and is to be ignored")
        if flags & IGNORE_LEASE and row[3]:
            raise bad_request(f"{what}: lease is provided, and is to be ignored")


def check_delete(body: Any) -> None:
    _DELETE.check(body)
    _check_span(body[2], body[3], "store.delete")


def _check_span(key: bytes, end: bytes | None, what: str) -> None:
    if not key:
        raise bad_request(f"{what}: the key is empty")
    if end == b"":
        raise bad_request(f"{what}: the end is empty; None is one key, and b'\\0' no end")


def check_range(body: Any) -> None:
    (_RANGE if type(body) is list and len(body) == 6 else _RANGE_PICKY).check(body)
    if body[0] not in READ_MODES:
        raise bad_request(f"unknown read mode {body[0]!r}, one of {', '.join(READ_MODES)}")
    _check_range(body, "store.range")


def _check_range(row: Any, what: str) -> None:
    _check_span(row[1], row[2], what)
    if row[4] > (KEYS_ONLY | COUNT_ONLY):
        raise bad_request(f"{what}: there is no flag {row[4]}")
    if len(row) > 6:
        if row[6] not in ORDERS:
            raise bad_request(f"{what}: unknown order {row[6]!r}, one of '', 'asc', 'desc'")
        if row[7] not in SORTABLE:
            raise bad_request(f"{what}: unknown sort target {row[7]!r}, one of {', '.join(SORTABLE)}")


def check_txn(body: Any, max_ops: int = MAX_OPS) -> None:
    """Also for a key that could be written twice, too many operations, and transactions nested too deeply."""
    _TXN.check(body)
    compares, success, failure = body[2:]
    _check_compares(compares, "store.txn", max_ops)
    nested = _check_branch(success, "success", max_ops, 0) + _check_branch(failure, "failure", max_ops, 0)
    if nested > MAX_NESTED:
        raise bad_request(f"store.txn: {nested} nested transactions are over the limit of {MAX_NESTED}")
    if nested or len(success) > 1 or len(failure) > 1:
        check_branches(success, failure)


def _check_compares(compares: list[Any], where: str, max_ops: int) -> None:
    if len(compares) > max_ops:
        raise bad_request(f"{where}: {len(compares)} compares are over the limit of {max_ops}")
    for at, row in enumerate(compares):
        if type(row) is list and tuple(map(type, row)) == _COMPARE_TYPES:
            key, target, op, operand, _ = row
            if target in _COUNTED and op in RELATIONS and operand >= 0 and key:
                continue
        _COMPARE.check(row, where, at)
        if not (row[0] and row[1] in TARGETS and row[2] in RELATIONS and row[4] != b""):
            check_compares(compares)
        elif (type(row[3]) is bytes) != (row[1] == "value"):
            check_compares(compares)


def _check_branch(branch: list[Any], where: str, max_ops: int, depth: int) -> int:
    """The number of transactions nested in it."""
    if len(branch) > max_ops:
        raise bad_request(f"{where}: {len(branch)} operations are over the limit of {max_ops} (too many operations)")
    nested = 0
    for at, row in enumerate(branch):
        code = row[0] if type(row) is list and row else None
        if code == PUT and _usual_put(row):
            continue
        if type(code) is not int or code not in _OPS:
            raise bad_request(f"{where}[{at}]: an operation is a put, a delete, a range or a transaction")
        if code == RANGE and len(row) != 6:
            _OP_RANGE_PICKY.check(row, where, at)
        else:
            _OPS[code].check(row, where, at)
        if code == PUT:
            _check_put(row, where)
        elif code == DELETE:
            _check_span(row[1], row[2], where)
        elif code == RANGE:
            _check_range(row, where)
        else:
            if depth == MAX_NESTING:
                raise bad_request(f"{where}[{at}]: transactions nest deeper than {MAX_NESTING}")
            _check_compares(row[1], f"{where}[{at}]", max_ops)
            nested += 1 + _check_branch(row[2], f"{where}[{at}].success", max_ops, depth + 1)
            nested += _check_branch(row[3], f"{where}[{at}].failure", max_ops, depth + 1)
    return nested


def check_update(body: Any) -> None:
    if type(body) is list and tuple(map(type, body)) == _UPDATE_TYPES:
        term, serial, key, mod, _, lease, _ = body
        if key and term >= 0 and serial >= 0 and mod >= 0 and lease >= 0:
            return
    _UPDATE.check(body)
    if not body[2]:
        raise bad_request("store.update: the key is empty")


def check_quota(body: Any) -> None:
    _QUOTA.check(body)


def check_compact(body: Any) -> None:
    _COMPACT.check(body)


def check_grant(body: Any, min_ttl: int = 1) -> None:
    """Raises the time to live in `body` to `min_ttl`, so that all members get the leader's minimum from the log (etcd:
    a lease must outlast an election)."""
    _GRANT.check(body)
    if not 0 < body[3] <= MAX_TTL:
        raise bad_request(f"store.lease.grant: a time to live is 1 to {MAX_TTL} seconds")
    body[3] = max(body[3], min_ttl)


def check_revoke(body: Any) -> None:
    _REVOKE.check(body)


def check_alarm(body: Any) -> None:
    _ALARM.check(body)
    _, _, action, alarm = body
    if action not in ACTIONS:
        raise bad_request(f"store.alarm: unknown action {action!r}, one of {', '.join(ACTIONS)}")
    if alarm != NOSPACE:
        raise bad_request(f"store.alarm: unknown alarm {alarm!r}, there is {NOSPACE}")


def check_happened(body: Any) -> None:
    _HAPPENED.check(body)


def check_ttl(body: Any) -> None:
    _TTL.check(body)


def check_keepalive(body: Any) -> None:
    _KEEPALIVE.check(body)


class WatchRequest(NamedTuple):
    key: bytes
    end: bytes | None
    revision: int
    prev: bool
    progress: bool
    noput: bool = False
    nodelete: bool = False


def watch_of(body: Any) -> WatchRequest:
    (_WATCH if type(body) is list and len(body) == 5 else _WATCH_FILTERED).check(body)
    _check_span(body[0], body[1], "store.watch")
    return WatchRequest(*body)


def revision_of(body: Any) -> int:
    """The only field of the body."""
    _REVISION.check(body)
    revision: int = body[0]
    return revision


WRITE_OPERATIONS: dict[str, tuple[int, Callable[[Any], None]]] = {
    "store.put": (PUT, check_put),
    "store.delete": (DELETE, check_delete),
    "store.txn": (TXN, check_txn),
    "store.update": (UPDATE, check_update),
    "store.compact": (COMPACT, check_compact),
    "store.lease.grant": (GRANT, check_grant),
    "store.lease.revoke": (REVOKE, check_revoke),
    "store.alarm": (ALARM, check_alarm),
    "store.quota": (QUOTA, check_quota),
}
"""Every request that goes through the log: the code of its operation, and the check of its body."""


# ── the store's own operations ───────────────────────────────────────────────────────────────────────────────


def compact_operation(revision: int) -> list[Any]:
    return [COMPACT, "", 0, revision]


def revoke_operation(lease: int) -> list[Any]:
    return [REVOKE, "", 0, lease]
