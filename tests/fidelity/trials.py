"""Does to applications on the real cluster what the faults of `survive` do, and measures what their clients suffer.

Two cores cannot start forty pods at once without delaying them, so the applications are struck one after the other
wherever a fault allows that. Their waits overlap, and each strike meets the timers at another phase.
"""

import asyncio
import signal
from contextlib import asynccontextmanager, suppress
from itertools import count

from capstan.scenario.user_workloads import notices_hangs
from cluster.api import meta, views
from tests.fidelity import kubernetes
from tests.fidelity.api import now, until
from tests.fidelity.applications import WITHOUT_NODES, WORKERS
from tests.fidelity.cells import Measured
from tests.fidelity.clients import Client
from tests.fidelity.machines import busy_since, cpu_times
from tests.fidelity.orders import stories

_BETWEEN_STRIKES = 0.83
_CALM, _MOST_TURNS_MISSED = 0.5, 10
"""A strike waits until less than this share of the processors is busy, but not for ever."""
_UPGRADED_AT_ONCE = 5
_STRUCK = "worker-0"
_UNTIL_REPLACED = 420.0
"""Seconds in which Kubernetes notices a lost node, evicts its pods, and starts the slowest of their successors."""
_DRAIN_RETRY = 5.0
"""kubectl drain asks again after so many seconds, if a budget has refused."""


