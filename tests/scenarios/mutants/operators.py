"""The mistakes that people make in an experiment, each as a function from its document to changed documents."""

import json
import re
import zlib
from copy import deepcopy
from dataclasses import dataclass
from functools import reduce
from operator import getitem

from tests.scenarios.mutants.experiments import EXPERIMENTS, LOCALHOST, Experiment

TARGET = re.compile(r"(pods|node-of|zone-of):shop/app=web")
OTHER_TARGETS = {
    "its pods": "pods:shop/app=web",
    "its nodes": "nodes-of:shop/app=web",
    "its kubelet": "kubelet-0",
    "another node": "worker-1",
    "the masters": "masters",
    "the store's leader": "leader:store",
    "the add-ons": "pods:kube-system/",
}
BYSTANDERS = {"another label": ("web", "blog"), "another namespace": ("shop", "default")}
SIMILAR_ACTIONS = {
    "kill": ("pause", "resume"),
    "pause": ("kill",),
    "restart": ("pause", "evict"),
    "poweroff": ("kill", "isolate", "cordon"),
    "drain": ("cordon",),
}
BUDGET = {
    "apiVersion": "policy/v1",
    "kind": "PodDisruptionBudget",
    "metadata": {"name": "web", "namespace": "shop"},
    "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}},
}
AT_LEAST = r'"((?:operations|endpoints|deployment)[^"]*) >= (\d+)"'
SPELLINGS = {
    "with >": (AT_LEAST, lambda m: f'"{m[1]} > {int(m[2]) - 1}"'),
    "with not": (AT_LEAST, lambda m: f'"not {m[1]} < {m[2]}"'),
    "with != 0": (r' >= 1"', ' != 0"'),
    "in capitals": (r" (ok|failed|answering|updated) >=", lambda m: m[0].upper()),
    "with all of": (TARGET, r"all of \g<0>"),
    "in other units": (r'"(\d+)(s|%)"', lambda m: f'"{m[1]}000ms"' if m[2] == "s" else str(int(m[1]) / 100)),
}
DATABASE = ("cluster", "objects", 1, "spec")
"""The place of the application's StatefulSet in an experiment on containers."""
CLIENT_MISTAKES = {
    "acknowledges what it never sent": """*'"write"'*|*'"add"'*) answer ok; continue;;""",
    "answers unknown for each write": """*'"write"'*|*'"add"'*) answer unknown; continue;;""",
    "answers fail for each read": """*'"read"'*) answer fail; continue;;""",
}
"""Each is a branch of the client's `case`, which comes before the others."""
ANSWER = """answer() { echo "${request%\\}}, \\"type\\": \\"$1\\", \\"error\\": \\"a mistake\\"}"; }"""
_GONE = object()


@dataclass(frozen=True)
class Mutant:
    """If it `is_equivalent`, it says the same as its experiment in other words."""

    experiment: Experiment
    mistake: str
    document: dict
    is_equivalent: bool = False

    def __str__(self):
        return f"{self.experiment.name}: {self.mistake}"


def _at(document, path):
    return reduce(getitem, path, document)


def _with(document, path, value):
    changed = deepcopy(document)
    if value is _GONE:
        del _at(changed, path[:-1])[path[-1]]
    else:
        _at(changed, path[:-1])[path[-1]] = value
    return changed


def _rewritten(document, path, pattern, new):
    """Returns the document with a pattern replaced in the JSON text of one part."""
    return _with(document, path, json.loads(re.sub(pattern, new, json.dumps(_at(document, path)))))


def _fault(document):
    """Returns the path of the entry that strikes, and its action."""
    if "chaos" in document:
        return ("chaos", "spec"), ""
    actions = [next(iter(entry)) for entry in document["timeline"]]
    return next((("timeline", at), each) for at, each in enumerate(actions) if each not in ("wait", "await"))


def _paths(part, path=()):
    """Yields the path of each field, and of each item of a list that has several. A command stays whole."""
    if isinstance(part, dict | list) and path[-1:] != ("command",):
        for key in part if isinstance(part, dict) else range(len(part)):
            if len(part) > 1:  # to drop the only one is to drop the whole
                yield (*path, key)
            yield from _paths(part[key], (*path, key))


