"""All controllers against a fake apiserver, with random interleavings, caches that lag per kind, crashes between two
actions of a plan, and lost responses: the cluster always converges to the right state.
"""

import asyncio
from collections.abc import Sequence
from random import Random
from typing import Any, cast

import pytest

from cluster.api import meta, views
from cluster.api.kinds import KINDS
from cluster.base.errors import StatusError
from cluster.client.cache import Cache, Scope
from cluster.config.spec import Timing
from cluster.controllers.controller import Context, Controller, Failure
from cluster.controllers.controller_revisions import HASH
from cluster.controllers.daemonset.pods import target_node
from cluster.controllers.manager import CONTROLLERS, IGNORED_KINDS
from cluster.controllers.plan import Object, Plan
from cluster.controllers.plan_executor import PlanExecutor, PlanFailed
from tests.cluster.controllers.fake_apiserver import FakeApiserver
from tests.cluster.controllers.objects import NOW, make, node, stamp, template, workload

# Without node lifecycle: no Lease is renewed here.
UNDER_TEST = tuple(c for c in CONTROLLERS if c.name != "node-lifecycle-controller")
AGENT = {"app": "agent"}


def _kinds(controller: Controller) -> Sequence[str]:
    if not controller.all_kinds:
        return controller.kinds
    return [kind for kind in KINDS if kind not in IGNORED_KINDS]


class Leader:
    """One run of a controller manager, whose caches follow the log kind by kind."""

    def __init__(self, server: FakeApiserver, rng: Random, positions: dict[str, int]) -> None:
        self.server = server
        self.rng = rng
        self.positions = dict(positions)
        """kind -> the position in the log up to which the cache has it."""
        self.takeover = len(server.log)
        self.cache = Cache()
        self.queues: dict[str, dict[str, None]] = {c.name: {} for c in UNDER_TEST}
        self.memories: dict[str, Any] = {c.name: c.memory() for c in UNDER_TEST}
        self.failures: dict[tuple[str, str], Failure] = {}
        self.carrier = PlanExecutor(cast(Any, server), self.cache, server)
        for kind in KINDS:
            self.cache.track(kind, Scope())
            for type, obj in server.log[: self.positions.get(kind, 0)]:
                if obj["kind"] == kind:
                    self.cache.apply_event(kind, type, obj)
            for controller in UNDER_TEST:
                if kind in _kinds(controller):
                    self._listen(controller, kind)
        self.resync()

    def _listen(self, controller: Controller, kind: str) -> None:
        def changed(old: Object | None, new: Object | None) -> None:
            for key in controller.keys(self.cache, kind, old, new):
                self.queues[controller.name][key] = None

        self.cache.on_change(kind, changed)

    def resync(self) -> None:
        for controller in UNDER_TEST:
            for kind in _kinds(controller):
                for obj in self.cache.list(kind):
                    for key in controller.keys(self.cache, kind, None, obj):
                        self.queues[controller.name][key] = None

    def hear(self, kind: str, count: int) -> None:
        """The next `count` log entries, as far as they are of this kind."""
        start = self.positions.get(kind, 0)
        for type, obj in self.server.log[start : start + count]:
            if obj["kind"] == kind:
                self.cache.apply_event(kind, type, obj)
        self.positions[kind] = min(start + count, len(self.server.log))

    def hear_all(self) -> None:
        for kind in KINDS:
            self.hear(kind, len(self.server.log))

    @property
    def busy(self) -> bool:
        return any(self.queues.values())

    def _may_act(self, controller: Controller) -> bool:
        """Under the manager each waits for its predecessor's writes. Only one pod per node depends on that."""
        return controller.name != "daemonset-controller" or self.positions.get("Pod", 0) >= self.takeover

    async def look(self, cut: int | None = None) -> None:
        """One key of one controller. `cut`: crash after so many actions."""
        waiting = [c for c in UNDER_TEST if self.queues[c.name] and self._may_act(c)]
        if not waiting:
            return
        controller = self.rng.choice(waiting)
        queue = self.queues[controller.name]
        key = self.rng.choice(list(queue))
        del queue[key]
        failure = self.failures.pop((controller.name, key), None)
        now = self.server.now
        context = Context(now, Timing(), self.rng, now - NOW, failure, self.memories[controller.name])
        plan = controller.reconcile(self.cache, key, context)
        try:
            await self.carrier.execute(plan if cut is None else Plan(plan.actions[:cut]))
        except PlanFailed as stopped:
            self.failures[(controller.name, key)] = stopped.failure
            queue[key] = None


