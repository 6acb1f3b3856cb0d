"""Queries and their answers, as bytes; and what a pod is given to ask with."""

from random import Random

import pytest
from dns import flags
from dns.message import from_wire, make_query

from nodes.addons.dns.records import RecordTable
from nodes.addons.dns.responder import Responder
from nodes.kubelet.pod_dns import resolver_environment

SVC = "shop.svc.cluster.local."
PORTS = [{"name": "http", "port": 80, "protocol": "TCP"}]


def service(name, **spec):
    return {"metadata": {"name": name, "namespace": "shop"}, "spec": {"ports": PORTS, **spec}}


def endpoints(name, *items, part="a"):
    metadata = {"name": f"{name}-{part}", "namespace": "shop", "labels": {"kubernetes.io/service-name": name}}
    return {"metadata": metadata, "ports": PORTS, "endpoints": list(items)}


def endpoint(number, ready=True, **more):
    return {"addresses": [f"127.1.16.{number}"], "conditions": {"ready": ready}, **more}


@pytest.fixture
def table():
    table = RecordTable()
    table.slice_changed(
        None, endpoints("db", endpoint(1, hostname="db-0"), endpoint(2), endpoint(3, False, hostname="db-2"))
    )
    table.service_changed(None, service("web", clusterIP="127.1.240.5"))
    for name in ("db", "empty"):
        table.service_changed(None, service(name, clusterIP="None"))
    for name, target in {"alias": f"web.{SVC}", "far": "db.example", "loop": f"loop.{SVC}", "long": "x" * 64}.items():
        table.service_changed(None, service(name, type="ExternalName", externalName=target))
    return table


@pytest.fixture
def responder(table):
    responder = Responder(table)
    responder.synced = True
    return responder


def respond(responder, name, type="A", **how):
    query = make_query(name, type)
    answer = responder.respond(query.to_wire(), **how)
    response = from_wire(answer if isinstance(answer, bytes) else answer.refuse())
    assert query.is_response(response)
    return response


def ask(*question, **how):
    response = respond(*question, **how)
    return sorted(str(each) for records in response.answer for each in records) or response.rcode().name


@pytest.mark.parametrize(
    ("name", "type", "answer"),
    [
        (f"WeB.{SVC}", "A", ["127.1.240.5"]),
        (f"web.{SVC}", "AAAA", "NOERROR"),
        (SVC, "A", "NOERROR"),
        (f"none.{SVC}", "A", "NXDOMAIN"),
        (f"_http._tcp.web.{SVC}", "SRV", [f"0 100 80 web.{SVC}"]),
        (f"_http._udp.web.{SVC}", "SRV", "NXDOMAIN"),
        ("5.240.1.127.in-addr.arpa.", "PTR", [f"web.{SVC}"]),
        (f"db.{SVC}", "A", ["127.1.16.1", "127.1.16.2"]),
        (f"db-0.db.{SVC}", "A", ["127.1.16.1"]),
        (f"db-2.db.{SVC}", "A", "NXDOMAIN"),
        (f"_http._tcp.db.{SVC}", "SRV", [f"0 100 80 127-1-16-2.db.{SVC}", f"0 100 80 db-0.db.{SVC}"]),
        ("1.16.1.127.in-addr.arpa.", "PTR", [f"db-0.db.{SVC}"]),
        ("3.16.1.127.in-addr.arpa.", "PTR", "NXDOMAIN"),
        (f"empty.{SVC}", "A", "NXDOMAIN"),
        ("1-2-3-4.shop.pod.cluster.local.", "A", ["1.2.3.4"]),
        ("1-2-3-400.shop.pod.cluster.local.", "A", "NXDOMAIN"),
        ("2001-db8--1.shop.pod.cluster.local.", "AAAA", ["2001:db8::1"]),
        ("shop.pod.cluster.local.", "A", "NOERROR"),
        ("pod.cluster.local.", "A", "NOERROR"),
        ("x.1-2-3-4.shop.pod.cluster.local.", "A", "NXDOMAIN"),
        (f"alias.{SVC}", "A", ["127.1.240.5", f"web.{SVC}"]),
        (f"far.{SVC}", "A", ["db.example."]),
        (f"loop.{SVC}", "A", "SERVFAIL"),
        (f"long.{SVC}", "A", "SERVFAIL"),
        ("dns-version.cluster.local.", "TXT", ['"1.1.0"']),
        ("mycluster.local.", "A", "REFUSED"),
    ],
)
def test_the_specification(responder, name, type, answer):
    assert ask(responder, name, type) == ask(responder, name, type) == answer


