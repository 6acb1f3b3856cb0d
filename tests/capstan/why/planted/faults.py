"""Faults, of which some are several steps away from the object in question."""

from capstan import StatusError
from tests.capstan.why.planted.application import (
    WEB_IMAGE,
    Application,
    Ref,
    claim_spec,
    is_ready,
    node,
    seconds,
    selector,
    template,
)
from tests.capstan.why.planted.cause import Case, Named, Request, cause

FAULTS = "the manual's page on faults"
RESOURCES = "the manual's page on resources that run out"


def _renewed(app: Application, machine: str) -> float:
    return seconds(app.get(Ref("Lease", "kube-node-lease", machine))["spec"]["renewTime"])


@cause(FAULTS)
def power_cut_that_is_not_yet_noticed(app: Application) -> Case:
    app.settle()
    machine = app.a_pod(app.web)["spec"]["nodeName"]

    def symptom():
        return app.now() - _renewed(app, machine) > 15 and app.is_healthy(app.web)

    return Case(app.web, lambda: app.cluster.poweroff(machine), symptom)


@cause("the scenario daemonset-flapping-node", "agent")
def node_of_a_daemon_is_isolated(app: Application) -> Case:
    machine = app.random.choice(app.workers)
    return Case(app.agent, lambda: app.cluster.isolate(machine), lambda: not app.is_healthy(app.agent))


@cause(FAULTS, "database")
def kubelet_is_killed(app: Application) -> Case:
    app.settle()
    kubelet = app.a_pod(app.database)["spec"]["nodeName"].replace("worker", "kubelet")
    return Case(app.database, lambda: app.cluster.kill(kubelet), lambda: not app.is_healthy(app.database))


@cause("the scenario controller-manager-paused")
def controller_manager_is_paused(app: Application) -> Case:
    return Case(
        app.web,
        lambda: app.cluster.pause("controller-manager-0"),
        lambda: len(app.pods(app.web)) < app.spec(app.web)["replicas"],
        then=lambda: app.scale_up(app.web),
    )


@cause(FAULTS, "cron_job")
def scheduler_is_cut_off_before_a_cron_job(app: Application) -> Case:
    return Case(app.cron_job, lambda: app.cluster.isolate("scheduler-0"), lambda: app.has_unbound_pod(app.cron_job))


@cause("the scenario container-hangs")
def backends_hang(app: Application) -> Case:
    return Case(app.service, lambda: app.cluster.pause(app.target(app.web)), lambda: not app.endpoints(app.service))


@cause(FAULTS)
def container_is_killed_again_and_again(app: Application) -> Case:
    def plant():
        return app.cluster.fault("crashLoop", f"one of {app.target(app.web)}", up="1s")

    return Case(app.web, plant, lambda: app.is_waiting(app.web, "CrashLoopBackOff"))


@cause(FAULTS)
def all_nodes_are_cordoned(app: Application) -> Case:
    return Case(
        app.web,
        lambda: app.cluster.fault("cordon", "workers"),
        lambda: app.is_unschedulable(app.web),
        then=lambda: app.scale_up(app.web),
    )


@cause("the scenario node-drained, and the manual's page on volumes", "database")
def drain_parts_a_pod_from_its_disk(app: Application) -> Case:
    app.settle()
    machine = app.a_pod(app.database)["spec"]["nodeName"]
    its_disk = Named(app.database)
    return Case(app.database, lambda: app.drain(machine), lambda: app.is_unschedulable(app.database), beside=[its_disk])


@cause("the scenario api-errors")
def apiserver_fails_to_create_pods(app: Application) -> Case:
    return Case(
        app.web,
        lambda: app.cluster.api("error", code=503, verbs=["create"], kinds=["Pod"]),
        lambda: len(app.pods(app.web)) < app.spec(app.web)["replicas"],
        then=lambda: app.scale_up(app.web),
    )


@cause("the scenario quota-full", "cron_job", stops_writes=True)
def full_store_stops_a_cron_job(app: Application) -> Case:
    return Case(app.cron_job, lambda: app.cluster.fault("alarm"), app.has_missed_a_run)


@cause(RESOURCES, "agent")
def full_disk_evicts_a_daemon(app: Application) -> Case:
    # The kubelet evicts pods of low priority first, so the daemon goes before the pod that fills the disk.
    app.container(app.agent)["env"] = [{"name": "CAPSTAN_DISK", "value": "1Gi"}]
    app.pod_spec(app.web)["priorityClassName"] = "system-cluster-critical"

    def plant():
        return app.cluster.fault("stress", f"one of {app.target(app.web)}", disk="95Gi")

    return Case(app.agent, plant, lambda: app.has_event("Evicted") and not app.is_healthy(app.agent))


@cause("the manual's table of what a lost node does to disks")
def disk_stays_attached_to_a_lost_node(app: Application) -> Case:
    claim = app.write(app.ref("PersistentVolumeClaim", "uploads"), spec=claim_spec(storageClassName="network"))
    app.mount(app.web, persistentVolumeClaim={"claimName": claim.name})
    app.spec(app.web)["replicas"] = 1
    app.manifests.pop(app.budget, None)

    def plant():
        return app.cluster.poweroff(app.a_pod(app.web)["spec"]["nodeName"])

    return Case(app.service, plant, lambda: app.has_event("FailedAttachVolume") and not app.endpoints(app.service))


@cause("the scenario stays-terminating")
def lost_node_holds_a_namespace(app: Application) -> Case:
    namespace = app.write(Ref("Namespace", "", "preview"))
    copy = Ref("Deployment", namespace.name, "copy")
    pods = template(copy, {"name": "main", "image": WEB_IMAGE})
    app.write(copy, spec={"replicas": 1, "selector": selector(copy), "template": pods})

    def plant():
        return app.cluster.poweroff(app.a_pod(copy)["spec"]["nodeName"])

    def delete():
        app.cluster.delete("Namespace", namespace.name)

    def symptom():
        return app.status(namespace)["phase"] == "Terminating" and not is_ready(
            app.get(node(app.a_pod(copy)["spec"]["nodeName"]))
        )

    return Case(namespace, plant, symptom, then=delete, beside=[Request(namespace)])


@cause(FAULTS)
def autoscaler_waits_for_a_killed_manager(app: Application) -> Case:
    autoscaler = app.add_autoscaler()

    def raise_the_minimum():
        app.spec(autoscaler)["minReplicas"] += 1
        app.apply()

    def symptom():
        return app.get(app.web)["spec"]["replicas"] < app.spec(autoscaler)["minReplicas"]

    return Case(autoscaler, lambda: app.cluster.kill("controller-manager-0"), symptom, then=raise_the_minimum)


@cause("the scenario quorum-lost", "cron_job", stops_writes=True, masters=3, timers={"store-read-timeout": "5s"})
def store_without_a_majority_stops_a_cron_job(app: Application) -> Case:
    since = []

    def plant():
        since.append(app.cluster.time())
        return app.cluster.kill("majority of members")

    def symptom():
        if not since or app.cluster.time() - since[0] < 65:
            return False  # no run need have been due yet
        try:
            app.get(app.cron_job)
        except StatusError:
            return True
        return False

    return Case(app.cron_job, plant, symptom)
