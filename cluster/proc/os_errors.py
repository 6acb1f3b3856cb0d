"""Errors of the operating system that the user can mend, as cause and remedy."""

import errno

from cluster.base.errors import UsageError

_SPACE = "free some space (`doctor --fix` removes old journals and logs)"
_RIGHTS = "check its owner and permissions, and those of its folder (`ls -ld`)"
KNOWN = {
    errno.ENOSPC: ("the disk is full", _SPACE),
    errno.EDQUOT: ("this user's disk quota is used up", _SPACE),
    errno.EACCES: ("permission denied", _RIGHTS),
    errno.EROFS: ("the file system is read-only", "mount it for writing, or work in another folder"),
    errno.EFBIG: ("the file is larger than this process may make one", "raise `ulimit -f`"),
    errno.EMFILE: ("too many open files", "raise `ulimit -n`, or use fewer workers"),
    errno.ENOMEM: ("the machine is out of memory", "use fewer workers, or `--runtime simulated`"),
}


def explain(error: BaseException, place: str = "") -> UsageError | None:
    """None for any other error. `place`: for an error that names no file."""
    if not isinstance(error, OSError):
        return None
    if error.errno == errno.EADDRINUSE:
        return UsageError(str(error.strerror), remedy="end the process that has the port (`doctor` names it)", status=1)
    if error.errno not in KNOWN:
        return None
    cause, remedy = KNOWN[error.errno]
    return UsageError(cause, place=str(error.filename or place), remedy=remedy, status=1)
