"""A small client of Kubernetes' API, which shares no code with the server that it judges."""

import base64
import http.client
import json
import secrets
import ssl
import subprocess
import tempfile
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from urllib.parse import urlencode, urlsplit

import yaml

from tests.conformance.newer.expectations import PATIENCE, Refused, eventually, expect, matches

GROUPS = {
    "admissionregistration.k8s.io": "MutatingAdmissionPolicy MutatingAdmissionPolicyBinding ValidatingAdmissionPolicy "
    "ValidatingAdmissionPolicyBinding MutatingWebhookConfiguration ValidatingWebhookConfiguration",
    "apiextensions.k8s.io": "CustomResourceDefinition",
    "apps": "ControllerRevision DaemonSet Deployment ReplicaSet StatefulSet",
    "authentication.k8s.io": "TokenReview",
    "authorization.k8s.io": "LocalSubjectAccessReview SubjectAccessReview",
    "batch": "CronJob Job",
    "discovery.k8s.io": "EndpointSlice",
    "events.k8s.io": "Event",
    "flowcontrol.apiserver.k8s.io": "FlowSchema PriorityLevelConfiguration",
    "networking.k8s.io": "IPAddress ServiceCIDR",
    "node.k8s.io": "RuntimeClass",
    "policy": "PodDisruptionBudget",
    "rbac.authorization.k8s.io": "Role RoleBinding",
    "resource.k8s.io": "DeviceClass ResourceClaim ResourceClaimTemplate ResourceSlice",
    "scheduling.k8s.io": "PriorityClass",
    "storage.k8s.io": "CSIDriver CSINode CSIStorageCapacity StorageClass VolumeAttachment VolumeAttributesClass",
}
VERSIONS = {kind: f"{group}/v1" for group, kinds in GROUPS.items() for kind in kinds.split()}


def root_of(version):
    return "/api/v1" if version == "v1" else f"/apis/{version}"


def merged(obj, change):
    """Returns the object after a JSON merge patch."""
    if not isinstance(change, dict):
        return change
    obj = obj or {}
    result = obj | {key: merged(obj.get(key), value) for key, value in change.items()}
    return {key: value for key, value in result.items() if value is not None}


class Api:
    """One test's access to a cluster. It is a context that makes a namespace, and deletes all that the test made."""

    def __init__(self, kubeconfig):
        self._kubeconfig = kubeconfig
        self._address, self._tls, self._credentials = _read_kubeconfig(kubeconfig)
        self._resources = {}
        self.namespace = f"newer-{secrets.token_hex(4)}"
        self.labels = {"conformance": self.namespace}
        """Every object that the test creates has these labels, and `selector` selects them."""
        self.selector = f"conformance={self.namespace}"
        self.cleanup = ExitStack()

    def __enter__(self):
        self.add_namespace("")
        return self

    def __exit__(self, *_):
        self.cleanup.close()

    def add_namespace(self, suffix):
        name = self.namespace + suffix
        self.of("Namespace").create(name)
        self.of("ServiceAccount", name).wait("default", bool)
        return name

    def of(self, kind, namespace=None, version=None):
        """Returns the objects of a kind, by default those in the test's namespace. "" stands for all namespaces."""
        version = version or VERSIONS.get(kind, "v1")
        if version not in self._resources:
            self._resources[version] = self.call("GET", root_of(version))["resources"]
        resources = expect(self._resources[version], [{"kind": kind}])
        resource = next(each for each in resources if each["kind"] == kind and "/" not in each["name"])
        return Collection(self, version, resource, self.namespace if namespace is None else namespace)

    @contextmanager
    def response(self, method, path, body=None, headers=None, **query):
        headers = {"Content-Type": "application/json", **self._credentials, **(headers or {})}
        text = body if body is None or isinstance(body, str) else json.dumps(body)
        with closing(http.client.HTTPSConnection(self._address, timeout=PATIENCE, context=self._tls)) as connection:
            connection.request(method, f"{path}?{urlencode(query)}" if query else path, text, headers)
            response = connection.getresponse()
            if response.status >= 400:
                raise Refused(f"{method} {path}", response.status, _content(response))
            yield response

    def call(self, method, path, body=None, headers=None, **query):
        """Returns the decoded answer, or raises Refused."""
        with self.response(method, path, body, headers, **query) as response:
            return _content(response)

    def kubectl(self, *arguments):
        with tempfile.TemporaryDirectory() as cache:
            command = ["kubectl", f"--kubeconfig={self._kubeconfig}", f"--cache-dir={cache}", "-n", self.namespace]
            done = subprocess.run([*command, *arguments], input="", capture_output=True, text=True, timeout=PATIENCE)
        assert done.returncode == 0, done
        return done.stdout

    def shell(self, pod, script, container="main"):
        return self.kubectl("exec", pod, "-c", container, "--", "sh", "-c", script).strip()


