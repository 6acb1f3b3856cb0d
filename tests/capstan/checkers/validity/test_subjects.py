"""Every check has a subject, and an ok about an application needs clients and a fault that reached it."""

from dataclasses import replace

import pytest

from capstan.checkers.application import application_of, touch_of
from capstan.checkers.checker import Finding
from capstan.checkers.fault_windows import add_causes
from capstan.checkers.registry import CHECKS, ManualCheckRequest, evaluate
from capstan.history.fault_record import Eviction, LinkCount
from capstan.history.run import AskedCondition, Contact, TimelineEvent
from capstan.report.explanation import explain
from capstan.report.junit import junit
from capstan.report.summary import summary
from capstan.report.verdict import from_data, to_data
from cluster.faults.power import FileLoss, VolumeLoss
from tests.capstan.checkers.runs import MACHINES, detail_keys, obj, read, run, seen, strike, write

CLAIM = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data-db-0"}}]}
SETTINGS = {"volumes": [{"name": "settings", "configMap": {"name": "settings"}}]}
AVAILABLE, LINEARIZABLE = ManualCheckRequest("availability", {"atLeast": "99%"}), ManualCheckRequest("linearizable")
NO_DATA = "data-unjudged"


def pod(name, node, owner="", namespace="default", placeholder=False, **spec):
    app = name.rpartition("-")[0]
    meta = {"namespace": namespace, "labels": {"app": app}}
    meta["ownerReferences"] = [{"kind": "StatefulSet", "name": owner, "controller": True}] if owner else []
    container = {"name": "c", "image": f"{app}:1"}
    status = [container | {"imageID": "placeholder://it", "state": {"running": {}}}] if placeholder else []
    spec = {"nodeName": node, "containers": [container], **spec}
    return obj("Pod", name, 1, meta=meta, spec=spec, status={"containerStatuses": status})


def service(name, namespace="default"):
    return obj("Service", name, 1, meta={"namespace": namespace}, spec={"selector": {"app": name}})


def contact(pod, source="", service=""):
    return Contact(source, "" if source else "shop", service, pod, "127.0.0.9:80", 1, 2)


OBJECTS = [
    *(service("web"), pod("web-0", "worker-0", **SETTINGS), pod("web-1", "worker-0")),
    *(pod("db-0", "worker-1", "db", **CLAIM), pod("db-1", "worker-1", "db")),
    pod("agent-0", "worker-2", namespace="other"),
]
CONTACTS = [contact("default/web-0", service="default/web"), contact("default/db-0", source="default/web-0")]


def shop(*strikes, objects=OBJECTS, contacts=CONTACTS, own=True, traced=True, found=1, **parts):
    """Returns a run in which a client writes and reads through web, which uses db. An agent stands by."""
    operations = [write(1, 1, 4, workload="shop"), read(found, 8, 9, workload="shop")]
    events = [seen(0, "ADDED", each) for each in objects]
    case = run(operations=operations, strikes=strikes, events=events, contacts=contacts if own else (), **parts)
    machines = {**MACHINES, **{f"proxy-{n}": f"worker-{n}" for n in range(3)}}
    clients = {"shop": "register"} if own else {}
    return replace(case, meta=replace(case.meta, asks_pods=own, own_clients=clients, traced=traced, machines=machines))


def fault(action, *targets, **more):
    return strike(action, 3, 6, *targets, **more)


def outcomes(case):
    return [result.finding.outcome for result in evaluate(case, [AVAILABLE, LINEARIZABLE]).results]


def test_an_application_is_what_its_clients_reached_with_its_replicas_and_dependencies():
    found = application_of(shop(contacts=[*CONTACTS, contact("default/db-0", source="other/agent-0")]))
    assert found.pods == {"default/web-0", "default/web-1", "default/db-0", "default/db-1"}
    assert (found.services, found.nodes) == ({"default/web"}, {"worker-0", "worker-1"})
    assert (found.volumes, found.title) == ({"default/data-db-0"}, "application web")


