"""A cache whose watch lags and breaks, while responses to its own writes come early and late."""

from collections import Counter
from collections.abc import Iterable

from capstan.course.labs.shells import Object
from capstan.course.labs.shells.cache import Cache, CacheShell, version_of
from capstan.course.labs.simulation import Simulation
from capstan.course.labs.trials.objects import Objects
from capstan.course.labs.trials.words import listed
from cluster.api.meta import name_of, uid_of

SOURCE = "Kubernetes API concepts, efficient detection of changes"
RULES = {
    "caches-follow": ("A cache has the newest state of each watched object that it was given", SOURCE),
    "never-back-in-time": ("Older news never replace newer ones", "kubernetes/kubernetes#59848"),
    "changes-reported": ("Each change of the cache is reported once", "the lab's text"),
    "resumes-in-place": ("A watch resumes after the last event or list", SOURCE),
}
HOST, NAMES = "manager-0", ("a", "b", "c", "d")
_EPISODES, _STEPS = 8, 14


def _is_watched(obj: Object) -> bool:
    """Pods of other namespaces share the revisions of `Watcher.pods`, where their names are "namespace/name"."""
    return "/" not in name_of(obj)


def _changes_text(changes: Iterable[tuple[str, ...]]) -> str:
    return listed((f"a change from {old or 'no pod'} to {new or 'no pod'}" for old, new in changes), "no change")


class Watcher:
    def __init__(self, sim: Simulation, names: tuple[str, ...] = NAMES) -> None:
        self.sim, self.namespace = sim, sim.parameters.get("namespace", "default")
        self.pods = Objects("Pod", self.namespace)
        self.position = 0
        self.counts: Counter[str] = Counter({"old-news": 0, "silent-deletions": 0})
        self._responses = dict.fromkeys(names, 0)
        self._held: dict[str, str] = {}
        self.shell = sim.start(HOST, CacheShell)
        self.shell.boot()

    def respond(self, revision: int) -> None:
        type, obj = self.pods.event(revision)
        namespace, _, name = name_of(obj).rpartition("/")
        if namespace:
            obj = {**obj, "metadata": {**obj["metadata"], "namespace": namespace, "name": name}}
        else:
            self._responses[name] = max(self._responses[name], revision)
        self.counts["old-news"] += not self.judge(self.shell.record(type, obj))

    def watch(self) -> None:
        later = range(self.position + 1, self.pods.revision + 1)
        if revision := next((revision for revision in later if _is_watched(self.pods.event(revision)[1])), 0):
            self.position = revision
            self.counts["old-news"] += not self.judge(self.shell.apply_event(*self.pods.event(self.position)))

    def relist(self, revision: int) -> None:
        self.position = revision
        self.sim.scene(f"a new watch begins with a list at revision {revision} of {self.pods.revision}")
        changes = self.judge(self.shell.replace(list(filter(_is_watched, self.pods.at(revision).values())), revision))
        self.counts["silent-deletions"] += sum(not new for _, new in changes)

    def judge(self, cache: Cache) -> list[tuple[str, str]]:
        sim, before = self.sim, self._held
        held = self._held = {version.partition("@")[0]: version for version in cache.objects}
        text = f"{HOST} lists a name twice: {listed(sorted(cache.objects))}"
        sim.insist(len(held) == len(cache.objects), "caches-follow", text, "a controller miscounts its pods")
        keys = {f"{self.namespace}/{name}": name for name in self._responses}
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
        text = f"{HOST} reported {_changes_text(cache.changes)}, and should have reported {_changes_text(changes)}"
        sim.require(
            self._joined(cache.changes, changes) == changes, "changes-reported", text, "a controller miscounts its pods"
        )
        text = f"{HOST} would resume after revision {cache.last_sync_revision}, but its watch is at {self.position}"
        sim.require(cache.last_sync_revision == self.position, "resumes-in-place", text)
        return changes

    def _joined(self, reported: list[tuple[str, ...]], changes: list[tuple[str, str]]) -> list[tuple[str, ...]]:
        """Returns the reports sorted. A deletion and the later addition of another pod of that name count as one."""
        joined = list(reported)
        for old, new in changes:
            if old and new and (old, "") in joined and ("", new) in joined[joined.index((old, "")) :]:
                first, second = (self.pods.event(int(version.partition("@")[2]))[1] for version in (old, new))
                if uid_of(first) != uid_of(second):
                    joined.remove((old, ""))
                    joined[joined.index(("", new))] = (old, new)
        return sorted(joined)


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


def _orders(sim: Simulation) -> None:
    """Plays short lives of new caches with so few names that every order of events, lists and responses is likely."""
    for _ in range(_EPISODES):
        _episode(sim, Watcher(sim), NAMES[: sim.rng.randint(1, 3)])
    _burst(sim, tuple(f"p{number}" for number in range(sim.rng.choice((6, 6, 20, 20, 130)))))


def _burst(sim: Simulation, names: tuple[str, ...]) -> None:
    """The controller creates and deletes many pods while its watch stands still, and then the old news arrive."""
    watcher = Watcher(sim, names)
    pods = watcher.pods
    pods.put("elsewhere/a")
    watcher.relist(pods.revision)
    sim.scene(f"the controller creates and deletes {len(names)} pods, and the responses to the deletions come first")
    for name in names:
        pods.put(name)
    all_created = pods.revision
    for name in names:
        pods.delete(name)
        watcher.respond(pods.revision)
    watcher.watch()
    watcher.respond(sim.rng.randint(2, all_created))
    watcher.relist(all_created)


def _episode(sim: Simulation, watcher: Watcher, names: tuple[str, ...]) -> None:
    rng, pods = sim.rng, watcher.pods
    others = [f"{watcher.namespace}-2", watcher.namespace[:-1], "elsewhere"]

    def change() -> int:
        name = rng.choice(names) if rng.random() < 0.8 else f"{rng.choice(others[: len(names)])}/{rng.choice(names)}"
        if name in pods.now and rng.random() < 0.5:
            pods.delete(name)
        else:
            pods.put(name, spec=rng.choice(({}, {f"field-{pods.revision}": "set"})))
        return pods.revision

    # Revisions soon get another digit, and the first list has no, one or several pods.
    unanswered = [change() for _ in range(rng.choice((1, 6, 95)))][-2:]
    watcher.relist(pods.revision)
    for _ in range(_STEPS):
        unanswered += [change() for _ in range(rng.randrange(3))]
        sim.run(0.1)
        if (chance := rng.random()) < 0.5 and unanswered:
            watcher.respond(unanswered.pop(rng.choice((-1, rng.randrange(len(unanswered))))))
        elif chance < 0.8:
            watcher.watch()
        else:
            watcher.relist(rng.randint(watcher.position, pods.revision))
    for version, spec in watcher.shell.specs().items():
        given = pods.event(int(version.partition("@")[2]))[1]["spec"]
        text = f"{HOST} has {version} with the spec {spec}, but was given {given}"
        sim.require(spec == given, "caches-follow", text, "a controller acts on a pod that never existed")
    for name in list(pods.now):
        pods.delete(name)
    watcher.relist(pods.revision)
    for revision in unanswered[-2:]:
        watcher.respond(revision)


TRIALS = {"cache": cache, "cache-orders": _orders}
