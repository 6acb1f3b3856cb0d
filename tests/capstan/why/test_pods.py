"""What the scheduler, the kubelet and kube-proxy record in one simulated run, and the answers that follow from it."""

import fnmatch
import json
from pathlib import Path

import pytest

from capstan.checkers.registry import CHECKS
from capstan.execution.runner import simulate
from capstan.scenario.reader import read
from capstan.why.explainer import Explainer
from capstan.why.formats import as_text
from capstan.why.loading import evidence_of_run
from cluster.config.spec import Timing
from cluster.journal.decisions import pod_words
from cluster.journal.decisions.values import CHANGE, DECISION, Decision, Earlier, decision_of
from cluster.journal.decisions.words import sentence
from cluster.world.cpu.scheduler import Cgroup, Job
from cluster.world.cpu.shortage import Shortage
from nodes.kubelet.decisions import PodDecisions
from nodes.kubelet.observed_state import ContainerFacts, Instant, PodFacts, StartFailure
from nodes.kubelet.podstate import BackoffRules, compute_pod_actions
from tests.zoo.objects import pod, priority_class, service
from tests.zoo.workloads.volumes import claim, mounting

pytestmark = pytest.mark.slow

PROBE = {"httpGet": {"port": 80}, "periodSeconds": 1, "failureThreshold": 1}
SLEEP = {"image": "busybox", "command": ["sleep", "9999"]}


def on(worker, name, container=(), **spec):
    made = pod(name, labels={"app": name}, nodeSelector={"kubernetes.io/hostname": f"worker-{worker}"}, **spec)
    made["spec"]["containers"][0].update(container)
    return made


OBJECTS = [
    priority_class("high", 1000),
    pod("free"),
    pod("huge", cpu="100"),
    pod("gated", schedulingGates=[{"name": "example.com/quota"}]),
    pod("intruder", cpu="100", nodeName="worker-0"),
    mounting("unclaimed", "absent"),
    claim("data", "standard"),
    mounting("claiming", "data"),
    on(0, "crasher", image="busybox", command=["sh", "-c", "exit 3"]),
    on(0, "once", image="busybox", command=["true"], restartPolicy="Never"),
    on(0, "secretless", {"envFrom": [{"secretRef": {"name": "absent"}}]}),
    on(
        0,
        "mapless",
        {"volumeMounts": [{"name": "v", "mountPath": "/v"}]},
        volumes=[{"name": "v", "configMap": {"name": "absent"}}],
    ),
    on(0, "initializing", initContainers=[{"name": "setup", **SLEEP}]),
    on(0, "hooked", {"lifecycle": {"postStart": {"sleep": {"seconds": 25}}}}),
    on(0, "slow", {"lifecycle": {"preStop": {"sleep": {"seconds": 25}}}}),
    on(0, "forced", {"lifecycle": {"preStop": {"sleep": {"seconds": 25}}}}),
    on(0, "victim", cpu="3"),
    on(0, "killed"),
    on(0, "restarted"),
    on(0, "idled"),
    on(0, "swollen", {"resources": {"limits": {"memory": "64Mi"}}}),
    on(0, "hung", {"livenessProbe": PROBE}, terminationGracePeriodSeconds=1),
    on(0, "web", probe=PROBE),
    on(0, "misprobed", probe={**PROBE, "httpGet": {"port": 81}}),
    service("web"),
    on(1, "rebooted"),
    on(1, "stuck"),
    on(2, "cut-off"),
]
FAULTS = {
    "power": {"poweroff": "worker-1", "for": "6s"},
    "cut": {"isolate": "worker-2", "for": "3s"},
    "cordon": {"cordon": "worker-3"},
    "kill": {"kill": "pod:killed"},
    "restart": {"restart": "pod:restarted"},
    "idle": {"idle": "pod:idled"},
    "stress": {"stress": {"targets": "pod:swollen", "memory": "128Mi"}},
    "hang": {"pause": "pod:hung"},
    "pause": {"pause": "pod:web"},
    "delete-slow": {"delete": "pod:slow"},
    "force": {"delete": {"targets": "pod:forced", "grace": "0s"}},
    "delete-stuck": {"delete": "pod:stuck"},
}
LATER = [on(1, "homeless"), on(3, "unwelcome"), on(0, "urgent", cpu="3", priorityClassName="high")]


