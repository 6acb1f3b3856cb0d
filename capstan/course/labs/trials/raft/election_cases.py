"""The cases of lab 2 follow the order of the rules in its text. They hold for a member with a log too."""

from collections.abc import Callable
from itertools import cycle, product

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import SLACK, Case, EndCase, case, is_ahead, seatings, variants
from store.raft.messages import Append, AppendReply, Message, Vote, VoteReply

ROLES = ("follower", "candidate", "leader")
MESSAGES: dict[str, Callable[[Case, int], Message]] = {
    "a Vote": lambda c, term: Vote(c.b, c.name, term, *c.log_end()),
    "an Append": lambda c, term: Append(c.b, c.name, term, 0, 0, (), 0),
    "a refused vote": lambda c, term: VoteReply(c.b, c.name, term, False),
    "a refusal of an Append": lambda c, term: AppendReply(c.b, c.name, term, 0, True),
}
"""The peer `b` can send these messages in any term."""
PACES = (1.0, 2.0)
DRAWS = 12
"""This many equal timeouts show that a timer is not drawn anew, even if it has only a few values."""


def election_cases(sim: Simulation) -> None:
    _start(sim)
    _votes(sim)
    _earlier_terms(sim)
    _later_terms(sim)
    _timer(sim)
    _quorums(sim)
    _heartbeats(sim)
    _following(sim)
    _alike_requests(sim)


def _become(c: Case, role: str) -> int:
    """Gives the member this role in term 3 or later, and returns the term. It has followed `a` before."""
    c.append(c.a, 3)
    if role == "follower":
        return 3
    return c.elect() if role == "leader" else c.campaign()


def view(c: Case) -> str:
    node = c.member.node
    return f"is {node.role} in term {node.term} with leader {node.leader!r}"


def _start(sim: Simulation) -> None:
    for pace in variants(sim, PACES):
        with case(sim, "a member starts, and no other answers", pace=pace) as c:
            node, since = c.member.node, sim.now
            c.require((node.role, node.term) == ("follower", 0), "steps-down", f"{view(c)} at its first start")
            c.require(not node.leader, "leader-known", f"{view(c)} at its first start")
            waits: list[float] = []
            while len(set(waits)) < 2 and len(waits) < DRAWS:
                waits.append(await_campaign(c, since, "its last campaign" if waits else "its start"))
                since = sim.now
            c.require(len(set(waits)) > 1, "election-timer", f"waited the same {waits[0]:.3f} s before each campaign")
    with case(sim, "a member is started again and again with an empty disk") as c:
        deadlines: set[float] = set()
        for _ in range(DRAWS):
            if len(deadlines) < 2:
                c.restart()
                deadlines.add(round(c.member.node.deadline - sim.now, 6))
        _require_drawn(c, deadlines, sim.now, "each start")


def await_campaign(c: Case, since: float, event: str, other: str = "", *, grace: float = 0.0) -> float:
    """Judges the next campaign, whose timer began at `event`, and returns the wait. `other` has happened since.

    The timer may also have begun up to `grace` seconds later."""
    before, least = c.member.node.term, c.member.election_seconds
    term = c.campaign()
    wait = round(c.sim.now - since, 6)
    text = f"campaigned {wait:.3f} s after {event}, with election_seconds {least:g}"
    if other and wait > least:
        text = f"{other}: it {text}"
    c.require(least <= wait <= 2 * least + grace + SLACK, "election-timer", text)
    node = c.member.node
    c.require((node.role, term) == ("candidate", before + 1), "true-requests", f"{view(c)} after leaving term {before}")
    c.require(not node.leader, "leader-known", f"{view(c)} after it began a campaign")
    for peer in c.peers:
        votes = [(m.term, m.last_index, m.last_term) for m in c.sent if type(m) is Vote and m.dst == peer]
        c.insist(votes, "true-requests", f"campaigned in term {term}, and sent {peer} no Vote")
        text = f"sent a Vote with (term, last_index, last_term) {votes[-1]}, not {(term, *c.log_end())}"
        c.require(votes[-1] == (term, *c.log_end()), "true-requests", text, unsafe=is_ahead(votes[-1][1:], c.log_end()))
    return wait


