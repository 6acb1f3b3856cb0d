"""Exceeds the bounds that a Raft or a replica has chosen. Each count lies beyond the largest number in its code."""

from collections.abc import Callable, Sequence

from capstan.course.labs.shells.constants import ConstantsShell
from capstan.course.labs.shells.replica import ReplicaShell
from capstan.course.labs.simulation import MAX_STEPS, Simulation
from capstan.course.labs.trials.raft.case import SLACK, Case, EndCase, case, entries_of, seatings
from capstan.course.labs.trials.raft.election_cases import await_campaign
from capstan.course.labs.trials.raft.log_cases import Sent, replicate
from capstan.course.labs.trials.raft.member import HEARTBEAT
from capstan.course.labs.trials.raft.read_cases import begin_read, lease_of

EVENTS = range(150, 2048 + 1)
"""This holds the fewest campaigns, heartbeats or writes that are played, and the largest exceeded bound."""
ENTRIES = range(1100, 10_000 + 1)
WAITING_READS = range(70, 512 + 1)
"""These are few, since a right solution may look at all waiting reads in each call."""
WRITE_BYTES = range(70_000, (1 << 18) + 1)
STEPS_EACH = 200
"""A right design may need this many calls and messages for one event or entry."""
PATIENCE = 8
"""A leader must make some progress within this many heartbeats."""
_PARTS = ("raft", "reads", "wal", "replica")


def beyond(sim: Simulation, modules: Sequence[str], span: range, scale: float = 1.0) -> int:
    """Returns a count of at least `span.start` that exceeds each number of these modules and of all helpers, times
    `scale`. Numbers above the span are not taken for bounds, since exceeding them would take too long."""
    files = {file: text for file, text in sim.solution.files.items() if file.endswith(".py")}
    for part in _PARTS:
        if part not in modules:
            files.pop(f"{part}.py", None)
    shell = sim.start("constants", ConstantsShell, boots=False)
    numbers = [shell.largest(files, span[-1])]
    numbers += [shell.largest_global(module, span[-1]) for module in modules if f"{module}.py" in files]
    count = max(span.start, int(1.1 * min(span[-1], scale * max(numbers))) + 2)
    sim.max_steps = max(sim.max_steps, MAX_STEPS + STEPS_EACH * min(count, ENTRIES.stop))
    return count


def _beyond_raft(sim: Simulation, span: range, scale: float = 1.0) -> int:
    return beyond(sim, ("raft", "reads"), span, scale)


def _heartbeats(sim: Simulation) -> int:
    """Returns a number of heartbeats that also outlasts a bound in seconds."""
    return _beyond_raft(sim, EVENTS, 1 / HEARTBEAT)


def election_bounds(sim: Simulation) -> None:
    count, beats = _beyond_raft(sim, EVENTS), _heartbeats(sim)
    with case(sim, f"a member campaigns {count:,} times in vain, and then gets all votes") as c:
        await_campaign(c, sim.now, "its start")
        for number in range(1, count):
            await_campaign(c, sim.now, f"its campaign number {number}")
        c.elect()
    with case(sim, f"one peer answers none of a leader's next {beats:,} heartbeats", seatings(sim)[0]) as c:
        c.settle()
        c.follow(beats * HEARTBEAT, c.peers[1:])
        c.require(c.member.leads, "steady-leader", "lost the lead, though a quorum answered its Appends")
        c.require_heartbeats("regular-heartbeats")
    with case(sim, f"a follower gets {beats:,} heartbeats of a term above 2**32, and then no more") as c:
        term = (1 << 32) + 1
        for number in range(beats):
            c.append(c.a, term)
            sim.run(HEARTBEAT)
            text = f"is in term {c.member.node.term} after heartbeat number {number + 1} of term {term}"
            c.insist(c.member.node.term == term, "election-timer", text)
        c.require(len(c.sent) >= beats, "requests-answered", f"answered {len(c.sent):,} of {beats:,} heartbeats")
        await_campaign(c, c.arrived, "the last heartbeat")


def log_bounds(sim: Simulation) -> None:
    count = _beyond_raft(sim, ENTRIES)
    stale, terms = [1, *[3] * count], [1, *[2] * count, 4]
    with case(sim, f"a follower has {count:,} entries that a new leader replaces, and commits") as c:
        replicate(c, Sent(3, stale, 0, len(stale)))
        replicate(c, Sent(4, terms, len(stale), len(terms)))
        replicate(c, Sent(4, terms, 1, len(terms)))
        _require_follower_applies(c, terms)
    with case(sim, f"a new leader has {count:,} uncommitted entries, of which one follower has none") as c:
        c.append(c.a, 1, [1] * count)
        c.logs |= {peer: entries_of([1] * count) for peer in c.peers[1:]}
        c.elect()
        _require_all_committed(c)
    size = _beyond_raft(sim, WRITE_BYTES)
    with case(sim, f"a leader takes {count:,} writes at once, and then one of {size:,} bytes") as c:
        c.settle()
        for datas in ([b"%d" % number for number in range(count)], [bytes(size)]):
            _propose(c, datas)
            _require_all_committed(c)
    count = _beyond_raft(sim, EVENTS)
    with case(sim, f"a leader takes {count:,} writes, one after the other") as c:
        c.settle()
        for number in range(count):
            _propose(c, [b"%d" % number])
            _require_all_committed(c)


