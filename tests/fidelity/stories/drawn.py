"""Draws stories from a seed: two or three overlapping faults, over four workloads and a DaemonSet's rollout.

In half of the stories the workers lose their control plane, and are struck meanwhile."""

import asyncio
from dataclasses import dataclass
from functools import partial
from random import Random

from cluster.api import views
from tests.fidelity.api import until
from tests.fidelity.stories.calls import Request
from tests.fidelity.stories.data_plane import OUTAGE, draw_strikes
from tests.fidelity.stories.faults import (
    CONTROL_PLANE,
    MASTERS,
    WORKERS,
    Cut,
    Kill,
    Pause,
    PowerOff,
    SlowDisk,
    isolated,
    others,
)
from tests.fidelity.stories.run import CLIENT, Story, creation
from tests.fidelity.stories.workloads import (
    EVERY_TAINT,
    NEW_VERSION,
    config_map,
    configured,
    pod_spec,
    service,
    settings,
    workload,
)

_RESTART = 2
_OF_MASTERS = (4, 28, 55)
"""Seconds. The first is shorter than a leader's renew deadline, the second longer than its Lease, and the third longer
than a watch lasts without a quorum."""
_OF_WORKERS = (20, 110, 110)
"""Seconds, shorter than a node's grace period, or longer than that and a failover together."""
_OF_HANGING_RUNTIMES = (20, 150, 150)
"""Seconds. A kubelet waits two minutes for an answer of its runtime."""
_FIRST_KUBEADM_SEED = 3
"""From this seed on the masters are nodes, and runtimes fail. Earlier seeds keep their stories."""
_FIRST_STATIC_SEED = 9
"""From this seed on the masters' programs are static pods, and every second story strikes the whole store."""
_WITHOUT_DATA_PLANE = (*range(12), 40)
"""The stories of these seeds stay as they were when their real runs were kept."""
_OF_THE_STORE = (28, 55, 110)
"""Seconds. The last is longer than an apiserver's liveness probe allows."""
_SYNCS = (0.3, 1, 4)
"""Seconds. The first is shorter than an election timeout, and the last is that of kubernetes/kubernetes#65966."""
_TOLERATIONS = (0, 10, 300)
_MIN_READY = 10
_RECOVERY = 75
"""Seconds after the last fault. client-go's longest back-off is 60 s."""
_HANG = 25
"""Seconds in which a kubelet that has got its pods back restarts a container that hangs."""
_APPS = ("web", "db", "work")
_STRUCK_WORKERS = others(CLIENT, WORKERS)


@dataclass(frozen=True)
class Period:
    machine: str
    fault: object
    start: int
    end: int


