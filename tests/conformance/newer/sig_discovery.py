"""The discovery documents, in their plain and their aggregated form, and the version."""

import json

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.client import root_of
from tests.conformance.newer.expectations import count, eventually, expect
from tests.conformance.newer.routines import custom_version, define_kind

machinery = subject("[sig-api-machinery]")
kubectl = subject("[sig-cli] Kubectl client Kubectl")
aggregated = subject("[sig-api-machinery] AggregatedDiscovery should support")

ACCEPT = {"Accept": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"}
BUILT_IN = {
    ("v1", "namespaces"),
    ("v1", "pods"),
    ("admissionregistration.k8s.io/v1", "validatingwebhookconfigurations"),
    ("apiextensions.k8s.io/v1", "customresourcedefinitions"),
    ("apiregistration.k8s.io/v1", "apiservices"),
    ("apps/v1", "deployments"),
    ("authentication.k8s.io/v1", "tokenreviews"),
    ("authorization.k8s.io/v1", "selfsubjectaccessreviews"),
    ("autoscaling/v2", "horizontalpodautoscalers"),
    ("batch/v1", "jobs"),
    ("certificates.k8s.io/v1", "certificatesigningrequests"),
    ("coordination.k8s.io/v1", "leases"),
    ("discovery.k8s.io/v1", "endpointslices"),
    ("events.k8s.io/v1", "events"),
    ("networking.k8s.io/v1", "ingresses"),
    ("node.k8s.io/v1", "runtimeclasses"),
    ("policy/v1", "poddisruptionbudgets"),
    ("scheduling.k8s.io/v1", "priorityclasses"),
    ("storage.k8s.io/v1", "csinodes"),
}
NOT_PREFERRED = {("autoscaling/v1", "horizontalpodautoscalers")}


def by_request(api):
    documents = [api.call("GET", path, headers=ACCEPT) for path in ("/api", "/apis")]
    expect(documents, count(2, {"kind": "APIGroupDiscoveryList", "apiVersion": "apidiscovery.k8s.io/v2"}))
    return {
        (f"{group.get('metadata', {}).get('name', '')}/{version['version']}".lstrip("/"), resource["resource"])
        for document in documents
        for group in document["items"]
        for version in group["versions"]
        for resource in version.get("resources", ())
    }


def by_client(api):
    """Returns what client-go discovers. kubectl fails while another test's APIService is down, so this runs alone."""
    rows = map(str.split, api.kubectl("api-resources", "--no-headers").splitlines())
    # The client would fall back to the plain documents without a word.
    return {(row[-3], row[0]) for row in rows} & by_request(api)


@aggregated("aggregated discovery interface", by_client, BUILT_IN, alone=True)
@aggregated("raw aggregated discovery endpoint Accept headers", by_request, BUILT_IN | NOT_PREFERRED)
def built_in_resources(api, discover, wanted):
    expect(wanted - discover(api), set())


@aggregated("aggregated discovery interface for CRDs", by_client, alone=True)
@aggregated("raw aggregated discovery request for CRDs", by_request)
def custom_resources(api, discover):
    (objects,) = define_kind(api, custom_version("v1", {}))
    eventually(lambda: (objects.version, objects.plural) in discover(api))


@machinery("Discovery should locate the groupVersion and a resource within each APIGroup")
def each_group(api):
    for version, plural in sorted(BUILT_IN | NOT_PREFERRED):
        expect(api.call("GET", root_of(version)), {"groupVersion": version, "resources": [{"name": plural}]})


@kubectl("version should check is all data is printed")
def versions(api):
    """Release 1.20's test expects the details in the plain output, where kubectl no longer prints them."""
    details, lines = json.loads(api.kubectl("version", "-o", "json")), api.kubectl("version").splitlines()
    for side in ("client", "server"):
        found = expect(details[f"{side}Version"], dict.fromkeys(("major", "minor", "gitVersion", "gitCommit"), bool))
        expect(lines, [f"{side.capitalize()} Version: {found['gitVersion']}"])
