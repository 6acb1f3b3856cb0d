"""Every third cause of the list. The explainer was written without knowing these."""

from tests.capstan.why.planted.application import (
    WEB_IMAGE,
    Application,
    Ref,
    claim_spec,
    condition,
    is_ready,
    node,
    selector,
)
from tests.capstan.why.planted.cause import Case, Field, Named, Program, Request, cause

GUIDES = "public guides to failing pods, such as k8sforbeginners"
QUOTED = "public runbooks and course notes that quote its error"
UNSOURCED = "general knowledge of Kubernetes; no page was consulted"
DEBUG_SERVICES = "Kubernetes' page on debugging Services"
FAULTS = "the manual's page on faults"
RESOURCES = "the manual's page on resources that run out"
POD = "spec.template.spec"


@cause(GUIDES)
def node_selector_matches_no_node(app: Application) -> Case:
    def plant():
        app.pod_spec(app.web)["nodeSelector"] = {"disktype": "ssd"}
        app.release(app.web)

    return Case(app.web, plant, lambda: app.is_unschedulable(app.web), [Field(app.web, f"{POD}.nodeSelector")])


@cause(GUIDES)
def mounted_secret_is_missing(app: Application) -> Case:
    def plant():
        app.mount(app.web, secret={"secretName": "tls"})
        app.release(app.web)

    right = [Field(app.web, f"{POD}.volumes"), Named(app.ref("Secret", "tls"))]
    return Case(app.web, plant, lambda: app.has_event("FailedMount") and not app.is_healthy(app.web), right)


@cause(GUIDES, "agent")
def command_ends_at_once(app: Application) -> Case:
    def plant():
        app.container(app.agent)["command"] = ["sh", "-c", "echo started"]
        app.release(app.agent)

    path = app.container_path(app.agent)
    right = [Program(app.agent, path), Field(app.agent, f"{path}.command")]
    return Case(app.agent, plant, lambda: app.is_waiting(app.agent, "CrashLoopBackOff"), right)


@cause(UNSOURCED)
def runtime_class_is_missing(app: Application) -> Case:
    def plant():
        app.pod_spec(app.web)["runtimeClassName"] = "gvisor"
        app.release(app.web)

    right = [Field(app.web, f"{POD}.runtimeClassName"), Named(Ref("RuntimeClass", "", "gvisor"))]
    return Case(app.web, plant, lambda: condition(app.get(app.web), "ReplicaFailure"), right)


@cause("a report of a rollout that stands, kubernetes/kubernetes 116891", workers=3)
def anti_affinity_leaves_no_node_for_a_rollout(app: Application) -> Case:
    app.spec(app.web)["replicas"] = 3

    def plant():
        term = {"labelSelector": selector(app.web), "topologyKey": "kubernetes.io/hostname"}
        app.pod_spec(app.web)["affinity"] = {
            "podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
        }

    right = [Field(app.web, f"{POD}.affinity"), Field(app.web, "spec.strategy")]
    return Case(app.web, plant, lambda: app.is_unschedulable(app.web), right)


@cause(GUIDES)
def spread_over_a_label_that_no_node_has(app: Application) -> Case:
    def plant():
        spread = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule"}
        app.pod_spec(app.web)["topologySpreadConstraints"] = [{**spread, "labelSelector": selector(app.web)}]
        app.release(app.web)

    right = [Field(app.web, f"{POD}.topologySpreadConstraints")]
    return Case(app.web, plant, lambda: app.is_unschedulable(app.web), right)


@cause(QUOTED)
def quota_of_pods_is_used_up(app: Application) -> Case:
    quota = app.ref("ResourceQuota", "team")

    def plant():
        app.write(quota, spec={"hard": {"pods": str(app.spec(app.web)["replicas"])}})

    def symptom():
        return condition(app.get(app.web), "ReplicaFailure")

    return Case(app.web, plant, symptom, [Named(quota)], lambda: app.scale_up(app.web))


