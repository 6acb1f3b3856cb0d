"""Raft's messages as bodies on the bus: arrays by position, for speed.

Each field of a received body is checked: StatusError BadRequest.
"""

from collections.abc import Callable
from typing import Any, Final

from store.raft.messages import (
    Append,
    AppendReply,
    Configuration,
    Entry,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteReply,
    Refused,
    SnapshotReply,
    TimeoutNow,
    Vote,
    VoteReply,
)
from store.server.commands import ArraySchema, bad_request

# ── raft messages ────────────────────────────────────────────────────────────────────────────────────────────


_ENTRY: Final = ArraySchema("an entry", term=int, kind=int, data=bytes)
_APPEND: Final = ArraySchema(
    "raft.append", term=int, prev_index=int, prev_term=int, commit=int, round=int, entries=list
)
_APPEND_REPLY: Final = ArraySchema(
    "AppendReply", term=int, index=int, rejected=bool, hint_index=int, hint_term=int, round=int, src_id=int
)
_CONFIGURATION = ArraySchema("a configuration", voters=list, learners=list, outgoing=list, ids=list)
_CHUNK = ArraySchema(
    "raft.snapshot", term=int, index=int, snap_term=int, configuration=list, offset=int, data=bytes, done=bool
)


def _entries(first: int, rows: list[Any]) -> tuple[Entry, ...]:
    entries = []
    for at, row in enumerate(rows):
        _ENTRY.check(row, "raft.append", at)
        entries.append(Entry(row[0], first + at, row[2], row[1]))
    return tuple(entries)


def _rows(entries: tuple[Entry, ...]) -> list[tuple[int, int, bytes]]:
    return [(entry.term, entry.kind, entry.data) for entry in entries]


def configuration_body(configuration: Configuration) -> Any:
    return (configuration.voters, configuration.learners, configuration.outgoing, configuration.ids)


def configuration_of(body: Any) -> Configuration:
    _CONFIGURATION.check(body)
    *groups, ids = body
    if not all(type(name) is str for group in groups for name in group) or not all(type(id) is int for id in ids):
        raise bad_request("a configuration names members and their ids")
    voters, learners, outgoing = [tuple(group) for group in groups]
    return Configuration(voters, learners, outgoing, tuple(ids))


def _encode_append(m: Append) -> Any:
    return (m.term, m.prev_index, m.prev_term, m.commit, m.round, _rows(m.entries) if m.entries else [])


def _encode_append_reply(m: AppendReply) -> Any:
    return (m.term, m.index, m.rejected, m.hint_index, m.hint_term, m.round, m.src_id)


def _is_append(body: Any) -> bool:
    """Accepts what `_APPEND` does, without its loop, since most of all messages are appends and their replies."""
    if type(body) is not list or len(body) != 6:
        return False
    term, prev_index, prev_term, commit, round, rows = body
    if not type(term) is type(prev_index) is type(prev_term) is type(commit) is type(round) is int:
        return False
    return type(rows) is list and term >= 0 and prev_index >= 0 and prev_term >= 0 and commit >= 0 and round >= 0


def _is_append_reply(body: Any) -> bool:
    if type(body) is not list or len(body) != 7:
        return False
    term, index, rejected, hint_index, hint_term, round, src_id = body
    if not type(term) is type(index) is type(hint_index) is type(hint_term) is type(round) is type(src_id) is int:
        return False
    if term < 0 or index < 0 or hint_index < 0 or hint_term < 0 or round < 0 or src_id < 0:
        return False
    return type(rejected) is bool


def _decode_append_reply(src: str, dst: str, body: Any) -> AppendReply:
    if not _is_append_reply(body):
        _APPEND_REPLY.check(body)
    fields: list[Any] = body
    term, index, rejected, hint_index, hint_term, round, src_id = fields
    return AppendReply(src, dst, term, index, rejected, hint_index, hint_term, round, src_id)


def _decode_append(src: str, dst: str, body: Any) -> Append:
    if not _is_append(body):
        _APPEND.check(body)
    fields: list[Any] = body
    term, prev_index, prev_term, commit, round, rows = fields
    entries = _entries(prev_index + 1, rows) if rows else ()
    return Append(src, dst, term, prev_index, prev_term, entries, commit, round)


def _decode_install(src: str, dst: str, body: Any) -> InstallSnapshot:
    _CHUNK.check(body)
    term, index, snap_term, configuration, offset, data, done = body
    meta = configuration_of(configuration)
    return InstallSnapshot(src, dst, term, index, snap_term, meta, offset, len(data), data, done)


def _plain(cls: Any, **types: type) -> Callable[[str, str, Any], Message]:
    shape = ArraySchema(cls.__name__, **types)

    def decode(src: str, dst: str, body: Any) -> Message:
        shape.check(body)
        message: Message = cls(src, dst, *body)
        return message

    return decode


_Encode = Callable[[Any], Any]
_RAFT: tuple[tuple[type[Message], str, _Encode, Callable[[str, str, Any], Message]], ...] = (
    (Append, "raft.append", _encode_append, _decode_append),
    (AppendReply, "raft.append-reply", _encode_append_reply, _decode_append_reply),
    (
        PreVote,
        "raft.prevote",
        lambda m: (m.term, m.last_index, m.last_term),
        _plain(PreVote, term=int, last_index=int, last_term=int),
    ),
    (
        PreVoteReply,
        "raft.prevote-reply",
        lambda m: (m.term, m.granted, m.src_id),
        _plain(PreVoteReply, term=int, granted=bool, src_id=int),
    ),
    (
        Vote,
        "raft.vote",
        lambda m: (m.term, m.last_index, m.last_term, m.transfer),
        _plain(Vote, term=int, last_index=int, last_term=int, transfer=bool),
    ),
    (
        VoteReply,
        "raft.vote-reply",
        lambda m: (m.term, m.granted, m.src_id),
        _plain(VoteReply, term=int, granted=bool, src_id=int),
    ),
    (
        InstallSnapshot,
        "raft.snapshot",
        lambda m: (m.term, m.index, m.snap_term, configuration_body(m.configuration), m.offset, m.data, m.done),
        _decode_install,
    ),
    (
        SnapshotReply,
        "raft.snapshot-reply",
        lambda m: (m.term, m.index, m.offset, m.done, m.src_id),
        _plain(SnapshotReply, term=int, index=int, offset=int, done=bool, src_id=int),
    ),
    (TimeoutNow, "raft.timeout-now", lambda m: (m.term,), _plain(TimeoutNow, term=int)),
    (
        Refused,
        "raft.refused",
        lambda m: (m.term, m.index, m.disk_id, m.lost),
        _plain(Refused, term=int, index=int, disk_id=int, lost=int),
    ),
)
_ENCODERS: Final = {cls: (kind, encode) for cls, kind, encode, _ in _RAFT}
_DECODERS: Final = {kind: decode for _, kind, _, decode in _RAFT}

RAFT_KINDS = tuple(_DECODERS)
"""The bus kinds of all raft messages."""


def message_body(message: Message) -> tuple[str, Any]:
    """(kind on the bus, body)."""
    kind, encode = _ENCODERS[type(message)]
    return kind, encode(message)


def message_of(kind: str, src: str, dst: str, body: Any) -> Message:
    return _DECODERS[kind](src, dst, body)
