"""Compares the scheduler with kube-scheduler: which configurations they take, their scores, and where pods go.

python -m tests.differential.scheduler FIRST_SEED END_SEED
"""

import json
import re
import subprocess
import sys
from collections import Counter, defaultdict
from random import Random

from bench._harness.kubernetes import PATIENCE, missing
from cluster.api.scheduling.configuration import problems_of, profiles_of
from cluster.scheduler.explain import Listed, explain, snapshot_of
from tests.cluster.scheduler import generated
from tests.differential.upstream import Kubernetes

PODS, NODES = "/api/v1/namespaces/default/pods", "/api/v1/nodes"
SCORE = r'"Plugin scored node for pod".* pod="default/{}" plugin="(\w+)" node="(\w+)" score=(\d+)'


class Plane(Kubernetes):
    def call(self, method, url, body=None):
        answer = self.send(method, url, {"content-type": "application/json"}, body and json.dumps(body).encode())
        assert answer.is_success, answer
        return answer.body

    def flags(self, configuration):
        """Writes the configuration with the fields that connect a scheduler, and returns the flags that use it."""
        self.write_kubeconfig()
        more = {"clientConnection": {"kubeconfig": "kubeconfig"}, "leaderElection": {"leaderElect": False}}
        (self.folder / "scheduler.json").write_text(json.dumps(configuration | more))
        return {"config": "scheduler.json", "bind-address": "127.0.0.1", "secure-port": 0}

    def accepts(self, configuration):
        """Returns whether kube-scheduler accepts the file. With --write-config-to, kube-scheduler sets up its plugins
        and then ends."""
        flags = self.flags(configuration) | {"write-config-to": "written.yaml"}
        command = ["kube-scheduler", *(f"--{name}={value}" for name, value in flags.items())]
        return subprocess.run(command, cwd=self.folder, capture_output=True, timeout=PATIENCE).returncode == 0

    def start_scheduler(self, configuration):
        self.start("kube-scheduler", self.flags(configuration) | {"v": 10})

    def stop_scheduler(self):
        process = self.processes.pop("kube-scheduler")
        process.kill()
        process.wait()

    def scores(self, pod):
        found = defaultdict(dict)
        for plugin, node, score in re.findall(SCORE.format(pod), (self.folder / "kube-scheduler.log").read_text()):
            found[plugin][node] = int(score)
        return found


def compare_configurations(plane, rng, counts):
    for _ in range(25):
        profiles = (generated.profile(rng, name) for name in "ab"[: rng.randint(1, 2)])
        document = generated.changed(rng, generated.configuration(*profiles, percentageOfNodesToScore=50))
        problems = problems_of(document)
        if not problems or any(problem.invalid for problem in problems):
            counts["invalid configurations" if problems else "valid configurations"] += 1
            if plane.accepts(document) == bool(problems):
                yield f"kube-scheduler disagrees with {problems or 'the acceptance'}: {json.dumps(document)}"


def compare_placements(plane, rng, counts):
    document = generated.configuration(*(generated.profile(rng, f"p{number}") for number in range(20)))
    profiles, nodes, placed = profiles_of(document), [], []
    for wanted in generated.nodes(rng, 7):  # the update removes the taint that admission gives to a new node
        made = plane.call("POST", NODES, wanted)
        nodes.append(plane.call("PUT", f"{NODES}/{wanted['metadata']['name']}", made | {"spec": wanted["spec"]}))
    plane.start_scheduler(document)
    for name in (f"x{number}" for number in range(60)):
        profile = rng.choice(list(profiles))
        pod = plane.call("POST", PODS, generated.a_pod(rng, name, profile))
        for _ in plane.wait(f"a decision about {name}"):
            if (decided := plane.call("GET", f"{PODS}/{name}"))["status"].get("conditions"):
                break
        listed = Listed()
        listed.add("Node", nodes)
        listed.add("Pod", placed)
        ours, node = explain(pod, snapshot_of(listed), profiles[profile]), decided["spec"].get("nodeName")
        counts["pods"] += 1
        if node not in (ours.best or (None,)):
            yield f"{name} went to {node}, and here to one of {ours.best}"
        for plugin, theirs in plane.scores(name).items():
            mine = {n.node: s.score * s.weight for n in ours.nodes for s in n.scores if s.plugin == plugin}
            if mine != theirs and (mine or len(set(theirs.values())) > 1):  # a score may be left out if it is level
                yield f"{name} has {theirs} of {plugin}, and here {mine}"
        if node:
            placed.append(decided)
        else:
            plane.call("DELETE", f"{PODS}/{name}")
    plane.stop_scheduler()
    plane.call("DELETE", f"{PODS}?gracePeriodSeconds=0")
    plane.call("DELETE", NODES)


def main(first, end):
    counts = Counter(differences=0)
    with Plane() as plane:
        for _ in plane.wait("the namespace default"):
            if plane.send("GET", "/api/v1/namespaces/default", {}, b"").is_success:
                break
        plane.call("POST", "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "default"}})
        for name in "ab":
            labels = {"owner": name}
            template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": "small:1"}]}}
            owner = {"metadata": {"name": name}, "spec": {"selector": {"matchLabels": labels}, "template": template}}
            plane.call("POST", "/apis/apps/v1/namespaces/default/replicasets", owner)
        for seed in range(first, end):
            for compare in (compare_configurations, compare_placements):
                for difference in compare(plane, Random(seed), counts):
                    counts["differences"] += 1
                    print(f"seed {seed}: {difference}", flush=True)
    print(", ".join(f"{count} {name}" for name, count in sorted(counts.items(), reverse=True)))
    return bool(counts["differences"])


if __name__ == "__main__":
    usage = "" if len(sys.argv) == 3 and all(map(str.isdecimal, sys.argv[1:])) else __doc__
    sys.exit(usage or missing("etcd", "kube-apiserver", "kube-scheduler") or main(*map(int, sys.argv[1:])))
