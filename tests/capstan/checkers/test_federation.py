"""The checks of a federation, and those of one cluster in a federation, on runs that are written by hand."""

import math
from dataclasses import asdict, replace

import pytest

from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.history.run import Gap, MemberRecord, ObjectEvent, TimelineEvent
from capstan.report.beliefs import Beliefs
from capstan.scenario.reader import read
from capstan.ui.view.world_picture import WorldPicture
from cluster.base.errors import UsageError
from cluster.config.spec import PROFILES, FederationMembers
from cluster.federation.api import names
from tests.capstan.checkers.runs import node, note, obj, pod, run, run_check, strike

HOSTS = {"store-0": "master-0", "apiserver-0": "master-0", "federation-manager-0": "master-0"}
OF_MEMBER = {"store-0": "master-0", "apiserver-0": "master-0", "kubelet-0": "worker-0", "proxy-0": "worker-0"}
MACHINES = HOSTS | {f"{m}.{host}": f"{m}.{on}" for m in ("east", "west") for host, on in OF_MEMBER.items()}
EAST = ("east.master-0", "east.worker-0")
KEYS = {key.partition(".")[0]: key for key in names.API_VERSIONS}
COPY = {"labels": {"karmada.io/managed": "true"}}


def at(time, each, type="MODIFIED"):
    return ObjectEvent(time, KEYS.get(each["kind"], each["kind"]), type, each)


def federation(hub=(), east=(), west=(), failover=True, **parts):
    """Returns a run of 20 s with these events in each cluster. A bare object is there from the start."""

    def events(given):
        return tuple(
            sorted((e if isinstance(e, ObjectEvent) else at(0, e, "ADDED") for e in given), key=lambda e: e.time)
        )

    whole = run(events=events(hub), **parts)
    about = {"settings": asdict(FederationMembers(failover=failover).settings("fast"))}
    meta = replace(whole.meta, machines=MACHINES, federation=about, timing=asdict(PROFILES["fast"]))
    members = {"east": MemberRecord(events=events(east)), "west": MemberRecord(events=events(west))}
    return replace(whole, meta=meta, members=members)


def in_member(case, name, **fields):
    return replace(case, members={**case.members, name: replace(case.members[name], **fields)})


def cut(since, until, member="east"):
    sides = (("master-0",), (f"{member}.master-0", f"{member}.worker-0"))
    return strike("partition", since, until, *sides[0], *sides[1], groups=sides)


def with_pods(*rows, hub=(), records=(), **parts):
    """Each row has a pod's member, name, start and end, and may have an exit code. Their status says Running."""
    pods, notes = {"east": [], "west": []}, [*records]
    for member, name, since, until, *code in rows:
        owners = [{"kind": "Job", "name": "report", "uid": f"job-in-{member}"}]
        each = pod(name, 1, "worker-0", labels={"app": "web"}, ownerReferences=owners)
        pods[member].append({**each, "spec": {"containers": [{"name": "c"}]}, "status": {"phase": "Running"}})
        host, id = f"{member}.kubelet-0", f"uid-{name}/c/0"
        notes.append(note(since, host, "container", {"id": id, "state": "running"}))
        if until is not None:
            notes.append(note(until, host, "container", {"id": id, "state": "exited", "code": (*code, 143)[0]}))
    return federation(hub, **pods, records=sorted(notes, key=lambda each: each[0]), **parts)


# ── what runs ──

FAILED_OVER = (("east", "a", 0, None), ("west", "b", 0, None), ("west", "c", 9, None))
CUT_OFF = with_pods(*FAILED_OVER, strikes=[cut(5, None)])
POWERED_OFF = with_pods(
    *FAILED_OVER,
    strikes=[strike("poweroff", 5, None, *EAST)],
    records=[note(5, "east.kubelet-0", "poweroff", {"machine": "east.worker-0"})],
)


def test_the_pods_of_a_member_count_while_it_is_cut_off_and_not_while_it_is_off():
    too_many = run_check("replicas-over-clusters", CUT_OFF, pods="app=web", atLeast=2, atMost=2)
    assert too_many.summary == (
        "more than 2 pods of app=web ran from 9.00 s to the end: 3 at 9.00 s (1 in east, 2 in west)"
    )
    assert "east.worker-0 was cut off from master-0 from 5.0 s on" in too_many.proof
    too_few = run_check("replicas-over-clusters", POWERED_OFF, pods="app=web", atLeast=2, atMost=2)
    assert too_few.summary == "fewer than 2 pods of app=web ran from 5.00 s to 9.00 s: 1 (1 in west) at 5.00 s"
    assert "default/a on east.worker-0" in too_few.proof


