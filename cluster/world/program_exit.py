"""How a master's program ends without a fault or a bug, and what starts it again.

Kubernetes' programs do not try to recover from every trouble. They exit, and leave the rest to whatever supervises
them. A component does the same by raising the error of `exiting`. Its process then really ends, in both worlds.

On a master that is a node, the program is a static pod, and the kubelet starts it again after its back-off. Anywhere
else the world does so after a fixed pause, as systemd would. Neither starts a program that a fault holds down.

For example, a controller manager cannot renew its Lease for ten seconds. It records `lease-lost` and `program-exits`,
and ends with the code 1. A second later its next boot begins with empty caches, as a new candidate.
"""

from collections.abc import Collection

from cluster.base.errors import HaltError
from cluster.config.node_hosts import STATIC_PODS, kubelet_of
from cluster.config.spec import Timing
from cluster.journal.decisions.values import Decision, Trigger, record
from cluster.world.host import Address, Host

EXITS = "program-exits"
TERMINATE = "process.terminate"
"""A kubelet's request that stands for SIGTERM. The program answers when it is ready to be ended."""


class ProgramExit(HaltError):
    """Ends a component's process with `code`. Without a kubelet it is started again after `restart_after` seconds."""

    def __init__(self, reason: str, code: int, restart_after: float) -> None:
        super().__init__(reason)
        self.code = code
        self.restart_after = restart_after


def subject_of_process(host: Address) -> str:
    return f"process:{host}"


def exiting(host: Host, timing: Timing, reason: str, code: int, because: Trigger) -> ProgramExit:
    """Records why the component exits, and returns the error that it has to raise."""
    record(host, Decision(subject_of_process(host.name), EXITS, {"code": code, "reason": reason}, (because,)))
    return ProgramExit(reason, code, timing.control_plane_restart)


def as_exit(error: BaseException) -> ProgramExit | None:
    """Returns the exit that an error or its group consists of. An exit does not excuse a bug that came with it."""
    if not isinstance(error, BaseExceptionGroup):
        return error if isinstance(error, ProgramExit) else None
    exits = [as_exit(each) for each in error.exceptions]
    return None if None in exits else exits[0]


def is_static_pod(host: Address, machine: str, hosts: Collection[Address]) -> bool:
    """Returns whether a kubelet among the `hosts` of the cluster looks after this host."""
    return machine.startswith("master-") and host.rpartition("-")[0] in STATIC_PODS and kubelet_of(machine) in hosts
