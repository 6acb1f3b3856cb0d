"""Stories that each provoke one reaction. At first the manager and the scheduler lead on M0, and the store on M1."""

from functools import partial

from tests.fidelity.api import path_of
from tests.fidelity.kubernetes import BALANCER
from tests.fidelity.stories.calls import Request
from tests.fidelity.stories.faults import (
    CONTROL_PLANE,
    MASTERS,
    WORKERS,
    Crash,
    Cut,
    Hang,
    Kill,
    Pause,
    PowerOff,
    Shutdown,
    SlowDisk,
    isolated,
    others,
)
from tests.fidelity.stories.run import Story, creation
from tests.fidelity.stories.workloads import (
    EVERY_TAINT,
    HOSTNAME,
    NEW_VERSION,
    config_map,
    configured,
    manifest,
    one_of_each,
    pod,
    pod_spec,
    served,
    service,
    settings,
    tolerating,
    workload,
)

WRITTEN = []
M0, M1, M2 = MASTERS
W0, W1, W2, W3 = WORKERS
_CHANGE = {"data": {"value": "new"}}
_LIST, _CACHED_LIST = Request("list", "ConfigMap"), Request("list", "ConfigMap", cached=True)
_OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"


def story(script, **cluster):
    WRITTEN.append(Story(script.__name__, script, **cluster))
    return script


def story_with(**cluster):
    return partial(story, **cluster)


def _page(path):
    return Request("page", name=path)


def _ask_everything(run, via):
    run.ask(via, creation(config_map("d")), Request("patch", "ConfigMap", "b", _CHANGE))
    run.ask(via, Request("delete", "ConfigMap", "c"), _LIST, _CACHED_LIST)
    run.ask(via, Request("get", "ConfigMap", "a"), Request("get", "ConfigMap", "a", cached=True))
    run.ask(via, *map(_page, ("/readyz", "/livez", "/healthz", "/version", path_of("ConfigMap", "a?timeout=3s"))))


def _scale(run, name, replicas):
    return run.patch("Deployment", name, {"spec": {"replicas": replicas}})


@story
async def minority(run):
    await run.create(*map(config_map, "abc"))
    run.watch(M0)
    await run.begin()
    await run.inject(Cut((M0,), (M1, M2)))
    run.ask(M0, creation(config_map("at-once")))
    await run.at(4)
    run.ask(M1, Request("patch", "ConfigMap", "a", _CHANGE))
    await run.at(7)
    _ask_everything(run, M0)
    await run.at(25)
    run.ask(BALANCER, _LIST)
    run.ask(M0, _CACHED_LIST)
    await run.at(60)
    run.ask(M0, _CACHED_LIST)
    await run.at(68)
    await run.heal()
    await run.at(100)
    run.ask(M0, _LIST, _page("/readyz"))


@story
async def rejoining(run):
    """A list hangs until the member is back, after a cut that its connections outlast and one that they do not."""
    await run.begin()
    for start, end, asked in ((0, 16, 17), (40, 170, 195)):
        await run.at(start)
        await run.inject(Cut((M2,), (M0, M1)))
        await run.at(end)
        await run.heal()
        await run.at(asked)
        run.ask(M2, _LIST)
    await run.at(215)


async def _without_quorum(run, asked, healed, end):
    await run.create(*map(config_map, "abc"), *served("web", W0, toleration=0))
    await run.keep_asking("web")
    await run.begin(1)
    await run.inject(Kill(M1, "store"), Kill(M2, "store"))
    await run.at(asked)
    _ask_everything(run, M0)
    await run.at(healed)
    await run.heal()
    await run.at(healed + 6)
    await _scale(run, "web", 2)
    await run.at(end)
    run.ask(M0, _LIST)


@story
async def quorum_short(run):
    await _without_quorum(run, asked=3, healed=4, end=40)


@story
async def quorum_long(run):
    await _without_quorum(run, asked=15, healed=90, end=175)


