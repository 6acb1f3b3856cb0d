"""In these cases of the search, a catch-up by snapshot is interrupted, for a long time or by an election."""

from collections.abc import Callable, Collection
from functools import partial
from itertools import product

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import entries_of
from capstan.course.labs.trials.raft.member import HEARTBEAT
from capstan.course.labs.trials.raft.snapshot_cases import CATCH_UP_SECONDS, RESENT_SECONDS, SnapshotCase
from cluster.labs.raft import Entry, InstallSnapshot
from store.raft.messages import Message

OUTAGE_SECONDS, LONG_OUTAGE_SECONDS = 30, 120
"""A pause that doubles outgrows the time to catch up in the first, and one that grows by 0.5 s in the second."""
SLICE_SECONDS = 10
"""An outage is played in slices, each with the whole limit of steps."""
_LOG = entries_of([1] * 12 + [3] * 12)

_LOSSES: dict[str, Callable[[SnapshotCase, Message], bool]] = {
    "the snapshots to it": lambda c, message: type(message) is InstallSnapshot and message.dst == c.b,
    "all messages to it": lambda c, message: message.dst == c.b,
    "all messages to it from the first snapshot on": lambda c, message: message.dst == c.b and bool(c.snapshots()),
    "its replies from the first snapshot on": lambda c, message: message.src == c.b and bool(c.snapshots()),
}


def _outage(sim: Simulation, loss: str, busy: bool, seconds: int) -> None:
    with SnapshotCase.play(
        sim, f"a follower is behind its leader's snapshot, and {loss} are lost for {seconds} s"
    ) as c:
        c.lead(_LOG, 20, [])
        since, c.loses = sim.now, partial(_LOSSES[loss], c)
        if busy:
            sim.scene("the leader writes and compacts meanwhile")
        for _ in range(seconds // SLICE_SECONDS):
            sim.reset_steps()
            if busy:
                c.compact(len(c.member.applied))
                c.propose(b"meanwhile")
            c.serve(SLICE_SECONDS)
        # The loss ends right after an attempt, so that the leader's whole pause counts.
        attempts = len(c.lost)
        c.serve(OUTAGE_SECONDS, lambda: len(c.lost) > attempts)
        c.require_appends(since)
        sim.scene("the loss ends")
        c.loses = None
        if busy and c.lost:
            sim.scene("the first of those messages was only delayed, and arrives now")
            c.deliver(c.lost[0])
        c.require_caught_up()


OUTAGES = [
    *(partial(_outage, loss=loss, busy=busy, seconds=OUTAGE_SECONDS) for busy, loss in product((False, True), _LOSSES)),
    partial(_outage, loss="the snapshots to it", busy=False, seconds=LONG_OUTAGE_SECONDS),
]


def _write_and_compact(c: SnapshotCase) -> None:
    c.compact(len(c.member.applied))
    c.propose(b"meanwhile")


def _repeat_refusals(c: SnapshotCase) -> None:
    """Gives a copy of the first and of the last refusal."""
    refusals = [reply for reply in c.replies if reply.src == c.b]
    for reply in (*refusals[:1], *refusals[-1:]):
        c.give(reply)


_MEANWHILE: dict[str, Callable[[SnapshotCase], object]] = {
    "the leader writes and compacts": _write_and_compact,
    "the leader writes": lambda c: c.propose(b"meanwhile"),
    "copies of the follower's refusals arrive": _repeat_refusals,
}


def _resending(sim: Simulation, meanwhile: str) -> None:
    """Shows an event that ends the leader's pause between two snapshots."""
    with SnapshotCase.play(sim, "a follower refuses every Append, and the snapshots to it are lost") as c:
        c.lead(_LOG, 20, [])
        c.loses, end = partial(_LOSSES["the snapshots to it"], c), sim.now + RESENT_SECONDS
        sim.scene(f"every {HEARTBEAT:g} s, {meanwhile}")
        while sim.now + HEARTBEAT < end:
            _MEANWHILE[meanwhile](c)
            c.serve(HEARTBEAT)
        c.require_few_snapshots()
        c.loses = None
        c.require_caught_up()


RESENDINGS = [partial(_resending, meanwhile=meanwhile) for meanwhile in _MEANWHILE]


def lose_from(c: SnapshotCase, k: int, peers: Collection[str]) -> None:
    """Makes `serve` lose the k-th message to or from one of these peers, and every message after it."""
    left = k

    def loses(message: Message) -> bool:
        nonlocal left
        if message.src in peers or message.dst in peers:
            left -= 1
        return left <= 0

    c.loses = loses


def lead_again(c: SnapshotCase, behind: str, by_snapshot: bool) -> None:
    """Lets `a` lead a term that `behind` misses, and elects the member again. Entries that no peer has are replaced."""
    first, term = c.lost[0], c.member.node.term + 1
    c.sim.scene(f"the {type(first).__name__} from {first.src} to {first.dst} is lost, and so is all that follows")
    kept = max(map(len, c.logs.values()))
    log = [*c.member.written[:kept], Entry(term, kept + 1, b""), Entry(term, kept + 2, b"between")]
    c.sim.scene(f"{c.a} leads term {term}, and sends {c.name} {'a snapshot' if by_snapshot else 'its entries'}")
    if by_snapshot:
        c.require_installed(term, log)
    else:
        c.require_taken(term, log, kept, len(log), "log-after-snapshot")
    c.logs |= {peer: list(log) for peer in c.peers if peer != behind}
    c.sim.scene(f"{c.name} is elected again without a restart")
    c.loses = None
    c.elect()
    if first.dst == c.name:
        c.sim.scene(f"that {type(first).__name__} arrives after all")
        c.deliver(first)


def second_lead(sim: Simulation, k: int, by_snapshot: bool) -> bool:
    """Interrupts a catch-up at its k-th message. Returns whether it has so many."""
    with SnapshotCase.play(sim, "a follower is behind its leader's snapshot") as c:
        c.lead(_LOG, 20, [])
        lose_from(c, k, [c.b])
        c.serve(CATCH_UP_SECONDS, lambda: c.lost or c.has_all(c.b))
        if c.lost:
            lead_again(c, c.b, by_snapshot)
            c.require_caught_up()
    return bool(c.lost)
