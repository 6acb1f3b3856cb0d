"""A write-ahead log loses power in the middle of an append, again and again."""

import errno
from collections.abc import Callable, Sequence
from itertools import product

from capstan.course.labs.shells.wal import WalShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.case import only_once, thorough, variants
from capstan.course.labs.trials.wal_bounds import wal_bounds

RULES = {
    "records-kept": ("A record whose append has returned is found after every restart", "the lab's text"),
    "no-torn-records": ("Recovery returns only whole records that were written", "the lab's text"),
    "failed-sync-is-final": ("An append whose sync has failed raises the error", "Rebello et al., USENIX ATC 2020"),
    "one-sync-a-batch": ("An append syncs once, however many records it has", "Raft thesis 10.2.2"),
}
HOST = "store-0"
_ERRORS = ("EIO", "EINTR", "EAGAIN", "EDQUOT", "EROFS", "ETIMEDOUT", "EINVAL", "ENOTSUP", "EACCES", "EBUSY")
"""A sync fails with these besides ENOSPC. Several look as if they could be retried or ignored."""
_EDGES = (b"\0", bytes(9), b"\xff", b"\n", b"\r", b" ")
"""A format may take these for padding or for separators when a record begins or ends with them."""
_SMALL_BATCHES: Sequence[list[bytes]] = ([], [b""], [b"", b"", b"a"], [b"b", b""])
"""A format may take a count or a length of 0 for the end of the log."""


def _append(sim: Simulation, log: WalShell, records: list[bytes]) -> bytes:
    """Appends the records, and returns what is durable after that."""
    sim.run(1)
    file = log.append(records, 0)
    syncs, durable = (file.syncs, file.durable) if file else (0, b"")
    sim.require(syncs <= 1, "one-sync-a-batch", f"{HOST} synced {syncs} times for {len(records)} records")
    return durable


def _draw_records(sim: Simulation) -> list[bytes]:
    return [sim.rng.randbytes(sim.rng.choice((0, 3, 12, 30))) for _ in range(sim.rng.randint(2, 4))]


def _recover(
    sim: Simulation, data: bytes, kept: Sequence[bytes], unsure: Sequence[bytes] = ()
) -> tuple[WalShell, list[bytes]]:
    """Starts a log on these bytes. It must find the records in `kept`, and may find the first of those in `unsure`."""
    log = sim.start(HOST, WalShell)
    found = log.recover(data)
    same = sum(a == b for a, b in zip(found, kept, strict=False))
    text = f"{HOST} recovered {same} of {len(kept)} acknowledged records"
    sim.insist(same == len(kept), "records-kept", text, "an acknowledged write is gone")
    torn = [record for n, record in enumerate(found[len(kept) :]) if [record] != list(unsure[n : n + 1])]
    shown = f"a record of {len(torn[0]):,} bytes" if torn and len(torn[0]) > 40 else torn[:1]
    text = f"{HOST} recovered {shown}, which was never written there"
    sim.insist(not torn, "no-torn-records", text, "a value that no client wrote")
    return log, found


def _fail_sync(sim: Simulation, log: WalShell, records: list[bytes], error: str = "ENOSPC") -> None:
    sim.scene(f"one sync fails with {error}", "disk")
    file = log.append(records, getattr(errno, error))
    text = f"{HOST} returned from append, though a sync had failed"
    sim.require(file is None, "failed-sync-is-final", text, "an acknowledged write is gone")


