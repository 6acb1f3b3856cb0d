"""What a story can do. A world supplies `api`, `inject`, `heal`, `move_store_leader`, `start_workers`,
`forget_back_offs`, `request`, `containers` and `strike`."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from typing import NamedTuple

from cluster.api import meta, views
from tests.fidelity.api import PATIENCE, now, until
from tests.fidelity.kubernetes import BALANCER, CONTROL_PLANE_ROLE
from tests.fidelity.stories.calls import NO_ANSWER, Failed, Request
from tests.fidelity.stories.containers import keep_looking
from tests.fidelity.stories.faults import MASTERS, WORKERS, Kill, others
from tests.fidelity.stories.recorder import Recorder

ELECTED = ("controller-manager", "scheduler")
CLIENT = WORKERS[-1]
"""The machine from which a Service is asked."""
_CALL_TIMEOUT, _SERVICE_TIMEOUT, _SERVICE_PERIOD = 65.0, 1.0, 0.5


@dataclass(frozen=True)
class Story:
    """A script, and the cluster that it runs on.

    `manager`, `scheduler` and `store` lead at first. `spare` runs no candidates, so the successors are known. With
    `static_pods` the real masters' kubelets run their programs, and the restarts of those are compared."""

    name: str
    script: Callable
    manager: str = MASTERS[0]
    scheduler: str = MASTERS[0]
    store: str = MASTERS[1]
    spare: str = ""
    master_nodes: bool = False
    kubelet: dict = field(default_factory=dict)
    static_pods: bool = False


class Step(NamedTuple):
    """Something that the story did. If it ended a fault, that fault has `lasted` so many seconds."""

    time: float
    text: str
    lasted: float = 0.0


class Answer(NamedTuple):
    """`moment` is when the story meant to ask. `outcome` is that of `Failed`, or "ok"."""

    moment: float
    via: str
    request: Request
    seconds: float
    outcome: object
    body: object


@dataclass
class Log:
    """All that a run has seen, with the times of its loop."""

    events: list
    zero: float = 0.0
    end: float = 0.0
    steps: list = field(default_factory=list)
    answers: list = field(default_factory=list)
    watch_ends: list = field(default_factory=list)
    service_answers: list = field(default_factory=list)
    looks: list = field(default_factory=list)
    killed: set = field(default_factory=set)
    """The Kill faults that were in force at any time since `zero`."""


async def perform(story, world):
    """Returns the story's Log."""
    run = Run(world, story.static_pods)
    try:
        await run.prepare(story)
        await story.script(run)
        return await run.finish()
    finally:
        await run.close()


