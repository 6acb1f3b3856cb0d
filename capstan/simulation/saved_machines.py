"""Follows the workers and members that a run of a saved scenario will have.

A timeline cannot choose the name of a new worker or member: it takes the next number that was never used. A user can,
and `node add` fills gaps. So after `node remove worker-2`, a `node add` brings worker-2 back while `join` would add
worker-3. Such an addition is left out, and so is every later action that names worker-2.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from cluster.config.node_hosts import node_of_host
from cluster.config.spec import ClusterSpec
from cluster.topology import members, workers

_CHANGEABLE = re.compile(r"(worker|store)-[0-9]+")


class SavedMachines:
    def __init__(self, spec: ClusterSpec) -> None:
        self._present = {*workers(spec), *members(spec)}
        self._ever = set(self._present)

    def follow(self, entry: Mapping[str, Any], names: Sequence[str]) -> bool:
        """Returns whether the entry would add, remove or strike these very hosts and machines."""
        named = [node_of_host(name) or name for name in names]
        named = [name for name in named if _CHANGEABLE.fullmatch(name)]
        old, new = named, list[str]()
        if "join" in entry or "grow" in entry:
            old, new = [], named
        elif "replaceMember" in entry:
            old, new = named[:1], named[1:]
        if not self._present.issuperset(old) or new != self._next_names(new):
            return False
        if entry.keys() & {"leave", "shrink", "replaceMember"}:
            self._present -= set(old)
        self._present.update(new)
        self._ever.update(new)
        return True

    def _next_names(self, like: Sequence[str]) -> list[str]:
        if not like:
            return []
        kind = like[0].partition("-")[0]
        first = 1 + max(_numbers(self._ever, kind), default=-1)
        return [f"{kind}-{first + count}" for count in range(len(like))]


def _numbers(names: Iterable[str], kind: str) -> list[int]:
    return [int(name.removeprefix(f"{kind}-")) for name in names if name.startswith(f"{kind}-")]
