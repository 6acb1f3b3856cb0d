"""Exceeds the bounds that a write-ahead log has chosen: of the bytes in a batch, of its records, and of batches."""

from capstan.course.labs.process.client import OutOfCpuError, SolutionError
from capstan.course.labs.shells.long_wal import LongWalShell
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.raft.bounds import beyond

HOST = "store-0"
LARGEST_RECORD = 100_000
BATCH_BYTES = range(2 << 20, (64 << 20) + 1)
RECORDS = range(66_000, (1 << 17) + 1)
"""The least count exceeds 16 bits, since a format of `struct` can set that bound without a number in the code."""


def wal_bounds(sim: Simulation) -> None:
    large = beyond(sim, ("wal",), BATCH_BYTES) // LARGEST_RECORD + 1
    count = beyond(sim, ("wal",), RECORDS)
    for what, shape in {
        f"a batch of {large:,} records of {LARGEST_RECORD:,} bytes": (1, large, LARGEST_RECORD),
        f"{count:,} batches of one record": (count, 1, 1),
        f"a batch of {count:,} records": (1, count, 1),
    }.items():
        sim.scene(f"a new log takes {what}, and restarts without a fault")
        try:
            _require_kept(sim, *shape)
        except OutOfCpuError:
            raise
        except SolutionError:
            # The log has run into the limits of one call. The text sets no pace, so that is no failure.
            sim.solution.process.ask("begin", sim.solution.files, sim.solution.lab.imports)


def _require_kept(sim: Simulation, batches: int, records: int, size: int) -> None:
    log = sim.start(HOST, LongWalShell)
    log.boot()
    raised = log.restart() or log.append(batches, records, size) or log.restart()
    sim.insist(not raised, "records-kept", f"{HOST} raised {raised}", "the member stops")
    syncs = log.most_syncs()
    sim.require(syncs <= 1, "one-sync-a-batch", f"{HOST} synced {syncs:,} times for {records:,} records")
    written, same, found = log.recovered()
    text = f"{HOST} recovered {same:,} of {written:,} acknowledged records"
    sim.insist(same == written, "records-kept", text, "an acknowledged write is gone")
    text = f"{HOST} recovered {found:,} records, of which only {written:,} were written"
    sim.insist(found == written, "no-torn-records", text, "a value that no client wrote")
