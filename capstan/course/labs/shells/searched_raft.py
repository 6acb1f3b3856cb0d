"""A raft core as the search calls it."""

from random import Random

from capstan.course.labs.shells.raft import Node, RaftShell


class _SameDraws(Random):
    """A source of chance that starts over at each call of the core, so that it is no part of the core's state.

    The search chooses which timer ends first, whatever was drawn."""

    def __reduce__(self) -> str:
        return "_CHANCE"


_CHANCE = _SameDraws(0)


class SearchedRaftShell(RaftShell):
    def _chance(self, seed: int) -> Random:
        _CHANCE.seed(0)
        return _CHANCE

    def _look(self) -> Node:
        node = super()._look()
        _CHANCE.seed(0)
        return node
