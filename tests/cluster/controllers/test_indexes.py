"""What a controller reads for one change does not grow with the cluster, and indexes find what a search finds."""

import asyncio
from collections import Counter
from dataclasses import replace
from random import Random

from cluster.api import meta
from cluster.api.selectors import parse_label_selector
from cluster.client.informer import InformerSet
from cluster.controllers import indexes, manager, podgc
from cluster.controllers.endpoint import endpoints
from cluster.controllers.endpoint.hints import TOPOLOGY_MODE
from cluster.controllers.nodelifecycle import controller as nodelifecycle
from cluster.controllers.plan import DONE
from tests.cluster.apiserver.cluster import TIMING, simulate
from tests.cluster.controllers.objects import ctx, make, node, owned, pod, template, view, workload


def share(number):
    """A lost node with one application."""
    name = f"n{number}"
    labels = {"app": name, "tier": "web"}
    selector = {"matchLabels": labels}
    replicas = workload("ReplicaSet", name, replicas=1, selector=selector, template=template(**labels))
    user = owned(pod(name, name, ready=True, labels=labels), replicas)
    user["spec"]["volumes"] = [{"name": "v", "persistentVolumeClaim": {"claimName": name}}]
    reserved = {"capacity": {"storage": "1"}, "claimRef": {"namespace": "default", "name": name}}
    volume = make("PersistentVolume", name, reserved)
    volume["metadata"].pop("namespace", None)
    return [
        node(name, "Unknown", **{"topology.kubernetes.io/zone": "a"}),
        replicas,
        user,
        pod(f"orphan-{name}", name, labels=labels),
        make("Service", name, {"selector": labels, "ports": [{"port": 80, "targetPort": 80}]}),
        make("Service", f"{name}-near", {"selector": labels}, annotations={TOPOLOGY_MODE: "Auto"}),
        make("PodDisruptionBudget", name, {"selector": selector, "minAvailable": 1}),
        make("PersistentVolumeClaim", name, {"resources": {"requests": {"storage": "1"}}}),
        volume,
    ]


class Counting:
    def __init__(self, cache):
        self.cache, self.touched = cache, 0

    def __getattr__(self, name):
        def read(*args):
            found = getattr(self.cache, name)(*args)
            self.touched += len(found) if isinstance(found, list) else 1
            return found

        return read


def touched(nodes):
    shares, counts = [share(number) for number in range(nodes)], Counter()
    healthy = node("healthy")
    cache = view(healthy, *(obj for each in shares for obj in each))
    for controller in manager.CONTROLLERS:
        context = ctx(memory=controller.memory())
        if "Node" in controller.kinds:
            controller.observe(context.memory, "Node", None, healthy, 0.0)
        if controller is nodelifecycle.CONTROLLER:  # it reads all nodes once a period, and not for each change
            controller.reconcile(cache, nodelifecycle.MONITOR, context)
        for obj in shares[0]:
            if obj["kind"] in controller.kinds or controller.all_kinds:
                counting = Counting(cache)
                for key in {*controller.keys(counting, obj["kind"], None, obj), *controller.extra_keys}:
                    controller.reconcile(counting, key, context)
                counts[controller.name, obj["kind"]] += counting.touched
    return counts


def test_a_look_touches_as_many_objects_at_1000_nodes_as_at_100():
    small = touched(100)
    assert small["replicaset-controller", "Pod"] > 0
    assert touched(1000) - small == {}


def test_indexes_follow_changes():
    rng, cache = Random(0), view()
    selectors = [parse_label_selector(text) for text in ("", "a=x", "a in (x,y),b=x", "a!=x", "b")]
    for revision in range(1, 200):
        labels = {key: rng.choice("xyz") for key in "ab" if rng.random() < 0.7}
        metadata = {"labels": labels, "namespace": rng.choice("st"), "resourceVersion": str(revision)}
        changed = pod(rng.choice("pqrs"), rng.choice("mn"), **metadata)
        cache.apply_event("Pod", rng.choice(["MODIFIED", "MODIFIED", "DELETED"]), changed)
        assert indexes.on_node(cache, "Pod", "n") == [p for p in cache.list("Pod") if p["spec"]["nodeName"] == "n"]
        for selector in selectors:
            wanted = [p for p in cache.list("Pod", "s") if selector.matches(meta.labels_of(p))]
            assert indexes.selected(cache, "Pod", "s", selector) == wanted


def test_a_pod_finds_its_services_without_those_that_only_share_a_label():
    rng = Random(0)

    def labels():
        return {key: rng.choice("xy") for key in "abc" if rng.random() < 0.6}

    cache = view(*(make("Service", f"s{i}", {"selector": labels()}) for i in range(60)))
    for _ in range(50):
        old, new = pod("p", labels=labels()), pod("p", "n", labels=labels())
        selectors = {meta.key_of(service): service["spec"]["selector"] for service in cache.list("Service")}
        selecting = [k for k, s in selectors.items() if any(s.items() <= meta.labels_of(p).items() for p in (old, new))]
        read = cache.objects_read
        assert list(endpoints.services_of(cache, old, new)) == [key for key in selecting if selectors[key]]
        assert cache.objects_read - read == len(selecting)


def test_a_resync_goes_in_slices_and_reconciles_a_key_once():
    async def scenario(cluster):
        client, seen, reconciled = await cluster.client(), [], []
        controller = replace(
            podgc.CONTROLLER,
            extra_keys=(),
            keys=lambda view, kind, old, new: seen.append(new) or ["owner"],
            reconcile=lambda view, key, ctx: reconciled.append(key) or DONE,
        )
        informers = InformerSet(client, TIMING)
        runner = manager.Runner(client.rpc.host, TIMING, client, informers, controller)
        informers.cache.replace("Pod", [pod(f"p{i}", resourceVersion="1") for i in range(1000)], 1)
        leading = asyncio.create_task(runner.lead())
        for _ in range(50):
            before = len(seen)
            await asyncio.sleep(0)
            assert len(seen) - before <= manager.RESYNC_SLICE
        assert (len(seen), reconciled) == (1000, ["owner"])
        leading.cancel()

    simulate(scenario)
