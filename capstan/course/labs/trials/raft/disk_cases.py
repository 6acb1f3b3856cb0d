"""These cases of lab 4 try Raft with restarts and slow disks. `Member` judges most, by the duties of a core."""

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import SLACK, Case, case, seatings, variants
from capstan.course.labs.trials.raft.log_cases import Sent, lead_again, replicate, require_commit, win
from store.raft.messages import AppendReply, Vote, VoteReply

SLOW = 0.2
"""A sync takes this many seconds on a slow disk."""


def disk_cases(sim: Simulation) -> None:
    _restarts(sim)
    _slow_follower(sim)
    _slow_leader(sim)


def _restart(c: Case) -> None:
    term, stored = c.member.node.term, c.stored.total()
    c.restart()
    node = c.member.node
    c.insist(node.term >= term, "term-never-back", f"went back from term {term} to term {node.term}")
    text = f"was in term {term}, and after a restart is {node.role} in term {node.term}"
    c.insist((node.role, node.term) == ("follower", term), "state-restored", text)
    c.require(c.stored.total() == stored, "state-restored", "put entries that the disk already has into Ready.entries")


def _restarts(sim: Simulation) -> None:
    with case(sim, "a member votes, restarts, and is asked by another candidate") as c:
        c.outlast_promise()
        c.ask_vote(c.a, 2)
        _restart(c)
        c.outlast_promise()
        c.ask_vote(c.b, 2)
    with case(sim, "a member takes entries, restarts, and is asked by a candidate without them") as c:
        c.append(c.a, 1, [1, 1])
        _restart(c)
        c.outlast_promise()
        c.ask_vote(c.b, 2)
    with case(sim, "a member learns of a term, votes in it later, restarts, and is asked by another candidate") as c:
        c.give(VoteReply(c.a, c.name, 2, False))
        _restart(c)
        c.outlast_promise()
        c.require(c.ask_vote(c.a, 2), "state-restored", f"had not voted in term 2, and refuses {c.a} after a restart")
        _restart(c)
        c.outlast_promise()
        c.ask_vote(c.b, 2)
    for role in variants(sim, ("candidate", "leader")):
        with case(sim, f"a {role} restarts, gets late replies, and is asked for the vote of its term") as c:
            term = c.elect() if role == "leader" else c.campaign()
            _restart(c)
            for peer in c.peers:
                c.give(AppendReply(peer, c.name, term, len(c.member.log)))
                c.give(VoteReply(peer, c.name, term, True))
            c.require(
                not c.member.leads,
                "state-restored",
                f"leads term {term} after a restart, without a campaign",
                unsafe=True,
            )
            c.outlast_promise()
            c.ask_vote(c.b, term, *c.log_end())
    for terms in variants(sim, ([], [1], [1, 1, 2])):
        with case(sim, f"a member takes {len(terms)} entries, restarts, and follows a new leader") as c:
            last = len(terms)
            replicate(c, Sent(2, terms, 0, last, commit=min(1, last)))
            _restart(c)
            replicate(c, Sent(4, [*terms, 4], last, last, commit=last))
            replicate(c, Sent(4, [*terms, 4], last, last + 1, commit=last + 1))
    with case(sim, "a member restarts with entries that are not committed, and a new leader replaces them") as c:
        replicate(c, Sent(1, [1, 1, 1], 0, 3, commit=1))
        _restart(c)
        replicate(c, Sent(2, [1, 2], 1, 2))
        _restart(c)
        replicate(c, Sent(2, [1, 2], 2, 2, commit=2))
        c.settle()
        require_commit(c, len(c.member.log), c.peers)


def _slow_follower(sim: Simulation) -> None:
    with case(sim, "entries arrive twice while the disk is slow, and then a heartbeat") as c:
        c.member.sync_seconds = SLOW
        c.append(c.a, 1, [1, 1])
        c.append(c.a, 1, [1, 1])
        c.append(c.a, 1, [1, 1], after=2)
        sim.run(2 * SLOW + SLACK)
        acknowledged = any(type(m) is AppendReply and m.index == 2 and not m.rejected for m in c.sent)
        c.require(acknowledged, "requests-answered", "did not acknowledge two entries after its disk had them")
    with case(sim, "a new leader replaces durable entries while the disk is slow, and sends them twice") as c:
        c.append(c.a, 1, [1, 1, 1])
        c.member.sync_seconds = SLOW
        for _ in range(2):
            c.append(c.b, 2, [1, 2], after=1)
    with case(sim, "a Vote arrives twice while the disk is slow, and then the member campaigns") as c:
        c.outlast_promise()
        c.member.sync_seconds = SLOW
        for _ in range(2):
            c.give(Vote(c.a, c.name, 2, 0, 0))
        sim.run(2 * c.member.election_seconds + SLACK, lambda: c.member.node.term > 2)


def _slow_leader(sim: Simulation) -> None:
    for seating in variants(sim, seatings(sim)):
        with case(sim, "followers acknowledge entries before the leader's slow disk has them", seating) as c:
            c.settle()
            term, last = c.member.node.term, len(c.member.log)
            c.member.sync_seconds = SLOW
            for data in (b"x", b"y"):
                c.propose(data)
                last += 1
                sim.run(SLACK)
                _require_parallel(c, last, c.peers if data == b"x" else c.fewest())
                for peer in c.fewest():
                    c.give(AppendReply(peer, c.name, term, last))
            for index in (last - 1, last):
                sim.run(2 * SLOW, lambda index=index: len(c.member.log) >= index)  # type: ignore[misc]
                require_commit(c, index, c.fewest())
    with case(sim, "a leader's sync takes longer than two heartbeats, and all followers answer") as c:
        c.settle()
        c.member.sync_seconds = 2.5 * c.member.heartbeat_seconds
        c.propose(b"x")
        c.follow(c.member.sync_seconds)
        c.require_heartbeats("writes-in-parallel", " while its own disk was writing")
    with case(sim, "a leader loses durable entries, and leads again with a slow disk", seatings(sim)[-1]) as c:
        _, term = lead_again(c, [])
        c.member.sync_seconds = SLOW
        win(c, term)
        _require_first_entry_waits(c)
    with case(sim, "a follower's entries are replaced by fewer, and it leads with a slow disk", seatings(sim)[-1]) as c:
        c.member.sync_seconds = SLOW / 4
        c.append(c.a, 1, [1, 1, 1])
        c.append(c.b, 2, [2])
        term = c.campaign()
        c.member.sync_seconds = SLOW
        win(c, term)
        _require_first_entry_waits(c)


def _require_parallel(c: Case, index: int, peers: list[str]) -> None:
    appends = c.take_appends()
    reached = {append.dst for append in appends if append.entries and append.entries[-1].index == index}
    missed = [peer for peer in peers if peer not in reached]
    what = f"did not send a new entry to {', '.join(missed)}" if reached else "sent a new entry to no follower"
    c.insist(not missed, "writes-in-parallel", f"{what} while its own disk was writing")


def _require_first_entry_waits(c: Case) -> None:
    """Plays the fewest followers for a new leader whose log has one durable entry, and whose disk is slow."""
    c.sim.run(SLACK)
    early = any(message.dst in c.peers and type(message) is not Vote for message in c.sent)
    c.require(early, "writes-in-parallel", "won an election, and sent no Append while its own disk was writing")
    c.logs = {peer: c.member.log[:1] for peer in c.peers}
    c.follow(SLOW, c.fewest())
    if len(c.member.log) == len(c.logs[c.a]) == 2:
        require_commit(c, 2, c.fewest())