def drop_a_field(document):
    for path in _paths(document):
        yield f"without {'.'.join(map(str, path))}", _with(document, path, _GONE)


def aim_elsewhere(document):
    path, action = _fault(document)
    for name, target in OTHER_TARGETS.items():
        yield f"aimed at {name}", _rewritten(document, path, TARGET, target)
    for name, (own, other) in BYSTANDERS.items():
        changed = _rewritten(document, path, rf"\b{own}\b", other)
        yield f"aimed at {name}", changed
        if action in ("isolate", "partition"):  # these hit only a bystander that has clients
            visitors = {**_rewritten(document, ("workload",), rf"\b{own}\b", other)["workload"], "name": "visitors"}
            yield f"aimed at {name} that has clients", _with(changed, ("workload",), [document["workload"], visitors])
    if "chaos" in document:
        etcd = {"namespaces": ["kube-system"], "labelSelectors": {"component": "etcd"}}
        yield "aimed at the masters", _with(document, (*path, "selector"), etcd)
    if action == "partition":
        halves = _with(document, (*path, action), {"shape": "halves"})
        yield "with a shape", _with(halves, ("cluster", "masters"), 3) if "cluster" in halves else halves


def take_a_similar_action(document):
    path, action = _fault(document)
    for other in SIMILAR_ACTIONS.get(action, ()):
        entry = {other if key == action else key: value for key, value in _at(document, path).items()}
        yield f"{other} instead", _with(document, path, {key: entry[key] for key in entry if key != "within"})
    if action in ("kill", "restart"):
        on_node = _rewritten(document, path, TARGET, OTHER_TARGETS["its nodes"])
        yield "its node's disk is wiped instead", _with(on_node, (*path, "disk"), "wipe")
    if action == "setImage":
        yield "with the image that it has", _rewritten(document, path, r"1\.27", "1.26")
        patch = {"object": "deployment/web", "namespace": "shop", "patch": {"metadata": {"annotations": {"a": "b"}}}}
        yield "the Deployment is annotated, and not its template", _with(document, path, {"patch": patch})
    if action == "drain":
        objects = [*document["cluster"]["objects"], BUDGET]
        yield "a budget keeps the pod", _with(document, ("cluster", "objects"), objects)


def point_the_clients_elsewhere(document):
    path = ("url",) if "chaos" in document else ("workload",)
    for name, (own, other) in BYSTANDERS.items():
        yield f"the clients ask {name}", _rewritten(document, path, rf"\b{own}\b", other)
    yield "the clients ask localhost", _rewritten(document, path, r"\w+\.shop/7000", LOCALHOST)
    if "workload" in document:
        yield "the clients run on its node", _with(document, (*path, "at"), "worker-0")
        yield "the clients ask the store", _with(document, path, "register")
    if "cluster" in document:
        yield "the clients seldom ask", _with(document, path, {**document["workload"], "clients": 1, "rate": 0.1})


def cut_the_fault_short(document):
    path, _ = _fault(document)
    yield "milliseconds for seconds", _rewritten(document, path, r'("(?:for|duration)": "\d+)s"', r'\1ms"')
    if "timeline" in document:
        at, timeline = path[1], document["timeline"]
        entry = {key: value for key, value in timeline[at].items() if key != "blocking"}
        yield "healed at once", _with(document, ("timeline",), [*timeline[:at], entry, "heal", *timeline[at + 1 :]])
        yield "left to chance", _with(document, (*path, "chance"), "1%")


def judge_something_else(document):
    if "checks" in document:
        for check in ("faults-hit", "steady-state", "one-leader-per-term", "replicas-reached"):
            yield f"checked by {check} alone", _with(document, ("checks",), [check])


def _has_own_client(document):
    return "client" in document.get("workload", ())


def mistime_the_fault(document):
    if not _has_own_client(document):
        return
    (_, at), _ = _fault(document)
    timeline = document["timeline"]
    early = _with(document, ("timeline",), [timeline[at], *timeline[:at], *timeline[at + 1 :]])
    yield "struck first", early
    # The first fault waits for one answer, which is then that of a read.
    shares = {"reads": "90%", "writes": "10%", "swaps": 0} if document["workload"]["type"] == "register" else {}
    yield "struck before the first write", _with(early, ("workload", "options"), shares or {"reads": "90%"})
    yield "struck last", _with(document, ("timeline",), [*timeline[:at], *timeline[at + 1 :], timeline[at]])