@dataclass(frozen=True)
class Script:
    """`places` has the node and the toleration of each workload. `rollout` is the order of the DaemonSet's nodes.

    With `has_data_plane` the pods are `configured`, and their containers are observed."""

    periods: tuple
    places: tuple
    rollout: tuple
    has_master_nodes: bool
    has_data_plane: bool = False
    strikes: tuple = ()

    async def __call__(self, run):
        await self._install(run)
        for moment, action in sorted(self._actions(run), key=lambda pair: pair[0]):
            await run.at(moment)
            await action()
        recovery = _RECOVERY + _HANG if self.strikes else _RECOVERY
        await run.at(max(period.end for period in self.periods) + recovery)

    async def _install(self, run):
        """Kubernetes updates a DaemonSet's nodes in a random order, so all but the last are updated by hand."""
        web, db, work, agent = (self._pod_spec(*place) for place in (*self.places, ()))
        if self.has_data_plane:
            await run.create(*settings(), service("db"))
        await run.create(
            workload("Deployment", "web", web),
            service("web"),
            workload("StatefulSet", "db", db),
            workload("Job", "work", work),
            workload("DaemonSet", "agent", agent, minReadySeconds=_MIN_READY, updateStrategy={"type": "OnDelete"}),
        )
        pods = 7
        if self.has_master_nodes:
            await run.create(workload("DaemonSet", "keeper", self._pod_spec(tolerations=EVERY_TAINT)))
            pods += len(MASTERS + WORKERS)
        await run.wait_ready(pods)
        await run.keep_asking("web")
        if self.has_data_plane:
            await run.keep_asking("db")
            run.observe_containers()
        for master in self._answering():
            run.watch(master)
        await run.patch("DaemonSet", "agent", NEW_VERSION)
        await asyncio.gather(*(_update(run, node) for node in self.rollout[:2]))
        await asyncio.sleep(_MIN_READY)
        await _update(run, self.rollout[2])
        await run.patch("DaemonSet", "agent", {"spec": {"updateStrategy": {"type": "RollingUpdate"}}})
        await run.begin(pods, rest=1)

    def _pod_spec(self, *place, **fields):
        spec = pod_spec(*place, **fields)
        return configured(spec) if self.has_data_plane else spec

    def _actions(self, run):
        for fault, start, seconds in self.strikes:
            if seconds:
                yield start, partial(run.inject, fault)
                yield start + seconds, partial(run.heal, fault)
            else:
                yield start, partial(run.strike, fault)
        for period in self.periods:
            yield period.start, partial(run.inject, period.fault)
            yield period.end, partial(run.heal, period.fault)
        for moment in {period.end - 14.5 for period in self.periods if period.machine in MASTERS}:
            if moment > 0:
                yield moment, partial(_ask, run, self._answering(), moment)

    def _answering(self):
        """A silent apiserver is not asked, because that would measure the timeouts of our own client."""
        faults = {period.fault for period in self.periods}
        return [master for master in MASTERS if not faults & {PowerOff(master), Pause(master, "apiserver")}]


async def _update(run, node):
    def is_updated(pod):
        return "version" in pod["metadata"]["labels"] and views.pod_ready(pod)

    await run.delete_pod("agent", node)
    await until(lambda: any(map(is_updated, run.pods("agent", node))), f"the new daemon pod on {node}")


async def _ask(run, masters, moment):
    for master in masters:
        run.ask(master, creation(config_map(f"{master}-{moment}")), Request("list", "Node", cached=True))


def draw(seed, count):
    """A story depends only on the seed and its number."""
    return [_story(seed, number) for number in range(count)]


