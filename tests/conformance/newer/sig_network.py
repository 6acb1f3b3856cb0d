"""Services, their endpoints and addresses, and the apiserver's proxy.

Addresses in 192.0.2.0/24 are only stored, and never dialled.
"""

import json

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import eventually, expect
from tests.conformance.newer.objects import READY, agnhost, labelled, pod, shell
from tests.conformance.newer.routines import CONDITIONS, check_discovery, check_operations, start_pod

network = subject("[sig-network]")
slices = subject("[sig-network] EndpointSlice should")
proxy = subject(
    "[sig-network] Proxy version v1 A set of valid responses are returned for both pod and service", kubelet=True
)

SERVICE_NAME, MANAGED_BY = "kubernetes.io/service-name", "endpointslice.kubernetes.io/managed-by"


def service(*ports, **spec):
    return {"spec": {"ports": list(ports) or [{"name": "web", "port": 80}], **spec}}


def slice_of(address, port, name="web"):
    endpoints = [{"addresses": [address], "conditions": {"ready": True}}]
    return {"addressType": "IPv4", "endpoints": endpoints, "ports": [{"name": name, "port": port}]}


def in_slices(api, name, namespace=None):
    """Returns the ready addresses of a Service with their ports, or None if it has no EndpointSlice."""
    if not (found := api.of("EndpointSlice", namespace).list(labelSelector=f"{SERVICE_NAME}={name}")):
        return None
    return {
        (endpoint["addresses"][0], port["port"])
        for each in found
        for endpoint in each.get("endpoints") or ()
        for port in each["ports"]
        if endpoint["conditions"]["ready"]
    }


def in_endpoints(api, name, namespace=None):
    """Returns the ready addresses of a Service with their ports, or None if it has no Endpoints."""
    if not (found := api.of("Endpoints", namespace).find(name)):
        return None
    return {
        (address["ip"], port["port"])
        for subset in found.get("subsets", ())
        for address in subset.get("addresses", ())
        for port in subset["ports"]
    }


def server(name, port):
    return agnhost("netexec", f"--http-port={port}", f"--udp-port={port}", port=port, name=name)


def answering(api, address, port, protocol="http"):
    """Returns the name of the pod that answers the pod "client" at this address, or "" if none does."""
    url = f"http://127.0.0.1:9090/dial?request=hostname&protocol={protocol}&host={address}&port={port}"
    return "".join(json.loads(api.shell("client", f"curl -sS '{url}'")).get("responses", ()))


@network("API Server should have Endpoints and EndpointSlices pointing to API Server", kubelet=True)
def apiserver_endpoints(api):
    api.of("Service", "default").get("kubernetes")
    expect(in_slices(api, "kubernetes", "default"), expect(in_endpoints(api, "kubernetes", "default"), bool))


@slices("create Endpoints and EndpointSlices for Pods matching a Service", in_slices, kubelet=True)
@network("EndpointsController should create Endpoints for Pods matching a Service", in_endpoints, kubelet=True)
def matching_pods(api, published):
    def start(name, port):
        fields = pod(shell(ports=[{"name": "web", "containerPort": port}])) | labelled(pod=name)
        return start_pod(api, name, fields)["status"]["podIP"], port

    one, two, services = start("one", 3001), start("two", 3002), api.of("Service")
    services.create("by-number", service({"port": 80, "targetPort": 3001}, selector={"pod": "one"}))
    services.create("by-name", service({"port": 80, "targetPort": "web"}, selector=api.labels))
    eventually(lambda: published(api, "by-number"), {one})
    eventually(lambda: published(api, "by-name"), {one, two})
    if published is in_slices:
        api.of("EndpointSlice").delete_all(labelSelector=f"{SERVICE_NAME}=by-name")
        eventually(lambda: published(api, "by-name"), {one, two})
    api.of("Pod").delete("one")
    eventually(lambda: published(api, "by-name"), {two})
    services.delete("by-name")
    eventually(lambda: published(api, "by-name"), None)


NO_PODS = "for a Service with a selector that matches no pods"


@slices(f"create and delete EndpointSlices {NO_PODS}", in_slices)
@network(f"EndpointsController should create and delete Endpoints {NO_PODS}", in_endpoints)
def no_matching_pods(api, published):
    api.of("Service").create("web", service(selector=api.labels))
    eventually(lambda: published(api, "web"), set())
    api.of("Service").delete("web")
    eventually(lambda: published(api, "web"), None)


