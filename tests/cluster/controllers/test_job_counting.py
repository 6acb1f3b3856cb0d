"""Every ended pod of a Job is counted exactly once: managers die between any two writes, responses get lost, caches
lag, pods are deleted, and Jobs are suspended."""

import asyncio
from random import Random
from typing import cast

import pytest

from capstan.checkers.kubernetes.jobs import JobHistories
from cluster.api import meta, views
from cluster.base.errors import StatusError
from cluster.client.cache import Cache, Scope
from cluster.config.spec import Timing
from cluster.controllers.controller import Context
from cluster.controllers.job import controller as job_controller
from cluster.controllers.job.controller import CONTROLLER, finished
from cluster.controllers.job.tracking import is_tracked
from cluster.controllers.plan import Plan
from cluster.controllers.plan_executor import PlanExecutor, PlanFailed
from tests.cluster.controllers.fake_apiserver import FakeApiserver
from tests.cluster.controllers.objects import NOW, make, template

LOST = [
    StatusError("ServiceUnavailable", "not now"),
    StatusError("Conflict", "another writer"),
    StatusError("Timeout", "no answer"),
]


def new_job(name="work", **spec):
    labels = {"job-name": name}
    body = template("busybox", **labels)
    body["spec"]["restartPolicy"] = "Never"
    defaults = {"parallelism": 1, "backoffLimit": 6, "selector": {"matchLabels": labels}, "template": body}
    return make("Job", name, {**defaults, **spec}, generation=1)


class Manager:
    """One run of the job controller. Its cache starts with a part of the log, and then follows it."""

    def __init__(self, server, rng, start):
        self.server, self.rng = server, rng
        self.cache, self.memory = Cache(), CONTROLLER.memory()
        self.takeover, self.queue, self.failures = server.revision, {}, {}
        self.positions = dict.fromkeys(CONTROLLER.kinds, 0)
        self.executor = PlanExecutor(cast("object", server), self.cache, server)
        for kind in CONTROLLER.kinds:
            self.cache.track(kind, Scope())
            self.cache.on_change(kind, lambda old, new, kind=kind: self.changed(kind, old, new))
        for kind in CONTROLLER.kinds:
            self.follow(kind, start)
        self.resync()

    def changed(self, kind, old, new):
        CONTROLLER.observe(self.memory, kind, old, new, self.server.now - NOW)
        self.queue.update(dict.fromkeys(CONTROLLER.keys(self.cache, kind, old, new)))

    def resync(self):
        for kind in CONTROLLER.kinds:
            for obj in self.cache.list(kind):
                self.queue.update(dict.fromkeys(CONTROLLER.keys(self.cache, kind, None, obj)))

    def follow(self, kind, count):
        start = self.positions[kind]
        for type, obj in self.server.log[start : start + count]:
            if obj["kind"] == kind:
                self.cache.apply_event(kind, type, obj)
            self.cache.advance_revision(kind, meta.revision_of(obj))
        self.positions[kind] = min(start + count, len(self.server.log))

    async def sync(self, cut=None):
        """Reconciles one key. `cut`: it dies after so many actions."""
        if not self.queue:
            return
        key = self.rng.choice(list(self.queue))
        del self.queue[key]
        now, failure = self.server.now, self.failures.pop(key, None)
        context = Context(now, Timing(), self.rng, now - NOW, failure, self.memory, self.takeover)
        plan = CONTROLLER.reconcile(self.cache, key, context)
        if plan.requeue_after is not None:
            self.queue[key] = None
        try:
            await self.executor.execute(plan if cut is None else Plan(plan.actions[:cut]))
        except PlanFailed as stopped:
            self.failures[key] = stopped.failure
            self.queue[key] = None


