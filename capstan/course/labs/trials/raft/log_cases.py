"""The cases of lab 3 try a follower's log, its votes, and what a leader sends and commits."""

from collections.abc import Sequence
from functools import partial
from itertools import takewhile
from typing import NamedTuple

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import (
    SLACK,
    Case,
    EndCase,
    case,
    entries_of,
    is_ahead,
    seatings,
    thorough,
    variants,
)
from store.raft.messages import Append, AppendReply, Entry, Vote, VoteReply


class Sent(NamedTuple):
    """This is an Append with the entries after `prev` up to `last`, of a leader whose log has entries of `terms`."""

    term: int
    terms: Sequence[int]
    prev: int
    last: int
    commit: int = 0


SCRIPTS: dict[str, list[Sent]] = {
    "entries arrive one by one and several at once, then copies and heartbeats": [
        Sent(1, [1] * 5, 0, 1),
        Sent(1, [1] * 5, 1, 3, commit=1),
        Sent(1, [1] * 5, 1, 3, commit=1),
        Sent(1, [1] * 5, 1, 5, commit=2),
        Sent(1, [1] * 5, 5, 5, commit=4),
        Sent(1, [1] * 5, 5, 5, commit=4),
        Sent(1, [1] * 5, 0, 1),
        Sent(1, [1] * 5, 3, 3, commit=3),
        Sent(1, [1] * 5, 5, 5, commit=5),
    ],
    "a follower has entries that the new leader lacks, and gets Appends that end before them": [
        Sent(1, [1] * 4, 0, 4),
        Sent(2, [1, 1, 2, 2], 1, 1, commit=3),
        Sent(2, [1, 1, 2, 2], 1, 2, commit=3),
        Sent(2, [1, 1, 2, 2], 2, 3, commit=3),
        Sent(2, [1, 1, 2, 2], 3, 4, commit=4),
    ],
    "a new leader's heartbeat follows an entry that the follower has from another term": [
        Sent(1, [1, 1], 0, 2, commit=1),
        Sent(3, [1, 2, 3], 2, 2, commit=3),
        Sent(3, [1, 2, 3], 2, 3, commit=3),
        Sent(3, [1, 2, 3], 1, 3, commit=3),
    ],
    "a follower's log is too short for an Append, and for a heartbeat": [
        Sent(1, [1] * 8, 1, 2),
        Sent(1, [1] * 8, 0, 3, commit=3),
        Sent(1, [1] * 8, 7, 8, commit=6),
        Sent(1, [1] * 8, 4, 4, commit=6),
        Sent(1, [1] * 8, 3, 8, commit=6),
    ],
    "a follower has entries of a later term than those that replace them": [
        Sent(3, [1, 1, 1, 3, 3, 3, 3], 0, 7, commit=3),
        Sent(4, [1, 1, 1, 2, 2, 2, 4], 6, 7, commit=3),
        Sent(4, [1, 1, 1, 2, 2, 2, 4], 5, 5, commit=3),
        Sent(4, [1, 1, 1, 2, 2, 2, 4], 3, 5, commit=3),
        Sent(4, [1, 1, 1, 2, 2, 2, 4], 5, 7, commit=7),
    ],
    "the conflict is in the middle of an Append, and then at the first entry of the log": [
        Sent(1, [1, 1, 1], 0, 3),
        Sent(2, [1, 2, 2, 2], 0, 4),
        Sent(4, [3, 4], 1, 2),
        Sent(4, [3, 4], 0, 1),
        Sent(4, [3, 4], 1, 2, commit=2),
    ],
    "an Append of an earlier term would match, and has a higher commit index": [
        Sent(1, [1, 1, 1], 0, 2),
        Sent(2, [1, 2], 1, 1),
        Sent(1, [1, 1, 1], 2, 3, commit=1),
        Sent(2, [1, 2], 1, 2, commit=2),
    ],
}
VOTES = [
    ([], [(0, 0), (1, 1)]),
    ([1], [(0, 0), (1, 1), (2, 1), (1, 2)]),
    ([1, 2, 2], [(2, 2), (9, 1), (3, 1), (0, 0), (3, 2), (4, 2), (2, 3)]),
]
"""These are the terms in a voter's log, and the last index and last term of each candidate."""
WRITES, WRITE_BYTES, COPIES = 12, 500, 3


def log_cases(sim: Simulation) -> None:
    _follower(sim)
    _votes(sim)
    _new_entries(sim)
    _catch_up(sim)
    _commits(sim)
    _second_term(sim)
    if thorough(sim):
        _alike_writes(sim)


