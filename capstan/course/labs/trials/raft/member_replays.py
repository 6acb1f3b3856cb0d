"""These cases of the search give followers the log that the student's own leader has written for a change.

A solution need not understand joint configurations or learners, so the trial's leader invents none. A solution that
writes them must follow them in every role, and a replay of its own log shows whether it does.
"""

from collections.abc import Callable, Sequence
from functools import partial
from itertools import product

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import SLACK
from capstan.course.labs.trials.raft.changing_member import HOSTS, describe, names
from capstan.course.labs.trials.raft.member import ELECTION, member_names
from capstan.course.labs.trials.raft.member_cases import MemberCase, log_of
from cluster.labs.raft import CONFIGURATION, Entry

_LEADER, _KEPT, _REMOVED, _ADDED = HOSTS[0], HOSTS[1], HOSTS[3], HOSTS[4]
_WANTED = (_LEADER, _KEPT, _ADDED)
"""The founders have a quorum that is none of these voters, and the other way round."""

UNCOMMITTED, COMMITTED, RESTARTED = "is not committed", "is committed", "outlasts a restart"
COMPACTED, INSTALLED, REPLACED = "is compacted before a restart", "comes in a snapshot", "is replaced by a new leader"
FATES = (UNCOMMITTED, COMMITTED, RESTARTED, COMPACTED, INSTALLED, REPLACED)
"""One of these happens to the follower's last configuration."""


def _record(sim: Simulation) -> list[Entry]:
    """Returns the log of a leader that has added one voter and removed two."""
    with MemberCase.play(sim, f"{_LEADER} leads a change to the voters {names(_WANTED)}", member_names(sim)) as c:
        c.take_over(log_of(1))
        c.change_to(_WANTED)
    return list(c.member.written)


def _hand_over(c: MemberCase, log: list[Entry], fate: str) -> None:
    term, last = log[-1].term, len(log)
    if fate == INSTALLED:
        c.require_installed(term, log)
    else:
        c.require_taken(term, log, 0, last if fate in (COMMITTED, COMPACTED) else last - 1, "unknown-senders")
    if fate == COMPACTED:
        c.compact(last)
    if fate in (RESTARTED, COMPACTED):
        c.restart()
    if fate == REPLACED:
        c.require_taken(term + 1, log_of(1, term=term + 1, after=log[:-1]), last - 1, last - 1, "change-undone")


def _lead_on(c: MemberCase, log: list[Entry], votes: list[str]) -> None:
    """Lets the member, which these votes have just elected, go on with a change that it has not begun."""
    member = c.member
    c.logs = {peer: list(log) for peer in c.logs}
    member.requests.append(set(_WANTED))
    c.sim.scene(f"it leads, and at first only {names(votes[:-1])} store its entries")
    c.serve(SLACK, silent=set(HOSTS) - set(votes[:-1]))
    if c.name in _WANTED:
        c.sim.scene("all members answer, and the request is repeated")
        c.change_to(_WANTED)
    elif not member.configuration_of(log).votes(c.name):
        c.sim.scene("all members answer")
        done = c.serve(3 * ELECTION, lambda: len(member.applied) >= len(log))
        c.insist(done, "leader-leaves", "did not commit the entry that removes it, though it was elected with it")
        c.require_leaving()


def _replay(sim: Simulation, log: list[Entry], name: str, fate: str) -> None:
    seating = [name, *(founder for founder in member_names(sim) if founder != name)]
    text = f"{name} gets the log that your {_LEADER} wrote for a change to the voters {names(_WANTED)}"
    with MemberCase.play(sim, f"{text}, up to entry {len(log)}", seating) as c:
        member = c.member
        sim.scene(f"that entry has {describe(member.configuration_of(log))}, and {fate}")
        _hand_over(c, log, fate)
        latest = member.configuration
        leaving = fate in (UNCOMMITTED, RESTARTED) and member.configuration_of(log[:-1]).votes(name)
        sim.scene("its leader falls silent")
        if not latest.votes(name) and not leaving:
            # The member's own duties judge a campaign.
            sim.run(2.1 * ELECTION)
            return
        # Each set of a joint configuration has its majority first under some fates.
        late = latest.voters if FATES.index(fate) % 2 else latest.outgoing
        rules = {COMPACTED: "members-in-snapshot", INSTALLED: "members-in-snapshot", REPLACED: "change-undone"}
        usual = "latest-quorum" if name in latest.voters else "only-voters-campaign"
        votes = c.require_election(latest, rules.get(fate, usual), late)
        if fate in (UNCOMMITTED, COMMITTED):
            _lead_on(c, log, votes)


def replays(sim: Simulation, fates: Sequence[str]) -> list[Callable[[], None]]:
    """Records a change, and returns the cases of each configuration on each kind of follower."""
    log = _record(sim)
    ends = [entry.index for entry in log if entry.kind == CONFIGURATION]
    cases = product(ends, (_KEPT, _REMOVED, _ADDED), fates)
    return [partial(_replay, sim, log[:end], name, fate) for end, name, fate in cases]