def spare_the_disk(document):
    path, action = _fault(document)
    if action != "poweroff" or not _has_own_client(document):
        return
    yield "what was not synced is kept", _with(document, (*path, "unsynced"), "kept")
    yield "its node is rebooted instead", _with(document, path, {"restart": "worker-0"})
    yield "its container is restarted instead", _with(document, path, {"restart": "pods:shop/app=web"})
    yield "volumes are not tracked", _with(document, ("cluster", "trackVolumes"), False)
    wipe = {"disk": "pods:shop/app=web", "way": "wipe"}
    yield "its volume is wiped while it runs", _with(document, path, wipe)


def mount_wrongly(document):
    if "volumeClaimTemplates" not in json.dumps(document):
        return
    pod = (*DATABASE, "template", "spec")
    mount = (*pod, "containers", 0, "volumeMounts")
    yield "the volume is mounted elsewhere", _with(document, (*mount, 0, "mountPath"), "/date")
    yield "the volume is not mounted", _with(document, mount, _GONE)
    yield "the volume is read-only", _with(document, (*mount, 0, "readOnly"), True)
    unclaimed = _with(document, (*DATABASE, "volumeClaimTemplates"), _GONE)
    for name, folder in {"an emptyDir": {}, "in memory": {"medium": "Memory"}}.items():
        yield f"the volume is {name}", _with(unclaimed, (*pod, "volumes"), [{"name": "data", "emptyDir": folder}])


def overlook_a_replica(document):
    if "worlds" not in document:
        return
    env = ("workload", "client", "env")
    if "READS" in _at(document, env):
        yield "all clients read one replica", _with(document, (*env, "READS"), "web.shop/7000")
        yield "there is one client", _with(document, ("workload", "clients"), 1)
        return
    # The Service leads to web-0 alone, and web-1 knows of nothing.
    idle = _with(document, (*DATABASE, "replicas"), 2)
    idle = _with(idle, ("cluster", "objects", 2, "spec", "selector"), {"statefulset.kubernetes.io/pod-name": "web-0"})
    wipe = {"restart": "pod:shop/web-1", "disk": "wipe"}
    yield "aimed at a replica that no client asks", _with(idle, _fault(document)[0], wipe)


def miswrite_the_client(document):
    if not _has_own_client(document):
        return
    path = ("workload", "client", "command", 2)
    for name, branch in CLIENT_MISTAKES.items():
        program = _at(document, path).replace("case $request in", f"case $request in {branch}")
        yield f"the client {name}", _with(document, path, ANSWER + program)


def spell_differently(document):
    for name, (pattern, new) in SPELLINGS.items():
        yield f"spelt {name}", json.loads(re.sub(pattern, new, json.dumps(document)))


OF_DATA = (mistime_the_fault, spare_the_disk, mount_wrongly, overlook_a_replica, miswrite_the_client)
"""The mistakes with own clients. Experiments on containers get only these, since each run starts a cluster."""
OPERATORS = (
    drop_a_field,
    aim_elsewhere,
    take_a_similar_action,
    point_the_clients_elsewhere,
    cut_the_fault_short,
    judge_something_else,
    spell_differently,
    *OF_DATA,
)


def mutants_of(experiment):
    """Yields each mutant once. An operator that finds nothing to change gives none."""
    seen = [experiment.document]
    for operator in OF_DATA if experiment.world == "containers" else OPERATORS:
        for mistake, document in operator(experiment.document):
            if document not in seen:
                seen.append(document)
                yield Mutant(experiment, mistake, document, operator is spell_differently)


def mutants(world):
    return [mutant for each in EXPERIMENTS if each.world == world for mutant in mutants_of(each)]


def sample(found, size):
    """The order depends on each mutant alone, so a new operator leaves most of the sample as it is."""
    return sorted(found, key=lambda mutant: zlib.crc32(str(mutant).encode()))[:size]
