"""Draws a fault of each action that works on a simulated cluster, and the way in which it ends."""

from collections.abc import Callable
from typing import Any

import capstan
from capstan.scenario.actions import ACTIONS, API_FAULTS, PARTITION_SHAPES
from cluster.faults.rules import POD
from tests.capstan.why.drawn.application import Application
from tests.capstan.why.drawn.inputs import Input, as_text, strike

Fields = dict[str, Any]
LEADERS = ("leader:store", "leader:scheduler", "leader:controller-manager")
ENDED_BY = {"kill": "restart", "pause": "resume", "poweroff": "poweron"}
"""The action that ends each of these faults, as `heal` does too."""


def _one(app: Application, *choices: Any) -> Any:
    return app.random.choice(choices)


def _worker(app: Application) -> str:
    return app.random.choice(app.workers)


def _workers(app: Application) -> str:
    zone = app.random.choice(app.cluster.spec.zones)
    return _one(app, _worker(app), _worker(app), _worker(app), f"zone:{zone}", "one of workers")


def _machines(app: Application) -> str:
    if app.random.random() < 0.75:
        return _workers(app)
    return _one(app, f"master-{app.random.randrange(app.cluster.spec.masters)}", f"machine of {_one(app, *LEADERS)}")


def _hosts(app: Application) -> str:
    kubelet, proxy = (_worker(app).replace("worker", kind) for kind in ("kubelet", "proxy"))
    component = _one(app, "store", "apiserver", "scheduler", "controller-manager")
    on_master = f"{component}-{app.random.randrange(app.cluster.spec.masters)}"
    return _one(app, kubelet, kubelet, kubelet, proxy, on_master, f"kind:{component}", *LEADERS)


def _pods(app: Application) -> str:
    return _one(app, "", "one of ") + app.pods_of_a_workload()


def _hosts_or_pods(app: Application) -> str:
    return _pods(app) if app.random.random() < 0.25 else _hosts(app)


def _link(app: Application, **fields: Any) -> Fields:
    return {_one(app, "from", "from", "to"): _one(app, _machines(app), _hosts(app)), **fields}


def _partition(app: Application) -> Fields:
    if app.cluster.spec.masters > 1 and app.random.random() < 0.3:
        return {"shape": _one(app, *PARTITION_SHAPES)}
    return {"between": [[_workers(app)], ["masters"]], "oneWay": app.random.random() < 0.25}


def _stress(app: Application) -> Fields:
    return {"targets": _pods(app), **_one(app, {"memory": "400Mi"}, {"memoryPercent": 120}, {"cpu": "1"})}


def _disk(app: Application) -> Fields:
    target = _one(app, "leader:store", "one of members", "members")
    return {"targets": target, "way": _one(app, "full", "write-error", "sync-error", "slow")}


def _api(app: Application) -> Fields:
    kinds = _one(app, ["Pod"], ["Lease"], ["Node"], ["ReplicaSet"], ["EndpointSlice"])
    return {"way": _one(app, *API_FAULTS), "kinds": kinds, "probability": _one(app, "50%", "100%")}


def _cloud(app: Application) -> Fields | None:
    return {"way": _one(app, "slow", "refuse", "lie")} if app.cluster.spec.cloud else None


def _member(app: Application, field: str = "targets") -> Fields | None:
    return {field: "follower:store"} if app.cluster.spec.masters > 1 else None


