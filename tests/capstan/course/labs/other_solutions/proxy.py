"""A proxy that computes only the rules of the Service that has changed, and serves the endpoint that waited longest."""

from collections import defaultdict
from itertools import count

from nodes.proxy.table import Changes, Endpoint, ForwardingRule, ServiceAddress

AFFINITY_SECONDS = 10


def owner(piece):
    return piece["metadata"]["labels"]["kubernetes.io/service-name"]


def addresses(service):
    spec = service["spec"]
    return {ServiceAddress(spec["clusterIP"], port["port"], port["protocol"]): port["name"] for port in spec["ports"]}


class ServiceTable:
    def __init__(self, node, node_ip):
        self.services, self.pieces = {}, defaultdict(dict)

    def service(self, old, new):
        name = (new or old)["metadata"]["name"]
        self.services[name] = new
        rules = self.rules(name)
        return Changes(rules, [key for key in addresses(old) if key not in rules] if old else [])

    def slice(self, old, new):
        if old:
            del self.pieces[owner(old)][old["metadata"]["name"]]
        if new:
            self.pieces[owner(new)][new["metadata"]["name"]] = new
        names = [owner(piece) for piece in (old, new) if piece]
        return Changes({key: rule for name in names for key, rule in self.rules(name).items()})

    def rules(self, name):
        service = self.services.get(name)
        if service is None:
            return {}
        found = defaultdict(dict)
        for piece in self.pieces[name].values():
            for port in piece["ports"]:
                for entry in piece["endpoints"]:
                    if entry["conditions"]["ready"]:
                        found[port["name"]][Endpoint(entry["addresses"][0], port["port"], entry["nodeName"])] = None
        seconds = AFFINITY_SECONDS if service["spec"]["sessionAffinity"] == "ClientIP" else 0
        ports = addresses(service).items()
        return {key: ForwardingRule(key, name, port, tuple(found[port]), seconds) for key, port in ports}


class EndpointBalancer:
    def __init__(self, mode, rng):
        self.rng, self.numbers = rng, count(1)
        self.served, self.sessions = defaultdict(dict), defaultdict(dict)

    def pick(self, rule, client_ip, now):
        served, sessions = self.served[rule.key], self.sessions[rule.key]
        for client, (endpoint, until) in list(sessions.items()):
            if until < now or endpoint not in rule.endpoints or not rule.affinity_seconds:
                del sessions[client]
        if client_ip in sessions:
            endpoint = sessions[client_ip][0]
        else:
            endpoint = min(rule.endpoints, key=lambda candidate: served.get(candidate, 0), default=None)
            served[endpoint] = next(self.numbers)
        sessions[client_ip] = endpoint, now + rule.affinity_seconds
        return endpoint