@pytest.mark.parametrize(
    ("labels", "dialled", "outcome"),
    [
        ("app=agent", "default/db-0", "holds"),
        ("app=else", "default/db-0", "unknown"),
        ("app=agent", "kube-system/kube-dns-0", "unknown"),
    ],
)
def test_a_pod_that_only_connects_to_the_application_belongs_to_it_if_the_scenario_says_so(labels, dialled, outcome):
    objects = [*OBJECTS, pod("kube-dns-0", "worker-0", namespace="kube-system")]
    contacts = [*CONTACTS, contact("kube-system/kube-dns-0", "default/web-0"), contact(dialled, "other/agent-0")]
    case = shop(fault("kill", "pod/other/agent-0"), objects=objects, contacts=contacts)
    assert evaluate(replace(case, meta=replace(case.meta, application=labels)), [LINEARIZABLE]).outcome == outcome


def test_the_ingress_controller_does_not_join_the_applications_behind_it():
    ingress = [service("kube-ingress", "kube-system"), pod("kube-ingress-0", "worker-2", namespace="kube-system")]
    contacts = [contact("kube-system/kube-ingress-0", service="kube-system/kube-ingress")]
    contacts += [contact(name, source="kube-system/kube-ingress-0") for name in ("default/web-0", "other/agent-0")]
    request = read(200, 1, 2, key="http/shop.test", workload="shop", service="default/web")
    case = replace(shop(objects=[*OBJECTS, *ingress], contacts=contacts), operations=(request,))
    assert application_of(case).pods == {"kube-system/kube-ingress-0", "default/web-0", "default/web-1"}


def cut(*links):
    return fault("partition", "pod/default/db-0", "pod/other/agent-0", links=tuple(LinkCount(*each) for each in links))


HALVES = fault("partition", "master-0", "master-1", "master-2", args={"shape": "halves"})
FAULTS = {
    "a dependency": (fault("kill", "pod/default/db-0"), True, "holds", ()),
    "its connection": (cut(("pod/default/web-0", "tcp:pod/default/db-0", 1, 0)), True, "holds", ()),
    "its lookups": (fault("dns", "pod/default/web-0"), True, "holds", ()),
    "a drain": (fault("drain", "worker-0"), True, "holds", ()),
    "its ConfigMap": (fault("delete", objects=(("ConfigMap", "default/settings"),)), True, "holds", ()),
    "its kubelet": (fault("kill", "kubelet-0"), True, "holds", ("no-pod-touched",)),
    "the store's leader": (fault("kill", "store-1"), False, "holds", ("no-pod-touched",)),
    "halves of the masters": (replace(HALVES, args={"shape": "halves", "of": ["masters"]}), False, "holds", None),
    "halves by default": (HALVES, False, "unknown", None),
    "another pod": (fault("kill", "pod/other/agent-0"), False, "unknown", None),
    "another pod of the same name": (fault("delete", objects=(("Pod", "other/web-0"),)), False, "unknown", None),
    "another node": (fault("poweroff", "worker-2", "kubelet-2"), False, "unknown", None),
    "another's connection": (cut(("pod/other/agent-0", "tcp:master-0", 1, 0)), False, "unknown", None),
}


@pytest.mark.parametrize(("struck", "touches", "outcome", "described"), FAULTS.values(), ids=FAULTS)
def test_an_ok_needs_a_fault_that_touched_the_application_or_named_the_control_plane(
    struck, touches, outcome, described
):
    case = shop(struck)
    verdict = evaluate(case, [AVAILABLE, LINEARIZABLE])
    assert bool(touch_of(case, application_of(case), struck)) is touches
    assert (verdict.outcome, verdict.missing) == (outcome, "touch" * (outcome == "unknown"))
    spared = tuple(key for key in detail_keys(verdict) if key != "store-untouched")
    assert spared == (("no-pod-touched",) if described is None else described)
    assert outcomes(shop(struck, found=7))[1] == "violated"


@pytest.mark.parametrize(
    ("changed", "described"),
    [
        (None, ()),
        (("StatefulSet", "default/db"), ()),
        (("NetworkPolicy", "default/deny"), ()),
        (("Deployment", "default/else"), ("no-pod-touched",)),
    ],
)
def test_a_run_without_a_fault_is_a_measurement_and_a_rollout_is_an_experiment(changed, described):
    moments = [TimelineEvent(3, "it", "f:1", role="change", objects=(changed,))] if changed else []
    verdict = evaluate(shop(moments=moments), [AVAILABLE])
    assert (verdict.outcome, detail_keys(verdict)) == ("holds", (*described, NO_DATA))


