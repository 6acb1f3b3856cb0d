"""Sequences of requests about versions and forms of objects. Both apiservers get each, and share one webhook."""

import base64
import json
import re
import ssl
import threading  # noqa: TID251 (kube-apiserver calls the webhook while the test waits for it)
from contextlib import contextmanager
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from cluster.pki.ca import Subject, create_ca, issue_certificate
from tests.cluster.apiserver.rest.gadgets import (
    CRD,
    CRDS,
    GROUP,
    MISTAKES,
    V1,
    V2,
    answer,
    definition,
    gadget,
)

MERGE, JSON_PATCH, APPLY = "merge-patch+json", "json-patch+json", "apply-patch+yaml"
ADMISSION = "admissionregistration.k8s.io/v1"
_VARYING = ("uid", "resourceVersion", "creationTimestamp", "deletionTimestamp", "time", "continue", "description")


class _Webhook(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        body = json.dumps(answer(json.loads(self.rfile.read(int(self.headers["content-length"]))))).encode()
        self.send_response_only(200)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@contextmanager
def webhook(folder):
    """Serves the webhook on loopback, and yields its clientConfig."""
    ca = create_ca("gadgets", datetime.now(UTC), 1)
    pair = issue_certificate(ca, Subject("webhook"), datetime.now(UTC), 1, ["127.0.0.1"])
    (folder / "webhook.pem").write_bytes(pair.cert + pair.key)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(folder / "webhook.pem")
    with ThreadingHTTPServer(("127.0.0.1", 0), _Webhook) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield {"url": f"https://127.0.0.1:{server.server_port}/", "caBundle": base64.b64encode(ca.cert).decode()}
        finally:
            server.shutdown()


def _comparable(value):
    if isinstance(value, list):
        return [_comparable(each) for each in value]
    if not isinstance(value, dict):
        return value
    if value.get("status") == "Failure":
        causes = (value.get("details") or {}).get("causes", ())
        fields = sorted({(each.get("field", ""), each.get("reason", "")) for each in causes})
        return fields, re.findall(r'(?:unknown|duplicate) field "[^"]*"|line \d+: key "\w+"', value["message"])
    found = {name: _comparable(each) for name, each in value.items() if name not in _VARYING}
    if "managedFields" in found:  # their order depends on the second in which each was written
        found["managedFields"].sort(key=lambda entry: json.dumps(entry, sort_keys=True))
    return found


class Dialogue:
    """Sends requests to one server. `answers` keeps those of `ask` in the form in which they are compared."""

    def __init__(self, server):
        self.server, self.answers = server, []

    def send(self, method, url, body=None, form="json", accept="application/json"):
        headers = {"content-type": f"application/{form}", "accept": accept, "user-agent": "test"}
        text = body if isinstance(body, str) else "" if body is None else json.dumps(body)
        return self.server.send(method, url, headers, text.encode())

    def ask(self, method, url, body=None, *more, **named):
        found = self.send(method, url, body, *more, **named)
        self.answers.append((method, url.partition("?")[0], found.status, _comparable(found.body)))
        return found.body

    def until(self, holds):
        assert any(holds() for _ in self.server.wait("the effect of a change"))

    def apply(self, manager, version, force="false", **spec):
        url = f"{V1 if version == 'v1' else V2}/applied?fieldManager={manager}&force={force}"
        self.ask("PATCH", url, gadget("applied", version, **spec), APPLY)

    @contextmanager
    def defined(self, crd):
        assert self.send("POST", CRDS, crd).is_success
        self.until(lambda: self.send("GET", V1).is_success and self.send("GET", V2).is_success)
        try:
            yield
        finally:
            self.send("DELETE", CRD)
            self.until(lambda: self.send("GET", CRD).status == self.send("GET", V1).status == 404)


def _verbs(d):
    first = d.ask("POST", V1, gadget("a", "v1", size=1, colour="red"))
    d.ask("POST", f"{V2}?dryRun=All", gadget("b", "v2", count=2))
    d.ask("POST", V2, gadget("b", "v2", count=2, color="blue"))
    d.ask("PUT", f"{V2}/a", {**d.ask("GET", f"{V2}/a"), "spec": {"count": 3, "color": "red"}})
    d.ask("PATCH", f"{V2}/a", {"spec": {"color": "blue"}}, MERGE)
    d.ask("PATCH", f"{V2}/b", [{"op": "replace", "path": "/spec/color", "value": "green"}], JSON_PATCH)
    d.ask("PATCH", f"{V2}/b", {}, "strategic-merge-patch+json")
    d.ask("PATCH", f"{V2}/a/status", {"status": {"count": 4}}, MERGE)
    d.ask("PATCH", f"{V2}/a", {}, MERGE)
    for url in (V1, V2, f"{V2}?fieldSelector=spec.color=green", f"{V2}?fieldSelector=spec.colour=red", f"{V2}?limit=1"):
        d.ask("GET", url)
    d.ask("GET", f"{V2}?includeObject=Object", accept="application/json;as=Table;g=meta.k8s.io;v=v1")
    since = first["metadata"]["resourceVersion"]
    d.ask("GET", f"{V2}?watch=1&timeoutSeconds=1&fieldSelector=spec.color=blue&resourceVersion={since}")
    d.ask("PATCH", f"{V2}/a/scale", {"spec": {"replicas": 9}}, MERGE)
    d.ask("GET", f"{V1}/a/scale")
    d.ask("DELETE", f"{V2}?fieldSelector=spec.color=green")
    d.ask("DELETE", f"{V2}/a")


def _applies(d):
    d.apply("one", "v1", size=1, colour="red", note="x")
    d.apply("two", "v2", count=2)  # a conflict with `size`
    d.apply("two", "v2", count=1)
    d.apply("one", "v1", colour="red", note="x")  # `size` stays, as the other's `count`
    d.apply("one", "v2", note="x")  # `colour` goes
    d.apply("one", "v1", note="x")
    d.apply("one", "v1", force="true", size=5)
    d.ask("PATCH", f"{V2}/applied", {"spec": {"count": 6}}, MERGE)


def _admission(d, config):
    url = f"/apis/{ADMISSION}/mutatingwebhookconfigurations"
    rule = {"operations": ["CREATE", "UPDATE"], "apiGroups": [GROUP], "apiVersions": ["v2"], "resources": ["gadgets"]}
    hook = {
        "name": GROUP,
        "clientConfig": config,
        "rules": [rule],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    hook["matchConditions"] = [{"name": "converted", "expression": "has(object.spec.count)"}]
    head = {"apiVersion": ADMISSION, "kind": "MutatingWebhookConfiguration", "metadata": {"name": "gadgets"}}

    def spec_of(*request):
        return d.send(*request).body["spec"]

    d.send("POST", url, {**head, "webhooks": [hook]})
    d.until(lambda: "note" in spec_of("POST", f"{V1}?dryRun=All", gadget("m", "v1", size=1)))
    d.ask("POST", V1, gadget("m", "v1", size=1))
    d.answers.append(spec_of("PATCH", f"{V1}/m", {"spec": {"colour": "red"}}, MERGE))
    d.answers.append(spec_of("PATCH", f"{V2}/m", {"spec": {"count": 2}}, MERGE))
    d.send("PATCH", f"{url}/gadgets", {"webhooks": [{**hook, "matchPolicy": "Exact"}]}, MERGE)
    d.until(lambda: "note" not in spec_of("POST", f"{V1}?dryRun=All", gadget("n", "v1", size=1)))
    d.send("DELETE", f"{url}/gadgets")
    d.until(lambda: "note" not in spec_of("POST", f"{V2}?dryRun=All", gadget("n", "v2", count=1)))


def _new_storage_version(d):
    d.ask("POST", V1, gadget("old", "v1", size=1))
    note = "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties/note/default"
    changes = {"/spec/versions/0/storage": False, "/spec/versions/1/storage": True, note: "late"}
    crd = d.send("PATCH", CRD, [{"op": "add", "path": at, "value": to} for at, to in changes.items()], JSON_PATCH)
    d.answers.append(crd.body["status"]["storedVersions"])
    d.until(lambda: "note" in d.send("GET", f"{V1}/old").body["spec"])
    seen = [d.ask("GET", f"{V2}/old"), *(d.ask("PATCH", f"{V2}/old", {}, MERGE) for _ in range(2))]
    d.answers.append(len({obj["metadata"]["resourceVersion"] for obj in seen}))  # the first patch migrates it
    d.ask("POST", V2, gadget("new", "v2", count=1))
    d.ask("GET", f"{V1}/new")
    d.ask("PATCH", CRD, [{"op": "remove", "path": "/spec/versions/0"}], JSON_PATCH)
    for stored in ([], ["v1"], ["v2", "v7"], ["v2"]):
        d.answers.append(
            d.send("PATCH", f"{CRD}/status?dryRun=All", {"status": {"storedVersions": stored}}, MERGE).status
        )


def with_a_webhook(d, config):
    with d.defined(definition(config)):
        _verbs(d)
        _applies(d)
        _admission(d, config)
        for name in MISTAKES:
            d.ask("POST", f"{V2}?dryRun=All", gadget(name, "v2", count=1))
        _new_storage_version(d)


def without_a_webhook(d, config):
    with d.defined(definition()):
        d.answers.append(d.send("POST", V2, gadget("a", "v2", count=1, note="x")).body["spec"])
        _new_storage_version(d)


def definitions(d, config):
    service = {"namespace": "a", "name": "b"}
    # No case lacks only one of the two names, because Kubernetes then reports the other one as missing.
    services = [{}, *({**service, **more} for more in ({}, {"port": 0}, {"path": "x"}, {"path": "/A_"}))]
    configs = [None, {}, {"url": "http://127.0.0.1"}, {**config, "service": service}, {**config, "caBundle": "Cg=="}]
    configs += [{"service": each} for each in services]
    hooks = [{"clientConfig": each, "conversionReviewVersions": ["v1"]} for each in configs]
    versions = ([], ["v2"], ["v1", "v1"], ["V", "v1beta1"], ["v2", "v1beta1"])
    hooks += [None, {}, *({"clientConfig": config, "conversionReviewVersions": each} for each in versions)]
    for conversion in ({"strategy": each, "webhook": hook} for each in ("Webhook", "None") for hook in hooks):
        crd = definition()
        crd["spec"]["conversion"] = conversion
        found = d.send("POST", f"{CRDS}?dryRun=All", crd)  # a dry run, so that nothing is dialled
        d.answers.append(
            (conversion, found.body["spec"]["conversion"] if found.is_success else _comparable(found.body))
        )


def openapi(d, config):
    text, keeps = {"type": "string"}, {"x-kubernetes-preserve-unknown-fields": True}
    inner = {"type": "object", "properties": {"a": text}, "required": ["a"]}
    embedded = {**inner, "x-kubernetes-embedded-resource": True}
    plain = [
        {**text, "enum": ["a"], "default": "a", "example": "a"},
        inner,
        embedded,
        {"type": "array", "items": inner},
    ]
    fields = [{**each, **more} for more in ({"nullable": True}, keeps, {}) for each in plain]
    fields += [
        {"x-kubernetes-int-or-string": True, "anyOf": [{"type": "integer"}, text]},
        {"type": "object", "additionalProperties": {**text, "nullable": True}, "required": ["a"]},
        {"type": "integer", "minimum": 0, "format": "int32", "x-kubernetes-validations": [{"rule": "self < 9"}]},
    ]
    crd = definition()
    first, second = (version["schema"]["openAPIV3Schema"] for version in crd["spec"]["versions"])
    first["properties"] |= {f"f{number}": each for number, each in enumerate(fields)}
    first["required"] = ["f0", "f8"]
    second |= keeps

    def published():
        found = d.send("GET", "/openapi/v2").body["definitions"]
        own = json.dumps({name: each for name, each in found.items() if name.startswith("com.example.versions.")})
        return own.replace("io.k8s.apimachinery.pkg.apis.meta.v1.", "")

    with d.defined(crd):
        d.until(lambda: '"f0"' in published())
        d.answers.append(_comparable(json.loads(published())))
    d.until(lambda: published() == "{}")


def strict_fields(d, config):
    query = "?fieldValidation=Strict&fieldManager=m&dryRun=All"
    leases = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
    kinds = ((V1, f"{GROUP}/v1", "Gadget", "note"), (leases, "coordination.k8s.io/v1", "Lease", "holderIdentity"))
    with d.defined(definition()):
        for url, version, kind, name in kinds:
            head = f'"apiVersion": "{version}", "kind": "{kind}", "metadata": {{"name": "a", "q": 1}}'
            body = f'{{"e": 1, {head}, "spec": {{"z": 1, "{name}": "a", "y": 1, "{name}": "b", "b": 1}}}}'
            yaml = f"apiVersion: {version}\nkind: {kind}\nmetadata: {{name: a}}\nspec:\n  {name}: a\n  {name}: b\n"
            d.ask("POST", url + query, body)
            d.ask("POST", url + query, yaml, "yaml")
            d.ask("PATCH", f"{url}/a{query}", yaml, APPLY)
            d.answers.append(d.send("PATCH", f"{url}/a?fieldValidation=Warn&fieldManager=m", yaml, APPLY).warnings)
            d.ask("PATCH", f"{url}/a{query}", body, MERGE)
            d.send("DELETE", f"{url}/a")


def without_tables(d, config):
    table = "application/json;as=Table;v=v1;g=meta.k8s.io"
    review = {"spec": {"nonResourceAttributes": {"path": "/", "verb": "get"}}}
    for accept in (table, f"{table},application/json"):
        d.answers.append(
            d.send("POST", "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", review, accept=accept).status
        )
    for path in ("serviceaccounts/a/token", "pods/a/eviction", "pods/a/binding"):
        d.ask("POST", f"/api/v1/namespaces/default/{path}", {}, accept=table)


def approval(d, config):
    url, key = "/apis/certificates.k8s.io/v1/certificatesigningrequests", Ed25519PrivateKey.generate()
    request = x509.CertificateSigningRequestBuilder().subject_name(Subject("a").x509()).sign(key, None)
    text = base64.b64encode(request.public_bytes(serialization.Encoding.PEM)).decode()
    spec = {"request": text, "signerName": "example.com/a", "usages": ["client auth"]}
    d.send("POST", url, {"metadata": {"name": "story"}, "spec": spec})
    patch = {"metadata": {"annotations": {"a": "b"}}, "status": {"conditions": [{"type": "Seen", "status": "True"}]}}
    d.answers.append(d.send("PATCH", f"{url}/story/approval", patch, MERGE).body["metadata"]["annotations"])
    d.ask("PATCH", f"{url}/story/approval?fieldValidation=Strict", {"odd": 1}, MERGE)
    d.send("DELETE", f"{url}/story")


SEQUENCES = (approval, with_a_webhook, without_a_webhook, definitions, openapi, strict_fields, without_tables)
