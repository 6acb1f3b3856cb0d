"""ServiceAccounts, their tokens, and reviews."""

import json

import jwt

from tests.conformance.newer.catalog import subject
from tests.conformance.newer.expectations import eventually, expect, refusal
from tests.conformance.newer.objects import agnhost, mounting, pod
from tests.conformance.newer.routines import check_operations, start_pod

accounts = subject("[sig-auth] ServiceAccounts")
reviews = subject("[sig-auth] SubjectReview")

MOUNTED = "/var/run/secrets/kubernetes.io/serviceaccount"


def review(api, kind, spec):
    return api.call("POST", api.of(kind).path, api.of(kind).type | {"spec": spec})["status"]


def user_of(api, account):
    return f"system:serviceaccount:{api.namespace}:{account}"


@accounts("ServiceAccountIssuerDiscovery should support OIDC discovery of service account issuer", kubelet=True)
def issuer_discovery(api):
    """The pod fetches the documents, and the test checks the signature: release 1.20's agnhost knows only RSA keys."""
    volume = {"name": "data", "projected": {"sources": [{"serviceAccountToken": {"path": "token", "audience": "us"}}]}}
    start_pod(api, "client", pod(agnhost("pause", volumeMounts=mounting("/data")), volumes=[volume]))

    def fetch(url):
        credentials = f'--cacert {MOUNTED}/ca.crt -H "Authorization: Bearer $(cat {MOUNTED}/token)"'
        return json.loads(api.shell("client", f"curl -sSf {credentials} {url}"))

    token = api.shell("client", "cat /data/token")
    issuer = jwt.decode(token, options={"verify_signature": False})["iss"]
    provider = expect(fetch(f"{issuer}/.well-known/openid-configuration"), {"issuer": issuer})
    key = jwt.PyJWKSet.from_dict(fetch(provider["jwks_uri"]))[jwt.get_unverified_header(token)["kid"]]
    claims = jwt.decode(token, key, provider["id_token_signing_alg_values_supported"], audience="us", issuer=issuer)
    expect(claims, {"sub": user_of(api, "default"), "kubernetes.io": {"pod": {"name": "client"}}})


@accounts("should create a serviceAccountToken and ensure a successful TokenReview")
def token_review(api):
    api.of("ServiceAccount").create("robot")
    request = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {}}
    token = expect(api.of("ServiceAccount").post("robot/token", request)["status"]["token"], bool)
    verdict = review(api, "TokenReview", {"token": token})
    expect(verdict, {"authenticated": True, "error": None, "user": {"username": user_of(api, "robot")}})


@accounts("should guarantee kube-root-ca.crt exist in any namespace")
def root_certificate(api):
    maps, name = api.of("ConfigMap"), "kube-root-ca.crt"
    first = maps.wait(name, {"data": {"ca.crt": bool}})
    maps.delete(name)
    maps.wait(name, {"data": first["data"], "metadata": {"uid": lambda uid: uid != first["metadata"]["uid"]}})
    maps.update(name, {"data": {"ca.crt": "wrong"}})
    maps.wait(name, {"data": first["data"]})


@accounts("should update a ServiceAccount")
def update(api):
    off, on = ({"automountServiceAccountToken": value} for value in (False, True))
    check_operations(api, "ServiceAccount", off, [{}, on])


@reviews("should support SubjectReview API operations")
def access_reviews(api):
    api.of("ServiceAccount").create("robot")
    api.of("Role").create("reader", {"rules": [{"apiGroups": [""], "resources": ["configmaps"], "verbs": ["list"]}]})
    subjects = [{"kind": "ServiceAccount", "name": "robot", "namespace": api.namespace}]
    api.of("RoleBinding").create("reader", {"roleRef": {"kind": "Role", "name": "reader"}, "subjects": subjects})
    user = user_of(api, "robot")

    def listing(kind):
        return refusal(lambda: api.call("GET", api.of(kind).path, headers={"Impersonate-User": user}))

    eventually(lambda: listing("ConfigMap"), None)
    expect(listing("Secret"), {"code": 403})
    for resource, allowed in (("configmaps", True), ("secrets", False)):
        spec = {"user": user, "resourceAttributes": {"namespace": api.namespace, "verb": "list", "resource": resource}}
        for kind in ("SubjectAccessReview", "LocalSubjectAccessReview"):
            expect(review(api, kind, spec), {"allowed": allowed})


@accounts("should allow opting out of API token automount")
def automount(api):
    """The pod's choice overrides the account's. Release 1.20's test waits for token Secrets, which no longer exist."""
    choices = {"silent": None, "yes": True, "no": False}
    for account, of_account in choices.items():
        api.of("ServiceAccount").create(account, {"automountServiceAccountToken": of_account})
        for name, of_pod in choices.items():
            fields = pod(serviceAccountName=account, automountServiceAccountToken=of_pod)
            (container,) = api.of("Pod").create(f"{account}-{name}", fields)["spec"]["containers"]
            is_mounted = of_account is not False if of_pod is None else of_pod
            expect(container, {"volumeMounts": [{"mountPath": MOUNTED}] if is_mounted else None})


@accounts("should mount an API token into pods", kubelet=True)
def mounted_token(api):
    """Release 1.20's test compares the files with a token Secret."""
    api.of("ServiceAccount").create("robot")
    started = start_pod(api, "it", pod(serviceAccountName="robot"))
    token, authority, namespace = (api.shell("it", f"cat {MOUNTED}/{x}") for x in ("token", "ca.crt", "namespace"))
    expect(namespace, api.namespace)
    expect(authority, api.of("ConfigMap").get("kube-root-ca.crt")["data"]["ca.crt"].strip())
    groups = ["system:authenticated", "system:serviceaccounts", f"system:serviceaccounts:{api.namespace}"]
    bound = {"pod-name": "it", "pod-uid": started["metadata"]["uid"], "node-name": started["spec"]["nodeName"]}
    extra = {f"authentication.kubernetes.io/{key}": [value] for key, value in bound.items()}
    user = {"username": user_of(api, "robot"), "groups": groups, "extra": extra}
    expect(review(api, "TokenReview", {"token": token}), {"authenticated": True, "error": None, "user": user})
