"""The objects of cluster DNS (nodes/addons/dns)."""

from cluster.addons.workload import Object, deployment, rights, rules, service
from cluster.config.addresses import DNS_PORT
from cluster.config.spec import ClusterSpec

NAME = "kube-dns"
PORTS = [{"name": "dns", "protocol": "UDP", "port": DNS_PORT}, {"name": "dns-tcp", "protocol": "TCP", "port": DNS_PORT}]
_LAME_DUCK = {"preStop": {"sleep": {"seconds": 5}}}
"""Like CoreDNS, a deleted server goes on answering until every proxy has dropped it. Otherwise each drain would cost
an application lookups that it does not lose in production."""


def objects(spec: ClusterSpec, upstream: str = "") -> list[Object]:
    return [
        *rights(NAME, rules("list watch", {"": "services", "discovery.k8s.io": "endpointslices"})),
        service(NAME, PORTS, clusterIP=spec.addresses.dns_ip),
        deployment(NAME, spec, PORTS, env=[{"name": "DNS_UPSTREAM", "value": upstream}], lifecycle=_LAME_DUCK),
    ]
