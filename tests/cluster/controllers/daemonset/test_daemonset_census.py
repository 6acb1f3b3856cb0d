"""A DaemonSet's census spares the look at settled nodes, and changes no plan."""

from copy import deepcopy
from functools import partial
from itertools import count
from random import Random

from cluster.api import meta
from cluster.controllers.daemonset import controller
from cluster.controllers.daemonset.census import Census
from cluster.controllers.plan import Create, Delete
from tests.cluster.controllers.daemonset.test_daemonset import EVICT, KEY, TAINT, daemon_pod, daemonset, revision_of
from tests.cluster.controllers.objects import NOW, ctx, node, of, view
from tests.cluster.controllers.test_indexes import Counting


class Watched:
    """A cache whose changes the controller observes."""

    def __init__(self, *objects):
        self.cache, self.memory, self._revisions = view(*objects), controller.CONTROLLER.memory(), count(10**6)
        for kind in controller.CONTROLLER.kinds:
            self.cache.on_change(kind, partial(controller.CONTROLLER.observe, self.memory, kind, monotonic=0.0))

    def put(self, obj, type="MODIFIED"):
        metadata = {**obj["metadata"], "resourceVersion": str(next(self._revisions))}
        self.cache.apply_event(obj["kind"], type, {**obj, "metadata": metadata})

    def plan(self, memory, now):
        """Returns the plan, and the number of objects by which the controller's pause is measured."""
        before = self.cache.objects_read
        plan = controller.reconcile(self.cache, KEY, ctx(now, memory=memory))
        return plan, self.cache.objects_read - before + plan._counted


def a_set(rng):
    limits = rng.choice(({"maxUnavailable": 1}, {"maxUnavailable": "60%"}, {"maxUnavailable": 0, "maxSurge": 2}))
    strategy = rng.choice(({"type": "OnDelete"}, *[{"rollingUpdate": limits}] * 4))
    spec = {"updateStrategy": strategy, "minReadySeconds": rng.choice((0, 0, 405)), "revisionHistoryLimit": 0}
    return daemonset(f"agent:{rng.randrange(3)}", **spec)


def disturb(rng, world, ds):
    name, pods = f"n{rng.randrange(12)}", world.cache.list("Pod")
    some = deepcopy(rng.choice(pods)) if pods else daemon_pod(ds, name)
    match rng.randrange(9):
        case 0:
            world.put(node(name), "DELETED")
        case 1 | 2:
            world.put(node(name, taints=rng.choice(([], [], [], [TAINT], [EVICT]))))
        case 3:
            world.put(daemon_pod(a_set(rng), name, ready=rng.random() < 0.5, phase=rng.choice(("Running", "Failed"))))
        case 4:
            some["metadata"]["ownerReferences"] = rng.choice(([], [meta.owner_reference(ds)]))
            world.put(some)
        case 5:
            some["metadata"] |= rng.choice(({"labels": {}}, {"deletionTimestamp": "2020-01-01T00:00:00Z"}))
            world.put(some)
        case _:
            odd = [p for p in pods if meta.deleting(p) or not meta.labels_of(p) or not meta.owners_of(p)]
            for each in odd or [some]:
                world.put(each, "DELETED")


def test_plans_are_those_of_a_look_at_every_node(seed, monkeypatch):
    monkeypatch.setattr(controller, "BURST", 3)
    rng, plain, now, spared = Random(seed), controller.Memory(), NOW, 0
    world = Watched(*(node(f"n{i}") for i in range(12)))
    for step in range(200):
        if step % 20 == 0:
            world.put(ds := a_set(rng))
            world.put(revision_of(ds, step + 1))
        if rng.random() < 0.5:
            disturb(rng, world, ds)
        now += rng.choice((0, 0, 1, 1, 1, 1, 1, -6))
        found = world.plan(world.memory, now)
        with monkeypatch.context() as patch:
            patch.setattr(Census, "settle", lambda *args: None)
            assert found == world.plan(plain, now)
        spared += bool(found[0]._counted)
        for action in of(found[0], Delete) if rng.random() < 0.8 else ():
            world.put(world.cache.get(action.kind, action.namespace, action.name), "DELETED")
        for action in of(found[0], Create):
            world.put(daemon_pod(ds, controller.target_node(action.obj)))
    assert spared > 100


def test_a_step_of_a_rollout_reads_as_much_at_400_nodes_as_at_40():
    def reads(size):
        old, new = daemonset("agent:1"), daemonset("agent:2")
        pods = [daemon_pod(old, f"n{i:03}") for i in range(size)]
        world = Watched(revision_of(old), revision_of(new, 2), *pods, *(node(f"n{i:03}") for i in range(size)))
        world.put(new)
        world.plan(world.memory, NOW)
        world.put(pods[0], "DELETED")
        world.put(daemon_pod(new, "n000"))
        counting = Counting(world.cache)
        plan = controller.reconcile(counting, KEY, ctx(memory=world.memory))
        assert [action.name for action in of(plan, Delete)] == [meta.name_of(pods[1])]
        return counting.touched

    assert reads(400) == reads(40) < 20
