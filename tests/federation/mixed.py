"""Random faults between and within the clusters of a federation. No check may be violated in any seed.

python -m tests.federation.mixed 0 1000    prints each violation with its seed, and counts the outcomes of all checks
python -m tests.federation.mixed 17        prints the scenario of one seed
"""

from random import Random

import yaml

from tests.scenarios import mixed
from tests.scenarios.mixed import resource, template, workload

IN_EVERY_CLUSTER = """created-once finalizers-held status-apart one-holder-per-lease garbage-collected one-incarnation
replicas-reached daemonset-coverage job-pods-counted-once steady-state""".split()
CLIENT = {"type": "http", "cluster": "east", "clients": 1, "rate": 2}
KINDS = {"web": "Deployment", "billing": "Deployment", "db": "StatefulSet", "agent": "DaemonSet"}


def policy(name, *selected, **spec):
    selectors = [
        {"apiVersion": obj["apiVersion"], "kind": obj["kind"], "name": obj["metadata"]["name"]} for obj in selected
    ]
    return resource("PropagationPolicy", name, {"resourceSelectors": selectors, **spec}, "policy.karmada.io/v1alpha1")


def division(rng, members):
    weights = [{"targetCluster": {"clusterNames": [name]}, "weight": rng.randint(1, 3)} for name in members]
    preferences = ({"staticWeightList": weights}, {"staticWeightList": weights}, {"dynamicWeight": "AvailableReplicas"})
    return rng.choice(
        [
            *({"replicaDivisionPreference": "Weighted", "weightPreference": each} for each in preferences),
            {"replicaDivisionPreference": "Aggregated"},
        ]
    )


def web_policy(rng, members, **spec):
    placement = {"replicaScheduling": division(rng, members)}
    if rng.random() < 0.3:
        placement["clusterTolerations"] = [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 2}]
    return policy("web", workload("Deployment", "web"), placement=placement, propagateDeps=True, **spec)


def in_one_of(rng, members):
    order = rng.sample(members, len(members))
    return rng.choice(
        [
            {"clusterAffinities": [{"affinityName": name, "clusterNames": [name]} for name in order]},
            {"spreadConstraints": [{"spreadByField": "cluster", "minGroups": 1, "maxGroups": 1}]},
        ]
    )


def settings(version):
    return {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "settings"},
        "data": {"version": str(version)},
    }


def exported(name):
    yield resource("Service", name, {"selector": {"app": name}, "ports": [{"port": 80}]}, "v1")
    yield {"apiVersion": "multicluster.x-k8s.io/v1beta1", "kind": "ServiceExport", "metadata": {"name": name}}


def objects(rng, members):
    web = workload("Deployment", "web", replicas=3)
    web["spec"]["template"]["spec"]["volumes"] = [{"name": "settings", "configMap": {"name": "settings"}}]
    yield from (settings(0), web, web_policy(rng, members))
    billing = workload("Deployment", "billing", replicas=1, strategy={"type": "Recreate"})
    purge = {"cluster": {"purgeMode": rng.choice(["Gracefully", "Gracefully", "Directly"])}}
    yield from (billing, policy("billing", billing, placement=in_one_of(rng, members), failover=purge))
    everywhere = [workload("StatefulSet", "db", replicas=1, serviceName="db"), workload("DaemonSet", "agent")]
    everywhere += (*exported("web"), *exported("db"))
    yield from (*everywhere, policy("everywhere", *everywhere))
    change = {"path": "/spec/template/metadata/labels/place", "operator": "add", "value": "far"}
    rule = {"targetCluster": {"clusterNames": [rng.choice(members)]}, "overriders": {"plaintext": [change]}}
    override = {"resourceSelectors": [{"apiVersion": "apps/v1", "kind": "DaemonSet"}], "overrideRules": [rule]}
    yield resource("OverridePolicy", "far", override, "policy.karmada.io/v1alpha1")


def job(rng, members):
    sums = resource("Job", "sums", {"template": template("sums", "sleep", "4", restartPolicy="OnFailure")}, "batch/v1")
    return [sums, policy("sums", sums, placement=in_one_of(rng, members))]


def passing(rng, members):
    """Returns a Deployment that the timeline deletes, so that its copies have to go."""
    extra = workload("Deployment", "extra", replicas=2)
    return [extra, policy("extra", extra, placement={"replicaScheduling": division(rng, members)})]


def loss_of_a_cluster(rng, members, pulling):
    """Returns a fault whose consequences a check predicts, if it comes first and alone."""
    member = rng.choice(members)
    agent = [{"kill": f"{member}.federation-agent-0"}] if member in pulling else []
    return rng.choice(
        [
            {"poweroff": f"cluster:{member}"},
            {"partition": f"cluster:hub | cluster:{member}"},
            {"isolate": f"cluster:{member}"},
            {"partition": " | ".join(rng.sample(["cluster:hub", f"cluster:{member}"], 2)), "oneWay": True},
            {rng.choice(["kill", "pause"]): f"{member}.{rng.choice(['store', 'apiserver'])}-0"},
            *agent,
            {"poweroff": "cluster:hub"},
            {"isolate": "cluster:hub"},
            {rng.choice(["kill", "pause"]): "kind:federation-manager"},
        ]
    )


