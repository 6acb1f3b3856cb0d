"""These cases of the search try a rule of lab 14 in each role of a member, and with each kind of message."""

from collections.abc import Callable
from functools import partial
from itertools import product

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import SLACK
from capstan.course.labs.trials.raft.changing_member import HOSTS, names
from capstan.course.labs.trials.raft.member import ELECTION, member_names
from capstan.course.labs.trials.raft.member_cases import ASK_SECONDS, MemberCase, log_of
from capstan.course.labs.trials.raft.snapshot_member import WRITE_STEPS
from cluster.labs.raft import Append, Entry, Vote

_LATE_TERM = 9
"""No member reaches this term by its own campaigns."""
_OUTSIDER = HOSTS[-1]


def _seating(sim: Simulation, founder: bool) -> list[str]:
    founders = sim.rng.sample(member_names(sim), len(member_names(sim)))
    return founders if founder else [_OUTSIDER, *founders]


# ── each message of a leader begins the time without disruption anew ─────────────────────────────────────────

_SIGNS_OF_LIFE: dict[str, Callable[[MemberCase, int, list[Entry]], object]] = {
    "a heartbeat": lambda c, term, log: c.offer(c.a, term, log[:3], 3, 3),
    "new entries": lambda c, term, log: c.offer(c.a, term, log, 3, 3),
    "an Append beyond the end of its log": lambda c, term, log: c.offer(c.a, term, log, len(log), 3),
    "an Append that its log contradicts": lambda c, term, log: c.offer(c.a, term, log, 4, 3),
    "an Append that its snapshot covers": lambda c, term, log: c.offer(c.a, term, log[:1]),
    "a snapshot": lambda c, term, log: c.install(c.a, term, log),
    "a snapshot that is older than its own": lambda c, term, log: c.install(c.a, term, log[:1]),
}
_ROLES = ("follows the present leader", "follows an earlier leader", "campaigns", "leads an earlier term")


def _take_role(c: MemberCase, role: str, log: list[Entry]) -> int:
    """Gives the member this log and this role, and returns the term in which `a` leads next."""
    c.offer(c.b, 1, log, commit=3)
    c.compact(2)
    if role == "campaigns":
        return c.campaign()
    if role == "leads an earlier term":
        return c.elect() + 1
    if role == "follows the present leader":
        c.offer(c.a, 2, log[:3], 3, 3)
    c.sim.run(0.9 * ELECTION)
    return 2


def _undisturbed(sim: Simulation, role: str, sign: str, turn: int) -> None:
    aware = (turn + sim.seed) % 2 == 0
    with MemberCase.play(
        sim, f"a member {role}, and its log {'has' if aware else 'lacks'} the removal of a voter"
    ) as c:
        voters = [c.name, c.a, c.b]
        own = log_of(1, voters if aware else 1, 3)
        term = _take_role(c, role, own)
        sim.scene(f"{c.a} leads term {term}, and sends it {sign}")
        _SIGNS_OF_LIFE[sign](c, term, log_of(1, 1 if aware else voters, 2, term=term, after=own[:3]))
        since = c.arrived
        sim.run(since + 0.95 * ELECTION - sim.now)
        sim.scene(f"the removed {c.c} campaigns 0.95 s later")
        c.give(Vote(c.c, c.name, _LATE_TERM, *((1, 1) if aware else (4, term))))
        text = f"took the term of the removed {c.c} 0.95 s after its leader sent it {sign}"
        c.insist(c.member.node.term < _LATE_TERM, "no-disruption", text)
        sim.scene(f"an Append of term 1 arrives, and {c.b} campaigns when {c.a} has been silent for 1.06 s")
        c.offer(c.b, 1, own, len(own), 3)
        sim.run(since + 1.06 * ELECTION - sim.now)
        text = f"refused its vote to {c.b}, though its leader is silent for 1.06 s"
        c.require(c.ask_vote(c.b, _LATE_TERM + 1, 9, _LATE_TERM), "unknown-senders", text)


UNDISTURBED = [
    partial(_undisturbed, role=role, sign=sign, turn=turn)
    for turn, (role, sign) in enumerate(product(_ROLES, _SIGNS_OF_LIFE))
]

# ── a sender that the log does not name ──────────────────────────────────────────────────────────────────────


def _stranger(sim: Simulation, role: str, kind: str) -> None:
    with MemberCase.play(sim, f"a member {role}", _seating(sim, role != "is new")) as c:
        voters = c.peers if role == "was removed" else c.founders
        log = log_of(1, voters) if role == "was removed" else log_of(2)
        if role != "is new":
            c.offer(c.a, 1, log, commit=len(log))
        if role == "campaigns":
            c.campaign()
        if role == "leads":
            c.elect()
        sim.scene(f"{c.x} has become a voter without its knowledge, and sends it {kind}")
        log = log_of(1, [*voters, c.x], term=_LATE_TERM - 1, after=log)
        if kind == "a Vote":
            sim.run(1.06 * ELECTION)
            handled = c.ask_vote(c.x, _LATE_TERM, len(log), log[-1].term)
        elif kind == "an Append":
            reply = c.offer(c.x, _LATE_TERM, log)
            handled = reply is not None and not reply.rejected
        else:
            answer = c.install(c.x, _LATE_TERM, log)
            handled = answer is not None and answer.done
        c.require(handled, "unknown-senders", f"did not accept {kind} from {c.x}, which its log does not name")