def _alike_writes(sim: Simulation) -> None:
    with case(sim, "two clients give a leader the same write, first together and then in turn") as c:
        c.settle()
        for datas in ([b"x", b"x"], [b"x"], [b"x"]):
            before = len(c.member.log)
            c.propose(*datas)
            sim.run(SLACK)
            stored = [entry.data for entry in c.member.log[before:]]
            c.insist(stored == datas, "leader-appends", "did not append one entry for each of several equal writes")
            _require_spread(c)
    with case(sim, "a follower stores equal writes, and a new leader replaces them by equal ones of its term") as c:
        for leader, term, commit in ((c.a, 1, 0), (c.b, 2, 2)):
            log = [Entry(term, index, b"x") for index in (1, 2)]
            judge_append(c, Append(leader, c.name, term, 0, 0, tuple(log), commit), log)


def _follower(sim: Simulation) -> None:
    with case(sim, "a late copy of a shorter Append arrives; then a new leader's, whose log differs") as c:
        c.append(c.a, 1, [1, 1, 1])
        text = f"{c.name} stored {len(c.member.log)} of a leader's 3 entries"
        sim.require(len(c.member.log) == 3, "writes-answered", text)
        c.append(c.a, 1, [1])
        c.append(c.b, 3, [1, 2, 2, 3], after=3)
        c.append(c.b, 3, [1], after=1, commit=3)
        applied = len(c.member.applied)
        c.require(
            applied <= 1, "commit-what-matches", f"applied entry {applied}, but only 1 is known to match", unsafe=True
        )
        c.append(c.a, 1, [1, 1, 1, 1], after=3)
    for text in variants(sim, list(SCRIPTS)):
        with case(sim, text) as c:
            for sent in SCRIPTS[text]:
                replicate(c, sent)
            _require_stored_once(c)
    with case(sim, "a candidate gets an Append of its own term that does not match") as c:
        term = c.campaign()
        replicate(c, Sent(term, [term] * 2, 2, 2))
        role = c.member.node.role
        c.require(role == "follower", "steps-down", f"is still {role} after an Append of its own term")
    with case(sim, "a follower gets an Append with an entry just before its timer can end") as c:
        c.append(c.a, 1)
        c.await_timer(c.arrived, "an Append")
        c.append(c.a, 1, [1])
        since = c.arrived
        c.campaign()
        text = f"campaigned {sim.now - since:.3f} s after it accepted an entry"
        c.require(sim.now - since >= c.member.election_seconds, "election-timer", text)


def _require_stored_once(c: Case) -> None:
    for entry, count in c.stored.most_common(1):
        c.require(count <= COPIES, "few-entries", f"put entry {entry.index} into Ready.entries {count} times")


def replicate(c: Case, sent: Sent) -> None:
    """Gives and judges an Append of a script."""
    theirs = entries_of(sent.terms)
    prev_term, entries = sent.terms[sent.prev - 1] if sent.prev else 0, theirs[sent.prev : sent.last]
    append = Append(c.peers[sent.term % 2], c.name, sent.term, sent.prev, prev_term, tuple(entries), sent.commit)
    judge_append(c, append, theirs)


def judge_append(c: Case, append: Append, log: Sequence[Entry]) -> AppendReply:
    """Gives the Append of a leader with this log. Judges the member's reply, its log and what it applies."""
    member, theirs, prev = c.member, list(log), append.prev_index
    before, applied, stale = list(member.log), len(member.applied), append.term < member.node.term
    last = prev + len(append.entries)
    what = f"{'an Append' if append.entries else 'a heartbeat'} with prev_index {prev} and prev_term {append.prev_term}"
    if stale:
        what = f"an Append of term {append.term} in term {member.node.term}"
    reply = c.ask(append, AppendReply)
    c.insist(reply, "requests-answered", f"did not answer {what}")
    assert reply is not None
    if not stale:
        what += f", when its log had the terms {_terms(before)}"
    if stale or before[:prev] != theirs[:prev]:
        rule = "older-term-refused" if stale else "log-matching"
        c.insist(reply.rejected, rule, f"accepted {what}", unsafe=True)
        c.insist(member.log == before, rule, f"refused, and yet changed its log for {what}", unsafe=True)
        c.insist(
            len(member.applied) == applied,
            "commit-what-matches",
            f"refused, and yet applied entries for {what}",
            unsafe=True,
        )
        if not stale:
            _judge_refusal(c, append, reply, what)
        return reply
    c.insist(not reply.rejected, "ack-what-matches", f"refused {what}")
    wanted = before if before[:last] == theirs[:last] else theirs[:last]
    text = f"has stored the terms {_terms(member.log)}, not {_terms(wanted)}, after {what}"
    c.insist(_terms(member.log) == _terms(wanted), "cut-only-conflicts", text)
    c.insist(member.log == wanted, "log-matching", "has stored other entries than the leader sent")
    common = len(list(takewhile(lambda pair: pair[0] == pair[1], zip(wanted, theirs, strict=False))))
    text = f"acknowledged index {reply.index}, though the Append showed that its log matches up to {last}"
    c.require(last <= reply.index <= common, "ack-what-matches", text, unsafe=reply.index > common)
    count = len(member.applied)
    text = f"has applied {count} entries after an Append with commit {append.commit} that matches up to {last}"
    least, most = min(append.commit, last), max(applied, min(append.commit, common))
    c.insist(least <= count <= most, "commit-what-matches", text, unsafe=count > most)
    c.insist(member.applied == wanted[:count], "apply-in-order", "applied other entries than its log begins with")
    return reply


