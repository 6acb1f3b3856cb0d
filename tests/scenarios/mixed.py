"""Random faults over all kinds of workloads together. No check may be violated in any seed.

python -m tests.scenarios.mixed 0 2000     prints each violation with its seed, and counts the outcomes of all checks
python -m tests.scenarios.mixed 17         prints the scenario of one seed
"""

import sys
from collections import Counter
from random import Random

import yaml

from cluster.checkers.registry import CHECKS, evaluate
from cluster.experiments.runner import simulate
from cluster.scenario.reader import read

SAFETY = """one-running-pod-per-identity one-writer-per-volume claims-keep-volumes cronjob-runs-once one-incarnation
addresses-distinct own-status restart-policy created-once finalizers-held bound-once no-overcommit status-apart
crash-backoff job-pods-counted-once evicted-by-the-rules one-holder-per-lease""".split()
AFTER_HEALING = """steady-state terminating-explained replicas-reached volumes-settle ready-again garbage-collected
daemonset-coverage scheduled-if-it-fits""".split()
IN_TIME = "ended-with-their-pods deleted-pods-end no-dead-endpoints proxies-follow".split()
"""Checks that bound how long a change takes to arrive. It rightly takes longer while the control plane is down or
stale, so these get the time of the faults."""
BY_CACHE = ("statefulset-in-order", "statefulset-partition")
"""Checks of what a controller decides from its cache. Behind a stale apiserver it breaks these rules, as in seed 1830
and as that of Kubernetes would, so they allow for the time of that fault."""
MISSES_ALLOWED = {"faults-hit": None, "expect": "unknown"}
"""Random faults often hit nothing, as when one kills a host that is off. That must not hide what the others show."""


def resource(kind, name, spec, group="apps/v1"):
    return {"apiVersion": group, "kind": kind, "metadata": {"name": name}, "spec": spec}


