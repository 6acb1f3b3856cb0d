"""The Gossip Glomers challenges (https://fly.io/dist-sys/), each as the runs that its page asks for."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

Options = Mapping[str, Any]
"""Values of the options of `lab run` by their parameters' names, in the units of the command line."""


@dataclass(frozen=True, slots=True)
class Challenge:
    """A challenge with the options of each of its parts. A part is one run."""

    name: str
    title: str
    parts: tuple[Options, ...]


def _efficient(messages: float, median: float, most: float) -> Options:
    return {**_WIDE, "max_msgs_per_op": messages, "max_median_latency": median, "max_latency": most}


_PARTITION, _TOTAL = {"nemesis": "partition"}, {"availability": "total"}
_IDS = {"workload": "unique-ids", "nodes": "3", "time_limit": 30, "rate": 1000}
_BROADCAST = {"workload": "broadcast", "nodes": "5", "time_limit": 20, "rate": 10}
_WIDE = {**_BROADCAST, "nodes": "25", "rate": 100, "latency": 100}
_COUNTER = {"workload": "g-counter", "nodes": "3", "time_limit": 20, "rate": 100}
_KAFKA = {"workload": "kafka", "nodes": "2", "concurrency": "2n", "time_limit": 20, "rate": 1000}
_TXN = {**_KAFKA, "workload": "txn-rw-register", "consistency_models": "read-uncommitted"}

CHALLENGES: Mapping[str, Challenge] = {
    challenge.name: challenge
    for challenge in (
        Challenge("1", "echo", ({"workload": "echo", "nodes": "1", "time_limit": 10},)),
        Challenge("2", "unique ids", ({**_IDS, **_TOTAL, **_PARTITION},)),
        Challenge("3a", "broadcast on one node", ({**_BROADCAST, "nodes": "1"},)),
        Challenge("3b", "broadcast on five nodes", (_BROADCAST,)),
        Challenge("3c", "broadcast under partitions", ({**_BROADCAST, **_PARTITION},)),
        Challenge("3d", "broadcast with low latency", (_efficient(30, 400, 600), {**_WIDE, **_PARTITION})),
        Challenge("3e", "broadcast with few messages", (_efficient(20, 1000, 2000),)),
        Challenge("4", "a counter that only grows", ({**_COUNTER, **_PARTITION},)),
        Challenge("5a", "logs on one node", ({**_KAFKA, "nodes": "1"},)),
        Challenge("5b", "logs on two nodes", (_KAFKA,)),
        Challenge("5c", "logs with few messages", (_KAFKA,)),
        Challenge("6a", "transactions on one node", ({**_TXN, **_TOTAL, "nodes": "1"},)),
        Challenge("6b", "read uncommitted", (_TXN, {**_TXN, **_TOTAL, **_PARTITION})),
        Challenge("6c", "read committed", ({**_TXN, **_TOTAL, **_PARTITION, "consistency_models": "read-committed"},)),
    )
}
