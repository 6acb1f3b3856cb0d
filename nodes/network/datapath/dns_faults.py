"""Answers a pod's DNS query in place of its name server, where a fault says so."""

from ipaddress import ip_network

from cluster.config.address_plan import AddressPlan
from cluster.config.addresses import DNS_PORT
from cluster.faults.protocol_rules import DnsFault
from nodes.network.datapath.routing import Route, Router
from nodes.network.datapath.shaping import TrafficFaults


def wrong_answer(data: bytes, route: Route, router: Router, faults: TrafficFaults) -> bytes | None:
    """Returns the answer to a datagram, or None if the datagram goes on to its server."""
    if (route.rule.key.port if route.rule else route.port) != DNS_PORT:
        return None
    rules = [rule for rule in faults.rules.rules if isinstance(rule, DnsFault) and route.hops[0].name in rule.src]
    if not rules:
        return None
    from dns import exception, message, rcode, rdatatype, rrset  # a long import, which few clusters need

    try:
        query = message.from_wire(data)
        answer, question = message.make_response(query, recursion_available=True), query.question[0]
    except exception.DNSException, IndexError, ValueError:
        return None
    name = question.name.to_text(omit_final_dot=True).lower()
    rule = next((rule for rule in rules if faults.draws(rule, route, rule.matches_kind(name))), None)
    if rule is None:
        return None
    if rule.way != "random":
        answer.set_rcode(rcode.SERVFAIL if rule.way == "error" else rcode.NXDOMAIN)
    elif question.rdtype == rdatatype.A:
        answer.answer.append(rrset.from_text(question.name, 0, "IN", "A", _unused_address(route, router, faults)))
    return answer.to_wire()


def _unused_address(route: Route, router: Router, faults: TrafficFaults) -> str:
    """Returns an address for Services that none has. A truly random one would send the pod's traffic to a stranger."""
    network = ip_network(AddressPlan.around(route.hops[0].ip).service_cidr)
    used = {address.ip for node in router.nodes.values() for address in node.rules}
    drawn = (str(network[faults.rng.randrange(1, network.num_addresses - 1)]) for _ in range(100))
    return next((ip for ip in drawn if ip not in used), str(network[0]))
