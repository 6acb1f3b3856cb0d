"""A recipe for each command and each action that changes a simulated cluster, and a reason for each that does not.

`tests/proc/test_sequences.py` holds both tables against the table of commands and the table of actions.
"""

import json
import shlex
from collections.abc import Callable
from dataclasses import dataclass
from random import Random

import click

from capstan.cli.main import cli
from capstan.scenario.actions import ACTIONS


@dataclass
class Draw:
    """What a recipe may choose from. `state` is a `states.State` of the cluster as it is now."""

    rng: Random
    state: object

    def pick(self, *choices):
        return self.rng.choice(choices)

    def _hosts(self, *kinds):
        return [name for name in sorted(self.state.hosts) if name.rpartition("-")[0] in kinds]

    def _numbered(self, kind, host_kind):
        return self.pick(*(f"{kind}-{name.rpartition('-')[2]}" for name in self._hosts(host_kind)))

    def worker(self):
        return self._numbered("worker", "kubelet")

    def member(self):
        return self.pick(*self._hosts("store"))

    def new_member(self):
        return f"store-{max(int(name.rpartition('-')[2]) for name in self._hosts('store')) + self.pick(1, 1, 1, 3)}"

    def _has_spare_masters(self):
        return len(self._hosts("apiserver")) > 1

    def machine(self):
        return (
            self.pick(self.worker(), self._numbered("master", "apiserver"))
            if self._has_spare_masters()
            else self.worker()
        )

    def host(self):
        """A cluster with one master keeps its store and its apiserver, or most later commands would only time out."""
        spare = ("store", "apiserver") if self._has_spare_masters() else ()
        return self.pick(*self._hosts("kubelet", "proxy", "scheduler", "controller-manager", *spare))

    def pod(self, *prefixes):
        names = [pod["metadata"]["name"] for pod in self.state.objects["Pod"]]
        return self.pick(*[name for name in names if name.startswith(prefixes or ("web-", "db-"))] or ["db-0"])

    def pods(self):
        return self.pick(f"pod:{self.pod()}", "pods:app=web", "one of pods:app=web")

    def process(self):
        """Returns a target for `kill` and its like."""
        return self.pick(self.host(), self.host(), self.worker(), self.pods(), "one of kind:proxy", "leader:scheduler")

    def end(self):
        """Returns a target for a fault of the network."""
        return self.pick(self.machine(), self.host(), "one of workers", self.pods())

    def lasting(self):
        return self.pick("", "", " --for 1s", " --for 2m")

    def name(self, prefix):
        return f"{prefix}-{self.rng.randrange(10_000)}"

    def fault(self):
        return self.pick(*[row["id"] for row in self.state.faults] or ["--all"])


Recipe = Callable[[Draw], list[str]]
"""Returns command lines. Those before the last prepare what the last one needs."""


def _after(first, second, choose):
    """Returns the recipe of two commands that share one drawn word."""

    def recipe(d):
        word = shlex.quote(choose(d))
        return [first.format(word), second.format(word)]

    return recipe


def _one(line):
    return lambda d: [line(d)]


def _strike(entry, lasts=True):
    return lambda d: [f"strike {shlex.quote(json.dumps(entry(d)))}" + (d.pick(" --for 300ms", " --for 1s") * lasts)]


def _once(entry):
    return _strike(entry, lasts=False)


def _on_links(action, **fields):
    return _strike(lambda d: {action: {d.pick("from", "to"): d.end(), **fields}})


def _definite_process(d):
    return d.pick(d.host(), d.worker(), f"pod:{d.pod()}")


def _config_map(name, **data):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}, "data": data}