FAULTS: dict[str, Callable[[Application], Fields | None]] = {
    "partition": _partition,
    "isolate": lambda app: {
        "targets": _one(app, _machines(app), _hosts(app)),
        "direction": _one(app, "both", "both", "in", "out"),
    },
    "delay": lambda app: _link(app, by=_one(app, "200ms", "3s", "12s")),
    "loss": lambda app: _link(app, probability=_one(app, "30%", "90%", "100%")),
    "duplicate": lambda app: _link(app, probability="30%"),
    "reorder": _link,
    "corrupt": lambda app: _link(app, probability=_one(app, "50%", "100%")),
    "bandwidth": lambda app: _link(app, rate=_one(app, "100B", "10KB")),
    "dropNth": lambda app: _link(app, n=app.random.randint(1, 5), thenEvery=_one(app, 0, 2)),
    "kill": lambda app: {"targets": _hosts_or_pods(app)},
    "pause": lambda app: {"targets": _hosts_or_pods(app)},
    "restart": lambda app: {"targets": _hosts_or_pods(app)},
    "crashLoop": lambda app: {"targets": _hosts_or_pods(app), "up": _one(app, "4s", "9s")},
    "killAfter": lambda app: {"targets": _hosts(app), "kinds": ["*"], "n": 3, "restart": _one(app, "0s", "20s")},
    "stress": _stress,
    "idle": lambda app: {"targets": _pods(app)},
    "poweroff": lambda app: {"targets": _machines(app), "way": _one(app, "abrupt", "abrupt", "abrupt", "graceful")},
    "runtime": lambda app: {"targets": _workers(app), "way": _one(app, "down", "hang")},
    "join": lambda app: {"workers": 1},
    "leave": lambda app: {"targets": _worker(app)},
    "cordon": lambda app: {"targets": _workers(app)},
    "drain": lambda app: {"targets": _worker(app)},
    "evict": lambda app: {"targets": _pods(app)},
    "clockJump": lambda app: {"targets": _machines(app), "by": _one(app, "-10m", "45s", "10m")},
    "clockDrift": lambda app: {"targets": _machines(app), "rate": _one(app, 0.1, 0.5, 2.0)},
    "clockStrobe": lambda app: {"targets": _machines(app), "by": "60s", "period": "7s"},
    "disk": _disk,
    "loseUnsynced": lambda app: {"targets": _one(app, _worker(app), "one of members"), "restart": "5s"},
    "grow": lambda app: {"members": 1},
    "shrink": _member,
    "replaceMember": _member,
    "moveLeader": lambda app: _member(app, "to"),
    "alarm": lambda app: {},
    "api": _api,
    "cloud": _cloud,
}
WEIGHTS = {"poweroff": 10, "kill": 6, "partition": 5, "isolate": 4, "pause": 3, "drain": 3, "cordon": 2, "cloud": 2}
"""The faults that users inject most are drawn more often than the others, which have the weight 1."""

NOT_DRAWN = {
    "it needs real processes": ("reset", "halfOpen", "dns", "http", "crashPoint"),
    "only the timeline of a run may have it": ("ambush", "loseDisk"),
    "it orders or describes a timeline, and changes nothing": ("wait", "await", "parallel", "sequence", "say"),
    "it takes back the inputs before it, and tests/scenarios/test_restores.py has its answers": ("backup", "restore"),
    "the cluster has no added hosts": ("call",),
    "`edits` draws the same taints as the user's own writes": ("taint",),
    "simulated pods write no files": ("sync",),
}
"""The actions that are neither drawn here nor in `edits`, by the reason."""


def draw(app: Application) -> Input | None:
    [action] = app.random.choices(list(FAULTS), [WEIGHTS.get(action, 1) for action in FAULTS])
    return draw_of(app, action)


def draw_of(app: Application, action: str, lasting: float | None = None) -> Input | None:
    fields = FAULTS[action](app)
    if fields is None:
        return None
    if not ACTIONS[action].reversible:
        return strike(app, action, fields, **({"within": "10s"} if ACTIONS[action].gives_up else {}))
    if lasting is None:
        lasting = round(app.random.uniform(5, 80), 1) if app.random.random() < 0.35 else 0

    def carry_out() -> Input | None:
        fault = app.cluster.fault(action, lasting=lasting, **fields)
        return None if lasting else _ending(app, action, fault)

    return Input(f"{action} {as_text(fields)}" + (f" for {lasting} s" if lasting else ""), carry_out)


def _ending(app: Application, action: str, fault: capstan.Fault) -> Input:
    # The role that the fault has named may mean another host by now, so the ending names what was struck.
    struck = [name for name in fault.targets if not name.startswith(POD)]
    if action == "poweroff":
        struck = [name for name in struck if name.startswith(("worker-", "master-"))]
    if action in ENDED_BY and struck and app.random.random() < 0.5:
        return strike(app, ENDED_BY[action], {"targets": struck})
    return Input(f"heal {', '.join(fault.ids)}: {fault.name}", fault.heal)