def template(app, *command, disk=False, **spec):
    container = (
        {"name": "main", "image": "busybox", "command": list(command)}
        if command
        else {"name": "main", "image": "nginx"}
    )
    if disk:
        container["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    spec = {"terminationGracePeriodSeconds": 1, "containers": [container], **spec}
    return {"metadata": {"labels": {"app": app}}, "spec": spec}


def claim(storage):
    return {
        "storageClassName": storage,
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": "1Gi"}},
    }


def workload(kind, name, disk=False, **spec):
    return resource(
        kind, name, {"selector": {"matchLabels": {"app": name}}, "template": template(name, disk=disk), **spec}
    )


def objects(rng, cloud):
    for name, storage, replicas in (("shared", "network", 3), ("local", "standard", 2)):
        yield workload(
            "StatefulSet",
            name,
            disk=True,
            replicas=replicas,
            serviceName=name,
            volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": claim(storage)}],
            persistentVolumeClaimRetentionPolicy={"whenScaled": rng.choice(["Retain", "Delete"])},
        )
    yield workload("DaemonSet", "agent")
    yield workload("Deployment", "web", replicas=2)
    service = {"selector": {"app": "shared"}, "ports": [{"port": 80}], "type": "LoadBalancer" if cloud else "ClusterIP"}
    yield resource("Service", "shared", service, "v1")
    yield resource("Service", "web", {"selector": {"app": "web"}, "ports": [{"port": 80}]}, "v1")
    tick = {"spec": {"template": template("tick", "sleep", "4", restartPolicy="Never")}}
    policy = rng.choice(["Allow", "Forbid", "Replace"])
    yield resource(
        "CronJob", "tick", {"schedule": "@every 7s", "concurrencyPolicy": policy, "jobTemplate": tick}, "batch/v1"
    )


def job(rng):
    scratch = {
        "name": "data",
        "ephemeral": {"volumeClaimTemplate": {"spec": claim(rng.choice(["network", "standard"]))}},
    }
    volumes = [scratch] if rng.random() < 0.6 else []
    policy = rng.choice(["Never", "OnFailure"])
    spec = {
        "completions": 8,
        "parallelism": 3,
        "backoffLimit": 50,
        "completionMode": rng.choice(["Indexed", "NonIndexed"]),
        "podReplacementPolicy": rng.choice(["Failed", "TerminatingOrFailed"]),
        "template": template("sums", "sleep", "3", disk=bool(volumes), restartPolicy=policy, volumes=volumes),
    }
    return resource("Job", "sums", spec, "batch/v1")


def entry(rng):
    hosts = [
        "leader:controller-manager",
        *(f"one of kind:{kind}" for kind in ("scheduler", "apiserver", "store", "kubelet")),
    ]
    writes = rng.choice(["pod.*", "persistentvolume*", "job.*", "volumeattachment.*"])
    image = f"nginx:1.{rng.randint(20, 29)}"
    action, longest = rng.choice(
        [
            ({"kill": rng.choice([*hosts, "kind:apiserver"])}, 8),
            ({"pause": rng.choice(hosts)}, 8),
            ({"poweroff": rng.choice(["one of workers", "2 of workers", "one of masters", "all"])}, 25),
            ({"isolate": rng.choice(["one of workers", "one of masters"])}, 25),
            ({"partition": {"shape": rng.choice(["halves", "bridge", "random"]), "of": "all"}}, 10),
            ({"loss": rng.choice(["10%", "30%"])}, 8),
            ({"delay": "80ms", "jitter": "60ms"}, 8),
            ({"duplicate": "50%"}, 8),
            ({"api": {"way": rng.choice(["error", "overloaded", "slow"]), "probability": "40%"}}, 8),
            ({"api": {"way": "stale", "targets": "one of kind:apiserver"}}, 8),
            ({"killAfter": {"targets": "kind:controller-manager", "kinds": writes, "n": rng.randint(1, 4)}}, 8),
            ({"drain": "one of workers"}, 10),
            ({"scale": {"object": f"statefulset/{rng.choice(['shared', 'local'])}", "replicas": rng.randint(0, 4)}}, 0),
            (
                {
                    "setImage": {
                        "object": rng.choice(["statefulset/shared", "daemonset/agent", "deployment/web"]),
                        "image": image,
                    }
                },
                0,
            ),
            (
                {
                    "delete": {
                        "kind": "Pod",
                        "labels": f"app={rng.choice(['shared', 'local', 'agent', 'sums'])}",
                        "amount": "one",
                    }
                },
                0,
            ),
        ]
    )
    return {
        **action,
        "after": rng.randint(0, 50) / 10,
        **({"for": rng.randint(10, 10 * longest) / 10} if longest else {}),
    }


def scenario_text(seed):
    rng, cloud = Random(seed), seed % 3 == 0
    cluster = {"masters": 1 if seed % 8 else 3, "workers": 3, "journal": "events", "objects": list(objects(rng, cloud))}
    cluster |= ({"addons": ["cloud"]} if cloud else {}) | ({"pack": 2} if seed % 4 == 1 else {})
    entries = [entry(rng) for _ in range(rng.randint(5, 9))]
    # One fault may follow another, and each may leave a component in a back-off.
    patience = 10 + sum(each["for"] + 5 for each in entries if "for" in each)
    stale = 1 + sum(each["for"] for each in entries if each.get("api", {}).get("way") == "stale")
    rolled_out = [
        f"{name} is rolled out"
        for name in ("statefulset shared", "statefulset local", "daemonset agent", "deployment web")
    ]
    data = {
        "capstan": 1,
        "name": f"mixed-{seed}",
        "seed": seed,
        "cluster": cluster,
        "workload": {"type": "http", "clients": 1, "rate": 1, "at": "worker-0", "options": {"service": "web"}},
        "steadyState": {"conditions": ["all nodes are Ready", *rolled_out], "after": 120},
        "timeline": [
            {"apply": job(rng)},
            *entries,
            {"wait": 26},
            "heal",
            {"await": "job sums is complete", "within": 120},
            {"await": "operations answering >= 2", "within": 120},
        ],
        "settle": 9,
        "checks": [
            *SAFETY,
            *AFTER_HEALING,
            *({name: {"within": round(patience)}} for name in IN_TIME),
            *({name: {"slack": round(stale, 1)}} for name in BY_CACHE),
            MISSES_ALLOWED,
        ],
    }
    return yaml.safe_dump(data, sort_keys=False, default_flow_style=None, width=160)


def play(seed, text_of=scenario_text):
    """Returns the run and the verdict of a seed, and a sentence for each check or condition that it violates."""
    scenario = read(text_of(seed), f"mixed-{seed}.yaml", None, CHECKS)
    run = simulate(scenario, seed)
    verdict = evaluate(run, scenario.checks)
    judged = (r.finding for r in verdict.results if r.finding.check != "faults-hit")
    wrong = [f"{each.check}: {each.summary}" for each in judged if each.outcome == "violated"]
    # A failed wait behind a fault that hit nothing is unknown to the verdict, but this cluster must always recover.
    wrong += [moment.text for moment in run.moments if moment.outcome == "violated"]
    return run, verdict, wrong + ([] if run.meta.complete else [run.meta.problem])


def _label(finding):
    if finding.outcome != "unknown":
        return finding.outcome
    causes = {"nothing to check": "nothing to check", "the observer had a gap": "a gap", ".yaml:": "a fault missed"}
    return next((f"unknown: {cause}" for words, cause in causes.items() if words in finding.summary), "unknown: other")


def main(text_of):
    if len(sys.argv) == 2:
        print(text_of(int(sys.argv[1])))
        sys.exit()
    outcomes = Counter()
    for number in range(*map(int, sys.argv[1:3])):
        _, result, sentences = play(number, text_of)
        outcomes["seeds with a violation"] += bool(sentences)
        outcomes.update(_label(each.finding) for each in result.results)
        for sentence in sentences:
            print(f"seed {number}: {sentence}", flush=True)
    print(dict(outcomes))
    sys.exit(bool(outcomes["seeds with a violation"]))


if __name__ == "__main__":
    main(scenario_text)
