"""Cases that read and delete each base object in the ways that all kinds share, and cases that read discovery."""

from urllib.parse import quote

from tests.differential.cases import Case, Step
from tests.differential.generated import DRY, stored

AS = "application/json;g=meta.k8s.io;v=v1;as="
FIELDS = {
    "Pod": "spec.nodeName spec.hostNetwork spec.restartPolicy spec.schedulerName spec.serviceAccountName status.phase "
    "status.podIP status.nominatedNodeName",
    "Node": "spec.unschedulable",
    "Namespace": "status.phase",
    "Secret": "type",
    "Service": "spec.type spec.clusterIP",
    "Job": "status.successful",
    "ReplicaSet": "status.replicas",
    "ReplicationController": "status.replicas",
    "Event": "reason type source involvedObject.kind regarding.kind reportingComponent reportingController",
    "CertificateSigningRequest": "spec.signerName",
    "ResourceSlice": "spec.nodeName spec.driver",
}
"""These fields can be selected in some version of a kind."""


def reads(generator, base):
    schemas, kind, name = generator.schemas, base["kind"], base["metadata"].get("name")
    if not schemas.resource(base).is_stored:
        return
    url, fixture = stored(schemas, base, purpose="read", with_status="status" in base)
    listed = f"{url.rpartition('/')[0]}?fieldSelector=metadata.name%3D{quote(name)}"
    requests = {
        "table": Step("GET", f"{url}?includeObject=None", headers={"accept": f"{AS}Table"}),
        "metadata": Step("GET", url, headers={"accept": f"{AS}PartialObjectMetadata"}),
        "list": Step("GET", listed),
        "status": Step("GET", f"{url}/status"),
        "scale": Step("GET", f"{url}/scale"),
        "create again": Step("POST", url.rpartition("/")[0] + DRY, fixture.created),
        "create by update": Step("PUT", f"{url}x{DRY}", {**fixture.created, "metadata": {"name": f"{name}x"}}),
        "update without a version": Step("PUT", url + DRY, fixture.created),
        "stale update": Step("PUT", url + DRY, edits=((("metadata", "resourceVersion"), "1"),)),
        "delete": Step("DELETE", url + DRY),
        "delete in the foreground": Step("DELETE", url, {"propagationPolicy": "Foreground", "dryRun": ["All"]}),
        "delete the collection": Step("DELETE", f"{listed}&dryRun=All"),
    }
    for field in (*FIELDS.get(kind, "").split(), "spec.other"):
        for value in ("", "false", "0") if field != "spec.other" else ("",):
            requests[f"select {field}={value}"] = Step("GET", f"{listed},{field}%3D{value}")
    for change, step in requests.items():
        yield Case("read", kind, "", change, (step,), fixture, name)


def discovery(schemas):
    versions = dict.fromkeys(version for version, _ in schemas.resources)
    urls = [f"/apis/{version}" if "/" in version else f"/api/{version}" for version in versions]
    for url in ("/apis", *urls, *dict.fromkeys(url.rpartition("/")[0] for url in urls if url != "/api/v1")):
        yield Case("read", "discovery", url, "get", (Step("GET", url),))