COMMANDS: dict[str, list[Recipe]] = {
    "node": [
        lambda d: ["node add"],
        lambda d: [f"node add worker-{d.pick(5, 7)}"],
        lambda d: [f"node remove {d.worker()}"],
        _after("node remove {}", "node add {}", Draw.worker),
    ],
    "apply": [
        lambda d: ["apply -f shop.yaml", "apply -f shop-2.yaml"],
        lambda d: ["apply -f widget.yaml", d.pick("label widget one a=b", "delete widget one --no-wait")],
    ],
    "create": [
        _one(lambda d: f"create deployment {d.name('app')} --image nginx --replicas {d.pick(1, 2)}"),
        _one(lambda d: f"create {d.pick('configmap', 'secret generic')} {d.name('settings')} --from-literal a=b"),
        _one(lambda d: f"create namespace {d.name('space')}"),
    ],
    "delete": [
        _one(lambda d: f"delete pod {d.pod()} --no-wait{d.pick('', ' --force --grace-period 0')}"),
        _one(lambda d: f"delete {d.pick('deployment web', 'statefulset db', 'pods -l app=web')} --no-wait"),
        lambda d: ["delete deployment web --cascade orphan --no-wait"],
        lambda d: ["delete lease kube-scheduler -n kube-system --no-wait"],
    ],
    "scale": [_one(lambda d: f"scale {d.pick('deployment/web', 'statefulset/db')} --replicas {d.pick(0, 2, 3, 4)}")],
    "label": [
        _after("label node {} disk=ssd --overwrite", "label node {} disk-", Draw.worker),
        _one(lambda d: f"label pod {d.pod()} {d.name('mark')}=yes"),
        lambda d: ["label deployment web app-"],
    ],
    "rollout": [
        lambda d: ["rollout restart deployment/web", "time step 1s", "rollout undo deployment/web"],
        lambda d: ["rollout pause deployment/web", "rollout resume deployment/web"],
    ],
    "container run": [_one(lambda d: f"container run -d --name {d.name('box')} nginx")],
    "container rm": [_after("container run -d --name {} nginx", "container rm -f {}", lambda d: d.name("box"))],
    "kill": [_one(lambda d: f"kill '{d.process()}'{d.lasting()}")],
    "pause": [_one(lambda d: f"pause '{d.process()}'{d.lasting()}")],
    "resume": [_after("pause {}", "resume {}", _definite_process)],
    "restart": [
        _one(lambda d: f"restart '{d.process()}'"),
        _one(lambda d: f"restart {d.pick('leader:store', d.worker() + ' --graceful')}"),
        _after("kill {}", "restart {}", _definite_process),
        _after("pause {}", "restart {}", Draw.host),
    ],
    "poweroff": [_one(lambda d: f"poweroff {d.machine()}{d.pick('', ' --graceful')}{d.lasting()}")],
    "poweron": [_after("poweroff {}", "poweron {}", Draw.machine)],
    "partition": [_one(lambda d: f"partition '{d.machine()} | rest'{d.pick('', ' --one-way')}{d.lasting()}")],
    "isolate": [_one(lambda d: f"isolate '{d.end()}'{d.lasting()}")],
    "delay": [_one(lambda d: f"delay 5ms {d.pick('--from', '--to')} '{d.end()}'{d.lasting()}")],
    "loss": [_one(lambda d: f"loss 100% --kind 'node.*' --from '{d.end()}'{d.lasting()}")],
    "heal": [
        _one(lambda d: f"heal {d.fault()}"),
        lambda d: [f"isolate {d.worker()}", f"kill {d.host()}", d.pick("heal", "heal --all")],
        lambda d: [kill := f"kill {d.host()}", "heal --all", kill],
    ],
    "run": [lambda d: ["run small.yaml --cluster dev --out " + d.name("run")]],
    "cap": [lambda d: ["cap --cluster dev --seconds 1"]],
    "store alarm": [lambda d: ["store alarm clear"]],
    "store compact": [lambda d: ["store compact --keep-revisions 5"]],
    "store lease": [lambda d: ["store lease grant 60"]],
    "store quota": [lambda d: ["store quota 100000000"]],
    "store move-leader": [_one(lambda d: f"store move-leader {d.member()}")],
    "store member add": [_one(lambda d: f"store member add {d.new_member()}")],
    "store member promote": [_after("store member add {} --learner", "store member promote {}", Draw.new_member)],
    "store member remove": [_one(lambda d: f"store member remove {d.member()}")],
    "store member replace": [_one(lambda d: f"store member replace {d.member()} {d.new_member()}")],
}
"""`strike` has the recipes of `STRIKES`."""

