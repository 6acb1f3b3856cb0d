"""Each check of the controllers fails on its control, and no right experiment becomes unknown."""

from collections import Counter
from dataclasses import replace

import pytest
import yaml

from tests.capstan.controls.playing import checks_of, load, naming, outcomes, play, with_controls


def manifest(version, kind, name, spec=None, **metadata):
    found = {"apiVersion": version, "kind": kind, "metadata": {"name": name, **metadata}}
    return found | ({"spec": spec} if spec else {})


def job(seconds, **more):
    container = {"name": "main", "image": "busybox", "command": ["sleep", str(seconds)]}
    return {"template": {"spec": {"restartPolicy": "Never", "containers": [container]}}, **more}


def experiment(objects, steady, timeline, checks, masters=1, workers=2, profile="fast", **more):
    cluster = {"masters": masters, "workers": workers, "dns": False, "profile": profile, "objects": objects}
    parts = {"steadyState": [steady], "timeline": yaml.safe_load(timeline), "checks": yaml.safe_load(f"[{checks}]")}
    return yaml.safe_dump({"capstan": 1, "title": "A test", "cluster": {"profile": "fast", **cluster}, **parts, **more})


NGINX, AGENT, NOTES = "deployment-nginx.yaml", "daemonset-log-agent.yaml", "statefulset-notes.yaml"
HTTP = {"type": "http", "options": {"service": "nginx"}}
BUDGET = manifest(
    "policy/v1", "PodDisruptionBudget", "nginx", {"minAvailable": 1, "selector": {"matchLabels": {"app": "nginx"}}}
)
CRON = {"schedule": "@every 30s", "concurrencyPolicy": "Forbid", "jobTemplate": {"spec": job(60)}}
TARGET = "{{spec: {{maxReplicas: 5, metrics: [{{type: Resource, resource: {{name: cpu, target: {}}}}}]}}}}"
BUSY, IDLE = (TARGET.format(f"{{type: Utilization, averageUtilization: {percent}}}") for percent in (5, 90))

