"""Capstan's Python API: a cluster that a script, a notebook or a test can break (docs/reference/python.md).

    with capstan.Cluster.up(masters=3, workers=2) as cluster:
        cluster.apply("web.yaml")
        with cluster.isolate("worker-0"):
            cluster.wait("pods app=web on worker-1 ready = 2")

pytest imports this package in every project that has Capstan installed, so it imports nothing until a name is used.
"""

from typing import TYPE_CHECKING

from capstan._exports import load as _load

if TYPE_CHECKING:
    from cluster._base.errors import StatusError, UsageError
    from cluster._entrances.python.blocking import Cluster, Fault
    from cluster._entrances.python.federation_blocking import Federation
    from cluster._entrances.python.federation_handle import AsyncFederation
    from cluster._entrances.python.handle import AsyncCluster, AsyncFault
    from cluster._library.connection.exposed_ports import ExposedPort
    from cluster._library.experiments.results import FaultInForce, Result, Status
    from cluster._library.experiments.runs import load, run
    from cluster._library.experiments.sweeps import Sweep, sweep
    from cluster._library.explanation.why import Answer
    from cluster._library.federation.status import MemberStatus
    from cluster._library.simulation.control import TimeState
    from cluster._library.simulation.outcomes import Comparison
    from cluster._own_hosts.face import Cause, Host, Message
    from cluster._own_hosts.store import StoreEntry
    from cluster._survive.command.answer import Survival
    from cluster._survive.command.request import survive

    __version__: str

__all__ = [
    "Answer",
    "AsyncCluster",
    "AsyncFault",
    "AsyncFederation",
    "Cause",
    "Cluster",
    "Comparison",
    "ExposedPort",
    "Fault",
    "FaultInForce",
    "Federation",
    "Host",
    "MemberStatus",
    "Message",
    "Result",
    "Status",
    "StatusError",
    "StoreEntry",
    "Survival",
    "Sweep",
    "TimeState",
    "UsageError",
    "load",
    "run",
    "survive",
    "sweep",
]

if not TYPE_CHECKING:  # a type checker that saw this would accept any name

    def __getattr__(name: str) -> object:
        return _load(name)

    def __dir__() -> list[str]:
        return [*__all__, "__version__"]