def wal(sim: Simulation) -> None:
    rng, extra = sim.rng, 0
    log, kept = _recover(sim, b"", [])
    for damage in rng.sample(["missing", "zeros", "garbage", "wrong in one byte"] * 2, 8):
        before = _append(sim, log, records := _draw_records(sim))
        kept += records
        after = _append(sim, log, unsure := _draw_records(sim))
        at = rng.randint(len(before), max(len(before), len(after) - 1))
        rest = after[at:]
        ends = {"missing": b"", "zeros": bytes(len(rest)), "garbage": rng.randbytes(len(rest))}
        sim.scene(f"the power goes during the last append, whose end from byte {at} on is {damage}", "poweroff", 0)
        data = after[:at] + ends.get(damage, bytes(b ^ 1 for b in rest[:1]) + rest[1:])
        log, found = _recover(sim, data, kept, unsure)
        extra, kept = extra + len(found) - len(kept), found
    sim.figures["unacknowledged-kept"] = extra
    _fail_sync(sim, log, [b"last"])
    _fail_sync(sim, _recover(sim, b"", [])[0], [b"", b"first", b"second"])
    _shapes(sim)
    _holes(sim)
    _flips(sim)
    _errors(sim)
    _edges(sim)
    _lost_record(sim)
    _losses_in_a_row(sim)
    _empty_batches(sim)


def _shapes(sim: Simulation) -> None:
    """Appends batches and records of every size, with a clean restart after each."""
    batches = {
        "no record": [],
        "one empty record": [b""],
        "equal records": [b"same", b"same", b"", b""],
        "records of zeros, of line ends and of every byte": [bytes(24), b"\n", b" a\r\n", bytes(range(256))],
    }
    if thorough(sim):
        batches["300 records"] = [b"%d" % number for number in range(300)]
        batches["records of 65,535 to 100,000 bytes"] = [sim.rng.randbytes(n) for n in (65_535, 65_536, 100_000)]
    for what in variants(sim, list(batches)):
        sim.scene(f"a new log takes a batch of {what}, and restarts without a fault")
        log, kept = _recover(sim, b"", [])
        for records in (batches[what], [b"next"]):
            log, kept = _recover(sim, _append(sim, log, records), kept + records)


def _holes(sim: Simulation) -> None:
    """Damages an append in other places than its end, and restarts twice."""
    rng = sim.rng
    damages: dict[str, Callable[[bytes], bytes]] = {
        "zeros": lambda part: bytes(len(part)),
        "garbage": lambda part: rng.randbytes(len(part)),
        "bytes of 255": lambda part: b"\xff" * len(part),
        "in the wrong order": lambda part: part[::-1],
    }
    for damage, first in variants(sim, [(damage, first) for damage in damages for first in ([], [b"first"])]):
        log, _ = _recover(sim, b"", [])
        before = _append(sim, log, first) if first else log.durable()
        # A record that holds a piece of a log must not be taken for records when the bytes before it are damaged.
        unsure = [rng.randbytes(12), before + rng.randbytes(4), rng.randbytes(12)]
        after = _append(sim, log, unsure)
        at = rng.choice((len(before), rng.randint(len(before), max(len(before), len(after) - 1))))
        end = min(len(after), at + rng.choice((2, 4, 9)))
        sim.scene(f"the power goes during an append, whose bytes {at} to {end - 1} are {damage}", "poweroff", 0)
        log, kept = _recover(sim, after[:at] + damages[damage](after[at:end]) + after[end:], first, unsure)
        sim.scene("the log takes one more record, and restarts without a fault")
        _recover(sim, _append(sim, log, unsure[:1]), kept + unsure[:1])
        if (least := log.truncated()) is not None:
            sim.scene(f"the power goes just after the log has truncated its file to {len(least)} bytes", "poweroff", 0)
            _recover(sim, least, first, [*kept[len(first) :], *unsure[:1]])


def _flips(sim: Simulation) -> None:
    """Damages a long record in many ways, one at a time, which a short or partial checksum does not survive."""
    rng, unsure = sim.rng, [sim.rng.randbytes(2000)]
    log, _ = _recover(sim, b"", [])
    start, after = len(log.durable()), _append(sim, log, unsure)
    for _ in range(150 if thorough(sim) else 1):
        at = rng.randint(start, max(start, len(after) - 3))
        sim.scene(f"the power goes during an append, whose bytes {at} to {at + 2} are garbage")
        _recover(sim, after[:at] + rng.randbytes(3) + after[at + 3 :], [], unsure)