def _terms(log: Sequence[Entry]) -> list[int]:
    return [entry.term for entry in log]


def _judge_refusal(c: Case, append: Append, reply: AppendReply, what: str) -> None:
    """Judges a refusal. Its hint may also be that of section 5.3 of the Raft paper, or lie between the two.

    That one skips the term that conflicts, or is the end of a log that is too short."""
    terms, prev = [0, *_terms(c.member.log)], append.prev_index
    hint = max(index for index, term in enumerate(terms[:prev]) if term <= append.prev_term)
    papers = terms.index(terms[prev]) - 1 if prev < len(terms) else len(terms) - 1
    c.require(reply.index == prev, "quick-catch-up", f"has index {reply.index} in its refusal of {what}")
    text = f"gave the hint {reply.hint_index}, not {hint}, for {what}"
    c.require(min(hint, papers) <= reply.hint_index <= max(hint, papers), "quick-catch-up", text)
    node = c.member.node
    text = f"has the leader {node.leader!r} after an Append of {append.src} that did not match"
    c.require(node.leader == append.src, "leader-known", text)


def _votes(sim: Simulation) -> None:
    for terms, candidates in variants(sim, VOTES):
        with case(sim, f"candidates with shorter and longer logs ask a member whose log has the terms {terms}") as c:
            c.append(c.a, 2, terms)
            c.outlast_promise()
            own = c.log_end()[::-1]
            for term, (index, last_term) in enumerate(candidates, 4):
                granted = c.ask_vote(c.b, term, index, last_term)
                text = f"{c.b}, whose log ends at (term, index) {(last_term, index)}"
                if (last_term, index) >= own:
                    c.require(granted, "vote-granted", f"refused its free vote to {text}; its own ends at {own}")
                elif not granted:
                    c.require(c.member.node.term == term, "steps-down", f"did not take the later term of {text}")
                    granted = c.ask_vote(c.a, term, *c.log_end())
                    c.require(granted, "vote-granted", f"refused {c.b} in term {term}, and then {c.a} with its own log")
            term = c.campaign()
            ends = {(m.last_index, m.last_term) for m in c.sent if type(m) is Vote}
            text = f"sent Votes with (last_index, last_term) {min(ends)}, but its log ends at {c.log_end()}"
            c.require(
                ends == {c.log_end()}, "true-requests", text, unsafe=any(is_ahead(end, c.log_end()) for end in ends)
            )
    with case(sim, "a candidate with an older log asks just before the member's timer can end") as c:
        c.append(c.a, 1, [1])
        term, since = c.campaign(), sim.now
        c.await_timer(since, "its last campaign")
        c.give(Vote(c.b, c.name, term + 1, 0, 0))
        c.campaign()
        text = f"lets a Vote that it refuses for its log restart its timer: it campaigned after {sim.now - since:.3f} s"
        c.require(sim.now - since <= 2 * c.member.election_seconds + SLACK, "election-timer", text)