def _require_drawn(c: Case, deadlines: set[float], since: float, event: str) -> None:
    """Requires that timeouts are drawn at random.

    Equal deadlines alone prove nothing, since a solution may wake up before its timer ends."""
    if len(deadlines) == 1:
        wait = await_campaign(c, since, event)
        same = abs(wait - min(deadlines)) < 1e-5
        c.require(not same, "election-timer", f"sets its timer to the same {wait:.3f} s at {event}")


def _votes(sim: Simulation) -> None:
    with case(sim, "two candidates ask for the vote of one term, and the first wins") as c:
        c.outlast_promise()
        reply = c.ask(Vote(c.a, c.name, 2, 0, 0), VoteReply)
        granted = reply and reply.granted and reply.term == 2
        c.insist(granted, "leader-elected", f"did not grant {c.a} its free vote of term 2")
        c.require(not c.member.node.leader, "leader-known", f"{view(c)} after a Vote, and before any Append")
        reply = c.ask(Vote(c.b, c.name, 2, 0, 0), VoteReply)
        c.require(not reply or reply.term == 2, "requests-answered", f"is in term 2, and answered {c.b} in another")
        c.ask_vote(c.a, 2)
        c.ask_vote(c.b, 2)
        c.append(c.a, 2)
        c.outlast_promise()
        c.ask_vote(c.b, 2)
        c.require(c.ask_vote(c.b, 3), "vote-granted", f"did not grant {c.b} its free vote of term 3")
    for role in variants(sim, ROLES[1:]):
        with case(sim, f"a {role} is asked for the vote of its own term") as c:
            term = _become(c, role)
            c.ask_vote(c.b, term, *c.log_end())
            c.require(c.member.node.role == role, "steps-down", f"was {role}, and {view(c)} after a Vote of that term")


def _earlier_terms(sim: Simulation) -> None:
    with case(sim, "requests of term 2 arrive in term 3") as c:
        c.append(c.a, 3)
        c.outlast_promise()
        c.require(
            not c.ask_vote(c.b, 2), "older-term-refused", f"granted {c.b} a vote of term 2 in term 3", unsafe=True
        )
        c.append(c.b, 2)
        c.require(c.member.node.leader != c.b, "older-term-refused", f"follows {c.b} of term 2 in term 3")
    for role, what in variants(sim, list(product(ROLES, MESSAGES))):
        with case(sim, f"a {role} gets {what} of an earlier term") as c:
            term = _become(c, role)
            message = MESSAGES[what](c, term - 1)
            if type(message) is Vote:
                c.outlast_promise()
            before = view(c)
            if isinstance(message, Vote | Append):
                _require_refusal(c, message, what, term)
            else:
                c.give(message)
            c.require(view(c) == before, "older-term-refused", f"{view(c)} because of {what} of term {term - 1}")


def _require_refusal(c: Case, request: Vote | Append, what: str, term: int) -> None:
    reply = c.ask(request, VoteReply) if isinstance(request, Vote) else c.ask(request, AppendReply)
    c.insist(reply, "requests-answered", f"did not answer {what} of term {request.term} in term {term}")
    assert reply is not None
    refused = not reply.granted if isinstance(reply, VoteReply) else reply.rejected
    c.require(refused, "older-term-refused", f"accepted {what} of term {request.term} in term {term}", unsafe=True)
    c.require(reply.term == term, "older-term-refused", f"is in term {term}, and has term {reply.term} in its refusal")
    if isinstance(reply, AppendReply) and not c.member.log:
        c.require(reply.index == 0, "requests-answered", f"has no entries, and index {reply.index} in its refusal")


def _alike_requests(sim: Simulation) -> None:
    """Only Votes are sent in step, since no two members send an Append in one term."""
    for role in variants(sim, ROLES):
        with case(sim, f"a {role} gets equal Votes of an earlier term from two candidates in step") as c:
            term = _become(c, role)
            c.outlast_promise()
            for peer in (c.a, c.b):
                _require_refusal(c, Vote(peer, c.name, 2, 0, 0), f"{peer}'s Vote", term)


