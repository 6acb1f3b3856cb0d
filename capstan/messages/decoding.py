"""Turns the body of a message into plain data. It names the fields of arrays, and unpacks the objects inside.

Bytes that are neither a key of the store nor a packed map stay bytes, of which `body_text` shows only the size. So the
chunks of snapshots and backups, which begin and end anywhere, are never read.
"""

from collections.abc import Mapping
from typing import Any

from capstan.history.secrets.places import PublicText
from cluster.bus.rpc_batching import BATCH_SUFFIX, REPLY_SUFFIX
from cluster.bus.stream import ITEM, ITEMS
from cluster.bus.wire import WireError, unpack
from cluster.world.choices import CHOSEN_CLIENT
from store.client.admin import MemberInfo
from store.client.router import MemberStatus
from store.mvcc.rows import DELETE, PUT, RANGE, TXN
from store.raft.messages import NORMAL
from store.server.commands import WRITE_OPERATIONS

FIELDS = {
    "raft.append": "term prev_index prev_term commit round entries",
    "raft.append-reply": "term index rejected hint_index hint_term round src_id",
    "raft.prevote": "term last_index last_term",
    "raft.prevote-reply": "term granted src_id",
    "raft.vote": "term last_index last_term transfer",
    "raft.vote-reply": "term granted src_id",
    "raft.snapshot": "term index snap_term configuration offset chunk done",
    "raft.snapshot-reply": "term index offset done src_id",
    "raft.timeout-now": "term",
    "raft.refused": "term index disk_id lost",
    "store.put": "term serial key value lease flags",
    "store.delete": "term serial key end prev",
    "store.txn": "term serial compares success failure",
    "store.update": "term serial key mod value lease read",
    "store.compact": "term serial revision",
    "store.lease.grant": "term serial id ttl",
    "store.lease.revoke": "term serial id",
    "store.alarm": "term serial action alarm",
    "store.quota": "term serial bytes",
    "store.range": "read key end limit flags revision order target min_mod max_mod min_create max_create",
    "store.watch": "key end revision prev progress noput nodelete",
    "store.happened": "client serial",
    "store.lease.keepalive": "id",
    "store.lease.ttl": "id keys",
    "store.hash": "revision",
    "store.conflicts": "limit",
    "store.member.add": "term name",
    "store.member.promote": "term name",
    "store.member.remove": "term name",
    "store.member.replace": "term old new",
    "store.move-leader": "term name",
    "store.backup.open": "revision cluster",
}
"""The bodies that are arrays, as store/codec.py and the modules of store/server define them."""
_STEPS = {
    PUT: ("put", "key value lease flags"),
    DELETE: ("delete", "key end prev"),
    RANGE: ("range", FIELDS["store.range"].removeprefix("read ")),
    TXN: ("txn", "compares success failure"),
}
_ANSWERS = {
    "store.range": "revision rows count more",
    "store.txn": "revision succeeded responses",
    "store.put": "revision previous",
    "store.update": "revision current",
    "store.delete": "revision deleted previous",
    "store.lease.grant": "id ttl",
    "store.lease.revoke": "revision deleted",
    "store.lease.keepalive": "id ttl",
    "store.lease.ttl": "id ttl remaining keys",
    "store.hash": "revision hash",
    "store.status": " ".join(MemberStatus._fields),
    "store.member.list": "leader term commit last replicas",
    "store.backup.open": "id index term revision created",
}
_RESPONSES = {
    PUT: ("put", "previous"),
    DELETE: ("delete", "deleted previous"),
    RANGE: ("range", _ANSWERS["store.range"]),
    TXN: ("txn", _ANSWERS["store.txn"]),
}
_WRITES = {code: kind for kind, (code, _) in WRITE_OPERATIONS.items()}
_ROW = "key value create_revision mod_revision version lease"
_ROW_TYPES = [bytes, bytes, int, int, int, int]


