"""Mistakes in manifests."""

from tests.capstan.why.planted.application import (
    Application,
    Ref,
    claim_spec,
    condition,
    node,
    shell,
)
from tests.capstan.why.planted.cause import Case, Field, Named, Program, Request, cause

GUIDES = "public guides to failing pods, such as k8sforbeginners"
QUOTED = "public runbooks and course notes that quote its error"
UNSOURCED = "general knowledge of Kubernetes; no page was consulted"
DEBUG_PODS = "Kubernetes' page on debugging pods"
DEBUG_SERVICES = "Kubernetes' page on debugging Services"
POD = "spec.template.spec"


@cause(DEBUG_PODS)
def image_misspelt(app: Application) -> Case:
    def plant():
        app.container(app.web)["image"] = "ngnix"
        app.release(app.web)

    right = [Field(app.web, f"{app.container_path(app.web)}.image")]
    return Case(app.web, plant, lambda: app.is_waiting(app.web, "ErrImagePull", "ImagePullBackOff"), right)


@cause(DEBUG_PODS)
def request_larger_than_any_node(app: Application) -> Case:
    resource, amount = app.random.choice([("cpu", "100"), ("memory", "64Gi")])

    def plant():
        app.container(app.web)["resources"]["requests"][resource] = amount
        app.release(app.web)

    right = [Field(app.web, f"{app.container_path(app.web)}.resources")]
    return Case(app.web, plant, lambda: app.is_unschedulable(app.web), right)


@cause(GUIDES)
def config_map_misspelt(app: Application) -> Case:
    def plant():
        app.container(app.web)["envFrom"] = [{"configMapRef": {"name": "setings"}}]
        app.release(app.web)

    right = [Field(app.web, f"{app.container_path(app.web)}.envFrom"), Named(app.ref("ConfigMap", "setings"))]
    return Case(app.web, plant, lambda: app.is_waiting(app.web, "CreateContainerConfigError"), right)


@cause(GUIDES, "database")
def secret_lacks_the_key(app: Application) -> Case:
    def plant():
        app.container(app.database)["env"][0]["valueFrom"]["secretKeyRef"]["key"] = "password"
        app.release(app.database)

    right = [Field(app.database, f"{app.container_path(app.database)}.env"), Named(app.secret)]
    return Case(app.database, plant, lambda: app.is_waiting(app.database, "CreateContainerConfigError"), right)


@cause(UNSOURCED)
def readiness_probe_of_another_port(app: Application) -> Case:
    def plant():
        app.container(app.web)["readinessProbe"]["httpGet"]["port"] = 8081
        app.install_anew(app.web)

    right = [Field(app.web, f"{app.container_path(app.web)}.readinessProbe")]
    return Case(app.service, plant, lambda: app.has_event("Unhealthy") and not app.endpoints(app.service), right)


@cause(UNSOURCED)
def liveness_probe_of_another_port(app: Application) -> Case:
    def plant():
        probe = {"tcpSocket": {"port": 8081}, "periodSeconds": 2, "failureThreshold": 1}
        app.container(app.web)["livenessProbe"] = probe
        app.release(app.web)

    right = [Field(app.web, f"{app.container_path(app.web)}.livenessProbe")]
    return Case(app.web, plant, lambda: app.is_waiting(app.web, "CrashLoopBackOff"), right)


@cause("Kubernetes' page on debugging init containers", "database")
def init_container_fails(app: Application) -> Case:
    def plant():
        app.pod_spec(app.database)["initContainers"] = [shell("schema", "echo no such table; exit 1")]
        app.release(app.database)

    path = f"{POD}.initContainers[0]"
    right = [Program(app.database, path), Field(app.database, f"{path}.command")]
    return Case(app.database, plant, lambda: app.is_waiting(app.database, "CrashLoopBackOff"), right)


@cause(GUIDES)
def memory_limit_too_low(app: Application) -> Case:
    app.container(app.web)["env"] = [{"name": "CAPSTAN_MEMORY", "value": "200Mi"}]

    def plant():
        app.container(app.web)["resources"]["limits"] = {"memory": "100Mi"}
        app.release(app.web)

    right = [Field(app.web, f"{app.container_path(app.web)}.resources")]
    return Case(app.web, plant, lambda: app.is_waiting(app.web, "CrashLoopBackOff"), right)


