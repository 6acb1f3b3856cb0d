"""A scheduler that keeps running totals for each node, and takes the fullest node that fits."""

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from fractions import Fraction

RESERVED_MILLICORES = 100


def millicores(text):
    return Fraction(text[:-1]) if text[-1] == "m" else Fraction(text) * 1000


@dataclass
class Load:
    cpu: Fraction = Fraction(0)
    ports: Counter = field(default_factory=Counter)


def load_of(pod):
    load = Load()
    for container in pod["spec"]["containers"]:
        load.cpu += millicores(container.get("resources", {}).get("requests", {}).get("cpu", "0"))
        for port in container.get("ports", []):
            if port.get("hostPort"):
                load.ports[port["hostPort"]] += 1
    return load


class Scheduler:
    def __init__(self, rng):
        self.rng, self.nodes, self.loads, self.claims = rng, {}, defaultdict(Load), {}

    def node(self, old, new):
        self.nodes[new["metadata"]["name"]] = new

    def pod(self, old, new):
        if new is None:
            self.forget(old)
        elif new["status"]["phase"] == "Succeeded":
            self.forget(new)
        elif "nodeName" in new["spec"]:
            self.assume(new, new["spec"]["nodeName"])

    def assume(self, pod, node):
        self.forget(pod)
        load = load_of(pod)
        self.claims[pod["metadata"]["uid"]] = node, load
        self.loads[node].cpu += load.cpu
        self.loads[node].ports += load.ports

    def forget(self, pod):
        if claim := self.claims.pop(pod["metadata"]["uid"], None):
            node, load = claim
            self.loads[node].cpu -= load.cpu
            self.loads[node].ports -= load.ports

    def left(self, name):
        return millicores(self.nodes[name]["status"]["allocatable"]["cpu"]) - self.loads[name].cpu

    def fits(self, pod, name):
        node, load = self.nodes[name], load_of(pod)
        conditions = {condition["type"]: condition["status"] for condition in node["status"]["conditions"]}
        tolerated = [toleration["key"] for toleration in pod["spec"].get("tolerations", [])]
        for taint in node["spec"].get("taints", []):
            if taint["key"] not in tolerated:
                return False
        for key, value in pod["spec"].get("nodeSelector", {}).items():
            if node["metadata"]["labels"].get(key) != value:
                return False
        if conditions.get("Ready") != "True" or load.ports & self.loads[name].ports:
            return False
        return self.left(name) - load.cpu >= RESERVED_MILLICORES

    def schedule(self, pod):
        return next((name for name in sorted(self.nodes, key=self.left) if self.fits(pod, name)), None)