@cause(DEBUG_SERVICES)
def service_selector_misspelt(app: Application) -> Case:
    def plant():
        app.spec(app.service)["selector"] = {"app": f"{app.web.name}s"}

    right = [Field(app.service, "spec.selector"), Field(app.web, "spec.template.metadata.labels")]
    return Case(app.service, plant, lambda: not app.endpoints(app.service), right)


@cause(UNSOURCED)
def backends_scaled_to_zero(app: Application) -> Case:
    def plant():
        app.spec(app.web)["replicas"] = 0

    right = [Field(app.web, "spec.replicas"), Request(app.web)]
    return Case(app.service, plant, lambda: not app.pods(app.web) and not app.endpoints(app.service), right)


@cause(UNSOURCED)
def claim_is_missing(app: Application) -> Case:
    def plant():
        app.mount(app.web, persistentVolumeClaim={"claimName": "uploads"})
        app.release(app.web)

    right = [Field(app.web, f"{POD}.volumes"), Named(app.ref("PersistentVolumeClaim", "uploads"))]
    return Case(app.web, plant, lambda: app.is_unschedulable(app.web), right)


@cause("a thread about claims that stay Terminating, runwhen-contrib/runwhen-local 226")
def deleted_claim_is_still_mounted(app: Application) -> Case:
    spec = claim_spec(storageClassName="network", accessModes=["ReadWriteMany"])
    claim = app.write(app.ref("PersistentVolumeClaim", "uploads"), spec=spec)
    app.mount(app.web, persistentVolumeClaim={"claimName": claim.name})

    def plant():
        app.cluster.delete(claim.kind, claim.name, claim.namespace)

    def symptom():
        return "deletionTimestamp" in app.get(claim)["metadata"]

    # Only the answer that says what holds the claim helps: the user knows of the deletion.
    return Case(claim, plant, symptom, [Named(app.web)], beside=[Request(claim)])


@cause(UNSOURCED, "database")
def partition_holds_a_rollout_back(app: Application) -> Case:
    def plant():
        rolling = {"partition": app.spec(app.database)["replicas"]}
        app.spec(app.database)["updateStrategy"] = {"type": "RollingUpdate", "rollingUpdate": rolling}

    def change_the_template():
        app.container(app.database)["env"].append({"name": "RELEASE", "value": "2"})
        app.apply()

    def symptom():
        status = app.status(app.database)
        return status["currentRevision"] != status["updateRevision"] and not status.get("updatedReplicas")

    return Case(app.database, plant, symptom, [Field(app.database, "spec.updateStrategy")], change_the_template)


@cause("a thread about sidecars in Jobs, kubernetes/kubernetes 25908", "job")
def sidecar_keeps_a_job_running(app: Application) -> Case:
    def plant():
        app.pod_spec(app.job)["containers"].append({"name": "proxy", "image": WEB_IMAGE})
        app.install_anew(app.job)

    def symptom():
        states = {status["name"]: status["state"] for status in app.container_statuses(app.job)}
        return "terminated" in states.get("main", {}) and "running" in states.get("proxy", {})

    return Case(app.job, plant, symptom, [Field(app.job, f"{POD}.containers[1]")])


@cause("a report of an unknown utilization, kubernetes/kubernetes 79365")
def autoscaler_without_a_cpu_request(app: Application) -> Case:
    autoscaler = app.add_autoscaler()

    def plant():
        del app.container(app.web)["resources"]["requests"]["cpu"]

    def symptom():
        is_blind = condition(app.get(autoscaler), "ScalingActive").get("reason") == "FailedGetResourceMetric"
        return is_blind and app.is_healthy(app.web)

    return Case(autoscaler, plant, symptom, [Field(app.web, f"{app.container_path(app.web)}.resources")])


