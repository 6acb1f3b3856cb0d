"""What a run of foreign nodes is asked to do."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Settings:
    """As the options of `lab run`; times are seconds. `concurrency` 0: a client for each node."""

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
