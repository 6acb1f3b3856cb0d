"""The faults of stories. None of them keeps the story's own requests from a machine that runs."""

from dataclasses import dataclass

from tests.fidelity import applications
from tests.fidelity.kubernetes import BALANCER

MASTERS = ("master-0", "master-1", "master-2")
WORKERS = tuple(applications.WORKERS)
CONTROL_PLANE = (*MASTERS, BALANCER)


@dataclass(frozen=True)
class Kill:
    machine: str
    component: str


@dataclass(frozen=True)
class Pause:
    machine: str
    component: str


@dataclass(frozen=True)
class PowerOff:
    machine: str


@dataclass(frozen=True)
class Shutdown:
    """An orderly shutdown. The story goes on meanwhile."""

    machine: str


@dataclass(frozen=True)
class SlowDisk:
    """Each sync of the store's member on this machine takes so many seconds longer."""

    machine: str
    seconds: float


@dataclass(frozen=True)
class Crash:
    """The program in the pod of `app` on this machine gets SIGKILL."""

    machine: str
    app: str


@dataclass(frozen=True)
class Hang:
    """The program in the pod of `app` on this machine gets SIGSTOP, and hangs until its kubelet ends it."""

    machine: str
    app: str


@dataclass(frozen=True)
class Cut:
    senders: tuple
    receivers: tuple
    one_way: bool = False


def others(machine, among=(*CONTROL_PLANE, *WORKERS)):
    return tuple(each for each in among if each != machine)


def isolated(machine):
    return Cut((machine,), others(machine))
