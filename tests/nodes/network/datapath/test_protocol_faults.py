"""What DNS and HTTP faults make of the bytes of a lookup or a connection."""

import math
from ipaddress import ip_address, ip_network
from random import Random
from types import SimpleNamespace

import pytest
from dns import message, rcode

from cluster.config.addresses import service_cidr
from cluster.faults.container_rules import any_rule_from_data
from cluster.faults.protocol_rules import DnsFault, HttpFault
from cluster.faults.rules import to_data
from cluster.faults.ruleset import RuleSet
from nodes.network.datapath.dns_faults import wrong_answer
from nodes.network.datapath.http_faults import Aborted, filters, rules_on
from nodes.network.datapath.routing import End, Route, Router
from nodes.network.datapath.shaping import TrafficFaults
from nodes.proxy.table import ServiceAddress

CLIENT, SERVER = End("127.9.16.2", "worker-0", "ns/a"), End("127.9.17.2", "worker-1", "ns/b")
GET = b"GET /a?x=1&y=2 HTTP/1.1\r\nHost: b\r\n\r\n"
OK = b"HTTP/1.1 200 OK\r\n"
SIZED = OK + b'Content-Length: 8\r\n\r\n{"a": 1}'
CHUNKED = OK + b'Transfer-Encoding: chunked\r\n\r\n3\r\n{"a\r\n5;x\r\n": 1}\r\n0\r\nT: 1\r\n\r\n'


def under(rule):
    rules = RuleSet()
    rules.install(any_rule_from_data(to_data(rule)))
    return TrafficFaults(rules, Random(1))


def connection(**fields):
    faults = under(HttpFault(dst=(SERVER.name,), id="f", **fields))
    return *filters(Route((CLIENT, SERVER), CLIENT, 80, "TCP"), faults), faults.rules


def through(one, *pieces, now=0.0):
    found = []
    for piece in pieces:
        one.put(piece)
        found += one.take(now)
    return b"".join(found)


def trickled(data):
    return [data[:20], *(data[at : at + 1] for at in range(20, len(data)))]


@pytest.mark.parametrize("response", [SIZED, CHUNKED])
def test_each_response_of_a_connection_is_changed_however_it_is_cut(response):
    requests, responses, rules = connection(merge='{"b": 2}', status=503)
    assert through(requests, GET + GET) == GET + GET
    changed = b'HTTP/1.1 503 Service Unavailable\r\nContent-Length: 16\r\n\r\n{"a": 1, "b": 2}'
    assert through(responses, *trickled(response + response[:20]), response[20:]) == changed * 2
    assert rules.evidence == {"f": [2, 0]}


@pytest.mark.parametrize(
    "only", [{"kinds": ("/b*",)}, {"method": "PUT"}, {"if_status": 404}, {"if_request_headers": ("host: c",)}]
)
def test_what_does_not_match_passes_to_the_byte(only):
    requests, responses, rules = connection(abort=True, **only)
    through(requests, GET * 3)
    answers = b"HTTP/1.1 100 Continue\r\n\r\n" + CHUNKED + SIZED + OK + b"\r\nto the end"
    assert through(responses, answers, b"") == answers
    assert rules.evidence == {"f": [0, 3]}


def test_a_request_is_rewritten_and_other_bytes_pass():
    changes = {"set_path": "/b", "set_query": ("x=3",), "add_query": ("y=4",), "set_headers": ("host: c",)}
    requests, _, _ = connection(phase="request", set_method="PUT", body="hi", **changes)
    assert through(requests, b"\x16\x03 no HTTP") == b"\x16\x03 no HTTP"
    assert through(requests, GET) == b"PUT /b?y=2&x=3&y=4 HTTP/1.1\r\nhost: c\r\nContent-Length: 2\r\n\r\nhi"


def test_the_response_to_head_gets_no_body():
    requests, responses, _ = connection(body="longer")
    through(requests, b"HEAD" + GET[3:])
    assert through(responses, SIZED[:-8]) == SIZED[:-8]


def test_a_delay_ends_in_time_or_with_its_fault():
    requests, _, rules = connection(phase="request", seconds=2.0)
    assert (through(requests, GET + GET, now=1.0), requests.wake_at) == (b"", 3.0)
    assert (requests.take(3.0), requests.wake_at) == ([GET], 5.0)
    rules.heal()
    assert (requests.take(3.5), requests.wake_at) == ([GET], math.inf)


@pytest.mark.parametrize(("fields", "pieces"), [({"abort": True}, [SIZED]), ({"body": ""}, [SIZED[:-1], b""])])
def test_an_abort_or_a_body_that_breaks_off_ends_the_connection(fields, pieces):
    requests, responses, _ = connection(**fields)
    through(requests, GET)
    with pytest.raises(Aborted):
        through(responses, *pieces)


def lookup(way, name, client=CLIENT, data=None):
    faults = under(DnsFault(src=(CLIENT.name,), kinds=("db.*",), way=way))
    data = data or message.make_query(name, "A").to_wire()
    answer = wrong_answer(data, Route((client, SERVER), client, 53, "UDP"), Router(Random(1)), faults)
    return answer and message.from_wire(answer)


def test_a_lookup_gets_a_wrong_answer_only_for_these_names_and_pods():
    assert lookup("error", "DB.shop").rcode() == rcode.SERVFAIL
    assert lookup("missing", "db.shop").rcode() == rcode.NXDOMAIN
    assert ip_address(lookup("random", "db.shop").answer[0][0].address) in ip_network(service_cidr(9))
    assert lookup("error", "web.shop") is lookup("error", "db.shop", SERVER) is lookup("error", "", data=b"?") is None


@pytest.mark.parametrize(
    ("side", "port", "hits"), [("src", 80, True), ("src", 8080, False), ("dst", 8080, True), ("dst", 80, False)]
)
def test_a_client_is_met_at_the_services_port_and_a_server_at_its_own(side, port, hits):
    service = SimpleNamespace(key=ServiceAddress("127.9.0.9", 80, "TCP"))
    route = Route((CLIENT, SERVER), CLIENT, 8080, "TCP", rule=service)
    own, other = (CLIENT, SERVER) if side == "src" else (SERVER, CLIENT)
    assert bool(rules_on(route, under(HttpFault(id="f", port=port, **{side: (own.name,)})))) is hits
    assert not rules_on(route, under(HttpFault(id="f", port=port, **{side: (other.name,)})))