@pytest.fixture(scope="module")
def run():
    faults = [{**entry, "name": name} for name, entry in FAULTS.items()]
    document = {
        "capstan": 1,
        "cluster": {"profile": "fast", "masters": 1, "workers": 4, "objects": OBJECTS},
        "steadyState": ["pods app=web ready = 1"],
        "timeline": [{"wait": "1s"}, *faults, {"wait": "3s"}, {"apply": LATER}],
        "duration": "10s",
        "settle": "0s",
        "checks": ["faults-hit"],
    }
    return simulate(read(json.dumps(document), "pods.yaml", Path(__file__).parent, CHECKS), 0)


@pytest.fixture(scope="module")
def decisions(run):
    notes = (note for note in run.records if note[4] == DECISION and note[5]["rule"] in pod_words.SENTENCES)
    return [decision_of(note[5]) for note in notes]


@pytest.fixture(scope="module")
def explainer(run):
    return Explainer(evidence_of_run(run))


SAID = {
    "pod-bound": "chose worker-0 for web, the only candidate",
    "pod-preempted": (
        "preempted victim to make room on worker-0 for urgent; the youngest of the lowest priority go first"
    ),
    "pod-unschedulable": "finds no node for huge: 4 Insufficient cpu",
    "pod-blocked": 'cannot place unclaimed: persistentvolumeclaim "absent" not found',
    "pod-gated": "does not place gated until its scheduling gates are removed: example.com/quota",
    "pod-awaits-claims": "holds worker-? for claiming until its claims are bound: data",
    "pod-awaits-room": "holds worker-0 for urgent until the preempted pods are gone",
    "node-registered": "registered the node worker-0",
    "node-ready": "declared worker-2 Ready again",
    "pod-admitted": "admitted web",
    "pod-rejected": "rejected intruder with the reason OutOfcpu",
    "container-started": "started container setup of initializing",
    "container-restarted": "started crasher again (restart 2)",
    "container-stopped": "stopped hung, whose liveness probe had failed*",
    "container-stopping": "waits out the grace period of 1 s before it kills hung",
    "container-exited": "saw crasher exit with code 3",
    "container-lost": "found that rebooted had ended while the machine was off",
    "pod-ready": "declared web ready",
    "pod-ready-again": "declared cut-off ready, since its containers still were",
    "pod-not-ready": "declared killed not ready",
    "pod-probe-failed": "declared web not ready, since its readiness probe had failed: no answer within 1 s",
    "pod-ended": "declared once Succeeded",
    "pod-removed": "confirmed that stuck had stopped, so that it could be removed",
    "pod-stopping": "is stopping slow, and waits up to 30 s for its containers to exit",
    "pod-awaits-volume": 'waits for a volume of mapless: * configmap "absent" not found',
    "pod-awaits-init": "waits for the init container setup of initializing to finish",
    "pod-awaits-hook": "waits for the postStart hook of hooked",
    "pod-awaits-probe": "waits for web to pass its readiness probe",
    "container-backoff": "waits 2 s before it starts crasher again (CrashLoopBackOff)",
    "container-kept-down": "cannot start killed, which a fault keeps down",
    "container-cannot-start": 'cannot start secretless: secret "absent" not found',
    "service-routed": "routed Service web to 1 ready endpoint",
}
NOT_PULLED = ContainerFacts(start_failure=StartFailure("ErrImagePull", "not found", 0.0))
NOT_CACHED = ContainerFacts(start_failure=StartFailure("CreateContainerConfigError", "", 0.0, 1, "ConfigMap settings"))
OUTSIDE_THE_RUN = {
    "pod-awaits-address": (PodFacts(), "has no free address for web"),
    "container-awaits-api": (
        PodFacts({"main": NOT_CACHED}, "127.9.1.1"),
        "needs the API to start web, since it has no copy of ConfigMap settings",
    ),
    "pod-awaits-image": (PodFacts({"main": NOT_PULLED}, "127.9.1.1"), "cannot pull the image nginx for web"),
}
SHORT_OF_CPU = {
    "cpu-short": "runs web, whose container main is throttled at its CPU limit of 0.2; a request has waited 0.5 s",
    "cpu-enough": "has no more requests that wait for CPU in container main of web",
}
UNDER_PRESSURE = {
    "threshold-met": "found 1 MiB of memory left on *, below the threshold of 100 MiB; hog was furthest above *",
    "node-pressure": "declared that * has MemoryPressure",
    "node-oom": "saw * run out of memory, of which hog used most",
    "container-oom-victim": "saw the kernel kill web, which had the highest OOM score",
    "pod-evicted-for-pressure": "evicted web, which used 2,048 MiB of memory and had requested 0 MiB",
    "pod-over-storage-limit": "evicted web, which had written more than its limit allows",
    "pod-over-deadline": "ended web, whose deadline of 25 s had passed",
}


