"""Each check of the scheduler, a kubelet, a proxy, an apiserver or a federation turns red on its control."""

from collections import Counter

import pytest

from capstan.controls.catalogue import CONTROLS, PROMPT_FAILOVER
from capstan.controls.control import AWAIT
from tests.capstan.controls.playing import checks_of, load, naming, outcomes, play


def pod(name, spec="", container="", image="whoami", metadata=""):
    containers = f"containers: [{{name: c, image: {image}, {container}}}]"
    return f"{{apiVersion: v1, kind: Pod, metadata: {{name: {name}, {metadata}}}, spec: {{{containers}, {spec}}}}}"


LARGE = "ports: [{containerPort: 80, hostPort: 8080}], resources: {requests: {cpu: 600m}}"
FIRST = "nodeSelector: {kubernetes.io/hostname: worker-0}"
WEB = "labels: {app: web}"
TEXTS = {
    "scheduler": f"""
cluster:
  {{profile: fast,
   masters: 1, workers: 3, dns: false, journal: events, capacity: {{worker-0: {{cpu: 1}}}},
   objects: [{pod("a", FIRST, LARGE)}]}}
steadyState: [pod a is Ready]
timeline:
- poweroff: [worker-1, worker-2]
- delete: {{kind: Node, name: worker-2}}
- wait: 5s
- apply: [{pod("b", FIRST, LARGE)}, {pod("c")}]
- wait: 1s
duration: 7s
checks:
- taints-respected
- nothing-new-on-not-ready-nodes
- placed-as-asked
- ports-distinct
- no-overcommit
- bound-to-what-is
- scheduled-if-it-fits: {{within: 1s}}
""",
    "kubelet": f"""
cluster:
  profile: fast
  masters: 1
  workers: 1
  dns: false
  journal: events
  objects: [{pod("a")}, {pod("forced")}, {pod("deleted", "terminationGracePeriodSeconds: 1")}]
steadyState: [pod a is Ready]
timeline:
- restart: kubelet-0
- wait: 1s
- delete: {{kind: Pod, name: forced, grace: 0s}}
- delete: {{kind: Pod, name: deleted}}
- apply:
  - {pod("b")}
  - {pod("probed", container="readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 2}")}
  - {pod("once", "restartPolicy: Never", "command: [sleep, '1']", "busybox")}
  - {pod("crashing", "", "command: [sh, -c, 'sleep 0.3; exit 1']", "busybox")}
- wait: 3s
duration: 5s
checks:
- one-incarnation
- addresses-distinct
- ended-with-their-pods: {{within: 1s, reconnect: 1s}}
- deleted-pods-end: {{within: 1s, reconnect: 1s}}
- terminating-explained
- ready-after-probe
- ready-again: {{within: 1s, reconnect: 1s}}
- restart-policy
- crash-backoff
""",
    "proxy": f"""
cluster:
  profile: fast
  masters: 1
  workers: 2
  dns: false
  journal: events
  objects:
  # Its probe delays the steady state until the proxies know b.
  - {pod("a", container="readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 1}", metadata=WEB)}
  - {pod("b", metadata=WEB)}
  - {pod("held", metadata="finalizers: [example.com/hold]")}
  - {{apiVersion: v1, kind: Service, metadata: {{name: web}}, spec: {{selector: {{app: web}}, ports: [{{port: 80}}]}}}}
workload: {{type: http, clients: 1, rate: 2, at: worker-0, options: {{service: web}}}}
steadyState: [endpoints web >= 1, pod a is Ready]
timeline:
- wait: 1s
- delete: {{kind: Pod, name: b}}
- delete: {{kind: Pod, name: held}}
- apply:
    apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    metadata: {{name: open}}
    spec: {{podSelector: {{}}, ingress: [{{}}]}}
- wait: 6s
duration: 7s
checks: [proxies-follow, policies-follow, deletion-announced, finalizers-held]
""",
    "watches": """
cluster: {profile: fast, masters: 3, workers: 0, dns: false, journal: events}
workload: {type: objects}
timeline: [wait: 1s, {pause: apiserver-0, for: 2s}, wait: 3s]
duration: 4s
checks: [watch-tells-all, observer-never-goes-back]
""",
    "lost-member": """
cluster:
  {profile: fast,
   masters: 1, dns: false, journal: events, members: {east: {workers: 1}, west: {workers: 1}}, failover: true,
   objects: [federation-web.yaml]}
steadyState: [deployment web is rolled out]
timeline:
- {poweroff: "cluster:east", name: outage}
- {await: cluster east is NotReady, within: 5s}
- {await: pods app=web ready = 2 in west, within: 4s}
- wait: 2s
- heal: outage
- wait: 9s
duration: 14s
checks:
- cluster-failover
- clusters-converge: {within: 1s}
- replicas-over-clusters: {pods: app=web, atLeast: 2, slack: 5s}
""",
    "lost-hub": """
cluster:
  {profile: fast,
   masters: 1, dns: false, journal: events, members: {east: {workers: 1, mode: pull}, west: {workers: 1}},
   objects: [federation-web.yaml, federation-singleton.yaml]}
steadyState: [deployment web is rolled out, deployment billing is rolled out]
timeline:
- {poweroff: "cluster:hub", for: 1s}
- wait: 7s
- partition: "cluster:hub | cluster:east"
- wait: 4s
duration: 11s
checks:
- hub-loss-harmless
- runs-once: {pods: app=billing}
- replicas-over-clusters: {pods: app=web, atMost: 2}
""",
}