STRIKES: dict[str, list[Recipe]] = {
    "partition": [
        _strike(lambda d: {"partition": "one of workers | rest"}),
        _strike(lambda d: {"partition": {"shape": d.pick("halves", "majorities-ring", "bridge"), "of": "workers"}}),
    ],
    "isolate": [_strike(lambda d: {"isolate": d.end()})],
    "delay": [_on_links("delay", by="10ms")],
    "loss": [_on_links("loss", probability="20%")],
    "duplicate": [_on_links("duplicate")],
    "reorder": [_on_links("reorder")],
    "corrupt": [_on_links("corrupt", probability="20%")],
    "bandwidth": [_on_links("bandwidth", rate="1MB")],
    "dropNth": [_on_links("dropNth", n=2)],
    "kill": [_strike(lambda d: {"kill": d.process()})],
    "pause": [_strike(lambda d: {"pause": d.process()})],
    "resume": [_after("pause {}", "strike 'resume: '{}", Draw.host)],
    "restart": [_once(lambda d: {"restart": d.process()})],
    "crashLoop": [_strike(lambda d: {"crashLoop": {"targets": "one of kind:proxy", "up": "700ms"}})],
    "killAfter": [_strike(lambda d: {"killAfter": {"targets": "leader:scheduler", "kinds": "*", "restart": "100ms"}})],
    "stress": [_strike(lambda d: {"stress": {"targets": d.pods(), "cpu": "500m"}})],
    "idle": [_strike(lambda d: {"idle": d.pods()})],
    "poweroff": [_strike(lambda d: {"poweroff": d.pick(d.machine(), f"node-of:{d.pod()}")})],
    "poweron": [_after("poweroff {}", "strike 'poweron: '{}", Draw.worker)],
    "runtime": [_strike(lambda d: {"runtime": "one of workers"})],
    "join": [_once(lambda d: {"join": d.pick(1, 2)})],
    "leave": [_once(lambda d: {"leave": "one of workers"})],
    "cordon": [_strike(lambda d: {"cordon": "one of workers"})],
    "drain": [_strike(lambda d: {"drain": "one of workers", "within": "3s"})],
    "evict": [_once(lambda d: {"evict": d.pods(), "within": "3s"})],
    "clockJump": [_strike(lambda d: {"clockJump": {"targets": d.machine(), "by": "2s"}})],
    "clockDrift": [_strike(lambda d: {"clockDrift": {"targets": d.machine(), "rate": 1.1}})],
    "clockStrobe": [_strike(lambda d: {"clockStrobe": {"targets": d.machine(), "by": "1s"}})],
    "disk": [_strike(lambda d: {"disk": {"targets": d.member(), "way": "slow", "by": "5ms"}})],
    # Whether a member of the store would halt after it depends on single messages, which a scenario does not repeat.
    "loseUnsynced": [_strike(lambda d: {"loseUnsynced": {"targets": "one of kind:kubelet", "restart": "100ms"}})],
    "grow": [_once(lambda d: {"grow": 1})],
    "shrink": [_once(lambda d: {"shrink": "follower:store"})],
    "replaceMember": [_once(lambda d: {"replaceMember": "one of members"})],
    "moveLeader": [_once(lambda d: {"moveLeader": None})],
    "alarm": [_strike(lambda d: {"alarm": None})],
    "api": [_strike(lambda d: {"api": {"way": "slow", "by": "10ms"}})],
    "cloud": [_strike(lambda d: {"cloud": "slow"})],
    "apply": [_once(lambda d: {"apply": {"object": _config_map("settings", **{d.name("key"): "1"})}})],
    "delete": [
        _once(lambda d: {"delete": d.pods()}),
        _once(lambda d: {"delete": {"kind": "Pod", "name": d.pod()}}),
    ],
    "scale": [_once(lambda d: {"scale": {"object": "deployment/web", "replicas": d.pick(1, 5)}})],
    "patch": [_once(lambda d: {"patch": {"object": "deployment/web", "patch": {"spec": {"minReadySeconds": 1}}}})],
    "setImage": [_once(lambda d: {"setImage": {"object": "deployment/web", "image": "nginx:1.27"}})],
    "parallel": [_once(lambda d: {"parallel": [{"restart": d.host()}, {"isolate": d.worker(), "for": "1s"}]})],
    "sequence": [_once(lambda d: {"sequence": [{"kill": d.host(), "for": "1s"}, {"restart": "one of kind:proxy"}]})],
    "heal": [_once(lambda d: {"sequence": [{"kill": d.host(), "for": "9s"}, {"heal": None, "after": "200ms"}]})],
}

KUBECTL: list[Recipe] = [
    _one(lambda d: f"kubectl drain {d.worker()} --force --timeout 20s"),
    _after("kubectl cordon {}", "kubectl uncordon {}", Draw.worker),
    _after("kubectl taint node {} a=b:NoSchedule", "kubectl taint node {} a-", Draw.worker),
    lambda d: ["kubectl annotate deployment web note=1 --overwrite"],
    lambda d: ["kubectl set env deployment/web A=1", "kubectl set env deployment/web A-"],
    lambda d: ["kubectl apply --validate=false -f shop.yaml", "kubectl apply --validate=false -f shop-2.yaml"],
    lambda d: ["apply -f shop.yaml", "kubectl replace --validate=false -f shop-2.yaml"],
    lambda d: ["""kubectl patch deployment web --type json -p '[{"op": "remove", "path": "/metadata/labels"}]'"""],
]
"""These are drawn if kubectl is installed."""

_WITH_THREE_MASTERS = (
    *("cap", "store move-leader", "store member remove", "store member replace"),
    *(f"strike {name}" for name in ("shrink", "replaceMember", "moveLeader", "cloud")),
)
"""The cluster with three masters also has a cloud."""


def _because(reason, names):
    return dict.fromkeys(names.split(", "), reason)


