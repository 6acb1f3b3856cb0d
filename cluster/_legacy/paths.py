"""Where the packages and modules of earlier releases lie today. These functions only translate dotted names."""

from __future__ import annotations

_WINGS = {
    "cluster._base": "addresses backoff compiled config documents durable errors framing program quantiles units",
    "cluster._world": "rpc rpc_batching stream wire",
    "cluster._kubernetes": "addons api apiserver balancer client controllers pki scheduler topology",
    "cluster._containers": "images",
    "cluster._experiments": "campaign checkers failures history report scenario",
    "cluster._course": "labs maelstrom",
    "cluster._entrances": "cli gym testing ui",
}
_PUBLIC = {
    **{f"cluster.{name}": f"{wing}.{name}" for wing, names in _WINGS.items() for name in names.split()},
    **{f"nodes.{name}": f"nodes._{name}" for name in ("cloud", "kubelet", "network", "proxy", "runtime")},
    "cluster.experiments": "cluster._experiments.execution",
    "cluster.world": "cluster._world",
    "nodes.datapath": "nodes._network.datapath",
    "nodes.dns": "nodes._addons.dns",
    "nodes.ingress": "nodes._addons.ingress",
}
_PLACES = _PUBLIC | {"cluster._admin": "cluster._entrances.admin"}
"""The classes of `capstan` were defined in `cluster._admin`, so users' pickles have that name in them."""
_ORIGINS = {new: old for old, new in _PUBLIC.items()}

STAYING = frozenset(
    {
        "cluster.controllers",
        "cluster.controllers.plan",
        "cluster.labs",
        "cluster.labs.raft",
        "cluster.testing",
        "cluster.testing.cluster",
        "cluster.testing.plugin",
        "nodes.proxy",
        "nodes.proxy.table",
    }
)
"""The manual and the labs name these. They are files at their old paths, because type checkers see nothing else."""


def today(path: str) -> str:
    """Returns the path in a wing for the path of an earlier release, and any other path as it is."""
    parts = path.split(".")
    place = _PLACES.get(".".join(parts[:2]))
    if place is None or path in STAYING:
        return path
    return ".".join([place, *(part if part.startswith("__") else part.removeprefix("_") for part in parts[2:])])


def earlier(path: str) -> str:
    """Returns the public path that a module in a wing had, and any other path as it is."""
    parts = path.split(".")
    for length in (3, 2):
        if origin := _ORIGINS.get(".".join(parts[:length])):
            return ".".join([origin, *parts[length:]])
    return path
