"""Generates the configurations, nodes and pods on which this scheduler and kube-scheduler are compared."""

import copy

from cluster.api.scheduling.configuration import API_VERSION, KIND, PLUGINS, POINTS
from cluster.api.scheduling.profiles import DEFAULT_WEIGHTS, RATIO, STRATEGIES
from tests.cluster.scheduler.objects import node, pod

GPU, ZONE = "example.com/gpu", "topology.kubernetes.io/zone"
RESOURCES = ("cpu", "memory", "ephemeral-storage", GPU)
FILTERS = ("NodeUnschedulable", "TaintToleration", "NodeAffinity", "NodePorts", "NodeResourcesFit", "InterPodAffinity")
ODD = (None, "", 0, -1, 1, 11, 101, 2**31, 1.5, True, "*", "Nothing", [], {}, [{}], *POINTS[:1], *PLUGINS)


def configuration(*profiles, **more):
    return {"apiVersion": API_VERSION, "kind": KIND, "profiles": list(profiles), **more}


def profile(rng, name):
    """Returns a profile that both schedulers are meant to accept."""
    strategy = {"type": rng.choice(STRATEGIES)}
    if rng.random() < 0.7:
        chosen = rng.sample(RESOURCES, rng.randint(1, 4))
        strategy["resources"] = [{"name": each, "weight": rng.choice((0, 1, 3, 100))} for each in chosen]
    if strategy["type"] == RATIO:
        points = sorted(rng.sample(range(0, 101, 5), rng.randint(1, 4)))
        shape = [{"utilization": each, "score": rng.randint(0, 10)} for each in points]
        strategy["requestedToCapacityRatio"] = {"shape": shape}
    arguments = [{"name": "NodeResourcesFit", "args": {"scoringStrategy": strategy}}]
    if rng.random() < 0.4:
        balanced = [{"name": each} for each in rng.sample(RESOURCES, rng.randint(1, 4))]
        arguments.append({"name": "NodeResourcesBalancedAllocation", "args": {"resources": balanced}})
    if rng.random() < 0.3:
        arguments.append({"name": "PodTopologySpread", "args": {"defaultingType": "List"}})

    def some(names, most, weighted=False):
        chosen = rng.sample(list(names), rng.randint(0, most))
        return [
            {"name": n, **({"weight": rng.randint(0, 9)} if weighted and rng.random() < 0.8 else {})} for n in chosen
        ]

    plugins = {
        "multiPoint": {"enabled": some(DEFAULT_WEIGHTS, 2, True), "disabled": some(("ImageLocality", "NodePorts"), 1)},
        "score": {"disabled": some((*DEFAULT_WEIGHTS, "*"), 2), "enabled": some(DEFAULT_WEIGHTS, 3, True)},
        "filter": {"disabled": some(FILTERS, 1)},
        "postFilter": {"disabled": some(("*", "DefaultPreemption"), 1)},
    }
    return {"schedulerName": name, "plugins": plugins, "pluginConfig": arguments}


def changed(rng, document):
    """Returns the document with one part removed, repeated, misspelt or replaced."""
    document = copy.deepcopy(document)

    def places(value):
        for key in range(len(value)) if isinstance(value, list) else value if isinstance(value, dict) else ():
            yield value, key
            yield from places(value[key])

    parent, key = rng.choice(list(places(document)))
    way = rng.random()
    if way < 0.15:
        del parent[key]
    elif way < 0.3 and isinstance(parent, list):
        parent.append(copy.deepcopy(parent[key]))
    elif way < 0.3:
        parent[rng.choice((*POINTS, "multiPoint")) if key in (*POINTS, "multiPoint") else f"{key}x"] = parent.pop(key)
    else:
        parent[key] = copy.deepcopy(rng.choice(ODD[: rng.choice((15, len(ODD)))]))
    return document


def nodes(rng, count):
    for number in range(count):
        taints = [{"key": "t", "effect": rng.choice(("NoSchedule", "PreferNoSchedule"))}] if number % 3 == 2 else []
        made = node(
            f"n{number}",
            rng.choice(("4", "8", "16")),
            rng.choice(("8Gi", "16Gi", "60Gi")),
            labels={ZONE: f"z{number % 2}", "disk": rng.choice(("ssd", "hdd"))},
            images={"big:1": 500 << 20} if rng.random() < 0.4 else {},
            taints=taints,
            unschedulable=number == 4,
        )
        made["status"]["allocatable"] |= {"ephemeral-storage": "50Gi", **({GPU: "8"} if number % 2 else {})}
        yield made


def a_pod(rng, name, scheduler):
    def container(number):
        amounts = {"cpu": ("0", "150m", "700m", "2"), "memory": ("90Mi", "1Gi", "3Gi"), "ephemeral-storage": ("4Gi",)}
        requests = {key: rng.choice(values) for key, values in amounts.items() if rng.random() < 0.55}
        limits = {GPU: "1"} if rng.random() < 0.1 else {}
        resources = {"requests": requests | limits, "limits": limits}
        return {"name": f"c{number}", "image": rng.choice(("big:1", "small:1")), "resources": resources}

    app = rng.choice("ab")
    made = pod(name, labels={"app": app}, owner=app if rng.random() < 0.5 else "", schedulerName=scheduler)
    spec, selector = made["spec"], {"matchLabels": {"app": rng.choice("ab")}}
    spec["containers"] = [container(number) for number in range(rng.choice((1, 1, 2)))]
    term = {"weight": 30, "podAffinityTerm": {"labelSelector": selector, "topologyKey": ZONE}}
    ssd = {"weight": 5, "preference": {"matchExpressions": [{"key": "disk", "operator": "In", "values": ["ssd"]}]}}
    spread = {"maxSkew": 1, "topologyKey": ZONE, "labelSelector": selector}
    preferred = "preferredDuringSchedulingIgnoredDuringExecution"
    for extra in (
        {"initContainers": [container(9)]},
        {"tolerations": [{"key": "t", "operator": "Exists"}]},
        {"nodeSelector": {"disk": "ssd"}},
        {"affinity": {"nodeAffinity": {preferred: [ssd]}}},
        {"affinity": {rng.choice(("podAffinity", "podAntiAffinity")): {preferred: [term]}}},
        {
            "topologySpreadConstraints": [
                spread | {"whenUnsatisfiable": rng.choice(("ScheduleAnyway", "DoNotSchedule"))}
            ]
        },
    ):
        spec |= extra if rng.random() < 0.15 else {}
    if made["metadata"].get("ownerReferences"):  # the pods of one controller do not select different nodes
        spec.pop("nodeSelector", None)
        made["metadata"]["labels"]["owner"] = app
    del made["metadata"]["uid"]
    if rng.random() < 0.1:
        spec["containers"][0]["ports"] = [{"containerPort": 80, "hostPort": 80}]
    return made
