"""Chooses messages by their two ends and their kind, as an expression of tcpdump does."""

from collections.abc import Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from cluster.journal.records import DELIVER, DROP, SEND, Record


class MessageFilter(NamedTuple):
    """The messages of `kinds` between one of `hosts` and one of `peers`, in both directions.

    Each field has shell patterns, and an empty one matches everything."""

    hosts: Sequence[str] = ()
    peers: Sequence[str] = ()
    kinds: Sequence[str] = ()

    def has_host(self, name: str) -> bool:
        return _matches(name, self.hosts)

    def has_message(self, src: str, dst: str, kind: str) -> bool:
        if not _matches(kind, self.kinds):
            return False
        return self.has_pair(src, dst) or self.has_pair(dst, src)

    def has_pair(self, host: str, peer: str) -> bool:
        return self.has_host(host) and _matches(peer, self.peers)

    def has_record(self, record: Record) -> bool:
        """The record must be of a chosen host. The kind of a note is its event, and a note has no peer."""
        if record[4] in (SEND, DELIVER, DROP):
            return _matches(record[5], self.kinds) and _matches(record[6], self.peers)
        return not self.peers and _matches(record[4], self.kinds)


def _matches(name: str, patterns: Sequence[str]) -> bool:
    return not patterns or any(fnmatchcase(name, pattern) for pattern in patterns)