class Run:
    def __init__(self, world, has_mirrors=False):
        self._world = world
        self.seen = Recorder(world.api, has_mirrors)
        self._log = Log(self.seen.events)
        self._moment = 0
        self._first_leaders = {}
        self._in_force = {}
        self._calls = []
        self._background = []

    async def prepare(self, story):
        self._first_leaders = leaders = dict(zip(ELECTED, (story.manager, story.scheduler), strict=True))
        rivals = [Kill(master, name) for name, leader in leaders.items() for master in others(leader, MASTERS)]
        await self.inject(*rivals)
        await self._insist(Request("get", "Namespace", "default"))
        self._background.append(asyncio.create_task(self.seen.run()))
        await self._world.start_workers()
        await until(self._has_first_leaders, "the first leaders")
        await self.heal(*(rival for rival in rivals if rival.machine != story.spare))
        if story.static_pods:
            await self._world.forget_back_offs()
        await self._world.move_store_leader(story.store)
        nodes = len(WORKERS + MASTERS) if story.master_nodes else len(WORKERS)
        await until(lambda: sum(map(_takes_pods, self.seen.list("Node"))) == nodes, "ready nodes")

    def _has_first_leaders(self):
        return {name: self.leader(name) for name in ELECTED} == self._first_leaders

    async def finish(self):
        self._log.end = now()
        await asyncio.gather(*self._calls)
        return self._log

    async def close(self):
        tasks = self._calls + self._background
        for task in tasks:
            task.cancel()
        for task in tasks:
            with suppress(asyncio.CancelledError):
                await task

    # ── time ─────────────────────────────────────────────────────────────────────────────────────────────────

    async def wait_ready(self, pods):
        await until(lambda: sum(map(views.pod_ready, self.seen.list("Pod"))) == pods, f"{pods} ready pods")

    async def begin(self, pods=0, rest=12):
        """Starts the story's clock, `rest` seconds after so many pods are ready."""
        await self.wait_ready(pods)
        await asyncio.sleep(rest)
        assert self._has_first_leaders(), "a leader has lost its Lease before any fault; measure on an idle machine"
        self._log.zero = now()
        self._log.steps.clear()
        self._log.killed = {fault for fault in self._in_force if isinstance(fault, Kill)}

    async def at(self, moment):
        self._moment = moment
        await asyncio.sleep(max(0.0, self._log.zero + moment - now()))

    # ── faults ───────────────────────────────────────────────────────────────────────────────────────────────

    def leader(self, component="controller-manager"):
        lease = self.seen.get("Lease", f"kube-{component}")
        holder = lease and lease["spec"].get("holderIdentity")
        return holder and holder.partition("_")[0].replace(component, "master")

    async def inject(self, *faults):
        for fault in faults:
            await self._world.inject(fault)
            self._in_force[fault] = now()
            if isinstance(fault, Kill):
                self._log.killed.add(fault)
            self._log.steps.append(Step(now(), str(fault)))

    async def heal(self, *faults):
        """Without arguments it heals all."""
        for fault in faults or list(self._in_force):
            await self._world.heal(fault)
            self._log.steps.append(Step(now(), f"end of {fault}", now() - self._in_force.pop(fault)))

    async def strike(self, fault):
        """Crashes or hangs a container. It does nothing if that container does not run."""
        pods = {meta.uid_of(pod): meta.name_of(pod) for pod in self.pods(fault.app, fault.machine)}
        for container in self._world.containers():
            if container.pod in pods:
                await self._world.strike(fault, container, pods[container.pod])
        self._log.steps.append(Step(now(), str(fault)))

    async def restart(self, machine, component):
        await self.inject(Kill(machine, component))
        await asyncio.sleep(2)
        await self.heal(Kill(machine, component))

    # ── writes that the story depends on ─────────────────────────────────────────────────────────────────────

    async def create(self, *objects):
        for obj in objects:
            await self._insist(creation(obj))

    async def patch(self, kind, name, patch):
        await self._insist(Request("patch", kind, name, patch))

    async def delete(self, kind, name):
        await self._insist(Request("delete", kind, name))

    def pods(self, app, node):
        of_app = (pod for pod in self.seen.list("Pod") if pod["metadata"]["labels"].get("app") == app)
        return [pod for pod in of_app if views.pod_node(pod) == node]

    async def delete_pod(self, app, node):
        await self.delete("Pod", meta.name_of(self.pods(app, node)[0]))

    async def taint(self, node, key, effect=None):
        """Without an effect it removes the taint."""
        taints = [taint for taint in self.seen.get("Node", node)["spec"].get("taints") or () if taint["key"] != key]
        if effect:
            taints.append({"key": key, "effect": effect})
        await self.patch("Node", node, {"spec": {"taints": taints}})

    async def _insist(self, request):
        end = now() + PATIENCE
        while (answer := await self._answer(BALANCER, request)).outcome not in ("ok", 409):
            assert answer.outcome not in (400, 422), f"{request} is invalid: {answer.body}"
            assert now() < end, f"{request} keeps failing: {answer.body}"
            await asyncio.sleep(0.5)
        if request.verb != "get":
            self._log.steps.append(Step(now(), str(request)))
        return answer.body

    # ── requests whose answers are compared ──────────────────────────────────────────────────────────────────

    def ask(self, via, *requests):
        async def record(request, moment):
            answer = await self._answer(via, request)
            self._log.answers.append(answer._replace(moment=moment))

        for request in requests:
            if request.verb != "page" or self._world.api.has_pages:
                self._calls.append(asyncio.create_task(record(request, self._moment)))

    async def _answer(self, via, request):
        began = now()
        try:
            async with asyncio.timeout(_CALL_TIMEOUT):
                outcome, body = "ok", await self._world.api.send(via, request)
        except Failed as failure:
            outcome, body = failure.outcome, str(failure)
        except TimeoutError:
            outcome, body = NO_ANSWER, "the client gave up"
        return Answer(self._moment, via, request, now() - began, outcome, body)

    def watch(self, via):
        async def record():
            await self._world.api.watch(via, "ConfigMap", "0", lambda event: None)
            self._log.watch_ends.append((now(), via))

        self._background.append(asyncio.create_task(record()))

    def observe_containers(self):
        self._background.append(asyncio.create_task(keep_looking(self._world, self._log.looks)))

    async def keep_asking(self, service):
        address = (await self._insist(Request("get", "Service", service)))["spec"]["clusterIP"]

        async def ask_for_ever():
            while True:
                began, is_answered = now(), False
                with suppress(OSError):
                    async with asyncio.timeout(_SERVICE_TIMEOUT):
                        is_answered = await self._world.request(CLIENT, (address, 80))
                self._log.service_answers.append((began, service, is_answered))
                await asyncio.sleep(_SERVICE_PERIOD)

        self._background.append(asyncio.create_task(ask_for_ever()))


def creation(obj):
    return Request("create", obj["kind"], meta.name_of(obj), obj)


def _takes_pods(node):
    return views.node_ready(node) and all(taint["key"] == CONTROL_PLANE_ROLE for taint in views.taints(node))
