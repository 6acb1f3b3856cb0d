"""Finds out whether this machine allows a private pod network, by making one."""

import socket
from functools import cache

from cluster.proc.sandbox import support
from cluster.proc.trial import try_in_child


@cache
def unavailable() -> str:
    """Returns why there can be no private pod network here, or "" if there can."""
    if why := support.unavailable():
        return f"namespaces are forbidden ({why})"
    answer = try_in_child(_try)
    return "a process that makes network namespaces is killed" if answer is None else answer


def remedy() -> str:
    """Returns what would allow it on a machine where it is unavailable."""
    if support.unavailable():
        return support.remedy()
    return "it needs a kernel with veth (`sudo modprobe veth`) and policy routing"


def _try() -> str:
    from cluster.proc.netns.plumbing import Fabric
    from cluster.proc.sandbox import kernel

    try:
        Fabric().node("10.240.1.1")
        with kernel.doing("open a raw socket"):
            socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP).close()
    except OSError as error:
        return f"{error.filename or 'cannot set up an interface'}: {error.strerror}"
    return ""