class Town:
    """Simple nodes, scheduler and kubelets, and a user that keeps changing things."""

    def __init__(self, seed: int) -> None:
        self.rng = Random(seed)
        self.server = FakeApiserver()
        self.images = 1
        self.newcomers = 3
        for name in ("n0", "n1", "n2"):
            self.server.add(node(name))
        self.server.add(workload("Deployment", replicas=3, progressDeadlineSeconds=600))
        daemons = workload("DaemonSet", "agent", template=template("agent:1", **AGENT))
        daemons["spec"]["selector"] = {"matchLabels": AGENT}
        self.server.add(daemons)
        self.server.add(make("Service", "web", {"selector": {"app": "web"}, "ports": [{"port": 80}]}))
        self.server.add(workload("Deployment", "doomed", replicas=2, **_labelled("doomed")))

    # ── what happens by itself ───────────────────────────────────────────────────────────────────────────────

    def nodes(self) -> list[str]:
        return [meta.name_of(n) for n in self.server.all("Node")]

    def live(self, eager: bool = False) -> None:
        """Scheduler and kubelets do something, or all there is to do."""
        pods = self.server.all("Pod")
        self.rng.shuffle(pods)
        for pod in pods if eager else pods[:1]:
            self._advance(pod)

    def _advance(self, pod: Object) -> None:
        key = ("Pod", meta.namespace_of(pod), meta.name_of(pod))
        where = views.pod_node(pod)
        if not where:
            fits = [n for n in self.nodes() if target_node(pod) in ("", n)]
            if fits:
                self.server.merge(key, {"spec": {"nodeName": self.rng.choice(fits)}})
        elif where not in self.nodes():
            return
        elif meta.deleting(pod):
            self.server.remove(key, grace=0)
        elif not views.pod_terminal(pod) and not views.pod_ready(pod):
            ready = {"type": "Ready", "status": "True", "lastTransitionTime": meta.timestamp(self.server.now)}
            ip = f"127.77.{self.server.revision // 250 % 250}.{self.server.revision % 250}"
            self.server.merge(key, {"status": {"phase": "Running", "podIP": ip, "conditions": [ready]}})

    # ── the user's changes ───────────────────────────────────────────────────────────────────────────────────

    def meddle(self) -> None:
        at_work = (self._scale, self._update, self._update_agent, self._kill, self._fail, self._relabel)
        self.rng.choice((*at_work, self._join, self._leave))()

    def _scale(self) -> None:
        self.server.merge(("Deployment", "default", "web"), {"spec": {"replicas": self.rng.randint(0, 6)}})

    def _update(self) -> None:
        self.images += 1
        image = f"nginx:{self.rng.randint(1, self.images)}"
        self.server.merge(("Deployment", "default", "web"), {"spec": {"template": template(image)}})

    def _update_agent(self) -> None:
        image = f"agent:{self.rng.randint(1, 3)}"
        self.server.merge(("DaemonSet", "default", "agent"), {"spec": {"template": template(image, **AGENT)}})

    def _pod(self) -> Object | None:
        pods = [p for p in self.server.all("Pod") if views.is_pod_active(p)]
        return self.rng.choice(pods) if pods else None

    def _kill(self) -> None:
        pod = self._pod()
        if pod is not None:
            self.server.remove(("Pod", "default", meta.name_of(pod)))

    def _fail(self) -> None:
        pod = self._pod()
        if pod is not None and views.pod_node(pod):
            status = {"phase": "Failed", "conditions": []}
            self.server.merge(("Pod", "default", meta.name_of(pod)), {"status": status})

    def _relabel(self) -> None:
        pod = self._pod()
        if pod is not None and meta.labels_of(pod).get("app") == "web":
            self.server.merge(("Pod", "default", meta.name_of(pod)), {"metadata": {"labels": {"app": "debug"}}})

    def _join(self) -> None:
        joined = node(f"n{self.newcomers}")
        joined["metadata"]["uid"] = f"node-{self.server.revision}"
        self.server.add(joined)
        self.newcomers += 1

    def _leave(self) -> None:
        if len(self.nodes()) > 2:
            self.server.remove(("Node", "", self.rng.choice(self.nodes())))

    # ── what must hold ───────────────────────────────────────────────────────────────────────────────────────

    def agents(self) -> list[Object]:
        return [p for p in self.server.all("Pod") if _controller(p) == ("DaemonSet", "agent")]

    def never_two(self) -> None:
        places = [target_node(p) for p in self.agents() if not (meta.deleting(p) and views.pod_terminal(p))]
        assert len(places) == len(set(places)), f"two agents on a node: {sorted(places)}"
        assert self.server.bereft == [], "garbage collection took what still had its owner"

    def settled(self) -> None:
        self.never_two()
        objects = {meta.uid_of(o): o for o in self.server.objects.values()}
        for obj in objects.values():
            for owner in meta.owners_of(obj):
                assert owner["uid"] in objects, f"{obj['kind']} {meta.key_of(obj)} outlived {owner['name']}"
        deployment = self.server.read("Deployment", "default", "web")
        wanted = deployment["spec"]["replicas"]
        sets = [rs for rs in self.server.all("ReplicaSet") if _controller(rs) == ("Deployment", "web")]
        full = [rs for rs in sets if rs["spec"]["replicas"]]
        assert [rs["spec"]["replicas"] for rs in full] == ([wanted] if wanted else [])
        active = [
            p
            for p in self.server.all("Pod")
            if views.is_pod_active(p) and (_controller(p) or ("", ""))[0] == "ReplicaSet"
        ]
        assert len(active) == wanted
        images = {p["spec"]["containers"][0]["image"] for p in active}
        assert images <= {deployment["spec"]["template"]["spec"]["containers"][0]["image"]}
        status = deployment["status"]
        assert status.get("availableReplicas", 0) == status.get("replicas", 0) == wanted
        assert status["observedGeneration"] == meta.generation_of(deployment)
        self._agents_settled()
        self._slices_settled()

    def _agents_settled(self) -> None:
        agents = [p for p in self.agents() if views.is_pod_active(p)]
        assert sorted(views.pod_node(p) for p in agents) == self.nodes()
        wanted = self.server.read("DaemonSet", "default", "agent")["spec"]["template"]["spec"]
        assert {p["spec"]["containers"][0]["image"] for p in agents} == {wanted["containers"][0]["image"]}
        assert len({meta.labels_of(p)[HASH] for p in agents}) == 1

    def _slices_settled(self) -> None:
        ready = [
            views.pod_ip(p)
            for p in self.server.all("Pod")
            if meta.labels_of(p).get("app") == "web" and views.is_pod_active(p) and views.pod_ready(p)
        ]
        listed = [e["addresses"][0] for s in self.server.all("EndpointSlice") for e in s["endpoints"]]
        assert sorted(listed) == sorted(ready)
        (endpoints,) = self.server.all("Endpoints")
        assert sorted(a["ip"] for s in endpoints["subsets"] for a in s.get("addresses", [])) == sorted(ready)