@pytest.mark.parametrize(
    ("options", "outcome"),
    [
        ({"atLeast": 1, "atMost": 2}, "ok"),
        ({"atLeast": 2, "slack": 4}, "ok"),
        ({"atLeast": 2, "slack": 3.9}, "violated"),
        ({"atLeast": 3, "slack": 14}, "violated"),
        ({"atLeast": 3, "slack": 20}, "unknown"),
        ({"atMost": 1, "slack": 11}, "unknown"),
        ({}, "unknown"),
        ({"pods": "app=typo", "atMost": 2}, "unknown"),
        ({"pods": "=,(", "atMost": 2}, "unknown"),
    ],
)
def test_bounds_of_replicas(options, outcome):
    assert run_check("replicas-over-clusters", POWERED_OFF, **{"pods": "app=web", **options}).outcome == outcome


@pytest.mark.parametrize(("fault", "outcome"), [(4, "ok"), (2, "violated")])
def test_the_lower_bound_holds_from_when_the_pods_run_or_from_the_first_fault(fault, outcome):
    case = with_pods(("east", "a", 3, None), strikes=[cut(fault, None)])
    assert run_check("replicas-over-clusters", case, pods="app=web", atLeast=1).outcome == outcome


@pytest.mark.parametrize(
    ("rows", "as_singleton", "as_job"),
    [
        ((("east", "a", 1, 10), ("west", "b", 6, 16)), "violated", "violated"),
        ((("east", "a", 1, 5), ("west", "b", 6, 16)), "ok", "ok"),
        ((("east", "a", 1, 5, 0), ("west", "b", 6, 16)), "ok", "violated"),
        ((("east", "a", 1, 10, 0), ("east", "b", 6, 16)), "violated", "ok"),
    ],
    ids=["both at once", "one after the other", "again after success", "two in one member"],
)
def test_what_counts_as_running_twice(rows, as_singleton, as_job):
    case = with_pods(*rows)
    assert run_check("runs-once", case, pods="app=web").outcome == as_singleton
    assert run_check("runs-once", case, job="default/report").outcome == as_job
    for options in ({"job": "shop/report"}, {"job": "typo"}, {"job": "report", "pods": "app=web"}):
        assert run_check("runs-once", case, **options).outcome == "unknown"


# ── convergence ──


def cluster(name, ready="True", mode="Push", tainted=False):
    spec = {"syncMode": mode, "taints": [{"key": "lost", "effect": "NoExecute"}] * tainted}
    status = {"conditions": [{"type": "Ready", "status": ready}]}
    return obj("Cluster", name, 1, meta={"namespace": ""}, spec=spec, status=status)


def web(replicas, ready=None, image="v1", **meta):
    spec = {"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": {"spec": {"image": image}}}
    counts = dict.fromkeys(("readyReplicas", "updatedReplicas"), replicas if ready is None else ready)
    return obj("Deployment", "web", 1, spec=spec, status=counts, meta=meta)


def binding(kind="Deployment", tasks=(), tolerations=(), **targets):
    spec = {
        "resource": {"kind": kind, "namespace": "default", "name": "web"},
        "clusters": [{"name": name, "replicas": replicas} for name, replicas in targets.items()],
        "placement": {"replicaScheduling": {}, "clusterTolerations": list(tolerations)},
        "gracefulEvictionTasks": [{"fromCluster": name} for name in tasks],
    }
    status = {"conditions": [{"type": "Scheduled", "status": "True"}]}
    return obj("ResourceBinding", f"web-{kind}", 1, spec=spec, status=status)


def failing(each, type, reason):
    return {**each, "status": {"conditions": [{"type": type, "status": "False", "reason": reason, "message": "why"}]}}


def work(member, manifest, overridden=False):
    spec = {"workload": {"manifests": [manifest]}}
    notes = {"policy.karmada.io/applied-overrides": "o"} if overridden else {}
    meta = {"namespace": names.execution_space(member), "annotations": notes}
    return obj("Work", manifest["kind"], 1, meta=meta, spec=spec)