OTHER_COMMANDS = {
    **_because(
        "it only looks at the cluster",
        "status, ls, why, get, describe, placement, top, logs, faults, policy table, federation status, "
        "container logs, container port, container ps, container stats, store backup, store conflicts, "
        "store hash, store member list, store status, certs check-expiration, time show, time log, time compare, "
        "time choices",
    ),
    **_because("browser/test_choices.py has sequences of its own, which are undone and saved", "time choose"),
    **_because(
        "it moves the time, or is what the sequences test",
        "time stop, time run, time step, time until, time back, time redo, time save",
    ),
    **_because(
        "it begins or ends a cluster, with its log of inputs",
        "up, down, lab up, federation up, federation down, store restore",
    ),
    **_because("simulated containers only answer commands that read", "exec, container exec"),
    **_because("it mends only the files of a cluster that is up", "doctor"),
    **_because("its clicks are strikes and heals", "ui"),
    **_because(
        "a simulated cluster that is up refuses it",
        "run-on, trace, survive, store recover, certs renew, federation join, federation leave, secrets discard, "
        "secrets forget, secrets import, secrets keys, secrets rotate",
    ),
    **_because(
        "a round of the gym refuses `time back`, `time log` and `time save`",
        "gym answer, gym causes, gym check, gym give-up, gym hint, gym list, gym repair, gym result, gym start",
    ),
    **_because(
        "it has clusters of its own",
        "tour, hunt, sweep, replay, check-operator, failures, zoo, bench, lab check, lab grade, lab run, lab verify",
    ),
    **_because(
        "it needs no cluster",
        "image build, image inspect, image load, image ls, image prune, image pull, image rm, image tag, "
        "scenario check, scenario convert, scenario list, scenario schema, scenario show, report, export, check, "
        "lab gradescope, lab list, lab new, lab pack, lab start, store verify, compile, install, help, version, "
        "completion",
    ),
}
OTHER_ACTIONS = {
    **{name: "it needs real processes" for name, spec in ACTIONS.items() if "sim" not in spec.worlds},
    **_because("it looks inside the store's members, which only a run's own cluster allows", "loseDisk, ambush"),
    **_because("it changes nothing that a simulated cluster has", "wait, await, say, sync"),
    **_because("the cluster holds it in the same way as `cordon`, which is drawn", "taint"),
    **_because("a saved scenario leaves a restore out, since it lacks the backup", "backup, restore"),
    **_because("it needs added hosts, which tests/cluster/own_hosts has", "call"),
}


def all_commands(group=cli, path=()):
    """Yields the whole name of each command, such as `store member add`."""
    context = click.Context(group)
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        if isinstance(command, click.Group):
            yield from all_commands(command, (*path, name))
        else:
            yield " ".join((*path, name))


def needs_three_masters(name):
    return name.partition("/")[0] in _WITH_THREE_MASTERS


def all_recipes(with_kubectl):
    """Returns each recipe with a name, which is that of its command and its number, such as `strike kill/0`."""
    tables = {**COMMANDS, **{f"strike {name}": recipes for name, recipes in STRIKES.items()}}
    tables["kubectl"] = KUBECTL if with_kubectl else []
    return [(f"{name}/{at}", recipe) for name, recipes in tables.items() for at, recipe in enumerate(recipes)]


def _workload(kind, name, replicas, container=None, labels=None, **spec):
    pod = {"containers": [{"name": "nginx", "image": "nginx", **(container or {})}], "terminationGracePeriodSeconds": 1}
    return {
        "apiVersion": "apps/v1",
        "kind": kind,
        "metadata": {"name": name, "labels": {"app": name, **(labels or {})}},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": {"app": name}},
            "template": {"metadata": {"labels": {"app": name}}, "spec": pod},
            **spec,
        },
    }


_WIDGETS = {
    "apiVersion": "apiextensions.k8s.io/v1",
    "kind": "CustomResourceDefinition",
    "metadata": {"name": "widgets.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "widgets", "kind": "Widget"},
        "versions": [
            {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
        ],
    },
}
FILES = {
    "start.yaml": [_workload("Deployment", "web", 3), _workload("StatefulSet", "db", 1, serviceName="db")],
    "shop.yaml": [
        _workload("Deployment", "shop", 1, {"env": [{"name": "A", "value": "1"}]}, {"tier": "front"}),
        _config_map("shop", a="1", b="2"),
    ],
    "shop-2.yaml": [_workload("Deployment", "shop", 2), _config_map("shop", a="3")],
    "widget.yaml": [_WIDGETS, {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "one"}}],
    "small.yaml": [
        {
            "capstan": 1,
            "name": "small",
            "timeline": [{"kill": "one of kind:proxy", "for": "300ms"}],
            "settle": "0s",
            "checks": ["faults-hit"],
        }
    ],
}
"""The documents of each file in the cluster's folder. Every sequence begins with `start.yaml` applied."""
