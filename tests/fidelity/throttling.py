"""Holds the simulator's model of CPU against a real cgroup, and prints the requests a second of both.

    python -m tests.fidelity.throttling /sys/fs/cgroup/cpu [--keep]

The folder is a cgroup of version 1 with the controller `cpu`. One child is made in it, and removed again.
`--keep` writes the figures into the file against which the tests hold the model.
"""

import json
import math
import multiprocessing
import os
import sys
import time
from dataclasses import asdict, dataclass
from pathlib import Path
from statistics import mean

from cluster.world.cpu.scheduler import PERIOD, Cgroup, CpuScheduler

KEPT = Path(__file__).with_name("throttling.json")
BAR, SECONDS = 0.2, 6.0


@dataclass(frozen=True)
class Case:
    """Each of `threads` clients sends its next request `pause` seconds after an answer.

    With a `request`, the server shares one core with a hog outside its cgroup, which has the weight of one core."""

    limit: float
    cost: float
    hog: float = 0.0
    threads: int = 1
    pause: float = 0.0
    request: float = 0.0


CASES = (
    *(Case(0.01, 0.002), Case(0.05, 0.002), Case(0.05, 0.02), Case(0.1, 0.005), Case(0.2, 0.05)),
    *(Case(0.1, 0.01, threads=4), Case(0.1, 0.025, pause=0.25), Case(0.05, 0.012, pause=0.15)),
    *(Case(0.1, 0.005, hog=1), Case(0.2, 0.005, hog=3), Case(0.2, 0.01, hog=0.5), Case(0.2, 0.01, hog=0.05)),
    *(Case(0.0, 0.005, request=0.25), Case(0.0, 0.005, request=2)),
)


def modelled(case: Case, cores: float) -> float:
    scheduler, group = CpuScheduler(cores), Cgroup(case.request, case.limit, case.threads, case.hog)
    if case.request:
        scheduler.set_hog(Cgroup(request=1), 1)
    due, answers = [0.0] * case.threads, 0
    while (now := min([scheduler.next_event(), *due])) < SECONDS:
        for _ in scheduler.advance(now):
            answers += 1
            due.append(now + case.pause)
        while due and due[0] <= now:
            del due[0]
            scheduler.submit(group, case.cost)
    return answers / SECONDS


def _burn(seconds: float, until: float) -> bool:
    enough = time.process_time() + seconds
    while time.process_time() < enough and time.monotonic() < until:
        sum(range(500))
    return time.monotonic() < until


def _work(case: Case, cgroup: Path | None, hog: float, start: float, results) -> None:
    """Is a hog of that part of a core, or else a thread of the server. Reports its answers and its CPU time."""
    if case.request:
        os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
        os.setsid()  # with autogroups, the hog would share its weight with all else that the terminal runs
    if cgroup:
        (cgroup / "cgroup.procs").write_text(str(os.getpid()))
    time.sleep(max(start - time.monotonic(), 0))
    answers, before = 0, time.process_time()
    while (now := time.monotonic()) < start + SECONDS:
        if hog:
            _burn(hog * PERIOD, now + PERIOD)
        else:
            answers += _burn(case.cost, start + SECONDS)
        if (rest := now + PERIOD - time.monotonic() if hog else case.pause) > 0:
            time.sleep(rest)
    results.put((answers, time.process_time() - before))


def measured(case: Case, cgroup: Path) -> tuple[float, float]:
    """Returns the requests a second and the node's cores. Of a shared core, only what other programs left counts."""
    (cgroup / "cpu.cfs_period_us").write_text(str(round(PERIOD * 1e6)))
    (cgroup / "cpu.cfs_quota_us").write_text(str(round(case.limit * PERIOD * 1e6) or -1))
    # Where the limit is measured, a high weight keeps the machine's other programs out of the figure.
    (cgroup / "cpu.shares").write_text(str(round((case.request or 64) * 1024)))
    parts = [(cgroup, 0.0)] * case.threads + [(cgroup, min(case.hog - n, 1)) for n in range(math.ceil(case.hog))]
    parts += [(None, 1.0)] if case.request else []
    fork = multiprocessing.get_context("fork")
    results, start = fork.Queue(), time.monotonic() + 0.5
    processes = [fork.Process(target=_work, args=(case, *part, start, results)) for part in parts]
    for process in processes:
        process.start()
    for process in processes:
        process.join()
    answers, used = map(sum, zip(*(results.get(timeout=1) for _ in processes), strict=True))
    return answers / SECONDS, used / SECONDS if case.request else len(os.sched_getaffinity(0))


def main(parent: Path, keep: bool) -> int:
    if not (parent / "cpu.cfs_quota_us").exists() or not os.access(parent, os.W_OK):
        sys.exit(f"{parent} is no cgroup of version 1 with the controller cpu in which you may write")
    cgroup = parent / f"capstan-throttling-{os.getpid()}"
    cgroup.mkdir()
    rows, worst = [], 0.0
    try:
        for case in CASES:
            # Several hogs fall unevenly on the cores, and stay there. The model has the mean of such placements.
            rounds = [measured(case, cgroup) for _ in range(8 if case.hog > 1 else 1)]
            real, cores = map(mean, zip(*rounds, strict=True))
            spread = f" ({min(rounds)[0]:.1f} to {max(rounds)[0]:.1f})" if rounds[1:] else ""
            model = modelled(case, cores)
            worst = max(worst, abs(model / real - 1))
            rows.append({"case": asdict(case), "cores": round(cores, 3), "real": round(real, 2)})
            print(f"{case}: real {real:.1f}{spread}, model {model:.1f}, {model / real - 1:+.0%}", flush=True)
    finally:
        cgroup.rmdir()
    if keep:
        KEPT.write_text("[\n" + ",\n".join(map(json.dumps, rows)) + "\n]\n")
    return int(worst > BAR)


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]), "--keep" in sys.argv) if sys.argv[1:] else __doc__)