def endpoints(name, labels, *addresses):
    return obj("EndpointSlice", name, 1, meta={"labels": labels}, endpoints=[{"addresses": [a]} for a in addresses])


def imported(*addresses, source="east"):
    return endpoints(f"from-{source}", {names.IMPORTED_SERVICE: "web", names.SOURCE_CLUSTER: source}, *addresses)


def service_import(*clusters):
    return obj("ServiceImport", "web", 1, status={"clusters": [{"cluster": each} for each in clusters]})


HUB = [cluster("east"), cluster("west"), web(2), binding(east=1, west=1), work("east", web(1)), work("west", web(1))]
MEMBER = [web(1, **COPY), obj("Namespace", "default", 1, meta={"namespace": ""}), service_import("east"), imported("a")]
EXPORT = [
    obj("Service", "web", 1),
    obj("ServiceExport", "web", 1),
    endpoints("own", {"kubernetes.io/service-name": "web"}, "a"),
]


def settled(hub=(), east=(), west=(), **parts):
    """Returns a federation at rest, with these later events."""
    return federation([*HUB, *hub], [*MEMBER, *EXPORT, *east], [*MEMBER, *west], **parts)


def gone(each, time=1):
    return at(time, each, "DELETED")


MOVED = [binding(west=2), work("west", web(2))]
NO_FIT = failing(binding(), "Scheduled", "NoClusterFit")
OLD = web(1, annotations={"resourcetemplate.karmada.io/generation": "1"})
DISAGREEMENTS = {
    "web cannot be placed (NoClusterFit: why)": {"hub": [NO_FIT]},
    "web is not fully applied (Bad: why)": {"hub": [failing(binding(east=1, west=1), "FullyApplied", "Bad")]},
    "for east differs in its generation from": {"hub": [web(2, generation=2), work("east", OLD, overridden=True)]},
    "the Cluster east is not Ready (Unknown)": {"hub": [cluster("east", "Unknown")]},
    "web asks for 3 replicas, and its binding gives 1 to east, 1 to west": {"hub": [web(3, ready=2)]},
    "web is gone from the hub, but its binding is not": {"hub": [gone(web(2))]},
    "web is bound to east, but has no Work there": {"hub": [gone(work("east", web(1)))]},
    "web is not bound to east, but still has a Work there": {"hub": MOVED, "west": [web(2, **COPY)]},
    "for east differs in spec.replicas from the hub's object": {"hub": [work("east", web(2))]},
    "for east differs in spec.template.spec.image from the hub's object": {"hub": [web(2, image="v2")]},
    "west lacks Deployment default/web, which its Work asks for": {"west": [gone(web(1))]},
    "web in west differs from its Work in spec.template.spec.image": {"west": [web(1, image="v0", **COPY)]},
    "west still has ConfigMap default/old, which no Work asks for": {"west": [obj("ConfigMap", "old", 1, meta=COPY)]},
    "web in west differs from its Work in data.old": {
        "hub": [obj("ConfigMap", "web", 1), binding("ConfigMap", west=0), work("west", obj("ConfigMap", "web", 1))],
        "west": [obj("ConfigMap", "web", 1, meta=COPY, data={"old": "1"})],
    },
    "has status.readyReplicas 2, and its copies add up to 1": {"west": [web(1, ready=0, **COPY)]},
    "web runs in west, but its eviction from east has not ended": {
        "hub": [*MOVED, binding(tasks=["east"], west=2)],
        "west": [web(2, **COPY)],
    },
    "west has no ServiceImport default/web, though east exports": {"west": [gone(service_import())]},
    "in west names east, west, and the exports are in east": {"west": [service_import("east", "west")]},
    "west has a, b as ready endpoints of Service default/web in east, which has a": {"west": [imported("a", "b")]},
    "east still has endpoints of Service default/web in west": {"east": [imported("c", source="west")]},
}


def test_a_federation_at_rest_has_converged():
    finding = run_check("clusters-converge", settled(west=[obj("ConfigMap", "its-own", 1)]))
    assert finding.summary == "at the end, the hub and east, west agree on 1 object and 1 exported Service"


