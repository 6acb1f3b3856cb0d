"""Where the packages and modules of earlier releases lie today. These functions only translate dotted names."""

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
_LIBRARY_WAS = ("cluster._admin", "cluster._entrances.admin")
"""The classes of `capstan` were defined there, so users' pickles have these names in them. A cluster that an earlier
release has started also runs programs by them."""
_LIBRARY_PARTS = {
    "spec": "added audit_policy etcd option_names options packs replacements runtime_choice scheduler_config "
    "simulated_spec store_options subnets timer_options",
    "lifecycle": "addons boot certificates compiling keeper long_lived startup subfolders whereabouts",
    "connection": "changes component_logs context exposed_ports loops policies running_cluster session store_clients "
    "waiting",
    "injection": "custody fault_list faults healer strike",
    "storage": "backup backup_setup disks stored_objects",
    "experiments": "bundles pod_network_choice repetition requirements results run_folders runs scenario_names sweeps "
    "tables",
    "explanation": "evidence objects_on_disk why",
}
_LIBRARY = {
    **{
        f".{name}": f"cluster._library.{part}.{name}"
        for part, names in _LIBRARY_PARTS.items()
        for name in names.split()
    },
    **{f".{name}": f"cluster._entrances.python.{name}" for name in ("handle", "blocking")},
    **{f".federation.{name}": f"cluster._entrances.python.federation_{name}" for name in ("handle", "blocking")},
}
_OTHER_WING = {"nodes.kubelet.runtime": "nodes._runtime.interface"}
"""These modules lie in another wing than the rest of their old package."""
_ORIGINS = {new: old for old, new in (_PUBLIC | _OTHER_WING).items()}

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
    for library in _LIBRARY_WAS:
        if path == library or path.startswith(f"{library}."):
            below = _plain(path.removeprefix(library).split("."))
            return _LIBRARY.get(below, f"cluster._library{below}")
    # `from nodes.kubelet import runtime` asks for the name below the package's own, which is that in the wing.
    if moved := _OTHER_WING.get(earlier(path)):
        return moved
    parts = path.split(".")
    place = _PUBLIC.get(".".join(parts[:2]))
    if place is None or path in STAYING:
        return path
    return _plain([place, *parts[2:]])


def _plain(parts: list[str]) -> str:
    """Joins the parts of a path. Below a wing, files have no underscore."""
    return ".".join(part if part.startswith("__") else part.removeprefix("_") for part in parts)


def earlier(path: str) -> str:
    """Returns the public path that a module in a wing had, and any other path as it is."""
    parts = path.split(".")
    for length in (3, 2):
        if origin := _ORIGINS.get(".".join(parts[:length])):
            return ".".join([origin, *parts[length:]])
    return path
