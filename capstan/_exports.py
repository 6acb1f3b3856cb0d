"""Imports the names of the public API when they are first used."""

import importlib
import importlib.util
import sys
from pathlib import Path

PLACES = {
    "Answer": "cluster._library.explanation.why",
    "AsyncCluster": "cluster._entrances.python.handle",
    "AsyncFault": "cluster._entrances.python.handle",
    "AsyncFederation": "cluster._entrances.python.federation_handle",
    "Cause": "cluster._own_hosts.face",
    "Cluster": "cluster._entrances.python.blocking",
    "Comparison": "cluster._library.simulation.outcomes",
    "ExposedPort": "cluster._library.connection.exposed_ports",
    "Fault": "cluster._entrances.python.blocking",
    "FaultInForce": "cluster._library.experiments.results",
    "Federation": "cluster._entrances.python.federation_blocking",
    "Host": "cluster._own_hosts.face",
    "MemberStatus": "cluster._library.federation.status",
    "Message": "cluster._own_hosts.face",
    "Result": "cluster._library.experiments.results",
    "Status": "cluster._library.experiments.results",
    "StatusError": "cluster._base.errors",
    "StoreEntry": "cluster._own_hosts.store",
    "Survival": "cluster._survive.command.answer",
    "Sweep": "cluster._library.experiments.sweeps",
    "TimeState": "cluster._library.simulation.control",
    "UsageError": "cluster._base.errors",
    "load": "cluster._library.experiments.runs",
    "run": "cluster._library.experiments.runs",
    "survive": "cluster._survive.command.request",
    "sweep": "cluster._library.experiments.sweeps",
}
OURS = ("cluster", "store", "nodes")


def load(name: str) -> object:
    if name == "__version__":
        check_names()
        return importlib.import_module("cluster._experiments.execution.source").version()
    if name not in PLACES:
        raise AttributeError(f"module 'capstan' has no attribute {name!r}")
    check_names()
    if PLACES[name] in sys.modules:
        return getattr(importlib.import_module(PLACES[name]), name)
    from cluster._base.compiled.dataclass_methods import deferring
    from cluster._library.lifecycle.long_lived import long_lived

    with long_lived(), deferring():
        return getattr(importlib.import_module(PLACES[name]), name)


def check_names() -> None:
    """Raises ImportError if a module of the user's project hides one of Capstan's packages."""
    root = Path(__file__).resolve().parents[1]
    for name in OURS:
        spec = getattr(sys.modules.get(name), "__spec__", None) or importlib.util.find_spec(name)
        if spec is not None and (spec.origin is None or Path(spec.origin).resolve().parents[1] != root):
            place = spec.origin or next(iter(spec.submodule_search_locations or ()), name)
            remedy = "rename it, or move it into a package of your own"
            raise ImportError(f"{place} hides the package {name!r}, which Capstan needs to run a cluster; {remedy}")