def _errors(sim: Simulation) -> None:
    """Lets a sync fail with each kind of error. The member stops, and must then find its earlier records."""
    log, kept = _recover(sim, b"", [])
    for error in variants(sim, _ERRORS):
        _append(sim, log, records := _draw_records(sim))
        _fail_sync(sim, log, unsure := _draw_records(sim), error)
        log, kept = _recover(sim, log.durable(), kept + records, unsure)


def _edges(sim: Simulation) -> None:
    """Restarts a log whose first and last record begins and ends with bytes that could be stripped."""
    for edge in variants(sim, _EDGES):
        sim.scene(f"a new log takes a record that begins and ends with {edge[:1]!r}, and restarts without a fault")
        records = [edge + sim.rng.randbytes(sim.rng.choice((0, 5))) + edge]
        _recover(sim, _append(sim, _recover(sim, b"", [])[0], records), records)


def _lost_record(sim: Simulation) -> None:
    """Damages as many bytes as one whole record takes, so that the next one begins right after the damage."""
    if not thorough(sim):
        return
    first, unsure = [b"first"], [sim.rng.randbytes(sim.rng.choice((8, 16, 24))) for _ in range(3)]
    before = _append(sim, _recover(sim, b"", [])[0], first)
    ends = [len(before), *(len(_append(sim, _recover(sim, before, first)[0], unsure[:n])) for n in (1, 2))]
    after = _append(sim, _recover(sim, before, first)[0], unsure)
    for number, damage in product((0, 1), ("zeros", "garbage")):
        at, size = ends[number], len(after[ends[number] : ends[number + 1]])
        sim.scene(f"the power goes during an append, whose {size} bytes from {at} on are {damage}", "poweroff", 0)
        hole = bytes(size) if damage == "zeros" else sim.rng.randbytes(size)
        _recover(sim, after[:at] + hole + after[at + size :], first, unsure)


def _losses_in_a_row(sim: Simulation) -> None:
    """Tears the first append after each of several starts, most often within its first or its last few bytes."""
    rng = sim.rng
    log, kept = _recover(sim, b"", [])
    for _ in range(3):
        start = len(log.durable())
        after = _append(sim, log, unsure := _draw_records(sim))
        at = rng.choice((start + rng.randint(1, 8), len(after) - rng.randint(1, 4), rng.randint(0, len(after))))
        at = max(start, at)
        sim.scene(f"the power goes during the first append after a start, and {at} bytes are left", "poweroff", 0)
        log, kept = _recover(sim, after[:at], kept, unsure)
    sim.scene("the log takes one more record, and restarts without a fault")
    _recover(sim, _append(sim, log, [b"next"]), [*kept, b"next"])


def _empty_batches(sim: Simulation) -> None:
    """Puts empty batches and empty records first in a log, in its middle, last, and before a torn append."""
    for first, second in variants(sim, list(product(_SMALL_BATCHES, repeat=2))):
        log, kept = _recover(sim, b"", [])
        for batches in ([first, second, [b"next"], first, second], [second, first, [b"last"]]):
            sim.scene(f"the log takes the batches {batches}, and restarts without a fault")
            for records in batches:
                durable = _append(sim, log, records)
                kept += records
            log, kept = _recover(sim, durable, kept)
        before = _append(sim, log, first)
        after = _append(sim, log, second)
        at = sim.rng.randint(len(before), max(len(before), len(after) - 1))
        sim.scene(f"the log takes {first}, and the power goes during {second}: zeros from byte {at} on", "poweroff", 0)
        log, kept = _recover(sim, after[:at] + bytes(len(after[at:])), kept + first, second)
        _recover(sim, _append(sim, log, [b"next"]), [*kept, b"next"])


TRIALS = {"wal": wal, "wal-bounds": only_once(wal_bounds)}
