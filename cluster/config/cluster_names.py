"""The names of hosts, machines and pods in a world that holds several clusters.

A cluster calls its own parts by their plain names, and those of another cluster by `CLUSTER.NAME`. The world itself,
with its journal and its fault rules, uses the hub's names:

    in the world and the hub     in the member east           in the member west
    apiserver-0                  hub.apiserver-0              hub.apiserver-0
    east.worker-1                worker-1                     east.worker-1
    pod/east.default/web-0       pod/default/web-0            pod/east.default/web-0
"""

import re

from cluster.base.errors import UsageError

HUB = "hub"
MEMBERS = "members"
"""Targets and conditions name all members with this word."""
_POD = "pod/"
_EVERYWHERE = ("", "outside", "supervisor", "network")
"""These names belong to the world and to no cluster."""
_MEMBER_NAME = re.compile(r"[a-z0-9]([-a-z0-9]{0,46}[a-z0-9])?", re.ASCII)


def check_member_name(name: str, place: str) -> None:
    """Raises UsageError unless a member of a federation can have this name."""
    if name == HUB:
        raise UsageError(f"{HUB!r} is the name of the hub", place=place, remedy="choose another name, such as east")
    if name == MEMBERS:
        raise UsageError(f"{MEMBERS!r} stands for all members", place=place, remedy="choose another name, such as east")
    if not _MEMBER_NAME.fullmatch(name):
        remedy = "up to 48 lower-case letters, digits and inner dashes, such as east"
        raise UsageError(f"{name!r} is not a member's name", place=place, remedy=remedy)


def split(name: str) -> tuple[str, str]:
    """Returns the cluster that a name states, or "", and the plain name."""
    prefix = _POD if name.startswith(_POD) else ""
    rest = name[len(prefix) :]
    if "." not in rest.partition("/")[0]:
        return "", name
    cluster, _, plain = rest.partition(".")
    return cluster, prefix + plain


def cluster_of(world_name: str) -> str:
    return split(world_name)[0] or HUB


def is_worker(machine: str) -> bool:
    return split(machine)[1].startswith("worker-")


def in_world(cluster: str, name: str) -> str:
    """Returns the world's name of what `cluster` calls `name`."""
    stated, plain = split(name)
    return _relative(stated or cluster, plain, HUB)


def seen_from(cluster: str, world_name: str) -> str:
    """Returns the name under which `cluster` knows a host, machine or pod of the world."""
    stated, plain = split(world_name)
    return _relative(stated or HUB, plain, cluster)


def _relative(owner: str, plain: str, viewer: str) -> str:
    if owner == viewer or plain in _EVERYWHERE:
        return plain
    return f"{_POD}{owner}.{plain[len(_POD) :]}" if plain.startswith(_POD) else f"{owner}.{plain}"
