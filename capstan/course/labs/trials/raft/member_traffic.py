"""These cases of the search judge the time limits of lab 14 under steady traffic.

A solution that starts a timer anew at each write, message or request keeps every limit in a quiet cluster.
"""

from collections.abc import Callable, Sequence
from functools import partial
from itertools import product

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import SLACK
from capstan.course.labs.trials.raft.changing_member import names
from capstan.course.labs.trials.raft.member import ELECTION, HEARTBEAT
from capstan.course.labs.trials.raft.member_cases import ASK_SECONDS, CHANGE_SECONDS, MemberCase, log_of
from capstan.course.labs.trials.raft.member_sweeps import DOWN_SECONDS
from cluster.labs.raft import Append, AppendReply, Vote, VoteReply

_PAUSE = HEARTBEAT / 2
_LATE_TERM = 9
"""No member reaches this term by its own campaigns."""


def _repeat(c: MemberCase, pause: float, act: Callable[[], None]) -> None:
    """Acts now and after each pause, until the case ends."""
    if c.member.up:
        act()
        c.sim.later(pause, _repeat, c, pause, act)


def _begin_traffic(c: MemberCase, traffic: str, voters: Sequence[str], removed: str) -> None:
    member, term = c.member, c.member.node.term

    def act() -> None:
        if not member.leads:
            return
        if traffic == "writes":
            member.take(member.shell.propose_all([b"steady"], member.now()))
        elif traffic == "repeated requests":
            member.change_members(voters)
        else:
            c.post(AppendReply(c.a, c.name, term, len(c.logs[c.a])))
            c.post(Vote(removed, c.name, _LATE_TERM, 1, 1))

    c.sim.scene(f"from now on it gets {traffic}, more often than it sends heartbeats")
    _repeat(c, ASK_SECONDS if traffic == "repeated requests" else _PAUSE, act)


def _busy_leader(sim: Simulation, change: str, traffic: str) -> None:
    with MemberCase.play(sim, f"a leader shall {change}") as c:
        member, removed = c.member, c.spare[1]
        c.take_over(log_of([*c.founders, removed], c.founders))
        c.serve(HEARTBEAT + SLACK)
        voters, down = {
            "remove itself": (c.peers, []),
            "hand over to a new member": ([c.a, c.b, c.x], []),
            "remove all others, of which one is down": ([c.name], [c.b]),
        }[change]
        if down:
            c.serve(DOWN_SECONDS, silent=down)
        _begin_traffic(c, traffic, voters, removed)
        if c.name in voters:
            c.change_to(voters, down)
            return
        done = c.ask_for(voters, CHANGE_SECONDS, lambda: member.has_reached(voters))
        goal = f"committed the voters {names(voters)}"
        c.insist(done or member.leads, "leader-leaves", f"gave up the lead before it had {goal}")
        c.insist(done, "change-completes", f"has not {goal} in {CHANGE_SECONDS:g} s")
        sim.scene("it has committed its own removal")
        c.serve(SLACK)
        c.require_leaving()


def _busy_follower(sim: Simulation, traffic: str, campaigns: bool) -> None:
    with MemberCase.play(sim, f"a follower's leader falls silent, and the removed member keeps sending {traffic}") as c:
        log = log_of(1, [c.name, c.a, c.b])
        c.offer(c.a, 2, log, commit=len(log))
        since = c.arrived
        messages: dict[str, Vote | Append | VoteReply] = {
            "Votes": Vote(c.c, c.name, _LATE_TERM, 1, 1),
            "Appends of an earlier term": Append(c.c, c.name, 1, 1, 1, (), 1),
            "late replies": VoteReply(c.c, c.name, 1, False),
        }
        _repeat(c, _PAUSE, partial(c.post, messages[traffic]))
        sim.run(since + 1.06 * ELECTION - sim.now)
        if campaigns:
            c.campaign()
            return
        text = f"refused its vote to {c.b}, though its leader is silent for 1.06 s"
        c.require(c.ask_vote(c.b, 2 * _LATE_TERM, len(log), 1), "unknown-senders", text)


_CHANGES = ("remove itself", "hand over to a new member", "remove all others, of which one is down")
_TO_A_LEADER = ("writes", "repeated requests", "repeated replies and a removed member's Votes")
_TO_A_FOLLOWER = ("Votes", "Appends of an earlier term", "late replies")
STEADY = [
    *(partial(_busy_leader, change=change, traffic=traffic) for change, traffic in product(_CHANGES, _TO_A_LEADER)),
    *(
        partial(_busy_follower, traffic=traffic, campaigns=campaigns)
        for traffic, campaigns in product(_TO_A_FOLLOWER, (False, True))
    ),
]