def fault(rng, members, pulling):
    links = [*(["hub", name] for name in members * 2), ["east", "west"]]  # only the client in east talks to a member
    one, other = (f"cluster:{name}" for name in rng.sample(rng.choice(links), 2))
    member = rng.choice(members)
    hosts = ["one of kind:federation-manager", "one of kind:store", "one of kind:apiserver"]
    hosts += [f"{member}.{name}-0" for name in ("store", "apiserver", "controller-manager")]
    hosts += [f"{name}.federation-agent-0" for name in pulling]
    return rng.choice(
        [
            loss_of_a_cluster(rng, members, pulling),
            loss_of_a_cluster(rng, members, pulling),
            {"partition": f"{one} | {other}"},
            {"partition": {"between": f"{one} | {other}", "oneWay": True}},
            {"delay": rng.choice(["80ms", "300ms"]), "jitter": "60ms", "from": one, "to": other},
            {"loss": rng.choice(["10%", "40%"]), "from": one, "to": other},
            {"poweroff": rng.choice(["one of masters", f"{member}.master-0", f"{member}.worker-0"])},
            {"kill": rng.choice(hosts)},
            {"pause": rng.choice(hosts)},
        ]
    )


def edits(rng, members):
    """Returns changes of objects in a random order. Each changes something, or else the run would be unknown."""
    images = [f"{kind.lower()}/{name}" for name, kind in rng.sample(list(KINDS.items()), 2)]
    found = [
        *({"scale": {"object": "deployment/web", "replicas": count}} for count in rng.sample([0, 1, 2, 4, 5], 4)),
        *({"setImage": {"object": each, "image": "nginx:1.25"}} for each in images),
        {"apply": settings(1)},
        {"apply": web_policy(rng, members, priority=1)},
        {"delete": {"kind": "Deployment", "name": "extra"}},
        {"delete": {"kind": "Service", "name": "web"}, "cluster": rng.choice(members)},
    ]
    return rng.sample(found, len(found))


def entries(rng, members, pulling):
    faults = [fault(rng, members, pulling) for _ in range(rng.randint(4, 6))]
    timed = [{**each, "after": rng.randint(0, 30) / 10, "for": rng.randint(10, 80) / 10} for each in faults]
    timed += ({**each, "after": rng.randint(0, 20) / 10} for each in edits(rng, members)[: rng.randint(3, 5)])
    return rng.sample(timed, len(timed))


def scenario_text(seed):
    rng, failover = Random(seed), seed % 3 != 0
    members = ["east", "west", "north"][: 3 if seed % 5 == 4 else 2]
    pulling = [name for name in members if rng.random() < 0.5]
    shapes = {name: {"workers": 1, "mode": "pull" if name in pulling else "push"} for name in members}
    cluster = {"masters": 3 if seed % 16 == 7 else 1, "members": shapes, "failover": failover, "journal": "events"}
    cluster["objects"] = [*objects(rng, members), *passing(rng, members)]
    first = [{**loss_of_a_cluster(rng, members, pulling), "after": 1, "for": 7}, {"wait": 9}] if seed % 2 else []
    steady = [
        *(f"cluster {name} is Ready" for name in members),
        *(f"{k.lower()} {n} is rolled out" for n, k in KINDS.items()),
    ]
    once = [] if failover else [{"runs-once": {"pods": "app=billing"}}, {"runs-once": {"job": "sums"}}]
    data = {
        "capstan": 1,
        "name": f"federation-{seed}",
        "seed": seed,
        "cluster": cluster,
        "workload": {**CLIENT, "options": {"service": "db.default.svc.clusterset.local"}},
        "steadyState": {"conditions": steady, "after": 120},
        "timeline": [
            *first,
            *({"apply": each} for each in job(rng, members)),
            *entries(rng, members, pulling),
            {"wait": 4},
            "heal",
            {"await": "job sums is complete", "within": 120},
            {"await": "operations answering >= 2", "within": 120},
        ],
        "settle": 8,
        "checks": [
            "clusters-converge",
            "hub-loss-harmless",
            *([{"cluster-failover": {"workload": "web"}}] if failover else []),
            *once,
            {"replicas-over-clusters": {"pods": "app=db", "atMost": len(members)}},
            *IN_EVERY_CLUSTER,
            mixed.MISSES_ALLOWED,
        ],
    }
    return yaml.safe_dump(data, sort_keys=False, default_flow_style=None, width=160)


def play(seed):
    return mixed.play(seed, scenario_text)


if __name__ == "__main__":
    mixed.main(scenario_text)