@cause(QUOTED, "agent")
def priority_class_is_missing(app: Application) -> Case:
    def plant():
        app.pod_spec(app.agent)["priorityClassName"] = "urgent"
        app.release(app.agent)

    right = [Field(app.agent, f"{POD}.priorityClassName"), Named(Ref("PriorityClass", "", "urgent"))]
    return Case(app.agent, plant, lambda: app.has_event("FailedCreate") and not app.is_healthy(app.agent), right)


@cause(DEBUG_PODS)
def host_port_with_more_pods_than_nodes(app: Application) -> Case:
    app.spec(app.web)["replicas"] = len(app.workers) + 1

    def plant():
        app.container(app.web)["ports"][0]["hostPort"] = 8080
        app.install_anew(app.web)

    right = [Field(app.web, f"{app.container_path(app.web)}.ports"), Field(app.web, "spec.replicas")]
    return Case(app.web, plant, lambda: app.is_unschedulable(app.web), right)


@cause(UNSOURCED)
def rollout_is_paused(app: Application) -> Case:
    def plant():
        app.spec(app.web)["paused"] = True

    def change_the_template():
        app.container(app.web)["env"] = [{"name": "RELEASE", "value": "2"}]
        app.apply()

    right = [Field(app.web, "spec.paused")]
    return Case(app.web, plant, lambda: not app.status(app.web).get("updatedReplicas"), right, change_the_template)


@cause(UNSOURCED)
def scheduler_name_is_unknown(app: Application) -> Case:
    def plant():
        app.pod_spec(app.web)["schedulerName"] = "my-scheduler"
        app.release(app.web)

    return Case(app.web, plant, lambda: app.has_unbound_pod(app.web), [Field(app.web, f"{POD}.schedulerName")])


@cause(UNSOURCED)
def readiness_gate_that_nothing_sets(app: Application) -> Case:
    def plant():
        app.pod_spec(app.web)["readinessGates"] = [{"conditionType": "example.com/registered"}]
        app.install_anew(app.web)

    return Case(app.service, plant, lambda: not app.endpoints(app.service), [Field(app.web, f"{POD}.readinessGates")])


@cause(QUOTED)
def namespace_enforces_restricted_pods(app: Application) -> Case:
    namespace = Ref("Namespace", "", app.namespace)

    def plant():
        app.patch(namespace, metadata={"labels": {"pod-security.kubernetes.io/enforce": "restricted"}})

    right = [Named(namespace), Field(app.web, f"{POD}.securityContext")]
    for index in range(len(app.pod_spec(app.web)["containers"])):
        right.append(Field(app.web, f"{POD}.containers[{index}].securityContext"))
    right.append(Field(app.web, f"{POD}.initContainers[0].securityContext"))
    return Case(
        app.web, plant, lambda: condition(app.get(app.web), "ReplicaFailure"), right, lambda: app.scale_up(app.web)
    )


@cause(QUOTED, "job")
def quota_demands_requests(app: Application) -> Case:
    quota = app.ref("ResourceQuota", "compute")

    def plant():
        app.write(quota, spec={"hard": {"requests.cpu": "8"}})

    def symptom():
        return app.has_event("FailedCreate") and not app.pods(app.job)

    right = [Named(quota), Field(app.job, f"{app.container_path(app.job)}.resources")]
    return Case(app.job, plant, symptom, right, lambda: app.install_anew(app.job))


@cause(QUOTED)
def limit_above_the_limit_range(app: Application) -> Case:
    limits = app.ref("LimitRange", "sizes")
    app.write(limits, spec={"limits": [{"type": "Container", "max": {"memory": "512Mi"}}]})

    def plant():
        app.container(app.web)["resources"]["limits"] = {"memory": "1Gi"}
        app.release(app.web)

    right = [Named(limits), Field(app.web, f"{app.container_path(app.web)}.resources")]
    return Case(app.web, plant, lambda: condition(app.get(app.web), "ReplicaFailure"), right)