@pytest.mark.parametrize("rule", UNDER_PRESSURE)
def test_the_sentences_of_a_node_that_runs_out(rule):
    facts = {"resource": "memory", "available": 2**20, "least": 100 * 2**20, "used": 2**31, "request": 0}
    facts |= {"largest": "hog", "conditions": ["MemoryPressure"], "alone": True, "seconds": 25}
    assert fnmatch.fnmatch(sentence(Decision("Pod/default/web", rule, facts)), UNDER_PRESSURE[rule])


OF_MACHINES = {
    "node-not-ready": "declared web not ready: container runtime is down",
    "node-shutdown": "learned that web was about to shut down, and began to end its pods",
    "pod-shut-down": "ended web, which has the priority 0, with a grace period of 4 s",
    "pod-awaits-runtime": "can neither start nor stop the containers of web without its container runtime",
    "kubelet-awaits-runtime": "cannot start without its container runtime",
    "kubelet-has-runtime": "reached its container runtime",
    "pod-probed-anew": "declared web not ready until it had made a readiness probe itself",
    "mirror-created": "created web as the mirror pod of store-0",
    "mirror-updated": "wrote that into the mirror pod web",
}


@pytest.mark.fast
@pytest.mark.parametrize("rule", OF_MACHINES)
def test_the_sentences_of_a_machine_that_fails(rule):
    facts = {"message": "container runtime is down", "priority": 0, "grace": 4.0, "host": "store-0", "alone": True}
    assert sentence(Decision("Pod/default/web", rule, facts)) == OF_MACHINES[rule]


def test_every_rule_has_its_sentence(decisions):
    assert {*SAID, *OUTSIDE_THE_RUN, *UNDER_PRESSURE, *SHORT_OF_CPU, *OF_MACHINES} == pod_words.SENTENCES.keys()
    for rule, pattern in SAID.items():
        said = [sentence(decision) for decision in decisions if decision.rule == rule]
        assert fnmatch.filter(said, pattern), said


@pytest.mark.parametrize("rule", OUTSIDE_THE_RUN)
def test_a_pod_waits_for_its_address_and_its_image(rule):
    (facts, said), web = OUTSIDE_THE_RUN[rule], pod("web")
    outcome = compute_pod_actions(web, facts, BackoffRules.of(Timing()), Instant(0.0, 0.0))
    wait = PodDecisions("Pod/default/web", web, facts, lambda name: [], lambda name: []).wait(outcome, "")
    assert (wait.rule, wait.waits, sentence(wait)) == (rule, True, said)


@pytest.mark.fast
def test_a_shortage_of_cpu_is_recorded_once_and_ends():
    shortage, busy = Shortage("Pod/default/web", "main"), Cgroup(limit=0.2, queue=[Job(1, 0)], throttled=0.5)
    found = [shortage.observe(group, now, (), ()) for group, now in ((busy, 0.5), (busy, 0.6), (Cgroup(), 2))]
    assert [(each.rule, sentence(each)) for each in found if each] == list(SHORT_OF_CPU.items())


