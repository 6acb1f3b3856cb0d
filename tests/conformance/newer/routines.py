"""Sequences of requests and checks that several subjects share."""

from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from tests.conformance.newer.client import merged, root_of
from tests.conformance.newer.expectations import count, eventually, expect, matches, refusal
from tests.conformance.newer.objects import READY, agnhost, condition, encoded, labelled, mounting, named, pod

CONDITIONS = [
    condition(word, reason=word, message="A test wrote this.", lastTransitionTime="2024-01-01T00:00:00Z")
    for word in ("Patched", "Updated")
]


def check_discovery(api, objects, subresource=""):
    if group := objects.version.rpartition("/")[0]:
        entry = {"name": group, "versions": [{"groupVersion": objects.version}]}
        expect(api.call("GET", "/apis"), {"groups": [entry]})
        expect(api.call("GET", f"/apis/{group}"), entry)
    expect(api.call("GET", root_of(objects.version)), {"resources": [{"name": objects.plural + subresource}]})


def check_writes(objects, name, patch, update, lasting=True):
    """Patches, then updates. Each change must be in the answer, in a watch and, if it is `lasting`, in a read."""
    watch = objects.watch()
    for write, change in ((objects.patch, patch), (objects.update, update)):
        expect(write(name, change), change)
        watch.until("MODIFIED", change)
        expect(objects.get(name), change if lasting else named(name.partition("/")[0]))


def check_operations(api, kind, fields, changes=({}, {}), statuses=(), names=None):
    """Takes three objects through discovery and all verbs.

    `changes` and `statuses` each hold a patch and an update. Labels and annotations are changed in any case."""
    objects = api.of(kind)
    first, *others = names = names or [f"{api.namespace}-{letter}" for letter in "abc"]
    check_discovery(api, objects)
    watch = objects.watch()
    for name in names:
        created = expect(objects.create(name, fields), merged(fields, named(name)))
        expect(objects.get(name), {"metadata": {"name": name, "uid": created["metadata"]["uid"]}})
        watch.until("ADDED", named(name))
    expect(objects.names(), set(names))
    expect(api.of(kind, "").names(), set(names))

    marks = [{"metadata": {"labels": {word: "yes"}, "annotations": {word: "yes"}}} for word in ("patched", "updated")]
    check_writes(objects, first, *map(merged, marks, changes, strict=False))
    expect(objects.strategic_patch(first, labelled(chosen=api.namespace)), labelled(chosen=api.namespace))
    expect(api.of(kind, "").names(labelSelector=f"chosen={api.namespace}"), {first})
    if statuses:
        check_discovery(api, objects, "/status")
        check_writes(objects, f"{first}/status", *statuses, lasting=False)

    objects.delete(first)
    watch.until("DELETED", named(first))
    expect(objects.find(first), None)
    expect(objects.names(), set(others))
    objects.create(first, fields)
    objects.delete_all()
    eventually(objects.list, [])


def check_two_namespaces(api, kind, fields, change):
    """A list of all namespaces must have the objects of both, and deleting a collection must concern only one."""
    other = api.add_namespace("-other")
    here, everywhere = api.of(kind), api.of(kind, "")
    here.create("here", fields)
    api.of(kind, other).create("there", fields)
    expect(everywhere.names(), {"here", "there"})
    expect(here.names(), {"here"})
    expect(here.strategic_patch("here", change), change)
    here.delete_all()
    eventually(everywhere.names, {"there"})


def start_pod(api, name, fields):
    """Returns the pod once it is ready."""
    api.of("Pod").create(name, fields)
    return expect(api.of("Pod").wait(name, lambda found: matches(found, READY) or _has_ended(found)), READY)


def output_of(api, container, **spec):
    """Runs a pod, which must succeed, and returns the lines of its log."""
    pods = api.of("Pod")
    pods.create("once", pod(container, restartPolicy="Never", **spec))
    expect(pods.wait("once", _has_ended), {"status": {"phase": "Succeeded"}})
    return pods.get("once/log").splitlines()


def _has_ended(found):
    return found["status"]["phase"] in ("Succeeded", "Failed")


def ready_pods(api, number):
    return eventually(api.of("Pod").list, count(number, READY | {"metadata": {"deletionTimestamp": None}}))


def untainted_nodes(api):
    return [
        node["metadata"]["name"]
        for node in api.of("Node").list(labelSelector="")
        if matches(node, READY)
        and not node["spec"].get("unschedulable")
        and all(taint["effect"] == "PreferNoSchedule" for taint in node["spec"].get("taints", ()))
    ]


def evict(api, name):
    return api.of("Pod").post(f"{name}/eviction", {"apiVersion": "policy/v1", "kind": "Eviction", **named(name)})


def custom_version(name, schema, **fields):
    schema = {"openAPIV3Schema": {"type": "object", **schema}}
    return {"name": name, "served": True, "storage": name == "v1", "schema": schema, **fields}


def define_kind(api, *versions, group=None, **spec):
    """Creates a CustomResourceDefinition, and returns the collection of each version."""
    group, singular = group or f"{api.namespace}.example.com", api.namespace.replace("-", "")
    names = {"kind": singular.capitalize(), "plural": f"{singular}s"}
    spec |= {"group": group, "names": names, "scope": "Namespaced", "versions": list(versions)}
    api.of("CustomResourceDefinition").create(f"{singular}s.{group}", {"spec": spec})
    api.of("CustomResourceDefinition").wait(f"{singular}s.{group}", condition("Established"))

    def served(version):
        eventually(lambda: refusal(lambda: api.call("GET", root_of(version))), None)
        eventually(lambda: api.call("GET", root_of(version)), {"resources": [{"kind": names["kind"]}]})
        return api.of(names["kind"], version=version)

    return [served(f"{group}/{version['name']}") for version in versions]


def start_webhook(api, program, path):
    """Runs one of agnhost's webhooks behind a Service, and returns its clientConfig."""
    certificate, key = _self_signed(f"hook.{api.namespace}.svc")
    api.of("Secret").create("hook", {"stringData": {"crt": certificate, "key": key}})
    flags = ("--tls-cert-file=/tls/crt", "--tls-private-key-file=/tls/key", "--port=8444")
    server = agnhost(program, *flags, port=8444, volumeMounts=mounting("/tls"))
    start_pod(api, "hook", pod(server, volumes=[{"name": "data", "secret": {"secretName": "hook"}}]))
    api.of("Service").create("hook", {"spec": {"selector": api.labels, "ports": [{"port": 443, "targetPort": 8444}]}})
    eventually(api.of("EndpointSlice").list, [{"endpoints": [{"conditions": {"ready": True}}]}])
    return {"caBundle": encoded(certificate), "service": {"namespace": api.namespace, "name": "hook", "path": path}}


def _self_signed(host):
    key, now, day = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC), timedelta(days=1)
    name = x509.Name.from_rfc4514_string(f"CN={host}")
    builder = x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number(), now - day, now + day)
    certificate = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName(host)]), False).sign(key, SHA256())
    private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    return certificate.public_bytes(Encoding.PEM).decode(), private.decode()
