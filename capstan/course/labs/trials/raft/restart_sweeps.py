"""In these cases of the search a follower has just restarted, and each small disk meets each kind of event.

The leader `a` has six entries, two each of the terms 1, 2 and 4. The follower has a part of them, and maybe others
from `b`. It loses power while it stores a snapshot, and then one event is the first that it sees.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import product

from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import accepts, entries_of
from capstan.course.labs.trials.raft.member_cases import MemberCase, log_of
from capstan.course.labs.trials.raft.snapshot_cases import SnapshotCase
from capstan.course.labs.trials.raft.snapshot_member import WRITE_STEPS
from cluster.labs.raft import CONFIGURATION, Configuration, Entry, encode

Scene = Callable[[Simulation], None]

_TERMS = (1, 1, 2, 2, 4, 4)
_TERM, _LAST_TERM = 4, 20
"""These are the leader's term, and one beyond all campaigns of a case."""
_PLACINGS = ((2, 4, 6), (4,), (2,))
"""These entries of the leader are configurations. None is the first of its term, which no leader may append."""
_HARD, _SNAPSHOT, _DISCARD = 1, 2, 3
"""These are indexes of WRITE_STEPS."""


@dataclass(frozen=True, slots=True)
class _Log:
    """A follower's log has the leader's first `common` entries, and then entries of the terms `stale`.

    It has got the first `installed` entries as a snapshot, so no design has those on its disk.
    """

    common: int
    stale: tuple[int, ...] = ()
    compacted: int = 0
    installed: int = 0


@dataclass(frozen=True, slots=True)
class _Cut:
    """The power fails after `steps` parts of the write of a snapshot at `index`, the follower's or the leader's."""

    index: int
    steps: int
    own: bool = False


_LOGS = (_Log(0), _Log(3, compacted=1), _Log(6), _Log(2, (1, 1, 1)), _Log(3, (3, 3)), _Log(4, (2, 2, 2), compacted=1))
_LATE_LOGS = (_Log(6, installed=3), _Log(4, (2, 2, 2), installed=4))
"""The stored entries of these logs begin after a snapshot, with the leader's term or with another."""


def _cuts(log: _Log) -> Iterator[_Cut]:
    yield _Cut(5, _HARD)
    for index in (2, 4, 5, 6):
        # Without entries, there is nothing to discard.
        if log.common:
            yield _Cut(index, _SNAPSHOT)
    for index in (3, 5):
        yield _Cut(index, _DISCARD)
    if log.common:
        yield _Cut(log.common, _SNAPSHOT, own=True)


# ── the disk at the restart ──────────────────────────────────────────────────────────────────────────────────


def _with_voters(entry: Entry, voters: Sequence[str]) -> Entry:
    return replace(entry, data=encode(Configuration(tuple(voters))), kind=CONFIGURATION)


def _leader_log(c: SnapshotCase, placing: Collection[int]) -> list[Entry]:
    log = entries_of(_TERMS)
    if isinstance(c, MemberCase):
        # An election under any other of these configurations misses a voter, or is won too early.
        four = [c.name, c.a, c.b, c.x]
        for index, voters in zip(placing, ([*four, c.c], four, [*four, c.spare[1]]), strict=False):
            log[index - 1] = _with_voters(log[index - 1], voters)
    return log


def _own_log(c: SnapshotCase, shape: _Log, log: list[Entry]) -> list[Entry]:
    common = log[: shape.common]
    stale = entries_of([*_TERMS[: shape.common], *shape.stale])[shape.common :]
    # A leader that has committed no entry of its term appends no configuration.
    if isinstance(c, MemberCase) and stale and stale[0].term == common[-1].term:
        voters = c.member.configuration_of(common).voters
        stale[1] = _with_voters(stale[1], [name for name in voters if name != c.a])
    return common + stale


def _spell(log: Sequence[Entry]) -> str:
    terms = " ".join(f"{entry.term}{'c' if entry.kind == CONFIGURATION else ''}" for entry in log)
    return f"[{terms}]"


def _prepare(c: SnapshotCase, shape: _Log, cut: _Cut, log: list[Entry]) -> None:
    own, member = _own_log(c, shape, log), c.member
    legend = " (c marks a configuration)" if isinstance(c, MemberCase) else ""
    compacted = f", compacted at entry {shape.compacted}" if shape.compacted else ""
    if shape.installed:
        compacted = f", from a snapshot up to entry {shape.installed}"
    c.sim.scene(f"before that, {c.name} has the terms {_spell(own)}{compacted}, and {c.a} has {_spell(log)}{legend}")
    if own:
        sender = c.a if own[-1].term == _TERM else c.b
        if shape.installed:
            c.install(sender, own[-1].term, own[: shape.installed])
        commit = cut.index if cut.own else max(shape.compacted, shape.installed)
        c.offer(sender, own[-1].term, own, shape.installed, commit)
    if shape.compacted:
        c.compact(shape.compacted)
    member.sync_seconds = 0.2
    if cut.own:
        c.compact(cut.index)
    else:
        c.install(c.a, _TERM, log[: cut.index])
    member.crash(cut.steps)
    member.sync_seconds = 0
    c.restart()


