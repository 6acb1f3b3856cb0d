"""The objects of the controller for Ingresses and Gateways (nodes/ingress)."""

from __future__ import annotations

from cluster.addons.workload import Object, deployment, rights, rules, service
from cluster.api.networking.gateway import GROUP, definitions
from cluster.config import ClusterSpec

NAME = "kube-ingress"
CONTROLLER = "capstan.dev/ingress"
DEFAULT_CLASS = "ingressclass.kubernetes.io/is-default-class"
NETWORKING = "networking.k8s.io"
PORTS = [{"name": "http", "protocol": "TCP", "port": 80}, {"name": "https", "protocol": "TCP", "port": 443}]
READS = {
    "": "services secrets namespaces",
    "discovery.k8s.io": "endpointslices",
    NETWORKING: "ingresses ingressclasses",
    GROUP: "gatewayclasses gateways httproutes referencegrants",
}
WRITES = {NETWORKING: "ingresses/status", GROUP: "gatewayclasses/status gateways/status httproutes/status"}


def objects(spec: ClusterSpec) -> list[Object]:
    """The class nginx is there because most manifests name it."""
    ingress_class = {"apiVersion": f"{NETWORKING}/v1", "kind": "IngressClass", "spec": {"controller": CONTROLLER}}
    gateway_class = {"apiVersion": f"{GROUP}/v1", "kind": "GatewayClass", "spec": {"controllerName": CONTROLLER}}
    synced = {"tcpSocket": {"port": 80}, "periodSeconds": 1, "failureThreshold": 3600}
    return [
        *definitions(),
        *rights(NAME, [*rules("list watch", READS), *rules("update", WRITES), *rules("create", {"": "events"})]),
        {**ingress_class, "metadata": {"name": "capstan", "annotations": {DEFAULT_CLASS: "true"}}},
        {**ingress_class, "metadata": {"name": "nginx"}},
        {**gateway_class, "metadata": {"name": "capstan"}},
        service(NAME, PORTS, type="LoadBalancer" if spec.cloud else "NodePort"),
        deployment(NAME, spec, PORTS, startupProbe=synced, lifecycle={"preStop": {"sleep": {"seconds": 1}}}),
    ]