def experiment(name, text=""):
    return f"capstan: 1\nname: {name}\ntitle: t\nsettle: 1s{text or TEXTS[name]}"


def is_red(controls):
    return "violated" in controls.values()


def test_every_check_with_a_control_is_in_an_experiment():
    of_hub = ("cluster-health", "cluster-eviction", "work-execution", "copy-retention")
    meant = checks_of("scheduler", "kubelet", "proxy", "apiserver") - checks_of("controller-manager")
    meant.update(PROMPT_FAILOVER.checks, *(CONTROLS[name].checks for name in of_hub))
    assert {check.check for name in TEXTS for check in load(experiment(name)).checks} == meant - {AWAIT}


@pytest.mark.slow
@pytest.mark.soak(name=["lost-hub"])
@pytest.mark.parametrize("name", TEXTS)
def test_each_check_fails_on_its_control(name):
    assert {claim: found for claim, found in outcomes(experiment(name)).items() if not is_red(found)} == {}


@pytest.mark.soak
@pytest.mark.parametrize("name", TEXTS)
def test_each_check_fails_in_nine_of_ten_seeds(name):
    seeds = [outcomes(experiment(name), seed) for seed in range(10)]
    missed = Counter(claim for each in seeds for claim, found in each.items() if not is_red(found))
    assert max(missed.values(), default=0) <= 1, missed


def test_a_check_whose_mechanism_had_nothing_to_do_gets_no_control():
    text = f"""
cluster: {{profile: fast, masters: 1, workers: 2, dns: false, objects: [{pod("a")}]}}
steadyState: [pod a is Ready]
timeline: [restart: scheduler-0, wait: 2s, apply: {pod("b")}]
duration: 3s
checks: [taints-respected, placed-as-asked, no-overcommit, bound-to-what-is, one-incarnation]
"""
    assert list(outcomes(experiment("idle", text)).values()) == [{}] * 5


@pytest.mark.slow
def test_a_cut_that_is_too_short_for_a_failover_does_not_test_a_singleton():
    text = """
cluster:
  {profile: fast,
   masters: 1, dns: false, members: {east: {workers: 1}, west: {workers: 1}}, objects: [federation-singleton.yaml]}
steadyState: [deployment billing is rolled out]
timeline: [{partition: "cluster:hub | cluster:east", for: 0.6s}, wait: 2s]
duration: 2s
checks: [runs-once: {pods: app=billing}]
"""
    assert outcomes(experiment("short", text)) == {"runs-once": {"prompt-failover": "ok"}}
    assert play(naming(experiment("short", text), "cluster-eviction"), 0)[1].missing == "work"
