"""The objects of the controller for Ingresses and Gateways (nodes/addons/ingress)."""

from cluster.addons.workload import Object, deployment, local_rights, rights, rules, service
from cluster.api.networking.gateway import GROUP, definitions
from cluster.config.spec import ClusterSpec

NAME = "kube-ingress"
CONTROLLER = "capstan.dev/ingress"
DEFAULT_CLASS = "ingressclass.kubernetes.io/is-default-class"
GATEWAY_OF = "capstan.dev/gateway"
"""This annotation of a Service holds the key of the Gateway for which the controller has made it."""
NETWORKING = "networking.k8s.io"
PORTS = [{"name": "http", "protocol": "TCP", "port": 80}, {"name": "https", "protocol": "TCP", "port": 443}]
OPTIONAL_KINDS = {
    **{"GRPCRoute": "grpcroutes", "TLSRoute": "tlsroutes", "TCPRoute": "tcproutes", "UDPRoute": "udproutes"},
    **{"ListenerSet": "listenersets", "BackendTLSPolicy": "backendtlspolicies"},
}
"""The kinds that only upstream's definitions bring, with their plurals. The controller refuses them in their status."""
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
    allowed = [
        *rules("list watch", READS),
        *rules("get", {GROUP: "gateways"}),
        *rules("list watch", {GROUP: " ".join(OPTIONAL_KINDS.values())}),
        *rules("update", WRITES),
        *rules("update", {GROUP: " ".join(f"{plural}/status" for plural in OPTIONAL_KINDS.values())}),
        *rules("create", {"": "events"}),
    ]
    return [
        *definitions(),
        *rights(NAME, allowed),
        *local_rights(NAME, rules("create update delete", {"": "services"})),
        {**ingress_class, "metadata": {"name": "capstan", "annotations": {DEFAULT_CLASS: "true"}}},
        {**ingress_class, "metadata": {"name": "nginx"}},
        {**gateway_class, "metadata": {"name": "capstan"}},
        service(NAME, PORTS, type="LoadBalancer" if spec.cloud else "NodePort"),
        deployment(NAME, spec, PORTS, startupProbe=synced, lifecycle={"preStop": {"sleep": {"seconds": 1}}}),
    ]
