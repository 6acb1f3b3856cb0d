"""These cases of the search play every combination of a few circumstances around a change of members."""

from functools import partial
from itertools import product

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import SLACK
from capstan.course.labs.trials.raft.changing_member import HOSTS, names
from capstan.course.labs.trials.raft.member import HEARTBEAT
from capstan.course.labs.trials.raft.member_cases import ASK_SECONDS, CHANGE_SECONDS, MemberCase, log_of
from capstan.course.labs.trials.raft.snapshot_sweeps import SLICE_SECONDS, lead_again, lose_from
from cluster.labs.raft import AppendReply, SnapshotReply, Vote, VoteReply

DOWN_SECONDS = 2.0
"""After this time the text expects a leader to know that a voter is down."""
WAIT_SECONDS = 60
"""A stalled change cannot go on for this time."""


def _replaced(sim: Simulation, other: str, by_snapshot: bool, end: int, grows: bool, then: str) -> None:
    """The lost change is entry 5, and the new leader's log first ends at `end`."""
    with MemberCase.play(sim, f"a follower has an uncommitted change as entry 5, and its next leader has {other}") as c:
        voters = c.founders if other == "no change" else [c.name, c.a, c.b]
        common = log_of(1, voters) if other == "an earlier change" else log_of(2)
        lost = [c.name, c.a] if other == "an earlier change" else [c.name, c.b, c.c]
        c.offer(c.b, 1, log_of(2, lost, 1, after=common), commit=1)
        log = log_of(1, voters if other == "another change" else 1, end - 4, term=2, after=common)
        sim.scene(f"{'a snapshot' if by_snapshot else 'an Append'} that ends at entry {end} replaces that log")
        if by_snapshot:
            c.require_installed(2, log)
        else:
            c.require_taken(2, log, 2, end, "change-undone")
        if grows:
            sim.scene("three more writes are committed")
            log = log_of(3, term=2, after=log)
            c.require_taken(2, log, end, len(log), "change-undone")
        sim.scene(f"the follower {then}")
        if "compacts" in then:
            c.compact(len(log))
        if "restarts" in then:
            c.restart()
        c.require_electorate(voters, "change-undone")


_THEN = ("campaigns", "compacts and campaigns", "restarts and campaigns")
REPLACED = [
    [
        partial(_replaced, other=other, by_snapshot=by_snapshot, end=end, grows=grows, then=then)
        for by_snapshot, end, grows, then in product((False, True), (4, 5, 7), (False, True), _THEN)
    ]
    for other in ("no change", "an earlier change", "another change")
]


def _shrink(sim: Simulation, how: str, size: int, seats: tuple[int, ...], heir: str) -> None:
    """The voters in `seats` are down, and `heir` shall be the only voter. The leader has seat 0."""
    # The seats are the same in each case, so that no order of names is right in all of them.
    with MemberCase.play(sim, f"a leader has {size} voters", HOSTS[:4]) as c:
        voters, down = HOSTS[:size], [HOSTS[seat] for seat in seats]
        live = [name for name in voters[1:] if name not in down]
        c.take_over(log_of(1) if size == len(c.founders) else log_of(voters))
        if how == "after another has come back":
            c.serve(DOWN_SECONDS, silent=live[: len(down)])
        if how != "since the election":
            c.serve(HEARTBEAT + SLACK)
        sim.scene(f"{names(down)} went down {how}")
        if how == "before a write":
            c.require_write(live, "writes-answered")
        c.serve(DOWN_SECONDS, silent=down)
        wanted = {"leader": c.name, "follower": live[0], "new": HOSTS[-1]}[heir]
        sim.scene(f"{DOWN_SECONDS:g} s later, {wanted} is asked for as the only voter")
        c.change_to([wanted], silent=down)


_SHRINKS = [
    *product([3], [(1,), (2,)], ["leader", "follower", "new"]),
    *product([4], [(1,), (3,)], ["leader"]),
    *product([5], [(1, 2), (3, 4)], ["leader"]),
]
SHRINKS = [
    partial(_shrink, how=how, size=size, seats=seats, heir=heir)
    for how in ("with the whole log", "since the election", "after another has come back", "before a write")
    for size, seats, heir in _SHRINKS
]