# Every check and every await of these must fail on a control.
EXPERIMENTS = {
    "lost node": experiment(
        [NGINX, AGENT],
        "deployment nginx ready = 2",
        """
        - wait: 1s
        - poweroff: worker-1
        - {await: node worker-1 is NotReady, within: 4s}
        - {await: endpoints nginx = 1, within: 2s}
        - {await: pods app=nginx ready = 2, within: 18s}
        - wait: 3s
        """,
        """{failover: {workload: nginx}}, {availability: {atLeast: 80%}}, {latency: {percentile: 75, atMost: 500ms}},
        daemonset-coverage, nodes-get-their-grace, evicted-by-the-rules, replicas-reached""",
        workload=HTTP,
    ),
    "evictions": experiment(
        [NGINX, BUDGET],
        "deployment nginx ready = 2",
        "[wait: 1s, {evict: 'pods:app=nginx', within: 8s}, wait: 3s]",
        "drains-end, steady-state, no-dead-endpoints, replicas-not-exceeded, {availability: {atLeast: 80%}}",
        workload=HTTP,
        steadyState={"conditions": ["deployment nginx ready = 2"], "after": "2s"},
    ),
    "new node": experiment(
        [AGENT],
        "daemonset kube-system/log-agent is rolled out",
        """
        - join: 1
        - {await: daemonset kube-system/log-agent ready = 3, within: 5s}
        - delete: one of pods:app=log-agent
        - wait: 35s
        - {await: daemonset kube-system/log-agent ready = 3, within: 1s}
        """,
        "daemonset-coverage",
    ),
    "leaders": experiment(
        [NGINX],
        "deployment nginx ready = 2",
        """
        - {kill: ['leader:controller-manager', 'leader:scheduler'], for: 3s, blocking: true}
        - {await: lease kube-scheduler changed hands, within: 1s}
        - wait: 1s
        - setImage: {object: deployment/nginx, image: 'nginx:1.28'}
        """,
        """{failover: {role: kube-controller-manager}}, {failover: {role: kube-scheduler}}, one-holder-per-lease,
        rollout-surge, rollout-available, {elections: {role: kube-scheduler, longest: 3s}}""",
        masters=3,
    ),
    "statefulset": experiment(
        ["statefulset-web.yaml"],
        "statefulset web is rolled out",
        """
        - patch: {object: statefulset/web, patch: {spec: {updateStrategy: {rollingUpdate: {partition: 9}}}}}
        - setImage: {object: statefulset/web, image: 'nginx:1.28'}
        - wait: 2s
        - scale: {object: statefulset/web, replicas: 5}
        - wait: 3s
        - isolate: node-of:web-0
        - wait: 3s
        - delete: pod:web-0
        - wait: 4s
        """,
        "statefulset-in-order, statefulset-partition, one-running-pod-per-identity",
    ),
    "volumes": experiment(
        [NOTES],
        "statefulset notes is rolled out",
        """
        - delete: {kind: PersistentVolumeClaim, name: data-notes-1}
        - wait: 4s
        - scale: {object: statefulset/notes, replicas: 1}
        - wait: 3s
        - isolate: node-of:notes-0
        - wait: 3s
        - delete: {kind: Pod, name: notes-0, grace: 0s}
        - wait: 5s
        """,
        "claims-keep-volumes, volumes-settle, one-writer-per-volume",
    ),
    "jobs and owners": experiment(
        [
            NGINX,
            manifest("batch/v1", "Job", "brief", job(2, ttlSecondsAfterFinished=1)),
            manifest("batch/v1", "Job", "once", job(2)),
        ],
        "pods job-name=once bound = 1",
        "[delete: {kind: Deployment, name: nginx}, {await: job once is complete, within: 5s}, wait: 11s]",
        "job-pods-counted-once, finished-jobs-expire, garbage-collected",
    ),
    "cronjob": experiment(
        [manifest("batch/v1", "CronJob", "tick", CRON)],
        "all nodes are Ready",
        "[wait: 65s]",
        "cronjob-runs-once",
        profile="kubernetes",
    ),
    "deletions": experiment(
        [NGINX, manifest("v1", "Namespace", "shop"), manifest("v1", "ConfigMap", "prices", namespace="shop")],
        "all nodes are Ready",
        """
        - await: deployment nginx ready = 2
        - patch: {object: deployment/nginx, patch: {metadata: {finalizers: [foregroundDeletion]}}}
        - delete: {kind: Deployment, name: nginx}
        - delete: {kind: Namespace, name: shop}
        - wait: 2s
        """,
        "foreground-waits, namespaces-emptied",
    ),
    "autoscaler": experiment(
        ["deployment-idle.yaml"],
        "deployment web is rolled out",
        f"""
        - apply: autoscaler-web.yaml
        - patch: {{object: hpa/web, patch: {BUSY}}}
        - await: pods app=web ready >= 5
        - patch: {{object: hpa/web, patch: {IDLE}}}
        - wait: 4s
        """,
        "autoscaler-in-bounds, autoscaler-shrinks-late",
    ),
}
USUAL = """steady-state, daemonset-coverage, replicas-reached, nodes-get-their-grace, no-dead-endpoints, pods-bounded,
one-holder-per-lease, garbage-collected, one-running-pod-per-identity, {availability: {atLeast: 50%}}"""


def is_red(by_control):
    return "violated" in by_control.values()


def test_the_experiments_have_every_check():
    checks = {check.check for text in EXPERIMENTS.values() for check in load(text).checks}
    assert checks | {"await"} == checks_of("controller-manager")