@pytest.mark.parametrize("words", DISAGREEMENTS)
def test_each_disagreement_is_found(words):
    finding = run_check("clusters-converge", settled(**DISAGREEMENTS[words]))
    assert finding.outcome == "violated"
    assert words in finding.proof


@pytest.mark.parametrize(
    ("parts", "words"),
    [
        ({"west": [gone(web(1), 18)]}, "less than 5 s after a fault or a change"),
        ({"west": [gone(web(1))], "strikes": [cut(2, 16)]}, "less than 5 s after a fault or a change"),
        ({"hub": [binding("Secret", east=0), work("east", obj("Secret", "web", 1))]}, "does not record Secret objects"),
    ],
)
def test_convergence_is_unknown_for_what_was_not_seen(parts, words):
    finding = run_check("clusters-converge", settled(**parts))
    assert finding.outcome == "unknown"
    assert words in finding.summary
    assert run_check("clusters-converge", settled(**parts), kinds="Service").outcome == "ok"


def test_convergence_names_what_it_leaves_out():
    hub = [web(4), binding(east=2, west=2), work("east", web(1), True), work("west", web(3), True), obj("Job", "j", 1)]
    finding = run_check("clusters-converge", settled(hub, west=[web(3, **COPY)]))
    assert finding.outcome == "ok"
    assert finding.summary.endswith("for east is overridden, and so not compared with its template (and 2 more)")
    assert "Job default/j is not compared, since it has no binding" in finding.because


def test_a_misspelt_kind_is_not_passed_over():
    finding = run_check("clusters-converge", settled(), kinds="Deployment,configmaps")
    assert (finding.outcome, finding.summary) == (
        "unknown",
        "the hub has placed no configmaps; its kinds are Deployment",
    )


# ── a hub that is lost ──

HUB_OFF = strike("poweroff", 5, 10, "master-0")


@pytest.mark.parametrize(
    ("parts", "outcome", "words"),
    [
        ({}, "ok", "none of 2 objects in the members changed from poweroff it at 5.0 s to 20.0 s"),
        ({"east": [at(7, web(1, ready=0, **COPY))]}, "ok", "none of 2 objects"),
        ({"east": [gone(web(1, **COPY), 7)]}, "violated", "web in east was deleted at 7.00 s, while the hub was away"),
        ({"west": [at(12, web(2, **COPY))]}, "violated", "scaled from 1 to 2 at 12.00 s, after the hub had returned"),
        (
            {"west": [at(12, web(2, **COPY))], "moments": [TimelineEvent(12.1, "scale", "f:2", "", 9)]},
            "ok",
            "to 11.1 s",
        ),
        ({"west": [at(14, web(2, **COPY))], "strikes": [HUB_OFF, cut(11, 18)]}, "ok", "to 11.0 s"),
        ({"strikes": [HUB_OFF, cut(8, 18)]}, "ok", "to 8.0 s; the hub's return is not judged"),
        ({"moments": [TimelineEvent(5.1, "scale", "f:2", "", 9)]}, "unknown", "an object was changed right after it"),
        ({"strikes": [cut(2, 6), HUB_OFF]}, "unknown", "partition it was in force then or in the 4.5 s before"),
        ({"hub": [web(3, ready=2)]}, "unknown", "was not at rest: Deployment default/web asks for 3 replicas"),
        ({"strikes": [cut(5, 10)]}, "unknown", "no faults that took a hub away"),
    ],
)
def test_the_loss_of_a_hub(parts, outcome, words):
    finding = run_check("hub-loss-harmless", settled(**{"strikes": [HUB_OFF], **parts}))
    assert finding.outcome == outcome
    assert words in finding.summary


# ── failover ──


def failover(
    detected=7, evicted=7.2, started=8, mode="Push", tolerations=(), until=None, on=True, later=(), stopped=None
):
    """Returns a run in which east is cut off at 5 s."""
    hub = [*HUB, cluster("east", mode=mode), binding(tolerations=tolerations, east=1, west=1)]
    hub += [at(detected, cluster("east", "False", mode, tainted=on))] if detected else []
    hub += [at(evicted, binding(west=2))] if evicted and on else []
    hub += [at(7.3, each) for each in later]
    rows = (*FAILED_OVER[:2], *([("west", "c", started, stopped)] if started else []))
    case = with_pods(*rows, hub=hub, strikes=[cut(5, until)], failover=on)
    for name, member in case.members.items():
        case = in_member(case, name, events=(at(0, web(1, **COPY)), *member.events))
    return case


