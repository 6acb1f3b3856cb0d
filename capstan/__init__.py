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
    from capstan.connection.exposed_ports import ExposedPort
    from capstan.federation.lifecycle.status import MemberStatus
    from capstan.federation.python.blocking import Federation
    from capstan.federation.python.handle import AsyncFederation
    from capstan.python.blocking import Cluster, Fault
    from capstan.python.handle import AsyncCluster, AsyncFault
    from capstan.runs.results import FaultInForce, Result, Status
    from capstan.runs.runs import load, run
    from capstan.simulation.control import TimeState
    from capstan.simulation.outcomes import Comparison
    from capstan.survival.command.answer import Survival
    from capstan.survival.command.request import survive
    from capstan.sweeps.runner import Sweep, sweep
    from capstan.why.gathering.why import Answer
    from cluster.base.errors import StatusError, UsageError
    from cluster.own_hosts.face import Cause, Host, Message
    from cluster.own_hosts.store import StoreEntry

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