@story
async def masters_apart(run):
    for node in WORKERS:
        await run.create(*served(f"on-{node}", node, toleration=0))
    run.watch(M0)
    await run.begin(4)
    await run.inject(Cut((M0,), (M1, M2)), Cut((M1,), (M2,)))
    await run.at(50)
    run.ask(M0, _CACHED_LIST, _page("/livez"))
    await run.at(65)
    await run.heal()
    await run.at(150)


@story
async def members_in_turn(run):
    await run.begin()
    for start, master in ((0, M2), (30, M1)):
        await run.at(start)
        await run.inject(Kill(master, "store"))
        for later in (0.3, 4):
            await run.at(start + later)
            for via in others(master, MASTERS):
                run.ask(via, creation(config_map(f"{via}-{start + later}")))
        await run.at(start + 6)
        await run.heal()
    await run.at(50)


@story
async def leaders(run):
    await run.create(*served("web", W0))
    await run.begin(1)
    for number, component in enumerate(("controller-manager", "scheduler", "apiserver")):
        await run.inject(Kill(run.leader() if component == "apiserver" else M0, component))
        await _scale(run, "web", number + 2)
        await run.at(35 * (number + 1))
        await run.heal()
    await run.at(120)


@story
async def apiservers_killed(run):
    await run.begin()
    await run.inject(Kill(M1, "apiserver"), Kill(M2, "apiserver"))
    await run.at(1)
    await run.create(*(pod(f"on-{node}", pod_spec(nodeName=node)) for node in WORKERS))
    await run.at(35)
    await run.heal()
    await run.at(55)


@story
async def failover_amid_loss(run):
    await run.create(*served("web", W0, toleration=60))
    await run.begin(1)
    await run.inject(isolated(W0))
    for moment in (30, 135):
        await run.at(moment)
        await run.restart(run.leader(), "controller-manager")
    await run.at(230)


@story
async def master_and_worker(run):
    pinned = workload("Deployment", "pinned", pod_spec(W0, nodeName=W0))
    await run.create(*served("web", W0), pinned, pod("patient", pod_spec(W1, tolerations=tolerating(30, ["repair"]))))
    await run.keep_asking("web")
    await run.begin(3)
    await run.inject(isolated(W0), isolated(M0))
    await run.at(35)
    await run.taint(W1, "repair", "NoExecute")
    await run.at(150)