def _story(seed, number):
    rng = Random(f"story/{seed}/{number}")
    is_kubeadm, is_static = seed >= _FIRST_KUBEADM_SEED, seed >= _FIRST_STATIC_SEED
    leaders = {"manager": MASTERS[0], "scheduler": rng.choice(MASTERS[:2]), "store": rng.choice(MASTERS)}
    has_data_plane = seed not in _WITHOUT_DATA_PLANE
    is_outage = has_data_plane and number % 2 == 0
    if is_outage:
        machines, periods = _outage(rng, _OUTAGES[number // 2 % len(_OUTAGES)])
    elif has_data_plane:
        machines, periods = _other_faults(rng, number // 2)
    elif is_static and number % 2:
        machines, periods = _periods_of_the_store(rng, _slow_disks if number % 4 == 1 else _lost_quorum)
    else:
        machines, periods = _periods(rng, is_kubeadm)
    nodes = [machine for machine in machines if machine in WORKERS] or _STRUCK_WORKERS
    places = tuple((rng.choice(nodes), rng.choice(_TOLERATIONS)) for _ in range(3))
    rollout = tuple(rng.sample(WORKERS, len(WORKERS)))
    apps = {app: node for app, (node, _) in zip(_APPS, places, strict=True)}
    strikes = draw_strikes(rng, machines, apps) if is_outage else ()
    script = Script(tuple(periods), places, rollout, is_kubeadm, has_data_plane, tuple(strikes))
    shape = {"spare": MASTERS[2], "master_nodes": is_kubeadm, "static_pods": is_static}
    return Story(f"seed-{seed}-{number:02}", script, **leaders, **shape)


def _outage(rng, draw_faults):
    """Returns the workers to strike, and the periods for which those are without their control plane."""
    workers = rng.sample(_STRUCK_WORKERS, rng.choice((1, 2, 2)))
    return workers, [Period(machine, fault, 0, OUTAGE) for machine, fault in draw_faults(rng, workers)]


def _cut_off(rng, workers):
    return [(worker, rng.choice((Cut((worker,), CONTROL_PLANE), isolated(worker)))) for worker in workers]


def _without_quorum(rng, workers):
    return _lost_quorum(rng)


def _masters_off(rng, workers):
    return [(master, PowerOff(master)) for master in MASTERS]


_OUTAGES = (_cut_off, _without_quorum, _masters_off)


def _other_faults(rng, turn):
    """Of six turns, two slow all disks down, one some disks, one loses the quorum, and two strike any machines."""
    of_the_store = (_all_disks_slow, None, _all_disks_slow, _lost_quorum, _slow_disks, None)[turn % 6]
    return _periods_of_the_store(rng, of_the_store) if of_the_store else _periods(rng, is_kubeadm=True)


def _periods_of_the_store(rng, draw_faults):
    """Returns the struck machines, and the periods of a fault of the whole store and of a worker's fault within it."""
    seconds = rng.choice(_OF_THE_STORE)
    periods = [Period(machine, fault, 0, seconds) for machine, fault in draw_faults(rng)]
    worker, start = rng.choice(_STRUCK_WORKERS), rng.randrange(1, min(seconds, 40))
    fault, lasting = _fault(worker, rng, is_kubeadm=False)
    return [worker], [*periods, Period(worker, fault, start, start + lasting)]


def _slow_disks(rng):
    seconds = rng.choice(_SYNCS)
    return [(machine, SlowDisk(machine, seconds)) for machine in rng.sample(MASTERS, rng.choice((1, 2, 3, 3)))]


def _all_disks_slow(rng):
    seconds = rng.choice(_SYNCS)
    return [(machine, SlowDisk(machine, seconds)) for machine in MASTERS]


def _lost_quorum(rng):
    ways = (PowerOff, isolated, partial(Kill, component="store"), partial(Pause, component="store"))
    return [(machine, rng.choice(ways)(machine)) for machine in rng.sample(MASTERS, 2)]


def _periods(rng, is_kubeadm):
    """Returns two or three machines, and the overlapping periods of their faults."""
    machines, count = [], rng.choice((2, 3))
    while len(machines) < count:
        (machine,) = rng.choices((*MASTERS, *_STRUCK_WORKERS), (5, 2, 2, 3, 2, 1))
        if machine not in machines:
            machines.append(machine)
    drawn = [(machine, *_fault(machine, rng, is_kubeadm)) for machine in machines]
    drawn.sort(key=lambda each: -each[2])
    periods = []
    for machine, fault, seconds in drawn:
        start = rng.randrange(1, min(periods[0].end, 40)) if periods else 0
        periods.append(Period(machine, fault, start, start + seconds))
    return machines, periods


def _fault(machine, rng, is_kubeadm):
    """Returns a fault of the machine, and its seconds."""
    if is_kubeadm and machine in WORKERS and rng.random() < 0.35:
        down, hanging = Kill(machine, "runtime"), Pause(machine, "runtime")
        return rng.choice([(down, rng.choice(_OF_WORKERS)), (hanging, rng.choice(_OF_HANGING_RUNTIMES))])
    if machine in MASTERS:
        elected = () if machine == MASTERS[2] else ("controller-manager", "controller-manager", "scheduler")
        component = rng.choice(("store", "apiserver", *elected))
        peers, seconds = others(machine, MASTERS), rng.choice(_OF_MASTERS)
        some = rng.choice((peers, (rng.choice(peers),)))
    else:
        component = rng.choice(("kubelet", "kubelet", "kubelet", "proxy"))
        peers, seconds = CONTROL_PLANE, rng.choice(_OF_WORKERS)
        some = rng.choice((peers, peers, others(machine, WORKERS)))
    one_way = Cut(*rng.sample([(machine,), peers], 2), one_way=True)
    kill = Kill(machine, component)
    lasting = (kill, Pause(machine, component), PowerOff(machine), isolated(machine), Cut((machine,), some), one_way)
    return rng.choice([(kill, _RESTART), *((fault, seconds) for fault in lasting)])