def _removed(sim: Simulation, role: str, compacts: bool, seconds: float) -> None:
    with MemberCase.play(sim, "a leader removes a voter, which never learns of it and campaigns") as c:
        voters, gone = [c.name, c.a, c.b], c.c
        c.take_over(log_of(1))
        c.serve(SLACK)
        c.change_to(voters, silent=[gone])
        if compacts:
            c.compact(len(c.member.applied))
        c.serve(seconds, silent=[gone])
        if role != "leads":
            sim.scene(f"{c.a} takes over, and {c.name} {role}")
            log = log_of(1, term=c.member.node.term + 1, after=c.member.written)
            if role == "follows":
                c.offer(c.a, log[-1].term, log, len(log) - 1, len(log))
            else:
                c.take_over(log)
                c.serve(SLACK, silent=[gone])
        term = c.member.node.term
        c.terms[gone] = later = term + 9
        sim.scene(f"{gone} campaigns in term {later}, and refuses old messages that reach it only now")
        for message in (
            Vote(gone, c.name, later, 1, 1),
            AppendReply(gone, c.name, later, 1, True),
            SnapshotReply(gone, c.name, later, 1, 0, False),
            VoteReply(gone, c.name, later, False),
        ):
            c.give(message)
            text = f"left term {term} for the {type(message).__name__} of the removed {gone}"
            c.insist(c.member.node.term == term, "no-disruption", text)
        if role == "follows":
            return
        c.require_write(c.peers, "no-disruption")
        sim.scene(f"{gone} is asked for again, and refuses all that is not of term {later} or later")
        c.ask_for(c.founders, CHANGE_SECONDS, lambda: c.member.node.term > term)
        text = f"still leads term {term} after {CHANGE_SECONDS:g} s, in which it can never add {gone}"
        c.require(not c.member.leads or c.member.node.term > term, "change-completes", text)


REMOVED = [
    partial(_removed, role=role, compacts=compacts, seconds=seconds)
    for role in ("leads", "follows", "is elected again")
    for compacts, seconds in ((False, 0), (True, 0), (False, SLICE_SECONDS))
]


def _long_wait(sim: Simulation, stalls: str) -> None:
    with MemberCase.play(sim, f"a new member is asked for, and for {WAIT_SECONDS} s {stalls}") as c:
        c.take_over(log_of(3))
        c.serve(SLACK)
        c.compact(len(c.member.applied))
        voters = [*c.founders, c.x]
        if stalls == "it is down":
            c.loses = lambda message: message.dst == c.x
        elif stalls == "it stores nothing":
            c.limits[c.x] = 0
        else:
            c.holding = set(voters)
        for _ in range(WAIT_SECONDS // SLICE_SECONDS):
            sim.reset_steps()
            c.ask_for(voters, SLICE_SECONDS)
        sim.scene("all members answer and store again")
        c.loses, c.limits, c.holding = None, {}, set()
        # A leader may give up its lead if it can commit nothing.
        if c.member.leads:
            c.change_to(voters)


LONG_WAITS = [
    partial(_long_wait, stalls=stalls) for stalls in ("it is down", "it stores nothing", "no peer stores the change")
]


def second_change(sim: Simulation, k: int, adds: bool, by_snapshot: bool) -> bool:
    """Interrupts a change at its k-th message to or from `a`, `b` or `x`. Returns whether it has so many."""
    with MemberCase.play(sim, f"a leader is asked to {'add' if adds else 'remove'} a voter") as c:
        c.take_over(log_of(3))
        c.serve(SLACK)
        voters = [*c.founders, c.x] if adds else [c.name, c.a, c.b]
        lose_from(c, k, [c.a, c.b, c.x])
        c.ask_for(voters, CHANGE_SECONDS, lambda: c.lost or c.member.has_reached(voters))
        if c.lost:
            lead_again(c, c.x, by_snapshot)
            # Nothing that the new member has acknowledged in the earlier term may earn it a vote now.
            c.serve(SLACK, silent=[c.x])
            c.ask_for(voters, ASK_SECONDS, silent=[c.x])
            c.change_to(voters)
            c.require_quorum(voters)
    return bool(c.lost)