@pytest.mark.fast
def test_a_wait_is_recorded_once_however_often_it_is_tried(decisions):
    for name in ("gated", "unclaimed", "homeless", "secretless", "mapless", "killed", "crasher", "slow", "misprobed"):
        waits = [sentence(each) for each in decisions if each.waits and each.subject == f"Pod/default/{name}"]
        assert len(waits) == len(set(waits)) > 0, waits


@pytest.mark.fast
def test_a_wait_for_a_probe_says_how_the_probe_fails(decisions):
    before, after = (each for each in decisions if each.waits and each.subject == "Pod/default/misprobed")
    assert "fails" not in sentence(before)
    assert fnmatch.fnmatch(sentence(after), "* readiness probe of misprobed fails: *:81: connect: connection refused")


@pytest.mark.fast
def test_each_link_to_an_earlier_decision_finds_it(decisions):
    for number, decision in enumerate(decisions):
        assert decision.because, decision
        for link in (trigger for trigger in decision.because if isinstance(trigger, Earlier)):
            alike = [each for each in decisions[:number] if (each.subject, each.rule) == (link.subject, link.rule)]
            assert any(link.facts.items() <= each.facts.items() for each in alike), decision


@pytest.mark.fast
def test_each_change_by_a_kubelet_or_the_scheduler_has_its_decision(run, decisions):
    end = run.meta.phases["timeline"][1]  # the answers to the run's last writes are still under way
    changes = [note[5] for note in evidence_of_run(run).notes if note[4] == CHANGE and note[0] < end]
    last = max(each["revision"] for each in changes)
    ours = [each for each in changes if each["writer"].startswith(("kubelet", "scheduler"))]
    written = {(each["subject"], each["revision"]) for each in ours if each["subject"].startswith(("Pod/", "Node/"))}
    assert written == {(each.subject, each.revision) for each in decisions if 0 < each.revision <= last}


@pytest.mark.fast
@pytest.mark.parametrize(
    ("subject", "faults", "said"),
    [
        (
            "pod/homeless",
            "power",
            "finds no node for homeless: worker-1 is unreachable, 2 node(s) didn't match Pod's node",
        ),
        ("pod/unwelcome", "cordon", "worker-3 is cordoned"),
        ("pod/huge", "", "Insufficient cpu"),
        ("pod/gated", "", SAID["pod-gated"]),
        ("pod/stuck", "power delete-stuck", "stays Terminating"),
        ("pod/slow", "delete-slow", SAID["pod-stopping"]),
        ("pod/forced", "force", "is gone"),
        ("pod/crasher", "", "before it starts crasher again (CrashLoopBackOff)"),
        ("pod/secretless", "", SAID["container-cannot-start"]),
        ("pod/victim", "", SAID["pod-preempted"]),
        ("pod/killed", "kill", SAID["container-kept-down"]),
        ("pod/restarted", "restart", "saw restarted exit with code 137"),
        ("pod/hung", "hang", "stopped hung, whose liveness probe had failed: no answer within 1 s"),
        ("pod/swollen", "stress", "saw swollen killed for exceeding its memory limit"),
        ("pod/idled", "idle", "stopped idled, whose image a fault had changed"),
        ("pod/cut-off", "cut", SAID["pod-ready-again"]),
        ("pod/rebooted", "power", SAID["container-lost"]),
        ("service/web", "pause", "was left without a ready endpoint for Service web"),
    ],
)
def test_an_answer_names_its_own_faults_among_twelve_at_once(run, explainer, subject, faults, said):
    seconds = 9.5 if subject == "pod/rebooted" else 6.5
    answer = explainer.explain(subject, at=run.meta.phases["timeline"][0] + seconds)
    assert said in as_text(answer)
    assert {fault.name for fault in run.strikes if fault.id in answer.faults} == set(faults.split()), as_text(answer)
    assert answer.origin == ("fault" if faults else "request")
