"""A cache whose watch lags and breaks, while responses to its own writes come early and late."""

from __future__ import annotations

from collections import Counter

from cluster.api.meta import name_of
from cluster.labs.shells.cache import Cache, CacheShell, version_of
from cluster.labs.simulation import Simulation
from cluster.labs.trials.objects import Objects

SOURCE = "Kubernetes API concepts, efficient detection of changes"
RULES = {
    "caches-follow": ("A cache has the newest state of each watched object that it was given", SOURCE),
    "never-back-in-time": ("Older news never replace newer ones", "kubernetes/kubernetes#59848"),
    "changes-reported": ("Each change of the cache is reported once", "the lab's text"),
    "resumes-in-place": ("A watch resumes after the last event or list", SOURCE),
}
HOST, NAMES = "manager-0", ("a", "b", "c", "d")


class Watcher:
    def __init__(self, sim: Simulation) -> None:
        self.sim, self.namespace = sim, sim.parameters.get("namespace", "default")
        self.pods = Objects("Pod", self.namespace)
        self.position = 0
        self.counts: Counter[str] = Counter({"old-news": 0, "silent-deletions": 0})
        self._responses = dict.fromkeys(NAMES, 0)
        self._held: dict[str, str] = {}
        self.shell = sim.start(HOST, CacheShell)
        self.shell.boot()

    def respond(self, revision: int) -> None:
        type, obj = self.pods.event(revision)
        self._responses[name_of(obj)] = max(self._responses[name_of(obj)], revision)
        self.counts["old-news"] += not self.judge(self.shell.record(type, obj))

    def watch(self) -> None:
        if self.position < self.pods.revision:
            self.position += 1
            self.counts["old-news"] += not self.judge(self.shell.apply_event(*self.pods.event(self.position)))

    def relist(self, revision: int) -> None:
        self.position = revision
        self.sim.scene(f"a new watch begins with a list at revision {revision} of {self.pods.revision}")
        changes = self.judge(self.shell.replace(list(self.pods.at(revision).values()), revision))
        self.counts["silent-deletions"] += sum(not new for _, new in changes)

    def judge(self, cache: Cache) -> list[tuple[str, str]]:
        sim, before = self.sim, self._held
        held = self._held = {version.partition("@")[0]: version for version in cache.objects}
        keys = {f"{self.namespace}/{name}": name for name in NAMES}
        for key in sorted(held.keys() - keys):
            sim.insist(False, "caches-follow", f"{HOST} has {key}, but it is not watched", "a pod that never changes")
        for key, name in keys.items():
            known = max(self.position, self._responses[name])
            if (found := held.get(key, "")) != (right := version_of(self.pods.at(known).get(name))):
                truth = f"it was {'written' if right else 'deleted'} at revision {self.pods.last_change(name, known)}"
                found, saw = found or f"a cache without {key}", f"a controller acts on an old state of {key}"
                text = f"{HOST} went back to {found}, but knew that {truth}"
                sim.insist(before.get(key, "") != right, "never-back-in-time", text, saw)
                sim.insist(False, "caches-follow", f"{HOST} has {found}, but {truth}", saw)
        sim.judged |= {"caches-follow", "never-back-in-time"}
        changes = sorted((before.get(k, ""), held.get(k, "")) for k in keys if before.get(k) != held.get(k))
        text = f"{HOST} reported {cache.changes} for the changes {changes}"
        sim.require(sorted(cache.changes) == changes, "changes-reported", text, "a controller miscounts its pods")
        text = f"{HOST} would resume after revision {cache.last_sync_revision}, but its watch is at {self.position}"
        sim.require(cache.last_sync_revision == self.position, "resumes-in-place", text)
        return changes


def cache(sim: Simulation) -> None:
    rng, watcher = sim.rng, Watcher(sim)
    pods, behind = watcher.pods, 0
    pods.put(NAMES[0])
    watcher.relist(1)
    for step in range(60):
        name = rng.choice(NAMES)
        (pods.delete if name in pods.now and rng.random() < 0.5 else pods.put)(name)
        if rng.random() < 0.4:
            sim.later(rng.choice((0.01, rng.uniform(0, 1.5))), watcher.respond, pods.revision)
        sim.run(0.1)
        behind = max(behind, pods.revision - watcher.position)
        if step % 15 < 9:
            for _ in range(rng.randrange(3)):
                watcher.watch()
        elif step % 15 == 14:
            watcher.relist(pods.revision - rng.randrange(4))
    sim.scene("the controller writes a pod in another namespace")
    metadata = {"namespace": "elsewhere", "name": "e", "uid": "e", "resourceVersion": str(pods.revision + 1)}
    watcher.judge(watcher.shell.record("ADDED", {"kind": "Pod", "metadata": metadata}))
    sim.figures |= {**watcher.counts, "most-behind": behind}


TRIALS = {"cache": cache}