class Nodes:
    """Kubelets: they start pods, and end them with a random result."""

    def __init__(self, server, rng):
        self.server, self.rng = server, rng

    def live(self):
        for pod in self.server.all("Pod"):
            if self.rng.random() < 0.3:
                self.advance(pod)

    def advance(self, pod):
        key = ("Pod", meta.namespace_of(pod), meta.name_of(pod))
        if not views.pod_node(pod):
            self.server.merge(key, {"spec": {"nodeName": "n"}, "status": {"phase": "Pending"}})
        elif not views.pod_terminal(pod):
            if views.pod_phase(pod) == "Pending" and not meta.deleting(pod):
                self.server.merge(key, {"status": {"phase": "Running"}})
            else:
                phase = self.rng.choice(("Succeeded", "Succeeded", "Failed"))
                self.server.merge(key, {"status": {"phase": phase}})
        elif meta.deleting(pod) and pod["metadata"].get("deletionGracePeriodSeconds"):
            self.server.remove(key, grace=0)


SPECS = [
    {"completions": 4, "parallelism": 2, "backoffLimit": 50},
    {"completions": 3, "parallelism": 3, "backoffLimit": 1},
    {"parallelism": 3, "backoffLimit": 20},
    {"completions": 5, "parallelism": 3, "completionMode": "Indexed", "backoffLimit": 50},
    {"completions": 5, "parallelism": 5, "completionMode": "Indexed", "backoffLimit": 999, "backoffLimitPerIndex": 1},
    {"completions": 3, "parallelism": 2, "backoffLimit": 50, "podReplacementPolicy": "Failed"},
    {
        "completions": 4,
        "parallelism": 4,
        "completionMode": "Indexed",
        "backoffLimit": 50,
        "successPolicy": {"rules": [{"succeededCount": 2}]},
    },
]


async def run(seed, steps=500):
    rng, server = Random(seed), FakeApiserver()
    nodes = Nodes(server, rng)
    key = ("Job", "default", "work")
    server.add(new_job(**SPECS[seed % len(SPECS)]))
    manager = Manager(server, rng, 0)
    for _ in range(steps):
        server.now += rng.choice((0, 0.1, 1, 5))
        chance = rng.random()
        if chance < 0.35:
            manager.follow(rng.choice(CONTROLLER.kinds), rng.randint(1, 10))
        elif chance < 0.7:
            await manager.sync()
        elif chance < 0.9:
            nodes.live()
        elif chance < 0.93 and (pods := server.all("Pod")):
            server.remove(("Pod", "default", meta.name_of(rng.choice(pods))))
        elif chance < 0.95:
            server.broken.append(rng.choice(LOST))
        elif chance < 0.96 and not finished(server.read(*key)):
            server.merge(key, {"spec": {"suspend": not server.read(*key)["spec"].get("suspend")}})
        elif chance > 0.97:
            await manager.sync(cut=rng.randint(0, 4))
            manager = Manager(server, rng, rng.randint(0, len(server.log)))
    server.broken.clear()
    server.merge(key, {"spec": {"suspend": False}})
    for _ in range(600):
        if finished(server.read(*key)) and not any(map(is_tracked, server.all("Pod"))):
            return server
        for kind in CONTROLLER.kinds:
            manager.follow(kind, len(server.log))
        await manager.sync()
        nodes.live()
        server.now += 7
    raise AssertionError(f"the Job has not ended: {server.read(*key)}")


def problems(server):
    """What the log says against exact counting."""
    histories = JobHistories()
    found = [violation for type, obj in server.log for violation in histories.apply({"type": type, "object": obj})]
    return [str(violation) for violation in (*found, *histories.uncounted())]


@pytest.mark.costly(seeds=3)
def test_pods_are_counted_once_whatever_dies(seed):
    for number in range(seed * 10, seed * 10 + 10):
        assert problems(asyncio.run(run(number))) == [], f"number {number}"


def test_the_test_finds_a_finalizer_that_goes_before_the_uid_is_written(monkeypatch):
    right = job_controller._track

    def track(sync, plan):
        right(sync, plan)
        plan.actions.sort(key=lambda action: type(action).__name__ == "Update")

    monkeypatch.setattr(job_controller, "_track", track)
    assert any(problems(asyncio.run(run(seed))) for seed in range(40))