@story
async def worker_cut(run):
    budget = manifest(
        "PodDisruptionBudget", "web", spec={"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    )
    strict = workload("Job", "strict", pod_spec(W0), podReplacementPolicy="Failed")
    await run.create(*one_of_each(W0), *served("patient", W0, 300), strict, pod("bare", pod_spec(W0)), budget)
    await run.keep_asking("web")
    await run.begin(10)
    await run.inject(Cut((W0,), CONTROL_PLANE))
    run.ask(M0, _page(path_of("Pod", "db-0/log")))
    await run.at(3)
    await run.create(pod("newcomer", pod_spec(W0)))
    await run.at(110)
    await run.heal()
    await run.at(185)


@story
async def all_cut(run):
    await run.create(*served("web", W0, toleration=40), workload("DaemonSet", "agent", pod_spec()))
    await run.begin(5)
    await run.inject(*map(isolated, WORKERS))
    await run.at(80)
    await run.heal(isolated(W1))
    await run.at(190)


@story
async def zone_cut(run):
    await run.create(*served("one", W0), *served("other", W2))
    await run.begin(2)
    await run.inject(isolated(W0), isolated(W2))
    await run.at(110)


@story
async def reboot(run):
    policy = {"rules": [{"action": "Ignore", "onExitCodes": {"operator": "In", "values": [137]}}]}
    picky = workload("Job", "picky", pod_spec(W1), backoffLimit=0, podFailurePolicy=policy)
    await run.create(*one_of_each(W1), pod("once", pod_spec(W1, restartPolicy="Never")), picky)
    await run.keep_asking("web")
    await run.begin(9)
    await run.inject(PowerOff(W1))
    await run.at(10)
    await run.heal()
    await run.at(50)


@story
async def kubelet_restart(run):
    await run.create(*served("web", W2))
    await run.keep_asking("web")
    await run.begin(1)
    await run.restart(W2, "kubelet")
    await run.at(18)
    await run.create(pod("brief", pod_spec(W2, container={"command": ["sleep", "25"], "readinessProbe": None})))
    await run.at(25)
    await run.inject(Cut((W2,), CONTROL_PLANE))
    await run.restart(W2, "kubelet")
    await run.at(50)
    await run.heal()
    await run.at(73)


@story
async def node_deleted(run):
    await run.create(*one_of_each(W2))
    await run.begin(7)
    await run.delete("Node", W2)
    await run.at(10)
    run.ask(M0, _page(path_of("Pod", "db-0/log")))
    await run.at(90)
    await run.restart(W2, "kubelet")
    await run.at(115)


@story
async def rollout_and_out_of_service(run):
    updates = {"one": {}, "two": {"maxUnavailable": 2}, "surge": {"maxSurge": 1, "maxUnavailable": 0}}
    for name, update in updates.items():
        await run.create(workload("DaemonSet", name, pod_spec(), updateStrategy={"rollingUpdate": update}))
    await run.create(workload("DaemonSet", "anywhere", pod_spec(tolerations=[{"operator": "Exists"}])))
    await run.create(workload("StatefulSet", "db", pod_spec(W3, toleration=300)))
    await run.begin(17)
    await run.inject(PowerOff(W3))
    await run.at(65)
    for name in (*updates, "anywhere"):
        await run.patch("DaemonSet", name, NEW_VERSION)
    await run.at(100)
    await run.taint(W3, _OUT_OF_SERVICE, "NoExecute")
    await run.at(145)
    await run.taint(W3, _OUT_OF_SERVICE)
    await run.heal()
    await run.at(185)


@story
async def labels_and_taints(run):
    def label(node, value):
        return run.patch("Node", node, {"metadata": {"labels": {"role": value}}})

    for node in (W0, W1, W2):
        await label(node, "yes")
    slow = pod_spec(nodeSelector={HOSTNAME: W2}, container={"lifecycle": {"preStop": {"sleep": {"seconds": 9}}}})
    await run.create(
        workload("DaemonSet", "agent", pod_spec(nodeSelector={"role": "yes"})),
        workload("DaemonSet", "slow", slow),
        pod("patient", pod_spec(W1, tolerations=tolerating(15, ["repair"]))),
        pod("intolerant", pod_spec(W1)),
        pod("choosy", pod_spec(W0, nodeSelector={"role": "yes"})),
    )
    await run.begin(7)
    await label(W3, "yes")
    await label(W0, "no")
    for moment, effect in ((8, "NoSchedule"), (14, "NoExecute")):
        await run.at(moment)
        await run.taint(W1, "repair", effect)
    await run.at(20)
    await run.patch("Node", W2, {"spec": {"unschedulable": True}})
    await run.at(22)
    await run.delete_pod("agent", W2)
    await run.delete_pod("slow", W2)
    await run.at(40)
    await run.restart(W0, "kubelet")
    await run.at(55)
    await run.taint(W1, "repair")
    await run.patch("Node", W2, {"spec": {"unschedulable": False}})
    await run.at(72)


_STUBBORN = {"lifecycle": {"preStop": {"sleep": {"seconds": 9}}}}


@story
async def runtime_faults(run):
    await run.create(*one_of_each(W0), *served("patient", W1, 20), pod("doomed", pod_spec(W0, 300)))
    await run.create(pod("brief", pod_spec(W0, 300, container={"command": ["sleep", "30"], "readinessProbe": None})))
    await run.keep_asking("web")
    await run.begin(10)
    await run.inject(Kill(W0, "runtime"), Pause(W1, "runtime"))
    await run.at(3)
    await run.create(pod("newcomer", pod_spec(W0, 300)))
    await run.delete("Pod", "doomed")
    await run.at(100)
    await run.heal(Kill(W0, "runtime"))
    await run.at(190)
    await run.heal()
    await run.at(225)


@story_with(kubelet={"shutdownGracePeriod": "20s", "shutdownGracePeriodCriticalPods": "6s"})
async def shutdown(run):
    critical = pod_spec(container=_STUBBORN, priorityClassName="system-node-critical")
    await run.create(*one_of_each(W0), workload("DaemonSet", "critical", critical), *served("other", W1))
    await run.create(workload("Deployment", "stubborn", pod_spec(W0, container=_STUBBORN)), pod("bare", pod_spec(W0)))
    await run.keep_asking("web")
    await run.begin(14)
    await run.inject(Shutdown(W0))
    await run.at(4)
    await run.create(pod("late", pod_spec(nodeName=W0)))
    await run.at(30)
    await run.inject(Shutdown(W1))
    await run.at(42)
    await run.heal(Shutdown(W1))
    await run.at(90)
    await run.heal()
    await run.at(125)


@story_with(master_nodes=True)
async def master_nodes(run):
    await run.create(*served("web", W0), workload("DaemonSet", "keeper", pod_spec(tolerations=EVERY_TAINT)))
    await run.begin(8)
    await run.inject(*map(PowerOff, (W0, W1, W2)), Kill(M2, "apiserver"))
    await run.at(100)
    await run.heal()
    await run.at(160)


_KUBEADM = {"master_nodes": True, "static_pods": True, "spare": M2}


@story_with(**_KUBEADM)
async def crash_loop(run):
    await run.begin(rest=25)
    await run.inject(Kill(M0, "store"))
    await run.at(215)
    await run.heal(Kill(M0, "store"))
    for moment in (225, 290):
        await run.at(moment)
        run.ask(M0, _LIST)
    await run.at(330)


@story_with(**_KUBEADM)
async def slow_disks(run):
    await run.begin(rest=25)
    disks = [SlowDisk(master, 4) for master in MASTERS]
    await run.inject(*disks)
    for moment in (20, 60):
        await run.at(moment)
        run.ask(M1, creation(config_map(f"at-{moment}")), _LIST)
    await run.at(110)
    await run.heal(*disks)
    await run.at(170)


@story_with(**_KUBEADM, scheduler=M1, kubelet={"shutdownGracePeriod": "20s", "shutdownGracePeriodCriticalPods": "10s"})
async def master_shutdown(run):
    await run.begin(rest=25)
    await run.inject(Shutdown(M1))
    for moment in (1, 3, 12):
        await run.at(moment)
        run.ask(M0, creation(config_map(f"at-{moment}")))
    await run.at(30)
    await run.heal(Shutdown(M1))
    await run.at(90)


OF_THE_DATA_PLANE = ("strikes_while_cut_off", "strikes_without_quorum", "strikes_without_masters")


async def _strike_the_workers(run, *outage):
    """W0 has crashes and a hang. The kubelet of W1 restarts before the same happens there. W2 reboots."""
    await run.create(*settings(), workload("DaemonSet", "agent", configured(pod_spec())))
    for app, node in (("web", W0), ("shop", W1), ("blog", W2)):
        await run.create(workload("Deployment", app, configured(pod_spec(node, 300))), service(app))
        await run.keep_asking(app)
    run.observe_containers()
    await run.begin(7, rest=8)
    await run.inject(*outage)
    await run.at(5)
    await run.strike(Crash(W0, "web"))
    await run.strike(Hang(W0, "agent"))
    await run.restart(W1, "kubelet")
    await run.at(10)
    await run.inject(PowerOff(W2))
    await run.at(18)
    await run.heal(PowerOff(W2))
    await run.at(25)
    await run.strike(Crash(W0, "web"))
    await run.strike(Crash(W1, "shop"))
    await run.strike(Hang(W1, "agent"))
    await run.at(60)
    await run.strike(Crash(W0, "web"))
    await run.at(90)
    await run.heal(*outage)
    await run.at(185)


@story
async def strikes_while_cut_off(run):
    await _strike_the_workers(run, Cut((W0, W1, W2), CONTROL_PLANE))


@story_with(**_KUBEADM)
async def strikes_without_quorum(run):
    await _strike_the_workers(run, Kill(M1, "store"), PowerOff(M2))


@story_with(**_KUBEADM)
async def strikes_without_masters(run):
    await _strike_the_workers(run, *map(PowerOff, MASTERS))