def decoded(kind: str, body: Any) -> Any:
    """Raises ValueError, TypeError or LookupError if the body lacks the form of its kind."""
    if kind.endswith(BATCH_SUFFIX):
        return [decoded(kind.removesuffix(BATCH_SUFFIX), request) for request in body]
    if kind.endswith(BATCH_SUFFIX + REPLY_SUFFIX) and isinstance(body, list):
        return [_reply_in_batch(kind.replace(BATCH_SUFFIX, ""), *row) for row in body]
    if kind in FIELDS:
        return _named(FIELDS[kind], body)
    if kind.endswith(ITEM):
        return _named("seq batch ended" if kind.startswith("store.watch") else "seq item ended", body)
    if kind.endswith(ITEMS):
        return _named("streams batch" if kind.startswith("store.watch") else "streams item", body)
    if kind == "store.lease.list" + REPLY_SUFFIX and "ok" in body:
        return {"ok": [_named("id ttl", lease) for lease in body["ok"]]}
    answer = _ANSWERS.get(kind.removesuffix(REPLY_SUFFIX))
    if answer and "ok" in body:
        # A write that has nothing else to report answers with the bare revision.
        row = [body["ok"]] if isinstance(body["ok"], int) else body["ok"]
        return {"ok": _named(answer, row)}
    return _unpacked(body)


def _reply_in_batch(kind: str, place: int, answer: Any, error: Any = None) -> dict[str, Any]:
    reply = {"ok": answer} if error is None else {"error": error}
    return {"place": place, **decoded(kind, reply)}


def _named(fields: str, row: Any) -> dict[str, Any]:
    if not isinstance(row, list):
        raise TypeError("not an array")
    names = fields.split()[: len(row)]  # the last fields of some arrays are optional
    return {name: _field(name, value) for name, value in zip(names, row, strict=True)}


def _field(name: str, value: Any) -> Any:
    match name:
        case "key" | "end" if isinstance(value, bytes):
            return PublicText(value.decode(errors="backslashreplace"))  # a key of the store is a name
        case "entries":
            return [_entry(*entry) for entry in value]
        case "compares":
            return [_named("key target op operand end", compare) for compare in value]
        case "success" | "failure":
            return [_step(_STEPS, *step) for step in value]
        case "responses":
            return [_step(_RESPONSES, *response) for response in value]
        case "batch" if isinstance(value, list):
            return _named("revision events", value)
        case "events":
            return [_named("current previous", event) for event in value]
        case "streams":
            return [_named("id seq item", stream) for stream in value]
        case "replicas":
            return [_named(" ".join(MemberInfo._fields), member) for member in value]
        case "chunk":
            return value
    return _unpacked(value)


def _entry(term: int, kind: int, data: bytes) -> dict[str, Any]:
    if kind != NORMAL:
        return {"term": term, "configuration": _named("voters learners outgoing ids", str(data, "utf-8").split("\n"))}
    operations = unpack(data) if data else []
    return {"term": term, "operations": [_operation(*operation) for operation in operations]}


def _operation(code: int, *row: Any) -> dict[str, Any]:
    """An operation in the log is its request, with the client in the place of the term."""
    kind = _WRITES[code]
    fields = _named(FIELDS[kind].replace("term", "client", 1), list(row))
    if str(fields["client"]).startswith(CHOSEN_CLIENT) and isinstance(fields.get("value"), bytes):
        fields["value"] = fields["value"].decode(errors="replace")  # a user has typed it, to follow it
    return {"op": kind, **fields}


def _step(forms: Mapping[int, tuple[str, str]], code: int, *row: Any) -> dict[str, Any]:
    name, fields = forms[code]
    return {"op": name, **_named(fields, list(row))}


def _unpacked(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _unpacked(inner) for key, inner in value.items()}
    if isinstance(value, list):
        is_row = list(map(type, value)) == _ROW_TYPES
        return _named(_ROW, value) if is_row else [_unpacked(item) for item in value]
    if not isinstance(value, bytes):
        return value
    try:
        inner = unpack(value)
    except WireError:
        return value
    return inner if isinstance(inner, dict) else value