def _new_entries(sim: Simulation) -> None:
    for terms in variants(sim, ([], [1], [1, 1, 2])):
        with case(sim, f"a member with {len(terms)} entries is elected, and takes no, one and several writes") as c:
            c.append(c.a, 2, terms, commit=len(terms) if len(terms) == 1 else 0)
            c.logs = {peer: entries_of(terms) for peer in c.peers}
            term = c.elect()
            log = [*entries_of(terms), Entry(term, len(terms) + 1, b"")]
            text = f"had {len(terms)} entries, and as a new leader did not add exactly one empty entry of its term"
            c.insist(c.member.log == log, "leader-appends", text)
            for datas in ([], [b"x"], [b"y", b"", b"y"]):
                _require_spread(c)
                c.propose(*datas)
                sim.run(SLACK, lambda: c.sent)
                log += [Entry(term, index, data) for index, data in enumerate(datas, len(log) + 1)]
                text = f"did not append exactly one entry of term {term} for each of {datas}, in this order"
                c.insist(c.member.log == log, "leader-appends", text)
            _require_spread(c)
    with case(sim, f"a leader takes {WRITES} writes of {WRITE_BYTES} bytes, and all followers answer") as c:
        c.settle()
        for number in range(WRITES):
            c.propose(bytes([65 + number]) * WRITE_BYTES)
            c.follow(SLACK)
        c.follow(4 * c.member.heartbeat_seconds)
        c.require_heartbeats("regular-heartbeats")
        for peer in c.peers:
            size = sum(len(e.data) for _, m in c.history if type(m) is Append and m.dst == peer for e in m.entries)
            text = f"sent {peer} {size:,} bytes of entries for writes of {WRITES * WRITE_BYTES:,} bytes"
            c.require(size <= COPIES * WRITES * WRITE_BYTES, "few-entries", text)
        _require_stored_once(c)


def _require_spread(c: Case) -> None:
    """Judges that new entries go out at once, and that the followers learn of their commit by the next heartbeat."""
    member = c.member
    c.follow(2 * SLACK + 0.04, until=lambda: all(c.has_all(peer) for peer in c.peers))
    for peer in c.peers:
        c.insist(c.has_all(peer), "entries-sent", f"did not send its new entry {len(member.log)} to {peer} at once")
    c.follow(SLACK)
    c.sim.run(member.heartbeat_seconds, lambda: len(member.applied) == len(member.log))
    text = f"has applied {len(member.applied)} entries, though all peers have acknowledged {len(member.log)}"
    c.insist(member.applied == member.log, "quorum-commits", text)
    c.follow(0.01)
    appends = c.next_appends()
    for append in {append.dst: append for append in appends}.values():
        text = f"has committed entry {len(member.log)}, and sent {append.dst} a heartbeat with commit {append.commit}"
        c.require(append.commit == len(member.log), "quorum-commits", text)
    c.acknowledge(appends)


def _catch_up(sim: Simulation) -> None:
    with case(sim, "a new leader has 30 entries, and a follower only the first 2") as c:
        c.append(c.a, 1, [1] * 30)
        term, at = c.elect(), 30
        for _ in range(3):
            sim.run(c.member.heartbeat_seconds)
            at = min([at, *(append.prev_index for append in c.take_appends() if append.dst == c.b)])
            if at > 2:
                c.give(AppendReply(c.b, c.name, term, at, True, 2, 1))
        c.require(at <= 2, "quick-catch-up", f"still tries entry {at} after two refusals with hint_index 2")
    own = [1] * 8 + [3] * 11
    for terms, hint in variants(sim, (([1] * 8, 8), ([1] * 8 + [2] * 2, 8), (own[:18], 18), ([], 0))):
        with case(sim, f"a new leader has 19 entries, of which a follower has the first {hint}") as c:
            c.append(c.a, 3, own)
            c.logs = {peer: entries_of(terms if peer == c.b else own) for peer in c.peers}
            c.elect()
            _require_caught_up(c, c.b, 8)
            appends = [m for _, m in c.history if type(m) is Append and m.dst == c.b]
            tried = [append.prev_index for append in appends]
            if tried[0] >= len(own):
                # A heartbeat without entries may follow the last entry that is known to match, as in etcd.
                least = min(append.prev_index for append in appends if append.entries)
                text = f"went back to prev_index {least} for {c.b}, whose log matches up to {hint}"
                c.require(least >= hint - 1, "quick-catch-up", text)
                between = sorted({prev for prev in takewhile(len(terms).__lt__, tried) if prev < len(own)})
                text = f"tried prev_index {between}, though {c.b} gave the hint {len(terms)}"
                c.require(not between, "quick-catch-up", text)
    with case(sim, "the Appends with two new entries are lost on their way to one follower") as c:
        c.settle()
        for data in (b"x", b"y"):
            c.propose(data)
            c.follow(2 * SLACK, c.peers[1:])
        _require_caught_up(c, c.a, 3)
    with case(sim, "copies of a follower's refusal arrive after it has caught up") as c:
        c.append(c.a, 1, [1] * 3)
        c.settle()
        term = c.member.node.term
        for _ in range(2):
            c.give(AppendReply(c.a, c.name, term, 3, True, 0))
        c.propose(b"x")
        _require_caught_up(c, c.a, 3)


