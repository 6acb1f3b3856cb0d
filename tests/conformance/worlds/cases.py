"""The cases of the comparison. They follow from the table of actions, so a new action or way gets rows by itself."""

import json
from dataclasses import dataclass
from itertools import product
from random import Random

from capstan.nemesis.actions.registry import ACTION_FUNCTIONS
from capstan.scenario import reader
from capstan.scenario.actions import ACTIONS
from capstan.scenario.model import ClusterShape
from cluster.base.errors import UsageError

POD = "web"
"""Each case has a new pod of this name on worker-0."""
TARGETS = {
    "pod": f"pod:{POD}",
    "node of a pod": f"nodes-of:app={POD}",
    "worker": "worker-0",
    "kubelet": "kubelet-0",
    "proxy": "proxy-0",
    "master": "master-{}",
    "store": "store-{}",
    "apiserver": "apiserver-{}",
    "controller manager": "controller-manager-{}",
    "scheduler": "scheduler-{}",
}
"""One target of each kind. The number is that of the last master."""
FIELDS = {
    "delay": {"by": "20ms"},
    "loss": {"probability": "1%"},
    "duplicate": {"probability": "10%"},
    "reorder": {"probability": "10%"},
    "corrupt": {"probability": "1%"},
    "bandwidth": {"rate": "10Mbit"},
    "dropNth": {"n": 50},
    "http": {"status": 503},
    "crashLoop": {"up": "1h"},
    "killAfter": {"kinds": "*"},
    "stress": {"memory": "1Mi"},
    "crashPoint": {"n": 1, "within": "1s"},
    "clockJump": {"by": "3s"},
    "clockDrift": {"rate": 1.01},
    "clockStrobe": {"by": "7s", "period": "700h"},
    "loseUnsynced": {"restart": "100ms"},
    "apply": {"object": {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "applied"}}},
    "scale": {"object": "deployment/idle", "replicas": 0},
    "patch": {"object": f"pod/{POD}", "patch": {"metadata": {"labels": {"patched": "yes"}}}},
    "setImage": {"object": f"pod/{POD}", "image": "nginx:1.27"},
}
"""What an action needs besides its target. A new action with a required field has no row until it is named here."""
FIELDS_OF_WAYS = {
    ("disk", "permissions"): {"mode": "400"},
    ("disk", "slow"): {"by": "5ms"},
    ("api", "slow"): {"by": "5ms"},
}
AIMS = ("targets", "to", "between")
VARIANTS = ("way", "disk")


@dataclass(frozen=True)
class Case:
    """One fault, or two that overlap. They begin in their order, and those that can be undone end in that of `ends`.

    A case that `is_alone` can leave a cluster changed for good, so it gets a new one with three masters.
    The entries of `setup` come first, and their effects are not compared."""

    name: str
    entries: tuple
    ends: tuple
    is_alone: bool = False
    setup: tuple = ()

    @property
    def actions(self):
        return [next(iter(entry)) for entry in self.entries]


def _is_alone(action, kind, variant):
    harms_data = variant in ("wipe", "flip", "lie") or action in ("loseUnsynced", "loseDisk")
    is_of_members = ACTIONS[action].group == "membership" or action in ("ambush", "restore")
    return ACTIONS[action].reshapes or is_of_members or (harms_data and kind in ("master", "store"))


def _setup(action, kind):
    """A follower that has lost a write which it had acknowledged stops for good, and chance decides whether a write
    meets the fault. A leader rejoins in either case, because its successor knows nothing of that write."""
    is_of_member = action == "loseUnsynced" and kind in ("master", "store")
    return ({"moveLeader": {"to": TARGETS["store"].format(2)}},) if is_of_member else ()


def _is_accepted(entry, masters):
    try:
        reader.entry(json.dumps(entry), ClusterShape(masters=masters, workers=2, addons=("cloud",)))
    except UsageError:
        return False
    return True


def _rows_of(action):
    fields = ACTIONS[action].fields
    aim = next((name for name in AIMS if name in fields), "")
    varied = next((name for name in VARIANTS if name in fields and fields[name].choices), "")
    if action == "restart":  # its ways are those of `poweroff`
        varied = "disk"
    for kind, variant in product(TARGETS if aim else [""], fields[varied].choices if varied else [""]):
        is_alone = _is_alone(action, kind, variant)
        given = FIELDS.get(action, {}) | FIELDS_OF_WAYS.get((action, variant), {})
        if varied:
            given[varied] = variant
        if aim:
            target = TARGETS[kind].format(2 if is_alone else 0)
            given[aim] = [[target], ["worker-1"]] if aim == "between" else target
        within = {"within": given.pop("within")} if "within" in given else {}
        entry = {action: given, **within}
        if _is_accepted(entry, 3 if is_alone else 1):
            name = " ".join(filter(None, (action, variant, kind and f"on {kind}")))
            yield Case(name, (entry,), (0,) if ACTIONS[action].reversible else (), is_alone, _setup(action, kind))


def table():
    """Returns a case for each action, in each of its ways, on each kind of target that it takes."""
    restored = Case("restore of a backup", ({"backup": {}}, {"restore": {}}), (), is_alone=True)
    return [*(case for action in ACTION_FUNCTIONS for case in _rows_of(action)), restored]


def _may_overlap(case):
    """Leaves out what one world refuses, and faults that strike at a time of their own."""
    action = case.actions[0]
    spec = ACTIONS[action]
    is_timed = action in ("killAfter", "loseUnsynced") or case.entries[0][action].get("way") not in (
        None,
        "slow",
        "abrupt",
    )
    return len(spec.worlds) == 2 and not spec.drifts and not case.is_alone and not is_timed


def _machine(case):
    return "master" if any(f"on {kind}" in case.name for kind in list(TARGETS)[5:]) else "worker"


def pairs(seed, count):
    """Draws pairs of faults on the same machine, of which the first lasts while the second begins.

    One of each pair holds or frees a host or a clock. The other is of any group that does not need the API."""
    rng, rows = Random(seed), [case for case in table() if _may_overlap(case)]
    holding = [case for case in rows if ACTIONS[case.actions[0]].group in ("process", "clock") or "power" in case.name]
    others = [case for case in rows if ACTIONS[case.actions[0]].group in ("network", "disk", "container")]
    drawn = []
    while len(drawn) < count:
        first, second = rng.sample([rng.choice(holding), rng.choice(holding if rng.random() < 0.8 else others)], 2)
        if not first.ends or _machine(first) != _machine(second):
            continue
        ends = tuple(rng.sample((0, 1), 2)) if second.ends else (0,)
        name = f"{len(drawn)}: {first.name}, then {second.name}; the {('first', 'second')[ends[0]]} ends first"
        drawn.append(Case(name, (*first.entries, *second.entries), ends))
    return drawn