@cause(DEBUG_SERVICES)
def target_port_name_is_unknown(app: Application) -> Case:
    def plant():
        app.spec(app.service)["ports"][0]["targetPort"] = "www"

    right = [Field(app.service, "spec.ports"), Field(app.web, f"{app.container_path(app.web)}.ports")]
    return Case(app.service, plant, lambda: not app.endpoints(app.service), right)


@cause(DEBUG_SERVICES)
def target_port_on_which_nothing_listens(app: Application) -> Case:
    def plant():
        app.spec(app.service)["ports"][0]["targetPort"] = 3000

    def symptom():
        parts = app.cluster.list("EndpointSlice", app.namespace, {"kubernetes.io/service-name": app.service.name})
        return {port["port"] for part in parts for port in part.get("ports") or []} == {3000}

    right = [Field(app.service, "spec.ports"), Field(app.web, f"{app.container_path(app.web)}.ports")]
    return Case(app.service, plant, symptom, right)


@cause("a question about a pending address, TheNewNormal/kube-solo-osx 152")
def load_balancer_without_a_cloud(app: Application) -> Case:
    def plant():
        app.spec(app.service)["type"] = "LoadBalancer"

    def symptom():
        return app.get(app.service)["spec"]["type"] == "LoadBalancer" and not app.has_an_address()

    return Case(app.service, plant, symptom, [Field(app.service, "spec.type")])


@cause(QUOTED, "database")
def storage_class_is_missing(app: Application) -> Case:
    def plant():
        # Under another name, the new pods do not get the claims of the old ones.
        claim = {"metadata": {"name": "disk"}, "spec": claim_spec(storageClassName="gp2")}
        app.spec(app.database)["volumeClaimTemplates"] = [claim]
        app.container(app.database)["volumeMounts"][0]["name"] = "disk"
        app.install_anew(app.database)

    first = app.ref("PersistentVolumeClaim", f"disk-{app.database.name}-0")
    right = [
        Field(app.database, "spec.volumeClaimTemplates"),
        Field(first, "spec.storageClassName"),
        Named(Ref("StorageClass", "", "gp2")),
    ]
    return Case(app.database, plant, lambda: app.is_unschedulable(app.database), right)


@cause("a report of a Multi-Attach error, cryostatio/cryostat-operator 491")
def replicas_share_a_disk_for_one_node(app: Application) -> Case:
    claim = app.write(app.ref("PersistentVolumeClaim", "uploads"), spec=claim_spec(storageClassName="network"))

    def plant():
        app.mount(app.web, persistentVolumeClaim={"claimName": claim.name})
        app.install_anew(app.web)

    right = [Named(claim), Field(app.web, f"{POD}.volumes"), Field(app.web, "spec.replicas")]
    return Case(app.web, plant, lambda: app.has_event("FailedAttachVolume") and not app.is_healthy(app.web), right)


@cause(UNSOURCED)
def claim_larger_than_its_volume(app: Application) -> Case:
    def write_volume(name):
        spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": f"/mnt/{name}"}}
        return app.write(Ref("PersistentVolume", "", name), spec={**spec, "storageClassName": ""})

    volumes = [write_volume("disk-a"), write_volume("disk-b")]
    claim = app.write(app.ref("PersistentVolumeClaim", "archive"), spec=claim_spec(storageClassName=""))

    def plant():
        app.spec(claim)["resources"]["requests"]["storage"] = "10Gi"
        app.install_anew(claim)

    right = [Field(claim, "spec.resources"), *(Field(volume, "spec.capacity") for volume in volumes)]
    return Case(claim, plant, lambda: app.status(claim)["phase"] == "Pending", right)


@cause(GUIDES, "agent")
def taint_keeps_a_daemon_off_a_node(app: Application) -> Case:
    tainted = node(app.random.choice(app.workers))

    def plant():
        app.patch(tainted, spec={"taints": [{"key": "dedicated", "value": "gpu", "effect": "NoExecute"}]})

    right = [Field(tainted, "spec.taints"), Field(app.agent, f"{POD}.tolerations")]
    return Case(app.agent, plant, lambda: len(app.pods(app.agent)) == len(app.workers) - 1, right)


