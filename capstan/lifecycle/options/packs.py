"""`up --pack`: when workers share processes, and what follows from it."""

from collections.abc import Collection, Sequence
from typing import Any

from cluster.config.addresses import pack_of
from cluster.config.spec import ClusterSpec, default_pack
from cluster.topology import Placement


def with_packs(flags: dict[str, Any], given: Collection[str]) -> dict[str, Any]:
    """The options of a new cluster: those that were not given suit its size."""
    chosen: dict[str, Any] = {}
    real = "runtime" in given and flags["runtime"] != "simulated"
    pack = flags["pack"] if "pack" in given or real else default_pack(flags["workers"])
    if pack:
        chosen = {"pack": pack, "runtime": "simulated"}
        if default_pack(flags["workers"]):
            chosen["profile"] = "kubernetes"  # `fast` renews each node's Lease twice a second
    return flags | {name: value for name, value in chosen.items() if name not in given}


def count_processes(spec: ClusterSpec, placed: Sequence[Placement]) -> int:
    return len({pack_of(host.machine, spec.pack) or host.name for host in placed})


def describe_packs(spec: ClusterSpec) -> str:
    return (
        f"workers share processes, {spec.pack} in each (--pack), with simulated containers and the profile "
        f"{spec.profile}; if such a process crashes, all its workers lose power"
    )
