"""The options --replace and --without of `up`."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from dataclasses import replace

from cluster import compiled
from cluster.config import _UPSTREAM, _UPSTREAM_COMPONENTS, ClusterSpec
from cluster.errors import UsageError
from cluster.topology import REPLACEMENT, ClusterPaths, placements

NONE = "none"
DISPENSABLE = ("scheduler", "controller-manager", "cloud-controller-manager", "proxy")
"""Without the others no node gets Ready."""
_REPLACE = re.compile(r"([\w-]+)=(.*/)?(\w[\w.-]*?)(?:\.py)?(?::(\w+))?")


def parse_replace(words: Sequence[str]) -> dict[str, str]:
    """As `ClusterSpec.replace` has them."""
    found = {}
    for word in words:
        if match := _REPLACE.fullmatch(word):
            name, folder, module, function = match.groups()
            upstream = word == f"{name}={_UPSTREAM}" and not os.path.isfile(f"{_UPSTREAM}.py")
            found[name] = _UPSTREAM if upstream else f"{os.path.abspath(folder or '.')}/{module}:{function or 'run'}"
        elif word != NONE:
            raise UsageError(
                f"what is {word!r}?", place="--replace", remedy="such as scheduler=mine:run or scheduler=upstream"
            )
    return found


def check_replacements(spec: ClusterSpec) -> None:
    """Imports the user's modules, so that a mistake shows before anything is started."""
    if not spec.replace:
        return
    if spec._runs_own_code:
        compiled.require_plain()
    from cluster.world import replacement

    hosts = placements(spec, ClusterPaths(pki="pki"))
    for name, target in spec.replace.items():
        component = name.rstrip("0123456789").removesuffix("-")
        if target == _UPSTREAM and component not in _UPSTREAM_COMPONENTS:
            remedy = "--store etcd" if component == "store" else " or ".join(_UPSTREAM_COMPONENTS)
            raise UsageError(f"Kubernetes' own program cannot replace {name}", place="--replace", remedy=remedy)
        if component == "store" and spec._runs_etcd:
            raise UsageError("the members of etcd cannot be replaced", place="--replace", remedy="--store raft")
        if not any(name in (host.name, host.component) for host in hosts):
            remedy = f"one of {', '.join(dict.fromkeys(host.component for host in hosts))}, or one host of these"
            raise UsageError(f"this cluster has no {name}", place="--replace", remedy=remedy)
    for host in placements(replace(spec, runtime="simulated"), ClusterPaths(pki="pki")):  # no folders exist yet
        if host.spec.target == REPLACEMENT:
            replacement.load(replacement.Config(**host.spec.config))