class Collection:
    """The objects of one kind. A name may end in a subresource, as in "web/status"."""

    def __init__(self, api, version, resource, namespace):
        self._api = api
        self.version, self.plural, self.namespaced = version, resource["name"], resource["namespaced"]
        self.type = {"apiVersion": version, "kind": resource["kind"]}
        scope = f"/namespaces/{namespace}" if self.namespaced and namespace else ""
        self.path = f"{root_of(version)}{scope}/{self.plural}"

    def create(self, name, fields=None, **query):
        obj = merged({**self.type, "metadata": {"name": name, "labels": self._api.labels}}, fields or {})
        created = self._api.call("POST", self.path, obj, **query)
        if not self.namespaced:
            self._api.cleanup.callback(_unless, (404, 409), self.delete, name)
        return created

    def get(self, name, **query):
        return self._api.call("GET", f"{self.path}/{name}", **query)

    def find(self, name):
        return _unless((404,), self.get, name)

    def wait(self, name, pattern):
        """Returns the object once it matches. The pattern None waits until it is gone."""
        return eventually(lambda: self.find(name), pattern)

    def page(self, **query):
        return self._api.call("GET", self.path, **{"labelSelector": self._api.selector, **query})

    def list(self, **query):
        """Returns the objects with the test's labels, unless the query has another selector."""
        return self.page(**query)["items"] or []

    def names(self, **query):
        return {obj["metadata"]["name"] for obj in self.list(**query)}

    def update(self, name, change):
        """Reads, changes and puts the object. As the protocol demands, it reads again after a conflict."""

        def put():
            return self._api.call("PUT", f"{self.path}/{name}", merged(self.get(name), change))

        return eventually(lambda: _unless((409,), put))

    def patch(self, name, change, type="merge-patch+json", **query):
        return self._api.call("PATCH", f"{self.path}/{name}", change, {"Content-Type": f"application/{type}"}, **query)

    def strategic_patch(self, name, change):
        return self.patch(name, change, "strategic-merge-patch+json")

    def post(self, name, body):
        return self._api.call("POST", f"{self.path}/{name}", body)

    def delete(self, name, **query):
        return self._api.call("DELETE", f"{self.path}/{name}", **query)

    def delete_all(self, **query):
        return self._api.call("DELETE", self.path, **{"labelSelector": self._api.selector, **query})

    def release_afterwards(self, name):
        """Removes the object's finalizers when the test ends."""
        self._api.cleanup.callback(_unless, (404,), self.patch, name, {"metadata": {"finalizers": None}})

    def watch(self, **query):
        """Lists and then watches, as an informer does."""
        query = {"labelSelector": self._api.selector, **query}
        query |= {"resourceVersion": self.page(**query)["metadata"]["resourceVersion"], "timeoutSeconds": PATIENCE}
        return Watch(self._api.cleanup.enter_context(self._api.response("GET", self.path, watch="true", **query)))


class Watch:
    def __init__(self, response):
        self._response = response

    def until(self, type, pattern):
        """Returns the next events, up to the first one of this type whose object matches."""
        events = []
        for line in self._response:
            events.append(json.loads(line))
            if matches(events[-1], {"type": type, "object": pattern}):
                return events
        raise AssertionError(f"expected the event {type} {pattern}, but the watch ended after {events}")


def _unless(codes, request, *arguments):
    """Returns the answer, or None if the request is refused with one of the codes."""
    try:
        return request(*arguments)
    except Refused as error:
        if error.code not in codes:
            raise
        return None


def _content(response):
    text = response.read().decode()
    return json.loads(text) if text and "json" in response.getheader("Content-Type", "") else text


def _read_kubeconfig(path):
    config = yaml.safe_load(path.read_text())

    def entry(kind, name):
        return next(each[kind] for each in config[f"{kind}s"] if each["name"] == name)

    def pem(section, key):
        if key in section:
            return (path.parent / section[key]).read_text()
        return base64.b64decode(section.get(f"{key}-data", "")).decode()

    context = entry("context", config["current-context"])
    cluster, user = entry("cluster", context["cluster"]), entry("user", context["user"])
    tls = ssl.create_default_context(cadata=pem(cluster, "certificate-authority"))
    if certificate := pem(user, "client-certificate"):
        with tempfile.NamedTemporaryFile() as chain:
            Path(chain.name).write_text(certificate + pem(user, "client-key"))
            tls.load_cert_chain(chain.name)
    credentials = {"Authorization": f"Bearer {user['token']}"} if "token" in user else {}
    return urlsplit(cluster["server"]).netloc, tls, credentials