@slices("support a Service with multiple endpoint IPs specified in multiple EndpointSlices", "ab", kubelet=True)
@slices("support a Service with multiple ports specified in multiple EndpointSlices", "aa", kubelet=True)
def slices_made_by_hand(api, backends):
    ports = dict(zip((80, 81), backends, strict=True))
    created = api.of("Service").create("web", service(*({"name": f"p{port}", "port": port} for port in ports)))
    labels = labelled(**{SERVICE_NAME: "web", MANAGED_BY: "test"})
    for name in sorted(set(backends)):
        own = [port for port in ports if ports[port] == name]
        address = start_pod(api, name, pod(*(server(f"p{port}", 8000 + port) for port in own)))["status"]["podIP"]
        for port in own:
            api.of("EndpointSlice").create(f"p{port}", slice_of(address, 8000 + port, f"p{port}") | labels)
    start_pod(api, "client", pod(server("main", 9090)))
    eventually(lambda: {port: answering(api, created["spec"]["clusterIP"], port) for port in ports}, ports)


@slices("support creating EndpointSlice API operations")
def slice_operations(api):
    fields, *changes = (slice_of(f"192.0.2.{number}", 80) for number in (1, 2, 3))
    check_operations(api, "EndpointSlice", fields, changes)


@network("EndpointSliceMirroring should mirror a custom Endpoints resource through create update and delete")
def mirroring(api):
    check_discovery(api, api.of("EndpointSlice"))
    api.of("Service").create("web", service())
    endpoints = api.of("Endpoints")
    for write, address in ((endpoints.create, "192.0.2.1"), (endpoints.update, "192.0.2.2")):
        write("web", {"subsets": [{"addresses": [{"ip": address}], "ports": [{"port": 80}]}]})
        eventually(lambda: in_slices(api, "web"), {(address, 80)})
    endpoints.delete("web")
    eventually(lambda: in_slices(api, "web"), None)


@proxy("Proxy", "")
@proxy("ProxyWithPath", "/a/longer/path")
def proxied_methods(api, path):
    start_pod(
        api,
        "web",
        pod(
            agnhost(
                "porter",
                "--json-response",
                port=80,
                ports=[{"containerPort": 80}],
                env=[{"name": "SERVE_PORT_80", "value": "hello"}],
            )
        ),
    )
    api.of("Service").create("web", service({"port": 80}, selector=api.labels))
    eventually(lambda: in_slices(api, "web") and in_endpoints(api, "web"))
    for kind in ("Pod", "Service"):
        for method in ("DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT"):
            with api.response(method, f"{api.of(kind).path}/web/proxy{path}") as response:
                is_redirected = not path and method in ("GET", "HEAD")  # to the same path with a slash at its end
                expect((kind, method, response.status), (kind, method, 301 if is_redirected else 200))
                if not is_redirected and method != "HEAD":
                    expect(json.load(response), {"Method": method, "Body": "hello"})


@network("ServiceCIDR and IPAddress API should support IPAddress API operations")
def address_operations(api):
    parent = {"group": "example.com", "resource": "gateways", "name": api.namespace}
    check_operations(api, "IPAddress", {"spec": {"parentRef": parent}}, names=[f"192.0.2.{i}" for i in (11, 12, 13)])


@network("ServiceCIDR and IPAddress API should support ServiceCIDR API operations", alone=True)
def range_operations(api):
    """It runs alone because another test's Service could get an address from these ranges."""
    expect(api.of("ServiceCIDR").get("kubernetes/status"), READY)
    check_operations(api, "ServiceCIDR", {"spec": {"cidrs": ["192.0.2.128/28"]}}, statuses=CONDITIONS)


@network("Services should complete a service status lifecycle")
def service_status(api):
    patch = {"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}, "metadata": {"annotations": {"a": "b"}}}
    fields = service(type="LoadBalancer", loadBalancerClass="example.com/none")
    check_operations(api, "Service", fields, statuses=[patch, CONDITIONS[1]])


@network("Services should delete a collection of services")
def service_collection(api):
    services = api.of("Service")
    for name, fate in (("a", "goes"), ("b", "stays"), ("c", "goes")):
        services.create(name, service() | labelled(fate=fate))
    expect(services.names(), {"a", "b", "c"})
    services.delete_all(labelSelector="fate=goes")
    expect(services.names(), {"b"})


@network("Services should serve endpoints on same port and different protocols", kubelet=True)
def one_port_with_two_protocols(api):
    tcp, udp = ({"name": name, "protocol": name.upper(), "port": 80, "targetPort": 8080} for name in ("tcp", "udp"))
    address = api.of("Service").create("web", service(tcp, udp, selector={"pod": "web"}))["spec"]["clusterIP"]
    start_pod(api, "web", pod(server("main", 8080)) | labelled(pod="web"))
    start_pod(api, "client", pod(server("main", 9090)))
    for ports, answers in (([tcp, udp], ("web", "web")), ([tcp], ("web", "")), ([udp], ("", "web"))):
        api.of("Service").update("web", service(*ports))
        eventually(lambda: (answering(api, address, 80), answering(api, address, 80, "udp")), answers)