STRANGERS = [
    partial(_stranger, role=role, kind=kind)
    for role, kind in product(
        ("is new", "was removed", "follows", "campaigns", "leads"), ("an Append", "a snapshot", "a Vote")
    )
    if (role, kind) != ("leads", "a Vote")
]

# ── a change that has left the log stays away ────────────────────────────────────────────────────────────────


def _replace_log(c: MemberCase, log: list[Entry], means: str, steps: int) -> None:
    """Gives the member this log. Unless `steps` is 0, it loses power after so many parts of its write."""
    if means == "an Append":
        c.require_taken(2, log, 2, len(log), "change-undone")
        return
    if steps:
        c.sim.scene(f"it loses power when it has written {WRITE_STEPS[steps]}, and restarts")
        c.member.sync_seconds = 0.2
        c.install(c.a, 2, log)
        c.member.crash(steps)
        c.member.sync_seconds = 0
        c.restart()
    # A solution may store the term first, and then has lost the snapshot.
    if c.member.written != log:
        c.require_installed(2, log)


def _lost_change(sim: Simulation, effect: str, index: int, means: str, steps: int) -> None:
    text = f"a follower has an uncommitted change that {effect} as entry {index}"
    with MemberCase.play(sim, text, _seating(sim, effect != "adds it")) as c:
        lost = {"adds it": [*c.founders, c.name], "removes it": c.peers, "removes another": [c.name, c.a, c.b]}[effect]
        c.offer(c.b, 1, log_of(index - 1, lost, 7 - index), commit=2)
        log = log_of(2, term=2, after=log_of(2))
        sim.scene(f"{means} that ends at entry {len(log)} replaces that log")
        _replace_log(c, log, means, steps)
        sim.scene("its leader falls silent")
        if effect == "adds it":
            sim.run(2.1 * ELECTION)
            return
        c.require_electorate(c.founders, "change-undone")
        sim.scene(f"it leads, writes beyond entry {index}, and compacts")
        c.logs |= {peer: list(log) for peer in c.peers}
        c.propose(b"first", b"second")
        c.serve(SLACK, silent=[c.b, c.c])
        c.require_write([c.b, c.c], "change-undone")
        c.compact(len(c.member.applied))


_MEANS = (("an Append", 0), ("a snapshot", 0), ("a snapshot", 2), ("a snapshot", 3))
LOST_CHANGES = [
    partial(_lost_change, effect=effect, index=index, means=means, steps=steps)
    for effect, index, (means, steps) in product(("adds it", "removes it", "removes another"), (3, 6), _MEANS)
]

# ── requests that name several new members ───────────────────────────────────────────────────────────────────


def _straggler(sim: Simulation, seat: int, silent: bool) -> None:
    """The leader has as many voters as a request may name, so it may pass that limit on its way."""
    most = sim.parameters.get("most_voters", 5)
    with MemberCase.play(sim, f"a leader has {most} voters", member_names(sim)) as c:
        c.take_over(log_of(*(HOSTS[:size] for size in range(len(c.founders) + 1, most + 1)), 2))
        c.serve(SLACK)
        new = HOSTS[-2:]
        voters, slow = [*HOSTS[: most - len(new)], *new], new[seat]
        sim.scene(f"{names(new)} shall replace two, and {slow} {'is down' if silent else 'stores only one entry'}")
        c.limits[slow] = 1
        c.ask_for(voters, 4 * ASK_SECONDS, silent=[slow] if silent else [])
        sim.scene(f"{slow} answers and stores all")
        c.limits = {}
        c.change_to(voters)


STRAGGLERS = [partial(_straggler, seat=0, silent=True), partial(_straggler, seat=1, silent=False)]

# ── a single voter leads before its term is durable ──────────────────────────────────────────────────────────

_SLOW_SYNC = 2.1 * ELECTION
"""A write that takes so long outlasts the election timer."""


def _single_voter(sim: Simulation, state: str) -> None:
    with MemberCase.play(sim, f"a follower becomes the only voter, and {state}") as c:
        member = c.member
        log = log_of([c.name, c.a, c.b], [c.name, c.a], [c.name])
        c.offer(c.a, 1, log[:2], commit=2)
        member.sync_seconds = _SLOW_SYNC if state == "still writes that entry" else 0
        c.offer(c.a, 2, log, 2, len(log))
        if state == "compacts and restarts":
            c.compact(len(log))
            c.restart()
        member.sync_seconds = _SLOW_SYNC
        sim.run(_SLOW_SYNC, lambda: member.node.term > 2)
        # A solution may wait with its lead until its term is durable.
        if not member.leads:
            return
        sim.scene(f"it leads while its disk is slow, is asked to add {c.x}, and gets writes")
        for _ in range(6):
            c.ask_for([c.name, c.x], ASK_SECONDS)
            c.propose(b"before the crash")
        sent = [entry for _, message in c.history if type(message) is Append for entry in message.entries]
        sim.scene("it loses power, restarts, leads again and gets other writes")
        member.crash(0)
        member.sync_seconds = 0
        member.boot()
        c.require_electorate([c.name], "latest-quorum")
        c.propose(b"after the crash", b"after the crash")
        sim.run(SLACK)
        written = {(entry.index, entry.term): entry for entry in member.written}
        for entry in sent:
            text = f"sent entry {entry.index} of term {entry.term} before it lost power, and has now written another"
            same = written.get((entry.index, entry.term), entry) == entry
            c.insist(same, "same-order", f"{text} with that index and term; see rule 15")


SINGLE_VOTERS = [
    partial(_single_voter, state=state)
    for state in ("has stored that entry", "still writes that entry", "compacts and restarts")
]
