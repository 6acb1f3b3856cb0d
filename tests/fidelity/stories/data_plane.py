"""Draws what happens on the workers while they are without their control plane."""

from typing import NamedTuple

from tests.fidelity.stories.faults import Crash, Hang, Kill, PowerOff

OUTAGE = 110
"""Seconds without the control plane, which are enough for all strikes and for what a kubelet does about the last."""
_FIRST, _SLOT, _SPREAD = 3, 16, 5
"""Each strike begins within the first seconds of a slot of its own. So no container is struck while its kubelet is
down, which the simulator cannot do."""
_RESTART, _REBOOT = 2, 8
_KINDS = ("crash", "hang", "kubelet", "reboot")
_ON_EVERY_WORKER = ("agent", "keeper")


class Strike(NamedTuple):
    """A fault that lasts for 0 `seconds` is over once it has struck."""

    fault: object
    start: int
    seconds: int = 0


def draw_strikes(rng, workers, apps):
    """Returns a strike of each kind, and one more of a container. `apps` has the worker of each workload."""
    kinds = [*_KINDS, rng.choice(_KINDS[:2])]
    rng.shuffle(kinds)
    rebooted = rng.choice(workers)
    spared = [worker for worker in workers if worker != rebooted]
    if not spared:  # after the reboot nothing would be left to strike
        kinds.sort(key=lambda kind: kind == "reboot")
    strikes = []
    for slot, kind in enumerate(kinds):
        start = _FIRST + slot * _SLOT + rng.randrange(_SPREAD)
        if kind == "reboot":
            strikes.append(Strike(PowerOff(rebooted), start, _REBOOT))
            workers = spared
            continue
        worker = rng.choice(workers)
        if kind == "kubelet":
            strikes.append(Strike(Kill(worker, "kubelet"), start, _RESTART))
            continue
        own = [app for app, place in apps.items() if place == worker]
        app = rng.choice([*own, *own, *_ON_EVERY_WORKER])
        strikes.append(Strike(Crash(worker, app) if kind == "crash" else Hang(worker, app), start))
    return strikes
