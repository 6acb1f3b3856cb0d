"""A cluster of `up` rolls out again and again beside busy processes: does anything fail over although no fault strikes?

The load begins at once, when the cluster has been calm. `why` is asked about each change of a leader or a node.
"""

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

from bench.boot import NAME, launch
from bench.rows import Options, Row, row
from capstan.connection.running_cluster import RunningCluster
from capstan.why.answer import Answer, Reaction
from capstan.why.explainer import Explainer
from capstan.why.gathering.why import evidence_in_folder

MINUTES = 10.0
LOOPS_PER_CORE = 8
_REPLICAS = 6
_ASK_EVERY = 60.0
"""Seconds. A cluster keeps only its latest reasons, so the changes are collected while it runs."""
_SPARE_SECONDS = 120.0
"""The loops end by themselves so long after the measurement should have, even if this process is killed."""
_LOOP = """
import os, signal, sys
signal.alarm(int(sys.argv[1]))
while os.getppid() == int(sys.argv[2]):
    sum(range(100_000))
"""


@contextmanager
def _busy_loops(number: int, seconds: float) -> Iterator[None]:
    """Each loop has a session of its own. Linux shares the cores among sessions, so in one they would count as one."""
    command = [sys.executable, "-S", "-c", _LOOP, str(int(seconds)), str(os.getpid())]
    loops = []
    try:
        for _ in range(number):
            loops.append(subprocess.Popen(command, start_new_session=True))
        yield
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def _collect_changes(changes: dict[Reaction, Answer], since: float) -> None:
    """Adds each new leader and each lost node that `changes` does not have yet, with the answer of `why`."""
    explainer = Explainer(evidence_in_folder(RunningCluster.named(NAME).folder))
    for reaction in explainer.reactions():
        if reaction.kind != "replaced pod" and reaction.time >= since and reaction not in changes:
            changes[reaction] = explainer.explain(reaction.subject, at=reaction.time)


def _roll_out(seconds: float) -> tuple[int, dict[Reaction, Answer]]:
    """Returns the number of finished rollouts, and the changes during them."""
    since, end = time.time(), time.monotonic() + seconds
    changes: dict[Reaction, Answer] = {}
    rollouts, asked = 0, time.monotonic()
    while time.monotonic() < end:
        launch("rollout", "restart", "deployment/web")
        launch("rollout", "status", "deployment/web")
        rollouts += 1
        if time.monotonic() - asked >= _ASK_EVERY:
            _collect_changes(changes, since)
            asked = time.monotonic()
    _collect_changes(changes, since)
    return rollouts, changes


def run(options: Options) -> list[Row]:
    seconds, cores = 60 * (options.minutes or MINUTES), len(os.sched_getaffinity(0))
    launch("up")
    try:
        launch("create", "deployment", "web", "--image", "nginx", "--replicas", str(_REPLICAS))
        launch("rollout", "status", "deployment/web")
        with _busy_loops(LOOPS_PER_CORE * cores, seconds + _SPARE_SECONDS):
            rollouts, changes = _roll_out(seconds)
    finally:
        launch("down", "--wipe")
    unexplained = [answer.headline for answer in changes.values() if answer.origin != "machine"]
    subjects = ", ".join(sorted({reaction.subject for reaction in changes}))
    load = f"{seconds / 60:g} minutes beside {LOOPS_PER_CORE * cores} busy processes"
    return [
        row("busy", "rollouts", [float(rollouts)], "", load),
        row("busy", "changes of a leader or a node", [float(len(changes))], "", subjects),
        row(
            "busy", "of them, `why` does not name the machine", [float(len(unexplained))], "", "".join(unexplained[:1])
        ),
    ]
