"""The cases of lab 5 for Raft: rounds, reads by index, leases and the promise that they rest on."""

from collections.abc import Callable, Sequence
from functools import partial
from itertools import product

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import SLACK, Case, EndCase, case, entries_of, seatings, thorough, variants
from store.raft.messages import Append, AppendReply, Vote, VoteReply


def read_cases(sim: Simulation) -> None:
    _confirmation(sim)
    _first_commit(sim)
    _lost_lead(sim)
    _leases(sim)
    _promises(sim)
    with case(sim, "a follower gets Appends of several rounds, late ones too, and one that does not match") as c:
        for number, prev, terms in ((3, 0, []), (7, 0, [1]), (5, 0, []), (9, 4, [])):
            reply = c.ask(Append(c.a, c.name, 1, prev, min(prev, 1), tuple(entries_of(terms)), 0, number), AppendReply)
            c.insist(reply, "requests-answered", f"did not answer an Append of round {number}")
            assert reply is not None
            # The highest round so far says the same, since an answer to a round confirms the earlier ones.
            text = f"{'refused' if reply.rejected else 'accepted'} an Append of round {number} with round {reply.round}"
            c.require(reply.round in (number, max(number, 7 if number == 5 else 0)), "rounds-repeated", text)
    # Its sender may lead again by now, and would take the round for one of its new term.
    with case(sim, "a follower refuses an Append that its leader sent in an earlier term") as c:
        c.append(c.a, 3)
        refusal = c.ask(Append(c.a, c.name, 1, 0, 0, (), 0, 40), AppendReply)
        text = "repeats the round of an earlier term in its refusal, which confirms a round that it has not seen"
        c.require(not refusal or refusal.round != 40, "rounds-repeated", text, unsafe=True)


def begin_read(c: Case, context: int) -> None:
    if not c.member.leads:
        raise EndCase
    c.member.take(c.member.shell.read_index(context, c.member.now()))


def lease_of(c: Case) -> int | None:
    if not c.member.leads:
        raise EndCase
    return c.member.shell.lease_read(c.member.now())


def _answers(c: Case, context: int) -> list[int | None]:
    return [state[1] for state in c.read_states if state[0] == context]


def _require_waiting(c: Case, context: int, sentence: str) -> None:
    answers = _answers(c, context)
    c.insist(all(index is None for index in answers), "read-confirmed", sentence)
    c.insist(not answers or not c.member.leads, "reads-settled", f"refused read {context}, though it still leads")


def _require_served(c: Case, context: int, index: int, peers: Sequence[str]) -> None:
    c.sim.run(SLACK, lambda: _answers(c, context))
    if not c.member.leads:
        raise EndCase
    answers = _answers(c, context)
    text = f"does not serve read {context}, though {', '.join(peers)} answered a round that began after it"
    c.insist(answers, "reads-settled", text)
    text = f"answered read {context} with {' and with '.join(map(str, answers))}, and its commit index is {index}"
    c.insist(answers == [index], "reads-settled", text)


