"""A Merkle tree over hashed keys. Two replicas find the keys in which they differ by descending only into subtrees with
different digests (Merkle 1987; Dynamo 4.7). Pure.

The digest of a node is the XOR of the digests of its entries, so a change updates one node per level. An empty subtree
has digest 0.

    nodes = tree.top()                             on this replica
    replies = other.answer(nodes)                  on the peer; nothing for equal nodes
    nodes, want, give = tree.compare(replies)      on this replica: the nodes to compare next, and the differing keys
"""

from collections.abc import Iterable, Iterator
from hashlib import blake2b
from typing import NamedTuple

BITS, DEPTH = 4, 4
FAN = 1 << BITS
SMALL = 16
"""Subtrees with at most this many entries are sent entry by entry."""

Entry = tuple[bytes, int]
"""(key, 64-bit digest of its record)."""


class TreeNode(NamedTuple):
    """`prefix`: the first `level` digits that the hashes of all its keys have in common."""

    level: int
    prefix: int
    digest: int


class Reply(NamedTuple):
    """The peer's version of a differing node: the digests of its children, or all entries if `children` is empty."""

    level: int
    prefix: int
    children: tuple[int, ...]
    entries: tuple[Entry, ...]


class Difference(NamedTuple):
    """`nodes`: to be compared next. `want`: keys to fetch, because the peer has another record or the only one. `give`:
    keys to send. A key with different records on both sides is in both lists."""

    nodes: list[TreeNode]
    want: list[bytes]
    give: list[bytes]


def leaf_index(key: bytes) -> int:
    """The index of the leaf for a key."""
    return int.from_bytes(blake2b(key, digest_size=4).digest(), "big") >> (32 - BITS * DEPTH)


class MerkleTree:
    def __init__(self) -> None:
        self._levels: list[dict[int, list[int]]] = [{} for _ in range(DEPTH + 1)]
        self._leaves: dict[int, dict[bytes, int]] = {}

    @property
    def root(self) -> int:
        return self._digest(0, 0)

    def __len__(self) -> int:
        return self._count(0, 0)

    def top(self) -> list[TreeNode]:
        return [TreeNode(0, 0, self.root)]

    def set(self, key: bytes, digest: int) -> None:
        """Set the digest of a key; 0 removes it."""
        at = leaf_index(key)
        leaf = self._leaves.setdefault(at, {})
        old = leaf.get(key, 0)
        if digest:
            leaf[key] = digest
        elif old:
            del leaf[key]
        if not leaf:
            del self._leaves[at]
        change, added = old ^ digest, bool(digest) - bool(old)
        for level in range(DEPTH + 1):
            nodes, prefix = self._levels[level], at >> BITS * (DEPTH - level)
            node = nodes.setdefault(prefix, [0, 0])
            node[0] ^= change
            node[1] += added
            if not node[1]:
                del nodes[prefix]

    def _digest(self, level: int, prefix: int) -> int:
        node = self._levels[level].get(prefix)
        return node[0] if node else 0

    def _count(self, level: int, prefix: int) -> int:
        node = self._levels[level].get(prefix)
        return node[1] if node else 0

    def _children(self, level: int, prefix: int) -> tuple[int, ...]:
        return tuple(self._digest(level + 1, (prefix << BITS) + digit) for digit in range(FAN))

    def entries(self, level: int, prefix: int) -> Iterator[Entry]:
        """All entries below a node, sorted by leaf and key."""
        if level == DEPTH:
            yield from sorted(self._leaves.get(prefix, {}).items())
            return
        for digit in range(FAN):
            child = (prefix << BITS) + digit
            if self._count(level + 1, child):
                yield from self.entries(level + 1, child)

    def answer(self, nodes: Iterable[TreeNode]) -> list[Reply]:
        """Replies for those of the peer's nodes that differ from the local ones."""
        replies = []
        for level, prefix, digest in nodes:
            if digest == self._digest(level, prefix):
                continue
            if level == DEPTH or self._count(level, prefix) <= SMALL:
                replies.append(Reply(level, prefix, (), tuple(self.entries(level, prefix))))
            else:
                replies.append(Reply(level, prefix, self._children(level, prefix), ()))
        return replies

    def compare(self, replies: Iterable[Reply]) -> Difference:
        """Compare the peer's replies with the local tree."""
        found = Difference([], [], [])
        for reply in replies:
            if not reply.children:
                mine, theirs = dict(self.entries(reply.level, reply.prefix)), dict(reply.entries)
                found.want.extend(key for key, digest in theirs.items() if mine.get(key) != digest)
                found.give.extend(key for key, digest in mine.items() if theirs.get(key) != digest)
                continue
            for digit, digest in enumerate(reply.children):
                level, prefix = reply.level + 1, (reply.prefix << BITS) + digit
                own = self._digest(level, prefix)
                if own == digest:
                    continue
                if digest:
                    found.nodes.append(TreeNode(level, prefix, own))
                else:
                    found.give.extend(key for key, _ in self.entries(level, prefix))
        return found
