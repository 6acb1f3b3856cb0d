"""What a run of foreign nodes is asked to do."""

import math
from dataclasses import dataclass

from cluster.proc.sandbox.jail import Jail


@dataclass(frozen=True, slots=True)
class Settings:
    """The options of `lab run`, with times in seconds.

    A `concurrency` of 0 gives each node one client. A bar (`max_msgs_per_op`, `max_median_latency`, `max_latency`) of 0
    is not judged. A run that takes more than `wall_limit` seconds of the machine's time is given up. With a `jail`,
    each node is confined to that and to its own folders."""

    argv: tuple[str, ...]
    workload: str
    nodes: tuple[str, ...] = ("n1", "n2", "n3", "n4", "n5")
    concurrency: int = 0
    rate: float = 5.0
    time_limit: float = 60.0
    latency: float = 0.0
    latency_dist: str = "constant"
    nemesis: tuple[str, ...] = ()
    nemesis_interval: float = 10.0
    faults: tuple[str, ...] = ()
    topology: str = "grid"
    consistency_models: tuple[str, ...] = ("strict-serializable",)
    availability: float | None = None
    key_count: int = 0
    max_txn_length: int = 4
    max_writes_per_key: int = 16
    recovery: float = 10.0
    node_timeout: float = 10.0
    turns: bool = True
    seed: int = 0
    arrival: bool = True
    max_msgs_per_op: float = 0.0
    max_median_latency: float = 0.0
    max_latency: float = 0.0
    wall_limit: float = math.inf
    jail: Jail | None = None