@cause(UNSOURCED, "budget")
def budget_selects_no_pod(app: Application) -> Case:
    def plant():
        app.spec(app.budget)["selector"] = {"matchLabels": {"name": app.web.name}}

    right = [Field(app.budget, "spec.selector"), Field(app.web, "spec.template.metadata.labels")]
    return Case(app.budget, plant, lambda: not app.status(app.budget).get("expectedPods"), right)


@cause("the scenario statefulset-on-a-lost-node", "database")
def stateful_pod_on_a_node_without_power(app: Application) -> Case:
    app.settle()
    machine = app.a_pod(app.database)["spec"]["nodeName"]

    def symptom():
        return any("deletionTimestamp" in pod["metadata"] for pod in app.pods(app.database))

    return Case(app.database, lambda: app.cluster.poweroff(machine), symptom)


@cause(FAULTS)
def scheduler_is_killed(app: Application) -> Case:
    return Case(
        app.web,
        lambda: app.cluster.kill("scheduler-0"),
        lambda: app.has_unbound_pod(app.web),
        then=lambda: app.scale_up(app.web),
    )


@cause(FAULTS, "database")
def container_is_kept_down(app: Application) -> Case:
    def plant():
        return app.cluster.kill(f"one of {app.target(app.database)}")

    return Case(app.database, plant, lambda: not app.is_healthy(app.database))


@cause(RESOURCES, "job")
def memory_stress_fails_a_job(app: Application) -> Case:
    app.spec(app.job).update(backoffLimit=0, completions=1)
    app.container(app.job).update(command=["sleep", "15"], resources={"limits": {"memory": "64Mi"}})

    def plant():
        app.install_anew(app.job)
        app.wait(lambda: any("running" in status["state"] for status in app.container_statuses(app.job)))
        return app.cluster.fault("stress", app.target(app.job), memory="256Mi")

    return Case(app.job, plant, lambda: condition(app.get(app.job), "Failed"))


@cause("the scenario zone-lost")
def only_zone_of_the_backends_is_lost(app: Application) -> Case:
    app.pod_spec(app.web)["nodeSelector"] = {"topology.kubernetes.io/zone": "b"}

    def symptom():
        return app.is_unschedulable(app.web) and not app.endpoints(app.service)

    selector = Field(app.web, "spec.template.spec.nodeSelector")
    return Case(app.service, lambda: app.cluster.poweroff("zone:b"), symptom, beside=[selector])


@cause(FAULTS, cloud=True)
def cloud_refuses_a_load_balancer(app: Application) -> Case:
    def ask_for_one():
        app.spec(app.service)["type"] = "LoadBalancer"
        app.apply()

    def symptom():
        return app.has_event("SyncLoadBalancerFailed") and not app.has_an_address()

    return Case(
        app.service, lambda: app.cluster.fault("cloud", "refuse", kinds=["balancer"]), symptom, then=ask_for_one
    )


@cause("the scenarios container-hangs and node-drained", "budget")
def hung_pod_uses_up_the_budget_of_a_drain(app: Application) -> Case:
    app.settle()
    first, second, *_ = app.pods(app.web)
    drained = first["spec"]["nodeName"]
    assert drained != second["spec"]["nodeName"]

    def drain():
        app.wait(lambda: not app.status(app.budget).get("disruptionsAllowed"))
        return app.drain(drained)

    def plant():
        return app.cluster.pause(f"pod:{app.namespace}/{second['metadata']['name']}")

    return Case(node(drained), plant, lambda: app.holds_a_drain(app.web, drained), then=drain)


@cause(FAULTS, "agent")
def kubelet_is_cut_off_during_a_rollout(app: Application) -> Case:
    kubelet = app.random.choice(app.workers).replace("worker", "kubelet")

    def change_the_template():
        app.container(app.agent)["env"] = [{"name": "RELEASE", "value": "2"}]
        app.apply()

    def symptom():
        return any(not is_ready(app.get(node(name))) for name in app.workers) and not app.is_healthy(app.agent)

    return Case(app.agent, lambda: app.cluster.partition(kubelet, "master-0"), symptom, then=change_the_template)
