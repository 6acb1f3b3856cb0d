"""Draws overlapping faults, of which some are harmless however they are combined.

Every target is a plain name, so that a fault strikes the same host in a run that has lost the other faults.
"""

from collections.abc import Mapping
from random import Random
from typing import Any, NamedTuple

Entry = dict[str, Any]
WORKERS = 4
SECONDS = 7.5
"""By then every fault has ended, and the cluster has had time to react to that."""


class Layout(NamedTuple):
    """The cluster before the first fault: the number of each role's master, and of each pod's worker."""

    masters: int
    leaders: Mapping[str, int]
    pods: Mapping[str, int]


class Planted(NamedTuple):
    name: str
    at: float
    entry: Entry
    is_harmless: bool


def draw(rng: Random, layout: Layout) -> list[Planted]:
    kinds = [_on_worker, _on_worker, _on_pod] + ([_on_master] * 3 if layout.masters > 1 else [])
    drawn = []
    for _ in range(rng.randint(2, 3)):
        at = rng.uniform(0.3, 2.0)
        harmful, nearby = rng.choice(kinds)(rng, layout)
        drawn.append((at, rng.choice(harmful), False))
        # On the same machine: just before the harmful fault, with it, or while its timers run.
        drawn.append((at + rng.choice((-0.2, 0.0, 0.1, 1.0)), rng.choice(nearby), True))
    drawn.append((rng.uniform(0.1, 4.0), rng.choice(_harmless_on_worker(rng.randrange(WORKERS), layout)), True))
    drawn.sort(key=lambda fault: fault[0])
    return [Planted(f"fault-{number}", round(at, 2), *rest) for number, (at, *rest) in enumerate(drawn)]


def _lasting(seconds: float, *entries: Entry) -> list[Entry]:
    return [{**entry, "for": f"{seconds:.2f}s"} for entry in entries]


def _on_worker(rng: Random, layout: Layout) -> tuple[list[Entry], list[Entry]]:
    number = rng.randrange(WORKERS)
    worker, kubelet = f"worker-{number}", f"kubelet-{number}"
    harmful = _lasting(
        rng.uniform(3.0, 4.5),
        {"poweroff": worker},
        {"kill": kubelet},
        {"pause": kubelet},
        {"isolate": worker},
        {"isolate": {"targets": kubelet, "direction": "out"}},
        {"partition": {"between": [[worker], ["masters"]]}},
        {"partition": {"between": [[worker], ["masters"]], "oneWay": True}},
        {"loss": {"from": kubelet, "kinds": ["lease.*", "node.*"]}},
        {"loss": {"from": worker, "probability": "98%"}},
        {"delay": {"from": kubelet, "by": "4s"}},
        {"drain": worker, "within": "2s"},
    )
    return harmful, _harmless_on_worker(number, layout)


def _on_pod(rng: Random, layout: Layout) -> tuple[list[Entry], list[Entry]]:
    pod = rng.choice(sorted(layout.pods))
    target = f"pod:{pod}"
    harmful = [{"delete": target}, {"delete": {"targets": target, "grace": "0s"}}, {"evict": target, "within": "2s"}]
    if pod.startswith("job-"):  # its container is not restarted
        harmful = [{"restart": target}, *_lasting(1.0, {"kill": target}), {"delete": target}]
    return harmful, _harmless_on_worker(layout.pods[pod], layout)


def _on_master(rng: Random, layout: Layout) -> tuple[list[Entry], list[Entry]]:
    role = rng.choice(sorted(layout.leaders))
    number = layout.leaders[role]
    master, leader = f"master-{number}", f"{role}-{number}"
    others = [f"master-{other}" for other in range(layout.masters) if other != number]
    harmful = _lasting(
        rng.uniform(1.5, 3.0),
        {"poweroff": master},
        {"kill": leader},
        {"pause": leader},
        {"isolate": leader},
        {"isolate": {"targets": leader, "direction": "out"}},
        {"partition": {"between": [[master], others]}},
        {"partition": {"between": [others, [master]], "oneWay": True}},
        {"loss": {"from": leader, "kinds": ["raft.*" if role == "store" else "lease.*"]}},
    )
    harmless = _lasting(
        3.0,
        {"delay": {"from": leader, "by": "1ms"}},
        {"duplicate": {"from": f"store-{number}", "kinds": ["raft.*"], "probability": "20%", "spread": "1ms"}},
        {"disk": {"targets": f"store-{number}", "way": "slow", "by": "1ms"}},
        {"loss": {"from": master, "to": "kind:proxy"}},
        {"clockJump": {"targets": master, "by": "5ms"}},
    )
    return harmful, [*harmless, *_lasting(0.01, {"pause": leader})]


def _harmless_on_worker(number: int, layout: Layout) -> list[Entry]:
    worker, kubelet, proxy = (f"{kind}-{number}" for kind in ("worker", "kubelet", "proxy"))
    long = _lasting(
        3.0,
        {"kill": proxy},
        {"isolate": proxy},
        {"partition": {"between": [[worker], [f"worker-{(number + 1) % WORKERS}"]]}},
        {"loss": {"from": kubelet, "kinds": ["event.*"]}},
        {"delay": {"from": kubelet, "by": "5ms"}},
        {"duplicate": {"from": kubelet, "kinds": ["lease.*"]}},
        {"clockJump": {"targets": worker, "by": "1s"}},
    )
    brief = _lasting(0.1, {"pause": kubelet}, {"isolate": worker})
    restarted = [pod for pod, place in layout.pods.items() if place == number and not pod.startswith("job-")]
    return [*long, *brief, *({"restart": f"pod:{pod}"} for pod in restarted[:1])]