def _confirmation(sim: Simulation) -> None:
    early = "served a read that no quorum has confirmed since"
    with case(sim, "a read arrives, and then the answers to Appends that were sent before it") as c:
        c.settle()
        earlier = c.next_appends()
        begin_read(c, 1)
        c.acknowledge(earlier)
        c.require(c.member.reads.get(1) is None, "read-confirmed", early)
        c.follow(2 * c.member.heartbeat_seconds, until=lambda: c.read_states)
        c.require(c.member.reads.get(1) is not None, "reads-answered", "does not serve a read that all have confirmed")
    for seating in variants(sim, seatings(sim)):
        with case(sim, "followers answer the round of a read one by one, twice and out of order", seating) as c:
            c.settle()
            earlier, index = c.next_appends(), len(c.member.applied)
            begin_read(c, 0)
            later = c.next_appends()
            for peer in c.fewest():
                _require_waiting(c, 0, early)
                c.acknowledge([*later, *later, *earlier], by=[peer])
            _require_served(c, 0, index, c.fewest())
    with case(sim, "one follower answers the round of a read, and others only a later one", seatings(sim)[-1]) as c:
        c.settle()
        c.next_appends()
        begin_read(c, 1)
        index, first, second = len(c.member.applied), c.next_appends(), c.next_appends()
        c.acknowledge(first, by=[c.a])
        c.acknowledge(second, by=c.fewest()[1:] or [c.a])
        _require_served(c, 1, index, c.fewest())
    with case(sim, "three reads wait, a write is not committed, and only some rounds are answered") as c:
        c.settle()
        index = len(c.member.applied)
        c.propose(b"x")
        sim.run(SLACK)
        c.take_appends()
        for context in (7, 5):
            begin_read(c, context)
        sim.run(SLACK)
        c.take_appends()
        appends = c.next_appends()
        begin_read(c, 6)
        c.acknowledge(appends, at_most=index)
        for context in (7, 5):
            _require_served(c, context, index, c.peers)
        _require_waiting(c, 6, early)
        text = f"has the commit index {index}, and lease_read returns {(found := lease_of(c))}"
        c.require(found in (None, index), "lease-bounded", text)
        c.follow(2 * c.member.heartbeat_seconds + SLACK)
        for context in (7, 5, 6):
            count = len(_answers(c, context))
            c.require(count == 1, "reads-settled", f"answered read {context} {count} times")
        begin_read(c, 8)
        c.follow(c.member.heartbeat_seconds + SLACK, until=lambda: _answers(c, 8))
        _require_served(c, 8, index + 1, c.peers)
        text = (
            f"has the commit index {index + 1} and a confirmed round, and lease_read returns {(found := lease_of(c))}"
        )
        c.require(found == index + 1, "lease-bounded", text)


def _first_commit(sim: Simulation) -> None:
    for commit in (0, 1) if thorough(sim) else (0,):
        with case(sim, "a new leader is confirmed, but has committed nothing in its term") as c:
            c.append(c.a, 1, [1, 1], commit=commit)
            c.elect()
            begin_read(c, 1)
            for _ in range(2):
                c.acknowledge(c.next_appends(), at_most=2)
            for index in (c.member.reads.get(1), lease_of(c)):
                text = f"served a read at index {index}, before it had committed an entry of its own term"
                c.insist(index is None or index > 2, "read-confirmed", text)
            c.logs = {peer: entries_of([1, 1]) for peer in c.peers}
            context = 1
            if _answers(c, 1) == [None] and not c.member.applied[2:]:
                c.follow(3 * c.member.heartbeat_seconds, until=lambda: c.member.applied[2:])
                begin_read(c, context := 2)
            c.follow(3 * c.member.heartbeat_seconds, until=partial(_answers, c, context))
            _require_served(c, context, 3, c.peers)


def _lost_lead(sim: Simulation) -> None:
    news: dict[str, Callable[[Case, int], Append | AppendReply | VoteReply | Vote]] = {
        "an Append": lambda c, term: Append(c.a, c.name, term, 0, 0, (), 0),
        "an AppendReply": lambda c, term: AppendReply(c.a, c.name, term, 0, True),
        "a VoteReply": lambda c, term: VoteReply(c.a, c.name, term, False),
        "a Vote": lambda c, term: Vote(c.a, c.name, term, *c.log_end()),
    }
    for what in variants(sim, list(news)):
        with case(sim, f"two reads wait when {what} of a later term arrives") as c:
            c.settle()
            for context in (1, 2):
                begin_read(c, context)
            c.give(news[what](c, c.member.node.term + 1))
            if c.member.leads:
                raise EndCase
            sim.run(SLACK)
            c.append(c.a, c.member.node.term)
            for context in (1, 2):
                text = f"lost the lead, and its answers to the waiting read {context} are {_answers(c, context)}"
                c.require(
                    _answers(c, context) == [None],
                    "reads-settled",
                    f"{text}, not [None]",
                    unsafe=any(_answers(c, context)),
                )
    with case(sim, "a member leads for a second time, and late answers to its first term arrive") as c:
        c.settle()
        for context in range(10, 18):
            begin_read(c, context)
            c.follow(0.02)
        old = c.next_appends()
        c.append(c.a, c.member.node.term + 1)
        c.elect()
        c.require(lease_of(c) is None, "lease-bounded", "has a lease in a new term, before any answer to its Appends")
        c.follow(2 * SLACK)
        begin_read(c, 1)
        c.acknowledge(old)
        sim.run(SLACK)
        _require_waiting(c, 1, "served a read that only answers of an earlier term have confirmed")