@pytest.mark.slow
@pytest.mark.soak(name=["new node", "cronjob"])
@pytest.mark.parametrize("name", EXPERIMENTS)
def test_each_claim_fails_on_its_control(name):
    found = outcomes(EXPERIMENTS[name])
    assert {claim: by_control for claim, by_control in found.items() if not is_red(by_control)} == {}


@pytest.mark.soak
@pytest.mark.parametrize("name", EXPERIMENTS)
def test_each_claim_fails_in_nine_of_ten_seeds(name):
    runs = (outcomes(EXPERIMENTS[name], seed) for seed in range(10))
    misses = Counter(claim for found in runs for claim, by_control in found.items() if not is_red(by_control))
    assert max(misses.values(), default=0) <= 1, misses


@pytest.mark.slow
def test_an_await_that_ends_before_the_loss_is_noticed_tests_no_replacement():
    timeline = "[poweroff: worker-1, {await: deployment nginx ready = 2, within: 5s}]"
    text = experiment([NGINX], "deployment nginx ready = 2", timeline, "steady-state")
    verdict = with_controls(naming(text, "pod-creation"))
    assert (verdict.outcome, verdict.gaps[0].key) == ("unknown", "await-never-false")


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["poweroff: master-0", "kill: kubelet-1"])
def test_no_reaction_is_demanded_where_healing_restores_the_steady_state(fault):
    timeline = f"[wait: 1s, {{{fault}, for: 4s, blocking: true}}, await: deployment nginx ready = 2]"
    checks = USUAL.replace("one-running-pod-per-identity", "bound-once")  # no loss is long enough for an eviction
    verdict = with_controls(experiment([NGINX, AGENT], "deployment nginx ready = 2", timeline, checks, workload=HTTP))
    assert verdict.outcome == "holds", verdict.reason
    assert {result.outcome for result in verdict.controls} <= {"tested", "uncontrolled"}


@pytest.mark.slow
@pytest.mark.parametrize(("disabled", "outcome"), [((), "ok"), (("endpointslice-controller",), "violated")])
def test_endpoints_may_lag_during_a_managers_failover_and_no_longer(disabled, outcome):
    timeline = "[kill: 'leader:controller-manager', delete: 'one of pods:app=nginx', wait: 28s]"
    checks = "no-dead-endpoints, proxies-follow"
    scenario = load(experiment([NGINX], "endpoints nginx = 2", timeline, checks, masters=3, profile="kubernetes"))
    _, verdict = play(replace(scenario, disabled=disabled), 0)
    assert [result.finding.outcome for result in verdict.results] == [outcome, outcome]


@pytest.mark.slow
def test_a_control_keeps_its_mechanism_until_the_first_awaits_have_held():
    timeline = """[{await: pods job-name=once running = 1, within: 5s}, delete: 'pods:job-name=once',
        {await: job once is complete, within: 8s}]"""
    objects = [manifest("batch/v1", "Job", "once", job(2, completions=2))]
    text = experiment(objects, "all nodes are Ready", timeline, "faults-hit", duration="1s")
    verdict = with_controls(naming(text, "job-controller"))
    assert (verdict.outcome, verdict.controls[0].outcome) == ("holds", "tested"), verdict.reason


@pytest.mark.slow
def test_a_set_up_that_needs_the_mechanism_is_sent_to_the_warm_up_where_it_works():
    timeline = """[scale: {object: deployment/nginx, replicas: 3}, {await: endpoints nginx = 3, within: 2s},
        delete: 'one of pods:app=nginx', wait: 1s, {await: endpoints nginx = 3, within: 2s}]"""
    scenario = naming(experiment([NGINX], "endpoints nginx > 1", timeline, "faults-hit", duration="1s"), "pod-creation")
    assert "into `warmUp`" in with_controls(scenario).reason
    verdict = with_controls(replace(scenario, warm_up=scenario.timeline[:2], timeline=scenario.timeline[2:]))
    assert (verdict.outcome, verdict.controls[0].outcome) == ("holds", "tested"), verdict.reason
