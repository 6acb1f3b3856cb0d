"""The words in which the simulator and the process of one start of a student's host take turns.

The simulator keeps the order of events. It holds a callback for each one that is ready in the process, and a timer for
each of its timers. So a run is the same as with all hosts in one process, and `capstan run` repeats a finding.

A *turn* is [monotonic time, wall time, may go on, verb, arguments...]. If nothing else is ready in the simulator, the
process *may go on* with further callbacks until one of them has an effect that other hosts could notice.

The answer is [further callbacks taken, effects, question]. An effect is [verb, arguments...]. A question has that form
too, and the turn goes on after its reply.
"""

from pathlib import Path
from random import Random
from typing import NamedTuple

from capstan.course.labs.process.modules import PREFIX
from cluster.own_hosts.component import Config

ROOT = Path("/(lab)")
SOLUTION = ROOT / PREFIX

START, STEP, FIRE, DELIVER, REFUSED, FINISH = range(6)
"""These are the verbs of turns."""
SOON, TIMER, CANCEL, SEND, NOTE, HEED_REFUSALS, ABANDON, FAIL = range(8)
"""These are the verbs of effects."""
LISTEN, DISK, BEGIN, NAMES, IN_FLIGHT, REFUSE = range(6)
"""These are the verbs of questions."""


class Start(NamedTuple):
    """All that the process learns of its run."""

    name: str
    machine: str
    boot: int
    rng: Random
    config: Config