def _leases(sim: Simulation) -> None:
    for pace, seating in product((1.0, 2.0) if thorough(sim) else (1.0,), variants(sim, seatings(sim))):
        with case(sim, "a quorum's answers to a heartbeat take 0.2 s, and are the last", seating, pace=pace) as c:
            c.settle()
            member, earlier = c.member, c.next_appends()
            appends, sent = c.next_appends(), sim.now
            seconds = member.election_seconds / (1 + member.clock_error)
            sim.run(0.2)
            c.acknowledge([*appends, *earlier], by=c.fewest())
            c.require(lease_of(c) is not None, "lease-bounded", "has no lease, though confirmed")
            sim.run(sent + 0.85 * seconds - sim.now)
            text = f"has no lease {sim.now - sent:.3f} s after it sent a heartbeat that a quorum has answered"
            c.require(lease_of(c) is not None, "lease-bounded", text)
            if minority := c.fewest()[:-1]:
                c.acknowledge(c.take_appends()[-len(c.peers) :], by=minority)
            sim.run(sent + seconds + 0.001 - sim.now)
            text = f"still has a lease {sim.now - sent:.3f} s after it sent the heartbeat"
            c.require(lease_of(c) is None, "lease-bounded", text)
            c.acknowledge(c.next_appends())
            c.require(lease_of(c) is not None, "lease-bounded", "has no new lease, though all answered a new round")


def _require_ignored(c: Case, since: float, when: str) -> None:
    """Asks for votes in the first moments of the promise, and in its last."""
    for share in (0.0, 0.985):
        c.sim.run(max(0.0, since + share * c.member.election_seconds - 0.005 - c.sim.now))
        term = c.member.node.term
        for asked in (term, term + 1)[not term :]:
            granted = c.ask(Vote(c.b, c.name, asked, 9, term), VoteReply) if share == 0 or asked > term else None
            c.insist(not (granted and granted.granted), "lease-promised", f"voted for {c.b} {when}")
            if c.member.node.role == "follower":
                c.insist(c.member.node.term == term, "lease-promised", f"took the term of a Vote of {c.b} {when}")


def _promises(sim: Simulation) -> None:
    appends = {"a heartbeat": (0, 0), "an Append with entries": (2, 0), "an Append that does not match": (3, 3)}
    for pace, what in variants(sim, list(product((1.0, 2.0), appends))):
        last, prev = appends[what]
        with case(sim, f"a candidate asks after {what}, and after a restart", pace=pace) as c:
            c.append(c.a, 1)
            sim.run(0.9 * c.member.election_seconds)
            c.append(c.a, 1, [1] * last, after=prev)
            _require_ignored(c, c.arrived, f"while {c.a} may hold a lease")
            c.restart()
            _require_ignored(c, sim.now, "right after its restart")
    with case(sim, "a follower learns of a later term from a late reply, and then a candidate asks") as c:
        sim.run(0.9 * c.member.election_seconds)
        c.append(c.a, 1)
        since = c.arrived
        c.give(VoteReply(c.b, c.name, 2, False))
        _require_ignored(c, since, f"while {c.a} may hold a lease")
    with case(sim, "a candidate asks a new member until the promise of its start is over") as c:
        _require_ignored(c, sim.now, "right after its start")
        c.outlast_promise()
        c.require(c.ask_vote(c.b, 5), "vote-granted", f"still refuses {c.b} its free vote when its promise is over")