def overridden(replicas, applied=True):
    status = {"aggregatedStatus": [{"clusterName": "west", "applied": applied}]}
    return [{**binding(west=2), "status": status}, work("west", web(replicas), overridden=True)]


PATIENT = [{"key": "lost", "operator": "Exists", "tolerationSeconds": 5}]


@pytest.mark.parametrize(
    ("case", "outcome", "words"),
    [
        (failover(), "ok", "all replicas of Deployment default/web ran in other members after 3.00 s"),
        (failover(detected=5.5), "violated", "it was not Ready after 0.50 s (expected: 1.5 to "),
        (failover(detected=8, mode="Pull"), "violated", "it was not Ready after 3.00 s (expected: 1.5 to 2.5 s)"),
        (failover(evicted=None), "violated", "it was not seen in 15.0 s that Deployment default/web was evicted"),
        (failover(tolerations=PATIENT), "violated", "was evicted after 2.20 s (expected: 6.5 to "),
        (failover(evicted=12.2, started=13, tolerations=PATIENT), "ok", "after 8.00 s"),
        (failover(started=None), "violated", "that all replicas of Deployment default/web ran in other members"),
        (failover(later=[NO_FIT]), "violated", "in other members, because no other member fits (NoClusterFit: why)"),
        (failover(later=[binding(west=1)]), "violated", "the other members were not asked to run them"),
        (failover(later=overridden(1), started=None), "ok", "ran in other members after 2.20 s"),
        (failover(later=overridden(1, applied=False), started=None), "violated", "ran in other members"),
        (failover(later=overridden(3)), "violated", "ran in other members"),
        (failover(later=overridden(0)), "violated", "the other members were not asked to run them"),
        (failover(stopped=9), "violated", "ran in other members"),
        (failover(on=False), "violated", "had a NoExecute taint, because failover is not switched on"),
        (failover(detected=None, until=6), "unknown", "after 1.0 s, before it was not Ready"),
    ],
)
def test_a_failover_is_timed_against_its_prediction(case, outcome, words):
    finding = run_check("cluster-failover", case)
    assert finding.outcome == outcome
    assert words in finding.summary


def test_a_failover_to_pods_that_are_not_ready_is_unknown():
    case = failover()
    *others, last = case.members["west"].events
    unready = {**last.object, "status": {"conditions": [{"type": "Ready", "status": "False"}]}}
    finding = run_check("cluster-failover", in_member(case, "west", events=(*others, last, at(9, unready))))
    assert finding.outcome == "unknown"
    assert "but pod default/c in west was not Ready" in finding.summary


@pytest.mark.parametrize(("since", "outcome"), [(14, "unknown"), (15.5, "ok")])
def test_a_gap_after_the_last_fault_does_not_matter_to_a_failover(since, outcome):
    case = in_member(failover(until=15), "east", gaps=(Gap("Deployment", since, math.inf, "why"),))
    assert run_check("cluster-failover", case).outcome == outcome


def divided_job(*rows, completions=2, share=1, index=None):
    """Returns a run of a Job that is divided between east and west. `index` has each pod's completion index."""
    bound = binding("Job", east=1, west=1)
    bound["spec"]["resource"]["name"] = "report"
    case = with_pods(*rows, hub=[bound, obj("Job", "report", 1, spec={"completions": completions})])
    for name, member in case.members.items():
        for each in (event.object["metadata"] for event in member.events if index):
            each["annotations"] = {"batch.kubernetes.io/job-completion-index": index[each["name"]]}
        copy = obj("Job", "report", 1, spec={"completions": share}, meta={"uid": f"job-in-{name}"})
        case = in_member(case, name, events=(at(0, copy), *member.events))
    return case


SHARES = (("east", "a", 1, 5, 0), ("west", "b", 2, 6, 0))


