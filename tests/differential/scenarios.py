"""Scenarios for the controllers and the scheduler. After each `SETTLE`, the states of the namespace are compared."""

from tests.differential.cases import MERGE, Case, Fixture, Step
from tests.differential.generated import NAMESPACE, namespace_steps
from tests.differential.requests import (
    APPS,
    CORE,
    HERE,
    PODS,
    SERVICES,
    WEB,
    delete,
    in_template,
    patch,
    placed,
    post,
    value,
)

SETTLE = Step("SETTLE", HERE)
JOBS = f"/apis/batch/v1/namespaces/{HERE}/jobs"
BUDGETS = f"/apis/policy/v1/namespaces/{HERE}/poddisruptionbudgets"
SET, DAEMONS, JOB = f"{APPS}/statefulsets/web", f"{APPS}/daemonsets/web", f"{JOBS}/work"
NODES = {"any-0": "any", "any-1": "any", "small": "small"}
"""Pods run in the pool `any` unless they ask for the other one."""


def node_steps(name, pool):
    room = {"cpu": "1" if pool == "small" else "64", "memory": "64Gi", "pods": "500"}
    status = {"capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}
    url = f"/api/v1/nodes/{name}"
    created = post("/api/v1/nodes", {"metadata": {"name": name, "labels": {"pool": pool}}})
    return created, patch(f"{url}/status", {"status": status}), Step("GET", url, until=r'\A(?!.*"taints": \[\{)')


_ORPHAN = "{metadata: {name: orphan, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: gone, uid: gone}]}}"
CLUSTER = (
    *(step for name, pool in NODES.items() for step in node_steps(name, pool)),
    # The garbage collector is the last controller to begin its work.
    post(f"/api/v1/namespaces/{NAMESPACE}/configmaps", _ORPHAN),
    Step("GET", f"/api/v1/namespaces/{NAMESPACE}/configmaps/orphan", until='"code": 404'),
)
"""These steps run once on each control plane, when its controllers have been started."""


def pod_spec(image="one", more="{}", **container):
    return {
        "nodeSelector": {"pool": "any"},
        "containers": [{"name": "web", "image": image, **container}],
        **value(more),
    }


def pod(name, *spec, **container):
    return post(PODS, {"metadata": {"name": name, "labels": {"app": "web"}}, "spec": pod_spec(*spec, **container)})


def workload(url, spec="{}"):
    template = {"metadata": {"labels": {"app": "web"}}, "spec": pod_spec()}
    spec = {"selector": {"matchLabels": {"app": "web"}}, "template": template, **value(spec)}
    return post(url.rpartition("/")[0], {"metadata": {"name": "web"}, "spec": spec})


def job(image, spec):
    template = {"spec": pod_spec(image, "{restartPolicy: Never}")}
    return post(JOBS, {"metadata": {"name": "work"}, "spec": {"template": template, **value(spec)}})


def image(url, name):
    return patch(url, in_template(f"{{containers: [{{name: web, image: {name}}}]}}"))


def change(url, spec):
    return patch(url, {"spec": value(spec)}, MERGE)


def evict(name):
    return post(f"{PODS}/{name}/eviction", f"{{apiVersion: policy/v1, kind: Eviction, metadata: {{name: {name}}}}}")


def claim(size):
    return {"accessModes": ["ReadWriteOnce"], "storageClassName": "", "resources": {"requests": {"storage": size}}}


def volume(name, size):
    spec = {
        "accessModes": ["ReadWriteOnce"],
        "capacity": {"storage": size},
        "nfs": {"server": "a.invalid", "path": "/"},
    }
    return post(
        "/api/v1/persistentvolumes", {"metadata": {"name": name, "labels": {"scenario": "claims"}}, "spec": spec}
    )


NOTHING = in_template("{hostNetwork: false, tolerations: [], securityContext: {}, imagePullSecrets: []}")
SURGING = "{replicas: 4, strategy: {rollingUpdate: {maxSurge: 2, maxUnavailable: 1}}}"
WHOLE_NODE = {"resources": {"requests": {"cpu": "1"}}}
FAIL_JOB = "{podFailurePolicy: {rules: [{action: FailJob, onExitCodes: {operator: In, values: [42]}}]}}"
SCENARIOS = {
    "rollout": (workload(WEB, "{replicas: 3}"), image(WEB, "two"), image(WEB, "one")),
    "stuck-rollout": (workload(WEB, SURGING), image(WEB, "stuck"), change(WEB, "{replicas: 10}"), image(WEB, "two")),
    "recreate": (workload(WEB, "{strategy: {type: Recreate}, revisionHistoryLimit: 0}"), image(WEB, "two")),
    "pause": (
        workload(WEB),
        (change(WEB, "{paused: true}"), image(WEB, "two"), change(WEB, "{replicas: 2}")),
        change(WEB, "{paused: false}"),
    ),
    "same-deployment": (workload(WEB), patch(WEB, NOTHING)),
    "same-statefulset": (workload(SET), patch(SET, NOTHING)),
    "same-daemonset": (workload(DAEMONS), patch(DAEMONS, NOTHING)),
    "partition": (
        workload(SET, "{replicas: 3, serviceName: web, updateStrategy: {rollingUpdate: {partition: 2}}}"),
        image(SET, "two"),
        delete(f"{PODS}/web-0"),
        change(SET, "{updateStrategy: {rollingUpdate: {partition: 0}}}"),
        change(SET, "{replicas: 1}"),
    ),
    "stuck-statefulset": (workload(SET, "{replicas: 2}"), image(SET, "stuck")),
    "daemonset": (workload(DAEMONS), image(DAEMONS, "two"), image(DAEMONS, "stuck")),
    "indexed-job": (job("succeeds", "{completionMode: Indexed, completions: 3, parallelism: 2}"), delete(JOB)),
    "failing-job": (job("fails", "{backoffLimit: 0}"),),
    "failure-policy": (job("fails", FAIL_JOB),),
    "suspended-job": (job("one", "{suspend: true, parallelism: 2}"), change(JOB, "{suspend: false}")),
    "eviction": (
        workload(SET, "{replicas: 2}"),
        post(BUDGETS, "{metadata: {name: web}, spec: {minAvailable: 2, selector: {matchLabels: {app: web}}}}"),
        (evict("web-0"), change(f"{BUDGETS}/web", "{minAvailable: 1}")),
        evict("web-0"),
    ),
    "orphans": (workload(WEB, "{replicas: 2}"), delete(WEB, "{propagationPolicy: Orphan}"), workload(WEB)),
    "foreground": (
        workload(
            WEB,
            {
                "template": {
                    "metadata": value("{labels: {app: web}, annotations: {example.com/lingers: a}}"),
                    "spec": pod_spec(),
                }
            },
        ),
        delete(WEB, "{propagationPolicy: Foreground}"),
        delete(f"{PODS}?gracePeriodSeconds=0"),
    ),
    "preemption": (
        pod("low", "one", "{nodeSelector: {pool: small}}", **WHOLE_NODE),
        pod("high", "one", "{nodeSelector: {pool: small}, priorityClassName: high}", **WHOLE_NODE),
        pod("late", "one", "{nodeSelector: {pool: small}}", **WHOLE_NODE),
    ),
    "namespace-deletion": (workload(WEB), delete(CORE)),
    "quota": (
        post(
            f"{CORE}/resourcequotas", "{metadata: {name: few}, spec: {hard: {pods: '2', count/deployments.apps: '1'}}}"
        ),
        workload(WEB, "{replicas: 3}"),
        (pod("more"), change(WEB, "{replicas: 1}")),
    ),
    "endpoints": (
        (
            pod("a"),
            pod("b", "stuck"),
            post(SERVICES, "{metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}]}}"),
        ),
        patch(f"{PODS}/a", "{metadata: {labels: {app: other}}}"),
        delete(f"{SERVICES}/web"),
    ),
    "claims": (
        (volume("tight", "2Gi"), volume("roomy", "9Gi")),
        workload(SET, {"volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim("1Gi")}]}),
        delete(f"{CORE}/persistentvolumeclaims/data-web-0"),
        delete(SET),
    ),
}
"""Each entry is a request or several, after which the control plane settles."""


def scenarios():
    for name, stages in SCENARIOS.items():
        steps = [step for stage in stages for step in (*(stage if isinstance(stage, tuple) else (stage,)), SETTLE)]
        yield Case("scenario", "", name, "", placed(steps, name), Fixture(namespace_steps(name)))
