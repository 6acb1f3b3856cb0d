"""Answers about simulated runs, above all about what has not happened."""

import json
from dataclasses import replace
from functools import cache

import pytest

from capstan.execution.runner import simulate
from capstan.scenario import files
from capstan.why.explainer import Explainer
from capstan.why.formats import as_data, as_mermaid, as_text
from capstan.why.loading import evidence_of_run
from tests.zoo.objects import pod, workload

pytestmark = pytest.mark.slow

BRIEF = [{"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 1}]
PINNED = pod("x", nodeSelector={"kubernetes.io/hostname": "worker-1"}, tolerations=BRIEF)["spec"]
HELD = pod("held", nodeName="worker-0")
HELD["metadata"]["finalizers"] = ["example.com/hold"]
WEB = workload("Deployment", "web", replicas=1)
SCALE = {"scale": {"object": "deployment/web", "replicas": 2}}
DB = workload("StatefulSet", "db", replicas=1, serviceName="db", pod=PINNED)
CUT = [{"isolate": "worker-1"}, {"wait": "4s"}]
OUT_OF_SERVICE = {"spec": {"taints": [{"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}]}}
STORIES = {
    "forced": {
        "objects": [DB],
        "timeline": [*CUT, {"delete": {"targets": "pod:db-0", "grace": "0s"}}, {"kill": "kubelet-1"}],
    },
    "out of service": {
        "objects": [DB],
        "timeline": [*CUT, {"patch": {"object": "node/worker-1", "patch": OUT_OF_SERVICE}}],
    },
    "flap": {
        "objects": [workload("DaemonSet", "agent")],
        "timeline": [{"isolate": "worker-1", "for": "3s"}, {"wait": "6s"}],
    },
    "stall": {
        "objects": [workload("Deployment", "web", replicas=2)],
        "timeline": [
            {"pause": "scheduler-0", "for": "1s"},
            {"setImage": {"object": "deployment/web", "image": "nginx:1.28"}},
            {"wait": "2s"},
        ],
    },
    "no room": {"objects": [pod("big", cpu="9999")], "timeline": [{"pause": "scheduler-0"}]},
    "lost node": {
        "objects": [
            DB,
            workload("Deployment", "web", replicas=1, pod=PINNED),
            workload("DaemonSet", "agent", pod=pod("x", nodeSelector=PINNED["nodeSelector"])["spec"]),
            HELD,
            pod("big", cpu="9999"),
            pod("once", "busybox", command=["false"], restartPolicy="Never", nodeName="worker-0"),
        ],
        "timeline": [
            {"delay": {"from": "kubelet-1", "by": "5ms"}},
            {"poweroff": "worker-1"},
            {"delete": "pod:held"},
            {"wait": "3s"},
            {"scale": {"object": "statefulset/db", "replicas": 2}},
            {"setImage": {"object": "deployment/web", "image": "nginx:1.28"}},
        ],
    },
    "no workers": {"objects": [WEB], "timeline": [{"poweroff": "workers"}, {"wait": "2s"}]},
    "no scheduler": {"objects": [WEB], "timeline": [{"kill": "scheduler-0"}, SCALE]},
    "no manager": {"objects": [WEB], "timeline": [{"isolate": "controller-manager-0"}, SCALE]},
    "no quorum": {
        "masters": 3,
        "workloads": [{"type": "objects", "clients": 2, "rate": 2}],
        "timeline": [{"kill": "proxy-0"}, {"kill": "store-0"}, {"pause": "store-2"}, {"wait": "3s"}],
    },
}


@cache
def played(story):
    """Returns the explainer, its evidence, and the last moment at which all faults were in force."""
    cluster = {"masters": 1, "workers": 3, **STORIES[story]}
    timeline = [{"wait": "1s"}, *cluster.pop("timeline"), {"wait": "2s"}]
    document = {
        "capstan": 1,
        "workloads": cluster.pop("workloads", []),
        "cluster": {"profile": "fast", **cluster},
        "timeline": timeline,
    }
    run = simulate(files.parse(json.dumps({**document, "settle": "1s", "checks": ["faults-hit"]}), "why.yaml"), 0)
    evidence = evidence_of_run(run)
    return Explainer(evidence), evidence, run.meta.phases["timeline"][1] - 0.1


def answers(story, subject):
    """A subject that ends with a dash stands for all pods whose names begin so."""
    explainer, _, at = played(story)
    pods = [each for each in explainer.subjects() if each.startswith(f"Pod/default/{subject}")]
    return [explainer.explain(each, at) for each in (pods if subject.endswith("-") else [subject])]


def actions(answer):
    return [step.facts["action"] for step in answer.steps if step.rule == "fault"]


@pytest.mark.parametrize(
    ("story", "subject", "headline", "wait", "faults"),
    [
        ("lost node", "po/db-0", "stays Terminating because worker-1 lost power", "confirm that db-0", ["poweroff"]),
        ("lost node", "sts/db", "waits because worker-1 lost power", "db-0", ["poweroff"]),
        ("lost node", "agent-", "is never evicted", "for ever", ["poweroff"]),
        ("lost node", "web-", "stays Pending because worker-1 lost power", "finds no node", ["poweroff"]),
        ("lost node", "deploy/web", "waits because worker-1 lost power", "holds the rollout", ["poweroff"]),
        ("lost node", "held", "Terminating because held has the finalizer", "example.com/hold", ["delete"]),
        ("lost node", "big", "stays Pending because no node has enough cpu for big", "cpu", []),
        ("no workers", "node/worker-1", "is NotReady because", "evict", ["poweroff"]),
        ("no scheduler", "web-", "stays Pending because scheduler-0 was killed", "choose a node", ["kill"]),
        ("no manager", "deploy/web", "waits because controller-manager-0 was cut off", "act on", ["isolate"]),
        ("no quorum", "leader:store", "no leader because store-0 was killed and store-2", "elected", ["kill", "pause"]),
        ("no quorum", "kubelet-0", "cannot do its work because store-0", "apiserver", ["kill", "pause"]),
        ("no quorum", "master-1", "cannot work because store-0", "elected", ["kill", "pause"]),
    ],
)
def test_what_has_not_happened_names_the_wait_and_only_the_faults_in_the_way(story, subject, headline, wait, faults):
    found = answers(story, subject)
    fitting = [answer for answer in found if headline in answer.headline]
    assert fitting, [answer.headline for answer in found]
    assert any(step.waits and wait in step.text for step in fitting[0].steps), as_text(fitting[0])
    assert actions(fitting[0]) == faults


@pytest.mark.fast
def test_a_pod_that_fails_by_itself_is_not_blamed_on_its_creation():
    (answer,) = answers("lost node", "once")
    assert answer.headline == 'once has failed because the container "main" of once exited with code 1.'


@pytest.mark.fast
def test_a_write_that_hangs_is_followed_to_both_lost_members():
    explainer, evidence, _ = played("no quorum")
    hung = [number for number, operation in enumerate(evidence.operations) if operation.outcome != "ok"]
    assert hung
    for number in hung:
        assert actions(explainer.explain(f"op/{number}")) == ["kill", "pause"]


@pytest.mark.parametrize("story", STORIES)
def test_every_subject_has_an_answer_at_every_time(story):
    explainer, evidence, at = played(story)
    for subject in (*explainer.subjects(), *evidence.machines):
        for time in (-1.0, at / 2, at, None):
            answer = explainer.explain(subject, time)
            assert len(as_text(answer).splitlines()) <= 20
            assert as_mermaid(answer).startswith("sequenceDiagram\n")
            times = [step["time"] for step in json.loads(json.dumps(as_data(answer), allow_nan=False))["steps"]]
            assert times == sorted(times)


@pytest.mark.fast
def test_the_writes_of_a_manager_that_died_before_their_answers_still_lead_to_the_fault():
    _, evidence, at = played("lost node")
    notes = [note for note in evidence.notes if note[4] != "decision" or not note[5]["revision"]]
    answer = Explainer(replace(evidence, notes=notes)).explain("db-0", at)
    writes = [step.text for step in answer.steps if step.rule == "change"]
    done = ["declared worker-1 not ready", "changed the taints of worker-1", "deleted db-0"]
    assert writes == [f"{text}; its reason is inferred, and not recorded" for text in done]
    assert actions(answer) == ["poweroff"]


@pytest.mark.parametrize(
    ("story", "subject", "words"),
    [
        ("forced", "db-0", "deleted db-0 by force, without waiting until it had stopped on worker-1"),
        ("forced", "worker-1", "NotReady because worker-1 was cut off and kubelet-1 was killed."),
        ("out of service", "db-0", "you changed the taints of worker-1"),
        ("no room", "big", "stays Pending because no node has enough cpu"),
    ],
)
def test_a_later_act_is_named_only_for_its_own_part(story, subject, words):
    (answer,) = answers(story, subject)
    assert words in " ".join(as_text(answer).split())


def test_a_workload_that_has_recovered_still_shows_what_had_held_it_up():
    assert "not ready for a while because worker-1 was cut off" in played("flap")[0].explain("ds/agent").headline
    answer = played("stall")[0].explain("deploy/web")
    assert "got its newest pod" in answer.headline
    assert actions(answer) == ["pause"]