def test_a_fault_that_missed_does_not_matter_beside_one_that_touched():
    verdict = evaluate(shop(fault("kill", "pod/default/db-0"), fault("pause", "pod/other/agent-0")), [AVAILABLE])
    assert (verdict.outcome, detail_keys(verdict)) == ("holds", (NO_DATA,))


def described(case, check=AVAILABLE):
    verdict = evaluate(case, [check])
    assert verdict.outcome == "holds"
    assert (NO_DATA in detail_keys(verdict)) == bool(check is AVAILABLE and case.meta.own_clients)
    return tuple(each for each in detail_keys(verdict) if each != NO_DATA)


def change(kind, name, time=3, revision=0):
    return [TimelineEvent(time, "it", "f:1", revision=revision, role="change", objects=((kind, name),))]


def test_what_no_request_can_have_noticed_is_not_tested():
    unnoticed, noticed = strike("pause", 5, 7, "pod/default/db-0"), strike("restart", 5, 7, "pod/default/db-0")
    both = shop(replace(unnoticed, place="s.yaml:1"), replace(noticed, place="s.yaml:2"))
    assert described(shop(noticed)) == ()
    for case in (both, shop(unnoticed), shop(moments=change("StatefulSet", "default/db", time=10))):
        verdict = evaluate(case, [AVAILABLE])
        assert (verdict.outcome, verdict.missing) == ("unknown", "few-requests")


def test_a_write_after_which_no_pod_changed_has_touched_none():
    case = shop(moments=change("StatefulSet", "default/db", revision=2))
    assert described(case) == ("no-pod-touched",)
    assert described(shop(moments=change("Service", "default/web", revision=2))) == ()


def test_a_rollout_does_not_test_the_store():
    assert described(shop(moments=change("StatefulSet", "default/db"), own=False)) == ("store-untouched",)


@pytest.mark.parametrize("evicted", [True, False])
def test_a_drain_touches_only_the_pods_that_it_evicts(evicted):
    evictions = (Eviction("other/agent-1", "worker-1", True), Eviction("default/db-0", "worker-1", evicted))
    assert described(shop(fault("drain", "worker-1", evictions=evictions))) == ("no-pod-touched",) * (not evicted)


def test_a_fault_on_kube_dns_alone_is_named():
    objects = [*OBJECTS, pod("kube-dns-0", "worker-2", namespace="kube-system")]
    contacts = [*CONTACTS, contact("kube-system/kube-dns-0", service="kube-system/kube-dns")]
    case = shop(fault("poweroff", "worker-2"), objects=objects, contacts=contacts)
    assert described(case) == ("application-untouched",)


def test_latency_alone_does_not_vouch_for_requests_that_failed():
    asking = {"key": "http/web", "workload": "shop", "service": "default/web"}
    requests = (read(200, 1, 2, **asking), read(None, 4, 5, outcome="fail", error="refused", **asking))
    case = replace(shop(fault("kill", "pod/default/db-0")), operations=requests)
    assert evaluate(case, [ManualCheckRequest("latency", {"atMost": "2s"})]).outcome == "violated"
    assert described(case, ManualCheckRequest("availability", {"atLeast": "50%"})) == ()


def test_a_client_that_reached_no_pod_says_nothing_about_the_application():
    lookup = contact("kube-system/kube-dns-0", service="kube-system/kube-dns")
    verdict = evaluate(shop(fault("kill", "pod/default/db-0"), contacts=[lookup]), [AVAILABLE, LINEARIZABLE])
    assert [(r.finding.outcome, r.finding.missing) for r in verdict.results] == [("unknown", "client")] * 2
    assert "no client of shop reached a pod" in verdict.reason


@pytest.mark.parametrize(
    ("struck", "outcome"),
    [
        (fault("restart", "pod/default/db-0"), "unknown"),
        (fault("poweroff", "worker-1", "kubelet-1"), "unknown"),
        (fault("poweroff", "worker-3"), "unknown"),
        (fault("poweroff", "master-1", "store-1"), "holds"),
    ],
)
def test_checks_of_the_store_alone_do_not_judge_faults_on_pods(struck, outcome):
    verdict = evaluate(shop(struck, own=False), [AVAILABLE, LINEARIZABLE, ManualCheckRequest("faults-hit")])
    assert (verdict.outcome, verdict.about, verdict.subject) == (outcome, "store", "Capstan's store")


