"""Puts a few DaemonSets through the eight faults on a real cluster that exists only for them.

They are installed anew for each fault. They share that fault unless one could change what it does to another, and they
are struck a little apart where the fault allows it, because two cores start only a few pods without delay.
"""

import asyncio
import pickle
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

from cluster.api import meta, views
from tests.fidelity.api import Api, now, until
from tests.fidelity.applications import IMAGE, PORT
from tests.fidelity.daemons.drawn import NODES, PRIORITY_CLASSES
from tests.fidelity.images import SANDBOX, build_images
from tests.fidelity.kubernetes import Kubernetes
from tests.fidelity.machines import busy_since, cpu_times
from tests.fidelity.measuring import confined
from tests.fidelity.stories.workloads import EVERY_TAINT, HOSTNAME, manifest

FAULTS = ("rollout", "broken-rollout", "taint", "reboot", "lost-node-rollout", "full-node", "new-node", "pressure")
"""The node that joins is the only one with a disk of its own, so the last two have to come in this order."""
STRUCK = NODES[-1]
NEW, BROKEN = "new", "broken"
_BETWEEN_STRIKES = 3.0
_BROKEN_ARGUMENTS = [str(PORT), "0", "1000", "8", "0"]
"""The program never listens, and ends with an error after 8 s."""
_JOINING = {"memory": 8 << 30, "disk": 512 << 20, "settings": {"evictionHard": {"nodefs.available": "10%"}}}


class Window(NamedTuple):
    """The time in which a fault acted on one DaemonSet, and the nodes that should have had its pod."""

    fault: str
    name: str
    since: float
    until: float
    nodes: tuple


@dataclass
class Record:
    events: list
    windows: list = field(default_factory=list)
    busy: float = 0.0


def on_kubernetes(cases, logs=None):
    return confined(partial(_perform, cases), logs)


async def _perform(cases, folder, cgroup):
    program, _, sandbox = build_images(folder)
    cluster = Kubernetes(folder, cgroup, [program, sandbox])
    cluster.start_control_plane()
    api = Api(cluster.token, cluster.authority)
    await api.wait_until_served()
    for priority_class in PRIORITY_CLASSES:
        await api.create(priority_class)
    for name in NODES:
        cluster.workers[name].power_on()
    trials = _Trials(cluster, api, cases)
    async with asyncio.TaskGroup() as group:
        watches = [group.create_task(api.watch(kind)) for kind in ("Node", "Pod")]
        try:
            await trials.perform()
        finally:
            (folder / "record").write_bytes(pickle.dumps(trials.record))
        for watch in watches:
            watch.cancel()
    return trials.record


def version_of(pod):
    return pod["metadata"].get("annotations", {}).get("version", "")


def serves(pod):
    return views.pod_ready(pod) and not meta.deleting(pod) and version_of(pod) != BROKEN


async def _wait_up_to(seconds, holds):
    with suppress(AssertionError):  # the record then shows what is still missing
        await until(holds, "", seconds)


