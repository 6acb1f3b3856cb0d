"""Brings a snapshot to a follower whose entries the leader has dropped. raftos takes no part in it.

A snapshot has only committed state, so the follower may take it from any member and in any term.
"""

from collections.abc import Collection
from typing import Any

from cluster.base.errors import StatusError
from cluster.bus.rpc import Request, Responder, Rpc
from cluster.world.host import Address
from store.engines.raftos_repaired.node import RaftosNode
from store.raft.messages import SnapshotMeta
from store.server.commands import ArraySchema
from store.server.snapshotter import Snapshotter
from store.snapshot.files import SnapshotFiles, decode_meta, encode_meta

KIND = "raftos.snapshot"
_REQUEST = ArraySchema(KIND, index=int, offset=int)
_CHUNK_BYTES = 1 << 20
_CHUNK_TIMEOUT = 1.0
_ATTEMPTS = 3


class SnapshotService:
    def __init__(self, node: RaftosNode, snapshotter: Snapshotter, files: SnapshotFiles) -> None:
        self._node = node
        self._snapshotter = snapshotter
        self._files = files

    def read(self, request: Request, answer: Responder) -> None:
        """Answers with the head of a snapshot, its size and one chunk. The offset 0 asks for the newest snapshot."""
        require_member(request.src, self._node.peers)
        _REQUEST.check(request.body)
        index, offset = request.body
        if not offset:
            self._snapshotter.offer()
        if self._node.offered is None or (offset and self._node.offered[0].index != index):
            raise StatusError("NotFound", f"{self._node.name} has no snapshot at entry {index}")
        meta, size = self._node.offered
        answer.ok((encode_meta(meta), size, self._files.chunk(meta, offset, _CHUNK_BYTES)))


def require_member(sender: Address, peers: Collection[Address]) -> None:
    if sender not in peers:
        raise StatusError("Forbidden", f"{sender} is no member")


async def fetch(rpc: Rpc, source: Address, files: SnapshotFiles) -> SnapshotMeta:
    """Writes the newest snapshot of `source` to a partial file. Raises StatusError if that member stops answering."""
    index = offset = 0
    while True:
        head, size, chunk = await _read(rpc, source, index, offset)
        meta = decode_meta(head)
        files.receive(meta, offset, chunk)
        index, offset = meta.index, offset + len(chunk)
        if offset >= size or not chunk:
            return meta


async def _read(rpc: Rpc, source: Address, index: int, offset: int) -> Any:
    """A lost message does not end a long transfer."""
    for _ in range(_ATTEMPTS - 1):
        try:
            return await rpc.call(source, KIND, [index, offset], timeout=_CHUNK_TIMEOUT)
        except StatusError as error:
            if error.reason != "Timeout":
                raise
    return await rpc.call(source, KIND, [index, offset], timeout=_CHUNK_TIMEOUT)