WEAKER = {
    "power cut": (fault("poweroff", "worker-1", "kubelet-1"), ["ok", "unknown"]),
    "wipe": (fault("kill", "kubelet-1", "proxy-1", args={"disk": "wipe"}), ["unknown", "unknown"]),
    "clock": (fault("clockJump", "worker-1"), ["unknown", "unknown"]),
    "healed at once": (fault("pause", "pod/default/db-0", healed_at_once=True, planned=20), ["unknown", "unknown"]),
    "healed at once as written": (fault("pause", "pod/default/db-0", healed_at_once=True), ["unknown", "unknown"]),
}


@pytest.mark.parametrize(("struck", "expected"), WEAKER.values(), ids=WEAKER)
def test_a_fault_that_is_weaker_than_its_name_says_so(struck, expected):
    assert outcomes(shop(struck)) == expected
    gap = evaluate(shop(struck), [LINEARIZABLE]).gaps[0]
    assert (gap.key, gap.facts["fault"]) == ("weak-fault", struck.name)
    assert outcomes(shop(struck, found=7))[1] == "violated"


def power_cut(**loss):
    losses = (VolumeLoss("default/db-0", "/data", **loss),)
    return fault("poweroff", "worker-1", "kubelet-1", losses=losses, on_containers=True)


@pytest.mark.parametrize(
    ("loss", "remedy"),
    [
        ({"spared": "untracked"}, "trackVolumes: true"),
        ({"spared": "untracked", "obstacle": "no FUSE"}, "/dev/fuse"),
        ({"spared": "shared"}, "a volume of its own"),
    ],
)
def test_after_a_cut_that_spared_a_volume_a_check_of_data_says_what_would_allow_a_loss(loss, remedy):
    case = shop(power_cut(**loss))
    assert outcomes(case) == ["ok", "unknown"]
    reason = evaluate(case, [LINEARIZABLE]).reason
    assert "did not lose what was not synced in /data of default/db-0" in reason
    assert remedy in reason


def test_a_cut_of_tracked_volumes_may_hold_and_its_losses_are_listed_by_file():
    cut = power_cut(bytes=40, names=1, files=(FileLoss("/data/wal", 40, 1),))
    assert outcomes(shop(cut)) == outcomes(shop(power_cut())) == ["ok", "ok"]
    verdict = evaluate(case := shop(cut, found=7), [LINEARIZABLE])
    data = to_data(verdict)
    assert data["losses"][0]["files"] == [{"path": "/data/wal", "bytes": 40, "names": 1}]
    assert from_data(data).losses == verdict.losses
    sentences = [sentence for section in explain(case, verdict) for sentence in section.sentences]
    assert any("/data/wal of default/db-0: 40 bytes and 1 name" in sentence for sentence in sentences)


def test_a_power_cut_without_volumes_and_the_wipe_of_a_kubelet_are_what_they_say():
    assert (
        outcomes(shop(fault("poweroff", "worker-0"), fault("kill", "kubelet-1", args={"disk": "wipe"}))) == ["ok"] * 2
    )


@pytest.mark.parametrize(
    ("name", "namespace", "traced", "counts"),
    [("agent-1", "other", True, False), ("db-0", "default", True, True), ("agent-1", "other", False, True)],
)
def test_a_placeholder_counts_only_for_what_depends_on_its_pod(name, namespace, traced, counts):
    asked = TimelineEvent(1, "it", "f:1", "ok", about="EndpointSlice", condition=AskedCondition("endpoints", "web"))
    objects = [*OBJECTS, pod(name, "worker-1", namespace=namespace, placeholder=True)]
    case = shop(objects=objects, traced=traced, contacts=CONTACTS if traced else (), found=7, moments=[asked])
    verdict = evaluate(case, [LINEARIZABLE])
    assert (verdict.outcome, verdict.missing) == (("unknown", "real") if counts else ("violated", ""))
    assert (len(verdict.caveats), verdict.stand_in) == (counts, f"{name[:-2]}:1" * counts)
    assert evaluate(case, [ManualCheckRequest("faults-hit", expect="unknown")]).missing == "real" * counts


