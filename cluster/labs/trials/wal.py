"""A write-ahead log that loses power in the middle of an append, again and again."""

from __future__ import annotations

from cluster.labs.shells.wal import WalShell
from cluster.labs.simulation import Simulation

RULES = {
    "records-kept": ("A record whose append has returned is found after every restart", "the lab's text"),
    "no-torn-records": ("Recovery returns only whole records that were written", "the lab's text"),
    "failed-sync-is-final": ("An append whose sync has failed raises the error", "Rebello et al., USENIX ATC 2020"),
    "one-sync-a-batch": ("An append syncs once, however many records it has", "Raft thesis 10.2.2"),
}
HOST = "store-0"


def _append(sim: Simulation, log: WalShell) -> tuple[list[bytes], bytes]:
    """The records, and what is durable after them."""
    records = [sim.rng.randbytes(sim.rng.choice((0, 3, 12, 30))) for _ in range(sim.rng.randint(2, 4))]
    sim.run(1)
    file = log.append(records, False)
    syncs, durable = (file.syncs, file.durable) if file else (0, b"")
    sim.require(syncs <= 1, "one-sync-a-batch", f"{HOST} synced {syncs} times for {len(records)} records")
    return records, durable


def wal(sim: Simulation) -> None:
    rng, log, extra = sim.rng, sim.start(HOST, WalShell), 0
    kept = log.recover(b"")
    for damage in rng.sample(["missing", "zeros", "garbage", "wrong in one byte"] * 2, 8):
        records, before = _append(sim, log)
        kept += records
        unsure, after = _append(sim, log)
        at = rng.randint(len(before), max(len(before), len(after) - 1))
        rest = after[at:]
        ends = {"missing": b"", "zeros": bytes(len(rest)), "garbage": rng.randbytes(len(rest))}
        sim.scene(f"the power goes during the last append, whose end from byte {at} on is {damage}", "poweroff", 0)
        log = sim.start(HOST, WalShell)
        found = log.recover(after[:at] + ends.get(damage, bytes(b ^ 1 for b in rest[:1]) + rest[1:]))
        same = sum(a == b for a, b in zip(found, kept, strict=False))
        text = f"{HOST} recovered {same} of {len(kept)} acknowledged records"
        sim.insist(same == len(kept), "records-kept", text, "an acknowledged write is gone")
        torn = [record for n, record in enumerate(found[len(kept) :]) if [record] != unsure[n : n + 1]]
        text = f"{HOST} recovered {torn[:1]}, which was never written there"
        sim.insist(not torn, "no-torn-records", text, "a value that no client wrote")
        extra, kept = extra + len(found) - len(kept), found
    sim.figures["unacknowledged-kept"] = extra
    sim.scene("the disk is full, and one sync fails", "disk")
    text = f"{HOST} returned from append, though a sync had failed"
    sim.require(log.append([b"last"], True) is None, "failed-sync-is-final", text, "an acknowledged write is gone")


TRIALS = {"wal": wal}