def _propose(c: Case, datas: list[bytes]) -> None:
    first = len(c.member.log)
    c.propose(*datas)
    c.sim.run(SLACK, lambda: len(c.member.log) >= first + len(datas))
    stored = [entry.data for entry in c.member.log[first:]]
    c.insist(stored == datas, "leader-appends", f"stored {len(stored):,} entries for {len(datas):,} writes, or others")


def _require_follower_applies(c: Case, terms: Sequence[int]) -> None:
    """Sends heartbeats for as long as they help, since a member may apply only some entries at a time."""
    applied = -1
    while applied < len(c.member.applied) < len(terms):
        applied = len(c.member.applied)
        c.append(c.a, terms[-1], terms, after=len(terms), commit=len(terms))
    text = f"applies only {len(c.member.applied):,} of {len(terms):,} committed entries"
    c.require(len(c.member.applied) == len(terms), "commit-what-matches", text)


def _follow_while_it_helps(c: Case, progress: Callable[[], int], goal: int) -> None:
    """Plays all peers until `progress` reaches the goal or stalls. The texts set no pace for long work."""
    sim, reached = c.sim, -1
    while reached < progress() < goal:
        reached, end = progress(), sim.now + PATIENCE * HEARTBEAT
        # `Case.follow` answers one Append at a time, which would starve a leader that sends hundreds at once.
        while sim.now < end and progress() < goal:
            sim.run(end - sim.now, lambda: c.sent or progress() >= goal)
            for append in c.take_appends():
                c.post(c.reply_to(append))
    if not c.member.leads:
        raise EndCase


def _require_all_committed(c: Case) -> None:
    member, last = c.member, len(c.member.log)

    def progress() -> int:
        # Acknowledgements count too, since a leader may send a long log that its followers have already.
        return len(member.applied) + c.acknowledged.total()

    _follow_while_it_helps(c, progress, last * (1 + len(c.peers)))
    for peer in c.peers:
        text = f"has {last:,} entries, and sends {peer} only {len(c.logs[peer]):,}, though it answers every Append"
        c.insist(len(c.logs[peer]) == last, "entries-sent", text)
    text = f"commits only {len(member.applied):,} entries, though all peers have its {last:,}"
    c.insist(len(member.applied) == last, "quorum-commits", text)


def read_bounds(sim: Simulation) -> None:
    beats = _heartbeats(sim)
    with case(sim, f"a leader is cut off for {beats:,} heartbeats") as c:
        c.settle()
        since = sim.now
        sim.run(c.member.election_seconds)
        for _ in range(beats):
            sim.run(HEARTBEAT)
            text = f"has a lease {sim.now - since:.1f} s after the last answer to its Appends"
            c.insist(lease_of(c) is None, "lease-bounded", text)
    with case(sim, f"all answer {beats:,} heartbeats, and then a read arrives") as c:
        c.settle()
        c.follow(beats * HEARTBEAT)
        c.require(lease_of(c) is not None, "lease-bounded", "has no lease, though all answer its Appends")
        _require_reads_served(c, 1)
    count = _beyond_raft(sim, WAITING_READS)
    with case(sim, f"{count:,} reads arrive before any Append is answered") as c:
        c.settle()
        _require_reads_served(c, count)


def _require_reads_served(c: Case, count: int) -> None:
    for context in range(count):
        begin_read(c, context)
    early = sum(index is not None for index in c.member.reads.values())
    c.insist(not early, "read-confirmed", f"served {early:,} of {count:,} reads that no quorum has confirmed")
    c.sent.clear()  # An answer to the next heartbeat confirms all these rounds.
    _follow_while_it_helps(c, lambda: len(c.read_states), count)
    served = sum(index is not None for index in c.member.reads.values())
    text = f"served {served:,} of {count:,} confirmed reads, with {len(c.read_states):,} answers"
    c.require(served == count == len(c.read_states), "reads-settled", text)


def replica_bounds(sim: Simulation) -> None:
    count = beyond(sim, ("replica",), EVENTS)
    sim.scene(f"one replica writes {count:,} keys and x as often, and another one merges now and then")
    writer, reader = sim.start("replica-0", ReplicaShell), sim.start("replica-1", ReplicaShell)
    writer.boot("replica-0")
    reader.boot("replica-1")
    written: dict[str, str] = {}
    for number in range(1, count + 1):
        for key in ("x", f"key-{number}"):
            written[key] = str(number)
            writer.write(key, written[key], 1000.0)
        if number.bit_count() == 1 or number == count:
            reader.merge(writer.state())
            for key, found in zip(written, reader.read(list(written)), strict=True):
                text = f"replica-1 answers {found!r} for {key}, though it has seen the write of {written[key]!r}"
                sim.insist(found == written[key], "later-write-wins", text, "an acknowledged write is undone")