@pytest.mark.parametrize(
    ("name", "namespace", "demanded", "outcome"),
    [("db-2", "default", True, "unknown"), ("db-2", "default", False, "holds"), ("agent-1", "other", True, "holds")],
)
def test_with_real_images_a_built_in_one_in_the_application_is_a_stand_in(name, namespace, demanded, outcome):
    imitated = pod(name, "worker-1", name[:-2], namespace, placeholder=True)
    imitated["status"]["containerStatuses"][0]["imageID"] = "builtin://redis"
    case = shop(fault("kill", "pod/default/db-0"), objects=[*OBJECTS, imitated])
    verdict = evaluate(replace(case, meta=replace(case.meta, real_images=demanded)), [LINEARIZABLE])
    assert (verdict.outcome, verdict.stand_in) == (outcome, "db:1" * (outcome == "unknown"))


@pytest.mark.parametrize(("struck", "outcome"), [(fault("kill", "pod/other/agent-0"), "holds"), (HALVES, "unknown")])
def test_any_pod_may_be_the_application_of_a_run_without_contacts(struck, outcome):
    verdict = evaluate(shop(struck, contacts=(), traced=False), [AVAILABLE])
    assert verdict.outcome == outcome
    assert "pods-unknown" in detail_keys(verdict)


def test_every_line_of_a_verdict_names_its_subject():
    replicas = dict.fromkeys(("store-0", "store-1"), {"hash": "a", "revision": 1})
    case = shop(fault("kill", "kubelet-0"), finals={"store": replicas})
    verdict = evaluate(case, [AVAILABLE, ManualCheckRequest("converged"), ManualCheckRequest("faults-hit")])
    first, *lines = summary(case, verdict).splitlines()
    assert first.endswith("[application web]")
    assert detail_keys(verdict) == ("no-pod-touched", "store-untouched", NO_DATA)
    assert lines[0].startswith("No pod of the application was touched.")
    of_checks = [line for line in lines if line.startswith("  ok")]
    for subject, line in zip(("application web", "Capstan's store", "the cluster"), of_checks, strict=True):
        assert f"  {subject}: " in line
        assert f"ok: {subject}: " in junit(case, verdict)
    assert "No pod of the application was touched." in junit(case, verdict)
    assert to_data(from_data(to_data(verdict))) == to_data(verdict)
    assert from_data(to_data(verdict)).details == verdict.details


def test_the_checks_of_the_members_and_clients_of_the_store_are_about_it():
    of_store = {name for name, check in CHECKS.items() if check.about == "store"}
    assert of_store >= {
        name for name, check in CHECKS.items() if {"finals", "watches", "operations"} & {*check.looks_at}
    }
    assert of_store >= {"one-leader-per-term", "failover"}
    assert of_store.isdisjoint({"bound-once", "watch-tells-all", "faults-hit"})


def test_a_fault_that_began_after_a_violation_is_not_among_its_causes():
    strikes = [strike("kill", 1, 2, "store-0", name="early"), strike("kill", 12, 13, "store-0", name="late")]
    finding = Finding(
        "staleness", "violated", "store-0 was stale", 2, evidence={"operations": [0, 1]}, hosts=["store-0"]
    )
    assert add_causes(shop(*strikes), finding).because[1:] == ("store-0 was down from 1.0 s to 2.0 s (early)",)


def test_the_causes_of_a_violation_follow_its_hosts_and_not_its_words():
    fault = strike("kill", 1, 2, "store-0", name="early")
    cause = "store-0 was down from 1.0 s to 2.0 s (early)"

    def because(summary, **values):
        return add_causes(shop(fault), Finding("converged", "violated", summary, **values)).because

    assert because("a member differs", hosts=["store-0"]) == ("a member differs", cause)
    assert because('the key "store-0" differs') == ()
    assert because("it differs", hosts=["store-0"], because=(cause,)) == (cause,)
    assert because("it differs", hosts=["store-0"], explained=[("store-0", fault.id)]) == ()