def _later_terms(sim: Simulation) -> None:
    with case(sim, "a leader learns of a later term") as c:
        term = c.elect()
        c.give(AppendReply(c.a, c.name, term + 1, 0, True))
        c.require(not c.member.leads, "steps-down", f"still leads after a reply of term {term + 1}")
    for role, what in variants(sim, list(product(ROLES, MESSAGES))):
        with case(sim, f"a {role} gets {what} of a later term") as c:
            term = _become(c, role) + sim.rng.choice((1, 3))
            message = MESSAGES[what](c, term)
            if type(message) is Vote:
                c.outlast_promise()
                granted = c.ask_vote(c.b, term, *c.log_end())
                c.require(granted, "vote-granted", f"did not grant {c.b} its free vote of term {term}")
            else:
                c.give(message)
            node, text = c.member.node, f"{view(c)} after {what} of term {term}"
            c.insist((node.role, node.term) == ("follower", term), "steps-down", text)
            c.require(node.leader == (c.b if type(message) is Append else ""), "leader-known", text)
            if isinstance(message, VoteReply | AppendReply):
                c.outlast_promise()
                granted = c.ask_vote(c.a, term, *c.log_end())
                c.require(granted, "vote-granted", f"did not grant {c.a} its free vote of term {term}")


def _timer(sim: Simulation) -> None:
    with case(sim, "the leader falls silent, and a candidate of an earlier term keeps asking") as c:
        c.append(c.a, 3)
        for _ in range(5):
            c.give(Vote(c.b, c.name, 1, 0, 0))
            sim.run(c.member.election_seconds / 2)
        c.require(c.campaigns(), "election-timer", "lets requests that it refuses put off its campaign")
    # Each event comes just before the timer can end, so that a wrong timer is nearly always out of bounds.
    # A member may ignore a Vote at that time after an Append, so these timers begin with a campaign or a granted vote.
    for role, event in variants(sim, list(product(ROLES[:2], _EVENTS))):
        restarts, make = _EVENTS[event]
        with case(sim, f"a {role} gets {event} just before its timer can end", seatings(sim)[-1]) as c:
            c.campaign()
            term, since, began = c.campaign(), sim.now, "its last campaign"
            if role == "follower":
                if not c.ask_vote(c.a, term + 1):
                    raise EndCase
                term, since, began = term + 1, c.arrived, "it granted a vote"
            c.await_timer(since, began)
            c.give(make(c, term))
            if c.member.leads:
                raise EndCase
            if restarts:
                await_campaign(c, c.arrived, event)
            else:
                await_campaign(c, since, began, f"lets {event} restart its timer")
    for what in variants(sim, ("an Append", "a Vote")):
        with case(sim, f"a follower gets {what} again and again, each of a later term") as c:
            c.outlast_promise()
            deadlines: set[float] = set()
            for term in range(1, DRAWS):
                if len(deadlines) < 2:
                    c.give(MESSAGES[what](c, term))
                    deadlines.add(round(c.member.node.deadline - c.arrived, 6))
            _require_drawn(c, deadlines, c.arrived, f"each {what.split()[1]}")
    for what in variants(sim, list(MESSAGES)):
        with case(sim, f"a leader is deposed by {what}, and then all are silent") as c:
            c.settle()
            c.follow(0.7 * c.member.election_seconds)
            c.give(MESSAGES[what](c, c.member.node.term + 1))
            if not c.member.leads:
                await_campaign(c, c.arrived, "it ceased to lead")


_EVENTS: dict[str, tuple[bool, Callable[[Case, int], Message]]] = {
    "a Vote that it grants": (True, lambda c, term: Vote(c.b, c.name, term + 1, 0, 0)),
    "an Append of its term": (True, lambda c, term: Append(c.a, c.name, term, 0, 0, (), 0)),
    "an Append of a later term": (True, lambda c, term: Append(c.b, c.name, term + 1, 0, 0, (), 0)),
    "a Vote that it refuses": (False, lambda c, term: Vote(c.b, c.name, term, 0, 0)),
    "an Append of an earlier term": (False, lambda c, term: Append(c.b, c.name, term - 1, 0, 0, (), 0)),
    "a VoteReply of a later term": (False, lambda c, term: VoteReply(c.b, c.name, term + 1, False)),
    "an AppendReply of a later term": (False, lambda c, term: AppendReply(c.b, c.name, term + 1, 0, True)),
    "a VoteReply of its term": (False, lambda c, term: VoteReply(c.b, c.name, term, False)),
    "a vote of its second campaign": (False, lambda c, term: VoteReply(c.b, c.name, 2, True)),
}
"""This says whether each event restarts the timer, and gives its message in the member's term."""