def _labelled(app: str) -> dict[str, Any]:
    return {"selector": {"matchLabels": {"app": app}}, "template": template(app=app)}


def _controller(obj: Object) -> tuple[str, str] | None:
    reference = meta.controller_of(obj)
    return (reference["kind"], reference["name"]) if reference else None


LOST: Sequence[StatusError] = (
    StatusError("ServiceUnavailable", "not now"),
    StatusError("Conflict", "another writer"),
    StatusError("Timeout", "no answer"),
)


async def live_through(seed: int, steps: int) -> Town:
    town = Town(seed)
    rng, server = town.rng, town.server
    leader = Leader(server, rng, {})
    for step in range(steps):
        if step == steps // 2:
            server.remove(("Deployment", "default", "doomed"), propagation=rng.choice(("", "Foreground")))
        chance = rng.random()
        if chance < 0.40:
            leader.hear(rng.choice(list(KINDS)), rng.randint(1, 40))
        elif chance < 0.75:
            await leader.look()
        elif chance < 0.92:
            town.live()
        elif chance < 0.96:
            town.meddle()
        elif chance < 0.98:
            server.broken.append(rng.choice(LOST))
        elif chance < 0.99:
            server.now += rng.uniform(0, 20)
        else:
            # It dies in the middle of a plan. Its successor's lists may be older than what it wrote.
            await leader.look(cut=rng.randint(0, 3))
            positions = {kind: rng.randint(leader.positions.get(kind, 0), len(server.log)) for kind in KINDS}
            leader = Leader(server, rng, positions)
        town.never_two()
    server.broken.clear()
    await _settle(town, leader)
    return town


async def _settle(town: Town, leader: Leader) -> None:
    """Without further faults and changes, time passes until nothing happens for a long while."""
    quiet = 0
    for _ in range(200):
        before = town.server.revision
        leader.hear_all()
        leader.resync()
        for _ in range(400):
            if not leader.busy:
                break
            await leader.look()
            leader.hear_all()
        town.live(eager=True)
        town.server.now += 30
        quiet = quiet + 1 if town.server.revision == before else 0
        # As long as the longest wait here, for the successor of an agent that failed again and again.
        if quiet >= 35:
            return
    raise AssertionError("it never settled")


@pytest.mark.slow
@pytest.mark.costly(seeds=3)
def test_random_faults_end_in_the_right_state(seed: int) -> None:
    asyncio.run(live_through(seed, 1200)).settled()


@pytest.mark.slow
def test_the_final_check_finds_wrong_states() -> None:
    """A cluster with one pod too few, and one with an orphan, do not pass."""
    town = asyncio.run(live_through(3, 50))
    town.settled()
    lost = town.agents()[0]
    town.server.remove(("Pod", "default", meta.name_of(lost)), grace=0)
    with pytest.raises(AssertionError):
        town.settled()
    town = asyncio.run(live_through(4, 50))
    stray = make("ConfigMap", "stray", creationTimestamp=stamp())
    stray["metadata"]["ownerReferences"] = [{"kind": "Pod", "name": "x", "uid": "gone", "apiVersion": "v1"}]
    town.server.add(stray)
    with pytest.raises(AssertionError, match="outlived"):
        town.settled()


async def _blind(seed: int) -> Town:
    """A new leader whose cache has everything but owners."""
    town = await live_through(seed, 100)
    positions = {kind: 0 if kind in ("ReplicaSet", "DaemonSet") else len(town.server.log) for kind in KINDS}
    leader = Leader(town.server, town.rng, positions)
    for _ in range(200):
        await leader.look()
    town.never_two()
    await _settle(town, leader)
    return town


@pytest.mark.slow
@pytest.mark.costly(seeds=3)
def test_nothing_is_collected_because_a_cache_lags(seed: int) -> None:
    asyncio.run(_blind(seed)).settled()
