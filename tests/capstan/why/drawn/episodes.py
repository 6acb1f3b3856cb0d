"""Plays an episode in which a fault ends in parts, and later causes take its place.

The fault strikes two targets if it can. One of them returns, and then one is struck anew. The first fault is healed,
and at last the second. Each of these is followed by two moments, one before the cluster has reacted and one after."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from random import Random
from typing import Any, NamedTuple

import capstan
from capstan.scenario.actions import ACTIONS
from tests.capstan.why.drawn import faults
from tests.capstan.why.drawn.application import Application
from tests.capstan.why.drawn.harmless import fault_on_an_unused_link
from tests.capstan.why.drawn.inputs import Input, as_text, patch, strike
from tests.capstan.why.drawn.sequence import Played, Player, draw_options, wait_until_healthy
from tests.capstan.why.planted.application import node, selector, template

FAULTS_TAINT = "chaos/fault"
_TIMERS = {"node-monitor-grace-period": "20s", "default-toleration-seconds": "10s"}
_NOTICED, _EVICTED = 26, 42
"""Seconds after which a silent node is NotReady, and after which its pods are evicted."""


class Return(NamedTuple):
    """`targets` draws what a fault strikes, and `back` is the input that ends it for one of those."""

    targets: Callable[[Application], list[str]]
    back: Callable[[Application, str], Input]
    fields: Callable[[Application], dict[str, Any]] = lambda app: {}


def _workers(app: Application) -> list[str]:
    return app.random.sample(app.workers, 2)


def _machines(app: Application) -> list[str]:
    has_spare = app.cluster.spec.masters > 1 and app.random.random() < 0.7
    return app.random.sample(["master-0", "master-1", "master-2"], 2) if has_spare else _workers(app)


def _hosts_or_pods(app: Application) -> list[str]:
    if app.random.random() < 0.3:
        pods = [pod["metadata"] for pod in app.cluster.list("pods", app.namespace)]
        names = [pod["name"] for pod in pods if pod["labels"]["app"] == "everywhere"]
        return [f"pod:{app.namespace}/{name}" for name in app.random.sample(names, 2)]
    kinds = {"worker": ["kubelet", "kubelet", "proxy"], "master": ["store", "apiserver", "controller-manager"]}
    machines = [name.split("-") for name in _machines(app)]
    kind = app.random.choice(kinds[machines[0][0]])
    return [f"{kind}-{number}" for _, number in machines]


def _by(action: str) -> Callable[[Application, str], Input]:
    return lambda app, target: strike(app, action, {"targets": target})


def _uncordon(app: Application, worker: str) -> Input:
    return patch(app, node(worker), {"spec": {"unschedulable": None}})


def _untaint(app: Application, worker: str) -> Input:
    taints = app.cluster.get("Node", worker)["spec"].get("taints", [])
    return patch(app, node(worker), {"spec": {"taints": [each for each in taints if each["key"] != FAULTS_TAINT]}})


RETURNS = {
    "poweroff": Return(
        _machines, _by("poweron"), lambda app: {"way": app.random.choice(["abrupt"] * 3 + ["graceful"])}
    ),
    "kill": Return(_hosts_or_pods, _by("restart")),
    "pause": Return(_hosts_or_pods, _by("resume")),
    "cordon": Return(_workers, _uncordon),
    "drain": Return(_workers, _uncordon),
    "taint": Return(
        _workers, _untaint, lambda app: {"key": FAULTS_TAINT, "effect": app.random.choice(["NoSchedule", "NoExecute"])}
    ),
}
"""The faults that can end for one of their targets."""
EPISODES = list(dict.fromkeys([*RETURNS, *(action for action in faults.FAULTS if ACTIONS[action].reversible)]))


@contextmanager
def play_episode(action: str, seed: int) -> Iterator[Played]:
    random = Random(f"story {action} {seed}")
    options = draw_options(random) | {"timers": _TIMERS, "cloud": action == "cloud"}
    options |= {"masters": random.choice([1, 1, 1, 3]), "workers": 3}  # a small cluster keeps an episode cheap
    with capstan.Cluster.simulated(seed=seed, **options) as cluster:
        app = Application(cluster, random, [f"worker-{number}" for number in range(options["workers"])], most=1)
        targets = _install(app, RETURNS.get(action))
        yield _Episode(app, action, targets).play()


def _install(app: Application, partly: Return | None) -> list[str]:
    """Adds pods on all nodes, and pods that a field may send to a broken one. Returns the first fault's targets."""
    extras = {
        "everywhere": (len(app.workers), {}),
        "eager": (2, {"tolerations": [{"operator": "Exists", "effect": "NoSchedule"}]}),
        "pinned": (1, {"nodeName": app.random.choice(app.workers)}),
    }
    for name, (replicas, fields) in extras.items():
        ref = app.ref("Deployment", name)
        pods = template(ref, {"name": "main", "image": "nginx"}, **fields)
        app.manifests[ref] = app.manifest(ref, spec={"replicas": replicas, "selector": selector(ref), "template": pods})
    app.install()
    wait_until_healthy(app)
    return partly.targets(app) if partly else []


class _Episode:
    def __init__(self, app: Application, action: str, targets: list[str]) -> None:
        self._app, self._action, self._targets = app, action, targets
        self._player = Player(app)

    def play(self) -> Played:
        app, player = self._app, self._player
        player.do_harmless(fault_on_an_unused_link)
        if self._targets:
            fields = RETURNS[self._action].fields(app)
            first = player.carry_out(self._fault(self._action, self._targets, fields))
            app.cluster.sleep(app.random.choice([1, _NOTICED, _EVICTED]))
            self._then(RETURNS[self._action].back(app, self._targets[0]))
            if app.random.random() < 0.5:
                second = self._then(self._anew(self._targets[0]))
            else:  # it finds its work done, and has an effect only once the first is healed
                second = player.carry_out(self._fault(self._action, self._targets[1:], fields))
                app.cluster.sleep(1)
            self._then(first)
        else:
            self._then(self._then(faults.draw_of(app, self._action, lasting=0)))
            second = self._then(self._anew(app.random.choice(app.workers)))
        self._then(second)
        return player.played

    def _then(self, drawn: Input | None) -> Input | None:
        if drawn is None:
            return None
        self._app.cluster.sleep(0.5)  # the last moment has to lie before this input
        ending = self._player.carry_out(drawn)
        for seconds in (self._app.random.uniform(3, 8), self._app.random.choice([12, _NOTICED, _EVICTED])):
            self._player.take(self._app.cluster.time() + seconds, "moment")
        return ending

    def _anew(self, target: str) -> Input:
        if target.startswith("worker-"):
            action = self._app.random.choice(["poweroff", "isolate", "cordon", "taint"])
        else:
            action = self._app.random.choice(
                ["poweroff", "isolate"] if target.startswith("master-") else ["kill", "pause"]
            )
        return self._fault(action, [target], RETURNS[action].fields(self._app) if action in RETURNS else {})

    def _fault(self, action: str, targets: list[str], others: dict[str, Any]) -> Input:
        fields = {"targets": targets, **others}

        def carry_out() -> Input:
            fault = self._app.cluster.fault(action, **fields)
            return Input(f"heal {', '.join(fault.ids)}: {fault.name}", fault.heal)

        return Input(f"{action} {as_text(fields)}", carry_out)
