"""Errors after which a member stops or takes no part any more: a failed disk, a lost log, a removed member; with the
remedy in the message."""

from collections.abc import Iterator
from contextlib import contextmanager

from cluster.base.errors import HaltError
from cluster.world.host import Host
from store.raft.messages import Refused


class DiskFailedError(HaltError, OSError):
    """A write or a sync failed. What was not synced before may be there or not, so there is no retry."""

    def __init__(self, name: str, error: OSError) -> None:
        super().__init__(
            f"the disk of {name} failed: {error}; it stops rather than trust it. Mend the disk (space, hardware), then "
            f"`restart {name}`"
        )


class LostLogError(HaltError):
    """The disk has lost synced entries, so it may have lost a vote as well."""

    def __init__(self, name: str, index: int) -> None:
        super().__init__(
            f"the disk of {name} has lost entries of the log, which it had acknowledged up to {index}, so this member "
            f"cannot be trusted any more; {replacement_hint(name)}"
        )


@contextmanager
def halt_on_disk_error(host: Host, event: str) -> Iterator[None]:
    """Errors of the disk inside end the member as a HaltError, after a note in the journal: `event` if what is on the
    disk cannot be trusted, `disk-failed` for an OSError."""
    try:
        yield
    except HaltError as error:
        host.note(event, {"error": str(error)})
        host.mark("disk-distrusted")
        raise
    except OSError as error:
        host.note("disk-failed", {"error": str(error)})
        host.mark("disk-failed")
        raise DiskFailedError(host.name, error) from error


def replacement_hint(name: str) -> str:
    return f"`store member remove {name}`, then `store member add {name}`"


def report_refusal(host: Host, message: Refused) -> None:
    """Note why the cluster refuses this member. LostLogError if its disk has lost entries."""
    name = host.name
    if message.lost:
        raise LostLogError(name, message.lost)
    if message.disk_id:
        text = (
            f"{name} has another disk than the member of this name, so its votes and acknowledgements are lost, and it "
            f"may not vote; {replacement_hint(name)}"
        )
    else:
        text = f"{name} was removed from the cluster; to have it back, add it again with an empty disk"
    host.note("refused", {"by": message.src, "error": text})
    host.mark("member-refused")