@cause(GUIDES, "agent")
def daemon_selects_no_node(app: Application) -> Case:
    def plant():
        app.pod_spec(app.agent)["nodeSelector"] = {"kubernetes.io/os": "Linux"}
        app.release(app.agent)

    return Case(app.agent, plant, lambda: not app.pods(app.agent), [Field(app.agent, f"{POD}.nodeSelector")])


@cause(QUOTED, "job")
def job_fails_until_its_limit(app: Application) -> Case:
    def plant():
        app.container(app.job)["command"] = ["sh", "-c", "echo bad input; exit 2"]
        app.install_anew(app.job)

    path = app.container_path(app.job)
    right = [Program(app.job, path), Field(app.job, f"{path}.command")]
    return Case(app.job, plant, lambda: condition(app.get(app.job), "Failed"), right)


@cause(QUOTED, "job")
def job_deadline_too_short(app: Application) -> Case:
    app.container(app.job)["command"] = ["sleep", "12"]

    def plant():
        app.spec(app.job)["activeDeadlineSeconds"] = 5
        app.install_anew(app.job)

    right = [Field(app.job, "spec.activeDeadlineSeconds")]
    return Case(
        app.job, plant, lambda: condition(app.get(app.job), "Failed").get("reason") == "DeadlineExceeded", right
    )


@cause("a thread about CronJobs that do not start, kubernetes/kubernetes 42649", "cron_job")
def cron_job_is_suspended(app: Application) -> Case:
    def plant():
        app.spec(app.cron_job)["suspend"] = True

    return Case(app.cron_job, plant, app.has_missed_a_run, [Field(app.cron_job, "spec.suspend")])


@cause("a report about the policy Forbid, kubernetes/kubernetes 58748", "cron_job")
def stuck_job_forbids_the_next(app: Application) -> Case:
    app.spec(app.cron_job)["concurrencyPolicy"] = "Forbid"

    def plant():
        app.container(app.cron_job)["image"] = "busybx"

    def symptom():
        return app.has_missed_a_run() and app.is_waiting(app.cron_job, "ErrImagePull", "ImagePullBackOff")

    right = [Field(app.cron_job, f"{app.container_path(app.cron_job)}.image")]
    return Case(app.cron_job, plant, symptom, right)


@cause("a handbook's checks of an autoscaler, AliyunContainerService/kubernetes-ops-handbook 6")
def autoscaler_target_misspelt(app: Application) -> Case:
    autoscaler = app.add_autoscaler()
    missing = app.ref("Deployment", f"{app.web.name}-app")

    def plant():
        app.spec(autoscaler)["scaleTargetRef"]["name"] = missing.name

    def symptom():
        return condition(app.get(autoscaler), "AbleToScale").get("reason") == "FailedGetScale"

    return Case(autoscaler, plant, symptom, [Field(autoscaler, "spec.scaleTargetRef"), Named(missing)])


@cause("a report of a drain that never ends, kubernetes/kubernetes 66811", "budget")
def budget_allows_no_eviction(app: Application) -> Case:
    app.settle()
    drained = app.a_pod(app.web)["spec"]["nodeName"]

    def plant():
        app.spec(app.budget).pop("maxUnavailable")
        app.spec(app.budget)["minAvailable"] = app.spec(app.web)["replicas"]

    right = [Named(app.budget), Field(app.web, "spec.replicas")]
    return Case(node(drained), plant, lambda: app.holds_a_drain(app.web, drained), right, lambda: app.drain(drained))


@cause("a report of a finalizer whose operator is gone, arangodb/kube-arangodb 157")
def finalizer_holds_a_namespace(app: Application) -> Case:
    namespace = app.write(Ref("Namespace", "", "preview"))
    held = app.write(Ref("ConfigMap", namespace.name, "state"), data={"step": "3"})

    def plant():
        app.manifests[held]["metadata"]["finalizers"] = ["example.com/cleanup"]

    def delete():
        app.cluster.delete("Namespace", namespace.name)

    def symptom():
        return app.status(namespace)["phase"] == "Terminating"

    return Case(namespace, plant, symptom, [Named(held)], delete, beside=[Request(namespace)])