class Trials:
    """Each public coroutine but `install` is one fault for all applications. `cells` gets what they measure."""

    def __init__(self, cluster, api, applications):
        self.cells = []
        self._cluster = cluster
        self._api = api
        self._applications = applications
        self._addresses = {}
        self._clients = {}
        self._turn = asyncio.Lock()
        self._stamps = count()
        api.on_change = self._on_change

    def results(self):
        return self.cells

    def _on_change(self, event):
        if event.kind == "Pod" and (client := self._clients.get(meta.labels_of(event.object)["app"])):
            client.be_eager()

    def _pods(self, app):
        """Returns its pods, the oldest first."""
        own = (pod for pod in self._api.objects["Pod"].values() if meta.labels_of(pod)["app"] == app.name)
        return sorted(own, key=lambda pod: pod["metadata"]["creationTimestamp"])

    def _is_whole(self, app):
        workload, pods = self._api.objects[app.kind].get(app.name), self._pods(app)
        status = workload["status"] if workload else {}
        if not workload or status.get("observedGeneration") != workload["metadata"]["generation"]:
            return False
        updated = status.get("updatedNumberScheduled", status.get("updatedReplicas"))
        serving = [pod for pod in pods if views.pod_ready(pod) and not meta.deleting(pod)]
        return updated == len(serving) == len(pods) == app.replicas

    async def _cordon(self, nodes):
        """Leaves exactly these workers unschedulable."""
        for name in WORKERS:
            await self._api.patch("Node", name, {"spec": {"unschedulable": name in nodes}})

    async def _wait_for_turn(self):
        async with self._turn:
            for _ in range(_MOST_TURNS_MISSED):
                before = cpu_times()
                await asyncio.sleep(_BETWEEN_STRIKES)
                if busy_since(before) < _CALM:
                    return

    async def install(self):
        """Gives each workload one pod on the node that faults strike, and its others in the other zone."""
        claims = sum(app.replicas for app in self._applications if "volumeClaimTemplates" in app.workload["spec"])
        for obj in kubernetes.disks(claims):
            await self._api.create(obj)
        await self._cordon(WORKERS.keys() - {_STRUCK})
        for app in self._applications:
            workload, service, *others = app.objects
            one = {} if app.kind == "DaemonSet" else {"replicas": 1}
            await self._api.create({**workload, "spec": workload["spec"] | one})
            self._addresses[app.name] = (await self._api.create(service))["spec"]["clusterIP"]
            for obj in others:
                await self._api.create(obj)
        await until(lambda: all(any(map(views.pod_node, self._pods(app))) for app in self._applications), "placed")
        await self._cordon(self._struck_zone())
        for app in self._applications:
            if app.kind != "DaemonSet":
                await self._api.patch(app.kind, app.name, {"spec": {"replicas": app.replicas}})
        for app in self._applications:
            await until(lambda app=app: self._is_whole(app), f"{app.name} has started")
        await self._cordon(())

    def _struck_zone(self):
        return [name for name, zone in WORKERS.items() if zone == WORKERS[_STRUCK]]

    @asynccontextmanager
    async def _asked(self, app):
        """Yields the client of an application that answers steadily."""
        client = self._clients[app.name] = Client(self._addresses[app.name])
        task = asyncio.create_task(client.run())
        try:
            await until(client.is_steady, f"{app.name} answers")
            yield client
        finally:
            task.cancel()
            del self._clients[app.name]

    async def _try(self, fault, app, strike, *, in_turn=True):
        """Measures one cell, and returns it. `strike` returns when the fault has had its time."""
        async with self._asked(app) as client:
            if in_turn:
                await self._wait_for_turn()
            client.be_eager()
            since, seen, times = now(), len(self._api.events), cpu_times()
            await strike(app)
            by_age = stories(self._api.events, app.name, seen)
            self.cells.append(Measured.of(app.name, fault, client.harm(since), by_age, busy_since(times)))
            return self.cells[-1]

    async def _recovered(self, app):
        await asyncio.sleep(3)  # until then the pods may look as if nothing had happened
        await until(lambda: self._is_whole(app), f"{app.name} has its pods")
        await asyncio.sleep(3)  # a pod that is ready too early has to get requests
        with suppress(AssertionError):  # the cell then says that it has not recovered
            await until(self._clients[app.name].is_steady, "", app.program.start + 60)

    def _signal(self, pod, number, only=None):
        status, machine = pod["status"], self._cluster.workers[views.pod_node(pod)]
        for container in (*status["containerStatuses"], *status.get("initContainerStatuses", ())):
            if "running" in container["state"] and only in (None, container["name"]):
                machine.signal_container(container["containerID"].rpartition("/")[2], number)

    # ── faults on pods ───────────────────────────────────────────────────────────────────────────────────────

    async def pods(self):
        async with asyncio.TaskGroup() as group:
            for app in self._applications:
                group.create_task(self._try_pod_faults(app))

    async def _try_pod_faults(self, app):
        """The pod that has hung is the one that is deleted, so that no pod is restarted twice and meets a back-off."""
        liveness = app.server.get("livenessProbe", {})
        await asyncio.sleep(liveness.get("initialDelaySeconds", 0))
        hung = self._pods(app)[0]
        await self._try("hang", app, lambda app: self._hang(app, hung))
        self._signal(self._api.objects["Pod"][meta.name_of(hung)], signal.SIGCONT)  # its sidecar is paused too
        await until(lambda: self._is_whole(app), f"{app.name} has its pods")
        await self._try("delete", app, lambda app: self._delete(app, hung))
        await self._try("kill", app, self._kill)
        await self._try("rollout", app, self._roll_out)

    async def _hang(self, app, pod):
        self._signal(pod, signal.SIGSTOP)
        if notices_hangs(app.server.get("livenessProbe")):
            current = self._api.objects["Pod"]
            await until(lambda: views.pod_restarts(current[meta.name_of(pod)]) > views.pod_restarts(pod), "a restart")
            await self._recovered(app)
            return
        probe = app.server.get("readinessProbe")
        tries = probe["failureThreshold"] * (probe["periodSeconds"] + probe["timeoutSeconds"]) if probe else 0
        await asyncio.sleep(tries + 15)

    async def _delete(self, app, pod):
        await self._api.delete("Pod", meta.name_of(pod))
        await self._recovered(app)

    async def _kill(self, app):
        self._signal(self._pods(app)[-1], signal.SIGKILL)
        await self._recovered(app)

    async def _restart(self, app):
        """Begins a rollout, and returns its generation."""
        template = {"metadata": {"annotations": {"rollout": str(next(self._stamps))}}}
        return (await self._api.patch(app.kind, app.name, {"spec": {"template": template}}))["metadata"]["generation"]

    async def _roll_out(self, app):
        await self._restart(app)
        await self._recovered(app)

    # ── drains ───────────────────────────────────────────────────────────────────────────────────────────────

    async def drain(self):
        await self._cordon([_STRUCK])
        evicted = [app for app in self._applications if app.kind != "DaemonSet"]
        await asyncio.gather(*(self._try("drain", app, self._leave_the_node) for app in evicted))
        await self._cordon(())

    async def _leave_the_node(self, app):
        await self._evict_all(app, [pod for pod in self._pods(app) if views.pod_node(pod) == _STRUCK])

    async def _evict_all(self, app, pods):
        await asyncio.gather(*map(self._evict, pods))
        await self._recovered(app)

    async def _evict(self, pod):
        while not await self._api.evict(meta.name_of(pod)):  # noqa: ASYNC110
            await asyncio.sleep(_DRAIN_RETRY)

    async def upgrade(self):
        evicted = [app for app in self._applications if app.kind != "DaemonSet" and app.replicas > 1]
        for at in range(0, len(evicted), _UPGRADED_AT_ONCE):
            await self._cordon(WORKERS)
            async with asyncio.TaskGroup() as group:
                for app in evicted[at : at + _UPGRADED_AT_ONCE]:
                    evict_all = lambda app: self._evict_all(app, self._pods(app))  # noqa: E731
                    group.create_task(self._try("upgrade", app, evict_all, in_turn=False))
                await asyncio.sleep(WITHOUT_NODES)
                await self._cordon(())

    # ── faults on machines ───────────────────────────────────────────────────────────────────────────────────

    async def _try_on(self, fault, applications, strike):
        begun, ended = asyncio.Barrier(len(applications) + 1), asyncio.Event()

        async def take_part(app):
            await begun.wait()
            await ended.wait()
            await self._recovered(app)

        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(self._try(fault, app, take_part, in_turn=False)) for app in applications]
            await begun.wait()
            await strike()
            ended.set()
        return [task.result() for task in tasks]

    async def _demand_recovery_after(self, seconds):
        await asyncio.sleep(seconds)
        for client in self._clients.values():
            client.demand_recovery()

    async def _wait_for_nodes(self):
        workers = self._api.objects["Node"]
        await until(lambda: all(views.node_ready(workers[name]) for name in WORKERS), "the lost nodes are back")

    async def power(self):
        async def strike():
            self._cluster.workers[_STRUCK].power_off()
            await self._demand_recovery_after(_UNTIL_REPLACED)
            self._cluster.workers[_STRUCK].power_on()
            await self._wait_for_nodes()

        await self._try_on("power", self._applications, strike)

    async def zone(self):
        await self._try_on("zone", self._applications, lambda: self._cut_zone(_UNTIL_REPLACED))

    async def _cut_zone(self, seconds):
        for name in self._struck_zone():
            self._cluster.workers[name].unplug()
        await self._demand_recovery_after(seconds)
        for name in self._struck_zone():
            self._cluster.workers[name].plug_in()
        await self._wait_for_nodes()

    async def control_plane(self):
        async def strike():
            self._cluster.machines["master-0"].power_off()
            await asyncio.sleep(60)
            self._cluster.machines["master-0"].power_on()
            await self._api.wait_until_served()
            await asyncio.sleep(20)

        await self._try_on("control-plane", self._applications, strike)
