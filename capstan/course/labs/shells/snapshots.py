"""This shell is around a raft core that compacts its log and changes its members."""

from capstan.course.labs.shells.memory import values_held
from capstan.course.labs.shells.raft import Node, RaftShell


class SnapshotShell(RaftShell):
    def compact(self, index: int, data: bytes) -> Node:
        self._node.compact(index, data)
        return self._look()

    def change_members(self, voters: tuple[str, ...], now: float) -> Node:
        self._node.change_members(voters, now)
        return self._look()

    def held_bytes(self) -> int:
        return 8 * values_held(self._node)