def test_the_zone_names_its_server(table, responder):
    own = {"metadata": {"name": "kube-dns", "namespace": "kube-system"}, "spec": {"clusterIP": "127.1.240.10"}}
    table.service_changed(None, own)
    assert ask(responder, "cluster.local.", "NS") == ["kube-dns.kube-system.svc.cluster.local."]
    assert str(respond(responder, "cluster.local.", "NS").additional[0][0]) == "127.1.240.10"
    assert ask(responder, ask(responder, "cluster.local.", "SOA")[0].split()[0]) == ["127.1.240.10"]
    assert str(respond(responder, "9.9.9.127.in-addr.arpa.", "PTR").authority[0].name) == "127.in-addr.arpa."


def test_an_unknown_version_of_edns_gets_badvers(responder):
    response = from_wire(responder.respond(make_query(f"web.{SVC}", "A", use_edns=1).to_wire()))
    assert (response.rcode(), response.edns, response.answer) == (16, 0, [])


def test_servfail_until_it_has_synced(table):
    responder = Responder(table)
    assert ask(responder, f"none.{SVC}") == "SERVFAIL"
    responder.synced = True
    assert respond(responder, f"none.{SVC}").authority[0].ttl == respond(responder, f"web.{SVC}").answer[0].ttl == 5


def test_an_endpoint_in_two_slices_goes_with_the_last(table, responder):
    a, b = (endpoints("empty", endpoint(9), part=part) for part in "ab")
    assert ask(responder, f"empty.{SVC}") == "NXDOMAIN"
    for change in ((None, a), (None, b), (a, None)):
        table.slice_changed(*change)
        assert ask(responder, f"empty.{SVC}") == ["127.1.16.9"]
    table.slice_changed(b, None)
    assert ask(responder, f"empty.{SVC}") == "NXDOMAIN"


def test_a_long_answer_needs_tcp(table, responder):
    table.slice_changed(None, endpoints("empty", *map(endpoint, range(100))))
    assert respond(responder, f"empty.{SVC}").flags & flags.TC
    assert len(ask(responder, f"empty.{SVC}", tcp=True)) == 100


def test_a_damaged_query_gets_a_well_formed_answer_or_none(responder):
    rng, whole = Random(1), make_query(f"web.{SVC}", "A", use_edns=0, id=1).to_wire()
    for _ in range(1000):
        query = bytearray(whole[: rng.randint(1, 3 * len(whole))])
        query[rng.randrange(len(query))] = rng.randrange(256)
        answer = responder.respond(bytes(query))
        if wire := answer if isinstance(answer, bytes) else answer.refuse():
            assert from_wire(wire).id == int.from_bytes(query[:2])


SEARCH = "shop.svc.cluster.local svc.cluster.local cluster.local"
OWN = {"nameservers": ["127.9.9.9"], "searches": ["x"], "options": [{"name": "ndots", "value": "2"}, {"name": "edns0"}]}


@pytest.mark.parametrize(
    ("spec", "values"),
    [
        ({}, ["127.1.240.10", SEARCH, "ndots:5"]),
        ({"dnsPolicy": "Default"}, []),
        ({"hostNetwork": True}, []),
        ({"hostNetwork": True, "dnsPolicy": "ClusterFirstWithHostNet"}, ["127.1.240.10", SEARCH, "ndots:5"]),
        ({"dnsConfig": OWN}, ["127.1.240.10", f"{SEARCH} x", "ndots:2 edns0"]),
        ({"dnsPolicy": "None", "dnsConfig": OWN}, ["127.9.9.9", "x", "ndots:2 edns0"]),
    ],
)
def test_dns_policies(spec, values):
    pod = {"metadata": {"namespace": "shop"}, "spec": spec}
    assert list(resolver_environment(pod, "127.1.240.10").values()) == values


def test_an_imported_service_has_names_in_clusterset_local(table, responder):
    imported, part = "multicluster.kubernetes.io/service-name", "multicluster.kubernetes.io/source-cluster"
    for name, address in (("web", "127.1.240.9"), ("db", "None")):
        derived = service(f"derived-{name}", clusterIP=address)
        derived["metadata"]["labels"] = {imported: name}
        table.service_changed(None, derived)
    for number, cluster in ((7, "east"), (8, "west")):
        slice = endpoints("derived-db", endpoint(number, hostname="db-0"), endpoint(9, False), part=cluster)
        slice["metadata"]["labels"][part] = cluster
        table.slice_changed(None, slice)

    def values(name, type="A"):
        response = respond(responder, f"{name}.shop.svc.clusterset.local.", type)
        return response.rcode().name, sorted(str(value) for records in response.answer for value in records)

    assert values("web") == ("NOERROR", ["127.1.240.9"])
    assert values("web", "AAAA") == ("NOERROR", [])
    assert values("_http._tcp.web", "SRV") == ("NOERROR", ["0 100 80 web.shop.svc.clusterset.local."])
    assert values("db") == ("NOERROR", ["127.1.16.7", "127.1.16.8"])
    assert values("db-0.west.db") == ("NOERROR", ["127.1.16.8"])
    assert values("empty") == ("NXDOMAIN", [])
    assert [record.value for record in table.find(f"web.{SVC}") if record.type == "A"] == ["127.1.240.5"]