class _Trials:
    def __init__(self, cluster, api, cases):
        self.record = Record(api.events)
        self._cluster = cluster
        self._api = api
        self._cases = cases
        self._nodes = NODES
        self._fault = ""
        self._joining = cluster.small_worker(len(NODES), **_JOINING)

    async def perform(self):
        times = cpu_times()
        for self._fault in FAULTS:
            await until(lambda: all(map(self._takes_pods, self._nodes)), "ready nodes")
            await getattr(self, "_" + self._fault.replace("-", "_"))()
            await self._remove(self._cases)
        self.record.busy = busy_since(times)

    def _is_ready(self, node):
        return node in self._api.objects["Node"] and views.node_ready(self._api.objects["Node"][node])

    def _takes_pods(self, node):
        return self._is_ready(node) and not views.taints(self._api.objects["Node"][node])

    def _pods(self, case):
        return [pod for pod in self._api.objects["Pod"].values() if meta.labels_of(pod).get("app") == case.name]

    def _covers(self, case, nodes, version=""):
        serving = (pod for pod in self._pods(case) if serves(pod) and version_of(pod) == version)
        return set(nodes) <= set(map(views.pod_node, serving))

    async def _install(self):
        for case in self._cases:
            await self._api.create(case.daemon_set)
        await until(lambda: all(self._covers(case, self._nodes) for case in self._cases), "the DaemonSets have started")
        await asyncio.sleep(2 + max(case.daemon_set["spec"]["minReadySeconds"] for case in self._cases))

    async def _remove(self, cases):
        for case in cases:
            if self._pods(case):
                await self._api.delete("DaemonSet", case.name)
        await until(lambda: not any(map(self._pods, cases)), "the DaemonSets have ended")

    async def _measure(self, strike, *, cases=None, nodes=None, apart=0.0):
        """`strike(case)` returns when the fault has had its time with that DaemonSet."""

        async def measure_one(number, case):
            await asyncio.sleep(number * apart)
            since = now()
            await strike(case)
            self.record.windows.append(Window(self._fault, case.name, since, now(), nodes or self._nodes))

        await asyncio.gather(*(measure_one(number, case) for number, case in enumerate(cases or self._cases)))

    async def _wait_for_pod(self, node, case):
        await until(lambda: self._is_ready(node), f"{node} is ready")
        await _wait_up_to(case.patience, lambda: self._covers(case, [node]))

    async def _lose_node(self):
        await asyncio.to_thread(self._cluster.workers[STRUCK].power_off)
        await until(lambda: not self._is_ready(STRUCK), f"{STRUCK} is lost")

    # ── rollouts ─────────────────────────────────────────────────────────────────────────────────────────────

    async def _rollout(self):
        await self._install()
        await self._measure(partial(self._roll_out, NODES), apart=_BETWEEN_STRIKES)

    async def _lost_node_rollout(self):
        await self._install()
        await self._lose_node()
        await asyncio.sleep(2)
        await self._measure(partial(self._roll_out, NODES[:-1]), apart=_BETWEEN_STRIKES)
        await asyncio.to_thread(self._cluster.workers[STRUCK].power_on)

    async def _roll_out(self, nodes, case):
        """Returns when these nodes have the new version, or when nothing has moved for the DaemonSet's patience."""
        template = {"metadata": {"annotations": {"version": NEW}}}
        await self._api.patch("DaemonSet", case.name, {"spec": {"template": template}})
        before = None
        while before != self._pods(case) and not self._covers(case, nodes, NEW):
            before = self._pods(case)
            await _wait_up_to(case.patience, lambda before=before: self._pods(case) != before)

    async def _broken_rollout(self):
        await self._install()
        await self._measure(self._roll_out_broken, apart=_BETWEEN_STRIKES)

    async def _roll_out_broken(self, case):
        server = case.pod["containers"][0] | {"args": _BROKEN_ARGUMENTS, "lifecycle": {}}
        template = {"metadata": {"annotations": {"version": BROKEN}}, "spec": {"containers": [server]}}
        await self._api.patch("DaemonSet", case.name, {"spec": {"template": template}})
        await asyncio.sleep(max(60, case.patience + 20))

    # ── faults on nodes ──────────────────────────────────────────────────────────────────────────────────────

    async def _taint(self):
        await self._install()
        taint = {"key": "capstan.dev/pool", "value": "other", "effect": "NoSchedule"}
        await self._api.patch("Node", STRUCK, {"spec": {"taints": [taint]}})
        await self._measure(self._delete_pod, apart=_BETWEEN_STRIKES)
        await self._api.patch("Node", STRUCK, {"spec": {"taints": []}})

    async def _delete_pod(self, case):
        (pod,) = (pod for pod in self._pods(case) if views.pod_node(pod) == STRUCK)
        await self._api.delete("Pod", meta.name_of(pod))
        await until(lambda: not self._covers(case, [STRUCK]), "the pod is deleted")
        await self._wait_for_pod(STRUCK, case)

    async def _reboot(self):
        await self._install()
        await self._lose_node()
        await asyncio.to_thread(self._cluster.workers[STRUCK].power_on)
        await self._measure(self._outlast_boot)

    async def _outlast_boot(self, case):
        """It waits the whole time, since a kubelet may report a pod as ready before it has looked at it."""
        await until(lambda: self._is_ready(STRUCK), f"{STRUCK} is back")
        await asyncio.sleep(case.patience)

    async def _full_node(self):
        """One that preempts the filler would make room for all others, so each with a priority has the node alone."""
        plain = [case for case in self._cases if not case.priority_class]
        for cases in filter(None, [plain, *([case] for case in self._cases if case.priority_class)]):
            await self._fill_node()
            await self._measure(self._arrive, cases=cases, nodes=(STRUCK,), apart=_BETWEEN_STRIKES)
            assert cases is not plain or self._has_filler(), "a DaemonSet without a priority has preempted the filler"
            await self._remove(cases)

    def _has_filler(self):
        filler = self._api.objects["Pod"].get("filler")
        return filler is not None and serves(filler)

    async def _fill_node(self):
        if self._has_filler():
            return
        await until(lambda: "filler" not in self._api.objects["Pod"], "the last filler has ended")
        allocatable = self._api.objects["Node"][STRUCK]["status"]["allocatable"]
        resources = {"requests": {name: allocatable[name] for name in ("cpu", "memory")}}
        server = {"name": "main", "image": IMAGE, "args": [str(PORT), "0", "0", "0", "0"], "resources": resources}
        spec = {"nodeName": STRUCK, "containers": [server], "terminationGracePeriodSeconds": 1}
        await self._api.create(manifest("Pod", "filler", spec=spec))
        await until(self._has_filler, "the node is full")

    async def _arrive(self, case):
        daemon_set = meta.deep_copy(case.daemon_set)
        daemon_set["spec"]["template"]["spec"]["nodeSelector"] = {HOSTNAME: STRUCK}
        await self._api.create(daemon_set)
        await self._wait_for_pod(STRUCK, case)

    async def _new_node(self):
        if self._has_filler():
            await self._api.delete("Pod", "filler")
        await self._install()
        await asyncio.to_thread(self._joining.power_on)
        self._nodes = (*NODES, self._joining.name)
        await self._measure(partial(self._wait_for_pod, self._joining.name))

    async def _pressure(self):
        node = self._joining.name
        await self._api.create(_keeper(node))
        await self._install()

        async def hold(_):
            await until(lambda: views.taints(self._api.objects["Node"][node]), f"{node} is under pressure")
            await asyncio.sleep(30 + 10 * len(self._cases))

        self._joining.fill_disk(0.95)
        await self._measure(hold)


def _keeper(node):
    """Returns a pod that uses both images. A kubelet under pressure deletes unused ones, and there is no registry."""
    containers = [
        {"name": f"user-{number}", "image": image, "command": ["/bin/sleep", "1000d"]}
        for number, image in enumerate((IMAGE, SANDBOX))
    ]
    spec = {"nodeName": node, "priorityClassName": "system-node-critical", "tolerations": EVERY_TAINT}
    return manifest("Pod", "keeper", spec=spec | {"containers": containers})