# ── the first event after it ─────────────────────────────────────────────────────────────────────────────────


def _common(c: SnapshotCase, log: list[Entry]) -> int:
    return sum(own == entry for own, entry in zip(c.member.written, log, strict=False))


def _campaign(c: SnapshotCase) -> None:
    c.sim.scene("it campaigns")
    if c.member.written:
        c.require_end(c.member.written)
    if isinstance(c, MemberCase):
        c.require_electorate(c.member.configuration.voters, "members-in-snapshot")


def _timer(c: SnapshotCase, log: list[Entry]) -> None:
    _campaign(c)
    if not c.member.leads:
        c.elect()
    c.sim.scene(f"it leads, and {c.b} has an empty log")
    c.logs = {peer: list(c.member.written) for peer in c.logs} | {c.b: []}
    c.require_caught_up()


def _votes(c: SnapshotCase, log: list[Entry]) -> None:
    c.sim.scene(f"{c.b} asks for its vote with a log that is one entry shorter, and then with the same log")
    c.outlast_promise()
    last, term = c.log_end()
    if last:
        granted = c.ask_vote(c.b, _TERM + 1, last - 1, c.member.log[-2].term)
        c.require(not granted, "log-after-snapshot", f"gave {c.b} its vote, though its own log is longer", unsafe=True)
    granted = c.ask_vote(c.b, _TERM + 2, last, term)
    c.require(granted, "log-after-snapshot", f"refused {c.b} its vote, though their logs end alike")


def _appends(c: SnapshotCase, log: list[Entry]) -> None:
    c.sim.scene(f"{c.a} sends a heartbeat after entry {len(log)}, and then the entries that {c.name} lacks")
    common = _common(c, log)
    reply = c.offer(c.a, _TERM, log, len(log))
    verb = "refuse" if common < len(log) else "accept"
    text = f"did not {verb} an Append after entry {len(log)}; it has {common} of its leader's entries"
    c.insist(reply and reply.rejected == (common < len(log)), "log-after-snapshot", text, unsafe=accepts(reply))
    c.require_taken(_TERM, log, common, common, "log-after-snapshot")
    _follow_next_leader(c, log)


def _late_append(c: SnapshotCase, log: list[Entry]) -> None:
    c.sim.scene("a late Append brings the entries 1 to 4 with commit 3, and it compacts what it has applied")
    reply = c.offer(c.a, _TERM, log[:4], commit=3)
    c.insist(reply and not reply.rejected, "never-back", "did not accept a late Append after entry 0")
    if c.member.applied:
        c.compact(len(c.member.applied))
    _follow_next_leader(c, log)


def _snapshot(c: SnapshotCase, log: list[Entry], index: int) -> None:
    c.sim.scene(f"{c.a} sends its snapshot at entry {index}")
    c.require_installed(_TERM, log[:index])
    _follow_next_leader(c, log)


def _follow_next_leader(c: SnapshotCase, log: list[Entry]) -> None:
    """Requires that the member's memory and its disk both have the log that its Readys have described."""
    _campaign(c)
    c.sim.scene(f"it restarts again, and {c.a} leads term {_LAST_TERM}")
    c.restart()
    longer = log_of(1, term=_LAST_TERM, after=log)
    c.require_taken(_LAST_TERM, longer, _common(c, log), len(longer), "log-after-snapshot")


_Event = Callable[[SnapshotCase, list[Entry]], None]
_EVENTS: Sequence[_Event] = (_timer, _votes, _appends, _late_append, *(partial(_snapshot, index=n) for n in (2, 4, 6)))


def _play(sim: Simulation, kind: type[SnapshotCase], shape: _Log, cut: _Cut, event: _Event, turn: int) -> None:
    verb = "compacts" if cut.own else "gets a snapshot"
    text = f"a follower {verb} at entry {cut.index}, loses power when it has written {WRITE_STEPS[cut.steps]}"
    with kind.play(sim, f"{text}, and restarts") as c:
        log = _leader_log(c, _PLACINGS[(turn + sim.seed) % len(_PLACINGS)])
        _prepare(c, shape, cut, log)
        event(c, log)


def restarts(kind: type[SnapshotCase]) -> Iterator[Scene]:
    """Yields the cases of each event. The placings of the configurations take turns, also from round to round."""
    whole = [(shape, cut) for shape in _LOGS for cut in _cuts(shape)]
    # The first stored entry lies just after the new snapshot's index, at it, or just before it.
    late = [(shape, _Cut(shape.installed + ahead, _SNAPSHOT)) for shape in _LATE_LOGS for ahead in range(3)]
    for disks, (first, event) in product((whole, late), enumerate(_EVENTS)):
        for turn, (shape, cut) in enumerate(disks, first):
            yield partial(_play, kind=kind, shape=shape, cut=cut, event=event, turn=turn)