@pytest.mark.parametrize(
    ("case", "outcome", "words"),
    [
        (divided_job(*SHARES), "ok", "repeated no work: 2 of 2 completions (1 in east, 1 in west)"),
        (divided_job(("east", "z", 0, 1.5), *SHARES), "ok", "2 of 2 completions"),
        (divided_job(*SHARES, ("west", "c", 7, None), share=2), "violated", "3 pods ran or had succeeded"),
        (divided_job(*SHARES, ("west", "c", 7, 9, 0)), "violated", "reached 3 of 2 completions"),
        (divided_job(*SHARES, completions=3, share=2), "unknown", "was started again"),
        (divided_job(*SHARES, completions=None), "unknown", "has no `completions`"),
        (divided_job(*SHARES, index={"a": "0", "b": "1"}), "ok", "never ran twice"),
        (divided_job(*SHARES, index={"a": "0", "b": "0"}), "violated", "index 0 of Job report ran twice"),
    ],
)
def test_the_shares_of_a_job_repeat_work_only_beyond_its_completions(case, outcome, words):
    finding = run_check("runs-once", case, job="report")
    assert finding.outcome == outcome
    assert words in finding.summary


def test_a_report_counts_the_replicas_of_an_override_as_placed():
    beliefs, changed = Beliefs(), work("west", web(3), overridden=True)
    beliefs.of_hub(0, names.BINDING, binding(east=1, west=1), gone=False)
    for is_gone, replicas in ((False, 3), (True, 1)):
        beliefs.of_hub(1, names.WORK, changed, gone=is_gone)
        assert beliefs.spreads()["Deployment web"].placed == {"east": 1, "west": replicas}


@pytest.mark.parametrize("spec", [{"replicas": "3"}, {"replicas": None}, [], None])
def test_a_report_passes_over_an_override_that_leaves_no_number_of_replicas(spec):
    beliefs = Beliefs()
    beliefs.of_hub(0, names.BINDING, binding(east=1, west=1), gone=False)
    beliefs.of_hub(1, names.WORK, work("west", {**web(1), "spec": spec}, overridden=True), gone=False)
    assert beliefs.spreads()["Deployment web"].placed == {"east": 1, "west": 1}


def test_the_live_page_is_not_green_for_a_daemon_set_that_a_member_has_refused():
    picture = WorldPicture()
    picture.set_members([])
    picture.api_object(0, names.BINDING, failing(binding("DaemonSet", east=0), "FullyApplied", "Bad"))
    headline = picture.take_changes()["federation"]["headline"]
    assert headline == {"tone": "unknown", "text": "DaemonSet web is not applied in all of its members."}


OPTIONS = {"replicas-over-clusters": {"pods": "app=web", "atMost": 2}, "runs-once": {"pods": "app=web"}}
WRONG = {
    "replicas-over-clusters": (CUT_OFF, "3 at 9.00 s (1 in east, 2 in west)"),
    "runs-once": (CUT_OFF, "in east and in west from 0.00 s to the end: pod default/a on east.worker-0 and pod"),
    "clusters-converge": (settled(west=[gone(web(1))]), "as 5 s before it: "),
    "hub-loss-harmless": (settled(east=[gone(web(1, **COPY), 7)], strikes=[HUB_OFF]), "was deleted at 7.00 s"),
    "cluster-failover": (failover(evicted=None), "it was not Ready after 2.00 s"),
}


@pytest.mark.parametrize("name", WRONG)
def test_a_gap_in_a_member_is_a_gap_of_the_federation(name):
    case = in_member(WRONG[name][0], "west", gaps=(Gap("Pod", 0, math.inf, "why"),))
    finding = run_check(name, case, **OPTIONS.get(name, {}))
    assert finding.outcome == "unknown"
    assert finding.summary.endswith("from 0.0 s to the end (in west, why)")


@pytest.mark.parametrize(
    ("shape", "check", "problem"),
    [
        *(
            ("{}", name, f"{name} needs a federation")
            for name in [name for name, check in CHECKS.items() if check.clusters == "compared"]
        ),
        ("{members: [a]}", "runs-once", "needs either `pods` or `job`"),
        ("{members: [a]}", "{runs-once: {pods: '=,('}}", "is no selector"),
        ("{members: [a]}", "{replicas-over-clusters: {atMost: 1}}", "needs `pods`"),
        ("{members: [a]}", "{replicas-over-clusters: {pods: a=b, atLeast: 3, atMost: 1}}", "is more than atMost"),
    ],
)
def test_a_check_that_could_only_be_unknown_is_refused(shape, check, problem):
    with pytest.raises(UsageError, match=problem):
        read(f"capstan: 1\ncluster: {shape}\ntimeline: [wait: 1s]\nchecks: [{check}]\n", "s.yaml", None, CHECKS)