def _require_caught_up(c: Case, peer: str, heartbeats: int) -> None:
    since = c.sim.now
    c.follow(heartbeats * c.member.heartbeat_seconds + SLACK, until=partial(c.has_all, peer))
    same = sum(own == theirs for own, theirs in zip(c.member.log, c.logs[peer], strict=False))
    text = f"has {len(c.member.log)} entries, and after {c.sim.now - since:.1f} s {peer} has only {same} of them"
    c.insist(c.has_all(peer), "entries-sent", f"{text}, though it answers every Append")


def require_commit(c: Case, index: int, holders: Sequence[str]) -> None:
    """Judges that the member applies up to `index`. `Member` itself judges a commit that comes too early."""
    member = c.member
    c.sim.run(member.heartbeat_seconds + SLACK, lambda: len(member.applied) >= index)
    text = f"did not commit entry {index} of its term, which is durable on {', '.join([c.name, *holders])}"
    c.insist(len(member.applied) >= index or not member.leads, "quorum-commits", text)


def _commits(sim: Simulation) -> None:
    with case(sim, "all acknowledge a new leader's entry of an earlier term, and none of its own") as c:
        c.append(c.a, 1, [1])
        c.elect()
        c.acknowledge(c.take_appends(), at_most=1)
        sim.run(c.member.heartbeat_seconds)
    for seating in variants(sim, seatings(sim)):
        with case(sim, "followers acknowledge some of a leader's entries, twice and out of order", seating) as c:
            c.settle()
            term, first = c.member.node.term, len(c.member.log)
            c.propose(b"x", b"y", b"z")
            sim.run(SLACK)
            for last in (first + 1, first + 3):
                for peer in c.fewest():
                    for index in (last, last, first):
                        c.give(AppendReply(peer, c.name, term, index))
                require_commit(c, last, c.fewest())
    with case(sim, "one follower is ahead of the others, and one behind", seatings(sim)[-1]) as c:
        c.settle()
        term, first = c.member.node.term, len(c.member.log)
        c.propose(b"x", b"y", b"z")
        sim.run(SLACK)
        for peer in c.fewest():
            c.give(AppendReply(peer, c.name, term, first + (3 if peer == c.a else 2)))
        require_commit(c, first + 2, c.fewest())
    with case(sim, "all followers refuse a new leader's Appends, whichever entry they follow") as c:
        c.append(c.a, 1, [1])
        term = c.elect()
        c.propose(b"x")
        sim.run(c.member.heartbeat_seconds)
        for append in reversed(c.take_appends()):
            if prev := append.prev_index:
                c.give(AppendReply(append.dst, c.name, term, prev, True, prev - 1, min(1, prev - 1)))


def lead_again(c: Case, acknowledged: Sequence[str]) -> tuple[int, int]:
    """Lets the member lead with four entries, lose them to another leader, and campaign. Returns both of its terms."""
    old = c.elect()
    c.propose(b"x", b"y", b"z")
    c.follow(2 * SLACK, acknowledged or ["none"])
    if c.member.applied:
        raise EndCase
    c.append(c.peers[-1], old + 1, [old + 1])
    c.insist(len(c.member.log) == 1, "cut-only-conflicts", "kept its own entries, which conflict with a new leader's")
    return old, c.campaign()


def win(c: Case, term: int) -> None:
    for peer in c.peers:
        c.give(VoteReply(peer, c.name, term, True))
    if not c.member.leads or not c.sent:
        raise EndCase


def _second_term(sim: Simulation) -> None:
    with case(sim, "a leader loses its entries and leads again; then replies of its first term arrive") as c:
        old, term = lead_again(c, [])
        win(c, term)
        sim.run(SLACK)
        if tried := [append.prev_index for append in c.take_appends() if append.dst == c.a]:
            c.give(AppendReply(c.a, c.name, old, tried[-1], True, 0))
            back = any(append.prev_index < min(tried) for append in c.take_appends())
            c.require(not back, "older-term-refused", f"went back for {c.a} in term {term}, on a refusal of term {old}")
        for peer in c.peers:
            c.give(AppendReply(peer, c.name, old, len(c.member.log)))
        sim.run(c.member.heartbeat_seconds)
    with case(sim, "a leader loses entries that one follower has, and leads again", seatings(sim)[-1]) as c:
        old, term = lead_again(c, [c.a])
        c.logs |= {peer: entries_of([old + 1]) for peer in c.peers[1:]}
        win(c, term)
        c.follow(2 * SLACK, [c.b])
        _require_caught_up(c, c.a, 4)
