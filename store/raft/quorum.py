"""Majorities, of one set of voters or of two at once (joint consensus, 4.3): for votes, log indexes, read rounds and
times of contact alike."""

from collections.abc import Mapping
from enum import Enum

from store.raft.messages import Configuration


class Outcome(Enum):
    """Of an election so far."""

    WON = "won"
    LOST = "lost"
    PENDING = "pending"


def majority(size: int) -> int:
    """The least number of members that is more than half of `size`."""
    return size // 2 + 1


def quorum_value[V: (int, float)](configuration: Configuration, values: Mapping[str, V], nothing: V) -> V:
    """The largest value that a majority of each voter set has reached; a voter without a value counts as `nothing`."""
    sets = voter_sets(configuration)
    if len(sets) == 1:  # nearly always, and this runs for every reply
        return _quorum_value(sets[0], values, nothing)
    return min([_quorum_value(voters, values, nothing) for voters in sets])


def voter_sets(configuration: Configuration) -> list[tuple[str, ...]]:
    """A majority of each of them must agree. Learners are in none."""
    return [configuration.voters, configuration.outgoing] if configuration.outgoing else [configuration.voters]


def outcome(configuration: Configuration, votes: Mapping[str, bool]) -> Outcome:
    """Won when a majority of each set has granted its vote; lost when one of the sets can no longer give a majority."""
    results = [_outcome(voters, votes, majority(len(voters))) for voters in voter_sets(configuration)]
    return _all(results)


def unanimous(configuration: Configuration, votes: Mapping[str, bool]) -> Outcome:
    """The same for the founding election, which needs every vote."""
    return _all([_outcome(voters, votes, len(voters)) for voters in voter_sets(configuration)])


def _all(results: list[Outcome]) -> Outcome:
    if Outcome.LOST in results:
        return Outcome.LOST
    return Outcome.PENDING if Outcome.PENDING in results else Outcome.WON


def _quorum_value[V: (int, float)](voters: tuple[str, ...], values: Mapping[str, V], nothing: V) -> V:
    if not voters:
        return nothing
    ranked = [values.get(voter, nothing) for voter in voters]
    ranked.sort()
    return ranked[len(ranked) - majority(len(voters))]


def _outcome(voters: tuple[str, ...], votes: Mapping[str, bool], needed: int) -> Outcome:
    yes = sum(1 for voter in voters if votes.get(voter) is True)
    no = sum(1 for voter in voters if votes.get(voter) is False)
    if yes >= needed:
        return Outcome.WON
    return Outcome.LOST if no > len(voters) - needed else Outcome.PENDING