# ── the checks of one cluster ──

BOUND, REBOUND = [pod("p", 1, "worker-0")], [pod("p", 1, "worker-0"), at(3, pod("p", 2, "worker-1"))]


@pytest.mark.parametrize(
    ("named", "outcome", "words"),
    [
        ("", "violated", "in west: "),
        ("west", "violated", "in west: "),
        ("east", "ok", "in east: holds for "),
        ("hub", "unknown", "a hub runs no pods; name one of east, west"),
        ("north", "unknown", "this run has no cluster 'north'; name one of hub, east, west"),
    ],
)
def test_a_check_of_pods_judges_every_member_or_the_named_one(named, outcome, words):
    finding = run_check("bound-once", federation(east=BOUND, west=REBOUND), cluster=named)
    assert finding.outcome == outcome
    assert finding.summary.startswith(words)


def test_a_single_cluster_has_no_members_to_name():
    assert "of a single cluster" in run_check("bound-once", run(events=[at(0, *BOUND)]), cluster="east").summary


def test_a_member_without_pods_is_named_and_one_with_a_gap_is_unknown():
    case = federation(east=BOUND)
    assert run_check("bound-once", case).summary.endswith("; nothing to check in west")
    assert run_check("bound-once", in_member(case, "west", gaps=(Gap("Pod", 1, 2, "why"),))).outcome == "unknown"
    assert run_check("bound-once", federation()).outcome == "unknown"


def test_a_template_of_the_hub_needs_no_pods():
    template = obj("StatefulSet", "db", 1, spec={"replicas": 2, "selector": {"matchLabels": {"app": "db"}}})
    assert run_check("replicas-reached", federation(hub=[template])).outcome == "unknown"
    assert run_check("replicas-reached", federation(east=[template])).outcome == "violated"


def test_the_store_of_every_cluster_has_to_converge():
    same = {"store": {name: {"revision": 5, "hash": "h"} for name in ("store-0", "store-1")}}
    case = federation(finals=same)
    assert run_check("converged", case).outcome == "ok"
    assert run_check("converged", in_member(case, "east", finals={"unanswered": {"store-0": "x"}})).outcome == "unknown"


@pytest.mark.parametrize(("service", "outcome"), [("derived-web", "ok"), ("local", "violated")])
def test_imported_endpoints_are_not_dead_for_lack_of_a_pod(service, outcome):
    labels = {names.SOURCE_CLUSTER: "east", "kubernetes.io/service-name": "derived-web"}
    routes = [("empty", []), (service, ["a"])]
    records = [note(1, "west.proxy-0", "endpoints", {"service": f"default/{s}", "ready": to}) for s, to in routes]
    records.insert(0, note(0, "west.kubelet-0", "boot"))
    case = federation(west=[node("worker-0", 1), endpoints("e", labels, "a")], records=records)
    assert run_check("no-dead-endpoints", case).outcome == "ok"
    assert run_check("proxies-follow", case).outcome == outcome


def test_a_stand_in_in_a_member_is_a_caveat_and_leaves_its_pods_unknown():
    container = {"name": "c", "image": "shop:1", "imageID": "placeholder://shop", "state": {"running": {}}}
    status = {"containerStatuses": [container]}
    shop = obj("Pod", "shop", 1, spec={"containers": [{"name": "c", "image": "shop:1"}]}, status=status)
    case = in_member(CUT_OFF, "west", events=(*CUT_OFF.members["west"].events, at(1, shop)))
    verdict = evaluate(case, [ManualCheckRequest("runs-once", {"pods": "app=web"})])
    assert verdict.outcome == "unknown"
    assert verdict.caveats == ("in west, a placeholder ran for the absent image shop:1 in pod default/shop",)


def test_a_write_of_a_custom_kind_that_was_not_seen_is_a_gap():
    write = note(3, "apiserver-0", "write", {"kind": "ResourceBinding", "key": "default/web", "revision": 7})
    case = settled(records=[write])
    finding = run_check("clusters-converge", replace(case, meta=replace(case.meta, phases={"boot": (0, 1)})))
    assert "it never saw revision 7 of default/web" in finding.summary
