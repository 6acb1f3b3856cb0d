"""The options --replace and --without of `up`."""

import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from cluster.base import compiled
from cluster.base.errors import UsageError
from cluster.config.spec import LAB, LAB_MEMBERS, UPSTREAM, UPSTREAM_COMPONENTS, ClusterSpec, labs_in
from cluster.topology import REPLACEMENT, ClusterPaths, placements

NONE = "none"
DISPENSABLE = ("scheduler", "controller-manager", "cloud-controller-manager", "proxy")
"""Without the others no node gets Ready."""
_REPLACE = re.compile(r"([\w-]+)=(.*/)?(\w[\w.-]*?)(?:\.py)?(?::(\w+))?")


def parse_replace(words: Sequence[str]) -> dict[str, str]:
    """As `ClusterSpec.replace` has them."""
    found = {}
    for word in words:
        if word.partition("=")[2].startswith(LAB):
            part, _, target = word.partition("=")
            found[part] = LAB + os.path.abspath(target.removeprefix(LAB))
        elif match := _REPLACE.fullmatch(word):
            name, folder, module, function = match.groups()
            upstream = word == f"{name}={UPSTREAM}" and not os.path.isfile(f"{UPSTREAM}.py")
            found[name] = UPSTREAM if upstream else f"{os.path.abspath(folder or '.')}/{module}:{function or 'run'}"
        elif word != NONE:
            raise UsageError(
                f"what is {word!r}?", place="--replace", remedy="such as scheduler=mine:run or scheduler=upstream"
            )
    return found


def add_labs(replaced: Mapping[str, str], folders: Sequence[str]) -> dict[str, str]:
    """Returns the replacements with those that run these folders of labs. Raises UsageError."""
    if not folders:
        return dict(replaced)
    from capstan.course.labs.hosts.folders import replacements  # a slow import that few clusters need

    labs = replacements(folders)
    for part in labs.keys() & replaced.keys():
        raise UsageError(f"a lab and --replace both name the {part}", place="--replace", remedy="leave one of them out")
    return {**replaced, **labs}


def with_labs(given: Mapping[str, Any], folders: Sequence[str]) -> dict[str, Any]:
    """Returns the options of `up` that also run these folders of labs. Raises UsageError."""
    replaced = add_labs(parse_replace(given.get("replace", ())), folders)
    masters = {"masters": LAB_MEMBERS} if "store" in labs_in(replaced) else {}
    return {**masters, **given, "replace": [f"{name}={target}" for name, target in replaced.items()]}


def check_labs(replaced: Mapping[str, str]) -> list[str]:
    """Imports the solutions of labs, and returns sentences about what runs. Raises UsageError."""
    if not labs_in(replaced):
        return []
    from capstan.course.labs.hosts.folders import check

    return check(replaced)


def check_replacements(spec: ClusterSpec) -> None:
    """Imports the user's modules, so that a mistake shows before anything is started."""
    if not spec.replace:
        return
    if any(target != UPSTREAM and not target.startswith(LAB) for target in spec.replace.values()):
        compiled.require_plain()
    from cluster.world import replacement

    hosts = placements(spec, ClusterPaths(pki="pki"))
    check_labs(spec.replace)
    for name, target in spec.replace.items():
        if target.startswith(LAB):
            continue
        component = name.rstrip("0123456789").removesuffix("-")
        if target == UPSTREAM and component not in UPSTREAM_COMPONENTS:
            remedy = "--store etcd" if component == "store" else " or ".join(UPSTREAM_COMPONENTS)
            raise UsageError(f"Kubernetes' own program cannot replace {name}", place="--replace", remedy=remedy)
        if component == "store" and spec.runs_etcd:
            raise UsageError("the members of etcd cannot be replaced", place="--replace", remedy="--store raft")
        if not any(name in (host.name, host.component) for host in hosts):
            remedy = f"one of {', '.join(dict.fromkeys(host.component for host in hosts))}, or one host of these"
            raise UsageError(f"this cluster has no {name}", place="--replace", remedy=remedy)
    for host in placements(replace(spec, runtime="simulated"), ClusterPaths(pki="pki")):  # no folders exist yet
        if host.spec.target == REPLACEMENT:
            replacement.load(replacement.Config(**host.spec.config))
