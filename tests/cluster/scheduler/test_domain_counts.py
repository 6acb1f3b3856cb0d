"""The counts that follow each change give what a search through all pods gives."""

from collections import Counter
from random import Random

from cluster.scheduler import affinity, domain_counts, spreading, volumes
from cluster.scheduler.cycle import SchedulingCycle
from cluster.scheduler.filters import EXISTING_ANTI_AFFINITY
from cluster.scheduler.infos import PodInfo
from cluster.scheduler.snapshot import Snapshot
from cluster.scheduler.terms import PREFERRED, REQUIRED
from tests.cluster.scheduler import generated
from tests.cluster.scheduler.objects import Objects, node, pod

KEYS = ("kubernetes.io/hostname", "zone")


def a_pod(rng, name):
    def term():
        values = {
            "key": "app",
            "operator": rng.choice(("In", "In", "NotIn")),
            "values": rng.choice((["a"], ["a", "b"])),
        }
        spaces = rng.choice(({}, {}, {"namespaces": ["s"]}, {"namespaceSelector": {"matchLabels": {"team": "x"}}}))
        return {"topologyKey": rng.choice(KEYS), "labelSelector": {"matchExpressions": [values]}, **spaces}

    def terms():
        return rng.choice(({}, {REQUIRED: [term()]}, {PREFERRED: [{"weight": 7, "podAffinityTerm": term()}]}))

    spread = {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "nodeTaintsPolicy": rng.choice(("Honor", "Ignore"))}
    made = pod(
        name,
        labels={"app": rng.choice("abc")},
        affinity={"podAffinity": terms(), "podAntiAffinity": terms()},
        topologySpreadConstraints=[{**term(), **spread, "minDomains": rng.choice((1, 3))} for _ in range(2)],
        nodeSelector=rng.choice(({}, {"zone": "a"})),
        volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": rng.choice("uvw")}}],
    )
    made["metadata"] |= {"namespace": rng.choice("st"), **({"deletionTimestamp": "x"} if rng.random() < 0.2 else {})}
    return made


def compare(new, snapshot):
    nodes = list(snapshot.nodes.values())
    placed = [(there, other) for there in nodes for other in there.pods.values()]

    def domains(term):
        meant = (there for there, other in placed if affinity.matches(term, other, snapshot))
        return Counter(there.labels[term.key] for there in meant if term.key in there.labels)

    def of_others(*parts):
        terms = ((there, t) for there, other in placed if other.terms for p in parts for t in getattr(other.terms, p))
        return [(t, n.labels[t.key]) for n, t in terms if t.key in n.labels and affinity.matches(t, new, snapshot)]

    found, among = affinity.constraints(new, snapshot), spreading.constraints_of(new, "DoNotSchedule")
    for spread, rule in zip(found.spreads, among, strict=True):
        counts = Counter()
        for there in nodes:
            if all(each.key in there.labels for each in among) and rule.counts_node(new, there):
                counts[there.labels[rule.key]] += rule.count(new, there)
        assert dict(spread.counts) == dict(counts)
        assert spread.min_match == (min(counts.values()) if len(counts) >= rule.min_domains else 0)
    assert volumes._used_by_another("u", new, snapshot) == any(
        other.namespace == new.namespace and "u" in other.claims for _, other in placed
    )
    if new.terms is None:
        return
    assert found.affinity_counts == [(term.key, domains(term)) for term in new.terms.affinity]
    own = {(term.key, value): affinity.ANTI_AFFINITY for term in new.terms.anti_affinity for value in domains(term)}
    assert dict(found.forbidden) == own | {(t.key, v): EXISTING_ANTI_AFFINITY for t, v in of_others("anti_affinity")}
    weighed = [(term, value) for term in new.terms.preferred for value in domains(term).elements()]
    weighed += of_others("affinity", "preferred")
    sums = [sum(term.weight for term, value in weighed if there.labels.get(term.key) == value) for there in nodes]
    wanted = [100 * (total - min(sums)) // (max(sums) - min(sums) or 1) for total in sums] if weighed else None
    assert affinity.preferred_affinity(new, nodes, snapshot) == wanted


def test_the_counts_follow_every_change(seed, monkeypatch):
    monkeypatch.setattr(domain_counts, "MAX_QUERIES", 24)
    rng, spaces = Random(seed), [{"metadata": {"name": name, "labels": {}}} for name in "st"]
    snapshot, asking = Snapshot(Objects(Namespace=spaces)), [PodInfo.of(a_pod(rng, "new")) for _ in range(6)]
    for _ in range(300):
        at, changed = rng.choice("wxyz"), a_pod(rng, rng.choice("klmnop"))
        changed["spec"]["nodeName"] = at
        known = snapshot.placed(PodInfo.of(changed).key)
        match rng.randrange(12):
            case 0:
                snapshot.remove_node(at)
            case 1 | 2 | 3:
                taints = rng.choice(([], [], [{"key": "t", "effect": "NoSchedule"}]))
                snapshot.set_node(node(at, labels=rng.choice(({}, *[{"zone": z} for z in "aab"])), taints=taints))
            case 4 if known:
                snapshot.remove_pod(known.key)
            case 5 if known:
                snapshot.take_out(known)
                compare(rng.choice(asking), snapshot)
                snapshot.put_back(known)
            case 6:
                rng.choice(spaces)["metadata"]["labels"] = {"team": rng.choice("xy")}
                asking[0] = PodInfo.of(a_pod(rng, "new"))
            case _:
                snapshot.set_pod(changed)
        compare(rng.choice(asking), snapshot)


def test_the_short_way_for_common_pods_accepts_the_nodes_that_the_filters_accept(seed):
    rng, snapshot = Random(seed), Snapshot()
    for made in generated.nodes(rng, 9):
        made["status"]["allocatable"]["pods"] = rng.choice(("2", "110"))
        snapshot.set_node(made)
    cycle = SchedulingCycle(snapshot, rng)
    for number in range(100):
        new = PodInfo.of(generated.a_pod(rng, f"p{number}", "default-scheduler"))
        check = cycle.filters(new)
        fitting = [there for there in snapshot.nodes.values() if not check(there)]
        assert cycle._find_feasible_nodes(new, check, {}) == fitting
        if fitting:
            snapshot.assume(new, rng.choice(fitting).name)


def test_a_new_status_keeps_what_is_known_of_a_pod_unless_it_reserves_more():
    snapshot, first = Snapshot(), pod("p", "1", nodeName="n")
    snapshot.set_node(node("n"))
    snapshot.set_pod(first)
    snapshot.set_pod(pod("q", nodeName="n"))
    known, running = snapshot.placed("default/p"), {**first, "status": {"phase": "Running"}}
    snapshot.set_pod(running)
    assert snapshot.placed("default/p") is known
    assert known.obj is running
    assert list(snapshot.nodes["n"].pods) == ["default/q", "default/p"]
    held = {"name": "main", "resources": {"requests": {"cpu": "2"}}}
    snapshot.set_pod({**first, "status": {"containerStatuses": [held]}})
    assert snapshot.nodes["n"].used_cpu == 2000
