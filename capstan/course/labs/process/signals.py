"""Tells a process that was killed from outside, as by a machine without memory, from one that has crashed."""

from signal import Signals

from cluster.base.errors import UsageError

ATTEMPTS = 3
"""Work whose process is killed is begun so often before its hand-in is left without a grade."""
SHELL_OFFSET = 128
"""A shell or a container exits with this plus the number of the signal that has ended its command."""
_SENT = (
    *(Signals.SIGKILL, Signals.SIGTERM, Signals.SIGINT, Signals.SIGHUP, Signals.SIGQUIT),
    *(Signals.SIGUSR1, Signals.SIGUSR2),
)
"""These signals are sent on purpose, whereas a program's own mistake raises one such as SIGSEGV."""


class KilledError(UsageError):
    """A solution's process was killed from outside, which must not become a grade."""

    def __init__(self, signal: Signals) -> None:
        remedy = "try again when the machine has memory to spare"
        super().__init__(f"the solution's process got {signal.name}, which no limit explains", remedy=remedy)


def outside_signal(status: int) -> Signals | None:
    """Returns the signal from outside for which an exit status of `subprocess` stands, if there is one."""
    return next((signal for signal in _SENT if status in (-signal, SHELL_OFFSET + signal)), None)