def _quorums(sim: Simulation) -> None:
    for seating in variants(sim, seatings(sim)):
        with case(sim, "a candidate gets votes of its last campaign, then each new vote twice", seating) as c:
            old, term = c.campaign(), c.campaign()
            for peer in c.peers:
                c.give(VoteReply(peer, c.name, old, True))
            for peer in (voters := c.fewest()):
                for _ in range(2):
                    c.give(VoteReply(peer, c.name, term, True))
            c.require(
                c.member.leads, "leader-elected", f"does not lead with the votes of {c.name}, {', '.join(voters)}"
            )
            c.require(c.member.node.leader in ("", c.name), "leader-known", view(c))
    with case(sim, "a candidate gets one vote in each of two campaigns, and a refusal", seatings(sim)[-1]) as c:
        if not c.with_self([c.a]):
            c.give(VoteReply(c.a, c.name, c.campaign(), True))
            term = c.campaign()
            c.give(VoteReply(c.b, c.name, term, True))
            c.give(VoteReply(c.a, c.name, term, False))
            for peer in c.peers[2:]:
                c.give(VoteReply(peer, c.name, term, True))
            if c.with_self(voters := c.peers[1:]):
                c.require(c.member.leads, "vote-granted", f"does not lead with the votes of {', '.join(voters)}")
    with case(sim, "a candidate learns of a later term, and then the votes for it arrive") as c:
        term = c.campaign()
        c.give(VoteReply(c.a, c.name, term + 1, False))
        for peer in c.peers[1:]:
            c.give(VoteReply(peer, c.name, term, True))


def _heartbeats(sim: Simulation) -> None:
    for pace, seating in variants(sim, list(zip((*PACES, 0.5), cycle(seatings(sim))))):
        with case(sim, "a candidate wins, all answer its heartbeats, and votes arrive late", seating, pace=pace) as c:
            term, period = c.campaign(), c.member.heartbeat_seconds
            for peer in c.fewest():
                c.give(VoteReply(peer, c.name, term, True))
            if not c.member.leads:
                raise EndCase
            won = c.arrived
            c.follow(1.5 * period)
            idle = sim.now
            for peer in c.peers * 2:
                c.give(VoteReply(peer, c.name, term, True))
            c.follow(idle + 5 * period - sim.now)
            c.insist(c.member.leads, "steady-leader", f"lost the lead of term {term}, though all peers answered")
            for peer in c.peers:
                _judge_heartbeats(c, peer, won, idle)
            c.require_heartbeats("regular-heartbeats")


def _judge_heartbeats(c: Case, peer: str, won: float, idle: float) -> None:
    period, now = c.member.heartbeat_seconds, c.sim.now
    times = c.append_times(peer)
    text = f"won the election, and did not send {peer} an Append at once"
    c.insist(times and times[0] <= won + SLACK, "regular-heartbeats", text)
    count = sum(time > idle for time in times)
    text = f"sent {peer} {count} Appends in {now - idle:.3f} s without a write, with heartbeat_seconds {period:.3f}"
    c.require(count <= 7, "regular-heartbeats", text)


def _following(sim: Simulation) -> None:
    for role in variants(sim, ROLES[:2]):
        with case(sim, f"a {role} gets heartbeats of its own term, and then late votes") as c:
            term = c.campaign()
            if role == "follower":
                term += 1
                c.ask_vote(c.b, term)
            for _ in range(2):
                reply = c.ask(Append(c.a, c.name, term, 0, 0, (), 0), AppendReply)
                node = c.member.node
                c.insist(node.role == "follower", "steps-down", f"is still {node.role} after an Append of its own term")
                c.require(node.leader == c.a, "leader-known", f"{view(c)} after an Append of {c.a}")
                c.insist(reply, "requests-answered", f"did not answer a heartbeat of its leader {c.a}")
                fields = reply and (reply.term, reply.index, reply.rejected)
                text = f"answered a heartbeat with (term, index, rejected) {fields}, not {(term, 0, False)}"
                c.require(fields == (term, 0, False), "requests-answered", text)
            c.give(VoteReply(c.b, c.name, 1, True))
            c.require(c.member.node.role == "follower", "steps-down", f"{view(c)}, though {c.a} leads term {term}")
            c.outlast_promise()
            c.ask_vote(c.peers[-1], term)
